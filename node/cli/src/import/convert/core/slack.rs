//! Slack's export: lists of users and conversations, and a folder for each conversation with a file for each day.

use std::collections::{BTreeMap, HashMap};

use chat::group::{GroupKind, Role};
use node_interchange::{GroupLine, LineTime, UserLine};
use serde_json::Value;

use super::draft::{Draft, DraftChange, DraftContent, DraftFile, DraftMessage, DraftReaction};
use super::json::{LooseValue, texts_below};
use super::omissions::Omitted;
use super::{emoji, markup, mrkdwn, names};

/// Tools that download the files into an export put them there, each in a folder with its id.
const UPLOADS: &str = "__uploads";
/// Subtypes of messages that users and bots wrote. `tombstone` is a deleted message that holds its thread together.
const WRITTEN: [&str; 10] = [
    "",
    "bot_message",
    "file_comment",
    "file_mention",
    "file_share",
    "me_message",
    "reply_broadcast",
    "slackbot_response",
    "thread_broadcast",
    "tombstone",
];

/// The kinds of files, in the order in which they must be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SlackFile {
    Users,
    PublicChannels,
    PrivateChannels,
    GroupChats,
    PrivateChats,
    Day,
}

impl SlackFile {
    /// The lists can be in any folder: in a packed one, or in that of each workspace of an organization.
    pub(crate) fn of(path: &str) -> Option<Self> {
        let name = names::split(path).1;
        let is_date = |date: &[u8]| date.iter().zip("0000-00-00".bytes()).all(|(a, b)| *a == b || a.is_ascii_digit());
        match name {
            _ if path.split('/').any(|part| part == UPLOADS) => None,
            "users.json" | "org_users.json" => Some(Self::Users),
            "channels.json" => Some(Self::PublicChannels),
            "groups.json" => Some(Self::PrivateChannels),
            "mpims.json" => Some(Self::GroupChats),
            "dms.json" => Some(Self::PrivateChats),
            _ => (name.ends_with(".json") && name.as_bytes().get(..10).is_some_and(is_date)).then_some(Self::Day),
        }
    }
}

/// A file is one list.
pub(crate) fn enters(path: &[String], bracket: u8) -> bool {
    path.len() == 1 && bracket == b'['
}

#[derive(Debug, Default)]
pub(crate) struct SlackExport {
    channel_names: HashMap<String, String>,
    /// The ids of conversations by the paths of their folders.
    folders: HashMap<String, String>,
    /// The paths of files by their ids.
    uploads: HashMap<String, String>,
}

