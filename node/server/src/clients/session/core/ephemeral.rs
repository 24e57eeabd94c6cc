//! Requests and messages that no conversation log stores: presence, typing, signals, streamed text, and the user's own
//! data.
//!
//! - `streams`: the messages that this session writes in parts. `stream_links`: those that it reads.

mod stream_links;
mod streams;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::proof::Challenge;
use chat::state::record::Privacy;
use chat::wire::{Appearance, ReadAudience, ServerFrame, SignalBody, WireError};
use node_auth::factor::FactorRefusal;
use serde_json::Value;

use self::stream_links::IncomingStreams;
pub(in crate::clients::session) use self::stream_links::StreamLink;
use self::streams::OutgoingStreams;
pub(in crate::clients::session) use self::streams::StreamedText;
use super::{SessionCore, SessionEffect, SessionPhase};
use crate::clients::session::later::LaterRequest;
use crate::clients::session::privacy::PrivacyRequest;
use crate::clients::session::user_data::UserDataUpdate;
use crate::people::containment::{BlockedHosts, Restraint};
use crate::people::later;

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
    /// Changes the user's scheduled messages and reminders.
    Later(LaterRequest),
}

impl EphemeralRequest {
    /// Returns true if the request shows other users something new.
    fn is_visible_to_others(&self) -> bool {
        match self {
            Self::Typing(_) | Self::Signal(..) | Self::Stream(..) => true,
            Self::UpdateUserData(update) => matches!(**update, UserDataUpdate::Profile(_)),
            Self::Later(request) => request.schedules_message(),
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

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) enum EphemeralDone {
    Sent,
    Privacy(Privacy, Option<ReadAudience>),
    /// The encoded answer.
    Answer(ByteString),
    /// The client has to send a proof of work first.
    Challenged(Challenge),
    FactorRefused(FactorRefusal),
}

#[derive(Default)]
pub(super) struct EphemeralRequests {
    subscribed: BTreeSet<UserId>,
    /// Ids of subscriptions without an answer.
    pending_subscriptions: Vec<u64>,
    /// The newest presence of each user that did not fit into the outgoing queue.
    pending_presence: BTreeMap<UserId, ByteString>,
    /// The first one is being carried out. Text of a stream that a timer sends has no id: its requests are answered.
    waiting: VecDeque<(Option<u64>, EphemeralRequest)>,
    /// Time of the last typing notice in each conversation.
    typing_sent_ms: BTreeMap<ConversationId, u64>,
    /// Start of the current second, and the number of signals in it.
    signals: (u64, u32),
    outgoing_streams: OutgoingStreams,
    incoming_streams: IncomingStreams,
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

    /// A part has not reached the readers, so the parts after it do not continue what they see.
    fn break_stream(&mut self, id: ClientMsgId) {
        let waiting = self.waiting.iter_mut().filter_map(|(_, request)| match request {
            EphemeralRequest::Stream(_, part) => Some(part),
            _ => None,
        });
        self.outgoing_streams.interrupt(id, waiting);
    }

    /// The complete message was sent, so its stream ends.
    pub(super) fn end_stream(&mut self, id: ClientMsgId) {
        self.outgoing_streams.end(id);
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
                let id = chunk.id;
                match self.ephemeral_requests.outgoing_streams.add(now_ms, &conversation, chunk) {
                    Ok(Some(chunk)) => self.enqueue_ephemeral(Some(re), EphemeralRequest::Stream(conversation, chunk)),
                    Ok(None) => {
                        self.write(&ServerFrame::Done { re });
                        self.start_stream_timer(now_ms, id);
                    }
                    Err(code) => {
                        let message = format!("at most {} messages can be streamed at once", limits::STREAMS);
                        self.send_error(Some(re), code, &message, None);
                    }
                }
            }
            EphemeralRequest::Typing(_)
            | EphemeralRequest::Signal(..)
            | EphemeralRequest::SetPrivacy(..)
            | EphemeralRequest::UpdateUserData(_)
            | EphemeralRequest::Later(_)
            | EphemeralRequest::Privacy(_) => self.enqueue_ephemeral(Some(re), request),
        }
    }

    fn start_stream_timer(&mut self, now_ms: u64, id: ClientMsgId) {
        if let Some(after_ms) = self.ephemeral_requests.outgoing_streams.start_timer(now_ms, id) {
            self.effects.push(SessionEffect::StreamTimer { id, after_ms });
        }
    }

    /// Sends text that was held back, so that readers do not miss the last words before a pause.
    pub(in crate::clients::session) fn stream_timer_ended(&mut self, now_ms: u64, id: ClientMsgId) {
        match self.ephemeral_requests.outgoing_streams.end_timer(now_ms, id) {
            Some((conversation, part)) => self.enqueue_ephemeral(None, EphemeralRequest::Stream(conversation, part)),
            None => self.start_stream_timer(now_ms, id),
        }
    }

    fn enqueue_ephemeral(&mut self, re: Option<u64>, request: EphemeralRequest) {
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
            self.effects.push(SessionEffect::Ephemeral(re.unwrap_or_default(), request.clone()));
        }
    }

    pub(in crate::clients::session) fn ephemeral_done(&mut self, done: Result<EphemeralDone, ErrorCode>) {
        let Some((re, request)) = self.ephemeral_requests.waiting.pop_front() else { return };
        if let (Err(_), EphemeralRequest::Stream(_, part)) = (&done, &request) {
            self.ephemeral_requests.break_stream(part.id);
        }
        let Some(re) = re else { return self.start_next_ephemeral() };
        match done {
            Ok(EphemeralDone::Sent) => self.write(&ServerFrame::Done { re }),
            Ok(EphemeralDone::Privacy(Privacy { last_seen, online }, read)) => {
                self.write(&ServerFrame::Privacy { re, last_seen, online, read });
            }
            Ok(EphemeralDone::Answer(frame)) => self.write_encoded(frame),
            Ok(EphemeralDone::FactorRefused(refusal)) => self.refuse_factor(re, refusal),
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
                let message = match code {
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
                    ErrorCode::TokenExpired => "use a token that was issued in the last five minutes",
                    ErrorCode::LimitReached => "the group is too large for typing notices",
                    ErrorCode::UserNotFound => "no such contact",
                    ErrorCode::MessageRefused => "the app refused this text",
                    ErrorCode::SlowMode => "slow mode: wait before you send again",
                    ErrorCode::RateLimited => "too much data for so many receivers",
                    // A deadline that has passed is among the causes, so the sentence does not say that nothing was done.
                    ErrorCode::Unavailable => "the request failed",
                    other => other.message(),
                };
                let is_later = matches!(request, EphemeralRequest::Later(_));
                let message = later::explain(code).filter(|_| is_later).unwrap_or(message);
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
        if self.phase == SessionPhase::Live
            && self.cursors.has(conversation)
            && self.has_space()
            && let Some(frame) = self.ephemeral_requests.incoming_streams.admit(frame)
        {
            self.write_encoded(frame);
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
mod tests;
