//! A removed message leaves the lock screens that show it, whatever has happened in its group since.

use anyhow::{Result, ensure};
use chat::app::AppChange;
use serde_json::{Value, json};
use tests::cli::done;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, until};
use uuid::Uuid;

use super::screens::Screens;
use super::{RECALLED, ask, set_up};

/// More events than a node reads for a recent message.
const MANY: usize = 40;

#[derive(Debug, Clone, Copy)]
enum Removal {
    Erasure,
    /// The node has forgotten whom it has notified.
    ErasureAfterRestart,
    RecallAfterRestart,
}

/// The group's activity between the first push notification and the removal of its message.
#[derive(Debug, Clone, Copy)]
enum Later {
    Restricted,
    Answer,
    ManyAnswers,
    /// Carol's message notifies bob, and has to stay.
    MessageAndManyAnswers,
    BobMutes,
}

async fn send(device: &mut Raw, group: Uuid, text: &str, mut frame: Value) -> Result<Value> {
    frame["id"] = json!(2);
    frame["type"] = json!("send");
    frame["to"] = json!({ "group": group });
    frame["client_msg_id"] = json!(Uuid::now_v7());
    frame["body"] = json!({ "kind": "text", "text": text });
    Ok(ask(device, frame).await?["seq"].take())
}

async fn all_show(service: &HookReceiver, text: &str) -> Result<()> {
    until(text, async || Ok(Screens::after(&service.calls())?.texts().iter().all(|screen| screen == &[text]))).await
}

async fn check(removal: Removal, later: Later) -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let mut stage = TestStage::configured(1, 1, &service.settings()).await?;
    set_up(&stage, &service).await?;
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let mut carol = stage.logged_in("carol", "desk", 1).await?;
    let mut alice = stage.logged_in("alice", "desk", 1).await?;
    let group = Uuid::now_v7();
    let conversation = format!("g:{group}");
    let create =
        json!({ "id": 2, "type": "create_group", "group": group, "name": "Ward", "members": ["alice", "bob"] });
    ask(&mut carol, create).await?;
    let mut removed = vec![send(&mut alice, group, "first", json!({})).await?];
    all_show(&service, "first").await?;

    let in_thread = json!({ "thread": removed[0] });
    match later {
        Later::Restricted => removed.push(send(&mut alice, group, "other", json!({ "only_to": ["carol"] })).await?),
        Later::Answer => removed.push(send(&mut alice, group, "other", in_thread).await?),
        Later::ManyAnswers | Later::MessageAndManyAnswers => {
            if matches!(later, Later::MessageAndManyAnswers) {
                send(&mut carol, group, "kept", json!({})).await?;
                all_show(&service, "kept").await?;
            }
            for _ in 0..MANY {
                send(&mut carol, group, "other", in_thread.clone()).await?;
            }
        }
        Later::BobMutes => {
            let mute = json!({ "id": 2, "type": "mark", "conversation": conversation, "muted_until_ms": 1_u64 << 50 });
            ask(&mut stage.logged_in("bob", "laptop", 1).await?, mute).await?;
        }
    }

    if !matches!(removal, Removal::Erasure) {
        ensure!(stage.cluster.stop(1, DEADLINE).await?, "it stops in time");
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
    }
    if matches!(removal, Removal::RecallAfterRestart) {
        let mut alice = stage.logged_in("alice", "desk", 1).await?;
        let recall =
            |id: u64, seq: &Value| json!({ "id": id, "type": "recall", "conversation": conversation, "seq": seq });
        // Recalls that are sent together usually share an entry of the feed.
        for seq in &removed[1..] {
            alice.text(recall(2, seq).to_string()).await?;
        }
        ask(&mut alice, recall(3, &removed[0])).await?;
    } else {
        done(&["user", "erase", "--config", &stage.config_file(1), "alice", "--yes"]).await?;
    }

    if !matches!(later, Later::MessageAndManyAnswers) {
        return super::shows(&service, &[RECALLED], &[RECALLED], &[]).await;
    }
    // The node processes a conversation's events in order.
    send(&mut stage.logged_in("carol", "desk", 1).await?, group, "marker", json!({})).await?;
    all_show(&service, "marker").await?;
    let bodies: Vec<Value> = service.calls().iter().filter_map(|call| call.body().ok()).collect();
    ensure!(bodies.iter().all(|body| body["type"] != "push.read"), "{}", json!(bodies));
    Ok(())
}

async fn check_each(removal: Removal, rows: &[Later]) -> Result<()> {
    let mut failures = Vec::new();
    for later in rows {
        failures.extend(check(removal, *later).await.err().map(|error| format!("{later:?}: {error}")));
    }
    ensure!(failures.is_empty(), "{failures:#?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasure_clears_the_notification_that_the_node_has_sent() -> Result<()> {
    check_each(Removal::Erasure, &[Later::Restricted, Later::BobMutes]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasure_after_a_restart_clears_the_notification_of_an_earlier_message() -> Result<()> {
    check_each(Removal::ErasureAfterRestart, &[Later::Restricted, Later::Answer, Later::ManyAnswers]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recall_after_a_restart_clears_only_the_notification_of_its_message() -> Result<()> {
    check_each(Removal::RecallAfterRestart, &[Later::Restricted, Later::Answer, Later::MessageAndManyAnswers]).await
}
