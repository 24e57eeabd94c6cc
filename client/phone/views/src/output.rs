//! What the views hand to their shell.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::json::Fields;

/// What the shell is to do.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum ViewEffect {
    /// Sends a request, which has no `id` yet. With `repeat` it outlives connections and refusals that pass.
    /// Without, it has one attempt, and ends with its connection.
    Ask { ticket: u64, frame: Value, repeat: bool },
    /// Ends a command.
    Settle { call: u64, result: Result<Value, ServiceError> },
    /// Tells the app of a `message`, a `signal` or a `stream`.
    Emit { name: &'static str, value: Value },
    /// Starts or resumes the upload of a message's file.
    Upload { id: String, conversation: String, body: Value, upload: Value },
    /// The message was discarded, and its file is not needed.
    StopUpload { id: String, upload: Value },
}

/// Names a view. Conversations and threads have the ids of [`crate::Views::place_id`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ViewKey {
    Conversations,
    Conversation(String),
    Messages(String),
    Threads,
    Unread,
    PendingChanges,
    Profile(String),
    Presence(String),
    Blocked,
}

/// A refusal of the service, or with the code 0 one of the client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ServiceError {
    pub name: String,
    pub code: u64,
    pub message: String,
    /// In milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
}

impl ServiceError {
    pub fn new(name: &str, code: u64, message: impl Into<String>) -> Self {
        Self { name: name.to_owned(), code, message: message.into(), retry_after: None, trace_id: None }
    }

    /// Reads an `error` frame.
    pub fn of(frame: &Value) -> Self {
        Self {
            retry_after: frame["retry_after_ms"].as_u64(),
            trace_id: frame.owned("trace_id").filter(|id| !id.is_empty()),
            ..Self::new(frame.text("name"), frame.number("code"), frame.text("message"))
        }
    }

    pub(crate) fn not_found(message: &str) -> Self {
        Self::new("event_not_found", 1321, message)
    }

    pub(crate) fn unknown_outcome(message: &str) -> Self {
        Self::new("outcome_unknown", 1503, message)
    }

    pub(crate) fn discarded() -> Self {
        Self::new("discarded", 0, "it was discarded before it was sent")
    }

    pub fn restored() -> Self {
        Self::not_found("the service was restored from a backup meanwhile")
    }

    /// Refuses a reply whose original may have been restricted.
    pub fn unknown_readers() -> Self {
        Self::not_found("a restore has made this reply's readers unknown: empty the draft, and send without `replyTo`")
    }

    pub(crate) fn outbox_full() -> Self {
        Self::new("outbox_full", 0, "too much waits to be sent: connect, or discard what has failed")
    }
}
