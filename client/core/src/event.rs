//! Events that the client passes to the user of the library.

use protocol::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use protocol::wire::{ResyncReason, SignalBody, UserItem, UserPresence, WireEvent};

/// One item of a client's `Events`.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "nearly every item is an event")]
pub enum ClientEvent {
    /// The next event of a conversation. Each event arrives exactly once, in the order of `seq`, also after reconnects.
    Event(WireEvent),
    /// A member's newest read position. May be left out if the events are read slowly.
    ReadMoved { conversation: ConversationId, user: UserId, seq: u64 },
    /// The user has followed, read or left a thread, on any device. Needs `ClientOptions::threads`. May be
    /// left out, so call `Client::threads` after a reconnect.
    ThreadMoved { conversation: ConversationId, thread: u64, following: bool, read: u64 },
    /// A member's devices have received everything up to `seq`. May be left out if the events are read slowly.
    DeliveredMoved { conversation: ConversationId, user: UserId, seq: u64 },
    /// The next part of a message that is still being written. `text` starts at byte `offset`. May be left out if the
    /// events are read slowly.
    Stream { conversation: ConversationId, from: UserId, client_msg_id: ClientMsgId, offset: u64, text: String },
    /// The user deleted these events for themselves, on another device.
    DeletedForMe { conversation: ConversationId, first: u64, last: u64 },
    /// The user's own data has changed, up to `version`. If `items` is empty, and after a reconnect, request the
    /// changes with `Client::sync`.
    ItemsChanged { items: Vec<UserItem>, version: u64 },
    /// The user's scheduled messages or reminders have changed. Request them with `Client::later`, also after a
    /// reconnect.
    LaterChanged,
    /// A user asks to join a group in which this user is an admin. May be left out if the events are read slowly, so
    /// call `Client::join_requests` from time to time.
    JoinAsked { group: GroupId, user: UserId, text: String },
    /// The user has a new conversation. Events after `live_after` follow, and earlier ones can be read with
    /// `Client::history`.
    ConversationAdded { conversation: ConversationId, live_after: u64 },
    /// The user no longer has this conversation. No further events of it follow.
    ConversationRemoved { conversation: ConversationId },
    /// Discard all stored events of this conversation. Its events from `next_seq` on follow.
    MustResync { conversation: ConversationId, reason: ResyncReason, next_seq: u64 },
    /// The presence of subscribed users: of those that have changed, or after a reconnect of all.
    Presence { users: Vec<UserPresence> },
    /// A member is typing. Repeated from time to time while that continues.
    Typing { conversation: ConversationId, user: UserId },
    /// A signal from a member's app to all members that are online. May be left out if the events are read slowly.
    Signal { conversation: ConversationId, from: UserId, body: SignalBody },
    /// The counts of the poll at `seq` have changed. `mine` is present after the user's own vote. Changes are left
    /// out in large groups, while offline, and if the events are read slowly: `Client::poll` has exact counts.
    PollChanged {
        conversation: ConversationId,
        seq: u64,
        counts: Vec<u64>,
        voters: u64,
        version: u64,
        mine: Option<Vec<u8>>,
    },
    /// The connection is lost. The client reconnects automatically.
    Disconnected { why: String },
    /// The client has reconnected and resumed. No events were lost.
    Reconnected,
    /// The node will close the connection soon. The client switches to another node automatically.
    Goaway { reconnect_after_ms: u64 },
    /// The last event: the service has closed this client, and another attempt to connect would fail in the same way.
    Closed { code: u16, why: String },
}
