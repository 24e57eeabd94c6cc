//! Users, rooms and events of Matrix, as the admin API of Synapse gives them.
//!
//! That API filters nothing: it also has the messages of erased users, and edits by others than the author.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::mem::take;

use chat::group::{GroupKind, JoinMode, Role, Visibility};
use node_interchange::{GroupLine, LineTime, UserLine};
use reqwest::Url;
use serde_json::Value;

use super::draft::{Draft, DraftChange, DraftContent, DraftFile, DraftMessage, DraftReaction, rights};
use super::json::LooseValue;
use super::markup;
use super::matrix_pair::MatrixPair;
use super::omissions::Omitted;

/// The power level of moderators.
const ADMIN_LEVEL: i64 = 50;
const POLL: &str = "org.matrix.msc3381.poll.start";
const POLL_TEXT: &str = "org.matrix.msc1767.text";
const CONTENT_FIELDS: &str = "msgtype body format formatted_body m.relates_to{rel_type event_id is_falling_back \
    m.in_reply_to{event_id}} m.mentions{user_ids room} url filename info{mimetype w h size duration thumbnail_* \
    xyz.amorgan.blurhash} geo_uri org.matrix.msc3381.poll.start{*} org.matrix.msc1767.text";

#[derive(Debug)]
pub(crate) struct MatrixServer {
    /// The address below which each file has its server's name and its id.
    media: Url,
    erased: HashSet<String>,
}

#[derive(Debug)]
pub(crate) struct MatrixRoom {
    id: String,
    name: String,
    /// The names of its present and former members.
    names: HashMap<String, String>,
    /// At this point of the timeline, the room hides its messages from those who join later.
    is_hiding: bool,
    /// All messages that it has hidden so far are older than this. 0 without any.
    hidden_until_ms: u64,
    /// That time at the last join of each member.
    missed_until_ms: HashMap<String, u64>,
    /// The end of the timeline at the last join of each member.
    joined_ms: HashMap<String, u64>,
    /// Set for a room that looks like a private chat.
    pair: Option<MatrixPair>,
}

/// An address of the homeserver. Each part of the path is escaped.
pub(crate) fn address(base: &Url, parts: &[&str]) -> Url {
    let mut url = base.clone();
    if let Ok(mut path) = url.path_segments_mut() {
        path.pop_if_empty().extend(parts);
    }
    url
}

impl MatrixServer {
    /// `versions` is the answer of `/_matrix/client/versions`. Since version 1.11 files need the token.
    pub(crate) fn new(homeserver: &Url, versions: &Value) -> Self {
        let media = match versions["versions"].list().iter().any(|version| version == "v1.11") {
            true => address(homeserver, &["_matrix", "client", "v1", "media", "download"]),
            false => address(homeserver, &["_matrix", "media", "v3", "download"]),
        };
        Self { media, erased: HashSet::new() }
    }

    /// Adds an account of the homeserver.
    pub(crate) fn add_user(&mut self, account: &Value, draft: &mut Draft) {
        let id = account["name"].text();
        // Older versions have 0 and 1.
        let has = |flag: &str| account[flag].is_true() || account[flag] == 1;
        if has("erased") {
            self.erased.insert(id.to_owned());
        }
        let mail = account["threepids"].list().iter().find(|contact| contact["medium"] == "email");
        let is_program = !account["user_type"].is_null() || !account["appservice_id"].is_null();
        let line = UserLine {
            id: id.to_owned(),
            name: account["displayname"].text().to_owned(),
            email: mail.map_or("", |mail| mail["address"].text()).to_owned(),
            deactivated: is_program || ["deactivated", "locked", "suspended", "shadow_banned"].into_iter().any(has),
            ..UserLine::default()
        };
        if has("admin") {
            draft.lose_admin(&line);
        }
        if account["avatar_url"].is_string() {
            draft.omit(Omitted::LostPart, "user.avatar_url");
        }
        draft.people.add(line, id.trim_start_matches('@').split(':').next().unwrap_or_default());
        if has("is_guest") {
            draft.people.limit(id);
        }
    }

