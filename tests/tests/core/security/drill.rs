//! A drill plays an attack for each playbook, with the times that are allowed, and reaches no real user.

use anyhow::{Context, Result, bail, ensure};
use campanile_client::{ClientEvent, Events};
use chat::wire::{Body, EventContent, Target, WireEvent};
use serde_json::Value;
use tests::cli::{Operator, campanile};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, user};
use tokio::time::timeout;

/// The text of each message to come, until `last`; anything else that the client is told is an error.
async fn only_messages(events: &mut Events, last: &str) -> Result<Vec<String>> {
    let mut heard = Vec::new();
    while heard.last().is_none_or(|text| text != last) {
        let event = timeout(DEADLINE, events.next()).await.context("a message")?.context("a client that goes on")?;
        match event {
            ClientEvent::Event(WireEvent {
                content: EventContent::Message { body: Some(Body::Text { text }), .. },
                ..
            }) => {
                heard.push(text);
            }
            ClientEvent::ReadMoved { .. }
            | ClientEvent::DeliveredMoved { .. }
            | ClientEvent::ConversationAdded { .. } => {}
            other => bail!("a drill reached a real recipient: {other:?}"),
        }
    }
    Ok(heard)
}

/// All accounts, and what two of them have said.
async fn people(backend: &HttpBackend) -> Result<[Value; 2]> {
    Ok([backend.get("/v1/users").await?, backend.get("/v1/conversations/p:alice:bob/messages").await?["events"].take()])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_plays_every_playbook_and_reaches_no_real_user() -> Result<()> {
    let stage = TestStage::guarded(3, 2).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let (alice, _) = stage.connect("alice", &[1]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &[2]).await?;
    alice.send_text(Target::User(user("bob")), "before").await?;
    assert_eq!(only_messages(&mut bobs, "before").await?, ["before"]);
    let backend = HttpBackend::of(&stage, 3).await?;
    let before = people(&backend).await?;

    let ended = campanile(&ann.with(&["incident", "drill", "--wait", "60s", "--json"])).await?;
    let table: Vec<Value> = serde_json::from_str(&ended.out).with_context(|| format!("{ended:?}"))?;
    let (found, missed): (Vec<_>, Vec<_>) =
        table.iter().filter(|row| row["what"] == "found").partition(|row| row["took_ms"].is_u64());
    assert_eq!((found.len(), missed), (10, vec![]), "every attack that a rule sees is found");
    assert_eq!(table.iter().filter(|row| row["what"] == "opened, as a person would").count(), 3);
    ensure!(table.iter().any(|row| row["what"] != "found"), "something is done about them: {table:?}");

    assert_eq!(people(&backend).await?, before, "nothing of people has changed");
    ensure!(ann.does(&["security", "blocks"]).await?.contains("no blocks are active"));
    alice.send_text(Target::User(user("bob")), "after").await?;
    assert_eq!(only_messages(&mut bobs, "after").await?, ["after"]);
    let all = ann.asks(&["incident", "list", "--all"]).await?;
    let all = all.as_array().context("incidents")?;
    ensure!(
        all.len() == 13 && all.iter().all(|incident| incident["drill"] == true && incident["stage"] == "test"),
        "{all:?}"
    );
    Ok(())
}
