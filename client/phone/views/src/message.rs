//! A message as the app sees it, and what later events make of it.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::{Fields, compact, merged};

/// Stands for the id and for the name of an erased user.
pub(crate) const DELETED_USER: &str = "deleted-user";

/// Changes of a group and its members. They have a line of their own between the messages.
const GROUP_CHANGES: [&str; 13] = [
    "group_created",
    "joined",
    "left",
    "kicked",
    "banned",
    "unbanned",
    "muted",
    "unmuted",
    "role_changed",
    "nickname_changed",
    "group_changed",
    "findable_changed",
    "dissolved",
];

/// Returns whether the event removes or replaces the text of its target.
pub(crate) fn removes_text(event: &Value) -> bool {
    matches!(event.text("event"), "recalled" | "expired" | "edited")
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Message {
    pub(crate) id: String,
    pub(crate) conversation: String,
    pub(crate) seq: u64,
    pub(crate) from: String,
    time: u64,
    pub(crate) body: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    call: Option<Value>,
    edited: bool,
    pub(crate) recalled_by: Option<String>,
    pinned: bool,
    reactions: Vec<Reaction>,
    reply_to: Option<u64>,
    pub(crate) thread: Option<u64>,
    answers: Option<Answers>,
    pub(crate) mentions: Option<Value>,
    forwarded_from: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    only_to: Vec<String>,
    /// By the service's clock.
    pub(crate) expires_at: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    threadless: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    imported: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) not_stored: bool,
    /// It is deleted once it is read.
    #[serde(skip)]
    burns: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Reaction {
    reaction: String,
    count: usize,
    users: Vec<String>,
    mine: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Answers {
    count: u64,
    last_seq: u64,
    last_time: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_from: Option<String>,
}

/// Others choose the ids of their messages, so these must not be taken for the user's own.
pub(crate) fn message_id(frame: &Value, user: &str) -> String {
    let id = frame.text("client_msg_id");
    if frame["from"] == user { id.to_owned() } else { format!("{}/{id}", frame.text("from")) }
}

impl Message {
    /// Returns `None` unless the event is a message that has not expired.
    pub(crate) fn of(event: &Value, user: &str) -> Option<Self> {
        (event["event"] == "message" && !event["recalled"].flag("expired")).then(|| Self::read(event, user))
    }

    /// Like [`Self::of`], where threads are apart. An expired message stays as the way to its answers.
    pub(crate) fn with_answers(event: &Value, user: &str) -> Option<Self> {
        let mut message = if event.has("answers") { Self::read(event, user) } else { Self::of(event, user)? };
        message.threadless = event.has("only_to") || message.burns;
        message.answers = event.present("answers").map(|answers| Answers {
            count: answers.number("count"),
            last_seq: answers.number("last_seq"),
            last_time: answers.number("last_ms"),
            last_from: answers.owned("last_from"),
        });
        Some(message)
    }

    pub(crate) fn read(event: &Value, user: &str) -> Self {
        let recalled = event.present("recalled").filter(|recalled| !recalled.flag("expired"));
        Self {
            id: message_id(event, user),
            conversation: event.text("conversation").to_owned(),
            seq: event.number("seq"),
            from: event.text("from").to_owned(),
            time: event.number("time_ms"),
            body: event.present("body").cloned(),
            call: call_of(event),
            edited: event.number("edited_seq") > 0,
            recalled_by: recalled.and_then(|recalled| recalled.owned("by").or_else(|| event.owned("from"))),
            pinned: event.flag("pinned"),
            reactions: Vec::deserialize(&event["reactions"]).unwrap_or_default(),
            reply_to: event["reply_to"].as_u64(),
            thread: event["thread"].as_u64(),
            mentions: event.present("mentions").map(|given| merged(json!({"users": [], "all": false}), given.clone())),
            forwarded_from: event["forwarded"].owned("from"),
            only_to: event.texts("only_to"),
            expires_at: event["expires_ms"].as_u64().filter(|_| event.has("body")),
            imported: event.flag("imported"),
            burns: event.flag("burn"),
            ..Self::default()
        }
    }

    /// Returns `only_to` for a reply of `user`, if this message is restricted.
    pub(crate) fn reply_readers(&self, user: &str) -> Option<Vec<String>> {
        if self.only_to.is_empty() {
            return None;
        }
        let readers: Vec<String> = std::iter::once(&self.from)
            .chain(self.only_to.iter().filter(|reader| **reader != self.from))
            .filter(|reader| *reader != user && *reader != DELETED_USER)
            .cloned()
            .collect();
        Some(if readers.is_empty() { vec![user.to_owned()] } else { readers })
    }

    pub(crate) fn view(&self) -> Value {
        let body = self.body.as_ref().unwrap_or(&Value::Null);
        let derived =
            json!({"type": "message", "status": "sent", "text": text_of(body), "attachment": attachment_of(body)});
        merged(json!(self), derived)
    }

    /// Drops a text that burns: offline it could be read again and again.
    pub(crate) fn make_storable(&mut self) {
        self.not_stored |= self.burns && self.body.take().is_some();
    }

    /// Applies an event about this message, or an answer in its thread. Returns whether the message stays.
    pub(crate) fn apply(&mut self, event: &Value, user: &str) -> bool {
        match event.text("event") {
            "message" => self.count_answer(event),
            _ if self.recalled_by.is_some() => {}
            "expired" if self.answers.is_none() => return false,
            "recalled" | "expired" => self.empty(event.owned("by")),
            "edited" if event.has("body") && !self.not_stored => {
                self.body = Some(event["body"].clone());
                self.edited = true;
            }
            kind @ ("pinned" | "unpinned") => self.pinned = kind == "pinned",
            "call_changed" if self.call.is_some() => self.call = call_of(event),
            "reacted" => self.react(event.text("reaction"), event.text("by"), event.flag("on"), user),
            _ => {}
        }
        true
    }

    fn empty(&mut self, recalled_by: Option<String>) {
        let Self { id, conversation, seq, from, time, thread, answers, only_to, .. } = std::mem::take(self);
        *self = Self { id, conversation, seq, from, time, thread, answers, only_to, recalled_by, ..Self::default() };
    }

    fn count_answer(&mut self, answer: &Value) {
        let answers = self.answers.get_or_insert_default();
        if answer.number("seq") > answers.last_seq {
            answers.count += 1;
            answers.last_seq = answer.number("seq");
            answers.last_time = answer.number("time_ms");
            answers.last_from = answer.owned("from");
        }
    }

    fn react(&mut self, reaction: &str, by: &str, on: bool, user: &str) {
        if on && self.reactions.iter().all(|one| one.reaction != reaction) {
            self.reactions.push(Reaction { reaction: reaction.to_owned(), ..Reaction::default() });
        }
        let Some(one) = self.reactions.iter_mut().find(|one| one.reaction == reaction) else { return };
        let is_known = if by == user { one.mine } else { one.users.iter().any(|name| name == by) };
        // The service names only the first few users. One who takes a reaction back may be among the others.
        let is_news = if on { !is_known } else { is_known || one.count > one.users.len() };
        if !is_news {
            return;
        }
        one.users.retain(|name| name != by);
        one.users.extend(on.then(|| by.to_owned()));
        one.count = one.count.saturating_add_signed(if on { 1 } else { -1 });
        if by == user {
            one.mine = on;
        }
        self.reactions.retain(|one| one.count > 0);
    }

    /// The users whom it names, except the one who recalled it.
    pub(crate) fn people(&self) -> Vec<String> {
        let mut users = vec![self.from.clone()];
        users.extend(self.forwarded_from.clone());
        users.extend(self.only_to.clone());
        users.extend(self.answers.iter().filter_map(|answers| answers.last_from.clone()));
        users.extend(self.mentions.iter().flat_map(|mentions| mentions.texts("users")));
        users.extend(self.reactions.iter().flat_map(|one| one.users.clone()));
        users
    }

    /// Removes the text, the reactions and the id of an erased user. Returns whether it had any.
    pub(crate) fn erase(&mut self, user: &str) -> bool {
        if !self.people().iter().chain(&self.recalled_by).any(|name| name == user) {
            return false;
        }
        for one in self.reactions.clone().iter().filter(|one| one.users.iter().any(|name| name == user)) {
            self.react(&one.reaction, user, false, "");
        }
        if self.from == user {
            self.apply(&json!({"event": "recalled", "by": user}), "");
            self.id = format!("{DELETED_USER}{}", self.id.strip_prefix(user).unwrap_or(&self.id));
        }
        let last_from = self.answers.as_mut().and_then(|answers| answers.last_from.as_mut());
        let names = [Some(&mut self.from), self.recalled_by.as_mut(), self.forwarded_from.as_mut(), last_from];
        for name in names.into_iter().flatten().chain(&mut self.only_to).filter(|name| *name == user) {
            *name = DELETED_USER.to_owned();
        }
        if let Some(mentions) = &mut self.mentions {
            unname(mentions, user);
        }
        true
    }
}

/// Replaces the user's id in the fields that have ids.
fn unname(value: &mut Value, user: &str) {
    const WITH_IDS: [&str; 7] = ["from", "by", "user", "users", "members", "change", "permissions"];
    match value {
        Value::String(name) if name == user => *name = DELETED_USER.to_owned(),
        Value::Array(values) => values.iter_mut().for_each(|value| unname(value, user)),
        Value::Object(fields) => {
            for (_, value) in fields.iter_mut().filter(|(name, _)| WITH_IDS.contains(&name.as_str())) {
                unname(value, user);
            }
        }
        _ => {}
    }
}

/// What a person reads of a body.
fn text_of(body: &Value) -> String {
    let texts = ["text", "question", "title", "name"].map(|name| body.text(name));
    match texts.into_iter().chain([body["data"].text("text")]).find(|text| !text.is_empty()) {
        Some(text) => text.to_owned(),
        None if body["kind"] != "location" => String::new(),
        None if !body.text("label").is_empty() => body.text("label").to_owned(),
        None => ["latitude", "longitude"].map(|name| body[name].as_f64().unwrap_or_default().to_string()).join(", "),
    }
}

fn call_of(event: &Value) -> Option<Value> {
    let call = event.present("call")?;
    let shown = json!({"state": call["state"], "video": call["video"], "reason": call["reason"], "duration": call["duration_ms"]});
    Some(compact(shown))
}

fn attachment_of(body: &Value) -> Option<Value> {
    matches!(body.text("kind"), "image" | "audio" | "video" | "file").then(|| {
        compact(json!({
            "kind": body["kind"],
            "name": body.text("name"),
            "type": body.text("type"),
            "size": body.number("size"),
            "width": body["width"],
            "height": body["height"],
            "duration": body["duration_ms"],
            "preview": body["preview"],
            "hasThumbnail": body.has("thumbnail"),
            "caption": body.owned("text").filter(|text| !text.is_empty()),
        }))
    })
}

/// One item of a timeline.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) seq: u64,
    /// It shows all changes up to this event.
    pub(crate) as_of: u64,
    content: Content,
}

#[derive(Clone, Serialize, Deserialize)]
enum Content {
    Message(Box<Message>),
    GroupChange(Value),
}

impl Line {
    /// Returns `None` if the event has no line of its own.
    pub(crate) fn of(event: &Value, as_of: u64, user: &str, threads_are_apart: bool) -> Option<Self> {
        let content = match event.text("event") {
            kind if GROUP_CHANGES.contains(&kind) => Content::GroupChange(without_envelope(event)),
            "message" if threads_are_apart => Content::Message(Box::new(Message::with_answers(event, user)?)),
            _ => Content::Message(Box::new(Message::of(event, user)?)),
        };
        Some(Self { seq: event.number("seq"), as_of, content })
    }

    pub(crate) fn message(&self) -> Option<&Message> {
        match &self.content {
            Content::Message(message) => Some(message),
            Content::GroupChange(_) => None,
        }
    }

    pub(crate) fn message_mut(&mut self) -> Option<&mut Message> {
        match &mut self.content {
            Content::Message(message) => Some(message),
            Content::GroupChange(_) => None,
        }
    }

    pub(crate) fn view(&self) -> Value {
        match &self.content {
            Content::Message(message) => message.view(),
            Content::GroupChange(event) => json!({
                "type": "change",
                "id": self.seq.to_string(),
                "conversation": event["conversation"],
                "seq": self.seq,
                "time": event["time_ms"],
                "event": event,
            }),
        }
    }

    pub(crate) fn people(&self) -> Vec<String> {
        match &self.content {
            Content::Message(message) => message.people(),
            Content::GroupChange(event) => {
                ["by", "user"].iter().filter_map(|name| event.owned(name)).chain(event.texts("users")).collect()
            }
        }
    }

    /// See [`Message::erase`].
    pub(crate) fn erase(&mut self, user: &str) -> bool {
        match &mut self.content {
            Content::Message(message) => message.erase(user),
            Content::GroupChange(event) => {
                let before = event.clone();
                if event["user"] == user {
                    *event = merged(event.take(), json!({"nickname": null}));
                }
                unname(event, user);
                *event != before
            }
        }
    }
}

/// Removes what a live event has and one of the history has not.
fn without_envelope(event: &Value) -> Value {
    merged(event.clone(), json!({"type": null, "as_of": null}))
}

pub(crate) fn index_of(lines: &[Line], seq: u64) -> Option<usize> {
    lines.binary_search_by_key(&seq, |line| line.seq).ok()
}

/// Applies an event to the message that it is about, unless the line shows it already.
pub(crate) fn change_line(lines: &mut Vec<Line>, event: &Value, user: &str, threads_are_apart: bool) {
    let target = event["target"].as_u64().or(event["thread"].as_u64().filter(|_| threads_are_apart));
    let Some(index) = target.and_then(|seq| index_of(lines, seq)) else { return };
    let line = &mut lines[index];
    if event.number("seq") <= line.as_of {
        return;
    }
    line.as_of = event.number("seq");
    if line.message_mut().is_some_and(|message| !message.apply(event, user)) {
        lines.remove(index);
    }
}

/// Applies an event to a single message. Returns whether that was its target.
pub(crate) fn change_message(held: &mut Option<Message>, event: &Value, user: &str) -> bool {
    let is_target = held.as_ref().is_some_and(|message| event["target"] == message.seq);
    held.take_if(|message| is_target && !message.apply(event, user));
    is_target
}
