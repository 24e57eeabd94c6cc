//! What an app does not want in its conversations is refused, changed or held before anybody sees it.

use anyhow::{Context, Result, ensure};
use campanile_client::ClientEvent;
use chat::app::AppChange;
use chat::filter::FilterAction;
use chat::ids::KeyId;
use chat::staff::StaffRole;
use node_control::filters::{FilterConfig, FilterTest, FilterTested};
use node_control::staff::{AddStaff, CreatedStaff};
use serde_json::{Value, json};
use standardwebhooks::Webhook;
use tests::cli::{campanile, done};
use tests::http::HttpBackend;
use tests::outside::{HookCall, HookReceiver, only};
use tests::raw::Raw;
use tests::{TestStage, app, until, user};
use tokio::time::timeout;
use uuid::Uuid;

/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";

fn id(name: &str) -> KeyId {
    KeyId::new(name).expect("a valid id")
}

fn text(text: &str) -> Value {
    json!({ "kind": "text", "text": text })
}

async fn ask(device: &mut Raw, request: Value) -> Result<Value> {
    device.text(request.to_string()).await?;
    loop {
        let frame = device.frame().await?;
        if frame["re"] == request["id"] {
            return Ok(frame);
        }
    }
}

async fn say(device: &mut Raw, message: Uuid, text: &str) -> Result<Value> {
    let body = json!({ "kind": "text", "text": text });
    let request = json!({ "id": 9, "type": "send", "to": { "user": "bob" }, "client_msg_id": message, "body": body });
    ask(device, request).await
}

