//! JSON types of the admin listener.

use std::collections::BTreeMap;

use chat::ids::{AppId, ShardId, UserId};
pub use cluster::DiskSpace;
use cluster::jobs::JobStatus;
use cluster::{ClockState, ClusterStatus, ShardStatus};
use node_auth::password::PasswordsState;
use security::addresses::SharedAddress;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::damage::KnownDamage;
use crate::files::FileCounts;
use crate::fitness::{FaultKind, NodeFault, lags};
use crate::restore::RestoreLocks;

/// `GET /v1/status`: the cluster as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    pub version: String,
    pub uptime_ms: u64,
    /// Live client connections of this node.
    pub sessions: u64,
    /// The node hands over its leaderships and clients, or has done so.
    pub draining: bool,
    /// Why the node serves no clients until the feature level is raised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<String>,
    pub storage: StorageStatus,
    pub presence: PresenceInfo,
    pub passwords: PasswordsState,
    pub files: FileCounts,
    /// An address that stands for many clients, although `[client] proxies` does not name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_address: Option<SharedAddress>,
    /// The fingerprints of the certificate authorities that the node trusts.
    pub authorities: Vec<String>,
    pub restore: RestoreLocks,
    pub audit_logs: AuditLogsStatus,
    /// Why the node could not read from the S3 store at its last attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bucket_error: Option<String>,
    /// A digest of each setting of the cluster that does not have its default here.
    pub settings: BTreeMap<String, String>,
    pub jobs: Vec<JobStatus>,
    #[serde(flatten)]
    pub cluster: ClusterStatus,
}

/// The audit logs on a node: its own, and its copies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditLogsStatus {
    /// A scrub is verifying them.
    pub checking: bool,
    /// The faults that no other node could repair.
    pub damage: Vec<String>,
}

impl NodeStatus {
    /// The damage of its shards, files and audit logs that is not repaired.
    pub fn damage(&self) -> Vec<KnownDamage> {
        self.cluster.shards.iter().filter_map(KnownDamage::of_shard).chain(self.damage_outside_shards()).collect()
    }

    pub fn damage_outside_shards(&self) -> impl Iterator<Item = KnownDamage> {
        let bucket = self.bucket_error.as_deref().map(KnownDamage::of_bucket);
        let logs = self.audit_logs.damage.iter().map(|fault| KnownDamage::of_audit_log(fault));
        KnownDamage::of_files(&self.files).into_iter().chain(bucket).chain(logs)
    }

    /// Number of shards that the node leads.
    pub fn leads(&self) -> usize {
        self.cluster.shards.iter().filter(|shard| shard.leader == Some(self.cluster.node)).count()
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageStatus {
    /// Group commits, each one flush and one fdatasync.
    pub commits: u64,
    pub records: u64,
    pub bytes_on_disk: u64,
    /// Bytes of the database's files, bytes that are in use, and the share of the rest in percent.
    pub database_bytes: u64,
    pub live_bytes: u64,
    pub dead_percent: u8,
    /// True if the database should be compacted, and the reason why the node waits with it.
    pub compaction_due: bool,
    pub compaction_waits: Option<String>,
    /// Writes waiting for the storage thread.
    pub queued: u64,
    /// The reason why nothing can be stored any more, if there is one.
    pub failed: Option<String>,
    /// The state of the disk's free space, which decides what the node still accepts.
    pub room: DiskSpace,
    pub free_bytes: u64,
}

/// `GET /readyz`: 200 if the node can serve clients, otherwise 503.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    pub ready: bool,
    /// The reasons why the node is not ready.
    pub reasons: Vec<String>,
    /// Problems that an operator should solve although the node serves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A replica counts as caught up if it is at most this many entries behind its log: it applies them within moments.
const CAUGHT_UP_ENTRIES: u64 = 1_000;

/// The answers of both `/readyz`.
///
/// On the clients' port, a node counts as ready unless another one is a better choice. So what all nodes have in common
/// is no reason there: a shard that has lost its majority, or disks that fill up everywhere. If every node answered 503
/// then, a load balancer would serve no client, although most conversations work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assessment {
    /// The answer of the admin listener.
    pub readiness: Readiness,
    /// The answer on the clients' port.
    pub is_good_choice: bool,
}

impl Assessment {
    /// Evaluates the state of a node.
    pub fn of(cluster: &ClusterStatus, storage_failed: Option<&str>) -> Self {
        // The metadata shard has a leader wherever a majority of the nodes is reached.
        let is_led = cluster.shards.iter().any(|shard| shard.shard == ShardId::META && shard.leader.is_some());
        let readiness = Readiness { ready: true, reasons: Vec::new(), warnings: Vec::new() };
        let mut this = Self { readiness, is_good_choice: is_led };
        this.own_faults(storage_failed.map(|why| format!("storage failed: {why}")));
        this.assess_fitness(cluster);
        this.own_faults(cluster.isolation());
        this.own_faults(cluster.shards.iter().filter_map(replica_fault));
        for shard in &cluster.shards {
            let Some(damage) = KnownDamage::of_shard(shard) else { continue };
            match damage.stops_shard {
                true if shard.voters.len() > 1 => this.own_faults([damage.advice()]),
                // No node is a better choice for a shard that only this one has.
                true => this.shared_faults([damage.advice()]),
                false => this.readiness.warnings.push(damage.advice()),
            }
        }
        match cluster.is_mostly_stopped() {
            true => this.shared_faults(cluster.stopped_writes()),
            false => this.readiness.warnings.extend(cluster.stopped_writes()),
        }
        match cluster.clock.state {
            // The other nodes have the right time.
            ClockState::Off => this.own_faults(cluster.clock.complaint()),
            ClockState::Right | ClockState::Apart | ClockState::Jumped => {
                this.readiness.warnings.extend(cluster.clock.complaint());
            }
        }
        this
    }

