//! Records of [`crate::access`] (metadata shard). They name staff, and no user.

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::access::AccessId;
use crate::ids::KeyId;
use crate::state::key::Space;
use crate::stored;

/// The staff member who is responsible for an entry. Entries from before feature level 10 have none at first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AccessOwner {
    pub entry: AccessId,
    pub creator: Option<KeyId>,
    pub owner: KeyId,
    /// An account of the same name that was created later is another person's.
    pub since_ms: u64,
}

/// The networks from which the API key in the key works. Keys that work everywhere have no record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeyNetworks {
    pub networks: Vec<IpNet>,
}

stored! {
    AccessOwner in AccessOwner: STAFF { entry: G1, creator: G2, owner: G2, since_ms: G1 } => STAFF;
    KeyNetworks in KeyNetworks: APP { networks: G1 } => APP_KEYS;
}
