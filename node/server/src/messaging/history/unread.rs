//! Counts a member's unread messages: those of other users that the member can read.
//!
//! **Invariant:** the numbers of conversations and threads, their totals, badges and mail all come from here, and so from
//! `Viewer::is_news` (ADR 138).

use chat::event::Event;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::state::query::{self, SeqWindow};
use chat::state::record::FollowedThread;
use node_base::clock::unix_ms;

use super::now::{ShownEvent, Viewer};
use super::threads::read_present;
use super::{HistoryError, HistoryReader};

/// Events that are checked one by one. Behind them all messages for the member count, even their own, because such a
/// large number need not be exact.
const EXACT_EVENTS: usize = 100;
/// Restricted events behind those that are checked for their audience.
const RESTRICTED_EVENTS: usize = 1_000;
/// Messages that are checked to find the last readable one.
const LAST_MESSAGE_ATTEMPTS: usize = 8;

/// The events after `seen` and up to `last`, of a thread or of the main stream.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UnseenEvents {
    pub(crate) thread: Option<u64>,
    pub(crate) seen: u64,
    pub(crate) last: u64,
}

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
        let mut rest = query::count_messages_from(&view, app, conversation, last + 1)?;
        if rest > 0 {
            let hidden = query::hidden_after(&view, app, conversation, viewer.user, last, RESTRICTED_EVENTS)?;
            rest = rest.saturating_sub(query::news_among(&view, app, conversation, &hidden)?.len() as u64);
        }
        Ok(others.count() as u64 + rest)
    }

    /// Number of messages of other users among these events that the viewer can read.
    pub(crate) fn unread_among(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        seqs: &[u64],
    ) -> Result<u64, HistoryError> {
        let messages = self.possible_news(app, conversation, viewer, seqs)?;
        let (checked, rest) = messages.split_at(messages.len().min(EXACT_EVENTS));
        let events = self.events_at(app, conversation, checked)?;
        let others = events.iter().filter(|shown| viewer.is_news(shown));
        Ok((others.count() + rest.len()) as u64)
    }

    /// The messages among these ascending seqs. If they are too many to be read, those for other members are left out.
    fn possible_news(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        seqs: &[u64],
    ) -> Result<Vec<u64>, HistoryError> {
        let view = self.view_of(app, conversation)?;
        let mut messages = query::news_among(&view, app, conversation, seqs)?;
        if messages.len() > EXACT_EVENTS {
            let hidden =
                query::hidden_after(&view, app, conversation, viewer.user, messages[0] - 1, RESTRICTED_EVENTS)?;
            messages.retain(|seq| hidden.binary_search(seq).is_err());
        }
        Ok(messages)
    }

    /// Number of unread messages after `seen` that mention the viewer: in this thread, or else in the conversation.
    pub(crate) fn unread_mentions(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        thread: Option<u64>,
        seen: u64,
    ) -> Result<u64, HistoryError> {
        let view = self.view_of(app, conversation)?;
        let mut seqs = query::mentions_after(&view, app, conversation, viewer.user, seen)?;
        if viewer.knows_threads || thread.is_some() {
            seqs = read_present(&seqs, |seq| {
                Ok((query::thread_of(&view, app, conversation, seq)? == thread).then_some(seq))
            })?;
        }
        self.unread_among(app, conversation, viewer, &seqs)
    }

    /// The time of the last unread message. There is one exactly if [`Self::unread_among`] counts any of these events.
    pub(crate) fn last_unread_ms(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        viewer: &Viewer<'_>,
        UnseenEvents { thread, seen, last }: UnseenEvents,
    ) -> Result<Option<u64>, HistoryError> {
        if last <= seen {
            return Ok(None);
        }
        let view = self.view_of(app, conversation)?;
        // Most followed threads are read, which one record shows.
        if let Some(thread) = thread
            && query::thread(&view, app, conversation, thread)?.is_none_or(|head| head.last <= seen)
        {
            return Ok(None);
        }
        // Nearly always the last event decides.
        for limit in [1, limits::THREAD_UNREAD_EVENTS] {
            let window = SeqWindow { first: seen + 1, last, limit, newest: true };
            let page = match thread {
                Some(thread) => query::answer_seqs(&view, app, conversation, thread, window)?,
                None => query::main_seqs(&view, app, conversation, window)?,
            };
            let messages = self.possible_news(app, conversation, viewer, &page.items)?;
            let are_many = messages.len() > EXACT_EVENTS;
            let first_checked = if are_many { messages.len() - 1 } else { 0 };
            let events = self.events_at(app, conversation, &messages[first_checked..])?;
            let found = events.iter().rfind(|shown| are_many || viewer.is_news(shown));
            if found.is_some() || !page.more {
                return Ok(found.map(|shown| shown.event.time_ms));
            }
        }
        Ok(None)
    }

    /// The same for a whole conversation: its main stream, and the threads that the user follows. A client without
    /// threads reads answers in the conversation, so unless `knows_threads`, that position counts for them, too.
    pub(crate) fn last_missed_ms(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        user: &UserId,
        knows_threads: bool,
    ) -> Result<Option<u64>, HistoryError> {
        let view = self.view_of(app, conversation)?;
        // All are read before the first failure is returned, so that missing data is requested at once.
        let member = query::member(&view, app, conversation, user);
        let record = query::conversation(&view, app, conversation);
        let oldest_seq = query::oldest_seq(&view, app, conversation);
        let deleted = query::deleted(&view, app, conversation, user);
        let run = query::last_thread_run(&view, app, conversation);
        let Some((member, record)) = member?.zip(record?) else { return Ok(None) };
        // No edit is counted, so the strictest limit will do. It needs no settings.
        let viewer = Viewer::member(user, member.joined, deleted?, unix_ms());
        let seen = member.seen(oldest_seq?);
        let mut parts = vec![UnseenEvents { thread: None, seen, last: record.head }];
        if let Some(run) = run? {
            let floor = if knows_threads { query::visible_from(&view, app, conversation, &member)? - 1 } else { seen };
            for FollowedThread { thread, read } in query::followed_threads(&view, app, conversation, user)?.threads {
                parts.push(UnseenEvents { thread: Some(thread), seen: read.max(floor), last: run.last });
            }
        }
        let times: Vec<_> =
            parts.into_iter().map(|part| self.last_unread_ms(app, conversation, &viewer, part)).collect();
        times.into_iter().try_fold(None, |newest: Option<u64>, time| time.map(|time| newest.max(time)))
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
            && self.may_see(shown)
            && !self.is_expired(shown)
    }

    fn is_news(&self, shown: &ShownEvent) -> bool {
        self.can_read(shown) && !self.is_author(&shown.event) && !shown.is_imported
    }

    fn is_author(&self, event: &chat::event::SequencedEvent) -> bool {
        matches!(&event.event, Event::Message { author, .. } if author == self.user)
    }
}
