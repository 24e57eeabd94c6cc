//! SCIM is tried with an independent checker, and with the largest requests that it accepts.

use std::cell::Cell;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::limits;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tests::TestStage;
use tests::attachments::ask;
use tests::cli::done;
use tests::developer::{python_with, repository};
use tests::figures::figure;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::scim::{hire, scim, scim_key};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scim2_tester_finds_nothing() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let python = python_with(&dir.path().join("python"), &["scim2-tester[httpx2]==0.6.5"])?;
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
            try_join_all(sessions.iter_mut().map(|raw| ask(raw, 2, json!({"type": "ping"})))).await?;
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
