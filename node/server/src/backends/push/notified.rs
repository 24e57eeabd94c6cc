//! Remembers which messages users' devices show, to remove or replace a notification whose message was read, edited or
//! removed.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::event::{Committed, Event, Receipt, SequencedEvent};
use chat::feed::FeedItem;
use chat::ids::{AppId, ConversationId, DeviceId, UserId};
use chat::limits;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;
use tokio::sync::mpsc::{Receiver, Sender, channel};

/// Maximum number of notifications and conversations that are remembered. When it is reached, all are forgotten.
const MAX_NOTIFIED: usize = 100_000;

/// A user who was notified of a conversation and has not read it since.
pub(crate) type NotifiedKey = (AppId, UserId, ConversationId);

/// Notified users. Read receipts are checked while entries are applied, so this must not wait. Clones share their
/// state.
#[derive(Clone)]
pub(crate) struct NotifiedUsers(Arc<NotifiedInner>);

struct NotifiedInner {
    state: Mutex<NotifiedState>,
    read: Sender<NotifiedKey>,
}

#[derive(Default)]
struct NotifiedState {
    conversations: HashMap<(AppId, ConversationId), NotifiedConversation>,
    /// The number of conversations and of notifications in them.
    entries: usize,
    last_turn: u64,
}

struct NotifiedConversation {
    /// This node has processed the events from here up to `next` without a gap. For earlier messages another node may
    /// have notified users.
    first: u64,
    next: u64,
    users: HashMap<UserId, Notice>,
}

/// The notification that a user's devices show for a conversation.
#[derive(Debug, Clone)]
pub(super) struct Notice {
    seq: u64,
    /// A later notice of the same user and conversation has a higher number.
    turn: u64,
    delivery: Arc<NoticeDelivery>,
}

/// Shared by all notices of a user and conversation until the user has read them.
#[derive(Debug, Default)]
struct NoticeDelivery {
    is_read: AtomicBool,
    sending: Mutex<HashMap<DeviceId, Arc<tokio::sync::Mutex<()>>>>,
}

impl Notice {
    /// A notice that replaces no other, and that no other replaces.
    pub(super) fn apart(seq: u64) -> Self {
        Self { seq, turn: u64::MAX, delivery: Arc::default() }
    }

    pub(super) fn seq(&self) -> u64 {
        self.seq
    }

    /// Waits until no other notification of the conversation is being sent to the device: the last one stays there.
    pub(super) async fn lock(&self, device: &DeviceId) -> OwnedMutexGuard<()> {
        let lock = self.delivery.sending.lock().entry(device.clone()).or_default().clone();
        lock.lock_owned().await
    }
}

impl NotifiedUsers {
    pub(crate) fn new() -> (Self, Receiver<NotifiedKey>) {
        let (read, reads) = channel(limits::PUSH_READS);
        (Self(Arc::new(NotifiedInner { state: Mutex::default(), read })), reads)
    }

    pub(crate) fn on_applied(&self, events: &[Committed]) {
        for event in events {
            let Some((app, conversation, user, seq)) = ended(event) else { continue };
            let mut state = self.0.state.lock();
            if state.entries == 0 {
                return;
            }
            // Reading a thread says nothing about earlier messages of the conversation.
            let first = if matches!(event, Committed::ThreadMoved { .. }) { seq } else { 0 };
            if state.remove_among(app, conversation, user, first..=seq) {
                // Best effort: if the queue is full, the notification stays.
                let _ = self.0.read.try_send((app.clone(), user.clone(), conversation.clone()));
            }
        }
    }

    /// Records that this node notifies users of these events.
    pub(super) fn begin_item(&self, app: &AppId, item: &FeedItem) {
        self.0.state.lock().begin_item(app, item);
    }

    /// Records that an earlier run may have notified users of the events up to `last`.
    pub(super) fn mark_unknown(&self, app: &AppId, conversation: &ConversationId, last: u64) {
        if let Some(known) = self.0.state.lock().conversations.get_mut(&(app.clone(), conversation.clone())) {
            known.first = known.first.max(last + 1);
        }
    }

    /// Records a notification. Returns none if the user's devices show a later message.
    pub(super) fn begin(&self, (app, user, conversation): &NotifiedKey, seq: u64, is_update: bool) -> Option<Notice> {
        self.0.state.lock().begin((app, conversation), user, seq, is_update)
    }

