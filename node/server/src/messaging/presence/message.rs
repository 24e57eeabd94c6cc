//! Messages to the presence actor. A sender puts its message into the actor's inbox ([`super::PresenceHandle`]) and
//! wakes the actor. So senders do not wait, and the actor handles all messages together.
//!
//! | message | from | no space |
//! |---|---|---|
//! | [`CheckInbox`] | every sender | a later message in the mailbox checks the inbox |
//! | [`PresenceInput`] of a session | sessions: start, end, and a limited number of requests | there is always space |
//! | [`PresenceInput::PeerMessage`] | other nodes | dropped; all nodes are asked for all data again |

use actix::Message;
use chat::ids::{AppId, NodeId, ShardId, UserId};
use chat::state::record::Privacy;
use chat::wire::{Appearance, PresenceState, UserPresence};
use serde::{Deserialize, Serialize};

use crate::messaging::delivery::message::SessionNumber;

#[derive(Debug, Message)]
#[rtype(result = "()")]
pub(super) struct CheckInbox;

#[derive(Debug)]
pub(crate) enum PresenceInput {
    LoggedIn {
        session: SessionNumber,
        key: UserKey,
        platform: String,
    },
    AppearanceChanged {
        session: SessionNumber,
        appearance: Appearance,
    },
    Ended {
        session: SessionNumber,
    },
    Subscribe {
        session: SessionNumber,
        re: u64,
        users: Vec<UserId>,
    },
    Unsubscribe {
        session: SessionNumber,
        users: Vec<UserId>,
    },
    PeerMessage {
        from: NodeId,
        message: PresenceMessage,
    },
    /// The connection to a node broke, so messages to it may be lost.
    PeerLost {
        peer: NodeId,
    },
    /// The result of `PresenceEffect::ReadFacts`. `None` if the records cannot be read now.
    FactsRead {
        key: UserKey,
        number: u64,
        facts: Option<PresenceFacts>,
    },
    /// The user's privacy settings have changed.
    PrivacySet {
        key: UserKey,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct UserKey {
    pub(crate) app: AppId,
    pub(crate) user: UserId,
}

/// The records of the user's home shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PresenceFacts {
    pub(crate) privacy: Privacy,
    pub(crate) last_seen_ms: Option<u64>,
}

/// Messages between nodes. The order of variants is part of the format: new ones go last.
///
/// The leader of a user's home shard keeps the user's presence. It pulls the data of each node page by page, and then
/// receives the changes. `incarnation` identifies the process of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PresenceMessage {
    /// Asks the leader to pull. The sender has just learned who leads, or messages between the two may have been lost.
    Here { shard: ShardId, incarnation: u64 },
    /// From the leader: asks for the receiver's data about the shard's users after this one.
    Pull { shard: ShardId, number: u64, after: Option<UserKey> },
    /// The answer: all entries up to `version`, and none that are newer.
    Page { shard: ShardId, number: u64, incarnation: u64, version: u64, entries: Vec<PresenceEntry>, more: bool },
    /// To the leader: entries that have changed.
    Report { shard: ShardId, incarnation: u64, entries: Vec<PresenceEntry> },
    /// From the leader, to a node with subscribers of these users. A later message has a higher `stamp`.
    Changed { shard: ShardId, incarnation: u64, stamp: u64, statuses: Vec<Status> },
}

/// All data of a node about a user, so only the newest entry counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PresenceEntry {
    pub(crate) key: UserKey,
    /// Higher for each change on that node.
    pub(crate) version: u64,
    /// The user's sessions on that node that are not invisible.
    pub(crate) devices: Vec<PresentDevice>,
    pub(crate) watch: PresenceInterest,
}

impl PresenceEntry {
    pub(super) fn is_empty(&self) -> bool {
        self.devices.is_empty() && self.watch == PresenceInterest::No
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct PresentDevice {
    pub(crate) platform: String,
    pub(crate) away: bool,
}

/// Subscriptions to a user on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PresenceInterest {
    No,
    /// There are subscribers, and they have received no presence yet.
    Fresh,
    /// There are subscribers, and they see the user as online or offline.
    Held {
        there: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) key: UserKey,
    pub(crate) shown: ShownPresence,
}

/// The presence that other users see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShownPresence {
    pub(crate) state: PresenceState,
    pub(crate) platforms: Vec<String>,
    pub(crate) last_seen_ms: Option<u64>,
}

impl ShownPresence {
    pub(super) fn offline(last_seen_ms: Option<u64>) -> Self {
        Self { state: PresenceState::Offline, platforms: Vec::new(), last_seen_ms }
    }

    pub(super) fn of(self, user: UserId) -> UserPresence {
        let Self { state, platforms, last_seen_ms } = self;
        UserPresence { user, state, platforms, last_seen_ms }
    }
}
