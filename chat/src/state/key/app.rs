//! Keys of apps' records.

use bytes::Bytes;

use super::space::{Space, of_app, of_cluster};
use crate::ids::{AppId, KeyId, UserId};

pub(crate) fn accounts(app: &AppId) -> Bytes {
    of_app(app, Space::Account, &[], b"")
}

pub(crate) fn api_keys() -> Bytes {
    of_cluster(Space::ApiKey, b"")
}

/// The key has only the random id, because a request with an API key does not name the app.
pub(crate) fn api_key(id: &KeyId) -> Bytes {
    of_cluster(Space::ApiKey, id.as_str().as_bytes())
}

pub(crate) fn key_networks(id: &KeyId) -> Bytes {
    of_cluster(Space::KeyNetworks, id.as_str().as_bytes())
}

pub(crate) fn reads_all(id: &KeyId) -> Bytes {
    of_cluster(Space::ReadsAll, id.as_str().as_bytes())
}

pub(crate) fn app_counts(app: &AppId) -> Bytes {
    of_app(app, Space::AppCounts, &[], b"")
}

pub(crate) fn profiles(app: &AppId) -> Bytes {
    of_app(app, Space::Profiles, &[], b"")
}

pub(crate) fn app_files(app: &AppId) -> Bytes {
    of_app(app, Space::AppFiles, &[], b"")
}

pub(crate) fn app_inbox(app: &AppId) -> Bytes {
    of_app(app, Space::AppInbox, &[], b"")
}

pub(crate) fn app_team(app: &AppId) -> Bytes {
    of_app(app, Space::AppTeam, &[], b"")
}

pub(crate) fn app_logo(app: &AppId) -> Bytes {
    of_app(app, Space::AppLogo, &[], b"")
}

pub(crate) fn invitations(app: &AppId) -> Bytes {
    of_app(app, Space::Invitation, &[], b"")
}

pub(crate) fn invitation(app: &AppId, id: &KeyId) -> Bytes {
    of_app(app, Space::Invitation, &[], id.as_str().as_bytes())
}

pub(crate) fn incoming_hook(id: &KeyId) -> Bytes {
    of_cluster(Space::IncomingHook, id.as_str().as_bytes())
}

pub(crate) fn hook_maker(id: &KeyId) -> Bytes {
    of_cluster(Space::HookMaker, id.as_str().as_bytes())
}

pub(crate) fn waiting_newcomer(app: &AppId, mark: &[u8; 16]) -> Bytes {
    of_app(app, Space::WaitingNewcomer, &[], mark)
}

pub(crate) fn account_kind(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::AccountKind, &[], user.as_str().as_bytes())
}

pub(crate) fn deactivated(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Deactivated, &[], user.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn app_people(app: &AppId) -> Bytes {
    of_app(app, Space::AppPeople, &[], b"")
}

/// Metadata shard. It applies to the apps that have no such record.
pub(crate) fn default_people() -> Bytes {
    of_cluster(Space::AppPeople, b"")
}

pub(crate) fn app_rules(app: &AppId) -> Bytes {
    of_app(app, Space::AppRules, &[], b"")
}
