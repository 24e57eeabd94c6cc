//! Subscriptions to shards that other nodes hold. This node subscribes to one holder of each shard. If that one falls
//! silent, the subscription continues at another holder from the same entry.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use tokio::time::Instant;

use crate::context::subscriptions::{SubscribedShard, SubscriptionUpdate};
use crate::context::{ClusterInner, check_response};
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::PeerConnection;
use crate::peer::message::{PeerRequest, Response, StreamMessage, StreamPosition, StreamedEntry};
use crate::proposal::ProposeError;
use crate::remote::serve::visible_index;
use crate::replica::Replica;

/// Interval of the source check.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Number of checks between two position messages to subscribers.
const CHECKS_PER_POSITIONS: u32 = 2;
/// Number of checks between two leadership announcements. Leadership is also announced when it changes and when a peer
/// connects. The repetition covers lost messages.
const CHECKS_PER_ANNOUNCEMENT: u32 = 8;
/// An announcement that has not changed is repeated to this many peers at a time.
const PEERS_PER_REPETITION: usize = 8;
/// A source that sends nothing for this long is dropped.
const SOURCE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Number of checks between two updates that only remove keys.
const CHECKS_PER_CLEANUP: u32 = 40;

impl ClusterInner {
    /// Returns once this node is subscribed to everything that its sessions listen for in the shard. Later reads show
    /// at least the entry at which the subscription starts, so that no event is lost in between.
    pub(crate) async fn wait_subscribed(&self, shard: ShardId) -> Result<(), ProposeError> {
        self.sync_subscription(shard, false).await
    }

    async fn sync_subscription(&self, shard: ShardId, include_removed: bool) -> Result<(), ProposeError> {
        let Some(subscribed_shard) =
            self.subscriptions.shard(shard).filter(|_| !self.event_streams.reads_locally(shard))
        else {
            return Ok(());
        };
        let _update_lock = subscribed_shard.update_lock.lock().await;
        let update = subscribed_shard.subscription.lock().pending_update(include_removed);
        match update {
            SubscriptionUpdate::UpToDate => return Ok(()),
            SubscriptionUpdate::Change { node, epoch, added, removed } => {
                let listen = PeerRequest::Listen { shard, epoch, keys: added.clone(), gone: removed.clone() };
                if matches!(self.call_for_shard(shard, node, listen, PEER_TIMEOUT).await, Ok(Response::Done)) {
                    subscribed_shard.subscription.lock().confirm_update(epoch, &added, &removed);
                    return Ok(());
                }
                subscribed_shard.subscription.lock().end(epoch);
            }
            SubscriptionUpdate::NoSource => {}
        }
        self.subscribe(shard, subscribed_shard).await
    }

    async fn subscribe(&self, shard: ShardId, subscribed_shard: &SubscribedShard) -> Result<(), ProposeError> {
        let after =
            subscribed_shard.subscription.lock().is_continuous().then(|| self.event_streams.notified_index(shard));
        let mut node_with_gap = None;
        for node in self.reachable_holders(shard) {
            match self.subscribe_to(shard, subscribed_shard, node, after).await {
                Ok(Response::Subscribed { missed: false, .. }) => return Ok(()),
                Ok(_) => node_with_gap = node_with_gap.or(Some(node)),
                Err(_) => {}
            }
        }
        // No node keeps the missed events any more. Sessions read them from the shard.
        let node = node_with_gap.ok_or(ProposeError::Unavailable)?;
        match self.subscribe_to(shard, subscribed_shard, node, None).await? {
            Response::Subscribed { through, .. } => {
                tracing::warn!(event = "stream_gap", %shard, source = node, through, "missed events of a shard: sessions read them from the log");
                self.event_streams.on_remote_gap(shard, through);
                Ok(())
            }
            _ => Err(ProposeError::Unavailable),
        }
    }

    async fn subscribe_to(
        &self,
        shard: ShardId,
        subscribed_shard: &SubscribedShard,
        node: NodeId,
        after: Option<u64>,
    ) -> Result<Response, ProposeError> {
        let epoch = self.subscriptions.next_epoch();
        // The first entries may arrive before the response.
        let keys = subscribed_shard.subscription.lock().start(node, epoch);
        let request = PeerRequest::Subscribe { shard, epoch, after, keys };
        let answer = check_response(self.call_for_shard(shard, node, request, PEER_TIMEOUT).await);
        match &answer {
            Ok(Response::Subscribed { through, missed: false }) => {
                self.event_streams.on_remote_progress(shard, *through)
            }
            _ => subscribed_shard.subscription.lock().end(epoch),
        }
        answer
    }

