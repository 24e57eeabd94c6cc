//! The second factor of a user and of staff, from its setup to its loss. Passkeys are tried in the console's test.

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientOptions, ConnectError};
use chat::errors::CloseCode;
use chat::ids::NodeId;
use chat::limits;
use chat::wire::{Credentials, FactorChange, FactorKind, FactorProof, FactorSetup, Password};
use node_auth::factor::CodeSecret;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::logins::{ask, login, password, stay};
use tests::raw::Raw;
use tests::{TestStage, app, until, user};

const PASSWORD: &str = "correct horse";

/// The code that a phone shows now, or so many steps later.
pub(crate) fn code(secret: &str, later: u64) -> Result<String> {
    Ok(CodeSecret::parse(secret).context("a secret")?.code_at(unix_ms() + later * 30_000))
}

pub(crate) fn text(value: &Value) -> Result<&str> {
    value.as_str().with_context(|| format!("a text: {value}"))
}

pub(crate) async fn login_with(
    stage: &TestStage,
    node: NodeId,
    device: &str,
    auth: &Value,
    code: &str,
) -> Result<(Raw, Value)> {
    let mut raw = Raw::connect(&stage.cluster.client_url(node)?, stage.cluster.ca_pem()).await?;
    let device = json!({"id": device, "platform": "test"});
    let frame = json!({"id": 1, "type": "login", "auth": auth, "device": device, "factor": {"code": code}});
    let answer = ask(&mut raw, frame).await?;
    Ok((raw, answer))
}

/// Sets up an authenticator app. Returns its secret and the answer.
async fn add_app(session: &mut Raw) -> Result<(String, Value)> {
    let setup = ask(session, json!({"id": 2, "type": "prepare_factor", "kind": "code"})).await?;
    let secret = text(&setup["setup"]["code"]["secret"])?.to_owned();
    let change = json!({"add_code": {"secret": secret, "code": code(&secret, 0)?}});
    let answer =
        ask(session, json!({"id": 3, "type": "change_factors", "change": change, "password": PASSWORD})).await?;
    Ok((secret, answer))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_factor_holds_on_every_node_and_survives_a_lost_phone() -> Result<()> {
    let stage = TestStage::start(2, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "alice", "password": PASSWORD}]}))).await?;
    let cursor = backend.get("/v1/events").await?["cursor"].clone();
    let recovery = Box::pin(a_user_sets_it_up(&stage)).await?;
    Box::pin(the_phone_is_lost(&stage, &recovery)).await?;
    Box::pin(the_office_helps(&stage, &backend, &recovery)).await?;
    let told = backend.get(&format!("/v1/events?after={}&wait=5&types=user.factor*", text(&cursor)?)).await?;
    let told: Vec<&Value> = told["events"].as_array().context("events")?.iter().map(|event| &event["type"]).collect();
    assert_eq!(told, ["user.factor_changed", "user.factor_changed", "user.factor_reset"]);
    Box::pin(staff_needs_one(&stage)).await
}

