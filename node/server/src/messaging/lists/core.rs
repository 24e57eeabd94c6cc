//! Sorts the conversations of a list by their last activity.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

use chat::ids::{ConversationId, ShardId};
use serde::{Deserialize, Serialize};

/// Time of the last activity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LastActivity {
    /// Unix milliseconds.
    At(u64),
    /// The time of this entry of the shard's log. Entries with higher indexes are later.
    With(ShardId, u64),
}

/// A conversation of a list, with its last activity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedConversation {
    pub(crate) conversation: ConversationId,
    pub(crate) shard: ShardId,
    pub(crate) head: u64,
    pub(crate) last: LastActivity,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum First {
    Quietest,
    Newest,
}

/// What a user loses if a conversation leaves the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ListWorth {
    Ordinary,
    Unread,
    /// It is pinned, marked as unread, in a folder, or has a draft.
    Marked,
}

/// The quietest conversations that are spared for their worth. So a user who reads nothing still gets a shorter list,
/// and does not lose a new conversation because all others are unread.
const SPARED: usize = 500;

/// The `count` conversations that leave: the quietest of those with the least worth.
pub(super) fn least_missed<E>(
    all: Vec<ListedConversation>,
    count: usize,
    time_of: impl FnMut(ShardId, u64) -> Result<u64, E>,
    mut worth_of: impl FnMut(&ListedConversation) -> Result<ListWorth, E>,
) -> Result<Vec<ListedConversation>, E> {
    let mut seen = Vec::new();
    let mut ordinary = 0;
    visit_in_order(all, First::Quietest, time_of, |_, listed| {
        if ordinary == count || seen.len() == count + SPARED {
            return ControlFlow::Break(());
        }
        // After a failure it reads on, so that missing data is requested at once.
        let worth = worth_of(&listed);
        ordinary += usize::from(!matches!(worth, Ok(ListWorth::Unread | ListWorth::Marked)));
        seen.push(worth.map(|worth| (worth, listed)));
        ControlFlow::Continue(())
    })?;
    let mut seen = seen.into_iter().collect::<Result<Vec<_>, E>>()?;
    seen.sort_by_key(|(worth, _)| *worth);
    Ok(seen.into_iter().take(count).map(|(_, listed)| listed).collect())
}

/// The end of a page: its last conversation, and the time when that was last active.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ListPosition {
    pub(crate) active_ms: u64,
    pub(crate) conversation: ConversationId,
}

impl ListPosition {
    /// Sorts by time, the newest first, and by id if the times are equal.
    fn sort_key(&self) -> (Reverse<u64>, String) {
        (Reverse(self.active_ms), self.conversation.to_string())
    }
}

/// The `count` conversations after a position, the newest first.
pub(crate) fn newest<E>(
    all: Vec<ListedConversation>,
    after: Option<&ListPosition>,
    count: usize,
    time_of: impl FnMut(ShardId, u64) -> Result<u64, E>,
) -> Result<Vec<ListPosition>, E> {
    let mut positions: Vec<ListPosition> = Vec::new();
    let after = after.map(ListPosition::sort_key);
    visit_in_order(all, First::Newest, time_of, |active_ms, ListedConversation { conversation, .. }| {
        // Conversations with equal times come in any order, so all of them are needed.
        if positions.len() >= count && positions.last().is_some_and(|last| last.active_ms != active_ms) {
            return ControlFlow::Break(());
        }
        let position = ListPosition { active_ms, conversation };
        if after.as_ref().is_none_or(|after| position.sort_key() > *after) {
            positions.push(position);
        }
        ControlFlow::Continue(())
    })?;
    positions.sort_by_cached_key(ListPosition::sort_key);
    positions.truncate(count);
    Ok(positions)
}

