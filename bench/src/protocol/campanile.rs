//! Campanile's own protocol (docs/build).
//!
//! Nearly all frames of a load are `event` and `ack`. [`fast`] parses them in the exact form in which a node writes
//! them, and serde parses all others. Both lead to the same checks.

mod fast;

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use chat::ids::{ConversationId, GroupId};
use chat::wire::{Body, EventContent, PATH, SUBPROTOCOL, ServerFrame, WireError, WireEvent};
use serde_json::json;

use crate::check::marks::AHEAD;
use crate::habits::{DayClient, Habits};
use crate::target::unix_ms;

use super::{DriverEvent, DriverRequest, Handshake, MemberOrder, MessageNumber, Outbox, Protocol};

/// Ids of requests other than sends have this bit.
const SETUP: u64 = 1 << 62;
const LOGIN: u64 = SETUP | 1;
const RESUME: u64 = SETUP | 2;
const ASK: u64 = SETUP | 1 << 61;
/// Characters of an id before the part that identifies the message: the timestamp.
const TIME_DIGITS: usize = 13;
/// The delay if a retryable error has none.
const RETRY_AFTER_MS: u64 = 100;

/// A conversation of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunConversation {
    Group(GroupId),
    /// Two users, by number.
    Pair(u32, u32),
}

/// The participants of a run, as the driver needs them.
pub struct RunParticipants {
    /// Distinguishes the ids of this run from those of others.
    pub run: u32,
    /// Unix milliseconds; part of ids.
    pub began_ms: u64,
    /// User ids and tokens, by number.
    pub users: Vec<String>,
    pub tokens: Vec<String>,
    pub conversations: Vec<RunConversation>,
    /// The sender of each lane.
    pub lane_users: Vec<u32>,
    pub device: String,
    pub habits: Option<Habits>,
}

pub struct Campanile {
    participants: RunParticipants,
    /// Conversation ids (`g:…` or `p:…:…`), by index.
    conversations: Vec<String>,
    pairs: HashMap<String, u32>,
    /// The part of all message ids between the timestamp and the lane.
    id_middle: String,
    /// Creation times of the newest messages of each lane, for their ids: message number and milliseconds of the run,
    /// at the number modulo [`AHEAD`]. Only the lane's own worker writes there.
    made: Vec<AtomicU64>,
}

/// The state of a connection.
pub struct DriverSession {
    user: u32,
    /// Positions from which to resume after the login.
    have: Vec<(u32, u64)>,
}

/// The id of a run's group: a UUIDv7 that ends with the group's number.
pub fn group_id(run: u32, began_ms: u64, group: u32) -> GroupId {
    let mut random = [0; 10];
    random[2..6].copy_from_slice(&run.to_be_bytes());
    random[6..].copy_from_slice(&group.to_be_bytes());
    GroupId(uuid::Builder::from_unix_timestamp_millis(began_ms, &random).into_uuid())
}

impl Campanile {
    pub fn new(cast: RunParticipants) -> Self {
        let name = |place: &RunConversation| match place {
            RunConversation::Group(id) => format!("g:{}", id.0),
            RunConversation::Pair(a, b) => {
                let a = &cast.users[*a as usize];
                let b = &cast.users[*b as usize];
                if a <= b { format!("p:{a}:{b}") } else { format!("p:{b}:{a}") }
            }
        };
        let conversations: Vec<String> = cast.conversations.iter().map(name).collect();
        let numbered = conversations.iter().zip(0..).filter(|(name, _)| name.starts_with('p'));
        let pairs = numbered.map(|(name, number)| (name.clone(), number)).collect();
        let id_middle = format!("-7{:03x}-", cast.run & 0xfff);
        let made = (0..cast.lane_users.len() * AHEAD as usize).map(|_| AtomicU64::new(0)).collect();
        Self { conversations, pairs, id_middle, made, participants: cast }
    }

    /// The id of a conversation: `g:…` or `p:…:…`.
    pub fn conversation(&self, place: u32) -> &str {
        &self.conversations[place as usize]
    }

    /// The time at which a message is first sent, in Unix milliseconds. Later attempts get the same time.
    fn made_ms(&self, number: MessageNumber) -> u64 {
        let place = u64::from(number.place);
        let ring = self.made.get(number.lane as usize * AHEAD as usize..).unwrap_or_default();
        let Some(slot) = ring.get((number.place % AHEAD) as usize) else { return self.participants.began_ms };
        let known = slot.load(Ordering::Relaxed);
        if known >> 32 == place {
            return self.participants.began_ms + (known & u64::from(u32::MAX));
        }
        let since_ms = unix_ms().saturating_sub(self.participants.began_ms) & u64::from(u32::MAX);
        slot.store(place << 32 | since_ms, Ordering::Relaxed);
        self.participants.began_ms + since_ms
    }

