//! Events of an app's conversations and accounts for its backend: by webhook, and by polling `GET /v1/events`.
//!
//! - `kind`: public names of event types. `bell`: wakes consumers when there are new events.
//! - `accounts`: events of accounts.
//! - `reports`: reports of other nodes about shards without a replica here.
//! - `cursor`: a backend's position in all shards. `pages`: events after a cursor.
//! - [`AppEvents`]: reads events, in the order of each conversation.

mod accounts;
mod bell;
mod cursor;
pub(crate) mod kind;
mod pages;
mod reports;

use chat::app::{is_system, system_user};
use chat::event::SequencedEvent;
use chat::feed::{FeedItem, account_at};
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::wire::{EventContent, WireEvent};
use cluster::{Cluster, ShardView};
use node_base::clock::{rfc3339, unix_ms};
use serde::Serialize;
use utoipa::ToSchema;

use crate::messaging::history::{HistoryError, HistoryReader, Viewer};
use accounts::AccountData;
pub(crate) use bell::EventNotifier;
pub(crate) use cursor::EventCursor;
pub(crate) use pages::page_limit;

/// An event as an app's backend gets it, in the form of Standard Webhooks.
#[derive(Debug, Clone, PartialEq, Serialize, ToSchema)]
pub(crate) struct AppEvent {
    /// The same whenever the event comes again. The header `webhook-id` of a webhook.
    pub(crate) id: String,
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
    /// When it happened (RFC 3339).
    timestamp: String,
    /// The app's backend sent this message or edit through the server API, as `system` or in the name of a user.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    from_backend: bool,
    /// As in docs/reference/events.md. Events of accounts have `user`, `time_ms`, and `device` if there is one.
    data: EventData,
    /// The only members who see the event. Unlike `only_to`, it outlasts a recall.
    #[serde(skip)]
    pub(crate) audience: Vec<UserId>,
}

#[derive(Debug, Clone, PartialEq, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = AppEventData)]
enum EventData {
    Conversation(Box<WireEvent>),
    Account(AccountData),
}

impl AppEvent {
    pub(crate) fn seq(&self) -> u64 {
        match &self.data {
            EventData::Conversation(event) => event.seq,
            EventData::Account(account) => account.seq,
        }
    }

    pub(crate) fn time_ms(&self) -> u64 {
        match &self.data {
            EventData::Conversation(event) => event.time_ms,
            EventData::Account(account) => account.time_ms,
        }
    }

    /// Events of accounts have no content that clients know.
    pub(crate) fn content(&self) -> &EventContent {
        match &self.data {
            EventData::Conversation(event) => &event.content,
            EventData::Account(_) => &EventContent::Unknown,
        }
    }

    /// The thread, if the event is an answer.
    pub(crate) fn thread(&self) -> Option<u64> {
        if let EventContent::Message { thread, .. } = self.content() { *thread } else { None }
    }

    /// The conversation, or the account's key in the feed.
    pub(crate) fn conversation(&self) -> &ConversationId {
        match &self.data {
            EventData::Conversation(event) => &event.conversation,
            EventData::Account(account) => &account.feed_key,
        }
    }

    /// The user whose account the event is about. None for events of conversations.
    pub(crate) fn account(&self) -> Option<&UserId> {
        match &self.data {
            EventData::Conversation(_) => None,
            EventData::Account(account) => Some(&account.user),
        }
    }

    /// True for a message or an edit that the app's backend sent. Those of `system` are recognized without the mark,
    /// which older ones lack.
    pub(crate) fn is_own_message(&self) -> bool {
        let by_system = match self.content() {
            EventContent::Message { from: author, .. } | EventContent::Edited { by: author, .. } => is_system(author),
            _ => false,
        };
        self.from_backend || by_system
    }

    /// The author, if the event contains the text of a message.
    pub(crate) fn author_of_text(&self) -> Option<&UserId> {
        match self.content() {
            EventContent::Message { from: author, body: Some(_), .. }
            | EventContent::Edited { by: author, body: Some(_), .. } => Some(author),
            _ => None,
        }
    }
}

