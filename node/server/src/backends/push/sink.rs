//! Notifies users of an app's new messages.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chat::feed::{FeedItem, account_at};
use chat::ids::{AppId, DeviceId, UserId};
use chat::limits;
use futures_util::future::{join, join_all};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout};

use super::alarms::{alarm_topic, may_have_alarms};
use super::audience::{PushRecipient, UnreadConversations, UnreadMessage};
use super::changes::changed_messages;
use super::notification::{Notification, NotificationKind};
use super::notified::Notice;
use super::wording::MessageOrigin;
use super::{PushNotifier, push_consumer, topic};
use crate::backends::app_events::AppEvent;
use crate::backends::consumers::{Consumer, EventSink, JobFailure, JobResult};

/// Number of events at the end of a feed item that are searched for a message.
const MAX_EVENTS_READ: u64 = 16;
/// The same with answers, which have other recipients than the messages before them, or with alarms.
const MAX_EVENTS_WITH_ANSWERS: u64 = 256;
/// Maximum time that the next message of a conversation waits until notifications are in the queues of their carriers.
pub(super) const START_TIMEOUT: Duration = Duration::from_secs(2);
/// The time that a carrier usually needs at most to take a notification.
const SEND_TIME: Duration = Duration::from_secs(1);
/// Notifications have a badge if the message has at most this many recipients.
pub(super) const MAX_BADGE_RECIPIENTS: usize = 20;
/// Maximum length of the content: Apple and Google accept 4 KiB of JSON, which contains it encrypted and in base64.
const CONTENT_BYTES: usize = 2_300;

/// Sends notifications for the events of one app.
#[derive(Clone)]
pub(super) struct PushSink {
    pub(super) notifier: PushNotifier,
    pub(super) app: AppId,
    /// When a notification last began to wait for a connected user.
    last_wait: Arc<Mutex<Option<Instant>>>,
}

/// What the recipients of a message share while they have time to read it.
#[derive(Default)]
struct MessageLater {
    /// The message as it is afterwards. None if it was removed.
    message: OnceCell<Option<Arc<UnreadMessage>>>,
    /// The users who were connected, and the devices on which their apps have turned out to run.
    connected: Vec<UserId>,
    awake: OnceCell<HashMap<UserId, HashSet<DeviceId>>>,
}

impl PushSink {
    pub(super) fn new(notifier: PushNotifier, app: AppId) -> Self {
        Self { notifier, app, last_wait: Arc::default() }
    }

    pub(super) async fn follow(self) {
        let inner = &self.notifier.0;
        let cluster = inner.audience.cluster.clone();
        let event_notifier = inner.event_notifier.clone();
        // Whatever the result is, this starts again while the app has carriers.
        Consumer::new(cluster, event_notifier, self.app.clone(), push_consumer()).run(&self).await;
    }

    pub(super) fn notification(
        &self,
        message: &UnreadMessage,
        origin: &MessageOrigin,
        to: &UserId,
        unread: Option<UnreadConversations>,
        kind: NotificationKind,
    ) -> Notification {
        let mut content = json!({
            "type": "message", "conversation": message.conversation, "seq": message.seq, "from": message.from,
        });
        if let Some(thread) = message.thread {
            content["thread"] = json!(thread);
        }
        // An answer from the notification cannot rely on the seq to stay restricted: a restore may reuse it.
        if !message.only_to.is_empty() {
            content["restricted"] = json!(true);
        }
        if let Some(id) = message.later_id {
            content["later_id"] = json!(id);
        }
        if let Some(name) = &origin.name {
            content["name"] = json!(name);
        }
        if let Some(group) = &origin.group {
            content["group"] = json!(group);
        }
        let badge = unread.as_ref().map(|unread| unread.count);
        if let Some(badge) = badge {
            content["badge"] = json!(badge);
        }
        if kind.is_quiet() {
            content["quiet"] = json!(true);
        }
        if let Some(text) = &message.text {
            content["text"] = json!(truncate_for_json(
                &origin.with_names(text),
                CONTENT_BYTES.saturating_sub(content.to_string().len())
            ));
        }
        let topic = match message.later_id {
            Some(id) => alarm_topic(&self.app, to, id),
            None => topic(&self.app, to, &message.conversation),
        };
        let unread = unread.and_then(|unread| unread.names);
        Notification { topic, content, title: origin.title.clone(), badge, unread, kind, call_token: None }
    }

