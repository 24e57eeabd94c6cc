//! Requests and messages that no conversation log stores: presence, typing, signals, streamed text, and the user's own
//! data.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::proof::Challenge;
use chat::state::record::Privacy;
use chat::wire::{Appearance, ReadAudience, ServerFrame, SignalBody, WireError};
use serde_json::Value;

use super::{SessionCore, SessionEffect, SessionPhase};
use crate::clients::session::keep::UserDataUpdate;
use crate::clients::session::privacy::PrivacyRequest;
use crate::people::containment::{BlockedHosts, Restraint};

/// A request that the rest of the node carries out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) enum EphemeralRequest {
    /// The answer is `LiveDelivery::PresenceAnswer`.
    Subscribe(Vec<UserId>),
    Unsubscribe(Vec<UserId>),
    Appear(Appearance),
    /// The requests from here on are answered by `ephemeral_done`. They run one at a time, so they keep their order.
    Typing(ConversationId),
    Signal(ConversationId, SignalBody),
    /// The visibility of the user's presence, and who learns that the user has read messages. `None` leaves that as it
    /// is.
    SetPrivacy(Privacy, Option<ReadAudience>),
    Stream(ConversationId, StreamedText),
    /// Changes data that the user stores with the service.
    UpdateUserData(Box<UserDataUpdate>),
    /// A request about the user's consent or personal data.
    Privacy(Box<PrivacyRequest>),
}

impl EphemeralRequest {
    /// Returns true if the request shows other users something new.
    fn is_visible_to_others(&self) -> bool {
        match self {
            Self::Typing(_) | Self::Signal(..) | Self::Stream(..) => true,
            Self::UpdateUserData(update) => matches!(**update, UserDataUpdate::Profile(_)),
            Self::Subscribe(_) | Self::Unsubscribe(_) | Self::Appear(_) | Self::SetPrivacy(..) | Self::Privacy(_) => {
                false
            }
        }
    }

    fn sets_profile(&self) -> bool {
        matches!(self, Self::UpdateUserData(update) if matches!(**update, UserDataUpdate::Profile(_)))
    }

    /// Returns the error code if containment forbids the request.
    pub(super) fn forbidden_by(&self, restraint: &Restraint) -> Option<ErrorCode> {
        let links = restraint.blocked_hosts();
        let linked = || (!links.is_empty() && self.has_blocked_link(links)).then_some(ErrorCode::LinkBlocked);
        let quarantined = || self.conversation().and_then(|conversation| restraint.forbids_ephemeral(conversation));
        restraint
            .forbids_visible_activity()
            .filter(|_| self.is_visible_to_others())
            .or_else(quarantined)
            .or_else(linked)
    }

    /// The conversation that receives the message.
    pub(super) fn conversation(&self) -> Option<&ConversationId> {
        match self {
            Self::Typing(conversation) | Self::Signal(conversation, _) | Self::Stream(conversation, _) => {
                Some(conversation)
            }
            _ => None,
        }
    }

    fn has_blocked_link(&self, links: &BlockedHosts) -> bool {
        let in_json = |shown: serde_json::Result<Value>| shown.is_ok_and(|shown| links.in_json(&shown));
        match self {
            Self::Stream(_, written) => links.in_text(&written.text),
            Self::Signal(_, body) => in_json(serde_json::to_value(body)),
            Self::UpdateUserData(update) => match &**update {
                UserDataUpdate::Profile(profile) => in_json(serde_json::to_value(profile)),
                _ => false,
            },
            _ => false,
        }
    }
}

/// Part of a message that is still being written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) struct StreamedText {
    pub(in crate::clients::session) id: ClientMsgId,
    pub(in crate::clients::session) offset: u64,
    pub(in crate::clients::session) text: String,
    /// The end of the text before this part, for filters. It is not sent again. `None` if the part neither starts the
    /// message nor continues the parts before it: then it is unknown what readers see before it.
    pub(in crate::clients::session) before: Option<String>,
}

