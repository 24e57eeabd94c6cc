//! Scheduled messages and reminders. They are items on their owner's home shard, whose leader carries them out. ADR 117.

use serde::{Deserialize, Serialize};

use crate::errors::ErrorCode;
use crate::ids::ClientMsgId;
use crate::sealed::SealedText;
use crate::wire::LaterState;

/// Feature level 6. The order of variants and fields is the log format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaterCommand {
    /// Adds an item. If the id is known, nothing changes. With `replace` it changes an item that still waits.
    Set { id: ClientMsgId, at_ms: u64, content: SealedText, from_backend: bool, replace: bool },
    /// Removes an item unless it is being sent. A backend removes only items that a backend has made.
    Withdraw { id: ClientMsgId, from_backend: bool },
    /// Moves an item on, unless it has changed since `version`. The outcome's seq is the new version.
    Advance { id: ClientMsgId, version: u64, stage: LaterStage, due_ms: u64 },
    /// Removes an item that is done, unless it has changed since `version`.
    Remove { id: ClientMsgId, version: u64 },
}

impl LaterCommand {
    pub(crate) fn size_bound(&self) -> usize {
        64 + if let Self::Set { content, .. } = self { content.len() } else { 0 }
    }

    /// The other commands are rejected if they have been applied before.
    pub(crate) fn repeatable(&self) -> bool {
        matches!(self, Self::Set { .. })
    }
}

/// How far an item has come. It is stored: new variants go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LaterStage {
    Waiting,
    /// The message may have been sent already.
    Sending {
        since_ms: u64,
    },
    /// The reminder is due, or the message was refused with `error`. The owner has not got the notice yet.
    Notifying {
        since_ms: u64,
        error: Option<ErrorCode>,
    },
    /// The item only stays for its owner to see.
    Ended {
        error: Option<ErrorCode>,
    },
}

impl LaterStage {
    pub fn error(self) -> Option<ErrorCode> {
        match self {
            Self::Waiting | Self::Sending { .. } => None,
            Self::Notifying { error, .. } | Self::Ended { error } => error,
        }
    }

    /// The state that clients see.
    pub fn state(self) -> LaterState {
        match self {
            Self::Waiting => LaterState::Waiting,
            Self::Sending { .. } => LaterState::Sending,
            _ if self.error().is_some() => LaterState::Failed,
            _ => LaterState::Due,
        }
    }
}
