//! The service may lose a call's signals, so they are numbered and repeated until the other side has acknowledged them.

use std::collections::VecDeque;

use protocol::limits::CALL_SIGNAL_BYTES;
use serde_json::{Value, json};

use crate::error::{ChatError, invalid_input};
use crate::input::list;
use crate::shell::NEVER;

/// Candidates come in bursts, which would exceed the node's rate limit one by one.
const PAUSE_MS: u64 = 100;
const REPEAT_MS: u64 = 1_000;
/// In each direction.
const WAITING_SIGNALS: usize = 256;
/// The rest of a body is for its acknowledgement.
const ITEMS_BYTES: usize = CALL_SIGNAL_BYTES - 64;

#[derive(Default)]
pub(super) struct SignalStream {
    unacknowledged: VecDeque<Value>,
    last_pushed: u64,
    unread: Vec<Value>,
    last_received: u64,
    has_news: bool,
    sent_ms: u64,
}

impl SignalStream {
    pub(super) fn push(&mut self, mut signal: Value) -> Result<(), ChatError> {
        signal["n"] = json!(self.last_pushed + 1);
        if bytes_of(&signal) > ITEMS_BYTES {
            return Err(invalid_input(format!("a signal holds {ITEMS_BYTES} bytes")));
        }
        if self.unacknowledged.len() >= WAITING_SIGNALS {
            return Err(ChatError::new("outbox_full", 0, "too many signals wait for the other side"));
        }
        self.last_pushed += 1;
        self.unacknowledged.push_back(signal);
        self.has_news = true;
        Ok(())
    }

    pub(super) fn receive(&mut self, body: &Value) {
        self.unacknowledged.retain(|signal| signal["n"].as_u64() > body["ack"].as_u64());
        for signal in list(body, "items") {
            self.has_news = true;
            if signal["n"] == self.last_received + 1 && self.unread.len() < WAITING_SIGNALS {
                self.last_received += 1;
                self.unread.extend(checked(signal));
            }
        }
    }

    /// The app's first own signal shows that its peer connection exists. Until then, it gets none.
    pub(super) fn read(&mut self) -> Vec<Value> {
        if self.last_pushed == 0 { Vec::new() } else { std::mem::take(&mut self.unread) }
    }

    pub(super) fn wake_ms(&self) -> u64 {
        match self.has_news {
            true => self.sent_ms + PAUSE_MS,
            false if self.unacknowledged.is_empty() => NEVER,
            false => self.sent_ms + REPEAT_MS,
        }
    }

    pub(super) fn next_body(&mut self, now_ms: u64) -> Option<Value> {
        if now_ms < self.wake_ms() {
            return None;
        }
        self.has_news = false;
        self.sent_ms = now_ms;
        let mut bytes = 0;
        let fitting = self.unacknowledged.iter().take_while(|signal| {
            bytes += bytes_of(signal);
            bytes <= ITEMS_BYTES
        });
        Some(json!({"ack": self.last_received, "items": fitting.collect::<Vec<_>>()}))
    }
}

/// With its comma.
fn bytes_of(signal: &Value) -> usize {
    signal.to_string().len() + 1
}

/// Another user wrote the signal, and the app's typed models fail on a field of the wrong type.
fn checked(signal: &Value) -> Option<Value> {
    let flag = |name: &str| signal[name] == true;
    Some(match signal["type"].as_str()? {
        "offer" if flag("fresh") => json!({"type": "offer", "sdp": signal["sdp"].as_str()?, "fresh": true}),
        kind @ ("offer" | "answer") => json!({"type": kind, "sdp": signal["sdp"].as_str()?}),
        "candidate" => json!({
            "type": "candidate",
            // The node empties a candidate that would reveal an address.
            "candidate": signal["candidate"].as_str().filter(|line| !line.is_empty())?,
            "sdpMid": signal["sdpMid"].as_str().unwrap_or_default(),
            "sdpMLineIndex": u8::try_from(signal["sdpMLineIndex"].as_u64().unwrap_or(0)).ok()?,
        }),
        "sending" => {
            json!({"type": "sending", "muted": flag("muted"), "camera": flag("camera"), "screen": flag("screen")})
        }
        "restart" => json!({"type": "restart"}),
        _ => return None,
    })
}
