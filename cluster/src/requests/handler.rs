//! Passes the requests of peers to the replica that they concern.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use storage::AppliedPosition;
use tokio::time::{Instant, timeout};

use crate::consensus::serve::{self, SnapshotPart};
use crate::context::ClusterInner;
use crate::context::history::applied_times;
use crate::integrity::{StatePart, record_at};
use crate::membership::placement::settle::{self, ShardTarget};
use crate::peer::PEER_TIMEOUT;
use crate::peer::message::{Append, AppendOutcome, PeerFailure, PeerRequest, Response, StreamMessage};
use crate::peer::server::PeerHandler;
use crate::proposal::ProposeError;
use crate::recovery;
use crate::remote::{ahead, serve as remote};
use crate::replica::Replica;
use crate::replica::ballot::VoteRequest;
use crate::replica::leader_liveness::KnownLeader;
use crate::storage_work::blocking;

impl ClusterInner {
    async fn serve(self: &Arc<Self>, from: NodeId, request: PeerRequest) -> Response {
        match request {
            PeerRequest::Leaving { leaving } => {
                self.leaving.set(from, leaving);
                return Response::Done;
            }
            PeerRequest::Reach => return Response::Reach(self.reachable_members()),
            PeerRequest::Report(report) => {
                self.receive_report(from, *report);
                return Response::Report(self.report_for_peers());
            }
            PeerRequest::Clock => {
                let (unix_ms, sure) = self.clock.reading_for_peers();
                return Response::Clock { unix_ms, sure };
            }
            PeerRequest::Loads => return Response::Loads(self.local_loads()),
            PeerRequest::Survey => return Response::Survey(Box::new(recovery::collect::own_survey(self))),
            PeerRequest::AcceptLoss(plan) => {
                recovery::loss::carry_out(self, &plan);
                return Response::Done;
            }
            PeerRequest::Pause { paused } => {
                self.shared_delay.pause.set(paused).await;
                return Response::Done;
            }
            _ => {}
        }
        if !self.disk_space.accepts(&request) {
            return Response::Failed(PeerFailure::NoRoom);
        }
        let Some(replica) = request.shard().and_then(|shard| self.replica(shard)) else {
            return Response::Failed(PeerFailure::NoShard);
        };
        self.serve_shard(&replica, from, request).await
    }

