//! What the app asks of the views. `client/phone/interface.json` describes the commands.

use serde::Deserialize;
use serde_json::Value;

use crate::output::ServiceError;

/// A conversation, or a thread by the seq of its first message.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum Target {
    Id(String),
    Group { group: String },
    User { user: String },
    Conversation { conversation: String, thread: Option<u64> },
}

#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", rename_all_fields = "camelCase")]
#[non_exhaustive]
#[rustfmt::skip]
pub enum ViewCommand {
    /// Each `Open` needs its own `Close`.
    Open { target: Target, at: Option<u64>, at_unread: Option<bool> },
    Close { target: Target },
    LoadEarlier { target: Target },
    LoadLater { target: Target },
    LoadLatest { target: Target },
    LoadAround { target: Target, seq: u64 },
    LoadMessage { target: Target, seq: u64 },
    LoadMoreConversations,
    LoadMoreThreads,
    FollowThread { target: Target, on: Option<bool> },
    /// With `upload`, which only the shell reads, the message waits for its file.
    Send {
        target: Target,
        text: Option<String>,
        body: Option<Value>,
        reply_to: Option<u64>,
        mentions: Option<Value>,
        more: Option<Value>,
        upload: Option<Value>,
    },
    WaitSent { id: String },
    Resend { id: String },
    Discard { id: String },
    Edit { target: Target, seq: u64, text: Option<String>, body: Option<Value>, mentions: Option<Value> },
    Recall { target: Target, seq: u64 },
    React { target: Target, seq: u64, reaction: String, on: Option<bool> },
    Pin { target: Target, seq: u64, on: Option<bool> },
    MarkRead { target: Target, seq: Option<u64> },
    Typing { target: Target },
    Mark { target: Target, pinned: Option<bool>, muted_until: Option<u64>, unread: Option<bool> },
    WatchPresence { users: Vec<String> },
    UnwatchPresence { users: Vec<String> },
    LoadProfiles { users: Vec<String>, fresh: Option<bool> },
    SetProfile { name: Option<String>, avatar: Option<String>, fields: Option<Value> },
    CreateGroup { name: String, members: Vec<String>, options: Option<Value> },
    Invite { group: String, users: Vec<String> },
    Leave { group: String },
    SetPush { push: Option<Value>, shared: Option<bool> },
    SetCallPush { token: Option<String> },
    /// `timeout` is in milliseconds.
    WaitAllSent { timeout: u64 },
}

/// What the shell says of an upload.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum UploadNews {
    /// From 0 to 1.
    Progress(f64),
    /// Fields that are stored, and added to `upload` when it is resumed.
    State(Value),
    /// Fields for the message's body.
    Done(Value),
    Failed(ServiceError),
}
