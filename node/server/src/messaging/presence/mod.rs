//! The presence actor, one per node. It knows which users are online, and who has subscribed to them. Only the time
//! when a user was last seen is stored. Presence is best effort, and corrects itself after the failure of a leader or a
//! node (ADR 21).
//!
//! - `core`: the decisions, pure. [`message`]: messages to the actor, and between nodes.

mod core;
pub(crate) mod message;

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actix::{Actor, Addr, ArbiterHandle, AsyncContext, Context, Handler};
use chat::command::{Command, UserCommand};
use chat::ids::{NodeId, ShardId};
use chat::limits;
use chat::state::query;
use chat::wire::ServerFrame;
use cluster::Cluster;
use node_base::clock::{now_ms, unix_ms};
use node_base::net::frames::encode;
use node_control::status::PresenceInfo;
use parking_lot::Mutex;
use uuid::Uuid;

use self::core::{ClusterView, PresenceCore, PresenceEffect, PresenceTime};
use self::message::{CheckInbox, PresenceFacts, PresenceInput, PresenceMessage, UserKey};
use crate::messaging::delivery::{DeliveryHandle, Ephemeral, PresenceUpdate};
use crate::peers::Topic;

/// Interval of the checks of the cluster and of timeouts.
const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// Interval at which [`PresenceInfo`] is updated.
const INFO_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Inbox {
    inputs: Vec<PresenceInput>,
    /// Number of messages from other nodes in `inputs`.
    peer_messages: usize,
    /// A message from another node was dropped.
    overflowed: bool,
}

#[derive(Default)]
struct PresenceShared {
    inbox: Mutex<Inbox>,
    actor: OnceLock<Addr<Presence>>,
    info: Mutex<PresenceInfo>,
}

/// Access to presence for the rest of the node.
#[derive(Clone, Default)]
pub struct PresenceHandle(Arc<PresenceShared>);

pub(crate) struct Presence {
    core: PresenceCore,
    cluster: Cluster,
    delivery: DeliveryHandle,
    shared: Arc<PresenceShared>,
    /// Answers that did not fit into a worker's queue. One per request in flight, and sessions limit those.
    undelivered_answers: VecDeque<Arc<Ephemeral>>,
    /// An update did not fit into a worker's queue, so all presence is sent again.
    updates_missed: bool,
}

impl PresenceHandle {
    /// Starts the actor. Called once per node. Earlier inputs wait in the inbox.
    pub(crate) fn start(&self, arbiter: &ArbiterHandle, cluster: Cluster, delivery: DeliveryHandle) {
        let shared = self.0.clone();
        let incarnation = Uuid::new_v4().as_u64_pair().0;
        let actor = Presence::start_in_arbiter(arbiter, move |_| Presence {
            core: PresenceCore::new(cluster.node(), cluster.shards(), incarnation),
            cluster,
            delivery,
            shared,
            undelivered_answers: VecDeque::new(),
            updates_missed: false,
        });
        // The node is set up once.
        let _ = self.0.actor.set(actor);
    }

    pub(crate) fn send(&self, input: PresenceInput) {
        let mut inbox = self.0.inbox.lock();
        if matches!(input, PresenceInput::PeerMessage { .. }) {
            if inbox.peer_messages >= limits::PRESENCE_INBOX {
                inbox.overflowed = true;
                return;
            }
            inbox.peer_messages += 1;
        }
        inbox.inputs.push(input);
        drop(inbox);
        if let Some(actor) = self.0.actor.get() {
            // If the mailbox is full, a later message in it checks the inbox.
            let _ = actor.try_send(CheckInbox);
        }
    }

    /// The state of a moment ago.
    pub fn observable_state(&self) -> PresenceInfo {
        *self.0.info.lock()
    }
}

impl Presence {
    fn check_inbox(&mut self) {
        let Inbox { inputs, overflowed, .. } = std::mem::take(&mut *self.shared.inbox.lock());
        // An earlier message has taken all inputs.
        if inputs.is_empty() && !overflowed {
            return;
        }
        let now = now();
        for input in inputs {
            self.core.input(now, input);
        }
        if overflowed {
            tracing::warn!(
                event = "presence_behind",
                "too many presence messages: all nodes are asked for all data again"
            );
            self.cluster.reached().iter().for_each(|(node, _)| self.core.on_peer_lost(*node));
        }
        let effects = self.core.settle(now);
        self.run_effects(effects);
    }

    fn tick(&mut self) {
        self.retry_undelivered();
        self.check_inbox();
        let now = now();
        self.core.tick(now, &self.cluster_view());
        let effects = self.core.settle(now);
        self.run_effects(effects);
    }

