//! Reads a log's directory: file names, segments record by record, and notes one by one. Only one record or note of a
//! file is in memory.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use super::day::Day;
use super::journal;
use super::lengths::{COPY_STATE, LogCopyState};
use super::merkle::Hash;
use super::note::{NoteError, PublicKey, SignedNote, Verifier};
use super::record::{self, AuditRecord};
use super::statement::KeyStatement;
use crate::limits::{AUDIT_NOTE_BYTES, AUDIT_NOTES};

pub(super) const SEGMENT: &str = ".seg";
pub(super) const NOTES: &str = ".notes";
pub(super) const COSIGNED: &str = ".cosigned";
pub(super) const KEYS: &str = "keys";

/// Attempts to read a running node's directory without a write in between.
const SNAPSHOT_TRIES: usize = 100;

pub(super) fn segment_name(day: Day) -> String {
    format!("{day}{SEGMENT}")
}

pub(super) fn notes_name(day: Day) -> String {
    format!("{day}{NOTES}")
}

pub(super) fn cosigned_name(day: Day) -> String {
    format!("{day}{COSIGNED}")
}

/// Returns the day in the name of a file of this kind.
pub(super) fn day_of(name: &str, suffix: &str) -> Option<Day> {
    Day::named(name.strip_suffix(suffix)?)
}

/// Returns the names of one kind.
pub(super) fn of_kind<'a>(names: &'a [String], suffix: &'a str) -> impl Iterator<Item = &'a str> {
    names.iter().map(String::as_str).filter(move |name| day_of(name, suffix).is_some())
}

pub(super) fn newest<'a>(names: &'a [String], suffix: &'a str) -> Option<&'a str> {
    of_kind(names, suffix).max()
}

/// Returns the name of a log's newest segment, or none if it has no segment.
pub fn newest_segment(archive: &dyn LogArchive) -> io::Result<Option<String>> {
    Ok(newest(&archive.names()?, SEGMENT).map(str::to_owned))
}

/// Returns the names of a log's segments with their days, oldest first.
pub fn segments(archive: &dyn LogArchive) -> io::Result<Vec<(Day, String)>> {
    let names = archive.names()?;
    Ok(names.into_iter().filter_map(|name| Some((day_of(&name, SEGMENT)?, name))).collect())
}

/// Encodes a note for a file of notes, in which an empty line ends each of them.
pub(super) fn note_bytes(note: &SignedNote) -> String {
    format!("{}\n", note.encode())
}

/// Errors of reading a log's files.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("{what}")]
    Form { what: String },
    #[error(transparent)]
    Note(#[from] NoteError),
    /// The file ends within a record.
    #[error("it is truncated in record {sequence}")]
    Torn { sequence: u64 },
}

fn form(what: impl Into<String>) -> ArchiveError {
    ArchiveError::Form { what: what.into() }
}

/// A source of a log's files.
pub trait LogArchive {
    /// Returns the names of all files, sorted.
    fn names(&self) -> io::Result<Vec<String>>;
    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>>;
}

/// True if the directory has the copy of another node's logs.
pub(super) fn is_copy(audit: &Path) -> bool {
    audit.join(COPY_STATE).exists() && !audit.join(journal::JOURNAL).exists()
}

/// A log's directory.
pub struct LogDirectory {
    path: PathBuf,
    /// For a node's directory: the valid length of each file, and the bytes behind it that are only in the journal.
    live: Option<BTreeMap<String, (u64, Vec<u8>)>>,
}

impl LogDirectory {
    /// Opens a directory that no process writes to.
    pub fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), live: None }
    }

    /// Opens a log of a node, which may be running. Reads its state at one moment, including records that are only in
    /// the journal. `audit` may also be the copy that another node keeps.
    pub fn of_node(audit: &Path, log: &str) -> io::Result<Self> {
        let path = audit.join(log);
        if is_copy(audit) {
            let state = LogCopyState::load(audit)?;
            let behind = |name| state.provisional.get(&format!("{log}/{name}")).map_or(Vec::new(), |it| it.to_vec());
            let live = state.of_log(log).map(|(name, len)| (name.to_owned(), (len, behind(name)))).collect();
            return Ok(Self { path, live: Some(live) });
        }
        for _ in 0..SNAPSHOT_TRIES {
            let before = fs::read(audit.join(journal::JOURNAL))?;
            let mut live = BTreeMap::new();
            for entry in fs::read_dir(&path)? {
                let entry = entry?;
                live.insert(entry.file_name().to_string_lossy().into_owned(), (entry.metadata()?.len(), Vec::new()));
            }
            if fs::read(audit.join(journal::JOURNAL))? == before {
                journal::read_pending(&before, log, &mut live)?;
                return Ok(Self { path, live: Some(live) });
            }
        }
        Err(io::Error::new(io::ErrorKind::TimedOut, "the log changes too often to be read"))
    }
}

