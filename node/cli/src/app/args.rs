//! Arguments of `campanile app`.
#![allow(rustdoc::broken_intra_doc_links, reason = "help texts name sections of the configuration")]

use std::path::PathBuf;

use chat::app::{AppChange, FileLimit, GroupMessages, LoginPolicy, ProfilesBy, Registration, Scope};
use chat::app_client::AppClient;
use chat::ids::{AppId, KeyId};
use chat::user::Strangers;
use clap::{Args, Subcommand, ValueEnum};
use ipnet::IpNet;
use node_control::access::parse_network;

use super::team_args::TeamOptions;
use crate::shared::api_key_id::parse_api_key_id;
use crate::shared::arguments::{OnOff, duration_ms, parse_scope};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum AppSubcommand {
    /// Create an app
    #[command(after_help = "\
Example:
  campanile app create --config chat/node-1/campanile.toml shop --name Shop")]
    Create {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Display name [default: the app's id]
        #[arg(long)]
        name: Option<String>,
    },
    /// List all apps
    List {
        #[command(flatten)]
        at: AdminTarget,
    },
    /// Show an app, its settings and its keys
    Show {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Show an app's active users, messages and storage by day
    Usage {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Number of days, up to 400
        #[arg(long, default_value_t = 30)]
        days: u64,
    },
    /// Change an app's settings
    #[command(after_help = "\
Examples:
  campanile app set --config chat/node-1/campanile.toml shop --login-policy newest-wins --edit-window 15m
  campanile app set --config chat/node-1/campanile.toml shop --registration app-only --users-max 5000")]
    Set {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        #[command(flatten)]
        settings: Box<AppSetArgs>,
    },
    /// Manage the public keys that verify an app's user tokens
    #[command(subcommand)]
    Key(AppKeyCommand),
    /// Manage the keys with which an app's backend uses the server API
    #[command(subcommand)]
    ApiKey(ApiKeyCommand),
    /// Manage the clients that may connect to an app
    #[command(subcommand)]
    Client(AppClientCommand),
    /// Refuse all logins of an app and end its sessions, until `app thaw`
    Freeze {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Allow logins of a frozen app again
    Thaw {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(crate) struct AppSetArgs {
    /// Display name
    #[arg(long)]
    name: Option<String>,
    /// Time in which authors may recall a message: 90s, 12h, 2d
    #[arg(long, value_name = "TIME", value_parser = crate::shared::arguments::duration_or_zero_ms)]
    recall_window: Option<u64>,
    /// Time in which authors may edit a message
    #[arg(long, value_name = "TIME", value_parser = crate::shared::arguments::duration_or_zero_ms)]
    edit_window: Option<u64>,
    /// Creation of accounts for users who log in with a token
    #[arg(long)]
    registration: Option<RegistrationArg>,
    /// Which of a user's sessions a new login ends
    #[arg(long)]
    login_policy: Option<LoginPolicyArg>,
    /// Maximum number of users
    #[arg(long)]
    users_max: Option<u64>,
    /// Maximum number of groups
    #[arg(long)]
    groups_max: Option<u64>,
    /// Maximum number of members of a group
    #[arg(long)]
    group_members_max: Option<u64>,
    /// Users who may start a conversation with a user who has no setting of their own
    #[arg(long)]
    strangers: Option<StrangersArg>,
    /// Limit of messages a second on each node. 0: the limit of [rates] for every app
    #[arg(long, value_name = "COUNT")]
    messages_per_second: Option<u32>,
    /// Days in which a user can cancel the erasure of their account, 0 to 15
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u64).range(0..=15))]
    cooling_off: Option<u64>,
    /// State of group messages after their author is erased. Applies to messages sent from now on
    #[arg(long)]
    group_messages: Option<GroupMessagesArg>,
    /// Source of the names and pictures of users
    #[arg(long)]
    profiles_by: Option<ProfilesByArg>,
    /// Whether users can start a conversation with the app itself (`system`)
    #[arg(long)]
    inbox: Option<InboxArg>,
    /// Let users find all others by name and mail address. Off: only people they know, and exact ids
    #[arg(long)]
    directory: Option<OnOff>,
    /// Show users who has read their messages
    #[arg(long)]
    read_receipts: Option<OnOff>,
    /// Let users set their own mail address
    #[arg(long)]
    own_mail_address: Option<OnOff>,
    /// Let ids that differ only in case, such as `Alice` and `alice`, belong to different users
    #[arg(long)]
    case_sensitive_ids: Option<OnOff>,
    /// Mail a link to users who have forgotten their password
    #[arg(long)]
    password_reset: Option<OnOff>,
    /// Require a second factor for users who log in with a password
    #[arg(long)]
    require_factor: Option<OnOff>,
    /// Let only the app's backend make and end contacts, and only contacts write privately or add each other to groups
    #[arg(long)]
    contacts_by_app: Option<OnOff>,
    /// Keep users from editing or recalling messages, and from sending messages that expire
    #[arg(long)]
    keep_messages: Option<OnOff>,
    /// Give the node's chat page the layout for teams: a compact list, and messages at full width
    #[arg(long)]
    team_layout: Option<OnOff>,
    /// Let users read a public group without joining it. Its members do not see who reads
    #[arg(long)]
    read_before_joining: Option<OnOff>,
    /// The name on the chat page, which everybody can read. '' removes it, like the next values
    #[arg(long)]
    title: Option<String>,
    /// The logo on the chat page: a square PNG, JPEG or WebP of up to 24 KiB and 512 pixels a side
    #[arg(long, value_name = "FILE")]
    logo: Option<String>,
    /// Address that the meeting button of groups posts, with {room} for a random name
    #[arg(long, value_name = "URL")]
    meeting_url: Option<String>,
    /// Let accounts that are not limited call each other without a relay. They learn each other's IP addresses
    #[arg(long)]
    direct_calls: Option<OnOff>,
    /// Let users who are not guests see the email addresses of the people whom they find
    #[arg(long)]
    show_emails: Option<OnOff>,
    /// Let ordinary members of a group add guests to it. Otherwise only its admins can
    #[arg(long)]
    members_add_guests: Option<OnOff>,
    /// Let everybody with a mailbox in these domains make an account: example.org,example.com
    #[arg(long, value_name = "DOMAINS")]
    sign_up_domains: Option<String>,
    /// Name or id of a group that people join at their first login; may be given several times, and replaces the list
    #[arg(long = "welcome-group", value_name = "GROUP")]
    welcome_groups: Vec<String>,
    /// Maximum size of a file: "100 MiB". With "0 B" users cannot send files
    #[arg(long, value_name = "SIZE", value_parser = size_bytes)]
    file_size: Option<u64>,
    /// Maximum size of all files of a user
    #[arg(long, value_name = "SIZE", value_parser = size_bytes)]
    files_per_user: Option<u64>,
    /// Maximum size of all files of the app. "0 B": no limit
    #[arg(long, value_name = "SIZE", value_parser = size_bytes)]
    files_of_app: Option<u64>,
}

fn size_bytes(text: &str) -> Result<u64, String> {
    node_base::config::parse_size(text)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum InboxArg {
    Open,
    Closed,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum ProfilesByArg {
    /// Each user, and the app's backend
    Users,
    /// Only the app's backend
    App,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum GroupMessagesArg {
    /// Unreadable
    Erased,
    /// Readable, without the author's name
    Unattributed,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum StrangersArg {
    /// All users
    Welcome,
    /// Contacts. Others may ask to become one
    MayAsk,
    /// Contacts only
    Refused,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum RegistrationArg {
    /// The first login with a token creates the account
    FirstLogin,
    /// The app's backend creates accounts, and unknown users are refused
    AppOnly,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum LoginPolicyArg {
    Several,
    /// Those on the same platform
    OnePerPlatform,
    /// All others
    NewestWins,
}

impl AppSetArgs {
    pub(super) fn take_team(&mut self) -> TeamOptions {
        TeamOptions {
            title: self.title.take(),
            logo: self.logo.take(),
            meeting_url: self.meeting_url.take(),
            direct_calls: self.direct_calls.take(),
            show_emails: self.show_emails.take(),
            members_add_guests: self.members_add_guests.take(),
            sign_up_domains: self.sign_up_domains.take(),
            welcome_groups: std::mem::take(&mut self.welcome_groups),
        }
    }

    pub(crate) fn changes(self) -> Vec<AppChange> {
        let registration = self.registration.map(|arg| match arg {
            RegistrationArg::FirstLogin => Registration::FirstLogin,
            RegistrationArg::AppOnly => Registration::AppOnly,
        });
        let policy = self.login_policy.map(|arg| match arg {
            LoginPolicyArg::Several => LoginPolicy::Several,
            LoginPolicyArg::OnePerPlatform => LoginPolicy::OnePerPlatform,
            LoginPolicyArg::NewestWins => LoginPolicy::NewestWins,
        });
        let strangers = self.strangers.map(|arg| match arg {
            StrangersArg::Welcome => Strangers::Welcome,
            StrangersArg::MayAsk => Strangers::MayAsk,
            StrangersArg::Refused => Strangers::Refused,
        });
        let group_messages = self.group_messages.map(|arg| match arg {
            GroupMessagesArg::Erased => GroupMessages::Erased,
            GroupMessagesArg::Unattributed => GroupMessages::Unattributed,
        });
        let profiles_by = self.profiles_by.map(|arg| match arg {
            ProfilesByArg::Users => ProfilesBy::Users,
            ProfilesByArg::App => ProfilesBy::App,
        });
        let changes = [
            self.name.map(AppChange::Name),
            self.recall_window.map(AppChange::RecallWindowMs),
            self.edit_window.map(AppChange::EditWindowMs),
            registration.map(AppChange::Registration),
            policy.map(AppChange::LoginPolicy),
            self.users_max.map(AppChange::UsersMax),
            self.groups_max.map(AppChange::GroupsMax),
            self.group_members_max.map(AppChange::GroupMembersMax),
            strangers.map(AppChange::Strangers),
            self.messages_per_second.map(AppChange::MessagesPerSecond),
            self.cooling_off.map(|days| AppChange::CoolingOffMs(days * 24 * 3_600 * 1_000)),
            group_messages.map(AppChange::GroupMessages),
            profiles_by.map(AppChange::ProfilesBy),
            self.inbox.map(|arg| AppChange::Inbox(arg == InboxArg::Open)),
            self.directory.map(|arg| AppChange::Directory(arg == OnOff::On)),
            self.read_receipts.map(|arg| AppChange::ReadReceipts(arg == OnOff::On)),
            self.own_mail_address.map(|arg| AppChange::OwnMailAddress(arg == OnOff::On)),
            self.case_sensitive_ids.map(|arg| AppChange::CaseSensitiveIds(arg == OnOff::On)),
            self.password_reset.map(|arg| AppChange::PasswordReset(arg == OnOff::On)),
            self.require_factor.map(|arg| AppChange::RequireFactor(arg == OnOff::On)),
            self.contacts_by_app.map(|arg| AppChange::ContactsByApp(arg == OnOff::On)),
            self.keep_messages.map(|arg| AppChange::KeepMessages(arg == OnOff::On)),
            self.team_layout.map(|arg| AppChange::TeamLayout(arg == OnOff::On)),
            self.read_before_joining.map(|arg| AppChange::ReadBeforeJoining(arg == OnOff::On)),
            self.file_size.map(|bytes| AppChange::Files(FileLimit::FileBytes(bytes))),
            self.files_per_user.map(|bytes| AppChange::Files(FileLimit::UserBytes(bytes))),
            self.files_of_app.map(|bytes| AppChange::Files(FileLimit::AppBytes(bytes))),
        ];
        changes.into_iter().flatten().collect()
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum AppKeyCommand {
    /// Add a key. Tokens that it signed are accepted from now on
    #[command(after_help = "\
To change an app's key, add the new one, sign with it, and remove the old one when its last token has expired (a day later).
A token whose header names a key (`kid`) is verified with that key only, any other token with all keys. Keys in a set have ids
of their own. A set at an address is fetched again when its keys change.

Examples:
  campanile app key add --config chat/node-1/campanile.toml shop 2027 --public-key shop-2027.pem
  campanile app key add --config chat/node-1/campanile.toml shop backend --key-set https://shop.example/jwks.json")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Id of the key, which tokens name in `kid`
        key: KeyId,
        /// Public key in PEM: Ed25519 (EdDSA), P-256 (ES256) or RSA (RS256)
        #[arg(long, value_name = "FILE", required_unless_present = "key_set")]
        public_key: Option<PathBuf>,
        /// Key set (JWKS): its address, or a file
        #[arg(long, value_name = "ADDRESS_OR_FILE", conflicts_with = "public_key")]
        key_set: Option<String>,
        /// Accept only tokens with exactly this `iss`. Set it if the keys also sign for other issuers
        #[arg(long)]
        issuer: Option<String>,
    },
    /// Remove a key. Tokens that it signed are refused from now on
    Remove {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Id of the key, which tokens name in `kid`
        key: KeyId,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum AppClientCommand {
    /// Allow a client. Once an app lists one, it refuses all others
    #[command(after_help = "\
CLIENT is the package name or bundle id of an installed app, as it reports in the `features` of its login, with or without the digest
of its signer. Or it is the origin of web pages, which may connect from then on, or of an installed app's web view, such as
capacitor://localhost or file://. Clients that are connected stay connected.

Examples:
  campanile app client add --config chat/node-1/campanile.toml shop https://chat.example.org
  campanile app client add --config chat/node-1/campanile.toml shop com.example.chat/ab12cd")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Package name, bundle id or web origin
        client: AppClient,
    },
    /// Remove a client. An app that lists none accepts all
    Remove {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Package name, bundle id or web origin
        client: AppClient,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ApiKeyCommand {
    /// Create a key. It is shown only once
    #[command(after_help = "\
Scopes: users:read users:write messages:send messages:read groups:read groups:write logins:write
        privacy:read privacy:write broadcasts:write

Examples:
  campanile app api-key create --config chat/node-1/campanile.toml shop --name orders --scope messages:send
  campanile app api-key create --config chat/node-1/campanile.toml shop --name all --all-scopes --valid 90d
  campanile app api-key create --config chat/node-1/campanile.toml shop --name search --reads-all --reason 'search index'
  campanile app api-key create --config chat/node-1/campanile.toml shop --name entra --directory acme")]
    Create {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Purpose of the key
        #[arg(long)]
        name: String,
        /// Scope of the key; may be given several times
        #[arg(long = "scope", value_name = "SCOPE", value_parser = parse_scope,
              required_unless_present_any = ["all_scopes", "reads_all", "directory"])]
        scopes: Vec<Scope>,
        /// Give the key all scopes
        #[arg(long, conflicts_with = "scopes")]
        all_scopes: bool,
        /// Lifetime of the key: 12h, 90d [default: no expiry]
        #[arg(long, value_name = "TIME", value_parser = duration_ms)]
        valid: Option<u64>,
        /// Let the key work only from this address or network; may be given several times
        #[arg(long = "network", value_name = "NETWORK", value_parser = parse_network)]
        networks: Vec<IpNet>,
        /// Let the key copy all data of the app. Other keys raise an alert when they read that much. Without --scope,
        /// the key gets all scopes for reading
        #[arg(long, requires = "reason")]
        reads_all: bool,
        /// Reason for the copies. `api-key list` and the audit log show it
        #[arg(long, value_name = "TEXT", requires = "reads_all")]
        reason: Option<String>,
        /// Make a key for SCIM instead, which provisions the people and groups of the directory with this name. Use the
        /// id of the provider by which they log in
        #[arg(long, value_name = "NAME", conflicts_with_all = ["scopes", "all_scopes", "reads_all"])]
        directory: Option<KeyId>,
        /// Give a new person of the directory the local account with the same id. That account loses its password
        #[arg(long, requires = "directory")]
        take_over: bool,
        /// Also keep disabled people out of the console, if staff log in by the provider with the directory's name
        #[arg(long, requires = "directory")]
        staff: bool,
    },
    /// List an app's keys
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Set the networks from which a key works
    #[command(after_help = "\
Example:
  campanile app api-key limit --config chat/node-1/campanile.toml shop ID --network 10.0.0.0/8")]
    Limit {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Id of the key, as `api-key list` shows it
        #[arg(value_parser = parse_api_key_id)]
        key: KeyId,
        /// An address or a network; may be given several times
        #[arg(long = "network", value_name = "NETWORK", value_parser = parse_network, required_unless_present = "anywhere")]
        networks: Vec<IpNet>,
        /// Remove the limit
        #[arg(long, conflicts_with = "networks")]
        anywhere: bool,
    },
    /// Revoke a key, on every node at once, and stop its broadcasts and scheduled messages
    Revoke {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Id of the key, as `api-key list` shows it
        #[arg(value_parser = parse_api_key_id)]
        key: KeyId,
        /// Let its broadcasts and scheduled messages continue: for a key that was replaced, not stolen
        #[arg(long)]
        keep_deferred: bool,
    },
}
