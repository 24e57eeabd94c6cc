//! Records of apps' feeds and webhooks.

use bytes::{Buf, BytesMut};
use serde::{Deserialize, Serialize};

use crate::feed::{AccountEvent, FeedItem, FeedPosition};
use crate::incident::Sealed;
use crate::state::key::Space;
use crate::state::key::{ConversationPart, conversation_of};
use crate::stored;
use crate::webhook::{WebhookOff, WebhookOptions};

/// The range of stored items of an app's feed: `oldest..next`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedHead {
    pub oldest: u64,
    pub next: u64,
    /// The feed is complete from this item on. Earlier, the app had no consumer for some time.
    pub since: u64,
    /// The feed only grows while the app has a consumer.
    pub is_followed: bool,
}

/// Consecutive items of a feed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedPage {
    /// The time of the newest event, Unix milliseconds.
    pub newest_ms: u64,
    /// For each item: the conversation with its length, as in keys, the first seq, and the number of events. They are
    /// stored raw, because they are copied far more often than read.
    places: BytesMut,
}

impl FeedPage {
    /// The number of items in a page.
    pub const ITEMS: u64 = 64;

    pub fn push(&mut self, item: &FeedItem, time_ms: u64) {
        let conversation = ConversationPart::new(&item.conversation);
        let conversation = conversation.get();
        let length = u8::try_from(conversation.len()).expect("the longest conversation is a pair of ids of 64 bytes");
        let events = u32::try_from(item.last - item.first + 1).expect("an entry has few commands");
        self.newest_ms = self.newest_ms.max(time_ms);
        self.places.extend_from_slice(&[length]);
        self.places.extend_from_slice(conversation);
        self.places.extend_from_slice(&item.first.to_be_bytes());
        self.places.extend_from_slice(&events.to_be_bytes());
    }

    pub fn items(&self) -> Vec<FeedItem> {
        let mut rest = &self.places[..];
        std::iter::from_fn(|| {
            let length = usize::from(rest.try_get_u8().ok()?);
            let conversation = conversation_of(rest.get(..length)?)?;
            rest.advance(length);
            let first = rest.try_get_u64().ok()?;
            let events = u64::from(rest.try_get_u32().ok()?);
            Some(FeedItem { conversation, first, last: first + events - 1 })
        })
        .collect()
    }
}

/// An event of an account, for the app's backend. The user and the number of its item in the feed are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredAccountEvent {
    pub time_ms: u64,
    pub event: AccountEvent,
}

/// A webhook of an app's backend. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    pub url: String,
    /// Event types. An empty list selects all events.
    pub events: Vec<String>,
    pub texts: bool,
    /// The first secret signs the calls. Older ones sign them too until they expire.
    pub secrets: Vec<WebhookSecret>,
    pub created_ms: u64,
    pub off: Option<SwitchedOff>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookSecret {
    pub secret: Sealed,
    /// The end of the secret's validity. The newest secret has none.
    pub until_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SwitchedOff {
    pub since_ms: u64,
    pub why: WebhookOff,
}

stored! {
    FeedHead in FeedHead: OPERATION { oldest: G1, next: G1, since: G1, is_followed: G1 } => BOOKKEEPING;
    FeedPage in FeedPage: FEED { newest_ms: G1, places: G3 } => IN_TRANSIT;
    FeedPosition in Consumer: FEED { next: G1, moves: G1, behind: G3 } => IN_TRANSIT;
    StoredAccountEvent in AccountEvent: ACCOUNT_FEED { time_ms: G2, event: G3 } => IN_TRANSIT;
    Webhook in Webhook: APP { url: G1, events: G1, texts: G1, secrets: G1, created_ms: G1, off: G1 } => APP_SETTINGS;
    WebhookOptions in WebhookOptions: APP { own_messages: G1 } => APP_SETTINGS;
}
