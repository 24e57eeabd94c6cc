//! Reads threads for a session: the main stream without them, the answers of one, and the list of those that the user
//! follows.

use std::cmp::Reverse;

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::limits;
use chat::state::query::{self, SeqWindow};
use chat::state::record::{FollowedThread, ThreadHead};
use chat::wire::{EventContent, ReadMode, ServerFrame, ThreadItem, WireEvent};
use node_auth::Identity;
use node_base::net::frames::encode;

use super::reads::{SessionReader, internal, read_all};
use super::work::{Checked, PageRead, page_limit, page_start};
use crate::messaging::history::{AnswerPage, PageBounds, UnseenEvents};

/// The place of a thread in the list, by its last answer. The newest comes first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ThreadPlace {
    last_ms: Reverse<u64>,
    last_seq: Reverse<u64>,
    conversation: ConversationId,
}

impl ThreadPlace {
    fn cursor(&self) -> String {
        format!("{}.{}.{}", self.last_ms.0, self.last_seq.0, self.conversation)
    }

    /// `None` if the text is not a cursor.
    fn parse(cursor: &str) -> Option<Self> {
        let (last_ms, rest) = cursor.split_once('.')?;
        let (last_seq, conversation) = rest.split_once('.')?;
        let last_ms = Reverse(last_ms.parse().ok()?);
        Some(Self { last_ms, last_seq: Reverse(last_seq.parse().ok()?), conversation: conversation.parse().ok()? })
    }
}

/// A thread of the list, before its messages are read.
struct ListedThread {
    place: ThreadPlace,
    thread: u64,
    head: ThreadHead,
    /// The first event of the conversation that the user may read.
    visible: u64,
    has_unread: bool,
}

pub(super) fn main_history(
    conversation: ConversationId,
    after: u64,
    before: Option<u64>,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let bounds = PageBounds { after, before, limit: page_limit(limit, limits::HISTORY_PAGE)? };
    let page = events_page(conversation, read, move |reader, re, conversation| {
        reader.main_history(re, conversation, bounds, read)
    });
    Ok(PageRead { may_be_missing: true, ..page })
}

pub(super) fn answers(
    conversation: ConversationId,
    thread: u64,
    after: u64,
    before: Option<u64>,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let bounds = PageBounds { after, before, limit: page_limit(limit, limits::HISTORY_PAGE)? };
    Ok(events_page(conversation, read, move |reader, re, conversation| {
        reader.answers(re, conversation, thread, bounds)
    }))
}

pub(super) fn followed(
    conversation: Option<ConversationId>,
    cursor: Option<String>,
    limit: Option<usize>,
) -> Checked<PageRead> {
    let after = page_start(cursor, ThreadPlace::parse)?;
    let limit = page_limit(limit, limits::THREADS_PAGE)?;
    Ok(PageRead::new(async move |reader, re| {
        let conversations = match conversation {
            Some(conversation) => vec![conversation],
            None => reader.kept_list(ReadMode::Linearizable).await?,
        };
        reader.await_shards(&conversations, ReadMode::Linearizable).await?;
        let (frame, events) =
            reader.gather(move |reader| reader.followed(re, &conversations, after.as_ref(), limit)).await?;
        reader.report_reads(events);
        Ok(frame)
    }))
}

/// Like [`PageRead::of_conversation`], and reports the number of events once, however often `read` is called.
fn events_page(
    conversation: ConversationId,
    mode: ReadMode,
    read: impl Fn(&SessionReader, u64, &ConversationId) -> Result<(ByteString, usize), ErrorCode> + Send + Sync + 'static,
) -> PageRead {
    let viewed = Some(conversation.clone());
    let page = PageRead::new(async move |reader, re| {
        reader.await_shards(std::slice::from_ref(&conversation), mode).await?;
        let (frame, events) = reader.gather(move |reader| read(reader, re, &conversation)).await?;
        reader.report_reads(events);
        Ok(frame)
    });
    PageRead { viewed, ..page }
}

