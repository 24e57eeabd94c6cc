//! The commands in a shard's log. [`crate::state::apply`] accepts or rejects them, with the same result on every
//! replica. Long because the whole log format is in one place.

mod conversation;
mod imported;
mod reach;
mod reserve;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::app::{AppCommand, LoginPolicy};
use crate::arrangement::ArrangeCommand;
use crate::broadcast::BroadcastCommand;
use crate::checkpoint::Checkpoint;
use crate::containment::SecurityCommand;
use crate::deferred::DeferredCommand;
use crate::directory::DirectoryCommand;
use crate::disclosure::DisclosureCommand;
use crate::erasure::{Erased, ErasureStep};
use crate::errors::ErrorCode;
use crate::event::Relations;
use crate::feed::FeedCommand;
use crate::hold::HoldCommand;
use crate::ids::{AppId, ConversationId, DeviceId, KeyId, NodeId, ShardId, UserId};
use crate::import::ImportCommand;
use crate::incident::IncidentCommand;
use crate::later::LaterCommand;
use crate::ledger::KeysCommand;
use crate::limits;
use crate::login::LoginCommand;
use crate::muting::MuteCommand;
use crate::notice::NoticeCommand;
use crate::privacy::{ConsentChange, RightCommand};
use crate::provider::ProviderCommand;
use crate::retention::Retention;
use crate::sealed::{SealedText, sealed_len};
use crate::staff::StaffCommand;
use crate::user::{AccountKind, Contact, Privacy, Profile, UserSettings};

pub use crate::original::Original;
pub use crate::wire::{ReadAudience, Revoked};
pub use conversation::{
    ConversationAction, ConversationCommand, Form, PlainBody, PlainForm, SealTexts, SealedForm, ThreadChange,
};
pub use reach::{Reach, ReadText};

/// The payload of one log entry: commands of many conversations, and the time at which they are applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryBatch {
    /// The proposing leader's clock, Unix milliseconds.
    pub time_ms: u64,
    pub commands: Vec<Command>,
}

/// One command. The order of variants is the log format: new variants go last, and retired ones keep their position.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Metadata shard.
    Cluster(ClusterCommand),
    /// The user's home shard.
    User { app: AppId, user: UserId, command: UserCommand },
    /// The conversation's shard.
    Conversation { app: AppId, conversation: ConversationId, actor: UserId, command: ConversationCommand },
    /// Items of this shard's outbox up to and including `through` have reached their home shards.
    OutboxDelivered { through: u64 },
    /// Items of an outbox, applied on users' home shards. Repeating the command changes nothing.
    ListChanges { changes: Vec<ListChange> },
    /// Changes nothing. Every replica computes a digest of its state after this entry, for a comparison.
    Compare,
    /// Retention settings, and the deletion of old messages.
    Retention(RetentionCommand),
    /// Corrects entries of users' lists in a cluster that was restored from a backup, so that they match the
    /// conversations' shards. The shards of a backup are saved one after the other. Changes that were on their way
    /// between two shards may be missing on both, or may have arrived too early.
    ListsRestored { entries: Vec<ListChange> },
    /// Items of an outbox, applied on users' home shards. Repeating the command changes nothing.
    PairNews { news: Vec<PairNews> },
    /// Metadata shard: containment during an incident.
    Security(SecurityCommand),
    /// Feature level 5, all shards except the metadata shard: raises the shard's feature level. Older commands that
    /// follow are applied by the rules of the new level (`level::since`).
    Upgrade { level: u16 },
    /// Feature level 5, the conversation's shard: consumers of an app's events.
    Feed { app: AppId, command: FeedCommand },
    /// Feature level 6, the conversation's shard: [`Self::Conversation`] for a message or an edit that came from the
    /// app's backend. Only the log has this mark: it costs other messages nothing.
    FromBackend { app: AppId, conversation: ConversationId, actor: UserId, command: ConversationCommand },
    /// Feature level 6, metadata shard: a broadcast of an app.
    Broadcast { app: AppId, id: Uuid, command: BroadcastCommand },
    /// Feature level 6: a change that comes from a directory of the app. Each command names its shard.
    Directory { app: AppId, directory: KeyId, command: Box<DirectoryCommand> },
    /// Feature level 6: history from another service.
    Import { app: AppId, command: ImportCommand },
    /// Feature level 7, all shards except the metadata shard: the shard's part in legal holds.
    LegalHold(HoldCommand),
    /// Feature level 10, the conversation's shard: stores the audience of a restricted message from before that level.
    RecordAudience { app: AppId, conversation: ConversationId, seq: u64, audience: crate::event::EventAudience },
    /// Feature level 10, all shards except the metadata shard: the shard's copy of the app's rules.
    SetRules { app: AppId, rules: crate::app::AppRules },
    /// Feature level 10, all shards except the metadata shard: adds the groups that follow `after` to the index of
    /// attributes. The first of these commands has no groups, and makes the shard keep the index up to date.
    IndexAttributes { app: AppId, after: Option<crate::ids::GroupId>, groups: Vec<crate::ids::GroupId>, is_last: bool },
}

