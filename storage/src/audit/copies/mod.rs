//! Copies of other nodes' logs, byte for byte, in `audit-copies/CLUSTER/node-N/` beside a node's own `audit/` (ADR 133).
//!
//! A copy consists of the bytes that its file [`COPY_STATE`] lists. New bytes are written behind them, and belong to the
//! copy once that file is replaced. So a copy is always of one moment, also after a crash.

mod keepers;
mod plan;
mod repair;
mod source;

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use chat::ids::NodeId;
use chat::state::record::{Node, NodeState};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

pub use self::keepers::{LOG_KEEPERS, LogKeepers};
pub use self::plan::{FirstDays, caught_up};
pub use self::repair::{LogVersion, PieceReader};
pub use self::source::{LogGap, LogSource};
use super::lengths::{COPY_STATE, LogCopyHead, LogCopyState};
use super::{Day, LogName};
use crate::limits::AUDIT_PIECE_BYTES;
use crate::place;

/// Bytes of one file of a node's logs. Backups store it, so its fields do not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPiece {
    pub source: LogSource,
    pub path: String,
    pub offset: u64,
    pub bytes: Bytes,
    /// No more bytes of this file follow.
    pub is_last: bool,
}

/// The copies on one node. Only one caller at a time may change the copy of a source.
pub struct LogCopies {
    root: PathBuf,
    heads: Mutex<BTreeMap<LogSource, LogCopyHead>>,
}

fn invalid(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, format!("{name:?} is not part of an audit log"))
}

