//! Tests of playbook runs: each attempt begins once, only authorized people approve, and temporary actions are reverted
//! once.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::incident::{IncidentCommand, Initiator, RunCommand, Sealed, SkipReason, StepStatus};
use crate::state::incidents::incident::tests::{act, founded, person, raise};
use crate::state::query;
use crate::state::record::Step;
use crate::state::testing::{Shard, duplicate, ok, rejected};

fn run(meta: &mut Shard, command: RunCommand) -> Outcome {
    act(meta, IncidentCommand::Run { incident: 1, playbook: "pb.x".to_owned(), command })
}

fn started() -> Shard {
    let mut meta = founded();
    raise(&mut meta, 1);
    assert_eq!(run(&mut meta, start()), ok(0));
    meta
}

fn start() -> RunCommand {
    RunCommand::Start { version: 3, digest: [9; 32], steps: 2, by: person("eve") }
}

fn begin(step: u16, attempt: u8) -> RunCommand {
    RunCommand::Begin { step, attempt, targets: 1, timeout_ms: 2_000 }
}

fn end(step: u16, attempt: u8, done: bool) -> RunCommand {
    RunCommand::End { step, attempt, done, undo_ms: Some(50_000), detail: Sealed::new() }
}

fn step(meta: &Shard, number: usize) -> Step {
    query::incident_runs(&meta.state, 1).unwrap()[0].1.steps[number].clone()
}

#[test]
fn of_two_coordinators_one_begins_a_step() {
    let mut meta = started();
    assert_eq!(run(&mut meta, start()), duplicate(0), "the second coordinator continues the run");
    assert_eq!((run(&mut meta, begin(0, 1)), run(&mut meta, begin(0, 1))), (ok(0), duplicate(0)));
    assert_eq!(run(&mut meta, begin(0, 2)), rejected(ErrorCode::Forbidden), "the first attempt is not over");
    assert_eq!(run(&mut meta, end(0, 2, true)), rejected(ErrorCode::Forbidden));
    assert_eq!((run(&mut meta, end(0, 1, false)), run(&mut meta, end(0, 1, false))), (ok(0), duplicate(0)));
    assert_eq!((run(&mut meta, begin(0, 2)), run(&mut meta, end(0, 2, true))), (ok(0), ok(0)));
    assert_eq!(run(&mut meta, end(0, 2, false)), rejected(ErrorCode::Forbidden), "a finished step stays finished");
    assert_eq!(run(&mut meta, begin(0, 3)), rejected(ErrorCode::Forbidden));
    assert_eq!((step(&meta, 0).status, step(&meta, 0).attempt), (StepStatus::Done, 2));
    assert_eq!(step(&meta, 1).status, StepStatus::Waiting);
    assert_eq!(run(&mut meta, begin(2, 1)), rejected(ErrorCode::NoSuchResource), "there are two steps");
}

#[test]
fn what_was_done_is_taken_back_once() {
    let mut meta = started();
    assert_eq!(run(&mut meta, RunCommand::BeginUndo { step: 0, attempt: 1 }), rejected(ErrorCode::Forbidden));
    run(&mut meta, begin(0, 1));
    run(&mut meta, end(0, 1, true));
    let undo = |attempt| RunCommand::BeginUndo { step: 0, attempt };
    let undone = |attempt, done| RunCommand::EndUndo { step: 0, attempt, done };
    assert_eq!((run(&mut meta, undo(1)), run(&mut meta, undo(1))), (ok(0), duplicate(0)));
    assert_eq!((run(&mut meta, undone(1, false)), step(&meta, 0).status), (ok(0), StepStatus::UndoFailed));
    assert_eq!((run(&mut meta, undo(2)), run(&mut meta, undone(2, true))), (ok(0), ok(0)));
    assert_eq!(
        (run(&mut meta, undone(2, true)), run(&mut meta, undo(3))),
        (duplicate(0), rejected(ErrorCode::Forbidden))
    );
}

