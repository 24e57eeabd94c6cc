//! A user's logins on real nodes: the list of devices, ending sessions everywhere at once, tokens that are too old then, and the
//! tokens of apps' backends with their own clocks.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use aws_lc_rs::signature::Ed25519KeyPair;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use campanile_client::{Auth, Client, ClientOptions, CredentialsFuture, Events, RequestError};
use chat::command::Revoked;
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{DeviceId, NodeId};
use chat::wire::Credentials;
use serde_json::{Value, json};
use tests::raw::Raw;
use tests::{TestStage, closed, until, user};

async fn on(stage: &TestStage, device: &str, node: NodeId) -> Result<(Client, Events)> {
    let mut options = stage.options("alice", &[node])?;
    options.device.id = DeviceId::new(device)?;
    Client::connect(options).await.with_context(|| format!("{device} connects"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_end_on_every_node_and_older_tokens_are_good_for_nothing() -> Result<()> {
    let stage = TestStage::start(3, 4).await?;
    let old = stage.options("alice", &[1, 2, 3])?;
    let token = stage.token("alice")?;
    let (phone, _phone) = on(&stage, "phone", 1).await?;
    let (_tab, mut tabs) = on(&stage, "tab", 2).await?;
    let (_desk, mut desks) = on(&stage, "desk", 3).await?;
    let listed = async || {
        let mut ids: Vec<String> = phone.devices().await?.into_iter().map(|device| device.id.to_string()).collect();
        ids.sort();
        Ok(ids == ["desk", "phone", "tab"])
    };
    until("all devices are listed", listed).await?;

    phone.revoke_logins(Revoked::Device(DeviceId::new("tab")?)).await?;
    assert_eq!(closed(&mut tabs).await?, CloseCode::Revoked as u16);
    phone.revoke_logins(Revoked::Others(DeviceId::new("phone")?)).await?;
    assert_eq!(closed(&mut desks).await?, CloseCode::Revoked as u16);
    // The phone goes on; the token that it came with is refused on every node, itself included.
    phone.ping().await?;
    for node in 1..=3 {
        let mut options = old.clone();
        options.urls = vec![stage.cluster.client_url(node)?];
        let refused = Client::connect(options).await.err().context("an old token was accepted")?;
        assert!(refused.to_string().contains(ErrorCode::LoginRevoked.name()), "{refused}");
    }
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    assert_eq!(raw.login(&token, "desk").await?["name"], ErrorCode::LoginRevoked.name());
    assert_eq!(raw.closed().await?, CloseCode::TokenExpired as u16, "a new one would do");
    // A token counts in whole seconds: it is good once it is of a later one.
    let good = async || match phone.refresh(stage.token("alice")?).await {
        Ok(_) => Ok(true),
        Err(RequestError::Rejected { error, .. }) if error.code == ErrorCode::LoginRevoked.number() => Ok(false),
        Err(error) => Err(error.into()),
    };
    until("a new token is good", good).await?;
    let (bob, _) = stage.connect("bob", &[2]).await?;
    let foreign = bob.refresh(stage.token("alice")?).await.err().context("a token of another user")?;
    assert!(
        matches!(foreign, RequestError::Rejected { ref error, .. } if error.code == ErrorCode::BadCredentials.number())
    );
    assert_eq!(bob.session().map(|session| session.user), Some(user("bob")));
    Ok(())
}

/// A token with these claims, signed with the app's key.
fn signed(app_key_pem: &str, claims: &Value) -> Result<String> {
    let key: String = app_key_pem.lines().filter(|line| !line.starts_with("-----")).collect();
    let key = Ed25519KeyPair::from_pkcs8(&STANDARD.decode(key)?).map_err(|error| anyhow::anyhow!("{error}"))?;
    let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let text = format!("{}.{}", part(&json!({"alg": "EdDSA"})), part(claims));
    Ok(format!("{text}.{}", URL_SAFE_NO_PAD.encode(key.sign(text.as_bytes()))))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_clock_of_an_apps_server_is_ahead_and_clients_go_on_once_it_is_right() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let key = stage.cluster.app_key_pem().to_owned();
    let token = move |ahead_s: u64| {
        let now_s = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() + ahead_s;
        signed(&key, &json!({"sub": "alice", "aud": "main", "iat": now_s, "nbf": now_s, "exp": now_s + 24 * 3_600}))
    };
    for ahead_s in [70, 120] {
        stage.let_in(&token(ahead_s)?, "phone", 1).await.with_context(|| format!("{ahead_s} s"))?;
    }
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let refused = raw.login(&token(600)?, "phone").await?;
    assert_eq!((&refused["name"], &refused["retryable"]), (&json!("token_not_yet_valid"), &json!(true)), "{refused}");
    ensure!(refused["retry_after_ms"].as_u64().is_some_and(|wait_ms| wait_ms > 0), "{refused}");
    assert_eq!(raw.closed().await?, CloseCode::TokenExpired as u16);

    let asked = Arc::new(AtomicU32::new(0));
    let count = asked.clone();
    let auth = Auth::Refreshed(Arc::new(move || -> CredentialsFuture {
        // The clock is corrected after the fourth token.
        let ahead_s = if count.fetch_add(1, Ordering::Relaxed) < 4 { 600 } else { 0 };
        let token = token(ahead_s).map(Credentials::Token).map_err(|error| error.to_string());
        Box::pin(async move { token })
    }));
    let (alice, _events) = Client::connect(ClientOptions { auth, ..stage.options("alice", &[1])? }).await?;
    alice.ping().await?;
    assert_eq!(asked.load(Ordering::Relaxed), 5);
    Ok(())
}
