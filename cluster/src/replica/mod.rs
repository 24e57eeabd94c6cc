//! One shard's replica on this node: its Raft instance, its proposer and its state.

pub(crate) mod ballot;
mod commit_progress;
pub(crate) mod leader_liveness;
mod promise;
#[cfg(test)]
mod tests;
mod traffic;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use openraft::ReadPolicy;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{Fatal, RaftError};
use openraft::metrics::RaftServerMetrics;
use openraft::{Config, SnapshotPolicy};
use parking_lot::Mutex;
use storage::{Engine, LogPosition, LogStore, StateStore};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use self::commit_progress::CommitProgress;
use self::leader_liveness::LeaderLiveness;
use self::promise::Promises;
use self::traffic::Traffic;
use self::writer::{RaftWriter, level_of, renew_lease};
use crate::clock::Clock;
use crate::clock::stamps::EntryTimestamps;
use crate::consensus::changed::ChangedConversations;
use crate::consensus::copies::ShardCopies;
use crate::consensus::log_store::{RaftLogStore, blocking};
use crate::consensus::network::ShardNetwork;
use crate::consensus::serve::{self, Raft, SnapshotReceiver};
use crate::consensus::state_machine::{MachineShared, MaintenanceHints, ShardStateMachine};
use crate::consensus::timing::Timing;
use crate::consensus::types::Types;
use crate::consensus::vote_store::VoteStore;
use crate::disk_pace::DiskPace;
use crate::gathering::SharedDelay;
use crate::identity::Identity;
use crate::integrity::{Digests, Health, LogRepair, ShardView, StateSource};
use crate::level::FeatureLevels;
use crate::peer::message::VoteRecord;
use crate::peer::pool::PeerPool;
use crate::peer::report::ReplicaLag;
use crate::proposal::ProposeError;
use crate::proposer::Proposer;
use crate::start_error::StartError;
use crate::stream::EventStreams;
use crate::survey::exclude_each_other;

/// Deadline of a log purge, once the state is durable.
const PURGE_TIMEOUT: Duration = Duration::from_secs(60);
/// Deadline for applying committed entries before a request about members is answered.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) struct Replica {
    pub(crate) shard: ShardId,
    pub(crate) raft: Raft,
    /// The leader and the voters. They are checked for every shard all the time, so `raft` is not asked each time.
    metrics: WatchReceiverOf<Types, RaftServerMetrics<Types>>,
    pub(crate) proposer: Proposer,
    pub(crate) state: StateStore,
    pub(crate) log: LogStore,
    pub(crate) snapshot_receiver: Arc<SnapshotReceiver>,
    pub(crate) promises: Promises,
    /// Signals that the outbox may have items to deliver.
    pub(crate) outbox_filled: Arc<Notify>,
    applied: watch::Receiver<u64>,
    maintenance_hints: watch::Receiver<MaintenanceHints>,
    pub(crate) changed_conversations: Arc<ChangedConversations>,
    pub(crate) digests: Arc<Digests>,
    /// Signals that the member table may have changed. Used on the metadata shard's replica.
    pub(crate) roster_changed: Arc<Notify>,
    /// Held while the shard's membership is being changed.
    pub(crate) membership_lock: tokio::sync::Mutex<()>,
    /// Gives copies of the state to peers that rebuild theirs.
    pub(crate) state_source: Arc<StateSource>,
    pub(crate) health: Arc<Health>,
    pub(crate) log_repair: Arc<LogRepair>,
    pub(crate) leader_liveness: LeaderLiveness,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) commit_progress: CommitProgress,
    /// The last leader whose log was compared with this one, and the time at which its process was first met.
    pub(crate) compared_leader: Mutex<Option<(VoteRecord, Option<Instant>)>>,
    /// The term in which this node transferred its leadership.
    handed_over_term: AtomicU64,
    /// Set if this node founds the shard alone, and has not begun to: that would elect it at once.
    founds_alone: AtomicBool,
    votes: Arc<VoteStore>,
    identity: Arc<Identity>,
}

