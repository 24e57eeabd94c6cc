//! The records of the replicated state. The order of fields and variants is the format (see [`crate::codec`]). A
//! changed record is a new struct with a new format number, and `chat/golden` has the bytes of every layout.
//!
//! Long because most records of the state are in this file.

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

use crate::checkpoint::Checkpoint;
use crate::codec::{self, Kind};
use crate::command::{NodeFacts, Owed};
use crate::containment::Containment;
use crate::event::{Event, Role};
use crate::group::GroupSettings;
use crate::ids::{ClientMsgId, ConversationId, NodeId, UserId};
use crate::limits;
use crate::retention::Retention;
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;
use crate::stored::StoredType;

mod access;
mod app;
mod authors;
mod call;
mod deferred;
mod directory;
mod disclosure;
mod erasure;
mod factor;
mod feed;
mod findable;
mod hold;
mod import;
mod incident;
mod later;
mod ledger;
mod list;
mod live;
mod login;
mod notice;
mod picture;
mod poll;
mod privacy;
mod provider;
mod reaction;
mod receipt;
mod review;
mod staff;
mod team;
mod thread;
mod user;

pub use crate::stored::Record;
pub use crate::user::Privacy;
pub use access::{AccessOwner, KeyNetworks};
pub use app::{
    ApiKey, App, AppCounts, AppDirectory, AppFiles, AppIds, AppInbox, AppLogins, AppMailAddresses, AppReceipts,
    AppRules, AppSpellings, Deactivated, KindOfAccount, Profiles, ReadsAll, TokenKey,
};
pub use authors::{AuthorEntry, AuthorIndexing};
pub use call::{CallDue, OpenCall, StoredCall};
pub use deferred::{RestorePause, RetiredApiKey};
pub use directory::{GroupOfName, LinkedAccount, LinkedGroup, LinkedStaff, PersonOfName, ScimKey};
pub use disclosure::{DisclosedCopy, Disclosure, DisclosureHead};
pub use erasure::{Certificate, CertificateOpen, Erasure, ErasureDue, OwnErasure};
pub use factor::{FactorRoles, StaffFactors};
pub use feed::{FeedHead, FeedPage, StoredAccountEvent, SwitchedOff, Webhook, WebhookSecret};
pub use findable::{AttributeIndexing, FindableGroup, FindableHead, GroupByAttribute};
pub use hold::{HoldEnded, Preserved, PreservedContent};
pub use import::{ImportedAuthor, ImportedHistory, ImportedId, ImportedPerson, ImportedRun};
pub use incident::{Gravity, Incident, IncidentHead, IncidentLine, IncidentOpen, Line, Lowering, Owing, Run, Step};
pub use later::{Broadcast, BroadcastContent, BroadcastQuota, LaterCount, LaterDue, OpenBroadcast, StoredLater};
pub use ledger::{DestroyedSubject, LedgerHead, LedgerPlace, NodeVault};
pub use list::{CrowdedList, Unlisted};
pub use live::{LiveRoom, LiveWriter};
pub use login::{
    AddressHash, AddressHolder, AddressSince, AppAddressIndex, AskedLogin, ClaimedAccount, DevicePlace, FirstPassword,
    LoggedOutDevice, ReadPrivacy, ResetLink, ResetLinks, Spelling,
};
pub use notice::{DraftPart, MailAddress, Notice, NoticeCount, NoticeHolder};
pub use picture::{GroupPicture, UserPicture};
pub use poll::{Ballot, PollDue, StoredPoll};
pub use privacy::{
    Agreement, ArchiveLink, Consent, ConsentLine, GroupKey, Policies, PublishedPolicy, RequestDue, RequestStep,
    RightRequest,
};
pub use provider::ProvidedStaff;
pub use reaction::{FurtherReactions, ReactorPage};
pub use receipt::HiddenRead;
pub use review::{AppFilter, HeldFromBackend, HeldMessage, MessageReport, OpenReport, ReviewIndexing, ReviewOrder};
pub use staff::{ClosedStaff, RetiredRoot, RootSecrets, StaffAccount, StaffLogouts};
pub use team::{AppLogo, AppPeople, AppTeam, GroupGrant, HookMaker, IncomingHook, MemberGrants, WaitingNewcomer};
pub use thread::{FollowedThread, FollowedThreads, ThreadAnswer, ThreadFollower, ThreadHead, ThreadRun};
pub use user::{
    Burning, Deleted, Expiring, ItemPlace, ItemsHead, ItemsInUse, MailedUser, Mentioned, MessageMentions, Pair,
    PushAddresses, PushOwner, PushRegistration, StoredItem,
};

