//! The temporary directory of a drill or a rescue. It contains keys, so only its owner can read it, and it is always removed.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use storage::backup::{BackupError, Staging};
use uuid::Uuid;

const NAME: &str = "campanile-drill-";

/// A new directory, which is removed with its content when this is dropped.
pub(super) struct ScratchDirectory(Staging);

impl ScratchDirectory {
    /// Also removes directories of this user that killed drills left.
    pub(super) fn begin(within: &Path) -> Result<Self, BackupError> {
        let scratch = Self(Staging::begin(&within.join(format!("{NAME}{}", Uuid::now_v7())))?);
        scratch.remove_leftovers(within);
        Ok(scratch)
    }

    pub(super) fn dir(&self) -> &Path {
        self.0.dir()
    }

    fn remove_leftovers(&self, within: &Path) {
        let owner = |path: &Path| fs::symlink_metadata(path).ok().filter(fs::Metadata::is_dir).map(|found| found.uid());
        let user = owner(self.dir());
        for entry in fs::read_dir(within).into_iter().flatten().flatten() {
            let path = entry.path();
            let name = entry.file_name();
            let target =
                name.to_str().filter(|name| name.starts_with(NAME)).and_then(|name| name.strip_suffix(".partial"));
            if let Some(target) = target
                && path != self.dir()
                && owner(&path) == user
            {
                // `Staging::begin` removes an existing directory, unless another process uses it. Dropping the result
                // removes the new one.
                drop(Staging::begin(&within.join(target)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_killed_drill_left_goes_and_what_another_one_uses_stays() {
        let temp = tempfile::tempdir().unwrap();
        let left = temp.path().join(format!("{NAME}1.partial"));
        fs::create_dir_all(left.join("cluster")).unwrap();
        fs::create_dir(temp.path().join("notes.partial")).unwrap();
        let running = ScratchDirectory::begin(temp.path()).unwrap();
        assert!(!left.exists() && running.dir().exists());
        drop(ScratchDirectory::begin(temp.path()).unwrap());
        assert!(running.dir().exists());
        drop(running);
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1, "what is not a drill's is left alone");
    }
}
