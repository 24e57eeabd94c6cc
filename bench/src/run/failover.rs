//! Failures while a load runs: the node that leads most groups of the run is killed, frozen or cut off from another
//! node, again and again. Measures the time without acks after each failure.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};

use super::watch::{Conductor, ConductorContext, TimeFromWindow};
use super::{MeasuredLoad, RunPlan};
use crate::spawn::{SpawnError, Spawned};
use crate::summary::MarkKind;
use node_control::client::AdminClient;
use node_control::status::NodeStatus;
use tokio::runtime::Handle;

/// The load that all nodes have after the last failure, in seconds, if it ends then.
const AFTER_LAST_S: f64 = 2.0;
/// Time limit for a node's response.
const ANSWER_WITHIN: Duration = Duration::from_millis(300);

/// A planned failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlannedKill {
    /// Offset from the beginning of the measured window.
    pub at: Duration,
    pub victim: KillVictim,
    pub how: FailureKind,
    /// Time until the node is brought back.
    pub restart_after: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// SIGKILL.
    Kill,
    /// SIGTERM: the node shuts down gracefully.
    Stop,
    /// SIGSTOP, and later SIGCONT.
    Freeze,
    /// Drops the node's traffic to one other node, a different one each time. Only for nodes with networks of their
    /// own.
    Cut,
}

/// In order of time.
pub type Kills = Vec<PlannedKill>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KillVictim {
    /// The node that leads most of the run's groups.
    Leader,
    Node(NodeId),
}

/// `count` failures of leaders, one in each period of `every`, in its middle.
pub fn leaders(how: FailureKind, count: u32, every: Duration, restart_after: Duration) -> Kills {
    at(count, every, |_| (KillVictim::Leader, how), restart_after)
}

/// `count` graceful restarts, of one node after the other.
pub fn rolling(nodes: u64, count: u32, every: Duration, restart_after: Duration) -> Kills {
    at(count, every, |number| (KillVictim::Node(u64::from(number) % nodes + 1), FailureKind::Stop), restart_after)
}

fn at(count: u32, every: Duration, who: impl Fn(u32) -> (KillVictim, FailureKind), restart_after: Duration) -> Kills {
    let kill = |number| {
        let (victim, how) = who(number);
        PlannedKill { at: every / 2 + every * number, victim, how, restart_after }
    };
    (0..count).map(kill).collect()
}

/// A failure that happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KilledNode {
    pub node: NodeId,
    /// On the engine's clock.
    pub at_us: u64,
    /// For each group, whether the node led its shard.
    pub led: Vec<bool>,
}

/// A node that has failed and is not ready yet.
#[derive(Debug, Clone, Copy)]
struct FailedNode {
    node: NodeId,
    how: FailureKind,
    /// The node that it cannot reach, if it was cut off.
    other: NodeId,
    /// The time at which to bring it back, in seconds of the window.
    back_s: f64,
    mended: bool,
}

pub(super) struct FailoverRun<'a> {
    spawned: &'a mut Spawned,
    admins: BTreeMap<NodeId, AdminClient>,
    runtime: Handle,
    kills: Kills,
    /// The shard of each group.
    shards: Vec<ShardId>,
    /// The end of the measured window. There are no failures after it.
    until_s: f64,
    ends_with_failures: bool,
    /// The time when the last failed node was back.
    all_back_s: Option<f64>,
    done: usize,
    down: Option<FailedNode>,
    pub(super) killed: Vec<KilledNode>,
    pub(super) errors: Vec<String>,
}

impl<'a> FailoverRun<'a> {
    pub(super) fn new(
        spawned: &'a mut Spawned,
        admins: Vec<AdminClient>,
        runtime: Handle,
        kills: Kills,
        shards: Vec<ShardId>,
        plan: &RunPlan,
    ) -> Self {
        let admins = spawned.nodes().into_iter().zip(admins).collect();
        Self {
            spawned,
            admins,
            runtime,
            kills,
            shards,
            until_s: plan.load.measured.as_secs_f64(),
            ends_with_failures: plan.ends_with_failures,
            all_back_s: None,
            done: 0,
            down: None,
            killed: Vec::new(),
            errors: Vec::new(),
        }
    }

    fn status(&self) -> Option<NodeStatus> {
        // A dead node does not respond, but any other node knows the leaders.
        self.admins.values().find_map(|admin| self.within(admin.status())?.ok())
    }

    /// A node's response, if it arrives soon. The load continues meanwhile and must be monitored.
    fn within<T>(&self, answer: impl IntoFuture<Output = T>) -> Option<T> {
        self.runtime.block_on(async { tokio::time::timeout(ANSWER_WITHIN, answer).await.ok() })
    }