/// A user of an app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    pub created_ms: u64,
    /// A sealed PHC string. None for users who log in with the app's tokens only.
    pub password: Option<SealedText>,
    /// Tokens that were issued before this time are invalid.
    pub revoked_ms: u64,
}

/// A device of a user. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Device {
    pub platform: SealedText,
    pub name: SealedText,
    pub first_seen_ms: u64,
    pub last_login_ms: u64,
    /// Tokens that were issued before this time are invalid for this device.
    pub revoked_ms: u64,
}

/// The time when the user was last online.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastSeen {
    pub at_ms: u64,
}

/// The counters of a user's conversation list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHead {
    /// The number of listed conversations.
    pub listed: u64,
    /// The order of the next conversation that enters the list.
    pub next_order: u64,
}

/// An entry in a user's list. It remains after the conversation left the list, so that an older change that arrives
/// late does not add it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListEntry {
    pub conversation: ConversationId,
    /// The seq of the newest change.
    pub seq: u64,
    /// The order in which the conversation entered the list. None if it is not listed.
    pub order: Option<u64>,
}

/// A conversation by its order in the list. The lowest order is removed first from a full list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListOrder {
    pub conversation: ConversationId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conversation {
    /// A group's name; none for private conversations.
    pub name: Option<String>,
    pub created_by: UserId,
    pub created_ms: u64,
    /// The seq of the last event.
    pub head: u64,
    pub members: u64,
    /// Chained over all events: equal digests mean equal histories.
    pub digest: [u8; 32],
    /// True if the group's settings may cause a message to be refused, so that they must be read.
    pub guarded: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub role: Role,
    /// The seq of the event that made the user a member.
    pub joined: u64,
    pub read: u64,
    /// All events up to this seq have arrived on the member's devices.
    pub delivered: u64,
    /// The end of the member's mute: 0 without a mute, the maximum value for a permanent one.
    pub muted_until_ms: u64,
    /// The time of the member's last message, while slow mode is active.
    pub spoke_ms: u64,
}

/// A member's nickname in the group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nickname {
    pub nickname: SealedText,
}

/// The mute of a former member. It applies again when the user returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MutedLeaver {
    pub until_ms: u64,
}

/// The invites that a group had when a member was removed. They do not let that user back in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClosedInvites {
    /// The ends of their codes' hashes.
    pub codes: Vec<[u8; 8]>,
}

impl ClosedInvites {
    pub fn new(codes: Vec<[u8; 8]>) -> Self {
        Self { codes }
    }
}

/// A ban. The maximum value stands for a permanent one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ban {
    pub until_ms: u64,
    pub by: UserId,
}

/// A pending request to join a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    pub time_ms: u64,
    pub text: SealedText,
}

/// An invite to a group. The hash of its code is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    pub by: UserId,
    pub expires_ms: u64,
    /// The remaining number of uses.
    pub uses: u32,
}

impl Member {
    pub(crate) fn new(role: Role, joined: u64, read: u64) -> Self {
        Self { role, joined, read, delivered: read, muted_until_ms: 0, spoke_ms: 0 }
    }

    /// The number of events after the read position, except deleted ones and those from before the user joined.
    pub fn unread(&self, head: u64, oldest_seq: u64) -> u64 {
        head.saturating_sub(self.seen(oldest_seq))
    }

    /// No event up to this seq is unread: it is read, deleted, or from before the user joined.
    pub fn seen(&self, oldest_seq: u64) -> u64 {
        self.read.max(self.joined.max(oldest_seq).saturating_sub(1))
    }
}

/// The positions of consecutive events. With pages, all messages of one entry need only one write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexPage {
    pub slots: Vec<Slot>,
}

