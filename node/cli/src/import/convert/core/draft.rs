//! What a converter has read so far. Sources give their records in any order; the format needs users first, and the
//! messages of a conversation by time.

use std::collections::{BTreeMap, BTreeSet};

use chat::group::{GroupSettings, Rights, Role};
pub(crate) use node_interchange::texts::DraftContent;
use node_interchange::texts::{TextSource, emoji};
use node_interchange::{GroupLine, UserLine};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::json::LooseValue;
use super::omissions::{Omissions, Omitted};
use super::people::SourcePeople;

#[derive(Debug, Default)]
pub(crate) struct Draft {
    /// The name of the source, such as `slack`.
    pub(crate) source: &'static str,
    pub(crate) people: SourcePeople,
    /// By a key that the converter chooses. Entries of a chat that never gets here are dropped.
    pub(crate) chats: BTreeMap<String, DraftChat>,
    /// With the keys of their chats. The shell takes them away, so that they do not fill the memory.
    pub(crate) entries: Vec<(String, DraftEntry)>,
    pub(crate) omissions: Omissions,
    /// By the keys of chats.
    pub(super) audiences: BTreeMap<String, ChatAudience>,
    pub(super) unlisted_users: BTreeSet<String>,
    /// The users who can manage every channel of the source.
    pub(super) admins: BTreeSet<String>,
}

