//! Scheduled messages arrive once and in order, also when their leader dies.

use anyhow::{Context, Result};
use campanile_client::{Client, Range};
use chat::ids::{ClientMsgId, ConversationId, ShardId};
use chat::wire::{DueTime, EventContent, LaterState, Target, WireEvent};
use node_base::clock::unix_ms;
use serde_json::json;
use tests::http::HttpBackend;
use tests::scheduled::{HOUR_MS, between, messages, new_id, text_to};
use tests::{TestStage, app, until, user};

async fn message_ids(reader: &Client, conversation: ConversationId) -> Result<Vec<ClientMsgId>> {
    let id_of = |event: WireEvent| match event.content {
        EventContent::Message { client_msg_id, .. } => Some(client_msg_id),
        _ => None,
    };
    Ok(reader.history(conversation, Range::After(0)).await?.events.into_iter().filter_map(id_of).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scheduled_messages_arrive_once_when_their_leader_dies_among_them() -> Result<()> {
    const MESSAGES: u64 = 12;
    let mut stage = TestStage::start(3, 1).await?;
    let shard = ShardId::of_user(&app(), &user("alice"), 1);
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let leader = shards.iter().find(|status| status.shard == shard).and_then(|status| status.leader);
    let leader = leader.context("her shard has a leader")?;
    let (alice, _events) = stage.connect("alice", &[leader % 3 + 1]).await?;
    let (bob, _bobs) = stage.connect("bob", &[leader % 3 + 1]).await?;
    let talk = alice.send_text(Target::User(user("bob")), "More will follow").await?.conversation;
    let mut ids = Vec::new();
    for number in 0..MESSAGES {
        let id = new_id();
        alice.schedule(id, DueTime::at(unix_ms() + 2_000 + number * 200), text_to("bob", "Due")).await?;
        ids.push(id);
    }
    until("the first is sent", async || Ok(!messages(&bob, talk.clone(), ids[0]).await?.is_empty())).await?;
    stage.cluster.kill(leader)?;
    until("none is waiting", async || Ok(alice.later().await?.iter().all(|item| item.state != LaterState::Waiting)))
        .await?;
    for &id in &ids {
        until("it is sent", async || Ok(!messages(&bob, talk.clone(), id).await?.is_empty())).await?;
    }
    assert_eq!(message_ids(&bob, talk).await?[1..], ids[..]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_for_one_time_arrive_as_they_were_scheduled_and_an_id_stands_for_one_message() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (bob, _bobs) = stage.connect("bob", &[1]).await?;
    let path = |author: &str, id: ClientMsgId| format!("/v1/users/{author}/scheduled/{}", id.0);
    let message = |to: &str, text: &str, at_ms: u64| json!({ "to": { "user": to }, "body": { "kind": "text", "text": text }, "when": { "at_ms": at_ms } });
    let mut ids: [ClientMsgId; 6] = std::array::from_fn(|_| new_id());
    ids.reverse();
    let at_ms = unix_ms() + 1_000;
    for id in ids {
        alice.schedule(id, DueTime::at(at_ms), text_to("bob", "Due")).await?;
        backend.done("PUT", &path("system", id), Some(message("bob", "Due", at_ms))).await?;
    }
    for author in ["alice", "system"] {
        let arrived = async || message_ids(&bob, between(author, "bob")).await.unwrap_or_default();
        until("all have arrived", async || Ok(arrived().await.len() == ids.len())).await?;
        assert_eq!(arrived().await, ids, "{author}");
    }

    let known = path("system", new_id());
    let at_ms = at_ms + HOUR_MS;
    backend.done("PUT", &known, Some(message("bob", "Soon", at_ms))).await?;
    for other in [message("alice", "Soon", at_ms), message("bob", "Never", at_ms), message("bob", "Soon", at_ms + 1)] {
        backend.refused("PUT", &known, Some(other), 409, "id_conflict").await?;
    }
    backend.done("PUT", &known, Some(message("bob", "Soon", at_ms))).await?;

    alice.schedule(ids[0], DueTime::at(unix_ms()), text_to("bob", "Something else")).await?;
    until("a message with the id of a sent one has failed", async || {
        Ok(alice.later().await?.iter().any(|item| item.error.as_deref() == Some("id_conflict")))
    })
    .await
}
