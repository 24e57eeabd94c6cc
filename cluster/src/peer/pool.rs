//! The connections to all other nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use parking_lot::RwLock;
use rustls::ClientConfig;
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::timeout;

use super::connection::{ConnectionOptions, PeerConnection};
use super::hello::{Hello, Versions};
use super::message::PeerRequest;
use crate::identity::Identity;
use crate::level::FeatureLevels;
use crate::roster::{ClusterMember, MemberTable};

/// A node that calls from a new address may be a copy. This one may have just started, and tries the old address first.
const OLD_ADDRESS_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) struct PeerPool {
    pub(crate) identity: Arc<Identity>,
    cluster: String,
    node: NodeId,
    versions: Versions,
    feature_levels: Arc<FeatureLevels>,
    tls: Arc<ClientConfig>,
    /// Set when a peer reports that this node was removed.
    pub(crate) expelled: Arc<watch::Sender<bool>>,
    /// The address at which peers reach this node.
    own_address: String,
    /// The addresses that connecting peers have reported for themselves. After a node's address has changed, the member
    /// table has the old one until the metadata shard learns of the new one.
    reported_addresses: RwLock<BTreeMap<NodeId, String>>,
    peers: RwLock<BTreeMap<NodeId, PooledPeer>>,
}

struct PooledPeer {
    connection: PeerConnection,
    addresses: Vec<String>,
    /// Tasks that watch the connection and end with it.
    watchers: Vec<AbortHandle>,
}

impl Drop for PooledPeer {
    fn drop(&mut self) {
        self.watchers.iter().for_each(AbortHandle::abort);
    }
}

impl PeerPool {
    pub(crate) fn new(
        cluster: String,
        node: NodeId,
        versions: Versions,
        level: Arc<FeatureLevels>,
        tls: Arc<ClientConfig>,
        identity: Identity,
        reached: String,
    ) -> Self {
        Self {
            cluster,
            node,
            versions,
            feature_levels: level,
            tls,
            identity: Arc::new(identity),
            expelled: Arc::default(),
            own_address: reached,
            reported_addresses: RwLock::default(),
            peers: RwLock::default(),
        }
    }

    /// Stores the address that a connecting peer has reported. Returns whether it is new.
    pub(crate) fn report_address(&self, node: NodeId, address: &str) -> bool {
        // Compares only the first address, because the others may be outdated.
        let known = self.peers.read().get(&node).is_none_or(|peer| peer.addresses[..1] == [address]);
        if !known {
            self.reported_addresses.write().insert(node, address.to_owned());
        }
        !known
    }

    /// The addresses of a member, with the one that it has reported first.
    fn addresses(&self, member: &ClusterMember) -> Vec<String> {
        let reported = self.reported_addresses.read().get(&member.id).cloned();
        let known = member.addresses.iter().filter(|address| reported.as_ref() != Some(address)).cloned();
        reported.iter().cloned().chain(known).collect()
    }

    pub(crate) fn get(&self, node: NodeId) -> Option<PeerConnection> {
        self.peers.read().get(&node).map(|peer| peer.connection.clone())
    }

    pub(crate) fn all(&self) -> Vec<PeerConnection> {
        self.peers.read().values().map(|peer| peer.connection.clone()).collect()
    }

    pub(crate) fn connected(&self, node: NodeId) -> bool {
        self.peers.read().get(&node).is_some_and(|peer| peer.connection.connected())
    }

    /// Returns the address of another process of the node that has sent `hello`, if there is one that answers.
    pub(crate) async fn other_process(&self, hello: &Hello) -> Option<String> {
        let process = hello.process();
        let (connection, has_moved) = {
            let peers = self.peers.read();
            let peer = peers.get(&hello.node)?;
            (peer.connection.clone(), !hello.address.is_empty() && !peer.addresses.contains(&hello.address))
        };
        if has_moved {
            let mut connected = connection.watch_connected();
            let _ =
                timeout(OLD_ADDRESS_TIMEOUT, async { connected.wait_for(|connected| *connected).await.is_ok() }).await;
        }
        if connection.hello().process == process {
            return None;
        }
        connection.call_while_heard(PeerRequest::Reach).await.ok()?;
        // The connection may be a new one.
        Some(connection.hello())
            .filter(|hello| hello.version.is_some() && hello.process != process)
            .map(|hello| hello.address)
    }

    /// Connects to all members of the table and closes all other connections.
    pub(crate) fn sync_with(&self, table: &MemberTable) {
        self.identity.follow(table);
        let mut peers = self.peers.write();
        peers.retain(|node, peer| {
            table.peers().any(|member| member.id == *node && self.addresses(member) == peer.addresses)
        });
        for member in table.peers().filter(|member| member.id != self.node && !member.addresses.is_empty()) {
            peers.entry(member.id).or_insert_with(|| {
                let addresses = self.addresses(member);
                let connection = PeerConnection::start(ConnectionOptions {
                    versions: self.versions,
                    feature_levels: self.feature_levels.clone(),
                    cluster: self.cluster.clone(),
                    node: self.node,
                    peer: member.id,
                    addresses: addresses.clone(),
                    own_address: self.own_address.clone(),
                    tls: self.tls.clone(),
                    expelled: self.expelled.clone(),
                    identity: self.identity.clone(),
                });
                PooledPeer { connection, addresses, watchers: Vec::new() }
            });
        }
    }

    /// Starts the tasks of `watch` for each connection that has none.
    pub(crate) fn spawn_watchers(&self, watch: impl Fn(NodeId, PeerConnection) -> Vec<AbortHandle>) {
        let mut peers = self.peers.write();
        for (node, peer) in peers.iter_mut().filter(|(_, peer)| peer.watchers.is_empty()) {
            peer.watchers = watch(*node, peer.connection.clone());
        }
    }
}

#[cfg(test)]
impl PeerPool {
    /// The pool of a node without peers.
    pub(crate) fn empty() -> Self {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("the provider has them")
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth();
        Self::new(
            String::new(),
            1,
            Versions::default(),
            Arc::new(FeatureLevels::new(1)),
            Arc::new(tls),
            Identity::new(1, None, None).expect("there is no record to decode"),
            String::new(),
        )
    }
}
