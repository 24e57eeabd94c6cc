//! Makes the nodes' keys equal again after the cluster has had two histories. The ledger knows only the one that was kept.

use std::collections::BTreeSet;

use chat::ids::NodeId;
use cluster::Cluster;

use super::core::LedgerView;
use super::{KeySync, KeySyncError};

/// The epoch of a cluster that was never restored, and has had no accepted loss.
const FIRST_EPOCH: u32 = 1;

/// The nodes whose destroyed keys this process has taken over in an epoch.
#[derive(Default)]
pub(super) struct MergedPeers {
    epoch: u32,
    nodes: BTreeSet<NodeId>,
}

/// An unfit node may still have the history that was given up.
fn fit_peers(cluster: &Cluster) -> Vec<NodeId> {
    let peers = cluster.status().peers.into_iter();
    peers.filter(|it| it.node != cluster.node() && it.connected && it.unfit.is_none()).map(|it| it.node).collect()
}

impl KeySync {
    /// After a reset, takes the generations of a node that has kept its data. Both histories may have rotated the keys, and
    /// their generations then have equal numbers.
    pub(super) async fn check_keys(&self, cluster: &Cluster) -> Result<(), KeySyncError> {
        let Some(LedgerView { ledger, newest, .. }) = self.read_ledger(cluster)?.filter(|_| self.0.key_check.is_set())
        else {
            return Ok(());
        };
        if ledger.newest.min(newest) > 1 {
            self.adopt(cluster, ledger.generation).await?;
        }
        self.0.key_check.clear();
        Ok(())
    }

    async fn adopt(&self, cluster: &Cluster, generation: u32) -> Result<(), KeySyncError> {
        for node in fit_peers(cluster) {
            if let Some(contents) = self.0.fetch_vault(cluster, node).await.filter(|it| it.newest() >= generation) {
                return self.write(move |vault| vault.adopt(&contents)).await;
            }
        }
        Err(KeySyncError::Unchecked)
    }

    /// Destroys the keys that any peer has destroyed, once in each epoch. Otherwise the id of a user who was erased in the
    /// other history would work on some nodes only. A peer that does not answer is asked again at the next check.
    pub(super) async fn merge_peers(&self, cluster: &Cluster, merged: &mut MergedPeers) -> Result<(), KeySyncError> {
        let epoch = cluster.epoch();
        if merged.epoch != epoch {
            *merged = MergedPeers { epoch, nodes: [cluster.node()].into() };
        }
        if epoch <= FIRST_EPOCH
            || cluster.reached().iter().all(|(node, is_reached)| !is_reached || merged.nodes.contains(node))
        {
            return Ok(());
        }
        for node in fit_peers(cluster) {
            if !merged.nodes.contains(&node)
                && let Some(contents) = self.0.fetch_vault(cluster, node).await
            {
                self.write(move |vault| vault.take(&contents)).await?;
                merged.nodes.insert(node);
            }
        }
        Ok(())
    }
}
