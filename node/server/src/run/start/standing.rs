//! Finds nodes that join, become active or leave, for the audit log. The cluster does these steps by itself once an
//! operator has asked for them, and every node records what it sees.

use std::collections::BTreeMap;

use chat::ids::NodeId;
use cluster::PeerStatus;

/// The state of each node of the cluster: `joining`, `active` or `leaving`.
#[derive(Debug, Default)]
pub(super) struct MemberStates(Option<BTreeMap<NodeId, String>>);

impl MemberStates {
    /// Returns the changes since the last call, as they are recorded. The first call returns none.
    pub(super) fn update(&mut self, peers: &[PeerStatus]) -> Vec<(NodeId, String)> {
        let current: BTreeMap<NodeId, String> = peers.iter().map(|peer| (peer.node, peer.state.clone())).collect();
        let Some(previous) = self.0.replace(current.clone()) else { return Vec::new() };
        let changed = current.iter().filter(|(node, state)| previous.get(node) != Some(state));
        let removed =
            previous.keys().filter(|node| !current.contains_key(node)).map(|node| (*node, "removed".to_owned()));
        changed.map(|(node, state)| (*node, state.clone())).chain(removed).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers(states: &[(NodeId, &str)]) -> Vec<PeerStatus> {
        let peer = |(node, state): &(NodeId, &str)| PeerStatus {
            node: *node,
            address: String::new(),
            connected: true,
            leaving: false,
            state: (*state).to_owned(),
            zone: String::new(),
            client: String::new(),
            admin: String::new(),
            version: None,
            release: None,
            supports: None,
            refused: None,
            ..PeerStatus::default()
        };
        states.iter().map(peer).collect()
    }

    #[test]
    fn each_change_is_told_once() {
        let mut states = MemberStates::default();
        assert_eq!(states.update(&peers(&[(1, "active")])), []);
        let joined = states.update(&peers(&[(1, "active"), (2, "joining")]));
        assert_eq!(joined, [(2, "joining".to_owned())]);
        assert_eq!(states.update(&peers(&[(1, "active"), (2, "joining")])), []);
        let changed = states.update(&peers(&[(1, "leaving"), (2, "active")]));
        assert_eq!(changed, [(1, "leaving".to_owned()), (2, "active".to_owned())]);
        assert_eq!(states.update(&peers(&[(2, "active")])), [(1, "removed".to_owned())]);
    }
}
