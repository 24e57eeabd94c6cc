//! Backends poll a cluster with many shards, on a node that holds only some of them. A quiet wait asks no other node, however many shards
//! there are.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::ids::{ConversationId, NodeId, ShardId};
use chat::wire::Target;
use futures_util::future::{try_join, try_join_all};
use serde_json::{Value, json};
use tests::figures::{Meter, figure};
use tests::http::HttpBackend;
use tests::{TestStage, app, sized, until, user};

/// One more than there are copies of a shard.
const NODES: u16 = 4;
const COPIES: usize = 3;
const PAGES: u32 = 20;
const CALLERS: usize = 10;
const WAIT: Duration = Duration::from_secs(5);
/// A change of leaders meanwhile makes nodes ask each other a little.
const QUESTIONS: u64 = 8;

/// Shards with a copy on the node.
async fn held(stage: &TestStage, node: NodeId) -> Result<Vec<ShardId>> {
    let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
    Ok(shards.iter().filter(|shard| shard.held && shard.shard.0 > 0).map(|shard| shard.shard).collect())
}

/// How often all nodes together have asked others about shards that they have no copy of.
async fn questions(stage: &TestStage) -> Result<u64> {
    let mut all = 0;
    for node in stage.cluster.nodes() {
        let page = stage.cluster.admin(node)?.metrics().await?;
        let count = page.lines().find_map(|line| line.strip_prefix("campanile_shard_questions_total "));
        all += count.context("the metric is there")?.parse::<u64>()?;
    }
    Ok(all)
}

async fn poll(backend: &HttpBackend, after: &Value, wait: Duration) -> Result<Value> {
    let after = after.as_str().context("a cursor")?;
    backend.get(&format!("/v1/events?after={after}&wait={}", wait.as_secs())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backends_wait_for_events_of_many_shards_and_ask_no_other_node() -> Result<()> {
    let shards = sized(16, 1_024) as u16;
    let stage = TestStage::start(NODES, shards).await?;
    until("each shard has its copies", async || {
        let mut all = 0;
        for node in stage.cluster.nodes() {
            all += held(&stage, node).await?.len();
        }
        Ok(all == COPIES * usize::from(shards))
    })
    .await?;
    stage.settled().await?;
    let talk = ConversationId::private(user("alice"), user("bob"));
    let shard = ShardId::of_conversation(&app(), &talk, shards);
    let mut without = None;
    for node in stage.cluster.nodes() {
        without = if held(&stage, node).await?.contains(&shard) { without } else { Some(node) };
    }
    let without = without.context("one node has no copy")?;
    let backend = HttpBackend::of(&stage, without).await?;
    let (alice, _events) = stage.connect("alice", &[if without == 1 { 2 } else { 1 }]).await?;
    backend.done("POST", "/v1/users/import", Some(json!({ "users": [{ "user": "bob" }] }))).await?;
    let begin = backend.get("/v1/events").await?["cursor"].clone();
    // The nodes that lead the shards report from now on.
    let cursor = poll(&backend, &begin, Duration::from_secs(1)).await?["cursor"].clone();

    let idle = Meter::start(&stage)?;
    tokio::time::sleep(WAIT).await;
    let idle = idle.spent()?;
    let before = questions(&stage).await?;
    let pages = Meter::start(&stage)?;
    for _ in 0..PAGES {
        let page = poll(&backend, &cursor, Duration::ZERO).await?;
        ensure!(page["events"] == json!([]), "{page}");
    }
    let pages = pages.spent()?;
    let waiting = Meter::start(&stage)?;
    for page in try_join_all((0..CALLERS).map(|_| poll(&backend, &cursor, WAIT))).await? {
        ensure!(page["events"] == json!([]), "{page}");
    }
    let waiting = waiting.spent()?;
    let asked = questions(&stage).await? - before;
    // Once a minute, background work on one node reads each shard a few times. Pages that asked would cost five times this.
    let allowed = QUESTIONS + u64::from(shards);
    ensure!(asked <= allowed, "{PAGES} pages and {CALLERS} quiet waits made nodes ask each other {asked} times");

    let send = async {
        let sent = Instant::now();
        alice.send_text(Target::User(user("bob")), "hello").await?;
        anyhow::Ok(sent)
    };
    let (page, sent) = try_join(poll(&backend, &cursor, Duration::from_secs(60)), send).await?;
    let arrived = sent.elapsed();
    ensure!(page["events"][0]["data"]["body"]["text"] == "hello", "{page}");

    let name = |what| format!("`GET /v1/events`, {shards} shards: {what}");
    figure(name("a page without events"), format!("{:.1?}, {:.1?} of CPU", pages.time / PAGES, pages.cpu / PAGES))?;
    figure(name("questions to other nodes in 20 pages and 10 waits of 5 s"), asked)?;
    figure(name("CPU while 10 callers wait"), format!("{:.1} % of a core", waiting.core_percent()))?;
    figure(name("CPU without callers"), format!("{:.1} % of a core", idle.core_percent()))?;
    figure(name("from sending a message until a waiting caller has it"), format!("{arrived:.1?}"))
}
