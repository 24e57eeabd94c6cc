//! What a notification says, and that none comes after a user has chosen nothing, or has logged out.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{TestStage, app, until, user};
use uuid::Uuid;

use crate::accounts::invitations::staff;
use crate::security::side_doors::DoorUser;

/// One node, whose notifications go to the app's backend.
async fn with_carrier() -> Result<(TestStage, HookReceiver)> {
    let stage = TestStage::configured(1, 2, "\n[notify]\nprivate = [\"127.0.0.1/32\"]\n").await?;
    let carrier = HookReceiver::plain(0).await?;
    staff(&stage, &format!("push backend main http://127.0.0.1:{}/push", carrier.port)).await?;
    Ok((stage, carrier))
}

/// Starts an app, which logs in and registers its token at once.
async fn start_app(stage: &TestStage, name: &str, device: Value, token: &str) -> Result<Raw> {
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let hello =
        ask(&mut raw, 1, json!({"type": "login", "auth": {"token": stage.token(name)?}, "device": device})).await?;
    let done = ask(&mut raw, 2, json!({"type": "set_push", "push": {"carrier": "backend", "token": token}})).await?;
    ensure!(done["type"] == "done", "{hello} {done}");
    Ok(raw)
}

fn content_of(carrier: &HookReceiver, token: &str, ack: &Value) -> Option<Value> {
    let mut all = carrier.calls().into_iter().filter_map(|call| Some(call.body().ok()?["data"].take()));
    let is_of_message =
        |content: &Value| content["conversation"] == ack["conversation"] && content["seq"] == ack["seq"];
    Some(all.find(|data| data["token"] == token && is_of_message(&data["content"]))?["content"].take())
}

/// Waits for the notification of an acknowledged message.
async fn notified(carrier: &HookReceiver, token: &str, ack: &Value) -> Result<Value> {
    until(&format!("{token} is notified of {ack}"), async || Ok(content_of(carrier, token, ack).is_some())).await?;
    content_of(carrier, token, ack).context("a notification")
}

