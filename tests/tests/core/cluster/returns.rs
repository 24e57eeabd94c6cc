//! A node is down while all members that it knows leave the cluster. It comes back. If it has moved, too, it says what is missing, and is
//! there again once its configuration names one of the others.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use campanile_client::Range;
use chat::ids::{ConversationId, NodeId};
use chat::wire::Target;
use tests::cli::done;
use tests::outside::free_port;
use tests::{DEADLINE, TestStage, until, user};

/// The node that is down.
const AWAY: NodeId = 3;

async fn say(stage: &TestStage, node: NodeId) -> Result<u64> {
    let (alice, _events) = stage.connect("alice", &[node]).await?;
    Ok(alice.send_text(Target::User(user("bob")), "hello").await?.seq)
}

/// The node has everything that was said.
async fn has_history(stage: &TestStage, messages: u64) -> Result<()> {
    let (bob, _events) = stage.connect("bob", &[AWAY]).await?;
    let page = bob.history(ConversationId::private(user("alice"), user("bob")), Range::After(0)).await?;
    ensure!(page.head == messages, "{} of {messages}", page.head);
    Ok(())
}

pub(super) fn copy_dir(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir(to)?;
    std::fs::set_permissions(to, std::fs::metadata(from)?.permissions())?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_dir(&entry.path(), &to)?
        } else {
            std::fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}

/// Gives the stopped node other ports.
pub(super) fn move_away(config: &Path) -> Result<()> {
    let mut text = std::fs::read_to_string(config)?;
    for section in ["client", "peer", "admin"] {
        let (before, rest) = text.split_once(&format!("\n[{section}]\n")).context("a section")?;
        let (lines, after) = rest.split_once("listen = ").context("an address")?;
        let (_, after) = after.split_once('\n').context("a line")?;
        text = format!("{before}\n[{section}]\n{lines}listen = \"127.0.0.1:{}\"\n{after}", free_port()?);
    }
    Ok(std::fs::write(config, text)?)
}

/// Adds a node to the list of members.
fn name_member(config: &Path, node: NodeId, address: &str) -> Result<()> {
    let text = std::fs::read_to_string(config)?;
    let (before, after) = text.split_once("\nmembers = [\n").context("a list of members")?;
    let member = format!("{{ id = {node}, peer = \"{address}\" }}");
    Ok(std::fs::write(config, format!("{before}\nmembers = [\n    {member},\n{after}"))?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_returns_to_a_cluster_in_which_it_knows_no_peer() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    stage.connect("bob", &[1]).await?;
    say(&stage, 1).await?;
    ensure!(stage.cluster.stop(AWAY, DEADLINE).await?);
    let dir = stage.cluster.dir().join(format!("node-{AWAY}"));
    let copy = stage.cluster.dir().join("copy");
    copy_dir(&dir, &copy)?;
    for _ in 0..3 {
        let node = stage.cluster.join("", None).await?;
        stage.cluster.start(node)?;
        stage.cluster.wait_ready(node, DEADLINE).await?;
    }
    for node in [1, 2] {
        done(&["node", "remove", &node.to_string(), "--config", &stage.config_file(4), "--yes"]).await?;
        stage.cluster.forget(node);
    }
    say(&stage, 4).await?;
    stage.cluster.start(AWAY)?;
    stage.cluster.wait_ready(AWAY, DEADLINE).await?;
    has_history(&stage, 2).await?;

    // Its machine is put back as it was, and gets another address.
    ensure!(stage.cluster.stop(AWAY, DEADLINE).await?);
    std::fs::remove_dir_all(&dir)?;
    std::fs::rename(&copy, &dir)?;
    let config = stage.config_file(AWAY);
    move_away(config.as_ref())?;
    stage.cluster.adopt(AWAY)?;
    stage.cluster.start(AWAY)?;
    let admin = stage.cluster.admin(AWAY)?;
    until("the node says what to do", async || {
        let reasons = admin.ready().await.map(|readiness| readiness.reasons).unwrap_or_default();
        let log = std::fs::read_to_string(stage.cluster.log(AWAY))?;
        Ok(reasons.iter().any(|why| why.contains("add a running node to `members`")) && log.contains("node_isolated"))
    })
    .await?;
    ensure!(stage.cluster.stop(AWAY, DEADLINE).await?);
    name_member(config.as_ref(), 4, &stage.cluster.config(4)?.peer.listen.to_string())?;
    stage.cluster.start(AWAY)?;
    stage.cluster.wait_ready(AWAY, DEADLINE).await?;
    has_history(&stage, 2).await
}
