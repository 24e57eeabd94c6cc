//! The sessions of a worker thread by number. They share one timer, so thousands of idle connections cost little.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use super::context::SessionContext;
use crate::messaging::delivery::message::SessionNumber;

/// Interval of the timer. The timeouts are seconds.
const TICK: Duration = Duration::from_secs(1);
/// Sessions that tick before the requests of the thread get their turn. Thousands would take tens of milliseconds.
const TICKS_AT_ONCE: usize = 256;

#[derive(Clone, Default)]
pub(super) struct SessionRoster(Rc<RefCell<HashMap<SessionNumber, Weak<SessionContext>>>>);

impl SessionRoster {
    /// Ticks until the thread ends.
    pub(super) fn start() -> Self {
        let roster = Self::default();
        let ticking = roster.clone();
        actix::spawn(async move {
            let mut clock = tokio::time::interval(TICK);
            clock.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            loop {
                clock.tick().await;
                ticking.tick().await;
            }
        });
        roster
    }

    pub(super) fn add(&self, session: SessionNumber, context: &Rc<SessionContext>) {
        self.0.borrow_mut().insert(session, Rc::downgrade(context));
    }

    pub(super) fn context(&self, session: SessionNumber) -> Option<Rc<SessionContext>> {
        self.0.borrow().get(&session).and_then(Weak::upgrade)
    }

    async fn tick(&self) {
        let sessions: Vec<SessionNumber> = self.0.borrow().keys().copied().collect();
        for part in sessions.chunks(TICKS_AT_ONCE) {
            for session in part {
                if !self.context(*session).is_some_and(|context| context.tick()) {
                    self.0.borrow_mut().remove(session);
                }
            }
            tokio::task::yield_now().await;
        }
        let mut contexts = self.0.borrow_mut();
        if contexts.capacity() > 4 * contexts.len() + 64 {
            contexts.shrink_to_fit();
        }
    }
}
