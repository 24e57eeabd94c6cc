//! An app requires a second factor, and mails links to users who have forgotten their password.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::errors::CloseCode;
use chat::proof::Challenge;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::proofs::proof_for;
use tests::slow_mail::SlowMailServer;
use tests::{TestStage, until};

use super::second_factor::{code, login_with, text};

const OLD: &str = "correct horse";
const NEW: &str = "battery staple";
const FACTOR: &str = "/v1/account/factor";
const FORGOT: &str = "/v1/account/forgot-password";
const RESET: &str = "/v1/account/reset-password";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_adds_the_required_factor_and_then_forgets_the_password() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let port = mail.port;
    let settings =
        format!("\n[notify.mail]\nserver = \"127.0.0.1:{port}\"\nfrom = \"chat@bell.example\"\ntls = false\n");
    let stage = TestStage::configured(1, 1, &settings).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "alice", "password": OLD}]}))).await?;
    backend.done("PUT", "/v1/users/alice/mail-address", Some(json!({"address": "alice@example.org"}))).await?;
    let visitor = backend.with_key("");
    let recovery = Box::pin(the_app_requires_a_factor(&stage, &visitor)).await?;
    Box::pin(the_password_is_forgotten(&stage, &visitor, &mail, &recovery)).await?;

    let records = done(&["audit", "search", "--config", &stage.config_file(1), "--log", "usage"]).await?;
    for verb in ["add_factor", "ask_reset_link", "reset_password"] {
        ensure!(records.contains(verb), "{verb}: {records}");
    }
    ensure!(stage.incidents(1).await?.is_empty(), "an incident has opened");
    Ok(())
}

/// Returns the recovery codes.
async fn the_app_requires_a_factor(stage: &TestStage, visitor: &HttpBackend) -> Result<Value> {
    let auth = password("alice", OLD);
    let prepare = |auth: &Value| Some(json!({"auth": auth, "kind": "code"}));
    let (mut open, hello) = login(stage, 1, "phone", auth.clone()).await?;
    visitor.refused("POST", FACTOR, prepare(&auth), 403, "forbidden").await?;
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--require-factor", "on"]).await?;
    for auth in [auth.clone(), stay(&hello)?] {
        let (mut refused, answer) = login(stage, 1, "phone", auth).await?;
        assert_eq!(answer["name"], "factor_setup_required");
        assert_eq!(refused.closed().await?, CloseCode::LoginFailed as u16);
    }
    assert_eq!(login(stage, 1, "app", json!({"token": stage.token("bob")?})).await?.1["type"], "hello");

    visitor.refused("POST", FACTOR, prepare(&password("alice", NEW)), 403, "bad_credentials").await?;
    let setup = visitor.done("POST", FACTOR, prepare(&auth)).await?;
    let secret = text(&setup["setup"]["code"]["secret"])?;
    let add = json!({"auth": auth, "change": {"add_code": {"secret": secret, "code": code(secret, 0)?}}});
    let added = visitor.done("POST", FACTOR, Some(add.clone())).await?;
    assert_eq!(open.closed().await?, CloseCode::Revoked as u16);
    visitor.refused("POST", FACTOR, Some(add), 403, "factor_required").await?;

    let pass = text(&added["factor"]["code"])?;
    let (mut phone, hello) = login_with(stage, 1, "phone", &auth, pass).await?;
    assert_eq!(hello["type"], "hello", "{hello}");
    assert_eq!(login_with(stage, 1, "laptop", &auth, pass).await?.1["name"], "wrong_factor");
    let remove = json!({"id": 2, "type": "change_factors", "change": "remove_code", "password": OLD});
    assert_eq!(ask(&mut phone, remove).await?["name"], "factor_setup_required");
    Ok(added["recovery_codes"].clone())
}

async fn the_password_is_forgotten(
    stage: &TestStage,
    visitor: &HttpBackend,
    mail: &SlowMailServer,
    recovery: &Value,
) -> Result<()> {
    let wish = proved_wish(visitor, "Alice@example.org").await?;
    visitor.refused("POST", FORGOT, Some(wish.clone()), 403, "forbidden").await?;
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--password-reset", "on"]).await?;
    assert_eq!(visitor.get("/my-data/app?app=main").await?["password_reset"], true);
    for wish in [wish.clone(), wish, proved_wish(visitor, "nobody").await?] {
        assert_eq!(visitor.done("POST", FORGOT, Some(wish)).await?, json!({"accepted": true}));
    }
    until("the mail has come", async || Ok(!mail.recipients().is_empty())).await?;
    let secret = secret_in(&mail.texts()[0])?;
    let reset = |new: &str, factor: Value| {
        Some(json!({"app": "main", "user": "alice", "reset": secret, "new": new, "factor": factor}))
    };
    let factor = |number: usize| json!({"code": recovery[number]});
    visitor.refused("POST", RESET, reset(NEW, Value::Null), 403, "factor_required").await?;
    visitor.refused("POST", RESET, reset("12345678", factor(1)), 403, "weak_password").await?;
    let (mut phone, hello) = login_with(stage, 1, "phone", &password("alice", OLD), text(&recovery[0])?).await?;
    assert_eq!(hello["type"], "hello", "nothing has changed so far: {hello}");

    let answer = visitor.done("POST", RESET, reset(NEW, factor(1))).await?;
    assert_eq!(phone.closed().await?, CloseCode::Revoked as u16);
    visitor.refused("POST", RESET, reset(OLD, factor(2)), 403, "bad_credentials").await?;
    let pass = text(&answer["factor"]["code"])?;
    assert_eq!(login_with(stage, 1, "phone", &password("alice", NEW), pass).await?.1["type"], "hello");
    until("she is told of the new password", async || Ok(mail.recipients() == ["alice@example.org"; 2])).await
}

pub(crate) async fn proved_wish(visitor: &HttpBackend, user: &str) -> Result<Value> {
    let mut wish = json!({"app": "main", "user": user});
    let answer = visitor.ask("POST", FORGOT, Some(wish.clone())).await?;
    let challenge: Challenge = serde_json::from_value(answer.body["challenge"].clone())?;
    wish["proof"] = proof_for(&challenge).into();
    Ok(wish)
}

pub(crate) fn body_of(mail: &str) -> Result<String> {
    let (head, body) = mail.split_once("\n\n").context("a body")?;
    Ok(match head.contains("Content-Transfer-Encoding: base64") {
        true => String::from_utf8(STANDARD.decode(body.replace('\n', ""))?)?,
        false => body.replace("=\n", "").replace("=3D", "="),
    })
}

pub(crate) fn secret_in(mail: &str) -> Result<String> {
    let body = body_of(mail)?;
    let (_, rest) = body.split_once("/#user=alice&reset=").with_context(|| format!("a link: {body}"))?;
    Ok(rest.split_whitespace().next().context("a secret")?.to_owned())
}
