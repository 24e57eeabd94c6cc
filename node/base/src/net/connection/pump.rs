//! The WebSocket actor, made with actix-web-actors. It moves bytes between the socket and the session.
//!
//! The actor stops while its client does not read, so nothing with a deadline is done here.

use std::cell::Cell;
use std::io::ErrorKind;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use actix::fut::ActorFuture;
use actix::{Actor, ActorContext, AsyncContext, Recipient, Running, StreamHandler};
use actix_http::ws::Item;
use actix_web_actors::ws::{self, CloseReason, Message, ProtocolError, WebsocketContext};
use bytes::BytesMut;
use bytestring::ByteString;
use chat::errors::{CloseCode, ErrorCode};
use chat::limits;
use chat::render::frame_id;
use chat::wire::{SUBPROTOCOL, SUBPROTOCOL_PACKED, ServerFrame, WireError};

use super::{Inbound, InputEnd, OutgoingQueue, packed};
use crate::clock::now_ms;

/// Starts the session once the pump runs.
pub type OpenSession = Box<dyn FnOnce() -> Recipient<Inbound>>;

/// Format of the messages on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageFormat {
    /// JSON in text messages.
    Json,
    /// MessagePack in binary messages.
    MessagePack,
    /// Every message is echoed.
    Echo,
}

impl MessageFormat {
    /// Name of the WebSocket subprotocol with this format.
    pub fn subprotocol(self) -> &'static str {
        match self {
            Self::Json => SUBPROTOCOL,
            Self::MessagePack => SUBPROTOCOL_PACKED,
            Self::Echo => "",
        }
    }
}

pub(super) struct Pump {
    queue: OutgoingQueue,
    format: MessageFormat,
    /// Reason why the guard ended the payload stream.
    violation: Rc<Cell<Option<InputEnd>>>,
    open_session: Option<OpenSession>,
    session: Option<Recipient<Inbound>>,
    /// Fragments of the current message. The guard limits their size.
    fragments: BytesMut,
    is_binary: bool,
    /// Of the client's close frame. The confirmation repeats it.
    close_reason: Option<CloseReason>,
}

impl Pump {
    pub(super) fn new(
        queue: OutgoingQueue,
        format: MessageFormat,
        violation: Rc<Cell<Option<InputEnd>>>,
        open_session: OpenSession,
    ) -> Self {
        Self {
            queue,
            format,
            violation,
            open_session: Some(open_session),
            session: None,
            fragments: BytesMut::new(),
            is_binary: false,
            close_reason: None,
        }
    }

    /// Handles a complete message.
    fn on_message(&mut self, message: Message, ctx: &mut WebsocketContext<Self>) {
        match (self.format, message) {
            (MessageFormat::Json, Message::Text(text)) => self.on_text(text, ctx),
            (MessageFormat::MessagePack, Message::Binary(bytes)) => self.on_message_pack(&bytes, ctx),
            (MessageFormat::Echo, Message::Text(text)) => self.on_text(text, ctx),
            (MessageFormat::Echo, Message::Binary(bytes)) => ctx.binary(bytes),
            _ => self.send_to_session(Inbound::Unsupported),
        }
    }

    fn on_text(&mut self, text: ByteString, ctx: &mut WebsocketContext<Self>) {
        let Some(session) = &self.session else { return };
        if !self.queue.pass_on(session, Inbound::Text(text.clone())) {
            self.write(overloaded_error(&text), ctx);
        }
    }

    fn on_message_pack(&mut self, bytes: &[u8], ctx: &mut WebsocketContext<Self>) {
        match chat::packed::unpack(bytes) {
            Ok(text) => self.on_text(text.into(), ctx),
            Err(error) => self.send_to_session(Inbound::Malformed(error.to_string())),
        }
    }

    fn write(&self, frame: ByteString, ctx: &mut WebsocketContext<Self>) {
        match (self.format == MessageFormat::MessagePack).then(|| packed::pack(&frame)).flatten() {
            Some(packed) => ctx.binary(packed),
            None => ctx.text(frame),
        }
    }

    /// Best effort: dropped if the mailbox is full.
    fn send_to_session(&self, inbound: Inbound) {
        if let Some(session) = &self.session {
            self.queue.pass_on(session, inbound);
        }
    }

    fn wake_session(&self) {
        if let Some(session) = &self.session {
            // Dropped if the mailbox is full: the session checks the queue after every message.
            let _ = session.try_send(Inbound::Wake);
        }
    }

