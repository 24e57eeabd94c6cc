//! Reads events that do not follow each other: the answers of a thread, and the main stream without answers.

use std::collections::BTreeMap;

use chat::ids::{AppId, ConversationId};
use chat::limits;
use chat::state::query::{self, Located, Page, SeqWindow};
use chat::state::record::ThreadHead;
use chat::wire::{EventContent, ThreadSummary, WireEvent};
use cluster::ShardView;
use storage::StorageError;

use super::now::{ShownEvent, Viewer};
use super::{HistoryError, HistoryReader, fitting};

/// The page that a reader asks for: the first events after `after`, or the last ones before `before`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PageBounds {
    pub(crate) after: u64,
    pub(crate) before: Option<u64>,
    pub(crate) limit: usize,
}

impl PageBounds {
    /// The page for a reader who may read the events from `visible` to `head`.
    pub(crate) fn within(self, visible: u64, head: u64) -> SeqWindow {
        let first = self.after.saturating_add(1).max(visible);
        let last = self.before.map_or(head, |before| head.min(before.saturating_sub(1)));
        SeqWindow { first, last, limit: self.limit, newest: self.before.is_some() }
    }
}

/// A thread with some of its answers.
pub(crate) struct AnswerPage {
    /// `None` if the message has no answers.
    pub(crate) head: Option<ThreadHead>,
    /// `None` if the first message is deleted, or the reader may not read it.
    pub(crate) first: Option<WireEvent>,
    pub(crate) answers: Page<WireEvent>,
}

impl HistoryReader {
    pub(super) fn view_of(&self, app: &AppId, conversation: &ConversationId) -> Result<ShardView, HistoryError> {
        self.cluster.view(self.cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)
    }

