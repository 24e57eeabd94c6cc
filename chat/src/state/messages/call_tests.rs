use uuid::Uuid;

use super::*;
use crate::app::SYSTEM;
use crate::call::CallPhase;
use crate::command::{Command, ConversationCommand, Original, RetentionCommand};
use crate::event::SealedBody;
use crate::ids::ClientMsgId;
use crate::limits::{CALL_LEASE_MS, CALL_RING_MS};
use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, rejected, send, user};

/// The time of the entry that starts the call of [`ringing`].
const STARTED_MS: u64 = 1_000;
const ANSWER: CallCommand = CallCommand::Answer { seq: 1, seat: seat(2) };
const DECLINE: CallCommand = CallCommand::Decline { seq: 1, busy: false };
const BUSY: CallCommand = CallCommand::Decline { seq: 1, busy: true };
const END: CallCommand = CallCommand::End { seq: 1, lost: false };
const DUE: CallCommand = CallCommand::Due { seq: 1 };

const fn seat(number: u128) -> Seat {
    Seat(Uuid::from_u128(number))
}

fn talk() -> ConversationId {
    private("alice", "bob")
}

fn body() -> SealedBody {
    let (kind, bytes) = CallMode::new(true, false).plain_body();
    SealedBody { key_id: 1, kind, bytes }
}

fn start(number: u128) -> ConversationCommand {
    let client_msg_id = ClientMsgId(seat(number).0);
    ConversationCommand::Send { client_msg_id, digest: [0; 16], body: body(), relations: None }
}

fn of(actor: &str, command: CallCommand) -> Command {
    by(actor, &talk(), ConversationCommand::Call { command })
}

fn renewal(actor: &str, number: u128) -> Command {
    of(actor, CallCommand::Renew { seq: 1, seat: seat(number) })
}

fn original() -> Box<Original> {
    let author = user("alice");
    let client_msg_id = ClientMsgId(seat(1).0);
    let kind = body().kind;
    Box::new(Original { seq: 1, author, client_msg_id, time_ms: STARTED_MS, kind, fixed: false, window_ms: u64::MAX })
}

/// Alice calls Bob from seat 1.
fn ringing() -> Shard {
    let mut shard = Shard::default();
    assert_eq!(shard.act("alice", &talk(), start(1)), ok(1));
    shard
}

/// Bob has answered from seat 2, a second later.
fn active() -> Shard {
    let mut shard = ringing();
    assert_eq!(shard.one(of("bob", ANSWER)), ok(2));
    shard
}

fn stored(shard: &Shard, seq: u64) -> Option<StoredCall> {
    query::call(&shard.state, &app(), &talk(), seq).unwrap()
}

#[track_caller]
fn assert_ended(shard: &Shard, reason: CallEnd, duration_ms: Option<u64>) {
    let shown = stored(shard, 1).unwrap().progress.shown();
    assert_eq!((shown.reason, shown.duration_ms), (Some(reason), duration_ms));
    assert_eq!(query::next_call_due_ms(&shard.state), Ok(None));
    for name in ["alice", "bob"] {
        assert_eq!(query::open_calls(&shard.state, &app(), &user(name), 9), Ok(Vec::new()));
    }
}

#[test]
fn of_two_calls_at_once_the_first_rings_and_its_first_answer_wins() {
    let mut shard = Shard::default();
    let starts = [("alice", 1), ("bob", 5), ("alice", 1)].map(|(name, seat)| by(name, &talk(), start(seat)));
    assert_eq!(shard.entry(starts.into()).outcomes, [ok(1), rejected(ErrorCode::CallInProgress), duplicate(1)]);
    let open = OpenCall { conversation: talk(), seq: 1 };
    assert_eq!(query::open_calls(&shard.state, &app(), &user("bob"), 9), Ok(vec![open]));

    let answers = [ANSWER, CallCommand::Answer { seq: 1, seat: seat(3) }, DECLINE, ANSWER];
    let outcomes = shard.entry(answers.map(|command| of("bob", command)).into()).outcomes;
    assert_eq!(outcomes, [ok(2), rejected(ErrorCode::CallTaken), rejected(ErrorCode::CallTaken), duplicate(0)]);
    let call = stored(&shard, 1).unwrap();
    assert_eq!(call.other_seat(&user("alice"), seat(1)), Ok(seat(2)));
    assert_eq!(call.other_seat(&user("bob"), seat(2)), Ok(seat(1)));
    assert_eq!(call.other_seat(&user("bob"), seat(1)), Err(ErrorCode::CallTaken));
}

