//! Finds the sessions that receive an event, on one worker. Sessions are called directly, so tests need no actors.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use bytestring::ByteString;
use chat::event::{Committed, Receipt};
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::wire::ServerFrame;
use cluster::{Cluster, Listening};
use node_base::net::frames::encode;

use super::batch::{Encode, EventBatch};
use super::gap::{ConversationProgress, MissedConversation, MissedEvents};
use super::interest::{Interest, WorkerMask};
use super::message::SessionNumber;
use super::overflow::OverflowedEvents;
use crate::messaging::delivery::live::{LiveDelivery, LivePosition};

/// A session as delivery sees it. It must not call delivery back.
pub(crate) trait Listener {
    fn on_delivery(&self, now_ms: u64, live: LiveDelivery<'_>);
}

struct DeliverySession {
    app: AppId,
    user: UserId,
    /// Each with the subscription that brings its events to this node, wherever its shard is.
    conversations: HashMap<ConversationId, Option<Listening>>,
    listener: Rc<dyn Listener>,
}

type Listeners = Vec<(SessionNumber, Rc<dyn Listener>)>;

/// The sessions of one app. They are grouped by app first, so that a lookup copies nothing.
#[derive(Default)]
struct AppAudience {
    by_user: HashMap<UserId, Listeners>,
    by_conversation: HashMap<ConversationId, Listeners>,
}

/// A read position that only `viewers` and the reader learn.
struct HiddenPosition<'a> {
    user: &'a UserId,
    seq: u64,
    viewers: &'a [UserId],
}

pub(super) struct DeliveryCore {
    worker: WorkerMask,
    interest: Arc<Interest>,
    /// `None` in unit tests.
    cluster: Option<Cluster>,
    sessions: HashMap<SessionNumber, DeliverySession>,
    audiences: HashMap<AppId, AppAudience>,
    /// Sessions whose clients have to reconnect.
    to_reconnect: VecDeque<SessionNumber>,
    is_reconnecting: bool,
    /// Events that were passed to sessions.
    pub(super) delivered: u64,
}

impl DeliveryCore {
    pub(super) fn new(worker: WorkerMask, interest: Arc<Interest>, cluster: Option<Cluster>) -> Self {
        let (sessions, audiences, leaving) = Default::default();
        Self {
            worker,
            interest,
            cluster,
            sessions,
            audiences,
            to_reconnect: leaving,
            is_reconnecting: false,
            delivered: 0,
        }
    }

    pub(super) fn register(&mut self, session: SessionNumber, app: AppId, user: UserId, listener: Rc<dyn Listener>) {
        // A session registers again after a failed `resume`.
        if self.sessions.contains_key(&session) {
            return;
        }
        let audience = self.audiences.entry(app.clone()).or_default();
        let sessions = audience.by_user.entry(user.clone()).or_default();
        if sessions.is_empty() {
            self.interest.set_user(self.worker, &app, &user, true);
        }
        sessions.push((session, listener.clone()));
        self.sessions.insert(session, DeliverySession { app, user, conversations: HashMap::new(), listener });
    }

    pub(super) fn follow(&mut self, session: SessionNumber, conversations: &[ConversationId]) {
        let Some(entry) = self.sessions.get_mut(&session) else { return };
        let Some(audience) = self.audiences.get_mut(&entry.app) else { return };
        for conversation in conversations {
            if !entry.conversations.contains_key(conversation) {
                let subscribe =
                    |cluster: &Cluster| cluster.listen_for_conversation(&entry.app, conversation, &entry.user);
                entry.conversations.insert(conversation.clone(), self.cluster.as_ref().map(subscribe));
                let listeners = audience.by_conversation.entry(conversation.clone()).or_default();
                if listeners.is_empty() {
                    self.interest.set_conversation(self.worker, &entry.app, conversation, true);
                }
                listeners.push((session, entry.listener.clone()));
            }
        }
    }

    pub(super) fn unfollow(&mut self, session: SessionNumber, conversation: &ConversationId) {
        let Some(entry) = self.sessions.get_mut(&session) else { return };
        let Some(audience) = self.audiences.get_mut(&entry.app) else { return };
        if entry.conversations.remove(conversation).is_some()
            && remove_listener(&mut audience.by_conversation, conversation, session)
        {
            self.interest.set_conversation(self.worker, &entry.app, conversation, false);
        }
    }

