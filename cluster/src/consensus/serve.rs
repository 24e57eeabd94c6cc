//! Passes the Raft requests of peers to the shard's openraft instance.

use std::sync::Arc;
use std::time::Instant;

use chat::ids::NodeId;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use parking_lot::Mutex;
use storage::{
    AppliedPosition, LogPosition, RecordReceiver, SnapshotChunk, SnapshotMeta, SnapshotSource, SpoolReader,
    SpoolWriter, Spools, StateStore, StorageError,
};
use tokio::sync::watch;
use tokio::time::timeout;

use super::patience::PROGRESS_INTERVAL;
use super::state_machine::{RaftSnapshot, ShardStateMachine, snapshot_meta};
use super::types::{Types, Vote, entry_of, log_id_of, position_of};
use crate::peer::message::{Append, AppendOutcome, PeerFailure, Response, VoteRecord};

pub(crate) type Raft = openraft::Raft<Types, ShardStateMachine>;

fn fault(error: impl std::fmt::Display) -> Response {
    Response::Failed(PeerFailure::Fault(error.to_string()))
}

pub(crate) async fn append(raft: &Raft, append: Append) -> Response {
    let entries = append.records.iter().map(entry_of).collect::<Result<Vec<_>, _>>();
    let entries = match entries {
        Ok(entries) => entries,
        Err(error) => return fault(error),
    };
    let request = AppendEntriesRequest {
        vote: append.vote.into(),
        prev_log_id: append.previous.map(log_id_of),
        entries,
        leader_commit: append.committed.map(log_id_of),
    };
    Response::Append(match raft.append_entries(request).await {
        // openraft takes all entries of a request, or none.
        Ok(Ok(_)) => AppendOutcome::Success,
        Ok(Err(AppendError::Conflict { .. })) => AppendOutcome::Conflict,
        Ok(Err(AppendError::HigherVote(vote))) => AppendOutcome::HigherVote(VoteRecord::from(&vote)),
        Err(error) => return fault(error),
    })
}

pub(crate) async fn vote(
    raft: &Raft,
    vote: VoteRecord,
    last: Option<LogPosition>,
    transfer: bool,
    pre: bool,
) -> Response {
    let mut request = VoteRequest::new(Vote::from(vote), last.map(log_id_of));
    if transfer {
        // The peer protocol does not name the leader that has handed over, so it counts as the one that this replica knows.
        match raft.with_raft_state(|state| *state.vote_ref()).await {
            Ok(own) => request.leadership_transfer_from = Some(own),
            Err(error) => return fault(error),
        }
    }
    let answer = if pre { raft.pre_vote(request).await } else { raft.vote(request).await };
    match answer {
        Ok(answer) => Response::Vote {
            vote: VoteRecord::from(&answer.vote),
            granted: answer.vote_granted,
            last: answer.last_log_id.as_ref().map(position_of),
        },
        Err(error) => fault(error),
    }
}

pub(crate) async fn transfer(raft: &Raft, from: VoteRecord, to: NodeId, last: Option<LogPosition>) -> Response {
    let request = TransferLeaderRequest::new(Vote::from(from), to, last.map(log_id_of));
    match raft.handle_transfer_leader(request).await {
        Ok(Ok(())) => Response::Transfer(true),
        Ok(Err(_)) => Response::Transfer(false),
        Err(error) => fault(error),
    }
}

/// Receives a snapshot chunk by chunk and stores it in a file. openraft only gets the complete snapshot, because it
/// would treat an incomplete source as a storage failure.
pub(crate) struct SnapshotReceiver {
    spools: Spools,
    state: StateStore,
    transfers: Mutex<SnapshotTransfers>,
}

#[derive(Default)]
struct SnapshotTransfers {
    arriving: Option<ArrivingSnapshot>,
    /// The last complete snapshot.
    installing: Option<InstallingSnapshot>,
}

struct ArrivingSnapshot {
    id: String,
    vote: VoteRecord,
    file: SpoolWriter,
    /// Takes the log records in place of the file, if the replica is empty.
    records: Option<RecordReceiver>,
    chunks: u64,
    bytes: usize,
    started: Instant,
}

