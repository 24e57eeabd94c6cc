//! Remembers the newest checkpoints of other nodes' logs, and checks that newer ones extend them. The caller cosigns
//! only checkpoints that pass. This module does no I/O.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::archive;
use super::merkle::{self, Hash, TreeHead};
use super::note::{SignedNote, Verifier};
use super::statement::{KeyStatement, LogCheckpoint};
use crate::limits::{AUDIT_PROOF_HASHES, AUDIT_PROPOSED_KEYS};

/// A checkpoint that another node is asked to cosign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointProposal {
    /// The signed checkpoint.
    pub note: String,
    /// Statements of the keys after the last one that the witness knows, oldest first. All of them if it knows none.
    pub keys: Vec<String>,
    /// The size at which the proof begins: the last one that the witness knows.
    pub from: u64,
    pub proof: Vec<Hash>,
}

/// Reasons for not cosigning a checkpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum CosignRefusal {
    /// The proposal must have a proof from this size on, and the keys after this epoch.
    #[error(
        "the cosigning node needs a proof from record {size} of the audit log, and the signing keys after {epoch:?}"
    )]
    Knows { size: u64, epoch: Option<u64> },
    /// The log does not extend the one that was cosigned before. This is an incident.
    #[error("the checkpoint does not extend the one that was cosigned before")]
    Fork,
    #[error("invalid checkpoint or signature")]
    Form,
}

/// The known state of one log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct KnownLog {
    key: KeyStatement,
    tree: TreeHead,
    /// The signed checkpoint, as evidence for others.
    note: String,
}

/// The newest cosigned checkpoint of every log of the other nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witness {
    known: BTreeMap<String, KnownLog>,
}

impl Witness {
    /// Checks if the newest checkpoint of the log `origin` may be cosigned, and remembers it if so.
    pub fn accept(&mut self, origin: &str, proposal: &CheckpointProposal) -> Result<LogCheckpoint, CosignRefusal> {
        if proposal.proof.len() > AUDIT_PROOF_HASHES || proposal.keys.len() > AUDIT_PROPOSED_KEYS {
            return Err(CosignRefusal::Form);
        }
        let known = self.known.get(origin);
        let size = known.map_or(0, |known| known.tree.size);
        let epoch = known.map(|known| known.key.epoch);
        let note = SignedNote::parse(proposal.note.as_bytes()).map_err(|_| CosignRefusal::Form)?;
        let checkpoint = LogCheckpoint::decode(&note.text).ok_or(CosignRefusal::Form)?;
        if proposal.from != size {
            return Err(CosignRefusal::Knows { size, epoch });
        }
        let mut key = known.map(|known| known.key.clone());
        for statement in &proposal.keys {
            let note = SignedNote::parse(statement.as_bytes()).map_err(|_| CosignRefusal::Form)?;
            key = Some(archive::next_key(&note, origin, key.as_ref()).map_err(|_| CosignRefusal::Form)?);
        }
        let Some(key) = key.filter(|key| key.epoch == checkpoint.epoch) else {
            return Err(CosignRefusal::Knows { size, epoch });
        };
        let signed = note.verify(&Verifier::of_log(origin, key.public), &[]).is_ok();
        if !signed || checkpoint.origin != origin || key.tree.size >= checkpoint.tree.size {
            return Err(CosignRefusal::Form);
        }
        let before = known.map_or(TreeHead { size: 0, root: merkle::sha256(&[]) }, |known| known.tree);
        if !merkle::is_consistent(&before, &checkpoint.tree, &proposal.proof) {
            return Err(CosignRefusal::Fork);
        }
        let known = KnownLog { key, tree: checkpoint.tree, note: proposal.note.clone() };
        self.known.insert(origin.to_owned(), known);
        Ok(checkpoint)
    }

    /// Returns the newest cosigned checkpoint of each log, as its node signed it. It reveals a log that was set back.
    pub fn checkpoints(&self) -> impl Iterator<Item = &str> {
        self.known.values().map(|known| known.note.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::super::{AuditLogs, AuditOptions, LogName, RecordEntry};
    use super::*;
    use crate::secret::NodeKey;
    use crate::vault::{TEST_KEYS, Vault};

    const NOW: u64 = 1_796_000_000_000;
    const ORIGIN: &str = "campanile/c/node-1/login";

    fn open(dir: &std::path::Path) -> AuditLogs {
        let vault = Vault::of_a_test(dir, &TEST_KEYS);
        let key = NodeKey::from_bytes([1; 32]);
        let options = AuditOptions { dir: dir.to_owned(), cluster: "c".to_owned(), node: 1, key, vault };
        AuditLogs::open(options, NOW).unwrap().0
    }

    fn more(logs: &mut AuditLogs, now_ms: u64) -> (String, u64) {
        logs.append(LogName::Login, now_ms, RecordEntry::Event(b"x".to_vec()), None).unwrap();
        let signed = logs.checkpoint(now_ms).unwrap().swap_remove(0);
        (signed.note.encode(), signed.tree.size)
    }

    fn proposal(logs: &AuditLogs, note: &str, from: u64, to: u64, after: Option<u64>) -> CheckpointProposal {
        let proof = if from == 0 { Vec::new() } else { logs.consistency(LogName::Login, from, to).unwrap() };
        let keys = logs.keys_after(LogName::Login, after).unwrap();
        CheckpointProposal { note: note.to_owned(), keys, from, proof }
    }

    #[test]
    fn a_log_that_goes_on_is_cosigned_and_one_that_began_anew_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let mut logs = open(dir.path());
        let mut witness = Witness::default();
        let (first, size) = more(&mut logs, NOW + 1);
        let known = proposal(&logs, &first, 0, size, None);
        assert_eq!(witness.accept(ORIGIN, &known).unwrap().tree.size, size);
        assert_eq!(witness.accept("campanile/c/node-2/login", &known), Err(CosignRefusal::Form));
        // The proof covers a change of keys.
        logs.rotate(NOW + 2).unwrap();
        let (second, later) = more(&mut logs, NOW + 3);
        let unproved = proposal(&logs, &second, 0, later, None);
        assert_eq!(witness.accept(ORIGIN, &unproved), Err(CosignRefusal::Knows { size, epoch: Some(0) }));
        let mut good = proposal(&logs, &second, size, later, Some(0));
        good.proof[0][0] ^= 1;
        assert_eq!(witness.accept(ORIGIN, &good), Err(CosignRefusal::Fork));
        good.proof[0][0] ^= 1;
        assert_eq!(witness.accept(ORIGIN, &good).unwrap().tree.size, later);

        // Another log under the same name, with keys of its own.
        let dir = tempfile::tempdir().unwrap();
        let mut other = open(dir.path());
        let (note, size) = more(&mut other, NOW + 1);
        let forged = CheckpointProposal { from: later, ..proposal(&other, &note, 0, size, None) };
        assert!(witness.accept(ORIGIN, &forged).is_err());
    }

    #[test]
    fn file_that_a_power_cut_left_without_content_has_no_checkpoints() {
        let dir = tempfile::tempdir().unwrap();
        let read = |content: &[u8]| {
            std::fs::write(dir.path().join("witnessed"), content).unwrap();
            super::super::witnessed(dir.path()).map(|witness| witness.checkpoints().count()).ok()
        };
        assert_eq!([read(&[]), read(&[0; 512]), read(b"damaged")], [Some(0), Some(0), None]);
    }
}
