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
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::WordSealer;
use storage::vault::{Subject, Vault};

/// It has the version of the files' format.
const PURPOSE: &str = "waiting notice 1";
/// The extension of a notice that was sent or given up, until the cluster has recorded that.
const ENDED: &str = "ended";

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
pub(super) fn list(dir: &Path) -> io::Result<Vec<PathBuf>> {
    match fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.map(|entry| Ok(entry?.path())).collect(),
    }
}

pub(super) fn create_private_dir(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

fn has_ended(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == ENDED)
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
    /// A listing could miss a file that is renamed meanwhile.
    renames: Mutex<()>,
    /// The files of the previous run. They are listed before this run adds any.
    pub(super) left_over: Vec<PathBuf>,
}

impl NoticeFiles {
    pub(super) fn open(dir: PathBuf, words: WordSealer, vault: Vault) -> Self {
        let left_over = list(&dir).into_iter().flatten().filter(|path| !has_ended(path)).collect();
        Self { dir, words, vault, renames: Mutex::default(), left_over }
    }

    pub(super) fn path(&self, key: &[u8; 16]) -> PathBuf {
        self.dir.join(NoticeKey(*key).file_name())
    }

    /// Includes the [`Self::ended`] ones. Waits for the disk.
    pub(super) fn keys(&self) -> io::Result<BTreeSet<NoticeKey>> {
        let _lock = self.renames.lock();
        Ok(list(&self.dir)?.iter().filter_map(|path| NoticeKey::of_file(&path.with_extension(""))).collect())
    }

    /// Waits for the disk.
    pub(super) fn mark_ended(&self, path: &Path) -> io::Result<()> {
        let _lock = self.renames.lock();
        fs::rename(path, path.with_extension(ENDED))
    }

    /// Waits for the disk.
    pub(super) fn ended(&self) -> io::Result<Vec<(NoticeKey, PathBuf)>> {
        let ended = list(&self.dir)?.into_iter().filter(|path| has_ended(path));
        Ok(ended.filter_map(|path| Some((NoticeKey::of_file(&path.with_extension(""))?, path))).collect())
    }

    /// Waits for the disk. Returns `None` for a file that is gone, or is still being written.
    pub(super) fn sealed(&self, key: NoticeKey) -> Option<Bytes> {
        fs::read(self.path(&key.0)).ok().filter(|sealed| self.is_intact(sealed)).map(Bytes::from)
    }

    pub(super) fn is_intact(&self, sealed: &[u8]) -> bool {
        self.words.open(PURPOSE, sealed).is_ok()
    }

    /// Moves the copy of another node's notice here. Returns its path, unless this node has the notice already. Waits for
    /// the disk.
    pub(super) fn adopt(&self, key: NoticeKey, copy: &Path) -> io::Result<Option<PathBuf>> {
        let path = self.path(&key.0);
        if path.exists() || path.with_extension(ENDED).exists() {
            return fs::remove_file(copy).map(|()| None);
        }
        create_private_dir(&self.dir)?;
        fs::rename(copy, &path).map(|()| Some(path))
    }

    /// Waits for the disk. A resumed notice has its file already, and a crash must not find that one half rewritten.
    pub(super) fn write(&self, path: &Path, owner: Option<&Identity>, notice: &impl Serialize) -> io::Result<()> {
        let owner = owner.map(|Identity { app, user }| self.vault.name(app.as_str(), Some(user.as_str())));
        let mut content = serde_json::to_vec(notice)?;
        if let Some(owner) = owner {
            content = self.vault.keys(owner).map_err(io::Error::other)?.seal(PURPOSE, &content);
        }
        let sealed = self.words.seal(PURPOSE, &serde_json::to_vec(&NoticeFile { owner, content })?);
        create_private_dir(&self.dir)?;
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
