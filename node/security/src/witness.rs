//! Nodes cosign each other's checkpoints: each checks that the others' logs only grow, and keeps the newest checkpoint
//! of each.
//!
//! A node proposes its logs' newest checkpoints to its [`witnesses`], with a proof that starts at the size that the
//! witness has seen. That one cosigns if the checkpoint extends what it knows. Lost messages are sent again a second
//! later; nothing waits for them.

use std::collections::BTreeMap;

use chat::ids::NodeId;
use chat::limits;
use chat::state::checkpoint::Checkpoint;
use serde::{Deserialize, Serialize};
use storage::audit::{CheckpointProposal, CosignRefusal, LogName, PublicKey, SignedCheckpoint, SignedNote};

/// Messages between nodes about audit logs. The order of variants is the format between nodes: add new ones at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditMessage {
    Propose { log: LogName, proposal: CheckpointProposal },
    Cosigned { log: LogName, size: u64, line: String, key: PublicKey },
    Refused { log: LogName, refusal: CosignRefusal },
}

/// The other nodes. Messages are best effort.
pub trait Peers: Send {
    /// All connected nodes except this one.
    fn connected_nodes(&self) -> Vec<NodeId>;
    fn send(&self, node: NodeId, message: AuditMessage);
    /// Stores a checkpoint in the cluster's state if it is newer than the one there. After a failure a later one is
    /// stored.
    fn store_checkpoint(&self, checkpoint: Checkpoint);
    /// Checkpoints of all nodes that the cluster has stored.
    fn stored_checkpoints(&self) -> Vec<Checkpoint>;
    /// True while a legal hold stops the expiry of records. `None` until this node knows.
    fn has_legal_holds(&self) -> Option<bool>;
    /// Reports to detection that a node's log has two histories.
    fn report_fork(&self, node: NodeId, log: &str);
}

/// A note with the cosignatures of many more nodes would not fit into the cluster's state.
const WITNESSES: usize = 4;

/// Selects a node's witnesses by rendezvous hashing: the work is spread, and the next one takes the place of an absent one.
pub(super) fn witnesses(own: NodeId, mut connected: Vec<NodeId>) -> Vec<NodeId> {
    connected.sort_by_cached_key(|node| *blake3::hash(&[own.to_be_bytes(), node.to_be_bytes()].concat()).as_bytes());
    connected.truncate(WITNESSES);
    connected
}

/// The part of one of our logs that another node has seen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct WitnessStanding {
    size: u64,
    epoch: Option<u64>,
    /// Size and round of the last proposal without an answer. It is repeated two rounds later.
    last_proposal: Option<(u64, u64)>,
}

/// The newest checkpoint of a log.
#[derive(Debug, Clone)]
struct NewestCheckpoint {
    signed: SignedCheckpoint,
    epoch: u64,
    cosignatures: String,
    /// It is in the log's files with its cosignatures.
    is_stored: bool,
}

/// A checkpoint to propose to a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct DueProposal {
    pub(super) node: NodeId,
    pub(super) log: LogName,
    /// The log size and the key epoch that the node knows. The proof starts there.
    pub(super) from: u64,
    pub(super) epoch: Option<u64>,
    pub(super) signed: SignedCheckpoint,
}

/// The proposing side of cosigning. Pure.
#[derive(Debug, Default)]
pub(super) struct Cosigning {
    rounds: u64,
    newest: BTreeMap<LogName, NewestCheckpoint>,
    witnesses: BTreeMap<(NodeId, LogName), WitnessStanding>,
    /// For each log, the size and text of the last cosigned checkpoint before the newest one.
    last_cosigned: BTreeMap<LogName, (u64, SignedNote)>,
}

impl Cosigning {
    /// Sets a log's newest checkpoint. Returns the previous one if it has new cosignatures: they must be stored.
    pub(super) fn set_newest(&mut self, signed: SignedCheckpoint, epoch: u64) -> Option<(LogName, SignedNote)> {
        let log = signed.log;
        if self.newest.get(&log).is_some_and(|newest| newest.signed.tree == signed.tree) {
            return None;
        }
        let newest = NewestCheckpoint { signed, epoch, cosignatures: String::new(), is_stored: false };
        let before = self.newest.insert(log, newest)?;
        let (size, note) = with_cosignatures(&before)?;
        self.last_cosigned.insert(log, (size, note.clone()));
        (!before.is_stored).then_some((log, note))
    }

    /// Returns the newest checkpoint once, when all witnesses have cosigned it. In a quiet log no other one follows,
    /// and readers prefer the last one that was stored with cosignatures.
    pub(super) fn take_complete(&mut self, log: LogName) -> Option<SignedNote> {
        let newest = self.newest.get_mut(&log).filter(|newest| !newest.is_stored)?;
        let (size, note) = with_cosignatures(newest)?;
        newest.is_stored = self.witnesses.iter().all(|((_, of), standing)| *of != log || standing.size >= size);
        newest.is_stored.then_some(note)
    }

