//! A cluster that grows and shrinks while a load runs: nodes join by a token, catch up and vote; others leave
//! permanently, even those that founded the cluster.

use std::time::{Duration, Instant};

use chat::ids::NodeId;
use tokio::runtime::Handle;

use super::MeasuredLoad;
use super::watch::{Conductor, ConductorContext, TimeFromWindow};
use crate::spawn::Spawned;
use crate::summary::MarkKind;
use crate::target::TargetOptions;

/// Time limit for a node's response.
const ANSWER_WITHIN: Duration = Duration::from_millis(300);
/// Interval of checks whether a change is complete, in seconds.
const CHECK_INTERVAL_S: f64 = 0.2;
/// Time limit for a change that is not complete when the load ends.
const DONE_WITHIN: Duration = Duration::from_secs(60);

/// A change of the cluster. It begins after the previous one is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrowthChange {
    Join,
    Remove(NodeId),
}

/// From `first` nodes to `most`, then to `last`. Old and new nodes leave: the first one, the third one, and so on.
pub fn up_and_down(first: u16, most: u16, last: u16) -> Vec<GrowthChange> {
    let joins = std::iter::repeat_n(GrowthChange::Join, most.saturating_sub(first).into());
    let leaving = (1..=most).step_by(2).chain((2..=most).step_by(2)).take(most.saturating_sub(last).into());
    joins.chain(leaving.map(|node| GrowthChange::Remove(node.into()))).collect()
}

/// A change in progress.
#[derive(Debug, Clone, Copy)]
struct ChangeInProgress {
    change: GrowthChange,
    node: NodeId,
    since_s: f64,
    looked_s: f64,
}

pub(super) struct GrowthRun<'a> {
    spawned: &'a mut Spawned,
    runtime: Handle,
    changes: Vec<GrowthChange>,
    /// Pause before the first change, and after each one.
    pause: Duration,
    /// Earliest start of the next change, in seconds of the window.
    next_s: f64,
    done: usize,
    doing: Option<ChangeInProgress>,
    /// Seconds that each change took.
    pub(super) took: Vec<(GrowthChange, f64)>,
    pub(super) errors: Vec<String>,
}

impl<'a> GrowthRun<'a> {
    pub(super) fn new(spawned: &'a mut Spawned, runtime: Handle, changes: Vec<GrowthChange>, pause: Duration) -> Self {
        let took = Vec::new();
        let troubles = Vec::new();
        let next_s = pause.as_secs_f64();
        Self { spawned, runtime, changes, pause, next_s, done: 0, doing: None, took, errors: troubles }
    }

    fn begin(&mut self, change: GrowthChange, at_s: f64, scene: &mut ConductorContext<'_>) -> Result<(), String> {
        let node = match change {
            GrowthChange::Join => {
                let joined = self.runtime.block_on(self.spawned.join()).map_err(|error| error.to_string())?;
                self.spawned.processes().iter().for_each(|process| scene.watch.replace(process));
                joined
            }
            GrowthChange::Remove(node) => {
                let admin = self.spawned.admin_beside(node).map_err(|error| error.to_string())?;
                self.runtime.block_on(admin.remove_node(node, false)).map_err(|error| error.to_string())?;
                node
            }
        };
        let said = match change {
            GrowthChange::Join => format!("node {node} joins"),
            GrowthChange::Remove(_) => format!("node {node} leaves"),
        };
        scene.mark(at_s, MarkKind::Restart, said);
        self.doing = Some(ChangeInProgress { change, node, since_s: at_s, looked_s: at_s });
        Ok(())
    }

