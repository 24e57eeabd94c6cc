//! Erasing users, on three real processes: their logins fail at once; later none of their data is legible on any
//! node, with every key that there is, nor in a backup from before; everybody else's data is; and a node that dies on the way loses
//! and doubles nothing.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use campanile_client::chat::user::Profile;
use campanile_client::{Client, ClientEvent, ConnectError, Mark, Range};
use chat::app::{AppChange, DELETED_USER, GroupMessages};
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{AppId, ConversationId, GroupId, NodeId, ShardId, UserId};
use chat::privacy::{FieldGroup, Right};
use chat::wire::{Credentials, EventContent, Target};
use hyper::body::Bytes;
use node_base::config::NodeConfig;
use node_control::erasure_certificate::{ErasureClaims, verify};
use node_control::keys::Destruction;
use node_control::local::LocalCluster;
use node_control::privacy::ErasureInfo;
use serde_json::{Value, json};
use storage::backup::{Backup, BackupKey};
use storage::thief::Thief;
use storage::{LogPayload, LogRecord, SnapshotChunk};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::person::{comes, publish};
use tests::{DEADLINE, TestStage, app, closed, until, user};
use uuid::Uuid;

/// Strings that are nowhere but in what wren says and keeps, or in what others say of wren.
const CANARIES: [&str; 11] = [
    "zq-profile-name",
    "zq-profile-field",
    "zq-message",
    "zq-edited",
    "zq-draft",
    "zq-remark",
    "zq-nickname",
    "zq-device",
    "zq-mail",
    "zq-correction",
    "zq-of-wren",
];

/// What people said in a real channel.
fn lines() -> Result<Vec<String>> {
    Ok(tests::sentences::of_a_channel(1)?.into_iter().cycle().take(60).collect())
}

/// Users of the app can keep their accounts for so long.
async fn cooling_off(stage: &TestStage, ms: u64) -> Result<()> {
    Ok(stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(ms)]).await.map(drop)?)
}

/// Everybody who talks here, and where.
struct Choir {
    alice: Client,
    bob: Client,
    wren: Client,
    group: GroupId,
    said: Vec<String>,
}

/// Real chat text, and wren who has something of every kind.
async fn rehearse(stage: &TestStage, backend: &HttpBackend) -> Result<Choir> {
    publish(backend, 1, true).await?;
    let alice = comes(stage, "alice", "phone", 1).await?;
    let bob = comes(stage, "bob", "phone", 2).await?;
    let mut options = stage.options("wren", &[3])?;
    options.device.name = "zq-device".to_owned();
    options.device.features = [("model".to_owned(), "zq-device".to_owned())].into();
    let wren = Client::connect(options.clone()).await?.0;
    let policy = wren.consent().await?.policy.context("a policy")?;
    wren.agree(&policy, vec![FieldGroup::C2], "en").await?;
    // The model of this device is in the audit logs: it was agreed to.
    let again = Client::connect(options).await?.0;
    drop(again);

    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "The choir", vec![user("bob"), user("wren")]).await?;
    let mut said = Vec::new();
    for (number, line) in lines()?.into_iter().enumerate() {
        let speaker = if number % 2 == 0 { &alice } else { &bob };
        speaker.send_text(Target::Group(group), line.clone()).await?;
        said.push(line);
        if number % 10 == 0 {
            wren.send_text(Target::Group(group), format!("zq-message {number}")).await?;
        }
    }
    let sent = wren.send_text(Target::User(user("bob")), "zq-message in private").await?;
    let talk = ConversationId::private(user("bob"), user("wren"));
    wren.edit(talk.clone(), sent.seq, chat::wire::Body::Text { text: "zq-edited".to_owned() }).await?;
    bob.send_text(Target::User(user("wren")), "his own words").await?;

    let fields = [("motto".to_owned(), "zq-profile-field".to_owned())].into();
    wren.set_profile(Profile { name: "zq-profile-name".to_owned(), avatar: String::new(), fields }).await?;
    wren.set_nickname(group, Some("zq-nickname".to_owned())).await?;
    wren.ask_contact(user("bob"), "zq-remark please").await?;
    bob.answer_contact(user("wren"), true).await?;
    let contact = async |of: &Client| anyhow::Ok(format!("{:?}", of.sync(0).await?).contains("state: Contact"));
    until("both are contacts", async || Ok(contact(&wren).await? && contact(&bob).await?)).await?;
    wren.describe_contact(user("bob"), "zq-remark", vec!["zq-remark".to_owned()]).await?;
    bob.describe_contact(user("wren"), "zq-of-wren", Vec::new()).await?;
    wren.mark(talk, Mark { draft: Some("zq-draft".to_owned()), ..Mark::default() }).await?;
    wren.ask_right(Uuid::now_v7(), Right::Correction("zq-correction".to_owned()), stage.credentials("wren")?).await?;
    let mail = json!({ "address": "zq-mail@example.org" });
    backend.done("PUT", "/v1/users/wren/mail-address", Some(mail)).await?;
    Ok(Choir { alice, bob, wren, group, said })
}

