//! The decisions of a conversation actor. `R` is the receiver of an answer: a channel in the shell, a number in tests.
//!
//! The actor is a cache in front of the log: the state machine decides again when a command is applied. An early
//! rejection only saves the log from useless commands, so it needs confirmed data.

use std::collections::HashMap;

use chat::command::{ConversationAction, Original, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use cluster::Fence;
use uuid::Uuid;

use super::message::{ActionAnswer, ActionDone, ActionFailure, RequestOrder, is_backend_session};
use super::request_order::RequestOrders;

mod gate;

use gate::RequestGate;

/// Identifies a request until it is decided.
pub(crate) type RequestTicket = u64;

/// Digest of a message's plain body. `None` for other requests.
pub(crate) type BodyDigest = Option<[u8; 16]>;

/// A request, with the shell's data about it.
pub(crate) struct RequestInput {
    pub(crate) actor: UserId,
    pub(crate) action: ConversationAction,
    pub(crate) digest: BodyDigest,
    pub(crate) local: LocalView,
    pub(crate) order: RequestOrder,
    /// The proposer's current fence.
    pub(crate) fence: Fence,
}

/// The result arrives in `on_outcome`. Proposals leave in the order of their effects.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CommandProposal {
    pub(crate) ticket: RequestTicket,
    pub(crate) actor: UserId,
    pub(crate) action: ConversationAction,
    pub(crate) digest: BodyDigest,
    /// The message that the command changes, if it changes one.
    pub(crate) original: Option<Original>,
    pub(crate) fence: Fence,
    /// The request came through the server API.
    pub(crate) from_backend: bool,
}

/// Actions for the shell.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ConversationEffect<R> {
    Answer(R, ActionAnswer),
    /// The result arrives in `on_check`. It is an error if one of the users has no account.
    CheckUsers {
        ticket: RequestTicket,
        users: Vec<UserId>,
    },
    /// The result arrives in `on_check`. It is an error if `peer` has no account, or does not accept a first message or
    /// a contact request from `user`.
    CheckPeer {
        ticket: RequestTicket,
        user: UserId,
        peer: UserId,
        is_contact_request: bool,
    },
    /// The result arrives in `on_check`, after a read barrier.
    ConfirmMember {
        ticket: RequestTicket,
        user: UserId,
        /// The id, if the request is a message. Its author may have been removed since it was applied, and still gets
        /// its seq.
        message: Option<ClientMsgId>,
    },
    /// The result arrives in `on_original`: the message at `seq`. The user must be a member, or repeat a change that
    /// they made with `id` as a member.
    FindOriginal {
        ticket: RequestTicket,
        user: UserId,
        seq: u64,
        id: Option<ClientMsgId>,
    },
    Propose(CommandProposal),
}

/// The current state of this replica. It may be a little behind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LocalView {
    pub(crate) exists: bool,
    pub(crate) member: bool,
}

struct PendingProposal<R> {
    actor: UserId,
    /// Taken when the command is proposed.
    action: Option<ConversationAction>,
    digest: BodyDigest,
    original: Option<Original>,
    /// The command may change the members.
    changes_members: bool,
    message: Option<ClientMsgId>,
    session: Uuid,
    fence: Fence,
    /// The receivers of the answer: that of the request, and those of its repetitions.
    replies: Vec<R>,
}

/// A request that is not proposed yet, because it or an earlier request of its session is being checked.
struct HeldRequest {
    ticket: RequestTicket,
    session: Uuid,
    verdict: Option<Result<(), ActionFailure>>,
}

pub(crate) struct ConversationCore<R> {
    conversation: ConversationId,
    /// The other user of a private conversation has an account.
    peer_is_known: bool,
    /// First messages to a peer that is being checked. They share one result.
    waiting_for_peer: Vec<RequestTicket>,
    /// In the order of their arrival.
    held: Vec<HeldRequest>,
    pending: HashMap<RequestTicket, PendingProposal<R>>,
    messages: HashMap<(UserId, ClientMsgId), RequestTicket>,
    orders: RequestOrders,
    last_ticket: RequestTicket,
}

impl<R> ConversationCore<R> {
    pub(crate) fn new(conversation: ConversationId) -> Self {
        Self {
            conversation,
            peer_is_known: false,
            waiting_for_peer: Vec::new(),
            held: Vec::new(),
            pending: HashMap::new(),
            messages: HashMap::new(),
            orders: RequestOrders::default(),
            last_ticket: 0,
        }
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.pending.len()
    }

    /// Called regularly. It forgets data that was not needed for long.
    pub(crate) fn expire_orders(&mut self) {
        self.orders.age();
    }

    pub(crate) fn admit(&mut self, input: RequestInput, reply: R) -> Vec<ConversationEffect<R>> {
        let RequestInput { actor, action, digest, local, order, fence } = input;
        let message = action.client_msg_id();
        let reply = match self.join_duplicate(&actor, message, digest, order, reply) {
            Ok(reply) => reply,
            Err(effects) => return effects,
        };
        if self.pending.len() >= limits::GROUP_MAILBOX {
            return vec![ConversationEffect::Answer(
                reply,
                Err(ActionFailure::Overloaded { retry_after_ms: limits::FULL_RETRY_MS }),
            )];
        }
        let Some(fence) = self.orders.admit(order, fence) else {
            return vec![ConversationEffect::Answer(reply, Err(ActionFailure::OutOfTurn))];
        };
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        let gate = self.gate(ticket, &actor, &action, local);
        if let Some(id) = message {
            self.messages.insert((actor.clone(), id), ticket);
        }
        let changes_members = action.changes_members();
        let action = Some(action);
        let original = None;
        let session = order.session;
        let replies = vec![reply];
        let pending =
            PendingProposal { actor, action, digest, original, changes_members, message, session, fence, replies };
        self.pending.insert(ticket, pending);
        let (verdict, check) = match gate {
            RequestGate::Open if !self.held.iter().any(|held| held.session == session) => {
                return self.emit_proposal(ticket);
            }
            RequestGate::Open => (Some(Ok(())), None),
            RequestGate::Check(check) => (None, Some(check)),
            RequestGate::Queued => (None, None),
        };
        self.held.push(HeldRequest { ticket, session, verdict });
        check.into_iter().collect()
    }

