use uuid::Uuid;

use crate::command::ConversationCommand::{
    Ban, ChangeGroup, Dissolve, ForgetMember, Hold, Invite, Leave, Mute, Report, SetLive, SetRole,
};
use crate::command::{Command, ConversationCommand};
use crate::errors::ErrorCode;
use crate::group::{GroupChange, GroupKind, JoinMode, Role, Visibility};
use crate::ids::{ConversationId, GroupId};
use crate::live::{LIVE_ATTRIBUTE, is_for_viewers, rate_change};
use crate::sealed::SealedText;
use crate::state::query;
use crate::state::record::LiveRoom;
use crate::state::testing::{Shard, answer, app, by, create, duplicate, join, ok, rejected, send, user, users};

const SALE: GroupId = GroupId(Uuid::from_u128(1));
const ROOM: &ConversationId = &ConversationId::Group(SALE);

/// The room of sue, with two events.
fn live() -> Shard {
    let mut shard = Shard::default();
    shard.act("sue", ROOM, create("Sale", &["max"]));
    assert_eq!(shard.act("sue", ROOM, SetLive { rate: Some(20) }), ok(2));
    shard
}

fn is_writer(shard: &Shard, name: &str) -> bool {
    query::is_live_writer(&shard.state, &app(), ROOM, &user(name)).unwrap()
}

fn members(shard: &Shard) -> u64 {
    let counted = query::conversation(&shard.state, &app(), ROOM).unwrap().unwrap().members;
    assert_eq!(query::members(&shard.state, &app(), ROOM, None, 1_000_000).unwrap().items.len() as u64, counted);
    counted
}

fn is_listed(shard: &mut Shard, name: &str) -> bool {
    let changes = shard.outbox().into_iter().map(|(_, change)| change).collect();
    shard.one(Command::ListChanges { changes });
    query::listed(&shard.state, &app(), &user(name)).unwrap().contains(ROOM)
}

/// Returns whether the viewer may send and moderate.
fn rights(shard: &Shard, name: Option<&str>) -> Result<(bool, bool), ErrorCode> {
    let room = query::watched_room(&shard.state, &app(), SALE, name.map(user).as_ref(), 0).unwrap()?;
    Ok((room.may_send, room.may_moderate))
}

#[test]
fn only_the_owner_of_an_open_group_makes_it_live() {
    let mut shard = live();
    let room = |shard: &Shard| query::live_room(&shard.state, &app(), ROOM).unwrap();
    let close = || ChangeGroup { change: GroupChange::Join(JoinMode::Invite) };
    let forged = GroupChange::Attribute { key: LIVE_ATTRIBUTE.to_owned(), value: None };
    assert_eq!(shard.act("sue", ROOM, ChangeGroup { change: forged }), rejected(ErrorCode::InvalidField));
    assert_eq!(shard.act("max", ROOM, SetLive { rate: None }), rejected(ErrorCode::Forbidden));
    assert_eq!(shard.act("sue", ROOM, SetLive { rate: Some(0) }), rejected(ErrorCode::InvalidField));
    assert_eq!(shard.act("sue", ROOM, close()), rejected(ErrorCode::LiveNeedsOpenGroup));
    assert_eq!(shard.act("sue", ROOM, SetLive { rate: Some(20) }), duplicate(0));
    assert_eq!(shard.act("sue", ROOM, SetLive { rate: Some(5) }), ok(3));
    assert_eq!(room(&shard), Some(LiveRoom { rate: 5, from_seq: 2 }));

    assert_eq!(shard.act("sue", ROOM, SetLive { rate: None }), ok(4));
    assert_eq!([1, 3, 4].map(|seq| rate_change(&shard.inline(ROOM, seq))), [None, Some(Some(5)), Some(None)]);
    assert_eq!(shard.act("bob", ROOM, send(1, "hi")), rejected(ErrorCode::NotAMember));
    assert_eq!(shard.act("sue", ROOM, close()), ok(5));
    assert_eq!(shard.act("sue", ROOM, SetLive { rate: Some(5) }), rejected(ErrorCode::LiveNeedsOpenGroup));

    shard.act("sue", ROOM, ChangeGroup { change: GroupChange::Join(JoinMode::Open) });
    shard.act("sue", ROOM, SetLive { rate: Some(5) });
    assert_eq!(room(&shard), Some(LiveRoom { rate: 5, from_seq: 7 }));
    shard.act("sue", ROOM, Dissolve);
    assert_eq!((room(&shard), rights(&shard, None)), (None, Err(ErrorCode::NotLive)));
}

