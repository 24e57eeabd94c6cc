use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::verify::{AuditReport, AuditTrust, Fault, Finding, verify};
use super::*;
use crate::secret::NodeKey;
use crate::vault::{TEST_KEYS, Vault};

const START: u64 = 1_796_000_000_000;
const DAY: u64 = 24 * 60 * 60 * 1_000;

/// The distance between two bits that are flipped: 1 with `JOURNEY_SCALE=10`. Seven still reaches every byte, and every
/// position in a byte.
fn bit_step() -> usize {
    if std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1") { 1 } else { 7 }
}

fn open_at(dir: &Path, now_ms: u64) -> Result<(AuditLogs, OpenedLogs), AuditError> {
    let vault = Vault::of_a_test(dir, &TEST_KEYS);
    let key = NodeKey::from_bytes([1; 32]);
    AuditLogs::open(AuditOptions { dir: dir.to_owned(), cluster: "c".to_owned(), node: 1, key, vault }, now_ms)
}

fn open(dir: &Path) -> AuditLogs {
    open_at(dir, START).unwrap().0
}

fn event(logs: &mut AuditLogs, log: LogName, time_ms: u64, facts: &str) -> u64 {
    let entry = RecordEntry::Event(facts.as_bytes().to_vec());
    let alice = logs.vault().name("main", Some("alice"));
    logs.append(log, time_ms, entry, Some((alice, b"203.0.113.9"))).unwrap()
}

type Files = BTreeMap<String, Vec<u8>>;

fn files(dir: &Path, log: LogName) -> Files {
    let directory = LogDirectory::of_node(dir, log.as_str()).unwrap();
    let read = |name: String| {
        let mut bytes = Vec::new();
        std::io::Read::read_to_end(&mut directory.open(&name).unwrap(), &mut bytes).unwrap();
        (name, bytes)
    };
    directory.names().unwrap().into_iter().map(read).collect()
}

fn trust_of(files: &Files) -> AuditTrust {
    let note = archive::key_notes(files).unwrap().swap_remove(0);
    let first_key = KeyStatement::decode(&note.text).unwrap().public;
    AuditTrust { first_key: Some(first_key), complete: true, ..AuditTrust::default() }
}

fn verified(files: &Files) -> Result<AuditReport, Finding> {
    verify(files, Some("campanile/c/node-1/login"), &trust_of(files))
}

/// A log of some records with checkpoints between them, over two days and two keys.
fn small(dir: &Path) -> AuditLogs {
    let mut logs = open(dir);
    for round in 0..4u64 {
        let now_ms = START + round * 1_000;
        event(&mut logs, LogName::Login, now_ms, "a");
        event(&mut logs, LogName::Login, now_ms + 1, "b");
        logs.checkpoint(now_ms + 2).unwrap();
    }
    event(&mut logs, LogName::Login, START + DAY, "next day");
    logs.checkpoint(START + DAY).unwrap();
    logs
}

#[test]
fn what_was_written_holds_and_a_goodbye_is_seen() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = small(dir.path());
    logs.goodbye(START + DAY + 5).unwrap();
    let report = verified(&files(dir.path(), LogName::Login)).unwrap();
    // The key, opened, eight records, the next day's key and record, the goodbye.
    assert_eq!((report.records, report.keys, report.unsigned, report.crashes), (13, 2, 0, 0));
    assert!(report.stopped && report.anchored && report.gaps == 0);

    let (mut logs, opened) = open_at(dir.path(), START + DAY + 10).unwrap();
    assert_eq!(opened, OpenedLogs { before: Before::Goodbye, torn_bytes: 0 });
    assert_eq!(event(&mut logs, LogName::Login, START + DAY + 11, "again"), 14);
    logs.checkpoint(START + DAY + 12).unwrap();
    assert_eq!(verified(&files(dir.path(), LogName::Login)).unwrap().records, 15);
}

#[test]
fn a_kill_loses_nothing_that_was_committed() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    event(&mut logs, LogName::Login, START, "kept");
    logs.commit().unwrap();
    event(&mut logs, LogName::Login, START, "never committed");
    drop(logs);
    let (mut logs, opened) = open_at(dir.path(), START + 1).unwrap();
    assert_eq!(opened.before, Before::Crash);
    assert_eq!(logs.size(LogName::Login), 4);
    logs.checkpoint(START + 2).unwrap();
    let report = verified(&files(dir.path(), LogName::Login)).unwrap();
    assert_eq!((report.records, report.crashes), (4, 1));
}

