//! Keeps a copy of every other node's audit logs, so that they outlive their node (ADR 133).
//!
//! Each node fetches what is new from every other one (`fetch`), which answers with its own logs and with its copies
//! (`serve`). So a copy is always read on the node that needs it.

mod fetch;
mod message;
mod serve;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use chat::ids::{NodeId, ShardId};
use chat::level;
use chat::state::query;
use cluster::pending_calls::Questions;
use cluster::process_clock::{sure_ms, unix_ms};
use cluster::{CallError, Cluster};
use parking_lot::Mutex;
use storage::audit::copies::{FirstDays, LogCopies, LogGap, LogSource};
use storage::audit::{CommittedLengths, Day, LogCopyHead, LogName};
use tokio::runtime::Handle;
use tokio::sync::{Mutex as AsyncMutex, MutexGuard, OwnedMutexGuard};

pub use self::message::{LogCopyAnswer, LogCopyMessage, LogCopyQuestion};
use crate::journal::RecordRetention;
use crate::message::SecurityLog;

pub struct LogKeeperOptions {
    /// The directory of this node's own logs.
    pub audit: PathBuf,
    pub log: SecurityLog,
    pub lengths: CommittedLengths,
    pub retention: RecordRetention,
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
    failing: Mutex<BTreeSet<NodeId>>,
    /// When the files of a copy were last compared with their lengths, in a round with a peer.
    lengths_checked: Mutex<BTreeMap<(LogSource, NodeId), Instant>>,
    /// Held while this node has clients.
    in_use: AsyncMutex<()>,
    is_closed: AtomicBool,
}

/// The logs that no node answered for.
#[derive(Debug, Default)]
pub struct OtherLogs {
    /// Copies to read, with their directories.
    pub copies: Vec<(LogSource, PathBuf)>,
    /// What the answer lacks even then.
    pub gaps: Vec<LogGap>,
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
        }))
    }

    /// Begins to fetch, to answer and to remove expired records.
    pub fn start(self: &Arc<Self>, cluster: &Cluster) {
        if self.started.set((cluster.clone(), Handle::current())).is_ok() {
            tokio::spawn(self.clone().keep_fetching(cluster.clone()));
            tokio::spawn(self.clone().keep_tidy(cluster.clone()));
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
        let can_give = cluster.level() >= level::PROMISES && cluster.reached().contains(&(node, true));
        !can_give || *self.leaving.lock().entry(node).or_default()
    }

    /// Returns what an answer about a period must read besides the logs of the nodes that have `answered`.
    pub fn other_logs(&self, cluster: &Cluster, answered: &[NodeId], since_ms: u64, until_ms: u64) -> OtherLogs {
        let name = cluster.cluster();
        let mut other = OtherLogs::default();
        let mut heads = self.expected(cluster).unwrap_or_else(|| {
            other.gaps.push(LogGap { node: None, former_cluster: None, since_ms: 0, until_ms: None });
            self.copies.heads()
        });
        for (node, _) in cluster.reached() {
            heads.entry(source_of(cluster, node)).or_default();
        }
        for (source, head) in heads {
            let from_copy = source.cluster != name || !answered.contains(&source.node);
            other.gaps.extend(source.gaps(name, &head, from_copy));
            if from_copy && head.as_of_ms > 0 {
                other.copies.extend(self.copies.dir(&source).ok().map(|dir| (source, dir)));
            }
        }
        // Records that would have expired by now are not lacking.
        let since_ms = since_ms.max(self.first_days().into_iter().min().map_or(0, Day::start_ms));
        other.gaps.retain(|gap| gap.since_ms <= until_ms && gap.until_ms.is_none_or(|end_ms| end_ms >= since_ms));
        other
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
