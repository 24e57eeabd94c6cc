//! Views of a shard's state. Those of a local replica hide a state that is known to be wrong.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use chat::state::View;
use storage::{StateStore, StorageError};

use super::health::Health;

/// Reads a shard that other nodes hold.
pub(crate) trait RemoteState: Send + Sync {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError>;
    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError>;
}

/// A view of a shard's state, for the state machine and for queries.
#[derive(Clone)]
pub struct ShardView(StateLocation);

#[derive(Clone)]
enum StateLocation {
    Local { state: StateStore, health: Arc<Health> },
    Remote(Arc<dyn RemoteState>),
}

impl ShardView {
    pub(crate) fn new(state: StateStore, health: Arc<Health>) -> Self {
        Self(StateLocation::Local { state, health })
    }

    pub(crate) fn remote(state: Arc<dyn RemoteState>) -> Self {
        Self(StateLocation::Remote(state))
    }

    /// Returns whether a read requests the data from another node and waits for it.
    pub fn is_elsewhere(&self) -> bool {
        matches!(self.0, StateLocation::Remote(_))
    }
}

impl View for ShardView {
    type Error = StorageError;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        match &self.0 {
            StateLocation::Local { state, health } => {
                health.reads.fetch_add(1, Ordering::Relaxed);
                health.read_state(|| state.get(key))
            }
            StateLocation::Remote(state) => state.get(key),
        }
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        match &self.0 {
            StateLocation::Local { state, health } => {
                let pairs = health.read_state(|| state.scan(prefix, after, limit))?;
                health.reads.fetch_add(pairs.len().max(1) as u64, Ordering::Relaxed);
                Ok(pairs)
            }
            StateLocation::Remote(state) => state.scan(prefix, after, limit),
        }
    }
}
