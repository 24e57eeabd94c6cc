//! Three nodes of the last release are upgraded one by one while people chat, and go back. `CAMPANILE_RELEASED` names the
//! directory with that release's program: `just journeys upgrade` builds it.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, Range};
use chat::ids::{ConversationId, NodeId};
use chat::wire::Target;
use node_control::local::{LocalCluster, find_binary};
use node_control::nodes::NewJoinToken;
use serde_json::json;
use tests::attachments::{address, brought, client, content, fetched, file_of, send};
use tests::cli::done;
use tests::machine::output;
use tests::{DEADLINE, TestStage, breath, sized, user};

const CONVERSATION: &str = "p:alice:bob";

/// Alice writes on each node in turn, with a picture. Bob finds all messages and pictures so far on each node.
async fn chat(stage: &TestStage, pictures: &mut Vec<u64>) -> Result<()> {
    for node in stage.cluster.nodes() {
        let (alice, _events) = stage.connect("alice", &[node]).await?;
        for _ in 0..sized(2, 20) {
            alice.send_text(Target::User(user("bob")), "hello").await?;
        }
        let mut alice = stage.logged_in("alice", "phone", node).await?;
        let url = brought(&client(stage, node)?, &mut alice, &content(50_000, pictures.len() as u64)).await?;
        pictures.push(send(&mut alice, &json!({ "user": "bob" }), &url, json!({})).await?);
    }
    let last = (pictures.len() * (sized(2, 20) + 1)) as u64;
    for node in stage.cluster.nodes() {
        let (bob, _events) = stage.connect("bob", &[node]).await?;
        let page = bob.history(ConversationId::private(user("alice"), user("bob")), Range::After(last - 1)).await?;
        ensure!(page.events.len() == 1, "node {node} has {page:?} after {last} messages");
        let mut bob = stage.logged_in("bob", "desk", node).await?;
        for (number, seq) in (0..).zip(pictures.iter()) {
            let file = file_of(&mut bob, CONVERSATION, *seq).await?;
            let address = address(&mut bob, CONVERSATION, *seq, &file).await?;
            ensure!(
                fetched(stage, node, &address).await?.body == content(50_000, number),
                "picture {seq} on node {node}"
            );
        }
    }
    Ok(())
}

async fn restart(stage: &mut TestStage, node: NodeId, program: &Path) -> Result<()> {
    ensure!(stage.cluster.stop(node, DEADLINE).await?);
    stage.cluster.use_binary(program.to_owned());
    stage.cluster.start(node)?;
    Ok(stage.cluster.wait_all_ready(DEADLINE).await?)
}

/// Writes until `is_over`. Each message has to be acknowledged, as the next one of its conversation.
async fn keep_writing(carol: &Client, is_over: &Cell<bool>) -> Result<u64> {
    let mut written = 0;
    while !is_over.get() {
        written += 1;
        let sent = carol.send_text(Target::User(user("dave")), written.to_string()).await?;
        ensure!(sent.seq == written, "message {written} is {sent:?}");
        breath().await;
    }
    Ok(written)
}

async fn roll(stage: &mut TestStage, program: &Path, pictures: &mut Vec<u64>) -> Result<()> {
    for node in stage.cluster.nodes() {
        restart(stage, node, program).await?;
        Box::pin(chat(stage, pictures)).await.with_context(|| format!("node {node} runs {}", program.display()))?;
        let status = done(&["cluster", "status", "--config", &stage.config_file(node), "--wait"]).await?;
        ensure!(!status.contains("SETTINGS"), "{status}");
    }
    Ok(())
}

/// Returns three nodes that the last release has founded and runs, its program, and that of this build.
async fn last_release() -> Result<(TestStage, PathBuf, PathBuf)> {
    let released = std::env::var_os("CAMPANILE_RELEASED").context("run this with `just journeys upgrade`")?;
    let released = PathBuf::from(released).join("campanile");
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("cluster");
    let port = LocalCluster::free_port(3)?.to_string();
    output(Command::new(&released).args(["cluster", "init", "--shards", "4", "--port", &port, "--dir"]).arg(&home))?;
    let mut cluster = LocalCluster::open(&home)?;
    cluster.use_binary(released.clone());
    Ok((TestStage::of(cluster, dir).await?, released, find_binary().context("cargo build -p campanile")?))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_of_the_last_release_are_upgraded_one_by_one_and_go_back_while_people_chat() -> Result<()> {
    let (mut stage, released, current) = last_release().await?;
    stage.logged_in("bob", "desk", 1).await?;
    stage.logged_in("dave", "desk", 1).await?;
    let mut pictures = Vec::new();
    Box::pin(chat(&stage, &mut pictures)).await?;
    let (carol, _events) = stage.connect("carol", &[1, 2, 3]).await?;
    let is_over = Cell::new(false);
    let there_and_back = async {
        roll(&mut stage, &current, &mut pictures).await?;
        roll(&mut stage, &released, &mut pictures).await?;
        is_over.set(true);
        Ok(())
    };
    let (written, ()) = tokio::try_join!(Box::pin(keep_writing(&carol, &is_over)), Box::pin(there_and_back))?;
    let conversation = ConversationId::private(user("carol"), user("dave"));
    for node in stage.cluster.nodes() {
        let (dave, _events) = stage.connect("dave", &[node]).await?;
        assert_eq!(dave.events_after(&conversation, 0).await?.len() as u64, written, "node {node}");
    }
    stage.equal_digests().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_of_either_release_joins_through_a_node_of_the_other() -> Result<()> {
    let (mut stage, released, current) = last_release().await?;
    let first = stage.cluster.join("", None).await?;
    stage.cluster.use_binary(current.clone());
    stage.cluster.start(first)?;
    for node in 1..=3 {
        restart(&mut stage, node, &current).await?;
    }
    let token = stage.cluster.admin(1)?.call(&NewJoinToken { uses: 1, lifetime_ms: 600_000 }).await?.token;
    let second = first + 1;
    let port = (LocalCluster::free_port(1)? + 10).to_string();
    let dir = stage.cluster.dir().join(format!("node-{second}"));
    output(Command::new(&released).args(["node", "join", "--port", &port, "--token", &token, "--dir"]).arg(dir))?;
    stage.cluster.adopt(second)?;
    stage.cluster.use_binary(released);
    stage.cluster.start(second)?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    for node in [first, second] {
        ensure!(!stage.cluster.config(node)?.client.hsts.is_zero(), "node {node} lacks the cluster's settings");
    }
    stage.logged_in("bob", "desk", 1).await?;
    Box::pin(chat(&stage, &mut Vec::new())).await
}
