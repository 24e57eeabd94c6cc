//! Who is who in a chat, and who is in it at its end. The last sign of a person in the file decides.

use std::collections::{BTreeMap, BTreeSet};

use chat::group::{GroupKind, Role, Visibility};
use node_interchange::{GroupLine, UserLine};

use super::WhatsappChoices;
use super::notices::{GroupNotice, NoticeAct, YOU, names_in, names_two};
use super::phrases::{is_call, is_same_name, spelled, tidy};
use crate::import::convert::core::draft::{Draft, rights};
use crate::import::convert::core::lines::short_id;
use crate::import::convert::core::omissions::Omitted;

const UNNAMED: &str = "Unnamed";

#[derive(Clone, Copy, PartialEq, Eq)]
enum LastSign {
    Joined,
    TookPart,
    Left,
}

/// Names are [`spelled`].
pub(super) struct ChatMembers<'a> {
    pub(super) chat: &'a str,
    /// The converter knows the chat's language, so most notices that it does not understand are not about members.
    pub(super) knows_language: bool,
    choices: &'a WhatsappChoices,
    /// The phone's user, as the chat spells the name.
    me: Option<String>,
    authors: BTreeSet<String>,
    /// The authors, and those whom the notices so far have named.
    known: BTreeSet<String>,
    /// The authors who are no contacts, without their tildes. A notice may spell them so.
    strangers: BTreeSet<String>,
    signs: BTreeMap<String, LastSign>,
    /// Those who may have left by a notice that is not understood, with the end of the messages before it.
    doubted_ms: BTreeMap<String, u64>,
    /// For each new number under which a person has never written, the name of that person.
    new_numbers: BTreeMap<String, String>,
    /// For those who joined later, the time from which they read.
    reads_from_ms: BTreeMap<String, u64>,
    /// That time of the last one.
    last_join_ms: u64,
    /// That time of the last one who joined under a number or an own name, and who has not written under it, or
    /// of the last notice that is not understood.
    unmatched_join_ms: Option<u64>,
    creator: Option<String>,
    has_message: bool,
}

impl<'a> ChatMembers<'a> {
    pub(super) fn new(
        chat: &'a str,
        authors: BTreeSet<String>,
        knows_language: bool,
        choices: &'a WhatsappChoices,
    ) -> Self {
        let author = |me: &str| authors.iter().find(|author| is_same_name(author, me)).cloned();
        let me = choices.me.as_deref().map(|me| author(me).unwrap_or_else(|| spelled(me)));
        let known = authors.clone();
        let strangers = authors.iter().filter_map(|name| name.strip_prefix('~')).map(str::to_owned).collect();
        Self {
            chat,
            knows_language,
            choices,
            me,
            authors,
            known,
            strangers,
            signs: BTreeMap::new(),
            doubted_ms: BTreeMap::new(),
            new_numbers: BTreeMap::new(),
            reads_from_ms: BTreeMap::new(),
            last_join_ms: 0,
            unmatched_join_ms: None,
            creator: None,
            has_message: false,
        }
    }

    /// One name for all spellings that the operator has joined.
    fn joined(&self, name: &str) -> String {
        let name = self.new_numbers.get(name).map_or(name, String::as_str);
        if self.choices.same_person.iter().any(|same| is_same_name(same, name)) { tidy(name) } else { name.to_owned() }
    }

    /// Returns the id at the source. A person who is no contact has chosen the name, so it counts only in this chat.
    fn add_user(&self, name: &str, draft: &mut Draft) -> String {
        let shown = Some(tidy(name)).filter(|shown| !shown.is_empty());
        let is_stranger = name.starts_with('~') || shown.is_none();
        let id = short_id(&if is_stranger { format!("{name} in {}", self.chat) } else { name.to_owned() });
        let name = shown.unwrap_or_else(|| UNNAMED.to_owned());
        let letters = name.trim_start_matches('+').to_lowercase().replace(' ', "-");
        let wish = format!("wa{}{letters}", if is_stranger { '~' } else { '-' });
        draft.people.add(UserLine { id: id.clone(), name, ..UserLine::default() }, &wish);
        id
    }

    /// Returns the author's id at the source. A message that `is_late` may be a quotation, and makes nobody a member.
    pub(super) fn take_author(&mut self, name: &str, is_late: bool, draft: &mut Draft) -> String {
        let name = self.joined(name);
        let id = self.add_user(&name, draft);
        if !is_late || self.choices.trusts(self.chat) && !self.signs.contains_key(&name) {
            self.take_part(name, draft);
        }
        self.has_message = true;
        id
    }

