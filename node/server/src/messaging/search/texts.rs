//! The parts of a message that a search sees. Signatures and hits are both made from here, so they always agree.

use chat::body::{BodyKind, kind_of};
use chat::ids::UserId;
use chat::wire::{Body, EventContent, Mentions, WireEvent};
use node_base::fold::{FoldedLetter, MatchStart, spellings};
use node_base::markup::shown_text;

pub(super) struct SearchableMessage<'a> {
    pub(super) from: &'a UserId,
    /// Each text with the path of its field in the body.
    pub(super) texts: Vec<(String, &'a str)>,
    pub(super) has_file: bool,
    pub(super) mentions: &'a Mentions,
    pub(super) reply_to: Option<u64>,
    pub(super) only_to: &'a [UserId],
    pub(super) expires_ms: Option<u64>,
    pub(super) edited_seq: Option<u64>,
}

/// `None` for other events, for messages without their content, and for those that burn: a hit would show such a
/// message without ending it. Calls are left out too, because nobody wrote their text, and it changes.
pub(super) fn searchable(event: &WireEvent) -> Option<SearchableMessage<'_>> {
    let EventContent::Message {
        from,
        body: Some(body),
        only_to,
        expires_ms,
        edited_seq,
        mentions,
        reply_to,
        burn: false,
        call: None,
        ..
    } = &event.content
    else {
        return None;
    };
    let has_file = kind_of(body) == BodyKind::File;
    Some(SearchableMessage {
        from,
        texts: searchable_texts(body),
        has_file,
        mentions,
        reply_to: *reply_to,
        only_to,
        expires_ms: *expires_ms,
        edited_seq: *edited_seq,
    })
}

/// The texts that users read. The recursion is bounded: a frame's nesting depth limits that of merged bodies.
fn searchable_texts(body: &Body) -> Vec<(String, &str)> {
    let mut texts = Vec::new();
    match body {
        Body::Text { text } | Body::Action { text } | Body::Pressed { text, .. } => {
            texts.push(("text".to_owned(), text.as_str()));
        }
        Body::Location { label, .. } => texts.push(("label".to_owned(), label.as_str())),
        Body::Contact { name, .. } => texts.push(("name".to_owned(), name.as_str())),
        Body::Buttons { text, buttons } => {
            texts.push(("text".to_owned(), text.as_str()));
            for (index, button) in buttons.iter().enumerate() {
                texts.push((format!("buttons.{index}.text"), button.text.as_str()));
            }
        }
        Body::Merged { title, items } => {
            texts.push(("title".to_owned(), title.as_str()));
            for (index, item) in items.iter().enumerate() {
                let inner = searchable_texts(&item.body).into_iter();
                texts.extend(inner.map(|(field, text)| (format!("items.{index}.body.{field}"), text)));
            }
        }
        Body::Image(attachment) | Body::Audio(attachment) | Body::Video(attachment) | Body::File(attachment) => {
            texts.push(("name".to_owned(), attachment.name.as_str()));
            texts.push(("text".to_owned(), attachment.text.as_str()));
        }
        // Only the app's program knows which parts of it users see.
        Body::Custom { .. } => {}
        // Events have a poll as a text, with its question and options.
        Body::Poll(_) => {}
    }
    texts
}

/// The spellings of a text as it was written and as it is shown, because not every client formats it. All ranges are
/// those of the written text, which is the one that a hit has.
pub(super) fn readings(text: &str) -> Vec<Vec<FoldedLetter>> {
    let mut readings = spellings(text);
    let shown = shown_text(text);
    if shown != text {
        let other = |(written, shown): (&Vec<FoldedLetter>, Vec<FoldedLetter>)| {
            Some(placed_in(written, shown)).filter(|shown| shown != written)
        };
        let others: Vec<_> = readings.iter().zip(spellings(&shown)).filter_map(other).collect();
        readings.extend(others);
    }
    readings
}

/// Gives the shown letters the ranges of the written ones. Formatting joins words or hides them, but splits none.
fn placed_in(written: &[FoldedLetter], mut shown: Vec<FoldedLetter>) -> Vec<FoldedLetter> {
    let mut placed = 0;
    for word in written.chunk_by(|_, next| next.start != MatchStart::Word) {
        if let Some(next) = shown.get_mut(placed..placed + word.len())
            && next.iter().zip(word).all(|(shown, written)| shown.c == written.c)
        {
            next.iter_mut().zip(word).for_each(|(shown, written)| shown.range = written.range);
            placed += word.len();
        }
    }
    shown.truncate(placed);
    shown
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_text_has_the_path_of_its_field() {
        let item = |body| json!({ "from": "bob", "time_ms": 1, "body": body });
        let json = json!({ "kind": "merged", "title": "Offers", "items": [
            item(json!({ "kind": "custom", "data": "for the app" })),
            item(json!({ "kind": "file", "file": "1", "name": "prices.pdf", "type": "application/pdf", "text": "New" })),
            item(json!({ "kind": "buttons", "text": "Buy?", "buttons": [{ "id": "for the app", "text": "Yes" }] })),
        ] });
        let body: Body = serde_json::from_value(json.clone()).unwrap();
        let texts = searchable_texts(&body);
        assert_eq!(
            texts.iter().map(|(_, text)| *text).collect::<Vec<_>>(),
            ["Offers", "prices.pdf", "New", "Buy?", "Yes"]
        );
        for (field, text) in texts {
            assert_eq!(json.pointer(&format!("/{}", field.replace('.', "/"))), Some(&json!(text)));
        }
    }
}
