//! Apps as tenants: their settings, the keys of their tokens and backends, and the commands that change these.

use serde::{Deserialize, Serialize};

use crate::app_client::AppClient;
use crate::filter::FilterCommand;
use crate::ids::{KeyId, UserId};
use crate::limits;
use crate::privacy::PolicyDocument;
use crate::push::PushCommand;
use crate::text;
use crate::user::Strangers;
use crate::webhook::WebhookCommand;

/// The user id that stands for the app itself in conversations. No account has this id. In a group the app is not a
/// member, but it has the owner's permissions.
pub const SYSTEM: &str = "system";

pub fn system_user() -> UserId {
    UserId::new(SYSTEM).expect("it is a valid id")
}

pub fn is_system(user: &UserId) -> bool {
    user.as_str() == SYSTEM
}

/// Is shown in place of the id and the name of an erased user. No account has this id.
pub const DELETED_USER: &str = "deleted-user";

pub fn deleted_user() -> UserId {
    UserId::new(DELETED_USER).expect("it is a valid id")
}

/// Returns true for ids that have a special meaning. No account can have one.
pub fn is_reserved(user: &UserId) -> bool {
    [SYSTEM, DELETED_USER].contains(&user.as_str())
}

/// Returns true for ids that users would take for a reserved one, such as `System`. Existing accounts keep such an id. New
/// accounts cannot have it.
pub fn imitates_reserved(user: &UserId) -> bool {
    !is_reserved(user) && [SYSTEM, DELETED_USER].iter().any(|id| id.eq_ignore_ascii_case(user.as_str()))
}

/// Returns true for `.` and `..`, which have a special meaning in URL paths. Existing accounts with such an id keep it,
/// and URLs write it as `:.` or `:..`. New accounts cannot have it.
pub fn is_dot_segment(user: &UserId) -> bool {
    [".", ".."].contains(&user.as_str())
}

/// Returns true for ids that no new account can have. Existing accounts keep them.
pub fn is_forbidden_for_new(user: &UserId) -> bool {
    is_reserved(user) || is_dot_segment(user) || imitates_reserved(user)
}

/// The treatment of an erased user's group messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupMessages {
    /// The messages become unreadable.
    #[default]
    Erased,
    /// The messages remain without their author's name. This applies to messages that are sent while the setting is
    /// active.
    Unattributed,
}

/// The way accounts are created for users who log in with a token.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Registration {
    /// The first login with a token creates the account.
    #[default]
    FirstLogin,
    /// Only the app's backend creates accounts. Other logins are refused.
    AppOnly,
}

/// The sessions of a user that may exist at the same time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginPolicy {
    #[default]
    Several,
    /// A new session ends those on the same platform.
    OnePerPlatform,
    /// A new session ends all others.
    NewestWins,
}

impl LoginPolicy {
    /// Returns true if a new session ends an existing one.
    pub fn ends(self, new_platform: &str, old_platform: &str) -> bool {
        match self {
            Self::Several => false,
            Self::OnePerPlatform => new_platform == old_platform,
            Self::NewestWins => true,
        }
    }
}

/// The source of users' names and pictures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProfilesBy {
    /// Users set their own profile, and the app's backend can change it.
    #[default]
    Users,
    /// Only the app's backend sets profiles.
    App,
}

/// Storage limits for an app's files, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLimits {
    /// Limit for one file. With 0 the app's users cannot send files.
    pub file_bytes: u64,
    /// Limit for all files of one user.
    pub user_bytes: u64,
    /// Limit for all files of the app. With 0 it is the available disk space.
    pub app_bytes: u64,
}

impl Default for FileLimits {
    fn default() -> Self {
        Self { file_bytes: limits::FILE_BYTES, user_bytes: limits::USER_FILES_BYTES, app_bytes: 0 }
    }
}

/// A new value for one of the [`FileLimits`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileLimit {
    FileBytes(u64),
    UserBytes(u64),
    AppBytes(u64),
}

impl FileLimits {
    pub(crate) fn with(self, limit: FileLimit) -> Self {
        match limit {
            FileLimit::FileBytes(file_bytes) => Self { file_bytes, ..self },
            FileLimit::UserBytes(user_bytes) => Self { user_bytes, ..self },
            FileLimit::AppBytes(app_bytes) => Self { app_bytes, ..self },
        }
    }
}

