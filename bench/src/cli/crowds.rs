//! `campanile-bench crowds`.

use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude, lines};
use crate::crowds;
use crate::progress::Progress;
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

#[derive(Args)]
pub(super) struct Crowds {
    /// Numbers of members: a community for each, the smallest first.
    #[arg(long, value_delimiter = ',', default_value = "10,1000,100000", value_parser = clap::value_parser!(u32).range(2..=100_000))]
    members: Vec<u32>,
    /// Messages to send into each, one after the other.
    #[arg(long, value_name = "COUNT", default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..))]
    sends: u32,
    /// Nodes of the cluster to start.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    #[arg(long, default_value_t = chat::limits::SHARDS_DEFAULT, value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: u16,
    #[arg(long)]
    json: bool,
}

impl Crowds {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.crowds()), self.json, |crowds, _| ShownFigures {
            json: serde_json::json!(crowds),
            text: lines(crowds),
            code: crowds::exit_code(crowds),
        })
    }

    async fn crowds(&self) -> anyhow::Result<Vec<crowds::CrowdResult>> {
        let options = SpawnOptions { nodes: self.spawn, shards: self.shards, tls: true };
        let cluster = Spawned::start(options).await?;
        let sizes: Vec<usize> = self.members.iter().map(|members| *members as usize).collect();
        let crowds = crowds::run(&cluster, &sizes, self.sends, Progress::of_terminal()).await;
        with_stop(crowds, cluster.stop(false).await)
    }
}
