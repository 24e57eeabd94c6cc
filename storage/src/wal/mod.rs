//! The write-ahead log of a node. It makes commits durable before sled has them. ADR 11 has the reasons.
//!
//! A commit writes one frame for all shards and syncs it once. There are two files. While one is written, a thread
//! syncs sled, which has all writes of the other one. Then that file is free for the next rotation. Opening replays the
//! frames that sled may lack.
//!
//! **Invariant:** the writes of a frame go to sled only after the frame is durable, and in the same order. So sled is
//! never ahead of the log, and replaying it repeatedly changes nothing. State checkpoints are not in the log, and touch
//! none of its keys.

mod frame;
mod replay;
mod synced_mark;

use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{RecordDatabase, Write};
use crate::error::{FaultPoint, PlannedFaults, WriterError};
use crate::limits::{WAL_BYTES, WAL_KEPT_BUFFER_BYTES, WAL_MAX_BYTES};
use crate::medium::{self, File, FileExt, OpenOptions, SideWork};
use frame::{FrameBuilder, FrameHead};
use synced_mark::SyncedMark;

const NAMES: [&str; 2] = ["wal.0", "wal.1"];

/// Errors of opening a write-ahead log.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WalError {
    #[error("{}", .0.display())]
    Io(PathBuf, #[source] io::Error),
    /// A damaged file, or the directory of both. `what` describes the damage and its offset.
    #[error("{}: {what}", path.display())]
    Corrupt { path: PathBuf, what: String },
    #[error(transparent)]
    Write(#[from] WriterError),
}

pub(crate) struct Wal {
    files: [File; 2],
    paths: [PathBuf; 2],
    faults: PlannedFaults,
    active: usize,
    /// The offset of the next frame.
    offset: u64,
    lengths: [u64; 2],
    /// The header of the next frame.
    head: FrameHead,
    /// The epoch with which the log was opened.
    opened: u64,
    /// The value of [`FrameHead::oldest`] in the last frame that was synced.
    synced_oldest: u64,
    frame: FrameBuilder,
    /// The sync of sled after which the other file is free.
    flushing: Option<SideWork<Result<(), WriterError>>>,
}

impl Wal {
    /// Creates the two files of a new data directory.
    pub(crate) fn create(dir: &Path) -> Result<(), WalError> {
        for path in NAMES.map(|name| dir.join(name)) {
            File::create(&path).and_then(|file| file.sync_all()).map_err(|error| WalError::Io(path, error))?;
        }
        Ok(())
    }

    /// Opens the files in `dir` and replays them into sled.
    pub(crate) fn open(dir: &Path, disk: &RecordDatabase) -> Result<Self, WalError> {
        let open = |name| {
            let path = dir.join(name);
            let file = OpenOptions::new().read(true).write(true).open(&path);
            let read = medium::read(&path);
            file.and_then(|file| Ok((file, read?))).map_err(|error| match error.kind() {
                io::ErrorKind::NotFound => WalError::Corrupt { path, what: "it is missing".to_owned() },
                _ => WalError::Io(path, error),
            })
        };
        let [(first, first_bytes), (second, second_bytes)] = [open(NAMES[0])?, open(NAMES[1])?];
        let replay = replay::read([&first_bytes, &second_bytes])
            .map_err(|replay::WalDamage { file, what }| WalError::Corrupt { path: dir.join(NAMES[file]), what })?;
        let last = replay.last.map(|(head, _)| head);
        check_epoch(dir, disk, last)?;
        if last.is_some_and(|last| SyncedMark::is_before(disk, last.oldest)) {
            let what = "it has lost writes that were synced: the file is damaged or truncated, or is an older copy";
            return Err(WalError::Corrupt { path: disk.path().to_owned(), what: what.to_owned() });
        }
        let replayed = replay.writes.len();
        for writes in replay.writes {
            #[cfg(feature = "simulation")]
            if medium::planted(medium::Bug::ReplaySkipsAFrame) && world::chance::percent(10) {
                continue;
            }
            disk.write(writes)?;
        }
        if replayed > 0 {
            tracing::info!(event = "wal_replayed", frames = replayed, "replayed the write-ahead log into the database");
        }
        // The newest frames stay intact until the new epoch has begun.
        let active = replay.last.map_or(0, |(_, file)| 1 - file);
        let head = FrameHead { epoch: 0, oldest: 0, seq: last.map_or(1, |last| last.seq + 1) };
        let lengths = [first_bytes.len() as u64, second_bytes.len() as u64];
        let frame = FrameBuilder::new();
        let files = [first, second];
        let paths = NAMES.map(|name| dir.join(name));
        let faults = disk.faults.clone();
        let opened = last.map_or(1, |last| last.epoch + 1);
        let mut wal = Self {
            files,
            paths,
            faults,
            active,
            offset: 0,
            lengths,
            head,
            opened,
            synced_oldest: 0,
            frame,
            flushing: None,
        };
        wal.begin_epoch(disk, opened)?;
        disk.save_wal_epoch(wal.head.epoch)?;
        Ok(wal)
    }

    /// Syncs sled, which has all writes of the log, and begins an epoch that needs no earlier frame.
    fn begin_epoch(&mut self, disk: &RecordDatabase, epoch: u64) -> Result<(), WriterError> {
        SyncedMark { opened: self.opened, before: epoch }.write(disk)?;
        disk.commit()?;
        self.head.epoch = epoch;
        self.head.oldest = epoch;
        self.offset = 0;
        self.sync()
    }

    /// Adds `write` to the next commit.
    pub(crate) fn add(&mut self, write: &Write) {
        self.frame.add(write);
    }

    /// Returns the bytes of the next frame, or 0 if it has no writes.
    pub(crate) fn pending_bytes(&self) -> usize {
        if self.frame.is_empty() { 0 } else { self.frame.len() }
    }

    /// Makes all added writes durable. It is never repeated after an error.
    pub(crate) fn sync(&mut self) -> Result<(), WriterError> {
        let file = &self.files[self.active];
        let path = &self.paths[self.active];
        let bytes = self.frame.seal(self.head);
        let written = self.faults.check(FaultPoint::WalWrite).and_then(|()| file.write_all_at(bytes, self.offset));
        written.map_err(WriterError::file("writing to", path))?;
        let synced = self.faults.check(FaultPoint::WalSync).and_then(|()| file.sync_data());
        synced.map_err(WriterError::file("fdatasync of", path))?;
        self.offset += bytes.len() as u64;
        self.lengths[self.active] = self.lengths[self.active].max(self.offset);
        self.synced_oldest = self.head.oldest;
        self.head.seq += 1;
        self.frame.clear(WAL_KEPT_BUFFER_BYTES);
        Ok(())
    }

    /// Makes all writes durable in sled, so that the log is no longer needed. For writes that only sled may hold, and
    /// for the end.
    pub(crate) fn flush(&mut self, disk: &RecordDatabase) -> Result<(), WriterError> {
        self.finish_flush(true)?;
        self.active = 1 - self.active;
        self.begin_epoch(disk, self.head.epoch + 1)
    }

    /// Changes to the other file once the active one is full and the other one is free. All committed writes must be in
    /// sled by now. `flush` makes them durable there, on a thread of its own.
    pub(crate) fn rotate(
        &mut self,
        disk: &RecordDatabase,
        flush: impl FnOnce() -> Result<(), WriterError> + Send + 'static,
    ) -> Result<(), WriterError> {
        if self.flushing.is_some() {
            self.finish_flush(self.offset >= WAL_MAX_BYTES)?;
        }
        // The next epoch overwrites the start of the other file, and its first frame may be torn. So a frame of this
        // epoch must say before that nothing in that file is needed.
        let replaceable = self.synced_oldest == self.head.epoch;
        if self.offset < WAL_BYTES || self.flushing.is_some() || !replaceable {
            return Ok(());
        }
        self.active = 1 - self.active;
        self.offset = 0;
        self.head.epoch += 1;
        SyncedMark { opened: self.opened, before: self.head.epoch }.write(disk)?;
        // An engine that closes meanwhile syncs sled itself.
        let flushing = SideWork::begin("settle", flush);
        let failed = WriterError::file("starting a thread for", &self.paths[self.active]);
        self.flushing = Some(flushing.map_err(failed)?);
        Ok(())
    }

    /// Checks if the other file is free, or waits for it.
    fn finish_flush(&mut self, wait: bool) -> Result<(), WriterError> {
        let Some(flushing) = &self.flushing else { return Ok(()) };
        let result = if wait { flushing.wait().map(Some) } else { flushing.try_wait() };
        let result = result.map_err(WriterError::file("settling", &self.paths[1 - self.active]))?;
        let Some(result) = result else { return Ok(()) };
        self.flushing = None;
        result?;
        self.head.oldest = self.head.epoch;
        Ok(())
    }

    pub(crate) fn bytes_on_disk(&self) -> u64 {
        self.lengths.iter().sum()
    }
}

/// Detects emptied files and files of an older copy: sled has the number of the epoch that had begun.
fn check_epoch(dir: &Path, disk: &RecordDatabase, last: Option<FrameHead>) -> Result<(), WalError> {
    let corrupt = |what: String| Err(WalError::Corrupt { path: dir.to_owned(), what });
    let begun = match disk.wal_epoch() {
        Ok(begun) => begun,
        Err(error) => return corrupt(error.to_string()),
    };
    let [this, other] = NAMES;
    match (begun, last.map(|last| last.epoch)) {
        (Some(begun), Some(found)) if found < begun => corrupt(format!(
            "a frame of turn {begun} was expected in {this} or {other}, according to the database; \
             the newest is of turn {found}"
        )),
        (Some(begun), None) => corrupt(format!(
            "a frame of turn {begun} was expected at byte 0 of {this} or {other}, according to the database; \
             neither holds one"
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
