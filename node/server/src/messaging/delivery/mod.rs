//! Passes applied events to the sessions of clients. One delivery actor runs on every worker thread that serves
//! clients. It receives the events in log order, from this node's replicas and from those of other nodes
//! ([`cluster::Cluster::listen_for_conversation`]). It passes each event to the sessions of its thread that follow the
//! conversation, by a direct call.
//!
//! - [`message`]: messages to the actor. `core`: finds the receivers. `batch`: the events of an entry, encoded once.
//! - `ephemeral`: messages that are not stored. `votes`: counts of polls. `interest`: the workers that need an event.
//! - `overflow`: events that did not fit into a queue. `gap`: events that the node missed.
//! - `recalls`: messages that were recalled while their events waited. `feed`: passes applied events to the workers.
//! - [`rooms`]: the viewers of live rooms, who follow no conversation.

mod batch;
mod core;
mod ephemeral;
mod feed;
mod gap;
mod interest;
pub(crate) mod live;
pub(crate) mod message;
mod overflow;
mod recalls;
pub(crate) mod rooms;
mod votes;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use actix::{Actor, Addr, Context, Handler};
use bytestring::ByteString;
use chat::event::SequencedEvent;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::sealed::SealedText;
use chat::user::Item;
use chat::wire::UserItem;
use cluster::Cluster;
use futures_util::future::join_all;
use node_base::clock::now_ms;
use parking_lot::RwLock;

use self::batch::Encode;
use self::core::DeliveryCore;
pub(crate) use self::core::Listener;
pub(crate) use self::ephemeral::{Ephemeral, PresenceUpdate};
use crate::messaging::history::{EventEncoder, HistoryReader};
use interest::{Interest, WorkerMask};
pub use message::DeliveryState;
use message::{AppliedBatch, CheckOverflow, ObserveDelivery, ReconnectPart, SessionNumber};
use overflow::{Overflow, OverflowedEvents};
use recalls::RecallChains;
use rooms::{NodeRooms, WorkerRooms};

/// Number of parts in which a node asks its clients to reconnect.
const RECONNECT_PARTS: u64 = 20;

/// State that the feed and a worker's actor share.
struct WorkerShared {
    overflow: Overflow,
    /// Size of the events in the mailbox.
    queued_bytes: AtomicUsize,
}

/// A worker, as the feed reaches it.
struct DeliveryWorker {
    bit: WorkerMask,
    actor: Addr<DeliveryActor>,
    shared: Arc<WorkerShared>,
}

/// Access to delivery for the rest of the node.
#[derive(Clone, Default)]
pub struct DeliveryHandle {
    workers: Arc<RwLock<Vec<DeliveryWorker>>>,
    interest: Arc<Interest>,
    recalls: Arc<RecallChains>,
    pub(crate) rooms: NodeRooms,
    max_connections: usize,
}

/// The delivery of one worker thread, for the sessions on it.
#[derive(Clone)]
pub(crate) struct LocalDelivery {
    core: Rc<RefCell<DeliveryCore>>,
    pub(crate) rooms: Rc<WorkerRooms>,
}

pub(crate) struct DeliveryActor {
    core: Rc<RefCell<DeliveryCore>>,
    rooms: Rc<WorkerRooms>,
    encoder: EventEncoder,
    cluster: Cluster,
    shared: Arc<WorkerShared>,
    overflowed: u64,
}

impl DeliveryHandle {
    pub(crate) fn new(max_connections: usize) -> Self {
        Self { max_connections, ..Self::default() }
    }

    /// Starts the delivery actor of the calling thread, which must belong to an arbiter. Called once per thread.
    pub(crate) fn open_worker(&self, history: HistoryReader) -> LocalDelivery {
        let mut workers = self.workers.write();
        let bit = interest::bit(workers.len());
        let cluster = history.cluster().clone();
        let core = Rc::new(RefCell::new(DeliveryCore::new(bit, self.interest.clone(), Some(cluster.clone()))));
        let shared =
            Arc::new(WorkerShared { overflow: Overflow::new(self.max_connections), queued_bytes: AtomicUsize::new(0) });
        let encoder = history.encoder().clone();
        let rooms = Rc::new(WorkerRooms::new(self.rooms.clone(), history));
        let actor = DeliveryActor {
            core: core.clone(),
            rooms: rooms.clone(),
            encoder,
            cluster,
            shared: shared.clone(),
            overflowed: 0,
        };
        workers.push(DeliveryWorker { bit, actor: actor.start(), shared });
        LocalDelivery { core, rooms }
    }

