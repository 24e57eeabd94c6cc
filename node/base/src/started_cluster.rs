//! Access to the cluster for parts that must exist before it. Its replicas and other nodes call them from the first
//! moment on.

use std::sync::{Arc, OnceLock};

use cluster::Cluster;
use futures_util::FutureExt;
use tokio::runtime::Handle;

use security::consented::{ConsentSource, Consented, OnConsent, load_consent};
use security::identity::Identity;

/// Clones share the cluster.
#[derive(Clone, Default)]
pub struct StartedCluster(Arc<OnceLock<(Cluster, Handle)>>);

impl StartedCluster {
    /// Called once, on the runtime that answers other nodes.
    pub fn set(&self, cluster: Cluster) {
        // There is no second call: a process composes one node.
        let _ = self.0.set((cluster, Handle::current()));
    }

    pub fn get(&self) -> Option<&Cluster> {
        self.0.get().map(|(cluster, _)| cluster)
    }

    /// The cluster, with the runtime that answers other nodes.
    pub fn with_runtime(&self) -> Option<&(Cluster, Handle)> {
        self.0.get()
    }
}

impl ConsentSource for StartedCluster {
    fn fetch(&self, identity: &Identity, reply: OnConsent) {
        // Before the cluster has started, no consent is known.
        let Some((cluster, runtime)) = self.with_runtime() else { return reply(Consented::default()) };
        if cluster.holds(cluster.home_shard(&identity.app, &identity.user))
            && let Some(consented) = load_consent(cluster, identity).now_or_never()
        {
            return reply(consented);
        }
        let cluster = cluster.clone();
        let identity = identity.clone();
        runtime.spawn(async move { reply(load_consent(&cluster, &identity).await) });
    }
}
