//! The keys under which the records of a shard's state are stored in sled.
//!
//! The state machine's keys contain names of users and show their conversations, and sled stores its keys in plain. So
//! a record is stored under a keyed hash of its key, and the key is sealed together with the value. Neighbours share a
//! bucket, whose number comes first. The first key of each bucket is sealed in a record of its own, and in memory here.
//! A range of keys is read bucket by bucket: each is decrypted as a whole and sorted (ADR 93).
//!
//! Older records have plain keys. After [`crate::Engine::upgrade`] they are encrypted in batches, from the first
//! key on. `plain_from` is the first one that is left.
//!
//! Below the records in sled lie the segments of old history ([`crate::history`]).
//!
//! **Invariant:** only the storage thread changes a layout in use. It holds the lock until sled has the change, too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use chat::state::history::is_history;

use crate::disk::{RecordDatabase, Write, corrupt};
use crate::error::{StorageError, WriterError};
use crate::history::{Change, StateSegment};
use crate::key::{self, KeySpace};
use crate::limits::{BUCKET_FILL, BUCKET_MIN_RECORDS, BUCKET_RECORDS, BUCKET_WRITES, KEY_ENCRYPTION_BATCH};

pub(crate) type Memtable = BTreeMap<Bytes, Option<Bytes>>;
pub(crate) type StatePair = (Bytes, Bytes);

/// Marks a tombstone in the length of its key.
const TOMBSTONE: u16 = 1 << 15;

pub(crate) struct StateLayout {
    shard: ShardId,
    generation: u32,
    /// By the first key of each bucket. There is always a bucket with the empty key.
    buckets: BTreeMap<Bytes, Bucket>,
    next_number: u32,
    /// Records with this key or a later one have plain keys.
    plain_from: Option<Bytes>,
    /// Set if the first key of a bucket is unknown. Then nothing can be read until the state is rebuilt.
    damaged: Option<StorageError>,
    /// First keys that were damaged and have been restored. The next checkpoint writes them: if they went through the
    /// write-ahead log, a replay could restore one after its bucket is gone.
    repairs: Vec<Write>,
    /// Newest first.
    pub(crate) segments: Vec<Arc<StateSegment>>,
    /// At least the number of history records in sled.
    pub(crate) history_writes: usize,
    /// While records move into a segment: the keys that were written since that began. They stay in sled.
    pub(crate) written_while_moving: Option<BTreeSet<Bytes>>,
}

#[derive(Default)]
struct Bucket {
    number: u32,
    /// Writes since its records were counted last.
    writes: u32,
}

impl StateLayout {
    /// Returns the layout of a generation without records.
    pub(crate) fn empty(shard: ShardId, generation: u32, encrypts_keys: bool) -> Self {
        Self {
            shard,
            generation,
            buckets: [(Bytes::new(), Bucket::default())].into(),
            next_number: 1,
            plain_from: (!encrypts_keys).then(Bytes::new),
            damaged: None,
            repairs: Vec::new(),
            segments: Vec::new(),
            history_writes: usize::MAX,
            written_while_moving: None,
        }
    }

    /// Loads the layout from the database.
    pub(crate) fn load(
        disk: &RecordDatabase,
        shard: ShardId,
        generation: u32,
        encrypts_keys: bool,
    ) -> Result<Self, StorageError> {
        let mut layout = Self::empty(shard, generation, encrypts_keys);
        for record_key in disk.keys(key::generation_range(shard, KeySpace::Bucket, generation), usize::MAX)? {
            let number =
                key::bucket_of(&record_key).ok_or_else(|| corrupt(&record_key, "the key has no bucket".to_owned()))?;
            layout.next_number = layout.next_number.max(number + 1);
            let first_key = match disk.get(&record_key) {
                Ok(Some(begin)) => Bytes::from(begin),
                Ok(None) => continue,
                Err(error) if error.damage().is_some() => match layout.read_bucket(disk, number) {
                    // The first record has the key, unless the bucket is damaged, too.
                    Ok(pairs) => {
                        let Some((first, _)) = pairs.into_iter().next() else {
                            layout.repairs.push(Write::remove(record_key));
                            continue;
                        };
                        layout.repairs.push(disk.seal(record_key, &first));
                        first
                    }
                    Err(_) => {
                        layout.damaged = Some(error);
                        continue;
                    }
                },
                Err(error) => return Err(error),
            };
            layout.buckets.insert(first_key, Bucket { number, writes: 0 });
        }
        match StateSegment::open_all(disk, shard, generation) {
            Err(error) if error.damage().is_some() => layout.damaged = Some(error),
            segments => layout.segments = segments?,
        }
        if encrypts_keys {
            let first_plain = disk.first_key(key::generation_range(shard, KeySpace::State, generation))?;
            layout.plain_from = first_plain.map(|record_key| Bytes::copy_from_slice(key::state_key(&record_key)));
        }
        Ok(layout)
    }

