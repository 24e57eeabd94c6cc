//! Users' conversation lists. They are on other shards than the conversations, which send every change
//! ([`crate::state::outbox`]). The change with the highest seq of a conversation counts, in any order of arrival.
//!
//! A list above its limit is marked ([`CrowdedList`]). The leader of its shard then finds the conversations without
//! recent activity and asks their shards to remove them.

use crate::command::{ListChange, Outcome};
use crate::event::Committed;
use crate::ids::{AppId, UserId};
use crate::level::since;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done};
use crate::state::privacy::erasing;
use crate::state::record::{CrowdedList, ListEntry, ListHead, ListOrder, Record};
use crate::state::view::View;

/// The limit of a list.
const MAX_LISTED: u64 = limits::USER_CONVERSATIONS as u64;

/// Adds conversations to users' lists and removes them (home shard).
pub(crate) fn change<V: View>(work: &mut Overlay<'_, V>, changes: &[ListChange]) -> ApplyResult<Outcome, V> {
    let mut changed = false;
    for change in changes {
        changed |= change_one(work, change)?;
    }
    Ok(done(!changed))
}

/// Replaces entries after a restore, even if their seq is lower (home shard).
pub(crate) fn restore<V: View>(work: &mut Overlay<'_, V>, entries: &[ListChange]) -> ApplyResult<Outcome, V> {
    for entry in entries {
        let stored = work.load::<ListEntry>(&key::list_entry(&entry.app, &entry.user, &entry.conversation))?;
        put(work, entry, stored)?;
        if !entry.listed && !erasing::has_begun(work, &entry.app, &entry.user)? {
            super::items::remove_if_spent(work, &entry.app, &entry.user, &entry.conversation)?;
        }
    }
    Ok(done(false))
}

fn change_one<V: View>(work: &mut Overlay<'_, V>, change: &ListChange) -> ApplyResult<bool, V> {
    if erasing::has_begun(work, &change.app, &change.user)? {
        return Ok(false);
    }
    let stored: Option<ListEntry> = work.load(&key::list_entry(&change.app, &change.user, &change.conversation))?;
    if stored.as_ref().is_some_and(|known| is_old(known, change, work.level)) {
        return Ok(false);
    }
    put(work, change, stored)?;
    if !change.listed {
        super::items::remove_if_spent(work, &change.app, &change.user, &change.conversation)?;
    }
    Ok(true)
}

/// A conversation leaves a full list with the seq of its last event, which may be the event that added it.
fn is_old(stored: &ListEntry, change: &ListChange, level: u16) -> bool {
    let makes_room = level >= since::LISTS_KEEP_THE_ACTIVE && stored.order.is_some() && !change.listed;
    stored.seq > change.seq || stored.seq == change.seq && !makes_room
}

fn put<V: View>(work: &mut Overlay<'_, V>, change: &ListChange, stored: Option<ListEntry>) -> ApplyResult<(), V> {
    let ListChange { app, user, conversation, seq, listed } = change;
    let before = stored.and_then(|known| known.order);
    let order = match (before, listed) {
        (None, true) => Some(enter(work, change)?),
        (Some(order), false) => {
            leave(work, change, order)?;
            None
        }
        (unchanged, _) => unchanged,
    };
    let entry = ListEntry { conversation: conversation.clone(), seq: *seq, order };
    work.store(key::list_entry(app, user, conversation), &entry);
    Ok(())
}

fn enter<V: View>(work: &mut Overlay<'_, V>, change: &ListChange) -> ApplyResult<u64, V> {
    make_room(work, &change.app, &change.user)?;
    let ListChange { app, user, conversation, seq, .. } = change.clone();
    let head_key = key::list_head(&app, &user);
    let mut head: ListHead = work.load(&head_key)?.unwrap_or_default();
    let order = head.next_order;
    head.next_order += 1;
    head.listed += 1;
    work.store(head_key, &head);
    let longest = if work.level >= since::LISTS_HAVE_SLACK { limits::LIST_CUT_ABOVE as u64 } else { MAX_LISTED };
    if head.listed == longest + 1 {
        work.store(key::crowded_list(&app, &user), &CrowdedList { app: app.clone(), user: user.clone() });
    }
    work.store(key::list_order(&app, &user, order), &ListOrder { conversation: conversation.clone() });
    work.emit(Committed::ConversationListed { app, user, conversation, seq });
    Ok(order)
}

