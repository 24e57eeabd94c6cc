use super::*;
use crate::command::{Command, EntryBatch, ListChange, UserCommand};
use crate::state::query;
use crate::state::testing::{CountedView, Shard, app, duplicate, group, ok, rejected, user};
use crate::user::{ContactState, Strangers};

fn alice(command: UserCommand) -> Command {
    Command::User { app: app(), user: user("alice"), command }
}

fn profile(name: &str) -> Command {
    alice(UserCommand::SetProfile { profile: Profile { name: SealedText::new(name), ..Profile::default() } })
}

fn marks(n: u128, change: MarksChange) -> Command {
    alice(UserCommand::Mark { conversation: group(n), change })
}

fn list(shard: &mut Shard, n: u128) {
    let change = ListChange { app: app(), user: user("alice"), conversation: group(n), seq: 1, listed: true };
    shard.one(Command::ListChanges { changes: vec![change] });
}

fn news(peer: &str, stamp: u64, state: Option<ContactState>, blocked_ms: Option<u64>) -> Command {
    let contact = state.map(|state| Contact {
        state,
        since_ms: stamp,
        text: SealedText::default(),
        remark: SealedText::default(),
        tags: Vec::new(),
    });
    let news = PairNews { app: app(), user: user("alice"), peer: user(peer), stamp, contact, blocked_ms };
    Command::PairNews { news: vec![news] }
}

fn pinned(pinned: bool) -> MarksChange {
    MarksChange { pinned: Some(pinned), ..MarksChange::default() }
}

fn items(shard: &Shard, after: u64, limit: usize) -> query::Items {
    query::items(&shard.state, &app(), &user("alice"), after, limit).unwrap()
}

#[test]
fn what_changed_since_a_version_is_told_once_each_as_it_is_now() {
    let mut shard = Shard::default();
    list(&mut shard, 1);
    assert_eq!(shard.one(profile("A")), ok(0));
    assert_eq!(shard.one(marks(1, pinned(true))), ok(0));
    assert_eq!(shard.one(profile("Alice")), ok(0));
    assert_eq!(shard.one(profile("Alice")), duplicate(0), "the same is no change");
    let all = items(&shard, 0, 10);
    assert_eq!(all.items.iter().map(|item| item.version).collect::<Vec<_>>(), [2, 3]);
    assert_eq!((all.version, all.more, all.reset), (3, false, false));
    assert_eq!(items(&shard, 2, 10).items.len(), 1);
    assert_eq!(shard.one(marks(1, pinned(false))), ok(0));
    let changed = items(&shard, 3, 10);
    assert_eq!(
        changed.items,
        [Item { version: 4, key: ItemKey::Marks(group(1)), value: None }],
        "including removed items"
    );
    let page = items(&shard, 0, 1);
    assert_eq!((page.version, page.more), (3, true));
    assert_eq!(items(&shard, page.version, 1).version, 4);
    assert!(items(&shard, 9, 10).reset, "a version from another life");
}

#[test]
fn marks_are_of_conversations_in_the_list_and_each_is_set_on_its_own() {
    let mut shard = Shard::default();
    assert_eq!(shard.one(marks(1, pinned(true))), rejected(ErrorCode::NotAMember));
    list(&mut shard, 1);
    shard.one(marks(1, MarksChange { draft: Some(SealedText::new("half a")), ..MarksChange::default() }));
    shard.one(marks(1, MarksChange { muted_until_ms: Some(9), ..pinned(true) }));
    let value = query::item(&shard.state, &app(), &user("alice"), &ItemKey::Marks(group(1))).unwrap();
    let expected = Marks { pinned: true, muted_until_ms: 9, unread: false, draft: SealedText::new("half a") };
    assert_eq!(value, Some(ItemValue::Marks(expected)));
    let long = Some(SealedText::new("x".repeat(2 * limits::DRAFT_BYTES)));
    assert_eq!(
        shard.one(marks(1, MarksChange { draft: long, ..MarksChange::default() })),
        rejected(ErrorCode::InvalidField)
    );
}

