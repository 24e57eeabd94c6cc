//! The zip format (PKWARE's APPNOTE.TXT, 6.3.10), for files that are written one after another. Nothing is written twice,
//! so an archive can be downloaded while it is created.
//!
//! Only two methods are used, which every program can open: `stored` for files whose checksum is known, and `deflated`,
//! without compression, for files that are streamed. A stored file whose checksum follows it cannot be found by programs
//! that read an archive from its beginning. Files and archives over 4 GB, and more than 65,535 files, need the fields of
//! zip64. Smaller ones go without, because some programs do not know them.

const LOCAL_HEADER: u32 = 0x0403_4b50;
const DESCRIPTOR: u32 = 0x0807_4b50;
const CENTRAL_HEADER: u32 = 0x0201_4b50;
const END: u32 = 0x0605_4b50;
const END_64: u32 = 0x0606_4b50;
const END_64_LOCATOR: u32 = 0x0706_4b50;

/// Stands for a number that is in the fields of zip64.
const IN_ZIP64: u32 = u32::MAX;
/// Files from this size on get fields of zip64. It leaves room for the headers of blocks.
const LARGE: u64 = 0xf000_0000;
/// Names are in UTF-8.
const UTF8_NAME: u16 = 1 << 11;
/// The checksum and the sizes follow the file.
const HAS_DESCRIPTOR: u16 = 1 << 3;
const STORED: u16 = 0;
const DEFLATED: u16 = 8;
/// A regular file that its owner can read and write, as Unix has it.
const ATTRIBUTES: u32 = 0o100_600 << 16;
const MADE_BY_UNIX: u16 = 3 << 8 | 45;
/// Number of entries of the directory in a piece.
const ENTRIES_AT_ONCE: usize = 1_024;
/// The largest block of deflate without compression.
const BLOCK: usize = u16::MAX as usize;

/// A time in the zone of the archive, with a resolution of two seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct DosTime {
    pub(super) date: u16,
    pub(super) time: u16,
}

/// What is known of a file after it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Written {
    pub(super) checksum: u32,
    pub(super) size: u64,
    /// Bytes in the archive.
    pub(super) packed: u64,
}

struct ZipEntry {
    path: String,
    time: DosTime,
    offset: u64,
    method: u16,
    written: Written,
}

/// The files of an archive so far.
#[derive(Default)]
pub(super) struct ZipDirectory {
    entries: Vec<ZipEntry>,
}

impl ZipDirectory {
    /// Returns the header of a file whose content follows as it is.
    pub(super) fn stored(&mut self, path: &str, time: DosTime, offset: u64, written: Written) -> Vec<u8> {
        let entry = ZipEntry { path: path.to_owned(), time, offset, method: STORED, written };
        let header = entry.local_header(written.checksum, written.size as u32, &[]);
        self.entries.push(entry);
        header
    }

    /// Returns the header of a file that follows in [`blocks`]. `size` is the expected size.
    pub(super) fn streamed(&mut self, path: &str, time: DosTime, offset: u64, size: u64) -> Vec<u8> {
        let written = Written { checksum: 0, size, packed: 0 };
        let entry = ZipEntry { path: path.to_owned(), time, offset, method: DEFLATED, written };
        let header = match size < LARGE {
            true => entry.local_header(0, 0, &[]),
            false => entry.local_header(0, IN_ZIP64, &zip64_field(&[0, 0])),
        };
        self.entries.push(entry);
        header
    }

    /// Returns what follows the last block of a streamed file.
    pub(super) fn descriptor(&mut self, written: Written) -> Vec<u8> {
        let mut bytes = Vec::new();
        let Some(entry) = self.entries.last_mut() else { return bytes };
        let is_large = entry.written.size >= LARGE;
        entry.written = written;
        put32(&mut bytes, &[DESCRIPTOR, written.checksum]);
        for number in [written.packed, written.size] {
            match is_large {
                true => bytes.extend(number.to_le_bytes()),
                false => bytes.extend((number as u32).to_le_bytes()),
            }
        }
        bytes
    }

