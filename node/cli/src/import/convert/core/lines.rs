//! Makes the lines of the import format from a draft's chats and messages.

use std::collections::BTreeMap;

use chat::group::Role;
use chat::wire::{Body, Degrees};
use node_interchange::{FormatLine, LineTime, MembershipLine, MentionsOfLine, MessageLine, ReactionLine};

use super::draft::{Draft, DraftChange, DraftChat, DraftContent, DraftGroup, DraftMessage};
use super::omissions::Omitted;

/// The format allows ids of 255 bytes.
const ID_BYTES: usize = 200;

/// Shortens a long id, such as a path or a list of users. Ids that differ stay different.
pub(crate) fn short_id(id: &str) -> String {
    if id.len() <= ID_BYTES {
        return id.to_owned();
    }
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, id.as_bytes());
    digest
        .as_ref()
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|half| char::from_digit(half.into(), 16))
        .collect()
}

/// Where the messages of a chat stand. Several chats of a source can have the same place.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChatPlace {
    Group(String),
    Private([String; 2]),
}

impl ChatPlace {
    pub(crate) fn admit(&self, message: DraftMessage) -> Result<DraftMessage, Omitted> {
        match self {
            Self::Private(users) if !users.contains(&message.from) => Err(Omitted::ThirdAuthor),
            _ => Ok(message),
        }
    }

    pub(crate) fn of(chat: &DraftChat) -> Self {
        match chat {
            DraftChat::Group(group) => Self::Group(short_id(&group.line.id)),
            DraftChat::Private(users) => Self::Private(users.clone()),
        }
    }
}

/// The lines in front of all messages.
pub(crate) fn of_users_and_groups(draft: &Draft) -> impl Iterator<Item = FormatLine> {
    // Two exports in one folder may have the same group.
    let chats: BTreeMap<ChatPlace, &DraftChat> = draft.chats.values().map(|chat| (ChatPlace::of(chat), chat)).collect();
    draft.people.lines().cloned().map(FormatLine::from).chain(chats.into_values().flat_map(of_chat))
}

/// The group and its memberships. A private chat has no lines of its own.
fn of_chat(chat: &DraftChat) -> Vec<FormatLine> {
    let DraftChat::Group(DraftGroup { line, members, banned, muted, reads_from_ms }) = chat else { return Vec::new() };
    let mut group = (**line).clone();
    group.id = short_id(&line.id);
    let membership = |(user, role): (&String, &Role)| {
        let role = (*role != Role::Member).then_some(*role);
        FormatLine::from(MembershipLine {
            group: group.id.clone(),
            user: user.clone(),
            role,
            muted_until: muted.contains(user).then_some(LineTime::FOREVER),
            reads_from: reads_from_ms.get(user).copied().filter(|time_ms| *time_ms > 0).map(LineTime),
            ..MembershipLine::default()
        })
    };
    let ban = |user: &String| {
        let banned_until = Some(LineTime::FOREVER);
        FormatLine::from(MembershipLine {
            group: group.id.clone(),
            user: user.clone(),
            banned_until,
            ..MembershipLine::default()
        })
    };
    [FormatLine::from(group.clone())]
        .into_iter()
        .chain(members.iter().map(membership))
        .chain(banned.iter().map(ban))
        .collect()
}

/// Applies later events, which come with their times and in the order of these. Fails if nothing of the message is
/// left.
pub(crate) fn changed(mut message: DraftMessage, changes: Vec<(u64, DraftChange)>) -> Result<DraftMessage, Omitted> {
    for (time_ms, change) in changes {
        match change {
            DraftChange::Delete => return Err(Omitted::DeletedMessage),
            DraftChange::Pin => message.pinned = true,
            DraftChange::React(reaction) => message.reactions.push(reaction),
            DraftChange::Edit { by, content } => {
                if by.is_none_or(|user| user == message.from) && message.edited_ms <= Some(time_ms) {
                    message.content = content;
                    message.edited_ms = Some(time_ms);
                }
            }
        }
    }
    let is_empty = message.content.text.trim().is_empty() && message.content.location.is_none();
    if is_empty && message.files.is_empty() { Err(Omitted::UnsupportedMessage) } else { Ok(message) }
}

/// The message and its reactions.
pub(crate) fn of_message(message: DraftMessage, place: &ChatPlace) -> Vec<FormatLine> {
    let (group, private) = match place {
        ChatPlace::Group(id) => (Some(id.clone()), None),
        ChatPlace::Private(users) => (None, Some(users.clone())),
    };
    let id = short_id(&message.id);
    let mut reactions: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for reaction in message.reactions {
        reactions.entry(reaction.reaction).or_default().push(reaction.user);
    }
    let body = body(&message.content).filter(|_| message.files.is_empty());
    let DraftContent { text, mut mentions, mentions_all, .. } = message.content;
    mentions.sort();
    mentions.dedup();
    let line = MessageLine {
        id: id.clone(),
        group: group.clone(),
        private: private.clone(),
        from: message.from,
        time: LineTime(message.time_ms),
        text: if body.is_some() { String::new() } else { text },
        files: message.files.iter().map(|file| short_id(&file.id)).collect(),
        body,
        edited: message.edited_ms.map(|edited_ms| LineTime(edited_ms.max(message.time_ms))),
        thread: message.thread.as_deref().map(short_id),
        reply_to: message.reply_to.as_deref().map(short_id),
        mentions: MentionsOfLine { users: mentions, all: mentions_all && group.is_some(), ..MentionsOfLine::default() },
        pinned: message.pinned,
        ..MessageLine::default()
    };
    let reaction = |(reaction, users)| {
        FormatLine::from(ReactionLine {
            group: group.clone(),
            private: private.clone(),
            message: id.clone(),
            reaction,
            users,
        })
    };
    [FormatLine::from(line)].into_iter().chain(reactions.into_iter().map(reaction)).collect()
}

/// None for a text, and for an action that has more than one line.
fn body(content: &DraftContent) -> Option<Body> {
    let body = match content.location {
        Some([latitude, longitude]) => {
            let label = Some(content.text.clone()).filter(|label| chat::text::check_label(label).is_ok());
            Body::Location {
                latitude: Degrees::new(latitude)?,
                longitude: Degrees::new(longitude)?,
                label: label.unwrap_or_default(),
            }
        }
        None if content.is_action => Body::Action { text: content.text.clone() },
        None => return None,
    };
    chat::body::check_body(&body).is_ok().then_some(body)
}
