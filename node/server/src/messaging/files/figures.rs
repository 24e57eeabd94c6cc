//! Statistics of the cluster's files, from the latest comparison of each directory: files with too few copies, files
//! that a leaving node still has, and files that only one node has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::ids::NodeId;
use node_control::files::{ClusterFiles, FileCounts, LeavingFiles};
use parking_lot::Mutex;
use storage::files::batch_of;
use uuid::Uuid;

use super::FileService;
use super::comparing::{ComparedFiles, PlannedFile};
use super::members::FileMembers;
use super::peers::{FileRequest, FilesMessage};
use super::schedule::Outcome;
use crate::peers::Topic;

/// Results of one comparison of a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct BatchFigures {
    members: Arc<FileMembers>,
    silent: BTreeSet<NodeId>,
    files: u64,
    lacking: u64,
    /// The part of `lacking` that this node counts.
    own_lacking: u64,
    /// Number of files on each node that is not active.
    on_inactive: BTreeMap<NodeId, u64>,
    /// Files that only one node has, by node. Nodes that have never responded are missing.
    only_copies: BTreeMap<NodeId, Vec<Uuid>>,
    /// Number of steps that nodes can take now.
    steps: u64,
}

impl BatchFigures {
    fn new(compared: &ComparedFiles) -> Self {
        let members = compared.members.clone();
        let silent = compared.silent.clone();
        let answering = members.all.iter().filter(|member| !silent.contains(&member.node));
        let only = answering.map(|member| (member.node, Vec::new())).collect();
        Self { members, silent, only_copies: only, ..Self::default() }
    }

    fn add(&mut self, planned: &PlannedFile<'_>) {
        let needed = planned.held.iter().filter(|(_, copy)| copy.is_needed()).map(|(node, _)| *node);
        let needed: Vec<NodeId> = needed.collect();
        self.steps += planned.steps.len() as u64;
        if needed.is_empty() {
            return;
        }
        self.files += 1;
        self.lacking += u64::from(planned.is_lacking);
        self.own_lacking += u64::from(planned.is_lacking && planned.keeper == Some(self.members.own));
        for node in needed.into_iter().filter(|node| !self.members.is_active(*node)) {
            *self.on_inactive.entry(node).or_default() += 1;
        }
        if let Some(only) = planned.only_holder.and_then(|node| self.only_copies.get_mut(&node)) {
            only.push(planned.file);
        }
    }

    /// Keeps the files that only nodes had which do not respond now, except those that other nodes have by now.
    fn carry_over(&mut self, before: &Self, compared: &ComparedFiles) {
        let is_whole =
            |file: &Uuid| compared.files.get(file).is_some_and(|held| held.iter().any(|(_, copy)| copy.is_whole));
        for (node, files) in before.only_copies.iter().filter(|(node, _)| self.silent.contains(node)) {
            self.only_copies.insert(*node, files.iter().filter(|file| !is_whole(file)).copied().collect());
        }
    }

    /// True if all reachable nodes have responded, and nothing has changed since.
    fn is_current(&self, members: &FileMembers) -> bool {
        *self.members == *members && !self.silent.iter().any(|node| members.is_reached(*node))
    }

    /// True if nothing will change until members, connections or messages do.
    fn is_settled(&self) -> bool {
        self.steps == 0 && self.is_current(&self.members)
    }
}

/// Results for all 256 directories.
#[derive(Default)]
pub(super) struct ComparedFigures(Mutex<Figures>);

#[derive(Default)]
struct Figures {
    batches: BTreeMap<u8, BatchFigures>,
    /// Number of files that nodes had when they began to leave.
    totals: BTreeMap<NodeId, u64>,
    /// Nodes whose loss an operator has accepted.
    accepted: BTreeSet<NodeId>,
}

impl Figures {
    fn is_known(&self, members: &FileMembers) -> bool {
        self.batches.len() == 256 && self.batches.values().all(|batch| batch.is_current(members))
    }

    fn sum(&self, of: impl Fn(&BatchFigures) -> u64) -> u64 {
        self.batches.values().map(of).sum()
    }

    fn files_left(&self, node: NodeId) -> u64 {
        self.sum(|batch| batch.on_inactive.get(&node).copied().unwrap_or(0))
    }

    fn only_there(&self, node: NodeId) -> Option<u64> {
        let each = self.batches.values().map(|batch| batch.only_copies.get(&node).map(|files| files.len() as u64));
        if self.batches.len() == 256 { each.sum() } else { None }
    }

    fn is_silent(&self, node: NodeId) -> bool {
        self.batches.values().any(|batch| batch.silent.contains(&node))
    }

    /// See [`super::plan`]. True if a reachable node has no files any more, or if an unreachable one had no file that
    /// only it has.
    fn can_remove_node(&self, members: &FileMembers, node: NodeId) -> bool {
        if members.is_reached(node) {
            return self.is_known(members) && !self.is_silent(node) && self.files_left(node) == 0;
        }
        self.accepted.contains(&node) || self.only_there(node) == Some(0)
    }

