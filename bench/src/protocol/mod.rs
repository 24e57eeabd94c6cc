//! Drivers for chat systems, as the engine uses them: messages over one WebSocket per user, in and out, without any
//! I/O.
//!
//! A driver writes frames into an [`Outbox`] and turns received ones into [`DriverEvent`]s. The engine does the rest:
//! sockets, TLS, WebSocket framing, time, windows, latencies and every check. It is compiled once per driver, so there
//! are no virtual calls.

pub mod bare;
pub mod campanile;
pub mod nats;
mod outbox;
pub mod xmpp;

pub use history_check::MemberOrder;
pub use outbox::Outbox;

use std::fmt;

/// Identifies a message of the run: the lane (a sender's stream into a group) and its number in that lane, from 1.
/// Every message contains it, in a field of the protocol or in the text, so that the message's slot can be found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageNumber {
    /// Below 2^30.
    pub lane: u32,
    pub place: u32,
}

/// Maximum number of lanes: more do not fit beside the variant bits of a UUID.
pub const LANES_MAX: u32 = 1 << 30;

impl MessageNumber {
    /// As one integer, below 2^62.
    pub fn bits(self) -> u64 {
        u64::from(self.lane) << 32 | u64::from(self.place)
    }

    pub fn from_bits(bits: u64) -> Self {
        Self { lane: (bits >> 32) as u32, place: bits as u32 }
    }

    /// Parses the number at the beginning of a message's text: [`NUMBER_DIGITS`] hexadecimal digits.
    pub fn of_text(text: &[u8]) -> Option<Self> {
        let digits = text.get(..NUMBER_DIGITS)?;
        let mut bits = 0;
        for digit in digits {
            let value = match digit {
                b'0'..=b'9' => digit - b'0',
                b'a'..=b'f' => digit - b'a' + 10,
                _ => return None,
            };
            bits = bits << 4 | u64::from(value);
        }
        Some(Self::from_bits(bits))
    }

    /// Writes the digits that [`MessageNumber::of_text`] reads.
    pub fn write(self, text: &mut [u8; NUMBER_DIGITS]) {
        let bits = self.bits();
        for (at, digit) in text.iter_mut().enumerate() {
            *digit = b"0123456789abcdef"[(bits >> (60 - 4 * at) & 15) as usize];
        }
    }
}

/// Digits at the beginning of every message's text.
pub const NUMBER_DIGITS: usize = 16;

impl fmt::Display for MessageNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.lane, self.place)
    }
}

/// Parameters of the WebSocket upgrade.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handshake {
    /// Such as `/v1/connect`.
    pub path: String,
    /// Offered as `Sec-WebSocket-Protocol`.
    pub subprotocol: Option<String>,
}

/// The meaning of a received message. A driver may report several events for one WebSocket message, or none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DriverEvent<'a> {
    /// Logged in: the user can join groups and send messages.
    Ready,
    /// Messages sent to the group from now on are delivered here. `after` is the order number of the last event that is
    /// not delivered, if the system numbers events. Reported once per connection and group.
    Joined { group: u32, after: Option<u64> },
    /// The system has given its guarantee for this message.
    Acked { number: MessageNumber, seq: Option<u64>, duplicate: bool },
    /// A send failed, permanently if there is no `retry_after_ms`. `unknown`: the message may exist.
    Refused { number: MessageNumber, retry_after_ms: Option<u64>, unknown: bool, why: &'a str },
    /// A message arrived, possibly the user's own. `text` is compared with what was sent.
    Delivered { group: u32, seq: Option<u64>, number: MessageNumber, text: &'a [u8] },
    /// An event of the group that is not a message but has a number in its order.
    Passed { group: u32, seq: u64 },
    /// An event that the run has not caused, such as a notice of the system. It may have a number in a group's order.
    Foreign { place: Option<(u32, u64)> },
    /// The system has announced that this member's deliveries have a gap or have ended. That is no violation.
    Left { group: u32, why: &'a str },
    /// The response to [`Protocol::ask`].
    Answered { ask: u32 },
    /// A request by [`Protocol::ask`] was refused: an error, not a violation.
    Declined { ask: u32, why: &'a str },
    /// A violation of the system's promises: it is counted and reported, and the run fails.
    Broken(String),
    /// The connection cannot be used any more, with the reason. The engine closes it and counts it as lost.
    Failed(String),
}

/// Requests other than sends, which a realistic load makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DriverRequest {
    /// Marks everything up to this order number of the group as read.
    Read {
        group: u32,
        seq: u64,
    },
    /// Reads the last page of the group's history.
    History {
        group: u32,
    },
    /// Reads the first page of the user's conversations.
    Conversations,
    Ping,
    Typing {
        group: u32,
    },
    /// One of the requests with which a person's client opens the group. It is unsupported after the last one.
    Opening {
        group: u32,
        step: usize,
    },
}

/// A driver. All connections of the run share it. Their differences are in the session.
pub trait Protocol: Send + Sync + 'static {
    /// The state of one connection. It should be small: there are tens of thousands.
    type DriverSession: Send;

    fn handshake(&self) -> Handshake;

    fn order(&self) -> MemberOrder;

    /// The state of a new connection of the user with this number (from 0).
    fn session(&self, user: u32) -> Self::DriverSession;

    /// Called when the WebSocket is open: logs in, if the client has to begin. `have` is empty, or after a lost
    /// connection it has the order number of the last event received in each group, for systems that can resume from
    /// there.
    fn opened(&self, session: &mut Self::DriverSession, have: &[(u32, u64)], out: &mut Outbox<'_>);

    /// Called once per group after all users are ready and the groups exist, for systems in which clients have to join.
    /// [`DriverEvent::Joined`] follows. Systems that add members themselves do nothing here.
    fn join(&self, session: &mut Self::DriverSession, group: u32, out: &mut Outbox<'_>);

    /// Sends a message. `text` begins with the number's digits and is plain ASCII without `"`, `\`, `<` and `&`. It may
    /// be called again with the same number after a lost connection or a refusal.
    fn send(
        &self,
        session: &mut Self::DriverSession,
        number: MessageNumber,
        group: u32,
        text: &str,
        out: &mut Outbox<'_>,
    );

    /// Makes another request. [`DriverEvent::Answered`] follows with the same `ask`. Returns false if the system does
    /// not support it.
    fn ask(&self, _session: &mut Self::DriverSession, _ask: u32, _what: DriverRequest, _out: &mut Outbox<'_>) -> bool {
        false
    }

    /// Processes one complete WebSocket message, text or binary.
    fn receive(
        &self,
        session: &mut Self::DriverSession,
        message: &[u8],
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_travels_as_text() {
        let number = MessageNumber { lane: LANES_MAX - 1, place: u32::MAX };
        let mut text = [0; NUMBER_DIGITS];
        number.write(&mut text);
        assert_eq!(&text, b"3fffffffffffffff");
        assert_eq!(MessageNumber::of_text(b"3fffffffffffffff and more"), Some(number));
        assert_eq!(MessageNumber::of_text(b"0000000000000102"), Some(MessageNumber { lane: 0, place: 258 }));
        assert_eq!(
            (MessageNumber::of_text(b"000000000000010"), MessageNumber::of_text(b"000000000000010g")),
            (None, None)
        );
    }
}

#[cfg(test)]
mod testing {
    /// The payload of a single frame shorter than 64 KiB.
    pub(super) fn payload(frame: &[u8]) -> String {
        let header = match frame.get(1) {
            None => 0,
            Some(0xfe) => 8,
            Some(_) => 6,
        };
        String::from_utf8_lossy(&frame[header..]).into_owned()
    }
}
