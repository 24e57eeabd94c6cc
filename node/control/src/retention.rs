//! How long messages are kept.

use chat::ids::{AppId, ConversationId};
use chat::retention::Retention;
use serde::{Deserialize, Serialize};

/// `GET /v1/retention?app=…&conversation=…`: an app, or one of its conversations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionTarget {
    pub app: AppId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversation: Option<ConversationId>,
}

/// `PUT /v1/retention`. Without a `policy`, a conversation uses the app's policy again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RetentionChange {
    pub app: AppId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversation: Option<ConversationId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<RetentionLimits>,
}

/// `PUT /v1/retention/ids`: how long the ids of the app's messages are remembered after the messages were deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdWindowChange {
    pub app: AppId,
    pub window_ms: u64,
}

/// Without limits, messages are kept forever.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RetentionLimits {
    #[serde(default)]
    pub max_age_ms: Option<u64>,
    #[serde(default)]
    pub max_count: Option<u64>,
}

impl From<Retention> for RetentionLimits {
    fn from(Retention { max_age_ms, max_count }: Retention) -> Self {
        Self { max_age_ms, max_count }
    }
}

/// The current policies, read linearizably.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionStatus {
    #[serde(flatten)]
    pub of: RetentionTarget,
    /// The app's policy.
    pub app_policy: RetentionLimits,
    /// The time for which message ids are remembered after the messages were deleted.
    pub id_window_ms: u64,
    /// The conversation's own policy, if it has one. It replaces the app's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_policy: Option<RetentionLimits>,
    /// The oldest event of the conversation that is kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oldest_seq: Option<u64>,
    /// The conversation's last event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub head: Option<u64>,
}

impl RetentionStatus {
    /// The policy that applies to the conversation or the app.
    pub fn effective_policy(&self) -> RetentionLimits {
        self.own_policy.unwrap_or(self.app_policy)
    }
}

impl From<RetentionLimits> for Retention {
    fn from(RetentionLimits { max_age_ms, max_count }: RetentionLimits) -> Self {
        Self { max_age_ms, max_count }
    }
}
