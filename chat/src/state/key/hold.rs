//! Keys of legal holds, and of the records whose content they preserve.

use bytes::Bytes;

use super::space::{Space, of_app, of_cluster};
use crate::ids::{AppId, UserId};
use crate::stored::space_of;

/// Metadata shard.
pub(crate) fn ended() -> Bytes {
    of_cluster(Space::HoldEnded, b"")
}

/// With an empty `digest` it is the prefix of all preserved content of the author.
pub(crate) fn preserved(app: &AppId, author: &UserId, digest: &[u8]) -> Bytes {
    of_app(app, Space::Preserved, &[author.as_str().as_bytes()], digest)
}

/// The kinds of records whose content a hold preserves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PreservedKind {
    Reviewed,
    Report,
    Reported,
    JoinRequest,
    Nickname,
    Item,
    Later,
    Device,
    Place,
    Push,
    MailAddress,
    Factors,
    Directory,
    Request,
    UserPicture,
    GroupPicture,
}

/// By the number of the key space. It is a table because every write looks here.
static KINDS: [Option<PreservedKind>; 256] = {
    let mut kinds = [None; 256];
    kinds[Space::HeldMessage as usize] = Some(PreservedKind::Reviewed);
    kinds[Space::MessageReport as usize] = Some(PreservedKind::Report);
    kinds[Space::ReportedMessage as usize] = Some(PreservedKind::Reported);
    kinds[Space::JoinRequest as usize] = Some(PreservedKind::JoinRequest);
    kinds[Space::Nickname as usize] = Some(PreservedKind::Nickname);
    kinds[Space::UserItem as usize] = Some(PreservedKind::Item);
    kinds[Space::Later as usize] = Some(PreservedKind::Later);
    kinds[Space::Device as usize] = Some(PreservedKind::Device);
    kinds[Space::DevicePlace as usize] = Some(PreservedKind::Place);
    kinds[Space::Push as usize] = Some(PreservedKind::Push);
    kinds[Space::MailAddress as usize] = Some(PreservedKind::MailAddress);
    kinds[Space::Factors as usize] = Some(PreservedKind::Factors);
    kinds[Space::DirectoryPerson as usize] = Some(PreservedKind::Directory);
    kinds[Space::RightRequest as usize] = Some(PreservedKind::Request);
    kinds[Space::UserPicture as usize] = Some(PreservedKind::UserPicture);
    kinds[Space::GroupPicture as usize] = Some(PreservedKind::GroupPicture);
    kinds
};

impl PreservedKind {
    pub(crate) fn of(key: &[u8]) -> Option<Self> {
        Self::in_space(space_of(key)?)
    }

    pub(crate) const fn in_space(space: u8) -> Option<Self> {
        KINDS[space as usize]
    }
}