impl SessionReader {
    /// Returns the frame, and the number of events in it. So do the other two kinds of pages.
    fn main_history(
        &self,
        re: u64,
        conversation: &ConversationId,
        bounds: PageBounds,
        read: ReadMode,
    ) -> Result<(ByteString, usize), ErrorCode> {
        let (head, oldest_seq) = self.readable_range(conversation)?;
        let viewer = self.viewer(conversation)?;
        let page = self.history.main_page(&self.caller.app, conversation, &viewer, bounds.within(oldest_seq, head));
        let query::Page { items: events, more } = page.map_err(internal)?;
        let count = events.len();
        let conversation = conversation.clone();
        let frame = ServerFrame::History { re, conversation, events, head, more, oldest_seq, read, as_of_seq: head };
        Ok((encode(&frame), count))
    }

    fn answers(
        &self,
        re: u64,
        conversation: &ConversationId,
        thread: u64,
        bounds: PageBounds,
    ) -> Result<(ByteString, usize), ErrorCode> {
        let (as_of_seq, visible) = self.readable_range(conversation)?;
        let viewer = self.viewer(conversation)?;
        let of = (&self.caller.app, conversation);
        let page = self.history.answer_page(of, &viewer, thread, (visible, as_of_seq), bounds).map_err(internal)?;
        let AnswerPage { head, first, answers } = page.ok_or(ErrorCode::EventNotFound)?;
        if matches!(first, Some(WireEvent { content: EventContent::Message { thread: Some(_), .. }, .. })) {
            return Err(ErrorCode::InvalidField);
        }
        let item = Box::new(self.thread_item(conversation, (thread, head), first, visible)?);
        let count = answers.items.len();
        Ok((encode(&ServerFrame::Thread { re, item, events: answers.items, more: answers.more, as_of_seq }), count))
    }

