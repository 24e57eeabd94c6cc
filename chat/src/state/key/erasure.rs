//! Keys of erasures and their certificates (metadata shard).

use bytes::Bytes;

use super::space::{Space, of_app, of_cluster};
use crate::ids::{AppId, UserId};
use crate::ledger::Subject;

pub(crate) fn erasure(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Erasure, &[], user.as_str().as_bytes())
}

pub(crate) fn own_erasure(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::OwnErasure, &[], user.as_str().as_bytes())
}

/// Erasures of all apps in this home shard, in the order of their requests.
pub(crate) fn erasures_due() -> Bytes {
    of_cluster(Space::ErasureDue, b"")
}

pub(crate) fn erasure_due(asked_ms: u64, app: &AppId, user: &UserId) -> Bytes {
    let app = app.as_str().as_bytes();
    let user = user.as_str().as_bytes();
    // Ids have no colon.
    of_cluster(Space::ErasureDue, &[&asked_ms.to_be_bytes()[..], app, b":", user].concat())
}

pub(crate) fn certificate(Subject { app, user }: Subject) -> Bytes {
    let user = user.map(u64::to_be_bytes);
    let user = user.as_ref().map_or(&[][..], |user| user);
    of_cluster(Space::Certificate, &[&app.to_be_bytes(), user].concat())
}

/// Certificates that wait for a node, in the order of the ledger.
pub(crate) fn certificates_open() -> Bytes {
    of_cluster(Space::CertificateOpen, b"")
}

pub(crate) fn certificate_open(number: u64) -> Bytes {
    of_cluster(Space::CertificateOpen, &number.to_be_bytes())
}
