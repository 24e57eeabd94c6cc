//! Serves nodes that have no replica of a shard, or a damaged one.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use chat::limits::{PEER_FRAME_BYTES, REMOTE_READ_BYTES};
use chat::state::View;
use storage::{Change, KeyRange, LogPayload, StorageError};

use crate::context::ClusterInner;
use crate::peer::message::{PeerFailure, ReadAnswer, Response, ShardRead};
use crate::replica::Replica;
use crate::storage_work::blocking;
use crate::stream::Subscribed;

/// A replica that does not reach the required entry within this time is behind. The caller then asks another node.
pub(super) const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(500);
/// Pairs that are read at once.
const SCAN_BATCH: usize = 256;

/// The last entry that reads of the replica may have shown, and after which events are streamed to current listeners.
/// [`Replica::applied_index`] follows a moment later.
pub(crate) fn visible_index(replica: &Replica) -> u64 {
    replica.state.applied().position.map_or(0, |position| position.index)
}

pub(crate) fn subscribe(
    inner: &ClusterInner,
    replica: &Replica,
    (node, epoch): (NodeId, u64),
    after: Option<u64>,
    keys: &[u64],
) -> Response {
    // A replica that is behind or about to be removed streams nothing.
    if !inner.event_streams.reads_locally(replica.shard) || !inner.connected(node) {
        return Response::Failed(PeerFailure::Unavailable);
    }
    let applied = || replica.applied_index();
    let relay = inner.relays.lock(replica.shard).filter(|_| after.is_some());
    match inner.event_streams.subscribe(replica.shard, (node, epoch), after, keys, applied) {
        Subscribed::From(through) => {
            relay.into_iter().for_each(|relay| inner.repeat_relayed(&relay, node, keys));
            Response::Subscribed { through, missed: false }
        }
        Subscribed::Missed(through) => Response::Subscribed { through, missed: true },
        Subscribed::Refused => Response::Failed(PeerFailure::Unavailable),
    }
}

pub(crate) fn update_subscription(
    inner: &ClusterInner,
    shard: ShardId,
    node: NodeId,
    epoch: u64,
    added: &[u64],
    removed: &[u64],
) -> Response {
    match inner.event_streams.update_subscription(shard, node, epoch, added, removed) {
        true => Response::Done,
        false => Response::Failed(PeerFailure::Unavailable),
    }
}

pub(crate) async fn read(replica: Arc<Replica>, at_least: u64, reads: Vec<ShardRead>) -> Response {
    // A request without reads asks whether this replica can take over. In a quiet shard, its position does not show that.
    let is_unfit = reads.is_empty() && !replica.health.can_lead();
    if is_unfit || replica.wait_applied(at_least, CATCH_UP_TIMEOUT).await.is_err() {
        return Response::Failed(PeerFailure::Unavailable);
    }
    // Another node may have an intact copy of a damaged record.
    blocking(move || answer_reads(&replica, reads))
        .await
        .map_or(Response::Failed(PeerFailure::Unavailable), Response::Read)
}

/// Reads history for a replica whose own is damaged.
pub(crate) async fn history(replica: Arc<Replica>, at_least: u64, range: KeyRange) -> Response {
    if replica.wait_applied(at_least, CATCH_UP_TIMEOUT).await.is_err() {
        return Response::Failed(PeerFailure::Unavailable);
    }
    let page = blocking(move || replica.health.read_state(|| replica.state.history_page(&range))).await;
    page.map_or_else(|error| Response::Failed(PeerFailure::Fault(error.to_string())), Response::History)
}

/// Returns the changes behind an entry for a replica that cannot apply the next one.
pub(crate) fn changes(replica: &Replica, since: u64) -> Response {
    let bytes = |(key, value): &Change| 16 + key.len() + value.as_ref().map_or(0, Bytes::len);
    let fits = |(changes, _): &(Vec<Change>, _)| changes.iter().map(bytes).sum::<usize>() <= PEER_FRAME_BYTES / 2;
    let changes = replica.health.read_state(|| Ok(replica.state.changes_since(since).filter(fits)));
    changes.map_or(Response::Failed(PeerFailure::Unavailable), Response::Changes)
}

/// Answers as many reads as fit into a response.
fn answer_reads(replica: &Replica, reads: Vec<ShardRead>) -> Result<Vec<ReadAnswer>, StorageError> {
    let mut answers = Vec::with_capacity(reads.len());
    let mut bytes = 0;
    for read in reads {
        if bytes > REMOTE_READ_BYTES {
            break;
        }
        let answer = answer_read(replica, read)?;
        bytes += answer.bytes();
        answers.push(answer);
    }
    Ok(answers)
}

pub(super) fn answer_read(replica: &Replica, read: ShardRead) -> Result<ReadAnswer, StorageError> {
    let view = replica.view();
    match read {
        ShardRead::Get { key } => Ok(ReadAnswer::Value(view.get(&key)?)),
        ShardRead::Scan { prefix, mut after, limit } => {
            let limit = usize::try_from(limit).unwrap_or(usize::MAX);
            let mut pairs = Vec::<(Bytes, Bytes)>::new();
            let mut bytes = 0;
            while pairs.len() < limit {
                let count = SCAN_BATCH.min(limit - pairs.len());
                let batch = view.scan(&prefix, after.as_deref(), count)?;
                let is_last = batch.len() < count;
                bytes += batch.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
                after = batch.last().map(|(key, _)| key.clone()).or(after);
                pairs.extend(batch);
                if is_last {
                    break;
                }
                if bytes > REMOTE_READ_BYTES {
                    return Ok(ReadAnswer::Pairs { pairs, more: true });
                }
            }
            Ok(ReadAnswer::Pairs { pairs, more: false })
        }
        ShardRead::Entries { indexes } => {
            let mut entries = Vec::with_capacity(indexes.len());
            let mut bytes = 0;
            for index in indexes {
                let record = replica.log.get(index)?;
                let payload = record.and_then(|record| match &record.payload {
                    LogPayload::Batch(payload) => Some(payload.clone()),
                    LogPayload::Blank | LogPayload::Membership(_) => None,
                });
                bytes += payload.as_ref().map_or(0, Bytes::len);
                entries.push(payload);
                if bytes > REMOTE_READ_BYTES {
                    break;
                }
            }
            Ok(ReadAnswer::Entries(entries))
        }
    }
}
