//! Calls in the form that clients receive.

use serde::{Deserialize, Serialize};

use super::body::Body;
use super::event::EventContent;
use super::login::Password;
use crate::call::{CallEnd, CallMode, CallPhase, Seat};

/// The whole state of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = CallForm))]
#[non_exhaustive]
pub struct ShownCall {
    pub state: CallPhase,
    /// The caller has started with a camera.
    pub video: bool,
    /// Both sides must use only the relay, so that they do not learn each other's address.
    pub relay_only: bool,
    pub started_ms: u64,
    /// The seat that has answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub seat: Option<Seat>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answered_ms: Option<u64>,
    /// Present once the call has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<CallEnd>,
    /// The time from the answer to the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u64>,
}

impl ShownCall {
    /// A call that rings.
    pub fn new(CallMode { video, relay_only }: CallMode, started_ms: u64) -> Self {
        let state = CallPhase::Ringing;
        Self { state, video, relay_only, started_ms, seat: None, answered_ms: None, reason: None, duration_ms: None }
    }

    pub fn answered(self, seat: Seat, at_ms: u64) -> Self {
        Self { state: CallPhase::Active, seat: Some(seat), answered_ms: Some(at_ms), ..self }
    }

    pub fn ended(self, reason: CallEnd, at_ms: u64) -> Self {
        // The clock of a new leader may be behind.
        let duration_ms = self.answered_ms.map(|answered_ms| at_ms.saturating_sub(answered_ms));
        Self { state: CallPhase::Ended, reason: Some(reason), duration_ms, ..self }
    }

    /// The line for clients that do not know calls.
    pub fn to_text(self) -> String {
        let title = CallMode::new(self.video, self.relay_only).title();
        match (self.reason, self.duration_ms) {
            // The length alone would suggest a conversation, but the devices may never have reached each other.
            (Some(CallEnd::Lost), Some(duration_ms)) => {
                format!("{title}, connection lost after {}", duration_text(duration_ms / 1_000))
            }
            (_, Some(duration_ms)) => format!("{title}, {}", duration_text(duration_ms / 1_000)),
            (Some(CallEnd::Declined), None) => format!("Declined {}", title.to_ascii_lowercase()),
            (Some(_), None) => format!("Missed {}", title.to_ascii_lowercase()),
            (None, None) => title.to_owned(),
        }
    }
}

fn duration_text(seconds: u64) -> String {
    match seconds / 3_600 {
        0 => format!("{}:{:02}", seconds / 60, seconds % 60),
        hours => format!("{hours}:{:02}:{:02}", seconds / 60 % 60, seconds % 60),
    }
}

impl EventContent {
    /// The call of a message, or the new state of a call that has changed.
    pub fn call(&self) -> Option<&ShownCall> {
        match self {
            Self::Message { call, .. } => call.as_deref(),
            Self::CallChanged { call, .. } => Some(call),
            _ => None,
        }
    }

    /// Gives a message the state of its call, and the text for it. A message without a body stays as it is.
    pub fn show_call(&mut self, shown: ShownCall) {
        let Self::Message { body: Some(body), .. } = self else { return };
        *body = Body::Text { text: shown.to_text() };
        if let Self::Message { call, .. } = self {
            *call = Some(Box::new(shown));
        }
    }

    pub fn call_changed(target: u64, call: ShownCall) -> Self {
        Self::CallChanged { target, call }
    }
}

/// What a service offers beyond calls between two users.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct CallSupport {
    /// The service has a media server for `call_room`.
    pub groups: bool,
}

impl CallSupport {
    pub fn new(groups: bool) -> Self {
        Self { groups }
    }
}

/// A STUN or TURN server, in the form of WebRTC's `RTCIceServer`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct IceServer {
    pub urls: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credential: Option<Password>,
}

impl IceServer {
    pub fn turn(urls: Vec<String>, username: String, credential: String) -> Self {
        Self { urls, username: Some(username), credential: Some(Password(credential)) }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::body::open_body;
    use crate::ids::{ClientMsgId, UserId};

    #[test]
    fn the_text_of_a_call_says_how_it_ended() {
        let ringing = ShownCall::new(CallMode::new(false, false), 1_000);
        let active = ringing.answered(Seat(Uuid::nil()), 5_000);
        for (call, text) in [
            (active, "Voice call"),
            (ringing.ended(CallEnd::Cancelled, 2_000), "Missed voice call"),
            (ringing.ended(CallEnd::Declined, 2_000), "Declined voice call"),
            (active.ended(CallEnd::Completed, 192_900), "Voice call, 3:07"),
            (active.ended(CallEnd::Lost, 3_670_000), "Voice call, connection lost after 1:01:05"),
            (active.ended(CallEnd::Completed, 4_000), "Voice call, 0:00"),
        ] {
            assert_eq!(call.to_text(), text);
        }
    }

    #[test]
    fn a_call_opens_as_a_text_and_a_recalled_one_shows_nothing() {
        let mode = CallMode::new(true, false);
        let (kind, plain) = mode.plain_body();
        let body = open_body(kind, &plain).unwrap();
        assert_eq!(body, Body::Text { text: "Video call".into() });
        let mut message = EventContent::message(UserId::new("bob").unwrap(), ClientMsgId(Uuid::nil()), body);
        let mut recalled = message.clone();
        let EventContent::Message { body, .. } = &mut recalled else { panic!("{recalled:?}") };
        *body = None;

        let missed = ShownCall::new(mode, 0).ended(CallEnd::Missed, 1);
        message.show_call(missed);
        recalled.show_call(missed);
        assert_eq!((message.call(), recalled.call()), (Some(&missed), None));
        assert_eq!(serde_json::to_value(message).unwrap()["body"]["text"], "Missed video call");
    }
}
