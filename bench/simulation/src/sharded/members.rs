//! The nodes of a simulated cluster: starts, crashes, restarts and removes them.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use cluster::{Cluster, Housekeeping, Timing};
use parking_lot::Mutex;
use tokio::chance;
use tokio::disk::Disk;
use tokio::machine::Machine;
use tokio::net;
use tokio::time::Instant;

use super::files::FileDisks;
use super::node::{self, NodeParts, RunningNodes};
use super::{PEOPLE, SHARDS};
use crate::faults::InjectedFaults;
use crate::node::{Ground, NodeConfig, SimulatedNode};
use crate::people::SharedState;
use crate::strikes::FaultTarget;

/// Maximum downtime of a crashed node.
const DOWNTIME_MAX: Duration = Duration::from_millis(2_500);

/// With many shards on many nodes, the usual intervals would take more time than everything else.
const HOUSEKEEPING: Housekeeping = Housekeeping {
    sweep_every: Duration::from_secs(4),
    purge_every: Duration::from_secs(2),
    collect_every: Duration::from_secs(3),
    log_keep_entries: 20,
    // Less than the longest downtime, so that votes move while nodes are down, and while they return.
    replace_after: Duration::from_millis(1_500),
};

/// A member of the cluster.
struct MemberNode {
    config: NodeConfig,
    node: SimulatedNode<NodeParts>,
    /// Restart time, if the node is down.
    back: Option<Instant>,
    /// The machine loses power together with the process, which is about to die.
    loses_power: bool,
    /// The node has started, and others can reach it.
    is_known: bool,
}

pub(super) struct ShardedNodes {
    ground: Arc<Ground>,
    shared: Arc<Mutex<SharedState>>,
    /// In joining order.
    members: Vec<MemberNode>,
    pub(super) running: RunningNodes,
    pub(super) files: FileDisks,
    /// The nodes that clients know.
    pub(super) known: Arc<Mutex<Vec<NodeId>>>,
    pub(super) faults: InjectedFaults,
    pub(super) wrong: Vec<String>,
}

impl FaultTarget for ShardedNodes {
    fn nodes(&self) -> usize {
        self.members.len()
    }

    fn machine(&self, place: usize) -> Machine {
        Machine(self.members[place].config.id)
    }

    fn people(&self) -> u64 {
        PEOPLE
    }

    fn crash(&mut self, place: usize, power_cut: bool) {
        if self.members[place].back.is_none() {
            self.kill(place, power_cut);
            self.faults.crashed(self.machine(place), power_cut);
            self.members[place].back = Some(Instant::now() + chance::micros(1_000..DOWNTIME_MAX.as_micros() as u64));
        }
    }

    fn kill_after_steps(&mut self, place: usize, steps: u64) {
        self.members[place].loses_power = chance::percent(50);
        self.members[place].node.process.die_after(steps);
    }

    fn set_clock(&mut self, place: usize, ahead_ms: i64) {
        self.members[place].node.process.set_clock(ahead_ms);
        self.faults.clocks += 1;
    }

    fn faults(&mut self) -> &mut InjectedFaults {
        &mut self.faults
    }

    fn problems(&self) -> &[String] {
        &self.wrong
    }

    /// Also registers nodes that have started.
    fn update_nodes(&mut self) {
        for place in (0..self.members.len()).rev() {
            let id = self.members[place].config.id;
            if self.members[place].back.is_none() && !self.members[place].node.process.is_alive() {
                if self.running.is_expelled(id) {
                    self.kill(place, false);
                    self.forget(place);
                    continue;
                }
                self.crash(place, self.members[place].loses_power);
            }
            if self.members[place].back.is_some_and(|back| back <= Instant::now()) {
                net::powered_on(Machine(id));
                self.members[place].node = self.start(&self.members[place].config);
                self.members[place].back = None;
            }
            let MemberNode { node, is_known, .. } = &mut self.members[place];
            match node.poll_started() {
                Ok(Some(parts)) if !*is_known => {
                    let parts = parts.clone();
                    *is_known = true;
                    self.running.add(id, node.process.clone(), parts);
                }
                Ok(_) => {}
                Err(why) => {
                    self.wrong.push(format!("node {id} does not start again: {why}"));
                    self.crash(place, false);
                }
            }
        }
    }

