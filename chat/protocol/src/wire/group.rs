//! Groups, join requests and bans in the form that clients receive.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::group::{GroupKind, JoinMode, Rights, Visibility};
use crate::ids::{GroupId, UserId};
use crate::permission::PermissionSet;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupInfo {
    pub group: GroupId,
    pub name: String,
    pub kind: GroupKind,
    pub members: u64,
    pub members_max: u64,
    pub created_by: UserId,
    pub created_ms: u64,
    /// The owner and the admins.
    pub admins: Vec<UserId>,
    pub join: JoinMode,
    pub history: Visibility,
    pub rights: Rights,
    pub mute_all: bool,
    pub slow_mode_ms: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub announcement: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dissolved: bool,
    /// The time when `mute_all` ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mute_all_until_ms: Option<u64>,
    /// Permissions of members beyond their role. The keys are the names of the sets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub permissions: BTreeMap<String, PermissionSet>,
    /// The caller cannot send messages until this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted_until_ms: Option<u64>,
    /// The owner allows users to find the group by its name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub findable: bool,
    /// The organization's directory that owns the group's name and members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

/// A group that was found by its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FoundGroup {
    pub group: GroupId,
    pub name: String,
    pub kind: GroupKind,
    pub members: u64,
    pub join: JoinMode,
    /// The group's attribute `avatar`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub avatar: Option<String>,
    /// The caller is a member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub member: bool,
    /// The caller has asked to join, and has no answer yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub asked: bool,
}

/// A user's request to join.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct JoinRequest {
    pub user: UserId,
    pub time_ms: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ban {
    pub user: UserId,
    /// Missing if the ban is permanent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
    pub by: UserId,
}

/// An invite that has not expired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct ListedInvite {
    /// Its id, which lets nobody in.
    pub invite: String,
    pub by: UserId,
    pub expires_ms: u64,
    /// The remaining number of uses.
    pub uses: u32,
    /// Present if the request had it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

impl ListedInvite {
    pub fn new(invite: String, by: UserId, expires_ms: u64, uses: u32) -> Self {
        Self { invite, by, expires_ms, uses, code: None }
    }
}
