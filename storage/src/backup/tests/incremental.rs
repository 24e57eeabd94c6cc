//! A backup with a base copies only what has changed, and is complete by itself.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use chat::codec::{self, Kind};
use chat::command::EntryBatch;
use chat::state::View;
use chat::state::memory::MemoryState;

use super::gaps::{by_alice, send};
use super::*;
use crate::audit::copies::{LogPiece, LogSource};
use crate::limits::BACKUP_REREAD_ROUNDS;
use crate::{DirectoryIdentity, Engine, EngineOptions, LayerFrame, NodeKey, SegmentSizes, hex};

const SHARD: ShardId = ShardId(0);

type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

/// A node with one shard, and a directory for its backups.
struct BackedUpNode {
    engine: Engine,
    model: MemoryState,
    temp: tempfile::TempDir,
}

impl BackedUpNode {
    fn new(peer: &str, messages: u64) -> Self {
        let temp = tempfile::tempdir().unwrap();
        let options = EngineOptions {
            dir: temp.path().join("data"),
            node_key: NodeKey::from_bytes([7; 32]),
            identity: DirectoryIdentity { cluster: "c".to_owned(), node: 1, name: "one".to_owned() },
            cache_bytes: 8 * 1024 * 1024,
        };
        Engine::create(&options).unwrap();
        let mut node = Self { engine: Engine::open(options).unwrap(), model: MemoryState::default(), temp };
        node.talk(peer, 1..messages + 1);
        let state = node.engine.state(SHARD).unwrap();
        state.checkpoint().unwrap();
        node.engine.log(SHARD).unwrap().purge(position(messages)).unwrap();
        while state.seal_history(SegmentSizes { log_bytes: 32 * 1024, state_records: 16 }, 0).unwrap() {}
        node
    }

    fn talk(&mut self, peer: &str, indexes: Range<u64>) {
        let applied = AppliedPosition { position: Some(position(indexes.end - 1)), membership: Bytes::new() };
        let mut records = Vec::new();
        for index in indexes {
            let batch = EntryBatch { time_ms: 1_000 * index, commands: vec![by_alice(peer, send(index))] };
            assert_eq!(self.model.apply(index, &batch).outcomes.len(), 1);
            let payload = LogPayload::Batch(codec::encode(Kind::Entry, &batch).unwrap());
            records.push(Arc::new(LogRecord { position: position(index), payload }));
        }
        let (sender, durable) = std::sync::mpsc::sync_channel(1);
        self.engine.log(SHARD).unwrap().append(records, Box::new(move |done| sender.send(done).unwrap())).unwrap();
        durable.recv().unwrap().unwrap();
        let state = self.engine.state(SHARD).unwrap();
        let Ok(mut pairs) = self.model.scan(&[], None, usize::MAX);
        pairs.retain(|(key, value)| state.get(key).unwrap().as_ref() != Some(value));
        state.apply(pairs.into_iter().map(|(key, value)| (key, Some(value))), applied).unwrap();
    }

    fn path(&self, name: &str) -> PathBuf {
        self.temp.path().join(name)
    }

    fn begin(&self, name: &str, reuse: BackupReuse<'_>) -> IncrementalWriter {
        let about = About { shards: 0, ..about() };
        IncrementalWriter::begin(&self.path(name), &key(), &ClusterKey::from_bytes([1; 32]), about, reuse).unwrap()
    }

    /// Returns the bytes that the node has sent.
    fn copy(&self, writer: &mut IncrementalWriter) -> Fallible<usize> {
        let mut copy = self.engine.state(SHARD)?.pin_for_copy().copy_layers(&self.engine.spools())?;
        writer.begin_cut(true);
        let mut receiver = LayerReceiver::new(writer, SHARD, 1);
        let mut sent = 0;
        while let Some(request) = receiver.next_request() {
            copy.answer(&request, |frame: LayerFrame| -> Fallible<()> {
                sent += crate::record::encode(&frame).len();
                Ok(receiver.add(frame)?)
            })?;
        }
        receiver.finish()?;
        Ok(sent)
    }

    fn back_up(&self, name: &str, reuse: BackupReuse<'_>) -> (usize, CheckedShard) {
        let mut writer = self.begin(name, reuse);
        let sent = self.copy(&mut writer).unwrap();
        let checked = writer.check().unwrap().remove(0);
        writer.finish().unwrap();
        (sent, checked)
    }

    fn assert_complete(&self, name: &str, messages: u64) {
        assert_eq!(Backup::check_files(&self.path(name)).unwrap().1, Vec::new());
        let backup = Backup::open(&self.path(name), &key()).unwrap();
        assert_eq!(backup.verify().unwrap(), VerifiedBackup { messages, ..VerifiedBackup::default() });
        let mut reader = backup.shard(SHARD).unwrap();
        while reader.next_chunk().unwrap().is_some() {}
        assert_eq!(reader.digest(), hex(&self.engine.state(SHARD).unwrap().digest().unwrap().digest));
    }
}

