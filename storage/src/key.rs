//! Keys of records in sled: one tree, keys `shard u16 | space u8 | rest`. Numbers are big-endian, which keeps their
//! order.

use std::ops::Range;

use chat::ids::ShardId;

/// Shard number of the engine's own records. No shard can have it.
pub(crate) const ENGINE: ShardId = ShardId(u16::MAX);

const _: () = assert!(chat::limits::SHARDS_MAX < u16::MAX);

/// Kinds of records. The numbers are stored and never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum KeySpace {
    /// Named records: vote, markers, identity.
    Meta = 1,
    /// Log records by index.
    Log = 2,
    /// State records with plain keys, by generation and the state machine's key.
    State = 3,
    /// Chunks of a copy of the state by generation and number.
    Snapshot = 4,
    /// State records with encrypted keys, by generation, bucket and a keyed hash of the state machine's key
    /// ([`crate::memory`]).
    HashedState = 5,
    /// The first key of each bucket, by generation and bucket.
    Bucket = 6,
    /// Descriptions of log segments, by last index, first index and [`SegmentName`] ([`crate::history`]).
    LogSegment = 7,
    /// Descriptions of state segments, by generation, number and [`SegmentName`].
    StateSegment = 8,
}

/// Key spaces of state records.
pub(crate) const STATE_SPACES: [KeySpace; 4] =
    [KeySpace::State, KeySpace::HashedState, KeySpace::Bucket, KeySpace::StateSegment];

impl KeySpace {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Meta | Self::LogSegment => "meta",
            Self::Log => "log",
            Self::State | Self::HashedState | Self::Bucket | Self::StateSegment => "state",
            Self::Snapshot => "snapshot",
        }
    }

    fn from_number(number: u8) -> Option<Self> {
        let all = [
            Self::Meta,
            Self::Log,
            Self::State,
            Self::Snapshot,
            Self::HashedState,
            Self::Bucket,
            Self::LogSegment,
            Self::StateSegment,
        ];
        all.into_iter().find(|space| *space as u8 == number)
    }
}

/// Names of the meta records.
pub(crate) mod meta {
    pub(crate) const IDENTITY: &str = "identity";
    pub(crate) const VOTE: &str = "vote";
    pub(crate) const VOTE_FLOOR: &str = "vote-floor";
    pub(crate) const COMMITTED: &str = "committed";
    pub(crate) const PURGED: &str = "purged";
    pub(crate) const APPLIED: &str = "applied";
    pub(crate) const INSTALLING: &str = "installing";
    pub(crate) const LEAVING: &str = "leaving";
    pub(crate) const WAL: &str = "wal";
    pub(crate) const SYNCED: &str = "synced";
    pub(crate) const LIVE: &str = "live";
    pub(crate) const SHARDS: &str = "shards";
    pub(crate) const FRESH: &str = "fresh";
    pub(crate) const PEERS: &str = "peers";
}

const HEAD: usize = 3;

fn head(shard: ShardId, space: KeySpace, rest: usize) -> Vec<u8> {
    let mut key = Vec::with_capacity(HEAD + rest);
    key.extend_from_slice(&shard.0.to_be_bytes());
    key.push(space as u8);
    key
}

fn with(shard: ShardId, space: KeySpace, rest: &[&[u8]]) -> Vec<u8> {
    let mut key = head(shard, space, rest.iter().map(|part| part.len()).sum());
    for part in rest {
        key.extend_from_slice(part);
    }
    key
}

pub(crate) fn named(shard: ShardId, name: &str) -> Vec<u8> {
    with(shard, KeySpace::Meta, &[name.as_bytes()])
}

pub(crate) fn log(shard: ShardId, index: u64) -> Vec<u8> {
    with(shard, KeySpace::Log, &[&index.to_be_bytes()])
}

/// Keys of log records with index `from..to`.
pub(crate) fn log_range(shard: ShardId, range: Range<u64>) -> Range<Vec<u8>> {
    log(shard, range.start)..log(shard, range.end)
}

/// The index in a log record's key.
pub(crate) fn log_index(key: &[u8]) -> Option<u64> {
    key.get(HEAD..)?.try_into().ok().map(u64::from_be_bytes)
}