/// What the group's messages say, as `client` sees them: none for those without content.
async fn heard(client: &Client, group: GroupId) -> Result<Vec<(UserId, Option<String>)>> {
    let mut all = Vec::new();
    let mut after = 0;
    loop {
        let page = client.history(ConversationId::Group(group), Range::After(after)).await?;
        for event in &page.events {
            after = event.seq;
            if let EventContent::Message { from, body, .. } = &event.content {
                let text = body.as_ref().map(|body| match body {
                    chat::wire::Body::Text { text } => text.clone(),
                    other => format!("{other:?}"),
                });
                all.push((from.clone(), text));
            }
        }
        if !page.more {
            return Ok(all);
        }
    }
}

async fn login(stage: &TestStage, name: &str, node: NodeId) -> Result<u16> {
    match Client::connect(stage.options(name, &[node])?).await {
        Ok(_) => Ok(0),
        Err(ConnectError::Refused(error)) => Ok(error.code),
        Err(other) => Err(other.into()),
    }
}

/// The certificate, once it names no node as pending.
async fn certificate(backend: &HttpBackend, path: &str) -> Result<(String, ErasureClaims)> {
    let key = backend.get("/v1/privacy/key").await?;
    let mut found = None;
    until("every node has destroyed the key", async || {
        let (status, body) = backend.fetch(path).await?;
        if status != 200 {
            return Ok(false);
        }
        let text = String::from_utf8(body.to_vec())?;
        let claims = verify(&text, &key)?;
        let complete = claims.pending.is_empty();
        found = Some((text, claims));
        Ok(complete)
    })
    .await?;
    found.context("a certificate")
}

fn files(dir: &Path, found: &mut Vec<PathBuf>) -> Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() { files(&path, found)? } else { found.push(path) }
    }
    Ok(())
}

/// An attacker who has all the keys of `node`.
fn thief(stage: &TestStage, node: NodeId) -> Result<Thief> {
    let config = NodeConfig::load(&stage.cluster.dir().join(format!("node-{node}/campanile.toml")))?;
    let keys = config.load_keys()?;
    let vault = config.open_vault(&keys)?;
    let people: Vec<(AppId, UserId)> = ["alice", "bob", "wren"].map(|name| (app(), user(name))).to_vec();
    Ok(Thief::new(&keys.node, &keys.cluster, &vault, &people))
}

