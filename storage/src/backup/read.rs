//! Reads a backup's directory, and finds damage in it.

use std::collections::HashMap;
use std::path::Path;

use bytes::Bytes;
use chat::ids::ShardId;
use uuid::Uuid;

use super::error::{BackupError, FileDamage};
use super::key::ChunkSealer;
use super::manifest::SHARED_FORMAT;
use super::parts::{CHANGED, ChunkedItems, PartFiles, SharedPart, parse_hex, read_chunk};
use super::{AUDIT_PART, BackupKey, BackupManifest, ShardManifest, chunk_name, shard_dir};
use crate::audit::copies::LogPiece;
use crate::key::hex;
use crate::record::{self, LogPosition, SnapshotChunk};
use crate::secret::ClusterKey;
use crate::shard::PairHasher;

/// A backup with a valid manifest.
pub struct Backup {
    pub(super) files: PartFiles,
    pub(super) manifest: BackupManifest,
    /// Parts that the manifest no longer lists, see [`Self::leave_out`].
    pub(super) left_out: Vec<SharedPart>,
}

impl Backup {
    /// Reads what a backup says about itself. Without its key, the author is unknown.
    pub fn describe(dir: &Path) -> Result<BackupManifest, BackupError> {
        BackupManifest::load(dir, None)
    }

    /// Opens a backup; its chunks are checked when they are read.
    pub fn open(dir: &Path, key: &BackupKey) -> Result<Self, BackupError> {
        let manifest = BackupManifest::load(dir, Some(key))?;
        Ok(Self { files: PartFiles { dir: dir.into(), sealer: key.sealer() }, manifest, left_out: Vec::new() })
    }

    pub fn manifest(&self) -> &BackupManifest {
        &self.manifest
    }

    /// Returns the cluster's key.
    pub fn cluster_key(&self) -> Result<ClusterKey, BackupError> {
        let what = |what: String| BackupError::Manifest { what };
        let sealed = parse_hex(&self.manifest.cluster_key).ok_or_else(|| what("the cluster key is not hex".into()))?;
        let opened = self.files.sealer.open_cluster_key(self.manifest.backup, &sealed);
        opened.map_err(|error| what(format!("the cluster key: {error}")))
    }

    /// Returns a reader of one shard, or none if the shard does not exist.
    pub fn shard(&self, shard: ShardId) -> Option<ShardReader<'_>> {
        let manifest = self.manifest.cuts.get(usize::from(shard.0))?;
        let files = ChunkFiles { dir: &self.files.dir, backup: self.manifest.backup, sealer: &self.files.sealer };
        let parts = (self.manifest.format == SHARED_FORMAT).then(|| self.files.shard(shard.0, &self.manifest.parts));
        let is_whole = self.left_out.iter().all(|part| part.shard != shard.0);
        Some(ShardReader { parts, is_whole, ..files.shard(manifest) })
    }

    /// Passes on the pieces of the audit logs. Each is checked before.
    pub fn read_audit_logs(
        &self,
        mut take: impl FnMut(LogPiece) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        for (number, (hash, len)) in (0..).zip(self.manifest.audit_chunks()?) {
            let file = chunk_name(AUDIT_PART, number);
            let damage = |what: String| FileDamage { file: file.clone(), what };
            let sealed = read_chunk(&self.files.dir, &file, len)?;
            if blake3::hash(&sealed) != hash {
                return Err(damage(CHANGED.to_owned()).into());
            }
            let plain = self.files.sealer.open(self.manifest.backup, AUDIT_PART, number, &sealed);
            let plain = plain.map_err(|error| damage(error.to_string()))?;
            let pieces: Vec<LogPiece> = record::decode(&plain).map_err(|error| damage(error.to_string()))?;
            pieces.into_iter().try_for_each(&mut take)?;
        }
        for part in self.manifest.parts.iter().filter(|part| part.shard == AUDIT_PART.0) {
            for piece in self.files.items::<LogPiece>(part.shard, &part.chunks) {
                take(piece?)?;
            }
        }
        Ok(())
    }

    /// Checks all files without a key. Returns those that are missing, too short, changed or swapped. Files that the
    /// manifest does not list are never read.
    pub fn check_files(dir: &Path) -> Result<(BackupManifest, Vec<FileDamage>), BackupError> {
        let manifest = BackupManifest::load(dir, None)?;
        let listed = ListedChunks::of(&manifest)?;
        let mut damages = Vec::new();
        for (file, (hash, len)) in &listed.files {
            damages.extend(listed.check_file(dir, file, *hash, *len)?);
        }
        damages.sort_by(|a, b| a.file.cmp(&b.file));
        Ok((manifest, damages))
    }
}

