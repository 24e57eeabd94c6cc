//! Ringing, answering and hanging up. The app brings WebRTC: docs/build/phone-calls.md.

mod current;
mod frames;
mod signals;

use std::collections::{BTreeMap, VecDeque};

use protocol::ids::{ConversationId, UserId};
use protocol::limits::{CALL_RENEW_MS, CALL_RING_MS};
use serde_json::{Value, json};

use self::current::{CallStatus, CurrentCall};
use crate::asks::{Asker, Asks, REQUEST_MS};
use crate::error::ChatError;
use crate::input::without_nulls;
use crate::shell::{NEVER, Shell};

const ABANDONED_SEATS: usize = 16;

pub(crate) struct DeviceCalls {
    user: UserId,
    /// It is unknown before the first login.
    is_available: Option<bool>,
    /// The present connection has told which calls ring.
    is_loaded: bool,
    epoch: Option<u64>,
    /// A call stays here after its end, until the next one.
    current: Option<CurrentCall>,
    /// Calls that ring behind the current one: at most one for each conversation.
    waiting: Vec<CurrentCall>,
    /// No call up to this seq begins to ring, because events and answers overtake each other.
    seen: BTreeMap<String, u64>,
    /// The user has left these seats, but a request that takes one may still succeed.
    abandoned: VecDeque<String>,
    requests: Vec<(Asker, Value)>,
}

impl DeviceCalls {
    pub(crate) fn new(user: UserId) -> Self {
        Self {
            user,
            is_available: None,
            is_loaded: false,
            epoch: None,
            current: None,
            waiting: Vec::new(),
            seen: BTreeMap::new(),
            abandoned: VecDeque::new(),
            requests: Vec::new(),
        }
    }

    pub(crate) fn view(&self) -> Value {
        let call = self.current.as_ref().map(CurrentCall::view);
        without_nulls(json!({"available": self.is_available == Some(true), "loading": !self.is_loaded, "call": call}))
    }

    pub(crate) fn start(&mut self, peer: UserId, video: bool, seat: String, now_ms: u64) -> Result<(), ChatError> {
        if self.is_available == Some(false) {
            return Err(ChatError::new("calls_unsupported", 0, "This service has no calls."));
        }
        if self.is_seated() {
            return Err(ChatError::new("call_in_progress", 0, "This device is in a call already."));
        }
        let request = json!({"type": "start_call", "user": peer, "client_msg_id": seat, "video": video});
        self.requests.push((Asker::Seat, request));
        let before = self.current.replace(CurrentCall {
            peer: peer.to_string(),
            conversation: ConversationId::private(self.user.clone(), peer).to_string(),
            outgoing: true,
            video,
            status: CallStatus::Calling,
            seat,
            deadline_ms: now_ms + REQUEST_MS + CALL_RING_MS,
            renew_ms: NEVER,
            ..CurrentCall::default()
        });
        self.waiting.extend(before);
        Ok(())
    }

    /// Returns whether the command may be about a call of which only a notification has told so far.
    pub(crate) fn may_miss(&self, command: &Value, is_starting: bool) -> bool {
        if self.is_available == Some(false) || self.going().is_some_and(|call| call.is_named_by(command)) {
            return false;
        }
        // Apps also hang up to tidy up after a call, which needs no connection.
        let is_tidying = self.current.is_some() && !is_starting;
        command["seq"].is_u64() || !(self.is_loaded || is_tidying)
    }

    fn going(&self) -> Option<&CurrentCall> {
        self.current.as_ref().filter(|call| call.status != CallStatus::Ended)
    }

    pub(crate) fn answer_named(&mut self, command: &Value, seat: String) -> Result<(), ChatError> {
        if self.going().is_some_and(|call| !call.is_named_by(command)) {
            return Err(ChatError::new("no_call", 0, "This device has another call."));
        }
        self.answer(seat)
    }

    pub(crate) fn hang_up_named(&mut self, command: &Value) {
        if self.going().is_some_and(|call| call.is_named_by(command)) {
            return self.hang_up(command["lost"] == true);
        }
        for ring in self.waiting.extract_if(.., |ring| ring.is_named_by(command)) {
            self.requests.push((Asker::HangUp, ring.request("decline_call", json!({}))));
        }
    }

    fn answer(&mut self, seat: String) -> Result<(), ChatError> {
        let call = self.call_in(CallStatus::Ringing)?;
        let request = call.request("answer_call", json!({"seat": seat}));
        call.status = CallStatus::Answering;
        call.seat = seat;
        // The request has a deadline of its own.
        call.deadline_ms = NEVER;
        call.renew_ms = NEVER;
        self.requests.push((Asker::Seat, request));
        Ok(())
    }

