//! Records of [`crate::team`] (metadata shard), and of who let whom into a group.

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, UserId};
use crate::state::key::Space;
use crate::stored;
use crate::team::{Invitation, InvitationMaker};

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

/// An app's settings for showing email addresses and adding guests. An app without a record uses the cluster's, which
/// exists if the cluster was founded at feature level 9 or later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct AppPeople {
    pub show_emails: bool,
    pub members_add_guests: bool,
}

impl Default for AppPeople {
    fn default() -> Self {
        Self { show_emails: false, members_add_guests: true }
    }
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

/// The maker of the incoming webhook in the key. Webhooks from before feature level 9 have none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HookMaker {
    pub by: InvitationMaker,
    /// The maker's account was closed. Another one of the same name does not bring the webhook back.
    pub is_ended: bool,
}

/// The groups that were quarantined at the first login of the newcomer in the key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WaitingNewcomer {
    pub groups: Vec<GroupId>,
}

/// A member's leave for others to come in, or to have a role.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupGrant {
    pub by: UserId,
    /// The time at which it was given, not used. 0 for an invite from before feature level 9.
    pub made_ms: u64,
    /// The end of the hash of the invite's code, if it was one.
    pub invite: Option<[u8; 8]>,
}

/// The grants that the member in the key has used and made.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MemberGrants {
    pub came_by: Option<GroupGrant>,
    /// The last time that a member made this one an admin or the owner.
    pub promoted_by: Option<GroupGrant>,
    /// For each invite, the end of its code's hash, and the time at which it was made.
    pub invites: Vec<([u8; 8], u64)>,
}

impl MemberGrants {
    /// 0 for an invite from before feature level 9.
    pub fn made_ms(&self, code: &[u8; 32]) -> u64 {
        self.invites.iter().find(|(end, _)| code.ends_with(end)).map_or(0, |(_, made_ms)| *made_ms)
    }
}

stored! {
    AppTeam in AppTeam: APP {
        title: G1, logo_version: G1, meeting_url: G1, direct_calls: G1, sign_up_domains: G1, welcome_groups: G1,
        has_had_sign_up: G1,
    } => APP_SETTINGS;
    AppPeople in AppPeople: APP { show_emails: G1, members_add_guests: G1 } => APP_SETTINGS;
    AppLogo in AppLogo: APP { url: G1 } => APP_SETTINGS;
    Invitation in Invitation: APP {
        name: G1, hash: G1, by: G1, is_limited: G1, groups: G1, address: G1, expires_ms: G1, uses: G1, taken: G1,
    } => INVITATIONS;
    IncomingHook in IncomingHook: APP { group: G1, author: G1 } => APP_KEYS;
    HookMaker in HookMaker: APP { by: G1, is_ended: G1 } => APP_KEYS;
    WaitingNewcomer in WaitingNewcomer: APP { groups: G1 } => APP_SETTINGS;
    MemberGrants in MemberGrants: MODERATION { came_by: G2, promoted_by: G2, invites: G2 } => MODERATION;
}