    /// True if the next checkpoint must write restored first keys.
    pub(crate) fn has_repairs(&self) -> bool {
        !self.repairs.is_empty()
    }

    pub(crate) fn take_repairs(&mut self) -> Vec<Write> {
        std::mem::take(&mut self.repairs)
    }

    /// True if some records may still have plain keys.
    pub(crate) fn has_plain_keys(&self) -> bool {
        self.plain_from.is_some()
    }

    pub(crate) fn get(&self, disk: &RecordDatabase, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.find(disk, key).map_err(|error| disk.damage.report(error))
    }

    fn find(&self, disk: &RecordDatabase, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.check()?;
        let record_key = self.record_key(disk, key);
        let Some(plain) = disk.get(&record_key)? else { return self.get_in_segments(disk, key) };
        if self.has_plain_key(key) { Ok(Some(plain.into())) } else { Ok(decode_change(&record_key, plain)?.1) }
    }

    fn get_in_segments(&self, disk: &RecordDatabase, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        if self.segments.is_empty() || !is_history(key) {
            return Ok(None);
        }
        let hash = disk.hash_key(key);
        for segment in &self.segments {
            if segment.may_have(key, &hash)?
                && let Some((found, value)) = segment.changes(key).next().transpose()?
                && found == key
            {
                return Ok(value);
            }
        }
        Ok(None)
    }

    /// Removes records from sled that the newest segment has, too, and merges their buckets.
    pub(crate) fn evict(&mut self, disk: &RecordDatabase, mut keys: Vec<Bytes>) -> Result<(), WriterError> {
        keys.retain(|key| self.written_while_moving.as_ref().is_some_and(|written| !written.contains(key)));
        disk.write(keys.iter().map(|key| Write::remove(self.record_key(disk, key))).collect())?;
        let buckets: BTreeSet<Bytes> = keys.iter().map(|key| self.bucket(key).0.clone()).collect();
        buckets.iter().try_for_each(|first_key| self.balance(disk, first_key, &Memtable::new()))
    }

    /// True if the removal of this key must be stored, because a segment may have it.
    fn needs_tombstone(&self, key: &[u8]) -> bool {
        (!self.segments.is_empty() || self.written_while_moving.is_some()) && is_history(key)
    }

    /// Returns the write that stores a value, or removes it for none.
    pub(crate) fn write(&self, disk: &RecordDatabase, key: &[u8], value: Option<&Bytes>) -> Write {
        let record_key = self.record_key(disk, key);
        match value {
            None if self.needs_tombstone(key) => {
                disk.seal(record_key, &[&(TOMBSTONE | key.len() as u16).to_be_bytes()[..], key].concat())
            }
            None => Write::remove(record_key),
            Some(value) if self.has_plain_key(key) => disk.seal(record_key, value),
            Some(value) => disk.seal(record_key, &encode_pair(key, value)),
        }
    }

    /// Returns some records in sled from `from` up to `end`, in order, and the key at which to continue, or none at the end.
    pub(crate) fn read_piece(
        &self,
        disk: &RecordDatabase,
        from: &[u8],
        end: Option<&[u8]>,
    ) -> Result<(Vec<Change>, Option<Bytes>), StorageError> {
        self.find_piece(disk, from, end).map_err(|error| disk.damage.report(error))
    }

