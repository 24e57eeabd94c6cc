//! Webhooks, which send events to an app's backend.

use serde::{Deserialize, Serialize};

use crate::incident::Sealed;
use crate::limits;

/// Commands for a webhook (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WebhookCommand {
    /// Adding the same webhook again changes nothing. Another one with the same id is rejected.
    Add {
        webhook: Box<NewWebhook>,
    },
    /// Signs calls with this secret from now on. The previous one also remains valid for `keep_ms`.
    Rotate {
        secret: Sealed,
        keep_ms: u64,
    },
    /// Disables the webhook, or enables it if `off` is none.
    Switch {
        off: Option<WebhookOff>,
    },
    Remove,
    /// Feature level 6: [`Self::Add`] with other options than the default ones.
    AddWith {
        webhook: Box<NewWebhook>,
        options: WebhookOptions,
    },
    /// Feature level 8: calls another address. The webhook keeps its secret and its place among the events.
    Move {
        url: String,
    },
}

/// Options of a webhook that exist since feature level 6.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookOptions {
    /// Includes messages that the app's backend sent itself. A backend that answers each message must not get its own
    /// answers.
    pub own_messages: bool,
}

impl Default for WebhookOptions {
    /// The options of webhooks that were added before feature level 6.
    fn default() -> Self {
        Self { own_messages: true }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewWebhook {
    pub url: String,
    /// Event types, or prefixes that end with `*`. An empty list selects all events.
    pub events: Vec<String>,
    /// Includes the texts of messages.
    pub texts: bool,
    pub secret: Sealed,
}

/// The reason why a webhook is disabled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WebhookOff {
    /// An operator disabled it.
    ByHand,
    /// Delivery of an event failed until the retries ended.
    Failing,
    /// The endpoint reported that it is permanently gone.
    Gone,
    /// The cluster was restored from a backup: the original cluster may still call the endpoint.
    Restored,
}

impl WebhookCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Add { webhook } | Self::AddWith { webhook, .. } => webhook.bytes() + 64,
            Self::Rotate { secret, .. } => secret.len() + 64,
            Self::Switch { .. } | Self::Remove => 16,
            Self::Move { url } => url.len() + 16,
        }
    }
}

impl NewWebhook {
    fn bytes(&self) -> usize {
        self.url.len() + self.secret.len() + self.events.iter().map(|kind| kind.len() + 4).sum::<usize>()
    }

    pub(crate) fn is_valid(&self) -> bool {
        let fits = |text: &String, most: usize| (1..=most).contains(&text.len());
        fits(&self.url, limits::WEBHOOK_URL_BYTES)
            && self.secret.len() <= limits::WEBHOOK_SECRET_BYTES
            && self.events.len() <= limits::WEBHOOK_EVENTS
            && self.events.iter().all(|kind| fits(kind, limits::ID_BYTES))
    }
}