    /// Long because it has an arm for each request.
    async fn serve_shard(self: &Arc<Self>, replica: &Arc<Replica>, from: NodeId, request: PeerRequest) -> Response {
        match request {
            PeerRequest::Append { append, .. } => self.append(replica, append).await,
            PeerRequest::Vote { vote, last, transfer, pre, .. } => {
                self.vote(replica, from, VoteRequest { vote, last, transfer, pre }).await
            }
            PeerRequest::Leaving { .. }
            | PeerRequest::Reach
            | PeerRequest::Report(_)
            | PeerRequest::Clock
            | PeerRequest::Loads
            | PeerRequest::Survey
            | PeerRequest::AcceptLoss(_)
            | PeerRequest::Pause { .. } => Response::Done,
            PeerRequest::Settle { voters, members, .. } => {
                settle::serve(self, replica, ShardTarget { voters, members }).await
            }
            PeerRequest::Digest { index, .. } => match replica.digests.wait(index).await {
                Some(made) => Response::Digest { digest: made.digest, records: made.records },
                None => Response::Failed(PeerFailure::Unavailable),
            },
            PeerRequest::MajorityDigest { shard, index, digest } => {
                replica.digests.compare(&replica.health, shard, index, digest);
                Response::Done
            }
            PeerRequest::LogRecord { index, .. } => match record_at(&replica.log, index) {
                Ok((record, before)) => Response::LogRecord { record, before, committed: replica.applied_index() },
                Err(_) => Response::Failed(PeerFailure::Unavailable),
            },
            PeerRequest::RequestStateCopy { .. } => {
                replica.state_source.request_copy();
                Response::Done
            }
            PeerRequest::StatePart { number, .. } => match replica.state_source.part(number).await {
                Some((applied, StatePart::Pairs(chunk))) => {
                    Response::StatePart { applied, chunk: Some(chunk), digest: None }
                }
                Some((applied, StatePart::End(digest))) => {
                    Response::StatePart { applied, chunk: None, digest: Some(digest) }
                }
                None => Response::Failed(PeerFailure::Unavailable),
            },
            PeerRequest::Transfer { .. } if !replica.counts() => Response::Transfer(false),
            PeerRequest::Transfer { from, to, last, .. } => serve::transfer(&replica.raft, from, to, last).await,
            PeerRequest::Snapshot { vote, applied, id, number, chunk, .. } => {
                self.receive_copy(replica, [SnapshotPart { vote, applied, id, number, chunk }]).await
            }
            PeerRequest::SnapshotChunks { vote, id, number, chunks, .. } => {
                let part = |(chunk, number)| SnapshotPart {
                    vote,
                    applied: AppliedPosition::default(),
                    id: id.clone(),
                    number,
                    chunk: Some(chunk),
                };
                let parts: Vec<SnapshotPart> = chunks.into_iter().zip(number..).map(part).collect();
                self.receive_copy(replica, parts).await
            }
            PeerRequest::Holds { .. } => self.begin_copy(replica, from).await,
            PeerRequest::EntryTimes { from, .. } => applied_times(replica, from)
                .await
                .map_or(Response::Failed(PeerFailure::Unavailable), Response::EntryTimes),
            PeerRequest::ConfirmLeader => {
                recovery::confirm_leader(self, replica).await.unwrap_or(Response::Failed(PeerFailure::Unavailable))
            }
            // The caller knows no other leader, and its clock has not stopped.
            PeerRequest::ReadIndex { .. } => match replica.read_index(false).await {
                Ok(index) => Response::ReadIndex(index),
                Err(error) => Response::Failed(error.into()),
            },
            PeerRequest::Subscribe { epoch, after, keys, .. } => {
                remote::subscribe(self, replica, (from, epoch), after, &keys)
            }
            PeerRequest::Listen { shard, epoch, keys, gone } => {
                remote::update_subscription(self, shard, from, epoch, &keys, &gone)
            }
            PeerRequest::Unsubscribe { shard, epoch } => {
                self.event_streams.unsubscribe(shard, from, epoch);
                Response::Done
            }
            PeerRequest::Read { at_least, reads, .. } => remote::read(replica.clone(), at_least, reads).await,
            PeerRequest::ReadAhead { reads, question, .. } => ahead::serve(self, replica, reads, question).await,
            PeerRequest::History { at_least, range, .. } => remote::history(replica.clone(), at_least, range).await,
            PeerRequest::Changes { since, .. } => remote::changes(replica, since),
            PeerRequest::Leave { shard } => match self.switch_to_remote(shard).await {
                true => Response::Done,
                false => Response::Failed(PeerFailure::Unavailable),
            },
            PeerRequest::IsMember { .. } => match replica.has_member(from).await {
                Ok(is_member) => Response::IsMember(is_member),
                Err(error) => Response::Failed(error.into()),
            },
            PeerRequest::Submit { shard, command } => match self.propose(shard, command).await {
                Ok(proposed) => Response::Submitted { outcome: proposed.outcome, index: proposed.index },
                Err(error) => Response::Failed(error.into()),
            },
        }
    }
}

/// Returns whether the caller gives up after [`PEER_TIMEOUT`]. Raft answers no requests while a replica installs a
/// copy. A connection serves a limited number of requests at once, and abandoned ones would block all others.
fn has_peer_timeout(request: &PeerRequest) -> bool {
    matches!(
        request,
        PeerRequest::Append { .. }
            | PeerRequest::Vote { .. }
            | PeerRequest::Transfer { .. }
            | PeerRequest::ReadIndex { .. }
            | PeerRequest::ReadAhead { .. }
            | PeerRequest::IsMember { .. }
            | PeerRequest::ConfirmLeader
            | PeerRequest::Submit { .. }
    )
}

impl ClusterInner {
    async fn append(self: &Arc<Self>, replica: &Arc<Replica>, append: Append) -> Response {
        let previous = append.previous;
        let positions = previous.into_iter().chain(append.records.iter().map(|record| record.position));
        if !replica.follows(append.vote, positions) || !self.continues_log(replica, &append).await {
            return Response::Failed(PeerFailure::Unavailable);
        }
        let is_empty = append.records.is_empty();
        let _open = replica.leader_liveness.on_request();
        let response = serve::append(&replica.raft, append).await;
        match (&response, previous) {
            (Response::Append(AppendOutcome::Success), Some(_)) => replica.promises.confirm_log(),
            // An empty request follows the last entry that this replica has acknowledged to the leader.
            (Response::Append(AppendOutcome::Conflict), Some(position)) if is_empty => {
                replica.on_entries_lost(position)
            }
            _ => {}
        }
        if !matches!(response, Response::Append(AppendOutcome::HigherVote(_)) | Response::Failed(_)) {
            replica.leader_liveness.on_leader_alive(Instant::now(), self.timing.election_max);
        }
        response
    }

