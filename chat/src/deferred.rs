//! What staff decide about deferred work: scheduled messages, reminders and broadcasts. ADR 135.

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, KeyId};

/// Feature level 7, metadata shard. The order of variants and fields is the log format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeferredCommand {
    /// Lets the work go on that waits since a restore.
    Resume,
    /// Revokes an API key that was replaced, not stolen. The work that it has ordered goes on.
    RetireApiKey { app: AppId, id: KeyId },
}
