//! Compares which files all nodes have in some of the 256 directories.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::ids::NodeId;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use storage::files::{FileEntry, batch_of};
use uuid::Uuid;

use super::members::FileMembers;
use super::peers::{ComparedPage, FileCursor, FileRequest, FileResponse, FileStatus};
use super::plan::{ComparedFile, FileCopy, Step};
use super::{FileFailure, FileService};

/// Number of concurrent requests for files to a node of an earlier release, which cannot list them in bulk.
const REQUESTS_AT_ONCE: usize = 8;

/// Files of some directories, with the copies that nodes have.
pub(super) struct ComparedFiles {
    pub(super) first: u8,
    pub(super) last: u8,
    pub(super) members: Arc<FileMembers>,
    pub(super) files: BTreeMap<Uuid, Vec<(NodeId, FileCopy)>>,
    /// Members that did not respond, or that know other active nodes.
    pub(super) silent: BTreeSet<NodeId>,
    assisted: BTreeSet<NodeId>,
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
            let assisted = &self.assisted;
            let compared = ComparedFile { ranked: &ranked, copies, held, silent, assisted, away: &away };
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

    /// True if every member has responded and follows the same plan. Then no other node has any of these files.
    pub(super) fn is_complete(&self) -> bool {
        self.silent.is_empty() && self.assisted.is_empty()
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
            let files = match (member.is_reached, member.is_old_release) {
                (false, _) => None,
                (true, true) => self.entries_on_old_release(member.node, first).await,
                (true, false) => self.entries_on(member.node, (first, last), view).await,
            };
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
        let assisted = members.all.iter().filter(|member| member.is_old_release).map(|member| member.node).collect();
        Ok(ComparedFiles { first, last, members: Arc::new(members), files, silent, assisted, has_waited })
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

    /// Like [`Self::entries_on`], for nodes that do not support that request: file by file, for one directory.
    async fn entries_on_old_release(&self, node: NodeId, batch: u8) -> Option<NodeFiles> {
        let FileResponse::Listed(listed) = self.request(node, FileRequest::List(batch)).await? else { return None };
        let seen_files = stream::iter(listed).map(|file| async move { (file, self.inspect(node, file).await) });
        let seen: Vec<(Uuid, Option<Option<FileStatus>>)> =
            seen_files.buffer_unordered(REQUESTS_AT_ONCE).collect().await;
        let mut files = Vec::new();
        for (file, seen) in seen {
            // The file was removed meanwhile, or the node did not respond.
            if let Some(FileStatus { facts, .. }) = seen? {
                let names = self.0.store.digest(&facts.named_by);
                files.push((file, FileCopy { is_whole: facts.is_whole, names }));
            }
        }
        Some(NodeFiles { files, last: batch, has_loaded: false })
    }

    /// Returns the state of a file on a node. The outer `None` means that the node did not respond.
    pub(super) async fn inspect(&self, node: NodeId, file: Uuid) -> Option<Option<FileStatus>> {
        match self.request(node, FileRequest::Look(file)).await? {
            FileResponse::Seen(seen) => Some(seen.map(|seen| *seen)),
            _ => None,
        }
    }
}
