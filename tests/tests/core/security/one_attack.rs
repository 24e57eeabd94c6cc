//! One attack is one incident, with one page and one decision. Who is innocent is believed afterwards, and who has lost a
//! phone is asked before anything is held back.

use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use serde_json::{Value, json};
use tests::logins::{ask, login, password};
use tests::raw::Raw;
use tests::until;

use super::office::{Office, PASSWORD, address};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attack_from_eight_addresses_is_one_incident_with_one_page_and_one_decision() -> Result<()> {
    let office = Office::open().await?;
    // One of the stolen passwords fits.
    let (_session, hello) = office.come(address(11), "a-machine", &password("clara", PASSWORD)).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    let attackers: Vec<Ipv4Addr> = (11..19).map(address).collect();
    office.attack(&attackers).await?;
    until("all addresses are blocked", async || Ok(office.blocked().await? == 8)).await?;
    until("the incident names them all", async || {
        Ok(office.incidents().await?.iter().any(|incident| incident["address_count"] == 8))
    })
    .await?;
    until("an officer has to decide about clara", async || {
        Ok(office.incidents().await?.iter().any(|incident| incident["asking"] == 1))
    })
    .await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && office.pages.calls().len() == 1, "{incidents:?}, {:?}", office.pages.calls());
    ensure!(incidents[0]["app"] == "main" && incidents[0]["addresses"][0].is_string(), "{incidents:?}");

    let id = incidents[0]["id"].to_string();
    office.officer.does(&["incident", "show", &id]).await?;
    let admin = office.stage.cluster.admin(1)?;
    until("it is on record that olga has read about clara", async || {
        let looks: Value = admin.get("/v1/privacy/readers/main/clara").await?;
        Ok(looks["reads"].as_array().is_some_and(|looks| looks.iter().any(|look| look["by"] == "staff olga")))
    })
    .await?;
    office.officer.does(&["incident", "approve", &id, "reset", "--reason", "somebody was in her account"]).await?;
    until("her password is useless", async || {
        let (_, answer) = office.come(address(1), "her-phone", &password("clara", PASSWORD)).await?;
        Ok(answer["name"] == "password_reset_required")
    })
    .await?;
    // What was decided holds for addresses that join later.
    office.attack(&[address(19)]).await?;
    until("the ninth is blocked, too", async || Ok(office.blocked().await? == 9)).await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && office.pages.calls().len() == 1, "{incidents:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_that_was_freed_as_a_false_alarm_is_believed_afterwards() -> Result<()> {
    let office = Office::open().await?;
    let building = address(40);
    office.attack(&[building]).await?;
    until("the office is blocked, and the incident contained", async || {
        let incidents = office.incidents().await?;
        Ok(office.blocked().await? == 1 && incidents.iter().any(|incident| incident["stage"] == "contained"))
    })
    .await?;
    let (_, refused) = office.come(building, "a-new-pc", &password("alice", PASSWORD)).await?;
    ensure!(refused["name"] == "address_blocked", "{refused}");

    let id = office.incidents().await?[0]["id"].to_string();
    let reason = "old passwords of our office";
    office.officer.does(&["incident", "move", &id, "false_positive", "--yes", "--reason", reason]).await?;
    ensure!(office.blocked().await? == 0, "it ends at once");
    let admin = office.stage.cluster.admin(1)?;
    let mutes = admin.get::<Value>("/v1/security/rules").await?["mutes"].clone();
    ensure!(mutes[0]["value"] == "127.0.0.40" && mutes[0]["owner"] == "olga", "{mutes}");
    until("the rules know it", async || {
        let (mut colleague, hello) = office.come(building, "a-new-pc", &password("alice", PASSWORD)).await?;
        Ok(hello["type"] == "hello"
            && ask(&mut colleague, json!({"id": 2, "type": "devices"})).await?["type"] == "devices")
    })
    .await?;
    // The next colleague has a new device and the right password. The rule about such logins finds that, and is muted.
    let (mut colleague, hello) = office.come(building, "another-new-pc", &password("bob", PASSWORD)).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    until("the rule has judged the login", async || {
        let rules: Value = admin.get("/v1/security/rules").await?;
        let mut rules = rules["rules"].as_array().into_iter().flatten();
        Ok(rules.any(|rule| rule["id"] == "A05.ip" && rule["here"]["muted"].as_u64() > Some(0)))
    })
    .await?;
    ensure!(ask(&mut colleague, json!({"id": 2, "type": "devices"})).await?["type"] == "devices", "he goes on");
    ensure!(office.incidents().await?.is_empty(), "{:?}", office.incidents().await?);

    let of_user = json!({"rule": "A02", "value": "bob", "for_ms": 60_000, "reason": "a test"});
    admin.post::<Value>("/v1/security/mutes", &of_user).await?;
    admin.get::<Value>("/v1/security/rules").await?;
    until("the look at a mute of a user is recorded", async || {
        let records: Value = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok(records.to_string().contains("request=list_rules without_app="))
    })
    .await?;
    Ok(())
}