    fn hang_up(&mut self, lost: bool) {
        let Some(call) = &mut self.current else { return };
        let end = call.request("end_call", json!({"lost": lost}));
        let (request, reason) = match call.status {
            CallStatus::Ended => return,
            // Unlike `end_call`, this spares a call that another device has just answered.
            CallStatus::Ringing | CallStatus::Answering => (call.request("decline_call", json!({})), "declined"),
            CallStatus::Calling => (end, "cancelled"),
            CallStatus::Active => (end, if lost { "lost" } else { "completed" }),
        };
        self.requests.extend(call.seq.map(|_| (Asker::HangUp, request)));
        self.abandon(reason);
    }

    /// The login has ended. A call that only rings is left to the user's other devices.
    pub(crate) fn leave(&mut self) {
        if self.is_seated() {
            self.hang_up(false);
        }
        self.waiting.clear();
        self.current = None;
    }

    pub(crate) fn signal(&mut self, signal: Value) -> Result<(), ChatError> {
        self.call_in(CallStatus::Active)?.signals.push(signal)
    }

    pub(crate) fn servers_request(&mut self) -> Result<Value, ChatError> {
        Ok(self.call_in(CallStatus::Active)?.request("call_servers", json!({})))
    }

    /// Follows each input, and the timer.
    pub(crate) fn proceed(&mut self, is_online: bool, asks: &mut Asks, shell: &mut Shell) {
        self.expire(shell.now_ms);
        self.take_waiting();
        if is_online {
            self.keep_seat(shell);
        }
        for (asker, frame) in self.requests.drain(..) {
            asks.push(asker, frame, shell);
        }
        // A call that was given up without a network must not ring when the network is back.
        if !self.abandoned.is_empty() && !self.is_seated() {
            asks.cancel(|asker| *asker == Asker::Seat);
        }
    }

    pub(crate) fn wake_ms(&self, is_online: bool) -> u64 {
        self.current.as_ref().map_or(NEVER, |call| match call.status {
            CallStatus::Ended => NEVER,
            CallStatus::Active if is_online => call.deadline_ms.min(call.renew_ms).min(call.signals.wake_ms()),
            _ => call.deadline_ms,
        })
    }

    fn is_seated(&self) -> bool {
        self.current.as_ref().is_some_and(CurrentCall::is_seated)
    }

    fn call_in(&mut self, status: CallStatus) -> Result<&mut CurrentCall, ChatError> {
        let missing = || ChatError::new("no_call", 0, format!("No call has the status {}.", json!(status)));
        self.current.as_mut().filter(|call| call.status == status).ok_or_else(missing)
    }

    fn abandon(&mut self, reason: &str) {
        let Some(call) = &mut self.current else { return };
        if call.is_seated() {
            self.abandoned.push_front(call.seat.clone());
            self.abandoned.truncate(ABANDONED_SEATS);
        }
        call.end(reason);
    }

    fn expire(&mut self, now_ms: u64) {
        self.waiting.retain(|call| call.status == CallStatus::Ringing && now_ms < call.deadline_ms);
        match self.current.as_mut().filter(|call| call.deadline_ms <= now_ms) {
            Some(call) if call.status == CallStatus::Ringing => call.lose(),
            Some(_) => self.hang_up(true),
            None => {}
        }
    }

    fn take_waiting(&mut self) {
        for ring in std::mem::take(&mut self.waiting) {
            match self.going() {
                None => self.current = Some(ring),
                Some(call) if call.is_seated() && call.conversation != ring.conversation => {
                    self.requests.push((Asker::HangUp, ring.request("decline_call", json!({"busy": true}))));
                }
                // Both have called at once, and the other call came first. This user's choice of the camera stays.
                Some(call) if call.error.is_some() => {
                    let seat = call.seat.clone();
                    self.current = Some(CurrentCall { video: call.video, ..ring });
                    self.answer(seat).expect("a call that waits is ringing");
                }
                Some(_) => self.waiting.push(ring),
            }
        }
    }

    fn keep_seat(&mut self, shell: &mut Shell) {
        let Some(call) = self.current.as_mut().filter(|call| call.status == CallStatus::Active) else { return };
        if call.renew_ms <= shell.now_ms {
            call.renew_ms = shell.now_ms + CALL_RENEW_MS;
            self.requests.push((Asker::Connection, call.request("renew_call", json!({"seat": call.seat}))));
        }
        if let Some(body) = call.signals.next_body(shell.now_ms) {
            let request = call.request("call_signal", json!({"seat": call.seat, "body": body}));
            self.requests.push((Asker::Connection, request));
        }
        for signal in call.signals.read() {
            shell.effects.push(json!({"type": "event", "event": {"type": "call_signal", "signal": signal}}));
        }
    }
}
