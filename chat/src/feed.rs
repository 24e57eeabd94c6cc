//! An app's feed: an index of its events, in the order of a shard's log. Consumers outside the cluster read it:
//! webhooks, and backends that poll. A consumer has a position in the feed, and one for each conversation in which it
//! is behind. The events themselves are read from the conversations, in their current state. `state::feed` has the
//! rules.
//!
//! The feed also has events of accounts, such as a changed password. A shard stores them for the users who have their home
//! there, as long as the feed has their positions.

use serde::{Deserialize, Serialize};

use crate::app::DELETED_USER;
use crate::ids::{ConversationId, DeviceId, KeyId, UserId};
use crate::limits;

/// Commands for a feed, on the conversation's shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeedCommand {
    /// Adds a consumer, which starts with the app's next event in this shard. An existing consumer keeps its position.
    Follow { consumer: KeyId },
    /// Moves a consumer to this position. Rejected with `IdConflict` if another client has moved it since.
    Move { consumer: KeyId, position: FeedPosition },
    /// Removes a consumer. Without consumers the shard keeps no feed.
    Unfollow { consumer: KeyId },
    /// Removes items below this number, in whole pages.
    Forget { below: u64 },
}

/// The position of a consumer in one shard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedPosition {
    /// The number of the next item to read.
    pub next: u64,
    /// The number of times that another client moved the consumer.
    pub moves: u32,
    /// Conversations with events in earlier items that the consumer has not received yet. At most
    /// [`limits::FEED_BEHIND`].
    pub behind: Vec<Behind>,
}

/// Events of one conversation that a consumer has not received yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Behind {
    pub conversation: ConversationId,
    pub from: u64,
    pub through: u64,
    /// The time since which delivery has failed, Unix milliseconds; 0 if it has not.
    pub failing_since_ms: u64,
}

/// The events of one conversation from one log entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeedItem {
    pub conversation: ConversationId,
    pub first: u64,
    pub last: u64,
}

/// Something that happened to a user's account. New variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountEvent {
    /// The device cannot log in until the user allows it again.
    DeviceLoggedOut {
        device: DeviceId,
    },
    DeviceAllowed {
        device: DeviceId,
    },
    PasswordChanged,
    Deactivated,
    Activated,
    /// The user's access has ended. The data is erased after a time in which the deletion can be cancelled.
    DeletionRequested,
    DeletionCancelled,
    /// The service has no data of the user any more.
    Erased,
    /// The user added or removed a second factor, or renewed the recovery codes.
    FactorChanged,
    /// The office removed all second factors.
    FactorReset,
    /// Feature level 10.
    Created,
}

/// The key of a user's account events in a feed, next to conversations. It has the form of a private conversation with
/// an id that no account can have, so that consumers treat both in the same way. The seq of an account event is the number
/// of its item.
pub fn account_feed_key(user: &UserId) -> ConversationId {
    let deleted = UserId::new(DELETED_USER).expect("it is a valid id");
    ConversationId::private(user.clone(), deleted)
}

/// The user whose account events have this key. None for conversations.
pub fn account_at(feed_key: &ConversationId) -> Option<&UserId> {
    match feed_key {
        ConversationId::Private(first, second) if first.as_str() == DELETED_USER => Some(second),
        ConversationId::Private(first, second) if second.as_str() == DELETED_USER => Some(first),
        _ => None,
    }
}

impl FeedCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Follow { .. } | Self::Unfollow { .. } | Self::Forget { .. } => limits::ID_BYTES,
            Self::Move { position, .. } => position.behind.len() * (2 * limits::ID_BYTES + 40) + limits::ID_BYTES,
        }
    }
}