impl ArrivingSnapshot {
    fn add(&mut self, chunk: &SnapshotChunk) -> Result<(), StorageError> {
        self.chunks += 1;
        self.bytes += chunk.size_hint();
        match (chunk, &mut self.records) {
            (SnapshotChunk::Records(records), Some(receiver)) => receiver.add(records.clone()),
            _ => self.file.add(chunk),
        }
    }

    fn finish(mut self) -> Result<SpoolReader, StorageError> {
        tracing::info!(bytes = self.bytes, elapsed = ?self.started.elapsed(), "snapshot received");
        for record in self.records.into_iter().flat_map(RecordReceiver::into_rest) {
            self.file.add(&SnapshotChunk::Records(vec![record]))?;
        }
        self.file.finish()
    }
}

struct InstallingSnapshot {
    id: String,
    vote: VoteRecord,
    /// The result, once the snapshot is installed.
    answer: watch::Receiver<Option<Response>>,
}

pub(crate) struct SnapshotPart {
    pub(crate) vote: VoteRecord,
    pub(crate) applied: AppliedPosition,
    pub(crate) id: String,
    pub(crate) number: u64,
    pub(crate) chunk: Option<SnapshotChunk>,
}

/// The result of receiving one part.
enum PartResult {
    Chunk,
    /// The last part arrived: the complete snapshot, and the sender for the result of its installation.
    Complete(SpoolReader, watch::Sender<Option<Response>>),
    /// The leader repeats its request for the result.
    Repeated(watch::Receiver<Option<Response>>),
}

pub(crate) async fn snapshot(raft: &Raft, receiver: &Arc<SnapshotReceiver>, part: SnapshotPart) -> Response {
    let receiver = receiver.clone();
    let result = tokio::task::spawn_blocking(move || (receiver.receive(&part), part)).await;
    match result {
        Ok((Ok(PartResult::Chunk), _)) => Response::SnapshotChunk,
        Ok((Ok(PartResult::Complete(chunks, answer)), part)) => {
            let response = install(raft, part, chunks).await;
            answer.send_replace(Some(response.clone()));
            response
        }
        Ok((Ok(PartResult::Repeated(mut answer)), _)) => {
            match timeout(PROGRESS_INTERVAL, answer.wait_for(Option::is_some)).await {
                Ok(Ok(answer)) => answer.clone().unwrap_or(Response::SnapshotChunk),
                Ok(Err(error)) => fault(error),
                Err(_) => Response::SnapshotChunk,
            }
        }
        Ok((Err(reason), _)) => fault(reason),
        Err(error) => fault(error),
    }
}

async fn install(raft: &Raft, part: SnapshotPart, chunks: SpoolReader) -> Response {
    let meta = match snapshot_meta(&part.applied) {
        Ok(meta) => meta,
        Err(error) => return fault(error),
    };
    let source = ReceivedSnapshot { meta: SnapshotMeta { applied: part.applied, id: part.id }, chunks };
    let snapshot = RaftSnapshot { meta, snapshot: Box::new(source) };
    match raft.install_full_snapshot(Vote::from(part.vote), snapshot).await {
        Ok(answer) => Response::Snapshot { vote: VoteRecord::from(&answer.vote) },
        Err(error) => fault(error),
    }
}

impl SnapshotReceiver {
    pub(crate) fn new(spools: Spools, state: StateStore) -> Self {
        Self { spools, state, transfers: Mutex::default() }
    }

    /// Returns whether a snapshot is being installed. Raft answers no requests during that time.
    pub(crate) fn is_installing(&self) -> bool {
        // A longer lock means a write to the disk, not an installation.
        let Some(transfers) = self.transfers.try_lock() else { return false };
        transfers.installing.as_ref().is_some_and(|snapshot| snapshot.answer.borrow().is_none())
    }

