//! What the service tells about calls.

use protocol::limits::{CALL_LEASE_MS, CALL_RING_MS};
use serde_json::{Value, json};

use super::DeviceCalls;
use super::current::{CallStatus, CurrentCall};
use crate::asks::Asker;
use crate::error::ChatError;
use crate::input::{list, text};

impl DeviceCalls {
    pub(crate) fn up(&mut self, hello: &Value) {
        // After a restore from a backup, a seq may be that of another call.
        if std::mem::replace(&mut self.epoch, hello["epoch"].as_u64()) != self.epoch {
            self.seen.clear();
        }
        for call in self.current.iter_mut().chain(&mut self.waiting) {
            call.is_stale = true;
            // Only a connection that has named the seat gets its signals.
            call.renew_ms = 0;
        }
        self.is_available = Some(hello["calls"].is_object());
        self.is_loaded = self.is_available == Some(false);
        self.load();
    }

    pub(crate) fn down(&mut self) {
        self.is_loaded = false;
    }

    fn load(&mut self) {
        if self.is_available == Some(true) {
            self.requests.push((Asker::Connection, json!({"type": "calls"})));
        }
    }

    /// Takes any frame, also an answer: a page of the history may fill a gap in the live events.
    pub(crate) fn on_frame(&mut self, frame: &Value, now_ms: u64, service_ms: u64) {
        let events = match text(frame, "type") {
            "event" => std::slice::from_ref(frame),
            "calls" => list(frame, "calls"),
            "call_signal" => return self.on_signal(frame),
            // A call may be among the events that do not come live.
            "conversation_added" if frame["live_after"] != 0 && text(frame, "conversation").starts_with("p:") => {
                return self.load();
            }
            _ => list(frame, "events"),
        };
        for event in events.iter().filter(|event| event["call"].is_object()) {
            let until_ms = event["call"]["started_ms"].as_u64().unwrap_or(0).saturating_add(CALL_RING_MS);
            self.on_event(event, now_ms, until_ms.saturating_sub(service_ms).min(CALL_RING_MS));
        }
    }

    fn on_signal(&mut self, frame: &Value) {
        if let Some(call) = self.current.as_mut().filter(|call| frame["seat"] == call.seat) {
            call.signals.receive(&frame["body"]);
        }
    }

    fn on_event(&mut self, event: &Value, now_ms: u64, ring_ms: u64) {
        let Some(seq) = event["target"].as_u64().or(event["seq"].as_u64()) else { return };
        let conversation = text(event, "conversation");
        let shown = &event["call"];
        let is_own = event["from"] == self.user.as_str();
        let own_seat = if is_own { &event["client_msg_id"] } else { &shown["seat"] };
        if shown["state"] != "ended" && self.abandoned.iter().any(|seat| own_seat == seat) {
            self.requests.push((Asker::HangUp, json!({"type": "end_call", "conversation": conversation, "seq": seq})));
        }
        for call in self.current.iter_mut().chain(&mut self.waiting).filter(|call| call.conversation == conversation) {
            // The message may come before the answer to `start_call`.
            call.seq = call.seq.or((*own_seat == call.seat).then_some(seq));
            match call.seq {
                Some(known) if known == seq => call.update(shown, now_ms),
                // A conversation has one call at a time.
                Some(known) if known < seq && call.status != CallStatus::Ended => call.lose(),
                _ => {}
            }
        }
        let seen = self.seen.entry(conversation.to_owned()).or_default();
        if seq > *seen && shown["state"] == "ringing" && !is_own {
            self.waiting.push(CurrentCall {
                conversation: conversation.to_owned(),
                seq: Some(seq),
                peer: text(event, "from").to_owned(),
                video: shown["video"] == true,
                shown: shown.clone(),
                deadline_ms: now_ms + ring_ms,
                ..CurrentCall::default()
            });
        }
        *seen = seq.max(*seen);
    }

    pub(crate) fn on_answer(&mut self, request: &Value, answer: &Value, now_ms: u64) {
        if request["type"] == "calls" {
            return self.on_loaded(answer["type"] == "calls", now_ms);
        }
        let seat = request.get("seat").unwrap_or(&request["client_msg_id"]);
        let Some(call) = self.current.as_mut().filter(|call| call.is_seated() && *seat == call.seat) else { return };
        match (text(request, "type"), answer["name"].as_str()) {
            ("call_signal", _) => {}
            ("start_call", None) => call.seq = answer["seq"].as_u64(),
            ("answer_call", None) => call.activate(now_ms),
            (_, None) => call.deadline_ms = now_ms + CALL_LEASE_MS,
            (_, Some("call_taken")) => call.end("answered_elsewhere"),
            (_, Some("call_ended" | "event_not_found")) => call.lose(),
            // An event has shown that the request succeeded, or the next renewal may succeed.
            _ if call.status == CallStatus::Active || (call.outgoing && call.seq.is_some()) => {}
            (_, Some(name)) => {
                call.error = Some(ChatError::of(answer));
                if name == "call_in_progress" { self.load() } else { self.abandon("failed") }
            }
        }
    }

    fn on_loaded(&mut self, is_complete: bool, now_ms: u64) {
        self.is_loaded = true;
        for call in self.current.iter_mut().chain(&mut self.waiting) {
            if is_complete && call.is_stale && call.status == CallStatus::Ringing {
                call.lose();
            }
        }
        self.expire(now_ms);
        self.take_waiting();
        // The call that was in the way does not ring for this user.
        if self.call_in(CallStatus::Calling).is_ok_and(|call| call.error.is_some()) {
            self.abandon("failed");
        }
    }
}