/// Returns the recovery codes.
async fn a_user_sets_it_up(stage: &TestStage) -> Result<Vec<String>> {
    let auth = password("alice", PASSWORD);
    let (mut phone, on_phone) = login(stage, 1, "phone", auth.clone()).await?;
    let (mut library, in_library) = login(stage, 2, "library", auth.clone()).await?;
    let (secret, added) = add_app(&mut phone).await?;
    let recovery: Vec<String> = serde_json::from_value(added["recovery_codes"].clone()).context(added)?;
    assert_eq!(recovery.len(), limits::RECOVERY_CODES);
    assert_eq!(library.closed().await?, CloseCode::Revoked as u16);
    assert_eq!(login(stage, 2, "library", stay(&in_library)?).await?.1["name"], "bad_credentials");
    assert_eq!(login(stage, 2, "phone", stay(&on_phone)?).await?.1["type"], "hello", "a kept device is not asked");

    // No door opens with the password alone.
    let refused = login(stage, 2, "laptop", auth.clone()).await?.1;
    assert_eq!(refused["factor"], json!({"code": true, "recovery": true}), "{refused}");
    let replace =
        json!({"new_password": {"app": "main", "user": "alice", "password": PASSWORD, "new": "another horse"}});
    assert_eq!(login(stage, 2, "laptop", replace).await?.1["name"], "factor_required");
    let anonymous = HttpBackend::new(&stage.cluster.client_url(2)?, stage.cluster.ca_pem(), "")?;
    anonymous.refused("POST", "/v1/account/keep", Some(json!({"auth": auth})), 403, "factor_required").await?;
    let mut by_token = None;
    until("a token of a later second is accepted", async || {
        let (raw, answer) = login(stage, 1, "app", json!({"token": stage.token("alice")?})).await?;
        by_token = Some(raw);
        Ok(answer["type"] == "hello")
    })
    .await?;
    let remove = json!({"id": 2, "type": "change_factors", "change": "remove_code", "password": PASSWORD});
    assert_eq!(ask(&mut by_token.context("a session")?, remove).await?["name"], "factor_required");

    // The same code on both nodes at once.
    let next = code(&secret, 1)?;
    let spaced = format!("{} {}", &next[..3], &next[3..]);
    let (one, two) =
        tokio::try_join!(login_with(stage, 1, "laptop", &auth, &spaced), login_with(stage, 2, "tablet", &auth, &next))?;
    let mut answers = [&one.1, &two.1].map(|answer| answer["name"].as_str().unwrap_or("hello"));
    answers.sort_unstable();
    assert_eq!(answers, ["hello", "wrong_factor"]);
    Ok(recovery)
}

async fn the_phone_is_lost(stage: &TestStage, recovery: &[String]) -> Result<()> {
    // Guesses on both nodes count together. A lock ends after some time, so a slow machine may need more of them.
    let auth = password("alice", PASSWORD);
    for guesses in 0.. {
        let answer = login_with(stage, 1 + guesses % 2, "laptop", &auth, "000000").await?.1;
        if answer["name"] == "factor_locked" {
            ensure!(guesses >= u64::from(limits::FACTOR_TRIES) && answer["retry_after_ms"].is_u64(), "{answer}");
            break;
        }
        ensure!(answer["name"] == "wrong_factor" && guesses < 8, "{answer}");
    }

    // One recovery code is enough for the login and for the new phone.
    let credentials = Credentials::Password { app: app(), user: user("alice"), password: PASSWORD.to_owned() };
    let options = ClientOptions { auth: credentials.into(), ..stage.options("alice", &[2])? };
    let refused = Client::connect(options.clone()).await.err().context("the password alone is refused")?;
    ensure!(matches!(&refused, ConnectError::Refused(error) if error.name == "factor_required"), "{refused}");
    let factor = Some(FactorProof::Code(Password(recovery[0].to_uppercase())));
    let (client, _events) = Client::connect(ClientOptions { factor, ..options }).await?;
    let FactorSetup::Code { secret, .. } = client.prepare_factor(FactorKind::Code).await? else {
        anyhow::bail!("the setup is not one for codes");
    };
    let first = Password(code(&secret.0, 0)?);
    let changed = client.change_factors(FactorChange::AddCode { secret: secret.clone(), code: first }, PASSWORD, None);
    assert_eq!(changed.await?.factors.recovery_codes, limits::RECOVERY_CODES - 1);
    assert_eq!(login_with(stage, 1, "laptop", &auth, &recovery[0]).await?.1["name"], "wrong_factor");
    assert_eq!(login_with(stage, 1, "laptop", &auth, &code(&secret.0, 1)?).await?.1["type"], "hello");
    Ok(())
}

