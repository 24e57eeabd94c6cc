//! Reads the counters of spawned nodes at both ends of the measured window.

use std::fs;
use std::time::Duration;

use storage::audit::LogName;
use tokio::runtime::Handle;

use super::machine::bytes_below;
use super::watch::{Conductor, ConductorContext, TimeFromWindow};
use crate::spawn::Spawned;
use crate::summary::NodeCounters;
use crate::usage::proc_field;

pub(super) struct CounterWatch<'a> {
    cluster: &'a Spawned,
    runtime: &'a Handle,
    measured: Duration,
    /// A reading fails if a node has ended.
    readings: Vec<Option<NodeCounters>>,
}

impl<'a> CounterWatch<'a> {
    pub(super) fn new(cluster: &'a Spawned, runtime: &'a Handle, measured: Duration) -> Self {
        Self { cluster, runtime, measured, readings: Vec::new() }
    }

    pub(super) fn counted(&self) -> Option<NodeCounters> {
        let [Some(before), Some(after)] = self.readings[..] else { return None };
        Some(NodeCounters {
            log_entries: after.log_entries.saturating_sub(before.log_entries),
            write_calls: after.write_calls.saturating_sub(before.write_calls),
            wake_ups: after.wake_ups.saturating_sub(before.wake_ups),
            audit_bytes: after.audit_bytes.saturating_sub(before.audit_bytes),
        })
    }

    fn read(&self) -> Option<NodeCounters> {
        let mut counters = NodeCounters::default();
        for (node, process) in (1..).zip(self.cluster.processes()) {
            let io = fs::read_to_string(format!("/proc/{}/io", process.pid)).ok()?;
            counters.write_calls += proc_field(&io, "syscw:").unwrap_or(0);
            for thread in fs::read_dir(format!("/proc/{}/task", process.pid)).ok()?.flatten() {
                let status = fs::read_to_string(thread.path().join("status")).unwrap_or_default();
                counters.wake_ups += proc_field(&status, "voluntary_ctxt_switches:").unwrap_or(0);
            }
            let data = self.cluster.dir().join(format!("node-{node}/data"));
            // The journal does not grow for long.
            let logs = LogName::ALL.map(|log| data.join("audit").join(log.as_str()));
            counters.audit_bytes +=
                logs.iter().chain([&data.join("audit-copies")]).map(|it| bytes_below(it)).sum::<u64>();
        }
        let shards = self.runtime.block_on(self.cluster.admin(1).ok()?.status().into_future()).ok()?.cluster.shards;
        Some(NodeCounters { log_entries: shards.iter().map(|shard| shard.applied).sum(), ..counters })
    }
}

impl Conductor for CounterWatch<'_> {
    fn on_tick(&mut self, at: TimeFromWindow, scene: &mut ConductorContext<'_>) {
        let is_over = at.0 >= self.measured.as_secs_f64() || scene.engine.has_enough() || scene.engine.ended();
        if at.0 >= 0.0 && self.readings.len() < 1 + usize::from(is_over) {
            self.readings.push(self.read());
        }
    }
}