impl StreamedText {
    /// The client chooses the offset, so it can be any number.
    fn end(&self) -> u64 {
        self.offset.saturating_add(self.text.len() as u64)
    }

    /// The same part without earlier ones.
    fn restarted(self) -> Self {
        Self { before: (self.offset == 0).then(String::new), ..self }
    }

    /// The empty part that follows this one.
    fn next_part(&self) -> Self {
        let before = self.before.as_ref().map(|before| {
            let mut all = [before.as_str(), self.text.as_str()].concat();
            let start = all.floor_char_boundary(all.len().saturating_sub(limits::FILTER_STREAM_CONTEXT_BYTES));
            all.split_off(start)
        });
        Self { id: self.id, offset: self.end(), text: String::new(), before }
    }
}

/// A message that is being written: the text that was not sent yet, and the time of the last part that was.
struct OutgoingStream {
    conversation: ConversationId,
    unsent: StreamedText,
    sent_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) enum EphemeralDone {
    Sent,
    Privacy(Privacy, Option<ReadAudience>),
    /// The encoded answer.
    Answer(ByteString),
    /// The client has to send a proof of work first.
    Challenged(Challenge),
}

#[derive(Default)]
pub(super) struct EphemeralRequests {
    subscribed: BTreeSet<UserId>,
    /// Ids of subscriptions without an answer.
    pending_subscriptions: Vec<u64>,
    /// The newest presence of each user that did not fit into the outgoing queue.
    pending_presence: BTreeMap<UserId, ByteString>,
    /// The first one is being carried out.
    waiting: VecDeque<(u64, EphemeralRequest)>,
    /// Time of the last typing notice in each conversation.
    typing_sent_ms: BTreeMap<ConversationId, u64>,
    /// Start of the current second, and the number of signals in it.
    signals: (u64, u32),
    /// At most [`limits::STREAMS`].
    streams: Vec<OutgoingStream>,
}

impl EphemeralRequests {
    pub(super) fn in_flight(&self) -> usize {
        self.pending_subscriptions.len() + self.waiting.len()
    }

    pub(super) fn has_pending_presence(&self) -> bool {
        !self.pending_presence.is_empty()
    }

    /// Limits typing notices to one per conversation and interval.
    fn may_send_typing(&mut self, now_ms: u64, conversation: &ConversationId) -> bool {
        self.typing_sent_ms.retain(|_, at_ms| now_ms < *at_ms + limits::TYPING_EVERY_MS);
        let first = !self.typing_sent_ms.contains_key(conversation);
        if first {
            self.typing_sent_ms.insert(conversation.clone(), now_ms);
        }
        first
    }

    /// Adds text to a message's stream. Returns all text that is due, or `None` if it is too early to send more. Fails
    /// if too many messages are being written.
    fn add_stream_text(
        &mut self,
        now_ms: u64,
        conversation: &ConversationId,
        chunk: StreamedText,
    ) -> Result<Option<StreamedText>, ErrorCode> {
        let Some(stream) = self.streams.iter_mut().find(|stream| stream.unsent.id == chunk.id) else {
            if self.streams.len() >= limits::STREAMS {
                return Err(ErrorCode::LimitReached);
            }
            let first = chunk.restarted();
            let unsent = first.next_part();
            self.streams.push(OutgoingStream { conversation: conversation.clone(), unsent, sent_ms: now_ms });
            return Ok(Some(first));
        };
        let unsent = &mut stream.unsent;
        if stream.conversation == *conversation && unsent.end() == chunk.offset {
            unsent.text.push_str(&chunk.text);
        } else {
            stream.conversation = conversation.clone();
            *unsent = chunk.restarted();
        }
        if now_ms < stream.sent_ms + limits::STREAM_EVERY_MS && unsent.text.len() < limits::STREAM_BYTES {
            return Ok(None);
        }
        stream.sent_ms = now_ms;
        let rest = unsent.next_part();
        Ok(Some(std::mem::replace(unsent, rest)))
    }

