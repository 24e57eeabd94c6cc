//! The current state of messages: with the body of the newest edit, without a body after a recall, with reactions and
//! pins.

use chat::body::{FileKey, files_of};
use chat::event::{BodyKind, Event, EventAudience, ReportedMessage, SealedBody, SequencedEvent};
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::state::record::{Annotation, Deleted, Edit};
use chat::wire::{EventContent, Recalled, ShownCall, WireEvent};
use cluster::ShardView;
use node_base::net::frames::hidden_event;
use storage::BodyContext;

use super::calls::add_calls;
use super::polls::{PollState, add_polls};
use super::{ErasedUsers, EventEncoder, HistoryError, HistoryReader, json_bound, without_body};

/// An event. If it is a message that has changed, it has its current state.
#[derive(Debug)]
pub(crate) struct ShownEvent {
    pub(crate) event: SequencedEvent,
    /// The app's backend sent this message or edit through the server API. Unknown for those from before feature level
    /// 6, and for recalled ones.
    pub(crate) from_backend: bool,
    /// An import added this message or edit. Unknown for recalled ones.
    pub(crate) is_imported: bool,
    /// Set if only some members see the event.
    pub(crate) audience: Option<EventAudience>,
    state: Option<Box<MessageState>>,
    pub(super) poll: Option<Box<PollState>>,
    pub(super) call: Option<Box<ShownCall>>,
}

struct MessageState {
    annotation: Annotation,
    /// For reactions beyond those in the annotation. Which of them are read depends on the viewer.
    view: ShardView,
    /// The newest edit. Its body is sealed for its own id.
    edit: Option<(Edit, SealedBody)>,
}

impl std::fmt::Debug for MessageState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MessageState").field("annotation", &self.annotation).finish_non_exhaustive()
    }
}

impl ShownEvent {
    /// An event without changes.
    pub(super) fn new(event: SequencedEvent, from_backend: bool, is_imported: bool) -> Self {
        Self { audience: event.event.audience(), event, from_backend, is_imported, state: None, poll: None, call: None }
    }

    pub(crate) fn seq(&self) -> u64 {
        self.event.seq
    }

    pub(crate) fn is_for(&self, member: &UserId) -> bool {
        self.audience.as_ref().is_none_or(|audience| audience.users.contains(member))
    }

    /// The message with its current body, still sealed. `None` for other events, and after a recall.
    pub(crate) fn as_reported(&self) -> Option<ReportedMessage> {
        let Event::Message { author, client_msg_id, body: Some(body), .. } = &self.event.event else { return None };
        let edit = self.state.as_ref().and_then(|state| state.edit.as_ref());
        let (id, body) = edit.map_or((*client_msg_id, body), |(edit, body)| (edit.client_msg_id, body));
        Some(ReportedMessage::new(author.clone(), id, body.clone()))
    }

    /// The changes of a message since it was sent, if there are any.
    pub(crate) fn annotation(&self) -> Option<&Annotation> {
        self.state.as_ref().map(|state| &state.annotation)
    }

    /// An upper bound of the size as JSON.
    pub(crate) fn json_bound(&self) -> usize {
        /// Names of fields, quotes and a number.
        const REACTION: usize = 64 + 2 * limits::REACTION_BYTES + limits::REACTION_USERS_SHOWN * (limits::ID_BYTES + 3);
        let now = self.state.as_ref().map_or(0, |now| {
            let edit = now.edit.as_ref().map_or(0, |(_, body)| 2 * body.bytes.len());
            edit + now.annotation.reactions.len() * REACTION
        });
        json_bound(&self.event.event) + now
    }
}

impl HistoryReader {
    /// Adds the current state to events that follow each other.
    pub(super) fn with_current_state(
        &self,
        view: &ShardView,
        shard: ShardId,
        app: &AppId,
        conversation: &ConversationId,
        events: Vec<ShownEvent>,
    ) -> Result<Vec<ShownEvent>, HistoryError> {
        let seqs = (events.first().map_or(1, ShownEvent::seq), events.last().map_or(0, ShownEvent::seq));
        // Read after the events, so that it includes every recall of them.
        let annotations = query::annotations(view, app, conversation, seqs, events.len())?;
        self.with_annotations(view, shard, events, annotations)
    }

    /// Adds the current state to events. Both they and their annotations are in the order of their seqs.
    pub(super) fn with_annotations(
        &self,
        view: &ShardView,
        shard: ShardId,
        events: Vec<ShownEvent>,
        annotations: Vec<(u64, Annotation)>,
    ) -> Result<Vec<ShownEvent>, HistoryError> {
        let mut annotations = annotations.into_iter().peekable();
        let mut shown = Vec::with_capacity(events.len());
        for read in events {
            let annotation = annotations.next_if(|(seq, _)| *seq == read.seq()).map(|(_, annotation)| annotation);
            shown.push(match annotation {
                Some(annotation) => self.annotated(view, shard, read, annotation)?,
                // The recall of a message also applies to its edits.
                None if matches!(read.event.event, Event::Edited { .. }) => {
                    ShownEvent { event: self.unless_recalled(view, read.event)?, ..read }
                }
                None => read,
            });
        }
        add_polls(view, &mut shown).and(add_calls(view, &mut shown)).and(add_audiences(view, &mut shown))?;
        Ok(shown)
    }

