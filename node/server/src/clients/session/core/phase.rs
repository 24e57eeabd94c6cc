//! The phases of a session.

use chat::wire::Position;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum SessionPhase {
    Connected,
    LoggingIn,
    /// Logged in, but nothing is delivered yet.
    Ready,
    Resuming {
        re: u64,
        have: Vec<Position>,
    },
    Live,
    Closing {
        since_ms: u64,
    },
}
