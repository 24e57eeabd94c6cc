//! Storage reports damage by itself, a damaged segment needs only the keys of its bad blocks, and a database that has lost
//! writes does not open.

#![allow(clippy::unwrap_used, reason = "helpers of tests are test code too")]

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use parking_lot::Mutex;
use storage::damage::is_released;
use storage::{Damage, Engine, KeyRange, SegmentSizes, SnapshotSource, StateStore};

use crate::support::{append, applied, create, history_key, open, options, position, records};

const SHARD: ShardId = ShardId(1);
const KEYS: u64 = 3_000;

fn close(engine: Engine, dir: &Path) {
    engine.close();
    while !is_released(dir) {
        std::thread::yield_now();
    }
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir.join("history/0001")).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
}

/// Two state segments, of which the newer changes and removes keys of the older. Returns its file.
fn fill(dir: &Path) -> PathBuf {
    let engine = create(dir);
    append(&engine.log(SHARD).unwrap(), records(1, 0..3)).unwrap();
    let state = engine.state(SHARD).unwrap();
    let mut earlier = Vec::new();
    for round in 1..=2 {
        earlier = segments(dir);
        let value = |seq: u64| (round == 1 || !seq.is_multiple_of(3)).then(|| Bytes::from(vec![round; 100]));
        state.apply((0..KEYS).map(|seq| (history_key(0, seq), value(seq))), applied(1, round.into())).unwrap();
        state.checkpoint().unwrap();
        while state.seal_history(SegmentSizes { log_bytes: usize::MAX, state_records: 16 }, 0).unwrap() {}
    }
    drop(state);
    close(engine, dir);
    segments(dir).into_iter().find(|file| !earlier.contains(file)).unwrap()
}

fn listen(state: &StateStore) -> Arc<Mutex<Vec<Damage>>> {
    let heard = Arc::<Mutex<Vec<Damage>>>::default();
    let list = heard.clone();
    state.on_damage(move |error| list.lock().extend(error.damage()));
    heard
}

fn fetch(peer: &StateStore, ranges: &[KeyRange]) -> Vec<(Bytes, Bytes)> {
    let mut pairs = Vec::new();
    for range in ranges {
        let mut rest = Some(range.clone());
        while let Some(range) = rest {
            let page = peer.history_page(&range).unwrap();
            pairs.extend(page.pairs);
            rest = page.rest;
        }
    }
    pairs
}

fn scrub(engine: &Engine) -> usize {
    let mut piece = engine.scrub(Some(SHARD), None, u64::MAX).unwrap();
    let mut damaged = piece.damaged.len();
    while let Some(cursor) = piece.next {
        piece = engine.scrub(Some(SHARD), Some(&cursor), u64::MAX).unwrap();
        damaged += piece.damaged.len();
    }
    damaged
}

#[test]
fn a_bad_bit_anywhere_in_a_segment_is_reported_and_mended_with_few_keys() {
    let [ours, theirs] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut file = fill(ours.path());
    fill(theirs.path());
    let other = open(theirs.path());
    let peer = other.state(SHARD).unwrap();
    let mut fetched = Vec::new();
    // Blocks, and from the end: the list of sections, a filter and an index.
    for from_end in [200_000, 100_000, 3, 500, 6_000] {
        let mut bytes = fs::read(&file).unwrap();
        let at = bytes.len() - from_end;
        bytes[at] ^= 1;
        fs::write(&file, bytes).unwrap();
        let before = segments(ours.path());
        let engine = open(ours.path());
        let state = engine.state(SHARD).unwrap();
        let heard = listen(&state);
        for key in (0..KEYS).map(|seq| history_key(0, seq)) {
            assert!(state.get(&key).ok().is_none_or(|value| value == peer.get(&key).unwrap()));
        }
        let Some(Damage::Segment { id }) = heard.lock().first().copied() else { panic!("{from_end}: no report") };
        let damaged = state.damaged_segment(id).unwrap();
        let pairs = fetch(&peer, damaged.ranges());
        fetched.push(pairs.len());
        damaged.mend_with_pairs(pairs).unwrap().install().unwrap();
        state.sweep_segments().unwrap();
        assert_eq!((state.digest().unwrap(), scrub(&engine)), (peer.digest().unwrap(), 0), "{from_end}");
        file = segments(ours.path()).into_iter().find(|file| !before.contains(file)).unwrap();
        drop((damaged, state));
        close(engine, ours.path());
    }
    assert!(matches!(fetched[..], [1..=40, 1..=40, 0, 0, 0..=40]), "{fetched:?}");
}