    /// Returns the end of the archive, in pieces. `offset` is the position of its first byte.
    pub(super) fn end(self, offset: u64) -> impl Iterator<Item = Vec<u8>> {
        let count = self.entries.len() as u64;
        let mut entries = self.entries.into_iter();
        let mut size = 0;
        let mut is_ended = false;
        std::iter::from_fn(move || {
            let piece: Vec<u8> =
                entries.by_ref().take(ENTRIES_AT_ONCE).flat_map(|entry| entry.central_header()).collect();
            size += piece.len() as u64;
            match piece.is_empty() {
                false => Some(piece),
                true if is_ended => None,
                true => {
                    is_ended = true;
                    Some(end_record(count, size, offset))
                }
            }
        })
    }
}

impl ZipEntry {
    fn flags(&self) -> u16 {
        if self.method == DEFLATED { UTF8_NAME | HAS_DESCRIPTOR } else { UTF8_NAME }
    }

    fn local_header(&self, checksum: u32, size: u32, field: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(64 + self.path.len());
        put32(&mut bytes, &[LOCAL_HEADER]);
        let version = if field.is_empty() { 20 } else { 45 };
        put16(&mut bytes, &[version, self.flags(), self.method, self.time.time, self.time.date]);
        put32(&mut bytes, &[checksum, size, size]);
        put16(&mut bytes, &[self.path.len() as u16, field.len() as u16]);
        bytes.extend(self.path.as_bytes());
        bytes.extend(field);
        bytes
    }

    fn central_header(&self) -> Vec<u8> {
        let Written { checksum, size, packed } = self.written;
        let is_large = [size, packed, self.offset].iter().any(|number| *number >= u64::from(IN_ZIP64));
        let field = if is_large { zip64_field(&[size, packed, self.offset]) } else { Vec::new() };
        let short = |number: u64| if is_large { IN_ZIP64 } else { number as u32 };
        let mut bytes = Vec::with_capacity(96 + self.path.len());
        put32(&mut bytes, &[CENTRAL_HEADER]);
        let version = if is_large || size >= LARGE { 45 } else { 20 };
        put16(&mut bytes, &[MADE_BY_UNIX, version, self.flags(), self.method, self.time.time, self.time.date]);
        put32(&mut bytes, &[checksum, short(packed), short(size)]);
        put16(&mut bytes, &[self.path.len() as u16, field.len() as u16, 0, 0, 0]);
        put32(&mut bytes, &[ATTRIBUTES, short(self.offset)]);
        bytes.extend(self.path.as_bytes());
        bytes.extend(field);
        bytes
    }
}

/// Returns a piece of a streamed file as blocks of deflate. None of them is the last one: see [`last_block`].
pub(super) fn blocks(piece: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(piece.len() + 5 * (piece.len() / BLOCK + 1));
    for block in piece.chunks(BLOCK) {
        let len = block.len() as u16;
        bytes.push(0);
        put16(&mut bytes, &[len, !len]);
        bytes.extend(block);
    }
    bytes
}

/// Returns the block that ends a streamed file.
pub(super) fn last_block() -> Vec<u8> {
    vec![1, 0, 0, 0xff, 0xff]
}

