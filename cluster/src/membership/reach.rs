//! Exchanges reports with each peer. That shows which nodes are fit to lead, and detects a broken connection long before
//! TCP does.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use tokio::time::{Instant, sleep_until};

use crate::context::ClusterInner;
use crate::peer::connection::{CallError, PeerConnection};
use crate::peer::message::{PeerRequest, Response};

/// Interval of the reports.
const INTERVAL: Duration = Duration::from_millis(500);
/// Shortest pause between two reports, if there is news.
const PAUSE: Duration = Duration::from_millis(100);
/// While all nodes agree about who is there, about this many peers are asked in one interval. The first node that misses
/// a peer makes the others ask, too.
const PEERS_PER_INTERVAL: u64 = 4;
/// A link is slow after this many late answers in a row.
const LATE_ANSWERS: u32 = 3;

/// Watches one peer.
pub(crate) async fn run(inner: Arc<ClusterInner>, peer: NodeId, connection: PeerConnection) {
    let mut news = inner.peer_reach.news.subscribe();
    let mut late_answers = 0;
    for turn in inner.node.wrapping_add(peer).. {
        let peers = inner.member_table().members.len().saturating_sub(1) as u64;
        let is_due = turn.is_multiple_of(peers.div_ceil(PEERS_PER_INTERVAL).max(1)) || !inner.peer_reach.is_settled();
        if is_due && connection.connected() {
            let asked = Instant::now();
            let is_answered = exchange(&inner, peer, &connection).await;
            let is_late = is_answered && asked.elapsed() > inner.timing.election_min * 3 / 4;
            late_answers = match is_late {
                // The wait behind this node's own files says nothing about the link. The peer still measures it.
                true if connection.carries_files() => late_answers,
                true => LATE_ANSWERS.min(late_answers + 1),
                false => 0,
            };
            inner.peer_reach.set_slow(peer, late_answers == LATE_ANSWERS);
        }
        let earliest = Instant::now() + PAUSE;
        tokio::select! {
            () = inner.jobs.ticks.next(INTERVAL) => {}
            _ = news.changed() => {}
        }
        sleep_until(earliest).await;
    }
}

/// Returns whether the peer has answered.
async fn exchange(inner: &ClusterInner, peer: NodeId, connection: &PeerConnection) -> bool {
    match connection.call_while_heard(PeerRequest::Report(inner.report_for_peers())).await {
        Ok(Response::Report(report)) => inner.receive_report(peer, *report),
        // The peer is starting or overloaded, but it is there.
        Ok(_) | Err(CallError::Overloaded | CallError::Unreachable) => return false,
        Err(CallError::NoAnswer) => {
            tracing::warn!(event = "peer_silent", peer, "the peer does not respond: reconnecting");
            connection.reset();
            return false;
        }
    }
    if inner.peer_reach.of(peer).is_some_and(|report| report.reaches != inner.reachable_members()) {
        inner.peer_reach.unsettle();
    }
    true
}
