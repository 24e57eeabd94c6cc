//! Records of full lists, and of conversations that left them.

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, UserId};
use crate::state::key::Space;
use crate::stored;

/// A user whose list has more conversations than its limit, so that some must leave it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrowdedList {
    pub app: AppId,
    pub user: UserId,
}

/// Members whose lists had no space for the conversation. Its next event adds it to them again. At most
/// [`crate::limits::UNLISTED`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unlisted {
    pub users: Vec<UserId>,
}

stored! {
    CrowdedList in CrowdedList: LIST { app: G1, user: G3 } => LISTS.erased(ByOwnRule);
    Unlisted in Unlisted: UNLISTED { users: G3 } => LISTS.erased(ByOwnRule);
}
