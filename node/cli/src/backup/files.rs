//! Keeps a copy of the files of messages up to date. A file never changes, so it is copied once. The list of messages
//! that have the file does change, and must be current: a restored node deletes a file without messages.

use std::io;
use std::path::Path;

use chat::errors::ErrorCode;
use chat::limits::FILE_PART_BYTES;
use storage::ClusterKey;
use storage::files::{FileFacts, FileStore, PartFor, SealedPart};
use uuid::Uuid;

use node_control::client::{AdminClient, AdminError};
use node_control::files::{BUCKET_UNREADABLE, FileList};
use serde_json::json;

#[derive(Debug, thiserror::Error)]
pub(crate) enum MirrorError {
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error("cannot write the copy")]
    Disk(#[from] io::Error),
    #[error("file {0} was not received completely")]
    CutShort(Uuid),
    #[error("{0}")]
    Bucket(String),
}

/// Result of an update.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Mirrored {
    pub(crate) files: u64,
    pub(crate) copied: u64,
    pub(crate) bytes: u64,
    /// Files that no message has any more.
    pub(crate) removed: u64,
    /// Some nodes were not reached. Nothing was removed, and files may be missing.
    pub(crate) incomplete: bool,
    /// Files that the nodes list, but cannot give whole.
    pub(crate) unreadable: Vec<Uuid>,
    /// Files that the nodes list, and know to be lost. The copy may have them from an earlier run.
    pub(crate) lost: Vec<Uuid>,
    /// Why the S3 store cannot be read. From then on, only the names of its files were copied.
    pub(crate) bucket_error: Option<String>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct MirrorOptions {
    /// Without the bucket, only the names of the files in it are copied.
    pub(crate) with_bucket: bool,
    /// Removes the files that the nodes no longer have.
    pub(crate) removes: bool,
}

/// Updates the copy in `to`.
pub(crate) async fn mirror(
    admin: &AdminClient,
    key: &ClusterKey,
    to: &Path,
    MirrorOptions { with_bucket, removes }: MirrorOptions,
) -> Result<Mirrored, MirrorError> {
    let admin = &admin.keeping_alive()?;
    let copy = FileStore::at(to, key)?;
    let mut done = Mirrored::default();
    for batch in 0..=u8::MAX {
        let FileList { files, complete, names, lost } = admin.list_files(&format!("{batch:02x}")).await?;
        done.incomplete |= !complete;
        done.lost.extend(lost);
        for (index, file) in files.iter().enumerate() {
            // A file with damaged metadata is copied again.
            let is_copied = copy
                .facts(*file)
                .ok()
                .flatten()
                .is_some_and(|facts| facts.is_whole && !(facts.in_bucket && with_bucket));
            if is_copied && let Some(names) = names.get(index) {
                done.incomplete |= !update_names(admin, &copy, *file, names).await?;
            }
            let copied = if is_copied {
                Ok(true)
            } else {
                copy_what_is_readable(admin, &copy, (*file, with_bucket), &mut done).await
            };
            match copied {
                Err(MirrorError::CutShort(file)) => {
                    copy.remove(file)?;
                    done.unreadable.push(file);
                }
                copied => done.files += u64::from(copied?),
            }
        }
        for removed in copy.batch(batch)?.into_iter().filter(|file| removes && complete && !files.contains(file)) {
            copy.remove(removed)?;
            done.removed += 1;
        }
    }
    Ok(done)
}

/// Updates the list of messages that have a file. `names` is the digest of the current list. Returns false if
/// the file is unavailable.
async fn update_names(admin: &AdminClient, copy: &FileStore, file: Uuid, names: &str) -> Result<bool, MirrorError> {
    let digest = copy.digest(&copy.all_names(file)?.unwrap_or_default());
    if format!("{digest:032x}") == names {
        return Ok(true);
    }
    let facts = async { admin.copy_file(&file, &json!({ "without_parts": true })).frames().await?.next().await };
    match facts.await {
        Ok(Some(sealed)) => copy.begin(file, &copy.opened_facts(file, &sealed)?)?,
        Err(error) if error.has_code(ErrorCode::Unavailable) => return Ok(false),
        // The file was deleted meanwhile.
        Ok(None) | Err(AdminError::Refused { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(true)
}

/// A file that was cut short is asked for again, because only a new request can say that the store is the reason.
async fn copy_what_is_readable(
    admin: &AdminClient,
    copy: &FileStore,
    (file, with_bucket): (Uuid, bool),
    done: &mut Mirrored,
) -> Result<bool, MirrorError> {
    let mut is_repeated = false;
    loop {
        match copy_file(admin, copy, (file, with_bucket && done.bucket_error.is_none()), done).await {
            Err(MirrorError::CutShort(_)) if !is_repeated => is_repeated = true,
            Err(MirrorError::Bucket(reason)) if done.bucket_error.is_none() => done.bucket_error = Some(reason),
            copied => return copied,
        }
    }
}

/// Copies a file. Returns false if it is not complete yet, was deleted meanwhile, or is unavailable.
async fn copy_file(
    admin: &AdminClient,
    copy: &FileStore,
    (file, with_bucket): (Uuid, bool),
    done: &mut Mirrored,
) -> Result<bool, MirrorError> {
    let mut frames = match admin.copy_file(&file, &json!({ "without_bucket": !with_bucket })).frames().await {
        Err(AdminError::Refused { problem }) if problem.message.starts_with(BUCKET_UNREADABLE) => {
            return Err(MirrorError::Bucket(problem.message));
        }
        Err(error @ AdminError::Refused { .. }) => {
            done.incomplete |= error.has_code(ErrorCode::Unavailable);
            return Ok(false);
        }
        frames => frames?,
    };
    let cut = || MirrorError::CutShort(file);
    let facts = copy.opened_facts(file, &frames.next().await?.ok_or_else(cut)?)?;
    copy.remove(file)?;
    copy.begin(file, &FileFacts { is_whole: false, in_bucket: false, ..facts.clone() })?;
    let mut at = 0;
    while let Some(frame) = frames.next().await? {
        if frame.is_empty() {
            let whole = if facts.in_bucket { copy.offloaded(file)? } else { copy.finish(file)? };
            whole.then_some(()).ok_or_else(cut)?;
            done.copied += 1;
            done.bytes += if facts.in_bucket { 0 } else { facts.size };
            return Ok(true);
        }
        let part = SealedPart::of_bytes(&frame).ok_or_else(cut)?;
        copy.put(file, at, &part, PartFor::Growth)?;
        at += FILE_PART_BYTES as u64;
    }
    Err(cut())
}

pub(super) fn copy_synced(from: &Path, to: &Path) -> io::Result<()> {
    std::fs::copy(from, to)?;
    std::fs::File::open(to)?.sync_all()
}
