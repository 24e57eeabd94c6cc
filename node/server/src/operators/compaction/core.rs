//! Decides whether a node compacts its database now. If not, it gives the reason.

use std::time::Duration;

use chat::limits;
use cluster::NotNow;

/// Minimum duration of a turn, in milliseconds: stop, start, catch up.
const TURN_BASE_MS: u64 = 120_000;
/// Bytes per second that a compaction handles on a slow disk: it reads the old database, and writes and reads the new
/// one.
const COMPACTION_BYTES_PER_S: u64 = 8 << 20;

/// The state of the node itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NodeState {
    /// Time since the process started.
    pub(super) up: Duration,
    /// An operator drained the node, or it is stopping.
    pub(super) draining: bool,
    /// A backup is copying its shards.
    pub(super) backing_up: bool,
    /// The program's file still exists, so the node can start again.
    pub(super) program_exists: bool,
    pub(super) live_bytes: u64,
    pub(super) free_bytes: u64,
    /// Free bytes that the node needs for its work.
    pub(super) stop_below: u64,
}

/// The reason why a node does not compact its database yet.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WaitReason {
    #[error("the node compacts only when it is restarted ([storage] compact)")]
    Restart,
    #[error("the node started {up_s} s ago, and compacts after {pause_s} s at the earliest ([storage] compact_pause)")]
    Pause { up_s: u64, pause_s: u64 },
    #[error("the node is drained")]
    Drained,
    #[error("a backup of the node is being made")]
    Backup,
    #[error("the executable is missing: restart the node manually to compact")]
    Program,
    #[error("the copy needs {needed_mib} MiB of free disk, and {free_mib} MiB are free")]
    DiskSpace { needed_mib: u64, free_mib: u64 },
    #[error(transparent)]
    Cluster(#[from] NotNow),
}

/// Checks the node itself, before its peers are asked.
pub(super) fn obstacle(node: &NodeState, automatic: bool, pause: Duration) -> Option<WaitReason> {
    let needed = node.live_bytes.saturating_add(node.stop_below);
    if !automatic {
        Some(WaitReason::Restart)
    } else if !node.program_exists {
        Some(WaitReason::Program)
    } else if node.up < pause {
        Some(WaitReason::Pause { up_s: node.up.as_secs(), pause_s: pause.as_secs() })
    } else if node.draining {
        Some(WaitReason::Drained)
    } else if node.backing_up {
        Some(WaitReason::Backup)
    } else if node.free_bytes < needed {
        Some(WaitReason::DiskSpace { needed_mib: needed >> 20, free_mib: node.free_bytes >> 20 })
    } else {
        None
    }
}

/// The duration of a turn.
pub(super) fn turn_ms(database_bytes: u64) -> u64 {
    TURN_BASE_MS.saturating_add(database_bytes.saturating_mul(1_000) / COMPACTION_BYTES_PER_S).min(limits::TURN_MS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: NodeState = NodeState {
        up: Duration::from_secs(100),
        draining: false,
        backing_up: false,
        program_exists: true,
        live_bytes: 10 << 20,
        free_bytes: 30 << 20,
        stop_below: 20 << 20,
    };

    fn obstacle_of(node: NodeState) -> Option<WaitReason> {
        obstacle(&node, true, Duration::from_secs(100))
    }

    #[test]
    fn a_node_that_is_well_waits_for_nothing_of_its_own() {
        assert_eq!(obstacle_of(GOOD), None);
        assert_eq!(obstacle(&GOOD, false, Duration::ZERO), Some(WaitReason::Restart));
    }

    #[test]
    fn what_it_waits_for_is_said() {
        let pause = WaitReason::Pause { up_s: 99, pause_s: 100 };
        assert_eq!(
            obstacle_of(NodeState { up: Duration::from_secs(99), ..GOOD }),
            Some(pause),
            "it cannot restart over and over"
        );
        assert_eq!(
            obstacle_of(NodeState { draining: true, ..GOOD }),
            Some(WaitReason::Drained),
            "it would come back undrained"
        );
        assert_eq!(obstacle_of(NodeState { backing_up: true, ..GOOD }), Some(WaitReason::Backup));
        assert_eq!(obstacle_of(NodeState { program_exists: false, ..GOOD }), Some(WaitReason::Program));
        let no_room = WaitReason::DiskSpace { needed_mib: 30, free_mib: 29 };
        assert_eq!(obstacle_of(NodeState { free_bytes: (30 << 20) - 1, ..GOOD }), Some(no_room));
    }

    #[test]
    fn a_turn_is_as_long_as_the_database_is_large_and_has_an_end() {
        assert_eq!((turn_ms(0), turn_ms(80 << 20)), (120_000, 130_000));
        assert_eq!(turn_ms(u64::MAX), limits::TURN_MS_MAX);
    }
}
