//! Measures connections that only ping, as the difference to the same cluster without them.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;

use super::DayOptions;
use crate::spawn::Spawned;
use crate::summary::Summary;

/// The costs of all nodes together.
#[derive(Debug, Clone, Serialize)]
pub struct IdleConnections {
    #[serde(flatten)]
    pub options: DayOptions,
    /// Without any connection. 1 is one core.
    pub empty_cpu_share: f64,
    /// For each connection, like the next two.
    pub cpu_us_per_second: f64,
    /// Includes the account and its group.
    pub resident_bytes: u64,
    pub pings_per_minute: f64,
}

/// The usage of a cluster without connections.
#[derive(Debug, Clone, Copy)]
pub struct EmptyCluster {
    cpu_share: f64,
    resident_bytes: u64,
}

impl EmptyCluster {
    /// Blocks its thread. The cluster gets as long to settle as it is measured.
    pub fn measure(cluster: &Spawned, duration: Duration) -> Result<Self> {
        std::thread::sleep(duration);
        let before = cluster.usage()?.cpu_us;
        let begun = Instant::now();
        std::thread::sleep(duration);
        let usage = cluster.usage()?;
        let cpu_share = usage.cpu_us.saturating_sub(before) as f64 / begun.elapsed().as_micros() as f64;
        Ok(Self { cpu_share, resident_bytes: usage.resident_bytes })
    }
}

impl IdleConnections {
    pub fn of(options: DayOptions, empty: EmptyCluster, summary: &Summary) -> Self {
        let count = f64::from(options.people);
        let cpu_share = summary.figure("server_cpu").unwrap_or(f64::NAN);
        let resident_bytes: u64 = summary.servers.iter().map(|server| server.rss_end_bytes).sum();
        let pongs = summary.day.as_ref().and_then(|day| day.frames.get("pong")).copied().unwrap_or(0);
        Self {
            options,
            empty_cpu_share: empty.cpu_share,
            cpu_us_per_second: 1e6 * (cpu_share - empty.cpu_share).max(0.0) / count,
            resident_bytes: resident_bytes.saturating_sub(empty.resident_bytes) / u64::from(options.people),
            pings_per_minute: pongs as f64 / count / (summary.window.measured_s / 60.0),
        }
    }
}

impl fmt::Display for IdleConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DayOptions { people, habits, .. } = self.options;
        writeln!(f, "{people} idle people, {:.0} % looking", 100.0 * habits.looking)?;
        writeln!(f, "nodes       {:.1} % of a core without connections", 100.0 * self.empty_cpu_share)?;
        write!(
            f,
            "connection  {:.1} µs of CPU a second, {} KiB of memory, {:.1} pings a minute",
            self.cpu_us_per_second,
            self.resident_bytes / 1_024,
            self.pings_per_minute
        )
    }
}
