//! Records of apps.

use serde::{Deserialize, Serialize};

pub use crate::app::AppRules;
use crate::app::{AppSettings, FileLimits, ProfilesBy, Scope};
use crate::app_client::AppClient;
use crate::ids::{AppId, KeyId};
use crate::state::key::Space;
use crate::stored;
use crate::user::AccountKind;

/// An app. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct App {
    pub name: String,
    pub created_ms: u64,
    /// Any of these keys may have signed a token. At most [`crate::limits::TOKEN_KEYS`], oldest first.
    pub token_keys: Vec<TokenKey>,
    pub settings: AppSettings,
    /// True if logins are refused.
    pub frozen: bool,
    /// At most [`crate::limits::APP_CLIENTS`]. An empty list allows all clients.
    pub clients: Vec<AppClient>,
}

/// A public key that verifies tokens, or a set of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenKey {
    /// A token's header may name it (`kid`).
    pub id: KeyId,
    /// One key in PEM. From feature level 6 on, it may also be a key set in JSON, or the address of one.
    pub pem: String,
    pub added_ms: u64,
}

/// An API key of an app's backend. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKey {
    pub app: AppId,
    pub name: String,
    pub scopes: Vec<Scope>,
    pub hash: [u8; 32],
    pub created_ms: u64,
    pub expires_ms: Option<u64>,
    pub last4: String,
}

/// An API key that may copy all data of its app. Its id is in the key. Other API keys have no such record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadsAll {
    /// As the operator who created the key gave it.
    pub reason: String,
}

/// The numbers of an app's users and groups in one shard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppCounts {
    /// Accounts with this home shard.
    pub users: u64,
    /// Groups that were created in this shard.
    pub groups: u64,
}

/// A deactivated account. Active ones have no record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deactivated {
    pub since_ms: u64,
}

/// The source of users' names and pictures. Without a record, users set their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Profiles {
    pub by: ProfilesBy,
}

/// The storage limits for the app's files. Without a record, the defaults apply.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppFiles {
    pub limits: FileLimits,
}

/// Controls whether users can start a conversation with the app itself. Without a record, they cannot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppInbox {
    pub is_open: bool,
}

/// Controls whether users find all others by name. Without a record, they find the people they know.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppDirectory {
    pub is_open: bool,
}

/// Controls whether users see who has read their messages. Without a record, they do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppReceipts {
    pub are_shown: bool,
}

impl Default for AppReceipts {
    fn default() -> Self {
        Self { are_shown: true }
    }
}

/// Controls whether users set their own mail address. Without a record, only the app does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppMailAddresses {
    pub by_users: bool,
}

/// Controls whether ids that differ in capitals alone can belong to different users. Without a record, they cannot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppIds {
    pub are_case_sensitive: bool,
}

/// Tells whether the ids of all accounts with capital letters are reserved. Without a record, that is unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppSpellings {
    /// Grows with each change of [`AppIds`], so that a search from before the change does not count.
    pub generation: u64,
    pub is_complete: bool,
}

/// The app's rules for logins with a password. Without a record, both are off. It has no personal data, and backups
/// have it like the app's other settings.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppLogins {
    pub password_reset: bool,
    pub require_factor: bool,
}

/// The kind of an account. Accounts of people have no record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KindOfAccount {
    pub kind: AccountKind,
}

stored! {
    App in App: APP { name: G1, created_ms: G1, token_keys: G1, settings: G1, frozen: G1, clients: G1 } => APP_SETTINGS;
    ApiKey in ApiKey: APP {
        app: G1, name: G1, scopes: G1, hash: G1, created_ms: G1, expires_ms: G1, last4: G1,
    } => APP_KEYS;
    ReadsAll in ReadsAll: APP { reason: G1 } => APP_SETTINGS;
    AppCounts in AppCounts: OPERATION { users: G1, groups: G1 } => BOOKKEEPING;
    Deactivated in Deactivated: ACCOUNT { since_ms: G2 } => ACCOUNT;
    KindOfAccount in AccountKind: ACCOUNT { kind: G2 } => PREFERENCES;
    Profiles in Profiles: OPERATION { by: G1 } => APP_SETTINGS;
    AppFiles in AppFiles: OPERATION { limits: G1 } => APP_SETTINGS;
    AppInbox in AppInbox: OPERATION { is_open: G1 } => APP_SETTINGS;
    AppDirectory in AppDirectory: OPERATION { is_open: G1 } => APP_SETTINGS;
    AppReceipts in AppReceipts: OPERATION { are_shown: G1 } => APP_SETTINGS;
    AppMailAddresses in AppMailAddresses: OPERATION { by_users: G1 } => APP_SETTINGS;
    AppSpellings in AppSpellings: OPERATION { generation: G1, is_complete: G1 } => BOOKKEEPING;
    AppIds in AppIds: OPERATION { are_case_sensitive: G1 } => APP_SETTINGS;
    AppLogins in AppLogins: OPERATION { password_reset: G1, require_factor: G1 } => APP_SETTINGS;
    AppRules in AppRules: OPERATION { contacts_by_app: G1, keep_messages: G1, team_layout: G1, read_before_joining: G1 } => APP_SETTINGS;
}
