//! Directories and files that are built under a temporary name, so that they are complete or absent.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown};
use std::path::{Path, PathBuf};

/// `mkfs` creates this directory in the root of a volume.
const LOST_AND_FOUND: &str = "lost+found";

/// Returns the temporary path: beside `target`, or in it if that is a directory already. It may be the root of a
/// volume, which cannot be renamed.
pub fn building(target: &Path, suffix: &str) -> PathBuf {
    if target.is_dir() {
        return target.join(suffix);
    }
    let mut name = target.file_name().unwrap_or_default().to_os_string();
    name.push(suffix);
    target.with_file_name(name)
}

/// True if `target` is absent or contains only `staging` and empty directories, which may be volumes for parts of the
/// new directory.
pub fn is_free(target: &Path, staging: &Path) -> bool {
    let is_ignored = |name: &OsStr| name == LOST_AND_FOUND || staging.file_name() == Some(name);
    match fs::read_dir(target) {
        Ok(entries) => entries.flatten().all(|entry| is_ignored(&entry.file_name()) || is_free(&entry.path(), staging)),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

/// Replaces the content of a file, so that it is the old or the new one after a crash. Durable on return.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let next = path.with_extension("next");
    let mut file = File::create(&next)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(next, path)?;
    sync_parent(path)
}

fn sync_parent(path: &Path) -> io::Result<()> {
    sync(path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}

/// Moves the finished directory to `target`. Durable on return.
pub fn settle(staging: &Path, target: &Path) -> io::Result<()> {
    if staging.parent() != Some(target) {
        fs::rename(staging, target)?;
        return sync_parent(target);
    }
    for entry in fs::read_dir(staging)? {
        let entry = entry?;
        let from = entry.path();
        let to = target.join(entry.file_name());
        if to.is_dir() { copy_into_volume(&from, &to)? } else { fs::rename(from, to)? }
    }
    sync(target)?;
    fs::remove_dir_all(staging)
}

/// Copies a part into a volume of its own, because a rename cannot cross file systems. Files are copied last, the
/// configuration among them: a node does not start from an interrupted copy.
fn copy_into_volume(part: &Path, volume: &Path) -> io::Result<()> {
    let mut entries = fs::read_dir(part)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(|entry| !entry.path().is_dir());
    for entry in entries {
        let from = entry.path();
        let to = volume.join(entry.file_name());
        let metadata = entry.metadata()?;
        if from.is_dir() {
            DirBuilder::new().mode(metadata.mode() & 0o777).create(&to)?;
            copy_into_volume(&from, &to)?;
        } else {
            // The copy has the mode of the original from the first byte on.
            fs::copy(from, &to)?;
            File::open(&to)?.sync_all()?;
        }
        // Only root makes directories for others, and may give them away.
        drop(lchown(&to, Some(metadata.uid()), Some(metadata.gid())));
    }
    sync(volume)
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn build(target: &Path) -> io::Result<()> {
        let staging = building(target, ".partial");
        assert!(is_free(target, &staging), "{}", target.display());
        fs::create_dir(&staging)?;
        assert!(is_free(target, &staging), "an unfinished directory counts as free");
        fs::create_dir(staging.join("in"))?;
        fs::write(staging.join("in/file"), "whole")?;
        settle(&staging, target)?;
        assert!(!staging.exists() && !is_free(target, &staging));
        assert_eq!(fs::read_to_string(target.join("in/file"))?, "whole");
        Ok(())
    }

    #[test]
    fn a_part_that_has_a_volume_is_copied_into_it_with_its_modes() {
        let dir = tempfile::tempdir().unwrap();
        let volume = dir.path().join("in");
        fs::create_dir(&volume).unwrap();
        let staging = building(dir.path(), ".partial");
        assert!(is_free(dir.path(), &staging));
        fs::create_dir_all(staging.join("in/keys")).unwrap();
        for file in ["in/keys/secret", "in/config", "ca"] {
            fs::write(staging.join(file), file).unwrap();
            fs::set_permissions(staging.join(file), fs::Permissions::from_mode(0o600)).unwrap();
        }
        settle(&staging, dir.path()).unwrap();
        assert!(!staging.exists() && !is_free(dir.path(), &staging));
        for file in ["in/keys/secret", "in/config", "ca"] {
            let copied = dir.path().join(file);
            assert_eq!(fs::read_to_string(&copied).unwrap(), file);
            assert_eq!(copied.metadata().unwrap().mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn it_is_built_where_nothing_is_and_in_an_empty_volume() {
        let dir = tempfile::tempdir().unwrap();
        build(&dir.path().join("new")).unwrap();
        let volume = dir.path().join("volume");
        fs::create_dir_all(volume.join(LOST_AND_FOUND)).unwrap();
        build(&volume).unwrap();
        assert!(volume.join(LOST_AND_FOUND).is_dir());
        let file = dir.path().join("file");
        fs::write(&file, "x").unwrap();
        assert!(!is_free(&file, &dir.path().join("file.partial")));
    }
}