    fn shows_texts(&self) -> bool {
        self.notifier.carriers_of(&self.app).is_some_and(|carriers| carriers.push.texts)
    }

    pub(super) async fn origin(&self, message: &UnreadMessage) -> MessageOrigin {
        self.notifier.0.audience.origin(&self.app, message, self.shows_texts()).await
    }

    async fn notify(&self, message: Arc<UnreadMessage>, recipients: Vec<PushRecipient>) {
        let users: Vec<UserId> = recipients.iter().map(|recipient| recipient.user.clone()).collect();
        let inner = &self.notifier.0;
        let (connected, origin) = join(inner.connected.devices_of(&self.app, &users), self.origin(&message)).await;
        let origin = Arc::new(origin);
        let with_badge = recipients.len() <= MAX_BADGE_RECIPIENTS;
        let later =
            Arc::new(MessageLater { connected: connected.keys().cloned().collect(), ..MessageLater::default() });
        if !connected.is_empty() {
            *self.last_wait.lock() = Some(Instant::now());
        }
        let mut tasks = Vec::new();
        for mut recipient in recipients {
            let connected_devices = connected.get(&recipient.user);
            let is_connected = connected_devices.is_some();
            let may_sleep = connected_devices
                .is_some_and(|there| recipient.devices.iter().any(|(device, _)| there.contains(device)));
            let sink = self.clone();
            let message = message.clone();
            let origin = origin.clone();
            let later = later.clone();
            // A separate task, so that a slow recipient does not delay the others.
            let notifying = actix::spawn(async move {
                if may_sleep {
                    sink.keep_sleeping(&mut recipient, &later).await;
                } else if is_connected {
                    sleep(Duration::from_millis(limits::PUSH_READ_MS)).await;
                }
                if is_connected {
                    sink.notifier.0.audience.keep_registered(&sink.app, &recipient.user, &mut recipient.devices).await;
                }
                let message = match is_connected {
                    _ if recipient.devices.is_empty() => None,
                    true => sink.unless_read(&message, &recipient.user, &later).await,
                    false => Some(message),
                };
                if let Some(message) = message {
                    sink.notify_one(&message, &origin, recipient, with_badge).await;
                }
            });
            tasks.extend((!is_connected).then_some(notifying));
        }
        // Notifications that take longer continue in the background.
        let _ = timeout(START_TIMEOUT, join_all(tasks)).await;
    }

    /// Waits, and takes the devices whose apps run from the recipient. An open socket alone shows nothing.
    async fn keep_sleeping(&self, recipient: &mut PushRecipient, later: &MessageLater) {
        sleep(Duration::from_millis(limits::PUSH_AWAKE_MS)).await;
        let awake = later.awake.get_or_init(|| self.notifier.0.connected.devices_of(&self.app, &later.connected)).await;
        let awake = awake.get(&recipient.user);
        recipient.devices.retain(|(device, _)| awake.is_none_or(|awake| !awake.contains(device)));
    }

    /// Returns the message as it is now, unless the user has read it or it was removed.
    async fn unless_read(
        &self,
        message: &Arc<UnreadMessage>,
        user: &UserId,
        later: &MessageLater,
    ) -> Option<Arc<UnreadMessage>> {
        let audience = &self.notifier.0.audience;
        if audience.has_read(&self.app, user, &message.conversation, message.seq).await {
            return None;
        }
        if message.later_id.is_some() {
            return Some(message.clone());
        }
        later.message.get_or_init(|| self.read_again(message)).await.clone()
    }

    async fn read_again(&self, message: &Arc<UnreadMessage>) -> Option<Arc<UnreadMessage>> {
        let conversation = message.conversation.clone();
        let item = FeedItem { conversation, first: message.seq, last: message.seq };
        match self.read_events(&item).await {
            Ok(events) => UnreadMessage::from_events(&events).map(Arc::new),
            Err(_) => Some(message.clone()),
        }
    }

