//! Old history in immutable files, so that sled only has users, groups and recent changes (ADR 140).
//!
//! A [`log`] segment has purged log records. A [`StateSegment`] has state records for which
//! [`chat::state::history::is_history`] holds. For both, a record in sled is newer than one in a segment.

mod block;
mod filter;
pub(crate) mod log;
mod merge;
mod state;
mod state_writer;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub(crate) use merge::{MergedChanges, due_merge};
pub(crate) use state::{SegmentAge, StateSegment};
pub(crate) use state_writer::StateSegmentWriter;

use crate::error::StorageError;

/// A state record. Without a value it is a tombstone, which hides the key in older segments.
pub type Change = (Bytes, Option<Bytes>);

/// The keys behind `after`, up to `through` or to the end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRange {
    pub after: Bytes,
    pub through: Option<Bytes>,
}

impl KeyRange {
    pub fn contains(&self, key: &[u8]) -> bool {
        key > &self.after[..] && !self.ends_before(key)
    }

    pub(crate) fn ends_before(&self, key: &[u8]) -> bool {
        self.through.as_ref().is_some_and(|through| &through[..] < key)
    }

    /// The smallest key in it.
    pub(crate) fn start(&self) -> Bytes {
        [&self.after[..], &[0]].concat().into()
    }
}

/// Changes in key order.
pub(crate) type ChangeSource<'a> = Box<dyn Iterator<Item = Result<Change, StorageError>> + Send + Sync + 'a>;

/// Leaves out a tombstone. For [`Iterator::filter_map`].
pub(crate) fn existing<E>(change: Result<Change, E>) -> Option<Result<(Bytes, Bytes), E>> {
    change.map(|(key, value)| Some((key, value?))).transpose()
}

/// Returns the first key from `key` on that could be history, without looking beyond the space of `key`.
pub(crate) fn skip_other_space(key: Bytes) -> Bytes {
    let other = chat::state::history::space_prefix(&key).filter(|space| !chat::state::history::is_history(space));
    other.and_then(crate::key::after_prefix).map_or(key, Bytes::from)
}