#[test]
fn no_single_bit_costs_more_than_a_block_and_a_cut_file_keeps_its_beginning() {
    let dir = tempfile::tempdir().unwrap();
    let file = fill(dir.path());
    let whole = fs::read(&file).unwrap();
    let id = u128::from_str_radix(file.file_stem().unwrap().to_str().unwrap(), 16).unwrap();
    let lost_keys = |bytes: &[u8]| {
        fs::write(&file, bytes).unwrap();
        let engine = open(dir.path());
        let damaged = engine.state(SHARD).unwrap().damaged_segment(id).unwrap();
        let is_lost = |seq: &u64| damaged.ranges().iter().any(|range| range.contains(&history_key(0, *seq)));
        let count = (0..KEYS).filter(is_lost).count();
        drop(damaged);
        close(engine, dir.path());
        count
    };
    for from_end in (1..9_000).step_by(450) {
        let mut bytes = whole.clone();
        bytes[whole.len() - from_end] ^= 1;
        let lost = lost_keys(&bytes);
        // A block has at most this many keys, with those that it removes.
        assert!(lost <= 60, "{from_end}: {lost}");
    }
    assert!(lost_keys(&whole[..whole.len() / 2]) < KEYS as usize * 6 / 10);
}

#[test]
fn a_copy_that_meets_a_damaged_log_record_reports_it() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    let log = engine.log(SHARD).unwrap();
    append(&log, records(1, 0..50)).unwrap();
    let state = engine.state(SHARD).unwrap();
    state.apply([], applied(1, 49)).unwrap();
    log.purge(position(1, 49)).unwrap();
    while state.seal_history(SegmentSizes { log_bytes: 1, state_records: usize::MAX }, 0).unwrap() {}
    fs::write(&segments(dir.path())[0], "").unwrap();
    let heard = listen(&state);
    let mut snapshot = state.snapshot();
    assert!(std::iter::from_fn(|| snapshot.next().transpose()).any(|chunk| chunk.is_err()));
    assert!(matches!(heard.lock()[..], [Damage::Log { .. }]));
}

#[test]
fn the_changes_since_an_entry_bring_another_replica_up_to_date_while_memory_has_them() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let engines = [create(dirs[0].path()), create(dirs[1].path())];
    let [ahead, behind] = [0, 1].map(|node| engines[node].state(SHARD).unwrap());
    engines.iter().for_each(|engine| append(&engine.log(SHARD).unwrap(), records(1, 0..20)).unwrap());
    for index in 1..10 {
        let writes = [(history_key(0, index), Some(Bytes::from("new"))), (history_key(0, index - 1), None)];
        ahead.apply(writes.clone(), applied(1, index)).unwrap();
        if index < 4 {
            behind.apply(writes, applied(1, index)).unwrap();
        } else if index < 8 {
            ahead.checkpoint().unwrap();
        }
    }
    let (changes, position) = ahead.changes_since(3).unwrap();
    behind.skip_to(changes, position).unwrap();
    assert_eq!(behind.digest().unwrap(), ahead.digest().unwrap());
    ahead.apply((0..KEYS).map(|seq| (history_key(1, seq), Some(vec![0; 100].into()))), applied(1, 10)).unwrap();
    ahead.checkpoint().unwrap();
    assert!(ahead.changes_since(9).is_none() && ahead.changes_since(10).is_some());
}

#[test]
fn a_database_that_sled_has_cut_back_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    append(&engine.log(SHARD).unwrap(), records(1, 0..500)).unwrap();
    close(engine, dir.path());
    let path = dir.path().join("db/db");
    let mut bytes = fs::read(&path).unwrap();
    let middle = bytes.iter().rposition(|byte| *byte != 0).unwrap() / 2;
    bytes[middle..middle + 512].fill(1);
    fs::write(&path, bytes).unwrap();
    let refused = Engine::open(options(dir.path())).err().unwrap().to_string();
    assert!(refused.contains("db/db is corrupt: it has lost writes"), "{refused}");
}
