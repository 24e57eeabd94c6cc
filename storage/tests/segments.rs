//! Old history in segments reads as it did in sled: while it moves, after a restart, in a copy, and after a repair.

#![allow(clippy::unwrap_used, reason = "helpers of tests are test code too")]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use proptest::prelude::*;
use storage::damage::{Database, is_released};
use storage::{
    Damage, DirectoryFormat, Engine, LogPayload, LogRecord, SegmentCursor, SegmentSizes, SnapshotChunk, SnapshotSource,
    StateStore,
};

use crate::support::{append, applied, create, history_key, open, options, position, record, records};

const SHARD: ShardId = ShardId(1);
const SMALL: SegmentSizes = SegmentSizes { log_bytes: 8 * 1024, state_records: 16 };
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

fn seal(state: &StateStore, now_ms: u64) {
    state.checkpoint().unwrap();
    while state.seal_history(SMALL, now_ms).unwrap() {}
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir.join("history/0001")).into_iter().flatten();
    entries.map(|entry| entry.unwrap().path()).collect()
}

fn file_bytes(dir: &Path) -> u64 {
    files(dir).iter().map(|file| file.metadata().unwrap().len()).sum()
}

fn wait_until_released(dir: &Path) {
    while !is_released(dir) {
        std::thread::yield_now();
    }
}

/// Purged log records, and events of one conversation.
fn fill(engine: &Engine, entries: u64, events: u64) -> StateStore {
    let log = engine.log(SHARD).unwrap();
    append(&log, records(1, 0..entries)).unwrap();
    let state = engine.state(SHARD).unwrap();
    state
        .apply((0..events).map(|seq| (history_key(0, seq), Some(vec![7; 100].into()))), applied(1, entries - 1))
        .unwrap();
    log.purge(position(1, entries - 1)).unwrap();
    seal(&state, 0);
    state
}

fn scrub(engine: &Engine) -> Vec<Damage> {
    scrub_errors(engine).iter().map(|error| error.damage().unwrap()).collect()
}

fn scrub_errors(engine: &Engine) -> Vec<storage::StorageError> {
    let mut damaged = Vec::new();
    let mut cursor = None;
    loop {
        let piece = engine.scrub(Some(SHARD), cursor.as_ref(), 3_000).unwrap();
        damaged.extend(piece.damaged);
        cursor = piece.next;
        if cursor.is_none() {
            return damaged;
        }
    }
}

/// Keys in two spaces of history and three others.
fn any_key() -> impl Strategy<Value = Bytes> {
    let spaces = prop::sample::select(vec![1, 8, 9, 9, 9, 16, 255]);
    (spaces, 0..3u8, 0..40u8).prop_map(|(space, conversation, seq)| vec![1, b'a', space, 1, conversation, seq].into())
}

fn any_writes() -> impl Strategy<Value = Vec<(Bytes, Option<Bytes>)>> {
    let value = (any::<u8>(), 0..900usize).prop_map(|(byte, len)| Bytes::from(vec![byte; len]));
    prop::collection::vec((any_key(), prop::option::weighted(0.7, value)), 1..90)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn the_state_equals_a_map_while_its_history_moves(steps in prop::collection::vec((any_writes(), any_key()), 40)) {
        let dir = tempfile::tempdir().unwrap();
        fill(&create(dir.path()), 1, 0);
        let mut model = BTreeMap::new();
        for (day, steps) in (0..).step_by(3).zip(steps.chunks(10)) {
            let engine = open(dir.path());
            let state = engine.state(SHARD).unwrap();
            for (writes, probe) in steps {
                for (key, _) in writes {
                    assert_eq!(state.get(key).unwrap().as_ref(), model.get(key));
                }
                for (key, value) in writes.clone() {
                    model.remove(&key);
                    model.extend(value.map(|value| (key, value)));
                }
                std::thread::scope(|scope| {
                    scope.spawn(|| while state.seal_history(SMALL, day * DAY_MS).unwrap() {});
                    state.apply(writes.clone(), applied(1, 0)).unwrap();
                    state.checkpoint().unwrap();
                    for (prefix, after) in [(0, None), (3, Some(&probe[..])), (5, None), (5, Some(&probe[..]))] {
                        let expected = model.clone().into_iter().filter(|(key, _)| key.starts_with(&probe[..prefix]) && Some(&key[..]) > after);
                        assert_eq!(state.scan(&probe[..prefix], after, usize::MAX).unwrap(), expected.collect::<Vec<_>>());
                    }
                });
            }
            let copy = engine.state(ShardId(2)).unwrap();
            copy.install(&mut state.snapshot()).unwrap();
            assert_eq!(copy.digest().unwrap(), state.digest().unwrap());
            assert!(!files(dir.path()).is_empty());
            // Until they are old, the number of segments depends on how the two threads have met.
            if day == 9 {
                [100, 200].into_iter().for_each(|day| seal(&state, day * DAY_MS));
                assert_eq!((files(dir.path()).len(), state.digest().unwrap()), (1, copy.digest().unwrap()));
            }
        }
    }
}