    /// Asks all clients to connect to another node, before a planned stop. This takes `spread` and goes part by part,
    /// so that every client is offline only while it reconnects.
    pub async fn reconnect_all(&self, spread: Duration) {
        for part in 0..RECONNECT_PARTS {
            let all: Vec<_> = self
                .workers
                .read()
                .iter()
                .map(|worker| worker.actor.send(ReconnectPart { part, of: RECONNECT_PARTS }))
                .collect();
            if join_all(all).await.iter().any(Result::is_err) {
                tracing::warn!("a worker has stopped: its clients were not asked to reconnect");
            }
            tokio::time::sleep(spread / RECONNECT_PARTS as u32).await;
        }
    }

    pub async fn observable_state(&self) -> DeliveryState {
        let asked: Vec<_> = self.workers.read().iter().map(|worker| worker.actor.send(ObserveDelivery)).collect();
        let states = join_all(asked).await;
        states.into_iter().flatten().fold(DeliveryState::default(), |all, one| DeliveryState {
            sessions: all.sessions + one.sessions,
            users: all.users + one.users,
            conversations: all.conversations + one.conversations,
            delivered: all.delivered + one.delivered,
            overflowed: all.overflowed + one.overflowed,
        })
    }
}

impl LocalDelivery {
    /// From now on the session is notified of conversations that enter its user's list.
    pub(crate) fn register(&self, session: SessionNumber, app: AppId, user: UserId, listener: Rc<dyn Listener>) {
        self.core.borrow_mut().register(session, app, user, listener);
    }

    /// From now on the session receives the events of these conversations, or at least their newest seq.
    pub(crate) fn follow(&self, session: SessionNumber, conversations: &[ConversationId]) {
        self.core.borrow_mut().follow(session, conversations);
    }

    pub(crate) fn unfollow(&self, session: SessionNumber, conversation: &ConversationId) {
        self.core.borrow_mut().unfollow(session, conversation);
    }

    pub(crate) fn unregister(&self, session: SessionNumber) {
        self.core.borrow_mut().unregister(session);
    }
}

impl Encode for EventEncoder {
    fn encode(&self, event: &SequencedEvent, written: Option<&ByteString>, is_recalled: bool) -> Option<ByteString> {
        let frame = match written {
            _ if is_recalled => self.recalled_frame(event),
            Some(frame) => Ok(frame.clone()),
            None => self.frame(event),
        };
        frame
            .inspect_err(|error| tracing::error!(shown = false, %error, seq = event.seq, "cannot decrypt an event"))
            .ok()
    }

    fn item(&self, app: &AppId, user: &UserId, item: &Item<SealedText>) -> UserItem {
        self.item(app, user, item)
    }

    fn join_text(&self, app: &AppId, group: &ConversationId, user: &UserId, text: &SealedText) -> String {
        self.join_text(app, group, user, text)
    }
}

impl DeliveryActor {
    fn check_overflow(&mut self) {
        let Some(mut overflow) = self.shared.overflow.take() else { return };
        let gaps = std::mem::take(&mut overflow.gaps);
        if !gaps.is_empty() {
            gap::recover(&self.core, &self.cluster, &gaps);
        }
        if overflow == OverflowedEvents::default() {
            return;
        }
        self.overflowed += 1;
        tracing::warn!(conversations = overflow.heads.len(), "delivery fell behind: sessions read from history");
        if overflow.everything {
            let sessions = self.core.borrow().sessions();
            return gap::reconnect_gradually(&self.core, sessions);
        }
        self.core.borrow().deliver_overflow(now_ms(), overflow);
    }
}

impl Actor for DeliveryActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(limits::FANOUT_MAILBOX);
    }
}

impl Handler<AppliedBatch> for DeliveryActor {
    type Result = ();

    fn handle(&mut self, AppliedBatch(batch): AppliedBatch, _: &mut Self::Context) {
        self.shared.queued_bytes.fetch_sub(batch.bytes, Ordering::Relaxed);
        self.core.borrow_mut().deliver_batch(now_ms(), &batch, &self.encoder);
        self.check_overflow();
    }
}

impl Handler<CheckOverflow> for DeliveryActor {
    type Result = ();

    fn handle(&mut self, _: CheckOverflow, _: &mut Self::Context) {
        self.check_overflow();
    }
}

impl Handler<ReconnectPart> for DeliveryActor {
    type Result = ();

    fn handle(&mut self, request: ReconnectPart, _: &mut Self::Context) {
        let is_in_part = |session: SessionNumber| session % request.of == request.part;
        self.core.borrow().reconnect(now_ms(), is_in_part);
        self.rooms.reconnect(is_in_part);
    }
}

impl Handler<ObserveDelivery> for DeliveryActor {
    type Result = DeliveryState;

    fn handle(&mut self, _: ObserveDelivery, _: &mut Self::Context) -> DeliveryState {
        let core = self.core.borrow();
        let (sessions, users, conversations) = core.sizes();
        DeliveryState { sessions, users, conversations, delivered: core.delivered, overflowed: self.overflowed }
    }
}
