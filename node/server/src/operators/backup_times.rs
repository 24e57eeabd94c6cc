//! The times of backups, in a file, so that monitoring has them after a restart too: of each shard's last complete copy, and
//! of each part that a restore needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chat::ids::ShardId;
use node_control::backups::BackupPart;
use parking_lot::Mutex;

/// The file in the node's data directory. Each line has a shard's number or a part's name, and Unix milliseconds.
const FILE: &str = "backups";

/// Unix milliseconds of each copy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LastCopies {
    pub(crate) shards: BTreeMap<ShardId, u64>,
    pub(crate) parts: BTreeMap<BackupPart, u64>,
}

#[derive(Clone)]
pub(crate) struct BackupTimes {
    file: PathBuf,
    times: Arc<Mutex<LastCopies>>,
}

impl BackupTimes {
    /// Unreadable lines count as no backup, which monitoring reports.
    pub(crate) fn open(data_dir: &Path) -> Self {
        let file = data_dir.join(FILE);
        let times = fs::read_to_string(&file).map(|text| parse(&text)).unwrap_or_default();
        Self { file, times: Arc::new(Mutex::new(times)) }
    }

    pub(crate) fn add(&self, shard: ShardId, unix_ms: u64) {
        self.update(|times| _ = times.shards.insert(shard, unix_ms));
    }

    pub(crate) fn add_parts(&self, parts: &BTreeSet<BackupPart>, unix_ms: u64) {
        self.update(|times| times.parts.extend(parts.iter().map(|part| (*part, unix_ms))));
    }

    /// If no copy has ever succeeded, its time is zero. Without a time, monitoring would not know that one is wanted.
    pub(crate) fn add_failed_copy(&self) {
        self.update(|times| _ = times.parts.entry(BackupPart::Elsewhere).or_insert(0));
    }

    fn update(&self, change: impl FnOnce(&mut LastCopies)) {
        let mut times = self.times.lock();
        change(&mut times);
        if let Err(error) = storage::place::replace(&self.file, render(&times).as_bytes()) {
            tracing::warn!(%error, "cannot save the time of a backup: it is lost at the next start");
        }
    }

    pub(crate) fn all(&self) -> LastCopies {
        self.times.lock().clone()
    }
}

fn render(times: &LastCopies) -> String {
    let shards = times.shards.iter().map(|(shard, ms)| format!("{} {ms}\n", shard.0));
    let parts = times.parts.iter().map(|(part, ms)| format!("{} {ms}\n", part.name()));
    shards.chain(parts).collect()
}

fn parse(text: &str) -> LastCopies {
    let mut times = LastCopies::default();
    for (name, ms) in text.lines().filter_map(|line| line.split_once(' ')) {
        let Ok(ms) = ms.parse() else { continue };
        if let Ok(shard) = name.parse() {
            times.shards.insert(ShardId(shard), ms);
        } else if let Some(part) = BackupPart::named(name) {
            times.parts.insert(part, ms);
        }
    }
    times
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_there_after_a_restart_and_a_broken_file_is_none() {
        let dir = tempfile::tempdir().unwrap();
        let times = BackupTimes::open(dir.path());
        assert_eq!(times.all(), LastCopies::default());
        times.add(ShardId(2), 1_700_000_000_000);
        times.add(ShardId(0), 7);
        times.add(ShardId(0), 8);
        times.add_parts(&[BackupPart::Keys, BackupPart::Files].into(), 9);
        let found = BackupTimes::open(dir.path()).all();
        assert_eq!(found.shards, [(ShardId(0), 8), (ShardId(2), 1_700_000_000_000)].into());
        assert_eq!(found.parts, [(BackupPart::Files, 9), (BackupPart::Keys, 9)].into());
        fs::write(dir.path().join(FILE), "\u{1}\nx 1\n3 4\n").unwrap();
        assert_eq!(BackupTimes::open(dir.path()).all().shards, [(ShardId(3), 4)].into());
    }

    #[test]
    fn a_failed_copy_has_the_time_of_the_last_good_one_or_zero() {
        let dir = tempfile::tempdir().unwrap();
        let times = BackupTimes::open(dir.path());
        times.add_failed_copy();
        assert_eq!(times.all().parts, [(BackupPart::Elsewhere, 0)].into());
        times.add_parts(&[BackupPart::Elsewhere].into(), 9);
        times.add_failed_copy();
        assert_eq!(times.all().parts, [(BackupPart::Elsewhere, 9)].into());
    }

    #[test]
    fn a_mangled_file_gives_times_that_are_written_and_read_alike() {
        crate::mangled::each_text(&["0 1798761599000\n16 7\nfiles 9\n"], |text| {
            let times = parse(text);
            assert_eq!(parse(&render(&times)), times);
            render(&times).lines().count() == text.lines().count()
        });
    }
}
