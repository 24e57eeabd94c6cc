//! The system under test: a Campanile cluster, spawned or already running, or another system to compare with.

use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::ids::ShardId;

use super::campanile::{self, ClusterUnderTest};
use super::counters::CounterWatch;
use super::failover::{self, FailoverRun, Kills};
use super::growth::{self, GrowthChange, GrowthRun};
use super::processes::Generators;
use super::rival::Rival;
use super::watch::Quiet;
use super::{MeasuredLoad, RunError, RunPlan, machine, open_gate, processes};
use crate::progress::Progress;
use crate::spawn::{SpawnError, SpawnOptions, Spawned};
use crate::summary::{self, Summary};
use crate::systems::{Clients, RivalSystem, RunningSystem};
use crate::target::{TargetOptions, has_tls};
use crate::usage::WatchedProcess;

/// The guarantee that a Campanile ack gives.
const PROMISE: &str = "ack: on the disks of a majority (fsync); order by the shard's leader, delivery after commit";

pub enum SystemUnderTest {
    Ours { cluster: Box<ClusterUnderTest>, spawned: Option<Box<Spawned>> },
    Rival(Rival),
}

impl SystemUnderTest {
    /// Starts a cluster.
    pub fn spawn(options: SpawnOptions, progress: Progress) -> Result<Self, RunError> {
        Self::of(options, Spawned::start(options), progress)
    }

    /// Starts a cluster of another build, with TLS.
    pub fn spawn_program(options: SpawnOptions, program: &Path, progress: Progress) -> Result<Self, RunError> {
        Self::of(options, Spawned::start_with_program(program, options.nodes, options.shards), progress)
    }

    /// Starts a cluster of nodes that can be cut off from each other.
    pub fn spawn_apart(options: SpawnOptions, progress: Progress) -> Result<Self, RunError> {
        Self::of(options, Spawned::start_apart(options), progress)
    }

    fn of(
        options: SpawnOptions,
        starting: impl Future<Output = Result<Spawned, SpawnError>>,
        progress: Progress,
    ) -> Result<Self, RunError> {
        let runtime = runtime()?;
        let spawned = runtime.block_on(starting)?;
        progress.print_line(&format!("{} nodes in {}", options.nodes, spawned.dir().display()));
        let cluster =
            ClusterUnderTest { options: spawned.target()?, processes: spawned.processes(), runtime, gate: open_gate };
        Ok(Self::Ours { cluster: Box::new(cluster), spawned: Some(Box::new(spawned)) })
    }

    /// Starts a cluster that grows and shrinks under the load.
    pub fn grow(
        options: SpawnOptions,
        plan: &RunPlan,
        changes: &[GrowthChange],
        pause: Duration,
        progress: Progress,
    ) -> Result<(Self, MeasuredLoad), RunError> {
        let room = options.nodes + changes.iter().filter(|change| **change == GrowthChange::Join).count() as u16;
        let runtime = runtime()?;
        let mut spawned = runtime.block_on(Spawned::start_with_room(options, room))?;
        progress.print_line(&format!("{} nodes in {}", options.nodes, spawned.dir().display()));
        let mut target = spawned.target()?;
        target.urls = spawned.urls_of(room);
        let cluster = ClusterUnderTest { options: target, processes: spawned.processes(), runtime, gate: open_gate };
        let handle = cluster.runtime.handle().clone();
        let conduct = |_: &[ShardId]| Ok(GrowthRun::new(&mut spawned, handle, changes.to_vec(), pause));
        let (mut measured, conductor, _) = campanile::run(&cluster, plan, conduct, progress)?;
        let took = conductor.took;
        let troubles = conductor.errors;
        growth::record(&mut measured, &took, troubles, changes.len());
        Ok((Self::Ours { cluster: Box::new(cluster), spawned: Some(Box::new(spawned)) }, measured))
    }

    /// Uses a cluster that is already running.
    pub fn target(options: TargetOptions, processes: Vec<WatchedProcess>) -> Result<Self, RunError> {
        let cluster = Box::new(ClusterUnderTest { options, processes, runtime: runtime()?, gate: open_gate });
        Ok(Self::Ours { cluster, spawned: None })
    }

    pub fn rival(
        system: RivalSystem,
        clients: Clients,
        streams: Option<u32>,
        progress: Progress,
    ) -> Result<Self, RunError> {
        let running = RunningSystem::start(system, clients)?;
        let rival = Rival { system, running, streams };
        progress.print_line(&format!("{} in {}", rival.name(), rival.running.dir().display()));
        Ok(Self::Rival(rival))
    }

