//! People behind one address, through the proxy that brings them: each is judged by their own address, and a whole office by what it does.

use anyhow::{Context, Result, bail, ensure};
use chat::wire::Credentials;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::raw::{Offered, Raw};
use tests::{TestStage, app, sized, until, user};
use uuid::Uuid;

/// At once: the node hashes one password per core, and refuses what waits for too long.
const ROW: usize = 4;
/// Reserved for documentation (RFC 5737).
const OFFICE: &str = "198.51.100.20";
const ATTACKER: &str = "203.0.113.9";

fn people() -> usize {
    sized(150, 500)
}

/// Connects a client from this address through the proxy. None if the address is refused.
async fn bring(stage: &TestStage, from: &str) -> Result<Option<Raw>> {
    let url = stage.cluster.client_url(1)?;
    let ca = stage.cluster.ca_pem();
    let offered = Offered { headers: &[("x-forwarded-for", from)], first: &[] };
    match Raw::connect_through(&url, ca, offered).await? {
        Ok(raw) => Ok(Some(raw)),
        Err(403) => Ok(None),
        Err(status) => bail!("refused with {status}"),
    }
}

/// What a login is answered: `hello`, or the name of an error.
async fn login(raw: &mut Raw, auth: &Credentials, device: &str) -> Result<String> {
    let device = json!({"id": device, "platform": "test"});
    raw.text(json!({"id": 1, "type": "login", "auth": auth, "device": device}).to_string()).await?;
    let answer = raw.frame().await?;
    Ok(answer["name"].as_str().unwrap_or("hello").to_owned())
}

fn password(name: &str, password: &str) -> Credentials {
    Credentials::Password { app: app(), user: user(name), password: password.to_owned() }
}

/// They all log in and greet those who came before them, one after the other, and stay for the day.
async fn day(stage: &TestStage) -> Result<()> {
    let mut office = Vec::new();
    for n in 0..people() {
        let mut raw = bring(stage, OFFICE).await?.context("the office is let in")?;
        let said = login(&mut raw, &stage.credentials(&format!("person{n}"))?, "desk").await?;
        ensure!(said == "hello", "person {n}: {said}");
        let before = format!("person{}", n.saturating_sub(1));
        let body = json!({"kind": "text", "text": "Good morning"});
        let send =
            json!({"id": 2, "type": "send", "to": {"user": before}, "client_msg_id": Uuid::now_v7(), "body": body});
        raw.text(send.to_string()).await?;
        loop {
            let frame = raw.frame().await?;
            if frame["re"] == 2 {
                ensure!(frame["type"] == "ack", "person {n}: {frame}");
                break;
            }
        }
        office.push(raw);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_behind_one_address_works_on_the_first_day_and_on_the_second() -> Result<()> {
    bench::files::raise_limit(u32::try_from(people())?).map_err(anyhow::Error::msg)?;
    let stage = TestStage::behind_a_proxy(1, 4).await?;
    for _ in 0..2 {
        day(&stage).await?;
    }
    let held = done(&["security", "blocks", "--config", &stage.config_file(1)]).await?;
    ensure!(!held.contains(OFFICE) && !held.contains("person"), "{held}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attack_through_a_proxy_costs_only_the_attackers_address() -> Result<()> {
    let stage = TestStage::behind_a_proxy(1, 2).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let names: Vec<String> = (0..25).map(|n| format!("person{n}")).collect();
    let users: Vec<Value> = names.iter().map(|name| json!({"user": name, "password": "correct horse"})).collect();
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    // Most of them mistype once, each at home.
    for (n, name) in names.iter().enumerate() {
        let at_home = format!("192.0.2.{n}");
        if n % 5 > 0 {
            let mut raw = bring(&stage, &at_home).await?.context("they are let in")?;
            assert_eq!(login(&mut raw, &password(name, "correct hrose"), "phone").await?, "bad_credentials");
        }
        let mut raw = bring(&stage, &at_home).await?.context("they are let in")?;
        assert_eq!(login(&mut raw, &password(name, "correct horse"), "phone").await?, "hello", "{name}");
    }

    let guess = async |n: usize| -> Result<bool> {
        let Some(mut raw) = bring(&stage, ATTACKER).await? else { return Ok(false) };
        let said = login(&mut raw, &password(&format!("name{n}"), "a good guess"), "bot").await?;
        Ok(said == "bad_credentials")
    };
    let mut tried = 0;
    until("the attacker is held back", async || {
        tried += ROW;
        Ok(try_join_all((tried..tried + ROW).map(&guess)).await?.contains(&false))
    })
    .await?;
    let held = done(&["security", "blocks", "--config", &stage.config_file(1)]).await?;
    ensure!(held.contains(ATTACKER) && !held.contains("127.0.0.1") && !held.contains("192.0.2."), "{held}");
    for (n, name) in names.iter().enumerate() {
        let mut raw = bring(&stage, &format!("192.0.2.{n}")).await?.context("they are let in as before")?;
        assert_eq!(login(&mut raw, &password(name, "correct horse"), "phone").await?, "hello", "{name}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proxy_says_whom_it_brings_in_each_of_the_usual_ways() -> Result<()> {
    let stage = TestStage::behind_a_proxy(1, 2).await?;
    let url = stage.cluster.client_url(1)?;
    let ca = stage.cluster.ca_pem();
    let config = stage.config_file(1);
    done(&["security", "block", "--config", &config, "--net", "203.0.113.0/24", "--for", "1h", "--reason", "a test"])
        .await?;
    let status = async |headers: &[(&'static str, &str)], first: &[u8]| -> Result<u16> {
        Ok(Raw::connect_through(&url, ca, Offered { headers, first }).await?.err().unwrap_or(101))
    };
    let binary = |last: u8| {
        let head = *b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c";
        [&head[..], &[203, 0, last, 9, 127, 0, 0, 1, 0x9c, 0x41, 0x1c, 0xf3]].concat()
    };
    for (last, expected) in [(113, 403), (114, 101)] {
        let address = format!("203.0.{last}.9");
        let mapped = format!("for=\"[::ffff:{address}]:4711\";proto=https");
        assert_eq!(status(&[("x-forwarded-for", &format!("10.9.9.9, {address}"))], b"").await?, expected);
        assert_eq!(status(&[("forwarded", &mapped)], b"").await?, expected);
        let text = format!("PROXY TCP4 {address} 127.0.0.1 40001 7411\r\n");
        assert_eq!(status(&[], text.as_bytes()).await?, expected);
        assert_eq!(status(&[], &binary(last)).await?, expected);
    }
    let both = [("forwarded", "for=192.0.2.1"), ("x-forwarded-for", "192.0.2.2")];
    assert_eq!(status(&both, b"").await?, 400, "one of them is forged");
    Ok(())
}

/// A node answers 400 if the visitor's `Forwarded` contradicts the proxy's `X-Forwarded-For`.
#[test]
fn the_samples_drop_the_forwarded_header_of_a_visitor() {
    assert!(include_str!("../../../../node/deploy/proxy/haproxy.cfg").contains("http-request del-header Forwarded"));
    assert!(include_str!("../../../../node/deploy/proxy/nginx.conf").contains("proxy_set_header Forwarded \"\";"));
}
