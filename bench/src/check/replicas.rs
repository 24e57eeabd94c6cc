//! Checks that all replicas of every shard have the same state, and that there are enough of them.

use std::collections::{BTreeMap, BTreeSet};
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
        _ => Err("skipped, because an earlier check could not run".to_owned()),
    };
    compared.map_err(|why| format!("comparing the replicas' digests: {why}"))
}

async fn converge(target: &ClusterAccess) -> Result<Option<String>, String> {
    let deadline = Instant::now() + EQUAL_WITHIN;
    let mut refused = 0;
    // Other clients may write meanwhile, so each shard only has to be equal at some moment.
    let mut equal = BTreeSet::new();
    loop {
        let difference = digests(target).await.map(|replicas| first_difference(&replicas, &mut equal));
        refused = if matches!(difference, Err(AdminError::Connect { .. })) { refused + 1 } else { 0 };
        if matches!(difference, Ok(None)) || refused >= CONNECT_ATTEMPTS || Instant::now() >= deadline {
            return difference.map_err(|error| error.to_string())?.transpose();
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

/// `nodes` has the replicas of each node. Adds the shards whose replicas agree to `equal`. A difference needs two digests
/// of one entry. Without one, the error names a shard that cannot be compared yet.
fn first_difference(nodes: &[Vec<ReplicaHash>], equal: &mut BTreeSet<ShardId>) -> Option<Result<String, String>> {
    let mut shards: BTreeMap<ShardId, Vec<(usize, &ReplicaHash)>> = BTreeMap::new();
    for (node, replicas) in (1..).zip(nodes) {
        for replica in replicas {
            shards.entry(replica.0).or_default().push((node, replica));
        }
    }
    let mut open = None;
    for (shard, mut replicas) in shards {
        replicas.sort_by_key(|(_, replica)| replica.1);
        let describe = |pair: &[(usize, &ReplicaHash)]| {
            let each = |(node, (_, applied, digest)): &(usize, &ReplicaHash)| {
                format!("node {node} has shard {shard} at entry {applied} with {digest}")
            };
            format!("{}, {}", each(&pair[0]), each(&pair[1]))
        };
        let mut unequal = replicas.windows(2).filter(|pair| pair[0].1 != pair[1].1);
        if let Some(pair) = unequal.clone().find(|pair| pair[0].1.1 == pair[1].1.1) {
            return Some(Ok(describe(pair)));
        }
        let why = match unequal.next() {
            Some(pair) => format!("a replica lags, or other clients write: {}", describe(pair)),
            None if replicas.len() < COPIES.min(nodes.len()) => {
                format!("shard {shard} is on {} of {} nodes: give every node with --admin", replicas.len(), nodes.len())
            }
            None => {
                equal.insert(shard);
                continue;
            }
        };
        open = open.or((!equal.contains(&shard)).then_some(why));
    }
    open.map(Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_differ_only_with_two_digests_of_one_entry() {
        let node = |at, digest: &str| vec![(ShardId(1), 7, "aa".to_owned()), (ShardId(2), at, digest.to_owned())];
        let compare = |last| first_difference(&[node(9, "bb"), node(9, "bb"), last], &mut BTreeSet::new());
        assert_eq!(compare(node(9, "bb")), None);
        let difference = "node 2 has shard 2 at entry 9 with bb, node 3 has shard 2 at entry 9 with cc";
        assert_eq!(compare(node(9, "cc")), Some(Ok(difference.to_owned())));
        assert!(compare(node(8, "cc")).unwrap().unwrap_err().starts_with("a replica lags"));
        assert!(compare(node(9, "bb")[..1].to_vec()).unwrap().unwrap_err().starts_with("shard 2 is on 2 of 3 nodes"));
        assert_eq!(first_difference(&[node(9, "bb"), node(8, "cc")], &mut [ShardId(2)].into()), None);
    }
}