    fn find_piece(
        &self,
        disk: &RecordDatabase,
        from: &[u8],
        end: Option<&[u8]>,
    ) -> Result<(Vec<Change>, Option<Bytes>), StorageError> {
        self.check()?;
        if self.has_plain_key(from) {
            let (pairs, next) = self.read_plain(disk, from, end)?;
            return Ok((pairs.into_iter().map(|(key, value)| (key, Some(value))).collect(), next));
        }
        let mut pairs = self.read_bucket(disk, self.bucket(from).1.number)?;
        pairs.retain(|(key, _)| &key[..] >= from && end.is_none_or(|end| &key[..] < end));
        Ok((pairs, self.end_of_bucket(from).filter(|next| end.is_none_or(|end| &next[..] < end)).cloned()))
    }

    /// Returns the writes that store records in new buckets. The records must be in order.
    pub(crate) fn append(&mut self, disk: &RecordDatabase, pairs: &[StatePair]) -> Vec<Write> {
        let mut writes = Vec::with_capacity(pairs.len() + pairs.len() / BUCKET_FILL + 1);
        for neighbours in pairs.chunks(BUCKET_FILL) {
            if let Some((first, _)) = neighbours.first().filter(|(first, _)| !self.has_plain_key(first)) {
                writes.push(self.create_bucket(disk, first.clone()));
            }
            writes.extend(neighbours.iter().map(|(key, value)| self.write(disk, key, Some(value))));
        }
        writes
    }