pub(crate) fn state(shard: ShardId, generation: u32, key: &[u8]) -> Vec<u8> {
    with(shard, KeySpace::State, &[&generation.to_be_bytes(), key])
}

/// Returns the state machine's key from the key of a record in [`KeySpace::State`].
pub(crate) fn state_key(key: &[u8]) -> &[u8] {
    key.get(HEAD + 4..).unwrap_or_default()
}

/// The key of a record in [`KeySpace::HashedState`].
pub(crate) fn hashed_state(shard: ShardId, generation: u32, bucket: u32, hash: &[u8; 16]) -> Vec<u8> {
    with(shard, KeySpace::HashedState, &[&generation.to_be_bytes(), &bucket.to_be_bytes(), hash])
}

/// Keys of all state records of a bucket.
pub(crate) fn bucket_range(shard: ShardId, generation: u32, bucket: u32) -> Range<Vec<u8>> {
    let start = with(shard, KeySpace::HashedState, &[&generation.to_be_bytes(), &bucket.to_be_bytes()]);
    let end = match bucket.checked_add(1) {
        Some(next) => with(shard, KeySpace::HashedState, &[&generation.to_be_bytes(), &next.to_be_bytes()]),
        None => after_generation(shard, KeySpace::HashedState, generation),
    };
    start..end
}

/// The key of the record that holds a bucket's first key.
pub(crate) fn bucket(shard: ShardId, generation: u32, bucket: u32) -> Vec<u8> {
    with(shard, KeySpace::Bucket, &[&generation.to_be_bytes(), &bucket.to_be_bytes()])
}

/// Returns the bucket from a key in [`KeySpace::Bucket`].
pub(crate) fn bucket_of(key: &[u8]) -> Option<u32> {
    key.get(HEAD + 4..)?.try_into().ok().map(u32::from_be_bytes)
}

/// The file of a segment. It is the end of the key, so a damaged value cannot make the file look like a leftover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentName {
    pub(crate) id: u128,
    pub(crate) bytes: u64,
}

impl SegmentName {
    fn to_bytes(self) -> Vec<u8> {
        [&self.id.to_be_bytes()[..], &self.bytes.to_be_bytes()].concat()
    }

    pub(crate) fn in_key(key: &[u8]) -> Option<Self> {
        let (rest, bytes) = key.split_last_chunk()?;
        Some(Self { id: u128::from_be_bytes(*rest.last_chunk()?), bytes: u64::from_be_bytes(*bytes) })
    }
}

pub(crate) fn log_segment(shard: ShardId, span: &Range<u64>, name: SegmentName) -> Vec<u8> {
    with(shard, KeySpace::LogSegment, &[&(span.end - 1).to_be_bytes(), &span.start.to_be_bytes(), &name.to_bytes()])
}

/// Keys of the log segments that end at `index` or later.
pub(crate) fn log_segments_from(shard: ShardId, index: u64) -> Range<Vec<u8>> {
    with(shard, KeySpace::LogSegment, &[&index.to_be_bytes()])..after_space(shard, KeySpace::LogSegment)
}

/// Returns the indexes that a log segment covers.
pub(crate) fn span_of(key: &[u8]) -> Option<Range<u64>> {
    let (last, rest) = key.get(HEAD..)?.split_first_chunk()?;
    Some(u64::from_be_bytes(*rest.first_chunk()?)..u64::from_be_bytes(*last).checked_add(1)?)
}

pub(crate) fn state_segment(shard: ShardId, generation: u32, number: u64, name: SegmentName) -> Vec<u8> {
    with(shard, KeySpace::StateSegment, &[&generation.to_be_bytes(), &number.to_be_bytes(), &name.to_bytes()])
}

pub(crate) fn chunk(shard: ShardId, generation: u32, number: u32) -> Vec<u8> {
    with(shard, KeySpace::Snapshot, &[&generation.to_be_bytes(), &number.to_be_bytes()])
}

/// The common prefix of all keys of a generation in `space`.
pub(crate) fn generation(shard: ShardId, space: KeySpace, generation: u32) -> Vec<u8> {
    with(shard, space, &[&generation.to_be_bytes()])
}