/// The position of one event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Slot {
    /// A message: the command at `position` in the log entry, or an item of it ([`crate::import::split_position`]).
    Message { log_index: u64, position: u32 },
    /// Any other event, which is stored under its seq. Recalled messages are stored in this way too.
    Inline,
    /// An edit: the command at `position` in the log entry has the new body.
    Edit { log_index: u64, position: u32 },
}

/// An event that is stored in the state, because it is not a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InlineEvent {
    pub time_ms: u64,
    pub event: Event,
}

/// Changes of a message after it was sent. Its seq is in the key. Unchanged messages have none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Annotation {
    /// Oldest first. The last edit has the current body. At most [`limits::EDITS`].
    pub edits: Vec<Edit>,
    /// Set if the message was recalled or expired.
    pub recalled: Option<Recall>,
    /// In the order of their first use. At most [`limits::REACTION_KINDS`]. With [`limits::REACTIONS`] users in total
    /// there may be [`FurtherReactions`].
    pub reactions: Vec<Reaction>,
    pub pinned: bool,
}

/// One edit of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    pub seq: u64,
    pub time_ms: u64,
    pub client_msg_id: ClientMsgId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recall {
    pub seq: u64,
    pub by: UserId,
    /// True if the message expired, false if it was recalled.
    pub expired: bool,
}

/// A reaction, with its users in the order in which they reacted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reaction {
    pub reaction: String,
    pub users: Vec<UserId>,
}

/// The pinned messages of a conversation, in the order of pinning. At most [`limits::PINS`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pins {
    pub seqs: Vec<u64>,
}

/// A used `client_msg_id`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dedupe {
    pub seq: u64,
    pub digest: [u8; 16],
}

/// Ids that one author created at about the same time, in the order of their use. With pages, many messages need only
/// one write. Ids that do not fit have a [`Dedupe`] of their own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DedupePage {
    /// 40 bytes each: id, seq (big-endian), digest. They are stored raw, because they are copied far more often than
    /// read.
    ids: BytesMut,
}

impl DedupePage {
    /// The maximum number of ids in a page.
    pub(crate) const IDS: usize = 64;
    const BYTES: usize = 16 + 8 + 16;

    pub(crate) fn find(&self, id: ClientMsgId) -> Option<Dedupe> {
        // The newest ids are requested most often.
        let entry = self.ids.rchunks_exact(Self::BYTES).find(|entry| entry.starts_with(id.0.as_bytes()))?;
        let (_, rest) = entry.split_first_chunk::<16>()?;
        let (seq, digest) = rest.split_first_chunk::<8>()?;
        Some(Dedupe { seq: u64::from_be_bytes(*seq), digest: digest.try_into().ok()? })
    }

    /// The seqs of the page's messages.
    pub(crate) fn seqs(&self) -> impl Iterator<Item = u64> {
        self.ids
            .chunks_exact(Self::BYTES)
            .filter_map(|entry| entry.get(16..24)?.try_into().ok())
            .map(u64::from_be_bytes)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.ids.len() >= Self::IDS * Self::BYTES
    }

    /// The newest seq of the page's messages.
    pub(crate) fn newest_seq(&self) -> u64 {
        self.seqs().max().unwrap_or(0)
    }

    pub fn push(&mut self, id: ClientMsgId, used: &Dedupe) {
        self.ids.extend_from_slice(id.0.as_bytes());
        self.ids.extend_from_slice(&used.seq.to_be_bytes());
        self.ids.extend_from_slice(&used.digest);
    }
}

/// The start of a conversation's history after events were deleted. It does not exist before.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    /// Events below this seq are deleted. It is one more than the head if all are.
    pub oldest_seq: u64,
    /// Ids that can be forgotten later, oldest first.
    pub marks: Vec<FloorMark>,
}

/// Ids of messages below `seq` were used before `time_ms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FloorMark {
    pub time_ms: u64,
    pub seq: u64,
}

impl FloorMark {
    /// Returns true for one of [`limits::FORGET_STEPS`] consecutive marks.
    pub fn is_round(&self, window_ms: u64) -> bool {
        (self.time_ms / forget_step_ms(window_ms)).is_multiple_of(limits::FORGET_STEPS)
    }
}

fn forget_step_ms(window_ms: u64) -> u64 {
    (window_ms / limits::FORGET_STEPS).max(1)
}

impl Default for Floor {
    fn default() -> Self {
        Self { oldest_seq: 1, marks: Vec::new() }
    }
}

