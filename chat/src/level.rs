//! Feature levels: the commands that a cluster's log may have. A release adds new commands with a new level. A command
//! raises the level once every node runs a release that supports it, and the level never goes down. Until then every
//! node can return to the previous release. ADR 22.
//!
//! **Invariant:** the levels up to [`CLOSED`] are released, and get no further commands or rules.

pub(crate) mod since;

use crate::command::{Command, ConversationAction};

/// The level of a shard or a cluster without a stored level.
pub const OLDEST: u16 = 1;
/// The lowest level at which a node serves. Below it, the cluster is closed until it is upgraded.
pub const SERVED: u16 = 10;
/// The highest level that this release supports. It opens the data of all lower ones too.
pub const NEWEST: u16 = 10;
/// The highest level that a release has. A new log command, and any change in what `apply` decides or writes, needs the
/// next one.
pub const CLOSED: u16 = 10;

/// From this level on, nodes hide names in their database keys.
pub const HIDDEN_KEYS: u16 = 5;
/// From this level on, nodes only have the shards that are placed on them, and subscribe to the others.
pub const PLACEMENT: u16 = 5;
/// From this level on, the logs in nodes' databases have placeholders.
pub const LOG_PLACEHOLDERS: u16 = 6;
/// From this level on, old history leaves the database for segment files.
pub const SEGMENTS: u16 = 7;

/// The level that proposers wait for. Each command that is added after [`SERVED`] must have its level here, because
/// `apply` does not check it. All others are known to every node that can be a member.
pub fn required_level(_command: &Command) -> u16 {
    OLDEST
}

/// Like [`required_level`], for an action that is sent to the leader, whose release may not be able to decode it.
pub fn required_to_forward(_action: &ConversationAction) -> u16 {
    OLDEST
}

#[cfg(test)]
mod tests {
    use super::CLOSED;

    /// A rule that is added to a closed level would let the nodes of that level apply the same log differently.
    #[test]
    fn closed_levels_get_no_new_rules() {
        let declared = include_str!("level/since.rs").lines();
        let levels = declared.filter_map(|line| line.split_once(": u16 = ")?.1.strip_suffix(';')?.parse::<u16>().ok());
        let closed = levels.filter(|level| *level <= CLOSED).count();
        assert_eq!(closed, 40, "what is new needs level {}", CLOSED + 1);
    }
}
