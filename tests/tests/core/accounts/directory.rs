//! An office provisions its people and groups by SCIM. They cannot change what the directory owns, and one who leaves is
//! out on every node.

use std::cell::Cell;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::errors::CloseCode;
use chat::ids::NodeId;
use chat::limits;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tests::cli::{Operator, done};
use tests::developer::{python_with, repository};
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::raw::{Raw, RawHeard};
use tests::{DEADLINE, TestStage, scale, skip, until};

use crate::passwords::{login, password};

const PASSWORD: &str = "correct horse";

async fn scim_key(stage: &TestStage, directory: &str, more: &[&str]) -> Result<String> {
    let config = stage.config_file(1);
    let create = ["app", "api-key", "create", "--config", &config, "main", "--name", "scim", "--json", "--directory"];
    let made: Value = serde_json::from_str(&done(&[&create[..], &[directory], more].concat()).await?)?;
    Ok(made["key"].as_str().context("a key")?.to_owned())
}

/// Sends a request to SCIM that has to get this status, and returns the body.
async fn scim(client: &HttpBackend, request: &str, body: Option<Value>, status: u16) -> Result<Value> {
    let (method, path) = request.split_once(' ').context("a method and a path")?;
    let answer = client.ask(method, &format!("/scim/v2{path}"), body).await?;
    ensure!(answer.status == status, "{request}: {answer:?}");
    Ok(answer.body)
}

/// Creates a person, and returns the id.
async fn hire(client: &HttpBackend, name: &str) -> Result<Value> {
    let address = format!("{}@acme.example", name.to_lowercase());
    let person = json!({"userName": address, "externalId": name, "displayName": name, "emails": [{"value": address}]});
    Ok(scim(client, "POST /Users", Some(person), 201).await?["id"].clone())
}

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
    stage.equal_digests().await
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scim2_tester_finds_nothing() -> Result<()> {
    if scale() == 1 {
        return skip::journey("backends");
    }
    let dir = tempfile::tempdir()?;
    let Some(python) = python_with(&dir.path().join("python"), &["scim2-tester[httpx2]==0.6.5"])? else {
        return skip::tool("python3-venv");
    };
    let stage = TestStage::start(1, 1).await?;
    let url = stage.cluster.client_url(1)?;
    let authority = url.split('/').nth(2).context("an address")?;
    let authority_file = dir.path().join("ca.pem");
    std::fs::write(&authority_file, stage.cluster.ca_pem())?;
    let mut command = Command::new(python);
    command.arg(repository().join("tests/scripts/scim_check.py")).arg(format!("https://{authority}/scim/v2"));
    command.arg(authority_file).env("SCIM_KEY", scim_key(&stage, "acme", &[]).await?);
    let output = tokio::task::spawn_blocking(move || command.output()).await??;
    let printed = [output.stdout, output.stderr].concat();
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&printed));
    Ok(())
}

/// Requests near the limit of a body, each with its name, its method and path, and its status.
fn heavy_requests(group: &str) -> Vec<(&'static str, String, Value, u16)> {
    let values = |count: usize| -> Value { (0..count).map(|number| json!({"value": format!("m{number}")})).collect() };
    let conditions = [r#"value co "x""#; 120].join(" and ");
    let removals = |list: &str, count: usize| {
        let mut operations = vec![json!({"op": "remove", "path": format!("{list}[{conditions}]")}); 365];
        operations[0] = json!({"op": "add", "path": list, "value": values(count)});
        json!({"Operations": operations})
    };
    let alice = "/Users/alice";
    vec![
        ("a person's patch", format!("PATCH {alice}"), removals("emails", 1_900), 400),
        ("a group's patch", format!("PATCH /Groups/{group}"), removals("members", 10_000), 400),
        ("a whole person", format!("PUT {alice}"), json!({"userName": "a", "emails": values(54_000)}), 400),
        (
            "a whole group",
            format!("PUT /Groups/{group}"),
            json!({"displayName": "All", "members": values(54_000)}),
            200,
        ),
        ("a search", "POST /.search".to_owned(), json!({"filter": conditions, "unknown": values(54_000)}), 200),
    ]
}

/// The longest time that one of the sessions waits for an answer while a request to SCIM runs.
async fn longest_wait(sessions: &mut [Raw], request: impl Future<Output = Result<()>>) -> Result<Duration> {
    let is_answered = Cell::new(false);
    let pings = async {
        let mut longest = Duration::ZERO;
        while !is_answered.get() {
            let asked = Instant::now();
            try_join_all(sessions.iter_mut().map(|raw| ask(raw, json!({"type": "ping"})))).await?;
            longest = longest.max(asked.elapsed());
            tests::breath().await;
        }
        anyhow::Ok(longest)
    };
    let answered = async { request.await.map(|()| is_answered.set(true)) };
    Ok(tokio::try_join!(pings, answered)?.0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_largest_scim_requests_do_not_hold_the_users_of_another_app() -> Result<()> {
    if scale() == 1 {
        return skip::journey("backends");
    }
    let stage = TestStage::start(1, 1).await?;
    let config = stage.config_file(1);
    done(&["app", "create", "--config", &config, "shop", "--name", "The shop"]).await?;
    let create =
        ["app", "api-key", "create", "--config", &config, "shop", "--name", "scim", "--json", "--directory", "acme"];
    let made: Value = serde_json::from_str(&done(&create).await?)?;
    let shop = HttpBackend::of(&stage, 1).await?.with_key(made["key"].as_str().context("a key")?);
    hire(&shop, "Alice").await?;
    let group = scim(&shop, "POST /Groups", Some(json!({"displayName": "All"})), 201).await?;
    // Connections go to the workers in turn, so each worker gets a session.
    let mut sessions = Vec::new();
    for number in 0..std::thread::available_parallelism()?.get().div_ceil(2) {
        sessions.push(stage.logged_in(&format!("user{number}"), "phone", 1).await?);
    }
    for (name, request, body, status) in heavy_requests(group["id"].as_str().context("an id")?) {
        let body = body.to_string();
        let bytes = body.len();
        ensure!(bytes <= limits::SCIM_BODY_BYTES, "{name} has {bytes} bytes");
        let (method, path) = request.split_once(' ').context("a method and a path")?;
        let sent = Box::pin(async {
            let answer = shop.send(method, &format!("/scim/v2{path}"), body).await?;
            ensure!(answer.status == status, "{name}: {answer:?}");
            anyhow::Ok(())
        });
        let longest = longest_wait(&mut sessions, sent).await?;
        figure(format!("SCIM, {name} of {} KiB: longest wait in another app", bytes >> 10), format!("{longest:.1?}"))?;
        ensure!(longest <= Duration::from_millis(50), "{name} held a user for {longest:?}");
    }
    Ok(())
}
