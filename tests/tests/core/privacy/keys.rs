//! User keys on real nodes: a renewal under load loses no message; a node that was away while keys were destroyed and
//! renewed shows nothing of what is illegible, from the first answer on; and no backup brings it back.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, Range, SendError};
use chat::errors::CloseCode;
use chat::ids::{AppId, ConversationId, NodeId};
use chat::wire::{Body, EventContent, Target};
use node_control::keys::{Destroy, Destruction, KeysStatus, Renewal};
use node_control::local::LocalCluster;
use tests::cli::{done, refused as says_no};
use tests::{TestStage, app, closed, until, user};

async fn status(stage: &TestStage, node: NodeId) -> Result<KeysStatus> {
    Ok(stage.cluster.admin(node)?.get("/v1/keys").await?)
}

async fn rotate(stage: &TestStage, node: NodeId) -> Result<u32> {
    let made: Renewal = stage.cluster.admin(node)?.post("/v1/keys/rotate", &()).await?;
    Ok(made.generation)
}

async fn destroy(stage: &TestStage, node: NodeId, app: AppId, name: Option<&str>) -> Result<u64> {
    let wanted = Destroy { app, user: name.map(user) };
    let done: Destruction = stage.cluster.admin(node)?.post("/v1/keys/destroy", &wanted).await?;
    Ok(done.through)
}

