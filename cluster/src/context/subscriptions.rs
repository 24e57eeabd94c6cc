//! This node's subscriptions to shards that it reads from other nodes, and the keys that its sessions listen for.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::unresponsive::UnresponsiveNodes;
use crate::peer::message::StreamPosition;
use crate::replica::ShardLeader;

/// The node whose replica streams a shard's events to this one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StreamSource {
    pub(crate) node: NodeId,
    pub(crate) epoch: u64,
    /// The number of the last entry received.
    last_number: u64,
    last_received: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Subscription {
    /// The number of local listeners for each key.
    listener_counts: HashMap<u64, u32>,
    /// Changes that the source has not confirmed.
    unsent_added: Vec<u64>,
    unsent_removed: Vec<u64>,
    pub(crate) source: Option<StreamSource>,
    /// The last source that fell silent, until it sends something again. It is asked last.
    silent_source: Option<NodeId>,
    /// True while there was a listener all the time. Another source then continues where the last one stopped.
    is_continuous: bool,
    /// Reads must show at least this entry.
    min_index: u64,
    /// The newest known leader, behind its term.
    leader: Option<(u64, NodeId)>,
}

#[derive(Default)]
pub(crate) struct SubscribedShard {
    /// Held while the source is updated. A caller that has waited for it finds all earlier changes confirmed.
    pub(crate) update_lock: tokio::sync::Mutex<()>,
    pub(crate) subscription: Mutex<Subscription>,
}

pub(crate) struct Subscriptions {
    /// Indexed by shard id.
    shards: Vec<SubscribedShard>,
    epochs: AtomicU64,
    /// Requests to other nodes about these shards.
    remote_requests: AtomicU64,
    /// Signals that a subscription has lost its source.
    pub(crate) source_lost: Notify,
    pub(crate) unresponsive_nodes: UnresponsiveNodes,
}

/// The next update for a subscription's source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SubscriptionUpdate {
    UpToDate,
    /// Keys were added or removed.
    Change {
        node: NodeId,
        epoch: u64,
        added: Vec<u64>,
        removed: Vec<u64>,
    },
    /// There is no source yet: subscribe with all keys.
    NoSource,
}

impl Subscriptions {
    pub(crate) fn new(shards: u16) -> Self {
        let shards = (0..=shards).map(|_| SubscribedShard::default()).collect();
        Self {
            shards,
            epochs: AtomicU64::new(0),
            remote_requests: AtomicU64::new(0),
            source_lost: Notify::new(),
            unresponsive_nodes: UnresponsiveNodes::default(),
        }
    }

    pub(crate) fn shard(&self, shard: ShardId) -> Option<&SubscribedShard> {
        self.shards.get(usize::from(shard.0))
    }

