//! 480 scheduled messages fall due during a backup of 16 shards. The drill accepts the backup, and after a restore each
//! message is there once.

use std::path::Path;

use anyhow::{Result, ensure};
use campanile_client::{Client, Events, Range};
use chat::ids::{ClientMsgId, ConversationId};
use chat::wire::{Body, DueTime, EventContent, ScheduledMessage, Target};
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::{ask, brought, client, content};
use tests::cli::done;
use tests::{TestStage, until, user};
use uuid::Uuid;

const AUTHORS: usize = 16;
const MESSAGES_EACH: u64 = 30;
/// The time between two messages of an author.
const INTERVAL_MS: u64 = 100;

fn author(number: usize) -> String {
    format!("author{number}")
}

async fn connect_authors(stage: &TestStage) -> Result<Vec<(Client, Events)>> {
    let mut authors = Vec::new();
    for number in 0..AUTHORS {
        authors.push(stage.connect(&author(number), &[1]).await?);
    }
    Ok(authors)
}

/// Returns the ids of the messages in ascending order.
async fn schedule(author: &Client, first_ms: u64) -> Result<Vec<Uuid>> {
    let mut ids = Vec::new();
    for number in 0..MESSAGES_EACH {
        let id = Uuid::now_v7();
        let message = ScheduledMessage::new(Target::User(user("bob")), Body::Text { text: format!("number {number}") });
        author.schedule(ClientMsgId(id), DueTime::at(first_ms + number * INTERVAL_MS), message).await?;
        ids.push(id);
    }
    ids.sort();
    Ok(ids)
}

/// The only file of the cluster is in a message for tomorrow.
async fn bob_schedules_a_file(stage: &TestStage) -> Result<()> {
    let mut bob = stage.logged_in("bob", "tablet", 1).await?;
    let url = brought(&client(stage, 1)?, &mut bob, &content(5_000, 7)).await?;
    let body = json!({ "kind": "file", "file": url, "name": "card.bin", "type": "application/zip" });
    let message = json!({ "to": { "user": author(0) }, "body": body });
    let when = DueTime::at(unix_ms() + 24 * 3_600_000);
    let request = json!({ "type": "schedule", "later_id": Uuid::now_v7(), "when": when, "message": message });
    let answer = ask(&mut bob, 2, request).await?;
    ensure!(answer["item"]["state"] == "waiting", "{answer}");
    Ok(())
}

/// The ids of an author's messages to bob, in ascending order.
async fn sent(reader: &Client, number: usize) -> Result<Vec<Uuid>> {
    let talk = ConversationId::private(user(&author(number)), user("bob"));
    let mut ids = Vec::new();
    for event in reader.history(talk, Range::After(0)).await?.events {
        if let EventContent::Message { client_msg_id, .. } = event.content {
            ids.push(client_msg_id.0);
        }
    }
    ids.sort();
    Ok(ids)
}

async fn backup(arguments: &[&str], key: &str) -> Result<Value> {
    let printed = done(&[&["backup"][..], arguments, &["--key", key, "--json"][..]].concat()).await?;
    Ok(serde_json::from_str(&printed)?)
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_fall_due_during_a_backup_are_restored_once() -> Result<()> {
    let mut stage = TestStage::start(1, 16).await?;
    let temp = tempfile::tempdir()?;
    let [key, backups, to] =
        ["key", "backups", "restored"].map(|name| temp.path().join(name).to_string_lossy().into_owned());
    std::fs::create_dir(&backups)?;
    done(&["backup", "key", "new", &key]).await?;
    let authors = connect_authors(&stage).await?;
    Box::pin(bob_schedules_a_file(&stage)).await?;
    let first_ms = unix_ms() + 2_000;
    let scheduled = try_join_all(authors.iter().map(|(author, _)| schedule(author, first_ms))).await?;

    let has_begun = async || Ok((authors[0].0.later().await?.len() as u64) < MESSAGES_EACH);
    until("the first message is sent", has_begun).await?;
    let made = backup(&["run", "--config", &stage.config_file(1), "--to", &backups], &key).await?;
    ensure!(made["one_moment"] == true, "{made}");
    drop(authors);
    stage.cluster.kill(1)?;

    let drilled = backup(&["drill", &backups], &key).await?;
    ensure!(drilled["messages"] == made["messages"] && drilled["backup"]["one_moment"] == true, "{drilled}");
    ensure!(drilled["waiting"].as_u64() > Some(0) && drilled["files"]["opened"] == 1, "{drilled}");

    let port = LocalCluster::free_port(1)?.to_string();
    let restored = backup(&["restore", &backups, "--to", &to, "--nodes", "1", "--port", &port], &key).await?;
    ensure!(restored["left_to_do"].to_string().contains("campanile deferred resume"), "{restored}");
    std::fs::write(Path::new(&to).join("apps/main.key"), stage.cluster.app_key_pem())?;
    let stage = TestStage::of(LocalCluster::open(Path::new(&to))?, temp).await?;
    done(&["deferred", "resume", "--config", &stage.config_file(1)]).await?;
    let authors = connect_authors(&stage).await?;
    for (number, ((author, _), ids)) in authors.iter().zip(scheduled).enumerate() {
        // A message that was being sent is tried again, so only the end shows that none comes twice.
        until("nothing waits", async || Ok(author.later().await?.is_empty())).await?;
        assert_eq!(sent(author, number).await?, ids, "the messages of author {number}");
    }
    Ok(())
}
