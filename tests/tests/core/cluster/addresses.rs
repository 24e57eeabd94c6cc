//! A node that is given another address tells the others itself, over the connections that it makes.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result, ensure};
use chat::ids::{NodeId, ShardId};
use tests::outside::free_port;
use tests::{DEADLINE, TestStage, until};

fn free() -> Result<SocketAddr> {
    Ok((Ipv4Addr::LOCALHOST, free_port()?).into())
}

/// Where the node says that another one is reached, if it is connected to it.
async fn reached(stage: &TestStage, from: NodeId, node: NodeId) -> Result<Option<String>> {
    let peers = stage.cluster.admin(from)?.status().await?.cluster.peers;
    Ok(peers.into_iter().find(|peer| peer.node == node && peer.connected).map(|peer| peer.address))
}

/// Stops the node, changes its own configuration, and starts it again.
async fn change(stage: &mut TestStage, node: NodeId, old: &str, new: &str) -> Result<()> {
    ensure!(stage.cluster.stop(node, DEADLINE).await?);
    let config = stage.config_file(node);
    let text = fs::read_to_string(&config)?;
    ensure!(text.contains(old), "{old}: {text}");
    fs::write(&config, text.replace(old, new))?;
    stage.cluster.start(node)?;
    Ok(stage.cluster.wait_ready(node, DEADLINE).await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_comes_back_at_another_address_and_at_a_name() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let meta = shards.into_iter().find(|shard| shard.shard == ShardId::META).and_then(|shard| shard.leader);
    // Records about nodes are decided there: no other node learns of them if this one cannot be reached.
    let node = meta.context("a node leads")?;
    let other = node % 3 + 1;
    let before = stage.cluster.config(node)?.peer.listen;
    let first = free()?;
    let listen = |address: SocketAddr| format!("[peer]\nlisten = \"{address}\"");
    change(&mut stage, node, &listen(before), &listen(first)).await?;
    until("it is on record there", async || Ok(reached(&stage, other, node).await? == Some(first.to_string()))).await?;

    let second = free()?;
    let name = format!("localhost:{}", second.port());
    change(&mut stage, node, &listen(first), &listen(second)).await?;
    change(&mut stage, node, &format!("id = {node}, peer = \"{before}\""), &format!("id = {node}, peer = \"{name}\""))
        .await?;
    until("it is on record by its name", async || Ok(reached(&stage, other, node).await? == Some(name.clone())))
        .await?;
    stage.connect("ann", &[node]).await?;
    Ok(())
}
