//! Writes a backup that shares its unchanged parts with an earlier one, and checks it (ADR 141).

use std::path::Path;

use chat::ids::{NodeId, ShardId};

use super::about::About;
use super::count::MessageCounter;
use super::error::{BackupError, io_error};
use super::gaps::BackupGap;
use super::key::BackupKey;
use super::manifest::{BackupManifest, MANIFEST, SHARED_FORMAT};
use super::parts::{PartFiles, SharedPart, write_synced};
use super::pool::PartPool;
use super::read::Backup;
use super::staging::Staging;
use crate::key::hex;
use crate::secret::ClusterKey;
use crate::shard::PairHasher;

/// What a new backup may take from the disk instead of the nodes.
#[derive(Debug, Clone, Copy)]
pub enum BackupReuse<'a> {
    Nothing,
    /// What an interrupted run for the same target has copied.
    Unfinished,
    /// That, and the backup in this directory, if it is of the same cluster and key. A new epoch has a new cluster.
    Base(&'a Path),
}

/// What a shard of a new backup has, and lacks.
#[derive(Debug, PartialEq, Eq)]
pub struct CheckedShard {
    pub gaps: Vec<BackupGap>,
    /// The number of messages and edits with a log record.
    pub messages: u64,
    /// The number of messages with a file, if the whole log was read.
    pub with_files: Option<u64>,
}

/// A backup that is being made. If it is dropped before the end, its parts stay for the next run.
pub struct IncrementalWriter {
    staging: Staging,
    key: BackupKey,
    pub(super) pool: PartPool,
    pub(super) manifest: BackupManifest,
    /// It has no shards in a backup without a base, which reads everything.
    pub(super) counter: MessageCounter,
}

impl IncrementalWriter {
    /// Begins a backup in `target`, which must be absent or empty.
    pub fn begin(
        target: &Path,
        key: &BackupKey,
        cluster: &ClusterKey,
        about: About,
        reuse: BackupReuse<'_>,
    ) -> Result<Self, BackupError> {
        let dir = Staging::usual_dir(target);
        let staging = Staging::resumable(target, dir, matches!(reuse, BackupReuse::Nothing))?;
        let mut manifest = about.into_manifest(key, cluster);
        let mut pool = PartPool::open(PartFiles { dir: staging.dir().to_owned(), sealer: key.sealer() }, &manifest)?;
        if let BackupReuse::Base(dir) = reuse
            && let Ok(base) = BackupManifest::load(dir, Some(key))
            && base.format == SHARED_FORMAT
            && base.cluster == manifest.cluster
        {
            manifest.round = Some(base.round.unwrap_or(0) + 1);
            pool.adopt_base(dir, base);
        }
        Ok(Self { staging, key: key.clone(), pool, manifest, counter: MessageCounter::default() })
    }

    /// Returns the bytes of a shard's state that need no copy if `node` still has its segments.
    pub fn bytes_from(&self, shard: ShardId, node: NodeId) -> u64 {
        self.pool.of_shard(shard.0).filter(|part| part.log.is_none() && part.node == node).map(SharedPart::bytes).sum()
    }

    /// Begins with the first shard of a new cut. The parts of earlier cuts can be reused.
    pub fn begin_cut(&mut self, one_moment: bool) {
        self.manifest.one_moment = one_moment;
        self.manifest.cuts.clear();
        self.manifest.parts.clear();
        self.counter = MessageCounter::default();
    }

    /// Reads the new chunks again, and looks for messages without a log record. Without a base, it reads everything and
    /// notes the digests. After [`BackupError::Content`], another cut copies the damaged part again.
    pub fn check(&mut self) -> Result<Vec<CheckedShard>, BackupError> {
        self.pool.syncer.wait()?;
        let damage = match self.check_all() {
            Err(BackupError::Damaged(damage)) => damage,
            checked => return checked,
        };
        let is_damaged = |part: &SharedPart| part.all_chunks().any(|chunk| chunk.file(part.shard) == damage.file);
        let shard = self.manifest.parts.iter().find_map(|part| is_damaged(part).then_some(ShardId(part.shard)));
        self.pool.forget(is_damaged)?;
        Err(match shard {
            Some(shard) => BackupError::Content { shard, what: damage.to_string() },
            None => damage.into(),
        })
    }

    fn check_all(&mut self) -> Result<Vec<CheckedShard>, BackupError> {
        let has_base = self.manifest.round.is_some();
        let backup = Backup { files: self.pool.files.clone(), manifest: self.manifest.clone(), left_out: Vec::new() };
        if has_base {
            self.reread_new_chunks()?;
        } else {
            backup.read_audit_logs(|_| Ok(()))?;
            self.note_digests()?;
        }
        let mut checked = Vec::new();
        let counts = self.counter.counts();
        for shard in self.manifest.cuts.iter().map(|cut| cut.shard) {
            if let Some(&messages) = counts.get(&shard) {
                checked.push(CheckedShard { gaps: Vec::new(), messages, with_files: None });
                continue;
            }
            let mut messages = 0;
            let mut with_files = 0;
            let gaps = backup.follow(ShardId(shard), |found| {
                messages += 1;
                with_files += u64::from(found.has_file());
                true
            })?;
            checked.push(CheckedShard { gaps, messages, with_files: Some(with_files) });
        }
        Ok(checked)
    }

    fn reread_new_chunks(&self) -> Result<(), BackupError> {
        for part in &self.manifest.parts {
            for chunk in part.all_chunks().filter(|chunk| !self.pool.is_adopted(chunk)) {
                chunk.read(self.staging.dir(), part.shard)?;
            }
        }
        Ok(())
    }

    fn note_digests(&mut self) -> Result<(), BackupError> {
        for cut in &mut self.manifest.cuts {
            let mut hasher = PairHasher::default();
            for pair in self.pool.files.state(cut.shard, &self.manifest.parts) {
                let (key, value) = pair?;
                hasher.add(&key, &value);
            }
            let found = hasher.finish(None);
            cut.digest = hex(&found.digest);
            cut.records = found.records;
        }
        Ok(())
    }

    /// Writes the manifest and renames the directory. The backup is complete on return.
    pub fn finish(self) -> Result<BackupManifest, BackupError> {
        let Self { staging, key, mut pool, mut manifest, .. } = self;
        pool.syncer.wait()?;
        manifest.require_all_shards()?;
        let chunks = manifest.parts.iter().flat_map(|part| part.all_chunks());
        let reused_bytes: u64 = chunks.filter(|chunk| pool.is_adopted(chunk)).map(|chunk| chunk.len).sum();
        manifest.reused_bytes = Some(reused_bytes);
        let path = staging.dir().join(MANIFEST);
        if path.exists() {
            std::fs::remove_file(&path).map_err(io_error("cannot remove", &path))?;
        }
        write_synced(&path, manifest.to_text(&key)?.as_bytes())?;
        pool.close(&manifest.parts)?;
        staging.commit()?;
        Ok(manifest)
    }
}