#[test]
fn one_percent_more_messages_cost_under_five_percent_and_the_base_can_go() {
    let mut node = BackedUpNode::new("bob", 2_000);
    let (first, _) = node.back_up("first", BackupReuse::Unfinished);
    node.talk("bob", 2_001..2_021);
    // A tombstone hides a record in a reused segment.
    let state = node.engine.state(SHARD).unwrap();
    let mut keys = state.scan(&[], None, 10_000).unwrap().into_iter().map(|(key, _)| key);
    let old = keys.find(|key| chat::state::history::is_history(key) && !chat::state::walk::is_index_page(key)).unwrap();
    state.apply([(old, None)], state.applied()).unwrap();
    let (second, checked) = node.back_up("second", BackupReuse::Base(&node.path("first")));
    assert!(second * 20 < first, "{second} bytes after {first}");
    assert_eq!(checked, CheckedShard { gaps: Vec::new(), messages: 2_020, with_files: None });
    let manifest = Backup::describe(&node.path("second")).unwrap();
    assert!(manifest.new_bytes() * 20 < manifest.bytes());
    fs::remove_dir_all(node.path("first")).unwrap();
    node.assert_complete("second", 2_020);
}

#[test]
fn garbage_at_the_end_of_the_log_costs_no_older_records() {
    let mut node = BackedUpNode::new("bob", 2_000);
    let log = node.engine.log(SHARD).unwrap();
    let state = node.engine.state(SHARD).unwrap();
    let collect = |index| {
        state.checkpoint().unwrap();
        log.purge(position(index)).unwrap();
        assert_eq!(log.collect(index, index, |_| false).unwrap().removed, 1);
    };
    for index in [2_001, 2_003] {
        let blank = Arc::new(LogRecord { position: position(index), payload: LogPayload::Blank });
        log.append(vec![blank], Box::new(|done| done.unwrap())).unwrap();
        node.talk("bob", index + 1..index + 2);
    }
    collect(2_001);
    let (first, _) = node.back_up("first", BackupReuse::Unfinished);
    collect(2_003);
    let (second, _) = node.back_up("second", BackupReuse::Base(&node.path("first")));
    assert!(second * 20 < first, "{second} bytes after {first}");
    node.assert_complete("second", 2_002);
}

#[test]
fn an_interrupted_backup_resumes_unless_it_is_to_be_full() {
    let node = BackedUpNode::new("bob", 200);
    let first = node.copy(&mut node.begin("backup", BackupReuse::Unfinished)).unwrap();
    assert_eq!(node.copy(&mut node.begin("backup", BackupReuse::Nothing)).unwrap(), first);
    assert!(!node.path("backup").exists());
    assert!(node.back_up("backup", BackupReuse::Unfinished).0 * 2 < first);
    node.assert_complete("backup", 200);
}

#[test]
fn a_removed_record_leaves_the_next_backup_and_is_missed_if_it_was_in_use() {
    let node = BackedUpNode::new("bob", 50);
    node.back_up("first", BackupReuse::Unfinished);
    assert_eq!(node.engine.log(SHARD).unwrap().collect(7, 7, |index| index != 7).unwrap().removed, 1);
    let (_, checked) = node.back_up("second", BackupReuse::Base(&node.path("first")));
    assert_eq!((checked.messages, checked.gaps.len(), checked.gaps[0].log_index), (49, 1, 7));
}

#[test]
fn a_damaged_chunk_is_not_handed_on_for_ever() {
    let node = BackedUpNode::new("bob", 50);
    node.back_up("0", BackupReuse::Unfinished);
    let log = Backup::describe(&node.path("0")).unwrap().parts.pop().unwrap().chunks[0];
    fs::write(node.path("0").join(log.file(0)), vec![0; log.len as usize]).unwrap();
    assert_eq!(Backup::open(&node.path("0"), &key()).unwrap().verify().unwrap().damages[0].file, log.file(0));
    for round in 0..BACKUP_REREAD_ROUNDS {
        node.back_up(&(round + 1).to_string(), BackupReuse::Base(&node.path(&round.to_string())));
    }
    node.assert_complete(&BACKUP_REREAD_ROUNDS.to_string(), 50);
}

