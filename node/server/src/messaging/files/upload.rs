//! Receives files. Any node can continue an upload: the state of the file is on the nodes that store it, and its key is
//! in the address that the sender has.
//!
//! An incomplete part is written when the sender stops, and written again when more of it arrives. So the sender never
//! repeats any bytes.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::ids::NodeId;
use chat::level;
use chat::limits::{FILE_COPIES, FILE_PART_BYTES};
use futures_util::future::join_all;
use storage::files::{FileFacts, FileSealer, PartFor, PartWritten};
use uuid::Uuid;

use super::address::UploadGrant;
use super::buffers::BufferPermit;
use super::finding::FoundCopies;
use super::naming::HOME_TIMEOUT;
use super::peers::{FileRequest, FileResponse, FileStatus};
use super::turns::UploadTurn;
use super::{FileFailure, FileService, RESPONSE_TIMEOUT};

const PART: u64 = FILE_PART_BYTES as u64;
/// The app's limit is checked again after so many parts, because other uploads arrive at the same time.
const PARTS_BETWEEN_CHECKS: u64 = 16;
/// The time that other nodes have for such a check. It is short, because the upload holds a buffer meanwhile.
const RECHECK_TIMEOUT: Duration = Duration::from_millis(100);

/// Receives the bytes of one file, in order.
pub(crate) struct Upload {
    files: FileService,
    grant: UploadGrant,
    sealer: FileSealer,
    /// Nodes that have everything that was written so far.
    homes: Vec<NodeId>,
    /// Number of bytes that were written.
    written: u64,
    /// The incomplete part, from its beginning.
    tail: Vec<u8>,
    facts: FileFacts,
    turn: UploadTurn,
}

impl FileService {
    /// Returns the number of bytes that have arrived.
    pub(crate) async fn offset(&self, grant: &UploadGrant) -> Result<u64, FileFailure> {
        let homes = self.stop_writers(grant.file).await?;
        Ok(self.find_upload(grant.file, homes).await?.longest().received_bytes())
    }

    /// Ends the current request of an upload. Returns the file's homes if they have followed the upload from its
    /// beginning. Then no other node has more of it.
    async fn stop_writers(&self, file: Uuid) -> Result<Option<Vec<NodeId>>, FileFailure> {
        let homes = self.members()?.homes(file);
        let writers = self.take_turn(&homes, file, false).await;
        if writers.is_empty() || writers.len() < homes.len() {
            self.request_all(FileRequest::Rest(file)).await;
            return Ok(None);
        }
        self.request_each(BTreeSet::from_iter(writers), FileRequest::Rest(file), RESPONSE_TIMEOUT).await;
        Ok(Some(homes))
    }

    /// Returns the writer before this node, once for each home that knows it.
    pub(super) async fn take_turn(&self, homes: &[NodeId], file: Uuid, is_new: bool) -> Vec<NodeId> {
        if !self.has_level(level::UPLOADS_ASK_FEW) {
            return Vec::new();
        }
        let responses = self.request_each(homes.to_vec(), FileRequest::TakeTurn { file, is_new }, HOME_TIMEOUT).await;
        let writer = |(_, response)| if let FileResponse::Writer(writer) = response { writer } else { None };
        responses.into_iter().filter_map(writer).collect()
    }

    async fn find_upload(&self, file: Uuid, homes: Option<Vec<NodeId>>) -> Result<FoundCopies, FileFailure> {
        match homes {
            Some(homes) => self.find_some_copies(file, homes.len(), |_| true).await,
            None => self.find_copies(file, |_| true).await,
        }
    }

    /// Starts or continues an upload.
    pub(crate) async fn upload(&self, grant: UploadGrant) -> Result<Upload, FileFailure> {
        let homes = self.stop_writers(grant.file).await?;
        let turn = self.0.active_uploads.begin(grant.file);
        let seen = self.find_upload(grant.file, homes).await?;
        let longest = seen.longest();
        let written = longest.received_bytes();
        let facts = longest.facts.clone();
        let sealer = FileSealer::new(grant.file, &grant.key);
        let is_level = |(node, seen): &(NodeId, FileStatus)| (seen.received_bytes() == written).then_some(*node);
        let homes = seen.all().iter().filter_map(is_level).collect();
        let mut upload = Upload { files: self.clone(), grant, sealer, homes, written, tail: Vec::new(), facts, turn };
        upload.complete_copies(seen.all()).await;
        Ok(upload)
    }
}

