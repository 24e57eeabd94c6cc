//! An erasure needs a shard whose only node is away. The operator learns of it, and of its recovery.

use anyhow::{Context, Result, ensure};
use chat::app::AppChange;
use chat::ids::ShardId;
use chat::wire::Target;
use node_control::init::InitOptions;
use node_control::local::LocalCluster;
use tests::cli::{campanile, done};
use tests::{DEADLINE, TestStage, app, until, user};

const SHARDS: u16 = 6;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_that_keeps_failing_shows_in_the_log_the_metrics_and_the_doctor() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let options = InitOptions::local(dir.path().join("cluster"), 3, SHARDS, LocalCluster::free_port(3)?);
    let mut stage = TestStage::of(LocalCluster::create(&InitOptions { copies: 1, ..options })?, dir).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    for number in 0..30 {
        let peer = format!("peer-{number}");
        stage.logged_in(&peer, "phone", 1).await?;
        alice.send_text(Target::User(user(&peer)), "Hello").await?;
    }
    until("all are listed", async || Ok(alice.conversations(None).await?.items.len() == 30)).await?;
    stage.settled().await?;
    let admin = stage.cluster.admin(1)?;
    admin.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let shards = admin.status().await?.cluster.shards;
    let home = shards[usize::from(ShardId::of_user(&app(), &user("alice"), SHARDS).0)].leader.context("a leader")?;
    let away = home % 3 + 1;
    stage.cluster.kill(away)?;
    let config = stage.config_file(home);
    done(&["user", "erase", "--config", &config, "alice", "--yes"]).await?;

    let log = stage.cluster.log(home);
    let logged = |event: &str| {
        let lines = std::fs::read_to_string(&log).unwrap_or_default();
        lines.lines().filter(|line| line.contains(event) && line.contains("erasures")).count()
    };
    until("the log warns", async || Ok(logged("job_stuck") > 0)).await?;
    let metrics = stage.cluster.admin(home)?.metrics().await?;
    ensure!(metrics.contains("campanile_job_stuck{task=\"erasures\"} 1"), "{metrics}");
    let findings = campanile(&["doctor", "--config", &config]).await?.out;
    ensure!(findings.contains("erasures makes no progress"), "{findings}");

    stage.cluster.start(away)?;
    stage.cluster.wait_ready(away, DEADLINE).await?;
    until("the job recovers", async || Ok(logged("job_recovered") == 1)).await?;
    assert_eq!(logged("job_stuck"), 1);
    Ok(())
}
