//! Creates the data directory of a new node. The identity inside keeps other nodes from using it.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use chat::ids::NodeId;
use storage::{DirectoryFormat, DirectoryIdentity, Engine, EngineOptions, NodeKey};

use super::{InitError, InitWriteError};

/// The cache while the directory is created. A running node takes the size from its configuration.
const CACHE_BYTES: u64 = 4 << 20;

/// `level` is the cluster's feature level. While it is low, the node may go back to an earlier release, which only
/// opens directories in its own format.
pub(super) fn create(
    path: &Path,
    node_key: &NodeKey,
    cluster: &str,
    node: NodeId,
    level: u16,
) -> Result<(), InitError> {
    let options = EngineOptions {
        dir: path.to_owned(),
        node_key: node_key.clone(),
        identity: DirectoryIdentity { cluster: cluster.to_owned(), node, name: format!("node-{node}") },
        cache_bytes: CACHE_BYTES,
    };
    Engine::create_as(&options, DirectoryFormat::of_level(level))
        .map_err(|source| InitError::Data { path: path.to_owned(), source })?;
    let private = std::fs::set_permissions(path, Permissions::from_mode(0o700));
    Ok(private.map_err(|source| InitWriteError { path: path.to_owned(), source })?)
}