    pub(super) fn unregister(&mut self, session: SessionNumber) {
        let Some(entry) = self.sessions.remove(&session) else { return };
        let Some(audience) = self.audiences.get_mut(&entry.app) else { return };
        for conversation in entry.conversations.keys() {
            if remove_listener(&mut audience.by_conversation, conversation, session) {
                self.interest.set_conversation(self.worker, &entry.app, conversation, false);
            }
        }
        if remove_listener(&mut audience.by_user, &entry.user, session) {
            self.interest.set_user(self.worker, &entry.app, &entry.user, false);
        }
        if audience.by_user.is_empty() {
            self.audiences.remove(&entry.app);
        }
    }

    /// Passes the events of each conversation to its sessions, with one call per session. An event is only encoded if a
    /// session follows its conversation.
    pub(super) fn deliver_batch(&mut self, now_ms: u64, batch: &EventBatch, encoder: &dyn Encode) {
        let mut delivered = 0;
        let recalled = batch.recalled();
        for (app, conversation, encoded) in batch.runs(encoder, &recalled) {
            let listeners = self.listeners(app, conversation);
            if listeners.is_empty() {
                continue;
            }
            let encoded = encoded();
            if !encoded.events.is_empty() {
                delivered += (encoded.events.len() * listeners.len()) as u64;
                deliver(listeners, now_ms, LiveDelivery::Events { conversation, events: &encoded.events });
            }
            if let Some(head) = encoded.unreadable {
                deliver(listeners, now_ms, LiveDelivery::HeadMoved { conversation, head });
            }
        }
        for event in batch.events() {
            match event {
                Committed::ConversationListed { app, user, conversation, seq } => {
                    self.deliver_listed(now_ms, app, user, (conversation, *seq));
                }
                Committed::ReadMoved { app, conversation, user, receipt, seq, to_all } => {
                    self.deliver_read_moved(
                        now_ms,
                        app,
                        &LivePosition::new(conversation, user, *receipt, *seq),
                        *to_all,
                    );
                }
                Committed::ReadMovedFor { app, conversation, user, seq, viewers } => {
                    self.deliver_hidden_read(now_ms, app, conversation, HiddenPosition { user, seq: *seq, viewers });
                }
                Committed::ThreadMoved { app, conversation, user, thread, read } => {
                    let live = LiveDelivery::ThreadMoved { conversation, thread: *thread, read: *read };
                    deliver(self.sessions_of(app, user), now_ms, live);
                }
                Committed::DeletedForMe { app, conversation, user, first, last } => {
                    let live = LiveDelivery::DeletedForMe { conversation, first: *first, last: *last };
                    deliver(self.sessions_of(app, user), now_ms, live);
                }
                Committed::ItemChanged { app, user, item } => {
                    let sessions = self.sessions_of(app, user);
                    if !sessions.is_empty() {
                        let items = vec![encoder.item(app, user, item)];
                        let frame = encode(&ServerFrame::ItemsChanged { items, version: item.version });
                        deliver(
                            sessions,
                            now_ms,
                            LiveDelivery::ItemsChanged { version: item.version, frame: Some(&frame) },
                        );
                    }
                }
                Committed::LaterChanged { app, user } => {
                    deliver(self.sessions_of(app, user), now_ms, LiveDelivery::LaterChanged);
                }
                // It is encoded with the event that follows it.
                Committed::Restricted { .. } => {}
                Committed::Voted(vote) => self.deliver_vote(now_ms, vote),
                Committed::Imported { app, conversation, head, .. } => {
                    let live = LiveDelivery::HeadMoved { conversation, head: *head };
                    deliver(self.listeners(app, conversation), now_ms, live);
                }
                Committed::JoinAsked { app, conversation, user, text, admins } => {
                    let text = encoder.join_text(app, conversation, user, text);
                    let live = LiveDelivery::JoinAsked { conversation, user, text: &text };
                    admins.iter().for_each(|admin| deliver(self.sessions_of(app, admin), now_ms, live));
                }
                // The event that removed the user also notifies the user's sessions.
                Committed::Sequenced(_)
                | Committed::ConversationUnlisted { .. }
                | Committed::LoginsRevoked { .. }
                | Committed::SessionBegan { .. }
                | Committed::AppFrozen { .. }
                | Committed::Contained { .. }
                | Committed::AccountChanged { .. }
                | Committed::Released { .. }
                | Committed::PrivacySet { .. } => {}
            }
        }
        self.delivered += delivered;
    }

