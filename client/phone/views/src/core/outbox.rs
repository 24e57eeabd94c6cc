//! Messages on their way. Those of one conversation leave one after the other, in their order, but texts do not wait
//! for files.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::place::{Slot, group_of};
use super::records::{PACE, Promise, UNSENT};
use super::timeline::Goal;
use super::uploads::Upload;
use super::waiting::{Answer, Timer};
use crate::json::{Fields, merged};
use crate::message::Message;
use crate::output::{ServiceError, ViewEffect};

const OUTBOX_MESSAGES: usize = 1_000;
/// `wait_sent` still knows this many messages that have left the outbox.
const RESULTS: usize = 1_000;

/// The stored form. Later versions must go on reading it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Unsent {
    pub(super) id: String,
    pub(super) conversation: String,
    /// No two have the same, so that their order outlives a restart.
    pub(super) time_ms: u64,
    pub(super) frame: Value,
    /// That of the seqs which the frame names.
    epoch: Option<u64>,
    /// When it was sent for the first time.
    pub(super) tried_ms: Option<u64>,
    /// Why it is not sent again.
    pub(super) error: Option<ServiceError>,
    pub(super) upload: Option<Upload>,
    /// Whether it is a reply whose readers only the service knows. Earlier versions did not store this.
    inherits: Option<bool>,
}

impl Unsent {
    /// For a record of an earlier version, whose original may not have been loaded, and which a restore may have
    /// failed already.
    fn may_inherit(&self) -> bool {
        let Self { frame, error, .. } = self;
        let was_reply = !frame.has("forwarded") && error.as_ref().is_some_and(|it| it.name == "event_not_found");
        is_for_group(frame) && !frame.has("thread") && (frame.has("reply_to") || was_reply)
    }
}

/// Whether a frame goes to a group, and names no recipients.
fn is_for_group(frame: &Value) -> bool {
    frame["to"].has("group") && frame.list("only_to").is_empty()
}

pub(super) struct Pending {
    pub(super) unsent: Unsent,
    pub(super) slot: Slot,
    /// After its ack it stays here until its event comes.
    pub(super) seq: Option<u64>,
    /// Of the request that is on its way.
    ticket: Option<u64>,
    tries: u32,
    /// It has waited for a connection, or behind a message that has. Only these are paced.
    is_backlog: bool,
    /// Those of `wait_sent`.
    calls: Vec<u64>,
}

impl Pending {
    fn is_waiting(&self) -> bool {
        self.seq.is_none() && self.unsent.error.is_none()
    }

    pub(super) fn lacks_file(&self) -> bool {
        self.is_waiting() && self.unsent.upload.as_ref().is_some_and(|upload| !upload.is_done)
    }

    pub(super) fn view(&self, user: &str) -> Value {
        let Unsent { id, conversation, time_ms, frame, error, upload, .. } = &self.unsent;
        let event = json!({"conversation": conversation, "time_ms": time_ms, "from": user, "client_msg_id": id});
        let mut view = Message::read(&merged(frame.clone(), event), user).view();
        if let Some(upload) = upload.as_ref().filter(|_| self.is_waiting() && view.has("attachment")) {
            view["attachment"]["progress"] = json!(if upload.is_done { 1.0 } else { upload.progress });
        }
        // Until then the body lacks the file's address, which typed models require.
        if upload.as_ref().is_some_and(|upload| !upload.is_done) {
            view["body"] = Value::Null;
        }
        let status = match (self.seq, error) {
            (Some(_), _) => "sent",
            (None, Some(_)) => "failed",
            (None, None) => "sending",
        };
        merged(view, json!({"status": status, "seq": self.seq, "error": error}))
    }
}

#[derive(Default)]
pub(super) struct Outbox {
    /// Oldest first.
    pub(super) pending: Vec<Pending>,
    pub(super) last_time_ms: u64,
    results: VecDeque<(String, Result<u64, ServiceError>)>,
}

impl Outbox {
    pub(super) fn waiting(&self) -> impl Iterator<Item = &Pending> {
        self.pending.iter().filter(|pending| pending.is_waiting())
    }

    pub(super) fn mark_backlog(&mut self) {
        self.pending.iter_mut().for_each(|pending| pending.is_backlog = true);
    }

    pub(super) fn remember(&mut self, id: &str, result: Result<u64, ServiceError>) {
        if self.results.len() == RESULTS {
            self.results.pop_front();
        }
        self.results.push_back((id.to_owned(), result));
    }

