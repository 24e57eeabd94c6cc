//! Requests to conversation actors without a final answer, in the order in which the client made them.
//!
//! A failed request is retried, if that is safe, before the client sees a failure. Requests to one conversation keep
//! their order: each one names its predecessor, and the conversation actor rejects it if it has not accepted the
//! predecessor. Rejected requests wait, and are submitted again after the failed one has succeeded.

use std::collections::VecDeque;

use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::wire::ServerFrame;

use super::missing::MissingMessages;
use super::{SessionCore, SessionEffect};
use crate::clients::session::requests;
use crate::messaging::conversation::{ActionAnswer, ActionFailure};
use crate::messaging::router::{ATTEMPT_TIMEOUT, is_retryable, or_unknown};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AttemptState {
    Submitted,
    /// Submitted, but an earlier request has failed for this reason. This one will be rejected too, unless it was
    /// decided before.
    Doomed(ActionFailure),
    /// Waits for its turn to be submitted again.
    Waiting,
    /// Retried until its deadline. That answer is final.
    Retrying,
}

impl AttemptState {
    /// Returns true while the first attempt has no answer.
    fn is_first_attempt(self) -> bool {
        matches!(self, Self::Submitted | Self::Doomed(_))
    }
}

#[derive(Debug)]
struct PendingRequest {
    ticket: u64,
    re: u64,
    conversation: ConversationId,
    action: ConversationAction,
    /// The message that has to be stored before this one.
    predecessor: Option<ClientMsgId>,
    since_ms: u64,
    state: AttemptState,
    /// An attempt ended without a known outcome.
    maybe_happened: bool,
}

impl PendingRequest {
    fn submit(&self, after: Option<u64>) -> SessionEffect {
        let ticket = self.ticket;
        let conversation = self.conversation.clone();
        let action = self.action.clone();
        SessionEffect::Submit { ticket, after, conversation, action }
    }
}

#[derive(Debug, Default)]
pub(in crate::clients::session) struct PendingRequests {
    requests: Vec<PendingRequest>,
    last_ticket: u64,
    /// Messages that the conversation actor acknowledged before their events arrived here, the newest last. If such a
    /// message is sent again, those events are not the answer to the repetition.
    answered_early: VecDeque<ClientMsgId>,
    missing: MissingMessages,
}

/// The final result of a request.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::clients::session) struct SettledRequest {
    pub(in crate::clients::session) re: u64,
    pub(in crate::clients::session) conversation: ConversationId,
    pub(in crate::clients::session) answer: ActionAnswer,
    /// Time since the client's request.
    pub(in crate::clients::session) took_ms: u64,
    /// The users whom the request has named as new members.
    pub(in crate::clients::session) new_members: Vec<UserId>,
}

impl PendingRequests {
    pub(in crate::clients::session) fn len(&self) -> usize {
        self.requests.len()
    }

    pub(in crate::clients::session) fn add(
        &mut self,
        now_ms: u64,
        re: u64,
        conversation: ConversationId,
        action: ConversationAction,
        predecessor: Option<ClientMsgId>,
    ) -> Option<SessionEffect> {
        if let Some(id) = message_id(&action) {
            self.missing.remove(id);
        }
        let mut earlier = self.requests.iter().filter(|other| other.conversation == conversation);
        let after = earlier.clone().next_back().map(|other| other.ticket);
        let state = if earlier.all(|other| other.state == AttemptState::Submitted) {
            AttemptState::Submitted
        } else {
            AttemptState::Waiting
        };
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        let since_ms = now_ms;
        let maybe_happened = false;
        let request = PendingRequest { ticket, re, conversation, action, predecessor, since_ms, state, maybe_happened };
        let effect = (state == AttemptState::Submitted).then(|| request.submit(after));
        self.requests.push(request);
        effect
    }

    /// Returns true if the predecessor is missing. Then the client has to send this message again too.
    pub(in crate::clients::session) fn misses_predecessor(
        &mut self,
        now_ms: u64,
        action: &ConversationAction,
        predecessor: Option<ClientMsgId>,
    ) -> bool {
        let is_missing = self.missing.contains(predecessor);
        if is_missing {
            self.missing.add(now_ms, message_id(action));
        }
        is_missing
    }

    /// A message was rejected for now, before it got here.
    pub(in crate::clients::session) fn mark_missing(&mut self, now_ms: u64, id: Option<ClientMsgId>) {
        self.missing.add(now_ms, id);
    }