    /// Notifies sessions of events that did not fit into the queue.
    pub(super) fn deliver_overflow(&self, now_ms: u64, overflow: OverflowedEvents) {
        for ((app, conversation), head) in &overflow.heads {
            deliver(self.listeners(app, conversation), now_ms, LiveDelivery::HeadMoved { conversation, head: *head });
        }
        for ((app, user, conversation), seq) in &overflow.listed {
            self.deliver_listed(now_ms, app, user, (conversation, *seq));
        }
        for ((app, conversation, user, receipt), (seq, to_all)) in &overflow.reads {
            self.deliver_read_moved(now_ms, app, &LivePosition::new(conversation, user, *receipt, *seq), *to_all);
        }
        for ((app, conversation, user), (seq, viewers)) in &overflow.hidden_reads {
            self.deliver_hidden_read(now_ms, app, conversation, HiddenPosition { user, seq: *seq, viewers });
        }
        for (app, user) in &overflow.later {
            deliver(self.sessions_of(app, user), now_ms, LiveDelivery::LaterChanged);
        }
        for ((app, user), version) in &overflow.items {
            deliver(self.sessions_of(app, user), now_ms, LiveDelivery::ItemsChanged { version: *version, frame: None });
        }
    }

    /// Asks the clients of some sessions to reconnect.
    pub(super) fn reconnect(&self, now_ms: u64, among: impl Fn(SessionNumber) -> bool) {
        for (_, entry) in self.sessions.iter().filter(|(session, _)| among(**session)) {
            entry.listener.on_delivery(now_ms, LiveDelivery::Reconnect);
        }
    }

    pub(super) fn sessions(&self) -> Vec<SessionNumber> {
        self.sessions.keys().copied().collect()
    }

    /// Finds the conversations and sessions of this worker that gaps in these shards affect.
    pub(super) fn missed_events(&self, gaps: &BTreeSet<ShardId>, shards: u16) -> MissedEvents {
        let mut missed = MissedEvents::default();
        for (app, AppAudience { by_user, by_conversation }) in &self.audiences {
            let at_home = by_user.iter().filter(|(user, _)| gaps.contains(&ShardId::of_user(app, user, shards)));
            missed.sessions.extend(at_home.flat_map(|(_, sessions)| sessions.iter().map(|(number, _)| *number)));
            for (conversation, listeners) in by_conversation {
                if gaps.contains(&ShardId::of_conversation(app, conversation, shards)) {
                    let readers = match conversation {
                        ConversationId::Private(one, other) => [one.clone(), other.clone()].into(),
                        ConversationId::Group(_) => {
                            let users = listeners.iter().filter_map(|(number, _)| self.sessions.get(number));
                            users.map(|entry| entry.user.clone()).collect()
                        }
                    };
                    let app = app.clone();
                    let conversation = conversation.clone();
                    missed.conversations.push(MissedConversation { app, conversation, readers });
                }
            }
        }
        missed
    }

    /// Events of the conversation were missed: sessions read them from history.
    pub(super) fn deliver_progress(&self, now_ms: u64, missed: &MissedConversation, progress: &ConversationProgress) {
        let MissedConversation { app, conversation, .. } = missed;
        deliver(
            self.listeners(app, conversation),
            now_ms,
            LiveDelivery::HeadMoved { conversation, head: progress.head },
        );
        for (user, receipt, seq) in progress.receipts.iter().filter(|(.., seq)| *seq > 0) {
            self.deliver_read_moved(now_ms, app, &LivePosition::new(conversation, user, *receipt, *seq), false);
        }
        for (user, seq, viewers) in &progress.hidden_reads {
            self.deliver_hidden_read(now_ms, app, conversation, HiddenPosition { user, seq: *seq, viewers });
        }
    }

    pub(super) fn listeners_of(&self, conversations: &[MissedConversation]) -> Vec<SessionNumber> {
        let listeners = conversations.iter().flat_map(|of| self.listeners(&of.app, &of.conversation));
        let listeners: BTreeSet<SessionNumber> = listeners.map(|(number, _)| *number).collect();
        listeners.into_iter().collect()
    }

    pub(super) fn apps(&self) -> Vec<AppId> {
        self.audiences.keys().cloned().collect()
    }

    pub(super) fn sessions_of_apps(&self, apps: &[AppId]) -> Vec<SessionNumber> {
        self.sessions.iter().filter(|(_, entry)| apps.contains(&entry.app)).map(|(number, _)| *number).collect()
    }

    /// Has the clients of these sessions reconnect. Returns true if the caller has to start calling
    /// [`Self::reconnect_next`].
    pub(super) fn reconnect_later(&mut self, sessions: Vec<SessionNumber>) -> bool {
        self.to_reconnect.extend(sessions);
        !std::mem::replace(&mut self.is_reconnecting, true)
    }

