//! Keeps a follower from mixing its log with another history that has equal terms (ADR 177).
//!
//! A node that returns from a snapshot has forgotten its terms, and can lead in one of them again. Usually a peer reveals
//! the rollback first. If none has stored the proof, the entries themselves show it: the follower compares its last entry
//! with each new leader's, and every entry that it receives with the one that it already has.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use storage::LogPayload;
use tokio::time::sleep;

use crate::clock::stamps::LOOK_BACK;
use crate::context::ClusterInner;
use crate::integrity::history::is_fork;
use crate::peer::connection::CallError;
use crate::peer::message::{Append, PeerRequest, Response};
use crate::replica::Replica;

/// Time in which this node connects to a process that has called it. After that, a leader that cannot be asked is
/// followed and asked again later, so that a link that fails in one direction stops no shard.
const CONNECT_GRACE: Duration = Duration::from_secs(2);
/// Shorter than the deadline of a heartbeat, which waits for the answer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(300);
/// The pause before a leader that has not answered is asked again, and its time to answer then.
const RETRY: Duration = Duration::from_secs(2);
/// By then the entries may be collected, and only the comparison of replicas can find a fork.
const RETRIES: usize = 450;

impl ClusterInner {
    /// Returns whether Raft may take these entries. Keeps the replica apart if they are of another history.
    pub(super) async fn continues_log(self: &Arc<Self>, replica: &Arc<Replica>, append: &Append) -> bool {
        let identity = &self.peers.identity;
        let leader = append.vote.node;
        let mut fork = find_fork_in(replica, append);
        let met_at = identity.met_at(leader);
        let leadership = Some((append.vote, met_at));
        if fork.is_none() && *replica.compared_leader.lock() != leadership {
            let last = replica.log.bounds().last.map_or(0, |last| last.index);
            match self.ask_for_fork(replica, leader, last, ANSWER_TIMEOUT).await {
                Ok(found) => fork = found,
                Err(_) if met_at.is_some_and(|at| at.elapsed() < CONNECT_GRACE) => return false,
                Err(_) => {
                    let task = tokio::spawn(self.clone().ask_again(replica.clone(), leader, last));
                    self.held_shards.add_tasks(replica.shard, vec![task.abort_handle()]);
                }
            }
            *replica.compared_leader.lock() = leadership.filter(|_| fork.is_none());
        }
        fork.inspect(|index| identity.keep_apart(replica.shard, leader, *index)).is_none()
    }

    /// `last` is the end of the log before the leader's entries, which would hide a fork from any later comparison.
    async fn ask_again(self: Arc<Self>, replica: Arc<Replica>, leader: NodeId, last: u64) {
        for _ in 0..RETRIES {
            sleep(RETRY).await;
            if let Ok(fork) = self.ask_for_fork(&replica, leader, last, RETRY).await {
                if let Some(index) = fork {
                    self.peers.identity.keep_apart(replica.shard, leader, index);
                }
                return;
            }
        }
    }

    /// Compares the last entry with commands up to `index` that both logs have at one position. A fork would differ there.
    async fn ask_for_fork(
        &self,
        replica: &Replica,
        leader: NodeId,
        mut index: u64,
        deadline: Duration,
    ) -> Result<Option<u64>, CallError> {
        let Some(connection) = self.peer_connection(leader) else { return Ok(None) };
        for _ in 0..LOOK_BACK {
            let Some(own) = replica.log.get(index).ok().flatten().filter(|_| index > 0) else { break };
            index -= 1;
            if !matches!(own.payload, LogPayload::Batch(_)) {
                continue;
            }
            let request = PeerRequest::LogRecord { shard: replica.shard, index: own.position.index };
            match connection.call(request, deadline).await? {
                Response::LogRecord { record: Some(other), .. } if other.position == own.position => {
                    return Ok(is_fork(&own, &other).then_some(own.position.index));
                }
                // The leader has purged it, and sends a copy of the shard, which has its own check.
                Response::LogRecord { record: None, committed, .. } if committed > index => break,
                Response::LogRecord { committed, .. } => index = index.min(committed),
                _ => return Err(CallError::NoAnswer),
            }
        }
        Ok(None)
    }
}

fn find_fork_in(replica: &Replica, append: &Append) -> Option<u64> {
    let last = replica.log.bounds().last?.index;
    let mut repeated = append.records.iter().take_while(|record| record.position.index <= last);
    let fork =
        repeated.find(|it| replica.log.get(it.position.index).ok().flatten().is_some_and(|own| is_fork(&own, it)));
    fork.map(|record| record.position.index)
}
