//! The rules about nodes, whose events take a minute or more.

use anyhow::{Result, ensure};
use chat::ids::{NodeId, ShardId};
use storage::Engine;
use tests::cli::done;
use tests::rules::{fired, lowered};
use tests::{DEADLINE, TestStage, until};

async fn start(nodes: u16, files: &tempfile::TempDir) -> Result<TestStage> {
    let rules = files.path().join("rules.toml");
    std::fs::write(&rules, lowered())?;
    TestStage::configured(nodes, 2, &format!("\n[security]\nrules = {rules:?}\n")).await
}

async fn has_fired(stage: &TestStage, nodes: &[NodeId], rule: &str) -> Result<bool> {
    for node in nodes {
        if fired(stage, *node).await?.contains(rule) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn leader(stage: &TestStage, asked: NodeId, shard: usize) -> Result<Option<NodeId>> {
    Ok(stage.cluster.admin(asked)?.status().await?.cluster.shards[shard].leader)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_node_its_replaced_certificate_and_its_return_after_a_removal_are_found() -> Result<()> {
    let files = tempfile::tempdir()?;
    let mut stage = start(3, &files).await?;
    // The leader of the metadata judges the others.
    let lost = if leader(&stage, 1, 0).await? == Some(3) { 2 } else { 3 };
    let others = [1, 5 - lost];
    let paths = ["node.pem", "node.key"].map(|name| stage.cluster.dir().join(format!("node-{lost}/{name}")));
    let old = [std::fs::read(&paths[0])?, std::fs::read(&paths[1])?];
    done(&["node", "renew", "--config", &stage.config_file(lost)]).await?;
    let has_heard =
        async || Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("its certificate was replaced"));
    until("the others have heard of it", has_heard).await?;
    stage.equal_digests().await?;
    stage.cluster.kill(lost)?;
    until("the silence is found", async || has_fired(&stage, &others, "N04.silence").await).await?;

    paths.iter().zip(old).try_for_each(|(path, old)| std::fs::write(path, old))?;
    std::fs::remove_file(stage.cluster.dir().join(format!("node-{lost}/keys/ca.secret")))?;
    stage.cluster.start(lost)?;
    until("the certificate is found", async || has_fired(&stage, &others, "N01.identity").await).await?;
    if stage.cluster.is_running(lost) {
        stage.cluster.kill(lost)?;
    }

    done(&["node", "remove", &lost.to_string(), "--yes", "--accept-loss", "--config", &stage.config_file(1)]).await?;
    until("its return is found", async || {
        // As a supervisor does.
        if !stage.cluster.is_running(lost) {
            stage.cluster.start(lost)?;
        }
        has_fired(&stage, &others, "N03.removed").await
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_differs_and_cannot_be_rebuilt_is_found() -> Result<()> {
    let files = tempfile::tempdir()?;
    let mut stage = start(3, &files).await?;
    for node in [1, 2, 3] {
        ensure!(stage.cluster.stop(node, DEADLINE).await?);
        let config = stage.cluster.config(node)?;
        let engine = Engine::open(config.storage_options(&config.load_keys()?))?;
        // With so many records, a rebuild outlasts its sources. Node 3 has one more.
        let records = (0..100_000 + u32::from(node == 3)).map(|number| [&[0xfe][..], &number.to_be_bytes()].concat());
        engine.state(ShardId(1))?.diverge(records.map(|key| (key.into(), Some(vec![7; 200].into()))).collect())?;
        engine.close();
        stage.cluster.start(node)?;
        stage.cluster.wait_ready(node, DEADLINE).await?;
    }
    let admin = stage.cluster.admin(1)?;
    until("node 3 differs", async || Ok(admin.verify(ShardId(1)).await?.divergent() == [3])).await?;
    stage.cluster.kill(1)?;
    stage.cluster.kill(2)?;
    until("the difference is found", async || has_fired(&stage, &[3], "N03.divergence").await).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_that_keep_changing_are_found() -> Result<()> {
    let files = tempfile::tempdir()?;
    let stage = start(3, &files).await?;
    until("the elections are found", async || {
        let Some(old) = leader(&stage, 1, 2).await? else { return Ok(false) };
        stage.cluster.freeze(old)?;
        let other = old % 3 + 1;
        until("another node leads", async || Ok(leader(&stage, other, 2).await?.is_some_and(|new| new != old))).await?;
        stage.cluster.resume(old)?;
        has_fired(&stage, &[1, 2, 3], "N03.terms").await
    })
    .await
}
