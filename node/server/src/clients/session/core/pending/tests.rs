use bytes::Bytes;
use chat::command::PlainBody;
use chat::event::BodyKind;
use chat::ids::GroupId;
use uuid::Uuid;

use super::*;
use crate::messaging::conversation::message::ActionDone;

fn group(n: u128) -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(n)))
}

fn send(id: u128) -> ConversationAction {
    let client_msg_id = ClientMsgId(Uuid::from_u128(id));
    ConversationAction::send(client_msg_id, PlainBody { kind: BodyKind::Text, bytes: Bytes::from_static(b"hi") }, None)
}

const DONE: ActionAnswer = Ok(ActionDone { seq: 1, duplicate: false });
const OUT_OF_TURN: ActionAnswer = Err(ActionFailure::OutOfTurn);
const NOT_LEADER: ActionAnswer = Err(ActionFailure::NotLeader { leader: None });

/// Tickets that these effects retry.
fn retried(effects: &mut Vec<SessionEffect>) -> Vec<u64> {
    let ticket = |effect: SessionEffect| match effect {
        SessionEffect::RetryUntil { ticket, .. } => ticket,
        other => panic!("{other:?}"),
    };
    std::mem::take(effects).into_iter().map(ticket).collect()
}

fn answers(settled: Vec<SettledRequest>) -> Vec<(u64, ActionAnswer)> {
    settled.into_iter().map(|settled| (settled.re, settled.answer)).collect()
}

/// Tickets that these effects submit, each with its predecessor.
fn submitted(effects: &mut Vec<SessionEffect>) -> Vec<(u64, Option<u64>)> {
    let ticket = |effect: SessionEffect| match effect {
        SessionEffect::Submit { ticket, after, .. } => (ticket, after),
        other => panic!("{other:?}"),
    };
    std::mem::take(effects).into_iter().map(ticket).collect()
}

#[test]
fn requests_of_a_conversation_keep_their_order_while_the_leader_changes() {
    let mut pending = PendingRequests::default();
    let mut effects = Vec::new();
    for re in 1..=3 {
        effects.extend(pending.add(0, re, group(1), send(u128::from(re)), None));
    }
    assert_eq!(submitted(&mut effects), [(1, None), (2, Some(1)), (3, Some(2))]);
    assert_eq!(answers(pending.on_answer(1, 1, NOT_LEADER, &mut effects)), []);
    assert_eq!(retried(&mut effects), [1]);
    assert_eq!(answers(pending.on_answer(1, 2, OUT_OF_TURN, &mut effects)), []);
    assert!(pending.add(2, 4, group(1), send(4), None).is_none(), "it waits behind the others");
    assert!(pending.add(2, 5, group(2), send(5), None).is_some(), "another conversation does not");
    assert_eq!(answers(pending.on_answer(2, 3, OUT_OF_TURN, &mut effects)), []);
    assert!(retried(&mut effects).is_empty());
    assert_eq!(answers(pending.retried(3, 1, DONE, &mut effects)), [(1, DONE)]);
    assert_eq!(submitted(&mut effects), [(2, None), (3, Some(2)), (4, Some(3))], "after one has succeeded");
    assert!(pending.add(4, 6, group(1), send(6), None).is_some());
    assert_eq!(answers(pending.on_answer(5, 2, NOT_LEADER, &mut effects)), []);
    assert_eq!(retried(&mut effects), [2]);
    assert_eq!(answers(pending.on_answer(5, 3, NOT_LEADER, &mut effects)), []);
    let unavailable = Err(ActionFailure::Unavailable);
    assert_eq!(answers(pending.retried(6, 2, unavailable, &mut effects)), [(2, unavailable)]);
    assert_eq!(retried(&mut effects), [3], "without a leader one after the other");
}

