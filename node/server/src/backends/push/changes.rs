//! Updates notifications whose message was edited, recalled or has expired, so that its text leaves the lock screen.
//! They then show the new text, the newest message that is still unread, or that the message is gone.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use chat::app::GroupMessages;
use chat::feed::FeedItem;
use chat::ids::{ConversationId, UserId};
use chat::wire::EventContent;
use futures_util::future::join_all;
use node_base::apps;
use node_base::clock::unix_ms;
use serde_json::json;
use tokio::time::timeout;

use super::audience::{MemberFilter, PushRecipient, UnreadMessage};
use super::carriers::TTL_S;
use super::notification::{Notification, NotificationKind};
use super::sink::{MAX_BADGE_RECIPIENTS, PushSink, START_TIMEOUT};
use super::topic;
use crate::backends::app_events::AppEvent;

/// Number of events in which an unread message is searched.
const EVENTS_BACK: u64 = 32;
/// Maximum number of events that are read to reach back to a changed message.
const MAX_EVENTS_BACK: u64 = 256;

/// A change of a message that users may have been notified of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MessageChange {
    Edited,
    Recalled,
    Expired,
}

#[derive(Clone, Copy)]
pub(super) struct ChangedMessage {
    change: MessageChange,
    is_restricted: bool,
}

/// The changed messages by seq. Without texts in notifications an edit changes nothing.
pub(super) fn changed_messages(events: &[AppEvent], with_texts: bool) -> BTreeMap<u64, ChangedMessage> {
    let changed = events.iter().filter_map(|event| {
        let (target, change) = match event.content() {
            EventContent::Edited { target, .. } if with_texts => (target, MessageChange::Edited),
            EventContent::Recalled { target, .. } => (target, MessageChange::Recalled),
            EventContent::Expired { target } => (target, MessageChange::Expired),
            _ => return None,
        };
        Some((*target, ChangedMessage { change, is_restricted: !event.audience.is_empty() }))
    });
    changed.collect()
}

/// A notification of a changed message that a user's devices show.
struct ChangedNotification {
    recipient: PushRecipient,
    seq: u64,
    message: ChangedMessage,
    /// Another node, or an earlier run of this one, has sent the notification. The devices may show a later one.
    is_from_elsewhere: bool,
}

/// The content that replaces a notification.
#[derive(Debug, Clone)]
enum Replacement {
    Message(Arc<UnreadMessage>),
    /// The message is gone, and nothing else is unread.
    Gone(NotificationKind),
}

impl ChangedNotification {
    /// Decides what the devices show now. `messages` are those that still exist. The newest comes first. Returns `None`
    /// if the notification stays as it is.
    fn replacement(&self, messages: &[Arc<UnreadMessage>], filter: &MemberFilter) -> Option<Replacement> {
        let is_notified = |message: &&Arc<UnreadMessage>| filter.accepts(message, &self.recipient);
        let shows_later = || messages.iter().filter(is_notified).any(|message| message.seq > self.seq);
        if filter.read >= self.seq || self.is_from_elsewhere && shows_later() {
            return None;
        }
        let gone = match self.message.change {
            // If the message is missing, it was removed after the edit. That event updates the notification.
            MessageChange::Edited => {
                let edited = messages.iter().find(|message| message.seq == self.seq);
                return edited.cloned().map(Replacement::Message);
            }
            MessageChange::Recalled => NotificationKind::Recalled,
            MessageChange::Expired => NotificationKind::Expired,
        };
        Some(messages.iter().find(is_notified).cloned().map_or(Replacement::Gone(gone), Replacement::Message))
    }
}

impl PushSink {
    /// Updates the notifications of changed messages. `item` has the events that changed them.
    pub(super) async fn update_changed(
        &self,
        item: &FeedItem,
        changed: &BTreeMap<u64, ChangedMessage>,
    ) -> Result<(), String> {
        let Some((&oldest, _)) = changed.first_key_value() else { return Ok(()) };
        let FeedItem { conversation, last, .. } = item;
        let notified = &self.notifier.0.notified;
        let seqs: BTreeSet<u64> = changed.keys().copied().collect();
        let showing = notified.showing(&self.app, conversation, |seq| seqs.contains(&seq));
        if showing.is_empty() && notified.knows(&self.app, conversation, oldest) {
            return Ok(());
        }
        let messages = self.newest_messages(conversation, oldest, *last, &seqs).await?;
        let mut notifications = self.known_notifications(showing, changed).await;
        let mut unknown = Vec::new();
        for &seq in seqs.iter().rev().filter(|seq| !notified.knows(&self.app, conversation, **seq)) {
            unknown.extend(self.notified_message(conversation, seq).await?);
        }
        self.add_from_elsewhere(&mut notifications, &unknown, changed).await?;
        let with_badge = notifications.len() <= MAX_BADGE_RECIPIENTS;
        self.update_notifications(conversation, &messages, notifications, with_badge).await
    }

