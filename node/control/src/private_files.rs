//! Creates files and directories that only their owner can read, and syncs them to the disk.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Dir, FileType, Gid, Mode, OFlags, Uid, chownat, fchown, open, openat, statat};

/// The path that could not be written.
#[derive(Debug, thiserror::Error)]
#[error("cannot write {}", path.display())]
pub struct InitWriteError {
    pub path: PathBuf,
    pub source: std::io::Error,
}

pub(crate) fn write_error(path: &Path) -> impl FnOnce(std::io::Error) -> InitWriteError {
    let path = path.to_owned();
    move |source| InitWriteError { path, source }
}

/// Creates a file with mode 600. It must not exist.
pub fn private_file(path: &Path, content: &str) -> Result<(), InitWriteError> {
    file(path, content, 0o600)
}

/// Creates a file with mode 644. It must not exist.
pub(crate) fn public_file(path: &Path, content: &str) -> Result<(), InitWriteError> {
    file(path, content, 0o644)
}

fn file(path: &Path, content: &str, mode: u32) -> Result<(), InitWriteError> {
    let open = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    open.and_then(|mut file| file.write_all(content.as_bytes()).and_then(|()| file.sync_all()))
        .map_err(write_error(path))
}

/// Creates a directory with mode 700. It must not exist.
pub(crate) fn private_dir(path: &Path) -> Result<(), InitWriteError> {
    DirBuilder::new().mode(0o700).create(path).map_err(write_error(path))
}

/// Gives what root has made to the owner of the directory that it is in: a node does not run as root. `path` is a new file,
/// or a new directory with everything in it. Others cannot enter that until it is theirs.
pub fn hand_over(path: &Path) -> Result<(), InitWriteError> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let owner = std::fs::metadata(parent).map_err(write_error(parent))?;
    if !rustix::process::geteuid().is_root() || owner.uid() == 0 {
        return Ok(());
    }
    let owner = (Some(Uid::from_raw(owner.uid())), Some(Gid::from_raw(owner.gid())));
    let given = open(path, OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty()).and_then(|made| {
        if FileType::from_raw_mode(rustix::fs::fstat(&made)?.st_mode).is_dir() {
            give(&made, owner)
        } else {
            fchown(&made, owner.0, owner.1)
        }
    });
    given.map_err(|error| write_error(path)(error.into()))
}

/// Gives everything in a directory to its owner, if root has worked in that of another user.
pub fn return_to_owner(dir: &Path) -> Result<(), InitWriteError> {
    let Some(owner) = std::fs::metadata(dir).ok().filter(|owner| owner.uid() != 0) else { return Ok(()) };
    let opened = open(dir, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty());
    let owner = (Some(Uid::from_raw(owner.uid())), Some(Gid::from_raw(owner.gid())));
    opened.and_then(|opened| give(&opened, owner)).map_err(|error| write_error(dir)(error.into()))
}

/// Gives what belongs to root in a directory away, its content first. A running node may delete files meanwhile.
fn give(dir: &OwnedFd, owner: (Option<Uid>, Option<Gid>)) -> rustix::io::Result<()> {
    for entry in Dir::read_from(dir)? {
        let entry = entry?;
        let name = entry.file_name();
        if matches!(name.to_bytes(), b"." | b"..") {
            continue;
        }
        let given = statat(dir, name, AtFlags::SYMLINK_NOFOLLOW).and_then(|status| {
            if FileType::from_raw_mode(status.st_mode).is_dir() {
                let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
                give(&openat(dir, name, flags, Mode::empty())?, owner)
            } else if status.st_uid == 0 {
                chownat(dir, name, owner.0, owner.1, AtFlags::SYMLINK_NOFOLLOW)
            } else {
                Ok(())
            }
        });
        given.or_else(|error| if error == rustix::io::Errno::NOENT { Ok(()) } else { Err(error) })?;
    }
    if rustix::fs::fstat(dir)?.st_uid == 0 { fchown(dir, owner.0, owner.1) } else { Ok(()) }
}

/// Syncs a directory, which makes the names in it durable.
pub(crate) fn sync_dir(path: &Path) -> Result<(), InitWriteError> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(write_error(path))
}

/// Renames a file or a directory. A directory that it replaces must be empty.
pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), InitWriteError> {
    std::fs::rename(from, to).map_err(write_error(to))
}

/// Replaces a file: it has either the new content or the old one.
pub(crate) fn replace(
    path: &Path,
    write: impl FnOnce(&Path) -> Result<(), InitWriteError>,
) -> Result<(), InitWriteError> {
    let new = sibling(path, ".new");
    // The remains of an interrupted attempt.
    let _ = std::fs::remove_file(&new);
    write(&new)?;
    // The new file has the same readers as the old one, also if root replaces it.
    if let Ok(old) = std::fs::metadata(path) {
        drop(chown(&new, Some(old.uid()), Some(old.gid())));
        drop(std::fs::set_permissions(&new, old.permissions()));
    }
    rename(&new, path)?;
    // A bare name is in the current directory.
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).map_or_else(|| sync_dir(Path::new(".")), sync_dir)
}

/// The path where something is built before it gets its final name: beside it, so that the rename stays within one file
/// system.
pub(crate) fn sibling(target: &Path, suffix: &str) -> PathBuf {
    let mut name = target.file_name().unwrap_or_default().to_os_string();
    name.push(suffix);
    target.with_file_name(name)
}
