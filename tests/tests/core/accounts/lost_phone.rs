//! A lost phone is logged out, and stays out on every way in until its owner or the office allows it again. Meanwhile the owner
//! keeps all of her rights.

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use chat::ids::KeyId;
use node_control::webhooks::AddWebhook;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::outside::HookReceiver;
use tests::{TestStage, app, until};

const PASSWORD: &str = "correct horse";

/// The device of this id in the list.
fn device<'a>(devices: &'a Value, id: &str) -> Result<&'a Value> {
    let mut devices = devices["devices"].as_array().into_iter().flatten();
    devices.find(|device| device["id"] == id).with_context(|| format!("{id} is not listed"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_phone_stays_out_and_its_owner_loses_nothing() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let alice = json!({"users": [{"user": "alice", "password": PASSWORD, "name": "Alise Smith"}]});
    backend.done("POST", "/v1/users/import", Some(alice)).await?;
    let cursor = backend.done("GET", "/v1/events", None).await?["cursor"].clone();
    let (mut phone, on_phone) = login(&stage, 1, "phone", password("alice", PASSWORD)).await?;
    let (mut laptop, _) = login(&stage, 1, "laptop", password("alice", PASSWORD)).await?;
    until("both devices are listed", async || {
        let devices = ask(&mut laptop, json!({"id": 2, "type": "devices"})).await?;
        Ok(device(&devices, "phone").is_ok_and(|phone| phone["online"] == true)
            && device(&devices, "laptop").is_ok_and(|laptop| laptop["this"] == true))
    })
    .await?;

    let log_out = json!({"id": 3, "type": "revoke_logins", "which": {"device": "phone"}});
    assert_eq!(ask(&mut laptop, log_out).await?["type"], "done");
    assert_eq!(phone.closed().await?, CloseCode::Revoked as u16);
    let ways = [json!({"token": stage.token("alice")?}), password("alice", PASSWORD), stay(&on_phone)?];
    for auth in &ways {
        let (mut phone, answer) = login(&stage, 1, "phone", auth.clone()).await?;
        assert_eq!(answer["name"], "device_logged_out", "{answer}");
        assert_eq!(phone.closed().await?, CloseCode::LoginFailed as u16);
    }
    let wrong = login(&stage, 1, "phone", password("alice", "a thief's guess")).await?.1;
    assert_eq!(wrong["name"], "bad_credentials", "a thief learns nothing");

    // The owner goes on: she copies her data, and corrects her name.
    let auth = password("alice", PASSWORD);
    let id = uuid::Uuid::now_v7();
    let copy = json!({"id": 4, "type": "ask_right", "request": id, "right": "access", "auth": auth});
    let copy = ask(&mut laptop, copy).await?;
    ensure!(copy["archive"].is_string(), "{copy}");
    let correct = json!({"id": 5, "type": "set_profile", "profile": {"name": "Alice Smith"}});
    assert_eq!(ask(&mut laptop, correct).await?["type"], "done");
    let devices = ask(&mut laptop, json!({"id": 6, "type": "devices"})).await?;
    assert_eq!(device(&devices, "phone")?["logged_out"], true, "{devices}");

    // The phone lay under the sofa.
    let allow = json!({"id": 7, "type": "allow_device", "device": "phone"});
    assert_eq!(ask(&mut laptop, allow).await?["type"], "done");
    let (_, hello) = login(&stage, 1, "phone", password("alice", PASSWORD)).await?;
    assert_eq!(hello["type"], "hello", "{hello}");

    // Her own device is only logged out: nothing else could let it in again.
    let own = json!({"id": 8, "type": "revoke_logins", "which": {"device": "laptop"}});
    laptop.text(own.to_string()).await?;
    until("the laptop is logged out", async || Ok(laptop.hear().await.is_err())).await?;
    assert_eq!(login(&stage, 1, "laptop", password("alice", PASSWORD)).await?.1["type"], "hello");

    // The app's backend was away, and asks for what happened to accounts. Others hear nothing of it.
    backend.done("POST", "/v1/users/alice/password/reset", Some(json!({}))).await?;
    let cursor = cursor.as_str().context("a cursor")?;
    let told = backend.done("GET", &format!("/v1/events?after={cursor}&wait=5&types=device.*,user.*"), None).await?;
    let told = told["events"].as_array().context("events")?;
    let told: Vec<_> = told.iter().map(|event| [&event["type"], &event["data"]["device"]]).collect();
    let expected = [["device.logged_out", "phone"], ["device.allowed", "phone"]].map(|event| event.map(Value::from));
    let changed = [Value::from("user.password_changed"), Value::Null];
    assert_eq!(told, [&expected[0], &expected[1], &changed].map(|event| [&event[0], &event[1]]));
    let others = backend.done("GET", &format!("/v1/events?after={cursor}"), None).await?;
    // The one message is the question "Was it you?".
    let kinds: Vec<_> = others["events"].as_array().context("events")?.iter().map(|event| &event["type"]).collect();
    assert!(kinds.iter().all(|kind| *kind == "message.sent"), "only a backend that asks gets these events: {kinds:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_office_keeps_a_lost_phone_out_for_a_user_who_calls() -> Result<()> {
    let stage = TestStage::configured(1, 1, "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n").await?;
    let config = stage.config_file(1);
    // The app's backend refuses the first call, as while it starts.
    let receiver = HookReceiver::plain(1).await?;
    let url = format!("http://127.0.0.1:{}/", receiver.port);
    let events = vec!["device.*".to_owned()];
    let webhook = AddWebhook { id: KeyId::new("devices")?, url, events, texts: false, own_messages: false };
    stage.cluster.admin(1)?.add_webhook(&app(), &webhook).await?;
    let (mut phone, _) = login(&stage, 1, "phone", json!({"token": stage.token("bob")?})).await?;
    let devices = async || done(&["user", "devices", "--config", &config, "bob"]).await;
    until("the phone is listed", async || Ok(devices().await?.contains("phone"))).await?;
    done(&["user", "log-out", "--config", &config, "bob", "--device", "phone"]).await?;
    assert_eq!(phone.closed().await?, CloseCode::Revoked as u16);
    let token = json!({"token": stage.token("bob")?});
    assert_eq!(login(&stage, 1, "phone", token.clone()).await?.1["name"], "device_logged_out");
    let listed = devices().await?;
    ensure!(listed.lines().any(|line| line.starts_with("phone") && line.ends_with("logged out")), "{listed}");
    done(&["user", "allow-device", "--config", &config, "bob", "phone"]).await?;
    // A token counts in whole seconds: it is good once it is of a later one.
    until("the phone is let in", async || {
        let token = json!({"token": stage.token("bob")?});
        Ok(login(&stage, 1, "phone", token).await?.1["type"] == "hello")
    })
    .await?;
    until("the app's backend knows", async || {
        let kinds = receiver.calls().iter().map(|call| Ok(call.body()?["type"].clone())).collect::<Result<Vec<_>>>()?;
        Ok(kinds == ["device.logged_out", "device.allowed"])
    })
    .await?;
    assert_eq!(receiver.calls()[0].body()?["data"]["user"], "bob");
    Ok(())
}
