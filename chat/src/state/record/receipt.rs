//! Records about read positions.

use serde::{Deserialize, Serialize};

use crate::ids::UserId;
use crate::state::key::Space;
use crate::stored;

/// The read position of a member who hides it. The conversation and the member are in the key. Members who show what
/// they have read have no such record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenRead {
    /// The position that other members see.
    pub shown: u64,
    /// The members who see the real position.
    pub viewers: Vec<UserId>,
}

impl HiddenRead {
    /// Returns the position that `viewer` sees. `read` is the real one.
    pub fn shown_to(&self, viewer: &UserId, read: u64) -> u64 {
        if self.viewers.contains(viewer) { read } else { self.shown.min(read) }
    }
}

stored! {
    HiddenRead in HiddenRead: MEMBERSHIP { shown: G2, viewers: G3 } => READING;
}
