//! Slack's export: lists of users and conversations, and a folder for each conversation with a file for each day.

use std::collections::{BTreeMap, HashMap};

use chat::group::{GroupKind, PINS_ATTRIBUTE, Role};
use node_interchange::{GroupLine, LineTime, UserLine};
use serde_json::Value;

use super::draft::{Draft, DraftChange, DraftContent, DraftFile, DraftMessage, DraftReaction, rights};
use super::json::LooseValue;
use super::mrkdwn::SlackText;
use super::omissions::Omitted;
use super::{markup, names};

/// Tools that download the files into an export put them there, each in a folder with its id.
pub(crate) const UPLOADS: &str = "__uploads";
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
const MESSAGE_FIELDS: &str = "type ts user text blocks{*} thread_ts subtype client_msg_id team user_team source_team \
    user_profile{*} reactions{name users count} edited{user ts} files{*} file{*} x_files attachments{*} pinned_to \
    pinned_info{channel pinned_by pinned_ts} parent_user_id reply_count reply_users reply_users_count replies{user \
    ts} latest_reply last_read subscribed root{*} upload display_as_bot username bot_id bot_profile{*} bot_link \
    app_id comment{id created timestamp user comment is_intro} is_intro hidden channel mrkdwn";
const CHANNEL_FIELDS: &str = "id name name_normalized created creator members purpose{value creator last_set} \
    topic{value creator last_set} pins{id type created user owner} is_archived is_private is_general is_channel \
    is_group is_im is_mpim is_member is_open num_members last_read user context_team_id";
const USER_FIELDS: &str = "id team_id name real_name profile{*} deleted color updated is_bot is_app_user is_admin \
    is_owner is_primary_owner is_restricted is_ultra_restricted is_stranger is_email_confirmed tz_label tz_offset";
const PROFILE_FIELDS: &str = "real_name real_name_normalized display_name_normalized first_name last_name email title \
    team avatar_hash is_custom_image image_24 image_32 image_48 image_72 image_192 image_512 image_1024 bot_id api_app_id";
const FILE_FIELDS: &str = "id created timestamp updated name title mimetype filetype pretty_type user user_team \
    editable size mode subtype is_external external_* is_public public_url_shared display_as_bot username \
    url_private* thumb_* original_* permalink* edit_link preview* lines* has_rich_preview file_access \
    media_display_type image_exif_rotation channels groups ims shares{*} converted_pdf mp4* hls* aac duration_ms \
    audio_wave_samples";
/// Only the export of an organization with several workspaces has this list.
const ORGANIZATION_USERS: &str = "org_users.json";
const SLACKBOT: &str = "USLACKBOT";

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
            "users.json" | ORGANIZATION_USERS => Some(Self::Users),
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
    has_workspaces: bool,
    /// The users of the list that is being read, by their organizations.
    organizations: BTreeMap<String, SlackOrganization>,
}