    /// Returns the epoch for a new subscription.
    pub(crate) fn next_epoch(&self) -> u64 {
        self.epochs.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(crate) fn count_remote_request(&self) {
        self.remote_requests.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn remote_requests(&self) -> u64 {
        self.remote_requests.load(Ordering::Relaxed)
    }

    pub(crate) fn add_listener(&self, shard: ShardId, key: u64) {
        if let Some(subscribed_shard) = self.shard(shard) {
            subscribed_shard.subscription.lock().add_listener(key);
        }
    }

    pub(crate) fn remove_listener(&self, shard: ShardId, key: u64) {
        if let Some(subscribed_shard) = self.shard(shard) {
            subscribed_shard.subscription.lock().remove_listener(key);
        }
    }

    /// The newest leader that any node has announced.
    pub(crate) fn leader(&self, shard: ShardId) -> Option<ShardLeader> {
        self.shard(shard)?.subscription.lock().leader.map(|(term, node)| ShardLeader { node, term })
    }

    /// A node has announced that it leads the shard in that term.
    pub(crate) fn on_leader(&self, shard: ShardId, term: u64, node: NodeId) {
        if let Some(subscribed_shard) = self.shard(shard) {
            let mut subscription = subscribed_shard.subscription.lock();
            subscription.leader = subscription.leader.max(Some((term, node)));
        }
    }

    pub(crate) fn min_index(&self, shard: ShardId) -> u64 {
        self.shard(shard).map_or(0, |subscribed_shard| subscribed_shard.subscription.lock().min_index)
    }

    /// The shard's last source, if it fell silent.
    pub(crate) fn silent_source(&self, shard: ShardId) -> Option<NodeId> {
        self.shard(shard)?.subscription.lock().silent_source
    }

    /// Keeps only the listeners, so that the next subscription begins at the shard's present end.
    pub(crate) fn forget_position(&self, shard: ShardId) {
        if let Some(subscribed_shard) = self.shard(shard) {
            let mut subscription = subscribed_shard.subscription.lock();
            let listener_counts = std::mem::take(&mut subscription.listener_counts);
            *subscription = Subscription { listener_counts, ..Subscription::default() };
        }
    }

    /// From now on, reads show at least this entry.
    pub(crate) fn raise_min_index(&self, shard: ShardId, index: u64) {
        if let Some(subscribed_shard) = self.shard(shard) {
            subscribed_shard.subscription.lock().raise_min_index(index);
        }
    }
}

impl Subscription {
    fn add_listener(&mut self, key: u64) {
        self.is_continuous &= self.source.is_some() || self.has_listeners();
        let count = self.listener_counts.entry(key).or_default();
        *count += 1;
        if *count == 1 && self.source.is_some() {
            self.unsent_removed.retain(|gone| *gone != key);
            self.unsent_added.push(key);
        }
    }

    fn remove_listener(&mut self, key: u64) {
        let Some(count) = self.listener_counts.get_mut(&key) else { return };
        *count -= 1;
        if *count == 0 {
            self.listener_counts.remove(&key);
            if self.source.is_some() {
                self.unsent_added.retain(|new| *new != key);
                self.unsent_removed.push(key);
            }
        }
    }

    pub(crate) fn is_continuous(&self) -> bool {
        self.is_continuous
    }

    /// All events so far came from the local replica, without a gap.
    pub(crate) fn mark_continuous(&mut self) {
        self.is_continuous = true;
    }

    /// The lowest entry that reads must show. A replica that lacks it must not be read.
    pub(crate) fn min_index(&self) -> u64 {
        self.min_index
    }

    pub(crate) fn raise_min_index(&mut self, index: u64) {
        self.min_index = self.min_index.max(index);
    }

    pub(crate) fn has_listeners(&self) -> bool {
        !self.listener_counts.is_empty()
    }

    /// Returns the changes that the source has not confirmed. Removed keys alone cause an update only with
    /// `include_removed`, because they can wait.
    pub(crate) fn pending_update(&self, include_removed: bool) -> SubscriptionUpdate {
        let Some(StreamSource { node, epoch, .. }) = self.source else {
            return if self.has_listeners() { SubscriptionUpdate::NoSource } else { SubscriptionUpdate::UpToDate };
        };
        if self.unsent_added.is_empty() && (!include_removed || self.unsent_removed.is_empty()) {
            return SubscriptionUpdate::UpToDate;
        }
        SubscriptionUpdate::Change {
            node,
            epoch,
            added: self.unsent_added.clone(),
            removed: self.unsent_removed.clone(),
        }
    }

    /// The source has confirmed these keys. Until then they stay pending: the caller may be cancelled during the
    /// request, and other callers depend on them too.
    pub(crate) fn confirm_update(&mut self, epoch: u64, added: &[u64], removed: &[u64]) {
        if self.source.is_some_and(|source| source.epoch == epoch) {
            self.unsent_added.retain(|new| !added.contains(new));
            self.unsent_removed.retain(|key| !removed.contains(key));
        }
    }

    /// Starts a subscription at `node` and returns all its keys.
    pub(crate) fn start(&mut self, node: NodeId, epoch: u64) -> Vec<u64> {
        self.source = Some(StreamSource { node, epoch, last_number: 0, last_received: Instant::now() });
        self.unsent_added.clear();
        self.unsent_removed.clear();
        self.is_continuous = true;
        self.listener_counts.keys().copied().collect()
    }

    pub(crate) fn end(&mut self, epoch: u64) {
        if self.source.is_some_and(|source| source.epoch == epoch) {
            self.source = None;
        }
    }

    /// Accepts the next entry. Returns `Some(false)` and drops the source if an entry is missing, and `None` if the
    /// entry belongs to another subscription.
    pub(crate) fn accept_entry(&mut self, from: NodeId, epoch: u64, number: u64) -> Option<bool> {
        let source = self.source.as_mut().filter(|source| source.node == from && source.epoch == epoch)?;
        if number != source.last_number + 1 {
            self.source = None;
            return Some(false);
        }
        source.last_number = number;
        source.last_received = Instant::now();
        self.silent_source = self.silent_source.filter(|silent| *silent != from);
        Some(true)
    }

    /// Accepts the source's position, with the same results as [`Self::accept_entry`]. The next entry may overtake the
    /// position. The position then has a lower number, and nothing is missing.
    pub(crate) fn accept_position(&mut self, from: NodeId, position: &StreamPosition) -> Option<bool> {
        let source = self.source.as_mut().filter(|source| source.node == from && source.epoch == position.epoch)?;
        if position.number > source.last_number {
            self.source = None;
            return Some(false);
        }
        source.last_received = Instant::now();
        self.silent_source = self.silent_source.filter(|silent| *silent != from);
        Some(true)
    }

    /// Drops a source that was silent for `timeout` or is not connected.
    pub(crate) fn drop_silent_source(&mut self, timeout: Duration, connected: impl Fn(NodeId) -> bool) {
        let lost = self.source.take_if(|source| source.last_received.elapsed() >= timeout || !connected(source.node));
        self.silent_source = lost.map(|source| source.node).or(self.silent_source);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_said_once_however_many_listen_and_again_to_another_source() {
        let mut subscription = Subscription::default();
        assert_eq!(subscription.pending_update(true), SubscriptionUpdate::UpToDate);
        subscription.add_listener(7);
        assert_eq!(subscription.pending_update(true), SubscriptionUpdate::NoSource);
        assert_eq!(subscription.start(2, 1), [7]);
        subscription.add_listener(7);
        assert_eq!(subscription.pending_update(true), SubscriptionUpdate::UpToDate);
        subscription.add_listener(8);
        subscription.remove_listener(7);
        let keys = |keys: &[u64], gone: &[u64]| SubscriptionUpdate::Change {
            node: 2,
            epoch: 1,
            added: keys.into(),
            removed: gone.into(),
        };
        assert_eq!(subscription.pending_update(false), keys(&[8], &[]));
        assert_eq!(
            subscription.pending_update(false),
            keys(&[8], &[]),
            "the caller was cancelled before the confirmation"
        );
        subscription.confirm_update(1, &[8], &[]);
        subscription.remove_listener(7);
        assert_eq!(
            (subscription.pending_update(false), subscription.pending_update(true)),
            (SubscriptionUpdate::UpToDate, keys(&[], &[7]))
        );
        subscription.confirm_update(1, &[], &[7]);
        subscription.remove_listener(8);
        subscription.add_listener(8);
        assert_eq!(subscription.pending_update(true), keys(&[8], &[]), "added again before the removal was sent");
        subscription.confirm_update(7, &[8], &[]);
        assert_eq!(subscription.pending_update(true), keys(&[8], &[]), "another source confirmed it");
        assert_eq!(subscription.start(3, 2), [8]);
    }

    #[test]
    fn what_is_missing_ends_the_subscription_and_strangers_do_not() {
        let mut subscription = Subscription::default();
        subscription.start(2, 5);
        assert_eq!(
            (
                subscription.accept_entry(2, 5, 1),
                subscription.accept_entry(3, 5, 2),
                subscription.accept_entry(2, 4, 2)
            ),
            (Some(true), None, None)
        );
        let at = |number| StreamPosition { shard: ShardId(1), epoch: 5, number, through: 9 };
        assert_eq!(
            (subscription.accept_position(2, &at(1)), subscription.accept_position(2, &at(2))),
            (Some(true), Some(false))
        );
        assert!(subscription.source.is_none());
        subscription.start(2, 5);
        assert_eq!((subscription.accept_entry(2, 5, 1), subscription.accept_entry(2, 5, 2)), (Some(true), Some(true)));
        assert_eq!(
            (subscription.accept_position(2, &at(1)), subscription.source.is_some()),
            (Some(true), true),
            "entry 2 has overtaken it"
        );
        assert_eq!(subscription.accept_position(2, &at(u64::MAX)), Some(false), "the source ends");
        subscription.start(2, 6);
        assert_eq!((subscription.accept_entry(2, 6, 2), subscription.accept_entry(2, 6, 1)), (Some(false), None));
        subscription.start(2, 7);
        subscription.drop_silent_source(Duration::from_secs(60), |node| node == 2);
        assert!(subscription.source.is_some());
        subscription.drop_silent_source(Duration::from_secs(60), |_| false);
        assert_eq!((subscription.source.is_none(), subscription.silent_source), (true, Some(2)));
        subscription.start(3, 8);
        assert_eq!((subscription.accept_entry(3, 8, 1), subscription.silent_source), (Some(true), Some(2)));
        subscription.start(2, 9);
        assert_eq!(
            (subscription.accept_entry(2, 9, 1), subscription.silent_source),
            (Some(true), None),
            "it sends again"
        );
    }
}