#[test]
fn who_started_it_does_not_approve_and_no_officer_approves_twice() {
    let mut meta = started();
    let until_ms = (meta.index + 20) * 1_000;
    let ask = RunCommand::Ask { step: 0, approvers: 2, targets: 70, until_ms };
    assert_eq!((run(&mut meta, ask.clone()), run(&mut meta, ask)), (ok(0), duplicate(0)));
    let answer = |name: &str, approve| {
        let by = person(name);
        let reason = Sealed::from_static(b"seen");
        RunCommand::Answer { step: 0, by, approve, reason }
    };
    assert_eq!(run(&mut meta, begin(0, 1)), rejected(ErrorCode::Forbidden), "not approved yet");
    assert_eq!(run(&mut meta, answer("eve", true)), rejected(ErrorCode::Forbidden), "she started it");
    assert_eq!((run(&mut meta, answer("kim", true)), run(&mut meta, answer("kim", true))), (ok(0), duplicate(0)));
    let machine = RunCommand::Answer { step: 0, by: Initiator::Machine, approve: true, reason: Sealed::new() };
    assert_eq!(run(&mut meta, machine), rejected(ErrorCode::Forbidden));
    assert_eq!(run(&mut meta, begin(0, 1)), rejected(ErrorCode::Forbidden), "one of two");
    assert_eq!(run(&mut meta, answer("lee", true)), ok(0));
    let more = RunCommand::Begin { step: 0, attempt: 1, targets: 71, timeout_ms: 2_000 };
    assert_eq!(run(&mut meta, more), rejected(ErrorCode::Forbidden), "more than was approved");
    assert_eq!(run(&mut meta, RunCommand::Begin { step: 0, attempt: 1, targets: 70, timeout_ms: 2_000 }), ok(0));
}

#[test]
fn a_step_that_is_refused_or_not_approved_in_time_is_passed_over() {
    let mut meta = started();
    let skip = |step| RunCommand::Skip { step, why: SkipReason::NotApproved };
    for step in [0, 1] {
        let until_ms = (meta.index + 5) * 1_000;
        assert_eq!(run(&mut meta, RunCommand::Ask { step, approvers: 1, targets: 70, until_ms }), ok(0));
    }
    assert_eq!(run(&mut meta, skip(0)), rejected(ErrorCode::Forbidden), "the deadline has not passed");
    // The clock of these tests advances by a second with each entry.
    let waited = (0..9).map(|_| run(&mut meta, skip(0))).find(|outcome| *outcome == ok(0));
    assert!(waited.is_some());
    assert_eq!(run(&mut meta, skip(0)), duplicate(0));
    let by = person("eve");
    let reason = Sealed::from_static(b"no");
    let refuse = RunCommand::Answer { step: 1, by, approve: false, reason };
    assert_eq!((run(&mut meta, refuse.clone()), run(&mut meta, refuse)), (ok(0), duplicate(0)), "anybody may refuse");
    assert_eq!(run(&mut meta, begin(1, 1)), rejected(ErrorCode::Forbidden));
}

#[test]
fn a_step_is_widened_and_what_it_did_before_is_still_taken_back() {
    let mut meta = started();
    let widen = || RunCommand::Widen { step: 0 };
    assert_eq!(run(&mut meta, widen()), duplicate(0), "it waits anyway");
    run(&mut meta, begin(0, 1));
    assert_eq!(run(&mut meta, widen()), rejected(ErrorCode::Forbidden), "it is running");
    run(&mut meta, end(0, 1, true));
    assert_eq!((run(&mut meta, widen()), step(&meta, 0).status), (ok(0), StepStatus::Waiting));
    assert_eq!(
        (run(&mut meta, begin(0, 1)), run(&mut meta, end(0, 1, true))),
        (ok(0), ok(0)),
        "its first attempt again"
    );
    // Nothing is left for it to do: it stays done.
    run(&mut meta, widen());
    assert_eq!(run(&mut meta, RunCommand::Skip { step: 0, why: SkipReason::NoTargets }), ok(0));
    assert_eq!((step(&meta, 0).status, step(&meta, 0).undo_ms), (StepStatus::Done, Some(50_000)));
    assert_eq!(run(&mut meta, RunCommand::BeginUndo { step: 0, attempt: 1 }), ok(0));
    assert_eq!(run(&mut meta, widen()), rejected(ErrorCode::Forbidden));
}

#[test]
fn people_approve_what_they_have_read_and_not_what_came_later() {
    let mut meta = started();
    let ask =
        |meta: &Shard, targets| RunCommand::Ask { step: 0, approvers: 1, targets, until_ms: (meta.index + 20) * 1_000 };
    let first = ask(&meta, 1);
    run(&mut meta, first);
    let reason = Sealed::from_static(b"seen");
    assert_eq!(run(&mut meta, RunCommand::Answer { step: 0, by: person("kim"), approve: true, reason }), ok(0));
    assert_eq!(run(&mut meta, RunCommand::Widen { step: 0 }), ok(0));
    let second = ask(&meta, 2);
    assert_eq!((run(&mut meta, second), step(&meta, 0).approved.len()), (ok(0), 0));
    assert_eq!(run(&mut meta, begin(0, 1)), rejected(ErrorCode::Forbidden));
}
