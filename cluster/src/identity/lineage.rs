//! Which data directories and processes a node has heard of, and what follows when another node remembers other ones.
//! Pure (ADR 177).
//!
//! Two histories each had a majority, so some node took part in both, with two directories. A founding is therefore
//! identified by the first directories of its nodes. A directory that went back in time keeps its number, but peers know
//! a higher count of it.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};

use super::standing::Standings;

/// A node that has lost data counts on from far ahead, because a peer that is down may know a higher count than the one
/// that revealed the loss.
const LEAP: u64 = 1 << 24;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct NodeLife {
    /// The number of the node's first directory. An older directory has a lower one.
    directory: u64,
    /// Grows with each start, and while the node writes.
    count: u64,
    /// The process that has reached the count.
    process: u64,
}

/// The stored record. The order of the fields is its format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Remembered {
    /// The end of the metadata shard's log at the directory's first start.
    first_index: u64,
    has_lost_data: bool,
    nodes: BTreeMap<NodeId, NodeLife>,
    kept_apart: BTreeSet<ShardId>,
}

/// Sent to peers in the handshake and with each report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Introduction {
    pub(crate) process: u64,
    founded_ms: Option<u64>,
    /// No leader has added an entry to the directory.
    is_blank: bool,
    nodes: BTreeMap<NodeId, NodeLife>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Meeting {
    SameHistory,
    /// The same history, of which this node has lost a part.
    LostData,
    OtherHistory {
        /// This node's history began later.
        is_younger: bool,
    },
}

#[derive(Debug)]
pub(super) struct Lineage {
    node: NodeId,
    own: NodeLife,
    /// No earlier process of this directory has announced a higher count.
    first_count: u64,
    /// Only a count that is on the disk is announced. Otherwise a crash would look like a loss.
    stored_count: u64,
    first_index: u64,
    pub(super) standings: Standings,
    others: BTreeMap<NodeId, NodeLife>,
    /// The time of the founding entry, once it is applied. It tells apart foundings of earlier releases.
    pub(super) founded_ms: Option<u64>,
    removed: BTreeSet<NodeId>,
}

impl Lineage {
    /// Begins a process. `number` is new, and greater than those of earlier times. A directory without a record gets it,
    /// too. `last_index` is the end of the metadata shard's log.
    pub(super) fn start(node: NodeId, stored: Option<Remembered>, number: u64, last_index: u64) -> Self {
        let new = Remembered { first_index: last_index, ..Remembered::default() };
        let Remembered { first_index, has_lost_data, nodes: mut others, kept_apart } = stored.unwrap_or(new);
        let (directory, count) = others.remove(&node).map_or((number, 0), |own| (own.directory, own.count));
        Self {
            node,
            own: NodeLife { directory, count: count + 1, process: number },
            first_count: count,
            stored_count: count,
            first_index,
            standings: Standings::new(node, has_lost_data, kept_apart),
            others,
            founded_ms: None,
            removed: BTreeSet::new(),
        }
    }

    fn nodes(&self, count: u64) -> BTreeMap<NodeId, NodeLife> {
        self.others.clone().into_iter().chain([(self.node, NodeLife { count, ..self.own })]).collect()
    }

    pub(super) fn record(&self) -> Remembered {
        let nodes = self.nodes(self.own.count);
        Remembered {
            first_index: self.first_index,
            has_lost_data: self.standings.has_lost_data(),
            nodes,
            kept_apart: self.standings.apart().collect(),
        }
    }

    pub(super) fn on_stored(&mut self, record: &Remembered) {
        self.stored_count = record.nodes.get(&self.node).map_or(self.stored_count, |own| own.count);
    }

    /// Returns whether a restart would know everything that this process has found out about its own data.
    pub(super) fn is_stored(&self) -> bool {
        self.stored_count > self.first_count
    }

    /// The node has written something that peers may rely on.
    pub(super) fn advance(&mut self) {
        self.own.count += 1;
    }

    pub(super) fn known_peers(&self) -> impl Iterator<Item = NodeId> {
        self.others.keys().copied()
    }

    pub(super) fn peer_processes(&self) -> Vec<u64> {
        self.others.values().map(|life| life.process).collect()
    }

    /// Makes the peer take its directory for rolled back at the next meeting.
    pub(super) fn distrust(&mut self, peer: NodeId) {
        if let Some(life) = self.others.get_mut(&peer) {
            *life = NodeLife { count: life.count.saturating_add(LEAP), process: 0, ..*life };
        }
    }

