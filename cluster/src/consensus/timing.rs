//! Timeouts for detecting a dead leader.

use std::time::Duration;

/// Timeouts for detecting a dead leader. If its process dies, writes resume after about `election_max`, which is its
/// lease. If the leader only falls silent, a random time between `election_min` and `election_max` is added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    pub heartbeat: Duration,
    pub election_min: Duration,
    pub election_max: Duration,
    /// After a start, an only voter waits this long before it elects itself. Its disk may be from before other nodes
    /// joined, which only their calls can show.
    pub peer_wait: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(200),
            election_min: Duration::from_millis(600),
            election_max: Duration::from_millis(750),
            peer_wait: Duration::from_secs(2),
        }
    }
}
