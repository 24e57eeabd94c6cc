//! The index by author (ADR 144).

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::state::key::Space;
use crate::stored;

/// Points to a user's record of ids or inline event, and lives as long as that. The key says everything.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorEntry {}

/// How much of a group's history from before the index has been added to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorIndexing {
    /// The entry that took the last step.
    pub log_index: u64,
    /// The number of key spaces that are complete.
    pub spaces_done: u8,
    /// The last indexed key of the next space.
    pub after: Option<Bytes>,
}

stored! {
    AuthorEntry in AuthorEntry: MESSAGE {} => MESSAGE_TRACES;
    AuthorIndexing in AuthorIndexing: MESSAGE { log_index: G1, spaces_done: G1, after: G2 } => MESSAGE_TRACES;
}