/// A power cut may lose any part of the unsynced files. The journal restores them.
#[test]
fn files_behind_the_journal_are_written_again() {
    let dir = tempfile::tempdir().unwrap();
    drop(small(dir.path()));
    let whole = files(dir.path(), LogName::Login);
    for name in whole.keys() {
        for keep in [0, 1] {
            let path = dir.path().join("login").join(name);
            let bytes = fs::read(&path).unwrap();
            let synced = &bytes[..bytes.len() * keep / 2];
            fs::write(&path, synced).unwrap();
            assert_eq!(files(dir.path(), LogName::Login), whole, "{name}");
        }
    }
    let (logs, _) = open_at(dir.path(), START + DAY + 1).unwrap();
    drop(logs);
    assert_eq!(verified(&files(dir.path(), LogName::Login)).unwrap().records, 13);
}

#[test]
fn a_journal_of_many_megabytes_begins_anew_and_nothing_is_lost() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    let facts = "x".repeat(8_000);
    for round in 0..40 {
        for log in LogName::ALL {
            for _ in 0..20 {
                event(&mut logs, log, START + round, &facts);
            }
        }
        logs.commit().unwrap();
    }
    assert!(fs::metadata(dir.path().join(journal::JOURNAL)).unwrap().len() < 10_000_000);
    logs.checkpoint(START + 50).unwrap();
    drop(logs);
    for log in LogName::ALL {
        let files = files(dir.path(), log);
        assert_eq!(verify(&files, None, &trust_of(&files)).unwrap().records, 802);
    }
    assert_eq!(open_at(dir.path(), START + 51).unwrap().0.size(LogName::Usage), 803);
}

#[test]
fn silence_is_signed_each_minute_and_a_key_lasts_a_day() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    assert!(logs.checkpoint(START + 59_999).unwrap().is_empty());
    assert_eq!(logs.checkpoint(START + 60_000).unwrap().len(), 4);
    let signed = logs.checkpoint(START + DAY).unwrap();
    let checkpoint = LogCheckpoint::decode(&signed[0].note.text).unwrap();
    assert_eq!((checkpoint.epoch, checkpoint.number), (1, 2));
    let secrets = fs::read_dir(dir.path()).unwrap().filter_map(|entry| entry.unwrap().file_name().into_string().ok());
    let secrets: Vec<_> = secrets.filter(|name| name.starts_with("signing-")).collect();
    assert_eq!(secrets, ["signing-1.secret"]);
    // A day without a checkpoint is reported.
    let report = verified(&files(dir.path(), LogName::Login)).unwrap();
    assert_eq!(report.longest_silence_ms, DAY - 60_000);
}

#[test]
fn whole_days_expire_and_what_is_kept_is_still_proved() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    for day in 0..6 {
        for second in 0..3 {
            event(&mut logs, LogName::Login, START + day * DAY + second * 1_000, "x");
            logs.checkpoint(START + day * DAY + second * 1_000).unwrap();
        }
    }
    let old = LogCheckpoint::decode(&logs.checkpoint(START + 6 * DAY).unwrap()[0].note.text).unwrap();
    let keep = |log| if log == LogName::Login { 3 } else { 1_000 };
    assert_eq!(logs.expire(START + 6 * DAY, keep).unwrap(), 3);
    assert_eq!(logs.expire(START + 6 * DAY, keep).unwrap(), 0);
    logs.checkpoint(START + 6 * DAY + 1).unwrap();
    let now = files(dir.path(), LogName::Login);
    let report = verified(&now).unwrap();
    assert!(report.expired >= 9 && report.records > 18, "{report:?}");
    // A proof from before the end of the expired days.
    let size = logs.size(LogName::Login);
    let path = logs.consistency(LogName::Login, 5, size).unwrap();
    assert!(!path.is_empty() && old.tree.size < size);
    // Without the record about the expiry, the removed records count as missing.
    let mut silent = now.clone();
    let oldest = silent.keys().find(|name| name.ends_with(".seg")).unwrap().clone();
    silent.remove(&oldest);
    assert!(matches!(verified(&silent), Err(Finding { fault: Fault::Missing { .. }, .. })));
    drop(logs);
    open_at(dir.path(), START + 7 * DAY).unwrap();
}

#[test]
fn a_clock_that_is_set_back_keeps_the_order_and_is_told() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    event(&mut logs, LogName::Login, START + 3_600_000, "before");
    logs.checkpoint(START + 3_600_000).unwrap();
    for second in 0..5 {
        event(&mut logs, LogName::Login, START + second, "after");
        logs.checkpoint(START + second).unwrap();
    }
    let report = verified(&files(dir.path(), LogName::Login)).unwrap();
    assert_eq!((report.clock_set_back, report.records), (1, 9));
}

