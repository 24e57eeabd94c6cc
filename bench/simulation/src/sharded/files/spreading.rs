//! Nodes repeatedly compare all of their files, and each one takes its own steps of the resulting plan.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::NodeId;
use tokio::bug::{Bug, planted};
use tokio::chance;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::disks::{MessageName, StoredFile};
use super::members::{Absences, FileMembers};
use super::plan::{ComparedFile, FileCopy, Step};
use super::{FileService, NodeFiles};

/// The files of all nodes.
pub(super) struct ComparedFiles {
    pub(super) members: FileMembers,
    /// Members that did not respond, or know other active nodes.
    pub(super) silent: BTreeSet<NodeId>,
    pub(super) files: Vec<PlannedFile>,
}

impl ComparedFiles {
    fn steps_of(&self, node: NodeId) -> Vec<(&PlannedFile, &Step)> {
        let mut steps = Vec::new();
        for planned in &self.files {
            let own = planned.steps.iter().filter(|(actor, _)| *actor == node);
            steps.extend(own.map(|(_, step)| (planned, step)));
        }
        steps
    }
}

/// A file with the steps that are planned for it.
pub(super) struct PlannedFile {
    pub(super) file: Uuid,
    pub(super) held: Vec<(NodeId, StoredFile)>,
    pub(super) only_holder: Option<NodeId>,
    pub(super) keeper: Option<NodeId>,
    steps: Vec<(NodeId, Step)>,
}

impl PlannedFile {
    fn new(members: &FileMembers, silent: &BTreeSet<NodeId>, file: Uuid, held: Vec<(NodeId, StoredFile)>) -> Self {
        let copies: Vec<(NodeId, FileCopy)> = held.iter().map(|(node, copy)| (*node, copy.compared())).collect();
        let compared = ComparedFile {
            ranked: &members.ranked(file),
            copies: members.copies(),
            held: &copies,
            silent,
            away: &members.nodes(|member| member.is_away),
        };
        let steps = compared.steps();
        Self { file, only_holder: compared.only_holder(), keeper: compared.keeper(), steps, held }
    }

    /// The names that any node knows.
    pub(super) fn names(&self) -> BTreeSet<MessageName> {
        self.held.iter().flat_map(|(_, copy)| copy.names.iter().cloned()).collect()
    }

    pub(super) fn copy(&self, node: NodeId) -> Option<&StoredFile> {
        self.held.iter().find(|(holder, _)| *holder == node).map(|(_, copy)| copy)
    }
}

impl FileService {
    pub(super) async fn run(self, replace_after: Duration) {
        let own = self.cluster.node();
        let mut living = BTreeSet::new();
        let begun = Instant::now();
        let mut absences = Absences::new(replace_after);
        loop {
            let Ok(members) = self.update_members(&mut absences, begun.elapsed());
            let compared = self.compare(members).await;
            self.figures.lock().record(&compared);
            for (planned, step) in compared.steps_of(own) {
                // Something has changed, which the next comparison shows.
                if !self.take_step(&compared.members, planned, step).await {
                    break;
                }
            }
            self.judge(&compared, &mut living).await;
            sleep(chance::micros(50_000..700_000)).await;
        }
    }

    async fn compare(&self, members: FileMembers) -> ComparedFiles {
        let view = members.view();
        let ask = |node: NodeId| {
            let files = self.clone();
            let answer = async move { files.ask(node, |there| async move { there.stored() }).await };
            (node, tokio::spawn(answer))
        };
        let reached = members.all.iter().filter(|member| member.is_reached);
        let asked: Vec<_> = reached.map(|member| ask(member.node)).collect();
        let mut silent: BTreeSet<NodeId> = members.all.iter().map(|member| member.node).collect();
        let mut held = BTreeMap::<Uuid, Vec<(NodeId, StoredFile)>>::new();
        for (node, answer) in asked {
            let Ok(Some(NodeFiles { view: theirs, files })) = answer.await else { continue };
            if theirs == view {
                silent.remove(&node);
                files.into_iter().for_each(|(file, copy)| held.entry(file).or_default().push((node, copy)));
            }
        }
        let files = held.into_iter().map(|(file, held)| PlannedFile::new(&members, &silent, file, held)).collect();
        ComparedFiles { members, silent, files }
    }

    /// Returns false if the step is not possible now.
    async fn take_step(&self, members: &FileMembers, planned: &PlannedFile, step: &Step) -> bool {
        let file = planned.file;
        match step {
            Step::Copy { from, to: _ } => {
                let source = self.ask(*from, move |files| async move { files.stored().files.remove(&file) }).await;
                let is_whole = source.flatten().is_some_and(|source| source.is_whole);
                // All bytes are sent over the network.
                sleep(chance::micros(20_000..1_500_000)).await;
                is_whole && self.add_copy(file, StoredFile { is_whole, names: planned.names() }).await
            }
            Step::Merge { from: _, to: _ } => {
                self.add_copy(file, StoredFile { is_whole: false, names: planned.names() }).await
            }
            Step::Remove { node, uninformed } => match planned.copy(*node) {
                Some(copy) => self.release_copy(members, file, copy, uninformed).await,
                None => true,
            },
        }
    }

    /// Removes this node's copy once the homes in `uninformed` have its names.
    async fn release_copy(&self, members: &FileMembers, file: Uuid, copy: &StoredFile, uninformed: &[NodeId]) -> bool {
        let uninformed = if planted(Bug::FileNamesDropped) { &[] } else { uninformed };
        for home in uninformed {
            let names = StoredFile { is_whole: false, names: copy.names.clone() };
            let informed = self.ask(*home, move |files| async move { files.add_copy(file, names).await }).await;
            if informed != Some(true) {
                return false;
            }
        }
        // If the members have changed, a home may have released its copy by now.
        let is_as_planned = || {
            let Ok(now) = self.members();
            now.view() == members.view()
        };
        self.remove_if(file, &copy.names, is_as_planned).await
    }
}
