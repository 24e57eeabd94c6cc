//! Copies many small files with one request. The disk is synced once for all of them.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::NodeId;
use storage::files::WholeFile;
use uuid::Uuid;

use super::FileService;
use super::comparing::ComparedFiles;
use super::peers::{FileRequest, FileResponse};
use super::plan::Step;
use super::spreading::OwnStep;
use super::sweeping::blocking;

/// Maximum number of files in one request.
const FILES_AT_ONCE: usize = 1_000;
/// Files are collected until they have this size, and then stored with one sync.
const SYNCED_BYTES: usize = 1024 * 1024;

impl FileService {
    /// Copies small files of the compared directory to this node, and removes their steps. Returns their number. All
    /// other steps stay, for example those of files with many names.
    pub(super) async fn copy_small_files(&self, compared: &ComparedFiles, steps: &mut Vec<OwnStep>) -> usize {
        if !self.takes_files() {
            return 0;
        }
        let mut by_source = BTreeMap::<NodeId, Vec<Uuid>>::new();
        for own in steps.iter() {
            if let Some(from) = single_source(own) {
                by_source.entry(from).or_default().push(own.file);
            }
        }
        let mut copied = BTreeSet::new();
        for (from, files) in by_source {
            self.copy_from(from, compared.first, &files, &mut copied).await;
        }
        steps.retain(|own| !copied.contains(&own.file));
        copied.len()
    }

    /// Adds the copied files to `copied`. Ends early if the other node or this disk fails.
    async fn copy_from(&self, from: NodeId, batch: u8, mut files: &[Uuid], copied: &mut BTreeSet<Uuid>) {
        while !files.is_empty() && self.takes_files() {
            let found = self.collect_from(from, &mut files).await;
            if found.is_empty() {
                return;
            }
            let ids: Vec<Uuid> = found.iter().map(|whole| whole.file).collect();
            let store = self.0.store.clone();
            // Not on the threads for files: uploads and downloads would wait for the sync.
            if let Err(error) = blocking(move || store.add_whole(batch, &found)).await {
                tracing::error!(event = "files_not_copied", %error, "cannot store copies of files, will retry");
                return;
            }
            copied.extend(ids);
        }
    }

    /// Fetches the first of `files`, and removes them there. If the node fails, it removes all.
    async fn collect_from(&self, from: NodeId, files: &mut &[Uuid]) -> Vec<WholeFile> {
        let mut collected = Vec::new();
        while !files.is_empty() && collected.iter().map(WholeFile::size_hint).sum::<usize>() < SYNCED_BYTES {
            let wanted = files[..files.len().min(FILES_AT_ONCE)].to_vec();
            *files = match self.request(from, FileRequest::Whole(wanted)).await {
                Some(FileResponse::Whole { files: found, read }) if read > 0 => {
                    collected.extend(found);
                    files.get(read..).unwrap_or_default()
                }
                _ => &[],
            };
        }
        collected
    }
}

/// Returns the node from which this one can copy the file with all of its names. `None` if this node has a part of it,
/// or if other nodes know other names.
fn single_source(own: &OwnStep) -> Option<NodeId> {
    let Step::Copy { from, to } = own.step else { return None };
    let names = own.held.iter().find(|(node, _)| *node == from)?.1.names;
    let is_complete = own.held.iter().all(|(node, copy)| *node != to && (copy.names == names || copy.names == 0));
    is_complete.then_some(from)
}
