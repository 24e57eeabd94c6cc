//! Records of live rooms. Neither viewers nor likes are stored.

use serde::{Deserialize, Serialize};

use crate::state::key::Space;
use crate::stored;

/// A group that is live. It is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveRoom {
    /// Messages that the room accepts in a second.
    pub rate: u32,
    /// The event that made the group live. Viewers receive nothing from before it.
    pub from_seq: u64,
}

/// Marks a member who wrote in a live room without joining it, and whose list therefore lacks the group. Both are in
/// the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveWriter {
    /// The room's last event when the user became a member.
    pub seq: u64,
}

stored! {
    LiveRoom in LiveRoom: OPERATION { rate: G1, from_seq: G1 } => LIVE_ROOMS;
    LiveWriter in LiveWriter: MEMBERSHIP { seq: G2 } => LIVE_WRITERS;
}
