use std::collections::BTreeMap;
use std::fs;

use super::*;
use crate::damage_tests::{create_in_format, options};
use crate::{AppliedPosition, DirectoryFormat, Engine, StateStore};

const SHARD: ShardId = ShardId(2);

/// A pseudo-random sequence (xorshift) that is always the same.
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % end
    }
}

fn key_of(number: u64) -> Bytes {
    format!("{}/alice:bob/{}", ["x", "y", "zz"][number as usize % 3], number / 3).into()
}

fn records(engine: &Engine, space: KeySpace) -> usize {
    engine.shared().disk.raw().range(key::space_range(SHARD, space)).count()
}

/// Encrypts all plain keys, one batch for each round of the storage thread.
fn encrypt_all_keys(state: &StateStore) {
    while state.0.has_plain_keys() {
        state.apply([], state.applied()).unwrap();
        state.checkpoint().unwrap();
    }
}

fn compare(state: &StateStore, model: &BTreeMap<Bytes, Bytes>, numbers: &mut Numbers) {
    let all: Vec<_> = model.iter().map(|(key, value)| (key.clone(), value.clone())).collect();
    assert_eq!(state.scan(b"", None, usize::MAX).unwrap(), all);
    for _ in 0..20 {
        let after = key_of(numbers.below(3_000));
        let limit = numbers.below(90) as usize;
        assert_eq!(state.get(&after).unwrap(), model.get(&after).cloned());
        let within = |pair: &&(Bytes, Bytes)| pair.0.starts_with(b"y/") && pair.0 > after;
        let expected: Vec<_> = all.iter().filter(within).take(limit).cloned().collect();
        let after = if after.starts_with(b"x") { None } else { Some(&after[..]) };
        assert_eq!(state.scan(b"y/", after, limit).unwrap(), expected, "{after:?} {limit}");
    }
}

#[test]
fn a_state_is_the_same_however_its_records_lie() {
    for (seed, hides) in [(1, true), (2, false), (3, false)] {
        let dir = tempfile::tempdir().unwrap();
        let mut numbers = Numbers(seed);
        let format = if hides { DirectoryFormat::EncryptedKeys } else { DirectoryFormat::PlainKeys };
        create_in_format(dir.path(), format);
        let mut model = BTreeMap::new();
        let mut digests = Vec::new();
        for round in 0..8 {
            let engine = Engine::open(options(dir.path())).unwrap();
            let state = engine.state(SHARD).unwrap();
            compare(&state, &model, &mut numbers);
            if round == 3 {
                engine.upgrade(DirectoryFormat::NEWEST).unwrap();
            }
            for _ in 0..4 {
                let changes = numbers.below(600);
                // The later the round, the more keys are removed.
                let writes: Vec<_> = (0..changes)
                    .map(|_| {
                        (key_of(numbers.below(3_000)), (numbers.below(8) >= round).then(|| key_of(numbers.below(9))))
                    })
                    .collect();
                for (key, value) in writes.clone() {
                    match value {
                        Some(value) => drop(model.insert(key, value)),
                        None => drop(model.remove(&key)),
                    }
                }
                state.apply(writes, AppliedPosition::default()).unwrap();
                state.checkpoint().unwrap();
                compare(&state, &model, &mut numbers);
            }
            digests.push(state.digest().unwrap().digest);
            if round > 3 {
                encrypt_all_keys(&state);
                assert_eq!(
                    (records(&engine, KeySpace::State), records(&engine, KeySpace::HashedState)),
                    (0, model.len())
                );
                assert_eq!(state.digest().unwrap().digest, *digests.last().unwrap());
            }
        }
    }
}

#[test]
fn buckets_are_neither_crowded_nor_left_behind() {
    let dir = tempfile::tempdir().unwrap();
    Engine::create(&options(dir.path())).unwrap();
    let engine = Engine::open(options(dir.path())).unwrap();
    let state = engine.state(SHARD).unwrap();
    let write = |value: Option<&'static str>| {
        for from in (0..6_000).step_by(50) {
            let writes = (from..from + 50).map(|number| (key_of(number), value.map(Bytes::from)));
            state.apply(writes, AppliedPosition::default()).unwrap();
            state.checkpoint().unwrap();
        }
    };
    write(Some("value"));
    let buckets = records(&engine, KeySpace::Bucket);
    assert!(
        (6_000 / (BUCKET_RECORDS + BUCKET_WRITES as usize)..6_000 / BUCKET_MIN_RECORDS).contains(&buckets),
        "{buckets}"
    );
    write(None);
    write(None);
    assert_eq!(records(&engine, KeySpace::HashedState), 0);
    assert!(records(&engine, KeySpace::Bucket) < 10, "{} of {buckets}", records(&engine, KeySpace::Bucket));
}

