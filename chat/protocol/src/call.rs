//! Calls between two users. A call is a message, and the log decides who has answered it: ADR 151.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::ClientMsgId;

/// One side of a call. A client makes a new UUID for each call, so two tabs of one device differ. The caller's seat is
/// the `client_msg_id` of the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct Seat(pub Uuid);

impl From<ClientMsgId> for Seat {
    fn from(id: ClientMsgId) -> Self {
        Self(id.0)
    }
}

/// What is fixed when a call starts. The order of fields is the stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CallMode {
    pub video: bool,
    /// All media goes through a relay, so that the two users do not learn each other's address.
    pub relay_only: bool,
}

impl CallMode {
    pub const fn new(video: bool, relay_only: bool) -> Self {
        Self { video, relay_only }
    }

    pub(crate) fn title(self) -> &'static str {
        if self.video { "Video call" } else { "Voice call" }
    }
}

/// The state of a call. It only moves forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = CallState))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CallPhase {
    Ringing,
    Active,
    Ended,
}

/// The reason why a call has ended.
// The order of variants is the stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = CallEndReason))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CallEnd {
    /// A user hung up after the answer.
    Completed,
    /// A seat was not renewed, or the devices found no route to each other.
    Lost,
    /// Nobody answered in time.
    Missed,
    /// The caller hung up before an answer.
    Cancelled,
    /// The called user refused the call.
    Declined,
    /// The called user was in another call.
    Busy,
}

impl CallEnd {
    /// Returns true if the called user has neither answered nor declined.
    pub fn is_missed(self) -> bool {
        matches!(self, Self::Missed | Self::Cancelled | Self::Busy)
    }
}
