//! The pump of a connection by long polling. It moves frames between HTTP requests and the session.
//!
//! Frames are numbered from 0 in each direction. Nothing is sent twice: a wrong number ends the connection, and the
//! client resumes on a new one.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use actix::Recipient;
use bytes::Bytes;
use bytestring::ByteString;
use chat::errors::CloseCode;
use chat::limits;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Sleep, sleep};

use super::pump::overloaded_error;
use super::{Inbound, InputEnd, OutgoingQueue};
use crate::clock::now_ms;

/// The longest wait for frames. Many proxies give up after 30 seconds.
pub const WAIT_MS: u64 = 25_000;
/// Bytes and frames of one `send`.
pub const SEND_BYTES: usize = 2 * limits::FRAME_BYTES;
const SEND_FRAMES: usize = 64;
/// A response takes no further frame beyond this size, because its client sees nothing until it has all of it.
const RECEIVE_BYTES: usize = 128 * 1024;
/// After the session's end, its close code waits this long for a client that was between two requests.
const LINGER: Duration = Duration::from_secs(10);
/// The last frames, which give the reason, wait with it if they have at most this size.
const LINGER_BYTES: usize = 4 * 1024;

const _: () = assert!(WAIT_MS < limits::HEARTBEAT_TIMEOUT_MS && SEND_FRAMES < limits::SESSION_MAILBOX);

/// A request to the pump. It travels between nodes, so the order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub enum PollingRequest {
    /// Asks whether the connection exists.
    Check,
    /// One frame on each line. `first` is the number of the first one.
    Send {
        first: u64,
        lines: Bytes,
    },
    /// Stands for a `Send` of more than [`SEND_BYTES`].
    TooLarge,
    Receive {
        first: u64,
    },
    Close,
}

/// The order of variants is the format.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PollingAnswer {
    /// The connection has ended, or never existed.
    Gone,
    Open {
        is_authenticated: bool,
    },
    Done,
    /// The body of the response to `receive`.
    Frames(Bytes),
}

/// Dropping it means [`PollingAnswer::Gone`].
type Reply = oneshot::Sender<PollingAnswer>;
pub type PollingCall = (PollingRequest, Reply);

struct PollingPump {
    queue: OutgoingQueue,
    session: Recipient<Inbound>,
    /// The numbers of the next frames from and to the client.
    next_in: u64,
    next_out: u64,
    /// Taken from the queue, and not yet in a response.
    taken: VecDeque<ByteString>,
    close: Option<CloseCode>,
    /// The session wants a sign of life, so the waiting `receive` ends and the client sends the next one.
    is_pinged: bool,
    sending: Option<(Bytes, Reply)>,
    receiving: Option<(Pin<Box<Sleep>>, Reply)>,
    /// Runs once the session has ended.
    linger: Option<Pin<Box<Sleep>>>,
    has_ended: bool,
}

/// Answers `calls` until the connection ends. It must run on the session's thread.
pub async fn serve_polling(queue: OutgoingQueue, session: Recipient<Inbound>, mut calls: mpsc::Receiver<PollingCall>) {
    let mut pump = PollingPump {
        queue,
        session,
        next_in: 0,
        next_out: 0,
        taken: VecDeque::new(),
        close: None,
        is_pinged: false,
        sending: None,
        receiving: None,
        linger: None,
        has_ended: false,
    };
    // The queue learns whom to wake, even if no request ever comes.
    poll_fn(|context| {
        pump.take(context);
        Poll::Ready(())
    })
    .await;
    poll_fn(|context| pump.poll(context, &mut calls)).await;
    pump.end_input(InputEnd::Gone);
}

impl PollingPump {
    fn poll(&mut self, context: &mut Context<'_>, calls: &mut mpsc::Receiver<PollingCall>) -> Poll<()> {
        while !self.has_ended {
            self.linger_if_aborted(context);
            self.answer_receive(context);
            self.answer_send();
            if self.has_ended {
                break;
            }
            match std::task::ready!(calls.poll_recv(context)) {
                Some((request, reply)) => self.on_request(request, reply),
                None => break,
            }
        }
        Poll::Ready(())
    }

    fn on_request(&mut self, request: PollingRequest, reply: Reply) {
        match request {
            PollingRequest::Check => {
                let _ = reply.send(PollingAnswer::Open { is_authenticated: self.queue.is_authenticated() });
            }
            PollingRequest::Send { first, lines } if first == self.next_in && self.sending.is_none() => {
                self.sending = Some((lines, reply));
            }
            // It replaces one that still waits: a proxy has given up on that one, and repeats it.
            PollingRequest::Receive { first } if first == self.next_out => {
                self.queue.on_received(now_ms());
                self.receiving = Some((Box::pin(sleep(Duration::from_millis(WAIT_MS))), reply));
            }
            PollingRequest::Send { .. } | PollingRequest::Receive { .. } => self.has_ended = true,
            PollingRequest::TooLarge => {
                self.end_input(InputEnd::TooLarge);
                let _ = reply.send(PollingAnswer::Done);
            }
            PollingRequest::Close => {
                self.has_ended = true;
                let _ = reply.send(PollingAnswer::Done);
            }
        }
    }

