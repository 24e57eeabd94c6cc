//! Reads a log once: records, hashes, keys and checkpoints in parallel.

use std::io::{BufReader, Read};

use super::checkpoints::{self, CheckpointOrder, CheckpointStream, PlacedCheckpoint};
use super::report::{AuditReport, AuditTrust, Fault, Finding, finding, unreadable};
use crate::audit::archive::{self, LogArchive, Segment};
use crate::audit::files::{HASH, HEIGHTS, hashes_name};
use crate::audit::merkle::{Frontier, Hash};
use crate::audit::note::SignedNote;
use crate::audit::record::{AuditRecord, Before, RecordEntry};
use crate::audit::statement::{KeyStatement, LogCheckpoint};
use crate::limits::AUDIT_SILENCE_MS;

/// A file of hashes that is read in order.
struct Hashes<'a> {
    name: String,
    reader: Option<BufReader<Box<dyn Read + 'a>>>,
}

impl<'a> Hashes<'a> {
    fn open(log: &'a dyn LogArchive, names: &[String], height: u8) -> Result<Self, Finding> {
        let name = hashes_name(height);
        let reader = match names.contains(&name) {
            false => None,
            true => Some(log.open(&name).map_err(|error| unreadable(&name, 0, &error.into()))?),
        };
        Ok(Self { name, reader: reader.map(|reader| BufReader::with_capacity(archive::BUFFER, reader)) })
    }

    /// Returns the next hash, or none at the end of the file.
    fn next(&mut self, leaf: u64) -> Result<Option<Hash>, Finding> {
        let Some(reader) = &mut self.reader else { return Ok(None) };
        let mut hash = [0; HASH as usize];
        let filled =
            archive::read_full(reader, &mut hash).map_err(|error| unreadable(&self.name, leaf, &error.into()))?;
        match filled {
            0 => Ok(None),
            32 => Ok(Some(hash)),
            _ => Err(finding(
                &self.name,
                leaf,
                Fault::Unreadable { why: "it is truncated in the middle of a hash".to_owned() },
            )),
        }
    }
}

pub(super) struct AuditWalk<'a> {
    log: &'a dyn LogArchive,
    trust: &'a AuditTrust,
    names: Vec<String>,
    keys: Vec<(SignedNote, KeyStatement)>,
    /// The next key to be introduced. The one before it is the current key.
    next_key: usize,
    notes: CheckpointStream<'a>,
    cosigned: CheckpointStream<'a>,
    seen: Vec<LogCheckpoint>,
    hashes: Vec<Hashes<'a>>,
    tree: Frontier,
    order: CheckpointOrder,
    /// Records below this have expired.
    kept_from: u64,
    /// The first record that does not match its hash. The next checkpoint shows which of the two is wrong.
    first_mismatch: Option<u64>,
    /// Leaves that a valid checkpoint covers.
    verified: u64,
    last: Option<RecordEntry>,
    declared_expired: u64,
    opened_since_checkpoint: bool,
    report: AuditReport,
}

impl<'a> AuditWalk<'a> {
    pub(super) fn new(log: &'a dyn LogArchive, origin: Option<&str>, trust: &'a AuditTrust) -> Result<Self, Finding> {
        let names = log.names().map_err(|error| unreadable("", 0, &error.into()))?;
        check_file_names(&names)?;
        let keys = read_keys(log, origin, trust)?;
        let origin = keys.first().map(|(_, key)| key.origin.clone()).unwrap_or_default();
        let seen = trusted_checkpoints(&keys, trust)?;
        let open = |height: &u8| Hashes::open(log, &names, *height);
        let hashes = HEIGHTS.iter().map(open).collect::<Result<Vec<_>, _>>()?;
        let notes = CheckpointStream::new(log, &names, archive::NOTES);
        let cosigned = CheckpointStream::new(log, &names, archive::COSIGNED);
        let anchored = trust.first_key.is_some();
        let report = AuditReport { origin, anchored, keys: keys.len() as u64, ..AuditReport::default() };
        Ok(Self {
            log,
            trust,
            names,
            keys,
            next_key: 0,
            notes,
            cosigned,
            seen,
            hashes,
            tree: Frontier::default(),
            order: CheckpointOrder::default(),
            kept_from: 0,
            first_mismatch: None,
            verified: 0,
            last: None,
            declared_expired: 0,
            opened_since_checkpoint: false,
            report,
        })
    }

