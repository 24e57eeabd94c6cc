//! The result of a proposed command.

use chat::command::Outcome;
use chat::ids::NodeId;

/// The outcome of a command, and the log index at which it was decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposed {
    pub outcome: Outcome,
    pub index: u64,
}

/// The reason why a command has no outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    #[error("this node does not lead the shard")]
    NotLeader { leader: Option<NodeId> },
    #[error("too many commands are queued for the shard")]
    Overloaded,
    /// The disks of the nodes that could store it are full. The command was not executed.
    #[error("the service cannot store anything now, because its disks are full")]
    NoSpace,
    /// No leader or no majority within the deadline. The command was not executed.
    #[error("the shard has no leader, or the leader does not answer")]
    Unavailable,
    /// The command may or may not have been executed.
    #[error("the outcome is unknown")]
    Unknown,
    /// The command was not executed, because the cluster is closed, or because the command needs a later feature level.
    #[error("feature level {level} is not switched on: run `campanile cluster upgrade`")]
    NotSwitchedOn { level: u16 },
    /// The replica has stopped for good.
    #[error("the replica has failed")]
    Storage,
}

/// A period in which the shard's proposer on this node has refused no entry. A command that names an expired fence
/// fails with [`ProposeError::Unavailable`], because an earlier command may be missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fence(pub u64);

/// Called once with the result of a command. Must not block.
pub type ProposeReply = Box<dyn FnOnce(Result<Proposed, ProposeError>) + Send>;