/// A shard's leader with its term. A node that leads again may have followed another one or restarted meanwhile, and
/// then has another term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShardLeader {
    pub node: NodeId,
    pub term: u64,
}

/// The members of the shard, according to the local replica.
pub(crate) struct ShardMembers {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) members: BTreeSet<NodeId>,
    /// True while a change of voters is in progress.
    pub(crate) joint: bool,
}

pub(crate) struct ReplicaOptions<'a> {
    pub(crate) node: NodeId,
    pub(crate) shard: ShardId,
    /// The founding members, unless the node joined later.
    pub(crate) founders: Option<&'a BTreeSet<NodeId>>,
    pub(crate) timing: Timing,
    pub(crate) engine: &'a Engine,
    pub(crate) peers: Arc<PeerPool>,
    pub(crate) shard_copies: Arc<ShardCopies>,
    pub(crate) feature_levels: Arc<FeatureLevels>,
    pub(crate) clock: &'a Clock,
    pub(crate) event_streams: Arc<EventStreams>,
    pub(crate) shared_delay: Arc<SharedDelay>,
    pub(crate) disk_pace: Arc<DiskPace>,
}

/// Configures openraft without automatic purges and snapshots: `crate::maintenance::log_purge` decides when to purge,
/// and a copy of the state is made when a replica needs one.
fn config(cluster: &str, timing: Timing) -> Result<Config, StartError> {
    let config = Config {
        cluster_name: cluster.to_owned(),
        // openraft's own timers would wake each replica separately. `crate::leadership` has them once for all, and
        // knows when a replica must not stand for election.
        enable_tick: false,
        enable_elect: false,
        // A heartbeat without a response after this time is logged as late.
        heartbeat_interval: timing.election_min.as_millis() as u64 * 7 / 10,
        // A follower that has just acknowledged an entry needs no heartbeat.
        heartbeat_min_interval: Some((timing.heartbeat * 3).min(timing.election_min).as_millis() as u64 / 4),
        election_timeout_min: timing.election_min.as_millis() as u64,
        election_timeout_max: timing.election_max.as_millis() as u64,
        enable_pre_vote: Some(true),
        // A leader whose process was killed may lack entries that the others committed before its own disk had them. In
        // its old term it would reuse their indexes for other entries.
        enable_leader_restore: Some(false),
        // Small entries must fill a round trip, too. The log store limits the bytes.
        max_payload_entries: 2_048,
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        replication_lag_threshold: u64::MAX,
        backoff: Some("50ms 100ms 200ms ..500ms".to_owned()),
        // A follower whose disk went back in time receives the missing entries again. Entries that it has acknowledged
        // still count, and it does not vote until it has them: [`Promises`].
        allow_log_reversion: Some(true),
        ..Config::default()
    };
    config.validate().map_err(|error| StartError::Timing(error.to_string()))
}

/// Every member of a new cluster starts with the same entry. A log that has entries stays as it is.
async fn initialize(raft: &Raft, founders: Option<&BTreeSet<NodeId>>) -> Result<(), Fatal<Types>> {
    let Some(founders) = founders else { return Ok(()) };
    if raft.is_initialized().await? {
        return Ok(());
    }
    match raft.initialize(founders.clone()).await {
        Ok(()) | Err(RaftError::APIError(_)) => Ok(()),
        Err(RaftError::Fatal(error)) => Err(error),
    }
}

/// A state is durable before its entries are purged. If it is behind them all the same, the database has lost writes.
fn check_purged(shard: ShardId, log: &LogStore, state: &StateStore) -> Result<(), StartError> {
    let applied = state.applied().index();
    match log.bounds().purged.filter(|purged| purged.index > applied) {
        Some(LogPosition { index, .. }) => Err(StartError::Damaged {
            what: format!("the database has lost the state of shard {shard} from entry {applied} to {index}"),
        }),
        None => Ok(()),
    }
}