#[test]
fn a_first_message_makes_an_unlisted_member_and_an_erasure_finds_reporters_too() {
    let mut shard = live();
    shard.act("sue", ROOM, ChangeGroup { change: GroupChange::History(Visibility::SinceJoin) });
    assert_eq!(shard.act("sue", ROOM, send(1, "welcome")), ok(4));
    assert_eq!(shard.act("bob", ROOM, answer(1, "hi", 4)), ok(5));
    assert_eq!(shard.act("bob", ROOM, answer(1, "hi", 4)), duplicate(5));
    assert_eq!(shard.act("eve", ROOM, Report { seq: 5, text: SealedText::default() }), ok(0));
    let ConversationCommand::Send { client_msg_id, digest, body, relations } = send(1, "rude") else { panic!() };
    assert_eq!(shard.act("ian", ROOM, Hold { client_msg_id, digest, body, relations, filter: "f".into() }), ok(0));
    assert_eq!((shard.head(ROOM), members(&shard)), (5, 4));
    for name in ["bob", "eve", "ian"] {
        assert!(is_writer(&shard, name) == (name != "eve") && !is_listed(&mut shard, name));
        assert!(query::conversations_that_know(&shard.state, &app(), &user(name)).unwrap().contains(ROOM));
        shard.act(name, ROOM, ForgetMember);
        assert!(!is_writer(&shard, name));
    }
    assert_eq!(members(&shard), 2);
}

#[test]
fn moderation_applies_from_the_first_message_and_a_refusal_writes_nothing() {
    let mut shard = live();
    shard.act("sue", ROOM, Ban { user: user("eve"), duration_ms: None });
    assert!(!is_for_viewers(&shard.inline(ROOM, 3)));
    shard.act("sue", ROOM, ChangeGroup { change: GroupChange::SlowModeMs(60_000) });
    assert_eq!(shard.act("bob", ROOM, send(1, "hi")), ok(5));
    assert_eq!(shard.act("bob", ROOM, send(2, "hi")), rejected(ErrorCode::SlowMode));
    shard.act("sue", ROOM, Mute { user: user("bob"), duration_ms: None });
    shard.act("bob", ROOM, Leave);

    let delta = shard.entry(vec![
        by("eve", ROOM, send(1, "hi")),
        by("bob", ROOM, send(3, "hi")),
        by("ian", ROOM, answer(1, "hi", 99)),
        by("ian", ROOM, Leave),
    ]);
    let codes = [ErrorCode::Banned, ErrorCode::Muted, ErrorCode::EventNotFound, ErrorCode::NotAMember];
    assert_eq!(delta.outcomes, codes.map(rejected));
    assert!(delta.writes.is_empty());
    let foreseen = |name| query::count_recipients(&shard.state, (&app(), ROOM), &user(name), true, 0).unwrap();
    assert_eq!(["eve", "bob", "ian"].map(foreseen), [Err(ErrorCode::Banned), Err(ErrorCode::Muted), Ok(2)]);
    assert_eq!(
        [None, Some("ian"), Some("sue"), Some("eve")].map(|name| rights(&shard, name)),
        [Ok((false, false)), Ok((true, false)), Ok((true, true)), Err(ErrorCode::Banned)]
    );
}

#[test]
fn a_writer_gets_the_room_listed_by_joining_an_invitation_or_a_role() {
    let mut shard = live();
    let writers = ["bob", "eve", "ian"];
    shard.entry(writers.map(|name| by(name, ROOM, send(1, "hi"))).to_vec());
    shard.act("sue", ROOM, Mute { user: user("bob"), duration_ms: None });
    shard.act("bob", ROOM, join());
    shard.act("sue", ROOM, Invite { users: users(&["eve"]) });
    shard.act("sue", ROOM, SetRole { user: user("ian"), role: Role::Admin });
    assert!(writers.iter().all(|name| is_listed(&mut shard, name) && !is_writer(&shard, name)));
    assert_eq!(members(&shard), 5);
    assert_eq!(shard.act("bob", ROOM, send(2, "hi")), rejected(ErrorCode::Muted));
}

#[test]
fn leaving_does_not_shorten_the_wait_of_slow_mode() {
    let mut shard = live();
    shard.act("sue", ROOM, ChangeGroup { change: GroupChange::SlowModeMs(60_000) });
    assert_eq!(shard.act("bob", ROOM, send(1, "hi")), ok(4));
    assert_eq!(shard.act("bob", ROOM, Leave), ok(5));
    assert_eq!(shard.act("bob", ROOM, send(2, "hi")), rejected(ErrorCode::Muted));
}

#[test]
fn the_audience_does_not_inherit_the_room_of_an_erased_owner() {
    for (rate, role_of_max) in [(Some(20), Role::Member), (None, Role::Owner)] {
        // Later levels are told the heir.
        let mut shard = Shard::at_level(8);
        shard.act("sue", ROOM, create("Sale", &["max"]));
        shard.act("sue", ROOM, SetLive { rate: Some(20) });
        shard.act("bob", ROOM, send(1, "hi"));
        shard.act("sue", ROOM, SetLive { rate });
        shard.act("sue", ROOM, ForgetMember);
        let roles = ["bob", "max"].map(|name| query::role(&shard.state, &app(), ROOM, &user(name)).unwrap());
        assert_eq!(roles, [Some(Role::Member), Some(role_of_max)]);
    }
}

#[test]
fn a_live_room_has_no_limit_of_members() {
    let mut shard = live();
    let most = GroupKind::Public.members_max();
    for number in 0..most {
        shard.act(&format!("u{number}"), ROOM, send(1, "hi"));
    }
    shard.act("sue", ROOM, Invite { users: users(&["eve"]) });
    assert_eq!(members(&shard), most + 3);
}