    /// Returns the newest messages up to `last` that still exist, back to `oldest` within a limit, and those of `seqs`.
    /// The newest comes first.
    async fn newest_messages(
        &self,
        conversation: &ConversationId,
        oldest: u64,
        last: u64,
        seqs: &BTreeSet<u64>,
    ) -> Result<Vec<Arc<UnreadMessage>>, String> {
        // A message may have many reactions, which are events, too.
        let last_message = self.notifier.0.audience.last_message(&self.app, conversation, last).await;
        let last = last_message.map_err(|error| error.to_string())?.unwrap_or(last);
        let first = oldest.clamp(last.saturating_sub(MAX_EVENTS_BACK - 1), last.saturating_sub(EVENTS_BACK - 1)).max(1);
        let mut events = Vec::new();
        for seq in seqs.iter().copied().filter(|seq| *seq < first) {
            events.extend(
                self.read_events(&FeedItem { conversation: conversation.clone(), first: seq, last: seq }).await?,
            );
        }
        events.extend(self.read_events(&FeedItem { conversation: conversation.clone(), first, last }).await?);
        Ok(events.iter().rev().filter_map(UnreadMessage::from_event).map(Arc::new).collect())
    }

    /// Returns the notifications that this node has sent.
    async fn known_notifications(
        &self,
        showing: Vec<(UserId, u64)>,
        changed: &BTreeMap<u64, ChangedMessage>,
    ) -> Vec<ChangedNotification> {
        let audience = &self.notifier.0.audience;
        let devices = join_all(showing.iter().map(|(user, _)| audience.devices_of(&self.app, user))).await;
        let seqs: HashMap<UserId, u64> = showing.iter().cloned().collect();
        let recipients = showing.into_iter().zip(devices);
        let recipients =
            recipients.map(|((user, _), devices)| PushRecipient { user, devices: devices.unwrap_or_default() });
        let recipients = self.without_connected(recipients.collect()).await.into_iter();
        let notifications = recipients.filter_map(|recipient| {
            let seq = *seqs.get(&recipient.user)?;
            Some(ChangedNotification { recipient, seq, message: *changed.get(&seq)?, is_from_elsewhere: false })
        });
        notifications.collect()
    }

    /// Returns what is left of a message, unless it is so old that its notifications have expired.
    async fn notified_message(
        &self,
        conversation: &ConversationId,
        seq: u64,
    ) -> Result<Option<Arc<UnreadMessage>>, String> {
        let item = FeedItem { conversation: conversation.clone(), first: seq, last: seq };
        let events = self.read_events(&item).await?;
        let Some(event) = events.first() else { return Ok(None) };
        let EventContent::Message { from, .. } = event.content() else { return Ok(None) };
        if event.time_ms() + TTL_S * 1_000 < unix_ms() {
            return Ok(None);
        }
        let removed = || {
            let mut removed = UnreadMessage::removed(conversation.clone(), seq, from.clone(), event.time_ms());
            removed.thread = event.thread();
            removed.only_to.clone_from(&event.audience);
            removed
        };
        Ok(Some(Arc::new(UnreadMessage::from_event(event).unwrap_or_else(removed))))
    }

    /// Adds the users whom another node may have notified of `messages`, each with the newest one that was for them.
    /// The newest comes first.
    async fn add_from_elsewhere(
        &self,
        notifications: &mut Vec<ChangedNotification>,
        messages: &[Arc<UnreadMessage>],
        changed: &BTreeMap<u64, ChangedMessage>,
    ) -> Result<(), String> {
        let mut users: HashSet<UserId> = notifications.iter().map(|known| known.recipient.user.clone()).collect();
        for (place, notified) in messages.iter().enumerate() {
            let Some((&seq, &message)) = changed.get_key_value(&notified.seq) else { continue };
            if messages[..place].iter().any(|later| later.has_same_recipients(notified)) {
                continue;
            }
            let recipients = self.notifier.0.audience.recipients(&self.app, notified).await;
            let mut recipients = recipients.map_err(|error| error.to_string())?;
            recipients.retain(|recipient| users.insert(recipient.user.clone()));
            let notification = |recipient| ChangedNotification { recipient, seq, message, is_from_elsewhere: true };
            notifications.extend(self.without_connected(recipients).await.into_iter().map(notification));
        }
        Ok(())
    }