/// The first key after all keys of a generation in `space`.
pub(crate) fn after_generation(shard: ShardId, space: KeySpace, generation: u32) -> Vec<u8> {
    match generation.checked_add(1) {
        Some(next) => self::generation(shard, space, next),
        None => after_space(shard, space),
    }
}

/// All keys of a generation in `space`.
pub(crate) fn generation_range(shard: ShardId, space: KeySpace, generation: u32) -> Range<Vec<u8>> {
    self::generation(shard, space, generation)..after_generation(shard, space, generation)
}

/// All keys in `space`.
pub(crate) fn space_range(shard: ShardId, space: KeySpace) -> Range<Vec<u8>> {
    head(shard, space, 0)..after_space(shard, space)
}

fn after_space(shard: ShardId, space: KeySpace) -> Vec<u8> {
    let mut key = head(shard, space, 0);
    key[HEAD - 1] += 1;
    key
}

/// The lower bound of the keys of `shard`.
pub(crate) fn shard_start(shard: ShardId) -> Vec<u8> {
    shard.0.to_be_bytes().to_vec()
}

/// The first key greater than every key that begins with `prefix`, if there is one.
pub(crate) fn after_prefix(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte != u8::MAX)?;
    let mut after = prefix[..=last].to_vec();
    after[last] += 1;
    Some(after)
}

/// The generation in the key of a state record or a snapshot chunk.
pub(crate) fn generation_of(key: &[u8]) -> Option<u32> {
    key.get(HEAD..HEAD + 4)?.try_into().ok().map(u32::from_be_bytes)
}

pub(crate) fn shard_of(key: &[u8]) -> Option<ShardId> {
    key.get(..2)?.try_into().ok().map(|bytes| ShardId(u16::from_be_bytes(bytes)))
}

pub(crate) fn space_of(key: &[u8]) -> Option<KeySpace> {
    key.get(2).copied().and_then(KeySpace::from_number)
}

/// Formats the rest of a key for an error message.
pub(crate) fn display(key: &[u8]) -> String {
    let rest = key.get(HEAD..).unwrap_or_default();
    match space_of(key) {
        Some(KeySpace::Meta) => String::from_utf8_lossy(rest).into_owned(),
        Some(KeySpace::Log) => log_index(key).map_or_else(|| hex(rest), |index| index.to_string()),
        _ => hex(rest),
    }
}

/// Lower-case hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_sort_by_shard_then_space_then_number() {
        let keys = [
            named(ShardId(1), meta::APPLIED),
            log(ShardId(1), 9),
            log(ShardId(1), 256),
            state(ShardId(1), 1, b"z"),
            state(ShardId(1), 2, b"a"),
            chunk(ShardId(1), 1, 3),
            named(ShardId(256), meta::VOTE),
            named(ENGINE, meta::IDENTITY),
        ];
        assert!(keys.is_sorted());
        assert_eq!(log_index(&keys[2]), Some(256));
        assert_eq!((shard_of(&keys[6]), space_of(&keys[5])), (Some(ShardId(256)), Some(KeySpace::Snapshot)));
        assert_eq!((generation_of(&keys[4]), state_key(&keys[4])), (Some(2), &b"a"[..]));
    }

    #[test]
    fn the_end_of_a_prefix_is_the_next_one() {
        assert_eq!(after_prefix(b"ab"), Some(b"ac".to_vec()));
        assert_eq!(after_prefix(&[1, 255, 255]), Some(vec![2]));
        assert_eq!((after_prefix(&[]), after_prefix(&[255])), (None, None));
        let range = generation_range(ShardId(1), KeySpace::State, u32::MAX);
        assert!(range.contains(&state(ShardId(1), u32::MAX, &[255; 9])));
        assert!(!range.contains(&chunk(ShardId(1), 0, 0)));
    }

    #[test]
    fn errors_name_keys_in_words() {
        assert_eq!(display(&named(ShardId(1), meta::VOTE)), "vote");
        assert_eq!(display(&log(ShardId(1), 77)), "77");
        assert_eq!(display(&state(ShardId(1), 1, b"a")), "0000000161");
    }
}
