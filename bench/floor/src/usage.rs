//! The CPU time and the disk writes of this process.

use std::time::Duration;

use anyhow::Context;
use rustix::time::{ClockId, clock_gettime};

#[derive(Debug, Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) cpu: Duration,
    pub(crate) written_bytes: u64,
}

impl Usage {
    /// The usage of all threads so far.
    pub(crate) fn now() -> anyhow::Result<Self> {
        let io = std::fs::read_to_string("/proc/self/io").context("cannot read /proc/self/io")?;
        let written = io.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok());
        let written_bytes = written.context("/proc/self/io has no write_bytes")?;
        Ok(Self { cpu: cpu_time(ClockId::ProcessCPUTime), written_bytes })
    }

    /// The usage since this one was read.
    pub(crate) fn elapsed(self) -> anyhow::Result<Self> {
        let now = Self::now()?;
        Ok(Self { cpu: now.cpu - self.cpu, written_bytes: now.written_bytes - self.written_bytes })
    }
}

pub(crate) fn cpu_time(clock: ClockId) -> Duration {
    Duration::try_from(clock_gettime(clock)).expect("CPU time is not negative")
}
