//! Tests of polls. The shard's clock advances by a second with each entry.

use uuid::Uuid;

use super::*;
use crate::command::ConversationCommand::{self, Ban, Block, ChangeGroup, Dissolve, ForgetMember, Leave, Mute};
use crate::command::{Command, Original, RetentionCommand};
use crate::event::{Life, SealedBody};
use crate::group::{GroupChange, Visibility};
use crate::ids::ClientMsgId;
use crate::poll::PollRules;
use crate::state::testing::{Shard, app, by, create, duplicate, group, join, ok, private, rejected, user};

const SIMPLE: PollRules = PollRules { options: 3, multiple: false, secret: false, vote_once: false, ends_in_ms: 0 };
/// The seq of the poll in [`team`].
const POLL: u64 = 2;

fn body(rules: PollRules) -> SealedBody {
    SealedBody { key_id: 1, kind: BodyKind::Poll(rules), bytes: "sealed".into() }
}

fn ask(rules: PollRules, relations: Option<Relations>) -> ConversationCommand {
    let client_msg_id = ClientMsgId(Uuid::from_u128(1));
    ConversationCommand::Send { client_msg_id, digest: [0; 16], body: body(rules), relations: relations.map(Box::new) }
}

/// A group of alice, in which bob has sent a poll at 2,000 ms.
fn team_with(poll: ConversationCommand) -> Shard {
    let mut shard = Shard::default();
    shard.act("alice", &group(1), create("Team", &["bob", "carol", "dave"]));
    assert_eq!(shard.act("bob", &group(1), poll), ok(POLL));
    shard
}

fn team(rules: PollRules) -> Shard {
    team_with(ask(rules, None))
}

fn original(rules: PollRules) -> Box<Original> {
    Box::new(Original {
        seq: POLL,
        author: user("bob"),
        client_msg_id: ClientMsgId(Uuid::from_u128(1)),
        time_ms: 2_000,
        kind: BodyKind::Poll(rules),
        fixed: false,
        window_ms: u64::MAX,
    })
}

fn choose(seq: u64, choices: &[u8]) -> ConversationCommand {
    ConversationCommand::Poll { command: PollCommand::Vote { seq, choices: choices.to_vec() } }
}

fn votes(shard: &mut Shard, voter: &str, choices: &[u8]) -> Outcome {
    shard.act(voter, &group(1), choose(POLL, choices))
}

fn closes(shard: &mut Shard, actor: &str) -> Outcome {
    shard.act(actor, &group(1), ConversationCommand::Poll { command: PollCommand::Close { seq: POLL } })
}

fn counted(shard: &Shard) -> (Vec<u64>, u64) {
    let tally = query::poll(&shard.state, &app(), &group(1), POLL).unwrap().unwrap().tally;
    (tally.counts, tally.voters)
}

fn named_voters(shard: &Shard) -> Vec<String> {
    let page = query::open_ballots(&shard.state, (&app(), &group(1)), POLL, None, 99).unwrap();
    page.items.into_iter().map(|(user, _)| user.to_string()).collect()
}

fn stored_ballots(shard: &Shard) -> usize {
    shard.state.scan(&key::ballots(&app(), &group(1), POLL), None, usize::MAX).unwrap().len()
}

/// Does what the shard's leader does. Returns the number of commands.
fn sweep(shard: &mut Shard) -> usize {
    let mut commands = 0;
    while let Some(due) = query::polls_due(&shard.state, shard.index * 1_000, 1).unwrap().pop() {
        let command = PollCommand::Due { seq: due.seq, at_ms: due.at_ms };
        let outcome = shard.act("system", &due.conversation, ConversationCommand::Poll { command });
        assert!(matches!(outcome, Outcome::Applied { duplicate: false, .. }), "{outcome:?}");
        commands += 1;
    }
    commands
}

#[test]
fn each_voter_counts_once_however_often_the_vote_is_repeated_or_changed() {
    let mut shard = team(SIMPLE);
    assert_eq!(votes(&mut shard, "alice", &[0]), ok(0));
    assert_eq!(votes(&mut shard, "alice", &[0]), duplicate(0));
    votes(&mut shard, "carol", &[0]);
    assert_eq!(votes(&mut shard, "alice", &[2]), ok(0));
    assert_eq!(shard.act("bob", &group(1), ask(SIMPLE, None)), duplicate(POLL));
    assert_eq!(counted(&shard), (vec![1, 0, 1], 2));
    assert_eq!((votes(&mut shard, "carol", &[]), votes(&mut shard, "carol", &[])), (ok(0), duplicate(0)));
    assert_eq!((counted(&shard), named_voters(&shard)), ((vec![0, 0, 1], 1), vec!["alice".to_owned()]));
    assert_eq!(shard.head(&group(1)), POLL, "a vote is no event");
}