    /// The message is stored, whatever answer its request got.
    pub(super) fn mark_stored(&mut self, id: ClientMsgId) {
        self.missing.remove(id);
    }

    /// The time of the last refusal whose message was not sent again.
    pub(super) fn last_refused_ms(&self) -> Option<u64> {
        self.missing.last_refused_ms()
    }

    pub(super) fn has_missing(&self) -> bool {
        !self.missing.is_empty()
    }

    /// Handles the answer to the first attempt.
    pub(in crate::clients::session) fn on_answer(
        &mut self,
        now_ms: u64,
        ticket: u64,
        answer: ActionAnswer,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let Some(index) = self.index_of(ticket) else { return Vec::new() };
        let request = &self.requests[index];
        let failure = match answer {
            // A late failure of an attempt that has been given up and is retried.
            Err(_) if !request.state.is_first_attempt() => return Vec::new(),
            Err(failure) if !failure.is_decided() => failure,
            _ => {
                self.record_early_answer(index, answer);
                return self.settle(now_ms, index, answer, effects);
            }
        };
        let failure = match (failure, request.state) {
            // Requests behind a rejected one are rejected for the same reason.
            (
                ActionFailure::OutOfTurn,
                AttemptState::Doomed(
                    reason @ (ActionFailure::Overloaded { .. }
                    | ActionFailure::TooOften { .. }
                    | ActionFailure::Rejected(ErrorCode::Unavailable)),
                ),
            ) => reason,
            (failure, _) => failure,
        };
        self.on_failure(now_ms, index, failure, effects)
    }

    fn record_early_answer(&mut self, index: usize, answer: ActionAnswer) {
        let (Ok(done), ConversationAction::Send { client_msg_id, .. }) = (answer, &self.requests[index].action) else {
            return;
        };
        if done.duplicate {
            return;
        }
        if self.answered_early.len() == limits::SESSION_IN_FLIGHT {
            self.answered_early.pop_front();
        }
        self.answered_early.push_back(*client_msg_id);
    }

    /// Handles the final answer to a retried request.
    pub(in crate::clients::session) fn retried(
        &mut self,
        now_ms: u64,
        ticket: u64,
        answer: ActionAnswer,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        self.index_of(ticket).map(|index| self.settle(now_ms, index, answer, effects)).unwrap_or_default()
    }

    /// An event of the user's own message was applied here, and answers the request.
    pub(super) fn ack_from_event(
        &mut self,
        now_ms: u64,
        conversation: &ConversationId,
        id: ClientMsgId,
        seq: u64,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let same = |request: &PendingRequest| {
            matches!(request.action, ConversationAction::Send { client_msg_id, .. } if client_msg_id == id)
                && request.conversation == *conversation
        };
        if let Some(index) = self.answered_early.iter().position(|answered| *answered == id) {
            self.answered_early.remove(index);
            return Vec::new();
        }
        let Some(index) = self.requests.iter().position(same) else { return Vec::new() };
        let done = crate::messaging::conversation::message::ActionDone { seq, duplicate: false };
        self.settle(now_ms, index, Ok(done), effects)
    }

    /// Handles first attempts that have no answer in time.
    pub(in crate::clients::session) fn overdue(
        &mut self,
        now_ms: u64,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let mut settled = Vec::new();
        let mut index = 0;
        while let Some(request) = self.requests.get_mut(index) {
            let age_ms = now_ms.saturating_sub(request.since_ms);
            let timeout_ms = if request.action.repeatable() {
                ATTEMPT_TIMEOUT.as_millis() as u64
            } else {
                limits::REQUEST_TIMEOUT_MS
            };
            if !request.state.is_first_attempt() || age_ms < timeout_ms {
                index += 1;
                continue;
            }
            settled.extend(if age_ms >= limits::REQUEST_TIMEOUT_MS {
                self.fail(now_ms, index, ActionFailure::Unknown, effects)
            } else {
                self.on_failure(now_ms, index, ActionFailure::Unknown, effects)
            });
            // Other requests may have been removed: start over.
            index = 0;
        }
        settled
    }

