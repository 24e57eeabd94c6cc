//! Distributes applied events to the server and to other nodes without a replica (ADR 101).
//!
//! The events of each shard come from exactly one source: the local replica, or a stream from another node's replica.
//! The source can change at any entry, and no event is lost or repeated.

pub(crate) mod keys;
mod listeners;
mod recent;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytestring::ByteString;
use chat::event::{Committed, SequencedEvent};
use chat::ids::{NodeId, ShardId};
use parking_lot::Mutex;

use self::listeners::Subscribers;
use self::recent::RecentEvents;
use crate::callbacks::{AppliedEvents, ApplyListener};
use crate::peer::message::{StreamMessage, StreamPosition, StreamedEntry};
use crate::peer::pool::PeerPool;

/// The result of a subscription request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subscribed {
    /// The subscriber receives all events after this entry.
    From(u64),
    /// The events between the requested entry and this one are no longer kept.
    Missed(u64),
    /// This node does not accept the subscription.
    Refused,
}

/// The event stream of one shard.
#[derive(Default)]
struct ShardStream {
    /// The last entry that the listener was notified of.
    notified_index: u64,
    recent_events: RecentEvents,
    subscribers: Subscribers,
}

struct StreamedShard {
    /// True while reads and events of the shard use the local replica.
    reads_locally: AtomicBool,
    stream: Mutex<ShardStream>,
}

pub(crate) struct EventStreams {
    listener: Arc<dyn ApplyListener>,
    peers: Arc<PeerPool>,
    /// Indexed by shard id.
    shards: Vec<StreamedShard>,
    /// True if some nodes hold only some of the shards. Otherwise no node subscribes, and no events are kept.
    needed: AtomicBool,
}

impl EventStreams {
    /// Creates the streams. `is_held` tells whether this node holds a shard from the start.
    pub(crate) fn new(
        listener: Arc<dyn ApplyListener>,
        peers: Arc<PeerPool>,
        shards: u16,
        is_held: impl Fn(ShardId) -> bool,
    ) -> Self {
        let shard =
            |shard| StreamedShard { reads_locally: AtomicBool::new(is_held(ShardId(shard))), stream: Mutex::default() };
        Self { listener, peers, shards: (0..=shards).map(shard).collect(), needed: AtomicBool::new(false) }
    }

    fn shard(&self, shard: ShardId) -> Option<&StreamedShard> {
        self.shards.get(usize::from(shard.0))
    }

    /// Returns whether reads and events of the shard use the local replica.
    pub(crate) fn reads_locally(&self, shard: ShardId) -> bool {
        self.shard(shard).is_some_and(|streamed| streamed.reads_locally.load(Ordering::Acquire))
    }

    pub(crate) fn set_needed(&self, needed: bool) {
        self.needed.store(needed, Ordering::Release);
    }

    pub(crate) fn is_needed(&self) -> bool {
        self.needed.load(Ordering::Acquire)
    }

    /// The shard has lost entries of which the listener may have been notified.
    pub(crate) fn forget_position(&self, shard: ShardId) {
        if let Some(streamed) = self.shard(shard) {
            streamed.stream.lock().notified_index = 0;
            self.listener.jumped(shard, 0);
        }
    }

    /// The last entry that the listener was notified of.
    pub(crate) fn notified_index(&self, shard: ShardId) -> u64 {
        self.shard(shard).map_or(0, |streamed| streamed.stream.lock().notified_index)
    }

    /// The replica starts with this entry applied and has no earlier events. It may be behind a replica that this node
    /// had before.
    pub(crate) fn replica_started(&self, shard: ShardId, applied: u64) {
        if let Some(streamed) = self.shard(shard) {
            streamed.stream.lock().recent_events = RecentEvents::starting_after(applied);
        }
    }

    /// From now on, events come from other nodes' replicas.
    pub(crate) fn switch_to_remote(&self, shard: ShardId) {
        let Some(streamed) = self.shard(shard) else { return };
        let _stream = streamed.stream.lock();
        streamed.reads_locally.store(false, Ordering::Release);
    }

    /// From now on, events come from the local replica, which has applied entry `applied`. Returns `false` if it is
    /// behind the events received so far, or if there are listeners and the replica no longer keeps the events in
    /// between.
    pub(crate) fn switch_to_local(&self, shard: ShardId, applied: u64, has_listeners: bool) -> bool {
        let Some(streamed) = self.shard(shard) else { return false };
        let mut stream = streamed.stream.lock();
        let ShardStream { notified_index: through, recent_events: recent, .. } = &mut *stream;
        if applied < *through {
            return false;
        }
        if has_listeners {
            let Some(missed) = recent.after(*through) else { return false };
            for (index, events) in missed {
                *through = *index;
                self.listener.applied(shard, *index, events.clone().into());
            }
        }
        *through = applied.max(*through);
        if !streamed.reads_locally.load(Ordering::Acquire) {
            self.listener.switched_to_local(shard);
        }
        streamed.reads_locally.store(true, Ordering::Release);
        true
    }