    /// True in the rounds in which checkpoints are exchanged with the cluster's state.
    pub(super) fn is_exchange_due(&self) -> bool {
        self.rounds.is_multiple_of(limits::AUDIT_KEPT_EVERY)
    }

    /// The newest cosigned checkpoint of each log, with its size. Empty if no exchange is due.
    pub(super) fn checkpoints_to_store(&self) -> Vec<(LogName, u64, SignedNote)> {
        if !self.is_exchange_due() {
            return Vec::new();
        }
        let newest = |(log, newest): (&LogName, &NewestCheckpoint)| {
            let (size, note) = with_cosignatures(newest).or_else(|| self.last_cosigned.get(log).cloned())?;
            Some((*log, size, note))
        };
        self.newest.iter().filter_map(newest).collect()
    }

    /// Starts a round. Returns a proposal for every node that has not seen all of a log, unless one was sent in the
    /// last round.
    pub(super) fn due_proposals(&mut self, nodes: &[NodeId]) -> Vec<DueProposal> {
        self.rounds += 1;
        let mut proposals = Vec::new();
        for node in nodes {
            for (log, newest) in &self.newest {
                let standing = self.witnesses.entry((*node, *log)).or_default();
                let size = newest.signed.tree.size;
                let is_pending = standing.last_proposal.is_some_and(|(of, at)| of == size && at + 1 >= self.rounds);
                if standing.size >= size || is_pending {
                    continue;
                }
                standing.last_proposal = Some((size, self.rounds));
                let from = standing.size;
                let epoch = standing.epoch;
                let signed = newest.signed.clone();
                proposals.push(DueProposal { node: *node, log: *log, from, epoch, signed });
            }
        }
        proposals
    }

    pub(super) fn on_refusal(&mut self, node: NodeId, log: LogName, refusal: CosignRefusal) {
        if let CosignRefusal::Knows { size, epoch } = refusal {
            self.witnesses.insert((node, log), WitnessStanding { size, epoch, last_proposal: None });
        }
    }

    /// The log's newest checkpoint, if it has this size.
    pub(super) fn newest_note(&self, log: LogName, size: u64) -> Option<&SignedNote> {
        self.newest.get(&log).filter(|newest| newest.signed.tree.size == size).map(|newest| &newest.signed.note)
    }

    /// Adds a valid cosignature.
    pub(super) fn add_cosignature(&mut self, node: NodeId, log: LogName, size: u64, line: &str) {
        let Some(newest) = self.newest.get_mut(&log).filter(|newest| newest.signed.tree.size == size) else { return };
        let standing = WitnessStanding { size, epoch: Some(newest.epoch), last_proposal: None };
        if self.witnesses.insert((node, log), standing).is_none_or(|before| before.size < size) {
            newest.cosignatures.push_str(line);
        }
    }

    /// Forgets nodes that are no witnesses now: after a restart they may have lost what they had seen.
    pub(super) fn retain_witnesses(&mut self, nodes: &[NodeId]) {
        self.witnesses.retain(|(node, _), _| nodes.contains(node));
    }
}

/// The checkpoint with its cosignatures, and its size. None without cosignatures.
fn with_cosignatures(newest: &NewestCheckpoint) -> Option<(u64, SignedNote)> {
    let NewestCheckpoint { signed, cosignatures: lines, .. } = newest;
    (!lines.is_empty()).then(|| (signed.tree.size, signed.note.clone().with(lines)))
}

#[cfg(test)]
mod tests {
    use storage::audit::{Signer, TreeHead};

    use super::*;

    fn signed(size: u64) -> SignedCheckpoint {
        let note = Signer::generate().sign("o", &format!("o\n{size}\n"));
        SignedCheckpoint { log: LogName::Login, tree: TreeHead { size, root: [size as u8; 32] }, note }
    }

    fn proposals(cosigning: &mut Cosigning, reached: &[NodeId]) -> Vec<(NodeId, u64, u64)> {
        let due = cosigning.due_proposals(reached);
        due.into_iter().map(|proposal| (proposal.node, proposal.from, proposal.signed.tree.size)).collect()
    }

