//! Hands the proposer's entries to Raft.

use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use chat::level;
use chat::state::query;
use openraft::ReadPolicy;
use openraft::errors::{ClientWriteError, ForwardReason};
use openraft::impls::ProgressResponder;
use storage::StateStore;

use crate::consensus::serve::Raft;
use crate::consensus::state_machine::meets_damage;
use crate::consensus::types::{EncodedProposal, Types};
use crate::identity::Identity;
use crate::integrity::{Health, ShardView};
use crate::proposer::{AppliedEntry, EntryLog, WriteRefused};

pub(super) async fn renew_lease(raft: &Raft) {
    if raft.get_read_log_id(ReadPolicy::LeaseRead).await.is_err() {
        // This node no longer leads, or there is no majority. The operation that needs the lease then fails.
        let _ = raft.get_read_log_id(ReadPolicy::ReadIndex).await;
    }
}

/// The feature level of a replica. One that cannot be read counts as the lowest: a needless upgrade changes nothing.
pub(super) fn level_of(view: &ShardView) -> u16 {
    query::level(view).unwrap_or(level::OLDEST)
}

/// The log that the proposer writes to.
pub(super) struct RaftWriter {
    pub(super) shard: ShardId,
    pub(super) identity: Arc<Identity>,
    pub(super) raft: Raft,
    pub(super) state: StateStore,
    pub(super) health: Arc<Health>,
}

impl RaftWriter {
    /// True if the entry would wait for a repair that has failed before. In the log, it would stop all later ones.
    async fn would_stall(&self, entry: &Bytes) -> bool {
        if !self.health.may_stall() {
            return false;
        }
        if self.health.is_stalled() {
            return true;
        }
        let _gate = self.health.apply_lock.lock().await;
        meets_damage(&self.state, entry)
    }
}

impl EntryLog for RaftWriter {
    async fn replicate(&self, entry: Bytes) -> Result<AppliedEntry, WriteRefused> {
        // The only voter needs no peer to commit, and may have been elected before it learned of its loss.
        if !self.identity.may_write(self.shard) {
            return Err(WriteRefused::NotLeader { leader: None });
        }
        if self.would_stall(&entry).await {
            return Err(WriteRefused::Damaged);
        }
        let (responder, outcome) = ProgressResponder::<Types, _>::complete_only();
        self.raft.client_write_ff(EncodedProposal(entry), Some(responder)).await.map_err(|_| WriteRefused::Storage)?;
        match outcome.await {
            Ok(Ok(written)) => Ok(AppliedEntry { index: written.log_id.index, outcomes: written.data.outcomes }),
            // The entry was rejected before it was appended.
            Ok(Err(ClientWriteError::ForwardToLeader(to))) if to.reason == ForwardReason::LeaseExpired => {
                renew_lease(&self.raft).await;
                Err(WriteRefused::LeaseExpired)
            }
            Ok(Err(ClientWriteError::ForwardToLeader(to))) => Err(WriteRefused::NotLeader { leader: to.leader_id }),
            Ok(Err(_)) | Err(_) => Err(WriteRefused::Unknown),
        }
    }

    fn level(&self) -> u16 {
        level_of(&ShardView::new(self.state.clone(), self.health.clone()))
    }
}
