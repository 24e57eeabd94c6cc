//! Checks that a backup is complete.

use std::collections::BTreeMap;

use chat::ids::ShardId;

use super::error::{BackupError, FileDamage};
use super::gaps::{BackupGap, FoundMessage};
use super::read::Backup;

/// The result of verifying a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VerifiedBackup {
    /// Damaged files, at most one of each shard. The rest of such a shard is not checked.
    pub damages: Vec<FileDamage>,
    /// Messages without their log records, by shard, in the order of the log.
    pub gaps: BTreeMap<ShardId, Vec<BackupGap>>,
    /// The number of messages and edits with a log record.
    pub messages: u64,
    /// The number of messages with a file. Files are copied separately from backups.
    pub with_files: u64,
}

impl Backup {
    /// Opens and counts everything, and looks up the log record of every message to which a shard's state refers.
    pub fn verify(&self) -> Result<VerifiedBackup, BackupError> {
        self.verify_with(|_, _| {})
    }

    /// As [`Self::verify`], and passes on each message with its shard.
    pub fn verify_with(&self, mut take: impl FnMut(ShardId, &FoundMessage<'_>)) -> Result<VerifiedBackup, BackupError> {
        self.cluster_key()?;
        let mut verified = VerifiedBackup::default();
        for shard in (0..=self.manifest().shards).map(ShardId) {
            let count = |found: FoundMessage<'_>| {
                verified.messages += 1;
                verified.with_files += u64::from(found.has_file());
                take(shard, &found);
                true
            };
            match self.follow(shard, count) {
                Ok(gaps) if gaps.is_empty() => {}
                Ok(gaps) => drop(verified.gaps.insert(shard, gaps)),
                Err(BackupError::Damaged(damage)) => verified.damages.push(damage),
                Err(error) => return Err(error),
            }
        }
        match self.read_audit_logs(|_| Ok(())) {
            Err(BackupError::Damaged(damage)) => verified.damages.push(damage),
            other => other?,
        }
        Ok(verified)
    }
}
