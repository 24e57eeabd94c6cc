//! Events: committed facts, in the order of their conversation.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::app::LoginPolicy;
use crate::call::CallProgress;
use crate::containment::Contained;
use crate::group::GroupChange;
use crate::ids::{AppId, ClientMsgId, ConversationId, DeviceId, UserId};
use crate::poll::CountedVote;
use crate::sealed::SealedText;
use crate::user::Item;
use crate::wire::Revoked;

pub use crate::body::BodyKind;
pub use crate::group::Role;
pub use crate::wire::{Forwarded, InThread, Life, Mentions, Relations};

/// The encrypted body of a message, as the log, replicas and snapshots have it. The associated data binds app,
/// conversation, author, `client_msg_id`, key id and kind (`storage::seal`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedBody {
    pub key_id: u32,
    pub kind: BodyKind,
    /// Nonce, ciphertext and tag.
    pub bytes: Bytes,
}

/// A message as it was when a user reported it. The conversation, the reporting user and the seq are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReportedMessage {
    pub author: UserId,
    /// The id for which the body is sealed: that of the message, or of its last edit.
    pub id: ClientMsgId,
    pub body: SealedBody,
}

impl ReportedMessage {
    pub fn new(author: UserId, id: ClientMsgId, body: SealedBody) -> Self {
        Self { author, id, body }
    }
}

/// The only members who see an event: the author of a restricted message, and then its recipients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EventAudience {
    pub users: Vec<UserId>,
}

/// One event of a conversation's sequence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// The body is none if the message was recalled.
    Message {
        author: UserId,
        client_msg_id: ClientMsgId,
        body: Option<SealedBody>,
        relations: Option<Box<Relations>>,
    },
    GroupCreated {
        by: UserId,
        name: String,
        members: Vec<UserId>,
    },
    Joined {
        users: Vec<UserId>,
        by: UserId,
    },
    Left {
        user: UserId,
    },
    Kicked {
        user: UserId,
        by: UserId,
    },
    RoleChanged {
        user: UserId,
        role: Role,
        by: UserId,
    },
    GroupChanged {
        change: GroupChange,
        by: UserId,
    },
    /// Without a time the ban is permanent. A member is also removed.
    Banned {
        user: UserId,
        until_ms: Option<u64>,
        by: UserId,
    },
    Unbanned {
        user: UserId,
        by: UserId,
    },
    /// Without a time the mute is permanent.
    Muted {
        user: UserId,
        until_ms: Option<u64>,
        by: UserId,
    },
    Unmuted {
        user: UserId,
        by: UserId,
    },
    /// A member's nickname in the group. None removes it.
    NicknameChanged {
        user: UserId,
        nickname: Option<SealedText>,
    },
    Dissolved {
        by: UserId,
    },
    /// An author changed the body of the message at `target`. The body is none if the message was recalled.
    Edited {
        target: u64,
        by: UserId,
        client_msg_id: ClientMsgId,
        body: Option<SealedBody>,
    },
    Recalled {
        target: u64,
        by: UserId,
    },
    Reacted {
        target: u64,
        by: UserId,
        reaction: String,
        on: bool,
    },
    Pinned {
        target: u64,
        by: UserId,
    },
    Unpinned {
        target: u64,
        by: UserId,
    },
    /// The message at `target` expired.
    Expired {
        target: u64,
    },
    /// Feature level 6: the poll at `target` ended with these counts. `by` is none if its time was over.
    PollClosed {
        target: u64,
        by: Option<UserId>,
        counts: Vec<u64>,
        voters: u64,
    },
    /// Feature level 7: the call at `target` was answered or has ended. `by` is none if no user caused that.
    CallChanged {
        target: u64,
        caller: UserId,
        by: Option<UserId>,
        call: Box<CallProgress>,
    },
}

impl Event {
    /// The audience of a restricted message that still has its content. The state has that of all other events.
    pub fn audience(&self) -> Option<EventAudience> {
        let Self::Message { author, relations: Some(relations), .. } = self else { return None };
        let users = || std::iter::once(author).chain(&relations.only_to).cloned().collect();
        (!relations.only_to.is_empty()).then(|| EventAudience { users: users() })
    }

    /// The message that the event is about.
    pub fn target(&self) -> Option<u64> {
        match self {
            Self::Edited { target, .. }
            | Self::Recalled { target, .. }
            | Self::Reacted { target, .. }
            | Self::Pinned { target, .. }
            | Self::Unpinned { target, .. }
            | Self::Expired { target }
            | Self::PollClosed { target, .. }
            | Self::CallChanged { target, .. } => Some(*target),
            Self::Message { .. }
            | Self::GroupCreated { .. }
            | Self::Joined { .. }
            | Self::Left { .. }
            | Self::Kicked { .. }
            | Self::RoleChanged { .. }
            | Self::GroupChanged { .. }
            | Self::Banned { .. }
            | Self::Unbanned { .. }
            | Self::Muted { .. }
            | Self::Unmuted { .. }
            | Self::NicknameChanged { .. }
            | Self::Dissolved { .. } => None,
        }
    }

