//! What a user keeps for later: scheduled messages, reminders and saved messages.
//!
//! Nodes store [`DueTime`], [`ScheduledMessage`] and [`Reminder`] as sealed JSON, so new fields must be optional.

use serde::{Deserialize, Serialize};

use super::body::{Body, Forwarded, InThread, Life, Mentions, Relations};
use super::event::{EventContent, WireEvent};
use super::request::{Target, is_default};
use crate::ids::{ClientMsgId, ConversationId, UserId};

/// The text of a note that stands for a saved message begins with this sign.
const BOOKMARK: &str = "🔖";

/// An instant, or a local time in a zone. Responses always have `at_ms`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = When))]
pub struct DueTime {
    /// Unix milliseconds. A request with `local` and `zone` needs none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<u64>,
    /// A date and time without an offset, such as `2027-03-28T03:00`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = "2027-03-28T03:00"))]
    pub local: Option<String>,
    /// The IANA name of a time zone, such as `Europe/Berlin`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    pub zone: Option<String>,
}

impl DueTime {
    pub fn at(unix_ms: u64) -> Self {
        Self { at_ms: Some(unix_ms), ..Self::default() }
    }

    pub fn local(local: impl Into<String>, zone: impl Into<String>) -> Self {
        Self { at_ms: None, local: Some(local.into()), zone: Some(zone.into()) }
    }
}

/// A message that is sent later. The fields are those of `send`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ScheduledMessageForm))]
pub struct ScheduledMessage {
    pub to: Target,
    pub body: Body,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<u64>,
    #[serde(default, skip_serializing_if = "Mentions::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Mentions>))]
    pub mentions: Mentions,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub only_to: Vec<UserId>,
    /// Counted from the time when the message is sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub expires_in_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub burn: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<crate::metadata::Metadata>,
}

impl ScheduledMessage {
    pub fn new(to: Target, body: Body) -> Self {
        Self {
            to,
            body,
            reply_to: None,
            thread: None,
            mentions: Mentions::default(),
            only_to: Vec::new(),
            expires_in_ms: None,
            burn: false,
            metadata: None,
        }
    }

    /// None for a plain message.
    pub fn relations(&self) -> Option<Box<Relations>> {
        let relations = Relations {
            reply_to: self.reply_to,
            thread: self.thread.map(InThread::new),
            mentions: self.mentions.clone(),
            only_to: self.only_to.clone(),
            life: Life { expires_in_ms: self.expires_in_ms, burn: self.burn },
            ..Relations::default()
        };
        (relations != Relations::default()).then(|| Box::new(relations))
    }
}

/// A reminder of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Reminder {
    pub conversation: ConversationId,
    pub seq: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The message as it is now. Missing if it is gone, or the user may no longer read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<Box<WireEvent>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LaterState {
    /// The time has not come yet.
    Waiting,
    /// The message is being sent. It can no longer be changed or withdrawn.
    Sending,
    /// The time of the reminder has come.
    Due,
    /// The message was not sent.
    Failed,
}

/// A scheduled message or a reminder. It has either `message` or `reminder`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ScheduledForm, description = "A scheduled message that is not sent."))]
pub struct LaterItem {
    #[cfg_attr(feature = "openapi", schema(value_type = uuid::Uuid))]
    pub later_id: ClientMsgId,
    pub when: DueTime,
    #[cfg_attr(feature = "openapi", schema(value_type = String, pattern = "^(waiting|sending|failed)$"))]
    pub state: LaterState,
    /// The name of the error because of which the message was not sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The app's backend has scheduled the message in the user's name.
    #[serde(default, skip_serializing_if = "is_default")]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub from_backend: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = ScheduledMessage, required = true))]
    pub message: Option<ScheduledMessage>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(ignore, value_type = Option<Object>))]
    pub reminder: Option<Reminder>,
}

/// A message that the user has saved. The user's notes have a reference to it, and no copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SavedMessage {
    /// The `seq` of the reference in the user's notes. Recalling that note removes the reference.
    pub note_seq: u64,
    /// The time when the message was saved.
    pub time_ms: u64,
    pub conversation: ConversationId,
    pub seq: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The message as it is now. Missing if it is gone, or the user may no longer read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<Box<WireEvent>>,
}

impl SavedMessage {
    /// The note to oneself that saves a message. It names the owner in place of the author, whose id must not outlive
    /// an erasure.
    pub fn note(owner: &UserId, conversation: ConversationId, seq: u64, note: &str) -> (Body, Relations) {
        let text = if note.is_empty() { BOOKMARK.to_owned() } else { format!("{BOOKMARK} {note}") };
        let forwarded = Forwarded { from: owner.clone(), conversation: Some(conversation), seq: Some(seq) };
        (Body::Text { text }, Relations { forwarded: Some(forwarded), ..Relations::default() })
    }

    /// Reads an event of a user's notes. None if it does not save a message.
    pub fn from_note(note: &WireEvent) -> Option<Self> {
        let EventContent::Message { from, body: Some(Body::Text { text }), forwarded: Some(origin), .. } =
            &note.content
        else {
            return None;
        };
        let text = text.strip_prefix(BOOKMARK).filter(|_| origin.from == *from)?;
        Some(Self {
            note_seq: note.seq,
            time_ms: note.time_ms,
            conversation: origin.conversation.clone()?,
            seq: origin.seq?,
            note: text.trim_start().to_owned(),
            event: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn in_notes(body: Body, origin: Option<Forwarded>) -> WireEvent {
        let mut content = EventContent::message(user("alice"), ClientMsgId(Uuid::nil()), body);
        if let EventContent::Message { forwarded, .. } = &mut content {
            *forwarded = origin;
        }
        WireEvent { conversation: ConversationId::private(user("alice"), user("alice")), seq: 7, time_ms: 9, content }
    }

    #[test]
    fn a_saved_message_is_told_from_other_notes() {
        let talk = ConversationId::private(user("alice"), user("bob"));
        for note in ["", "a recipe"] {
            let (body, relations) = SavedMessage::note(&user("alice"), talk.clone(), 42, note);
            let saved = SavedMessage::from_note(&in_notes(body, relations.forwarded)).unwrap();
            assert_eq!((saved.note_seq, &saved.conversation, saved.seq, saved.note.as_str()), (7, &talk, 42, note));
        }
        let text = |text: &str| Body::Text { text: text.to_owned() };
        let of = |name| Some(Forwarded { from: user(name), conversation: Some(talk.clone()), seq: Some(42) });
        for other in
            [in_notes(text("🔖"), None), in_notes(text("a copy"), of("alice")), in_notes(text("🔖"), of("bob"))]
        {
            assert_eq!(SavedMessage::from_note(&other), None);
        }
    }
}
