//! The writer of the four logs: one per node.

use std::fs;
use std::path::{Path, PathBuf};

use chat::codec::{self, Kind};

use super::files::HashFiles;
use super::journal::{FilePiece, RecoveryJournal};
use super::lengths::{CommittedLengths, ProvisionalNotes};
use super::log::OpenLog;
use super::merkle::{self, Hash, TreeHead};
use super::note::{PublicKey, SignedNote, Signer, Verifier};
use super::record::{Before, RecordEntry};
use super::signing;
use super::witness::{CheckpointProposal, CosignRefusal, Witness};
use super::{AuditError, LogName, origin, witness_name};
use crate::limits::{AUDIT_CLOCK_SLACK_MS, AUDIT_JOURNAL_BYTES, AUDIT_KEY_MS, AUDIT_SILENCE_MS};
use crate::secret::NodeKey;
use crate::vault::{Subject, Vault};

pub struct AuditOptions {
    /// The directory `audit/` in the node's data directory. It is created if it does not exist.
    pub dir: PathBuf,
    /// The cluster in the names of the logs.
    pub cluster: String,
    pub node: u64,
    /// Seals the signing keys.
    pub key: NodeKey,
    /// Has the keys of the users whom records are about.
    pub vault: Vault,
}

/// The state of the logs when they were opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenedLogs {
    pub before: Before,
    /// Removed bytes at the end, which were never acknowledged.
    pub torn_bytes: u64,
}

/// A checkpoint that is durable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedCheckpoint {
    pub log: LogName,
    pub tree: TreeHead,
    pub note: SignedNote,
}

pub struct AuditLogs {
    dir: PathBuf,
    key: NodeKey,
    vault: Vault,
    journal: RecoveryJournal,
    lengths: CommittedLengths,
    logs: [OpenLog; LogName::ALL.len()],
    signer: Signer,
    /// The time at which the current signing key was introduced, in Unix milliseconds.
    signer_ms: u64,
    /// The key and the name with which this node cosigns other nodes' checkpoints, and the known state of their logs.
    witness_signer: Signer,
    witness_name: String,
    witness: Witness,
    /// True while the clock is behind the newest record. The logs have a record about it.
    clock_is_back: bool,
    failed: bool,
}

impl AuditLogs {
    /// Opens or creates the logs, checks the newest part of each and records that they were opened. All times are in
    /// Unix milliseconds, here and below.
    pub fn open(options: AuditOptions, now_ms: u64) -> Result<(Self, OpenedLogs), AuditError> {
        let AuditOptions { dir, cluster, node, key, vault } = options;
        let io = |source| AuditError::Io { what: "opening the audit logs in", path: dir.clone(), source };
        fs::create_dir_all(&dir).map_err(io)?;
        let (journal, recovered) = RecoveryJournal::open(&dir).map_err(io)?;
        let open = |name| OpenLog::open(&dir, name, origin(&cluster, node, name));
        let [login, usage, admin, incident] = LogName::ALL.map(open);
        let logs = [login?, usage?, admin?, incident?];
        let is_new = logs.iter().all(|log| log.size() == 0);
        let epoch = logs[0].epoch();
        if logs.iter().any(|log| log.epoch() != epoch) {
            return Err(AuditError::Broken { path: dir, what: "the logs have keys of different epochs".to_owned() });
        }
        let signer = if is_new { signing::create(&dir, &key, 0) } else { signing::load(&dir, &key, epoch) };
        let signer = signer.map_err(io)?;
        let witness_signer = signing::load_witness(&dir, &key).map_err(io)?;
        let name = witness_name(&cluster, node);
        fs::write(dir.join(WITNESS_KEY), Verifier::of_witness(&name, witness_signer.public()).encode() + "\n")
            .map_err(io)?;
        let witness = witnessed(&dir).map_err(io)?;
        let before = logs.iter().map(|log| match log.last_entry {
            None => Before::Nothing,
            Some(RecordEntry::Goodbye) => Before::Goodbye,
            Some(_) => Before::Crash,
        });
        let before: Vec<Before> = before.collect();
        let opened = OpenedLogs { before: before[0], torn_bytes: recovered.torn_bytes };
        let signer_ms = logs[0].key_ms();
        let lengths = CommittedLengths::default();
        lengths.measure(&dir).map_err(io)?;
        let clock_is_back = false;
        let mut logs = Self {
            dir,
            key,
            vault,
            journal,
            lengths,
            logs,
            signer,
            signer_ms,
            witness_signer,
            witness_name: name,
            witness,
            clock_is_back,
            failed: false,
        };
        if is_new {
            logs.introduce_first(now_ms)?;
        }
        for (name, before) in LogName::ALL.into_iter().zip(before) {
            logs.append(name, now_ms, RecordEntry::Opened { before, torn_bytes: recovered.torn_bytes }, None)?;
        }
        logs.checkpoint(now_ms)?;
        Ok((logs, opened))
    }

