//! An attacker has the files, and even the current signing key: all changes to a log are detected and named.

use super::*;

fn log() -> Files {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = small(dir.path());
    logs.goodbye(START + DAY + 1).unwrap();
    files(dir.path(), LogName::Login)
}

fn segment_of(files: &Files) -> String {
    files.keys().find(|name| name.ends_with(".seg")).unwrap().clone()
}

/// The frames of a segment, each with its bytes.
fn frames(segment: &[u8]) -> Vec<Vec<u8>> {
    let mut frames = Vec::new();
    let mut rest = &segment[record::SEGMENT_HEADER..];
    while let Some(header) = rest.first_chunk::<{ record::FRAME_HEADER }>() {
        let (skeleton, blob) = record::lengths(header).unwrap();
        let (frame, after) = rest.split_at(record::FRAME_HEADER + skeleton + blob);
        frames.push(frame.to_vec());
        rest = after;
    }
    frames
}

fn with_frames(files: &Files, frames: &[Vec<u8>]) -> Files {
    let mut changed = files.clone();
    let name = segment_of(files);
    let header = files[&name][..record::SEGMENT_HEADER].to_vec();
    changed.insert(name, [header, frames.concat()].concat());
    changed
}

/// Replaces the hashes by those of the current records.
fn rehashed(mut files: Files) -> Files {
    let mut tree = merkle::Frontier::default();
    let mut hashes = Vec::new();
    let segments: Vec<_> = files.keys().filter(|name| name.ends_with(".seg")).cloned().collect();
    for name in segments {
        let mut segment = Segment::open(&files, &name).unwrap();
        while let Some(read) = segment.read().unwrap() {
            hashes.extend_from_slice(&read.leaf);
            tree.append(read.leaf, |_, _| {});
        }
    }
    files.insert("hashes.0".to_owned(), hashes);
    files
}

fn fault(files: &Files) -> (u64, Fault) {
    let found = verified(files).unwrap_err();
    (found.leaf, found.fault)
}

#[test]
fn every_flipped_bit_is_found() {
    let files = log();
    verified(&files).unwrap();
    let trust = trust_of(&files);
    let mut flips = 0;
    for (name, bytes) in &files {
        let mut changed = files.clone();
        for bit in (0..bytes.len() * 8).step_by(bit_step()) {
            let file = changed.get_mut(name).unwrap();
            file[bit / 8] ^= 1 << (bit % 8);
            let found = verify(&changed, Some("campanile/c/node-1/login"), &trust);
            assert!(found.is_err(), "{name}, bit {bit}");
            changed.get_mut(name).unwrap()[bit / 8] ^= 1 << (bit % 8);
            flips += 1;
        }
        changed.get_mut(name).unwrap().truncate(bytes.len() - 1);
        assert!(verify(&changed, Some("campanile/c/node-1/login"), &trust).is_err(), "{name} is cut");
    }
    assert!(flips > 30_000 / bit_step(), "{flips}");
}

#[test]
fn the_first_bad_record_is_named() {
    let files = log();
    let name = segment_of(&files);
    let frames = frames(&files[&name]);
    for bad in 2..frames.len() {
        let mut changed = frames.clone();
        // Changes the sealed part, which cannot be checked without the hash.
        *changed[bad].last_mut().unwrap() ^= 1;
        assert_eq!(fault(&with_frames(&files, &changed)), (bad as u64, Fault::Changed));
    }
    let mut changed = files.clone();
    changed.get_mut("hashes.0").unwrap()[5 * 32] ^= 1;
    assert_eq!(fault(&changed), (5, Fault::OtherHash));
}

#[test]
fn deleted_inserted_and_moved_records_are_named() {
    let files = log();
    let all = frames(&files[&segment_of(&files)]);
    let mut deleted = all.clone();
    deleted.remove(4);
    assert_eq!(fault(&with_frames(&files, &deleted)), (4, Fault::Sequence { found: 5 }));
    let mut inserted = all.clone();
    inserted.insert(4, all[3].clone());
    assert_eq!(fault(&with_frames(&files, &inserted)), (4, Fault::Sequence { found: 3 }));
    let mut moved = all.clone();
    moved.swap(4, 5);
    assert_eq!(fault(&with_frames(&files, &moved)), (4, Fault::Sequence { found: 5 }));
    // An attacker who also changes the hashes is detected at the next checkpoint.
    let mut changed = all;
    *changed[4].last_mut().unwrap() ^= 1;
    let (leaf, fault) = fault(&rehashed(with_frames(&files, &changed)));
    assert!(leaf <= 4 && matches!(fault, Fault::ChangedBefore { end } if end > 4), "{leaf} {fault}");
}

