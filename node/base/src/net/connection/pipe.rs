//! The queue of outgoing frames. A session and its pump share it on one thread.
//!
//! The pump stops while its client does not read, and so do the pump's mailbox and timers. So the queue counts its
//! bytes, which limits the memory. It also measures how long no bytes were taken, so that the session can close a
//! connection that is too slow.

use std::cell::RefCell;
use std::rc::Rc;
use std::task::Waker;

use actix::Recipient;
use bytestring::ByteString;
use chat::errors::CloseCode;

use super::Inbound;

/// Reason why the client's input ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InputEnd {
    /// The connection is lost or over.
    Gone,
    /// The client's close frame has arrived, and waits for its confirmation.
    Closed,
    /// A frame header announced a message over the limits; see [`super::guard`].
    TooLarge,
    /// A frame that RFC 6455 does not allow.
    NotWebSocket,
    /// Text that is not UTF-8.
    NotText,
}

/// Output that the pump writes at once.
#[derive(Debug, Default)]
pub struct TakenFrames {
    pub frames: Vec<ByteString>,
    pub ping: bool,
    pub close: Option<CloseCode>,
    /// The close frame of the client is answered now.
    pub confirms_close: bool,
}

#[derive(Default)]
struct QueueState {
    waiting: TakenFrames,
    bytes: usize,
    /// Time when bytes were last taken, or when the first ones were queued.
    last_taken_ms: u64,
    last_received_ms: u64,
    input_end: Option<InputEnd>,
    /// Messages of the client in the session's mailbox.
    unhandled: usize,
    /// The session wants to be notified when bytes are taken.
    notify_session: bool,
    /// The session has ended: unwritten frames are dropped.
    aborted: bool,
    is_authenticated: bool,
    pump_waker: Option<Waker>,
    /// The pump was woken and has not run yet, so more frames need no further wake-up.
    pump_woken: bool,
}

/// Clones share the queue.
#[derive(Clone, Default)]
pub struct OutgoingQueue(Rc<RefCell<QueueState>>);

impl OutgoingQueue {
    pub fn new(now_ms: u64) -> Self {
        let queue = Self::default();
        queue.0.borrow_mut().last_received_ms = now_ms;
        queue
    }

    pub fn push(&self, frame: ByteString, now_ms: u64) {
        let mut state = self.0.borrow_mut();
        if state.bytes == 0 {
            state.last_taken_ms = now_ms;
        }
        state.bytes += frame.len();
        state.waiting.frames.push(frame);
        state.wake();
    }

    pub fn ping(&self) {
        let mut state = self.0.borrow_mut();
        state.waiting.ping = true;
        state.wake();
    }

    /// Only the first code counts.
    pub fn close(&self, code: CloseCode) {
        let mut state = self.0.borrow_mut();
        state.waiting.close.get_or_insert(code);
        state.wake();
    }

    /// The session has ended: confirms the client's close frame, or ends a connection that the client blocks.
    pub fn finish(&self) {
        let mut state = self.0.borrow_mut();
        match state.input_end {
            Some(InputEnd::Gone) => {}
            Some(InputEnd::Closed) => {
                state.waiting.confirms_close = true;
                state.wake();
            }
            _ => {
                drop(state);
                self.abort();
            }
        }
    }

    /// Ends the connection without waiting for the client.
    pub fn abort(&self) {
        let mut state = self.0.borrow_mut();
        state.aborted = true;
        // The pump may have been woken long ago and be blocked since then: wake it again.
        state.pump_woken = false;
        state.wake();
    }

    /// A user has logged in on this connection.
    pub fn mark_authenticated(&self) {
        self.0.borrow_mut().is_authenticated = true;
    }

    pub(crate) fn is_authenticated(&self) -> bool {
        self.0.borrow().is_authenticated
    }

    pub(crate) fn is_aborted(&self) -> bool {
        self.0.borrow().aborted
    }

    /// Bytes that the pump has not taken yet.
    pub fn bytes(&self) -> usize {
        self.0.borrow().bytes
    }

    /// Time since bytes were last taken, if any are queued.
    pub fn stalled_ms(&self, now_ms: u64) -> u64 {
        let state = self.0.borrow();
        if state.bytes == 0 { 0 } else { now_ms.saturating_sub(state.last_taken_ms) }
    }

    /// Requests a notification of the session when bytes are taken.
    pub fn notify_when_taken(&self) {
        self.0.borrow_mut().notify_session = true;
    }

