//! A block of changes in key order. Each is three 16-bit lengths and two parts: the bytes shared with the key before,
//! the rest of the key, and the value.

use bytes::{Buf, Bytes};

use super::Change;
use crate::limits::STATE_VALUE_BYTES;

/// In place of the length of a value.
const TOMBSTONE: u16 = u16::MAX;

const _: () = assert!(STATE_VALUE_BYTES < TOMBSTONE as usize);

#[derive(Default)]
pub(super) struct BlockWriter {
    pub(super) bytes: Vec<u8>,
    pub(super) last_key: Vec<u8>,
    pub(super) changes: usize,
}

impl BlockWriter {
    pub(super) fn add(&mut self, key: &[u8], value: Option<&[u8]>) {
        let shared = key.iter().zip(&self.last_key).take_while(|(new, old)| new == old).count();
        for length in [shared as u16, (key.len() - shared) as u16, value.map_or(TOMBSTONE, |value| value.len() as u16)]
        {
            self.bytes.extend_from_slice(&length.to_be_bytes());
        }
        self.bytes.extend_from_slice(&key[shared..]);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        key.clone_into(&mut self.last_key);
        self.changes += 1;
    }
}

/// Reads a block whose seal was checked.
#[derive(Default)]
pub(super) struct BlockReader {
    bytes: Vec<u8>,
    at: usize,
    key: Vec<u8>,
}

impl BlockReader {
    pub(super) fn new(bytes: Vec<u8>) -> Self {
        Self { bytes, ..Self::default() }
    }

    /// Returns the next change whose key is not before `from`. It is a copy, so a cached value keeps no block in memory.
    pub(super) fn next_from(&mut self, from: &[u8]) -> Option<Change> {
        loop {
            let (mut lengths, rest) = self.bytes.get(self.at..)?.split_at_checked(6)?;
            self.key.truncate(lengths.get_u16().into());
            let (suffix, rest) = rest.split_at_checked(lengths.get_u16().into())?;
            self.key.extend_from_slice(suffix);
            let value = match lengths.get_u16() {
                TOMBSTONE => None,
                length => Some(rest.get(..length.into())?),
            };
            self.at += 6 + suffix.len() + value.map_or(0, <[u8]>::len);
            if &self.key[..] >= from {
                return Some((Bytes::copy_from_slice(&self.key), value.map(Bytes::copy_from_slice)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_block_gives_changes_that_are_written_and_read_alike() {
        let read = |bytes: &[u8]| -> Vec<Change> {
            let mut reader = BlockReader::new(bytes.to_vec());
            std::iter::from_fn(|| reader.next_from(&[])).collect()
        };
        let mut block = BlockWriter::default();
        block.add(b"key 1", Some(b"value"));
        block.add(b"key 2", None);
        block.add(b"other", Some(b""));
        crate::mangled::each(&[block.bytes], |input| {
            let changes = read(&input[..input.len().min(4_096)]);
            let mut again = BlockWriter::default();
            changes.iter().for_each(|(key, value)| again.add(key, value.as_deref()));
            assert_eq!(read(&again.bytes), changes);
            changes.len() == 3
        });
    }
}
