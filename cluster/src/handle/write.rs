//! Commands of the server on their way into a shard's log.

use chat::command::Command;
use chat::ids::ShardId;

use super::cluster::Cluster;
use crate::proposal::{Fence, ProposeError, ProposeReply, Proposed};

impl Cluster {
    /// Proposes on this node, which must lead the shard.
    pub async fn propose(&self, shard: ShardId, command: Command) -> Result<Proposed, ProposeError> {
        self.inner.propose(shard, command).await
    }

    /// Proposes a command from any node. It is sent to the leader, and repeated as long as it was certainly not
    /// executed, or a repetition changes nothing, until [`chat::limits::REQUEST_TIMEOUT_MS`] have passed.
    pub async fn submit(&self, shard: ShardId, command: Command) -> Result<Proposed, ProposeError> {
        self.inner.submit(shard, command).await
    }

    /// Returns the current fence. Of several commands with the same fence, none is executed without those before it.
    pub fn fence(&self, shard: ShardId) -> Option<Fence> {
        self.inner.replica(shard).map(|replica| replica.proposer.fence())
    }

    /// Proposes on this node, which must lead the shard. Unless the command is refused at once, `reply` is called once
    /// with the result, from the cluster's runtime. It must not block.
    pub fn propose_then(
        &self,
        shard: ShardId,
        fence: Fence,
        command: Command,
        reply: ProposeReply,
    ) -> Result<(), ProposeError> {
        let replica = self.inner.led_replica(shard)?;
        self.inner.check_space(&replica, &command)?;
        replica.proposer.propose_then(Some(fence), command, reply)
    }

    /// Returns the milliseconds after which a new message for the shard may be sent again, or `None` if it is accepted
    /// now. Call it on the leader, before any work on the message.
    pub fn refuses(&self, shard: ShardId) -> Option<u64> {
        self.inner.replica(shard).and_then(|replica| replica.proposer.gate.refuse())
    }

    /// Returns whether a shard on this node is overloaded.
    pub fn is_pressed(&self) -> bool {
        self.inner.replicas().iter().any(|replica| replica.proposer.gate.is_shedding())
    }
}