#[test]
fn a_cursor_reads_on_while_its_segment_is_written_again() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 600, 0);
    let engine = open(dir.path());
    let log = engine.log(SHARD).unwrap();
    assert!(files(dir.path()).len() > 1);
    let mut cursor = SegmentCursor::default();
    assert_eq!(log.get_near(0, &mut cursor).unwrap(), Some(record(1, 0)));
    assert_eq!(log.collect(1, 1, |_| false).unwrap().removed, 1);
    for index in (2..600).chain((2..600).rev()) {
        assert_eq!(log.get_near(index, &mut cursor).unwrap(), Some(record(1, index)));
    }
    assert_eq!(log.get_near(1, &mut cursor).unwrap(), None);
}

#[test]
fn history_leaves_sled_only_with_the_new_format() {
    let dir = tempfile::tempdir().unwrap();
    Engine::create(&options(dir.path())).unwrap();
    let identity = options(dir.path()).dir.join("identity.toml");
    std::fs::write(&identity, std::fs::read_to_string(&identity).unwrap().replace("format = 4", "format = 3")).unwrap();
    let engine = open(dir.path());
    assert_eq!(engine.format(), DirectoryFormat::Placeholders);
    let state = fill(&engine, 3_000, 9_000);
    let before = (state.digest().unwrap(), engine.stats().space.live_bytes);
    assert!(files(dir.path()).is_empty());
    engine.upgrade(DirectoryFormat::Segments).unwrap();
    seal(&state, 0);
    assert!(engine.stats().space.live_bytes < before.1 / 100, "{:?}", engine.stats().space);
    assert!(engine.shard_bytes(SHARD) > file_bytes(dir.path()));
    assert_eq!(state.digest().unwrap(), before.0);

    let copy = engine.state(ShardId(2)).unwrap();
    copy.install(&mut state.snapshot()).unwrap();
    state.begin_removal().unwrap().run().unwrap();
    assert!(files(dir.path()).is_empty());
    assert_eq!(copy.digest().unwrap(), before.0);
    assert!((0..9_000).all(|seq| copy.get(&history_key(0, seq)).unwrap().is_some()));
    let log = engine.log(ShardId(2)).unwrap();
    assert!((0..3_000).all(|index| log.get(index).unwrap() == Some(record(1, index))));
}

#[test]
fn a_removed_state_record_has_left_the_files_after_a_week() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    let state = fill(&engine, 1, 1_000);
    let before = file_bytes(dir.path());
    state.apply([(history_key(0, 5), None)], applied(1, 0)).unwrap();
    (0..=7).for_each(|day| seal(&state, day * DAY_MS));
    assert!(file_bytes(dir.path()) <= before - 100);
    let merged = files(dir.path());
    seal(&state, 100 * DAY_MS);
    assert_eq!(files(dir.path()), merged, "without a change nothing is written");
}