    fn introduce_first(&mut self, now_ms: u64) -> Result<(), AuditError> {
        for log in &mut self.logs {
            log.introduce_key(&self.dir, &self.vault, now_ms, (&self.signer, &self.signer, 0))?;
        }
        self.signer_ms = now_ms;
        self.commit()
    }

    fn log(&mut self, name: LogName) -> &mut OpenLog {
        &mut self.logs[name as usize]
    }

    fn check_working(&self) -> Result<(), AuditError> {
        if self.failed { Err(AuditError::Failed { path: self.dir.clone() }) } else { Ok(()) }
    }

    /// Appends a record and returns its sequence. It survives a crash once [`AuditLogs::commit`] has returned. Personal
    /// data is sealed with its subject's key.
    pub fn append(
        &mut self,
        name: LogName,
        time_ms: u64,
        entry: RecordEntry,
        personal: Option<(Subject, &[u8])>,
    ) -> Result<u64, AuditError> {
        self.check_working()?;
        let log = &mut self.logs[name as usize];
        log.append(&self.dir, &self.vault, time_ms, entry, personal)
    }

    /// Records that the clock was set back, once. Records keep their order whatever the clock shows.
    fn check_clock(&mut self, now_ms: u64) -> Result<(), AuditError> {
        let newest = self.logs.iter().map(OpenLog::last_ms).max().unwrap_or(0);
        let by_ms = newest.saturating_sub(now_ms);
        if by_ms <= AUDIT_CLOCK_SLACK_MS {
            self.clock_is_back &= by_ms > 0;
            return Ok(());
        }
        if std::mem::replace(&mut self.clock_is_back, true) {
            return Ok(());
        }
        LogName::ALL
            .into_iter()
            .try_for_each(|name| self.append(name, now_ms, RecordEntry::ClockBack { by_ms }, None).map(drop))
    }

    /// Makes all appended records durable, with one fdatasync for all four logs. After an error no more records are
    /// accepted.
    pub fn commit(&mut self) -> Result<(), AuditError> {
        self.check_working()?;
        let result = self.try_commit();
        self.failed |= result.is_err();
        result.map_err(|source| AuditError::Io { what: "writing the audit logs in", path: self.dir.clone(), source })
    }

    fn try_commit(&mut self) -> std::io::Result<()> {
        let pieces: Vec<FilePiece<'_>> = self.logs.iter().flat_map(OpenLog::pieces).collect();
        if pieces.is_empty() {
            return Ok(());
        }
        self.journal.commit(&pieces)?;
        let grown =
            pieces.iter().map(|piece| (piece.path.to_owned(), piece.offset + piece.bytes.len() as u64)).collect();
        for log in &mut self.logs {
            log.write_pending(&self.dir)?;
        }
        self.lengths.extend(grown, self.logs.iter().flat_map(OpenLog::provisional_notes).collect());
        if self.journal.len() > AUDIT_JOURNAL_BYTES { self.sync_files() } else { Ok(()) }
    }

    /// Syncs all files, and resets the journal.
    fn sync_files(&mut self) -> std::io::Result<()> {
        for log in &mut self.logs {
            log.sync(&self.dir)?;
        }
        self.lengths.extend(Vec::new(), ProvisionalNotes::new());
        self.journal.reset(&self.dir)
    }

