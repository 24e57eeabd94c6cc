//! Pages of events after a backend's cursor, from all shards.

use std::collections::BTreeSet;

use chat::feed::FeedItem;
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query;
use chat::state::record::FeedHead;

use super::cursor::{EventCursor, ShardCursor};
use super::kind::KindFilter;
use super::{AppEvent, AppEvents, ItemEvents, read_each};
use crate::messaging::history::HistoryError;

/// A page of events, and the cursor for the next one.
pub(crate) struct EventPage {
    /// Events of one conversation are in order.
    pub(crate) events: Vec<AppEvent>,
    pub(crate) cursor: EventCursor,
    /// Events after the previous cursor are deleted.
    pub(crate) has_gap: bool,
}

impl AppEvents {
    /// Returns a cursor after all events that exist now.
    pub(crate) async fn latest_cursor(&self, app: &AppId) -> Result<EventCursor, HistoryError> {
        let app = app.clone();
        self.gather(move |reader| {
            let shards = (1..=reader.cluster().shards()).map(ShardId);
            let heads = read_each(shards, |shard| reader.feed_head(&app, shard))?;
            let shards = heads.iter().map(|head| ShardCursor { next: head.next, received: 0 }).collect();
            Ok(EventCursor { epoch: reader.epoch()?, shards })
        })
        .await
    }

    /// Reads up to `limit` events after the cursor, from these shards. Returns those of the wanted types, with their texts.
    pub(crate) async fn read_after(
        &self,
        app: &AppId,
        cursor: EventCursor,
        shards: BTreeSet<ShardId>,
        limit: usize,
        kinds: &KindFilter,
    ) -> Result<EventPage, HistoryError> {
        let app = app.clone();
        let mut page = self.gather(move |reader| reader.read_page(&app, cursor.clone(), &shards, limit, true)).await?;
        page.events.retain(|event| kinds.matches(event.kind));
        Ok(page)
    }

    fn read_page(
        &self,
        app: &AppId,
        mut cursor: EventCursor,
        shards: &BTreeSet<ShardId>,
        limit: usize,
        texts: bool,
    ) -> Result<EventPage, HistoryError> {
        let epoch = self.epoch()?;
        // Positions from before a restore are invalid.
        let mut has_gap = cursor.epoch != epoch;
        if has_gap {
            cursor = EventCursor { epoch, shards: vec![ShardCursor::default(); cursor.shards.len()] };
        }
        let heads = read_each(shards, |shard| self.feed_head(app, *shard).map(|head| (*shard, head)))?;
        let mut changed = Vec::new();
        for (shard, head) in heads {
            let Some(at) = cursor.shards.get_mut(usize::from(shard.0) - 1) else { continue };
            has_gap |= skip_deleted(at, &head);
            if at.next < head.next {
                changed.push((shard, *at));
            }
        }
        // Begin with a different shard each time: otherwise a busy one could fill every page.
        let total = cursor.shards.iter().fold(0usize, |sum, at| sum.wrapping_add(at.next as usize));
        let first = total % changed.len().max(1);
        changed.rotate_left(first);
        let shard_pages = read_each(shares(changed, limit), |(shard, at, share)| {
            self.read_shard(app, shard, at, share, texts).map(|page| (shard, page))
        })?;
        let mut pages = Vec::with_capacity(shard_pages.len());
        for (shard, (events, at)) in shard_pages {
            cursor.shards[usize::from(shard.0) - 1] = at;
            pages.push(events);
        }
        Ok(EventPage { events: merge_by_time(pages), cursor, has_gap })
    }

    fn feed_head(&self, app: &AppId, shard: ShardId) -> Result<FeedHead, HistoryError> {
        let view = self.cluster().view(shard).ok_or(HistoryError::NoShard)?;
        Ok(query::feed_head(&view, app)?.unwrap_or_default())
    }

