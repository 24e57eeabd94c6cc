//! Messages to a conversation actor. [`crate::messaging::router`] sends requests on the leader node of the conversation's shard.
//! The answer comes through the request's own channel. A full mailbox is answered with [`ActionFailure::Overloaded`].

use actix::Message;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{NodeId, UserId};
use chat::limits;
use cluster::{ProposeError, Proposed};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The position of a request among its session's requests to the same conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RequestOrder {
    pub(crate) session: Uuid,
    /// The session's number of the request. A retry has the same number.
    pub(crate) ticket: u64,
    /// The request before it, if that has no answer yet. Then this request is only accepted after that one.
    pub(crate) after: Option<u64>,
}

/// Returns a session id for requests of the server API. Ids of clients' sessions have version 7 (RFC 9562), these have
/// version 8. So the leader recognizes a backend's request without a field for it.
pub(crate) fn new_backend_session() -> Uuid {
    uuid::Builder::from_custom_bytes(Uuid::now_v7().into_bytes()).into_uuid()
}

pub(crate) fn is_backend_session(session: Uuid) -> bool {
    session.get_version() == Some(uuid::Version::Custom)
}

/// Marks the session of a bot package in the same way, with version 6. Such a bot chooses the readers of its replies.
pub(crate) fn as_bot_session(session: Uuid) -> Uuid {
    uuid::Builder::from_bytes(session.into_bytes()).with_version(uuid::Version::SortMac).into_uuid()
}

pub(super) fn is_bot_session(session: Uuid) -> bool {
    session.get_version() == Some(uuid::Version::SortMac)
}

/// The action is in the log of a majority, durably.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ActionDone {
    pub(crate) seq: u64,
    pub(crate) duplicate: bool,
}

/// Sent between nodes: new variants go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ActionFailure {
    Rejected(ErrorCode),
    /// This node does not lead the shard; nothing happened.
    NotLeader {
        leader: Option<NodeId>,
    },
    /// A queue is full; nothing happened.
    Overloaded {
        retry_after_ms: u64,
    },
    /// Nothing happened.
    Unavailable,
    /// It may have happened.
    Unknown,
    /// Storage failed; it may have happened.
    Internal,
    /// The request before it has not entered the log; nothing happened.
    OutOfTurn,
    /// A rate limit of the conversation or of the app is exceeded; nothing happened.
    TooOften {
        retry_after_ms: u64,
    },
    /// The app refused the message; nothing happened.
    Refused(RefusalReason),
}

/// The app's reason for refusing a message. `Copy`, as every failure is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RefusalReason([[u8; 32]; limits::REFUSAL_BYTES / 32]);

impl From<&str> for RefusalReason {
    /// Cuts a text that is too long.
    fn from(text: &str) -> Self {
        let mut reason = Self([[0; 32]; limits::REFUSAL_BYTES / 32]);
        let end = text.floor_char_boundary(limits::REFUSAL_BYTES);
        reason.0.as_flattened_mut()[..end].copy_from_slice(&text.as_bytes()[..end]);
        reason
    }
}

impl RefusalReason {
    pub(crate) fn text(&self) -> &str {
        let bytes = self.0.as_flattened();
        let end = bytes.iter().position(|byte| *byte == 0).unwrap_or(bytes.len());
        std::str::from_utf8(&bytes[..end])
            .ok()
            .filter(|text| !text.is_empty())
            .unwrap_or("the app refused this message")
    }
}

impl ActionFailure {
    /// The error code, for callers that show no text of their own.
    pub(crate) fn code(self) -> ErrorCode {
        match self {
            Self::Rejected(code) => code,
            Self::Refused(_) => ErrorCode::MessageRefused,
            Self::Overloaded { .. } => ErrorCode::Overloaded,
            Self::TooOften { .. } => ErrorCode::RateLimited,
            Self::NotLeader { .. } | Self::Unavailable | Self::OutOfTurn => ErrorCode::Unavailable,
            Self::Unknown => ErrorCode::OutcomeUnknown,
            Self::Internal => ErrorCode::Internal,
        }
    }

    /// Returns true if the log or a check has decided. A repetition gets the same answer.
    pub(crate) fn is_decided(self) -> bool {
        match self {
            // The message could not be checked.
            Self::Rejected(code) => code != ErrorCode::Unavailable,
            Self::Refused(_) => true,
            _ => false,
        }
    }
}

pub(crate) type ActionAnswer = Result<ActionDone, ActionFailure>;

/// Receives one answer. It is called from any thread and must not block. If it is dropped without an answer, because
/// the actor ended, it sends [`ActionFailure::Unknown`].
pub(crate) struct AnswerSender(Option<Box<dyn FnOnce(ActionAnswer) + Send>>);

impl AnswerSender {
    pub(crate) fn new(reply: impl FnOnce(ActionAnswer) + Send + 'static) -> Self {
        Self(Some(Box::new(reply)))
    }

    pub(crate) fn send(mut self, answer: ActionAnswer) {
        if let Some(reply) = self.0.take() {
            reply(answer);
        }
    }
}

impl Drop for AnswerSender {
    fn drop(&mut self) {
        if let Some(reply) = self.0.take() {
            reply(Err(ActionFailure::Unknown));
        }
    }
}

#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct ActorRequest {
    pub(crate) actor: UserId,
    pub(crate) action: ConversationAction,
    pub(crate) order: RequestOrder,
    pub(crate) reply: AnswerSender,
}

/// From the proposer: the outcome of the command that was proposed for a ticket. It may exceed the mailbox's limit:
/// there is one per accepted request, and those are limited.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub(super) struct Decided {
    pub(super) ticket: u64,
    pub(super) outcome: Result<Proposed, ProposeError>,
}

/// From the registry: this node no longer leads the shard, or the actor is idle. If the mailbox is full, it is sent
/// again later.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub(crate) struct Retire;