async fn the_office_helps(stage: &TestStage, backend: &HttpBackend, recovery: &[String]) -> Result<()> {
    let reset = backend.done("POST", "/v1/users/alice/password/reset", Some(json!({}))).await?;
    let first =
        json!({"new_password": {"app": "main", "user": "alice", "password": reset["password"], "new": PASSWORD}});
    assert_eq!(login(stage, 2, "laptop", first.clone()).await?.1["name"], "factor_required");
    let (mut laptop, hello) = login_with(stage, 2, "laptop", &first, &recovery[1]).await?;
    assert_eq!(hello["type"], "hello", "{hello}");

    let config = stage.config_file(1);
    let listed = done(&["user", "factors", "--config", &config, "alice"]).await?;
    assert_eq!(listed.trim(), "authenticator app\nunused recovery codes: 8");
    done(&["user", "reset-factors", "--config", &config, "alice"]).await?;
    assert_eq!(laptop.closed().await?, CloseCode::Revoked as u16);
    assert_eq!(login(stage, 2, "laptop", password("alice", PASSWORD)).await?.1["type"], "hello");
    Ok(())
}

async fn staff_needs_one(stage: &TestStage) -> Result<()> {
    let config = stage.config_file(1);
    let ann = Operator::hired(stage, "ann", "security", 2).await?;
    let script = Operator::hired(stage, "backups", "operator", 2).await?;
    let token = std::fs::read_to_string(stage.cluster.dir().join("ann.token"))?;
    let alone = HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), token.trim())?;
    let refusal = async |path: &str| Ok::<_, anyhow::Error>(alone.ask("GET", path, None).await?.name().to_owned());
    ann.does(&["staff", "factor", "require", "--role", "security"]).await?;
    assert_eq!(refusal("/v1/staff").await?, "factor_setup_required");
    script.does(&["staff", "whoami"]).await?;

    let setup = alone.done("POST", "/v1/me/factors/setup", Some(json!({"kind": "code"}))).await?;
    let secret = text(&setup["code"]["secret"])?;
    let change = json!({"change": {"add_code": {"secret": secret, "code": code(secret, 0)?}}});
    let added = alone.done("POST", "/v1/me/factors", Some(change)).await?;
    let with_pass = alone.with_key(text(&added["token"])?);
    with_pass.get("/v1/staff").await?;
    for path in ["/v1/staff", "/v1/me", "/v1/me/factors"] {
        assert_eq!(refusal(path).await?, "factor_required", "{path}");
    }
    let console = alone.ask("POST", "/v1/session", Some(json!({"token": token}))).await?;
    assert_eq!(console.name(), "factor_required");
    assert_eq!(with_pass.ask("DELETE", "/v1/staff/ann/factors", None).await?.name(), "forbidden");

    ann.does(&["staff", "login", "--code", &code(secret, 1)?]).await?;
    let renewed = ann.asks(&["staff", "factor", "renew"]).await?;
    ensure!(renewed["recovery_codes"][0].is_string() && renewed["token"].is_null(), "{renewed}");
    assert_eq!(with_pass.ask("GET", "/v1/staff", None).await?.name(), "factor_required", "a change ends other passes");
    let old = json!({"factor": {"code": added["recovery_codes"][0]}});
    assert_eq!(alone.ask("POST", "/v1/me/login", Some(old)).await?.name(), "wrong_factor");
    assert_eq!(ann.asks(&["staff", "factor", "list"]).await?["enrolled"], json!(["ann"]));

    // The root account can always help.
    done(&["staff", "factor", "reset", "--config", &config, "ann"]).await?;
    assert_eq!(refusal("/v1/staff").await?, "factor_setup_required");
    done(&["staff", "factor", "require", "--config", &config, "--none"]).await?;
    ann.does(&["staff", "list"]).await?;
    let log = stage.cluster.admin(1)?.get::<Value>("/v1/security/log?limit=100").await?.to_string();
    ensure!(log.contains("staff.factor.reset") && !log.contains(secret), "{log}");
    Ok(())
}
