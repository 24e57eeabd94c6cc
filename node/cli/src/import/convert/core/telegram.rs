//! The JSON export of Telegram Desktop: `result.json` with one chat or all chats of an account.
//!
//! It has no lists of members. The members of a group are the users who joined, wrote or reacted there, and the owner of the
//! account.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::group::{GroupKind, JoinMode, Role};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use node_interchange::{GroupLine, LineTime, UserLine};
use serde_json::{Value, json};

use super::draft::{Draft, DraftChange, DraftContent, DraftFile, DraftMessage, DraftReaction, rights};
use super::json::{JsonPiece, LooseValue, texts_below};
use super::omissions::Omitted;
use super::spans::{SpanStyle, SpanWriter};
use super::{markup, names};

/// The folders beside `result.json` that have the files of messages.
pub(crate) const MEDIA: [&str; 7] =
    ["chats", "files", "photos", "round_video_messages", "stickers", "video_files", "voice_messages"];
/// The account from which Telegram sends login codes.
const SERVICE_ACCOUNT: &str = "777000";
/// Until 2021 authors were numbers. Their ids had 32 bits, and exports added the kind of the id above these.
const OLD_IDS: u64 = 1 << 32;
const UNNAMED_OWNER: &str = "Exporting account";
const MESSAGE_FIELDS: &str = "id type date date_unixtime from from_id text{type text href user_id} text_entities{*} \
    edited edited_unixtime reply_to_message_id reactions{type count emoji document_id recent{from from_id date}} \
    forwarded_from forwarded_from_id photo photo_file_size file file_name file_size thumbnail thumbnail_file_size \
    media_type mime_type width height duration_seconds sticker_emoji location_information{latitude longitude} \
    place_name address contact_information{first_name last_name phone_number} poll{question{type text} closed \
    total_voters answers{text{type text} voters chosen}} todo_list{*} rich_message{*}";

/// The path of a piece below its chat. An export of one chat has it at the root.
fn within_chat(path: &[String]) -> &[String] {
    match path {
        [_, chats, list, _, rest @ ..] if matches!(chats.as_str(), "chats" | "left_chats") && list == "list" => rest,
        [_, rest @ ..] => rest,
        [] => path,
    }
}

pub(crate) fn enters(path: &[String], _bracket: u8) -> bool {
    let keys: Vec<&str> = within_chat(path).iter().map(String::as_str).collect();
    matches!(keys[..], [] | ["messages"])
        || path.len() <= 3 && matches!(keys[..], ["chats" | "left_chats"] | [_, "list"])
}

/// Older exports have only local times.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TimeZoneNeeded;

#[derive(Debug, Default)]
pub(crate) struct TelegramExport {
    /// The path of `result.json`.
    path: String,
    time_zone: Option<TimeZone>,
    owner: Option<String>,
    /// The number of chats before the present one.
    finished: usize,
    chat: TelegramChat,
}

#[derive(Debug, Default)]
struct TelegramChat {
    id: String,
    name: String,
    kind: String,
    has_left: bool,
    creator: Option<String>,
    messages: u64,
    has_old_ids: bool,
    members: BTreeSet<String>,
    authors: BTreeSet<String>,
    /// The topic of each message in a forum. Topics become threads.
    topics: HashMap<String, String>,
}

impl TelegramExport {
    pub(crate) fn new(path: &str, time_zone: Option<TimeZone>) -> Self {
        Self { path: path.to_owned(), time_zone, ..Self::default() }
    }