/// Returns the names in a directory. There are none if it does not exist.
fn names_in(dir: &Path) -> io::Result<Vec<String>> {
    if !dir.is_dir() {
        return Ok(Vec::new());
    }
    fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

/// Returns the nodes for which `root` has a directory.
fn sources_in(root: &Path) -> io::Result<Vec<LogSource>> {
    let mut sources = Vec::new();
    for cluster in names_in(root)? {
        let names = names_in(&root.join(&cluster))?;
        let nodes = names.iter().filter_map(|name| name.strip_prefix("node-")?.parse().ok());
        sources.extend(nodes.map(|node| LogSource { cluster: cluster.clone(), node }));
    }
    Ok(sources)
}

/// Reads one piece of a log's file, from `offset` to `end` at most. `dir` has an original or a copy.
pub fn read_piece(dir: &Path, path: &str, offset: u64, end: u64) -> io::Result<Bytes> {
    plan::parse(path).ok_or_else(|| invalid(path))?;
    let mut bytes = vec![0; end.saturating_sub(offset).min(AUDIT_PIECE_BYTES as u64) as usize];
    let path = dir.join(path);
    let read = File::open(&path).and_then(|file| file.read_exact_at(&mut bytes, offset));
    read.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    Ok(bytes.into())
}

/// Passes on logs as the pieces of a whole copy. `read` is [`read_piece`] on the node that has them. `is_wanted` gets the
/// path and the length of each file of a log before its pieces.
pub fn each_piece(
    read: impl Fn(&str, u64, u64) -> io::Result<Bytes>,
    source: &LogSource,
    mut state: LogCopyState,
    mut is_wanted: impl FnMut(&str, u64) -> io::Result<bool>,
    mut take: impl FnMut(LogPiece) -> io::Result<()>,
) -> io::Result<()> {
    state.files = plan::unexpired(state.files, [Day(0); LogName::ALL.len()]);
    let encoded = state.encode();
    let files = state.files.iter().map(|(path, len)| (path.as_str(), *len));
    for (path, len) in files.chain([(COPY_STATE, encoded.len() as u64)]) {
        if len == 0 || (path != COPY_STATE && !is_wanted(path, len)?) {
            continue;
        }
        for offset in (0..len).step_by(AUDIT_PIECE_BYTES) {
            let end = len.min(offset + AUDIT_PIECE_BYTES as u64);
            let bytes = match path {
                COPY_STATE => encoded.slice(offset as usize..end as usize),
                _ => read(path, offset, end)?,
            };
            take(LogPiece { source: source.clone(), path: path.to_owned(), offset, bytes, is_last: end == len })?;
        }
    }
    Ok(())
}

impl LogCopies {
    /// Opens the copies of the node whose own logs are in `audit`. A copy with a damaged state counts as absent, so
    /// it is fetched again.
    pub fn beside(audit: &Path) -> io::Result<Self> {
        let root = audit.with_file_name("audit-copies");
        let with_head = |source: LogSource| {
            let state = LogCopyState::load(&root.join(source.path())).ok()?;
            Some((source, state.head))
        };
        let heads = sources_in(&root)?.into_iter().filter_map(with_head).collect();
        Ok(Self { root, heads: Mutex::new(heads) })
    }

    /// Returns the copies that count as absent because their state is missing or damaged.
    pub fn without_state(&self) -> io::Result<Vec<LogSource>> {
        let heads = self.heads();
        Ok(sources_in(&self.root)?.into_iter().filter(|source| !heads.contains_key(source)).collect())
    }

    pub fn heads(&self) -> BTreeMap<LogSource, LogCopyHead> {
        self.heads.lock().clone()
    }

    /// Returns a head for every node that ever wrote logs, with or without a copy. `nodes` are those of `cluster`, and
    /// `restored_ms` is a time after its restore, if there was one.
    pub fn expected(
        &self,
        cluster: &str,
        nodes: &[(NodeId, Node)],
        restored_ms: Option<u64>,
    ) -> BTreeMap<LogSource, LogCopyHead> {
        let mut heads = self.heads();
        if restored_ms.is_some() && heads.keys().all(|source| source.cluster == cluster) {
            heads.insert(LogSource::unknown(), LogCopyHead { ended_ms: restored_ms, ..LogCopyHead::default() });
        }
        for (node, known) in nodes {
            let head = heads.entry(LogSource { cluster: cluster.to_owned(), node: *node }).or_default();
            head.ended_ms = head.ended_ms.or((known.state == NodeState::Removed).then_some(known.since_ms));
        }
        heads
    }

    /// Returns the directory of a copy. It is read like a node's own audit directory.
    pub fn dir(&self, source: &LogSource) -> io::Result<PathBuf> {
        let cluster = &source.cluster;
        let is_name = !cluster.is_empty() && !cluster.starts_with('.') && !cluster.contains('/');
        if is_name { Ok(self.root.join(source.path())) } else { Err(invalid(cluster)) }
    }

    /// Returns the state of a copy, which is empty if there is none.
    pub fn state(&self, source: &LogSource) -> io::Result<LogCopyState> {
        let exists = self.heads.lock().contains_key(source);
        if exists { LogCopyState::load(&self.dir(source)?) } else { Ok(LogCopyState::default()) }
    }

    /// Returns the files of a copy that are missing or cut short, each with the bytes that it lacks.
    pub fn short_files(&self, source: &LogSource) -> io::Result<Vec<(String, Range<u64>)>> {
        let dir = self.dir(source)?;
        let lacking = self.state(source)?.files.into_iter().map(|(path, len)| {
            let found = dir.join(&path).metadata().map_or(0, |found| found.len());
            (path, found..len)
        });
        Ok(lacking.filter(|(_, lacking)| !lacking.is_empty()).collect())
    }

    /// Writes a piece. A file is durable after its last one.
    pub fn write(&self, piece: &LogPiece) -> io::Result<()> {
        if piece.path != COPY_STATE && plan::parse(&piece.path).is_none() {
            return Err(invalid(&piece.path));
        }
        let path = self.dir(&piece.source)?.join(&piece.path);
        fs::create_dir_all(path.parent().unwrap_or(&self.root))?;
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path)?;
        file.write_all_at(&piece.bytes, piece.offset)?;
        if piece.offset == 0 {
            // The directories of the log, the node, the cluster and all copies may be new.
            for dir in path.ancestors().skip(1).take_while(|dir| dir.starts_with(&self.root)) {
                File::open(dir)?.sync_all()?;
            }
        }
        if piece.is_last { file.sync_data() } else { Ok(()) }
    }

    /// Makes the written pieces part of the copy.
    pub fn commit(&self, source: &LogSource, state: &LogCopyState) -> io::Result<()> {
        save(&self.dir(source)?, state)?;
        self.heads.lock().insert(source.clone(), state.head);
        Ok(())
    }

    /// Notes that a node writes no more records for this cluster. Without a copy, the note is all that remains of it.
    pub fn end(&self, source: &LogSource, ended_ms: u64) -> io::Result<()> {
        let mut state = self.state(source)?;
        state.head.ended_ms = Some(ended_ms);
        self.commit(source, &state)
    }

    /// Begins a new copy. The old one is evidence of what the node had written, and stays until it expires.
    pub fn set_aside(&self, source: &LogSource, now_ms: u64) -> io::Result<()> {
        let dir = self.dir(source)?;
        fs::rename(&dir, dir.with_extension(format!("replaced-{now_ms}")))?;
        self.heads.lock().remove(source);
        let head = LogCopyHead { replaced_ms: Some(now_ms), ..LogCopyHead::default() };
        self.commit(source, &LogCopyState { head, ..LogCopyState::default() })
    }

    /// Does the same with the damaged logs of the stopped node `own` in `audit`, which begins new ones at its next start.
    /// Returns their new directory.
    pub fn set_aside_own(audit: &Path, own: &LogSource, now_ms: u64) -> io::Result<PathBuf> {
        let copies = Self::beside(audit)?;
        LogName::ALL.into_iter().try_for_each(|log| fs::create_dir_all(audit.join(log.as_str())))?;
        save(audit, &LogCopyState::of_directory(audit, LogCopyHead::default())?)?;
        let head = LogCopyHead { replaced_ms: Some(now_ms), ..LogCopyHead::default() };
        copies.commit(own, &LogCopyState { head, ..LogCopyState::default() })?;
        let aside = copies.dir(own)?.with_extension(format!("replaced-{now_ms}"));
        fs::rename(audit, &aside)?;
        // Signing keys and the journal would never expire.
        let others = names_in(&aside)?.into_iter().filter(|name| name != COPY_STATE).map(|name| aside.join(name));
        others.filter(|path| path.is_file()).try_for_each(fs::remove_file)?;
        Ok(aside)
    }

    /// Removes expired days from a copy, and from those that were set aside for it.
    pub fn expire(&self, source: &LogSource, first_days: FirstDays) -> io::Result<()> {
        let cluster = self.root.join(&source.cluster);
        let node = format!("node-{}", source.node);
        for name in names_in(&cluster)?.iter().filter(|name| name.split('.').next() == Some(node.as_str())) {
            let dir = cluster.join(name);
            let mut state = LogCopyState::load(&dir)?;
            state.files = plan::unexpired(state.files, first_days);
            save(&dir, &state)?;
            for log in LogName::ALL.map(LogName::as_str) {
                let paths = names_in(&dir.join(log))?.into_iter().map(|name| format!("{log}/{name}"));
                for path in paths.filter(|path| !state.files.contains_key(path)) {
                    fs::remove_file(dir.join(path))?;
                }
                if state.of_log(log).next().is_none() && dir.join(log).is_dir() {
                    fs::remove_dir(dir.join(log))?;
                }
            }
        }
        Ok(())
    }
}

fn save(dir: &Path, state: &LogCopyState) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    place::replace(&dir.join(COPY_STATE), &state.encode())
}
