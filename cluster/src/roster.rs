//! The members of the cluster and their addresses, according to the metadata shard.

use std::collections::{BTreeMap, BTreeSet};

use chat::command::NodeFacts;
use chat::ids::{NodeId, ShardId};
use chat::level;
use chat::limits::SHARDS_MAX;
use chat::state::record::{Build, NodeState, Roster};
use chat::state::{View, containment, query};

/// A member of the cluster, and the address at which its peers reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub id: NodeId,
    /// `host:port`.
    pub address: String,
}

/// A node that was not removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClusterMember {
    pub(crate) id: NodeId,
    /// Possible addresses, the most likely one first.
    pub(crate) addresses: Vec<String>,
    pub(crate) state: NodeState,
    pub(crate) facts: NodeFacts,
}

/// The members as this node has applied them. Before the cluster's founding these are the configured members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MemberTable {
    /// By id.
    pub(crate) members: Vec<ClusterMember>,
    /// Configured nodes that joined after everything that this node has applied. An operator names them if the node was
    /// down while the members changed. After a loss of data, such nodes are also added when they call.
    pub(crate) newer: Vec<ClusterMember>,
    pub(crate) removed: BTreeSet<NodeId>,
    /// Members that must not vote during an incident.
    pub(crate) isolated: BTreeSet<NodeId>,
    pub(crate) placements: BTreeMap<ShardId, Vec<NodeId>>,
    /// `None` before the cluster's founding.
    pub(crate) roster: Option<Roster>,
    /// The time of the founding entry.
    pub(crate) founded_ms: Option<u64>,
    /// Changes with a restore and with an accepted loss. 0 before the cluster's founding.
    pub(crate) epoch: u32,
    /// The recorded feature level. 0 before the cluster's founding.
    pub(crate) level: u16,
    /// The build of each member, if it has reported one.
    pub(crate) builds: BTreeMap<NodeId, Build>,
    /// The time from which each member's newest certificate is valid, in Unix seconds.
    pub(crate) certificates: BTreeMap<NodeId, u64>,
}

impl MemberTable {
    pub(crate) fn configured(peers: &[Peer]) -> Self {
        let member = |peer: &Peer| ClusterMember {
            id: peer.id,
            addresses: vec![peer.address.clone()],
            state: NodeState::Active,
            facts: NodeFacts { peer: peer.address.clone(), ..NodeFacts::default() },
        };
        let mut members: Vec<ClusterMember> = peers.iter().map(member).collect();
        members.sort_by_key(|member| member.id);
        Self { members, ..Self::default() }
    }

