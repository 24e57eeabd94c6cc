//! Requests that outlive the app: changes of messages, and what was read without a connection. Each is safe to repeat.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::records::{ACT, Promise};
use super::waiting::{Answer, Timer};
use crate::json::{Fields, compact};
use crate::output::{ServiceError, ViewKey};

const ACTS: usize = 1_000;
/// A change that is answered within this time is not shown as waiting.
const LATE_MS: u64 = 1_000;
/// Apps that do not show refusals never discard them.
const REFUSALS: usize = 100;
/// Refusals that pass, before a request is given up.
const TRIES: u32 = 8;

/// The stored form. Later versions must go on reading it.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Act {
    id: String,
    time_ms: u64,
    frame: Value,
    /// That of the frame's seq.
    epoch: Option<u64>,
    is_late: bool,
    error: Option<ServiceError>,
    #[serde(skip)]
    call: Option<u64>,
    /// Of the request that is on its way, or that waits to be repeated.
    #[serde(skip)]
    ticket: Option<u64>,
    #[serde(skip)]
    tries: u32,
}

fn is_read(frame: &Value) -> bool {
    matches!(frame.text("type"), "read" | "read_thread")
}

/// Requests about the same thing leave one after the other.
fn subject(frame: &Value) -> String {
    let field = if is_read(frame) { "thread" } else { "seq" };
    format!("{} {field} {}", frame.text("conversation"), frame.number(field))
}

impl Act {
    pub(super) fn view(&self) -> Option<Value> {
        let is_shown = !is_read(&self.frame) && (self.is_late || self.error.is_some());
        is_shown.then(|| compact(json!({"id": self.id, "request": self.frame, "error": self.error})))
    }
}

impl Views {
    fn act_index(&self, id: &str) -> Option<usize> {
        self.acts.iter().position(|act| act.id == id)
    }

    pub(super) fn request_change(&mut self, call: u64, frame: Value) {
        if self.acts.len() >= ACTS {
            return self.settle(call, Err(ServiceError::outbox_full()));
        }
        let id = self.new_act(frame, Some(call));
        self.records.promises.push(Promise { call, id, replaced: None });
        self.send_acts();
    }

    /// Keeps a read position for the next connection, in place of the one before.
    pub(super) fn keep_read(&mut self, frame: Value) {
        if let Some(index) = self.acts.iter().position(|act| subject(&act.frame) == subject(&frame)) {
            self.end_act(index, None);
        }
        self.new_act(frame, None);
    }

    fn new_act(&mut self, frame: Value, call: Option<u64>) -> String {
        let id = self.make_id();
        let time_ms = self.now_ms.max(self.acts.last().map_or(0, |last| last.time_ms + 1));
        let act =
            Act { id: id.clone(), time_ms, frame, epoch: self.epoch, is_late: !self.online, call, ..Act::default() };
        self.records.put(format!("{ACT}{id}"), &act);
        self.add_act(act);
        id
    }

    pub(super) fn add_act(&mut self, act: Act) {
        if !act.is_late {
            let id = act.id.clone();
            self.after(Timer::LateAct(id.clone()), LATE_MS, move |views| {
                if let Some(index) = views.act_index(&id) {
                    views.acts[index].is_late = true;
                    views.changed.insert(ViewKey::PendingChanges);
                }
            });
        }
        if act.frame["type"] == "read" && act.epoch == self.epoch {
            let slot = self.slot(act.frame.text("conversation"));
            self.places[slot].sure_read = act.frame.number("seq");
        }
        self.acts.insert(self.acts.partition_point(|other| other.time_ms <= act.time_ms), act);
        self.changed.insert(ViewKey::PendingChanges);
    }

    fn end_act(&mut self, index: usize, error: Option<ServiceError>) {
        let act = self.acts.remove(index);
        self.records.delete(format!("{ACT}{}", act.id));
        self.withdraw(act.ticket);
        self.cancel(&Timer::LateAct(act.id));
        self.changed.insert(ViewKey::PendingChanges);
        if let Some(call) = act.call {
            self.settle(call, error.map_or(Ok(Value::Null), Err));
        }
    }

    /// Sends the first request of each subject.
    pub(super) fn send_acts(&mut self) {
        if !self.online {
            return;
        }
        let is_void = |act: &Act, epoch| act.error.is_none() && act.epoch.is_some() && act.epoch != epoch;
        while let Some(index) = self.acts.iter().position(|act| is_void(act, self.epoch)) {
            self.refuse_act(index, ServiceError::not_found("the service was restored from a backup meanwhile"));
        }
        let mut subjects = BTreeSet::new();
        for index in 0..self.acts.len() {
            let act = &self.acts[index];
            if act.error.is_none() && subjects.insert(subject(&act.frame)) && act.ticket.is_none() {
                let id = act.id.clone();
                let ticket = self.ask_once(act.frame.clone(), move |views, answer| views.act_answered(id, answer));
                self.acts[index].ticket = Some(ticket);
            }
        }
    }

    fn act_answered(&mut self, id: String, answer: Answer) {
        let Some(index) = self.act_index(&id) else { return };
        let act = &mut self.acts[index];
        match answer {
            Ok(_) => self.end_act(index, None),
            Err(_) if !self.online => {
                act.ticket = None;
                act.tries = 0;
            }
            Err(refusal) if refusal.retryable && act.tries < TRIES => {
                act.tries += 1;
                let pause_ms = self.pause_after_ms(refusal, self.acts[index].tries - 1);
                self.after(Timer::RetryAct(id.clone()), pause_ms, move |views| {
                    if let Some(index) = views.act_index(&id) {
                        views.acts[index].ticket = None;
                        views.send_acts();
                    }
                });
            }
            Err(refusal) => self.refuse_act(index, refusal.error.clone()),
        }
        self.send_acts();
    }

    /// A refusal is kept if it has a typed text, or if nobody may be waiting for it.
    fn refuse_act(&mut self, index: usize, error: ServiceError) {
        let act = &mut self.acts[index];
        let is_late = act.is_late || self.now_ms >= act.time_ms + LATE_MS;
        if is_read(&act.frame) || !(act.frame.has("body") || is_late) {
            return self.end_act(index, Some(error));
        }
        act.error = Some(error.clone());
        self.records.put(format!("{ACT}{}", act.id), act);
        self.changed.insert(ViewKey::PendingChanges);
        if let Some(call) = act.call.take() {
            self.settle(call, Err(error));
        }
        if let Some(oldest) = (0..self.acts.len()).filter(|index| self.acts[*index].error.is_some()).nth_back(REFUSALS)
        {
            self.end_act(oldest, None);
        }
    }

    /// With a connection, one that waits may be on its way.
    pub(super) fn discard_act(&mut self, id: &str) {
        if self.act_index(id).is_some_and(|index| !self.online || self.acts[index].error.is_some()) {
            self.take_back_act(id);
        }
    }

    pub(super) fn take_back_act(&mut self, id: &str) {
        if let Some(index) = self.act_index(id) {
            self.end_act(index, Some(ServiceError::discarded()));
        }
    }
}
