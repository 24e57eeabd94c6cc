//! Receives files. Any node can continue an upload: the state of the file is on the nodes that store it, and its key is
//! in the address that the sender has.
//!
//! An incomplete part is written when the sender stops, and written again when more of it arrives. So the sender never
//! repeats any bytes.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::ids::NodeId;
use chat::limits::{FILE_COPIES, FILE_PART_BYTES};
use futures_util::future::join_all;
use storage::files::{FileFacts, FileSealer, PartFor};
use uuid::Uuid;

use super::address::UploadGrant;
use super::buffers::BufferPermit;
use super::finding::FoundCopies;
use super::naming::HOME_TIMEOUT;
use super::peers::{FileRequest, FileResponse, FileStatus};
use super::turns::UploadTurn;
use super::window::{PartWriter, PutFailure};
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
    /// Nodes that have everything that was written so far, or to which it is on its way.
    homes: Vec<PartWriter>,
    /// Number of bytes that were sent to the homes. They have all of them after [`Self::settle`].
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
        let writer = |node| self.link(node).writer(grant.file, Some(turn.clone()));
        let homes = seen.all().iter().filter_map(is_level).map(writer).collect();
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
        let home = self.homes.first().ok_or(FileFailure::Unavailable)?.node();
        let number = self.written / PART;
        let part = self.files.link(home).reader(self.grant.file).part(number, number + 1).await;
        self.sealer.open(number, &part.ok_or(FileFailure::Unavailable)?).map_err(|_| FileFailure::Missing)
    }

    fn is_home(&self, node: NodeId) -> bool {
        self.homes.iter().any(|home| home.node() == node)
    }

    /// Copies missing bytes to nodes that lack them, as long as there are too few copies.
    async fn complete_copies(&mut self, seen: &[(NodeId, FileStatus)]) {
        for (node, seen) in seen {
            if self.homes.len() < FILE_COPIES && !self.is_home(*node) {
                self.copy_to(*node, seen.length).await;
            }
        }
    }

    /// Copies the rest of the file to a node that has `from` bytes of it.
    async fn copy_to(&mut self, node: NodeId, from: u64) {
        let Some(source) = self.homes.first().map(PartWriter::node) else { return };
        let file = self.grant.file;
        let facts = self.facts.clone();
        let written = self.written;
        if self.files.copy(file, &facts, (source, node), (from, written)).await {
            self.homes.push(self.files.link(node).writer(file, Some(self.turn.clone())));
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
        self.flush().await?;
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
                    // The check counts what is on the disks.
                    self.settle().await?;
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
        self.settle().await
    }

    /// Truncates the file to `offset` bytes, where `end` is its last incomplete part.
    pub(crate) async fn truncate(&mut self, offset: u64, end: Vec<u8>) -> Result<(), FileFailure> {
        self.settle().await?;
        self.written = offset / PART * PART;
        self.tail = end;
        self.store(PartFor::Cut).await?;
        self.settle().await
    }

    /// Sends the last part to all homes.
    async fn store(&mut self, purpose: PartFor) -> Result<(), FileFailure> {
        let at = self.written / PART * PART;
        let sealer = self.sealer.clone();
        let tail = std::mem::take(&mut self.tail);
        let sealed = self.files.0.threads.run(move || (sealer.seal(at / PART, &tail), tail)).await;
        let part;
        (part, self.tail) = sealed.ok_or(FileFailure::Unavailable)?;
        let results = join_all(self.homes.iter_mut().map(|home| home.put(at, part.clone(), purpose))).await;
        self.keep_homes(&results)?;
        self.written = at + self.tail.len() as u64;
        Ok(())
    }

    /// Waits until the homes have written all parts.
    async fn settle(&mut self) -> Result<(), FileFailure> {
        let results = join_all(self.homes.iter_mut().map(PartWriter::settle)).await;
        self.keep_homes(&results)
    }

    /// Goes on without the homes that have failed. There is one result for each.
    fn keep_homes(&mut self, results: &[Result<(), PutFailure>]) -> Result<(), FileFailure> {
        for (home, result) in std::mem::take(&mut self.homes).into_iter().zip(results) {
            match result {
                Ok(()) => self.homes.push(home),
                Err(PutFailure::Elsewhere(there)) => return Err(FileFailure::Elsewhere(*there)),
                Err(PutFailure::Stopped) => tracing::debug!(node = home.node(), "a node has stopped storing a file"),
            }
        }
        if self.homes.is_empty() { Err(FileFailure::Unavailable) } else { Ok(()) }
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
            let homes = self.homes.iter().filter(|home| members.is_active(home.node())).count();
            if homes < members.copies() && !self.is_home(node) {
                let there = self.files.inspect(node, file).await.flatten();
                self.copy_to(node, there.map_or(0, |there| there.length)).await;
            }
        }
        let finished = self.homes.iter().map(async |home| {
            let answer = self.files.request(home.node(), FileRequest::Finish(file)).await;
            matches!(answer, Some(FileResponse::Done(true))) && members.is_active(home.node())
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
        let mut reader = self.link(source).reader(file);
        let mut writer = self.link(target).writer(file, None);
        let end = to.div_ceil(PART);
        for number in from / PART..end {
            let Some(part) = reader.part(number, end).await else { return false };
            if writer.put(number * PART, part, PartFor::Growth).await.is_err() {
                return false;
            }
        }
        writer.settle().await.is_ok()
    }
}