    /// As on a socket, input waits while the client does not read. Otherwise its answers would pile up.
    fn answer_send(&mut self) {
        if self.queue.bytes() >= limits::SESSION_CREDIT_BYTES {
            return;
        }
        let Some((lines, reply)) = self.sending.take() else { return };
        match split_frames(&lines) {
            Ok(frames) => frames.into_iter().for_each(|frame| self.on_frame(frame)),
            Err(violation) => self.end_input(violation),
        }
        let _ = reply.send(PollingAnswer::Done);
    }

    fn on_frame(&mut self, frame: &str) {
        self.next_in += 1;
        let is_open = self.queue.input_end().is_none() && !self.queue.is_aborted();
        if is_open && !self.queue.pass_on(&self.session, Inbound::Text(frame.into())) {
            self.queue.push(overloaded_error(frame), now_ms());
        }
    }

    fn answer_receive(&mut self, context: &mut Context<'_>) {
        let Some((mut timer, reply)) = self.receiving.take() else { return };
        if self.taken.is_empty() && self.close.is_none() {
            self.take(context);
        }
        let is_pinged = std::mem::take(&mut self.is_pinged);
        if self.taken.is_empty() && self.close.is_none() && !is_pinged && timer.as_mut().poll(context).is_pending() {
            self.receiving = Some((timer, reply));
            return;
        }
        let first = self.next_out;
        let mut body = format!(r#"{{"first":{first},"frames":["#);
        while body.len() < RECEIVE_BYTES
            && let Some(frame) = self.taken.pop_front()
        {
            if self.next_out > first {
                body.push(',');
            }
            body.push_str(&frame);
            self.next_out += 1;
        }
        body.push(']');
        if let Some(code) = self.close.filter(|_| self.taken.is_empty()) {
            body.push_str(&format!(r#","close":{}"#, code as u16));
            self.has_ended = true;
        }
        body.push('}');
        let _ = reply.send(PollingAnswer::Frames(body.into()));
    }

    fn take(&mut self, context: &Context<'_>) {
        let (taken, notify_session) = self.queue.take(now_ms(), context.waker());
        self.taken.extend(taken.frames);
        self.is_pinged |= taken.ping;
        self.close = self.close.or(taken.close);
        if notify_session {
            self.wake_session();
        }
    }

    fn linger_if_aborted(&mut self, context: &mut Context<'_>) {
        if self.linger.is_none() && self.queue.is_aborted() {
            self.take(context);
            if self.taken.iter().map(|frame| frame.len()).sum::<usize>() > LINGER_BYTES {
                self.taken = VecDeque::new();
            }
            self.linger = Some(Box::pin(sleep(LINGER)));
        }
        if let Some(timer) = &mut self.linger {
            self.has_ended |= self.close.is_none() || timer.as_mut().poll(context).is_ready();
        }
    }

    fn end_input(&self, reason: InputEnd) {
        self.queue.end_input(reason);
        self.wake_session();
    }

    fn wake_session(&self) {
        // Dropped if the mailbox is full: the session checks the queue after every message.
        let _ = self.session.try_send(Inbound::Wake);
    }
}

/// An empty body is one malformed frame, so that every `send` counts against the session's rates.
fn split_frames(lines: &[u8]) -> Result<Vec<&str>, InputEnd> {
    let text = std::str::from_utf8(lines).map_err(|_| InputEnd::NotText)?;
    let frames: Vec<&str> = text.trim_end().split('\n').take(SEND_FRAMES + 1).collect();
    if frames.len() > SEND_FRAMES || frames.iter().any(|frame| frame.len() > limits::FRAME_BYTES) {
        return Err(InputEnd::TooLarge);
    }
    Ok(frames)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_body_is_refused_or_gives_all_its_lines_within_the_limits() {
        crate::mangled::each(&["{\"type\":\"ping\"}\n{\"text\":\"é\"}\r\n".into()], |body| {
            let Ok(frames) = split_frames(body) else { return false };
            assert!(frames.len() <= SEND_FRAMES && frames.iter().all(|frame| frame.len() <= limits::FRAME_BYTES));
            assert_eq!(frames.join("\n"), str::from_utf8(body).unwrap().trim_end());
            true
        });
    }
}
