//! Excerpts of a log: some records, each with the proof that a checkpoint covers it. An excerpt can be passed on
//! without the rest of the log.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::archive::{self, ArchiveError, LogDirectory};
use super::files::HashFiles;
use super::intact::{IntactRecords, LogDamage};
use super::merkle::{self, Hash};
use super::note::{PublicKey, SignedNote, Verifier};
use super::record::{self, AuditRecord};
use super::statement::LogCheckpoint;
use super::{Day, LogName};
use crate::secret::NodeKey;

/// A cosigned checkpoint is preferred to a newer one without cosignatures if it is at most this much older.
const COSIGNED_MS: u64 = 10_000;
/// The newest checkpoint waits this long for cosignatures. Then its records are read without them.
const COSIGNING_MS: u64 = 3_000;
const HASHES_WAIT: Duration = Duration::from_secs(5);
const HASHES_RETRY: Duration = Duration::from_millis(5);

/// The evidence for records: a signed checkpoint, and the statements of all keys up to the one that signed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    pub checkpoint: String,
    pub keys: Vec<String>,
}

impl Anchor {
    /// Returns the name of the log in the checkpoint. It is not verified.
    pub fn origin(&self) -> &str {
        self.checkpoint.lines().next().unwrap_or_default()
    }
}

/// A record of a log with its audit path in the checkpoint's tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proved {
    pub sequence: u64,
    pub skeleton: Vec<u8>,
    /// Sealed.
    pub blob: Vec<u8>,
    pub path: Vec<Hash>,
}

/// Some records, and the sequence at which the next page begins.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExcerptPage {
    pub records: Vec<Proved>,
    /// None at the end.
    pub next: Option<u64>,
}

/// Selects records.
#[derive(Debug, Clone, Copy)]
pub struct ExcerptSpan {
    pub since_ms: u64,
    pub until_ms: u64,
    /// The first sequence, and the size of the tree in which the records are proved.
    pub from: u64,
    pub size: u64,
}

fn form(what: impl Into<String>) -> ArchiveError {
    ArchiveError::Form { what: what.into() }
}

/// Returns the last checkpoint in the newest file of a kind.
fn last_checkpoint(log: &LogDirectory, end: &str) -> Result<Option<(SignedNote, LogCheckpoint)>, ArchiveError> {
    let last = archive::last_note(log, end)?;
    Ok(last.and_then(|note| LogCheckpoint::decode(&note.text).map(|checkpoint| (note, checkpoint))))
}

/// Proofs are made from the files of hashes, which the writer fills after the journal. An earlier checkpoint would do
/// without them, but it may be a minute old.
fn await_hashes(audit: &Path, log: LogName, leaves: u64) -> Result<(), ArchiveError> {
    let begun = Instant::now();
    while HashFiles::open(&audit.join(log.as_str()))?.complete_leaves()? < leaves {
        if archive::is_copy(audit) || begun.elapsed() > HASHES_WAIT {
            return Err(form("the hashes of the newest signed records are missing"));
        }
        std::thread::park_timeout(HASHES_RETRY);
    }
    Ok(())
}

/// Returns the newest evidence for the records of a node's log, or none if it has signed nothing yet. Blocks.
pub fn anchor(audit: &Path, log: LogName, now_ms: u64) -> Result<Option<(Anchor, LogCheckpoint)>, ArchiveError> {
    let directory = LogDirectory::of_node(audit, log.as_str())?;
    let Some(newest) = last_checkpoint(&directory, archive::NOTES)? else { return Ok(None) };
    let cosigned = last_checkpoint(&directory, archive::COSIGNED)?;
    // The last checkpoint of a copy may never get a cosignature.
    let can_wait = !archive::is_copy(audit) && now_ms.abs_diff(newest.1.time_ms) < COSIGNING_MS;
    let recent = |(_, cosigned): &(SignedNote, LogCheckpoint)| {
        cosigned.tree == newest.1.tree || (can_wait && cosigned.time_ms + COSIGNED_MS >= newest.1.time_ms)
    };
    let (note, checkpoint) = cosigned.filter(recent).unwrap_or(newest);
    await_hashes(audit, log, checkpoint.tree.size)?;
    let keys = archive::key_notes(&directory)?.iter().map(SignedNote::encode).collect();
    Ok(Some((Anchor { checkpoint: note.encode(), keys }, checkpoint)))
}

