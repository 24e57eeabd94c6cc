//! Reads a state without a running replica.

use bytes::Bytes;
use chat::state::View;
use storage::{StateStore, StorageError};

/// A view of a state without a running replica.
pub struct RestoredView(StateStore);

impl RestoredView {
    pub(crate) fn of(state: StateStore) -> Self {
        Self(state)
    }
}

impl View for RestoredView {
    type Error = StorageError;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.0.get(key)
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        self.0.scan(prefix, after, limit)
    }
}
