//! Every way in has the guards of the first one, and no unknown client takes what others need.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use chat::app::Scope;
use chat::containment::Contained;
use chat::ids::AppId;
use chat::limits;
use chat::privacy::Right;
use chat::proof::Challenge;
use chat::wire::{Body, Credentials, Target};
use futures_util::StreamExt;
use futures_util::future::{try_join, try_join_all};
use futures_util::stream::FuturesUnordered;
use node_control::apps::AddApiKey;
use node_control::client::AdminClient;
use node_control::containments::{NewContainment, Release};
use serde_json::{Value, json};
use tests::figures::bound;
use tests::http::{HalfSent, HttpBackend};
use tests::proofs::proof_for;
use tests::{TestStage, app, until, user};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

const PASSWORD: &str = "correct horse";
/// An attacker's address.
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

async fn contain(admin: &AdminClient, what: &Contained) -> Result<()> {
    let new = NewContainment { what: what.clone(), for_ms: 3_600_000, reason: "a test".to_owned() };
    admin.call(&new).await?;
    Ok(())
}

async fn log(admin: &AdminClient) -> Result<Vec<Value>> {
    Ok(admin.get("/v1/security/log?limit=1000&reason=tests").await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_held_back_at_the_login_is_held_back_wherever_a_password_is_taken() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let people = json!({"users": [{"user": "alice", "password": PASSWORD}, {"user": "bob", "password": PASSWORD}]});
    backend.done("POST", "/v1/users/import", Some(people)).await?;
    let auth = |name: &str, password: &str| Credentials::Password {
        app: app(),
        user: user(name),
        password: password.to_owned(),
    };
    let keep = async |name: &str, password: &str, proof: Option<String>| {
        let shown = json!({"auth": auth(name, password), "proof": proof});
        backend.with_key("").ask("POST", "/v1/account/keep", Some(shown)).await
    };
    ensure!(keep("alice", PASSWORD, None).await?.status == 200);
    let locked = Contained::AccountLocked { app: app(), user: user("alice") };
    contain(&admin, &locked).await?;
    until("alice is locked out", async || Ok(keep("alice", PASSWORD, None).await?.name() == "account_locked")).await?;
    ensure!(keep("alice", "a good guess", None).await?.name() == "bad_credentials");
    let refused = |entry: &&Value| entry["event"]["login"]["result"]["refused"]["reason"].is_string();
    let reasons: Vec<String> = log(&admin).await?.iter().filter(refused).map(ToString::to_string).collect();
    ensure!(reasons.iter().any(|entry| entry.contains("account_locked")), "{reasons:?}");
    ensure!(reasons.iter().any(|entry| entry.contains("wrong password")), "{reasons:?}");

    // An attacker guesses bob's password: every attempt as bob then needs a proof of work, also with a session.
    let mut options = stage.options("bob", &[1])?;
    options.auth = auth("bob", PASSWORD).into();
    let (bob, _events) = campanile_client::Client::connect(options).await?;
    contain(&admin, &Contained::AccountChallenged { app: app(), user: user("bob") }).await?;
    let mut asked = Value::Null;
    until("a proof of work is asked for", async || {
        asked = keep("bob", PASSWORD, None).await?.body;
        Ok(asked["name"] == "challenge_required")
    })
    .await?;
    let challenge: Challenge = serde_json::from_value(asked["challenge"].clone())?;
    let proof = Some(proof_for(&challenge));
    ensure!(keep("bob", "a good guess", proof.clone()).await?.name() == "challenge_required", "it is for one password");
    ensure!(keep("bob", PASSWORD, proof).await?.status == 200);
    ensure!(bob.ask_right(Uuid::now_v7(), Right::Access, auth("bob", "a good guess")).await.is_err());
    bob.ask_right(Uuid::now_v7(), Right::Access, auth("bob", PASSWORD))
        .await
        .context("our client does the work by itself")?;
    admin.call(&Release { what: locked }).await?;
    until("alice is let in again", async || Ok(keep("alice", PASSWORD, None).await?.status == 200)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_sent_for_nothing_costs_little_and_keeps_no_client_out() -> Result<()> {
    const TRIES: usize = 300;
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let anonymous = backend.with_key("").from(ELSEWHERE);
    for _ in 0..TRIES {
        let answer = anonymous.ask("POST", "/v1/account/keep", Some(json!({"auth": {"token": "x"}}))).await?;
        ensure!(answer.name() == "bad_credentials", "{answer:?}");
    }
    let is_try = |entry: &&Value| entry["event"]["login"]["visit"]["ip"] == ELSEWHERE.to_string();
    let records = log(&admin).await?.iter().filter(is_try).count();
    // They may fall into two minutes.
    ensure!((1..=2 * limits::REFUSALS_PER_MINUTE as usize + 1).contains(&records), "{records}");

    let large = anonymous.half_send("/v1/account/keep", 2_097_000).await?.answer().await;
    ensure!(large.starts_with("HTTP/1.1 413"), "at once: {large}");
    let (slow, waited) = anonymous.half_send("/v1/account/keep", 1_000).await?.timed_answer().await?;
    ensure!(slow.starts_with("HTTP/1.1 400"), "{slow}");
    bound("until half a body is refused", waited, ..Duration::from_millis(limits::BODY_TIMEOUT_MS + 1_000))?;

    // Operators have their own listener, and it has places for them.
    let url = admin_url(&stage)?;
    let knocks = HttpBackend::new(&url, stage.cluster.ca_pem(), "")?.from(ELSEWHERE);
    let mut held: Vec<HalfSent> = Vec::new();
    for _ in 0..300 {
        held.extend(knocks.half_send("/v1/join", 1_000).await.ok());
    }
    ensure!(held.len() <= limits::ADMIN_GUESTS_PER_ADDRESS, "{}", held.len());
    admin.status().await.context("an operator gets in")?;
    let of_joins =
        async || anyhow::Ok(log(&admin).await?.iter().filter(|entry| entry.to_string().contains("join")).count());
    let before = of_joins().await?;
    let refused = knocks.from(Ipv4Addr::new(127, 0, 0, 3)).ask("POST", "/v1/join", Some(json!({}))).await?;
    ensure!(refused.status == 400 && of_joins().await? == before, "nothing is written down: {refused:?}");
    Ok(())
}

fn admin_url(stage: &TestStage) -> Result<String> {
    Ok(format!("https://{}", stage.cluster.config(1)?.admin.listen))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_apps_backend_takes_no_other_apps_place() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let own = HttpBackend::of(&stage, 1).await?;
    let shop = AppId::new("shop")?;
    let _: Value = admin.post("/v1/apps", &json!({"app": shop, "name": "Shop"})).await?;
    let wanted = AddApiKey {
        name: "backend".into(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let key = admin.make_api_key(&shop, &wanted).await?.key;
    let greedy = own.with_key(&key).from(ELSEWHERE);
    let mut held = Vec::new();
    // A slow machine ends the first ones before the last ones come: then it never has them all.
    while held.len() < limits::API_BODIES_AT_ONCE && greedy.ask("GET", "/v1/users", None).await?.status == 200 {
        held.extend(try_join_all((0..64).map(|_| greedy.half_send("/v1/users/import", 1_000))).await?);
        own.get("/v1/users").await.context("the other app has its own places")?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_that_wait_for_events_keep_no_others_out_and_end_with_their_key() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let admin = stage.cluster.admin(1)?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    drop(stage.logged_in("bob", "phone", 1).await?);
    let wanted = AddApiKey {
        name: "poller".into(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let key = admin.make_api_key(&app(), &wanted).await?.key;
    let poller = backend.with_key(&key);
    let wait = async || {
        loop {
            let answer = poller.ask("GET", "/v1/events?wait=60", None).await?;
            // Before they wait, the requests count against the other limits.
            if answer.status != 429 || answer.body.to_string().contains("wait for events") {
                return anyhow::Ok(answer);
            }
        }
    };
    let mut waiting: FuturesUnordered<_> = (0..=limits::API_WAITING_PER_APP).map(|_| wait()).collect();
    let too_many = waiting.next().await.context("an answer")??;
    ensure!(too_many.name() == "overloaded", "all others wait: {too_many:?}");
    backend.get("/v1/app").await?;

    let id = key.split('_').nth(1).context("the key's id")?;
    let _: Value = admin.delete(&format!("/v1/apps/main/api-keys/{id}")).await?;
    alice.send(Target::User(user("bob")), Body::Text { text: "not for the old key".to_owned() }).await?;
    while let Some(answer) = waiting.next().await {
        let answer = answer?;
        ensure!(answer.name() == "bad_api_key", "{answer:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_phone_connects_and_only_an_apps_own_pages_may_frame_its_users() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let admin = stage.cluster.admin(1)?;
    // The first byte of a TLS handshake, whose rest is late.
    let mut phone = TcpStream::connect(stage.cluster.config(1)?.client.listen).await?;
    phone.write_all(&[0x16]).await?;
    let closed = tokio::spawn(timeout(Duration::from_millis(3_500), async move { phone.read_u8().await }));

    let _: Value = admin.post("/v1/apps", &json!({"app": "shop", "name": "Shop"})).await?;
    let _: Value = admin.post("/v1/apps/shop/clients", &json!({"client": "https://shop.example"})).await?;
    let browser = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), "")?;
    let notice = async |app: &str| browser.get(&format!("/my-data/app?app={app}&from=https://shop.example")).await;
    ensure!(notice("shop").await?["may_frame"] == true);
    ensure!(notice("main").await?["may_frame"].is_null());
    ensure!(closed.await?.is_err(), "the node did not wait for the rest of the handshake");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_that_arrives_while_the_node_stalls_is_answered() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let browser = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), "")?;
    let path = "/my-data/app?app=main";
    let (frozen, is_frozen) = oneshot::channel();
    let freeze = async {
        // Meanwhile the node completes the handshake of the first connection.
        browser.get(path).await?;
        stage.cluster.freeze(1)?;
        frozen.send(()).ok().context("the node is resumed later")
    };
    let resume = async {
        is_frozen.await?;
        // Longer than the node waits for a request.
        sleep(Duration::from_secs(6)).await;
        Ok(stage.cluster.resume(1)?)
    };
    let (answer, ()) = try_join(browser.get_after(freeze, path), resume).await?;
    ensure!(answer.status == 200, "{answer:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_nodes_memory_is_written_to_no_disk() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let pid = stage.cluster.pid(1).context("it runs")?;
    let limits = std::fs::read_to_string(format!("/proc/{pid}/limits"))?;
    let cores = limits.lines().find(|line| line.starts_with("Max core file size")).context("a limit")?;
    ensure!(cores.split_whitespace().nth(4) == Some("1"), "{cores}");
    Ok(())
}
