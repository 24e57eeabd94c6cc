//! Devices start, answer and end calls through all nodes at once, while faults strike. Then they all vanish. No seat may
//! have gone to two devices, and the leaders must end every call except one whose devices keep renewing it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::call::{CallCommand, CallEnd, CallMode, CallPhase, Seat};
use chat::command::{Command, ConversationCommand, Outcome};
use chat::errors::ErrorCode;
use chat::event::{Event, SealedBody};
use chat::ids::{ClientMsgId, ConversationId, ShardId, UserId};
use chat::limits::{CALL_LEASE_MS, CALL_RENEW_MS};
use chat::state::query::{self, Located};
use chat::state::record::StoredCall;
use cluster::Cluster;
use parking_lot::Mutex;
use tokio::chance::{self, percent, within};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use crate::node::{Ground, NODES};
use crate::nodes::SimulatedNodes;
use crate::reading::app;
use crate::strikes::{self, FaultTarget};

const SHARD: ShardId = ShardId(1);
/// Pairs of users who act at random.
const PAIRS: u64 = 24;
/// The pair that answers its call and renews it.
const STEADY_PAIR: u64 = PAIRS;
/// Time limit for recovery after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

/// The result of a simulation of calls.
#[derive(Debug, Default)]
pub struct SimulatedCalls {
    pub wrong: Vec<String>,
    /// The number of calls by the reason of their end.
    pub ended: BTreeMap<CallEnd, u64>,
    /// Starts that met another call.
    pub crossed: u64,
    /// Answers and refusals that another device had overtaken.
    pub overtaken: u64,
    /// The seats whose answers were acknowledged, by pair and seq.
    seated: BTreeMap<(u64, u64), BTreeSet<Seat>>,
}

type SharedCalls = Arc<Mutex<SimulatedCalls>>;

/// Runs the simulation of `seed`. Its result is always the same.
pub fn simulate_calls(seed: u64) -> SimulatedCalls {
    let ground = Ground::lay(NODES.len() as u64);
    tokio::runtime::run(seed, false, run(ground)).0
}

async fn run(ground: Arc<Ground>) -> SimulatedCalls {
    let mut nodes = SimulatedNodes::start(ground);
    let shared = SharedCalls::default();
    nodes.run_for(Duration::from_secs(3)).await;
    let strike = |nodes: &mut SimulatedNodes| {
        for pair in (0..PAIRS).filter(|_| percent(25)) {
            (0..NODES.len()).for_each(|place| nodes.spawn(place, |cluster| act(cluster, pair, shared.clone())));
        }
        if percent(40) {
            strikes::inject_fault(nodes);
        }
    };
    strikes::run_rounds(&mut nodes, 4, 15..25, strike, |_| {}).await;
    let survivors = outlast_leases(&mut nodes).await;
    let mut result = std::mem::take(&mut *shared.lock());
    match survivors {
        Some(clusters) => clusters.iter().for_each(|cluster| result.judge(cluster)),
        None => result.wrong.push("the cluster does not recover".to_owned()),
    }
    result.wrong.append(&mut nodes.wrong);
    nodes.kill_all();
    result
}

/// Lets more than a lease pass, in which only the steady pair acts, and kills the leader before each renewal.
async fn outlast_leases(nodes: &mut SimulatedNodes) -> Option<Vec<Cluster>> {
    let has_leader = async |all: Vec<Cluster>| Some((all[0].leader(SHARD)?, all));
    for _ in 0..CALL_LEASE_MS.div_ceil(CALL_RENEW_MS) {
        let (leader, _) = nodes.until(Instant::now() + RECOVERY_TIMEOUT, has_leader).await?;
        for (place, node) in NODES.into_iter().enumerate() {
            if node == leader { nodes.crash(place, true) } else { nodes.spawn(place, stay_in_call) }
        }
        nodes.run_for(Duration::from_millis(CALL_RENEW_MS)).await;
    }
    Some(nodes.until(Instant::now() + RECOVERY_TIMEOUT, has_leader).await?.1)
}

/// Each time but the first, the start and the answer are repetitions.
async fn stay_in_call(cluster: Cluster) {
    let [caller, callee] = users(STEADY_PAIR);
    let [first, second] = [1, 2].map(|number| Seat(Uuid::from_u128(number)));
    let call = |command| ConversationCommand::Call { command };
    for (user, command) in [
        (&caller, start(first)),
        (&callee, call(CallCommand::Answer { seq: 1, seat: second })),
        (&caller, call(CallCommand::Renew { seq: 1, seat: first })),
        (&callee, call(CallCommand::Renew { seq: 1, seat: second })),
    ] {
        while submit(&cluster, STEADY_PAIR, user.clone(), command.clone()).await.is_none() {
            sleep(Duration::from_millis(200)).await;
        }
    }
}

