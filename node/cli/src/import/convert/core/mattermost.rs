//! Mattermost's bulk export: a line for each team, channel, user and post. A post has its replies and reactions.
//!
//! The export has no ids. Users are known by their names, channels by those of team and channel, posts by their times.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

use chat::group::{GroupKind, Role};
use node_interchange::{GroupLine, UserLine};
use serde_json::Value;

use super::draft::{Draft, DraftChat, DraftContent, DraftFile, DraftMessage, DraftReaction, rights};
use super::json::LooseValue;
use super::markup::{self, MarkupPart};
use super::omissions::Omitted;
use super::people::SourcePeople;
use super::{cards, emoji, names};

/// The folder beside the lines that has the attachments.
pub(crate) const ATTACHMENTS: &str = "data";
const POST_FIELDS: &str = "team channel channel_members user type message props{*} create_at edit_at replies{*} \
    reactions{user emoji_name create_at} attachments{path} is_pinned";
const PROPS_FIELDS: &str = "attachments{*} from_webhook from_bot from_plugin override_username webhook_display_name \
    disable_group_highlight";
const CHANNEL_FIELDS: &str = "team name display_name type purpose header deleted_at scheme";
const DIRECT_FIELDS: &str = "participants{username last_viewed_at msg_count* mention_count* urgent_mention_count \
    scheme_*} members shown_by";
const USER_FIELDS: &str = "username email first_name last_name display_name position roles teams{name roles \
    channels{name roles last_viewed_at msg_count* mention_count* urgent_mention_count}} delete_at";

#[derive(Debug, Default)]
pub(crate) struct MattermostExport {
    /// The folder that has the file with the lines.
    folder: String,
    teams: BTreeMap<String, MattermostTeam>,
    /// What each scheme permits the ordinary members of a channel.
    schemes: HashMap<String, Vec<Value>>,
    /// Hashes of the channel and id of each post, and of its author and text.
    posts: HashMap<u64, u64>,
}

#[derive(Debug)]
struct MattermostTeam {
    name: String,
    is_open: bool,
    scheme: Option<String>,
}

impl MattermostExport {
    pub(crate) fn new(path: &str) -> Self {
        Self { folder: names::split(path).0.to_owned(), ..Self::default() }
    }

    /// Returns none if the line cannot be read.
    pub(crate) fn add(&mut self, line: &Value, draft: &mut Draft) -> Option<()> {
        let kind = line["type"].filled()?;
        let record = &line[kind];
        draft.lose_other_fields("line", line, &format!("type info{{*}} {kind}{{*}}"));
        match kind {
            "team" => {
                let key = record["name"].filled()?;
                draft.lose_other_fields(kind, record, "name display_name type allow_open_invite scheme");
                let name = record["display_name"].filled().unwrap_or(key).to_owned();
                let is_open = record["allow_open_invite"].is_true();
                self.teams.insert(key.to_owned(), MattermostTeam { name, is_open, scheme: record["scheme"].id() });
            }
            "channel" => self.add_channel(record, draft)?,
            "user" | "bot" => add_user(record, kind == "bot", kind == "user" && self.is_guest(record), draft)?,
            "direct_channel" => {
                draft.lose_other_fields(kind, record, DIRECT_FIELDS);
                let participants = record["participants"].list().iter().map(|member| &member["username"]);
                direct_channel(participants.chain(record["members"].list()), draft)?;
            }
            "post" => {
                let chat = channel_key(&record["team"], &record["channel"])?;
                self.add_thread(&chat, record, draft)?;
            }
            "direct_post" => {
                let chat = direct_channel(record["channel_members"].list().iter(), draft)?;
                self.add_thread(&chat, record, draft)?;
            }
            "version" => {}
            "emoji" => draft.omit(Omitted::LostPart, "picture of a custom emoji"),
            "role" => draft.omit(Omitted::ChangedRight, "each role of the server is left out"),
            "scheme" => {
                let permissions = record["default_channel_user_role"]["permissions"].list();
                self.schemes.insert(record["name"].id()?, permissions.to_vec());
                draft.omit(Omitted::ChangedRight, "of each scheme, only who may write and add members is kept");
            }
            _ => draft.omit(Omitted::UnreadableRecord, &format!("lines of the type {kind}")),
        }
        Some(())
    }

