//! What no log stores: presence, typing, signals and streamed text.
//!
//! - `streams`: the messages that this session writes in parts. `stream_links`: those that it reads.
//! - `typists`: the members whom the client shows as typing.

mod stream_links;
mod streams;
mod typists;

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::wire::{ServerFrame, SignalBody};

use self::stream_links::IncomingStreams;
pub(in crate::clients::session) use self::stream_links::StreamLink;
use self::streams::OutgoingStreams;
pub(in crate::clients::session) use self::streams::StreamedText;
use self::typists::{TypingNotice, Typists, is_typing};
use super::tasks::QueuedTask;
use super::{SessionCore, SessionEffect, SessionPhase};
use crate::clients::session::calls::OutgoingSignal;
use crate::people::containment::{BlockedHosts, Restraint};

/// A message for the members of a conversation that are online.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) enum EphemeralMessage {
    Typing(ConversationId),
    Signal(ConversationId, SignalBody),
    CallSignal(ConversationId, OutgoingSignal),
    Stream(ConversationId, StreamedText),
}

impl EphemeralMessage {
    pub(super) fn conversation(&self) -> &ConversationId {
        let (Self::Typing(conversation)
        | Self::Signal(conversation, _)
        | Self::CallSignal(conversation, _)
        | Self::Stream(conversation, _)) = self;
        conversation
    }

    /// Returns the error code if containment forbids the message.
    pub(in crate::clients::session) fn forbidden_by(&self, restraint: &Restraint) -> Option<ErrorCode> {
        let links = restraint.blocked_hosts();
        let linked = || (!links.is_empty() && self.has_blocked_link(links)).then_some(ErrorCode::LinkBlocked);
        let quarantined = || restraint.forbids_ephemeral(self.conversation());
        restraint.forbids_visible_activity().or_else(quarantined).or_else(linked)
    }

    fn has_blocked_link(&self, links: &BlockedHosts) -> bool {
        match self {
            Self::Typing(_) | Self::CallSignal(..) => false,
            Self::Signal(_, body) => serde_json::to_value(body).is_ok_and(|shown| links.in_json(&shown)),
            Self::Stream(_, written) => links.in_text(&written.text),
        }
    }
}

#[derive(Default)]
pub(super) struct EphemeralState {
    subscribed: BTreeSet<UserId>,
    /// Ids of subscriptions without an answer.
    pending_subscriptions: Vec<u64>,
    /// The newest presence of each user that did not fit into the outgoing queue.
    pending_presence: BTreeMap<UserId, ByteString>,
    /// The same for a limited account, while it is checked that it still reaches the user.
    unchecked_presence: BTreeMap<UserId, ByteString>,
    /// Time of the last typing notice in each conversation.
    typing_sent_ms: BTreeMap<ConversationId, u64>,
    /// Start of the current second, and the number of signals in it.
    signals: (u64, u32),
    outgoing_streams: OutgoingStreams,
    incoming_streams: IncomingStreams,
    pub(super) typists: Typists,
    /// The user cannot see the chat.
    is_hidden: bool,
}