    async fn without_connected(&self, mut recipients: Vec<PushRecipient>) -> Vec<PushRecipient> {
        let users: Vec<UserId> = recipients.iter().map(|recipient| recipient.user.clone()).collect();
        let connected = self.notifier.0.connected.devices_of(&self.app, &users).await;
        for PushRecipient { user, devices } in &mut recipients {
            let connected = connected.get(user);
            devices.retain(|(device, _)| connected.is_none_or(|connected| !connected.contains(device)));
        }
        recipients.retain(|recipient| !recipient.devices.is_empty());
        recipients
    }

    async fn update_notifications(
        &self,
        conversation: &ConversationId,
        messages: &[Arc<UnreadMessage>],
        notifications: Vec<ChangedNotification>,
        with_badge: bool,
    ) -> Result<(), String> {
        if notifications.is_empty() {
            return Ok(());
        }
        let users = notifications.iter().map(|changed| changed.recipient.user.clone()).collect();
        let filters = self.notifier.0.audience.member_filters(&self.app, conversation, users).await;
        let filters = filters.map_err(|error| error.to_string())?;
        let updates = notifications.into_iter().filter_map(|changed| {
            // Former members have no filter.
            let replacement = changed.replacement(messages, filters.get(&changed.recipient.user)?)?;
            let sink = self.clone();
            Some(actix::spawn(sink.update_one(conversation.clone(), changed, replacement, with_badge)))
        });
        // Updates that take longer continue in the background.
        let _ = timeout(START_TIMEOUT, join_all(updates.collect::<Vec<_>>())).await;
        Ok(())
    }

    async fn update_one(
        self,
        conversation: ConversationId,
        ChangedNotification { recipient: PushRecipient { user, devices }, seq, message, .. }: ChangedNotification,
        replacement: Replacement,
        with_badge: bool,
    ) {
        let notifier = &self.notifier;
        let to = (self.app.clone(), user, conversation);
        let shown = if let Replacement::Message(message) = &replacement { message.seq } else { seq };
        let Some(notice) = notifier.0.notified.begin(&to, shown, true) else { return };
        let unread = if with_badge { notifier.unread(&self.app, &to.1, None).await } else { None };
        let author = if let Replacement::Message(message) = &replacement { Some(message.from.clone()) } else { None };
        let notification = match replacement {
            Replacement::Message(message) => {
                let origin = self.origin(&message).await;
                self.notification(&message, &origin, &to.1, unread, NotificationKind::Update)
            }
            Replacement::Gone(kind) => {
                let badge = unread.as_ref().map(|unread| unread.count);
                let mut content = json!({
                    "type": kind.name(), "conversation": to.2, "seq": seq, "text": kind.text(),
                });
                if message.is_restricted {
                    content["restricted"] = json!(true);
                }
                if let Some(badge) = badge {
                    content["badge"] = json!(badge);
                }
                let title = apps::name(&notifier.0.audience.cluster, &self.app);
                let topic = topic(&self.app, &to.1, &to.2);
                let unread = unread.and_then(|unread| unread.names);
                Notification { topic, content, title, badge, unread, kind, call_token: None }
            }
        };
        notifier.send_to_devices(&to, author.as_ref(), notice, devices, notification).await;
    }
}

impl PushSink {
    /// Removes the messages of an erased user from lock screens.
    pub(super) async fn remove_author(self, conversation: ConversationId, author: UserId) {
        if self.notifier.carriers_of(&self.app).is_none_or(|carriers| carriers.carriers.is_empty()) {
            return;
        }
        if let Err(why) = self.update_without(&conversation, &author).await {
            tracing::debug!(app = %self.app, why, "cannot update the notifications of an erased user's messages");
        }
    }

