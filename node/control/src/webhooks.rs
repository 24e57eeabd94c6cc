//! An app's webhooks and their deliveries, as the admin API shows and changes them.

use chat::ids::{ConversationId, GroupId, KeyId, UserId};
use chat::webhook::WebhookOff;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddWebhook {
    pub id: KeyId,
    pub url: String,
    /// Event types, or patterns such as `message.*`. An empty list means all types.
    #[serde(default)]
    pub events: Vec<String>,
    /// Sends message texts, too.
    #[serde(default)]
    pub texts: bool,
    /// Sends the messages of the app's own backend, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own_messages: bool,
}

/// Contains the secret that signs the calls, which is shown only once. `Debug` hides it.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreatedWebhook {
    pub id: KeyId,
    pub secret: Zeroizing<String>,
    /// The webhook gets the messages of the app's own backend.
    pub own_messages: bool,
}

impl std::fmt::Debug for CreatedWebhook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CreatedWebhook({})", self.id)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookInfo {
    pub id: KeyId,
    pub url: String,
    pub events: Vec<String>,
    pub texts: bool,
    /// The webhook gets the messages of the app's own backend.
    pub own_messages: bool,
    pub created_ms: u64,
    /// Present if the webhook is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub off: Option<OffInfo>,
    /// Conversations with events that are still to be delivered.
    pub waiting: u64,
    /// The time since which an event has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_since_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffInfo {
    pub since_ms: u64,
    pub why: WebhookOff,
}

/// The delivery state of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventOutcome {
    Taken,
    Waiting,
    /// Delivery has failed and will be retried.
    Failing,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The header `webhook-id`.
    pub id: String,
    #[serde(rename = "type")]
    pub kind: String,
    pub time_ms: u64,
    /// Events of accounts have a place of the same form.
    pub conversation: ConversationId,
    pub seq: u64,
    /// The user whose account the event is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    pub state: EventOutcome,
}

/// Selects the events to send again: everything since a time, or one event.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Replay {
    SinceMs(u64),
    Event { conversation: ConversationId, seq: u64 },
}

/// The result of one call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallResult {
    pub taken: bool,
    pub answer: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MoveWebhook {
    pub url: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewIncomingHook {
    pub group: GroupId,
    /// The name under which its messages appear.
    pub name: String,
}

/// Only this response has the address.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreatedIncomingHook {
    pub id: KeyId,
    pub url: Zeroizing<String>,
}