/// No canary sings in any file of `node`, and its audit logs prove themselves as before.
async fn search(stage: &TestStage, node: NodeId) -> Result<()> {
    let thief = thief(stage, node)?;
    let mut all = Vec::new();
    files(&stage.cluster.dir().join(format!("node-{node}")), &mut all)?;
    ensure!(all.len() > 3, "{all:?}");
    for path in all {
        if let Some(found) = thief.find(&std::fs::read(&path)?, &CANARIES) {
            anyhow::bail!("{} of node {node} has {found:?}", path.display());
        }
    }
    let audit = stage.cluster.dir().join(format!("node-{node}/data/audit")).display().to_string();
    done(&["audit", "verify", &audit]).await.map(drop)
}

/// What of a canary is legible in a backup to an attacker who has its key and those of node 1.
fn heard_in_backup(stage: &TestStage, dir: &str, key: &str) -> Result<Option<String>> {
    let thief = thief(stage, 1)?;
    let key = BackupKey::load(Path::new(key))?;
    let backup = Backup::open(Path::new(dir), &key)?;
    for shard in 0..=backup.manifest().shards {
        let mut reader = backup.shard(ShardId(shard)).context("a shard")?;
        while let Some(chunk) = reader.next_chunk()? {
            let bytes: Vec<u8> = match chunk {
                SnapshotChunk::State(pairs) => {
                    pairs.into_iter().flat_map(|(key, value)| [key, value]).flatten().collect()
                }
                SnapshotChunk::Records(records) => {
                    let batch = |record: LogRecord| match record.payload {
                        LogPayload::Batch(bytes) => bytes,
                        LogPayload::Blank | LogPayload::Membership(_) => Bytes::new(),
                    };
                    records.into_iter().flat_map(batch).collect()
                }
            };
            if let Some(found) = thief.find_opened(&bytes, &CANARIES) {
                return Ok(Some(found));
            }
        }
    }
    Ok(None)
}

/// Neither by logging in, nor by making the account anew.
async fn wren_is_gone(stage: &TestStage, backend: &HttpBackend) -> Result<()> {
    for node in 1..=3 {
        let refused = login(stage, "wren", node).await?;
        ensure!(refused == ErrorCode::UserErased.number(), "node {node} says {refused}");
    }
    let import = json!({ "users": [{ "user": "wren", "password": "correct horse battery" }] });
    let made = backend.done("POST", "/v1/users/import", Some(import)).await?;
    ensure!(made["results"][0]["problem"]["name"] == "user_erased", "{made:#}");
    Ok(())
}