/// Retention: the settings of operators, and the deletions that a shard's leader proposes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetentionCommand {
    /// Metadata shard: sets the retention of the app's conversations.
    SetApp { app: AppId, retention: Retention },
    /// The conversation's shard. None restores the app's retention.
    SetConversation { app: AppId, conversation: ConversationId, retention: Option<Retention> },
    /// The conversation's shard: deletes events below `oldest_seq`, at most [`limits::TRIM_EVENTS`] at once.
    Trim { app: AppId, conversation: ConversationId, oldest_seq: u64 },
    /// The conversation's shard: forgets ids of messages below `below` whose window has passed. Reads the ids after
    /// `after` up to and including `through`, which are positions of `state::walk::IdPage`.
    Forget { app: AppId, conversation: ConversationId, below: u64, after: Option<Bytes>, through: Option<Bytes> },
    /// Entries up to `through` are on every member, or on all members that must be waited for. Replicas may purge them
    /// from the Raft log. The command does not change the state.
    Purge { through: u64 },
    /// The conversation's shard: the message at `seq` expired at `at_ms`.
    Expire { app: AppId, conversation: ConversationId, seq: u64, at_ms: u64 },
    /// Feature level 3, metadata shard: sets how long ids of the app's messages are remembered after retention deleted
    /// the messages.
    SetIdWindow { app: AppId, window_ms: u64 },
    /// Feature level 3: like `Trim` and `Forget`, with the app's window for ids, which this shard does not store.
    TrimWithin { app: AppId, conversation: ConversationId, oldest_seq: u64, window_ms: u64 },
    ForgetWithin {
        app: AppId,
        conversation: ConversationId,
        below: u64,
        after: Option<Bytes>,
        through: Option<Bytes>,
        window_ms: u64,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterCommand {
    /// The first entry of a cluster. A second one with other values is rejected.
    Found { cluster: String, shards: u16, stream_epoch: u32, nodes: Vec<(NodeId, String)> },
    /// Registers an app from a node's configuration, with the Ed25519 public key (PEM) that verifies its users' tokens.
    /// Changes nothing if the app exists.
    RegisterApp { app: AppId, token_public_key_pem: String },
    /// Allows `uses` nodes to join until `expires_ms` (Unix milliseconds). `secret` is a hash of the token's secret.
    AddJoinToken { secret: [u8; 32], expires_ms: u64, uses: u32 },
    /// Adds a node that has a join token. The outcome's seq is the node's id, which is never reused. `key` is a hash of
    /// the public key in its certificate. The same key gets the same id again.
    JoinNode { secret: [u8; 32], key: [u8; 32], facts: NodeFacts },
    /// Updates a node's addresses and zone.
    DescribeNode { node: NodeId, facts: NodeFacts },
    /// Activates a joined node once it has caught up with every shard.
    PromoteNode { node: NodeId },
    /// Starts the permanent removal of a node: its replicas move to other nodes.
    RemoveNode { node: NodeId },
    /// Completes the removal of a node once it has no replica.
    ForgetNode { node: NodeId },
    /// Sets the voters of a shard. The first one is the preferred leader.
    Place { shard: ShardId, voters: Vec<NodeId> },
    /// Requests or completes an even redistribution of replicas. `replicas` is the number per shard; 0 keeps the
    /// current number.
    Rebalance { wanted: bool, replicas: u8 },
    /// The first entry of a cluster that was restored from a backup, with its new settings.
    Restored { cluster: String, stream_epoch: u32, nodes: Vec<(NodeId, String)> },
    /// The first entry of a cluster that starts at a later feature level than the first.
    FoundAt { cluster: String, shards: u16, stream_epoch: u32, nodes: Vec<(NodeId, String)>, level: u16 },
    /// Stores a node's release and the highest feature level that it supports.
    DescribeBuild { node: NodeId, level: u16, version: String },
    /// Raises the feature level permanently. Every node must have reported that it supports the level.
    SetLevel { level: u16 },
    /// Feature level 2: invalidates all join tokens.
    WithdrawJoinTokens,
    /// Creates or changes an app.
    App { app: AppId, command: AppCommand },
    /// Feature level 3: reserves the maintenance slot in which a node compacts its database, for at most this time.
    /// Rejected with `LimitReached` while another node has the slot.
    TakeTurn { node: NodeId, for_ms: u64 },
    /// Feature level 3: releases the maintenance slot.
    EndTurn { node: NodeId },
    /// Feature level 4: security incidents and their playbooks.
    Incident { command: Box<IncidentCommand> },
    /// Feature level 4: stores a checkpoint of a node's audit log that other nodes have cosigned.
    KeepCheckpoint { checkpoint: Checkpoint },
    /// Feature level 4: notices about an incident, and draft reports.
    Notice { incident: u64, command: Box<NoticeCommand> },
    /// Feature level 4: staff accounts.
    Staff { command: Box<StaffCommand> },
    /// Feature level 4: muted detection rules.
    Mutes { command: Box<MuteCommand> },
    /// Feature level 4: user keys.
    Keys { command: KeysCommand },
    /// Feature level 4: certifies the erasure of a user and starts the destruction of the key.
    Erased { erased: Box<Erased> },
    /// Feature level 4: copies of user data for staff and authorities.
    Disclosure { command: Box<DisclosureCommand> },
    /// Feature level 5: registers a node's certificate by its time of issue (Unix seconds). Earlier certificates of the
    /// node are refused.
    RenewCertificate { node: NodeId, since_s: u64 },
    /// Feature level 6: OpenID Connect providers.
    Provider { command: Box<ProviderCommand> },
    /// Feature level 7: decisions of staff about deferred work.
    Deferred { command: DeferredCommand },
    /// Feature level 10: changes the epoch after an accepted loss, so that clients drop their stored events.
    BeginEpoch { epoch: u32 },
    /// Feature level 10: the owners of standing access, and the networks of API keys.
    Access { command: Box<crate::access::AccessCommand> },
    /// Feature level 10: passes a waiting notice to another node, or ends it without `to`. The outcome is a duplicate if
    /// it has ended, or if a third node has it.
    PassNotice { key: [u8; 16], from: NodeId, to: Option<NodeId> },
}

/// A node's description of itself.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NodeFacts {
    /// `host:port` of its listeners.
    pub peer: String,
    pub client: String,
    pub admin: String,
    /// The failure domain: a rack, a room or a provider's zone. Empty if unknown.
    pub zone: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UserCommand {
    /// `password` is a sealed PHC string (argon2id), or none for users who log in with the app's tokens. Rejected with
    /// `AccountExists` if the account exists, unless both have no password (then it is a repetition).
    CreateAccount {
        password: Option<SealedText>,
    },
    SetPassword {
        password: Option<SealedText>,
    },
    /// Stores the device's name, platform and last login. At the limit, it replaces the device that was unused for
    /// longest.
    SeeDevice {
        device: DeviceId,
        platform: SealedText,
        name: SealedText,
    },
    /// Ends sessions and invalidates tokens that were issued before.
    RevokeLogins {
        which: Revoked,
    },
    /// The time when the user's last session ended, Unix milliseconds. A time earlier than the stored one changes
    /// nothing.
    SeeUser {
        at_ms: u64,
    },
    SetPrivacy {
        privacy: Privacy,
    },
    SetProfile {
        profile: Profile<SealedText>,
    },
    SetSettings {
        settings: UserSettings,
    },
    /// Sets the user's own notes about a contact.
    DescribeContact {
        user: UserId,
        remark: SealedText,
        tags: Vec<SealedText>,
    },
    /// Changes the user's marks on a conversation.
    Mark {
        conversation: ConversationId,
        change: MarksChange,
    },
    /// Activates or deactivates the account. Deactivation ends the user's sessions.
    SetActive {
        active: bool,
    },
    /// Starts a session under a policy that may end others. If two start at once, their order in the log decides which
    /// is newer.
    BeginSession {
        session: Uuid,
        platform: String,
        policy: LoginPolicy,
    },
    /// Feature level 4: sets or removes the user's sealed mail address.
    SetMailAddress {
        address: Option<SealedText>,
    },
    /// Feature level 4: changes the user's consent to data collection.
    Consent {
        change: ConsentChange,
    },
    /// Feature level 4: data protection requests of the user.
    Right {
        command: RightCommand,
    },
    /// Feature level 4: a step of the erasure that the user requested.
    Erase {
        step: ErasureStep,
    },
    /// Feature level 5: marks the account as that of a person, staff or a bot.
    SetKind {
        kind: AccountKind,
    },
    /// Feature level 5: [`Self::BeginSession`] with the device. A device that reconnects does not count as another
    /// session.
    BeginSessionOn {
        device: DeviceId,
        session: Uuid,
        platform: String,
        policy: LoginPolicy,
    },
    /// Feature level 5: sets or removes the sealed push target of the device, for notifications while its app is
    /// closed.
    SetPush {
        device: DeviceId,
        target: Option<SealedText>,
    },
    /// Feature level 5: the time when the user got a mail about missed messages.
    Mailed {
        at_ms: u64,
    },
    /// Feature level 6: changes the user's ways to log in.
    Login {
        command: LoginCommand,
    },
    /// Feature level 6: sets who learns that the user has read messages.
    SetReadPrivacy {
        read: ReadAudience,
    },
    /// Feature level 6: changes the user's scheduled messages and reminders.
    Later {
        command: LaterCommand,
    },
    /// Feature level 6: archives or hides a conversation, or changes the user's folders.
    Arrange {
        command: ArrangeCommand,
    },
    /// Feature level 7: stores the user's picture, and makes the profile refer to it.
    SetPicture {
        picture: SealedText,
    },
    /// Feature level 8: the hashes of the addresses in the device's push target, by which their next owner finds it.
    IndexPush {
        device: DeviceId,
        addresses: Vec<[u8; 16]>,
    },
    /// Feature level 8: [`Self::CreateAccount`] for an account that must never exist without these details.
    CreateAccountWith {
        password: Option<SealedText>,
        details: Box<crate::team::AccountDetails>,
    },
    /// Feature level 9: the hash by which the account is found, if it still has this mail address.
    IndexAddress {
        address: SealedText,
        hash: [u8; 8],
    },
    /// Feature level 9: the first password of an account that its owner claims. Rejected with `AccountExists` if the
    /// account has another one.
    ClaimAccount {
        password: SealedText,
    },
    /// Feature level 10: changes parts of the profile.
    ChangeProfile {
        change: Box<crate::user::ProfileChange<SealedText>>,
    },
}

/// Changes of a user's marks on a conversation. Fields that are none stay unchanged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarksChange {
    pub pinned: Option<bool>,
    /// 0 ends the mute.
    pub muted_until_ms: Option<u64>,
    pub unread: Option<bool>,
    /// An empty text removes the draft.
    pub draft: Option<SealedText>,
}