#[test]
fn deleted_messages_change_only_their_segments() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 1_000, 0);
    let engine = open(dir.path());
    let state = engine.state(SHARD).unwrap();
    let before = files(dir.path());
    let log = engine.log(SHARD).unwrap();
    let keep = |index| index >= 300 && index != 999;
    let mut next = Some(0);
    while let Some(from) = next {
        next = log.collect(from, u64::MAX, keep).unwrap().next;
    }
    seal(&state, 0);
    let after = files(dir.path());
    assert_eq!((before.len() - after.len(), after.iter().filter(|file| !before.contains(file)).count()), (2, 1));
    assert!((0..1_000).all(|index| log.get(index).unwrap() == keep(index).then(|| record(1, index))));
    assert_eq!(log.first_stored().unwrap(), Some(300));

    log.fill(&[7, 299].map(|index| (*record(1, index)).clone())).unwrap();
    seal(&state, 0);
    assert!([7, 299, 300].into_iter().all(|index| log.get(index).unwrap() == Some(record(1, index))));
}

#[test]
fn a_changed_a_short_and_a_lost_log_segment_are_found_and_repaired() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 500, 0);
    let engine = open(dir.path());
    let state = engine.state(SHARD).unwrap();
    let before = files(dir.path());
    let bytes_before = file_bytes(dir.path());
    let mut bytes = std::fs::read(&before[0]).unwrap();
    bytes[4_000] ^= 1;
    std::fs::write(&before[0], bytes).unwrap();
    assert_eq!(scrub(&engine).len(), 1);
    std::fs::File::options().write(true).open(&before[1]).unwrap().set_len(5_000).unwrap();
    std::fs::remove_file(&before[2]).unwrap();
    let log = engine.log(SHARD).unwrap();
    let unreadable: Vec<u64> = (0..500).filter(|index| log.get(*index).is_err()).collect();
    assert_eq!(scrub(&engine), unreadable.iter().map(|index| Damage::Log { index: *index }).collect::<Vec<_>>());
    for some in unreadable.chunks(50) {
        some.iter().for_each(|index| log.rewrite(&record(1, *index)).unwrap());
        seal(&state, 0);
    }
    assert!((0..500).all(|index| log.get(index).unwrap() == Some(record(1, index))));
    assert_eq!((scrub(&engine), file_bytes(dir.path())), (vec![], bytes_before));
}

#[test]
fn a_log_segment_that_was_away_during_a_deletion_loses_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 200, 0);
    let engine = open(dir.path());
    let log = engine.log(SHARD).unwrap();
    let [file, away] = [files(dir.path()).remove(0), dir.path().join("away")];
    std::fs::rename(&file, &away).unwrap();
    assert_eq!(log.collect(0, u64::MAX, |index| index != 5).unwrap().removed, 1);
    std::fs::rename(away, file).unwrap();
    seal(&engine.state(SHARD).unwrap(), 0);
    assert!((0..200).all(|index| log.get(index).unwrap() == (index != 5).then(|| record(1, index))));
}

#[test]
fn a_damaged_description_of_a_log_segment_is_made_again_from_its_file() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 200, 0);
    wait_until_released(dir.path());
    let database = Database::open(dir.path()).unwrap();
    let mut stored = database.records().unwrap();
    stored.retain(|record| record.space == "meta" && record.key.starts_with("0000"));
    database.flip(&stored).unwrap();
    drop(database);
    wait_until_released(dir.path());
    let engine = open(dir.path());
    assert_eq!(scrub(&engine), [Damage::Meta]);
    engine.state(SHARD).unwrap().rewrite_meta().unwrap();
    assert_eq!((scrub(&engine), engine.log(SHARD).unwrap().get(9).unwrap()), (vec![], Some(record(1, 9))));
}