impl LogDirectory {
    /// Opens a file without its first `offset` bytes.
    pub(super) fn open_at(&self, name: &str, offset: u64) -> io::Result<Box<dyn Read + '_>> {
        let open = || -> io::Result<File> {
            let mut file = File::open(self.path.join(name))?;
            file.seek(SeekFrom::Start(offset))?;
            Ok(file)
        };
        match self.live.as_ref().map(|live| live.get(name)) {
            None => Ok(Box::new(open()?)),
            Some(Some((len, bytes))) if offset < *len => Ok(Box::new(open()?.take(len - offset).chain(&bytes[..]))),
            Some(Some((len, bytes))) => Ok(Box::new(bytes.get((offset - len) as usize..).unwrap_or_default())),
            Some(None) => Err(io::Error::new(io::ErrorKind::NotFound, format!("{name} is missing"))),
        }
    }

    /// Opens a segment between two records. [`Segment::offset`] and [`Segment::next_sequence`] return such a position.
    pub fn segment_at(&self, name: &str, offset: u64, next: u64) -> io::Result<Segment<'static>> {
        let mut file = File::open(self.path.join(name))?;
        file.seek(SeekFrom::Start(offset))?;
        let reader: Box<dyn Read> = Box::new(file);
        let reader = BufReader::with_capacity(BUFFER, reader);
        Ok(Segment { reader, first: next, next, offset, frame: Vec::new() })
    }
}

impl LogArchive for LogDirectory {
    fn names(&self) -> io::Result<Vec<String>> {
        if let Some(live) = &self.live {
            return Ok(live.keys().cloned().collect());
        }
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort();
        Ok(names)
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        self.open_at(name, 0)
    }
}

/// Files in memory, by name.
impl LogArchive for BTreeMap<String, Vec<u8>> {
    fn names(&self) -> io::Result<Vec<String>> {
        Ok(self.keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        match self.get(name) {
            Some(bytes) => Ok(Box::new(&bytes[..])),
            None => Err(io::Error::new(io::ErrorKind::NotFound, format!("{name} is missing"))),
        }
    }
}

/// Reads until `buffer` is full or the file ends. Returns the number of bytes.
pub(super) fn read_full(reader: &mut dyn Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match reader.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

pub(super) const BUFFER: usize = 256 * 1024;

/// Reads a segment record by record.
pub struct Segment<'a> {
    reader: BufReader<Box<dyn Read + 'a>>,
    first: u64,
    next: u64,
    offset: u64,
    frame: Vec<u8>,
}

/// A record with its leaf.
pub struct ReadRecord {
    pub record: AuditRecord,
    pub leaf: Hash,
}

impl<'a> Segment<'a> {
    pub fn open(archive: &'a dyn LogArchive, name: &str) -> Result<Self, ArchiveError> {
        let mut reader = BufReader::with_capacity(BUFFER, archive.open(name)?);
        let mut header = [0; record::SEGMENT_HEADER];
        if read_full(&mut reader, &mut header)? < header.len() {
            return Err(form("a segment is truncated"));
        }
        let first = record::segment_first(&header).ok_or_else(|| form("a segment has an invalid header"))?;
        let offset = header.len() as u64;
        Ok(Self { reader, first, next: first, offset, frame: Vec::new() })
    }

