//! Keys of notices and drafts of incidents (metadata shard), and of users' mail addresses.

use bytes::Bytes;

use super::space::{Space, key, of_app, of_cluster};
use crate::ids::{AppId, UserId};

pub(crate) fn notices(incident: u64) -> Bytes {
    key(b"", Space::Notice, &[&incident.to_be_bytes()], b"")
}

pub(crate) fn notice(incident: u64, id: &[u8; 16]) -> Bytes {
    key(b"", Space::Notice, &[&incident.to_be_bytes()], id)
}

/// With an empty `digest` it is the prefix of all.
pub(crate) fn notice_holder(digest: &[u8]) -> Bytes {
    of_cluster(Space::NoticeHolder, digest)
}

pub(crate) fn notice_count(incident: u64) -> Bytes {
    of_cluster(Space::NoticeCount, &incident.to_be_bytes())
}

pub(crate) fn drafts(incident: u64) -> Bytes {
    key(b"", Space::Draft, &[&incident.to_be_bytes()], b"")
}

/// The parts of a draft are adjacent and in order.
pub(crate) fn draft_part(incident: u64, name: &str, part: u8) -> Bytes {
    key(b"", Space::Draft, &[&incident.to_be_bytes()], &[name.as_bytes(), &[part]].concat())
}

/// The mail addresses of all users of the app.
pub(crate) fn mail_addresses(app: &AppId) -> Bytes {
    of_app(app, Space::MailAddress, &[], b"")
}

pub(crate) fn mailed(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::MailedUser, &[], user.as_str().as_bytes())
}

pub(crate) fn mail_address(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::MailAddress, &[], user.as_str().as_bytes())
}
