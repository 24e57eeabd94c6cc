//! A log that keeps one checkpoint a minute is signed to its end, for every reader and after every interruption.

use std::fs;
use std::path::{Path, PathBuf};

use super::{DAY, START, event, files, open, open_at, verified};
use crate::audit::copies::{LogCopies, LogSource, caught_up, each_piece, read_piece};
use crate::audit::verify::Fault;
use crate::audit::{AuditLogs, Day, LogCopyHead, LogDirectory, LogName, Signer, anchor, export};

const LOG: LogName = LogName::Login;

fn thinned(dir: &Path) -> AuditLogs {
    let mut logs = open(dir);
    logs.keep_fewer_checkpoints();
    logs
}

/// A record, and its checkpoint with cosignatures. Their number varies, so that notes also get shorter.
fn second(logs: &mut AuditLogs, now_ms: u64) {
    event(logs, LOG, now_ms, &"x".repeat(600));
    let signed = logs.checkpoint(now_ms).unwrap().into_iter().find(|signed| signed.log == LOG).unwrap();
    let cosign = |node| Signer::generate().cosign(&format!("node-{node}"), &signed.note, now_ms / 1_000);
    let lines: String = (0..=now_ms / 1_000 % 4).map(cosign).collect();
    logs.cosigned(LOG, &signed.note.clone().with(&lines)).unwrap();
    logs.commit().unwrap();
}

/// As a backup, or another node, has it.
fn copy(logs: &AuditLogs, keeper: &Path) -> PathBuf {
    let copies = LogCopies::beside(&keeper.join("audit")).unwrap();
    let source = LogSource { cluster: "c".to_owned(), node: 1 };
    let state = logs.lengths().state(LogCopyHead::default());
    let read = |path: &str, offset, end| read_piece(logs.dir(), path, offset, end);
    each_piece(read, &source, state, |_, _| Ok(true), |piece| copies.write(&piece)).unwrap();
    copies.dir(&source).unwrap()
}

#[test]
fn every_reader_has_the_newest_signature_and_copied_bytes_never_change() {
    let midnight = Day::of(START + DAY).start_ms();
    let dir = tempfile::tempdir().unwrap();
    let mut logs = thinned(dir.path());
    let mut settled = Vec::<(String, bytes::Bytes)>::new();
    let mut before = logs.lengths().state(LogCopyHead::default());
    for (round, now_ms) in (midnight - 70_000..midnight + 30_000).step_by(5_000).enumerate() {
        match round {
            5 => logs.rotate(now_ms).unwrap(),
            17 => {
                drop(logs);
                logs = open_at(dir.path(), now_ms).unwrap().0;
                logs.keep_fewer_checkpoints();
            }
            _ => {}
        }
        let version = logs.lengths().version();
        second(&mut logs, now_ms);
        assert_ne!(logs.lengths().version(), version);

        let scratch = tempfile::tempdir().unwrap();
        let copy = copy(&logs, scratch.path());
        let original = files(dir.path(), LOG);
        assert_eq!(verified(&original).unwrap().records, logs.size(LOG));
        assert_eq!(files(&copy, LOG), original, "round {round}");
        for (name, bytes) in &original {
            assert_eq!(fs::read(dir.path().join("login").join(name)).unwrap(), *bytes, "{name} without the journal");
        }
        for audit in [dir.path(), &copy] {
            let (anchor, checkpoint) = anchor(audit, LOG, now_ms).unwrap().unwrap();
            assert!(checkpoint.tree.size == logs.size(LOG) && anchor.checkpoint.contains("node-0"), "round {round}");
        }
        let exported = export(&LogDirectory::of_node(&copy, "login").unwrap(), &scratch.path().join("export"));
        assert_eq!(exported.unwrap().size, logs.size(LOG));

        let state = logs.lengths().state(LogCopyHead::default());
        assert!(caught_up(&before.files, state.files.clone(), [Day(0); 4]).is_some(), "round {round}");
        let read = |path: &str, len: u64| read_piece(dir.path(), path, 0, len).unwrap();
        assert!(settled.iter().all(|(path, bytes)| read(path, bytes.len() as u64) == *bytes), "round {round}");
        settled = state.files.iter().map(|(path, len)| (path.clone(), read(path, *len))).collect();
        before = state;
    }
}

#[test]
fn signatures_are_under_a_tenth_of_a_log_with_a_record_a_second() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = thinned(dir.path());
    (1..=300).for_each(|number| second(&mut logs, START + number * 1_000));
    let files = files(dir.path(), LOG);
    let report = verified(&files).unwrap();
    assert_eq!((report.checkpoints, report.longest_silence_ms), (7, 0));
    let bytes = |ends: &[&str]| -> usize {
        files.iter().filter(|(name, _)| ends.iter().any(|end| name.ends_with(end))).map(|(_, it)| it.len()).sum()
    };
    assert!(bytes(&[".notes", ".cosigned"]) * 10 < bytes(&[""]));
}

#[test]
fn the_newest_signature_outlives_a_power_cut_and_shows_that_ten_seconds_are_gone() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = thinned(dir.path());
    (1..=10).for_each(|number| second(&mut logs, START + number * 1_000));
    let early = files(dir.path(), LOG);
    (11..=20).for_each(|number| second(&mut logs, START + number * 1_000));
    let whole = files(dir.path(), LOG);
    drop(logs);

    let is_notes = |name: &str| name.ends_with(".notes") || name.ends_with(".cosigned");
    let mut cut = early.clone();
    cut.extend(whole.clone().into_iter().filter(|(name, _)| is_notes(name)));
    assert!(matches!(verified(&cut).unwrap_err().fault, Fault::Truncated { .. }));

    for (name, bytes) in &early {
        fs::write(dir.path().join("login").join(name), bytes).unwrap();
    }
    assert_eq!(files(dir.path(), LOG), whole);
    drop(open_at(dir.path(), START + 21_000).unwrap());
    let after = files(dir.path(), LOG);
    assert!(whole.iter().all(|(name, bytes)| after[name].starts_with(bytes)));
    assert_eq!(verified(&after).unwrap().crashes, 1);
}

#[test]
fn evidence_never_ends_at_an_older_checkpoint_because_hashes_are_behind() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = thinned(dir.path());
    (1..=10).for_each(|number| second(&mut logs, START + number * 1_000));
    let keeper = tempfile::tempdir().unwrap();
    let copy = copy(&logs, keeper.path());
    let hashes = fs::read(copy.join("login/hashes.0")).unwrap();
    for audit in [dir.path(), &copy] {
        fs::write(audit.join("login/hashes.0"), &hashes[..hashes.len() - 32]).unwrap();
        assert!(anchor(audit, LOG, START).is_err());
    }
}
