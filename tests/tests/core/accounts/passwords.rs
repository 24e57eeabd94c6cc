//! Passwords of people: forgotten, reset by the office, replaced at the next login, and changed by the user. Each new one ends
//! what the old one began, on every node.

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::{DEADLINE, TestStage, secret, until};

const OLD: &str = "correct horse";
const NEW: &str = "battery staple";

fn new_password(user: &str, password: &str, new: &str) -> Value {
    json!({"new_password": {"app": "main", "user": user, "password": password, "new": new}})
}

async fn add_user(stage: &TestStage, name: &str) -> Result<()> {
    let file = stage.cluster.dir().join(format!("{name}.password"));
    secret(&file, OLD)?;
    let file = file.to_str().context("temporary paths are text")?;
    done(&["user", "add", "--config", &stage.config_file(1), name, "--password-file", file]).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forgotten_password_is_reset_and_replaced() -> Result<()> {
    let mut stage = TestStage::start(2, 1).await?;
    let config = stage.config_file(1);
    add_user(&stage, "dora").await?;
    let (mut phone, on_phone) = login(&stage, 1, "phone", password("dora", OLD)).await?;
    let (mut laptop, on_laptop) = login(&stage, 2, "laptop", password("dora", OLD)).await?;
    let stays = [("phone", stay(&on_phone)?), ("laptop", stay(&on_laptop)?)];
    for (device, auth) in &stays {
        let (_, hello) = login(&stage, 1, device, auth.clone()).await?;
        assert_eq!(hello["user"], "dora", "the device stays logged in: {hello}");
    }
    let (_, elsewhere) = login(&stage, 1, "tablet", stays[0].1.clone()).await?;
    assert_eq!(elsewhere["name"], "bad_credentials", "the secret belongs to the phone");

    // Her colleague tries the command that he knows. It names the right one.
    let file = stage.cluster.dir().join("dora.password").display().to_string();
    let add = ["user", "add", "--config", &config, "Dora", "--password-file", &file];
    refused(&add, 5, "campanile user reset").await?;
    let first: Value = serde_json::from_str(&done(&["user", "reset", "--config", &config, "dora", "--json"]).await?)?;
    let first_password = first["password"].as_str().context("a password")?;
    let link = first["link"].as_str().context("a link")?;
    ensure!(link.ends_with(&format!("/#user=dora&password={first_password}")), "{link}");
    for raw in [&mut phone, &mut laptop] {
        assert_eq!(raw.closed().await?, CloseCode::Revoked as u16, "older sessions end on every node");
    }
    for node in [1, 2] {
        assert_eq!(login(&stage, node, "phone", password("dora", OLD)).await?.1["name"], "bad_credentials");
        assert_eq!(login(&stage, node, "phone", stays[0].1.clone()).await?.1["name"], "bad_credentials");
        let (_, answer) = login(&stage, node, "phone", password("dora", first_password)).await?;
        assert_eq!(answer["name"], "password_change_required", "{answer}");
    }
    let (_, weak) = login(&stage, 2, "phone", new_password("dora", first_password, "12345678")).await?;
    assert_eq!(weak["name"], "weak_password", "{weak}");
    let (mut phone, hello) = login(&stage, 2, "phone", new_password("dora", first_password, NEW)).await?;
    assert_eq!(hello["user"], "dora", "{hello}");

    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_all_ready(tests::DEADLINE).await?;
    let (mut laptop, hello) = login(&stage, 1, "laptop", password("dora", NEW)).await?;
    assert_eq!(hello["type"], "hello", "{hello}");
    assert_eq!(login(&stage, 1, "phone", password("dora", first_password)).await?.1["name"], "bad_credentials");

    // She changes it herself. The device on which she does so goes on.
    let wrong = json!({"id": 2, "type": "change_password", "password": OLD, "new": "sommerregen am see"});
    assert_eq!(ask(&mut laptop, wrong).await?["name"], "bad_credentials");
    let change = json!({"id": 3, "type": "change_password", "password": NEW, "new": "sommerregen am see"});
    assert_eq!(ask(&mut laptop, change.clone()).await?["type"], "done");
    assert_eq!(ask(&mut laptop, change).await?["type"], "done", "a client repeats it if the answer was lost");
    assert_eq!(phone.closed().await?, CloseCode::Revoked as u16);
    assert_eq!(ask(&mut laptop, json!({"id": 4, "type": "ping"})).await?["type"], "pong");
    assert_eq!(login(&stage, 2, "laptop", stay(&hello)?).await?.1["type"], "hello");
    assert_eq!(login(&stage, 2, "phone", password("dora", NEW)).await?.1["name"], "bad_credentials");
    assert_eq!(login(&stage, 2, "phone", password("dora", "sommerregen am see")).await?.1["type"], "hello");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_person_has_one_account_however_the_id_is_written() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);
    add_user(&stage, "alice").await?;
    for typed in ["Alice", " alice ", "ALICE"] {
        let (_, hello) = login(&stage, 1, "phone", password(typed, OLD)).await?;
        assert_eq!(hello["user"], "alice", "{typed}: {hello}");
    }
    // An id that the app's backend writes with capitals stays as it is. A token opens no account of another spelling.
    assert_eq!(login(&stage, 1, "phone", json!({"token": stage.token("BobSmith")?})).await?.1["user"], "BobSmith");
    for name in ["Alice", "bobsmith"] {
        let (_, refused) = login(&stage, 1, "phone", json!({"token": stage.token(name)?})).await?;
        assert_eq!(refused["name"], "bad_credentials", "{name}: {refused}");
    }

    let backend = HttpBackend::of(&stage, 1).await?;
    let users = json!({"users": [{"user": "ALICE"}, {"user": "bobsmith"}, {"user": " carol "}]});
    let imported = backend.done("POST", "/v1/users/import", Some(users)).await?;
    for (place, existing) in [(0, "alice"), (1, "BobSmith")] {
        let problem = &imported["results"][place]["problem"];
        let message = problem["message"].as_str().unwrap_or_default();
        ensure!(problem["name"] == "account_exists" && message.contains(existing), "{imported}");
    }
    assert_eq!(imported["results"][2]["created"], true, "{imported}");
    let both = json!({"users": [{"user": "Erin"}, {"user": "erin"}]});
    let both = backend.done("POST", "/v1/users/import", Some(both)).await?;
    let created = both["results"].as_array().into_iter().flatten().filter(|result| result["created"] == true);
    ensure!(created.count() == 1, "one list has the same person twice: {both}");
    let file = stage.cluster.dir().join("alice.password").display().to_string();
    refused(&["user", "add", "--config", &config, "Alice", "--password-file", &file], 5, "alice").await?;

    // Another app has ids that differ in capitals alone.
    done(&["app", "set", "--config", &config, "main", "--case-sensitive-ids", "on"]).await?;
    for name in ["Alice", "bobsmith"] {
        assert_eq!(login(&stage, 1, "phone", json!({"token": stage.token(name)?})).await?.1["user"], name);
    }
    done(&["app", "set", "--config", &config, "main", "--case-sensitive-ids", "off"]).await?;

    // An incident obliges her to a new password. The office frees her.
    let block = ["security", "block", "--config", &config, "--user", "alice", "--how", "password-reset"];
    done(&[&block[..], &["--for", "1h", "--reason", "stolen"]].concat()).await?;
    assert_eq!(login(&stage, 1, "phone", password("alice", OLD)).await?.1["name"], "password_reset_required");
    assert_eq!(login(&stage, 1, "phone", new_password("alice", OLD, NEW)).await?.1["name"], "password_reset_required");
    let first = backend.done("POST", "/v1/users/alice/password/reset", Some(json!({}))).await?;
    let first = first["password"].as_str().context("a password")?;
    for _ in 0..2 {
        let (_, hello) = login(&stage, 1, "phone", new_password("alice", first, NEW)).await?;
        assert_eq!(hello["user"], "alice", "a client repeats it if the answer was lost: {hello}");
    }
    let (mut phone, hello) = login(&stage, 1, "phone", password("alice", NEW)).await?;
    phone.text(json!({"id": 2, "type": "logout"}).to_string()).await?;
    assert_eq!(phone.closed().await?, CloseCode::LoggedOut as u16);
    assert_eq!(login(&stage, 1, "phone", stay(&hello)?).await?.1["name"], "bad_credentials");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_from_before_the_reservations_gets_no_twin() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);
    // This leaves what feature level 5 left: an account whose id is not reserved.
    done(&["app", "set", "--config", &config, "main", "--case-sensitive-ids", "on"]).await?;
    add_user(&stage, "Olga").await?;
    done(&["app", "set", "--config", &config, "main", "--case-sensitive-ids", "off"]).await?;
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;

    let list = json!({"users": [{"user": "olga"}]});
    until("her id is reserved, although she has not logged in", async || {
        let found: Value = stage.cluster.admin(1)?.post("/v1/apps/main/users/compare", &list).await?;
        Ok(found == json!([{"other_spelling": "Olga"}]))
    })
    .await?;
    ensure!(add_user(&stage, "olga").await.is_err());
    Ok(())
}
