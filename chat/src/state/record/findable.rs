//! Records of groups that users can find by name, and that backends find by an attribute.

use serde::{Deserialize, Serialize};

use crate::ids::GroupId;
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

/// An entry of the index of attributes. The key has a hash of an attribute and its value, and the group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupByAttribute {
    pub since_ms: u64,
}

/// The progress of an app's index of attributes in this shard. Without a record, the shard keeps no index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttributeIndexing {
    /// The last of the groups from before the index that is in it.
    pub after: Option<GroupId>,
    pub is_complete: bool,
}

stored! {
    GroupByAttribute in GroupByAttribute: OPERATION { since_ms: G1 } => BOOKKEEPING;
    AttributeIndexing in AttributeIndexing: OPERATION { after: G1, is_complete: G1 } => BOOKKEEPING;
    FindableGroup in FindableGroup: GROUP_DIRECTORY { name: G2, needs_invite: G1 } => GROUPS;
    FindableHead in FindableHead: OPERATION { version: G1, groups: G1 } => BOOKKEEPING;
}