/// The chunk files of a backup, and their sealer.
struct ChunkFiles<'b> {
    dir: &'b Path,
    backup: Uuid,
    sealer: &'b ChunkSealer,
}

impl<'b> ChunkFiles<'b> {
    fn shard(self, manifest: &'b ShardManifest) -> ShardReader<'b> {
        let content = ShardContent::new(ShardId(manifest.shard), manifest.index);
        ShardReader { files: self, manifest, content, next_chunk: 0, frames: Bytes::new(), parts: None, is_whole: true }
    }
}

/// Reads the chunks of one shard. Each is checked before it is returned.
pub struct ShardReader<'b> {
    files: ChunkFiles<'b>,
    manifest: &'b ShardManifest,
    content: ShardContent,
    next_chunk: u64,
    /// The remaining frames of the current chunk file.
    frames: Bytes,
    /// Takes the place of numbered chunk files in format 2.
    parts: Option<ChunkedItems<'b, SnapshotChunk>>,
    /// False if a damaged chunk is left out.
    is_whole: bool,
}

impl ShardReader<'_> {
    /// Returns the shard's part of the manifest.
    pub fn manifest(&self) -> &ShardManifest {
        self.manifest
    }

    /// Returns the position at which the log was cut.
    pub fn position(&self) -> LogPosition {
        LogPosition { term: self.manifest.term, node: self.manifest.leader, index: self.manifest.index }
    }

    /// Returns the next piece. Returns none at the end, if the content matches the manifest.
    pub fn next_chunk(&mut self) -> Result<Option<SnapshotChunk>, BackupError> {
        let chunk = match &mut self.parts {
            Some(parts) => parts.next().transpose()?,
            None => self.next_numbered()?,
        };
        let checked = match &chunk {
            Some(chunk) => self.content.add(chunk),
            None if self.is_whole => self.content.compare(self.manifest),
            None => Ok(()),
        };
        checked.map_err(|what| self.damage(what))?;
        Ok(chunk)
    }

    /// Returns the digest of the state that was read so far.
    pub fn digest(&self) -> String {
        hex(&self.content.digest.finish(None).digest)
    }

    fn next_numbered(&mut self) -> Result<Option<SnapshotChunk>, BackupError> {
        if self.frames.is_empty() {
            if self.next_chunk == self.manifest.chunks.len() as u64 {
                return Ok(None);
            }
            self.frames = self.open_chunk()?;
            self.next_chunk += 1;
        }
        let piece = self.next_frame().ok_or_else(|| self.damage("the length of a piece is invalid".to_owned()))?;
        let chunk: SnapshotChunk = record::decode(&piece).map_err(|error| self.damage(error.to_string()))?;
        Ok(Some(chunk))
    }

    fn next_frame(&mut self) -> Option<Bytes> {
        let len = u32::from_be_bytes(*self.frames.first_chunk::<4>()?) as usize;
        if self.frames.len() - 4 < len {
            return None;
        }
        let frame = self.frames.slice(4..4 + len);
        self.frames = self.frames.slice(4 + len..);
        Some(frame)
    }

    fn open_chunk(&self) -> Result<Bytes, BackupError> {
        let shard = ShardId(self.manifest.shard);
        let file = chunk_name(shard, self.next_chunk);
        let damage = |what: String| FileDamage { file: file.clone(), what };
        let (hash, len) = self.manifest.chunks()?[self.next_chunk as usize];
        let bytes = read_chunk(self.files.dir, &file, len)?;
        if blake3::hash(&bytes) != hash {
            return Err(damage(CHANGED.to_owned()).into());
        }
        let opened = self.files.sealer.open(self.files.backup, shard, self.next_chunk, &bytes);
        Ok(opened.map_err(|error| damage(error.to_string()))?.into())
    }

    fn damage(&self, what: String) -> BackupError {
        let shard = ShardId(self.manifest.shard);
        let file =
            if self.parts.is_some() { shard_dir(shard) } else { chunk_name(shard, self.next_chunk.saturating_sub(1)) };
        FileDamage { file, what }.into()
    }
}

