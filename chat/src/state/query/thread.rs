//! Threads, their followers, and the main stream between their events.

use std::collections::BTreeMap;

use super::load::{Page, load, page_by_user};
use super::messages::{is_message, is_news, last_message, oldest_seq};
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key::{self, SeqOrder, page_of};
use crate::state::record::{
    FollowedThreads, IndexPage, Record, Slot, ThreadAnswer, ThreadFollower, ThreadHead, ThreadRun,
};
use crate::state::view::View;

/// A search for the last message looks at this many events at once, and does so this often.
const SEARCH_STEP: usize = 64;
const SEARCH_STEPS: usize = 8;

/// Selects up to `limit` seqs from `first` to `last`: the oldest of them, or the newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeqWindow {
    pub first: u64,
    pub last: u64,
    pub limit: usize,
    pub newest: bool,
}

impl SeqWindow {
    /// Makes a page, oldest first, of seqs in the order in which they were found. One more than the limit shows that
    /// there are more.
    fn page(self, mut items: Vec<u64>) -> Page<u64> {
        let more = items.len() > self.limit;
        items.truncate(self.limit);
        if self.newest {
            items.reverse();
        }
        Page { items, more }
    }
}

/// The thread of the message at `thread`, if it has answers.
pub fn thread<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    thread: u64,
) -> Result<Option<ThreadHead>, V::Error> {
    load(view, &key::thread(app, conversation, thread))
}

/// The threads of the messages from `first` to `last`, in order, at most `limit`.
pub fn threads<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    (first, last): (u64, u64),
    limit: usize,
) -> Result<Vec<(u64, ThreadHead)>, V::Error> {
    if last_thread_run(view, app, conversation)?.is_none_or(|run| run.last <= first) {
        return Ok(Vec::new());
    }
    let before = key::thread(app, conversation, first.saturating_sub(1));
    let records = view.scan(&key::threads(app, conversation), Some(&before), limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((SeqOrder::Oldest.seq(key).filter(|seq| *seq <= last)?, ThreadHead::from_bytes(value)))
    };
    Ok(records.iter().map_while(parse).collect())
}

/// The thread of the message at `seq`, if it is an answer.
pub fn thread_of<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<u64>, V::Error> {
    Ok(load::<V, ThreadAnswer>(view, &key::thread_answer(app, conversation, seq))?.map(|answer| answer.thread))
}

/// The seqs of a thread's answers.
pub fn answer_seqs<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    thread: u64,
    window: SeqWindow,
) -> Result<Page<u64>, V::Error> {
    let (order, start) = match window.newest {
        true => (SeqOrder::Newest, window.last.saturating_add(1)),
        false => (SeqOrder::Oldest, window.first.saturating_sub(1)),
    };
    let prefix = key::thread_order(app, conversation, thread, order);
    let records = view.scan(&prefix, Some(&order.key(&prefix, start)), window.limit + 1)?;
    let seqs = records.iter().filter_map(|(key, _)| order.seq(key));
    Ok(window.page(seqs.filter(|seq| (window.first..=window.last).contains(seq)).collect()))
}

/// The newest events of the conversation that belong to threads. None if it has no threads.
pub fn last_thread_run<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Option<ThreadRun>, V::Error> {
    load(view, &key::last_thread_run(app, conversation))
}

/// Up to `limit` runs that begin behind `seq` in this order.
fn runs_behind<V: View>(
    view: &V,
    (app, conversation): (&AppId, &ConversationId),
    order: SeqOrder,
    seq: u64,
    limit: usize,
) -> Result<Vec<ThreadRun>, V::Error> {
    let start = key::thread_run(app, conversation, order, seq);
    let records = view.scan(&key::thread_runs(app, conversation, order), Some(&start), limit)?;
    Ok(records.iter().map(|(_, run)| ThreadRun::from_bytes(run)).collect())
}