    /// Somebody who had left has come back by a notice that was not understood.
    fn take_part(&mut self, name: String, draft: &mut Draft) {
        self.doubted_ms.remove(&name);
        match (self.signs.insert(name.clone(), LastSign::TookPart), self.unmatched_join_ms) {
            (Some(LastSign::Left), _) => self.hide_earlier(name, draft),
            // This may be that person under another name, and a doubt opens nothing.
            (None, Some(time_ms)) if self.me.as_ref() != Some(&name) => drop(self.reads_from_ms.insert(name, time_ms)),
            _ => {}
        }
    }

    fn hide_earlier(&mut self, name: String, draft: &mut Draft) {
        self.last_join_ms = draft.audience(self.chat).end_ms;
        self.reads_from_ms.insert(name, self.last_join_ms);
    }

    /// Messages before and after a join can have the same stamp. Then the later ones move by a millisecond.
    pub(super) fn behind_joins(&self, time_ms: u64) -> u64 {
        if time_ms / 1_000 == self.last_join_ms / 1_000 { time_ms.max(self.last_join_ms) } else { time_ms }
    }

    pub(super) fn is_member(&self, name: &str) -> bool {
        self.signs.get(&self.joined(name)).is_some_and(|sign| *sign != LastSign::Left)
    }

    /// False for calls, and for words behind the name of the chat, before its first message, or about the person in front of them.
    pub(super) fn may_have_typed(&self, name: &str, text: &str) -> bool {
        self.has_message && self.authors.contains(name) && !is_call(text) && !spelled(text).contains(&tidy(name))
    }

    /// True for a notice that was not understood, and may be about members.
    pub(super) fn is_doubtful(&self, notice: &str) -> bool {
        names_two(notice, &self.known)
    }

    /// Anybody may have joined by a notice that is not understood, and those whom it names may have left.
    pub(super) fn take_unknown_notice(&mut self, text: &str, draft: &mut Draft) {
        let end_ms = draft.audience(self.chat).end_ms;
        self.last_join_ms = end_ms;
        self.unmatched_join_ms = Some(end_ms);
        let strangers = names_in(text, &self.strangers).into_iter().map(|name| format!("~{name}"));
        for name in names_in(text, &self.known).into_iter().chain(strangers) {
            // Notices call the phone's user "you", and the export has only what that one could read.
            if self.me.as_ref() == Some(&name) {
                continue;
            }
            let name = self.joined(&name);
            // Somebody who may have left before the last messages may be coming back.
            if *self.doubted_ms.entry(name.clone()).or_insert(end_ms) < end_ms {
                self.hide_earlier(name, draft);
            }
        }
    }

    /// Each number under which a person has written has an account. Only that of the newest one stays a member.
    fn change_number(&mut self, old: &str, new: &str) {
        let old = self.joined(old);
        self.known.insert(new.to_owned());
        if !self.authors.contains(new) {
            self.new_numbers.insert(new.to_owned(), old);
            return;
        }
        let new = self.joined(new);
        let sign = self.signs.insert(old.clone(), LastSign::Left);
        self.signs.insert(new.clone(), sign.unwrap_or(LastSign::TookPart));
        if let Some(time_ms) = self.reads_from_ms.get(&old).copied() {
            self.reads_from_ms.insert(new.clone(), time_ms);
        }
        if self.creator.as_ref() == Some(&old) {
            self.creator = Some(new);
        }
    }