    /// Stores one part. Writes to the disk.
    fn receive(&self, part: &SnapshotPart) -> Result<PartResult, String> {
        let mut transfers = self.transfers.lock();
        let installing = transfers.installing.as_ref().filter(|known| known.id == part.id && known.vote == part.vote);
        if let (None, Some(installing)) = (&part.chunk, installing) {
            return Ok(PartResult::Repeated(installing.answer.clone()));
        }
        if part.number == 0 {
            let file = self.spools.begin().map_err(|error| error.to_string())?;
            transfers.arriving = Some(ArrivingSnapshot {
                id: part.id.clone(),
                vote: part.vote,
                file,
                records: self.state.record_receiver(),
                chunks: 0,
                bytes: 0,
                started: Instant::now(),
            });
        }
        // Removed from `transfers` first, so that a failure below drops the snapshot together with its file.
        let Some(mut arriving) = transfers.arriving.take() else {
            return Err("a snapshot must start with its first chunk".to_owned());
        };
        let chunks = arriving.chunks;
        let same = arriving.id == part.id && arriving.vote == part.vote;
        match &part.chunk {
            _ if !same => return Err("another snapshot is arriving".to_owned()),
            // The leader repeats chunks because it did not receive the response.
            Some(_) if chunks > part.number => {}
            _ if chunks != part.number => return Err("the chunk does not follow the one before".to_owned()),
            Some(chunk) => arriving.add(chunk).map_err(|error| error.to_string())?,
            None => {
                let complete = arriving.finish().map_err(|error| error.to_string())?;
                let (sender, answer) = watch::channel(None);
                transfers.installing = Some(InstallingSnapshot { id: part.id.clone(), vote: part.vote, answer });
                return Ok(PartResult::Complete(complete, sender));
            }
        }
        transfers.arriving = Some(arriving);
        Ok(PartResult::Chunk)
    }
}

struct ReceivedSnapshot {
    meta: SnapshotMeta,
    chunks: SpoolReader,
}

impl SnapshotSource for ReceivedSnapshot {
    fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        self.chunks.next_chunk()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};

    use super::*;

    fn part(id: &str, number: u64, last: bool) -> SnapshotPart {
        let pair = (Bytes::from(number.to_string()), Bytes::from("value"));
        let chunk = (!last).then(|| SnapshotChunk::State(vec![pair]));
        let vote = VoteRecord { term: 1, node: 1, committed: true };
        SnapshotPart { vote, applied: AppliedPosition::default(), id: id.to_owned(), number, chunk }
    }

    #[test]
    fn what_was_sent_again_is_taken_once_and_a_whole_copy_is_known_until_the_next() {
        let dir = tempfile::tempdir().unwrap();
        let options = EngineOptions {
            dir: dir.path().join("data"),
            node_key: NodeKey::from_bytes([7; 32]),
            identity: DirectoryIdentity { cluster: "spool".to_owned(), node: 0, name: "spool".to_owned() },
            cache_bytes: 8 * 1024 * 1024,
        };
        Engine::create(&options).unwrap();
        let engine = Engine::open(options).unwrap();
        let receiver = SnapshotReceiver::new(engine.spools(), engine.state(chat::ids::ShardId(1)).unwrap());
        for number in [0, 0, 1, 1, 2] {
            assert!(matches!(receiver.receive(&part("a", number, false)), Ok(PartResult::Chunk)), "{number}");
        }
        let Ok(PartResult::Complete(mut chunks, answer)) = receiver.receive(&part("a", 3, true)) else {
            panic!("it was the last")
        };
        for number in 0..3 {
            assert_eq!(chunks.next_chunk().unwrap(), part("a", number, false).chunk);
        }
        assert_eq!(chunks.next_chunk().unwrap(), None);

        let Ok(PartResult::Repeated(repeated)) = receiver.receive(&part("a", 3, true)) else {
            panic!("it is being installed")
        };
        assert!(repeated.borrow().is_none());
        answer.send_replace(Some(Response::Done));
        assert!(matches!(*repeated.borrow(), Some(Response::Done)));
        assert!(receiver.receive(&part("b", 3, true)).is_err(), "another snapshot");
        assert!(receiver.receive(&part("b", 1, false)).is_err(), "it must start with its first chunk");
        assert!(receiver.receive(&part("b", 0, false)).is_ok() && receiver.receive(&part("b", 2, false)).is_err());
        engine.close();
    }
}
