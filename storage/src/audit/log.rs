//! One open log: its tree, its newest files and the bytes that wait for the journal.

use std::fs;
use std::io;
use std::path::Path;

use bytes::Bytes;

use super::archive::{self, LogArchive, LogDirectory};
use super::day::Day;
use super::files::{AppendFile, HEIGHTS, HashFiles, hashes_name};
use super::journal::FilePiece;
use super::merkle::{Frontier, Hash, Subtrees, TreeHead};
use super::note::{SignedNote, Signer, Verifier};
use super::note_file::NoteFile;
use super::record::{self, AuditRecord, KeyId, RecordEntry};
use super::statement::{KeyStatement, LogCheckpoint};
use super::{AuditError, LogName};
use crate::vault::{Destroyed, Subject, Vault};

pub(super) struct OpenLog {
    pub(super) name: LogName,
    pub(super) origin: String,
    tree: Frontier,
    /// The time of the newest record, or of a checkpoint after it.
    last_ms: u64,
    epoch: u64,
    /// The time at which the current signing key was introduced.
    key_ms: u64,
    next_number: u64,
    /// Leaves in the newest checkpoint.
    checkpointed: u64,
    /// The clock's time when the newest checkpoint was made. Its own time may be later.
    checkpoint_ms: u64,
    segment: Option<(Day, AppendFile)>,
    notes: Option<(Day, NoteFile)>,
    cosigned: Option<(Day, NoteFile)>,
    /// A checkpoint replaces the one before it for a minute.
    pub(super) replaces_notes: bool,
    hashes: [AppendFile; HEIGHTS.len()],
    keys: AppendFile,
    /// Files of earlier days, until they are synced.
    retired: Vec<AppendFile>,
    /// The last record before the log was opened.
    pub(super) last_entry: Option<RecordEntry>,
}

impl OpenLog {
    /// Opens the log. The journal must have restored its files before.
    pub(super) fn open(dir: &Path, name: LogName, origin: String) -> Result<Self, AuditError> {
        let log = dir.join(name.as_str());
        let io = |source| AuditError::Io { what: "opening", path: log.clone(), source };
        fs::create_dir_all(&log).map_err(io)?;
        let newest = NewestPart::read(&LogDirectory::new(&log), &origin)
            .map_err(|what| AuditError::Broken { path: log.clone(), what: what.to_string() })?;
        let files = HashFiles::open(&log).map_err(io)?;
        let tree = Frontier::read(&files, files.leaves().map_err(io)?).map_err(io)?;
        newest.check(&tree, &files).map_err(|what| AuditError::Broken { path: log.clone(), what })?;
        let grow = |file: String| AppendFile::open(dir, format!("{}/{file}", name.as_str()));
        let last = newest.record.as_ref();
        let checkpoint = newest.checkpoint.as_ref();
        let epoch = newest.keys.last().map_or(0, |key| key.epoch);
        Ok(Self {
            name,
            tree,
            last_ms: last.map_or(0, |record| record.time_ms).max(checkpoint.map_or(0, |at| at.time_ms)),
            epoch,
            key_ms: newest.keys.last().map_or(0, |key| key.time_ms),
            next_number: checkpoint.map_or(0, |at| at.number + 1),
            checkpointed: checkpoint.map_or(0, |at| at.tree.size),
            checkpoint_ms: checkpoint.map_or(0, |at| at.time_ms),
            segment: None,
            notes: None,
            cosigned: None,
            replaces_notes: false,
            hashes: [
                grow(hashes_name(0)).map_err(io)?,
                grow(hashes_name(8)).map_err(io)?,
                grow(hashes_name(16)).map_err(io)?,
            ],
            keys: grow(archive::KEYS.to_owned()).map_err(io)?,
            retired: Vec::new(),
            last_entry: last.map(|record| record.entry.clone()),
            origin,
        })
    }

    /// Returns the number of leaves, which is the sequence of the next record.
    pub(super) fn size(&self) -> u64 {
        self.tree.size()
    }

