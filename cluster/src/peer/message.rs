//! The messages between nodes. They are sent in bundles: one frame and one TLS record with many messages of many
//! shards.

use std::collections::BTreeSet;

use bytes::Bytes;
use chat::command::{Command, Outcome};
use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};
use storage::{AppliedPosition, Change, HistoryPage, KeyRange, LogPosition, LogRecord, SnapshotChunk, StateDigest};

use super::report::IntroducedReport;
use super::streamed::StreamedEvents;
use crate::load::ShardLoads;
use crate::survey::{ContinuedShard, NodeSurvey};

/// A vote as it is stored and sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteRecord {
    pub(crate) term: u64,
    pub(crate) node: NodeId,
    pub(crate) committed: bool,
}

/// The id of requests without a response.
pub(crate) const UNANSWERED: u64 = 0;

/// All messages that were waiting when the connection could send more.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct MessageBundle {
    pub(crate) messages: Vec<ConnectionMessage>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum ConnectionMessage {
    Request {
        id: u64,
        request: PeerRequest,
    },
    Response {
        id: u64,
        response: Response,
    },
    /// A peer message for the server: [`crate::callbacks::PeerService`]. There is no response.
    PeerMessage(Bytes),
    /// The sender leads these shards in these terms, and they are quiet. There is no response.
    Quiet(Vec<(ShardId, u64)>),
    /// Concerns a shard of which the receiver has no replica, or is about to have none. There is no response.
    Stream(StreamMessage),
    /// The response to a request that reads a shard ([`PeerRequest::reads`]). A replica that has applied entry
    /// `applied` shows everything that the response shows.
    PositionedResponse {
        id: u64,
        applied: u64,
        response: Response,
    },
    /// A part of an encoded request ([`super::window`]).
    Part {
        bytes: Bytes,
        is_last: bool,
    },
    /// The receiver returns it at once.
    Mark,
}

impl ConnectionMessage {
    pub(crate) fn respond(id: u64, response: Response, applied: Option<u64>) -> Self {
        match applied {
            Some(applied) => Self::PositionedResponse { id, applied, response },
            None => Self::Response { id, response },
        }
    }
}

/// Messages about shards that the receiver reads from other nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum StreamMessage {
    Entry(StreamedEntry),
    Positions(Vec<StreamPosition>),
    /// Never sent. It keeps the numbers of the next variants.
    Retired,
    /// The sender leads these shards and no others.
    Led(Vec<LedShard>),
    Relayed(RelayedMessage),
}

/// A peer message for the nodes that listen for a key in a shard.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct RelayedMessage {
    pub(crate) shard: ShardId,
    pub(crate) key: u64,
    pub(crate) origin: NodeId,
    /// The time at which the origin's process began, and a number that grows with each of its messages in the shard.
    pub(crate) number: (u64, u64),
    /// The replicas to which it was sent already.
    pub(crate) told: Vec<NodeId>,
    pub(crate) message: Bytes,
}

/// A shard whose leader is answered by a majority.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LedShard {
    pub(crate) shard: ShardId,
    pub(crate) term: u64,
    pub(crate) takes_writes: bool,
}

/// Those events of a log entry to which the receiver has subscribed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StreamedEntry {
    pub(crate) shard: ShardId,
    /// The epoch of the subscription.
    pub(crate) epoch: u64,
    /// Counts the entries of the subscription, without gaps.
    pub(crate) number: u64,
    pub(crate) index: u64,
    pub(crate) events: StreamedEvents,
}

/// The position of a subscription. Nothing is missing if `number` is that of the last entry received.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct StreamPosition {
    pub(crate) shard: ShardId,
    pub(crate) epoch: u64,
    pub(crate) number: u64,
    /// Everything up to this entry was sent.
    pub(crate) through: u64,
}

