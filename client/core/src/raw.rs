//! Events as JSON, for clients that must pass on what a newer node sends.

use protocol::ids::ConversationId;
use serde_json::Value;

use crate::delivery::Sequenced;
use crate::event::ClientEvent;

/// An event of which only the place is read.
#[derive(Debug)]
pub struct RawEvent {
    conversation: ConversationId,
    seq: u64,
    json: Value,
}

impl RawEvent {
    /// Returns `None` unless the event has a conversation and a `seq`.
    pub fn new(json: Value) -> Option<Self> {
        Some(Self { conversation: json["conversation"].as_str()?.parse().ok()?, seq: json["seq"].as_u64()?, json })
    }
}

/// What a delivery of [`RawEvent`]s passes on.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RawItem {
    Event(Value),
    /// The events up to `through` will not come, because the service no longer has them.
    Skipped {
        conversation: ConversationId,
        through: u64,
    },
    Notice(Box<ClientEvent>),
}

impl From<ClientEvent> for RawItem {
    fn from(notice: ClientEvent) -> Self {
        match notice {
            ClientEvent::MustResync { conversation, next_seq, .. } => {
                Self::Skipped { conversation, through: next_seq.saturating_sub(1) }
            }
            other => Self::Notice(Box::new(other)),
        }
    }
}

impl Sequenced for RawEvent {
    type Item = RawItem;

    fn conversation(&self) -> &ConversationId {
        &self.conversation
    }

    fn seq(&self) -> u64 {
        self.seq
    }

    fn into_item(self) -> RawItem {
        RawItem::Event(self.json)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::delivery::Delivery;

    #[test]
    fn a_skip_ends_a_gap_and_unknown_events_pass_unchanged() {
        let event = |seq: u64| json!({"conversation": "p:a:b", "seq": seq, "event": "new_kind", "more": [1]});
        let conversation: ConversationId = "p:a:b".parse().unwrap();
        let mut delivery = Delivery::new([]);
        delivery.skip_to(conversation.clone(), 2);
        delivery.on_event(RawEvent::new(event(900)).unwrap());
        let page = delivery.next_backfill().unwrap();
        assert_eq!(page.after, 2);

        delivery.skip_to(conversation, 899);
        delivery.on_page(&page, vec![RawEvent::new(event(3)).unwrap()], 900);
        assert_eq!(delivery.pop(), Some(RawItem::Event(event(900))));
        assert_eq!(delivery.pop(), None);
        assert_eq!(delivery.next_backfill(), None);
    }
}