    /// The public channels of the only team stay public, so a user who cannot get into that team is limited, too.
    fn is_guest(&self, user: &Value) -> bool {
        let is_shut_out = self.teams.len() == 1 && self.teams.values().all(|team| !team.is_open);
        user["roles"].text().contains("system_guest") || is_shut_out && user["teams"].list().is_empty()
    }

    fn add_channel(&self, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = channel_key(&record["team"], &record["name"])?;
        let mut name = record["display_name"].filled().unwrap_or(record["name"].text()).to_owned();
        let mut is_public = record["type"] == "O";
        // An app has no teams, and the users of one team must not get into the channels of a closed other one.
        if let Some(team) = self.teams.get(record["team"].text()).filter(|_| self.teams.len() > 1) {
            name = format!("{}: {name}", team.name);
            is_public &= team.is_open;
        }
        draft.lose_other_fields("channel", record, CHANNEL_FIELDS);
        if record["type"] == "O" && self.teams.get(record["team"].text()).is_some_and(|team| !team.is_open) {
            draft.audience(&id).at_source = Some("every member of its team");
        }
        let mut announcement = DraftContent::of(record["purpose"].text());
        announcement.add_line(record["header"].text());
        let mut line = GroupLine {
            id: id.clone(),
            name,
            kind: if is_public { GroupKind::Public } else { GroupKind::Work },
            announcement: announcement.text,
            findable: is_public,
            dissolved: record["deleted_at"].number().is_some_and(|time| time > 0),
            ..GroupLine::default()
        };
        let of_team = || self.teams.get(record["team"].text())?.scheme.as_deref();
        if let Some(scheme) = record["scheme"].filled().or_else(of_team) {
            // A scheme that the export does not have permits nothing.
            let lacks = |wanted: &str| !self.schemes.get(scheme).is_some_and(|all| all.contains(&wanted.into()));
            if lacks("create_post") {
                rights(&mut line).send = Role::Admin;
                draft.omit(Omitted::ChangedRight, &format!("{}: only admins write", line.name));
            }
            if lacks("manage_private_channel_members") {
                rights(&mut line).invite = Role::Admin;
            }
        }
        draft.add_group(&id, line, BTreeMap::new());
        Some(())
    }

    fn add_thread(&mut self, chat: &str, post: &Value, draft: &mut Draft) -> Option<()> {
        if !draft.chats.contains_key(chat) {
            add_unlisted_channel(chat, draft);
        }
        let root = self.add_post(chat, post, None, draft)?;
        for reply in post["replies"].list() {
            if self.add_post(chat, reply, Some(root.as_str()), draft).is_none() {
                draft.omit(Omitted::UnreadableRecord, &format!("a reply in {}", draft.chat_name(chat)));
            }
        }
        Some(())
    }

    /// Returns its id.
    fn add_post(&mut self, chat: &str, post: &Value, thread: Option<&str>, draft: &mut Draft) -> Option<String> {
        let time_ms = post["create_at"].number()?;
        let from = post["user"].filled()?;
        let id = self.post_id(chat, time_ms, hash((from, post["message"].text(), post["attachments"].to_string())));
        let kind = post["type"].text();
        if kind.starts_with("system_") {
            draft.omit(Omitted::SystemMessage, kind);
            draft.lose_reactions(post["reactions"].list());
            match kind {
                "system_join_channel" => draft.saw(chat, from, time_ms, true),
                "system_leave_channel" => draft.saw(chat, from, time_ms, false),
                "system_add_to_channel" => draft.saw(chat, post["props"]["addedUsername"].text(), time_ms, true),
                "system_remove_from_channel" => {
                    draft.saw(chat, post["props"]["removedUsername"].text(), time_ms, false)
                }
                _ => {}
            }
            return Some(id);
        }
        let reaction = |reaction: &Value| {
            let user = reaction["user"].filled()?.to_owned();
            Some(DraftReaction { reaction: draft.reaction(reaction["emoji_name"].filled()?), user })
        };
        let reactions = post["reactions"].list().iter().filter_map(reaction).collect();
        let mut message = DraftMessage {
            id: id.clone(),
            from: from.to_owned(),
            time_ms,
            content: content(post, draft),
            files: post["attachments"].list().iter().filter_map(|file| self.file(file)).collect(),
            edited_ms: post["edit_at"].number().filter(|time| *time > 0),
            thread: thread.map(str::to_owned),
            pinned: post["is_pinned"].is_true(),
            reactions,
            ..DraftMessage::default()
        };
        credit_webhook(&mut message, chat, &post["props"], draft);
        draft.add_message(chat, message);
        Some(id)
    }

