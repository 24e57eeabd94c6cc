//! Requests between nodes about files, and the responses for this node's disk.

use std::io;
use std::time::{Duration, Instant};

use chat::ids::{AppId, NodeId, UserId};
use chat::limits::{FILES_PAGE, USER_UNNAMED_FILES};
use serde::{Deserialize, Serialize};
use storage::files::{
    FileEntry, FileFacts, FileStore, NamedBy, NamesPage, PartFor, PartWritten, SealedPart, UsedSpace, WholeFile,
};
use uuid::Uuid;

use super::reservations::QuotaUse;

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FilesMessage {
    Ask { number: u64, question: FileRequest },
    Answer { number: u64, answer: FileResponse },
}

impl FilesMessage {
    /// Returns whether the message brings bytes of files.
    pub(super) fn has_part(&self) -> bool {
        match self {
            Self::Ask { question, .. } => matches!(question, FileRequest::Put { .. }),
            Self::Answer { answer, .. } => matches!(answer, FileResponse::Part(Some(_)) | FileResponse::Whole { .. }),
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum FileRequest {
    Look(Uuid),
    /// Creates the file. Its bytes follow. A node that has the file already adds the names.
    Begin(Uuid, Box<FileFacts>),
    /// Writes the part that begins at byte `at`.
    Put {
        file: Uuid,
        at: u64,
        part: SealedPart,
        why: PartFor,
    },
    Part {
        file: Uuid,
        number: u64,
    },
    /// Completes the file: all bytes have arrived.
    Finish(Uuid),
    /// Stores that a message refers to the file, before it is sent.
    Name(Uuid, Box<NamedBy>),
    Remove(Uuid),
    /// Returns the space that files of the user and of the app take.
    Used {
        app: AppId,
        owner: UserId,
    },
    /// Retired. It keeps the numbers of the following variants.
    List(u8),
    /// Another request continues the upload: the current one must write what has arrived, and end.
    Rest(Uuid),
    /// The whole file is in the bucket.
    Offloaded(Uuid),
    /// Returns the node's files in some of the 256 directories.
    Compare {
        from: FileCursor,
        last: u8,
    },
    /// Returns messages that refer to the file, beginning at a position. The first position is 0.
    Names {
        file: Uuid,
        from: u64,
    },
    /// Removes the file if its names still have this digest.
    Release {
        file: Uuid,
        names: u128,
    },
    /// Removes names of messages that no longer exist.
    ForgetNames(Uuid, Vec<NamedBy>),
    /// An operator accepts the loss of files that only this node has.
    AcceptLoss(NodeId),
    /// Returns complete files of at most one part, as many as fit into a response.
    Whole(Vec<Uuid>),
    /// Lists the user's uploads since this time that no message has.
    Unnamed {
        app: AppId,
        owner: UserId,
        since_ms: u64,
    },
    /// Asks the node with the sum of a limit whether more surely fits.
    Reserve {
        quota: Uuid,
        more: QuotaUse,
        limit: QuotaUse,
    },
    /// Tells that node what all nodes have counted.
    Counted {
        quota: Uuid,
        count: Uuid,
        used: QuotaUse,
    },
    /// Makes the caller the writer of an upload, and returns the one before.
    TakeTurn {
        file: Uuid,
        is_new: bool,
    },
    /// Tells a node that the caller has asked others in its place.
    Bypassed,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FileResponse {
    Seen(Option<Box<FileStatus>>),
    Written(PartWritten),
    Part(Option<SealedPart>),
    Done(bool),
    Used(UsedSpace),
    Listed(Vec<Uuid>),
    /// An error of the disk.
    Failed,
    Compared(Box<ComparedPage>),
    /// `None` if there is no such file.
    Names(Option<Box<StoredNames>>),
    /// `read`: the number of requested files that were read. Those of them that are not in `files` need other requests.
    Whole {
        files: Vec<WholeFile>,
        read: usize,
    },
    /// `None` if the node has not followed the upload from its beginning.
    Writer(Option<NodeId>),
    /// Replaces `Used` while the node has not read all directories.
    UsedSoFar(UsedSpace),
    /// The sum cannot tell whether more fits, and waits for the count of this name.
    CountDue(Uuid),
}

/// The state of a file on a node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FileStatus {
    pub(crate) length: u64,
    pub(crate) facts: FileFacts,
}

impl FileStatus {
    /// The number of bytes that have arrived. A file in the bucket is complete.
    pub(super) fn received_bytes(&self) -> u64 {
        if self.facts.is_whole { self.facts.size } else { self.length }
    }
}

/// A position among all files of a node. Files are ordered by directory, and then by id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileCursor {
    pub(crate) batch: u8,
    /// The last file of the directory that was read.
    pub(crate) after: Option<Uuid>,
}

/// Some of a node's files.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ComparedPage {
    /// A hash of the active nodes that the node knows.
    pub(crate) view: u64,
    pub(crate) files: Vec<(Uuid, FileEntry)>,
    /// The position of the next page, if there is one.
    pub(crate) next: Option<FileCursor>,
    /// The node first had to read a directory from its disk.
    pub(crate) has_loaded: bool,
}

/// Some names of a file: [`NamesPage`] as a message.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StoredNames {
    pub(crate) names: Vec<NamedBy>,
    pub(crate) next: Option<u64>,
    pub(crate) digest: u128,
}

