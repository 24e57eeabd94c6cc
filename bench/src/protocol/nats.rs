//! NATS JetStream inside WebSocket frames.
//!
//! A group is a subject of a stream with three replicas. A send is a JetStream publish with a `Nats-Msg-Id`, by which
//! the server drops duplicates. Its ack means that a majority has stored the message. The stream republishes stored
//! messages in order and with their sequence, and members subscribe to that: the cheapest way in NATS in which all
//! members see the same order, after commit. [`session`] handles messages that are lost or repeated when a leader dies.

mod session;
#[cfg(test)]
mod tests;
pub(crate) mod wire;

use std::borrow::Cow;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use wire::{Malformed, NatsMessage, NatsOperation, leading_number, number};

pub use self::session::NatsSession;
use self::session::{GroupSubscription, MessageAction};
use super::{DriverEvent, DriverRequest, Handshake, MemberOrder, MessageNumber, NUMBER_DIGITS, Outbox, Protocol};

/// Id of the subscription of a connection's own inbox. Those of groups follow.
const INBOX: u64 = 1;
const FIRST_GROUP: u64 = 2;
/// Delay before a refused publish is sent again: a stream without a leader gets one within seconds.
const RETRY_AFTER_MS: u64 = 100;

pub(crate) const CONNECT: &[u8] = b"CONNECT {\"verbose\":false,\"pedantic\":false,\"protocol\":1,\"echo\":true,\
    \"headers\":true,\"no_responders\":true,\"lang\":\"rust\",\"version\":\"1\",\"name\":\"campanile-bench\"}\r\n";

/// Shared by all connections of a run.
#[derive(Debug, Clone)]
pub struct Nats {
    /// Part of every name, because deleted names do not disappear on all nodes at once.
    run: u32,
    /// Number of streams that the run's groups are distributed over.
    streams: u32,
}

impl Nats {
    pub fn new(run: u32, streams: u32) -> Self {
        Self { run, streams: streams.max(1) }
    }

    pub fn streams(&self) -> u32 {
        self.streams
    }

    /// The name of a stream.
    pub fn stream(&self, stream: u32) -> String {
        format!("R{}B{stream}", self.run)
    }

    /// The configuration of a stream: the body of the request to `$JS.API.STREAM.CREATE.<name>`.
    pub fn stream_config(&self, stream: u32) -> String {
        let run = self.run;
        let config = serde_json::json!({
            "name": self.stream(stream),
            "subjects": [format!("g.{run}.{stream}.*")],
            "num_replicas": 3,
            "storage": "file",
            "retention": "limits",
            "discard": "old",
            "republish": {
                "src": format!("g.{run}.{stream}.*"),
                "dest": format!("m.{run}.{stream}.{{{{wildcard(1)}}}}"),
            },
        });
        config.to_string()
    }

    fn stream_of(&self, group: u32) -> u32 {
        group % self.streams
    }

    /// Messages are published to `g.…`. Members subscribe to `m.…`.
    fn push_subject(&self, out: &mut Vec<u8>, kind: u8, group: u32) {
        out.extend_from_slice(&[kind, b'.']);
        push_number(out, self.run.into());
        out.push(b'.');
        push_number(out, self.stream_of(group).into());
        out.push(b'.');
        push_number(out, group.into());
    }

    fn push_subscription(&self, out: &mut Vec<u8>, group: u32) {
        out.extend_from_slice(b"SUB ");
        self.push_subject(out, b'm', group);
        out.push(b' ');
        push_number(out, FIRST_GROUP + u64::from(group));
        out.extend_from_slice(b"\r\n");
    }

    /// Asks the stream's leader for the first message of a group after the last one seen.
    fn push_message_request(&self, out: &mut Vec<u8>, user: u32, subscription: &GroupSubscription) {
        let mut question = format!("{{\"seq\":{},\"next_by_subj\":\"", subscription.last + 1).into_bytes();
        self.push_subject(&mut question, b'g', subscription.group);
        question.extend_from_slice(b"\"}");
        self.push_request(out, "STREAM.MSG.GET", user, b'g', subscription.group, &question);
    }

