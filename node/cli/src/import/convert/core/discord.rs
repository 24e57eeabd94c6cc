//! The JSON of DiscordChatExporter: a file for each channel or thread, or for a part of one.
//!
//! It does not say who may see a channel. So each becomes a private group of those who took part in it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chat::group::{GroupKind, Role};
use node_interchange::{GroupLine, LineTime, UserLine};
use serde_json::{Value, json};

use super::draft::{Draft, DraftContent, DraftFile, DraftMessage, DraftReaction, rights};
use super::json::{JsonPiece, LooseValue};
use super::markup::{self, MarkupPart};
use super::names;
use super::omissions::Omitted;

/// The numbers are the answers of bots to commands.
const WRITTEN: [&str; 6] = ["Default", "Reply", "20", "23", "ChatInputCommand", "ContextMenuCommand"];
const MESSAGE_FIELDS: &str = "id type timestamp timestampEdited isPinned content author{*} attachments{id url \
    fileName fileSizeBytes} embeds{*} stickers{id name format sourceUrl} reactions{emoji{id name code isAnimated \
    imageUrl} count users{*}} mentions{*} reference{type messageId channelId guildId} forwardedMessage{*} \
    inlineEmojis{*}";
const USER_FIELDS: &str = "id name discriminator nickname color isBot roles{*} avatarUrl";
const EMBED_FIELDS: &str = "title url description author{name} fields{name value isInline} footer{text} color \
    inlineEmojis{*}";

pub(crate) fn enters(path: &[String], bracket: u8) -> bool {
    path.len() == 1 && bracket == b'{' || matches!(path, [_, list] if list == "messages")
}

#[derive(Debug, Default)]
pub(crate) struct DiscordExport {
    /// The channel of the file that is being read.
    channel: Value,
    /// Direct messages by their ids, with their names, and true if they are of two people.
    direct: BTreeMap<String, (String, bool)>,
    titled_threads: BTreeSet<String>,
}

impl DiscordExport {
    pub(crate) fn add(&mut self, path: &str, keys: &[String], piece: &JsonPiece, draft: &mut Draft) {
        match (keys, piece) {
            ([_, key], JsonPiece::Value(channel)) if key == "channel" => {
                self.channel = channel.clone();
                draft.lose_other_fields("channel", channel, "id type categoryId category name topic");
                self.add_channel(draft);
            }
            ([_, _, _], JsonPiece::Value(record)) if self.add_message(path, record, draft).is_some() => {}
            ([_, _, _], _) => draft.omit(Omitted::UnreadableRecord, path),
            ([_, field], JsonPiece::Value(value)) => {
                let known = "guild{id name iconUrl} dateRange{after before} exportedAt messageCount";
                draft.lose_other_fields("export", &json!({ field: value }), known);
            }
            _ => {}
        }
    }

    pub(crate) fn finish_file(&mut self, path: &str, draft: &mut Draft) {
        if self.place().is_none() {
            draft.omit(Omitted::UnsupportedChat, &format!("{path}: it names no channel"));
        }
        self.channel = Value::Null;
    }

    /// Only the messages show who is in a direct chat.
    pub(crate) fn finish(self, draft: &mut Draft) {
        for (id, (name, is_of_two)) in self.direct {
            let users: Vec<String> = draft.audience(&id).seen.keys().cloned().collect();
            match &users[..] {
                [one, other] if is_of_two => draft.add_private_chat(&id, [one, other]),
                _ => {
                    // A chat without a name is exported with those of its people.
                    let is_of_people =
                        is_of_two || name.contains(", ") || users.iter().any(|user| draft.people.name(user) == name);
                    add_group(&id, if is_of_people { "" } else { &name }, "", draft);
                }
            }
        }
    }

    /// The chat and the thread. A private thread has fewer readers than its channel, so it is a chat of its own.
    fn place(&self) -> Option<(String, Option<String>)> {
        let id = self.channel["id"].id()?;
        match self.channel["type"].text() {
            "GuildPublicThread" | "GuildNewsThread" => Some((self.channel["categoryId"].id()?, Some(id))),
            _ => Some((id, None)),
        }
    }

