//! `campanile-bench idle`.

use std::time::Duration;

use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude, lines};
use crate::idle;

/// Starts its own clusters, side by side.
#[derive(Args)]
pub(super) struct IdleArgs {
    /// Nodes of each cluster.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    /// Numbers of shards: a cluster for each.
    #[arg(long, value_delimiter = ',', default_value = "16,128", value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: Vec<u16>,
    /// Time for the clusters to settle before they are measured.
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = args::duration)]
    settle: Duration,
    /// Measured time.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = args::duration)]
    duration: Duration,
    #[arg(long)]
    json: bool,
}

impl IdleArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let idle = runtime.block_on(idle::run(self.spawn, &self.shards, self.settle, self.duration));
        conclude(idle, self.json, |idle, _| ShownFigures { json: serde_json::json!(idle), text: lines(idle), code: 0 })
    }
}