    /// Returns the sequence of the first record.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// Returns the sequence of the next record, which begins at [`Segment::offset`].
    pub fn next_sequence(&self) -> u64 {
        self.next
    }

    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the next record, or none at the end of the file.
    pub fn read(&mut self) -> Result<Option<ReadRecord>, ArchiveError> {
        let sequence = self.next;
        let mut header = [0; record::FRAME_HEADER];
        match read_full(&mut self.reader, &mut header)? {
            0 => return Ok(None),
            record::FRAME_HEADER => {}
            _ => return Err(ArchiveError::Torn { sequence }),
        }
        let lengths = record::lengths(&header);
        let (skeleton, blob) = lengths.ok_or_else(|| form(format!("record {sequence} has an impossible length")))?;
        self.frame.resize(skeleton + blob, 0);
        if read_full(&mut self.reader, &mut self.frame)? < skeleton + blob {
            return Err(ArchiveError::Torn { sequence });
        }
        let (skeleton, blob) = self.frame.split_at(skeleton);
        let record = AuditRecord::decode(skeleton, blob)
            .ok_or_else(|| form(format!("record {sequence} has an invalid format")))?;
        self.next = sequence.checked_add(1).ok_or_else(|| form("a segment has an invalid header"))?;
        self.offset += (record::FRAME_HEADER + self.frame.len()) as u64;
        Ok(Some(ReadRecord { record, leaf: record::leaf(skeleton, blob) }))
    }
}

/// Reads a file of notes one by one.
pub(super) struct NoteReader<'a> {
    reader: BufReader<Box<dyn Read + 'a>>,
    failed: bool,
}

pub(super) fn notes<'a>(archive: &'a dyn LogArchive, name: &str) -> io::Result<NoteReader<'a>> {
    Ok(NoteReader { reader: BufReader::with_capacity(BUFFER, archive.open(name)?), failed: false })
}

/// Returns the last note of the newest file with this suffix.
pub(super) fn last_note(archive: &dyn LogArchive, suffix: &str) -> Result<Option<SignedNote>, ArchiveError> {
    let names = archive.names()?;
    let Some(name) = newest(&names, suffix) else { return Ok(None) };
    notes(archive, name)?.try_fold(None, |_, note| note.map(Some))
}

impl NoteReader<'_> {
    /// Reads up to the second empty line, which ends a note.
    fn read(&mut self) -> Result<Option<SignedNote>, ArchiveError> {
        let mut bytes = Vec::new();
        let mut empty = 0;
        while empty < 2 {
            let before = bytes.len();
            let left = (AUDIT_NOTE_BYTES + 1).saturating_sub(before) as u64;
            let read = (&mut self.reader).take(left).read_until(b'\n', &mut bytes)?;
            if read == 0 && before == 0 {
                return Ok(None);
            }
            if read == 0 || bytes.last() != Some(&b'\n') {
                return Err(form("a note is truncated or too long"));
            }
            empty += u8::from(read == 1);
        }
        bytes.pop();
        Ok(Some(SignedNote::parse(&bytes)?))
    }
}

impl Iterator for NoteReader<'_> {
    type Item = Result<SignedNote, ArchiveError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let read = self.read();
        self.failed = read.is_err();
        read.transpose()
    }
}

/// Returns the signing keys of a log in order. Each is introduced by the one before, the first by itself.
pub(super) fn key_statements(archive: &dyn LogArchive, origin: &str) -> Result<Vec<KeyStatement>, ArchiveError> {
    let signed = key_notes(archive)?;
    let mut keys: Vec<KeyStatement> = Vec::new();
    for note in signed {
        keys.push(next_key(&note, origin, keys.last())?);
    }
    Ok(keys)
}

/// Returns the notes in the file of keys. There are none if the file does not exist.
pub(super) fn key_notes(archive: &dyn LogArchive) -> Result<Vec<SignedNote>, ArchiveError> {
    if !archive.names()?.iter().any(|name| name == KEYS) {
        return Ok(Vec::new());
    }
    let found: Result<Vec<_>, _> = notes(archive, KEYS)?.take(AUDIT_NOTES).collect();
    found
}

/// Returns the next key. Fails if it was not introduced correctly.
pub(super) fn next_key(
    note: &SignedNote,
    origin: &str,
    before: Option<&KeyStatement>,
) -> Result<KeyStatement, ArchiveError> {
    let key = KeyStatement::decode(&note.text).ok_or_else(|| form("the statement of a key has an invalid format"))?;
    let (epoch, by): (u64, PublicKey) = before.map_or((0, key.public), |old| (old.epoch + 1, old.public));
    if key.origin != origin || key.epoch != epoch {
        return Err(form(format!("expected key {epoch} of {origin}, found key {} of {}", key.epoch, key.origin)));
    }
    let later = before.is_none_or(|old| old.tree.size < key.tree.size && old.time_ms <= key.time_ms);
    if !later || (before.is_none() && key.tree.size != 0) {
        return Err(form(format!("key {epoch} is introduced at the wrong position")));
    }
    note.verify(&Verifier::of_log(origin, by), &[])?;
    Ok(key)
}
