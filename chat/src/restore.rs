//! What a restored cluster leaves to its operator, because the backup knows nothing of later decisions (ADR 183).
//!
//! Each lock is stored as a legal hold on a group that cannot exist: such a record ends only when a person says so.

use uuid::Uuid;

use crate::containment::{Contained, SecurityCommand};
use crate::ids::{AppId, ConversationId, GroupId};

/// The app of the records. It need not exist.
const APP: &str = "campanile-restore";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RestoreLock {
    /// No background job deletes data.
    Deletion = 1,
    /// Only staff is admitted, and no event leaves the cluster.
    Access = 2,
}

impl RestoreLock {
    pub fn record(self) -> Contained {
        let app = AppId::new(APP).expect("it is a valid id");
        Contained::ConversationKept { app, conversation: ConversationId::Group(GroupId(Uuid::from_u128(self as u128))) }
    }

    /// True for the record of any lock.
    pub fn is_record(what: &Contained) -> bool {
        [Self::Deletion, Self::Access].into_iter().any(|lock| lock.record() == *what)
    }

    pub fn lock(self) -> SecurityCommand {
        let reason = "the cluster was restored".to_owned();
        SecurityCommand::Contain { what: self.record(), for_ms: 1, reason, by: APP.to_owned() }
    }

    pub fn unlock(self) -> SecurityCommand {
        SecurityCommand::Release { what: self.record(), by: APP.to_owned() }
    }
}