/// Adds a conversation to a user's list or removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListChange {
    pub app: AppId,
    pub user: UserId,
    pub conversation: ConversationId,
    /// The seq of the event that caused the change. An older change never overrides a newer one.
    pub seq: u64,
    pub listed: bool,
}

/// The relation between two users, from the view of `user`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairNews {
    pub app: AppId,
    pub user: UserId,
    pub peer: UserId,
    /// Increases with every change of a pair. The newest one counts.
    pub stamp: u64,
    /// The contact without the user's own notes, which only the home shard has.
    pub contact: Option<Contact<SealedText>>,
    pub blocked_ms: Option<u64>,
}

/// An item of the outbox of a conversation's shard, for a user's home shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Owed {
    List(ListChange),
    Pair(PairNews),
}

impl Owed {
    /// The user whose home shard receives the item.
    pub fn recipient(&self) -> (&AppId, &UserId) {
        match self {
            Self::List(change) => (&change.app, &change.user),
            Self::Pair(news) => (&news.app, &news.user),
        }
    }
}

/// The result of a command, in the order of the batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// `seq` is the event's sequence number, or 0 if the command makes no event.
    Applied {
        seq: u64,
        duplicate: bool,
    },
    Rejected(ErrorCode),
}

impl From<KeysCommand> for Command {
    fn from(command: KeysCommand) -> Self {
        Self::Cluster(ClusterCommand::Keys { command })
    }
}

