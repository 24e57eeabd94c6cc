//! Compares the replicas of a shard. A log entry makes each of them calculate a digest of its state right after that
//! entry, and the digests are compared.
//!
//! The leader does this regularly for each shard ([`run`]), and operators on request ([`verify`]). The digest of the
//! majority counts. A replica with another one is notified and reports that in its status.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::command::Command;
use chat::ids::{NodeId, ShardId};
use chat::limits::VERIFY_EVERY_MS;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use storage::hex;

use crate::context::ClusterInner;
use crate::integrity::{DIGEST_TIMEOUT, ShardHash};
use crate::jobs::{Job, JobRound};
use crate::peer::message::{PeerRequest, Response};
use crate::proposal::{ProposeError, Proposed};

/// A comparison reads the whole state. A shard skips one turn for each this many records, so the work per hour is bounded.
const RECORDS_PER_TURN: u64 = 250_000;

/// The response of one replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compared {
    pub node: NodeId,
    /// Hexadecimal. `None` if the node did not respond in time.
    pub digest: Option<String>,
    pub records: Option<u64>,
}

/// The result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    pub shard: ShardId,
    /// The entry after which the digests were made.
    pub index: u64,
    pub replicas: Vec<Compared>,
    /// The digest that most replicas have. `None` without a majority.
    pub agreed: Option<String>,
}

impl Comparison {
    /// The replicas that differ from the majority.
    pub fn divergent(&self) -> Vec<NodeId> {
        let differs = |replica: &&Compared| replica.digest.is_some() && replica.digest != self.agreed;
        self.replicas.iter().filter(differs).map(|replica| replica.node).collect()
    }

    /// The replicas that did not respond.
    pub fn silent(&self) -> Vec<NodeId> {
        self.replicas.iter().filter(|replica| replica.digest.is_none()).map(|replica| replica.node).collect()
    }
}

/// Compares the replicas of a shard, from any node.
pub(crate) async fn verify(inner: &ClusterInner, shard: ShardId) -> Result<Comparison, ProposeError> {
    let Proposed { index, .. } = inner.submit(shard, Command::Compare).await?;
    let members = inner.members_of(shard);
    let requests = members.iter().map(|node| async move { (*node, digest_of(inner, *node, shard, index).await) });
    let digests: Vec<(NodeId, Option<(ShardHash, u64)>)> = join_all(requests).await;
    let hashes: Vec<ShardHash> = digests.iter().filter_map(|(_, digest)| Some(digest.as_ref()?.0)).collect();
    let agreed = majority(&hashes, members.len());
    if let Some(agreed) = agreed {
        join_all(members.iter().map(|node| notify_replica(inner, *node, shard, index, agreed))).await;
    }
    let compared = |(node, digest): (NodeId, Option<(ShardHash, u64)>)| Compared {
        node,
        digest: digest.map(|(digest, _)| hex(&digest)),
        records: digest.map(|(_, records)| records),
    };
    let replicas = digests.into_iter().map(compared).collect();
    Ok(Comparison { shard, index, replicas, agreed: agreed.map(|digest| hex(&digest)) })
}

pub(crate) async fn digest_of(
    inner: &ClusterInner,
    node: NodeId,
    shard: ShardId,
    index: u64,
) -> Option<(ShardHash, u64)> {
    if node == inner.node {
        let made = inner.replica(shard)?.digests.wait(index).await?;
        return Some((made.digest, made.records));
    }
    match inner.peer_connection(node)?.call(PeerRequest::Digest { shard, index }, DIGEST_TIMEOUT).await {
        Ok(Response::Digest { digest, records }) => Some((digest, records)),
        _ => None,
    }
}

/// Notifies a replica of the majority's digest. Best effort: the next comparison repeats it.
async fn notify_replica(inner: &ClusterInner, node: NodeId, shard: ShardId, index: u64, agreed: ShardHash) {
    if node == inner.node {
        if let Some(replica) = inner.replica(shard) {
            replica.digests.compare(&replica.health, shard, index, agreed);
        }
    } else if let Some(peer) = inner.peer_connection(node) {
        let _ = peer.call(PeerRequest::MajorityDigest { shard, index, digest: agreed }, DIGEST_TIMEOUT).await;
    }
}

/// Returns the digest that more than half of `members` have.
fn majority(hashes: &[ShardHash], members: usize) -> Option<ShardHash> {
    let votes = |digest: &ShardHash| hashes.iter().filter(|other| *other == digest).count();
    hashes.iter().find(|digest| votes(digest) * 2 > members).copied()
}