#[test]
fn whole_files_that_are_missing_or_older_are_named() {
    let files = log();
    let dir = tempfile::tempdir().unwrap();
    // The same log at an earlier time.
    let mut logs = open(dir.path());
    event(&mut logs, LogName::Login, START, "a");
    logs.checkpoint(START + 2).unwrap();
    let seen = logs.checkpoint(START + 70_000).unwrap().swap_remove(0).note;
    let before = super::files(dir.path(), LogName::Login);
    event(&mut logs, LogName::Login, START + 80_000, "b");
    let later = logs.checkpoint(START + 80_000).unwrap().swap_remove(0).note;
    let after = super::files(dir.path(), LogName::Login);
    for name in after.keys() {
        let mut mixed = after.clone();
        match before.get(name) {
            Some(old) if old != &after[name] => mixed.insert(name.clone(), old.clone()),
            Some(_) => continue,
            None => mixed.remove(name),
        };
        assert!(verified(&mixed).is_err(), "an older {name}");
    }
    // A log that was rolled back completely is valid in itself. Checkpoints from elsewhere reveal it.
    assert!(verified(&before).is_ok());
    let trust = |seen: &SignedNote| AuditTrust { seen: vec![seen.clone()], ..trust_of(&before) };
    assert!(verify(&before, None, &trust(&seen)).is_ok() && verify(&after, None, &trust(&seen)).is_ok());
    let rolled = verify(&before, None, &trust(&later)).unwrap_err();
    assert!(matches!(rolled.fault, Fault::RolledBack { .. }), "{rolled}");

    for name in files.keys() {
        let mut missing = files.clone();
        missing.remove(name);
        let empty = ["hashes.8", "hashes.16"].contains(&name.as_str());
        assert_eq!(verified_with(&files, &missing).is_err(), !empty, "{name} is missing");
    }
    let mut strange = files.clone();
    strange.insert("2026-11-31.seg".to_owned(), Vec::new());
    assert_eq!(fault(&strange).1, Fault::StrangeFile);
}

/// Verifies `files` with the trusted key of another set.
fn verified_with(trusted: &Files, files: &Files) -> Result<AuditReport, Finding> {
    verify(files, Some("campanile/c/node-1/login"), &trust_of(trusted))
}

#[test]
fn a_log_cut_off_at_a_checkpoint_is_found_by_its_number_or_by_a_witness_that_saw_it() {
    let files = log();
    let notes: Vec<String> = files.keys().filter(|name| name.ends_with(".notes")).cloned().collect();
    let text = String::from_utf8(files[&notes[0]].clone()).unwrap();
    let all: Vec<&str> = text.split_inclusive("\n\n").collect();
    // A note has two such parts: its text and its signatures.
    for missing in 0..all.len() / 2 - 1 {
        let mut changed = all.clone();
        changed.drain(missing * 2..missing * 2 + 2);
        let mut deleted = files.clone();
        deleted.insert(notes[0].clone(), changed.concat().into_bytes());
        let found = verified(&deleted).unwrap_err();
        assert!(matches!(found.fault, Fault::Checkpoint { .. }), "{found}");
    }
}

/// An attacker with the current key rewrites the past and signs it. The key is not valid for that epoch.
#[test]
fn the_present_key_does_not_sign_the_past() {
    let dir = tempfile::tempdir().unwrap();
    let logs = small(dir.path());
    let files = files(dir.path(), LogName::Login);
    let stolen = signing::of_epoch(dir.path(), &NodeKey::from_bytes([1; 32]), 1).unwrap();
    drop(logs);
    let name = segment_of(&files);
    let mut frames = frames(&files[&name]);
    *frames[4].last_mut().unwrap() ^= 1;
    let mut forged = rehashed(with_frames(&files, &frames));
    // All checkpoints are signed again over the changed records.
    let leaves: Vec<Hash> = forged["hashes.0"].chunks(32).map(|leaf| leaf.try_into().unwrap()).collect();
    let root = |size: u64| {
        let mut tree = merkle::Frontier::default();
        leaves[..size as usize].iter().for_each(|leaf| tree.append(*leaf, |_, _| {}));
        tree.root()
    };
    let names: Vec<_> = forged.keys().filter(|name| name.ends_with(".notes")).cloned().collect();
    for name in &names {
        let mut resigned = String::new();
        for note in archive::notes(&forged, name).unwrap() {
            let mut checkpoint = LogCheckpoint::decode(&note.unwrap().text).unwrap();
            checkpoint.tree.root = root(checkpoint.tree.size);
            resigned.push_str(&archive::note_bytes(&stolen.sign(&checkpoint.origin, &checkpoint.encode())));
        }
        forged.insert(name.clone(), resigned.into_bytes());
    }
    let found = verified(&forged).unwrap_err();
    assert!(matches!(found.fault, Fault::Checkpoint { .. }), "{found}");
    // The checkpoints may claim the later epoch, too.
    for name in &names {
        let text = String::from_utf8(forged[name].clone()).unwrap();
        let mut resigned = String::new();
        for part in text.split("\n\n").filter(|part| part.contains("epoch")) {
            let mut checkpoint = LogCheckpoint::decode(&format!("{part}\n")).unwrap();
            checkpoint.epoch = 1;
            resigned.push_str(&archive::note_bytes(&stolen.sign(&checkpoint.origin, &checkpoint.encode())));
        }
        forged.insert(name.clone(), resigned.into_bytes());
    }
    let found = verified(&forged).unwrap_err();
    assert!(matches!(found.fault, Fault::Checkpoint { .. }), "{found}");
}

