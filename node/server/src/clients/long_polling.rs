//! Finds the connection that a request of long polling belongs to, on this node or on another one. So a load balancer
//! may send each request to any node.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::ids::NodeId;
use cluster::pending_calls::Questions;
use cluster::{CallError, Cluster};
use node_base::net::connection::polled::{PollingAnswer, PollingCall, PollingRequest, WAIT_MS};
use node_base::net::http::{AddressSlot, SlotExemption};
use node_base::started_cluster::StartedCluster;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{broadcast, mpsc, oneshot};

use crate::clients::client_metrics::ClientMetrics;
use crate::peers::{PeerMessages, Topic};

const FORWARD_TIMEOUT: Duration = Duration::from_millis(WAIT_MS + 3_000);
/// Requests that wait for a pump. A client has at most three at once; further ones are answered with `Gone`.
const PUMP_CALLS: usize = 8;
/// HTTP connections that one login exempts from the limit of their address. Browsers open six to a host.
const EXEMPT_SLOTS: usize = 6;
/// An unused login is forgotten after this time, in case the message about its end was lost.
const LOGIN_TTL: Duration = Duration::from_secs(600);
/// One message to a large group answers thousands of requests at once, which can fill the queue to a peer.
const FULL_QUEUE_PAUSE: Duration = Duration::from_millis(20);
const FULL_QUEUE_TRIES: usize = 100;

/// Names a connection. Whoever knows it can use the connection, so it is never logged.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct PollingKey {
    pub(crate) node: NodeId,
    secret: [u8; 16],
}

impl PollingKey {
    pub(crate) fn random(node: NodeId) -> Option<Self> {
        let mut secret = [0; 16];
        getrandom::fill(&mut secret).ok()?;
        Some(Self { node, secret })
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (node, secret) = text.split_once('.')?;
        Some(Self { node: node.parse().ok()?, secret: u128::from_str_radix(secret, 16).ok()?.to_be_bytes() })
    }
}

impl fmt::Display for PollingKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{:032x}", self.node, u128::from_be_bytes(self.secret))
    }
}

/// Messages between nodes. The order of variants is the format.
#[derive(Serialize, Deserialize)]
enum PollingMessage {
    Ask { number: u64, secret: [u8; 16], request: PollingRequest },
    Answer { number: u64, answer: PollingAnswer },
    Ended { secret: [u8; 16] },
}

/// A connection whose session runs on this node.
struct PolledConnection {
    calls: mpsc::Sender<PollingCall>,
    /// The nodes that have forwarded its requests.
    forwarders: BTreeSet<NodeId>,
}

/// A connection of any node on which a user is known to have logged in.
struct PolledLogin {
    used_at: Instant,
    exemptions: VecDeque<SlotExemption>,
}

pub(crate) struct LongPolling {
    cluster: StartedCluster,
    metrics: Arc<ClientMetrics>,
    connections: Mutex<HashMap<[u8; 16], PolledConnection>>,
    logins: Mutex<HashMap<PollingKey, PolledLogin>>,
    forwarded: Questions<PollingAnswer>,
    lost_peers: broadcast::Sender<NodeId>,
}

impl LongPolling {
    pub(crate) fn new(cluster: StartedCluster, metrics: Arc<ClientMetrics>, peers: &mut PeerMessages) -> Arc<Self> {
        let polling = Arc::new(Self {
            cluster,
            metrics,
            connections: Mutex::default(),
            logins: Mutex::default(),
            forwarded: Questions::default(),
            lost_peers: broadcast::channel(64).0,
        });
        let this = polling.clone();
        peers.on(Topic::LongPolling, move |from, message| this.on_message(from, message));
        let this = polling.clone();
        peers.on_lost(move |peer| {
            this.logins.lock().retain(|key, _| key.node != peer);
            let _ = this.lost_peers.send(peer);
        });
        polling
    }

    /// Adds a connection of this node, unless it has `most` already. Returns the requests for its pump.
    pub(crate) fn add(&self, key: PollingKey, most: usize) -> Option<mpsc::Receiver<PollingCall>> {
        let mut connections = self.connections.lock();
        if connections.len() >= most {
            return None;
        }
        let (calls, receiver) = mpsc::channel(PUMP_CALLS);
        connections.insert(key.secret, PolledConnection { calls, forwarders: BTreeSet::new() });
        self.metrics.set_polling_connections(connections.len());
        Some(receiver)
    }

