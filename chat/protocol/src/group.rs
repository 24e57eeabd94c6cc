//! Kinds, settings and changes of groups, and the roles that may make them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::UserId;
use crate::limits;
use crate::permission::{ADMINS, Permission};
use crate::text;

/// A member's role in a group. The order is the rank.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Rank))]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Member,
    Admin,
    Owner,
}

/// The kind of a group. It sets the initial settings and the maximum size. The settings can be changed later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Kind))]
#[serde(rename_all = "snake_case")]
pub enum GroupKind {
    /// Every user who knows the id can join and read everything.
    #[default]
    Public,
    /// For teams: only members can add others.
    Work,
    /// Every user who knows the id can join, and read later messages.
    Meeting,
    /// Like `public`, for up to [`limits::COMMUNITY_MEMBERS`] members.
    Community,
    /// Only admins send messages. As large as a community.
    Channel,
}

/// The ways to join without being added by a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Join))]
#[serde(rename_all = "snake_case")]
pub enum JoinMode {
    /// Every user can join.
    #[default]
    Open,
    /// An admin has to accept the request. Users with an invite join at once.
    Approval,
    /// Only users with an invite can join.
    Invite,
}

/// The events that a member can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Seen))]
#[serde(rename_all = "snake_case")]
pub enum Visibility {
    /// All stored events.
    #[default]
    All,
    /// Events since the user joined.
    SinceJoin,
}

/// The lowest roles for some actions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = May))]
#[serde(deny_unknown_fields)]
pub struct Rights {
    /// Sending messages.
    pub send: Role,
    /// Adding users and creating invites.
    pub invite: Role,
    /// Changing the name, the announcement and attributes.
    pub change_info: Role,
}

/// A change of one setting of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Change))]
#[serde(rename_all = "snake_case")]
pub enum GroupChange {
    #[cfg_attr(feature = "openapi", schema(title = "NameChange"))]
    Name(String),
    /// An empty text removes the announcement.
    #[cfg_attr(feature = "openapi", schema(title = "AnnouncementChange"))]
    Announcement(String),
    /// Without a value, the attribute is removed. The app defines its meaning.
    #[cfg_attr(feature = "openapi", schema(title = "AttributeChange"))]
    Attribute {
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 32))]
        key: String,
        #[cfg_attr(feature = "openapi", schema(max_length = 512))]
        value: Option<String>,
    },
    #[cfg_attr(feature = "openapi", schema(title = "JoinChange"))]
    Join(JoinMode),
    #[cfg_attr(feature = "openapi", schema(title = "HistoryChange"))]
    History(Visibility),
    /// Only admins and the owner can send messages.
    #[cfg_attr(feature = "openapi", schema(title = "MuteAllChange"))]
    MuteAll(bool),
    /// The minimum time between two messages of a member. 0 ends slow mode. It does not affect admins and the owner.
    #[cfg_attr(feature = "openapi", schema(title = "SlowModeChange", value_type = u32))]
    SlowModeMs(u64),
    #[cfg_attr(feature = "openapi", schema(title = "RightsChange"))]
    Rights(Rights),
    /// Only admins and the owner can send messages for this time.
    #[cfg_attr(feature = "openapi", schema(title = "MuteAllForChange", value_type = u32))]
    MuteAllForMs(u64),
    /// Replaces a set of permissions and the members who have it. Without users or without permissions, the set is
    /// removed.
    #[cfg_attr(feature = "openapi", schema(title = "PermissionsChange"))]
    Permissions {
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 32))]
        set: String,
        #[cfg_attr(feature = "openapi", schema(value_type = Vec<Permission>))]
        may: BTreeSet<Permission>,
        #[cfg_attr(feature = "openapi", schema(value_type = Vec<UserId>, max_items = 50))]
        users: BTreeSet<UserId>,
    },
    /// Feature level 6: users can find the group by its name. Members receive the event `findable_changed`.
    #[cfg_attr(feature = "openapi", schema(title = "FindableChange"))]
    Findable(bool),
}

impl GroupKind {
    pub fn members_max(self) -> u64 {
        let max = match self {
            Self::Public | Self::Work | Self::Meeting => limits::GROUP_MEMBERS,
            Self::Community | Self::Channel => limits::COMMUNITY_MEMBERS,
        };
        max as u64
    }
}

/// With the value `member`, this attribute lets every member pin messages. It needs feature level 9.
pub const PINS_ATTRIBUTE: &str = "@pins";

/// Checks a key of an attribute or the name of a set of permissions.
fn is_key(key: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_' | '.');
    (1..=limits::ATTRIBUTE_KEY_BYTES).contains(&key.len()) && key.chars().all(is_allowed)
}