    /// Updates notifications as if the author's messages were gone.
    async fn update_without(&self, conversation: &ConversationId, author: &UserId) -> Result<(), String> {
        let cluster = &self.notifier.0.audience.cluster;
        let record = apps::record(cluster, &self.app).map_err(|error| error.to_string())?;
        let is_unattributed = record.is_some_and(|app| app.settings.group_messages == GroupMessages::Unattributed);
        if is_unattributed && matches!(conversation, ConversationId::Group(_)) {
            // The group keeps the messages.
            return Ok(());
        }
        let head = self.notifier.0.audience.head(&self.app, conversation).await;
        let Some(head) = head.map_err(|error| error.to_string())?.filter(|head| *head > 0) else { return Ok(()) };
        let notified = &self.notifier.0.notified;
        let mut showing = notified.showing(&self.app, conversation, |_| true);
        let messages =
            self.newest_messages(conversation, 1, head, &showing.iter().map(|(_, seq)| *seq).collect()).await?;
        let newest = messages.first().map_or(0, |message| message.seq);
        let (mut erased, messages): (Vec<_>, Vec<_>) =
            messages.into_iter().partition(|message| message.from == *author);
        let recalled = |is_restricted| ChangedMessage { change: MessageChange::Recalled, is_restricted };
        let changed: BTreeMap<_, _> =
            erased.iter().map(|gone| (gone.seq, recalled(!gone.only_to.is_empty()))).collect();
        showing.retain(|(_, seq)| changed.contains_key(seq));
        let mut notifications = self.known_notifications(showing, &changed).await;
        // Recipients are only inferred where they are not remembered, and where all later messages were read.
        erased.retain(|gone| !notified.knows(&self.app, conversation, gone.seq) && gone.seq + MAX_EVENTS_BACK > newest);
        self.add_from_elsewhere(&mut notifications, &erased, &changed).await?;
        self.update_notifications(conversation, &messages, notifications, false).await
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::DeviceId;
    use chat::state::record::{FollowedThread, FollowedThreads};
    use chat::wire::{PushCarrier, PushTarget};

    use super::*;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn message(seq: u64) -> UnreadMessage {
        UnreadMessage::removed(ConversationId::private(user("alice"), user("bob")), seq, user("alice"), seq)
    }

    fn mention(seq: u64) -> UnreadMessage {
        let mut mention = message(seq);
        mention.mentioned.insert(user("bob"));
        mention
    }

    /// Returns the seq of the message that bob's devices show after a change of message 5, or that it is gone.
    fn shown(
        change: MessageChange,
        is_from_elsewhere: bool,
        messages: &[UnreadMessage],
        filter: &MemberFilter,
    ) -> Option<Result<u64, NotificationKind>> {
        let target = PushTarget { carrier: PushCarrier::Web, token: String::new(), keys: None, quiet: None };
        let recipient = PushRecipient { user: user("bob"), devices: vec![(DeviceId::new("phone").unwrap(), target)] };
        let messages: Vec<_> = messages.iter().rev().cloned().map(Arc::new).collect();
        let message = ChangedMessage { change, is_restricted: false };
        let changed = ChangedNotification { recipient, seq: 5, message, is_from_elsewhere };
        Some(match changed.replacement(&messages, filter)? {
            Replacement::Message(message) => Ok(message.seq),
            Replacement::Gone(kind) => Err(kind),
        })
    }

    #[test]
    fn an_edited_message_is_never_reported_as_recalled() {
        let all = MemberFilter::default();
        assert_eq!(shown(MessageChange::Edited, false, &[message(4), message(5)], &all), Some(Ok(5)));
        // It was recalled since, and the event of that follows.
        assert_eq!(shown(MessageChange::Edited, false, &[], &all), None);
        assert_eq!(shown(MessageChange::Edited, true, &[message(4)], &all), None);
        assert_eq!(shown(MessageChange::Recalled, false, &[], &all), Some(Err(NotificationKind::Recalled)));
        assert_eq!(shown(MessageChange::Expired, false, &[message(4)], &all), Some(Ok(4)));
        let has_read = MemberFilter { read: 5, ..all };
        assert_eq!(shown(MessageChange::Edited, false, &[message(5)], &has_read), None);
    }

    #[test]
    fn an_answer_replaces_a_notification_only_for_those_who_have_not_read_it_in_a_thread_they_follow() {
        let mut answer = message(4);
        answer.thread = Some(2);
        let shown_to = |threads| {
            let filter = MemberFilter { followed: FollowedThreads { threads }, ..MemberFilter::default() };
            shown(MessageChange::Recalled, false, &[message(3), answer.clone()], &filter)
        };
        assert_eq!(shown_to(Vec::new()), Some(Ok(3)));
        assert_eq!(shown_to(vec![FollowedThread { thread: 2, read: 2 }]), Some(Ok(4)));
        assert_eq!(shown_to(vec![FollowedThread { thread: 2, read: 4 }]), Some(Ok(3)));
    }

    #[test]
    fn only_messages_that_notify_the_user_replace_a_mention() {
        let muted = MemberFilter { muted_until_ms: u64::MAX, ..MemberFilter::default() };
        let in_large_group = MemberFilter { only_mentions: true, ..MemberFilter::default() };
        for filter in [muted, in_large_group] {
            let chatter = [message(4), mention(5), message(6)];
            assert_eq!(shown(MessageChange::Edited, false, &chatter, &filter), Some(Ok(5)));
            assert_eq!(shown(MessageChange::Edited, true, &chatter, &filter), Some(Ok(5)), "6 notified no user");
            let recalled = [mention(3), message(4), message(6)];
            assert_eq!(shown(MessageChange::Recalled, false, &recalled, &filter), Some(Ok(3)));
            let gone = Some(Err(NotificationKind::Recalled));
            assert_eq!(shown(MessageChange::Recalled, false, &recalled[1..], &filter), gone);
        }
        let all = MemberFilter::default();
        assert_eq!(shown(MessageChange::Edited, true, &[message(5), message(6)], &all), None, "they show 6");
    }
}