    #[test]
    fn each_node_is_asked_from_where_it_is_and_again_if_it_is_silent() {
        let mut cosigning = Cosigning::default();
        assert!(cosigning.set_newest(signed(3), 0).is_none());
        assert_eq!(proposals(&mut cosigning, &[2, 3]), [(2, 0, 3), (3, 0, 3)]);
        cosigning.add_cosignature(2, LogName::Login, 3, "line\n");
        cosigning.on_refusal(3, LogName::Login, CosignRefusal::Knows { size: 2, epoch: Some(0) });
        assert_eq!(proposals(&mut cosigning, &[2, 3]), [(3, 2, 3)]);
        // Not repeated in the next round.
        assert_eq!(proposals(&mut cosigning, &[2, 3]), []);
        assert_eq!(proposals(&mut cosigning, &[2, 3]), [(3, 2, 3)]);
        // A new checkpoint returns the previous one with its cosignatures.
        let (log, note) = cosigning.set_newest(signed(5), 0).unwrap();
        assert!(log == LogName::Login && note.encode().ends_with("line\n"));
        assert_eq!(proposals(&mut cosigning, &[2]), [(2, 3, 5)]);
        assert!(
            cosigning.newest_note(LogName::Login, 3).is_none() && cosigning.newest_note(LogName::Login, 5).is_some()
        );
    }

    #[test]
    fn the_newest_that_was_cosigned_is_to_be_kept_also_when_a_newer_one_was_not() {
        let mut cosigning = Cosigning::default();
        let kept = |cosigning: &mut Cosigning| {
            while !cosigning.rounds.is_multiple_of(limits::AUDIT_KEPT_EVERY) || cosigning.rounds == 0 {
                assert!(cosigning.rounds == 0 || cosigning.checkpoints_to_store().is_empty(), "not each time");
                cosigning.due_proposals(&[2]);
            }
            let kept = cosigning.checkpoints_to_store();
            cosigning.due_proposals(&[2]);
            kept.into_iter().map(|(_, size, note)| (size, note.encode().ends_with("line\n"))).collect::<Vec<_>>()
        };
        cosigning.set_newest(signed(3), 0);
        assert_eq!(kept(&mut cosigning), [], "not cosigned yet");
        cosigning.add_cosignature(2, LogName::Login, 3, "line\n");
        assert_eq!(kept(&mut cosigning), [(3, true)]);
        cosigning.set_newest(signed(5), 0);
        assert_eq!(kept(&mut cosigning), [(3, true)]);
        cosigning.add_cosignature(2, LogName::Login, 5, "line\n");
        assert_eq!(kept(&mut cosigning), [(5, true)]);
    }

    #[test]
    fn a_checkpoint_that_all_have_cosigned_is_stored_once_and_waits_for_no_other() {
        let mut cosigning = Cosigning::default();
        cosigning.set_newest(signed(3), 0);
        cosigning.due_proposals(&[2, 3]);
        cosigning.add_cosignature(2, LogName::Login, 3, "two\n");
        assert!(cosigning.take_complete(LogName::Login).is_none());
        cosigning.add_cosignature(3, LogName::Login, 3, "three\n");
        assert!(cosigning.take_complete(LogName::Login).unwrap().encode().ends_with("two\nthree\n"));
        assert!(cosigning.take_complete(LogName::Login).is_none());
        assert!(cosigning.set_newest(signed(5), 0).is_none());
    }

    #[test]
    fn the_largest_cluster_spreads_its_witnesses_and_can_store_their_cosignatures() {
        let nodes = 1..=limits::NODES_MAX as NodeId;
        let cluster = "c".repeat(limits::ID_BYTES);
        let mut work = BTreeMap::<NodeId, usize>::new();
        for own in nodes.clone() {
            let others = |absent| nodes.clone().filter(|node| *node != own && *node != absent).collect();
            let chosen = witnesses(own, others(own));
            let next = witnesses(own, others(chosen[0]));
            assert_eq!((next.len(), &next[..3]), (4, &chosen[1..]));
            let origin = storage::audit::origin(&cluster, own, LogName::Incident);
            let mut note = Signer::generate().sign(&origin, &format!("{origin}\n{}\n", "x".repeat(200)));
            for node in chosen {
                *work.entry(node).or_default() += 1;
                let line = Signer::generate().cosign(&storage::audit::witness_name(&cluster, node), &note, 1);
                note = note.with(&line);
            }
            assert!(note.encode().len() <= limits::AUDIT_CHECKPOINT_BYTES);
        }
        assert!(work.values().all(|logs| *logs <= 3 * WITNESSES), "{work:?}");
    }

    #[test]
    fn a_node_that_was_away_is_asked_from_the_beginning() {
        let mut cosigning = Cosigning::default();
        cosigning.set_newest(signed(3), 0);
        cosigning.due_proposals(&[2]);
        cosigning.add_cosignature(2, LogName::Login, 3, "line\n");
        cosigning.retain_witnesses(&[]);
        assert_eq!(proposals(&mut cosigning, &[2]), [(2, 0, 3)]);
    }
}