/// The chunk files that a manifest lists.
struct ListedChunks {
    files: Vec<(String, (blake3::Hash, u64))>,
    by_hash: HashMap<blake3::Hash, String>,
}

impl ListedChunks {
    fn of(manifest: &BackupManifest) -> Result<Self, BackupError> {
        let mut files = Vec::new();
        for cut in &manifest.cuts {
            let chunks = (0..).zip(cut.chunks()?);
            files.extend(chunks.map(|(number, chunk)| (chunk_name(ShardId(cut.shard), number), chunk)));
        }
        let audit = (0..).zip(manifest.audit_chunks()?);
        files.extend(audit.map(|(number, chunk)| (chunk_name(AUDIT_PART, number), chunk)));
        for part in &manifest.parts {
            files.extend(part.all_chunks().map(|chunk| (chunk.file(part.shard), (chunk.hash, chunk.len))));
        }
        let by_hash = files.iter().map(|(file, (hash, _))| (*hash, file.clone())).collect();
        Ok(Self { files, by_hash })
    }

    fn check_file(
        &self,
        dir: &Path,
        file: &str,
        hash: blake3::Hash,
        len: u64,
    ) -> Result<Option<FileDamage>, BackupError> {
        let damage = |what: String| Some(FileDamage { file: file.to_owned(), what });
        // A file that was swapped with another one has its length, too.
        let found = match read_chunk(dir, file, len) {
            Ok(bytes) => blake3::hash(&bytes),
            Err(BackupError::Damaged(found)) => {
                let path = dir.join(file);
                let other = std::fs::read(&path).ok().and_then(|bytes| self.by_hash.get(&blake3::hash(&bytes)));
                return Ok(other.map_or(Some(found), |other| damage(format!("it has the contents of {other}"))));
            }
            Err(error) => return Err(error),
        };
        if found == hash {
            return Ok(None);
        }
        Ok(damage(
            self.by_hash
                .get(&found)
                .map_or_else(|| CHANGED.to_owned(), |other| format!("it has the contents of {other}")),
        ))
    }
}

/// The order, the counts and the digest of a shard's pieces.
struct ShardContent {
    shard: ShardId,
    /// The last log record may have this index.
    index: u64,
    digest: PairHasher,
    last_key: Option<Bytes>,
    next_record: u64,
    log_records: u64,
}

impl ShardContent {
    fn new(shard: ShardId, index: u64) -> Self {
        Self { shard, index, digest: PairHasher::default(), last_key: None, next_record: 0, log_records: 0 }
    }

    fn add(&mut self, chunk: &SnapshotChunk) -> Result<(), String> {
        match chunk {
            SnapshotChunk::State(_) if self.log_records > 0 => Err("state records follow log records".to_owned()),
            SnapshotChunk::State(pairs) => pairs.iter().try_for_each(|(key, value)| {
                if self.last_key.as_ref().is_some_and(|last| last >= key) {
                    return Err("state out of order".to_owned());
                }
                self.last_key = Some(key.clone());
                self.digest.add(key, value);
                Ok(())
            }),
            SnapshotChunk::Records(records) => records.iter().try_for_each(|record| {
                let index = record.position.index;
                if index < self.next_record || index > self.index {
                    return Err(format!("log record {index} is out of place"));
                }
                self.next_record = index + 1;
                self.log_records += 1;
                Ok(())
            }),
        }
    }

    fn compare(&self, manifest: &ShardManifest) -> Result<(), String> {
        let found = self.digest.finish(None);
        let shard = self.shard;
        let has_digest = !manifest.digest.is_empty();
        if self.log_records != manifest.log_records || (has_digest && found.records != manifest.records) {
            return Err(format!("shard {shard} has {} and {} records", found.records, self.log_records));
        }
        if has_digest && hex(&found.digest) != manifest.digest {
            return Err(format!("the state of shard {shard} does not match the digest in the manifest"));
        }
        Ok(())
    }
}