    /// The connected nodes that hold the shard: its leader first, unresponsive and unfit nodes last.
    pub(crate) fn reachable_holders(&self, shard: ShardId) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = self.leader(shard).into_iter().collect();
        nodes.extend(self.voters(shard));
        let mut holders = Vec::with_capacity(nodes.len());
        for node in nodes {
            if node != self.node && self.connected(node) && !holders.contains(&node) {
                holders.push(node);
            }
        }
        let silent = self.subscriptions.silent_source(shard);
        holders.sort_by_key(|node| Some(*node) == silent);
        self.subscriptions.unresponsive_nodes.put_last(&mut holders, Instant::now());
        holders.sort_by_key(|node| self.drains(*node));
        holders
    }

    /// Switches to another node's replica, because the local one is about to be removed or is gone. Returns `false` if
    /// no other node accepts the subscription.
    pub(crate) async fn switch_to_remote(&self, shard: ShardId) -> bool {
        if !self.event_streams.reads_locally(shard) {
            return true;
        }
        if let Some(subscribed_shard) = self.subscriptions.shard(shard) {
            // Locked until the last entry that was read here is known, because later reads on other nodes must show it.
            let mut subscription = subscribed_shard.subscription.lock();
            self.event_streams.switch_to_remote(shard);
            subscription.raise_min_index(self.replica(shard).map_or(0, |replica| visible_index(&replica)));
            subscription.mark_continuous();
        }
        if self.wait_subscribed(shard).await.is_ok() {
            return true;
        }
        if let Some(replica) = self.replica(shard) {
            self.switch_to_local(&replica);
        }
        false
    }

    /// Switches to the local replica, if it has everything that was received or read so far. Returns whether it did.
    pub(crate) fn switch_to_local(&self, replica: &Replica) -> bool {
        let Some(subscribed_shard) = self.subscriptions.shard(replica.shard) else { return false };
        // Locked, so that a new listener is added either before or after the switch.
        let mut subscription = subscribed_shard.subscription.lock();
        let applied = replica.applied_index();
        let is_switched = applied >= subscription.min_index()
            && self.event_streams.switch_to_local(replica.shard, applied, subscription.has_listeners());
        if is_switched {
            // The source learns that the subscription has ended when it sends its next position.
            subscription.source = None;
        }
        is_switched
    }
}

/// Stream messages from other nodes.
impl ClusterInner {
    pub(crate) fn receive_stream(&self, from: NodeId, message: StreamMessage) {
        let is_complete = match message {
            StreamMessage::Entry(entry) => self.receive_entry(from, entry),
            StreamMessage::Positions(positions) => {
                // Every position is checked, also after one that shows a gap.
                positions.iter().filter(|position| !self.receive_position(from, position)).count() == 0
            }
            StreamMessage::Retired => true,
            StreamMessage::Led(led) => {
                led.iter().for_each(|led| self.subscriptions.on_leader(led.shard, led.term, from));
                self.announced_shards.set(from, led);
                true
            }
            StreamMessage::Relayed(relayed) => {
                self.receive_relayed(relayed);
                true
            }
        };
        if !is_complete {
            self.subscriptions.source_lost.notify_one();
        }
    }

    /// Returns `false` if an entry is missing.
    fn receive_entry(&self, from: NodeId, entry: StreamedEntry) -> bool {
        let Some(subscribed_shard) = self.subscriptions.shard(entry.shard) else { return true };
        let events = entry.events.decode();
        // Locked until the listener has the events, because the source may change at any time.
        let mut subscription = subscribed_shard.subscription.lock();
        match (subscription.accept_entry(from, entry.epoch, entry.number), events) {
            (Some(true), Ok(events)) => self.event_streams.on_remote_entry(entry.shard, entry.index, events),
            (Some(true), Err(error)) => {
                tracing::error!(%error, shard = %entry.shard, index = entry.index, "cannot decode a streamed entry");
                subscription.end(entry.epoch);
                return false;
            }
            (Some(false), _) => return false,
            (None, _) => {}
        }
        true
    }