    pub(super) fn tree(&self) -> TreeHead {
        TreeHead { size: self.tree.size(), root: self.tree.root() }
    }

    pub(super) fn last_ms(&self) -> u64 {
        self.last_ms
    }

    pub(super) fn key_ms(&self) -> u64 {
        self.key_ms
    }

    pub(super) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns the file of `day` in a series with one file a day. The previous day's file is retired.
    fn of_day<'a, File: From<AppendFile> + Into<AppendFile>>(
        slot: &'a mut Option<(Day, File)>,
        retired: &mut Vec<AppendFile>,
        day: Day,
        open: impl FnOnce() -> io::Result<AppendFile>,
    ) -> io::Result<&'a mut File> {
        if slot.as_ref().is_none_or(|(of, _)| *of != day)
            && let Some((_, old)) = slot.replace((day, open()?.into()))
        {
            retired.push(old.into());
        }
        Ok(&mut slot.as_mut().expect("it was filled above").1)
    }

    /// Appends a record and returns its sequence. The next commit makes it durable.
    pub(super) fn append(
        &mut self,
        dir: &Path,
        vault: &Vault,
        time_ms: u64,
        entry: RecordEntry,
        personal: Option<(Subject, &[u8])>,
    ) -> Result<u64, AuditError> {
        let sequence = self.tree.size();
        let time_ms = time_ms.max(self.last_ms);
        let (key, blob) = match personal {
            None => (KeyId::default(), Vec::new()),
            Some((subject, plain)) => match vault.keys(subject) {
                Ok(keys) => (subject.into(), super::blob::seal(&keys, &self.origin, sequence, plain)),
                // The event is recorded, but without personal data, because the user's data was erased.
                Err(Destroyed) => (KeyId::default(), Vec::new()),
            },
        };
        let record = AuditRecord { sequence, time_ms, key, entry, blob };
        let skeleton = record.skeleton();
        let frame = record::frame(&skeleton, &record.blob);
        let header = frame.first_chunk().and_then(record::lengths);
        header.ok_or(AuditError::TooLarge { skeleton: skeleton.len(), blob: record.blob.len() })?;
        let day = Day::of(time_ms);
        let name = self.name;
        let open = || AppendFile::open(dir, format!("{}/{}", name.as_str(), archive::segment_name(day)));
        let segment = Self::of_day(&mut self.segment, &mut self.retired, day, open);
        let segment =
            segment.map_err(|source| AuditError::Io { what: "opening a segment in", path: dir.into(), source })?;
        if segment.len() == 0 {
            segment.append(&record::segment_header(sequence));
        }
        segment.append(&frame);
        self.grow_tree(record::leaf(&skeleton, &record.blob));
        self.last_ms = time_ms;
        Ok(sequence)
    }

    fn grow_tree(&mut self, leaf: Hash) {
        let hashes = &mut self.hashes;
        hashes[0].append(&leaf);
        self.tree.append(leaf, |height, hash| {
            if let Some(at) = HEIGHTS.iter().position(|kept| *kept == height) {
                hashes[at].append(hash);
            }
        });
    }

    /// True if a checkpoint is due: at once after new records, otherwise when the last one is `silence_ms` old. A
    /// checkpoint with a time in the future was made with a wrong clock, and counts in the same way.
    pub(super) fn is_due(&self, now_ms: u64, silence_ms: u64) -> bool {
        self.tree.size() > self.checkpointed || now_ms.abs_diff(self.checkpoint_ms) >= silence_ms
    }

    /// Signs a checkpoint of all records. The next commit makes it durable.
    pub(super) fn checkpoint(&mut self, dir: &Path, signer: &Signer, now_ms: u64) -> Result<SignedNote, AuditError> {
        let time_ms = now_ms.max(self.last_ms);
        let tree = self.tree();
        let day = Day::of(time_ms);
        let name = self.name;
        let open = || AppendFile::open(dir, format!("{}/{}", name.as_str(), archive::notes_name(day)));
        let notes = Self::of_day(&mut self.notes, &mut self.retired, day, open);
        let notes =
            notes.map_err(|source| AuditError::Io { what: "opening checkpoints in", path: dir.into(), source })?;
        // It also takes the number of the one that it replaces, so that the numbers in the file have no gap.
        let number = self.next_number - u64::from(notes.replaces(now_ms));
        let checkpoint = LogCheckpoint { origin: self.origin.clone(), tree, number, time_ms, epoch: self.epoch };
        let note = signer.sign(&self.origin, &checkpoint.encode());
        notes.add(&note, now_ms, self.replaces_notes);
        self.next_number = number + 1;
        self.checkpointed = checkpoint.tree.size;
        self.checkpoint_ms = now_ms;
        self.last_ms = time_ms;
        Ok(note)
    }

    /// Stores a checkpoint with the cosignatures that it got later.
    pub(super) fn add_cosigned(&mut self, dir: &Path, note: &SignedNote) -> Result<(), AuditError> {
        let checkpoint = LogCheckpoint::decode(&note.text).ok_or(AuditError::NotACheckpoint)?;
        let day = Day::of(checkpoint.time_ms);
        let name = self.name;
        // The cosignature came after midnight. Files of earlier days are closed, and the checkpoint stays without it.
        if self.cosigned.as_ref().is_some_and(|(of, _)| *of > day) {
            return Ok(());
        }
        let open = || AppendFile::open(dir, format!("{}/{}", name.as_str(), archive::cosigned_name(day)));
        let cosigned = Self::of_day(&mut self.cosigned, &mut self.retired, day, open);
        let cosigned =
            cosigned.map_err(|source| AuditError::Io { what: "opening cosignatures in", path: dir.into(), source })?;
        cosigned.add(note, self.checkpoint_ms, self.replaces_notes);
        Ok(())
    }

    /// Introduces the key `next`, which signs from the next record on. The first key introduces itself.
    pub(super) fn introduce_key(
        &mut self,
        dir: &Path,
        vault: &Vault,
        now_ms: u64,
        (old, next, epoch): (&Signer, &Signer, u64),
    ) -> Result<(), AuditError> {
        // A later key must not replace what an earlier one has signed.
        self.settle_notes();
        let origin = self.origin.clone();
        let tree = self.tree();
        let time_ms = now_ms.max(self.last_ms);
        let statement = KeyStatement { origin, tree, epoch, public: next.public(), time_ms };
        let note = old.sign(&self.origin, &statement.encode());
        self.append(dir, vault, time_ms, RecordEntry::Key(note.encode().into_bytes()), None)?;
        self.keys.append(archive::note_bytes(&note).as_bytes());
        self.epoch = epoch;
        self.key_ms = time_ms;
        Ok(())
    }

    fn settle_notes(&mut self) {
        [&mut self.notes, &mut self.cosigned].into_iter().flatten().for_each(|(_, notes)| notes.settle());
    }

    pub(super) fn provisional_notes(&self) -> impl Iterator<Item = (String, Bytes)> {
        [&self.notes, &self.cosigned].into_iter().flatten().filter_map(|(_, notes)| notes.provisional())
    }

    fn all_files(&mut self) -> impl Iterator<Item = &mut AppendFile> {
        let notes = [&mut self.notes, &mut self.cosigned].into_iter().flatten().map(|(_, notes)| &mut notes.file);
        let by_day = self.segment.iter_mut().map(|(_, file)| file).chain(notes);
        by_day.chain(&mut self.hashes).chain([&mut self.keys]).chain(&mut self.retired)
    }

    fn files_of_day(&self) -> impl Iterator<Item = &AppendFile> {
        let notes = [&self.notes, &self.cosigned].into_iter().flatten().map(|(_, notes)| &notes.file);
        self.segment.iter().map(|(_, file)| file).chain(notes)
    }

    /// Returns the pending bytes of all files for the journal.
    pub(super) fn pieces(&self) -> impl Iterator<Item = FilePiece<'_>> {
        let files = self.files_of_day().chain(&self.hashes).chain([&self.keys]).chain(&self.retired);
        files.filter_map(AppendFile::pending_piece)
    }

    pub(super) fn write_pending(&mut self, dir: &Path) -> io::Result<()> {
        self.all_files().try_for_each(|file| file.write_pending(dir))
    }

    pub(super) fn sync(&mut self, dir: &Path) -> io::Result<()> {
        // Readers take from the journal what may still change in a file, and the journal now begins anew.
        self.settle_notes();
        self.all_files().try_for_each(|file| file.sync(dir))?;
        self.retired.clear();
        Ok(())
    }

    /// Returns the paths of the open files, which retention must not remove.
    pub(super) fn open_paths(&self) -> Vec<&str> {
        self.files_of_day().chain(&self.retired).map(AppendFile::path).collect()
    }
}

