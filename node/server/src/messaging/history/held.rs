//! Events as they were written, for the copy of data under a legal hold.

use chat::body::FileKey;
use chat::event::SequencedEvent;
use chat::ids::{AppId, ConversationId};
use chat::state::query::Located;

use super::{EventEncoder, HistoryError, HistoryReader, ShownEvent};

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
}

impl EventEncoder {
    /// The files of the event's own body, whatever a later edit has.
    pub(crate) fn files_as_written(&self, event: SequencedEvent) -> Result<Vec<FileKey>, HistoryError> {
        self.files(&ShownEvent::new(event, false, false))
    }
}
