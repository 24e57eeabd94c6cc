//! Temporary bytes that can be read from any offset. They are stored beside the spools, sealed in the same way, and
//! removed with the process.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::FileExt;

use super::{SpoolFile, Spools, damaged, io_failed};
use crate::cipher::{SealContext, ValueSealer};
use crate::error::StorageError;
use crate::limits::SPOOL_BYTES;

/// Bytes that were sealed together.
struct SealedPiece {
    /// The offset of its first byte in the plain bytes.
    start: u64,
    /// Its offset and length in the file.
    offset: u64,
    sealed_len: usize,
}

/// Writes bytes in order.
pub struct ScratchWriter {
    file: File,
    spool_file: SpoolFile,
    sealer: ValueSealer,
    pieces: Vec<SealedPiece>,
    written: u64,
    len: u64,
}

/// The written bytes. Dropping this removes the file.
pub struct Scratch {
    file: File,
    _spool_file: SpoolFile,
    sealer: ValueSealer,
    pieces: Vec<SealedPiece>,
    len: u64,
}

impl Spools {
    pub fn scratch(&self) -> Result<ScratchWriter, StorageError> {
        let (file, spool_file, sealer) = self.create_file()?;
        Ok(ScratchWriter { file, spool_file, sealer, pieces: Vec::new(), written: 0, len: 0 })
    }
}

impl ScratchWriter {
    /// Appends bytes. For the blocking pool.
    pub fn add(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        let sealed = self.sealer.seal(&SealContext::bytes(&self.len.to_be_bytes()), bytes);
        if self.written + sealed.len() as u64 > SPOOL_BYTES {
            return Err(StorageError::Source { reason: format!("more than {SPOOL_BYTES} bytes") });
        }
        self.file.write_all(&sealed).map_err(io_failed)?;
        self.pieces.push(SealedPiece { start: self.len, offset: self.written, sealed_len: sealed.len() });
        self.written += sealed.len() as u64;
        self.len += bytes.len() as u64;
        Ok(())
    }

    pub fn finish(self) -> Scratch {
        let Self { file, spool_file, sealer, pieces, len, .. } = self;
        Scratch { file, _spool_file: spool_file, sealer, pieces, len }
    }
}

impl Scratch {
    /// Returns the number of plain bytes.
    pub fn size(&self) -> u64 {
        self.len
    }

    /// Returns some of the bytes from this offset on, at least one unless it is the end. For the blocking pool.
    pub fn read(&self, from: u64) -> Result<Vec<u8>, StorageError> {
        let number = self.pieces.partition_point(|piece| piece.start <= from);
        let Some(piece) = number.checked_sub(1).and_then(|number| self.pieces.get(number)).filter(|_| from < self.len)
        else {
            return Ok(Vec::new());
        };
        let mut sealed = vec![0; piece.sealed_len];
        self.file.read_exact_at(&mut sealed, piece.offset).map_err(io_failed)?;
        let plain = self.sealer.open(&SealContext::bytes(&piece.start.to_be_bytes()), &sealed);
        let mut plain = plain.map_err(|error| damaged(piece.start, &error))?;
        let skipped = usize::try_from(from - piece.start).unwrap_or(usize::MAX).min(plain.len());
        Ok(plain.split_off(skipped))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_read_from_any_place_and_no_other_process_reads_them() {
        let dir = tempfile::tempdir().unwrap();
        let mut writer = Spools::in_dir(dir.path()).unwrap().scratch().unwrap();
        for number in 0..10u8 {
            writer.add(&vec![number; 1_000]).unwrap();
        }
        let scratch = writer.finish();
        let from = |at: u64| {
            let read = scratch.read(at).unwrap();
            (read.first().copied(), read.len())
        };
        assert_eq!(
            (scratch.size(), from(0), from(3_999), from(4_000)),
            (10_000, (Some(0), 1_000), (Some(3), 1), (Some(4), 1_000))
        );
        assert_eq!((from(10_000), from(u64::MAX)), ((None, 0), (None, 0)));
        let files = || std::fs::read_dir(dir.path().join("spool")).unwrap().map(|file| file.unwrap().path());
        let on_disk = std::fs::read(files().next().unwrap()).unwrap();
        assert!(!on_disk.windows(8).any(|window| window == [7; 8]));
        drop(scratch);
        assert_eq!(files().count(), 0);
    }
}
