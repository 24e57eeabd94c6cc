//! A user whose app is closed is told of messages: once a conversation, until they are read.

use anyhow::{Context, Result, ensure};
use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::rsa::{KeyPair, KeySize};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::Client;
use chat::ids::ClientMsgId;
use chat::wire::{Body, DueTime, Target};
use node_base::clock::unix_ms;
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use standardwebhooks::Webhook;
use tests::cli::done;
use tests::http::HttpBackend;
use tests::outside::{HookCall, HookReceiver, only};
use tests::raw::Raw;
use tests::{TestStage, app, until, user};
use uuid::Uuid;

/// Carriers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";
/// RFC 8291, section 5.
const KEYS: [&str; 2] = [
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
    "BTBZMqHH6r4Tts7J_aSIgg",
];

async fn say(client: &Client, to: &str, text: &str) -> Result<u64> {
    Ok(client.send(Target::User(user(to)), Body::Text { text: text.to_owned() }).await?.seq)
}

/// A device registers, and its app is closed.
async fn register(stage: &TestStage, name: &str, device: &str, push: Value) -> Result<()> {
    let mut phone = stage.logged_in(name, device, 1).await?;
    let answer = ask(&mut phone, json!({ "id": 2, "type": "set_push", "push": push })).await?;
    ensure!(answer["type"] == "done", "{answer}");
    Ok(())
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

fn browser(service: &HookReceiver, name: &str) -> Value {
    let endpoint = format!("http://127.0.0.1:{}/{name}", service.port);
    json!({ "carrier": "web", "token": endpoint, "keys": { "p256dh": KEYS[0], "auth": KEYS[1] } })
}

fn topics(calls: &[HookCall]) -> Vec<(&str, &str)> {
    calls.iter().map(|call| (call.header("topic"), call.header("urgency"))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_reaches_no_private_network_that_is_named_for_webhooks() -> Result<()> {
    let stage = TestStage::configured(1, 1, LOOPBACK).await?;
    let service = HookReceiver::plain(0).await?;
    let admin = stage.cluster.admin(1)?;
    admin.set_push(&app(), &PushCredentials::Web { contact: "mailto:ops@example.org".to_owned(), key: None }).await?;
    register(&stage, "bob", "laptop", browser(&service, "inside")).await?;
    let tested = admin.test_push(&app(), &user("bob")).await?;
    let answers: Vec<&str> = tested.iter().map(|one| one.answer.as_str()).collect();
    ensure!(answers.len() == 1 && service.calls().is_empty(), "{answers:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_away_is_told_once_a_conversation_until_it_is_read() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let mut stage = TestStage::configured(2, 2, &service.settings()).await?;
    let admin = stage.cluster.admin(2)?;
    let web = PushCredentials::Web { contact: "mailto:ops@example.org".to_owned(), key: None };
    let key = admin.set_push(&app(), &web).await?.web_key.context("a key for browsers")?;
    ensure!(admin.set_push(&app(), &web).await?.web_key.as_ref() == Some(&key), "a repetition keeps the key");
    register(&stage, "bob", "phone", browser(&service, "phone")).await?;
    // Devices choose their push service, but not in the networks that operators name for webhooks.
    let stranger = HookReceiver::plain(0).await?;
    register(&stage, "dave", "phone", browser(&stranger, "phone")).await?;
    let tested = only(&admin.test_push(&app(), &user("dave")).await?)?;
    ensure!(!tested.taken && tested.answer.contains("not public") && stranger.calls().is_empty(), "{tested:?}");
    let (alice, _events) = stage.connect("alice", &[2]).await?;
    let (carol, _others) = stage.connect("carol", &[1]).await?;

    say(&alice, "bob", "a secret").await?;
    until("the push service is called", async || Ok(service.calls().len() == 1)).await?;
    let told = only(&service.calls())?;
    ensure!(told.head.starts_with("POST /phone ") && told.header("content-encoding") == "aes128gcm", "{}", told.head);
    ensure!(told.header("authorization").ends_with(&format!(", k={key}")), "{}", told.head);
    let seq = say(&alice, "bob", "and another").await?;
    until("it is told again", async || Ok(service.calls().len() == 2)).await?;

    let mut laptop = stage.logged_in("bob", "laptop", 1).await?;
    let read = json!({ "id": 2, "type": "read", "conversation": "p:alice:bob", "seq": seq });
    ensure!(ask(&mut laptop, read).await?["type"] == "ack");
    // The browser is not told: each push has to show something.
    let topic = told.header("topic");

    // What is read on another device at once is not told at all: what another user says later is.
    let seq = say(&alice, "bob", "look at this").await?;
    let read = json!({ "id": 3, "type": "read", "conversation": "p:alice:bob", "seq": seq });
    ensure!(ask(&mut laptop, read).await?["type"] == "ack");
    say(&carol, "bob", "hello?").await?;
    until("what is not read is told", async || Ok(service.calls().len() > 2)).await?;
    let calls = service.calls();
    ensure!(topics(&calls[..2]) == [(topic, "high"), (topic, "high")], "{:?}", topics(&calls));
    ensure!(calls.len() == 3 && calls[2].header("topic") != topic, "{:?}", topics(&calls));

    service.say(Some("410 Gone"))?;
    say(&carol, "bob", "where are you?").await?;
    until("a device that is gone is forgotten", async || Ok(admin.test_push(&app(), &user("bob")).await?.is_empty()))
        .await?;
    stage.equal_digests().await
}

/// The notifications of one device, without what is another one each time.
fn sent_to(calls: &[HookCall], device: &str) -> Result<Vec<Value>> {
    let bodies = calls.iter().map(HookCall::body).collect::<Result<Vec<_>>>()?;
    Ok(bodies.into_iter().filter(|body| body["data"]["token"] == device).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_apps_backend_writes_notifications_itself() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    let config = stage.config_file(1);
    let url = format!("http://127.0.0.1:{}/push", receiver.port);
    let made = done(&["push", "backend", "--config", &config, "main", &url, "--json"]).await?;
    let made: Value = serde_json::from_str(&made)?;
    let keys = json!({ "p256dh": KEYS[0], "auth": KEYS[1] });
    register(&stage, "bob", "watch", json!({ "carrier": "backend", "token": "watch" })).await?;
    register(&stage, "bob", "phone", json!({ "carrier": "backend", "token": "phone", "keys": keys })).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    backend.done("PUT", "/v1/users/alice/profile", Some(json!({ "name": "Alice" }))).await?;

    say(&alice, "bob", "a secret").await?;
    until("both devices are told", async || Ok(receiver.calls().len() == 2)).await?;
    let watch = only(&sent_to(&receiver.calls(), "watch")?)?;
    ensure!(watch["type"] == "push.message" && watch["data"]["badge"] == 1, "{watch}");
    ensure!(watch["data"].get("content").is_none(), "texts are not wanted: {watch}");

    done(&["push", "texts", "--config", &config, "main", "on"]).await?;
    let seq = say(&alice, "bob", "**hello**").await?;
    until("both devices are told", async || Ok(receiver.calls().len() == 4)).await?;
    let calls = receiver.calls();
    let watch = sent_to(&calls, "watch")?.pop().context("a notification")?;
    let content = json!({
        "type": "message", "conversation": "p:alice:bob", "seq": seq, "from": "alice", "name": "Alice", "badge": 1, "text": "hello",
    });
    ensure!(watch["data"]["content"] == content && watch["data"]["sealed"] == "", "{watch}");
    let phone = sent_to(&calls, "phone")?.pop().context("a notification")?;
    ensure!(phone["data"].get("content").is_none() && phone["data"]["sealed"] != "", "the phone decrypts it: {phone}");

    let mut laptop = stage.logged_in("bob", "laptop", 1).await?;
    let read = json!({ "id": 2, "type": "read", "conversation": "p:alice:bob", "seq": seq });
    ensure!(ask(&mut laptop, read).await?["type"] == "ack");
    until("both are taken back", async || Ok(receiver.calls().len() == 6)).await?;
    let read = sent_to(&receiver.calls(), "watch")?.pop().context("a notification")?;
    ensure!(read["type"] == "push.read" && read["data"]["topic"] == watch["data"]["topic"], "{read}");
    let verifier = Webhook::new(made["secret"].as_str().unwrap_or_default())?;
    for call in receiver.calls() {
        verifier.verify(&call.text, &call.signed_headers()?)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restricted_message_changes_no_notification_of_other_members() -> Result<()> {
    let mut stage = TestStage::configured(1, 1, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    let config = stage.config_file(1);
    done(&["push", "backend", "--config", &config, "main", &format!("http://127.0.0.1:{}/push", receiver.port)])
        .await?;
    done(&["push", "texts", "--config", &config, "main", "on"]).await?;
    for name in ["nurse", "patient"] {
        register(&stage, name, "phone", json!({ "carrier": "backend", "token": name })).await?;
    }
    let group = Uuid::now_v7();
    let mut doctor = stage.logged_in("doctor", "desk", 1).await?;
    let create =
        json!({ "id": 2, "type": "create_group", "group": group, "name": "Ward", "members": ["nurse", "patient"] });
    ensure!(ask(&mut doctor, create).await?["type"] == "ack");
    let message = |id: u64, text: &str, only_to: Value| {
        let body = json!({ "kind": "text", "text": text });
        json!({ "id": id, "type": "send", "to": { "group": group }, "client_msg_id": Uuid::now_v7(), "body": body, "only_to": only_to })
    };
    let texts = |name| {
        let calls = sent_to(&receiver.calls(), name)?;
        anyhow::Ok(calls.iter().map(|call| call["data"]["content"]["text"].clone()).collect::<Vec<_>>())
    };

    // Both are in one entry of the feed.
    doctor.text(message(3, "public", Value::Null).to_string()).await?;
    let seq = ask(&mut doctor, message(4, "note", json!(["nurse"]))).await?["seq"].take();
    until("both are notified", async || Ok(texts("nurse")?.contains(&json!("note")) && !texts("patient")?.is_empty()))
        .await?;
    for call in [sent_to(&receiver.calls(), "nurse")?, sent_to(&receiver.calls(), "patient")?].concat() {
        let content = &call["data"]["content"];
        ensure!(content["restricted"] == json!((content["seq"] == seq).then_some(true)), "{content}");
    }

    // After a restart, the node does not know whom it has notified.
    let read = json!({ "id": 2, "type": "read", "conversation": format!("g:{group}"), "seq": seq.as_u64().map(|seq| seq - 1) });
    ensure!(ask(&mut stage.logged_in("patient", "desk", 1).await?, read).await?["type"] == "ack");
    until("the notification is taken back", async || Ok(texts("patient")?.len() == 2)).await?;
    ensure!(stage.cluster.stop(1, tests::DEADLINE).await?);
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, tests::DEADLINE).await?;
    let mut doctor = stage.logged_in("doctor", "desk", 1).await?;
    ask(&mut doctor, json!({ "id": 2, "type": "recall", "conversation": format!("g:{group}"), "seq": seq })).await?;
    let last = ask(&mut doctor, message(3, "last", Value::Null)).await?["seq"].take();
    until("the last message is notified", async || Ok(texts("patient")?.contains(&json!("last")))).await?;
    let calls = sent_to(&receiver.calls(), "patient")?;
    ensure!(calls.iter().all(|call| call["data"]["content"]["seq"] != seq), "{}", json!(calls));

    // With nothing else unread, the recall itself is shown.
    let read = json!({ "id": 2, "type": "read", "conversation": format!("g:{group}"), "seq": last });
    ask(&mut stage.logged_in("nurse", "desk", 1).await?, read).await?;
    let seq = ask(&mut doctor, message(4, "second note", json!(["nurse"]))).await?["seq"].take();
    until("the nurse is notified", async || Ok(texts("nurse")?.contains(&json!("second note")))).await?;
    ask(&mut doctor, json!({ "id": 5, "type": "recall", "conversation": format!("g:{group}"), "seq": seq })).await?;
    let recall = || {
        let mut contents = sent_to(&receiver.calls(), "nurse")?.into_iter().map(|mut it| it["data"]["content"].take());
        anyhow::Ok(contents.find(|content| content["type"] == "recalled" && content["seq"] == seq))
    };
    until("the recall is notified", async || Ok(recall()?.is_some())).await?;
    ensure!(recall()?.is_some_and(|content| content["restricted"] == true));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_reminder_notifies_with_its_note_although_the_app_is_muted() -> Result<()> {
    let stage = TestStage::configured(1, 1, LOOPBACK).await?;
    let receiver = HookReceiver::plain(0).await?;
    let config = stage.config_file(1);
    let url = format!("http://127.0.0.1:{}/push", receiver.port);
    done(&["push", "backend", "--config", &config, "main", &url]).await?;
    done(&["push", "texts", "--config", &config, "main", "on"]).await?;
    register(&stage, "bob", "watch", json!({ "carrier": "backend", "token": "watch" })).await?;
    let body = json!({ "kind": "text", "text": "Sale!" });
    let sale = json!({ "to": { "user": "bob" }, "body": body, "when": { "at_ms": unix_ms() } });
    let path = format!("/v1/users/system/scheduled/{}", Uuid::now_v7());
    HttpBackend::of(&stage, 1).await?.done("PUT", &path, Some(sale)).await?;
    until("the sale is told", async || Ok(receiver.calls().len() == 1)).await?;

    let mut laptop = stage.logged_in("bob", "laptop", 1).await?;
    let mute =
        json!({ "id": 2, "type": "mark", "conversation": "p:bob:system", "muted_until_ms": unix_ms() + 3_600_000 });
    ensure!(ask(&mut laptop, mute).await?["type"] == "done");
    let (bob, _events) = stage.connect("bob", &[1]).await?;
    let list = bob.send_text(Target::User(user("bob")), "Eggs").await?;
    for note in ["bake", "buy"] {
        let id = ClientMsgId(Uuid::now_v7());
        bob.remind(id, DueTime::at(unix_ms()), list.conversation.clone(), list.seq, note).await?;
    }
    until("both reminders are told", async || Ok(receiver.calls().len() == 3)).await?;
    let told = sent_to(&receiver.calls(), "watch")?;
    for text in ["⏰ Reminder: bake", "⏰ Reminder: buy"] {
        let reminder = told.iter().find(|call| call["data"]["content"]["text"] == text).context(text)?;
        let same_topic = told.iter().filter(|call| call["data"]["topic"] == reminder["data"]["topic"]);
        ensure!(same_topic.count() == 1, "{told:?}");
    }
    Ok(())
}

fn pem(der: &[u8]) -> String {
    format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n", STANDARD.encode(der))
}

/// As Apple and Google document their answers.
fn answers(call: &HookCall) -> (&'static str, &'static str) {
    let path = call.head.split(' ').nth(1).unwrap_or_default();
    let text = String::from_utf8_lossy(&call.text);
    let is_to = |token: &str| path.ends_with(token) || text.contains(&format!("\"token\":\"{token}\""));
    match path {
        "/token" => ("200 OK", r#"{"access_token": "ya29.a", "expires_in": 3599, "token_type": "Bearer"}"#),
        path if path.contains("/3/device/") => match () {
            () if is_to("xcode") && !path.contains("sandbox") => ("400 Bad Request", r#"{"reason": "BadDeviceToken"}"#),
            () if is_to("gone") => ("410 Gone", r#"{"reason": "Unregistered", "timestamp": 1766400000000}"#),
            () if is_to("bad") => ("400 Bad Request", r#"{"reason": "BadDeviceToken"}"#),
            () if is_to("busy") => ("429 Too Many Requests", r#"{"reason": "TooManyRequests"}"#),
            () if is_to("large") => ("413 Payload Too Large", r#"{"reason": "PayloadTooLarge"}"#),
            () => ("200 OK", ""),
        },
        _ if is_to("gone") => (
            "404 Not Found",
            r#"{"error": {"code": 404, "message": "Requested entity was not found.", "status": "NOT_FOUND", "details":
                [{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": "UNREGISTERED"}]}}"#,
        ),
        _ if is_to("bad") => (
            "400 Bad Request",
            r#"{"error": {"code": 400, "message": "The registration token is not valid.", "status": "INVALID_ARGUMENT", "details":
                [{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": "INVALID_ARGUMENT"}]}}"#,
        ),
        _ if is_to("busy") => ("503 Service Unavailable", r#"{"error": {"code": 503, "status": "UNAVAILABLE"}}"#),
        _ => ("200 OK", r#"{"name": "projects/p/messages/1"}"#),
    }
}

async fn stand_in_for_apple_and_google(stage: &TestStage, service: &HookReceiver) -> Result<()> {
    let admin = stage.cluster.admin(1)?;
    service.answer_with(answers)?;
    let server = format!("http://127.0.0.1:{}", service.port);
    let random = aws_lc_rs::rand::SystemRandom::new();
    let ec = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random)?;
    let rsa: Pkcs8V1Der<'_> = KeyPair::generate(KeySize::Rsa2048)?.as_der()?;
    let topic = "org.example.chat".to_owned();
    let team = "TEAM".to_owned();
    let key_id = "KEY".to_owned();
    let apns = PushCredentials::Apns {
        topic,
        team,
        key_id,
        key: pem(ec.as_ref()),
        server: format!("{server}/api.push.apple.com"),
    };
    admin.set_push(&app(), &apns).await?;
    let fcm = PushCredentials::Fcm {
        project_id: "p".to_owned(),
        client_email: "chat@p.iam.gserviceaccount.com".to_owned(),
        private_key: pem(rsa.as_ref()),
        token_uri: format!("{server}/token"),
        server,
    };
    admin.set_push(&app(), &fcm).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn apple_and_google_are_told_as_they_document_it() -> Result<()> {
    let stage = TestStage::configured(1, 2, LOOPBACK).await?;
    let service = HookReceiver::plain(0).await?;
    let admin = stage.cluster.admin(1)?;
    stand_in_for_apple_and_google(&stage, &service).await?;
    for (carrier, tokens) in
        [("apns", &["good", "gone", "bad", "busy", "large", "xcode"][..]), ("fcm", &["good", "gone", "bad", "busy"])]
    {
        for token in tokens {
            register(&stage, "bob", &format!("{carrier}-{token}"), json!({ "carrier": carrier, "token": token }))
                .await?;
        }
    }
    let tested = admin.test_push(&app(), &user("bob")).await?;
    let port = format!(":{}", service.port);
    let said: Vec<String> =
        tested.iter().map(|one| format!("{}: {}", one.device, one.answer.replace(&port, ""))).collect();
    let known = [
        "apns-bad: 127.0.0.1 answers 400 Bad Request: BadDeviceToken",
        "apns-busy: 127.0.0.1 answers 429 Too Many Requests: TooManyRequests",
        "apns-gone: the device is not registered any more: removed",
        "apns-good: taken",
        "apns-large: 127.0.0.1 answers 413 Payload Too Large: PayloadTooLarge",
        "apns-xcode: taken",
        "fcm-bad: 127.0.0.1 answers 400 Bad Request: INVALID_ARGUMENT",
        "fcm-busy: 127.0.0.1 answers 503 Service Unavailable",
        "fcm-gone: the device is not registered any more: removed",
        "fcm-good: taken",
    ];
    ensure!(said == known, "{said:#?}");
    // The settings work for other devices, so these tokens are dead.
    ensure!(admin.test_push(&app(), &user("bob")).await?.len() == 8, "two are forgotten");
    ensure!(admin.test_push(&app(), &user("bob")).await?.len() == 6, "and two more");

    let calls = service.calls();
    let to = |path: &str| calls.iter().find(|call| call.head.contains(path)).context("a call");
    let apple = to("/3/device/good")?;
    ensure!(apple.header("apns-topic") == "org.example.chat" && apple.header("apns-push-type") == "alert");
    ensure!(apple.body()?["aps"]["alert"]["title"].is_string(), "{apple:?}");
    let google = to("/v1/projects/p/messages:send")?;
    ensure!(google.header("authorization") == "Bearer ya29.a", "{}", google.head);
    ensure!(calls.iter().filter(|call| call.head.contains("/token")).count() == 1, "a token is used again");
    Ok(())
}

/// Waits until the push service has had `count` requests whose first line has `path`, and returns the last of them.
async fn nth_to(service: &HookReceiver, path: &str, count: usize) -> Result<HookCall> {
    let is_to = |call: &HookCall| call.head.lines().next().is_some_and(|line| line.contains(path));
    let nth = || service.calls().into_iter().filter(is_to).nth(count - 1);
    until(&format!("{path} gets request {count}"), async || Ok(nth().is_some())).await?;
    nth().context("the request")
}

/// Registers a device of bob with each carrier. Returns an iPhone that stays connected, as a suspended app does.
async fn devices_that_ring(stage: &TestStage, service: &HookReceiver) -> Result<Raw> {
    stand_in_for_apple_and_google(stage, service).await?;
    let config = stage.config_file(1);
    let url = format!("http://127.0.0.1:{}/push", service.port);
    done(&["push", "backend", "--config", &config, "main", &url]).await?;
    done(&["push", "web", "--config", &config, "main", "--contact", "mailto:ops@example.org"]).await?;
    done(&["push", "texts", "--config", &config, "main", "on"]).await?;
    register(stage, "bob", "browser", browser(service, "browser")).await?;
    register(stage, "bob", "android", json!({ "carrier": "fcm", "token": "android" })).await?;
    register(stage, "bob", "watch", json!({ "carrier": "backend", "token": "watch" })).await?;
    let with_push_kit = async |name: &str, token: &str| {
        let mut device = stage.logged_in("bob", name, 1).await?;
        let push = json!({ "id": 2, "type": "set_push", "push": { "carrier": "apns", "token": name } });
        for request in [push.clone(), json!({ "id": 3, "type": "set_call_push", "token": token }), push] {
            let answer = ask(&mut device, request).await?;
            ensure!(answer["type"] == "done", "{answer}");
        }
        anyhow::Ok(device)
    };
    with_push_kit("ipad", "bad").await?;
    with_push_kit("iphone", "ca11").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_rings_through_each_carrier_and_stops() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let settings = format!("{}\n[calls]\nrelay_only = \"never\"\n", service.settings());
    let stage = TestStage::configured(1, 2, &settings).await?;
    let mut iphone = Box::pin(devices_that_ring(&stage, &service)).await?;
    let mut alice = stage.logged_in("alice", "laptop", 1).await?;
    let start =
        || json!({ "id": 2, "type": "start_call", "user": "bob", "client_msg_id": Uuid::now_v7(), "video": true });
    let about = |kind: &str, seq: &Value| json!({ "id": 4, "type": kind, "conversation": "p:alice:bob", "seq": seq });
    let watch = async |count| anyhow::Ok(nth_to(&service, "/push", count).await?.body()?["data"].take());
    let android = async |count| anyhow::Ok(nth_to(&service, ":send", count).await?.body()?["message"].take());

    // It rings, and no carrier keeps that for longer than the call waits.
    let seq = ask(&mut alice, start()).await?["seq"].take();
    let ring = watch(1).await?;
    ensure!(ring["call"] == "ringing" && ring["content"]["text"] == "Video call", "{ring}");
    let until_s = ring["until_ms"].as_u64().context("the end of the ring")? / 1_000;
    let voip = nth_to(&service, "/ca11", 1).await?;
    ensure!(voip.header("apns-push-type") == "voip" && voip.header("apns-topic") == "org.example.chat.voip");
    ensure!(voip.header("apns-expiration").parse::<u64>()? <= until_s, "{}", voip.head);
    let refused = nth_to(&service, "/ipad", 1).await?.body()?;
    ensure!(refused["aps"]["alert"]["body"] == "Incoming call", "{refused}");
    let google = android(1).await?;
    let ttl_s: u64 = google["android"]["ttl"].as_str().unwrap_or_default().trim_end_matches('s').parse()?;
    ensure!(google["data"]["call"] == "ringing" && ttl_s <= 45, "{google}");
    ensure!(nth_to(&service, "/browser", 1).await?.header("ttl").parse::<u64>()? <= 45);

    // One device answers, and the others stop. The end of that call tells nobody.
    let mut answer = about("answer_call", &seq);
    answer["seat"] = json!(Uuid::now_v7());
    ensure!(ask(&mut iphone, answer).await?["type"] == "ack");
    let stop = watch(2).await?;
    ensure!(stop["call"] == "stopped" && stop["quiet"] == true && stop["topic"] == ring["topic"], "{stop}");
    ensure!(android(2).await?["data"]["call"] == "stopped");
    ensure!(nth_to(&service, "/browser", 2).await?.header("urgency") == "high");
    ask(&mut alice, about("end_call", &seq)).await?;

    // A missed call stays until it is read. PushKit gets only rings.
    let seq = ask(&mut alice, start()).await?["seq"].take();
    ensure!(watch(3).await?["call"] == "ringing");
    nth_to(&service, "/ca11", 2).await?;
    ask(&mut alice, about("end_call", &seq)).await?;
    let missed = watch(4).await?;
    ensure!(missed["call"] == "missed" && missed["content"]["text"] == "Missed video call", "{missed}");
    ensure!(nth_to(&service, "/iphone", 1).await?.body()?["aps"]["alert"]["body"] == "Missed call");
    ensure!(service.calls().iter().filter(|call| call.head.contains("/device/ca11")).count() == 2);
    ask(&mut iphone, about("read", &seq)).await?;
    ensure!(watch(5).await?["reason"] == "read");

    // A recalled call stops, and names nobody.
    let seq = ask(&mut alice, start()).await?["seq"].take();
    ensure!(watch(6).await?["call"] == "ringing");
    ask(&mut alice, about("recall", &seq)).await?;
    let recalled = watch(7).await?;
    ensure!(recalled["call"] == "stopped" && recalled["content"].get("from").is_none(), "{recalled}");
    Ok(())
}
