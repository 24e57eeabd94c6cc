//! The cluster's feature level, as this node knows it ([`chat::level`], ADR 22). It decides which commands the
//! node proposes, which peers it accepts, and whether its own release is recent enough.

use std::sync::atomic::{AtomicU16, Ordering};

use chat::command::Command;
use chat::level;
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
    enabled: AtomicU16,
    /// The cluster's level, if this build does not support it.
    unsupported_level: watch::Sender<Option<u16>>,
}

impl FeatureLevels {
    pub(crate) fn new(supports: u16) -> Self {
        Self { supports, enabled: AtomicU16::new(level::OLDEST), unsupported_level: watch::Sender::new(None) }
    }

    pub(crate) fn enabled(&self) -> u16 {
        self.enabled.load(Ordering::Acquire)
    }

    /// The metadata shard says that `level` is enabled.
    pub(crate) fn raise(&self, level: u16) {
        self.enabled.fetch_max(level, Ordering::AcqRel);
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

    /// Refuses a command that the log must not contain yet, because members that do not know it would have to stop.
    pub(crate) fn check_command(&self, command: &Command) -> Result<(), ProposeError> {
        if level::is_allowed(command, self.enabled()) {
            return Ok(());
        }
        Err(ProposeError::NotSwitchedOn { level: level::required_level(command) })
    }

    /// The levels for the handshake with a peer.
    pub(crate) fn peer_levels(&self) -> PeerLevels {
        PeerLevels { supports: self.supports, enabled: self.enabled() }
    }
}

#[cfg(test)]
mod tests {
    use chat::command::ClusterCommand;

    use super::*;

    #[test]
    fn the_level_only_rises_and_opens_the_gate() {
        let level = FeatureLevels::new(2);
        let later = Command::Cluster(ClusterCommand::WithdrawJoinTokens);
        assert_eq!(level.check_command(&later), Err(ProposeError::NotSwitchedOn { level: 2 }));
        assert_eq!(level.check_command(&Command::Compare), Ok(()));
        level.raise(2);
        level.raise(1);
        assert_eq!((level.enabled(), level.check_command(&later)), (2, Ok(())));
        assert_eq!(level.unsupported_level(), None);
        level.require(3);
        assert_eq!(
            (level.enabled(), level.unsupported_level()),
            (2, Some(3)),
            "a report of a member stops this node, and enables nothing"
        );
    }
}
