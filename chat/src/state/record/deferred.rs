//! Records that decide whether deferred work runs (metadata shard). They are about no user.

use serde::{Deserialize, Serialize};

use crate::state::key::Space;
use crate::stored;

/// The last restore. Work that was due by then may have been done or withdrawn since the backup, so it waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestorePause {
    pub restored_ms: u64,
    /// The time when an operator let the work go on.
    pub resumed_ms: Option<u64>,
}

/// A revoked API key whose deferred work goes on. Its id is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetiredApiKey {
    pub since_ms: u64,
}

stored! {
    RestorePause in RestorePause: OPERATION { restored_ms: G1, resumed_ms: G1 } => CLUSTER;
    RetiredApiKey in RetiredApiKey: APP { since_ms: G1 } => APP_KEYS;
}