impl Command {
    /// An upper bound of the command's encoded bytes, which a proposer counts against `ENTRY_BYTES`. Long because it
    /// has an arm for each command with a text.
    pub fn size_bound(&self) -> usize {
        const IDS: usize = 4 * limits::ID_BYTES + 64;
        let users = |users: &[UserId]| users.iter().map(|user| user.as_str().len() + 4).sum::<usize>();
        IDS + match self {
            Self::Cluster(
                ClusterCommand::Found { cluster, nodes, .. }
                | ClusterCommand::FoundAt { cluster, nodes, .. }
                | ClusterCommand::Restored { cluster, nodes, .. },
            ) => cluster.len() + nodes.iter().map(|(_, address)| address.len() + 16).sum::<usize>(),
            Self::Cluster(ClusterCommand::RegisterApp { token_public_key_pem, .. }) => token_public_key_pem.len(),
            Self::Cluster(ClusterCommand::JoinNode { facts, .. } | ClusterCommand::DescribeNode { facts, .. }) => {
                facts.bytes()
            }
            Self::Cluster(ClusterCommand::DescribeBuild { version, .. }) => version.len() + 16,
            Self::Cluster(ClusterCommand::Place { voters, .. }) => voters.len() * 16,
            Self::Cluster(ClusterCommand::App { command, .. }) => 64 + command.size_bound(),
            Self::Cluster(ClusterCommand::Mutes { .. }) => IDS + limits::INCIDENT_TEXT_BYTES,
            Self::Cluster(ClusterCommand::Notice { command, .. }) => command.size_bound(),
            Self::Cluster(ClusterCommand::Staff { command }) => command.size_bound(),
            Self::Cluster(ClusterCommand::Keys { command }) => command.size_bound(),
            Self::Cluster(ClusterCommand::Erased { erased }) => erased.size_bound(),
            Self::Cluster(ClusterCommand::Disclosure { command }) => command.size_bound(),
            Self::Cluster(ClusterCommand::KeepCheckpoint { checkpoint }) => 64 + checkpoint.note.len(),
            Self::Cluster(ClusterCommand::Provider { command }) => command.size_bound(),
            Self::Cluster(ClusterCommand::Access { .. }) => crate::access::AccessCommand::BYTES,
            Self::Cluster(_) => 64,
            Self::User { command, .. } => match command {
                UserCommand::CreateAccount { password } | UserCommand::SetPassword { password } => {
                    password.as_ref().map_or(0, SealedText::len)
                }
                UserCommand::SeeDevice { platform, name, .. } => platform.len() + name.len(),
                UserCommand::RevokeLogins { .. } => 0,
                UserCommand::Consent { .. } => 128,
                UserCommand::Later { command } => command.size_bound(),
                UserCommand::Right { command } => command.size_bound(),
                UserCommand::BeginSession { platform, .. } => 16 + platform.len(),
                UserCommand::BeginSessionOn { device, platform, .. } => 16 + device.as_str().len() + platform.len(),
                UserCommand::SeeUser { .. }
                | UserCommand::SetPrivacy { .. }
                | UserCommand::SetSettings { .. }
                | UserCommand::SetActive { .. }
                | UserCommand::SetKind { .. }
                | UserCommand::Mailed { .. }
                | UserCommand::SetReadPrivacy { .. }
                | UserCommand::Erase { .. } => 16,
                UserCommand::Login { command } => command.size_bound(),
                UserCommand::Arrange { command } => command.size_bound(),
                UserCommand::SetPicture { picture } => picture.len(),
                UserCommand::SetProfile { profile } => {
                    let fields = profile.fields.iter().map(|(key, value)| key.len() + value.len() + 8);
                    profile.name.len() + profile.avatar.len() + fields.sum::<usize>()
                }
                UserCommand::DescribeContact { remark, tags, .. } => {
                    remark.len() + tags.iter().map(|tag| tag.len() + 4).sum::<usize>() + IDS
                }
                UserCommand::SetMailAddress { address } => address.as_ref().map_or(0, SealedText::len),
                UserCommand::IndexPush { addresses, .. } => IDS + 16 * addresses.len(),
                UserCommand::IndexAddress { address, .. } => address.len() + 8,
                UserCommand::ClaimAccount { password } => password.len(),
                UserCommand::ChangeProfile { change } => change.size_bound(),
                UserCommand::CreateAccountWith { password, details } => {
                    let name = details.profile.as_ref().map(|profile| &profile.name);
                    [password.as_ref(), details.address.as_ref(), name]
                        .into_iter()
                        .flatten()
                        .map(SealedText::len)
                        .sum::<usize>()
                        + IDS
                }
                UserCommand::SetPush { target, .. } => IDS + target.as_ref().map_or(0, SealedText::len),
                UserCommand::Mark { change, .. } => change.draft.as_ref().map_or(0, SealedText::len) + IDS,
            },
            Self::Conversation { command, .. } | Self::FromBackend { command, .. } => match command {
                ConversationCommand::Send { body, relations, .. }
                | ConversationCommand::Hold { body, relations, .. } => {
                    let named = |relations: &Relations| {
                        let roles = relations.mentions.roles.iter().map(|role| role.len() + 4).sum::<usize>();
                        let thread = if relations.thread.is_some() { limits::ID_BYTES + 16 } else { 0 };
                        IDS + users(&relations.mentions.users) + users(&relations.only_to) + roles + thread
                    };
                    let rules = if body.kind.is_poll() || body.kind.is_call() { 16 } else { 0 };
                    body.bytes.len() + rules + relations.as_deref().map_or(0, named)
                }
                ConversationCommand::Edit { body, .. } => body.bytes.len() + IDS,
                ConversationCommand::EditWithMentions { body, mentions, .. } => {
                    let roles = mentions.roles.iter().map(|role| role.len() + 4).sum::<usize>();
                    body.bytes.len() + 2 * IDS + users(&mentions.users) + roles
                }
                ConversationCommand::Recall { .. } => IDS,
                ConversationCommand::Poll { .. } => limits::POLL_OPTIONS,
                ConversationCommand::React { reaction, .. } => reaction.len(),
                ConversationCommand::CreateGroup { name, members, .. } => name.len() + users(members),
                ConversationCommand::Join { text, .. }
                | ConversationCommand::AskContact { text }
                | ConversationCommand::SetPicture { picture: text }
                | ConversationCommand::Report { text, .. } => text.len(),
                ConversationCommand::ChangeGroup { change } => change.text_bytes(),
                ConversationCommand::CreateGroupWith { name, members, settings, .. } => {
                    name.len() + users(members) + settings.iter().map(|one| one.text_bytes() + 16).sum::<usize>()
                }
                ConversationCommand::ReportWith { text, message, .. } => text.len() + message.body.bytes.len() + IDS,
                ConversationCommand::SetNickname { nickname } => nickname.as_ref().map_or(0, SealedText::len),
                ConversationCommand::Invite { users: invited } => users(invited),
                _ => 0,
            },
            Self::OutboxDelivered { .. } | Self::Compare | Self::Upgrade { .. } => 0,
            // Two positions, each with an author and the rest of a key.
            Self::Retention(_) => 2 * IDS,
            Self::ListChanges { changes } | Self::ListsRestored { entries: changes } => changes.len() * IDS,
            Self::PairNews { news } => news.len() * (IDS + sealed_len(limits::REQUEST_TEXT_BYTES, 1)),
            Self::Broadcast { command, .. } => command.size_bound(),
            Self::Directory { command, .. } => command.size_bound(),
            Self::Import { command, .. } => command.size_bound(),
            Self::Security(command) => command.size_bound(),
            Self::RecordAudience { audience, .. } => users(&audience.users),
            Self::SetRules { .. } => 0,
            Self::IndexAttributes { groups, .. } => 20 * (groups.len() + 1),
            Self::LegalHold(command) => command.size_bound(),
            Self::Feed { command, .. } => command.size_bound(),
        }
    }