    pub(super) fn run(mut self) -> Result<AuditReport, Finding> {
        let segments: Vec<String> = archive::of_kind(&self.names, archive::SEGMENT).map(str::to_owned).collect();
        self.read_expired(segments.first().map(String::as_str))?;
        for segment in &segments {
            self.check_segment(segment)?;
        }
        self.check_signed("")?;
        self.end(segments.last().map_or("", String::as_str))
    }

    fn size(&self) -> u64 {
        self.tree.size()
    }

    /// Reads the hashes of expired records.
    fn read_expired(&mut self, oldest: Option<&str>) -> Result<(), Finding> {
        let Some(oldest) = oldest else { return Ok(()) };
        let segment = Segment::open(self.log, oldest).map_err(|error| unreadable(oldest, 0, &error))?;
        self.kept_from = segment.first();
        self.report.expired = self.kept_from;
        while self.size() < self.kept_from {
            self.check_signed(oldest)?;
            let leaf = self.hashes[0].next(self.tree.size())?;
            let missing = Fault::Missing { end: self.kept_from };
            self.append_leaf(leaf.ok_or_else(|| finding(oldest, self.tree.size(), missing))?)?;
        }
        Ok(())
    }

    fn check_segment(&mut self, name: &str) -> Result<(), Finding> {
        let mut segment = Segment::open(self.log, name).map_err(|error| unreadable(name, self.size(), &error))?;
        if segment.first() != self.size() {
            let end = segment.first();
            let fault = if end > self.size() { Fault::Missing { end } } else { Fault::Twice };
            return Err(finding(name, self.size().min(end), fault));
        }
        let mut records = 0u64;
        while let Some(read) = segment.read().map_err(|error| unreadable(name, self.size(), &error))? {
            self.check_signed(name)?;
            self.check_record(name, &read.record)?;
            let index = self.size();
            if self.hashes[0].next(index)? != Some(read.leaf) {
                self.first_mismatch.get_or_insert(index);
            }
            self.append_leaf(read.leaf)?;
            records += 1;
        }
        if records == 0 {
            return Err(finding(name, self.size(), Fault::Rule { why: "the segment is empty".to_owned() }));
        }
        Ok(())
    }

    /// Appends a leaf, and checks the stored hashes of larger subtrees.
    fn append_leaf(&mut self, leaf: Hash) -> Result<(), Finding> {
        let hashes = &mut self.hashes;
        let index = self.tree.size();
        let mut result = Ok(());
        self.tree.append(leaf, |height, hash| {
            let Some(at) = HEIGHTS.iter().position(|kept| *kept == height) else { return };
            match hashes[at].next(index) {
                Ok(Some(kept)) if kept == *hash => {}
                // After a changed record this is only a consequence. The next checkpoint decides.
                Ok(_) if result.is_ok() => {
                    result = Err(finding(&hashes[at].name, index >> height << height, Fault::OtherHash))
                }
                Ok(_) => {}
                Err(error) => result = Err(error),
            }
        });
        if self.first_mismatch.is_some() { Ok(()) } else { result }
    }

