//! Replaces the damaged blocks of a state segment by the same keys from other replicas (ADR 158).
//!
//! The others are usually ahead. Their values may go into the segment once this replica has applied as much. If it cannot,
//! because the next entry needs the damaged block, it takes their changes since then instead of applying the entries.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::NodeId;
use storage::{HistoryPage, KeyRange};
use tokio::time::{Instant, sleep};

use super::state_rebuild::{self, CHECK_INTERVAL, RebuildError};
use crate::context::ClusterInner;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::PeerConnection;
use crate::peer::message::{PeerRequest, Response};
use crate::replica::Replica;
use crate::storage_work::blocking;

/// With more damage than this, the whole state is copied, which needs no memory.
const FETCHED_BYTES: usize = 64 * 1024 * 1024;
/// Time limit for applying the entries that the others were ahead.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn repair(inner: &Arc<ClusterInner>, replica: &Replica, id: u128) -> Result<(), RebuildError> {
    let state = replica.state.clone();
    let Some(damaged) = blocking(move || Ok(state.damaged_segment(id))).await? else { return Ok(()) };
    let pairs = match RangeFetch::new(inner, replica).all(damaged.ranges()).await {
        Err(RebuildError::NeedsWholeState) => return state_rebuild::rebuild(inner, replica).await,
        fetched => fetched?,
    };
    let records = pairs.len();
    let state = replica.state.clone();
    blocking(move || damaged.mend_with_pairs(pairs)?.install().and_then(|()| state.sweep_segments())).await?;
    tracing::warn!(event = "segment_repaired", shard = %replica.shard, records, "a damaged segment was rewritten");
    Ok(())
}

struct RangeFetch<'a> {
    replica: &'a Replica,
    sources: Vec<(NodeId, PeerConnection)>,
}

impl<'a> RangeFetch<'a> {
    fn new(inner: &ClusterInner, replica: &'a Replica) -> Self {
        let others = inner.members_of(replica.shard).into_iter().filter(|node| *node != inner.node);
        let connected =
            others.filter_map(|node| Some((node, inner.peer_connection(node).filter(PeerConnection::connected)?)));
        Self { replica, sources: connected.collect() }
    }

    /// Returns the pairs in the ranges, once this replica's state is at least as new as they are.
    async fn all(&self, ranges: &[KeyRange]) -> Result<Vec<(Bytes, Bytes)>, RebuildError> {
        let mut pairs = Vec::new();
        let mut bytes = 0;
        let mut newest = 0;
        for range in ranges {
            let mut rest = Some(range.clone());
            while let Some(range) = rest {
                let page = self.page(range).await?;
                bytes += page.pairs.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
                if bytes > FETCHED_BYTES {
                    return Err(RebuildError::NeedsWholeState);
                }
                pairs.extend(page.pairs);
                newest = newest.max(page.through_index);
                rest = page.rest;
            }
        }
        self.catch_up(newest).await.map(|()| pairs)
    }

    async fn page(&self, range: KeyRange) -> Result<HistoryPage, RebuildError> {
        let shard = self.replica.shard;
        let mut last = RebuildError::NoSource;
        for (node, peer) in &self.sources {
            let request = PeerRequest::History { shard, at_least: self.replica.applied_index(), range: range.clone() };
            let why = match peer.call(request, PEER_TIMEOUT).await {
                Ok(Response::History(page)) => return Ok(page),
                Ok(Response::Failed(failure)) => failure.to_string(),
                _ => "no answer".to_owned(),
            };
            last = RebuildError::NoRange { node: *node, why };
        }
        Err(last)
    }

    async fn catch_up(&self, index: u64) -> Result<(), RebuildError> {
        let begun = Instant::now();
        while self.replica.applied_index() < index {
            if self.replica.health.is_stalled() {
                return self.skip_entries(index).await;
            }
            if begun.elapsed() > CATCH_UP_TIMEOUT {
                return Err(RebuildError::LogBehind { index });
            }
            sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }

    /// Takes the changes of a replica that has applied entry `index`.
    async fn skip_entries(&self, index: u64) -> Result<(), RebuildError> {
        let replica = self.replica;
        let _gate = replica.health.apply_lock.lock().await;
        let since = replica.applied_index();
        if since >= index {
            return Ok(());
        }
        let mut last = RebuildError::NoSource;
        for (_, peer) in &self.sources {
            match peer.call(PeerRequest::Changes { shard: replica.shard, since }, PEER_TIMEOUT).await {
                Ok(Response::Changes(Some((changes, applied)))) if applied.index() >= index => {
                    let reached = applied.index();
                    state_rebuild::wait_for_log(replica, applied.position).await?;
                    let state = replica.state.clone();
                    blocking(move || state.skip_to(changes, applied)).await?;
                    replica.health.entries_skipped(reached);
                    return Ok(());
                }
                Ok(Response::Changes(None)) => last = RebuildError::NeedsWholeState,
                _ => {}
            }
        }
        Err(last)
    }
}
