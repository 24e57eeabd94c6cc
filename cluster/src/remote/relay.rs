//! Finds the nodes that listen for a key through the shard's replicas, which know their subscribers (ADR 169). So a
//! message that is not stored costs the same in a cluster of any size.

use std::collections::BTreeSet;

use chat::ids::{NodeId, ShardId};

use crate::context::ClusterInner;
use crate::peer::message::{RelayHop, RelayedMessage, StreamMessage};

impl ClusterInner {
    /// Sends a message of this node on its way.
    pub(crate) fn relay(&self, relayed: &RelayedMessage) {
        let first = match self.readable_replica(relayed.shard) {
            Some(_) => Some(self.node),
            None => self.reachable_holders(relayed.shard).first().copied(),
        };
        self.pass_on(first, RelayHop::FirstReplica, relayed);
    }

    pub(super) fn receive_relayed(&self, from: NodeId, hop: RelayHop, relayed: &RelayedMessage) {
        let RelayedMessage { shard, key, origin, .. } = *relayed;
        // A node may be a replica and a subscriber at once, or have left a subscription that its source still serves. It
        // takes a message only from where it takes the shard's events.
        let is_from_source = match hop {
            RelayHop::FirstReplica => return self.pass_on(self.members_of(shard), RelayHop::Replica, relayed),
            RelayHop::Replica => {
                let subscribers = self.event_streams.subscribers_of(shard, key);
                self.pass_on(subscribers.into_iter().filter(|node| *node != origin), RelayHop::Subscriber, relayed);
                self.event_streams.reads_locally(shard)
            }
            RelayHop::Subscriber => self.subscriptions.source(shard) == Some(from),
        };
        if is_from_source && origin != self.node {
            self.peer_service.on_message(origin, relayed.message.clone());
        }
    }

    fn pass_on(&self, nodes: impl IntoIterator<Item = NodeId>, hop: RelayHop, relayed: &RelayedMessage) {
        for node in nodes {
            if node == self.node {
                self.receive_relayed(node, hop, relayed);
            } else if let Some(connection) = self.peer_connection(node) {
                // The message would be useless later.
                let _ = connection.send_stream_message(StreamMessage::Relayed(hop, relayed.clone()));
            }
        }
    }

    /// The nodes that may listen for a key, as far as this one knows. Each replica among them knows further ones.
    pub(crate) fn possible_listeners(&self, shard: ShardId, key: u64) -> BTreeSet<NodeId> {
        self.members_of(shard).into_iter().chain(self.event_streams.subscribers_of(shard, key)).collect()
    }
}
