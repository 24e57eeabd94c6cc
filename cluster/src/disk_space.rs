//! Limits the work of a node while its disk fills up. The server measures the space, and this module acts on it.
//!
//! First the node stops leading, so that other nodes order the writes and it only follows. With even less space it also
//! refuses entries, and reserves the rest for a clean shutdown, for votes and for the metadata shard. A follower does
//! not acknowledge a refused entry, so the leader sends it again. Heartbeats are still accepted, so that the node does
//! not stand for election.

use std::sync::atomic::{AtomicU8, Ordering};

use chat::command::Command;
use chat::ids::ShardId;
use serde::{Deserialize, Serialize};

use crate::peer::message::PeerRequest;

/// The free space on a node's disk, the most first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskSpace {
    #[default]
    Ample,
    /// An operator should make space.
    Low,
    /// The node leads no shard and proposes no writes of users.
    Tight,
    /// The node also refuses the entries of other leaders.
    Full,
}

impl DiskSpace {
    pub fn may_lead(self) -> bool {
        self < Self::Tight
    }

    pub fn may_follow(self) -> bool {
        self < Self::Full
    }
}

/// The current disk space, which is checked before every write.
#[derive(Debug, Default)]
pub(crate) struct DiskSpaceGauge(AtomicU8);

impl DiskSpaceGauge {
    pub(crate) fn set(&self, disk_space: DiskSpace) {
        self.0.store(disk_space as u8, Ordering::Relaxed);
    }

    pub(crate) fn disk_space(&self) -> DiskSpace {
        match self.0.load(Ordering::Relaxed) {
            0 => DiskSpace::Ample,
            1 => DiskSpace::Low,
            2 => DiskSpace::Tight,
            _ => DiskSpace::Full,
        }
    }

    /// Returns whether there is space for the command.
    pub(crate) fn admits(&self, command: &Command) -> bool {
        self.disk_space().may_lead() || command.may_use_reserve()
    }

    /// Returns whether a peer's request may be served.
    pub(crate) fn accepts(&self, request: &PeerRequest) -> bool {
        !request.has_data() || request.shard() == Some(ShardId::META) || self.disk_space().may_follow()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chat::command::UserCommand;
    use chat::ids::{AppId, UserId};
    use storage::{LogPayload, LogPosition, LogRecord};

    use super::*;
    use crate::peer::message::{Append, VoteRecord};

    fn append(shard: u16, records: u64) -> PeerRequest {
        let record = |index| LogRecord {
            position: LogPosition { term: 1, node: 1, index },
            payload: LogPayload::Batch(Bytes::from_static(b"entry")),
        };
        let records = (0..records).map(record).collect();
        let vote = VoteRecord { term: 1, node: 1, committed: true };
        PeerRequest::Append { shard: ShardId(shard), append: Append { vote, previous: None, records, committed: None } }
    }

    #[test]
    fn the_less_room_the_less_is_taken_and_heartbeats_and_the_metadata_group_always() {
        let gauge = DiskSpaceGauge::default();
        let app = AppId::new("main").unwrap();
        let user = UserId::new("alice").unwrap();
        let write = Command::User { app, user, command: UserCommand::SetActive { active: true } };
        let mut seen = Vec::new();
        for room in [DiskSpace::Ample, DiskSpace::Low, DiskSpace::Tight, DiskSpace::Full] {
            gauge.set(room);
            assert_eq!(gauge.disk_space(), room);
            seen.push((gauge.admits(&write), gauge.accepts(&append(3, 1))));
            assert!(gauge.accepts(&append(3, 0)) && gauge.accepts(&append(0, 1)));
            assert!(gauge.admits(&Command::OutboxDelivered { through: 1 }));
        }
        assert_eq!(seen, [(true, true), (true, true), (false, true), (false, false)]);
    }
}
