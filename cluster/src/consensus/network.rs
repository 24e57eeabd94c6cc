//! openraft's network on top of the peer connections. Only translates.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use futures_util::future::{BoxFuture, ready};
use futures_util::stream::{BoxStream, Stream, StreamExt};
use openraft::OptionalSend;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use storage::{LogRecord, SnapshotChunk, StorageError};

use super::copies::ShardCopies;
use super::patience::SnapshotTimeouts;
use super::state_machine::{RaftSnapshot, SnapshotData};
use super::types::{LogId, Types, Vote, log_id_of, position_of, record_of, stored_members_to_bytes};
use crate::integrity::Health;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::CallError;
use crate::peer::message::{Append, AppendOutcome, PeerFailure, PeerRequest, Response, VoteRecord};
use crate::peer::pool::PeerPool;

#[derive(Clone)]
pub(crate) struct ShardNetwork {
    shard: ShardId,
    peers: Arc<PeerPool>,
    shard_copies: Arc<ShardCopies>,
    health: Arc<Health>,
}

impl ShardNetwork {
    pub(crate) fn new(
        shard: ShardId,
        peers: Arc<PeerPool>,
        shard_copies: Arc<ShardCopies>,
        health: Arc<Health>,
    ) -> Self {
        Self { shard, peers, shard_copies, health }
    }
}

impl RaftNetworkFactory<Types> for ShardNetwork {
    type Network = PeerClient;

    async fn new_client(&mut self, target: NodeId, _node: &openraft::EmptyNode) -> PeerClient {
        let Self { shard, peers, shard_copies, health } = self.clone();
        PeerClient { shard, target, peers, shard_copies, health, matched: None }
    }
}

/// The calls of one shard to one peer.
pub(crate) struct PeerClient {
    shard: ShardId,
    target: NodeId,
    /// Looked up for each call, because a peer may get another address.
    peers: Arc<PeerPool>,
    shard_copies: Arc<ShardCopies>,
    health: Arc<Health>,
    /// The last entry that the peer has acknowledged.
    matched: Option<LogId>,
}

type RpcError = RPCError<Types>;

/// Longest wait for a repair before a copy that has met damage begins again.
const REPAIR_WAIT: Duration = Duration::from_secs(600);
/// A peer answers within [`PEER_TIMEOUT`], if only that it cannot say more. openraft has no deadline of its own.
const ANSWER_TIMEOUT: Duration = PEER_TIMEOUT.saturating_add(Duration::from_secs(1));
/// More bytes are sent only behind an entry that the peer is known to have.
const PROBE_BYTES: usize = 32 * 1024;

#[derive(Debug, thiserror::Error)]
enum CopyError {
    #[error(transparent)]
    Storage(StorageError),
    #[error(transparent)]
    Peer(#[from] RpcError),
}

fn rpc_error(error: CallError) -> RpcError {
    match error {
        // openraft waits before it tries an unreachable peer again.
        CallError::Unreachable => RPCError::Unreachable(Unreachable::new(&error)),
        CallError::Overloaded | CallError::NoAnswer => RPCError::Network(NetworkError::new(&error)),
    }
}

fn unexpected(what: &'static str) -> RpcError {
    RPCError::Network(NetworkError::new(&std::io::Error::other(what)))
}

/// Makes openraft try again after a pause.
fn retry_later(reason: &'static str) -> RpcError {
    RPCError::Unreachable(Unreachable::new(&std::io::Error::other(reason)))
}

fn check_response(answer: Result<Response, CallError>) -> Result<Response, RpcError> {
    match answer.map_err(rpc_error)? {
        // A peer with a full disk, or one that follows no leader, is treated as unreachable.
        Response::Failed(failure @ (PeerFailure::NoRoom | PeerFailure::Unavailable)) => {
            Err(RPCError::Unreachable(Unreachable::new(&failure)))
        }
        Response::Failed(failure) => Err(RPCError::Network(NetworkError::new(&failure))),
        response => Ok(response),
    }
}

impl PeerClient {
    async fn call(&self, request: PeerRequest) -> Result<Response, RpcError> {
        check_response(self.try_call(request, ANSWER_TIMEOUT).await)
    }

    async fn try_call(&self, request: PeerRequest, deadline: Duration) -> Result<Response, CallError> {
        // The replica may have been elected before the node learned of its loss.
        let counts = self.peers.identity.counts_in(self.shard);
        self.peers.get(self.target).filter(|_| counts).ok_or(CallError::Unreachable)?.call(request, deadline).await
    }

    async fn request_vote(&self, rpc: VoteRequest<Types>, pre: bool) -> Result<VoteResponse<Types>, RpcError> {
        let request = PeerRequest::Vote {
            shard: self.shard,
            vote: VoteRecord::from(&rpc.vote),
            last: rpc.last_log_id.as_ref().map(position_of),
            transfer: rpc.leadership_transfer_from.is_some(),
            pre,
        };
        match self.call(request).await? {
            Response::Vote { vote, granted, last } => {
                Ok(VoteResponse::new(Vote::from(vote), last.map(log_id_of), granted))
            }
            _ => Err(unexpected("unexpected response to a vote request")),
        }
    }

