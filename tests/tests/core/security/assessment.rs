//! The questions of a vendor assessment: passwords, the length of logins, HSTS, and the networks of API keys.

use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use serde_json::json;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::{TestStage, until};

use crate::accounts::invitations::staff;

const PASSWORD: &str = "correct horse";

/// One node of a new cluster, with one line of its configuration replaced.
async fn with_line(old: &str, new: &str) -> Result<TestStage> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 2, 0)?;
    let config = cluster.dir().join("node-1/campanile.toml");
    let text = std::fs::read_to_string(&config)?;
    ensure!(text.contains(old), "{text}");
    std::fs::write(config, text.replace(old, new))?;
    TestStage::of(cluster, dir).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_id_or_the_address_is_refused_as_a_password() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let jonas = |password| {
        Some(json!({"users": [{"user": "jonas.berg", "mail_address": "jberg.hr@bell.example", "password": password}]}))
    };
    let personal = ["jonas.berg", "Jonas.Berg", "JBerg.HR@bell.example", "jberg.hr"];
    for password in personal {
        let imported = backend.done("POST", "/v1/users/import", jonas(password)).await?;
        ensure!(imported.to_string().contains("id or email address"), "{password}: {imported}");
    }
    backend.done("POST", "/v1/users/import", jonas(PASSWORD)).await?;
    let (mut raw, _) = login(&stage, 1, "desk", password("jonas.berg", PASSWORD)).await?;
    for new in personal {
        backend
            .refused("PUT", "/v1/users/jonas.berg/password", Some(json!({"password": new})), 400, "invalid_field")
            .await?;
        let changed =
            ask(&mut raw, json!({"id": 2, "type": "change_password", "password": PASSWORD, "new": new})).await?;
        ensure!(changed.to_string().contains("weak_password"), "{changed}");
    }
    let by_staff = json!({"app": "main", "user": "mara.lind", "password": "mara.lind"});
    ensure!(stage.cluster.admin(1)?.post::<serde_json::Value>("/v1/users", &by_staff).await.is_err());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn maximum_login_age_ends_the_session_and_the_kept_login() -> Result<()> {
    let stage = with_line("[client]", "[client]\nmax_login_age = \"3s\"").await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "ann", "password": PASSWORD}]}))).await?;
    let mut by_token = stage.logged_in("bob", "desk", 1).await?;
    let (mut raw, hello) = login(&stage, 1, "desk", password("ann", PASSWORD)).await?;
    assert_eq!(raw.closed().await?, 4003);
    let is_refused = async || Ok(login(&stage, 1, "desk", stay(&hello)?).await?.1["type"] == "error");
    until("the kept login has ended", is_refused).await?;
    assert_eq!(login(&stage, 1, "desk", password("ann", PASSWORD)).await?.1["type"], "hello");
    assert_eq!(ask(&mut by_token, json!({"id": 2, "type": "ping"})).await?["re"], 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_listeners_of_a_new_cluster_send_hsts() -> Result<()> {
    let older = with_line("hsts = \"365d\"", "").await?;
    for (stage, wanted) in [(TestStage::start(1, 2).await?, Some("max-age=31536000")), (older, None)] {
        for url in [stage.cluster.client_url(1)?, stage.cluster.admin_url(1)?] {
            for path in ["/", "/v1/users", "/nothing"] {
                let (_, headers, _) =
                    HttpBackend::new(&url, stage.cluster.ca_pem(), "")?.fetch_as("GET", path, &[]).await?;
                let sent = headers.get("strict-transport-security").map(|value| value.to_str()).transpose()?;
                assert_eq!(sent, wanted, "{url}{path}");
            }
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limited_api_key_works_only_from_its_networks_on_every_node() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let made = staff(&stage, "app api-key create main --name orders --all-scopes --network 127.0.0.2").await?;
    let [id, key] = ["id", "key"].map(|field| made[field].as_str().unwrap_or_default());
    let backend = HttpBackend::new(&stage.cluster.client_url(2)?, stage.cluster.ca_pem(), key)?;
    let statuses = async || {
        let elsewhere = backend.from(Ipv4Addr::new(127, 0, 0, 3)).ask("GET", "/v1/app", None).await?.status;
        anyhow::Ok([backend.from(Ipv4Addr::new(127, 0, 0, 2)).ask("GET", "/v1/app", None).await?.status, elsewhere])
    };
    assert_eq!(statuses().await?, [200, 403]);
    staff(&stage, &format!("app api-key limit main {id} --network 10.0.0.0/8 --network 127.0.0.3/32")).await?;
    assert_eq!(statuses().await?, [403, 200]);
    staff(&stage, &format!("app api-key limit main {id} --anywhere")).await?;
    assert_eq!(statuses().await?, [200, 200]);

    // Node 1 learns of the use on node 2, and keeps it.
    let used_ms = async |stage: &TestStage| {
        let list = stage.cluster.admin(1)?.list_access().await?.entries;
        list.iter().find(|entry| entry.entry.ends_with(id)).and_then(|entry| entry.used_ms).context("a last use")
    };
    let before = used_ms(&stage).await?;
    let file = stage.cluster.config(1)?.node.data_dir.join("usage/access.times");
    until("it is saved", async || Ok(file.exists())).await?;
    for node in [1, 2] {
        stage.cluster.kill(node)?;
    }
    stage.cluster.start(1)?;
    until("it is read again", async || Ok(used_ms(&stage).await.ok() == Some(before))).await
}