    pub(super) fn result(&self, id: &str) -> Option<&Result<u64, ServiceError>> {
        self.results.iter().rfind(|(sent, _)| sent == id).map(|(_, result)| result)
    }
}

/// Removes the seqs of other messages from a frame, and returns whether it had any.
fn drop_seqs(frame: &mut Value) -> bool {
    let forwarded = frame.get_mut("forwarded").and_then(Value::as_object_mut).and_then(|origin| origin.remove("seq"));
    let named = ["reply_to", "thread"].map(|name| frame.as_object_mut()?.remove(name));
    forwarded.iter().chain(named.iter().flatten()).any(|seq| !seq.is_null())
}

impl Views {
    /// The index of a message that the service has not acknowledged.
    pub(super) fn unsent_index(&self, id: &str) -> Option<usize> {
        self.outbox.pending.iter().position(|pending| pending.unsent.id == id && pending.seq.is_none())
    }

    pub(super) fn has_unsent(&self, slot: Slot) -> bool {
        self.outbox.pending.iter().any(|pending| pending.slot == slot)
    }

    pub(super) fn outbox_changed(&mut self, slot: Slot) {
        self.messages_changed(slot);
        self.update(slot);
    }

    pub(super) fn save_unsent(&mut self, index: usize) {
        let Pending { unsent, slot, .. } = &self.outbox.pending[index];
        self.records.put(format!("{UNSENT}{}", unsent.id), unsent);
        self.outbox_changed(*slot);
    }

    /// Returns its index.
    pub(super) fn add_unsent(&mut self, mut unsent: Unsent) -> usize {
        unsent.inherits = unsent.inherits.or(Some(unsent.may_inherit()));
        let slot = self.slot(&unsent.conversation);
        self.outbox.last_time_ms = self.outbox.last_time_ms.max(unsent.time_ms);
        if self.belongs(&unsent.frame, None) {
            let row = &mut self.places[slot].row;
            row.active_ms = row.active_ms.max(unsent.time_ms);
            self.enlist(slot);
        }
        let index = self.outbox.pending.partition_point(|pending| pending.unsent.time_ms <= unsent.time_ms);
        let is_backlog = self.outbox.waiting().any(|pending| pending.slot == slot && pending.is_backlog);
        let pending = Pending { unsent, slot, seq: None, ticket: None, tries: 0, is_backlog, calls: Vec::new() };
        self.outbox.pending.insert(index, pending);
        index
    }

    pub(super) fn send(&mut self, call: u64, slot: Slot, mut frame: Value, upload: Option<Value>) {
        if self.outbox.pending.len() >= OUTBOX_MESSAGES {
            return self.settle(call, Err(ServiceError::outbox_full()));
        }
        frame["to"] = match &self.parent(slot).peer {
            Some(peer) => json!({"user": peer}),
            None => json!({"group": group_of(&self.parent(slot).id)}),
        };
        if let Some(thread) = self.places[slot].thread {
            // A node without threads makes a plain reply of it.
            frame = merged(json!({"thread": thread, "reply_to": thread}), frame);
        }
        if let Err(error) = self.set_recipients(slot, &mut frame) {
            return self.settle(call, Err(error));
        }
        // A recalled original may have lost its recipients.
        let inherits = is_for_group(&frame)
            && frame.has("reply_to")
            && self.places[slot].thread.is_none()
            && !self.message(&self.parent(slot).id, frame.number("reply_to")).has("body");
        // The message stands at the end, and its author expects to see it.
        if self.window_mut(slot).is_some_and(|window| window.last.is_some()) {
            self.move_timeline(slot, Some(Goal::End));
        }
        self.queue(call, self.places[slot].parent, frame, upload.map(Upload::new), inherits, None);
    }

    fn queue(
        &mut self,
        call: u64,
        slot: Slot,
        frame: Value,
        upload: Option<Upload>,
        inherits: bool,
        replaced: Option<Unsent>,
    ) {
        let id = self.make_id();
        let conversation = self.places[slot].id.clone();
        let time_ms = self.now_ms.max(self.outbox.last_time_ms + 1);
        let epoch = self.reply_epoch(&conversation, frame.number("reply_to"));
        let index = self.add_unsent(Unsent {
            id: id.clone(),
            conversation,
            time_ms,
            frame,
            epoch,
            tried_ms: None,
            error: None,
            upload,
            inherits: Some(inherits),
        });
        self.save_unsent(index);
        self.settle(call, Ok(json!(id)));
        self.records.promises.push(Promise { call, id, replaced });
        self.send_next(slot);
        self.start_uploads();
    }

