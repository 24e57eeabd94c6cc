//! Repairs the data directory of a stopped node: from a backup as far as that has the same data, and otherwise by giving
//! up what is damaged (ADR 158).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::iter::empty;
use std::path::{Path, PathBuf};

use chat::ids::{NodeId, ShardId};
use cluster::{LostEvents, StoppedShard};
use node_control::losses::{AcceptedLosses, MissingFiles};
use security::journal::SecurityOpenError;
use storage::audit::AuditOptions;
use storage::audit::copies::{LogCopies, LogSource};
use storage::backup::{Backup, BackupError};
use storage::{Change, ClusterKey, Damage, DamagedSegment, Engine, MendedSegment, StorageError, Texts};
use uuid::Uuid;

use super::check::CheckedBackup;
use super::stored_files::FileDirectory;

/// Bytes that one step of the check reads.
const SCRUB_BYTES: u64 = 16 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RepairError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(transparent)]
    Logs(#[from] SecurityOpenError),
    #[error("cannot write in the data directory")]
    Disk(#[from] io::Error),
}

/// The outcome for all shards.
#[derive(Debug, Default)]
pub(crate) struct RepairReport {
    pub(crate) repaired_records: usize,
    pub(crate) repaired_segments: usize,
    pub(crate) repaired_files: usize,
    /// The following is lost, or would be lost if that were accepted.
    pub(crate) lost_records: usize,
    /// Those of them that were not applied yet.
    pub(crate) unapplied_records: usize,
    /// With the times between which their changes were stored there.
    pub(crate) lost_segments: Vec<(PathBuf, (u64, u64))>,
    pub(crate) lost_events: BTreeMap<ShardId, Vec<LostEvents>>,
    pub(crate) lost_files: BTreeSet<Uuid>,
    /// The reason why the node cannot go on with its audit logs, and their directory.
    pub(crate) lost_logs: Option<(String, PathBuf)>,
    /// Shards with damage that the running node takes from the other replicas.
    pub(crate) left_to_peers: Vec<ShardId>,
    /// Damage that only a restore ends.
    pub(crate) beyond_repair: Vec<String>,
}

impl RepairReport {
    pub(crate) fn has_loss(&self) -> bool {
        self.lost_records > 0
            || !self.lost_segments.is_empty()
            || !self.lost_files.is_empty()
            || self.lost_logs.is_some()
    }
}

/// The damage of one shard.
#[derive(Default)]
struct ShardDamage {
    records: BTreeSet<u64>,
    segments: BTreeSet<u128>,
    other: Option<StorageError>,
}

pub(crate) struct NodeRepair<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) node: NodeId,
    pub(crate) shards: u16,
    pub(crate) data_dir: &'a Path,
    pub(crate) cluster_key: &'a ClusterKey,
    pub(crate) texts: &'a Texts,
    /// It is of the same cluster.
    pub(crate) backup: Option<&'a CheckedBackup>,
    /// The time at which the operator has accepted all losses, for the audit log.
    pub(crate) accepted_ms: Option<u64>,
    /// Shows events before they are given up. After an interruption, no later run could name them.
    pub(crate) announce: &'a dyn Fn(&LossesOfShards),
}

type LossesOfShards = BTreeMap<ShardId, Vec<LostEvents>>;