    /// Sends a request about a group's stream. The response goes to the inbox `i.<user>.<kind><group>`.
    fn push_request(&self, out: &mut Vec<u8>, api: &str, user: u32, kind: u8, group: u32, body: &[u8]) {
        let stream = self.stream(self.stream_of(group));
        out.extend_from_slice(format!("PUB $JS.API.{api}.{stream} ").as_bytes());
        push_inbox(out, user);
        out.push(kind);
        push_number(out, group.into());
        out.push(b' ');
        push_number(out, body.len() as u64);
        out.extend_from_slice(b"\r\n");
        out.extend_from_slice(body);
        out.extend_from_slice(b"\r\n");
    }
}

/// The response to a publish, or to a request for a message.
#[derive(Deserialize)]
struct PublishAnswer<'a> {
    #[serde(default)]
    seq: u64,
    #[serde(default)]
    duplicate: bool,
    #[serde(borrow)]
    message: Option<StoredMessage<'a>>,
    #[serde(borrow)]
    error: Option<ApiError<'a>>,
}

#[derive(Deserialize)]
struct ApiError<'a> {
    code: u16,
    #[serde(borrow, default)]
    description: Cow<'a, str>,
}

#[derive(Deserialize)]
struct StoredMessage<'a> {
    seq: u64,
    /// The payload in base64.
    #[serde(borrow, default)]
    data: Cow<'a, str>,
}

impl Protocol for Nats {
    type DriverSession = NatsSession;

    fn handshake(&self) -> Handshake {
        Handshake { path: "/".to_owned(), subprotocol: None }
    }

    fn order(&self) -> MemberOrder {
        // A stream numbers the messages of all its groups together.
        MemberOrder::Increasing
    }

    fn session(&self, user: u32) -> NatsSession {
        NatsSession::new(user)
    }

    /// The server begins. Missing messages are requested after that.
    fn opened(&self, session: &mut NatsSession, have: &[(u32, u64)], _out: &mut Outbox<'_>) {
        *session = NatsSession::new(session.user);
        session.subscriptions.extend(have.iter().map(|(group, last)| GroupSubscription::resumed(*group, *last)));
    }

    /// Subscribes, then asks the stream's leader for its last sequence. The request follows the subscription on the way
    /// to the leader, so the response proves that the leader's node knows the subscription.
    fn join(&self, session: &mut NatsSession, group: u32, out: &mut Outbox<'_>) {
        session.subscriptions.push(GroupSubscription::new(group));
        out.binary(|out| {
            self.push_subscription(out, group);
            self.push_request(out, "STREAM.INFO", session.user, b'j', group, b"");
        });
    }

    fn send(&self, session: &mut NatsSession, number: MessageNumber, group: u32, text: &str, out: &mut Outbox<'_>) {
        const HEADERS: &[u8] = b"NATS/1.0\r\nNats-Msg-Id: ";
        let digits = &text.as_bytes()[..NUMBER_DIGITS];
        let headers = HEADERS.len() + digits.len() + 4;
        session.publishes.sent(number, self.stream_of(group));
        out.binary(|out| {
            out.extend_from_slice(b"HPUB ");
            self.push_subject(out, b'g', group);
            out.push(b' ');
            push_inbox(out, session.user);
            out.extend_from_slice(digits);
            out.push(b' ');
            push_number(out, headers as u64);
            out.push(b' ');
            push_number(out, (headers + text.len()) as u64);
            out.extend_from_slice(b"\r\n");
            out.extend_from_slice(HEADERS);
            out.extend_from_slice(digits);
            out.extend_from_slice(b"\r\n\r\n");
            out.extend_from_slice(text.as_bytes());
            out.extend_from_slice(b"\r\n");
        });
    }

    fn ask(&self, session: &mut NatsSession, ask: u32, what: DriverRequest, out: &mut Outbox<'_>) -> bool {
        if what != DriverRequest::Ping {
            return false;
        }
        session.pings.push_back(Some(ask));
        out.binary(|out| out.extend_from_slice(b"PING\r\n"));
        true
    }

