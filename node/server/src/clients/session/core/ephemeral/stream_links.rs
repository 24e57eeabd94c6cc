//! Gives a reader only those parts of a streamed message that continue the text which it got.
//!
//! Filters read a part together with the text before it on the writer's connection. But two connections, also on two
//! nodes, can write under one id, and one connection can begin again. A reader would then join parts that no filter has
//! read together. So a filtered part travels with a [`StreamLink`] in front of its frame. The reader's session checks
//! the link and removes it.

use std::collections::VecDeque;

use bytestring::ByteString;
use chat::ids::UserId;

use super::streams::StreamedText;

/// Begins a link. Frames begin with a brace.
const MARK: char = '#';
/// Digits of each of the three hashes in a link.
const HASH_DIGITS: usize = 32;
/// Messages that a session remembers. The chat page shows the parts of fewer.
const REMEMBERED: usize = 64;
/// Stands for the text before offset 0.
const NO_TEXT: u128 = 0;

/// The place of a part in its message. The hashes are long, because writers choose what is hashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::clients::session) struct StreamLink {
    /// The writer and the message's id. Clients tell messages apart by these, whatever the conversation.
    message: u128,
    /// The offset and the text that filters read before this part.
    before: u128,
    /// The same for the next part.
    after: u128,
}

impl StreamLink {
    /// `None` if the text before the part is unknown.
    pub(in crate::clients::session) fn of(writer: &UserId, part: &StreamedText) -> Option<Self> {
        let message = hash(part.id.0.as_bytes(), writer.as_str());
        Some(Self { message, before: hash_before(part)?, after: hash_before(&part.next_part())? })
    }

    /// Puts the link in front of the part's frame.
    pub(in crate::clients::session) fn attach(self, frame: &str) -> ByteString {
        let Self { message, before, after } = self;
        format!("{MARK}{message:032x}{before:032x}{after:032x}{frame}").into()
    }

    /// Returns the link and the frame in a text that follows the mark.
    fn detach(linked: &str) -> Option<(Self, &str)> {
        let (hashes, frame) = linked.split_at_checked(3 * HASH_DIGITS)?;
        let nth = |n: usize| u128::from_str_radix(hashes.get(n * HASH_DIGITS..(n + 1) * HASH_DIGITS)?, 16).ok();
        Some((Self { message: nth(0)?, before: nth(1)?, after: nth(2)? }, frame))
    }
}

fn hash_before(part: &StreamedText) -> Option<u128> {
    let before = part.before.as_ref()?;
    Some(if part.offset == 0 { NO_TEXT } else { hash(&part.offset.to_be_bytes(), before) })
}

fn hash(number: &[u8], text: &str) -> u128 {
    let mut bytes = [0; 16];
    blake3::Hasher::new().update(number).update(text.as_bytes()).finalize_xof().fill(&mut bytes);
    u128::from_be_bytes(bytes)
}

/// The link of the last part that the client got of each message, in the order of their first parts.
#[derive(Default)]
pub(super) struct IncomingStreams(VecDeque<StreamLink>);

impl IncomingStreams {
    /// Returns the frame for the client. `None` for a part that does not continue what the client got: it waits for the
    /// message, as after any missed part.
    pub(super) fn admit(&mut self, delivered: &ByteString) -> Option<ByteString> {
        let Some(linked) = delivered.strip_prefix(MARK) else { return Some(delivered.clone()) };
        let (link, frame) = StreamLink::detach(linked)?;
        match self.0.iter().rposition(|last| last.message == link.message) {
            Some(index) if self.0[index].after == link.before => self.0[index] = link,
            None if link.before == NO_TEXT => {
                if self.0.len() == REMEMBERED {
                    self.0.pop_front();
                }
                self.0.push_back(link);
            }
            _ => return None,
        }
        Some(delivered.slice_ref(frame))
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::ClientMsgId;
    use uuid::Uuid;

    use super::*;

    /// A part that follows `before` on its connection. Its frame is its text.
    fn linked(writer: &str, id: usize, before: &str, text: &str) -> ByteString {
        let id = ClientMsgId(Uuid::from_u128(id as u128));
        let offset = before.len() as u64;
        let part = StreamedText { id, offset, text: text.to_owned(), before: Some(before.to_owned()) };
        StreamLink::of(&UserId::new(writer).unwrap(), &part).unwrap().attach(text)
    }

    /// What a reader gets of these parts of one message.
    fn shown(parts: &[(&str, &str)]) -> String {
        let mut streams = IncomingStreams::default();
        let admitted = parts.iter().filter_map(|(before, text)| streams.admit(&linked("alice", 1, before, text)));
        admitted.map(|frame| frame.to_string()).collect()
    }

    #[test]
    fn a_reader_joins_only_parts_that_filters_have_read_together() {
        assert_eq!(shown(&[("", ""), ("", "It "), ("It ", "is "), ("It is ", "noon")]), "It is noon");
        assert_eq!(shown(&[("", "sp"), ("", "te"), ("te", "am"), ("sp", "y")]), "spy");
        assert_eq!(shown(&[("", "te"), ("", "sp"), ("te", "am")]), "team");
        assert_eq!(shown(&[("", "sp"), ("te", "am")]), "sp", "the other text began before the reader came");
        assert_eq!(shown(&[("te", "am")]), "");
    }

    #[test]
    fn messages_and_writers_are_apart_and_the_oldest_message_is_forgotten() {
        let mut streams = IncomingStreams::default();
        assert!((0..REMEMBERED).all(|id| streams.admit(&linked("alice", id, "", "a")).is_some()));
        assert!(streams.admit(&linked("bob", 1, "", "x")).is_some());
        assert!(streams.admit(&linked("alice", 1, "a", "b")).is_some());
        assert!(streams.admit(&linked("alice", 0, "a", "b")).is_none());
        assert_eq!(streams.0.len(), REMEMBERED);
    }

    #[test]
    fn a_mangled_link_is_dropped_or_leaves_its_frame_whole() {
        crate::mangled::each_text(&[&linked("alice", 1, "", "é价")], |text| {
            let Some(frame) = IncomingStreams::default().admit(&text.into()) else { return false };
            let link_bytes = if text.starts_with(MARK) { 1 + 3 * HASH_DIGITS } else { 0 };
            assert_eq!(frame.to_string(), text[link_bytes..]);
            true
        });
    }
}
