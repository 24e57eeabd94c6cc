//! Frames that nodes send: responses and pushed frames. Each type of frame is a variant.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::call::{CallSupport, IceServer};
use super::error::WireError;
use super::event::WireEvent;
use super::factor::{FactorList, FactorSetup};
use super::later::{LaterItem, SavedMessage};
use super::link_preview::LinkPreview;
use super::live::{WatchEnd, WatchedRoom};
use super::login::{DeviceItem, LoginQuestion, Password, Token};
use super::poll::{PollVote, ShownPoll};
use super::presence::{Audience, ReadAudience, SignalBody, UserPresence};
use super::recent::RecentConversation;
use super::request::{ReadMode, is_default};
use super::search::SearchHit;
use super::tables::{first_field_as_re, server_frames};
use super::thread::ThreadItem;
use super::user::{Person, Reader, UserItem, UserProfile};
use super::{group, privacy};
use crate::call::Seat;
use crate::group::Role;
use crate::ids::{AppId, ClientMsgId, ConversationId, GroupId, NodeId, UserId};
use crate::limits;

// The variants of `ServerFrame`. A response has `re` as its first field.
server_frames! {
    /// The response to `login`.
    Hello {
        re: u64,
        user: UserId,
        app: AppId,
        session: String,
        cluster: String,
        node: NodeId,
        /// The epoch changes when the service is restored from a backup. Clients must then discard their stored events.
        epoch: u32,
        time_ms: u64,
        /// The time when the session ends unless the client refreshes it. Missing after a login with a password.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expires_ms: Option<u64>,
        limits: Limits,
        /// The key with which pages subscribe to notifications (`applicationServerKey`). Missing if the app sends none
        /// to browsers.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        push_key: Option<String>,
        /// A secret for later logins of this device (`{"stay": …}`), if the client asked for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stay: Option<String>,
        /// Missing if the service offers no calls.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        calls: Option<CallSupport>,
        /// The token is that of a guest, who can only watch live rooms. `user` is then no account.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        guest: bool,
    },
    /// The response to every change of a conversation. The change is stored on the disks of a majority of nodes.
    Ack {
        re: u64,
        conversation: ConversationId,
        /// The `seq` of the event, or the read position.
        seq: u64,
        epoch: u32,
        /// The same request was applied before. `seq` is that of the first time.
        duplicate: bool,
    },
    /// The response to `resume`, with the position after which live delivery starts in each conversation.
    Resumed { re: u64, conversations: Vec<Resumption> },
    /// An event. Events of a conversation arrive in order, each once per connection.
    Event {
        #[serde(flatten)]
        event: WireEvent,
    },
    /// The response to `history`.
    History {
        re: u64,
        conversation: ConversationId,
        events: Vec<WireEvent>,
        /// The conversation's last event when this was read.
        head: u64,
        /// There are more events in the requested direction.
        more: bool,
        /// Events below it are deleted.
        #[serde(default = "first_seq", skip_serializing_if = "is_first_seq")]
        oldest_seq: u64,
        #[serde(default)]
        read: ReadMode,
        /// The last event that the shown state includes.
        #[serde(default)]
        as_of_seq: u64,
    },
    /// The response to `conversations`. Each item shows the state at its own `head`.
    Conversations {
        re: u64,
        items: Vec<ConversationItem>,
        more: bool,
        #[serde(default)]
        read: ReadMode,
    },
    /// The response to `members`.
    Members {
        re: u64,
        group: GroupId,
        members: Vec<Member>,
        more: bool,
        #[serde(default)]
        read: ReadMode,
        #[serde(default)]
        as_of_seq: u64,
    },
    /// The response to `refresh`.
    Refreshed { re: u64, expires_ms: u64 },
    /// The response to `devices`.
    Devices { re: u64, devices: Vec<DeviceItem> },
    /// The response to requests that change no conversation.
    Done { re: u64 },
    /// The response to `group`.
    Group {
        re: u64,
        #[serde(flatten)]
        info: group::GroupInfo,
        /// With `outsiders`: the members who have limited accounts.
        #[serde(default, skip_serializing_if = "is_default")]
        guests: u64,
        /// With `outsiders`: the members who are bots or incoming webhooks.
        #[serde(default, skip_serializing_if = "is_default")]
        apps: u64,
    },
    /// The response to `join_requests`.
    JoinRequests { re: u64, group: GroupId, requests: Vec<group::JoinRequest>, more: bool },
    /// The response to `bans`.
    Bans { re: u64, group: GroupId, bans: Vec<group::Ban>, more: bool },
    /// A user asks to join a group. Its admins receive this.
    JoinAsked {
        group: GroupId,
        user: UserId,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        text: String,
    },
    /// The response to `pins`: the pinned messages in their current form, in the order in which they were pinned.
    Pins {
        re: u64,
        conversation: ConversationId,
        events: Vec<WireEvent>,
        #[serde(default)]
        read: ReadMode,
        #[serde(default)]
        as_of_seq: u64,
    },
    /// The response to `thread`: the thread, and a page of its answers in their current form.
    Thread {
        re: u64,
        item: Box<ThreadItem>,
        events: Vec<WireEvent>,
        /// There are more answers in the requested direction.
        more: bool,
        /// The last event of the conversation that the page includes.
        as_of_seq: u64,
    },
    /// The response to `threads`.
    Threads {
        re: u64,
        items: Vec<ThreadItem>,
        /// The cursor of the next page. Missing on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        /// The number of threads with unread answers, on all pages.
        unread_threads: u64,
    },
    /// The user has followed, read or left a thread. The user's own sessions receive this, if they know threads.
    ThreadMoved { conversation: ConversationId, thread: u64, following: bool, read: u64 },
    /// A member has read up to `seq`. The member's own devices, the other user of a private conversation and the
    /// members of a small group receive this.
    ReadMoved { conversation: ConversationId, user: UserId, seq: u64 },
    /// A member's devices have received everything up to `seq`. The other user of a private conversation and the
    /// members of a small group receive this.
    DeliveredMoved { conversation: ConversationId, user: UserId, seq: u64 },
    /// A part of a message that is still being written. `text` begins at byte `offset`. The complete message arrives as
    /// an event.
    Stream { conversation: ConversationId, from: UserId, client_msg_id: ClientMsgId, offset: u64, text: String },
    /// The user has hidden these events on another device.
    DeletedForMe { conversation: ConversationId, first: u64, last: u64 },
    /// The response to `sync`.
    Synced {
        re: u64,
        items: Vec<UserItem>,
        /// The items include all changes up to this version.
        version: u64,
        more: bool,
        /// The client must discard its items: all of them follow from the beginning.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        reset: bool,
    },
    /// The user's own data has changed, up to `version`. If there are no items, the client fetches them with `sync`.
    ItemsChanged { items: Vec<UserItem>, version: u64 },
    /// The response to `profiles`.
    Profiles {
        re: u64,
        profiles: Vec<UserProfile>,
        /// Those of the users whose accounts are deactivated, as far as the caller has a conversation with them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        deactivated: Vec<UserId>,
        /// Those who have limited accounts.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        limited: Vec<UserId>,
        /// Those who are bots or incoming webhooks.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        apps: Vec<UserId>,
        /// Their mail addresses, if the app shows them to colleagues.
        #[serde(default, skip_serializing_if = "is_default")]
        addresses: std::collections::BTreeMap<UserId, String>,
    },
    /// The response to `readers`: the number of members who have read and received the message, and a page of these
    /// members.
    Readers {
        re: u64,
        conversation: ConversationId,
        seq: u64,
        read: u64,
        delivered: u64,
        readers: Vec<Reader>,
        more: bool,
    },
    /// The response to `recent_conversations`.
    RecentConversations {
        re: u64,
        items: Vec<RecentConversation>,
        /// The cursor of the next page. Missing on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        #[serde(default)]
        read: ReadMode,
        /// The user's list is full. Conversations that have left it are missing until their next event.
        #[serde(default, skip_serializing_if = "is_default")]
        full: bool,
    },
    /// The response to `unread_total`.
    UnreadTotal {
        re: u64,
        unread: u64,
        mentions: u64,
        /// The number of conversations with unread messages.
        conversations: u64,
        /// The user's list is full. Conversations that have left it are missing until their next event.
        #[serde(default, skip_serializing_if = "is_default")]
        full: bool,
    },
    /// The response to `unread_counts`.
    UnreadCounts {
        re: u64,
        counts: Vec<super::recent::UnreadCount>,
        /// The user's list is full. Conversations that have left it are missing until their next event.
        #[serde(default, skip_serializing_if = "is_default")]
        full: bool,
    },
    /// A conversation was added to the user's list. Its live delivery starts after `live_after`.
    ConversationAdded {
        conversation: ConversationId,
        live_after: u64,
        /// Present if the client requested items in `resume`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        item: Option<Box<RecentConversation>>,
    },
    /// The user is no longer a member. No more events of this conversation follow.
    ConversationRemoved { conversation: ConversationId },
    /// The events after the client's position are not available. The client must load the conversation again.
    MustResync { conversation: ConversationId, reason: ResyncReason, oldest_seq: u64 },
    /// The node will close the connection soon. The client reconnects to another node after the given time.
    Goaway { reconnect_after_ms: u64 },
    /// The response to `ping`.
    Pong { re: u64 },
    /// The response to `subscribe_presence`, or a change of presence if there is no `re`.
    Presence {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        re: Option<u64>,
        users: Vec<UserPresence>,
    },
    /// The response to `set_privacy` and `get_privacy`.
    Privacy {
        re: u64,
        last_seen: Audience,
        online: Audience,
        /// Missing if the cluster does not support it yet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        read: Option<ReadAudience>,
    },
    /// The response to `get_consent`, `consent` and `withdraw_consent`.
    Consent {
        re: u64,
        #[serde(flatten)]
        consent: privacy::ConsentState,
    },
    /// The response to `ask_right`.
    Right {
        re: u64,
        #[serde(flatten)]
        item: privacy::RightItem,
        /// The path of the archive on the same host. It can be downloaded once, until `archive_until_ms`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        archive: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        archive_until_ms: Option<u64>,
        /// The path of the certificate on the same host, available once the user is erased. This connection ends now.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        certificate: Option<String>,
    },
    /// The response to `rights`.
    Rights { re: u64, rights: Vec<privacy::RightItem> },
    /// The response to `upload` and `download`: an address that only this user can use. It replaces `/v1/connect`
    /// in the address of the connection.
    FileAddress { re: u64, url: String, until_ms: u64 },
    /// The response to `find_people`, the best match first.
    People {
        re: u64,
        people: Vec<Person>,
        /// Further users may match. A longer text finds them.
        #[serde(default, skip_serializing_if = "is_default")]
        more: bool,
        /// Those who have limited accounts.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        limited: Vec<UserId>,
        /// Those who are bots or incoming webhooks.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        apps: Vec<UserId>,
        /// Their mail addresses, if the app shows them to colleagues.
        #[serde(default, skip_serializing_if = "is_default")]
        addresses: std::collections::BTreeMap<UserId, String>,
    },
    /// The response to `schedule` and `remind`.
    LaterItem { re: u64, item: Box<LaterItem> },
    /// The response to `later`.
    Later { re: u64, items: Vec<LaterItem>, more: bool },
    /// The user's scheduled messages or reminders have changed. The client fetches them with `later`.
    LaterChanged,
    /// The response to `saved`.
    Saved {
        re: u64,
        items: Vec<SavedMessage>,
        /// The `before` of the next page. Missing on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
    },
    /// The response to `find_groups`, the best match first.
    Groups { re: u64, groups: Vec<group::FoundGroup> },
    /// The response to `get_picture`: a `data:` URL, or nothing if there is no picture that the user may see.
    Picture {
        re: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        picture: Option<String>,
    },
    /// The response to `get_poll`. A secret poll has no `votes`.
    Poll { re: u64, conversation: ConversationId, seq: u64, poll: Box<ShownPoll>, votes: Vec<PollVote>, more: bool },
    /// The counts of the poll at `seq` have changed. In large groups not every change is sent.
    PollChanged {
        conversation: ConversationId,
        seq: u64,
        counts: Vec<u64>,
        voters: u64,
        version: u64,
        /// The user's new choices. Only the voter's own devices receive them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        mine: Option<Vec<u8>>,
    },
    /// The response to `login_questions`, the newest first.
    LoginQuestions { re: u64, questions: Vec<LoginQuestion> },
    /// The response to `get_account`.
    Account {
        re: u64,
        /// Missing if the account has none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        mail_address: Option<String>,
        /// The app allows users to set their own mail address.
        may_change_mail_address: bool,
        /// Missing unless an organization's directory owns the account.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        directory: Option<super::AccountDirectory>,
        /// `staff`, `bot` or `limited`. Missing for the account of a person.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        kind: Option<String>,
        /// The app's address for meetings, in which `{room}` stands for a random name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        meeting_url: Option<String>,
    },
    /// The response to `get_factors` and `change_factors`.
    Factors {
        re: u64,
        factors: FactorList,
        /// New recovery codes. They are shown only once.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        recovery_codes: Vec<Password>,
    },
    /// The response to `prepare_factor`.
    FactorSetup { re: u64, setup: Box<FactorSetup> },
    /// The response to `link_preview`.
    LinkPreview {
        re: u64,
        /// Missing if previews are switched off, or the page cannot be fetched or has no title.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        preview: Option<Box<LinkPreview>>,
    },
    /// The response to `search`, the newest message first.
    SearchResults {
        re: u64,
        hits: Vec<SearchHit>,
        /// The search is not finished, even if there are no hits: repeat the request with this cursor.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        /// The user has too many conversations to search them all. The others are searched with `conversation`.
        #[serde(default, skip_serializing_if = "is_default")]
        partial: bool,
    },
    /// A member is typing.
    Typing {
        conversation: ConversationId,
        user: UserId,
        /// Only after a login with `skip_repeats`: show it for this long, or until the member's next message. 0 ends it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        for_ms: Option<u64>,
    },
    /// Data that another member sent with `signal`.
    Signal { conversation: ConversationId, from: UserId, body: SignalBody },
    /// The response to `calls`: the messages of these calls.
    Calls { re: u64, calls: Vec<WireEvent> },
    /// Data from the other side of the call at `seq`. `seat` is that of the receiver.
    CallSignal { conversation: ConversationId, seq: u64, seat: Seat, body: SignalBody },
    /// The response to `call_servers`. The passwords are valid until `until_ms`.
    CallServers { re: u64, servers: Vec<IceServer>, until_ms: u64 },
    /// The response to `call_room`. The token admits the user until `until_ms`.
    CallRoom { re: u64, url: String, room: String, token: Token, until_ms: u64 },
    /// The response to `watch_room`. A frame `live` with `reset` follows.
    Watching { re: u64, room: WatchedRoom },
    /// Events of a watched room, in order. Viewers do not receive every `seq`.
    Live {
        group: GroupId,
        events: Vec<WireEvent>,
        /// The display names of the authors, by their ids.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[cfg_attr(test, schemars(with = "BTreeMap<String, String>"))]
        names: BTreeMap<UserId, String>,
        /// These events replace all earlier ones. Some may have been skipped.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        reset: bool,
    },
    /// The counts of a watched room on all nodes. They are not stored, so `likes` can fall when nodes restart.
    LiveCounts { group: GroupId, viewers: u64, likes: u64 },
    /// The connection no longer watches the room.
    Unwatched { group: GroupId, reason: WatchEnd },
    /// A request failed, or the connection if there is no `re`.
    Error {
        #[serde(skip_serializing_if = "Option::is_none")]
        re: Option<u64>,
        #[serde(flatten)]
        error: WireError,
    },
    /// The response to `invites`.
    Invites { re: u64, group: GroupId, invites: Vec<group::ListedInvite> },
}

