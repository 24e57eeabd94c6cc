//! Finds history that nobody could read. The converters, `import check` and `import run` share this rule.

use std::collections::{BTreeMap, HashSet};

use chat::group::JoinMode;
use chat::ids::{ConversationId, UserId};
use node_interchange::{CheckedLine, OWN_SOURCE};

use crate::{Code, CommandFailure, Exit};

#[derive(Debug, Default)]
pub(super) struct GroupReach {
    /// Every user can join it.
    pub(super) is_open: bool,
    pub(super) is_findable: bool,
    pub(super) has_member: bool,
    pub(super) has_active_member: bool,
    pub(super) has_messages: bool,
}

impl GroupReach {
    /// A private group of deactivated people has lost no reader, and they read it again if they return.
    pub(super) fn is_unreadable(&self) -> bool {
        // A search finds no empty group.
        let has_reader =
            if self.is_findable { self.is_open && self.has_member } else { self.is_open || self.has_member };
        self.has_messages && !has_reader && !self.has_active_member
    }
}

#[derive(Default)]
pub(super) struct FolderReach {
    deactivated: HashSet<UserId>,
    groups: BTreeMap<ConversationId, (String, GroupReach)>,
}

impl FolderReach {
    pub(super) fn add(&mut self, line: &CheckedLine) {
        match line {
            CheckedLine::User(user) => self.deactivated.extend(user.deactivated.then(|| user.user.clone())),
            CheckedLine::Group(group) => {
                let is_open = !group.settings.dissolved && group.settings.join == JoinMode::Open;
                let reach = GroupReach { is_open, is_findable: group.findable, ..GroupReach::default() };
                self.groups.insert(group.group.into(), (group.name.clone(), reach));
            }
            CheckedLine::Membership(member) if member.banned_until_ms == 0 => {
                if let Some((_, reach)) = self.groups.get_mut(&ConversationId::from(member.group)) {
                    reach.has_member = true;
                    reach.has_active_member |= !self.deactivated.contains(&member.user);
                }
            }
            CheckedLine::Message(message) => {
                if let Some((_, reach)) = self.groups.get_mut(&message.conversation) {
                    reach.has_messages = true;
                }
            }
            CheckedLine::Membership(_) | CheckedLine::File(_) | CheckedLine::Reaction(_) => {}
        }
    }

    /// An export of Campanile passes, because it has exactly the readers of its app.
    pub(super) fn check(&self, source: &str) -> Result<(), CommandFailure> {
        let unreadable = self.groups.values().filter(|(_, reach)| reach.is_unreadable());
        let names: Vec<String> = unreadable.map(|(name, _)| name.clone()).collect();
        if names.is_empty() || source == OWN_SOURCE { Ok(()) } else { Err(failure(&names)) }
    }
}

pub(super) fn failure(groups: &[String]) -> CommandFailure {
    let failure = CommandFailure::new(Code::Import, Exit::Failed, "nobody could read the history of some groups");
    let next =
        "give them a member by converting with --reader USER, or import them as they are with --accept-unreadable";
    groups.iter().fold(failure.next(next), CommandFailure::detail)
}