    /// Returns the records that the leader's copy may leave out.
    async fn begin_copy(&self, replica: &Replica, leader: NodeId) -> Response {
        let shard = replica.shard;
        if !self.peers.identity.standing(shard).supports(leader) {
            return Response::Failed(PeerFailure::Unavailable);
        }
        if !self.shard_copies.admit_incoming(shard) {
            return Response::Failed(PeerFailure::Overloaded);
        }
        // A copy does not show whether it continues this replica's entries.
        if self.compare_history(replica, leader, replica.applied_index()).await != Ok(true) {
            self.shard_copies.finish_incoming(shard);
            return Response::Failed(PeerFailure::Unavailable);
        }
        let state = replica.state.clone();
        Response::Holds(blocking(move || state.has_records_through()).await.unwrap_or_default())
    }

    async fn receive_copy(&self, replica: &Replica, parts: impl IntoIterator<Item = SnapshotPart>) -> Response {
        self.shard_copies.admit_incoming(replica.shard);
        for part in parts {
            let response = match replica.follows(part.vote, part.applied.position) {
                true => serve::snapshot(&replica.raft, &replica.snapshot_receiver, part).await,
                false => Response::Failed(PeerFailure::Unavailable),
            };
            if !matches!(response, Response::SnapshotChunk) {
                self.shard_copies.finish_incoming(replica.shard);
                return response;
            }
        }
        Response::SnapshotChunk
    }

    async fn vote(&self, replica: &Replica, from: NodeId, ballot: VoteRequest) -> Response {
        let is_pre_vote = ballot.pre;
        // A leader that transfers its leadership has given up its lease.
        if !ballot.transfer {
            replica.promises.wait_lease_over().await;
            // A replica that has lost data votes only for the node from which it gets its entries.
            if self.has_live_leader(replica, from) || !replica.has_acknowledged_entries() && replica.counts() {
                return replica.refuse_vote();
            }
        }
        let response = replica.answer_vote_request(ballot).await;
        if matches!(response, Response::Vote { granted: true, .. }) && !is_pre_vote {
            replica.leader_liveness.on_vote_granted(Instant::now());
        }
        response
    }

    /// Returns whether the shard is quiet and its leader alive, as far as this node knows. Other candidates are then
    /// refused.
    fn has_live_leader(&self, replica: &Replica, candidate: NodeId) -> bool {
        let leader = match replica.leader() {
            Some(leader) if leader == self.node => KnownLeader::ThisNode,
            Some(leader) if leader != candidate && self.connected(leader) => KnownLeader::Connected,
            _ => KnownLeader::Unavailable,
        };
        replica.leader_liveness.refuses_vote(Instant::now(), self.timing.election_max, leader)
    }
}

impl PeerHandler for ClusterInner {
    fn handle(self: Arc<Self>, from: NodeId, request: PeerRequest) -> Pin<Box<dyn Future<Output = Response> + Send>> {
        Box::pin(async move {
            if !has_peer_timeout(&request) {
                return self.serve(from, request).await;
            }
            let served = timeout(PEER_TIMEOUT, self.serve(from, request)).await;
            served.unwrap_or(Response::Failed(PeerFailure::Unknown))
        })
    }

    fn applied(&self, shard: ShardId) -> Option<u64> {
        self.replica(shard).map(|replica| remote::visible_index(&replica))
    }

    fn may_lack_members(&self) -> bool {
        let leader = self.replica(ShardId::META).and_then(|meta| meta.leader());
        // A replica that was down still names the leader of that time.
        !leader.is_some_and(|leader| self.connected(leader) && self.member_table().member(leader).is_some())
            || !self.peers.identity.counts_in(ShardId::META)
    }

    fn on_message(&self, from: NodeId, message: Bytes) {
        self.peer_service.on_message(from, message);
    }

    fn on_peer_address(&self, peer: NodeId, address: &str) {
        self.update_peer_address(peer, address);
    }

    fn on_stream_message(&self, from: NodeId, message: StreamMessage) {
        self.receive_stream(from, message);
    }

    fn on_quiet_shards(&self, from: NodeId, quiet: &[(ShardId, u64)]) {
        for (shard, term) in quiet {
            if let Some(replica) = self.replica(*shard)
                && replica.leader() == Some(from)
                && replica.term() == *term
            {
                replica.leader_liveness.on_quiet_heartbeat(Instant::now(), self.timing.election_max);
            }
        }
    }
}

impl From<ProposeError> for PeerFailure {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NotLeader { leader } => Self::NotLeader { leader },
            ProposeError::Overloaded => Self::Overloaded,
            ProposeError::NoSpace => Self::NoRoom,
            // The caller knows the new level already, and this node is about to learn it.
            ProposeError::NotSwitchedOn { .. } => Self::Unavailable,
            ProposeError::Unavailable | ProposeError::Storage => Self::Unavailable,
            ProposeError::Unknown => Self::Unknown,
        }
    }
}
