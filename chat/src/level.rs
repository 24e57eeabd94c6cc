//! Feature levels: the commands that a cluster's log may have. A release adds new commands with a new level. A command
//! raises the level once every node runs a release that supports it, and the level never goes down. Until then every
//! node can return to the previous release. ADR 22.
//!
//! **Invariant:** the levels up to [`CLOSED`] are released, and get no further commands or rules.

use crate::app::{AppChange, AppCommand, Scope};
use crate::app_client::AppClientKind;
use crate::command::{ClusterCommand, Command, ConversationAction, ConversationCommand, RetentionCommand, UserCommand};
use crate::directory::DirectoryCommand;
use crate::event::BodyKind;
use crate::group::{GroupChange, PINS_ATTRIBUTE};
use crate::provider::ProviderCommand;
use crate::staff::StaffCommand;
use crate::webhook::WebhookCommand;

/// The level of clusters without a stored level, and of releases that do not report one.
pub const OLDEST: u16 = 1;
/// The highest level that this release supports. It supports all lower ones too.
pub const NEWEST: u16 = 10;
/// The highest level that a release has. A new log command, and any change in what `apply` decides or writes, needs the
/// next one.
pub const CLOSED: u16 = 9;

/// From this level on, nodes hide names in their database keys. Older releases would not find these keys.
pub const HIDDEN_KEYS: u16 = 5;

/// From this level on, nodes only have the shards that are placed on them, and subscribe to the others.
pub const PLACEMENT: u16 = 5;

/// From this level on, messages can have files.
pub const FILES: u16 = 5;

/// From this level on, the log marks the messages of apps' backends, and webhooks can leave them out.
pub const FROM_BACKEND: u16 = 6;

/// From this level on, each shard's leader processes its erasures. Before, older nodes leave them all to the leader of the
/// metadata shard.
pub const ERASURES_BY_SHARD: u16 = 6;

/// From this level on, the app itself can edit its messages in groups.
pub const APP_EDITS_IN_GROUPS: u16 = 6;

/// From this level on, users change their passwords, and devices stay logged in or logged out.
pub const LOGINS: u16 = 6;

/// From this level on, users and staff can have a second factor. Older nodes would not ask for it.
pub const FACTORS: u16 = 6;

/// From this level on, events say whose account has changed, and users are found by name.
pub const DIRECTORY: u16 = 6;

/// From this level on, nodes search messages for each other.
pub const MESSAGE_SEARCH: u16 = 6;

/// From this level on, an organization's directory can own accounts and groups.
pub const DIRECTORIES: u16 = 6;

/// From this level on, staff can export a whole app.
pub const EXPORTS: u16 = 6;

/// From this level on, users and staff log in at OpenID Connect providers, and apps have other token keys than Ed25519.
pub const PROVIDERS: u16 = 6;

/// From this level on, users and staff log in with the passwords of LDAP directories.
pub const LDAP: u16 = 6;

/// From this level on, there are polls.
pub const POLLS: u16 = 6;

/// From this level on, owners can allow users to find their groups by name.
pub const FINDABLE_GROUPS: u16 = 6;

/// From this level on, the alerts of one attack join one incident. Before, each address was an incident of its own.
pub const ONE_ATTACK: u16 = 6;

/// From this level on, a link to a copy of a user's data can be shown again. Before, nodes know only its hash.
pub const LASTING_LINKS: u16 = 6;

/// From this level on, messages have threads.
pub const THREADS: u16 = 6;

/// From this level on, an edit can replace mentions, and all whom an answer is meant for follow its thread.
pub const ADDRESSEES: u16 = 7;

/// From this level on, old history leaves the database for segment files, and backups are incremental.
pub const SEGMENTS: u16 = 7;

/// From this level on, users schedule messages and set reminders, and apps send broadcasts.
pub const LATER: u16 = 6;

/// From this level on, history can be imported.
pub const IMPORTS: u16 = 6;

/// From this level on, users decide who learns what they have read.
pub const HIDDEN_READS: u16 = 6;

/// From this level on, apps' backends get events about accounts.
pub const ACCOUNT_EVENTS: u16 = 6;

