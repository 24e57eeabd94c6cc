//! People who type and read. `campanile-bench day` is the whole of it.

use std::time::Duration;

use anyhow::{Result, ensure};
use bench::day::{self, DayClient, DayOptions};
use bench::spawn::{SpawnOptions, Spawned};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_member_gets_each_message_and_each_read_is_answered() -> Result<()> {
    let cluster = Spawned::start(SpawnOptions { nodes: 1, shards: 2, tls: true }).await?;
    let duration = Duration::from_secs(2);
    let options = DayOptions {
        people: 20,
        members: 10,
        rate: 2.0,
        looking: 0.5,
        group_receipts: false,
        client: DayClient::Page,
        logins: 1.0,
        duration,
    };
    let figures = tokio::task::block_in_place(|| day::run(&cluster, options, &tokio::runtime::Handle::current()));
    cluster.stop(false).await?;
    let figures = figures?;
    ensure!(figures.frames_per_message > 0.0 && figures.cpu_ms_per_message > 0.0, "{figures}");
    let counts = [figures.log_entries_per_message, figures.write_calls_per_message, figures.wake_ups_per_message];
    ensure!(counts.iter().all(|count| *count >= 1.0) && figures.frames_by_type["event"] > 5.0, "{figures}");
    Ok(())
}
