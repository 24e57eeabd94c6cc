//! Checks groups and memberships.

use std::collections::BTreeSet;

use chat::app::{DELETED_USER, deleted_user};
use chat::group::{GroupChange, GroupSettings, Role};
use chat::ids::{GroupId, UserId};
use chat::limits;
use chat::permission::PermissionSet;

use super::ids::fingerprint;
use super::{LineChecker, LineRefusal, check_id, texts};
use crate::checked::{CheckedGroup, CheckedLine, CheckedMembership};
use crate::lines::{GroupLine, MembershipLine};

#[derive(Clone, Copy)]
pub(super) struct DefinedGroup {
    pub(super) id: GroupId,
    /// The number of members that still fit.
    room: u64,
    admins: usize,
    has_owner: bool,
}

impl LineChecker {
    pub(super) fn group(&mut self, mut line: GroupLine) -> Result<(), LineRefusal> {
        check_id(&line.id)?;
        if self.groups.contains_key(&line.id) {
            return Err(LineRefusal::repeated(&line.id));
        }
        let mut name = self.fit_line(&line.name, "name");
        if name.is_empty() {
            self.note("the group has no name, so its id is used as the name", &line.id);
            name =
                Some(texts::fit_line(&line.id, limits::NAME_BYTES)).filter(|id| !id.is_empty()).unwrap_or("#".into());
        }
        let picture_by = line.picture_by.as_deref().map(|id| self.optional_user(id));
        if picture_by == Some(None) {
            line.attributes.remove(chat::picture::AVATAR);
        }
        let group = CheckedGroup {
            group: self.ids.group(&line.id),
            name,
            created_ms: line.created.map(|time| time.0.min(self.now_ms)),
            created_by: line.created_by.as_deref().and_then(|id| self.optional_user(id)),
            picture_by: picture_by.flatten(),
            default_owner: line.ownerless.then(deleted_user),
            findable: line.findable,
            settings: self.settings(&line),
        };
        let defined = DefinedGroup { id: group.group, room: line.kind.members_max(), admins: 0, has_owner: false };
        self.groups.insert(line.id, defined);
        self.checked.push_back(CheckedLine::Group(Box::new(group)));
        Ok(())
    }

    fn settings(&mut self, line: &GroupLine) -> GroupSettings {
        let usual = GroupSettings::new(line.kind);
        let announcement = texts::fit_text(&line.announcement, limits::ANNOUNCEMENT_BYTES);
        let mut settings = GroupSettings {
            join: line.join.unwrap_or(usual.join),
            history: line.history.unwrap_or(usual.history),
            rights: line.rights.unwrap_or(usual.rights),
            mute_all: line.mute_all,
            slow_mode_ms: line.slow_mode_ms.min(limits::SLOW_MODE_MS_MAX),
            announcement: self.fitted(&line.announcement, announcement, "announcement"),
            dissolved: line.dissolved,
            ..usual
        };
        for (key, value) in line.attributes.iter().filter(|(_, value)| !value.is_empty()) {
            if key == chat::picture::AVATAR && node_base::picture::is_imported(value) {
                settings.attributes.insert(key.clone(), value.clone());
                continue;
            }
            let field = format!("attributes.{key}");
            let value = self.fitted(value, texts::fit_text(value, limits::ATTRIBUTE_VALUE_BYTES), &field);
            let change = GroupChange::Attribute { key: key.clone(), value: Some(value.clone()) };
            if change.check().is_ok() && settings.attributes.len() < limits::ATTRIBUTES {
                settings.attributes.insert(key.clone(), value);
            } else {
                self.dropped::<()>(&field);
            }
        }
        for (set, granted) in &line.permissions {
            let users: BTreeSet<UserId> = self.optional_users(&granted.users).into_iter().collect();
            let may = granted.may.clone();
            let change = GroupChange::Permissions { set: set.clone(), may: may.clone(), users: users.clone() };
            if change.check().is_err() || settings.permissions.len() >= limits::PERMISSION_SETS {
                self.dropped::<()>(&format!("permissions.{set}"));
            } else if !users.is_empty() && !may.is_empty() {
                settings.permissions.insert(set.clone(), PermissionSet { may, users });
            }
        }
        settings
    }

    pub(super) fn known_group(&self, id: &str) -> Result<DefinedGroup, LineRefusal> {
        self.groups.get(id).copied().ok_or_else(|| LineRefusal::fault("no earlier line defines the group", id))
    }

    pub(super) fn membership(&mut self, line: MembershipLine) -> Result<(), LineRefusal> {
        let mut group = self.known_group(&line.group)?;
        let user = self.known_user(&line.user)?;
        if user.as_str() == DELETED_USER {
            return Err(LineRefusal::fault("no earlier line defines the user", line.user));
        }
        let banned_until_ms = line.banned_until.map_or(0, |time| time.0.max(1));
        if banned_until_ms == 0 && group.room == 0 {
            return Err(LineRefusal::fault("the group is full: kind community allows more members", line.group));
        }
        if !self.memberships.insert(fingerprint((group.id, &user))) {
            return Err(LineRefusal::fault("an earlier line has the same membership", line.user));
        }
        let mut role = Role::Member;
        if banned_until_ms == 0 {
            let wished = line.role.unwrap_or(Role::Member);
            role = group.admit(wished);
            if role != wished {
                self.note("a group has one owner and up to 49 admins, so the member gets a lower role", &line.user);
            }
            self.groups.insert(line.group, group);
        }
        let membership = CheckedMembership {
            group: group.id,
            user,
            role,
            nickname: Some(self.fit_line(&line.nickname, "nickname")).filter(|nickname| !nickname.is_empty()),
            muted_until_ms: line.muted_until.map_or(0, |time| time.0),
            banned_until_ms,
            reads_from_ms: line.reads_from.map_or(0, |time| time.0),
        };
        self.checked.push_back(CheckedLine::Membership(membership));
        Ok(())
    }
}

impl DefinedGroup {
    /// Counts a member, and returns the role that is free.
    fn admit(&mut self, wished: Role) -> Role {
        self.room -= 1;
        if wished == Role::Owner && !self.has_owner {
            self.has_owner = true;
            Role::Owner
        } else if wished > Role::Member && self.admins + 1 < limits::GROUP_ADMINS {
            self.admins += 1;
            Role::Admin
        } else {
            Role::Member
        }
    }
}
