//! The default for `--config`: the configuration of the node that is installed on this machine.

use std::path::{Path, PathBuf};

use super::set_aside;

const VARIABLE: &str = "CAMPANILE_CONFIG";
/// The path that packages use.
const DEFAULT_PATH: &str = "/etc/campanile/campanile.toml";
/// The directory of a node that joined with its machine's package.
const JOINED_DIR: &str = "/var/lib/campanile/node";

pub(crate) fn config() -> Option<PathBuf> {
    let from_variable = std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from);
    // The file counts even if only root may read it.
    from_variable.or_else(|| Some(PathBuf::from(DEFAULT_PATH)).filter(|path| path.symlink_metadata().is_ok()))
}

/// Where a package has the configuration and the directory of a node that joins a cluster. `None` without a package.
pub(crate) fn joining_paths() -> Option<(PathBuf, PathBuf)> {
    let config = PathBuf::from(DEFAULT_PATH);
    let dir = PathBuf::from(JOINED_DIR);
    let is_installed = [&config, &dir].into_iter().all(|path| path.parent().is_some_and(Path::is_dir));
    // An earlier node of this machine keeps its directory.
    let dir = if dir.exists() { set_aside::free_name(&dir, "new") } else { dir };
    is_installed.then_some((config, dir))
}

/// The command that starts the node of this machine's package again. `None` if another one is meant, or without systemd.
pub(crate) fn restart_command(config: &Path) -> Option<String> {
    let is_installed = config == Path::new(DEFAULT_PATH) && Path::new("/run/systemd/system").is_dir();
    is_installed.then(|| "sudo systemctl restart campanile".to_owned())
}