/// From this level on, a node without the authority's key has another node sign its certificate.
pub const SIGNED_BY_OTHERS: u16 = 6;

/// From this level on, nodes with the same public name share the proof for its authority, and its certificate.
pub const SHARED_ACME: u16 = 6;

/// From this level on, nodes tell each other and their clients that the disks are full. Before, that is an overload.
pub const STORAGE_FULL: u16 = 6;

/// From this level on, addresses of files name their holders, and nodes tell each other of uploads without a message.
pub const FILE_HOLDERS: u16 = 6;

/// From this level on, filtered parts of streamed messages travel between nodes with a link to the part before them.
pub const LINKED_STREAMS: u16 = 6;

/// From this level on, the logs in nodes' databases have placeholders. Older releases would take them for damage.
pub const LOG_PLACEHOLDERS: u16 = 6;

/// From this level on, operators decide which identities are one person, and credentials can be replaced.
pub const IDENTITIES: u16 = 7;

/// From this level on, holds, erasures, audit logs and deferred work have the records that their promises need.
pub const PROMISES: u16 = 7;

/// From this level on, users upload pictures of themselves and of groups.
pub const PICTURES: u16 = 7;

/// From this level on, users call each other.
pub const CALLS: u16 = 7;

/// From this level on, groups can be live rooms.
pub const LIVE_ROOMS: u16 = 7;

/// From this level on, a playbook can take "contained" back.
pub const CONTAINED_IS_CHECKED: u16 = 8;

/// From this level on, grants name their makers and end with them, and an erasure's caller names the heirs of groups.
pub const GRANTS: u16 = 9;

/// From this level on, an archived conversation that leaves its list loses its item, and a full account still blocks.
pub const ITEMS_MAKE_ROOM: u16 = 9;

/// From this level on, a group is created with its settings and needs no owner, and its members can be allowed to pin.
pub const GROUP_SETUP: u16 = 9;

/// From this level on, a report keeps the message that was reported.
pub const REPORTED_MESSAGES: u16 = 9;

/// From this level on, apps choose who adds guests and who sees mail addresses, and staff list users by name.
pub const COLLEAGUES: u16 = 9;

/// From this level on, a full list grows to [`crate::limits::LIST_CUT_ABOVE`] before it is cut.
pub const LISTS_HAVE_SLACK: u16 = 9;

/// From this level on, the log checks who has asked for an erasure when the response to an intrusion cancels it.
pub const KEEP_IF_OWN: u16 = 9;

/// From this level on, accounts are found by a hash of their mail address.
pub const ADDRESS_INDEX: u16 = 9;

/// From this level on, people claim the accounts that an import has made for them.
pub const ACCOUNT_CLAIMS: u16 = 9;

/// From this level on, an import can hide earlier messages from a member who joined later.
pub const LATE_MEMBERS: u16 = 9;

/// From this level on, events about a restricted message have its audience, which outlasts a recall.
pub const AUDIENCES: u16 = 10;

/// From this level on, an account records since when it has its mail address.
pub const ADDRESS_TIMES: u16 = 10;

/// From this level on, an accepted loss begins a new epoch.
pub const LOSS_EPOCHS: u16 = 10;

/// From this level on, standing access has owners, API keys have networks, and audit records have former values.
pub const ACCESS_RECORDS: u16 = 10;

/// From this level on, apps have rules for contacts and for keeping messages, and backends make contacts.
pub const APP_RULES: u16 = 10;

/// From this level on, staff restore dissolved groups.
pub const GROUP_RESTORE: u16 = 10;

/// From this level on, all nodes can search for the messages that address a user.
pub const MENTION_SEARCH: u16 = 10;

/// From this level on, messages have metadata.
pub const METADATA: u16 = 10;

/// From this level on, backends find groups by an attribute.
pub const ATTRIBUTE_INDEX: u16 = 10;

/// From this level on, a profile can be changed in part, and backends learn of new accounts.
pub const ACCOUNT_SYNC: u16 = 10;

/// From this level on, a second node has a copy of each waiting notice.
pub const NOTICE_COPIES: u16 = 10;

