//! Members of the cluster, with their roles for files.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::NodeId;
use chat::limits::FILE_COPIES;
use cluster::PeerStatus;
use uuid::Uuid;

use super::places::{Holder, rank_nodes};
use super::{FileFailure, FileService};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FileMember {
    pub(super) node: NodeId,
    pub(super) is_active: bool,
    pub(super) is_leaving: bool,
    pub(super) is_reached: bool,
    /// This node has not reached it for `[cluster] replace_after`.
    pub(super) is_away: bool,
}

/// Equal as long as nothing has changed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FileMembers {
    pub(super) own: NodeId,
    pub(super) all: Vec<FileMember>,
    /// Active members. All others are joining or leaving.
    holders: Vec<Holder>,
}

impl FileMembers {
    pub(super) fn new(own: NodeId, peers: Vec<PeerStatus>, away: &BTreeSet<NodeId>) -> Self {
        let member = |peer: &PeerStatus| FileMember {
            node: peer.node,
            is_active: peer.state == "active",
            is_leaving: peer.state == "leaving",
            is_reached: peer.connected,
            is_away: !peer.connected && away.contains(&peer.node),
        };
        let all = peers.iter().map(member).collect();
        let active = peers.into_iter().filter(|peer| peer.state == "active");
        let holders = active.map(|peer| Holder { node: peer.node, zone: peer.zone }).collect();
        Self { own, all, holders }
    }

    pub(super) fn get(&self, node: NodeId) -> Option<&FileMember> {
        self.all.iter().find(|member| member.node == node)
    }

    pub(super) fn is_active(&self, node: NodeId) -> bool {
        self.get(node).is_some_and(|member| member.is_active)
    }

    pub(super) fn is_reached(&self, node: NodeId) -> bool {
        self.get(node).is_some_and(|member| member.is_reached)
    }

    /// Returns the members for which `is_wanted` holds.
    pub(super) fn nodes(&self, is_wanted: impl Fn(&FileMember) -> bool) -> BTreeSet<NodeId> {
        self.all.iter().filter(|member| is_wanted(member)).map(|member| member.node).collect()
    }

    /// Returns the active nodes by preference for the file.
    pub(super) fn ranked(&self, file: Uuid) -> Vec<NodeId> {
        rank_nodes(file, &self.holders)
    }

    /// Returns the nodes on which the file belongs.
    pub(super) fn homes(&self, file: Uuid) -> Vec<NodeId> {
        self.ranked(file).into_iter().take(FILE_COPIES).collect()
    }

    /// Returns the number of copies that each file should have.
    pub(super) fn copies(&self) -> usize {
        self.holders.len().clamp(1, FILE_COPIES)
    }

    /// A hash of the active nodes. Nodes with the same hash rank all files equally.
    pub(super) fn view(&self) -> u64 {
        let mut hasher = blake3::Hasher::new();
        for Holder { node, zone } in &self.holders {
            hasher.update(&node.to_be_bytes()).update(&(zone.len() as u64).to_be_bytes()).update(zone.as_bytes());
        }
        let hash = hasher.finalize();
        u64::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

/// Measures for how long this node has not reached each member. All times are relative to the start.
pub(super) struct Absences {
    replace_after: Duration,
    /// Members that are not reached, each with the time from which it counts as away.
    deadlines: BTreeMap<NodeId, Duration>,
    updated: Duration,
}

impl Absences {
    pub(super) fn new(replace_after: Duration) -> Self {
        Self { replace_after, deadlines: BTreeMap::new(), updated: Duration::ZERO }
    }

    /// Records which members are not reached now. Returns those that are away.
    pub(super) fn update(&mut self, missing: &BTreeSet<NodeId>, now: Duration) -> BTreeSet<NodeId> {
        self.updated = now;
        self.deadlines.retain(|node, _| missing.contains(node));
        for node in missing {
            self.deadlines.entry(*node).or_insert(now.saturating_add(self.replace_after));
        }
        self.deadlines.iter().filter(|(_, deadline)| **deadline <= now).map(|(node, _)| *node).collect()
    }

    /// Returns the time at which a further member is away, unless it returns before.
    pub(super) fn next(&self) -> Option<Duration> {
        self.deadlines.values().copied().filter(|deadline| *deadline > self.updated).min()
    }
}

impl FileService {
    pub(super) fn members(&self) -> Result<FileMembers, FileFailure> {
        let cluster = self.cluster()?;
        let peers = cluster.peers();
        Ok(FileMembers::new(cluster.node(), peers, &self.away().lock()))
    }

    /// Like [`Self::members`], after it has determined anew which members are away.
    pub(super) fn update_members(&self, absences: &mut Absences, now: Duration) -> Result<FileMembers, FileFailure> {
        let missing = self.members()?.nodes(|member| !member.is_reached);
        *self.away().lock() = absences.update(&missing, now);
        self.members()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_away_after_the_limit_and_a_restart_begins_the_count_anew() {
        let mut absences = Absences::new(Duration::from_secs(300));
        let mut at = |seconds, missing: &[NodeId]| {
            let away = absences.update(&missing.iter().copied().collect(), Duration::from_secs(seconds));
            (Vec::from_iter(away), absences.next().map(|next| next.as_secs()))
        };
        assert_eq!(at(0, &[4]), (vec![], Some(300)));
        assert_eq!(at(299, &[]), (vec![], None));
        assert_eq!(at(300, &[4]), (vec![], Some(600)));
        assert_eq!(at(500, &[4, 5]), (vec![], Some(600)));
        assert_eq!(at(600, &[4, 5]), (vec![4], Some(800)));
        assert_eq!(at(900, &[4, 5]), (vec![4, 5], None));
        assert_eq!(at(901, &[5]), (vec![5], None));
    }

    #[test]
    fn an_absence_starts_a_comparison_but_changes_neither_ranks_nor_the_view() {
        let members = |away: &[NodeId]| {
            let peer =
                |node| PeerStatus { node, connected: node != 3, state: "active".into(), ..PeerStatus::default() };
            FileMembers::new(1, (1..=3).map(peer).collect(), &away.iter().copied().collect())
        };
        let before = members(&[]);
        let after = members(&[2, 3]);
        assert_eq!(after.nodes(|member| member.is_away), BTreeSet::from([3]), "node 2 is connected again");
        assert_ne!(before, after);
        assert_eq!(before.view(), after.view());
        assert_eq!(before.ranked(Uuid::nil()), after.ranked(Uuid::nil()));
    }
}
