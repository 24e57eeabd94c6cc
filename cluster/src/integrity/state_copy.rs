//! Gives a peer that rebuilds its state a copy of this replica's. The copy is made right after an entry at which all
//! replicas make a digest, so that the peer can compare it with the others.
//!
//! The state stays frozen only until it is copied into files, and not until the peer has received them: changes that
//! are applied meanwhile must stay in memory, which is limited.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::limits::{REPAIR_PART_TIMEOUT_MS, REPAIR_PARTS};
use parking_lot::Mutex;
use storage::{
    AppliedPosition, FrozenState, STATE_PIECE_BYTES, SnapshotChunk, SpoolReader, SpoolWriter, Spools, StateDigest,
    StorageError,
};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};

use super::health::Health;

const PART_TIMEOUT: Duration = Duration::from_millis(REPAIR_PART_TIMEOUT_MS);
/// The size of a copy's first file, for which the peer waits. Each file is twice as large as the one before, up to
/// `FILE_BYTES`.
const FIRST_FILE_BYTES: u64 = 1024 * 1024;
const FILE_BYTES: u64 = 64 * 1024 * 1024;
/// Number of files that may wait for the peer. The largest state needs fewer.
const FILES: usize = 1_024;

/// A part of the state, or at the end the digest of all parts.
pub(crate) enum StatePart {
    Pairs(SnapshotChunk),
    End(StateDigest),
}

struct StateStream {
    applied: AppliedPosition,
    parts: tokio::sync::Mutex<StateParts>,
    last_request: Mutex<Instant>,
}

struct StateParts {
    next: u64,
    waiting: mpsc::Receiver<StatePart>,
}

/// Gives copies of a replica's state: one at a time, and only on request.
pub(crate) struct StateSource {
    spools: Spools,
    /// The time at which a peer requested a copy.
    wished: Mutex<Option<Instant>>,
    stream: watch::Sender<Option<Arc<StateStream>>>,
}

impl StateSource {
    pub(crate) fn new(spools: Spools) -> Self {
        Self { spools, wished: Mutex::default(), stream: watch::Sender::default() }
    }

    /// A peer requests the state as it is after the next comparison. Ends a copy in progress.
    pub(crate) fn request_copy(&self) {
        self.stream.send_replace(None);
        *self.wished.lock() = Some(Instant::now());
    }

    /// Starts a copy if a peer has requested one. Called when the replicas are compared.
    pub(crate) fn start_copy(self: &Arc<Self>, state: impl FnOnce() -> FrozenState, health: &Arc<Health>) {
        let requested_at = self.wished.lock().take();
        if requested_at.is_none_or(|wished| wished.elapsed() > PART_TIMEOUT) || health.is_quarantined() {
            return;
        }
        let state = state();
        let (sender, waiting) = mpsc::channel(REPAIR_PARTS);
        let stream = Arc::new(StateStream {
            applied: state.applied().clone(),
            parts: tokio::sync::Mutex::new(StateParts { next: 0, waiting }),
            last_request: Mutex::new(Instant::now()),
        });
        let (files, copied) = mpsc::channel(FILES);
        let spools = self.spools.clone();
        tokio::task::spawn_blocking(move || copy(state, &spools, &files));
        tokio::spawn(send_parts(copied, sender));
        tokio::spawn(end_when_idle(self.clone(), stream.clone()));
        self.stream.send_replace(Some(stream));
    }

    /// Returns part `number` of the copy, once it is made. `None` if there is no such copy.
    pub(crate) async fn part(&self, number: u64) -> Option<(AppliedPosition, StatePart)> {
        let mut streams = self.stream.subscribe();
        let begun = timeout(PART_TIMEOUT, streams.wait_for(Option::is_some)).await;
        let stream = begun.ok()?.ok()?.clone()?;
        *stream.last_request.lock() = Instant::now();
        let mut parts = stream.parts.lock().await;
        if parts.next != number {
            return None;
        }
        parts.next += 1;
        let part = timeout(PART_TIMEOUT, parts.waiting.recv()).await.ok()??;
        Some((stream.applied.clone(), part))
    }
}

/// A part of a copy on its way to the peer: a file, or at the end the digest of all parts.
enum CopiedPart {
    Pieces(SpoolReader),
    End(StateDigest),
}