/// A feature level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeatureLevel {
    pub level: u16,
    /// The new features, for operators.
    pub description: &'static str,
}

/// All levels that this release supports, in order.
pub const LEVELS: [FeatureLevel; NEWEST as usize] = [
    FeatureLevel { level: 1, description: "private chats, groups, retention, nodes that join and leave" },
    FeatureLevel { level: 2, description: "join tokens can be withdrawn (campanile cluster join-token --withdraw)" },
    FeatureLevel {
        level: 3,
        description: "nodes compact their databases by themselves, one at a time; message ids can be forgotten sooner \
                 (campanile retention ids)",
    },
    FeatureLevel {
        level: 4,
        description: "temporary restrictions for users, groups, apps and IP addresses (campanile security block); \
                 security incidents and playbooks; \
                 staff accounts with roles (campanile staff); \
                 permission sets in groups; \
                 privacy policies, consent and data protection requests; \
                 erasure of users, and destruction and renewal of their keys (campanile keys); \
                 recorded disclosure of user data to staff and authorities (campanile disclosure)",
    },
    FeatureLevel {
        level: 5,
        // One line for each feature, so that concurrent changes do not conflict.
        description: "pictures, voice messages, videos and files; \
                 webhooks and event feeds for backends; \
                 push notifications; \
                 message filters, moderation and reports; \
                 buttons in messages; \
                 accounts marked as staff or bots; \
                 names and pictures that only the app sets; \
                 messages count as read only once they were seen; \
                 a full conversation list drops its least active entries; \
                 up to 64 nodes, each with a part of the shards; \
                 renewing a node's certificate invalidates the previous one; \
                 database keys contain no user names",
    },
    FeatureLevel {
        level: 6,
        // One line for each feature, so that concurrent changes do not conflict.
        description: "threads, polls, and more than 500 reactions to a message; \
                 scheduled messages, reminders and broadcasts; \
                 archived and hidden conversations, and folders; \
                 search for users and groups by name, and for messages across nodes; \
                 privacy settings for read receipts; \
                 password changes, persistent logins and remote logout; \
                 a second factor for users and staff; \
                 users are asked about unusual logins; \
                 login with OpenID Connect or LDAP, key sets, and RS256 and ES256 tokens; \
                 directory accounts and groups, and SCIM; \
                 history imports (campanile import) and exports of whole apps; \
                 events mark the backend's own messages, and new webhooks omit them; \
                 events for password changes, logouts and closed accounts; \
                 apps can edit their messages in groups; \
                 API keys that may read all data, with a reason; \
                 file URLs expire with their login or API key; \
                 limits on each user's unsent uploads and open reports; \
                 client origins such as capacitor://localhost; \
                 nodes sign and share certificates; \
                 one incident covers all IP addresses of an attack",
    },
    FeatureLevel {
        level: 7,
        description: "voice and video calls; \
                 live rooms; \
                 profile and group pictures; \
                 edits can change mentions, and mentioned users follow the thread; \
                 password reset links by email; \
                 apps can require a second factor; \
                 identities are linked by verified email address or by administrators; \
                 providers can require claims, select groups and log out single sessions; \
                 token keys can be bound to an issuer; \
                 the root token can be replaced; \
                 revoked staff stay locked out, and keep their second factor; \
                 legal holds preserve recalled and edited texts; \
                 other nodes and backups keep copies of audit logs; \
                 backups are incremental, and consistent across a busy cluster; \
                 overdue scheduled messages wait after a restore, and can outlast a replaced API key; \
                 imports appoint no deactivated group owner; \
                 old history moves into segment files; \
                 faster erasures, and persistent search data",
    },
    FeatureLevel {
        level: 8,
        description: "invitations, sign-up, limited accounts, incoming webhooks, and an app's own name and logo; \
                 a group invite needs its creator's right to add members, and readmits no removed member; \
                 a push token has one owner; \
                 muted members cannot set a nickname or add members; \
                 reporting in a live room grants no membership, and users who only wrote there leave when it closes; \
                 a contained incident is declared again while an intruder may have access; \
                 erasures requested by an intruder are cancelled; \
                 each audit log is stored on three nodes, with one checkpoint a minute; \
                 typing indicators and signals reach only nodes that need them",
    },
    FeatureLevel {
        level: 9,
        description: "invitations and incoming webhooks expire with their creator's staff account; \
                 a group invite stays invalid when its creator regains the right to add members; \
                 playbooks remove group members and roles that an intruder added; \
                 imported members cannot read previously hidden history; \
                 guests and webhooks never inherit an erased owner's group; \
                 new users join a quarantined default group after its quarantine; \
                 users can archive any number of conversations until their next message, and can always block others; \
                 a full conversation list grows by 200 before it is cut; \
                 login by email address supports over a million accounts; \
                 a report preserves the reported message, and outlasts its reporter's erasure; \
                 backends can create groups with settings, and without an owner; \
                 groups can allow members to pin messages; \
                 apps choose who adds guests and who sees email addresses; \
                 a logout also removes the push token of the app's earlier installation; \
                 imported people claim their accounts with an invitation",
    },
    FeatureLevel {
        level: 10,
        description: "only the readers of a restricted message see its reactions, pins, recall and expiry; \
                 a shared email address logs in to the account that had it first, even if another account is older; \
                 clients drop the undone messages after an accepted loss; \
                 keys, webhooks and providers record their creators (campanile access list); \
                 API keys can be limited to networks; \
                 audit records of changes have the former value, and are found by user; \
                 messages carry metadata; \
                 backends make contacts, find groups by an attribute, change parts of profiles, and get user.created; \
                 apps can let only contacts write privately, and keep users from removing messages; \
                 the layout for teams, reading public groups before joining, and the list of mentions; \
                 staff restore archived groups; \
                 another node sends the waiting emails of a removed node",
    },
];