#[test]
fn a_damaged_index_page_is_copied_again_by_the_next_cut() {
    let node = BackedUpNode::new("bob", 2_000);
    node.back_up("first", BackupReuse::Unfinished);
    let mut writer = node.begin("second", BackupReuse::Base(&node.path("first")));
    let pages = writer.pool.of_shard(0).find_map(|part| part.pages.first().copied()).unwrap();
    fs::write(writer.pool.files.dir.join(pages.file(0)), vec![0; pages.len as usize]).unwrap();
    node.copy(&mut writer).unwrap();
    assert!(matches!(writer.check(), Err(BackupError::Content { .. })));
    node.copy(&mut writer).unwrap();
    assert_eq!(writer.check().unwrap(), [CheckedShard { gaps: Vec::new(), messages: 2_000, with_files: None }]);
    writer.finish().unwrap();
    node.assert_complete("second", 2_000);
}

#[test]
fn a_base_of_another_cluster_key_or_history_is_not_reused() {
    let node = BackedUpNode::new("bob", 50);
    let (whole, _) = node.back_up("base", BackupReuse::Unfinished);
    let base = node.path("base");
    let reuse = BackupReuse::Base(&base);
    // The second run also finds what the first has left.
    for (cluster, key) in [("other".to_owned(), key()), (about().cluster, BackupKey::generate())] {
        let about = About { cluster, shards: 0, ..about() };
        let writer = IncrementalWriter::begin(&node.path("other"), &key, &ClusterKey::generate(), about, reuse);
        assert_eq!(node.copy(&mut writer.unwrap()).unwrap(), whole);
    }
    let set_back = BackedUpNode::new("carol", 50);
    let mut writer = set_back.begin("backup", reuse);
    assert!(set_back.copy(&mut writer).unwrap_err().to_string().contains("does not continue"));
    set_back.copy(&mut writer).unwrap();
    assert_eq!(writer.finish().unwrap().reused_bytes(), 0);
    set_back.assert_complete("backup", 50);
}

#[test]
fn an_unchanged_audit_file_is_reused_and_an_unknown_one_is_asked_for() {
    let node = BackedUpNode::new("bob", 1);
    let stamp = |changed_ns: u64, follows| AuditFileStamp { id: changed_ns.to_string(), changed_ns, follows };
    let source = LogSource::unknown();
    let piece = LogPiece { source, path: "day".to_owned(), offset: 0, bytes: Bytes::from("records"), is_last: true };
    let mut writer = node.begin("backup", BackupReuse::Unfinished);
    let mut logs = AuditFileReceiver::new(&mut writer, 1);
    logs.begin_file(stamp(9, true));
    logs.add(piece.clone()).unwrap();
    logs.begin_file(stamp(5, false));
    assert_eq!(logs.finish(), Some(5));
    drop(writer);

    let mut writer = node.begin("backup", BackupReuse::Unfinished);
    node.copy(&mut writer).unwrap();
    let mut logs = AuditFileReceiver::new(&mut writer, 1);
    assert_eq!(logs.since_ns(), 9);
    logs.begin_file(stamp(9, false));
    assert_eq!(logs.finish(), None);
    writer.finish().unwrap();
    let mut found = Vec::new();
    let keep = |piece| {
        found.push(piece);
        Ok(())
    };
    Backup::open(&node.path("backup"), &key()).unwrap().read_audit_logs(keep).unwrap();
    assert_eq!(found, [piece]);
}

#[test]
fn only_the_chosen_entries_are_followed_and_a_damaged_range_becomes_gaps() {
    let mut node = BackedUpNode::new("bob", 100);
    node.back_up("first", BackupReuse::Nothing);
    node.talk("bob", 101..104);
    node.back_up("second", BackupReuse::Base(&node.path("first")));
    let dir = node.path("second");
    let mut backup = Backup::open(&dir, &key()).unwrap();
    let mut indexes = Vec::new();
    let entries = crate::backup::EntrySelection { from: 102, earlier: [7].into() };
    let note = |found: crate::backup::FoundMessage<'_>| {
        indexes.push(found.log_index);
        true
    };
    backup.follow_entries(SHARD, &entries, note).unwrap();
    assert_eq!(indexes, [7, 102, 103]);

    let parts = backup.manifest.parts.clone();
    let [state, log] = [&parts[0], parts.last().unwrap()].map(|part| part.chunks[0].file(0));
    let damage = |file: &str| crate::backup::FileDamage { file: file.to_owned(), what: String::new() };
    std::fs::remove_file(dir.join(&log)).unwrap();
    assert!(backup.leave_out(&damage(&log)) && !backup.leave_out(&damage(&state)));
    let range = parts.last().unwrap().log.clone().unwrap();
    let verified = backup.verify().unwrap();
    assert!(verified.gaps[&SHARD].iter().map(|gap| gap.log_index).eq(range.first..=range.last), "{verified:?}");
    assert_eq!((verified.messages, verified.damages), (range.first - 1, Vec::new()));
}
