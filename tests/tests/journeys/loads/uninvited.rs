//! An anonymous client asks for all that needs no login, all at once; then one app's backend does the same with
//! its key. The node's memory and disk hardly grow, people go on talking, and operators get in.
//!
//! `CAMPANILE_UNINVITED_S=600 cargo test -p tests --test journeys uninvited -- --nocapture` takes ten minutes for each, and prints the
//! figures.

use std::net::Ipv4Addr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bench::usage::WatchedProcess;
use campanile_client::Client;
use chat::app::Scope;
use chat::ids::AppId;
use chat::wire::Target;
use node_control::apps::AddApiKey;
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{TestStage, user};
use tokio::net::TcpSocket;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{interval, timeout};

/// Unless it is said otherwise.
const SECONDS: u64 = 4;
const GROWS_BY: u64 = 50 << 20;
const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// How long a connection is held that says nothing more.
const HELD: Duration = Duration::from_secs(12);

fn seconds() -> Result<Duration> {
    let said = std::env::var("CAMPANILE_UNINVITED_S").map_or(Ok(SECONDS), |text| text.parse());
    Ok(Duration::from_secs(said.context("CAMPANILE_UNINVITED_S is a number")?))
}

/// An attacker has a separate machine: here their threads come last.
fn outside() -> Result<Runtime> {
    // If it may not, its figures are worse.
    let last = || rustix::process::setpriority_process(None, 19).unwrap_or_default();
    Ok(Builder::new_multi_thread().worker_threads(2).enable_all().on_thread_start(last).build()?)
}

/// What a node has in memory and on its disk.
#[derive(Debug, Clone, Copy)]
struct Size {
    memory: u64,
    disk: u64,
}

fn size(stage: &TestStage) -> Result<Size> {
    let process = WatchedProcess { name: "node 1".to_owned(), pid: stage.cluster.pid(1).context("it runs")? };
    Ok(Size { memory: process.usage()?.resident_bytes, disk: occupied(&stage.cluster.dir().join("node-1"))? })
}

fn occupied(dir: &Path) -> Result<u64> {
    let mut all = 0;
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        // Files come and go meanwhile.
        let Ok(metadata) = entry.metadata() else { continue };
        all += if metadata.is_dir() { occupied(&entry.path())? } else { metadata.blocks() * 512 };
    }
    Ok(all)
}

/// How long messages of people take until they are acknowledged, sorted; and operators get in meanwhile.
async fn talk(stage: &TestStage, ann: &Client, how_long: Duration) -> Result<Vec<Duration>> {
    let begun = Instant::now();
    let admin = stage.cluster.admin(1)?;
    let mut took = Vec::new();
    let mut clock = interval(Duration::from_millis(50));
    while begun.elapsed() < how_long {
        let sent = Instant::now();
        ann.send_text(Target::User(user("ben")), "still here").await?;
        took.push(sent.elapsed());
        if took.len() % 10 == 0 {
            admin.status().await.context("an operator gets in")?;
        }
        clock.tick().await;
    }
    took.sort_unstable();
    Ok(took)
}

fn at(sorted: &[Duration], percent: usize) -> Duration {
    sorted.get(sorted.len().saturating_sub(1) * percent / 100).copied().unwrap_or_default()
}

/// Asks for the same again and again, however it is answered.
async fn keep_asking(backend: HttpBackend, method: &'static str, paths: Vec<&'static str>, body: Option<Value>) {
    loop {
        for path in &paths {
            let body = body.as_ref().map(Value::to_string).unwrap_or_default();
            // Refused, or no answer: that is what it is for.
            let _ = backend.send(method, path, body).await;
        }
    }
}

/// Requests whose bodies never end, as many as are taken.
async fn never_end(backend: HttpBackend, path: &'static str) {
    loop {
        if let Ok(half) = backend.half_send(path, 60_000).await {
            tokio::spawn(timeout(HELD, half.answer()));
        }
    }
}

/// WebSockets on which no client logs in.
async fn never_log_in(url: String, ca_pem: Vec<u8>) -> Result<()> {
    loop {
        let socket = TcpSocket::new_v4()?;
        socket.bind((ELSEWHERE, 0).into())?;
        if let Ok(mut raw) = Raw::connect_with(socket, &url, &ca_pem).await {
            tokio::spawn(async move { timeout(HELD, raw.hear()).await });
        }
    }
}