    /// Commits, and adds a checkpoint to every log in which one is due: after new records, or after a minute without
    /// any. The checkpoints are durable on return.
    pub fn checkpoint(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, AuditError> {
        self.check_working()?;
        self.check_clock(now_ms)?;
        if now_ms.abs_diff(self.signer_ms) >= AUDIT_KEY_MS {
            self.rotate(now_ms)?;
        }
        let mut signed = Vec::new();
        for name in LogName::ALL {
            let log = &mut self.logs[name as usize];
            if log.is_due(now_ms, AUDIT_SILENCE_MS) {
                let note = log.checkpoint(&self.dir, &self.signer, now_ms)?;
                signed.push(SignedCheckpoint { log: name, tree: log.tree(), note });
            }
        }
        self.commit()?;
        Ok(signed)
    }

    /// From now on a checkpoint replaces the one before it, and one a minute stays. The keepers of copies must know
    /// [`ProvisionalNotes`], or their last minute is unsigned.
    pub fn keep_fewer_checkpoints(&mut self) {
        self.logs.iter_mut().for_each(|log| log.replaces_notes = true);
    }

    /// Introduces a new signing key, which the old one signs, and removes the old one.
    pub fn rotate(&mut self, now_ms: u64) -> Result<(), AuditError> {
        self.check_working()?;
        let io = |source| AuditError::Io { what: "making a signing key in", path: self.dir.clone(), source };
        let epoch = self.logs[0].epoch() + 1;
        let next = signing::create(&self.dir, &self.key, epoch).map_err(io)?;
        for log in &mut self.logs {
            log.introduce_key(&self.dir, &self.vault, now_ms, (&self.signer, &next, epoch))?;
        }
        self.commit()?;
        self.signer = next;
        self.signer_ms = now_ms;
        let io = |source| AuditError::Io { what: "removing an old signing key in", path: self.dir.clone(), source };
        signing::remove_others(&self.dir, epoch).map_err(io)
    }

    /// Closes the logs in a planned stop: writes a last record and a last checkpoint, and syncs all files.
    pub fn goodbye(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, AuditError> {
        for name in LogName::ALL {
            self.append(name, now_ms, RecordEntry::Goodbye, None)?;
        }
        let signed = self.checkpoint(now_ms)?;
        let synced = self.sync_files();
        self.failed = true;
        synced.map_err(|source| AuditError::Io {
            what: "closing the audit logs in",
            path: self.dir.clone(),
            source,
        })?;
        Ok(signed)
    }

    /// Removes whole days whose last moment is `keep_days` old, after recording that in the log. Hashes stay, and the
    /// last checkpoint of each day. Returns the number of removed segments.
    pub fn expire(&mut self, now_ms: u64, keep_days: impl Fn(LogName) -> u32) -> Result<u64, AuditError> {
        let mut dropped = 0;
        for name in LogName::ALL {
            let dir = self.dir.join(name.as_str());
            let io = |source| AuditError::Io { what: "expiring records in", path: dir.clone(), source };
            let expired = super::retention::find_expired(&dir, now_ms, keep_days(name)).map_err(io)?;
            let Some(expired) = expired else { continue };
            let first = expired.kept_from.unwrap_or_else(|| self.log(name).size());
            self.append(name, now_ms, RecordEntry::Expired { first }, None)?;
            self.checkpoint(now_ms)?;
            self.sync_files().map_err(io)?;
            let open = self.log(name).open_paths().into_iter().map(|path| path.to_owned()).collect::<Vec<_>>();
            dropped += expired.remove_from(&dir, name, &open).map_err(io)?;
            self.lengths.measure(&self.dir).map_err(io)?;
        }
        Ok(dropped)
    }

    /// Returns the number of records, which is the sequence of the next one.
    pub fn size(&self, name: LogName) -> u64 {
        self.logs[name as usize].size()
    }

    pub fn origin(&self, name: LogName) -> &str {
        &self.logs[name as usize].origin
    }

    /// Returns how much of each file other nodes may copy, now and later.
    pub fn lengths(&self) -> CommittedLengths {
        self.lengths.clone()
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn vault(&self) -> &Vault {
        &self.vault
    }

    /// Returns the proof that the log's tree of `new` records, all committed, begins with the one of `old` records.
    pub fn consistency(&self, name: LogName, old: u64, new: u64) -> Result<Vec<Hash>, AuditError> {
        let log = self.dir.join(name.as_str());
        let read = HashFiles::open(&log).and_then(|files| merkle::consistency(&files, old, new));
        read.map_err(|source| AuditError::Io { what: "reading hashes in", path: log, source })
    }

    /// Returns the statements of the log's keys after an epoch, or all of them. A witness that knows that epoch needs
    /// them.
    pub fn keys_after(&self, name: LogName, epoch: Option<u64>) -> Result<Vec<String>, AuditError> {
        let log = self.dir.join(name.as_str());
        let notes = super::archive::key_notes(&super::LogDirectory::new(&log))
            .map_err(|error| AuditError::Broken { path: log, what: error.to_string() })?;
        let skip = epoch.map_or(0, |epoch| epoch as usize + 1);
        Ok(notes.iter().skip(skip).map(SignedNote::encode).collect())
    }

    /// Stores a checkpoint with the cosignatures of other nodes.
    pub fn cosigned(&mut self, name: LogName, note: &SignedNote) -> Result<(), AuditError> {
        self.check_working()?;
        self.logs[name as usize].add_cosigned(&self.dir, note)
    }

    /// Returns the epoch of a log's current signing key.
    pub fn epoch(&self, name: LogName) -> u64 {
        self.logs[name as usize].epoch()
    }

    /// Creates the proposal for a witness that knows the log up to record `from` and the keys up to `epoch`.
    pub fn proposal(
        &self,
        from: u64,
        epoch: Option<u64>,
        signed: &SignedCheckpoint,
    ) -> Result<CheckpointProposal, AuditError> {
        let log = signed.log;
        let size = signed.tree.size;
        // A witness that knows more records than there are has seen another log. It will detect that itself.
        let proof = if from == 0 || from >= size { Vec::new() } else { self.consistency(log, from, size)? };
        Ok(CheckpointProposal { note: signed.note.encode(), keys: self.keys_after(log, epoch)?, from, proof })
    }

    /// Cosigns another node's checkpoint if it extends the last one that was seen. Returns the signature line, the
    /// log's size and the key.
    pub fn cosign(
        &mut self,
        origin: &str,
        proposal: &CheckpointProposal,
        now_ms: u64,
    ) -> Result<(String, u64, PublicKey), CosignRefusal> {
        let checkpoint = self.witness.accept(origin, proposal)?;
        let note = SignedNote::parse(proposal.note.as_bytes()).map_err(|_| CosignRefusal::Form)?;
        // Not synced: an older state is still valid.
        if let Err(error) = self.save_witness() {
            tracing::warn!(%error, "cannot store the cosigned checkpoints: a restart loses them");
        }
        let line = self.witness_signer.cosign(&self.witness_name, &note, now_ms / 1_000);
        Ok((line, checkpoint.tree.size, self.witness_signer.public()))
    }

    /// Not synced, because logins wait for this thread, and the metadata shard stores the checkpoints too.
    fn save_witness(&self) -> std::io::Result<()> {
        let bytes = codec::encode(Kind::Security, &self.witness).map_err(std::io::Error::other)?;
        let next = self.dir.join("witnessed.next");
        fs::write(&next, bytes)?;
        fs::rename(next, self.dir.join(WITNESSED))
    }

    /// True if the checkpoint's own signature is valid, and it has valid cosignatures of these witnesses and no others.
    pub fn is_cosigned(&self, name: LogName, note: &SignedNote, witnesses: &[Verifier]) -> bool {
        let log = Verifier::of_log(self.origin(name), self.signer.public());
        note.verify(&log, witnesses).is_ok_and(|seen| !seen.is_empty())
    }
}

/// The file in a node's audit directory with the public key of its cosignatures.
pub const WITNESS_KEY: &str = "witness.pub";
const WITNESSED: &str = "witnessed";

/// Reads the other nodes' checkpoints that a node has cosigned from its audit directory.
pub fn witnessed(dir: &Path) -> std::io::Result<Witness> {
    match fs::read(dir.join(WITNESSED)) {
        // A power cut can leave the file without content, because it is not synced.
        Ok(bytes) if bytes.iter().all(|byte| *byte == 0) => Ok(Witness::default()),
        Ok(bytes) => codec::decode(Kind::Security, &bytes).map_err(std::io::Error::other),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Witness::default()),
        Err(error) => Err(error),
    }
}