/// With nothing but the certificate and the service's key.
async fn verify_offline(backend: &HttpBackend, dir: &Path, text: &str, commitment: &str) -> Result<()> {
    let path = |name: &str| dir.join(name).to_string_lossy().into_owned();
    let jwt = path("certificate.jwt");
    let jwk = path("service.jwk");
    std::fs::write(&jwt, text)?;
    std::fs::write(&jwk, backend.get("/v1/privacy/key").await?.to_string())?;
    let shown = done(&["privacy", "verify-certificate", &jwt, "--key", &jwk]).await?;
    ensure!(shown.contains("valid, and complete") && shown.contains(commitment), "{shown}");
    std::fs::write(&jwt, text.replace(&text[40..44], "AAAA"))?;
    refused(&["privacy", "verify-certificate", &jwt, "--key", &jwk], 1, "").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_said_in_groups_can_stay_without_a_name() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 2).await?;
    cooling_off(&stage, 0).await?;
    let unattributed = vec![AppChange::GroupMessages(GroupMessages::Unattributed)];
    stage.cluster.admin(1)?.set_app(&app(), unattributed).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (wren, _wrens) = stage.connect("wren", &[2]).await?;
    let group = GroupId(Uuid::now_v7());
    alice.create_group(group, "The choir", vec![user("wren")]).await?;
    wren.send_text(Target::Group(group), "we meet at noon").await?;
    let sent = wren.send_text(Target::Group(group), "bring cake").await?;
    let better = chat::wire::Body::Text { text: "bring two cakes".to_owned() };
    wren.edit(ConversationId::Group(group), sent.seq, better).await?;
    wren.send_text(Target::User(user("alice")), "I am off").await?;
    let said = |name: &str| ["we meet at noon", "bring two cakes"].map(|text| (user(name), Some(text.to_owned())));
    ensure!(heard(&alice, group).await? == said("wren"));

    // What was said until then stays all the same, and the certificate says so.
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::GroupMessages(GroupMessages::Erased)]).await?;
    wren.ask_right(Uuid::now_v7(), Right::Deletion, stage.credentials("wren")?).await?;
    let asked: ErasureInfo = stage.cluster.admin(1)?.get("/v1/privacy/erasures/main/wren").await?;
    let (_, claims) = certificate(&backend, &format!("/v1/erasures/{}", asked.commitment)).await?;
    ensure!(claims.group_messages == GroupMessages::Unattributed, "{claims:?}");
    let talk = ConversationId::private(user("alice"), user("wren"));
    for node in 1..=3 {
        let (alice, _events) = stage.connect("alice", &[node]).await?;
        ensure!(heard(&alice, group).await? == said(DELETED_USER), "node {node} tells whose it was");
        let page = alice.history(talk.clone(), Range::After(0)).await?;
        let legible = |content: &EventContent| matches!(content, EventContent::Message { body: Some(_), .. });
        ensure!(!page.events.iter().any(|event| legible(&event.content)), "{page:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_of_an_erased_person_is_legible_anywhere_and_everything_else_is() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 2).await?;
    cooling_off(&stage, 0).await?;
    let Choir { alice, bob, wren, group, said } = rehearse(&stage, &backend).await?;
    let before = heard(&alice, group).await?;
    ensure!(before.iter().filter(|(from, _)| from.as_str() == "wren").count() == 6, "{before:?}");
    let temp = tempfile::tempdir()?;
    let path = |name: &str| temp.path().join(name).to_string_lossy().into_owned();
    let key = path("key");
    let backup = path("backup");
    let dir = stage.cluster.dir().to_string_lossy().into_owned();
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--dir", &dir, "--key", &key, "--to", &backup]).await?;
    // No other process opens a running node's keys.
    stage.cluster.kill(1)?;
    ensure!(heard_in_backup(&stage, &backup, &key)?.is_some(), "a backup is legible while the key is there");
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;

    let asked = wren.ask_right(Uuid::now_v7(), Right::Deletion, stage.credentials("wren")?).await?;
    let (text, claims) = certificate(&backend, &asked.certificate.context("an address")?).await?;
    ensure!(claims.nodes.len() == 3 && claims.left.is_empty() && claims.ledger == 1, "{claims:?}");
    ensure!(claims.removed.messages == 8 && claims.removed.conversations == 2, "{claims:?}");
    ensure!(claims.removed.records > 10 && !text.contains("wren"), "{claims:?}");
    wren_is_gone(&stage, &backend).await?;

    // The remaining members read what was said, but for wren's part of it.
    let after = heard(&bob, group).await?;
    let of_others = |heard: &[(UserId, Option<String>)]| -> Vec<String> {
        heard.iter().filter(|(from, _)| from.as_str() != DELETED_USER).filter_map(|(_, text)| text.clone()).collect()
    };
    ensure!(of_others(&after) == said && after.len() == before.len());
    ensure!(
        after.iter().filter(|(from, text)| from.as_str() == DELETED_USER && text.is_none()).count() == 6,
        "{after:?}"
    );
    ensure!(bob.members(group, None).await?.members.len() == 2, "wren is no member any more");
    let kept = format!("{:?}", bob.sync(0).await?);
    ensure!(!kept.contains("zq-"), "{kept}");
    let answer = bob.send_text(Target::User(user("wren")), "are you there?").await;
    ensure!(answer.is_err_and(|error| error.to_string().contains("not_accepted")), "the user is gone");

    verify_offline(&backend, temp.path(), &text, &claims.commitment).await?;
    let people = path("people");
    let config = stage.config_file(2);
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;

    drop((alice, bob, wren));
    ensure!(stage.cluster.stop_all(DEADLINE).await, "a node did not stop by itself");
    for node in 1..=3 {
        search(&stage, node).await?;
    }
    let legible = heard_in_backup(&stage, &backup, &key)?;
    ensure!(legible.is_none(), "the backup from before has {legible:?}");
    let to = path("restored");
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to, "--nodes", "1"];
    done(&[&restore[..], &["--port", &port]].concat()).await?;

    stage.cluster.start_all()?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    ensure!(heard(&alice, group).await? == after, "the same after a restart");
    stage.equal_digests().await?;

    // The backup has an account of wren, but logins to it still fail.
    std::fs::write(temp.path().join("restored/apps/main.key"), stage.cluster.app_key_pem())?;
    let restored = TestStage::of(LocalCluster::open(&temp.path().join("restored"))?, temp).await?;
    let refused = login(&restored, "wren", 1).await?;
    ensure!([ErrorCode::AccountErasing, ErrorCode::UserErased].map(ErrorCode::number).contains(&refused), "{refused}");
    let (alice, _events) = restored.connect("alice", &[1]).await?;
    let text =
        |heard: Vec<(UserId, Option<String>)>| heard.into_iter().filter_map(|(_, text)| text).collect::<Vec<_>>();
    ensure!(text(heard(&alice, group).await?) == said);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_can_be_kept_in_time_and_a_court_keeps_data_but_allows_no_login() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let cursor = backend.done("GET", "/v1/events", None).await?["cursor"].as_str().context("a cursor")?.to_owned();
    let (wren, _events) = stage.connect("wren", &[3]).await?;
    let (bob, _bobs) = stage.connect("bob", &[2]).await?;
    wren.set_profile(Profile { name: "Wren".to_owned(), ..Profile::default() }).await?;
    ensure!(bob.profiles(vec![user("wren")]).await?.len() == 1);
    let request = Uuid::now_v7();
    wren.ask_right(request, Right::Deletion, stage.credentials("wren")?).await?;
    let erasing = ErrorCode::AccountErasing.number();
    until("every node refuses the login", async || {
        let mut refused = BTreeSet::new();
        for node in 1..=3 {
            refused.insert(login(&stage, "wren", node).await?);
        }
        Ok(refused == BTreeSet::from([erasing]))
    })
    .await?;
    let config = stage.config_file(1);
    let id = request.to_string();
    for state in ["refused", "delivered"] {
        refused(&["privacy", "answer", "--config", &config, "wren", &id, state, "--reason", "x"], 5, "user keep")
            .await?;
        let body = json!({ "state": state, "reason": "x" });
        let answer = backend.ask("PUT", &format!("/v1/users/wren/requests/{id}"), Some(body)).await?;
        ensure!(answer.body["name"] == "account_erasing", "{answer:?}");
    }
    ensure!(bob.profiles(vec![user("wren")]).await?.is_empty(), "wren is not found");
    let invited = bob.create_group(GroupId(Uuid::now_v7()), "Team", vec![user("wren")]).await;
    ensure!(invited.is_err_and(|error| error.to_string().contains("user_not_found")));

    // Who could log in otherwise keeps the account; a guess does not.
    let keep = async |auth: &Credentials| backend.ask("POST", "/v1/account/keep", Some(json!({ "auth": auth }))).await;
    let guess = Credentials::Password { app: app(), user: user("wren"), password: "correct horse".to_owned() };
    ensure!(keep(&guess).await?.status == 403 && login(&stage, "wren", 1).await? == erasing);
    ensure!(keep(&stage.credentials("wren")?).await?.status == 200);
    ensure!(login(&stage, "wren", 2).await? == 0 && bob.profiles(vec![user("wren")]).await?.len() == 1);

    // Operators do the same. What a court wants stays, and logins are refused.
    let kept = ["security", "block", "--config", &config, "--user", "wren", "--how", "kept", "--reason", "case-17"];
    done(&kept).await?;
    cooling_off(&stage, 0).await?;
    let user_command = async |verb: &str, more: &[&str]| {
        done(&[&["user", verb, "--config", &config, "wren", "--json"], more].concat())
            .await
            .map(|out| serde_json::from_str::<Value>(&out).unwrap_or_default())
    };
    ensure!(user_command("erase", &["--dry-run"]).await?["stage"] == "none");
    let forecast = done(&["user", "erase", "--config", &config, "wren", "--dry-run"]).await?;
    ensure!(forecast.contains("would be erased at once") && forecast.contains("case-17"), "{forecast}");
    user_command("erase", &["--yes"]).await?;
    until("it is held", async || Ok(user_command("erased", &[]).await?["stage"] == "held")).await?;
    ensure!(login(&stage, "wren", 3).await? == erasing);
    done(&["security", "unblock", "--config", &config, "--user", "wren", "--how", "kept"]).await?;
    until("it is done", async || Ok(user_command("erased", &[]).await?["stage"] == "erased")).await?;
    // The app's backend learns that it has to delete its own data.
    backend.done("POST", "/v1/users/bob/deactivate", None).await?;
    backend.done("POST", "/v1/users/bob/activate", None).await?;
    until("the backend has the events of both accounts", async || {
        let page = backend.done("GET", &format!("/v1/events?after={cursor}&types=user.*"), None).await?;
        let events = page["events"].as_array().context("events")?;
        let of = |name: &str| -> Vec<&Value> {
            events.iter().filter(|event| event["data"]["user"] == name).map(|event| &event["type"]).collect()
        };
        Ok(of("wren").last().is_some_and(|last| *last == "user.erased")
            && of("bob") == ["user.deactivated", "user.activated"])
    })
    .await?;
    refused(&kept, 5, "was erased").await?;
    refused(&["user", "erase", "--config", &config, "Bob", "--dry-run"], 5, "no user Bob").await?;
    refused(&["privacy", "readers", "--config", &config, "Bob"], 5, "no user Bob").await?;
    refused(&["user", "keep", "--config", &config, "wren"], 5, "cannot be cancelled").await?;
    refused(&["user", "erase", "--config", &config, "wren", "--yes"], 5, "was erased").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_die_on_the_way_lose_and_double_nothing() -> Result<()> {
    const PEOPLE: usize = 12;
    let mut stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    cooling_off(&stage, 0).await?;
    let (alice, _events) = stage.connect("alice", &[1, 2, 3]).await?;
    let names: Vec<String> = (0..PEOPLE).map(|number| format!("bird{number}")).collect();
    for name in &names {
        let (bird, _events) = stage.connect(name, &[1, 2, 3]).await?;
        bird.send_text(Target::User(user("alice")), format!("{name} sings")).await?;
    }
    for (number, name) in names.iter().enumerate() {
        let filed = json!({ "request": Uuid::now_v7(), "right": "deletion" });
        let at = format!("/v1/users/{name}/requests");
        let filed = backend.done("POST", &at, Some(filed)).await?;
        let request = filed["request"].as_str().context("a request")?;
        backend.done("PUT", &format!("{at}/{request}"), Some(json!({ "state": "verified" }))).await?;
        // Each node that may lead dies while a user's erasure is under way.
        if number % 4 == 3 {
            let node = if number % 8 == 3 { 2 } else { 3 };
            stage.cluster.kill(node)?;
            stage.cluster.start(node)?;
            stage.cluster.wait_ready(node, DEADLINE).await?;
        }
    }
    let mut numbers = BTreeSet::new();
    for name in &names {
        let info = backend.get(&format!("/v1/users/{name}/erasure")).await?;
        let commitment = info["commitment"].as_str().context("a commitment")?;
        let (_, claims) = certificate(&backend, &format!("/v1/erasures/{commitment}")).await?;
        ensure!((claims.removed.conversations, claims.removed.messages) == (1, 1), "{name}: {claims:?}");
        numbers.insert(claims.ledger);
    }
    ensure!(numbers == (1..=PEOPLE as u64).collect(), "each is in the ledger once: {numbers:?}");
    let users = backend.get("/v1/users").await?;
    ensure!(users["users"].as_array().is_some_and(|users| users.len() == 1), "{users:#}");
    drop(alice);
    stage.equal_digests().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_that_leaves_is_illegible_on_every_node_and_gets_a_certificate() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let backend = HttpBackend::of(&stage, 2).await?;
    let (alice, mut alices) = stage.connect("alice", &[1]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &[2]).await?;
    alice.send_text(Target::User(user("alice")), "milk").await?;
    stage.cluster.kill(3)?;

    let left =
        done(&["keys", "destroy", "--config", &stage.config_file(1), "--app", "main", "--yes", "--json"]).await?;
    let left: Destruction = serde_json::from_str(&left)?;
    let path = format!("/v1/erasures/{}", left.commitment.context("a commitment")?);
    until("the two that are there have done it", async || {
        let (status, body) = backend.fetch(&path).await?;
        let claims = verify(std::str::from_utf8(&body)?, &backend.get("/v1/privacy/key").await?);
        Ok(status == 200 && claims?.pending == [3])
    })
    .await?;
    for events in [&mut alices, &mut bobs] {
        ensure!(closed(events).await? == CloseCode::Revoked as u16);
    }
    for node in [1, 2] {
        ensure!(stage.connect("alice", &[node]).await.is_err(), "node {node} accepts the login");
    }
    stage.cluster.start(3)?;
    let (_, claims) = certificate(&backend, &path).await?;
    ensure!(claims.nodes.len() == 3 && claims.app == app(), "{claims:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_learn_of_an_erasure_and_find_neither_the_id_nor_the_reactions() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    cooling_off(&stage, 0).await?;
    let (alice, mut events) = stage.connect("alice", &[1]).await?;
    let (wren, _wrens) = stage.connect("wren", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    let choir = ConversationId::Group(group);
    wren.create_group(group, "The choir", vec![user("alice")]).await?;
    wren.send_text(Target::Group(group), "zq-message").await?;
    let sent = alice.send_text(Target::Group(group), "at noon").await?;
    for (client, reaction) in [(&wren, "zq-own"), (&wren, "yes"), (&alice, "yes")] {
        client.react(choir.clone(), sent.seq, reaction, true).await?;
    }
    until("alice follows the group", async || Ok(matches!(events.try_next(), Some(ClientEvent::Event(_))))).await?;

    let asked = wren.ask_right(Uuid::now_v7(), Right::Deletion, stage.credentials("wren")?).await?;
    certificate(&backend, &asked.certificate.context("an address")?).await?;
    until("alice is told", async || {
        let Some(ClientEvent::Signal { from, body, .. }) = events.try_next() else { return Ok(false) };
        Ok(from.as_str() == DELETED_USER && json!(body) == json!({ "erased": "wren" }))
    })
    .await?;
    ensure!(alice.profiles(vec![user("wren")]).await?[0].profile.name == DELETED_USER);
    let history = alice.history(choir, Range::After(0)).await?.events;
    let info = alice.group(group).await?;
    let for_backend = backend.get(&format!("/v1/groups/{}", group.0)).await?;
    let shown = json!([history, info, for_backend]).to_string();
    ensure!(!shown.contains("wren") && !shown.contains("zq-"), "{shown}");
    let hers = json!(history.iter().find(|event| event.seq == sent.seq));
    ensure!(
        hers["reactions"] == json!([{ "reaction": "yes", "count": 1, "users": ["alice"], "mine": true }]),
        "{hers}"
    );
    Ok(())
}
