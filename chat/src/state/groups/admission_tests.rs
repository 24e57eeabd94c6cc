use crate::command::ConversationCommand::{self, *};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Role;
use crate::group::{GroupChange, GroupKind, JoinMode};
use crate::sealed::SealedText;
use crate::state::groups::members::WRITERS_AT_ONCE;
use crate::state::query;
use crate::state::testing::{Shard, app, group, join, rejected, send, user, users};

fn link(code: u8) -> ConversationCommand {
    AddInvite { code: [code; 32], life_ms: 600_000, uses: 9 }
}

fn by_link(code: u8) -> ConversationCommand {
    Join { invite: Some([code; 32]), text: SealedText::default() }
}

fn is_done(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::Applied { .. })
}

fn is_member(shard: &Shard, name: &str) -> bool {
    query::member(&shard.state, &app(), &group(1), &user(name)).unwrap().is_some()
}

/// A private group in which the owner has made link 1, and eve link 2.
fn team(mut shard: Shard) -> Shard {
    shard.act("owner", &group(1), CreateGroup { name: "Team".into(), members: users(&["eve"]), kind: GroupKind::Work });
    assert!(is_done(shard.act("owner", &group(1), link(1))) && is_done(shard.act("eve", &group(1), link(2))));
    shard
}

fn losses() -> [(&'static str, ConversationCommand); 4] {
    let eve = || user("eve");
    [
        ("eve", Leave),
        ("owner", Kick { user: eve() }),
        ("owner", Ban { user: eve(), duration_ms: None }),
        ("owner", Ban { user: eve(), duration_ms: Some(1) }),
    ]
}

#[test]
fn each_way_in_crossed_with_each_loss_of_access() {
    // For each loss: whether eve returns by the owner's old link, by a new one, and when the owner adds her.
    let expected = [[true, true, true], [false, true, true], [false, false, false], [false, true, true]];
    for ((actor, loss), expected) in losses().into_iter().zip(expected) {
        let after_loss = |who: &str, way: ConversationCommand| {
            let mut shard = team(Shard::default());
            assert!(is_done(shard.act(actor, &group(1), loss.clone())));
            shard.act("owner", &group(1), link(3));
            is_done(shard.act(who, &group(1), way))
        };
        let add = || Invite { users: users(&["eve"]) };
        assert_eq!(
            [("eve", by_link(1)), ("eve", by_link(3)), ("owner", add())].map(|(who, way)| after_loss(who, way)),
            expected,
            "{loss:?}"
        );
        assert!(!after_loss("eve", by_link(2)) && !after_loss("dave", by_link(2)), "{loss:?}: her own link");
        assert!(after_loss("dave", by_link(1)), "{loss:?}: the owner's link works for others");
    }
}

#[test]
fn a_link_works_only_while_its_maker_may_add_members() {
    let mut shard = Shard::default();
    shard.act(
        "owner",
        &group(1),
        CreateGroup { name: "News".into(), members: users(&["eve"]), kind: GroupKind::Channel },
    );
    shard.act("owner", &group(1), SetRole { user: user("eve"), role: Role::Admin });
    assert!(is_done(shard.act("eve", &group(1), link(2))));
    shard.act("owner", &group(1), SetRole { user: user("eve"), role: Role::Member });
    assert_eq!(shard.act("dave", &group(1), by_link(2)), rejected(ErrorCode::InviteInvalid));
}

#[test]
fn a_link_rests_while_its_maker_is_muted_and_does_not_outlast_a_ban_after_leaving() {
    let mut shard = team(Shard::default());
    shard.act("owner", &group(1), Mute { user: user("eve"), duration_ms: None });
    assert_eq!(shard.act("dave", &group(1), by_link(2)), rejected(ErrorCode::InviteInvalid));
    shard.act("owner", &group(1), Unmute { user: user("eve") });
    assert!(is_done(shard.act("dave", &group(1), by_link(2))));
    shard.act("eve", &group(1), Leave);
    shard.act("owner", &group(1), Ban { user: user("eve"), duration_ms: Some(1) });
    assert_eq!(shard.act("eve", &group(1), by_link(1)), rejected(ErrorCode::InviteInvalid));
}

#[test]
fn a_log_of_level_7_applies_as_before() {
    let mut shard = team(Shard::at_level(7));
    shard.act("owner", &group(1), Kick { user: user("eve") });
    assert!(is_done(shard.act("dave", &group(1), by_link(2))) && is_done(shard.act("eve", &group(1), by_link(1))));
}

#[test]
fn a_report_makes_no_member_and_writers_leave_when_the_room_closes() {
    let mut shard = Shard::default();
    let room = group(1);
    shard.act("owner", &room, CreateGroup { name: "Stage".into(), members: Vec::new(), kind: GroupKind::Work });
    let set_join = |mode| ChangeGroup { change: GroupChange::Join(mode) };
    shard.act("owner", &room, set_join(JoinMode::Open));
    assert!(is_done(shard.act("owner", &room, SetLive { rate: Some(10) })));
    let Outcome::Applied { seq, .. } = shard.act("owner", &room, send(1, "hello")) else { panic!("no message") };
    assert!(
        is_done(shard.act("zed", &room, Report { seq, text: SealedText::new("why") })) && !is_member(&shard, "zed")
    );

    let writers: Vec<String> = (0..=WRITERS_AT_ONCE).map(|number| format!("writer{number}")).collect();
    assert!(writers.iter().all(|name| is_done(shard.act(name, &room, send(2, "hi")))));
    assert_eq!(shard.act("writer0", &room, link(1)), rejected(ErrorCode::Forbidden));
    assert_eq!(shard.act("writer0", &room, Invite { users: users(&["dave"]) }), rejected(ErrorCode::Forbidden));
    shard.act("fan", &room, send(3, "hi"));
    shard.act("fan", &room, join());
    shard.act("owner", &room, SetLive { rate: None });
    assert_eq!(shard.act("owner", &room, set_join(JoinMode::Invite)), rejected(ErrorCode::Overloaded));
    assert!(is_done(shard.act("owner", &room, set_join(JoinMode::Invite))));
    assert!(is_member(&shard, "fan") && !writers.iter().any(|name| is_member(&shard, name)));
    assert_eq!(query::conversation(&shard.state, &app(), &room).unwrap().unwrap().members, 2);
}