    fn heal(&mut self) {
        net::heal_all();
        self.members.iter().for_each(|member| member.node.process.set_clock(0));
    }
}

impl ShardedNodes {
    /// Founds a new cluster of this many nodes.
    pub(super) fn found(ground: Arc<Ground>, shared: Arc<Mutex<SharedState>>, founders: u64) -> Self {
        let mut nodes = Self {
            ground,
            shared,
            members: Vec::new(),
            running: RunningNodes::default(),
            files: FileDisks::default(),
            known: Arc::default(),
            faults: InjectedFaults::default(),
            wrong: Vec::new(),
        };
        let members: Vec<NodeId> = (1..=founders).collect();
        members.iter().for_each(|id| nodes.add(*id, members.clone(), false));
        nodes
    }

    /// Adds a node with an empty disk.
    pub(super) fn add(&mut self, id: NodeId, members: Vec<NodeId>, joined: bool) {
        let timing = Timing::default();
        let config = NodeConfig { id, members, joined, shards: SHARDS, timing, housekeeping: HOUSEKEEPING };
        let node = self.start(&config);
        self.members.push(MemberNode { config, node, back: None, loses_power: false, is_known: false });
        self.known.lock().push(id);
    }

    fn start(&self, config: &NodeConfig) -> SimulatedNode<NodeParts> {
        let running = self.running.clone();
        let files = self.files.clone();
        let shared = self.shared.clone();
        let program = node::run(self.ground.clone(), config.clone(), running, files, shared);
        SimulatedNode::start(config.id, program)
    }

    fn kill(&mut self, place: usize, power_cut: bool) {
        let member = &mut self.members[place];
        self.running.remove(member.config.id);
        member.is_known = false;
        member.node.kill(power_cut);
    }

    /// Ends a node, which stays away until [`Self::bring_back`].
    pub(super) fn lose(&mut self, node: NodeId) {
        self.restart_after(node, Duration::from_secs(86_400));
    }

    pub(super) fn bring_back(&mut self, node: NodeId) {
        self.restart_after(node, Duration::ZERO);
    }

    fn restart_after(&mut self, node: NodeId, downtime: Duration) {
        let Some(place) = self.members.iter().position(|member| member.config.id == node) else { return };
        if self.members[place].back.is_none() {
            self.kill(place, false);
            self.faults.crashed(self.machine(place), false);
        }
        self.members[place].back = Some(Instant::now() + downtime);
    }

    /// Removes a node with all of its data.
    pub(super) fn destroy(&mut self, node: NodeId) {
        if let Some(place) = self.members.iter().position(|member| member.config.id == node) {
            self.kill(place, true);
            Disk::default().put(Machine(node));
            self.faults.lost_disks += 1;
            self.forget(place);
        }
    }

    fn forget(&mut self, place: usize) {
        let gone = self.members.remove(place);
        self.known.lock().retain(|node| *node != gone.config.id);
        self.files.destroy(gone.config.id);
    }

    /// Polls `done` until it returns a value, while nodes that are down restart.
    pub(super) async fn until<T>(
        &mut self,
        deadline: Instant,
        mut done: impl AsyncFnMut(&RunningNodes) -> Option<T>,
    ) -> Option<T> {
        while Instant::now() < deadline {
            if self.members.iter().all(|member| member.is_known)
                && let Some(found) = done(&self.running).await
            {
                return Some(found);
            }
            self.run_for(Duration::from_millis(100)).await;
        }
        None
    }

    /// A node purges its whole log, so that nodes that are down need a snapshot.
    pub(super) fn compact(&self, node: NodeId) {
        let compact = |parts: &NodeParts| drop(tokio::spawn(compact_all(parts.cluster.clone())));
        // The node may be down, which does not matter.
        let _ = self.running.inspect(node, compact);
    }

    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.members.iter().map(|member| member.config.id).collect()
    }

    /// Ends the simulation.
    pub(super) fn kill_all(&mut self) {
        (0..self.members.len()).for_each(|place| self.kill(place, false));
    }
}

async fn compact_all(cluster: Cluster) {
    for shard in 0..=cluster.shards() {
        // A failure does not matter.
        let _ = cluster.compact(chat::ids::ShardId(shard)).await;
    }
}
