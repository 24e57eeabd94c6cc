//! The vault's file. Its contents are sealed with a key of their own, which the root provider wraps for the file's
//! epoch. Every change is written in a new epoch, and the old epoch's key is destroyed: then no old copy of the file
//! can be opened, even if a disk still has one.
//!
//! `[format u8][epoch u64][wrapped key u16 + bytes][sealed contents]`, numbers big-endian. Format 2 has the head of
//! a [`KeyPageFile`] in the place of the contents.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::contents::VaultContents;
use super::page_file::{KeyPageFile, PAGES};
use super::root::{Assurance, RootProvider};
use crate::cipher::{SealContext, ValueSealer};
use crate::secret::{invalid, random_key};

const WHOLE: u8 = 1;
const PAGED: u8 = 2;
pub(super) const FILE: &str = "vault.secret";
pub(super) const NEXT: &str = "vault.next";

pub(super) struct Store {
    /// Held while the store is open: two writers would destroy each other's keys. Nothing is written without it.
    lock: Option<File>,
    dir: PathBuf,
    provider: Box<dyn RootProvider>,
    pub(super) state: VaultFileState,
}

#[derive(Default)]
pub(super) struct VaultFileState {
    /// The last epoch that was written, or attempted.
    epoch: u64,
    /// None while the contents are written whole.
    pages: Option<KeyPageFile>,
    /// The position in the ledger that the next head gets.
    pub(super) purged: u64,
}

impl Store {
    pub(super) fn create(dir: &Path, provider: Box<dyn RootProvider>, contents: &VaultContents) -> io::Result<Self> {
        let mut store =
            Self { lock: Some(lock(dir)?), dir: dir.to_owned(), provider, state: VaultFileState::default() };
        store.replace(contents)?;
        Ok(store)
    }

    pub(super) fn open(dir: &Path, provider: Box<dyn RootProvider>) -> io::Result<(Self, VaultContents)> {
        let lock = lock(dir)?;
        let (state, contents) = read(dir, &*provider)?;
        // The process may have ended between two steps of `replace`. Its rename must be durable before the old key goes.
        lock.sync_all()?;
        let mut store = Self { lock: Some(lock), dir: dir.to_owned(), provider, state };
        store.provider.destroy_others(store.state.epoch)?;
        Ok((store, contents))
    }

    pub(super) fn nowhere() -> Self {
        let dir = PathBuf::new();
        let provider = Box::new(super::SealedFiles::new(&dir, &crate::NodeKey::generate()));
        Self { lock: None, dir, provider, state: VaultFileState::default() }
    }

    fn require_lock(&self) -> io::Result<()> {
        self.lock.as_ref().map(drop).ok_or_else(|| io::Error::other("this vault is read-only"))
    }

    /// Writes pages from now on. If their first write fails, the next change repeats it.
    pub(super) fn use_pages(&mut self, contents: &VaultContents) -> io::Result<()> {
        self.require_lock()?;
        if self.state.pages.is_some() {
            return Ok(());
        }
        self.state.pages = Some(KeyPageFile::create(&self.dir)?);
        self.replace(contents)
    }

    /// Writes the vault again. The file can be opened whenever the process ends, because each step keeps the key of the
    /// current file.
    pub(super) fn replace(&mut self, contents: &VaultContents) -> io::Result<()> {
        self.require_lock()?;
        let _writing = lock_pages(&self.dir, File::lock)?;
        // After a failure it is unknown which file is the current one, so no epoch is used twice.
        self.state.epoch += 1;
        let key = Zeroizing::new(random_key());
        let wrapped = self.provider.wrap(self.state.epoch, &key)?;
        let (format, plain) = match &mut self.state.pages {
            Some(pages) => (PAGED, pages.write(contents, self.state.purged)?),
            None => (WHOLE, contents.to_bytes()),
        };
        let sealed = ValueSealer::new(&key).seal(&context(format), &plain);
        let next = self.dir.join(NEXT);
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&next)?;
        file.write_all(&[format])?;
        file.write_all(&self.state.epoch.to_be_bytes())?;
        file.write_all(&(wrapped.len() as u16).to_be_bytes())?;
        file.write_all(&wrapped)?;
        file.write_all(&sealed)?;
        file.sync_all()?;
        fs::rename(&next, self.dir.join(FILE))?;
        File::open(&self.dir)?.sync_all()?;
        if let Some(pages) = &mut self.state.pages {
            pages.release_earlier_heads();
        }
        self.provider.destroy_others(self.state.epoch)
    }

    /// Changes the provider of the root key.
    pub(super) fn set_provider(&mut self, provider: Box<dyn RootProvider>, contents: &VaultContents) -> io::Result<()> {
        self.provider = provider;
        self.replace(contents)
    }

    pub(super) fn epoch(&self) -> u64 {
        self.state.epoch
    }

    pub(super) fn assurance(&self) -> Assurance {
        self.provider.assurance()
    }
}

impl VaultContents {
    /// Reads a node's vault, which may be in use.
    pub fn read(dir: &Path, provider: &dyn RootProvider) -> io::Result<Self> {
        read(dir, provider).or_else(|_| read(dir, provider)).map(|(_, contents)| contents)
    }
}

fn lock(dir: &Path) -> io::Result<File> {
    let lock = File::open(dir)?;
    let in_use = |error| io::Error::new(io::ErrorKind::ResourceBusy, format!("{} is in use: {error}", dir.display()));
    lock.try_lock().map_err(in_use)?;
    Ok(lock)
}

