//! Reads files, part by part.

use std::io;

use bytes::Bytes;
use chat::body::FileKey;
use chat::ids::NodeId;
use chat::limits::FILE_PART_BYTES;
use futures_util::{Stream, stream};
use storage::files::{FileSealer, SealedPart};
use uuid::Uuid;

use super::bucket_copies::BucketReader;
use super::finding::{FoundCopies, unless_missing};
use super::peers::FileStatus;
use super::window::ReadAhead;
use super::{FileFailure, FileService};

const PART: u64 = FILE_PART_BYTES as u64;

/// Reads the sealed parts of a complete file, from any node that has them or from the bucket.
pub(super) struct SealedReader {
    files: FileService,
    file: Uuid,
    /// Nodes that have the parts, the best one first.
    homes: Vec<NodeId>,
    /// Reads from the node that had the last part.
    source: Option<ReadAhead>,
    from_bucket: BucketReader,
}

/// Reads and opens one file.
pub(crate) struct FileReader {
    key: FileKey,
    sealer: FileSealer,
    parts: SealedReader,
}

impl FileService {
    pub(crate) async fn reader(&self, key: FileKey) -> Result<FileReader, FileFailure> {
        let seen = self.find_some_copies(key.id, 1, |seen| seen.facts.is_whole && seen.facts.size == key.size).await;
        if matches!(seen, Err(FileFailure::Missing)) {
            self.0.missing.suspect(key.id);
        }
        let seen = seen?;
        let sealer = FileSealer::new(key.id, &key.key);
        Ok(FileReader { parts: self.sealed_reader(key.id, seen.all())?, key, sealer })
    }

    /// Like [`Self::reader`], for archives: they leave out a file that is missing, but not one that is unavailable.
    pub(crate) async fn reader_unless_missing(&self, key: FileKey) -> Result<Option<FileReader>, FileFailure> {
        unless_missing(self.reader(key).await)
    }

    pub(super) fn sealed_reader(&self, file: Uuid, seen: &[(NodeId, FileStatus)]) -> Result<SealedReader, FileFailure> {
        let own = self.cluster()?.node();
        let here = seen.iter().filter(|(_, seen)| seen.facts.is_whole && !seen.facts.in_bucket);
        let mut homes: Vec<NodeId> = here.map(|(node, _)| *node).collect();
        homes.sort_by_key(|node| *node != own);
        Ok(SealedReader { files: self.clone(), file, homes, source: None, from_bucket: BucketReader::default() })
    }
}

impl SealedReader {
    /// Returns a part. The caller will want the following ones too, up to but without `end`.
    pub(super) async fn part(&mut self, number: u64, end: u64) -> Option<SealedPart> {
        if let Some(part) = self.part_from_nodes(number, end).await {
            return Some(part);
        }
        if !self.homes.is_empty() {
            // Copies move when nodes join or leave.
            let seen = self.files.find_copies(self.file, |_| true).await;
            self.homes = self.files.sealed_reader(self.file, seen.as_ref().map_or(&[], FoundCopies::all)).ok()?.homes;
            if let Some(part) = self.part_from_nodes(number, end).await {
                return Some(part);
            }
        }
        // The file may have moved to the bucket meanwhile.
        let part = self.part_from_bucket(number).await;
        if part.is_none() {
            self.files.0.missing.suspect(self.file);
        }
        part
    }

    async fn part_from_nodes(&mut self, number: u64, end: u64) -> Option<SealedPart> {
        for index in 0..self.homes.len() {
            let home = self.homes[index];
            let source = self.source.take().filter(|source| source.node() == home);
            let mut source = source.unwrap_or_else(|| self.files.link(home).reader(self.file));
            if let Some(part) = source.part(number, end).await {
                // Asks this node first for the next part.
                self.homes.swap(0, index);
                self.source = Some(source);
                return Some(part);
            }
        }
        None
    }

    async fn part_from_bucket(&mut self, number: u64) -> Option<SealedPart> {
        let read = self.from_bucket.part(self.files.0.bucket.as_ref()?, &self.files.0.store, self.file, number).await;
        read.inspect_err(
            |error| tracing::warn!(event = "file_unreadable", %error, "cannot read a file from the bucket"),
        )
        .ok()?
    }
}

impl FileReader {
    async fn part(&mut self, number: u64, end: u64) -> Result<Vec<u8>, FileFailure> {
        let part = self.parts.part(number, end).await.ok_or(FileFailure::Unavailable)?;
        let sealer = self.sealer.clone();
        let plain = self.parts.files.0.threads.run(move || sealer.open(number, &part)).await;
        plain.and_then(Result::ok).ok_or(FileFailure::Unavailable)
    }

    /// Returns the first part.
    pub(crate) async fn first_part(&mut self) -> Result<Vec<u8>, FileFailure> {
        if self.key.size == 0 { Ok(Vec::new()) } else { self.part(0, 1).await }
    }

    /// Returns the bytes `from..to` as a stream.
    pub(crate) fn bytes(self, from: u64, to: u64) -> impl Stream<Item = io::Result<Bytes>> {
        stream::unfold(Some((self, from)), move |state| async move {
            let (mut reader, at) = state?;
            if at >= to {
                return None;
            }
            let Ok(plain) = reader.part(at / PART, to.div_ceil(PART)).await else {
                return Some((Err(io::Error::other("the file cannot be read to its end")), None));
            };
            let piece = Bytes::from(plain);
            let first = ((at % PART) as usize).min(piece.len());
            let last = usize::try_from(to - at / PART * PART).unwrap_or(usize::MAX).min(piece.len());
            let piece = piece.slice(first..last.max(first));
            if piece.is_empty() {
                return Some((Err(io::Error::other("the file is shorter than expected")), None));
            }
            let next = at + piece.len() as u64;
            Some((Ok(piece), Some((reader, next))))
        })
    }
}