    fn thread_item(
        &self,
        conversation: &ConversationId,
        (thread, head): (u64, Option<ThreadHead>),
        first: Option<WireEvent>,
        visible: u64,
    ) -> Result<ThreadItem, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let view = self.view(self.shard(conversation))?;
        let viewer = self.viewer(conversation)?;
        let read = query::followed_threads(&view, app, conversation, user).map_err(internal)?.read(thread);
        let mut item = ThreadItem {
            conversation: conversation.clone(),
            thread,
            first,
            count: head.map_or(0, |head| head.count),
            last: None,
            following: read.is_some(),
            read: read.unwrap_or(0),
            unread: 0,
            mentions: 0,
        };
        let Some(ThreadHead { last, .. }) = head else { return Ok(item) };
        item.last = self.history.show_at(app, conversation, &viewer, last).map_err(internal)?;
        if let Some(seen) = read.map(|read| read.max(visible - 1)).filter(|seen| *seen < last) {
            let window = SeqWindow { first: seen + 1, last, limit: limits::THREAD_UNREAD_EVENTS, newest: true };
            let unread = query::answer_seqs(&view, app, conversation, thread, window).map_err(internal)?.items;
            item.unread = self.history.unread_among(app, conversation, &viewer, &unread).map_err(internal)?;
            item.mentions =
                self.history.unread_mentions(app, conversation, &viewer, Some(thread), seen).map_err(internal)?;
        }
        Ok(item)
    }

    fn followed(
        &self,
        re: u64,
        conversations: &[ConversationId],
        after: Option<&ThreadPlace>,
        limit: usize,
    ) -> Result<(ByteString, usize), ErrorCode> {
        let mut threads = self.listed_threads(conversations)?;
        let unread_threads = threads.iter().filter(|listed| listed.has_unread).count() as u64;
        threads.retain(|listed| after.is_none_or(|after| listed.place > *after));
        threads.sort_by(|one, other| one.place.cmp(&other.place));
        let mut items = read_all(threads.iter().take(limit), |listed| {
            let ListedThread { place: ThreadPlace { conversation, .. }, thread, head, visible, .. } = listed;
            let viewer = self.viewer(conversation)?;
            let first = match thread >= visible {
                true => self.history.show_at(&self.caller.app, conversation, &viewer, *thread).map_err(internal)?,
                false => None,
            };
            self.thread_item(conversation, (*thread, Some(*head)), first, *visible)
        })?;
        let mut bytes = 0;
        let fitting = items.iter().take_while(|item| {
            let has_room = bytes < limits::HISTORY_PAGE_BYTES;
            bytes += serde_json::to_vec(item).map_or(0, |json| json.len());
            has_room
        });
        let count = fitting.count();
        items.truncate(count);
        let cursor = (count < threads.len()).then(|| threads[count - 1].place.cursor());
        Ok((encode(&ServerFrame::Threads { re, items, cursor, unread_threads }), 2 * count))
    }

    /// The followed threads with an answer that the user may read. If there are too many, those of the conversations
    /// whose threads were active last.
    fn listed_threads(&self, conversations: &[ConversationId]) -> Result<Vec<ListedThread>, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let mut followed = read_all(conversations, |conversation| {
            let view = self.view(self.shard(conversation))?;
            let threads = query::followed_threads(&view, app, conversation, user).map_err(internal)?.threads;
            if threads.is_empty() {
                return Ok(None);
            }
            let run = query::last_thread_run(&view, app, conversation);
            // The user may have left a moment ago.
            let Some((member, _)) = self.member().membership(&view, conversation)? else { return Ok(None) };
            let visible = query::visible_from(&view, app, conversation, &member).map_err(internal)?;
            Ok(run.map_err(internal)?.map(|run| (Reverse(run.last_ms), conversation, visible, threads)))
        })?;
        followed.sort_by_key(|found| found.as_ref().map(|(last_ms, ..)| *last_ms));
        let all = followed.into_iter().flatten().flat_map(|(_, conversation, visible, threads)| {
            threads.into_iter().rev().map(move |followed| (conversation, visible, followed))
        });
        let listed = read_all(all.take(limits::LISTED_THREADS), |(conversation, visible, followed)| {
            self.listed_thread(conversation, visible, followed)
        })?;
        Ok(listed.into_iter().flatten().collect())
    }

    fn listed_thread(
        &self,
        conversation: &ConversationId,
        visible: u64,
        FollowedThread { thread, read }: FollowedThread,
    ) -> Result<Option<ListedThread>, ErrorCode> {
        let app = &self.caller.app;
        let view = self.view(self.shard(conversation))?;
        let head = query::thread(&view, app, conversation, thread).map_err(internal)?;
        let Some(head) = head.filter(|head| head.last >= visible) else { return Ok(None) };
        let unseen = UnseenEvents { thread: Some(thread), seen: read.max(visible - 1), last: head.last };
        let unread = self.history.last_unread_ms(app, conversation, &self.viewer(conversation)?, unseen);
        let conversation = conversation.clone();
        let place = ThreadPlace { last_ms: Reverse(head.last_ms), last_seq: Reverse(head.last), conversation };
        Ok(Some(ListedThread { place, thread, head, visible, has_unread: unread.map_err(internal)?.is_some() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_read_as_it_was_written_and_newer_threads_come_first() {
        let place = |cursor| ThreadPlace::parse(cursor).unwrap();
        assert_eq!(place("1732400000000.57.p:a.b:c").cursor(), "1732400000000.57.p:a.b:c");
        assert!(place("9.1.p:a:b") < place("8.7.p:a:b") && place("8.7.p:a:b") < place("8.6.p:a:b"));
        for bad in ["", "7", "7.p:a:b", "7.x.p:a:b", "7.1.p:a"] {
            assert_eq!(ThreadPlace::parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_mangled_cursor_is_refused_or_means_the_same_again() {
        crate::mangled::each_text(&["1732400000000.57.p:a.b:c"], |text| {
            let Some(place) = ThreadPlace::parse(text) else { return false };
            assert_eq!(ThreadPlace::parse(&place.cursor()), Some(place));
            true
        });
    }
}
