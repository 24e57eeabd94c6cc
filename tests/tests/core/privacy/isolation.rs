//! Other users' data looks as if it did not exist: every frame that a client can send, from a stranger and from each
//! namesake of another app, about conversations that are there and about some that are not. The answers are the same, none has a
//! word of what was said, and nothing has changed afterwards. Endpoints of backends are in `server_api.rs`, of staff in `staff.rs`.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tests::TestStage;
use tests::person::namesake;
use tests::raw::Raw;
use uuid::Uuid;

/// The group of the frames that are kept as examples: it is there.
const GROUP: &str = "01936f3e-7c00-7000-8000-00000000000a";
const NO_GROUP: &str = "01936f3e-7c00-7000-8000-0000000000ff";
const WORDS: &str = "the bells ring at noon";

/// What is there, and in its place what is not: in alice's app, and in the other one, where only her namesake is.
const HERE: Names = Names(&[(GROUP, NO_GROUP), ("p:alice:bob", "p:alice:carol")]);
const ELSEWHERE: Names = Names(&[(GROUP, NO_GROUP), ("bob", "zoe"), ("carol", "zed")]);

/// Frames that are not sent twice. Who makes a group chooses its id, and learns that it is taken: ids are random. A connection
/// resumes once, so that both are asked for at once.
const APART: [&str; 2] = ["create_group", "resume"];

struct Names(&'static [(&'static str, &'static str)]);

impl Names {
    fn absent(&self, frame: &Value) -> Result<Value> {
        let text = self.0.iter().fold(frame.to_string(), |text, (there, absent)| text.replace(there, absent));
        Ok(serde_json::from_str(&text)?)
    }

    fn there(&self, frame: &Value) -> Result<Value> {
        let text = self.0.iter().fold(frame.to_string(), |text, (there, absent)| text.replace(absent, there));
        Ok(serde_json::from_str(&text)?)
    }
}

/// Every frame of a client that is kept as an example, by name; but for those that end the session or begin another.
fn frames() -> Result<BTreeMap<String, Value>> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../chat/golden/frames");
    let mut frames = BTreeMap::new();
    for file in std::fs::read_dir(dir)? {
        let path = file?.path();
        let name = path.file_stem().and_then(|name| name.to_str()).context("a name")?;
        let Some(name) = name.strip_prefix("client_") else { continue };
        if !["login", "logout", "refresh", "revoke_logins"].iter().any(|own| name.starts_with(own)) {
            frames.insert(name.to_owned(), serde_json::from_slice(&std::fs::read(&path)?)?);
        }
    }
    ensure!(frames.len() > 50, "{} frames", frames.len());
    Ok(frames)
}

/// A client that sends one request after the other.
struct Asker {
    raw: Raw,
    asked: u64,
}

impl Asker {
    fn with(raw: Raw) -> Self {
        Self { raw, asked: 1 }
    }

    /// The answer, but for what is another every time; and whatever else the node says meanwhile.
    async fn ask(&mut self, mut frame: Value) -> Result<(Value, Vec<Value>)> {
        self.asked += 1;
        frame["id"] = self.asked.into();
        if frame["client_msg_id"].is_string() {
            frame["client_msg_id"] = json!(Uuid::now_v7());
        }
        self.raw.text(frame.to_string()).await?;
        let mut meanwhile = Vec::new();
        loop {
            let mut heard = self.raw.frame().await?;
            if heard["re"] != self.asked {
                meanwhile.push(heard);
                continue;
            }
            let fields = heard.as_object_mut().context("a frame")?;
            ["re", "trace_id"].iter().for_each(|field| _ = fields.remove(*field));
            return Ok((heard, meanwhile));
        }
    }

    async fn done(&mut self, frame: Value) -> Result<Value> {
        let (answer, _) = self.ask(frame).await?;
        ensure!(answer["type"] != "error", "{answer}");
        Ok(answer)
    }

    /// Sends everything twice: about what is there, and about what is not.
    async fn learns_nothing(&mut self, names: &Names) -> Result<()> {
        let mut compared = 0;
        let mut told = Vec::new();
        for (name, frame) in frames()? {
            let absent = names.absent(&frame)?;
            if absent == frame || APART.contains(&name.as_str()) {
                continue;
            }
            let (foreign, heard) = self.ask(frame).await?;
            let (mut missing, _) = self.ask(absent).await?;
            if name == "save" && missing["type"] == "ack" {
                // Each one adds a note of the user's own, whatever it refers to.
                for field in ["seq", "time_ms", "client_msg_id"] {
                    if let Some(value) = missing.get_mut(field) {
                        *value = foreign[field].clone();
                    }
                }
            }
            ensure!(!json!([foreign, heard]).to_string().contains(WORDS), "{name}: {foreign} {heard:?}");
            if foreign != names.there(&missing)? {
                told.push(format!("{name}: {foreign}, but where nothing is: {missing}"));
            }
            compared += 1;
        }
        ensure!(told.is_empty(), "{}", told.join("\n"));
        let have = |group: &str| json!({"conversation": format!("g:{group}"), "seq": 1});
        let resumed = self.done(json!({"type": "resume", "have": [have(GROUP), have(NO_GROUP)]})).await?;
        // The user's own notes come, too.
        let all = resumed["conversations"].as_array().context("both")?.iter();
        let groups: Vec<&Value> = all.filter(|item| item["conversation"].to_string().contains("g:")).collect();
        let [foreign, missing] = groups[..] else { bail!("{resumed}") };
        ensure!(*foreign == names.there(missing)?, "{resumed}");
        ensure!(compared > 30, "only {compared} frames are about others");
        Ok(())
    }

    /// All that alice sees of both conversations.
    async fn sees(&mut self) -> Result<Vec<Value>> {
        let mut seen = Vec::new();
        for conversation in [format!("g:{GROUP}"), "p:alice:bob".to_owned()] {
            seen.push(self.done(json!({"type": "history", "conversation": conversation})).await?);
        }
        for about in ["group", "members", "bans", "join_requests"] {
            seen.push(self.done(json!({"type": about, "group": GROUP})).await?);
        }
        Ok(seen)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_foreign_is_as_if_it_were_not_there() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    for name in ["bob", "carol", "dave"] {
        stage.logged_in(name, "desk", 1).await?;
    }
    let mut alice = Asker::with(stage.logged_in("alice", "desk", 1).await?);
    let group = json!({"type": "create_group", "group": GROUP, "name": "Ringers", "kind": "work", "members": ["bob"]});
    alice.done(group).await?;
    for to in [json!({"group": GROUP}), json!({"user": "bob"})] {
        let body = json!({"kind": "text", "text": WORDS});
        alice.done(json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body})).await?;
    }
    let before = alice.sees().await?;
    ensure!(json!(before).to_string().matches(WORDS).count() == 2, "both are there: {before:?}");

    Asker::with(stage.logged_in("mallory", "desk", 1).await?).learns_nothing(&HERE).await.context("a stranger")?;
    let other = stage.let_in(&namesake(&stage, "shop").await?, "desk", 1).await?;
    Asker::with(other).learns_nothing(&ELSEWHERE).await.context("another app")?;
    assert_eq!(alice.sees().await?, before, "strangers changed something");
    Ok(())
}
