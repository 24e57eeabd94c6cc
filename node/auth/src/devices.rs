//! The devices of a user, as the user and the app's backend see them.

use std::collections::HashMap;

use chat::ids::{AppId, DeviceId, UserId};
use chat::sealed::SealedText;
use chat::state::{query, record};
use chat::wire::DeviceItem;
use cluster::ShardView;
use storage::{StorageError, TextKind, Texts};

/// Reads the user's devices, and those that cannot log in although they are no longer listed. `home` is the user's home
/// shard. It does not know which devices are online.
pub fn read_devices(
    home: &ShardView,
    texts: &Texts,
    app: &AppId,
    user: &UserId,
) -> Result<Vec<DeviceItem>, StorageError> {
    let devices = query::devices(home, app, user);
    let mut logged_out: HashMap<DeviceId, u64> = query::logged_out_devices(home, app, user)?.into_iter().collect();
    let open = |kind: TextKind<'_>, sealed: &SealedText| texts.open(app, user, kind, sealed);
    let mut items = Vec::new();
    for (id, device) in devices? {
        let place = query::device_place(home, app, user, &id)?;
        items.push(DeviceItem {
            platform: open(TextKind::Platform(&id), &device.platform),
            name: open(TextKind::DeviceName(&id), &device.name),
            first_seen_ms: device.first_seen_ms,
            last_login_ms: device.last_login_ms,
            this: false,
            online: false,
            place: place.map(|place| open(TextKind::Place(&id), &place)).filter(|place| !place.is_empty()),
            logged_out: logged_out.remove(&id).is_some(),
            id,
        });
    }
    let mut unlisted: Vec<(DeviceId, u64)> = logged_out.into_iter().collect();
    unlisted.sort_unstable();
    items.extend(unlisted.into_iter().map(|(id, since_ms)| DeviceItem {
        id,
        platform: String::new(),
        name: String::new(),
        first_seen_ms: since_ms,
        last_login_ms: since_ms,
        this: false,
        online: false,
        place: None,
        logged_out: true,
    }));
    Ok(items)
}

/// The last time at which logins of the user were revoked, on any device, in Unix milliseconds. A link that a session
/// has asked for names no device, so it ends with each revocation.
pub fn last_revocation_ms(home: &ShardView, app: &AppId, user: &UserId) -> Result<u64, StorageError> {
    let devices = query::devices(home, app, user);
    let of_account = query::account(home, app, user)?.map_or(0, |account| account.revoked_ms);
    Ok(devices?.iter().map(|(_, device)| device.revoked_ms).fold(of_account, u64::max))
}

/// The device's record, if it counts as the user's own.
pub fn known_device(
    home: &ShardView,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
) -> Result<Option<record::Device>, StorageError> {
    Ok(query::device(home, app, user, device)?.filter(is_known))
}

/// True if the device counts as the user's own. One that was put out does so only after another login.
pub fn is_known(device: &record::Device) -> bool {
    device.revoked_ms < device.last_login_ms
}
