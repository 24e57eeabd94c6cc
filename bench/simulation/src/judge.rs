//! Checks the result of a simulation: every acked message exists once, at the seq of its ack, on every node, and all
//! replicas are equal.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::{ClientMsgId, ConversationId, ShardId};
use chat::wire::{EventContent, WireEvent};
use cluster::{Cluster, ShardStatus};
use parking_lot::Mutex;
use tokio::machine::{Machine, Process};
use tokio::time::Instant;

use crate::nodes::SimulatedNodes;
use crate::people::{PEOPLE, SharedState, name};
use crate::reading::{self, ReadFailure};

/// Page size for reading a conversation.
const PAGE: usize = 500;

/// Returns descriptions of all problems.
pub(crate) async fn judge(nodes: &mut SimulatedNodes, shared: &Mutex<SharedState>, calm: Duration) -> Vec<String> {
    let deadline = Instant::now() + calm;
    let answered = nodes.until(deadline, async |_| (shared.lock().unacked == 0).then_some(())).await;
    if answered.is_none() {
        let never = format!("{} messages were not answered after the last fault", shared.lock().unacked);
        let soon = Instant::now() + Duration::from_secs(1);
        let clusters = nodes.until(soon, async |all| Some(all)).await.unwrap_or_default();
        return std::iter::once(never).chain(clusters.iter().map(describe_node)).collect();
    }
    let Some(clusters) = nodes.until(deadline, async |all| equal(&all).await.then_some(all)).await else {
        return vec!["the replicas did not become equal".to_owned()];
    };
    let mut wrong = Vec::new();
    for one in 0..PEOPLE {
        for other in one + 1..PEOPLE {
            let conversation = ConversationId::private(name(one), name(other));
            for cluster in &clusters {
                wrong.extend(missing(cluster, &conversation, &shared.lock()));
            }
        }
    }
    wrong
}

/// Describes a node's view of the cluster, for debugging.
pub(crate) fn describe_node(cluster: &Cluster) -> String {
    let status = cluster.status();
    let shards: Vec<String> = status
        .shards
        .iter()
        .map(|shard| {
            let ShardStatus { shard, leader, term, last, applied, purged, failed, .. } = shard;
            format!("shard {}: leader {leader:?} term {term}, {purged}..{applied} of {last}, {failed:?}", shard.0)
        })
        .collect();
    let peers: Vec<_> = status.peers.iter().filter(|peer| !peer.connected).map(|peer| peer.node).collect();
    let unfit = status.own().map(|own| &own.unfit);
    format!("node {} lacks {peers:?}; {unfit:?}; {:?}; {}", status.node, status.clock, shards.join("; "))
}

/// Checks that all replicas of all shards have the same state at the same entry.
async fn equal(clusters: &[Cluster]) -> bool {
    for shard in (0..=clusters[0].shards()).map(ShardId) {
        let mut digests = BTreeSet::new();
        for cluster in clusters {
            // One after the other: each node must first apply what the previous one has applied.
            if cluster.read_barrier(shard).await.is_err() {
                return false;
            }
            let Ok(digest) = cluster.digest(shard).await else { return false };
            digests.insert((digest.applied, digest.digest));
        }
        if digests.len() > 1 {
            return false;
        }
    }
    true
}

/// Compares a node's copy of a conversation with the acks.
pub(crate) fn missing(cluster: &Cluster, conversation: &ConversationId, shared: &SharedState) -> Vec<String> {
    let place = format!("{conversation} on node {}", cluster.node());
    // Segments are opened on the disk of the machine that reads.
    match Process::on(Machine(cluster.node())).run(|| read_all(cluster, conversation)) {
        Ok(read) => compare_events(&place, conversation, &read, shared),
        Err(why) => vec![format!("{place}: {why:?}")],
    }
}

/// Compares the events read from a conversation with the acks. `place` describes where they were read.
pub(crate) fn compare_events(
    place: &str,
    conversation: &ConversationId,
    (events, oldest_seq): &(Vec<WireEvent>, u64),
    shared: &SharedState,
) -> Vec<String> {
    let mut wrong = Vec::new();
    let mut found: BTreeMap<ClientMsgId, u64> = BTreeMap::new();
    for (event, seq) in events.iter().zip(*oldest_seq..) {
        if event.seq != seq {
            wrong.push(format!("{place}: event {} instead of {seq}", event.seq));
        }
        if let EventContent::Message { client_msg_id, .. } = &event.content
            && let Some(before) = found.insert(*client_msg_id, event.seq)
        {
            wrong.push(format!("{place}: {client_msg_id:?} is event {before} and event {}", event.seq));
        }
    }
    let acked = shared.acked.iter().filter(|(_, (of, seq))| of == conversation && seq >= oldest_seq);
    for (id, (_, seq)) in acked.filter(|(id, (_, seq))| found.get(*id) != Some(seq)) {
        wrong.push(format!("{place}: {id:?}, acknowledged as event {seq}, is {:?}", found.get(id)));
    }
    wrong
}

/// All stored events of a conversation, and the seq of the oldest one.
pub(crate) fn read_all(cluster: &Cluster, conversation: &ConversationId) -> Result<(Vec<WireEvent>, u64), ReadFailure> {
    let mut events: Vec<WireEvent> = Vec::new();
    loop {
        let from = events.last().map_or(1, |event| event.seq + 1);
        let read = reading::read(cluster, conversation, from, PAGE)?;
        let last = read.events.last().map_or(from - 1, |event| event.seq);
        events.extend(read.events);
        if last >= read.head {
            return Ok((events, read.oldest_seq));
        }
        if last < from {
            return Err(ReadFailure::Missing { seq: from });
        }
    }
}
