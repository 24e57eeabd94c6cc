//! A sealed file for each notice that waits, so that it survives a stop or a crash of the node. No backup has them.
//!
//! **Invariant:** a notice to a user is also sealed with that user's key, so an erasure makes its file unreadable.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use node_auth::Identity;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::WordSealer;
use storage::vault::{Subject, Vault};

/// It has the version of the files' format.
const PURPOSE: &str = "waiting notice 1";

/// Names the file of a notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct NoticeKey(pub(super) [u8; 16]);

impl NoticeKey {
    pub(super) fn of_file(path: &Path) -> Option<Self> {
        Some(Self(u128::from_str_radix(path.file_name()?.to_str()?, 16).ok()?.to_be_bytes()))
    }

    pub(super) fn file_name(self) -> String {
        storage::hex(&self.0)
    }
}

/// The entries of a directory, which may not exist.
pub(super) fn list(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

#[derive(Serialize, Deserialize)]
struct NoticeFile {
    owner: Option<Subject>,
    /// Sealed with the key of the owner, if there is one.
    content: Vec<u8>,
}

pub(super) struct NoticeFiles {
    dir: PathBuf,
    words: WordSealer,
    vault: Vault,
    /// The files of the previous run. They are listed before this run adds any.
    pub(super) left_over: Vec<PathBuf>,
}

impl NoticeFiles {
    pub(super) fn open(dir: PathBuf, words: WordSealer, vault: Vault) -> Self {
        let left_over = list(&dir);
        Self { dir, words, vault, left_over }
    }

    pub(super) fn path(&self, key: &[u8; 16]) -> PathBuf {
        self.dir.join(NoticeKey(*key).file_name())
    }

    /// Waits for the disk.
    pub(super) fn keys(&self) -> BTreeSet<NoticeKey> {
        list(&self.dir).iter().filter_map(|path| NoticeKey::of_file(path)).collect()
    }

    /// Waits for the disk. Returns `None` for a file that is gone, or is still being written.
    pub(super) fn sealed(&self, key: NoticeKey) -> Option<Bytes> {
        fs::read(self.path(&key.0)).ok().filter(|sealed| self.words.open(PURPOSE, sealed).is_ok()).map(Bytes::from)
    }

    /// Moves the files of another node's notices here, and returns the new paths. Waits for the disk.
    pub(super) fn adopt(&self, copies: Vec<PathBuf>) -> Vec<PathBuf> {
        let adopt = |copy: PathBuf| {
            let path = self.path(&NoticeKey::of_file(&copy)?.0);
            self.create_dir().and_then(|()| fs::rename(copy, &path)).ok().map(|()| path)
        };
        copies.into_iter().filter_map(adopt).collect()
    }

    fn create_dir(&self) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.dir)
    }

    /// Waits for the disk. A resumed notice has its file already, and a crash must not find that one half rewritten.
    pub(super) fn write(&self, path: &Path, owner: Option<&Identity>, notice: &impl Serialize) -> io::Result<()> {
        let owner = owner.map(|Identity { app, user }| self.vault.name(app.as_str(), Some(user.as_str())));
        let mut content = serde_json::to_vec(notice)?;
        if let Some(owner) = owner {
            content = self.vault.keys(owner).map_err(io::Error::other)?.seal(PURPOSE, &content);
        }
        let sealed = self.words.seal(PURPOSE, &serde_json::to_vec(&NoticeFile { owner, content })?);
        self.create_dir()?;
        let mut file = match OpenOptions::new().write(true).create_new(true).mode(0o600).open(path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(()),
            opened => opened?,
        };
        file.write_all(&sealed)?;
        file.sync_all()?;
        File::open(&self.dir)?.sync_all()
    }

    /// Waits for the disk. It fails if the file is damaged, or its owner was erased.
    pub(super) fn read<T: DeserializeOwned>(&self, path: &Path) -> anyhow::Result<T> {
        let file: NoticeFile = serde_json::from_slice(&self.words.open(PURPOSE, &fs::read(path)?)?)?;
        let content = match file.owner {
            Some(owner) => self.vault.keys(owner)?.open(PURPOSE, &file.content)?,
            None => file.content,
        };
        Ok(serde_json::from_slice(&content)?)
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, UserId};
    use storage::vault::{SealedFiles, VaultContents};
    use storage::{ClusterKey, NodeKey};

    use super::*;

    #[test]
    fn a_notice_is_sealed_and_is_found_again_until_its_owner_is_erased() {
        let dir = tempfile::tempdir().unwrap();
        let provider = Box::new(SealedFiles::new(dir.path(), &NodeKey::from_bytes([1; 32])));
        let vault = Vault::create(dir.path(), provider, VaultContents::generate()).unwrap();
        let words = WordSealer::new(&ClusterKey::from_bytes([2; 32]));
        let open = || NoticeFiles::open(dir.path().join("notices"), words.clone(), vault.clone());
        let ann = Identity { app: AppId::new("main").unwrap(), user: UserId::new("ann").unwrap() };
        let first = open();
        let path = first.path(&[3; 16]);
        first.write(&path, Some(&ann), &"ann@example.org").unwrap();
        assert!(!String::from_utf8_lossy(&fs::read(&path).unwrap()).contains("example"));

        let second = open();
        assert_eq!(second.left_over, std::slice::from_ref(&path));
        assert_eq!(second.read::<String>(&path).unwrap(), "ann@example.org");
        vault.destroy(&[vault.name("main", Some("ann"))]).unwrap();
        assert!(second.read::<String>(&path).is_err());
    }
}