impl SlackExport {
    pub(crate) fn new<'a>(paths: impl Iterator<Item = &'a str>) -> Self {
        let upload = |path: &str| {
            let (above, id) = names::split(names::split(path).0);
            (names::split(above).1 == UPLOADS).then(|| (id.to_owned(), path.to_owned()))
        };
        Self { uploads: paths.filter_map(upload).collect(), ..Self::default() }
    }

    /// The id of the conversation that has this file of a day.
    pub(crate) fn conversation_of(&self, path: &str) -> Option<&str> {
        self.folders.get(&names::split(path).0.to_lowercase()).map(String::as_str)
    }

    /// Adds a record of the file at `path`.
    pub(crate) fn add(&mut self, kind: SlackFile, path: &str, record: &Value, draft: &mut Draft) {
        let added = match kind {
            SlackFile::Users => add_user(record, draft),
            SlackFile::Day => self.conversation_of(path).and_then(|chat| self.add_message(chat, record, draft)),
            list => self.add_conversation(list, names::split(path).0, record, draft),
        };
        if added.is_none() {
            draft.omit(Omitted::UnreadableRecord, path);
        }
    }

    fn add_conversation(&mut self, list: SlackFile, folder: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["id"].filled()?;
        let name = record["name"].filled().unwrap_or(id);
        let members: Vec<&str> = record["members"].list().iter().filter_map(LooseValue::filled).collect();
        match (list, &members[..]) {
            (SlackFile::PrivateChats, [one]) => draft.add_private_chat(id, [*one, *one]),
            (SlackFile::PrivateChats, [one, other]) => draft.add_private_chat(id, [*one, *other]),
            _ => self.add_group(list, record, &members, draft),
        }
        for own_folder in [name, id] {
            self.folders.insert(names::normalize(&format!("{folder}/{own_folder}")).to_lowercase(), id.to_owned());
        }
        self.channel_names.insert(id.to_owned(), name.to_owned());
        for pin in record["pins"].list().iter().filter_map(|pin| pin["id"].filled()) {
            draft.add_change(id, pin, 0, DraftChange::Pin);
        }
        Some(())
    }

    fn add_group(&self, list: SlackFile, record: &Value, members: &[&str], draft: &mut Draft) {
        let id = record["id"].text();
        let creator = record["creator"].text();
        let role =
            |user: &str| if user == creator && draft.people.is_active(user) { Role::Owner } else { Role::Member };
        let members: BTreeMap<String, Role> = members.iter().map(|user| ((*user).to_owned(), role(user))).collect();
        let is_public = list == SlackFile::PublicChannels && !record["is_private"].is_true();
        let mut name = record["name"].filled().unwrap_or(id).to_owned();
        let mut announcement = DraftContent::default();
        if matches!(list, SlackFile::GroupChats | SlackFile::PrivateChats) && !members.is_empty() {
            name = draft.people.names(members.keys());
        } else {
            for field in ["purpose", "topic"] {
                announcement.add_line(&self.content(record[field]["value"].text(), draft).text);
            }
        }
        let line = GroupLine {
            id: id.to_owned(),
            name,
            kind: if is_public { GroupKind::Public } else { GroupKind::Work },
            created: time_ms(&record["created"]).map(LineTime),
            created_by: Some(creator.to_owned()),
            announcement: announcement.text,
            findable: is_public,
            dissolved: record["is_archived"].is_true(),
            ..GroupLine::default()
        };
        draft.add_group(id, line, members);
    }

    fn content(&self, text: &str, draft: &Draft) -> DraftContent {
        mrkdwn::convert(text, &draft.people, &self.channel_names)
    }

    fn add_message(&self, chat: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["ts"].id()?;
        let sent_ms = time_ms(&record["ts"])?;
        let subtype = record["subtype"].text();
        if matches!(subtype, "message_changed" | "message_deleted") {
            return self.add_change(chat, record, sent_ms, draft);
        }
        if !WRITTEN.contains(&subtype) {
            draft.omit(Omitted::SystemMessage, subtype);
            return Some(());
        }
        let from = author(record, draft)?;
        let shared = [&record["file"]].into_iter().filter(|_| subtype == "file_share");
        let mut message = DraftMessage {
            from,
            time_ms: sent_ms,
            content: DraftContent { is_action: subtype == "me_message", ..self.content(&whole_text(record), draft) },
            edited_ms: time_ms(&record["edited"]["ts"]),
            thread: record["thread_ts"].id().filter(|root| *root != id),
            pinned: !record["pinned_to"].list().is_empty(),
            reactions: reactions(chat, record, draft),
            id,
            ..DraftMessage::default()
        };
        for file in record["files"].list().iter().chain(shared) {
            match file["external_url"].filled() {
                Some(address) => message.content.add_line(&markup::link(file["name"].text(), address)),
                None => message.files.extend(self.file(file)),
            }
        }
        draft.add_message(chat, message);
        Some(())
    }

    /// Workspaces that keep edits and deletions have a record for each.
    fn add_change(&self, chat: &str, record: &Value, time_ms: u64, draft: &mut Draft) -> Option<()> {
        let ids = [&record["original_ts"], &record["deleted_ts"], &record["message"]["ts"], &record["original"]["ts"]];
        let message = ids.into_iter().find_map(LooseValue::id)?;
        let change = if record["subtype"] == "message_deleted" {
            DraftChange::Delete
        } else {
            let edited = if record["message"].is_object() { &record["message"] } else { record };
            DraftChange::Edit { by: None, content: self.content(&whole_text(edited), draft) }
        };
        draft.add_change(chat, &message, time_ms, change);
        Some(())
    }

    fn file(&self, file: &Value) -> Option<DraftFile> {
        let id = file["id"].filled()?;
        // Canvases and lists are documents within Slack. Deleted files, and those beyond the limit of the free plan,
        // have no address.
        let has_content = !matches!(file["mode"].text(), "quip" | "canvas" | "list" | "external");
        let address = file["url_private"].filled().or_else(|| file["url_private_download"].filled());
        Some(DraftFile {
            id: id.to_owned(),
            name: file["name"].filled().or_else(|| file["title"].filled()).unwrap_or(id).to_owned(),
            media_type: file["mimetype"].text().to_owned(),
            width: file["original_w"].pixels(),
            height: file["original_h"].pixels(),
            paths: self.uploads.get(id).cloned().into_iter().collect(),
            url: address.filter(|_| has_content).map(str::to_owned),
        })
    }
}