#[test]
fn another_key_and_another_log_are_found() {
    let files = log();
    let other = log();
    let trust = trust_of(&other);
    assert_eq!(verify(&files, None, &trust).unwrap_err().fault, Fault::OtherKey);
    let trust = trust_of(&files);
    assert!(verify(&files, Some("campanile/c/node-2/login"), &trust).is_err());
}

#[test]
fn two_histories_of_one_log_are_found() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    event(&mut logs, LogName::Login, START, "a");
    logs.checkpoint(START).unwrap();
    drop(logs);
    // The whole directory is copied, and both logs continue.
    let copy = tempfile::tempdir().unwrap();
    copy_all(dir.path(), copy.path());
    let go_on = |dir: &Path, facts: &str| {
        let (mut logs, _) = open_at(dir, START + 1).unwrap();
        event(&mut logs, LogName::Login, START + 1, facts);
        logs.checkpoint(START + 2).unwrap().swap_remove(0).note
    };
    let _ = go_on(dir.path(), "one");
    let theirs = go_on(copy.path(), "two");
    let files = files(dir.path(), LogName::Login);
    let trust = AuditTrust { seen: vec![theirs], ..trust_of(&files) };
    assert!(verified(&files).is_ok());
    assert!(matches!(verify(&files, None, &trust).unwrap_err().fault, Fault::Fork { .. }));
}

fn copy_all(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.as_ref().unwrap().path();
        let to = to.join(entry.unwrap().file_name());
        if path.is_dir() {
            fs::create_dir_all(&to).unwrap();
            copy_all(&path, &to);
        } else {
            fs::copy(path, to).unwrap();
        }
    }
}

#[test]
fn a_signed_gap_is_counted() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    let gap = RecordEntry::Gap { cause: GapCause::Overload, first_ms: START, last_ms: START + 5, count: 7 };
    logs.append(LogName::Usage, START + 5, gap, None).unwrap();
    logs.checkpoint(START + 5).unwrap();
    let files = files(dir.path(), LogName::Usage);
    let report = verify(&files, None, &trust_of(&files)).unwrap();
    assert_eq!((report.gaps, report.missed), (1, 7));
}

#[test]
fn cosignatures_are_checked_against_the_witnesses_that_are_known() {
    let dir = tempfile::tempdir().unwrap();
    let mut logs = open(dir.path());
    event(&mut logs, LogName::Login, START, "a");
    let signed = logs.checkpoint(START).unwrap().swap_remove(0);
    let witness = Signer::generate();
    let known = Verifier::of_witness("campanile/c/node-2/witness", witness.public());
    let note = signed.note.clone().with(&witness.cosign(&known.name, &signed.note, START / 1_000));
    logs.cosigned(LogName::Login, &note).unwrap();
    logs.commit().unwrap();
    let files = files(dir.path(), LogName::Login);
    let trust = |witnesses| AuditTrust { witnesses, ..trust_of(&files) };
    assert_eq!(verify(&files, None, &trust(vec![known.clone()])).unwrap().cosigned, 1);
    let stranger = Verifier::of_witness(&known.name, Signer::generate().public());
    let found = verify(&files, None, &trust(vec![stranger])).unwrap_err();
    assert!(matches!(found.fault, Fault::Checkpoint { .. }), "{found}");
}

#[test]
fn a_mangled_log_is_refused_or_has_the_same_records() {
    let files = log();
    let trust = trust_of(&files);
    let root = verified(&files).unwrap().root;
    for (name, bytes) in &files {
        let mut changed = files.clone();
        crate::mangled::sample(64, std::slice::from_ref(bytes), |input| {
            changed.insert(name.clone(), input.to_vec());
            let Ok(report) = verify(&changed, None, &trust) else { return false };
            assert!(report.root == root, "{name}");
            true
        });
    }
}