    /// Checks that the change is complete: a joined node is active, a removed one is gone, and no replica has to move.
    fn is_complete(&mut self, doing: ChangeInProgress) -> bool {
        let Ok(admin) = self.spawned.admin_beside(doing.node) else { return false };
        let asked = async {
            let status = admin.status().await.ok()?;
            let plan = admin.plan().await.ok()?;
            Some((status, plan))
        };
        let answer = self.runtime.block_on(async { tokio::time::timeout(ANSWER_WITHIN, asked).await.ok() });
        let Some((status, plan)) = answer.flatten() else { return false };
        let state = status.cluster.peers.iter().find(|peer| peer.node == doing.node).map(|peer| peer.state.as_str());
        let there = match doing.change {
            GrowthChange::Join => state == Some("active"),
            GrowthChange::Remove(_) => state.is_none(),
        };
        let placed =
            status.cluster.shards.iter().all(|shard| shard.preferred.is_some_and(|node| shard.voters.contains(&node)));
        // Under load, the balance could always be improved a little more.
        there && placed && !plan.rebalancing
    }

    fn complete(&mut self, doing: ChangeInProgress, at_s: f64) {
        if let GrowthChange::Remove(node) = doing.change {
            self.runtime.block_on(self.spawned.wait_stopped(node, DONE_WITHIN));
            self.spawned.forget(node);
        }
        self.took.push((doing.change, at_s - doing.since_s));
        self.doing = None;
        self.done += 1;
        self.next_s = at_s + self.pause.as_secs_f64();
    }
}

impl Conductor for GrowthRun<'_> {
    fn on_tick(&mut self, at: TimeFromWindow, scene: &mut ConductorContext<'_>) {
        let TimeFromWindow(at_s) = at;
        if let Some(doing) = self.doing {
            if at_s - doing.looked_s >= CHECK_INTERVAL_S {
                self.doing = Some(ChangeInProgress { looked_s: at_s, ..doing });
                if self.is_complete(doing) {
                    self.complete(doing, at_s);
                }
            }
            return;
        }
        if at_s < self.next_s {
            return;
        }
        let Some(change) = self.changes.get(self.done).copied() else {
            scene.engine.enough();
            return;
        };
        if let Err(trouble) = self.begin(change, at_s, scene) {
            self.errors.push(format!("{change:?} did not happen: {trouble}"));
            self.done = self.changes.len();
        }
    }

    fn finish(&mut self) {
        // A change was in progress when the load ended. The final checks need the remaining nodes.
        let Some(doing) = self.doing else { return };
        let begun = Instant::now();
        while !self.is_complete(doing) {
            if begun.elapsed() >= DONE_WITHIN {
                self.errors.push(format!("{:?} of node {} did not complete in time", doing.change, doing.node));
                return;
            }
            self.runtime.block_on(async { tokio::time::sleep(ANSWER_WITHIN).await });
        }
        self.complete(doing, doing.looked_s + begun.elapsed().as_secs_f64());
    }

    fn present(&self) -> Option<TargetOptions> {
        self.spawned.target().ok()
    }
}

/// Adds the results of the changes to the run.
pub(super) fn record(measured: &mut MeasuredLoad, took: &[(GrowthChange, f64)], troubles: Vec<String>, planned: usize) {
    measured.checks.notes.extend(took.iter().map(|(change, s)| format!("{change:?}: complete after {s:.1} s")));
    measured.checks.notes.extend(troubles);
    measured.outcome.acks.sort_unstable();
    let pauses = measured.outcome.acks.windows(2).map(|pair| pair[1].0 - pair[0].0);
    if let Some(longest_us) = pauses.max() {
        measured.checks.notes.push(format!("longest time without any ack: {:.0} ms", longest_us as f64 / 1e3));
    }
    measured.outcome.acks = Vec::new();
    if took.len() < planned {
        measured.unhealthy = Some(format!("{} of {planned} changes were completed", took.len()));
    }
}

#[cfg(test)]
mod tests {
    use super::GrowthChange::{Join, Remove};
    use super::*;

    #[test]
    fn a_cluster_grows_first_and_then_nodes_of_every_age_leave() {
        assert_eq!(up_and_down(1, 5, 3), [Join, Join, Join, Join, Remove(1), Remove(3)]);
        assert_eq!(up_and_down(3, 4, 1), [Join, Remove(1), Remove(3), Remove(2)]);
        assert_eq!(up_and_down(3, 3, 3), []);
    }
}
