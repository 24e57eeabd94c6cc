//! Reads the ways of a user to log in.

use uuid::Uuid;

use super::load::{Page, last_part, load, page_by_user};
use crate::ids::{AppId, DeviceId, UserId};
use crate::limits;
use crate::login::KeptLogin;
use crate::sealed::SealedText;
use crate::state::key;
use crate::state::record::{
    Account, AddressHolder, AddressSince, AppAddressIndex, AskedLogin, ClaimedAccount, DevicePlace, FirstPassword,
    LoggedOutDevice, ReadPrivacy, Record, Spelling,
};
use crate::state::view::View;
use crate::wire::ReadAudience;

/// The time until which the user has to replace the password. None if the password can stay.
pub fn first_password<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<u64>, V::Error> {
    Ok(load::<V, FirstPassword>(view, &key::first_password(app, user))?.map(|first| first.until_ms))
}

/// Returns true if nobody has logged in to the account yet.
pub fn is_unused<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    // Both are asked for before either fails, so that one request fetches them from another node.
    let last_seen = super::last_seen(view, app, user);
    Ok(super::devices(view, app, user)?.is_empty() && last_seen?.is_none())
}

/// The users after `after` who have claimed their accounts, in byte order of their ids.
pub fn claimed_accounts<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, ClaimedAccount)>, V::Error> {
    page_by_user(view, &key::claimed_accounts(app), after.map(|user| key::claimed_account(app, user)), limit)
}

/// The secret with which the device can log in.
pub fn kept_login<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
) -> Result<Option<KeptLogin>, V::Error> {
    load(view, &key::kept_login(app, user, device))
}

/// Returns true if the user logged the device out, so that it cannot log in.
pub fn is_logged_out<V: View>(view: &V, app: &AppId, user: &UserId, device: &DeviceId) -> Result<bool, V::Error> {
    Ok(load::<V, LoggedOutDevice>(view, &key::logged_out_device(app, user, device))?.is_some())
}

/// The devices that the user logged out, with the time of it in Unix milliseconds. Some may not be listed as devices any
/// more.
pub fn logged_out_devices<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<(DeviceId, u64)>, V::Error> {
    let prefix = key::logged_out_devices(app, user);
    let records = view.scan(&prefix, None, limits::LOGGED_OUT_DEVICES)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((DeviceId::new(last_part(key, &prefix)?).ok()?, LoggedOutDevice::from_bytes(value).since_ms))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The sealed city and country of the device's last login.
pub fn device_place<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
) -> Result<Option<SealedText>, V::Error> {
    Ok(load::<V, DevicePlace>(view, &key::device_place(app, user, device))?.map(|known| known.place))
}

/// The questions to the user about unusual acts, the newest first. Answered ones are included.
pub fn asked_logins<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<(Uuid, AskedLogin)>, V::Error> {
    let prefix = key::asked_logins(app, user);
    let records = view.scan(&prefix, None, limits::LOGIN_QUESTIONS)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((Uuid::from_slice(key.strip_prefix(&prefix[..])?).ok()?, AskedLogin::from_bytes(value)))
    };
    let mut asked: Vec<_> = records.iter().filter_map(parse).collect();
    asked.sort_by_key(|(id, asked)| (std::cmp::Reverse(asked.time_ms), *id));
    Ok(asked)
}

/// The accounts whose address has a hash that begins in this way. Without a hash, those that wait for theirs.
pub fn address_holders<V: View>(view: &V, app: &AppId, hash: Option<&[u8]>) -> Result<Vec<UserId>, V::Error> {
    let records = view.scan(&key::address_holders(app, hash), None, usize::MAX)?;
    Ok(records.iter().map(|(_, holder)| AddressHolder::from_bytes(holder).user).collect())
}

/// Since when the user has the current mail address, which has this hash. Storing the same address again changes nothing.
pub fn address_since_ms<V: View>(view: &V, app: &AppId, user: &UserId, hash: [u8; 8]) -> Result<u64, V::Error> {
    Ok(match load(view, &key::address_since(app, user))? {
        Some(AddressSince { replaced: Some((previous, since_ms)), .. }) if previous == hash => since_ms,
        Some(AddressSince { since_ms, .. }) => since_ms,
        None => load::<V, Account>(view, &key::account(app, user))?.map_or(0, |account| account.created_ms),
    })
}

/// Returns false for an address from before feature level 9 that is not in the index yet.
pub fn is_address_indexed<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    Ok(view.get(&key::address_hash(app, user))?.is_some())
}

/// Returns true if the index has all addresses of the app (metadata shard).
pub fn has_address_index<V: View>(meta: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppAddressIndex>(meta, &key::app_address_index(app))?.unwrap_or_default().is_complete)
}

/// The account that a login with another spelling means: `folded` is [`crate::login::folded_id`] of the id that the user
/// typed, and `view` is its home shard. None if there is no such account.
pub fn spelled_account<V: View>(view: &V, app: &AppId, folded: &UserId) -> Result<Option<UserId>, V::Error> {
    let account: Option<Account> = load(view, &key::account(app, folded))?;
    let spelling: Option<Spelling> = load(view, &key::spelling(app, folded))?;
    Ok(if account.is_some() { Some(folded.clone()) } else { spelling.map(|spelling| spelling.user) })
}

/// The users who learn that this user has read their messages.
pub fn read_privacy<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<ReadAudience, V::Error> {
    Ok(load::<V, ReadPrivacy>(view, &key::read_privacy(app, user))?.unwrap_or_default().read)
}
