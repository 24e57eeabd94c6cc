//! Records of uploaded pictures. Each is a sealed `data:` URL.

use serde::{Deserialize, Serialize};

use crate::ids::UserId;
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;

/// The picture of the user in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserPicture {
    pub picture: SealedText,
}

/// The picture of the group in the key. Like a file, it is sealed with the key of the user who uploaded it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupPicture {
    pub by: UserId,
    pub picture: SealedText,
}

stored! {
    UserPicture in UserPicture: PICTURE { picture: G4 } => USER_PICTURES.preserved();
    GroupPicture in GroupPicture: GROUP_PICTURE { by: G3, picture: G4 } => GROUP_PICTURES.preserved();
}
