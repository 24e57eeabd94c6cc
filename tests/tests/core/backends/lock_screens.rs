//! Lock screens follow conversations: edited, recalled and expired texts leave them. Hidden read receipts
//! reach no other user.

mod removal;
mod screens;

use std::collections::HashMap;
use std::sync::Mutex;

use anyhow::{Context, Result, bail, ensure};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use campanile_client::{Client, ClientEvent, Events};
use chat::app::AppChange;
use chat::event::{Life, Relations};
use chat::group::GroupKind;
use chat::ids::{AppId, ClientMsgId, ConversationId, GroupId};
use chat::wire::{Body, Target};
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};
use tests::cli::done;
use tests::outside::{HookCall, HookReceiver};
use tests::person::namesake;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, until, user};
use uuid::Uuid;

use screens::{AUTH_SECRET, PUBLIC_KEY, Screens};

/// Expired messages are removed often.
const CONFIG: &str = "\n[retention]\nsweep_every = \"300ms\"\n";
const RECALLED: &str = "This message was recalled";

async fn ask(device: &mut Raw, request: Value) -> Result<Value> {
    device.text(request.to_string()).await?;
    loop {
        let frame = device.frame().await?;
        if frame["re"] == request["id"] {
            ensure!(frame["type"] != "error", "{frame}");
            return Ok(frame);
        }
    }
}

fn apple(team: &str, topic: &str, server: &str) -> Result<PushCredentials> {
    let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new())?;
    let key = format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n", STANDARD.encode(key.as_ref()));
    let server = server.to_owned();
    Ok(PushCredentials::Apns {
        topic: topic.to_owned(),
        team: team.to_owned(),
        key_id: format!("{team}-1"),
        key,
        server,
    })
}

/// Bob's browser and phone show texts, and so does his watch, to which the app's backend sends notifications.
async fn set_up(stage: &TestStage, service: &HookReceiver) -> Result<()> {
    let admin = stage.cluster.admin(1)?;
    let server = format!("http://127.0.0.1:{}", service.port);
    let web = PushCredentials::Web { contact: "mailto:ops@example.org".to_owned(), key: None };
    let secret = format!("whsec_{}", STANDARD.encode([7; 32]));
    let backend = PushCredentials::Backend { url: format!("{server}/backend"), secret };
    for credentials in [web, backend, apple("TEAM", "org.example.chat", &server)?] {
        admin.set_push(&app(), &credentials).await?;
    }
    done(&["push", "texts", "--config", &stage.config_file(1), "main", "on"]).await?;
    let keys = json!({ "p256dh": PUBLIC_KEY, "auth": AUTH_SECRET });
    for (device, push) in [
        ("browser", json!({ "carrier": "web", "token": format!("{server}/browser"), "keys": keys })),
        ("phone", json!({ "carrier": "apns", "token": "phone", "keys": keys })),
        ("watch", json!({ "carrier": "backend", "token": "watch" })),
    ] {
        let mut device = stage.logged_in("bob", device, 1).await?;
        ask(&mut device, json!({ "id": 2, "type": "set_push", "push": push })).await?;
    }
    Ok(())
}

async fn shows(service: &HookReceiver, browser: &[&str], phone: &[&str], watch: &[&str]) -> Result<()> {
    let expected = [browser, phone, watch].map(|texts| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>());
    let shown = until("bob's devices follow", async || Ok(Screens::after(&service.calls())?.texts() == expected));
    match shown.await {
        Ok(()) => Ok(()),
        Err(error) => bail!("{error}: {:?} and not {expected:?}", Screens::after(&service.calls())?.texts()),
    }
}