impl Replica {
    pub(crate) async fn start(options: ReplicaOptions<'_>) -> Result<Self, StartError> {
        let shard = options.shard;
        let log = options.engine.log(shard).map_err(StartError::Storage)?;
        let state = options.engine.state(shard).map_err(StartError::Storage)?;
        check_purged(shard, &log, &state)?;
        // The first entry is the membership that every member starts with. There was no leader before it.
        let was_used = log.bounds().last.is_some_and(|last| last.index > 0);
        let (applied_sender, applied) = watch::channel(0);
        let (chores_sender, maintenance_hints) = watch::channel(MaintenanceHints::default());
        let outbox_filled = Arc::new(Notify::new());
        let roster_changed = Arc::new(Notify::new());
        let changed_conversations = Arc::new(ChangedConversations::default());
        let digests = Arc::new(Digests::default());
        let state_source = Arc::new(StateSource::new(options.engine.spools()));
        options.event_streams.replica_started(shard, state.applied().position.map_or(0, |position| position.index));
        let health = Arc::new(Health::new(shard, options.event_streams.clone(), applied_sender.clone()));
        health.listen_to(&state);
        let log_repair =
            Arc::new(LogRepair::new(shard, log.clone(), state.clone(), options.peers.clone(), health.clone()));
        log_repair.repair_end().await.map_err(|error| StartError::Damaged { what: error.to_string() })?;
        let traffic = Arc::new(Traffic::new(options.event_streams.clone()));
        let config = Arc::new(config(&format!("shard {shard}"), options.timing)?);
        let votes = Arc::new(VoteStore::new(log.clone(), options.disk_pace));
        let raft = async |forgets_committed| {
            let shared = MachineShared {
                listener: traffic.clone(),
                applied: applied_sender.clone(),
                maintenance_hints: chores_sender.clone(),
                outbox_filled: outbox_filled.clone(),
                digests: digests.clone(),
                state_source: state_source.clone(),
                health: health.clone(),
                roster_changed: roster_changed.clone(),
                changed_conversations: changed_conversations.clone(),
            };
            let machine = ShardStateMachine::new(shard, state.clone(), shared);
            let network = ShardNetwork::new(shard, options.peers.clone(), options.shard_copies.clone(), health.clone());
            let log = RaftLogStore::new(log.clone(), log_repair.clone(), votes.clone(), forgets_committed);
            Raft::new(options.node, config.clone(), network, log, machine).await
        };
        let consensus = |error: Fatal<_>| StartError::Consensus { shard, what: error.to_string() };
        let raft = match raft(false).await {
            // Committed entries are applied during the start, but a damaged state can only be rebuilt after Raft has
            // started.
            Err(_) if health.integrity().pending > 0 => raft(true).await,
            started => started,
        };
        let raft = raft.map_err(|error| match health.integrity().pending {
            0 => StartError::Consensus { shard, what: error.to_string() },
            _ => StartError::Damaged { what: format!("shard {shard}: {error}") },
        })?;
        let is_alone = options.founders.is_some_and(|founders| founders.len() == 1);
        let founds_alone = is_alone && !raft.is_initialized().await.map_err(consensus)?;
        initialize(&raft, options.founders.filter(|_| !is_alone)).await.map_err(consensus)?;
        health.mark_running();
        let stamps = EntryTimestamps::new(options.clock.clone(), log.clone());
        let identity = options.peers.identity.clone();
        let writer = RaftWriter {
            shard,
            raft: raft.clone(),
            state: state.clone(),
            health: health.clone(),
            identity: identity.clone(),
        };
        let proposer = Proposer::start(shard, writer, options.feature_levels, stamps, options.shared_delay);
        Ok(Self {
            shard,
            metrics: raft.server_metrics(),
            raft,
            proposer,
            snapshot_receiver: Arc::new(SnapshotReceiver::new(options.engine.spools(), state.clone())),
            state,
            log,
            promises: Promises::new(was_used.then(|| Instant::now() + options.timing.election_max)),
            outbox_filled,
            applied,
            maintenance_hints,
            changed_conversations,
            digests,
            roster_changed,
            membership_lock: tokio::sync::Mutex::default(),
            state_source,
            health,
            log_repair,
            leader_liveness: LeaderLiveness::default(),
            traffic,
            commit_progress: CommitProgress::default(),
            compared_leader: Mutex::default(),
            handed_over_term: AtomicU64::new(0),
            founds_alone: AtomicBool::new(founds_alone),
            votes,
            identity,
        })
    }