    pub(super) fn resend(&mut self, call: u64, id: &str) {
        let Some(index) = self.unsent_index(id).filter(|index| !self.outbox.pending[*index].is_waiting()) else {
            return self.settle(call, Err(ServiceError::not_found("no failed message has this id")));
        };
        let unsent = &self.outbox.pending[index].unsent;
        let inherits = unsent.inherits == Some(true);
        // A restore takes `reply_to` away. Without it, a reply that inherits its readers would reach everybody.
        if inherits && !unsent.frame.has("reply_to") {
            return self.settle(call, Err(ServiceError::unknown_readers()));
        }
        let Pending { unsent, slot, .. } = self.remove_unsent(index);
        let upload = unsent.upload.clone().map(Upload::renewed);
        self.queue(call, slot, unsent.frame.clone(), upload, inherits, Some(unsent));
    }

    fn remove_unsent(&mut self, index: usize) -> Pending {
        let pending = self.outbox.pending.remove(index);
        self.records.delete(format!("{UNSENT}{}", pending.unsent.id));
        self.withdraw(pending.ticket);
        self.outbox_changed(pending.slot);
        pending
    }

    /// Removes a message that has failed or has never left, and returns whether it did. Any other may have arrived.
    pub(super) fn discard_message(&mut self, id: &str) -> bool {
        let Some(index) = self.unsent_index(id) else { return false };
        let pending = &self.outbox.pending[index];
        if pending.is_waiting() && pending.unsent.tried_ms.is_some() {
            return false;
        }
        self.conclude(index, Err(ServiceError::discarded()));
        let Pending { unsent, slot, .. } = self.remove_unsent(index);
        if let Some(upload) = unsent.upload {
            self.effects.push(ViewEffect::StopUpload { id: unsent.id, upload: upload.for_shell() });
        }
        self.send_next(slot);
        self.send_acts();
        self.start_uploads();
        true
    }

    /// Removes a message that could not be stored, before the shell has heard of it.
    pub(super) fn take_back_message(&mut self, taken: &str) {
        let Some(index) = self.unsent_index(taken) else { return };
        let slot = self.remove_unsent(index).slot;
        self.effects.retain(|effect| !matches!(effect, ViewEffect::Upload { id, .. } if id == taken));
        if self.places[slot].row.head == 0 && !self.has_unsent(slot) {
            self.places[slot].is_listed = false;
        }
    }

    pub(super) fn wait_sent(&mut self, call: u64, id: &str) {
        if let Some(pending) = self.unsent_index(id).map(|index| &mut self.outbox.pending[index]) {
            let Some(error) = pending.unsent.error.clone() else { return pending.calls.push(call) };
            return self.settle(call, Err(error));
        }
        let result = match self.outbox.result(id) {
            Some(result) => result.clone().map(Value::from),
            None => Err(ServiceError::not_found("no unsent or recently sent message has this id")),
        };
        self.settle(call, result);
    }

    fn conclude(&mut self, index: usize, result: Result<u64, ServiceError>) {
        for call in std::mem::take(&mut self.outbox.pending[index].calls) {
            self.settle(call, result.clone().map(Value::from));
        }
        self.outbox.remember(&self.outbox.pending[index].unsent.id.clone(), result);
    }

    pub(super) fn send_all(&mut self) {
        for index in 0..self.outbox.pending.len() {
            if self.outbox.pending[index].seq.is_none() {
                self.send_next(self.outbox.pending[index].slot);
            }
        }
    }

    /// The conversation's next message that may leave, if none is on its way.
    fn next_to_send(&self, slot: Slot) -> Option<usize> {
        let is_busy = self.outbox.pending.iter().any(|pending| pending.slot == slot && pending.ticket.is_some());
        if !self.online || is_busy || self.is_planned(&Timer::RetrySend(slot)) {
            return None;
        }
        let mut is_behind_file = false;
        let index = self.outbox.pending.iter().position(|pending| {
            is_behind_file |= pending.slot == slot && pending.lacks_file();
            pending.slot == slot && pending.is_waiting() && !(is_behind_file && pending.unsent.upload.is_some())
        })?;
        (!self.is_behind_membership(&self.outbox.pending[index].unsent)).then_some(index)
    }