    pub(crate) fn add(&mut self, path: &[String], piece: &JsonPiece, draft: &mut Draft) -> Result<(), TimeZoneNeeded> {
        let keys: Vec<&str> = within_chat(path).iter().map(String::as_str).collect();
        match (&keys[..], piece) {
            ([], JsonPiece::End) => self.finish_chat(draft),
            (["personal_information"], JsonPiece::Value(person)) => {
                draft.lose_other_fields("personal_information", person, "user_id first_name last_name");
                let name = format!("{} {}", person["first_name"].text(), person["last_name"].text());
                // The account that exports is not deleted, also if it has no name here.
                let name = if name.trim().is_empty() { UNNAMED_OWNER } else { name.trim() };
                self.owner = add_user(&person["user_id"], &Value::from(name), draft);
            }
            (["id"], JsonPiece::Value(id)) => self.chat.id = id.id().unwrap_or_default(),
            (["name"], JsonPiece::Value(name)) => self.chat.name = name.text().to_owned(),
            (["type"], JsonPiece::Value(kind)) => {
                self.chat.kind = kind.text().to_owned();
                self.chat.has_left = path.get(1).is_some_and(|list| list == "left_chats");
            }
            (["messages", _], JsonPiece::Value(_)) if self.chat.has_codes() => self.chat.messages += 1,
            (["messages", _], JsonPiece::Value(record)) => {
                self.chat.messages += 1;
                if record["date_unixtime"].is_null() && record["date"].is_string() && self.time_zone.is_none() {
                    return Err(TimeZoneNeeded);
                }
                if self.add_record(record, draft).is_none() {
                    draft.omit(Omitted::UnreadableRecord, &self.chat.name);
                }
            }
            (["messages", _], JsonPiece::Unreadable) => draft.omit(Omitted::UnreadableRecord, &self.chat.name),
            ([.., field], JsonPiece::Value(value)) => {
                draft.lose_other_fields("export", &json!({ *field: value }), "about");
            }
            _ => {}
        }
        Ok(())
    }

    /// The fields of a chat may follow its messages, so its key is not made of them.
    fn key(&self) -> String {
        format!("{}#{}", self.path, self.finished)
    }

    /// Adds the chat that was being read. A file that is cut short ends within one.
    pub(crate) fn finish_chat(&mut self, draft: &mut Draft) {
        let key = self.key();
        let mut chat = std::mem::take(&mut self.chat);
        self.finished += 1;
        if chat.kind.is_empty() && chat.messages == 0 {
            return;
        }
        if let Some(number) = chat.id.parse::<u64>().ok().filter(|_| chat.has_old_ids) {
            chat.id = (number % OLD_IDS).to_string();
        }
        chat.members.extend(self.owner.clone().filter(|_| !chat.has_left));
        let is_added = match chat.kind.as_str() {
            _ if chat.has_codes() => false,
            "saved_messages" | "personal_chat" | "bot_chat" => add_private_chat(&key, &chat, draft),
            kind if kind.ends_with("group") || kind.ends_with("channel") => {
                if self.owner.is_some() && chat.authors.iter().eq(&self.owner) {
                    draft.omit(Omitted::OwnMessagesOnly, &chat.name);
                }
                add_group(&key, &chat, draft);
                true
            }
            _ => false,
        };
        if !is_added {
            draft.omit(
                Omitted::UnsupportedChat,
                format!("{} ({}, messages: {})", chat.name, chat.kind, chat.messages).trim(),
            );
        }
    }

    fn time_ms(&self, record: &Value, field: &str) -> Option<u64> {
        if let Some(seconds) = record[format!("{field}_unixtime")].number() {
            return seconds.checked_mul(1_000);
        }
        if let Some(time) = LineTime::parse(record[field].text()) {
            return Some(time.0);
        }
        let local: DateTime = record[field].as_str()?.parse().ok()?;
        u64::try_from(self.time_zone.as_ref()?.to_timestamp(local).ok()?.as_millisecond()).ok()
    }