/// The events of one item of the feed.
#[derive(Debug)]
pub(crate) struct ItemEvents {
    pub(crate) events: Vec<AppEvent>,
    /// The first event that is still to be read. Earlier events that are not in `events` are deleted.
    pub(crate) next: u64,
}

/// Reads events for an app's backend.
#[derive(Clone)]
pub(crate) struct AppEvents(HistoryReader);

impl AppEvents {
    pub(crate) fn new(history: HistoryReader) -> Self {
        Self(history)
    }

    pub(crate) fn history(&self) -> &HistoryReader {
        &self.0
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        self.0.cluster()
    }

    /// Returns a view of every shard with conversations.
    pub(crate) fn views(&self) -> impl Iterator<Item = (ShardId, ShardView)> {
        let cluster = self.cluster();
        (1..=cluster.shards()).map(ShardId).filter_map(|shard| Some((shard, cluster.view(shard)?)))
    }

    /// Reads on the blocking pool, also from shards on other nodes. `read` is repeated until no data is missing, so it
    /// must have no side effects.
    pub(crate) async fn gather<T: Send + 'static>(
        &self,
        read: impl Fn(&Self) -> Result<T, HistoryError> + Send + Sync + 'static,
    ) -> Result<T, HistoryError> {
        let history = self.0.clone();
        let read = self.cluster().reading_all(move |cluster| read(&Self(history.with_cluster(cluster))));
        read.await.unwrap_or(Err(HistoryError::NoShard))
    }

    /// Like [`Self::read`], without blocking the thread.
    pub(crate) async fn gather_item(
        &self,
        app: &AppId,
        item: &FeedItem,
        limit: usize,
        texts: bool,
    ) -> Result<ItemEvents, HistoryError> {
        let app = app.clone();
        let item = item.clone();
        self.gather(move |reader| reader.read(&app, &item, limit, texts)).await
    }

    /// Changes when the service is restored from a backup. Sequence numbers are reused then, so the events need new
    /// ids.
    pub(crate) fn epoch(&self) -> Result<u32, HistoryError> {
        let meta = self.cluster().view(ShardId::META).ok_or(HistoryError::NoShard)?;
        Ok(query::epoch(&meta)?)
    }

    /// Returns up to `limit` events of the item in their current state, with message texts if `texts` is set. Blocks on
    /// storage: call it through [`Self::gather`].
    pub(crate) fn read(
        &self,
        app: &AppId,
        item: &FeedItem,
        limit: usize,
        texts: bool,
    ) -> Result<ItemEvents, HistoryError> {
        let limit = limit.min(usize::try_from(item.last - item.first + 1).unwrap_or(usize::MAX));
        if let Some(user) = account_at(&item.conversation) {
            return self.read_account(app, user, item, limit);
        }
        let epoch = self.epoch()?;
        let span = self.0.events(app, &item.conversation, item.first, limit, limits::HISTORY_PAGE_BYTES)?;
        let reader = system_user();
        let viewer = Viewer::backend(&reader, unix_ms());
        let shown = span.events.iter().filter(|shown| shown.seq() <= item.last);
        let events = shown.map(|shown| {
            let event = to_app_event(epoch, &shown.event, self.0.encoder().show(shown, &viewer)?, texts);
            let audience = shown.audience.as_ref().map(|audience| audience.users.clone()).unwrap_or_default();
            Ok(AppEvent { from_backend: shown.from_backend, audience, ..event })
        });
        let events: Vec<AppEvent> = events.collect::<Result<_, HistoryError>>()?;
        let next = next_to_read(item, span.oldest_seq, events.last().map(AppEvent::seq));
        Ok(ItemEvents { events, next })
    }
}

/// Returns the first event that is still to be read, if those below `oldest` are deleted. An event that is neither
/// present nor deleted will arrive later: the replica with the feed may be ahead of the one with the event.
fn next_to_read(item: &FeedItem, oldest: u64, last_read: Option<u64>) -> u64 {
    last_read.map_or(oldest.clamp(item.first, item.last + 1), |last| last + 1)
}

