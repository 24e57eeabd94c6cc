//! The vault in pages: its costs, its conversion, and interrupted writes.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;
use std::time::Instant;

use super::page::runs;
use super::page_file::{KeyPageFile, PAGES};
use super::store::{FILE, NEXT};
use super::{SealedFiles, Subject, Vault, VaultContents};
use crate::NodeKey;
use crate::limits::VAULT_PAGE_BYTES;

fn provider(dir: &Path) -> SealedFiles {
    SealedFiles::new(dir, &NodeKey::from_bytes([7; 32]))
}

fn open(dir: &Path) -> io::Result<Vault> {
    Vault::open(dir, Box::new(provider(dir)))
}

/// The same in every run, so that the same pages split.
fn user(number: u64) -> Subject {
    let hash = blake3::hash(&number.to_be_bytes());
    Subject { app: 7, user: Some(u64::from_be_bytes(*hash.as_bytes().first_chunk().unwrap())) }
}

fn create(dir: &Path, erased: u64) -> Vault {
    let mut contents = VaultContents::generate();
    (0..erased).for_each(|number| assert!(contents.destroy(user(number))));
    Vault::create(dir, Box::new(provider(dir)), contents).unwrap()
}

fn stored(dir: &Path) -> blake3::Hash {
    blake3::hash(&VaultContents::read(dir, &provider(dir)).unwrap().to_bytes())
}

fn held(vault: &Vault) -> blake3::Hash {
    blake3::hash(&vault.contents().to_bytes())
}

fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    entries.map(|entry| (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap())).collect()
}

/// Returns the bytes that this thread has written to any file, as the kernel counts them.
#[cfg(target_os = "linux")]
fn written() -> usize {
    let counts = fs::read_to_string("/proc/thread-self/io").unwrap();
    counts.lines().find_map(|line| line.strip_prefix("wchar: ")).unwrap().parse().unwrap()
}

/// Has 100,000 earlier erasures with `JOURNEY_SCALE=10`.
#[cfg(target_os = "linux")]
#[test]
fn an_erasure_writes_the_same_after_many_as_after_none() {
    let many = if std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1") { 100_000 } else { 3_000 };
    let medians = [0, many].map(|earlier: u64| {
        let temp = tempfile::tempdir().unwrap();
        create(temp.path(), earlier).use_pages().unwrap();
        let size = || fs::metadata(temp.path().join(PAGES)).unwrap().len() as usize;
        let file = size();
        let began = Instant::now();
        let vault = open(temp.path()).unwrap();
        let opening = began.elapsed();
        let mut bytes = Vec::new();
        for number in earlier..earlier + 31 {
            let before = written();
            vault.destroy(&[user(number)]).unwrap();
            bytes.push(written() - before);
        }
        let each = (began.elapsed() - opening) / 31;
        bytes.sort_unstable();
        println!("{earlier} earlier erasures: a file of {file} bytes opens in {opening:?}");
        println!("  an erasure takes {each:?} and writes {} bytes in the median, {} at most", bytes[15], bytes[30]);
        assert!(bytes[0] > 3 * VAULT_PAGE_BYTES && bytes[30] < 6 * VAULT_PAGE_BYTES, "{bytes:?}");
        assert!(size() < file + 31 * VAULT_PAGE_BYTES, "slots are used again");
        assert!((0..earlier + 100).all(|number| vault.keys(user(number)).is_ok() == (number >= earlier + 31)));
        assert_eq!(stored(temp.path()), held(&vault));
        bytes[15]
    });
    assert_eq!(medians[0], medians[1]);
}

#[test]
fn the_released_layout_stays_until_pages_are_asked_for_and_no_key_changes() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path();
    let vault = create(dir, 0);
    let others = [Subject { app: 6, user: Some(1) }, Subject { app: 8, user: Some(1) }];
    let notes = others.map(|other| vault.keys(other).unwrap().seal("note", b"hello"));
    vault.destroy(&(0..3_000).map(user).collect::<Vec<_>>()).unwrap();
    assert!(fs::read(dir.join(FILE)).unwrap()[0] == 1 && !dir.join(PAGES).exists());
    let before = held(&vault);
    drop(vault);

    let vault = open(dir).unwrap();
    vault.set_purged(3_000);
    vault.use_pages().unwrap();
    assert_eq!(fs::read(dir.join(FILE)).unwrap()[0], 2);
    assert_eq!(stored(dir), before);
    // The app's keys lie below several index pages in each generation.
    assert!(vault.add_generation(2).unwrap());
    vault.destroy(&[Subject { app: 7, user: None }]).unwrap();
    drop(vault);

    let vault = open(dir).unwrap();
    assert_eq!((vault.purged(), vault.newest()), (3_000, 2));
    assert!(!vault.contents().has_any(&[Subject { app: 7, user: None }]));
    for (other, note) in others.iter().zip(&notes) {
        assert_eq!(vault.keys(*other).unwrap().open("note", note).unwrap(), b"hello");
    }
}

