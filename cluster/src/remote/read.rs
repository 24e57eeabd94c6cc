//! Reads of shards that other nodes hold, and the read barrier.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::EntryBatch;
use chat::ids::{NodeId, ShardId};
use futures_util::future::join_all;
use storage::StorageError;
use tokio::time::{Instant, sleep, timeout};

use crate::context::answers::ReadAnswers;
use crate::context::{ClusterInner, REQUEST_TIMEOUT, RETRY_PAUSE, check_response};
use crate::integrity::{RemoteState, ShardView};
use crate::peer::PEER_TIMEOUT;
use crate::peer::message::{PeerRequest, ReadAnswer, Response, ShardRead};
use crate::proposal::ProposeError;
use crate::serving;

/// Timeout for one node's answer. The next node is asked afterwards.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Time limit for finding a node that answers, and the shorter one while no node with a replica is connected.
const HOLDERS_TIMEOUT: Duration = Duration::from_secs(3);
const NO_HOLDERS_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum number of reads in one request.
const READS_PER_REQUEST: usize = 1_024;

/// Returns once reads of the shard show everything that was committed before the call, with the index of the last
/// visible entry. With `confirmed`, a majority confirms the leadership instead of the leader's own clock.
pub(crate) async fn barrier(inner: &ClusterInner, shard: ShardId, confirmed: bool) -> Result<u64, ProposeError> {
    let started = Instant::now();
    while let Some(left) = REQUEST_TIMEOUT.checked_sub(started.elapsed()) {
        let attempt = async {
            // The subscription comes first, so that no event after the read index is missed.
            inner.wait_subscribed(shard).await?;
            read_index(inner, shard, confirmed).await
        };
        match timeout(left, attempt).await.unwrap_or(Err(ProposeError::Unavailable)) {
            Ok(index) => {
                inner.wait_applied_within(shard, index, left).await?;
                return Ok(inner.readable_replica(shard).map_or(index, |replica| replica.applied_index()));
            }
            Err(ProposeError::Storage) => return Err(ProposeError::Storage),
            // A read can always be repeated.
            Err(_) => sleep(RETRY_PAUSE).await,
        }
    }
    Err(ProposeError::Unavailable)
}

async fn read_index(inner: &ClusterInner, shard: ShardId, confirmed: bool) -> Result<u64, ProposeError> {
    let leader = inner.leader(shard).ok_or(ProposeError::Unavailable)?;
    if leader == inner.node {
        return inner.replica(shard).ok_or(ProposeError::Unavailable)?.read_index(confirmed).await;
    }
    match request_read_index(inner, leader, shard).await {
        // A node without a replica may not know the new leader yet.
        Err(ProposeError::NotLeader { leader: Some(other) }) if other != leader && other != inner.node => {
            request_read_index(inner, other, shard).await
        }
        answer => answer,
    }
}

async fn request_read_index(inner: &ClusterInner, node: NodeId, shard: ShardId) -> Result<u64, ProposeError> {
    let request = PeerRequest::ReadIndex { shard };
    let answer = match inner.readable_replica(shard) {
        Some(_) => inner.call_peer(node, request).await,
        None => check_response(inner.call_for_shard(shard, node, request, PEER_TIMEOUT).await),
    };
    match answer? {
        Response::ReadIndex(index) => Ok(index),
        _ => Err(ProposeError::Unavailable),
    }
}

/// Returns a view of the shard. A caller that must not wait for other nodes passes `answers`.
pub(crate) fn view(inner: &Arc<ClusterInner>, shard: ShardId, answers: Option<&Arc<ReadAnswers>>) -> Option<ShardView> {
    if shard.0 > inner.shards {
        return None;
    }
    if let Some(replica) = inner.readable_replica(shard).filter(|_| !answers.is_some_and(|it| it.records(shard))) {
        return Some(replica.view());
    }
    Some(ShardView::remote(Arc::new(RemoteShard::new(inner, shard, answers))))
}

/// Returns the commands of log entries, in the order of `indexes`. `None` stands for an entry that is missing or has no
/// commands.
pub(crate) fn entries(
    inner: &Arc<ClusterInner>,
    shard: ShardId,
    mut indexes: &[u64],
    answers: Option<&Arc<ReadAnswers>>,
) -> Result<Vec<Option<EntryBatch>>, StorageError> {
    let remote = RemoteShard::new(inner, shard, answers);
    let mut entries = Vec::with_capacity(indexes.len());
    while !indexes.is_empty() {
        let ReadAnswer::Entries(payloads) = remote.read(ShardRead::Entries { indexes: indexes.to_vec() })? else {
            return Err(StorageError::Elsewhere { shard });
        };
        indexes = indexes.get(payloads.len().max(1)..).unwrap_or_default();
        for payload in payloads {
            let batch = payload.map(|payload| codec::decode(Kind::Entry, &payload)).transpose();
            entries.push(batch.map_err(|error| StorageError::Source { reason: error.to_string() })?);
        }
    }
    Ok(entries)
}