    fn add_record(&mut self, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["id"].id()?;
        if record["type"] == "unsupported" {
            draft.omit(Omitted::UnsupportedMessage, &self.chat.name);
            return Some(());
        }
        let time_ms = self.time_ms(record, "date")?;
        let message = DraftMessage { id, time_ms, ..DraftMessage::default() };
        if record["type"] == "service" {
            return self.add_service_message(record, message, draft);
        }
        let from = self.chat.add_member(&record["from_id"], &record["from"], draft)?;
        self.chat.authors.insert(from.clone());
        draft.lose_other_fields("message", record, MESSAGE_FIELDS);
        let answered = record["reply_to_message_id"].id().filter(|_| record["reply_to_peer_id"].is_null());
        let thread = answered.as_ref().and_then(|answered| self.chat.topics.get(answered)).cloned();
        self.chat.topics.extend(thread.clone().map(|topic| (message.id.clone(), topic)));
        let message = DraftMessage {
            content: content(record, &self.chat.name, draft),
            // The paths differ between exports.
            files: self.file(record, format!("{from}-{time_ms}-{}", message.id)).into_iter().collect(),
            edited_ms: self.time_ms(record, "edited").filter(|edited_ms| *edited_ms >= time_ms),
            reply_to: answered.filter(|answered| Some(answered) != thread.as_ref()),
            reactions: self.reactions(record, draft),
            thread,
            from,
            ..message
        };
        draft.add_message(&self.key(), message);
        Some(())
    }

    fn add_service_message(&mut self, record: &Value, message: DraftMessage, draft: &mut Draft) -> Option<()> {
        let action = record["action"].filled().unwrap_or("service");
        draft.lose_reactions(record["reactions"].list());
        match action {
            "pin_message" => {
                draft.add_change(&self.key(), &record["message_id"].id()?, message.time_ms, DraftChange::Pin)
            }
            "topic_created" => {
                let from = self.chat.add_member(&record["actor_id"], &record["actor"], draft)?;
                self.chat.topics.insert(message.id.clone(), message.id.clone());
                let content = DraftContent::of(markup::escape(record["title"].text()));
                draft.add_message(&self.key(), DraftMessage { from, content, ..message });
            }
            _ => {
                if action.starts_with("join_group") || action == "create_group" {
                    let actor = self.chat.add_member(&record["actor_id"], &record["actor"], draft);
                    self.chat.creator = self.chat.creator.take().or(actor.filter(|_| action == "create_group"));
                } else if action == "remove_members" {
                    // The export has only their names.
                    let removed: BTreeSet<&str> = record["members"].list().iter().map(LooseValue::text).collect();
                    self.chat.members.retain(|member| !removed.contains(draft.people.name(member)));
                }
                draft.omit(Omitted::SystemMessage, action);
            }
        }
        Some(())
    }

    fn file(&self, record: &Value, id: String) -> Option<DraftFile> {
        let is_photo = record["photo"].is_string();
        let path = record[if is_photo { "photo" } else { "file" }].filled()?;
        // The emoji stands for a sticker, most of which are animations in a format of Telegram.
        if record["sticker_emoji"].filled().is_some() {
            return None;
        }
        // In place of the path of a file that was not exported, there is a sentence in brackets.
        let is_exported = !path.starts_with('(');
        let kind = record["media_type"].filled().unwrap_or(if is_photo { "photo" } else { "file" });
        let name = record["file_name"].filled().unwrap_or(if is_exported { names::split(path).1 } else { kind });
        Some(DraftFile {
            id,
            name: name.to_owned(),
            media_type: if is_photo { "image/jpeg" } else { record["mime_type"].text() }.to_owned(),
            width: record["width"].pixels(),
            height: record["height"].pixels(),
            paths: vec![format!("{}/{path}", names::split(&self.path).0)],
            url: None,
        })
    }