/// The settings of an app.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppSettings {
    pub recall_window_ms: u64,
    pub edit_window_ms: u64,
    pub registration: Registration,
    pub login_policy: LoginPolicy,
    pub users_max: u64,
    pub groups_max: u64,
    /// An additional limit besides that of the group's kind.
    pub group_members_max: u64,
    /// The default for users without a setting of their own.
    pub strangers: Strangers,
    /// Messages per second on each node. With 0 the limit of the node's configuration applies.
    pub messages_per_second: u32,
    /// The time in which users can cancel the erasure of their account.
    pub cooling_off_ms: u64,
    /// The treatment of group messages that are sent from now on, once their author is erased.
    pub group_messages: GroupMessages,
    /// True if messages were ever set to remain. Some then do, whatever the current setting is.
    pub some_unattributed: bool,
}

impl AppSettings {
    /// The statement about an erased user's group messages that a certificate may make.
    pub fn group_messages_of_erased(&self) -> GroupMessages {
        if self.some_unattributed { GroupMessages::Unattributed } else { GroupMessages::Erased }
    }
}

impl Default for AppSettings {
    fn default() -> Self {
        Self {
            recall_window_ms: limits::RECALL_WINDOW_MS,
            edit_window_ms: limits::EDIT_WINDOW_MS,
            registration: Registration::default(),
            login_policy: LoginPolicy::default(),
            users_max: limits::APP_USERS,
            groups_max: limits::APP_GROUPS,
            group_members_max: limits::COMMUNITY_MEMBERS as u64,
            strangers: Strangers::default(),
            messages_per_second: 0,
            cooling_off_ms: limits::COOLING_OFF_MS,
            group_messages: GroupMessages::default(),
            some_unattributed: false,
        }
    }
}

/// The app's switches of feature level 10 (metadata shard). Other shards have a copy for their own decisions. Without a
/// record, all are off.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AppRules {
    pub contacts_by_app: bool,
    pub keep_messages: bool,
    pub team_layout: bool,
    pub read_before_joining: bool,
}

/// A change of one setting of an app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AppChange {
    Name(String),
    RecallWindowMs(u64),
    EditWindowMs(u64),
    Registration(Registration),
    LoginPolicy(LoginPolicy),
    UsersMax(u64),
    GroupsMax(u64),
    GroupMembersMax(u64),
    Strangers(Strangers),
    MessagesPerSecond(u32),
    CoolingOffMs(u64),
    GroupMessages(GroupMessages),
    /// Feature level 5. Stored in a separate record.
    ProfilesBy(ProfilesBy),
    /// Feature level 5. Stored in a separate record.
    Files(FileLimit),
    /// Feature level 5: allows users to start a conversation with the app itself. Stored in a separate record.
    Inbox(bool),
    /// Feature level 6: lets users find all others by name. Stored in a separate record.
    Directory(bool),
    /// Feature level 6: shows users who has read their messages. Stored in a separate record.
    ReadReceipts(bool),
    /// Feature level 6: lets users set their own mail address. Stored in a separate record.
    OwnMailAddress(bool),
    /// Feature level 6: lets ids that differ in capitals alone belong to different users. Stored in a separate record.
    CaseSensitiveIds(bool),
    /// Feature level 7: mails a link to users who have forgotten their password. Stored in a separate record.
    PasswordReset(bool),
    /// Feature level 7: lets users in with a password only if they have a second factor. Stored in a separate record.
    RequireFactor(bool),
    /// Feature level 8. Stored in separate records.
    Team(crate::team::TeamChange),
    /// Feature level 10: only the backend manages contacts, and only contacts write privately. Stored in a separate record.
    ContactsByApp(bool),
    /// Feature level 10: users cannot edit or recall messages, or let them expire. Stored in a separate record.
    KeepMessages(bool),
    /// Feature level 10: the node's chat page has the layout for teams. Stored in a separate record.
    TeamLayout(bool),
    /// Feature level 10: users can read a public group without joining it. Stored in a separate record.
    ReadBeforeJoining(bool),
}

impl AppChange {
    /// Checks that the new value is within the limits.
    pub fn is_valid(&self) -> bool {
        match self {
            Self::Name(name) => text::check_name(name).is_ok(),
            Self::RecallWindowMs(ms) => *ms <= limits::RECALL_WINDOW_MS,
            Self::EditWindowMs(ms) => *ms <= limits::EDIT_WINDOW_MS,
            Self::Registration(_) | Self::LoginPolicy(_) | Self::Strangers(_) => true,
            Self::MessagesPerSecond(_) | Self::GroupMessages(_) | Self::ProfilesBy(_) => true,
            Self::Files(FileLimit::FileBytes(bytes)) => *bytes <= limits::FILE_BYTES_MAX,
            Self::Files(_) | Self::Inbox(_) | Self::Directory(_) => true,
            Self::ReadReceipts(_) | Self::OwnMailAddress(_) | Self::CaseSensitiveIds(_) => true,
            Self::PasswordReset(_) | Self::RequireFactor(_) => true,
            Self::Team(change) => change.problem().is_none(),
            Self::ContactsByApp(_) | Self::KeepMessages(_) | Self::TeamLayout(_) | Self::ReadBeforeJoining(_) => true,
            Self::UsersMax(max) => (1..=limits::APP_USERS).contains(max),
            Self::GroupsMax(max) => *max <= limits::APP_GROUPS,
            Self::CoolingOffMs(ms) => *ms <= limits::COOLING_OFF_MS_MAX,
            Self::GroupMembersMax(max) => (1..=limits::COMMUNITY_MEMBERS as u64).contains(max),
        }
    }

