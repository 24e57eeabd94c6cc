//! Who asks more often than they may is told when to come again, and nothing is done meanwhile.

use anyhow::{Context, Result, ensure};
use chat::app::AppChange;
use chat::wire::Target;
use futures_util::future::join_all;
use serde_json::{Value, json};
use tests::raw::Raw;
use tests::{TestStage, app, until, user};
use uuid::Uuid;

const FEW: &str = "\n[rates]\nrequests_per_user = 20\nmessages_per_conversation = 2\n";

async fn login(stage: &TestStage, name: &str, device: &str) -> Result<Raw> {
    stage.logged_in(name, device, 1).await
}

fn is_limited(frame: &Value) -> bool {
    let retry = frame["retry_after_ms"].as_u64();
    frame["name"] == "rate_limited" && frame["effect"] == "none" && retry.is_some_and(|ms| (1..=1_000).contains(&ms))
}

/// How many of `count` requests at once are taken.
async fn taken(raw: &mut Raw, count: u64, request: impl Fn(u64) -> Value) -> Result<u64> {
    for id in 0..count {
        let mut request = request(id);
        request["id"] = (100 + id).into();
        raw.text(request.to_string()).await?;
    }
    let mut taken = 0;
    for _ in 0..count {
        let answer = raw.frame().await?;
        ensure!(answer["re"].is_u64(), "{answer}");
        if answer["type"] != "error" {
            taken += 1;
        } else {
            ensure!(is_limited(&answer), "{answer}");
        }
    }
    Ok(taken)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_and_conversations_have_their_rates() -> Result<()> {
    let stage = TestStage::configured(1, 2, FEW).await?;

    // Two seconds' worth at once; the other device of the same user has what is left of it, another user all.
    let (mut ann, mut phone) = (login(&stage, "ann", "desk").await?, login(&stage, "ann", "phone").await?);
    let ping = |_| json!({"type": "ping"});
    let first = taken(&mut ann, 100, ping).await?;
    ensure!((40..100).contains(&first), "{first} of 100 pings were taken");
    let second = taken(&mut phone, 60, ping).await?;
    ensure!(second < 40, "{second} more were taken on the other device");
    let mut ben = login(&stage, "ben", "desk").await?;
    ensure!(taken(&mut ben, 30, ping).await? == 30);
    until("ann may ask again", async || Ok(taken(&mut ann, 1, ping).await? == 1)).await?;

    // Messages of one conversation, from any sender; a message that was refused was not said.
    let notes = |_| {
        let body = json!({"kind": "text", "text": "milk"});
        json!({"type": "send", "to": {"user": "cleo"}, "client_msg_id": Uuid::now_v7(), "body": body})
    };
    let mut cleo = login(&stage, "cleo", "desk").await?;
    let said = taken(&mut cleo, 20, notes).await?;
    ensure!((4..20).contains(&said), "{said} of 20 messages were taken");
    cleo.text(json!({"id": 7, "type": "history", "conversation": "p:cleo:cleo"}).to_string()).await?;
    let head = cleo.frame().await?;
    ensure!(head["head"] == said, "{head} after {said} messages");

    // An app's own rate counts all of its conversations.
    let changes = vec![AppChange::MessagesPerSecond(1)];
    stage.cluster.admin(1)?.set_app(&app(), changes).await?;
    let others = |id: u64| {
        let body = json!({"kind": "text", "text": "milk"});
        json!({"type": "send", "to": {"user": format!("user-{id}")}, "client_msg_id": Uuid::now_v7(), "body": body})
    };
    for name in 0..20 {
        stage.logged_in(&format!("user-{name}"), "desk", 1).await?;
    }
    until("the app's rate holds", async || Ok(taken(&mut ben, 20, others).await? < 5)).await
}

/// What a user writes to a notebook, in this order.
struct Notes {
    raw: Raw,
    user: &'static str,
    ids: Vec<Uuid>,
    last_request: u64,
}

impl Notes {
    async fn send(&mut self, number: usize, after: Option<usize>) -> Result<()> {
        self.last_request += 1;
        let body = json!({"kind": "text", "text": number.to_string()});
        let after = after.map(|number| self.ids[number]);
        let (to, id) = (json!({"user": self.user}), self.ids[number]);
        let request = json!({"id": self.last_request, "type": "send", "to": to, "client_msg_id": id, "body": body, "after": after});
        self.raw.text(request.to_string()).await
    }

    /// Sends these without waiting, each behind the one before it. Those that are to be sent again.
    async fn send_all(&mut self, numbers: &[usize]) -> Result<Vec<usize>> {
        let first = self.last_request + 1;
        for (place, number) in numbers.iter().enumerate() {
            self.send(*number, place.checked_sub(1).map(|before| numbers[before])).await?;
        }
        let mut refused = Vec::new();
        for _ in numbers {
            let answer = self.raw.frame().await?;
            if answer["type"] == "error" {
                ensure!(answer["retryable"] == true && answer["effect"] == "none", "{answer}");
                let re = answer["re"].as_u64().context("it answers a request")?;
                refused.push(numbers[(re - first) as usize]);
            }
        }
        refused.sort_unstable();
        Ok(refused)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_keep_their_order_when_one_is_refused_among_them() -> Result<()> {
    let stage = TestStage::configured(1, 2, FEW).await?;
    let raw = login(&stage, "dora", "desk").await?;
    let ids = (0..16).map(|_| Uuid::now_v7()).collect();
    let mut notes = Notes { raw, user: "dora", ids, last_request: 1 };

    // One after the other, until one comes too early.
    let mut first = 0;
    while notes.send_all(&[first]).await?.is_empty() {
        first += 1;
    }
    // Before it has come again, nothing passes it, however much time goes by.
    for number in [first + 1, first + 2] {
        notes.send(number, Some(number - 1)).await?;
        let answer = notes.raw.frame().await?;
        ensure!(answer["name"] == "predecessor_missing" && answer["retryable"] == true, "{answer}");
    }
    let mut left: Vec<usize> = (first..notes.ids.len()).collect();
    until("all of them are there", async || {
        left = notes.send_all(&left).await?;
        Ok(left.is_empty())
    })
    .await?;
    until("they are there in their order", async || {
        notes.raw.text(json!({"id": 1, "type": "history", "conversation": "p:dora:dora"}).to_string()).await?;
        let history = notes.raw.frame().await?;
        let Some(events) = history["events"].as_array() else { return Ok(false) };
        let texts: Vec<_> = events.iter().map(|event| event["body"]["text"].clone()).collect();
        ensure!(texts == (0..16).map(|number| number.to_string()).collect::<Vec<String>>(), "{texts:?}");
        Ok(true)
    })
    .await?;

    // The Rust client does so by itself.
    let (client, _events) = stage.connect("emil", &[1]).await?;
    let to = || Target::User(user("emil"));
    let sent = join_all((0..9).map(|number| client.send_text(to(), number.to_string()))).await;
    let seqs = sent.into_iter().map(|sent| Ok(sent?.seq)).collect::<Result<Vec<_>>>()?;
    ensure!(seqs == (1..=9).collect::<Vec<_>>(), "{seqs:?}");
    Ok(())
}
