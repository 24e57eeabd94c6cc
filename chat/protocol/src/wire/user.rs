//! Items, profiles and receipts of users in the form that clients receive.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::arrangement::{Arrangement, Folder};
use crate::ids::{ConversationId, UserId};
use crate::user::{Contact, Marks, Profile, UserSettings};

/// An item of the user's own data, last changed in `version`. Without a value, it was removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserItem {
    pub version: u64,
    #[serde(flatten)]
    pub what: Kept,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "item", rename_all = "snake_case")]
pub enum Kept {
    Profile {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        profile: Option<Profile>,
    },
    Settings {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        settings: Option<UserSettings>,
    },
    Contact {
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        contact: Option<Contact>,
    },
    /// The user is blocked.
    Blocked {
        user: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        since_ms: Option<u64>,
    },
    Marks {
        conversation: ConversationId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        marks: Option<Marks>,
    },
    Folder {
        id: Uuid,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        folder: Option<Folder>,
    },
    Arrangement {
        conversation: ConversationId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        arrangement: Option<Arrangement>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserProfile {
    pub user: UserId,
    #[serde(flatten)]
    pub profile: Profile,
}

/// The organization's directory that owns an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AccountDirectory {
    pub name: String,
    /// The parts of the account that can only be changed there.
    pub owns: Vec<OwnedPart>,
}

/// A part of an account that a directory can own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum OwnedPart {
    Name,
    Picture,
    MailAddress,
    Password,
}

/// A user that was found by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Person {
    pub user: UserId,
    /// It is empty if the user has none.
    pub profile: Profile,
}

/// A member who has received or read a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Reader {
    pub user: UserId,
    /// The member has read everything up to this `seq`.
    pub read: u64,
    pub delivered: u64,
}
