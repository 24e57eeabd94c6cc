//! One call sends a message to all users of three nodes, while two people chat and a node restarts.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::app::Scope;
use chat::ids::{GroupId, NodeId, ShardId};
use chat::limits;
use chat::wire::Target;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::apps::AddApiKey;
use serde_json::{Value, json};
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, app, breath, scale, sized, until, user};
use uuid::Uuid;

const BROADCASTS: &str = "/v1/broadcasts";
const IMPORTS_AT_ONCE: usize = 12;

async fn import(stage: &TestStage, people: usize) -> Result<()> {
    let backends =
        [HttpBackend::of(stage, 1).await?, HttpBackend::of(stage, 2).await?, HttpBackend::of(stage, 3).await?];
    let users: Vec<Value> = (0..people).map(|number| json!({ "user": format!("user{number}") })).collect();
    let requests = users.chunks(limits::API_USERS).zip(backends.iter().cycle()).map(|(users, backend)| {
        until("the users are imported", async move || {
            let answer = backend.ask("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
            let results = answer.body["results"].as_array();
            Ok(results.is_some_and(|results| results.iter().all(|result| result["problem"].is_null())))
        })
    });
    stream::iter(requests).buffer_unordered(IMPORTS_AT_ONCE).try_collect().await
}

/// Alice writes to Bob until `is_enough` says so. The figure is the time until each message is stored.
async fn chat(what: &str, alice: &Client, mut is_enough: impl AsyncFnMut(usize) -> Result<bool>) -> Result<()> {
    let mut times: Vec<Duration> = Vec::new();
    let begun = Instant::now();
    while times.is_empty() || !is_enough(times.len()).await? {
        ensure!(begun.elapsed() < DEADLINE * scale() as u32, "no end of the chat {what}");
        let started = Instant::now();
        alice.send_text(Target::User(user("bob")), "Are you there?").await?;
        times.push(started.elapsed());
        breath().await;
    }
    times.sort();
    let percentile = |percent: usize| times[times.len() * percent / 100];
    figure(
        format!("A chat message {what}: median, 99th percentile"),
        format!("{:.1?}, {:.1?}", percentile(50), percentile(99)),
    )
}

/// A backend that starts broadcasts, and checks them in the app's events.
struct Broadcaster {
    backend: HttpBackend,
    cursor: String,
}

impl Broadcaster {
    async fn on(stage: &TestStage, node: NodeId) -> Result<Self> {
        let backend = HttpBackend::of(stage, node).await?;
        let cursor = backend.get("/v1/events").await?["cursor"].as_str().context("a cursor")?.to_owned();
        Ok(Self { backend, cursor })
    }

    /// Null while the cluster changes its leaders.
    async fn progress(&self, request: &Value) -> Result<Value> {
        let path = format!("{BROADCASTS}/{}", request["id"].as_str().context("an id")?);
        let answer = self.backend.ask("GET", &path, None).await?;
        ensure!(answer.status == 200 || answer.body["retryable"] == true, "{answer:?}");
        Ok(if answer.status == 200 { answer.body } else { Value::Null })
    }

    async fn wait_for(&self, request: &Value, state: &str) -> Result<Value> {
        let mut progress = Value::Null;
        until("the broadcast ends", async || {
            progress = self.progress(request).await?;
            Ok(progress["state"] == state)
        })
        .await?;
        Ok(progress)
    }

    /// Reads the new events. All messages of the app among them are of this broadcast, and no user has two.
    async fn check_events(&mut self, progress: &Value) -> Result<()> {
        let mut reached = BTreeSet::new();
        loop {
            let path = format!("/v1/events?types=message.sent&limit=100&wait=1&after={}", self.cursor);
            let answer = self.backend.ask("GET", &path, None).await?;
            if answer.body["retryable"] == true {
                breath().await;
                continue;
            }
            let events = answer.body["events"].as_array().with_context(|| format!("{answer:?}"))?;
            self.cursor = answer.body["cursor"].as_str().context("a cursor")?.to_owned();
            for message in events.iter().map(|event| &event["data"]).filter(|message| message["from"] == "system") {
                ensure!(message["client_msg_id"] == progress["client_msg_id"], "{message}");
                ensure!(message["body"]["text"] == "We have moved", "{message}");
                ensure!(reached.insert(message["conversation"].to_string()), "a second time: {message}");
            }
            if events.is_empty() {
                ensure!(progress["sent"] == reached.len(), "{} users have it: {progress}", reached.len());
                return Ok(());
            }
        }
    }
}

fn broadcast(per_second: usize) -> Value {
    json!({ "id": Uuid::now_v7(), "body": { "kind": "text", "text": "We have moved" }, "per_second": per_second })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_users_get_a_broadcast_once_while_a_node_restarts() -> Result<()> {
    let people = sized(300, 100_000);
    let mut stage = TestStage::start(3, 4).await?;
    import(&stage, people - 2).await?;
    stage.settled().await?;
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let sender = shards.iter().find(|shard| shard.shard == ShardId::META).and_then(|shard| shard.leader);
    let sender = sender.context("the metadata have a leader")?;
    let other = sender % 3 + 1;
    let (alice, _alices) = stage.connect("alice", &[other]).await?;
    let (_bob, _bobs) = stage.connect("bob", &[other]).await?;
    let mut app = Broadcaster::on(&stage, other).await?;
    chat("before a broadcast", &alice, async |messages| Ok(messages >= sized(10, 150))).await?;

    let request = broadcast(sized(100, 10_000));
    let begun = Instant::now();
    app.backend.done("POST", BROADCASTS, Some(request.clone())).await?;
    let third = people as u64 / 3;
    chat("during a broadcast", &alice, async |_| Ok(app.progress(&request).await?["sent"].as_u64() >= Some(third)))
        .await?;
    stage.cluster.kill(sender)?;
    stage.cluster.start(sender)?;
    let progress = app.wait_for(&request, "finished").await?;
    figure(format!("A broadcast to {people} users, with a restart"), format!("{:.1?}", begun.elapsed()))?;
    ensure!(progress["sent"] == people && progress["refused"] == 0, "{progress}");
    stage.cluster.wait_ready(sender, DEADLINE).await?;
    stage.settled().await?;

    let repeat = HttpBackend::of(&stage, sender).await?.done("POST", BROADCASTS, Some(request.clone())).await?;
    ensure!(repeat["duplicate"] == true && repeat["state"] == "finished", "{repeat}");
    let mut other_text = request.clone();
    other_text["body"]["text"] = json!("We stay");
    app.backend.refused("POST", BROADCASTS, Some(other_text), 409, "id_conflict").await?;
    app.check_events(&progress).await?;

    filters_and_stops(&mut app, &alice).await?;
    needs_a_scope_and_is_recorded(&stage, other, &app.backend).await
}

async fn filters_and_stops(app: &mut Broadcaster, alice: &Client) -> Result<()> {
    let mut slow = broadcast(1);
    app.backend.done("POST", BROADCASTS, Some(slow.clone())).await?;
    until("the first user has it", async || Ok(app.progress(&slow).await?["sent"].as_u64() >= Some(1))).await?;
    app.backend.done("POST", &format!("{BROADCASTS}/{}/stop", slow["id"].as_str().context("an id")?), None).await?;
    let stopped = app.wait_for(&slow, "stopped").await?;
    ensure!(stopped["sent"].as_u64() < stopped["accounts"].as_u64(), "{stopped}");
    slow["per_second"] = json!(10_000);
    assert_eq!(app.backend.done("POST", BROADCASTS, Some(slow)).await?["state"], "stopped");
    app.check_events(&stopped).await?;

    let team = GroupId(Uuid::now_v7());
    alice.create_group(team, "Team", vec![user("bob")]).await?;
    let mut to_team = broadcast(10_000);
    to_team["filter"] = json!({ "group": team });
    app.backend.done("POST", BROADCASTS, Some(to_team.clone())).await?;
    let progress = app.wait_for(&to_team, "finished").await?;
    ensure!(progress["sent"] == 2, "{progress}");
    app.check_events(&progress).await
}

async fn needs_a_scope_and_is_recorded(stage: &TestStage, node: NodeId, backend: &HttpBackend) -> Result<()> {
    let admin = stage.cluster.admin(node)?;
    let scopes = Scope::ALL.into_iter().filter(|scope| *scope != Scope::BroadcastsWrite).collect();
    let key = admin
        .make_api_key(
            &app(),
            &AddApiKey { name: "shop".into(), scopes, lifetime_ms: None, reads_all: None, networks: Vec::new() },
        )
        .await?;
    assert_eq!(backend.with_key(&key.key).ask("POST", BROADCASTS, Some(broadcast(1))).await?.status, 403);
    backend.refused("POST", BROADCASTS, Some(broadcast(0)), 400, "invalid_field").await?;
    assert_eq!(backend.get(BROADCASTS).await?["broadcasts"].as_array().map(Vec::len), Some(3));

    let log: Value = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
    let log = log.to_string();
    ensure!(log.contains("api.broadcast.start") && log.contains("api.broadcast.stop"), "no audit records");
    ensure!(!log.contains("We have moved"));
    Ok(())
}