/// The newest part of a log, which is checked when the log is opened.
struct NewestPart {
    record: Option<AuditRecord>,
    checkpoint: Option<LogCheckpoint>,
    keys: Vec<KeyStatement>,
    /// The sequence of the newest segment's first record, and the leaves of all its records.
    leaves: (u64, Vec<Hash>),
}

impl NewestPart {
    fn read(log: &LogDirectory, origin: &str) -> Result<Self, archive::ArchiveError> {
        let names = log.names()?;
        let keys = archive::key_statements(log, origin)?;
        let checkpoint = archive::last_note(log, archive::NOTES)?;
        let signed = checkpoint.map(|note| Self::signed(&note, origin, &keys)).transpose()?;
        let mut record = None;
        let mut leaves = (0, Vec::new());
        if let Some(name) = archive::newest(&names, archive::SEGMENT) {
            let mut segment = archive::Segment::open(log, name)?;
            leaves.0 = segment.first();
            while let Some(next) = segment.read()? {
                leaves.1.push(next.leaf);
                record = Some(next.record);
            }
        }
        Ok(Self { record, checkpoint: signed, keys, leaves })
    }

    fn signed(note: &SignedNote, origin: &str, keys: &[KeyStatement]) -> Result<LogCheckpoint, archive::ArchiveError> {
        let wrong = |what: &str| archive::ArchiveError::Form { what: what.to_owned() };
        let checkpoint =
            LogCheckpoint::decode(&note.text).ok_or_else(|| wrong("the newest checkpoint has an invalid format"))?;
        let key = keys.iter().find(|key| key.epoch == checkpoint.epoch);
        let key = key.ok_or_else(|| wrong("the newest checkpoint is signed with a key that was never introduced"))?;
        let log = Verifier::of_log(origin, key.public);
        note.verify(&log, &[]).map_err(|error| wrong(&format!("the newest checkpoint: {error}")))?;
        Ok(checkpoint)
    }

    /// Fails unless records, hashes and the newest checkpoint belong to one tree.
    fn check(&self, tree: &Frontier, files: &HashFiles) -> Result<(), String> {
        let (first, leaves) = &self.leaves;
        if first + leaves.len() as u64 != tree.size() {
            return Err(format!("{} records and {} hashes", first + leaves.len() as u64, tree.size()));
        }
        for (sequence, leaf) in (*first..).zip(leaves) {
            let kept = files.subtree(0, sequence).map_err(|error| error.to_string())?;
            if kept != *leaf {
                return Err(format!("record {sequence} does not match its hash"));
            }
        }
        let Some(checkpoint) = &self.checkpoint else { return Ok(()) };
        let size = checkpoint.tree.size;
        let signed = (size <= tree.size()).then(|| Frontier::read(files, size));
        match signed {
            Some(Ok(before)) if before.root() == checkpoint.tree.root => Ok(()),
            _ => Err(format!("the first {size} records do not match checkpoint {}", checkpoint.number)),
        }
    }
}