/// Levels from which older commands are applied by new rules. A shard's log has the position of the change
/// ([`Command::Upgrade`]). Commands before it are applied by the old rules on every replica.
pub(crate) mod since {
    /// An edit under a legal hold records the files that it replaces.
    pub(crate) const REPLACED_FILES_ARE_PRESERVED: u16 = 10;
    /// A logout also ends the push registrations of the installations that the device has replaced.
    pub(crate) const REINSTALLED_APPS: u16 = 9;
    /// The open reports of an erased user stay, without the user and the reason.
    pub(crate) const REPORTS_OUTLAST_REPORTERS: u16 = 9;
    /// Sending a message only marks messages as read that its author has certainly seen.
    pub(crate) const READ_IS_SEEN: u16 = 5;
    /// A full list does not remove entries on its own. Conversations without recent activity leave it.
    pub(crate) const LISTS_KEEP_THE_ACTIVE: u16 = 5;
    /// The address of an archive remains valid for some time after the download, which may not have succeeded.
    pub(crate) const COPIES_COME_AGAIN: u16 = 5;
    /// The limit for a reaction is that of the longest emoji.
    pub(crate) const LONGER_REACTIONS: u16 = 5;
    /// A full page of ids remains while there are ids that are only found through it.
    pub(crate) const IDS_OUTLIVE_OTHERS: u16 = 5;
    /// A new request for a copy of the user's data closes older ones whose copies were never fetched.
    pub(crate) const COPIES_ARE_REPLACED: u16 = 6;
    /// An incident can turn out to be a false alarm at every stage, not only until it is contained.
    pub(crate) const LATE_FALSE_ALARMS: u16 = 6;
    /// Reactions that do not fit into the record of their message have further records.
    pub(crate) const MORE_REACTIONS: u16 = 6;
    /// A user without a valid invite learns nothing about a group that takes one.
    pub(crate) const INVITES_COME_FIRST: u16 = 6;
    /// A note to oneself can be recalled at any time. That is how a saved message is removed.
    pub(crate) const NOTES_STAY_RECALLABLE: u16 = 6;
    /// Members cannot refer to events from before their time, if the group hides those.
    pub(crate) const ONLY_VISIBLE_EVENTS: u16 = 6;
    /// The limit of a user's reports counts all conversations of the shard, and notes to oneself cannot be reported.
    pub(crate) const REPORTS_BY_USER: u16 = 6;
    /// Reviews have an index in the order of time.
    pub(crate) const REVIEWS_IN_ORDER: u16 = 6;
    /// The ids that an author creates within four seconds share a page, while it has room.
    pub(crate) const WIDE_ID_PAGES: u16 = 6;
    /// An import says who owns a group that came without an owner, which may be nobody.
    pub(crate) const IMPORTS_NAME_OWNERS: u16 = 7;
    /// Invites, and the places of visitors in live rooms, end with the access that they came from.
    pub(crate) const ACCESS_ENDS: u16 = 8;
    /// The app itself pins messages in groups.
    pub(crate) const APP_PINS: u16 = 8;
}