async fn texts(device: &mut Raw) -> Result<Vec<Value>> {
    let answer = ask(device, json!({ "id": 10, "type": "history", "conversation": "p:alice:bob", "after": 0 })).await?;
    let events = answer["events"].as_array().cloned().unwrap_or_default();
    Ok(events.iter().map(|event| event["body"]["text"].clone()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn words_are_masked_links_held_and_moderators_have_a_list() -> Result<()> {
    let mut stage = TestStage::configured(2, 2, LOOPBACK).await?;
    let admin = stage.cluster.admin(1)?;
    let links = FilterConfig::Links { allowed: vec!["shop.example".to_owned()], action: FilterAction::Hold };
    admin.set_filter(&app(), &id("links"), &links).await?;
    let words = FilterConfig::Words { words: vec!["spam".to_owned()], action: FilterAction::Mask };
    admin.set_filter(&app(), &id("words"), &words).await?;
    let text = "Spam at https://shop.example".to_owned();
    let tested: FilterTested = admin.post("/v1/apps/main/filters", &FilterTest { text }).await?;
    ensure!(tested.action == FilterAction::Mask && tested.text == "**** at https://shop.example", "{tested:?}");

    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    let mut alice = stage.logged_in("alice", "phone", 2).await?;
    // Other nodes hear of it within a second: of the filter that was set last, and so of both.
    until("words are masked everywhere", async || {
        ensure!(say(&mut alice, Uuid::now_v7(), "no SPAM here").await?["type"] == "ack");
        Ok(texts(&mut bob).await?.last() == Some(&json!("no **** here")))
    })
    .await?;
    let before = texts(&mut bob).await?.len();
    let held = Uuid::now_v7();
    let answer = say(&mut alice, held, "look: evil.example/x").await?;
    ensure!(answer["name"] == "held_for_review", "{answer}");
    ensure!(say(&mut alice, held, "look: evil.example/x").await?["name"] == "held_for_review", "again the same");
    ensure!(say(&mut alice, Uuid::now_v7(), "still there?").await?["type"] == "ack", "what comes after is sent");
    ensure!(texts(&mut bob).await?.len() == before + 1, "no user sees it");
    let report = json!({ "id": 3, "type": "report", "conversation": "p:alice:bob", "seq": 1, "text": "rude" });
    ensure!(ask(&mut bob, report).await?["type"] == "ack");

    let backend = HttpBackend::of(&stage, 1).await?;
    let listed = backend.get("/v1/reviews").await?;
    let reviews = listed["reviews"].as_array().cloned().unwrap_or_default();
    let kinds: Vec<&Value> = reviews.iter().map(|review| &review["kind"]).collect();
    ensure!(kinds == ["held", "reported"] && reviews[0]["body"]["text"] == "look: evil.example/x", "{listed}");
    ensure!(reviews[1]["by"] == "bob" && reviews[1]["text"] == "rude" && reviews[1]["author"] == "alice", "{listed}");
    let path = |review: &Value| format!("/v1/reviews/{}", review["id"].as_str().unwrap_or_default());
    let sent = backend.done("POST", &format!("{}/approve", path(&reviews[0])), None).await?;
    ensure!(sent["seq"] == before as u64 + 2, "{sent}");
    backend.done("DELETE", &path(&reviews[1]), None).await?;
    ensure!(backend.get("/v1/reviews").await?["reviews"] == json!([]));
    ensure!(texts(&mut bob).await?.last() == Some(&json!("look: evil.example/x")));
    ensure!(say(&mut alice, held, "look: evil.example/x").await?["seq"] == sent["seq"], "it was sent");
    stage.equal_digests().await
}

fn verdicts(call: &HookCall) -> (&'static str, &'static str) {
    let text = String::from_utf8_lossy(&call.text);
    let answer = match () {
        () if text.contains("price") => r#"{"action": "refuse", "reason": "No prices here, please."}"#,
        () if text.contains("hello") => r#"{"action": "change", "body": {"kind": "text", "text": "HELLO"}}"#,
        () if text.contains("nonsense") => "?",
        () => "",
    };
    ("200 OK", answer)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_apps_backend_has_its_say_before_a_message() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    let admin = stage.cluster.admin(1)?;
    receiver.answer_with(verdicts)?;
    let url = format!("http://127.0.0.1:{}/check", receiver.port);
    let hook = FilterConfig::Hook { url: url.clone(), timeout_ms: 2_000, action: FilterAction::Refuse };
    let made = admin.set_filter(&app(), &id("hook"), &hook).await?;
    ensure!(admin.set_filter(&app(), &id("hook"), &hook).await?.secret.is_none(), "it keeps its secret");
    admin.call(&node_control::status::NewUser { app: app(), user: user("bob"), password: None }).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;

    let refused = say(&mut alice, Uuid::now_v7(), "my price is 5").await?;
    ensure!(refused["name"] == "message_refused" && refused["message"] == "No prices here, please.", "{refused}");
    let call = only(&receiver.calls())?;
    Webhook::new(made.secret.as_deref().map_or("", String::as_str))?.verify(&call.text, &call.signed_headers()?)?;
    ensure!(call.body()?["data"]["body"] == text("my price is 5"), "{call:?}");

    ensure!(say(&mut alice, Uuid::now_v7(), "oh, hello").await?["type"] == "ack");
    ensure!(say(&mut alice, Uuid::now_v7(), "fine").await?["type"] == "ack");
    let open = FilterConfig::Hook { url, timeout_ms: 2_000, action: FilterAction::Allow };
    receiver.say(Some("500 Internal Server Error"))?;
    admin.set_filter(&app(), &id("hook"), &open).await?;
    ensure!(say(&mut alice, Uuid::now_v7(), "open now").await?["type"] == "ack");
    ensure!(texts(&mut alice).await? == ["HELLO", "fine", "open now"].map(|text| json!(text)), "nothing else is kept");
    admin.delete::<()>("/v1/apps/main/filters/hook").await?;
    let asked = receiver.turned_away();
    ensure!(say(&mut alice, Uuid::now_v7(), "free").await?["type"] == "ack");
    ensure!(receiver.turned_away() == asked);
    Ok(())
}

/// Only the app `main` may call receivers on this machine, and a conversation takes two messages at once.
const NARROW: &str =
    "\n[rates]\nmessages_per_conversation = 1\n\n[[outbound.apps]]\nid = \"main\"\nprivate = [\"127.0.0.0/8\"]\n";

/// Staff tries to have the app's messages sent to `url`. Only the app's admin succeeds.
async fn set_hook_as_staff(stage: &TestStage, url: &str) -> Result<()> {
    let root = stage.cluster.admin(1)?;
    let hook = json!({ "kind": "hook", "url": url, "timeout_ms": 3_000, "action": "refuse" });
    for (role, status) in [(StaffRole::Security, 403), (StaffRole::Operator, 403), (StaffRole::AppAdmin, 200)] {
        let of_app = (role == StaffRole::AppAdmin).then(app);
        let wanted = AddStaff { name: id(role.name()), roles: [role].into(), of_app, lifetime_ms: 3_600_000 };
        let created: CreatedStaff = root.post("/v1/staff", &wanted).await?;
        let staff = HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), &created.token)?;
        let answer = staff.ask("PUT", "/v1/apps/main/filters/hook", Some(hook.clone())).await?;
        ensure!(answer.status == status, "{role}: {answer:?}");
        if role == StaffRole::Operator {
            let webhook = json!({ "id": "copies", "url": url, "texts": true });
            let answer = staff.ask("POST", "/v1/apps/main/webhooks", Some(webhook)).await?;
            ensure!((answer.status, answer.name()) == (403, "forbidden"), "{answer:?}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn words_apply_to_all_that_others_read_and_hooks_only_hear_of_those_who_may_write() -> Result<()> {
    let mut stage = TestStage::configured(1, 2, NARROW).await?;
    let receiver = HookReceiver::plain(0).await?;
    receiver.answer_with(verdicts)?;
    set_hook_as_staff(&stage, &format!("http://127.0.0.1:{}/check", receiver.port)).await?;
    let words = FilterConfig::Words { words: vec!["spam".to_owned()], action: FilterAction::Refuse };
    stage.cluster.admin(1)?.set_filter(&app(), &id("words"), &words).await?;
    let mut bob = stage.logged_in("bob", "phone", 1).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;

    // A message does not have to wait for the answer to the request that makes its author a member.
    let group = Uuid::now_v7();
    let to = json!({ "group": group });
    let send =
        |body: Value| json!({ "id": 2, "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body });
    let create = |group: Uuid, name: &str| json!({ "id": 1, "type": "create_group", "group": group, "name": name, "members": [] });
    alice.text(create(group, "Team").to_string()).await?;
    let answer = ask(&mut alice, send(text("first"))).await?;
    ensure!(answer["type"] == "ack", "{answer}");
    let asked = receiver.calls().len();
    ensure!(asked > 0, "the hook is in the app's own network");

    for said in ["let me in", "spam"] {
        let answer = ask(&mut bob, send(text(said))).await?;
        ensure!(answer["name"] == "not_a_member", "{answer}");
    }
    let refused = [
        send(json!({ "kind": "custom", "data": { "title": "spam" } })),
        create(Uuid::now_v7(), "spam"),
        json!({ "id": 3, "type": "change_group", "group": group, "change": { "name": "spam" } }),
        json!({ "id": 4, "type": "set_nickname", "group": group, "nickname": "spam" }),
        json!({ "id": 5, "type": "ask_contact", "user": "bob", "text": "spam" }),
        json!({ "id": 6, "type": "set_profile", "profile": { "name": "spam", "avatar": "", "fields": {} } }),
        json!({ "id": 7, "type": "stream", "to": to, "client_msg_id": Uuid::now_v7(), "offset": 0, "text": "spam" }),
    ];
    for request in refused {
        let answer = ask(&mut alice, request.clone()).await?;
        ensure!(answer["name"] == "message_refused", "{request}: {answer}");
    }
    ensure!(receiver.calls().len() == asked, "{:?}", receiver.calls().last());

    // Refused messages count, and those above the rate cause no call.
    let mut refusals = 0;
    loop {
        let answer = say(&mut alice, Uuid::now_v7(), "my price").await?;
        if answer["name"] == "rate_limited" {
            break;
        }
        refusals += 1;
        ensure!(answer["name"] == "message_refused" && refusals < 50, "{answer}");
    }
    ensure!(receiver.calls().len() == asked + refusals, "{refusals} were refused");

    // The filters apply from the first message after a start.
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_all_ready(tests::DEADLINE).await?;
    let answer = say(&mut stage.logged_in("alice", "phone", 1).await?, Uuid::now_v7(), "spam").await?;
    ensure!(answer["name"] == "message_refused", "{answer}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_that_jumps_or_has_two_writers_completes_no_refused_word() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let words = FilterConfig::Words { words: vec!["spam".to_owned()], action: FilterAction::Refuse };
    stage.cluster.admin(1)?.set_filter(&app(), &id("words"), &words).await?;
    let (_bob, mut events) = stage.connect("bob", &[1]).await?;
    let mut next = async || timeout(tests::DEADLINE, events.next()).await?.context("bob is connected");
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    // From the first message on, bob follows the conversation.
    ensure!(say(&mut alice, Uuid::now_v7(), "hi").await?["type"] == "ack");
    while !matches!(next().await?, ClientEvent::Event(_)) {}
    let mut laptop = stage.logged_in("alice", "laptop", 1).await?;
    let write = async |device: &mut Raw, message: Uuid, offset: u64, text: &str| {
        let to = json!({ "user": "bob" });
        let part =
            json!({ "id": 7, "type": "stream", "to": to, "client_msg_id": message, "offset": offset, "text": text });
        let answer = ask(device, part).await?;
        ensure!(answer["type"] == "done", "{answer}");
        Ok(())
    };
    // A part of the greatest length is sent without delay.
    let long = |start: &str| format!("{start} {}", "x".repeat(chat::limits::STREAM_BYTES - start.len() - 1));
    let message = Uuid::now_v7();
    write(&mut alice, message, 0, "spy").await?;
    write(&mut alice, message, 2, &long("am")).await?;
    write(&mut alice, Uuid::now_v7(), u64::MAX, "far away").await?;
    // Each connection writes a harmless word under one id.
    let message = Uuid::now_v7();
    write(&mut alice, message, 0, "sp").await?;
    write(&mut laptop, message, 0, "te").await?;
    write(&mut laptop, message, 2, &long("am")).await?;
    write(&mut alice, message, 2, &long("ot")).await?;
    write(&mut alice, Uuid::now_v7(), 0, "the end").await?;
    let mut seen = Vec::new();
    while seen.last().is_none_or(|text| text != "the end") {
        if let ClientEvent::Stream { text, .. } = next().await? {
            seen.push(text);
        }
    }
    ensure!(seen == ["spy", "sp", long("ot").as_str(), "the end"], "{seen:?}");
    Ok(())
}

/// Nothing was done, and the client repeats the message.
fn waits(answer: &Value) -> bool {
    (&answer["name"], &answer["retryable"], &answer["effect"]) == (&json!("unavailable"), &json!(true), &json!("none"))
        && answer["retry_after_ms"] == 2_000
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_wait_while_the_backend_that_judges_them_is_away() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    receiver.answer_with(verdicts)?;
    let config = stage.config_file(1);
    let url = format!("http://127.0.0.1:{}/check", receiver.port);
    let judged = async |silent: &str| {
        done(&["filter", "hook", "--config", &config, "main", "judge", &url, "--silent", silent]).await
    };
    let tested = async || campanile(&["filter", "test", "--config", &config, "main", "are you there?"]).await;
    judged("refuse").await?;
    stage
        .cluster
        .admin(1)?
        .call(&node_control::status::NewUser { app: app(), user: user("bob"), password: None })
        .await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let first = say(&mut alice, Uuid::now_v7(), "fine").await?;

    // The backend is deployed anew.
    receiver.say(Some("502 Bad Gateway"))?;
    let message = Uuid::now_v7();
    let refused = say(&mut alice, message, "are you there?").await?;
    ensure!(waits(&refused), "{refused}");
    let backend = HttpBackend::of(&stage, 1).await?;
    let by_api =
        json!({ "from": "alice", "to": { "user": "bob" }, "client_msg_id": message, "body": text("are you there?") });
    let refused = backend.ask("POST", "/v1/messages", Some(by_api)).await?;
    ensure!(refused.status == 503 && refused.retry_after == Some(2) && waits(&refused.body), "{refused:?}");
    let told = tested().await?;
    ensure!(told.out == "refuse\n" && told.err.contains("did not decide: the backend answers 502"), "{told:?}");
    ensure!(told.err.contains("the senders' clients repeat them"), "{told:?}");

    judged("hold").await?;
    ensure!(say(&mut alice, Uuid::now_v7(), "held").await?["name"] == "held_for_review");
    let edit = json!({
        "id": 8, "type": "edit", "conversation": "p:alice:bob", "seq": first["seq"], "client_msg_id": Uuid::now_v7(), "body": text("better"),
    });
    let refused = ask(&mut alice, edit.clone()).await?;
    ensure!(waits(&refused), "an edit cannot be held: {refused}");
    ensure!(tested().await?.err.contains("held for review"));
    judged("allow").await?;
    ensure!(tested().await?.err.contains("sent unchecked"));

    // It is back, and decides again.
    judged("refuse").await?;
    receiver.say(None)?;
    ensure!(tested().await?.err.is_empty());
    ensure!(say(&mut alice, message, "are you there?").await?["type"] == "ack");
    ensure!(ask(&mut alice, edit).await?["type"] == "ack");

    // It fails at one message only: the author can go on.
    let message = Uuid::now_v7();
    let mut answers = Vec::new();
    while answers.last().is_none_or(waits) {
        ensure!(answers.len() < 20, "{answers:?}");
        ensure!(say(&mut alice, Uuid::now_v7(), "and this?").await?["type"] == "ack");
        answers.push(say(&mut alice, message, "nonsense").await?);
    }
    let last = answers.last().context("an answer")?;
    ensure!(last["name"] == "message_refused" && last["message"] == "the app could not check this message", "{last}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_write_to_the_app_first_if_it_wants_that() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut write = async || {
        let id = Uuid::now_v7();
        let body = text("where is my order?");
        let to = json!({ "user": "system" });
        ask(&mut alice, json!({ "id": 2, "type": "send", "to": to, "client_msg_id": id, "body": body })).await
    };
    ensure!(write().await?["name"] == "user_not_found");
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::Inbox(true)]).await?;
    ensure!(write().await?["type"] == "ack");
    let backend = HttpBackend::of(&stage, 1).await?;
    let answer = json!({ "from": "system", "to": { "user": "alice" }, "client_msg_id": Uuid::now_v7(), "body": text("on its way") });
    ensure!(backend.done("POST", "/v1/messages", Some(answer)).await?["seq"] == 2);
    Ok(())
}
