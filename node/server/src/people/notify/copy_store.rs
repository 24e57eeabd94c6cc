//! The copies that this node keeps of other nodes' waiting notices. They stay sealed as their originals are, and no
//! backup has them. All functions block.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::ids::NodeId;
use storage::place;
use uuid::Uuid;

use super::files::{NoticeKey, list};
use super::mail_queue::MAIL_LIFE_MS;

/// The waiting notices of one data directory. A node that has lost its directory begins another queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NoticeQueue {
    pub(super) node: NodeId,
    pub(super) id: Uuid,
}

impl NoticeQueue {
    fn of_directory(path: &Path) -> Option<Self> {
        let (node, id) = path.file_name()?.to_str()?.split_once('-')?;
        Some(Self { node: node.parse().ok()?, id: id.parse().ok()? })
    }
}

#[derive(Clone)]
pub(super) struct CopyStore {
    pub(super) dir: PathBuf,
}

impl CopyStore {
    /// Returns the id of this node's own queue, which the first call chooses.
    pub(super) fn own_queue_id(&self) -> io::Result<Uuid> {
        let path = self.dir.join("own");
        match fs::read(&path).map(|bytes| Uuid::from_slice(&bytes)) {
            Ok(Ok(id)) => Ok(id),
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => {
                let id = Uuid::now_v7();
                write(&path, id.as_bytes()).map(|()| id)
            }
        }
    }

    fn dir_of(&self, queue: NoticeQueue) -> PathBuf {
        self.dir.join(format!("{}-{}", queue.node, queue.id))
    }

    pub(super) fn add(&self, queue: NoticeQueue, key: NoticeKey, sealed: &[u8]) -> io::Result<()> {
        write(&self.dir_of(queue).join(key.file_name()), sealed)
    }

    /// Removes the copies of the queue's other notices, and returns the keys that have no copy.
    pub(super) fn retain(&self, queue: NoticeQueue, mut keys: BTreeSet<NoticeKey>) -> io::Result<BTreeSet<NoticeKey>> {
        for path in list(&self.dir_of(queue)) {
            if !NoticeKey::of_file(&path).is_some_and(|key| keys.remove(&key)) {
                fs::remove_file(path)?;
            }
        }
        Ok(keys)
    }

    /// Returns the copies of the queues that have ended, and removes those that are too old to be sent.
    pub(super) fn orphans(&self, has_ended: impl Fn(NoticeQueue) -> bool) -> io::Result<Vec<PathBuf>> {
        let mut orphans = Vec::new();
        for dir in list(&self.dir) {
            let Some(has_ended) = NoticeQueue::of_directory(&dir).map(&has_ended) else { continue };
            let copies = list(&dir);
            if copies.is_empty() {
                fs::remove_dir(dir)?;
            }
            for path in copies {
                let age = path.metadata()?.modified()?.elapsed().unwrap_or_default();
                if age > Duration::from_millis(MAIL_LIFE_MS) {
                    fs::remove_file(path)?;
                } else if has_ended {
                    orphans.push(path);
                }
            }
        }
        Ok(orphans)
    }
}

fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap_or(path))?;
    place::replace(path, content)
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn copy_is_removed_when_its_notice_ends_or_expires() {
        let dir = tempfile::tempdir().unwrap();
        let store = CopyStore { dir: dir.path().join("copies") };
        let queue = NoticeQueue { node: 2, id: store.own_queue_id().unwrap() };
        assert_eq!(store.own_queue_id().unwrap(), queue.id);
        let [sent, old, waiting, new] = [1, 2, 3, 4].map(|byte| NoticeKey([byte; 16]));
        for key in [sent, old, waiting] {
            store.add(queue, key, b"sealed").unwrap();
        }
        assert_eq!(store.retain(queue, [old, waiting, new].into()).unwrap(), [new].into());

        let path = |key: NoticeKey| store.dir_of(queue).join(key.file_name());
        let long_ago = SystemTime::now() - Duration::from_millis(MAIL_LIFE_MS + 1_000);
        fs::File::open(path(old)).unwrap().set_modified(long_ago).unwrap();
        assert!(store.orphans(|_| false).unwrap().is_empty());
        assert!(!path(old).exists());
        assert_eq!(store.orphans(|ended| ended == queue).unwrap(), [path(waiting)]);
    }
}