    fn annotated(
        &self,
        view: &ShardView,
        shard: ShardId,
        ShownEvent { event, from_backend, is_imported, .. }: ShownEvent,
        annotation: Annotation,
    ) -> Result<ShownEvent, HistoryError> {
        let SequencedEvent { app, conversation, .. } = &event;
        let newest = annotation.edits.last().filter(|_| annotation.recalled.is_none()).copied();
        let edit = match newest {
            None => None,
            Some(edit) => match self.edited_body(view, shard, app, conversation, edit.seq)? {
                Some(body) => Some((edit, body)),
                // Recalled a moment ago.
                None => return Ok(ShownEvent::new(without_body(event), from_backend, is_imported)),
            },
        };
        let current = if edit.is_some() { query::message_mentions(view, app, conversation, event.seq)? } else { None };
        let mut event = if annotation.recalled.is_some() { without_body(event) } else { event };
        if let (Some(current), Event::Message { relations, .. }) = (current, &mut event.event) {
            relations.get_or_insert_default().mentions = current.mentions;
        }
        let state = Some(Box::new(MessageState { annotation, view: view.clone(), edit }));
        Ok(ShownEvent { state, ..ShownEvent::new(event, from_backend, is_imported) })
    }

    fn edited_body(
        &self,
        view: &ShardView,
        shard: ShardId,
        app: &AppId,
        conversation: &ConversationId,
        seq: u64,
    ) -> Result<Option<SealedBody>, HistoryError> {
        let located = query::locate(view, app, conversation, seq, 1)?;
        let edit = self.read(shard, app, conversation, located, usize::MAX)?.pop();
        // If the edit has been deleted, another event may be found instead.
        match edit.filter(|edit| edit.seq() == seq).ok_or(HistoryError::Missing { seq })?.event.event {
            Event::Edited { body, .. } => Ok(body),
            _ => Err(HistoryError::Missing { seq }),
        }
    }

    /// Removes the body if the event is a recalled message, or an edit of one.
    fn unless_recalled(&self, view: &ShardView, event: SequencedEvent) -> Result<SequencedEvent, HistoryError> {
        Ok(if is_recalled(view, &event)? { without_body(event) } else { event })
    }
}

/// Adds the audience to recalled messages and to events about a message, which do not name their readers themselves.
fn add_audiences(view: &ShardView, events: &mut [ShownEvent]) -> Result<(), storage::StorageError> {
    let mut result = Ok(());
    for ShownEvent { event: SequencedEvent { app, conversation, seq, event, .. }, audience, .. } in events {
        let may_have_one = event.target().is_some() || matches!(event, Event::Message { body: None, .. });
        if may_have_one && matches!(conversation, ConversationId::Group(_)) {
            // All are read before the first failure is returned, so that missing data is requested at once.
            result = result.and(query::audience(view, app, conversation, *seq).map(|stored| *audience = stored));
        }
    }
    result
}

/// Returns true if the event is a message that was recalled since it was committed, or an edit of one.
fn is_recalled(view: &ShardView, event: &SequencedEvent) -> Result<bool, HistoryError> {
    let target = match &event.event {
        Event::Message { .. } => event.seq,
        Event::Edited { target, .. } => *target,
        _ => return Ok(false),
    };
    let annotation = query::annotation(view, &event.app, &event.conversation, target)?;
    Ok(annotation.is_some_and(|annotation| annotation.recalled.is_some()))
}

/// The user who reads a conversation, and the time.
pub(crate) struct Viewer<'a> {
    pub(super) user: &'a UserId,
    /// `None` for the app's backend, which sees all messages.
    deleted: Option<Deleted>,
    /// The user may not read the messages before this one, and so neither their later edits.
    pub(crate) hidden_before: u64,
    pub(super) now_ms: u64,
    /// Answers in threads are neither unread messages of the conversation nor its last message.
    pub(super) knows_threads: bool,
}

impl<'a> Viewer<'a> {
    /// A member. `deleted` are the messages that they deleted for themselves.
    pub(crate) fn member(user: &'a UserId, hidden_before: u64, deleted: Deleted, now_ms: u64) -> Self {
        Self { user, deleted: Some(deleted), hidden_before, now_ms, knows_threads: false }
    }

    pub(crate) fn backend(user: &'a UserId, now_ms: u64) -> Self {
        Self { user, deleted: None, hidden_before: 0, now_ms, knows_threads: false }
    }