    pub(super) fn forget(&mut self, removed: &BTreeSet<NodeId>) {
        self.others.retain(|node, _| !removed.contains(node));
        self.removed.clone_from(removed);
    }

    pub(super) fn introduction(&self, last_index: u64) -> Introduction {
        Introduction {
            process: self.own.process,
            founded_ms: self.founded_ms,
            is_blank: last_index == self.first_index,
            nodes: self.nodes(self.stored_count),
        }
    }

    /// Compares what the two nodes remember, and learns from the other if they share a history.
    /// `informed` is the other node, if it has already received this one's introduction.
    pub(super) fn meet(&mut self, last_index: u64, other: &Introduction, informed: Option<NodeId>) -> Meeting {
        let own = self.introduction(last_index);
        let foundings = own.founded_ms.zip(other.founded_ms);
        if let Some((own_ms, other_ms)) = foundings.filter(|(own_ms, other_ms)| own_ms != other_ms) {
            return Meeting::OtherHistory { is_younger: own_ms > other_ms };
        }
        let directories =
            own.nodes.iter().filter_map(|(id, life)| Some((life.directory, other.nodes.get(id)?.directory)));
        let disputed: Vec<(u64, u64)> = directories.filter(|(own, other)| own != other).collect();
        if let Some(is_younger) = disputed.first().map(|(own, other)| own > other) {
            let gives_way = match (own.is_blank, other.is_blank) {
                (true, true) => is_younger,
                // One new directory is no majority. A leader of an earlier release has filled it.
                (false, false) if foundings.is_some() && disputed.len() == 1 => is_younger,
                (false, false) => return Meeting::OtherHistory { is_younger },
                (is_blank, _) => is_blank,
            };
            if !gives_way {
                return Meeting::SameHistory;
            }
        }
        self.learn(other, informed)
    }