    /// Sends a copy, and notes for operators why it has failed.
    async fn copy_shard(&self, vote: &Vote, snapshot: RaftSnapshot) -> Result<SnapshotResponse<Types>, RpcError> {
        match self.send_snapshot(vote, snapshot).await {
            Ok(response) => {
                self.health.copy_completed(self.target);
                Ok(response)
            }
            // The node is away or busy.
            Err(CopyError::Peer(error @ RPCError::Unreachable(_))) => Err(error),
            Err(CopyError::Peer(error)) => {
                self.health.copy_failed(self.target, error.to_string(), false);
                Err(error)
            }
            Err(CopyError::Storage(error)) => {
                self.health.copy_failed(self.target, error.to_string(), error.damage().is_some());
                if let Some(damage) = error.damage() {
                    let _ = tokio::time::timeout(REPAIR_WAIT, self.health.wait_gone(damage)).await;
                }
                Err(RPCError::Network(NetworkError::new(&error)))
            }
        }
    }

    async fn send_snapshot(
        &self,
        vote: &Vote,
        mut snapshot: RaftSnapshot,
    ) -> Result<SnapshotResponse<Types>, CopyError> {
        let applied = storage::AppliedPosition {
            position: snapshot.meta.last_log_id.as_ref().map(position_of),
            membership: stored_members_to_bytes(&snapshot.meta.last_membership)
                .map_err(|error| RpcError::Network(NetworkError::new(&error)))?,
        };
        let id = snapshot.snapshot.meta().id.clone();
        let copy = self
            .shard_copies
            .start_outgoing(self.shard)
            .await
            .ok_or_else(|| retry_later("another shard is being copied"))?;
        // A replica that was away for long keeps its old records, which the copy can leave out. Nothing is copied for a
        // peer that is not connected.
        match self.try_call(PeerRequest::Holds { shard: self.shard }, PEER_TIMEOUT).await {
            Ok(Response::Failed(PeerFailure::Overloaded)) => {
                return Err(retry_later("the peer is receiving a copy of another shard").into());
            }
            answer => {
                if let Response::Holds(Some(index)) = check_response(answer)? {
                    snapshot.snapshot.skip_records_through(index);
                }
            }
        }
        let shard = self.shard;
        let vote = VoteRecord::from(vote);
        let request = |number, chunk| PeerRequest::Snapshot {
            shard,
            vote,
            applied: applied.clone(),
            id: id.clone(),
            number,
            chunk,
        };
        let at_once = copy.bytes_at_once();
        let timeouts = SnapshotTimeouts::default();
        let mut source = snapshot.snapshot;
        let mut number = 0;
        loop {
            let read = tokio::task::spawn_blocking(move || (next_chunks(&mut source, at_once), source)).await;
            let chunks;
            (chunks, source) = read.map_err(|_| CopyError::Storage(StorageError::Closed))?;
            let chunks = chunks.map_err(CopyError::Storage)?;
            let count = chunks.len() as u64;
            let bytes = chunks.iter().map(SnapshotChunk::size_hint).sum();
            let next = match count {
                0 => break,
                1 => request(number, chunks.into_iter().next()),
                _ => PeerRequest::SnapshotChunks { shard, vote, id: id.clone(), number, chunks },
            };
            check_response(timeouts.send_chunk(|deadline| self.try_call(next.clone(), deadline)).await)?;
            number += count;
            copy.sent(bytes).await;
        }
        // The next copy may be sent while this one is installed.
        drop(copy);
        let installed = timeouts.finish(|deadline| self.try_call(request(number, None), deadline));
        match check_response(installed.await)? {
            Response::Snapshot { vote } => Ok(SnapshotResponse::new(vote.into())),
            _ => Err(unexpected("unexpected response to a snapshot").into()),
        }
    }
}

fn append_of(rpc: AppendEntriesRequest<Types>) -> Result<Append, NetworkError<Types>> {
    let records = rpc.entries.into_iter().map(record_of).collect::<Result<Vec<_>, _>>();
    Ok(Append {
        vote: VoteRecord::from(&rpc.vote),
        previous: rpc.prev_log_id.as_ref().map(position_of),
        records: records.map_err(|error| NetworkError::new(&error))?,
        committed: rpc.leader_commit.as_ref().map(position_of),
    })
}

/// Reads chunks until they have more than `bytes`. Returns none at the end.
fn next_chunks(source: &mut SnapshotData, bytes: usize) -> Result<Vec<SnapshotChunk>, StorageError> {
    let mut chunks = Vec::new();
    let mut read = 0;
    while read <= bytes
        && let Some(chunk) = source.next()?
    {
        read += chunk.size_hint().max(1);
        chunks.push(chunk);
    }
    Ok(chunks)
}

impl RaftNetworkV2<Types> for PeerClient {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RpcError> {
        // openraft searches for the end of the peer's log with full requests, most of which the peer throws away.
        let previous = rpc.prev_log_id;
        let is_guess = previous.is_some() && previous != self.matched;
        let mut append = append_of(rpc).map_err(RPCError::Network)?;
        if is_guess && append.records.iter().skip(1).map(LogRecord::size_hint).sum::<usize>() > PROBE_BYTES {
            append.records.truncate(1);
        }
        let last = append.records.last().map(|record| record.position).or(append.previous).map(log_id_of);
        match self.call(PeerRequest::Append { shard: self.shard, append }).await? {
            Response::Append(AppendOutcome::Success) => {
                self.matched = last;
                Ok(Ok(last))
            }
            Response::Append(AppendOutcome::Partial(position)) => Ok(Ok(position.map(log_id_of))),
            Response::Append(AppendOutcome::Conflict) => match previous {
                Some(log_id) => Ok(Err(AppendError::Conflict { log_id, hint: None })),
                None => Err(unexpected("conflict at the start of the log")),
            },
            Response::Append(AppendOutcome::HigherVote(vote)) => Ok(Err(AppendError::HigherVote(vote.into()))),
            _ => Err(unexpected("unexpected response to an append request")),
        }
    }

