//! Compares the indexes of threads with a list that has the thread of each event.

use bytes::Bytes;
use chat::command::{Command, ConversationCommand, EntryBatch, Outcome, RetentionCommand};
use chat::event::{BodyKind, InThread, Relations, SealedBody};
use chat::ids::{ClientMsgId, ConversationId};
use chat::state::memory::MemoryState;
use chat::state::query::{self, SeqWindow};
use proptest::collection::vec;
use proptest::prelude::{Just, ProptestConfig, Strategy, any, proptest};
use proptest::{prop_assert_eq, prop_oneof};
use uuid::Uuid;

use super::actions::{app, users};

#[derive(Debug, Clone, Copy)]
enum ThreadStep {
    Say,
    Answer(u64),
    React(u64),
    Trim(u64),
}

/// An event of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placed {
    Main,
    Answer(u64),
    ChangeOfAnswer,
}

fn step() -> impl Strategy<Value = ThreadStep> {
    prop_oneof![
        5 => Just(ThreadStep::Say),
        12 => (1..6u64).prop_map(ThreadStep::Answer),
        4 => (1..20u64).prop_map(ThreadStep::React),
        1 => (1..20u64).prop_map(ThreadStep::Trim),
    ]
}

fn talk() -> ConversationId {
    ConversationId::private(users()[0].clone(), users()[1].clone())
}

fn command(number: u64, step: ThreadStep) -> Command {
    let actor = users()[0].clone();
    let send = |thread| ConversationCommand::Send {
        client_msg_id: ClientMsgId(Uuid::from_u128(number.into())),
        digest: [0; 16],
        body: SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::new() },
        relations: Some(Box::new(Relations { thread, ..Relations::default() })),
    };
    let command = match step {
        ThreadStep::Say => send(None),
        ThreadStep::Answer(first) => send(Some(InThread { first, first_author: Some(actor.clone()) })),
        ThreadStep::React(seq) => ConversationCommand::React { seq, reaction: number.to_string(), on: true },
        ThreadStep::Trim(oldest_seq) => {
            return Command::Retention(RetentionCommand::Trim { app: app(), conversation: talk(), oldest_seq });
        }
    };
    Command::Conversation { app: app(), conversation: talk(), actor, command }
}

/// The page of the events that are placed so.
fn page(events: &[Placed], placed: Placed, window: SeqWindow) -> query::Page<u64> {
    let mut items: Vec<u64> = (window.first..=window.last).filter(|seq| events[*seq as usize - 1] == placed).collect();
    let beyond = items.len().saturating_sub(window.limit);
    match window.newest {
        true => drop(items.drain(..beyond)),
        false => items.truncate(window.limit),
    }
    query::Page { items, more: beyond > 0 }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn pages_of_threads_and_of_the_main_stream_agree_with_a_list(
        steps in vec(step(), 1..80),
        windows in vec((1..50u64, 0..60u64, 1..8usize, any::<bool>()), 12),
    ) {
        let mut state = MemoryState::default();
        let mut events = Vec::new();
        for (number, step) in (1..).zip(steps) {
            let delta = state.apply(number, &EntryBatch { time_ms: number, commands: vec![command(number, step)] });
            let is_answer = |seq: u64| matches!(events.get(seq as usize - 1), Some(Placed::Answer(_)));
            let placed = match step {
                ThreadStep::Trim(_) => continue,
                ThreadStep::Answer(first) => Placed::Answer(first),
                ThreadStep::React(seq) if is_answer(seq) => Placed::ChangeOfAnswer,
                ThreadStep::Say | ThreadStep::React(_) => Placed::Main,
            };
            if matches!(delta.outcomes[0], Outcome::Applied { .. }) {
                events.push(placed);
            }
        }
        let oldest = query::oldest_seq(&state, &app(), &talk()).unwrap();
        let head = events.len() as u64;
        for (first, last, limit, newest) in windows {
            let window = SeqWindow { first: first.max(oldest), last: last.min(head), limit, newest };
            prop_assert_eq!(query::main_seqs(&state, &app(), &talk(), window).unwrap(), page(&events, Placed::Main, window));
            for thread in 1..6 {
                let found = query::answer_seqs(&state, &app(), &talk(), thread, window).unwrap();
                prop_assert_eq!(found, page(&events, Placed::Answer(thread), window));
            }
        }
        for thread in 1..6 {
            let kept = SeqWindow { first: oldest, last: head, limit: 99, newest: false };
            let count = query::thread(&state, &app(), &talk(), thread).unwrap().map_or(0, |known| known.count);
            prop_assert_eq!(count, page(&events, Placed::Answer(thread), kept).items.len() as u64);
        }
    }
}
