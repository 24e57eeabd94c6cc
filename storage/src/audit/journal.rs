//! A redo journal: appends to the logs' many files are first written to one file, whose fdatasync makes all of them
//! durable at once. The files are written without a sync. From time to time all of them are synced and the journal is
//! reset.
//!
//! `["CAMPJRN1"][generation u64][BLAKE3 16 bytes]`, then batches `[length u32][BLAKE3 32 bytes][pieces]`. Each piece is
//! `[path length u8][path][offset u64][length u32][bytes]`, and writing it again changes nothing. It ends its file,
//! and may replace earlier pieces of the same journal. A second small file has the durable length of the journal: only
//! bytes behind it may be torn.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::limits::AUDIT_BATCH_BYTES;

const MAGIC: &[u8; 8] = b"CAMPJRN1";
const HEADER: u64 = 32;
const BATCH_HEADER: usize = 4 + 32;
/// Two slots in different sectors are written in turn, so that a torn write leaves the other one.
const SLOT: u64 = 512;
const HEAD: usize = 8 + 8 + 16;

pub(super) const JOURNAL: &str = "journal";
pub(super) const HEADS: &str = "journal.head";

/// Bytes at an offset of a file.
pub(super) struct FilePiece<'a> {
    /// Relative to the logs' directory.
    pub(super) path: &'a str,
    pub(super) offset: u64,
    pub(super) bytes: &'a [u8],
}

pub(super) struct RecoveryJournal {
    file: File,
    head: File,
    generation: u64,
    len: u64,
    next_slot: u64,
}

/// The result of opening a journal.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Recovered {
    /// Bytes behind the last complete batch. They were never acknowledged.
    pub(super) torn_bytes: u64,
}

fn header_bytes(generation: u64) -> [u8; HEADER as usize] {
    let mut header = [0; HEADER as usize];
    header[..8].copy_from_slice(MAGIC);
    header[8..16].copy_from_slice(&generation.to_be_bytes());
    let check = blake3::hash(&header[..16]);
    header[16..].copy_from_slice(&check.as_bytes()[..16]);
    header
}

fn head_bytes(generation: u64, len: u64) -> [u8; HEAD] {
    let mut head = [0; HEAD];
    head[..8].copy_from_slice(&generation.to_be_bytes());
    head[8..16].copy_from_slice(&len.to_be_bytes());
    let check = blake3::hash(&head[..16]);
    head[16..].copy_from_slice(&check.as_bytes()[..16]);
    head
}

/// Returns the durable length of a generation, as far as it is known.
fn durable_len(head: &File, generation: u64) -> io::Result<u64> {
    let mut most = HEADER;
    for slot in 0..2 {
        let mut found = [0; HEAD];
        match head.read_exact_at(&mut found, slot * SLOT) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => continue,
            other => other?,
        }
        let number = |at: usize| u64::from_be_bytes(found[at..at + 8].try_into().expect("eight bytes"));
        let of = number(0);
        let len = number(8);
        if found == head_bytes(of, len) && of == generation {
            most = most.max(len);
        }
    }
    Ok(most)
}

fn corrupt(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_owned())
}

fn check(start: u64, generation: u64, pieces: &[u8]) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&generation.to_be_bytes()).update(&start.to_be_bytes()).update(pieces);
    hasher.finalize()
}

impl RecoveryJournal {
    /// Opens or creates the journal of `dir` and writes its content to the files. They are durable then, and contain
    /// nothing that was never acknowledged.
    pub(super) fn open(dir: &Path) -> io::Result<(Self, Recovered)> {
        let path = dir.join(JOURNAL);
        let mut open = OpenOptions::new();
        let head = open.read(true).write(true).create(true).truncate(false).open(dir.join(HEADS))?;
        let mut file = open.open(&path)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        let generation = generation_of(&bytes)?;
        let mut restored = RestoredFiles::default();
        let end = redo(&bytes, generation, |piece| restored.write(dir, piece))?;
        let torn_bytes = (bytes.len() as u64).saturating_sub(end.max(HEADER));
        if generation > 0 && end < durable_len(&head, generation)? {
            return Err(corrupt("durable bytes at the end of the journal are damaged"));
        }
        restored.truncate_and_sync(dir)?;
        let mut journal = Self { file, head, generation, len: end, next_slot: 0 };
        journal.reset(dir)?;
        Ok((journal, Recovered { torn_bytes }))
    }

    /// Begins an empty journal. The files must have the content of the old one durably.
    pub(super) fn reset(&mut self, dir: &Path) -> io::Result<()> {
        let next = dir.join("journal.next");
        let mut file = OpenOptions::new().read(true).write(true).create(true).truncate(true).open(&next)?;
        self.generation += 1;
        file.write_all(&header_bytes(self.generation))?;
        file.sync_all()?;
        fs::rename(&next, dir.join(JOURNAL))?;
        File::open(dir)?.sync_all()?;
        self.file = file;
        self.len = HEADER;
        Ok(())
    }

