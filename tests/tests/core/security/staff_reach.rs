//! What staff can open or switch off alone, and what the audit log shows of changes to an account.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::cli::{Operator, campanile, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{TestStage, secret};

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
async fn search_for_a_user_finds_changes_and_readers_lists_none_of_them() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let config = stage.config_file(1);
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "boss"}, {"user": "eve+1"}]}))).await?;
    let created = backend.done("POST", "/v1/groups", Some(json!({"name": "All", "owner": "boss"}))).await?;
    let group = format!("/v1/groups/{}", created["group"].as_str().unwrap_or_default());
    for (method, path, body) in [
        ("POST", format!("{group}/members"), Some(json!({"users": ["eve+1"]}))),
        ("PUT", format!("{group}/members/eve+1/role"), Some(json!({"role": "admin"}))),
        ("DELETE", format!("{group}/members/eve+1"), None),
        ("PUT", "/v1/users/eve+1/kind".to_owned(), Some(json!({"kind": "bot"}))),
    ] {
        backend.done(method, &path, body).await?;
    }
    staff(&stage, "security block --user eve+1 --how muted --for 1h --reason spam").await?;
    staff(&stage, "user deactivate eve+1").await?;
    let changes =
        ["api.group.add", "api.group.role", "api.group.remove", "api.user.kind", "security.block", "user.deactivate"];
    // A search also takes other capitals, although it has just left a record under that spelling.
    for name in ["eve+1", "EVE+1"] {
        let found = done(&["audit", "search", "--user", name, "--config", &config]).await?;
        ensure!(changes.iter().all(|verb| found.contains(&format!("\"{verb}\""))), "{name}: {found}");
    }
    let readers = staff(&stage, "privacy readers eve+1").await?.to_string();
    ensure!(changes.iter().all(|verb| !readers.contains(verb)), "{readers}");
    Ok(())
}