    fn receive_position(&self, from: NodeId, position: &StreamPosition) -> bool {
        let Some(subscribed_shard) = self.subscriptions.shard(position.shard) else { return true };
        let mut subscription = subscribed_shard.subscription.lock();
        match subscription.accept_position(from, position) {
            Some(true) => self.event_streams.on_remote_progress(position.shard, position.through),
            Some(false) => return false,
            None => self.end_stale_subscription(from, position),
        }
        true
    }

    /// Tells the sender that this node does not use the subscription any more.
    fn end_stale_subscription(&self, from: NodeId, position: &StreamPosition) {
        let StreamPosition { shard, epoch, .. } = *position;
        if let Some(connection) = self.peer_connection(from) {
            tokio::spawn(async move {
                // Best effort: repeated after the next position message.
                let _ = connection.call(PeerRequest::Unsubscribe { shard, epoch }, PEER_TIMEOUT).await;
            });
        }
    }
}

/// Maintains this node's subscriptions, and serves those of other nodes, until the node stops.
pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let mut ticker = inner.jobs.ticks.every(CHECK_INTERVAL);
    let mut checks = 0u32;
    let mut announced = Vec::new();
    loop {
        let ticked = tokio::select! {
            _ = ticker.tick() => true,
            () = inner.subscriptions.source_lost.notified() => false,
        };
        checks = checks.wrapping_add(u32::from(ticked));
        if ticked && checks.is_multiple_of(CHECKS_PER_ANNOUNCEMENT) {
            inner.relays.expire(Instant::now());
            let peers = inner.peers.all();
            let before = std::mem::replace(&mut announced, inner.led_shards());
            let turn = (checks / CHECKS_PER_ANNOUNCEMENT) as usize;
            announce(&inner, if before == announced { peers_of_turn(&peers, turn) } else { &peers });
        }
        if !inner.event_streams.is_needed() {
            continue;
        }
        for shard in (1..=inner.shards).map(ShardId).filter(|shard| !inner.event_streams.reads_locally(*shard)) {
            check_source(&inner, shard, ticked && checks.is_multiple_of(CHECKS_PER_CLEANUP));
        }
        if ticked && checks.is_multiple_of(CHECKS_PER_POSITIONS) {
            send_positions(&inner);
        }
    }
}

fn peers_of_turn(peers: &[PeerConnection], turn: usize) -> &[PeerConnection] {
    let mut groups = peers.chunks(PEERS_PER_REPETITION);
    groups.nth(turn % groups.len().max(1)).unwrap_or_default()
}

fn check_source(inner: &Arc<ClusterInner>, shard: ShardId, include_removed: bool) {
    let Some(subscribed_shard) = inner.subscriptions.shard(shard) else { return };
    let is_lost = {
        let mut subscription = subscribed_shard.subscription.lock();
        // An unfit source may go on sending its position, although it applies nothing.
        subscription.drop_silent_source(SOURCE_TIMEOUT, |node| inner.connected(node) && !inner.drains(node));
        subscription.source.is_none() && subscription.has_listeners()
    };
    // An update in progress also finds a new source.
    if (is_lost || include_removed) && subscribed_shard.update_lock.try_lock().is_ok() {
        let inner = inner.clone();
        tokio::spawn(async move {
            if let Err(error) = inner.sync_subscription(shard, include_removed).await {
                tracing::debug!(%shard, %error, "no node accepts the subscription yet");
            }
        });
    }
}

/// Sends the subscribers their positions in the streams.
fn send_positions(inner: &ClusterInner) {
    let mut positions_by_node = std::collections::BTreeMap::<NodeId, Vec<StreamPosition>>::new();
    for replica in inner.replicas() {
        for (node, position) in inner.event_streams.positions(replica.shard, replica.applied_index()) {
            positions_by_node.entry(node).or_default().push(position);
        }
    }
    for (node, positions) in positions_by_node {
        // Best effort: the subscriber notices the silence.
        let _ = inner
            .peer_connection(node)
            .map(|connection| connection.send_stream_message(StreamMessage::Positions(positions)));
    }
}

/// Announces to these peers which shards this node leads, and whether they take writes. A peer cannot learn that in
/// another way: a leader that reaches it may not reach a majority.
pub(crate) fn announce(inner: &ClusterInner, peers: &[PeerConnection]) {
    if peers.is_empty() {
        return;
    }
    let led = inner.led_shards();
    for peer in peers {
        // Best effort: announcements are repeated.
        let _ = peer.send_stream_message(StreamMessage::Led(led.clone()));
    }
}
