//! Records of groups that users can find by name.

use serde::{Deserialize, Serialize};

use crate::state::key::Space;
use crate::stored;

/// A group whose owner allows users to find it. It is in the key. The record repeats what a search needs, so that one
/// scan reads all of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindableGroup {
    pub name: String,
    /// Users can join only with an invite. Such a group is not found.
    pub needs_invite: bool,
}

/// Counters of an app's findable groups in this shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindableHead {
    /// Grows with every change of a [`FindableGroup`].
    pub version: u64,
    pub groups: u64,
}

stored! {
    FindableGroup in FindableGroup: GROUP_DIRECTORY { name: G2, needs_invite: G1 } => GROUPS;
    FindableHead in FindableHead: OPERATION { version: G1, groups: G1 } => BOOKKEEPING;
}
