//! Sends a session's requests to the conversation actor, on this node or on the one that leads the conversation's
//! shard.
//!
//! Requests of one session enter the same conversation's mailbox in the order in which they were posted:
//! [`Router::post_to_leader`] does not wait, messages to another node keep their order, and [`RequestForwarding`] puts
//! them into the mailbox there. If a request is rejected on the way, the conversation actor rejects those that follow
//! it ([`RequestOrder`]).

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, NodeId, UserId};
use chat::{level, limits};
use cluster::{CallError, Cluster, Ticks};
use node_auth::{Caller, Identity};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout_at};

use crate::messaging::conversation::{
    ActionAnswer, ActionFailure, ActorRequest, AnswerSender, ConversationKey, RequestOrder, limit_viewers_here,
};
use crate::messaging::delivery::{DeliveryHandle, Ephemeral};
use crate::messaging::directory::ConversationRegistry;
use crate::messaging::held_typing::{Departure, HeldTyping, TYPING_TICK};
use crate::peers::{PeerMessages, Topic};

/// Pause before the leader is looked up again.
const RETRY_DELAY: Duration = Duration::from_millis(25);

/// Time limit of one attempt, because a node that hangs does not answer. A repeatable request then goes to the current
/// leader.
pub(crate) const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(limits::PEER_TIMEOUT_MS);

/// A user's request to a conversation actor on another node. The answer is a [`ForwardedAnswer`] with the same number.
#[derive(Debug, Serialize, Deserialize)]
struct ForwardedRequest {
    number: u64,
    app: AppId,
    conversation: ConversationId,
    actor: UserId,
    action: ConversationAction,
    order: RequestOrder,
}

#[derive(Debug, Serialize, Deserialize)]
struct ForwardedAnswer {
    number: u64,
    answer: ActionAnswer,
}

/// A client's frame that is not stored, for all who follow the conversation except one user.
#[derive(Debug, Serialize, Deserialize)]
struct EphemeralFrame {
    app: AppId,
    conversation: ConversationId,
    except: Option<UserId>,
    frame: String,
}

/// A user's request to a conversation actor.
#[derive(Debug, Clone)]
pub(crate) struct ConversationRequest {
    pub(crate) caller: Caller,
    pub(crate) conversation: ConversationId,
    pub(crate) action: ConversationAction,
    pub(crate) order: RequestOrder,
}

/// Requests that another node has not answered yet. One per request in flight, and sessions limit those.
#[derive(Default)]
struct ForwardedRequests {
    last: u64,
    replies: HashMap<u64, (NodeId, AnswerSender)>,
}

impl ForwardedRequests {
    fn add(&mut self, node: NodeId, reply: AnswerSender) -> u64 {
        self.last += 1;
        self.replies.insert(self.last, (node, reply));
        self.last
    }

    fn take(&mut self, number: u64) -> Option<AnswerSender> {
        self.replies.remove(&number).map(|(_, reply)| reply)
    }
}

/// Handles requests for conversation actors that come from other nodes, and the answers to those that were sent there.
pub struct RequestForwarding {
    conversations: Arc<ConversationRegistry>,
    delivery: DeliveryHandle,
    forwarded: Mutex<ForwardedRequests>,
}

/// Sends requests of sessions.
#[derive(Clone)]
pub struct Router {
    cluster: Cluster,
    forwarding: Arc<RequestForwarding>,
    typing: Arc<Mutex<HeldTyping<EphemeralFrame>>>,
}

impl Router {
    pub fn new(cluster: Cluster, forwarding: Arc<RequestForwarding>) -> Self {
        Self { cluster, forwarding, typing: Arc::new(Mutex::new(HeldTyping::new())) }
    }

    /// The node's shared timer. Batches of typing notices and reads are sent at its ticks.
    pub(crate) fn ticks(&self) -> Ticks {
        self.cluster.jobs().ticks
    }

