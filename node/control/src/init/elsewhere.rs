//! A configuration outside the node's directory: under /etc, while data and keys are under /var/lib.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use super::{InitError, InitWriteError};
use crate::private_files::{self as files, private_file};

/// The location of the configuration of a single new node.
#[derive(Debug, Clone)]
pub(super) struct SeparateConfig {
    /// The final path of the node's own directory.
    node_dir: PathBuf,
    file: PathBuf,
}

impl SeparateConfig {
    pub(super) fn new(node_dir: &Path, file: &Path) -> Result<Self, InitError> {
        let absolute = |path: &Path| std::path::absolute(path).map_err(files::write_error(path));
        let node_dir = absolute(node_dir)?;
        let file = absolute(file)?;
        if file.symlink_metadata().is_ok() {
            return Err(InitError::Exists { dir: file });
        }
        Ok(Self { node_dir, file })
    }

    /// The directory that the paths in the configuration begin with.
    pub(super) fn node_dir(&self) -> &Path {
        &self.node_dir
    }

    /// Writes the configuration, and makes `link`, its usual path, a symbolic link to it.
    pub(super) fn write(&self, text: &str, link: &Path) -> Result<(), InitWriteError> {
        if let Some(parent) = self.file.parent() {
            std::fs::create_dir_all(parent).map_err(files::write_error(parent))?;
        }
        private_file(&self.file, text)?;
        files::hand_over(&self.file)?;
        symlink(&self.file, link).map_err(files::write_error(link))
    }

    /// Removes the configuration: it is useless without the node's directory.
    pub(super) fn remove(&self) {
        drop(std::fs::remove_file(&self.file));
    }
}
