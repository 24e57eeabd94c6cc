//! The lengths of the files of a node's four logs. Apart from their provisional notes the files only grow, so lengths and
//! those notes describe one moment of the logs.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::LogName;
use crate::record;

/// The file that says which bytes belong to a copy.
pub const COPY_STATE: &str = "copy";

/// By paths such as `login/2026-11-30.seg`.
pub type FileLengths = BTreeMap<String, u64>;

/// By path, the last note of a file, which a later one may replace.
pub type ProvisionalNotes = BTreeMap<String, Bytes>;

/// The lengths after the writer's last commit. Clones share them.
#[derive(Clone, Default)]
pub struct CommittedLengths(Arc<Mutex<CommittedFiles>>);

#[derive(Default)]
struct CommittedFiles {
    /// With the provisional notes.
    lengths: FileLengths,
    provisional: ProvisionalNotes,
    commits: u64,
}

impl CommittedLengths {
    pub fn state(&self, head: LogCopyHead) -> LogCopyState {
        let committed = self.0.lock();
        let provisional = committed.provisional.clone();
        let settled = |(path, len): (&String, &u64)| {
            (path.clone(), len.saturating_sub(provisional.get(path).map_or(0, |note| note.len() as u64)))
        };
        LogCopyState { head, files: committed.lengths.iter().map(settled).collect(), provisional }
    }

    /// Returns a number that changes with the files, also if a note is replaced by one of the same length.
    pub fn version(&self) -> u64 {
        let committed = self.0.lock();
        committed.lengths.values().sum::<u64>() + committed.commits
    }

    pub(super) fn extend(&self, grown: Vec<(String, u64)>, provisional: ProvisionalNotes) {
        let mut committed = self.0.lock();
        committed.lengths.extend(grown);
        committed.provisional = provisional;
        committed.commits += 1;
    }

    /// Only the writer calls this, between two commits.
    pub(super) fn measure(&self, dir: &Path) -> io::Result<()> {
        let mut lengths = FileLengths::new();
        for log in LogName::ALL.map(LogName::as_str).into_iter().filter(|log| dir.join(log).is_dir()) {
            for entry in fs::read_dir(dir.join(log))? {
                let entry = entry?;
                lengths.insert(format!("{log}/{}", entry.file_name().to_string_lossy()), entry.metadata()?.len());
            }
        }
        self.0.lock().lengths = lengths;
        Ok(())
    }
}

/// How far a copy goes. Times are Unix milliseconds. It is stored and sent, so its fields do not change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCopyHead {
    /// The copy has every record that was durable at this time. Zero if nothing was ever copied.
    pub as_of_ms: u64,
    /// The [`CommittedLengths::version`] of the original at that time, which shows whether it has changed since.
    pub bytes: u64,
    /// The node closed its logs to leave the cluster, so there are no later records.
    pub is_final: bool,
    /// When the node was removed, or its cluster was restored.
    pub ended_ms: Option<u64>,
    /// When the node's logs were found not to continue the earlier copy.
    pub replaced_ms: Option<u64>,
}

/// The content of [`COPY_STATE`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCopyState {
    pub head: LogCopyHead,
    pub files: FileLengths,
    /// Each follows the bytes that `files` counts. Earlier releases lack them, so they are stored and sent apart.
    #[serde(skip)]
    pub provisional: ProvisionalNotes,
}

impl LogCopyState {
    /// Lists the files of a stopped node's own logs as they are, without opening the logs. Logs may be missing.
    pub fn of_directory(dir: &Path, head: LogCopyHead) -> io::Result<Self> {
        let lengths = CommittedLengths::default();
        lengths.measure(dir)?;
        Ok(lengths.state(head))
    }

    pub(super) fn load(dir: &Path) -> io::Result<Self> {
        let bytes = fs::read(dir.join(COPY_STATE))?;
        let with_notes = record::decode(&bytes).map(|(state, provisional): (Self, _)| Self { provisional, ..state });
        with_notes.or_else(|_| record::decode(&bytes)).map_err(io::Error::other)
    }

    pub(super) fn encode(&self) -> Bytes {
        if self.provisional.is_empty() { record::encode(self) } else { record::encode(&(self, &self.provisional)) }
    }

    /// Returns the names and lengths of one log's files.
    pub(super) fn of_log<'a>(&'a self, log: &'a str) -> impl Iterator<Item = (&'a str, u64)> {
        self.files.iter().filter_map(move |(path, len)| Some((path.strip_prefix(log)?.strip_prefix('/')?, *len)))
    }
}