#[test]
fn a_clock_that_was_far_ahead_keeps_no_node_from_signing() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    logs.checkpoint(START + 400 * DAY).unwrap();
    let signed = |logs: &mut AuditLogs, now_ms| !logs.checkpoint(now_ms).unwrap().is_empty();
    assert!(signed(&mut logs, START + 1_000), "that it was set back");
    let epoch = logs.epoch(LogName::Login);
    assert!(!signed(&mut logs, START + 2_000) && signed(&mut logs, START + 61_000), "silence");
    logs.checkpoint(START + 1_000 + DAY).unwrap();
    assert_eq!(logs.epoch(LogName::Login), epoch + 1, "a key lasts a day");
    verified(&files(dir.path(), LogName::Login)).unwrap();
}

#[test]
fn a_node_does_not_open_what_was_changed() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = small(dir.path());
    logs.goodbye(START + DAY + 1).unwrap();
    let path = dir.path().join("login");
    let newest = |end: &str| archive::newest(&LogDirectory::new(&path).names().unwrap(), end).unwrap().to_owned();
    for name in [newest(".seg"), newest(".notes"), "hashes.0".to_owned(), "keys".to_owned()] {
        let whole = fs::read(path.join(&name)).unwrap();
        let mut changed = whole.clone();
        let at = whole.len() - 40;
        changed[at] ^= 4;
        fs::write(path.join(&name), changed).unwrap();
        assert!(open_at(dir.path(), START + DAY + 2).is_err(), "{name}");
        fs::write(path.join(&name), &whole[..whole.len() - 40]).unwrap();
        assert!(open_at(dir.path(), START + DAY + 2).is_err(), "{name}");
        fs::write(path.join(&name), whole).unwrap();
    }
    open_at(dir.path(), START + DAY + 2).unwrap();
}

#[test]
fn a_blob_opens_with_its_subject_key_alone() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    let sequence = event(&mut logs, LogName::Login, START, "login");
    logs.commit().unwrap();
    let files = files(dir.path(), LogName::Login);
    let name = archive::newest(&files.keys().cloned().collect::<Vec<_>>(), ".seg").unwrap().to_owned();
    let mut segment = Segment::open(&files, &name).unwrap();
    let mut last = None;
    while let Some(read) = segment.read().unwrap() {
        last = Some(read.record);
    }
    let record = last.unwrap();
    assert_eq!(record.sequence, sequence);
    let opened = || open_blob(logs.vault(), logs.origin(LogName::Login), &record);
    assert_eq!(opened().unwrap(), b"203.0.113.9");
    assert!(!files[&name].windows(11).any(|bytes| bytes == b"203.0.113.9"));

    logs.vault().destroy(&[logs.vault().name("main", Some("alice"))]).unwrap();
    assert_eq!(opened(), Err(crate::SealError::Destroyed));
    event(&mut logs, LogName::Login, START, "login");
    logs.checkpoint(START).unwrap();
    let files = self::files(dir.path(), LogName::Login);
    assert_eq!(verified(&files).unwrap().unsigned, 0, "every proof holds, and what happens since is on record");
}

#[test]
fn an_export_ends_at_a_checkpoint_and_every_flipped_bit_of_it_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = small(dir.path());
    // The log continues after the newest checkpoint: into the next day, and with a key that has signed no checkpoint
    // yet.
    event(&mut logs, LogName::Login, START + DAY, "unsigned");
    event(&mut logs, LogName::Login, START + 2 * DAY, "unsigned");
    logs.rotate(START + 2 * DAY).unwrap();
    let to = tempfile::tempdir().unwrap();
    let log = LogDirectory::of_node(dir.path(), "login").unwrap();
    let exported = export(&log, &to.path().join("proof/login")).unwrap();
    let proof = LogDirectory::new(&to.path().join("proof/login"));
    let trust = AuditTrust { complete: true, ..AuditTrust::default() };
    assert_eq!(verify(&proof, None, &trust).unwrap().records, exported.size);
    assert!(verify(&log, None, &trust).is_err() && verify(&log, None, &AuditTrust::default()).unwrap().unsigned == 3);
    // The checkpoint's key is removed by now, as after a day, so the log gets another checkpoint first.
    logs.checkpoint(START + 2 * DAY).unwrap();
    fs::remove_dir_all(to.path().join("proof")).unwrap();
    let exported =
        export(&LogDirectory::of_node(dir.path(), "login").unwrap(), &to.path().join("proof/login")).unwrap();
    fs::write(to.path().join("login.jsonl"), "{}\n").unwrap();
    seal_export(to.path(), &exported, dir.path(), &NodeKey::from_bytes([1; 32]), START).unwrap();
    assert_eq!(check_manifest(to.path()).unwrap(), "login");
    for name in ["login.jsonl", "manifest"] {
        let path = to.path().join(name);
        let whole = fs::read(&path).unwrap();
        for bit in (0..whole.len() * 8).step_by(bit_step()) {
            let mut changed = whole.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            fs::write(&path, changed).unwrap();
            assert!(check_manifest(to.path()).is_err(), "{name}, bit {bit}");
        }
        fs::write(&path, whole).unwrap();
    }
    fs::write(to.path().join("more"), "").unwrap();
    assert_eq!(check_manifest(to.path()).unwrap_err().to_string(), "more is not what was exported");
    fs::remove_file(to.path().join("login.jsonl")).unwrap();
    assert_eq!(check_manifest(to.path()).unwrap_err().to_string(), "login.jsonl was exported, but is missing");
}

