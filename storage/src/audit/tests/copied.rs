//! Copies of logs on other nodes.

use std::fs;
use std::path::Path;

use chat::codec::{self, Kind};

use super::{DAY, START, event, files, open, verified};
use crate::audit::copies::{LogCopies, LogPiece, LogSource, LogVersion, each_piece, read_piece};
use crate::audit::verify::{AuditTrust, verify};
use crate::audit::{Day, IntactRecords, LogCopyHead, LogCopyState, LogDamage, LogDirectory, LogName};

/// Returns the number of intact records of three days, and whether there are no others.
fn intact(dir: &Path) -> (usize, bool) {
    let log = LogDirectory::of_node(dir, "login").unwrap();
    let mut damage = LogDamage::default();
    let count = (0..3).map(|days| IntactRecords::of_day(&log, Day::of(START + days * DAY), &mut damage).count()).sum();
    (count, damage.is_empty())
}

/// Changes each byte of the second day, and cuts the day there.
fn damage_is_noticed(dir: &Path) {
    let (all, is_whole) = intact(dir);
    assert!(is_whole);
    let path = dir.join(format!("login/{}.seg", Day::of(START + DAY)));
    let whole = fs::read(&path).unwrap();
    for at in 0..whole.len() {
        let mut changed = whole.clone();
        changed[at] ^= 1;
        for bytes in [&changed[..], &whole[..at]] {
            fs::write(&path, bytes).unwrap();
            let (count, is_whole) = intact(dir);
            assert!(!is_whole && (4..all).contains(&count), "byte {at}: {count} of {all} records");
        }
    }
    fs::write(&path, whole).unwrap();
}

#[test]
fn a_copy_verifies_after_a_broken_transfer_and_while_it_expires() {
    let original = tempfile::tempdir().unwrap();
    let mut logs = open(original.path());
    for now_ms in [START, START + DAY, START + 2 * DAY] {
        event(&mut logs, LogName::Login, now_ms, "a");
        logs.checkpoint(now_ms).unwrap();
    }
    let keeper = tempfile::tempdir().unwrap();
    let copies = LogCopies::beside(&keeper.path().join("audit")).unwrap();
    let source = LogSource { cluster: "c".to_owned(), node: 1 };
    let state = logs.lengths().state(LogCopyHead::default());
    let offset = state.files["login/keys"];
    let read = |path: &str, offset, end| read_piece(original.path(), path, offset, end);
    each_piece(read, &source, state, |_, _| Ok(true), |piece| copies.write(&piece)).unwrap();
    let path = "login/keys".to_owned();
    copies.write(&LogPiece { source: source.clone(), path, offset, bytes: "half".into(), is_last: false }).unwrap();
    let dir = copies.dir(&source).unwrap();
    assert_eq!(files(&dir, LogName::Login), files(original.path(), LogName::Login));
    verified(&files(&dir, LogName::Login)).unwrap();
    assert_eq!(intact(original.path()), intact(&dir));
    damage_is_noticed(&dir);

    copies.expire(&source, [Day::of(START + DAY); 4]).unwrap();
    assert!(!dir.join(format!("login/{}.seg", Day::of(START))).exists());
    let rest = files(&dir, LogName::Login);
    assert!(verified(&rest).is_err(), "an original must sign what it removes");
    assert_eq!(verify(&rest, None, &AuditTrust { is_copy: true, ..AuditTrust::default() }).unwrap().expired, 3);

    copies.expire(&source, [Day::of(START + 3 * DAY); 4]).unwrap();
    assert!(!dir.join("login").exists());
}

#[test]
fn each_damaged_file_is_repaired_from_an_intact_version_and_from_no_other() {
    let [own, intact, rewritten] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [state, _] = [&own, &rewritten].map(|dir| {
        let mut logs = open(dir.path());
        for now_ms in [START, START + DAY] {
            event(&mut logs, LogName::Login, now_ms, "a");
            logs.checkpoint(now_ms).unwrap();
        }
        logs.lengths().state(LogCopyHead::default())
    });
    let whole = files(own.path(), LogName::Login);
    fs::create_dir(intact.path().join("login")).unwrap();
    whole.iter().for_each(|(name, bytes)| fs::write(intact.path().join("login").join(name), bytes).unwrap());
    let source = LogSource { cluster: "c".to_owned(), node: 1 };
    let [read_own, read_intact, read_rewritten] =
        [&own, &intact, &rewritten].map(|dir| move |path: &str, offset, end| read_piece(dir.path(), path, offset, end));
    let version = LogVersion { source: &source, log: LogName::Login, state: &state, read: &read_own };
    assert_eq!(version.find_fault(), None);
    for (name, bytes) in whole.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        let path = format!("login/{name}");
        let mut changed = bytes.clone();
        changed[bytes.len() / 2] ^= 1;
        for damaged in [&changed[..], &bytes[..bytes.len() / 2]] {
            fs::write(own.path().join(&path), damaged).unwrap();
            let fault = version.find_fault().expect(name);
            let repair = |read| version.repair(own.path(), &fault, &LogVersion { read, ..version }).unwrap();
            assert!(repair(&read_own).is_empty(), "{name}");
            assert!(name == "keys" || repair(&read_rewritten).is_empty(), "{name}");
            assert_eq!(repair(&read_intact), std::slice::from_ref(&path));
            assert_eq!(files(own.path(), LogName::Login), whole);
        }
    }
}

#[test]
fn records_that_are_in_no_copy_are_named() {
    let keeper = tempfile::tempdir().unwrap();
    let copies = LogCopies::beside(&keeper.path().join("audit")).unwrap();
    copies.end(&LogSource { cluster: "c".to_owned(), node: 2 }, 61_000).unwrap();
    let heads = copies.expected("c", &[], Some(1_000));
    let gaps = heads.iter().flat_map(|(source, head)| source.gaps("c", head, true));
    let expected = [
        "records of node 2 until 1970-01-01 00:01:01 UTC",
        "records of the cluster before a restore until 1970-01-01 00:00:01 UTC",
    ];
    assert_eq!(gaps.map(|gap| gap.to_string()).collect::<Vec<_>>(), expected);
    let former = LogSource { cluster: "b".to_owned(), node: 1 }.gap("c", 0, None);
    assert_eq!(former.to_string(), "records of node 1 of the former cluster b until now");
}

#[test]
fn the_stored_forms_do_not_change() {
    let head = LogCopyHead { as_of_ms: 7, bytes: 8, is_final: true, ended_ms: Some(9), replaced_ms: None };
    let state = LogCopyState { head, files: [("k".to_owned(), 5)].into(), ..LogCopyState::default() };
    assert_eq!(state.encode()[2..], [7, 8, 1, 1, 9, 0, 1, 1, b'k', 5]);
    let state = LogCopyState { provisional: [("k".to_owned(), "n".into())].into(), ..state };
    assert_eq!(state.encode()[12..], [1, 1, b'k', 1, b'n']);
    let source = LogSource { cluster: "c".to_owned(), node: 2 };
    let piece = LogPiece { source, path: "k".to_owned(), offset: 3, bytes: "x".into(), is_last: true };
    assert_eq!(codec::encode(Kind::Engine, &piece).unwrap()[2..], [1, b'c', 2, 1, b'k', 3, 1, b'x', 1]);
}
