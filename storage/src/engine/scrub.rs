//! Checks all sealed records, even if they are never read: damage is found while the other replicas still have the data
//! for a repair.

use std::ops::Range;

use chat::ids::ShardId;

use super::Engine;
use crate::error::StorageError;
use crate::history::log::{self, LogSegment};
use crate::key::{self, ENGINE, STATE_SPACES};
use crate::limits::SCRUB_DAMAGED;
use crate::shard::{StateShared, StateStore};

/// The position at which a scrub continues.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScrubCursor(ScrubPlace);

#[derive(Debug, Clone, PartialEq, Eq)]
enum ScrubPlace {
    Database { key: Vec<u8> },
    LogSegments { index: u64 },
    StateSegments { number: u64, section: usize },
}

/// The result of scrubbing one piece.
#[derive(Debug, Default)]
pub struct ScrubbedPiece {
    pub records: u64,
    /// Bytes of the sealed values.
    pub bytes: u64,
    /// Each is [`StorageError::Corrupt`] and names its record.
    pub damaged: Vec<StorageError>,
    /// None at the end.
    pub next: Option<ScrubCursor>,
}

impl Engine {
    /// Decrypts the records of a shard, or the engine's own for none, from the cursor on. Ends after `max_bytes`, or
    /// after some hundred damaged records. Reads the disk: for the blocking pool.
    pub fn scrub(
        &self,
        shard: Option<ShardId>,
        from: Option<&ScrubCursor>,
        max_bytes: u64,
    ) -> Result<ScrubbedPiece, StorageError> {
        let state = shard.map(|shard| self.state(shard)).transpose()?;
        let mut range = key_range(shard);
        match (from.map(|cursor| &cursor.0), &state) {
            (Some(ScrubPlace::Database { key }), _) => range.start.clone_from(key),
            (Some(ScrubPlace::LogSegments { index }), Some(state)) => {
                return scrub_log_segment(&state.0, *index, max_bytes);
            }
            (Some(ScrubPlace::StateSegments { number, section }), Some(state)) => {
                return Ok(scrub_state_segment(&state.0, *number, *section));
            }
            _ => {}
        }
        let next = state.as_ref().map(|_| ScrubCursor(ScrubPlace::LogSegments { index: 0 }));
        let mut piece = ScrubbedPiece { next, ..ScrubbedPiece::default() };
        for checked in self.shared().disk.check_records(range) {
            let checked = checked?;
            piece.records += 1;
            piece.bytes += checked.bytes;
            if let Err(error) = checked.opened {
                let in_use = state.as_ref().is_none_or(|state| is_in_use(&state.0, &checked.key));
                piece.damaged.extend(in_use.then_some(error));
            }
            if piece.bytes >= max_bytes || piece.damaged.len() >= SCRUB_DAMAGED {
                // The smallest key after this one.
                piece.next = Some(ScrubCursor(ScrubPlace::Database { key: [&checked.key[..], &[0]].concat() }));
                break;
            }
        }
        Ok(piece)
    }
}

impl StateStore {
    /// Fails if sled cannot read a page with records of the shard. For the blocking pool.
    pub fn check_pages(&self) -> Result<(), StorageError> {
        self.0.shared.disk.raw_range(key_range(Some(self.0.shard))).try_for_each(|stored| stored.map(drop))
    }

    /// Returns the first damage in each segment that is missing or cut short. Reads only the ends of the other files. For
    /// the blocking pool.
    pub fn lost_segments(&self) -> Result<Vec<StorageError>, StorageError> {
        let state = &self.0;
        let mut lost = Vec::new();
        let mut from = 0;
        while let Some(segment) = LogSegment::at_or_after(&state.shared.disk, state.shard, from)? {
            state.shared.queue.check_open()?;
            if !segment.has_file(&state.shared.disk)? {
                lost.extend(scrub_log_segment(state, segment.span.start, u64::MAX)?.damaged.into_iter().next());
            }
            from = segment.span.end;
        }
        for segment in state.segments() {
            lost.extend(scrub_state_segment(state, segment.age().number, usize::MAX).damaged);
        }
        Ok(lost)
    }
}

