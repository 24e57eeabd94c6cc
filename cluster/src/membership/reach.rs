//! Asks each peer regularly which members it reaches. That shows which nodes are fit to lead, and detects a broken
//! connection long before TCP does.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use tokio::time::{MissedTickBehavior, interval};

use crate::context::ClusterInner;
use crate::peer::connection::{CallError, PeerConnection};
use crate::peer::message::{PeerRequest, Response};

/// Interval of the requests.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);
/// While all nodes agree about who is there, about this many peers are asked in one interval. The first node that misses
/// a peer makes the others ask, too.
const PEERS_PER_INTERVAL: u64 = 8;
/// Timeout of a request. The connection is then made again.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Watches one peer.
pub(crate) async fn run(inner: Arc<ClusterInner>, peer: NodeId, connection: PeerConnection) {
    let mut ticker = interval(REQUEST_INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for tick in inner.node.wrapping_add(peer).. {
        ticker.tick().await;
        if !connection.connected() {
            inner.peer_reach.set(peer, None);
            continue;
        }
        let peers = inner.member_table().members.len().saturating_sub(1) as u64;
        if !tick.is_multiple_of(peers.div_ceil(PEERS_PER_INTERVAL).max(1)) && inner.peer_reach.is_settled() {
            continue;
        }
        match connection.call(PeerRequest::Reach, RESPONSE_TIMEOUT).await {
            Ok(Response::Reach(nodes)) => {
                if nodes != inner.reachable_members() {
                    inner.peer_reach.unsettle();
                }
                inner.peer_reach.set(peer, Some(nodes));
            }
            // The peer is overloaded, but it is there.
            Ok(_) | Err(CallError::Overloaded | CallError::Unreachable) => {}
            Err(CallError::NoAnswer) => {
                tracing::warn!(event = "peer_silent", peer, "the peer does not respond: reconnecting");
                inner.peer_reach.set(peer, None);
                connection.reset();
            }
        }
    }
}
