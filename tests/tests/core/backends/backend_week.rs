//! A week of an app's backend: it answers its users, keeps another chat system the same, and copies
//! everything at night. Nodes restart meanwhile.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::app::AppChange;
use chat::ids::NodeId;
use chat::wire::Target;
use node_control::status::NewUser;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::outside::{HookCall, HookReceiver, only};
use tests::{TestStage, app, until, user};
use uuid::Uuid;

/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

async fn with_users(nodes: u16) -> Result<TestStage> {
    let stage = TestStage::configured(nodes, 2, LOOPBACK).await?;
    for name in ["alice", "bob"] {
        stage.cluster.admin(1)?.add_user(&NewUser { app: app(), user: user(name), password: None }).await?;
    }
    Ok(stage)
}

fn address(receiver: &HookReceiver) -> String {
    format!("http://127.0.0.1:{}/", receiver.port)
}

/// Who wrote what came, each event once.
fn authors(calls: &[HookCall]) -> Result<Vec<String>> {
    let mut seen = BTreeSet::new();
    let new = calls.iter().filter(|call| seen.insert(call.id.clone()));
    new.map(|call| Ok(call.body()?["data"]["from"].as_str().context("an author")?.to_owned())).collect()
}

/// Sends a message, and repeats it while nodes restart.
async fn send(backend: &HttpBackend, from: &str, to: &str, id: Uuid, text: &str) -> Result<()> {
    let body = json!({ "kind": "text", "text": text });
    let message = json!({ "from": from, "to": { "user": to }, "client_msg_id": id, "body": body });
    until("the message is sent", async || {
        // A node that stops answers nothing.
        let answer = backend.ask("POST", "/v1/messages", Some(message.clone())).await;
        Ok(answer.is_ok_and(|answer| answer.status == 200))
    })
    .await
}

async fn restart(stage: &mut TestStage, node: NodeId) -> Result<()> {
    stage.cluster.kill(node)?;
    Ok(stage.cluster.start(node)?)
}

/// Answers every message that came. An event that comes again gets the same answer.
async fn answer(backend: &HttpBackend, calls: &[HookCall]) -> Result<()> {
    for call in calls {
        let event = call.body()?;
        let asker = event["data"]["from"].as_str().context("an author")?;
        let id = event["id"].as_str().and_then(|id| id.strip_prefix("evt_")).context("an id")?;
        send(backend, "system", asker, id.parse()?, "We are looking into it").await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backend_answers_each_message_and_never_itself() -> Result<()> {
    const QUESTIONS: usize = 12;
    let mut stage = with_users(3).await?;
    let config = stage.config_file(1);
    let archive = HookReceiver::plain(0).await?;
    let bot = HookReceiver::plain(0).await?;
    let add = async |id: &str, url: &str, more: &[&str]| {
        done(&[&["hooks", "add", "--config", &config, "main", id, url, "--texts"], more].concat()).await
    };
    add("archive", &address(&archive), &["--own-messages"]).await?;
    add("bot", &address(&bot), &[]).await?;
    let listed = done(&["hooks", "list", "--config", &config, "main"]).await?;
    let ends = |id: &str, end: &str| listed.lines().any(|line| line.starts_with(id) && line.trim_end().ends_with(end));
    ensure!(ends("archive", "yes") && ends("bot", "no"), "{listed}");

    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::Inbox(true)]).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let (bob, _events) = stage.connect("bob", &[1, 2, 3]).await?;
    let mut answered = 0;
    for question in 0..QUESTIONS {
        bob.send_text(Target::User(user("system")), format!("question {question}")).await?;
        match question {
            3 => restart(&mut stage, 2).await?,
            7 => restart(&mut stage, 3).await?,
            _ => {}
        }
        let calls = bot.calls();
        answer(&backend, &calls[answered..]).await?;
        answered = calls.len();
    }
    // The archive gets the answers: whatever the bot was to get has come by then.
    until("every question has its answer", async || {
        let calls = bot.calls();
        answer(&backend, &calls[answered..]).await?;
        answered = calls.len();
        Ok(authors(&archive.calls())?.len() >= 2 * QUESTIONS)
    })
    .await?;
    bob.send_text(Target::User(user("system")), "thank you").await?;
    until("the last word has come", async || Ok(authors(&bot.calls())?.len() > QUESTIONS)).await?;
    let heard = authors(&bot.calls())?;
    ensure!(heard == vec!["bob"; QUESTIONS + 1], "{heard:?}");
    ensure!(authors(&archive.calls())?.iter().filter(|author| *author == "system").count() == QUESTIONS);

    let bots = ["--config", &config, "main", "bot"];
    let deliveries = done(&[&["hooks", "deliveries"][..], &bots].concat()).await?;
    ensure!(deliveries.lines().count() == QUESTIONS + 2, "{deliveries}");
    let answers = archive.calls();
    let own = answers.iter().find_map(|call| call.body().ok().filter(|event| event["data"]["from"] == "system"));
    let seq = own.context("an answer")?["data"]["seq"].to_string();
    let replay = ["hooks", "replay", "--conversation", "p:bob:system", "--seq", &seq];
    refused(&[&replay[..], &bots].concat(), 5, "the app's backend sent this message, and webhook bot leaves those out")
        .await
}

