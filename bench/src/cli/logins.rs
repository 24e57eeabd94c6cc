//! `campanile-bench logins`.

use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude, lines};
use crate::logins;
use crate::progress::Progress;
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

#[derive(Args)]
pub(super) struct LoginsArgs {
    /// Kills (SIGKILL), each of a random node at a random moment.
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = clap::value_parser!(u32).range(..=1_000))]
    kills: u32,
    /// Seed for the choice of nodes and moments.
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    seed: u64,
    /// Nodes of the cluster to start.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    #[arg(long)]
    json: bool,
}

impl LoginsArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.logins()), self.json, |found, is_finished| {
            let logins::LoginsResult { kills, logins, logins_lost, acts, acts_lost, acts_lost_ms, crashes, .. } = found;
            let figures = [
                format!("{kills} kills, {crashes} of them in signed audit records"),
                format!("{logins} logins answered, {logins_lost} of them missing in the audit logs"),
                format!(
                    "{acts} actions answered, {acts_lost} missing in the audit logs, all from the last {acts_lost_ms} ms before a kill"
                ),
                format!(
                    "a login is answered within {:.0} ms (p50; p99 {:.0}), and covered by a checkpoint within {:.0} ms (p99 {:.0})",
                    found.answered_p50_ms, found.answered_p99_ms, found.signed_p50_ms, found.signed_p99_ms
                ),
            ];
            // The records of the kills are counted only at the end.
            let is_broken = if is_finished { !found.passed() } else { *logins_lost > 0 };
            let text = lines(figures.iter().chain(&found.faults));
            ShownFigures { json: serde_json::json!(found), text, code: if is_broken { 4 } else { 0 } }
        })
    }

    async fn logins(&self) -> anyhow::Result<logins::LoginsResult> {
        let options = SpawnOptions { nodes: self.spawn, shards: 4, tls: true };
        let mut cluster = Spawned::start(options).await?;
        let found = logins::run(&mut cluster, self.kills, self.seed, Progress::of_terminal()).await;
        with_stop(found, cluster.stop(false).await)
    }
}
