//! Raises the limit of open files, and finds the limit of connections on this machine.

use node_base::config::NodeConfig;
use node_base::connection_limit::{ConnectionLimit, FEW_CONNECTIONS, LimitCause};
use node_base::memory_limit::MemoryLimit;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the limit of open files as far as the system allows. It comes before the storage opens its files.
pub(super) fn raise_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // After a failure the old limit stays, and the limit of connections follows it.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}

/// Returns the limit of connections, and logs it with its cause.
pub(super) fn connection_limit(config: &NodeConfig) -> ConnectionLimit {
    let open = getrlimit(Resource::Nofile).current;
    let memory_bytes = MemoryLimit::of_process(None).map(|memory| memory.bytes);
    let limit = ConnectionLimit::new(config, memory_bytes, open);
    let connections = limit.connections;
    let cause = limit.cause.name();
    let expected = FEW_CONNECTIONS.max(u64::from(config.client.max_connections));
    let is_low = limit.cause != LimitCause::Setting && connections < expected;
    let next = limit.cause.remedy();
    // Collectors of logs know the first two names, with the fields `open` and `places`.
    let event = match limit.cause {
        LimitCause::OpenFiles if is_low => "few_descriptors",
        LimitCause::OpenFiles => "descriptors",
        LimitCause::Setting | LimitCause::Memory => "connection_limit",
    };
    if is_low {
        tracing::warn!(event, open, places = connections, cause, next, "the connection limit is low");
    } else {
        tracing::info!(event, open, places = connections, cause, "limit of connections");
    }
    limit
}
