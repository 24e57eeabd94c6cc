//! Apps and their keys, as the admin API shows and changes them.

use chat::app::{AppChange, FileLimits, GroupMessages, LoginPolicy, ProfilesBy, Registration, Scope};
use chat::app_client::AppClient;
use chat::ids::{AppId, GroupId, KeyId};
use chat::state::record::{AppPeople, AppTeam};
use chat::user::Strangers;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewApp {
    pub app: AppId,
    pub name: String,
}

/// `PATCH /v1/apps/APP`: all changes are applied, or none.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppChanges {
    pub changes: Vec<AppChange>,
}

/// `POST /v1/apps/APP/keys`: a public key in PEM, a key set in JSON, or the address of a key set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewTokenKey {
    pub id: KeyId,
    #[serde(alias = "key_set")]
    pub pem: String,
    /// The `iss` that its tokens must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NamedClient {
    pub client: AppClient,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddApiKey {
    pub name: String,
    pub scopes: Vec<Scope>,
    /// `None` if the key never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lifetime_ms: Option<u64>,
    /// The reason why the key may copy all data of the app. Its reads are then not reported as an export.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads_all: Option<String>,
    /// The key works only from these networks. An empty list allows all.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "crate::access::networks")]
    pub networks: Vec<ipnet::IpNet>,
}

/// A new key. The secret is only in this response. `Debug` does not show it.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreatedApiKey {
    pub id: KeyId,
    pub key: Zeroizing<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
}

impl std::fmt::Debug for CreatedApiKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CreatedApiKey({})", self.id)
    }
}

/// `GET /v1/apps/APP`, and the response to every change of the app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppInfo {
    pub app: AppId,
    pub name: String,
    pub created_ms: u64,
    pub frozen: bool,
    pub users: u64,
    pub groups: u64,
    pub settings: AppSettingsInfo,
    /// The clients that may connect. Empty if all may.
    pub clients: Vec<AppClient>,
    pub token_keys: Vec<TokenKeyInfo>,
    pub api_keys: Vec<ApiKeyInfo>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppSettingsInfo {
    pub recall_window_ms: u64,
    pub edit_window_ms: u64,
    pub registration: Registration,
    pub login_policy: LoginPolicy,
    pub users_max: u64,
    pub groups_max: u64,
    pub group_members_max: u64,
    pub strangers: Strangers,
    /// Limit on each node. 0 uses the limit in the node's configuration.
    pub messages_per_second: u32,
    pub cooling_off_ms: u64,
    pub group_messages: GroupMessages,
    pub profiles_by: ProfilesBy,
    pub files: FileLimits,
    /// Users may write to the app itself first.
    pub inbox: bool,
    /// Users find all others by name, not only their contacts.
    pub directory: bool,
    /// Users see who has read their messages.
    pub read_receipts: bool,
    /// Users set their own mail address.
    pub own_mail_address: bool,
    /// Ids that differ in capitals alone can belong to different users.
    pub case_sensitive_ids: bool,
    /// Users who have forgotten their password get a link by mail.
    pub password_reset: bool,
    /// Users who log in with a password need a second factor.
    pub require_factor: bool,
    /// Only the backend manages contacts, and only contacts write privately.
    pub contacts_by_app: bool,
    /// Users cannot edit or recall messages, or let them expire.
    pub keep_messages: bool,
    /// The node's chat page has the layout for teams.
    pub team_layout: bool,
    /// Users can read a public group without joining it.
    pub read_before_joining: bool,
    pub team: TeamSettings,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamSettings {
    #[serde(flatten)]
    pub chosen: AppTeam,
    #[serde(flatten)]
    pub people: AppPeople,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenKeyInfo {
    pub id: KeyId,
    pub pem: String,
    pub added_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKeyInfo {
    pub id: KeyId,
    pub name: String,
    pub scopes: Vec<Scope>,
    pub created_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// The last characters of its secret.
    pub last4: String,
    /// The reason why the key may copy all data of the app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads_all: Option<String>,
    /// The key works only from these networks. An empty list allows all.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "crate::access::networks")]
    pub networks: Vec<ipnet::IpNet>,
    /// The directory of a key for SCIM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<KeyId>,
    /// The group of an incoming webhook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub posts_to: Option<GroupId>,
    /// The maker of an incoming webhook, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made_by: Option<String>,
    /// The incoming webhook posts no more, because its maker could not add it now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stopped: bool,
}

impl From<chat::app::AppSettings> for AppSettingsInfo {
    fn from(settings: chat::app::AppSettings) -> Self {
        let chat::app::AppSettings { recall_window_ms, edit_window_ms, registration, login_policy, .. } = settings;
        let users_max = settings.users_max;
        let groups_max = settings.groups_max;
        let group_members_max = settings.group_members_max;
        let strangers = settings.strangers;
        let cooling_off_ms = settings.cooling_off_ms;
        Self {
            recall_window_ms,
            edit_window_ms,
            registration,
            login_policy,
            users_max,
            groups_max,
            group_members_max,
            strangers,
            messages_per_second: settings.messages_per_second,
            cooling_off_ms,
            group_messages: settings.group_messages,
            profiles_by: ProfilesBy::default(),
            files: FileLimits::default(),
            inbox: false,
            directory: false,
            read_receipts: false,
            own_mail_address: false,
            case_sensitive_ids: false,
            password_reset: false,
            require_factor: false,
            contacts_by_app: false,
            keep_messages: false,
            team_layout: false,
            read_before_joining: false,
            team: TeamSettings::default(),
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddScimKey {
    pub name: String,
    pub directory: KeyId,
    /// A local account with the id of a new person becomes that person's.
    #[serde(default)]
    pub take_over: bool,
    /// Staff who log in by a provider with the directory's name are linked to its people.
    #[serde(default)]
    pub staff: bool,
    /// The key works only from these networks. An empty list allows all.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "crate::access::networks")]
    pub networks: Vec<ipnet::IpNet>,
    /// `None` if the key never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lifetime_ms: Option<u64>,
}
