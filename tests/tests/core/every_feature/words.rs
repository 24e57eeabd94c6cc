//! Marked words. In a request, `<Nickname>` becomes a unique word, which the stored type `Nickname` is said to keep.

use std::fmt;

use serde_json::Value;

/// A search for this finds all marked words.
pub(super) const PREFIX: &str = "zqw";
/// What is kept outside the state: bodies in the log, and the bytes of files.
const CONTENT: [&str; 2] = ["Messages", "FileFacts"];

#[derive(Clone)]
pub(super) struct MarkedWord {
    pub(super) text: String,
    pub(super) user: String,
    /// False if the app wrote it to the user.
    pub(super) is_own: bool,
    kept_by: String,
    field: String,
}

impl MarkedWord {
    pub(super) fn is_in(&self, text: &str) -> bool {
        text.contains(&self.text)
    }

    /// Whether a list of `{"what": …, "types": […]}` names its type.
    pub(super) fn is_listed(&self, list: &Value) -> bool {
        let mut types = list.as_array().into_iter().flatten().filter_map(|kind| kind["types"].as_array()).flatten();
        types.any(|name| *name == self.kept_by)
    }

    pub(super) fn is_preview(&self) -> bool {
        self.field == "thumbnail"
    }

    pub(super) fn is_reported(&self) -> bool {
        self.kept_by == "ReportedMessage"
    }

    /// Lists name these types for what others wrote, which is no excuse for a user's own messages.
    pub(super) fn is_own_content(&self) -> bool {
        self.is_own && CONTENT.contains(&self.kept_by.as_str())
    }
}

impl fmt::Display for MarkedWord {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} ({}, {})", self.field, self.kept_by, self.text)
    }
}

/// Replaces the marks in the requests of one user.
pub(super) struct WordMarker<'a> {
    pub(super) words: &'a mut Vec<MarkedWord>,
    pub(super) user: &'a str,
    pub(super) is_own: bool,
}

impl WordMarker<'_> {
    pub(super) fn fill(&mut self, value: Value, field: &str) -> Value {
        match value {
            Value::String(text) => self.fill_text(&text, field).into(),
            Value::Array(items) => items.into_iter().map(|item| self.fill(item, field)).collect(),
            Value::Object(fields) => fields
                .into_iter()
                .map(|(name, value)| (self.fill_text(&name, field), self.fill(value, &format!("{field}.{name}"))))
                .collect(),
            other => other,
        }
    }

    fn fill_text(&mut self, text: &str, field: &str) -> String {
        let Some((before, rest)) = text.split_once('<') else { return text.to_owned() };
        let (kept_by, after) = rest.split_once('>').expect("a mark has an end");
        let is_known = CONTENT.contains(&kept_by) || chat::datamap::state().any(|stored| stored.name == kept_by);
        assert!(is_known, "{kept_by} is no stored type");
        let word = format!("{PREFIX}{:04}x", self.words.len());
        self.words.push(MarkedWord {
            text: word.clone(),
            user: self.user.to_owned(),
            is_own: self.is_own,
            kept_by: kept_by.to_owned(),
            field: field.to_owned(),
        });
        format!("{before}{word}{after}")
    }
}