    /// Updates `settings`. Settings with a separate record are not changed here.
    pub(crate) fn set(&self, settings: &mut AppSettings) {
        match self {
            Self::Name(_) | Self::ProfilesBy(_) | Self::Files(_) | Self::Inbox(_) => {}
            Self::Directory(_) | Self::ReadReceipts(_) | Self::OwnMailAddress(_) | Self::CaseSensitiveIds(_) => {}
            Self::PasswordReset(_) | Self::RequireFactor(_) => {}
            Self::Team(_)
            | Self::ContactsByApp(_)
            | Self::KeepMessages(_)
            | Self::TeamLayout(_)
            | Self::ReadBeforeJoining(_) => {}
            Self::RecallWindowMs(ms) => settings.recall_window_ms = *ms,
            Self::EditWindowMs(ms) => settings.edit_window_ms = *ms,
            Self::Registration(registration) => settings.registration = *registration,
            Self::LoginPolicy(policy) => settings.login_policy = *policy,
            Self::UsersMax(max) => settings.users_max = *max,
            Self::GroupsMax(max) => settings.groups_max = *max,
            Self::GroupMembersMax(max) => settings.group_members_max = *max,
            Self::Strangers(strangers) => settings.strangers = *strangers,
            Self::MessagesPerSecond(rate) => settings.messages_per_second = *rate,
            Self::CoolingOffMs(ms) => settings.cooling_off_ms = *ms,
            Self::GroupMessages(group_messages) => {
                settings.group_messages = *group_messages;
                settings.some_unattributed |= *group_messages == GroupMessages::Unattributed;
            }
        }
    }

    fn bytes(&self) -> usize {
        16 + match self {
            Self::Name(name) => name.len(),
            Self::Team(change) => change.size_bound(),
            _ => 0,
        }
    }
}

/// A permission of an API key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Scope {
    #[serde(rename = "users:read")]
    UsersRead,
    #[serde(rename = "users:write")]
    UsersWrite,
    #[serde(rename = "messages:send")]
    MessagesSend,
    #[serde(rename = "messages:read")]
    MessagesRead,
    #[serde(rename = "groups:read")]
    GroupsRead,
    #[serde(rename = "groups:write")]
    GroupsWrite,
    #[serde(rename = "logins:write")]
    LoginsWrite,
    #[serde(rename = "privacy:read")]
    PrivacyRead,
    #[serde(rename = "privacy:write")]
    PrivacyWrite,
    /// Feature level 6.
    #[serde(rename = "broadcasts:write")]
    BroadcastsWrite,
}

impl Scope {
    pub const ALL: [Self; 10] = [
        Self::UsersRead,
        Self::UsersWrite,
        Self::MessagesSend,
        Self::MessagesRead,
        Self::GroupsRead,
        Self::GroupsWrite,
        Self::LoginsWrite,
        Self::PrivacyRead,
        Self::PrivacyWrite,
        Self::BroadcastsWrite,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::UsersRead => "users:read",
            Self::UsersWrite => "users:write",
            Self::MessagesSend => "messages:send",
            Self::MessagesRead => "messages:read",
            Self::GroupsRead => "groups:read",
            Self::GroupsWrite => "groups:write",
            Self::LoginsWrite => "logins:write",
            Self::PrivacyRead => "privacy:read",
            Self::PrivacyWrite => "privacy:write",
            Self::BroadcastsWrite => "broadcasts:write",
        }
    }
}

impl std::str::FromStr for Scope {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names = || Self::ALL.map(Self::name).join(", ");
        Self::ALL.into_iter().find(|scope| scope.name() == text).ok_or_else(|| format!("expected one of {}", names()))
    }
}

