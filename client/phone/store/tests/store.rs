//! The store on real files. `ffi/src/tests.rs` has the errors as an app meets them, and a full disk.

#![cfg(test)]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use campanile_store::{Records, Store, StoreError};

fn open(path: &Path) -> Result<(Store, Records), StoreError> {
    Store::open(path, &[7; 32], "alice@example")
}

fn put(name: &str, value: &str) -> (String, Option<Vec<u8>>) {
    (name.to_owned(), Some(value.into()))
}

fn records(pairs: &[(&str, &str)]) -> Records {
    pairs.iter().map(|&(name, value)| (name.to_owned(), value.into())).collect()
}

#[test]
fn records_come_back_and_the_file_shows_nothing_of_them() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("not yet there/chat");
    let (mut store, found) = open(&path).unwrap();
    assert!(found.is_empty());
    store.commit([put("outbox/1", "watermelon"), put("outbox/2", "pineapple"), put("format", "")]).unwrap();
    store.commit([("outbox/1".to_owned(), None), put("outbox/2", "apricot"), put("outbox/2", "🍑\0")]).unwrap();
    drop(store);

    assert_eq!(open(&path).unwrap().1, records(&[("outbox/2", "🍑\0"), ("format", "")]));
    let content = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
    for word in ["alice@example", "outbox", "watermelon", "pineapple"] {
        assert!(!content.contains(word), "{word}");
    }
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o077, 0);
}

#[test]
fn an_open_store_is_neither_opened_nor_deleted_by_another() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat");
    let (store, _) = open(&path).unwrap();
    assert!(matches!(open(&path), Err(StoreError::InUse)));
    assert!(matches!(Store::delete_at(&path), Err(StoreError::InUse)));

    store.delete().unwrap();
    Store::delete_at(&path).unwrap();
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
}

#[test]
fn a_crash_during_the_first_start_does_no_harm() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("chat.new"), "half a file").unwrap();
    fs::write(directory.path().join("chat.lock"), "").unwrap();
    assert!(open(&directory.path().join("chat")).unwrap().1.is_empty());
}

/// The file cut short, and with one bit changed: in redb's header, and at the start of each page in use.
fn damaged_copies(file: &[u8]) -> impl Iterator<Item = (String, Vec<u8>)> {
    let cuts = [0, 1, 100, 4096, file.len() / 2, file.len() - 1];
    let pages = (4096..file.len()).step_by(4096).filter(|page| file[*page] != 0);
    let places = (0..32).chain((32..320).step_by(8)).chain(pages.flat_map(|page| [0, 3, 7, 90].map(|at| page + at)));
    let changed = places.map(|at| {
        let mut copy = file.to_vec();
        copy[at] ^= 1;
        (format!("byte {at}"), copy)
    });
    changed.chain(cuts.map(|length| (format!("cut to {length}"), file[..length].to_vec())))
}

#[test]
fn damage_is_reported_or_costs_no_record() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chat");
    let (mut store, _) = open(&path).unwrap();
    store.commit([put("outbox/1", "one")]).unwrap();
    store.commit([put("outbox/2", "two")]).unwrap();
    let killed = fs::read(&path).unwrap();
    drop(store);
    let closed = fs::read(&path).unwrap();

    let mut reported = 0;
    // That bit says whether the last commit was finished. Changing it gives exactly the file of an earlier kill (ADR 150).
    let after_a_kill = damaged_copies(&killed).filter(|(damage, _)| damage != "byte 9");
    for (damage, copy) in damaged_copies(&closed).chain(after_a_kill) {
        fs::write(&path, &copy).unwrap();
        match open(&path) {
            Ok((_, found)) => assert_eq!(found, records(&[("outbox/1", "one"), ("outbox/2", "two")]), "{damage}"),
            Err(StoreError::Damaged { .. }) => reported += 1,
            Err(other) => panic!("{damage}: {other}"),
        }
        assert!(fs::read(&path).unwrap() == copy, "{damage}: the file was changed");
    }
    assert!(reported > 50, "{reported}");
}

#[test]
fn a_copy_of_a_file_is_sealed_and_any_part_of_it_can_be_read() {
    let directory = tempfile::tempdir().unwrap();
    let (store, _) = Store::open(&directory.path().join("chat"), &[1; 32], "alice").unwrap();
    let copies = store.copies();
    let bytes: Vec<u8> = b"a secret photo ".iter().copied().cycle().take(140_000).collect();
    for size in [0, 65_536, 140_000] {
        copies.add(&size.to_string(), &bytes[..size]).unwrap();
        assert_eq!(copies.size(&size.to_string()).unwrap(), size as u64);
    }
    let mut part = vec![0; 70_000];
    copies.read("140000", 65_000, &mut part).unwrap();
    assert!(part == bytes[65_000..135_000]);
    assert!(copies.read("140000", 70_001, &mut part).is_err());

    let path = directory.path().join("chat.files/65536");
    assert!(!String::from_utf8_lossy(&std::fs::read(&path).unwrap()).contains("secret"));
    std::fs::rename(&path, path.with_file_name("other")).unwrap();
    assert!(copies.read("other", 0, &mut [0]).is_err());
}
