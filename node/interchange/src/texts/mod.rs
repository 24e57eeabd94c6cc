//! Turns the texts of other services into the markup of Campanile, for the converters and for incoming webhooks.
//!
//! - `mrkdwn`, `tokens`, `blocks`, `cards`: the parts of Slack's messages.
//! - `markup`, `spans`, `emoji`: what all sources share. `loose`: their JSON.

mod blocks;
pub mod cards;
pub mod emoji;
mod loose;
pub mod markup;
pub mod mrkdwn;
pub mod spans;
mod tokens;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use loose::{LooseValue, mend};

/// Where a text comes from. It knows the users that texts name, and may count what is left out.
pub trait TextSource {
    /// The id in Campanile of a user of the source.
    fn user_id(&self, source_id: &str) -> Option<String>;

    /// Returns true if a text can mention this user. The source may take note of one that it does not know yet.
    fn meet_user(&mut self, source_id: &str, name: &str) -> bool;

    fn lose_parts(&mut self, _name: &str, _count: u64) {}

    /// Counts each field that has a value and is not among the words of `known`.
    fn lose_fields(&mut self, _what: &str, _record: &Value, _known: &str) {}
}

/// The part of a message that an edit replaces.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct DraftContent {
    pub text: String,
    pub mentions: Vec<String>,
    pub mentions_all: bool,
    /// The text is about its author, as after `/me`.
    pub is_action: bool,
    /// Latitude and longitude. The text is their label.
    pub location: Option<[f64; 2]>,
}

impl DraftContent {
    pub fn of(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    pub fn append(&mut self, other: Self) {
        self.add_line(&other.text);
        self.mentions.extend(other.mentions);
        self.mentions_all |= other.mentions_all;
    }

    /// Adds a line, unless it is blank.
    pub fn add_line(&mut self, line: &str) {
        if line.trim().is_empty() {
            return;
        }
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.push_str(line);
    }
}
