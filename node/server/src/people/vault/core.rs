//! Decides how a node brings its vault in line with the cluster's ledger.

use chat::ids::NodeId;
use chat::state::record::{LedgerHead, NodeVault};

/// The state of the ledger and of this node's vault.
#[derive(Debug, Clone)]
pub(super) struct LedgerView {
    pub(super) own: NodeId,
    pub(super) ledger: LedgerHead,
    /// The reported states of all nodes' vaults.
    pub(super) vaults: Vec<(NodeId, NodeVault)>,
    /// Number of subjects in the ledger, from the beginning, whose keys are destroyed in this vault.
    pub(super) purged: u64,
    /// The newest generation in this vault, and the one that seals here.
    pub(super) newest: u32,
    pub(super) active: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KeyStep {
    /// Destroys the keys of subjects in the ledger, beginning after this one.
    Purge { after: u64 },
    /// Creates a generation of keys.
    Make { generation: u32 },
    /// Fetches keys from one of these nodes.
    Fetch { from: Vec<NodeId> },
    /// Seals with this generation from now on.
    Activate { generation: u32 },
    /// Reports the state of this vault.
    Report { vault: NodeVault },
}

impl LedgerView {
    /// Skips the subjects that were destroyed before the node started. The vault's `stored` position and the node's
    /// report must both cover them, because either the vault or the ledger may have gone back to an earlier state.
    pub(super) fn resumed(mut self, stored: u64) -> Self {
        let reported = self.vaults.iter().find(|(node, _)| *node == self.own).map_or(0, |(_, vault)| vault.purged);
        self.purged = self.purged.max(stored.min(reported));
        self
    }

    /// Returns the most urgent step. `None` if there is nothing to do.
    pub(super) fn next(&self) -> Option<KeyStep> {
        let LedgerHead { length, generation, newest, maker } = self.ledger;
        if self.purged < length {
            return Some(KeyStep::Purge { after: self.purged });
        }
        let is_newer = |(node, vault): &(NodeId, NodeVault)| *node != self.own && vault.generation > self.newest;
        let from: Vec<NodeId> = self.vaults.iter().filter(|known| is_newer(known)).map(|(node, _)| *node).collect();
        if !from.is_empty() {
            return Some(KeyStep::Fetch { from });
        }
        // Only after the fetch, because a maker whose keys went back in time would create other keys with the same number.
        if self.newest < newest && maker == self.own {
            return Some(KeyStep::Make { generation: newest });
        }
        if self.active != generation && self.newest >= generation {
            return Some(KeyStep::Activate { generation });
        }
        let vault = NodeVault { purged: self.purged, generation: self.newest };
        let is_reported = self.vaults.iter().any(|(node, said)| *node == self.own && *said == vault);
        (!is_reported).then_some(KeyStep::Report { vault })
    }

    /// True if this node has destroyed all keys that it should, and has all others.
    pub(super) fn may_serve(&self) -> bool {
        self.purged == self.ledger.length && self.newest >= self.ledger.generation
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vault(purged: u64, generation: u32) -> NodeVault {
        NodeVault { purged, generation }
    }

    #[test]
    fn a_node_that_was_away_destroys_first_then_fetches_and_says_so_last() {
        let ledger = LedgerHead { length: 7, generation: 3, newest: 3, maker: 1 };
        let vaults = vec![(1, vault(7, 3)), (2, vault(5, 2)), (3, vault(7, 3))];
        let mut seen = LedgerView { own: 2, ledger, vaults, purged: 5, newest: 2, active: 1 };
        assert!(!seen.may_serve());
        assert_eq!(seen.next(), Some(KeyStep::Purge { after: 5 }));
        seen.purged = 7;
        assert!(!seen.may_serve(), "it could not read what is new");
        assert_eq!(seen.next(), Some(KeyStep::Fetch { from: vec![1, 3] }));
        seen.newest = 3;
        assert!(seen.may_serve());
        assert_eq!(seen.next(), Some(KeyStep::Activate { generation: 3 }));
        seen.active = 3;
        assert_eq!(seen.next(), Some(KeyStep::Report { vault: vault(7, 3) }));
        seen.vaults[1].1 = vault(7, 3);
        assert_eq!(seen.next(), None);
    }

    #[test]
    fn a_start_skips_only_what_both_the_vault_and_its_report_cover() {
        let ledger = LedgerHead { length: 7, generation: 1, newest: 1, maker: 1 };
        for (own, stored, after) in [(2, 4, 4), (2, 9, 5), (2, 0, 0), (3, 4, 0)] {
            let vaults = vec![(1, vault(7, 1)), (2, vault(5, 1))];
            let seen = LedgerView { own, ledger, vaults, purged: 0, newest: 1, active: 1 };
            assert_eq!(seen.resumed(stored).next(), Some(KeyStep::Purge { after }));
        }
    }

    #[test]
    fn rolled_back_maker_fetches_its_generation() {
        let ledger = LedgerHead { length: 0, generation: 2, newest: 2, maker: 1 };
        let vaults = vec![(1, vault(0, 2)), (2, vault(0, 2))];
        let seen = LedgerView { own: 1, ledger, vaults, purged: 0, newest: 1, active: 1 };
        assert_eq!(seen.next(), Some(KeyStep::Fetch { from: vec![2] }));
    }

    #[test]
    fn a_generation_is_made_by_one_node_and_seals_when_the_cluster_says_so() {
        let ledger = LedgerHead { length: 0, generation: 1, newest: 2, maker: 1 };
        let vaults = vec![(1, vault(0, 1)), (2, vault(0, 1))];
        let mut seen = LedgerView { own: 2, ledger, vaults, purged: 0, newest: 1, active: 1 };
        assert_eq!(seen.next(), None, "it is not this node's to make");
        seen.own = 1;
        assert_eq!(seen.next(), Some(KeyStep::Make { generation: 2 }));
        seen.newest = 2;
        assert_eq!(seen.next(), Some(KeyStep::Report { vault: vault(0, 2) }), "it does not seal yet");
    }
}