/// The questions to a user.
async fn questions(raw: &mut Raw) -> Result<Vec<Value>> {
    let answer = ask(raw, json!({"id": 9, "type": "login_questions"})).await?;
    Ok(answer["questions"].as_array().with_context(|| format!("questions: {answer}"))?.clone())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_logs_out_a_lost_phone_keeps_all_rights_and_a_stranger_who_does_so_is_thrown_out() -> Result<()> {
    let office = Office::open().await?;
    let log_out = |device: &str| json!({"id": 2, "type": "revoke_logins", "which": {"device": device}});
    let answer = |question: &Value, mine: bool| json!({"id": 3, "type": "answer_login_question", "question": question["id"], "mine": mine});
    let (_lost, _) = login(&office.stage, 1, "old-phone", password("alice", PASSWORD)).await?;
    let (mut laptop, _) = login(&office.stage, 1, "laptop", password("alice", PASSWORD)).await?;
    let (mut new, _) = login(&office.stage, 1, "new-phone", password("alice", PASSWORD)).await?;
    ensure!(ask(&mut new, log_out("old-phone")).await?["type"] == "done");
    until("alice is asked", async || Ok(!questions(&mut laptop).await?.is_empty())).await?;
    let asked = questions(&mut laptop).await?;
    ensure!(asked[0]["kind"] == "devices_logged_out" && asked[0]["device"] == "new-phone", "{asked:?}");
    let id = uuid::Uuid::now_v7();
    let auth = password("alice", PASSWORD);
    let copy =
        ask(&mut new, json!({"id": 4, "type": "ask_right", "request": id, "right": "access", "auth": auth})).await?;
    ensure!(copy["archive"].is_string(), "she gets her copy at once: {copy}");
    ensure!(ask(&mut laptop, answer(&asked[0], true)).await?["type"] == "done");
    ensure!(questions(&mut laptop).await?.is_empty(), "it is settled");
    ensure!(office.incidents().await?.is_empty() && office.pages.calls().is_empty(), "no other user is concerned");

    // Bob's tablet is asked as well. It was not Bob.
    let (mut tablet, _) = login(&office.stage, 1, "tablet", password("bob", PASSWORD)).await?;
    let (_phone, _) = login(&office.stage, 1, "phone", password("bob", PASSWORD)).await?;
    let (mut stranger, _) = login(&office.stage, 1, "strange", password("bob", PASSWORD)).await?;
    ensure!(ask(&mut stranger, log_out("phone")).await?["type"] == "done");
    until("bob is asked", async || Ok(!questions(&mut tablet).await?.is_empty())).await?;
    let asked = questions(&mut tablet).await?;
    ensure!(ask(&mut tablet, answer(&asked[0], false)).await?["type"] == "done");
    ensure!(stranger.closed().await? == CloseCode::Revoked as u16, "the stranger is out");
    until("the password that he knows is no use", async || {
        let held: Vec<Value> = office.stage.cluster.admin(1)?.get("/v1/containments").await?;
        Ok(held.iter().any(|held| held["what"]["password_reset"]["user"] == "bob"))
    })
    .await?;
    until("staff on call is told", async || Ok(office.pages.calls().len() == 1)).await?;
    let incidents = office.incidents().await?;
    ensure!(incidents.len() == 1 && incidents[0]["people"] == json!(["bob"]), "{incidents:?}");

    let change = json!({"id": 5, "type": "change_password", "password": PASSWORD, "new": "battery staple 7"});
    let changed = ask(&mut tablet, change).await?;
    ensure!(changed["type"] == "done", "he sets a new one where he is: {changed}");
    let devices = ask(&mut tablet, json!({"id": 6, "type": "devices"})).await?;
    let devices = devices["devices"].as_array().into_iter().flatten();
    let out: Vec<&Value> = devices.filter(|device| device["logged_out"] == true).map(|device| &device["id"]).collect();
    ensure!(out == ["strange"], "his own phone is let in again: {out:?}");
    Ok(())
}