#[test]
fn the_rules_decide_what_a_vote_may_be() {
    let mut shard = team(SIMPLE);
    for choices in [&[3][..], &[0, 1]] {
        assert_eq!(votes(&mut shard, "alice", choices), rejected(ErrorCode::InvalidField));
    }
    assert_eq!(shard.act("alice", &group(1), choose(1, &[0])), rejected(ErrorCode::EventNotFound));
    assert_eq!(votes(&mut shard, "eve", &[0]), rejected(ErrorCode::NotAMember));
    assert_eq!(votes(&mut shard, "system", &[0]), rejected(ErrorCode::Forbidden));

    let mut shard = team(PollRules { multiple: true, vote_once: true, ..SIMPLE });
    assert_eq!(votes(&mut shard, "alice", &[1, 1]), rejected(ErrorCode::InvalidField));
    assert_eq!(votes(&mut shard, "alice", &[2, 0]), ok(0));
    assert_eq!(votes(&mut shard, "alice", &[0, 2]), duplicate(0));
    for choices in [&[1][..], &[]] {
        assert_eq!(votes(&mut shard, "alice", choices), rejected(ErrorCode::AlreadyVoted));
    }
    assert_eq!(counted(&shard), (vec![1, 0, 1], 1));
}

#[test]
fn a_poll_is_for_all_members_and_is_never_edited() {
    let mut shard = team(SIMPLE);
    let for_some = Relations { only_to: vec![user("bob")], ..Relations::default() };
    assert_eq!(shard.act("alice", &group(1), ask(SIMPLE, Some(for_some))), rejected(ErrorCode::InvalidField));
    let burns = Relations { life: Life { expires_in_ms: None, burn: true }, ..Relations::default() };
    let talk = private("alice", "bob");
    assert_eq!(shard.act("alice", &talk, ask(SIMPLE, Some(burns))), rejected(ErrorCode::InvalidField));
    let client_msg_id = ClientMsgId(Uuid::from_u128(2));
    let edit =
        ConversationCommand::Edit { original: original(SIMPLE), client_msg_id, digest: [0; 16], body: body(SIMPLE) };
    assert_eq!(shard.act("bob", &group(1), edit), rejected(ErrorCode::InvalidField));
}

#[test]
fn its_author_a_moderator_or_the_app_closes_a_poll_once() {
    for closer in ["bob", "alice", "system"] {
        let mut shard = team(PollRules { ends_in_ms: 60_000, ..SIMPLE });
        votes(&mut shard, "carol", &[1]);
        assert_eq!(closes(&mut shard, "carol"), rejected(ErrorCode::Forbidden));
        assert_eq!((closes(&mut shard, closer), closes(&mut shard, closer)), (ok(3), duplicate(3)));
        let event = Event::PollClosed { target: POLL, by: Some(user(closer)), counts: vec![0, 1, 0], voters: 1 };
        assert_eq!(shard.inline(&group(1), 3), event);
        assert_eq!(votes(&mut shard, "carol", &[1]), duplicate(0), "a retry");
        assert_eq!(votes(&mut shard, "carol", &[2]), rejected(ErrorCode::PollClosed));
        assert_eq!(query::polls_due(&shard.state, u64::MAX, 9).unwrap(), []);
    }
}

#[test]
fn a_poll_takes_no_vote_after_its_time_even_before_the_event() {
    let mut shard = team(PollRules { ends_in_ms: 3_000, ..SIMPLE });
    let early = ConversationCommand::Poll { command: PollCommand::Due { seq: POLL, at_ms: 5_000 } };
    assert_eq!(shard.act("system", &group(1), early.clone()), rejected(ErrorCode::InvalidField));
    assert_eq!(votes(&mut shard, "carol", &[1]), ok(0));
    assert_eq!(votes(&mut shard, "dave", &[1]), rejected(ErrorCode::PollClosed));
    assert_eq!(sweep(&mut shard), 1);
    let event = Event::PollClosed { target: POLL, by: None, counts: vec![0, 1, 0], voters: 1 };
    assert_eq!(shard.inline(&group(1), 3), event);
    assert_eq!(shard.act("system", &group(1), early), duplicate(0), "a new leader repeats it");
}

#[test]
fn votes_stay_counted_after_a_leave_a_ban_and_an_erasure() {
    let mut shard = team(SIMPLE);
    for voter in ["bob", "carol", "dave"] {
        votes(&mut shard, voter, &[0]);
    }
    shard.act("carol", &group(1), Leave);
    shard.act("alice", &group(1), Ban { user: user("dave"), duration_ms: None });
    assert_eq!(votes(&mut shard, "dave", &[1]), rejected(ErrorCode::NotAMember));
    assert_eq!(named_voters(&shard), ["bob", "carol", "dave"]);
    shard.act("carol", &group(1), join());
    assert_eq!(votes(&mut shard, "carol", &[1]), ok(0));
    assert_eq!(counted(&shard), (vec![2, 1, 0], 3), "returning gives no second vote");

    shard.act("dave", &group(1), ForgetMember);
    shard.act("carol", &group(1), ForgetMember);
    assert_eq!((counted(&shard), stored_ballots(&shard)), ((vec![2, 1, 0], 3), 1));
}

