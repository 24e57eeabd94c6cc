//! A copy of a shard of which a backup reads only what it lacks. The state comes in layers: the changes outside of
//! segments, which are spooled while the state is pinned, and then each segment. Newer layers hide older ones.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::copies::CopyGuard;
use super::copy::PinnedShard;
use super::state::StateShared;
use crate::error::StorageError;
use crate::history::{Change, StateSegment};
use crate::limits::{BACKUP_FRAME_INDEXES, CHUNK_BYTES, RECORDS_CHUNK_BYTES};
use crate::record::{LogPosition, LogRecord};
use crate::spool::{SpoolReader, Spools};
use crate::writer::WriterWork;

/// What a backup asks of a copy. It is answered in the order of the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LayerRequest {
    /// Asks for the outline, the indexes of the log and the newest layer. A copy gives them once.
    pub outline: bool,
    /// The index of a log record that the backup has, and wants to compare.
    pub probe: Option<u64>,
    /// Places in the outline's list.
    pub segments: Vec<usize>,
    /// Ranges of log indexes, without their ends.
    pub log: Vec<(u64, u64)>,
    /// The node drops the copy afterwards.
    pub last: bool,
}

/// A piece of an answer. The order of variants is the format: new ones go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LayerFrame {
    /// The last applied entry, and the ids of the segments, newest first.
    Outline {
        position: LogPosition,
        segments: Vec<u128>,
    },
    /// The next words of a bitmap of the existing log records, which begins at index 0.
    Indexes(Vec<u64>),
    Probe(Option<LogRecord>),
    Changes(Vec<Change>),
    LayerEnd,
    Records(Vec<LogRecord>),
    RangeEnd,
}

/// Until it is dropped, no log record is removed, and the shard stays on this node.
pub struct LayeredCopy {
    state: Arc<StateShared>,
    position: LogPosition,
    recent: Option<SpoolReader>,
    segments: Vec<Arc<StateSegment>>,
    copy_guard: CopyGuard,
}

fn unavailable(what: &str) -> StorageError {
    StorageError::Source { reason: format!("the copy has no {what}") }
}

impl PinnedShard {
    /// As [`Self::copy`], but reads no segment.
    pub fn copy_layers(self, spools: &Spools) -> Result<LayeredCopy, StorageError> {
        let Self { state, mut pinned, copy_guard } = self;
        copy_guard.check()?;
        let position = pinned.applied.position.ok_or_else(|| unavailable("applied entry"))?;
        let mut spool = spools.begin()?;
        for changes in in_batches(pinned.recent_changes(), change_bytes) {
            spool.add_item(&LayerFrame::Changes(changes?))?;
        }
        let segments = pinned.segments();
        if pinned.is_replaced() {
            return Err(StorageError::Replaced { shard: state.shard });
        }
        Ok(LayeredCopy { state, position, recent: Some(spool.finish()?), segments, copy_guard })
    }
}

impl LayeredCopy {
    /// Passes the answer to `send`. For the blocking pool.
    pub fn answer<E: From<StorageError>>(
        &mut self,
        request: &LayerRequest,
        mut send: impl FnMut(LayerFrame) -> Result<(), E>,
    ) -> Result<(), E> {
        self.copy_guard.check()?;
        if request.outline {
            self.send_outline(&mut send)?;
        }
        if let Some(index) = request.probe {
            send(LayerFrame::Probe(self.read_log(index, index.saturating_add(1))?.pop()))?;
        }
        for place in &request.segments {
            let segment = self.segments.get(*place).ok_or_else(|| unavailable("such segment"))?;
            for changes in in_batches(segment.changes(&[]), change_bytes) {
                send(LayerFrame::Changes(changes?))?;
            }
            send(LayerFrame::LayerEnd)?;
        }
        for (mut start, end) in request.log.iter().copied() {
            loop {
                let records = self.read_log(start, end)?;
                let Some(newest) = records.last() else { break };
                start = newest.position.index + 1;
                send(LayerFrame::Records(records))?;
            }
            send(LayerFrame::RangeEnd)?;
        }
        Ok(())
    }

    fn send_outline<E: From<StorageError>>(
        &mut self,
        send: &mut impl FnMut(LayerFrame) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut recent = self.recent.take().ok_or_else(|| unavailable("second outline"))?;
        // A follower may have applied entries that are not durable in its own log yet.
        self.state.shared.submit_and_wait(WriterWork::Writes(Vec::new()))?;
        let segments = self.segments.iter().map(|segment| segment.id()).collect();
        send(LayerFrame::Outline { position: self.position, segments })?;
        // The changes come first, so that the reader has work while the indexes are gathered.
        while let Some(frame) = recent.next_item::<LayerFrame>()? {
            send(frame)?;
        }
        for start in (0..=self.position.index).step_by(BACKUP_FRAME_INDEXES) {
            let end = (self.position.index + 1).min(start + BACKUP_FRAME_INDEXES as u64);
            let mut words = vec![0u64; (end - start).div_ceil(64) as usize];
            for index in self.state.log.stored_indexes(start..end)? {
                words[((index - start) / 64) as usize] |= 1 << (index % 64);
            }
            send(LayerFrame::Indexes(words))?;
        }
        self.copy_guard.check()?;
        send(LayerFrame::LayerEnd)
    }

    fn read_log(&self, start: u64, end: u64) -> Result<Vec<LogRecord>, StorageError> {
        let end = end.min(self.position.index + 1);
        if start >= end {
            return Ok(Vec::new());
        }
        let records = self.state.log.read_stored(start, end - 1, RECORDS_CHUNK_BYTES)?;
        self.copy_guard.check()?;
        Ok(records)
    }
}

/// Returns about the size of a change when it is decoded.
pub(crate) fn change_bytes((key, value): &Change) -> usize {
    key.len() + value.as_ref().map_or(0, |value| value.len()) + 16
}

/// Groups items into batches that fit a frame.
pub(crate) fn in_batches<T, E>(
    items: impl Iterator<Item = Result<T, E>>,
    size: fn(&T) -> usize,
) -> impl Iterator<Item = Result<Vec<T>, E>> {
    let mut items = items.fuse();
    std::iter::from_fn(move || {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while bytes < CHUNK_BYTES {
            match items.next() {
                Some(Ok(item)) => {
                    bytes += size(&item);
                    batch.push(item);
                }
                Some(Err(error)) => return Some(Err(error)),
                None => break,
            }
        }
        (!batch.is_empty()).then_some(Ok(batch))
    })
}