/// From this level on, a push address has one owner.
pub const PUSH_OWNERS: u16 = 8;

/// From this level on, an erasure notes that a session of the user has asked for it.
pub const OWN_ERASURES: u16 = 8;

/// From this level on, audit logs keep one checkpoint a minute, and copies get the newest one apart.
pub const FEWER_CHECKPOINTS: u16 = 8;

/// From this level on, three nodes have each audit log, and read it for the others.
pub const THREE_LOG_COPIES: u16 = 8;

/// From this level on, a shard's replicas lead to the nodes that listen for a user or a conversation. Before, all nodes
/// are told or asked.
pub const RELAYS: u16 = 8;

/// From this level on, there are invitations, limited accounts, incoming webhooks and the settings of teams.
pub const TEAMS: u16 = 8;

/// From this level on, an upload asks only its own nodes, and those that keep the sums for its limits.
pub const UPLOADS_ASK_FEW: u16 = 8;

/// A large cluster that is founded at this level or later begins each shard on three nodes. Earlier releases cannot be among
/// its founders, and would begin it on all.
pub const FEW_FIRST_VOTERS: u16 = 8;

/// From this level on, the app itself can revoke invites.
pub const APP_REVOKES_INVITES: u16 = since::ACCESS_ENDS;

/// Returns true if the log of a cluster at `level` may have the command.
pub fn is_allowed(command: &Command, level: u16) -> bool {
    required_level(command) <= level
}

/// The level that an action needs before it is sent to the leader, whose release may not be able to decode it.
pub fn required_to_forward(action: &ConversationAction) -> u16 {
    match action {
        ConversationAction::Send { body, .. } if crate::metadata::is_in(&body.bytes) => METADATA,
        #[cfg(feature = "latest")]
        ConversationAction::SetContact { .. } => APP_RULES,
        #[cfg(feature = "latest")]
        ConversationAction::Restore => GROUP_RESTORE,
        ConversationAction::Send { body, .. } | ConversationAction::Edit { body, .. } if body.kind.is_poll() => POLLS,
        ConversationAction::Poll { .. } => POLLS,
        ConversationAction::Send { body, .. } if body.kind.is_call() => CALLS,
        ConversationAction::Call { .. } => CALLS,
        ConversationAction::SetLive { .. } => LIVE_ROOMS,
        ConversationAction::ChangeGroup { change: GroupChange::Attribute { key, .. } } if key == PINS_ATTRIBUTE => {
            GROUP_SETUP
        }
        #[cfg(feature = "latest")]
        ConversationAction::CreateGroupWith { .. } => GROUP_SETUP,
        #[cfg(feature = "latest")]
        ConversationAction::ReportWith { .. } => REPORTED_MESSAGES,
        ConversationAction::EditWithMentions { .. } => ADDRESSEES,
        ConversationAction::SetPicture { .. } => PICTURES,
        ConversationAction::ChangeGroup { change: GroupChange::Findable(_) } => FINDABLE_GROUPS,
        _ if action.is_about_thread() => THREADS,
        _ => OLDEST,
    }
}