    /// A first attempt failed. It is retried in its turn, if that is safe.
    fn on_failure(
        &mut self,
        now_ms: u64,
        index: usize,
        failure: ActionFailure,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let request = &mut self.requests[index];
        if !is_retryable(failure, request.action.repeatable()) {
            return self.fail(now_ms, index, failure, effects);
        }
        request.state = AttemptState::Waiting;
        request.maybe_happened |= failure == ActionFailure::Unknown;
        let conversation = request.conversation.clone();
        self.mark_successors_doomed(index, failure);
        self.retry_next(now_ms, &conversation, failure == ActionFailure::OutOfTurn, effects)
    }

    fn fail(
        &mut self,
        now_ms: u64,
        index: usize,
        failure: ActionFailure,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        self.mark_successors_doomed(index, failure);
        self.settle(now_ms, index, Err(failure), effects)
    }

    fn index_of(&self, ticket: u64) -> Option<usize> {
        self.requests.iter().position(|request| request.ticket == ticket)
    }

    /// The conversation actor rejects every request that follows the failed one.
    fn mark_successors_doomed(&mut self, index: usize, reason: ActionFailure) {
        let (before, rest) = self.requests.split_at_mut(index + 1);
        let Some(failed) = before.last() else { return };
        for successor in rest.iter_mut().filter(|successor| successor.conversation == failed.conversation) {
            if successor.state == AttemptState::Submitted {
                successor.state = AttemptState::Doomed(reason);
            }
        }
    }

    fn settle(
        &mut self,
        now_ms: u64,
        index: usize,
        answer: ActionAnswer,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let PendingRequest { re, conversation, action, maybe_happened, since_ms, .. } = self.requests.remove(index);
        let has_leader = answer.map_or_else(ActionFailure::is_decided, |_| true);
        let answer = answer.map_err(|failure| hide_group_existence(&action, or_unknown(failure, maybe_happened)));
        if answer.is_err_and(|failure| !failure.is_decided()) {
            self.missing.add(now_ms, message_id(&action));
        }
        let took_ms = now_ms.saturating_sub(since_ms);
        let new_members = match action {
            ConversationAction::CreateGroup { members: users, .. } | ConversationAction::Invite { users } => users,
            _ => Vec::new(),
        };
        let mut settled = vec![SettledRequest { re, conversation: conversation.clone(), answer, took_ms, new_members }];
        settled.extend(self.retry_next(now_ms, &conversation, has_leader, effects));
        settled
    }

    /// Retries the first request of the conversation if it waits. If the shard has a leader, the requests behind it are
    /// submitted as well. Without a leader they are retried one after the other.
    fn retry_next(
        &mut self,
        now_ms: u64,
        conversation: &ConversationId,
        has_leader: bool,
        effects: &mut Vec<SessionEffect>,
    ) -> Vec<SettledRequest> {
        let mut settled = Vec::new();
        while let Some(index) = self.requests.iter().position(|request| request.conversation == *conversation) {
            if self.requests[index].state != AttemptState::Waiting {
                break;
            }
            let rejected = self.reject_waiting(now_ms, conversation);
            if !rejected.is_empty() {
                settled.extend(rejected);
                continue;
            }
            let request = &mut self.requests[index];
            let within_ms = (request.since_ms + limits::REQUEST_TIMEOUT_MS).saturating_sub(now_ms);
            if within_ms == 0 {
                settled.push(self.refuse(now_ms, index, ActionFailure::Unavailable));
                continue;
            }
            if has_leader {
                self.submit_waiting(conversation, effects);
                break;
            }
            request.state = AttemptState::Retrying;
            let PendingRequest { ticket, action, maybe_happened, .. } = &*request;
            effects.push(SessionEffect::RetryUntil {
                ticket: *ticket,
                conversation: conversation.clone(),
                action: action.clone(),
                within_ms,
                maybe_happened: *maybe_happened,
            });
            break;
        }
        settled
    }

    /// Rejects waiting messages whose predecessor the client has to send again, or has already sent again.
    fn reject_waiting(&mut self, now_ms: u64, conversation: &ConversationId) -> Vec<SettledRequest> {
        let mut settled = Vec::new();
        let mut index = 0;
        while let Some(request) = self.requests.get(index) {
            let waits = request.state == AttemptState::Waiting && request.conversation == *conversation;
            if waits && self.lost_predecessor(index) {
                let failure = ActionFailure::Rejected(ErrorCode::PredecessorMissing);
                settled.push(self.refuse(now_ms, index, failure));
            } else {
                index += 1;
            }
        }
        settled
    }