#[test]
fn news_of_a_pair_count_in_their_order_and_keep_the_users_own_words() {
    let mut shard = Shard::default();
    let describe = |remark: &str| {
        let user = user("bob");
        let remark = SealedText::new(remark);
        alice(UserCommand::DescribeContact { user, remark, tags: vec![SealedText::new("work")] })
    };
    assert_eq!(shard.one(describe("Bobby")), rejected(ErrorCode::UserNotFound));
    assert_eq!(shard.one(news("bob", 1, Some(ContactState::Asking), None)), ok(0));
    assert_eq!(shard.one(describe("Bobby")), ok(0));
    assert_eq!(shard.one(news("bob", 3, Some(ContactState::Contact), Some(7))), ok(0));
    assert_eq!(shard.one(news("bob", 2, None, None)), duplicate(0), "it comes too late");
    assert_eq!(shard.one(news("bob", 3, Some(ContactState::Contact), Some(7))), duplicate(0));
    let Some(ItemValue::Contact(contact)) =
        query::item(&shard.state, &app(), &user("alice"), &ItemKey::Contact(user("bob"))).unwrap()
    else {
        panic!("no contact")
    };
    assert_eq!((contact.state, contact.remark.as_str()), (ContactState::Contact, "Bobby"));
    assert_eq!(shard.one(news("bob", 4, None, None)), ok(0));
    let values: Vec<_> = items(&shard, 0, 10).items.into_iter().map(|item| item.value).collect();
    assert_eq!(values, [None, None], "neither contact nor blocked");
}

#[test]
fn the_longest_removed_makes_room_and_who_is_behind_it_begins_anew() {
    let mut shard = Shard::default();
    for n in 0..limits::USER_ITEMS {
        shard.one(news(&format!("u{n}"), 1, Some(ContactState::Asking), None));
    }
    assert_eq!(shard.one(news("late", 1, Some(ContactState::Asking), None)), duplicate(0), "no room");
    assert_eq!(shard.one(profile("A")), rejected(ErrorCode::LimitReached));
    shard.one(news("u700", 2, None, None));
    let told = items(&shard, 0, 1_000_000).version;
    assert_eq!(shard.one(profile("A")), ok(0));
    assert!(!items(&shard, told, 10).reset, "a device that knows of the removal continues");
    assert!(items(&shard, told - 1, 10).reset);
    assert_eq!(
        shard.one(alice(UserCommand::SetSettings { settings: UserSettings { strangers: Strangers::MayAsk } })),
        rejected(ErrorCode::LimitReached)
    );
}

#[test]
fn a_desk_archives_for_years_and_a_full_account_still_blocks() {
    use crate::arrangement::{ArrangeCommand, ArrangementChange, Shelf};

    let archive = |n: u128| {
        let change = ArrangementChange { shelf: Some(Shelf::Archive), returns_after: Some(1), folders: None };
        alice(UserCommand::Arrange { command: ArrangeCommand::Conversation { conversation: group(n), change } })
    };
    let serve = |shard: &mut Shard, n: u128| {
        list(shard, n);
        let archived = shard.one(archive(n));
        let change = ListChange { app: app(), user: user("alice"), conversation: group(n), seq: 2, listed: false };
        shard.one(Command::ListChanges { changes: vec![change] });
        archived
    };
    let limit = limits::USER_ITEMS as u128;
    let mut shard = Shard::at_level(8);
    (0..limit).for_each(|n| assert_eq!(serve(&mut shard, n), ok(0)));
    assert_eq!(serve(&mut shard, limit), rejected(ErrorCode::LimitReached));
    shard.one(Command::Upgrade { level: since::ITEMS_MAKE_ROOM });
    (limit + 1..2 * limit + 100).for_each(|n| assert_eq!(serve(&mut shard, n), ok(0), "{n}"));
    assert!(query::arrangements(&shard.state, &app(), &user("alice")).unwrap().is_empty());

    list(&mut shard, 3 * limit);
    assert_eq!(shard.one(archive(3 * limit)), ok(0));
    let entry = ListChange { app: app(), user: user("alice"), conversation: group(3 * limit), seq: 0, listed: false };
    assert_eq!(shard.one(Command::ListsRestored { entries: vec![entry] }), ok(0));
    assert!(query::arrangements(&shard.state, &app(), &user("alice")).unwrap().is_empty(), "a restore has left one");

    let mut shard = full_account();
    assert_eq!(shard.one(news("pest", 1, None, Some(7))), ok(0));
    assert_eq!(shard.one(profile("A")), rejected(ErrorCode::LimitReached));
}

