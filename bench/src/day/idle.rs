//! Measures connections that only ping, as the difference to the same cluster without them.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;

use super::DayOptions;
use super::people::DayPeople;
use crate::engine::LoadConnector;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;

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

/// Blocks its thread. The cluster gets as long to settle as it is measured, before and after the people arrive.
pub fn run_idle(cluster: &Spawned, options: DayOptions) -> Result<IdleConnections> {
    let sleep = || {
        std::thread::sleep(options.duration);
        Ok(())
    };
    sleep()?;
    let empty_cpu_share = cpu_share(cluster, sleep)?;
    let empty_bytes = cluster.usage()?.resident_bytes;
    let target = cluster.target()?;
    let connector = LoadConnector::new(&target.urls, &target.ca_pem)?;
    let access = ClusterAccess::new(target)?;
    let mut people = DayPeople::gather(&connector, &access, options)?;
    people.chat(options.duration)?;
    people.take_tally();
    let cpu_share = cpu_share(cluster, || people.chat(options.duration))?;
    let pongs = people.take_tally().frames.get("pong").copied().unwrap_or(0);
    let count = options.people as f64;
    Ok(IdleConnections {
        options,
        empty_cpu_share,
        cpu_us_per_second: 1e6 * (cpu_share - empty_cpu_share).max(0.0) / count,
        resident_bytes: cluster.usage()?.resident_bytes.saturating_sub(empty_bytes) / options.people as u64,
        pings_per_minute: pongs as f64 / count / options.duration.div_duration_f64(Duration::from_secs(60)),
    })
}

fn cpu_share(cluster: &Spawned, wait: impl FnOnce() -> Result<()>) -> Result<f64> {
    let before = cluster.usage()?.cpu_us;
    let begun = Instant::now();
    wait()?;
    Ok(cluster.usage()?.cpu_us.saturating_sub(before) as f64 / begun.elapsed().as_micros() as f64)
}

impl fmt::Display for IdleConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DayOptions { people, looking, .. } = self.options;
        writeln!(f, "{people} idle people, {:.0} % looking", 100.0 * looking)?;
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
