//! Bodies of messages, and data that is displayed with them.

use serde::de::Error;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::ids::{ConversationId, UserId};
use crate::poll::Poll;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Content, description = "The content of a message: docs/build/message-kinds.md."))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Body {
    #[cfg_attr(feature = "openapi", schema(title = "TextContent"))]
    Text {
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 16384))]
        text: String,
    },
    #[cfg_attr(feature = "openapi", schema(title = "ActionContent"))]
    Action {
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 16384))]
        text: String,
    },
    /// Any JSON value, which the app interprets. Bytes are a base64 string.
    #[cfg_attr(feature = "openapi", schema(title = "CustomContent"))]
    Custom { data: Value },
    #[cfg_attr(feature = "openapi", schema(title = "LocationContent"))]
    Location {
        #[cfg_attr(feature = "openapi", schema(value_type = f64, minimum = -90, maximum = 90))]
        latitude: Degrees,
        #[cfg_attr(feature = "openapi", schema(value_type = f64, minimum = -180, maximum = 180))]
        longitude: Degrees,
        #[serde(default)]
        #[cfg_attr(feature = "openapi", schema(max_length = 128, required = true))]
        label: String,
    },
    #[cfg_attr(feature = "openapi", schema(title = "ContactContent"))]
    Contact {
        user: UserId,
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 128))]
        name: String,
    },
    /// Messages of another conversation, as their sender quotes them.
    #[cfg_attr(feature = "openapi", schema(title = "MergedContent"))]
    Merged { title: String, items: Vec<MergedItem> },
    /// A text with buttons below it. A user who presses one sends [`Body::Pressed`] as a reply.
    #[cfg_attr(feature = "openapi", schema(title = "ButtonsContent"))]
    Buttons {
        #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 16384))]
        text: String,
        #[cfg_attr(feature = "openapi", schema(max_items = 24))]
        buttons: Vec<Button>,
    },
    #[cfg_attr(feature = "openapi", schema(title = "PressedContent"))]
    Pressed {
        button: String,
        /// The text of the button.
        text: String,
    },
    #[cfg_attr(feature = "openapi", schema(title = "ImageContent"))]
    Image(Box<Attachment>),
    #[cfg_attr(feature = "openapi", schema(title = "AudioContent"))]
    Audio(Box<Attachment>),
    #[cfg_attr(feature = "openapi", schema(title = "VideoContent"))]
    Video(Box<Attachment>),
    #[cfg_attr(feature = "openapi", schema(title = "FileContent"))]
    File(Box<Attachment>),
    /// Clients send this kind and never receive it: the event has a text, and the field `poll`.
    #[cfg_attr(feature = "openapi", schema(title = "PollContent"))]
    Poll(#[cfg_attr(feature = "openapi", schema(inline))] Box<Poll>),
}

/// A button below a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ButtonForm))]
pub struct Button {
    /// Data for the program that sent the message. Users do not see it.
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 256))]
    pub id: String,
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 128))]
    pub text: String,
}

/// A file in a message. `download` returns the address of its bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = FileForm, description = "A file in a message. Backends get its address from `POST /uploads`."))]
pub struct Attachment {
    /// In a message that a client sends, this is the address from `upload` or `download`. In a message that it
    /// receives, this is the file's id.
    pub file: String,
    /// The original name of the file.
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 255))]
    pub name: String,
    /// The media type, such as `image/jpeg`.
    #[serde(rename = "type")]
    #[cfg_attr(feature = "openapi", schema(example = "image/jpeg"))]
    pub media_type: String,
    /// The size in bytes. The service sets it.
    #[serde(default)]
    pub size: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// The duration of audio and video files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u64>,
    /// A preview until the picture is loaded: a ThumbHash in base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<String>,
    /// A smaller picture in a file of its own, with an address or an id as in `file`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thumbnail: Option<String>,
    /// The caption.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, max_length = 16384))]
    pub text: String,
}

impl Body {
    /// The body's file, if its kind has one.
    pub fn attachment(&self) -> Option<&Attachment> {
        match self {
            Self::Image(attachment) | Self::Audio(attachment) | Self::Video(attachment) | Self::File(attachment) => {
                Some(attachment)
            }
            _ => None,
        }
    }

    pub fn attachment_mut(&mut self) -> Option<&mut Attachment> {
        match self {
            Self::Image(attachment) | Self::Audio(attachment) | Self::Video(attachment) | Self::File(attachment) => {
                Some(attachment)
            }
            _ => None,
        }
    }
}

/// One of the messages of a [`Body::Merged`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MergedItem {
    pub from: UserId,
    pub time_ms: u64,
    #[cfg_attr(feature = "openapi", schema(no_recursion))]
    pub body: Body,
}

/// An angle in ten-millionths of a degree, about a centimetre on the ground. An integer, so that bodies can be compared
/// exactly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Degrees(i32);

impl Degrees {
    const PER_DEGREE: f64 = 1e7;
    /// The largest latitude, 90 degrees.
    pub const QUARTER: Self = Self(900_000_000);

