//! Provides files for backups outside the cluster. Their bytes and metadata stay sealed.

use std::collections::BTreeSet;

use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::ids::NodeId;
use chat::limits::FILE_PART_BYTES;
use chat::stored::Record;
use node_base::operator_error::OperatorRefusal;
use node_control::files::{BUCKET_UNREADABLE, FileList};
use storage::BACKUP_FRAME_BYTES;
use storage::files::{FileFacts, NamedBy};
use tokio::sync::mpsc;
use uuid::Uuid;

use super::plan::FileCopy;
use super::{FileFailure, FileService};

/// Number of pieces that wait for the socket.
const PIECES: usize = 4;

/// The parts of a file that are copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CopiedParts {
    /// Only the metadata.
    None,
    /// All parts, unless they are in the bucket.
    OnNodes,
    All,
}

/// Returns the digest that all nodes with names agree on.
fn common_digest(held: &[(NodeId, FileCopy)]) -> Option<u128> {
    let known: BTreeSet<u128> = held.iter().map(|(_, copy)| copy.names).filter(|names| *names != 0).collect();
    if known.len() > 1 { None } else { Some(known.first().copied().unwrap_or(0)) }
}

impl From<FileFailure> for OperatorRefusal {
    fn from(failure: FileFailure) -> Self {
        Self::new(failure.into(), failure.to_string())
    }
}

impl FileService {
    /// Lists the files of all nodes in one of the 256 directories.
    pub(crate) async fn list(&self, batch: u8) -> Result<FileList, FileFailure> {
        let compared = self.compare(batch, batch).await?;
        let names = compared.files.values().map(|held| common_digest(held).map(|names| format!("{names:032x}")));
        Ok(FileList {
            names: names.map(Option::unwrap_or_default).collect(),
            complete: compared.silent.is_empty(),
            lost: compared.files.keys().copied().filter(|file| self.0.missing.contains(*file)).collect(),
            files: compared.files.into_keys().collect(),
        })
    }

    /// Returns frames with a length prefix: the file's metadata, then its parts. The stream ends early if a part cannot
    /// be read.
    pub(crate) async fn copy_out(
        &self,
        file: Uuid,
        copied: CopiedParts,
    ) -> Result<mpsc::Receiver<Bytes>, OperatorRefusal> {
        let whole = self.find_copies(file, |seen| seen.facts.is_whole).await?;
        let facts = whole.longest().facts.clone();
        if copied == CopiedParts::All && whole.are_in_bucket() {
            // A stream that ends early could not say why.
            let unreadable =
                |reason| OperatorRefusal::new(ErrorCode::Unavailable, format!("{BUCKET_UNREADABLE}: {reason}"));
            self.is_in_bucket(file, facts.size, false).await.map_err(unreadable)?;
        }
        let mut named_by = Vec::new();
        for (node, _) in whole.all() {
            named_by.extend(self.names_of(*node, file).await.ok_or(FileFailure::Unavailable)?);
        }
        let in_bucket = facts.in_bucket && copied != CopiedParts::All;
        let facts = FileFacts { in_bucket, named_by: limit_names(named_by), ..facts };
        let mut parts = self.sealed_reader(file, whole.all())?;
        let (sender, pieces) = mpsc::channel(PIECES);
        let files = self.clone();
        tokio::spawn(async move {
            let known = files.0.store.sealed_facts(file, &facts);
            if sender.send(frame(&known)).await.is_err() {
                return;
            }
            let part_count = if facts.in_bucket || copied == CopiedParts::None {
                0
            } else {
                facts.size.div_ceil(FILE_PART_BYTES as u64)
            };
            for number in 0..part_count {
                let Some(part) = parts.part(number, part_count).await else { return };
                if sender.send(frame(part.bytes())).await.is_err() {
                    return;
                }
            }
            // An empty frame marks the end, so that a part of the file cannot be taken for the whole.
            let _ = sender.send(frame(&[])).await;
        });
        Ok(pieces)
    }
}

/// Removes duplicates, and the oldest names if there are too many for one frame. Earlier backups still have those.
fn limit_names(mut names: Vec<NamedBy>) -> Vec<NamedBy> {
    names.sort_by_key(|name| name.message);
    names.dedup_by(|one, other| one.is_same_message(other));
    names.sort_by_key(|name| std::cmp::Reverse(name.at_ms));
    let mut room = BACKUP_FRAME_BYTES * 3 / 4;
    let mut fits = |name: &NamedBy| {
        let bytes = name.to_bytes().len();
        room = room.saturating_sub(bytes);
        room > 0
    };
    let kept = names.iter().take_while(|name| fits(name)).count();
    names.truncate(kept);
    names
}

fn frame(bytes: &[u8]) -> Bytes {
    [&(bytes.len() as u32).to_be_bytes()[..], bytes].concat().into()
}
