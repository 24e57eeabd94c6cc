//! Secrets and words stay where they belong: each is a canary here, and is looked for in every file of a node that logs as much as it
//! can, and in what the node shows to staff.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use node_control::status::NewUser;
use serde_json::{Value, json};
use tests::attachments::{brought, client, send as send_file};
use tests::raw::Raw;
use tests::{TestStage, app, user};
use uuid::Uuid;

const TALKATIVE: &str = "\n[log]\nlevel = \"trace\"\n";

/// Strings that appear nowhere else, by what they are.
struct Canaries(Vec<(&'static str, String)>);

impl Canaries {
    fn add(&mut self, what: &'static str) -> String {
        let canary = format!("canary{}", Uuid::new_v4().simple());
        self.0.push((what, canary.clone()));
        canary
    }

    /// Where any of them can be read.
    fn found(&self, place: &str, bytes: &[u8]) -> Vec<String> {
        let is_there = |canary: &str| memchr::memmem::find(bytes, canary.as_bytes()).is_some();
        self.0.iter().filter(|(_, canary)| is_there(canary)).map(|(what, _)| format!("{what} in {place}")).collect()
    }
}

fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() { all.extend(files(&path)?) } else { all.push(path) }
    }
    Ok(all)
}

async fn login(stage: &TestStage, auth: Value, device: &Value) -> Result<(Raw, Value)> {
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    raw.text(json!({"id": 1, "type": "login", "auth": auth, "device": device}).to_string()).await?;
    let answer = raw.frame().await?;
    Ok((raw, answer))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_secret_and_no_word_is_in_a_log_or_legible_in_a_file() -> Result<()> {
    let mut stage = TestStage::configured(1, 2, TALKATIVE).await?;
    let mut canaries = Canaries(Vec::new());
    let (password, wrong) = (canaries.add("a password"), canaries.add("a wrong password"));
    let admin = stage.cluster.admin(1)?;
    admin.call(&NewUser { app: app(), user: user("alice"), password: Some(password.clone()) }).await?;
    let token = stage.token("bob")?;
    canaries.0.push(("a token", token.clone()));
    let features = json!({"model": canaries.add("a device's model"), "unheard_of": canaries.add("an unknown field")});
    let device =
        json!({"id": "desk", "platform": "test", "name": canaries.add("a device's name"), "features": features});

    let by_password = |password: &str| json!({"password": {"app": "main", "user": "alice", "password": password}});
    let (_, refused) = login(&stage, by_password(&wrong), &device).await?;
    ensure!(refused["name"] == "bad_credentials", "{refused}");
    let (_bob, hello) = login(&stage, json!({"token": token}), &device).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    let (mut alice, hello) = login(&stage, by_password(&password), &device).await?;
    ensure!(hello["type"] == "hello", "{hello}");

    let text = json!({"kind": "text", "text": canaries.add("a message")});
    let custom = json!({"kind": "custom", "data": {"secret": canaries.add("a custom message")}});
    for body in [text, custom] {
        let send =
            json!({"id": 2, "type": "send", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body});
        alice.text(send.to_string()).await?;
        while alice.frame().await?["re"] != 2 {}
    }
    let content = canaries.add("a file");
    let url = brought(&client(&stage, 1)?, &mut alice, content.as_bytes()).await?;
    canaries.0.push(("a file's address", url.rsplit('/').next().unwrap_or_default().to_owned()));
    send_file(&mut alice, &json!({"user": "bob"}), &url, json!({})).await?;
    // What is no frame is refused, and not repeated in a log.
    alice.text(canaries.add("what is no frame")).await?;
    alice.error().await?;

    let shown = [
        admin.get::<Value>("/v1/status").await?,
        admin.get::<Value>("/v1/security/state").await?,
        admin.get::<Value>("/v1/apps/main").await?,
    ];
    let mut found = canaries.found("what staff is shown", json!(shown).to_string().as_bytes());
    ensure!(stage.cluster.stop(1, tests::DEADLINE).await?, "it stops in time");
    for file in files(stage.cluster.dir())? {
        found.extend(canaries.found(&file.display().to_string(), &fs::read(&file)?));
    }
    ensure!(found.is_empty(), "{}", found.join("\n"));
    let log = fs::read_to_string(stage.cluster.log(1))?;
    ensure!(log.contains("TRACE"), "the log is not as talkative as it can be");
    Ok(())
}