    pub(super) fn send_next(&mut self, slot: Slot) {
        while let Some(index) = self.next_to_send(slot) {
            if let Some(pause_ms) = self.pace.pause_ms(self.now_ms).filter(|_| self.outbox.pending[index].is_backlog) {
                return self.after(Timer::Pace, pause_ms, Self::send_all);
            }
            let unsent = &mut self.outbox.pending[index].unsent;
            let id = unsent.id.clone();
            let frame = merged(unsent.frame.clone(), json!({"type": "send", "id": null, "client_msg_id": id}));
            match unsent.tried_ms {
                None => {
                    unsent.tried_ms = Some(self.now_ms);
                    self.save_unsent(index);
                }
                // The service has forgotten the id by now, so once more might be twice.
                Some(tried_ms) if self.now_ms.saturating_sub(tried_ms) >= self.limits.number("dedupe_window_ms") => {
                    self.fail_message(index, ServiceError::unknown_outcome("the message may or may not have arrived"));
                    continue;
                }
                Some(_) => {}
            }
            self.pace.count(self.now_ms);
            self.records.put(PACE.to_owned(), &self.pace);
            let ticket = self.ask_once(frame, move |views, answer| views.send_answered(&id, answer));
            self.outbox.pending[index].ticket = Some(ticket);
        }
    }

    fn send_answered(&mut self, id: &str, answer: Answer) {
        let Some(index) = self.unsent_index(id) else { return };
        let pending = &mut self.outbox.pending[index];
        pending.ticket = None;
        let slot = pending.slot;
        match answer {
            Ok(ack) => self.acknowledged(index, ack.number("seq")),
            // It goes out again with the next connection.
            Err(_) if !self.online => {}
            Err(refusal) if refusal.retryable => {
                pending.tries += 1;
                let pause_ms = self.pause_after_ms(refusal, self.outbox.pending[index].tries);
                self.after(Timer::RetrySend(slot), pause_ms, move |views| views.send_next(slot));
            }
            Err(refusal) => {
                if !(refusal.error.name == "file_not_found" && self.upload_again(index)) {
                    self.fail_message(index, refusal.error.clone());
                }
                self.send_next(slot);
            }
        }
    }

    /// It is not sent, unless the user wants it once more.
    pub(super) fn fail_message(&mut self, index: usize, error: ServiceError) {
        self.conclude(index, Err(error.clone()));
        self.outbox.pending[index].unsent.error = Some(error);
        self.save_unsent(index);
        self.send_acts();
    }

    /// After a restore, a reply would answer another message. It fails and is no reply any more, so that it quotes
    /// nothing wrong, and `resend` sends what the user sees. `old` stands in where a message knows no epoch.
    pub(super) fn carry_messages_over(&mut self, old: Option<u64>) {
        for index in 0..self.outbox.pending.len() {
            let Pending { unsent, seq: None, .. } = &mut self.outbox.pending[index] else { continue };
            let own = std::mem::replace(&mut unsent.epoch, self.epoch);
            if own.or(old).is_some_and(|epoch| Some(epoch) != self.epoch) && drop_seqs(&mut unsent.frame) {
                self.fail_message(index, ServiceError::restored());
            } else if own != self.epoch {
                self.save_unsent(index);
            }
        }
    }

    fn acknowledged(&mut self, index: usize, seq: u64) {
        let pending = &mut self.outbox.pending[index];
        pending.seq = Some(seq);
        pending.ticket = None;
        pending.unsent.error = None;
        let slot = pending.slot;
        self.records.delete(format!("{UNSENT}{}", pending.unsent.id));
        self.conclude(index, Ok(seq));
        self.outbox_changed(slot);
        self.drop_delivered(slot);
        self.send_next(slot);
        self.send_acts();
        self.start_uploads();
    }

    /// A message's event may come before its ack.
    pub(super) fn own_message_seen(&mut self, event: &Value) {
        if event["from"] == self.user
            && let Some(index) = self.unsent_index(event.text("client_msg_id"))
        {
            self.acknowledged(index, event.number("seq"));
        }
    }

    /// Drops the messages whose events have come.
    pub(super) fn drop_delivered(&mut self, slot: Slot) {
        let held = self.places[slot].held.unwrap_or(0);
        let before = self.outbox.pending.len();
        self.outbox.pending.retain(|pending| pending.slot != slot || pending.seq.is_none_or(|seq| seq > held));
        if self.outbox.pending.len() < before {
            self.outbox_changed(slot);
            self.save_at_once();
        }
    }
}
