//! Writes a backup's directory in format 1, which earlier releases read.

use std::fs::{DirBuilder, remove_dir_all};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use chat::ids::{NodeId, ShardId};
use uuid::Uuid;

use super::error::{BackupError, io_error};
use super::gaps::{BackupGap, FoundMessage, GapSearch};
use super::key::ChunkSealer;
use super::manifest::{FORMAT, MANIFEST};
use super::parts::write_synced;
use super::read::{ChunkFiles, ShardContent};
use super::staging::{self, Staging};
use super::{BackupKey, BackupManifest, ShardManifest, chunk_name};
use crate::key::hex;
use crate::limits::{BACKUP_CHUNK_BYTES, BACKUP_SEARCH_MESSAGES};
use crate::record::{self, SnapshotChunk};
use crate::secret::ClusterKey;
use crate::shard::ShardCut;

/// The description of a backup.
#[derive(Debug, Clone)]
pub struct About {
    pub backup: Uuid,
    /// The cluster's UUID as text.
    pub cluster: String,
    pub campanile: String,
    /// The time at which it was begun, for operators.
    pub created: String,
    pub node: NodeId,
    /// Shards besides the metadata group.
    pub shards: u16,
}

impl About {
    /// Returns a manifest without shards.
    pub(super) fn into_manifest(self, key: &BackupKey, cluster: &ClusterKey) -> BackupManifest {
        BackupManifest {
            format: FORMAT,
            backup: self.backup,
            cluster: self.cluster,
            campanile: self.campanile,
            created: self.created,
            node: self.node,
            shards: self.shards,
            one_moment: false,
            key_check: key.check(),
            cluster_key: hex(&key.sealer().seal_cluster_key(self.backup, cluster)),
            audit: Vec::new(),
            round: None,
            reused_bytes: None,
            cuts: Vec::new(),
            parts: Vec::new(),
        }
    }
}

/// A backup that is being made. Shards are added in order, from the metadata group on. Dropping it before the end
/// removes it.
pub struct BackupWriter {
    staging: Staging,
    key: BackupKey,
    sealer: ChunkSealer,
    manifest: BackupManifest,
}

impl BackupWriter {
    /// Begins a backup in `target`, which must be absent or empty.
    pub fn begin(target: &Path, key: &BackupKey, cluster: &ClusterKey, about: About) -> Result<Self, BackupError> {
        let staging = Staging::begin(target)?;
        let sealer = key.sealer();
        let manifest = about.into_manifest(key, cluster);
        Ok(Self { staging, key: key.clone(), sealer, manifest })
    }

    /// Records that all shards were cut at the same instant.
    pub fn mark_one_moment(&mut self) {
        self.manifest.one_moment = true;
    }

    /// Begins the next shard. Removes an earlier attempt that was not finished.
    pub fn shard(&mut self, cut: &ShardCut) -> Result<ShardWriter<'_>, BackupError> {
        self.shard_with_limit(cut, BACKUP_SEARCH_MESSAGES)
    }

    /// As [`Self::shard`]. Each pass of the search for gaps covers at most `max_messages`.
    pub(super) fn shard_with_limit(
        &mut self,
        cut: &ShardCut,
        max_messages: usize,
    ) -> Result<ShardWriter<'_>, BackupError> {
        let expected = ShardId(self.manifest.cuts.len() as u16);
        let content = |what: &str| BackupError::Content { shard: cut.shard, what: what.to_owned() };
        if cut.shard != expected || expected.0 > self.manifest.shards {
            return Err(content("it is out of order"));
        }
        let position = cut.applied.position.ok_or_else(|| content("it has no applied entry yet"))?;
        let dir = self.staging.dir().join(format!("shard-{:04}", cut.shard.0));
        if dir.exists() {
            remove_dir_all(&dir).map_err(io_error("cannot remove", &dir))?;
        }
        DirBuilder::new().mode(0o700).create(&dir).map_err(io_error("cannot make", &dir))?;
        let manifest = ShardManifest {
            shard: cut.shard.0,
            index: position.index,
            term: position.term,
            leader: position.node,
            digest: hex(&cut.digest),
            records: cut.records,
            log_records: 0,
            bytes: 0,
            chunks: Vec::new(),
        };
        let content = ShardContent::new(cut.shard, position.index);
        let search = Some(GapSearch::new(max_messages, position));
        Ok(ShardWriter { backup: self, manifest, content, search, with_files: 0, plain: Vec::new() })
    }

    /// Writes the manifest and renames the directory. The backup is complete on return.
    pub fn finish(self) -> Result<BackupManifest, BackupError> {
        self.manifest.require_all_shards()?;
        write_synced(&self.staging.dir().join(MANIFEST), self.manifest.to_text(&self.key)?.as_bytes())?;
        self.staging.commit()?;
        Ok(self.manifest)
    }
}

