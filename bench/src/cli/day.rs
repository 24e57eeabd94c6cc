//! `campanile-bench day`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow};
use clap::Args;
use tokio::runtime::Runtime;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude};
use crate::day::{self, DayClient, DayComparison, DayFigures, DayOptions};
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::{Figures, with_stop};

/// Runs of each build in a comparison.
const RUNS: usize = 3;
const IDLE_DURATION_MIN: Duration = Duration::from_secs(20);

/// Starts its own cluster.
#[derive(Args)]
pub(super) struct DayArgs {
    /// Nodes of the cluster.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    /// Shards of the cluster.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: u16,
    /// People who are online. Each is in one group.
    #[arg(long, value_name = "COUNT", default_value_t = 600)]
    people: usize,
    /// Members of each group.
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = clap::value_parser!(u16).range(2..=500))]
    members: u16,
    /// Messages per second, in all groups together.
    #[arg(long, value_name = "PER_SECOND", default_value = "10", value_parser = args::rate)]
    rate: f64,
    /// Members who are looking, and mark each message as read.
    #[arg(long, value_name = "PERCENT", default_value_t = 100, value_parser = clap::value_parser!(u8).range(0..=100))]
    looking: u8,
    /// The clients get the read positions of all members, as those do that log in without `skip_group_receipts`.
    #[arg(long)]
    group_receipts: bool,
    /// The client whose recorded traffic each simulated user repeats.
    #[arg(long, value_enum, default_value_t = DayClient::Plain)]
    client: DayClient,
    /// Logins per second. Each is on a person's second device, which opens the group and leaves.
    #[arg(long, value_name = "PER_SECOND", default_value_t = 0.0)]
    logins: f64,
    /// Measured time.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = args::duration)]
    duration: Duration,
    /// Nobody writes: measure the CPU, memory and pings of each idle connection. Takes four times --duration, which is best a multiple of 20s.
    #[arg(long, conflicts_with_all = ["rate", "logins", "against"])]
    idle: bool,
    /// Alternate with another build of `campanile`, three runs each, and print the medians and their ratios.
    #[arg(long, value_name = "PROGRAM")]
    against: Option<PathBuf>,
    /// The client for that build [default: that of --client]. Releases up to feature level 9 need `released-page` for `page`.
    #[arg(long, value_enum, value_name = "CLIENT", requires = "against")]
    against_client: Option<DayClient>,
    #[arg(long)]
    json: bool,
}

impl DayArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let &Self { people, rate, group_receipts, client, logins, duration, .. } = self;
        let members = usize::from(self.members);
        let looking = f64::from(self.looking) / 100.0;
        if people == 0 || people % members != 0 {
            return Err(BenchFailure { code: 2, error: anyhow!("--people must be a multiple of --members") });
        }
        if !(0.0..=people as f64).contains(&logins) {
            return Err(BenchFailure { code: 2, error: anyhow!("--logins must be between 0 and --people") });
        }
        if self.idle && duration < IDLE_DURATION_MIN {
            let error = anyhow!("--idle needs a --duration of at least 20s, in which every client pings");
            return Err(BenchFailure { code: 2, error });
        }
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let options = DayOptions { people, members, rate, looking, group_receipts, client, logins, duration };
        if self.idle {
            let idle = self
                .with_cluster(&runtime, None, |cluster| day::run_idle(cluster, DayOptions { rate: 0.0, ..options }))?;
            return conclude(idle, self.json, |idle, _| ShownFigures {
                json: serde_json::json!(idle),
                text: idle.to_string(),
                code: 0,
            });
        }
        if let Some(program) = &self.against {
            return self.compare(&runtime, program, options);
        }
        conclude(self.run_day(&runtime, None, options)?, self.json, |figures, is_checked| {
            let checks = if is_checked { "\nchecks    each member received each message once" } else { "" };
            ShownFigures { json: serde_json::json!(figures), text: format!("{figures}{checks}"), code: 0 }
        })
    }

    fn run_day(
        &self,
        runtime: &Runtime,
        program: Option<&Path>,
        options: DayOptions,
    ) -> Result<anyhow::Result<DayFigures>, BenchFailure> {
        self.with_cluster(runtime, program, |cluster| day::run(cluster, options, runtime.handle()))
    }

    /// The outer error says that the cluster did not start.
    fn with_cluster<T: Figures>(
        &self,
        runtime: &Runtime,
        program: Option<&Path>,
        measure: impl FnOnce(&Spawned) -> anyhow::Result<T>,
    ) -> Result<anyhow::Result<T>, BenchFailure> {
        let &Self { spawn: nodes, shards, .. } = self;
        let cluster = match program {
            Some(program) => runtime.block_on(Spawned::start_with_program(program, nodes, shards)),
            None => runtime.block_on(Spawned::start(SpawnOptions { nodes, shards, tls: true })),
        };
        let cluster = cluster.map_err(|error| BenchFailure { code: 3, error: error.into() })?;
        let figures = measure(&cluster);
        Ok(with_stop(figures, runtime.block_on(cluster.stop(false))))
    }

    fn compare(&self, runtime: &Runtime, program: &Path, options: DayOptions) -> Result<u8, BenchFailure> {
        let of_other = DayOptions { client: self.against_client.unwrap_or(self.client), ..options };
        let mut comparison = DayComparison::default();
        for _ in 0..RUNS {
            comparison.other.push(self.run_day(runtime, Some(program), of_other)?.context("the other build")?);
            comparison.this.push(self.run_day(runtime, None, options)?.context("this build")?);
        }
        conclude(Ok(comparison), self.json, |comparison, _| ShownFigures {
            json: serde_json::json!(comparison),
            text: comparison.to_string(),
            code: 0,
        })
    }
}
