//! Decides who reads and who owns each conversation once all records are read, and compares that with the source.

use std::collections::{BTreeMap, BTreeSet};

use chat::group::{GroupSettings, JoinMode, Role};
use node_base::clock::rfc3339;
use node_interchange::GroupLine;

use super::draft::{ChatAudience, Draft, DraftChat, DraftGroup};
use super::omissions::{Omissions, Omitted, one_line};
use super::people::SourcePeople;
use crate::import::readable::GroupReach;

/// Returns a paragraph for each conversation. The user `reader` joins the groups that nobody could read.
pub(crate) fn settle(draft: &mut Draft, reader: Option<&str>) -> String {
    let names: Vec<String> = draft.chats.keys().map(|key| draft.chat_name(key)).collect();
    let Draft { chats, audiences, people, omissions, unlisted_users, admins, .. } = draft;
    unlisted_users.iter().for_each(|user| omissions.add(Omitted::UnlistedUser, people.name(user), 1));
    let mut text = String::new();
    for ((key, chat), name) in chats.iter_mut().zip(&names) {
        let audience = audiences.remove(key).unwrap_or_default();
        let mut settling = ChatSettling { name, audience, people, admins, omissions };
        let [source, here] = match chat {
            DraftChat::Group(DraftGroup { line, members, banned, .. }) => {
                settling.audience.seen.retain(|user, _| !banned.contains(user));
                settling.group(line, members, reader)
            }
            DraftChat::Private(users) => settling.private_chat(users),
        };
        text += &format!("{}\n  at the source: {source}\n  here: {here}\n", one_line(name));
    }
    text
}

struct ChatSettling<'a> {
    name: &'a str,
    audience: ChatAudience,
    people: &'a SourcePeople,
    admins: &'a BTreeSet<String>,
    omissions: &'a mut Omissions,
}

impl ChatSettling<'_> {
    fn private_chat(&mut self, users: &[String; 2]) -> [String; 2] {
        if self.audience.first_ms.is_some() && !users.iter().any(|user| self.people.is_active(user)) {
            self.omissions.add(Omitted::DeactivatedReaders, self.name, 1);
        }
        [self.listed(users.iter()), self.listed(users.iter())]
    }

    /// Returns the readers at the source, and those here.
    fn group(
        &mut self,
        line: &mut GroupLine,
        members: &mut BTreeMap<String, Role>,
        reader: Option<&str>,
    ) -> [String; 2] {
        let source = match self.audience.at_source {
            Some(readers) => readers.to_owned(),
            None if line.findable => "every user".to_owned(),
            None if self.audience.is_unlisted => "its members, whom the export does not list".to_owned(),
            None => self.listed(members.keys()),
        };
        let was_closed = line.findable && line.dissolved;
        if self.audience.is_unlisted || was_closed && !members.keys().any(|user| self.people.is_active(user)) {
            // Somebody who has left a public channel could still read it.
            let seen = self.audience.seen.iter().filter(|(_, (_, is_member))| *is_member || was_closed);
            for (user, _) in seen.filter(|(user, _)| self.people.is_active(user)) {
                members.entry(user.clone()).or_insert(Role::Member);
            }
        }
        if self.audience.is_unlisted || was_closed || self.audience.at_source.is_some() {
            self.omissions.add(Omitted::OtherReaders, self.name, 1);
        }
        let reach = GroupReach {
            is_open: !line.dissolved && line.join.unwrap_or(GroupSettings::new(line.kind).join) == JoinMode::Open,
            is_findable: line.findable,
            has_member: !members.is_empty(),
            has_active_member: members.keys().any(|user| self.people.is_active(user)),
            has_messages: self.audience.first_ms.is_some(),
        };
        match reader {
            Some(reader) if reach.is_unreadable() => {
                members.insert(reader.to_owned(), Role::Member);
                self.report(Omitted::ChangedRight, &format!("{} reads it because of --reader", self.shown(reader)));
            }
            None if reach.is_unreadable() => self.omissions.add(Omitted::NoReader, self.name, 1),
            _ if reach.has_member && !reach.has_active_member => {
                self.omissions.add(Omitted::DeactivatedReaders, self.name, 1);
            }
            _ => {}
        }
        self.settle_roles(line, members);
        if line.name.is_empty() {
            // No erasure changes the name of a group, so it must not have those of people.
            let since = self.audience.first_ms.map(|first_ms| format!(" since {:.10}", rfc3339(first_ms)));
            line.name = format!("Group of {}{}", members.len(), since.unwrap_or_default());
        }
        let others = if reach.is_open { "every user who joins; members: " } else { "" };
        [source, format!("{others}{}", self.listed(members.keys()))]
    }

    /// A guest manages no group. Only somebody who could manage a group at the source becomes its owner.
    fn settle_roles(&mut self, line: &mut GroupLine, members: &mut BTreeMap<String, Role>) {
        let people = self.people;
        members.iter_mut().filter(|(user, _)| people.is_guest(user)).for_each(|(_, role)| *role = Role::Member);
        if members.values().any(|role| *role == Role::Owner) {
            return;
        }
        // A group without a name is a chat among equals.
        let is_channel = !line.name.is_empty();
        let manages = |user: &str, role: Role| role == Role::Admin || is_channel && self.admins.contains(user);
        let active = members.iter_mut().filter(|(user, _)| people.is_active(user) && !people.is_guest(user));
        let managers = active.filter(|(user, role)| manages(user, **role));
        match managers.min_by_key(|(user, role)| (**role == Role::Member, people.user_id(user))) {
            Some((user, role)) => {
                *role = Role::Owner;
                self.report(Omitted::AppointedOwner, &self.shown(user));
            }
            None => {
                line.ownerless = true;
                self.omissions.add(Omitted::NoOwner, self.name, u64::from(is_channel && !line.dissolved));
            }
        }
    }

    fn report(&mut self, why: Omitted, detail: &str) {
        self.omissions.add(why, &format!("{:.100}: {detail}", self.name), 1);
    }

    fn shown(&self, user: &str) -> String {
        let state = match self.people.is_active(user) {
            false => " (deactivated)",
            true if self.people.is_guest(user) => " (guest)",
            true => "",
        };
        format!("{}{state}", self.people.user_id(user).unwrap_or_default())
    }

    fn listed<'u>(&self, users: impl Iterator<Item = &'u String>) -> String {
        let users: Vec<String> = users.map(|user| self.shown(user)).collect();
        if users.is_empty() { "nobody".to_owned() } else { users.join(", ") }
    }
}