/// Keeps a writer from reusing slots while another process reads them, until the result is dropped.
fn lock_pages(dir: &Path, lock: fn(&File) -> io::Result<()>) -> io::Result<Option<File>> {
    match File::open(dir.join(PAGES)) {
        Ok(file) => lock(&file).map(|()| Some(file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn context(format: u8) -> SealContext<'static> {
    SealContext::named(if format == PAGED { "vault head" } else { "vault" })
}

/// Reads the vault in either format. Writes nothing.
fn read(dir: &Path, provider: &dyn RootProvider) -> io::Result<(VaultFileState, VaultContents)> {
    let _reading = lock_pages(dir, File::lock_shared)?;
    let path = dir.join(FILE);
    let bytes =
        fs::read(&path).map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    let (format, epoch, wrapped, sealed) = split(&bytes).ok_or_else(|| invalid(&path, "is not a vault"))?;
    let key = provider.unwrap(epoch, wrapped)?;
    let plain = ValueSealer::new(&key).open(&context(format), sealed).map(Zeroizing::new);
    let plain = plain.map_err(|error| invalid(&path, &error.to_string()))?;
    if format == PAGED {
        let (pages, contents, purged) = KeyPageFile::read(dir, &plain)?;
        return Ok((VaultFileState { epoch, pages: Some(pages), purged }, contents));
    }
    let contents = VaultContents::from_bytes(&plain).map_err(|error| invalid(&path, &error.to_string()))?;
    Ok((VaultFileState { epoch, pages: None, purged: 0 }, contents))
}

/// Returns the format, the epoch, the wrapped key and the sealed contents.
fn split(bytes: &[u8]) -> Option<(u8, u64, &[u8], &[u8])> {
    let [format @ (WHOLE | PAGED), rest @ ..] = bytes else { return None };
    let (epoch, rest) = rest.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let (wrapped, sealed) = rest.split_at_checked(u16::from_be_bytes(*len).into())?;
    Some((*format, u64::from_be_bytes(*epoch), wrapped, sealed))
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::super::root::SealedFiles;
    use super::*;
    use crate::NodeKey;

    /// Copies the directory at the beginning and end of each step of the provider, as a power cut would leave it.
    struct RecordingProvider {
        files: SealedFiles,
        dir: PathBuf,
        copies: Arc<Mutex<Vec<PathBuf>>>,
    }

    impl RecordingProvider {
        fn record(&self) {
            let mut copies = self.copies.lock().unwrap();
            let copy = self.dir.with_file_name(format!("copy-{}", copies.len()));
            copy_dir(&self.dir, &copy);
            copies.push(copy);
        }
    }

    fn copy_dir(from: &Path, to: &Path) {
        fs::create_dir(to).unwrap();
        for entry in fs::read_dir(from).unwrap() {
            let path = entry.unwrap().path();
            fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
        }
    }

    impl RootProvider for RecordingProvider {
        fn assurance(&self) -> Assurance {
            self.files.assurance()
        }

        fn wrap(&mut self, epoch: u64, key: &[u8; 32]) -> io::Result<Vec<u8>> {
            self.record();
            let wrapped = self.files.wrap(epoch, key);
            self.record();
            wrapped
        }

        fn unwrap(&self, epoch: u64, wrapped: &[u8]) -> io::Result<Zeroizing<[u8; 32]>> {
            self.files.unwrap(epoch, wrapped)
        }

        fn destroy_others(&mut self, epoch: u64) -> io::Result<()> {
            self.record();
            self.files.destroy_others(epoch)
        }
    }

    fn has_alice(contents: &VaultContents) -> bool {
        let alice = super::super::contents::tree_node(contents.subject("main", Some("alice")));
        contents.generations.values().all(|tree| tree.key(alice).is_some())
    }

    #[test]
    fn a_vault_opens_whenever_the_process_ended_and_an_old_copy_never_again() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("vault");
        let key = NodeKey::generate();
        let copies = Arc::default();
        fs::create_dir(&dir).unwrap();
        let mut contents = VaultContents::generate();
        drop(Store::create(&dir, Box::new(SealedFiles::new(&dir, &key)), &contents).unwrap());
        let old = fs::read(dir.join(FILE)).unwrap();

        let provider =
            RecordingProvider { files: SealedFiles::new(&dir, &key), dir: dir.clone(), copies: Arc::clone(&copies) };
        let (mut store, _) = Store::open(&dir, Box::new(provider)).unwrap();
        copies.lock().unwrap().clear();
        fs::remove_dir_all(temp.path().join("copy-0")).unwrap();
        contents.destroy(contents.subject("main", Some("alice")));
        store.replace(&contents).unwrap();
        drop(store);

        let copies = copies.lock().unwrap();
        let [before, wrapped, written] = copies.as_slice() else {
            panic!("expected three copies, found {}", copies.len())
        };
        // The file is written between the second and the third copy, so any part of it may exist.
        let half = temp.path().join("half");
        copy_dir(wrapped, &half);
        fs::write(half.join(NEXT), &fs::read(written.join(FILE)).unwrap()[..100]).unwrap();
        for (found, alice) in [(before, true), (wrapped, true), (&half, true), (written, false), (&dir, false)] {
            let (mut store, contents) = Store::open(found, Box::new(SealedFiles::new(found, &key))).unwrap();
            assert_eq!(has_alice(&contents), alice, "{}", found.display());
            store.replace(&contents).unwrap();
            drop(store);
            let roots = fs::read_dir(found)
                .unwrap()
                .filter(|entry| entry.as_ref().unwrap().file_name().to_str().unwrap().starts_with("root-"));
            assert_eq!(roots.count(), 1, "{}: one epoch's key is left", found.display());
            assert!(Store::open(found, Box::new(SealedFiles::new(found, &key))).is_ok());
        }
        fs::write(dir.join(FILE), old).unwrap();
        assert!(Store::open(&dir, Box::new(SealedFiles::new(&dir, &key))).is_err(), "its epoch's key is gone");
    }
}