    /// Returns the length of the journal in bytes.
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    /// Writes a batch, which is durable on return.
    pub(super) fn commit(&mut self, pieces: &[FilePiece<'_>]) -> io::Result<()> {
        let mut batch = vec![0; BATCH_HEADER];
        for piece in pieces {
            batch.push(u8::try_from(piece.path.len()).map_err(|_| corrupt("a path is too long"))?);
            batch.extend_from_slice(piece.path.as_bytes());
            batch.extend_from_slice(&piece.offset.to_be_bytes());
            batch.extend_from_slice(&(piece.bytes.len() as u32).to_be_bytes());
            batch.extend_from_slice(piece.bytes);
        }
        let len = batch.len() - BATCH_HEADER;
        if len > AUDIT_BATCH_BYTES {
            return Err(corrupt("a batch is too large"));
        }
        batch[..4].copy_from_slice(&(len as u32).to_be_bytes());
        let sum = check(self.len, self.generation, &batch[BATCH_HEADER..]);
        batch[4..BATCH_HEADER].copy_from_slice(sum.as_bytes());
        self.file.write_all_at(&batch, self.len)?;
        self.file.sync_data()?;
        self.len += batch.len() as u64;
        // Not synced: it is never ahead of the journal, and an older value is still valid after a power cut.
        self.head.write_all_at(&head_bytes(self.generation, self.len), self.next_slot * SLOT)?;
        self.next_slot = 1 - self.next_slot;
        Ok(())
    }
}

fn generation_of(bytes: &[u8]) -> io::Result<u64> {
    match bytes.first_chunk::<{ HEADER as usize }>() {
        Some(header) => {
            let generation = u64::from_be_bytes(header[8..16].try_into().expect("eight bytes"));
            let whole = generation > 0 && *header == header_bytes(generation);
            whole.then_some(generation).ok_or_else(|| corrupt("the journal's first bytes are damaged"))
        }
        // The file was just created. A journal that is in use is replaced as a whole, by a rename.
        None if bytes.is_empty() => Ok(0),
        None => Err(corrupt("the journal is truncated")),
    }
}

/// Reads what opening the journal `bytes` would write to the files of one log. `files` has their lengths.
pub(super) fn read_pending(bytes: &[u8], log: &str, files: &mut BTreeMap<String, (u64, Vec<u8>)>) -> io::Result<()> {
    let mut touched = BTreeSet::new();
    redo(bytes, generation_of(bytes)?, |piece| {
        let Some((of, name)) = piece.path.split_once('/') else { return Ok(()) };
        if of != log {
            return Ok(());
        }
        let (len, behind) = files.entry(name.to_owned()).or_default();
        if touched.insert(name.to_owned()) {
            if *len < piece.offset {
                return Err(corrupt(&format!("{} has been truncated", piece.path)));
            }
            *len = piece.offset;
        }
        let kept = piece.offset.checked_sub(*len).filter(|kept| *kept <= behind.len() as u64);
        behind.truncate(kept.ok_or_else(|| corrupt("the journal has a gap"))? as usize);
        behind.extend_from_slice(piece.bytes);
        Ok(())
    })
    .map(drop)
}

/// The files that were written, and their lengths.
#[derive(Default)]
struct RestoredFiles(Vec<(PathBuf, u64)>);

impl RestoredFiles {
    fn write(&mut self, dir: &Path, piece: &FilePiece<'_>) -> io::Result<()> {
        let path = dir.join(piece.path);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)?;
        }
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path)?;
        // A file that ends before the piece has lost synced bytes. Filling it with zeros would hide that.
        if file.metadata()?.len() < piece.offset {
            return Err(corrupt(&format!("{} has been truncated", piece.path)));
        }
        file.write_all_at(piece.bytes, piece.offset)?;
        let end = piece.offset + piece.bytes.len() as u64;
        match self.0.iter_mut().find(|(known, _)| *known == path) {
            Some((_, len)) => *len = end,
            None => self.0.push((path, end)),
        }
        Ok(())
    }

    /// Removes bytes that are not in the journal, and syncs the files.
    fn truncate_and_sync(self, dir: &Path) -> io::Result<()> {
        for (path, len) in self.0 {
            let file = OpenOptions::new().write(true).open(&path)?;
            file.set_len(len)?;
            file.sync_all()?;
            File::open(path.parent().unwrap_or(dir))?.sync_all()?;
        }
        File::open(dir)?.sync_all()
    }
}