    /// Runs the plan with new users and groups.
    pub fn run(&mut self, plan: &RunPlan, kills: Option<&Kills>, progress: Progress) -> Result<MeasuredLoad, RunError> {
        let disk = self.dir().map(|dir| machine::bytes_below(&dir));
        let mut measured = match (&mut *self, kills) {
            (Self::Ours { cluster, spawned: Some(spawned) }, None) if plan.habits.is_some() => {
                let watch = CounterWatch::new(spawned, cluster.runtime.handle(), plan.load.measured);
                let (measured, watch, _) = campanile::run(cluster, plan, |_| Ok(watch), progress)?;
                MeasuredLoad { node_counters: watch.counted(), ..measured }
            }
            (Self::Ours { cluster, .. }, None) => campanile::run(cluster, plan, |_| Ok(Quiet), progress)?.0,
            (Self::Ours { cluster, spawned: Some(spawned) }, Some(kills)) => {
                cluster.processes = spawned.processes();
                failover(cluster, spawned, plan, kills, progress)?
            }
            (Self::Rival(rival), None) => rival.run(plan, progress)?,
            (Self::Rival(rival), Some(kills)) => rival.failover(plan, kills, progress)?,
            (Self::Ours { .. }, Some(_)) => {
                return Err(RunError::Usage("only a spawned cluster can be killed: add --spawn".to_owned()));
            }
        };
        let grown = self.dir().map(|dir| machine::bytes_below(&dir));
        measured.disk_bytes = disk.zip(grown).map(|(before, after)| after.saturating_sub(before));
        Ok(measured)
    }

    /// Like [`Self::run`], with several generator processes.
    pub fn run_in_processes(
        &self,
        plan: &RunPlan,
        generators: &Generators,
        progress: Progress,
    ) -> Result<Summary, RunError> {
        let Self::Ours { cluster, .. } = self else {
            return Err(RunError::Usage("several load processes need a Campanile cluster".to_owned()));
        };
        if plan.first < plan.shape.users {
            return Err(RunError::Usage("a scenario with logins needs a single load process".to_owned()));
        }
        let before = self.dir().map(|dir| machine::bytes_below(&dir));
        let mut summary = processes::run(cluster, &self.described(), plan, generators, progress)?;
        let after = self.dir().map(|dir| machine::bytes_below(&dir));
        let grown = before.zip(after).map(|(before, after)| after.saturating_sub(before) as f64);
        summary.cost.disk_bytes_per_message =
            grown.filter(|_| summary.counts.acked > 0).map(|bytes| bytes / summary.counts.acked as f64);
        Ok(summary)
    }

    /// The directory with the servers' files, if there is access to it.
    fn dir(&self) -> Option<PathBuf> {
        match self {
            Self::Ours { spawned, .. } => spawned.as_ref().map(|spawned| spawned.dir()),
            Self::Rival(rival) => Some(rival.running.dir().to_owned()),
        }
    }

    /// The system's description for a summary.
    pub fn described(&self) -> summary::SystemInfo {
        match self {
            Self::Ours { cluster, .. } => summary::SystemInfo {
                name: "campanile".to_owned(),
                version: env!("CARGO_PKG_VERSION").to_owned(),
                nodes: cluster.options.urls.len() as u32,
                tls: has_tls(&cluster.options.urls),
                promise: PROMISE.to_owned(),
            },
            Self::Rival(rival) => summary::SystemInfo {
                name: rival.name(),
                version: rival.system.version(),
                nodes: rival.running.urls().len() as u32,
                tls: rival.running.is_tls(),
                promise: rival.system.promise().to_owned(),
            },
        }
    }

    /// Stops what was started. `keep` preserves its directory for debugging. Fails if a node has panicked.
    pub fn stop(self, keep: bool, progress: Progress) -> Result<(), RunError> {
        let kept = match self {
            Self::Ours { cluster, spawned: Some(spawned) } => cluster.runtime.block_on(spawned.stop(keep))?,
            Self::Ours { spawned: None, .. } => None,
            Self::Rival(rival) => rival.running.stop(keep),
        };
        if let Some(kept) = kept {
            progress.print_line(&format!("the nodes' data and output are kept in {}", kept.display()));
        }
        Ok(())
    }
}

/// Runs the plan with failures of nodes.
fn failover(
    cluster: &ClusterUnderTest,
    spawned: &mut Spawned,
    plan: &RunPlan,
    kills: &Kills,
    progress: Progress,
) -> Result<MeasuredLoad, RunError> {
    let handle = cluster.runtime.handle().clone();
    let admins = cluster.options.admins.clone();
    let conduct =
        |shards: &[ShardId]| Ok(FailoverRun::new(spawned, admins, handle, kills.clone(), shards.to_vec(), plan));
    let (mut measured, conductor, shards) = campanile::run(cluster, plan, conduct, progress)?;
    failover::record(&mut measured, &conductor.killed, conductor.errors, &shards, kills.len());
    Ok(measured)
}

fn runtime() -> Result<tokio::runtime::Runtime, RunError> {
    Ok(tokio::runtime::Builder::new_multi_thread().enable_all().build()?)
}
