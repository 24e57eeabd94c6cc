//! An app's backend hears of what happens in its conversations, whatever happens to it and to the nodes.

use std::collections::{BTreeMap, HashMap};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, Sent};
use chat::ids::KeyId;
use chat::webhook::WebhookOff;
use chat::wire::{Body, Target};
use futures_util::future::try_join_all;
use node_control::client::AdminError;
use node_control::status::NewUser;
use node_control::webhooks::{AddWebhook, CallResult, Delivery, EventOutcome, Replay, WebhookInfo};
use serde_json::{Value, json};
use standardwebhooks::Webhook;
use tests::http::HttpBackend;
use tests::outside::{HookCall, HookReceiver, only};
use tests::{TestStage, app, until, user};

/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

/// The resource of the webhook `quiet`.
const QUIET: &str = "/v1/apps/main/webhooks/quiet";

fn id(name: &str) -> KeyId {
    KeyId::new(name).expect("it is a valid id")
}

fn wanted(name: &str, receiver: &HookReceiver, events: &[&str], texts: bool) -> AddWebhook {
    let url = format!("http://127.0.0.1:{}/chat?key=hidden", receiver.port);
    let events = events.iter().map(|kind| (*kind).to_owned()).collect();
    AddWebhook { id: id(name), url, events, texts, own_messages: false }
}

/// Of each conversation, the seqs in the order in which they came first. An event that comes again has the same id.
fn heard(calls: &[HookCall]) -> Result<BTreeMap<String, Vec<u64>>> {
    let (mut ids, mut heard): (HashMap<String, Value>, BTreeMap<String, Vec<u64>>) = Default::default();
    for call in calls {
        let event = call.body()?;
        let conversation = event["data"]["conversation"].clone();
        let seq = event["data"]["seq"].clone();
        ensure!(event["id"] == call.id, "{event}");
        let place = json!([conversation, seq]);
        match ids.insert(call.id.clone(), place.clone()) {
            Some(known) => ensure!(known == place, "an id is one event's: {known} {place}"),
            None => {
                let conversation = conversation.as_str().context("a conversation")?.to_owned();
                heard.entry(conversation).or_default().push(seq.as_u64().context("a seq")?);
            }
        }
    }
    Ok(heard)
}

/// `bob`, and the other recipients.
async fn add_users(stage: &TestStage) -> Result<()> {
    for name in ["bob", "peer-0", "peer-1", "peer-2", "peer-3", "peer-4", "peer-5"] {
        stage.cluster.admin(1)?.call(&NewUser { app: app(), user: user(name), password: None }).await?;
    }
    Ok(())
}

async fn say(client: &Client, to: &str, text: &str) -> Result<Sent> {
    Ok(client.send(Target::User(user(to)), Body::Text { text: text.to_owned() }).await?)
}

