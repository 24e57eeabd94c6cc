//! Keeps copies of other nodes' audit logs, so that they outlive their node (ADR 133 and 168).
//!
//! Each node fetches what is new in the logs that it keeps (`fetch`), from nodes that answer with their own logs and with
//! their copies (`serve`). Whoever needs other logs looks for their holders (`find`). Damage is
//! repaired from other holders (`repair`).

mod fetch;
mod find;
mod message;
mod repair;
mod serve;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use chat::ids::{NodeId, ShardId};
use chat::limits;
use chat::state::query;
use cluster::pending_calls::Questions;
use cluster::process_clock::{sure_ms, unix_ms};
use cluster::{CallError, Cluster};
use parking_lot::Mutex;
use storage::audit::copies::{FirstDays, LOG_KEEPERS, LogCopies, LogKeepers, LogSource};
use storage::audit::{CommittedLengths, Day, LogCopyHead, LogCopyState, LogName};
use tokio::runtime::Handle;
use tokio::sync::{Mutex as AsyncMutex, MutexGuard, OwnedMutexGuard};

use self::fetch::FetchFailure;
pub use self::find::{HeldLogs, OtherLogs};
pub use self::message::{LogCopyAnswer, LogCopyMessage, LogCopyQuestion};
use self::repair::LogChecks;
use crate::journal::RecordRetention;
use crate::message::SecurityLog;

pub struct LogKeeperOptions {
    /// The directory of this node's own logs.
    pub audit: PathBuf,
    pub log: SecurityLog,
    pub lengths: CommittedLengths,
    pub retention: RecordRetention,
    /// The interval at which all logs are verified. Zero: only on request.
    pub check_every: Duration,
    /// Copies must not fill a disk that the replicas need.
    pub has_space: Box<dyn Fn() -> bool + Send + Sync>,
    pub send: fn(&Cluster, NodeId, LogCopyMessage) -> Result<(), CallError>,
}

/// Keeps the copies on this node.
pub struct LogKeeper {
    options: LogKeeperOptions,
    copies: LogCopies,
    started: OnceLock<(Cluster, Handle)>,
    calls: Questions<Result<LogCopyAnswer, String>>,
    /// One task at a time changes a copy.
    locks: Mutex<BTreeMap<LogSource, Arc<AsyncMutex<()>>>>,
    /// Nodes whose removal waits for nothing else, and whether this node has all of their logs.
    leaving: Mutex<BTreeMap<NodeId, bool>>,
    /// Nodes from which the last fetch failed, so that a failure is logged once.
    failing: Mutex<BTreeMap<NodeId, FetchFailure>>,
    /// When the files of a copy were last compared with their lengths, in a round with a peer.
    lengths_checked: Mutex<BTreeMap<(LogSource, NodeId), Instant>>,
    /// Held while this node has clients.
    in_use: AsyncMutex<()>,
    is_closed: AtomicBool,
    checks: LogChecks,
}

const TIMEOUT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);

fn unexpected() -> io::Error {
    io::Error::other("the response does not match the request")
}

/// Returns the nodes that can be asked.
fn peers(cluster: &Cluster) -> Vec<NodeId> {
    let others = cluster.reached().into_iter().filter(|(node, is_reached)| *is_reached && *node != cluster.node());
    others.map(|(node, _)| node).collect()
}

/// Returns `None` if every node keeps all logs.
fn keepers(cluster: &Cluster) -> Option<LogKeepers> {
    let zones = cluster.zones();
    (zones.len() > LOG_KEEPERS).then(|| LogKeepers::new(cluster.cluster(), zones))
}

fn source_of(cluster: &Cluster, node: NodeId) -> LogSource {
    LogSource { cluster: cluster.cluster().to_owned(), node }
}

