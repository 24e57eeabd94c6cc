//! The parts that an unfinished backup can use without asking a node: those of its base, and those that it copied
//! before it was interrupted. All of them are in its own directory, and unused ones are removed at the end.

use std::collections::{BTreeMap, HashSet};
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use chat::ids::ShardId;
use serde::Serialize;
use uuid::Uuid;

use super::error::{BackupError, io_error};
use super::manifest::BackupManifest;
use super::parallel::map_in_parallel;
use super::parts::{ChunkEntry, PartFiles, SharedPart, parse_hex, write_new, write_synced};
use super::staging::sync_dir;
use super::syncer::FileSyncer;
use super::{AUDIT_PART, shard_dir};
use crate::key::hex;
use crate::record;

/// Lists the copied parts, one sealed part in each line. It is not synced: a lost line costs only its part.
const JOURNAL: &str = "journal";

pub(super) struct PartPool {
    pub(super) files: PartFiles,
    pub(super) syncer: FileSyncer,
    cluster: String,
    journal: File,
    /// By shard and id.
    parts: BTreeMap<(u16, String), SharedPart>,
    /// The chunks that this run did not copy from a node.
    adopted: HashSet<blake3::Hash>,
}

impl PartPool {
    /// Opens the directory of an unfinished backup, with the intact parts that an earlier run has left there.
    pub(super) fn open(files: PartFiles, manifest: &BackupManifest) -> Result<Self, BackupError> {
        for shard in (0..=manifest.shards).map(ShardId).chain([AUDIT_PART]) {
            let dir = files.dir.join(shard_dir(shard));
            DirBuilder::new().recursive(true).mode(0o700).create(&dir).map_err(io_error("cannot make", &dir))?;
        }
        let path = files.dir.join(JOURNAL);
        let journal = OpenOptions::new().append(true).create(true).open(&path);
        let journal = journal.map_err(io_error("cannot write", &path))?;
        let lines = fs::read(&path).map_err(io_error("cannot read", &path))?;
        let cluster = manifest.cluster.clone();
        let mut pool = Self {
            files,
            syncer: FileSyncer::start(),
            cluster,
            journal,
            parts: BTreeMap::new(),
            adopted: HashSet::new(),
        };
        for line in String::from_utf8_lossy(&lines).lines() {
            if let Some(part) = pool.intact_part(line) {
                pool.adopt(part);
            }
        }
        // Runs that fail again and again must not fill the disk.
        pool.remove_other_chunks(pool.parts.values())?;
        Ok(pool)
    }

    fn intact_part(&self, line: &str) -> Option<SharedPart> {
        let plain = self.files.sealer.open_journal(&self.cluster, &parse_hex(line)?).ok()?;
        let part: SharedPart = toml::from_str(std::str::from_utf8(&plain).ok()?).ok()?;
        let dir = &self.files.dir;
        // The earlier run may have ended before it synced them.
        let sync = |chunk: &ChunkEntry| File::open(dir.join(chunk.file(part.shard)))?.sync_all();
        let is_intact = part.all_chunks().all(|chunk| chunk.read(dir, part.shard).is_ok() && sync(chunk).is_ok());
        is_intact.then_some(part)
    }

    /// Takes the parts of an earlier backup in `dir`. One that cannot be taken is left to the nodes.
    pub(super) fn adopt_base(&mut self, dir: &Path, base: BackupManifest) {
        let round = base.round.unwrap_or(0);
        let mut parts = base.parts;
        // A part that was copied again may replace a damaged one.
        let mut known: HashSet<(u16, String)> = self.parts.keys().cloned().collect();
        parts.retain(|part| !part.id.is_empty() && known.insert((part.shard, part.id.clone())));
        let link = |part: &SharedPart| part.all_chunks().try_for_each(|chunk| self.link(dir, part.shard, chunk, round));
        for (linked, part) in map_in_parallel(&parts, link).into_iter().zip(parts) {
            match linked {
                Ok(()) => self.adopt(part),
                Err(error) => tracing::warn!(%error, "a part of the earlier backup is unusable, and is copied again"),
            }
        }
    }

