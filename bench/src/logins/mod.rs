//! Users log in while nodes are killed: checks that each killed node's audit logs on disk contain everything that it
//! had answered, and measures how soon it is signed.

mod disk;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use campanile_client::Client;
use chat::ids::{NodeId, UserId};
use serde::Serialize;
use tokio::task::JoinSet;

use crate::corpus::Rng;
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;
use crate::unfinished;
use disk::LogsOnDisk;

/// Concurrent visitors at each node.
const VISITORS_PER_NODE: usize = 2;
/// A killed node does not respond: the time limit of a login, and the pause before the next one.
const TIMEOUT: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(20);
/// Range of the random time between two kills, in milliseconds.
const BETWEEN_MS: (u64, u64) = (100, 1_500);
const READY_WITHIN: Duration = Duration::from_secs(60);

/// Usage records of this many milliseconds before a kill may be lost.
pub const USAGE_LOST_MS: u64 = 200;

#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct LoginsResult {
    pub kills: u32,
    /// Logins that were answered, and those that are missing in the logs.
    pub logins: u64,
    pub logins_lost: u64,
    /// The same for requests that are recorded individually in the usage log. Responses do not wait for these records.
    pub acts: u64,
    pub acts_lost: u64,
    /// Longest time between the response to a lost request and the kill, in milliseconds.
    pub acts_lost_ms: u64,
    /// Unclean ends that the login logs show in signed records.
    pub crashes: u64,
    /// Problems that the verifier finds.
    pub faults: Vec<String>,
    /// From the first byte of the connection to the response, in milliseconds.
    pub answered_p50_ms: f64,
    pub answered_p99_ms: f64,
    /// From the login to the first checkpoint that covers its record, in milliseconds.
    pub signed_p50_ms: f64,
    pub signed_p99_ms: f64,
}

impl LoginsResult {
    pub fn passed(&self) -> bool {
        let told = self.crashes == u64::from(self.kills) && self.acts_lost_ms <= USAGE_LOST_MS;
        self.logins_lost == 0 && self.faults.is_empty() && told
    }
}

/// A successful login.
#[derive(Debug, Clone)]
struct BenchVisit {
    name: UserId,
    /// The time of the response to the request after the login. `None` without a response, or once it is counted as
    /// lost.
    act: Option<Instant>,
}

/// Successful logins at one node.
#[derive(Default)]
struct LoginBook {
    visits: Mutex<Vec<BenchVisit>>,
    answered: Mutex<Vec<Duration>>,
}

struct Visitors {
    target: ClusterAccess,
    books: Vec<LoginBook>,
    numbers: AtomicU64,
    stop: AtomicBool,
}