    fn cluster_view(&self) -> ClusterView {
        let leaders = (1..=self.cluster.shards()).map(|shard| self.cluster.leader(ShardId(shard))).collect();
        ClusterView { leaders, nodes: self.cluster.reached() }
    }

    fn run_effects(&mut self, effects: Vec<PresenceEffect>) {
        let mut reads = Vec::new();
        for effect in effects {
            match effect {
                PresenceEffect::Send { to, message } => self.send_message(to, message),
                PresenceEffect::ReadFacts { shard, key, number } => reads.push((shard, key, number)),
                PresenceEffect::SaveLastSeen { shard, key, at_ms } => self.save_last_seen(shard, key, at_ms),
                effect @ (PresenceEffect::Push { .. } | PresenceEffect::Answer { .. }) => self.deliver(effect),
            }
        }
        if !reads.is_empty() {
            self.read_facts(reads);
        }
    }

    fn send_message(&mut self, to: NodeId, message: PresenceMessage) {
        if self.cluster.send_message(to, Topic::Presence.encode(&message)).is_err() {
            self.core.on_peer_lost(to);
        }
    }

    fn deliver(&mut self, effect: PresenceEffect) {
        let update = match effect {
            PresenceEffect::Push { sessions, user, shown } => {
                let users = vec![shown.of(user.clone())];
                let frame = encode(&ServerFrame::Presence { re: None, users });
                PresenceUpdate::Change { sessions, user, frame }
            }
            PresenceEffect::Answer { session, re, users } => {
                let users = users.into_iter().map(|(user, shown)| shown.of(user)).collect();
                let frame = encode(&ServerFrame::Presence { re: Some(re), users });
                PresenceUpdate::Answer { session, re, frame }
            }
            PresenceEffect::Send { .. } | PresenceEffect::ReadFacts { .. } | PresenceEffect::SaveLastSeen { .. } => {
                return;
            }
        };
        let answer = matches!(update, PresenceUpdate::Answer { .. });
        let ephemeral = Arc::new(Ephemeral::Presence(update));
        if self.delivery.send(&ephemeral) {
            return;
        }
        self.updates_missed = true;
        if answer {
            self.undelivered_answers.push_back(ephemeral);
        }
    }

    /// Repeats deliveries that did not fit into a worker's queue.
    fn retry_undelivered(&mut self) {
        if !std::mem::take(&mut self.updates_missed) {
            return;
        }
        while let Some(answer) = self.undelivered_answers.pop_front() {
            if !self.delivery.send(&answer) {
                self.undelivered_answers.push_front(answer);
                self.updates_missed = true;
                return;
            }
        }
        let updates = self.core.repeat_updates();
        self.run_effects(updates);
    }

    /// Reads users' records on the blocking pool.
    fn read_facts(&self, reads: Vec<(ShardId, UserKey, u64)>) {
        let cluster = self.cluster.clone();
        let handle = PresenceHandle(self.shared.clone());
        tokio::task::spawn_blocking(move || {
            for (shard, key, number) in reads {
                let facts = facts(&cluster, shard, &key);
                handle.send(PresenceInput::FactsRead { key, number, facts });
            }
        });
    }

    fn save_last_seen(&self, shard: ShardId, key: UserKey, at_ms: u64) {
        let cluster = self.cluster.clone();
        let UserKey { app, user } = key;
        actix::spawn(async move {
            let command = Command::User { app, user, command: UserCommand::SeeUser { at_ms } };
            if let Err(error) = cluster.submit(shard, command).await {
                tracing::warn!(%error, "cannot store when a user was last seen");
            }
        });
    }
}

fn facts(cluster: &Cluster, shard: ShardId, key: &UserKey) -> Option<PresenceFacts> {
    let view = cluster.view(shard)?;
    let privacy = query::privacy(&view, &key.app, &key.user);
    let last_seen_ms = query::last_seen(&view, &key.app, &key.user);
    let facts = privacy.and_then(|privacy| Ok(PresenceFacts { privacy, last_seen_ms: last_seen_ms? }));
    facts.inspect_err(|error| tracing::warn!(%error, "cannot read a user's privacy settings")).ok()
}

fn now() -> PresenceTime {
    PresenceTime { ms: now_ms(), unix_ms: unix_ms() }
}

impl Actor for Presence {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.run_interval(TICK_INTERVAL, |presence, _| presence.tick());
        context.run_interval(INFO_INTERVAL, |presence, _| *presence.shared.info.lock() = presence.core.info());
    }
}

impl Handler<CheckInbox> for Presence {
    type Result = ();

    fn handle(&mut self, _: CheckInbox, _: &mut Self::Context) {
        self.check_inbox();
    }
}
