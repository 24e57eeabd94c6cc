//! openraft's types as this crate uses them, and their translation to the types that are stored and sent.
//!
//! openraft's own types are never stored or sent, because their layout may change with its version.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use chat::codec::{self, CodecError, Kind};
use chat::command::Outcome;
use chat::ids::NodeId;
use openraft::impls::leader_id_adv::LeaderId;
use openraft::{EntryPayload, Membership, StoredMembership};
use serde::{Deserialize, Serialize};
use storage::{LogPayload, LogPosition, LogRecord};

use crate::peer::message::VoteRecord;

/// An encoded `EntryBatch` envelope, which one log entry proposes. The proposer encodes it once.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct EncodedProposal(pub(crate) Bytes);

impl fmt::Debug for EncodedProposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EncodedProposal({} bytes)", self.0.len())
    }
}

impl fmt::Display for EncodedProposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// The result of an applied entry, for the waiting proposer.
#[derive(Debug, Clone, Default)]
pub(crate) struct EntryOutcome {
    pub(crate) outcomes: Arc<[Outcome]>,
}

/// Declares the types with openraft's defaults, except for `others`.
macro_rules! declare_types {
    ($($others:tt)*) => {
        openraft::declare_raft_types!(
            /// The cluster's Raft.
            pub(crate) Types:
                D = EncodedProposal,
                R = EntryOutcome,
                NodeId = NodeId,
                Node = openraft::EmptyNode,
                Term = u64,
                LeaderId = LeaderId<u64, NodeId>,
                $($others)*
        );
    };
}

#[cfg(not(feature = "simulation"))]
declare_types!();
#[cfg(feature = "simulation")]
declare_types!(AsyncRuntime = tokio::runtime::Openraft);

pub(crate) type LogId = openraft::LogId<LeaderId<u64, NodeId>>;
pub(crate) type Vote = openraft::Vote<LeaderId<u64, NodeId>>;
pub(crate) type RaftEntry = openraft::Entry<LeaderId<u64, NodeId>, EntryPayload<EncodedProposal, RaftMembers>>;
pub(crate) type RaftMembers = Membership<NodeId, openraft::EmptyNode>;
pub(crate) type StoredMembers = StoredMembership<LeaderId<u64, NodeId>, RaftMembers>;
pub(crate) type RaftSnapshotMeta = openraft::SnapshotMeta<LeaderId<u64, NodeId>, RaftMembers>;

pub(crate) fn position_of(id: &LogId) -> LogPosition {
    LogPosition { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
}

pub(crate) fn log_id_of(position: LogPosition) -> LogId {
    LogId::new(LeaderId { term: position.term, node_id: position.node }, position.index)
}

impl From<&Vote> for VoteRecord {
    fn from(vote: &Vote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteRecord> for Vote {
    fn from(record: VoteRecord) -> Self {
        Self { leader_id: LeaderId { term: record.term, node_id: record.node }, committed: record.committed }
    }
}

/// A membership as it is stored and sent: the voter sets, two of them during a change, and all members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MembershipRecord {
    position: Option<LogPosition>,
    configs: Vec<BTreeSet<NodeId>>,
    nodes: BTreeSet<NodeId>,
}

impl MembershipRecord {
    pub(crate) fn new(position: Option<LogPosition>, members: &RaftMembers) -> Self {
        Self {
            position,
            configs: members.get_joint_config().clone(),
            nodes: members.nodes().map(|(id, _)| *id).collect(),
        }
    }

    fn members(&self) -> RaftMembers {
        RaftMembers::new_with_defaults(self.configs.clone(), self.nodes.clone())
    }

    pub(crate) fn encode(&self) -> Result<Bytes, CodecError> {
        codec::encode(Kind::Membership, self)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(Kind::Membership, bytes)
    }
}

pub(crate) fn stored_members_to_bytes(stored: &StoredMembers) -> Result<Bytes, CodecError> {
    MembershipRecord::new(stored.log_id().as_ref().map(position_of), stored.membership()).encode()
}

/// The empty bytes of a new replica stand for no membership.
pub(crate) fn stored_members_from_bytes(bytes: &[u8]) -> Result<StoredMembers, CodecError> {
    if bytes.is_empty() {
        return Ok(StoredMembers::default());
    }
    let record = MembershipRecord::decode(bytes)?;
    Ok(StoredMembers::new(record.position.map(log_id_of), record.members()))
}

pub(crate) fn record_of(entry: RaftEntry) -> Result<LogRecord, CodecError> {
    let position = position_of(&entry.log_id);
    let payload = match entry.payload {
        EntryPayload::Blank => LogPayload::Blank,
        EntryPayload::Normal(EncodedProposal(bytes)) => LogPayload::Batch(bytes),
        EntryPayload::Membership(members) => LogPayload::Membership(MembershipRecord::new(None, &members).encode()?),
    };
    Ok(LogRecord { position, payload })
}

pub(crate) fn entry_of(record: &LogRecord) -> Result<RaftEntry, CodecError> {
    let payload = match &record.payload {
        LogPayload::Blank => EntryPayload::Blank,
        LogPayload::Batch(bytes) => EntryPayload::Normal(EncodedProposal(bytes.clone())),
        LogPayload::Membership(bytes) => EntryPayload::Membership(MembershipRecord::decode(bytes)?.members()),
    };
    Ok(RaftEntry { log_id: log_id_of(record.position), payload })
}

/// Converts storage and codec errors for openraft.
pub(crate) fn io_error(error: impl std::error::Error + Send + Sync + 'static) -> std::io::Error {
    std::io::Error::other(error)
}