impl EphemeralState {
    pub(super) fn in_flight(&self) -> usize {
        self.pending_subscriptions.len()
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
    pub(super) fn send_ephemeral(&mut self, now_ms: u64, re: u64, message: EphemeralMessage) {
        if let Some(code) = message.forbidden_by(&self.restraint) {
            return self.refuse_contained(now_ms, re, code, Some(message.conversation()));
        }
        match message {
            // Accepted without sending: the members received a typing notice a moment ago.
            EphemeralMessage::Typing(ref conversation) if !self.ephemeral.may_send_typing(now_ms, conversation) => {
                self.write(&ServerFrame::Done { re });
            }
            EphemeralMessage::Signal(..) | EphemeralMessage::CallSignal(..)
                if !self.ephemeral.may_send_signal(now_ms) =>
            {
                let message = format!("at most {} signals per second", limits::SIGNALS_PER_S);
                self.send_error(Some(re), ErrorCode::Overloaded, &message, Some(1_000));
            }
            EphemeralMessage::Stream(conversation, chunk) => {
                let id = chunk.id;
                let most = if self.works_for_app { limits::BOT_STREAMS } else { limits::STREAMS };
                match self.ephemeral.outgoing_streams.add(now_ms, &conversation, chunk, most) {
                    Ok(Some(chunk)) => self.enqueue_ephemeral(Some(re), EphemeralMessage::Stream(conversation, chunk)),
                    Ok(None) => {
                        self.write(&ServerFrame::Done { re });
                        self.start_stream_timer(now_ms, id);
                    }
                    Err(code) => {
                        let message = format!("at most {most} messages can be streamed at once");
                        self.send_error(Some(re), code, &message, None);
                    }
                }
            }
            EphemeralMessage::Typing(_) | EphemeralMessage::Signal(..) | EphemeralMessage::CallSignal(..) => {
                self.enqueue_ephemeral(Some(re), message)
            }
        }
    }

    fn start_stream_timer(&mut self, now_ms: u64, id: ClientMsgId) {
        if let Some(after_ms) = self.ephemeral.outgoing_streams.start_timer(now_ms, id) {
            self.effects.push(SessionEffect::StreamTimer { id, after_ms });
        }
    }

    /// Sends text that was held back, so that readers do not miss the last words before a pause.
    pub(in crate::clients::session) fn stream_timer_ended(&mut self, now_ms: u64, id: ClientMsgId) {
        match self.ephemeral.outgoing_streams.end_timer(now_ms, id) {
            Some((conversation, part)) => self.enqueue_ephemeral(None, EphemeralMessage::Stream(conversation, part)),
            None => self.start_stream_timer(now_ms, id),
        }
    }

    fn enqueue_ephemeral(&mut self, re: Option<u64>, message: EphemeralMessage) {
        self.enqueue_task(re, QueuedTask::Ephemeral(message));
    }

    pub(super) fn ephemeral_failed(&mut self, message: &EphemeralMessage) {
        match message {
            // No notice was sent, so the next one is the first.
            EphemeralMessage::Typing(conversation) => {
                self.ephemeral.typing_sent_ms.remove(conversation);
            }
            EphemeralMessage::Signal(..) | EphemeralMessage::CallSignal(..) => {}
            // The part has not reached the readers, so the parts after it do not continue what they see.
            EphemeralMessage::Stream(_, failed) => {
                let waiting = self.tasks.iter_mut().filter_map(|(_, task)| match task {
                    QueuedTask::Ephemeral(EphemeralMessage::Stream(_, part)) => Some(part),
                    _ => None,
                });
                self.ephemeral.outgoing_streams.interrupt(failed.id, waiting);
            }
        }
    }

    pub(super) fn subscribe(&mut self, re: u64, users: Vec<UserId>) {
        if !matches!(self.phase, SessionPhase::Live | SessionPhase::Resuming { .. }) {
            return self.out_of_order(re, "resume first: nothing is pushed before that");
        }
        let all: BTreeSet<UserId> = self.ephemeral.subscribed.iter().chain(&users).cloned().collect();
        if all.len() > limits::PRESENCE_SUBSCRIPTIONS {
            let message = format!("at most {} users", limits::PRESENCE_SUBSCRIPTIONS);
            return self.send_error(Some(re), ErrorCode::LimitReached, &message, None);
        }
        self.ephemeral.subscribed = all;
        self.ephemeral.pending_subscriptions.push(re);
        self.effects.push(SessionEffect::Subscribe { re, users });
    }

    pub(super) fn unsubscribe(&mut self, re: u64, users: Vec<UserId>) {
        for user in &users {
            self.ephemeral.subscribed.remove(user);
            self.ephemeral.pending_presence.remove(user);
        }
        self.effects.push(SessionEffect::Unsubscribe(users));
        self.write(&ServerFrame::Done { re });
    }

    // --- incoming ------------------------------------------------------------------------------------------------

    pub(super) fn presence_answer(&mut self, re: u64, frame: &ByteString) {
        let Some(index) = self.ephemeral.pending_subscriptions.iter().position(|pending| *pending == re) else {
            return;
        };
        self.ephemeral.pending_subscriptions.swap_remove(index);
        // The pending presence is older than the answer, or part of it.
        self.flush_presence();
        self.write_encoded(frame.clone());
    }

    pub(super) fn presence_changed(&mut self, user: &UserId, frame: &ByteString) {
        if !self.is_limited {
            self.show_presence(user, frame);
        } else if self.ephemeral.unchecked_presence.insert(user.clone(), frame.clone()).is_none() {
            self.effects.push(SessionEffect::CheckPresence(user.clone()));
        }
    }

    pub(in crate::clients::session) fn presence_checked(&mut self, user: &UserId, is_reached: bool) {
        if let Some(frame) = self.ephemeral.unchecked_presence.remove(user).filter(|_| is_reached && !self.is_closing())
        {
            self.show_presence(user, &frame);
        }
    }

    fn show_presence(&mut self, user: &UserId, frame: &ByteString) {
        if !self.ephemeral.subscribed.contains(user) {
            return;
        }
        if self.has_space() {
            self.write_encoded(frame.clone());
        } else {
            self.ephemeral.pending_presence.insert(user.clone(), frame.clone());
        }
    }

    /// Dropped if the client is slow.
    pub(super) fn on_ephemeral(&mut self, now_ms: u64, conversation: &ConversationId, frame: &ByteString) {
        if self.phase != SessionPhase::Live || !self.cursors.has(conversation) || !self.has_space() {
            return;
        }
        if is_typing(frame) {
            self.on_typing(now_ms, frame);
        } else if let Some(frame) = self.ephemeral.incoming_streams.admit(frame)
            && let Some(frame) = self.seats.admit(frame)
        {
            self.write_encoded(frame);
        }
    }

    fn on_typing(&mut self, now_ms: u64, notice: &ByteString) {
        if self.ephemeral.is_hidden {
            return;
        }
        match self.skips_repeats.then(|| self.ephemeral.typists.on_notice(now_ms, notice)) {
            Some(TypingNotice::Repeated) => {}
            Some(TypingNotice::Tell(frame)) => self.write(&frame),
            Some(TypingNotice::Untracked) | None => self.write_encoded(notice.clone()),
        }
    }

    pub(super) fn end_typing(&mut self, now_ms: u64) {
        for frame in self.ephemeral.typists.expire(now_ms) {
            if self.has_space() {
                self.write(&frame);
            }
        }
    }

    pub(super) fn set_visible(&mut self, re: u64, visible: bool) {
        self.ephemeral.is_hidden = !visible;
        self.write(&ServerFrame::Done { re });
    }

    pub(super) fn flush_presence(&mut self) {
        while self.has_space() && !self.is_closing() {
            let Some((_, frame)) = self.ephemeral.pending_presence.pop_first() else { return };
            self.write_encoded(frame);
        }
    }
}

#[cfg(test)]
mod tests;