    /// Adds a room by its state events. Returns none for a space, which has rooms instead of messages.
    /// It `is_listed` if the directory of the server has it. Its events and [`MatrixRoom::finish`] must follow.
    pub(crate) fn add_room(&self, id: &str, is_listed: bool, state: &[Value], draft: &mut Draft) -> Option<MatrixRoom> {
        let members = member_events(state);
        let named =
            |event: &&Value| (event["state_key"].text().to_owned(), event["content"]["displayname"].text().to_owned());
        let alias = setting(state, "m.room.canonical_alias")["alias"].filled();
        let name = setting(state, "m.room.name")["name"].filled().or(alias);
        let mut room = MatrixRoom {
            id: id.to_owned(),
            name: name.unwrap_or_default().to_owned(),
            names: members.iter().map(named).collect(),
            is_hiding: false,
            hidden_until_ms: 0,
            missed_until_ms: HashMap::new(),
            joined_ms: HashMap::new(),
            pair: None,
        };
        if setting(state, "m.room.create")["type"] == "m.space" {
            draft.omit(Omitted::UnsupportedChat, &format!("{} (space)", room.name));
            return None;
        }
        match members[..] {
            // The mark of a direct chat is only in the data of the accounts, and clients often lose it.
            [one, other] if name.is_none() && !is_public(state) => {
                let users = [one, other].map(|event| event["state_key"].text());
                users.into_iter().for_each(|user| room.add_remote_user(user, draft));
                draft.add_private_chat(id, users);
                room.pair = Some(MatrixPair::new(users, state));
            }
            _ => add_group(&room, is_listed, state, draft),
        }
        room.name = draft.chat_name(id);
        for pin in setting(state, "m.room.pinned_events")["pinned"].list().iter().filter_map(LooseValue::filled) {
            draft.add_change(id, pin, 0, DraftChange::Pin);
        }
        Some(room)
    }

    pub(crate) fn add_event(&self, room: &mut MatrixRoom, event: &Value, draft: &mut Draft) {
        let kind = event["type"].text();
        let unsigned = &event["unsigned"];
        let is_removed =
            unsigned["redacted_because"].is_object() || unsigned["io.element.synapse.soft_failed"].is_true();
        let is_written = matches!(kind, "m.room.message" | "m.sticker" | POLL);
        match kind {
            // The server has already removed the content of what a redaction names.
            "m.room.redaction" => {}
            _ if event["state_key"].is_string() => {
                room.follow_history(event, draft);
                draft.omit(Omitted::SystemMessage, kind);
            }
            _ if is_removed && is_written => draft.omit(Omitted::DeletedMessage, &room.name),
            _ if is_removed => {}
            _ if self.erased.contains(event["sender"].text()) => draft.omit(Omitted::ErasedAuthor, &room.name),
            "m.room.encrypted" => draft.omit(Omitted::EncryptedMessage, &room.name),
            _ if is_written || kind == "m.reaction" => {
                if self.add_written(room, event, draft).is_none() {
                    draft.omit(Omitted::UnreadableRecord, &room.name);
                }
                if is_written && let Some(pair) = &mut room.pair {
                    pair.add_message();
                }
                if is_written && room.is_hiding {
                    room.hidden_until_ms = draft.audience(&room.id).end_ms;
                }
            }
            _ => draft.omit(Omitted::UnsupportedMessage, &format!("{kind} in {}", room.name)),
        }
    }

    fn add_written(&self, room: &MatrixRoom, event: &Value, draft: &mut Draft) -> Option<()> {
        let from = event["sender"].filled()?.to_owned();
        let time_ms = event["origin_server_ts"].number()?;
        let fields = &event["content"];
        let relation = &fields["m.relates_to"];
        room.add_remote_user(&from, draft);
        let change = match relation["rel_type"].text() {
            "m.annotation" => DraftChange::React(DraftReaction { reaction: reaction(relation, draft)?, user: from }),
            "m.replace" => {
                let edited = fields.get("m.new_content")?;
                DraftChange::Edit { by: Some(from), content: content(edited, draft) }
            }
            kind => {
                let is_in_thread = kind == "m.thread";
                // In a thread, this names the last message for clients without threads.
                let is_reply = !(is_in_thread && relation["is_falling_back"].is_true());
                if event["type"] == POLL {
                    draft.omit(Omitted::Simplified, &format!("polls in {}", room.name));
                }
                let message = DraftMessage {
                    id: event["event_id"].id()?,
                    from,
                    time_ms,
                    content: content(fields, draft),
                    files: self.file(fields).into_iter().collect(),
                    thread: relation["event_id"].id().filter(|_| is_in_thread),
                    reply_to: relation["m.in_reply_to"]["event_id"].id().filter(|_| is_reply),
                    ..DraftMessage::default()
                };
                draft.add_message(&room.id, message);
                return Some(());
            }
        };
        draft.add_change(&room.id, relation["event_id"].filled()?, time_ms, change);
        Some(())
    }

