//! Finds the actor of a conversation, on the node that leads the conversation's shard.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use actix::dev::channel::channel;
use actix::prelude::SendError;
use actix::{Addr, ArbiterHandle, Context};
use chat::ids::{AppId, ShardId};
use chat::limits;
use cluster::Cluster;
use node_base::started_cluster::StartedCluster;
use parking_lot::Mutex;
use serde::Serialize;
use storage::BodySealer;

use crate::messaging::conversation::message::Retire;
use crate::messaging::conversation::{ActionFailure, ActorRequest, ConversationActor, ConversationKey, Registry};
use crate::messaging::files::FileService;
use crate::messaging::filters::MessageFilters;
use crate::messaging::rates::RateLimits;
use crate::messaging::usage::{MessageCounter, UsageCounts};

struct RegisteredActor {
    /// Shared, not cloned: actix gives every clone of an address a slot beyond the mailbox's limit.
    actor: Arc<Addr<ConversationActor>>,
    generation: u64,
}

/// Starts conversation actors for their first request, distributes them over arbiters, and replaces those that died.
pub struct ConversationRegistry {
    arbiters: Vec<ArbiterHandle>,
    sealer: BodySealer,
    rates: Arc<RateLimits>,
    files: FileService,
    filters: MessageFilters,
    usage: Arc<UsageCounts>,
    cluster: StartedCluster,
    conversations: Mutex<HashMap<ConversationKey, RegisteredActor>>,
    max_actors: usize,
    generations: AtomicU64,
    next_arbiter: AtomicUsize,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DirectoryState {
    pub groups: usize,
    /// Conversation actors that were started since the process began.
    pub made: u64,
}

impl ConversationRegistry {
    /// `arbiters` must not be empty: conversation actors run on them.
    pub(crate) fn new(
        arbiters: Vec<ArbiterHandle>,
        sealer: BodySealer,
        rates: Arc<RateLimits>,
        (files, filters): (FileService, MessageFilters),
        usage: Arc<UsageCounts>,
        cluster: StartedCluster,
        max_connections: usize,
    ) -> Arc<Self> {
        assert!(!arbiters.is_empty(), "conversation actors need an arbiter");
        Arc::new(Self {
            arbiters,
            sealer,
            rates,
            files,
            filters,
            usage,
            cluster,
            conversations: Mutex::default(),
            max_actors: max_connections.saturating_mul(limits::NODE_GROUPS_PER_CONNECTION).max(limits::NODE_GROUPS),
            generations: AtomicU64::new(0),
            next_arbiter: AtomicUsize::new(0),
        })
    }

    pub(crate) fn cluster(&self) -> Option<&Cluster> {
        self.cluster.get()
    }

    /// Puts the request into the mailbox of its conversation actor, without waiting. If that fails, it answers with the
    /// reason.
    pub(crate) fn send(self: &Arc<Self>, key: ConversationKey, request: ActorRequest) {
        let reject = |request: ActorRequest, failure| request.reply.send(Err(failure));
        let Some(cluster) = self.cluster.get() else { return reject(request, ActionFailure::Unavailable) };
        let shard = cluster.conversation_shard(&key.app, &key.conversation);
        let leader = cluster.leader(shard);
        if leader != Some(cluster.node()) {
            return reject(request, ActionFailure::NotLeader { leader });
        }
        let actor = match self.actor(cluster, &key) {
            Ok(actor) => actor,
            Err(failure) => return reject(request, failure),
        };
        let request = match actor.try_send(request) {
            Ok(()) => return,
            Err(SendError::Full(request)) => {
                return reject(request, ActionFailure::Overloaded { retry_after_ms: limits::FULL_RETRY_MS });
            }
            Err(SendError::Closed(request)) => request,
        };
        // The actor died. The log has all data that matters.
        self.conversations.lock().remove(&key);
        match self.actor(cluster, &key) {
            Ok(actor) => {
                if let Err(refused) = actor.try_send(request) {
                    reject(refused.into_inner(), ActionFailure::Unavailable);
                }
            }
            Err(failure) => reject(request, failure),
        }
    }

    fn actor(
        self: &Arc<Self>,
        cluster: &Cluster,
        key: &ConversationKey,
    ) -> Result<Arc<Addr<ConversationActor>>, ActionFailure> {
        let mut conversations = self.conversations.lock();
        if let Some(registered) = conversations.get(key) {
            return Ok(registered.actor.clone());
        }
        if conversations.len() >= self.max_actors {
            return Err(ActionFailure::Overloaded { retry_after_ms: 1_000 });
        }
        let generation = self.generations.fetch_add(1, Ordering::Relaxed) + 1;
        let arbiter = self.next_arbiter.fetch_add(1, Ordering::Relaxed) % self.arbiters.len();
        let conversation_actor = ConversationActor::new(
            key.clone(),
            generation,
            cluster.clone(),
            self.sealer.clone(),
            (self.rates.clone(), self.files.clone(), self.filters.clone(), self.clone()),
        );
        let actor = Arc::new(start(&self.arbiters[arbiter], conversation_actor));
        conversations.insert(key.clone(), RegisteredActor { actor: actor.clone(), generation });
        Ok(actor)
    }

    /// Stops the actors of a shard that this node no longer leads.
    pub(crate) fn retire(&self, shard: ShardId) {
        let Some(cluster) = self.cluster.get() else { return };
        let mut conversations = self.conversations.lock();
        let is_of_shard = |key: &ConversationKey| cluster.conversation_shard(&key.app, &key.conversation) == shard;
        for (_, registered) in conversations.extract_if(|key, _| is_of_shard(key)) {
            // If the mailbox is full, the actor's idle check finds that it was removed.
            let _ = registered.actor.try_send(Retire);
        }
    }

    pub fn observable_state(&self) -> DirectoryState {
        DirectoryState { groups: self.conversations.lock().len(), made: self.generations.load(Ordering::Relaxed) }
    }
}

impl Registry for ConversationRegistry {
    fn message_counter(&self, app: &AppId) -> Arc<MessageCounter> {
        self.usage.message_counter(app)
    }

    fn release(&self, key: &ConversationKey, generation: u64) {
        let mut conversations = self.conversations.lock();
        if conversations.get(key).is_some_and(|registered| registered.generation == generation) {
            conversations.remove(key);
        }
    }

    fn is_current(&self, key: &ConversationKey, generation: u64) -> bool {
        self.conversations.lock().get(key).is_some_and(|registered| registered.generation == generation)
    }
}

/// Like `start_in_arbiter`, but with the whole mailbox from the start. actix gives an actor that does not run yet only
/// 16 slots, so a burst into an idle conversation was rejected.
fn start(arbiter: &ArbiterHandle, actor: ConversationActor) -> Addr<ConversationActor> {
    let (sender, receiver) = channel(limits::GROUP_MAILBOX);
    arbiter.spawn_fn(move || {
        Context::with_receiver(receiver).run(actor);
    });
    Addr::new(sender)
}
