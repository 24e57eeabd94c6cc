//! Calls in the log. A call is a message, and its answer and its end are events: ADR 151.

use serde::{Deserialize, Serialize};

use crate::limits;
use crate::wire::ShownCall;

pub use protocol::call::{CallEnd, CallMode, CallPhase, Seat};

/// A call that is due later than this from now got its time from a wrong clock. It ends at once, because it might
/// otherwise stay open for years.
pub(crate) const DUE_WITHIN_MS: u64 = 2 * limits::CALL_LEASE_MS + limits::CLOCK_APART_MS;

/// Commands about the call at `seq`. The order of variants is the format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallCommand {
    /// The first answer in the log gets the callee's seat.
    Answer { seq: u64, seat: Seat },
    /// Ends the call only while it rings, because another device of the callee may have answered.
    Decline { seq: u64, busy: bool },
    /// Hangs up, for either user or the app. `lost` says that the media found no route.
    End { seq: u64, lost: bool },
    /// Says that the seat is still in the call.
    Renew { seq: u64, seat: Seat },
    /// Ends the call if its time is over. Only the shard's leader proposes this.
    Due { seq: u64 },
}

impl CallCommand {
    pub fn seq(self) -> u64 {
        match self {
            Self::Answer { seq, .. }
            | Self::Decline { seq, .. }
            | Self::End { seq, .. }
            | Self::Renew { seq, .. }
            | Self::Due { seq } => seq,
        }
    }
}

/// The state of a call that both users see. The answer and the end are set once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallProgress {
    pub mode: CallMode,
    pub started_ms: u64,
    pub answer: Option<CallAnswer>,
    pub end: Option<CallEnding>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallAnswer {
    pub seat: Seat,
    pub at_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallEnding {
    pub reason: CallEnd,
    /// A call that was not renewed counts until both seats were last known to be in it.
    pub at_ms: u64,
}

impl CallProgress {
    pub fn phase(&self) -> CallPhase {
        match (self.answer, self.end) {
            (_, Some(_)) => CallPhase::Ended,
            (Some(_), None) => CallPhase::Active,
            (None, None) => CallPhase::Ringing,
        }
    }

    /// Converts the state for clients.
    pub fn shown(&self) -> ShownCall {
        let ringing = ShownCall::new(self.mode, self.started_ms);
        let open = self.answer.map_or(ringing, |answer| ringing.answered(answer.seat, answer.at_ms));
        self.end.map_or(open, |end| open.ended(end.reason, end.at_ms))
    }
}
