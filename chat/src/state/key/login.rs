//! Keys of records about the ways of a user to log in.

use bytes::Bytes;
use uuid::Uuid;

use super::space::{Space, of_app};
use crate::ids::{AppId, DeviceId, UserId};

pub(crate) fn first_password(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::FirstPassword, &[], user.as_str().as_bytes())
}

pub(crate) fn claimed_accounts(app: &AppId) -> Bytes {
    of_app(app, Space::ClaimedAccount, &[], b"")
}

pub(crate) fn claimed_account(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ClaimedAccount, &[], user.as_str().as_bytes())
}

pub(crate) fn reset_links(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ResetLinks, &[], user.as_str().as_bytes())
}

pub(crate) fn kept_logins(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::KeptLogin, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn kept_login(app: &AppId, user: &UserId, device: &DeviceId) -> Bytes {
    of_app(app, Space::KeptLogin, &[user.as_str().as_bytes()], device.as_str().as_bytes())
}

pub(crate) fn logged_out_devices(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::LoggedOutDevice, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn logged_out_device(app: &AppId, user: &UserId, device: &DeviceId) -> Bytes {
    of_app(app, Space::LoggedOutDevice, &[user.as_str().as_bytes()], device.as_str().as_bytes())
}

pub(crate) fn device_place(app: &AppId, user: &UserId, device: &DeviceId) -> Bytes {
    of_app(app, Space::DevicePlace, &[user.as_str().as_bytes()], device.as_str().as_bytes())
}

pub(crate) fn asked_logins(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::AskedLogin, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn asked_login(app: &AppId, user: &UserId, id: Uuid) -> Bytes {
    of_app(app, Space::AskedLogin, &[user.as_str().as_bytes()], id.as_bytes())
}

/// `folded` has no capital letters.
pub(crate) fn spelling(app: &AppId, folded: &UserId) -> Bytes {
    of_app(app, Space::Spelling, &[], folded.as_str().as_bytes())
}

pub(crate) fn address_hash(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::AddressHash, &[], user.as_str().as_bytes())
}

pub(crate) fn address_since(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::AddressSince, &[], user.as_str().as_bytes())
}

/// The holders of addresses whose hashes begin in this way, or of those that have no hash yet.
pub(crate) fn address_holders(app: &AppId, hash: Option<&[u8]>) -> Bytes {
    of_app(app, Space::AddressHolder, &[&[u8::from(hash.is_some())]], hash.unwrap_or_default())
}

pub(crate) fn address_holder(app: &AppId, hash: Option<&[u8; 8]>, user: &UserId) -> Bytes {
    [&address_holders(app, hash.map(|hash| &hash[..]))[..], user.as_str().as_bytes()].concat().into()
}

/// Metadata shard.
pub(crate) fn app_address_index(app: &AppId) -> Bytes {
    of_app(app, Space::AppAddressIndex, &[], b"")
}

pub(crate) fn read_privacy(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ReadPrivacy, &[], user.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn app_directory(app: &AppId) -> Bytes {
    of_app(app, Space::AppDirectory, &[], b"")
}

/// Metadata shard.
pub(crate) fn app_mail_addresses(app: &AppId) -> Bytes {
    of_app(app, Space::AppMailAddresses, &[], b"")
}

/// Metadata shard.
pub(crate) fn app_ids(app: &AppId) -> Bytes {
    of_app(app, Space::AppIds, &[], b"")
}

pub(crate) fn app_spellings(app: &AppId) -> Bytes {
    of_app(app, Space::AppSpellings, &[], b"")
}

/// Metadata shard.
pub(crate) fn app_logins(app: &AppId) -> Bytes {
    of_app(app, Space::AppLogins, &[], b"")
}

/// Metadata shard.
pub(crate) fn app_receipts(app: &AppId) -> Bytes {
    of_app(app, Space::AppReceipts, &[], b"")
}