    /// Called when the pump has ended.
    pub(crate) async fn remove(&self, key: PollingKey) {
        let forwarders = {
            let mut connections = self.connections.lock();
            let removed = connections.remove(&key.secret);
            self.metrics.set_polling_connections(connections.len());
            removed.map(|connection| connection.forwarders).unwrap_or_default()
        };
        self.logins.lock().remove(&key);
        let Some(cluster) = self.cluster.get() else { return };
        for node in forwarders {
            send_patiently(cluster, node, PollingMessage::Ended { secret: key.secret }).await;
        }
    }

    /// Returns true if a user is known to have logged in on the connection. Then `slot`, that of the request's HTTP
    /// connection, does not count for its address while the login lasts.
    pub(crate) fn exempt(&self, key: PollingKey, slot: Option<&Arc<AddressSlot>>) -> bool {
        let mut logins = self.logins.lock();
        let Some(login) = logins.get_mut(&key) else { return false };
        login.used_at = Instant::now();
        if let Some(exemption) = slot.and_then(AddressSlot::exempt) {
            login.exemptions.truncate(EXEMPT_SLOTS - 1);
            login.exemptions.push_front(exemption);
        }
        true
    }

    /// Passes a request to the connection's pump, wherever that runs.
    pub(crate) async fn call(&self, key: PollingKey, request: PollingRequest) -> PollingAnswer {
        let answer = match self.cluster.get() {
            Some(cluster) if cluster.node() != key.node => self.forward(cluster, key, request).await,
            _ => self.call_pump(key.secret, request, None).await.ok(),
        };
        let answer = answer.unwrap_or(PollingAnswer::Gone);
        match answer {
            PollingAnswer::Open { is_authenticated: true } => self.remember_login(key),
            PollingAnswer::Gone => drop(self.logins.lock().remove(&key)),
            _ => {}
        }
        answer
    }

    fn remember_login(&self, key: PollingKey) {
        let mut logins = self.logins.lock();
        if logins.len() == logins.capacity() {
            logins.retain(|_, login| login.used_at.elapsed() < LOGIN_TTL);
        }
        logins.entry(key).or_insert_with(|| PolledLogin { used_at: Instant::now(), exemptions: VecDeque::new() });
    }

    fn call_pump(
        &self,
        secret: [u8; 16],
        request: PollingRequest,
        forwarder: Option<NodeId>,
    ) -> oneshot::Receiver<PollingAnswer> {
        let (reply, answer) = oneshot::channel();
        if let Some(connection) = self.connections.lock().get_mut(&secret) {
            connection.forwarders.extend(forwarder);
            let _ = connection.calls.try_send((request, reply));
        }
        answer
    }

    async fn forward(&self, cluster: &Cluster, key: PollingKey, request: PollingRequest) -> Option<PollingAnswer> {
        let PollingKey { node, secret } = key;
        let mut lost_peers = self.lost_peers.subscribe();
        let lost = async { while lost_peers.recv().await.is_ok_and(|peer| peer != node) {} };
        let send = |number| {
            cluster.send_message(node, Topic::LongPolling.encode(&PollingMessage::Ask { number, secret, request }))
        };
        tokio::select! {
            biased;
            answer = self.forwarded.ask(node, FORWARD_TIMEOUT, send) => answer.ok(),
            () = lost => None,
        }
    }

    fn on_message(&self, from: NodeId, message: PollingMessage) {
        match message {
            PollingMessage::Answer { number, answer } => self.forwarded.answered(from, number, answer),
            PollingMessage::Ended { secret } => drop(self.logins.lock().remove(&PollingKey { node: from, secret })),
            PollingMessage::Ask { number, secret, request } => {
                let Some((cluster, runtime)) = self.cluster.with_runtime() else { return };
                let cluster = cluster.clone();
                let answer = self.call_pump(secret, request, Some(from));
                runtime.spawn(async move {
                    let answer = answer.await.unwrap_or(PollingAnswer::Gone);
                    send_patiently(&cluster, from, PollingMessage::Answer { number, answer }).await;
                });
            }
        }
    }
}

/// Waits for room in the queue to `node`. If the connection is lost, that node notices it by itself.
async fn send_patiently(cluster: &Cluster, node: NodeId, message: PollingMessage) {
    let Some(message) = Topic::LongPolling.try_encode(&message) else { return };
    for _ in 0..FULL_QUEUE_TRIES {
        if matches!(cluster.send_message(node, message.clone()), Ok(()) | Err(CallError::Unreachable)) {
            return;
        }
        tokio::time::sleep(FULL_QUEUE_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_key_is_refused_or_means_the_same_again() {
        crate::mangled::each_text(&["3.00112233445566778899aabbccddeeff"], |text| {
            assert!(PollingKey::parse(text).is_none_or(|key| PollingKey::parse(&key.to_string()) == Some(key)));
            PollingKey::parse(text).is_some()
        });
    }
}
