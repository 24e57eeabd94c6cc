//! Copies a log up to its newest checkpoint, and signs the list of an export's files.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use aws_lc_rs::digest::{Context, SHA256};

use super::archive::{self, ArchiveError, LogArchive, LogDirectory, Segment};
use super::files::{HASH, HEIGHTS, hashes_name};
use super::note::{NoteError, SignedNote, Verifier};
use super::signing;
use super::statement::{KeyStatement, LogCheckpoint};
use crate::limits::AUDIT_MANIFEST_BYTES;
use crate::secret::NodeKey;

/// The name of the file that lists all others.
pub const MANIFEST: &str = "manifest";

/// The result of copying a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exported {
    pub origin: String,
    /// The number of records, up to the newest checkpoint.
    pub size: u64,
    /// The signing key's epoch at that checkpoint.
    pub epoch: u64,
}

/// Copies a log up to its newest checkpoint to `to`, which is created.
pub fn export(log: &LogDirectory, to: &Path) -> Result<Exported, ArchiveError> {
    let none = || ArchiveError::Form { what: "the log has no checkpoint yet".to_owned() };
    let last = newest_checkpoint(log)?.and_then(|note| LogCheckpoint::decode(&note.text)).ok_or_else(none)?;
    let size = last.tree.size;
    let names = log.names()?;
    fs::create_dir_all(to)?;
    for name in &names {
        let mut out = File::create_new(to.join(name))?;
        if archive::day_of(name, archive::SEGMENT).is_some() {
            copy_bytes(log, name, segment_bytes(log, name, size)?, &mut out)?;
        } else if let Some(height) = HEIGHTS.iter().find(|height| *name == hashes_name(**height)) {
            copy_bytes(log, name, (size >> height) * HASH, &mut out)?;
        } else if name == archive::KEYS {
            copy_keys(log, size, &mut out)?;
        } else {
            copy_bytes(log, name, u64::MAX, &mut out)?;
        }
        out.sync_all()?;
        drop(out);
        // The file belongs to a day that began after the checkpoint.
        if fs::metadata(to.join(name))?.len() == 0 {
            fs::remove_file(to.join(name))?;
        }
    }
    Ok(Exported { origin: last.origin, size, epoch: last.epoch })
}

fn copy_bytes(log: &LogDirectory, name: &str, bytes: u64, out: &mut File) -> io::Result<()> {
    io::copy(&mut log.open(name)?.take(bytes), out).map(drop)
}

/// Returns the bytes of a segment up to record `size`.
fn segment_bytes(log: &LogDirectory, name: &str, size: u64) -> Result<u64, ArchiveError> {
    let mut segment = Segment::open(log, name)?;
    if segment.first() >= size {
        return Ok(0);
    }
    while segment.next_sequence() < size && segment.read()?.is_some() {}
    Ok(segment.offset())
}

fn copy_keys(log: &LogDirectory, size: u64, out: &mut File) -> Result<(), ArchiveError> {
    for note in archive::key_notes(log)? {
        if KeyStatement::decode(&note.text).is_some_and(|key| key.tree.size < size) {
            out.write_all(archive::note_bytes(&note).as_bytes())?;
        }
    }
    Ok(())
}

/// Returns the SHA-256 of a file in hexadecimal.
fn sha256_hex(path: &Path) -> io::Result<String> {
    let mut context = Context::new(&SHA256);
    let mut reader = BufReader::with_capacity(archive::BUFFER, File::open(path)?);
    let mut buffer = vec![0; archive::BUFFER];
    loop {
        let read = reader.read(&mut buffer)?;
        if read == 0 {
            return Ok(crate::hex(context.finish().as_ref()));
        }
        context.update(&buffer[..read]);
    }
}

