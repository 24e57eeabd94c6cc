//! The nodes of `campanile backup drill` have the data of a cluster that still runs. They only answer requests: they
//! start no background service, and call no other server.

/// The drill sets this variable for its nodes.
pub const DRILL_VARIABLE: &str = "CAMPANILE_BACKUP_DRILL_NODE";

pub fn is_drill_node() -> bool {
    std::env::var_os(DRILL_VARIABLE).is_some()
}
