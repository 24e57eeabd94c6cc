//! Messages that a session writes in parts: collects the text that is not due yet, and remembers the end of the text
//! before it for filters.

use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId};
use chat::limits;

/// A stream without a part for this long gives its place to a new one, because its message may never be sent.
const ABANDONED_MS: u64 = 10_000;

/// Part of a message that is still being written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) struct StreamedText {
    pub(in crate::clients::session) id: ClientMsgId,
    pub(in crate::clients::session) offset: u64,
    pub(in crate::clients::session) text: String,
    /// The end of the text before this part, for filters. It is not sent again. `None` if the part neither starts the
    /// message nor continues the parts before it: then it is unknown what readers see before it.
    pub(in crate::clients::session) before: Option<String>,
}

impl StreamedText {
    /// The client chooses the offset, so it can be any number.
    fn end(&self) -> u64 {
        self.offset.saturating_add(self.text.len() as u64)
    }

    /// The same part without earlier ones.
    fn restarted(self) -> Self {
        Self { before: (self.offset == 0).then(String::new), ..self }
    }

    /// The empty part that follows this one.
    pub(super) fn next_part(&self) -> Self {
        let before = self.before.as_ref().map(|before| {
            let mut all = [before.as_str(), self.text.as_str()].concat();
            let start = all.floor_char_boundary(all.len().saturating_sub(limits::FILTER_STREAM_CONTEXT_BYTES));
            all.split_off(start)
        });
        Self { id: self.id, offset: self.end(), text: String::new(), before }
    }
}

/// A message that is being written: the text that was not sent yet, and the time of the last part that was.
struct OutgoingStream {
    conversation: ConversationId,
    unsent: StreamedText,
    sent_ms: u64,
    /// A timer will send the text, in case no further part comes.
    has_timer: bool,
}

impl OutgoingStream {
    fn take_due(&mut self, now_ms: u64) -> Option<StreamedText> {
        if now_ms < self.sent_ms + limits::STREAM_EVERY_MS && self.unsent.text.len() < limits::STREAM_BYTES {
            return None;
        }
        self.sent_ms = now_ms;
        let rest = self.unsent.next_part();
        Some(std::mem::replace(&mut self.unsent, rest))
    }
}

/// At most [`limits::STREAMS`], or [`limits::BOT_STREAMS`].
#[derive(Default)]
pub(super) struct OutgoingStreams(Vec<OutgoingStream>);

impl OutgoingStreams {
    /// Adds text to a message's stream. Returns all text that is due, or `None` if it is too early to send more. Fails
    /// if too many messages are being written.
    pub(super) fn add(
        &mut self,
        now_ms: u64,
        conversation: &ConversationId,
        chunk: StreamedText,
        most: usize,
    ) -> Result<Option<StreamedText>, ErrorCode> {
        let Some(stream) = self.0.iter_mut().find(|stream| stream.unsent.id == chunk.id) else {
            if self.0.len() >= most {
                self.0.retain(|stream| now_ms < stream.sent_ms + ABANDONED_MS);
            }
            if self.0.len() >= most {
                return Err(ErrorCode::LimitReached);
            }
            let first = chunk.restarted();
            let unsent = first.next_part();
            self.0.push(OutgoingStream {
                conversation: conversation.clone(),
                unsent,
                sent_ms: now_ms,
                has_timer: false,
            });
            return Ok(Some(first));
        };
        let unsent = &mut stream.unsent;
        if stream.conversation == *conversation && unsent.end() == chunk.offset {
            unsent.text.push_str(&chunk.text);
        } else {
            stream.conversation = conversation.clone();
            *unsent = chunk.restarted();
        }
        Ok(stream.take_due(now_ms))
    }

    /// Returns the time until the stream's unsent text is due, if a timer has to be started for it.
    pub(super) fn start_timer(&mut self, now_ms: u64, id: ClientMsgId) -> Option<u64> {
        let stream = self.0.iter_mut().find(|stream| stream.unsent.id == id)?;
        if stream.unsent.text.is_empty() || std::mem::replace(&mut stream.has_timer, true) {
            return None;
        }
        Some((stream.sent_ms + limits::STREAM_EVERY_MS).saturating_sub(now_ms))
    }

    /// The stream's timer has ended. Returns the text that is due.
    pub(super) fn end_timer(&mut self, now_ms: u64, id: ClientMsgId) -> Option<(ConversationId, StreamedText)> {
        let stream = self.0.iter_mut().find(|stream| stream.unsent.id == id)?;
        stream.has_timer = false;
        if stream.unsent.text.is_empty() {
            return None;
        }
        Some((stream.conversation.clone(), stream.take_due(now_ms)?))
    }

    /// A part has not reached the readers, so the parts after it do not continue what they see. `waiting` are the parts
    /// of all messages that are due, in order.
    pub(super) fn interrupt<'a>(&'a mut self, id: ClientMsgId, waiting: impl Iterator<Item = &'a mut StreamedText>) {
        let later = waiting.chain(self.0.iter_mut().map(|stream| &mut stream.unsent));
        for part in later.filter(|part| part.id == id).take_while(|part| part.offset > 0) {
            part.before = None;
        }
    }

    pub(super) fn end(&mut self, id: ClientMsgId) {
        self.0.retain(|stream| stream.unsent.id != id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::session::core::tests::group;

    /// Adds a part when it is due, and returns the text before it.
    fn text_before(streams: &mut OutgoingStreams, to: &ConversationId, offset: u64, text: &str) -> Option<String> {
        let id = ClientMsgId(uuid::Uuid::nil());
        let now_ms = streams.0.first().map_or(0, |stream| stream.sent_ms + limits::STREAM_EVERY_MS);
        let part = StreamedText { id, offset, text: text.to_owned(), before: None };
        streams.add(now_ms, to, part, limits::STREAMS).unwrap().unwrap().before
    }

    #[test]
    fn an_abandoned_stream_gives_its_place_to_a_new_one() {
        let mut streams = OutgoingStreams::default();
        let begins = |now_ms: u64| {
            let id = ClientMsgId(uuid::Uuid::from_u128(now_ms.into()));
            let part = StreamedText { id, offset: 0, text: "x".to_owned(), before: None };
            streams.add(now_ms, &group(1), part, 1).is_ok()
        };
        assert_eq!([0, ABANDONED_MS - 1, ABANDONED_MS].map(begins), [true, false, true]);
    }

    #[test]
    fn a_part_of_a_stream_knows_the_end_of_the_text_before_it() {
        let mut streams = OutgoingStreams::default();
        let mut before = |offset: usize, text: &str| text_before(&mut streams, &group(1), offset as u64, text).unwrap();
        let long = "x".repeat(limits::FILTER_STREAM_CONTEXT_BYTES);
        assert_eq!([before(0, "sp"), before(2, "a"), before(3, &long)], ["", "sp", "spa"]);
        assert_eq!(before(3 + long.len(), "m"), long);
    }

    #[test]
    fn the_text_before_a_part_is_unknown_after_a_jump_until_the_stream_starts_again() {
        for (to, offset) in [(group(1), 2), (group(1), 999), (group(1), u64::MAX), (group(2), 3)] {
            let mut streams = OutgoingStreams::default();
            text_before(&mut streams, &group(1), 0, "spy");
            assert_eq!(text_before(&mut streams, &to, offset, "a"), None);
            assert_eq!(text_before(&mut streams, &to, offset.saturating_add(1), "m"), None);
            assert_eq!(text_before(&mut streams, &to, 0, "new").as_deref(), Some(""));
        }
        assert_eq!(text_before(&mut OutgoingStreams::default(), &group(1), 2, "am"), None);
    }
}
