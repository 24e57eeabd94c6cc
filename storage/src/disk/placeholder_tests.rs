use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use super::*;
use crate::damage_tests::{create_in_format, options};
use crate::{Compaction, DirectoryFormat, Engine, LogPayload, LogPosition, LogRecord, OpenError};

const SHARD: ShardId = ShardId(2);
const LARGE: usize = 16 * 1024;

fn create(dir: &Path, format: DirectoryFormat) -> Engine {
    create_in_format(dir, format);
    Engine::open(options(dir)).unwrap()
}

fn record(term: u64, index: u64, bytes: usize) -> Arc<LogRecord> {
    let payload = LogPayload::Batch(vec![index as u8; bytes].into());
    Arc::new(LogRecord { position: LogPosition { term, node: 1, index }, payload })
}

/// Appends the records at once, and waits until they are in sled.
fn append(engine: &Engine, term: u64, indexes: Range<u64>, bytes: usize) {
    let (sender, receiver) = mpsc::channel();
    let records = indexes.map(|index| record(term, index, bytes)).collect();
    engine.log(SHARD).unwrap().append(records, Box::new(move |result| sender.send(result).unwrap())).unwrap();
    receiver.recv_timeout(Duration::from_secs(180)).unwrap().unwrap();
}

fn placeholders(engine: &Engine) -> Vec<u64> {
    let stored = engine.shared().disk.raw().iter().map(Result::unwrap);
    stored.filter(|(key, value)| is_placeholder(key, value)).filter_map(|(key, _)| key::log_index(&key)).collect()
}

#[test]
fn large_records_take_little_more_than_their_own_size_on_the_disk() {
    const RECORDS: u64 = 2_048;
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path(), DirectoryFormat::NEWEST);
    (0..RECORDS).step_by(4).for_each(|first| append(&engine, 1, first..first + 4, LARGE));
    engine.shared().disk.commit().unwrap();
    let bytes = engine.stats().space.disk_bytes;
    assert!(bytes <= RECORDS * LARGE as u64 * 5 / 4, "{bytes} bytes");
}

#[test]
fn a_directory_gets_placeholders_only_after_its_upgrade_and_for_large_records() {
    let dir = tempfile::tempdir().unwrap();
    let identity = dir.path().join("identity.toml");
    let stored = || std::fs::read_to_string(&identity).unwrap();
    let engine = create(dir.path(), DirectoryFormat::of_level(5));
    append(&engine, 1, 0..5, LARGE);
    assert!(placeholders(&engine).is_empty() && stored().contains("format = 2"));

    engine.upgrade(DirectoryFormat::of_level(6)).unwrap();
    engine.upgrade(DirectoryFormat::of_level(4)).unwrap();
    append(&engine, 1, 5..8, 300);
    assert!(placeholders(&engine).is_empty() && stored().contains("format = 3"));
    engine.close();

    let engine = Engine::open(options(dir.path())).unwrap();
    append(&engine, 1, 8..9, LARGE);
    assert_eq!(placeholders(&engine), Vec::from_iter(9..25));
    assert_eq!(engine.log(SHARD).unwrap().read(0, 100, usize::MAX).unwrap().len(), 9);
    engine.close();

    std::fs::write(&identity, stored().replace("format = 3", "format = 99")).unwrap();
    let refused = Engine::open(options(dir.path())).err();
    assert!(matches!(refused, Some(OpenError::Corrupt { what, .. }) if what.starts_with("unknown format 99")));
}

#[test]
fn a_log_with_placeholders_is_the_same_after_a_truncation_a_restart_and_a_compaction() {
    let [without, with] = [DirectoryFormat::EncryptedKeys, DirectoryFormat::Placeholders].map(|format| {
        let dir = tempfile::tempdir().unwrap();
        let engine = create(dir.path(), format);
        append(&engine, 1, 0..40, LARGE);
        engine.log(SHARD).unwrap().truncate_after(Some(9)).unwrap();
        append(&engine, 2, 10..30, LARGE);
        append(&engine, 2, 30..32, 300);
        engine.close();
        [Compaction::Never, Compaction::Now].map(|compaction| {
            let (engine, _) = Engine::open_compacted(options(dir.path()), compaction).unwrap();
            let has_placeholders = format == DirectoryFormat::Placeholders && compaction == Compaction::Never;
            assert_eq!(!placeholders(&engine).is_empty(), has_placeholders);
            let log = engine.log(SHARD).unwrap();
            let scrubbed = engine.scrub(Some(SHARD), None, u64::MAX).unwrap();
            assert!(scrubbed.damaged.is_empty() && log.damaged_tail().is_empty());
            assert_eq!(log.bounds().last, Some(record(2, 31, 0).position));
            (log.read(0, 100, usize::MAX).unwrap(), scrubbed.records, engine.shard_bytes(SHARD))
        })
    });
    assert!(without == with);
}

#[test]
fn a_placeholder_replaces_no_record_and_is_no_record() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path(), DirectoryFormat::NEWEST);
    let disk = &engine.shared().disk;
    disk.write(vec![disk.seal(key::log(SHARD, 7), b"staged")]).unwrap();
    disk.insert_placeholders(&[disk.seal(key::log(SHARD, 0), &[0; LARGE])]).unwrap();
    assert_eq!(placeholders(&engine), Vec::from_iter(8..17));
    assert_eq!(disk.get(&key::log(SHARD, 7)).unwrap().unwrap(), b"staged");
    assert_eq!(disk.get(&key::log(SHARD, 8)).unwrap(), None);
    assert_eq!(disk.first_key(key::log_range(SHARD, 8..u64::MAX)).unwrap(), None);
}

#[test]
fn a_shard_that_leaves_takes_its_placeholders_along() {
    let dir = tempfile::tempdir().unwrap();
    let engine = create(dir.path(), DirectoryFormat::NEWEST);
    append(&engine, 1, 0..3, LARGE);
    assert_eq!(placeholders(&engine).len(), 16);
    engine.state(SHARD).unwrap().begin_removal().unwrap().run().unwrap();
    assert!(placeholders(&engine).is_empty());
}
