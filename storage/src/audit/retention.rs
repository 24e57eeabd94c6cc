//! Removes expired days. Their hashes stay, which prove that the remaining records follow the removed ones.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use super::LogName;
use super::archive::{self, ArchiveError, LogArchive, LogDirectory, Segment};
use super::day::Day;

/// The expired part of a log.
pub(super) struct ExpiredPart {
    before: Day,
    segments: Vec<String>,
    /// The first record that stays, or none if all of them are removed.
    pub(super) kept_from: Option<u64>,
}

fn io_error(error: ArchiveError) -> io::Error {
    match error {
        ArchiveError::Io(error) => error,
        other => io::Error::new(io::ErrorKind::InvalidData, other.to_string()),
    }
}

/// Returns the expired segments, or none if there are none.
pub(super) fn find_expired(log: &Path, now_ms: u64, keep_days: u32) -> io::Result<Option<ExpiredPart>> {
    let before = Day(Day::of(now_ms).0.saturating_sub(keep_days));
    let directory = LogDirectory::new(log);
    let names = directory.names()?;
    let is_over = |name: &&str| archive::day_of(name, archive::SEGMENT).is_some_and(|day| day < before);
    let (segments, kept): (Vec<&str>, Vec<&str>) = archive::of_kind(&names, archive::SEGMENT).partition(is_over);
    if segments.is_empty() {
        return Ok(None);
    }
    let first = kept.first().map(|name| Segment::open(&directory, name).map(|segment| segment.first()));
    let kept_from = first.transpose().map_err(io_error)?;
    let segments = segments.into_iter().map(str::to_owned).collect();
    Ok(Some(ExpiredPart { before, segments, kept_from }))
}

impl ExpiredPart {
    /// Removes the segments, and all notes of their days except the last one of each day. Open files stay.
    pub(super) fn remove_from(&self, log: &Path, name: LogName, open: &[String]) -> io::Result<u64> {
        let is_open = |file: &str| open.iter().any(|path| *path == format!("{}/{file}", name.as_str()));
        let mut dropped = 0;
        for segment in self.segments.iter().filter(|segment| !is_open(segment)) {
            fs::remove_file(log.join(segment))?;
            dropped += 1;
        }
        let directory = LogDirectory::new(log);
        let names = directory.names()?;
        for end in [archive::NOTES, archive::COSIGNED] {
            let of_day = |name: &&str| archive::day_of(name, end).is_some_and(|day| day < self.before);
            for notes in archive::of_kind(&names, end).filter(of_day).filter(|notes| !is_open(notes)) {
                keep_last(log, &directory, notes)?;
            }
        }
        File::open(log)?.sync_all()?;
        Ok(dropped)
    }
}

fn keep_last(log: &Path, directory: &LogDirectory, name: &str) -> io::Result<()> {
    let mut last = None;
    let mut count = 0u64;
    for note in archive::notes(directory, name)? {
        last = Some(note.map_err(io_error)?);
        count += 1;
    }
    let Some(last) = last.filter(|_| count > 1) else { return Ok(()) };
    // The directory is not synced, because the longer file is just as valid.
    // Written beside the log's directory, which contains nothing but the log's files.
    let next = log.with_extension("thinned");
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).open(&next)?;
    file.write_all(archive::note_bytes(&last).as_bytes())?;
    file.sync_all()?;
    fs::rename(next, log.join(name))
}