fn leave<V: View>(work: &mut Overlay<'_, V>, change: &ListChange, order: u64) -> ApplyResult<(), V> {
    let ListChange { app, user, conversation, .. } = change;
    let head_key = key::list_head(app, user);
    let mut head: ListHead = work.load(&head_key)?.unwrap_or_default();
    if head.listed == MAX_LISTED + 1 {
        work.remove(key::crowded_list(app, user));
    }
    head.listed = head.listed.saturating_sub(1);
    work.store(head_key, &head);
    work.remove(key::list_order(app, user, order));
    let conversation = conversation.clone();
    work.emit(Committed::ConversationUnlisted { app: app.clone(), user: user.clone(), conversation });
    Ok(())
}

/// Before [`since::LISTS_KEEP_THE_ACTIVE`], a full list removes the conversation that was added first, regardless of
/// its activity.
fn make_room<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let head: ListHead = work.load(&key::list_head(app, user))?.unwrap_or_default();
    if head.listed < MAX_LISTED || work.level >= since::LISTS_KEEP_THE_ACTIVE {
        return Ok(());
    }
    let Some((_, oldest)) = work.scan(&key::list_orders(app, user), 1)?.pop() else {
        return Ok(());
    };
    let conversation = ListOrder::from_bytes(&oldest).conversation;
    let entry_key = key::list_entry(app, user, &conversation);
    let Some(entry) = work.load::<ListEntry>(&entry_key)? else {
        return Ok(());
    };
    let Some(order) = entry.order else {
        return Ok(());
    };
    work.store(entry_key, &ListEntry { order: None, ..entry.clone() });
    let change = ListChange { app: app.clone(), user: user.clone(), conversation, seq: entry.seq, listed: false };
    leave(work, &change, order)
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{Leave, Unlist};
    use crate::command::{Command, ListChange};
    use crate::errors::ErrorCode;
    use crate::event::Committed;
    use crate::ids::ConversationId;
    use crate::limits;
    use crate::state::memory::MemoryState;
    use crate::state::query;
    use crate::state::record::CrowdedList;
    use crate::state::testing::{Shard, app, create, duplicate, group, ok, private, rejected, send, user};

    fn change(conversation: &ConversationId, seq: u64, listed: bool) -> Command {
        let app = app();
        let user = user("u");
        let conversation = conversation.clone();
        Command::ListChanges { changes: vec![ListChange { app, user, conversation, seq, listed }] }
    }

    fn listed(state: &MemoryState, limit: usize) -> (Vec<ConversationId>, bool) {
        let page = query::conversations(state, &app(), &user("u"), None, limit).unwrap();
        (page.items, page.more)
    }

    #[test]
    fn the_newest_change_decides_and_repetitions_change_nothing() {
        let mut home = Shard::default();
        let g = group(1);
        assert_eq!(home.entry(vec![change(&g, 1, true)]).events.len(), 1);
        let repeated = home.entry(vec![change(&g, 1, true)]);
        assert_eq!((repeated.outcomes, repeated.events.len(), repeated.writes.len()), (vec![duplicate(0)], 0, 0));
        assert_eq!(home.one(change(&g, 9, false)), ok(0));
        assert_eq!(home.one(change(&g, 5, true)), duplicate(0), "an older change arrives late");
        assert_eq!(listed(&home.state, 10), (vec![], false));
        let delta = home.entry(vec![change(&g, 12, true)]);
        assert!(
            matches!(&delta.events[..], [Committed::ConversationListed { conversation, .. }] if *conversation == g)
        );
        assert_eq!(listed(&home.state, 10), (vec![g], false));
    }

    #[test]
    fn an_unlisting_that_overtakes_the_listing_wins() {
        let mut home = Shard::default();
        let delta = home.entry(vec![change(&group(1), 4, false), change(&group(1), 2, true)]);
        assert_eq!((delta.outcomes, delta.events.len()), (vec![ok(0), duplicate(0)], 0));
        assert_eq!(listed(&home.state, 10), (vec![], false));
    }

    #[test]
    fn pages_pass_over_what_left_the_list() {
        let mut home = Shard::default();
        for n in 1..=9 {
            home.one(change(&group(n), 1, true));
        }
        for n in [2, 3, 4, 5, 9] {
            home.one(change(&group(n), 2, false));
        }
        assert_eq!(listed(&home.state, 2), (vec![group(1), group(6)], true));
        let rest = query::conversations(&home.state, &app(), &user("u"), Some(&group(6)), 2).unwrap();
        assert_eq!((rest.items, rest.more), (vec![group(7), group(8)], false));
    }

    #[test]
    fn before_level_5_a_full_list_lets_the_longest_listed_go() {
        let mut home = Shard::at_level(4);
        let limit = limits::USER_CONVERSATIONS as u128;
        // In falling order, so that the first added conversation is not the first by key. In one entry, so that its own
        // writes are visible.
        home.entry((1..=limit).rev().map(|n| change(&group(n), 1, true)).collect());
        let delta = home.entry(vec![change(&private("u", "v"), 1, true)]);
        let [Committed::ConversationUnlisted { conversation, .. }, Committed::ConversationListed { .. }] =
            &delta.events[..]
        else {
            panic!("{:?}", delta.events)
        };
        assert_eq!(*conversation, group(limit));
        let (items, more) = listed(&home.state, usize::MAX);
        assert_eq!((items.len(), more), (limits::USER_CONVERSATIONS, false));
        assert_eq!(home.one(change(&group(limit), 1, true)), duplicate(0), "the same change does not bring it back");
        assert_eq!(home.one(change(&group(limit), 2, true)), ok(0), "a newer one does");
    }

    /// Delivers the outbox of `shard` to the home shard, which is the same one.
    fn deliver(shard: &mut Shard) -> Vec<Committed> {
        let changes = shard.outbox().into_iter().map(|(_, change)| change).collect();
        shard.entry(vec![Command::ListChanges { changes }, Command::OutboxDelivered { through: u64::MAX }]).events
    }

    #[test]
    fn a_full_list_is_marked_until_enough_conversations_have_left_it() {
        let mut home = Shard::at_level(crate::level::since::LISTS_HAVE_SLACK - 1);
        let limit = limits::USER_CONVERSATIONS as u128;
        home.entry((1..=limit).map(|n| change(&group(n), 1, true)).collect());
        let crowded = |home: &Shard| query::crowded_lists(&home.state, 9).unwrap();
        assert_eq!(crowded(&home), []);
        let delta = home.entry(vec![change(&group(limit + 1), 1, true), change(&group(limit + 2), 1, true)]);
        assert_eq!(delta.events.len(), 2, "nothing leaves by itself");
        assert_eq!(crowded(&home), [CrowdedList { app: app(), user: user("u") }]);
        assert_eq!(query::listed(&home.state, &app(), &user("u")).unwrap().len(), limits::USER_CONVERSATIONS + 2);
        // A conversation without space leaves with the seq of the event that added it. Repeating that event does not
        // add it again.
        assert_eq!((home.one(change(&group(7), 1, false)), crowded(&home).len()), (ok(0), 1));
        assert_eq!(
            (home.one(change(&group(7), 1, false)), home.one(change(&group(7), 1, true))),
            (duplicate(0), duplicate(0))
        );
        assert!(query::has_left_list(&home.state, &app(), &user("u"), &group(7)).unwrap());
        assert_eq!((home.one(change(&group(9), 4, false)), crowded(&home).len()), (ok(0), 0));
        assert_eq!(query::listed(&home.state, &app(), &user("u")).unwrap().len(), limits::USER_CONVERSATIONS);
    }

    #[test]
    fn from_level_9_a_list_is_marked_above_its_slack_and_until_it_is_cut() {
        let mut home = Shard::default();
        let kept = limits::USER_CONVERSATIONS as u128;
        let longest = limits::LIST_CUT_ABOVE as u128;
        let mut is_marked_after = |numbers: std::ops::RangeInclusive<u128>, listed: bool| {
            home.entry(numbers.map(|n| change(&group(n), 1, listed)).collect());
            query::is_crowded(&home.state, &app(), &user("u")).unwrap()
        };
        assert!(!is_marked_after(1..=longest, true));
        assert!(is_marked_after(longest + 1..=longest + 1, true));
        assert!(is_marked_after(1..=longest - kept, false));
        assert!(!is_marked_after(longest..=longest, false));
    }

    #[test]
    fn the_pages_of_an_overlong_list_have_the_conversations_whose_unread_messages_are_summed_up() {
        let mut home = Shard::default();
        let count = limits::LISTED_AT_ONCE as u128 + 3;
        home.entry((1..=count).map(|n| change(&group(n), 1, true)).collect());
        let summed_up = query::shown_list(&home.state, &app(), &user("u")).unwrap();
        assert_eq!(summed_up, (4..=count).map(group).collect::<Vec<_>>());
        let (mut paged, more) = listed(&home.state, limits::USER_CONVERSATIONS);
        let rest = query::conversations(&home.state, &app(), &user("u"), paged.last(), 1_000).unwrap();
        assert!(more && !rest.more);
        paged.extend(rest.items);
        assert_eq!(paged, summed_up);
    }

    #[test]
    fn an_event_brings_its_conversation_back_into_the_lists_that_had_no_room() {
        let mut shard = Shard::default();
        let talk = private("desk", "first");
        shard.act("first", &talk, send(1, "hello?"));
        deliver(&mut shard);
        let listed = |shard: &Shard| query::listed(&shard.state, &app(), &user("desk")).unwrap();
        assert_eq!(shard.act("desk", &talk, Unlist { head: 0 }), duplicate(0), "something has happened since");
        assert_eq!(shard.act("eve", &talk, Unlist { head: 1 }), rejected(ErrorCode::NotAMember));
        for _ in 0..2 {
            assert_eq!(shard.act("desk", &talk, Unlist { head: 1 }), ok(0));
        }
        deliver(&mut shard);
        assert_eq!((listed(&shard), query::unlisted(&shard.state, &app(), &talk)), (vec![], Ok(vec![user("desk")])));
        shard.act("first", &talk, send(2, "still there?"));
        let events = deliver(&mut shard);
        assert!(matches!(&events[..], [Committed::ConversationListed { seq: 2, .. }]), "{events:?}");
        assert_eq!((listed(&shard), query::unlisted(&shard.state, &app(), &talk)), (vec![talk.clone()], Ok(vec![])));
        shard.act("first", &talk, send(3, "ah"));
        assert_eq!(shard.outbox(), [], "it is listed already");
    }

    #[test]
    fn a_user_who_leaves_a_group_is_not_brought_back_by_what_is_said_there() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["bob", "eve"]));
        deliver(&mut shard);
        shard.act("bob", &group(1), Unlist { head: 1 });
        shard.act("eve", &group(1), Unlist { head: 1 });
        shard.act("bob", &group(1), Leave);
        let expected = [(6, "bob".into(), 2, false), (7, "eve".into(), 2, true)];
        assert_eq!(shard.announced()[2..], expected);
        deliver(&mut shard);
        let listed = |name| query::listed(&shard.state, &app(), &user(name)).unwrap().len();
        assert_eq!((listed("bob"), listed("eve")), (0, 1));
    }

    #[test]
    fn delivered_items_go_once() {
        let mut shard = Shard::default();
        shard.act("alice", &group(1), create("g", &["bob", "carol"]));
        shard.act("alice", &private("alice", "bob"), send(1, "x"));
        assert_eq!(shard.outbox().iter().map(|(n, _)| *n).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
        assert_eq!(shard.one(Command::OutboxDelivered { through: 2 }), ok(0));
        assert_eq!(shard.one(Command::OutboxDelivered { through: 2 }), duplicate(0));
        assert_eq!(shard.outbox().iter().map(|(n, _)| *n).collect::<Vec<_>>(), [3, 4, 5]);
        assert_eq!(shard.one(Command::OutboxDelivered { through: u64::MAX }), ok(0));
        assert_eq!(shard.outbox(), []);
        shard.act("alice", &group(2), create("g", &[]));
        assert_eq!(shard.outbox()[0].0, 6, "numbers are never used again");
    }
}
