//! Log segments, and reads of log records that may be in one.
//!
//! A file begins with a table: for each record its distance from the first index, its offset and its length, in 32 bits
//! each. The records follow, sealed as they were in sled. The seal binds a record to its index, so it checks the table,
//! too. The segment's record in sled is a bitmap of its indexes: a lost file is known to be damage, record by record.
//!
//! **Invariant:** segments have only committed records, and the spans of a shard's segments do not overlap.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use bytes::Buf;
use chat::ids::ShardId;
use chat::limits::VALUE_BYTES;

use crate::disk::{RawRecord, RecordDatabase, Write, corrupt, read_at};
use crate::error::{LOST_FILE, StorageError};
use crate::key::{self, SegmentName};
use crate::medium::{File, remove_file};

const ENTRY_BYTES: usize = 12;

/// Sealed log records by index.
pub(crate) type SealedRecords = BTreeMap<u64, Vec<u8>>;

pub(crate) struct LogSegment {
    shard: ShardId,
    name: SegmentName,
    pub(crate) span: Range<u64>,
    /// The indexes in the file.
    bitmap: Vec<u8>,
    /// Those that were removed while the file could not be written again. Usually empty. It is stored behind `bitmap`.
    removed: Vec<u8>,
}

/// Keeps the segment of the last read open for its neighbours. It is for one request: it may still show records that
/// were removed since, and holds on to their file.
#[derive(Default)]
pub struct SegmentCursor(Option<(LogSegment, Option<File>)>);

fn bitmap(span: &Range<u64>, indexes: impl Iterator<Item = u64>) -> Vec<u8> {
    let mut bitmap = vec![0; (span.end - span.start).div_ceil(8) as usize];
    for bit in indexes.filter(|index| span.contains(index)).map(|index| (index - span.start) as usize) {
        bitmap[bit / 8] |= 1 << (bit % 8);
    }
    bitmap
}

impl LogSegment {
    /// Writes a durable file. It is a leftover until sled has [`LogSegment::insertion`].
    pub(crate) fn write(
        disk: &RecordDatabase,
        shard: ShardId,
        span: Range<u64>,
        records: &SealedRecords,
    ) -> Result<Self, StorageError> {
        let mut file = disk.segment_files.create(shard)?;
        let mut offset = records.len() * ENTRY_BYTES;
        for (index, sealed) in records {
            let entry = [(index - span.start) as u32, offset as u32, sealed.len() as u32];
            file.append(entry.map(u32::to_be_bytes).as_flattened())?;
            offset += sealed.len();
        }
        records.values().try_for_each(|sealed| file.append(sealed))?;
        Ok(Self {
            shard,
            name: file.finish()?,
            bitmap: bitmap(&span, records.keys().copied()),
            span,
            removed: Vec::new(),
        })
    }

    /// Returns the segment that covers `index`, or else the next one.
    pub(crate) fn at_or_after(disk: &RecordDatabase, shard: ShardId, index: u64) -> Result<Option<Self>, StorageError> {
        let found = disk.raw_range(key::log_segments_from(shard, index)).next();
        found.map(|stored| Self::decode(disk, shard, &stored?)).transpose()
    }

    pub(crate) fn decode(
        disk: &RecordDatabase,
        shard: ShardId,
        (key, sealed): &RawRecord,
    ) -> Result<Self, StorageError> {
        // The span of a damaged key must not size a bitmap.
        let fits = |span: &Range<u64>| span.end.checked_sub(span.start).is_some_and(|len| u32::try_from(len).is_ok());
        let (Some(span), Some(name)) = (key::span_of(key).filter(fits), SegmentName::in_key(key)) else {
            return Err(corrupt(key, "the key does not identify a segment".to_owned()));
        };
        let mut bitmap = match disk.open_value(key, sealed) {
            Ok(bitmap) => bitmap,
            // Without the table, too, every index counts as damaged, and the repair finds out which ones are needed.
            Err(_) => match indexes_in_table(disk.segment_files.open(shard, name.id)?.as_ref(), &span) {
                Ok(indexes) => bitmap(&span, indexes.into_iter()),
                Err(_) => bitmap(&span, span.clone()),
            },
        };
        let removed = bitmap.split_off((span.end - span.start).div_ceil(8) as usize);
        Ok(Self { shard, name, span, bitmap, removed })
    }

    fn key(&self) -> Vec<u8> {
        key::log_segment(self.shard, &self.span, self.name)
    }

    pub(crate) fn insertion(&self, disk: &RecordDatabase) -> Write {
        disk.seal(self.key(), &[&self.bitmap[..], &self.removed].concat())
    }

    pub(crate) fn removal(&self) -> Write {
        Write::remove(self.key())
    }