    /// Returns none for more than 180 degrees in either direction.
    pub fn new(degrees: f64) -> Option<Self> {
        // The product fits into an `i32` within these bounds.
        (degrees.abs() <= 180.0).then(|| Self((degrees * Self::PER_DEGREE).round() as i32))
    }

    pub fn is_latitude(self) -> bool {
        self.0.abs() <= Self::QUARTER.0
    }
}

impl std::fmt::Display for Degrees {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        (f64::from(self.0) / Self::PER_DEGREE).fmt(f)
    }
}

impl Serialize for Degrees {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(f64::from(self.0) / Self::PER_DEGREE)
    }
}

impl<'de> Deserialize<'de> for Degrees {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let degrees = f64::deserialize(deserializer)?;
        Self::new(degrees).ok_or_else(|| D::Error::custom("degrees are between -180 and 180"))
    }
}

/// A message that was recalled or has expired. Its content is removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RecalledForm))]
pub struct Recalled {
    /// The user who recalled it: the author, or a member with the right to do so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<UserId>,
    /// The message has expired.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expired: bool,
}

/// One of the reactions to a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ReactionForm))]
pub struct Reaction {
    pub reaction: String,
    pub count: u64,
    /// Some of the users with this reaction.
    pub users: Vec<UserId>,
    /// The caller has reacted so.
    pub mine: bool,
}

/// Relations of a message to other messages and to users.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Relations {
    /// The seq of the event that this message replies to.
    pub reply_to: Option<u64>,
    pub mentions: Mentions,
    pub forwarded: Option<Forwarded>,
    /// In a group, only these users and the author can read the message. All members can if the list is empty.
    pub only_to: Vec<UserId>,
    /// The message's lifetime.
    pub life: Life,
    /// Makes the message an answer in a thread.
    pub thread: Option<InThread>,
}

/// The thread of an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InThread {
    /// The seq of the thread's first message.
    pub first: u64,
    /// The author of that message. The service sets it for the first answer, because only the log has authors.
    pub first_author: Option<UserId>,
}

impl InThread {
    pub fn new(first: u64) -> Self {
        Self { first, first_author: None }
    }
}

impl Relations {
    /// The relations of an answer in this thread that has no others.
    pub fn in_thread(first: u64) -> Self {
        Self { thread: Some(InThread::new(first)), ..Self::default() }
    }

    /// The seq of the thread's first message, if this message is an answer.
    pub fn thread_seq(&self) -> Option<u64> {
        self.thread.as_ref().map(|thread| thread.first)
    }

    /// Returns true if the message cannot be changed, because it has selected recipients or a limited lifetime.
    pub fn is_fixed(&self) -> bool {
        !self.only_to.is_empty() || self.life != Life::default()
    }

    /// The time when a message that was sent at `sent_ms` expires.
    pub fn expires_ms(&self, sent_ms: u64) -> Option<u64> {
        Some(sent_ms.saturating_add(self.life.expires_in_ms?))
    }
}

/// The lifetime of a message.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    pub expires_in_ms: Option<u64>,
    /// In a private conversation, the message expires once the other user has read it.
    pub burn: bool,
}

/// The users that a message mentions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Mentioned))]
pub struct Mentions {
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(max_items = 50, required = true))]
    pub users: Vec<UserId>,
    /// All members of the conversation.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub all: bool,
    /// Members with a role: `admin`, which includes the owner, or the name of a set of permissions.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(max_items = 4))]
    pub roles: Vec<String>,
}

impl Mentions {
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && !self.all && self.roles.is_empty()
    }
}

/// JSON omits `roles` if it is empty. The log's format always has every field.
impl Serialize for Mentions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let shown = !(serializer.is_human_readable() && self.roles.is_empty());
        let mut fields = serializer.serialize_struct("Mentions", 2 + usize::from(shown))?;
        fields.serialize_field("users", &self.users)?;
        fields.serialize_field("all", &self.all)?;
        if shown {
            fields.serialize_field("roles", &self.roles)?;
        }
        fields.end()
    }
}

/// The origin of a forwarded message, according to its sender.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ForwardedForm))]
pub struct Forwarded {
    pub from: UserId,
    pub conversation: Option<ConversationId>,
    pub seq: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn degrees_are_read_and_written_as_numbers_to_seven_places() {
        for text in ["52.5163", "-179.9999999", "0.0000001", "180.0", "0.0"] {
            let degrees: Degrees = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_string(&degrees).unwrap().parse::<f64>(), text.parse::<f64>());
        }
        assert_eq!(serde_json::from_str::<Degrees>("13").unwrap(), Degrees::new(13.0).unwrap());
        assert!(serde_json::from_str::<Degrees>("180.1").is_err());
        assert!(Degrees::new(f64::NAN).is_none());
        assert!(Degrees::new(-90.0).unwrap().is_latitude() && !Degrees::new(90.000001).unwrap().is_latitude());
    }
}