    /// Returns up to `limit` events from the position on, and the next position.
    fn read_shard(
        &self,
        app: &AppId,
        shard: ShardId,
        at: ShardCursor,
        limit: usize,
        texts: bool,
    ) -> Result<(Vec<AppEvent>, ShardCursor), HistoryError> {
        let view = self.cluster().view(shard).ok_or(HistoryError::NoShard)?;
        let items = select_items(query::feed(&view, app, at.next, limit)?, at, limit);
        let read = read_each(items, |(number, item, rest)| {
            self.read(app, &rest, limit, texts).map(|events| (number, item, events))
        })?;
        Ok(cut_page(read, at, limit))
    }
}

/// Moves a cursor behind deleted items. Returns true if the backend has missed some.
fn skip_deleted(at: &mut ShardCursor, head: &FeedHead) -> bool {
    if at.next >= head.oldest.max(head.since) {
        return false;
    }
    if at.next < head.oldest {
        *at = ShardCursor { next: head.oldest, received: 0 };
    }
    if head.next == head.since {
        // No items before this one are left.
        *at = ShardCursor { next: head.since, received: 0 };
    }
    true
}

/// Divides `limit` evenly among the shards.
fn shares(shards: Vec<(ShardId, ShardCursor)>, limit: usize) -> Vec<(ShardId, ShardCursor, usize)> {
    let mut left = limit;
    let mut others = shards.len();
    let share = |(shard, at)| {
        let share = left.div_ceil(others);
        left -= share;
        others -= 1;
        (shard, at, share)
    };
    shards.into_iter().map(share).filter(|(.., share)| *share > 0).collect()
}

/// Selects enough items for `limit` events. Each comes with the part of it that the backend does not have yet.
fn select_items(items: Vec<(u64, FeedItem)>, at: ShardCursor, limit: usize) -> Vec<(u64, FeedItem, FeedItem)> {
    let mut events = 0;
    let begins_within = |(number, item): &(u64, FeedItem)| {
        let is_within = events < limit as u64;
        events += item.last + 1 - item.first - if *number == at.next { at.received } else { 0 };
        is_within
    };
    let with_rest = |(number, item): (u64, FeedItem)| {
        let taken = if number == at.next { at.received } else { 0 };
        let rest = FeedItem { first: item.first + taken, ..item.clone() };
        (number, item, rest)
    };
    items.into_iter().take_while(begins_within).map(with_rest).collect()
}

/// Takes up to `limit` events of consecutive items. Also returns the next position: the first item that is not read
/// completely.
fn cut_page(
    items: Vec<(u64, FeedItem, ItemEvents)>,
    mut at: ShardCursor,
    limit: usize,
) -> (Vec<AppEvent>, ShardCursor) {
    let mut events: Vec<AppEvent> = Vec::new();
    for (number, item, ItemEvents { events: read, mut next }) in items {
        let left = limit - events.len();
        if let Some(first_left_out) = read.get(left) {
            next = first_left_out.seq();
        }
        events.extend(read.into_iter().take(left));
        if next <= item.last {
            return (events, ShardCursor { next: number, received: next - item.first });
        }
        at = ShardCursor { next: number + 1, received: 0 };
    }
    (events, at)
}

pub(crate) fn page_limit(requested: Option<usize>) -> usize {
    requested.unwrap_or(limits::EVENTS_PAGE).clamp(1, limits::EVENTS_PAGE)
}

