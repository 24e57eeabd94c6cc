//! Property tests with one session's requests to one group, over two nodes that take turns as leader, reject, delay and
//! lose requests. The log has the requests in the order in which they were made. A client that names the predecessor of
//! each message and sends rejected messages again has all of them stored in the end, in order.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use chat::command::{ConversationAction, Outcome, PlainBody};
use chat::event::BodyKind;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use cluster::Fence;
use proptest::prelude::*;
use uuid::Uuid;

use super::core::SessionEffect;
use super::core::pending::PendingRequests;
use crate::messaging::conversation::core::{
    CommandProposal, ConversationCore, ConversationEffect as GroupEffect, LocalView, RequestInput as Request,
};
use crate::messaging::conversation::{ActionAnswer, ActionFailure, RequestOrder};

const SESSION: Uuid = Uuid::from_u128(1);

fn conversation() -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(2)))
}

/// A request as the conversation actor sees it. The same ticket again is a repetition for the log.
#[derive(Debug, Clone, Copy)]
struct Submission {
    order: RequestOrder,
    number: u128,
}

/// The receiver of an answer: the session's first attempt, or its retry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReplyTo {
    First(u64),
    RetryUntil(u64),
}

/// A conversation actor with its proposer.
struct Node {
    core: ConversationCore<ReplyTo>,
    inbox: VecDeque<(Submission, ReplyTo)>,
    checks: VecDeque<u64>,
    queue: VecDeque<(u64, Fence, u128)>,
    fence: u64,
    /// Decided, but the actor does not know it yet.
    decided: VecDeque<(u64, Result<Outcome, ActionFailure>)>,
    answers: VecDeque<(ReplyTo, ActionAnswer)>,
}

impl Node {
    fn new() -> Self {
        let (inbox, checks, queue, decided, answers) = Default::default();
        Self { core: ConversationCore::new(conversation()), inbox, checks, queue, fence: 0, decided, answers }
    }

    fn run_effects(&mut self, effects: Vec<GroupEffect<ReplyTo>>, full: bool) {
        for effect in effects {
            match effect {
                GroupEffect::Answer(to, answer) => self.answers.push_back((to, answer)),
                GroupEffect::ConfirmMember { ticket, .. } => self.checks.push_back(ticket),
                GroupEffect::Propose(CommandProposal { ticket, .. }) if full => {
                    let answers = self.core.on_outcome(ticket, Err(ActionFailure::Overloaded { retry_after_ms: 1 }));
                    self.run_effects(answers, full);
                }
                GroupEffect::Propose(CommandProposal { ticket, action, fence, .. }) => {
                    let ConversationAction::Send { client_msg_id, .. } = action else { panic!("{action:?}") };
                    self.queue.push_back((ticket, fence, client_msg_id.0.as_u128()));
                }
                GroupEffect::CheckUsers { .. } | GroupEffect::CheckPeer { .. } => panic!("not in a group"),
                GroupEffect::FindOriginal { .. } => panic!("only messages are sent"),
            }
        }
    }

    fn receive(&mut self, member: bool, full: bool) {
        let Some((Submission { order, number }, to)) = self.inbox.pop_front() else { return };
        let client_msg_id = ClientMsgId(Uuid::from_u128(number));
        let request = Request {
            actor: UserId::new("alice").unwrap(),
            action: ConversationAction::send(
                client_msg_id,
                PlainBody { kind: BodyKind::Text, bytes: Bytes::new() },
                None,
            ),
            digest: Some([0; 16]),
            local: LocalView { exists: member, member },
            order,
            fence: Fence(self.fence),
        };
        let effects = self.core.admit(request, to);
        self.run_effects(effects, full);
    }

    fn check(&mut self, verdict: Result<(), ActionFailure>) {
        if let Some(ticket) = self.checks.pop_front() {
            let effects = self.core.on_check(ticket, verdict);
            self.run_effects(effects, false);
        }
    }

    /// Proposes up to `count` waiting requests as one entry.
    fn propose(&mut self, count: usize, refuse: Option<ActionFailure>, log: &mut Vec<u128>) {
        let mut entry = Vec::new();
        while entry.len() < count {
            match self.queue.pop_front() {
                Some((ticket, fence, number)) if fence == Fence(self.fence) => entry.push((ticket, number)),
                Some((ticket, ..)) => self.decided.push_back((ticket, Err(ActionFailure::Unavailable))),
                None => break,
            }
        }
        if entry.is_empty() {
            return;
        }
        self.fence += u64::from(refuse.is_some());
        for (ticket, number) in entry {
            let outcome = match refuse {
                Some(failure) => Err(failure),
                None => {
                    let duplicate = log.contains(&number);
                    if !duplicate {
                        log.push(number);
                    }
                    Ok(Outcome::Applied { seq: 1, duplicate })
                }
            };
            self.decided.push_back((ticket, outcome));
        }
    }

