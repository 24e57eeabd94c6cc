//! The reports of the other nodes, and the links that follow from them. A link works if calls work in both directions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::ClusterInner;
use crate::peer::report::{Condition, IntroducedReport, NodeReport};

/// News about a connection reaches all nodes within this time.
const UNSETTLED_FOR: Duration = Duration::from_secs(4);
/// The report of a peer that this node does not reach counts for this long. It comes over the peer's own connection.
const KEPT_FOR: Duration = Duration::from_millis(1_200);

pub(crate) type Reports = BTreeMap<NodeId, Arc<NodeReport>>;

#[derive(Default)]
pub(crate) struct PeerReach {
    reports: Mutex<BTreeMap<NodeId, (Instant, Arc<NodeReport>)>>,
    slow: Mutex<BTreeSet<NodeId>>,
    unsettled_at: Mutex<Option<Instant>>,
    /// The result of this node's last check of itself.
    pub(crate) condition: Mutex<Condition>,
    /// Changes when this node has news for its peers.
    pub(crate) news: watch::Sender<()>,
    /// This node is unfit, and leaves its shards and clients to others.
    pub(crate) drains: watch::Sender<bool>,
}

impl PeerReach {
    pub(crate) fn of(&self, peer: NodeId) -> Option<Arc<NodeReport>> {
        self.reports.lock().get(&peer).map(|(_, report)| report.clone())
    }

    /// Returns whether any peer reaches the node.
    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.reports.lock().iter().any(|(peer, (_, report))| *peer != node && report.reaches.contains(&node))
    }

    /// A connection has begun or ended, or a peer sees the cluster otherwise than this node.
    pub(crate) fn unsettle(&self) {
        *self.unsettled_at.lock() = Some(Instant::now());
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.unsettled_at.lock().is_none_or(|at| at.elapsed() >= UNSETTLED_FOR)
    }

    /// Makes this node send its report at once.
    pub(crate) fn announce(&self) {
        self.unsettle();
        self.news.send_replace(());
    }

    pub(crate) fn set(&self, peer: NodeId, report: NodeReport) {
        self.reports.lock().insert(peer, (Instant::now(), Arc::new(report)));
    }

    pub(crate) fn set_slow(&self, peer: NodeId, is_slow: bool) {
        let mut slow = self.slow.lock();
        let _ = if is_slow { slow.insert(peer) } else { slow.remove(&peer) };
    }

    /// The connection to the peer is lost.
    pub(crate) fn forget(&self, peer: NodeId) {
        self.reports.lock().remove(&peer);
        self.set_slow(peer, false);
    }
}

/// Returns whether calls work from `node` to `other` and back, as far as is known.
pub(crate) fn is_linked(reports: &Reports, node: NodeId, other: NodeId) -> bool {
    let reaches = |from, to| reports.get(&from).is_none_or(|report| report.reaches.contains(&to));
    reaches(node, other) && reaches(other, node)
}

impl ClusterInner {
    fn own_report(&self) -> NodeReport {
        let reaches = self.reachable_members();
        let mut condition = self.peer_reach.condition.lock().clone();
        condition.unreached.retain(|node| !reaches.contains(node));
        NodeReport { slow: self.peer_reach.slow.lock().clone(), reaches, condition }
    }

    pub(crate) fn report_for_peers(&self) -> Box<IntroducedReport> {
        Box::new(IntroducedReport { sender: self.peers.identity.introduction(), report: self.own_report() })
    }

    pub(crate) fn receive_report(&self, peer: NodeId, IntroducedReport { sender, report }: IntroducedReport) {
        if self.peers.identity.meet(peer, &sender, true) {
            self.peer_reach.set(peer, report);
        } else if let Some(connection) = self.peer_connection(peer) {
            connection.reset();
        }
    }

    /// The reports of all nodes that this one hears, and its own.
    pub(crate) fn reports(&self) -> Reports {
        let own = Arc::new(self.own_report());
        let mut reports = self.peer_reach.reports.lock();
        reports.retain(|node, (at, _)| own.reaches.contains(node) || at.elapsed() < KEPT_FOR);
        reports.iter().map(|(node, (_, report))| (*node, report.clone())).chain([(self.node, own)]).collect()
    }

    /// Returns whether the node says that it is unfit, and leaves its work to others.
    pub(crate) fn drains(&self, node: NodeId) -> bool {
        match node == self.node {
            true => *self.peer_reach.drains.borrow(),
            false => self.peer_reach.of(node).is_some_and(|report| report.condition.drains),
        }
    }

    /// Returns whether the node is connected, and neither rests nor drains.
    pub(crate) fn may_lead(&self, node: NodeId) -> bool {
        self.connected(node) && !self.leaving.contains(node) && !self.drains(node)
    }

    /// The number of members with which each node has a quick link, itself included. Covers this node, and the peers that
    /// are fit to take over from it.
    pub(crate) fn reach_counts(&self) -> BTreeMap<NodeId, usize> {
        let reports = self.reports();
        let is_slow = |from, to| reports.get(&from).is_some_and(|report| report.slow.contains(&to));
        let count = |node: NodeId, report: &NodeReport| {
            let is_quick =
                |other: NodeId| is_linked(&reports, node, other) && !is_slow(node, other) && !is_slow(other, node);
            report.reaches.iter().filter(|other| is_quick(**other)).count()
        };
        let counts = |node: NodeId, report: &NodeReport| {
            node == self.node || self.may_lead(node) && !report.condition.is_strained
        };
        let counted = reports.iter().filter(|(node, report)| counts(**node, report));
        counted.map(|(node, report)| (*node, count(*node, report))).collect()
    }
}
