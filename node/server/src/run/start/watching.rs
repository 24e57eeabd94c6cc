//! Checks replicas, peers and certificates as long as the node runs, and sends signals to detection.

use std::time::Duration;

use chat::ids::NodeId;
use cluster::Cluster;
use node_base::clock::unix_ms;
use node_base::log_output;
use node_base::tls::CertificateFiles;
use node_control::exit::Exit;
use security::SecurityLog;
use security::watch::Detector;
use security::watch::gate::PeerGate;
use security::watch::node_health::NodeHealth;
use security::watch::signals::of_certificate;
use storage::Engine;
use storage::vault::Vault;

use super::standing::MemberStates;

/// Interval of the check for failed replicas.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Number of checks after which a node reports that it reaches no other one. A restart of all nodes takes less.
const CHECKS_ALONE: u32 = 10;

/// Records nodes that join and leave. The process ends if a replica has failed, since its consensus cannot be revived
/// inside the process.
pub(super) async fn watch_replicas(
    cluster: Cluster,
    engine: Engine,
    vault: Vault,
    security: SecurityLog,
    detector: Detector,
) {
    let mut member_states = MemberStates::default();
    let mut node_health = NodeHealth::default();
    let mut peer_gate = PeerGate::default();
    let mut checks_alone = 0;
    loop {
        cluster.jobs().ticks.next(CHECK_INTERVAL).await;
        let status = cluster.status();
        for (node, state) in member_states.update(&status.peers) {
            security.membership(node, state);
        }
        let isolation = status.isolation();
        checks_alone = if isolation.is_some() { checks_alone + 1 } else { 0 };
        if let Some(reason) = isolation.filter(|_| checks_alone == CHECKS_ALONE) {
            tracing::warn!(event = "node_isolated", "{reason}");
        }
        let signals = node_health.check(cluster.node(), &status, security.has_failed(), vault.unopened());
        let rejected = peer_gate.inspect(cluster.node(), unix_ms(), cluster.take_rejected_peers());
        signals.into_iter().chain(rejected).for_each(|signal| detector.observe(signal));
        // After a failed write, the storage ends the process itself, with the exit code that names the cause.
        if engine.failed().is_some() {
            continue;
        }
        if let Some(failed) = status.shards.into_iter().find_map(|shard| Some((shard.shard, shard.failed?))) {
            let (shard, reason) = failed;
            tracing::error!(event = "replica_failed", %shard, why = reason, "a replica has failed: exiting");
            log_output::flush();
            std::process::exit(i32::from(Exit::Replica as u8));
        }
    }
}

/// Reloads certificates whose files change, and reports those that expire soon or cannot be used.
pub(super) fn watch_certificates(all: [CertificateFiles; 2], detector: &Detector, node: NodeId) {
    for files in all {
        let detector = detector.clone();
        let name = files.name();
        tokio::spawn(files.watch(move |trouble| detector.observe(of_certificate(node, &name, trouble))));
    }
}