/// Who said what in a conversation: none where it is illegible.
async fn said(client: &Client, conversation: &ConversationId) -> Result<Vec<(String, Option<String>)>> {
    let mut said = Vec::new();
    let mut after = 0;
    loop {
        let page = client.history(conversation.clone(), Range::After(after)).await?;
        after = page.events.last().map_or(after, |event| event.seq);
        said.extend(page.events.into_iter().filter_map(|event| match event.content {
            EventContent::Message { from, body, .. } => Some((
                from.to_string(),
                body.map(|body| match body {
                    Body::Text { text } => text,
                    other => format!("{other:?}"),
                }),
            )),
            _ => None,
        }));
        if !page.more {
            return Ok(said);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_generation_under_load_loses_no_message() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let stop = Arc::new(AtomicBool::new(false));
    let sent = Arc::new(AtomicUsize::new(0));
    let mut speakers = Vec::new();
    for node in 1..=3u64 {
        let name = format!("from-{node}");
        let peer = user(&format!("to-{node}"));
        let (_reader, _events) = stage.connect(peer.as_str(), &[node]).await?;
        let (client, events) = stage.connect(&name, &[node]).await?;
        let stop = stop.clone();
        let sent = sent.clone();
        speakers.push(tokio::spawn(async move {
            let mut number = 0;
            let _events = events;
            while !stop.load(Ordering::Relaxed) {
                client.send_text(Target::User(peer.clone()), number.to_string()).await?;
                number += 1;
                sent.fetch_add(1, Ordering::Relaxed);
            }
            Ok::<_, SendError>((name, peer, number))
        }));
    }
    let more = async || {
        let before = sent.load(Ordering::Relaxed);
        until("messages are acked", async || Ok(sent.load(Ordering::Relaxed) > before + 100)).await
    };
    for generation in 2..=3 {
        more().await?;
        ensure!(rotate(&stage, 1 + u64::from(generation) % 3).await? == generation);
        until("it seals on every node", async || {
            let status = status(&stage, 2).await?;
            let everywhere = status.nodes.iter().all(|node| node.generation == Some(generation));
            Ok(status.generation == generation && everywhere)
        })
        .await?;
        more().await?;
    }
    stop.store(true, Ordering::Relaxed);
    for (speaker, node) in speakers.into_iter().zip([2, 3, 1]) {
        let (name, peer, number) = speaker.await?.context("no message is refused")?;
        let (client, _events) = stage.connect(&name, &[node]).await?;
        let all = said(&client, &ConversationId::private(user(&name), peer)).await?;
        let expected: Vec<_> = (0..number).map(|number: i32| (name.clone(), Some(number.to_string()))).collect();
        ensure!(all == expected, "of {number} messages node {node} shows {}: {all:?}", all.len());
    }
    Ok(())
}

fn line(name: &str, text: &str) -> (String, Option<String>) {
    (name.to_owned(), Some(text.to_owned()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_was_away_shows_nothing_that_was_destroyed_meanwhile_and_reads_what_is_new() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (eve, mut eves) = stage.connect("eve", &[2]).await?;
    let to = |name: &str| Target::User(user(name));
    let conversation = alice.send_text(to("eve"), "from alice").await?.conversation;
    eve.send_text(to("alice"), "from eve").await?;
    let before = said(&alice, &conversation).await?;
    ensure!(before == [line("alice", "from alice"), line("eve", "from eve")], "{before:?}");
    stage.equal_digests().await?;
    stage.cluster.kill(3)?;

    ensure!(destroy(&stage, 1, app(), Some("eve")).await? == 1);
    ensure!(destroy(&stage, 2, app(), Some("eve")).await? == 1, "once is enough");
    ensure!(rotate(&stage, 1).await? == 2);
    until("the nodes that are there have done it", async || {
        let nodes = status(&stage, 1).await?.nodes;
        let done = nodes.iter().filter(|node| (node.purged, node.generation) == (Some(1), Some(2)));
        Ok(done.map(|node| node.node).collect::<Vec<_>>() == [1, 2])
    })
    .await?;
    ensure!(status(&stage, 2).await?.generation == 1, "node 3 could not read what is sealed with the next one");
    let after = [line("alice", "from alice"), ("deleted-user".to_owned(), None)];
    ensure!(said(&alice, &conversation).await? == after);
    ensure!(closed(&mut eves).await? == CloseCode::Revoked as u16, "her connection ends with her key");
    alice.send_text(to("eve"), "on we go").await?;

    stage.cluster.start(3)?;
    let (there, _events) = stage.connect("alice", &[3]).await?;
    let after = [&after[..], &[line("alice", "on we go")]].concat();
    ensure!(said(&there, &conversation).await? == after, "its first answer is as the others'");
    until("the new keys seal", async || Ok(status(&stage, 3).await?.generation == 2)).await?;
    there.send_text(to("eve"), "with new keys").await?;
    let after = [after, vec![line("alice", "with new keys")]].concat();
    for node in [1, 2, 3] {
        let (client, _events) = stage.connect("alice", &[node]).await?;
        until("every node reads it", async || Ok(said(&client, &conversation).await? == after)).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_destroyed_comes_back_with_no_backup_and_no_older_copy_of_the_keys() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (eve, _eves) = stage.connect("eve", &[1]).await?;
    let conversation = alice.send_text(Target::User(user("eve")), "from alice").await?.conversation;
    eve.send_text(Target::User(user("alice")), "from eve").await?;

    let temp = tempfile::tempdir()?;
    let path = |name: &str| temp.path().join(name).display().to_string();
    let key = path("backup.key");
    let people = path("people.keys");
    let backup = path("backup");
    let to = path("restored");
    let config = stage.config_file(1);
    let port = LocalCluster::free_port(1)?.to_string();
    done(&["backup", "key", "new", &key]).await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    says_no(&["keys", "destroy", "--config", &config, "--app", "mian", "--yes"], 5, "no app mian").await?;
    says_no(&["keys", "destroy", "--config", &config, "--app", "main", "--user", "Eve", "--yes"], 5, "no user Eve")
        .await?;
    done(&["keys", "destroy", "--config", &config, "--app", "main", "--user", "eve", "--yes"]).await?;
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &backup]).await?;
    let restore = ["backup", "restore", &backup, "--key", &key, "--to", &to, "--nodes", "1", "--port", &port];
    says_no(&[&restore[..], &["--people", &key]].concat(), 3, "campanile keys copy").await?;
    done(&[&restore[..], &["--people", &people]].concat()).await?;

    std::fs::write(temp.path().join("restored/apps/main.key"), stage.cluster.app_key_pem())?;
    let restored = TestStage::of(LocalCluster::open(&temp.path().join("restored"))?, temp).await?;
    let (alice, _events) = restored.connect("alice", &[1]).await?;
    ensure!(said(&alice, &conversation).await? == [line("alice", "from alice"), ("deleted-user".to_owned(), None)]);
    Ok(())
}
