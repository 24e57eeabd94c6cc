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
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendResult, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use storage::{SnapshotChunk, StorageError};

use super::copies::ShardCopies;
use super::patience::SnapshotTimeouts;
use super::state_machine::{RaftSnapshot, SnapshotData};
use super::types::{Types, Vote, log_id_of, position_of, record_of, stored_members_to_bytes};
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
        PeerClient { shard, target, peers, shard_copies, health }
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
}

type RpcError = RPCError<Types>;

/// Longest wait for a repair before a copy that has met damage begins again.
const REPAIR_WAIT: Duration = Duration::from_secs(600);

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
        // A peer with a full disk is treated as unreachable until it has space again.
        Response::Failed(failure @ PeerFailure::NoRoom) => Err(RPCError::Unreachable(Unreachable::new(&failure))),
        Response::Failed(failure) => Err(RPCError::Network(NetworkError::new(&failure))),
        response => Ok(response),
    }
}

impl PeerClient {
    async fn call(&self, request: PeerRequest, deadline: Duration) -> Result<Response, RpcError> {
        check_response(self.try_call(request, deadline).await)
    }

    async fn try_call(&self, request: PeerRequest, deadline: Duration) -> Result<Response, CallError> {
        self.peers.get(self.target).ok_or(CallError::Unreachable)?.call(request, deadline).await
    }

    async fn request_vote(
        &self,
        rpc: VoteRequest<Types>,
        pre: bool,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RpcError> {
        let request = PeerRequest::Vote {
            shard: self.shard,
            vote: VoteRecord::from(&rpc.vote),
            last: rpc.last_log_id.as_ref().map(position_of),
            transfer: rpc.leadership_transfer,
            pre,
        };
        match self.call(request, option.soft_ttl()).await? {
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
        let request = |number, chunk: Option<SnapshotChunk>| PeerRequest::Snapshot {
            shard: self.shard,
            vote: VoteRecord::from(vote),
            applied: applied.clone(),
            id: id.clone(),
            number,
            chunk,
        };
        let timeouts = SnapshotTimeouts::default();
        let mut number = 0;
        loop {
            let source = snapshot.snapshot;
            let (source, chunk) = tokio::task::spawn_blocking(move || next_chunk(source))
                .await
                .map_err(|_| CopyError::Storage(StorageError::Closed))?;
            snapshot.snapshot = source;
            match chunk.map_err(CopyError::Storage)? {
                Some(chunk) => {
                    let bytes = chunk.size_hint();
                    let sent =
                        timeouts.send_chunk(|deadline| self.try_call(request(number, Some(chunk.clone())), deadline));
                    check_response(sent.await)?;
                    number += 1;
                    copy.sent(bytes).await;
                }
                None => break,
            }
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

fn next_chunk(mut source: SnapshotData) -> (SnapshotData, Result<Option<SnapshotChunk>, StorageError>) {
    let chunk = source.next();
    (source, chunk)
}

impl RaftNetworkV2<Types> for PeerClient {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RpcError> {
        let append = append_of(rpc).map_err(RPCError::Network)?;
        match self.call(PeerRequest::Append { shard: self.shard, append }, option.soft_ttl()).await? {
            Response::Append(AppendOutcome::Success) => Ok(AppendEntriesResponse::Success),
            Response::Append(AppendOutcome::Partial(position)) => {
                Ok(AppendEntriesResponse::PartialSuccess(position.map(log_id_of)))
            }
            Response::Append(AppendOutcome::Conflict) => Ok(AppendEntriesResponse::Conflict),
            Response::Append(AppendOutcome::HigherVote(vote)) => Ok(AppendEntriesResponse::HigherVote(vote.into())),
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
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<StreamAppendResult<Types>, RpcError>>, RpcError>>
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

    async fn vote(&mut self, rpc: VoteRequest<Types>, option: RPCOption) -> Result<VoteResponse<Types>, RpcError> {
        self.request_vote(rpc, false, option).await
    }

    async fn pre_vote(&mut self, rpc: VoteRequest<Types>, option: RPCOption) -> Result<VoteResponse<Types>, RpcError> {
        self.request_vote(rpc, true, option).await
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
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RpcError> {
        let rpc = PeerRequest::Transfer {
            shard: self.shard,
            from: VoteRecord::from(request.from_leader()),
            // Every follower receives this, so that the others give up the lease of the old leader.
            to: *request.to_node_id(),
            last: request.last_log_id().map(position_of),
        };
        match self.call(rpc, option.soft_ttl()).await? {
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
