//! `campanile-bench day`.

use std::time::Duration;

use anyhow::anyhow;
use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude};
use crate::day::{self, DayClient, DayOptions};
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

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
    #[arg(long)]
    json: bool,
}

impl DayArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let &Self { spawn: nodes, shards, people, rate, group_receipts, client, logins, duration, .. } = self;
        let members = usize::from(self.members);
        let looking = f64::from(self.looking) / 100.0;
        if people == 0 || people % members != 0 {
            return Err(BenchFailure { code: 2, error: anyhow!("--people must be a multiple of --members") });
        }
        if !(0.0..=people as f64).contains(&logins) {
            return Err(BenchFailure { code: 2, error: anyhow!("--logins must be between 0 and --people") });
        }
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let cluster = runtime.block_on(Spawned::start(SpawnOptions { nodes, shards, tls: true }));
        let cluster = cluster.map_err(|error| BenchFailure { code: 3, error: error.into() })?;
        let options = DayOptions { people, members, rate, looking, group_receipts, client, logins, duration };
        let figures = day::run(&cluster, options);
        conclude(with_stop(figures, runtime.block_on(cluster.stop(false))), self.json, |figures, is_checked| {
            let checks = if is_checked { "\nchecks    each member received each message once" } else { "" };
            ShownFigures { json: serde_json::json!(figures), text: format!("{figures}{checks}"), code: 0 }
        })
    }
}