/// After a start the directories are read from the disk. A response contains as many as can be read in this time.
const READ_TIME_LIMIT: Duration = Duration::from_secs(1);
/// A response with complete files ends behind the file that exceeds this size. Heartbeats queue behind it.
const WHOLE_FILES_BYTES: usize = 192 * 1024;

/// Handles a request. Blocks on the disk. `takes_files`: this node has disk space and is not leaving the cluster.
pub(super) fn handle(store: &FileStore, takes_files: bool, request: FileRequest) -> io::Result<FileResponse> {
    Ok(match request {
        FileRequest::Look(file) => FileResponse::Seen(file_status(store, file)?.map(Box::new)),
        FileRequest::Begin(file, facts) => {
            if store.entry_of(file)?.is_none() && !takes_files {
                return Ok(FileResponse::Done(false));
            }
            store.begin(file, &facts)?;
            FileResponse::Done(true)
        }
        FileRequest::Put { file, at, part, why } => FileResponse::Written(store.put(file, at, &part, why)?),
        FileRequest::Part { file, number } => FileResponse::Part(store.part(file, number)?),
        FileRequest::Finish(file) => FileResponse::Done(store.finish(file)?),
        // An incomplete file cannot be in a message yet.
        FileRequest::Name(file, named) => match store.entry_of(file)?.filter(|entry| entry.is_whole) {
            Some(_) => FileResponse::Done(store.add_names(file, &[*named])?.is_some_and(|entry| entry.is_whole)),
            None => FileResponse::Done(false),
        },
        FileRequest::Remove(file) => {
            store.remove(file)?;
            FileResponse::Done(true)
        }
        FileRequest::Used { app, owner } => {
            let is_partial = !(0..=u8::MAX).all(|batch| store.is_loaded(batch));
            let used = store.used(&app, &owner);
            if is_partial { FileResponse::UsedSoFar(used) } else { FileResponse::Used(used) }
        }
        FileRequest::Unnamed { app, owner, since_ms } => {
            // One more than a user may have, because the new upload is among them.
            FileResponse::Listed(store.unnamed(&app, &owner, since_ms, USER_UNNAMED_FILES + 1))
        }
        FileRequest::Offloaded(file) => FileResponse::Done(store.offloaded(file)?),
        FileRequest::Names { file, from } => {
            let page = store.names(file, from)?;
            let page = page.map(|NamesPage { names, next, digest }| Box::new(StoredNames { names, next, digest }));
            FileResponse::Names(page)
        }
        FileRequest::Release { file, names } => {
            FileResponse::Done(store.remove_if(file, |entry| entry.names == names)?)
        }
        FileRequest::ForgetNames(file, gone) => FileResponse::Done(store.forget_names(file, &gone)?.is_some()),
        FileRequest::Whole(files) => read_whole(store, &files)?,
        FileRequest::List(_) => FileResponse::Failed,
        // These requests do not concern the disk, and are handled by the caller.
        FileRequest::Rest(_)
        | FileRequest::Compare { .. }
        | FileRequest::AcceptLoss(_)
        | FileRequest::Reserve { .. }
        | FileRequest::Counted { .. }
        | FileRequest::Bypassed
        | FileRequest::TakeTurn { .. } => FileResponse::Failed,
    })
}

