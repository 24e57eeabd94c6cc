//! Checks that all replicas of every shard have the same state, and that there are enough of them.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::ids::ShardId;
use chat::limits::REPLICAS_DEFAULT;
use node_control::client::AdminError;
use tokio::time::Instant;

use crate::interrupt;
use crate::progress::Progress;
use crate::summary::Checks;
use crate::target::ClusterAccess;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time limit for replicas to converge once sending has ended.
pub(crate) const EQUAL_WITHIN: Duration = Duration::from_secs(60);
/// A node whose admin listener takes no connection this many times in a row is lost.
const CONNECT_ATTEMPTS: u32 = 5;

/// One replica's state: shard, applied entry, digest.
type ReplicaHash = (ShardId, u64, String);

/// Compares the replicas after a load, and adds the result to its checks.
pub(crate) async fn compare(target: &ClusterAccess, checks: &mut Checks, progress: Progress) {
    match differ(target, &checks.not_run).await {
        Ok(None) => {
            checks.digests_equal = Some(true);
            progress.print_line("the histories and the replicas' digests were compared on all nodes");
        }
        Ok(Some(difference)) => {
            checks.digests_equal = Some(false);
            checks.notes.push(format!("replicas differ: {difference}"));
        }
        Err(not_run) => checks.not_run.push(not_run),
    }
}

/// The first difference between replicas, if there still is one after [`EQUAL_WITHIN`] without sends. The error says
/// why they could not be compared. Every node is needed, so nothing is tried if other checks have `not_run`.
pub(crate) async fn differ(target: &ClusterAccess, not_run: &[String]) -> Result<Option<String>, String> {
    let compared = match not_run {
        [] => interrupt::unless(interrupt::is_urgent, converge(target)).await.and_then(|compared| compared),
        _ => Err("left out, because an earlier check could not run".to_owned()),
    };
    compared.map_err(|why| format!("comparing the replicas' digests: {why}"))
}

async fn converge(target: &ClusterAccess) -> Result<Option<String>, String> {
    let deadline = Instant::now() + EQUAL_WITHIN;
    let mut refused = 0;
    loop {
        let difference = digests(target).await.map(|replicas| first_difference(&replicas));
        refused = if matches!(difference, Err(AdminError::Connect { .. })) { refused + 1 } else { 0 };
        if matches!(difference, Ok(None)) || refused >= CONNECT_ATTEMPTS || Instant::now() >= deadline {
            return difference.map_err(|error| error.to_string());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn digests(target: &ClusterAccess) -> Result<Vec<Vec<ReplicaHash>>, AdminError> {
    let mut nodes = Vec::new();
    for admin in &target.admins {
        let digests = admin.digests().await?;
        nodes.push(digests.into_iter().map(|d| (d.shard, d.applied, d.digest)).collect());
    }
    Ok(nodes)
}

/// Minimum replicas of each shard, if there are as many nodes.
const COPIES: usize = REPLICAS_DEFAULT as usize;

/// `nodes`: the replicas of each node.
fn first_difference(nodes: &[Vec<ReplicaHash>]) -> Option<String> {
    let mut shards: BTreeMap<ShardId, Vec<(usize, &ReplicaHash)>> = BTreeMap::new();
    for (node, replicas) in (1..).zip(nodes) {
        for replica in replicas {
            shards.entry(replica.0).or_default().push((node, replica));
        }
    }
    for (shard, replicas) in &shards {
        if replicas.len() < COPIES.min(nodes.len()) {
            return Some(format!("shard {shard} is on {} of {} nodes", replicas.len(), nodes.len()));
        }
        let describe = |(node, (_, applied, digest)): &(usize, &ReplicaHash)| {
            format!("node {node} has shard {shard} at entry {applied} with {digest}")
        };
        if let Some(pair) = replicas.windows(2).find(|pair| pair[0].1 != pair[1].1) {
            return Some(format!("{}, {}", describe(&pair[0]), describe(&pair[1])));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_differ_by_content_and_by_position_and_a_shard_has_its_copies() {
        let node = |digest: &str| vec![(ShardId(1), 7, "aa".to_owned()), (ShardId(2), 9, digest.to_owned())];
        assert_eq!(first_difference(&[node("bb"), node("bb"), node("bb")]), None);
        let difference = first_difference(&[node("bb"), node("bb"), node("cc")]).unwrap();
        assert_eq!(difference, "node 2 has shard 2 at entry 9 with bb, node 3 has shard 2 at entry 9 with cc");
        let first = || node("bb")[..1].to_vec();
        assert_eq!(first_difference(&[node("bb"), node("bb"), first()]).unwrap(), "shard 2 is on 2 of 3 nodes");
        assert_eq!(first_difference(&[node("bb"), node("bb"), first(), node("bb")]), None);
    }
}