/// The seqs of the events outside of threads. The cost depends on the limit, not on the number of answers between them:
/// at least one such event lies between two runs.
pub fn main_seqs<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    window: SeqWindow,
) -> Result<Page<u64>, V::Error> {
    let SeqWindow { first, last, limit, newest } = window;
    let of = (app, conversation);
    let wanted = limit + 1;
    let has_runs = first <= last && last_thread_run(view, app, conversation)?.is_some_and(|run| run.last >= first);
    let mut seqs = Vec::new();
    if newest {
        let runs = if has_runs { runs_behind(view, of, SeqOrder::Newest, last + 1, wanted + 1)? } else { Vec::new() };
        let mut next = last;
        for run in runs {
            seqs.extend(((run.last + 1).max(first)..=next).rev().take(wanted - seqs.len()));
            next = run.first - 1;
        }
        seqs.extend((first..=next).rev().take(wanted - seqs.len()));
    } else {
        let mut runs = Vec::new();
        if has_runs {
            let later = runs_behind(view, of, SeqOrder::Oldest, first, wanted);
            runs = runs_behind(view, of, SeqOrder::Newest, first + 1, 1)?;
            runs.extend(later?);
        }
        let mut next = first;
        for run in runs {
            seqs.extend((next..run.first.min(last + 1)).take(wanted - seqs.len()));
            next = next.max(run.last + 1);
        }
        seqs.extend((next..=last).take(wanted - seqs.len()));
    }
    Ok(window.page(seqs))
}

/// The last event up to `head` that is outside of threads.
pub fn last_main_seq<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    head: u64,
) -> Result<u64, V::Error> {
    let run = last_thread_run(view, app, conversation)?.filter(|run| run.last >= head);
    Ok(run.map_or(head, |run| head.min(run.first - 1)))
}

/// Those of `seqs` that are messages and were not recalled.
pub fn messages_among<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seqs: &[u64],
) -> Result<Vec<u64>, V::Error> {
    filter_by_slot(view, app, conversation, seqs, is_message)
}

/// The same without imported messages, which are never unread.
pub fn news_among<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seqs: &[u64],
) -> Result<Vec<u64>, V::Error> {
    filter_by_slot(view, app, conversation, seqs, is_news)
}

fn filter_by_slot<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seqs: &[u64],
    is_wanted: fn(&Slot) -> bool,
) -> Result<Vec<u64>, V::Error> {
    let mut read = BTreeMap::new();
    for (page, _) in seqs.iter().copied().map(page_of) {
        // All are read before the first failure is returned, so that missing data is requested at once.
        read.entry(page).or_insert_with(|| load::<V, IndexPage>(view, &key::index_page(app, conversation, page)));
    }
    let pages = read.into_iter().map(|(number, page)| page.map(|page| (number, page.unwrap_or_default())));
    let pages: BTreeMap<u64, IndexPage> = pages.collect::<Result<_, _>>()?;
    let has_wanted_slot = |seq: &u64| {
        let (page, index) = page_of(*seq);
        pages.get(&page).and_then(|page| page.slots.get(index)).is_some_and(is_wanted)
    };
    Ok(seqs.iter().copied().filter(has_wanted_slot).collect())
}

/// Like [`last_message`], without answers.
pub fn last_main_message<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    before_seq: u64,
) -> Result<Option<u64>, V::Error> {
    let run = last_thread_run(view, app, conversation);
    let newest = last_message(view, app, conversation, before_seq)?;
    if run?.is_none_or(|run| newest.is_some_and(|seq| seq > run.last)) {
        return Ok(newest);
    }
    let first = oldest_seq(view, app, conversation)?;
    let mut window = SeqWindow { first, last: before_seq.saturating_sub(1), limit: SEARCH_STEP, newest: true };
    for _ in 0..SEARCH_STEPS {
        let page = main_seqs(view, app, conversation, window)?;
        let found = messages_among(view, app, conversation, &page.items)?.pop();
        match page.items.first() {
            Some(oldest) if found.is_none() && page.more => window.last = oldest - 1,
            _ => return Ok(found),
        }
    }
    Ok(None)
}

pub fn followed_threads<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<FollowedThreads, V::Error> {
    Ok(load(view, &key::followed_threads(app, conversation, user))?.unwrap_or_default())
}

/// The followers of a thread after `after`, in byte order of their ids.
pub fn thread_followers<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    thread: u64,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, ThreadFollower)>, V::Error> {
    let after = after.map(|user| key::thread_follower(app, conversation, thread, user));
    page_by_user(view, &key::thread_followers(app, conversation, thread), after, limit)
}