#[test]
fn every_changed_byte_of_a_state_segment_is_found_and_hides_no_record() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    let state = fill(&engine, 1, 16);
    let file = files(dir.path()).remove(0);
    let intact = std::fs::read(&file).unwrap();
    for at in (0..intact.len()).step_by(7) {
        let mut bytes = intact.clone();
        bytes[at] ^= 0xff;
        std::fs::write(&file, bytes).unwrap();
        assert!(matches!(scrub(&engine)[..], [Damage::Segment { .. }]), "byte {at}");
        assert!(state.scan(&history_key(0, 0)[..5], None, 99).ok().is_none_or(|pairs| pairs.len() == 16));
    }
    std::fs::write(&file, intact).unwrap();
    std::fs::remove_file(&file).unwrap();
    assert!(matches!(scrub(&engine)[..], [Damage::Segment { .. }]));
}

#[test]
fn a_copy_that_broke_off_goes_on_behind_its_last_segment() {
    let large = |index| {
        Arc::new(LogRecord {
            position: position(2, index),
            payload: LogPayload::Batch(vec![index as u8; 50_000].into()),
        })
    };
    let [from, to] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let source = create(from.path());
    append(&source.log(SHARD).unwrap(), (0..200).map(large).collect()).unwrap();
    let original = source.state(SHARD).unwrap();
    original.apply([], applied(2, 199)).unwrap();
    {
        let engine = create(to.path());
        let mut receiver = engine.state(SHARD).unwrap().record_receiver().unwrap();
        let mut snapshot = original.snapshot();
        while let Some(SnapshotChunk::Records(records)) = snapshot.next().unwrap() {
            receiver.add(records).unwrap();
        }
    }
    let engine = open(to.path());
    let state = engine.state(SHARD).unwrap();
    let log = engine.log(SHARD).unwrap();
    assert_eq!((state.has_records_through().unwrap(), log.bounds().last), (Some(167), None));
    // A former leader's entries must not hide the committed ones.
    append(&log, records(1, 0..3)).unwrap();
    let mut snapshot = original.snapshot();
    snapshot.skip_records_through(167);
    state.install(&mut snapshot).unwrap();
    assert!((0..200).all(|index| log.get(index).unwrap() == Some(large(index))));
}

#[test]
fn a_damaged_filter_is_reported_and_costs_no_record() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    let state = fill(&engine, 1, 16);
    let mut filter_bytes = 0;
    for file in files(dir.path()) {
        let intact = std::fs::read(&file).unwrap();
        for place in (0..intact.len()).step_by(32) {
            let mut damaged = intact.clone();
            damaged[place] ^= 1;
            std::fs::write(&file, damaged).unwrap();
            if scrub_errors(&engine).iter().any(|error| error.to_string().contains("a filter is damaged")) {
                filter_bytes += 1;
                assert!((0..16).all(|seq| state.get(&history_key(0, seq)).unwrap().is_some()));
                assert_eq!(state.get(&history_key(0, 16)).unwrap(), None);
            }
        }
        std::fs::write(&file, intact).unwrap();
    }
    assert!(filter_bytes > 0);
}

#[test]
fn a_mangled_segment_gives_the_right_records_or_is_found_damaged() {
    let dir = tempfile::tempdir().unwrap();
    fill(&create(dir.path()), 200, 16);
    let engine = open(dir.path());
    let log = engine.log(SHARD).unwrap();
    let state = engine.state(SHARD).unwrap();
    let pairs: Vec<_> = (0..16).map(|seq| (history_key(0, seq), Bytes::from(vec![7; 100]))).collect();
    assert!(scrub(&engine).is_empty() && files(dir.path()).len() >= 2);
    for file in files(dir.path()) {
        let intact = std::fs::read(&file).unwrap();
        crate::mangled::sample(64, std::slice::from_ref(&intact), |input| {
            std::fs::write(&file, input).unwrap();
            let is_damaged = !scrub(&engine).is_empty();
            assert!(is_damaged || input.len() >= intact.len());
            assert!(state.scan(&history_key(0, 0)[..5], None, 99).map_or(is_damaged, |found| found == pairs));
            for index in (0..200).step_by(7) {
                assert!(log.get(index).map_or(is_damaged, |found| found == Some(record(1, index))), "{index}");
            }
            !is_damaged
        });
        std::fs::write(&file, intact).unwrap();
    }
}
