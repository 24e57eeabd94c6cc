//! The copies that this node keeps of other nodes' waiting notices. They stay sealed as their originals are, and no
//! backup has them. All functions block.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use chat::ids::NodeId;

use super::files::{NoticeKey, create_private_dir, list};
use super::mail_queue::MAIL_LIFE_MS;

/// It has a directory for each node.
pub(super) struct CopyStore {
    pub(super) dir: PathBuf,
}

impl CopyStore {
    fn dir_of(&self, node: NodeId) -> PathBuf {
        self.dir.join(node.to_string())
    }

    pub(super) fn path(&self, node: NodeId, key: NoticeKey) -> PathBuf {
        self.dir_of(node).join(key.file_name())
    }

    pub(super) fn add(&self, node: NodeId, key: NoticeKey, sealed: &[u8]) -> io::Result<()> {
        create_private_dir(&self.dir_of(node))?;
        storage::place::replace(&self.path(node, key), sealed)
    }

    pub(super) fn keys(&self, node: NodeId) -> io::Result<BTreeSet<NoticeKey>> {
        Ok(list(&self.dir_of(node))?.iter().filter_map(|path| NoticeKey::of_file(path)).collect())
    }

    /// Removes the copies that are too old to be sent, and returns the nodes that have a directory.
    pub(super) fn expire(&self) -> io::Result<Vec<NodeId>> {
        let nodes: Vec<NodeId> =
            list(&self.dir)?.iter().filter_map(|dir| dir.file_name()?.to_str()?.parse().ok()).collect();
        for node in &nodes {
            for path in list(&self.dir_of(*node))? {
                if path.metadata()?.modified()?.elapsed().is_ok_and(|age| age > Duration::from_millis(MAIL_LIFE_MS)) {
                    fs::remove_file(path)?;
                }
            }
        }
        Ok(nodes)
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn copy_expires_after_a_day() {
        let dir = tempfile::tempdir().unwrap();
        let store = CopyStore { dir: dir.path().join("copies") };
        let [old, new] = [1, 2].map(|byte| NoticeKey([byte; 16]));
        for key in [old, new] {
            store.add(2, key, b"sealed").unwrap();
        }
        let long_ago = SystemTime::now() - Duration::from_millis(MAIL_LIFE_MS + 1_000);
        fs::File::open(store.path(2, old)).unwrap().set_modified(long_ago).unwrap();
        assert_eq!(store.expire().unwrap(), [2]);
        assert_eq!(store.keys(2).unwrap(), [new].into());
    }
}
