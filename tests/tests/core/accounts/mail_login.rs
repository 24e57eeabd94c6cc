//! People log in with the mail address of their account, and a refusal does not tell whether it exists.

use anyhow::{Result, ensure};
use chat::ids::NodeId;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{TestStage, until};

use crate::releases::fixture;

const PASSWORD: &str = "correct horse";

/// The user who is in, or else the refusal without what differs in each one.
async fn outcome(stage: &TestStage, node: NodeId, typed: &str, secret: &str) -> Result<Value> {
    let (_, answer) = login(stage, node, "desk", password(typed, secret)).await?;
    Ok(if answer["type"] == "hello" { answer["user"].clone() } else { json!([answer["name"], answer["message"]]) })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_opens_its_one_account_on_every_node() -> Result<()> {
    // One of four nodes has no replica of the accounts.
    let stage = TestStage::start(4, 1).await?;
    let office = HttpBackend::of(&stage, 1).await?;
    let users = json!({ "users": [
        { "user": "u-1", "name": "Jürgen", "mail_address": "J.Mueller@example.org", "password": PASSWORD },
        { "user": "copycat", "name": "j.mueller@example.org", "password": PASSWORD },
        { "user": "named", "name": "named@example.org", "password": PASSWORD },
        { "user": "leaver", "mail_address": "desk@example.org", "password": PASSWORD },
    ] });
    office.done("POST", "/v1/users/import", Some(users)).await?;
    // Two accounts have one address if its first owner returns.
    let config = stage.config_file(1);
    done(&["user", "deactivate", "--config", &config, "leaver"]).await?;
    let successor = json!({ "user": "successor", "mail_address": "desk@example.org", "password": PASSWORD });
    office.done("POST", "/v1/users/import", Some(json!({ "users": [successor] }))).await?;
    done(&["user", "activate", "--config", &config, "leaver"]).await?;
    stage.addresses_indexed().await?;
    for node in stage.cluster.nodes() {
        assert_eq!(outcome(&stage, node, " j.MUELLER@Example.org", PASSWORD).await?, "u-1", "node {node}");
    }

    let refusal = outcome(&stage, 1, "u-1", "a wrong password").await?;
    ensure!(refusal[0] == "bad_credentials", "{refusal}");
    assert_eq!(outcome(&stage, 1, "j.mueller@example.org", "a wrong password").await?, refusal);
    for typed in ["nobody@example.org", "named@example.org", "mueller@example.org", "@"] {
        assert_eq!(outcome(&stage, 1, typed, PASSWORD).await?, refusal, "{typed}");
    }

    assert_eq!(outcome(&stage, 1, "desk@example.org", PASSWORD).await?, "leaver");
    done(&["user", "deactivate", "--config", &config, "leaver"]).await?;
    until("the address is the successor's", async || {
        Ok(outcome(&stage, 1, "desk@example.org", PASSWORD).await? == "successor")
    })
    .await?;

    let new = json!({"app": "main", "user": "desk@example.org", "password": PASSWORD, "new": "battery staple"});
    let (_, hello) = login(&stage, 2, "desk", json!({ "new_password": new })).await?;
    ensure!(hello["user"] == "successor", "{hello}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_from_before_the_index_stays_with_its_account() -> Result<()> {
    let stage = fixture::upgraded("level-7").await?;
    let office = HttpBackend::of(&stage, 1).await?;
    stage.addresses_indexed().await?;
    let later = json!({ "user": "later", "mail_address": "Dana@acme.example", "password": PASSWORD });
    let imported = office.done("POST", "/v1/users/import", Some(json!({ "users": [later] }))).await?;
    ensure!(imported["results"][0]["warning"].to_string().contains("has this mail address too"), "{imported}");
    assert_eq!(outcome(&stage, 1, "Dana@acme.example", PASSWORD).await?[0], "bad_credentials");
    Ok(())
}