    fn decide(&mut self) {
        if let Some((ticket, outcome)) = self.decided.pop_front() {
            let effects = self.core.on_outcome(ticket, outcome);
            self.run_effects(effects, false);
        }
    }
}

struct World {
    pending: PendingRequests,
    now_ms: u64,
    last_number: u64,
    /// The client names the predecessor of each message, and sends rejected messages again.
    resends: bool,
    /// The message of each ticket, in the order of tickets.
    tickets: Vec<u128>,
    in_flight: BTreeSet<u128>,
    leader: Option<usize>,
    nodes: [Node; 2],
    /// Retries that are not submitted yet.
    retrying: VecDeque<u64>,
    /// In the order in which the requests entered it.
    log: Vec<u128>,
    /// Messages whose final answer was a failure. The client knows these.
    failed: BTreeSet<u128>,
}

#[derive(Debug, Clone)]
enum Step {
    Send,
    Lead(Option<usize>),
    /// A node receives its next request. The flags: the node sees the sender as a member, and its proposer's queue is
    /// full.
    Receive(usize, bool, bool),
    /// A request is rejected on its way to a node, before the conversation actor sees it.
    Refuse(usize, ActionFailure),
    Check(usize, Result<(), ActionFailure>),
    Propose(usize, usize, Option<ActionFailure>),
    Decide(usize),
    Answer(usize),
    RetryUntil,
    Wait(u64),
}

impl World {
    fn new(persists: bool) -> Self {
        let (asked, tickets, flying, insisting, log, failed) = Default::default();
        let nodes = [Node::new(), Node::new()];
        Self {
            pending: asked,
            now_ms: 0,
            last_number: 0,
            resends: persists,
            tickets,
            in_flight: flying,
            leader: Some(0),
            nodes,
            retrying: insisting,
            log,
            failed,
        }
    }

    fn run(persists: bool, steps: Vec<Step>) -> Self {
        let mut world = Self::new(persists);
        for step in steps {
            world.step(step);
        }
        world.finish();
        world
    }

    fn send(&mut self, number: u128) {
        let body = PlainBody { kind: BodyKind::Text, bytes: Bytes::new() };
        let action = ConversationAction::send(ClientMsgId(Uuid::from_u128(number)), body, None);
        let behind = self.in_flight.range(..number).next_back().filter(|_| self.resends);
        let behind = behind.map(|number| ClientMsgId(Uuid::from_u128(*number)));
        if self.pending.misses_predecessor(self.now_ms, &action, behind) {
            self.failed.insert(number);
            return;
        }
        self.in_flight.insert(number);
        self.tickets.push(number);
        let effect = self.pending.add(self.now_ms, self.tickets.len() as u64, conversation(), action, behind);
        self.run_effects(effect.into_iter().collect());
    }

    fn post(&mut self, action: Submission, to: ReplyTo) {
        match self.leader {
            Some(node) => self.nodes[node].inbox.push_back((action, to)),
            None => self.nodes[0].answers.push_back((to, Err(ActionFailure::NotLeader { leader: None }))),
        }
    }

    fn run_effects(&mut self, effects: Vec<SessionEffect>) {
        for effect in effects {
            match effect {
                SessionEffect::Submit { ticket, after, action, .. } => {
                    let order = RequestOrder { session: SESSION, ticket, after };
                    self.post(Submission { order, number: number(&action) }, ReplyTo::First(ticket));
                }
                SessionEffect::RetryUntil { ticket, .. } => self.retrying.push_back(ticket),
                other => panic!("{other:?}"),
            }
        }
    }

    fn answer(&mut self, node: usize) {
        let Some((to, answer)) = self.nodes[node].answers.pop_front() else { return };
        let mut effects = Vec::new();
        let settled = match to {
            ReplyTo::First(ticket) => self.pending.on_answer(self.now_ms, ticket, answer, &mut effects),
            ReplyTo::RetryUntil(ticket) => self.pending.retried(self.now_ms, ticket, answer, &mut effects),
        };
        self.settle(settled);
        self.run_effects(effects);
    }