    /// Every file is asked of the homeserver, also one of another server.
    fn file(&self, fields: &Value) -> Option<DraftFile> {
        let uri = fields["url"].filled().filter(|_| has_file(fields))?;
        let is_part = |part: &str| part.starts_with(|c: char| c.is_ascii_alphanumeric() || "[-_".contains(c));
        let parts = uri.strip_prefix("mxc://").and_then(|rest| rest.split_once('/'));
        let parts = parts.filter(|(server, id)| is_part(server) && is_part(id));
        let info = &fields["info"];
        Some(DraftFile {
            id: uri.to_owned(),
            name: fields["filename"].filled().or_else(|| fields["body"].filled()).unwrap_or("file").to_owned(),
            media_type: info["mimetype"].text().to_owned(),
            width: info["w"].pixels(),
            height: info["h"].pixels(),
            paths: Vec::new(),
            url: parts.map(|(server, id)| address(&self.media, &[server, id]).to_string()),
        })
    }
}

impl MatrixRoom {
    /// Takes from a state event of the timeline who could read the messages so far.
    fn follow_history(&mut self, event: &Value, draft: &mut Draft) {
        let end_ms = draft.audience(&self.id).end_ms;
        let user = event["state_key"].text();
        let before = &event["unsigned"]["prev_content"];
        // A new name or picture is also an event with the membership `join`.
        let joins = event["type"] == "m.room.member"
            && event["content"]["membership"] == "join"
            && before["membership"] != "join";
        self.pair.iter_mut().for_each(|pair| pair.add_state_event(event));
        if joins {
            self.joined_ms.insert(user.to_owned(), end_ms);
            self.missed_until_ms.insert(user.to_owned(), self.hidden_until_ms);
        }
        if event["type"] == "m.room.history_visibility" && user.is_empty() {
            // A timeline whose beginning was purged may lack the event that began the hiding.
            if hides_history(before) && !self.is_hiding {
                self.hidden_until_ms = end_ms;
                self.missed_until_ms.clear();
            }
            self.is_hiding = hides_history(&event["content"]);
        }
    }

    /// Ends the timeline. A room that has opened its history still hides the messages from before that, so its members
    /// read only behind the last one that they have missed.
    pub(crate) fn finish(mut self, draft: &mut Draft) {
        if let Some(state) = self.pair.take().and_then(MatrixPair::state_if_unequal) {
            let name = take(&mut self.name);
            add_group(&self, false, &state, draft);
            draft.omit(
                Omitted::ChangedRight,
                &format!("{name}: becomes a group, because one of the two cannot read all"),
            );
            self.name = name;
        }
        let Some(group) = draft.group_mut(&self.id) else { return };
        group.reads_from_ms.extend(self.joined_ms);
        if group.line.history.is_some() {
            return;
        }
        for (user, time_ms) in &mut group.reads_from_ms {
            *time_ms = self.missed_until_ms.get(user).copied().unwrap_or(self.hidden_until_ms.min(*time_ms));
        }
        if self.hidden_until_ms > 0 {
            group.line.history = Some(Visibility::SinceJoin);
            draft.omit(Omitted::EarlierHistory, &self.name);
        }
    }

