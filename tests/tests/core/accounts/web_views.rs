//! Apps made with Capacitor, Electron or React Native log in beside a registered web site, on one node.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{TestStage, until};
use uuid::Uuid;

/// Returns `hello`, or the name of the error.
async fn log_in(stage: &TestStage, origin: &str, features: Value) -> Result<String> {
    let mut raw = Raw::connect_from(origin, &stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let device = json!({"id": "phone", "platform": "test", "features": features});
    let login = json!({"id": 1, "type": "login", "auth": {"token": stage.token("alice")?}, "device": device});
    raw.text(login.to_string()).await?;
    let frame = raw.frame().await?;
    Ok(frame["name"].as_str().or(frame["type"].as_str()).unwrap_or_default().to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn installed_apps_with_an_origin_are_not_taken_for_web_pages() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let config = stage.config_file(1);
    let add = async |client: &str| done(&["app", "client", "add", "--config", &config, "main", client]).await;
    let own = stage.cluster.client_url(1)?.replacen("ws", "http", 1).replace("/v1/connect", "");
    let package = json!({"app_package": "com.example.chat"});

    add("https://shop.example.org").await?;
    assert_eq!(log_in(&stage, "capacitor://localhost", json!({})).await?, "hello");
    assert_eq!(log_in(&stage, "file://", json!({})).await?, "hello");
    assert_eq!(log_in(&stage, &own, package.clone()).await?, "hello", "React Native");
    assert_eq!(log_in(&stage, &own, json!({})).await?, "client_not_registered", "the node's own page");
    assert_eq!(log_in(&stage, "null", package).await?, "forbidden", "a sandboxed frame of any site");

    add("capacitor://localhost").await?;
    assert_eq!(log_in(&stage, "capacitor://localhost", json!({})).await?, "hello");
    assert_eq!(log_in(&stage, "tauri://localhost", json!({})).await?, "client_not_registered");

    // A web view uploads a file through a proxy that offers the service below a path.
    let http = HttpBackend::of(&stage, 1).await?;
    let token = format!("Bearer {}", stage.token("alice")?);
    let headers = [
        ("origin", "capacitor://localhost"),
        ("x-forwarded-prefix", "/chat"),
        ("authorization", token.as_str()),
        ("tus-resumable", "1.0.0"),
        ("upload-length", "5"),
    ];
    let (status, headers, _) = http.fetch_as("POST", "/v1/files", &headers).await?;
    ensure!(status == 201 && headers["access-control-allow-origin"] == "capacitor://localhost", "{headers:?}");
    ensure!(headers["location"].to_str()?.starts_with("/chat/v1/files/"), "{headers:?}");

    // Previews are off by default, and an error names the member who does not exist.
    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    bob.text(json!({"id": 2, "type": "link_preview", "url": own}).to_string()).await?;
    assert_eq!(bob.frame().await?, json!({"type": "link_preview", "re": 2}));
    let members = ["alice", "dave"];
    let group = json!({"id": 3, "type": "create_group", "group": Uuid::now_v7(), "name": "X", "members": members});
    bob.text(group.to_string()).await?;
    assert_eq!(bob.frame().await?["message"], "there is no user dave");

    // This client has never resumed, and reads nothing more. A drained node drops it all the same.
    let admin = stage.cluster.admin(1)?;
    admin.call(&node_control::status::DrainRequest { spread_ms: 0 }).await?;
    until("no client is left", async || Ok(admin.status().await?.sessions == 0)).await?;
    assert_eq!(bob.closed().await?, chat::errors::CloseCode::GoingAway as u16);
    Ok(())
}