    fn lost_predecessor(&self, index: usize) -> bool {
        let predecessor = self.requests[index].predecessor;
        let is_sent_again = || self.requests[index + 1..].iter().any(|later| message_id(&later.action) == predecessor);
        predecessor.is_some() && (self.missing.contains(predecessor) || is_sent_again())
    }

    /// Rejects a request that is not in flight.
    fn refuse(&mut self, now_ms: u64, index: usize, failure: ActionFailure) -> SettledRequest {
        let PendingRequest { re, conversation, action, maybe_happened, since_ms, .. } = self.requests.remove(index);
        self.missing.add(now_ms, message_id(&action));
        let answer = Err(if maybe_happened { ActionFailure::Unknown } else { failure });
        SettledRequest { re, conversation, answer, took_ms: now_ms.saturating_sub(since_ms), new_members: Vec::new() }
    }

    /// Submits waiting requests up to one that is about to be rejected, because those after it would be rejected too.
    fn submit_waiting(&mut self, conversation: &ConversationId, effects: &mut Vec<SessionEffect>) {
        let mut after = None;
        for request in self.requests.iter_mut().filter(|request| request.conversation == *conversation) {
            if request.state != AttemptState::Waiting {
                break;
            }
            request.state = AttemptState::Submitted;
            effects.push(request.submit(after));
            after = Some(request.ticket);
        }
    }
}

fn message_id(action: &ConversationAction) -> Option<ClientMsgId> {
    match action {
        ConversationAction::Send { client_msg_id, .. } => Some(*client_msg_id),
        _ => None,
    }
}

/// An invalid invite code must not show whether the group exists.
fn hide_group_existence(action: &ConversationAction, failure: ActionFailure) -> ActionFailure {
    match (action, failure) {
        (ConversationAction::Join { invite: Some(_), .. }, ActionFailure::Rejected(ErrorCode::NotAMember)) => {
            ActionFailure::Rejected(ErrorCode::InviteInvalid)
        }
        (_, failure) => failure,
    }
}

impl SessionCore {
    /// Handles the conversation actor's answer. If the message's own event came first, that was the answer.
    pub(in crate::clients::session) fn on_answer(&mut self, now_ms: u64, ticket: u64, answer: ActionAnswer) {
        let settled = self.pending.on_answer(now_ms, ticket, answer, &mut self.effects);
        self.settle(settled);
    }

    /// Handles the final answer to a retried request.
    pub(in crate::clients::session) fn retried(&mut self, now_ms: u64, ticket: u64, answer: ActionAnswer) {
        let settled = self.pending.retried(now_ms, ticket, answer, &mut self.effects);
        self.settle(settled);
    }

    /// Sends the results of requests to the client.
    pub(super) fn settle(&mut self, settled: Vec<SettledRequest>) {
        for SettledRequest { re, conversation, answer, took_ms, new_members } in settled {
            // Another device may yet move to the position of a refused read.
            self.own_read.take_if(|(read_in, _)| answer.is_err() && *read_in == conversation);
            match answer {
                Ok(done) => {
                    self.ack_times_ms.push(took_ms);
                    self.ack(re, conversation, done.seq, done.duplicate);
                }
                Err(ActionFailure::Rejected(ErrorCode::UserNotFound)) if !new_members.is_empty() => {
                    self.pending_refusals += 1;
                    self.effects.push(SessionEffect::FindUnknownUser { re, users: new_members });
                }
                Err(ActionFailure::Rejected(ErrorCode::NotAccepted)) if !new_members.is_empty() => {
                    self.pending_refusals += 1;
                    self.effects.push(SessionEffect::FindRefusingUser { re, group: conversation, users: new_members });
                }
                Err(failure) => self.send_failure(re, conversation, failure),
            }
        }
    }

    pub(super) fn send_failure(&mut self, re: u64, conversation: ConversationId, failure: ActionFailure) {
        if let ActionFailure::Refused(reason) = failure {
            return self.send_error(Some(re), ErrorCode::MessageRefused, reason.text(), None);
        }
        let (code, message, retry_after_ms) = requests::describe_failure(failure);
        self.refuse_in_conversation(re, conversation, (code, message), retry_after_ms);
    }

    fn ack(&mut self, re: u64, conversation: ConversationId, seq: u64, duplicate: bool) {
        let epoch = self.node_info.epoch;
        self.write(&ServerFrame::Ack { re, conversation, seq, epoch, duplicate });
    }
}

#[cfg(test)]
mod tests;
