//! What clients and operators see of a node that is cut off, has lost its data, or runs twice.

use anyhow::{Result, ensure};
use campanile_client::Range;
use chat::errors::CloseCode;
use chat::ids::{ConversationId, NodeId};
use chat::wire::{SUBPROTOCOL, Target};
use node_control::local::LocalCluster;
use serde_json::json;
use tests::cli::{campanile, done, refused};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, until, user};

use super::returns::{copy_dir, move_away};

/// The status of `/readyz` on the clients' port.
async fn readyz(stage: &TestStage, node: NodeId) -> Result<u16> {
    let url = format!("https://{}", stage.cluster.config(node)?.client.listen);
    Ok(HttpBackend::new(&url, stage.cluster.ca_pem(), "")?.ask("GET", "/readyz", None).await?.status)
}

pub(super) async fn until_unfit(stage: &TestStage, node: NodeId, cause: &str) -> Result<()> {
    until(&format!("node {node} is unfit: {cause}"), async || {
        let Ok(status) = stage.cluster.admin(node)?.status().await else { return Ok(false) };
        Ok(status.cluster.own().and_then(|own| own.unfit.as_ref()).is_some_and(|unfit| unfit.cause.name() == cause))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_sends_its_clients_away_says_why_and_takes_them_back() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let url = stage.cluster.client_url(1)?;
    let mut resumed = stage.logged_in("alice", "resumed", 1).await?;
    resumed.text(json!({ "id": 2, "type": "resume", "have": [] }).to_string()).await?;
    while resumed.frame().await?["re"] != 2 {}
    let mut not_resumed = stage.logged_in("bob", "not-resumed", 1).await?;

    [2, 3].into_iter().try_for_each(|node| stage.cluster.freeze(node))?;
    while resumed.frame().await?["type"] != "goaway" {}
    assert_eq!(not_resumed.closed().await?, CloseCode::GoingAway as u16);
    assert_eq!(Raw::refused(&url, Some(SUBPROTOCOL), stage.cluster.ca_pem()).await?.0, 503);
    assert_eq!(readyz(&stage, 1).await?, 503);
    refused(&["node", "health", "--config", &stage.config_file(1)], 4, "node 1 is unfit (cut_off)").await?;
    let status = done(&["cluster", "status", "--dir", &stage.cluster.dir().to_string_lossy()]).await?;
    ensure!(status.contains("UNFIT: node 1") && status.contains("next, for node 1: check the firewalls"), "{status}");

    [2, 3].into_iter().try_for_each(|node| stage.cluster.resume(node))?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    alice.send_text(Target::User(user("bob")), "back again").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_reinstalled_nodes_wait_until_the_loss_is_accepted_on_one() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 1, 0)?;
    let kept = tempfile::tempdir()?;
    let data = |node: NodeId| Ok::<_, anyhow::Error>(cluster.config(node)?.node.data_dir.clone());
    let reinstalled = [(2, data(2)?, kept.path().join("2")), (3, data(3)?, kept.path().join("3"))];
    reinstalled.iter().try_for_each(|(_, data, unused)| copy_dir(data, unused))?;
    let mut stage = TestStage::of(cluster, dir).await?;
    stage.connect("bob", &[1]).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let seq = alice.send_text(Target::User(user("bob")), "only node 1 keeps this").await?.seq;
    drop(alice);
    stage.equal_digests().await?;
    let two = stage.config_file(2);
    let accept = ["node", "accept-loss", "--config", &two, "--yes"];
    refused(&accept, 5, "nothing was changed").await?;
    ensure!(stage.cluster.admin(2)?.accept_loss().await.is_err(), "the node has lost nothing");

    reinstalled.iter().try_for_each(|(node, ..)| stage.cluster.kill(*node))?;
    for (node, data, unused) in &reinstalled {
        std::fs::remove_dir_all(data)?;
        copy_dir(unused, data)?;
        stage.cluster.start(*node)?;
        until_unfit(&stage, *node, "lost_data").await?;
    }
    until("the doctor names the command", async || {
        let doctor = campanile(&["doctor", "--config", &two]).await?;
        Ok(doctor.code == Some(1) && doctor.out.contains(&format!("node accept-loss --config {two}")))
    })
    .await?;
    refused(&accept[..4], 2, "nothing was changed").await?;

    done(&accept).await?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    done(&["cluster", "status", "--config", &two, "--wait"]).await?;
    let (bob, _events) = stage.connect("bob", &[3]).await?;
    assert_eq!(bob.history(ConversationId::private(user("alice"), user("bob")), Range::After(0)).await?.head, seq);
    until("the audit log has it", async || {
        Ok(done(&["audit", "search", "--config", &two, "--log", "admin"]).await?.contains("node.accept_loss"))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_a_running_node_ends_and_names_the_first_process() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    ensure!(stage.cluster.stop(3, DEADLINE).await?);
    let copy = stage.cluster.dir().join("copy");
    copy_dir(&stage.cluster.dir().join("node-3"), &copy)?;
    let config = copy.join("campanile.toml");
    move_away(&config)?;
    stage.cluster.start(3)?;
    stage.cluster.wait_ready(3, DEADLINE).await?;
    done(&["cluster", "status", "--config", &stage.config_file(1), "--wait"]).await?;

    let first = format!("node 3 is running at {}", stage.cluster.config(3)?.peer.listen);
    let ended = campanile(&["node", "start", "--config", &config.to_string_lossy()]).await?;
    ensure!(ended.code == Some(78) && ended.err.contains(&first) && ended.err.contains("next: "), "{ended:?}");
    ensure!(!ended.out.contains("ready"), "{ended:?}");
    let (alice, _events) = stage.connect("alice", &[3]).await?;
    alice.send_text(Target::User(user("alice")), "the first goes on").await?;
    Ok(())
}
