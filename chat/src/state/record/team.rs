//! Records of [`crate::team`] (metadata shard).

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, KeyId, UserId};
use crate::state::key::Space;
use crate::stored;

/// The settings of [`crate::team::TeamChange`]. Without a record, nothing is chosen.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AppTeam {
    pub title: String,
    /// Changes with the [`AppLogo`], and is empty without one.
    pub logo_version: String,
    pub meeting_url: String,
    pub direct_calls: bool,
    pub sign_up_domains: Vec<String>,
    pub welcome_groups: Vec<GroupId>,
    /// Newcomers could once give their own mail address.
    pub has_had_sign_up: bool,
}

/// It has a record of its own, so that logins do not read it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AppLogo {
    pub url: String,
}

/// Who has made an invitation. It works only while its maker exists.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum InvitationMaker {
    #[default]
    Root,
    Staff(KeyId),
    ApiKey(KeyId),
}

/// A link with which people make accounts. Its id is in the key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Invitation {
    /// A note of its maker.
    pub name: String,
    /// SHA-256 of the secret.
    pub hash: [u8; 32],
    pub by: InvitationMaker,
    pub is_limited: bool,
    pub groups: Vec<GroupId>,
    /// The only mail address that may use it, hashed with the secret.
    pub address: Option<[u8; 32]>,
    pub expires_ms: u64,
    pub uses: u32,
    /// See [`crate::team::newcomer_mark`].
    pub taken: Vec<[u8; 16]>,
}

impl Invitation {
    pub fn uses_left(&self) -> u32 {
        self.uses.saturating_sub(self.taken.len() as u32)
    }
}

/// Belongs to an API key that can only send to one group. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct IncomingHook {
    pub group: GroupId,
    /// An account of the kind `webhook`.
    pub author: UserId,
}

impl IncomingHook {
    pub fn new(group: GroupId, author: UserId) -> Self {
        Self { group, author }
    }
}

stored! {
    AppTeam in AppTeam: APP {
        title: G1, logo_version: G1, meeting_url: G1, direct_calls: G1, sign_up_domains: G1, welcome_groups: G1,
        has_had_sign_up: G1,
    } => APP_SETTINGS;
    AppLogo in AppLogo: APP { url: G1 } => APP_SETTINGS;
    Invitation in Invitation: APP {
        name: G1, hash: G1, by: G1, is_limited: G1, groups: G1, address: G1, expires_ms: G1, uses: G1, taken: G1,
    } => INVITATIONS;
    IncomingHook in IncomingHook: APP { group: G1, author: G1 } => APP_KEYS;
}
