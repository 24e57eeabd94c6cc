//! Requests that outlive the app: all that the user changes, and what was read without a connection. Each is safe to
//! repeat.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::outbox::Unsent;
use super::people::Profile;
use super::records::{ACT, Promise};
use super::waiting::{Answer, Timer};
use crate::json::{Fields, compact, merged};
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
    /// The service may have it.
    #[serde(default)]
    has_left: bool,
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

/// A mark does too, because a private conversation exists only once its first message has arrived.
fn follows_messages(frame: &Value) -> bool {
    is_membership(frame) || frame["type"] == "mark"
}

/// These keep their order with the messages of their group.
fn is_membership(frame: &Value) -> bool {
    frame.has("group")
}

pub(super) fn conversation_of(frame: &Value) -> Option<String> {
    frame.owned("conversation").or_else(|| Some(format!("g:{}", frame["group"].as_str()?)))
}

/// Requests about the same thing leave one after the other.
fn subject(frame: &Value) -> String {
    let (topic, number) = match frame.text("type") {
        "read" | "read_thread" => ("read", frame.number("thread")),
        "follow_thread" => ("follow", frame.number("thread")),
        "set_profile" => ("profile", 0),
        _ => ("seq", frame.number("seq")),
    };
    format!("{} {topic} {number}", conversation_of(frame).unwrap_or_default())
}

impl Act {
    pub(super) fn view(&self) -> Option<Value> {
        let is_shown = !is_read(&self.frame) && (self.is_late || self.error.is_some());
        is_shown.then(|| compact(json!({"id": self.id, "request": self.frame, "error": self.error})))
    }

    /// What its command returns.
    fn result(&self) -> Value {
        json!(conversation_of(&self.frame).filter(|_| self.frame["type"] == "create_group"))
    }
}

impl Views {
    fn act_index(&self, id: &str) -> Option<usize> {
        self.acts.iter().position(|act| act.id == id)
    }

    /// The frames of those that are not refused, oldest first.
    pub(super) fn waiting_acts(&self) -> impl Iterator<Item = &Value> {
        self.acts.iter().filter(|act| act.error.is_none()).map(|act| &act.frame)
    }

    /// Ends the commands of the changes that wait, when no answer is to be expected soon. Their refusals are kept.
    pub fn release_changes(&mut self) {
        for index in 0..self.acts.len() {
            if let Some(call) = self.acts[index].call.take() {
                self.acts[index].is_late = true;
                self.changed.insert(ViewKey::PendingChanges);
                self.settle(call, Ok(self.acts[index].result()));
            }
        }
    }

    pub(super) fn is_behind_membership(&self, unsent: &Unsent) -> bool {
        let mut earlier = self.acts.iter().filter(|act| act.error.is_none() && act.time_ms < unsent.time_ms);
        earlier
            .any(|act| is_membership(&act.frame) && conversation_of(&act.frame).as_ref() == Some(&unsent.conversation))
    }

    fn is_behind_message(&self, act: &Act) -> bool {
        let mut earlier = self.outbox.waiting().map(|pending| &pending.unsent).filter(|one| one.time_ms < act.time_ms);
        follows_messages(&act.frame)
            && earlier.any(|one| conversation_of(&act.frame).as_ref() == Some(&one.conversation))
    }

