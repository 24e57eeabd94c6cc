//! Keys of scheduled messages and reminders (home shard), and of broadcasts (metadata shard).

use bytes::Bytes;
use uuid::Uuid;

use super::space::{Space, of_app, of_cluster};
use crate::ids::{AppId, ClientMsgId, KeyId, UserId};

pub(crate) fn items(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Later, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn item(app: &AppId, user: &UserId, id: ClientMsgId) -> Bytes {
    of_app(app, Space::Later, &[user.as_str().as_bytes()], id.0.as_bytes())
}

pub(crate) fn parse_item(key: &[u8]) -> Option<(AppId, UserId, ClientMsgId)> {
    let (user, id) = super::rest_of(key).and_then(super::split_part)?;
    let id = ClientMsgId(Uuid::from_slice(id).ok()?);
    let user = UserId::new(std::str::from_utf8(user).ok()?).ok()?;
    let app = super::app_of(key)?;
    (item(&app, &user, id) == key).then_some((app, user, id))
}

pub(crate) fn count(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::LaterCount, &[], user.as_str().as_bytes())
}

/// The items of all apps in this shard, by the time of their next step.
pub(crate) fn all_due() -> Bytes {
    of_cluster(Space::LaterDue, b"")
}

pub(crate) fn due(due_ms: u64, app: &AppId, user: &UserId, id: ClientMsgId) -> Bytes {
    // Ids have no colon.
    let parts = [&due_ms.to_be_bytes()[..], id.0.as_bytes(), app.as_str().as_bytes(), b":", user.as_str().as_bytes()];
    of_cluster(Space::LaterDue, &parts.concat())
}

/// The id in the key of an item or a broadcast.
pub(crate) fn parse_id(key: &[u8]) -> Option<Uuid> {
    key.last_chunk().copied().map(Uuid::from_bytes)
}

pub(crate) fn restore_pause() -> Bytes {
    of_cluster(Space::RestorePause, b"")
}

pub(crate) fn retired_api_key(app: &AppId, id: &KeyId) -> Bytes {
    of_app(app, Space::RetiredApiKey, &[], id.as_str().as_bytes())
}

pub(crate) fn broadcasts(app: &AppId) -> Bytes {
    of_app(app, Space::Broadcast, &[], b"")
}

pub(crate) fn broadcast(app: &AppId, id: Uuid) -> Bytes {
    of_app(app, Space::Broadcast, &[], id.as_bytes())
}

pub(crate) fn broadcast_content(app: &AppId, id: Uuid) -> Bytes {
    of_app(app, Space::BroadcastContent, &[], id.as_bytes())
}

pub(crate) fn broadcast_quota(app: &AppId) -> Bytes {
    of_app(app, Space::BroadcastQuota, &[], b"")
}

/// The broadcasts of all apps that have not ended.
pub(crate) fn open_broadcasts() -> Bytes {
    of_cluster(Space::OpenBroadcast, b"")
}

pub(crate) fn open_broadcast(app: &AppId, id: Uuid) -> Bytes {
    of_cluster(Space::OpenBroadcast, &[app.as_str().as_bytes(), b":", id.as_bytes()].concat())
}
