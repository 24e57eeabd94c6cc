//! Live rooms in the form that viewers receive.

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, UserId};

/// A live room at the moment when a viewer begins to watch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct WatchedRoom {
    pub group: GroupId,
    pub name: String,
    /// Messages that the room accepts in a second.
    pub rate: u32,
    /// The owner and the admins.
    pub admins: Vec<UserId>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub announcement: String,
    pub slow_mode_ms: u64,
    /// The viewer is a user with the right to write. A mute does not change this.
    pub may_send: bool,
    /// The viewer can mute and ban users, and recall their messages.
    pub may_moderate: bool,
}

impl WatchedRoom {
    pub fn new(group: GroupId, name: String, rate: u32) -> Self {
        Self {
            group,
            name,
            rate,
            admins: Vec::new(),
            announcement: String::new(),
            slow_mode_ms: 0,
            may_send: false,
            may_moderate: false,
        }
    }
}

/// The reason why a connection no longer watches a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WatchEnd {
    /// The room is no longer live.
    Ended,
    /// The user was banned from the room.
    Banned,
    /// The node cannot follow the room. Watch again after a random pause.
    #[serde(other)]
    Interrupted,
}