    /// A repetition waits for the outcome of the first copy, while that is in flight.
    fn join_duplicate(
        &mut self,
        actor: &UserId,
        message: Option<ClientMsgId>,
        digest: BodyDigest,
        order: RequestOrder,
        reply: R,
    ) -> Result<R, Vec<ConversationEffect<R>>> {
        let Some(id) = message else { return Ok(reply) };
        let first = self.messages.get(&(actor.clone(), id)).and_then(|ticket| self.pending.get_mut(ticket));
        match first {
            None => Ok(reply),
            Some(first) if first.digest == digest => {
                first.replies.push(reply);
                self.orders.joined(order, first.fence);
                Err(Vec::new())
            }
            Some(_) => {
                Err(vec![ConversationEffect::Answer(reply, Err(ActionFailure::Rejected(ErrorCode::IdConflict)))])
            }
        }
    }

    /// Handles the result of the search for a message that is to be changed.
    pub(crate) fn on_original(
        &mut self,
        ticket: RequestTicket,
        found: Result<Original, ActionFailure>,
    ) -> Vec<ConversationEffect<R>> {
        let verdict = found.map(|original| {
            if let Some(pending) = self.pending.get_mut(&ticket) {
                pending.original = Some(original);
            }
        });
        self.on_check(ticket, verdict)
    }

    /// Handles the result of a check.
    pub(crate) fn on_check(
        &mut self,
        ticket: RequestTicket,
        verdict: Result<(), ActionFailure>,
    ) -> Vec<ConversationEffect<R>> {
        let mut answered = vec![ticket];
        if self.waiting_for_peer.first() == Some(&ticket) {
            self.peer_is_known |= verdict.is_ok();
            answered = std::mem::take(&mut self.waiting_for_peer);
        }
        for held in self.held.iter_mut().filter(|held| answered.contains(&held.ticket)) {
            held.verdict = Some(verdict);
        }
        self.release_held()
    }

    /// Proposes held requests in the order of their arrival. A request waits for the earlier ones of its session, and
    /// is rejected if one of them could not be decided.
    fn release_held(&mut self) -> Vec<ConversationEffect<R>> {
        let mut effects = Vec::new();
        // Sessions whose later requests wait, and sessions whose later requests are rejected.
        let mut waiting = Vec::new();
        let mut refused = Vec::new();
        for held in std::mem::take(&mut self.held) {
            if refused.contains(&held.session) {
                effects.extend(self.answer(held.ticket, Err(ActionFailure::OutOfTurn)));
                continue;
            }
            match held.verdict.filter(|_| !waiting.contains(&held.session)) {
                None => {
                    waiting.push(held.session);
                    self.held.push(held);
                }
                Some(Ok(())) => effects.extend(self.emit_proposal(held.ticket)),
                Some(Err(failure)) => {
                    if !failure.is_decided() {
                        refused.push(held.session);
                    }
                    effects.extend(self.answer(held.ticket, Err(failure)));
                }
            }
        }
        effects
    }

    fn emit_proposal(&mut self, ticket: RequestTicket) -> Vec<ConversationEffect<R>> {
        let Some(pending) = self.pending.get_mut(&ticket) else { return Vec::new() };
        let Some(action) = pending.action.take() else { return Vec::new() };
        let original = pending.original.take();
        let actor = pending.actor.clone();
        let PendingProposal { digest, fence, session, .. } = *pending;
        let from_backend = is_backend_session(session);
        let proposal = CommandProposal { ticket, actor, action, digest, original, fence, from_backend };
        vec![ConversationEffect::Propose(proposal)]
    }

    /// Handles the outcome of a proposed command.
    pub(crate) fn on_outcome(
        &mut self,
        ticket: RequestTicket,
        outcome: Result<Outcome, ActionFailure>,
    ) -> Vec<ConversationEffect<R>> {
        let answer = match outcome {
            Ok(Outcome::Applied { seq, duplicate }) => Ok(ActionDone { seq, duplicate }),
            Ok(Outcome::Rejected(code)) => Err(ActionFailure::Rejected(code)),
            Err(failure) => Err(failure),
        };
        self.answer(ticket, answer)
    }

    fn answer(&mut self, ticket: RequestTicket, answer: ActionAnswer) -> Vec<ConversationEffect<R>> {
        let Some(pending) = self.pending.remove(&ticket) else { return Vec::new() };
        if answer.is_err_and(|failure| !failure.is_decided()) {
            self.orders.broken(pending.session, pending.fence);
        }
        if let Some(id) = pending.message {
            self.messages.remove(&(pending.actor, id));
        }
        let repeated = answer.map(|done| ActionDone { duplicate: true, ..done });
        let answers = std::iter::once(answer).chain(std::iter::repeat(repeated));
        pending
            .replies
            .into_iter()
            .zip(answers)
            .map(|(reply, answer)| ConversationEffect::Answer(reply, answer))
            .collect()
    }
}

#[cfg(test)]
mod tests;