impl Upload {
    /// Returns the number of bytes that have arrived.
    pub(crate) fn offset(&self) -> u64 {
        self.written / PART * PART + if self.tail.is_empty() { self.written % PART } else { self.tail.len() as u64 }
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.facts.is_whole
    }

    /// Returns when another request wants to continue the upload.
    pub(crate) async fn interrupted(&mut self) {
        self.turn.stopped().await;
    }

    /// Returns the incomplete part at the end, for a caller that may undo later writes.
    pub(crate) async fn incomplete_part(&self) -> Result<Vec<u8>, FileFailure> {
        if self.written.is_multiple_of(PART) { Ok(Vec::new()) } else { self.last_part().await }
    }

    /// Reads the last part if it is incomplete.
    async fn last_part(&self) -> Result<Vec<u8>, FileFailure> {
        let home = self.homes.first().copied().ok_or(FileFailure::Unavailable)?;
        self.read(home, self.written / PART).await
    }

    async fn read(&self, node: NodeId, number: u64) -> Result<Vec<u8>, FileFailure> {
        match self.files.request(node, FileRequest::Part { file: self.grant.file, number }).await {
            Some(FileResponse::Part(Some(part))) => self.sealer.open(number, &part).map_err(|_| FileFailure::Missing),
            _ => Err(FileFailure::Unavailable),
        }
    }

    /// Copies missing bytes to nodes that lack them, as long as there are too few copies.
    async fn complete_copies(&mut self, seen: &[(NodeId, FileStatus)]) {
        for (node, seen) in seen {
            if self.homes.len() < FILE_COPIES && !self.homes.contains(node) {
                self.copy_to(*node, seen.length).await;
            }
        }
    }

    /// Copies the rest of the file to a node that has `from` bytes of it.
    async fn copy_to(&mut self, node: NodeId, from: u64) {
        let Some(source) = self.homes.first().copied() else { return };
        let file = self.grant.file;
        let facts = self.facts.clone();
        let written = self.written;
        if self.files.copy(file, &facts, (source, node), (from, written)).await {
            self.homes.push(node);
        }
    }

    /// Waits for the permit to have a part in memory. It is needed to read more than a piece of a part, until the part
    /// is written. Waiting uploads need no memory.
    pub(crate) async fn acquire_buffer(&self) -> BufferPermit {
        self.files.0.upload_buffers.acquire(&self.grant.app, &self.grant.user).await
    }

    /// Checks that the rest of the file fits into the app's limit.
    pub(crate) async fn check_space(&self) -> Result<(), FileFailure> {
        self.files.check_app_space(&self.grant, self.written, RESPONSE_TIMEOUT).await
    }

    /// Writes the incomplete part and frees its memory. It is read again when more bytes arrive.
    pub(crate) async fn release_buffer(&mut self, _hand: BufferPermit) -> Result<(), FileFailure> {
        if self.offset() > self.written {
            self.store(PartFor::Growth).await?;
        }
        self.tail = Vec::new();
        Ok(())
    }

    /// Adds bytes of the file, no more than it has. Returns true if a part was completed, so that another upload may
    /// continue.
    pub(crate) async fn write(&mut self, _hand: &BufferPermit, mut bytes: &[u8]) -> Result<bool, FileFailure> {
        let mut is_stored = false;
        if self.tail.is_empty() && !self.written.is_multiple_of(PART) {
            self.tail = self.last_part().await?;
        }
        while !bytes.is_empty() {
            if self.tail.is_empty() {
                // Exact, because a growing buffer leaves gaps of many sizes in memory.
                self.tail.reserve_exact(FILE_PART_BYTES);
            }
            let room = FILE_PART_BYTES - self.tail.len();
            let (now, later) = bytes.split_at(bytes.len().min(room));
            self.tail.extend_from_slice(now);
            bytes = later;
            if self.tail.len() == FILE_PART_BYTES {
                self.store(PartFor::Growth).await?;
                self.tail = Vec::new();
                is_stored = true;
                if self.written.is_multiple_of(PARTS_BETWEEN_CHECKS * PART) {
                    self.files.check_app_space(&self.grant, self.written, RECHECK_TIMEOUT).await?;
                }
            }
        }
        Ok(is_stored)
    }

