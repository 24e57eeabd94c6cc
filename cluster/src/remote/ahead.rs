//! Sends a whole question to a shard's leader, together with the read barrier (ADR 189).
//!
//! The leader makes the reads that the caller is about to make, and returns them with their answers. The caller then runs
//! its own code on these. What is still missing, it requests in rounds, so a question never changes a result.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use chat::ids::ShardId;
use chat::limits::REMOTE_READ_BYTES;

use super::read::{ANSWER_TIMEOUT, barrier};
use super::serve::{CATCH_UP_TIMEOUT, answer_read};
use crate::context::ClusterInner;
use crate::context::answers::ReadAnswers;
use crate::peer::message::{PeerFailure, PeerRequest, ReadAnswer, Response, ShardRead};
use crate::proposal::ProposeError;
use crate::replica::Replica;
use crate::storage_work::blocking;

/// Does what [`barrier`] does. If another node holds the shard, the same request brings answers.
pub(crate) async fn barrier_with_answers(
    inner: &ClusterInner,
    (shard, confirmed): (ShardId, bool),
    (reads, question): (Vec<ShardRead>, Option<Bytes>),
    answers: &ReadAnswers,
) -> Result<(), ProposeError> {
    let Some(received) = ask_leader(inner, shard, reads, question).await else {
        return barrier(inner, shard, confirmed).await.map(drop);
    };
    received.into_iter().for_each(|(read, answer)| answers.insert(shard, read, Some(answer)));
    Ok(())
}

async fn ask_leader(
    inner: &ClusterInner,
    shard: ShardId,
    reads: Vec<ShardRead>,
    question: Option<Bytes>,
) -> Option<Vec<(ShardRead, ReadAnswer)>> {
    let leader = inner.leader(shard).filter(|_| inner.readable_replica(shard).is_none())?;
    // The subscription comes first, so that no event after the answers is missed.
    inner.wait_subscribed(shard).await.ok()?;
    let request = PeerRequest::ReadAhead { shard, reads, question };
    match inner.call_for_shard(shard, leader, request, ANSWER_TIMEOUT).await {
        Ok(Response::ReadAhead(answers)) => Some(answers),
        _ => None,
    }
}

pub(crate) async fn serve(
    inner: &ClusterInner,
    replica: &Arc<Replica>,
    reads: Vec<ShardRead>,
    question: Option<Bytes>,
) -> Response {
    let index = match replica.read_index(false).await {
        Ok(index) => index,
        Err(error) => return Response::Failed(error.into()),
    };
    if replica.wait_applied(index, CATCH_UP_TIMEOUT).await.is_err() {
        return Response::Failed(PeerFailure::Unavailable);
    }
    let shard = replica.shard;
    let replica = replica.clone();
    let bytes = AtomicUsize::new(0);
    let source = move |read: ShardRead| {
        let is_full = bytes.fetch_add(read.bytes(), Ordering::Relaxed) > REMOTE_READ_BYTES;
        let answer = if is_full { None } else { answer_read(&replica, read).ok() }?;
        bytes.fetch_add(answer.bytes(), Ordering::Relaxed);
        Some(answer)
    };
    let answers = Arc::new(ReadAnswers::recording(shard, Box::new(source)));
    let asked = inner.whole_reader.get().cloned().zip(question);
    let recorded = blocking(move || {
        reads.into_iter().for_each(|read| drop(answers.get_or_request(shard, read)));
        if let Some((reader, question)) = asked {
            reader(answers.clone(), &question);
        }
        Ok(answers.take_recorded(shard))
    });
    recorded.await.map_or(Response::Failed(PeerFailure::Unavailable), Response::ReadAhead)
}