/// Requests all missing reads, from all shards at the same time. Returns `false` if there were none.
pub(crate) async fn fetch_missing(inner: &ClusterInner, answers: &ReadAnswers) -> bool {
    let missing = answers.take_missing();
    let is_any = !missing.is_empty();
    join_all(missing.into_iter().map(|(shard, reads)| fetch_reads(inner, shard, reads, answers))).await;
    is_any
}

async fn fetch_reads(inner: &ClusterInner, shard: ShardId, mut reads: Vec<ShardRead>, answers: &ReadAnswers) {
    while !reads.is_empty() {
        let batch = &reads[..reads.len().min(READS_PER_REQUEST)];
        let received = read_from_holders(inner, shard, batch).await.unwrap_or_default();
        if received.is_empty() {
            return reads.into_iter().for_each(|read| answers.insert(shard, read, None));
        }
        let answered = reads.drain(..received.len().min(reads.len()));
        answered.zip(received).for_each(|(read, answer)| answers.insert(shard, read, Some(answer)));
    }
}

/// Reads the replicas of other nodes.
struct RemoteShard {
    inner: Arc<ClusterInner>,
    shard: ShardId,
    /// If this is `None`, every read waits for its answer, on the blocking pool. On a thread that serves clients such a
    /// read fails.
    answers: Option<Arc<ReadAnswers>>,
}

impl RemoteShard {
    fn new(inner: &Arc<ClusterInner>, shard: ShardId, answers: Option<&Arc<ReadAnswers>>) -> Self {
        Self { inner: inner.clone(), shard, answers: answers.cloned() }
    }

    fn read(&self, read: ShardRead) -> Result<ReadAnswer, StorageError> {
        let shard = self.shard;
        let answer = match &self.answers {
            Some(answers) => answers.get_or_request(shard, read),
            None if serving::is_serving() => {
                serving::report_refused_wait(shard);
                None
            }
            None => {
                let inner = self.inner.clone();
                let request = async move { read_from_holders(&inner, shard, &[read]).await };
                self.inner.runtime.wait(request).flatten().and_then(|mut answers| answers.pop())
            }
        };
        answer.ok_or(StorageError::Elsewhere { shard })
    }
}

/// Asks one holder after the other and repeats that, because a shard that has just moved is available again in a
/// moment. The time is short, because a client waits.
async fn read_from_holders(inner: &ClusterInner, shard: ShardId, reads: &[ShardRead]) -> Option<Vec<ReadAnswer>> {
    let started = Instant::now();
    loop {
        let holders = inner.reachable_holders(shard);
        let time_limit = if holders.is_empty() { NO_HOLDERS_TIMEOUT } else { HOLDERS_TIMEOUT };
        for node in holders {
            let read = PeerRequest::Read { shard, at_least: inner.min_read_index(shard), reads: reads.to_vec() };
            if let Ok(Response::Read(answers)) = inner.call_for_shard(shard, node, read, ANSWER_TIMEOUT).await {
                return Some(answers);
            }
        }
        if started.elapsed() >= time_limit {
            return None;
        }
        sleep(RETRY_PAUSE).await;
    }
}

impl RemoteState for RemoteShard {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        match self.read(ShardRead::Get { key: Bytes::copy_from_slice(key) })? {
            ReadAnswer::Value(value) => Ok(value),
            _ => Err(StorageError::Elsewhere { shard: self.shard }),
        }
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        let prefix = Bytes::copy_from_slice(prefix);
        let mut after = after.map(Bytes::copy_from_slice);
        let mut result = Vec::new();
        while result.len() < limit {
            let left = (limit - result.len()) as u64;
            let read = ShardRead::Scan { prefix: prefix.clone(), after: after.clone(), limit: left };
            let ReadAnswer::Pairs { pairs, more } = self.read(read)? else {
                return Err(StorageError::Elsewhere { shard: self.shard });
            };
            after = pairs.last().map(|(key, _)| key.clone()).or(after);
            result.extend(pairs);
            if !more {
                break;
            }
        }
        Ok(result)
    }
}