    /// On the leader: the last entry that each other member has, as far as is known, and the last entry of the log.
    pub(crate) fn progress(&self) -> (BTreeMap<NodeId, u64>, u64) {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let matched = metrics.replication.unwrap_or_default().into_iter();
        let matched = matched.map(|(node, last)| (node, last.map_or(0, |id| id.index)));
        (matched.collect(), metrics.last_log_index.unwrap_or(0))
    }

    /// On the leader: the committed entries that each member lacks.
    pub(crate) fn lags(&self, own_node: NodeId) -> Vec<ReplicaLag> {
        let applied = self.applied_index();
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let lag = |node: NodeId, matched: Option<u64>| ReplicaLag {
            node,
            entries: if node == own_node { Some(0) } else { matched.map(|matched| applied.saturating_sub(matched)) },
        };
        metrics.replication.iter().flatten().map(|(node, matched)| lag(*node, matched.map(|id| id.index))).collect()
    }

    /// Returns whether this replica may stand for election and lead.
    pub(crate) fn counts(&self) -> bool {
        self.identity.counts_in(self.shard)
    }

    /// Returns whether this replica takes entries from the owner of `vote`, whose log has these positions.
    pub(crate) fn follows(&self, vote: VoteRecord, positions: impl IntoIterator<Item = LogPosition>) -> bool {
        let applied = self.state.applied().position;
        let own = self.vote();
        // Only a deposed leader may lack committed entries, and Raft refuses that one.
        if let Some(applied) = applied
            && (vote.term, vote.node) >= (own.term, own.node).max((applied.term, applied.node))
            && positions.into_iter().any(|position| exclude_each_other(applied, position))
        {
            self.identity.keep_apart(self.shard, vote.node, applied.index);
            return false;
        }
        self.identity.standing(self.shard).supports(vote.node)
    }

    /// The voters. During a change there are two sets.
    pub(crate) fn voter_sets(&self) -> Vec<BTreeSet<NodeId>> {
        self.metrics.borrow_watched().membership_config.membership().get_joint_config().clone()
    }

    pub(crate) fn members(&self) -> ShardMembers {
        let membership = self.metrics.borrow_watched().membership_config.clone();
        let membership = membership.membership();
        let configs = membership.get_joint_config();
        ShardMembers {
            voters: configs.last().cloned().unwrap_or_default(),
            members: membership.nodes().map(|(node, _)| *node).collect(),
            joint: configs.len() > 1,
        }
    }

    /// On the leader: returns whether the node is a member of the shard according to the committed membership. A node
    /// that is no member removes its records, so a majority confirms that this replica still leads.
    pub(crate) async fn has_member(&self, node: NodeId) -> Result<bool, ProposeError> {
        let index = self.read_index(true).await?;
        self.wait_applied(index, MEMBERSHIP_TIMEOUT).await?;
        let membership = self.metrics.borrow_watched().membership_config.clone();
        if membership.log_id().is_none_or(|id| id.index > self.applied_index()) {
            return Err(ProposeError::Unavailable);
        }
        Ok(membership.membership().nodes().any(|(member, _)| *member == node))
    }

