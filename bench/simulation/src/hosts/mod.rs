//! Three nodes on hosts that half fail, have thin links, or are deployed again. Each story has one fault, and returns
//! what went wrong.

mod half_failures;
mod histories;
mod slowness;

use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use cluster::{ClusterStatus, UnfitCause};
use parking_lot::Mutex;
use tokio::machine::{Machine, Process};
use tokio::net;
use tokio::time::Instant;

pub use self::half_failures::{Fault, Role, half_fail};
pub use self::histories::{deploy_twice, lose_two_disks, roll_back_two, roll_back_unnoticed};
pub use self::slowness::{CatchUp, catch_up, elect_on_slow_disks};
use crate::node::{Ground, NODES};
use crate::nodes::SimulatedNodes;
use crate::outcome::SimulationResult;
use crate::people::{self, Crowd, PEOPLE, SharedState};
use crate::story::{Options, run_in_world};
use crate::strikes::FaultTarget;

const STEP: Duration = Duration::from_millis(100);
/// The shard of all conversations.
const SHARD: ShardId = ShardId(1);

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn machine(place: usize) -> Machine {
    Machine(NODES[place])
}

/// Adds a delay in both directions between a node and the two others.
fn move_away(place: usize, one_way: Duration) {
    for other in others(place) {
        net::slow_down(machine(place), machine(other), one_way);
        net::slow_down(machine(other), machine(place), one_way);
    }
}

fn others(place: usize) -> [usize; 2] {
    [(place + 1) % NODES.len(), (place + 2) % NODES.len()]
}

/// A working cluster with its users.
struct Scene {
    nodes: SimulatedNodes,
    shared: Arc<Mutex<SharedState>>,
    people: Vec<Process>,
}

fn tell(seed: u64, story: impl AsyncFnOnce(&mut Scene) -> Result<(), String>) -> Vec<String> {
    let ground = Ground::lay(NODES.len() as u64);
    let whole = async {
        let mut scene = Scene { nodes: SimulatedNodes::start(ground), shared: Arc::default(), people: Vec::new() };
        scene.nodes.run_for(seconds(2)).await;
        scene.start_users();
        scene.nodes.run_for(seconds(1)).await;
        let mut wrong: Vec<String> = story(&mut scene).await.err().into_iter().collect();
        wrong.append(&mut scene.nodes.wrong);
        wrong.append(&mut scene.shared.lock().problems);
        if !wrong.is_empty() {
            wrong.extend(
                (0..NODES.len())
                    .filter_map(|place| scene.nodes.cluster(place))
                    .map(|it| crate::judge::describe_node(&it)),
            );
        }
        scene.stop_users();
        scene.nodes.kill_all();
        SimulationResult { wrong, ..SimulationResult::default() }
    };
    run_in_world(seed, Options::default(), whole).wrong
}

impl Scene {
    fn start_users(&mut self) {
        let crowd = Crowd { pause: Duration::from_millis(500), in_turn: true, ..Crowd::default() };
        self.people = people::start_users(&self.shared, &crowd);
    }

    /// Returns what they have seen.
    fn stop_users(&mut self) -> Arc<Mutex<SharedState>> {
        self.people.drain(..).for_each(|person| person.kill(false));
        std::mem::take(&mut self.shared)
    }

    fn status(&mut self, place: usize) -> Option<ClusterStatus> {
        self.nodes.cluster(place).map(|cluster| cluster.status())
    }

    /// The reason why a node is unfit, as the node at `asked` shows it.
    fn cause(&mut self, asked: usize, place: usize) -> Option<UnfitCause> {
        Some(self.status(asked)?.peers.get(place)?.unfit.as_ref()?.cause)
    }

    fn leader(&mut self, shard: ShardId) -> Result<usize, String> {
        let leader = self.nodes.cluster(0).and_then(|cluster| cluster.leader(shard));
        NODES.iter().position(|node| Some(*node) == leader).ok_or_else(|| format!("shard {shard} has no leader"))
    }

    async fn until(
        &mut self,
        within: Duration,
        what: &str,
        mut is_so: impl FnMut(&mut Self) -> bool,
    ) -> Result<(), String> {
        let begun = Instant::now();
        while !is_so(self) {
            if begun.elapsed() > within {
                return Err(format!("not within {within:?}: {what}"));
            }
            self.nodes.run_for(STEP).await;
        }
        Ok(())
    }

    async fn all_are_served(&mut self, within: Duration) -> Result<(), String> {
        // Acks that were on their way do not count.
        let since = Instant::now() + seconds(1);
        let served = |scene: &mut Self| scene.shared.lock().served.values().filter(|at| **at > since).count() as u64;
        self.until(within, "every user gets an ack", |scene| served(scene) == PEOPLE).await
    }

    /// Checks that all nodes become fit, and have every acked message once.
    async fn judge(&mut self) -> Result<(), String> {
        let is_well = |status: ClusterStatus| {
            status.link_faults().is_empty()
                && status.peers.iter().all(|it| it.connected && it.unfit.is_none() && !it.catching_up)
        };
        let are_well = |scene: &mut Self| (0..NODES.len()).all(|place| scene.status(place).is_some_and(is_well));
        self.until(seconds(30), "all nodes are fit again", are_well).await?;
        self.shared.lock().is_ending = true;
        let wrong = crate::judge::judge(&mut self.nodes, &self.shared, seconds(60)).await;
        if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) }
    }
}
