//! Keeps the connections in line with the member table, and watches each of them.

use std::sync::Arc;

use chat::ids::{NodeId, ShardId};
use tokio::task::AbortHandle;

use super::reach;
use crate::context::ClusterInner;
use crate::leadership::failover;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::PeerConnection;
use crate::peer::message::PeerRequest;
use crate::remote::subscription;

/// Reads the member table whenever the metadata shard may have changed it, and watches new connections.
pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let Some(changed) = inner.replica(ShardId::META).map(|meta| meta.roster_changed.clone()) else { return };
    loop {
        tokio::select! {
            () = changed.notified() => inner.reload_member_table(),
            () = inner.peers_changed.notified() => {}
        }
        watch(&inner);
    }
}

/// Starts watching the connections that have no watcher.
pub(crate) fn watch(inner: &Arc<ClusterInner>) {
    inner.peers.spawn_watchers(|peer, connection| {
        let watchers: [AbortHandle; 3] = [
            tokio::spawn(watch_connection(inner.clone(), peer, connection.clone())).abort_handle(),
            tokio::spawn(failover::run(inner.clone(), peer, connection.clone(), inner.timing)).abort_handle(),
            tokio::spawn(reach::run(inner.clone(), peer, connection)).abort_handle(),
        ];
        watchers.into()
    });
}

/// Notifies the server when messages to `peer` may have been lost.
async fn watch_connection(inner: Arc<ClusterInner>, peer: NodeId, connection: PeerConnection) {
    let mut connected = connection.watch_connected();
    while connected.wait_for(|connected| *connected).await.is_ok() {
        inner.member_changes.send_replace(());
        inner.peer_reach.announce();
        // A restarted process may lead again. A node that rests repeats its message.
        inner.leaving.set(peer, false);
        if inner.leaving.contains(inner.node) {
            let _ = connection.call(PeerRequest::Leaving { leaving: true }, PEER_TIMEOUT).await;
        }
        subscription::announce(&inner, std::slice::from_ref(&connection));
        if connected.wait_for(|connected| !*connected).await.is_err() {
            return;
        }
        inner.member_changes.send_replace(());
        inner.peer_reach.forget(peer);
        inner.peer_reach.announce();
        inner.announced_shards.forget(peer);
        inner.peer_service.lost(peer);
        inner.subscriptions.source_lost.notify_one();
    }
}
