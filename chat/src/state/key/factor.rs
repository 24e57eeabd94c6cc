//! Keys of second factors.

use bytes::Bytes;

use super::space::{Space, of_app, of_cluster};
use crate::ids::{AppId, KeyId, UserId};

pub(crate) fn factors(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Factors, &[], user.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn staff_factors(name: &KeyId) -> Bytes {
    of_cluster(Space::StaffFactors, name.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn factor_roles() -> Bytes {
    of_cluster(Space::FactorRoles, b"")
}