impl NodeRepair<'_> {
    /// Reads all of the node's data. Blocks. After an interruption, it can be run again.
    pub(crate) fn run(&self, logs: AuditOptions) -> Result<RepairReport, RepairError> {
        let mut report = RepairReport::default();
        for shard in (0..=self.shards).map(ShardId) {
            match self.repair_shard(shard, &mut report) {
                Err(RepairError::Storage(error)) if error.damage().is_some() => {
                    report.beyond_repair.push(error.to_string())
                }
                result => result?,
            }
        }
        self.repair_files(&mut report)?;
        report.lost_logs = self.check_logs(logs)?;
        Ok(report)
    }

    /// Nothing may be appended to audit logs whose end is damaged, so the node can only begin new ones.
    fn check_logs(&self, logs: AuditOptions) -> Result<Option<(String, PathBuf)>, RepairError> {
        let own = LogSource { cluster: logs.cluster.clone(), node: self.node };
        let dir = logs.dir.clone();
        let why = match security::journal::try_open(logs) {
            Ok(()) => return Ok(None),
            Err(error) if error.is_damage() => format!("{:#}", anyhow::Error::from(error)),
            Err(error) => return Err(error.into()),
        };
        self.note_loss("audit_logs=1")?;
        let aside = self.accepted_ms.map(|now_ms| LogCopies::set_aside_own(&dir, &own, now_ms)).transpose()?;
        Ok(Some((why, aside.unwrap_or(dir))))
    }

    fn messages(&self) -> Option<&Backup> {
        self.backup?.opened.as_ref()
    }

    /// The operator's word is durable before anything is given up.
    fn note_loss(&self, what: &str) -> io::Result<bool> {
        let note = |at_ms| AcceptedLosses::of(self.data_dir).add(&format!("node={} {what} at_ms={at_ms}", self.node));
        self.accepted_ms.map(note).transpose().map(|noted| noted.is_some())
    }

    fn find_damage(&self, shard: ShardId) -> Result<ShardDamage, StorageError> {
        let mut damage = ShardDamage::default();
        let mut cursor = None;
        loop {
            let piece = self.engine.scrub(Some(shard), cursor.as_ref(), SCRUB_BYTES)?;
            for error in piece.damaged {
                match error.damage() {
                    Some(Damage::Log { index }) => drop(damage.records.insert(index)),
                    Some(Damage::Segment { id }) => drop(damage.segments.insert(id)),
                    // The running node writes it again.
                    Some(Damage::Meta) => {}
                    Some(Damage::State | Damage::Database) | None => damage.other = Some(error),
                }
            }
            cursor = piece.next;
            if cursor.is_none() {
                return Ok(damage);
            }
        }
    }

    fn repair_shard(&self, shard: ShardId, report: &mut RepairReport) -> Result<(), RepairError> {
        let stopped = StoppedShard::open(self.engine, shard)?;
        let ShardDamage { mut records, segments, other } = self.find_damage(shard)?;
        let found = self.messages().filter(|_| !records.is_empty()).map(|backup| backup.log_records(shard, &records));
        for record in found.transpose()?.unwrap_or_default() {
            stopped.log.rewrite(&record)?;
            records.remove(&record.position.index);
            report.repaired_records += 1;
        }
        let mut lacking = Vec::new();
        for damaged in segments.into_iter().filter_map(|id| stopped.state.damaged_segment(id)) {
            match self.mend_exactly(shard, &damaged)? {
                Some(mended) => mended.install().map(|()| report.repaired_segments += 1)?,
                None => lacking.push(damaged),
            }
        }
        if records.is_empty() && lacking.is_empty() && other.is_none() {
            return Ok(stopped.state.sweep_segments()?);
        }
        if !stopped.is_only_replica(self.node) {
            report.left_to_peers.push(shard);
            return Ok(());
        }
        other.map_or(Ok(()), Err)?;
        self.give_up(shard, &stopped, &records, &lacking, report)
    }

    /// Returns `None` if something of the segment would be lost.
    fn mend_exactly(&self, shard: ShardId, damaged: &DamagedSegment) -> Result<Option<MendedSegment>, StorageError> {
        if damaged.ranges().is_empty() {
            return damaged.mend_with_changes(empty()).map(Some);
        }
        let backup = self.messages().filter(|backup| !backup.lacks_history(shard));
        let changes = backup.and_then(|backup| backup.segment(shard, damaged.id()));
        changes.map(|changes| damaged.mend_with_changes(changes.map(from_backup))).transpose()
    }

    /// Takes the values of the backup's time. Older segments must not be newer than those, and the state not older.
    fn mend_with_older(
        &self,
        shard: ShardId,
        applied: u64,
        damaged: &DamagedSegment,
    ) -> Result<MendedSegment, StorageError> {
        let fits = |backup: &&Backup| {
            backup.manifest().cuts.get(usize::from(shard.0)).is_some_and(|cut| cut.index <= applied)
                && damaged.older_ids().all(|older| backup.segment(shard, older).is_some())
        };
        let pairs = self.messages().filter(fits).into_iter().flat_map(|backup| backup.state(shard));
        damaged.mend_with_changes(pairs.map(|pair| from_backup(pair.map(|(key, value)| (key, Some(value))))))
    }

    /// Finds out what is lost without the damaged records and blocks. Changes nothing unless the loss is accepted.
    fn give_up(
        &self,
        shard: ShardId,
        stopped: &StoppedShard,
        records: &BTreeSet<u64>,
        segments: &[DamagedSegment],
        report: &mut RepairReport,
    ) -> Result<(), RepairError> {
        let applied = stopped.state.applied().index();
        let mended = segments.iter().map(|damaged| self.mend_with_older(shard, applied, damaged));
        let mended = mended.collect::<Result<Vec<_>, _>>()?;
        mended.iter().for_each(MendedSegment::preview);
        let what = format!("shard={} log_records={} segments={}", shard.0, records.len(), segments.len());
        let is_accepted = self.note_loss(&what)?;
        // The damage goes last, so that it shows again after an interruption.
        let lost = stopped.salvage(self.texts, false)?;
        if is_accepted {
            (self.announce)(&BTreeMap::from([(shard, lost.clone())]));
            stopped.salvage(self.texts, true)?;
            stopped.give_up(records)?;
            mended.into_iter().try_for_each(MendedSegment::install)?;
        }
        report.lost_events.extend((!lost.is_empty()).then_some((shard, lost)));
        report.lost_records += records.len();
        report.unapplied_records += records.range(applied + 1..).count();
        report.lost_segments.extend(segments.iter().map(|damaged| (damaged.path().to_owned(), damaged.period_ms())));
        Ok(stopped.state.sweep_segments()?)
    }

    /// The node lists the files that it misses. Where it is alone, it should have all that the backup has: it removes those
    /// again whose messages are gone.
    fn repair_files(&self, report: &mut RepairReport) -> Result<(), RepairError> {
        let listed = MissingFiles::load(self.data_dir).unwrap_or_default();
        let mut list = listed.clone();
        let own = FileDirectory(self.data_dir.join("files"));
        let store = storage::files::FileStore::at(&own.0, self.cluster_key)?;
        let is_alone = StoppedShard::open(self.engine, ShardId::META)?.is_only_replica(self.node);
        // Only a running node can ask the S3 store, so its list says what the store has lost.
        let is_in_bucket = |file: &Uuid| store.facts(*file).ok().flatten().is_some_and(|facts| facts.in_bucket);
        let lost_in_bucket: BTreeSet<Uuid> =
            listed.missing.union(&listed.accepted).copied().filter(is_in_bucket).collect();
        let is_damaged =
            |file: &Uuid| own.examine(&store, *file).is_err() || lost_in_bucket.contains(file) && is_in_bucket(file);
        if let Some((from, files)) =
            self.backup.and_then(|backup| Some((backup.files_dir.as_ref()?, &backup.intact_files)))
        {
            let is_wanted = |file: &&Uuid| is_alone || listed.missing.contains(file) || listed.accepted.contains(file);
            for file in files.iter().filter(is_wanted).filter(|file| is_damaged(file)) {
                own.take_damaged(from, &store, *file)?;
                report.repaired_files += usize::from(!is_damaged(file));
            }
            own.sync()?;
        }
        if is_alone {
            list.missing.extend(FileDirectory::ids(&store)?.into_iter().filter(|file| !listed.accepted.contains(file)));
        }
        list.missing.retain(is_damaged);
        list.accepted.retain(is_damaged);
        report.lost_files.clone_from(&list.missing);
        if !list.missing.is_empty() && self.note_loss(&format!("files={}", list.missing.len()))? {
            list.accepted.append(&mut list.missing);
        }
        Ok(if list == listed { Ok(()) } else { list.save(self.data_dir) }?)
    }
}

fn from_backup(change: Result<Change, BackupError>) -> Result<Change, StorageError> {
    change.map_err(|error| StorageError::Source { reason: error.to_string() })
}
