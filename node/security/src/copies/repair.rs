//! Finds damage in this node's logs and in its copies, and repairs it from the other nodes that have them (ADR 185).

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use chat::ids::NodeId;
use cluster::Cluster;
use futures_util::future::join_all;
use parking_lot::Mutex;
use storage::audit::copies::{LogSource, LogVersion};
use storage::audit::verify::Finding;
use storage::audit::{LogCopyState, LogName};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::{LogKeeper, peers, source_of};

#[derive(Default)]
pub(super) struct LogChecks {
    /// The numbers of checks that were requested, and of those that a completed check covers.
    requested: AtomicU64,
    completed: AtomicU64,
    has_request: Notify,
    last_time: Mutex<Duration>,
    /// The faults that no other node could repair.
    damage: Mutex<BTreeMap<LogSource, Vec<String>>>,
}

impl LogKeeper {
    /// Starts to check all logs on this node.
    pub fn request_check(&self) {
        self.checks.requested.fetch_add(1, Ordering::AcqRel);
        self.checks.has_request.notify_one();
    }

    pub fn is_checking(&self) -> bool {
        self.checks.completed.load(Ordering::Acquire) < self.checks.requested.load(Ordering::Acquire)
    }

    /// How long the last check of all logs took. Zero before the first.
    pub fn last_check_time(&self) -> Duration {
        *self.checks.last_time.lock()
    }

    /// The first fault of each log that is damaged on every node that answered.
    pub fn damage(&self) -> Vec<String> {
        self.checks.damage.lock().values().flatten().cloned().collect()
    }

    pub(super) async fn keep_intact(self: Arc<Self>, cluster: Cluster) {
        let every = self.options.check_every;
        // A node that restarts daily must still get its check.
        let mut pause = every / 2;
        loop {
            let request = self.checks.has_request.notified();
            if every.is_zero() {
                request.await
            } else {
                timeout(pause, request).await.unwrap_or_default()
            }
            pause = every;
            let requested = self.checks.requested.load(Ordering::Acquire);
            let started = Instant::now();
            self.check_all(&cluster).await;
            *self.checks.last_time.lock() = started.elapsed();
            self.checks.completed.store(requested, Ordering::Release);
        }
    }

    async fn check_all(self: &Arc<Self>, cluster: &Cluster) {
        let own = source_of(cluster, cluster.node());
        let mut damaged_copies = Vec::new();
        for (source, _) in self.heads(&own) {
            let damage = self.repair_logs(cluster, &source).await;
            if damage.is_empty() || source == own {
                self.report_damage(&source, damage);
            } else {
                damaged_copies.push(source);
            }
        }
        // The fault may be in a copy's list of files, which only a fetch replaces.
        if !damaged_copies.is_empty() {
            self.refresh(cluster).await;
        }
        for source in damaged_copies {
            self.check(cluster, &source).await;
        }
    }

    /// Verifies the logs of one node as they are here, repairs them, and reports the damage that is left.
    pub(super) async fn check(self: &Arc<Self>, cluster: &Cluster, source: &LogSource) {
        self.report_damage(source, self.repair_logs(cluster, source).await);
    }

    /// Returns the first fault of each log that cannot be repaired.
    async fn repair_logs(self: &Arc<Self>, cluster: &Cluster, source: &LogSource) -> Vec<String> {
        let mut damage = Vec::new();
        for log in LogName::ALL {
            let step = |repairs: bool| {
                let keeper = self.clone();
                let cluster = cluster.clone();
                let source = source.clone();
                async move { spawn_blocking(move || keeper.check_log(&cluster, &source, log, repairs)).await? }
            };
            // The copy goes on growing during this long read, so a fault is looked at again under its lock.
            if matches!(step(false).await, Ok(None)) {
                continue;
            }
            let _lock = self.lock(source).await;
            let left = step(true).await.map_or_else(|error| Some(error.to_string()), |it| it.map(|it| it.to_string()));
            damage.extend(left.map(|fault| format!("{}/{}/{fault}", source.path(), log.as_str())));
        }
        damage
    }

    fn report_damage(&self, source: &LogSource, damage: Vec<String>) {
        for fault in &damage {
            tracing::error!(event = "audit_log_damaged", fault, "no node has an intact version of an audit log");
        }
        self.checks.damage.lock().insert(source.clone(), damage);
    }

    /// Returns the fault that is left. Blocks.
    fn check_log(
        &self,
        cluster: &Cluster,
        source: &LogSource,
        log: LogName,
        repairs: bool,
    ) -> io::Result<Option<Finding>> {
        let own = source_of(cluster, cluster.node());
        let state = self.state(&own, source)?;
        let read = self.piece_reader(cluster, own.node, source);
        let here = LogVersion { source, log, state: &state, read: &read };
        let Some(fault) = here.find_fault() else { return Ok(None) };
        for (holder, state) in if repairs { self.other_holders(cluster, source, own.node) } else { Vec::new() } {
            let read = self.piece_reader(cluster, holder, source);
            let changed =
                here.repair(&self.dir(&own, source)?, &fault, &LogVersion { state: &state, read: &read, ..here })?;
            if !changed.is_empty() {
                self.record_repair(format!("logs={} files={} from={holder}", source.path(), changed.join(",")));
                return Ok(None);
            }
        }
        Ok(Some(fault))
    }

    /// The damage may have been an attempt to change the log, which must not vanish without a trace.
    fn record_repair(&self, subject: String) {
        tracing::warn!(event = "audit_log_repaired", subject, "repaired a damaged audit log from another node");
        let by = "the node".to_owned();
        let recorded =
            self.options.log.record_act(by, "log.repair", subject, async { Ok(()) }, |code: &ErrorCode| *code);
        // A log that cannot be written reports that itself.
        let _ = Handle::current().block_on(recorded);
    }

    /// Returns the nodes besides `except` that have some of the logs, each with its files. Blocks.
    pub(super) fn other_holders(
        &self,
        cluster: &Cluster,
        source: &LogSource,
        except: NodeId,
    ) -> Vec<(NodeId, LogCopyState)> {
        let own = source_of(cluster, cluster.node());
        let ask = |peer| async move { (peer, self.state_on(cluster, peer, source).await) };
        let asked = join_all(peers(cluster).into_iter().filter(|peer| *peer != except).map(ask));
        let here = (own.node != except).then(|| (own.node, self.state(&own, source)));
        let states = here.into_iter().chain(Handle::current().block_on(asked));
        states.filter_map(|(node, state)| Some((node, state.ok().filter(|state| !state.files.is_empty())?))).collect()
    }
}
