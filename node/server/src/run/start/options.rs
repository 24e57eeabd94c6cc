//! Options for the parts of a node, from its configuration.

use std::sync::Arc;

use cluster::{Clock, ClusterOptions, Housekeeping, Peer, PeerTls, Scrubbing, Timing, Versions};
use node_base::config::{Compact, NodeConfig, NodeKeys};
use node_base::started_cluster::StartedCluster;
use security::SecurityOptions;
use security::network::Networks;
use security::watch::Detector;
use storage::Engine;
use storage::vault::Vault;

use crate::operators::compaction::CompactionOptions;

pub(super) fn cluster_options(config: &NodeConfig, engine: &Engine, clock: Clock, tls: PeerTls) -> ClusterOptions {
    ClusterOptions {
        node: config.node.id,
        cluster: config.cluster.id.clone(),
        members: config.members().iter().map(|member| Peer { id: member.id, address: member.peer.clone() }).collect(),
        joined: config.cluster.joined,
        shards: config.cluster.shards,
        listen: config.peer.listen,
        tls,
        timing: Timing {
            heartbeat: config.cluster.heartbeat,
            election_min: config.cluster.election_min,
            election_max: config.cluster.election_max,
            peer_wait: match std::env::var_os(node_control::local::NO_PEERS_VARIABLE) {
                Some(_) => std::time::Duration::ZERO,
                None => Timing::default().peer_wait,
            },
        },
        housekeeping: Housekeeping {
            sweep_every: config.retention.sweep_every,
            purge_every: config.retention.purge_every,
            collect_every: config.retention.collect_every,
            log_keep_entries: config.retention.log_keep_entries,
            replace_after: config.cluster.replace_after,
        },
        level: chat::level::NEWEST,
        founding_level: config.cluster.level,
        versions: Versions::default(),
        engine: engine.clone(),
        clock,
        scrub: Scrubbing { every: config.storage.scrub_every, bytes_per_s: config.storage.scrub_bytes_per_s },
        copy_bytes_per_s: config.storage.copy_bytes_per_s,
    }
}

pub(super) fn security_options(
    config: &NodeConfig,
    keys: &NodeKeys,
    vault: &Vault,
    (watch, networks): (&Detector, Arc<Networks>),
    cluster: &StartedCluster,
) -> SecurityOptions {
    SecurityOptions {
        dir: config.audit_dir(),
        cluster: config.cluster.id.clone(),
        node: config.node.id,
        node_key: keys.node.clone(),
        cluster_key: keys.cluster.clone(),
        vault: vault.clone(),
        retention: config.security.retention(),
        networks,
        hook: watch.hook(),
        consents: Some(Arc::new(cluster.clone())),
        peers: Some(Box::new(super::audit_peers::AuditPeers(cluster.clone(), watch.clone()))),
    }
}

pub(super) fn compaction_options(config: &NodeConfig) -> CompactionOptions {
    CompactionOptions {
        when: config.compaction(),
        automatic: config.storage.compact == Compact::Auto,
        pause: config.storage.compact_pause,
        stop_below: config.storage.stop_below_bytes,
    }
}