fn scrub_log_segment(state: &StateShared, from: u64, max_bytes: u64) -> Result<ScrubbedPiece, StorageError> {
    let disk = &state.shared.disk;
    let Some(LogSegment { span, .. }) = LogSegment::at_or_after(disk, state.shard, from)? else {
        return Ok(scrub_state_segment(state, 0, 0));
    };
    let mut piece = ScrubbedPiece::default();
    let mut next = span.end;
    for (index, sealed) in log::read(disk, state.shard, from.max(span.start)..span.end, max_bytes as usize)? {
        piece.records += 1;
        piece.bytes += sealed.len() as u64;
        piece.damaged.extend(log::open(disk, state.shard, index, &sealed).err());
        next = index + 1;
        if piece.damaged.len() >= SCRUB_DAMAGED {
            break;
        }
    }
    piece.next = Some(ScrubCursor(ScrubPlace::LogSegments { index: next }));
    Ok(piece)
}

/// Checks one section of the oldest segment with at least this number.
fn scrub_state_segment(state: &StateShared, number: u64, section: usize) -> ScrubbedPiece {
    let mut piece = ScrubbedPiece::default();
    let Some(segment) = state.segments().into_iter().rfind(|segment| segment.age().number >= number) else {
        return piece;
    };
    let number = segment.age().number;
    let mut next = ScrubPlace::StateSegments { number: number + 1, section: 0 };
    match segment.check_section(section) {
        Ok(Some(bytes)) => {
            piece.bytes = bytes;
            next = ScrubPlace::StateSegments { number, section: section + 1 };
        }
        Ok(None) => piece.records = segment.change_count(),
        // A merge may have removed the file just now.
        Err(error) => {
            piece.damaged.extend(state.segments().iter().any(|other| other.id() == segment.id()).then_some(error))
        }
    }
    piece.next = Some(ScrubCursor(next));
    piece
}

/// True unless the record belongs to a state that was replaced or is being staged.
fn is_in_use(state: &StateShared, key: &[u8]) -> bool {
    let is_state = key::space_of(key).is_some_and(|space| STATE_SPACES.contains(&space));
    !is_state || key::generation_of(key) == Some(state.generation())
}

/// Returns the range of all keys of a shard, or of the engine itself.
fn key_range(shard: Option<ShardId>) -> Range<Vec<u8>> {
    match shard {
        Some(shard) => key::shard_start(shard)..key::shard_start(ShardId(shard.0 + 1)),
        // The end is greater than any key of the engine.
        None => key::shard_start(ENGINE)..vec![u8::MAX; 4],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::meta;

    #[test]
    fn the_shards_and_the_engine_cover_every_key_once() {
        let keys = [
            key::named(ShardId(0), meta::VOTE),
            key::log(ShardId(3), 7),
            key::state(ShardId(3), 1, b"a"),
            key::chunk(ShardId(chat::limits::SHARDS_MAX), u32::MAX, u32::MAX),
            key::hashed_state(ShardId(chat::limits::SHARDS_MAX), 1, u32::MAX, &[255; 16]),
            key::bucket(ShardId(3), 1, 1),
            key::named(ENGINE, meta::IDENTITY),
        ];
        for key in keys {
            let shard = key::shard_of(&key).filter(|shard| *shard != ENGINE);
            let covering = [None, Some(ShardId(0)), Some(ShardId(3)), Some(ShardId(chat::limits::SHARDS_MAX))];
            let covering: Vec<_> = covering.into_iter().filter(|shard| key_range(*shard).contains(&key)).collect();
            assert_eq!(covering, [shard], "{key:?}");
        }
    }
}