/// What the records of a chat show of its readers.
#[derive(Debug, Default)]
pub(super) struct ChatAudience {
    /// The export has no list of members, so those who took part become the members.
    pub(super) is_unlisted: bool,
    /// Who reads it at the source, if a group cannot express that.
    pub(super) at_source: Option<&'static str>,
    /// The last sign of each user: its time, and false if the user left.
    pub(super) seen: BTreeMap<String, (u64, bool)>,
    /// The time of its first message.
    pub(super) first_ms: Option<u64>,
    /// All its messages so far are older than this. 0 without any.
    pub(super) end_ms: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum DraftChat {
    Group(DraftGroup),
    Private([String; 2]),
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct DraftGroup {
    pub(super) line: Box<GroupLine>,
    pub(super) members: BTreeMap<String, Role>,
    pub(super) banned: Vec<String>,
    pub(super) muted: Vec<String>,
    /// For members who joined later, the time from which they read.
    pub(super) reads_from_ms: BTreeMap<String, u64>,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum DraftEntry {
    Message(Box<DraftMessage>),
    Change { message: String, time_ms: u64, change: DraftChange },
}

/// Users and messages are named by the ids of the source.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct DraftMessage {
    pub(crate) id: String,
    pub(crate) from: String,
    pub(crate) time_ms: u64,
    pub(crate) content: DraftContent,
    pub(crate) files: Vec<DraftFile>,
    pub(crate) edited_ms: Option<u64>,
    pub(crate) thread: Option<String>,
    pub(crate) reply_to: Option<String>,
    pub(crate) pinned: bool,
    pub(crate) reactions: Vec<DraftReaction>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct DraftReaction {
    pub(crate) reaction: String,
    pub(crate) user: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct DraftFile {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) media_type: String,
    pub(crate) width: Option<u32>,
    pub(crate) height: Option<u32>,
    /// Where the export may have it.
    pub(crate) paths: Vec<String>,
    /// Where it can be downloaded. It may contain a token, and is never shown.
    pub(crate) url: Option<String>,
}

/// A later event that changes a message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum DraftChange {
    /// With `by`, it counts only if that user is the author.
    Edit {
        by: Option<String>,
        content: DraftContent,
    },
    React(DraftReaction),
    Pin,
    Delete,
}

impl TextSource for Draft {
    fn user_id(&self, source_id: &str) -> Option<String> {
        self.people.user_id(source_id).map(str::to_owned)
    }

    fn meet_user(&mut self, id: &str, name: &str) -> bool {
        // A later message may have the name of this user.
        if self.people.get(id).is_none() && id.starts_with(['U', 'W']) {
            self.add_unlisted_user(id, name);
        }
        self.people.get(id).is_some()
    }

    fn lose_parts(&mut self, name: &str, count: u64) {
        self.omissions.add(Omitted::LostPart, name, count);
    }

    fn lose_fields(&mut self, what: &str, record: &Value, known: &str) {
        self.lose_other_fields(what, record, known);
    }
}

impl Draft {
    /// The emoji of a reaction. A custom one stays as its name.
    pub(super) fn reaction(&mut self, name: &str) -> String {
        emoji::find(name).unwrap_or_else(|| {
            self.omit(Omitted::CustomEmoji, name);
            format!(":{name:.60}:")
        })
    }

    pub(crate) fn new(source: &'static str, people: SourcePeople) -> Self {
        Self { source, people, ..Self::default() }
    }

    pub(crate) fn omit(&mut self, why: Omitted, name: &str) {
        self.omissions.add(why, name, 1);
    }

    /// Counts each field that has a value and is not among the words of `known`, at every depth. These name what the
    /// converter keeps, and what the source shows to nobody. `edited{user ts}` names the fields within one, and `thumb*`
    /// all that begin so. `blocks{*}` is for parts that are counted where they are read.
    pub(super) fn lose_other_fields(&mut self, what: &str, record: &Value, known: &str) {
        record.list().iter().for_each(|part| self.lose_other_fields(what, part, known));
        for (field, value) in record.as_object().into_iter().flatten() {
            match known_within(known, field) {
                None if has_value(value) => self.omit(Omitted::LostPart, &format!("{what}.{field}")),
                Some(within) if within != "*" && (value.is_object() || value.is_array()) => {
                    self.lose_other_fields(&format!("{what}.{field}"), value, within);
                }
                _ => {}
            }
        }
    }

    /// Counts the reactions to a notice.
    pub(super) fn lose_reactions(&mut self, reactions: &[Value]) {
        for reaction in reactions {
            self.omissions.add(Omitted::LostReaction, "notices", reaction["count"].number().unwrap_or(1));
        }
    }

    pub(super) fn lose_admin(&mut self, user: &UserLine) {
        if !user.deactivated {
            self.omit(Omitted::ChangedRight, &format!("{} is not an administrator here", user.name));
        }
    }

    pub(super) fn audience(&mut self, chat: &str) -> &mut ChatAudience {
        self.audiences.entry(chat.to_owned()).or_default()
    }

    /// Notes that a user was in a chat at this time, or left it.
    pub(super) fn saw(&mut self, chat: &str, user: &str, time_ms: u64, is_member: bool) {
        let last = self.audience(chat).seen.entry(user.to_owned()).or_default();
        if last.0 <= time_ms {
            *last = (time_ms, is_member);
        }
    }

    /// Gives a user whom the source does not list a deactivated account, so that their messages are kept. It is limited,
    /// in case it is activated. Its id is not made of the name: that could be the name of another person here.
    pub(crate) fn add_unlisted_user(&mut self, id: &str, name: &str) {
        if self.people.user_id(id).is_none() {
            let name = if name.is_empty() { id } else { name };
            let line = UserLine { id: id.to_owned(), name: name.to_owned(), deactivated: true, ..UserLine::default() };
            self.people.add(line, &format!("{}-{}", self.source, id.to_lowercase()));
            self.people.limit(id);
            self.unlisted_users.insert(id.to_owned());
        } else if !name.is_empty() && self.unlisted_users.contains(id) {
            self.people.rename(id, name);
        }
    }

    pub(crate) fn add_group(&mut self, key: &str, line: GroupLine, members: BTreeMap<String, Role>) {
        members.keys().for_each(|user| self.add_unlisted_user(user, ""));
        let created_by = line.created_by.clone().filter(|user| self.people.user_id(user).is_some());
        let line = Box::new(GroupLine { created_by, ..line });
        self.chats.insert(key.to_owned(), DraftChat::Group(DraftGroup { line, members, ..DraftGroup::default() }));
    }

    /// `None` for a private chat, and for an unknown key.
    pub(super) fn group_mut(&mut self, key: &str) -> Option<&mut DraftGroup> {
        match self.chats.get_mut(key)? {
            DraftChat::Group(group) => Some(group),
            DraftChat::Private(_) => None,
        }
    }

    pub(crate) fn add_private_chat(&mut self, key: &str, users: [&str; 2]) {
        let mut users = users.map(str::to_owned);
        users.sort();
        users.iter().for_each(|user| self.add_unlisted_user(user, ""));
        self.chats.insert(key.to_owned(), DraftChat::Private(users));
    }

    pub(crate) fn add_message(&mut self, chat: &str, message: DraftMessage) {
        for user in [&message.from].into_iter().chain(message.reactions.iter().map(|reaction| &reaction.user)) {
            self.add_unlisted_user(user, "");
            self.saw(chat, user, message.time_ms, true);
        }
        let audience = self.audience(chat);
        audience.end_ms = audience.end_ms.max(message.time_ms.saturating_add(1));
        let first_ms = audience.first_ms.get_or_insert(message.time_ms);
        *first_ms = message.time_ms.min(*first_ms);
        self.entries.push((chat.to_owned(), DraftEntry::Message(Box::new(message))));
    }

    pub(crate) fn add_change(&mut self, chat: &str, message: &str, time_ms: u64, change: DraftChange) {
        if let DraftChange::React(reaction) = &change {
            self.add_unlisted_user(&reaction.user, "");
        }
        self.entries.push((chat.to_owned(), DraftEntry::Change { message: message.to_owned(), time_ms, change }));
    }

    /// The name of a chat for the report.
    pub(crate) fn chat_name(&self, key: &str) -> String {
        match self.chats.get(key) {
            Some(DraftChat::Group(DraftGroup { line, members, .. })) if line.name.is_empty() => {
                if members.is_empty() {
                    key.to_owned()
                } else {
                    self.people.names(members.keys())
                }
            }
            Some(DraftChat::Group(group)) => group.line.name.clone(),
            Some(DraftChat::Private([one, other])) => {
                format!("{} and {}", self.people.name(one), self.people.name(other))
            }
            None => key.to_owned(),
        }
    }
}

/// The rights of a group, which can be narrowed from those of its kind.
pub(super) fn rights(line: &mut GroupLine) -> &mut Rights {
    line.rights.get_or_insert(GroupSettings::new(line.kind).rights)
}

/// `None` if the field itself is not known.
fn known_within<'k>(known: &'k str, field: &str) -> Option<&'k str> {
    let mut depth = 0;
    let mut words = known.split(|c| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ' ' && depth == 0
    });
    words.find_map(|word| {
        let (name, within) = word.strip_suffix('}').and_then(|word| word.split_once('{')).unwrap_or((word, ""));
        match name.strip_suffix('*') {
            Some(start) => field.starts_with(start).then_some("*"),
            None => (name == field).then_some(within),
        }
    })
}

fn has_value(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_set) => *is_set,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(parts) => parts.iter().any(has_value),
        Value::Object(fields) => fields.values().any(has_value),
    }
}
