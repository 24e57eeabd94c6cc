//! Copies of files: in a backup, and for a node that stays away. And what a cluster that was made from a backup
//! tells whom.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::filter::FilterAction;
use chat::ids::{KeyId, NodeId};
use chat::push::PushCarrier;
use node_base::net::outbound::signing::make_secret;
use node_control::filters::{FilterConfig, FilterInfo};
use node_control::local::LocalCluster;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use storage::files::FileStore;
use tests::attachments::{address, ask, brought, client, content, fetched, file_of, send};
use tests::cli::done;
use tests::figures::bound;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, until, user};
use uuid::Uuid;

/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

/// The app's backend carries notifications to bob's phone, and is asked about each message.
async fn call_backend(stage: &TestStage, backend: &HookReceiver, bob: &mut Raw) -> Result<()> {
    let (admin, url) = (stage.cluster.admin(1)?, format!("http://127.0.0.1:{}/", backend.port));
    let secret = make_secret().context("random bytes")?.to_string();
    admin.set_push(&app(), &PushCredentials::Backend { url: url.clone(), secret }).await?;
    let push = json!({ "carrier": "backend", "token": "phone-1" });
    ensure!(ask(bob, 2, json!({ "type": "set_push", "push": push })).await?["type"] == "done");
    let hook = FilterConfig::Hook { url, timeout_ms: 3_000, action: FilterAction::Allow };
    admin.set_filter(&app(), &KeyId::new("check")?, &hook).await?;
    Ok(())
}

async fn say(alice: &mut Raw, id: u64) -> Result<()> {
    let body = json!({ "kind": "text", "text": "hello" });
    let said = json!({ "type": "send", "to": { "user": "bob" }, "client_msg_id": uuid::Uuid::now_v7(), "body": body });
    ensure!(ask(alice, id, said).await?["type"] == "ack");
    Ok(())
}

/// A restored cluster calls no backend until an operator says so, since the old one may still run.
async fn calls_no_backend_until_it_is_switched_on(restored: &TestStage, backend: &HookReceiver) -> Result<()> {
    let admin = restored.cluster.admin(1)?;
    let before = backend.calls().len();
    let push = admin.push(&app()).await?;
    ensure!(push.carriers.is_empty() && push.off.carriers == [PushCarrier::Backend], "{push:?}");
    ensure!(admin.get::<Vec<FilterInfo>>("/v1/apps/main/filters").await?.iter().all(|filter| filter.off));
    ensure!(admin.test_push(&app(), &user("bob")).await?.iter().all(|device| !device.taken));
    let mut alice = restored.logged_in("alice", "desk", 1).await?;
    say(&mut alice, 2).await?;
    ensure!(backend.calls().len() == before, "{:?}", backend.calls().last());

    let config = restored.config_file(1);
    done(&["push", "on", "--config", &config, "main"]).await?;
    done(&["filter", "on", "--config", &config, "main", "check"]).await?;
    say(&mut alice, 3).await?;
    ensure!(backend.calls().len() > before, "the backend is asked again");
    let tested = admin.test_push(&app(), &user("bob")).await?;
    ensure!(tested.len() == 1 && tested[0].taken, "{tested:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_with_its_files_becomes_a_cluster_that_has_them() -> Result<()> {
    let mut stage = TestStage::configured(2, 2, LOOPBACK).await?;
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut bob = stage.logged_in("bob", "phone", 2).await?;
    let backend = HookReceiver::plain(0).await?;
    call_backend(&stage, &backend, &mut bob).await?;
    let picture = content(300_000, 11);
    let url = brought(&files, &mut alice, &picture).await?;
    let seq = send(&mut alice, &json!({ "user": "bob" }), &url, json!({})).await?;

    let temp = tempfile::tempdir()?;
    let path = |name: &str| temp.path().join(name).to_string_lossy().into_owned();
    let key = path("key");
    let people = path("people");
    let backup = path("backup");
    let copy = path("files");
    let to = path("new");
    let config = stage.config_file(1);
    let dir = stage.cluster.dir().to_string_lossy().into_owned();
    done(&["backup", "key", "new", &key]).await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    let first: Value =
        serde_json::from_str(&done(&["backup", "files", "--config", &config, "--to", &copy, "--json"]).await?)?;
    ensure!(first["copied"] == 1 && first["complete"] == true, "{first}");
    // Another user gets the same picture: a copy that did not know that would lose it with the first message.
    send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
    let again: Value =
        serde_json::from_str(&done(&["backup", "files", "--config", &config, "--to", &copy, "--json"]).await?)?;
    ensure!((&again["copied"], &again["files"]) == (&json!(0), &json!(1)), "{again}");
    let store = FileStore::at(copy.as_ref(), &stage.cluster.config(1)?.load_keys()?.cluster)?;
    let facts = (0..=u8::MAX).find_map(|batch| store.facts(*store.batch(batch).ok()?.first()?).ok()?);
    ensure!(facts.as_ref().is_some_and(|facts| facts.named_by.len() == 2), "{facts:?}");
    let made = done(&["backup", "create", "--dir", &dir, "--key", &key, "--to", &backup]).await?;
    ensure!(
        made.contains("the files of 2 messages are not in it") && made.contains("campanile backup files"),
        "{made}"
    );
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    let drill = ["backup", "drill", &backup, "--key", &key, "--people", &people, "--files", &copy, "--json"];
    let drilled: Value = serde_json::from_str(&done(&drill).await?)?;
    ensure!(drilled["files"]["opened"] == 1 && drilled["files"]["missing"] == 0, "{drilled}");

    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--files", &copy, "--to", &to];
    let without = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to, "--dry-run"];
    let told = done(&without).await?;
    ensure!(told.contains("the files of 2 messages are missing"), "{told}");
    let told = done(&[&restore[..], &["--nodes", "1", "--port", &port]].concat()).await?;
    ensure!(
        told.contains("campanile push on") && told.contains("campanile filter on") && !told.contains("missing"),
        "{told}"
    );
    std::fs::write(temp.path().join("new/apps/main.key"), stage.cluster.app_key_pem())?;
    let config = temp.path().join("new/node-1/campanile.toml");
    std::fs::write(&config, std::fs::read_to_string(&config)? + LOOPBACK)?;
    let cluster = LocalCluster::open(&temp.path().join("new"))?;
    let restored = TestStage::of(cluster, temp).await?;
    let mut bob = restored.logged_in("bob", "desk", 1).await?;
    let file = file_of(&mut bob, "p:alice:bob", seq).await?;
    let address = address(&mut bob, "p:alice:bob", seq, &file).await?;
    ensure!(fetched(&restored, 1, &address).await?.body == picture);
    drop(bob);
    calls_no_backend_until_it_is_switched_on(&restored, &backend).await
}

