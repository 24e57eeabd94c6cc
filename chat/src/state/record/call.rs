//! Records of calls. Neither media nor signals are stored.

use serde::{Deserialize, Serialize};

use crate::call::{CallProgress, Seat};
use crate::errors::ErrorCode;
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key::Space;
use crate::{limits, stored};

/// A call. The conversation and the seq of its message are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredCall {
    pub caller: UserId,
    pub caller_seat: Seat,
    pub progress: CallProgress,
    /// The seat's last renewal, or else the time of the answer. It is 0 before the answer.
    pub caller_seen_ms: u64,
    pub callee_seen_ms: u64,
}

impl StoredCall {
    /// Returns the seat that receives the signals of `seat`. `user` must be one of the conversation's two users.
    pub fn other_seat(&self, user: &UserId, seat: Seat) -> Result<Seat, ErrorCode> {
        self.check_seat(user, seat)?;
        let answer = self.progress.answer.ok_or(ErrorCode::CallTaken)?;
        Ok(if *user == self.caller { answer.seat } else { self.caller_seat })
    }

    /// Checks that the call is open, and that the seat is this user's. Both users know both seats.
    pub(crate) fn check_seat(&self, user: &UserId, seat: Seat) -> Result<(), ErrorCode> {
        if self.progress.end.is_some() {
            return Err(ErrorCode::CallEnded);
        }
        let own = match *user == self.caller {
            true => Some(self.caller_seat),
            false => self.progress.answer.map(|answer| answer.seat),
        };
        if own == Some(seat) { Ok(()) } else { Err(ErrorCode::CallTaken) }
    }

    pub(crate) fn both_seen_ms(&self) -> u64 {
        self.caller_seen_ms.min(self.callee_seen_ms)
    }

    /// The time at which an open call ends, unless it is answered or renewed.
    pub(crate) fn due_ms(&self) -> u64 {
        match self.progress.answer {
            Some(_) => self.both_seen_ms().saturating_add(limits::CALL_LEASE_MS),
            None => self.progress.started_ms.saturating_add(limits::CALL_RING_MS),
        }
    }
}

/// A call that rings or is active. Each of its two users has such a record, and is in its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenCall {
    pub conversation: ConversationId,
    pub seq: u64,
}

/// An open call that the shard's leader ends at `at_ms`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallDue {
    pub at_ms: u64,
    pub app: AppId,
    pub conversation: ConversationId,
    pub seq: u64,
}

stored! {
    StoredCall in Call: CALL {
        caller: G3, caller_seat: G1, progress: G3, caller_seen_ms: G2, callee_seen_ms: G2,
    } => CALLS;
    OpenCall in OpenCall: OPEN_CALL { conversation: G3, seq: G1 } => BOOKKEEPING.erased(ByOwnRule);
    CallDue in CallDue: OPEN_CALL { at_ms: G1, app: G1, conversation: G3, seq: G1 } => BOOKKEEPING.erased(ByOwnRule);
}
