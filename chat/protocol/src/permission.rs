//! Permissions of members beyond their role: named sets that an app or a group's owner defines and grants.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::UserId;

/// The role name that stands for the owner and the admins.
pub const ADMINS: &str = "admin";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Allowed))]
#[serde(rename_all = "snake_case")]
pub enum Permission {
    /// Send messages in muted groups and channels, and without slow mode.
    Speak,
    /// Add users and create invites.
    Invite,
    /// Change the name, the announcement and attributes.
    ChangeInfo,
    /// Kick, ban and mute members without this permission, recall their messages, and decide about join requests.
    Moderate,
    Pin,
}

/// A set of permissions, and the users who have it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Permitted))]
pub struct PermissionSet {
    pub may: BTreeSet<Permission>,
    pub users: BTreeSet<UserId>,
}
