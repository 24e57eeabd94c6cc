//! Reads the files that a command names.

use std::path::Path;

use node_base::config::{ConfigError, ConfigProblem, NodeConfig, NodeKeys};
use node_control::exit::Exit;
use security::text_files::read_text;

use crate::{Code, CommandFailure};

/// Loads a configuration. The failure lists all its problems.
pub(crate) fn load_config(path: &Path) -> Result<NodeConfig, CommandFailure> {
    load_config_with_warnings(path).map(|(config, _)| config)
}

/// For the commands that check or start a node. In all others, the warnings would only be in the way.
pub(crate) fn load_config_with_warnings(path: &Path) -> Result<(NodeConfig, Vec<ConfigProblem>), CommandFailure> {
    NodeConfig::load_with_warnings(path).map_err(|error| match &error {
        ConfigError::Read { source, .. } if source.kind() == std::io::ErrorKind::PermissionDenied => {
            CommandFailure::of_file(&error).next("run this as the node's user, or check the file's owner with ls -l")
        }
        ConfigError::Read { .. } => CommandFailure::new(Code::File, Exit::Configuration, error.to_string())
            .because(&error)
            .next("campanile cluster init --dir DIR --nodes 3 makes complete configurations"),
        ConfigError::Invalid { problems, .. } => problems
            .iter()
            .fold(
                CommandFailure::new(Code::Configuration, Exit::Configuration, error.to_string()),
                CommandFailure::detail,
            )
            .next("campanile config default shows and explains every key"),
    })
}

/// Loads the keys that a configuration names.
pub(crate) fn load_keys(config: &NodeConfig) -> Result<NodeKeys, CommandFailure> {
    config.load_keys().map_err(|error| CommandFailure::of_file(&error))
}

pub(crate) fn read_file(path: &Path) -> Result<Vec<u8>, CommandFailure> {
    std::fs::read(path).map_err(|error| CommandFailure::unreadable(path, &error))
}

/// Reads a text in any encoding that editors write.
pub(crate) fn read_text_file(path: &Path) -> Result<String, CommandFailure> {
    read_text(path).map_err(|error| CommandFailure::unreadable(path, &error))
}

/// Reads a secret from a file that only its owner may read.
pub(crate) fn read_secret(path: &Path) -> Result<zeroize::Zeroizing<String>, CommandFailure> {
    node_base::config::read_secret_text(path).map_err(|error| CommandFailure::of_file(&error))
}
