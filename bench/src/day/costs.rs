//! Counters of all nodes together. Unlike times, they repeat from run to run.

use std::fs;

use anyhow::Result;
use tokio::runtime::Handle;

use crate::spawn::Spawned;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct NodeCounters {
    pub(super) cpu_us: u64,
    /// Each entry counts once, not once for each replica.
    pub(super) log_entries: u64,
    /// With TLS, each write to a socket is one of these system calls. So is each write to a file.
    pub(super) write_calls: u64,
    /// The times that a thread has gone to sleep. Threads that have ended are missing.
    pub(super) wake_ups: u64,
}

impl NodeCounters {
    /// Blocks its thread.
    pub(super) fn read(cluster: &Spawned, runtime: &Handle) -> Result<Self> {
        let mut counters = Self { cpu_us: cluster.usage()?.cpu_us, ..Self::default() };
        for process in cluster.processes() {
            counters.write_calls += counter(&fs::read_to_string(format!("/proc/{}/io", process.pid))?, "syscw:");
            for thread in fs::read_dir(format!("/proc/{}/task", process.pid))?.flatten() {
                let status = fs::read_to_string(thread.path().join("status")).unwrap_or_default();
                counters.wake_ups += counter(&status, "voluntary_ctxt_switches:");
            }
        }
        let shards = runtime.block_on(cluster.admin(1)?.status().into_future())?.cluster.shards;
        Ok(Self { log_entries: shards.iter().map(|shard| shard.applied).sum(), ..counters })
    }

    pub(super) fn since(self, before: Self) -> Self {
        Self {
            cpu_us: self.cpu_us.saturating_sub(before.cpu_us),
            log_entries: self.log_entries.saturating_sub(before.log_entries),
            write_calls: self.write_calls.saturating_sub(before.write_calls),
            wake_ups: self.wake_ups.saturating_sub(before.wake_ups),
        }
    }
}

fn counter(text: &str, name: &str) -> u64 {
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap_or(0)
}