    fn replace(&mut self, batch: u8, mut new: BatchFigures, compared: &ComparedFiles) -> Outcome {
        let before = self.batches.get(&batch);
        if let Some(before) = before {
            new.carry_over(before, compared);
        }
        let outcome = match (new.is_settled(), before == Some(&new)) {
            (true, _) => Outcome::Settled,
            (false, true) => Outcome::Unsettled,
            (false, false) => Outcome::Moving,
        };
        self.batches.insert(batch, new);
        outcome
    }

    /// Removes data of former members, and stores how many files the leaving nodes have.
    fn update_members(&mut self, members: &FileMembers) {
        self.accepted.retain(|node| members.get(*node).is_some());
        let leaving: Vec<NodeId> =
            members.all.iter().filter(|member| member.is_leaving).map(|member| member.node).collect();
        self.totals.retain(|node, _| leaving.contains(node));
        for node in leaving {
            let left = self.files_left(node);
            let total = self.totals.entry(node).or_default();
            *total = left.max(*total);
        }
    }
}

/// The result of comparing a directory.
pub(super) struct RecordedBatch {
    pub(super) batch: u8,
    pub(super) outcome: Outcome,
    /// This node can take a step.
    pub(super) has_own_steps: bool,
}

impl ComparedFigures {
    /// Adds the results of a comparison.
    pub(super) fn record(&self, compared: &ComparedFiles) -> Vec<RecordedBatch> {
        let batches = usize::from(compared.last - compared.first) + 1;
        let mut new = vec![(BatchFigures::new(compared), false); batches];
        for planned in compared.planned() {
            let (figures, has_own_steps) = &mut new[usize::from(batch_of(planned.file) - compared.first)];
            figures.add(&planned);
            *has_own_steps |= planned.steps.iter().any(|(node, _)| *node == compared.members.own);
        }
        let known = &mut *self.0.lock();
        let recorded = (compared.first..=compared.last).zip(new).map(|(batch, (figures, has_own_steps))| {
            let outcome = known.replace(batch, figures, compared);
            RecordedBatch { batch, outcome, has_own_steps }
        });
        let recorded = recorded.collect();
        known.update_members(&compared.members);
        recorded
    }

    pub(super) fn accept_loss(&self, node: NodeId) {
        if self.0.lock().accepted.insert(node) {
            tracing::warn!(
                event = "file_loss_accepted",
                node,
                "an operator has accepted the loss of files that only this node has"
            );
        }
    }
}

impl FileService {
    /// Returns the number of this node's files, and how many of them have too few copies.
    pub(crate) fn counts(&self) -> FileCounts {
        let stored = self.0.store.stored();
        let figures = self.0.figures.0.lock();
        let known = self.members().is_ok_and(|members| figures.is_known(&members));
        let lacking = figures.sum(|batch| batch.own_lacking);
        FileCounts {
            files: stored.files,
            bytes: stored.bytes,
            lacking,
            known,
            missing: self.0.missing.count(),
            checking: self.0.missing.is_checking(),
        }
    }

    /// Returns the statistics of the cluster's files, as this node has compared them.
    pub(crate) async fn cluster_counts(&self) -> ClusterFiles {
        let Ok(members) = self.members() else { return ClusterFiles::default() };
        let figures = self.0.figures.0.lock();
        let silent = members.all.iter().map(|member| member.node);
        ClusterFiles {
            files: figures.sum(|batch| batch.files),
            lacking: figures.sum(|batch| batch.lacking),
            known: figures.is_known(&members),
            silent: silent.filter(|node| !members.is_reached(*node) || figures.is_silent(*node)).collect(),
        }
    }

    /// Returns the progress of a node that leaves, or would leave.
    pub(crate) async fn leaving_files(&self, node: NodeId) -> LeavingFiles {
        let Ok(members) = self.members() else { return LeavingFiles::default() };
        let figures = self.0.figures.0.lock();
        LeavingFiles {
            total: figures.totals.get(&node).copied().unwrap_or(0),
            left: figures.files_left(node),
            known: figures.is_known(&members) && !figures.is_silent(node),
            reached: members.is_reached(node),
            only_there: figures.only_there(node),
        }
    }

    /// Accepts, for an operator, that files are lost which only this node has. All nodes are notified. This holds until
    /// the node is removed.
    pub(crate) fn accept_loss(&self, node: NodeId) {
        self.0.figures.accept_loss(node);
        let Ok(members) = self.members() else { return };
        let others = members.all.iter().filter(|member| member.node != members.own && member.is_reached);
        for other in others {
            // No response is needed: an operator can repeat the command.
            let asked = FilesMessage::Ask { number: 0, question: FileRequest::AcceptLoss(node) };
            let _ = self.cluster().map(|cluster| cluster.send_message(other.node, Topic::Files.encode(&asked)));
        }
    }

    /// True if a leaving node has no files any more that other nodes need. Must not block.
    pub(crate) fn can_remove_node(&self, node: NodeId) -> bool {
        self.members().is_ok_and(|members| self.0.figures.0.lock().can_remove_node(&members, node))
    }
}
