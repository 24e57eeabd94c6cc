//! Mangled logs, packages and data from other nodes are rejected without a panic.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use aws_lc_rs::digest::{SHA256, digest};

use crate::audit::{
    AuditRecord, Day, KeyStatement, LogCheckpoint, MANIFEST, PublicKey, Segment, SignedNote, Signer, TreeHead,
    Verifier, check_manifest,
};
use crate::cipher::{SealContext, ValueSealer};
use crate::files::{FileSealer, SealedPart};
use crate::vault::{Subject, VaultContents};
use crate::{SnapshotChunk, Spools, mangled};

#[test]
fn mangled_notes_and_what_they_state_are_refused_or_mean_the_same_again() {
    let root = "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=";
    let checkpoint = format!("c/node-1/login\n7\n{root}\nnumber 3\ntime 1800000000000\nepoch 2\n");
    let key = format!("c/node-1/login\n7\n{root}\nkey 3\npublic {root}\ntime 1800000000000\n");
    let note = format!("{checkpoint}\n\u{2014} c/node-1/login {}=\n", "A".repeat(91));
    mangled::each_text(&[&checkpoint, &key, &note], |text| {
        if let Some(checkpoint) = LogCheckpoint::decode(text) {
            assert_eq!(LogCheckpoint::decode(&checkpoint.encode()).as_ref(), Some(&checkpoint));
        }
        if let Some(key) = KeyStatement::decode(text) {
            assert_eq!(KeyStatement::decode(&key.encode()).as_ref(), Some(&key));
        }
        if let Ok(note) = SignedNote::parse(text.as_bytes()) {
            assert!(SignedNote::parse(note.encode().as_bytes()).is_ok());
        }
        LogCheckpoint::decode(text).is_some()
            || KeyStatement::decode(text).is_some()
            || SignedNote::parse(text.as_bytes()).is_ok()
    });
}

#[test]
fn a_mangled_record_of_an_audit_log_is_refused() {
    // Each kind of record, with the length of its facts. They follow the format, the kind and 32 more bytes.
    let kinds = [(0, 30), (1, 25), (2, 30), (3, 0), (4, 9), (5, 8), (6, 8)];
    let skeletons = kinds.map(|(kind, facts)| [vec![1, kind], vec![1; 32 + facts]].concat());
    mangled::each(&skeletons, |input| AuditRecord::read(input, &input[input.len() / 2..]).is_some());
}

#[test]
fn a_mangled_segment_of_an_audit_log_is_read_no_further_than_it_goes() {
    let intact = include_bytes!("../golden/audit-v1/2026-12-01.seg").to_vec();
    let mut without_next = intact.clone();
    without_next[8..16].fill(0xff);
    mangled::each(&[intact, without_next.clone()], |input| {
        let files = BTreeMap::from([("day".to_owned(), input.to_vec())]);
        let Ok(mut segment) = Segment::open(&files, "day") else { return input == without_next };
        while let Ok(Some(_)) = segment.read() {
            assert!(segment.next_sequence() > segment.first() && segment.offset() <= input.len() as u64);
        }
        segment.next_sequence() > segment.first() || input == without_next
    });
}

#[test]
fn a_mangled_day_is_refused_or_has_that_name() {
    let refused = "9223372036854775807-12-31";
    mangled::each_text(&["2026-11-30", "2024-02-29", refused], |text| {
        assert!(Day::named(text).is_none_or(|day| Day::of(day.start_ms()).to_string() == text));
        Day::named(text).is_some() || text == refused
    });
}

#[test]
fn a_mangled_value_or_part_of_a_file_does_not_open() {
    let values = ValueSealer::with_fixed_nonce(&[1; 32], [2; 24]);
    let context = SealContext::named("a");
    let parts = FileSealer::new(uuid::Uuid::nil(), &[1; 32]);
    let sealed = [values.seal(&context, b"value"), parts.seal(0, b"part").bytes().to_vec()];
    mangled::each(&sealed, |input| {
        assert_eq!(values.open(&context, input).is_ok(), input == sealed[0]);
        assert_eq!(SealedPart::of_bytes(input).is_some_and(|part| parts.open(0, &part).is_ok()), input == sealed[1]);
        sealed.iter().any(|example| example == input)
    });
}

