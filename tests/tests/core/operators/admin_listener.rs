//! Operators at the admin listener of a real node: with the token, without it, and with another cluster's authority.

use anyhow::{Result, ensure};
use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use node_control::client::{AdminClient, AdminError};
use node_control::local::LocalCluster;
use node_control::privacy::ErasureInfo;
use node_control::retention::{RetentionChange, RetentionTarget};
use node_control::staff::Me;
use node_control::status::{DrainRequest, NewUser};
use serde_json::Value;
use tests::http::HttpBackend;
use tests::{TestStage, app, user};

/// The request is refused for this reason.
fn refused<T>(answer: Result<T, AdminError>, code: ErrorCode, why: &str) -> Result<()> {
    let Err(AdminError::Refused { problem }) = answer else { anyhow::bail!("{why:?} was not refused") };
    ensure!(problem.code == code.number() && problem.message.contains(why), "{problem:?} is not {why:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_are_told_what_is_wrong_with_a_request() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let bob = NewUser { app: app(), user: user("bob"), password: Some("longenough".to_owned()) };
    admin.call(&bob).await?;
    refused(admin.call(&bob).await, ErrorCode::AccountExists, "user bob of app main already exists")?;
    let endless = DrainRequest { spread_ms: 3_600_001 };
    refused(admin.call(&endless).await, ErrorCode::InvalidField, "spread_ms: at most 3600000")?;
    let nothing = RetentionChange { app: app(), conversation: None, policy: None };
    refused(admin.call(&nothing).await, ErrorCode::InvalidField, "policy: required for an app")?;
    // Names with a special meaning in a URL arrive as they are.
    let conversation: ConversationId = "p:a+=[b]:c|?;".parse()?;
    let of = RetentionTarget { app: app(), conversation: Some(conversation) };
    refused(admin.retention(&of).await, ErrorCode::InvalidField, "there is no conversation p:a+=[b]:c|?;")?;
    for name in [".", ".."] {
        let state = admin.get::<ErasureInfo>(&format!("/v1/privacy/erasures/main/{name}")).await;
        let why = format!("there is no user {name} in app main: check the id, including upper and lower case");
        refused(state, ErrorCode::UserNotFound, &why)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_token_only_health_and_readiness_are_known() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let admin = stage.cluster.admin(1)?;
    let url = stage.cluster.admin_url(1)?;
    let token = std::fs::read_to_string(&stage.cluster.config(1)?.admin.token_file)?;
    for token in ["", &token.trim()[1..], &format!("{}2", token.trim())] {
        let stranger = AdminClient::new(&url, stage.cluster.ca_pem(), token)?;
        ensure!(stranger.ready().await?.ready);
        ensure!(stranger.get::<Value>("/healthz").await?["status"] == "ok");
        ensure!(matches!(stranger.status().await, Err(AdminError::Unauthorized { .. })), "{token:?}");
    }
    let stranger = HttpBackend::new(&url, stage.cluster.ca_pem(), "wrong")?;
    for resource in admin.get::<Me>("/v1/me").await?.may {
        let answer = stranger.ask(&resource.method, &resource.path.replace(['{', '}'], ""), None).await?;
        ensure!(answer.status == 401, "{resource:?}: {answer:?}");
    }
    let other = LocalCluster::init(&stage.cluster.dir().join("../other"), 1, 1, 7400)?;
    let distrustful = AdminClient::new(&url, other.ca_pem(), token.trim())?;
    ensure!(matches!(distrustful.status().await, Err(AdminError::Connect { .. })), "it has another authority");
    Ok(())
}