    /// Returns false if another notification has replaced this one, or if the user has read the message.
    pub(super) fn is_current(&self, (app, user, conversation): &NotifiedKey, notice: &Notice) -> bool {
        if notice.delivery.is_read.load(Ordering::Relaxed) {
            return false;
        }
        let state = self.0.state.lock();
        let known = state.conversations.get(&(app.clone(), conversation.clone()));
        known.and_then(|known| known.users.get(user)).is_none_or(|newest| newest.turn <= notice.turn)
    }

    /// Returns the users whose devices show a message whose seq is wanted, with the message.
    pub(super) fn showing(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        is_wanted: impl Fn(u64) -> bool,
    ) -> Vec<(UserId, u64)> {
        let state = self.0.state.lock();
        let Some(known) = state.conversations.get(&(app.clone(), conversation.clone())) else { return Vec::new() };
        let showing = known.users.iter().filter(|(_, notice)| is_wanted(notice.seq));
        showing.map(|(user, notice)| (user.clone(), notice.seq)).collect()
    }

    /// Returns true if no other node, and no earlier run of this one, has notified users of the message.
    pub(super) fn knows(&self, app: &AppId, conversation: &ConversationId, seq: u64) -> bool {
        let state = self.0.state.lock();
        let known = state.conversations.get(&(app.clone(), conversation.clone()));
        known.is_some_and(|known| (known.first..known.next).contains(&seq))
    }
}

/// The user whose notifications about messages up to a seq end with the event.
fn ended(event: &Committed) -> Option<(&AppId, &ConversationId, &UserId, u64)> {
    match event {
        Committed::ReadMoved { app, conversation, user, receipt: Receipt::Read, seq, .. }
        | Committed::ReadMovedFor { app, conversation, user, seq, .. }
        | Committed::ThreadMoved { app, conversation, user, read: Some(seq), .. }
        | Committed::DeletedForMe { app, conversation, user, last: seq, .. } => Some((app, conversation, user, *seq)),
        Committed::Sequenced(SequencedEvent {
            app,
            conversation,
            event: Event::Left { user } | Event::Kicked { user, .. } | Event::Banned { user, .. },
            ..
        }) => Some((app, conversation, user, u64::MAX)),
        _ => None,
    }
}

impl NotifiedState {
    fn begin_item(&mut self, app: &AppId, FeedItem { conversation, first, last }: &FeedItem) {
        self.make_room();
        let entries = &mut self.entries;
        let known = self.conversations.entry((app.clone(), conversation.clone())).or_insert_with(|| {
            *entries += 1;
            NotifiedConversation { first: *first, next: *first, users: HashMap::new() }
        });
        if *first > known.next {
            known.first = *first;
        }
        known.next = known.next.max(last + 1);
    }

    fn begin(
        &mut self,
        (app, conversation): (&AppId, &ConversationId),
        user: &UserId,
        seq: u64,
        is_update: bool,
    ) -> Option<Notice> {
        self.make_room();
        self.last_turn += 1;
        let entries = &mut self.entries;
        let known = self.conversations.entry((app.clone(), conversation.clone())).or_insert_with(|| {
            *entries += 1;
            // Nothing is known of events: an erasure updates notifications on any node.
            NotifiedConversation { first: u64::MAX, next: 0, users: HashMap::new() }
        });
        let before = known.users.get(user);
        if !is_update && before.is_some_and(|before| before.seq > seq) {
            return None;
        }
        let delivery = before.map_or_else(Arc::default, |before| before.delivery.clone());
        let notice = Notice { seq, turn: self.last_turn, delivery };
        if known.users.insert(user.clone(), notice.clone()).is_none() {
            self.entries += 1;
        }
        Some(notice)
    }

    fn remove_among(
        &mut self,
        app: &AppId,
        conversation: &ConversationId,
        user: &UserId,
        seqs: RangeInclusive<u64>,
    ) -> bool {
        let Some(known) = self.conversations.get_mut(&(app.clone(), conversation.clone())) else { return false };
        if known.users.get(user).is_none_or(|notice| !seqs.contains(&notice.seq)) {
            return false;
        }
        if let Some(notice) = known.users.remove(user) {
            notice.delivery.is_read.store(true, Ordering::Relaxed);
            self.entries -= 1;
        }
        true
    }