    /// A guest, or a user of another homeserver, gets a deactivated and limited account. No local name has the `~` of its id.
    fn add_remote_user(&self, id: &str, draft: &mut Draft) {
        if draft.people.get(id).is_none() {
            let name = self.names.get(id).map(String::as_str).filter(|name| !name.is_empty()).unwrap_or(id);
            let line = UserLine { id: id.to_owned(), name: name.to_owned(), deactivated: true, ..UserLine::default() };
            draft.people.add(line, &id.trim_start_matches('@').replacen(':', "~", 1));
            draft.people.limit(id);
            draft.omit(Omitted::UnlistedUser, id);
        }
    }
}

fn member_events(state: &[Value]) -> Vec<&Value> {
    state.iter().filter(|event| event["type"] == "m.room.member").collect()
}

fn state_event<'a>(state: &'a [Value], kind: &str) -> &'a Value {
    static ABSENT: Value = Value::Null;
    state.iter().find(|event| event["type"] == kind && event["state_key"] == "").unwrap_or(&ABSENT)
}

fn setting<'a>(state: &'a [Value], kind: &str) -> &'a Value {
    &state_event(state, kind)["content"]
}

/// Old rooms may have a level in quotes.
fn power(level: &Value) -> Option<i64> {
    level.id()?.trim().parse().ok()
}

fn hides_history(setting: &Value) -> bool {
    matches!(setting["history_visibility"].text(), "joined" | "invited")
}

fn is_public(state: &[Value]) -> bool {
    setting(state, "m.room.join_rules")["join_rule"] == "public"
}

/// Only accounts of the homeserver become members.
fn add_group(room: &MatrixRoom, is_listed: bool, state: &[Value], draft: &mut Draft) {
    let members = member_events(state);
    let create = state_event(state, "m.room.create");
    let levels = setting(state, "m.room.power_levels");
    let with = |membership: &str| -> Vec<String> {
        let users = members.iter().filter(|event| event["content"]["membership"] == membership);
        users.map(|event| event["state_key"].text().to_owned()).filter(|user| draft.people.is_active(user)).collect()
    };
    // Since room version 12 the creator has no level, because it is above all.
    let is_above_all = levels.is_null() || create["content"]["room_version"].number() >= Some(12);
    let level = |user: &str| match power(&levels["users"][user]) {
        None if is_above_all && create["sender"] == user => i64::MAX,
        own => own.or(power(&levels["users_default"])).unwrap_or(0),
    };
    let role = |user: &str| match level(user) {
        ADMIN_LEVEL.. if create["sender"] == user => Role::Owner,
        ADMIN_LEVEL.. => Role::Admin,
        _ => Role::Member,
    };
    let joined: BTreeMap<String, Role> = with("join").into_iter().map(|user| (user.clone(), role(&user))).collect();
    let banned_users = with("ban");
    let to_write = power(&levels["events"]["m.room.message"]).or(power(&levels["events_default"])).unwrap_or(0);
    let kind = match to_write {
        ADMIN_LEVEL.. => GroupKind::Channel,
        _ if is_public(state) => GroupKind::Public,
        _ => GroupKind::Work,
    };
    let visibility = setting(state, "m.room.history_visibility");
    let mut line = GroupLine {
        id: room.id.clone(),
        name: room.name.clone(),
        kind,
        created: create["origin_server_ts"].number().map(LineTime),
        created_by: create["sender"].id(),
        announcement: markup::escape(setting(state, "m.room.topic")["topic"].text()).into_owned(),
        findable: is_public(state) && is_listed,
        // A room that was upgraded goes on as another one.
        dissolved: setting(state, "m.room.tombstone")["replacement_room"].is_string(),
        join: (kind == GroupKind::Channel && !is_public(state)).then_some(JoinMode::Invite),
        history: hides_history(visibility).then_some(Visibility::SinceJoin),
        ..GroupLine::default()
    };
    let usual = power(&levels["users_default"]).unwrap_or(0);
    if usual < power(&levels["invite"]).unwrap_or(0) {
        rights(&mut line).invite = Role::Admin;
    }
    let only_admins_write = usual < to_write;
    if only_admins_write {
        rights(&mut line).send = Role::Admin;
    }
    let is_muted = |user: &&String| level(user) < to_write && !(only_admins_write && role(user) == Role::Member);
    let muted_users = joined.keys().filter(is_muted).cloned().collect();
    let all_joined = members.iter().filter(|event| event["content"]["membership"] == "join").count();
    draft.audience(&room.id).at_source = match setting(state, "m.room.join_rules")["join_rule"].text() {
        _ if visibility["history_visibility"] == "world_readable" => Some("everybody, also without an account"),
        "public" if !is_listed => Some("every user who knows its address"),
        "restricted" | "knock_restricted" => Some("its members, and those of its space"),
        _ if all_joined > joined.len() => Some("its members, also those of other servers and bots"),
        _ => None,
    };
    draft.add_group(&room.id, line, joined);
    let name = draft.chat_name(&room.id);
    for event in members.iter().filter(|event| event["content"]["membership"] == "invite") {
        draft.omit(Omitted::ChangedRight, &format!("{name}: {} is not invited", event["state_key"].text()));
    }
    if let Some(group) = draft.group_mut(&room.id) {
        group.banned = banned_users;
        group.muted = muted_users;
        // This holds unless the timeline shows when the member joined.
        for event in members {
            let time_ms = event["origin_server_ts"].number().unwrap_or(u64::MAX);
            group.reads_from_ms.insert(event["state_key"].text().to_owned(), time_ms);
        }
    }
}

