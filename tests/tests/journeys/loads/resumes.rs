//! More nodes than replicas: a login on a node with few of the user's shards resumes soon, however many conversations
//! there are, and keeps no other client on that node waiting.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use chat::wire::Target;
use futures_util::future::try_join_all;
use node_control::status::NewUser;
use serde_json::{Value, json};
use tests::{TestStage, app, until, user};

const NODES: u16 = 7;
const SHARDS: u16 = 8;
const REPLICAS: usize = 3;
const FRIENDS: usize = 50;
/// For each shard: to listen there, to know what is committed, and to read what follows from what was read. Two more for the list.
const QUESTIONS: u64 = 4 * SHARDS as u64 + 2;

/// How often the node has asked others about shards that it does not hold.
async fn questions(stage: &TestStage, node: NodeId) -> Result<u64> {
    let page = stage.cluster.admin(node)?.metrics().await?;
    let count = page.lines().find_map(|line| line.strip_prefix("campanile_shard_questions_total "));
    Ok(count.context("the metric is there")?.parse()?)
}

/// Alice logs in on the node by a device of her own there and takes up her conversations: what she is told, the questions that it took
/// the node from the login on, and how long.
async fn resume(stage: &TestStage, node: NodeId, items: bool) -> Result<(Vec<Value>, u64, String)> {
    let at_first = questions(stage, node).await?;
    let begun = Instant::now();
    let mut raw = stage.logged_in("alice", &format!("phone-{node}-{items}"), node).await?;
    let logged_in = begun.elapsed();
    let before = questions(stage, node).await?;
    let begun = Instant::now();
    raw.text(json!({"id": 2, "type": "resume", "have": [], "items": items}).to_string()).await?;
    let resumed = raw.frame().await?;
    let took = begun.elapsed();
    let now = questions(stage, node).await?;
    let asked = now - before;
    let all = now - at_first;
    let told = format!("node {node}, items {items}: login {logged_in:?}, resume {took:?}; {asked} of {all} questions");
    let conversations = resumed["conversations"].as_array().with_context(|| format!("not resumed: {resumed}"))?;
    Ok((conversations.clone(), asked, told))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resume_asks_each_node_once_however_many_conversations_there_are() -> Result<()> {
    let stage = TestStage::start(NODES, SHARDS).await?;
    until("each shard has its replicas", async || {
        let mut held = 0;
        for node in stage.cluster.nodes() {
            let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
            held += shards.iter().filter(|shard| shard.held && shard.shard.0 > 0).count();
        }
        Ok(held == REPLICAS * usize::from(SHARDS))
    })
    .await?;
    let friends: Vec<String> = (0..FRIENDS).map(|number| format!("friend{number}")).collect();
    for friend in &friends {
        stage.cluster.admin(1)?.call(&NewUser { app: app(), user: user(friend), password: None }).await?;
    }
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let hello = |friend: &String| alice.send_text(Target::User(user(friend)), "hello".to_owned());
    try_join_all(friends.iter().map(hello)).await?;

    for node in stage.cluster.nodes() {
        let (conversations, asked, told) = resume(&stage, node, false).await?;
        println!("{told}");
        ensure!(
            conversations.len() == FRIENDS && conversations.iter().all(|one| one["head"] == 1),
            "{conversations:?}"
        );
        ensure!(asked <= QUESTIONS, "node {node} asked {asked} times");
        let (conversations, _, told) = resume(&stage, node, true).await?;
        println!("{told}");
        let said = |one: &Value| one["item"]["last_message"]["body"]["text"] == "hello";
        ensure!(conversations.len() == FRIENDS && conversations.iter().all(said), "{conversations:?}");
        let log = std::fs::read_to_string(stage.cluster.log(node))?;
        ensure!(!log.contains("waits_for_node"), "a thread that serves people waited for another node: {log}");
    }
    Ok(())
}
