//! Events as they were written, for the copy of data under a legal hold, and for moderators.

use chat::body::FileKey;
use chat::event::{BodyKind, Event, ReportedMessage, SequencedEvent};
use chat::ids::{AppId, ConversationId};
use chat::state::query::{self, Located};

use super::{EventEncoder, HistoryError, HistoryReader, ShownEvent};

/// No message has this seq. With it, the app's backend asks for a file that an open report keeps. The message's own seq
/// must not find that, because a backend may pass its addresses on to users, for whom a recall ends them.
pub(crate) const REPORTED_SEQ: u64 = 0;

impl HistoryReader {
    /// Reads a message or an edit that the index no longer has. `None` if its log record is gone.
    pub(crate) fn preserved_event(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        at: Located,
    ) -> Result<Option<SequencedEvent>, HistoryError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        match self.read(shard, app, conversation, vec![at], usize::MAX) {
            Err(HistoryError::Missing { .. }) => Ok(None),
            read => Ok(read?.pop().map(|shown| shown.event)),
        }
    }

    /// The messages with files that the open reports of a conversation keep. They have [`REPORTED_SEQ`] and no time.
    pub(crate) fn reported_with_files(
        &self,
        app: &AppId,
        conversation: &ConversationId,
    ) -> Result<Vec<ShownEvent>, HistoryError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        let view = self.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        let kept = query::reported_messages(&view, app, conversation, |message| message.body.kind == BodyKind::File)?;
        let to_event = |ReportedMessage { author, id, body, .. }: ReportedMessage| {
            let event = Event::Message { author, client_msg_id: id, body: Some(body), relations: None };
            let conversation = conversation.clone();
            let event = SequencedEvent { app: app.clone(), conversation, seq: REPORTED_SEQ, time_ms: 0, event };
            ShownEvent::new(event, false, false)
        };
        Ok(kept.into_iter().map(to_event).collect())
    }
}

impl EventEncoder {
    /// The files of the event's own body, whatever a later edit has.
    pub(crate) fn files_as_written(&self, event: SequencedEvent) -> Result<Vec<FileKey>, HistoryError> {
        self.files(&ShownEvent::new(event, false, false))
    }
}
