//! The settings of a group in the replicated state.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::UserId;
use crate::permission::{ADMINS, Permission, PermissionSet};

pub use protocol::group::{
    ChangeError, CodeError, GroupChange, GroupKind, JoinMode, PINS_ATTRIBUTE, Rights, Role, Visibility, check_code,
};

/// The attribute that shows members the rate of a live room. Users cannot set it: no change may have this key.
pub const LIVE_ATTRIBUTE: &str = "@live";

/// A group's settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSettings {
    pub kind: GroupKind,
    pub join: JoinMode,
    pub history: Visibility,
    pub rights: Rights,
    pub mute_all: bool,
    pub slow_mode_ms: u64,
    pub announcement: String,
    pub attributes: BTreeMap<String, String>,
    /// The owner and the admins.
    pub admins: BTreeSet<UserId>,
    /// True if the group was dissolved. Members can still read it and leave.
    pub dissolved: bool,
    /// The end of a temporary mute of all members.
    pub mute_all_until_ms: u64,
    /// Sets of permissions by their names.
    pub permissions: BTreeMap<String, PermissionSet>,
}

impl GroupSettings {
    pub fn new(kind: GroupKind) -> Self {
        let join = if kind == GroupKind::Work { JoinMode::Invite } else { JoinMode::Open };
        let history = if kind == GroupKind::Meeting { Visibility::SinceJoin } else { Visibility::All };
        let send = if kind == GroupKind::Channel { Role::Admin } else { Role::Member };
        let invite = if kind == GroupKind::Work { Role::Member } else { Role::Admin };
        Self {
            kind,
            join,
            history,
            rights: Rights { send, invite, change_info: Role::Admin },
            mute_all: false,
            slow_mode_ms: 0,
            announcement: String::new(),
            attributes: BTreeMap::new(),
            admins: BTreeSet::new(),
            dissolved: false,
            mute_all_until_ms: 0,
            permissions: BTreeMap::new(),
        }
    }

    pub fn is_live(&self) -> bool {
        self.attributes.contains_key(LIVE_ATTRIBUTE)
    }

    /// Returns true if the group can have so many members. The writers of a live room must not keep its staff out.
    pub(crate) fn holds(&self, members: u64) -> bool {
        members <= self.kind.members_max() || self.is_live()
    }

    pub(crate) fn lets_members_pin(&self) -> bool {
        self.attributes.get(PINS_ATTRIBUTE).is_some_and(|role| role == "member")
    }

    pub fn is_muted(&self, now_ms: u64) -> bool {
        self.mute_all || self.mute_all_until_ms > now_ms
    }

    /// Returns true if a set of permissions gives the user this permission.
    pub fn grants(&self, user: &UserId, permission: Permission) -> bool {
        self.permissions.values().any(|set| set.may.contains(&permission) && set.users.contains(user))
    }

    /// Returns true if a user may moderate another one, by their roles and permissions.
    pub(crate) fn outranks(&self, (user, role): (&UserId, Role), (other, others): (&UserId, Role)) -> bool {
        let moderates = |user| self.grants(user, Permission::Moderate);
        role > others || others == Role::Member && moderates(user) && !moderates(other)
    }

    /// The users with this role name.
    pub fn users_with_role(&self, role: &str) -> Option<&BTreeSet<UserId>> {
        if role == ADMINS { Some(&self.admins) } else { self.permissions.get(role).map(|set| &set.users) }
    }

    /// Removes a user who left the group. Returns true if the settings changed.
    pub(crate) fn remove_user(&mut self, user: &UserId) -> bool {
        let mut removed = self.admins.remove(user);
        self.permissions.values_mut().for_each(|set| removed |= set.users.remove(user));
        self.permissions.retain(|_, set| !set.users.is_empty());
        removed
    }

    /// Returns true if these settings may cause a message to be refused.
    pub(crate) fn restricts_messages(&self) -> bool {
        self.dissolved
            || self.mute_all
            || self.mute_all_until_ms > 0
            || self.slow_mode_ms > 0
            || self.rights.send > Role::Member
    }

    /// Applies the change. Returns false if nothing changed.
    pub(crate) fn change(&mut self, change: &GroupChange, now_ms: u64) -> bool {
        let before = self.clone();
        match change {
            // The name is stored with the conversation.
            GroupChange::Name(_) => {}
            // It has a record of its own.
            GroupChange::Findable(_) => {}
            GroupChange::Announcement(text) => self.announcement.clone_from(text),
            GroupChange::Attribute { key, value: Some(value) } => {
                self.attributes.insert(key.clone(), value.clone());
            }
            GroupChange::Attribute { key, value: None } => {
                self.attributes.remove(key);
            }
            GroupChange::Join(join) => self.join = *join,
            GroupChange::History(history) => self.history = *history,
            GroupChange::MuteAll(mute) => (self.mute_all, self.mute_all_until_ms) = (*mute, 0),
            GroupChange::MuteAllForMs(ms) => self.mute_all_until_ms = now_ms.saturating_add(*ms),
            GroupChange::Permissions { set, may, users } if may.is_empty() || users.is_empty() => {
                self.permissions.remove(set);
            }
            GroupChange::Permissions { set, may, users } => {
                self.permissions.insert(set.clone(), PermissionSet { may: may.clone(), users: users.clone() });
            }
            GroupChange::SlowModeMs(ms) => self.slow_mode_ms = *ms,
            GroupChange::Rights(rights) => self.rights = *rights,
        }
        *self != before
    }
}

/// The hash of an invite's code that the log stores.
pub fn code_hash(code: &str) -> [u8; 32] {
    blake3::derive_key("campanile group invite code", code.as_bytes())
}

/// The id by which lists name an invite.
pub fn invite_id(hash: &[u8; 32]) -> String {
    blake3::Hash::from_bytes(*hash).to_hex().to_string()
}

/// The hash of the code that an [`invite_id`] stands for.
pub fn invite_hash(id: &str) -> Option<[u8; 32]> {
    blake3::Hash::from_hex(id.trim()).ok().map(Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_begins_as_its_users_expect() {
        let kind = GroupSettings::new;
        assert_eq!(kind(GroupKind::Work).join, JoinMode::Invite);
        assert_eq!(kind(GroupKind::Meeting).history, Visibility::SinceJoin);
        assert!(!kind(GroupKind::Public).restricts_messages() && kind(GroupKind::Channel).restricts_messages());
        assert_eq!(GroupKind::Channel.members_max(), 100_000);
    }

    #[test]
    fn changes_are_made_once() {
        let mut settings = GroupSettings::new(GroupKind::Public);
        let topic =
            |value: Option<&str>| GroupChange::Attribute { key: "topic".into(), value: value.map(str::to_owned) };
        assert!(settings.change(&topic(Some("bells")), 0) && !settings.change(&topic(Some("bells")), 0));
        assert!(settings.change(&topic(None), 0) && settings.attributes.is_empty());
        assert!(settings.change(&GroupChange::SlowModeMs(1_000), 0) && settings.restricts_messages());
    }
}