    fn add_channel(&mut self, draft: &mut Draft) {
        let Some((chat, thread)) = self.place() else { return };
        let [kind, name, topic, parent] = ["type", "name", "topic", "category"].map(|field| self.channel[field].text());
        if kind.starts_with("Direct") {
            self.direct.insert(chat, (name.to_owned(), kind == "DirectTextChat"));
        } else if thread.is_none() {
            add_group(&chat, name, topic, draft);
        } else if !draft.chats.contains_key(&chat) {
            add_group(&chat, parent, "", draft);
        }
    }

    fn add_message(&mut self, path: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let (chat, thread) = self.place()?;
        let id = record["id"].id()?;
        let time_ms = LineTime::parse(record["timestamp"].text())?.0;
        let from = add_user(&record["author"], draft)?;
        let kind = record["type"].id()?;
        if !WRITTEN.contains(&kind.as_str()) {
            // The notice of a new member of the server can stand in a channel that only moderators see.
            if matches!(kind.as_str(), "RecipientAdd" | "RecipientRemove" | "Call") && thread.is_none() {
                let user = add_user(&record["mentions"][0], draft).unwrap_or(from);
                draft.saw(&chat, &user, time_ms, kind != "RecipientRemove");
            }
            draft.omit(Omitted::SystemMessage, &kind);
            draft.lose_reactions(record["reactions"].list());
            return Some(());
        }
        let mut content = content(record, draft);
        if thread.clone().is_some_and(|thread| self.titled_threads.insert(thread)) {
            content.text = format!("{}\n{}", markup::bold(self.channel["name"].text()), content.text);
        }
        let forwarded = &record["forwardedMessage"];
        content.add_line(&markup::quote(&self::content(forwarded, draft).text));
        let attachments = record["attachments"].list().iter().chain(forwarded["attachments"].list());
        let message = DraftMessage {
            from,
            time_ms,
            content,
            files: attachments.map(|attachment| file(path, attachment)).collect(),
            edited_ms: LineTime::parse(record["timestampEdited"].text()).map(|time| time.0),
            thread: thread.filter(|first| *first != id),
            reply_to: record["reference"]["messageId"].id().filter(|_| forwarded.is_null()),
            pinned: record["isPinned"].is_true(),
            reactions: reactions(self.channel["name"].text(), record, draft),
            id,
        };
        draft.add_message(&chat, message);
        Some(())
    }
}

fn add_group(id: &str, name: &str, topic: &str, draft: &mut Draft) {
    let [id, name, announcement] = [id, name, topic].map(str::to_owned);
    let mut line = GroupLine { id: id.clone(), name, announcement, kind: GroupKind::Work, ..GroupLine::default() };
    // Roles decide who sees a channel, and its members cannot give them.
    rights(&mut line).invite = Role::Admin;
    draft.add_group(&id, line, BTreeMap::new());
    draft.audience(&id).is_unlisted = true;
}

fn shown_name(user: &Value) -> &str {
    user["nickname"].filled().unwrap_or(user["name"].text())
}

fn add_user(user: &Value, draft: &mut Draft) -> Option<String> {
    let id = user["id"].id()?;
    let name = shown_name(user);
    let deactivated = user["isBot"].is_true() || user["name"] == "Deleted User";
    let line = UserLine { id: id.clone(), name: name.to_owned(), deactivated, ..UserLine::default() };
    draft.people.add(line, user["name"].text());
    draft.lose_other_fields("user", user, USER_FIELDS);
    for role in user["roles"].list() {
        draft.omissions.add_once(Omitted::ChangedRight, &format!("{name} loses the role {}", role["name"].text()));
    }
    Some(id)
}

