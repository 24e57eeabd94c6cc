//! Figures of measurements. A test prints them, and each part of `just journeys` collects them in a table.

use std::fmt::{Debug, Display};
use std::fs::OpenOptions;
use std::io::Write;
use std::ops::{Bound, RangeBounds};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bench::usage::WatchedProcess;

use crate::{TestStage, is_journey};

/// The file that gets a row of the table for each figure.
const TABLE: &str = "JOURNEY_FIGURES";

/// Records a figure.
#[expect(clippy::print_stdout, reason = "the figures are what a measurement is for")]
pub fn figure(what: impl Display, value: impl Display) -> Result<()> {
    let row = format!("| {what} | {value} |\n");
    println!("{}", row.trim_end());
    if let Some(table) = std::env::var_os(TABLE) {
        // One write, because other tests may add rows at the same time.
        OpenOptions::new().create(true).append(true).open(table)?.write_all(row.as_bytes())?;
    }
    Ok(())
}

/// Records a figure that depends on the machine. Only a journey, which has the machine for itself, requires it to be in
/// `allowed`. A range without an end always counts: it must be for a wait, which a busy machine only makes longer.
pub fn bound<T: PartialOrd + Debug>(what: &str, value: T, allowed: impl RangeBounds<T> + Debug) -> Result<()> {
    figure(what, format!("{value:.1?}"))?;
    let counts = is_journey() || allowed.end_bound() == Bound::Unbounded;
    ensure!(!counts || allowed.contains(&value), "{what}: {value:?} is not in {allowed:?}");
    Ok(())
}

/// The time and the CPU time of all running nodes since a moment.
pub struct Meter {
    nodes: Vec<WatchedProcess>,
    cpu_us: u64,
    begun: Instant,
}

/// What a [`Meter`] has measured.
#[derive(Debug, Clone, Copy)]
pub struct Spent {
    pub time: Duration,
    /// CPU time of all nodes together.
    pub cpu: Duration,
}

impl Meter {
    pub fn start(stage: &TestStage) -> Result<Self> {
        let pids = stage.cluster.nodes().into_iter().filter_map(|node| stage.cluster.pid(node));
        let nodes: Vec<_> = pids.map(|pid| WatchedProcess { name: "node".to_owned(), pid }).collect();
        Ok(Self { cpu_us: cpu_us(&nodes)?, nodes, begun: Instant::now() })
    }

    pub fn spent(&self) -> Result<Spent> {
        let cpu = Duration::from_micros(cpu_us(&self.nodes)?.saturating_sub(self.cpu_us));
        Ok(Spent { time: self.begun.elapsed(), cpu })
    }
}

impl Spent {
    /// The share of one core, in percent.
    pub fn core_percent(self) -> f64 {
        100.0 * self.cpu.as_secs_f64() / self.time.as_secs_f64()
    }
}

fn cpu_us(nodes: &[WatchedProcess]) -> Result<u64> {
    let each = nodes.iter().map(|node| Ok(node.usage().context("the node runs")?.cpu_us));
    each.sum()
}

/// The size of the search's cache on the first node.
pub async fn search_cache_bytes(stage: &TestStage) -> Result<usize> {
    let metrics = stage.cluster.admin(1)?.metrics().await?;
    let bytes = metrics.lines().find_map(|line| line.strip_prefix("campanile_search_cache_bytes "));
    Ok(bytes.context("a size")?.parse()?)
}