    /// Starts a leadership transfer. Returns `false` if the replica has stopped. The process is then about to end.
    pub(crate) async fn transfer_leadership(&self, to: NodeId) -> bool {
        tracing::info!(shard = %self.shard, to, "transferring the leadership");
        self.handed_over_term.store(self.term(), Ordering::Relaxed);
        self.raft.trigger().transfer_leader(to).await.is_ok()
    }

    /// Returns whether this node leads only in name. After a transfer openraft accepts no more writes and sends no more
    /// heartbeats, so that the others elect a leader even if the successor did not take over.
    pub(crate) fn has_handed_over(&self) -> bool {
        self.handed_over_term.load(Ordering::Relaxed) == self.term()
    }

    /// Ends a leadership that no successor has taken, so that this node can stand again. openraft steps down only for a
    /// higher vote, so the replica gives one to a node that does not exist.
    pub(crate) async fn step_down(&self) {
        let vote = VoteRecord { term: self.term() + 1, node: 0, committed: false };
        serve::vote(&self.raft, vote, self.log.bounds().last, true, false).await;
    }

    pub(crate) fn view(&self) -> ShardView {
        ShardView::new(self.state.clone(), self.health.clone())
    }

    /// The feature level of the applied entries.
    pub(crate) fn level(&self) -> u16 {
        level_of(&self.view())
    }

    /// Returns once this replica has applied the upgrade to `level`, or has stopped.
    pub(crate) async fn wait_level(&self, level: u16) {
        let mut applied = self.applied.clone();
        while self.level() < level && applied.changed().await.is_ok() {}
    }

    /// The background work that entries have requested since this replica started.
    pub(crate) fn maintenance_hints(&self) -> MaintenanceHints {
        *self.maintenance_hints.borrow()
    }

    /// Waits until an entry after `seen` that gives jobs work is applied, and returns it. `None` if the replica has stopped.
    pub(crate) async fn next_job_entry(&self, seen: u64) -> Option<u64> {
        let index = self.maintenance_hints.clone().wait_for(|hints| hints.last_job > seen).await.ok()?.last_job;
        self.applied.clone().wait_for(|applied| *applied >= index).await.ok().map(|_| index)
    }

    /// Purges the log up to `through`, which is applied. The state becomes durable before the purge marker moves, so
    /// that no crash leads to a replay of purged entries.
    pub(crate) async fn purge_log(&self, through: u64) -> Result<(), ProposeError> {
        let state = self.state.clone();
        let checkpoint = move || {
            #[cfg(feature = "simulation")]
            if crate::outside::planted(crate::outside::Bug::PurgeTooFar) {
                return Ok(());
            }
            state.checkpoint()
        };
        blocking(checkpoint).await.map_err(|_| ProposeError::Storage)?;
        // openraft purges only what is in a snapshot. The state itself serves as that snapshot.
        let failed = |_: Fatal<_>| ProposeError::Storage;
        self.raft.trigger().snapshot().await.map_err(failed)?;
        let wait = self.raft.wait(Some(PURGE_TIMEOUT));
        let is_noted = |metrics: &openraft::RaftMetrics<_>| metrics.snapshot.is_some_and(|id| id.index >= through);
        wait.metrics(is_noted, "snapshot noted").await.map_err(|_| ProposeError::Unavailable)?;
        self.raft.trigger().purge_log(through).await.map_err(failed)
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.metrics.borrow_watched().current_leader
    }

    pub(crate) fn leader_of_term(&self) -> Option<ShardLeader> {
        let metrics = self.metrics.borrow_watched();
        metrics.current_leader.map(|node| ShardLeader { node, term: metrics.vote.leader_id.term })
    }

    /// Returns whether this node is the only voter.
    pub(crate) fn is_only_voter(&self, node: NodeId) -> bool {
        let metrics = self.metrics.borrow_watched();
        let mut voters = metrics.membership_config.membership().voter_ids();
        voters.next() == Some(node) && voters.next().is_none()
    }