    /// Checks a record against those before it.
    fn check_record(&mut self, file: &str, record: &AuditRecord) -> Result<(), Finding> {
        let index = self.size();
        let wrong = |fault| Err(finding(file, index, fault));
        if record.sequence != index {
            return wrong(Fault::Sequence { found: record.sequence });
        }
        let time_ms = record.time_ms;
        let before_ms = self.report.last_ms;
        if time_ms < before_ms {
            return wrong(Fault::Time { time_ms, before_ms });
        }
        if archive::day_of(file, archive::SEGMENT) != Some(crate::audit::Day::of(time_ms)) {
            return wrong(Fault::Rule { why: "the record and its segment have different days".to_owned() });
        }
        if let Err(why) = self.check_entry(record) {
            return wrong(Fault::Rule { why: why.to_owned() });
        }
        if self.report.first_ms == 0 {
            self.report.first_ms = time_ms;
        }
        self.report.last_ms = time_ms;
        self.last = Some(record.entry.clone());
        Ok(())
    }

    fn check_entry(&mut self, record: &AuditRecord) -> Result<(), &'static str> {
        let opened = matches!(record.entry, RecordEntry::Opened { .. });
        if self.last == Some(RecordEntry::Goodbye) && !opened {
            return Err("a record follows the log's closing record, without a reopening");
        }
        let introduced = self.keys.get(self.next_key.wrapping_sub(1)).map(|(note, key)| (note, key.tree.size));
        let is_key = introduced.filter(|(_, size)| *size == record.sequence);
        match (&record.entry, is_key) {
            (RecordEntry::Key(bytes), Some((note, _))) if *bytes == note.encode().as_bytes() => {}
            (RecordEntry::Key(_), _) => {
                return Err("the record introduces a key that the key file does not have at this position");
            }
            (_, Some(_)) => {
                return Err("the key file has a key at this position, but the record does not introduce it");
            }
            _ => {}
        }
        match &record.entry {
            RecordEntry::Opened { before, .. } => {
                let expected = match &self.last {
                    Some(RecordEntry::Goodbye) => Some(Before::Goodbye),
                    None if self.kept_from > 0 => None,
                    Some(RecordEntry::Key(_)) if record.sequence == 1 => Some(Before::Nothing),
                    _ => Some(Before::Crash),
                };
                if expected.is_some_and(|expected| expected != *before) {
                    return Err("the log's opening record does not match the record before it");
                }
                self.report.opened(*before);
                self.opened_since_checkpoint = true;
            }
            RecordEntry::Gap { count, .. } => {
                self.report.gaps += 1;
                self.report.missed = self.report.missed.saturating_add(*count);
            }
            RecordEntry::Expired { first } => self.declared_expired = self.declared_expired.max(*first),
            RecordEntry::ClockBack { .. } => self.report.clock_set_back += 1,
            RecordEntry::Event(_) | RecordEntry::Key(_) | RecordEntry::Goodbye => {}
        }
        Ok(())
    }

    /// Checks everything that was signed for a tree of the current size.
    fn check_signed(&mut self, file: &str) -> Result<(), Finding> {
        let size = self.size();
        let key_due = self.keys.get(self.next_key).is_some_and(|(_, key)| key.tree.size <= size);
        let seen_due = self.seen.last().is_some_and(|seen| seen.tree.size <= size);
        if !key_due && !seen_due && !self.notes.is_due(size) && !self.cosigned.is_due(size) {
            return Ok(());
        }
        let root = self.tree.root();
        while let Some(at) = self.notes.next_up_to(size) {
            let at = at.map_err(|error| Finding { leaf: self.verified, ..error })?;
            self.check_checkpoint(&at, &root, file)?;
        }
        while let Some(at) = self.cosigned.next_up_to(size) {
            let at = at.map_err(|error| Finding { leaf: self.verified, ..error })?;
            self.check_signature(&at, &root, file, Some(&self.trust.witnesses))?;
            self.report.cosigned += 1;
        }
        while let Some(seen) = self.seen.pop_if(|seen| seen.tree.size <= size) {
            if !checkpoints::matches_tree(&seen, &root) {
                return Err(finding(file, self.verified, Fault::Fork { size }));
            }
        }
        if key_due {
            let (_, key) = &self.keys[self.next_key];
            if key.tree.size != size || key.tree.root != root {
                return Err(self.mismatch(file, size));
            }
            self.next_key += 1;
        }
        Ok(())
    }

    fn check_checkpoint(&mut self, at: &PlacedCheckpoint, root: &Hash, file: &str) -> Result<(), Finding> {
        let before_ms = self.order.last_ms;
        let wrong = |why| finding(&at.file, self.verified, Fault::Checkpoint { number: at.checkpoint.number, why });
        // A copy has no checkpoints of expired days, so its first one may have any number.
        let follows_expiry = self.trust.is_copy && self.kept_from > 0 && self.report.checkpoints == 0;
        self.order.check(&at.checkpoint, if follows_expiry { u64::MAX } else { self.kept_from }).map_err(wrong)?;
        self.check_signature(at, root, file, None)?;
        if at.checkpoint.time_ms < self.report.last_ms {
            let why = "its time is earlier than that of a record in it".to_owned();
            return Err(finding(&at.file, self.verified, Fault::Checkpoint { number: at.checkpoint.number, why }));
        }
        if self.report.checkpoints > 0
            && !std::mem::take(&mut self.opened_since_checkpoint)
            && self.size() > self.kept_from
        {
            let silence_ms = at.checkpoint.time_ms - before_ms;
            self.report.longest_silence_ms = self.report.longest_silence_ms.max(silence_ms);
        }
        self.report.checkpoints += 1;
        self.verified = self.size();
        Ok(())
    }

    /// Verifies that the checkpoint is signed with the current key and belongs to this tree.
    fn check_signature(
        &self,
        at: &PlacedCheckpoint,
        root: &Hash,
        file: &str,
        witnesses: Option<&[crate::audit::Verifier]>,
    ) -> Result<(), Finding> {
        let number = at.checkpoint.number;
        let wrong = |why| finding(&at.file, self.verified, Fault::Checkpoint { number, why });
        let key = self.next_key.checked_sub(1).and_then(|key| self.keys.get(key));
        let (_, key) = key.ok_or_else(|| wrong("no key has been introduced yet".to_owned()))?;
        checkpoints::check_key(at, key, witnesses).map_err(wrong)?;
        if at.checkpoint.tree.size != self.size() {
            return Err(wrong("it is in the wrong position".to_owned()));
        }
        match (checkpoints::matches_tree(&at.checkpoint, root), self.first_mismatch) {
            (true, None) => Ok(()),
            // The records match the checkpoint, so the hash is wrong.
            (true, Some(leaf)) => Err(finding(&hashes_name(0), leaf, Fault::OtherHash)),
            (false, _) => Err(self.mismatch(file, self.size())),
        }
    }

    fn mismatch(&self, file: &str, end: u64) -> Finding {
        match self.first_mismatch {
            Some(leaf) => finding(file, leaf, Fault::Changed),
            None => finding(file, self.verified, Fault::ChangedBefore { end }),
        }
    }

    /// Checks that the log contains everything that was signed, and nothing else.
    fn end(mut self, file: &str) -> Result<AuditReport, Finding> {
        let size = self.size();
        let wrong = |fault| Err(finding(file, size, fault));
        if let Some(at) = self.notes.next().or_else(|| self.cosigned.next()) {
            let at = at.map_err(|error| Finding { leaf: self.verified, ..error })?;
            return wrong(Fault::Truncated { size: at.checkpoint.tree.size });
        }
        if let Some((_, key)) = self.keys.get(self.next_key) {
            return wrong(Fault::Truncated { size: key.tree.size });
        }
        if let Some(seen) = self.seen.pop() {
            return wrong(Fault::RolledBack { size: seen.tree.size });
        }
        if let Some(leaf) = self.first_mismatch {
            return Err(finding(file, leaf, Fault::Changed));
        }
        for hashes in &mut self.hashes {
            if hashes.next(size)?.is_some() {
                return Err(finding(&hashes.name, size, Fault::OtherHash));
            }
        }
        if self.declared_expired < self.kept_from && !self.trust.is_copy {
            let oldest = archive::of_kind(&self.names, archive::SEGMENT).next().unwrap_or(file);
            return Err(finding(oldest, 0, Fault::Missing { end: self.kept_from }));
        }
        self.report.unsigned = size - self.verified;
        if self.report.unsigned > 0 && (self.trust.complete || self.verified == 0) {
            return Err(finding(file, self.verified, Fault::Unsigned));
        }
        self.report.records = size;
        self.report.stopped = self.last == Some(RecordEntry::Goodbye);
        self.report.longest_silence_ms = match self.report.longest_silence_ms {
            within if within <= AUDIT_SILENCE_MS * 2 => 0,
            silence => silence,
        };
        self.report.root = crate::hex(&self.tree.root());
        Ok(self.report)
    }
}