/// A new device acts on the state of its node, which may be behind.
async fn act(cluster: Cluster, pair: u64, shared: SharedCalls) {
    let seat = Seat(Uuid::from_u128(chance::next().into()));
    let user = users(pair)[within(0..2) as usize].clone();
    let command = match open_call(&cluster, pair) {
        None => start(seat),
        Some((seq, call)) => {
            let command = match (call.caller == user, within(0..10)) {
                (_, 0) => CallCommand::End { seq, lost: false },
                (true, _) => CallCommand::Renew { seq, seat: call.caller_seat },
                (false, 1..3) => CallCommand::Decline { seq, busy: percent(50) },
                (false, _) => CallCommand::Answer { seq, seat },
            };
            ConversationCommand::Call { command }
        }
    };
    sleep(chance::micros(0..20_000)).await;
    let outcome = submit(&cluster, pair, user, command.clone()).await;
    let mut calls = shared.lock();
    match (outcome, command) {
        (Some(Outcome::Applied { .. }), ConversationCommand::Call { command: CallCommand::Answer { seq, .. } }) => {
            calls.seated.entry((pair, seq)).or_default().insert(seat);
        }
        (Some(Outcome::Rejected(ErrorCode::CallInProgress)), _) => calls.crossed += 1,
        (Some(Outcome::Rejected(ErrorCode::CallTaken)), _) => calls.overtaken += 1,
        (None | Some(Outcome::Applied { .. } | Outcome::Rejected(ErrorCode::CallEnded)), _) => {}
        (Some(Outcome::Rejected(code)), command) => calls.wrong.push(format!("{command:?} gets {code:?}")),
    }
}

impl SimulatedCalls {
    /// Checks the histories that one node has.
    fn judge(&mut self, cluster: &Cluster) {
        self.ended.clear();
        for pair in 0..=STEADY_PAIR {
            let expected = if pair == STEADY_PAIR { CallPhase::Active } else { CallPhase::Ended };
            let last = self.follow_history(cluster, pair);
            if last != Some(expected) || open_call(cluster, pair).is_some() != (pair == STEADY_PAIR) {
                self.wrong.push(format!("the last call of pair {pair} is {last:?} on node {}", cluster.node()));
            }
        }
        for ((pair, seq), seats) in &self.seated {
            let stored = stored_call(cluster, *pair, *seq).and_then(|call| Some(call.progress.answer?.seat));
            if seats.iter().any(|seat| Some(*seat) != stored) {
                self.wrong.push(format!("call {seq} of pair {pair} has seated {seats:?}, and has stored {stored:?}"));
            }
        }
    }

    /// Checks that calls follow each other and only move forward. Returns the state of the last one.
    fn follow_history(&mut self, cluster: &Cluster, pair: u64) -> Option<CallPhase> {
        let mut current = 0;
        let mut phase = CallPhase::Ended;
        for event in query::locate(&cluster.view(SHARD)?, &app(), &conversation(pair), 1, 1_000).ok()? {
            match event {
                Located::Message { seq, .. } if phase == CallPhase::Ended => {
                    current = seq;
                    phase = CallPhase::Ringing;
                }
                Located::Inline(_, _, Event::CallChanged { target, call, .. })
                    if target == current && call.phase() > phase =>
                {
                    phase = call.phase();
                    if let Some(end) = call.end {
                        *self.ended.entry(end.reason).or_default() += 1;
                    }
                }
                other => self.wrong.push(format!("call {current} of pair {pair} is {phase:?} at {other:?}")),
            }
        }
        Some(phase)
    }
}

fn users(pair: u64) -> [UserId; 2] {
    ["doctor", "patient"].map(|name| UserId::new(format!("{name}-{pair}")).expect("it is a valid id"))
}

fn conversation(pair: u64) -> ConversationId {
    let [first, second] = users(pair);
    ConversationId::private(first, second)
}

fn start(seat: Seat) -> ConversationCommand {
    let (kind, bytes) = CallMode::new(true, false).plain_body();
    let body = SealedBody { key_id: 1, kind, bytes };
    ConversationCommand::Send { client_msg_id: ClientMsgId(seat.0), digest: [0; 16], body, relations: None }
}

/// Returns none if the outcome is unknown.
async fn submit(cluster: &Cluster, pair: u64, actor: UserId, command: ConversationCommand) -> Option<Outcome> {
    let command = Command::Conversation { app: app(), conversation: conversation(pair), actor, command };
    Some(cluster.submit(SHARD, command).await.ok()?.outcome)
}

fn open_call(cluster: &Cluster, pair: u64) -> Option<(u64, StoredCall)> {
    let open = query::open_calls(&cluster.view_here(SHARD)?, &app(), &users(pair)[0], 1).ok()?.pop()?;
    Some((open.seq, stored_call(cluster, pair, open.seq)?))
}

fn stored_call(cluster: &Cluster, pair: u64, seq: u64) -> Option<StoredCall> {
    query::call(&cluster.view_here(SHARD)?, &app(), &conversation(pair), seq).ok()?
}