/// A read of a shard that other nodes hold.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ShardRead {
    Get {
        key: Bytes,
    },
    /// Returns as many pairs as fit, up to `limit`.
    Scan {
        prefix: Bytes,
        after: Option<Bytes>,
        limit: u64,
    },
    /// Returns the payloads of log entries.
    Entries {
        indexes: Vec<u64>,
    },
}

/// The result of one [`ShardRead`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ReadAnswer {
    Value(Option<Bytes>),
    /// `more` is set if there are further pairs within the limit.
    Pairs {
        pairs: Vec<(Bytes, Bytes)>,
        more: bool,
    },
    /// In the order of the indexes, as many as fit. `None` stands for an entry that is missing or has no commands.
    Entries(Vec<Option<Bytes>>),
}

impl ShardRead {
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Get { key } => key.len(),
            Self::Scan { prefix, after, .. } => prefix.len() + after.as_ref().map_or(0, Bytes::len),
            Self::Entries { indexes } => 8 * indexes.len(),
        }
    }
}

impl ReadAnswer {
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Value(value) => value.as_ref().map_or(0, Bytes::len),
            Self::Pairs { pairs, .. } => pairs.iter().map(|(key, value)| key.len() + value.len()).sum(),
            Self::Entries(entries) => entries.iter().flatten().map(Bytes::len).sum(),
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum PeerRequest {
    Append {
        shard: ShardId,
        append: Append,
    },
    Vote {
        shard: ShardId,
        vote: VoteRecord,
        last: Option<LogPosition>,
        transfer: bool,
        pre: bool,
    },
    Transfer {
        shard: ShardId,
        from: VoteRecord,
        to: NodeId,
        last: Option<LogPosition>,
    },
    /// One chunk of a snapshot. The last request has no chunk and starts the installation.
    Snapshot {
        shard: ShardId,
        vote: VoteRecord,
        applied: AppliedPosition,
        id: String,
        number: u64,
        chunk: Option<SnapshotChunk>,
    },
    /// Returns the index that a linearizable read must wait for.
    ReadIndex {
        shard: ShardId,
    },
    Submit {
        shard: ShardId,
        command: Command,
    },
    /// Returns the members that the receiver is connected to.
    Reach,
    /// Returns the digest of the replica's state after entry `index`. That entry requests the digest.
    Digest {
        shard: ShardId,
        index: u64,
    },
    /// The digest that most replicas have after entry `index`.
    MajorityDigest {
        shard: ShardId,
        index: u64,
        digest: [u8; 32],
    },
    /// The sender leads no shard from now on, or may lead again.
    Leaving {
        leaving: bool,
    },
    /// Sent to a shard's leader with the shard's target membership. The leader takes one step towards it.
    Settle {
        shard: ShardId,
        voters: Vec<NodeId>,
        members: BTreeSet<NodeId>,
    },
    /// Returns the log record at `index`, because the sender's own is damaged.
    LogRecord {
        shard: ShardId,
        index: u64,
    },
    /// Requests a copy of the state as it is after the next comparison.
    RequestStateCopy {
        shard: ShardId,
    },
    /// Returns part `number` of that copy.
    StatePart {
        shard: ShardId,
        number: u64,
    },
    /// Returns the last entry that the replica has applied. A sender of a copy leaves out log records up to there.
    Holds {
        shard: ShardId,
    },
    /// Returns the time of the receiver's clock.
    Clock,
    /// Subscribes to the events of these keys ([`crate::stream`]) that follow entry `after`.
    Subscribe {
        shard: ShardId,
        epoch: u64,
        after: Option<u64>,
        keys: Vec<u64>,
    },
    /// Adds keys to a subscription and removes others.
    Listen {
        shard: ShardId,
        epoch: u64,
        keys: Vec<u64>,
        gone: Vec<u64>,
    },
    /// Ends a subscription.
    Unsubscribe {
        shard: ShardId,
        epoch: u64,
    },
    /// Reads a replica that has applied entry `at_least`.
    Read {
        shard: ShardId,
        at_least: u64,
        reads: Vec<ShardRead>,
    },
    /// The receiver is about to lose its replica, and must first subscribe to another one.
    Leave {
        shard: ShardId,
    },
    /// Sent to a shard's leader, which returns whether the sender is a member of the shard.
    IsMember {
        shard: ShardId,
    },
    /// Returns the load that the receiver's replicas cause.
    Loads,
    /// Begins or ends a short pause of the receiver's proposers.
    Pause {
        paused: bool,
    },
    /// Reads history from a replica that has applied entry `at_least`.
    History {
        shard: ShardId,
        at_least: u64,
        range: KeyRange,
    },
    /// Returns the changes of the state behind an entry.
    Changes {
        shard: ShardId,
        since: u64,
    },
    /// Returns the receiver's report.
    Report(Box<IntroducedReport>),
    /// Several chunks of a snapshot, of which the first has `number`.
    SnapshotChunks {
        shard: ShardId,
        vote: VoteRecord,
        id: String,
        number: u64,
        chunks: Vec<SnapshotChunk>,
    },
    /// Returns the times of a page of applied entries.
    EntryTimes {
        shard: ShardId,
        from: u64,
    },
    /// Returns the leader of the metadata shard, once a majority has confirmed it.
    ConfirmLeader,
    /// Sent to a shard's leader, which passes a read barrier, and then answers `reads` and all reads that `question`
    /// leads to.
    ReadAhead {
        shard: ShardId,
        reads: Vec<ShardRead>,
        question: Option<Bytes>,
    },
    /// Returns what the receiver has of each shard.
    Survey,
    /// An operator has accepted a loss in these shards.
    AcceptLoss(Vec<ContinuedShard>),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Append {
    pub(crate) vote: VoteRecord,
    pub(crate) previous: Option<LogPosition>,
    pub(crate) records: Vec<LogRecord>,
    pub(crate) committed: Option<LogPosition>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Response {
    Append(AppendOutcome),
    Vote {
        vote: VoteRecord,
        granted: bool,
        last: Option<LogPosition>,
    },
    Transfer(bool),
    Snapshot {
        vote: VoteRecord,
    },
    SnapshotChunk,
    ReadIndex(u64),
    Submitted {
        outcome: Outcome,
        index: u64,
    },
    Failed(PeerFailure),
    /// The request was carried out. It has no other result.
    Done,
    Digest {
        digest: [u8; 32],
        records: u64,
    },
    Reach(BTreeSet<NodeId>),
    /// `settled` is set if there is nothing left to do. `behind` has the members that lack entries.
    Settled {
        settled: bool,
        behind: BTreeSet<NodeId>,
    },
    /// The record, the position of the record before it, and the last entry that is known to be committed.
    LogRecord {
        record: Option<LogRecord>,
        before: Option<LogPosition>,
        committed: u64,
    },
    /// A chunk of the state at `applied`, or after the last chunk the digest of all of them.
    StatePart {
        applied: AppliedPosition,
        chunk: Option<SnapshotChunk>,
        digest: Option<StateDigest>,
    },
    Holds(Option<u64>),
    /// Unix milliseconds. `sure` is set if the clock has not jumped recently and agrees with the others.
    Clock {
        unix_ms: u64,
        sure: bool,
    },
    /// Everything up to entry `through` was sent. `missed` is set if the events between the requested entry and that
    /// one are no longer kept.
    Subscribed {
        through: u64,
        missed: bool,
    },
    /// In the order of the reads, as many as fit, and at least one.
    Read(Vec<ReadAnswer>),
    IsMember(bool),
    Loads(ShardLoads),
    History(HistoryPage),
    /// The changes, and the position that they lead to. `None` if they are too old or too many.
    Changes(Option<(Vec<Change>, AppliedPosition)>),
    Report(Box<IntroducedReport>),
    EntryTimes(Vec<Option<u64>>),
    /// `through` is the last entry that the leader has committed.
    Confirmed {
        leader: NodeId,
        term: u64,
        through: u64,
    },
    /// As many as fit.
    ReadAhead(Vec<(ShardRead, ReadAnswer)>),
    Survey(Box<NodeSurvey>),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum AppendOutcome {
    Success,
    Partial(Option<LogPosition>),
    Conflict,
    HigherVote(VoteRecord),
}

/// The reason why a request was not served.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum PeerFailure {
    #[error("not the leader")]
    NotLeader { leader: Option<NodeId> },
    #[error("overloaded")]
    Overloaded,
    #[error("no majority")]
    Unavailable,
    #[error("outcome unknown")]
    Unknown,
    #[error("no such shard here")]
    NoShard,
    #[error("{0}")]
    Fault(String),
    #[error("the node's disk is full")]
    NoRoom,
}

impl PeerRequest {
    /// The shard whose replica serves the request, if it concerns one.
    pub(crate) fn shard(&self) -> Option<ShardId> {
        match self {
            Self::Append { shard, .. }
            | Self::Vote { shard, .. }
            | Self::Transfer { shard, .. }
            | Self::Snapshot { shard, .. }
            | Self::ReadIndex { shard }
            | Self::Digest { shard, .. }
            | Self::MajorityDigest { shard, .. }
            | Self::Settle { shard, .. }
            | Self::LogRecord { shard, .. }
            | Self::RequestStateCopy { shard }
            | Self::StatePart { shard, .. }
            | Self::Holds { shard }
            | Self::Subscribe { shard, .. }
            | Self::Listen { shard, .. }
            | Self::Unsubscribe { shard, .. }
            | Self::Read { shard, .. }
            | Self::Leave { shard }
            | Self::IsMember { shard }
            | Self::History { shard, .. }
            | Self::Changes { shard, .. }
            | Self::SnapshotChunks { shard, .. }
            | Self::EntryTimes { shard, .. }
            | Self::ReadAhead { shard, .. }
            | Self::Submit { shard, .. } => Some(*shard),
            Self::ConfirmLeader => Some(ShardId::META),
            Self::Leaving { .. }
            | Self::Reach
            | Self::Report(_)
            | Self::Clock
            | Self::Loads
            | Self::Pause { .. }
            | Self::Survey
            | Self::AcceptLoss(_) => None,
        }
    }

    /// The shard whose state the response shows, or whose events follow it. Such a response contains the replica's
    /// position. [`Self::ReadIndex`] and [`Self::Submit`] return an index themselves.
    pub(crate) fn reads(&self) -> Option<ShardId> {
        match self {
            Self::Read { shard, .. }
            | Self::ReadAhead { shard, .. }
            | Self::Subscribe { shard, .. }
            | Self::Listen { shard, .. } => Some(*shard),
            _ => None,
        }
    }

    /// Returns whether the request brings entries or a copy of a shard.
    pub(crate) fn has_data(&self) -> bool {
        match self {
            Self::Append { append, .. } => !append.records.is_empty(),
            Self::Snapshot { .. } | Self::SnapshotChunks { .. } => true,
            Self::Vote { .. }
            | Self::Transfer { .. }
            | Self::ReadIndex { .. }
            | Self::Submit { .. }
            | Self::Reach
            | Self::Digest { .. }
            | Self::MajorityDigest { .. }
            | Self::Leaving { .. }
            | Self::Settle { .. }
            | Self::LogRecord { .. }
            | Self::RequestStateCopy { .. }
            | Self::StatePart { .. }
            | Self::Holds { .. }
            | Self::Clock
            | Self::Subscribe { .. }
            | Self::Listen { .. }
            | Self::Unsubscribe { .. }
            | Self::Read { .. }
            | Self::Leave { .. }
            | Self::IsMember { .. }
            | Self::Loads
            | Self::Pause { .. }
            | Self::History { .. }
            | Self::Changes { .. }
            | Self::Report(_)
            | Self::EntryTimes { .. }
            | Self::ReadAhead { .. }
            | Self::Survey
            | Self::AcceptLoss(_)
            | Self::ConfirmLeader => false,
        }
    }

    /// The approximate size of the parts that can be large. Bounds a bundle.
    pub(crate) fn size_hint(&self) -> usize {
        match self {
            Self::Append { append, .. } => append.records.iter().map(LogRecord::size_hint).sum(),
            Self::Snapshot { .. } => 256 * 1024,
            Self::SnapshotChunks { chunks, .. } => chunks.iter().map(SnapshotChunk::size_hint).sum(),
            Self::Report(_) | Self::AcceptLoss(_) => 4 * 1024,
            Self::Submit { .. } => chat::limits::ENTRY_BYTES,
            Self::Subscribe { keys, .. } | Self::Listen { keys, .. } => 64 + 10 * keys.len(),
            Self::Read { reads, .. } => 128 * reads.len(),
            Self::ReadAhead { reads, question, .. } => 128 * reads.len() + question.as_ref().map_or(0, Bytes::len),
            Self::Vote { .. }
            | Self::Transfer { .. }
            | Self::ReadIndex { .. }
            | Self::Digest { .. }
            | Self::MajorityDigest { .. }
            | Self::Settle { .. }
            | Self::Holds { .. }
            | Self::Leaving { .. }
            | Self::LogRecord { .. }
            | Self::RequestStateCopy { .. }
            | Self::StatePart { .. }
            | Self::Unsubscribe { .. }
            | Self::Leave { .. }
            | Self::IsMember { .. }
            | Self::History { .. }
            | Self::Changes { .. }
            | Self::EntryTimes { .. }
            | Self::ConfirmLeader
            | Self::Survey
            | Self::Reach
            | Self::Clock
            | Self::Pause { .. }
            | Self::Loads => 64,
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::codec::{self, Kind};

    use super::*;

    /// Nodes of two releases talk during a rolling upgrade, so the numbers of the variants never change.
    #[test]
    fn messages_keep_their_bytes() {
        let response = Response::Done;
        let shard = ShardId(3);
        let position = StreamPosition { shard, epoch: 1, number: 2, through: 4 };
        let leave = PeerRequest::Leave { shard };
        let led = LedShard { shard, term: 5, takes_writes: true };
        let messages = [
            (ConnectionMessage::Request { id: 7, request: leave }, &[0, 7, 20, 3][..]),
            (ConnectionMessage::Request { id: 7, request: PeerRequest::Loads }, &[0, 7, 22]),
            (ConnectionMessage::Request { id: 7, request: PeerRequest::Pause { paused: true } }, &[0, 7, 23, 1]),
            (ConnectionMessage::respond(7, response.clone(), None), &[1, 7, 8]),
            (ConnectionMessage::respond(7, Response::IsMember(true), None), &[1, 7, 18, 1]),
            (ConnectionMessage::PeerMessage(Bytes::from_static(b"a")), &[2, 1, b'a']),
            (ConnectionMessage::Quiet(vec![(shard, 5)]), &[3, 1, 3, 5]),
            (ConnectionMessage::Stream(StreamMessage::Positions(vec![position])), &[4, 1, 1, 3, 1, 2, 4]),
            (ConnectionMessage::Stream(StreamMessage::Led(vec![led])), &[4, 3, 1, 3, 5, 1]),
            (ConnectionMessage::respond(7, response, Some(9)), &[5, 7, 9, 8]),
            (ConnectionMessage::Part { bytes: Bytes::from_static(b"a"), is_last: true }, &[6, 1, b'a', 1]),
            (ConnectionMessage::Mark, &[7]),
            (
                ConnectionMessage::Request { id: 7, request: PeerRequest::EntryTimes { shard, from: 1 } },
                &[0, 7, 28, 3, 1],
            ),
        ];
        for (message, bytes) in messages {
            let encoded = codec::encode(Kind::Peer, &message).unwrap();
            assert_eq!(encoded[2..], *bytes, "{message:?}");
        }
    }
}
