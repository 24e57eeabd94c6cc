//! Streams this node's shards to a backup: one shard at a time, sealed, at the pace of the reader.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits::{BACKUP_STALL_MS, BACKUPS};
use cluster::Cluster;
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::backups::AuditFilesQuery;
use node_control::backups::BackupDone;
use security::copies::LogKeeper;
use storage::backup::{StreamFrame, StreamSealer};
use storage::{ClusterKey, Engine, LayerRequest, ShardCopy, StorageError};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use uuid::Uuid;

use crate::operators::backup_cut::{CutKeeper, KeptShard, SpooledCopy, SpooledShard, busy};
use crate::operators::backup_logs::LogsStream;
use crate::operators::backup_times::{BackupTimes, LastCopies};

/// Limit of sealed frames that wait for the socket.
const FRAME_QUEUE: usize = 8;
const LOG_SEARCHES: usize = 4;
/// The stream ends if the reader accepts nothing for this long.
const STALL_TIMEOUT: Duration = Duration::from_millis(BACKUP_STALL_MS);

/// Copies shards for backups.
#[derive(Clone)]
pub struct BackupService {
    sealer: StreamSealer,
    slots: Arc<Semaphore>,
    /// Searches and exports of audit logs wait for each other, and never keep a backup out.
    searches: Arc<Semaphore>,
    pub(crate) cuts: CutKeeper,
    /// The time of each shard's last complete copy.
    backup_times: BackupTimes,
}

impl BackupService {
    pub(crate) fn new(key: &ClusterKey, data_dir: &Path) -> Self {
        let backup_times = BackupTimes::open(data_dir);
        Self {
            sealer: StreamSealer::new(key),
            slots: Arc::new(Semaphore::new(BACKUPS)),
            searches: Arc::new(Semaphore::new(LOG_SEARCHES)),
            cuts: CutKeeper::default(),
            backup_times,
        }
    }

    /// True while a backup of this node is being made.
    pub fn is_busy(&self) -> bool {
        self.slots.available_permits() < BACKUPS || self.cuts.has_cut()
    }

    pub(crate) fn last_copies(&self) -> LastCopies {
        self.backup_times.all()
    }

    /// Notes that parts of a backup are complete. Only the program that makes a backup knows that.
    pub(crate) fn note(&self, done: &BackupDone) {
        self.backup_times.add_parts(&done.parts, unix_ms());
        if done.copy_failed {
            self.backup_times.add_failed_copy();
        }
    }

    /// Starts to copy the audit logs of all nodes, and sends frames while they are read.
    pub(crate) async fn copy_logs(
        &self,
        keeper: Arc<LogKeeper>,
        cluster: Cluster,
        backup: Uuid,
        query: AuditFilesQuery,
    ) -> Result<mpsc::Receiver<Bytes>, OperatorRefusal> {
        let permit = if query.only.is_some() {
            self.searches.clone().acquire_owned().await.map_err(|_| busy())?
        } else {
            keeper.refresh(&cluster).await;
            self.slots.clone().try_acquire_owned().map_err(|_| busy())?
        };
        let (sender, frames) = mpsc::channel(FRAME_QUEUE);
        let stream = LogsStream { keeper, cluster, sealer: self.sealer.clone(), backup, query, sender };
        tokio::task::spawn_blocking(move || stream.run(permit));
        Ok(frames)
    }

    /// Starts to copy the shard as it was cut, and sends frames while it is read. Without a cut it copies the current
    /// state, and fails if the replica lacks entry `committed`: it is still being filled, or has been removed.
    pub(crate) fn copy(
        &self,
        engine: Engine,
        backup: Uuid,
        shard: ShardId,
        committed: u64,
    ) -> Result<mpsc::Receiver<Bytes>, OperatorRefusal> {
        let permit = self.slots.clone().try_acquire_owned().map_err(|_| busy())?;
        let kept = self.cuts.take(backup, shard);
        let (mut stream, frames) = self.stream(backup, shard);
        tokio::task::spawn_blocking(move || {
            let sent = stream.open(&engine, kept, committed).and_then(|copy| stream.send_all(copy));
            stream.end(sent, true, permit);
        });
        Ok(frames)
    }

