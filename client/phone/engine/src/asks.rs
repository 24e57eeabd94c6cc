//! Requests as JSON, on the queue that the Rust client uses too. Each gets one frame back, if need be a local error.

use std::cell::RefCell;
use std::collections::VecDeque;

use campanile_core::requests::{Failure, Pending, Requests, Settled};
use protocol::errors::ErrorCode;
use protocol::limits;
use protocol::proof::Challenge;
use protocol::wire::WireError;
use serde_json::{Value, json};

use crate::input::{field, text};
use crate::shell::{NEVER, Shell};

/// How long a request of the app waits, also for a connection.
pub(crate) const REQUEST_MS: u64 = 30_000;
/// The user waits for this, and the store is deleted whether the service answers or not.
const LOGOUT_MS: u64 = 5_000;
/// A node answers every request within ten seconds. The rest is for a slow network.
const STALLED_MS: u64 = 45_000;
/// Refusals that pass, before a request is given up. With their pauses they outlast an election.
const REFUSALS: u32 = 30;
/// Each connection wants a proof of work of its own.
const PROOFS: u32 = 3;
/// Further requests of the app are refused.
const WAITING_REQUESTS: usize = 1_000;
/// Room in a frame for its id and a proof.
const ADDED_BYTES: usize = 64;
/// Repeating these would mislead, or fail although the first attempt has succeeded.
const NOT_REPEATED: [&str; 5] = ["signal", "stream", "typing", "change_factors", "change_password"];
/// Parts of the types of requests whose answers can have hundreds of kilobytes.
const PAGES: [&str; 4] = ["history", "conversations", "search", "pins"];

/// Who gets the answer.
#[derive(Debug, PartialEq)]
pub(crate) enum Asker {
    /// Without `repeat` the views decide about each further attempt themselves.
    Views {
        ticket: u64,
        repeat: bool,
    },
    Command {
        id: u64,
        reply: Reply,
    },
    Upload {
        id: u64,
    },
    Logout,
    /// Starts or answers a call.
    Seat,
    /// Declines or ends a call.
    HangUp,
    /// Every connection asks this anew.
    Connection,
}

/// What a command returns of its answer.
#[derive(Debug, PartialEq)]
pub(crate) enum Reply {
    Frame,
    /// The answer tells which calls ring, and this command about one of them goes on.
    Call(Value),
    CallServers,
    FileUrl {
        download: bool,
    },
    /// The address goes into this part of the body, and the command `edit` goes on.
    Caption {
        edit: Value,
        part: &'static str,
    },
}

pub(crate) struct Ask {
    pub(crate) asker: Asker,
    pub(crate) frame: Value,
    refusals: u32,
    proofs: u32,
}

pub(crate) struct Asks {
    requests: Requests<Ask>,
    pub(crate) answers: VecDeque<(Ask, Value)>,
}

impl Asks {
    pub(crate) fn new() -> Self {
        Self { requests: Requests::new(1), answers: VecDeque::new() }
    }

    pub(crate) fn push(&mut self, asker: Asker, frame: Value, shell: &Shell) {
        self.queue(Ask { asker, frame, refusals: 0, proofs: 0 }, shell);
    }

    fn queue(&mut self, ask: Ask, shell: &Shell) {
        let json = ask.frame.to_string();
        // The node would end the connection over it.
        if json.len() + ADDED_BYTES > limits::FRAME_BYTES {
            let message = format!("the request has {} bytes, and a frame holds {}", json.len(), limits::FRAME_BYTES);
            return self.refuse(ask, &WireError::new(ErrorCode::FrameTooLarge, message, ""));
        }
        let deadline_ms = match ask.asker {
            Asker::Command { .. } if self.requests.waiting() >= WAITING_REQUESTS => {
                return self.refuse(ask, &WireError::new(ErrorCode::Overloaded, "too many requests are waiting", ""));
            }
            Asker::Command { .. } | Asker::Seat => shell.now_ms + REQUEST_MS,
            Asker::HangUp => shell.now_ms + limits::CALL_LEASE_MS,
            Asker::Logout => shell.now_ms + LOGOUT_MS,
            _ => NEVER,
        };
        let repeatable = !NOT_REPEATED.contains(&text(&ask.frame, "type"));
        let push = if ask.asker == Asker::Connection { Requests::push_front } else { Requests::push };
        push(&mut self.requests, Pending::new(json, ask, deadline_ms, repeatable));
    }

    pub(crate) fn up(&mut self, hello: &Value) {
        // Pings and new tokens go past the queue.
        self.requests.set_window(field(&hello["limits"], "in_flight").unwrap_or(0usize).saturating_sub(2));
    }

    pub(crate) fn down(&mut self) {
        self.cancel(|asker| matches!(asker, Asker::Views { repeat: false, .. } | Asker::Connection));
        for (ask, failure) in self.requests.disconnected() {
            self.fail(ask, failure);
        }
    }

    pub(crate) fn cancel(&mut self, which: impl Fn(&Asker) -> bool) {
        self.requests.retain(|ask| !which(&ask.asker));
    }

