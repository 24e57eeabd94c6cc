//! `campanile-bench bans`.

use clap::Args;

use super::cluster::ClusterArgs;
use super::outcome::{BenchFailure, ShownFigures, conclude};
use crate::barrier;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished::with_stop;

#[derive(Args)]
pub(super) struct BansArgs {
    /// Number of bans. The user is invited again after each one.
    #[arg(long, value_name = "COUNT", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    rounds: u64,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[arg(long)]
    json: bool,
}

impl BansArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.bans()), self.json, |bans, _| {
            let barrier::BansResult { rounds, sent, received, leaked, early } = *bans;
            let text = format!(
                "{rounds} bans, {sent} messages sent, {received} received by the banned user, {leaked} after a ban, \
                 {early} from before an invitation"
            );
            ShownFigures { json: serde_json::json!(bans), text, code: if leaked + early > 0 { 4 } else { 0 } }
        })
    }

    async fn bans(&self) -> anyhow::Result<barrier::BansResult> {
        match self.cluster.spawn(true) {
            Some(options) => {
                let cluster = Spawned::start(options).await?;
                let bans = barrier::run(&ClusterAccess::new(cluster.target()?)?, self.rounds).await;
                with_stop(bans, cluster.stop(false).await)
            }
            None => barrier::run(&ClusterAccess::new(self.cluster.target()?)?, self.rounds).await,
        }
    }
}