    fn settle(&mut self, settled: Vec<super::core::pending::SettledRequest>) {
        for settled in settled {
            let number = self.tickets[settled.re as usize - 1];
            self.in_flight.remove(&number);
            if settled.answer.is_err() {
                self.failed.insert(number);
            }
        }
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Send if self.pending_count() < 64 => match self.failed.first().copied().filter(|_| self.resends) {
                Some(number) => {
                    self.failed.remove(&number);
                    self.send(number);
                }
                None => {
                    self.last_number += 1;
                    self.send(u128::from(self.last_number));
                }
            },
            Step::Send => {}
            Step::Lead(leader) => self.leader = leader,
            Step::Receive(node, member, full) => self.nodes[node].receive(member, full),
            Step::Refuse(node, failure) => {
                if let Some((_, to)) = self.nodes[node].inbox.pop_front() {
                    self.nodes[node].answers.push_back((to, Err(failure)));
                }
            }
            Step::Check(node, verdict) => self.nodes[node].check(verdict),
            // Only the leader's entries get into the log.
            Step::Propose(node, count, refuse) => {
                let refuse =
                    refuse.or((self.leader != Some(node)).then_some(ActionFailure::NotLeader { leader: None }));
                self.nodes[node].propose(count, refuse, &mut self.log);
            }
            Step::Decide(node) => self.nodes[node].decide(),
            Step::Answer(node) => self.answer(node),
            Step::RetryUntil => {
                if let Some(ticket) = self.retrying.pop_front() {
                    let order = RequestOrder { session: SESSION, ticket, after: None };
                    let number = self.tickets[ticket as usize - 1];
                    self.post(Submission { order, number }, ReplyTo::RetryUntil(ticket));
                }
            }
            Step::Wait(ms) => {
                self.now_ms += ms;
                let mut effects = Vec::new();
                let settled = self.pending.overdue(self.now_ms, &mut effects);
                self.settle(settled);
                self.run_effects(effects);
            }
        }
    }

    fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// Runs everything to its end without further failures.
    fn finish(&mut self) {
        self.leader = Some(1);
        for _ in 0..10_000 {
            for node in 0..2 {
                self.step(Step::Receive(node, true, false));
                self.step(Step::Check(node, Ok(())));
                self.step(Step::Propose(node, 8, None));
                self.step(Step::Decide(node));
                self.step(Step::Answer(node));
            }
            self.step(Step::RetryUntil);
            match self.pending_count() {
                0 if !self.resends || self.failed.is_empty() => return,
                _ if self.resends && !self.failed.is_empty() => self.step(Step::Send),
                _ => {}
            }
        }
        panic!("{} requests have no answer", self.pending_count());
    }
}

fn number(action: &ConversationAction) -> u128 {
    match action {
        ConversationAction::Send { client_msg_id, .. } => client_msg_id.0.as_u128(),
        other => panic!("{other:?}"),
    }
}

fn failures() -> impl Strategy<Value = ActionFailure> {
    prop_oneof![
        Just(ActionFailure::NotLeader { leader: None }),
        Just(ActionFailure::Unavailable),
        Just(ActionFailure::Overloaded { retry_after_ms: 1 }),
    ]
}

fn steps() -> impl Strategy<Value = Step> {
    let node = 0..2_usize;
    prop_oneof![
        8 => Just(Step::Send),
        1 => prop_oneof![Just(None), Just(Some(0)), Just(Some(1))].prop_map(Step::Lead),
        8 => (node.clone(), prop::bool::weighted(0.9), prop::bool::weighted(0.1)).prop_map(|(n, m, f)| Step::Receive(n, m, f)),
        1 => (node.clone(), failures()).prop_map(|(n, f)| Step::Refuse(n, f)),
        2 => (node.clone(), prop_oneof![3 => Just(Ok(())), 1 => Just(Err(ActionFailure::Unavailable))])
            .prop_map(|(n, verdict)| Step::Check(n, verdict)),
        6 => (node.clone(), 1..4_usize, prop::option::weighted(0.2, failures()))
            .prop_map(|(n, count, refuse)| Step::Propose(n, count, refuse)),
        8 => node.clone().prop_map(Step::Decide),
        8 => node.prop_map(Step::Answer),
        3 => Just(Step::RetryUntil),
        1 => prop_oneof![4 => Just(500), 1 => Just(4_500)].prop_map(Step::Wait),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn the_log_has_a_sessions_requests_in_their_order(steps in prop::collection::vec(steps(), 1..300)) {
        let world = World::run(false, steps);
        // A request may still have been stored late, although the client received a failure.
        let kept: Vec<_> = world.log.iter().filter(|number| !world.failed.contains(*number)).collect();
        prop_assert!(kept.is_sorted(), "{:?}", world.log);
        for number in 1..=u128::from(world.last_number) {
            prop_assert!(world.log.contains(&number) || world.failed.contains(&number), "{number} is lost");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, ..ProptestConfig::default() })]

    #[test]
    fn who_names_the_message_in_front_has_all_of_them_in_their_order(steps in prop::collection::vec(steps(), 1..300)) {
        let world = World::run(true, steps);
        prop_assert!(world.log.iter().copied().eq(1..=u128::from(world.last_number)), "{:?}", world.log);
    }
}