    fn assess_fitness(&mut self, cluster: &ClusterStatus) {
        let drains = cluster.own().is_some_and(|own| own.drains);
        // Only a lag that a leader has reported counts.
        let lacks_entries = lags(cluster, cluster.node).any(|entries| entries != Some(0));
        for fault in NodeFault::all(cluster) {
            let is_own = fault.node == cluster.node;
            match fault.kind {
                FaultKind::Unfit(_) if is_own && drains => self.own_faults([fault.advice()]),
                // Otherwise a rolling restart would stop the next node while shards depend on it.
                FaultKind::CatchingUp if is_own && lacks_entries => self.own_faults([fault.what]),
                FaultKind::CatchingUp => {}
                FaultKind::Unfit(_) | FaultKind::BrokenLink { .. } | FaultKind::SlowLink { .. } => {
                    self.readiness.warnings.push(fault.advice());
                }
            }
        }
    }

    /// Adds reasons for which another node is a better choice.
    pub fn own_faults(&mut self, reasons: impl IntoIterator<Item = String>) {
        for reason in reasons {
            self.is_good_choice = false;
            self.shared_faults([reason]);
        }
    }

    /// Adds reasons that all nodes may have in common.
    pub fn shared_faults(&mut self, reasons: impl IntoIterator<Item = String>) {
        self.readiness.reasons.extend(reasons);
        self.readiness.ready = self.readiness.reasons.is_empty();
    }
}

fn replica_fault(shard: &ShardStatus) -> Option<String> {
    let name = shard_name(shard.shard);
    if let Some(why) = &shard.failed {
        Some(format!("{name} failed: {why}"))
    } else if let Some(index) = shard.diverged {
        Some(format!("{name} differs from the other replicas since entry {index}"))
    } else if !shard.held {
        None
    } else if shard.applied + CAUGHT_UP_ENTRIES < shard.last {
        Some(format!("{name} is not caught up: {} of {} entries", shard.applied, shard.last))
    } else {
        (shard.applied == 0).then(|| format!("{name} has applied nothing yet"))
    }
}

/// `shard 3`, or `shard meta` for the metadata shard.
pub fn shard_name(shard: ShardId) -> String {
    format!("shard {shard}")
}

/// `POST /v1/clock/confirm`: the time that the node assumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmedTime {
    pub unix_ms: u64,
}

/// `POST /v1/drain`. `DELETE /v1/drain` ends the drain.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrainRequest {
    /// Clients are asked to leave one after the other within this time.
    #[serde(default = "spread")]
    pub spread_ms: u64,
}