impl LogKeeper {
    pub fn open(options: LogKeeperOptions) -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            copies: LogCopies::beside(&options.audit)?,
            options,
            started: OnceLock::new(),
            calls: Questions::default(),
            locks: Mutex::default(),
            leaving: Mutex::default(),
            failing: Mutex::default(),
            lengths_checked: Mutex::default(),
            in_use: AsyncMutex::new(()),
            is_closed: AtomicBool::new(false),
            checks: LogChecks::default(),
        }))
    }

    /// Begins to fetch, to answer, to repair and to remove expired records.
    pub fn start(self: &Arc<Self>, cluster: &Cluster) {
        if self.started.set((cluster.clone(), Handle::current())).is_ok() {
            tokio::spawn(self.clone().keep_fetching(cluster.clone()));
            tokio::spawn(self.clone().keep_tidy(cluster.clone()));
            tokio::spawn(self.clone().keep_intact(cluster.clone()));
        }
    }

    /// A removal does not close this node's logs while the guard lives.
    pub async fn keep_open(&self) -> MutexGuard<'_, ()> {
        self.in_use.lock().await
    }

    /// True if this node has closed its logs to leave the cluster.
    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::SeqCst)
    }

    /// True if a leaving node has no more logs to give. The first call makes it close its own, so this is the last
    /// check of a removal.
    pub fn can_remove_node(&self, node: NodeId) -> bool {
        let Some((cluster, _)) = self.started.get() else { return false };
        let can_give = cluster.reached().contains(&(node, true));
        !can_give || *self.leaving.lock().entry(node).or_default()
    }

    /// Returns the directory of this node's copy.
    pub fn copy_dir(&self, source: &LogSource) -> io::Result<PathBuf> {
        self.copies.dir(source)
    }

    async fn ask(&self, cluster: &Cluster, peer: NodeId, question: LogCopyQuestion) -> io::Result<LogCopyAnswer> {
        let send = |number| (self.options.send)(cluster, peer, LogCopyMessage::Ask { number, question });
        self.calls.ask(peer, TIMEOUT, send).await.map_err(io::Error::other)?.map_err(io::Error::other)
    }

    /// Returns the files that a peer has of some logs.
    async fn state_on(&self, cluster: &Cluster, peer: NodeId, source: &LogSource) -> io::Result<LogCopyState> {
        match self.ask(cluster, peer, LogCopyQuestion::StateWithNotes(source.clone())).await? {
            LogCopyAnswer::StateWithNotes(state, provisional) => Ok(LogCopyState { provisional, ..state }),
            _ => Err(unexpected()),
        }
    }

    /// Returns `None` while the metadata shard cannot be read.
    fn expected(&self, cluster: &Cluster) -> Option<BTreeMap<LogSource, LogCopyHead>> {
        let meta = cluster.view_here(ShardId::META)?;
        let settings = query::cluster_settings(&meta).ok()?.filter(|settings| settings.cluster == cluster.cluster())?;
        // Only a restore changes the epoch. Earlier releases did not note its time.
        let restored_ms = (settings.stream_epoch > 1).then(unix_ms);
        Some(self.copies.expected(cluster.cluster(), &query::nodes(&meta).ok()?, restored_ms))
    }

    /// Nothing expires while the clock is in doubt, or while there may be a legal hold.
    fn first_days(&self) -> FirstDays {
        let is_free = self.started.get().is_some_and(|(cluster, _)| cluster.has_legal_holds() == Some(false));
        let today = Day::of(sure_ms().filter(|_| is_free).unwrap_or(0).min(unix_ms()));
        LogName::ALL.map(|log| Day(today.0.saturating_sub(self.options.retention.days(log))))
    }

    async fn lock(&self, source: &LogSource) -> OwnedMutexGuard<()> {
        let lock = self.locks.lock().entry(source.clone()).or_default().clone();
        lock.lock_owned().await
    }

    /// Works with the files of a copy on the blocking pool.
    async fn on_disk<T: Send + 'static>(
        self: &Arc<Self>,
        source: &LogSource,
        work: impl FnOnce(&LogCopies, &LogSource) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let keeper = self.clone();
        let source = source.clone();
        tokio::task::spawn_blocking(move || work(&keeper.copies, &source)).await?
    }
}
