//! Compares a replica's log with that of another node, before something replaces the replica's state.

use std::time::Duration;

use chat::ids::NodeId;

use super::ClusterInner;
use crate::integrity::history::{COMPARED_AT_ONCE, entry_times, first_difference};
use crate::integrity::record_at;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::CallError;
use crate::peer::message::{PeerRequest, Response};
use crate::replica::Replica;
use crate::storage_work::blocking;

impl ClusterInner {
    /// Returns whether `node` has the same entries as the replica, up to `last`, and keeps the replica apart if not.
    pub(crate) async fn compare_history(&self, replica: &Replica, node: NodeId, last: u64) -> Result<bool, CallError> {
        let found = self.find_other_time(replica, node, last).await?;
        if let Some(index) = found {
            self.peers.identity.keep_apart(replica.shard, node, index);
        }
        Ok(found.is_none())
    }

    /// Returns an entry up to `last`, which both nodes have applied, in whose place `node` has another one.
    pub(crate) async fn find_conflict(
        &self,
        replica: &Replica,
        node: NodeId,
        last: u64,
    ) -> Result<Option<u64>, CallError> {
        let found = self.find_other_time(replica, node, last).await?;
        let Some(connection) = self.peer_connection(node).filter(|_| found.is_none() && last > 0) else {
            return Ok(found);
        };
        // The entries of elections have no time.
        let request = PeerRequest::LogRecord { shard: replica.shard, index: last };
        let Response::LogRecord { record: Some(other), .. } = connection.call(request, PEER_TIMEOUT).await? else {
            return Ok(None);
        };
        let own = record_at(&replica.log, last).ok().and_then(|(own, _)| own);
        Ok(own.is_some_and(|own| own.position != other.position).then_some(last))
    }

    /// Another history differs in its last entries, so one page is enough.
    async fn find_other_time(&self, replica: &Replica, node: NodeId, last: u64) -> Result<Option<u64>, CallError> {
        if last == 0 {
            return Ok(None);
        }
        self.find_other_entry(replica, node, last.saturating_sub(COMPARED_AT_ONCE - 1), PEER_TIMEOUT).await
    }

    /// Returns an entry of the page that begins at `from`, in whose place `node` has applied another one. A node that
    /// this one does not know yet cannot be asked.
    pub(crate) async fn find_other_entry(
        &self,
        replica: &Replica,
        node: NodeId,
        from: u64,
        within: Duration,
    ) -> Result<Option<u64>, CallError> {
        let Some(connection) = self.peer_connection(node) else { return Ok(None) };
        let request = PeerRequest::EntryTimes { shard: replica.shard, from };
        let Response::EntryTimes(others) = connection.call(request, within).await? else {
            return Err(CallError::NoAnswer);
        };
        let own = applied_times(replica, from).await.ok_or(CallError::NoAnswer)?;
        Ok(first_difference(&own, &others).map(|at| from + at as u64))
    }
}

/// Entries that are not applied may differ in one history, too.
pub(crate) async fn applied_times(replica: &Replica, from: u64) -> Option<Vec<Option<u64>>> {
    let log = replica.log.clone();
    let applied = replica.applied_index();
    blocking(move || Ok(entry_times(&log, from, applied))).await.ok()
}
