//! Events in the form that clients receive.

use serde::{Deserialize, Serialize};

use super::body::{Body, Forwarded, Mentions, Reaction, Recalled};
use super::call::ShownCall;
use super::poll::ShownPoll;
use super::thread::ThreadSummary;
use crate::group::{GroupChange, Role};
use crate::ids::{ClientMsgId, ConversationId, UserId};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ConversationEvent))]
pub struct WireEvent {
    pub conversation: ConversationId,
    pub seq: u64,
    pub time_ms: u64,
    #[serde(flatten)]
    pub content: EventContent,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = EventContent))]
#[serde(tag = "event", rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "nearly every event is a message")]
pub enum EventContent {
    Message {
        from: UserId,
        #[cfg_attr(feature = "openapi", schema(value_type = uuid::Uuid))]
        client_msg_id: ClientMsgId,
        /// Missing if the message was recalled.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        body: Option<Body>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply_to: Option<u64>,
        #[serde(default, skip_serializing_if = "Mentions::is_empty")]
        mentions: Mentions,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        forwarded: Option<Forwarded>,
        /// The `edited` event that set this body.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        edited_seq: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        recalled: Option<Recalled>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<Reaction>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pinned: bool,
        /// Only these users and the author can read the message. All members can if the list is empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        only_to: Vec<UserId>,
        /// The time when the message expires.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expires_ms: Option<u64>,
        /// The message expires once the other user has read it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        burn: bool,
        /// The message is an answer in the thread of the message with this `seq`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<u64>,
        /// The answers in this message's thread. Only pages of history and pins have it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        answers: Option<Box<ThreadSummary>>,
        /// Present if the message is a poll. Its body is then a text with the question and the options.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        poll: Option<Box<ShownPoll>>,
        /// Staff imported the message from another service. It is never unread, and may be older than earlier events.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        imported: bool,
        /// Present if the message is a call. Its body is then a text that describes the call.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        call: Option<Box<ShownCall>>,
        /// The app's own data. It is removed with the body.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        metadata: Option<Box<crate::metadata::Metadata>>,
    },
    /// A message that the caller may not read or has hidden. The event only keeps its `seq`.
    Hidden,
    /// The message at `target` has expired. Clients remove its content.
    Expired {
        target: u64,
    },
    GroupCreated {
        by: UserId,
        name: String,
        members: Vec<UserId>,
    },
    Joined {
        users: Vec<UserId>,
        by: UserId,
    },
    Left {
        user: UserId,
    },
    Kicked {
        user: UserId,
        by: UserId,
    },
    RoleChanged {
        user: UserId,
        role: Role,
        by: UserId,
    },
    /// The message at `target` has a new body. The body is missing if the message was recalled later.
    Edited {
        target: u64,
        by: UserId,
        #[cfg_attr(feature = "openapi", schema(value_type = uuid::Uuid))]
        client_msg_id: ClientMsgId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        body: Option<Body>,
    },
    /// The message at `target` was recalled. Clients remove its content.
    Recalled {
        target: u64,
        by: UserId,
    },
    Reacted {
        target: u64,
        by: UserId,
        reaction: String,
        on: bool,
    },
    Pinned {
        target: u64,
        by: UserId,
    },
    Unpinned {
        target: u64,
        by: UserId,
    },
    GroupChanged {
        change: GroupChange,
        by: UserId,
    },
    Banned {
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until_ms: Option<u64>,
        by: UserId,
    },
    Unbanned {
        user: UserId,
        by: UserId,
    },
    Muted {
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until_ms: Option<u64>,
        by: UserId,
    },
    Unmuted {
        user: UserId,
        by: UserId,
    },
    NicknameChanged {
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nickname: Option<String>,
    },
    Dissolved {
        by: UserId,
    },
    /// The poll at `target` has ended with these counts. `by` is missing if its time was over.
    PollClosed {
        target: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<UserId>,
        counts: Vec<u64>,
        voters: u64,
    },
    /// Users can now find the group by its name, or no longer.
    FindableChanged {
        findable: bool,
        by: UserId,
    },
    /// The call at `target` was answered, or has ended.
    CallChanged {
        target: u64,
        call: ShownCall,
    },
    /// An event of a later version of the service. Clients skip it. It is never sent.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Unknown,
}

impl EventContent {
    /// A new message without relations, changes or reactions.
    pub fn message(from: UserId, client_msg_id: ClientMsgId, body: Body) -> Self {
        Self::Message {
            from,
            client_msg_id,
            body: Some(body),
            reply_to: None,
            mentions: Mentions::default(),
            forwarded: None,
            edited_seq: None,
            recalled: None,
            reactions: Vec::new(),
            pinned: false,
            only_to: Vec::new(),
            expires_ms: None,
            burn: false,
            thread: None,
            answers: None,
            poll: None,
            imported: false,
            call: None,
            metadata: None,
        }
    }
}
