//! A stopped node, with its database open in a copy.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use node_base::config::{NodeConfig, NodeKeys};
use storage::{Engine, EngineOptions};

use super::RescueError;
use crate::shared::stopped::StoppedLock;

/// Parts of a data directory that are read in place, or that no backup has.
const NOT_COPIED: [&str; 7] = ["before-reset", "files", "audit-copies", "search", "spool", "usage", "lost+found"];

pub(super) struct Survivor {
    pub(super) config: NodeConfig,
    pub(super) keys: NodeKeys,
    /// The copy of the data directory.
    pub(super) copy: PathBuf,
    pub(super) engine: Engine,
    _lock: StoppedLock,
}

impl Survivor {
    pub(super) fn open(config: NodeConfig, keys: NodeKeys, copy: PathBuf) -> Result<Self, RescueError> {
        let node = config.node.id;
        let lock = StoppedLock::take(&config.node.data_dir).ok_or(RescueError::Running { node })?;
        copy_directory(&config.node.data_dir, &copy, &NOT_COPIED, &copy)?;
        let options = EngineOptions { dir: copy.clone(), ..config.storage_options(&keys) };
        let engine = Engine::open(options).map_err(|source| RescueError::Open { node, source })?;
        Ok(Self { config, keys, copy, engine, _lock: lock })
    }
}

/// Follows links, because a part may be on another disk. It leaves out the directory that has the whole `copy`.
fn copy_directory(from: &Path, to: &Path, skipped: &[&str], copy: &Path) -> Result<(), RescueError> {
    let failed = |path: &Path, source: io::Error| RescueError::Copy { path: path.to_owned(), source };
    fs::create_dir(to).map_err(|error| failed(from, error))?;
    let copy = &copy.canonicalize().map_err(|error| failed(from, error))?;
    for entry in fs::read_dir(from).map_err(|error| failed(from, error))? {
        let name = entry.map_err(|error| failed(from, error))?.file_name();
        let path = from.join(&name);
        if skipped.iter().any(|skipped| name == *skipped) || path.canonicalize().is_ok_and(|dir| copy.starts_with(dir))
        {
            continue;
        }
        if path.is_dir() {
            copy_directory(&path, &to.join(name), &[], copy)?;
        } else {
            // A copy of the content alone is writable, also if the original is not.
            let copied = File::open(&path).and_then(|mut file| io::copy(&mut file, &mut File::create(to.join(name))?));
            copied.map_err(|error| failed(&path, error))?;
        }
    }
    Ok(())
}
