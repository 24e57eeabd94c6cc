//! Clients that are not a person's own device, on a real node: guests of live rooms, companions and bots.

use std::fs;

use anyhow::{Context, Result, ensure};
use aws_lc_rs::signature::Ed25519KeyPair;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::{AppChange, LoginPolicy};
use chat::containment::{Contained, LoginScope};
use chat::errors::CloseCode;
use chat::limits;
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_control::containments::NewContainment;
use node_control::endpoints::{Access, ENDPOINTS};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use serde_json::{Value, json};
use tests::developer::repository;
use tests::http::HttpBackend;
use tests::raw::{Raw, RawHeard};
use tests::{TestStage, app, has_incident, until};
use tokio::net::TcpSocket;
use uuid::Uuid;

const ROOM: &str = "01936f3e-7c00-7000-8000-0000000000f1";
const OTHER_ROOM: &str = "01936f3e-7c00-7000-8000-0000000000f2";
/// Connections that wait for their login together. The test's rule allows half as many.
const WAVE: usize = 12;

/// Signs any claims as the app.
fn sign(stage: &TestStage, mut claims: Value) -> Result<String> {
    let now_s = unix_ms() / 1_000;
    claims["aud"] = json!(app());
    claims["iat"] = now_s.into();
    claims["exp"] = claims["exp"].as_u64().unwrap_or(now_s + 3_600).into();
    let signed = [json!({"alg": "EdDSA"}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let key = PrivateKeyDer::from_pem_slice(stage.cluster.app_key_pem().as_bytes())?;
    let signature = Ed25519KeyPair::from_pkcs8(key.secret_der())?.sign(signed.as_bytes());
    Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

async fn connect(stage: &TestStage) -> Result<Raw> {
    Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await
}

/// `expected` is the type of the answer, or the name of an error.
async fn gets(raw: &mut Raw, expected: &str, mut request: Value) -> Result<Value> {
    request["id"] = 2.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == 2 {
            ensure!(frame["type"] == expected || frame["name"] == expected, "{request} got {frame}, not {expected}");
            return Ok(frame);
        }
    }
}

async fn login_gets(stage: &TestStage, expected: &str, token: &str, platform: &str) -> Result<Raw> {
    let mut raw = connect(stage).await?;
    let login = json!({"type": "login", "auth": {"token": token}, "device": {"id": platform, "platform": platform}});
    gets(&mut raw, expected, login).await?;
    Ok(raw)
}

async fn close_code(mut raw: Raw) -> Result<u16> {
    loop {
        if let RawHeard::Closed(code) = raw.hear().await? {
            return Ok(code);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_guest_watches_the_rooms_of_its_token_and_can_do_nothing_else() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    // This account has the name that `hello` gives to guests, and must lend them no rights.
    stage.logged_in("guest", "phone", 1).await?;
    for group in [ROOM, OTHER_ROOM] {
        backend.done("POST", "/v1/groups", Some(json!({"group": group, "owner": "guest", "name": "Sale"}))).await?;
        backend.done("PUT", &format!("/v1/groups/{group}/live"), Some(json!({}))).await?;
    }
    let token = sign(&stage, json!({"watch": [ROOM]}))?;
    let mut guest = connect(&stage).await?;
    assert_eq!(guest.login(&token, "tab").await?["guest"], true);
    let watch = |group| json!({"type": "watch_room", "group": group});
    gets(&mut guest, "watching", watch(ROOM)).await?;
    gets(&mut guest, "done", json!({"type": "like_room", "group": ROOM})).await?;
    gets(&mut guest, "forbidden", watch(OTHER_ROOM)).await?;
    gets(&mut guest, "not_live", json!({"type": "like_room", "group": OTHER_ROOM})).await?;
    other_requests_are_refused(&mut guest).await?;
    all_routes_are_refused(&stage, &backend.with_key(&token), &token).await?;
    login_gets(&stage, "bad_credentials", &sign(&stage, json!({"sub": "ann", "watch": [ROOM]}))?, "web").await?;

    // A newer token can only add rooms.
    for (expected, claims) in [
        ("bad_credentials", json!({"sub": "guest"})),
        ("forbidden", json!({"watch": [OTHER_ROOM]})),
        ("refreshed", json!({"watch": [ROOM, OTHER_ROOM]})),
    ] {
        gets(&mut guest, expected, json!({"type": "refresh", "token": sign(&stage, claims)?})).await?;
    }
    gets(&mut guest, "watching", watch(OTHER_ROOM)).await?;

    // On a slow machine this token expires before its login, which closes the connection in the same way.
    let brief = sign(&stage, json!({"watch": [ROOM], "exp": unix_ms() / 1_000 - limits::TOKEN_LEEWAY_S + 2}))?;
    let mut late = connect(&stage).await?;
    late.login(&brief, "tab").await?;
    assert_eq!(close_code(late).await?, CloseCode::TokenExpired as u16);
    login_gets(&stage, "token_expired", &brief, "web").await?;

    let admin = stage.cluster.admin(1)?;
    admin.freeze_app(&app()).await?;
    assert_eq!(close_code(guest).await?, CloseCode::Revoked as u16);
    login_gets(&stage, "app_frozen", &token, "web").await?;
    admin.thaw_app(&app()).await?;

    let guest = login_gets(&stage, "hello", &token, "web").await?;
    let what = Contained::LoginsEnded { app: app(), whose: LoginScope::Tokens { key: None, before_ms: None } };
    admin.call(&NewContainment { what, for_ms: 3_600_000, reason: "a test".to_owned() }).await?;
    assert_eq!(close_code(guest).await?, CloseCode::Revoked as u16);
    login_gets(&stage, "login_revoked", &token, "web").await?;
    Ok(())
}

/// Every type of request has a golden file, so future ones are tried too.
async fn other_requests_are_refused(guest: &mut Raw) -> Result<()> {
    let allowed = ["unwatch_room", "like_room", "ping", "refresh", "logout"];
    let mut refused = 0;
    for file in fs::read_dir(repository().join("chat/golden/frames"))? {
        let file = file?;
        if file.file_name().to_string_lossy().starts_with("client_") {
            let request: Value = serde_json::from_slice(&fs::read(file.path())?)?;
            if !allowed.iter().any(|kind| request["type"] == *kind) {
                gets(guest, "forbidden", request).await?;
                refused += 1;
            }
        }
    }
    ensure!(refused > 100, "only {refused} requests were tried");
    Ok(())
}

async fn all_routes_are_refused(stage: &TestStage, guest: &HttpBackend, token: &str) -> Result<()> {
    let staff = HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), token)?;
    let closed = ENDPOINTS.iter().filter(|endpoint| endpoint.access != Access::Open);
    let mut routes: Vec<_> = closed.map(|route| (&staff, route.method.to_owned(), route.path.to_owned())).collect();
    routes.push((guest, "GET".to_owned(), "/scim/v2/Users".to_owned()));
    for (path, methods) in guest.get("/v1/openapi.json").await?["paths"].as_object().context("paths")? {
        let methods = methods.as_object().context("methods")?.keys();
        routes.extend(methods.map(|method| (guest, method.to_uppercase(), format!("/v1{path}"))));
    }
    routes.push((guest, "POST".to_owned(), "/v1/files".to_owned()));
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str()), ("tus-resumable", "1.0.0"), ("upload-length", "1")];
    for (listener, method, path) in routes {
        let path = path.replace("{group}", ROOM).replace("{app}", "main").replace(['{', '}'], "");
        let (status, _, body) = listener.fetch_as(&method, &path, &headers).await?;
        let refused = if method == "POST" && path == "/v1/files" { 403 } else { 401 };
        ensure!(status == refused, "{method} {path}: {status} {body:?}");
    }
    guest.refused("POST", "/v1/account/keep", Some(json!({"auth": {"token": token}})), 403, "bad_credentials").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crowd_behind_one_address_leaves_login_records_and_no_incident() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let rules = dir.path().join("rules.toml");
    let shipped = fs::read_to_string(repository().join("node/security/src/data/rules.toml"))?;
    fs::write(&rules, shipped.replace("\"amount > 200\"", &format!("\"amount > {}\"", WAVE / 2)))?;
    let stage = TestStage::configured(1, 1, &format!("\n[security]\nrules = {rules:?}\n")).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let users = backend.get("/v1/users").await?;
    let token = sign(&stage, json!({"watch": [ROOM], "device_jti": "shared"}))?;
    let mut crowd = Vec::new();
    for _ in 0..6 {
        let mut wave = try_join_all((0..WAVE).map(|_| connect(&stage))).await?;
        let devices: Vec<_> = wave.iter().map(|_| Uuid::now_v7().to_string()).collect();
        let hellos = try_join_all(wave.iter_mut().zip(&devices).map(|(raw, device)| raw.login(&token, device))).await?;
        ensure!(hellos.iter().all(|hello| hello["guest"] == true), "{hellos:?}");
        crowd.extend(wave);
    }
    assert_eq!(backend.get("/v1/users").await?, users);
    let log: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    let visits = log.iter().map(|entry| &entry["event"]["login"]["visit"]).filter(|visit| visit["app"] == "main");
    let is_guest = |visit: &&Value| visit["user"].is_null() && visit["device"].is_null() && visit["ip"] == "127.0.0.1";
    assert_eq!(visits.filter(is_guest).count(), crowd.len());

    // Silent connections from another address are still found. By then the rules have seen the crowd.
    let url = stage.cluster.client_url(1)?;
    let mut silent = Vec::new();
    for _ in 0..WAVE {
        let socket = TcpSocket::new_v4()?;
        socket.bind("127.0.0.2:0".parse()?)?;
        silent.push(Raw::connect_with(socket, &url, stage.cluster.ca_pem()).await?);
    }
    drop(silent);
    until("the silent connections open an incident", async || has_incident(&stage, "B04.ip").await).await?;
    let log: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    let about_crowd = log.iter().find(|entry| entry["event"]["alert"]["visit"]["ip"] == "127.0.0.1");
    ensure!(about_crowd.is_none(), "{about_crowd:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn assistants_log_no_user_out_stream_many_answers_and_get_only_offered_buttons() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::LoginPolicy(LoginPolicy::NewestWins)]).await?;
    let mut phone = stage.logged_in("ann", "phone", 1).await?;
    login_gets(&stage, "forbidden", &stage.token("ann")?, "mcp").await?;
    let mut ann = login_gets(&stage, "hello", &sign(&stage, json!({"sub": "ann", "companion": true}))?, "mcp").await?;
    gets(&mut phone, "devices", json!({"type": "devices"})).await?;
    stage.logged_in("ann", "laptop", 1).await?;
    assert_eq!(close_code(phone).await?, CloseCode::Replaced as u16);

    let backend = HttpBackend::of(&stage, 1).await?;
    backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "bot"}]}))).await?;
    backend.done("PUT", "/v1/users/bot/kind", Some(json!({"kind": "bot"}))).await?;
    let mut bot = stage.logged_in("bot", "server", 1).await?;
    let offer = |id| json!({"kind": "buttons", "text": "Refund?", "buttons": [{"id": id, "text": "Yes"}]});
    let send = |to, body| json!({"type": "send", "to": {"user": to}, "client_msg_id": Uuid::now_v7(), "body": body});
    gets(&mut bot, "ack", send("ann", offer("first"))).await?;
    let id = Uuid::now_v7();
    let edit =
        json!({"type": "edit", "conversation": "p:ann:bot", "seq": 1, "client_msg_id": id, "body": offer("new")});
    gets(&mut bot, "ack", edit).await?;
    for (expected, button) in [("ack", "first"), ("ack", "new"), ("message_refused", "other")] {
        let mut press = send("bot", json!({"kind": "pressed", "button": button, "text": "Yes"}));
        press["reply_to"] = 1.into();
        gets(&mut ann, expected, press).await?;
    }
    for _ in 0..limits::BOT_STREAMS {
        let id = Uuid::now_v7();
        let part = json!({"type": "stream", "to": {"user": "ann"}, "client_msg_id": id, "offset": 0, "text": "I"});
        gets(&mut bot, "done", part).await?;
    }
    Ok(())
}