/// Applies `read` to everything before it returns an error, so that data which is missing here is requested from other
/// nodes together.
pub(crate) fn read_each<I, T, E>(
    all: impl IntoIterator<Item = I>,
    read: impl FnMut(I) -> Result<T, E>,
) -> Result<Vec<T>, E> {
    let all: Vec<_> = all.into_iter().map(read).collect();
    all.into_iter().collect()
}

fn to_app_event(epoch: u32, event: &SequencedEvent, mut data: WireEvent, texts: bool) -> AppEvent {
    let SequencedEvent { app, conversation, seq, time_ms, .. } = event;
    if let (false, EventContent::Message { body, .. } | EventContent::Edited { body, .. }) = (texts, &mut data.content)
    {
        *body = None;
    }
    if let (false, EventContent::Message { poll, metadata, .. }) = (texts, &mut data.content) {
        *metadata = None;
        *poll = None;
    }
    let id = event_id(epoch, app, conversation, *seq);
    let kind = kind::of(&data.content);
    let data = EventData::Conversation(Box::new(data));
    AppEvent { id, kind, timestamp: rfc3339(*time_ms), from_backend: false, data, audience: Vec::new() }
}

/// Deterministic, so that a receiver recognizes an event that it has already received.
fn event_id(epoch: u32, app: &AppId, conversation: &ConversationId, seq: u64) -> String {
    let hash = blake3::hash(format!("{epoch}/{app}/{conversation}/{seq}").as_bytes());
    format!("evt_{}", storage::hex(&hash.as_bytes()[..16]))
}

/// A user left a conversation.
#[cfg(test)]
fn event(seq: u64) -> AppEvent {
    use chat::event::Event;
    let app = AppId::new("main").unwrap();
    let alice = UserId::new("alice").unwrap();
    let conversation = ConversationId::private(alice.clone(), alice.clone());
    let event = SequencedEvent { app, conversation, seq, time_ms: 0, event: Event::Left { user: alice } };
    let opened = chat::render::wire_event(&event, None, |_, _| String::new()).unwrap();
    to_app_event(1, &event, opened, false)
}

#[cfg(test)]
mod tests {
    use chat::event::Event;
    use chat::ids::ClientMsgId;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_backend_recognizes_its_own_messages() {
        let message = |author: &str, from_backend| {
            let app = AppId::new("main").unwrap();
            let author = UserId::new(author).unwrap();
            let conversation = ConversationId::private(UserId::new("bob").unwrap(), author.clone());
            let client_msg_id = ClientMsgId(Uuid::from_u128(1));
            let event = Event::Message { author, client_msg_id, body: None, relations: None };
            let event = SequencedEvent { app, conversation, seq: 1, time_ms: 0, event };
            let data = chat::render::wire_event(&event, None, |_, _| String::new()).unwrap();
            AppEvent { from_backend, ..to_app_event(1, &event, data, false) }
        };
        let users_own = message("alice", false);
        assert!(!users_own.is_own_message() && !event(1).is_own_message());
        assert_eq!(serde_json::to_value(&users_own).unwrap().get("from_backend"), None);
        let mirrored = message("alice", true);
        assert!(mirrored.is_own_message() && message("system", false).is_own_message());
        assert_eq!(serde_json::to_value(&mirrored).unwrap()["from_backend"], true);
    }

    #[test]
    fn an_event_keeps_its_id_until_the_service_is_restored() {
        let app = AppId::new("main").unwrap();
        let talk = |a, b| ConversationId::private(UserId::new(a).unwrap(), UserId::new(b).unwrap());
        let id = |epoch, seq| event_id(epoch, &app, &talk("alice", "bob"), seq);
        assert_eq!((id(1, 7), id(1, 7).len()), (event_id(1, &app, &talk("bob", "alice"), 7), 36));
        assert!(id(1, 7) != id(1, 8) && id(1, 7) != id(2, 7));
    }
}
