//! Writes a damaged state segment again. Its intact blocks stay, and the caller gives the keys of the others (ADR 158).
//!
//! A segment needs no particular moment's values. Every later change of a key is in a newer layer, so the values of any
//! moment between its sealing and the applied entry give the same state.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use chat::state::history::is_history;
use serde::{Deserialize, Serialize};

use super::state::{StateShared, StateStore};
use crate::disk::RecordDatabase;
use crate::error::StorageError;
use crate::history::{Change, KeyRange, MergedChanges, StateSegment, skip_other_space};
use crate::limits::STATE_PIECE_BYTES;
use crate::record::AppliedPosition;
use crate::writer::WriterWork;

/// A segment, and the keys that cannot be read in it.
pub struct DamagedSegment {
    state: Arc<StateShared>,
    segment: Arc<StateSegment>,
    older: Vec<Arc<StateSegment>>,
    ranges: Vec<KeyRange>,
}

/// The file that is to replace a damaged segment. It is a leftover until it is installed.
pub struct MendedSegment {
    state: Arc<StateShared>,
    damaged: Arc<StateSegment>,
    mended: Arc<StateSegment>,
}

/// The first records of history in a range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryPage {
    pub pairs: Vec<(Bytes, Bytes)>,
    /// The part of the range behind them.
    pub rest: Option<KeyRange>,
    /// No value is newer than this entry.
    pub through_index: u64,
}

impl StateStore {
    /// Reads a whole segment. Returns none if it was replaced meanwhile. For the blocking pool.
    pub fn damaged_segment(&self, id: u128) -> Option<DamagedSegment> {
        let mut segments = self.0.segments().into_iter().skip_while(|segment| segment.id() != id);
        let segment = segments.next()?;
        let mut ranges: Vec<KeyRange> = Vec::new();
        for range in segment.blocks().filter_map(Result::err) {
            match ranges.last_mut() {
                Some(last) if last.through.as_ref() == Some(&range.after) => last.through = range.through,
                _ => ranges.push(range),
            }
        }
        Some(DamagedSegment { state: self.0.clone(), segment, older: segments.collect(), ranges })
    }

    /// Reads history for a replica that has lost it. For the blocking pool.
    pub fn history_page(&self, range: &KeyRange) -> Result<HistoryPage, StorageError> {
        let state = &self.0;
        let generation = state.generation();
        let mut pairs = Vec::new();
        let mut rest = None;
        let mut bytes = 0;
        let mut stored = state.memory.pairs_from(&state.shared.disk, range.start());
        while let Some(pair) = stored.next() {
            let (key, value) = match (pair, pairs.last()) {
                (Ok((key, _)), _) if !range.contains(&key) => break,
                (Ok(pair), _) => pair,
                // A third replica may have what is damaged here.
                (Err(_), Some((last, _))) => {
                    rest = Some(KeyRange { after: Bytes::clone(last), ..range.clone() });
                    break;
                }
                (Err(error), None) => return Err(error),
            };
            // The next block may be damaged here.
            let is_last = range.through.as_ref() == Some(&key);
            let next = skip_other_space(key.clone());
            if is_history(&key) {
                bytes += key.len() + value.len();
                pairs.push((key.clone(), value));
            } else if next != key {
                stored = state.memory.pairs_from(&state.shared.disk, next);
            }
            if is_last || bytes >= STATE_PIECE_BYTES {
                rest = (!is_last).then(|| KeyRange { after: key, through: range.through.clone() });
                break;
            }
        }
        let page = HistoryPage { pairs, rest, through_index: self.applied().index() };
        if state.generation() == generation { Ok(page) } else { Err(StorageError::Replaced { shard: state.shard }) }
    }

    /// Returns the changes that bring a replica from entry `index` to this one's position, if memory still has them.
    pub fn changes_since(&self, index: u64) -> Option<(Vec<Change>, AppliedPosition)> {
        self.0.memory.changes_since(index).map(|(changes, applied)| (changes.into_iter().collect(), applied))
    }

    /// Applies another replica's [`Self::changes_since`]. The log must have the entry at `applied`. For the blocking pool.
    pub fn skip_to(&self, changes: Vec<Change>, applied: AppliedPosition) -> Result<(), StorageError> {
        // That entry may be in memory only. The lock waits until it has been submitted.
        drop(self.0.log.lock_writes());
        self.apply(changes, applied)
    }
}

impl DamagedSegment {
    pub fn id(&self) -> u128 {
        self.segment.id()
    }

    pub fn path(&self) -> &Path {
        self.segment.path()
    }