/// Connections that say nothing at all.
async fn say_nothing(address: String) -> Result<()> {
    let address = address.parse()?;
    let mut clock = interval(Duration::from_millis(5));
    loop {
        let socket = TcpSocket::new_v4()?;
        socket.bind((ELSEWHERE, 0).into())?;
        if let Ok(stream) = socket.connect(address).await {
            tokio::spawn(async move { timeout(HELD, stream.readable()).await.is_ok() });
        }
        clock.tick().await;
    }
}

/// All that `docs/reference/access.md` has for anonymous callers.
fn everything(stage: &TestStage, outside: &Runtime) -> Result<()> {
    let url = stage.cluster.client_url(1)?;
    let ca = stage.cluster.ca_pem().to_vec();
    let config = stage.cluster.config(1)?;
    let clients = HttpBackend::new(&url, &ca, "")?.from(ELSEWHERE);
    let operators = HttpBackend::new(&format!("https://{}", config.admin.listen), &ca, "")?.from(ELSEWHERE);
    let pages = vec!["/", "/kit.js", "/v1/nodes", "/v1/openapi.json", "/v1/privacy/key", "/v1/archives/none"];
    let guess = json!({"auth": {"app": "main", "user": "ann", "password": "a good guess"}});
    outside.spawn(keep_asking(clients.clone(), "GET", pages, None));
    outside.spawn(keep_asking(clients.clone(), "POST", vec!["/v1/account/keep"], Some(guess)));
    outside.spawn(keep_asking(operators.clone(), "GET", vec!["/healthz", "/readyz", "/v1/status"], None));
    outside.spawn(keep_asking(operators.clone(), "POST", vec!["/v1/join"], Some(json!({"secret": "none"}))));
    outside.spawn(never_end(clients, "/v1/account/keep"));
    outside.spawn(never_end(operators, "/v1/join"));
    outside.spawn(never_log_in(url, ca));
    outside.spawn(say_nothing(config.peer.listen.to_string()));
    outside.spawn(say_nothing(config.client.listen.to_string()));
    Ok(())
}

/// All at once that another app's backend may.
async fn greed(stage: &TestStage, outside: &Runtime) -> Result<()> {
    let admin = stage.cluster.admin(1)?;
    let shop = AppId::new("shop")?;
    let _: Value = admin.post("/v1/apps", &json!({"app": shop, "name": "Shop"})).await?;
    let wanted = AddApiKey {
        name: "greedy".into(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let key = admin.make_api_key(&shop, &wanted).await?.key;
    let backend = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), &key)?.from(ELSEWHERE);
    let carol = json!({"users": [{"user": "carol", "password": "correct horse"}]});
    for _ in 0..4 {
        outside.spawn(keep_asking(backend.clone(), "GET", vec!["/v1/users", "/v1/privacy/requests"], None));
        outside.spawn(keep_asking(backend.clone(), "POST", vec!["/v1/users/import"], Some(carol.clone())));
        outside.spawn(never_end(backend.clone(), "/v1/users/import"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_uninvited_take_no_room_and_no_time_of_others() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let how_long = seconds()?;
    let (ann, _) = stage.connect("ann", &[1]).await?;
    let (_ben, _) = stage.connect("ben", &[1]).await?;
    talk(&stage, &ann, how_long.min(Duration::from_secs(30)) / 2).await?;
    let usual = talk(&stage, &ann, how_long.min(Duration::from_secs(60))).await?;
    for what in ["without a login", "with another app's key"] {
        let before = size(&stage)?;
        let outside = outside()?;
        if what == "without a login" {
            everything(&stage, &outside)?
        } else {
            greed(&stage, &outside).await?
        }
        let meanwhile = talk(&stage, &ann, how_long).await;
        let after = size(&stage);
        outside.shutdown_background();
        let meanwhile = meanwhile?;
        let after = after?;
        let memory = after.memory.saturating_sub(before.memory);
        let disk = after.disk.saturating_sub(before.disk);
        println!(
            "{what}: memory +{} KiB, disk +{} KiB; {} messages, acknowledged in {:?} (usually {:?}), of 100 the slowest in {:?} ({:?})",
            memory >> 10,
            disk >> 10,
            meanwhile.len(),
            at(&meanwhile, 50),
            at(&usual, 50),
            at(&meanwhile, 99),
            at(&usual, 99),
        );
        ensure!(memory <= GROWS_BY && disk <= GROWS_BY, "{what}: {before:?}, then {after:?}");
    }
    Ok(())
}