    fn link(&self, dir: &Path, shard: u16, chunk: &ChunkEntry, round: u64) -> Result<(), BackupError> {
        let file = chunk.file(shard);
        let from = dir.join(&file);
        let to = self.files.dir.join(&file);
        if chunk.is_due(round) || fs::metadata(&from).map_err(io_error("cannot read", &from))?.len() != chunk.len {
            chunk.read(dir, shard)?;
        }
        // Not every file system has links, and none has any number of them.
        fs::hard_link(&from, &to).or_else(|_| write_synced(&to, &chunk.read(dir, shard)?))
    }

    fn adopt(&mut self, part: SharedPart) {
        self.adopted.extend(part.all_chunks().map(|chunk| chunk.hash));
        self.parts.insert((part.shard, part.id.clone()), part);
    }

    pub(super) fn is_adopted(&self, chunk: &ChunkEntry) -> bool {
        self.adopted.contains(&chunk.hash)
    }

    pub(super) fn get(&self, shard: u16, id: &str) -> Option<&SharedPart> {
        self.parts.get(&(shard, id.to_owned()))
    }

    pub(super) fn of_shard(&self, shard: u16) -> impl Iterator<Item = &SharedPart> {
        self.parts.range((shard, String::new())..).map(|(_, part)| part).take_while(move |part| part.shard == shard)
    }

    pub(super) fn write<T: Serialize>(&self, shard: u16, items: &[T]) -> Result<ChunkEntry, BackupError> {
        let sealed = record::encode_with(&items, |plain| self.files.sealer.seal(Uuid::nil(), ShardId(shard), 0, plain));
        let chunk = ChunkEntry { hash: blake3::hash(&sealed), len: sealed.len() as u64 };
        let path = self.files.dir.join(chunk.file(shard));
        let file = write_new(&path, &sealed)?;
        self.syncer.add(path, file);
        Ok(chunk)
    }

    /// Adds a part whose chunks were just written.
    pub(super) fn add(&mut self, part: &SharedPart) -> Result<(), BackupError> {
        if part.id.is_empty() {
            return Ok(());
        }
        let text = toml::to_string(part).map_err(|error| BackupError::Manifest { what: error.to_string() })?;
        // The break comes first, because the last line may be torn.
        let line = format!("\n{}", hex(&self.files.sealer.seal_journal(&self.cluster, text.as_bytes())));
        self.journal.write_all(line.as_bytes()).map_err(io_error("cannot write in", &self.files.dir))?;
        self.parts.insert((part.shard, part.id.clone()), part.clone());
        Ok(())
    }

    /// Gives up parts. Their chunks are removed, so that the journal does not bring them back.
    pub(super) fn forget(&mut self, is_wrong: impl Fn(&SharedPart) -> bool) -> Result<(), BackupError> {
        self.parts.retain(|_, part| !is_wrong(part));
        self.remove_other_chunks(self.parts.values())
    }

    /// Leaves exactly the chunks of `used` in the directory.
    pub(super) fn close(self, used: &[SharedPart]) -> Result<(), BackupError> {
        self.remove_other_chunks(used.iter())?;
        map_in_parallel(&self.chunk_dirs()?, |dir| sync_dir(dir)).into_iter().collect::<Result<(), _>>()?;
        let path = self.files.dir.join(JOURNAL);
        drop(self.journal);
        fs::remove_file(&path).map_err(io_error("cannot remove", &path))
    }

    fn remove_other_chunks<'a>(&self, parts: impl Iterator<Item = &'a SharedPart>) -> Result<(), BackupError> {
        let mut kept = HashSet::new();
        for part in parts {
            kept.extend(part.all_chunks().map(|chunk| self.files.dir.join(chunk.file(part.shard))));
        }
        for dir in self.chunk_dirs()? {
            for path in paths_in(&dir)?.into_iter().filter(|path| !kept.contains(path)) {
                fs::remove_file(&path).map_err(io_error("cannot remove", &path))?;
            }
        }
        Ok(())
    }

    fn chunk_dirs(&self) -> Result<Vec<PathBuf>, BackupError> {
        Ok(paths_in(&self.files.dir)?.into_iter().filter(|path| path.is_dir() && !path.is_symlink()).collect())
    }
}

fn paths_in(dir: &Path) -> Result<Vec<PathBuf>, BackupError> {
    let entries = fs::read_dir(dir).map_err(io_error("cannot read", dir))?;
    entries.map(|entry| entry.map(|entry| entry.path()).map_err(io_error("cannot read", dir))).collect()
}