    /// Starts to answer a request for parts of a shard that was cut in layers.
    pub(crate) fn copy_layers(
        &self,
        backup: Uuid,
        shard: ShardId,
        request: LayerRequest,
    ) -> Result<mpsc::Receiver<Bytes>, OperatorRefusal> {
        let permit = self.slots.clone().try_acquire_owned().map_err(|_| busy())?;
        let (back, returned) = oneshot::channel();
        let kept = if request.last { self.cuts.take(backup, shard) } else { self.cuts.lend(backup, shard, returned) };
        let lost = || {
            OperatorRefusal::new(
                ErrorCode::Unavailable,
                format!("this node has no snapshot of shard {shard} for this backup"),
            )
        };
        let kept = kept.ok_or_else(lost)?;
        let (mut stream, frames) = self.stream(backup, shard);
        tokio::task::spawn_blocking(move || {
            let sent = stream.send_layers(kept, &request, back);
            stream.end(sent, request.last, permit);
        });
        Ok(frames)
    }

    fn stream(&self, backup: Uuid, shard: ShardId) -> (BackupStream, mpsc::Receiver<Bytes>) {
        let (sender, frames) = mpsc::channel(FRAME_QUEUE);
        let sealer = self.sealer.clone();
        let backup_times = self.backup_times.clone();
        let runtime = Handle::current();
        (BackupStream { sealer, backup_times, backup, shard, number: 0, sender, runtime }, frames)
    }
}

struct BackupStream {
    sealer: StreamSealer,
    backup_times: BackupTimes,
    backup: Uuid,
    shard: ShardId,
    number: u64,
    sender: mpsc::Sender<Bytes>,
    runtime: Handle,
}

/// Reasons why a shard was not sent completely.
#[derive(Debug, thiserror::Error)]
enum NotSent {
    #[error("the reader stopped before the end")]
    ReaderStopped,
    #[error("this node's replica is not complete: it has entry {applied}, and {committed} is committed")]
    Incomplete { applied: u64, committed: u64 },
    #[error("the shard's snapshot was taken for another kind of backup")]
    OtherKind,
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl BackupStream {
    /// Sends the last frame. `sent` has the number of chunks.
    fn end(&mut self, sent: Result<u64, NotSent>, completes_shard: bool, permit: OwnedSemaphorePermit) {
        let shard = self.shard;
        let last = match sent {
            Ok(chunks) => StreamFrame::End { chunks },
            Err(NotSent::ReaderStopped) => {
                tracing::warn!(event = "backup_cut_short", %shard, "the reader stopped before the end of a backup");
                return;
            }
            // Another node has a complete replica.
            Err(error @ (NotSent::Incomplete { .. } | NotSent::Storage(StorageError::Removed { .. }))) => {
                tracing::info!(event = "backup_elsewhere", %shard, %error, "this node's replica cannot be backed up: use another node");
                StreamFrame::Failed { reason: error.to_string() }
            }
            Err(error) => {
                tracing::error!(event = "backup_failed", %shard, %error, "backup of a shard failed");
                StreamFrame::Failed { reason: error.to_string() }
            }
        };
        // The reader asks for the next shard as soon as it has the last frame.
        drop(permit);
        // Without the last frame the reader knows that the stream was cut short.
        if self.send(&last).is_ok() && completes_shard && matches!(last, StreamFrame::End { .. }) {
            self.backup_times.add(self.shard, unix_ms());
        }
    }

    fn wait_for(&self, kept: KeptShard) -> SpooledShard {
        self.runtime.block_on(kept).map_err(|_| StorageError::Closed)?
    }

    /// Sends an answer and returns the number of its frames.
    fn send_layers(
        &mut self,
        kept: KeptShard,
        request: &LayerRequest,
        back: oneshot::Sender<SpooledShard>,
    ) -> Result<u64, NotSent> {
        let SpooledCopy::Layered(mut copy) = self.wait_for(kept)? else { return Err(NotSent::OtherKind) };
        copy.answer(request, |frame| self.send(&StreamFrame::Layer(frame)))?;
        // Nobody waits for the copy after the last request, so it ends here.
        drop(back.send(Ok(SpooledCopy::Layered(copy))));
        Ok(self.number)
    }

    fn open(&self, engine: &Engine, kept: Option<KeptShard>, committed: u64) -> Result<ShardCopy, NotSent> {
        if let Some(kept) = kept {
            let SpooledCopy::Whole(copy) = self.wait_for(kept)? else { return Err(NotSent::OtherKind) };
            return Ok(*copy);
        }
        let copy = engine.state(self.shard)?.copy(&engine.spools())?;
        let applied = copy.cut().applied.position.map_or(0, |position| position.index);
        if applied < committed {
            return Err(NotSent::Incomplete { applied, committed });
        }
        Ok(copy)
    }

    /// Sends the whole shard and returns the number of chunks.
    fn send_all(&mut self, mut copy: ShardCopy) -> Result<u64, NotSent> {
        self.send(&StreamFrame::Cut(copy.cut().clone()))?;
        let mut chunks = 0;
        while let Some(chunk) = copy.next_chunk()? {
            self.send(&StreamFrame::Chunk(chunk))?;
            chunks += 1;
        }
        Ok(chunks)
    }

    fn send(&mut self, frame: &StreamFrame) -> Result<(), NotSent> {
        let sealed = self.sealer.seal(self.backup, self.shard, self.number, frame);
        self.number += 1;
        let mut framed = Vec::with_capacity(4 + sealed.len());
        framed.extend_from_slice(&(sealed.len() as u32).to_be_bytes());
        framed.extend_from_slice(&sealed);
        let sent = self.runtime.block_on(self.sender.send_timeout(framed.into(), STALL_TIMEOUT));
        sent.map_err(|_| NotSent::ReaderStopped)
    }
}

#[cfg(test)]
mod tests {
    use storage::{AppliedPosition, DirectoryIdentity, EngineOptions, LogPosition, NodeKey};