/// An hour.
pub const SPREAD_MS_MAX: u64 = 3_600_000;

fn spread() -> u64 {
    10_000
}

/// `POST /v1/users`. `Debug` shows no password.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    pub app: AppId,
    pub user: UserId,
    /// `None` for users that only log in with tokens of the app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

impl std::fmt::Debug for NewUser {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "NewUser({}/{})", self.app, self.user)
    }
}

/// The body of every error response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminProblem {
    /// The number of the error catalogue: 1309 in `C1309`.
    pub code: u16,
    pub name: String,
    pub message: String,
}

/// The state of presence on one node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PresenceInfo {
    /// Sessions on this node, and users to whom some of them have subscribed.
    pub sessions: usize,
    pub watched: usize,
    /// Shards whose presence this node keeps, and how many of them have the data of all nodes.
    pub homes: usize,
    pub complete: usize,
    /// Users of those shards with any data.
    pub users: usize,
}

/// In [`TriedService::answer`], before the one domain for which a mail server accepts mail.
pub const ONLY_OWN_DOMAIN: &str = "but only mail for";

/// A service, and what came of the attempt to reach it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriedService {
    /// What the node needs it for: `mail`, `webhook orders of main`.
    pub purpose: String,
    /// The host, or the file.
    pub service: String,
    pub works: bool,
    /// What it answers, or why it does not.
    pub answer: String,
    /// The place of the settings: a section of the configuration, or a command.
    pub settings: String,
}

/// The context for deriving the metrics token from the root account's token.
const TOKEN_CONTEXT: &str = "campanile 2026 metrics token v1";

/// The token that is only valid for the metrics. Every node has the same one. The root account's token cannot be
/// derived from it.
pub fn metrics_token(admin_token: &str) -> Zeroizing<String> {
    Zeroizing::new(
        blake3::Hash::from_bytes(blake3::derive_key(TOKEN_CONTEXT, admin_token.as_bytes())).to_hex().to_string(),
    )
}

#[cfg(test)]
mod tests {
    use cluster::{PeerStatus, ReplicaLag};

    use super::*;

    fn shard(shard: u16, leader: Option<u64>, applied: u64, last: u64) -> ShardStatus {
        ShardStatus {
            shard: ShardId(shard),
            takes_writes: leader.is_some(),
            held: true,
            leader,
            voters: Vec::new(),
            learners: Vec::new(),
            preferred: None,
            term: 1,
            last,
            applied,
            failed: None,
            diverged: None,
            integrity: cluster::Integrity::default(),
            purged: 0,
            snapshots: 0,
            lag: Vec::new(),
        }
    }

    fn cluster(shards: Vec<ShardStatus>) -> ClusterStatus {
        ClusterStatus {
            recovery: None,
            cluster: "c".into(),
            node: 1,
            level: chat::level::NEWEST,
            supported: chat::level::NEWEST,
            copies: 3,
            peers: Vec::new(),
            shards,
            scrub: cluster::ScrubProgress::default(),
            clock: cluster::ClockStatus::default(),
        }
    }

    #[test]
    fn a_node_is_ready_when_every_shard_is_led_and_applied() {
        let good = cluster(vec![shard(0, Some(2), 5, 5), shard(1, Some(1), 7, 9)]);
        let ready = Readiness { ready: true, reasons: Vec::new(), warnings: Vec::new() };
        assert_eq!(Assessment::of(&good, None).readiness, ready);
    }

    #[test]
    fn a_node_that_can_write_to_most_shards_stays_in_service_and_names_the_others() {
        let led = |dead: &[u16]| (0..5).map(|id| shard(id, (!dead.contains(&id)).then_some(2), 5, 5)).collect();
        let few = Assessment::of(&cluster(led(&[2, 4])), None).readiness;
        assert!(few.ready && few.warnings[0].starts_with("2 of 5 shards accept no writes (2, 4): "), "{few:?}");
        let most = Assessment::of(&cluster(led(&[1, 2, 4])), None).readiness;
        assert!(!most.ready && most.warnings.is_empty() && most.reasons.len() == 1, "{most:?}");
    }