    fn receive(
        &self,
        session: &mut NatsSession,
        message: &[u8],
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        if session.partial.is_empty() {
            let used = self.operations(session, message, out, events);
            session.partial.extend_from_slice(&message[used..]);
            return;
        }
        let mut bytes = std::mem::take(&mut session.partial);
        bytes.extend_from_slice(message);
        let used = self.operations(session, &bytes, out, events);
        if used < bytes.len() {
            bytes.drain(..used);
            session.partial = bytes;
        }
    }
}

impl Nats {
    /// Processes all complete operations. Returns their length in bytes.
    fn operations(
        &self,
        session: &mut NatsSession,
        bytes: &[u8],
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) -> usize {
        let mut used = 0;
        loop {
            match wire::next(&bytes[used..]) {
                Ok(Some((operation, end))) => {
                    used += end;
                    self.act(session, operation, out, events);
                }
                Ok(None) => return used,
                Err(Malformed) => {
                    events(DriverEvent::Failed(Malformed.to_string()));
                    return bytes.len();
                }
            }
        }
    }

    fn act(
        &self,
        session: &mut NatsSession,
        operation: NatsOperation<'_>,
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        match operation {
            NatsOperation::Message(message) if message.subscription == INBOX => {
                self.answered(session, message, out, events);
            }
            NatsOperation::Message(message) => self.delivered(session, message, out, events),
            NatsOperation::Ping => out.binary(|out| out.extend_from_slice(b"PONG\r\n")),
            NatsOperation::Pong => match session.pings.pop_front() {
                Some(None) => events(DriverEvent::Ready),
                Some(Some(ask)) => events(DriverEvent::Answered { ask }),
                None => events(DriverEvent::Broken("a PONG without a PING".to_owned())),
            },
            // The server sends it again whenever the cluster changes.
            NatsOperation::Info if session.greeted => {}
            NatsOperation::Info => self.greet(session, out),
            NatsOperation::Ok => {}
            NatsOperation::Error(why) => events(DriverEvent::Failed(why.to_owned())),
        }
    }

    fn greet(&self, session: &mut NatsSession, out: &mut Outbox<'_>) {
        session.greeted = true;
        session.pings.push_back(None);
        out.binary(|out| {
            out.extend_from_slice(CONNECT);
            out.extend_from_slice(b"SUB ");
            push_inbox(out, session.user);
            out.extend_from_slice(b"* 1\r\n");
            for seat in &session.subscriptions {
                self.push_subscription(out, seat.group);
                self.push_message_request(out, session.user, seat);
            }
            out.extend_from_slice(b"PING\r\n");
        });
    }

    /// Processes a republished message for a member.
    fn delivered(
        &self,
        session: &mut NatsSession,
        message: NatsMessage<'_>,
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        let user = session.user;
        let group = message.subscription.wrapping_sub(FIRST_GROUP) as u32;
        let subscription = session.subscriptions.iter_mut().find(|seat| seat.group == group);
        let (Some(seat), Some(seq)) = (subscription, message.header_number(b"Nats-Sequence")) else {
            return events(DriverEvent::Broken("a message that no stream republished to a member".to_owned()));
        };
        // Without this header it is the subject's first message.
        let before = message.header_number(b"Nats-Last-Sequence").unwrap_or_default();
        match seat.check(seq, before) {
            MessageAction::Take => report(group, seq, message.payload, events),
            MessageAction::Drop => {}
            MessageAction::Ask => out.binary(|out| self.push_message_request(out, user, seat)),
        }
    }

    /// Processes the response to a publish, a join or a request for a message, which the last word of the inbox
    /// identifies.
    fn answered(
        &self,
        session: &mut NatsSession,
        message: NatsMessage<'_>,
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        let word = message.subject.rsplit(|byte| *byte == b'.').next().unwrap_or_default();
        let group = |digits| number(digits).and_then(|group| u32::try_from(group).ok());
        match word.split_first() {
            Some((b'j', digits)) => joined(session, group(digits), message, events),
            Some((b'g', digits)) => self.on_missing_message(session, group(digits), message, out, events),
            _ => published(session, MessageNumber::of_text(word), message, events),
        }
    }

