//! The identity of this node's data directory and process, and what it knows of its peers' (ADR 177). `lineage`
//! detects a loss, and `standing` says what each replica may still do. `crate::membership::remembering` stores the result,
//! and `crate::recovery` ends a loss.

mod lineage;
mod standing;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use chat::codec::{self, CodecError, Kind};
use chat::ids::{NodeId, ShardId};
use parking_lot::Mutex;
use storage::LogStore;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

pub(crate) use self::lineage::Introduction;
use self::lineage::{Lineage, Meeting, Remembered};
pub(crate) use self::standing::{CommitPoint, Standing, StandingEvent};
use crate::outside;
use crate::roster::MemberTable;

/// An older process does not end when a peer takes it for a second one: that peer may have met the copy first.
const YOUNG_FOR: Duration = Duration::from_secs(30);
/// The bits of a directory's or process' number that are random. The others are the time.
const RANDOM_BITS: u32 = 21;

pub(crate) struct Identity {
    began: Instant,
    meta_log: Option<LogStore>,
    known: Mutex<Known>,
    /// Signals news that must be stored at once.
    pub(crate) urgent: Notify,
    /// The address of this node's first process, if this one is a second and must end.
    pub(crate) first_process: watch::Sender<Option<String>>,
}

struct Known {
    lineage: Lineage,
    stored: Option<Remembered>,
    /// The process of each peer that was accepted last, and the time of their first meeting.
    processes: BTreeMap<NodeId, (u64, Instant)>,
    /// Peers with another history, and whether this node's is the younger one.
    apart: BTreeMap<NodeId, bool>,
    /// The replicas of those processes whose history an operator has given up. Their last requests may still arrive.
    overruled: BTreeSet<(NodeId, ShardId)>,
}

/// A record on its way to the disk.
pub(crate) struct PendingRecord {
    record: Remembered,
    pub(crate) bytes: Bytes,
}

impl Identity {
    /// `stored` is the directory's record. The new one must be stored before a peer is met.
    pub(crate) fn new(node: NodeId, stored: Option<&[u8]>, meta_log: Option<LogStore>) -> Result<Self, CodecError> {
        let stored: Option<Remembered> = stored.map(|bytes| codec::decode(Kind::Engine, bytes)).transpose()?;
        let number =
            (outside::now_ms() << RANDOM_BITS) | (outside::chance() * f64::from((1 << RANDOM_BITS) - 1)) as u64;
        let lineage = Lineage::start(node, stored.clone(), number, last_index(meta_log.as_ref()));
        let (processes, apart, overruled) = Default::default();
        Ok(Self {
            began: Instant::now(),
            meta_log,
            known: Mutex::new(Known { lineage, stored, processes, apart, overruled }),
            urgent: Notify::new(),
            first_process: watch::Sender::new(None),
        })
    }

    pub(crate) fn introduction(&self) -> Introduction {
        self.known.lock().lineage.introduction(last_index(self.meta_log.as_ref()))
    }

    pub(crate) fn follow(&self, table: &MemberTable) {
        let mut known = self.known.lock();
        known.lineage.founded_ms = table.founded_ms;
        known.lineage.forget(&table.removed);
        known.apart.retain(|node, _| !table.removed.contains(node));
    }

    /// As [`Self::meet`], in a handshake.
    pub(crate) fn greet(&self, peer: NodeId, other: Option<&Introduction>, is_informed: bool) -> bool {
        let Some(other) = other else {
            self.known.lock().processes.remove(&peer);
            return true;
        };
        let mut known = self.known.lock();
        if known.processes.get(&peer).is_none_or(|(process, _)| *process != other.process) {
            known.processes.insert(peer, (other.process, Instant::now()));
            known.overruled.retain(|(node, _)| *node != peer);
        }
        drop(known);
        self.meet(peer, other, is_informed)
    }

    /// The time at which this node first met the peer's present process.
    pub(crate) fn met_at(&self, peer: NodeId) -> Option<Instant> {
        self.known.lock().processes.get(&peer).map(|(_, met_at)| *met_at)
    }

    /// Learns from a peer. Returns `false` if it has another history. `is_informed` says that it has received this
    /// node's introduction.
    pub(crate) fn meet(&self, peer: NodeId, other: &Introduction, is_informed: bool) -> bool {
        let mut known = self.known.lock();
        let processes = known.lineage.peer_processes();
        match known.lineage.meet(last_index(self.meta_log.as_ref()), other, is_informed.then_some(peer)) {
            Meeting::OtherHistory { is_younger } => {
                if known.apart.insert(peer, is_younger).is_none() {
                    let message = "the peer's data is from a separate initialization of this cluster: the two \
                                   nodes refuse each other";
                    tracing::error!(event = "other_history", peer, is_younger, "{message}");
                }
                return false;
            }
            Meeting::LostData => {
                let message = "this node's data directory is new or was rolled back. It does not count toward a \
                               majority until it has caught up from leaders that were elected without it";
                tracing::error!(event = "data_lost", peer, "{message}");
                self.urgent.notify_one();
            }
            // A peer that has started begins new terms. If it forgets them, only this record reveals that.
            Meeting::SameHistory if known.lineage.peer_processes() != processes => self.urgent.notify_one(),
            Meeting::SameHistory => {}
        }
        known.apart.remove(&peer);
        true
    }