    /// The export names only the last users of each reaction.
    fn reactions(&mut self, record: &Value, draft: &mut Draft) -> Vec<DraftReaction> {
        let mut all = Vec::new();
        for listed in record["reactions"].list() {
            let count = listed["count"].number().unwrap_or(0);
            let Some(emoji) = listed["emoji"].filled() else {
                draft.omissions.add(Omitted::CustomEmoji, &self.chat.name, count);
                continue;
            };
            let recent = listed["recent"].list();
            for user in recent.iter().filter_map(|user| add_user(&user["from_id"], &user["from"], draft)) {
                self.chat.members.insert(user.clone());
                all.push(DraftReaction { reaction: emoji.to_owned(), user });
            }
            draft.omissions.add(Omitted::AnonymousReaction, &self.chat.name, count.saturating_sub(recent.len() as u64));
        }
        all
    }
}

impl TelegramChat {
    fn add_member(&mut self, id: &Value, name: &Value, draft: &mut Draft) -> Option<String> {
        // Saved messages have one user, also where they name the chat that they were saved from.
        if let Some(owner) = self.members.first().filter(|_| self.kind == "saved_messages") {
            return Some(owner.clone());
        }
        self.has_old_ids |= id.is_u64();
        let bare = id.as_u64().map(|number| Value::from(number % OLD_IDS));
        let user = add_user(bare.as_ref().unwrap_or(id), name, draft)?;
        self.members.insert(user.clone());
        Some(user)
    }

    /// Login codes are secrets, and no history.
    fn has_codes(&self) -> bool {
        self.kind == "verification_codes" || self.kind == "personal_chat" && self.id == SERVICE_ACCOUNT
    }
}

/// Some fields have the number of a user without `user` in front.
fn user_key(id: &Value) -> Option<String> {
    id.id().map(|id| if id.starts_with(|c: char| c.is_ascii_alphabetic()) { id } else { format!("user{id}") })
}

/// The user id is not made of the name: every user of Telegram can choose any name.
fn add_user(id: &Value, name: &Value, draft: &mut Draft) -> Option<String> {
    let id = user_key(id)?;
    if draft.people.get(&id).is_none() {
        let line = UserLine {
            id: id.clone(),
            name: name.filled().unwrap_or("Deleted account").to_owned(),
            // Channels and anonymous admins write in the name of their chat.
            deactivated: name.filled().is_none()
                || id.strip_prefix("user").is_none_or(|number| number == SERVICE_ACCOUNT),
            ..UserLine::default()
        };
        draft.people.add(line, &format!("tg{}", id.trim_start_matches("user")));
    } else if let Some(name) = name.filled().filter(|_| draft.people.name(&id) == UNNAMED_OWNER) {
        draft.people.rename(&id, name);
    }
    Some(id)
}

/// Returns false if the export does not show both users: it has one chat, in which only the other user wrote.
fn add_private_chat(key: &str, chat: &TelegramChat, draft: &mut Draft) -> bool {
    let is_saved = chat.kind == "saved_messages";
    let mut users = chat.members.clone();
    if users.len() < 2 && !is_saved {
        users.extend(add_user(&Value::from(chat.id.as_str()), &Value::from(chat.name.as_str()), draft));
    }
    if chat.kind == "bot_chat" {
        draft.people.deactivate(&format!("user{}", chat.id));
    }
    match users.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [one] if is_saved => draft.add_private_chat(key, [one, one]),
        [one, other] if !is_saved => draft.add_private_chat(key, [one, other]),
        _ => return false,
    }
    true
}

fn add_group(key: &str, chat: &TelegramChat, draft: &mut Draft) {
    let is_public = chat.kind.starts_with("public");
    let kind = match is_public {
        _ if chat.kind.ends_with("channel") => GroupKind::Channel,
        true => GroupKind::Public,
        false => GroupKind::Work,
    };
    let mut line = GroupLine {
        // Small groups have numbers of their own.
        id: format!("{}{}", if chat.kind == "private_group" { "chat" } else { "channel" }, chat.id),
        name: if chat.name.trim().is_empty() { chat.id.clone() } else { chat.name.clone() },
        kind,
        join: (kind == GroupKind::Channel && !is_public).then_some(JoinMode::Invite),
        findable: is_public,
        ..GroupLine::default()
    };
    if kind == GroupKind::Work {
        // The export does not say whether members could add others.
        rights(&mut line).invite = Role::Admin;
    }
    let role = |user: &String| if chat.creator.as_ref() == Some(user) { Role::Owner } else { Role::Member };
    let users = chat.members.iter().filter(|user| draft.people.is_active(user));
    let members: BTreeMap<String, Role> = users.map(|user| (user.clone(), role(user))).collect();
    draft.audience(key).at_source = (!is_public).then_some("its members, whom the export does not list");
    draft.add_group(key, line, members);
}