/// The level that introduced the command. Long because it lists every variant, so that new ones need a decision.
pub fn required_level(command: &Command) -> u16 {
    match command {
        Command::Cluster(command) => match command {
            ClusterCommand::Found { .. }
            | ClusterCommand::RegisterApp { .. }
            | ClusterCommand::AddJoinToken { .. }
            | ClusterCommand::JoinNode { .. }
            | ClusterCommand::DescribeNode { .. }
            | ClusterCommand::PromoteNode { .. }
            | ClusterCommand::RemoveNode { .. }
            | ClusterCommand::ForgetNode { .. }
            | ClusterCommand::Place { .. }
            | ClusterCommand::Rebalance { .. }
            | ClusterCommand::Restored { .. }
            | ClusterCommand::FoundAt { .. }
            | ClusterCommand::DescribeBuild { .. }
            | ClusterCommand::SetLevel { .. } => 1,
            // Older releases cannot decode such a client.
            ClusterCommand::App {
                command: AppCommand::AddClient { client } | AppCommand::RemoveClient { client },
                ..
            } if client.kind() == AppClientKind::WebView => 6,
            ClusterCommand::App {
                command:
                    AppCommand::PublishPolicy { .. } | AppCommand::AddClient { .. } | AppCommand::RemoveClient { .. },
                ..
            } => 4,
            // Older releases cannot decode this scope.
            ClusterCommand::App { command: AppCommand::AddApiKey { key, .. }, .. }
                if key.scopes.contains(&Scope::BroadcastsWrite) =>
            {
                LATER
            }
            ClusterCommand::App { command: AppCommand::Change { changes }, .. } => {
                changes.iter().map(AppChange::required_level).max().unwrap_or(OLDEST)
            }
            ClusterCommand::App {
                command:
                    AppCommand::Webhook { command: WebhookCommand::AddWith { .. }, .. } | AppCommand::AddApiKeyForAll { .. },
                ..
            } => 6,
            #[cfg(feature = "latest")]
            ClusterCommand::App { command: AppCommand::Team { command }, .. } => command.required_level(),
            #[cfg(feature = "latest")]
            ClusterCommand::App {
                command: AppCommand::Webhook { command: WebhookCommand::Move { .. }, .. }, ..
            } => TEAMS,
            ClusterCommand::App {
                command: AppCommand::Webhook { .. } | AppCommand::Push { .. } | AppCommand::Filter { .. },
                ..
            } => 5,
            ClusterCommand::App { command: AppCommand::CompleteSpellings { .. }, .. } => IDENTITIES,
            #[cfg(feature = "latest")]
            ClusterCommand::App { command: AppCommand::CompleteAddressIndex, .. } => ADDRESS_INDEX,
            ClusterCommand::App { .. } => 1,
            ClusterCommand::WithdrawJoinTokens => 2,
            ClusterCommand::TakeTurn { .. } | ClusterCommand::EndTurn { .. } => 3,
            ClusterCommand::Staff { command } => required_level_for_staff(command),
            ClusterCommand::Incident { command } => command.required_level(),
            ClusterCommand::KeepCheckpoint { .. }
            | ClusterCommand::Notice { .. }
            | ClusterCommand::Mutes { .. }
            | ClusterCommand::Keys { .. }
            | ClusterCommand::Erased { .. } => 4,
            ClusterCommand::Deferred { .. } => PROMISES,
            #[cfg(feature = "latest")]
            ClusterCommand::BeginEpoch { .. } => LOSS_EPOCHS,
            #[cfg(feature = "latest")]
            ClusterCommand::Access { .. } => ACCESS_RECORDS,
            #[cfg(feature = "latest")]
            ClusterCommand::PassNotice { .. } => NOTICE_COPIES,
            ClusterCommand::Disclosure { command } => command.required_level(),
            ClusterCommand::RenewCertificate { .. } => 5,
            ClusterCommand::Provider { command } => match **command {
                ProviderCommand::SetLdap { .. } | ProviderCommand::RemoveLdap { .. } => LDAP,
                ProviderCommand::SetWithRules { .. } => IDENTITIES,
                _ => PROVIDERS,
            },
        },
        Command::User { command, .. } => match command {
            UserCommand::CreateAccount { .. }
            | UserCommand::SetPassword { .. }
            | UserCommand::SeeDevice { .. }
            | UserCommand::RevokeLogins { .. }
            | UserCommand::SeeUser { .. }
            | UserCommand::SetPrivacy { .. }
            | UserCommand::SetProfile { .. }
            | UserCommand::SetSettings { .. }
            | UserCommand::DescribeContact { .. }
            | UserCommand::Mark { .. }
            | UserCommand::SetActive { .. }
            | UserCommand::BeginSession { .. } => 1,
            UserCommand::Later { .. } => LATER,
            UserCommand::SetMailAddress { .. } => 4,
            #[cfg(feature = "latest")]
            UserCommand::Right { command: crate::privacy::RightCommand::VerifyOwnErasure { .. } } => OWN_ERASURES,
            #[cfg(feature = "latest")]
            UserCommand::Erase { step: crate::erasure::ErasureStep::KeepIfOwn } => KEEP_IF_OWN,
            UserCommand::Consent { .. } | UserCommand::Right { .. } | UserCommand::Erase { .. } => 4,
            UserCommand::SetKind { kind } if kind.is_outsider() => TEAMS,
            #[cfg(feature = "latest")]
            UserCommand::CreateAccountWith { .. } => TEAMS,
            UserCommand::SetKind { .. }
            | UserCommand::BeginSessionOn { .. }
            | UserCommand::SetPush { .. }
            | UserCommand::Mailed { .. } => 5,
            UserCommand::Login { command } => command.required_level(),
            UserCommand::SetReadPrivacy { .. } | UserCommand::Arrange { .. } => 6,
            UserCommand::SetPicture { .. } => PICTURES,
            #[cfg(feature = "latest")]
            UserCommand::IndexPush { .. } => PUSH_OWNERS,
            #[cfg(feature = "latest")]
            UserCommand::IndexAddress { .. } => ADDRESS_INDEX,
            #[cfg(feature = "latest")]
            UserCommand::ClaimAccount { .. } => ACCOUNT_CLAIMS,
            #[cfg(feature = "latest")]
            UserCommand::ChangeProfile { .. } => ACCOUNT_SYNC,
        },
        Command::Conversation { command, .. } => required_level_in_conversation(command),
        Command::FromBackend { command, .. } => required_level_in_conversation(command).max(6),
        Command::Retention(command) => match command {
            RetentionCommand::SetApp { .. }
            | RetentionCommand::SetConversation { .. }
            | RetentionCommand::Trim { .. }
            | RetentionCommand::Forget { .. }
            | RetentionCommand::Purge { .. }
            | RetentionCommand::Expire { .. } => 1,
            RetentionCommand::SetIdWindow { .. }
            | RetentionCommand::TrimWithin { .. }
            | RetentionCommand::ForgetWithin { .. } => 3,
        },
        Command::OutboxDelivered { .. }
        | Command::ListChanges { .. }
        | Command::Compare
        | Command::ListsRestored { .. }
        | Command::PairNews { .. } => 1,
        Command::Broadcast { .. } => LATER,
        Command::Directory { command, .. } => match **command {
            DirectoryCommand::SetDomains { .. }
            | DirectoryCommand::UnlinkAccount { .. }
            | DirectoryCommand::Index { .. } => IDENTITIES,
            _ => DIRECTORIES,
        },
        #[cfg(feature = "latest")]
        Command::Import { command, .. } if command.has_late_member() => LATE_MEMBERS,
        Command::Import { command, .. } if command.has_picture() => PICTURES,
        Command::Import { .. } => IMPORTS,
        Command::Security(_) => 4,
        Command::LegalHold(_) => PROMISES,
        #[cfg(feature = "latest")]
        Command::RecordAudience { .. } => AUDIENCES,
        #[cfg(feature = "latest")]
        Command::SetRules { .. } => APP_RULES,
        #[cfg(feature = "latest")]
        Command::IndexAttributes { .. } => ATTRIBUTE_INDEX,
        Command::Upgrade { .. } | Command::Feed { .. } => 5,
    }
}