async fn say(client: &Client, text: &str, expires_in_ms: Option<u64>) -> Result<u64> {
    let id = ClientMsgId(Uuid::now_v7());
    let relations = Relations { life: Life { expires_in_ms, burn: false }, ..Relations::default() };
    let body = Body::Text { text: text.to_owned() };
    Ok(client.send_related(Target::User(user("bob")), id, body, relations).await?.seq)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_lock_screen_follows_what_becomes_of_a_message() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let mut stage = TestStage::configured(1, 2, &(service.settings() + CONFIG)).await?;
    set_up(&stage, &service).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let conversation = ConversationId::private(user("alice"), user("bob"));

    let seq = say(&alice, "the salary list is 4712", None).await?;
    let first = ["the salary list is 4712"];
    shows(&service, &first, &first, &first).await?;
    // Reactions are events, too: the message is no longer among the newest ones.
    for number in 0..32 {
        alice.react(conversation.clone(), seq, "+1", number % 2 == 0).await?;
    }
    alice.edit(conversation.clone(), seq, Body::Text { text: "the salary list is secret".to_owned() }).await?;
    let edited = ["the salary list is secret"];
    shows(&service, &edited, &edited, &edited).await?;

    // The node that takes the text back does not remember whom it told.
    ensure!(stage.cluster.stop(1, DEADLINE).await?, "it stops in time");
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    alice.recall(conversation.clone(), seq).await?;
    shows(&service, &[RECALLED], &[RECALLED], &[]).await?;

    let dinner = ["dinner at eight?"];
    let last = say(&alice, dinner[0], None).await?;
    shows(&service, &dinner, &dinner, &dinner).await?;
    let moment = ["only for a moment"];
    say(&alice, moment[0], Some(2_000)).await?;
    shows(&service, &moment, &moment, &moment).await?;
    shows(&service, &dinner, &dinner, &dinner).await?;

    // A browser would have to show something, so it learns nothing of what was read elsewhere until the next message.
    let mut laptop = stage.logged_in("bob", "laptop", 1).await?;
    ask(&mut laptop, json!({ "id": 2, "type": "read", "conversation": conversation, "seq": last + 1 })).await?;
    shows(&service, &dinner, &[], &[]).await?;
    drop(laptop);
    let (carol, _events) = stage.connect("carol", &[1]).await?;
    say(&carol, "hello", None).await?;
    shows(&service, &["hello"], &["hello"], &["hello"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_messages_of_an_erased_author_leave_lock_screens() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 2, &(service.settings() + CONFIG)).await?;
    set_up(&stage, &service).await?;
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (carol, _others) = stage.connect("carol", &[1]).await?;
    say(&alice, "I lost my job", None).await?;
    let shown = ["I lost my job"];
    shows(&service, &shown, &shown, &shown).await?;
    done(&["user", "erase", "--config", &stage.config_file(1), "alice", "--yes"]).await?;
    shows(&service, &[RECALLED], &[RECALLED], &[]).await?;
    say(&carol, "hello", None).await?;
    let after = Screens::after(&service.calls())?.texts();
    ensure!(!after.concat().contains(&shown[0].to_owned()), "{after:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recall_brings_no_message_from_before_the_join_to_a_lock_screen() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 2, &service.settings()).await?;
    set_up(&stage, &service).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    alice.create_group_of(GroupKind::Meeting, group, "Meeting", vec![]).await?;
    alice.send_text(Target::Group(group), "before bob came").await?;
    alice.invite(group, vec![user("bob")]).await?;
    let seq = alice.send_text(Target::Group(group), "welcome").await?.seq;
    until("bob is notified", async || {
        Ok(format!("{:?}", Screens::after(&service.calls())?.texts()).contains("welcome"))
    })
    .await?;
    alice.recall(group.into(), seq).await?;
    shows(&service, &[RECALLED], &[RECALLED], &[]).await
}

/// Apple's rule for a connection: tokens of one team alone.
fn apples_answers() -> impl Fn(&HookCall) -> (&'static str, &'static str) + Send + Sync {
    let teams: Mutex<HashMap<u64, Value>> = Mutex::default();
    move |call| {
        let claims =
            call.header("authorization").split('.').nth(1).and_then(|claims| URL_SAFE_NO_PAD.decode(claims).ok());
        let claims: Value = serde_json::from_slice(&claims.unwrap_or_default()).unwrap_or_default();
        let mut teams = teams.lock().expect("no test fails while it holds this");
        match teams.entry(call.connection).or_insert_with(|| claims["iss"].clone()) == &claims["iss"] {
            true => ("200 OK", ""),
            false => ("403 Forbidden", r#"{"reason": "InvalidProviderToken"}"#),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn apps_of_two_teams_have_connections_of_their_own_to_apple() -> Result<()> {
    let service = HookReceiver::plain(0).await?;
    let stage = TestStage::configured(1, 1, &(service.settings() + CONFIG)).await?;
    service.answer_with(apples_answers())?;
    let server = format!("http://127.0.0.1:{}", service.port);
    let admin = stage.cluster.admin(1)?;
    let shop = AppId::new("shop")?;
    let tokens = [(app(), stage.token("alice")?), (shop.clone(), namesake(&stage, "shop").await?)];
    for ((app, token), team) in tokens.iter().zip(["ONE", "OTHER"]) {
        admin.set_push(app, &apple(team, "org.example.chat", &server)?).await?;
        let mut phone = stage.let_in(token, "phone", 1).await?;
        let push = json!({ "carrier": "apns", "token": "phone" });
        ask(&mut phone, json!({ "id": 2, "type": "set_push", "push": push })).await?;
    }
    for app in [app(), shop.clone(), app(), shop] {
        let tested = admin.test_push(&app, &user("alice")).await?;
        ensure!(tested.iter().all(|one| one.taken) && tested.len() == 1, "{tested:?}");
    }
    let connections: Vec<u64> = service.calls().iter().map(|call| call.connection).collect();
    ensure!(connections[0] == connections[2] && connections[1] == connections[3], "{connections:?}");
    let signed: Vec<_> = service.calls().iter().map(|call| call.header("authorization").to_owned()).collect();
    ensure!(signed[0] == signed[2] && signed[1] == signed[3], "a token is used again");
    Ok(())
}

/// The next read position that a client learns of.
async fn next_read(events: &mut Events) -> Result<(String, u64)> {
    loop {
        let event = tokio::time::timeout(DEADLINE, events.next()).await.context("no position came")?;
        if let ClientEvent::ReadMoved { user, seq, .. } = event.context("the client ended")? {
            return Ok((user.to_string(), seq));
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hidden_read_receipts_reach_no_user_on_any_node() -> Result<()> {
    let stage = TestStage::start(3, 4).await?;
    let (alice, mut alices_events) = stage.connect("alice", &[2]).await?;
    let (bob, mut bobs_events) = stage.connect("bob", &[3]).await?;
    let mut phone = stage.logged_in("bob", "phone", 1).await?;
    let conversation = ConversationId::private(user("alice"), user("bob"));
    for text in ["one", "two", "three", "four"] {
        say(&alice, text, None).await?;
    }
    let read = |id: u64, seq: u64| json!({ "id": id, "type": "read", "conversation": conversation, "seq": seq });
    ask(&mut phone, read(2, 1)).await?;
    ensure!(next_read(&mut alices_events).await? == ("bob".to_owned(), 1));
    ensure!(next_read(&mut bobs_events).await? == ("bob".to_owned(), 1));

    let privacy = |id: u64, read: &str| json!({ "id": id, "type": "set_privacy", "last_seen": "everyone", "online": "everyone", "read": read });
    ask(&mut phone, privacy(3, "nobody")).await?;
    ask(&mut phone, read(4, 2)).await?;
    ensure!(next_read(&mut bobs_events).await? == ("bob".to_owned(), 2), "his other device knows");
    let mut desk = stage.logged_in("alice", "desk", 1).await?;
    let readers = json!({ "id": 5, "type": "readers", "conversation": conversation, "seq": 2 });
    until("the message counts as sent alone", async || {
        let readers = ask(&mut desk, readers.clone()).await?;
        Ok((&readers["read"], &readers["delivered"]) == (&json!(1), &json!(1)))
    })
    .await?;
    ask(&mut phone, json!({ "id": 6, "type": "delivered", "conversation": conversation, "seq": 3 })).await?;
    until("it has arrived", async || Ok(ask(&mut desk, readers.clone()).await?["delivered"] == 2)).await?;
    ensure!(ask(&mut desk, readers).await?["read"] == 1);

    // Contacts alone: alice is none.
    ask(&mut phone, privacy(7, "contacts")).await?;
    ask(&mut phone, read(8, 3)).await?;
    ask(&mut phone, privacy(9, "everyone")).await?;
    ask(&mut phone, read(10, 4)).await?;
    ensure!(next_read(&mut alices_events).await? == ("bob".to_owned(), 4), "alice learned nothing in between");
    drop(bob);

    // The app shows no user what others have read.
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--read-receipts", "off"]).await?;
    let last = say(&alice, "five", None).await?;
    until("the setting is everywhere", async || {
        let readers = json!({ "id": 6, "type": "readers", "conversation": conversation, "seq": 1 });
        Ok(ask(&mut desk, readers).await?["read"] == 1)
    })
    .await?;
    ask(&mut phone, read(11, last)).await?;
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--read-receipts", "on"]).await?;
    let last = say(&alice, "six", None).await?;
    until("receipts are back", async || {
        let readers = json!({ "id": 7, "type": "readers", "conversation": conversation, "seq": 1 });
        Ok(ask(&mut desk, readers).await?["read"] == 2)
    })
    .await?;
    ask(&mut phone, read(12, last)).await?;
    ensure!(next_read(&mut alices_events).await? == ("bob".to_owned(), last));
    Ok(())
}
