//! Who may join, who may not, and what becomes of a node that was removed.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use chat::ids::{NodeId, ShardId};
use chat::wire::Target;
use node_control::client::AdminClient;
use node_control::init::join::{JoinOptions, JoinedNode, NodeJoinError, join};
use node_control::join_token::NodeJoinToken;
use node_control::local::{LocalCluster, LocalError};
use node_control::nodes::{NewJoinToken, ShardPlacement};
use serde_json::json;
use tests::cli::done;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, until, user};

async fn joins(token: &str, dir: &Path, port: u16) -> Result<JoinedNode, NodeJoinError> {
    let token = NodeJoinToken::decode(token).expect("a token that the cluster made");
    let host = IpAddr::V4(Ipv4Addr::LOCALHOST);
    join(&JoinOptions {
        dir: dir.to_owned(),
        host,
        bind: None,
        name: None,
        port,
        zone: "b".to_owned(),
        token,
        config: None,
    })
    .await
}

fn refusal(answer: Result<JoinedNode, NodeJoinError>) -> Result<String> {
    match answer {
        Err(NodeJoinError::Refused(error)) => Ok(error.to_string()),
        other => anyhow::bail!("not refused: {other:?}"),
    }
}

async fn token(admin: &AdminClient, uses: u32) -> Result<String> {
    Ok(admin.call(&NewJoinToken { uses, lifetime_ms: 60_000 }).await?.token.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_lets_one_node_in_and_refuses_say_why() -> Result<()> {
    let mut stage = TestStage::start(1, 4).await?;
    let admin = stage.cluster.admin(1)?;
    let good = token(&admin, 1).await?;
    let port = LocalCluster::free_port(2)?;
    let dir = stage.cluster.dir().join("node-2");
    let taken = stage.cluster.config(1)?.peer.listen.port() - 2;
    ensure!(refusal(joins(&good, &dir, taken).await)?.contains("has the peer address"), "an address that is taken");
    let joined = joins(&good, &dir, port + 10).await?;
    assert_eq!(joined.node, 2);
    let again = joins(&good, &stage.cluster.dir().join("node-3"), port + 20).await;
    ensure!(refusal(again)?.contains("used too often"), "a token that is used up");
    let occupied = joins(&good, &dir, port + 10).await;
    ensure!(occupied.is_err_and(|error| error.to_string().contains("not empty")), "a directory that is there");
    let mut unknown = NodeJoinToken::decode(&good)?;
    unknown.secret = "ab".repeat(32).into();
    let unknown = unknown.encode();
    ensure!(refusal(joins(&unknown, &stage.cluster.dir().join("node-4"), port + 20).await)?.contains("is unknown"));

    // It serves no client before it has everything, and then votes.
    stage.cluster.adopt(2)?;
    stage.cluster.start(2)?;
    stage.cluster.wait_ready(2, DEADLINE).await?;
    let (alice, _events) = stage.connect("alice", &[2]).await?;
    let (_bob, _bobs) = stage.connect("bob", &[1]).await?;
    alice.send_text(Target::User(user("bob")), "hello from the new node").await?;
    until("both vote everywhere", async || {
        let shards = admin.status().await?.cluster.shards;
        Ok(shards.iter().all(|shard| shard.voters == [1, 2]))
    })
    .await?;
    first_node_knows_the_page_of_the_second(&stage).await?;
    stage.equal_digests().await
}

/// The configuration of node 1 does not list node 2.
async fn first_node_knows_the_page_of_the_second(stage: &TestStage) -> Result<()> {
    let first = stage.cluster.client_url(1)?;
    let listed = HttpBackend::new(&first, stage.cluster.ca_pem(), "none")?.get("/v1/nodes").await?;
    ensure!(listed["nodes"][1]["url"] == stage.cluster.client_url(2)?, "{listed}");
    let page = stage.cluster.config(2)?.page_url();
    let mut browser = Raw::connect_from(page.trim_end_matches('/'), &first, stage.cluster.ca_pem()).await?;
    let device = json!({"id": "desk", "platform": "test"});
    let login = json!({"id": 1, "type": "login", "auth": {"token": stage.token("carol")?}, "device": device});
    browser.text(login.to_string()).await?;
    let answer = browser.frame().await?;
    ensure!(answer["type"] == "hello", "{answer}");
    Ok(())
}

/// Who votes in shard 1, as a node tells.
async fn voters(admin: &AdminClient) -> Result<Vec<NodeId>> {
    let shards = admin.status().await?.cluster.shards;
    Ok(shards.into_iter().find(|shard| shard.shard == ShardId(1)).context("there is a shard 1")?.voters)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_node_is_refused_and_its_id_is_not_given_again() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let admin = stage.cluster.admin(1)?;
    until("the others know that it has no file", async || {
        for node in [1, 2] {
            let status = stage.cluster.admin(node)?.status().await?;
            if !status.files.known || !status.cluster.peers.iter().all(|peer| peer.connected) {
                return Ok(false);
            }
        }
        Ok(true)
    })
    .await?;
    // Lost, with its disk: the others go on, and give its place to another.
    stage.cluster.kill(3)?;
    until("node 3 is missed", async || Ok(admin.status().await?.cluster.peers.iter().any(|peer| !peer.connected)))
        .await?;
    let needed = admin.remove_node(2, false).await.err().context("the majority needs node 2")?;
    ensure!(needed.to_string().contains("first start or remove node 3"), "{needed}");
    let removed = done(&["node", "remove", "3", "--config", &stage.config_file(1), "--yes"]).await?;
    ensure!(removed.starts_with("node 3 is no longer a member") && !removed.contains("files"), "{removed}");
    let newcomer = stage.cluster.join("", None).await?;
    assert_eq!(newcomer, 4, "an id is given once");
    stage.cluster.start(4)?;
    stage.cluster.wait_ready(4, DEADLINE).await?;
    until("node 4 votes", async || Ok(voters(&admin).await? == [1, 2, 4])).await?;

    admin.call(&ShardPlacement { shard: ShardId(1), voters: vec![2] }).await?;
    // One voter is not what was asked for once: it is given the others back.
    until("three vote again", async || Ok(voters(&admin).await? == [1, 2, 4])).await?;

    stage.cluster.start(3)?;
    match stage.cluster.wait_ready(3, DEADLINE).await {
        Err(LocalError::Ended { tail, .. }) => ensure!(tail.contains("was removed from the cluster"), "{tail}"),
        other => anyhow::bail!("a removed node did not end: {other:?}"),
    }
    let refused = admin.remove_node(3, false).await.err().context("it is gone already")?;
    ensure!(refused.to_string().contains("left already"), "{refused}");
    let (alice, _events) = stage.connect("alice", &[4]).await?;
    let (_bob, _bobs) = stage.connect("bob", &[1]).await?;
    alice.send_text(Target::User(user("bob")), "still here").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_carries_the_settings_and_the_status_names_one_that_differs() -> Result<()> {
    let settings = "\n[rates]\nlogins_per_ip = 70\n[retention]\nkeep_copies = \"48h\"\n[storage]\ncache = \"32 MiB\"\n";
    let mut stage = TestStage::configured(1, 1, settings).await?;
    let joined = stage.cluster.join("", None).await?;
    let carried = stage.cluster.config(joined)?;
    ensure!(carried.rates.logins_per_ip == 70 && carried.storage.cache_bytes != 32 << 20);

    // A script for an earlier release appends a section that the join has carried.
    let config = stage.config_file(joined);
    std::fs::write(&config, std::fs::read_to_string(&config)? + "\n[rates]\nlogins_per_ip = 71\n")?;
    stage.cluster.start(joined)?;
    stage.cluster.wait_ready(joined, DEADLINE).await?;
    let status = done(&["cluster", "status", "--config", &stage.config_file(1)]).await?;
    let doctor = tests::cli::campanile(&["doctor", "--config", &config]).await?.out;
    for report in [status, doctor] {
        let differences: Vec<_> = report.lines().filter(|line| line.contains(" differs between ")).collect();
        ensure!(
            matches!(differences[..], [line] if line.contains("rates.logins_per_ip differs between node 1 and node 2")),
            "{report}"
        );
    }
    Ok(())
}
