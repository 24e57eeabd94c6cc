use uuid::Uuid;

use crate::command::{Command, ConversationCommand, EntryBatch, Original, Outcome, UserCommand};
use crate::erasure::ErasureStep;
use crate::errors::ErrorCode;
use crate::event::BodyKind;
use crate::ids::ClientMsgId;
use crate::later::{LaterCommand, LaterStage};
use crate::limits;
use crate::sealed::SealedText;
use crate::state::query;
use crate::state::testing::{Shard, app, by, duplicate, ok, private, rejected, send, user};

const SENDING: LaterStage = LaterStage::Sending { since_ms: 50 };

fn id(number: u128) -> ClientMsgId {
    ClientMsgId(Uuid::from_u128(number))
}

fn of_user(name: &str, command: UserCommand) -> Command {
    Command::User { app: app(), user: user(name), command }
}

fn of(name: &str, command: LaterCommand) -> Command {
    of_user(name, UserCommand::Later { command })
}

fn home() -> Shard {
    let mut home = Shard::default();
    for name in ["alice", "bob"] {
        home.one(of_user(name, UserCommand::CreateAccount { password: None }));
    }
    home
}

fn set_as(number: u128, at_ms: u64, from_backend: bool, replace: bool) -> LaterCommand {
    LaterCommand::Set { id: id(number), at_ms, content: SealedText::new("sealed"), from_backend, replace }
}

fn add(number: u128, at_ms: u64) -> LaterCommand {
    set_as(number, at_ms, false, false)
}

fn replace(number: u128, at_ms: u64) -> LaterCommand {
    set_as(number, at_ms, false, true)
}

fn withdraw(number: u128, from_backend: bool) -> LaterCommand {
    LaterCommand::Withdraw { id: id(number), from_backend }
}

fn advance(version: u64, stage: LaterStage, due_ms: u64) -> Command {
    of("alice", LaterCommand::Advance { id: id(1), version, stage, due_ms })
}

/// The version of alice's first item.
fn version(home: &Shard) -> u64 {
    query::later_item(&home.state, &app(), &user("alice"), id(1)).unwrap().unwrap().version
}

fn due(home: &Shard) -> Vec<(u64, u128)> {
    query::later_due(&home.state, 10).unwrap().iter().map(|due| (due.due_ms, due.id.0.as_u128())).collect()
}

#[test]
fn items_are_due_in_the_order_of_their_times_and_each_user_sees_their_own() {
    let mut home = home();
    for (name, number, at_ms) in [("alice", 3, 50), ("bob", 2, 50), ("alice", 1, 300)] {
        assert_eq!(home.one(of(name, add(number, at_ms))), ok(0));
    }
    assert_eq!(home.one(of("alice", add(1, 7))), duplicate(0));
    assert_eq!(due(&home), [(50, 2), (50, 3), (300, 1)]);
    assert_eq!(home.one(of("alice", replace(1, 7))), ok(0));
    assert_eq!(due(&home), [(7, 1), (50, 2), (50, 3)]);
    let page = |after| query::later_items(&home.state, &app(), &user("alice"), after, 1).unwrap();
    assert_eq!((page(None).items[0].0, page(None).more), (id(1), true));
    assert_eq!((page(Some(id(1))).items[0].0, page(Some(id(1))).more), (id(3), false));
    assert_eq!(home.one(of("bob", withdraw(1, false))), rejected(ErrorCode::TooLate));
    assert_eq!(home.one(of("eve", add(1, 7))), rejected(ErrorCode::UserNotFound));
}

#[test]
fn a_change_that_comes_first_keeps_the_old_text_from_being_sent() {
    let mut home = home();
    home.one(of("alice", add(1, 50)));
    let read = version(&home);
    home.one(of("alice", replace(1, 50)));
    assert_eq!(home.one(advance(read, SENDING, 70)), rejected(ErrorCode::TooLate));
    let read = version(&home);
    assert_eq!(home.one(of("alice", withdraw(1, false))), ok(0));
    assert_eq!(home.one(advance(read, SENDING, 70)), rejected(ErrorCode::TooLate));
    assert_eq!(home.one(of("alice", replace(1, 90))), rejected(ErrorCode::TooLate), "it does not come back");
    assert_eq!(due(&home), []);
}

