//! One call, as this device takes part in it.

use protocol::limits::{CALL_LEASE_MS, CALL_RENEW_MS};
use serde::Serialize;
use serde_json::{Value, json};

use super::signals::SignalStream;
use crate::error::ChatError;
use crate::input::{text, without_nulls};

#[derive(Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum CallStatus {
    Calling,
    #[default]
    Ringing,
    Answering,
    Active,
    Ended,
}

#[derive(Default)]
pub(super) struct CurrentCall {
    pub(super) conversation: String,
    /// It is missing until the service has stored the call.
    pub(super) seq: Option<u64>,
    pub(super) peer: String,
    pub(super) outgoing: bool,
    pub(super) video: bool,
    pub(super) status: CallStatus,
    /// It is empty unless this device has called or answered.
    pub(super) seat: String,
    /// The newest state that the service has told.
    pub(super) shown: Value,
    pub(super) reason: Option<String>,
    pub(super) error: Option<ChatError>,
    /// The call ends then, even if the service cannot be reached.
    pub(super) deadline_ms: u64,
    pub(super) renew_ms: u64,
    /// The present connection has not mentioned it yet.
    pub(super) is_stale: bool,
    pub(super) signals: SignalStream,
}

impl CurrentCall {
    pub(super) fn is_seated(&self) -> bool {
        !matches!(self.status, CallStatus::Ringing | CallStatus::Ended)
    }

    /// A command without a conversation and a seq means any call.
    pub(super) fn is_named_by(&self, command: &Value) -> bool {
        command["conversation"].as_str().is_none_or(|conversation| conversation == self.conversation)
            && command["seq"].as_u64().is_none_or(|seq| Some(seq) == self.seq)
    }

    /// Takes the service's state of the call, which may be older than one that came before.
    pub(super) fn update(&mut self, shown: &Value, now_ms: u64) {
        self.is_stale = false;
        if self.shown.is_null() || shown["state"] != "ringing" {
            self.shown = shown.clone();
        }
        if !self.outgoing && shown["seat"].as_str().is_some_and(|seat| seat != self.seat) {
            return self.end("answered_elsewhere");
        }
        match text(shown, "state") {
            "active" => self.activate(now_ms),
            "ended" => self.end(text(shown, "reason")),
            _ => {}
        }
    }

    pub(super) fn activate(&mut self, now_ms: u64) {
        if matches!(self.status, CallStatus::Calling | CallStatus::Answering) {
            self.status = CallStatus::Active;
            self.deadline_ms = now_ms + CALL_LEASE_MS;
            self.renew_ms = self.renew_ms.min(now_ms + CALL_RENEW_MS);
        }
    }

    pub(super) fn end(&mut self, reason: &str) {
        self.status = CallStatus::Ended;
        self.reason = Some(reason.to_owned());
    }

    /// Ends it with the likely reason. An event may still bring the real one.
    pub(super) fn lose(&mut self) {
        self.end(if self.status == CallStatus::Active { "lost" } else { "missed" });
    }

    pub(super) fn request(&self, kind: &str, mut fields: Value) -> Value {
        fields["type"] = json!(kind);
        fields["conversation"] = json!(self.conversation);
        fields["seq"] = json!(self.seq);
        fields
    }

    pub(super) fn view(&self) -> Value {
        without_nulls(json!({
            "conversation": self.conversation,
            "seq": self.seq,
            "peer": self.peer,
            "outgoing": self.outgoing,
            "video": self.video,
            "status": self.status,
            "relayOnly": self.shown["relay_only"] != false,
            "answeredAt": self.shown["answered_ms"],
            "reason": self.reason,
            "error": self.error.as_ref().filter(|_| self.status == CallStatus::Ended),
        }))
    }
}