impl Floor {
    /// Records that events below `oldest_seq` were deleted at `time_ms`. Times are rounded up, so that the window has
    /// at most [`limits::FORGET_STEPS`] marks.
    pub(crate) fn raise(&mut self, oldest_seq: u64, time_ms: u64, window_ms: u64) {
        self.oldest_seq = oldest_seq;
        let step = forget_step_ms(window_ms);
        let time_ms = (time_ms / step).saturating_add(1).saturating_mul(step);
        match self.marks.last_mut() {
            // If the clock goes back, ids are forgotten later, never earlier.
            Some(last) if last.time_ms >= time_ms => last.seq = oldest_seq,
            _ => self.marks.push(FloorMark { time_ms, seq: oldest_seq }),
        }
    }

    /// The newest mark below which ids can be forgotten at `now_ms`.
    pub fn forgettable(&self, now_ms: u64, window_ms: u64) -> Option<FloorMark> {
        let expired = |mark: &&FloorMark| mark.time_ms.saturating_add(window_ms) <= now_ms;
        self.marks.iter().take_while(expired).copied().max_by_key(|mark| mark.seq)
    }
}

/// The permanent settings of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSettings {
    pub cluster: String,
    pub shards: u16,
    pub stream_epoch: u32,
    pub nodes: Vec<(NodeId, String)>,
    pub founded_ms: u64,
}

/// The epoch since the last accepted loss. It replaces [`ClusterSettings::stream_epoch`], which only a restore changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LossEpoch {
    pub epoch: u32,
}

/// Settings for all nodes together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roster {
    /// The id of the next node that joins. Ids are never reused.
    pub next: NodeId,
    /// The number of voters in each shard.
    pub replicas: u8,
    /// True if replicas are to be redistributed evenly.
    pub rebalance: bool,
}

/// A node of the cluster; its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub facts: NodeFacts,
    pub state: NodeState,
    pub since_ms: u64,
    /// A hash of the public key that the node joined with. Zeros for the first nodes of the cluster.
    pub key: [u8; 32],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeState {
    /// The node is catching up and does not vote.
    Joining,
    Active,
    /// The node is being removed, and its replicas move to others.
    Leaving,
    /// The node was removed. Its id is never reused.
    Removed,
}

/// The voters of a shard, in the order of preference as leader. The shard is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    pub voters: Vec<NodeId>,
}

/// A token that allows nodes to join. The hash of its secret is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    pub expires_ms: u64,
    pub uses: u32,
}

/// The active feature level. Without a record it is the first one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterLevel {
    pub level: u16,
    pub since_ms: u64,
}

/// The number of containments.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainmentCount {
    pub count: u32,
}

/// The node with the maintenance slot. Without a record no node has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    pub node: NodeId,
    pub since_ms: u64,
    /// The slot ends at this time, whatever the state of the node.
    pub until_ms: u64,
}

/// The time for which ids of an app's messages are remembered after the messages were deleted. Without a record it is
/// [`limits::DEDUPE_WINDOW_MS`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdWindow {
    pub window_ms: u64,
}

/// The release of a node. The node's id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Build {
    /// The highest feature level that it supports.
    pub level: u16,
    /// The name of the release.
    pub version: String,
}

/// The newest certificate of a node. The node's id is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeCertificate {
    /// The time of issue, Unix seconds.
    pub since_s: u64,
}

/// The range of a shard's outbox: items `first..next` wait for delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboxHead {
    pub first: u64,
    pub next: u64,
}

impl Default for OutboxHead {
    fn default() -> Self {
        Self { first: 1, next: 1 }
    }
}

/// The data maps of all files with records.
pub(crate) const fn maps() -> &'static [&'static [StoredType]] {
    &[
        MAPS,
        app::MAPS,
        call::MAPS,
        deferred::MAPS,
        directory::MAPS,
        disclosure::MAPS,
        erasure::MAPS,
        factor::MAPS,
        feed::MAPS,
        findable::MAPS,
        hold::MAPS,
        import::MAPS,
        authors::MAPS,
        incident::MAPS,
        later::MAPS,
        ledger::MAPS,
        list::MAPS,
        live::MAPS,
        login::MAPS,
        notice::MAPS,
        picture::MAPS,
        poll::MAPS,
        privacy::MAPS,
        provider::MAPS,
        reaction::MAPS,
        receipt::MAPS,
        review::MAPS,
        staff::MAPS,
        team::MAPS,
        access::MAPS,
        thread::MAPS,
        user::MAPS,
        crate::files::MAPS,
    ]
}

