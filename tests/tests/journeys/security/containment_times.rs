//! Measures over many rounds how soon a containment holds on every node, and a locked user's sessions end.
//! docs/internals/security-figures.md has the figures.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::containment::{Contained, LoginScope};
use chat::errors::CloseCode;
use chat::wire::Target;
use futures_util::future::try_join_all;
use node_control::containments::NewContainment;
use serde_json::json;
use tests::figures::figure;
use tests::raw::{Raw, RawHeard};
use tests::{TestStage, app, sized, until, user};
use tokio::net::TcpSocket;
use tokio::time::error::Elapsed;

/// Of the longest text each: more than the buffers of a socket hold.
const MESSAGES: usize = 400;
/// The target for a cut on every node, 99 of 100 times.
const HOLDS_WITHIN: Duration = Duration::from_millis(500);
/// The target for every cut.
const CUT_WITHIN: Duration = Duration::from_secs(1);
/// The same for an app with ten thousand sessions.
const ALL_WITHIN: Duration = Duration::from_secs(5);
/// Logins at once.
const AT_ONCE: usize = 50;

/// When the node told the session that it is over.
async fn cut(raw: &mut Raw) -> Result<Instant> {
    loop {
        if let RawHeard::Closed(code) = raw.hear().await? {
            ensure!(code == CloseCode::Revoked as u16, "{code}");
            return Ok(Instant::now());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_locked_is_cut_on_every_node() -> Result<()> {
    let stage = TestStage::start(3, 4).await?;
    let rounds = sized(21, 100);
    let mut times = Vec::new();
    for round in 0..rounds {
        let name = format!("eve{round}");
        let mut sessions = try_join_all((1..=3).map(|node| stage.logged_in(&name, "desk", node))).await?;
        let admin = stage.cluster.admin(1 + round as u64 % 3)?;
        let what = Contained::AccountLocked { app: app(), user: user(&name) };
        let new = NewContainment { what, for_ms: 600_000, reason: "a test".to_owned() };
        let begun = Instant::now();
        let (done, ends) = tokio::join!(admin.call(&new), try_join_all(sessions.iter_mut().map(cut)));
        ensure!(done?.changed);
        times.push(ends?.into_iter().map(|end| end - begun).max().context("three sessions")?);
    }
    times.sort_unstable();
    let median = times[rounds / 2];
    let p99 = times[rounds * 99 / 100 - 1];
    let slowest = times[rounds - 1];
    let what = format!("until the last of three nodes has cut its session, {rounds} rounds");
    figure(what, format!("median {median:?}, p99 {p99:?}, slowest {slowest:?}"))?;
    ensure!(p99 < HOLDS_WITHIN && slowest < CUT_WITHIN, "p99 {p99:?}, slowest {slowest:?}");
    Ok(())
}

/// Sessions of one app, over all nodes: `SESSIONS=10000` is what docs/internals/security-figures.md has figures of.
fn many() -> usize {
    std::env::var("SESSIONS").ok().and_then(|text| text.parse().ok()).unwrap_or(sized(100, 300))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_sessions_of_an_app_are_cut() -> Result<()> {
    let stage = TestStage::configured(3, 4, "\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\n").await?;
    let numbers: Vec<usize> = (0..many()).collect();
    let mut open = Vec::new();
    for row in numbers.chunks(AT_ONCE) {
        let names: Vec<(String, u64)> = row.iter().map(|n| (format!("user{n}"), 1 + *n as u64 % 3)).collect();
        for mut session in try_join_all(names.iter().map(|(name, node)| stage.logged_in(name, "desk", *node))).await? {
            // Each answers heartbeats until it is cut.
            open.push(tokio::spawn(async move {
                loop {
                    match cut(&mut session).await {
                        // It was quiet for longer than a frame may take.
                        Err(error) if error.root_cause().is::<Elapsed>() => {}
                        ended => break ended,
                    }
                }
            }));
        }
    }
    let count = open.len();
    let what = Contained::LoginsEnded { app: app(), whose: LoginScope::Everybody };
    let new = NewContainment { what, for_ms: 600_000, reason: "a test".to_owned() };
    let begun = Instant::now();
    ensure!(stage.cluster.admin(2)?.call(&new).await?.changed);
    let ends: Vec<Instant> = try_join_all(open).await?.into_iter().collect::<Result<_>>()?;
    let last = ends.into_iter().max().context("sessions")? - begun;
    figure(format!("until the last of {count} sessions of an app was cut"), format!("{last:?}"))?;
    ensure!(last < ALL_WITHIN, "{last:?}");
    Ok(())
}

/// A client that does not read: what waits for it stands in front of the close frame.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_socket_whose_client_does_not_read_is_shut() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let socket = TcpSocket::new_v4()?;
    socket.set_recv_buffer_size(4_096)?;
    let mut eve = Raw::connect_with(socket, &stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    ensure!(eve.login(&stage.token("eve")?, "desk").await?["type"] == "hello");
    eve.text(json!({"id": 2, "type": "resume"}).to_string()).await?;
    ensure!(eve.frame().await?["type"] == "resumed");
    let (ann, events) = stage.connect("ann", &[1]).await?;
    drop(events);
    let text = "x".repeat(chat::limits::TEXT_BYTES);
    for _ in 0..MESSAGES {
        ann.send_text(Target::User(user("eve")), text.clone()).await?;
    }
    let what = Contained::AccountLocked { app: app(), user: user("eve") };
    let begun = Instant::now();
    stage.cluster.admin(1)?.call(&NewContainment { what, for_ms: 60_000, reason: "a test".to_owned() }).await?;
    until("only ann's socket is open", async || Ok(stage.cluster.admin(1)?.status().await?.sessions == 1)).await?;
    let shut = begun.elapsed();
    figure("until the socket of a client that does not read was shut", format!("{shut:?}"))?;
    ensure!(shut < CUT_WITHIN);
    drop(eve);
    Ok(())
}