fn read_whole(store: &FileStore, wanted: &[Uuid]) -> io::Result<FileResponse> {
    let begun = Instant::now();
    let mut files = Vec::new();
    let mut bytes = 0;
    let mut read = 0;
    while read < wanted.len() && bytes < WHOLE_FILES_BYTES && begun.elapsed() < READ_TIME_LIMIT {
        let whole = store.whole(wanted[read])?;
        bytes += whole.as_ref().map_or(0, WholeFile::size_hint);
        files.extend(whole);
        read += 1;
    }
    Ok(FileResponse::Whole { files, read })
}

fn file_status(store: &FileStore, file: Uuid) -> io::Result<Option<FileStatus>> {
    let length = store.length(file)?;
    Ok(store.facts(file)?.map(|facts| FileStatus { length: length.unwrap_or(0), facts }))
}

/// Returns a page of this node's files. Only the first call reads the disk.
pub(super) fn list_page(store: &FileStore, view: u64, from: FileCursor, last: u8) -> io::Result<FileResponse> {
    let begun = Instant::now();
    let mut files = Vec::new();
    let mut next = None;
    let mut after = from.after;
    let mut has_loaded = false;
    for batch in from.batch..=last {
        if files.len() >= FILES_PAGE || (batch > from.batch && begun.elapsed() > READ_TIME_LIMIT) {
            next = Some(FileCursor { batch, after: None });
            break;
        }
        has_loaded |= !store.is_loaded(batch);
        let room = FILES_PAGE - files.len();
        let found = store.entries(batch, after.take(), room)?;
        if found.len() == room {
            next = Some(FileCursor { batch, after: found.last().map(|(file, _)| *file) });
        }
        files.extend(found);
        if next.is_some() {
            break;
        }
    }
    Ok(FileResponse::Compared(Box::new(ComparedPage { view, files, next, has_loaded })))
}

#[cfg(test)]
mod tests {
    use storage::ClusterKey;
    use storage::files::FileSealer;

    use super::*;

    #[test]
    fn uploads_downloads_and_copies_bring_parts() {
        let file = Uuid::nil();
        let part = FileSealer::new(file, &[7; 32]).seal(0, b"bytes");
        let ask = |question| FilesMessage::Ask { number: 1, question }.has_part();
        let answer = |answer| FilesMessage::Answer { number: 1, answer }.has_part();
        assert!(ask(FileRequest::Put { file, at: 0, part: part.clone(), why: PartFor::Growth }));
        assert!(answer(FileResponse::Part(Some(part))));
        assert!(answer(FileResponse::Whole { files: Vec::new(), read: 1 }));
        assert!(!ask(FileRequest::Part { file, number: 0 }));
        assert!(!answer(FileResponse::Listed(vec![file; FILES_PAGE])));
    }

    #[test]
    fn a_page_says_whether_a_directory_was_read_from_the_disk_for_it() {
        let dir = tempfile::tempdir().unwrap();
        let store = FileStore::open(dir.path(), &ClusterKey::from_bytes([3; 32])).unwrap();
        let has_loaded = |batch: u8| match list_page(&store, 0, FileCursor { batch, after: None }, batch).unwrap() {
            FileResponse::Compared(page) => page.has_loaded,
            _ => panic!("no page"),
        };
        assert_eq!([7, 7, 8].map(has_loaded), [true, false, true]);
    }
}