    /// Returns the indexes in `range` that have a record, in order.
    pub(crate) fn indexes(&self, range: Range<u64>) -> impl Iterator<Item = u64> {
        self.in_file(range).filter(|index| !self.is_set(&self.removed, *index))
    }

    fn has(&self, index: u64) -> bool {
        self.indexes(index..index + 1).next().is_some()
    }

    fn in_file(&self, range: Range<u64>) -> impl Iterator<Item = u64> {
        (range.start.max(self.span.start)..range.end.min(self.span.end))
            .filter(|index| self.is_set(&self.bitmap, *index))
    }

    fn is_set(&self, bitmap: &[u8], index: u64) -> bool {
        let bit = (index - self.span.start) as usize;
        bitmap.get(bit / 8).is_some_and(|byte| byte & (1 << (bit % 8)) != 0)
    }

    /// Hides the records for which `keep` returns false, without a change of the file.
    pub(crate) fn retain(&mut self, keep: impl Fn(u64) -> bool) {
        let removed = self.span.clone().filter(|index| !keep(*index) || self.is_set(&self.removed, *index));
        self.removed = bitmap(&self.span, removed);
    }

    /// True if the file exists in its full length.
    pub(crate) fn has_file(&self, disk: &RecordDatabase) -> Result<bool, StorageError> {
        let file = disk.segment_files.open(self.shard, self.name.id)?;
        Ok(read_at(file.as_ref(), self.name.bytes.saturating_sub(1), 1).is_ok())
    }

    /// For a segment whose removal is durable.
    pub(crate) fn remove_file(&self, disk: &RecordDatabase) {
        // The next sweep tries again, and reports an error.
        let _ = remove_file(disk.segment_files.path(self.shard, self.name.id));
    }

    /// Returns the sealed records in `range`, up to about `max_bytes`. One that cannot be read is empty.
    pub(crate) fn read(
        &self,
        disk: &RecordDatabase,
        range: Range<u64>,
        max_bytes: usize,
    ) -> Result<SealedRecords, StorageError> {
        let file = disk.segment_files.open(self.shard, self.name.id)?;
        let mut records = SealedRecords::new();
        let mut bytes = 0;
        let entries = (self.count_before(range.start)..).zip(self.in_file(range));
        for (entry, index) in entries.filter(|(_, index)| !self.is_set(&self.removed, *index)) {
            let sealed = read_record(file.as_ref(), entry).unwrap_or_default();
            bytes += sealed.len();
            records.insert(index, sealed);
            if bytes >= max_bytes {
                break;
            }
        }
        Ok(records)
    }

    fn count_before(&self, index: u64) -> usize {
        let (words, _) =
            self.bitmap[..(index.clamp(self.span.start, self.span.end) - self.span.start) as usize / 8].as_chunks();
        let in_words: u32 = words.iter().map(|word| u64::from_le_bytes(*word).count_ones()).sum();
        in_words as usize + self.in_file(self.span.start + 64 * words.len() as u64..index).count()
    }
}

fn read_record(file: Option<&File>, entry: usize) -> io::Result<Vec<u8>> {
    let entry = read_at(file, (entry * ENTRY_BYTES) as u64, ENTRY_BYTES)?;
    let mut place = &entry[4..];
    read_at(file, place.get_u32().into(), (place.get_u32() as usize).min(VALUE_BYTES))
}

fn indexes_in_table(file: Option<&File>, span: &Range<u64>) -> io::Result<Vec<u64>> {
    // The first record begins where the table ends.
    let len = read_at(file, 4, 4)?.as_slice().get_u32() as usize;
    let table = read_at(file, 0, len.min((span.end - span.start) as usize * ENTRY_BYTES))?;
    Ok(table.chunks_exact(ENTRY_BYTES).map(|mut entry| span.start + u64::from(entry.get_u32())).collect())
}

/// Returns the index behind the last segment, or 0.
pub(crate) fn end_of_segments(disk: &RecordDatabase, shard: ShardId) -> Result<u64, StorageError> {
    let mut end = 0;
    for stored in disk.raw_range(key::log_segments_from(shard, 0)) {
        end = key::span_of(&stored?.0).map_or(end, |span| span.end);
    }
    Ok(end)
}

/// Returns the sealed records in sled, up to about `max_bytes`.
pub(crate) fn read_recent(
    disk: &RecordDatabase,
    shard: ShardId,
    range: Range<u64>,
    max_bytes: usize,
) -> Result<SealedRecords, StorageError> {
    let mut records = SealedRecords::new();
    let mut bytes = 0;
    for stored in disk.raw_range(key::log_range(shard, range)) {
        let (key, sealed) = stored?;
        bytes += sealed.len();
        records.extend(key::log_index(&key).map(|index| (index, sealed.to_vec())));
        if bytes >= max_bytes {
            break;
        }
    }
    Ok(records)
}