    /// The events at these ascending seqs in their current state, without deleted ones. It reads single records,
    /// because a scan for each event would decrypt its neighbours, too.
    pub(super) fn events_at(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        seqs: &[u64],
    ) -> Result<Vec<ShownEvent>, HistoryError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        let view = self.view_of(app, conversation)?;
        loop {
            let located = read_present(seqs, |seq| {
                let found = query::locate(&view, app, conversation, seq, 1)?.pop();
                Ok(found.filter(|found| Located::seq(found) == seq))
            })?;
            let read = self.read(shard, app, conversation, located, usize::MAX).and_then(|events| {
                // Read after the events, so that it includes every recall of them.
                let seqs: Vec<u64> = events.iter().map(ShownEvent::seq).collect();
                let annotations = read_present(&seqs, |seq| {
                    Ok(query::annotation(&view, app, conversation, seq)?.map(|annotation| (seq, annotation)))
                })?;
                self.with_annotations(&view, shard, events, annotations)
            });
            let Err(HistoryError::Missing { seq }) = read else { return read };
            // The event may have been deleted or recalled between the lookup and the read.
            let has_changed = self.cluster.read_anew(shard)
                && (seq < query::oldest_seq(&view, app, conversation)?
                    || self.is_inline(&view, app, conversation, seq)?);
            if !has_changed {
                return read;
            }
        }
    }

    /// The event at `seq` as the viewer sees it. `None` if it is deleted.
    pub(crate) fn show_at(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        seq: u64,
    ) -> Result<Option<WireEvent>, HistoryError> {
        let found = self.events_at(app, conversation, &[seq])?.pop();
        found.map(|shown| self.encoder.show(&shown, viewer)).transpose()
    }

    /// Shows ascending events, between which no other message has a thread. Messages with answers get their summary.
    pub(crate) fn show_with_answers(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        events: &[ShownEvent],
    ) -> Result<Vec<WireEvent>, HistoryError> {
        let (Some(first), Some(last)) = (events.first(), events.last()) else { return Ok(Vec::new()) };
        let view = self.view_of(app, conversation)?;
        let threads = query::threads(&view, app, conversation, (first.seq(), last.seq()), events.len())?;
        let mut last_seqs: Vec<u64> = threads.iter().map(|(_, head)| head.last).collect();
        last_seqs.sort_unstable();
        let mut authors = BTreeMap::new();
        for answer in self.events_at(app, conversation, &last_seqs)? {
            if let EventContent::Message { from, .. } = self.encoder.show(&answer, viewer)?.content {
                authors.insert(answer.seq(), from);
            }
        }
        let threads: BTreeMap<u64, ThreadHead> = threads.into_iter().collect();
        let mut shown = self.show_all(events, viewer)?;
        for event in &mut shown {
            if let (Some(head), EventContent::Message { answers, .. }) = (threads.get(&event.seq), &mut event.content) {
                let ThreadHead { count, last: last_seq, last_ms } = *head;
                let last_from = authors.remove(&last_seq);
                *answers = Some(Box::new(ThreadSummary { count, last_seq, last_ms, last_from }));
            }
        }
        Ok(shown)
    }

    fn show_all(&self, events: &[ShownEvent], viewer: &Viewer<'_>) -> Result<Vec<WireEvent>, HistoryError> {
        // All are read before the first failure is returned, so that missing data is requested at once.
        let shown: Vec<_> = events.iter().map(|event| self.encoder.show(event, viewer)).collect();
        shown.into_iter().collect()
    }

    /// A page of the events outside of threads.
    pub(crate) fn main_page(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        window: SeqWindow,
    ) -> Result<Page<WireEvent>, HistoryError> {
        let seqs = query::main_seqs(&self.view_of(app, conversation)?, app, conversation, window)?;
        let Page { items, more } = self.fitting_page(app, conversation, seqs, window.newest)?;
        Ok(Page { items: self.show_with_answers(app, conversation, viewer, &items)?, more })
    }

    /// A page of the answers to the message at `thread`, for a reader who may read the events from `visible` to `head`.
    /// `None` if the reader sees neither such a message nor an answer.
    pub(crate) fn answer_page(
        &self,
        (app, conversation): (&AppId, &ConversationId),
        viewer: &Viewer<'_>,
        thread: u64,
        (visible, head): (u64, u64),
        bounds: PageBounds,
    ) -> Result<Option<AnswerPage>, HistoryError> {
        let view = self.view_of(app, conversation)?;
        let window = bounds.within(visible, head);
        // All are read before the first failure is returned, so that missing data is requested at once.
        let seqs = query::answer_seqs(&view, app, conversation, thread, window);
        let known = query::thread(&view, app, conversation, thread);
        let first = match (visible..=head).contains(&thread) {
            true => self.show_at(app, conversation, viewer, thread)?,
            false => None,
        };
        let known = known?.filter(|known| known.last >= visible);
        let is_message = |event: &WireEvent| matches!(event.content, EventContent::Message { .. });
        if known.is_none() && !first.as_ref().is_some_and(is_message) {
            return Ok(None);
        }
        let Page { items, more } = self.fitting_page(app, conversation, seqs?, window.newest)?;
        Ok(Some(AnswerPage { head: known, first, answers: Page { items: self.show_all(&items, viewer)?, more } }))
    }

    /// Reads as many of the events as fit into a page: the oldest ones, or the newest.
    fn fitting_page(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        seqs: Page<u64>,
        newest: bool,
    ) -> Result<Page<ShownEvent>, HistoryError> {
        let mut events = self.events_at(app, conversation, &seqs.items)?;
        let count = events.len();
        if newest {
            events.reverse();
        }
        let mut items = fitting(events, limits::HISTORY_PAGE_BYTES);
        if newest {
            items.reverse();
        }
        Ok(Page { more: seqs.more || items.len() < count, items })
    }
}

/// Reads something for each seq that has it. All are read before the first failure is returned, so that missing data is
/// requested at once.
pub(super) fn read_present<T>(
    seqs: &[u64],
    read: impl FnMut(u64) -> Result<Option<T>, StorageError>,
) -> Result<Vec<T>, StorageError> {
    let all: Vec<_> = seqs.iter().copied().map(read).collect();
    all.into_iter().filter_map(Result::transpose).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_stays_within_what_its_reader_may_read() {
        let range = |after, before| {
            let window = PageBounds { after, before, limit: 9 }.within(5, 20);
            (window.first, window.last, window.newest)
        };
        assert_eq!(range(0, None), (5, 20, false));
        assert_eq!(range(7, Some(12)), (8, 11, true));
        assert_eq!(range(u64::MAX, Some(u64::MAX)), (u64::MAX, 20, true));
        assert_eq!(range(0, Some(0)), (5, 0, true));
    }
}
