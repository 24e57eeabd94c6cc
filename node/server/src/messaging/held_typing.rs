//! Decides which typing notices of a node leave together. Each one alone would wake three threads on every node. Pure.

use std::time::{Duration, Instant};

use chat::ids::ConversationId;

/// Notices that wait leave at the next multiple of this time.
pub(super) const TYPING_TICK: Duration = Duration::from_millis(100);

pub(super) struct HeldTyping<T> {
    held: Vec<(ConversationId, T)>,
    last_notice: Option<Instant>,
    last_message: Option<Instant>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Departure<T> {
    Now(T),
    /// The caller has to wait for the tick, and to send all notices then.
    FirstOfTick,
    WithOthers,
}

impl<T> HeldTyping<T> {
    pub(super) fn new() -> Self {
        Self { held: Vec::new(), last_notice: None, last_message: None }
    }

    pub(super) fn on_message(&mut self, now: Instant) {
        self.last_message = Some(now);
    }

    /// A notice waits only if others are likely to follow, and no message has passed it since the client sent it.
    pub(super) fn add(&mut self, conversation: ConversationId, notice: T, arrived: Instant) -> Departure<T> {
        let is_among_others = self.last_notice.replace(arrived).is_some_and(|then| arrived - then < TYPING_TICK);
        if !is_among_others || self.last_message >= Some(arrived) {
            return Departure::Now(notice);
        }
        self.held.push((conversation, notice));
        if self.held.len() == 1 { Departure::FirstOfTick } else { Departure::WithOthers }
    }

    /// Takes the notices of one conversation, or all.
    pub(super) fn take(&mut self, only: Option<&ConversationId>) -> Vec<T> {
        let leaving = self.held.extract_if(.., |(conversation, _)| only.is_none_or(|only| only == conversation));
        leaving.map(|(_, notice)| notice).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_wait_only_among_others_and_can_leave_by_conversation() {
        let [one, other] = ["p:ann:bob", "p:ann:cid"].map(|id| id.parse::<ConversationId>().unwrap());
        let mut typing = HeldTyping::new();
        let begun = Instant::now();
        let mut add = |conversation: &ConversationId, at_ms| {
            typing.add(conversation.clone(), at_ms, begun + Duration::from_millis(at_ms))
        };
        assert_eq!([add(&one, 0), add(&one, 100)], [Departure::Now(0), Departure::Now(100)]);
        assert_eq!([add(&one, 110), add(&other, 120)], [Departure::FirstOfTick, Departure::WithOthers]);
        assert_eq!([typing.take(Some(&other)), typing.take(None), typing.take(None)], [vec![120], vec![110], vec![]]);
        typing.on_message(begun + Duration::from_millis(131));
        assert_eq!(typing.add(one, 130, begun + Duration::from_millis(130)), Departure::Now(130));
    }
}
