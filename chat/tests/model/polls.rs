//! Compares a poll with a model that has no counts, only each voter's last vote.

use std::collections::{BTreeMap, BTreeSet};

use chat::command::{Command, ConversationCommand, EntryBatch, Outcome};
use chat::errors::ErrorCode;
use chat::event::{BodyKind, SealedBody};
use chat::group::GroupKind;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::poll::{PollCommand, PollRules};
use chat::state::memory::MemoryState;
use chat::state::query;
use proptest::collection::{btree_set, vec};
use proptest::prelude::{any, proptest};
use proptest::prop_assert_eq;
use uuid::Uuid;

use super::actions::app;

const OPTIONS: u8 = 3;
const VOTERS: u8 = 4;
/// The seq of the poll.
const POLL: u64 = 2;

struct PollTwin {
    rules: PollRules,
    votes: BTreeMap<u8, BTreeSet<u8>>,
    is_closed: bool,
}

impl PollTwin {
    fn vote(&mut self, voter: u8, choices: &BTreeSet<u8>) -> Outcome {
        let before = self.votes.entry(voter).or_default();
        if choices.contains(&OPTIONS) || (choices.len() > 1 && !self.rules.multiple) {
            Outcome::Rejected(ErrorCode::InvalidField)
        } else if *before == *choices {
            Outcome::Applied { seq: 0, duplicate: true }
        } else if self.is_closed {
            Outcome::Rejected(ErrorCode::PollClosed)
        } else if self.rules.vote_once && !before.is_empty() {
            Outcome::Rejected(ErrorCode::AlreadyVoted)
        } else {
            before.clone_from(choices);
            Outcome::Applied { seq: 0, duplicate: false }
        }
    }

    fn count(&self, counts: impl Fn(&BTreeSet<u8>) -> bool) -> u64 {
        self.votes.values().filter(|choices| counts(choices)).count() as u64
    }
}

fn team() -> ConversationId {
    GroupId(Uuid::from_u128(1)).into()
}

fn user(number: u8) -> UserId {
    UserId::new(format!("voter-{number}")).unwrap()
}

fn by(voter: u8, command: ConversationCommand) -> Command {
    Command::Conversation { app: app(), conversation: team(), actor: user(voter), command }
}

fn state_with_poll(rules: PollRules) -> MemoryState {
    let members = (1..VOTERS).map(user).collect();
    let create = ConversationCommand::CreateGroup { name: "Team".to_owned(), members, kind: GroupKind::Public };
    let body = SealedBody { key_id: 1, kind: BodyKind::Poll(rules), bytes: "sealed".into() };
    let client_msg_id = ClientMsgId(Uuid::from_u128(1));
    let send = ConversationCommand::Send { client_msg_id, digest: [0; 16], body, relations: None };
    let mut state = MemoryState::default();
    state.apply(1, &EntryBatch { time_ms: 1_000, commands: vec![by(0, create), by(0, send)] });
    state
}

proptest! {
    #[test]
    fn the_counts_are_those_of_each_voters_last_vote(
        multiple in any::<bool>(),
        vote_once in any::<bool>(),
        closes_after in 0..20_u64,
        entries in vec(vec((0..VOTERS, btree_set(0..=OPTIONS, 0..3)), 1..5), 1..12),
    ) {
        let rules = PollRules { options: OPTIONS, multiple, secret: false, vote_once, ends_in_ms: 0 };
        let mut state = state_with_poll(rules);
        let mut twin = PollTwin { rules, votes: BTreeMap::new(), is_closed: false };
        for (index, votes) in (2..).zip(&entries) {
            let mut commands = Vec::new();
            let mut expected = Vec::new();
            for (voter, choices) in votes {
                let command = PollCommand::Vote { seq: POLL, choices: choices.iter().rev().copied().collect() };
                commands.push(by(*voter, ConversationCommand::Poll { command }));
                expected.push(twin.vote(*voter, choices));
            }
            if index == closes_after {
                commands.push(by(0, ConversationCommand::Poll { command: PollCommand::Close { seq: POLL } }));
                expected.push(Outcome::Applied { seq: POLL + 1, duplicate: false });
                twin.is_closed = true;
            }
            prop_assert_eq!(state.apply(index, &EntryBatch { time_ms: 2_000, commands }).outcomes, expected);
            let tally = query::poll(&state, &app(), &team(), POLL).unwrap().unwrap().tally;
            let counts: Vec<u64> = (0..OPTIONS).map(|option| twin.count(|choices| choices.contains(&option))).collect();
            prop_assert_eq!(tally.counts, counts);
            prop_assert_eq!(tally.voters, twin.count(|choices| !choices.is_empty()));
        }
    }
}
