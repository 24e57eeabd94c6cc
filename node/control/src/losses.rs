//! Notes of lost data that a node and the commands `node repair` and `node reset` leave for each other in the data directory. They name no
//! user and no conversation, so erasures, holds and copies do not concern them. No backup has them.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Files of messages that no node has whole. The list exists once the node has had files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingFiles {
    pub missing: BTreeSet<Uuid>,
    /// Further ones, whose loss an operator has accepted.
    pub accepted: BTreeSet<Uuid>,
}

impl MissingFiles {
    fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("missing-files")
    }

    /// Returns `None` if there is no list. A damaged one counts as empty, and the next scrub fills it again.
    pub fn load(data_dir: &Path) -> Option<Self> {
        fs::read(Self::path(data_dir)).ok().map(|json| serde_json::from_slice(&json).unwrap_or_default())
    }

    pub fn save(&self, data_dir: &Path) -> io::Result<()> {
        storage::place::replace(&Self::path(data_dir), &serde_json::to_vec(self)?)
    }
}

/// Losses that an operator has accepted while the node was stopped, one in each line. The next start moves them into the
/// audit log.
pub struct AcceptedLosses(PathBuf);

impl AcceptedLosses {
    pub fn of(data_dir: &Path) -> Self {
        Self(data_dir.join("accepted-losses"))
    }

    /// Durable on return.
    pub fn add(&self, line: &str) -> io::Result<()> {
        let mut file = File::options().append(true).create(true).open(&self.0)?;
        writeln!(file, "{line}")?;
        file.sync_all()?;
        self.0.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all())
    }

    pub fn lines(&self) -> io::Result<Vec<String>> {
        match fs::read(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            text => Ok(String::from_utf8_lossy(&text?).lines().map(str::to_owned).collect()),
        }
    }

    pub fn remove(self) -> io::Result<()> {
        fs::remove_file(self.0)
    }
}

/// An empty file that exists until the node has done a step that must follow an accepted loss or a reset.
#[derive(Debug, Clone)]
pub struct DueStep(PathBuf);

impl DueStep {
    /// The cluster needs a new epoch, and its shards must be reconciled.
    pub fn epoch(data_dir: &Path) -> Self {
        Self(data_dir.join("epoch-due"))
    }

    /// The node's user keys may have generations of the history that was given up.
    pub fn key_check(data_dir: &Path) -> Self {
        Self(data_dir.join("key-check-due"))
    }

    pub fn is_set(&self) -> bool {
        self.0.exists()
    }

    /// Durable on return.
    pub fn set(&self) -> io::Result<()> {
        storage::place::replace(&self.0, &[])
    }

    /// A file that stays makes the node repeat the step, which does no harm.
    pub fn clear(&self) {
        let _ = fs::remove_file(&self.0);
    }
}
