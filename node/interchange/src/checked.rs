//! Lines after their check: within the limits of the service, and with its ids.

use std::path::PathBuf;

use chat::group::{GroupSettings, Role};
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::user::Profile;
use chat::wire::{Body, Mentions};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::lines::PollOutcome;

/// A checked line names only what earlier ones have defined, and the reserved users of [`chat::app::is_reserved`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckedLine {
    User(CheckedUser),
    Group(Box<CheckedGroup>),
    Membership(CheckedMembership),
    File(CheckedFile),
    Message(Box<CheckedMessage>),
    Reaction(CheckedReaction),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedUser {
    /// Made of the id in the source, so it stays when the source renames the user.
    pub id: Uuid,
    pub user: UserId,
    pub profile: Profile<String>,
    pub email: Option<String>,
    pub deactivated: bool,
    #[serde(default)]
    pub kind: chat::user::AccountKind,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedGroup {
    pub group: GroupId,
    pub name: String,
    pub created_ms: Option<u64>,
    pub created_by: Option<UserId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture_by: Option<UserId>,
    /// Who owns the group if no membership has that role; the deleted user stands for nobody. The import sets it once
    /// it has all members. Without it, the shard chooses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default_owner: Option<UserId>,
    pub findable: bool,
    /// Without admins: the memberships have the roles.
    pub settings: GroupSettings,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedMembership {
    pub group: GroupId,
    pub user: UserId,
    /// A group has at most one owner.
    pub role: Role,
    pub nickname: Option<String>,
    /// 0 without a mute, the maximum value for a permanent one.
    pub muted_until_ms: u64,
    /// Unless this is 0, the user is banned and not a member.
    pub banned_until_ms: u64,
    /// The member reads no older message. 0 for one who reads all.
    #[serde(default)]
    pub reads_from_ms: u64,
}

/// A file. It comes directly before the first message that has it, so files of messages that are left out never come.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedFile {
    pub id: Uuid,
    /// A regular file inside the folder.
    pub path: PathBuf,
    pub size: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedMessage {
    pub conversation: ConversationId,
    /// The same in every run.
    pub id: ClientMsgId,
    pub from: UserId,
    pub time_ms: u64,
    /// Its attachments have the ids of [`CheckedFile`]s.
    pub body: Body,
    pub edited_ms: Option<u64>,
    /// An earlier message that is not an answer itself.
    pub thread: Option<ClientMsgId>,
    pub reply_to: Option<ClientMsgId>,
    pub mentions: Mentions,
    pub pinned: bool,
    pub forwarded_from: Option<UserId>,
    pub only_to: Vec<UserId>,
    pub expires_ms: Option<u64>,
    pub poll_result: Option<PollOutcome<UserId>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<chat::metadata::Metadata>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckedReaction {
    pub conversation: ConversationId,
    pub message: ClientMsgId,
    pub reaction: String,
    /// In the order in which they reacted, each once.
    pub users: Vec<UserId>,
}
