//! `campanile-bench people`.

use std::time::Duration;

use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude};
use crate::people::{self, PeopleSizes};
use crate::progress::Progress;
use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished::with_stop;

#[derive(Args)]
pub(super) struct PeopleArgs {
    /// Data copies that a user with many messages requests. 0 skips this part. The other parts can be skipped in the
    /// same way.
    #[arg(long, value_name = "COUNT", default_value_t = 5, value_parser = clap::value_parser!(u16).range(..=50))]
    copies: u16,
    /// Messages of that user.
    #[arg(long, value_name = "COUNT", default_value_t = 100_000)]
    messages: u32,
    /// Users to erase while they are connected.
    #[arg(long, value_name = "COUNT", default_value_t = 20)]
    erasures: u16,
    /// Renewals of all users' keys while others send messages.
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u16).range(..=50))]
    renewals: u16,
    /// Accounts that exist during the renewals.
    #[arg(long, value_name = "COUNT", default_value_t = 100_000)]
    accounts: u32,
    /// Users who log in by password at the same time.
    #[arg(long, value_name = "COUNT", default_value_t = 1_000)]
    passwords: u16,
    /// Nodes of the cluster to start.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    #[arg(long)]
    json: bool,
}

impl PeopleArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        conclude(runtime.block_on(self.people()), self.json, |found, _| ShownFigures {
            json: serde_json::json!(found),
            text: found.to_string(),
            code: found.exit_code(),
        })
    }

    async fn people(&self) -> anyhow::Result<people::PeopleResult> {
        let options = SpawnOptions { nodes: self.spawn, shards: chat::limits::SHARDS_DEFAULT, tls: true };
        let cluster = Spawned::start(options).await?;
        let sizes = PeopleSizes {
            before: Duration::from_secs(10),
            messages: self.messages as usize,
            copies: self.copies.into(),
            erasures: self.erasures.into(),
            renewals: self.renewals.into(),
            accounts: self.accounts as usize,
            passwords: self.passwords.into(),
        };
        let found = people::run(&cluster, sizes, Progress::of_terminal()).await;
        with_stop(found, cluster.stop(false).await)
    }
}
