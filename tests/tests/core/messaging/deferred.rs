//! Deferred work goes through stolen credentials, an erasure, a pause of the only node, and a restore.

use anyhow::{Result, ensure};
use campanile_client::Range;
use chat::app::{AppChange, Scope};
use chat::ids::{ClientMsgId, ConversationId};
use chat::privacy::Right;
use chat::wire::{Body, DueTime, ScheduledMessage, Target};
use node_base::clock::unix_ms;
use node_control::apps::AddApiKey;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, app, until, user};
use uuid::Uuid;

const HOUR_MS: u64 = 3_600_000;

/// Runs a command at the node, which must print `expected`.
async fn says(stage: &TestStage, line: &str, expected: &str) -> Result<()> {
    let config = stage.config_file(1);
    let words: Vec<&str> = line.split(' ').chain(["--config", config.as_str()]).collect();
    let said = done(&words).await?;
    ensure!(said.contains(expected), "{line}: {said}");
    Ok(())
}

/// The id of a new API key, and a backend that uses it.
async fn new_key(stage: &TestStage) -> Result<(String, HttpBackend)> {
    let wanted = AddApiKey {
        name: "jobs".into(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let made = stage.cluster.admin(1)?.make_api_key(&app(), &wanted).await?;
    Ok((made.id.to_string(), HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), &made.key)?))
}

async fn schedule(backend: &HttpBackend, to: &str, at_ms: u64) -> Result<Uuid> {
    let id = Uuid::now_v7();
    let message = json!({ "to": { "user": to }, "body": { "kind": "text", "text": "Hi" }, "when": { "at_ms": at_ms } });
    backend.done("PUT", &format!("/v1/users/system/scheduled/{id}"), Some(message)).await?;
    Ok(id)
}

/// Null if the item is gone.
async fn item(backend: &HttpBackend, id: Uuid) -> Result<Value> {
    let page = backend.get("/v1/users/system/scheduled").await?;
    let found = page["items"].as_array().into_iter().flatten().find(|item| item["later_id"] == json!(id)).cloned();
    Ok(found.unwrap_or_default())
}

async fn a_new_message_is_on_time(backend: &HttpBackend) -> Result<()> {
    let id = schedule(backend, "bob", unix_ms()).await?;
    until("the new message is sent", async || Ok(item(backend, id).await?.is_null())).await
}

/// Starts a broadcast to the readers that takes minutes. Returns its path.
async fn broadcast(backend: &HttpBackend, created_before_ms: u64) -> Result<String> {
    let id = Uuid::now_v7();
    let filter = json!({ "created_before_ms": created_before_ms });
    let new = json!({ "id": id, "body": { "kind": "text", "text": "News" }, "per_second": 1, "filter": filter });
    backend.done("POST", "/v1/broadcasts", Some(new)).await?;
    Ok(format!("/v1/broadcasts/{id}"))
}

async fn a_key_is_stolen(stage: &TestStage, backend: &HttpBackend, readers_ms: u64) -> Result<()> {
    let (key, stolen) = new_key(stage).await?;
    let path = broadcast(&stolen, readers_ms).await?;
    let id = schedule(&stolen, "bob", unix_ms() + HOUR_MS).await?;
    let config = stage.config_file(1);
    for line in ["security block --for 1h --reason x --api-key", "app api-key revoke main", "deferred stop --api-key"] {
        let by_name: Vec<&str> = line.split(' ').chain(["jobs", "--config", config.as_str()]).collect();
        refused(&by_name, 5, &key).await?;
    }
    refused(&["deferred", "stop", "--config", &config, "--id", &Uuid::nil().to_string()], 5, "no open item").await?;
    let block = format!("security block --api-key cak_{key}_secret --for 1h --reason stolen");
    says(stage, &block, "1 broadcast, 1 scheduled message").await?;
    says(stage, "cluster status", "an API key to be unblocked").await?;
    says(stage, &format!("app api-key revoke main {key}"), "stopped: 1 broadcast, 1 scheduled message").await?;
    says(stage, &format!("app api-key revoke main {key}"), "nothing was revoked").await?;
    until("the broadcast stops", async || Ok(backend.get(&path).await?["state"] == "stopped")).await?;
    until("the message fails", async || Ok(item(backend, id).await?["error"] == "bad_api_key")).await
}

async fn a_login_is_stolen(stage: &TestStage) -> Result<()> {
    let (eve, _events) = stage.connect("eve", &[1]).await?;
    let message = ScheduledMessage::new(Target::User(user("bob")), Body::Text { text: "Hi".to_owned() });
    eve.schedule(ClientMsgId(Uuid::now_v7()), DueTime::at(unix_ms() + HOUR_MS), message).await?;
    says(stage, "deferred list", "1 scheduled message").await?;
    says(stage, "security block --user eve --how signed-out --for 1h --reason stolen", "eve").await?;
    says(stage, "deferred list", "no deferred work").await
}

