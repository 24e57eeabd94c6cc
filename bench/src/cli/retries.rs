//! `campanile-bench retries`.

use clap::Args;

use super::outcome::{BenchFailure, ShownFigures, conclude};
use crate::progress::Progress;
use crate::retries;
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

#[derive(Args)]
pub(super) struct RetriesArgs {
    /// Sends with ids that were sent before.
    #[arg(long, value_name = "COUNT", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..))]
    count: u64,
    /// Kills (SIGKILL), each of the node that leads most shards at that moment.
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = clap::value_parser!(u32).range(..=1_000))]
    kills: u32,
    /// Nodes of the cluster to start.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = clap::value_parser!(u16).range(3..=64))]
    spawn: u16,
    #[arg(long, default_value_t = chat::limits::SHARDS_DEFAULT, value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: u16,
    /// Clients connect without TLS.
    #[arg(long)]
    no_tls: bool,
    #[arg(long)]
    json: bool,
}

impl RetriesArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.retries()), self.json, |retries, _| {
            let retries::RetriesResult { messages, retries: again, unknown, kills, duplicates, lost, moved, .. } =
                retries;
            let text = format!(
                "{messages} messages, {again} retries ({unknown} after an unknown outcome), {kills} kills: {duplicates} \
                 duplicates, {lost} lost, {moved} acked with another seq\n{} events arrived twice or too early",
                retries.delivered_wrong
            );
            ShownFigures { json: serde_json::json!(retries), text, code: if retries.passed() { 0 } else { 4 } }
        })
    }

    async fn retries(&self) -> anyhow::Result<retries::RetriesResult> {
        let options = SpawnOptions { nodes: self.spawn, shards: self.shards, tls: !self.no_tls };
        let mut cluster = Spawned::start(options).await?;
        let retries = retries::run(&mut cluster, self.count, self.kills, Progress::of_terminal()).await;
        with_stop(retries, cluster.stop(false).await)
    }
}