    /// A part has not reached the readers, so the parts after it do not continue what they see.
    fn break_stream(&mut self, id: ClientMsgId) {
        let waiting = self.waiting.iter_mut().filter_map(|(_, request)| match request {
            EphemeralRequest::Stream(_, part) => Some(part),
            _ => None,
        });
        let later = waiting.chain(self.streams.iter_mut().map(|stream| &mut stream.unsent));
        for part in later.filter(|part| part.id == id).take_while(|part| part.offset > 0) {
            part.before = None;
        }
    }

    /// The complete message was sent, so its stream ends.
    pub(super) fn end_stream(&mut self, id: ClientMsgId) {
        self.streams.retain(|stream| stream.unsent.id != id);
    }

    fn may_send_signal(&mut self, now_ms: u64) -> bool {
        let (since_ms, count) = self.signals;
        self.signals = if now_ms < since_ms + 1_000 { (since_ms, count + 1) } else { (now_ms, 1) };
        self.signals.1 <= limits::SIGNALS_PER_S
    }
}

impl SessionCore {
    pub(super) fn ephemeral(&mut self, now_ms: u64, re: u64, request: EphemeralRequest) {
        match request {
            EphemeralRequest::Subscribe(users) => self.subscribe(re, users),
            EphemeralRequest::Unsubscribe(ref users) => {
                for user in users {
                    self.ephemeral_requests.subscribed.remove(user);
                    self.ephemeral_requests.pending_presence.remove(user);
                }
                self.effects.push(SessionEffect::Ephemeral(re, request));
                self.write(&ServerFrame::Done { re });
            }
            EphemeralRequest::Appear(_) => {
                self.effects.push(SessionEffect::Ephemeral(re, request));
                self.write(&ServerFrame::Done { re });
            }
            // Accepted without sending: the members received a typing notice a moment ago.
            EphemeralRequest::Typing(ref conversation)
                if !self.ephemeral_requests.may_send_typing(now_ms, conversation) =>
            {
                self.write(&ServerFrame::Done { re });
            }
            EphemeralRequest::Signal(..) if !self.ephemeral_requests.may_send_signal(now_ms) => {
                let message = format!("at most {} signals per second", limits::SIGNALS_PER_S);
                self.send_error(Some(re), ErrorCode::Overloaded, &message, Some(1_000));
            }
            EphemeralRequest::Stream(conversation, chunk) => {
                match self.ephemeral_requests.add_stream_text(now_ms, &conversation, chunk) {
                    Ok(Some(chunk)) => self.enqueue_ephemeral(re, EphemeralRequest::Stream(conversation, chunk)),
                    Ok(None) => self.write(&ServerFrame::Done { re }),
                    Err(code) => {
                        let message = format!("at most {} messages can be streamed at once", limits::STREAMS);
                        self.send_error(Some(re), code, &message, None);
                    }
                }
            }
            EphemeralRequest::Typing(_) | EphemeralRequest::Signal(..) | EphemeralRequest::SetPrivacy(..) => {
                self.enqueue_ephemeral(re, request)
            }
            EphemeralRequest::UpdateUserData(_) | EphemeralRequest::Privacy(_) => self.enqueue_ephemeral(re, request),
        }
    }

    fn enqueue_ephemeral(&mut self, re: u64, request: EphemeralRequest) {
        self.ephemeral_requests.waiting.push_back((re, request));
        if self.ephemeral_requests.waiting.len() == 1 {
            self.start_next_ephemeral();
        }
    }

