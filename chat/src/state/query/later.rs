//! Scheduled messages and reminders (home shard), and broadcasts (metadata shard).

use bytes::Bytes;
use uuid::Uuid;

use super::load::{Page, load};
use crate::ids::{AppId, ClientMsgId, KeyId, UserId};
use crate::limits;
use crate::state::key::{api_key, api_keys, later as key};
use crate::state::record::{Broadcast, BroadcastContent, LaterDue, OpenBroadcast, Record, RestorePause, StoredLater};
use crate::state::view::View;

pub fn later_item<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    id: ClientMsgId,
) -> Result<Option<StoredLater>, V::Error> {
    load(view, &key::item(app, user, id))
}

/// The user's items after `after`, in the order of their ids.
pub fn later_items<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    after: Option<ClientMsgId>,
    limit: usize,
) -> Result<Page<(ClientMsgId, StoredLater)>, V::Error> {
    let after = after.map(|id| key::item(app, user, id));
    let Page { items, more } = page_by_id(view, &key::items(app, user), after, limit)?;
    Ok(Page { items: items.into_iter().map(|(id, item)| (ClientMsgId(id), item)).collect(), more })
}

/// The items of all apps whose next step comes first, whether or not its time has come.
pub fn later_due<V: View>(view: &V, limit: usize) -> Result<Vec<LaterDue>, V::Error> {
    later_due_after(view, None, limit)
}

/// The items that follow `after` in the order of time.
pub fn later_due_after<V: View>(view: &V, after: Option<&LaterDue>, limit: usize) -> Result<Vec<LaterDue>, V::Error> {
    let after = after.map(|due| key::due(due.due_ms, &due.app, &due.user, due.id));
    Ok(view
        .scan(&key::all_due(), after.as_deref(), limit)?
        .iter()
        .map(|(_, value)| LaterDue::from_bytes(value))
        .collect())
}

/// None unless the cluster was restored from a backup (metadata shard).
pub fn restore_pause<V: View>(view: &V) -> Result<Option<RestorePause>, V::Error> {
    load(view, &key::restore_pause())
}

/// Returns true if the API key was revoked together with its deferred work (metadata shard).
pub fn is_work_revoked<V: View>(view: &V, app: &AppId, id: &KeyId) -> Result<bool, V::Error> {
    Ok(view.get(&api_key(id))?.is_none() && view.get(&key::retired_api_key(app, id))?.is_none())
}

/// An opaque value for each API key of any app, to notice that keys have changed (metadata shard).
pub fn api_key_marks<V: View>(view: &V) -> Result<Vec<Bytes>, V::Error> {
    Ok(view
        .scan(&api_keys(), None, limits::APPS * (limits::API_KEYS + crate::team::INCOMING_HOOKS))?
        .into_iter()
        .map(|(key, _)| key)
        .collect())
}

pub fn broadcast<V: View>(view: &V, app: &AppId, id: Uuid) -> Result<Option<Broadcast>, V::Error> {
    load(view, &key::broadcast(app, id))
}

/// The app's broadcasts after `after`, in the order of their ids.
pub fn broadcasts<V: View>(
    view: &V,
    app: &AppId,
    after: Option<Uuid>,
    limit: usize,
) -> Result<Page<(Uuid, Broadcast)>, V::Error> {
    page_by_id(view, &key::broadcasts(app), after.map(|id| key::broadcast(app, id)), limit)
}

/// None once the broadcast has ended.
pub fn broadcast_content<V: View>(view: &V, app: &AppId, id: Uuid) -> Result<Option<BroadcastContent>, V::Error> {
    load(view, &key::broadcast_content(app, id))
}

/// The broadcasts of all apps that have not ended.
pub fn open_broadcasts<V: View>(view: &V) -> Result<Vec<OpenBroadcast>, V::Error> {
    let all = view.scan(&key::open_broadcasts(), None, limits::APPS * limits::BROADCASTS_OPEN as usize)?;
    Ok(all.iter().map(|(_, value)| OpenBroadcast::from_bytes(value)).collect())
}

fn page_by_id<V: View, T: Record>(
    view: &V,
    prefix: &[u8],
    after: Option<Bytes>,
    limit: usize,
) -> Result<Page<(Uuid, T)>, V::Error> {
    let mut records = view.scan(prefix, after.as_deref(), limit.saturating_add(1))?;
    let more = records.len() > limit;
    records.truncate(limit);
    let parse = |(key, value): &(Bytes, Bytes)| Some((key::parse_id(key)?, T::from_bytes(value)));
    Ok(Page { items: records.iter().filter_map(parse).collect(), more })
}