    /// In order. There are none if only derived data is damaged, or if the removed file is still open.
    pub fn ranges(&self) -> &[KeyRange] {
        &self.ranges
    }

    pub fn older_ids(&self) -> impl Iterator<Item = u128> {
        self.older.iter().map(|older| older.id())
    }

    /// The times between which its changes left sled, in Unix milliseconds.
    pub fn period_ms(&self) -> (u64, u64) {
        (self.segment.age().oldest_ms, self.segment.age().newest_ms)
    }

    /// Writes the segment again with `changes` in its damaged ranges. They come in key order. For the blocking pool.
    pub fn mend_with_changes<'a>(
        &'a self,
        changes: impl Iterator<Item = Result<Change, StorageError>> + 'a,
    ) -> Result<MendedSegment, StorageError> {
        let state = &self.state;
        let is_lost = |key: &[u8]| {
            let place = self.ranges.partition_point(|range| range.ends_before(key));
            self.ranges.get(place).is_some_and(|range| range.contains(key)) && is_history(key)
        };
        let given = changes.filter(move |change| change.as_ref().ok().is_none_or(|(key, _)| is_lost(key)));
        let is_known = |lost: &KeyRange| {
            let has_end = |range: &KeyRange| {
                range.through.is_none() || lost.through.as_deref().is_some_and(|end| range.contains(end))
            };
            self.ranges.iter().any(|range| range.after <= lost.after && has_end(range))
        };
        let intact = self.segment.blocks().flat_map(move |block| match block {
            Ok(changes) => changes.into_iter().map(Ok).collect(),
            Err(lost) if is_known(&lost) => Vec::new(),
            Err(_) => {
                vec![Err(StorageError::Source { reason: format!("{} has further damage", self.path().display()) })]
            }
        });
        let layers: Vec<Box<dyn Iterator<Item = _>>> = vec![Box::new(intact), Box::new(given)];
        let _segments = state.log.segments_lock.lock();
        state.shared.disk.segment_files.check_space(self.segment.bytes())?;
        let mended = state.write_segment(MergedChanges::new(layers), self.segment.age())?;
        Ok(MendedSegment { state: state.clone(), damaged: self.segment.clone(), mended })
    }

    /// The same with all pairs that the state has in those ranges. So the other keys of older segments are removed.
    pub fn mend_with_pairs(&self, pairs: Vec<(Bytes, Bytes)>) -> Result<MendedSegment, StorageError> {
        let mut layers: Vec<Box<dyn Iterator<Item = Result<Change, StorageError>>>> =
            vec![Box::new(pairs.into_iter().map(|(key, value)| Ok((key, Some(value)))))];
        for older in &self.older {
            let within = self.ranges.iter().flat_map(|range| {
                let changes = older.changes(&range.start());
                changes.take_while(|change| change.as_ref().ok().is_none_or(|(key, _)| range.contains(key)))
            });
            layers.push(Box::new(within.map(|change| change.map(|(key, _)| (key, None)))));
        }
        self.mend_with_changes(MergedChanges::new(layers))
    }
}

impl MendedSegment {
    /// Lets this process read the new segment, although the directory still has the damaged one. For a stopped node.
    pub fn preview(&self) {
        let mut layout = self.state.memory.layout.write();
        let damaged = layout.segments.iter_mut().filter(|segment| segment.id() == self.damaged.id());
        damaged.for_each(|segment| *segment = self.mended.clone());
    }

    /// Replaces the damaged segment. Durable on return. For the blocking pool.
    pub fn install(self) -> Result<(), StorageError> {
        let Self { state, damaged, mended } = self;
        // A crash must not take the state back behind the values in the new segment.
        state.checkpoint()?;
        let _segments = state.log.segments_lock.lock();
        // A sweep takes the new file for a leftover.
        if state.shared.disk.segment_files.open(state.shard, mended.id())?.is_none() {
            return Err(StorageError::Replaced { shard: state.shard });
        }
        state.change_layout(move |layout, disk| {
            let is_it = |segment: &&mut Arc<StateSegment>| [damaged.id(), mended.id()].contains(&segment.id());
            let Some(place) = layout.segments.iter_mut().find(is_it) else { return Ok(()) };
            disk.write_atomically(vec![mended.insertion(disk), damaged.removal()])?;
            *place = mended;
            Ok(())
        })?;
        state.log.request_sweep();
        state.shared.submit_and_wait(WriterWork::ChangeLayout(Box::new(RecordDatabase::commit)))
    }
}
