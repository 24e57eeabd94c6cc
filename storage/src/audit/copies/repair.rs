//! Verifies a holder's version of a log, and repairs it with the bytes of another holder (ADR 185).

use std::fs::{self, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;

use bytes::{Buf, Bytes};

use super::{LogSource, plan, read_piece};
use crate::audit::verify::{AuditTrust, Fault, Finding, verify};
use crate::audit::{Day, LogArchive, LogCopyState, LogName, PublicKey, keys_of, origin};
use crate::limits::AUDIT_PIECE_BYTES;

/// Reads a piece as [`read_piece`] does on the holder. It may return fewer bytes.
pub type PieceReader<'a> = &'a dyn Fn(&str, u64, u64) -> io::Result<Bytes>;

/// One log as one node has it.
#[derive(Clone, Copy)]
pub struct LogVersion<'a> {
    pub source: &'a LogSource,
    pub log: LogName,
    pub state: &'a LogCopyState,
    pub read: PieceReader<'a>,
}

impl LogVersion<'_> {
    /// Returns the first fault. Reads the whole log.
    pub fn find_fault(&self) -> Option<Finding> {
        self.find_fault_with(None)
    }

    fn find_fault_with(&self, first_key: Option<PublicKey>) -> Option<Finding> {
        self.files().next()?;
        let trust = AuditTrust { is_copy: true, first_key, ..AuditTrust::default() };
        let origin = origin(&self.source.cluster, self.source.node, self.log);
        // A new log has no checkpoint yet.
        verify(self, Some(&origin), &trust).err().filter(|finding| finding.fault != Fault::Unsigned)
    }

    /// The paths and lengths of the files that a copy has.
    fn files(&self) -> impl Iterator<Item = (String, u64)> {
        let files = plan::unexpired(self.state.files.clone(), [Day(0); LogName::ALL.len()]);
        files.into_iter().filter(|(path, _)| plan::parse(path).is_some_and(|(log, _)| log == self.log))
    }

    /// Overwrites the pieces in `dir` that differ from those of `other`, if that removes the `fault` and leaves no other.
    /// Returns the paths of the changed files.
    pub fn repair(&self, dir: &Path, fault: &Finding, other: &LogVersion<'_>) -> io::Result<Vec<String>> {
        let other_len = |path: &str| other.state.files.get(path).copied().unwrap_or(0);
        let read = |path: &str, offset, end: u64| match other_len(path) {
            len if offset < len => (other.read)(path, offset, end.min(len)),
            _ => (self.read)(path, offset, end),
        };
        // With the first key, only the node that wrote the log can have signed the other version.
        let keys = keys_of(self).ok().flatten().filter(|_| !matches!(fault.fault, Fault::Key { .. }));
        let repaired = LogVersion { read: &read, ..*self };
        if repaired.find_fault_with(keys.map(|(first, _)| first.public)).is_some() {
            return Ok(Vec::new());
        }
        let mut changed = Vec::new();
        for (path, len) in self.files() {
            let len = len.min(other_len(&path));
            for offset in (0..len).step_by(AUDIT_PIECE_BYTES) {
                let end = len.min(offset + AUDIT_PIECE_BYTES as u64);
                let intact = read(&path, offset, end)?;
                if read_piece(dir, &path, offset, end).is_ok_and(|own| own == intact) {
                    continue;
                }
                fs::create_dir_all(dir.join(self.log.as_str()))?;
                let file = OpenOptions::new().write(true).create(true).truncate(false).open(dir.join(&path))?;
                file.write_all_at(&intact, offset)?;
                file.sync_all()?;
                changed.push(path.clone());
            }
        }
        changed.dedup();
        Ok(changed)
    }
}

impl LogArchive for LogVersion<'_> {
    fn names(&self) -> io::Result<Vec<String>> {
        Ok(self.files().filter_map(|(path, _)| Some(path.split_once('/')?.1.to_owned())).collect())
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        let path = format!("{}/{name}", self.log.as_str());
        let end = *self.state.files.get(&path).ok_or(io::ErrorKind::NotFound)?;
        let note = self.state.provisional.get(&path).cloned().unwrap_or_default();
        Ok(Box::new(FilePieces { read: self.read, path, offset: 0, end, piece: Bytes::new() }.chain(note.reader())))
    }
}

struct FilePieces<'a> {
    read: PieceReader<'a>,
    path: String,
    /// The start of the next piece.
    offset: u64,
    end: u64,
    piece: Bytes,
}

impl Read for FilePieces<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.piece.is_empty() && self.offset < self.end {
            self.piece = (self.read)(&self.path, self.offset, self.end.min(self.offset + AUDIT_PIECE_BYTES as u64))?;
            self.offset += self.piece.len() as u64;
        }
        let count = buffer.len().min(self.piece.len());
        self.piece.copy_to_slice(&mut buffer[..count]);
        Ok(count)
    }
}
