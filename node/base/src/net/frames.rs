//! Encodes frames to clients.

use bytestring::ByteString;
use chat::event::SequencedEvent;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::text::has_byte;
use chat::wire::{EventContent, ServerFrame, WireEvent};
use serde::Serialize;

const ENCODES: &str = "frames hold text, numbers and lists, all of which JSON has";
/// Bytes of a text's frame besides the text, with ids of the usual length.
const TEXT_FRAME_BYTES: usize = 256;

pub fn encode(frame: &ServerFrame) -> ByteString {
    frame.to_json().into()
}

/// The `event` frame of a message that is a text and nothing else. Every node writes one for nearly every message, so it
/// is written directly. The bytes are those of [`encode`], which a test checks.
pub fn encode_text(event: &SequencedEvent, from: &UserId, id: ClientMsgId, text: &str) -> ByteString {
    let mut frame = Vec::with_capacity(TEXT_FRAME_BYTES + text.len());
    push_text(&mut frame, r#"{"type":"event","conversation":"#, event.conversation.text().as_str());
    push_value(&mut frame, r#","seq":"#, &event.seq);
    push_value(&mut frame, r#","time_ms":"#, &event.time_ms);
    push_text(&mut frame, r#","event":"message","from":"#, from.as_str());
    push_text(&mut frame, r#","client_msg_id":"#, id.0.hyphenated().encode_lower(&mut uuid::Uuid::encode_buffer()));
    push_text(&mut frame, r#","body":{"kind":"text","text":"#, text);
    frame.extend_from_slice(b"}}");
    ByteString::try_from(frame).expect("JSON is UTF-8")
}

fn push_value(frame: &mut Vec<u8>, before: &str, value: &impl Serialize) {
    frame.extend_from_slice(before.as_bytes());
    serde_json::to_writer(frame, value).expect(ENCODES);
}

fn push_text(frame: &mut Vec<u8>, before: &str, text: &str) {
    // The characters that JSON escapes (RFC 8259 §7).
    if has_byte(text, |byte| byte < 0x20 || byte == b'"' || byte == b'\\') {
        return push_value(frame, before, &text);
    }
    frame.extend_from_slice(before.as_bytes());
    frame.push(b'"');
    frame.extend_from_slice(text.as_bytes());
    frame.push(b'"');
}

/// Replaces an event for a user who may not see it.
pub fn hidden_event(conversation: &ConversationId, seq: u64, time_ms: u64) -> WireEvent {
    WireEvent { conversation: conversation.clone(), seq, time_ms, content: EventContent::Hidden }
}

#[cfg(test)]
mod tests {
    use chat::event::{BodyKind, Event, SealedBody};
    use chat::ids::{AppId, GroupId};
    use chat::render::wire_event;
    use chat::wire::Body;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_text_that_is_written_directly_has_the_bytes_of_every_other_frame() {
        let from = UserId::new(r"[a\b]").unwrap();
        let id = ClientMsgId(Uuid::from_u128(0xabcdef << 70));
        let sealed = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: "sealed".into() };
        let message = Event::Message { author: from.clone(), client_msg_id: id, body: Some(sealed), relations: None };
        let pair = ConversationId::private(from.clone(), UserId::new("bob").unwrap());
        let signs = (0..=0xff).chain([0x2028, 0x4e2d, 0x1f634]).filter_map(char::from_u32);
        for text in signs.map(|sign| format!("a text with {sign} in it")).chain([String::new()]) {
            for conversation in [pair.clone(), GroupId(Uuid::from_u128(0xfa)).into()] {
                let app = AppId::new("main").unwrap();
                let event = SequencedEvent { app, conversation, seq: 7, time_ms: u64::MAX, event: message.clone() };
                let shown = wire_event(&event, Some(Body::Text { text: text.clone() }), |_, _| String::new()).unwrap();
                assert_eq!(encode_text(&event, &from, id, &text), encode(&ServerFrame::Event { event: shown }));
            }
        }
    }
}