    fn learn(&mut self, other: &Introduction, informed: Option<NodeId>) -> Meeting {
        for (node, life) in other.nodes.iter().filter(|(node, _)| **node != self.node && !self.removed.contains(node)) {
            let known = self.others.entry(*node).or_insert(*life);
            // A new process may have begun below the known count. That count is the proof, until the process has seen it.
            let has_seen = informed == Some(*node) || life.count >= known.count.saturating_add(LEAP);
            let is_later = known.count < life.count && (known.process == life.process || has_seen);
            if known.directory != life.directory || is_later {
                *known = *life;
            }
        }
        let is_ahead = |life: &&NodeLife| {
            life.directory != self.own.directory || life.process != self.own.process && life.count > self.first_count
        };
        let Some(earlier) = other.nodes.get(&self.node).filter(is_ahead) else { return Meeting::SameHistory };
        self.first_count = earlier.count.max(self.own.count).saturating_add(LEAP);
        self.own = NodeLife { directory: earlier.directory, count: self.first_count.saturating_add(1), ..self.own };
        self.standings.reveal_loss();
        Meeting::LostData
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node with the end of its log.
    struct Node(Lineage, u64);

    impl Node {
        fn start(id: NodeId, stored: Option<Remembered>, number: u64, last_index: u64) -> Self {
            let mut node = Self(Lineage::start(id, stored, number, last_index), last_index);
            node.store();
            node
        }

        fn store(&mut self) -> Remembered {
            let record = self.0.record();
            self.0.on_stored(&record);
            record
        }

        fn write(&mut self, founded_ms: u64) {
            self.1 += 1;
            self.0.founded_ms = Some(founded_ms);
            self.0.advance();
            self.store();
        }

        fn meet(&mut self, other: &mut Self) -> [Meeting; 2] {
            let first = self.0.meet(self.1, &other.0.introduction(other.1), None);
            [first, other.0.meet(other.1, &self.0.introduction(self.1), Some(self.0.node))]
        }
    }

    const SAME: [Meeting; 2] = [Meeting::SameHistory; 2];
    const FIRST_HAS_LOST: [Meeting; 2] = [Meeting::LostData, Meeting::SameHistory];

    /// Nodes whose directories have numbers from `first` on, and that have founded a cluster.
    fn founded<const N: usize>(ids: [NodeId; N], first: u64, founded_ms: u64) -> [Node; N] {
        let mut nodes = ids.map(|id| Node::start(id, None, first + id, 0));
        for _ in 0..2 {
            let (one, rest) = nodes.split_first_mut().unwrap();
            rest.iter_mut().for_each(|other| assert_eq!(one.meet(other), SAME));
            nodes.iter_mut().for_each(|node| node.write(founded_ms));
        }
        nodes
    }

    #[test]
    fn restarts_and_late_founders_have_lost_nothing() {
        let [mut one, mut two] = founded([1, 2], 10, 5);
        two.0.advance();
        assert_eq!(one.meet(&mut two), SAME, "the count is not on the disk, and not told");
        let mut crashed = two.0.record();
        crashed.nodes.get_mut(&2).unwrap().count -= 1;
        assert_eq!(Node::start(2, Some(crashed), 20, two.1).meet(&mut one), SAME);
        assert_eq!(Node::start(3, None, 30, 0).meet(&mut one), SAME);
    }

    #[test]
    fn a_new_directory_is_told_once_by_a_node_that_has_only_heard_of_the_old_one() {
        let [mut one, _, mut three] = founded([1, 2, 3], 10, 5);
        // Also with a clock that is behind.
        for number in [1, 20] {
            let mut two = Node::start(2, None, number, 0);
            assert_eq!(two.meet(&mut three), FIRST_HAS_LOST);
            assert!(two.0.standings.has_lost_data() && !two.0.is_stored());
            assert_eq!(two.meet(&mut one), SAME);
            two.store();
            assert_eq!([two.meet(&mut one), two.meet(&mut three)], [SAME; 2]);
        }
    }

    #[test]
    fn a_snapshot_of_a_running_node_is_noticed() {
        let [mut one, mut two] = founded([1, 2], 10, 5);
        let snapshot = two.store();
        two.write(5);
        assert_eq!(one.meet(&mut two), SAME);
        let mut back = Node::start(2, Some(snapshot), 20, 2);
        (0..10).for_each(|_| back.write(5));
        assert_eq!(back.meet(&mut one), FIRST_HAS_LOST, "however far it has counted since");
        assert!(Node::start(2, Some(back.store()), 30, 2).0.standings.has_lost_data());
    }

    #[test]
    fn a_higher_count_of_a_rolled_back_node_does_not_replace_the_proof() {
        for is_told_by_third in [false, true] {
            let [mut one, mut two, mut three] = founded([1, 2, 3], 10, 5);
            let snapshot = one.store();
            one.write(5);
            assert_eq!(three.meet(&mut one), SAME);
            let mut back = Node::start(1, Some(snapshot), 20, 2);
            (0..10).for_each(|_| back.write(5));
            assert_eq!(back.meet(&mut two), SAME);
            if is_told_by_third {
                assert_eq!(two.meet(&mut three), SAME);
            }
            assert_eq!(three.meet(&mut back), [Meeting::SameHistory, Meeting::LostData]);
        }
    }

    #[test]
    fn a_distrusted_node_learns_of_a_loss_once() {
        let [mut one, mut two] = founded([1, 2], 10, 5);
        one.0.distrust(2);
        assert_eq!(two.meet(&mut one), FIRST_HAS_LOST);
        two.store();
        assert_eq!([two.meet(&mut one), two.meet(&mut one)], [SAME; 2]);
    }

    #[test]
    fn two_foundings_never_mix() {
        let apart = [true, false].map(|is_younger| Meeting::OtherHistory { is_younger });
        // Restored directories that are deployed twice have the same founding entry.
        for founded_ms in [6, 5] {
            let [mut one, ..] = founded([1, 2, 3], 10, 5);
            let [mut two, _] = founded([2, 3], 20, founded_ms);
            assert_eq!(two.meet(&mut one), apart);
        }
        let [mut one] = founded([1], 10, 5);
        let [mut two, _] = founded([2, 3], 20, 6);
        assert_eq!(two.meet(&mut one), apart, "a node of an earlier release remembers no directories");
    }

    #[test]
    fn a_directory_that_a_leader_of_an_earlier_release_has_filled_is_no_other_history() {
        let [mut one, ..] = founded([1, 2, 3], 10, 5);
        let [mut two] = founded([2], 20, 5);
        assert_eq!(two.meet(&mut one), FIRST_HAS_LOST);
    }

    #[test]
    fn the_record_keeps_its_bytes() {
        let [mut one, _] = founded([1, 2], 10, 5);
        let bytes = chat::codec::encode(chat::codec::Kind::Engine, &one.store()).unwrap();
        assert_eq!(bytes[2..], [0, 0, 2, 1, 11, 3, 11, 2, 12, 2, 12, 0]);
    }
}
