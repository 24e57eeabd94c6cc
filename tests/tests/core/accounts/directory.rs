//! An office provisions its people and groups by SCIM. They cannot change what the directory owns, and one who leaves is
//! out on every node.

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use chat::ids::NodeId;
use serde_json::{Value, json};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::raw::{Raw, RawHeard};
use tests::scim::{hire, scim, scim_key};
use tests::{DEADLINE, TestStage, until};

const PASSWORD: &str = "correct horse";

fn patch(op: &str, path: &str, value: Value) -> Option<Value> {
    let mut operation = json!({"op": op, "path": path});
    operation["value"] = value;
    Some(json!({"Operations": [operation]}))
}

/// Sends a request, and returns its answer. Events before it are skipped.
async fn ask(raw: &mut Raw, mut request: Value) -> Result<Value> {
    request["id"] = 2.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == 2 {
            return Ok(frame);
        }
    }
}

async fn close_code(raw: &mut Raw) -> Result<u16> {
    loop {
        if let RawHeard::Closed(code) = raw.hear().await? {
            return Ok(code);
        }
    }
}

async fn token_login(stage: &TestStage, user: &str, node: NodeId) -> Result<Value> {
    Ok(login(stage, node, "phone", json!({"token": stage.token(user)?})).await?.1)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_employee_comes_is_renamed_leaves_and_comes_back() -> Result<()> {
    let mut stage = TestStage::start(2, 2).await?;
    let config = stage.config_file(1);
    let backend = HttpBackend::of(&stage, 1).await?;
    let acme = backend.with_key(&scim_key(&stage, "acme", &[]).await?);
    scim(&backend, "GET /Users", None, 403).await?;
    acme.refused("GET", "/v1/users", None, 403, "missing_scope").await?;

    // A local Bob was there first, and keeps his account.
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "bob", "password": PASSWORD}]}))).await?;
    let ids = [hire(&acme, "Alice").await?, hire(&acme, "Ann").await?, hire(&acme, "Bob").await?];
    assert_eq!(ids, ["alice", "ann", "bob-acme"]);
    assert_eq!(login(&stage, 2, "laptop", password("bob", PASSWORD)).await?.1["type"], "hello");
    let again = scim(&acme, "POST /Users", Some(json!({"userName": "ALICE@acme.example"})), 409).await?;
    assert_eq!(again["scimType"], "uniqueness");
    let sales =
        json!({"displayName": "Sales", "members": [{"value": "alice"}, {"value": "bob-acme"}, {"value": "bob"}]});
    let sales = scim(&acme, "POST /Groups", Some(sales), 201).await?;
    assert_eq!(sales["members"].as_array().map(Vec::len), Some(2), "the local Bob is not the directory's: {sales}");
    let sales = sales["id"].as_str().context("an id")?;
    let project = json!({"name": "Project", "owner": "alice", "members": ["ann", "bob-acme"]});
    let project = backend.done("POST", "/v1/groups", Some(project)).await?;
    let project = format!("/v1/groups/{}", project["group"].as_str().context("an id")?);
    let officer = Operator::hired(&stage, "officer", "auditor", 2).await?;
    done(&["staff", "link", "--config", &config, "officer", "alice"]).await?;
    officer.does(&["staff", "whoami"]).await?;

    let mut alice = stage.logged_in("alice", "phone", 2).await?;
    refuses_local_changes(&mut alice, &backend, sales).await?;
    let renamed = scim(&acme, "PATCH /Users/alice", patch("Replace", "displayName", json!("Alice Ng")), 200).await?;
    let repeated = scim(&acme, "PATCH /Users/alice", patch("Replace", "displayName", json!("Alice Ng")), 200).await?;
    assert_eq!(renamed["meta"], repeated["meta"], "a repetition writes nothing");
    scim(&acme, "PATCH /Users/alice", patch("Replace", "userName", json!("ng@acme.example")), 200).await?;
    let found = scim(&acme, "GET /Users?filter=userName+eq+%22NG@acme.example%22", None, 200).await?;
    assert_eq!(found["Resources"][0]["id"], "alice", "{found}");
    assert_eq!(backend.get("/v1/users/alice").await?["name"], "Alice Ng");

    // Ann has left before her, and so does not get the group.
    scim(&acme, "DELETE /Users/ann", None, 204).await?;
    scim(&acme, "PATCH /Users/alice", patch("Replace", "active", json!("False")), 200).await?;
    assert_eq!(close_code(&mut alice).await?, CloseCode::Revoked as u16);
    assert_eq!(backend.get(&project).await?["owner"], "bob-acme");
    backend.refused("POST", "/v1/users/alice/activate", None, 403, "managed_by_directory").await?;
    ensure!(officer.does(&["staff", "whoami"]).await.is_err(), "she is out of the console");

    ensure!(stage.cluster.stop_all(DEADLINE).await, "the nodes stop");
    stage.cluster.start_all()?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    assert_eq!(token_login(&stage, "alice", 2).await?["name"], "user_deactivated");
    scim(&acme, "PATCH /Users/alice", patch("replace", "active", json!(true)), 200).await?;
    // Tokens of the second in which she left stay invalid.
    until("she is back", async || Ok(token_login(&stage, "alice", 2).await?["type"] == "hello")).await?;
    officer.does(&["staff", "whoami"]).await?;
    assert_eq!(backend.get("/v1/users/alice/groups").await?["groups"].as_array().map(Vec::len), Some(2));
    assert_eq!(hire(&acme, "Ann").await?, "ann-acme", "an external id can pass to another person");
    done(&["identity", "join", "--config", &config, "ann-acme", "--into", "ann"]).await?;
    assert_eq!(backend.get("/v1/users/ann").await?["active"], true);

    // After her erasure the directory does not know her, and her id is never given again.
    done(&["app", "set", "--config", &config, "main", "--cooling-off", "0"]).await?;
    done(&["user", "erase", "--config", &config, "ann", "--yes"]).await?;
    until("she is erased", async || Ok(acme.ask("GET", "/scim/v2/Users/ann", None).await?.status == 404)).await?;
    assert_eq!(hire(&acme, "Ann").await?, "ann-acme-2");

    // Another directory gets the local Bob, because the operator says so. It never gets a person of the first one.
    let other = backend.with_key(&scim_key(&stage, "other", &["--take-over"]).await?);
    done(&["identity", "domains", "--config", &config, "other", "acme.example"]).await?;
    scim(&other, "POST /Users", Some(json!({"userName": "alice@acme.example"})), 409).await?;
    scim(&other, "POST /Users", Some(json!({"userName": "bob@freemail.example"})), 409).await?;
    assert_eq!(scim(&other, "POST /Users", Some(json!({"userName": "Bob"})), 201).await?["id"], "bob");
    assert_eq!(login(&stage, 2, "laptop", password("bob", PASSWORD)).await?.1["name"], "bad_credentials");
    scim(&other, "DELETE /Users/alice", None, 404).await?;
    scim(&other, &format!("DELETE /Groups/{sales}"), None, 404).await?;
    finds_the_groups_that_it_wrote(&other).await?;
    stage.equal_digests().await
}