    fn end_input(&self, reason: InputEnd) {
        self.queue.end_input(reason);
        self.wake_session();
    }

    /// Fragments are buffered first. `on_message` rejects the complete message if the subprotocol does not support its
    /// type.
    fn on_fragment(&mut self, item: Item, ctx: &mut WebsocketContext<Self>) {
        if matches!(item, Item::FirstText(_) | Item::FirstBinary(_)) {
            self.fragments.clear();
            self.is_binary = matches!(item, Item::FirstBinary(_));
        }
        let last = matches!(item, Item::Last(_));
        let (Item::FirstText(bytes) | Item::FirstBinary(bytes) | Item::Continue(bytes) | Item::Last(bytes)) = item;
        self.fragments.extend_from_slice(&bytes);
        if !last {
            return;
        }
        let whole = self.fragments.split().freeze();
        if self.is_binary {
            return self.on_message(Message::Binary(whole), ctx);
        }
        match ByteString::try_from(whole) {
            Ok(text) => self.on_message(Message::Text(text), ctx),
            Err(_) => self.end_input(InputEnd::NotText),
        }
    }
}

impl Actor for Pump {
    type Context = WebsocketContext<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.set_mailbox_capacity(limits::PUMP_MAILBOX);
        self.session = self.open_session.take().map(|open| open());
        ctx.spawn(QueueDrain);
    }

    fn stopping(&mut self, _: &mut Self::Context) -> Running {
        self.end_input(InputEnd::Gone);
        Running::Stop
    }
}

impl StreamHandler<Result<Message, ProtocolError>> for Pump {
    fn handle(&mut self, message: Result<Message, ProtocolError>, ctx: &mut Self::Context) {
        self.queue.on_received(now_ms());
        if self.queue.input_end().is_some() {
            // Frames after a close frame or a violation are ignored (RFC 6455 §5.5.1 and §7.1.7).
            return;
        }
        match message {
            Ok(whole @ (Message::Text(_) | Message::Binary(_))) => self.on_message(whole, ctx),
            Ok(Message::Continuation(item)) => self.on_fragment(item, ctx),
            Ok(Message::Ping(bytes)) => ctx.pong(&bytes),
            Ok(Message::Pong(_) | Message::Nop) => {}
            Ok(Message::Close(reason)) => {
                self.close_reason = reason;
                self.end_input(InputEnd::Closed);
            }
            // actix-web-actors reports text that is not UTF-8 by this error. The input stream itself never fails.
            Err(ProtocolError::Io(error)) if error.kind() == ErrorKind::Other => self.end_input(InputEnd::NotText),
            Err(_) => self.end_input(InputEnd::NotWebSocket),
        }
    }

    fn finished(&mut self, ctx: &mut Self::Context) {
        if let Some(reason) = self.violation.get() {
            // The session reports the violation and closes the connection. The actor has to live until then.
            self.end_input(reason);
        } else if self.queue.input_end() != Some(InputEnd::Closed) {
            ctx.stop();
        }
    }
}

/// Writes queued frames to the socket. The queue wakes it.
struct QueueDrain;

impl ActorFuture<Pump> for QueueDrain {
    type Output = ();

    fn poll(
        self: Pin<&mut Self>,
        pump: &mut Pump,
        ctx: &mut WebsocketContext<Pump>,
        task: &mut Context<'_>,
    ) -> Poll<()> {
        let (taken, notify_session) = pump.queue.take(now_ms(), task.waker());
        // A client that has closed may not read any more, and would never get to the confirmation behind these frames.
        if pump.queue.input_end() != Some(InputEnd::Closed) {
            taken.frames.into_iter().for_each(|frame| pump.write(frame, ctx));
        }
        if taken.ping {
            ctx.ping(b"");
        }
        if let Some(code) = taken.close {
            ctx.close(Some(close_reason(code)));
            ctx.stop();
        } else if taken.confirms_close {
            ctx.close(pump.close_reason.take());
            ctx.stop();
        } else if notify_session {
            pump.wake_session();
        }
        Poll::Pending
    }
}

fn close_reason(code: CloseCode) -> CloseReason {
    CloseReason { code: ws::CloseCode::Other(code as u16), description: None }
}

/// The answer to a request that does not fit into the session's mailbox.
pub(super) fn overloaded_error(text: &str) -> ByteString {
    let re = frame_id(text);
    let mut error = WireError::new(ErrorCode::Overloaded, "requests arrive faster than they are processed", "");
    error.retry_after_ms = Some(100);
    crate::net::frames::encode(&ServerFrame::Error { re, error })
}
