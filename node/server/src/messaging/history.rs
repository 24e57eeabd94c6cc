//! Reads committed events: positions from the state, messages from the log records, with decrypted bodies. [`now`] adds
//! the current state of messages.

use std::collections::HashMap;

use bytestring::ByteString;
use chat::app::deleted_user;
use chat::body::{BodyUnreadable, open_body};
use chat::command::{Command, ConversationCommand, EntryBatch};
use chat::event::{BodyKind, Event, Relations, SealedBody, SequencedEvent};
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::render::{BodyMissing, wire_event};
use chat::sealed::SealedText;
use chat::state::query::{self, Located};
use chat::wire::{Body, EventContent, ServerFrame, WireEvent};
use cluster::{Cluster, ReplicaReadError, ShardView};
use node_base::net::frames::{encode, encode_text};
use storage::{BodyContext, BodySealer, SealError, SegmentCursor, StorageError, TextKind, Texts};

mod calls;
mod erased;
mod held;
mod imported;
mod kept;
mod nickname;
mod now;
mod polls;
mod threads;
mod unread;

pub(crate) use erased::{ErasedUsers, erasure_signal};
pub(crate) use held::REPORTED_SEQ;
pub(crate) use nickname::nickname;
pub(crate) use now::{ShownEvent, Viewer};
pub(crate) use polls::{PollPage, PollQuery};
pub(crate) use threads::{AnswerPage, PageBounds};
pub(crate) use unread::UnseenEvents;