fn add_user(record: &Value, draft: &mut Draft) -> Option<()> {
    let profile = &record["profile"];
    let names = [&profile["real_name"], &record["real_name"], &profile["display_name"], &record["name"]];
    let line = UserLine {
        id: record["id"].filled()?.to_owned(),
        name: names.into_iter().find_map(LooseValue::filled).unwrap_or_default().to_owned(),
        email: profile["email"].text().to_owned(),
        fields: profile["title"].filled().map(|title| ("title".to_owned(), title.to_owned())).into_iter().collect(),
        deactivated: record["deleted"].is_true() || record["is_bot"].is_true(),
        ..UserLine::default()
    };
    if !line.deactivated && (record["is_restricted"].is_true() || record["is_ultra_restricted"].is_true()) {
        draft.omit(Omitted::Guest, &line.name);
    }
    draft.people.add(line, record["name"].text());
    Some(())
}

/// Users of other organizations and integrations are not in the list of users.
fn author(record: &Value, draft: &mut Draft) -> Option<String> {
    if let Some(user) = record["user"].filled().or_else(|| record["comment"]["user"].filled()) {
        draft.add_unlisted_user(user, record["user_profile"]["real_name"].text());
        return Some(user.to_owned());
    }
    let id = record["bot_id"].filled().or_else(|| record["username"].filled())?;
    let name = record["bot_profile"]["name"].filled().or_else(|| record["username"].filled()).unwrap_or("Bot");
    let line = UserLine { id: format!("bot-{id}"), name: name.to_owned(), deactivated: true, ..UserLine::default() };
    let id = line.id.clone();
    draft.people.add(line, &id.to_lowercase());
    Some(id)
}

/// The text with the cards of bots and the messages that were shared, but without the previews of links.
fn whole_text(record: &Value) -> String {
    let mut whole = DraftContent::of(record["text"].text());
    if whole.text.trim().is_empty() {
        texts_below(&record["blocks"]).into_iter().for_each(|text| whole.add_line(text));
    }
    for card in record["attachments"].list() {
        if card["is_share"].is_true() {
            whole.add_line(&markup::quote(&format!("{}: {}", card["author_name"].text(), card["text"].text())));
        } else if card["from_url"].is_null() && card["original_url"].is_null() {
            let fields = card["fields"].list().iter().flat_map(|field| [&field["title"], &field["value"]]);
            let parts =
                [&card["pretext"], &card["title"], &card["title_link"], &card["text"]].into_iter().chain(fields);
            let mut texts: Vec<&str> =
                parts.filter_map(LooseValue::filled).chain(texts_below(&card["blocks"])).collect();
            if texts.is_empty() {
                texts.push(card["fallback"].text());
            }
            texts.into_iter().for_each(|text| whole.add_line(text));
        }
    }
    whole.text
}

fn reactions(chat: &str, record: &Value, draft: &mut Draft) -> Vec<DraftReaction> {
    let mut all = Vec::new();
    for listed in record["reactions"].list() {
        let users = listed["users"].list();
        for user in users.iter().filter_map(LooseValue::filled) {
            all.push(DraftReaction { reaction: emoji::reaction(listed["name"].text(), draft), user: user.to_owned() });
        }
        let unnamed = listed["count"].number().unwrap_or(0).saturating_sub(users.len() as u64);
        draft.omissions.add(Omitted::AnonymousReaction, &draft.chat_name(chat), unnamed);
    }
    all
}

/// Seconds, as a number or a text, with or without a fraction.
fn time_ms(value: &Value) -> Option<u64> {
    let text = value.id()?;
    let (seconds, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let ms: u64 = format!("{fraction:0<3.3}").parse().ok()?;
    seconds.parse::<u64>().ok()?.checked_mul(1_000)?.checked_add(ms).filter(|ms| *ms > 0)
}
