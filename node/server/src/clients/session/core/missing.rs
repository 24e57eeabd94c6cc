//! Messages that the client has to send again: they were rejected for now, or their outcome is unknown. Messages that
//! name one of them as predecessor are rejected too. So a client that sends without waiting keeps its order.

use std::collections::VecDeque;

use chat::ids::ClientMsgId;
use chat::limits;

/// The newest is last. The limit equals the number of requests that a client may have in flight, so every id that the
/// client can still name is here.
#[derive(Debug, Default)]
pub(super) struct MissingMessages(VecDeque<MissingMessage>);

#[derive(Debug)]
struct MissingMessage {
    id: ClientMsgId,
    refused_ms: u64,
}

impl MissingMessages {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, now_ms: u64, id: Option<ClientMsgId>) {
        let Some(id) = id else { return };
        self.remove(id);
        if self.0.len() == limits::SESSION_IN_FLIGHT {
            self.0.pop_front();
        }
        self.0.push_back(MissingMessage { id, refused_ms: now_ms });
    }

    pub(super) fn last_refused_ms(&self) -> Option<u64> {
        self.0.back().map(|missing| missing.refused_ms)
    }

    /// The message was sent again, or it is stored after all.
    pub(super) fn remove(&mut self, id: ClientMsgId) {
        self.0.retain(|missing| missing.id != id);
    }

    pub(super) fn contains(&self, after: Option<ClientMsgId>) -> bool {
        after.is_some_and(|after| self.0.iter().any(|missing| missing.id == after))
    }
}

#[cfg(test)]
mod tests {
    use chat::errors::ErrorCode;
    use serde_json::json;
    use uuid::Uuid;

    use super::super::SessionCore;
    use super::super::tests::{event, group, live, take_effects, user};
    use super::*;
    use crate::messaging::conversation::ActionFailure;
    use crate::messaging::delivery::live::{LiveDelivery, LiveEvent};

    fn id(n: u64) -> Uuid {
        Uuid::from_u128(n.into())
    }

    fn frame(n: u64, after: Option<u64>) -> String {
        let body = json!({"kind": "text", "text": "hi"});
        let after = after.map(id);
        json!({"id": n, "type": "send", "to": {"group": id(1)}, "client_msg_id": id(n), "body": body, "after": after})
            .to_string()
    }

    fn send(core: &mut SessionCore, n: u64, after: Option<u64>) -> (Vec<String>, usize) {
        core.on_text(0, &frame(n, after));
        let (written, effects) = take_effects(core);
        (written, effects.len())
    }

    fn rejected() -> (Vec<String>, usize) {
        (vec!["error:predecessor_missing".to_owned()], 0)
    }

    fn submitted() -> (Vec<String>, usize) {
        (Vec::new(), 1)
    }

    #[test]
    fn nothing_passes_a_message_that_was_refused_for_now() {
        let mut core = live(0);
        assert_eq!(send(&mut core, 10, None), submitted());
        core.on_answer(0, 1, Err(ActionFailure::TooOften { retry_after_ms: 500 }));
        assert_eq!(take_effects(&mut core).0, ["error:rate_limited"]);
        assert_eq!(send(&mut core, 11, Some(10)), rejected());
        assert_eq!(send(&mut core, 12, Some(11)), rejected());
        assert_eq!(send(&mut core, 13, None), submitted(), "without a predecessor there is nothing to wait for");
        for (n, after) in [(10, None), (11, Some(10)), (12, Some(11))] {
            assert_eq!(send(&mut core, n, after), submitted());
        }
        // A final rejection does not block later messages.
        core.on_answer(0, 3, Err(ActionFailure::Rejected(ErrorCode::Forbidden)));
        assert_eq!(take_effects(&mut core).0, ["error:forbidden"]);
        assert_eq!(send(&mut core, 14, Some(10)), submitted());
    }

    #[test]
    fn a_message_that_was_never_looked_at_is_missing_too() {
        let mut core = live(0);
        core.rate_limited(0, &frame(10, None), 70);
        assert_eq!(take_effects(&mut core).0, ["error:rate_limited"]);
        assert_eq!(send(&mut core, 11, Some(10)), rejected());
        // The event shows that the message was stored after all.
        let sent = Some((user("alice"), ClientMsgId(id(10))));
        let events = [LiveEvent { sent, ..event(1) }];
        core.on_delivery(0, LiveDelivery::Events { conversation: &group(1), events: &events });
        assert_eq!(take_effects(&mut core).0, ["event:1"]);
        assert_eq!(send(&mut core, 11, Some(10)), submitted());
    }

    #[test]
    fn as_many_are_remembered_as_a_client_may_have_unanswered() {
        let mut missing = MissingMessages::default();
        let ids: Vec<_> = (0..=limits::SESSION_IN_FLIGHT as u64).map(|n| ClientMsgId(id(n))).collect();
        ids.iter().for_each(|id| missing.add(0, Some(*id)));
        assert!(!missing.contains(Some(ids[0])) && ids[1..].iter().all(|id| missing.contains(Some(*id))));
    }
}