    /// Writes everything that has arrived, including an incomplete part.
    pub(crate) async fn flush(&mut self) -> Result<(), FileFailure> {
        if self.offset() > self.written {
            self.store(PartFor::Growth).await?;
        }
        Ok(())
    }

    /// Truncates the file to `offset` bytes, where `end` is its last incomplete part.
    pub(crate) async fn truncate(&mut self, offset: u64, end: Vec<u8>) -> Result<(), FileFailure> {
        self.written = offset / PART * PART;
        self.tail = end;
        self.store(PartFor::Cut).await
    }

    /// Writes the last part to all homes.
    async fn store(&mut self, purpose: PartFor) -> Result<(), FileFailure> {
        let _permit = self.files.0.part_permits.clone().acquire_owned().await.map_err(|_| FileFailure::Unavailable)?;
        let at = self.written / PART * PART;
        let sealer = self.sealer.clone();
        let tail = std::mem::take(&mut self.tail);
        let sealed = self.files.0.threads.run(move || (sealer.seal(at / PART, &tail), tail)).await;
        let part;
        (part, self.tail) = sealed.ok_or(FileFailure::Unavailable)?;
        let files = &self.files;
        let file = self.grant.file;
        let put = async |node| {
            let request = FileRequest::Put { file, at, part: part.clone(), why: purpose };
            (node, files.request(node, request).await)
        };
        let mut homes = Vec::new();
        let mut other_length = None;
        for (node, answer) in join_all(self.homes.iter().map(|node| put(*node))).await {
            match answer {
                Some(FileResponse::Written(PartWritten::Until(_))) => homes.push(node),
                // Another request writes the file at the same time.
                Some(FileResponse::Written(PartWritten::Elsewhere(there))) => other_length = Some(there),
                _ => tracing::debug!(node, "a node has stopped storing a file"),
            }
        }
        if let Some(there) = other_length {
            return Err(FileFailure::Elsewhere(there));
        }
        if homes.is_empty() {
            return Err(FileFailure::Unavailable);
        }
        self.homes = homes;
        self.written = at + self.tail.len() as u64;
        Ok(())
    }

    /// Completes the upload. Returns when enough nodes have stored the whole file. Nodes that leave the cluster do not
    /// count.
    pub(crate) async fn finish(mut self) -> Result<(), FileFailure> {
        self.flush().await?;
        if self.written != self.grant.size {
            return Err(FileFailure::Elsewhere(self.written));
        }
        let file = self.grant.file;
        let members = self.files.members()?;
        for node in members.ranked(file) {
            let homes = self.homes.iter().filter(|home| members.is_active(**home)).count();
            if homes < members.copies() && !self.homes.contains(&node) {
                let there = self.files.inspect(node, file).await.flatten();
                self.copy_to(node, there.map_or(0, |there| there.length)).await;
            }
        }
        let finished = self.homes.iter().map(async |node| {
            let answer = self.files.request(*node, FileRequest::Finish(file)).await;
            matches!(answer, Some(FileResponse::Done(true))) && members.is_active(*node)
        });
        let durable = join_all(finished).await.into_iter().filter(|durable| *durable).count();
        if durable < members.copies() { Err(FileFailure::Unavailable) } else { Ok(()) }
    }
}

impl FileService {
    /// Copies the bytes `from..to` of a file to a node that has everything before them. Returns false on errors.
    pub(super) async fn copy(
        &self,
        file: Uuid,
        facts: &FileFacts,
        (source, target): (NodeId, NodeId),
        (from, to): (u64, u64),
    ) -> bool {
        let new_facts = FileFacts { is_whole: false, ..facts.clone() };
        let begun = self.request(target, FileRequest::Begin(file, Box::new(new_facts))).await;
        if !matches!(begun, Some(FileResponse::Done(true))) {
            return false;
        }
        if facts.in_bucket {
            return matches!(self.request(target, FileRequest::Offloaded(file)).await, Some(FileResponse::Done(true)));
        }
        for number in from / PART..to.div_ceil(PART) {
            let Ok(_permit) = self.0.part_permits.acquire().await else { return false };
            let Some(FileResponse::Part(Some(part))) = self.request(source, FileRequest::Part { file, number }).await
            else {
                return false;
            };
            let request = FileRequest::Put { file, at: number * PART, part, why: PartFor::Growth };
            let put = self.request(target, request).await;
            if !matches!(put, Some(FileResponse::Written(PartWritten::Until(_)))) {
                return false;
            }
        }
        true
    }
}