/// Returns the records of a node's log for which `fits` returns true, with their proofs, up to about `bytes`.
/// The last page fails if records of the period are damaged.
pub fn excerpt(
    audit: &Path,
    log: LogName,
    span: &ExcerptSpan,
    bytes: usize,
    fits: impl Fn(&AuditRecord) -> bool,
) -> Result<ExcerptPage, ArchiveError> {
    let directory = LogDirectory::of_node(audit, log.as_str())?;
    let hashes = HashFiles::open(&audit.join(log.as_str()))?;
    let mut page = ExcerptPage::default();
    let mut taken = 0;
    let mut damage = LogDamage::default();
    for (day, _) in archive::segments(&directory)? {
        if day.start_ms() >= span.until_ms || Day(day.0 + 1).start_ms() <= span.since_ms {
            continue;
        }
        for record in IntactRecords::of_day(&directory, day, &mut damage).take_while(|it| it.sequence < span.size) {
            let asked = record.sequence >= span.from && (span.since_ms..span.until_ms).contains(&record.time_ms);
            if !asked || !fits(&record) {
                continue;
            }
            if taken >= bytes {
                page.next = Some(record.sequence);
                return Ok(page);
            }
            let path = merkle::inclusion(&hashes, record.sequence, span.size)?;
            let skeleton = record.skeleton();
            taken += skeleton.len() + record.blob.len() + path.len() * 32;
            page.records.push(Proved { sequence: record.sequence, skeleton, blob: record.blob, path });
        }
    }
    damage.keep_within(span.since_ms, span.until_ms);
    match damage.0.first() {
        Some((since_ms, _)) => Err(form(format!("records of {} are damaged", Day::of(*since_ms)))),
        None => Ok(page),
    }
}

/// Verifies the signature of the checkpoint. Each key must be introduced by the one before, the first by itself.
/// `first_key` is the log's first key if the auditor knows it. Without it a completely forged anchor is not detected.
pub fn check_anchor(
    anchor: &Anchor,
    first_key: Option<PublicKey>,
    witnesses: &[Verifier],
) -> Result<LogCheckpoint, ArchiveError> {
    let note = SignedNote::parse(anchor.checkpoint.as_bytes())?;
    let checkpoint = LogCheckpoint::decode(&note.text).ok_or_else(|| form("the checkpoint has an invalid format"))?;
    let mut keys = Vec::new();
    for text in &anchor.keys {
        let statement = SignedNote::parse(text.as_bytes())?;
        keys.push(archive::next_key(&statement, &checkpoint.origin, keys.last())?);
    }
    if first_key.is_some_and(|first| keys.first().is_none_or(|key| key.public != first)) {
        return Err(form("the log's first signing key differs from the given one"));
    }
    let key = keys.iter().find(|key| key.epoch == checkpoint.epoch);
    let key = key.ok_or_else(|| form("the checkpoint is signed with a key that was never introduced"))?;
    let log = Verifier::of_log(&checkpoint.origin, key.public);
    if witnesses.is_empty() {
        note.verify_log(&log)?
    } else {
        note.verify(&log, witnesses).map(drop)?
    }
    Ok(checkpoint)
}

/// Returns the record. Fails if it is not in the checkpoint's tree.
pub fn check_record(proved: &Proved, checkpoint: &LogCheckpoint) -> Result<AuditRecord, ArchiveError> {
    let Proved { sequence, skeleton, blob, path } = proved;
    let record = AuditRecord::decode(skeleton, blob).filter(|record| record.sequence == *sequence);
    let record = record.ok_or_else(|| form(format!("record {sequence} has an invalid format")))?;
    let leaf = record::leaf(skeleton, blob);
    let tree = &checkpoint.tree;
    if merkle::includes(&leaf, *sequence, tree.size, path, &tree.root) {
        return Ok(record);
    }
    Err(form(format!("record {sequence} is not what was signed")))
}

/// Signs another statement with the key that currently signs a node's log. Its first line is the name of the log.
pub fn sign_beside(audit: &Path, node: &NodeKey, anchor: &LogCheckpoint, text: &str) -> io::Result<String> {
    let signer = super::signing::of_epoch(audit, node, anchor.epoch)?;
    Ok(signer.sign(&anchor.origin, &format!("{}/evidence\n{text}", anchor.origin)).encode())
}

/// Verifies the result of [`sign_beside`] with the key of this anchor, and returns the statement.
pub fn check_beside(signed: &str, anchor: &Anchor, checkpoint: &LogCheckpoint) -> Result<String, ArchiveError> {
    let note = SignedNote::parse(signed.as_bytes())?;
    let mut keys = Vec::new();
    for text in &anchor.keys {
        keys.push(archive::next_key(&SignedNote::parse(text.as_bytes())?, &checkpoint.origin, keys.last())?);
    }
    let key = keys
        .iter()
        .find(|key| key.epoch == checkpoint.epoch)
        .ok_or_else(|| form("it is signed with an unknown key"))?;
    note.verify(&Verifier::of_log(&checkpoint.origin, key.public), &[])?;
    let text = note.text.strip_prefix(&format!("{}/evidence\n", checkpoint.origin));
    text.map(str::to_owned).ok_or_else(|| form("it is signed for another purpose"))
}
