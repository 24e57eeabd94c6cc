//! Leadership transfer: this node passes its shards to members that are up to date, so that no client waits for the end
//! of its lease.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use chat::level;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::context::ClusterInner;
use crate::peer::message::{PeerRequest, Response};
use crate::replica::Replica;

/// Interval at which the remaining shards are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// A transfer without success is repeated after this time, with another successor if there is one.
const ATTEMPT: Duration = Duration::from_secs(1);
/// Time in which a successor has to show that it applies entries.
const PROBE_TIMEOUT: Duration = Duration::from_millis(250);
/// Number of entries that the next leader may lack. It receives them before it stands for election.
pub(crate) const LAG_MAX: u64 = 16;

/// Transfers every shard that this node leads. Returns the number of shards that it still leads after `within`.
pub(crate) async fn transfer_all(inner: &Arc<ClusterInner>, within: Duration) -> usize {
    let begun = Instant::now();
    let mut tried: BTreeMap<ShardId, (Instant, usize)> = BTreeMap::new();
    loop {
        let mut led = inner.replicas();
        led.retain(|replica| replica.leader() == Some(inner.node));
        if led.is_empty() || begun.elapsed() >= within {
            return led.len();
        }
        let mut has_candidates = false;
        let mut transfers = Vec::new();
        for replica in &led {
            let candidates = candidates(inner, replica);
            has_candidates |= !candidates.is_empty();
            let (last, attempts) = tried.get(&replica.shard).copied().unwrap_or((begun, 0));
            if attempts > 0 && last.elapsed() < ATTEMPT {
                continue;
            }
            let Some(to) = successor(&candidates, replica.shard, attempts) else { continue };
            transfers.push(async move {
                // A node that leaves cannot wait for a successor that applies entries.
                let applying = first_applying(to, &candidates, move |node| applies_entries(inner, node, replica));
                let to = if candidates.len() > 1 { applying.await.unwrap_or(to) } else { to };
                let is_running = replica.leader() != Some(inner.node) || replica.transfer_leadership(to).await;
                is_running.then_some((replica.shard, attempts + 1))
            });
        }
        for transfer in join_all(transfers).await {
            let Some((shard, attempts)) = transfer else { return led.len() };
            tried.insert(shard, (Instant::now(), attempts));
        }
        if !has_candidates {
            return led.len();
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Returns `chosen` or else the best candidate, if it applies entries.
async fn first_applying<F: Future<Output = bool>>(
    chosen: NodeId,
    candidates: &[(NodeId, u64)],
    applies: impl Fn(NodeId) -> F,
) -> Option<NodeId> {
    let others = candidates.iter().map(|(node, _)| *node).filter(|node| *node != chosen);
    for node in [chosen].into_iter().chain(others).collect::<Vec<_>>() {
        if timeout(PROBE_TIMEOUT, applies(node)).await == Ok(true) {
            return Some(node);
        }
    }
    None
}

/// Returns a successor for a damaged leader. Replicas that are all damaged must not pass the leadership around.
pub(crate) async fn applying_successor(inner: &ClusterInner, replica: &Replica, attempts: usize) -> Option<NodeId> {
    let candidates = candidates(inner, replica);
    let chosen = successor(&candidates, replica.shard, attempts)?;
    first_applying(chosen, &candidates, |node| applies_entries(inner, node, replica)).await
}

/// A replica that rebuilds its state has a complete log, but applies nothing, and so could not answer a write.
pub(crate) async fn applies_entries(inner: &ClusterInner, node: NodeId, replica: &Replica) -> bool {
    let read = PeerRequest::Read { shard: replica.shard, at_least: replica.applied_index(), reads: Vec::new() };
    // Such a cluster is closed, so no write waits for the successor.
    inner.feature_levels.enabled() < level::PLACEMENT
        || matches!(inner.call_peer(node, read).await, Ok(Response::Read(_)))
}

/// Returns the connected voters that may lead, those with the longest logs first.
fn candidates(inner: &ClusterInner, replica: &Replica) -> Vec<(NodeId, u64)> {
    let voters = replica.members().voters;
    let may_lead = |node| node != inner.node && voters.contains(&node) && inner.may_lead(node);
    let mut candidates: Vec<(NodeId, u64)> =
        replica.progress().0.into_iter().filter(|(node, _)| may_lead(*node)).collect();
    candidates.sort_by_key(|(node, matched)| (std::cmp::Reverse(*matched), *node));
    candidates
}

/// Spreads shards over the members with similar progress. After a failed attempt another one is chosen.
fn successor(candidates: &[(NodeId, u64)], shard: ShardId, attempts: usize) -> Option<NodeId> {
    let furthest = candidates.first()?.1;
    let good = candidates.iter().take_while(|(_, matched)| *matched + LAG_MAX >= furthest).count();
    let among = if attempts == 0 { good } else { candidates.len() };
    candidates.get((usize::from(shard.0) + attempts) % among).map(|(node, _)| *node)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::future::{pending, ready};

    use super::*;

    #[test]
    fn shards_are_handed_to_those_that_are_up_to_date_and_spread_over_them() {
        let candidates = [(2, 100), (3, 90), (4, 10)];
        let first: Vec<_> = (0..4).map(|shard| successor(&candidates, ShardId(shard), 0).unwrap()).collect();
        assert_eq!(first, [2, 3, 2, 3]);
        let again: BTreeSet<_> = (1..4).map(|attempt| successor(&candidates, ShardId(0), attempt).unwrap()).collect();
        assert_eq!(again.len(), 3, "after failures every candidate has a turn");
        assert_eq!(successor(&[], ShardId(0), 0), None);
    }

    #[tokio::test]
    async fn a_successor_that_applies_nothing_is_passed_over() {
        let candidates = [(2, 100), (3, 100), (4, 100)];
        assert_eq!(first_applying(3, &candidates, |_| ready(true)).await, Some(3));
        assert_eq!(first_applying(3, &candidates, |node| ready(node == 4)).await, Some(4));
        assert_eq!(first_applying(3, &candidates, |_| ready(false)).await, None);
        let third_is_silent = |node: NodeId| async move { node == 2 || pending::<bool>().await };
        assert_eq!(first_applying(3, &candidates, third_is_silent).await, Some(2));
    }
}