    /// A message's `client_msg_id`: a UUIDv7 with the time at which it was first sent.
    fn message_id(&self, number: MessageNumber, made_ms: u64) -> [u8; 36] {
        let mut digits = [0; super::NUMBER_DIGITS];
        number.write(&mut digits);
        // The variant's two bits are above the lane's thirty.
        digits[0] = b"89ab"[usize::from(digits[0] - b'0') & 3];
        let mut id = [b'-'; 36];
        for (at, digit) in (0..8).chain(9..13).enumerate() {
            id[digit] = b"0123456789abcdef"[(made_ms >> (44 - 4 * at) & 15) as usize];
        }
        id[TIME_DIGITS..19].copy_from_slice(self.id_middle.as_bytes());
        id[19..23].copy_from_slice(&digits[..4]);
        id[24..].copy_from_slice(&digits[4..]);
        id
    }

    fn conversation_index(&self, conversation: &[u8]) -> Option<u32> {
        if conversation.starts_with(b"p:") {
            return self.pairs.get(std::str::from_utf8(conversation).ok()?).copied();
        }
        let digits = conversation.last_chunk::<8>()?;
        let number = u32::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()?;
        let name = self.conversations.get(number as usize)?;
        (name.as_bytes() == conversation).then_some(number)
    }

    fn delivered<'a>(&self, message: fast::FastMessage<'a>) -> DriverEvent<'a> {
        let fast::FastMessage { conversation, seq, from, .. } = message;
        self.check(message).unwrap_or_else(|what| self.unexpected(conversation, seq, from, what))
    }

    /// Only a message from one of the run's users can be a violation.
    fn unexpected(&self, conversation: &[u8], seq: u64, from: &[u8], what: String) -> DriverEvent<'static> {
        if self.participants.users.iter().any(|user| user.as_bytes() == from) {
            return DriverEvent::Broken(what);
        }
        DriverEvent::Foreign { place: self.conversation_index(conversation).map(|group| (group, seq)) }
    }

    /// Checks that a received message is exactly as it was sent.
    fn check<'a>(&self, message: fast::FastMessage<'a>) -> Result<DriverEvent<'a>, String> {
        let fast::FastMessage { conversation, seq, from, id, text } = message;
        let violation = |what: &str| format!("{what}: {} in {}", lossy(id), lossy(conversation));
        let group =
            self.conversation_index(conversation).ok_or_else(|| violation("a message in the wrong conversation"))?;
        let number = MessageNumber::of_text(text).ok_or_else(|| violation("a message that was never sent"))?;
        if self.message_id(number, 0)[TIME_DIGITS..] != id[TIME_DIGITS.min(id.len())..] {
            return Err(violation("a message whose id does not match its text"));
        }
        let sender = self
            .participants
            .lane_users
            .get(number.lane as usize)
            .map(|user| self.participants.users[*user as usize].as_bytes());
        if sender != Some(from) {
            return Err(violation("a message from the wrong sender"));
        }
        Ok(DriverEvent::Delivered { group, seq: Some(seq), number, text })
    }

    fn event(&self, event: &WireEvent, events: &mut impl FnMut(DriverEvent<'_>)) {
        let conversation = event.conversation.to_string();
        let EventContent::Message { from, client_msg_id, body, .. } = &event.content else {
            match self.conversation_index(conversation.as_bytes()) {
                Some(group) => events(DriverEvent::Passed { group, seq: event.seq }),
                None => events(DriverEvent::Foreign { place: None }),
            }
            return;
        };
        let Some(Body::Text { text } | Body::Action { text }) = body else {
            let what = "a message of a kind that the run does not send".to_owned();
            return events(self.unexpected(conversation.as_bytes(), event.seq, from.as_str().as_bytes(), what));
        };
        let id = client_msg_id.0.to_string();
        let message = fast::FastMessage {
            conversation: conversation.as_bytes(),
            seq: event.seq,
            from: from.as_str().as_bytes(),
            id: id.as_bytes(),
            text: text.as_bytes(),
        };
        events(self.delivered(message));
    }

    fn frame(
        &self,
        session: &mut DriverSession,
        frame: ServerFrame,
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        match frame {
            // Another request before the response to the login would be out of order.
            ServerFrame::Hello { .. } => self.resume(&std::mem::take(&mut session.have), out),
            ServerFrame::Resumed { conversations, .. } => {
                for resumed in conversations.into_iter().filter(|resumed| !resumed.gone) {
                    let name = resumed.conversation.to_string();
                    if let Some(group) = self.conversation_index(name.as_bytes()) {
                        events(DriverEvent::Joined { group, after: Some(resumed.live_after) });
                    }
                }
                events(DriverEvent::Ready);
            }
            ServerFrame::ConversationAdded { conversation, live_after, .. } => {
                if let Some(group) = self.conversation_index(conversation.to_string().as_bytes()) {
                    events(DriverEvent::Joined { group, after: Some(live_after) });
                }
            }
            ServerFrame::Event { event } => self.event(&event, events),
            ServerFrame::Ack { re, seq, duplicate, .. } => ack(re, seq, duplicate, events),
            ServerFrame::Error { re, error } => refused(re, &error, events),
            ServerFrame::MustResync { conversation, .. } => self.left(&conversation, "must_resync", events),
            ServerFrame::ConversationRemoved { conversation } => self.left(&conversation, "member removed", events),
            // Other pushed frames do not matter. The close that follows a goaway counts as a lost connection.
            other => {
                if let Some(re) = other.re() {
                    events(DriverEvent::Answered { ask: re as u32 });
                }
            }
        }
    }

    fn left(&self, conversation: &ConversationId, why: &str, events: &mut impl FnMut(DriverEvent<'_>)) {
        if let Some(group) = self.conversation_index(conversation.to_string().as_bytes()) {
            events(DriverEvent::Left { group, why });
        }
    }

    fn opening(&self, user: u32, group: u32, step: usize) -> Option<serde_json::Value> {
        let RunParticipants { habits, users, conversations, .. } = &self.participants;
        let (Some(habits), RunConversation::Group(group)) = (habits, conversations[group as usize]) else {
            return None;
        };
        let contacts: Vec<String> = habits.contacts(user).map(|other| users[other as usize].clone()).collect();
        habits.client.arrival(group, &contacts, habits.is_looking(user)).into_iter().nth(step)
    }

    fn log_in(&self, session: &DriverSession, out: &mut Outbox<'_>) {
        let token = &self.participants.tokens[session.user as usize];
        if let Some(habits) = self.participants.habits {
            let mut login = habits.login();
            login["auth"] = json!({"token": token});
            return write_request(LOGIN, login, out);
        }
        let device = &self.participants.device;
        out.text(|frame| {
            push(frame, "{\"id\":");
            push_number(frame, LOGIN);
            push(frame, ",\"type\":\"login\",\"auth\":{\"token\":\"");
            push(frame, token);
            push(frame, "\"},\"device\":{\"id\":\"");
            push(frame, device);
            push(frame, "\",\"platform\":\"server\",\"name\":\"\"}}");
        });
    }

    fn resume(&self, have: &[(u32, u64)], out: &mut Outbox<'_>) {
        out.text(|frame| {
            push(frame, "{\"id\":");
            push_number(frame, RESUME);
            push(frame, ",\"type\":\"resume\",\"have\":[");
            for (at, (group, seq)) in have.iter().enumerate() {
                push(frame, if at == 0 { "{\"conversation\":\"" } else { ",{\"conversation\":\"" });
                push(frame, &self.conversations[*group as usize]);
                push(frame, "\",\"seq\":");
                push_number(frame, *seq);
                push(frame, "}");
            }
            let has_items = self.participants.habits.is_some_and(|habits| habits.client != DayClient::Plain);
            push(frame, if has_items { "],\"items\":true}" } else { "]}" });
        });
    }
}

impl Protocol for Campanile {
    type DriverSession = DriverSession;

    fn handshake(&self) -> Handshake {
        Handshake { path: PATH.to_owned(), subprotocol: Some(SUBPROTOCOL.to_owned()) }
    }

    fn order(&self) -> MemberOrder {
        MemberOrder::Dense
    }

    fn session(&self, user: u32) -> DriverSession {
        DriverSession { user, have: Vec::new() }
    }

    fn opened(&self, session: &mut DriverSession, have: &[(u32, u64)], out: &mut Outbox<'_>) {
        session.have = have.to_vec();
        self.log_in(session, out);
    }

    /// The creator of the group adds its members.
    fn join(&self, _session: &mut DriverSession, _group: u32, _out: &mut Outbox<'_>) {}

    fn send(&self, session: &mut DriverSession, number: MessageNumber, group: u32, text: &str, out: &mut Outbox<'_>) {
        out.text(|frame| {
            push(frame, "{\"id\":");
            push_number(frame, number.bits());
            match self.participants.conversations[group as usize] {
                RunConversation::Group(_) => {
                    push(frame, ",\"type\":\"send\",\"to\":{\"group\":\"");
                    push(frame, &self.conversations[group as usize][2..]);
                }
                RunConversation::Pair(a, b) => {
                    push(frame, ",\"type\":\"send\",\"to\":{\"user\":\"");
                    push(frame, &self.participants.users[if session.user == a { b } else { a } as usize]);
                }
            }
            push(frame, "\"},\"client_msg_id\":\"");
            frame.extend_from_slice(&self.message_id(number, self.made_ms(number)));
            push(frame, "\",\"body\":{\"kind\":\"text\",\"text\":\"");
            push(frame, text);
            push(frame, "\"}}");
        });
    }

    fn ask(&self, session: &mut DriverSession, ask: u32, what: DriverRequest, out: &mut Outbox<'_>) -> bool {
        let name = |group: u32| self.conversation(group);
        let request = match what {
            DriverRequest::Read { group, seq } => json!({"type": "read", "conversation": name(group), "seq": seq}),
            DriverRequest::History { group } => {
                json!({"type": "history", "conversation": name(group), "before": u32::MAX, "limit": 50})
            }
            DriverRequest::Conversations => json!({"type": "conversations", "limit": 50}),
            DriverRequest::Ping => json!({"type": "ping"}),
            DriverRequest::Typing { group } => json!({"type": "typing", "conversation": name(group)}),
            DriverRequest::Opening { group, step } => {
                let Some(request) = self.opening(session.user, group, step) else { return false };
                request
            }
        };
        write_request(ASK | u64::from(ask), request, out);
        true
    }

    fn receive(
        &self,
        session: &mut DriverSession,
        message: &[u8],
        out: &mut Outbox<'_>,
        events: &mut impl FnMut(DriverEvent<'_>),
    ) {
        match fast::read(message) {
            Some(fast::FastFrame::Message(message)) => events(self.delivered(message)),
            Some(fast::FastFrame::Ack { re, seq, duplicate }) => ack(re, seq, duplicate, events),
            None => match str::from_utf8(message).map_err(serde::de::Error::custom).and_then(ServerFrame::from_json) {
                Ok(frame) => self.frame(session, frame, out, events),
                Err(error) => {
                    events(DriverEvent::Failed(format!("not a frame of the protocol ({error}): {}", lossy(message))))
                }
            },
        }
    }
}

fn ack(re: u64, seq: u64, duplicate: bool, events: &mut impl FnMut(DriverEvent<'_>)) {
    if re & SETUP == 0 {
        events(DriverEvent::Acked { number: MessageNumber::from_bits(re), seq: Some(seq), duplicate });
    } else {
        events(DriverEvent::Answered { ask: re as u32 });
    }
}

fn refused(re: Option<u64>, error: &WireError, events: &mut impl FnMut(DriverEvent<'_>)) {
    let why = format!("C{} {}", error.code, error.name);
    match re {
        Some(re) if re & SETUP == 0 => {
            let unknown = error.effect == chat::errors::Effect::Unknown;
            let retry_after_ms = error.retryable.then(|| error.retry_after_ms.unwrap_or(RETRY_AFTER_MS));
            events(DriverEvent::Refused { number: MessageNumber::from_bits(re), retry_after_ms, unknown, why: &why });
        }
        Some(re) if re & ASK == ASK => events(DriverEvent::Declined { ask: re as u32, why: &why }),
        _ => events(DriverEvent::Failed(why)),
    }
}

fn write_request(id: u64, mut request: serde_json::Value, out: &mut Outbox<'_>) {
    request["id"] = id.into();
    out.text(|frame| push(frame, &request.to_string()));
}

fn push(frame: &mut Vec<u8>, text: &str) {
    frame.extend_from_slice(text.as_bytes());
}

/// Writes decimal digits, without the formatting machinery.
fn push_number(frame: &mut Vec<u8>, number: u64) {
    let mut digits = [0; 20];
    let mut at = digits.len();
    let mut rest = number;
    loop {
        at -= 1;
        digits[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    frame.extend_from_slice(&digits[at..]);
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(300)]).into_owned()
}

#[cfg(test)]
mod tests;