fn first_seq() -> u64 {
    1
}

fn is_first_seq(seq: &u64) -> bool {
    *seq == first_seq()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ResyncReason {
    /// The events are deleted.
    Retention,
    /// The client has newer events than the conversation: the service was restored from a backup.
    Epoch,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Resumption {
    pub conversation: ConversationId,
    /// Live delivery starts after this event: the client's position, or the newest event if the client has none.
    pub live_after: u64,
    pub head: u64,
    /// The user is no longer a member. No events follow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gone: bool,
    /// Present if the client requested items and the conversation is one of the most recent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<Box<RecentConversation>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ConversationItem {
    pub conversation: ConversationId,
    /// The name of the group. Missing for private conversations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    pub head: u64,
    pub read: u64,
    /// The number of unread messages of other users.
    pub unread: u64,
    /// The number of unread messages that mention the user or all members.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: u64,
    pub joined: u64,
    pub role: Role,
    pub members: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Member {
    pub user: UserId,
    pub role: Role,
    pub joined: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nickname: Option<String>,
    /// The member cannot send messages until this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted_until_ms: Option<u64>,
}

/// The limits for clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Limits {
    pub frame_bytes: usize,
    pub text_bytes: usize,
    pub body_bytes: usize,
    pub in_flight: usize,
    pub heartbeat_ms: u64,
    pub history_page: usize,
    pub list_page: usize,
    pub invite_users: usize,
    pub dedupe_window_ms: u64,
    pub edit_window_ms: u64,
    pub recall_window_ms: u64,
    /// The maximum size of a file. 0 if the service accepts no files.
    #[serde(default)]
    pub file_bytes: u64,
    /// The threads that a user can follow in one conversation. 0 if the service has no threads yet.
    #[serde(default)]
    pub followed_threads: usize,
    /// The conversations that `recent_conversations` takes as `only`. 0 if the service ignores `only` and `unread` there,
    /// ignores `group` in `find_people`, and does not know `unread_counts`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rows_at_once: usize,
    /// No user can edit or recall a message, not even an admin, or send one that expires.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keeps_messages: bool,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            frame_bytes: limits::FRAME_BYTES,
            text_bytes: limits::TEXT_BYTES,
            body_bytes: limits::BODY_BYTES,
            in_flight: limits::SESSION_IN_FLIGHT,
            heartbeat_ms: limits::HEARTBEAT_MS,
            history_page: limits::HISTORY_PAGE,
            list_page: limits::LIST_PAGE,
            invite_users: limits::INVITE_USERS,
            dedupe_window_ms: limits::DEDUPE_WINDOW_MS,
            edit_window_ms: limits::EDIT_WINDOW_MS,
            recall_window_ms: limits::RECALL_WINDOW_MS,
            file_bytes: limits::FILE_BYTES,
            followed_threads: limits::FOLLOWED_THREADS,
            rows_at_once: limits::ROWS_AT_ONCE,
            keeps_messages: false,
        }
    }
}