    fn make_room(&mut self) {
        if self.entries < MAX_NOTIFIED {
            return;
        }
        self.conversations.retain(|_, known| !known.users.is_empty());
        self.entries = self.conversations.values().map(|known| 1 + known.users.len()).sum();
        if self.entries >= MAX_NOTIFIED {
            self.conversations.clear();
            self.entries = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn key(user: &str) -> NotifiedKey {
        let [alice, user] = ["alice", user].map(|name| UserId::new(name).unwrap());
        (AppId::new("main").unwrap(), user, ConversationId::private(alice.clone(), alice))
    }

    fn item(first: u64, last: u64) -> FeedItem {
        FeedItem { conversation: key("bob").2, first, last }
    }

    #[test]
    fn a_device_shows_the_newest_message_until_it_is_read_or_the_member_leaves() {
        let (notified, mut reads) = NotifiedUsers::new();
        let (app, bob, conversation) = key("bob");
        notified.begin_item(&app, &item(4, 5));
        let first = notified.begin(&key("bob"), 4, false).unwrap();
        let second = notified.begin(&key("bob"), 5, false).unwrap();
        assert!(!notified.is_current(&key("bob"), &first) && notified.is_current(&key("bob"), &second));
        assert!(notified.begin(&key("bob"), 4, false).is_none(), "a late notification");
        assert_eq!(notified.showing(&app, &conversation, |seq| seq == 5), [(bob.clone(), 5)]);
        assert!(notified.showing(&app, &conversation, |seq| seq == 4).is_empty());

        let read = |seq| {
            let receipt = Receipt::Read;
            let (app, user, conversation) = key("bob");
            Committed::ReadMoved { app, conversation, user, receipt, seq, to_all: true }
        };
        notified.on_applied(&[read(4)]);
        assert!(reads.try_recv().is_err());
        notified.on_applied(&[read(5), read(5)]);
        assert!(reads.try_recv().is_ok() && reads.try_recv().is_err());
        assert!(!notified.is_current(&key("bob"), &second), "it is not sent any more");

        notified.begin(&key("bob"), 6, false);
        let event = Event::Left { user: bob };
        notified.on_applied(&[Committed::Sequenced(SequencedEvent { app, conversation, seq: 7, time_ms: 0, event })]);
        assert!(reads.try_recv().is_ok());
    }

    #[test]
    fn a_node_knows_only_what_it_has_processed_without_a_gap() {
        let (notified, _reads) = NotifiedUsers::new();
        let (app, _, conversation) = key("bob");
        let knows = |seq| notified.knows(&app, &conversation, seq);
        assert!(!knows(4));
        notified.begin_item(&app, &item(4, 5));
        notified.begin_item(&app, &item(6, 6));
        assert!(!knows(3) && knows(4) && knows(6));
        notified.begin_item(&app, &item(9, 9));
        assert!(!knows(6) && knows(9), "another node has processed 7 and 8");
        notified.begin_item(&app, &item(10, 11));
        notified.mark_unknown(&app, &conversation, 10);
        assert!(!knows(10) && knows(11), "an earlier run has processed 10");
    }

    #[test]
    fn an_update_may_show_an_earlier_message() {
        let (notified, _reads) = NotifiedUsers::new();
        let (app, bob, conversation) = key("bob");
        notified.begin(&key("bob"), 5, false);
        notified.begin(&key("bob"), 4, true).unwrap();
        assert_eq!(notified.showing(&app, &conversation, |seq| seq == 4), [(bob, 4)]);
    }

    #[tokio::test]
    async fn a_notification_overtakes_none_on_the_same_device() {
        let (notified, _reads) = NotifiedUsers::new();
        let [first, second] = [4, 5].map(|seq| notified.begin(&key("bob"), seq, false).unwrap());
        let [phone, watch] = ["phone", "watch"].map(|device| DeviceId::new(device).unwrap());
        let sending = first.lock(&phone).await;
        assert!(second.lock(&phone).now_or_never().is_none() && second.lock(&watch).now_or_never().is_some());
        drop(sending);
        assert!(second.lock(&phone).now_or_never().is_some());
    }

    #[test]
    fn all_is_forgotten_when_there_is_too_much() {
        let (notified, _reads) = NotifiedUsers::new();
        for number in 0..MAX_NOTIFIED + 10 {
            notified.begin(&key(&format!("user{number}")), 1, false);
        }
        assert!(notified.0.state.lock().entries < 20);
    }
}
