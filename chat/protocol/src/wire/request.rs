//! Frames that clients send. Long because it is the table of all of them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::body::{Body, Forwarded, Mentions};
use super::factor::{FactorChange, FactorKind, FactorProof};
use super::later::{DueTime, ScheduledMessage};
use super::login::{Credentials, Device, Password, Revoked, Token};
use super::presence::{Appearance, Audience, ReadAudience, SignalBody};
use super::push::PushTarget;
use super::search::MessageQuery;
use super::tables::{FieldReader, RequestGroup, read_field, requests};
use crate::arrangement::Shelf;
use crate::call::Seat;
use crate::group::{GroupChange, GroupKind, Role};
use crate::ids::{ClientMsgId, ConversationId, DeviceId, GroupId, UserId};
#[cfg(doc)]
use crate::limits;
use crate::privacy::{FieldGroup, Right};
use crate::user::{Profile, UserSettings};

/// A request with its id. The response repeats the id as `re`. The client chooses the id, any number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientFrame {
    pub id: u64,
    #[serde(flatten)]
    pub request: Request,
}

// A row has: the variant, its `type` in frames, the `type` of its answer, its `RequestGroup`, and its fields. An `error`
// can answer any request. A field may be missing if it is an `Option` or has `#[serde(default)]`.
requests! {
    /// Logs the user in. It is the first frame of every connection, within [`limits::LOGIN_TIMEOUT_MS`].
    Login = "login" -> "hello", Session {
        auth: Credentials,
        device: Device,
        /// The proof of work, if this connection got the error `challenge_required`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<String>,
        /// After a login with a password, `hello` has a secret with which this device can log in later.
        #[serde(default, skip_serializing_if = "is_default")]
        stay: bool,
        /// The client shows threads. Answers then count neither as unread nor as activity of their conversation.
        #[serde(default, skip_serializing_if = "is_default")]
        threads: bool,
        /// The second factor, after the error `factor_required`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        factor: Option<Box<FactorProof>>,
        /// Completes a logout that could not be sent. The session ends no other one, and takes only `logout`.
        #[serde(default, skip_serializing_if = "is_default")]
        to_log_out: bool,
        /// The client gets no `read_moved` and `delivered_moved` of other members of groups. `readers` still has them.
        #[serde(default, skip_serializing_if = "is_default")]
        skip_group_receipts: bool,
        /// The client gets `typing` once, with its duration, and no `read_moved` for a `read` of this connection.
        #[serde(default, skip_serializing_if = "is_default")]
        skip_repeats: bool,
    },
    /// Starts live delivery, once per connection after the login. `have` lists the events that the client has.
    Resume = "resume" -> "resumed", Session {
        #[serde(default)]
        have: Vec<Position>,
        /// The response, and later `conversation_added` frames, include the data for a list of chats.
        #[serde(default, skip_serializing_if = "is_default")]
        items: bool,
        /// A time in Unix milliseconds, by the service's clock. Conversations that the user joined after it and that
        /// are not in `have` are delivered from their first event on, not from their newest.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        since_ms: Option<u64>,
    },
    /// Sends a message.
    Send = "send" -> "ack", Messages {
        to: Target,
        client_msg_id: ClientMsgId,
        body: Body,
        /// The `seq` of the message that this one replies to.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply_to: Option<u64>,
        #[serde(default, skip_serializing_if = "Mentions::is_empty")]
        mentions: Mentions,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        forwarded: Option<Forwarded>,
        /// In a group, only these users and the author can read the message. Everyone can if the list is empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        only_to: Vec<UserId>,
        /// The message expires after this time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expires_in_ms: Option<u64>,
        /// In a private conversation, the message expires once the other user has read it.
        #[serde(default, skip_serializing_if = "is_default")]
        burn: bool,
        /// The previous message, if it has no response yet. If that one is temporarily refused, this one is refused
        /// too, so the order stays.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<ClientMsgId>,
        /// Makes the message an answer in the thread of the message with this `seq`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<u64>,
        /// The app's own data. Edits keep it. Needs feature level 10.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        metadata: Option<crate::metadata::Metadata>,
    },
    /// Creates a group with the caller as its owner. The client chooses the id.
    CreateGroup = "create_group" -> "ack", Groups {
        group: GroupId,
        name: String,
        #[serde(default)]
        members: Vec<UserId>,
        #[serde(default, skip_serializing_if = "is_default")]
        kind: GroupKind,
    },
    /// Joins a group. `invite` is the code of an invite. `text` is for the admins, if they approve new members.
    Join = "join" -> "ack", Groups {
        group: GroupId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        invite: Option<String>,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        text: String,
    },
    /// Leaves a group.
    Leave = "leave" -> "ack", Groups { group: GroupId },
    /// Adds users to a group.
    Invite = "invite" -> "ack", Groups { group: GroupId, users: Vec<UserId> },
    /// Removes a member from a group.
    Kick = "kick" -> "ack", Groups { group: GroupId, user: UserId },
    /// Changes the role of a member.
    SetRole = "set_role" -> "ack", Groups { group: GroupId, user: UserId, role: Role },
    /// Lists the members of a group after the user `after`, in byte order of their ids.
    Members = "members" -> "members", Groups {
        group: GroupId,
        after: Option<UserId>,
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
    },
    /// Marks everything up to `seq` as read.
    Read = "read" -> "ack", Reads { conversation: ConversationId, seq: u64 },
    /// Lists events after `after`, oldest first. With `before`, it lists the last events before that one instead.
    History = "history" -> "history", Reads {
        conversation: ConversationId,
        #[serde(default)]
        after: u64,
        before: Option<u64>,
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
        /// Reads a public group without being its member, if the app allows that.
        #[serde(default, skip_serializing_if = "is_default")]
        preview: bool,
    },
    /// Lists the user's conversations after `after`, in the order of their ids.
    Conversations = "conversations" -> "conversations", Reads {
        after: Option<ConversationId>,
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
    },
    /// Requests a `pong`.
    Ping = "ping" -> "pong", Session,
    /// Ends the session. The device gets no more notifications.
    Logout = "logout", Session,
    /// Returns the name, settings and roles of a group. `outsiders` counts guests and apps among its first 2,000 members.
    Group = "group" -> "group", Groups {
        group: GroupId,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
        #[serde(default, skip_serializing_if = "is_default")]
        outsiders: bool,
    },
    /// Changes one setting of a group.
    ChangeGroup = "change_group" -> "ack", Groups { group: GroupId, change: GroupChange },
    /// Removes a member and keeps the user out for `duration_ms`, or permanently without it.
    Ban = "ban" -> "ack", Groups {
        group: GroupId,
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        duration_ms: Option<u64>,
    },
    /// Ends a ban.
    Unban = "unban" -> "ack", Groups { group: GroupId, user: UserId },
    /// Forbids a member to send messages for `duration_ms`, or permanently without it.
    Mute = "mute" -> "ack", Groups {
        group: GroupId,
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        duration_ms: Option<u64>,
    },
    /// Allows a member to send messages again.
    Unmute = "unmute" -> "ack", Groups { group: GroupId, user: UserId },
    /// Sets the user's own name in the group, or removes it.
    SetNickname = "set_nickname" -> "ack", Groups {
        group: GroupId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nickname: Option<String>,
    },
    /// Accepts or rejects a request to join the group.
    AnswerJoin = "answer_join" -> "ack", Groups { group: GroupId, user: UserId, accept: bool },
    /// Creates an invite. The client chooses the code: at least [`limits::INVITE_CODE_BYTES_MIN`] random letters,
    /// digits, `-` and `_`.
    AddInvite = "add_invite" -> "ack", Groups { group: GroupId, code: String, life_ms: u64, uses: u32 },
    /// Makes an invite invalid.
    RevokeInvite = "revoke_invite" -> "ack", Groups { group: GroupId, code: String },
    /// Ends a group. Its members can still read it.
    Dissolve = "dissolve" -> "ack", Groups { group: GroupId },
    /// Lists the requests to join a group after the user `after`, for its admins.
    JoinRequests = "join_requests" -> "join_requests", Groups {
        group: GroupId,
        after: Option<UserId>,
        limit: Option<usize>,
    },
    /// Replaces the session's token by a newer one of the same user. The session lasts as long as the new token.
    Refresh = "refresh" -> "refreshed", Session { token: Token },
    /// Lists the user's devices.
    Devices = "devices" -> "devices", Account,
    /// Ends the sessions of all devices of the user, of one (`{"device": id}`), or of all but one (`{"others": id}`). One
    /// device stays logged out until `allow_device`.
    RevokeLogins = "revoke_logins" -> "done", Account { which: Revoked },
    /// Lists the banned users of a group after the user `after`, for its admins.
    Bans = "bans" -> "bans", Groups { group: GroupId, after: Option<UserId>, limit: Option<usize> },
    /// Subscribes to the presence of these users.
    SubscribePresence = "subscribe_presence" -> "presence", Presence { users: Vec<UserId> },
    /// Ends subscriptions to the presence of these users.
    UnsubscribePresence = "unsubscribe_presence" -> "done", Presence { users: Vec<UserId> },
    /// Sets the presence that other users see for this session.
    SetPresence = "set_presence" -> "done", Presence { state: Appearance },
    /// Says whether the user can see the chat. A connection is visible at first. A hidden one gets no `typing`.
    SetVisible = "set_visible" -> "done", Presence { visible: bool },
    /// Sets who can see whether the user is online, and when the user was last online.
    SetPrivacy = "set_privacy" -> "privacy", Account {
        last_seen: Audience,
        online: Audience,
        /// Who learns that the user has read a message. It stays as it is if the field is missing.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        read: Option<ReadAudience>,
    },
    /// Returns who can see the user's presence.
    GetPrivacy = "get_privacy" -> "privacy", Account,
    /// Shows the other members that the user is typing.
    Typing = "typing" -> "done", Presence { conversation: ConversationId },
    /// Sends data to the members of a conversation that are online now. It is not stored.
    Signal = "signal" -> "done", Presence { to: Target, body: SignalBody },
    /// Replaces the body of one of the user's own messages. The new body has the same kind. If the frame has `mentions`
    /// like those of `send`, they replace the message's mentions.
    Edit = "edit" -> "ack", Messages { conversation: ConversationId, seq: u64, client_msg_id: ClientMsgId, body: Body },
    /// Removes the content of a message for all members.
    Recall = "recall" -> "ack", Messages { conversation: ConversationId, seq: u64 },
    /// Sets or removes the user's own reaction to a message.
    React = "react" -> "ack", Messages { conversation: ConversationId, seq: u64, reaction: String, on: bool },
    /// Pins a message in its conversation, or unpins it.
    Pin = "pin" -> "ack", Messages { conversation: ConversationId, seq: u64, on: bool },
    /// Lists the pinned messages of a conversation.
    Pins = "pins" -> "pins", Reads {
        conversation: ConversationId,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
    },
    /// Like `history`, without the answers in threads and without the changes of those.
    MainHistory = "main_history" -> "history", Reads {
        conversation: ConversationId,
        #[serde(default)]
        after: u64,
        before: Option<u64>,
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
    },
    /// Lists the answers to the message at `thread` after `after`, oldest first. With `before`, it lists the last
    /// answers before that `seq` instead.
    Thread = "thread" -> "thread", Reads {
        conversation: ConversationId,
        thread: u64,
        #[serde(default)]
        after: u64,
        before: Option<u64>,
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
    },
    /// Lists the threads that the user follows in one conversation or in all, the latest answer first. `cursor` is that
    /// of the previous page.
    Threads = "threads" -> "threads", Reads {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        conversation: Option<ConversationId>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<usize>,
    },
    /// Follows a thread, or leaves it.
    FollowThread = "follow_thread" -> "ack", Reads { conversation: ConversationId, thread: u64, on: bool },
    /// Marks the answers of a followed thread as read, up to `seq`.
    ReadThread = "read_thread" -> "ack", Reads { conversation: ConversationId, thread: u64, seq: u64 },
    /// Replaces the user's profile, which other users can see.
    SetProfile = "set_profile" -> "done", Account { profile: Profile },
    /// Returns the profiles of these users. Users without a profile are missing.
    Profiles = "profiles" -> "profiles", Account { users: Vec<UserId> },
    /// Sets who can start a conversation with the user.
    SetSettings = "set_settings" -> "done", Account { settings: UserSettings },
    /// Lists the user's own data that has changed since a version: profile, settings, contacts, blocked users and
    /// marks.
    Sync = "sync" -> "synced", Reads {
        #[serde(default, skip_serializing_if = "is_default")]
        after: u64,
        limit: Option<usize>,
        /// The response includes folders and arrangements, which older clients cannot read.
        #[serde(default, skip_serializing_if = "is_default")]
        list: bool,
    },
    /// Asks a user to become a contact.
    AskContact = "ask_contact" -> "ack", Contacts {
        user: UserId,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        text: String,
    },
    /// Accepts or rejects a contact request.
    AnswerContact = "answer_contact" -> "ack", Contacts { user: UserId, accept: bool },
    /// Removes a contact, or withdraws a contact request.
    RemoveContact = "remove_contact" -> "ack", Contacts { user: UserId },
    /// Replaces the user's own remark and tags for a contact.
    DescribeContact = "describe_contact" -> "done", Contacts {
        user: UserId,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        remark: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tags: Vec<String>,
    },
    /// Blocks private messages from a user.
    Block = "block" -> "ack", Contacts { user: UserId },
    /// Accepts private messages from a user again.
    Unblock = "unblock" -> "ack", Contacts { user: UserId },
    /// Changes the user's marks on a conversation. Missing fields stay as they are.
    Mark = "mark" -> "done", Reads {
        conversation: ConversationId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pinned: Option<bool>,
        /// Notifications are muted until this time. 0 ends that.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        muted_until_ms: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unread: Option<bool>,
        /// A message that is not sent yet. An empty text removes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        draft: Option<String>,
    },
    /// Marks everything up to `seq` as delivered to the user's devices.
    Delivered = "delivered" -> "ack", Reads { conversation: ConversationId, seq: u64 },
    /// Lists the members who have received or read a message, after the user `after`.
    Readers = "readers" -> "readers", Reads {
        conversation: ConversationId,
        seq: u64,
        after: Option<UserId>,
        limit: Option<usize>,
    },
    /// Lists the user's conversations, the latest activity first. `cursor` is that of the previous page.
    RecentConversations = "recent_conversations" -> "recent_conversations", Reads {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        /// Only conversations on this shelf.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shelf: Option<Shelf>,
        /// Only conversations in this folder. Without a `shelf`, hidden ones are left out.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        folder: Option<Uuid>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<usize>,
        #[serde(default, skip_serializing_if = "ReadMode::is_linearizable")]
        read: ReadMode,
        /// Only these conversations, at most `rows_at_once` of the limits in `hello`, also if they have left a full list.
        /// Those of which the user is no member are left out.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        only: Option<Vec<ConversationId>>,
        /// Only conversations that have unread messages, or are marked as unread.
        #[serde(default, skip_serializing_if = "is_default")]
        unread: bool,
    },
    /// Returns the number of unread messages and mentions in all conversations.
    UnreadTotal = "unread_total" -> "unread_total", Reads,
    /// Returns these numbers for each conversation that has unread messages.
    UnreadCounts = "unread_counts" -> "unread_counts", Reads,
    /// Sends a part of a message that is still being written. `text` begins at byte `offset`. Members that are online
    /// see it, and nothing is stored: `send` with the same id sends the complete message.
    Stream = "stream" -> "done", Messages { to: Target, client_msg_id: ClientMsgId, offset: u64, text: String },
    /// Hides these events on all devices of the user.
    DeleteForMe = "delete_for_me" -> "ack", Messages { conversation: ConversationId, first: u64, last: u64 },
    /// Returns the user's consent and the app's privacy policy.
    GetConsent = "get_consent" -> "consent", Account,
    /// Records that the user agrees to the newest policy. Of the optional data, only these groups are collected.
    Consent = "consent" -> "consent", Account {
        version: u32,
        sha256: String,
        #[serde(default)]
        groups: Vec<FieldGroup>,
        /// The language in which the policy was shown, such as `en` or `zh-Hans`.
        language: String,
        /// The user is a child. Only the app can change that back.
        #[serde(default, skip_serializing_if = "is_default")]
        child: bool,
    },
    /// Withdraws the consent to these groups, or to all optional data without groups. Collected data becomes
    /// unreadable, and no more is collected.
    WithdrawConsent = "withdraw_consent" -> "consent", Account {
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        groups: Vec<FieldGroup>,
    },
    /// Files a data protection request. `auth` confirms the user's identity again, with the password or with a token
    /// that is at most five minutes old.
    AskRight = "ask_right" -> "right", Account {
        request: Uuid,
        right: Right,
        auth: Credentials,
        /// The proof of work, if an earlier response to this request asked for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<String>,
    },
    /// Lists the user's data protection requests.
    Rights = "rights" -> "rights", Account,
    /// Returns an address for a file of `size` bytes. The client uploads the file there over HTTP (tus 1.0), and then
    /// sends a message with it.
    Upload = "upload" -> "file_address", Messages { size: u64 },
    /// Registers this device for push notifications, or removes it.
    SetPush = "set_push" -> "done", Account {
        push: Option<PushTarget>,
        /// The app has several accounts at once, so other users keep this address.
        #[serde(default, skip_serializing_if = "is_default")]
        shared: bool,
    },
    /// Reports a message to the app's moderators. `text` is the reason.
    Report = "report" -> "ack", Messages {
        conversation: ConversationId,
        seq: u64,
        #[serde(default, skip_serializing_if = "is_default")]
        text: String,
    },
    /// Returns an address from which a message's file can be downloaded for some minutes. `file` is its id in the
    /// message.
    Download = "download" -> "file_address", Reads { conversation: ConversationId, seq: u64, file: Uuid },
    /// Replaces the user's password. Sessions on other devices end.
    ChangePassword = "change_password" -> "done", Account {
        password: Password,
        new: Password,
        /// The proof of work, if an earlier response to this request asked for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<String>,
    },
    /// Lets a device log in again after it was logged out.
    AllowDevice = "allow_device" -> "done", Account { device: DeviceId },
    /// Finds users by the beginnings of their names, by id or by mail address. The app's settings decide who can be
    /// found.
    FindPeople = "find_people" -> "people", Contacts {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<usize>,
        /// With an empty text, lists colleagues by name.
        #[serde(default, skip_serializing_if = "is_default")]
        browse: bool,
        /// Finds only members of this group, of which the user is a member.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        group: Option<GroupId>,
    },
    /// Sends a message at a later time, with `later_id` as its `client_msg_id`. If the id is known, nothing changes.
    Schedule = "schedule" -> "later_item", Messages {
        later_id: ClientMsgId,
        when: DueTime,
        message: Box<ScheduledMessage>,
        /// Changes the item with this id, if it still waits.
        #[serde(default, skip_serializing_if = "is_default")]
        replace: bool,
    },
    /// Reminds the user of a message at a later time. If `later_id` is known, nothing changes.
    Remind = "remind" -> "later_item", Messages {
        later_id: ClientMsgId,
        when: DueTime,
        conversation: ConversationId,
        seq: u64,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        note: String,
        /// Changes the item with this id, if it still waits.
        #[serde(default, skip_serializing_if = "is_default")]
        replace: bool,
    },
    /// Removes a scheduled message or a reminder.
    WithdrawLater = "withdraw_later" -> "done", Messages { later_id: ClientMsgId },
    /// Lists the user's scheduled messages and reminders after the id `after`, in the order of their ids.
    Later = "later" -> "later", Reads { after: Option<ClientMsgId>, limit: Option<usize> },
    /// Saves a message: it sends a reference to it to the user's notes.
    Save = "save" -> "ack", Messages {
        client_msg_id: ClientMsgId,
        conversation: ConversationId,
        seq: u64,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        note: String,
    },
    /// Lists the user's saved messages, the newest first. `before` is that of the previous page.
    Saved = "saved" -> "saved", Reads { before: Option<u64>, limit: Option<usize> },
    /// Lists unusual acts in the user's account that the user has not confirmed yet.
    LoginQuestions = "login_questions" -> "login_questions", Account,
    /// Tells whether the user did it. If not, the service protects the account.
    AnswerLoginQuestion = "answer_login_question" -> "done", Account { question: Uuid, mine: bool },
    /// Returns data of the user's account that no other user sees.
    GetAccount = "get_account" -> "account", Account,
    /// Lists the user's second factors.
    GetFactors = "get_factors" -> "factors", Account,
    /// Returns the data that a new second factor is made with. It stores nothing.
    PrepareFactor = "prepare_factor" -> "factor_setup", Account { kind: FactorKind },
    /// Adds or removes a second factor. The first one ends the logins of the user's other devices.
    ChangeFactors = "change_factors" -> "factors", Account {
        change: Box<FactorChange>,
        password: Password,
        /// A present factor, unless this device has proved one in the last ten minutes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        factor: Option<Box<FactorProof>>,
        /// The proof of work, if an earlier response to this request asked for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<String>,
    },
    /// Sets or removes the user's mail address, if the app allows it. `auth` confirms the user's identity again, as in
    /// `ask_right`.
    SetMailAddress = "set_mail_address" -> "done", Account {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        address: Option<String>,
        auth: Credentials,
        /// The proof of work, if an earlier response to this request asked for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<String>,
    },
    /// Returns the title, description and picture of the web page at `url`, which begins with `https://` or `http://`.
    /// The service fetches the page, if its operator has switched that on.
    LinkPreview = "link_preview" -> "link_preview", Reads { url: String },
    /// Finds messages that the user can read, the newest first. `cursor` is that of the previous response.
    Search = "search" -> "search_results", Reads {
        #[serde(flatten)]
        query: MessageQuery,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<usize>,
        /// Only messages of others that mention the user, or reply to one of the user's messages.
        #[serde(default, skip_serializing_if = "is_default")]
        mentions: bool,
    },
    /// Replaces the user's vote in the poll at `seq`. `choices` are options, counted from 0. None take the vote back.
    Vote = "vote" -> "ack", Messages { conversation: ConversationId, seq: u64, choices: Vec<u8> },
    /// Returns the poll at `seq` with its counts. Unless it is secret, also the votes after the user `after`.
    GetPoll = "get_poll" -> "poll", Reads {
        conversation: ConversationId,
        seq: u64,
        after: Option<UserId>,
        limit: Option<usize>,
    },
    /// Ends the poll at `seq`.
    ClosePoll = "close_poll" -> "ack", Messages { conversation: ConversationId, seq: u64 },
    /// Archives or hides a conversation, brings it back, or puts it into folders. Missing fields stay as they are.
    Arrange = "arrange" -> "done", Reads {
        conversation: ConversationId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shelf: Option<Shelf>,
        /// With `shelf`: the conversation returns to the main list with the first message after this seq.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        returns_after: Option<u64>,
        /// All folders that the conversation is in.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        folders: Option<Vec<Uuid>>,
    },
    /// Creates or changes a folder of the user. The client chooses the id.
    SetFolder = "set_folder" -> "done", Reads {
        folder: Uuid,
        name: String,
        #[serde(default)]
        order: u32,
    },
    /// Removes a folder. Its conversations stay in the list.
    RemoveFolder = "remove_folder" -> "done", Reads { folder: Uuid },
    /// Finds groups by the beginnings of words in their names, if their owners allow that.
    FindGroups = "find_groups" -> "groups", Groups {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<usize>,
        /// With an empty text, lists these groups by name.
        #[serde(default, skip_serializing_if = "is_default")]
        browse: bool,
    },
    /// Sets the user's picture: a JPEG, PNG or WebP as a `data:` URL. The profile's `avatar` then refers to it, and any
    /// other `avatar` removes it.
    SetPicture = "set_picture" -> "done", Account { picture: String },
    /// Sets a group's picture in the same way. The group's attribute `avatar` then refers to it.
    SetGroupPicture = "set_group_picture" -> "ack", Groups { group: GroupId, picture: String },
    /// Returns the uploaded picture of a user or a group.
    GetPicture = "get_picture" -> "picture", Account { of: Target },
    /// Calls a user. The call is a message, and `client_msg_id` is also the caller's seat.
    StartCall = "start_call" -> "ack", Messages {
        user: UserId,
        client_msg_id: ClientMsgId,
        #[serde(default, skip_serializing_if = "is_default")]
        video: bool,
    },
    /// Answers the call at `seq`. The first seat wins.
    AnswerCall = "answer_call" -> "ack", Messages { conversation: ConversationId, seq: u64, seat: Seat },
    /// Refuses the call at `seq`, unless it is answered.
    DeclineCall = "decline_call" -> "ack", Messages {
        conversation: ConversationId,
        seq: u64,
        /// The user is in another call.
        #[serde(default, skip_serializing_if = "is_default")]
        busy: bool,
    },
    /// Ends the call at `seq`, from any device of its two users.
    EndCall = "end_call" -> "ack", Messages {
        conversation: ConversationId,
        seq: u64,
        /// There is no route to the other side.
        #[serde(default, skip_serializing_if = "is_default")]
        lost: bool,
    },
    /// Keeps a seat, and directs its signals to this connection. Send it every minute, and after a reconnect.
    RenewCall = "renew_call" -> "ack", Presence { conversation: ConversationId, seq: u64, seat: Seat },
    /// Sends data from the own `seat` to the other seat of an active call. It is not stored, and may be lost.
    CallSignal = "call_signal" -> "done", Presence {
        conversation: ConversationId,
        seq: u64,
        seat: Seat,
        body: SignalBody,
    },
    /// Lists the user's calls that ring or are active.
    Calls = "calls" -> "calls", Presence,
    /// Returns the STUN and TURN servers for a call of the user that has not ended.
    CallServers = "call_servers" -> "call_servers", Presence { conversation: ConversationId, seq: u64 },
    /// Returns a token for the group's room on a LiveKit server.
    CallRoom = "call_room" -> "call_room", Groups { group: GroupId },
    /// Sets the PushKit token with which calls ring on this device, or removes it. The device also needs `set_push`.
    SetCallPush = "set_call_push" -> "done", Account { token: Option<String> },
    /// Makes an open group a live room, or changes its rate. Only the owner can.
    SetLive = "set_live" -> "ack", Groups {
        group: GroupId,
        /// Messages that the room accepts in a second. The default is 20.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rate: Option<u32>,
    },
    /// Makes a live room an ordinary group again.
    EndLive = "end_live" -> "ack", Groups { group: GroupId },
    /// Watches a live room on this connection. It needs no membership and stores nothing.
    WatchRoom = "watch_room" -> "watching", Presence { group: GroupId },
    /// Stops watching a live room.
    UnwatchRoom = "unwatch_room" -> "done", Presence { group: GroupId },
    /// Adds to the likes of a watched room.
    LikeRoom = "like_room" -> "done", Presence {
        group: GroupId,
        /// The default is 1.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        count: Option<u32>,
    },
    /// Lists a group's invites: all for its admins, and their own for other members.
    Invites = "invites" -> "invites", Groups {
        group: GroupId,
        /// Codes that the client knows. The service keeps only hashes, and says which invites they belong to.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        codes: Vec<String>,
    },
    /// Revokes an invite by its `invite` in that list.
    EndInvite = "end_invite" -> "ack", Groups { group: GroupId, invite: String },
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The consistency of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ReadMode {
    /// The result includes everything that was acknowledged to any client before the request.
    #[default]
    Linearizable,
    /// The node responds at once with its own data, even without a connection to other nodes. The newest changes may be
    /// missing.
    Local,
}

impl ReadMode {
    pub fn is_linearizable(&self) -> bool {
        *self == Self::Linearizable
    }
}

/// The recipient of a message: `{"user": "bob"}` or `{"group": "0190…"}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = To))]
#[serde(rename_all = "snake_case")]
pub enum Target {
    #[cfg_attr(feature = "openapi", schema(title = "ToUser"))]
    User(UserId),
    #[cfg_attr(feature = "openapi", schema(title = "ToGroup", value_type = uuid::Uuid))]
    Group(GroupId),
}

impl Target {
    /// The conversation that this target means for `sender`.
    pub fn conversation(&self, sender: &UserId) -> ConversationId {
        match self {
            Self::User(peer) => ConversationId::private(sender.clone(), peer.clone()),
            Self::Group(group) => ConversationId::Group(*group),
        }
    }
}

/// The last event of a conversation up to which the client has all events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Position {
    pub conversation: ConversationId,
    pub seq: u64,
}