#[test]
fn each_way_to_end_has_its_reason_and_makes_room_for_the_next_call() {
    for (mut shard, actor, command, reason, duration_ms) in [
        (ringing(), "alice", END, CallEnd::Cancelled, None),
        (ringing(), SYSTEM, END, CallEnd::Cancelled, None),
        (ringing(), "bob", END, CallEnd::Declined, None),
        (ringing(), "bob", DECLINE, CallEnd::Declined, None),
        (ringing(), "bob", BUSY, CallEnd::Busy, None),
        (active(), "bob", END, CallEnd::Completed, Some(1_000)),
        (active(), "alice", CallCommand::End { seq: 1, lost: true }, CallEnd::Lost, Some(1_000)),
    ] {
        let head = shard.head(&talk());
        assert_eq!(shard.one(of(actor, command)), ok(head + 1));
        assert_ended(&shard, reason, duration_ms);
        assert_eq!(shard.act("bob", &talk(), start(7)), ok(head + 2));
        assert_eq!(shard.one(of(actor, command)), duplicate(0));
        assert_eq!(shard.one(of("bob", ANSWER)), rejected(ErrorCode::CallEnded));
        assert_eq!(shard.one(renewal("alice", 1)), rejected(ErrorCode::CallEnded));
    }
}

#[test]
fn a_refused_command_writes_nothing() {
    let mut shard = ringing();
    shard.act("alice", &group(1), create("g", &["bob"]));
    let client_msg_id = ClientMsgId(seat(9).0);
    let edit = ConversationCommand::Edit { original: original(), client_msg_id, digest: [0; 16], body: body() };
    for (command, code) in [
        (by("alice", &group(1), start(5)), ErrorCode::InvalidField),
        (by("alice", &private("alice", "alice"), start(5)), ErrorCode::InvalidField),
        (by("alice", &private("alice", SYSTEM), start(5)), ErrorCode::InvalidField),
        (by("alice", &talk(), edit), ErrorCode::InvalidField),
        (by("eve", &talk(), start(5)), ErrorCode::NotAMember),
        (of("eve", END), ErrorCode::NotAMember),
        (of("alice", ANSWER), ErrorCode::Forbidden),
        (of("alice", DECLINE), ErrorCode::Forbidden),
        (of(SYSTEM, ANSWER), ErrorCode::Forbidden),
        (of("bob", CallCommand::Answer { seq: 1, seat: seat(1) }), ErrorCode::CallTaken),
        (renewal("bob", 1), ErrorCode::CallTaken),
        (of("bob", CallCommand::End { seq: 2, lost: false }), ErrorCode::EventNotFound),
    ] {
        let delta = shard.entry(vec![command.clone()]);
        assert_eq!((delta.outcomes, delta.writes.len()), (vec![rejected(code)], 0), "{command:?}");
    }
}

#[test]
fn a_call_is_missed_when_its_time_is_over_whatever_the_caller_renews() {
    let mut shard = ringing();
    let over_ms = STARTED_MS + CALL_RING_MS;
    assert_eq!(shard.at(over_ms - 1, renewal("alice", 1)), duplicate(0));
    assert_eq!([over_ms - 1, over_ms].map(|now_ms| query::calls_due(&shard.state, now_ms, 9).unwrap().len()), [0, 1]);
    assert_eq!(shard.at(over_ms - 1, of(SYSTEM, DUE)), duplicate(0));
    assert_eq!(shard.at(over_ms, of("bob", ANSWER)), rejected(ErrorCode::CallEnded));
    assert_eq!(shard.at(over_ms, of(SYSTEM, DUE)), ok(2));
    assert_ended(&shard, CallEnd::Missed, None);
}

