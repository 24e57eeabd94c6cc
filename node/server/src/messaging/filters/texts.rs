//! Finds the texts that other users read, and masks parts of them.

use std::ops::Range;

use chat::wire::Body;
use serde_json::Value;

/// Replaces each character of a match.
pub(super) const MASK: char = '*';

/// The purpose of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TextUse {
    Prose,
    /// The app's program reads it, and may show it. A masked address would break that program.
    Data,
}

/// `ranges` are in the order of their starts, and may overlap.
pub(super) fn mask(text: &str, ranges: &[Range<usize>]) -> String {
    let mut ranges = ranges.iter().peekable();
    let mut masked_until = 0;
    let shown = |(at, c): (usize, char)| {
        while let Some(range) = ranges.next_if(|range| range.start <= at) {
            masked_until = masked_until.max(range.end);
        }
        if at < masked_until { MASK } else { c }
    };
    text.char_indices().map(shown).collect()
}

/// Calls `each` for all texts of a message that users see.
pub(super) fn in_body(body: &mut Body, each: &mut impl FnMut(&mut String, TextUse)) {
    match body {
        Body::Text { text } | Body::Action { text } | Body::Pressed { text, .. } => each(text, TextUse::Prose),
        Body::Location { label, .. } => each(label, TextUse::Prose),
        Body::Contact { name, .. } => each(name, TextUse::Prose),
        Body::Buttons { text, buttons } => {
            each(text, TextUse::Prose);
            buttons.iter_mut().for_each(|button| each(&mut button.text, TextUse::Prose));
        }
        Body::Poll(poll) => {
            each(&mut poll.question, TextUse::Prose);
            poll.options.iter_mut().for_each(|option| each(option, TextUse::Prose));
        }
        Body::Merged { title, items } => {
            each(title, TextUse::Prose);
            items.iter_mut().for_each(|item| in_body(&mut item.body, each));
        }
        Body::Custom { data } => in_json(data, each),
        Body::Image(attachment) | Body::Audio(attachment) | Body::Video(attachment) | Body::File(attachment) => {
            each(&mut attachment.text, TextUse::Prose);
            each(&mut attachment.name, TextUse::Prose);
        }
    }
}

/// The names of fields are left out: the app's program chooses which fields it shows.
fn in_json(value: &mut Value, each: &mut impl FnMut(&mut String, TextUse)) {
    match value {
        Value::String(text) => each(text, TextUse::Data),
        Value::Array(items) => items.iter_mut().for_each(|item| in_json(item, each)),
        Value::Object(fields) => fields.values_mut().for_each(|field| in_json(field, each)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