/// Checks the form of an invite's code. It is long enough not to be guessed.
pub fn check_code(code: &str) -> Result<(), CodeError> {
    let lengths = limits::INVITE_CODE_BYTES_MIN..=limits::INVITE_CODE_BYTES_MAX;
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if lengths.contains(&code.len()) && code.chars().all(is_allowed) { Ok(()) } else { Err(CodeError) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a code is {min} to {max} random letters, digits, `-` and `_`",
    min = limits::INVITE_CODE_BYTES_MIN,
    max = limits::INVITE_CODE_BYTES_MAX
)]
pub struct CodeError;

/// The reason why a change is invalid for every user.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    #[error(transparent)]
    Text(#[from] text::TextError),
    #[error("an attribute's key is 1 to {max} bytes of a-z, 0-9, `-`, `_` and `.`", max = limits::ATTRIBUTE_KEY_BYTES)]
    Key,
    #[error("slow mode is at most {max} ms", max = limits::SLOW_MODE_MS_MAX)]
    SlowMode,
    #[error("it must be from 1 to {max} ms", max = limits::SENTENCE_MS_MAX)]
    Duration,
    #[error(
        "a set of permissions is for up to {max} users, and needs a name of a-z, 0-9, `-`, `_` and `.` that is not a \
         role name",
        max = limits::PERMITTED_USERS
    )]
    Permissions,
}

impl GroupChange {
    /// Checks that the values are within limits, independent of the user's role.
    pub fn check(&self) -> Result<(), ChangeError> {
        match self {
            Self::Name(name) => Ok(text::check_name(name)?),
            Self::Announcement(words) if words.is_empty() => Ok(()),
            Self::Announcement(words) => Ok(text::check_long(words, limits::ANNOUNCEMENT_BYTES)?),
            Self::Attribute { key, value } => {
                if !is_key(key) && key != PINS_ATTRIBUTE {
                    return Err(ChangeError::Key);
                }
                Ok(value.iter().try_for_each(|value| text::check_long(value, limits::ATTRIBUTE_VALUE_BYTES))?)
            }
            Self::SlowModeMs(ms) if *ms > limits::SLOW_MODE_MS_MAX => Err(ChangeError::SlowMode),
            Self::MuteAllForMs(ms) if !(1..=limits::SENTENCE_MS_MAX).contains(ms) => Err(ChangeError::Duration),
            Self::Permissions { set, users, .. } => {
                let is_role = ["owner", ADMINS, "member"].contains(&set.as_str());
                let is_valid = is_key(set) && !is_role && users.len() <= limits::PERMITTED_USERS;
                if is_valid { Ok(()) } else { Err(ChangeError::Permissions) }
            }
            Self::SlowModeMs(_)
            | Self::Join(_)
            | Self::History(_)
            | Self::MuteAll(_)
            | Self::MuteAllForMs(_)
            | Self::Findable(_)
            | Self::Rights(_) => Ok(()),
        }
    }

    /// The lowest role that may make this change under `rights`.
    pub fn needs(&self, rights: &Rights) -> Role {
        match self {
            Self::Name(_) | Self::Announcement(_) | Self::Attribute { .. } => rights.change_info,
            Self::MuteAll(_) | Self::MuteAllForMs(_) | Self::SlowModeMs(_) | Self::Join(_) => Role::Admin,
            Self::History(_) | Self::Rights(_) | Self::Permissions { .. } | Self::Findable(_) => Role::Owner,
        }
    }

    /// Returns true if [`Permission::ChangeInfo`] allows this change.
    pub fn is_info(&self) -> bool {
        matches!(self, Self::Name(_) | Self::Announcement(_) | Self::Attribute { .. })
    }

    /// Total bytes of the change's texts.
    pub fn text_bytes(&self) -> usize {
        match self {
            Self::Name(text) | Self::Announcement(text) => text.len(),
            Self::Attribute { key, value } => key.len() + value.as_ref().map_or(0, String::len),
            Self::Permissions { set, users, .. } => {
                set.len() + 16 + users.iter().map(|user| user.as_str().len() + 4).sum::<usize>()
            }
            Self::Join(_)
            | Self::History(_)
            | Self::MuteAll(_)
            | Self::MuteAllForMs(_)
            | Self::SlowModeMs(_)
            | Self::Findable(_)
            | Self::Rights(_) => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_keep_their_limits() {
        assert!(GroupChange::SlowModeMs(limits::SLOW_MODE_MS_MAX + 1).check().is_err());
        assert!(GroupChange::Attribute { key: "No".into(), value: None }.check().is_err());
        assert!(GroupChange::Announcement("two\nlines".into()).check().is_ok());
        assert!(GroupChange::Announcement("x".repeat(limits::ANNOUNCEMENT_BYTES + 1)).check().is_err());
    }
}
