//! Records of users' items and relations, and of messages with selected recipients or a limited lifetime.

use serde::{Deserialize, Serialize};

use crate::command::Original;
use crate::event::{EventAudience, Mentions};
use crate::ids::{DeviceId, UserId};
use crate::push::AppPush;
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;
use crate::user::{ItemKey, ItemValue};

/// An expiring message. The time, the conversation and the seq are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiring {
    pub original: Original,
}

/// Messages that expire when the other user has read them. At most [`crate::limits::BURNING`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Burning {
    pub originals: Vec<Original>,
}

/// The events that a member deleted for themselves: the first and last seq of each range, in order. At most
/// [`crate::limits::DELETED_RANGES`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deleted {
    pub ranges: Vec<(u64, u64)>,
}

impl Deleted {
    pub fn has(&self, seq: u64) -> bool {
        let next = self.ranges.partition_point(|(_, last)| *last < seq);
        self.ranges.get(next).is_some_and(|(first, _)| *first <= seq)
    }

    /// Returns false if all of these events were deleted already.
    pub(crate) fn add(&mut self, first: u64, last: u64) -> bool {
        if self.ranges.iter().any(|(from, to)| *from <= first && last <= *to) {
            return false;
        }
        let touches = |(from, to): &(u64, u64)| *from <= last.saturating_add(1) && first <= to.saturating_add(1);
        let mut first = first;
        let mut last = last;
        for (from, to) in self.ranges.iter().filter(|range| touches(range)) {
            first = first.min(*from);
            last = last.max(*to);
        }
        self.ranges.retain(|range| !touches(range));
        let index = self.ranges.partition_point(|(from, _)| *from < first);
        self.ranges.insert(index, (first, last));
        true
    }
}

/// Counters of a user's items.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemsHead {
    /// The version of the last change.
    pub version: u64,
    /// The number of items, including removed ones that are still remembered.
    pub items: u64,
    /// Removed items up to this version may be forgotten.
    pub forgotten: u64,
}

/// Where the search for an item that can make room begins. Only a full account has it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ItemsInUse {
    /// All items up to this version are in use.
    pub version: u64,
}

/// An item of a user. It is identified by the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredItem {
    pub version: u64,
    /// The stamp of the change of the relation that it is from.
    pub stamp: u64,
    /// Missing if the item was removed.
    pub value: Option<ItemValue<SealedText>>,
}

/// The item with this version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemPlace {
    pub key: ItemKey,
}

/// The relation between two users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pair {
    /// Increases with every change.
    pub stamp: u64,
    /// A pending contact request: the user who sent it, its time and its text.
    pub asked_by: Option<UserId>,
    pub asked_ms: u64,
    pub text: SealedText,
    /// The time since which they are contacts.
    pub since_ms: Option<u64>,
    /// The users who blocked the other one, and when.
    pub blocked_by: Vec<(UserId, u64)>,
}

/// Messages that mention a member or everybody. At most [`crate::limits::MENTIONS_KEPT`], oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mentioned {
    pub seqs: Vec<u64>,
}

/// Whom a message mentions now. Its seq is in the key. The log has only the mentions that it was sent with.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageMentions {
    pub mentions: Mentions,
}

/// The push target of a device, for notifications while its app is closed. The device is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushRegistration {
    pub target: SealedText,
    pub since_ms: u64,
}

/// The hashes of the addresses in a device's push target. Each has a [`PushOwner`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PushAddresses {
    pub addresses: Vec<[u8; 16]>,
}

/// A device that has registered the address whose hash is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PushOwner {
    pub user: UserId,
    pub device: DeviceId,
}

impl PushOwner {
    pub fn new(user: UserId, device: DeviceId) -> Self {
        Self { user, device }
    }
}

/// The time when a user last got a mail about missed messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailedUser {
    pub at_ms: u64,
}

stored! {
    PushRegistration in Push: DEVICE { target: G3, since_ms: G2 } => PUSH.preserved();
    PushAddresses in PushAddresses: DEVICE { addresses: G2 } => USER_INDEX.erased(ByUserPrefix);
    PushOwner in PushOwner: DEVICE { user: G3, device: G2 } => USER_INDEX.erased(ByOwnRule);
    MailedUser in MailedUser: PRESENCE { at_ms: G2 } => PREFERENCES;
    AppPush in AppPush: APP { carriers: G1, web_key: G1, texts: G1, mail: G1 } => APP_SETTINGS;
    Expiring in Expiring: MESSAGE { original: G3 } => MESSAGE_TRACES;
    Burning in Burning: MESSAGE { originals: G3 } => MESSAGE_TRACES;
    Deleted in Deleted: MEMBERSHIP { ranges: G2 } => READING;
    ItemsHead in UserItemsHead: KEPT { version: G1, items: G1, forgotten: G1 } => USER_INDEX;
    ItemsInUse in ItemsInUse: KEPT { version: G1 } => USER_INDEX;
    StoredItem in UserItem: KEPT { version: G1, stamp: G1, value: G4 } => USER_ITEMS.preserved();
    ItemPlace in UserChange: KEPT { key: G3 } => USER_ITEMS;
    Pair in Pair: PAIR { stamp: G1, asked_by: G3, asked_ms: G2, text: G4, since_ms: G2, blocked_by: G3 } => PAIRS;
    Mentioned in Mentioned, AllMentioned: MEMBERSHIP { seqs: G2 } => READING;
    EventAudience in EventAudience: MESSAGE { users: G3 } => MESSAGE_INDEX;
    MessageMentions in MessageMentions: MESSAGE { mentions: G3 } => MESSAGE_TRACES;
}
