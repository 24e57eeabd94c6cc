//! Nodes leave in good order and come back when an operator drains them. Others leave for good, and
//! hand over everything first; what only a lost one had is given up only if an operator says so.

use anyhow::{Result, ensure};
use chat::wire::Target;
use node_control::local::LocalCluster;
use node_control::status::DrainRequest;
use serde_json::{Value, json};
use tests::attachments::{address, brought, client, content, fetched, file_of, send};
use tests::cli::{campanile, done, refused};
use tests::{DEADLINE, TestStage, secret, until, user};

/// How many pictures Alice sends to herself.
const PICTURES: u64 = 6;

/// The pictures, with the places of their messages.
async fn sent_pictures(stage: &TestStage) -> Result<Vec<(u64, Vec<u8>)>> {
    let files = client(stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut sent = Vec::new();
    for number in 0..PICTURES {
        let picture = content(20_000, 2 * number + 1);
        let url = brought(&files, &mut alice, &picture).await?;
        sent.push((send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?, picture));
    }
    Ok(sent)
}

async fn has_pictures(stage: &TestStage, node: u64, pictures: &[(u64, Vec<u8>)]) -> Result<()> {
    let mut alice = stage.logged_in("alice", "desk", node).await?;
    for (seq, picture) in pictures {
        let file = file_of(&mut alice, "p:alice:alice", *seq).await?;
        let address = address(&mut alice, "p:alice:alice", *seq, &file).await?;
        ensure!(fetched(stage, node, &address).await?.body == *picture, "message {seq} on node {node}: {address}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_gets_everything_and_the_old_one_takes_nothing_along() -> Result<()> {
    let mut stage = TestStage::start(1, 4).await?;
    let pictures = sent_pictures(&stage).await?;
    let first = stage.config_file(1);
    let dir = stage.cluster.dir().join("node-2");
    let token = stage.cluster.dir().join("join.token");
    let port = (LocalCluster::free_port(1)? + 10).to_string();
    secret(&token, &done(&["cluster", "join-token", "--config", &first]).await?)?;
    let token = token.display().to_string();
    let to = dir.display().to_string();

    // The command waits for a node that another process starts.
    let join = ["node", "join", "--dir", &to, "--port", &port, "--token-file", &token, "--wait"];
    let start = async {
        until("the node has its directory", async || Ok(dir.join("campanile.toml").exists())).await?;
        stage.cluster.adopt(2)?;
        anyhow::Ok(stage.cluster.start(2)?)
    };
    let (joined, started) = tokio::join!(campanile(&join), start);
    let joined = joined?;
    let () = started?;
    ensure!(joined.code == Some(0) && joined.err.contains("node 2 "), "{joined:?}");
    ensure!(joined.out.ends_with("\nnode 2 is active, and every shard and file has its copies\n"), "{joined:?}");

    // Node 1 is asked until it ends, then the other one.
    let removed = campanile(&["node", "remove", "1", "--config", &first, "--yes"]).await?;
    ensure!(removed.code == Some(0) && removed.err.contains(" of 4 shards moved"), "{removed:?}");
    assert_eq!(
        removed.out,
        "node 1 is no longer a member of the cluster; its directory can be deleted, once you have saved any packages in data/evidence\n"
    );
    stage.cluster.forget(1);
    std::fs::remove_dir_all(stage.cluster.dir().join("node-1"))?;
    let status = done(&["cluster", "status", "--config", &stage.config_file(2), "--wait"]).await?;
    ensure!(status.contains(&format!("all {PICTURES} files have their copies")), "{status}");
    has_pictures(&stage, 2, &pictures).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_only_a_lost_node_may_have_is_not_given_up_unasked() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let pictures = sent_pictures(&stage).await?;
    let config = stage.config_file(1);
    done(&["cluster", "status", "--config", &config, "--wait"]).await?;
    // Who starts after node 3 is lost has never seen its files.
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    for node in [1, 2] {
        stage.cluster.start(node)?;
    }
    stage.cluster.wait_all_ready(DEADLINE).await?;

    let remove = ["node", "remove", "3", "--config", &config, "--yes"];
    refused(&remove, 5, "nothing was changed").await?;
    refused(&remove, 5, "--accept-loss").await?;
    let peers = stage.cluster.admin(1)?.status().await?.cluster.peers;
    ensure!(peers.iter().all(|peer| peer.state == "active"), "{peers:?}");
    let removed = done(&[&remove[..], &["--accept-loss"]].concat()).await?;
    ensure!(removed.starts_with("node 3 is no longer a member") && !removed.contains("can be deleted"), "{removed}");
    has_pictures(&stage, 2, &pictures).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drained_node_leads_nothing_and_serves_no_client_until_it_resumes() -> Result<()> {
    let stage = TestStage::start(3, 6).await?;
    let (alice, _events) = stage.connect("alice", &[1, 2]).await?;
    let (_bob, _bobs) = stage.connect("bob", &[3]).await?;
    let admin = stage.cluster.admin(1)?;
    until("node 1 leads", async || Ok(admin.status().await?.leads() > 0)).await?;

    admin.call(&DrainRequest { spread_ms: 200 }).await?;
    until("everything is given away", async || {
        let status = admin.status().await?;
        Ok(status.draining && status.sessions == 0 && status.leads() == 0)
    })
    .await?;
    let readiness = admin.ready().await?;
    assert!(!readiness.ready && readiness.reasons.iter().any(|why| why.contains("drained")), "{readiness:?}");
    // Another node hears of the new leaders a moment after node 1 has let go.
    until("node 2 knows that others lead", async || {
        let seen = stage.cluster.admin(2)?.status().await?.cluster;
        let leaves = seen.peers.iter().any(|peer| peer.node == 1 && peer.leaving);
        Ok(leaves && seen.shards.iter().all(|shard| shard.leader.is_some_and(|leader| leader != 1)))
    })
    .await?;

    // Its clients have connected elsewhere by themselves.
    let sent = alice.send_text(Target::User(user("bob")), "still here").await?;
    assert_eq!(sent.seq, 1);

    admin.delete::<Value>("/v1/drain").await?;
    until("node 1 is ready and leads again", async || {
        Ok(admin.ready().await?.ready && admin.status().await?.leads() > 0)
    })
    .await?;
    let (carol, _carols) = stage.connect("carol", &[1]).await?;
    drop(carol);
    Ok(())
}
