//! What people are owed, on three real nodes: whole copies, erasures that are certified, keys that are renewed and many passwords at
//! once while others talk.
//!
//! `campanile-bench people` is the whole of it; docs/internals/security-figures.md has its figures.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bench::people::{self, PeopleSizes};
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use tests::sized;

fn sizes() -> PeopleSizes {
    PeopleSizes {
        before: Duration::from_secs(3),
        messages: 2_000,
        copies: 2,
        erasures: 2,
        renewals: 1,
        accounts: sized(100, 300),
        passwords: sized(12, 40),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_get_what_they_are_owed_and_others_go_on_talking() -> Result<()> {
    let cluster = Spawned::start(SpawnOptions { nodes: 3, shards: 4, tls: true }).await?;
    let found = people::run(&cluster, sizes(), Progress::Silent).await?;
    cluster.stop(false).await?;
    ensure!(found.exit_code() == 0, "{found}");
    let renewals = found.renewals.context("renewals")?;
    ensure!(renewals.before.messages > 0 && renewals.meanwhile.messages > 0, "{found:?}");
    Ok(())
}
