//! Interfaces that the server implements and that this crate calls.

use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use chat::event::{Committed, SequencedEvent};
use chat::ids::{NodeId, ShardId};

/// The events of an applied entry.
#[derive(Debug, Clone)]
pub struct AppliedEvents {
    pub events: Arc<[Committed]>,
    /// The client frame of each event ([`ApplyListener::frame`]), if it was written for nodes without a replica. Events
    /// from another node then have no body. Empty if no frame was written.
    pub frames: Arc<[Option<ByteString>]>,
}

impl<T: Into<Arc<[Committed]>>> From<T> for AppliedEvents {
    fn from(events: T) -> Self {
        Self { events: events.into(), frames: Arc::default() }
    }
}

/// Receives the events of all shards. Called in the order of each shard's log, from the cluster's runtime. Must not
/// block.
pub trait ApplyListener: Send + Sync + 'static {
    /// An entry was applied, here or by another node's replica.
    fn applied(&self, shard: ShardId, log_index: u64, events: AppliedEvents);
    /// Writes the frame that clients receive for an event, once for all nodes without a replica. With `None` each of
    /// them writes its own.
    fn frame(&self, _event: &SequencedEvent) -> Option<ByteString> {
        None
    }
    /// The state jumped to `log_index`. Events up to there are not passed on one by one.
    fn jumped(&self, shard: ShardId, log_index: u64);
    /// The shard is read from the local replica from now on. Until now, only the events that this node had subscribed to
    /// were passed on.
    fn switched_to_local(&self, _shard: ShardId) {}
    /// This node has gained or lost the leadership of the shard.
    fn leadership(&self, shard: ShardId, leading: bool);
}

/// Receives the peer messages of other nodes. Called from the cluster's runtime. Must not block.
pub trait PeerService: Send + Sync + 'static {
    /// A message from another node. The messages of one node arrive in the order of sending.
    fn on_message(&self, from: NodeId, message: Bytes);
    /// The connection to `peer` is lost. Messages without a response may or may not have arrived.
    fn lost(&self, peer: NodeId);
    /// Returns whether a leaving node has no more data that the others need, apart from its shards. The leader of the
    /// metadata shard asks repeatedly, before it removes the node.
    fn may_forget(&self, _node: NodeId) -> bool {
        true
    }
}
