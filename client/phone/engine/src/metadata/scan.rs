//! Reads a file within limits, and collects the ranges to overwrite.

use std::io;
use std::ops::Range;

/// Reads and blanks together. A file that needs more is refused, since it would block the client.
const OPERATIONS: usize = 500_000;
const READ_BYTES: u64 = 16 << 20;

pub(super) type ReadAt<'a> = &'a dyn Fn(u64, &mut [u8]) -> io::Result<()>;

/// A range of a file that is sent as `start`, followed by zeros.
pub(crate) struct Blank {
    range: Range<u64>,
    start: Vec<u8>,
}

impl Blank {
    /// `piece` has the file's bytes from `offset` on.
    pub(crate) fn apply(&self, offset: u64, piece: &mut [u8]) {
        for at in self.range.start.max(offset)..self.range.end.min(offset + piece.len() as u64) {
            piece[(at - offset) as usize] = self.start.get((at - self.range.start) as usize).copied().unwrap_or(0);
        }
    }
}

pub(super) struct MediaScan<'a> {
    pub(super) size: u64,
    read: ReadAt<'a>,
    blanks: Vec<Blank>,
    blank_bytes: u64,
    operations: usize,
    /// Unlike damage, this fails the upload: the unread rest may have a location.
    error: Option<io::Error>,
}

impl<'a> MediaScan<'a> {
    pub(super) fn new(size: u64, read: ReadAt<'a>) -> Self {
        Self { size, read, blanks: Vec::new(), blank_bytes: 0, operations: 0, error: None }
    }

    /// Returns fewer bytes at the end of the file.
    pub(super) fn read(&mut self, range: Range<u64>) -> Option<Vec<u8>> {
        let length = range.end.min(self.size).checked_sub(range.start)?;
        self.count(length <= READ_BYTES)?;
        let mut bytes = vec![0; length as usize];
        self.error = (self.read)(range.start, &mut bytes).err();
        self.error.is_none().then_some(bytes)
    }

    pub(super) fn blank(&mut self, range: Range<u64>, start: &[u8]) -> Option<()> {
        self.blank_bytes += range.end.min(self.size).saturating_sub(range.start);
        // In a damaged file, thousands of ranges can each be the whole file.
        self.count(self.blank_bytes / 2 <= self.size)?;
        self.blanks.push(Blank { range, start: start.to_vec() });
        Some(())
    }

    fn count(&mut self, is_within_limit: bool) -> Option<()> {
        self.operations += 1;
        if !is_within_limit || self.operations > OPERATIONS {
            self.error = Some(io::Error::other("it has too much metadata to remove"));
        }
        self.error.is_none().then_some(())
    }

    pub(super) fn finish(self) -> io::Result<Vec<Blank>> {
        self.error.map_or(Ok(self.blanks), Err)
    }
}

pub(super) fn big_endian(bytes: &[u8], at: u64, length: u64) -> Option<u64> {
    Some(digits(bytes, at, length)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

pub(super) fn little_endian(bytes: &[u8], at: u64, length: u64) -> Option<u64> {
    Some(digits(bytes, at, length)?.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn digits(bytes: &[u8], at: u64, length: u64) -> Option<&[u8]> {
    bytes.get(usize::try_from(at).ok()?..)?.get(..length as usize)
}