/// The text is Markdown, in which the exporter has replaced mentions by names.
fn content(record: &Value, draft: &mut Draft) -> DraftContent {
    draft.lose_other_fields("message", record, MESSAGE_FIELDS);
    let text = record["content"].text();
    let mut content = DraftContent::default();
    let mut names = vec![("everyone", "all".to_owned()), ("here", "all".to_owned())];
    for user in record["mentions"].list() {
        let Some(id) = add_user(user, draft) else { continue };
        names.push((shown_name(user), draft.people.user_id(&id).unwrap_or_default().to_owned()));
        content.mentions.push(id);
    }
    names.sort_by_key(|(name, _)| Reverse(name.len()));
    for part in markup::parts(text) {
        match part {
            MarkupPart::Code(code) => content.text.push_str(code),
            MarkupPart::Prose(prose) => add_prose(&mut content, prose, &names),
        }
    }
    if let Some(quoted) = content.text.strip_prefix(">>> ") {
        content.text = markup::quote(quoted);
    }
    // A webhook can have another name in each message.
    let author = &record["author"];
    if author["isBot"].is_true() && draft.people.name(author["id"].text()) != shown_name(author) {
        content.text = format!("{}\n{}", markup::bold(shown_name(author)), content.text);
    }
    for embed in record["embeds"].list() {
        if embed["url"].filled().is_some_and(|address| text.contains(address)) {
            draft.omit(Omitted::LostPart, "preview of a link");
            continue;
        }
        draft.lose_other_fields("embed", embed, EMBED_FIELDS);
        content.add_line(&markup::escape(embed["author"]["name"].text()));
        content.add_line(&markup::link(embed["title"].text(), embed["url"].text()));
        let fields = embed["fields"].list().iter().flat_map(|field| [&field["name"], &field["value"]]);
        [&embed["description"]].into_iter().chain(fields).for_each(|part| content.add_line(part.text()));
        content.add_line(&markup::escape(embed["footer"]["text"].text()));
    }
    for sticker in record["stickers"].list() {
        content.add_line(&markup::escape(&format!(":{}:", sticker["name"].text())));
        draft.omit(Omitted::LostPart, "picture of a sticker");
    }
    content
}

/// `names` has the user id for each name, with the longest names first.
fn add_prose(content: &mut DraftContent, prose: &str, names: &[(&str, String)]) {
    let mut pieces = prose.split('@');
    content.text.push_str(pieces.next().unwrap_or_default());
    for piece in pieces {
        let is_in_address = content.text.ends_with(|c: char| c.is_ascii_alphanumeric() || c == '/');
        let mut named = names.iter().filter_map(|(name, user)| Some((user.as_str(), piece.strip_prefix(name)?)));
        let whole = named.find(|(_, rest)| !is_in_address && !rest.starts_with(char::is_alphanumeric));
        let (user, rest) = whole.unwrap_or(("", piece));
        content.mentions_all |= user == "all";
        content.text.extend(["@", user, rest]);
    }
}

/// An export with media has a path in place of the address.
fn file(path: &str, attachment: &Value) -> DraftFile {
    let place = attachment["url"].text();
    DraftFile {
        id: attachment["id"].id().unwrap_or_else(|| place.to_owned()),
        name: attachment["fileName"].text().to_owned(),
        paths: vec![format!("{}/{place}", names::split(path).0)],
        ..DraftFile::default()
    }
}

fn reactions(chat_name: &str, record: &Value, draft: &mut Draft) -> Vec<DraftReaction> {
    let mut all = Vec::new();
    for listed in record["reactions"].list() {
        let users: Vec<String> = listed["users"].list().iter().filter_map(|user| add_user(user, draft)).collect();
        let mut reaction = listed["emoji"]["name"].text().to_owned();
        if listed["emoji"]["id"].id().is_some() {
            draft.omissions.add(Omitted::CustomEmoji, &reaction, users.len() as u64);
            reaction = format!(":{reaction:.60}:");
        }
        let unnamed = listed["count"].number().unwrap_or(0).saturating_sub(users.len() as u64);
        draft.omissions.add(Omitted::AnonymousReaction, chat_name, unnamed);
        all.extend(users.into_iter().map(|user| DraftReaction { reaction: reaction.clone(), user }));
    }
    all
}