async fn webhook(stage: &TestStage, node: u64) -> Result<WebhookInfo> {
    only(&stage.cluster.admin(node)?.get::<Vec<WebhookInfo>>("/v1/apps/main/webhooks").await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_webhook_hears_of_everything_in_order_while_it_is_away_and_nodes_die() -> Result<()> {
    const PEERS: usize = 6;
    const ROUNDS: u64 = 30;
    let mut stage = TestStage::configured(3, 4, LOOPBACK).await?;
    let receiver = HookReceiver::plain(2).await?;
    let admin = stage.cluster.admin(1)?;
    let (alice, _events) = stage.connect("alice", &[1, 2, 3]).await?;
    add_users(&stage).await?;
    say(&alice, "peer-0", "nobody hears this").await?;
    let made = admin.add_webhook(&app(), &wanted("orders", &receiver, &[], true)).await?;
    let verifier = Webhook::new(&made.secret)?;
    for round in 0..ROUNDS {
        let texts: Vec<_> = (0..PEERS).map(|peer| (format!("peer-{peer}"), format!("{round}"))).collect();
        try_join_all(texts.iter().map(|(peer, text)| say(&alice, peer, text))).await?;
        match round {
            5 => receiver.say(Some("500 Internal Server Error"))?,
            8 => stage.cluster.kill(2)?,
            12 => stage.cluster.start(2)?,
            18 => stage.cluster.kill(3)?,
            22 => stage.cluster.start(3)?,
            25 => receiver.say(None)?,
            _ => {}
        }
    }
    let all = |seqs: std::ops::RangeInclusive<u64>| seqs.collect::<Vec<_>>();
    until("everything has arrived", async || {
        Ok(heard(&receiver.calls())?.values().map(Vec::len).sum::<usize>() >= PEERS * ROUNDS as usize)
    })
    .await?;
    for (conversation, seqs) in heard(&receiver.calls())? {
        let first = if conversation.contains("peer-0") { 2 } else { 1 };
        ensure!(seqs == all(first..=ROUNDS + first - 1), "{conversation}: {seqs:?}");
    }
    for call in receiver.calls() {
        let values =
            [("webhook-id", &call.id), ("webhook-timestamp", &call.timestamp), ("webhook-signature", &call.signature)];
        let mut headers = hyper::HeaderMap::new();
        for (name, value) in values {
            headers.insert(name, value.parse()?);
        }
        verifier.verify(&call.text, &headers)?;
    }
    let event = receiver.calls().last().context("a call")?.body()?;
    ensure!(event["type"] == "message.sent" && event["data"]["body"]["text"].is_string(), "{event}");
    stage.cluster.wait_all_ready(tests::DEADLINE).await?;
    until("it is up to date, as every node tells", async || {
        let known = webhook(&stage, 1).await?;
        Ok(known.waiting == 0 && known.failing_since_ms.is_none() && webhook(&stage, 3).await? == known)
    })
    .await?;
    stage.equal_digests().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_webhook_gets_what_it_wants_again_until_it_is_gone() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    let admin = stage.cluster.admin(1)?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    add_users(&stage).await?;
    admin.add_webhook(&app(), &wanted("quiet", &receiver, &["Message.*"], false)).await?;
    let tested: CallResult = admin.post(&format!("{QUIET}/test"), &()).await?;
    ensure!(tested.taken && only(&receiver.calls())?.body()?["type"] == "webhook.test", "{tested:?}");

    let sent = say(&alice, "bob", "a secret").await?;
    alice.recall(sent.conversation.clone(), sent.seq).await?;
    until("both have arrived", async || Ok(receiver.calls().len() == 3)).await?;
    let calls = receiver.calls();
    let kinds: Vec<Value> = calls.iter().map(|call| Ok(call.body()?["type"].clone())).collect::<Result<_>>()?;
    ensure!(kinds == ["webhook.test", "message.sent", "message.recalled"], "{kinds:?}");
    ensure!(calls.iter().all(|call| !String::from_utf8_lossy(&call.text).contains("a secret")), "texts are not wanted");

    let deliveries = async || admin.get::<Vec<Delivery>>(&format!("{QUIET}/deliveries")).await;
    until("both are taken", async || {
        let all = deliveries().await?;
        Ok(all.len() == 2 && all.iter().all(|delivery| delivery.state == EventOutcome::Taken))
    })
    .await?;
    let one = Replay::Event { conversation: sent.conversation, seq: sent.seq };
    let replay = format!("{QUIET}/replay");
    ensure!(admin.post::<CallResult>(&replay, &one).await?.taken);
    let again = receiver.calls().pop().context("a call")?;
    ensure!((again.id == calls[1].id) && receiver.calls().len() == 4, "{again:?}");
    admin.post::<CallResult>(&replay, &Replay::SinceMs(0)).await?;
    until("everything came again", async || Ok(receiver.calls().len() == 6)).await?;

    receiver.say(Some("410 Gone"))?;
    say(&alice, "bob", "still there?").await?;
    until("it is called no more", async || {
        Ok(webhook(&stage, 1).await?.off.is_some_and(|off| off.why == WebhookOff::Gone))
    })
    .await?;
    receiver.say(None)?;
    admin.post::<()>(&format!("{QUIET}/on"), &()).await?;
    until("it goes on where it was", async || Ok(receiver.calls().len() > 6)).await?;
    ensure!(receiver.calls()[6].body()?["data"]["seq"] == 3, "what it had is not sent again");
    admin.delete::<()>(QUIET).await?;
    ensure!(admin.get::<Vec<WebhookInfo>>("/v1/apps/main/webhooks").await?.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_host_is_called_that_the_operator_has_not_named() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let receiver = HookReceiver::plain(0).await?;
    let admin = stage.cluster.admin(1)?;
    for (name, url) in [
        ("plain", format!("http://127.0.0.1:{}/", receiver.port)),
        ("tls", format!("https://127.0.0.1:{}/", receiver.port)),
        ("name", format!("https://localhost:{}/", receiver.port)),
        ("number", format!("http://2130706433:{}/", receiver.port)),
    ] {
        let wanted = AddWebhook { id: id(name), url, events: Vec::new(), texts: false, own_messages: false };
        admin.add_webhook(&app(), &wanted).await?;
        let tested: CallResult = admin.post(&format!("/v1/apps/main/webhooks/{name}/test"), &()).await?;
        ensure!(!tested.taken && tested.answer.contains("not public"), "{name}: {tested:?}");
    }
    ensure!(receiver.calls().is_empty() && receiver.turned_away() == 0);
    for (url, events) in [
        ("ftp://a.example", "message.*"),
        ("https://ann:pw@a.example", "message.*"),
        ("https://a.example", "massage.*"),
    ] {
        let url = url.to_owned();
        let events = vec![events.to_owned()];
        let wanted = AddWebhook { id: id("bad"), url, events, texts: false, own_messages: false };
        let refused = admin.add_webhook(&app(), &wanted).await;
        ensure!(matches!(refused, Err(AdminError::Refused { .. })), "{refused:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backend_that_asks_misses_nothing_on_whichever_node() -> Result<()> {
    let mut stage = TestStage::start(3, 4).await?;
    let (alice, _events) = stage.connect("alice", &[1, 3]).await?;
    add_users(&stage).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let other = HttpBackend::of(&stage, 3).await?;
    let ask = async |backend: &HttpBackend, query: &str| {
        let answer = backend.ask("GET", &format!("/v1/events?{query}"), None).await?;
        ensure!(answer.status == 200, "{answer:?}");
        let cursor = answer.body["cursor"].as_str().context("a cursor")?.to_owned();
        Ok::<_, anyhow::Error>((answer.body["events"].as_array().context("events")?.clone(), cursor))
    };
    let (none, begin) = ask(&backend, "").await?;
    ensure!(none.is_empty());
    let waits = tokio::spawn({
        let backend = backend.clone();
        let path = format!("/v1/events?after={begin}&wait=60");
        async move { backend.ask("GET", &path, None).await }
    });
    say(&alice, "bob", "your order has shipped").await?;
    let first = waits.await??;
    ensure!(first.body["events"][0]["data"]["body"]["text"] == "your order has shipped", "{first:?}");

    for n in 0..40 {
        say(&alice, &format!("peer-{}", n % 5), &n.to_string()).await?;
    }
    stage.cluster.kill(1)?;
    let mut cursor = begin.clone();
    let mut seen = Vec::new();
    until("all are there", async || {
        let (events, next) = ask(&other, &format!("after={cursor}&wait=5&limit=7")).await?;
        ensure!(events.len() <= 7);
        cursor = next;
        seen.extend(events);
        Ok(seen.len() >= 41)
    })
    .await?;
    let mut last: HashMap<String, u64> = HashMap::new();
    for event in &seen {
        let seq = event["data"]["seq"].as_u64().context("a seq")?;
        let before = last.insert(event["data"]["conversation"].to_string(), seq).unwrap_or(0);
        ensure!(seq == before + 1, "{event}");
    }
    let (again, _) = ask(&other, &format!("after={begin}&limit=100")).await?;
    ensure!(again.len() == 41 || again.len() >= 20, "the same cursor gives the same again: {}", again.len());
    let bad = other.ask("GET", "/v1/events?after=nonsense", None).await?;
    ensure!((bad.status, bad.name()) == (400, "invalid_field"), "{bad:?}");
    Ok(())
}
