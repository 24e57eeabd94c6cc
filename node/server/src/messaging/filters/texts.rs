//! Finds the texts that other users read, and masks parts of them.

use std::ops::Range;

use chat::wire::Body;
use node_base::markup::ShownText;
use serde_json::Value;

/// Replaces each character of a match.
pub(super) const MASK: char = '*';
/// A run of this many is never the mark of a format.
const PLAIN_MASK_CHARS: usize = 4;

/// The purpose of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TextUse {
    Prose,
    /// The app's program reads it, and may show it. A masked address would break that program.
    Data,
}

/// Searches a text as it is written and as it is shown, so that no mark hides a match. The matches are in order.
pub(super) fn find_as_read(text: &str, find: impl Fn(&str) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
    let mut found = find(text);
    if let Some(shown) = ShownText::of(text) {
        found.extend(find(&shown.text).into_iter().flat_map(|range| shown.written(range)));
        found.sort_by_key(|range| range.start);
    }
    found
}

/// `ranges` are in the order of their starts, and may overlap.
pub(super) fn mask(text: &str, ranges: &[Range<usize>]) -> String {
    let (masked, masks) = mask_with(text, ranges, 0);
    let Some(shown) = ShownText::of(&masked) else { return masked };
    // Two short masks could be the marks around a bold text, and vanish.
    let parts: Vec<_> = shown.written(0..shown.text.len()).collect();
    let is_shown = |at: &usize| parts.get(parts.partition_point(|it| it.end <= *at)).is_some_and(|it| it.contains(at));
    if masks.iter().all(is_shown) { masked } else { mask_with(text, ranges, PLAIN_MASK_CHARS).0 }
}

/// Also returns where the masks begin.
fn mask_with(text: &str, ranges: &[Range<usize>], min_chars: usize) -> (String, Vec<usize>) {
    let mut masked = String::with_capacity(text.len());
    let mut masks = Vec::new();
    let mut from = 0;
    for range in ranges {
        if range.end <= from {
            continue;
        }
        let start = range.start.max(from);
        masked.push_str(&text[from..start]);
        masks.push(masked.len());
        masked.extend(std::iter::repeat_n(MASK, text[start..range.end].chars().count().max(min_chars)));
        from = range.end;
    }
    masked.push_str(&text[from..]);
    (masked, masks)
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
pub(super) fn in_json(value: &mut Value, each: &mut impl FnMut(&mut String, TextUse)) {
    match value {
        Value::String(text) => each(text, TextUse::Data),
        Value::Array(items) => items.iter_mut().for_each(|item| in_json(item, each)),
        Value::Object(fields) => fields.values_mut().for_each(|field| in_json(field, each)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
