//! Passes the requests of a worker thread's sessions to their conversations. Read positions in groups leave together:
//! each one alone would wake two threads on this node, and three on the leader.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::command::ConversationAction;
use chat::ids::ConversationId;
use uuid::Uuid;

use crate::messaging::conversation::AnswerSender;
use crate::messaging::router::{ConversationRequest, Router};

const HELD_FOR: Duration = Duration::from_millis(200);

/// Decides which requests wait. Pure.
struct ReadHolder<T> {
    /// Each with its session.
    held: Vec<(Uuid, T)>,
    last_read: Option<(Uuid, Instant)>,
}

impl<T> ReadHolder<T> {
    /// Returns the requests that leave now, in their order.
    fn add(&mut self, session: Uuid, is_read: bool, request: T, now: Instant) -> impl Iterator<Item = T> + use<T> {
        let before = if is_read { self.last_read.replace((session, now)) } else { None };
        let mut leaving = Vec::new();
        // A client that sends its own reads one after the other would only be slowed.
        let own = if before.is_some_and(|(other, then)| other != session && now - then < HELD_FOR) {
            self.held.push((session, request));
            None
        } else {
            leaving.extend(self.held.extract_if(.., |(other, _)| *other == session).map(|(_, read)| read));
            Some(request)
        };
        leaving.into_iter().chain(own)
    }
}

/// Clones share their state.
#[derive(Clone)]
pub(super) struct HeldReads(Rc<RefCell<ReadHolder<(ConversationRequest, AnswerSender)>>>);

impl HeldReads {
    pub(super) fn new() -> Self {
        Self(Rc::new(RefCell::new(ReadHolder { held: Vec::new(), last_read: None })))
    }

    /// Does the same as [`Router::post_to_leader`]. The requests of one session keep their order.
    pub(super) fn submit(&self, router: &Router, request: ConversationRequest, reply: AnswerSender) {
        let is_read = matches!(request.conversation, ConversationId::Group(_))
            && matches!(request.action, ConversationAction::MarkRead { .. } | ConversationAction::MarkDelivered { .. });
        let was_empty = self.0.borrow().held.is_empty();
        let leaving = self.0.borrow_mut().add(request.order.session, is_read, (request, reply), Instant::now());
        leaving.for_each(|(request, reply)| router.post_to_leader(request, reply));
        if was_empty && !self.0.borrow().held.is_empty() {
            let holder = self.0.clone();
            let router = router.clone();
            actix::spawn(async move {
                router.ticks().next(HELD_FOR).await;
                let held = std::mem::take(&mut holder.borrow_mut().held);
                held.into_iter().for_each(|(_, (request, reply))| router.post_to_leader(request, reply));
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_wait_among_those_of_others_and_hold_up_nothing() {
        let mut holder = ReadHolder { held: Vec::new(), last_read: None };
        let begun = Instant::now();
        let mut add = |session, request: &'static str, at_ms| {
            let now = begun + Duration::from_millis(at_ms);
            holder.add(Uuid::from_u128(session), request.starts_with("read"), request, now).collect::<Vec<_>>()
        };
        assert_eq!([add(1, "read a", 0), add(1, "read b", 1)], [["read a"], ["read b"]]);
        assert!(add(2, "read c", 2).is_empty() && add(3, "read d", 3).is_empty() && add(1, "read e", 4).is_empty());
        assert_eq!(add(4, "send f", 5), ["send f"]);
        assert_eq!(add(2, "send g", 6), ["read c", "send g"]);
        assert_eq!(add(3, "read h", 900), ["read d", "read h"]);
    }
}
