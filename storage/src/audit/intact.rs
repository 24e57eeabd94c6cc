//! Reads records for answers. A record that does not match its stored hash is left out, and its period is noted.
//!
//! This finds damage. Only [`super::verify`] finds a record that was changed together with its hash.

use std::io::{BufReader, Read};

use super::archive::{self, ArchiveError, LogDirectory, Segment};
use super::day::Day;
use super::files::{HASH, hashes_name};
use super::merkle::Hash;
use super::record::AuditRecord;

/// The periods of the records that were left out, each with its first and last Unix millisecond.
#[derive(Debug, Default)]
pub struct LogDamage(pub(super) Vec<(u64, u64)>);

impl LogDamage {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Forgets damage outside the period of a question.
    pub fn keep_within(&mut self, since_ms: u64, until_ms: u64) {
        self.0.retain(|(first_ms, last_ms)| *first_ms <= until_ms && *last_ms >= since_ms);
    }
}

/// The intact records of one day, oldest first.
pub struct IntactRecords<'a> {
    log: &'a LogDirectory,
    day: Day,
    /// `None` after the end.
    files: Option<DayFiles<'a>>,
    /// The time of the last intact record. That of a damaged one cannot be trusted.
    last_ms: u64,
    damage: &'a mut LogDamage,
}

struct DayFiles<'a> {
    segment: Segment<'a>,
    hashes: BufReader<Box<dyn Read + 'a>>,
}

impl<'a> DayFiles<'a> {
    fn open(log: &'a LogDirectory, day: Day) -> Result<Self, ArchiveError> {
        let segment = Segment::open(log, &archive::segment_name(day))?;
        let hashes = log.open_at(&hashes_name(0), segment.first().saturating_mul(HASH))?;
        Ok(Self { segment, hashes: BufReader::new(hashes) })
    }

    fn next_hash(&mut self) -> Option<Hash> {
        let mut hash = [0; HASH as usize];
        self.hashes.read_exact(&mut hash).ok()?;
        Some(hash)
    }
}

fn end_ms(day: Day) -> u64 {
    Day(day.0 + 1).start_ms() - 1
}

impl<'a> IntactRecords<'a> {
    pub fn of_day(log: &'a LogDirectory, day: Day, damage: &'a mut LogDamage) -> Self {
        let files = DayFiles::open(log, day).ok();
        if files.is_none() {
            damage.0.push((day.start_ms(), end_ms(day)));
        }
        Self { log, day, files, last_ms: day.start_ms(), damage }
    }

    /// Returns until when records are lacking behind the end of the segment, if any are.
    fn lacking_until(&self, mut files: DayFiles<'_>) -> Option<u64> {
        // Without a further hash there was no further record.
        files.next_hash()?;
        let later = archive::segments(self.log).unwrap_or_default().into_iter().find(|(day, _)| *day > self.day);
        let Some((day, name)) = later else { return Some(end_ms(self.day)) };
        // A segment that cannot be opened is damage of its own day.
        let first = Segment::open(self.log, &name).ok()?.first();
        (first != files.segment.next_sequence()).then(|| day.start_ms() - 1)
    }
}

impl Iterator for IntactRecords<'_> {
    type Item = AuditRecord;

    fn next(&mut self) -> Option<AuditRecord> {
        let mut files = self.files.take()?;
        let mut has_skipped = false;
        let until_ms = loop {
            let read = match files.segment.read() {
                Ok(Some(read)) => read,
                Ok(None) => break self.lacking_until(files).or(has_skipped.then_some(end_ms(self.day))),
                // The start of the next record is unknown.
                Err(_) => break Some(end_ms(self.day)),
            };
            if files.next_hash() == Some(read.leaf) {
                self.damage.0.extend(has_skipped.then_some((self.last_ms, read.record.time_ms)));
                self.last_ms = read.record.time_ms;
                self.files = Some(files);
                return Some(read.record);
            }
            has_skipped = true;
        };
        if let Some(until_ms) = until_ms {
            self.damage.0.push((self.last_ms, until_ms));
        }
        None
    }
}