    /// Receives an entry from another node's replica.
    pub(crate) fn on_remote_entry(&self, shard: ShardId, index: u64, events: AppliedEvents) {
        let Some(streamed) = self.shard(shard) else { return };
        let mut stream = streamed.stream.lock();
        if !streamed.reads_locally.load(Ordering::Acquire) && index > stream.notified_index {
            stream.notified_index = index;
            self.listener.applied(shard, index, events);
        }
    }

    /// Another node has streamed everything up to entry `through`.
    pub(crate) fn on_remote_progress(&self, shard: ShardId, through: u64) {
        if let Some(streamed) = self.shard(shard) {
            let mut stream = streamed.stream.lock();
            if !streamed.reads_locally.load(Ordering::Acquire) {
                stream.notified_index = stream.notified_index.max(through);
            }
        }
    }

    /// Events up to entry `through` were missed, and no other node keeps them any more.
    pub(crate) fn on_remote_gap(&self, shard: ShardId, through: u64) {
        let Some(streamed) = self.shard(shard) else { return };
        let mut stream = streamed.stream.lock();
        if !streamed.reads_locally.load(Ordering::Acquire) {
            stream.notified_index = stream.notified_index.max(through);
            self.listener.jumped(shard, through);
        }
    }
}

/// Subscriptions of other nodes.
impl EventStreams {
    /// Subscribes the node to the events of `keys` that follow entry `after`. The local replica has applied entry
    /// `applied`.
    pub(crate) fn subscribe(
        &self,
        shard: ShardId,
        (node, epoch): (NodeId, u64),
        after: Option<u64>,
        keys: &[u64],
        applied: impl FnOnce() -> u64,
    ) -> Subscribed {
        let Some(streamed) = self.shard(shard).filter(|_| self.is_needed()) else { return Subscribed::Refused };
        let mut stream = streamed.stream.lock();
        let ShardStream { recent_events: recent, subscribers: listening, .. } = &mut *stream;
        // Subscribers have received every entry that counts as applied, and the newest one a moment earlier.
        let applied = applied().max(recent.newest_index());
        if after.is_some_and(|after| recent.after(after).is_none()) {
            return Subscribed::Missed(applied);
        }
        if !listening.add(node, epoch, keys) {
            return Subscribed::Refused;
        }
        let missed: Vec<_> = after.and_then(|after| recent.after(after)).into_iter().flatten().cloned().collect();
        for (index, events) in missed {
            let outgoing =
                listening.prepare_entry(shard, index, &events, Some(node), |event| self.listener.frame(event));
            self.send_entries(listening, outgoing.nodes);
        }
        Subscribed::From(after.unwrap_or(applied))
    }

    /// Changes a subscription. Returns `false` if there is none.
    pub(crate) fn update_subscription(
        &self,
        shard: ShardId,
        node: NodeId,
        epoch: u64,
        added: &[u64],
        removed: &[u64],
    ) -> bool {
        self.shard(shard).is_some_and(|streamed| streamed.stream.lock().subscribers.update(node, epoch, added, removed))
    }

    /// Ends the subscription with that epoch.
    pub(crate) fn unsubscribe(&self, shard: ShardId, node: NodeId, epoch: u64) {
        if let Some(streamed) = self.shard(shard) {
            let mut stream = streamed.stream.lock();
            if stream.subscribers.update(node, epoch, &[], &[]) {
                stream.subscribers.remove(node);
            }
        }
    }

    /// The entry of each conversation's last event after entry `after`, by key. `None` if they are not all kept.
    pub(crate) fn last_events(&self, shard: ShardId, after: u64) -> Option<HashMap<u64, u64>> {
        let stream = self.shard(shard)?.stream.lock();
        let mut last = HashMap::new();
        for (index, events) in stream.recent_events.after(after)? {
            for event in events.iter().filter(|event| matches!(event, Committed::Sequenced(_))) {
                keys::for_each_key(event, |key| _ = last.insert(key, *index));
            }
        }
        Some(last)
    }

    /// The nodes that have subscribed to a key.
    pub(crate) fn subscribers_of(&self, shard: ShardId, key: u64) -> Vec<NodeId> {
        self.shard(shard).map_or_else(Vec::new, |streamed| streamed.stream.lock().subscribers.of_key(key).collect())
    }

    /// The position of each subscriber. The local replica has applied entry `applied`.
    pub(crate) fn positions(&self, shard: ShardId, applied: u64) -> Vec<(NodeId, StreamPosition)> {
        self.shard(shard)
            .map_or_else(Vec::new, |streamed| streamed.stream.lock().subscribers.positions(shard, applied).collect())
    }

