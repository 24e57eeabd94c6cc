//! The interface of the state machine: the state that it reads, and its result.

use bytes::Bytes;

use crate::command::Outcome;
use crate::event::Committed;

/// The state that the state machine reads. Keys are encoded by `crate::state::key` and begin with the app.
pub trait View {
    /// An error of the storage. It aborts the entry. The state machine itself has no errors.
    type Error;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Self::Error>;

    /// Returns up to `limit` pairs in key order, whose key begins with `prefix` and is greater than `after`.
    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Self::Error>;
}

/// The result of applying an entry. The caller writes it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Delta {
    /// Keys with their new values, or with none if they were removed. If a key occurs twice, the later value counts.
    pub writes: Vec<(Bytes, Option<Bytes>)>,
    /// The events, in order.
    pub events: Vec<Committed>,
    /// The outcome of each command, in order.
    pub outcomes: Vec<Outcome>,
}