    /// Returns true if the command may change the cluster's members or the voters of a shard.
    pub fn concerns_nodes(&self) -> bool {
        match self {
            Self::Cluster(_) => true,
            Self::Security(command) => command.concerns_nodes(),
            _ => false,
        }
    }

    /// Returns true if proposing the command again after an unknown outcome changes nothing and has the same result.
    pub fn repeatable(&self) -> bool {
        match self {
            Self::Conversation { command, .. } | Self::FromBackend { command, .. } => command.repeatable(),
            Self::User { command: UserCommand::Later { command }, .. } => command.repeatable(),
            Self::User { command, .. } => !matches!(command, UserCommand::CreateAccount { password: Some(_) }),
            Self::Cluster(_)
            | Self::Broadcast { .. }
            | Self::Import { .. }
            | Self::OutboxDelivered { .. }
            | Self::ListChanges { .. }
            | Self::Directory { .. }
            | Self::Compare
            | Self::Retention(_)
            | Self::ListsRestored { .. }
            | Self::PairNews { .. }
            | Self::Security(_)
            | Self::LegalHold(_)
            | Self::Feed { .. }
            | Self::Upgrade { .. } => true,
            Self::RecordAudience { .. } | Self::SetRules { .. } | Self::IndexAttributes { .. } => true,
        }
    }
}

impl NodeFacts {
    fn bytes(&self) -> usize {
        [&self.peer, &self.client, &self.admin, &self.zone].iter().map(|text| text.len() + 8).sum()
    }

    /// Checks the lengths of all parts.
    pub fn fits(&self) -> bool {
        !self.peer.is_empty() && self.bytes() <= limits::NODE_FACTS_BYTES
    }
}