    fn kill(&mut self, kill: PlannedKill, at_s: f64, scene: &mut ConductorContext<'_>) -> Result<(), String> {
        let status = self.status().ok_or("no node reports the leaders")?;
        let leaders: BTreeMap<ShardId, NodeId> =
            status.cluster.shards.iter().filter_map(|shard| Some((shard.shard, shard.leader?))).collect();
        let node = match kill.victim {
            KillVictim::Node(node) => node,
            KillVictim::Leader => busiest(&self.shards, &leaders).ok_or("no shard has a leader")?,
        };
        let led: Vec<bool> = self.shards.iter().map(|shard| leaders.get(shard) == Some(&node)).collect();
        let others: Vec<NodeId> = self.spawned.nodes().into_iter().filter(|other| *other != node).collect();
        let other = others.get(self.done % others.len().max(1)).copied().unwrap_or_default();
        let (failed, said) = match kill.how {
            FailureKind::Kill => (self.spawned.kill(node), "killed".to_owned()),
            FailureKind::Stop => (self.spawned.terminate(node), "stopped".to_owned()),
            FailureKind::Freeze => (self.spawned.freeze(node, true), "frozen".to_owned()),
            FailureKind::Cut => (self.spawned.cut(node, other, true), format!("cut off from node {other}")),
        };
        failed.map_err(|error| error.to_string())?;
        self.killed.push(KilledNode { node, at_us: scene.engine.now_us(), led });
        scene.mark(at_s, MarkKind::Kill, format!("node {node} {said}"));
        let back_s = at_s + kill.restart_after.as_secs_f64();
        self.down = Some(FailedNode { node, how: kill.how, other, back_s, mended: false });
        Ok(())
    }

    /// Undoes the failure. Returns false if the node is still shutting down.
    fn mend(&mut self, FailedNode { node, how, other, .. }: FailedNode) -> Result<bool, SpawnError> {
        match how {
            FailureKind::Freeze => self.spawned.freeze(node, false)?,
            FailureKind::Cut => self.spawned.cut(node, other, false)?,
            FailureKind::Kill | FailureKind::Stop if self.spawned.is_running(node) => return Ok(false),
            FailureKind::Kill | FailureKind::Stop => self.spawned.start_node(node)?,
        }
        Ok(true)
    }

    /// Brings the failed node back when it is time, and checks whether it is ready.
    fn revive(&mut self, at_s: f64, scene: &mut ConductorContext<'_>) -> Result<(), String> {
        let Some(failed) = self.down.filter(|failed| at_s >= failed.back_s) else { return Ok(()) };
        let node = failed.node;
        if !failed.mended {
            if !self.mend(failed).map_err(|error| error.to_string())? {
                return Ok(());
            }
            scene.mark(at_s, MarkKind::Restart, format!("node {node} is back"));
            self.spawned.processes().iter().for_each(|process| scene.watch.replace(process));
            self.down = Some(FailedNode { mended: true, ..failed });
        }
        let ready = self.admins.get(&node).and_then(|admin| self.within(admin.ready())?.ok());
        if ready.is_some_and(|readiness| readiness.ready) {
            self.down = None;
        }
        Ok(())
    }
}

impl Conductor for FailoverRun<'_> {
    fn on_tick(&mut self, at: TimeFromWindow, scene: &mut ConductorContext<'_>) {
        let TimeFromWindow(at_s) = at;
        if let Err(trouble) = self.revive(at_s, scene) {
            self.errors.push(trouble);
            self.down = None;
        }
        if self.ends_with_failures && self.done == self.kills.len() && self.down.is_none() {
            let all_back_s = *self.all_back_s.get_or_insert(at_s);
            if at_s >= all_back_s + AFTER_LAST_S {
                scene.engine.enough();
            }
        }
        let Some(kill) = self.kills.get(self.done).copied().filter(|kill| at_s >= kill.at.as_secs_f64()) else {
            return;
        };
        // Two dead nodes leave no majority of three: the next failure waits until the last node is ready again.
        if self.down.is_some() || at_s >= self.until_s {
            return;
        }
        self.done += 1;
        if let Err(trouble) = self.kill(kill, at_s, scene) {
            self.errors.push(format!("the kill due at {} s did not happen: {trouble}", kill.at.as_secs()));
        }
    }

    fn finish(&mut self) {
        let Some(failed) = self.down.take() else { return };
        let node = failed.node;
        if failed.how == FailureKind::Stop && !failed.mended {
            self.runtime.clone().block_on(self.spawned.wait_stopped(node, BACK_WITHIN));
        }
        let mended = if failed.mended { Ok(true) } else { self.mend(failed) };
        let ready = mended.and_then(|_| self.runtime.clone().block_on(self.spawned.wait_ready(node, BACK_WITHIN)));
        if let Err(error) = ready {
            self.errors.push(format!("node {node} did not come back: {error}"));
        }
    }
}

/// Time limit for the last failed node to be ready for the final checks.
const BACK_WITHIN: Duration = Duration::from_secs(60);

/// The node that leads the shards of the most groups.
fn busiest(shards: &[ShardId], leaders: &BTreeMap<ShardId, NodeId>) -> Option<NodeId> {
    let mut led: BTreeMap<NodeId, usize> = BTreeMap::new();
    for leader in shards.iter().filter_map(|shard| leaders.get(shard)) {
        *led.entry(*leader).or_default() += 1;
    }
    led.into_iter().max_by_key(|(_, groups)| *groups).map(|(node, _)| node)
}