impl Visitors {
    /// Logs in at a node again and again, each time as a new user who makes one request.
    async fn visit(&self, place: usize) -> Result<()> {
        while !self.stop.load(Ordering::Relaxed) {
            let number = self.numbers.fetch_add(1, Ordering::Relaxed);
            let name = UserId::new(format!("visitor-{number}"))?;
            let mut options = self.target.client_of_node(&name, "visit", place)?;
            options.connect_timeout = TIMEOUT;
            options.request_timeout = TIMEOUT;
            let begun = Instant::now();
            let Ok((client, _events)) = Client::connect(options).await else {
                tokio::time::sleep(PAUSE).await;
                continue;
            };
            let took = begun.elapsed();
            let act = client.devices().await.ok().map(|_| Instant::now());
            let book = &self.books[place];
            book.answered.lock().unwrap_or_else(PoisonError::into_inner).push(took);
            book.visits.lock().unwrap_or_else(PoisonError::into_inner).push(BenchVisit { name, act });
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }
}

/// Kills random nodes, one after the other, each at a random moment, while users log in at all nodes.
pub async fn run(cluster: &mut Spawned, kills: u32, seed: u64, progress: Progress) -> Result<LoginsResult> {
    let mut found = LoginsResult::default();
    let ended = Box::pin(kill_nodes(cluster, kills, seed, progress, &mut found)).await;
    unfinished::keep(found, ended)
}

async fn kill_nodes(
    cluster: &mut Spawned,
    kills: u32,
    seed: u64,
    progress: Progress,
    found: &mut LoginsResult,
) -> Result<()> {
    let nodes = cluster.nodes();
    let logs: Vec<LogsOnDisk> =
        nodes.iter().map(|node| LogsOnDisk::of(&cluster.dir(), *node)).collect::<Result<_>>()?;
    let visitors = Arc::new(Visitors {
        target: ClusterAccess::new(cluster.target()?)?,
        books: nodes.iter().map(|_| LoginBook::default()).collect(),
        numbers: AtomicU64::new(0),
        stop: AtomicBool::new(false),
    });
    let mut coming = JoinSet::new();
    for place in (0..nodes.len()).flat_map(|place| [place; VISITORS_PER_NODE]) {
        let visitors = visitors.clone();
        coming.spawn(async move { visitors.visit(place).await });
    }
    let mut random = Rng::new(seed);
    for number in 1..=kills {
        tokio::time::sleep(Duration::from_millis(random.between(BETWEEN_MS.0, BETWEEN_MS.1))).await;
        let place = random.below(nodes.len() as u64) as usize;
        let killed = kill(cluster, nodes[place])?;
        found.kills += 1;
        // Reads the disk before the restart: nothing was written since the kill.
        check(&logs[place], &visitors.books[place], killed, found)?;
        cluster.start_node(nodes[place])?;
        cluster.wait_ready(nodes[place], READY_WITHIN).await?;
        if number % 10 == 0 {
            progress.print_line(&format!(
                "{number} kills: {} logins lost, {} actions lost",
                found.logins_lost, found.acts_lost
            ));
        }
    }
    visitors.stop.store(true, Ordering::Relaxed);
    while let Some(ended) = coming.join_next().await {
        ended.context("a visitor's task failed")??;
    }
    evaluate(cluster, &nodes, &logs, &visitors.books, found)
}

fn kill(cluster: &mut Spawned, node: NodeId) -> Result<Instant> {
    let killed = Instant::now();
    cluster.kill(node)?;
    Ok(killed)
}

/// Checks that everything that a node has answered is on its disk.
fn check(logs: &LogsOnDisk, book: &LoginBook, killed: Instant, found: &mut LoginsResult) -> Result<()> {
    let mut visits = book.visits.lock().unwrap_or_else(PoisonError::into_inner);
    let recorded = logs.recorded()?;
    visits.retain_mut(|visit| {
        let name = logs.index(&visit.name);
        if let Some(answered) = visit.act.filter(|_| !recorded.acts.contains(&name)) {
            found.acts_lost += 1;
            let before = killed.saturating_duration_since(answered).as_millis() as u64;
            found.acts_lost_ms = found.acts_lost_ms.max(before);
            found.acts += 1;
            visit.act = None;
        }
        let is_there = recorded.logins.contains(&name);
        if !is_there {
            found.logins_lost += 1;
            found.logins += 1;
        }
        is_there
    });
    Ok(())
}

/// Kills each node a last time, and evaluates all of its logs.
fn evaluate(
    cluster: &mut Spawned,
    nodes: &[NodeId],
    logs: &[LogsOnDisk],
    books: &[LoginBook],
    found: &mut LoginsResult,
) -> Result<()> {
    let mut answered = LatencyTimes::default();
    let mut signed = LatencyTimes::default();
    for ((node, logs), book) in nodes.iter().zip(logs).zip(books) {
        let killed = kill(cluster, *node)?;
        check(logs, book, killed, found)?;
        let visits = book.visits.lock().unwrap_or_else(PoisonError::into_inner);
        found.logins += visits.len() as u64;
        found.acts += visits.iter().filter(|visit| visit.act.is_some()).count() as u64;
        for took in book.answered.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            answered.record(*took);
        }
        for ms in logs.signed_after()? {
            signed.record(Duration::from_millis(ms));
        }
        match logs.crashes() {
            Ok(crashes) => found.crashes += crashes,
            Err(fault) => found.faults.push(format!("node {node}: {fault}")),
        }
    }
    (found.answered_p50_ms, found.answered_p99_ms) = (answered.ms(0.5), answered.ms(0.99));
    (found.signed_p50_ms, found.signed_p99_ms) = (signed.ms(0.5), signed.ms(0.99));
    Ok(())
}
