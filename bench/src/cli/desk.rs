//! `campanile-bench desk`.

use clap::{Args, value_parser};

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude, lines};
use crate::desk::{self, DeskOptions, DeskPart};
use crate::progress::Progress;
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

/// Starts its own cluster.
#[derive(Args)]
pub(super) struct DeskArgs {
    /// Customers who each log in, ask a question, and wait for the answer.
    #[arg(long, value_name = "COUNT", default_value_t = 10_000, value_parser = value_parser!(u32).range(1..=999_000))]
    customers: u32,
    /// Devices of the desk's account.
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = value_parser!(u8).range(1..=16))]
    agents: u8,
    /// Equal parts of the run, each with its own figures.
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = value_parser!(u8).range(1..))]
    parts: u8,
    /// Nodes of the cluster to start.
    #[arg(long, value_name = "NODES", default_value_t = 1, value_parser = args::nodes())]
    spawn: u16,
    /// Print the figures as JSON.
    #[arg(long)]
    json: bool,
}

impl DeskArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.measure()), self.json, |parts, _| ShownFigures {
            json: serde_json::json!(parts),
            text: lines(parts),
            code: if parts.iter().all(|part| part.is_unanswered_listed) { 0 } else { 4 },
        })
    }

    async fn measure(&self) -> anyhow::Result<Vec<DeskPart>> {
        let cluster =
            Spawned::start(SpawnOptions { nodes: self.spawn, shards: chat::limits::SHARDS_DEFAULT, tls: true }).await?;
        let options =
            DeskOptions { customers: self.customers as usize, agents: self.agents.into(), parts: self.parts.into() };
        let parts = desk::run(&cluster, options, Progress::of_terminal()).await;
        with_stop(parts, cluster.stop(false).await)
    }
}