/// Returns all files below `dir` except the manifest, sorted, with `/` between names.
fn files(dir: &Path, below: &str) -> io::Result<Vec<String>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir.join(below))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = if below.is_empty() { name } else { format!("{below}/{name}") };
        if entry.file_type()?.is_dir() {
            found.extend(files(dir, &path)?);
        } else if path != MANIFEST {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

fn listing(dir: &Path, exported: &Exported, time_ms: u64) -> io::Result<String> {
    let mut text = format!("{}/export\ntime {time_ms}\nepoch {}\n", exported.origin, exported.epoch);
    for file in files(dir, "")? {
        text.push_str(&format!("{} {file}\n", sha256_hex(&dir.join(&file))?));
    }
    Ok(text)
}

/// Writes a list of all files with their hashes. It is signed with the key that signed the checkpoint of `exported`.
pub fn seal_export(dir: &Path, exported: &Exported, audit: &Path, node: &NodeKey, time_ms: u64) -> io::Result<()> {
    let signer = signing::of_epoch(audit, node, exported.epoch)?;
    let text = listing(dir, exported, time_ms)?;
    let mut file = File::create_new(dir.join(MANIFEST))?;
    file.write_all(signer.sign(&exported.origin, &text).encode().as_bytes())?;
    file.sync_all()
}

/// Errors of checking an export.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    #[error("the manifest cannot be read")]
    Io(#[from] io::Error),
    #[error("the manifest: {0}")]
    Note(#[from] NoteError),
    #[error("the manifest belongs to no log of this export")]
    NoLog,
    #[error("{file} is not what was exported")]
    Differs { file: String },
    #[error("{file} was exported, but is missing")]
    Missing { file: String },
}

/// Checks all files of an export against its signed list. Returns the name of the log whose keys signed the list. That
/// log must be verified, too.
pub fn check_manifest(dir: &Path) -> Result<String, ManifestError> {
    let mut bytes = Vec::new();
    File::open(dir.join(MANIFEST))?.take(AUDIT_MANIFEST_BYTES).read_to_end(&mut bytes)?;
    let note = SignedNote::parse_long(&bytes, AUDIT_MANIFEST_BYTES as usize)?;
    let mut lines = note.text.lines();
    let origin = lines.next().and_then(|line| line.strip_suffix("/export")).ok_or(ManifestError::NoLog)?;
    let (_, name) = origin.rsplit_once('/').ok_or(ManifestError::NoLog)?;
    let time_ms = lines.next().and_then(|line| line.strip_prefix("time ")?.parse().ok()).ok_or(ManifestError::NoLog)?;
    let epoch = lines.next().and_then(|line| line.strip_prefix("epoch ")?.parse().ok()).ok_or(ManifestError::NoLog)?;
    let log = super::LogName::named(name).ok_or(ManifestError::NoLog)?;
    let keys = archive::key_statements(&LogDirectory::new(&dir.join("proof").join(log.as_str())), origin);
    let keys = keys.map_err(|_| ManifestError::NoLog)?;
    let key = keys.iter().find(|key| key.epoch == epoch).ok_or(ManifestError::NoLog)?;
    note.verify(&Verifier::of_log(origin, key.public), &[])?;
    let exported = Exported { origin: origin.to_owned(), size: 0, epoch };
    let now = listing(dir, &exported, time_ms)?;
    if now == note.text {
        return Ok(log.as_str().to_owned());
    }
    let present: BTreeSet<&str> = now.lines().collect();
    let signed: BTreeSet<&str> = note.text.lines().collect();
    let differing = present.symmetric_difference(&signed).filter_map(|line| line.split_once(' '));
    let file = differing.map(|(_, file)| file).min().unwrap_or(MANIFEST).to_owned();
    Err(if dir.join(&file).exists() { ManifestError::Differs { file } } else { ManifestError::Missing { file } })
}

/// Returns the verifiers of a log's first and current key, or none if it has no keys.
pub fn keys_of(log: &dyn LogArchive) -> Result<Option<(Verifier, Verifier)>, ArchiveError> {
    let notes = archive::key_notes(log)?;
    let key = |note: Option<&SignedNote>| {
        let key = KeyStatement::decode(&note?.text)?;
        Some(Verifier::of_log(&key.origin, key.public))
    };
    Ok(key(notes.first()).zip(key(notes.last())))
}

/// Returns the newest checkpoint of a log, or none if it has no checkpoint. [`super::verify::verify`] must verify it.
pub fn newest_checkpoint(log: &dyn LogArchive) -> Result<Option<SignedNote>, ArchiveError> {
    archive::last_note(log, archive::NOTES)
}
