//! The lengths of the files of a node's four logs. The files only grow, so their lengths describe one moment of the logs.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::LogName;
use crate::record;

/// The file that says which bytes belong to a copy.
pub const COPY_STATE: &str = "copy";

/// By paths such as `login/2026-11-30.seg`.
pub type FileLengths = BTreeMap<String, u64>;

/// The lengths after the writer's last commit. Clones share them.
#[derive(Clone, Default)]
pub struct CommittedLengths(Arc<Mutex<FileLengths>>);

impl CommittedLengths {
    pub fn get(&self) -> FileLengths {
        self.0.lock().clone()
    }

    /// Returns the sum of all lengths.
    pub fn bytes(&self) -> u64 {
        self.0.lock().values().sum()
    }

    pub(super) fn extend(&self, grown: Vec<(String, u64)>) {
        self.0.lock().extend(grown);
    }

    /// Only the writer calls this, between two commits.
    pub(super) fn measure(&self, dir: &Path) -> io::Result<()> {
        let mut lengths = FileLengths::new();
        for log in LogName::ALL.map(LogName::as_str) {
            for entry in fs::read_dir(dir.join(log))? {
                let entry = entry?;
                lengths.insert(format!("{log}/{}", entry.file_name().to_string_lossy()), entry.metadata()?.len());
            }
        }
        *self.0.lock() = lengths;
        Ok(())
    }
}

/// How far a copy goes. Times are Unix milliseconds. It is stored and sent, so its fields do not change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCopyHead {
    /// The copy has every record that was durable at this time. Zero if nothing was ever copied.
    pub as_of_ms: u64,
    /// The size of the original at that time, which shows whether it has changed since.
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
}

impl LogCopyState {
    pub(super) fn load(dir: &Path) -> io::Result<Self> {
        record::decode(&fs::read(dir.join(COPY_STATE))?).map_err(io::Error::other)
    }

    /// Returns the names and lengths of one log's files.
    pub(super) fn of_log<'a>(&'a self, log: &'a str) -> impl Iterator<Item = (&'a str, u64)> {
        self.files.iter().filter_map(move |(path, len)| Some((path.strip_prefix(log)?.strip_prefix('/')?, *len)))
    }
}
