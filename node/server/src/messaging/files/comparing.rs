//! Compares which files all nodes have in some of the 256 directories.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::ids::NodeId;
use futures_util::future::join_all;
use storage::files::{FileEntry, batch_of};
use uuid::Uuid;

use super::members::FileMembers;
use super::peers::{ComparedPage, FileCursor, FileRequest, FileResponse, FileStatus};
use super::plan::{ComparedFile, FileCopy, Step};
use super::{FileFailure, FileService};

/// Files of some directories, with the copies that nodes have.
pub(super) struct ComparedFiles {
    pub(super) first: u8,
    pub(super) last: u8,
    pub(super) members: Arc<FileMembers>,
    pub(super) files: BTreeMap<Uuid, Vec<(NodeId, FileCopy)>>,
    /// Members that did not respond, or that know other active nodes.
    pub(super) silent: BTreeSet<NodeId>,
    /// The time went into waiting: a node read its directories after its start, or did not respond.
    pub(super) has_waited: bool,
}

/// Files of one node, in the directories up to `last`.
struct NodeFiles {
    files: Vec<(Uuid, FileCopy)>,
    last: u8,
    has_loaded: bool,
}

/// A file with the steps that it needs.
pub(super) struct PlannedFile<'a> {
    pub(super) file: Uuid,
    pub(super) held: &'a [(NodeId, FileCopy)],
    pub(super) steps: Vec<(NodeId, Step)>,
    pub(super) is_lacking: bool,
    pub(super) only_holder: Option<NodeId>,
    pub(super) keeper: Option<NodeId>,
}

impl ComparedFiles {
    pub(super) fn planned(&self) -> impl Iterator<Item = PlannedFile<'_>> {
        let copies = self.members.copies();
        let away = self.members.nodes(|member| member.is_away);
        self.files.iter().map(move |(file, held)| {
            let ranked = self.members.ranked(*file);
            let silent = &self.silent;
            let compared = ComparedFile { ranked: &ranked, copies, held, silent, away: &away };
            PlannedFile {
                file: *file,
                held,
                steps: compared.steps(),
                is_lacking: compared.is_lacking(),
                only_holder: compared.only_holder(),
                keeper: compared.keeper(),
            }
        })
    }

    /// True if every member has responded. Then no other node has any of these files.
    pub(super) fn is_complete(&self) -> bool {
        self.silent.is_empty()
    }
}

fn to_copy(entry: FileEntry) -> FileCopy {
    FileCopy { is_whole: entry.is_whole, names: entry.names }
}

impl FileService {
    /// Asks all members for their files in the directories `first..=last`. If there are many, the result ends earlier.
    pub(super) async fn compare(&self, first: u8, last: u8) -> Result<ComparedFiles, FileFailure> {
        let members = self.members()?;
        let view = members.view();
        let asked = members.all.iter().map(|member| async {
            let files = if member.is_reached { self.entries_on(member.node, (first, last), view).await } else { None };
            (member.node, files)
        });
        let answers = join_all(asked).await;
        let last = answers.iter().filter_map(|(_, files)| Some(files.as_ref()?.last)).min().unwrap_or(last);
        let has_waited = answers.iter().any(|(node, files)| match files {
            Some(files) => files.has_loaded,
            None => members.is_reached(*node),
        });
        let (mut files, mut silent) = (BTreeMap::<Uuid, Vec<(NodeId, FileCopy)>>::new(), BTreeSet::new());
        for (node, answer) in answers {
            let Some(answer) = answer else {
                silent.insert(node);
                continue;
            };
            for (file, copy) in answer.files.into_iter().filter(|(file, _)| batch_of(*file) <= last) {
                files.entry(file).or_default().push((node, copy));
            }
        }
        Ok(ComparedFiles { first, last, members: Arc::new(members), files, silent, has_waited })
    }

    /// Returns the files of at least the first directory. `None` if the node does not respond, or knows other active
    /// nodes.
    async fn entries_on(&self, node: NodeId, (first, last): (u8, u8), view: u64) -> Option<NodeFiles> {
        let mut all = Vec::new();
        let mut has_loaded = false;
        let mut from = FileCursor { batch: first, after: None };
        loop {
            let answer = self.request(node, FileRequest::Compare { from, last }).await?;
            let FileResponse::Compared(page) = answer else { return None };
            let ComparedPage { view: theirs, files, next, has_loaded: is_first_read } = *page;
            if theirs != view {
                return None;
            }
            has_loaded |= is_first_read;
            all.extend(files.into_iter().map(|(file, entry)| (file, to_copy(entry))));
            match next {
                Some(next) if next.batch == first => from = next,
                Some(next) => return Some(NodeFiles { files: all, last: next.batch - 1, has_loaded }),
                None => return Some(NodeFiles { files: all, last, has_loaded }),
            }
        }
    }

    /// Returns the state of a file on a node. The outer `None` means that the node did not respond.
    pub(super) async fn inspect(&self, node: NodeId, file: Uuid) -> Option<Option<FileStatus>> {
        match self.request(node, FileRequest::Look(file)).await? {
            FileResponse::Seen(seen) => Some(seen.map(|seen| *seen)),
            _ => None,
        }
    }
}