stored! {
    Account in Account: ACCOUNT { created_ms: G2, password: G4, revoked_ms: G1 } => CREDENTIALS;
    Device in Device: DEVICE {
        platform: G2, name: G3, first_seen_ms: G2, last_login_ms: G3, revoked_ms: G1,
    } => DEVICES.preserved();
    LastSeen in LastSeen: PRESENCE { at_ms: G3 } => PREFERENCES;
    Privacy in Privacy: PRESENCE { last_seen: G1, online: G1 } => PREFERENCES;
    ListHead in ListHead: LIST { listed: G1, next_order: G1 } => LISTS.erased(ByUserKey);
    ListEntry in ListEntry: LIST { conversation: G3, seq: G1, order: G1 } => LISTS;
    ListOrder in ListOrder: LIST { conversation: G3 } => LISTS;
    Conversation in Conversation: CONVERSATION {
        name: G2, created_by: G3, created_ms: G1, head: G1, members: G1, digest: G1, guarded: G1,
    } => GROUPS;
    Member in Member: MEMBERSHIP {
        role: G2, joined: G2, read: G2, delivered: G2, muted_until_ms: G2, spoke_ms: G2,
    } => MEMBERS;
    Nickname in Nickname: MEMBERSHIP { nickname: G3 } => MEMBERS.preserved();
    MutedLeaver in MutedLeaver: MODERATION { until_ms: G2 } => MODERATION;
    ClosedInvites in ClosedInvites: MODERATION { codes: G2 } => MODERATION;
    Ban in Ban: MODERATION { until_ms: G2, by: G3 } => BANS;
    JoinRequest in JoinRequest: MODERATION { time_ms: G2, text: G4 } => MODERATION.preserved();
    Invite in Invite: MODERATION { by: G3, expires_ms: G1, uses: G1 } => MODERATION.erased(Stays);
    IndexPage in IndexPage: OPERATION { slots: G1 } => MESSAGE_INDEX;
    InlineEvent in Inline: MESSAGE { time_ms: G2, event: G3 } => EVENTS;
    Annotation in Annotation: MESSAGE { edits: G2, recalled: G3, reactions: G3, pinned: G1 } => ANNOTATIONS;
    Pins in Pins: OPERATION { seqs: G1 } => MESSAGE_INDEX;
    Dedupe in Dedupe: OPERATION { seq: G1, digest: G1 } => MESSAGE_TRACES;
    DedupePage in DedupePage: OPERATION { ids: G1 } => MESSAGE_TRACES;
    Floor in Floor: OPERATION { oldest_seq: G1, marks: G1 } => MESSAGE_INDEX;
    ClusterSettings in ClusterSettings: OPERATION {
        cluster: G1, shards: G1, stream_epoch: G1, nodes: G1, founded_ms: G1,
    } => CLUSTER;
    LossEpoch in LossEpoch: OPERATION { epoch: G1 } => CLUSTER;
    Roster in Roster: OPERATION { next: G1, replicas: G1, rebalance: G1 } => CLUSTER;
    Node in Node: OPERATION { facts: G1, state: G1, since_ms: G1, key: G1 } => CLUSTER;
    Placement in Placement: OPERATION { voters: G1 } => CLUSTER;
    JoinToken in JoinToken: OPERATION { expires_ms: G1, uses: G1 } => CLUSTER;
    ClusterLevel in Level: OPERATION { level: G1, since_ms: G1 } => BOOKKEEPING;
    Containment in Containment: INCIDENT { since_ms: G1, until_ms: G1, reason: G3, by: G3 } => CONTAINMENTS;
    ContainmentCount in ContainmentCount: OPERATION { count: G1 } => BOOKKEEPING;
    Turn in Turn: OPERATION { node: G1, since_ms: G1, until_ms: G1 } => CLUSTER;
    IdWindow in IdWindow: OPERATION { window_ms: G1 } => APP_SETTINGS;
    Build in Build: OPERATION { level: G1, version: G1 } => CLUSTER;
    NodeCertificate in NodeCertificate: OPERATION { since_s: G1 } => CLUSTER;
    OutboxHead in OutboxHead: OPERATION { first: G1, next: G1 } => BOOKKEEPING;
    Owed in OutboxItem: DELIVERY [ List: G3, Pair: G3 ] => IN_TRANSIT;
    Retention in Retention, AppRetention: OPERATION { max_age_ms: G1, max_count: G1 } => RETENTION;
    GroupSettings in GroupSettings: CONVERSATION {
        kind: G1, join: G1, history: G1, rights: G1, mute_all: G1, slow_mode_ms: G1, announcement: G2,
        attributes: G2, admins: G3, dissolved: G1, mute_all_until_ms: G1,
        permissions: G3,
    } => GROUPS;
    Checkpoint in Checkpoint: OPERATION { node: G1, log: G1, size: G1, note: G1 } => BOOKKEEPING;
}