    /// Counts writes to buckets. Returns the first keys of buckets that are due for [`StateLayout::balance`].
    pub(crate) fn count_writes<'k>(&mut self, written: impl Iterator<Item = &'k Bytes>) -> Vec<Bytes> {
        let mut due = Vec::new();
        let plain_from = self.plain_from.clone();
        for key in written.filter(|key| plain_from.as_ref().is_none_or(|from| *key < from)) {
            if is_history(key) {
                self.history_writes = self.history_writes.saturating_add(1);
                if let Some(written) = &mut self.written_while_moving {
                    written.insert(key.clone());
                }
            }
            let within = (Bound::Unbounded, Bound::Included(&key[..]));
            if let Some((first_key, bucket)) = self.buckets.range_mut::<[u8], _>(within).next_back() {
                bucket.writes += 1;
                if bucket.writes == BUCKET_WRITES {
                    due.push(first_key.clone());
                }
            }
        }
        due
    }

    /// Splits the bucket that begins with `first_key` if `incoming` makes it too full. Merges it with the one before if
    /// it is almost empty. Called before the new records are written, so that they need not move.
    pub(crate) fn balance(
        &mut self,
        disk: &RecordDatabase,
        first_key: &Bytes,
        incoming: &Memtable,
    ) -> Result<(), WriterError> {
        let Some(bucket) = self.buckets.get_mut(first_key) else { return Ok(()) };
        bucket.writes = 0;
        let number = bucket.number;
        let within =
            (Bound::Included(first_key), self.end_of_bucket(first_key).map_or(Bound::Unbounded, Bound::Excluded));
        let incoming: Vec<&Bytes> = incoming
            .range::<Bytes, _>(within)
            .filter(|(key, value)| value.is_some() || self.needs_tombstone(key))
            .map(|(key, _)| key)
            .collect();
        // Counted by their hashes, because a split decrypts the whole bucket, and busy records are replaced all the time.
        let stored = self.record_keys(disk, number);
        let is_new = |key: &[u8]| stored.binary_search(&self.hashed_key(disk, number, key)).is_err();
        let records = stored.len() + incoming.iter().filter(|key| is_new(key)).count();
        if records > BUCKET_RECORDS {
            return self.split(disk, number, &incoming);
        }
        let before = self.buckets.range::<Bytes, _>(..first_key).next_back().map(|(_, before)| before.number);
        match before {
            Some(before)
                if records < BUCKET_MIN_RECORDS && records + self.record_keys(disk, before).len() <= BUCKET_RECORDS =>
            {
                self.merge(disk, first_key, number)
            }
            _ => Ok(()),
        }
    }

    /// Encrypts a batch of plain keys. Returns false if there are none, or if a record is damaged: then the state must
    /// be repaired first.
    pub(crate) fn encrypt_some_keys(&mut self, disk: &RecordDatabase) -> Result<bool, WriterError> {
        let Some(from) = self.plain_from.clone() else { return Ok(false) };
        let pairs = match self.read_plain(disk, &from, None) {
            Ok((pairs, _)) => pairs,
            Err(error) => {
                tracing::warn!(event = "keys_stay", shard = %self.shard, %error, "cannot encrypt the keys of the state: a record is damaged");
                return Ok(false);
            }
        };
        self.plain_from = pairs.last().map(|(last, _)| [&last[..], &[0]].concat().into());
        let mut writes = self.append(disk, &pairs);
        writes.extend(pairs.iter().map(|(key, _)| Write::remove(self.plain_key(key))));
        disk.write_atomically(writes)?;
        Ok(self.has_plain_keys())
    }

    fn split(&mut self, disk: &RecordDatabase, number: u32, incoming: &[&Bytes]) -> Result<(), WriterError> {
        // Damaged records stay in their bucket until the state is repaired.
        let Ok(pairs) = self.read_bucket(disk, number) else { return Ok(()) };
        let split_keys = find_splits(&pairs, incoming);
        let Some(first) = split_keys.first() else { return Ok(()) };
        let moved = &pairs[pairs.partition_point(|(key, _)| key < first)..];
        let mut writes: Vec<_> =
            moved.iter().map(|(key, _)| Write::remove(self.hashed_key(disk, number, key))).collect();
        writes.extend(split_keys.into_iter().map(|first_key| self.create_bucket(disk, first_key)));
        writes.extend(moved.iter().map(|(key, value)| self.write(disk, key, value.as_ref())));
        disk.write_atomically(writes)
    }

    fn merge(&mut self, disk: &RecordDatabase, first_key: &Bytes, number: u32) -> Result<(), WriterError> {
        let Ok(pairs) = self.read_bucket(disk, number) else { return Ok(()) };
        self.buckets.remove(first_key);
        let mut writes = vec![Write::remove(key::bucket(self.shard, self.generation, number))];
        for (key, value) in &pairs {
            writes.push(Write::remove(self.hashed_key(disk, number, key)));
            writes.push(self.write(disk, key, value.as_ref()));
        }
        disk.write_atomically(writes)
    }

    fn create_bucket(&mut self, disk: &RecordDatabase, first_key: Bytes) -> Write {
        let number = self.next_number;
        self.next_number += 1;
        let write = disk.seal(key::bucket(self.shard, self.generation, number), &first_key);
        self.buckets.insert(first_key, Bucket { number, writes: 0 });
        write
    }

    fn check(&self) -> Result<(), StorageError> {
        self.damaged.clone().map_or(Ok(()), Err)
    }

    fn has_plain_key(&self, key: &[u8]) -> bool {
        self.plain_from.as_ref().is_some_and(|from| key >= &from[..])
    }

    fn plain_key(&self, key: &[u8]) -> Vec<u8> {
        key::state(self.shard, self.generation, key)
    }

    fn record_key(&self, disk: &RecordDatabase, key: &[u8]) -> Vec<u8> {
        if self.has_plain_key(key) {
            self.plain_key(key)
        } else {
            self.hashed_key(disk, self.bucket(key).1.number, key)
        }
    }

    fn hashed_key(&self, disk: &RecordDatabase, number: u32, key: &[u8]) -> Vec<u8> {
        key::hashed_state(self.shard, self.generation, number, &disk.hash_key(key))
    }

    fn bucket(&self, key: &[u8]) -> (&Bytes, &Bucket) {
        let within = (Bound::Unbounded, Bound::Included(key));
        self.buckets.range::<[u8], _>(within).next_back().expect("one begins with the empty key")
    }

    /// Returns the first key behind the bucket of `key`, or none for the last bucket.
    fn end_of_bucket(&self, key: &[u8]) -> Option<&Bytes> {
        let later = self.buckets.range::<[u8], _>((Bound::Excluded(key), Bound::Unbounded)).next();
        later.map(|(first_key, _)| first_key).or(self.plain_from.as_ref())
    }

    /// Returns the keys in sled of a bucket's records, in order.
    fn record_keys(&self, disk: &RecordDatabase, number: u32) -> Vec<Vec<u8>> {
        disk.keys(key::bucket_range(self.shard, self.generation, number), usize::MAX).unwrap_or_default()
    }

    /// Returns all records of a bucket, in order.
    fn read_bucket(&self, disk: &RecordDatabase, number: u32) -> Result<Vec<Change>, StorageError> {
        let records = disk.range(key::bucket_range(self.shard, self.generation, number));
        let pairs = records.map(|record| record.and_then(|(record_key, plain)| decode_change(&record_key, plain)));
        let mut pairs = pairs.collect::<Result<Vec<_>, _>>()?;
        pairs.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        Ok(pairs)
    }

    fn read_plain(
        &self,
        disk: &RecordDatabase,
        from: &[u8],
        end: Option<&[u8]>,
    ) -> Result<(Vec<StatePair>, Option<Bytes>), StorageError> {
        let end = match end {
            Some(end) => self.plain_key(end),
            None => key::after_generation(self.shard, KeySpace::State, self.generation),
        };
        let records = disk.range(self.plain_key(from)..end).take(KEY_ENCRYPTION_BATCH);
        let pair = |(record_key, plain): (Vec<u8>, Vec<u8>)| {
            (Bytes::copy_from_slice(key::state_key(&record_key)), plain.into())
        };
        let pairs = records.map(|record| record.map(pair)).collect::<Result<Vec<StatePair>, _>>()?;
        let next = pairs.last().filter(|_| pairs.len() == KEY_ENCRYPTION_BATCH);
        let next = next.map(|(last, _)| [&last[..], &[0]].concat().into());
        Ok((pairs, next))
    }
}