    fn subscribe(&mut self, re: u64, users: Vec<UserId>) {
        if !matches!(self.phase, SessionPhase::Live | SessionPhase::Resuming { .. }) {
            return self.out_of_order(re, "resume first: nothing is pushed before that");
        }
        let all: BTreeSet<UserId> = self.ephemeral_requests.subscribed.iter().chain(&users).cloned().collect();
        if all.len() > limits::PRESENCE_SUBSCRIPTIONS {
            let message = format!("at most {} users", limits::PRESENCE_SUBSCRIPTIONS);
            return self.send_error(Some(re), ErrorCode::LimitReached, &message, None);
        }
        self.ephemeral_requests.subscribed = all;
        self.ephemeral_requests.pending_subscriptions.push(re);
        self.effects.push(SessionEffect::Ephemeral(re, EphemeralRequest::Subscribe(users)));
    }

    fn start_next_ephemeral(&mut self) {
        if let Some((re, request)) = self.ephemeral_requests.waiting.front() {
            self.effects.push(SessionEffect::Ephemeral(*re, request.clone()));
        }
    }

    pub(in crate::clients::session) fn ephemeral_done(&mut self, done: Result<EphemeralDone, ErrorCode>) {
        let Some((re, request)) = self.ephemeral_requests.waiting.pop_front() else { return };
        match done {
            Ok(EphemeralDone::Sent) => self.write(&ServerFrame::Done { re }),
            Ok(EphemeralDone::Privacy(Privacy { last_seen, online }, read)) => {
                self.write(&ServerFrame::Privacy { re, last_seen, online, read });
            }
            Ok(EphemeralDone::Answer(frame)) => self.write_encoded(frame),
            Ok(EphemeralDone::Challenged(challenge)) => {
                let message = "repeat the request with a proof of work: see the field challenge";
                let add_challenge = |error: &mut WireError| error.challenge = Some(Box::new(challenge));
                self.send_error_with(Some(re), ErrorCode::ChallengeRequired, message, add_challenge);
            }
            Err(code) => {
                // No notice was sent, so the next one is the first.
                if let EphemeralRequest::Typing(conversation) = &request {
                    self.ephemeral_requests.typing_sent_ms.remove(conversation);
                }
                if let EphemeralRequest::Stream(_, part) = &request {
                    self.ephemeral_requests.break_stream(part.id);
                }
                let message = match code {
                    ErrorCode::NotAMember => "no such conversation, or you are not a member of it",
                    ErrorCode::LimitReached if matches!(request, EphemeralRequest::UpdateUserData(_)) => {
                        "too many stored items"
                    }
                    ErrorCode::LimitReached if matches!(request, EphemeralRequest::Privacy(_)) => {
                        "wait for the answers to your other requests"
                    }
                    ErrorCode::PolicyOutdated => "the policy has another version: see get_consent",
                    ErrorCode::BadCredentials => "the password or token does not belong to your user",
                    ErrorCode::Forbidden => "the app does not allow this: ask its operator",
                    ErrorCode::InvalidField if request.sets_profile() => {
                        "profile: the name has look-alike letters of another alphabet, or is reserved for the system"
                    }
                    ErrorCode::InvalidField => "this is not a valid address",
                    ErrorCode::WeakPassword => {
                        "choose another password: 8 to 256 bytes, not a common one and not the old one"
                    }
                    ErrorCode::PasswordResetRequired => {
                        "the password is no longer accepted: the app's operator can reset it"
                    }
                    ErrorCode::TokenExpired => "use a token that was issued in the last five minutes",
                    ErrorCode::LimitReached => "the group is too large for typing notices",
                    ErrorCode::UserNotFound => "no such contact",
                    ErrorCode::NotAccepted => "the other user does not accept this from you",
                    ErrorCode::MessageRefused => "the app refused this text",
                    ErrorCode::Muted => "you are muted in this group",
                    ErrorCode::SlowMode => "slow mode: wait before you send again",
                    ErrorCode::RateLimited => "too much data for so many receivers",
                    _ => "the request failed",
                };
                match request.conversation() {
                    Some(conversation) => self.refuse_in_conversation(re, conversation.clone(), (code, message), None),
                    None => self.send_error(Some(re), code, message, None),
                }
            }
        }
        self.start_next_ephemeral();
    }