async fn finds_the_groups_that_it_wrote(directory: &HttpBackend) -> Result<()> {
    for name in ["Two  blanks", "No\u{a0}break", " Edges ", &"ж".repeat(78)] {
        let made = scim(directory, "POST /Groups", Some(json!({"displayName": name})), 201).await?;
        let filter: String = format!("displayName eq \"{name}\"").bytes().map(|byte| format!("%{byte:02X}")).collect();
        let found = scim(directory, &format!("GET /Groups?filter={filter}"), None, 200).await?;
        assert_eq!(found["Resources"][0]["id"], made["id"], "{name}: {found}");
    }
    Ok(())
}

async fn refuses_local_changes(alice: &mut Raw, backend: &HttpBackend, sales: &str) -> Result<()> {
    let account = ask(alice, json!({"type": "get_account"})).await?;
    assert_eq!(account["directory"], json!({"name": "acme", "owns": ["name", "mail_address", "password"]}));
    for request in [
        json!({"type": "set_profile", "profile": {"name": "The boss"}}),
        json!({"type": "change_password", "password": PASSWORD, "new": "battery staple"}),
        json!({"type": "leave", "group": sales}),
    ] {
        let answer = ask(alice, request).await?;
        assert_eq!(answer["name"], "managed_by_directory", "{answer}");
        ensure!(answer["message"].as_str().is_some_and(|text| text.contains("change it there")), "{answer}");
    }
    let own_field = json!({"type": "set_profile", "profile": {"fields": {"status": "at lunch"}}});
    assert_eq!(ask(alice, own_field).await?["type"], "done");
    assert_eq!(backend.get("/v1/users/alice/profile").await?["name"], "Alice");
    let group = format!("/v1/groups/{sales}");
    let members = format!("{group}/members");
    for (method, path, body) in [
        ("PUT", "/v1/users/alice/profile", json!({"name": "The boss"})),
        ("PUT", "/v1/users/alice/mail-address", json!({"address": "a@home.example"})),
        ("PUT", "/v1/users/alice/password", json!({"password": PASSWORD})),
        ("PATCH", group.as_str(), json!({"change": {"name": "Mine"}})),
        ("POST", members.as_str(), json!({"users": ["bob"]})),
    ] {
        backend.refused(method, path, Some(body), 403, "managed_by_directory").await?;
    }
    assert_eq!(backend.get(&group).await?["directory"], "acme");
    Ok(())
}