/// Effect of a failure on acks, in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pause {
    /// The longest time without an ack from any single shard that the node led.
    pub moved_us: u64,
    /// The longest time without any ack at all.
    pub overall_us: u64,
}

/// The longest pauses after each failure, until the next one (or the end). `acks` is in time order.
pub fn pauses(killed: &[KilledNode], acks: &[(u64, u32)], shards: &[ShardId], end_us: u64) -> Vec<Pause> {
    let pause = |(number, kill): (usize, &KilledNode)| {
        let until_us = killed.get(number + 1).map_or(end_us, |next| next.at_us);
        let from = acks.partition_point(|(at_us, _)| *at_us < kill.at_us);
        let window = acks[from..].iter().take_while(|(at_us, _)| *at_us < until_us);
        let mut overall = Longest::from(kill.at_us);
        let mut moved: BTreeMap<ShardId, Longest> = BTreeMap::new();
        let led = shards.iter().zip(&kill.led).filter(|(_, led)| **led);
        led.for_each(|(shard, _)| {
            moved.entry(*shard).or_insert(Longest::from(kill.at_us));
        });
        for (at_us, group) in window {
            overall.ack(*at_us);
            if let Some(shard) = moved.get_mut(&shards[*group as usize]) {
                shard.ack(*at_us);
            }
        }
        overall.ack(until_us.max(kill.at_us));
        let moved_us = moved.into_values().map(|mut shard| {
            shard.ack(until_us.max(kill.at_us));
            shard.longest_us
        });
        Pause { moved_us: moved_us.max().unwrap_or_default(), overall_us: overall.longest_us }
    };
    killed.iter().enumerate().map(pause).collect()
}

/// The longest time between acks.
#[derive(Debug, Clone, Copy)]
struct Longest {
    last_us: u64,
    longest_us: u64,
}

impl Longest {
    fn from(at_us: u64) -> Self {
        Self { last_us: at_us, longest_us: 0 }
    }

    fn ack(&mut self, at_us: u64) {
        self.longest_us = self.longest_us.max(at_us.saturating_sub(self.last_us));
        self.last_us = at_us;
    }
}

/// Adds the results of the failures to the run.
pub(super) fn record(
    measured: &mut MeasuredLoad,
    killed: &[KilledNode],
    troubles: Vec<String>,
    shards: &[ShardId],
    planned: usize,
) {
    measured.outcome.acks.sort_unstable();
    let end_us = measured.outcome.acks.last().map_or(0, |(at_us, _)| *at_us);
    for (kill, pause) in killed.iter().zip(pauses(killed, &measured.outcome.acks, shards, end_us)) {
        measured.outcome.latencies.pause.saturating_record(pause.moved_us);
        let led = kill.led.iter().filter(|led| **led).count();
        let ms = |us: u64| us as f64 / 1e3;
        measured.checks.notes.push(format!(
            "failure of node {}, leader of {led} groups: {:.0} ms without an ack of a shard it led, {:.0} ms without any",
            kill.node,
            ms(pause.moved_us),
            ms(pause.overall_us)
        ));
    }
    measured.checks.notes.extend(troubles);
    measured.outcome.acks = Vec::new();
    if killed.len() < planned && !crate::interrupt::has_come() {
        let text = format!("{} of {planned} kills happened: nodes did not come back in time", killed.len());
        measured.unhealthy = Some(text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_node_that_leads_most_groups_is_found() {
        let leaders = BTreeMap::from([(ShardId(1), 1), (ShardId(2), 2), (ShardId(3), 2)]);
        let shards = [ShardId(1), ShardId(1), ShardId(1), ShardId(2), ShardId(3)];
        assert_eq!(busiest(&shards, &leaders), Some(1));
        assert_eq!(busiest(&shards[3..], &leaders), Some(2));
        assert_eq!(busiest(&[], &leaders), None);
    }

    #[test]
    fn a_pause_is_the_longest_silence_of_a_shard_that_moved() {
        let shards = [ShardId(1), ShardId(2), ShardId(3)];
        let killed = [
            KilledNode { node: 1, at_us: 1_000, led: vec![true, true, false] },
            KilledNode { node: 2, at_us: 10_000, led: vec![false, false, true] },
        ];
        let mut acks =
            vec![(900, 0), (1_100, 2), (1_900, 0), (2_000, 2), (5_000, 1), (6_000, 0), (9_900, 1), (9_950, 0)];
        acks.extend([(10_100, 0), (10_200, 2), (10_900, 2)]);
        let pauses = pauses(&killed, &acks, &shards, 11_000);
        assert_eq!(pauses[0], Pause { moved_us: 4_900, overall_us: 3_900 });
        assert_eq!(pauses[1], Pause { moved_us: 700, overall_us: 700 });
    }

    #[test]
    fn kills_are_spread_over_the_run() {
        let kills = leaders(FailureKind::Kill, 2, Duration::from_secs(8), Duration::from_secs(1));
        assert_eq!((kills[0].at, kills[0].victim), (Duration::from_secs(4), KillVictim::Leader));
        assert_eq!(kills[1].at, Duration::from_secs(12));
    }
}