    #[test]
    fn a_clock_that_is_off_is_a_reason_and_one_that_may_be_right_a_warning() {
        let mut status = cluster(vec![shard(0, Some(2), 5, 5)]);
        let mut with = |state| {
            status.clock = cluster::ClockStatus { state, ahead_ms: 400 * 86_400_000, ..Default::default() };
            let Readiness { ready, reasons, warnings } = Assessment::of(&status, None).readiness;
            (ready, reasons.len(), warnings.len())
        };
        assert_eq!(with(ClockState::Off), (false, 1, 0));
        assert_eq!((with(ClockState::Jumped), with(ClockState::Apart)), ((true, 0, 1), (true, 0, 1)));
    }

    #[test]
    fn everything_that_is_missing_is_named() {
        let mut failed = shard(4, Some(1), 1, 1);
        failed.failed = Some("disk".into());
        let mut diverged = shard(5, Some(1), 50, 50);
        diverged.diverged = Some(40);
        let bad =
            cluster(vec![shard(0, None, 5, 5), shard(1, Some(1), 7, 7_000), shard(2, Some(1), 0, 0), failed, diverged]);
        let readiness = Assessment::of(&bad, Some("fsync")).readiness;
        assert!(!readiness.ready);
        assert_eq!(
            readiness.reasons,
            [
                "storage failed: fsync",
                "shard 1 is not caught up: 7 of 7000 entries",
                "shard 2 has applied nothing yet",
                "shard 4 failed: disk",
                "shard 5 differs from the other replicas since entry 40",
                "shard meta accepts no writes: a leader is being elected, or too few voters answer",
            ]
        );
    }

    fn is_good_choice(cluster: &ClusterStatus) -> bool {
        Assessment::of(cluster, None).is_good_choice
    }

    #[test]
    fn shards_that_lack_their_majority_everywhere_take_no_node_out_of_service() {
        assert!(is_good_choice(&cluster(vec![shard(0, Some(2), 5, 5), shard(1, None, 7, 7), shard(2, None, 7, 7)])));
        assert!(!is_good_choice(&cluster(vec![shard(0, None, 5, 5), shard(1, Some(1), 7, 7)])), "cut off");
        assert!(!is_good_choice(&cluster(Vec::new())), "not started");
    }

    #[test]
    fn a_node_that_is_behind_the_others_is_a_worse_choice_than_they_are() {
        let with = |replica| is_good_choice(&cluster(vec![shard(0, Some(2), 5, 5), replica]));
        assert!(!with(shard(1, Some(2), 7, 7_000)));
        assert!(!with(ShardStatus { failed: Some("disk".into()), ..shard(1, Some(2), 7, 7) }));
    }

    #[test]
    fn a_node_that_cannot_apply_entries_serves_on_only_if_no_other_has_the_shard() {
        let mut stalled = cluster(vec![shard(0, Some(1), 5, 5), shard(1, Some(1), 7, 8)]);
        stalled.shards[1].integrity = cluster::Integrity { stalled: true, pending: 1, ..Default::default() };
        stalled.shards[1].voters = vec![1];
        assert!(is_good_choice(&stalled));
        stalled.shards[1].voters = vec![1, 2, 3];
        assert!(!is_good_choice(&stalled));
    }

    #[test]
    fn a_node_is_not_ready_after_its_start_while_a_leader_says_that_it_lacks_entries() {
        let is_ready = |catching_up, lag: &[Option<u64>]| {
            let mut status = cluster(vec![shard(0, Some(2), 5, 5)]);
            status.peers = vec![PeerStatus { node: 1, connected: true, catching_up, ..PeerStatus::default() }];
            status.shards[0].lag = lag.iter().map(|entries| ReplicaLag { node: 1, entries: *entries }).collect();
            let assessment = Assessment::of(&status, None);
            assert_eq!(assessment.is_good_choice, assessment.readiness.ready);
            assessment.readiness.ready
        };
        assert!(!is_ready(true, &[Some(31)]) && !is_ready(true, &[None]));
        assert!(is_ready(false, &[Some(31)]), "every follower lags a little under load");
        assert!(is_ready(true, &[]), "no leader has reported a lag");
    }
}