#[test]
fn a_full_account_neither_refuses_nor_makes_room_by_reading_all_items() {
    let mut shard = Shard::default();
    for n in 0..limits::USER_ITEMS {
        shard.one(news(&format!("u{n}"), 1, Some(ContactState::Asking), None));
    }
    for outcome in [rejected(ErrorCode::LimitReached), ok(0)] {
        let view = CountedView(&shard.state, 0.into());
        let Ok(delta) = crate::state::apply(&view, 20_000, &EntryBatch { time_ms: 1, commands: vec![profile("A")] });
        assert_eq!(delta.outcomes, [outcome]);
        assert!(view.1.get() <= 2 * FORGET_STEP, "{} records", view.1.get());
        shard.one(news("u700", 2, None, None));
    }
}

/// An account at its limit, whose first pages all lie before a forgotten removal.
fn full_account() -> Shard {
    let mut shard = Shard::default();
    for n in 0..limits::USER_ITEMS {
        shard.one(news(&format!("u{n}"), 1, Some(ContactState::Asking), None));
    }
    replace_contact(&mut shard, 700);
    shard
}

/// The new contact makes the account forget that the old one was removed.
fn replace_contact(shard: &mut Shard, n: usize) {
    shard.one(news(&format!("u{n}"), 2, None, None));
    shard.one(news(&format!("new{n}"), 1, Some(ContactState::Asking), None));
}

/// Pages as a client does. Returns the number of its items, and the last version.
fn list_all(shard: &mut Shard, mut after: u64, mut between_pages: impl FnMut(&mut Shard, usize)) -> (usize, u64) {
    let mut pages = query::ItemPages::default();
    let mut count = 0;
    for number in 0..=limits::USER_ITEMS / limits::ITEMS_PAGE + 1 {
        let page = pages.read(&shard.state, &app(), &user("alice"), after, limits::ITEMS_PAGE).unwrap();
        assert_eq!(page.reset, number == 0 && after > 0);
        count += page.items.len();
        after = page.version;
        if !page.more {
            return (count, after);
        }
        between_pages(shard, number);
    }
    panic!("the listing does not end");
}

#[test]
fn the_listing_of_a_full_account_ends_from_nothing_and_from_an_outdated_version() {
    let mut shard = full_account();
    for after in [0, 1, limits::ITEMS_PAGE as u64] {
        let (count, version) = list_all(&mut shard, after, |_, _| {});
        assert_eq!(count, limits::USER_ITEMS);
        let next = items(&shard, version, 10);
        assert!(next.items.is_empty() && !next.reset);
    }
}

#[test]
fn a_listing_ends_while_removals_are_forgotten_and_the_next_one_begins_anew() {
    let mut shard = full_account();
    let (_, version) = list_all(&mut shard, 0, replace_contact);
    assert!(items(&shard, version, 10).reset, "the client still has contacts that were removed");
}

#[test]
fn erasure_and_hold_find_every_contact_of_a_full_account() {
    let shard = full_account();
    assert_eq!(query::all_items(&shard.state, &app(), &user("alice")).unwrap().count(), limits::USER_ITEMS);
    assert_eq!(query::all_items(&shard.state, &app(), &user("alic")).unwrap().count(), 0);
    let held = crate::state::hold::conversations_of(&shard.state, &app(), &user("alice")).unwrap();
    assert_eq!(held.len(), limits::USER_ITEMS);
}
