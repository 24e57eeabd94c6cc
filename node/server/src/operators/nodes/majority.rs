//! Refuses a removal that would stop the cluster. Without a majority, no further command could repair that.

use chat::errors::ErrorCode;
use chat::ids::NodeId;
use cluster::PeerStatus;
use node_base::operator_error::OperatorRefusal;

/// A node that runs may leave only if most of the others are reached.
pub(super) fn require_without(node: NodeId, peers: &[PeerStatus]) -> Result<(), OperatorRefusal> {
    let active = || peers.iter().filter(|peer| peer.state == "active");
    if !active().any(|peer| peer.node == node && peer.connected) {
        return Ok(());
    }
    let away: Vec<String> = active().filter(|peer| !peer.connected).map(|peer| format!("node {}", peer.node)).collect();
    let staying = active().count() - 1;
    if away.is_empty() || 2 * away.len() < staying {
        return Ok(());
    }
    let away = away.join(", ");
    let message =
        format!("without node {node}, too few nodes are reachable to accept writes: first start or remove {away}");
    Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn may_leave(node: NodeId, reached: &[bool]) -> bool {
        let peer =
            |(node, connected)| PeerStatus { node, connected, state: "active".to_owned(), ..PeerStatus::default() };
        let peers: Vec<PeerStatus> = (1..).zip(reached.iter().copied()).map(peer).collect();
        require_without(node, &peers).is_ok()
    }

    #[test]
    fn a_node_that_the_majority_needs_stays() {
        assert!(!may_leave(2, &[true, true, false]));
        assert!(!may_leave(2, &[true, true, true, false, false]));
        assert!(may_leave(3, &[true, true, false]));
        assert!(may_leave(2, &[true, true, true, false]));
        assert!(may_leave(2, &[true, true]));
    }
}