/// Returns the files of one part that the node's disk has, with a message that refers to them.
fn stored(stage: &TestStage, node: NodeId) -> Result<BTreeSet<Uuid>> {
    let config = stage.cluster.config(node)?;
    let store = FileStore::at(&config.node.data_dir.join("files"), &config.load_keys()?.cluster)?;
    let mut found = BTreeSet::new();
    for batch in 0..=u8::MAX {
        for file in store.batch(batch)? {
            let is_named = store.facts(file)?.is_some_and(|facts| facts.is_whole && !facts.named_by.is_empty());
            if is_named && store.part(file, 0)?.is_some() {
                found.insert(file);
            }
        }
    }
    Ok(found)
}

/// Returns the number of files that lack a copy, if node 1 knows it.
async fn lacking(stage: &TestStage) -> Result<Option<u64>> {
    let figures: Value = stage.cluster.admin(1)?.get("/v1/files").await?;
    Ok(figures["lacking"].as_u64().filter(|_| figures["known"] == true))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_survive_two_nodes_that_die_one_after_the_other() -> Result<()> {
    // The shortest time that the election timeout allows.
    let replace_after = Duration::from_secs(18);
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 1, 0)?;
    for node in cluster.nodes() {
        let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
        let section = format!("\n[cluster]\nreplace_after = \"{}ms\"\n", replace_after.as_millis());
        std::fs::write(&config, std::fs::read_to_string(&config)?.replacen("\n[cluster]\n", &section, 1))?;
    }
    let mut stage = TestStage::of(cluster, dir).await?;
    let uploads = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    until("node 1 reaches the others", async || {
        let figures: Value = stage.cluster.admin(1)?.get("/v1/files").await?;
        Ok(figures["known"] == true && figures["silent"] == json!([]))
    })
    .await?;
    // Ids are random. At least one file has to be on just the two nodes that die.
    let mut sent = 0;
    while sent < 4 || stored(&stage, 2)?.is_disjoint(&stored(&stage, 3)?) {
        sent += 1;
        let url = brought(&uploads, &mut alice, &content(2_000, sent)).await?;
        send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
    }
    until("each file has two copies", async || {
        let copies = (1..=3).map(|node| Ok(stored(&stage, node)?.len() as u64)).sum::<Result<u64>>()?;
        Ok(copies == 2 * sent)
    })
    .await?;
    let before = [stored(&stage, 1)?, stored(&stage, 2)?, stored(&stage, 3)?];
    let all = &before[0] | &before[1];
    ensure!(all.len() as u64 == sent, "{before:?}");

    let killed = Instant::now();
    stage.cluster.kill(3)?;
    until("node 3's files lack a copy", async || Ok(lacking(&stage).await? == Some(before[2].len() as u64))).await?;
    until("node 1 gets a further file", async || Ok(stored(&stage, 1)? != before[0])).await?;
    // Any earlier, and a restart would copy files.
    bound("until a dead node's files are copied", killed.elapsed(), replace_after..)?;
    until("no file lacks a copy", async || Ok(lacking(&stage).await? == Some(0))).await?;
    ensure!(stored(&stage, 2)? == all);

    stage.cluster.kill(2)?;
    ensure!(stored(&stage, 1)? == all);

    stage.cluster.start(2)?;
    stage.cluster.start(3)?;
    until("only the homes have the files", async || {
        Ok([stored(&stage, 1)?, stored(&stage, 2)?, stored(&stage, 3)?] == before)
    })
    .await
}
