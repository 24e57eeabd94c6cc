//! Creates the data directory of a new node. The identity inside keeps other nodes from using it.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use chat::ids::NodeId;
use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};

use super::{InitError, InitWriteError};

/// The cache while the directory is created. A running node takes the size from its configuration.
const CACHE_BYTES: u64 = 4 << 20;

pub(super) fn create(path: &Path, node_key: &NodeKey, cluster: &str, node: NodeId) -> Result<(), InitError> {
    let options = EngineOptions {
        dir: path.to_owned(),
        node_key: node_key.clone(),
        identity: DirectoryIdentity { cluster: cluster.to_owned(), node, name: format!("node-{node}") },
        cache_bytes: CACHE_BYTES,
    };
    Engine::create(&options).map_err(|source| InitError::Data { path: path.to_owned(), source })?;
    let private = std::fs::set_permissions(path, Permissions::from_mode(0o700));
    Ok(private.map_err(|source| InitWriteError { path: path.to_owned(), source })?)
}