    /// Asks the next `count` clients to reconnect. Returns false if there are no others.
    pub(super) fn reconnect_next(&mut self, now_ms: u64, count: usize) -> bool {
        for session in self.to_reconnect.drain(..count.min(self.to_reconnect.len())) {
            if let Some(entry) = self.sessions.get(&session) {
                entry.listener.on_delivery(now_ms, LiveDelivery::Reconnect);
            }
        }
        self.is_reconnecting = !self.to_reconnect.is_empty();
        self.is_reconnecting
    }

    fn deliver_listed(&self, now_ms: u64, app: &AppId, user: &UserId, (conversation, seq): (&ConversationId, u64)) {
        deliver(self.sessions_of(app, user), now_ms, LiveDelivery::Listed { conversation, seq });
    }

    /// Notifies the reader's own devices, and the peer of a private conversation or the members of a small group. The
    /// user's own devices need no notification of what was delivered to them.
    fn deliver_read_moved(&self, now_ms: u64, app: &AppId, position: &LivePosition<'_>, to_all: bool) {
        let &LivePosition { conversation: at, user, receipt, .. } = position;
        let live = LiveDelivery::ReadMoved(position);
        if to_all && matches!(at, ConversationId::Group(_)) {
            return deliver(self.listeners(app, at), now_ms, live);
        }
        if receipt == Receipt::Read {
            deliver(self.sessions_of(app, user), now_ms, live);
        }
        if let Some(peer) = at.peer_of(user).filter(|peer| *peer != user) {
            deliver(self.sessions_of(app, peer), now_ms, live);
        }
    }

    /// Notifies the reader's own devices and `viewers`.
    fn deliver_hidden_read(
        &self,
        now_ms: u64,
        app: &AppId,
        conversation: &ConversationId,
        HiddenPosition { user, seq, viewers }: HiddenPosition<'_>,
    ) {
        let position = LivePosition::new(conversation, user, Receipt::Read, seq);
        let live = LiveDelivery::ReadMoved(&position);
        let receivers = std::iter::once(user).chain(viewers);
        receivers.for_each(|receiver| deliver(self.sessions_of(app, receiver), now_ms, live));
    }

    pub(super) fn deliver_to(&self, session: SessionNumber, now_ms: u64, live: LiveDelivery<'_>) {
        if let Some(entry) = self.sessions.get(&session) {
            entry.listener.on_delivery(now_ms, live);
        }
    }

    /// Passes a frame to all sessions that follow the conversation, except those of the user `except`.
    pub(super) fn deliver_ephemeral_frame(
        &self,
        now_ms: u64,
        app: &AppId,
        conversation: &ConversationId,
        except: Option<&UserId>,
        frame: &ByteString,
    ) {
        for (session, listener) in self.listeners(app, conversation) {
            let user = self.sessions.get(session).map(|entry| &entry.user);
            if except.is_none() || user != except {
                listener.on_delivery(now_ms, LiveDelivery::Ephemeral { conversation, frame });
            }
        }
    }

    fn listeners(&self, app: &AppId, conversation: &ConversationId) -> &[(SessionNumber, Rc<dyn Listener>)] {
        let audience = self.audiences.get(app);
        audience.and_then(|audience| audience.by_conversation.get(conversation)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn sessions_of(&self, app: &AppId, user: &UserId) -> &[(SessionNumber, Rc<dyn Listener>)] {
        self.audiences.get(app).and_then(|audience| audience.by_user.get(user)).map_or(&[], Vec::as_slice)
    }

    /// The numbers of sessions, users and conversations.
    pub(super) fn sizes(&self) -> (usize, usize, usize) {
        let users = self.audiences.values().map(|audience| audience.by_user.len()).sum();
        let conversations = self.audiences.values().map(|audience| audience.by_conversation.len()).sum();
        (self.sessions.len(), users, conversations)
    }
}

fn deliver(listeners: &[(SessionNumber, Rc<dyn Listener>)], now_ms: u64, live: LiveDelivery<'_>) {
    for (_, listener) in listeners {
        listener.on_delivery(now_ms, live);
    }
}

/// Returns true if `key` has no listeners left.
fn remove_listener<K: Eq + std::hash::Hash>(
    index: &mut HashMap<K, Listeners>,
    key: &K,
    session: SessionNumber,
) -> bool {
    let Some(sessions) = index.get_mut(key) else { return false };
    if let Some(index) = sessions.iter().position(|(other, _)| *other == session) {
        sessions.swap_remove(index);
    }
    if sessions.is_empty() {
        index.remove(key);
        return true;
    }
    false
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
