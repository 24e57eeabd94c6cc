//! What waits for an answer or for a time.

use std::collections::BTreeMap;

use serde_json::Value;

use super::Views;
use super::place::Slot;
use crate::json::{Fields, compact};
use crate::output::{ServiceError, ViewEffect};

const RETRY_FIRST_MS: u64 = 250;
const RETRY_MOST_MS: u64 = 15_000;

pub(super) struct Refusal {
    pub(super) error: ServiceError,
    pub(super) retryable: bool,
}

pub(super) type Answer<'a> = Result<&'a Value, &'a Refusal>;
type OnAnswer = Box<dyn FnOnce(&mut Views, Answer) + Send>;
pub(super) type Action = Box<dyn FnOnce(&mut Views) + Send>;

/// Each of these is planned at most once.
#[derive(Clone, PartialEq)]
pub(super) enum Timer {
    RefreshRows,
    Writing(Slot),
    RefreshThread(Slot),
    CountThreads,
    Profiles,
    Name(Slot),
    Presence,
    Typing(Slot, String),
    OwnTyping(Slot),
    Read(Slot),
    RetrySend(Slot),
    Pace,
    AllSent(u64),
    RetryAct(String),
    LateAct(String),
    Reread(Slot),
    Mentions(Slot, u64),
    Expiry,
    Save,
    RetryWrite,
    Review,
    PageDue,
    PagePause(Slot),
    RenewList,
}

struct Planned {
    timer: Timer,
    at_ms: u64,
    action: Action,
}

struct Asked {
    repeat: bool,
    done: OnAnswer,
}

#[derive(Default)]
pub(super) struct Waiting {
    last_number: u64,
    asked: BTreeMap<u64, Asked>,
    planned: Vec<Planned>,
}

impl Views {
    /// Takes the answer to an [`ViewEffect::Ask`], which may be an `error` frame.
    pub fn answered(&mut self, ticket: u64, frame: &Value, now_ms: u64) {
        self.set_time(now_ms);
        let Some(Asked { done, .. }) = self.waiting.asked.remove(&ticket) else { return };
        self.note_restricted(frame);
        if frame["type"] != "error" || frame["effect"] == "applied" {
            return done(self, Ok(frame));
        }
        done(self, Err(&Refusal { error: ServiceError::of(frame), retryable: frame.flag("retryable") }));
    }

    pub fn tick(&mut self, now_ms: u64) {
        self.set_time(now_ms);
        while let Some(index) = self.waiting.planned.iter().position(|planned| planned.at_ms <= now_ms) {
            (self.waiting.planned.remove(index).action)(self);
        }
    }

    /// The time of the next [`Self::tick`]. Ask after [`Self::writes`].
    pub fn wake_at_ms(&self) -> Option<u64> {
        self.waiting.planned.iter().map(|planned| planned.at_ms).min()
    }

    /// A pause does not get longer when the user sets the clock back.
    pub(super) fn set_time(&mut self, now_ms: u64) {
        if now_ms < self.now_ms {
            for planned in &mut self.waiting.planned {
                planned.at_ms = planned.at_ms.saturating_sub(self.now_ms - now_ms);
            }
            self.pace.set_back(now_ms);
        }
        self.now_ms = now_ms;
    }

    pub(super) fn unique_number(&mut self) -> u64 {
        self.waiting.last_number += 1;
        self.waiting.last_number
    }

    /// Makes a request that outlives connections.
    pub(super) fn ask(&mut self, frame: Value, done: impl FnOnce(&mut Self, Answer) + Send + 'static) {
        self.push_request(frame, true, Box::new(done));
    }

    /// Makes one attempt on this connection, and returns its ticket.
    pub(super) fn ask_once(&mut self, frame: Value, done: impl FnOnce(&mut Self, Answer) + Send + 'static) -> u64 {
        self.push_request(frame, false, Box::new(done))
    }

    fn push_request(&mut self, frame: Value, repeat: bool, done: OnAnswer) -> u64 {
        let ticket = self.unique_number();
        self.waiting.asked.insert(ticket, Asked { repeat, done });
        self.effects.push(ViewEffect::Ask { ticket, frame: compact(frame), repeat });
        ticket
    }

    /// Ignores the answer. If the shell has not taken the request yet, it is not sent.
    pub(super) fn withdraw(&mut self, withdrawn: Option<u64>) {
        let Some(withdrawn) = withdrawn else { return };
        self.waiting.asked.remove(&withdrawn);
        self.effects.retain(|effect| !matches!(effect, ViewEffect::Ask { ticket, .. } if *ticket == withdrawn));
    }

    pub(super) fn end_single_attempts(&mut self) {
        self.effects.retain(|effect| !matches!(effect, ViewEffect::Ask { repeat: false, .. }));
        let lost = Refusal { error: ServiceError::unknown_outcome("the connection was lost"), retryable: true };
        let ended: Vec<_> = self.waiting.asked.extract_if(.., |_, asked| !asked.repeat).collect();
        for (_, asked) in ended {
            (asked.done)(self, Err(&lost));
        }
    }

    /// The pause that the service names, or else a growing random one.
    pub(super) fn pause_after_ms(&mut self, refusal: &Refusal, tries: u32) -> u64 {
        refusal.error.retry_after.unwrap_or_else(|| {
            let most_ms = RETRY_MOST_MS.min(RETRY_FIRST_MS << tries.min(16));
            most_ms * (256 + u64::from(self.random()[0])) / 512
        })
    }

    pub(super) fn is_planned(&self, timer: &Timer) -> bool {
        self.waiting.planned.iter().any(|planned| planned.timer == *timer)
    }

    pub(super) fn cancel(&mut self, timer: &Timer) {
        self.waiting.planned.retain(|planned| planned.timer != *timer);
    }

    /// Acts later, unless that is planned already.
    pub(super) fn after(&mut self, timer: Timer, pause_ms: u64, action: impl FnOnce(&mut Self) + Send + 'static) {
        if !self.is_planned(&timer) {
            let at_ms = self.now_ms.saturating_add(pause_ms.max(1));
            self.waiting.planned.push(Planned { timer, at_ms, action: Box::new(action) });
        }
    }

    /// Acts now, and from then on at most once a second.
    pub(super) fn throttled(&mut self, timer: Timer, action: impl FnOnce(&mut Self) + Send + 'static) {
        self.throttled_by(timer, 1_000, action);
    }

    pub(super) fn throttled_by(
        &mut self,
        timer: Timer,
        pause_ms: u64,
        action: impl FnOnce(&mut Self) + Send + 'static,
    ) {
        if let Some(planned) = self.waiting.planned.iter_mut().find(|planned| planned.timer == timer) {
            planned.action = Box::new(move |views| views.throttled_by(timer, pause_ms, action));
        } else {
            self.after(timer, pause_ms, |_| {});
            action(self);
        }
    }
}