    /// Sends a request to the conversation's actor once, wherever that is. This does not wait: `reply` receives the
    /// answer. If the other node hangs, no answer comes, so the caller needs a timeout.
    pub(crate) fn post_to_leader(&self, request: ConversationRequest, reply: AnswerSender) {
        // A notice that came after its message would show the author as typing again.
        let notices = {
            let mut typing = self.typing.lock();
            if matches!(request.action, ConversationAction::Send { .. }) {
                typing.on_message(Instant::now().into_std());
            }
            typing.take(Some(&request.conversation))
        };
        notices.into_iter().for_each(|notice| self.broadcast(notice));
        // During a rolling upgrade, the leader may be unable to decode an action of the next level.
        if level::required_to_forward(&request.action) > self.cluster.level() {
            return reply.send(Err(ActionFailure::Rejected(ErrorCode::NotSwitchedOn)));
        }
        let leader = self.cluster.leader(self.cluster.conversation_shard(&request.caller.app, &request.conversation));
        let ConversationRequest { caller, conversation, mut action, order } = request;
        let Identity { app, user: actor } = caller.into();
        let key = ConversationKey { app, conversation };
        match leader {
            None => reply.send(Err(ActionFailure::NotLeader { leader: None })),
            Some(node) if node == self.cluster.node() => {
                self.forwarding.conversations.send(key, ActorRequest { actor, action, order, reply });
            }
            Some(node) => {
                // This node knows a change of the setting first. The leader decides if this node cannot.
                let _ = limit_viewers_here(&self.cluster, &key, &actor, &mut action);
                let ConversationKey { app, conversation } = key;
                self.post_to(node, reply, |number| ForwardedRequest { number, app, conversation, actor, action, order })
            }
        }
    }

    fn post_to(&self, node: NodeId, reply: AnswerSender, request: impl FnOnce(u64) -> ForwardedRequest) {
        let number = self.forwarding.forwarded.lock().add(node, reply);
        let sent = self.cluster.send_message(node, Topic::Request.encode(&request(number)));
        let Err(error) = sent else { return };
        // If the connection has been lost meanwhile, the request has its answer.
        let Some(reply) = self.forwarding.forwarded.lock().take(number) else { return };
        reply.send(Err(match error {
            CallError::Overloaded => ActionFailure::Overloaded { retry_after_ms: limits::FULL_RETRY_MS },
            CallError::Unreachable | CallError::NoAnswer => ActionFailure::NotLeader { leader: None },
        }));
    }

    /// Sends a frame to everyone who follows the conversation now. Best effort.
    pub(crate) fn broadcast_ephemeral(
        &self,
        app: AppId,
        conversation: ConversationId,
        except: Option<UserId>,
        frame: ByteString,
    ) {
        self.release_typing(Some(&conversation));
        self.broadcast(EphemeralFrame { app, conversation, except, frame: frame.to_string() });
    }

    /// The same for a notice that `user` is typing, which may wait for those of other users.
    pub(crate) fn broadcast_typing(
        &self,
        app: AppId,
        conversation: ConversationId,
        user: UserId,
        frame: &str,
        arrived: Instant,
    ) {
        let notice =
            EphemeralFrame { app, conversation: conversation.clone(), except: Some(user), frame: frame.to_owned() };
        let departure = self.typing.lock().add(conversation, notice, arrived.into_std());
        match departure {
            Departure::Now(notice) => self.broadcast(notice),
            Departure::FirstOfTick => {
                let router = self.clone();
                tokio::spawn(async move {
                    router.ticks().next(TYPING_TICK).await;
                    router.release_typing(None);
                });
            }
            Departure::WithOthers => {}
        }
    }

    fn release_typing(&self, only: Option<&ConversationId>) {
        let notices = self.typing.lock().take(only);
        notices.into_iter().for_each(|notice| self.broadcast(notice));
    }

    fn broadcast(&self, message: EphemeralFrame) {
        self.cluster.send_to_listeners(&message.app, &message.conversation, Topic::Ephemeral.encode(&message));
        let EphemeralFrame { app, conversation, except, frame } = message;
        self.forwarding.deliver_ephemeral(Ephemeral::Frame { app, conversation, except, frame: frame.into() });
    }

    /// Sends a request, and repeats it until `deadline` as long as that is safe.
    pub(crate) async fn request(&self, request: ConversationRequest, deadline: Instant) -> ActionAnswer {
        match self.attempt(&request, deadline).await {
            Err(failure) if is_retryable(failure, request.action.repeatable()) => {
                let maybe_happened = failure == ActionFailure::Unknown;
                self.retry_until(request, deadline, maybe_happened)
                    .await
                    .map_err(|last| or_unknown(last, maybe_happened))
            }
            answer => answer,
        }
    }

    async fn attempt(&self, request: &ConversationRequest, deadline: Instant) -> ActionAnswer {
        let (sender, answer) = oneshot::channel();
        // The caller may have given up.
        self.post_to_leader(request.clone(), AnswerSender::new(|answer| _ = sender.send(answer)));
        let attempt_deadline =
            if request.action.repeatable() { deadline.min(Instant::now() + ATTEMPT_TIMEOUT) } else { deadline };
        timeout_at(attempt_deadline, answer).await.ok().and_then(Result::ok).unwrap_or(Err(ActionFailure::Unknown))
    }

