//! Two of five nodes die one after the other, and stay away. That stops nothing, because the votes of the first one have
//! moved to living nodes meanwhile. When both return, they get work again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use cluster::ClusterStatus;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::members::ShardedNodes;
use super::{crowd, prepare};
use crate::node::Ground;
use crate::people::{self, SharedState};
use crate::strikes::FaultTarget;

const FOUNDERS: u64 = 5;
/// Time limit for each phase. Moving a vote takes a second or two after the time for which a node must be missing.
const PHASE_TIMEOUT: Duration = Duration::from_secs(60);
/// Writes may pause this long when a node dies: the lease of its leaders and an election.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the phases that did not succeed.
pub fn lose_two_in_turn(seed: u64) -> Vec<String> {
    let ground = Ground::lay(FOUNDERS);
    tokio::runtime::run(seed, false, run(ground)).0
}

async fn run(ground: Arc<Ground>) -> Vec<String> {
    let shared = Arc::new(Mutex::new(SharedState::default()));
    let mut nodes = ShardedNodes::found(ground, shared.clone(), FOUNDERS);
    if !prepare(&mut nodes).await {
        return vec!["a new cluster takes no commands".to_owned()];
    }
    let people = people::start_users(&shared, &crowd(&nodes));
    let mut wrong = Vec::new();
    let mut phase = async |nodes: &mut ShardedNodes, name: &str, limit, done: &dyn Fn(&[ClusterStatus]) -> bool| {
        if !wait(nodes, limit, done).await {
            wrong.push(format!("{name}: {:?}", statuses(nodes).first().and_then(ClusterStatus::stopped_writes)));
        }
    };
    phase(&mut nodes, "three copies of each shard", PHASE_TIMEOUT, &|all| all.iter().all(is_placed)).await;
    let first = leader_of(&nodes, ShardId(1));
    nodes.lose(first);
    phase(&mut nodes, "the first loss", FAILOVER_TIMEOUT, &takes_writes).await;
    let is_replaced = |all: &[ClusterStatus]| takes_writes(all) && all.iter().all(|status| !votes(status, first));
    phase(&mut nodes, "the votes of the first node", PHASE_TIMEOUT, &is_replaced).await;
    let second = leader_of(&nodes, ShardId(1));
    nodes.lose(second);
    phase(&mut nodes, "the second loss", FAILOVER_TIMEOUT, &takes_writes).await;
    let before = shared.lock().acked.len();
    nodes.run_for(Duration::from_secs(5)).await;
    let acked = shared.lock().acked.len() - before;
    [first, second].into_iter().for_each(|node| nodes.bring_back(node));
    let have_work = |all: &[ClusterStatus]| {
        takes_writes(all)
            && all.len() as u64 == FOUNDERS
            && all.iter().all(|status| votes(status, first) && votes(status, second))
    };
    phase(&mut nodes, "work for both after their return", PHASE_TIMEOUT, &have_work).await;
    if acked == 0 {
        wrong.push("no message was acknowledged after the second loss".to_owned());
    }
    people.iter().for_each(|person| person.kill(false));
    nodes.kill_all();
    wrong.append(&mut shared.lock().problems);
    wrong
}

async fn wait(nodes: &mut ShardedNodes, limit: Duration, done: &dyn Fn(&[ClusterStatus]) -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while Instant::now() < deadline {
        nodes.run_for(Duration::from_millis(100)).await;
        if done(&statuses(nodes)) {
            return true;
        }
    }
    false
}

fn statuses(nodes: &ShardedNodes) -> Vec<ClusterStatus> {
    let running = &nodes.running;
    running.ids().into_iter().filter_map(|node| running.inspect(node, |parts| parts.cluster.status())).collect()
}

fn takes_writes(all: &[ClusterStatus]) -> bool {
    !all.is_empty() && all.iter().all(|status| status.stopped_writes().is_none())
}

/// The metadata shard has a voter on every node.
fn data_shards(status: &ClusterStatus) -> impl Iterator<Item = &cluster::ShardStatus> {
    status.shards.iter().filter(|shard| shard.shard != ShardId::META)
}

fn is_placed(status: &ClusterStatus) -> bool {
    data_shards(status).all(|shard| shard.takes_writes && shard.voters.len() == 3)
}

fn votes(status: &ClusterStatus, node: NodeId) -> bool {
    data_shards(status).any(|shard| shard.voters.contains(&node))
}

fn leader_of(nodes: &ShardedNodes, shard: ShardId) -> NodeId {
    let leaders: BTreeSet<NodeId> =
        statuses(nodes).iter().filter_map(|status| status.shards[usize::from(shard.0)].leader).collect();
    leaders.first().copied().unwrap_or(1)
}