/// Reason why events cannot be shown. Wrong data is never shown instead.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    #[error("the shard is not on this node")]
    NoShard,
    #[error("the state cannot be read")]
    State(#[from] StorageError),
    #[error("the log record cannot be read")]
    Record(#[from] ReplicaReadError),
    #[error("seq {seq} is missing at its indexed position")]
    Missing { seq: u64 },
    #[error("cannot decrypt the body of seq {seq}")]
    Sealed { seq: u64, source: SealError },
    #[error("cannot decode the body of seq {seq}")]
    Unreadable { seq: u64, source: BodyUnreadable },
    #[error("the body of seq {seq} was not decrypted")]
    Unopened { seq: u64, source: BodyMissing },
}

impl HistoryError {
    /// Returns true if other nodes hold the data and have not answered.
    pub(crate) fn is_elsewhere(&self) -> bool {
        matches!(
            self,
            Self::State(StorageError::Elsewhere { .. })
                | Self::Record(ReplicaReadError::Storage(StorageError::Elsewhere { .. }))
        )
    }

    /// Returns true if the same data can be read once the replica is repaired.
    pub(crate) fn is_repairable(&self) -> bool {
        match self {
            Self::State(error) | Self::Record(ReplicaReadError::Storage(error)) => error.is_repairable(),
            _ => false,
        }
    }
}

/// Decrypts committed events, and converts them to the form that clients see.
#[derive(Clone)]
pub struct EventEncoder {
    sealer: BodySealer,
    texts: Texts,
}

impl EventEncoder {
    pub fn new(sealer: BodySealer) -> Self {
        Self { texts: sealer.texts(), sealer }
    }

    pub(crate) fn texts(&self) -> &Texts {
        &self.texts
    }

    pub(crate) fn open(&self, event: &SequencedEvent) -> Result<WireEvent, HistoryError> {
        let seq = event.seq;
        let mut unattributed = false;
        let mut metadata = None;
        let body = match &event.event {
            Event::Message { author, client_msg_id, body: Some(body), .. }
            | Event::Edited { by: author, client_msg_id, body: Some(body), .. } => {
                let app = &event.app;
                let conversation = &event.conversation;
                let context = BodyContext { app, conversation, author, client_msg_id: *client_msg_id };
                let Some(plain) = self.plain(seq, &context, body)? else {
                    return self.open(&without_body(event.clone()));
                };
                unattributed = self.sealer.is_unattributed(&context, body);
                metadata = chat::metadata::read(&plain).map(Box::new);
                Some(open_body(body.kind, &plain).map_err(|source| HistoryError::Unreadable { seq, source })?)
            }
            _ => None,
        };
        let kind = TextKind::Nickname(&event.conversation);
        let open = |user: &UserId, sealed: &SealedText| self.texts.open(&event.app, user, kind, sealed);
        let mut shown = wire_event(event, body, open).map_err(|source| HistoryError::Unopened { seq, source })?;
        if let (true, EventContent::Message { from: by, .. } | EventContent::Edited { by, .. }) =
            (unattributed, &mut shown.content)
        {
            *by = deleted_user();
        }
        if let EventContent::Message { metadata: shown, .. } = &mut shown.content {
            *shown = metadata;
        }
        let erased = ErasedUsers { texts: &self.texts, app: &event.app };
        erased.hide_in_event(&mut shown);
        Ok(shown)
    }

    /// `None` if the author's key is destroyed. The event stays, like that of a recalled message.
    fn body(&self, seq: u64, context: &BodyContext<'_>, sealed: &SealedBody) -> Result<Option<Body>, HistoryError> {
        let Some(plain) = self.plain(seq, context, sealed)? else { return Ok(None) };
        open_body(sealed.kind, &plain).map(Some).map_err(|source| HistoryError::Unreadable { seq, source })
    }

    /// The body of a held message.
    pub(crate) fn held_body(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        (author, client_msg_id): (&UserId, ClientMsgId),
        sealed: &SealedBody,
    ) -> Result<Option<Body>, HistoryError> {
        self.body(0, &BodyContext { app, conversation, author, client_msg_id }, sealed)
    }

    fn plain(&self, seq: u64, context: &BodyContext<'_>, sealed: &SealedBody) -> Result<Option<Vec<u8>>, HistoryError> {
        match self.sealer.open(context, sealed) {
            Err(SealError::Destroyed) => Ok(None),
            opened => opened.map(Some).map_err(|source| HistoryError::Sealed { seq, source }),
        }
    }

    /// The `event` frame of a recalled message.
    pub(crate) fn recalled_frame(&self, event: &SequencedEvent) -> Result<ByteString, HistoryError> {
        self.frame(&without_body(event.clone()))
    }

    /// The `event` frame.
    pub(crate) fn frame(&self, event: &SequencedEvent) -> Result<ByteString, HistoryError> {
        match self.text_frame(event)? {
            Some(frame) => Ok(frame),
            None => Ok(encode(&ServerFrame::Event { event: self.open(event)? })),
        }
    }

    /// The frame of a readable text with an author and nothing else. `None` for all other events.
    fn text_frame(&self, event: &SequencedEvent) -> Result<Option<ByteString>, HistoryError> {
        let SequencedEvent { app, conversation, seq, .. } = event;
        let Event::Message { author, client_msg_id, body: Some(body), relations: None } = &event.event else {
            return Ok(None);
        };
        let context = BodyContext { app, conversation, author, client_msg_id: *client_msg_id };
        if body.kind != BodyKind::Text || self.sealer.is_unattributed(&context, body) {
            return Ok(None);
        }
        let Some(plain) = self.plain(*seq, &context, body)? else { return Ok(None) };
        // Bytes with metadata are not UTF-8.
        Ok(std::str::from_utf8(&plain).ok().map(|text| encode_text(event, author, *client_msg_id, text)))
    }
}

/// Reads conversations from the replicas, in their current state. It blocks on storage, so it belongs on the blocking
/// pool.
#[derive(Clone)]
pub struct HistoryReader {
    cluster: Cluster,
    encoder: EventEncoder,
}

impl HistoryReader {
    pub fn new(cluster: Cluster, encoder: EventEncoder) -> Self {
        Self { cluster, encoder }
    }

    pub(crate) fn encoder(&self) -> &EventEncoder {
        &self.encoder
    }

    /// The same reader with another handle to the cluster.
    pub(crate) fn with_cluster(&self, cluster: &Cluster) -> Self {
        Self { cluster: cluster.clone(), encoder: self.encoder.clone() }
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Up to `limit` stored events from `from_seq` on, in order and in their current state. Their size stays within
    /// `max_bytes`, but there is at least one event if any exists.
    pub(crate) fn events(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        from_seq: u64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<EventSpan, HistoryError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        let view = self.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        loop {
            let located = query::locate(&view, app, conversation, from_seq, limit)?;
            let read = self.read(shard, app, conversation, located, max_bytes);
            let read = read.and_then(|events| self.with_current_state(&view, shard, app, conversation, events));
            let may_retry = matches!(read, Err(HistoryError::Missing { .. })) && self.cluster.read_anew(shard);
            let oldest_seq = query::oldest_seq(&view, app, conversation)?;
            match read {
                // The event was deleted between the lookup and the read, so the stored events begin later now.
                Err(HistoryError::Missing { seq }) if may_retry && seq < oldest_seq => {}
                // The event was recalled, so its body is no longer in the log.
                Err(HistoryError::Missing { seq }) if may_retry && self.is_inline(&view, app, conversation, seq)? => {}
                read => return Ok(EventSpan { oldest_seq, events: fitting(read?, max_bytes) }),
            }
        }
    }

    fn is_inline(
        &self,
        view: &ShardView,
        app: &AppId,
        conversation: &ConversationId,
        seq: u64,
    ) -> Result<bool, HistoryError> {
        let located = query::locate(view, app, conversation, seq, 1)?;
        Ok(matches!(located.first(), Some(Located::Inline(at, ..)) if *at == seq))
    }

    fn read(
        &self,
        shard: ShardId,
        app: &AppId,
        conversation: &ConversationId,
        located: Vec<Located>,
        max_bytes: usize,
    ) -> Result<Vec<ShownEvent>, HistoryError> {
        let mut remote_entries = self.read_remote_entries(shard, &located)?;
        // Neighbouring events are often in the same entry.
        let mut entry: Option<(u64, EntryBatch)> = None;
        let mut cursor = SegmentCursor::default();
        let mut events = Vec::with_capacity(located.len());
        let mut bytes = 0;
        for at in located {
            let (seq, time_ms, LoggedEvent { event, from_backend, is_imported }) = match at {
                Located::Inline(seq, time_ms, event) => (seq, time_ms, LoggedEvent::new(event)),
                Located::Message { seq, log_index, position_in_batch } => {
                    if entry.as_ref().is_none_or(|(index, _)| *index != log_index) {
                        let read = match remote_entries.remove(&log_index) {
                            Some(read) => Some(read),
                            None => self.cluster.entry_near(shard, log_index, &mut cursor)?,
                        };
                        let read = read.ok_or(HistoryError::Missing { seq })?;
                        entry = Some((log_index, read));
                    }
                    let batch = entry.as_ref().map(|(_, batch)| batch).ok_or(HistoryError::Missing { seq })?;
                    match batch.imported(position_in_batch).filter(|(_, of, _)| *of == conversation) {
                        Some((_, _, item)) => {
                            let view = self.cluster.view(shard).ok_or(HistoryError::NoShard)?;
                            let event = imported::event(&view, (app, conversation), seq, item)?;
                            (seq, item.time_ms, LoggedEvent { is_imported: true, ..LoggedEvent::new(event) })
                        }
                        None => {
                            let event = message(batch, position_in_batch, conversation);
                            (seq, batch.time_ms, event.ok_or(HistoryError::Missing { seq })?)
                        }
                    }
                }
            };
            bytes += json_bound(&event);
            if bytes > max_bytes && !events.is_empty() {
                break;
            }
            let app = app.clone();
            let conversation = conversation.clone();
            let event = SequencedEvent { app, conversation, seq, time_ms, event };
            events.push(ShownEvent::new(event, from_backend, is_imported));
        }
        Ok(events)
    }

    /// Reads all entries that other nodes hold in one request.
    fn read_remote_entries(
        &self,
        shard: ShardId,
        located: &[Located],
    ) -> Result<HashMap<u64, EntryBatch>, HistoryError> {
        if self.cluster.holds(shard) {
            return Ok(HashMap::new());
        }
        let index = |at: &Located| if let Located::Message { log_index, .. } = at { Some(*log_index) } else { None };
        let mut indexes: Vec<u64> = located.iter().filter_map(index).collect();
        indexes.dedup();
        let entries = self.cluster.entries(shard, &indexes)?;
        Ok(indexes.into_iter().zip(entries).filter_map(|(index, entry)| Some((index, entry?))).collect())
    }
}

/// Events that follow each other. They begin later than requested if earlier ones are deleted.
#[derive(Debug)]
pub(crate) struct EventSpan {
    /// The stored events begin here, or began here a moment ago.
    pub(crate) oldest_seq: u64,
    pub(crate) events: Vec<ShownEvent>,
}

/// An upper bound of the event's size as JSON. Escaping at most doubles each character that a text may have.
pub(crate) fn json_bound(event: &Event) -> usize {
    const FIELDS: usize = 1024;
    let sealed = |body: &Option<SealedBody>| body.as_ref().map_or(0, |body| 2 * body.bytes.len());
    match event {
        Event::Message { body, relations, .. } => {
            let named = |relations: &Relations| relations.mentions.users.len() + relations.only_to.len();
            let mentioned = relations.as_deref().map_or(0, named);
            // A poll is there twice, as a text and with its counts.
            let copies = if body.as_ref().is_some_and(|body| body.kind.is_poll()) { 2 } else { 1 };
            copies * (FIELDS + sealed(body)) + mentioned * (limits::ID_BYTES + 3)
        }
        Event::Edited { body, .. } => FIELDS + sealed(body),
        Event::GroupCreated { members: users, .. } | Event::Joined { users, .. } => {
            FIELDS + users.iter().map(|user| 2 * user.as_str().len() + 3).sum::<usize>()
        }
        Event::GroupChanged { change, .. } => FIELDS + 2 * change.text_bytes(),
        Event::NicknameChanged { nickname, .. } => FIELDS + 2 * nickname.as_ref().map_or(0, SealedText::len),
        Event::Left { .. }
        | Event::Kicked { .. }
        | Event::RoleChanged { .. }
        | Event::Banned { .. }
        | Event::Unbanned { .. }
        | Event::Muted { .. }
        | Event::Unmuted { .. }
        | Event::Recalled { .. }
        | Event::Reacted { .. }
        | Event::Pinned { .. }
        | Event::Unpinned { .. }
        | Event::Expired { .. }
        | Event::PollClosed { .. }
        | Event::CallChanged { .. }
        | Event::Dissolved { .. } => FIELDS,
    }
}

/// The events at the front that fit, at least one.
fn fitting(mut events: Vec<ShownEvent>, max_bytes: usize) -> Vec<ShownEvent> {
    let mut bytes = 0usize;
    let fits = events.iter().take_while(|event| {
        bytes = bytes.saturating_add(event.json_bound());
        bytes <= max_bytes
    });
    let keep = fits.count().max(1);
    events.truncate(keep);
    events
}

/// The event after a recall of its message.
fn without_body(mut event: SequencedEvent) -> SequencedEvent {
    match &mut event.event {
        Event::Message { body, relations, .. } => {
            *body = None;
            // An answer keeps its place in its thread.
            *relations = relations.as_ref().and_then(|old| old.thread_seq()).map(Relations::in_thread).map(Box::new);
        }
        Event::Edited { body, .. } => *body = None,
        _ => {}
    }
    event
}

/// An event from the log.
struct LoggedEvent {
    event: Event,
    /// The app's backend sent it through the server API.
    from_backend: bool,
    is_imported: bool,
}

impl LoggedEvent {
    fn new(event: Event) -> Self {
        Self { event, from_backend: false, is_imported: false }
    }
}

/// The message or the edit at a position of an entry.
fn message(batch: &EntryBatch, position: u32, expected: &ConversationId) -> Option<LoggedEvent> {
    let logged = batch.commands.get(position as usize)?;
    let (Command::Conversation { conversation, actor, command, .. }
    | Command::FromBackend { conversation, actor, command, .. }) = logged
    else {
        return None;
    };
    if conversation != expected {
        return None;
    }
    let event = match command {
        ConversationCommand::Send { client_msg_id, body, relations, .. } => {
            let author = actor.clone();
            let body = Some(body.clone());
            Event::Message { author, client_msg_id: *client_msg_id, body, relations: relations.clone() }
        }
        ConversationCommand::Edit { original, client_msg_id, body, .. }
        | ConversationCommand::EditWithMentions { original, client_msg_id, body, .. } => {
            let by = actor.clone();
            let body = Some(body.clone());
            Event::Edited { target: original.seq, by, client_msg_id: *client_msg_id, body }
        }
        _ => return None,
    };
    Some(LoggedEvent { from_backend: matches!(logged, Command::FromBackend { .. }), ..LoggedEvent::new(event) })
}