/// Visits the conversations by time. `time_of` reads the time of a log entry. It is called once for each shard, and
/// once more for each visited conversation.
fn visit_in_order<E>(
    all: Vec<ListedConversation>,
    first: First,
    mut time_of: impl FnMut(ShardId, u64) -> Result<u64, E>,
    mut visit: impl FnMut(u64, ListedConversation) -> ControlFlow<()>,
) -> Result<(), E> {
    let mut rows: BTreeMap<Option<ShardId>, Vec<ListedConversation>> = BTreeMap::new();
    for listed in all {
        let row = match listed.last {
            LastActivity::At(_) => None,
            LastActivity::With(shard, _) => Some(shard),
        };
        rows.entry(row).or_default().push(listed);
    }
    let mut time_ms_of = |listed: &ListedConversation| match listed.last {
        LastActivity::At(time_ms) => Ok(time_ms),
        LastActivity::With(shard, index) => time_of(shard, index),
    };
    // The first conversation of each queue, by time.
    let mut next = BTreeMap::new();
    for (row, queue) in &mut rows {
        match first {
            First::Quietest => queue.sort_by_key(|listed| Reverse(listed.last)),
            First::Newest => queue.sort_by_key(|listed| listed.last),
        }
        if let Some(first) = queue.pop() {
            next.insert((time_ms_of(&first)?, *row), first);
        }
    }
    let pop = |next: &mut BTreeMap<_, ListedConversation>| match first {
        First::Quietest => next.pop_first(),
        First::Newest => next.pop_last(),
    };
    while let Some(((time_ms, row), listed)) = pop(&mut next) {
        if visit(time_ms, listed).is_break() {
            return Ok(());
        }
        if let Some(following) = rows.get_mut(&row).and_then(Vec::pop) {
            next.insert((time_ms_of(&following)?, row), following);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use chat::ids::GroupId;
    use uuid::Uuid;

    use super::*;

    fn listed(n: u128, last: LastActivity) -> ListedConversation {
        let shard = ShardId(1);
        ListedConversation { conversation: ConversationId::Group(GroupId(Uuid::from_u128(n))), shard, head: 1, last }
    }

    #[test]
    fn what_happened_longest_ago_comes_first_and_few_entries_are_read() {
        // Two shards with different times for their entries, and conversations whose last event is not a message.
        let time_of = |shard: ShardId, index: u64| index * 10 + u64::from(shard.0);
        let of_shard = |shard: u16| (0..50).map(move |n| LastActivity::With(ShardId(shard), (n * 7) % 50));
        let all: Vec<_> = of_shard(1).chain(of_shard(2)).chain([5, 495].map(LastActivity::At)).collect();
        let all: Vec<_> = (0..).zip(all).map(|(n, last)| listed(n, last)).collect();
        let exact = |standing: &ListedConversation| match standing.last {
            LastActivity::At(time_ms) => time_ms,
            LastActivity::With(shard, index) => time_of(shard, index),
        };
        let mut reads = 0;
        let quiet = least_missed::<()>(
            all.clone(),
            10,
            |shard, index| {
                reads += 1;
                Ok(time_of(shard, index))
            },
            |_| Ok(ListWorth::Ordinary),
        );
        let mut expected = all;
        expected.sort_by_key(exact);
        expected.truncate(10);
        assert_eq!(quiet, Ok(expected));
        assert!(reads <= 2 + 11, "{reads}");
    }

    #[test]
    fn pages_from_the_newest_on_name_each_conversation_once() {
        let time_of = |shard: ShardId, index: u64| Ok::<_, ()>(index / 3 + u64::from(shard.0) % 2);
        let last = |n: u64| {
            if n.is_multiple_of(5) { LastActivity::At(n / 4) } else { LastActivity::With(ShardId((n % 3) as u16), n) }
        };
        let all: Vec<_> = (0..100).map(|n| listed(u128::from(n), last(n))).collect();
        let mut pages = Vec::new();
        let mut after = None;
        loop {
            let page = newest(all.clone(), after.as_ref(), 7, time_of).unwrap();
            let Some(end) = page.last() else { break };
            after = Some(end.clone());
            pages.extend(page);
        }
        let names: std::collections::BTreeSet<_> = pages.iter().map(|place| place.conversation.clone()).collect();
        assert_eq!((pages.len(), names.len()), (100, 100));
        assert!(pages.is_sorted_by_key(ListPosition::sort_key));
    }

    #[test]
    fn what_is_unread_or_marked_leaves_last_but_a_full_list_always_gets_shorter() {
        let all: Vec<_> = (0..1_000).map(|n| listed(u128::from(n), LastActivity::At(n))).collect();
        let leaving = |unread: u64| {
            let worth = |it: &ListedConversation| match it.last {
                LastActivity::At(0) => Ok::<_, ()>(ListWorth::Marked),
                last => Ok(if last <= LastActivity::At(unread) { ListWorth::Unread } else { ListWorth::Ordinary }),
            };
            least_missed(all.clone(), 2, |_, _| Err(()), worth).unwrap().iter().map(|it| it.last).collect::<Vec<_>>()
        };
        for (unread, expected) in [(0, [1, 2]), (400, [401, 402]), (998, [1, 2])] {
            assert_eq!(leaving(unread), expected.map(LastActivity::At), "{unread} are unread");
        }
    }

    #[test]
    fn there_may_be_fewer_than_are_to_leave() {
        let leaving =
            |last, count| least_missed(vec![listed(1, last)], count, |_, _| Err(()), |_| Ok(ListWorth::Ordinary));
        assert_eq!(leaving(LastActivity::At(1), 3).map(|quiet| quiet.len()), Ok(1));
        assert_eq!(leaving(LastActivity::With(ShardId(1), 1), 1), Err(()));
    }
}