    use super::*;

    #[tokio::test]
    async fn a_backup_gets_a_complete_replica_or_the_shard_as_it_was_cut() {
        let dir = tempfile::tempdir().unwrap();
        let options = EngineOptions {
            dir: dir.path().join("data"),
            node_key: NodeKey::from_bytes([7; 32]),
            identity: DirectoryIdentity { cluster: "c".to_owned(), node: 1, name: "one".to_owned() },
            cache_bytes: 8 * 1024 * 1024,
        };
        Engine::create(&options).unwrap();
        let engine = Engine::open(options).unwrap();
        let shard = ShardId(2);
        let backup = Uuid::nil();
        let key = ClusterKey::from_bytes([1; 32]);
        // The checkpoint of a copy needs log records, and a purged log has none.
        let position = LogPosition { term: 1, node: 1, index: 40 };
        engine.log(shard).unwrap().purge(position).unwrap();
        let applied = AppliedPosition { position: Some(position), membership: Bytes::new() };
        engine.state(shard).unwrap().apply([], applied).unwrap();

        let service = BackupService::new(&key, dir.path());
        let first = async |committed| {
            let mut frames = service.copy(engine.clone(), backup, shard, committed).unwrap();
            let frame = frames.recv().await.unwrap();
            while frames.recv().await.is_some() {}
            StreamSealer::new(&key).open(backup, shard, 0, &frame[4..]).unwrap()
        };
        assert!(matches!(first(41).await, StreamFrame::Failed { reason } if reason.contains("not complete")));
        assert!(matches!(first(40).await, StreamFrame::Cut(cut) if cut.applied.position == Some(position)));
        let copied: Vec<ShardId> = service.last_copies().shards.into_keys().collect();
        assert_eq!(copied, [shard], "only a whole copy counts");

        assert_eq!(service.cuts.keep(&engine, backup, &[shard].into(), false).unwrap()[&shard], 40);
        let later = LogPosition { index: 41, ..position };
        engine.log(shard).unwrap().purge(later).unwrap();
        let applied = AppliedPosition { position: Some(later), membership: Bytes::new() };
        engine.state(shard).unwrap().apply([], applied).unwrap();
        assert!(service.is_busy() && service.cuts.renew(backup) && !service.cuts.renew(Uuid::from_u128(1)));
        assert!(matches!(first(41).await, StreamFrame::Cut(cut) if cut.applied.position == Some(position)));
        assert!(!service.is_busy(), "the cut ends with its last shard");
    }
}