    /// Returns false if the notice is not about members.
    pub(super) fn take_notice(&mut self, text: &str, draft: &mut Draft) -> bool {
        let Some(GroupNotice { act, by, people }) = GroupNotice::read(text, &self.known) else { return false };
        let chat = self.chat;
        let text = tidy(text);
        draft.omit(Omitted::SystemMessage, &format!("{chat}: {text}"));
        if let (NoticeAct::ChangesNumber, Some(old)) = (act, &by) {
            people.iter().for_each(|new| self.change_number(old, new));
            return true;
        }
        let me = self.me.clone();
        let named = |name: String| if name == YOU { me.clone() } else { Some(name) };
        if let Some(by) = by.and_then(named) {
            self.take_part(self.joined(&by), draft);
        }
        for name in people.into_iter().map(named) {
            let Some(name) = name else {
                if act != NoticeAct::Joins {
                    draft.omit(Omitted::UnknownYou, &format!("{chat}: {text}"));
                }
                continue;
            };
            let name = self.meant(name, act, draft);
            self.doubted_ms.remove(&name);
            let sign = if act == NoticeAct::Leaves { LastSign::Left } else { LastSign::Joined };
            if self.signs.insert(name.clone(), sign) == Some(LastSign::Joined) && act == NoticeAct::Joins {
                draft.omit(Omitted::SharedName, &format!("{chat}: {name}"));
            }
            if act == NoticeAct::Joins {
                self.hide_earlier(name.clone(), draft);
                let has_other_name = name.starts_with(['+', '~']) || self.authors.contains(&format!("~{name}"));
                if has_other_name && !self.authors.contains(&name) {
                    self.unmatched_join_ms = Some(self.last_join_ms);
                }
            }
            if act == NoticeAct::Creates && !self.has_message {
                self.creator.get_or_insert(name);
            }
        }
        true
    }

    /// A departure of somebody whom the chat knows only in the other spelling counts for that one: a doubt opens nothing.
    fn meant(&mut self, name: String, act: NoticeAct, draft: &mut Draft) -> String {
        let other = name.strip_prefix('~').map_or_else(|| format!("~{name}"), str::to_owned);
        if act == NoticeAct::Leaves && !self.known.contains(&name) && self.known.contains(&other) {
            draft.omit(Omitted::SharedName, &format!("{}: {other}, who has left as {name}", self.chat));
            return self.joined(&other);
        }
        let joined = self.joined(&name);
        self.known.insert(name);
        joined
    }

    pub(super) fn add_chat(self, is_group: bool, draft: &mut Draft) {
        let chat = self.chat;
        let authors: BTreeSet<String> = self.authors.iter().map(|name| self.joined(name)).collect();
        let is_of_person = !is_group && authors.iter().any(|name| tidy(name) == chat);
        if let (true, [one, other]) = (is_of_person, &Vec::from_iter(&authors)[..]) {
            let users = [one, other].map(|name| self.add_user(name, draft));
            return draft.add_private_chat(chat, [&users[0], &users[1]]);
        }
        let mut members = BTreeMap::new();
        let mut late = BTreeMap::new();
        for (name, _) in self.signs.iter().filter(|(_, sign)| **sign != LastSign::Left) {
            let is_creator = self.creator.as_ref() == Some(name);
            if self.doubted_ms.contains_key(name) {
                draft.omit(Omitted::ChangedRight, &format!("{chat}: {name} may have left, and is not made a member"));
            } else if is_creator || self.choices.silent_members || authors.contains(name) {
                let id = self.add_user(name, draft);
                late.extend(self.reads_from_ms.get(name).map(|time_ms| (id.clone(), *time_ms)));
                members.insert(id, if is_creator { Role::Owner } else { Role::Member });
            } else {
                draft.omit(Omitted::SilentMember, &format!("{chat}: {name}"));
            }
        }
        if !self.knows_language && self.last_join_ms > 0 {
            let why =
                "its system messages are not understood, so members may see less of its history. Export it in English";
            draft.omit(Omitted::ChangedRight, &format!("{chat}: {why}"));
        }
        // No erasure changes the name of a group, so it must not be that of a person.
        let name = if authors.iter().any(|name| tidy(name) == chat) { String::new() } else { chat.to_owned() };
        // New members see no earlier messages in WhatsApp, and the export does not say who could add them.
        let history = Some(Visibility::SinceJoin);
        let mut line = GroupLine { id: chat.to_owned(), name, kind: GroupKind::Work, history, ..GroupLine::default() };
        rights(&mut line).invite = Role::Admin;
        draft.add_group(chat, line, members);
        draft.audience(chat).at_source = Some("its members, whom the export does not list");
        if let Some(group) = draft.group_mut(chat) {
            group.reads_from_ms = late;
        }
    }
}

/// Names the people of all chats who have one name, and stay apart.
pub(crate) fn report_namesakes(draft: &mut Draft) {
    let mut by_name: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    draft.people.lines().for_each(|line| by_name.entry(&line.name).or_default().push(&line.id));
    for ids in by_name.values().filter(|ids| ids.len() > 1) {
        draft.omissions.add(Omitted::Namesakes, &ids.join(", "), 1);
    }
}