#[test]
fn a_mute_of_one_member_stops_votes_and_a_mute_of_all_does_not() {
    let mut shard = team(SIMPLE);
    shard.act("alice", &group(1), ChangeGroup { change: GroupChange::MuteAll(true) });
    shard.act("alice", &group(1), Mute { user: user("dave"), duration_ms: None });
    assert_eq!(votes(&mut shard, "carol", &[0]), ok(0));
    assert_eq!(votes(&mut shard, "dave", &[0]), rejected(ErrorCode::Muted));
    shard.act("alice", &group(1), ChangeGroup { change: GroupChange::History(Visibility::SinceJoin) });
    shard.act("erin", &group(1), join());
    assert_eq!(votes(&mut shard, "erin", &[0]), rejected(ErrorCode::EventNotFound));
    shard.act("alice", &group(1), Dissolve);
    assert_eq!(votes(&mut shard, "carol", &[1]), rejected(ErrorCode::GroupDissolved));

    let talk = private("alice", "bob");
    shard.act("alice", &talk, ask(SIMPLE, None));
    assert_eq!(shard.act("bob", &talk, choose(1, &[0])), ok(0));
    shard.act("alice", &talk, Block { on: true });
    assert_eq!(shard.act("bob", &talk, choose(1, &[1])), rejected(ErrorCode::NotAccepted));
}

#[test]
fn a_secret_poll_names_no_voter() {
    let mut shard = team(PollRules { secret: true, ..SIMPLE });
    votes(&mut shard, "carol", &[1]);
    assert_eq!((counted(&shard), named_voters(&shard)), ((vec![0, 1, 0], 1), Vec::new()));
}

#[test]
fn recall_expiry_and_retention_delete_the_votes() {
    let rules = PollRules { ends_in_ms: 60_000, ..SIMPLE };
    let expires = Relations { life: Life { expires_in_ms: Some(2_000), burn: false }, ..Relations::default() };
    let conversation = group(1);
    let expire = RetentionCommand::Expire { app: app(), conversation: group(1), seq: POLL, at_ms: 4_000 };
    let trim = RetentionCommand::Trim { app: app(), conversation: group(1), oldest_seq: POLL + 1 };
    for (removal, code) in [
        (
            by("bob", &conversation, ConversationCommand::Recall { original: original(rules) }),
            ErrorCode::MessageRecalled,
        ),
        (Command::Retention(expire), ErrorCode::MessageRecalled),
        (Command::Retention(trim), ErrorCode::EventNotFound),
    ] {
        let mut shard = team_with(ask(rules, Some(expires.clone())));
        assert_eq!(votes(&mut shard, "carol", &[1]), ok(0));
        assert_eq!(votes(&mut shard, "dave", &[1]), rejected(ErrorCode::MessageRecalled), "it has expired");
        shard.one(removal);
        assert_eq!(votes(&mut shard, "dave", &[1]), rejected(code));
        assert_eq!(named_voters(&shard), [""; 0]);
        assert_eq!((sweep(&mut shard), stored_ballots(&shard)), (1, 0));
        assert_eq!(query::polls(&shard.state, &app(), &conversation, u64::MAX).unwrap(), []);
        assert_eq!(query::polls_due(&shard.state, u64::MAX, 9).unwrap(), []);
    }
}

#[test]
fn in_a_large_group_a_vote_writes_two_records_and_few_votes_reach_all_members() {
    let mut shard = team(SIMPLE);
    let voters: Vec<String> = (0..1_100).map(|number| format!("voter-{number}")).collect();
    shard.entry(voters.iter().map(|voter| by(voter, &group(1), join())).collect());
    let mut sent_to_all = 0;
    for voter in &voters {
        let delta = shard.entry(vec![by(voter, &group(1), choose(POLL, &[0]))]);
        let [Committed::Voted(vote)] = &delta.events[..] else { panic!("{:?}", delta.events) };
        assert_eq!(delta.writes.len(), 2);
        sent_to_all += usize::from(vote.to_all);
    }
    assert_eq!((counted(&shard), sent_to_all), ((vec![1_100, 0, 0], 1_100), 64));
    shard.act("bob", &group(1), ConversationCommand::Recall { original: original(SIMPLE) });
    assert_eq!((sweep(&mut shard), stored_ballots(&shard)), (3, 0));
}
