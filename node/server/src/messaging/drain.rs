//! Draining: the node hands over its leaderships and sends its clients to other nodes, and takes them back later.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::Cluster;

use crate::messaging::delivery::DeliveryHandle;
use crate::messaging::directory::SessionRegistry;

/// Limit for handing over leadership. The remaining shards elect new leaders once this node's lease ends.
const RESIGN_TIMEOUT: Duration = Duration::from_secs(3);
/// Clients of an isolated node reconnect elsewhere, spread over this time.
const ISOLATION_SPREAD: Duration = Duration::from_millis(500);
/// Clients of an unfit node reconnect elsewhere, spread over this time. After twice as long, the rest is ended.
const UNFIT_SPREAD: Duration = Duration::from_millis(250);
/// Time that connections have to close after their clients were asked to reconnect elsewhere.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(1_300);
/// Interval at which a drained node ends the sessions that it still has.
const END_INTERVAL: Duration = Duration::from_millis(250);

/// Reasons to accept no clients or to lead no shards, besides [`Cluster::drains`]. One is enough.
#[derive(Default)]
struct Restrictions {
    /// An operator drained the node, or it is stopping.
    drained: AtomicBool,
    /// The node cannot follow the other nodes.
    behind: AtomicBool,
    /// Incident response isolated the node: it serves no clients.
    isolated: AtomicBool,
    /// Incident response set the node to rest: it leads no shards.
    resting: AtomicBool,
}

/// Stops and resumes the work of a node.
#[derive(Clone)]
pub struct DrainControl {
    pub cluster: Cluster,
    pub delivery: DeliveryHandle,
    pub sessions: SessionRegistry,
    restrictions: Arc<Restrictions>,
}

impl DrainControl {
    pub fn new(cluster: Cluster, delivery: DeliveryHandle, sessions: SessionRegistry) -> Self {
        Self { cluster, delivery, sessions, restrictions: Arc::default() }
    }

    /// Accepts no new connections, hands over leadership, and asks the clients to reconnect elsewhere, spread over
    /// `spread`.
    pub async fn drain(&self, spread: Duration) {
        tracing::info!(event = "node_draining", "draining: handing over leadership and clients");
        self.restrictions.drained.store(true, Ordering::Relaxed);
        self.sessions.close();
        let shards = self.cluster.resign(RESIGN_TIMEOUT).await;
        if self.sessions.connections() > 0 {
            self.delivery.reconnect_all(spread).await;
            actix::spawn(self.clone().end_remaining_sessions());
            let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.sessions.wait_until_empty()).await;
        }
        // Shards that no other node could lead, and clients that did not leave.
        let connections = self.sessions.connections();
        tracing::info!(event = "node_drained", shards, connections, "drained");
    }

    /// Delivery only reaches sessions that have resumed. This ends the others, and those whose login was under way. A
    /// session drops its connection if the client ignores the close frame.
    async fn end_remaining_sessions(self) {
        while self.is_draining() && self.sessions.connections() > 0 {
            self.sessions.end_all();
            tokio::time::sleep(END_INTERVAL).await;
        }
    }

    /// Serves clients and leads shards again.
    pub async fn resume(&self) {
        tracing::info!(event = "node_resumed", "resumed: serving clients and leading shards again");
        self.restrictions.drained.store(false, Ordering::Relaxed);
        self.admit_if_allowed();
        self.lead_if_allowed().await;
    }

    /// Applies the restrictions of incident response: an isolated node serves no clients, a resting one leads no
    /// shards.
    pub(crate) async fn restrict(&self, isolated: bool, resting: bool) {
        let was_isolated = self.restrictions.isolated.swap(isolated, Ordering::Relaxed);
        let was_resting = self.restrictions.resting.swap(resting, Ordering::Relaxed);
        if (isolated, resting) == (was_isolated, was_resting) {
            return;
        }
        tracing::warn!(
            event = "node_held_back",
            isolated,
            resting,
            "incident response changed the restrictions of this node"
        );
        if isolated {
            self.sessions.close();
        }
        if isolated || resting {
            self.cluster.resign(RESIGN_TIMEOUT).await;
        }
        if isolated {
            self.delivery.reconnect_all(ISOLATION_SPREAD).await;
            // Clients that did not leave by themselves.
            self.sessions.end_all();
        } else {
            self.admit_if_allowed();
            self.lead_if_allowed().await;
        }
    }

    /// Leads shards again, unless there is a reason not to.
    async fn lead_if_allowed(&self) {
        let Restrictions { drained, isolated, resting, .. } = &*self.restrictions;
        if ![drained, isolated, resting].iter().any(|reason| reason.load(Ordering::Relaxed)) {
            self.cluster.return_to_duty().await;
        }
    }

    /// Accepts no clients as long as `behind` holds, and asks the current ones once to reconnect elsewhere.
    pub(crate) fn set_behind(&self, behind: bool, spread: Duration) {
        if self.restrictions.behind.swap(behind, Ordering::Relaxed) == behind {
            return;
        }
        if !behind {
            return self.admit_if_allowed();
        }
        tracing::warn!(
            event = "clients_sent_elsewhere",
            "this node cannot keep up with its peers: clients are sent to other nodes"
        );
        self.sessions.close();
        let delivery = self.delivery.clone();
        actix::spawn(async move { delivery.reconnect_all(spread).await });
    }

    /// Serves no clients while the node drains because it is unfit. The cluster hands over the shards itself. Runs as
    /// long as the node does.
    pub(crate) async fn follow_fitness(self) {
        let mut drains = self.cluster.drain_changes();
        while drains.wait_for(|drains| *drains).await.is_ok() {
            self.sessions.close();
            // A worker may be waiting for the disk, and must not keep the clients of the others here.
            let _ = tokio::time::timeout(2 * UNFIT_SPREAD, self.delivery.reconnect_all(UNFIT_SPREAD)).await;
            while self.cluster.drains() {
                self.sessions.end_all();
                let _ = tokio::time::timeout(END_INTERVAL, drains.changed()).await;
            }
            self.admit_if_allowed();
        }
    }

    fn admit_if_allowed(&self) {
        if self.refusal().is_none() && !self.cluster.drains() {
            self.sessions.open();
        }
    }

    /// The restriction for which the node accepts no clients, if there is one.
    pub(crate) fn refusal(&self) -> Option<&'static str> {
        let Restrictions { drained, behind, isolated, .. } = &*self.restrictions;
        let reasons = [
            (drained, "the node is drained: undo that with campanile node resume"),
            (isolated, "incident response has isolated the node: campanile security blocks"),
            (behind, "the node cannot keep up with the other nodes, and sends its clients to them"),
        ];
        reasons.into_iter().find(|(applies, _)| applies.load(Ordering::Relaxed)).map(|(_, reason)| reason)
    }

    pub fn is_draining(&self) -> bool {
        self.restrictions.drained.load(Ordering::Relaxed)
    }
}
