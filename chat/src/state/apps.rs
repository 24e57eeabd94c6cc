//! Typed reads of apps and their accounts.

use crate::app::{FileLimits, ProfilesBy};
use crate::ids::{AppId, ConversationId, GroupId, KeyId, UserId};
use crate::limits;
use crate::push::AppPush;
use crate::state::key;
use crate::state::query::Page;
use crate::state::record::{
    Account, ApiKey, AppCounts, AppDirectory, AppFiles, AppIds, AppInbox, AppLogins, AppMailAddresses, AppReceipts,
    AppSpellings, Deactivated, Profiles, ReadsAll, Record,
};
use crate::state::view::View;

fn load<V: View, T: Record>(view: &V, key: &[u8]) -> Result<Option<T>, V::Error> {
    Ok(view.get(key)?.as_deref().map(T::from_bytes))
}

/// An API key by its id (metadata shard).
pub fn api_key<V: View>(view: &V, id: &KeyId) -> Result<Option<ApiKey>, V::Error> {
    load(view, &key::api_key(id))
}

/// The app's API keys (metadata shard), in byte order of their ids.
pub fn api_keys<V: View>(view: &V, app: &AppId) -> Result<Vec<(KeyId, ApiKey)>, V::Error> {
    let prefix = key::api_keys();
    let records = view.scan(&prefix, None, limits::APPS * (limits::API_KEYS + crate::team::INCOMING_HOOKS))?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let id = KeyId::new(std::str::from_utf8(key.strip_prefix(&prefix[..])?).ok()?).ok()?;
        Some((id, ApiKey::from_bytes(value))).filter(|(_, api_key)| api_key.app == *app)
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The reason why the API key may copy all data of its app (metadata shard). None for other keys.
pub fn reads_all<V: View>(view: &V, id: &KeyId) -> Result<Option<String>, V::Error> {
    Ok(load::<V, ReadsAll>(view, &key::reads_all(id))?.map(|known| known.reason))
}

/// The number of the app's users and groups in this shard.
pub fn counts<V: View>(view: &V, app: &AppId) -> Result<AppCounts, V::Error> {
    Ok(load(view, &key::app_counts(app))?.unwrap_or_default())
}

/// The source of users' names and pictures (metadata shard).
pub fn profiles_by<V: View>(view: &V, app: &AppId) -> Result<ProfilesBy, V::Error> {
    Ok(load::<V, Profiles>(view, &key::profiles(app))?.map_or(ProfilesBy::Users, |known| known.by))
}

/// The storage limits for the app's files (metadata shard).
pub fn file_limits<V: View>(view: &V, app: &AppId) -> Result<FileLimits, V::Error> {
    Ok(load::<V, AppFiles>(view, &key::app_files(app))?.unwrap_or_default().limits)
}

/// Returns true if users can start a conversation with the app itself (metadata shard).
pub fn has_inbox<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppInbox>(view, &key::app_inbox(app))?.unwrap_or_default().is_open)
}

/// Returns true if users find all others by name (metadata shard).
pub fn has_directory<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppDirectory>(view, &key::app_directory(app))?.unwrap_or_default().is_open)
}

/// Returns true if users see who has read their messages (metadata shard).
pub fn shows_receipts<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppReceipts>(view, &key::app_receipts(app))?.unwrap_or_default().are_shown)
}

/// Returns true if users set their own mail address (metadata shard).
pub fn users_set_mail_address<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppMailAddresses>(view, &key::app_mail_addresses(app))?.unwrap_or_default().by_users)
}

/// Returns true if that setting was ever made, or people could sign up, so that some addresses may be typed by users (metadata shard).
pub fn may_have_typed_addresses<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(view.get(&key::app_mail_addresses(app))?.is_some() || super::team::settings(view, app)?.has_had_sign_up)
}

/// Returns true if ids that differ in capitals alone can belong to different users (metadata shard).
pub fn has_case_sensitive_ids<V: View>(view: &V, app: &AppId) -> Result<bool, V::Error> {
    Ok(load::<V, AppIds>(view, &key::app_ids(app))?.unwrap_or_default().are_case_sensitive)
}

/// Tells whether accounts of the app may lack the reservations of their ids (metadata shard).
pub fn spellings<V: View>(view: &V, app: &AppId) -> Result<AppSpellings, V::Error> {
    Ok(load(view, &key::app_spellings(app))?.unwrap_or_default())
}

/// The app's rules for logins with a password (metadata shard).
pub fn logins<V: View>(view: &V, app: &AppId) -> Result<AppLogins, V::Error> {
    Ok(load::<V, AppLogins>(view, &key::app_logins(app))?.unwrap_or_default())
}

/// Returns true if the account is deactivated (home shard).
pub fn is_deactivated<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    Ok(load::<V, Deactivated>(view, &key::deactivated(app, user))?.is_some())
}

/// Accounts of the app in this home shard after `after`, in byte order of their ids.
pub fn accounts<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, Account)>, V::Error> {
    let prefix = key::accounts(app);
    let after = after.map(|user| key::account(app, user));
    let mut records = view.scan(&prefix, after.as_deref(), limit.saturating_add(1))?;
    let more = records.len() > limit;
    records.truncate(limit);
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let user = UserId::new(std::str::from_utf8(key.strip_prefix(&prefix[..])?).ok()?).ok()?;
        Some((user, Account::from_bytes(value)))
    };
    Ok(Page { items: records.iter().filter_map(parse).collect(), more })
}

/// Groups of the app in this shard after `after`, in the order of their ids. Dissolved ones are included.
pub fn groups<V: View>(view: &V, app: &AppId, after: Option<GroupId>, limit: usize) -> Result<Page<GroupId>, V::Error> {
    let after = after.map(|group| key::conversation(app, &group.into()));
    let mut records = view.scan(&key::groups(app), after.as_deref(), limit.saturating_add(1))?;
    let more = records.len() > limit;
    records.truncate(limit);
    let parse = |(key, _): &(bytes::Bytes, bytes::Bytes)| match key::conversation_of(key::rest_of(key)?)? {
        ConversationId::Group(group) => Some(group),
        ConversationId::Private(..) => None,
    };
    Ok(Page { items: records.iter().filter_map(parse).collect(), more })
}

/// Groups and private conversations of the app in this shard after `after`.
pub fn conversations<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&ConversationId>,
    limit: usize,
) -> Result<Page<ConversationId>, V::Error> {
    let after = after.map(|conversation| key::conversation(app, conversation));
    let mut records = view.scan(&key::conversations(app), after.as_deref(), limit.saturating_add(1))?;
    let more = records.len() > limit;
    records.truncate(limit);
    Ok(Page { items: records.iter().filter_map(|(key, _)| key::conversation_of(key::rest_of(key)?)).collect(), more })
}

/// The app's carriers of push notifications (metadata shard).
pub fn push<V: View>(view: &V, app: &AppId) -> Result<AppPush, V::Error> {
    Ok(load::<V, AppPush>(view, &key::app_push(app))?.unwrap_or_default())
}