fn check_file_names(names: &[String]) -> Result<(), Finding> {
    let known = |name: &String| {
        let by_day = [archive::SEGMENT, archive::NOTES, archive::COSIGNED];
        by_day.iter().any(|end| archive::day_of(name, end).is_some())
            || name == archive::KEYS
            || HEIGHTS.iter().any(|height| *name == hashes_name(*height))
    };
    match names.iter().find(|name| !known(name)) {
        Some(strange) => Err(finding(strange, 0, Fault::StrangeFile)),
        None => Ok(()),
    }
}

fn read_keys(
    log: &dyn LogArchive,
    origin: Option<&str>,
    trust: &AuditTrust,
) -> Result<Vec<(SignedNote, KeyStatement)>, Finding> {
    let wrong = |why: String| finding(archive::KEYS, 0, Fault::Key { why });
    let notes = archive::key_notes(log).map_err(|error| wrong(error.to_string()))?;
    let own = notes.first().and_then(|note| KeyStatement::decode(&note.text)).map(|key| key.origin);
    let origin = origin.map(str::to_owned).or(own).ok_or_else(|| wrong("there is no key".to_owned()))?;
    let mut keys: Vec<(SignedNote, KeyStatement)> = Vec::new();
    for note in notes {
        let before = keys.last().map(|(_, key)| key);
        let key = archive::next_key(&note, &origin, before).map_err(|error| wrong(error.to_string()))?;
        keys.push((note, key));
    }
    match (keys.first(), trust.first_key) {
        (None, _) => Err(wrong("there is no key".to_owned())),
        (Some((_, first)), Some(given)) if first.public != given => Err(finding(archive::KEYS, 0, Fault::OtherKey)),
        _ => Ok(keys),
    }
}