/// Extends the digest of a conversation by one event.
pub(crate) fn chain_digest(before: &[u8; 32], seq: u64, time_ms: u64, event: &Event) -> [u8; 32] {
    let chain = |encoded: &[u8]| {
        let mut hasher = blake3::Hasher::new();
        hasher.update(before).update(&seq.to_be_bytes()).update(&time_ms.to_be_bytes()).update(encoded);
        *hasher.finalize().as_bytes()
    };
    codec::encode_with(Kind::State, event, chain).expect("an event is smaller than the entry it came in")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_counts_from_the_later_of_reading_and_joining() {
        let member = |joined, read| Member::new(Role::Member, joined, read);
        assert_eq!(member(1, 0).unread(5, 1), 5);
        assert_eq!(member(4, 0).unread(5, 1), 2);
        assert_eq!(member(4, 5).unread(5, 1), 0);
        assert_eq!(member(1, 9).unread(5, 1), 0);
        assert_eq!((member(1, 0).unread(5, 4), member(1, 4).unread(5, 3), member(1, 0).unread(5, 6)), (2, 1, 0));
    }

    #[test]
    fn ids_are_forgotten_a_window_after_their_messages_were_deleted_and_the_marks_stay_few() {
        let mut floor = Floor::default();
        let window = limits::DEDUPE_WINDOW_MS;
        assert_eq!(floor.forgettable(u64::MAX, window), None);
        let step = window / limits::FORGET_STEPS;
        for n in 0..100 {
            floor.raise(n + 2, 10 * step + n * step / 100, window);
        }
        assert_eq!(floor.marks, [FloorMark { time_ms: 11 * step, seq: 101 }]);
        floor.raise(102, 9 * step, window);
        floor.raise(103, 11 * step, window);
        assert_eq!(
            floor.marks,
            [FloorMark { time_ms: 11 * step, seq: 102 }, FloorMark { time_ms: 12 * step, seq: 103 }]
        );
        let at = |time_ms| floor.forgettable(time_ms, window).map_or(0, |mark| mark.seq);
        assert_eq!((at(11 * step + window - 1), at(11 * step + window), at(12 * step + window)), (0, 102, 103));
    }

    #[test]
    fn a_shorter_window_has_smaller_steps_and_what_was_noted_before_it_waits_for_its_own() {
        let window = limits::DEDUPE_WINDOW_MS_MIN;
        let step = window / limits::FORGET_STEPS;
        let mut floor = Floor::default();
        floor.raise(10, 0, window);
        floor.raise(20, 5 * step, window);
        assert_eq!(floor.marks, [FloorMark { time_ms: step, seq: 10 }, FloorMark { time_ms: 6 * step, seq: 20 }]);
        let at = |time_ms| floor.forgettable(time_ms, window).map_or(0, |mark| mark.seq);
        assert_eq!((at(step + window), at(6 * step + window)), (10, 20));
        let coarse = limits::DEDUPE_WINDOW_MS / limits::FORGET_STEPS;
        let mut floor = Floor::default();
        floor.raise(10, 0, limits::DEDUPE_WINDOW_MS);
        floor.raise(20, step, window);
        assert_eq!(floor.marks, [FloorMark { time_ms: coarse, seq: 20 }], "later than it could be, never earlier");
    }
}