    /// Cancels the app's requests that name a message by its seq, and returns the ids of their commands.
    pub(crate) fn cancel_with_seqs(&mut self) -> Vec<u64> {
        let ids = RefCell::new(Vec::new());
        self.requests.retain(|ask| match ask.asker {
            Asker::Command { id, .. } if names_seq(&ask.frame) => {
                ids.borrow_mut().push(id);
                false
            }
            _ => true,
        });
        ids.into_inner()
    }

    /// Returns the next frame that may be sent now.
    pub(crate) fn next_text(&mut self, shell: &mut Shell) -> Option<String> {
        self.requests.transmit(shell.take_id(), shell.now_ms)
    }

    pub(crate) fn on_answer(&mut self, re: u64, frame: Value, shell: &mut Shell) {
        let Some(Pending { purpose: ask, .. }) = self.requests.in_flight(re) else { return };
        let may_repeat = ask.refusals < REFUSALS && !matches!(ask.asker, Asker::Views { repeat: false, .. });
        // A call repeats its signals itself, and a caller should hear of a limit at once.
        let is_urgent = ask.frame["type"] == "call_signal"
            || (ask.frame["type"] == "start_call" && frame["name"] == "rate_limited");
        if may_repeat
            && !is_urgent
            && frame["type"] == "error"
            && frame["challenge"].is_null()
            && let Ok(error) = serde_json::from_value(frame.clone())
        {
            ask.refusals += 1;
            if let Settled::Failed(ask, failure) = self.requests.refused(re, error, shell.now_ms, shell.random.draw()) {
                self.fail(ask, failure);
            }
            return;
        }
        let Some(mut ask) = self.requests.take(re) else { return };
        if ask.proofs < PROOFS
            && let Some(proof) = proof_for(&frame)
        {
            ask.proofs += 1;
            ask.frame["proof"] = json!(proof);
            return self.queue(ask, shell);
        }
        self.answers.push_back((ask, frame));
    }

    pub(crate) fn tick(&mut self, shell: &Shell) {
        for (ask, failure) in self.requests.expire(shell.now_ms) {
            self.fail(ask, failure);
        }
    }

    /// When the oldest request without an answer was sent.
    pub(crate) fn asked_ms(&self) -> Option<u64> {
        self.requests.oldest_flight_ms()
    }

    /// The size of the largest frame that may be on its way. A shell tells nothing of a frame before it is whole.
    pub(crate) fn waiting_bytes(&self) -> Option<usize> {
        let bytes = |pending: &Pending<Ask>| {
            let kind = text(&pending.purpose.frame, "type");
            if PAGES.iter().any(|page| kind.contains(page)) { limits::HISTORY_PAGE_BYTES } else { pending.json.len() }
        };
        self.requests.flying().map(bytes).max()
    }

    /// When a request without an answer shows that the connection is useless, even if pings are answered.
    pub(crate) fn stalled_ms(&self) -> u64 {
        self.requests.oldest_flight_ms().map_or(NEVER, |since_ms| since_ms + STALLED_MS)
    }

    pub(crate) fn wake_ms(&self, is_online: bool) -> u64 {
        if !self.answers.is_empty() {
            return 0;
        }
        self.requests.next_wakeup_ms(is_online).unwrap_or(NEVER).min(self.stalled_ms())
    }

    fn fail(&mut self, ask: Ask, failure: Failure) {
        let error = match failure {
            Failure::Rejected { error, repeated } if was_done(&ask.frame, &error, repeated) => {
                return self.answers.push_back((ask, json!({"type": "done", "re": 0})));
            }
            Failure::Rejected { error, .. } | Failure::NotSent { last: Some(error) } => error,
            Failure::NotSent { last: None } => {
                WireError::new(ErrorCode::Unavailable, "no connection, nothing was done", "")
            }
            Failure::Unknown { .. } => {
                WireError::new(ErrorCode::OutcomeUnknown, "no answer, it may have been done", "")
            }
        };
        self.refuse(ask, &error);
    }

    fn refuse(&mut self, ask: Ask, error: &WireError) {
        let mut frame = json!(error);
        frame["type"] = json!("error");
        self.answers.push_back((ask, frame));
    }
}

fn names_seq(frame: &Value) -> bool {
    ["seq", "reply_to", "thread", "returns_after", "first", "last"].iter().any(|name| frame[name].as_u64() > Some(0))
        || ["message", "forwarded"].iter().filter_map(|name| frame.get(name)).any(names_seq)
}

/// Returns whether the refusal only says that an earlier attempt has succeeded.
fn was_done(request: &Value, error: &WireError, repeated: bool) -> bool {
    let pair = (text(request, "type"), error.name.as_str());
    error.effect == protocol::errors::Effect::Applied
        || (repeated && matches!(pair, ("leave", "not_a_member") | ("kick", "user_not_found")))
}

/// Does the proof of work that a refusal asks for.
pub(crate) fn proof_for(refusal: &Value) -> Option<String> {
    serde_json::from_value::<Challenge>(refusal.get("challenge")?.clone()).ok()?.meet()
}
