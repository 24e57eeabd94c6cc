//! Finds the nodes that listen for a key through the shard's replicas, which know their subscribers (ADR 169). So a
//! message that is not stored costs the same in a cluster of any size.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use tokio::time::Instant;

use crate::context::ClusterInner;
use crate::context::relays::ShardRelay;
use crate::peer::message::{RelayedMessage, StreamMessage};

impl ClusterInner {
    /// Sends a message of this node on its way.
    pub(crate) fn relay(&self, shard: ShardId, key: u64, message: Bytes) {
        let Some(mut relay) = self.relays.lock(shard) else { return };
        let origin = self.node;
        let number = (self.relays.began_ms, relay.next_number(origin));
        let relayed = RelayedMessage { shard, key, origin, number, told: Vec::new(), message };
        relay.note(&relayed);
        self.pass_on(&mut relay, relayed);
    }

    pub(super) fn receive_relayed(&self, relayed: RelayedMessage) {
        if relayed.origin != self.node
            && let Some(mut relay) = self.relays.lock(relayed.shard)
            && relay.is_new(&relayed)
        {
            relay.note(&relayed);
            self.peer_service.on_message(relayed.origin, relayed.message.clone());
            self.pass_on(&mut relay, relayed);
        }
    }

    /// While a shard moves, only its replicas know all of each other.
    fn pass_on(&self, relay: &mut ShardRelay, mut relayed: RelayedMessage) {
        let mut nodes = self.members_of(relayed.shard);
        nodes.retain(|node| !relayed.told.contains(node));
        relayed.told.extend(&nodes);
        nodes.extend(self.event_streams.subscribers_of(relayed.shard, relayed.key));
        nodes.into_iter().for_each(|node| self.send_relayed(node, &relayed));
        if let Some(replica) = self.replica(relayed.shard).filter(|_| self.event_streams.is_needed()) {
            relay.keep(relayed, replica.applied_index(), Instant::now());
        }
    }

    /// Gives a subscriber what it may have missed while it had no source. Skips messages from before a later event, which
    /// may have added a member.
    pub(super) fn repeat_relayed(&self, relay: &ShardRelay, node: NodeId, keys: &[u64]) {
        let Some((oldest, RelayedMessage { shard, .. })) = relay.recent().next() else { return };
        let Some(last_events) = self.event_streams.last_events(*shard, oldest) else { return };
        let keys: HashSet<&u64> = keys.iter().collect();
        for (applied, relayed) in relay.recent() {
            if keys.contains(&relayed.key) && last_events.get(&relayed.key).is_none_or(|last| *last <= applied) {
                self.send_relayed(node, relayed);
            }
        }
    }

    fn send_relayed(&self, node: NodeId, relayed: &RelayedMessage) {
        // There is no connection to this node itself.
        if let Some(connection) = self.peer_connection(node).filter(|_| node != relayed.origin) {
            // The message would be useless later.
            let _ = connection.send_stream_message(StreamMessage::Relayed(relayed.clone()));
        }
    }

    /// The nodes that may listen for a key, as far as this one knows. Each replica among them knows further ones.
    pub(crate) fn possible_listeners(&self, shard: ShardId, key: u64) -> BTreeSet<NodeId> {
        self.members_of(shard).into_iter().chain(self.event_streams.subscribers_of(shard, key)).collect()
    }
}