#[test]
fn what_is_being_sent_is_neither_changed_nor_withdrawn_and_one_leader_has_it() {
    let mut home = home();
    let empty = home.state.clone();
    home.one(of("alice", add(1, 50)));
    let read = version(&home);
    let delta = home.entry(vec![advance(read, SENDING, 70), advance(read, SENDING, 80)]);
    assert_eq!((delta.outcomes, delta.events.len()), (vec![ok(home.index), rejected(ErrorCode::TooLate)], 1));
    assert_eq!(home.one(of("alice", withdraw(1, false))), rejected(ErrorCode::TooLate));
    assert_eq!(home.one(of("alice", replace(1, 90))), rejected(ErrorCode::TooLate));
    let again = advance(version(&home), SENDING, 99);
    assert_eq!(home.entry(vec![again]).events, [], "another attempt is no news");
    assert_eq!(due(&home), [(99, 1)]);
    let remove = LaterCommand::Remove { id: id(1), version: version(&home) };
    assert_eq!(home.one(of("alice", remove)), ok(0));
    assert!(home.state == empty, "nothing is left");
}

#[test]
fn a_backend_touches_only_what_a_backend_has_made() {
    let mut home = home();
    home.one(of("alice", add(1, 50)));
    assert_eq!(home.one(of("alice", set_as(1, 60, true, true))), rejected(ErrorCode::IdConflict));
    assert_eq!(home.one(of("alice", withdraw(1, true))), rejected(ErrorCode::TooLate));
    for number in [2, 3, 4] {
        assert_eq!(home.one(of("alice", set_as(number, 60, true, false))), ok(0));
    }
    assert_eq!(home.one(of("alice", withdraw(2, true))), ok(0));
    assert_eq!(home.one(of("alice", withdraw(3, false))), ok(0));
    assert_eq!(home.one(of("alice", replace(4, 70))), ok(0));
    assert_eq!(home.one(of("alice", withdraw(4, true))), rejected(ErrorCode::TooLate), "it is hers now");
    assert_eq!(home.one(of("system", set_as(1, 60, true, false))), ok(0), "the app has no account");
}

#[test]
fn a_user_has_a_limited_number_of_items() {
    let mut home = home();
    let max = u128::from(limits::LATER_ITEMS);
    let outcomes = home.entry((0..=max).map(|number| of("alice", add(number, 50))).collect()).outcomes;
    assert_eq!(outcomes[outcomes.len() - 2..], [ok(0), rejected(ErrorCode::LimitReached)]);
    assert_eq!(home.one(of("alice", replace(1, 60))), ok(0));
    home.one(of("alice", withdraw(1, false)));
    assert_eq!(home.one(of("alice", add(max, 50))), ok(0));
}

#[test]
fn an_erasure_leaves_no_item() {
    let mut home = home();
    home.one(of("alice", add(1, 50)));
    home.one(of("bob", add(2, 60)));
    let part = ErasureStep::Part { conversations: 0, messages: 0 };
    for step in [ErasureStep::Again, part, ErasureStep::Remove, ErasureStep::End] {
        let outcome = home.one(of_user("alice", UserCommand::Erase { step }));
        assert!(matches!(outcome, Outcome::Applied { duplicate: false, .. }), "{step:?}: {outcome:?}");
    }
    assert_eq!(due(&home), [(60, 2)]);
    assert_eq!(query::later_items(&home.state, &app(), &user("alice"), None, 9).unwrap().items, []);
    assert_eq!(home.one(of("alice", add(1, 50))), rejected(ErrorCode::UserNotFound));
}

#[test]
fn a_saved_message_can_be_removed_at_any_time() {
    let recall_next_year = |mut shard: Shard, peer: &str| {
        let conversation = private("alice", peer);
        shard.act("alice", &conversation, send(1, "🔖"));
        let original = Box::new(Original {
            seq: 1,
            author: user("alice"),
            client_msg_id: id(1),
            time_ms: 0,
            kind: BodyKind::Text,
            fixed: false,
            window_ms: u64::MAX,
        });
        let commands = vec![by("alice", &conversation, ConversationCommand::Recall { original })];
        let batch = EntryBatch { time_ms: limits::EXPIRY_MS_MAX, commands };
        shard.state.apply(shard.index + 1, &batch).outcomes[0].clone()
    };
    assert_eq!(recall_next_year(Shard::default(), "alice"), ok(2));
    assert_eq!(recall_next_year(Shard::default(), "bob"), rejected(ErrorCode::TooLate));
    assert_eq!(recall_next_year(Shard::at_level(5), "alice"), rejected(ErrorCode::TooLate));
}
