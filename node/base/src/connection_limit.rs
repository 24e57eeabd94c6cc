//! Calculates how many connections of clients a node accepts. The node, `campanile doctor` and the sizing tool share
//! this rule.

use crate::config::NodeConfig;

/// The measured memory of an idle connection with TLS.
pub const IDLE_CONNECTION_BYTES: u64 = 39 << 10;
/// The memory that is planned for a connection. It leaves room for traffic and for the kernel's buffers.
const PLANNED_CONNECTION_BYTES: u64 = 64 << 10;
/// The memory that is planned for a busy node, besides its caches and connections.
const BUSY_NODE_BYTES: u64 = 256 << 20;
/// Resident memory reaches this multiple of `[storage] cache`.
pub const CACHE_FACTOR: u64 = 3;
/// The memory that is assumed if the system hides it. It allows about 50,000 connections.
const ASSUMED_MEMORY_BYTES: u64 = 4_000_000_000;
/// Open files for the database, logs and operators, and for the history of each shard.
const OWN_FILES: u64 = 128;
const SHARD_FILES: u64 = 16;
/// One in this many open files is left for other nodes, other services, and clients that are being refused.
const SPARE_FILES_SHARE: u64 = 32;
/// Clients get at least one in this many bytes and open files, because few nodes use all that is reserved for them.
const LEAST_CLIENT_SHARE: u64 = 8;
/// A machine that allows fewer connections is worth a warning.
pub const FEW_CONNECTIONS: u64 = 1_000;

/// The setting or resource that decides the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LimitCause {
    Setting,
    Memory,
    OpenFiles,
}

impl LimitCause {
    /// The name in logs and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Setting => "setting",
            Self::Memory => "memory",
            Self::OpenFiles => "open_files",
        }
    }

    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Setting, Self::Memory, Self::OpenFiles].into_iter().find(|cause| cause.name() == name)
    }

    /// The step that raises the limit.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::Setting => "raise [client] max_connections, then restart the node",
            Self::Memory => "add memory or set [client] max_connections, then restart the node",
            Self::OpenFiles => "raise LimitNOFILE= in the systemd unit, or ulimit -n, then restart the node",
        }
    }
}

/// The most connections of clients that a node accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionLimit {
    pub connections: u64,
    pub cause: LimitCause,
}

impl ConnectionLimit {
    /// `memory_bytes` is `None` if it is unknown, and `open_files` if there is no limit. Open files limit the setting
    /// too, because clients must not take those that the storage needs.
    pub fn new(config: &NodeConfig, memory_bytes: Option<u64>, open_files: Option<u64>) -> Self {
        let wanted = match config.client.max_connections {
            0 => {
                let bytes = left_for_clients(memory_bytes.unwrap_or(ASSUMED_MEMORY_BYTES), own_memory_bytes(config));
                Self { connections: bytes.div_ceil(PLANNED_CONNECTION_BYTES), cause: LimitCause::Memory }
            }
            set => Self { connections: u64::from(set), cause: LimitCause::Setting },
        };
        match open_files.map(|open_files| connections_for_files(config, open_files)) {
            Some(connections) if connections < wanted.connections => Self { connections, cause: LimitCause::OpenFiles },
            _ => wanted,
        }
    }
}

/// The memory that is planned for a node without its connections.
pub fn own_memory_bytes(config: &NodeConfig) -> u64 {
    let cache_bytes = config.storage.cache_bytes.saturating_mul(CACHE_FACTOR);
    cache_bytes.saturating_add(config.storage.search_cache_bytes).saturating_add(BUSY_NODE_BYTES)
}

/// The connections that a limit of open files leaves room for.
pub fn connections_for_files(config: &NodeConfig, open_files: u64) -> u64 {
    let shards_with_metadata = u64::from(config.cluster.shards) + 1;
    left_for_clients(open_files, OWN_FILES + shards_with_metadata * SHARD_FILES + open_files / SPARE_FILES_SHARE)
}

fn left_for_clients(all: u64, reserved: u64) -> u64 {
    all.saturating_sub(reserved).max(all / LEAST_CLIENT_SHARE)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(config: &NodeConfig, memory_mib: u64, open_files: u64) -> (u64, LimitCause) {
        let limit = ConnectionLimit::new(config, Some(memory_mib << 20), Some(open_files));
        (limit.connections, limit.cause)
    }

    #[test]
    fn the_scarcer_of_memory_and_open_files_decides_the_default() {
        let config = NodeConfig::default();
        assert_eq!(limit(&config, 2_048, 524_288), (23_552, LimitCause::Memory));
        assert_eq!(limit(&config, 16_384, 524_288), (252_928, LimitCause::Memory));
        assert_eq!(limit(&config, 16_384, 1_024), (592, LimitCause::OpenFiles));
        assert_eq!(ConnectionLimit::new(&config, None, None).connections, 51_820);
    }

    #[test]
    fn the_setting_overrides_memory_but_leaves_open_files_for_each_shard() {
        let mut config = NodeConfig::default();
        config.client.max_connections = 100_000;
        assert_eq!(limit(&config, 2_048, 524_288), (100_000, LimitCause::Setting));
        assert_eq!(limit(&config, 2_048, 65_536), (63_088, LimitCause::OpenFiles));
        config.cluster.shards += 100;
        assert_eq!(limit(&config, 2_048, 65_536), (61_488, LimitCause::OpenFiles));
    }

    #[test]
    fn a_machine_that_is_smaller_than_the_reserves_still_accepts_clients() {
        let config = NodeConfig::default();
        assert_eq!(limit(&config, 512, 524_288), (1_024, LimitCause::Memory));
        assert_eq!(limit(&config, 512, 256), (32, LimitCause::OpenFiles));
    }
}