/// One shard of a backup that is being made.
pub struct ShardWriter<'b> {
    backup: &'b mut BackupWriter,
    manifest: ShardManifest,
    content: ShardContent,
    /// Compares the state with the log as both arrive. None when the search has ended.
    search: Option<GapSearch>,
    with_files: u64,
    /// The content of the next chunk file.
    plain: Vec<u8>,
}

impl ShardWriter<'_> {
    /// Adds the next piece: state in key order, then log records in index order.
    pub fn add(&mut self, chunk: &SnapshotChunk) -> Result<(), BackupError> {
        let shard = ShardId(self.manifest.shard);
        self.content.add(chunk).map_err(|what| BackupError::Content { shard, what })?;
        self.search_messages(chunk)?;
        let encoded = record::encode(chunk);
        if !self.plain.is_empty() && self.plain.len() + 4 + encoded.len() > BACKUP_CHUNK_BYTES {
            self.write_chunk()?;
        }
        self.plain.extend_from_slice(&(encoded.len() as u32).to_be_bytes());
        self.plain.extend_from_slice(&encoded);
        Ok(())
    }

    /// Returns the messages to which the state refers and that have no log record. Called after everything was added.
    /// They may be missing in a copy that is read while records are removed.
    pub fn gaps(&mut self) -> Result<Vec<BackupGap>, BackupError> {
        let Some(search) = self.search.take() else { return Ok(Vec::new()) };
        search.finish(&mut |search| self.reread_state(search))
    }

    /// Returns the number of messages with a file so far. Files are copied separately.
    pub fn with_files(&self) -> u64 {
        self.with_files
    }

    fn search_messages(&mut self, chunk: &SnapshotChunk) -> Result<(), BackupError> {
        let Some(mut search) = self.search.take() else { return Ok(()) };
        let mut with_files = 0;
        let mut count = |found: FoundMessage<'_>| {
            with_files += u64::from(found.has_file());
            true
        };
        search.take_chunk(chunk, &mut |search| self.reread_state(search), &mut count)?;
        self.with_files += with_files;
        self.search = Some(search);
        Ok(())
    }

    /// Reads the state again from the disk.
    fn reread_state(&mut self, search: &mut GapSearch) -> Result<(), BackupError> {
        if !self.plain.is_empty() {
            self.write_chunk()?;
        }
        let BackupWriter { staging, sealer, manifest, .. } = &*self.backup;
        search.take_state(ChunkFiles { dir: staging.dir(), backup: manifest.backup, sealer }.shard(&self.manifest))
    }

    /// Completes the shard. Fails if its content does not match the cut.
    pub fn finish(mut self) -> Result<(), BackupError> {
        if !self.plain.is_empty() {
            self.write_chunk()?;
        }
        let shard = ShardId(self.manifest.shard);
        self.manifest.log_records = self.content.log_records();
        self.content.compare(&self.manifest).map_err(|what| BackupError::Content { shard, what })?;
        staging::sync_dir(&self.backup.staging.dir().join(format!("shard-{:04}", shard.0)))?;
        self.backup.manifest.cuts.push(self.manifest);
        Ok(())
    }

    fn write_chunk(&mut self) -> Result<(), BackupError> {
        let shard = ShardId(self.manifest.shard);
        let number = self.manifest.chunks.len() as u64;
        let sealed = self.backup.sealer.seal(self.backup.manifest.backup, shard, number, &self.plain);
        self.plain.clear();
        write_synced(&self.backup.staging.dir().join(chunk_name(shard, number)), &sealed)?;
        self.manifest.bytes += sealed.len() as u64;
        self.manifest.chunks.push(format!("{} {}", blake3::hash(&sealed), sealed.len()));
        Ok(())
    }
}