#[derive(Debug, Default)]
struct SlackOrganization {
    has_primary_owner: bool,
    users: Vec<String>,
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
            SlackFile::Users => self.add_user(path, record, draft),
            SlackFile::Day => self.conversation_of(path).and_then(|chat| self.add_message(chat, record, draft)),
            list => self.add_conversation(list, names::split(path).0, record, draft),
        };
        if draft.people.get(SLACKBOT).is_some_and(|line| line.name == SLACKBOT) {
            draft.people.rename(SLACKBOT, "Slackbot");
        }
        if added.is_none() {
            draft.omit(Omitted::UnreadableRecord, path);
        }
    }

    fn add_user(&mut self, path: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["id"].filled()?;
        let organization = record["enterprise_user"]["enterprise_id"].filled().or_else(|| record["team_id"].filled());
        if names::split(path).1 == ORGANIZATION_USERS {
            self.has_workspaces = true;
        } else if let Some(organization) = organization.filter(|_| draft.people.get(id).is_none()) {
            let organization = self.organizations.entry(organization.to_owned()).or_default();
            organization.has_primary_owner |= record["is_primary_owner"].is_true();
            organization.users.push(id.to_owned());
        }
        add_account(id, record, draft);
        Some(())
    }

    /// A list of users may have those of other organizations, who only share some channels. It does not name its own.
    pub(crate) fn finish_file(&mut self, draft: &mut Draft) {
        let mut organizations: Vec<_> = std::mem::take(&mut self.organizations).into_values().collect();
        organizations.sort_by_key(|organization| (organization.has_primary_owner, organization.users.len()));
        organizations.pop();
        organizations.iter().flat_map(|other| &other.users).for_each(|user| draft.people.limit(user));
    }

    fn add_conversation(&mut self, list: SlackFile, folder: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["id"].filled()?;
        let name = record["name"].filled().unwrap_or(id);
        let members: Vec<&str> = record["members"].list().iter().filter_map(LooseValue::filled).collect();
        draft.lose_other_fields("channel", record, CHANNEL_FIELDS);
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
        let is_chat = matches!(list, SlackFile::GroupChats | SlackFile::PrivateChats);
        let is_managed = !is_chat && draft.people.is_active(creator);
        let role = |user: &str| if user == creator && is_managed { Role::Owner } else { Role::Member };
        let members: BTreeMap<String, Role> = members.iter().map(|user| ((*user).to_owned(), role(user))).collect();
        let mut is_public = list == SlackFile::PublicChannels && !record["is_private"].is_true();
        // An app has no workspaces, and the users of one must not get into the channels of another.
        if is_public && self.has_workspaces {
            is_public = false;
            draft.audience(id).at_source = Some("every member of its workspace");
        }
        let mut name = record["name"].filled().unwrap_or(id).to_owned();
        let mut announcement = DraftContent::default();
        if is_chat && !members.is_empty() {
            name.clear();
        } else {
            for field in ["purpose", "topic"] {
                let text = record[field]["value"].text();
                announcement.append(SlackText::new(text, &self.channel_names, draft).convert(text));
            }
        }
        let line = GroupLine {
            id: id.to_owned(),
            name,
            kind: if is_public { GroupKind::Public } else { GroupKind::Work },
            created: time_ms(&record["created"]).map(LineTime),
            created_by: Some(creator.to_owned()),
            announcement: announcement.text,
            // In Slack, all who may write in a channel may pin there.
            attributes: BTreeMap::from([(PINS_ATTRIBUTE.to_owned(), "member".to_owned())]),
            findable: is_public,
            dissolved: record["is_archived"].is_true(),
            ..GroupLine::default()
        };
        // Slack empties the list when it archives a channel.
        draft.audience(id).is_unlisted = members.is_empty() && (line.dissolved || record["members"].is_null());
        draft.add_group(id, line, members);
    }

    fn content(&self, record: &Value, draft: &mut Draft) -> DraftContent {
        SlackText::new(record["text"].text(), &self.channel_names, draft).message(record)
    }

    fn add_message(&self, chat: &str, record: &Value, draft: &mut Draft) -> Option<()> {
        let id = record["ts"].id()?;
        let sent_ms = time_ms(&record["ts"])?;
        let subtype = record["subtype"].text();
        if matches!(subtype, "message_changed" | "message_deleted") {
            return self.add_change(chat, record, sent_ms, draft);
        }
        if !WRITTEN.contains(&subtype) {
            add_notice(chat, record, sent_ms, draft);
            return Some(());
        }
        let from = author(record, draft)?;
        draft.lose_other_fields("message", record, MESSAGE_FIELDS);
        let of_cards = record["attachments"]
            .list()
            .iter()
            .filter(|card| card["is_share"].is_true())
            .flat_map(|card| card["files"].list());
        let shared = [&record["file"]].into_iter().filter(|_| subtype == "file_share");
        let mut message = DraftMessage {
            from,
            time_ms: sent_ms,
            content: DraftContent { is_action: subtype == "me_message", ..self.content(record, draft) },
            edited_ms: time_ms(&record["edited"]["ts"]),
            thread: record["thread_ts"].id().filter(|root| *root != id),
            pinned: !record["pinned_to"].list().is_empty(),
            reactions: reactions(chat, record, draft),
            id,
            ..DraftMessage::default()
        };
        for file in record["files"].list().iter().chain(shared).chain(of_cards) {
            draft.lose_other_fields("file", file, FILE_FIELDS);
            match file["external_url"].filled() {
                Some(address) => message.content.add_line(&markup::link(file["name"].text(), address)),
                None if file["id"].filled().is_none() => draft.omit(Omitted::MissingFile, &draft.chat_name(chat)),
                None => message.files.extend(self.file(file)),
            }
        }
        // An integration can have another name in each message.
        let other_name = record["username"].filled().filter(|name| *name != draft.people.name(&message.from));
        if let Some(name) = other_name.filter(|_| subtype == "bot_message") {
            message.content.text = format!("{}\n{}", markup::bold(name), message.content.text);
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
            DraftChange::Edit { by: None, content: self.content(edited, draft) }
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

fn add_account(id: &str, record: &Value, draft: &mut Draft) {
    let profile = &record["profile"];
    let names = [&profile["real_name"], &record["real_name"], &profile["display_name"], &record["name"]];
    let line = UserLine {
        id: id.to_owned(),
        name: names.into_iter().find_map(LooseValue::filled).unwrap_or_default().to_owned(),
        email: profile["email"].text().to_owned(),
        fields: profile["title"].filled().map(|title| ("title".to_owned(), title.to_owned())).into_iter().collect(),
        deactivated: record["deleted"].is_true() || record["is_bot"].is_true(),
        ..UserLine::default()
    };
    if record["is_admin"].is_true() || record["is_owner"].is_true() {
        draft.lose_admin(&line);
        draft.admins.insert(id.to_owned());
    }
    draft.lose_other_fields("user", record, USER_FIELDS);
    draft.lose_other_fields("profile", profile, PROFILE_FIELDS);
    draft.people.add(line, record["name"].text());
    if ["is_restricted", "is_ultra_restricted", "is_stranger"].iter().any(|flag| record[*flag].is_true()) {
        draft.people.limit(id);
    }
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

/// Notices show who was in a channel.
fn add_notice(chat: &str, record: &Value, time_ms: u64, draft: &mut Draft) {
    let subtype = record["subtype"].text();
    match subtype.strip_prefix("channel_").or_else(|| subtype.strip_prefix("group_")) {
        Some(step @ ("join" | "leave")) => draft.saw(chat, record["user"].text(), time_ms, step == "join"),
        Some("archive") => record["members"].list().iter().for_each(|user| draft.saw(chat, user.text(), time_ms, true)),
        // The notice does not say who may write.
        Some("posting_permissions") => {
            if let Some(group) = draft.group_mut(chat) {
                rights(&mut group.line).send = Role::Admin;
                group.line.attributes.remove(PINS_ATTRIBUTE);
            }
            draft.omissions.add_once(Omitted::ChangedRight, &format!("{}: only admins write", draft.chat_name(chat)));
        }
        _ => {}
    }
    draft.omit(Omitted::SystemMessage, subtype);
    draft.lose_reactions(record["reactions"].list());
    draft.omissions.add(Omitted::LostPart, "file of a message that is left out", record["files"].list().len() as u64);
}

fn reactions(chat: &str, record: &Value, draft: &mut Draft) -> Vec<DraftReaction> {
    let mut all = Vec::new();
    for listed in record["reactions"].list() {
        let users = listed["users"].list();
        for user in users.iter().filter_map(LooseValue::filled) {
            all.push(DraftReaction { reaction: draft.reaction(listed["name"].text()), user: user.to_owned() });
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
