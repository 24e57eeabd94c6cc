//! Three nodes of the last release are upgraded one by one while people chat. `CAMPANILE_RELEASED` names the directory with that
//! release's program: `just journeys upgrade` builds it.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use campanile_client::Range;
use chat::ids::{ConversationId, NodeId};
use chat::level;
use chat::wire::Target;
use node_control::local::{LocalCluster, find_binary};
use serde_json::json;
use tests::attachments::{address, brought, client, content, fetched, file_of, send};
use tests::cli::done;
use tests::machine::output;
use tests::{DEADLINE, TestStage, sized, until, user};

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_of_the_last_release_are_upgraded_one_by_one_and_one_goes_back() -> Result<()> {
    Box::pin(upgrade_from(level::CLOSED)).await
}

/// The level rises here even while this program has no newer one than the last release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_of_the_last_release_that_stayed_a_level_behind_reach_the_newest() -> Result<()> {
    Box::pin(upgrade_from(level::CLOSED - 1)).await
}

async fn upgrade_from(first_level: u16) -> Result<()> {
    let released = std::env::var_os("CAMPANILE_RELEASED").context("run this with `just journeys upgrade`")?;
    let released = PathBuf::from(released).join("campanile");
    let current = find_binary().context("cargo build -p campanile")?;
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("cluster");
    let port = LocalCluster::free_port(3)?.to_string();
    let init = ["cluster", "init", "--shards", "4", "--port", &port, "--level", &first_level.to_string(), "--dir"];
    output(Command::new(&released).args(init).arg(&home))?;
    let mut cluster = LocalCluster::open(&home)?;
    cluster.use_binary(released.clone());
    let mut stage = TestStage::of(cluster, dir).await?;
    stage.logged_in("bob", "desk", 1).await?;
    let mut pictures = Vec::new();
    chat(&stage, &mut pictures).await?;
    for (node, program) in [(1, &current), (2, &current), (1, &released), (3, &current), (1, &current)] {
        restart(&mut stage, node, program).await?;
        chat(&stage, &mut pictures).await.with_context(|| format!("node {node} runs {}", program.display()))?;
    }
    let admin = stage.cluster.admin(1)?;
    until("all nodes have reported", async || Ok(admin.status().await?.cluster.supported == level::NEWEST)).await?;
    ensure!(admin.status().await?.cluster.level == first_level, "the level has risen unasked");
    done(&["cluster", "upgrade", "--config", &stage.config_file(1), "--yes"]).await?;
    until("the cluster has the newest level", async || Ok(admin.status().await?.cluster.level == level::NEWEST))
        .await?;
    chat(&stage, &mut pictures).await?;
    stage.equal_digests().await
}