/// Returns the end of the directory, which has `count` files.
fn end_record(count: u64, size: u64, offset: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    let is_large = count >= u64::from(u16::MAX) || size.max(offset) >= u64::from(IN_ZIP64);
    if is_large {
        put32(&mut bytes, &[END_64]);
        bytes.extend(44_u64.to_le_bytes());
        put16(&mut bytes, &[MADE_BY_UNIX, 45]);
        put32(&mut bytes, &[0, 0]);
        put64(&mut bytes, &[count, count, size, offset]);
        put32(&mut bytes, &[END_64_LOCATOR, 0]);
        put64(&mut bytes, &[offset + size]);
        put32(&mut bytes, &[1]);
    }
    let short = |number: u64| if is_large { IN_ZIP64 } else { number as u32 };
    let count = if is_large { u16::MAX } else { count as u16 };
    put32(&mut bytes, &[END]);
    put16(&mut bytes, &[0, 0, count, count]);
    put32(&mut bytes, &[short(size), short(offset)]);
    put16(&mut bytes, &[0]);
    bytes
}

/// The extra field with the numbers that are too large for their places.
fn zip64_field(numbers: &[u64]) -> Vec<u8> {
    let mut bytes = Vec::new();
    put16(&mut bytes, &[1, 8 * numbers.len() as u16]);
    put64(&mut bytes, numbers);
    bytes
}

fn put16(bytes: &mut Vec<u8>, numbers: &[u16]) {
    bytes.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

fn put32(bytes: &mut Vec<u8>, numbers: &[u32]) {
    bytes.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

fn put64(bytes: &mut Vec<u8>, numbers: &[u64]) {
    bytes.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Read};

    use super::*;
    use crate::{growth, mangled};

    /// An archive of these files. Every second one is streamed.
    fn archive(files: &[&[u8]]) -> Vec<u8> {
        let time = DosTime { date: 33, time: 0 };
        let mut directory = ZipDirectory::default();
        let mut bytes = Vec::new();
        for (number, content) in files.iter().enumerate() {
            let path = format!("files/ë{number}");
            let offset = bytes.len() as u64;
            let mut checksum = flate2::Crc::new();
            checksum.update(content);
            let size = content.len() as u64;
            let written = Written { checksum: checksum.sum(), size, packed: size };
            if number.is_multiple_of(2) {
                bytes.extend(directory.stored(&path, time, offset, written));
                bytes.extend_from_slice(content);
            } else {
                bytes.extend(directory.streamed(&path, time, offset, size));
                let packed = [blocks(content), last_block()].concat();
                bytes.extend_from_slice(&packed);
                bytes.extend(directory.descriptor(Written { packed: packed.len() as u64, ..written }));
            }
        }
        let offset = bytes.len() as u64;
        bytes.extend(directory.end(offset).flatten());
        bytes
    }

    #[test]
    fn mangled_files_come_out_of_an_archive_as_they_went_in() {
        // Users also send archives, whose headers must not be taken for ours.
        let examples = [archive(&[&b"inner"[..], &b"files"[..]]), b"some text".to_vec()];
        mangled::sample(32, &examples, |input| {
            let files = [input, input, &input[input.len() / 2..]];
            let mut read = ::zip::ZipArchive::new(Cursor::new(archive(&files))).unwrap();
            assert_eq!(read.len(), files.len());
            for (index, file) in files.into_iter().enumerate() {
                let mut content = Vec::new();
                read.by_index(index).unwrap().read_to_end(&mut content).unwrap();
                assert!(content == file, "file {index} differs");
            }
            true
        });
    }

    #[test]
    fn a_streamed_file_may_have_several_blocks() {
        let file = vec![7; 2 * BLOCK + 1];
        let mut read = ::zip::ZipArchive::new(Cursor::new(archive(&[&[], &file]))).unwrap();
        let mut content = Vec::new();
        read.by_index(1).unwrap().read_to_end(&mut content).unwrap();
        assert!(content == file);
    }

    #[test]
    fn the_cost_of_an_archive_grows_in_a_line_beyond_65_535_files() {
        let files = |bytes: usize| vec![&b"sixteen letters."[..]; bytes / 16];
        let mut last = Vec::new();
        growth::assert_linear("files", 66_000 * 16, files, |files| last = archive(files));
        assert_eq!(::zip::ZipArchive::new(Cursor::new(last)).unwrap().len(), 66_000);
    }
}
