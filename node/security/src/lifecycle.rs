//! What becomes of each kind of audit record: whose key seals it, how long it is kept, and whether a user's copy has it.
//! A legal hold keeps all logs from expiring. Backups have all logs, and an export of an app has none.

use storage::audit::LogName;

use crate::record::SecurityEvent;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecordLifecycle {
    /// A user's login or its end. It is sealed with the user's key, so erasure ends it. The user's copy has it.
    Login,
    /// What a user did. The same holds.
    OwnAct,
    /// A finding about a user or an address. It is sealed with the key of either, and only for the security staff.
    Finding,
    /// What staff, a backend or a node did, sealed with the actor's key. It may have the id of a user, and nothing else
    /// of the user. A user's copy lists who read the user's data.
    Administration,
}

impl RecordLifecycle {
    /// The lifecycles of the records that a user's copy has.
    pub const IN_COPY: [Self; 2] = [Self::Login, Self::OwnAct];

    pub fn of(event: &SecurityEvent) -> Self {
        match event {
            SecurityEvent::Login { .. } | SecurityEvent::Logout { .. } | SecurityEvent::SessionEnded { .. } => {
                Self::Login
            }
            SecurityEvent::Usage { .. } | SecurityEvent::Act { .. } => Self::OwnAct,
            SecurityEvent::Alert { .. } | SecurityEvent::ClaimFalse { .. } => Self::Finding,
            SecurityEvent::Opened { .. }
            | SecurityEvent::Administration(_)
            | SecurityEvent::Membership { .. }
            | SecurityEvent::Gap { .. } => Self::Administration,
        }
    }

    /// The log, which decides how long the record is kept.
    pub const fn log(self) -> LogName {
        match self {
            Self::Login => LogName::Login,
            Self::OwnAct => LogName::Usage,
            Self::Finding => LogName::Incident,
            Self::Administration => LogName::Admin,
        }
    }
}