/// Calls `take` for the pieces of all complete batches. Returns the end of the last one.
fn redo(bytes: &[u8], generation: u64, mut take: impl FnMut(&FilePiece<'_>) -> io::Result<()>) -> io::Result<u64> {
    let mut at = HEADER as usize;
    while let Some((header, rest)) = bytes.get(at..).and_then(|rest| rest.split_at_checked(BATCH_HEADER)) {
        let len = u32::from_be_bytes([header[0], header[1], header[2], header[3]]) as usize;
        let Some(pieces) = rest.get(..len) else { break };
        if len == 0 || header[4..] != check(at as u64, generation, pieces).as_bytes()[..] {
            break;
        }
        each_piece(pieces, &mut take)?;
        at += BATCH_HEADER + len;
    }
    Ok(at as u64)
}

fn each_piece(mut rest: &[u8], take: &mut impl FnMut(&FilePiece<'_>) -> io::Result<()>) -> io::Result<()> {
    let form = || corrupt("a batch of the journal has an invalid format");
    while let Some((path_len, after)) = rest.split_first() {
        let (path, after) = after.split_at_checked(usize::from(*path_len)).ok_or_else(form)?;
        let (offset, after) = after.split_first_chunk::<8>().ok_or_else(form)?;
        let (len, after) = after.split_first_chunk::<4>().ok_or_else(form)?;
        let (bytes, after) = after.split_at_checked(u32::from_be_bytes(*len) as usize).ok_or_else(form)?;
        let path = std::str::from_utf8(path).map_err(|_| form())?;
        if path.starts_with('/') || path.split('/').any(|part| part == "..") {
            return Err(form());
        }
        take(&FilePiece { path, offset: u64::from_be_bytes(*offset), bytes })?;
        rest = after;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn piece<'a>(path: &'a str, offset: u64, bytes: &'a [u8]) -> FilePiece<'a> {
        FilePiece { path, offset, bytes }
    }

    fn read(dir: &Path, path: &str) -> Vec<u8> {
        fs::read(dir.join(path)).unwrap()
    }

    #[test]
    fn what_was_committed_is_in_the_files_and_nothing_else() {
        let dir = tempfile::tempdir().unwrap();
        let (mut journal, recovered) = RecoveryJournal::open(dir.path()).unwrap();
        assert_eq!(recovered.torn_bytes, 0);
        journal.commit(&[piece("a/x", 0, b"one"), piece("b", 0, b"1")]).unwrap();
        journal.commit(&[piece("a/x", 3, b"two")]).unwrap();
        drop(journal);
        // One file is ahead of the journal, the other one was never written.
        fs::create_dir(dir.path().join("a")).unwrap();
        fs::write(dir.path().join("a/x"), b"onetw-and-more").unwrap();
        let (journal, recovered) = RecoveryJournal::open(dir.path()).unwrap();
        assert_eq!((recovered.torn_bytes, journal.len()), (0, HEADER));
        assert_eq!((read(dir.path(), "a/x"), read(dir.path(), "b")), (b"onetwo".to_vec(), b"1".to_vec()));
    }

    #[test]
    fn every_torn_end_loses_what_was_never_acknowledged_alone() {
        let dir = tempfile::tempdir().unwrap();
        let (mut journal, _) = RecoveryJournal::open(dir.path()).unwrap();
        journal.commit(&[piece("x", 0, b"one")]).unwrap();
        let acknowledged = journal.len();
        // The state after a crash before the second commit's fdatasync.
        let head = read(dir.path(), HEADS);
        journal.commit(&[piece("x", 3, b"two")]).unwrap();
        let whole = read(dir.path(), JOURNAL);
        drop(journal);
        for len in acknowledged as usize..whole.len() {
            fs::write(dir.path().join(JOURNAL), &whole[..len]).unwrap();
            fs::write(dir.path().join(HEADS), &head).unwrap();
            let (_, recovered) = RecoveryJournal::open(dir.path()).unwrap();
            assert_eq!(recovered.torn_bytes, len as u64 - acknowledged);
            assert_eq!(read(dir.path(), "x"), b"one");
        }
    }

    #[test]
    fn what_was_acknowledged_and_is_damaged_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let (mut journal, _) = RecoveryJournal::open(dir.path()).unwrap();
        journal.commit(&[piece("x", 0, b"one")]).unwrap();
        let whole = read(dir.path(), JOURNAL);
        drop(journal);
        for bit in 0..whole.len() * 8 {
            let mut changed = whole.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            fs::write(dir.path().join(JOURNAL), &changed).unwrap();
            assert!(RecoveryJournal::open(dir.path()).is_err(), "bit {bit}");
        }
        for len in 1..whole.len() {
            fs::write(dir.path().join(JOURNAL), &whole[..len]).unwrap();
            assert!(RecoveryJournal::open(dir.path()).is_err(), "{len} bytes");
        }
    }

    #[test]
    fn a_mangled_journal_gives_its_first_batches_and_no_path_that_leads_outside() {
        let dir = tempfile::tempdir().unwrap();
        let (mut journal, _) = RecoveryJournal::open(dir.path()).unwrap();
        journal.commit(&[piece("a/x", 0, b"one"), piece("././b", 0, b"1")]).unwrap();
        let pieces = read(dir.path(), JOURNAL).split_off(HEADER as usize + BATCH_HEADER);
        journal.commit(&[piece("a/x", 3, b"two")]).unwrap();
        crate::mangled::each(&[read(dir.path(), JOURNAL), pieces], |input| {
            let mut files = BTreeMap::new();
            let _ = read_pending(input, "a", &mut files);
            assert!(files.values().all(|(_, bytes)| bytes == b"one" || bytes == b"onetwo"));
            let pieces = each_piece(input, &mut |piece: &FilePiece<'_>| {
                assert!(Path::new(piece.path).iter().all(|part| part != ".." && part != "/"));
                Ok(())
            });
            !files.is_empty() || pieces.is_ok()
        });
    }
}