    /// The user who caused the event. `None` if time did.
    pub fn actor(&self) -> Option<&UserId> {
        match self {
            Self::Message { author: by, .. }
            | Self::Left { user: by }
            | Self::NicknameChanged { user: by, .. }
            | Self::Dissolved { by }
            | Self::GroupCreated { by, .. }
            | Self::Joined { by, .. }
            | Self::Kicked { by, .. }
            | Self::RoleChanged { by, .. }
            | Self::GroupChanged { by, .. }
            | Self::Banned { by, .. }
            | Self::Unbanned { by, .. }
            | Self::Muted { by, .. }
            | Self::Unmuted { by, .. }
            | Self::Edited { by, .. }
            | Self::Recalled { by, .. }
            | Self::Reacted { by, .. }
            | Self::Pinned { by, .. }
            | Self::Unpinned { by, .. } => Some(by),
            Self::PollClosed { by, .. } | Self::CallChanged { by, .. } => by.as_ref(),
            Self::Expired { .. } => None,
        }
    }
}

/// An event with its position in the conversation. Delivery and history use it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SequencedEvent {
    pub app: AppId,
    pub conversation: ConversationId,
    /// Starts at 1, without gaps. Numbers are never reused.
    pub seq: u64,
    /// The leader's clock when the entry was proposed, Unix milliseconds. It is for display only and does not define an
    /// order.
    pub time_ms: u64,
    pub event: Event,
}

/// A receipt of a member for messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Receipt {
    /// The messages have arrived on the member's devices.
    Delivered,
    Read,
}

/// The effects of an entry that are published on every node, including nodes without a replica of the shard. New
/// variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Committed {
    /// The next event of a conversation.
    Sequenced(SequencedEvent),
    /// A member's read or delivery position moved to `seq`. It has no sequence number, because only the newest position
    /// counts. `to_all` is true for small conversations, in which all members receive it.
    ReadMoved { app: AppId, conversation: ConversationId, user: UserId, receipt: Receipt, seq: u64, to_all: bool },
    /// A user asks to join a group. The admins receive it.
    JoinAsked { app: AppId, conversation: ConversationId, user: UserId, text: SealedText, admins: Vec<UserId> },
    /// Sessions of the user end on every node (home shard).
    LoginsRevoked { app: AppId, user: UserId, which: Revoked },
    /// A conversation was added to the user's list because of the event `seq` (home shard).
    ConversationListed { app: AppId, user: UserId, conversation: ConversationId, seq: u64 },
    /// A conversation was removed from the user's list (home shard).
    ConversationUnlisted { app: AppId, user: UserId, conversation: ConversationId },
    /// A user changed the visibility of their presence (home shard).
    PrivacySet { app: AppId, user: UserId },
    /// An item of the user changed (home shard).
    ItemChanged { app: AppId, user: UserId, item: Box<Item<SealedText>> },
    /// A member deleted these events for themselves, on all devices.
    DeletedForMe { app: AppId, conversation: ConversationId, user: UserId, first: u64, last: u64 },
    /// A session of the user began. Older sessions may end, by the app's policy (home shard).
    SessionBegan {
        app: AppId,
        user: UserId,
        /// Unknown before feature level 5.
        device: Option<DeviceId>,
        session: Uuid,
        platform: String,
        policy: LoginPolicy,
    },
    /// All sessions of the app's users end (metadata shard).
    AppFrozen { app: AppId },
    /// A restriction applies on every node during this time (metadata shard).
    Contained { what: Contained, since_ms: u64, until_ms: u64, by_step: bool },
    /// The restriction ended early (metadata shard).
    Released { what: Contained },
    /// Like `ReadMoved`, but only `viewers` and the member's own devices receive it.
    ReadMovedFor { app: AppId, conversation: ConversationId, user: UserId, seq: u64, viewers: Vec<UserId> },
    /// An account was created or removed, or its mail address or status has changed (home shard). Feature level 6. Changes
    /// of the profile are [`Self::ItemChanged`].
    AccountChanged { app: AppId, user: UserId },
    /// A member followed, read or left a thread. `read` is none unless the member follows it. Only the member's own
    /// devices receive it. Feature level 6.
    ThreadMoved { app: AppId, conversation: ConversationId, user: UserId, thread: u64, read: Option<u64> },
    /// The user's scheduled messages or reminders have changed (home shard). Feature level 6.
    LaterChanged { app: AppId, user: UserId },
    /// A vote changed the counts of a poll. It has no sequence number, because only the newest counts matter. Feature
    /// level 6.
    Voted(Box<CountedVote>),
    /// An import added the events up to `head`, or retention removed imported messages. Sessions read them from history.
    /// `changed` are the messages whose text is no longer the same. Feature level 6.
    Imported { app: AppId, conversation: ConversationId, head: u64, changed: Vec<u64> },
    /// The audience of the [`Self::Sequenced`] that follows directly, which is about a restricted message. Feature level 10.
    Restricted { app: AppId, conversation: ConversationId, audience: EventAudience },
}