fn content(record: &Value, chat_name: &str, draft: &mut Draft) -> DraftContent {
    let place = &record["location_information"];
    if let Some((latitude, longitude)) = place["latitude"].as_f64().zip(place["longitude"].as_f64()) {
        let label: Vec<&str> =
            ["place_name", "address", "text"].iter().filter_map(|field| record[*field].filled()).collect();
        return DraftContent { location: Some([latitude, longitude]), ..DraftContent::of(label.join(", ")) };
    }
    let mut writer = SpanWriter::default();
    if let Some(origin) = record.get("forwarded_from") {
        writer.style.italic = true;
        writer.text(&format!("Forwarded from {}\n", origin.filled().unwrap_or("a deleted account")));
        writer.style.italic = false;
    }
    add_text(&mut writer, &record["text"], draft);
    let mut content = writer.finish(draft);
    if let Some(emoji) = record["sticker_emoji"].filled() {
        content.add_line(emoji);
        draft.omit(Omitted::LostPart, "picture of a sticker");
    }
    let contact = ["first_name", "last_name", "phone_number"].map(|field| record["contact_information"][field].text());
    let mut writer = SpanWriter::default();
    writer.text(contact.join(" ").trim());
    add_text(&mut writer, &record["poll"]["question"], draft);
    for answer in record["poll"]["answers"].list() {
        writer.text("\n- ");
        add_text(&mut writer, &answer["text"], draft);
        writer.text(&format!(" ({})", answer["voters"].number().unwrap_or(0)));
    }
    let listed = ["todo_list", "rich_message"].into_iter().flat_map(|layout| texts_below(&record[layout]));
    for text in [record["todo_list"]["title"].text()].into_iter().chain(listed) {
        writer.end_block();
        writer.text(text);
    }
    let simplified = writer.finish(draft);
    if !simplified.text.is_empty() {
        content.append(simplified);
        draft.omit(Omitted::Simplified, &format!("polls, contacts and lists in {chat_name}"));
    }
    content
}

/// A text is a string, or a list of strings and marked parts.
fn add_text(writer: &mut SpanWriter, text: &Value, draft: &mut Draft) {
    writer.text(text.text());
    for part in text.list() {
        let text = part.as_str().unwrap_or_else(|| part["text"].text());
        let kind = part["type"].text();
        let [bold, italic, struck, code] = ["bold", "italic", "strikethrough", "code"].map(|style| style == kind);
        writer.style = SpanStyle { bold, italic, struck, code };
        match (kind, user_key(&part["user_id"]).filter(|user| draft.people.get(user).is_some())) {
            (_, Some(user)) => writer.mention(&user, draft),
            ("pre", _) => writer.code_block(text),
            ("blockquote", _) => {
                writer.end_block();
                writer.is_quote = true;
                writer.text(text);
                writer.end_block();
                writer.is_quote = false;
            }
            ("text_link", _) => writer.link(text, part["href"].text()),
            ("" | "plain" | "bold" | "italic" | "strikethrough" | "code", _)
            | ("link" | "email" | "phone" | "mention" | "hashtag" | "cashtag" | "bot_command" | "bank_card", _) => {
                writer.text(text)
            }
            _ => {
                writer.text(text);
                draft.omit(Omitted::LostPart, &format!("format {kind}"));
            }
        }
    }
    writer.style = SpanStyle::default();
}
