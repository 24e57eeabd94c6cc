//! Keys of staff accounts, and of mutes and trials of detection rules (metadata shard).

use bytes::Bytes;

use super::space::{Space, of_cluster};
use crate::access::AccessId;
use crate::ids::KeyId;

pub(crate) fn all_staff() -> Bytes {
    of_cluster(Space::Staff, b"")
}

pub(crate) fn staff(name: &KeyId) -> Bytes {
    of_cluster(Space::Staff, name.as_str().as_bytes())
}

/// An empty name gives the prefix of all.
pub(crate) fn closed_staff(name: &str) -> Bytes {
    of_cluster(Space::ClosedStaff, name.as_bytes())
}

pub(crate) fn staff_logouts(provider: &KeyId) -> Bytes {
    of_cluster(Space::StaffLogouts, provider.as_str().as_bytes())
}

pub(crate) fn root_secrets() -> Bytes {
    of_cluster(Space::RootSecrets, b"")
}

/// An empty hash gives the prefix of all.
pub(crate) fn retired_root(hash: &[u8]) -> Bytes {
    of_cluster(Space::RetiredRoot, hash)
}

pub(crate) fn access_owners() -> Bytes {
    of_cluster(Space::AccessOwner, b"")
}

pub(crate) fn access_owner(entry: &AccessId) -> Bytes {
    of_cluster(Space::AccessOwner, entry.to_string().as_bytes())
}

pub(crate) fn mutes() -> Bytes {
    of_cluster(Space::RuleMute, b"")
}

pub(crate) fn mute(id: &[u8; 16]) -> Bytes {
    of_cluster(Space::RuleMute, id)
}

pub(crate) fn trials() -> Bytes {
    of_cluster(Space::RuleTrial, b"")
}

pub(crate) fn trial(rule: &str) -> Bytes {
    of_cluster(Space::RuleTrial, rule.as_bytes())
}
