//! Keys of LDAP directories (metadata shard).

use bytes::Bytes;

use super::space::{Space, of_cluster};
use crate::provider::ProviderOwner;

pub(crate) fn directories() -> Bytes {
    of_cluster(Space::LdapDirectory, b"")
}

pub(crate) fn directory(owner: &ProviderOwner) -> Bytes {
    // No app has this id.
    const STAFF: &str = "@staff";
    of_cluster(Space::LdapDirectory, owner.app().map_or(STAFF, |app| app.as_str()).as_bytes())
}