/// Returns the trusted checkpoints of this log, largest first. Each must be signed with one of its keys.
fn trusted_checkpoints(keys: &[(SignedNote, KeyStatement)], trust: &AuditTrust) -> Result<Vec<LogCheckpoint>, Finding> {
    let mut seen = Vec::new();
    for note in &trust.seen {
        let Some(checkpoint) = LogCheckpoint::decode(&note.text) else { continue };
        if keys.first().is_none_or(|(_, key)| key.origin != checkpoint.origin) {
            continue;
        }
        let epoch = checkpoint.epoch;
        let size = checkpoint.tree.size;
        // If the log lacks the signing key, it was set back. If it has another key with that number, it was forked.
        let fault = match keys.get(usize::try_from(epoch).unwrap_or(usize::MAX)) {
            None => Some(Fault::RolledBack { size }),
            Some((_, key)) => {
                let log = crate::audit::Verifier::of_log(&key.origin, key.public);
                note.verify_log(&log).is_err().then_some(Fault::Fork { size })
            }
        };
        if let Some(fault) = fault {
            return Err(finding("", size, fault));
        }
        seen.push(checkpoint);
    }
    seen.sort_by_key(|checkpoint| std::cmp::Reverse(checkpoint.tree.size));
    Ok(seen)
}
