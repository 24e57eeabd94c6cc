//! Connects the checkpoints of the audit logs with the other nodes of the cluster.

use chat::command::{ClusterCommand, Command};
use chat::ids::{NodeId, ShardId};
use chat::state::checkpoint::{self, Checkpoint};
use node_base::started_cluster::StartedCluster;
use security::detect;
use security::watch::Detector;
use security::watch::signals::of_node;
use security::witness::{AuditMessage, Peers};

use crate::peers::Topic;

/// Connects the checkpoints of the audit logs with the other nodes, and with this node's detection. There are no other
/// nodes until the cluster has started.
pub(super) struct AuditPeers(pub(super) StartedCluster, pub(super) Detector);

impl Peers for AuditPeers {
    fn connected_nodes(&self) -> Vec<NodeId> {
        let Some(cluster) = self.0.get() else { return Vec::new() };
        let others = cluster.reached().into_iter().filter(|(node, reached)| *node != cluster.node() && *reached);
        others.map(|(node, _)| node).collect()
    }

    fn send(&self, node: NodeId, message: AuditMessage) {
        if let Some(cluster) = self.0.get() {
            // Ignore send errors: the peer asks again.
            let _ = cluster.send_message(node, Topic::Audit.encode(&message));
        }
    }

    fn store_checkpoint(&self, checkpoint: Checkpoint) {
        let Some(cluster) = self.0.get().cloned() else { return };
        let kept = self.stored_checkpoints();
        let is_same_log = |known: &Checkpoint| (known.node, &known.log) == (checkpoint.node, &checkpoint.log);
        let is_kept = kept.iter().any(|known| is_same_log(known) && known.size >= checkpoint.size);
        let command = Command::Cluster(ClusterCommand::KeepCheckpoint { checkpoint });
        if !is_kept {
            actix::spawn(async move {
                if let Err(error) = cluster.submit(ShardId::META, command).await {
                    tracing::debug!(%error, "cannot store a checkpoint in the cluster yet");
                }
            });
        }
    }

    fn stored_checkpoints(&self) -> Vec<Checkpoint> {
        let meta = self.0.get().and_then(|cluster| cluster.view(ShardId::META));
        meta.and_then(|meta| checkpoint::all(&meta).ok()).unwrap_or_default()
    }

    fn has_legal_holds(&self) -> Option<bool> {
        self.0.get()?.has_legal_holds()
    }

    fn report_fork(&self, node: NodeId, log: &str) {
        let reason = Some("checkpoint_inconsistent");
        let log = Some(log.to_owned());
        self.1.observe(of_node(detect::Kind::LogProblem, node, reason, log));
    }
}
