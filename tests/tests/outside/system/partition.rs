//! Two of three nodes do not reach each other any more: a blackhole route in the network namespace of one of them, which
//! lets what the other says come through. Needs root and `ip`.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use bench::namespaces::NodeNetworks;
use campanile_client::Client;
use chat::ids::NodeId;
use chat::wire::Target;
use futures_util::future::try_join_all;
use node_control::init::InitOptions;
use node_control::local::LocalCluster;
use node_control::status::NewUser;
use tempfile::TempDir;
use tests::figures::bound;
use tests::{TestStage, app, until, user};

const NODES: u8 = 3;
const FRIENDS: usize = 8;
/// What an operator is promised.
const RESUMES_WITHIN: Duration = Duration::from_secs(10);

async fn stage(net: &NodeNetworks) -> Result<TestStage> {
    let dir: TempDir = tempfile::tempdir()?;
    let home = dir.path().join("cluster");
    let options = InitOptions { hosts: net.hosts(), ..InitOptions::local(home, u16::from(NODES), 4, 7400) };
    let mut cluster = LocalCluster::create(&options)?;
    cluster.use_binary(net.launcher(dir.path())?);
    TestStage::of(cluster, dir).await
}

/// One message to each friend: to every shard. All must be acked.
async fn write(client: &Client, what: &str) -> Result<()> {
    let one = |friend| client.send_text(Target::User(user(&format!("friend{friend}"))), what.to_owned());
    try_join_all((0..FRIENDS).map(one)).await?;
    Ok(())
}

async fn terms(stage: &TestStage) -> Result<Vec<u64>> {
    Ok(stage.cluster.admin(3)?.status().await?.cluster.shards.iter().map(|shard| shard.term).collect())
}

async fn leaders(stage: &TestStage, asked: NodeId) -> Result<Vec<Option<NodeId>>> {
    Ok(stage.cluster.admin(asked)?.status().await?.cluster.shards.iter().map(|shard| shard.leader).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_that_do_not_reach_each_other_both_serve_on() -> Result<()> {
    let net = NodeNetworks::new(NODES)?;
    let mut stage = stage(&net).await?;
    for friend in 0..FRIENDS {
        let user = NewUser { app: app(), user: user(&format!("friend{friend}")), password: None };
        stage.cluster.admin(1)?.call(&user).await?;
    }
    let mut writers = Vec::new();
    for node in 1..=u64::from(NODES) {
        writers.push(stage.connect(&format!("writer{node}"), &[node]).await?.0);
    }
    try_join_all(writers.iter().map(|writer| write(writer, "before"))).await?;
    until("leaders are spread", async || {
        let leaders = leaders(&stage, 3).await?;
        Ok((1..=u64::from(NODES)).all(|node| leaders.contains(&Some(node))))
    })
    .await?;
    let before = terms(&stage).await?;

    net.cut(1, 2)?;
    let cut = Instant::now();
    try_join_all(writers.iter().map(|writer| write(writer, "while 1 does not reach 2"))).await?;
    bound("until writes resume from every node to every shard", cut.elapsed(), ..RESUMES_WITHIN)?;
    let elections: Vec<u64> = terms(&stage).await?.iter().zip(&before).map(|(now, then)| now - then).collect();
    bound("the most elections of a shard meanwhile", elections.into_iter().max().context("shards")?, ..=3)?;

    net.mend(1, 2)?;
    until("nodes 1 and 2 reach each other and lead again", async || {
        let one = leaders(&stage, 1).await?;
        let two = leaders(&stage, 2).await?;
        Ok(one == two && (1..=u64::from(NODES)).all(|node| one.contains(&Some(node))))
    })
    .await?;
    try_join_all(writers.iter().map(|writer| write(writer, "after"))).await?;
    stage.equal_digests().await
}
