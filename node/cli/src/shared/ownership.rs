//! A node's files belong to the owner of its data directory, also after root has run a command on them.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::init::return_to_owner;

use crate::CommandFailure;

/// The files that a node opens at its start lie no deeper. Below there may be millions.
const DEPTH: u8 = 3;
/// Some errors keep their cause only as text.
pub(crate) const DENIED: &str = "Permission denied";

fn directories(config: &NodeConfig) -> [&Path; 2] {
    [&config.node.data_dir, &config.keys.vault]
}

/// Call it after a command that may have written into the directories of these nodes, also if it has failed.
pub(crate) fn restore(configs: &[PathBuf]) -> Result<(), CommandFailure> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    // The command has reported a configuration that it needed and could not load.
    for config in configs.iter().filter_map(|path| NodeConfig::load(path).ok()) {
        directories(&config).into_iter().try_for_each(return_to_owner).map_err(|it| CommandFailure::of_file(&it))?;
    }
    Ok(())
}

/// A file in a node's directories that belongs to another user than the node.
pub(crate) struct ForeignFile {
    pub(crate) description: String,
    pub(crate) remedy: String,
}

/// Finds nothing in a directory of root: there the node runs as root, or its group has access.
pub(crate) fn find_foreign_file(config: &NodeConfig) -> Option<ForeignFile> {
    let owner = fs::metadata(&config.node.data_dir).ok().filter(|owner| owner.uid() != 0)?;
    let directories = directories(config).map(resolved);
    // A closed directory of keys comes first, because the vault may be in it.
    let ((file, uid), to_change) = match key_files(config).into_iter().find_map(|file| closed_to(&owner, file)) {
        Some(found) => (found.clone(), vec![found.0]),
        None => (directories.iter().find_map(|dir| find_foreign(dir, owner.uid(), DEPTH))?, directories.to_vec()),
    };
    let name = if uid == 0 { "root".to_owned() } else { format!("user {uid}") };
    let description = format!("{} belongs to {name}, but the node belongs to user {}", file.display(), owner.uid());
    // Other programs may keep their keys there, as in /etc/letsencrypt/live.
    if file.is_dir() && !directories.iter().any(|dir| file.starts_with(dir) || dir.starts_with(&file)) {
        let remedy =
            format!("copy the key into a directory of user {}, and name the copy in the configuration", owner.uid());
        return Some(ForeignFile { description, remedy });
    }
    let paths: Vec<String> = to_change.iter().map(|path| shell_quoted(path.display())).collect();
    Some(ForeignFile {
        description,
        remedy: format!("sudo chown -R {}:{} {}", owner.uid(), owner.gid(), paths.join(" ")),
    })
}

/// `chown -R` does not follow a link.
fn resolved(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| path.to_owned())
}

fn key_files(config: &NodeConfig) -> [&Path; 5] {
    let NodeConfig { keys, peer, client, admin, .. } = config;
    [&keys.node_key, &keys.cluster_key, &peer.private_key, &client.private_key, &admin.token_file]
}

/// Returns the file or its directory, if it is private to another user. Root may own keys that the node's group can read.
fn closed_to(owner: &fs::Metadata, file: &Path) -> Option<(PathBuf, u32)> {
    file.parent().into_iter().chain([file]).find_map(|path| {
        let found = fs::metadata(path).ok().filter(|it| it.uid() != owner.uid() && it.mode() & 0o055 == 0)?;
        Some((resolved(path), found.uid()))
    })
}

fn find_foreign(path: &Path, owner: u32, depth: u8) -> Option<(PathBuf, u32)> {
    let uid = fs::metadata(path).ok().filter(|_| !path.ends_with("lost+found"))?.uid();
    if uid != owner {
        return Some((path.to_owned(), uid));
    }
    let depth = depth.checked_sub(1)?;
    fs::read_dir(path).ok()?.flatten().find_map(|entry| find_foreign(&entry.path(), owner, depth))
}

/// Corrects the advice of a command that had no access to the directories of these nodes: their data is not damaged.
pub(crate) fn explain_failure(failure: CommandFailure, configs: &[PathBuf]) -> CommandFailure {
    let text = failure.to_string();
    if !text.contains(DENIED) {
        return failure;
    }
    let is_named = |config: &NodeConfig| directories(config).iter().any(|dir| text.contains(&*dir.to_string_lossy()));
    match configs.iter().filter_map(|path| NodeConfig::load(path).ok()).find(is_named) {
        Some(config) => denied(failure, &config),
        None => failure,
    }
}

/// Adds the cause of a "permission denied", unless the failure has it already, and the next step.
pub(crate) fn denied(failure: CommandFailure, config: &NodeConfig) -> CommandFailure {
    let (cause, remedy) = explain_denial(config);
    if failure.details.contains(&cause) { failure } else { failure.detail(cause).next(remedy) }
}

/// Returns the cause and the next step.
fn explain_denial(config: &NodeConfig) -> (String, String) {
    if let Some(ForeignFile { description, remedy }) = find_foreign_file(config) {
        return (description, remedy);
    }
    let own = rustix::process::geteuid().as_raw();
    let dir = &config.node.data_dir;
    match fs::metadata(dir).map(|dir| dir.uid()) {
        Ok(owner) if owner != own => (
            format!("{} belongs to user {owner}, but this is user {own}", dir.display()),
            format!(
                "run the command as that user, or run sudo chown -R {own} {}",
                shell_quoted(resolved(dir).display())
            ),
        ),
        _ => (format!("user {own} has no access"), "check the file's owner and mode with ls -l".to_owned()),
    }
}
