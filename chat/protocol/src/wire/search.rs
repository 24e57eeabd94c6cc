//! The search in messages: what to find, and what was found.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::event::WireEvent;
use super::request::is_default;
use crate::ids::{ConversationId, UserId};
use crate::limits;
use crate::text::TextError;

/// The messages to find. A message has to meet all conditions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MessageQuery {
    /// Beginnings of words, and phrases in quotation marks. It can be missing if there is another condition.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Only messages of this conversation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversation: Option<ConversationId>,
    /// Only messages of this author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<UserId>,
    /// Only messages that were sent at this time or later, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<u64>,
    /// Only messages that were sent before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_ms: Option<u64>,
    /// Only messages with a picture, a voice message, a video or another file.
    #[serde(default, skip_serializing_if = "is_default")]
    pub files: bool,
}

impl MessageQuery {
    /// A query for a text, without other conditions.
    pub fn of_text(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    /// Checks the length of the text. It can be blank only if there is another condition.
    pub fn check_text(&self) -> Result<(), TextError> {
        let len = self.text.len();
        let max = limits::SEARCH_TEXT_BYTES;
        if len > max {
            return Err(TextError::TooLong { len, max });
        }
        let is_text_alone = *self == Self::of_text(self.text.as_str());
        if is_text_alone && self.text.trim().is_empty() { Err(TextError::Empty) } else { Ok(()) }
    }
}

/// A message that was found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SearchHit {
    /// The message as `history` shows it.
    pub message: WireEvent,
    /// The matching parts of the body's texts, by field: `text`, `name` or a path such as `items.0.body.text`. Each has
    /// its start and its end in UTF-16 code units, as JavaScript counts them. They are in order and do not overlap.
    pub marks: BTreeMap<String, Vec<[u32; 2]>>,
}