    /// Returns whether this node can elect itself without asking a peer.
    pub(crate) fn needs_no_votes(&self, node: NodeId) -> bool {
        self.is_only_voter(node) || self.founds_alone.load(Ordering::Relaxed)
    }

    /// After a restart: the end of the lease that this node may have granted before. Until then it does not stand for
    /// election. The only voter of a shard has granted none.
    pub(crate) fn lease_granted_until(&self, node: NodeId) -> Option<Instant> {
        self.promises.lease_until().filter(|_| !self.is_only_voter(node))
    }

    /// The leader knows that this replica has acknowledged the entry at `position`, and the entry is missing here.
    pub(crate) fn on_entries_lost(&self, position: LogPosition) {
        if self.promises.report_missing(position) {
            let shard = self.shard;
            let last = self.log.bounds().last.map_or(0, |last| last.index);
            tracing::error!(
                event = "disk_went_back",
                %shard,
                last,
                acknowledged = position.index,
                "the disk was rolled back: entries that this node has acknowledged are missing. It fetches them from \
                 the others and does not vote before it has them"
            );
        }
    }

    /// Returns whether the log has every entry that this replica is known to have acknowledged.
    pub(crate) fn has_acknowledged_entries(&self) -> bool {
        !self.promises.lacks_entries(self.log.bounds().last)
    }

    /// Stands for election, unless it must not or cannot win. Returns `false` if the replica has stopped. The process
    /// is then about to end.
    pub(crate) async fn start_election(&self, node: NodeId) -> bool {
        let promised = self.lease_granted_until(node).is_some_and(|until| Instant::now() < until);
        if promised
            || !self.counts()
            || self.votes.is_writing()
            || !self.has_acknowledged_entries()
            || !self.reaches_vote_floor()
            || self.snapshot_receiver.is_installing()
        {
            return true;
        }
        if self.founds_alone.swap(false, Ordering::Relaxed) && self.log.bounds().last.is_none() {
            return initialize(&self.raft, Some(&BTreeSet::from([node]))).await.is_ok();
        }
        // openraft does nothing if this node is no voter.
        self.raft.trigger().elect(!self.is_only_voter(node)).await.is_ok()
    }

    pub(crate) fn term(&self) -> u64 {
        self.metrics.borrow_watched().vote.leader_id.term
    }

    pub(crate) fn vote(&self) -> VoteRecord {
        VoteRecord::from(&self.metrics.borrow_watched().vote)
    }

    /// Renews the leader's lease, which expires in a quiet shard, by asking a majority. Call it before an operation
    /// that needs the lease. That operation fails if the majority did not agree.
    pub(crate) async fn renew_lease(&self) {
        renew_lease(&self.raft).await;
    }

    pub(crate) fn applied_index(&self) -> u64 {
        *self.applied.borrow()
    }

    /// On the leader: returns an index that covers everything committed before this call. With `confirmed`, a majority
    /// confirms the leadership instead of the leader's own clock.
    pub(crate) async fn read_index(&self, confirmed: bool) -> Result<u64, ProposeError> {
        // A valid lease needs no round trip. After it has expired, a round of heartbeats decides.
        if !confirmed && let Ok((read, _)) = self.raft.get_read_log_id(ReadPolicy::LeaseRead).await {
            return Ok(read.index());
        }
        match self.raft.get_read_log_id(ReadPolicy::ReadIndex).await {
            Ok((read, _)) => Ok(read.index()),
            Err(RaftError::APIError(_)) => Err(ProposeError::NotLeader { leader: self.leader() }),
            Err(RaftError::Fatal(_)) => Err(ProposeError::Storage),
        }
    }

    pub(crate) async fn wait_applied(&self, index: u64, deadline: Duration) -> Result<(), ProposeError> {
        let mut applied = self.applied.clone();
        match timeout(deadline, applied.wait_for(|at| *at >= index)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ProposeError::Storage),
            Err(_) => Err(ProposeError::Unavailable),
        }
    }
}