#[test]
fn no_user_is_named_in_any_file() {
    let dir = tempfile::tempdir().unwrap();
    Engine::create(&options(dir.path())).unwrap();
    let engine = Engine::open(options(dir.path())).unwrap();
    let state = engine.state(SHARD).unwrap();
    state.apply((0..500).map(|number| (key_of(number), Some(key_of(number)))), AppliedPosition::default()).unwrap();
    state.checkpoint().unwrap();
    // Staged records go through the write-ahead log.
    state.install(&mut state.snapshot()).unwrap();
    assert_eq!(state.scan(b"", None, usize::MAX).unwrap().len(), 500);
    drop(state);
    engine.close();
    let mut waiting = vec![dir.path().to_owned()];
    while let Some(path) = waiting.pop() {
        if path.is_dir() {
            waiting.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else {
            assert!(!fs::read(&path).unwrap().windows(5).any(|part| part == b"alice"), "{}", path.display());
        }
    }
}

#[test]
fn where_a_bucket_begins_is_found_again_or_the_state_says_that_it_is_damaged() {
    let dir = tempfile::tempdir().unwrap();
    Engine::create(&options(dir.path())).unwrap();
    let fill = |engine: &Engine| {
        let state = engine.state(SHARD).unwrap();
        state.apply((0..500).map(|number| (key_of(number), Some(key_of(number)))), AppliedPosition::default()).unwrap();
        state.install(&mut state.snapshot()).unwrap();
        state.scan(b"", None, usize::MAX).unwrap()
    };
    let flip_bit = |engine: &Engine, range: std::ops::Range<Vec<u8>>| {
        let db = engine.shared().disk.raw();
        let (record_key, value) = db.range(range).next().unwrap().unwrap();
        let mut value = value.to_vec();
        *value.last_mut().unwrap() ^= 1;
        db.insert(record_key, value).unwrap();
    };
    let engine = Engine::open(options(dir.path())).unwrap();
    let all = fill(&engine);
    flip_bit(&engine, key::space_range(SHARD, KeySpace::Bucket));
    engine.close();
    for _ in 0..2 {
        let engine = Engine::open(options(dir.path())).unwrap();
        let state = engine.state(SHARD).unwrap();
        assert_eq!(state.scan(b"", None, usize::MAX).unwrap(), all);
        state.checkpoint().unwrap();
        assert!(engine.scrub(Some(SHARD), None, u64::MAX).unwrap().damaged.is_empty(), "it was written again");
    }
    let engine = Engine::open(options(dir.path())).unwrap();
    [KeySpace::Bucket, KeySpace::HashedState]
        .into_iter()
        .for_each(|space| flip_bit(&engine, key::space_range(SHARD, space)));
    engine.close();
    let engine = Engine::open(options(dir.path())).unwrap();
    let state = engine.state(SHARD).unwrap();
    let refused = [state.get(&all[400].0).err(), state.scan(b"", None, 1).err(), state.digest().err()];
    assert!(refused.iter().flatten().filter(|error| error.damage() == Some(crate::Damage::State)).count() == 3);
}

#[test]
fn new_records_go_where_they_stay_and_move_few_others() {
    let keys =
        |name: &str, count: usize| -> Vec<Bytes> { (0..count).map(|at| format!("{name}{at:03}").into()).collect() };
    let pairs = |keys: Vec<Bytes>| -> Vec<Change> { keys.into_iter().map(|key| (key, None)).collect() };
    let splits = |existing: &[Change], incoming: &[Bytes]| find_splits(existing, &incoming.iter().collect::<Vec<_>>());
    let first = |name: &str| Bytes::from(format!("{name}000"));
    // Keys behind all existing ones move nothing, whatever their number.
    let existing = pairs(keys("a", BUCKET_FILL));
    assert!(splits(&existing, &keys("b", BUCKET_RECORDS - BUCKET_FILL)).is_empty());
    assert_eq!(splits(&existing, &keys("b", BUCKET_FILL)), [first("b")]);
    assert_eq!(splits(&existing, &keys("b", BUCKET_FILL * 2 + 1)).len(), 3);
    // The records behind the new keys move once, so that later keys can fill the end of their bucket.
    let existing = pairs([keys("a", BUCKET_FILL), keys("c", BUCKET_MIN_RECORDS)].concat());
    assert_eq!(splits(&existing, &keys("b", BUCKET_MIN_RECORDS)), [first("b"), first("c")]);
    // Overwritten keys do not count twice.
    assert!(splits(&existing, &keys("a", BUCKET_FILL)).is_empty());
}