/// Merges events by time, without changing the order of events from the same shard.
fn merge_by_time(shards: Vec<Vec<AppEvent>>) -> Vec<AppEvent> {
    let mut rest: Vec<_> = shards.into_iter().map(|events| events.into_iter().peekable()).collect();
    let mut all = Vec::new();
    loop {
        let times = rest.iter_mut().enumerate().filter_map(|(at, events)| Some((events.peek()?.time_ms(), at)));
        let Some((_, first)) = times.min() else { return all };
        all.extend(rest[first].next());
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{ConversationId, UserId};

    use super::super::{event, next_to_read};
    use super::*;

    fn item(first: u64, last: u64) -> FeedItem {
        let alice = UserId::new("alice").unwrap();
        FeedItem { conversation: ConversationId::private(alice.clone(), alice), first, last }
    }

    fn cursor(next: u64, taken: u64) -> ShardCursor {
        ShardCursor { next, received: taken }
    }

    /// Reads items of a feed from a conversation that still has the events `oldest..=head`.
    fn read(
        feed: &[(u64, FeedItem)],
        at: ShardCursor,
        limit: usize,
        (oldest, head): (u64, u64),
    ) -> (Vec<u64>, ShardCursor) {
        let read = |(number, item, rest): (u64, FeedItem, FeedItem)| {
            let seqs = rest.first.max(oldest)..=rest.last.min(head);
            let events: Vec<AppEvent> = seqs.take(limit).map(event).collect();
            let next = next_to_read(&rest, oldest, events.last().map(AppEvent::seq));
            (number, item, ItemEvents { events, next })
        };
        let items = select_items(feed.to_vec(), at, limit).into_iter().map(read).collect();
        let (events, at) = cut_page(items, at, limit);
        (events.iter().map(AppEvent::seq).collect(), at)
    }

    #[test]
    fn events_that_a_replica_does_not_have_yet_are_waited_for_and_deleted_ones_are_not() {
        let feed = [(4, item(7, 7)), (5, item(8, 9))];
        assert_eq!(read(&feed, cursor(4, 0), 10, (1, 6)), (vec![], cursor(4, 0)), "the feed is ahead");
        assert_eq!(read(&feed, cursor(4, 0), 10, (1, 8)), (vec![7, 8], cursor(5, 1)));
        assert_eq!(read(&feed[1..], cursor(5, 1), 10, (1, 8)), (vec![], cursor(5, 1)));
        assert_eq!(read(&feed[1..], cursor(5, 1), 10, (1, 9)), (vec![9], cursor(6, 0)));
        assert_eq!(read(&feed, cursor(4, 0), 10, (9, 9)), (vec![9], cursor(6, 0)), "two are deleted");
        assert_eq!(read(&feed, cursor(4, 0), 10, (10, 9)), (vec![], cursor(6, 0)), "all are");
    }

    #[test]
    fn a_page_ends_within_a_place_and_the_next_one_goes_on_there() {
        let feed = [(4, item(1, 5)), (5, item(6, 6)), (6, item(7, 9))];
        assert_eq!(read(&feed, cursor(4, 0), 3, (1, 9)), (vec![1, 2, 3], cursor(4, 3)));
        assert_eq!(read(&feed, cursor(4, 3), 4, (1, 9)), (vec![4, 5, 6, 7], cursor(6, 1)));
        assert_eq!(read(&feed[2..], cursor(6, 1), 2, (1, 9)), (vec![8, 9], cursor(7, 0)));
    }

    #[test]
    fn every_shard_has_its_share_of_a_page() {
        let shards = |count| (1..=count).map(|shard| (ShardId(shard), cursor(0, 0))).collect();
        let shares = |count, limit| shares(shards(count), limit).iter().map(|(.., share)| *share).collect::<Vec<_>>();
        assert_eq!(
            (shares(3, 7), shares(1, 7), shares(4, 2), shares(0, 7)),
            (vec![3, 2, 2], vec![7], vec![1, 1], vec![])
        );
    }

    #[test]
    fn a_cursor_leaves_what_is_forgotten_once() {
        let head = |oldest, next, since| FeedHead { oldest, next, since, is_followed: true };
        let skipped = |mut at: ShardCursor, head: FeedHead| {
            let is_missing = skip_deleted(&mut at, &head);
            (is_missing, at, skip_deleted(&mut at, &head))
        };
        assert_eq!(skipped(cursor(5, 1), head(0, 9, 0)), (false, cursor(5, 1), false));
        assert_eq!(skipped(cursor(5, 1), head(64, 70, 0)), (true, cursor(64, 0), false));
        assert_eq!(skipped(cursor(5, 1), head(0, 64, 64)), (true, cursor(64, 0), false), "nothing came since the gap");
        assert_eq!(
            skipped(cursor(5, 1), head(0, 70, 64)),
            (true, cursor(5, 1), true),
            "what is before the gap is left"
        );
    }
}