#[test]
fn what_is_behind_a_failure_waits_for_its_own_answer_too() {
    let mut pending = PendingRequests::default();
    let mut effects = Vec::new();
    for re in 1..=2 {
        pending.add(0, re, group(1), send(u128::from(re)), None);
    }
    assert_eq!(answers(pending.on_answer(1, 1, NOT_LEADER, &mut effects)), []);
    assert_eq!(retried(&mut effects), [1]);
    assert_eq!(answers(pending.retried(2, 1, DONE, &mut effects)), [(1, DONE)]);
    assert!(pending.add(2, 3, group(1), send(3), None).is_none(), "the second is about to be refused");
    assert_eq!(effects, []);
    assert_eq!(answers(pending.on_answer(3, 2, OUT_OF_TURN, &mut effects)), []);
    assert_eq!(submitted(&mut effects), [(2, None), (3, Some(2))]);
}

#[test]
fn what_comes_after_an_overload_is_turned_away_with_it() {
    let mut pending = PendingRequests::default();
    let mut effects = Vec::new();
    for re in 1..=3 {
        pending.add(0, re, group(1), send(u128::from(re)), None);
    }
    let overloaded = Err(ActionFailure::Overloaded { retry_after_ms: 200 });
    assert_eq!(answers(pending.on_answer(1, 1, overloaded, &mut effects)), [(1, overloaded)]);
    assert_eq!(answers(pending.on_answer(1, 2, OUT_OF_TURN, &mut effects)), [(2, overloaded)]);
    assert!(pending.add(2, 4, group(1), send(4), None).is_none());
    assert_eq!(answers(pending.on_answer(1, 3, OUT_OF_TURN, &mut effects)), [(3, overloaded)]);
    assert_eq!(retried(&mut effects), [4]);
}

#[test]
fn a_doubt_stays_and_what_cannot_be_repeated_is_not() {
    let mut pending = PendingRequests::default();
    let mut effects = Vec::new();
    pending.add(0, 1, group(1), send(1), None);
    pending.add(0, 2, group(2), ConversationAction::Join { invite: None, text: String::new() }, None);
    let unknown = Err(ActionFailure::Unknown);
    assert_eq!(answers(pending.on_answer(1, 2, unknown, &mut effects)), [(2, unknown)]);
    assert_eq!(answers(pending.on_answer(1, 1, unknown, &mut effects)), []);
    assert_eq!(retried(&mut effects), [1]);
    let unavailable = Err(ActionFailure::Unavailable);
    assert_eq!(answers(pending.retried(2, 1, unavailable, &mut effects)), [(1, unknown)]);
    let rejected = Err(ActionFailure::Rejected(ErrorCode::NotAMember));
    pending.add(0, 3, group(1), send(3), None);
    assert_eq!(answers(pending.on_answer(1, 3, rejected, &mut effects)), [(3, rejected)]);
}

#[test]
fn an_unanswered_request_is_asked_again_or_said_to_be_unknown() {
    let mut pending = PendingRequests::default();
    let mut effects = Vec::new();
    let attempt_ms = ATTEMPT_TIMEOUT.as_millis() as u64;
    pending.add(0, 1, group(1), send(1), None);
    pending.add(0, 2, group(2), ConversationAction::Join { invite: None, text: String::new() }, None);
    assert_eq!(pending.overdue(attempt_ms - 1, &mut effects), []);
    assert_eq!(pending.overdue(attempt_ms, &mut effects), []);
    assert_eq!(retried(&mut effects), [1]);
    assert_eq!(answers(pending.on_answer(attempt_ms, 1, NOT_LEADER, &mut effects)), [], "a late failure is ignored");
    assert_eq!(answers(pending.on_answer(attempt_ms, 1, DONE, &mut effects)), [(1, DONE)], "a late success counts");
    let unknown = Err(ActionFailure::Unknown);
    assert_eq!(answers(pending.overdue(limits::REQUEST_TIMEOUT_MS, &mut effects)), [(2, unknown)]);
    assert_eq!(pending.len(), 0);
}