fn message(to: &Value, body: &Value, mentioned: &[&str]) -> Value {
    json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body, "mentions": {"users": mentioned}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_notification_names_the_group_and_the_mentioned_and_has_words_for_each_body() -> Result<()> {
    let (stage, carrier) = with_carrier().await?;
    start_app(&stage, "u-7", json!({"id": "phone", "platform": "ios"}), "ben").await?;
    HttpBackend::of(&stage, 1).await?.done("PUT", "/v1/users/u-7/profile", Some(json!({"name": "Ben Okafor"}))).await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = json!({"group": ann.creates("work", &["u-7"]).await?});
    ann.says(&group, "Hello").await?;
    until("he is notified", async || Ok(!carrier.calls().is_empty())).await?;
    let without_texts = carrier.calls()[0].body()?;
    ensure!(!without_texts.to_string().contains("Bells"), "{without_texts}");

    staff(&stage, "push texts main on").await?;
    let place = |label: &str| json!({"kind": "location", "latitude": 52.5, "longitude": -13.25, "label": label});
    for (body, text) in [
        (json!({"kind": "text", "text": "on call: @u-7, not @u-77"}), json!("on call: @Ben Okafor, not @u-77")),
        (json!({"kind": "custom", "data": {"text": "Offer: 40 EUR"}}), json!("Offer: 40 EUR")),
        (json!({"kind": "custom", "data": {"price": 40}}), Value::Null),
        (place("The tower"), json!("The tower")),
        (place(""), json!("52.5, -13.25")),
    ] {
        let content = notified(&carrier, "ben", &ann.does(message(&group, &body, &["u-7"])).await?).await?;
        ensure!(content["text"] == text && content["group"] == "Bells", "{body}: {content}");
    }
    let private = ann.does(message(&json!({"user": "u-7"}), &place(""), &[])).await?;
    ensure!(notified(&carrier, "ben", &private).await?.get("group").is_none());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_value_of_the_mute_keeps_mentions_out_too() -> Result<()> {
    // Clients send this number, so it is not taken from the code.
    const NOTHING: u64 = 9_007_199_254_740_990;
    let (stage, carrier) = with_carrier().await?;
    staff(&stage, "push texts main on").await?;
    let mutes = [("silent", NOTHING), ("for-ever", NOTHING + 1), ("for-long", NOTHING - 1)];
    let names = mutes.map(|(name, _)| name);
    for name in names {
        DoorUser::new(&stage, name).await?;
    }
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let group = ann.creates("work", &names).await?;
    for (name, until_ms) in mutes {
        let mut phone = start_app(&stage, name, json!({"id": "phone", "platform": "ios"}), name).await?;
        let mute = json!({"type": "mark", "conversation": format!("g:{group}"), "muted_until_ms": until_ms});
        until("the group is muted", async || Ok(ask(&mut phone, 3, mute.clone()).await?["type"] == "done")).await?;
    }
    let body = json!({"kind": "text", "text": "Look"});
    let mention = ann.does(message(&json!({"group": group}), &body, &names)).await?;
    for name in &names[1..] {
        notified(&carrier, name, &mention).await?;
    }
    notified(&carrier, "silent", &ann.does(message(&json!({"user": "silent"}), &body, &[])).await?).await?;
    assert_eq!(content_of(&carrier, "silent", &mention), None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pause_in_the_profile_holds_back_notifications_until_its_end() -> Result<()> {
    let (stage, carrier) = with_carrier().await?;
    staff(&stage, "push texts main on").await?;
    let mut ann = DoorUser::new(&stage, "ann").await?;
    let pause = |until_ms: &str| {
        let fields = json!({"notifications_paused_until_ms": until_ms});
        json!({"type": "set_profile", "profile": {"name": "", "avatar": "", "fields": fields}})
    };
    for (name, until_ms) in [("paused", "9000000000000"), ("resumed", "1000")] {
        let mut phone = start_app(&stage, name, json!({"id": "phone", "platform": "ios"}), name).await?;
        ensure!(ask(&mut phone, 3, pause(until_ms)).await?["type"] == "done");
    }
    let group = ann.creates("work", &["paused", "resumed"]).await?;
    let body = json!({"kind": "text", "text": "Look"});
    let mention = ann.does(message(&json!({"group": group}), &body, &["paused", "resumed"])).await?;
    notified(&carrier, "resumed", &mention).await?;
    // A later notification shows that the first one is not merely late.
    let mut tablet = stage.logged_in("paused", "tablet", 1).await?;
    ensure!(ask(&mut tablet, 3, pause("")).await?["type"] == "done");
    drop(tablet);
    notified(&carrier, "paused", &ann.does(message(&json!({"user": "paused"}), &body, &[])).await?).await?;
    assert_eq!(content_of(&carrier, "paused", &mention), None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_logout_also_ends_the_registration_of_the_apps_earlier_installation() -> Result<()> {
    let (stage, _carrier) = with_carrier().await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let admin = stage.cluster.admin(1)?;
    let device = |id: &str, platform: &str| json!({"id": id, "platform": platform});
    let mut wrong = Vec::new();
    // Each way has a user of its name.
    for way in ["logout", "other-device", "backend", "staff"] {
        let devices = format!("/v1/users/{way}/devices");
        start_app(&stage, way, device("earlier", "ios"), way).await?;
        start_app(&stage, way, device("android", "android"), way).await?;
        start_app(&stage, way, device("own-token", "ios"), &format!("{way}-2")).await?;
        start_app(&stage, way, device("used-since", "ios"), way).await?;
        let mut phone = start_app(&stage, way, device("reinstalled", "ios"), way).await?;
        until("the device is noted", async || Ok(backend.get(&devices).await?.to_string().contains("reinstalled")))
            .await?;
        let mut tablet = start_app(&stage, way, device("used-since", "ios"), way).await?;
        until("a login soon after the device's last one is noted", async || {
            let listed = backend.get(&devices).await?;
            let login_ms = |id: &str| {
                let mut all = listed["devices"].as_array()?.iter();
                all.find(|one| one["id"] == id)?["last_login_ms"].as_u64()
            };
            Ok(login_ms("used-since") > login_ms("reinstalled"))
        })
        .await?;

        let which = json!({"device": "reinstalled"});
        match way {
            "logout" => {
                phone.text(json!({"id": 3, "type": "logout"}).to_string()).await?;
                phone.closed().await?;
            }
            "other-device" => drop(ask(&mut tablet, 3, json!({"type": "revoke_logins", "which": which})).await?),
            "backend" => drop(backend.done("POST", "/v1/users/backend/revoke-logins", Some(which)).await?),
            _ => drop(staff(&stage, "user log-out staff --device reinstalled").await?),
        }
        let mut left = Vec::new();
        until("the device gets no notifications", async || {
            left = admin.test_push(&app(), &user(way)).await?.iter().map(|one| one.device.to_string()).collect();
            Ok(!left.iter().any(|device| device == "reinstalled"))
        })
        .await?;
        wrong.extend((left != ["android", "own-token", "used-since"]).then_some((way, left)));
    }
    ensure!(wrong.is_empty(), "these devices are notified: {wrong:?}");
    Ok(())
}