    /// Takes all output. The flag is true if the session wants to be notified. `waker` wakes the pump for the next
    /// frame.
    pub fn take(&self, now_ms: u64, waker: &Waker) -> (TakenFrames, bool) {
        let mut state = self.0.borrow_mut();
        if !state.pump_waker.as_ref().is_some_and(|known| known.will_wake(waker)) {
            state.pump_waker = Some(waker.clone());
        }
        state.pump_woken = false;
        state.bytes = 0;
        state.last_taken_ms = now_ms;
        let notify_session = std::mem::take(&mut state.notify_session);
        (std::mem::take(&mut state.waiting), notify_session)
    }

    pub(crate) fn on_received(&self, now_ms: u64) {
        self.0.borrow_mut().last_received_ms = now_ms;
    }

    pub fn last_received_ms(&self) -> u64 {
        self.0.borrow().last_received_ms
    }

    /// Only the first reason counts.
    pub(crate) fn end_input(&self, reason: InputEnd) {
        self.0.borrow_mut().input_end.get_or_insert(reason);
    }

    pub fn input_end(&self) -> Option<InputEnd> {
        self.0.borrow().input_end
    }

    /// Passes a message of the client to the session. Returns false if its mailbox is full.
    pub(crate) fn pass_on(&self, session: &Recipient<Inbound>, message: Inbound) -> bool {
        let is_sent = session.try_send(message).is_ok();
        self.0.borrow_mut().unhandled += usize::from(is_sent);
        is_sent
    }

    /// The session calls this for each message that it takes from its mailbox.
    pub fn on_handled(&self, message: &Inbound) {
        self.0.borrow_mut().unhandled -= usize::from(!matches!(message, Inbound::Wake));
    }

    /// The end of the input, once the session has taken all that came before it.
    pub fn reached_end(&self) -> Option<InputEnd> {
        let state = self.0.borrow();
        state.input_end.filter(|_| state.unhandled == 0)
    }
}

impl QueueState {
    fn wake(&mut self) {
        if !self.pump_woken
            && let Some(waker) = &self.pump_waker
        {
            self.pump_woken = true;
            waker.wake_by_ref();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::task::Wake;

    use super::*;

    /// Counts wake-ups.
    #[derive(Default)]
    struct Woken(AtomicU32);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn take(queue: &OutgoingQueue, now_ms: u64) -> (TakenFrames, bool) {
        queue.take(now_ms, Waker::noop())
    }

    #[test]
    fn the_pump_is_woken_once_for_many_frames() {
        let queue = OutgoingQueue::new(0);
        let woken = Arc::new(Woken::default());
        let count = || woken.0.load(Ordering::Relaxed);
        let waker = Waker::from(woken.clone());
        queue.push("before the pump runs".into(), 1);
        assert_eq!(queue.take(1, &waker).0.frames.len(), 1);
        queue.push("one".into(), 1);
        queue.push("two".into(), 2);
        queue.ping();
        assert_eq!(count(), 1);
        let (taken, notify_session) = queue.take(3, &waker);
        assert_eq!((taken.frames.len(), taken.ping, taken.close, notify_session), (2, true, None, false));
        queue.push("three".into(), 4);
        assert_eq!(count(), 2);
    }

    #[test]
    fn a_stall_is_measured_from_the_last_byte_taken() {
        let queue = OutgoingQueue::new(0);
        assert_eq!(queue.stalled_ms(50), 0, "nothing waits");
        queue.push("abc".into(), 100);
        queue.push("de".into(), 900);
        assert_eq!((queue.bytes(), queue.stalled_ms(1_000)), (5, 900));
        queue.notify_when_taken();
        assert!(take(&queue, 1_000).1);
        assert_eq!((queue.bytes(), queue.stalled_ms(5_000)), (0, 0));
    }

    #[test]
    fn the_first_reason_to_close_or_end_stands() {
        let queue = OutgoingQueue::new(0);
        queue.close(CloseCode::SlowConsumer);
        queue.close(CloseCode::LoggedOut);
        assert_eq!(take(&queue, 1).0.close, Some(CloseCode::SlowConsumer));
        queue.end_input(InputEnd::TooLarge);
        queue.end_input(InputEnd::Gone);
        assert_eq!(queue.input_end(), Some(InputEnd::TooLarge));
    }
}