mod copied;
mod hostile;
mod replaced;

/// A log in its first format. A failure means that old logs can no longer be verified: restore the old layout, or give
/// the new one a format number of its own. The folder is written if it is missing.
#[test]
fn what_was_ever_written_is_still_verified() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/audit-v1");
    if !golden.exists() && std::env::var_os("CAMPANILE_WRITE_GOLDEN").is_some() {
        let dir = tempfile::tempdir().unwrap();
        let mut logs = small(dir.path());
        let gap = RecordEntry::Gap { cause: GapCause::Overload, first_ms: START, last_ms: START + 5, count: 7 };
        logs.append(LogName::Login, START + DAY, gap, None).unwrap();
        logs.goodbye(START + DAY + 5).unwrap();
        fs::create_dir_all(&golden).unwrap();
        for (name, bytes) in files(dir.path(), LogName::Login) {
            fs::write(golden.join(name), bytes).unwrap();
        }
    }
    let log = LogDirectory::new(&golden);
    let report =
        verify(&log, Some("campanile/c/node-1/login"), &AuditTrust { complete: true, ..AuditTrust::default() })
            .unwrap();
    assert_eq!((report.records, report.missed, report.keys, report.stopped), (14, 7, 2, true));
}

#[test]
fn an_excerpt_proves_its_records_and_every_bit_of_them() {
    let dir = tempfile::tempdir().unwrap();
    let logs = small(dir.path());
    let (anchor, checkpoint) = anchor(dir.path(), LogName::Login, START).unwrap().unwrap();
    let span = ExcerptSpan { since_ms: START, until_ms: START + 2 * DAY, from: 0, size: checkpoint.tree.size };
    let events = |record: &AuditRecord| matches!(&record.entry, RecordEntry::Event(facts) if facts == b"b");
    let page = excerpt(dir.path(), LogName::Login, &span, 1 << 20, events).unwrap();
    assert_eq!((page.records.len(), page.next), (4, None));
    let small = excerpt(dir.path(), LogName::Login, &span, 1, events).unwrap();
    let rest = ExcerptSpan { from: small.next.unwrap(), ..span };
    let rest = excerpt(dir.path(), LogName::Login, &rest, 1 << 20, events).unwrap();
    assert_eq!([small.records, rest.records].concat(), page.records, "page by page it is the same");

    assert_eq!(check_anchor(&anchor, None, &[]).unwrap(), checkpoint);
    assert!(check_anchor(&anchor, Some(PublicKey([7; 32])), &[]).is_err());
    for proved in &page.records {
        assert!(events(&check_record(proved, &checkpoint).unwrap()));
        for bit in 0..(proved.skeleton.len() + proved.blob.len()) * 8 {
            let mut changed = proved.clone();
            let skeleton = changed.skeleton.len();
            match bit / 8 {
                byte if byte < skeleton => changed.skeleton[byte] ^= 1 << (bit % 8),
                byte => changed.blob[byte - skeleton] ^= 1 << (bit % 8),
            }
            assert!(check_record(&changed, &checkpoint).is_err(), "bit {bit}");
        }
    }
    let signed = sign_beside(dir.path(), &NodeKey::from_bytes([1; 32]), &checkpoint, "sha256 x\n").unwrap();
    assert_eq!(check_beside(&signed, &anchor, &checkpoint).unwrap(), "sha256 x\n");
    assert!(check_beside(&signed.replace("sha256 x", "sha256 y"), &anchor, &checkpoint).is_err());
    drop(logs);
}