    // --- incoming ------------------------------------------------------------------------------------------------

    pub(super) fn presence_answer(&mut self, re: u64, frame: &ByteString) {
        let Some(index) = self.ephemeral_requests.pending_subscriptions.iter().position(|pending| *pending == re)
        else {
            return;
        };
        self.ephemeral_requests.pending_subscriptions.swap_remove(index);
        // The pending presence is older than the answer, or part of it.
        self.flush_presence();
        self.write_encoded(frame.clone());
    }

    pub(super) fn presence_changed(&mut self, user: &UserId, frame: &ByteString) {
        if !self.ephemeral_requests.subscribed.contains(user) {
            return;
        }
        if self.has_space() {
            self.write_encoded(frame.clone());
        } else {
            self.ephemeral_requests.pending_presence.insert(user.clone(), frame.clone());
        }
    }

    /// Dropped if the client is slow.
    pub(super) fn on_ephemeral(&mut self, conversation: &ConversationId, frame: &ByteString) {
        if self.phase == SessionPhase::Live && self.cursors.has(conversation) && self.has_space() {
            self.write_encoded(frame.clone());
        }
    }

    pub(super) fn flush_presence(&mut self) {
        while self.has_space() && !self.is_closing() {
            let Some((_, frame)) = self.ephemeral_requests.pending_presence.pop_first() else { return };
            self.write_encoded(frame);
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::limits;
    use serde_json::json;

    use super::super::tests::{group, live, ready, take_effects, user};
    use super::*;
    use crate::messaging::delivery::live::LiveDelivery;

    fn take_requests(core: &mut SessionCore) -> (Vec<String>, Vec<EphemeralRequest>) {
        let (written, others) = take_effects(core);
        let asks = others.into_iter().filter_map(|effect| match effect {
            SessionEffect::Ephemeral(_, ask) => Some(ask),
            _ => None,
        });
        (written, asks.collect())
    }

    #[test]
    fn typing_is_said_once_in_a_while_and_a_refusal_does_not_count() {
        let mut core = live(1);
        let frame = |id: u64| json!({"id": id, "type": "typing", "conversation": group(1)}).to_string();
        core.on_text(0, &frame(3));
        assert_eq!(take_requests(&mut core), (vec![], vec![EphemeralRequest::Typing(group(1))]));
        core.ephemeral_done(Err(ErrorCode::NotAMember));
        assert_eq!(take_requests(&mut core).0, ["error:not_a_member"]);
        core.on_text(1, &frame(4));
        assert_eq!(take_requests(&mut core).1.len(), 1);
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        core.on_text(limits::TYPING_EVERY_MS, &frame(5));
        assert_eq!(
            take_requests(&mut core),
            (vec!["done".to_owned(), "done".to_owned()], vec![]),
            "accepted, but not sent"
        );
        core.on_text(limits::TYPING_EVERY_MS + 1, &frame(6));
        assert_eq!(take_requests(&mut core).1.len(), 1);
    }

    /// Adds a part when it is due, and returns the text before it.
    fn text_before(requests: &mut EphemeralRequests, to: &ConversationId, offset: u64, text: &str) -> Option<String> {
        let id = ClientMsgId(uuid::Uuid::nil());
        let now_ms = requests.streams.first().map_or(0, |stream| stream.sent_ms + limits::STREAM_EVERY_MS);
        let part = StreamedText { id, offset, text: text.to_owned(), before: None };
        requests.add_stream_text(now_ms, to, part).unwrap().unwrap().before
    }

    #[test]
    fn a_part_of_a_stream_knows_the_end_of_the_text_before_it() {
        let mut requests = EphemeralRequests::default();
        let mut before =
            |offset: usize, text: &str| text_before(&mut requests, &group(1), offset as u64, text).unwrap();
        let long = "x".repeat(limits::FILTER_STREAM_CONTEXT_BYTES);
        assert_eq!([before(0, "sp"), before(2, "a"), before(3, &long)], ["", "sp", "spa"]);
        assert_eq!(before(3 + long.len(), "m"), long);
    }

    #[test]
    fn the_text_before_a_part_is_unknown_after_a_jump_until_the_stream_starts_again() {
        for (to, offset) in [(group(1), 2), (group(1), 999), (group(1), u64::MAX), (group(2), 3)] {
            let mut requests = EphemeralRequests::default();
            text_before(&mut requests, &group(1), 0, "spy");
            assert_eq!(text_before(&mut requests, &to, offset, "a"), None);
            assert_eq!(text_before(&mut requests, &to, offset.saturating_add(1), "m"), None);
            assert_eq!(text_before(&mut requests, &to, 0, "new").as_deref(), Some(""));
        }
        assert_eq!(text_before(&mut EphemeralRequests::default(), &group(1), 2, "am"), None);
    }

    #[test]
    fn the_parts_after_a_refused_one_continue_nothing() {
        let mut core = live(1);
        let id = uuid::Uuid::from_u128(7);
        for (re, offset) in [(3, 0), (4, 2), (5, 4), (6, 0)] {
            let to = json!({"user": "bob"});
            let part =
                json!({"id": re, "type": "stream", "to": to, "client_msg_id": id, "offset": offset, "text": "ab"});
            core.on_text(re * limits::STREAM_EVERY_MS, &part.to_string());
        }
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        core.ephemeral_done(Err(ErrorCode::MessageRefused));
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        let is_known = |request| matches!(request, EphemeralRequest::Stream(_, StreamedText { before: Some(_), .. }));
        let known: Vec<bool> = take_requests(&mut core).1.into_iter().map(is_known).collect();
        assert_eq!(known, [true, true, false, true]);
    }

    #[test]
    fn what_is_written_is_told_now_and_then_and_nothing_of_it_is_missing() {
        let mut core = live(1);
        let id = "01936f3e-7c00-7000-8000-000000000045";
        let stream = |re: u64, offset: usize, text: &str| {
            json!({"id": re, "type": "stream", "to": {"user": "bob"}, "client_msg_id": id, "offset": offset, "text": text})
                .to_string()
        };
        let take_sent = |core: &mut SessionCore| {
            let (written, asks) = take_requests(core);
            let text = |ask| {
                if let EphemeralRequest::Stream(_, written) = ask { (written.offset, written.text) } else { panic!() }
            };
            (written, asks.into_iter().map(text).collect::<Vec<_>>())
        };
        core.on_text(0, &stream(3, 0, "It "));
        assert_eq!(take_sent(&mut core).1, [(0, "It ".to_owned())]);
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        core.on_text(10, &stream(4, 3, "is "));
        core.on_text(20, &stream(5, 6, "no"));
        assert_eq!(take_sent(&mut core), (vec!["done".to_owned(); 3], vec![]), "accepted, and sent later");
        core.on_text(limits::STREAM_EVERY_MS, &stream(6, 8, "on"));
        assert_eq!(take_sent(&mut core).1, [(3, "is noon".to_owned())]);
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        core.on_text(2 * limits::STREAM_EVERY_MS, &stream(7, 0, "Anew"));
        assert_eq!(take_sent(&mut core).1, [(0, "Anew".to_owned())]);
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        for n in 1..limits::STREAMS as u64 {
            core.on_text(900, &stream(10 + n, 0, "x").replace("045", &format!("{n:03}")));
            core.ephemeral_done(Ok(EphemeralDone::Sent));
        }
        take_sent(&mut core);
        core.on_text(900, &stream(30, 0, "x").replace("045", "999"));
        assert_eq!(take_sent(&mut core).0, ["error:limit_reached"]);
        let body = json!({"kind": "text", "text": "Anew"});
        core.on_text(
            900,
            &json!({"id": 31, "type": "send", "to": {"user": "bob"}, "client_msg_id": id, "body": body}).to_string(),
        );
        core.on_text(900, &stream(32, 0, "x").replace("045", "999"));
        assert_eq!(take_sent(&mut core).1.len(), 1, "a sent message ends its stream");
    }

    #[test]
    fn signals_keep_their_order_and_are_few() {
        let mut core = live(1);
        let frame = |id: u64| json!({"id": id, "type": "signal", "to": {"user": "bob"}, "body": {"n": id}}).to_string();
        for id in 0..u64::from(limits::SIGNALS_PER_S) {
            core.on_text(0, &frame(id));
        }
        assert_eq!(take_requests(&mut core).1.len(), 1, "one at a time");
        core.on_text(999, &frame(99));
        assert_eq!(take_requests(&mut core).0, ["error:overloaded"]);
        core.ephemeral_done(Ok(EphemeralDone::Sent));
        let (written, next) = take_requests(&mut core);
        assert_eq!((written.len(), next.len()), (1, 1));
        assert!(
            matches!(&next[0], EphemeralRequest::Signal(_, SignalBody::Object(body)) if body["n"] == 1),
            "{next:?}"
        );
    }

    #[test]
    fn presence_is_subscribed_after_resume_within_its_limit_and_news_waits_for_room() {
        let subscribe = |users: Vec<String>| json!({"id": 3, "type": "subscribe_presence", "users": users}).to_string();
        let mut core = ready();
        core.on_text(0, &subscribe(vec!["bob".to_owned()]));
        assert_eq!(take_requests(&mut core).0, ["error:out_of_order"]);

        let mut core = live(1);
        for page in 0..limits::PRESENCE_SUBSCRIPTIONS / limits::PRESENCE_USERS {
            let named = (0..limits::PRESENCE_USERS).map(|n| format!("u{page}-{n}")).collect();
            core.on_text(0, &subscribe(named));
            assert_eq!(take_requests(&mut core).1.len(), 1);
            core.on_delivery(0, LiveDelivery::PresenceAnswer { re: 3, frame: &r#"{"type":"presence"}"#.into() });
            assert_eq!(take_requests(&mut core).0, ["presence"]);
        }
        core.on_text(0, &subscribe(vec!["bob".to_owned()]));
        assert_eq!(take_requests(&mut core).0, ["error:limit_reached"]);
        // Answers to no subscription are dropped, and so is the presence of users without one.
        core.on_delivery(0, LiveDelivery::PresenceAnswer { re: 3, frame: &r#"{"type":"presence"}"#.into() });
        core.on_delivery(
            0,
            LiveDelivery::PresenceChanged { user: &user("bob"), frame: &r#"{"type":"presence"}"#.into() },
        );
        assert_eq!(take_requests(&mut core).0, Vec::<String>::new());

        core.set_queued_bytes(limits::SESSION_CREDIT_BYTES);
        for name in ["one", "two"] {
            let frame = json!({"type": "presence", "name": name}).to_string().into();
            core.on_delivery(0, LiveDelivery::PresenceChanged { user: &user("u0-0"), frame: &frame });
        }
        assert!(core.waits_for_space());
        assert_eq!(take_requests(&mut core).0, Vec::<String>::new());
        core.set_queued_bytes(0);
        assert_eq!(take_requests(&mut core).0, ["presence:two"], "the newest");
    }

    #[test]
    fn what_is_said_in_a_conversation_is_heard_while_it_is_followed() {
        let mut core = live(1);
        let frame = r#"{"type":"typing"}"#.into();
        core.on_delivery(0, LiveDelivery::Ephemeral { conversation: &group(1), frame: &frame });
        core.on_delivery(0, LiveDelivery::Ephemeral { conversation: &group(2), frame: &frame });
        assert_eq!(take_requests(&mut core).0, ["typing"]);
    }
}