    /// The time, which no edit and no new user name changes. Another post of the same millisecond gets an ending.
    fn post_id(&mut self, chat: &str, time_ms: u64, content: u64) -> String {
        let mut id = time_ms.to_string();
        let mut number = 1_u64;
        loop {
            match self.posts.entry(hash((chat, &id))) {
                Entry::Occupied(other) if *other.get() != content => number += 1,
                place => {
                    place.or_insert(content);
                    return id;
                }
            }
            id = format!("{time_ms}-{number}");
        }
    }

    fn file(&self, attachment: &Value) -> Option<DraftFile> {
        let path = names::normalize(attachment["path"].filled()?);
        Some(DraftFile {
            name: names::split(&path).1.to_owned(),
            paths: vec![format!("{}/{ATTACHMENTS}/{path}", self.folder), format!("{}/{path}", self.folder)],
            id: path,
            ..DraftFile::default()
        })
    }
}

/// The user of a webhook's post is the person who made the webhook.
fn credit_webhook(message: &mut DraftMessage, chat: &str, props: &Value, draft: &mut Draft) {
    if props["from_webhook"] != "true" && !props["from_webhook"].is_true() {
        return;
    }
    let name =
        props["override_username"].filled().or_else(|| props["webhook_display_name"].filled()).unwrap_or("Webhook");
    if matches!(draft.chats.get(chat), Some(DraftChat::Private(_))) {
        message.content.text = format!("{}\n{}", markup::bold(name), message.content.text);
        return draft.omit(Omitted::LostPart, "account of a webhook in a private chat, whose name is in the text");
    }
    // No user name has a space.
    message.from = format!("webhook {name:.60}");
    let line = UserLine { id: message.from.clone(), name: name.to_owned(), deactivated: true, ..UserLine::default() };
    draft.people.add(line, &format!("webhook~{}", name.to_lowercase()));
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn channel_key(team: &Value, channel: &Value) -> Option<String> {
    Some(format!("{}/{}", team.filled()?, channel.filled()?))
}

/// It is private, because the export does not say who may read it.
fn add_unlisted_channel(key: &str, draft: &mut Draft) {
    let name = names::split(key).1.to_owned();
    let line = GroupLine { id: key.to_owned(), name, kind: GroupKind::Work, ..GroupLine::default() };
    draft.add_group(key, line, BTreeMap::new());
    draft.audience(key).is_unlisted = true;
    draft.omit(Omitted::DamagedFile, &format!("the line of the channel {key}"));
}

fn add_user(record: &Value, is_bot: bool, is_guest: bool, draft: &mut Draft) -> Option<()> {
    let id = record["username"].filled()?;
    let full_name = format!("{} {}", record["first_name"].text(), record["last_name"].text());
    let names = [full_name.trim(), record["display_name"].text(), record["nickname"].text()];
    let line = UserLine {
        id: id.to_owned(),
        name: names.into_iter().find(|name| !name.is_empty()).unwrap_or(id).to_owned(),
        email: record["email"].text().to_owned(),
        fields: record["position"].filled().map(|title| ("title".to_owned(), title.to_owned())).into_iter().collect(),
        deactivated: is_bot || record["delete_at"].number().is_some_and(|time| time > 0),
        ..UserLine::default()
    };
    draft.admins.extend(record["roles"].text().contains("system_admin").then(|| id.to_owned()));
    if [record].into_iter().chain(record["teams"].list()).any(|of| of["roles"].text().contains("_admin")) {
        draft.lose_admin(&line);
    }
    draft.lose_other_fields("user", record, USER_FIELDS);
    draft.people.add(line, id);
    if is_guest {
        draft.people.limit(id);
    }
    for team in record["teams"].list() {
        for channel in team["channels"].list() {
            let Some(key) = channel_key(&team["name"], &channel["name"]) else { continue };
            let role = if channel["roles"].text().contains("channel_admin") { Role::Admin } else { Role::Member };
            if let Some(group) = draft.group_mut(&key) {
                group.members.insert(id.to_owned(), role);
            }
        }
    }
    Some(())
}

/// Returns the key of the chat of these users, and adds the chat if it is new.
fn direct_channel<'a>(members: impl Iterator<Item = &'a Value>, draft: &mut Draft) -> Option<String> {
    let members: Vec<&str> = members.filter_map(LooseValue::filled).collect::<BTreeSet<_>>().into_iter().collect();
    let key = members.join(",");
    match members[..] {
        [] => return None,
        _ if draft.chats.contains_key(&key) => {}
        [one] => draft.add_private_chat(&key, [one, one]),
        [one, other] => draft.add_private_chat(&key, [one, other]),
        _ => {
            let members: BTreeMap<String, Role> =
                members.iter().map(|user| ((*user).to_owned(), Role::Member)).collect();
            let mut line = GroupLine { id: key.clone(), kind: GroupKind::Work, ..GroupLine::default() };
            // Nobody can be added to a direct message.
            rights(&mut line).invite = Role::Admin;
            draft.add_group(&key, line, members);
        }
    }
    Some(key)
}