fn required_level_for_staff(command: &StaffCommand) -> u16 {
    match command {
        StaffCommand::Add { .. } | StaffCommand::Revoke { .. } | StaffCommand::Seen { .. } => 4,
        StaffCommand::Factor { .. } | StaffCommand::RequireFactor { .. } => FACTORS,
        StaffCommand::Allow { .. }
        | StaffCommand::Assign { .. }
        | StaffCommand::Forget { .. }
        | StaffCommand::EndTickets { .. }
        | StaffCommand::ReplaceRoot { .. } => IDENTITIES,
    }
}

fn required_level_in_conversation(command: &ConversationCommand) -> u16 {
    match command {
        ConversationCommand::ChangeGroup { change: GroupChange::MuteAllForMs(_) | GroupChange::Permissions { .. } }
        | ConversationCommand::ForgetMember => 4,
        ConversationCommand::Thread { .. } => THREADS,
        ConversationCommand::EditWithMentions { .. } => ADDRESSEES,
        ConversationCommand::SetPicture { .. } => PICTURES,
        ConversationCommand::Call { .. } => CALLS,
        ConversationCommand::SetLive { .. } => LIVE_ROOMS,
        ConversationCommand::ChangeGroup { change: GroupChange::Attribute { key, .. } } if key == PINS_ATTRIBUTE => {
            GROUP_SETUP
        }
        #[cfg(feature = "latest")]
        ConversationCommand::CreateGroupWith { .. } => GROUP_SETUP,
        #[cfg(feature = "latest")]
        ConversationCommand::ReportWith { .. } => REPORTED_MESSAGES,
        #[cfg(feature = "latest")]
        ConversationCommand::SetContact { .. } => APP_RULES,
        #[cfg(feature = "latest")]
        ConversationCommand::Restore => GROUP_RESTORE,
        ConversationCommand::Send { body, .. }
        | ConversationCommand::Edit { body, .. }
        | ConversationCommand::Hold { body, .. }
            if body.kind.is_call() =>
        {
            CALLS
        }
        ConversationCommand::Send { .. } | ConversationCommand::Hold { .. } if command.is_about_thread() => THREADS,
        ConversationCommand::ChangeGroup { change: GroupChange::Findable(_) } => FINDABLE_GROUPS,
        ConversationCommand::Poll { .. } => POLLS,
        ConversationCommand::Send { body, .. }
        | ConversationCommand::Edit { body, .. }
        | ConversationCommand::Hold { body, .. }
            if body.kind.is_poll() =>
        {
            POLLS
        }
        ConversationCommand::Unlist { .. }
        | ConversationCommand::Hold { .. }
        | ConversationCommand::Report { .. }
        | ConversationCommand::EndHold { .. }
        | ConversationCommand::EndReport { .. } => 5,
        ConversationCommand::MarkReadFor { .. } => 6,
        ConversationCommand::Send { body, .. } | ConversationCommand::Edit { body, .. }
            if body.kind == BodyKind::File =>
        {
            5
        }
        ConversationCommand::Send { .. }
        | ConversationCommand::CreateGroup { .. }
        | ConversationCommand::Join { .. }
        | ConversationCommand::Leave
        | ConversationCommand::Invite { .. }
        | ConversationCommand::Kick { .. }
        | ConversationCommand::SetRole { .. }
        | ConversationCommand::MarkRead { .. }
        | ConversationCommand::ChangeGroup { .. }
        | ConversationCommand::Ban { .. }
        | ConversationCommand::Unban { .. }
        | ConversationCommand::Mute { .. }
        | ConversationCommand::Unmute { .. }
        | ConversationCommand::SetNickname { .. }
        | ConversationCommand::AnswerJoin { .. }
        | ConversationCommand::AddInvite { .. }
        | ConversationCommand::RevokeInvite { .. }
        | ConversationCommand::Dissolve
        | ConversationCommand::Edit { .. }
        | ConversationCommand::Recall { .. }
        | ConversationCommand::React { .. }
        | ConversationCommand::Pin { .. }
        | ConversationCommand::AskContact { .. }
        | ConversationCommand::AnswerContact { .. }
        | ConversationCommand::RemoveContact
        | ConversationCommand::Block { .. }
        | ConversationCommand::MarkDelivered { .. }
        | ConversationCommand::DeleteForMe { .. } => 1,
    }
}

#[cfg(test)]
#[path = "level_tests.rs"]
mod tests;