/// Makes a change, and opens what a power cut leaves in each of its steps.
fn cut_everywhere(dir: &Path, change: impl FnOnce()) {
    let before = files(dir);
    let old = stored(dir);
    change();
    let after = files(dir);
    let new = stored(dir);
    let root = |files: &BTreeMap<String, Vec<u8>>| files.keys().find(|name| name.starts_with("root-")).unwrap().clone();
    let check = |state: &BTreeMap<String, Vec<u8>>, expected: blake3::Hash| {
        let temp = tempfile::tempdir().unwrap();
        state.iter().for_each(|(name, bytes)| fs::write(temp.path().join(name), bytes).unwrap());
        let vault = open(temp.path()).unwrap();
        assert_eq!(held(&vault), expected);
        assert_eq!(files(temp.path()).keys().filter(|name| name.starts_with("root-")).count(), 1);
        vault.use_pages().unwrap();
        vault.destroy(&[user(999)]).unwrap();
        assert_eq!(stored(temp.path()), held(&vault));
    };

    let mut state = before.clone();
    let new_root = root(&after);
    for (name, whole) in [(new_root.as_str(), &after[&new_root]), (PAGES, &after[PAGES]), (NEXT, &after[FILE])] {
        let untouched = before.get(name).cloned().unwrap_or_default();
        // Every slot that is written at all is ruined, which covers any order of torn writes.
        let mut torn = whole.clone();
        for (number, slot) in torn.chunks_mut(VAULT_PAGE_BYTES).enumerate() {
            if untouched.chunks(VAULT_PAGE_BYTES).nth(number) != Some(&*slot) {
                slot.fill(0xaa);
            }
        }
        let short = whole[..untouched.len().midpoint(whole.len())].to_vec();
        for bytes in [untouched, short, torn, whole.clone()] {
            state.insert(name.to_owned(), bytes);
            check(&state, old);
        }
    }
    state.remove(NEXT);
    state.insert(FILE.to_owned(), after[FILE].clone());
    check(&state, new);
    state.insert(root(&before), vec![0xaa; 96]);
    check(&state, new);
    state.remove(&root(&before));
    assert_eq!(state, after, "these were all steps");
}

#[test]
fn a_power_cut_in_a_conversion_or_an_erasure_loses_no_other_key() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path();
    let vault = create(dir, 20);
    cut_everywhere(dir, || vault.use_pages().unwrap());
    cut_everywhere(dir, || _ = vault.destroy(&[user(20)]).unwrap());
    let old = files(dir);
    // These erasures use freed slots and split pages.
    cut_everywhere(dir, || _ = vault.destroy(&(21..40).map(user).collect::<Vec<_>>()).unwrap());
    drop(vault);
    for name in [PAGES, FILE] {
        fs::write(dir.join(name), &old[name]).unwrap();
        assert!(open(dir).is_err(), "an old {name} does not open");
    }
}

#[test]
fn failed_writes_lose_nothing_and_can_be_repeated() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path();
    let vault = create(dir, 20);
    for number in 20..23 {
        let before = stored(dir);
        fs::create_dir(dir.join(NEXT)).unwrap();
        assert_eq!(vault.use_pages().is_err(), number == 20);
        assert!(vault.destroy(&[user(number)]).is_err() && vault.destroy(&[user(99)]).is_err());
        assert_eq!(stored(dir), before);
        fs::remove_dir(dir.join(NEXT)).unwrap();
        vault.destroy(&[user(number)]).unwrap();
        assert_eq!(stored(dir), held(&vault));
    }
}

#[test]
fn a_mangled_head_leads_to_no_pages_but_those_that_were_written() {
    let temp = tempfile::tempdir().unwrap();
    let contents = VaultContents::generate();
    let written = runs(&contents.generations[&1].0);
    let head = KeyPageFile::create(temp.path()).unwrap().write(&contents, 0).unwrap();
    crate::mangled::each(&[head.to_vec()], |input| {
        let Ok((_, found, _)) = KeyPageFile::read(temp.path(), input) else { return false };
        assert!(found.generations.values().flat_map(|tree| runs(&tree.0)).all(|run| written.contains(&run)));
        true
    });
}

#[test]
fn adopt_replaces_generations_but_keeps_destructions() {
    let dir = tempfile::tempdir().unwrap();
    let vault = create(dir.path(), 0);
    vault.use_pages().unwrap();
    let mut other = vault.contents();
    assert!(other.add_generation(2) && vault.add_generation(2).unwrap());
    vault.destroy(&[user(1)]).unwrap();
    vault.adopt(&other).unwrap();
    other.destroy(user(1));
    assert_eq!([held(&vault), stored(dir.path())], [blake3::hash(&other.to_bytes()); 2]);
}