/// Returns the first keys of new buckets for the existing and the incoming keys. The buckets are full, and as few
/// records as possible move. New keys often are neighbours that others will follow, so a bucket ends with them.
fn find_splits(existing: &[Change], incoming: &[&Bytes]) -> Vec<Bytes> {
    let old = existing.iter().map(|(key, _)| (key, false));
    let new = incoming.iter().filter(|key| existing.binary_search_by(|(old, _)| old.cmp(key)).is_err());
    let mut all: Vec<(&Bytes, bool)> = old.chain(new.map(|key| (*key, true))).collect();
    let mut split_keys = Vec::new();
    if all.len() <= BUCKET_RECORDS {
        return split_keys;
    }
    all.sort_unstable();
    // Records in the current bucket, and the number of new ones at its end.
    let mut records = 0;
    let mut new_ones = 0;
    for (key, is_new) in all {
        let is_full = records >= if is_new { BUCKET_FILL } else { BUCKET_RECORDS };
        if is_full || (!is_new && new_ones >= BUCKET_MIN_RECORDS) {
            split_keys.push(key.clone());
            records = 0;
        }
        records += 1;
        new_ones = if is_new { new_ones + 1 } else { 0 };
    }
    split_keys
}

/// Encodes a key and its value, which are sealed together. The length of the key comes first.
pub(crate) fn encode_pair(key: &[u8], value: &[u8]) -> Vec<u8> {
    let length = u16::try_from(key.len()).expect("keys of the state are far below 64 KiB");
    [&length.to_be_bytes()[..], key, value].concat()
}

fn decode_change(record_key: &[u8], plain: Vec<u8>) -> Result<Change, StorageError> {
    let plain = Bytes::from(plain);
    match plain.first_chunk().map(|length| u16::from_be_bytes(*length)) {
        Some(TOMBSTONE..) => Ok((plain.slice(2..), None)),
        Some(length) if 2 + usize::from(length) <= plain.len() => {
            let split = 2 + usize::from(length);
            Ok((plain.slice(2..split), Some(plain.slice(split..))))
        }
        _ => Err(corrupt(record_key, "the value contains no key".to_owned())),
    }
}

#[cfg(test)]
#[path = "layout_tests.rs"]
mod tests;
