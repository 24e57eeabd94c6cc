//! Mangled logs, packages and data from other nodes are rejected without a panic.

use std::collections::BTreeMap;

use crate::audit::{AuditRecord, Day, KeyStatement, LogCheckpoint, Segment, SignedNote};
use crate::cipher::{SealContext, ValueSealer};
use crate::files::{FileSealer, SealedPart};
use crate::mangled;
use crate::vault::{Subject, VaultContents};

#[test]
fn mangled_notes_and_what_they_state_are_refused_or_mean_the_same_again() {
    let root = "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=";
    let checkpoint = format!("c/node-1/login\n7\n{root}\nnumber 3\ntime 1800000000000\nepoch 2\n");
    let key = format!("c/node-1/login\n7\n{root}\nkey 3\npublic {root}\ntime 1800000000000\n");
    let note = format!("{checkpoint}\n\u{2014} c/node-1/login {root}\n");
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
    });
}

#[test]
fn a_mangled_record_of_an_audit_log_is_refused() {
    let skeletons = [vec![1; 64], (0..=255).collect(), Vec::new()];
    mangled::each(&skeletons, |input| drop(AuditRecord::read(input, &input[input.len() / 2..])));
}

#[test]
fn a_mangled_segment_of_an_audit_log_is_read_no_further_than_it_goes() {
    let intact = include_bytes!("../golden/audit-v1/2026-12-01.seg").to_vec();
    let mut without_next = intact.clone();
    without_next[8..16].fill(0xff);
    mangled::each(&[intact, without_next], |input| {
        let files = BTreeMap::from([("day".to_owned(), input.to_vec())]);
        let Ok(mut segment) = Segment::open(&files, "day") else { return };
        while let Ok(Some(_)) = segment.read() {
            assert!(segment.next_sequence() > segment.first() && segment.offset() <= input.len() as u64);
        }
    });
}

#[test]
fn a_mangled_day_is_refused_or_has_that_name() {
    mangled::each_text(&["2026-11-30", "2024-02-29", "9223372036854775807-12-31"], |text| {
        assert!(Day::named(text).is_none_or(|day| Day::of(day.start_ms()).to_string() == text));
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
    });
}

#[test]
fn mangled_contents_of_a_vault_are_refused_or_mean_the_same_again() {
    let mut contents = VaultContents::generate();
    let whole = contents.to_bytes().to_vec();
    contents.destroy(Subject { app: 7, user: None });
    mangled::each(&[whole, contents.to_bytes().to_vec()], |input| {
        let Ok(bytes) = VaultContents::from_bytes(input).map(|read| read.to_bytes()) else { return };
        assert_eq!(VaultContents::from_bytes(&bytes).unwrap().to_bytes(), bytes);
    });
}