    /// Repeats a request until `deadline`, as long as nothing can have happened or a repetition changes nothing.
    /// `maybe_happened`: an earlier attempt may have succeeded, so no later failure may claim that nothing happened.
    pub(crate) async fn retry_until(
        &self,
        request: ConversationRequest,
        deadline: Instant,
        mut maybe_happened: bool,
    ) -> ActionAnswer {
        let is_repeatable = request.action.repeatable();
        loop {
            sleep(RETRY_DELAY).await;
            let failure = match self.attempt(&request, deadline).await {
                Err(failure) if is_retryable(failure, is_repeatable) => failure,
                answer => return answer.map_err(|failure| or_unknown(failure, maybe_happened)),
            };
            maybe_happened |= failure == ActionFailure::Unknown;
            if Instant::now() + RETRY_DELAY >= deadline {
                return Err(or_unknown(failure, maybe_happened));
            }
        }
    }
}

/// Returns true if a failed request may be repeated without asking the client.
pub(crate) fn is_retryable(failure: ActionFailure, is_repeatable: bool) -> bool {
    match failure {
        ActionFailure::NotLeader { .. } | ActionFailure::Unavailable | ActionFailure::OutOfTurn => true,
        ActionFailure::Unknown => is_repeatable,
        // The client has to wait. A failed replica is restarted, not asked again.
        ActionFailure::Overloaded { .. }
        | ActionFailure::TooOften { .. }
        | ActionFailure::Rejected(_)
        | ActionFailure::Refused(_)
        | ActionFailure::Internal => false,
    }
}

/// The failure to report if an earlier attempt may have succeeded.
pub(crate) fn or_unknown(failure: ActionFailure, maybe_happened: bool) -> ActionFailure {
    match failure {
        ActionFailure::Internal => failure,
        _ if maybe_happened && !failure.is_decided() => ActionFailure::Unknown,
        _ => failure,
    }
}

impl RequestForwarding {
    /// Also registers itself for messages of other nodes.
    pub fn new(
        conversations: Arc<ConversationRegistry>,
        delivery: DeliveryHandle,
        peers: &mut PeerMessages,
    ) -> Arc<Self> {
        let forwarding = Arc::new(Self { conversations, delivery, forwarded: Mutex::default() });
        let this = forwarding.clone();
        peers.on(Topic::Request, move |from, request| this.on_request(from, request));
        let this = forwarding.clone();
        peers.on(Topic::Answer, move |_, ForwardedAnswer { number, answer }| {
            // The request may have been given up, or the answer may be from before the connection was lost.
            let reply = this.forwarded.lock().take(number);
            if let Some(reply) = reply {
                reply.send(answer);
            }
        });
        let this = forwarding.clone();
        peers.on(Topic::Ephemeral, move |_, EphemeralFrame { app, conversation, except, frame }| {
            this.deliver_ephemeral(Ephemeral::Frame { app, conversation, except, frame: frame.into() });
        });
        let this = forwarding.clone();
        peers.on_lost(move |peer| this.on_lost(peer));
        forwarding
    }

    fn deliver_ephemeral(&self, ephemeral: Ephemeral) {
        if !self.delivery.send(&Arc::new(ephemeral)) {
            tracing::debug!("ephemeral message dropped: the queue of a worker is full");
        }
    }

    fn on_request(&self, from: NodeId, request: ForwardedRequest) {
        let ForwardedRequest { number, app, conversation, actor, action, order } = request;
        let conversations = self.conversations.clone();
        let reply = AnswerSender::new(move |answer| {
            // If the connection is lost, the other node notices it by itself.
            if let Some(cluster) = conversations.cluster() {
                let _ = cluster.send_message(from, Topic::Answer.encode(&ForwardedAnswer { number, answer }));
            }
        });
        self.conversations.send(ConversationKey { app, conversation }, ActorRequest { actor, action, order, reply });
    }

    /// Ends the requests that the node has not answered: what became of them is unknown.
    fn on_lost(&self, peer: NodeId) {
        let lost: Vec<_> = self.forwarded.lock().replies.extract_if(|_, (node, _)| *node == peer).collect();
        for (_, (_, reply)) in lost {
            reply.send(Err(ActionFailure::Unknown));
        }
    }
}

#[cfg(test)]
#[path = "router_tests.rs"]
mod tests;
