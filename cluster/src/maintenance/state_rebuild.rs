//! Rebuilds a replica's state from that of another replica.

use std::sync::Arc;
use std::time::Duration;

use chat::command::Command;
use chat::ids::NodeId;
use chat::limits::{DIGEST_TIMEOUT_MS, PEER_TIMEOUT_MS, REPAIR_PART_TIMEOUT_MS, REPAIR_PARTS};
use futures_util::future::join_all;
use storage::{AppliedPosition, LogPosition, SnapshotChunk, StagedState, StateDigest, StorageError};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::verify;
use crate::context::ClusterInner;
use crate::integrity::history::COMPARED_AT_ONCE;
use crate::integrity::is_trusted;
use crate::leadership::transfer;
use crate::peer::PEER_TIMEOUT;
use crate::peer::message::{PeerRequest, Response};
use crate::proposal::ProposeError;
use crate::replica::Replica;
use crate::storage_work::blocking;

/// Timeout for one part: the time that the source waits for it, and the transfer.
const PART_TIMEOUT: Duration = Duration::from_millis(REPAIR_PART_TIMEOUT_MS + PEER_TIMEOUT_MS);
/// Time limit until the log has the entry after which the copy was made.
const LOG_TIMEOUT: Duration = Duration::from_millis(DIGEST_TIMEOUT_MS);
/// Interval at which the log and the leadership are checked.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Time limit for another node to take over the leadership.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
pub(super) enum RebuildError {
    #[error("no other replica is connected")]
    NoSource,
    #[error("this node leads the shard, and no other node takes over the leadership")]
    Leads,
    #[error("this node became the shard's leader meanwhile")]
    Elected,
    #[error("node {node} did not send a copy of its state")]
    NoCopy { node: NodeId },
    #[error("node {node} cannot supply the damaged key range: {why}")]
    NoRange { node: NodeId, why: String },
    #[error("the other replicas can only supply their full state")]
    NeedsWholeState,
    #[error("the copy from node {node} does not match its digest")]
    Changed { node: NodeId },
    #[error("the replicas do not agree with node {node} after entry {index}")]
    NotTrusted { node: NodeId, index: u64 },
    #[error("its log differs from that of the other replicas: the histories diverged, and neither is overwritten")]
    OtherHistory,
    #[error("the log does not have entry {index} yet")]
    LogBehind { index: u64 },
    #[error("the replicas could not be compared: {0}")]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Replaces the state by that of another replica which agrees with the rest. No entry is applied meanwhile.
pub(super) async fn rebuild(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<(), RebuildError> {
    let sources = inner.members_of(replica.shard).into_iter().filter(|id| *id != inner.node);
    let mut last = RebuildError::NoSource;
    let identity = &inner.peers.identity;
    let mut difference = None;
    for node in sources.filter(|node| inner.connected(*node) && !identity.is_kept_apart(replica.shard)) {
        transfer_leadership(inner, replica).await?;
        if replica.health.is_quarantined()
            && let Some(index) = find_other_entry(inner, replica, node).await?
        {
            difference = Some((node, index));
            continue;
        }
        match rebuild_from(inner, replica, node).await {
            Ok(()) => return Ok(()),
            Err(error) => {
                let shard = replica.shard;
                tracing::warn!(event = "rebuild_failed", %shard, source = node, %error, "state rebuild failed");
                last = error;
            }
        }
    }
    if let Some((node, index)) = difference.filter(|_| matches!(last, RebuildError::NoSource)) {
        identity.keep_apart(replica.shard, node, index);
    }
    Err(if identity.is_kept_apart(replica.shard) { RebuildError::OtherHistory } else { last })
}

/// Returns an applied entry for which `node` has another one. A state that differs because of that is not damaged, and may
/// be the only one with these messages.
async fn find_other_entry(inner: &ClusterInner, replica: &Replica, node: NodeId) -> Result<Option<u64>, RebuildError> {
    let log = replica.log.clone();
    let first = blocking(move || log.first_stored()).await?.unwrap_or(0);
    for page in (first / COMPARED_AT_ONCE..=replica.applied_index() / COMPARED_AT_ONCE).rev() {
        let found = inner.find_other_entry(replica, node, page * COMPARED_AT_ONCE, PART_TIMEOUT).await;
        if let Some(index) = found.map_err(|_| RebuildError::NoCopy { node })? {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

/// A leader that applies no entries could not serve requests.
async fn transfer_leadership(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<(), RebuildError> {
    let begun = Instant::now();
    let mut attempts = 0;
    while replica.leader() == Some(inner.node) {
        let successor = transfer::applying_successor(inner, replica, attempts).await.ok_or(RebuildError::Leads)?;
        if begun.elapsed() > TRANSFER_TIMEOUT || !replica.transfer_leadership(successor).await {
            return Err(RebuildError::Leads);
        }
        attempts += 1;
        let attempt = Instant::now();
        while replica.leader() == Some(inner.node) && attempt.elapsed() < TRANSFER_TIMEOUT / 4 {
            sleep(CHECK_INTERVAL).await;
        }
    }
    Ok(())
}

/// Gives up `step` if this node is elected, because the shard's writes would wait for the rebuild. The next attempt
/// transfers the leadership first.
async fn while_following<T>(
    inner: &ClusterInner,
    replica: &Replica,
    step: impl Future<Output = T>,
) -> Result<T, RebuildError> {
    let mut step = Box::pin(step);
    while replica.leader() != Some(inner.node) {
        if let Ok(result) = timeout(CHECK_INTERVAL, &mut step).await {
            return Ok(result);
        }
    }
    Err(RebuildError::Elected)
}

async fn rebuild_from(inner: &Arc<ClusterInner>, replica: &Replica, node: NodeId) -> Result<(), RebuildError> {
    let shard = replica.shard;
    let _gate = replica.health.apply_lock.lock().await;
    let _stall = replica.health.stall();
    let begun = Instant::now();
    let connection = inner.peer_connection(node).ok_or(RebuildError::NoSource)?;
    match connection.call(PeerRequest::RequestStateCopy { shard }, PEER_TIMEOUT).await {
        Ok(Response::Done) => {}
        _ => return Err(RebuildError::NoCopy { node }),
    }
    // After this entry every replica makes a digest, and the source makes its copy.
    while_following(inner, replica, inner.submit(shard, Command::Compare)).await??;
    let (staged, sent) = receive(inner, replica, node).await?;
    let digest = staged.digest();
    if digest != sent {
        return Err(RebuildError::Changed { node });
    }
    let index = digest.applied.map_or(0, |position| position.index);
    let members = inner.members_of(shard);
    let others = members.iter().filter(|node| **node != inner.node);
    let others = join_all(others.map(|node| verify::digest_of(inner, *node, shard, index))).await;
    let others: Vec<[u8; 32]> = others.into_iter().flatten().map(|(digest, _)| digest).collect();
    if !is_trusted(digest.digest, &others, members.len()) {
        return Err(RebuildError::NotTrusted { node, index });
    }
    wait_for_log(replica, digest.applied).await?;
    tokio::task::spawn_blocking(move || staged.install()).await.map_err(|_| StorageError::Closed)??;
    replica.health.state_replaced(index);
    replica.digests.rebuilt(index, digest);
    let records = digest.records;
    let elapsed = begun.elapsed();
    tracing::warn!(event = "replica_rebuilt", %shard, source = node, index, records, ?elapsed, "the state was rebuilt");
    Ok(())
}

/// Writes the source's copy to the staging area as it arrives. Also returns the digest that the source reports.
async fn receive(
    inner: &Arc<ClusterInner>,
    replica: &Replica,
    node: NodeId,
) -> Result<(StagedState, StateDigest), RebuildError> {
    // The wait for pieces would also block the simulation's only thread.
    if cfg!(feature = "simulation") {
        unreachable!("a state is damaged, although a simulated disk keeps all that was synced");
    }
    let (applied, first) = request_part(inner, replica, node, 0).await?;
    let (pieces, mut waiting) = mpsc::channel(REPAIR_PARTS);
    let state = replica.state.clone();
    let staging =
        tokio::task::spawn_blocking(move || state.stage(applied, std::iter::from_fn(move || waiting.blocking_recv())));
    let mut next = Ok(first);
    let mut number = 0;
    let sent = loop {
        match next {
            Ok(ReceivedState::Pairs(pairs)) => {
                // The writer has failed. Its result below contains the reason.
                if pieces.send(Ok(pairs)).await.is_err() {
                    break Err(RebuildError::NoCopy { node });
                }
                number += 1;
                next = request_part(inner, replica, node, number).await.map(|(_, part)| part);
            }
            Ok(ReceivedState::End(digest)) => break Ok(digest),
            Err(error) => {
                let reason = error.to_string();
                // Ignored for the same reason.
                let _ = pieces.send(Err(StorageError::Source { reason })).await;
                break Err(error);
            }
        }
    };
    drop(pieces);
    let staged = staging.await.map_err(|_| StorageError::Closed)??;
    Ok((staged, sent?))
}

enum ReceivedState {
    Pairs(Vec<(bytes::Bytes, bytes::Bytes)>),
    End(StateDigest),
}

async fn request_part(
    inner: &Arc<ClusterInner>,
    replica: &Replica,
    node: NodeId,
    number: u64,
) -> Result<(AppliedPosition, ReceivedState), RebuildError> {
    let connection = inner.peer_connection(node).ok_or(RebuildError::NoSource)?;
    let part = connection.call(PeerRequest::StatePart { shard: replica.shard, number }, PART_TIMEOUT);
    match while_following(inner, replica, part).await? {
        Ok(Response::StatePart { applied, chunk: Some(SnapshotChunk::State(pairs)), .. }) => {
            Ok((applied, ReceivedState::Pairs(pairs)))
        }
        Ok(Response::StatePart { applied, digest: Some(digest), .. }) => Ok((applied, ReceivedState::End(digest))),
        _ => Err(RebuildError::NoCopy { node }),
    }
}

/// Waits for the log, because a state ahead of its log would count entries as applied that the log may not have.
pub(super) async fn wait_for_log(replica: &Replica, applied: Option<LogPosition>) -> Result<(), RebuildError> {
    let index = applied.map_or(0, |position| position.index);
    let begun = Instant::now();
    loop {
        let last = replica.log.bounds().last;
        if last.is_some_and(|last| last.index >= index) {
            let log = replica.log.clone();
            let record = tokio::task::spawn_blocking(move || log.get(index)).await.map_err(|_| StorageError::Closed)?;
            match record? {
                Some(record) if Some(record.position) == applied => return Ok(()),
                // The leader replaces this record.
                Some(_) | None => {}
            }
        }
        if begun.elapsed() > LOG_TIMEOUT {
            return Err(RebuildError::LogBehind { index });
        }
        sleep(CHECK_INTERVAL).await;
    }
}