    /// Processes a message that was missing, or the response that there is none.
    fn on_missing_message(
        &self,
        session: &mut NatsSession,
        group: Option<u32>,
        message: NatsMessage<'_>,
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        let user = session.user;
        let subscription = session.subscriptions.iter_mut().find(|seat| Some(seat.group) == group);
        let answer = serde_json::from_slice::<PublishAnswer<'_>>(message.payload);
        let (Some(seat), Ok(answer)) = (subscription, answer) else { return };
        let (seq, text) = match (answer.message, answer.error) {
            (Some(stored), _) => (Some(stored.seq), BASE64_STANDARD.decode(stored.data.as_bytes()).unwrap_or_default()),
            (None, Some(ApiError { code: 404, .. })) => (None, Vec::new()),
            // There is no leader. Later messages trigger the next request.
            (None, _) => return,
        };
        if let Some(seq) = seq.filter(|seq| *seq > seat.last) {
            report(seat.group, seq, &text, events);
        }
        if seat.on_response(seq) {
            out.binary(|out| self.push_message_request(out, user, seat));
        }
    }
}

fn report(group: u32, seq: u64, text: &[u8], events: &mut impl FnMut(DriverEvent<'_>)) {
    match MessageNumber::of_text(text) {
        Some(number) => events(DriverEvent::Delivered { group, seq: Some(seq), number, text }),
        None => events(DriverEvent::Broken("a message from another run".to_owned())),
    }
}

fn joined(
    session: &mut NatsSession,
    group: Option<u32>,
    message: NatsMessage<'_>,
    events: &mut impl FnMut(DriverEvent<'_>),
) {
    let subscription = session.subscriptions.iter_mut().find(|seat| Some(seat.group) == group);
    let (Some(seat), Some(last)) = (subscription, field(message.payload, b"\"last_seq\":")) else {
        return events(DriverEvent::Failed(format!("no stream: {}", String::from_utf8_lossy(message.payload))));
    };
    seat.last = seat.last.max(last);
    events(DriverEvent::Joined { group: seat.group, after: Some(seat.last) });
}

fn published(
    session: &mut NatsSession,
    number: Option<MessageNumber>,
    message: NatsMessage<'_>,
    events: &mut impl FnMut(DriverEvent<'_>),
) {
    let Some(number) = number else {
        return events(DriverEvent::Broken("a response without a request".to_owned()));
    };
    let mut refused = |number: MessageNumber, why: &str| {
        // `Nats-Msg-Id` makes a retry safe, whether the server stored the message or not.
        events(DriverEvent::Refused { number, retry_after_ms: Some(RETRY_AFTER_MS), unknown: true, why });
    };
    let answer = serde_json::from_slice::<PublishAnswer<'_>>(message.payload);
    // A new leader may repeat a response of the old one.
    if !session.publishes.answered(number, |lost| refused(lost, "no answer")) {
        return;
    }
    match answer {
        _ if message.status() == Some(503) => refused(number, "no leader"),
        Ok(PublishAnswer { error: Some(error), .. }) => refused(number, &error.description),
        Ok(answer) => {
            events(DriverEvent::Acked { number, seq: Some(answer.seq), duplicate: answer.duplicate });
        }
        Err(_) => events(DriverEvent::Broken("a malformed response".to_owned())),
    }
}

/// The number after the first `name` in a JSON text.
fn field(json: &[u8], name: &[u8]) -> Option<u64> {
    let at = json.windows(name.len()).position(|window| window == name)?;
    leading_number(json[at + name.len()..].trim_ascii_start())
}

/// `i.<user>.`: one subscription receives all responses.
fn push_inbox(out: &mut Vec<u8>, user: u32) {
    out.extend_from_slice(b"i.");
    push_number(out, user.into());
    out.push(b'.');
}

/// Writes decimal digits, without the machinery of `write!`: a publish has four numbers.
fn push_number(out: &mut Vec<u8>, mut number: u64) {
    let start = out.len();
    loop {
        out.push(b'0' + (number % 10) as u8);
        number /= 10;
        if number == 0 {
            break;
        }
    }
    out[start..].reverse();
}