/// Runs on the blocking pool. An incomplete copy has no digest, and the peer chooses another source.
fn copy(state: FrozenState, spools: &Spools, files: &mpsc::Sender<CopiedPart>) {
    let mut copier = Copier { spools, files, file: None, target_bytes: FIRST_FILE_BYTES, pairs: Vec::new(), bytes: 0 };
    let mut failed = None;
    let digest = state.read(|pair| match copier.add(pair) {
        Ok(wanted) => wanted,
        Err(error) => {
            failed = Some(error);
            false
        }
    });
    let end = match (failed, digest) {
        (None, Ok(Some(digest))) => copier.finish().map(|wanted| wanted.then_some(digest)),
        (Some(error), _) | (None, Err(error)) => Err(error),
        (None, Ok(None)) => Ok(None),
    };
    match end {
        // The peer may be gone.
        Ok(Some(digest)) => drop(files.blocking_send(CopiedPart::End(digest))),
        Ok(None) => {}
        Err(error) => tracing::warn!(%error, "cannot copy the state for a peer"),
    }
}

/// Writes pairs into files. Its methods return whether a reader is left.
struct Copier<'a> {
    spools: &'a Spools,
    files: &'a mpsc::Sender<CopiedPart>,
    file: Option<SpoolWriter>,
    /// The size at which the current file is sent.
    target_bytes: u64,
    pairs: Vec<(Bytes, Bytes)>,
    bytes: usize,
}

impl Copier<'_> {
    fn add(&mut self, pair: (Bytes, Bytes)) -> Result<bool, StorageError> {
        self.bytes += pair.0.len() + pair.1.len();
        self.pairs.push(pair);
        if self.bytes < STATE_PIECE_BYTES {
            return Ok(true);
        }
        let file = self.write_piece()?;
        if file.bytes() < self.target_bytes {
            self.file = Some(file);
            return Ok(true);
        }
        self.target_bytes = (2 * self.target_bytes).min(FILE_BYTES);
        self.send_file(file)
    }

    fn finish(&mut self) -> Result<bool, StorageError> {
        let file = self.write_piece()?;
        self.send_file(file)
    }

    /// Returns the file, after adding the collected pairs.
    fn write_piece(&mut self) -> Result<SpoolWriter, StorageError> {
        let mut file = match self.file.take() {
            Some(file) => file,
            None => self.spools.begin()?,
        };
        self.bytes = 0;
        file.add(&SnapshotChunk::State(std::mem::take(&mut self.pairs)))?;
        Ok(file)
    }

    fn send_file(&self, file: SpoolWriter) -> Result<bool, StorageError> {
        Ok(self.files.blocking_send(CopiedPart::Pieces(file.finish()?)).is_ok())
    }
}

/// Waits until the peer takes the next part.
async fn send_parts(mut copied: mpsc::Receiver<CopiedPart>, parts: mpsc::Sender<StatePart>) {
    while let Some(next) = copied.recv().await {
        let mut file = match next {
            CopiedPart::Pieces(file) => file,
            // The peer may be gone.
            CopiedPart::End(digest) => return drop(parts.send(StatePart::End(digest)).await),
        };
        loop {
            let read = move || (file.next_chunk(), file);
            let Ok((chunk, read)) = tokio::task::spawn_blocking(read).await else { return };
            file = read;
            match chunk {
                Ok(Some(chunk)) => {
                    if parts.send(StatePart::Pairs(chunk)).await.is_err() {
                        return;
                    }
                }
                Ok(None) => break,
                Err(error) => {
                    tracing::warn!(%error, "cannot copy the state for a peer");
                    return;
                }
            }
        }
    }
}

/// Drops a copy that the peer no longer reads, because it uses disk space.
async fn end_when_idle(source: Arc<StateSource>, stream: Arc<StateStream>) {
    loop {
        let idle = stream.last_request.lock().elapsed();
        let Some(left) = (2 * PART_TIMEOUT).checked_sub(idle) else { break };
        tokio::time::sleep(left).await;
        if Arc::strong_count(&stream) == 1 {
            return;
        }
    }
    source.stream.send_if_modified(|current| {
        let same = current.as_ref().is_some_and(|current| Arc::ptr_eq(current, &stream));
        if same {
            *current = None;
        }
        same
    });
}
