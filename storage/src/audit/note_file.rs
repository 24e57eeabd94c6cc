//! A day's file of checkpoints. A later checkpoint proves all that an earlier one does, so the newest one replaces its
//! predecessor until a minute has passed (ADR 167).

use bytes::Bytes;

use super::archive::note_bytes;
use super::files::AppendFile;
use super::note::SignedNote;
use crate::limits::AUDIT_SILENCE_MS;

pub(super) struct NoteFile {
    pub(super) file: AppendFile,
    /// The clock's time of the last note that stays. A note after an opening stays, so no copy begins with an empty file.
    settled_ms: Option<u64>,
    /// The last note with its time, while it may be replaced.
    provisional: Option<(Bytes, u64)>,
}

impl From<AppendFile> for NoteFile {
    fn from(file: AppendFile) -> Self {
        Self { file, settled_ms: None, provisional: None }
    }
}

impl NoteFile {
    /// True if a note of this time takes the place of the last one.
    pub(super) fn replaces(&self, now_ms: u64) -> bool {
        self.provisional.is_some() && self.settled_ms.is_some_and(|ms| ms.abs_diff(now_ms) < AUDIT_SILENCE_MS)
    }

    pub(super) fn add(&mut self, note: &SignedNote, now_ms: u64, may_be_replaced: bool) {
        if !self.replaces(now_ms) {
            self.settle();
        }
        if let Some((replaced, _)) = self.provisional.take() {
            self.file.rewind(self.file.len() - replaced.len() as u64);
        }
        let bytes = Bytes::from(note_bytes(note));
        self.file.append(&bytes);
        self.provisional = Some((bytes, now_ms));
        if !may_be_replaced || self.settled_ms.is_none() {
            self.settle();
        }
    }

    /// The last note stays for good.
    pub(super) fn settle(&mut self) {
        if let Some((_, time_ms)) = self.provisional.take() {
            self.settled_ms = Some(time_ms);
        }
    }

    /// Returns the file's path and its last note, while that may be replaced.
    pub(super) fn provisional(&self) -> Option<(String, Bytes)> {
        self.provisional.as_ref().map(|(bytes, _)| (self.file.path().to_owned(), bytes.clone()))
    }
}

impl From<NoteFile> for AppendFile {
    fn from(notes: NoteFile) -> Self {
        notes.file
    }
}