    fn save_act(&mut self, index: usize) {
        self.records.put(format!("{ACT}{}", self.acts[index].id), &self.acts[index]);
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

    pub(super) fn new_act(&mut self, frame: Value, call: Option<u64>) -> String {
        let id = self.make_id();
        let mut time_ms = self.now_ms.max(self.acts.last().map_or(0, |last| last.time_ms + 1));
        if follows_messages(&frame) {
            time_ms = time_ms.max(self.outbox.last_time_ms + 1);
        }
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
        if is_membership(&act.frame) {
            self.outbox.last_time_ms = self.outbox.last_time_ms.max(act.time_ms);
        }
        self.preview_changed(&act.frame);
        self.acts.insert(self.acts.partition_point(|other| other.time_ms <= act.time_ms), act);
    }

    fn end_act(&mut self, index: usize, error: Option<ServiceError>) {
        let act = self.acts.remove(index);
        self.records.delete(format!("{ACT}{}", act.id));
        self.withdraw(act.ticket);
        self.cancel(&Timer::LateAct(act.id.clone()));
        self.preview_changed(&act.frame);
        if let Some(call) = act.call {
            self.settle(call, error.map_or(Ok(act.result()), Err));
        }
    }

    /// After a restore, a seq may be that of another message.
    pub(super) fn carry_acts_over(&mut self) {
        let is_open = |act: &Act, epoch| act.error.is_none() && act.epoch != epoch;
        while let Some(index) = self.acts.iter().position(|act| is_open(act, self.epoch)) {
            let act = &mut self.acts[index];
            if act.epoch.is_some() && (act.frame.has("seq") || act.frame.has("thread")) {
                self.refuse_act(index, ServiceError::restored());
            } else {
                act.epoch = self.epoch;
                self.save_act(index);
            }
        }
    }

    /// Sends the first request of each subject.
    pub(super) fn send_acts(&mut self) {
        if !self.online {
            return;
        }
        let mut subjects = BTreeSet::new();
        for index in 0..self.acts.len() {
            let act = &self.acts[index];
            let is_first = act.error.is_none() && subjects.insert(subject(&act.frame));
            if is_first && act.ticket.is_none() && !self.is_behind_message(act) {
                self.send_act(index);
            }
        }
    }

    fn send_act(&mut self, index: usize) {
        if !std::mem::replace(&mut self.acts[index].has_left, true) {
            self.save_act(index);
        }
        let Act { id, frame, .. } = &self.acts[index];
        let id = id.clone();
        let ticket = if frame["type"] == "set_profile" {
            let frame = json!({"type": "profiles", "users": [self.user]});
            self.ask_once(frame, move |views, answer| views.replace_profile(id, answer))
        } else {
            self.ask_once(frame.clone(), move |views, answer| views.act_answered(id, answer))
        };
        self.acts[index].ticket = Some(ticket);
    }

    /// The service replaces the whole profile, so what is to stay was read first.
    fn replace_profile(&mut self, id: String, old: Answer) {
        let (Ok(old), Some(index)) = (old, self.act_index(&id)) else { return self.act_answered(id, old) };
        let profile = merged(json!(Profile::of(&old["profiles"][0])), self.acts[index].frame["changes"].clone());
        let ticket = self.ask_once(json!({"type": "set_profile", "profile": profile}), move |views, answer| {
            if answer.is_ok() {
                views.take_profile(&views.user.clone(), Profile::of(&profile));
            }
            views.act_answered(id, answer);
        });
        self.acts[index].ticket = Some(ticket);
    }

    fn act_answered(&mut self, id: String, answer: Answer) {
        let Some(index) = self.act_index(&id) else { return };
        let act = &mut self.acts[index];
        let holds_messages = is_membership(&act.frame);
        match answer {
            Ok(_) => {
                let frame = act.frame.clone();
                self.end_act(index, None);
                if frame["type"] == "follow_thread" {
                    self.thread_followed(&frame);
                }
            }
            // An earlier attempt may have been carried out.
            Err(refusal) if act.frame["type"] == "leave" && refusal.error.name == "not_a_member" => {
                self.end_act(index, None);
            }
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
        if holds_messages {
            self.send_all();
        }
    }

    /// A refusal is kept if it has a typed text, or if nobody may be waiting for it.
    fn refuse_act(&mut self, index: usize, error: ServiceError) {
        let act = &mut self.acts[index];
        let is_late = act.is_late || self.now_ms >= act.time_ms + LATE_MS;
        if is_read(&act.frame) || !(act.frame.has("body") || is_late) {
            return self.end_act(index, Some(error));
        }
        act.error = Some(error.clone());
        if let Some(call) = act.call.take() {
            self.settle(call, Err(error));
        }
        self.save_act(index);
        self.preview_changed(&self.acts[index].frame.clone());
        if let Some(oldest) = (0..self.acts.len()).filter(|index| self.acts[*index].error.is_some()).nth_back(REFUSALS)
        {
            self.end_act(oldest, None);
        }
    }

    /// Removes a change that was refused or has never left, and returns whether it did.
    pub(super) fn discard_act(&mut self, id: &str) -> bool {
        let is_possible = self.acts.iter().any(|act| act.id == id && (act.error.is_some() || !act.has_left));
        if is_possible {
            self.take_back_act(id);
            self.send_acts();
            self.send_all();
        }
        is_possible
    }

    pub(super) fn take_back_act(&mut self, id: &str) {
        if let Some(index) = self.act_index(id) {
            self.end_act(index, Some(ServiceError::discarded()));
        }
    }
}
