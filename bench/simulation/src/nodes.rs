//! The nodes of a simulation: applies faults to them and restarts them.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use cluster::{Cluster, Timing};
use tokio::bug::{self, Bug};
use tokio::chance;
use tokio::machine::{Machine, Process};
use tokio::net;
use tokio::time::Instant;

use crate::faults::InjectedFaults;
use crate::node::{self, Ground, NODES, SimulatedNode};
use crate::people::PEOPLE;
use crate::strikes::FaultTarget;

/// Maximum downtime of a crashed node.
const DOWNTIME_MAX: Duration = Duration::from_millis(2_500);

/// The nodes, running or not.
pub(crate) struct SimulatedNodes {
    ground: Arc<Ground>,
    nodes: Vec<SimulatedNode>,
    /// Restart times of the nodes that are down.
    back: [Option<Instant>; NODES.len()],
    /// The machine loses power together with the process, which is about to die.
    loses_power: [bool; NODES.len()],
    pub(crate) faults: InjectedFaults,
    pub(crate) wrong: Vec<String>,
}

impl FaultTarget for SimulatedNodes {
    fn nodes(&self) -> usize {
        NODES.len()
    }

    fn machine(&self, place: usize) -> Machine {
        Machine(NODES[place])
    }

    fn people(&self) -> u64 {
        PEOPLE
    }

    fn crash(&mut self, place: usize, power_cut: bool) {
        if self.back[place].is_some() {
            return;
        }
        self.nodes[place].kill(power_cut);
        self.faults.crashed(Machine(NODES[place]), power_cut);
        self.back[place] = Some(Instant::now() + chance::micros(1_000..DOWNTIME_MAX.as_micros() as u64));
    }

    fn kill_after_steps(&mut self, place: usize, steps: u64) {
        self.loses_power[place] = chance::percent(50);
        self.nodes[place].process.die_after(steps);
    }

    fn set_clock(&mut self, place: usize, ahead_ms: i64) {
        self.nodes[place].process.set_clock(ahead_ms);
        self.faults.clocks += 1;
    }

    fn faults(&mut self) -> &mut InjectedFaults {
        &mut self.faults
    }

    fn problems(&self) -> &[String] {
        &self.wrong
    }

    fn update_nodes(&mut self) {
        for (place, node) in NODES.into_iter().enumerate() {
            if self.back[place].is_none() && !self.nodes[place].process.is_alive() {
                self.crash(place, self.loses_power[place]);
            }
            if self.back[place].is_some_and(|back| back <= Instant::now()) {
                self.back[place] = None;
                net::powered_on(Machine(node));
                self.nodes[place] = start(&self.ground, place);
            }
            if let Err(why) = self.nodes[place].poll_started() {
                self.wrong.push(format!("node {} does not start again: {why}", node));
                self.crash(place, false);
            }
        }
    }

    fn heal(&mut self) {
        net::heal_all();
        self.nodes.iter().for_each(|node| node.process.set_clock(0));
    }
}

/// The leader's lease ends before another leader can be elected: both depend on the same times.
fn timing(place: usize) -> Timing {
    let usual = Timing::default();
    match bug::planted(Bug::StaleLease) && place == 0 {
        true => Timing { election_max: usual.election_max * 20, ..usual },
        false => usual,
    }
}

fn start(ground: &Arc<Ground>, place: usize) -> SimulatedNode {
    SimulatedNode::start(NODES[place], node::run(ground.clone(), NODES[place], timing(place)))
}

impl SimulatedNodes {
    pub(crate) fn start(ground: Arc<Ground>) -> Self {
        let nodes = (0..NODES.len()).map(|place| start(&ground, place)).collect();
        let back = Default::default();
        let dark = Default::default();
        let faults = InjectedFaults::default();
        let wrong = Vec::new();
        Self { ground, nodes, back, loses_power: dark, faults, wrong }
    }

    /// Kills a node, which stays down until [`Self::restart`].
    pub(crate) fn stop(&mut self, place: usize) {
        self.crash(place, false);
        self.back[place] = Some(Instant::now() + Duration::from_secs(24 * 3_600));
    }

    pub(crate) fn restart(&mut self, place: usize) {
        self.back[place] = Some(Instant::now());
    }

    pub(crate) fn ground(&self) -> &Arc<Ground> {
        &self.ground
    }

    pub(crate) fn process(&self, place: usize) -> &Process {
        &self.nodes[place].process
    }

    /// The node's cluster, if it runs.
    pub(crate) fn cluster(&mut self, place: usize) -> Option<Cluster> {
        self.nodes[place].poll_started().ok().flatten().cloned()
    }

    /// The clusters of all nodes, once all of them are running.
    fn all(&mut self) -> Option<Vec<Cluster>> {
        self.nodes.iter_mut().map(|node| node.poll_started().ok().flatten().cloned()).collect()
    }

    /// A node purges its whole log, so that nodes that are down need a snapshot.
    pub(crate) fn compact(&mut self, place: usize) {
        self.spawn(place, |cluster| async move {
            for shard in 0..=cluster.shards() {
                // A failure does not matter.
                let _ = cluster.compact(ShardId(shard)).await;
            }
        });
    }

    /// Starts a task in the node's process, unless the node is down.
    pub(crate) fn spawn<F>(&mut self, place: usize, task: impl FnOnce(Cluster) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let Ok(Some(cluster)) = self.nodes[place].poll_started() else { return };
        let task = task(cluster.clone());
        self.nodes[place].process.run(|| tokio::spawn(task));
    }

    /// Ends the simulation.
    pub(crate) fn kill_all(&mut self) {
        for node in &mut self.nodes {
            node.kill(false);
        }
    }

    /// Polls `done` until it returns a value, while nodes that are down restart.
    pub(crate) async fn until<T>(
        &mut self,
        deadline: Instant,
        mut done: impl AsyncFnMut(Vec<Cluster>) -> Option<T>,
    ) -> Option<T> {
        while Instant::now() < deadline {
            if let Some(all) = self.all()
                && let Some(found) = done(all).await
            {
                return Some(found);
            }
            self.run_for(Duration::from_millis(100)).await;
        }
        None
    }
}
