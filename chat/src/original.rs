//! The message that a change refers to.

use serde::{Deserialize, Serialize};

use crate::event::BodyKind;
use crate::ids::{ClientMsgId, UserId};

/// A message as it is in the log. The proposer of a change reads it there, because the state only has its position. All
/// proposers read the same values, except for the app's window.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Original {
    pub seq: u64,
    pub author: UserId,
    pub client_msg_id: ClientMsgId,
    pub time_ms: u64,
    pub kind: BodyKind,
    /// True if the message cannot be edited.
    pub fixed: bool,
    /// The time after sending in which the author may change the message, by the proposer's copy of the app's settings.
    pub window_ms: u64,
}
