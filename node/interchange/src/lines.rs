//! The lines of the format. Their ids are those of the source. `docs/import.schema.json` describes the same.

use std::collections::{BTreeMap, BTreeSet};

use chat::group::{GroupKind, JoinMode, Rights, Role, Visibility};
use chat::permission::Permission;
use chat::wire::Body;
use serde::{Deserialize, Serialize};

use super::time::LineTime;

pub const FORMAT_VERSION: u32 = 1;
pub const MANIFEST_FILE: &str = "manifest.json";
/// Lists the ids of erased users, who are left out.
pub const ERASED_FILE: &str = "erased.txt";
/// A file with this behind the path of a missing one says that it is missing on purpose.
pub const SKIPPED_SUFFIX: &str = ".skipped";
/// The source of exports. Its ids are kept as they are.
pub const OWN_SOURCE: &str = "campanile";

/// The content of [`MANIFEST_FILE`]. It is written last, so a folder without it is incomplete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderManifest {
    pub format: u32,
    /// The system and the workspace. Ids of groups and messages are derived from it.
    pub source: String,
    /// In an export: the mark of its cluster and app. All exports have the same `source`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
}

/// One line. It names only what earlier lines have defined.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum FormatLine {
    User(UserLine),
    Group(GroupLine),
    Membership(MembershipLine),
    File(FileLine),
    Message(Box<MessageLine>),
    Reaction(ReactionLine),
}

/// A user.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserLine {
    pub id: String,
    /// The user id in Campanile. Without it, that id is made of `id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub email: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub avatar: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub deactivated: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: chat::user::AccountKind,
}

/// A group. Settings that are missing are those of its kind.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupLine {
    pub id: String,
    pub name: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: GroupKind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<LineTime>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// Who uploaded the picture in the attribute `avatar`. It is erased with this user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture_by: Option<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub announcement: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub findable: bool,
    /// Members can still read the group, like an archived channel.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dissolved: bool,
    /// No member becomes the owner, unless a membership has that role.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ownerless: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<JoinMode>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<Visibility>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rights: Option<Rights>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub mute_all: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub slow_mode_ms: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub permissions: BTreeMap<String, PermissionsOfLine>,
}

/// A set of permissions, and the members who have it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PermissionsOfLine {
    pub may: BTreeSet<Permission>,
    pub users: Vec<String>,
}

/// A member of a group, or a user who is banned from it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MembershipLine {
    pub group: String,
    pub user: String,
    /// Without it, the user is an ordinary member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub nickname: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted_until: Option<LineTime>,
    /// If the group hides earlier messages, the member reads none that is older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads_from: Option<LineTime>,
    /// With it, the user is not a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub banned_until: Option<LineTime>,
}

/// A file that later messages name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileLine {
    pub id: String,
    /// Relative to the folder.
    pub path: String,
    /// Without it, the file is named as in `path`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub media_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
}

/// A message in a group, or in the private conversation of two users.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageLine {
    /// Unique in its conversation.
    pub id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<[String; 2]>,
    pub from: String,
    pub time: LineTime,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<String>,
    /// Instead of `text` and `files`. Its attachments name the ids of file lines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Body>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited: Option<LineTime>,
    /// The first message of the thread in which this one is an answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: MentionsOfLine,
    #[serde(default, skip_serializing_if = "is_default")]
    pub pinned: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forwarded_from: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only_to: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<LineTime>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub poll_result: Option<PollOutcome<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<chat::metadata::Metadata>,
}

/// The users that a message mentions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MentionsOfLine {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub all: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
}

/// The counts and votes of a poll. A secret poll has only counts.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PollOutcome<U> {
    pub counts: Vec<u64>,
    pub voters: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub closed: bool,
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub votes: Vec<CastVote<U>>,
}

/// A user's vote. Options are counted from 0.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CastVote<U> {
    pub user: U,
    pub choices: Vec<u8>,
    pub time: LineTime,
}

/// One reaction to a message, with all users who reacted so.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReactionLine {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<[String; 2]>,
    pub message: String,
    pub reaction: String,
    pub users: Vec<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl From<UserLine> for FormatLine {
    fn from(line: UserLine) -> Self {
        Self::User(line)
    }
}

impl From<GroupLine> for FormatLine {
    fn from(line: GroupLine) -> Self {
        Self::Group(line)
    }
}

impl From<MembershipLine> for FormatLine {
    fn from(line: MembershipLine) -> Self {
        Self::Membership(line)
    }
}

impl From<FileLine> for FormatLine {
    fn from(line: FileLine) -> Self {
        Self::File(line)
    }
}

impl From<MessageLine> for FormatLine {
    fn from(line: MessageLine) -> Self {
        Self::Message(Box::new(line))
    }
}

impl From<ReactionLine> for FormatLine {
    fn from(line: ReactionLine) -> Self {
        Self::Reaction(line)
    }
}
