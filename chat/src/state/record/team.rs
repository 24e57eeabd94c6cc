//! Records of [`crate::team`] (metadata shard).

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, UserId};
use crate::state::key::Space;
use crate::stored;
use crate::team::Invitation;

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