/// What another chat system has of alice, which is kept the same as here.
struct Mirror {
    backend: HttpBackend,
    cursor: String,
    texts: Vec<String>,
}

impl Mirror {
    /// Copies what alice wrote here since the last time.
    async fn copy(&mut self) -> Result<()> {
        let page = self.backend.ask("GET", &format!("/v1/events?after={}", self.cursor), None).await;
        let Some(page) = page.ok().filter(|answer| answer.status == 200).map(|answer| answer.body) else {
            return Ok(());
        };
        for event in page["events"].as_array().context("events")? {
            if event["data"]["from"] == "alice" && event["from_backend"] != true {
                self.texts.push(event["data"]["body"]["text"].as_str().context("a text")?.to_owned());
            }
        }
        self.cursor = page["cursor"].as_str().context("a cursor")?.to_owned();
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_are_mirrored_both_ways_once_each() -> Result<()> {
    const MESSAGES: usize = 10;
    let mut stage = with_users(3).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let begin = backend.get("/v1/events").await?["cursor"].as_str().context("a cursor")?.to_owned();
    let mut mirror = Mirror { backend: backend.clone(), cursor: begin, texts: Vec::new() };

    let (alice, _events) = stage.connect("alice", &[1, 2, 3]).await?;
    let write = async |client: &Client, text: String| client.send_text(Target::User(user("bob")), text).await;
    for n in 0..MESSAGES {
        let there = format!("there {n}");
        mirror.texts.push(there.clone());
        send(&backend, "alice", "bob", Uuid::now_v7(), &there).await?;
        write(&alice, format!("here {n}")).await?;
        if n == 4 {
            restart(&mut stage, 3).await?;
        }
        mirror.copy().await?;
    }
    write(&alice, "the end".to_owned()).await?;
    until("the end is there", async || {
        mirror.copy().await?;
        Ok(mirror.texts.iter().any(|text| text == "the end"))
    })
    .await?;
    let mut texts = mirror.texts.clone();
    texts.sort();
    texts.dedup();
    ensure!(texts.len() == mirror.texts.len() && texts.len() == 2 * MESSAGES + 1, "{:?}", mirror.texts);

    // A backup finds what the backend sent, too.
    let path = |name: &str| stage.cluster.dir().join(name).display().to_string();
    let [home, key, backup] = ["", "backup.key", "backup"].map(path);
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--dir", &home, "--key", &key, "--to", &backup]).await?;
    done(&["backup", "verify", &backup, "--key", &key]).await.map(drop)
}

/// Reads the same hundred users until it was more than an hour's ration.
async fn copy_all(backend: &HttpBackend) -> Result<()> {
    for _ in 0..102 {
        let page = backend.get("/v1/users?limit=100").await?;
        ensure!(page["users"].as_array().context("users")?.len() == 100, "{page}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_nightly_copy_is_no_incident_if_its_key_says_why() -> Result<()> {
    let stage = with_users(1).await?;
    let config = stage.config_file(1);
    let create = ["app", "api-key", "create", "--config", &config, "main", "--json", "--name", "search"];
    let create = [&create[..], &["--reads-all", "--reason", "search index"]].concat();
    let made: Value = serde_json::from_str(&done(&create).await?)?;
    let listed = done(&["app", "api-key", "list", "--config", &config, "main"]).await?;
    let scopes = "users:read messages:read groups:read privacy:read  search index";
    ensure!(listed.contains(scopes), "{listed}");

    let backend = HttpBackend::of(&stage, 1).await?;
    let users: Vec<Value> = (0..100).map(|n| json!({ "user": format!("user-{n}") })).collect();
    backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
    copy_all(&backend.with_key(made["key"].as_str().context("a key")?)).await?;
    let log = async || {
        let entries: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok::<_, anyhow::Error>(entries)
    };
    ensure!(log().await?.iter().any(|entry| entry.to_string().contains("reads_all=search index")), "it is on record");
    // The same with a usual key: only that is reported.
    copy_all(&backend).await?;
    let reported = async || {
        let rule = |entry: &Value| entry["event"]["alert"]["alert"]["rule"] == "D04.key";
        Ok::<_, anyhow::Error>(log().await?.into_iter().filter(rule).collect::<Vec<Value>>())
    };
    until("the other key is reported", async || Ok(!reported().await?.is_empty())).await?;
    // The node and the coordinator both report it: the second report may come at any moment.
    let mut keys: Vec<String> =
        reported().await?.iter().map(|entry| entry["event"]["alert"]["alert"]["key"].to_string()).collect();
    keys.dedup();
    let key = only(&keys)?;
    ensure!(!key.contains(made["id"].as_str().context("an id")?), "{key}");
    Ok(())
}