/// Some clients react with a picture, whose address is the key.
fn reaction(relation: &Value, draft: &mut Draft) -> Option<String> {
    let key = relation["key"].filled()?;
    if !key.starts_with("mxc://") {
        return Some(key.to_owned());
    }
    draft.omit(Omitted::CustomEmoji, key);
    Some(":custom:".to_owned())
}

/// A sticker has no `msgtype`.
fn has_file(fields: &Value) -> bool {
    fields["url"].is_string() && matches!(fields["msgtype"].text(), "m.image" | "m.file" | "m.audio" | "m.video" | "")
}

/// Clients write the Markdown that the user typed into `body`, so the HTML beside it is not needed. A text without
/// HTML is plain.
fn content(fields: &Value, draft: &mut Draft) -> DraftContent {
    draft.lose_other_fields("content", fields, CONTENT_FIELDS);
    let mut body = fields["body"].text();
    if fields["m.relates_to"]["m.in_reply_to"].is_object() && (body.starts_with("> <") || body.starts_with("> * <")) {
        // Older clients quote the message that is answered.
        body = body.split_once("\n\n").map_or(body, |(_, answer)| answer);
    }
    // Without a name of its own, a file has its name as the body.
    let is_file_name = has_file(fields) && fields["filename"].filled().is_none_or(|name| name == body);
    let mentions = fields["m.mentions"]["user_ids"].list().iter().map(LooseValue::text);
    let mut content = DraftContent {
        text: if is_file_name { "" } else { body }.to_owned(),
        mentions: mentions.filter(|user| draft.people.get(user).is_some()).map(str::to_owned).collect(),
        mentions_all: fields["m.mentions"]["room"].is_true(),
        is_action: fields["msgtype"] == "m.emote",
        location: location(fields["geo_uri"].text()),
    };
    if let Some(question) = fields[POLL]["question"][POLL_TEXT].filled() {
        question.clone_into(&mut content.text);
        for answer in fields[POLL]["answers"].list() {
            content.add_line(&format!("- {}", answer[POLL_TEXT].text()));
        }
    }
    match fields["formatted_body"].filled() {
        None if content.location.is_none() => content.text = markup::escape(&content.text).into_owned(),
        None => {}
        Some(html) => {
            // Bots have their links only in the HTML.
            let own = html.rsplit("</mx-reply>").next().unwrap_or_default();
            let addresses =
                own.split("href=\"").skip(1).filter_map(|rest| Some(rest.split_once('"')?.0.replace("&amp;", "&")));
            for address in
                addresses.filter(|address| !address.starts_with("https://matrix.to/") && !body.contains(address))
            {
                content.add_line(&address);
            }
        }
    }
    content
}

/// Reads `geo:52.5,13.4;u=35`.
fn location(uri: &str) -> Option<[f64; 2]> {
    let numbers = uri.strip_prefix("geo:")?.split([',', ';']);
    let mut numbers = numbers.map(|number| number.parse::<f64>().ok().filter(|number| number.is_finite()));
    Some([numbers.next()??, numbers.next()??])
}
