//! Gives the nodes of a restored cluster the settings of the old ones.

use std::fs;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use node_base::config::NodeConfig;
use node_control::saved_settings::{CarriedSettings, SavedSettings, with_absolute_paths};

/// What the operator should know about the settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RestoredSettings {
    /// Keys that are not set, because their files were not in the backup.
    pub(crate) missing: Vec<(String, PathBuf)>,
    /// Settings that reach others are in a file of their own, [`SavedSettings::OUTSIDE`].
    pub(crate) is_quiet: bool,
    /// Clients got a certificate that is not the cluster's.
    pub(crate) own_certificate: bool,
    /// The address that clients are told.
    pub(crate) url: Option<String>,
    /// Other machines reached the old node here, and do not reach the new one.
    pub(crate) old_address: Option<SocketAddr>,
    /// Settings that the new nodes could not use, each with the reason. They have the defaults for these.
    pub(crate) left_out: Vec<(String, String)>,
    /// The old node needed `[keys] unlock`, and the new ones do not.
    pub(crate) had_unlock: bool,
}

/// Completes the configurations of new nodes.
pub(super) fn restore_settings(
    saved: &SavedSettings,
    configs: &[PathBuf],
    old_is_gone: bool,
) -> io::Result<RestoredSettings> {
    let mut restored = RestoredSettings { had_unlock: saved.had_unlock(), ..RestoredSettings::default() };
    for path in configs {
        let carried = saved.carry_over(&fs::read_to_string(path)?, path, old_is_gone).map_err(io::Error::other)?;
        write(path, &carried)?;
        restored.is_quiet = carried.outside.is_some();
        restored.missing = carried.missing;
        restored.left_out = carried.left_out;
    }
    if let Some(config) = configs.first() {
        let config = NodeConfig::load(config).map_err(io::Error::other)?;
        restored.own_certificate = config.client.certificate != config.peer.certificate;
        restored.url = config.client.url;
        let is_local = config.client.listen.ip().is_loopback();
        restored.old_address = saved.client_address().filter(|old| is_local && !old.ip().is_loopback());
    }
    Ok(restored)
}

fn write(config: &Path, carried: &CarriedSettings) -> io::Result<()> {
    carried.write_files(config.parent().unwrap_or(Path::new("")))?;
    fs::remove_file(config)?;
    write_private(config, &carried.config)
}

/// Moves the configuration of a node out of its directory, for example to `/etc`. A link stays in its place.
pub(crate) fn move_config(config: &Path, to: &Path) -> io::Result<()> {
    let config = std::path::absolute(config)?;
    let to = std::path::absolute(to)?;
    let base = config.parent().unwrap_or(Path::new("/"));
    let absolute = |file: &Path| with_absolute_paths(&fs::read_to_string(file)?, base).map_err(io::Error::other);
    // These sections will be appended to the configuration in its new place.
    let outside = base.join(SavedSettings::OUTSIDE);
    if outside.exists() {
        fs::write(&outside, absolute(&outside)?)?;
    }
    if let Some(parent) = to.parent() {
        fs::create_dir_all(parent)?;
    }
    write_private(&to, &absolute(&config)?)?;
    fs::remove_file(&config)?;
    std::os::unix::fs::symlink(&to, &config)
}

/// Writes a new file that only its owner may read.
fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_that_are_appended_to_a_moved_configuration_find_their_files() {
        let temp = tempfile::tempdir().unwrap();
        let old = temp.path().join("old.toml");
        fs::write(&old, "[notify]\nwebhook_key = \"webhook.secret\"\n").unwrap();
        fs::write(temp.path().join("webhook.secret"), "secret").unwrap();
        let node = temp.path().join("node-1");
        let config = node.join("campanile.toml");
        fs::create_dir(&node).unwrap();
        fs::write(&config, "[node]\ndata_dir = \"data\"\n").unwrap();
        let restored = restore_settings(&SavedSettings::read(&old).unwrap(), std::slice::from_ref(&config), false);
        assert!(restored.unwrap().is_quiet);

        let moved = temp.path().join("etc/campanile.toml");
        move_config(&config, &moved).unwrap();
        let appended =
            fs::read_to_string(&moved).unwrap() + &fs::read_to_string(node.join(SavedSettings::OUTSIDE)).unwrap();
        fs::write(&moved, appended).unwrap();
        let loaded = NodeConfig::load(&moved).unwrap();
        assert_eq!(loaded.node.data_dir, node.join("data"));
        assert_eq!(fs::read_to_string(loaded.notify.webhook_key.unwrap()).unwrap(), "secret");
    }
}
