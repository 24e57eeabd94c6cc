//! How long a backend waits: for a large import, and for the first call after its receiver was away.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use chat::ids::KeyId;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::webhooks::AddWebhook;
use serde_json::{Value, json};
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::{TestStage, app, sized, until};
use uuid::Uuid;

const CONVERSATIONS: usize = 50;
/// As the manual advises: lists of 100, four at once.
const LIST: usize = 100;
const PARALLEL: usize = 4;

async fn import(backend: &HttpBackend, count: usize) -> Result<()> {
    let users: Vec<Value> =
        (0..count).map(|n| json!({ "user": format!("user{n}"), "name": format!("User {n}") })).collect();
    let import = |list: &[Value]| backend.done("POST", "/v1/users/import", Some(json!({ "users": list })));
    let begun = Instant::now();
    let answers: Vec<Value> = stream::iter(users.chunks(LIST)).map(import).buffered(PARALLEL).try_collect().await?;
    let took = begun.elapsed();
    let results: Vec<_> = answers.iter().filter_map(|answer| answer["results"].as_array()).flatten().collect();
    ensure!(results.len() == count && results.iter().all(|result| result["problem"].is_null()));
    figure(format!("{count} users without passwords are imported"), format!("{took:.1?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_is_whole_and_a_receiver_that_was_away_gets_every_conversation() -> Result<()> {
    let receiver = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 4, &receiver.settings()).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    import(&backend, sized(300, 10_000)).await?;

    let url = format!("http://127.0.0.1:{}/", receiver.port);
    let webhook = AddWebhook { id: KeyId::new("all")?, url, events: Vec::new(), texts: false, own_messages: true };
    stage.cluster.admin(1)?.add_webhook(&app(), &webhook).await?;
    receiver.say(Some("502 Bad Gateway"))?;
    for n in 0..CONVERSATIONS {
        let body = json!({ "kind": "text", "text": "hello" });
        let to = json!({ "user": format!("user{n}") });
        let message = json!({ "from": "system", "to": to, "client_msg_id": Uuid::now_v7(), "body": body });
        backend.done("POST", "/v1/messages", Some(message)).await?;
    }
    until("the receiver is called", async || Ok(receiver.turned_away() > 0)).await?;
    let away = Instant::now();
    until("the receiver has restarted", async || Ok(away.elapsed() >= Duration::from_secs(3))).await?;
    receiver.say(None)?;
    let back = Instant::now();
    until("the first call comes", async || Ok(!receiver.calls().is_empty())).await?;
    let first = back.elapsed();
    until("every conversation has come", async || {
        let conversations =
            receiver.calls().into_iter().map(|call| Ok(call.body()?["data"]["conversation"].to_string()));
        Ok(conversations.collect::<Result<BTreeSet<_>>>()?.len() == CONVERSATIONS)
    })
    .await?;
    let what = format!("a receiver is back after 3 s, with {CONVERSATIONS} conversations waiting");
    figure(what, format!("first call after {first:.1?}, all after {:.1?}", back.elapsed()))
}
