//! Simulates a cluster that grows and shrinks. Each shard is on some of the nodes, and every node serves all users.
//!
//! - `members`: the nodes. `node`: the program of one of them. `operator`: commands of operators.
//! - `sessions`: users on any node. `readers`, `revocations`, `backend`, `backups`: other activity at the same time.
//! - `files`: files of messages, on the nodes that should have them.
//! - `changes`: random changes of the cluster. `judge`: checks the result.
//! - `losses`: a simulation of its own, in which nodes die and stay away.

mod backend;
mod backups;
mod changes;
mod files;
mod judge;
mod losses;
mod members;
mod node;
mod operator;
mod readers;
mod revocations;
mod sessions;

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::chance;
use tokio::machine::{Machine, Process};
use tokio::time::Instant;

use self::changes::NodeChanges;
pub use self::losses::lose_two_in_turn;
use self::members::ShardedNodes;
use self::node::{NodeParts, RunningNodes};
use crate::node::Ground;
use crate::outcome::SimulationResult;
use crate::people::{self, Crowd, SharedState};
use crate::strikes;

/// Number of machines. Each one has one node at most, because ids are not reused.
pub(crate) const MACHINES: u64 = 12;
const SHARDS: u16 = 4;
const PEOPLE: u64 = 5;
/// Number of faults and changes in one round of a simulation.
const FAULTS: std::ops::Range<u64> = 10..25;
/// The machine of everything that uses the service besides the users.
const OUTSIDE: Machine = Machine(80);
/// Time limit for a new cluster to accept commands.
const FOUNDED: Duration = Duration::from_secs(30);
/// Time limit for recovery after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);

fn crowd(nodes: &ShardedNodes) -> Crowd {
    let pause = Duration::from_millis(400);
    Crowd { people: PEOPLE, nodes: nodes.known.clone(), pause, read_locally: true, in_turn: false }
}

pub(crate) async fn run(ground: Arc<Ground>, length: u64) -> SimulationResult {
    let shared = Arc::new(Mutex::new(SharedState::default()));
    let mut changes = NodeChanges::begin();
    let mut nodes = ShardedNodes::found(ground, shared.clone(), changes.founders);
    if !prepare(&mut nodes).await {
        nodes.wrong.push("a new cluster takes no commands".to_owned());
    }
    let people = people::start_users(&shared, &crowd(&nodes));
    let seen = backend::SeenEvents::default();
    let backups = Arc::<AtomicU64>::default();
    let outside = Process::on(OUTSIDE);
    outside.run(|| {
        tokio::spawn(revocations::run(nodes.running.clone(), shared.clone()));
        tokio::spawn(readers::run(nodes.running.clone(), shared.clone()));
        tokio::spawn(backend::run(nodes.running.clone(), seen.clone(), shared.clone()));
        tokio::spawn(backups::run(nodes.running.clone(), backups.clone(), shared.clone()));
        tokio::spawn(files::abandon_files(nodes.running.clone(), shared.clone()));
    });
    let operator = operator::Operator::new(nodes.running.clone());
    let known_changes = RefCell::new(&mut changes);
    let change = |nodes: &mut ShardedNodes| match chance::percent(35) {
        true => known_changes.borrow_mut().change(nodes, &operator),
        false => strikes::inject_fault(nodes),
    };
    let check = |nodes: &mut ShardedNodes| {
        known_changes.borrow_mut().follow(nodes, &operator);
        nodes.wrong.extend(nodes.files.lost(&shared.lock().acked));
    };
    strikes::run_rounds(&mut nodes, length, FAULTS, change, check).await;
    shared.lock().is_ending = true;
    let verdict = match nodes.wrong.is_empty() {
        true => judge::judge(&mut nodes, &mut changes, &operator, &shared, &seen).await,
        false => Vec::new(),
    };
    people.iter().for_each(|person| person.kill(false));
    outside.kill(false);
    operator.end();
    nodes.kill_all();
    let mut state = shared.lock();
    let mut broken = state.broken;
    broken.other += (verdict.len() + nodes.wrong.len()) as u64;
    let wrong = [std::mem::take(&mut nodes.wrong), std::mem::take(&mut state.problems), verdict].concat();
    let acked = state.acked.len() as u64;
    let backups = backups.load(Ordering::Relaxed);
    SimulationResult { faults: nodes.faults, acked, backups, broken, wrong, ..SimulationResult::default() }
}

/// Creates the accounts, and switches on the feeds for an app's backend.
async fn prepare(nodes: &mut ShardedNodes) -> bool {
    let all = async |running: &RunningNodes| {
        let node = running.any()?;
        let both = |parts: NodeParts| async move {
            revocations::make_accounts(parts.clone()).await?;
            backend::follow(parts).await
        };
        running.on(node, both).await?
    };
    nodes.until(Instant::now() + FOUNDED, all).await.is_some()
}