    pub(crate) fn with_threads(self, knows_threads: bool) -> Self {
        Self { knows_threads, ..self }
    }

    pub(super) fn is_member(&self) -> bool {
        self.deleted.is_some()
    }

    pub(super) fn may_see(&self, shown: &ShownEvent) -> bool {
        let Some(deleted) = &self.deleted else { return true };
        let event = &shown.event;
        // An edit shows the text of its message.
        let is_hidden = |seq| seq < self.hidden_before || deleted.has(seq);
        let is_edit_of_hidden = matches!(event.event, Event::Edited { target, .. } if is_hidden(target));
        shown.is_for(self.user) && !is_edit_of_hidden && !deleted.has(event.seq)
    }

    pub(super) fn is_expired(&self, shown: &ShownEvent) -> bool {
        is_expired(&shown.event, self.now_ms)
    }
}

/// Returns true if the message has expired, even if it has not been deleted yet.
fn is_expired(event: &SequencedEvent, now_ms: u64) -> bool {
    let Event::Message { relations: Some(relations), body: Some(_), .. } = &event.event else { return false };
    relations.expires_ms(event.time_ms).is_some_and(|at_ms| at_ms <= now_ms)
}

impl EventEncoder {
    /// The event as the viewer sees it.
    pub(crate) fn show(&self, shown: &ShownEvent, viewer: &Viewer<'_>) -> Result<WireEvent, HistoryError> {
        let reader = viewer.user;
        if !viewer.may_see(shown) {
            return Ok(hidden_event(&shown.event.conversation, shown.event.seq, shown.event.time_ms));
        }
        if is_expired(&shown.event, viewer.now_ms) {
            let mut event = self.open(&without_body(shown.event.clone()))?;
            if let EventContent::Message { recalled, .. } = &mut event.content {
                *recalled = Some(Recalled { by: None, expired: true });
            }
            return Ok(event);
        }
        let mut event = self.open(&shown.event)?;
        if let EventContent::Message { imported, .. } = &mut event.content {
            *imported = shown.is_imported;
        }
        if let (Some(state), EventContent::Message { poll: Some(poll), .. }) = (&shown.poll, &mut event.content) {
            state.show(&shown.event, viewer, poll)?;
        }
        if let Some(call) = &shown.call {
            event.content.show_call(**call);
        }
        let Some(state) = &shown.state else { return Ok(event) };
        let EventContent::Message { body, edited_seq, recalled, reactions, pinned, .. } = &mut event.content else {
            return Ok(event);
        };
        if let Some((edit, sealed)) = &state.edit {
            let SequencedEvent { app, conversation, .. } = &shown.event;
            // The sender that clients see may stand for an erased user, so the author is read from the event.
            let Event::Message { author, .. } = &shown.event.event else { return Ok(event) };
            let context = BodyContext { app, conversation, author, client_msg_id: edit.client_msg_id };
            *body = self.body(edit.seq, &context, sealed)?;
            *edited_seq = Some(edit.seq);
        }
        // An edit may still have a body although the message has lost its own.
        *recalled = body.is_none().then_some(Recalled { by: None, expired: false });
        if let Some(recall) = &state.annotation.recalled {
            let by = (!recall.expired).then(|| self.texts.shown_id(&shown.event.app, recall.by.clone()));
            *recalled = Some(Recalled { by, expired: recall.expired });
        }
        let SequencedEvent { app, conversation, seq, .. } = &shown.event;
        *reactions = query::reactions(&state.view, app, conversation, (*seq, &state.annotation), reader)?;
        let erased = ErasedUsers { texts: &self.texts, app };
        erased.remove_reactions(reactions, &state.annotation.reactions);
        *pinned = state.annotation.pinned;
        Ok(event)
    }
}

impl EventEncoder {
    /// The current files of a message, with their keys. Empty after a recall, or if the body cannot be decrypted any
    /// more.
    pub(crate) fn files(&self, shown: &ShownEvent) -> Result<Vec<FileKey>, HistoryError> {
        let SequencedEvent { app, conversation, seq, event, .. } = &shown.event;
        let (author, client_msg_id, body) = match event {
            Event::Message { author, client_msg_id, body: Some(body), .. }
            | Event::Edited { by: author, client_msg_id, body: Some(body), .. } => (author, *client_msg_id, body),
            _ => return Ok(Vec::new()),
        };
        let edit = shown.state.as_ref().and_then(|now| now.edit.as_ref());
        let (client_msg_id, body) = edit.map_or((client_msg_id, body), |(edit, body)| (edit.client_msg_id, body));
        if body.kind != BodyKind::File {
            return Ok(Vec::new());
        }
        let plain = self.plain(*seq, &BodyContext { app, conversation, author, client_msg_id }, body)?;
        let files = plain.map_or(Ok(Vec::new()), |plain| files_of(&plain));
        files.map_err(|source| HistoryError::Unreadable { seq: *seq, source })
    }
}