#[test]
fn a_call_is_lost_when_one_seat_is_silent_and_counts_until_both_were_seen() {
    for last in [of(SYSTEM, DUE), of("alice", END)] {
        let mut shard = active();
        assert_eq!(shard.at(62_000, renewal("bob", 2)), ok(0));
        assert_eq!(shard.at(3_000 + CALL_LEASE_MS, renewal("alice", 1)), ok(0));
        assert_eq!(shard.at(3_000 + CALL_LEASE_MS, of(SYSTEM, DUE)), duplicate(0), "the renewal came first");
        assert_eq!(shard.at(62_000 + CALL_LEASE_MS, last), ok(3));
        assert_ended(&shard, CallEnd::Lost, Some(60_000));
    }
}

#[test]
fn a_call_with_the_time_of_a_wrong_clock_ends_at_once() {
    let mut shard = Shard::default();
    shard.at(86_400_000, by("alice", &talk(), start(1)));
    assert_eq!(query::calls_due(&shard.state, 3_000, 9).unwrap().len(), 1);
    assert_eq!(shard.at(3_000, of(SYSTEM, DUE)), ok(2));
    assert_ended(&shard, CallEnd::Missed, None);
}

#[test]
fn a_block_an_erasure_and_a_recall_hang_up() {
    for (actor, command, next_call) in [
        ("bob", ConversationCommand::Block { on: true }, rejected(ErrorCode::NotAccepted)),
        ("bob", ConversationCommand::ForgetMember, rejected(ErrorCode::NotAccepted)),
        ("alice", ConversationCommand::Recall { original: original() }, ok(5)),
        (SYSTEM, ConversationCommand::Recall { original: original() }, ok(5)),
    ] {
        let mut shard = active();
        shard.act(actor, &talk(), command);
        assert_ended(&shard, CallEnd::Completed, Some(1_000));
        assert!(matches!(shard.inline(&talk(), 3), Event::CallChanged { target: 1, .. }));
        assert_eq!(shard.act("alice", &talk(), start(7)), next_call);
    }
}

#[test]
fn an_answer_reads_the_call_but_no_earlier_message() {
    let read = |shard: &Shard| query::member(&shard.state, &app(), &talk(), &user("bob")).unwrap().unwrap().read;
    let mut busy = ringing();
    busy.one(of("bob", BUSY));
    assert_eq!(read(&busy), 0);

    let mut shard = active();
    shard.one(of("alice", END));
    shard.act("alice", &talk(), start(7));
    shard.one(of("bob", CallCommand::Decline { seq: 4, busy: false }));
    assert_eq!(read(&shard), 5);
    shard.act("alice", &talk(), send(8, "please answer"));
    shard.act("alice", &talk(), start(9));
    assert_eq!(shard.one(of("bob", CallCommand::Answer { seq: 7, seat: seat(2) })), ok(8));
    assert_eq!(read(&shard), 5);
}

#[test]
fn retention_removes_calls_with_their_messages_and_lets_an_open_one_finish() {
    let mut shard = Shard::default();
    for seq in (1..80).step_by(2) {
        shard.act("alice", &talk(), start(u128::from(seq)));
        shard.one(of("alice", CallCommand::End { seq, lost: false }));
    }
    assert_eq!(shard.act("alice", &talk(), start(81)), ok(81));
    let kept = |shard: &Shard| {
        query::calls(&shard.state, &app(), &talk()).unwrap().into_iter().map(|(seq, _)| seq).collect::<Vec<_>>()
    };
    let trim = |oldest_seq| Command::Retention(RetentionCommand::Trim { app: app(), conversation: talk(), oldest_seq });
    shard.one(trim(79));
    assert_eq!(kept(&shard), [79, 81]);
    shard.one(trim(82));
    shard.one(of("bob", CallCommand::Answer { seq: 81, seat: seat(2) }));
    assert_eq!(stored(&shard, 81).unwrap().progress.phase(), CallPhase::Active);
    assert_eq!(shard.one(of("bob", CallCommand::End { seq: 81, lost: false })), ok(83));
    assert!(kept(&shard).is_empty());
}