#[test]
fn mangled_contents_of_a_vault_are_refused_or_mean_the_same_again() {
    let mut contents = VaultContents::generate();
    let whole = contents.to_bytes().to_vec();
    contents.destroy(Subject { app: 7, user: None });
    mangled::each(&[whole, contents.to_bytes().to_vec()], |input| {
        let Ok(bytes) = VaultContents::from_bytes(input).map(|read| read.to_bytes()) else { return false };
        assert_eq!(VaultContents::from_bytes(&bytes).unwrap().to_bytes(), bytes);
        true
    });
}

/// A file that is emptied and written again would be flushed by ext4, in each case.
fn overwrite(file: &File, bytes: &[u8]) {
    file.write_all_at(bytes, 0).unwrap();
    file.set_len(bytes.len() as u64).unwrap();
}

#[test]
fn a_mangled_spool_gives_its_chunk_unchanged_or_an_error() {
    let temp = tempfile::tempdir().unwrap();
    let spools = Spools::in_dir(temp.path()).unwrap();
    let chunk = SnapshotChunk::State(Vec::new());
    // Each spool has a key of its own, so the input says which bits are flipped, and where the file ends.
    mangled::each(&[vec![0; 64]], |flips| {
        let mut writer = spools.begin().unwrap();
        writer.add(&chunk).unwrap();
        let mut reader = writer.finish().unwrap();
        let path = fs::read_dir(temp.path().join("spool")).unwrap().next().unwrap().unwrap().path();
        let intact = fs::read(&path).unwrap();
        let changed: Vec<u8> = intact.iter().zip(flips).map(|(byte, flip)| byte ^ flip).collect();
        overwrite(&File::options().write(true).open(&path).unwrap(), &changed);
        assert_eq!(reader.next_chunk().ok(), (changed == intact).then(|| Some(chunk.clone())));
        changed == intact
    });
}

#[test]
fn a_mangled_manifest_of_an_export_with_a_right_signature_is_refused_or_lists_the_same_files() {
    const ORIGIN: &str = "c/node-1/login";
    let temp = tempfile::tempdir().unwrap();
    let signer = Signer::generate();
    let tree = TreeHead { size: 0, root: [0; 32] };
    let key = KeyStatement { origin: ORIGIN.to_owned(), tree, epoch: 0, public: signer.public(), time_ms: 1 };
    let keys = format!("{}\n", signer.sign(ORIGIN, &key.encode()).encode());
    fs::create_dir_all(temp.path().join("proof/login")).unwrap();
    fs::write(temp.path().join("proof/login/keys"), &keys).unwrap();
    let hash = crate::hex(digest(&SHA256, keys.as_bytes()).as_ref());
    let intact = format!("{ORIGIN}/export\ntime 1\nepoch 0\n{hash} proof/login/keys\n");
    let manifest = File::create(temp.path().join(MANIFEST)).unwrap();
    mangled::each_text(&[&intact], |text| {
        overwrite(&manifest, signer.sign(ORIGIN, text).encode().as_bytes());
        let Ok(log) = check_manifest(temp.path()) else { return false };
        assert!(log == "login" && text.lines().skip(2).eq(intact.lines().skip(2)));
        true
    });
}

#[test]
fn a_mangled_key_of_a_log_is_refused() {
    let intact = Verifier::of_log("c/node-1/login", PublicKey([1; 32])).encode();
    mangled::each_text(&[&intact], |text| {
        assert_eq!(Verifier::decode(text).is_some(), text.trim() == intact);
        text.trim() == intact
    });
}
