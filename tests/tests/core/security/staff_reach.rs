//! What staff can open or switch off alone.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::{Operator, campanile};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{DEADLINE, TestStage, secret, until};

use crate::accounts::invitations::staff;

const PASSWORD: &str = "correct horse battery";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_of_an_operator_joins_no_group_of_the_team() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let operator = Operator::hired(&stage, "otto", "operator", 1).await?;
    let file = stage.cluster.dir().join("password");
    secret(&file, PASSWORD)?;
    let file = file.display().to_string();
    let add = async |name| campanile(&operator.with(&["user", "add", name, "--password-file", &file])).await;
    ensure!(add("boss").await?.err.is_empty(), "without a team, the account is an ordinary one");
    let group = staff(&stage, "group create All --owner boss").await?["group"].take();
    staff(&stage, "app set main --welcome-group All --directory on").await?;
    ensure!(add("spy").await?.err.contains("the account is a guest"));
    staff(&stage, &format!("user add ann --password-file {file}")).await?;
    let listed = staff(&stage, "access list --owner otto").await?["entries"].take();
    let states = [0, 1].map(|place| [&listed[place]["kind"], &listed[place]["state"]]);
    assert_eq!(
        json!(states),
        json!([["user_logins", "needs_review"], ["guest_logins", "active"]]),
        "he knows the boss's"
    );
    for (name, sees_team) in [("spy", false), ("ann", true)] {
        let (mut raw, hello) = login(&stage, 1, "desk", password(name, PASSWORD)).await?;
        ensure!(hello["type"] == "hello", "{hello}");
        let members = backend.get(&format!("/v1/groups/{}/members", group.as_str().unwrap_or_default())).await?;
        raw.text(json!({"id": 2, "type": "find_people", "text": "boss"}).to_string()).await?;
        let mut found = Value::Null;
        while found["re"] != 2 {
            found = raw.frame().await?;
        }
        assert_eq!([members.to_string().contains(name), found.to_string().contains("boss")], [sees_team; 2], "{found}");
    }
    Ok(())
}

async fn app_admin(stage: &TestStage, name: &str) -> Result<HttpBackend> {
    let hired = staff(stage, &format!("staff add {name} --role app_admin --app main")).await?;
    HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), hired["token"].as_str().context("a token")?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn taking_over_the_own_logins_keeps_them_listed() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let own = "/v1/apps/main/access/user_logins/eve";
    let eve = app_admin(&stage, "eve").await?;
    eve.done("POST", "/v1/users", Some(json!({"app": "main", "user": "ann", "password": PASSWORD}))).await?;
    eve.done("POST", own, None).await?;
    staff(&stage, "staff revoke eve").await?;
    ensure!(staff(&stage, "access list --owner eve").await?.to_string().contains("main/user_logins/eve"));

    assert_eq!(app_admin(&stage, "eve").await?.done("POST", own, None).await?["state"], "active");
    staff(&stage, "access take-over main/user_logins/eve").await?;
    assert_eq!(staff(&stage, "access list --owner eve").await?["entries"], json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoking_a_key_that_can_set_passwords_keeps_their_review_listed() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    for (name, scope, is_listed) in [("eve", "users:write", true), ("ann", "messages:send", false)] {
        let admin = app_admin(&stage, name).await?;
        let key = admin.done("POST", "/v1/apps/main/api-keys", Some(json!({"name": name, "scopes": [scope]}))).await?;
        admin.done("DELETE", &format!("/v1/apps/main/api-keys/{}", key["id"].as_str().context("an id")?), None).await?;
        let revoked = staff(&stage, &format!("staff revoke {name}")).await?;
        assert_eq!(revoked.to_string().contains(&format!("main/user_logins/{name}")), is_listed, "{revoked}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn advised_command_ends_the_mute_of_one_value() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let sam = Operator::hired(&stage, "sam", "security", 1).await?;
    let muted = sam.does(&["security", "mute", "D03", "--value", "sam", "--for", "1h", "--reason", "x"]).await?;
    let advised = muted.split_once("next: campanile ").and_then(|(_, rest)| rest.split_once(" ends it earlier"));
    let ended = tests::cli::done(&advised.context("advice")?.0.split(' ').collect::<Vec<_>>()).await?;
    ensure!(muted.contains("only for sam") && ended.contains("no longer muted"), "{muted}{ended}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn weakening_a_rule_that_watches_staff_opens_an_incident() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let sam = Operator::hired(&stage, "sam", "security", 1).await?;
    for (command, incidents) in [
        ("mute A02 --for 1h", 0),
        ("trial D03.many --off", 0),
        ("mute D03 --value sam --for 90d", 1),
        ("mute D03.watched --for 1h", 2),
        ("mute copies --for 1h", 3),
        ("trial D03.takeovers", 4),
    ] {
        sam.does(&["security"].into_iter().chain(command.split(' ')).chain(["--reason", "x"]).collect::<Vec<_>>())
            .await?;
        assert_eq!(stage.incidents(1).await?.len(), incidents, "{command}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_another_officer_ends_the_incident_of_a_weakening() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let sam = Operator::hired(&stage, "sam", "security", 1).await?;
    let mute = ["security", "mute", "D03", "--for", "1h", "--reason", "x"];
    let end = |number| ["incident", "move", number, "false_positive", "--reason", "x", "--yes"];
    sam.does(&mute).await?;
    let ended = campanile(&sam.with(&end("1"))).await?;
    ensure!(ended.err.contains("another person must end incident 1, such as the root account"), "{ended:?}");
    tests::cli::done(&[&end("1")[..], &["--config", &stage.config_file(1)]].concat()).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    sam.does(&mute).await?;
    ann.does(&mute).await?;
    for attempt in [&end("2")[..], &["incident", "merge", "2", "3", "--reason", "x", "--yes"]] {
        let ended = campanile(&sam.with(attempt)).await?;
        ensure!(ended.err.contains("another person must end incident 2, such as ann"), "{ended:?}");
    }
    ann.does(&end("2")).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn weakened_rules_file_opens_one_incident_for_all_starts() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let rules = dir.path().join("rules.toml");
    let mute = "[[mute]]\nrule = \"D03\"\nvalue = \"sam\"\nowner = \"sam\"\nreason = \"x\"\nuntil = 2999-01-01\n";
    std::fs::write(&rules, format!("version = 1\n{mute}"))?;
    let mut stage = TestStage::configured(1, 2, &format!("\n[security]\nrules = {rules:?}\n")).await?;
    until("the incident is open", async || Ok(stage.incidents(1).await?.len() == 1)).await?;
    staff(&stage, "incident move 1 false_positive --reason agreed --yes").await?;
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    assert_eq!(staff(&stage, "incident list --all").await?.as_array().map(Vec::len), Some(1));
    Ok(())
}