/// Calls `read` for the first part of `range`, which either one segment covers or none, and takes that part out of
/// `range`. Calls it again if records have moved meanwhile.
fn read_first_part<T>(
    disk: &RecordDatabase,
    shard: ShardId,
    range: &mut Range<u64>,
    read: impl Fn(Option<&LogSegment>, Range<u64>) -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    loop {
        let next = LogSegment::at_or_after(disk, shard, range.start)?;
        let (covering, end) = match &next {
            Some(segment) if segment.span.contains(&range.start) => (Some(segment), segment.span.end.min(range.end)),
            Some(segment) => (None, segment.span.start.min(range.end)),
            None => (None, range.end),
        };
        let result = read(covering, range.start..end);
        if disk.first_key(key::log_segments_from(shard, range.start))? == next.as_ref().map(LogSegment::key) {
            range.start = end;
            return result;
        }
    }
}

/// Returns the first sealed records in `range`, wherever they are: at least one if there is any, and no more than about
/// `max_bytes`.
pub(crate) fn read(
    disk: &RecordDatabase,
    shard: ShardId,
    mut range: Range<u64>,
    max_bytes: usize,
) -> Result<SealedRecords, StorageError> {
    let mut records = SealedRecords::new();
    while records.is_empty() && !range.is_empty() {
        records = read_first_part(disk, shard, &mut range, |segment, part| {
            let mut old =
                segment.map(|segment| segment.read(disk, part.clone(), max_bytes)).transpose()?.unwrap_or_default();
            let end = old.last_key_value().map_or(part.end, |(last, _)| last + 1);
            let recent = read_recent(disk, shard, part.start..end, max_bytes)?;
            if let Some((last, _)) = recent.last_key_value() {
                old.retain(|index, _| index < last);
            }
            old.extend(recent);
            Ok(old)
        })?;
    }
    Ok(records)
}

/// Returns the decrypted record at `index`, wherever it is.
pub(crate) fn get(
    disk: &RecordDatabase,
    shard: ShardId,
    index: u64,
    cursor: &mut SegmentCursor,
) -> Result<Option<Vec<u8>>, StorageError> {
    if let Some(plain) = disk.get(&key::log(shard, index))? {
        return Ok(Some(plain));
    }
    // A record is in its segment before it leaves sled. Only a failed read can have met a segment being replaced.
    get_in_segment(disk, shard, index, cursor).or_else(|_| {
        read(disk, shard, index..index + 1, 0)?.get(&index).map(|sealed| open(disk, shard, index, sealed)).transpose()
    })
}

pub(crate) fn get_in_segment(
    disk: &RecordDatabase,
    shard: ShardId,
    index: u64,
    cursor: &mut SegmentCursor,
) -> Result<Option<Vec<u8>>, StorageError> {
    let (segment, file) = match cursor.0.take() {
        Some((segment, file)) if segment.shard == shard && segment.has(index) => (segment, file),
        _ => {
            let next = LogSegment::at_or_after(disk, shard, index)?;
            let Some(segment) = next.filter(|segment| segment.has(index)) else { return Ok(None) };
            let file = disk.segment_files.open(shard, segment.name.id)?;
            (segment, file)
        }
    };
    let sealed = read_record(file.as_ref(), segment.count_before(index)).unwrap_or_default();
    let plain = open(disk, shard, index, &sealed)?;
    cursor.0 = Some((segment, file));
    Ok(Some(plain))
}

pub(crate) fn open(disk: &RecordDatabase, shard: ShardId, index: u64, sealed: &[u8]) -> Result<Vec<u8>, StorageError> {
    let key = key::log(shard, index);
    if sealed.is_empty()
        && let Some(segment) = LogSegment::at_or_after(disk, shard, index)?.filter(|next| next.span.contains(&index))
    {
        return Err(corrupt(&key, format!("{}{LOST_FILE}", disk.segment_files.path(shard, segment.name.id).display())));
    }
    disk.open_value(&key, sealed)
}

/// Returns the indexes in `range` that have a record, in order, without reading a file.
pub(crate) fn indexes(disk: &RecordDatabase, shard: ShardId, mut range: Range<u64>) -> Result<Vec<u64>, StorageError> {
    let mut all = Vec::new();
    while !range.is_empty() {
        all.extend(read_first_part(disk, shard, &mut range, |segment, part| {
            let mut indexes: Vec<u64> = segment.iter().flat_map(|segment| segment.indexes(part.clone())).collect();
            for stored in disk.raw_range(key::log_range(shard, part)) {
                indexes.extend(key::log_index(&stored?.0));
            }
            indexes.sort_unstable();
            indexes.dedup();
            Ok(indexes)
        })?);
    }
    Ok(all)
}