    /// Ends all subscriptions. The subscribers continue at other nodes.
    pub(crate) fn end_subscriptions(&self, shard: ShardId) {
        if let Some(streamed) = self.shard(shard) {
            let mut stream = streamed.stream.lock();
            let nodes: Vec<_> = stream.subscribers.positions(shard, 0).collect();
            stream.subscribers.clear();
            stream.recent_events = RecentEvents::starting_after(stream.recent_events.newest_index());
            for (node, position) in nodes {
                // No entry has this number, so the subscriber notices that something is missing.
                let over = StreamPosition { number: u64::MAX, ..position };
                let _ = self
                    .peers
                    .get(node)
                    .map(|connection| connection.send_stream_message(StreamMessage::Positions(vec![over])));
            }
        }
    }

    /// Removes subscribers that accept no entry. They subscribe again once they notice.
    fn send_entries(&self, listening: &mut Subscribers, entries: Vec<(NodeId, StreamedEntry)>) {
        for (node, entry) in entries {
            let sent =
                self.peers.get(node).map(|connection| connection.send_stream_message(StreamMessage::Entry(entry)));
            if !matches!(sent, Some(Ok(()))) {
                listening.remove(node);
            }
        }
    }
}

/// Events of the local replicas.
impl ApplyListener for EventStreams {
    fn applied(&self, shard: ShardId, index: u64, mut events: AppliedEvents) {
        let Some(streamed) = self.shard(shard) else { return };
        let mut stream = streamed.stream.lock();
        let ShardStream { notified_index: through, recent_events: recent, subscribers: listening } = &mut *stream;
        if self.is_needed() {
            let outgoing =
                listening.prepare_entry(shard, index, &events.events, None, |event| self.listener.frame(event));
            self.send_entries(listening, outgoing.nodes);
            recent.add(index, events.events.clone());
            events.frames = outgoing.frames.into();
        } else {
            *recent = RecentEvents::starting_after(index);
        }
        if streamed.reads_locally.load(Ordering::Acquire) {
            *through = index.max(*through);
            self.listener.applied(shard, index, events);
        }
    }

    fn frame(&self, event: &SequencedEvent) -> Option<ByteString> {
        self.listener.frame(event)
    }

    fn jumped(&self, shard: ShardId, index: u64) {
        let Some(streamed) = self.shard(shard) else { return };
        self.end_subscriptions(shard);
        let mut stream = streamed.stream.lock();
        stream.recent_events = RecentEvents::starting_after(index);
        if streamed.reads_locally.load(Ordering::Acquire) {
            stream.notified_index = index.max(stream.notified_index);
            self.listener.jumped(shard, index);
        }
    }

    fn leadership(&self, shard: ShardId, leading: bool) {
        self.listener.leadership(shard, leading);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARD: ShardId = ShardId(1);

    /// The entries that the listener was notified of.
    #[derive(Default)]
    struct NotifiedEntries(Mutex<Vec<u64>>);

    impl ApplyListener for NotifiedEntries {
        fn applied(&self, _: ShardId, index: u64, _: AppliedEvents) {
            self.0.lock().push(index);
        }
        fn jumped(&self, _: ShardId, _: u64) {}
        fn leadership(&self, _: ShardId, _: bool) {}
    }

    fn events() -> AppliedEvents {
        Vec::new().into()
    }

    #[test]
    fn a_shard_that_left_and_comes_back_is_taken_up_from_its_first_entry_on() {
        let notified = Arc::new(NotifiedEntries::default());
        let streams = EventStreams::new(notified.clone(), Arc::new(PeerPool::empty()), 1, |_| true);
        streams.set_needed(true);
        streams.applied(SHARD, 5, events());
        streams.switch_to_remote(SHARD);
        streams.on_remote_entry(SHARD, 7, events());
        streams.end_subscriptions(SHARD);
        // The new replica is filled from the log.
        streams.replica_started(SHARD, 0);
        for index in [1, 5] {
            streams.applied(SHARD, index, events());
        }
        assert!(!streams.switch_to_local(SHARD, 6, true), "entry 7 came from another node");
        for index in [7, 8] {
            streams.applied(SHARD, index, events());
        }
        assert!(streams.switch_to_local(SHARD, 8, true));
        assert_eq!(*notified.0.lock(), [5, 7, 8]);
    }

    #[test]
    fn a_new_listener_hears_of_what_follows_the_last_entry_that_others_were_told() {
        let streams = EventStreams::new(Arc::new(NotifiedEntries::default()), Arc::new(PeerPool::empty()), 1, |_| true);
        streams.set_needed(true);
        streams.applied(SHARD, 5, events());
        // Entry 5 is streamed a moment before it counts as applied.
        assert_eq!(streams.subscribe(SHARD, (2, 1), None, &[], || 4), Subscribed::From(5));
        assert_eq!(streams.subscribe(SHARD, (2, 2), None, &[], || 6), Subscribed::From(6));
    }
}