    /// Sends one request after the other. A message that only contains the commit index expects no response, because
    /// waiting for one would delay the next entry. The response to that entry covers both, and a heartbeat repeats a
    /// lost message. Before the first response to an entry, openraft needs a response to this message too.
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult<Types>, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
    {
        let shard = self.shard;
        let target = self.target;
        let peers = self.peers.clone();
        let post = move |rpc: AppendEntriesRequest<Types>| {
            let append = append_of(rpc).ok()?;
            peers.get(target)?.post(PeerRequest::Append { shard, append }).ok()
        };
        let mut is_behind_entries = false;
        let to_answer = input.filter_map(move |rpc| {
            let is_commit = rpc.entries.is_empty();
            is_behind_entries |= !is_commit;
            let is_posted = is_commit && is_behind_entries && post(rpc.clone()).is_some();
            ready((!is_posted).then_some(rpc))
        });
        stream_append_sequential(self, to_answer, option)
    }

    async fn vote(&mut self, rpc: VoteRequest<Types>, _: RPCOption) -> Result<VoteResponse<Types>, RpcError> {
        self.request_vote(rpc, false).await
    }

    async fn pre_vote(&mut self, rpc: VoteRequest<Types>, _: RPCOption) -> Result<VoteResponse<Types>, RpcError> {
        self.request_vote(rpc, true).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            sent = self.copy_shard(&vote, snapshot) => sent.map_err(StreamingError::from),
            closed = cancel => Err(StreamingError::Closed(closed)),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RpcError> {
        let rpc = PeerRequest::Transfer {
            shard: self.shard,
            from: VoteRecord::from(request.from_leader()),
            // Every follower receives this, so that the others give up the lease of the old leader.
            to: *request.to_node_id(),
            last: request.last_log_id().map(position_of),
        };
        match self.call(rpc).await? {
            Response::Transfer(true) => Ok(Ok(())),
            _ => Err(unexpected("the peer refused the leadership transfer")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use storage::{AppliedPosition, SnapshotMeta, SnapshotSource};

    use super::super::state_machine::snapshot_meta;
    use super::*;

    /// Fails the test if it is read, because that would copy a whole state.
    struct Untouched(SnapshotMeta);

    impl SnapshotSource for Untouched {
        fn meta(&self) -> &SnapshotMeta {
            &self.0
        }

        fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
            panic!("the snapshot must not be read")
        }
    }

    #[tokio::test]
    async fn nothing_is_copied_for_a_node_that_is_away() {
        let mut peer = PeerClient {
            shard: ShardId(1),
            target: 2,
            peers: Arc::new(PeerPool::empty()),
            shard_copies: Arc::new(ShardCopies::new(1)),
            health: Arc::new(Health::new(ShardId(1), Arc::new(super::super::suite::NoFeed), Default::default())),
            matched: None,
        };
        let applied = AppliedPosition::default();
        let meta = snapshot_meta(&applied).unwrap();
        let snapshot =
            RaftSnapshot { meta, snapshot: Box::new(Untouched(SnapshotMeta { applied, id: String::new() })) };
        let option = RPCOption::new(Duration::from_secs(1));
        let sent = peer.full_snapshot(Vote::new(1, 1), snapshot, pending(), option).await;
        assert!(matches!(sent, Err(StreamingError::Unreachable(_))), "{sent:?}");
    }
}