    /// Reads the table from the metadata shard's state. `configured` is used while that state has no nodes, and
    /// completes a state from before this node joined.
    pub(crate) fn read<V: View>(view: &V, own_node: NodeId, configured: &[Peer]) -> Result<Self, V::Error> {
        let roster = query::roster(view)?;
        let nodes = query::nodes(view)?;
        if nodes.is_empty() {
            return Ok(Self::configured(configured));
        }
        // A joining node receives the oldest entries first. The nodes in them may all be gone.
        let is_outdated = nodes.iter().all(|(id, _)| *id < own_node);
        let is_missing = |peer: &&Peer| nodes.iter().all(|(id, _)| *id != peer.id);
        let mut missing = Self::configured(&configured.iter().filter(is_missing).cloned().collect::<Vec<_>>()).members;
        missing.iter_mut().for_each(|member| member.state = NodeState::Joining);
        let (missing, newer) = if is_outdated { (missing, Vec::new()) } else { (Vec::new(), missing) };
        let (gone, present): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|(_, node)| node.state == NodeState::Removed);
        let member = |(id, node): (NodeId, chat::state::record::Node)| {
            let configured_address = configured.iter().find(|peer| peer.id == id).map(|peer| peer.address.clone());
            let recorded_address = Some(node.facts.peer.clone()).filter(|address| !address.is_empty());
            let mut addresses: Vec<String> = recorded_address.into_iter().chain(configured_address).collect();
            addresses.dedup();
            ClusterMember { id, addresses, state: node.state, facts: node.facts }
        };
        let certificates = query::node_certificates(view)?.into_iter();
        Ok(Self {
            members: present.into_iter().map(member).chain(missing).collect(),
            newer,
            removed: gone.into_iter().map(|(id, _)| id).collect(),
            isolated: containment::isolated_nodes(view)?,
            placements: query::placements(view, usize::from(SHARDS_MAX) + 1)?.into_iter().collect(),
            roster,
            founded_ms: query::cluster_settings(view)?.map(|settings| settings.founded_ms),
            epoch: query::epoch(view)?,
            level: query::level(view)?,
            builds: query::builds(view)?.into_iter().collect(),
            certificates: certificates.map(|(id, certificate)| (id, certificate.since_s)).collect(),
        })
    }

    /// Adds those of the nodes that have joined after everything in this table.
    pub(crate) fn add_newer(&mut self, addresses: &BTreeMap<NodeId, String>) {
        let is_missing = |id: NodeId| self.is_newer(id) && self.newer.iter().all(|known| known.id != id);
        let missing = addresses.iter().filter(|(id, _)| is_missing(**id));
        let missing: Vec<Peer> = missing.map(|(id, address)| Peer { id: *id, address: address.clone() }).collect();
        self.newer.extend(Self::configured(&missing).members);
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().map(|member| member.id)
    }

    /// Returns whether the node has a higher id than all that this node knows. It has joined since, or is about to: ids
    /// are given in ascending order, and never again.
    pub(crate) fn is_newer(&self, node: NodeId) -> bool {
        self.ids().chain(self.removed.iter().copied()).max().is_some_and(|newest| node > newest)
    }

    /// All nodes that this one connects to, and itself.
    pub(crate) fn peers(&self) -> impl Iterator<Item = &ClusterMember> {
        self.members.iter().chain(&self.newer)
    }

    pub(crate) fn in_state(&self, state: NodeState) -> BTreeSet<NodeId> {
        self.members.iter().filter(|member| member.state == state).map(|member| member.id).collect()
    }

    pub(crate) fn member(&self, node: NodeId) -> Option<&ClusterMember> {
        self.members.iter().find(|member| member.id == node)
    }

    /// The highest feature level that every member has reported as supported.
    pub(crate) fn supported(&self) -> u16 {
        let level_of = |node| self.builds.get(&node).map_or(level::OLDEST, |build| build.level);
        self.ids().map(level_of).min().unwrap_or(level::OLDEST)
    }

    /// Returns whether some members hold only some of the shards, or are about to.
    pub(crate) fn uses_placement(&self) -> bool {
        let Some(roster) = self.roster.filter(|_| self.level >= level::PLACEMENT) else { return false };
        self.members.len() > usize::from(roster.replicas)
            || self.members.iter().any(|member| member.state == NodeState::Joining)
            // A cluster that has moved shards once may do so again, or is still doing it.
            || self.placements.keys().any(|shard| *shard != ShardId::META)
    }

    /// Returns whether the node should hold the shard. Before placement is enabled every node holds every shard.
    pub(crate) fn is_placed_on(&self, shard: ShardId, node: NodeId) -> bool {
        if shard == ShardId::META || self.level < level::PLACEMENT {
            return true;
        }
        match self.placements.get(&shard) {
            Some(nodes) => nodes.contains(&node),
            None => self.member(node).is_none_or(|member| member.state != NodeState::Joining),
        }
    }

    /// Returns whether the node has received a newer certificate than the one that is valid from `since_s`.
    pub(crate) fn has_renewed(&self, node: NodeId, since_s: u64) -> bool {
        self.certificates.get(&node).is_some_and(|newest_s| since_s < *newest_s)
    }

    /// The reason why the node is no member. `None` if it is one.
    pub(crate) fn non_member(&self, node: NodeId) -> Option<NonMember> {
        if self.removed.contains(&node) {
            return Some(NonMember::Removed);
        }
        self.member(node).is_none().then_some(NonMember::Unknown)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NonMember {
    Unknown,
    /// The node was a member before.
    Removed,
}

#[cfg(test)]
mod tests {
    use chat::command::{ClusterCommand, Command, EntryBatch};
    use chat::state::memory::MemoryState;

    use super::*;

    #[test]
    fn a_record_from_before_this_node_joined_hides_no_peer_that_it_was_told_of() {
        let mut state = MemoryState::default();
        let nodes = vec![(1, "one:1".to_owned())];
        let found = ClusterCommand::FoundAt {
            cluster: "c".to_owned(),
            shards: 1,
            stream_epoch: 1,
            nodes,
            level: level::NEWEST,
        };
        state.apply(1, &EntryBatch { time_ms: 1, commands: vec![Command::Cluster(found)] });
        let told: Vec<Peer> = [5, 6].map(|id| Peer { id, address: format!("{id}:1") }).into();
        let read = |own| MemberTable::read(&state, own, &told).unwrap();
        assert_eq!(read(6).ids().collect::<Vec<_>>(), [1, 5, 6]);
        // Node 1 was down while they joined, and an operator has named them.
        let returned = read(1);
        assert_eq!(returned.ids().collect::<Vec<_>>(), [1]);
        assert_eq!(returned.peers().map(|peer| peer.id).collect::<Vec<_>>(), [1, 5, 6]);
        assert!(returned.is_newer(2) && !returned.is_newer(1));
    }

    #[test]
    fn before_the_founding_the_configuration_counts() {
        let peers = [(2, 20), (1, 10)].map(|(id, port)| Peer { id, address: format!("127.0.0.1:{port}") });
        let table = MemberTable::configured(&peers);
        assert_eq!(table.ids().collect::<Vec<_>>(), [1, 2]);
        assert_eq!((table.non_member(1), table.non_member(3)), (None, Some(NonMember::Unknown)));
        assert_eq!(table.supported(), level::OLDEST, "no member has reported its build");
        let build = |level| Build { level, version: String::new() };
        let said =
            |first, second| MemberTable { builds: [(1, build(first)), (2, build(second))].into(), ..table.clone() };
        assert_eq!((said(3, 2).supported(), said(2, 4).supported()), (2, 2));
        let gone = MemberTable { removed: BTreeSet::from([4]), ..table };
        assert_eq!(gone.non_member(4), Some(NonMember::Removed));
    }
}