/// Compares the replicas of the shards that this node leads, one after the other.
pub(crate) async fn run(inner: Arc<ClusterInner>) {
    // Each shard is compared once within that time.
    let mut timer = inner
        .jobs
        .every(Job::ReplicaComparison, Duration::from_millis(VERIFY_EVERY_MS) / (u32::from(inner.shards) + 1));
    drop(timer.next().await);
    let mut next_turns = BTreeMap::new();
    for turn in 0.. {
        for shard in (0..=inner.shards).map(ShardId) {
            drop(timer.next().await);
            let round = inner.jobs.round_of_part(Job::ReplicaComparison, &shard);
            if next_turns.get(&shard).is_some_and(|next| turn < *next) {
                continue;
            }
            if inner.replica(shard).is_some_and(|replica| replica.leader() == Some(inner.node)) {
                let records = report(shard, verify(&inner, shard).await, round);
                next_turns.insert(shard, turn + 1 + records / RECORDS_PER_TURN);
            }
        }
    }
}

/// Logs the result and ends the round. Returns the number of records if the replicas are equal, or else 0.
fn report(shard: ShardId, compared: Result<Comparison, ProposeError>, mut round: JobRound) -> u64 {
    if compared.as_ref().is_ok_and(|comparison| comparison.agreed.is_none()) {
        // No replica is rebuilt then, and none reports that it differs.
        round.fail(&format!("no majority of the replicas of shard {shard} agrees"));
    }
    match compared {
        Ok(comparison) if comparison.divergent().is_empty() => {
            tracing::debug!(%shard, index = comparison.index, silent = ?comparison.silent(), "the replicas are equal");
            return comparison.replicas.iter().find_map(|replica| replica.records).unwrap_or(0);
        }
        Ok(comparison) => {
            let divergent = comparison.divergent();
            tracing::error!(event = "replica_divergent", %shard, index = comparison.index, ?divergent, "replicas differ");
        }
        Err(error) => {
            round.fail(&error);
            tracing::warn!(%shard, %error, "cannot compare the replicas");
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::jobs::Jobs;

    #[test]
    fn the_job_fails_until_a_majority_of_the_replicas_agrees() {
        let jobs = Jobs::default();
        let job = Job::ReplicaComparison;
        let failures_after = |digests: [&str; 3], agreed: Option<&str>| {
            let shard = ShardId(1);
            let replica =
                |(node, digest): (NodeId, &str)| Compared { node, digest: Some(digest.into()), records: None };
            let replicas = (1..).zip(digests).map(replica).collect();
            let comparison = Comparison { shard, index: 9, replicas, agreed: agreed.map(str::to_owned) };
            report(shard, Ok(comparison), jobs.round_of_part(job, &shard));
            jobs.status().into_iter().find(|status| status.name == job.name()).unwrap().failures
        };
        assert_eq!(failures_after(["aa", "bb", "cc"], None), 1);
        assert_eq!(failures_after(["aa", "bb", "cc"], None), 2);
        assert_eq!(failures_after(["aa", "bb", "aa"], Some("aa")), 0, "the replica that differs reports that itself");
    }

    #[test]
    fn what_more_than_half_of_all_members_have_is_agreed() {
        let [a, b] = [[1; 32], [2; 32]];
        assert_eq!(majority(&[a, b, a], 3), Some(a));
        assert_eq!(majority(&[b, a, a], 3), Some(a));
        assert_eq!(majority(&[a], 1), Some(a));
        assert_eq!(majority(&[a, b], 3), None);
        assert_eq!(majority(&[a], 3), None);
        assert_eq!(majority(&[a, a], 4), None);
    }

    #[test]
    fn who_differs_and_who_is_silent_is_named() {
        let replica = |node, digest: Option<&str>| Compared { node, digest: digest.map(str::to_owned), records: None };
        let comparison = |agreed: Option<&str>| Comparison {
            shard: ShardId(1),
            index: 9,
            replicas: vec![replica(1, Some("aa")), replica(2, Some("bb")), replica(3, None)],
            agreed: agreed.map(str::to_owned),
        };
        assert_eq!((comparison(Some("aa")).divergent(), comparison(Some("aa")).silent()), (vec![2], vec![3]));
        assert_eq!(comparison(None).divergent(), [1, 2], "without a majority no digest is right");
    }
}
