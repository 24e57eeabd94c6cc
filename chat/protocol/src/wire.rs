//! Frames between a client and a node: one JSON object per WebSocket text message, subprotocol `campanile.v1.json`.
//! docs/build has the rules.
//!
//! Clients send a [`Request`], nodes a [`ServerFrame`]. The other types are parts of these.

mod answer;
mod body;
mod call;
mod error;
mod event;
mod factor;
pub mod group;
mod later;
mod link_preview;
mod live;
mod login;
mod poll;
mod presence;
pub mod privacy;
mod push;
mod recent;
mod request;
mod search;
mod stored_relations;
mod tables;
mod thread;
mod user;

pub use answer::{ConversationItem, Limits, Member, Resumption, ResyncReason, ServerFrame};
pub use body::{
    Attachment, Body, Button, Degrees, Forwarded, InThread, Life, Mentions, MergedItem, Reaction, Recalled, Relations,
};
pub use call::{CallSupport, IceServer, ShownCall};
pub use error::WireError;
pub use event::{EventContent, WireEvent};
pub use factor::{
    FactorChange, FactorKind, FactorList, FactorOffer, FactorProof, FactorSetup, NewPasskey, PasskeyAssertion,
    PasskeyItem, PasskeyRequest,
};
pub use later::{DueTime, LaterItem, LaterState, Reminder, SavedMessage, ScheduledMessage};
pub use link_preview::LinkPreview;
pub use live::{WatchEnd, WatchedRoom};
pub use login::{Credentials, Device, DeviceItem, LoginQuestion, LoginQuestionKind, Password, Revoked, Token};
pub use poll::{PollVote, ShownPoll};
pub use presence::{Appearance, Audience, PresenceState, ReadAudience, SignalBody, UserPresence};
pub use push::{PushCarrier, PushKeys, PushTarget, QuietHours};
pub use recent::{ReadOnly, RecentConversation, UnreadCount};
pub use request::{ClientFrame, Position, ReadMode, Request, Target};
pub use search::{MessageQuery, SearchHit};
pub(crate) use tables::FieldReader;
pub use tables::RequestGroup;
pub use thread::{ThreadItem, ThreadSummary};
pub use user::{AccountDirectory, Kept, OwnedPart, Person, Reader, UserItem, UserProfile};

/// The WebSocket subprotocol that a client must offer.
pub const SUBPROTOCOL: &str = "campanile.v1.json";

/// The same frames as MessagePack ([`crate::packed`]), in binary WebSocket messages.
pub const SUBPROTOCOL_PACKED: &str = "campanile.v1.msgpack";

/// The path of the WebSocket endpoint.
pub const PATH: &str = "/v1/connect";
/// The path prefix for uploads and downloads of files.
pub const FILES_PATH: &str = "/v1/files";

// serde's code for all frames is large. These functions are not generic, so no other crate compiles it again.
impl ServerFrame {
    /// Decodes a frame.
    #[inline(never)]
    pub fn from_json(text: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(text)
    }

    /// The id of the request that a frame answers, also if [`Self::from_json`] cannot decode it.
    pub fn re_in_json(text: &str) -> Option<u64> {
        #[derive(serde::Deserialize)]
        struct Response {
            re: u64,
        }
        serde_json::from_str::<Response>(text).ok().map(|response| response.re)
    }

    /// Encodes the frame.
    #[inline(never)]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("frames have text keys and no fallible fields")
    }
}
