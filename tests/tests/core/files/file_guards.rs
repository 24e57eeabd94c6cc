//! What one user cannot take from others by uploads, and what ends the address of a file.

use anyhow::{Context, Result, ensure};
use chat::app::{AppChange, FileLimit};
use chat::limits::USER_UNNAMED_FILES;
use serde_json::{Value, json};
use tests::attachments::{address, ask, brought, client, content, fetched, file_of, place, send};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::{TestStage, app, breath, until};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

const MIB: usize = 1024 * 1024;
const TALK: &str = "p:alice:alice";
const FROM_START: [(&str, &str); 2] = [("upload-offset", "0"), ("content-type", "application/offset+octet-stream")];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn uploads_take_nothing_from_others_and_addresses_end_with_their_holders() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    declared_sizes_reserve_nothing(&stage).await?;
    unsent_uploads_are_counted(&stage, &backend).await?;
    let seq = slow_uploads_stop_no_others(&stage).await?;
    addresses_end(&stage, &backend, seq).await
}

async fn declared_sizes_reserve_nothing(stage: &TestStage) -> Result<()> {
    let admin = stage.cluster.admin(1)?;
    let limit = |bytes: usize| vec![AppChange::Files(FileLimit::AppBytes(bytes as u64))];
    admin.set_app(&app(), limit(MIB)).await?;
    let files = client(stage, 1)?;
    let mut mallory = stage.logged_in("mallory", "phone", 1).await?;
    let declared = place(&mut mallory, MIB).await?;
    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    brought(&files, &mut bob, &content(MIB / 2, 3)).await?;
    let late = files.ask("PATCH", &declared, &FROM_START, b"").await?;
    ensure!(late.status == 413 && String::from_utf8_lossy(&late.body).contains("files_full"), "{late:?}");
    admin.set_app(&app(), limit(0)).await?;
    Ok(())
}

async fn unsent_uploads_are_counted(stage: &TestStage, backend: &HttpBackend) -> Result<()> {
    let mut eve = stage.logged_in("eve", "phone", 1).await?;
    let empty = place(&mut eve, 0).await?;
    for _ in 1..USER_UNNAMED_FILES {
        place(&mut eve, 1).await?;
    }
    let refused = ask(&mut eve, 1, json!({ "type": "upload", "size": 0 })).await?;
    ensure!(refused["name"] == "files_full", "{refused}");
    send(&mut eve, &json!({ "user": "eve" }), &empty, json!({})).await?;
    place(&mut eve, 0).await.context("a file that was sent does not count")?;
    for _ in 0..=USER_UNNAMED_FILES {
        backend.done("POST", "/v1/uploads", Some(json!({ "size": 1 }))).await?;
    }
    Ok(())
}

/// Returns the message with alice's file.
async fn slow_uploads_stop_no_others(stage: &TestStage) -> Result<u64> {
    let files = client(stage, 1)?;
    let mut slow = Vec::new();
    // Together they would have every buffer of the node.
    for name in ["slow1", "slow2", "slow3", "slow4"] {
        let mut raw = stage.logged_in(name, "phone", 1).await?;
        for _ in 0..6 {
            let url = place(&mut raw, MIB).await?;
            slow.push(files.begin("PATCH", &url, &FROM_START, MIB).await?);
        }
    }
    let trickling = tokio::spawn(async move {
        loop {
            for stream in &mut slow {
                stream.write_all(b"x").await?;
                stream.flush().await?;
            }
            breath().await;
        }
    });
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let picture = content(MIB / 4, 5);
    let url = timeout(tests::DEADLINE, brought(&files, &mut alice, &picture)).await??;
    if trickling.is_finished() {
        let ended: Result<()> = trickling.await?;
        ended.context("a slow upload was ended")?;
    } else {
        trickling.abort();
    }
    send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await
}

async fn addresses_end(stage: &TestStage, backend: &HttpBackend, seq: u64) -> Result<()> {
    let files = client(stage, 1)?;
    let config = stage.config_file(1);
    let status = async |address: &Value| fetched(stage, 1, address).await.map(|answer| answer.status);
    let mut phone = stage.logged_in("alice", "phone", 1).await?;
    let mut desk = stage.logged_in("alice", "desk", 1).await?;
    let file = file_of(&mut phone, TALK, seq).await?;
    let of_phone = address(&mut phone, TALK, seq, &file).await?;
    let upload = place(&mut phone, 9).await?;
    let of_desk = address(&mut desk, TALK, seq, &file).await?;
    ensure!(status(&of_phone).await? == 200);

    backend.done("POST", "/v1/users/alice/revoke-logins", Some(json!({ "device": "phone" }))).await?;
    until("the phone's address has ended", async || Ok(status(&of_phone).await? == 404)).await?;
    ensure!(files.ask("HEAD", &upload, &[], b"").await?.status == 404);
    ensure!(status(&of_desk).await? == 200, "her other device is still logged in");

    let scope = "messages:read";
    let create = ["app", "api-key", "create", "--config", &config, "main", "--name", "old", "--scope", scope, "--json"];
    let made: Value = serde_json::from_str(&done(&create).await?)?;
    let path = format!("/v1/conversations/{TALK}/messages/{seq}/files/{file}");
    let of_old_key = backend.with_key(made["key"].as_str().context("a key")?).done("GET", &path, None).await?;
    let of_backend = backend.done("GET", &path, None).await?;
    ensure!(status(&of_old_key).await? == 200);
    done(&["app", "api-key", "revoke", "--config", &config, "main", made["id"].as_str().context("an id")?]).await?;
    ensure!(status(&of_old_key).await? == 404 && status(&of_backend).await? == 200);
    let mut eve = stage.logged_in("eve", "phone", 1).await?;
    let url = of_old_key["url"].as_str().context("a url")?;
    let forwarded = send(&mut eve, &json!({ "user": "eve" }), url, json!({})).await;
    ensure!(forwarded.is_err_and(|error| error.to_string().contains("file_not_found")));

    done(&["app", "freeze", "--config", &config, "main"]).await?;
    ensure!(status(&of_desk).await? == 404 && status(&of_backend).await? == 404);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_stood_still_counts_the_uploads_that_it_missed() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    stage.settled().await?;
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let leads = |node| shards.iter().any(|shard| shard.leader == Some(node));
    let frozen = (1..=3).find(|node| !leads(*node)).context("a node that leads nothing")?;
    let node = shards[0].leader.context("a leader")?;
    let admin = stage.cluster.admin(node)?;
    admin.set_app(&app(), vec![AppChange::Files(FileLimit::UserBytes(4 * MIB as u64))]).await?;
    let reaches_all = async || anyhow::Ok(admin.status().await?.cluster.peers.iter().all(|peer| peer.connected));
    // So many that each node keeps the sum of some.
    let mut users = Vec::new();
    for number in 0..12 {
        let mut raw = stage.logged_in(&format!("user{number}"), "phone", node).await?;
        place(&mut raw, MIB).await?;
        users.push(raw);
    }
    stage.cluster.freeze(frozen)?;
    until("the node is missed", async || Ok(!reaches_all().await?)).await?;
    for raw in &mut users {
        place(raw, 2 * MIB).await?;
    }
    stage.cluster.resume(frozen)?;
    until("the node is back", reaches_all).await?;
    for raw in &mut users {
        let refused = ask(raw, 1, json!({ "type": "upload", "size": 3 * MIB })).await?;
        ensure!(refused["name"] == "files_full", "{refused}");
    }
    Ok(())
}
