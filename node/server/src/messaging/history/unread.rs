//! Counts a member's unread messages: those of other users that the member can read.

use chat::event::Event;
use chat::ids::{AppId, ConversationId};
use chat::limits;
use chat::state::query::{self, SeqWindow};

use super::now::{ShownEvent, Viewer};
use super::{HistoryError, HistoryReader};

/// Events that are checked one by one. Behind them all messages count, even the member's own, because such a large
/// number need not be exact.
const EXACT_EVENTS: usize = 100;
/// Messages that are checked to find the last readable one.
const LAST_MESSAGE_ATTEMPTS: usize = 8;

impl HistoryReader {
    /// Number of messages of other users from `from_seq` on that the viewer can read.
    pub(crate) fn unread(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        from_seq: u64,
    ) -> Result<u64, HistoryError> {
        let view =
            self.cluster.view(self.cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
        if viewer.knows_threads
            && query::last_thread_run(&view, app, conversation)?.is_some_and(|run| run.last >= from_seq)
        {
            let last = query::conversation(&view, app, conversation)?.map_or(0, |record| record.head);
            let window = SeqWindow { first: from_seq, last, limit: limits::THREAD_UNREAD_EVENTS, newest: false };
            let seqs = query::main_seqs(&view, app, conversation, window)?.items;
            return self.unread_among(app, conversation, viewer, &seqs);
        }
        if query::count_messages_from(&view, app, conversation, from_seq)? == 0 {
            return Ok(0);
        }
        let events = self.events(app, conversation, from_seq, EXACT_EVENTS, usize::MAX)?.events;
        let Some(last) = events.last().map(ShownEvent::seq) else { return Ok(0) };
        let others = events.iter().filter(|shown| viewer.is_news(shown));
        Ok(others.count() as u64 + query::count_messages_from(&view, app, conversation, last + 1)?)
    }

    /// Number of messages of other users among these events that the viewer can read.
    pub(crate) fn unread_among(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        seqs: &[u64],
    ) -> Result<u64, HistoryError> {
        let messages = query::news_among(&self.view_of(app, conversation)?, app, conversation, seqs)?;
        let (checked, rest) = messages.split_at(messages.len().min(EXACT_EVENTS));
        let events = self.events_at(app, conversation, checked)?;
        let others = events.iter().filter(|shown| viewer.is_news(shown));
        Ok((others.count() + rest.len()) as u64)
    }

    /// The last message that the viewer can read. `None` if too many unreadable ones follow it.
    pub(crate) fn last_message(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        (from_seq, head): (u64, u64),
    ) -> Result<Option<ShownEvent>, HistoryError> {
        let view =
            self.cluster.view(self.cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
        let mut before = head + 1;
        for _ in 0..LAST_MESSAGE_ATTEMPTS {
            let last_seq = match viewer.knows_threads {
                true => query::last_main_message(&view, app, conversation, before)?,
                false => query::last_message(&view, app, conversation, before)?,
            };
            let Some(seq) = last_seq.filter(|seq| *seq >= from_seq) else { return Ok(None) };
            let shown = self.events(app, conversation, seq, 1, usize::MAX)?.events.pop();
            if let Some(shown) = shown.filter(|shown| shown.seq() == seq && viewer.can_read(shown)) {
                return Ok(Some(shown));
            }
            before = seq;
        }
        Ok(None)
    }
}

impl Viewer<'_> {
    /// Returns true if the event is a message with a text that the viewer can read.
    fn can_read(&self, shown: &ShownEvent) -> bool {
        matches!(&shown.event.event, Event::Message { body: Some(_), .. })
            && self.may_see(&shown.event)
            && !self.is_expired(shown)
    }

    fn is_news(&self, shown: &ShownEvent) -> bool {
        self.can_read(shown) && !self.is_author(&shown.event) && !shown.is_imported
    }

    fn is_author(&self, event: &chat::event::SequencedEvent) -> bool {
        matches!(&event.event, Event::Message { author, .. } if author == self.user)
    }
}
