//! The cluster's feature level, as this node knows it ([`chat::level`], ADR 22). It decides which commands the
//! node proposes, which peers it accepts, and whether its own release is recent enough.
//!
//! **Invariant:** below [`level::SERVED`] the cluster is closed, and gets only the commands that lead to its upgrade.

use chat::command::{ClusterCommand, Command};
use chat::ids::ShardId;
use chat::level;
use chat::staff::StaffCommand;
use tokio::sync::watch;

use crate::proposal::ProposeError;

/// Feature levels ([`chat::level`]): the highest one that a build supports, and the one that is enabled in the cluster,
/// as far as the node knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PeerLevels {
    pub(crate) supports: u16,
    pub(crate) enabled: u16,
}

/// The level that this build supports, and the enabled one as far as this node knows. The enabled level never falls, so
/// a known one may be outdated, but never too high.
pub(crate) struct FeatureLevels {
    supports: u16,
    enabled: watch::Sender<u16>,
    /// The cluster's level, if this build does not support it.
    unsupported_level: watch::Sender<Option<u16>>,
}

impl FeatureLevels {
    pub(crate) fn new(supports: u16) -> Self {
        Self { supports, enabled: watch::Sender::new(level::OLDEST), unsupported_level: watch::Sender::new(None) }
    }

    pub(crate) fn enabled(&self) -> u16 {
        *self.enabled.borrow()
    }

    /// Follows [`Self::enabled`].
    pub(crate) fn changes(&self) -> watch::Receiver<u16> {
        self.enabled.subscribe()
    }

    /// Returns once the cluster is not closed.
    pub(crate) async fn wait_served(&self) {
        // The sender lives as long as `self`.
        let _ = self.changes().wait_for(|enabled| *enabled >= level::SERVED).await;
    }

    /// The command that a shard must get before any other, if its own level is behind. The metadata shard needs none,
    /// because the level is decided there.
    pub(crate) fn upgrade_for(&self, shard: ShardId, shard_level: impl FnOnce() -> u16) -> Option<Command> {
        let level = self.enabled();
        (shard != ShardId::META && level >= level::SERVED && shard_level() < level)
            .then_some(Command::Upgrade { level })
    }

    /// The metadata shard says that `level` is enabled.
    pub(crate) fn raise(&self, level: u16) {
        self.enabled.send_if_modified(|enabled| {
            let is_higher = level > *enabled;
            *enabled = level.max(*enabled);
            is_higher
        });
        self.require(level);
    }

    /// A member reports that `level` is enabled.
    pub(crate) fn require(&self, level: u16) {
        if level > self.supports {
            self.unsupported_level.send_replace(Some(level));
        }
    }

    pub(crate) fn unsupported_level(&self) -> Option<u16> {
        *self.unsupported_level.borrow()
    }

    /// Returns once the cluster uses a level that this build does not support, if ever, with that level.
    pub(crate) async fn wait_unsupported_level(&self) -> u16 {
        let mut outgrown = self.unsupported_level.subscribe();
        match outgrown.wait_for(Option::is_some).await.map(|level| *level) {
            Ok(Some(level)) => level,
            // The sender lives as long as `self`.
            Ok(None) | Err(_) => std::future::pending().await,
        }
    }

    /// Refuses a command that the log must not contain yet: the cluster is closed, or members that do not know the
    /// command would have to stop.
    pub(crate) fn check_command(&self, command: &Command) -> Result<(), ProposeError> {
        let level = level::required_level(command).max(level::SERVED);
        if level <= self.enabled() || is_needed_while_closed(command) {
            return Ok(());
        }
        Err(ProposeError::NotSwitchedOn { level })
    }

    /// The levels for the handshake with a peer.
    pub(crate) fn peer_levels(&self) -> PeerLevels {
        PeerLevels { supports: self.supports, enabled: self.enabled() }
    }
}

fn is_needed_while_closed(command: &Command) -> bool {
    if let Command::Cluster(ClusterCommand::Staff { command }) = command {
        // An operator's login uses up a code of the second factor.
        return matches!(**command, StaffCommand::Factor { .. });
    }
    matches!(
        command,
        Command::Cluster(
            // The founding.
            ClusterCommand::Found { .. }
                | ClusterCommand::FoundAt { .. }
                | ClusterCommand::RegisterApp { .. }
                // The status and the upgrade.
                | ClusterCommand::DescribeNode { .. }
                | ClusterCommand::DescribeBuild { .. }
                | ClusterCommand::SetLevel { .. }
                // The removal of a node, and changes of the members that were under way.
                | ClusterCommand::RemoveNode { .. }
                | ClusterCommand::ForgetNode { .. }
                | ClusterCommand::PromoteNode { .. }
                | ClusterCommand::Place { .. }
                | ClusterCommand::Rebalance { .. }
        )
        // It changes nothing. The repair of a state needs it, and the level itself may be in the damaged state.
        | Command::Compare
    )
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn the_level_only_rises_and_opens_the_gate() {
        let levels = FeatureLevels::new(level::SERVED);
        let ordinary = Command::OutboxDelivered { through: 1 };
        levels.raise(level::SERVED - 1);
        assert_eq!(levels.check_command(&ordinary), Err(ProposeError::NotSwitchedOn { level: level::SERVED }));
        assert_eq!(levels.check_command(&Command::Compare), Ok(()));
        assert_eq!(levels.wait_served().now_or_never(), None);
        levels.raise(level::SERVED);
        levels.raise(1);
        assert_eq!((levels.enabled(), levels.check_command(&ordinary)), (level::SERVED, Ok(())));
        assert_eq!(levels.wait_served().now_or_never(), Some(()));
        assert_eq!(levels.unsupported_level(), None);
        levels.require(level::SERVED + 1);
        assert_eq!(
            (levels.enabled(), levels.unsupported_level()),
            (level::SERVED, Some(level::SERVED + 1)),
            "a report of a member stops this node, and enables nothing"
        );
    }

    #[test]
    fn only_a_data_shard_that_is_behind_an_open_cluster_is_upgraded() {
        let levels = FeatureLevels::new(level::NEWEST);
        let upgrade = |shard, shard_level| levels.upgrade_for(ShardId(shard), || shard_level);
        levels.raise(level::SERVED - 1);
        assert_eq!(upgrade(1, level::OLDEST), None);
        levels.raise(level::SERVED);
        assert_eq!(upgrade(1, level::OLDEST), Some(Command::Upgrade { level: level::SERVED }));
        assert_eq!([upgrade(1, level::SERVED), upgrade(0, level::OLDEST)], [None, None]);
    }
}