async fn a_recipient_is_erased(stage: &TestStage, backend: &HttpBackend) -> Result<()> {
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let (dana, _events) = stage.connect("dana", &[1]).await?;
    let id = schedule(backend, "dana", unix_ms() + HOUR_MS).await?;
    dana.ask_right(Uuid::now_v7(), Right::Deletion, stage.credentials("dana")?).await?;
    until("the message to her is gone", async || Ok(item(backend, id).await?.is_null())).await
}

/// Leaves two overdue messages of a key that was replaced. Returns their ids.
async fn the_node_pauses(stage: &mut TestStage, backend: &HttpBackend) -> Result<[Uuid; 2]> {
    let (key, old) = new_key(stage).await?;
    let at_ms = unix_ms() + 5_000;
    let ids = [schedule(&old, "bob", at_ms).await?, schedule(&old, "bob", at_ms).await?];
    stage.cluster.kill(1)?;
    // The node finds that it last knew the time half an hour ago.
    let file = stage.cluster.config(1)?.node.data_dir.join("clock");
    std::fs::write(file, format!("1 {}\n", unix_ms() - HOUR_MS / 2))?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    says(stage, &format!("app api-key revoke main {key} --keep-deferred"), "kept: 2 scheduled messages").await?;
    until("the older messages are overdue", async || Ok(unix_ms() > at_ms)).await?;
    a_new_message_is_on_time(backend).await?;
    says(stage, "cluster status", "campanile node confirm-time").await?;
    Ok(ids)
}

async fn restored(stage: &TestStage) -> Result<TestStage> {
    let temp = tempfile::tempdir()?;
    let [key, backup, people, to] =
        ["backup.key", "backup", "people", "restored"].map(|name| temp.path().join(name).display().to_string());
    let dir = stage.cluster.dir().display().to_string();
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--dir", &dir, "--key", &key, "--to", &backup]).await?;
    done(&["keys", "copy", "--config", &stage.config_file(1), "--key", &key, &people]).await?;
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to, "--nodes", "1"];
    done(&[&restore[..], &["--port", &port]].concat()).await?;
    std::fs::write(temp.path().join("restored/apps/main.key"), stage.cluster.app_key_pem())?;
    TestStage::of(LocalCluster::open(&temp.path().join("restored"))?, temp).await
}

async fn the_operator_decides(stage: &TestStage, [wanted, withdrawn]: [Uuid; 2], path: &str) -> Result<()> {
    let backend = HttpBackend::of(stage, 1).await?;
    let checked = backend.get(path).await?["checked"].clone();
    a_new_message_is_on_time(&backend).await?;
    says(stage, "cluster status", "3 overdue items wait for an operator").await?;
    says(stage, &format!("deferred stop --id {withdrawn}"), "1 scheduled message").await?;
    assert_eq!(backend.get(path).await?["checked"], checked);
    says(stage, "deferred resume", "is now resumed").await?;
    until("the message is sent", async || Ok(item(&backend, wanted).await?.is_null())).await?;
    until("the broadcast goes on", async || Ok(backend.get(path).await?["checked"] != checked)).await?;
    assert_eq!(item(&backend, withdrawn).await?["error"], "forbidden");
    let (bob, _events) = stage.connect("bob", &[1]).await?;
    let history = bob.history(ConversationId::private(user("bob"), user("system")), Range::After(0)).await?;
    assert_eq!(history.head, 3, "two new messages, and the one that has waited");
    says(stage, "deferred stop --user system", "1 broadcast").await?;
    says(stage, "deferred resume", "no work is paused").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deferred_work_ends_with_its_credential_and_waits_after_a_restore() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let users: Vec<Value> = (0..100).map(|number| json!({ "user": format!("reader{number}") })).collect();
    backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
    let readers_ms = unix_ms();
    drop(stage.connect("bob", &[1]).await?);
    Box::pin(a_key_is_stolen(&stage, &backend, readers_ms)).await?;
    Box::pin(a_login_is_stolen(&stage)).await?;
    Box::pin(a_recipient_is_erased(&stage, &backend)).await?;
    let overdue = Box::pin(the_node_pauses(&mut stage, &backend)).await?;
    let path = broadcast(&backend, readers_ms).await?;
    let copy = Box::pin(restored(&stage)).await?;
    Box::pin(the_operator_decides(&copy, overdue, &path)).await?;
    says(&stage, "node confirm-time --yes", "trusts its clock").await?;
    until("the older messages are sent", async || Ok(item(&backend, overdue[1]).await?.is_null())).await
}
