//! Compaction makes the database smaller and keeps its content, wherever it is interrupted.

#![allow(clippy::unwrap_used, reason = "helpers of tests are test code too")]

use std::path::Path;
use std::time::Instant;

use crate::support;
use crate::support::crash::{COMPACT, Writer, check, random};
use crate::support::{DEADLINE, append, applied, copy, create, open, options, position, records, write};
use bytes::Bytes;
use chat::ids::ShardId;
use storage::{Compaction, Engine, LogStore, OpenError, StateStore};

const SHARD: ShardId = ShardId(1);
const KILLS: usize = 6;

fn stores(engine: &Engine) -> (LogStore, StateStore) {
    (engine.log(SHARD).unwrap(), engine.state(SHARD).unwrap())
}

/// Writes much data, of which little stays.
fn churn(engine: &Engine, rounds: std::ops::Range<u64>) {
    let (log, state) = stores(engine);
    for round in rounds {
        append(&log, records(1, round * 10..round * 10 + 10)).unwrap();
        for key in 0..200 {
            let value = format!("{round}:{key}:").repeat(200);
            state.apply([write(&format!("key/{key:04}"), Some(&value))], applied(1, round * 10 + 9)).unwrap();
        }
        state.checkpoint().unwrap();
    }
}

#[test]
fn a_compacted_database_is_smaller_and_holds_the_same() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    churn(&engine, 0..40);
    let (log, state) = stores(&engine);
    log.save_vote(Bytes::from_static(b"vote")).unwrap();
    log.purge(position(1, 200)).unwrap();
    let digest = state.digest().unwrap();
    let all = log.read(0, u64::MAX, usize::MAX).unwrap();
    drop((log, state));
    engine.close();

    let begun = Instant::now();
    let (engine, compacted) = Engine::open_compacted(options(dir.path()), Compaction::Now).unwrap();
    let compacted = compacted.unwrap();
    println!("{compacted:?} in {:?}", begun.elapsed());
    assert!(compacted.before.dead_percent() > 50, "{compacted:?}");
    assert!(compacted.after.disk_bytes * 2 < compacted.before.disk_bytes, "{compacted:?}");
    // The estimate is close to the count that is made when all records are read.
    let counted = compacted.after.live_bytes;
    let estimated = compacted.before.live_bytes;
    assert!(counted.abs_diff(estimated) < 1_000, "{compacted:?}");
    assert!(counted - engine.shard_bytes(SHARD) < 2_000, "all of it is one shard's");
    let (log, state) = stores(&engine);
    assert_eq!((state.digest().unwrap(), log.read(0, u64::MAX, usize::MAX).unwrap()), (digest, all));
    assert_eq!(log.vote().unwrap().unwrap(), "vote");
    assert_eq!(log.bounds().purged, Some(position(1, 200)));
    assert!(log.get(5).unwrap().is_some(), "messages before the purge are there");
    churn(&engine, 40..42);
    let digest = state.digest().unwrap();
    drop((log, state));
    engine.close();
    // The data survives a crash directly after that, and a normal restart.
    let copied = copy(dir.path());
    for path in [dir.path(), copied.path()] {
        assert_eq!(open(path).state(SHARD).unwrap().digest().unwrap(), digest);
    }
}

#[test]
fn a_small_or_full_database_is_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    churn(&engine, 0..2);
    engine.close();
    let automatic = Compaction::WhenDead { percent: 0, min_bytes: storage::COMPACT_MIN_BYTES };
    assert_eq!(Engine::open_compacted(options(dir.path()), automatic).unwrap().1, None);
}

#[test]
fn the_start_after_a_crash_leaves_the_compaction_to_the_next_one() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path()).close();
    let mut writer = Writer::start(dir.path());
    writer.wait_for(10);
    writer.kill();
    let automatic = Compaction::WhenDead { percent: 0, min_bytes: 0 };
    let is_compacted = || Engine::open_compacted(options(dir.path()), automatic).unwrap().1.is_some();
    assert_eq!([is_compacted(), is_compacted()], [false, true]);
}

#[test]
fn a_damaged_record_is_not_copied_away() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path());
    append(&engine.log(SHARD).unwrap(), records(1, 0..3)).unwrap();
    engine.close();
    let db = sled::Config::new().path(dir.path().join("db")).segment_size(8 << 20).open().unwrap();
    let key = [&[0, 1, 2][..], &1u64.to_be_bytes()].concat();
    let mut sealed = db.get(&key).unwrap().unwrap().to_vec();
    sealed[40] ^= 1;
    db.insert(&key, sealed).unwrap();
    db.flush().unwrap();
    drop(db);
    let refused = Engine::open_compacted(options(dir.path()), Compaction::Now).map(drop).unwrap_err();
    assert!(matches!(refused, OpenError::Compact { .. }), "{refused}");
    // The database is unchanged, and nothing is left beside it.
    assert!(!dir.path().join("db.compacting").exists());
    assert_eq!(*open(dir.path()).log(SHARD).unwrap().get(2).unwrap().unwrap(), *support::record(1, 2));
}

/// True if the compaction has reached this moment.
fn reached(dir: &Path, moment: usize) -> bool {
    let copy = dir.join("db.compacting");
    let bytes = || std::fs::metadata(copy.join("db")).map_or(0, |file| file.len());
    match moment {
        0 => copy.exists(),
        1 => bytes() > 0,
        2 => bytes() > 8 << 20,
        3 => dir.join("db.old").exists(),
        // The compaction is complete, and appends are acknowledged.
        _ => false,
    }
}

#[test]
fn a_compaction_killed_at_any_moment_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path()).close();
    let mut writer = Writer::start(dir.path());
    writer.wait_for(4_000);
    let mut acks = writer.kill();
    for kill in 0..KILLS {
        let writer = Writer::start_with(dir.path(), &[(COMPACT, "1")]);
        // The compaction begins to copy, or is complete, before the moment is checked.
        let deadline = Instant::now() + DEADLINE;
        let moment = kill % 5;
        while !reached(dir.path(), moment) && writer.acks().count == 0 {
            assert!(Instant::now() < deadline, "moment {moment} is not reached");
            (0..random(2_000)).for_each(|_| std::hint::spin_loop());
        }
        let more = writer.kill();
        for (shard, last) in more.last {
            let known = acks.last.entry(shard).or_default();
            *known = last.max(*known);
        }
        let engine = open(dir.path());
        check(&engine, &acks);
        engine.close();
        let left: Vec<_> = std::fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert!(left.iter().all(|name| !name.to_string_lossy().starts_with("db.")), "{left:?}");
        println!("kill {kill}: moment {moment}, {} acknowledgements", more.count);
    }
}
