//! One of five nodes is 80 ms away from the others, and lacks some shards. Its clients wait for few round trips.

use std::time::Instant;

use anyhow::{Result, ensure};
use chat::ids::{NodeId, ShardId};
use chat::wire::Target;
use serde_json::json;
use tests::attachments::ask;
use tests::figures::bound;
use tests::{app, user};

use super::network::{NewHosts, soon};

const FAR: NodeId = 5;
const SHARDS: u16 = 16;
const ROUND_TRIP_S: f64 = 0.080;
/// Other work only adds time, so the quickest of these counts.
const TRIES: usize = 5;

async fn round_trips(mut work: impl AsyncFnMut() -> Result<()>) -> Result<u32> {
    let mut quickest = f64::MAX;
    for _ in 0..TRIES {
        let started = Instant::now();
        work().await?;
        quickest = quickest.min(started.elapsed().as_secs_f64());
    }
    Ok((quickest / ROUND_TRIP_S) as u32)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_distant_node_asks_each_question_once() -> Result<()> {
    let hosts = NewHosts::new(5, SHARDS)?.start().await?;
    let stage = &hosts.stage;
    let lacking = async || -> Result<Vec<ShardId>> {
        let shards = stage.cluster.admin(FAR)?.status().await?.cluster.shards;
        Ok(shards.iter().filter(|shard| !shard.held).map(|shard| shard.shard).collect())
    };
    soon("the shards are placed", async || Ok(lacking().await?.len() >= 5)).await?;
    let lacking = lacking().await?;
    let mut names = (0..).map(|number| format!("reader-{number}"));
    let name = names.find(|name| lacking.contains(&ShardId::of_user(&app(), &user(name), SHARDS))).unwrap_or_default();
    let (near, _events) = stage.connect(&name, &[1]).await?;
    let mut conversations = Vec::new();
    for peer in 0..40 {
        let (client, _events) = stage.connect(&format!("peer-{peer}"), &[1]).await?;
        for text in ["Hello", "Are you there?"] {
            conversations.push(client.send_text(Target::User(user(&name)), text).await?.conversation);
        }
    }
    soon("all are listed", async || Ok(near.conversations(None).await?.items.len() == 40)).await?;
    conversations.retain(|it| lacking.contains(&ShardId::of_conversation(&app(), it, SHARDS)));
    hosts.bypass_link(FAR)?;
    let _link = hosts.thin_link(FAR)?;

    let mut reader = stage.logged_in(&name, "far", FAR).await?;
    for (what, request, most) in [
        ("a list", json!({"type": "recent_conversations", "limit": 12}), 4),
        ("the unread total", json!({"type": "unread_total"}), 4),
        ("a page of history", json!({"type": "history", "conversation": conversations[0]}), 3),
    ] {
        let read = async || {
            let answer = ask(&mut reader, 2, request.clone()).await?;
            ensure!(answer["type"] == request["type"], "{answer}");
            Ok(())
        };
        bound(&format!("round trips for {what}"), round_trips(read).await?, ..=most)?;
    }
    drop(reader);
    let log_in = async || stage.logged_in(&name, "far", FAR).await.map(drop);
    bound("round trips for a later login", round_trips(log_in).await?, ..=4)
}