    async fn notify_one(
        self,
        message: &UnreadMessage,
        origin: &MessageOrigin,
        PushRecipient { user, devices }: PushRecipient,
        with_badge: bool,
    ) {
        let notifier = &self.notifier;
        let to = (self.app.clone(), user, message.conversation.clone());
        let apart = message.later_id.map(|_| Notice::apart(message.seq));
        let Some(notice) = apart.or_else(|| notifier.0.notified.begin(&to, message.seq, false)) else { return };
        let unread = if with_badge { notifier.unread(&self.app, &to.1, Some(&to.2)).await } else { None };
        let notification = self.notification(message, origin, &to.1, unread, NotificationKind::Message);
        notifier.send_to_devices(&to, Some(&message.from), notice, devices, notification).await;
    }

    /// Reads events in their current state.
    pub(super) async fn read_events(&self, item: &FeedItem) -> Result<Vec<AppEvent>, String> {
        let texts = self.shows_texts();
        let mut events = Vec::new();
        let mut rest = item.clone();
        // Long messages do not fit into one page.
        while rest.first <= item.last {
            let read = self.notifier.0.events.gather_item(&self.app, &rest, usize::MAX, texts).await;
            let read = read.map_err(|error| error.to_string())?;
            if read.next <= rest.first {
                return Err("the queried node does not have the events yet".to_owned());
            }
            events.extend(read.events);
            rest.first = read.next;
        }
        Ok(events)
    }

    async fn process(&self, item: &FeedItem, texts: bool) -> Result<(), String> {
        let newest =
            |count: u64| FeedItem { first: item.first.max(item.last.saturating_sub(count - 1)), ..item.clone() };
        let mut events = self.read_events(&newest(MAX_EVENTS_READ)).await?;
        if item.last - item.first >= MAX_EVENTS_READ
            && (may_have_alarms(&item.conversation)
                || events.iter().any(|event| event.thread().is_some() || !event.audience.is_empty()))
        {
            events = self.read_events(&newest(MAX_EVENTS_WITH_ANSWERS)).await?;
        }
        // The last events before a stop are delivered again, and their messages may be gone by now.
        if let Some(repeated) = events.iter().rfind(|event| event.time_ms() < self.notifier.0.started_ms) {
            self.notifier.0.notified.mark_unknown(&self.app, &item.conversation, repeated.seq());
        }
        self.notify_of_calls(&mut events).await?;
        let alarms = self.notifier.0.audience.take_alarms(&self.app, &mut events).await?;
        for message in alarms.into_iter().chain(UnreadMessage::by_recipients(&events)) {
            let message = Arc::new(message);
            let recipients = self.notifier.0.audience.recipients(&self.app, &message).await;
            let recipients = recipients.map_err(|error| error.to_string())?;
            if !recipients.is_empty() {
                self.notify(message, recipients).await;
            }
        }
        self.update_changed(item, &changed_messages(&events, texts)).await
    }
}

impl EventSink for PushSink {
    async fn deliver(&self, item: &FeedItem) -> JobResult {
        let done = JobResult { next: item.last + 1, failure: None };
        if account_at(&item.conversation).is_some() {
            return done;
        }
        let carriers = self.notifier.carriers_of(&self.app).filter(|carriers| !carriers.carriers.is_empty());
        let Some(carriers) = carriers else { return done };
        self.notifier.0.notified.begin_item(&self.app, item);
        match self.process(item, carriers.push.texts).await {
            Ok(()) => done,
            Err(why) => {
                let failure = Some(JobFailure { reason: why, retry_after_ms: 0, is_gone: false });
                JobResult { next: item.first, failure }
            }
        }
    }

    fn settled_at(&self) -> Option<Instant> {
        self.last_wait.lock().map(|began| began + Duration::from_millis(limits::PUSH_AWAKE_MS) + SEND_TIME)
    }

    fn is_active(&self) -> bool {
        self.notifier.carriers_of(&self.app).is_some()
    }
}

/// Truncates a text to `max_bytes` in JSON.
fn truncate_for_json(text: &str, max_bytes: usize) -> String {
    let mut taken = 0;
    let fits = |c: &char| {
        taken += if c.is_control() || matches!(c, '"' | '\\') { 6 } else { c.len_utf8() };
        taken <= max_bytes
    };
    text.chars().take_while(fits).collect()
}