/// The text is Markdown already. Integrations have theirs in cards.
fn content(post: &Value, draft: &mut Draft) -> DraftContent {
    draft.lose_other_fields("post", post, POST_FIELDS);
    draft.lose_other_fields("props", &post["props"], PROPS_FIELDS);
    let is_action = post["type"] == "me";
    let text = post["message"].text();
    let mut whole = DraftContent::of(if is_action { text.trim_matches('*') } else { text });
    for card in post["props"]["attachments"].list() {
        cards::count_losses(card, draft);
        let unless_repeated = |part: &str| DraftContent::of(if part == text { "" } else { part });
        whole.append(cards::content(card, DraftContent::default(), unless_repeated));
    }
    let mut content = DraftContent { is_action, ..DraftContent::default() };
    for part in markup::parts(&whole.text) {
        match part {
            MarkupPart::Code(code) => content.text.push_str(code),
            MarkupPart::Prose(prose) => add_prose(&mut content, &emoji::replace(prose), &draft.people),
        }
    }
    content
}

fn add_prose(content: &mut DraftContent, prose: &str, people: &SourcePeople) {
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    let mut pieces = prose.split('@');
    content.text.push_str(pieces.next().unwrap_or_default());
    for piece in pieces {
        let is_in_address = content.text.ends_with(|c: char| c.is_ascii_alphanumeric() || c == '/');
        let word = piece.split(|c| !is_of_name(c)).next().filter(|_| !is_in_address).unwrap_or_default().to_lowercase();
        // The end of a sentence is no part of the name.
        let name = if people.user_id(&word).is_some() { &word[..] } else { word.trim_end_matches(['.', '-', '_']) };
        let (shown, rest) = match people.user_id(name) {
            Some(user) => {
                content.mentions.push(name.to_owned());
                (user, &piece[name.len()..])
            }
            None if matches!(name, "all" | "channel" | "here") => {
                content.mentions_all = true;
                ("all", &piece[name.len()..])
            }
            None => ("", piece),
        };
        content.text.extend(["@", shown, rest]);
    }
}