/// A new API key of the app's backend. The secret itself is never stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewApiKey {
    pub name: String,
    pub scopes: Vec<Scope>,
    /// SHA-256 of the secret. The secret is random and 32 bytes long, so a slower hash would add no protection.
    pub hash: [u8; 32],
    /// The key never expires if this is none.
    pub expires_ms: Option<u64>,
    /// The last characters of the secret, to tell keys apart.
    pub last4: String,
}

impl NewApiKey {
    fn size_bound(&self) -> usize {
        self.name.len() + self.scopes.len() + 64
    }
}

/// Commands for an app's record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppCommand {
    /// Rejected with `AppExists` if an app with this id exists, unless it is identical.
    Create {
        name: String,
    },
    /// Makes all changes or none.
    Change {
        changes: Vec<AppChange>,
    },
    /// Adds a public key (PEM) that verifies tokens. Adding the same key again changes nothing. Another key with the
    /// same id is rejected.
    AddTokenKey {
        id: KeyId,
        pem: String,
    },
    RemoveTokenKey {
        id: KeyId,
    },
    AddApiKey {
        id: KeyId,
        key: NewApiKey,
    },
    RevokeApiKey {
        id: KeyId,
    },
    /// Freezing an app refuses all logins and ends its sessions.
    SetFrozen {
        frozen: bool,
    },
    /// Feature level 4: publishes a new version of the app's privacy policy. Publishing the same document again changes
    /// nothing.
    PublishPolicy {
        document: PolicyDocument,
    },
    /// Feature level 4: registers a client. Once one is registered, other clients are refused. Registering the same
    /// client again changes nothing.
    AddClient {
        client: AppClient,
    },
    RemoveClient {
        client: AppClient,
    },
    /// Feature level 5.
    Webhook {
        id: KeyId,
        command: WebhookCommand,
    },
    /// Feature level 5.
    Push {
        command: PushCommand,
    },
    /// Feature level 5.
    Filter {
        id: KeyId,
        command: FilterCommand,
    },
    /// Feature level 6: [`Self::AddApiKey`] for a key that may copy all data of the app, for this reason. Its reads are
    /// not reported as an export.
    AddApiKeyForAll {
        id: KeyId,
        key: NewApiKey,
        reason: String,
    },
    /// Feature level 7: all accounts have the reservations of their ids. Ignored if `generation` is outdated
    /// ([`crate::state::record::AppSpellings`]).
    CompleteSpellings {
        generation: u64,
    },
    /// Feature level 8.
    Team {
        command: crate::team::TeamCommand,
    },
    /// Feature level 9: the mail addresses from before that level are indexed.
    CompleteAddressIndex,
}

impl AppCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Create { name } => name.len(),
            Self::Change { changes } => changes.iter().map(AppChange::bytes).sum(),
            Self::AddTokenKey { pem, .. } => pem.len(),
            Self::AddApiKey { key, .. } => key.size_bound(),
            Self::AddApiKeyForAll { key, reason, .. } => key.size_bound() + reason.len(),
            Self::AddClient { client } | Self::RemoveClient { client } => client.as_str().len(),
            Self::PublishPolicy { document } => document.url.len() + 48,
            Self::Webhook { command, .. } => command.size_bound(),
            Self::Push { command } => command.size_bound(),
            Self::Filter { command, .. } => command.size_bound(),
            Self::RemoveTokenKey { .. } | Self::RevokeApiKey { .. } | Self::SetFrozen { .. } => 0,
            Self::CompleteSpellings { .. } => 0,
            Self::CompleteAddressIndex => 0,
            Self::Team { .. } => 2 * limits::NAME_BYTES + 40 * crate::team::NEWCOMER_GROUPS + 512,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scope_is_one_word_everywhere() {
        for scope in Scope::ALL {
            assert_eq!(serde_json::to_value(scope).unwrap(), scope.name());
            assert_eq!(scope.name().parse(), Ok(scope));
        }
    }

    #[test]
    fn no_user_can_pass_for_the_app_itself() {
        let user = |id: &str| UserId::new(id).unwrap();
        assert!(["SYSTEM", "System", "Deleted-User"].iter().all(|id| imitates_reserved(&user(id))));
        assert!(!["system", "systems", "alice"].iter().any(|id| imitates_reserved(&user(id))));
    }

    #[test]
    fn a_policy_says_who_has_to_go() {
        let ends = |policy: LoginPolicy| (policy.ends("ios", "ios"), policy.ends("ios", "web"));
        assert_eq!(ends(LoginPolicy::Several), (false, false));
        assert_eq!(ends(LoginPolicy::OnePerPlatform), (true, false));
        assert_eq!(ends(LoginPolicy::NewestWins), (true, true));
    }
}
