//! Recently seen checkpoints of the other nodes' audit logs. A node that writes two histories can show each witness one
//! of them. So the cluster stores a checkpoint that one witness has cosigned, and the others compare it with theirs.
//! Pure.

use std::collections::{BTreeMap, VecDeque};

use chat::limits;
use storage::audit::{LogCheckpoint, SignedNote, TreeHead};

#[derive(Debug, Default)]
pub(super) struct CheckpointHistory(BTreeMap<String, VecDeque<TreeHead>>);

impl CheckpointHistory {
    /// Adds a checkpoint that extends the known log. `note` is its signed text.
    pub(super) fn add(&mut self, note: &str) {
        let Some(LogCheckpoint { origin, tree, .. }) = parse_checkpoint(note) else { return };
        let seen = self.0.entry(origin).or_default();
        if seen.len() == limits::AUDIT_SIGHTS {
            seen.pop_front();
        }
        seen.push_back(tree);
    }

    /// True if `note` has another hash than a known checkpoint of the same size.
    pub(super) fn contradicts(&self, note: &str) -> bool {
        let Some(LogCheckpoint { origin, tree, .. }) = parse_checkpoint(note) else { return false };
        let seen = self.0.get(&origin).into_iter().flatten();
        seen.filter(|seen| seen.size == tree.size).any(|seen| seen.root != tree.root)
    }
}

fn parse_checkpoint(note: &str) -> Option<LogCheckpoint> {
    LogCheckpoint::decode(&SignedNote::parse(note.as_bytes()).ok()?.text)
}

#[cfg(test)]
mod tests {
    use storage::NodeKey;
    use storage::audit::{AuditLogs, AuditOptions, LogName, RecordEntry};
    use storage::vault::{SealedFiles, Vault, VaultContents};

    use super::*;

    /// Two checkpoints of node 1's login log, after one and after two records with this content.
    fn history(what: &[u8]) -> [String; 2] {
        let dir = tempfile::tempdir().unwrap();
        let key = NodeKey::from_bytes([1; 32]);
        let provider = Box::new(SealedFiles::new(dir.path(), &key));
        let vault = Vault::create(dir.path(), provider, VaultContents::generate()).unwrap();
        let options = AuditOptions { dir: dir.path().join("audit"), cluster: "c".to_owned(), node: 1, key, vault };
        let (mut logs, _) = AuditLogs::open(options, 1_000).unwrap();
        [2_000, 3_000].map(|now_ms| {
            logs.append(LogName::Login, now_ms, RecordEntry::Event(what.to_vec()), None).unwrap();
            logs.checkpoint(now_ms).unwrap().swap_remove(0).note.encode()
        })
    }

    #[test]
    fn two_histories_of_one_log_are_found_by_a_witness_that_saw_the_other() {
        let shown_here = history(b"nothing");
        let shown_there = history(b"something");
        let mut seen = CheckpointHistory::default();
        assert!(!seen.contradicts(&shown_there[0]), "nothing was seen yet");
        seen.add(&shown_here[0]);
        assert!(!seen.contradicts(&shown_here[0]) && !seen.contradicts(&shown_here[1]));
        assert!(!seen.contradicts(&shown_there[1]), "another size: it may extend the known log");
        assert!(seen.contradicts(&shown_there[0]));
        // Old checkpoints are dropped.
        (0..limits::AUDIT_SIGHTS).for_each(|_| seen.add(&shown_here[1]));
        assert!(!seen.contradicts(&shown_there[0]) && seen.contradicts(&shown_there[1]));
    }
}
