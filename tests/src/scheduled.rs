//! Scheduled messages, and how their recipients find them.

use anyhow::Result;
use campanile_client::{Client, Range};
use chat::ids::{ClientMsgId, ConversationId};
use chat::wire::{Body, EventContent, ScheduledMessage, Target, WireEvent};
use uuid::Uuid;

use crate::user;

pub const HOUR_MS: u64 = 3_600_000;

pub fn new_id() -> ClientMsgId {
    ClientMsgId(Uuid::now_v7())
}

pub fn text_to(name: &str, text: &str) -> ScheduledMessage {
    ScheduledMessage::new(Target::User(user(name)), Body::Text { text: text.to_owned() })
}

pub fn between(one: &str, other: &str) -> ConversationId {
    ConversationId::private(user(one), user(other))
}

/// The messages with this id in a conversation.
pub async fn messages(reader: &Client, conversation: ConversationId, id: ClientMsgId) -> Result<Vec<WireEvent>> {
    let mut events = reader.history(conversation, Range::After(0)).await?.events;
    events.retain(|event| matches!(event.content, EventContent::Message { client_msg_id, .. } if client_msg_id == id));
    Ok(events)
}