    /// Returns whether an open connection of this process of the peer may still be used.
    pub(crate) fn admits(&self, peer: NodeId, process: Option<u64>) -> bool {
        let known = self.known.lock();
        known.processes.get(&peer).map(|(process, _)| *process) == process && !known.apart.contains_key(&peer)
    }

    /// The peers with another history, and whether this node's is the younger one.
    pub(crate) fn apart(&self) -> BTreeMap<NodeId, bool> {
        self.known.lock().apart.clone()
    }

    /// A peer is connected to another process of this node, which answers at `address`.
    pub(crate) fn on_refused_as_second(&self, address: &str) {
        if self.began.elapsed() < YOUNG_FOR {
            self.first_process.send_replace(Some(address.to_owned()));
        }
    }
}

/// The stored record.
impl Identity {
    /// The node has written something that peers may rely on.
    pub(crate) fn advance(&self) {
        self.known.lock().lineage.advance();
    }

    pub(crate) fn has_changed(&self) -> bool {
        let known = self.known.lock();
        known.stored.as_ref() != Some(&known.lineage.record())
    }

    pub(crate) fn record(&self) -> Result<PendingRecord, CodecError> {
        let record = self.known.lock().lineage.record();
        Ok(PendingRecord { bytes: codec::encode(Kind::Engine, &record)?, record })
    }

    pub(crate) fn on_stored(&self, pending: PendingRecord) {
        let mut known = self.known.lock();
        known.lineage.on_stored(&pending.record);
        known.stored = Some(pending.record);
    }
}

/// The standings of this node's replicas.
impl Identity {
    pub(crate) fn standing(&self, shard: ShardId) -> Standing {
        self.known.lock().lineage.standings.of(shard)
    }

    pub(crate) fn apply(&self, shard: ShardId, event: StandingEvent) {
        self.known.lock().lineage.standings.apply(shard, event);
    }

    /// The committed entry `index` of the shard's replica is not in the log of `node`. From now on the replica takes no
    /// part in the shard, so that nothing replaces its entries or its state.
    pub(crate) fn keep_apart(&self, shard: ShardId, node: NodeId, index: u64) {
        let mut known = self.known.lock();
        if !known.overruled.contains(&(node, shard))
            && known.lineage.standings.apply(shard, StandingEvent::ConflictFound)
        {
            self.urgent.notify_one();
            let message = "this replica has committed entries that the others lack: it is left as it is";
            tracing::error!(event = "other_history", %shard, node, index, "{message}");
        }
    }

    /// Conflicts with these nodes' present logs of the shard are decided, and keep this replica apart no more.
    pub(crate) fn overrule(&self, shard: ShardId, nodes: impl IntoIterator<Item = NodeId>) {
        self.known.lock().overruled.extend(nodes.into_iter().map(|node| (node, shard)));
    }

    pub(crate) fn is_kept_apart(&self, shard: ShardId) -> bool {
        self.standing(shard) == Standing::Apart
    }

    /// The first of the shards that are kept apart.
    pub(crate) fn first_kept_apart(&self) -> Option<ShardId> {
        self.known.lock().lineage.standings.apart().next()
    }

    pub(crate) fn has_lost_data(&self) -> bool {
        self.known.lock().lineage.standings.has_lost_data()
    }

    /// Returns whether a restart would know of each loss that this process has learned of.
    pub(crate) fn is_stored(&self) -> bool {
        self.known.lock().lineage.is_stored()
    }

    /// The other nodes that this one has heard of.
    pub(crate) fn known_nodes(&self) -> BTreeSet<NodeId> {
        self.known.lock().lineage.known_peers().collect()
    }

    /// These nodes have missed an accepted loss. They must compare their logs before they vote again.
    pub(crate) fn distrust(&self, peers: &BTreeSet<NodeId>) {
        let mut known = self.known.lock();
        peers.iter().for_each(|peer| known.lineage.distrust(*peer));
        self.urgent.notify_one();
    }

    /// Returns whether this node may stand for election and lead in the shard.
    pub(crate) fn counts_in(&self, shard: ShardId) -> bool {
        self.standing(shard) == Standing::Intact
    }

    /// Returns whether this node may add entries as the shard's leader. A second founding keeps its metadata shard, so that
    /// an operator can remove the node of the first.
    pub(crate) fn may_write(&self, shard: ShardId) -> bool {
        let known = self.known.lock();
        known.lineage.standings.of(shard) == Standing::Intact
            && (shard == ShardId::META || !known.apart.values().any(|is_younger| *is_younger))
    }

    /// Ends a loss if the shards up to `last` are intact again.
    pub(crate) fn end_loss(&self, last: ShardId) {
        if self.known.lock().lineage.standings.end_loss(last) {
            self.urgent.notify_one();
            tracing::warn!(target: "cluster::membership::regaining", event = "data_regained", "this node has caught up, and votes again");
        }
    }
}

fn last_index(log: Option<&LogStore>) -> u64 {
    log.and_then(|log| log.bounds().last).map_or(0, |last| last.index)
}
