//! Protects the format of all stored data: records of the state, log entries and commands. Data that was ever written
//! must remain readable, and all replicas must write it identically.
//!
//! A new layout gets a new file: `GOLDEN=write cargo test --workspace --test integration golden::` writes missing files.
//! Existing files never change. Long because it has an example of every layout.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test stops where it fails")]

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs;
use std::path::PathBuf;

use bytes::Bytes;
use chat::app::{
    AppChange, AppCommand, AppSettings, FileLimit, FileLimits, GroupMessages, LoginPolicy, NewApiKey, ProfilesBy,
    Registration, Scope,
};
use chat::app_client::AppClient;
use chat::arrangement::{ArrangeCommand, Arrangement, ArrangementChange, Folder, Shelf};
use chat::codec::{self, Kind};
use chat::command::{
    ClusterCommand, Command, ConversationCommand, EntryBatch, ListChange, MarksChange, NodeFacts, Original, Outcome,
    Owed, PairNews, RetentionCommand, Revoked, UserCommand,
};
use chat::disclosure::DisclosureCommand;
use chat::erasure::{Erased, ErasedCounts, ErasureStep};
use chat::errors::ErrorCode;
use chat::event::{BodyKind, Event, Forwarded, Life, Mentions, Relations, Role, SealedBody};
use chat::feed::{AccountEvent, Behind, FeedCommand, FeedItem, FeedPosition};
use chat::files::{FileFacts, NamedBy};
use chat::filter::{FilterAction, FilterCommand, FilterRule};
use chat::group::{GroupChange, GroupKind, GroupSettings, JoinMode, Rights, Visibility};
use chat::ids::{AppId, ClientMsgId, ConversationId, DeviceId, GroupId, KeyId, ShardId, UserId};
use chat::incident::{
    Alarm, Category, Duty, IncidentCommand, Initiator, Level, RunCommand, Sealed, SkipReason, Stage, StepStatus,
};
use chat::ledger::{KeysCommand, Subject};
use chat::login::{KeptLogin, LoginCommand, LoginQuestionKind};
use chat::muting::{MuteCommand, RuleMute, RuleTrial};
use chat::notice::NoticeCommand;
use chat::permission::{Permission, PermissionSet};
use chat::poll::{PollCommand, PollRules, PollTally};
use chat::privacy::{ConsentChange, FieldGroup, FieldGroups, PolicyDocument, RequestState, Right, RightCommand};
use chat::push::{AppPush, AwayMail, PushCarrier, PushCommand};
use chat::retention::Retention;
use chat::sealed::SealedText;
use chat::staff::{NewStaff, StaffCommand, StaffRole};
use chat::state::View;
use chat::state::checkpoint::Checkpoint;
use chat::state::memory::MemoryState;
use chat::state::record::{
    Account, Annotation, ApiKey, App, AppCounts, AppFiles, Ban, Build, Burning, ClusterLevel, ClusterSettings,
    Conversation, CrowdedList, Deactivated, Dedupe, DedupePage, Deleted, DestroyedSubject, Device, DisclosedCopy,
    Disclosure, DisclosureHead, DraftPart, Edit, Expiring, Floor, FloorMark, Gravity, IdWindow, Incident, IncidentHead,
    IncidentLine, IncidentOpen, IndexPage, InlineEvent, Invite, ItemPlace, ItemsHead, JoinRequest, JoinToken,
    KindOfAccount, LastSeen, LedgerHead, LedgerPlace, Line, ListEntry, ListHead, ListOrder, Lowering, MailAddress,
    Member, Mentioned, MutedLeaver, Nickname, Node, NodeState, NodeVault, Notice, NoticeCount, OutboxHead, Owing, Pair,
    Pins, Placement, Privacy, Profiles, Reaction, Recall, Roster, Run, Slot, StaffAccount, Step, StoredItem, TokenKey,
    Turn, Unlisted,
};
use chat::state::record::{
    Agreement, AppFilter, AppInbox, ArchiveLink, Certificate, CertificateOpen, Consent, ConsentLine, Erasure,
    ErasureDue, FeedHead, FeedPage, GroupKey, HeldFromBackend, HeldMessage, MailedUser, MessageReport, OpenReport,
    Policies, PublishedPolicy, PushRegistration, ReadsAll, RequestDue, RequestStep, ReviewIndexing, ReviewOrder,
    RightRequest, StoredAccountEvent, SwitchedOff, Webhook, WebhookSecret,
};
use chat::state::record::{
    AppDirectory, AppIds, AppMailAddresses, AppReceipts, AskedLogin, DevicePlace, FirstPassword, HiddenRead,
    LoggedOutDevice, ReadPrivacy, Spelling,
};
use chat::state::record::{
    Ballot, ClosedInvites, FindableGroup, FindableHead, PollDue, PushAddresses, PushOwner, StoredPoll,
};
use chat::user::{AccountKind, Contact, ContactState, ItemKey, ItemValue, Marks, Profile, Strangers, UserSettings};
use chat::webhook::{NewWebhook, WebhookCommand, WebhookOff, WebhookOptions};
use chat::wire::{Audience, ReadAudience};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

fn golden<T: Serialize + DeserializeOwned + PartialEq + Debug>(kind: Kind, name: &str, value: &T) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("golden/records").join(format!("{name}.bin"));
    let encoded = codec::encode(kind, value).unwrap();
    if !path.exists() && std::env::var("GOLDEN").is_ok_and(|mode| mode == "write") {
        fs::write(&path, &encoded).unwrap();
    }
    let stored = fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert_eq!(&codec::decode::<T>(kind, &stored).unwrap(), value, "{name} no longer decodes to what was written");
    assert_eq!(stored, encoded, "{name} is written differently now");
}

fn state<T: Serialize + DeserializeOwned + PartialEq + Debug>(name: &str, value: T) {
    golden(Kind::State, name, &value);
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn app() -> AppId {
    AppId::new("main").unwrap()
}

fn group() -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(0x0193_6f3e_7c00_7000_8000_0000_0000_000a)))
}

fn private() -> ConversationId {
    ConversationId::private(user("alice"), user("bob"))
}

fn client_msg_id() -> ClientMsgId {
    ClientMsgId(Uuid::from_u128(0x0193_6f3e_7c00_7000_8000_0000_0000_000b))
}

fn file_name() -> NamedBy {
    NamedBy { conversation: private(), author: user("bob"), message: client_msg_id(), at_ms: TIME_MS }
}

fn body() -> SealedBody {
    SealedBody { key_id: 300, kind: BodyKind::Action, bytes: Bytes::from_static(b"nonce, ciphertext and tag") }
}

fn list_change() -> ListChange {
    ListChange { app: app(), user: user("bob"), conversation: private(), seq: 70_000, listed: true }
}

fn sealed(text: &str) -> SealedText {
    SealedText::new(text)
}

fn profile() -> Profile<SealedText> {
    let fields = [("title".to_owned(), sealed("Ringer"))].into();
    Profile { name: sealed("Alice"), avatar: sealed("https://example.org/a.png"), fields }
}

fn contact() -> Contact<SealedText> {
    let text = sealed("It is Bob");
    let remark = sealed("Bobby");
    let tags = vec![sealed("work")];
    Contact { state: ContactState::Asking, since_ms: TIME_MS, text, remark, tags }
}

fn pair_news() -> PairNews {
    let contact = Some(contact());
    let blocked_ms = Some(TIME_MS);
    PairNews { app: app(), user: user("alice"), peer: user("bob"), stamp: 300, contact, blocked_ms }
}

const TIME_MS: u64 = 1_732_400_000_000;

#[test]
fn records_of_the_home_shard() {
    state(
        "account_password",
        Account { created_ms: TIME_MS, password: Some(sealed("$argon2id$v=19$x")), revoked_ms: 0 },
    );
    state("account_token", Account { created_ms: TIME_MS, password: None, revoked_ms: TIME_MS });
    let platform = sealed("web");
    let name = sealed("Firefox");
    state("device", Device { platform, name, first_seen_ms: TIME_MS, last_login_ms: TIME_MS + 1, revoked_ms: TIME_MS });
    state("last_seen", LastSeen { at_ms: TIME_MS });
    state("privacy", Privacy { last_seen: Audience::Everyone, online: Audience::Nobody });
    state("list_head", ListHead { listed: 3, next_order: 500 });
    state("list_entry_listed", ListEntry { conversation: group(), seq: 9, order: Some(4) });
    state("list_entry_gone", ListEntry { conversation: private(), seq: 9, order: None });
    state("list_order", ListOrder { conversation: group() });
    state("items_head", ItemsHead { version: 300, items: 7, forgotten: 9 });
    for (name, key) in [
        ("item_place_profile", ItemKey::Profile),
        ("item_place_settings", ItemKey::Settings),
        ("item_place_contact", ItemKey::Contact(user("bob"))),
        ("item_place_blocked", ItemKey::Blocked(user("bob"))),
        ("item_place_marks", ItemKey::Marks(private())),
    ] {
        state(name, ItemPlace { key });
    }
    let item = |value| StoredItem { version: 300, stamp: 2, value };
    state("item_gone", item(None));
    state("item_profile", item(Some(ItemValue::Profile(profile()))));
    state("item_settings", item(Some(ItemValue::Settings(UserSettings { strangers: Strangers::Refused }))));
    state("item_contact", item(Some(ItemValue::Contact(contact()))));
    state("item_blocked", item(Some(ItemValue::Blocked(TIME_MS))));
    let draft = sealed("Shall we");
    let marks = Marks { pinned: true, muted_until_ms: TIME_MS, unread: true, draft };
    state("item_marks", item(Some(ItemValue::Marks(marks))));
}

#[test]
fn records_of_the_conversations_shard() {
    let name = Some("Team".to_owned());
    let created_by = user("alice");
    let digest = [7; 32];
    state(
        "conversation",
        Conversation { name, created_by, created_ms: TIME_MS, head: 300, members: 3, digest, guarded: true },
    );
    for (name, role) in [("member", Role::Member), ("member_admin", Role::Admin), ("member_owner", Role::Owner)] {
        state(name, Member { role, joined: 1, read: 299, delivered: 300, muted_until_ms: 0, spoke_ms: TIME_MS });
    }
    let slots = vec![Slot::Inline, Slot::Message { log_index: 70_000, position: 255 }];
    state("index_page", IndexPage { slots });
    state("index_page_edit", IndexPage { slots: vec![Slot::Edit { log_index: 70_000, position: 255 }] });
    let edits = vec![Edit { seq: 300, time_ms: TIME_MS, client_msg_id: client_msg_id() }];
    let reactions = vec![Reaction { reaction: "\u{1f44d}".into(), users: vec![user("bob"), user("alice")] }];
    state("annotation", Annotation { edits, recalled: None, reactions, pinned: true });
    let recalled = Some(Recall { seq: 301, by: user("alice"), expired: true });
    state("annotation_recalled", Annotation { recalled, ..Annotation::default() });
    state("pins", Pins { seqs: vec![7, 300] });
    state("deleted", Deleted { ranges: vec![(1, 7), (300, 300)] });
    state("dedupe", Dedupe { seq: 300, digest: [9; 16] });
    let mut page = DedupePage::default();
    page.push(client_msg_id(), &Dedupe { seq: 300, digest: [9; 16] });
    state("dedupe_page", page);
    state("outbox_head", OutboxHead { first: 3, next: 300 });
    state("outbox_item", Owed::List(list_change()));
    state("outbox_item_pair", Owed::Pair(pair_news()));
    let author = user("alice");
    let client_msg_id = client_msg_id();
    let kind = BodyKind::Text;
    let original = Original { seq: 300, author, client_msg_id, time_ms: TIME_MS, kind, fixed: true, window_ms: 300 };
    state("expiring", Expiring { original: original.clone() });
    state("burning", Burning { originals: vec![original] });
    state("mentioned", Mentioned { seqs: vec![7, 300] });
    let blocked_by = vec![(user("alice"), TIME_MS)];
    let asked_by = Some(user("bob"));
    let text = sealed("please");
    state("pair", Pair { stamp: 300, asked_by, asked_ms: TIME_MS, text, since_ms: Some(TIME_MS), blocked_by });
    let marks = vec![FloorMark { time_ms: TIME_MS, seq: 200 }];
    state("floor", Floor { oldest_seq: 300, marks });
    state("group_settings", settings());
    state("nickname", Nickname { nickname: sealed("Bobby") });
    state("muted_leaver", MutedLeaver { until_ms: u64::MAX });
    state("closed_invites", ClosedInvites::new(vec![[7; 8]]));
    let mut addresses = PushAddresses::default();
    addresses.addresses.push([7; 16]);
    state("push_addresses", addresses);
    state("push_owner", PushOwner::new(user("alice"), DeviceId::new("phone").unwrap()));
    state("ban", Ban { until_ms: TIME_MS, by: user("alice") });
    state("join_request", JoinRequest { time_ms: TIME_MS, text: sealed("please") });
    state("invite", Invite { by: user("alice"), expires_ms: TIME_MS, uses: 300 });
    state("retention", Retention { max_age_ms: Some(86_400_000), max_count: None });
}

fn settings() -> GroupSettings {
    GroupSettings {
        kind: GroupKind::Channel,
        join: JoinMode::Invite,
        history: Visibility::SinceJoin,
        rights: RIGHTS,
        mute_all: true,
        slow_mode_ms: 300,
        announcement: "Bells at eight".into(),
        attributes: [("topic".to_owned(), "bells".to_owned())].into(),
        admins: [user("alice")].into(),
        dissolved: true,
        mute_all_until_ms: TIME_MS,
        permissions: [("speaker".to_owned(), PermissionSet { may: permissions(), users: [user("bob")].into() })].into(),
    }
}

fn permissions() -> BTreeSet<Permission> {
    use Permission::{ChangeInfo, Invite, Moderate, Pin, Speak};
    [Speak, Invite, ChangeInfo, Moderate, Pin].into()
}

const RIGHTS: Rights = Rights { send: Role::Admin, invite: Role::Member, change_info: Role::Owner };

fn changes() -> Vec<GroupChange> {
    let key = "topic".to_owned();
    let value = Some("bells".to_owned());
    vec![
        GroupChange::Name("Team".into()),
        GroupChange::Announcement("Bells at eight".into()),
        GroupChange::Attribute { key, value },
        GroupChange::Join(JoinMode::Approval),
        GroupChange::History(Visibility::SinceJoin),
        GroupChange::MuteAll(true),
        GroupChange::SlowModeMs(300),
        GroupChange::Rights(RIGHTS),
        GroupChange::MuteAllForMs(300),
        GroupChange::Permissions { set: "speaker".into(), may: permissions(), users: [user("bob")].into() },
    ]
}

#[test]
fn events_and_commands_of_groups() {
    let by = user("alice");
    let who = user("bob");
    let until_ms = Some(TIME_MS);
    let mut events = vec![
        Event::Banned { user: who.clone(), until_ms, by: by.clone() },
        Event::Unbanned { user: who.clone(), by: by.clone() },
        Event::Muted { user: who.clone(), until_ms: None, by: by.clone() },
        Event::Unmuted { user: who.clone(), by: by.clone() },
        Event::NicknameChanged { user: who.clone(), nickname: Some(sealed("Bobby")) },
        Event::Dissolved { by: by.clone() },
    ];
    events.extend(changes().into_iter().map(|change| Event::GroupChanged { change, by: by.clone() }));
    let inline: Vec<_> = events.into_iter().map(|event| InlineEvent { time_ms: TIME_MS, event }).collect();
    state("events_of_groups", inline);
    let mut commands = vec![
        ConversationCommand::Join { invite: Some([5; 32]), text: sealed("please") },
        ConversationCommand::Ban { user: who.clone(), duration_ms: Some(300) },
        ConversationCommand::Unban { user: who.clone() },
        ConversationCommand::Mute { user: who.clone(), duration_ms: None },
        ConversationCommand::Unmute { user: who.clone() },
        ConversationCommand::SetNickname { nickname: Some(sealed("Bobby")) },
        ConversationCommand::AnswerJoin { user: who, accept: true },
        ConversationCommand::AddInvite { code: [5; 32], life_ms: 300, uses: 2 },
        ConversationCommand::RevokeInvite { code: [5; 32] },
        ConversationCommand::Dissolve,
    ];
    commands.extend(changes().into_iter().map(|change| ConversationCommand::ChangeGroup { change }));
    let of_group = |command| Command::Conversation { app: app(), conversation: group(), actor: by.clone(), command };
    let commands = commands.into_iter().map(of_group).collect();
    golden(Kind::Entry, "entry_groups", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn commands_of_users() {
    let tab = DeviceId::new("tab-1").unwrap();
    let which = [Revoked::All, Revoked::Device(tab.clone()), Revoked::Others(tab)];
    let of_user =
        |which| Command::User { app: app(), user: user("alice"), command: UserCommand::RevokeLogins { which } };
    let commands = which.map(of_user).to_vec();
    golden(Kind::Entry, "entry_revoke_logins", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn records_of_the_metadata_group() {
    let nodes = vec![(1, "one".to_owned()), (2, "two".to_owned())];
    let cluster = "3f0c7c1e".to_owned();
    let founded_ms = TIME_MS;
    state("cluster_settings", ClusterSettings { cluster, shards: 16, stream_epoch: 1, nodes, founded_ms });
    state("app", an_app());
    state("roster", Roster { next: 300, replicas: 3, rebalance: true });
    for (name, node_state) in [
        ("node_joining", NodeState::Joining),
        ("node_active", NodeState::Active),
        ("node_leaving", NodeState::Leaving),
        ("node_removed", NodeState::Removed),
    ] {
        state(name, Node { facts: facts(), state: node_state, since_ms: TIME_MS, key: [3; 32] });
    }
    state("placement", Placement { voters: vec![3, 1, 300] });
    state("join_token", JoinToken { expires_ms: TIME_MS, uses: 2 });
    state("level", ClusterLevel { level: 300, since_ms: TIME_MS });
    state("build", Build { level: 300, version: "0.2.0".into() });
    state("turn", Turn { node: 300, since_ms: TIME_MS, until_ms: TIME_MS + 1 });
    state("id_window", IdWindow { window_ms: 86_400_000 });
    state("checkpoint", a_checkpoint());
}

fn a_checkpoint() -> Checkpoint {
    Checkpoint { node: 300, log: "login".into(), size: 70_000, note: "a note".into() }
}

fn key_id(id: &str) -> KeyId {
    KeyId::new(id).unwrap()
}

fn app_client() -> AppClient {
    "com.example.chat/ab12".parse().unwrap()
}

fn an_app() -> App {
    let pem = "-----BEGIN PUBLIC KEY-----".to_owned();
    let settings = AppSettings {
        recall_window_ms: 300,
        edit_window_ms: 200,
        registration: Registration::AppOnly,
        login_policy: LoginPolicy::OnePerPlatform,
        users_max: 70_000,
        groups_max: 7_000,
        group_members_max: 700,
        cooling_off_ms: 300,
        strangers: Strangers::MayAsk,
        messages_per_second: 300,
        group_messages: GroupMessages::Unattributed,
        some_unattributed: true,
    };
    let token_keys = vec![TokenKey { id: key_id("config"), pem, added_ms: TIME_MS }];
    App { name: "Main".into(), created_ms: TIME_MS, token_keys, settings, frozen: true, clients: vec![app_client()] }
}

#[test]
fn records_and_commands_of_apps() {
    let scopes = Scope::ALL[..7].to_vec();
    let last4 = "x7Qa".to_owned();
    let new = NewApiKey { name: "Shop".into(), scopes: scopes.clone(), hash: [8; 32], expires_ms: None, last4 };
    let NewApiKey { name, hash, last4, .. } = new.clone();
    let key = ApiKey { app: app(), name, scopes, hash, created_ms: TIME_MS, expires_ms: Some(TIME_MS), last4 };
    state("api_key", key);
    state("app_counts", AppCounts { users: 70_000, groups: 300 });
    state("deactivated", Deactivated { since_ms: TIME_MS });
    state("profiles", Profiles { by: ProfilesBy::App });
    state("file_name", file_name());
    state(
        "file_facts",
        FileFacts {
            app: app(),
            owner: user("alice"),
            size: 70_000,
            made_ms: TIME_MS,
            is_whole: true,
            in_bucket: false,
            named_by: vec![file_name()],
        },
    );
    state("app_files", AppFiles { limits: FileLimits { file_bytes: 70_000, user_bytes: 7_000_000, app_bytes: 0 } });
    state("kind_of_account", KindOfAccount { kind: AccountKind::Bot });
    let kinds = [AccountKind::Person, AccountKind::Staff, AccountKind::Bot];
    let of_user = |kind| Command::User { app: app(), user: user("alice"), command: UserCommand::SetKind { kind } };
    let mut commands = kinds.map(of_user).to_vec();
    let change = AppCommand::Change { changes: vec![AppChange::ProfilesBy(ProfilesBy::App)] };
    commands.push(Command::Cluster(ClusterCommand::App { app: app(), command: change }));
    let device = DeviceId::new("phone").unwrap();
    let session = Uuid::from_u128(7);
    let platform = "ios".to_owned();
    let begun = UserCommand::BeginSessionOn { device, session, platform, policy: LoginPolicy::NewestWins };
    commands.push(Command::User { app: app(), user: user("alice"), command: begun });
    golden(Kind::Entry, "entry_kinds", &EntryBatch { time_ms: TIME_MS, commands });
    let id = || key_id("2026");
    let changes = vec![
        AppChange::Name("Main".into()),
        AppChange::RecallWindowMs(300),
        AppChange::EditWindowMs(200),
        AppChange::Registration(Registration::FirstLogin),
        AppChange::LoginPolicy(LoginPolicy::NewestWins),
        AppChange::UsersMax(70_000),
        AppChange::GroupsMax(7_000),
        AppChange::GroupMembersMax(700),
        AppChange::Strangers(Strangers::Refused),
        AppChange::MessagesPerSecond(300),
        AppChange::CoolingOffMs(600),
        AppChange::GroupMessages(GroupMessages::Unattributed),
    ];
    let commands = [
        AppCommand::Create { name: "Main".into() },
        AppCommand::Change { changes },
        AppCommand::AddTokenKey { id: id(), pem: "-----BEGIN".into() },
        AppCommand::RemoveTokenKey { id: id() },
        AppCommand::AddApiKey { id: id(), key: new },
        AppCommand::RevokeApiKey { id: id() },
        AppCommand::SetFrozen { frozen: true },
        AppCommand::AddClient { client: app_client() },
        AppCommand::RemoveClient { client: app_client() },
    ];
    let of_app = |command| Command::Cluster(ClusterCommand::App { app: app(), command });
    let mut commands = commands.map(of_app).to_vec();
    let session = Uuid::from_u128(7);
    let platform = "ios".to_owned();
    for command in [
        UserCommand::SetActive { active: false },
        UserCommand::BeginSession { session, platform, policy: LoginPolicy::Several },
    ] {
        commands.push(Command::User { app: app(), user: user("alice"), command });
    }
    golden(Kind::Entry, "entry_apps", &EntryBatch { time_ms: TIME_MS, commands });
}

fn facts() -> NodeFacts {
    let peer = "10.0.0.1:7412".into();
    let client = "10.0.0.1:7411".into();
    let admin = "10.0.0.1:7413".into();
    NodeFacts { peer, client, admin, zone: "b".into() }
}

fn message(body: Option<SealedBody>, relations: Option<Box<Relations>>) -> Event {
    Event::Message { author: user("bob"), client_msg_id: client_msg_id(), body, relations }
}

fn relations() -> Box<Relations> {
    let mentions = Mentions { users: vec![user("carol")], all: true, roles: vec!["admin".into()] };
    let forwarded = Some(Forwarded { from: user("dave"), conversation: Some(private()), seq: Some(9) });
    let only_to = vec![user("bob")];
    let life = Life { expires_in_ms: Some(60_000), burn: true };
    Box::new(Relations { reply_to: Some(7), mentions, forwarded, only_to, life, thread: None })
}

#[test]
fn inline_events() {
    let events = [
        ("group_created", Event::GroupCreated { by: user("alice"), name: "Team".into(), members: vec![user("bob")] }),
        ("joined", Event::Joined { users: vec![user("carol"), user("dave")], by: user("alice") }),
        ("left", Event::Left { user: user("dave") }),
        ("kicked", Event::Kicked { user: user("carol"), by: user("alice") }),
        ("role_changed", Event::RoleChanged { user: user("bob"), role: Role::Owner, by: user("alice") }),
        ("message", message(Some(body()), None)),
        ("message_related", message(Some(body()), Some(relations()))),
        ("message_recalled", message(None, None)),
        ("edited", Event::Edited { target: 7, by: user("bob"), client_msg_id: client_msg_id(), body: Some(body()) }),
        ("edited_recalled", Event::Edited { target: 7, by: user("bob"), client_msg_id: client_msg_id(), body: None }),
        ("recalled", Event::Recalled { target: 7, by: user("alice") }),
        ("reacted", Event::Reacted { target: 7, by: user("bob"), reaction: "\u{1f44d}".into(), on: true }),
        ("pinned", Event::Pinned { target: 7, by: user("alice") }),
        ("unpinned", Event::Unpinned { target: 7, by: user("alice") }),
        ("expired", Event::Expired { target: 7 }),
    ];
    for (name, event) in events {
        state(&format!("event_{name}"), InlineEvent { time_ms: TIME_MS, event });
    }
}

/// The format of the log. Each variant has its own file, and one entry has all of them.
#[test]
fn commands_and_the_entry_that_carries_them() {
    let named = commands();
    for (name, command) in &named {
        let batch = EntryBatch { time_ms: TIME_MS, commands: vec![command.clone()] };
        golden(Kind::Entry, &format!("entry_{name}"), &batch);
    }
    let commands = named.into_iter().map(|(_, command)| command).collect();
    golden(Kind::Entry, "entry_all", &EntryBatch { time_ms: TIME_MS, commands });
}

fn commands() -> Vec<(&'static str, Command)> {
    let cluster = "3f0c7c1e".to_owned();
    let nodes = vec![(1, "one".to_owned())];
    let found = ClusterCommand::Found { cluster, shards: 16, stream_epoch: 1, nodes };
    let register = ClusterCommand::RegisterApp { app: app(), token_public_key_pem: "-----BEGIN".into() };
    let device = DeviceId::new("tab-1").unwrap();
    let platform = sealed("web");
    let name = sealed("Firefox");
    let of_user = |command| Command::User { app: app(), user: user("alice"), command };
    let of_group = |command| Command::Conversation { app: app(), conversation: group(), actor: user("alice"), command };
    let send =
        ConversationCommand::Send { client_msg_id: client_msg_id(), digest: [9; 16], body: body(), relations: None };
    let members = vec![user("bob"), user("carol")];
    vec![
        ("found", Command::Cluster(found)),
        ("register_app", Command::Cluster(register)),
        ("create_account", of_user(UserCommand::CreateAccount { password: Some(sealed("$argon2id$x")) })),
        ("set_password", of_user(UserCommand::SetPassword { password: None })),
        ("see_device", of_user(UserCommand::SeeDevice { device, platform, name })),
        ("send", of_group(send.clone())),
        (
            "send_private",
            Command::Conversation { app: app(), conversation: private(), actor: user("bob"), command: send },
        ),
        (
            "create_group",
            of_group(ConversationCommand::CreateGroup { name: "Team".into(), members, kind: GroupKind::Public }),
        ),
        ("join", of_group(ConversationCommand::Join { invite: None, text: SealedText::default() })),
        ("leave", of_group(ConversationCommand::Leave)),
        ("invite", of_group(ConversationCommand::Invite { users: vec![user("dave")] })),
        ("kick", of_group(ConversationCommand::Kick { user: user("dave") })),
        ("set_role", of_group(ConversationCommand::SetRole { user: user("bob"), role: Role::Admin })),
        ("mark_read", of_group(ConversationCommand::MarkRead { seq: 300 })),
        ("outbox_delivered", Command::OutboxDelivered { through: 300 }),
        ("list_changes", Command::ListChanges { changes: vec![list_change()] }),
    ]
}

/// Commands that were added after `entry_all` was written. Long because it has an example of each.
#[test]
fn later_commands() {
    golden(Kind::Entry, "entry_compare", &EntryBatch { time_ms: TIME_MS, commands: vec![Command::Compare] });
    let commands = [
        ClusterCommand::AddJoinToken { secret: [5; 32], expires_ms: TIME_MS, uses: 2 },
        ClusterCommand::JoinNode { secret: [5; 32], key: [3; 32], facts: facts() },
        ClusterCommand::DescribeNode { node: 300, facts: facts() },
        ClusterCommand::PromoteNode { node: 300 },
        ClusterCommand::RemoveNode { node: 300 },
        ClusterCommand::ForgetNode { node: 300 },
        ClusterCommand::Place { shard: ShardId(3), voters: vec![3, 1, 300] },
        ClusterCommand::Rebalance { wanted: true, replicas: 5 },
    ];
    let commands = commands.into_iter().map(Command::Cluster).collect();
    golden(Kind::Entry, "entry_nodes", &EntryBatch { time_ms: TIME_MS, commands });
    let cluster = "3f0c7c1e".to_owned();
    let version = "0.2.0".to_owned();
    let level = 300;
    let commands = [
        ClusterCommand::FoundAt { cluster, shards: 16, stream_epoch: 1, nodes: vec![(1, "one".to_owned())], level },
        ClusterCommand::DescribeBuild { node: 300, level, version },
        ClusterCommand::SetLevel { level },
        ClusterCommand::WithdrawJoinTokens,
    ];
    let commands = commands.map(Command::Cluster).to_vec();
    golden(Kind::Entry, "entry_level", &EntryBatch { time_ms: TIME_MS, commands });
    let commands = vec![Command::Cluster(ClusterCommand::RenewCertificate { node: 300, since_s: 1_800_000_000 })];
    golden(Kind::Entry, "entry_certificate", &EntryBatch { time_ms: TIME_MS, commands });
    let of_group = |command| Command::Conversation { app: app(), conversation: group(), actor: user("alice"), command };
    let client_msg_id = client_msg_id();
    let digest = [9; 16];
    let body = body();
    let original = || Original {
        seq: 300,
        author: user("alice"),
        client_msg_id,
        time_ms: TIME_MS,
        kind: BodyKind::Merged,
        fixed: true,
        window_ms: 300,
    };
    let commands = [
        ConversationCommand::Send { client_msg_id, digest, body: body.clone(), relations: Some(relations()) },
        ConversationCommand::Edit { original: Box::new(original()), client_msg_id, digest, body },
        ConversationCommand::Recall { original: Box::new(original()) },
        ConversationCommand::React { seq: 300, reaction: "\u{1f44d}".into(), on: false },
        ConversationCommand::Pin { seq: 300, on: true },
    ];
    let commands = commands.map(of_group).to_vec();
    golden(Kind::Entry, "entry_messages", &EntryBatch { time_ms: TIME_MS, commands });
    let conversation = private();
    let place = |text: &'static str| Some(Bytes::from_static(text.as_bytes()));
    let retention = Retention { max_age_ms: Some(86_400_000), max_count: Some(10_000) };
    let commands = [
        RetentionCommand::SetApp { app: app(), retention },
        RetentionCommand::SetConversation { app: app(), conversation: group(), retention: Some(retention) },
        RetentionCommand::Trim { app: app(), conversation: group(), oldest_seq: 70_000 },
        RetentionCommand::Forget { app: app(), conversation, below: 70_000, after: place("a"), through: place("b") },
        RetentionCommand::Purge { through: 70_000 },
        RetentionCommand::Expire { app: app(), conversation: private(), seq: 300, at_ms: TIME_MS },
    ];
    let commands = commands.map(Command::Retention).to_vec();
    golden(Kind::Entry, "entry_retention", &EntryBatch { time_ms: TIME_MS, commands });
    let conversation = private();
    let window_ms = 86_400_000;
    let after = place("a");
    let through = place("b");
    let commands = [
        Command::Cluster(ClusterCommand::TakeTurn { node: 300, for_ms: 70_000 }),
        Command::Cluster(ClusterCommand::EndTurn { node: 300 }),
        Command::Retention(RetentionCommand::SetIdWindow { app: app(), window_ms }),
        Command::Retention(RetentionCommand::TrimWithin {
            app: app(),
            conversation: group(),
            oldest_seq: 70_000,
            window_ms,
        }),
        Command::Retention(RetentionCommand::ForgetWithin {
            app: app(),
            conversation,
            below: 70_000,
            after,
            through,
            window_ms,
        }),
    ];
    golden(Kind::Entry, "entry_turns", &EntryBatch { time_ms: TIME_MS, commands: commands.to_vec() });
    let commands = vec![Command::Cluster(ClusterCommand::KeepCheckpoint { checkpoint: a_checkpoint() })];
    golden(Kind::Entry, "entry_checkpoint", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn later_commands_of_users() {
    let privacy = Privacy { last_seen: Audience::Nobody, online: Audience::Everyone };
    let commands = [UserCommand::SeeUser { at_ms: TIME_MS }, UserCommand::SetPrivacy { privacy }];
    let commands = commands.map(|command| Command::User { app: app(), user: user("alice"), command }).to_vec();
    golden(Kind::Entry, "entry_presence", &EntryBatch { time_ms: TIME_MS, commands });
    let of_user = |command| Command::User { app: app(), user: user("alice"), command };
    let of_pair = |command| Command::Conversation { app: app(), conversation: private(), actor: user("bob"), command };
    let remark = sealed("Bobby");
    let tags = vec![sealed("work")];
    let draft = Some(sealed("Shall we"));
    let change = MarksChange { pinned: Some(true), muted_until_ms: Some(TIME_MS), unread: None, draft };
    let commands = vec![
        of_user(UserCommand::SetProfile { profile: profile() }),
        of_user(UserCommand::SetSettings { settings: UserSettings { strangers: Strangers::MayAsk } }),
        of_user(UserCommand::DescribeContact { user: user("bob"), remark, tags }),
        of_user(UserCommand::Mark { conversation: private(), change }),
        of_pair(ConversationCommand::AskContact { text: sealed("please") }),
        of_pair(ConversationCommand::AnswerContact { accept: true }),
        of_pair(ConversationCommand::RemoveContact),
        of_pair(ConversationCommand::Block { on: true }),
        of_pair(ConversationCommand::MarkDelivered { seq: 300 }),
        of_pair(ConversationCommand::DeleteForMe { first: 7, last: 300 }),
        Command::PairNews { news: vec![pair_news()] },
    ];
    golden(Kind::Entry, "entry_users", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn records_of_incidents() {
    state("incident_head", IncidentHead { last: 300, kept: 299, open: 7 });
    state("incident_open", IncidentOpen { id: 300 });
    let duty = Duty { id: "cac_4h".into(), since_ms: TIME_MS, due_ms: TIME_MS + 300 };
    let incident = Incident {
        correlation: [7; 16],
        rule: "A03.ip".into(),
        category: Category::NetworkAttack,
        drill: true,
        stage: Stage::Declared,
        into: Some(2),
        internal: Level::III,
        statutory: Some(Level::IV),
        table: 1,
        opened_ms: TIME_MS,
        known_ms: Some(TIME_MS),
        declared_ms: None,
        contained_ms: None,
        over_ms: Some(TIME_MS + 1),
        alarms: 300,
        subjects: 70_000,
        lines: 9,
        duties: vec![Owing { duty, warned: 50, done_ms: Some(TIME_MS) }],
    };
    state("incident", incident);
    let rule = "A03.ip".to_owned();
    let duty = "cac_4h".to_owned();
    let playbook = "pb.x".to_owned();
    let lines = vec![
        Line::Alarm { rule },
        Line::Moved { from: Stage::Alert, to: Stage::Triage },
        Line::Graded { internal: Level::I, statutory: None, table: 2 },
        Line::Took { from: 3 },
        Line::Merged { into: 4 },
        Line::Note,
        Line::Owes { duty: duty.clone(), due_ms: TIME_MS },
        Line::Warned { duty: duty.clone(), percent: 80 },
        Line::Fulfilled { duty },
        Line::RunStarted { playbook: playbook.clone(), version: 3 },
        Line::Step { playbook: playbook.clone(), step: 1, status: StepStatus::Skipped(SkipReason::Needs), attempt: 2 },
        Line::Answered { playbook, step: 1, approve: false },
    ];
    let by = || Initiator::Person("kim".into());
    let words = Sealed::from_static(b"sealed");
    let line = |line| IncidentLine { at_ms: TIME_MS, by: by(), line, words: words.clone(), evidence: vec![[5; 32]] };
    state("incident_lines", lines.into_iter().map(line).collect::<Vec<_>>());
    let lowered = vec![
        Line::LoweringAsked { internal: Level::IV, statutory: None },
        Line::LoweringRefused { internal: Level::III, statutory: Some(Level::IV) },
    ];
    state("incident_lines_lowering", lowered.into_iter().map(line).collect::<Vec<_>>());
    let gravity = |internal, statutory| Gravity { internal, statutory, subjects: 70_000 };
    let from = gravity(Level::I, Some(Level::II));
    let to = gravity(Level::IV, None);
    state("incident_lowering", Lowering { asked: 300, by: by(), from, to, table: 1 });
    let step = |status| Step {
        status,
        attempt: 1,
        targets: 300,
        since_ms: TIME_MS,
        until_ms: TIME_MS + 1,
        approvers: 2,
        approved: vec!["kim".into()],
        undo_ms: Some(TIME_MS),
    };
    let statuses = [StepStatus::Waiting, StepStatus::Asking, StepStatus::Running, StepStatus::Done, StepStatus::Failed];
    let more =
        [StepStatus::Skipped(SkipReason::Forbidden), StepStatus::Undoing, StepStatus::Undone, StepStatus::UndoFailed];
    let steps = statuses.into_iter().chain(more).map(step).collect();
    state("incident_run", Run { version: 3, digest: [9; 32], by: Initiator::Machine, started_ms: TIME_MS, steps });
}

#[test]
fn commands_of_incidents() {
    let by = Initiator::Person("kim".into());
    let reason = Sealed::from_static(b"sealed");
    let rule = "A03.ip".to_owned();
    let category = Category::AbnormalBehaviour;
    let level = Level::II;
    let at_ms = TIME_MS;
    let subjects = 300;
    let drill = true;
    let detail = reason.clone();
    let alarm = Alarm { correlation: [7; 16], rule, category, level, at_ms, subjects, drill, detail };
    let duties = vec![Duty { id: "cac_4h".into(), since_ms: TIME_MS, due_ms: TIME_MS + 300 }];
    let internal = Level::I;
    let statutory = Some(Level::IV);
    let duty = "cac_4h".to_owned();
    let evidence = vec![[5; 32]];
    let mut commands = vec![
        IncidentCommand::Raise { alarm },
        IncidentCommand::Move {
            incident: 300,
            to: Stage::Eradicated,
            by: by.clone(),
            reason: reason.clone(),
            evidence: evidence.clone(),
        },
        IncidentCommand::Grade {
            incident: 300,
            internal,
            statutory,
            subjects,
            table: 1,
            by: Initiator::Machine,
            reason: Sealed::new(),
        },
        IncidentCommand::Merge { incident: 300, into: 2, by: by.clone(), reason: reason.clone() },
        IncidentCommand::Reopen { incident: 300, by: by.clone(), reason: reason.clone() },
        IncidentCommand::Note { incident: 300, by: by.clone(), text: reason.clone(), evidence },
        IncidentCommand::Owe { incident: 300, duties },
        IncidentCommand::Warn { incident: 300, duty: duty.clone(), percent: 80 },
        IncidentCommand::Fulfil { incident: 300, duty, by: by.clone(), reference: reason.clone() },
    ];
    let runs = vec![
        RunCommand::Start { version: 3, digest: [9; 32], steps: 7, by: Initiator::Machine },
        RunCommand::Begin { step: 1, attempt: 2, targets: 300, timeout_ms: 2_000 },
        RunCommand::End { step: 1, attempt: 2, done: true, undo_ms: Some(TIME_MS), detail: reason.clone() },
        RunCommand::Ask { step: 1, approvers: 2, targets: 300, until_ms: TIME_MS },
        RunCommand::Answer { step: 1, by, approve: true, reason },
        RunCommand::Skip { step: 1, why: SkipReason::NoTargets },
        RunCommand::BeginUndo { step: 1, attempt: 1 },
        RunCommand::EndUndo { step: 1, attempt: 1, done: false },
    ];
    let run = |command| IncidentCommand::Run { incident: 300, playbook: "pb.x".into(), command };
    commands.extend(runs.into_iter().map(run));
    let boxed = |command| Command::Cluster(ClusterCommand::Incident { command: Box::new(command) });
    let commands = commands.into_iter().map(boxed).collect();
    golden(Kind::Entry, "entry_incidents", &EntryBatch { time_ms: TIME_MS, commands });
    let by = Initiator::Person("kim".into());
    let reason = Sealed::from_static(b"sealed");
    let answer = IncidentCommand::AnswerLowering { incident: 300, asked: 12, by, approve: true, reason };
    golden(Kind::Entry, "entry_incident_lowering", &EntryBatch { time_ms: TIME_MS, commands: vec![boxed(answer)] });
    let by = Initiator::Person("kim".into());
    let reason = Sealed::from_static(b"sealed");
    let classify = IncidentCommand::Classify { incident: 300, category: Category::DataSecurity, by, reason };
    let widen = run(RunCommand::Widen { step: 1 });
    let commands = [classify, widen].map(boxed).into();
    golden(Kind::Entry, "entry_incident_widened", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn privacy() {
    let document =
        PolicyDocument { version: 3, sha256: [7; 32], url: "https://a.b/c".into(), material: true, children: true };
    let documents = vec![PublishedPolicy { document: document.clone(), published_ms: TIME_MS }];
    state("policies", Policies { documents, material: 3 });
    let groups: FieldGroups = [FieldGroup::C2, FieldGroup::C8].into_iter().collect();
    let language = "zh-Hans".to_owned();
    let agreed = Agreement { version: 3, sha256: [7; 32], groups, language: language.clone(), time_ms: TIME_MS };
    let keys = vec![GroupKey { group: FieldGroup::C8, key: [9; 32] }];
    state("consent", Consent { number: 300, agreed: Some(agreed), child: true, restricted_ms: Some(TIME_MS), keys });
    let line =
        ConsentLine { time_ms: TIME_MS, version: 3, sha256: [7; 32], groups, language: language.clone(), child: true };
    state("consent_line", line);
    let id = Uuid::from_u128(0x0193_6f3e_7c00_7000_8000_0000_0000_000c);
    let states = [
        RequestState::Received,
        RequestState::Verified,
        RequestState::Running,
        RequestState::Delivered,
        RequestState::Refused,
        RequestState::Closed,
    ];
    let steps = states.map(|state| RequestStep { state, time_ms: TIME_MS, reason: sealed("why") }).to_vec();
    let link = Some(ArchiveLink { secret: [5; 32], until_ms: TIME_MS });
    state("right_request", RightRequest { right: Right::Access, due_ms: TIME_MS, steps, link });
    state("request_due", RequestDue { user: user("alice"), id });

    let rights = vec![
        Right::Access,
        Right::Correction(sealed("a")),
        Right::Scope(vec![FieldGroup::C2]),
        Right::Restriction(true),
        Right::Review(sealed("b")),
    ];
    let seed = [1; 32];
    let agree = ConsentChange::Agree { version: 3, sha256: [7; 32], groups, language, child: false, seed };
    let consents = vec![agree, ConsentChange::Withdraw { groups }, ConsentChange::SetChild { child: true }];
    let mut asked: Vec<_> = rights.into_iter().map(|right| RightCommand::Ask { id, right, verified: true }).collect();
    asked.push(RightCommand::Move { id, to: RequestState::Refused, reason: sealed("why") });
    asked.push(RightCommand::Link { id, secret: [5; 32] });
    let of_user = |command| Command::User { app: app(), user: user("alice"), command };
    let command = AppCommand::PublishPolicy { document };
    let mut commands = vec![Command::Cluster(ClusterCommand::App { app: app(), command })];
    commands.extend(consents.into_iter().map(|change| of_user(UserCommand::Consent { change })));
    commands.extend(asked.into_iter().map(|command| of_user(UserCommand::Right { command })));
    golden(Kind::Entry, "entry_privacy", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn what_level_5_brings() {
    state("crowded_list", CrowdedList { app: app(), user: user("alice") });
    state("unlisted", Unlisted { users: vec![user("alice"), user("bob")] });
    let conversation = private();
    let actor = user("alice");
    let command = ConversationCommand::Unlist { head: 300 };
    let unlist = Command::Conversation { app: app(), conversation, actor, command };
    let commands = vec![Command::Upgrade { level: 300 }, unlist];
    golden(Kind::Entry, "entry_level_5", &EntryBatch { time_ms: TIME_MS, commands });
    let limits = [FileLimit::FileBytes(70_000), FileLimit::UserBytes(7), FileLimit::AppBytes(0)];
    let change = AppCommand::Change { changes: limits.map(AppChange::Files).to_vec() };
    let body = SealedBody { kind: BodyKind::File, ..body() };
    let send = ConversationCommand::Send { client_msg_id: client_msg_id(), digest: [9; 16], body, relations: None };
    let commands = vec![
        Command::Cluster(ClusterCommand::App { app: app(), command: change }),
        Command::Conversation { app: app(), conversation: private(), actor: user("alice"), command: send },
    ];
    golden(Kind::Entry, "entry_files", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn notifications() {
    let credentials = || Bytes::from_static(b"sealed");
    let carriers = [(PushCarrier::Web, credentials()), (PushCarrier::Fcm, credentials())].into();
    state("push_registration", PushRegistration { target: sealed("target"), since_ms: TIME_MS });
    let mail = Some(AwayMail { after_ms: 70_000, link: "https://example.org".to_owned() });
    state("app_push", AppPush { carriers, web_key: Some("BP4z".to_owned()), texts: true, mail: mail.clone() });
    state("mailed_user", MailedUser { at_ms: TIME_MS });
    let about = [
        PushCommand::Set { carrier: PushCarrier::Web, credentials: credentials(), key: Some("BP4z".to_owned()) },
        PushCommand::Remove { carrier: PushCarrier::Backend },
        PushCommand::SetTexts { on: true },
        PushCommand::SetMail { mail },
    ];
    let about = about.map(|command| AppCommand::Push { command });
    let about = about.map(|command| Command::Cluster(ClusterCommand::App { app: app(), command }));
    let device = || DeviceId::new("web-1").unwrap();
    let set = [Some(sealed("target")), None].map(|target| UserCommand::SetPush { device: device(), target });
    let set = set.into_iter().chain([UserCommand::Mailed { at_ms: TIME_MS }]);
    let set = set.map(|command| Command::User { app: app(), user: user("alice"), command });
    let commands = about.into_iter().chain(set).collect();
    golden(Kind::Entry, "entry_notifications", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn feeds_and_webhooks() {
    let consumer = || key_id("orders");
    let behind = vec![Behind { conversation: private(), from: 7, through: 300, failing_since_ms: TIME_MS }];
    let position = FeedPosition { next: 70_000, moves: 1, behind };
    let mut page = FeedPage::default();
    page.push(&FeedItem { conversation: group(), first: 300, last: 302 }, TIME_MS);
    page.push(&FeedItem { conversation: private(), first: 1, last: 1 }, TIME_MS);
    state("feed_head", FeedHead { oldest: 64, next: 70_000, since: 300, is_followed: true });
    state("feed_page", page);
    state("follower", position.clone());
    let event = AccountEvent::DeviceLoggedOut { device: DeviceId::new("phone-1").unwrap() };
    state("stored_account_event", StoredAccountEvent { time_ms: TIME_MS, event });
    let secret = || Bytes::from_static(b"sealed");
    let (url, events) = ("https://example.org/hook".to_owned(), vec!["message.*".to_owned()]);
    let secrets = vec![
        WebhookSecret { secret: secret(), until_ms: None },
        WebhookSecret { secret: secret(), until_ms: Some(TIME_MS) },
    ];
    let off = Some(SwitchedOff { since_ms: TIME_MS, why: WebhookOff::Restored });
    state(
        "webhook",
        Webhook { url: url.clone(), events: events.clone(), texts: true, secrets, created_ms: TIME_MS, off },
    );

    let webhook = Box::new(NewWebhook { url, events, texts: true, secret: secret() });
    let about = [
        WebhookCommand::Add { webhook },
        WebhookCommand::Rotate { secret: secret(), keep_ms: 70_000 },
        WebhookCommand::Switch { off: Some(WebhookOff::Gone) },
        WebhookCommand::Switch { off: None },
        WebhookCommand::Remove,
    ];
    let about = about.map(|command| AppCommand::Webhook { id: consumer(), command });
    let about = about.map(|command| Command::Cluster(ClusterCommand::App { app: app(), command }));
    let feed = [
        FeedCommand::Follow { consumer: consumer() },
        FeedCommand::Move { consumer: consumer(), position },
        FeedCommand::Unfollow { consumer: consumer() },
        FeedCommand::Forget { below: 70_000 },
    ];
    let feed = feed.map(|command| Command::Feed { app: app(), command });
    let commands = about.into_iter().chain(feed).collect();
    golden(Kind::Entry, "entry_feeds", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn backends_at_level_6() {
    let options = WebhookOptions { own_messages: false };
    state("webhook_options", options);
    state("reads_all", ReadsAll { reason: "search index".into() });
    state("held_from_backend", HeldFromBackend { time_ms: TIME_MS });
    state("open_report", OpenReport { time_ms: TIME_MS });
    state("review_order", ReviewOrder { time_ms: TIME_MS });
    state("review_indexing", ReviewIndexing::Through(Bytes::from_static(b"key")));
    state("review_indexing_complete", ReviewIndexing::Complete);
    let client_msg_id = client_msg_id();
    let digest = [9; 16];
    let original = Original {
        seq: 300,
        author: user("alice"),
        client_msg_id,
        time_ms: TIME_MS,
        kind: BodyKind::Text,
        fixed: false,
        window_ms: 300,
    };
    let sent = [
        ConversationCommand::Send { client_msg_id, digest, body: body(), relations: Some(relations()) },
        ConversationCommand::Edit { original: Box::new(original), client_msg_id, digest, body: body() },
    ];
    let from_backend =
        |command| Command::FromBackend { app: app(), conversation: private(), actor: user("alice"), command };
    let events = vec!["message.*".to_owned()];
    let secret = Sealed::from_static(b"sealed");
    let webhook = Box::new(NewWebhook { url: "https://example.org/".into(), events, texts: true, secret });
    let last4 = "x7Qa".to_owned();
    let scopes = vec![Scope::UsersRead];
    let key = NewApiKey { name: "Search".into(), scopes, hash: [8; 32], expires_ms: Some(TIME_MS), last4 };
    let of_app = [
        AppCommand::Webhook { id: key_id("orders"), command: WebhookCommand::AddWith { webhook, options } },
        AppCommand::AddApiKeyForAll { id: key_id("2026"), key, reason: "search index".into() },
    ];
    let of_app = of_app.map(|command| Command::Cluster(ClusterCommand::App { app: app(), command }));
    let commands = sent.map(from_backend).into_iter().chain(of_app).collect();
    golden(Kind::Entry, "entry_backends", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn ldap_directories_at_level_6() {
    use chat::provider::{LdapDirectory, ProviderCommand, ProviderOwner};
    let settings = Bytes::from_static(b"sealed");
    let directory = LdapDirectory { owner: ProviderOwner::App(app()), id: key_id("bell"), settings };
    state("ldap_directory", directory.clone());
    let remove = ProviderCommand::RemoveLdap { owner: ProviderOwner::Staff };
    state("ldap_commands", vec![ProviderCommand::SetLdap { directory }, remove]);
}

#[test]
fn providers_at_level_6() {
    use chat::provider::{
        ClaimNames, ProvidedLogin, ProviderCommand, ProviderOwner, ProviderSession, ProviderSettings, RoleRule,
    };
    let role = chat::staff::StaffRole::AppAdmin;
    let settings = ProviderSettings {
        name: "Acme".into(),
        issuer: "https://login.example".into(),
        client_id: "chat".into(),
        client_secret: Some(b"sealed".to_vec().into()),
        address: "https://chat.example".into(),
        scopes: vec!["profile".into()],
        claims: ClaimNames::default(),
        roles: vec![RoleRule { group: "admins".into(), role, app: Some(app()) }],
        takes_over: true,
    };
    let session = ProviderSession { provider: key_id("acme"), session: Some("sid".into()), since_ms: TIME_MS };
    let login = ProvidedLogin { hash: [7; 32], session: Some("sid".into()), expires_ms: TIME_MS };
    let logins = vec![login.clone()];
    state("provider", settings.clone());
    state("provider_session", session.clone());
    state(
        "provided_staff",
        chat::state::record::ProvidedStaff { provider: key_id("acme"), subject: "s".into(), logins },
    );
    let commands = [
        ProviderCommand::Set { owner: ProviderOwner::App(app()), id: key_id("acme"), settings: Box::new(settings) },
        ProviderCommand::Remove { owner: ProviderOwner::Staff, id: key_id("acme") },
        ProviderCommand::BeginStaffLogin {
            provider: key_id("acme"),
            subject: "s".into(),
            name: key_id("ann"),
            roles: [role].into(),
            app: Some(app()),
            login,
        },
        ProviderCommand::EndStaffLogins { name: key_id("ann"), hashes: vec![[7; 32]] },
    ];
    let mut commands =
        commands.map(|command| Command::Cluster(ClusterCommand::Provider { command: Box::new(command) })).to_vec();
    let command = LoginCommand::SetProviderSession { device: DeviceId::new("web-1").unwrap(), session: Some(session) };
    commands.push(Command::User { app: app(), user: user("alice"), command: UserCommand::Login { command } });
    golden(Kind::Entry, "entry_providers", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn staff_at_level_7() {
    use chat::staff::{RootHashes, StaffLogout};
    use chat::state::record::{ClosedStaff, RetiredRoot, RootSecrets, StaffLogouts};

    let hashes = RootHashes { token: [1; 32], metrics: [2; 32] };
    let logout = StaffLogout { subject: Some("s".into()), session: Some("sid".into()), until_ms: TIME_MS };
    state("closed_staff", ClosedStaff { provider: key_id("acme"), subject: "s".into(), is_revoked: true });
    state("staff_logouts", StaffLogouts { logouts: vec![logout.clone()] });
    state("root_secrets", RootSecrets { hashes: Some(hashes), seed: [3; 32] });
    state("retired_root", RetiredRoot { since_ms: TIME_MS });
    let commands = [
        StaffCommand::Allow { name: key_id("ann") },
        StaffCommand::Assign { name: key_id("ann"), provider: key_id("acme"), subject: "s".into() },
        StaffCommand::Forget { name: key_id("ann") },
        StaffCommand::EndTickets { provider: key_id("acme"), logout },
        StaffCommand::ReplaceRoot { hashes, configured: [4; 32], seed: [3; 32] },
    ];
    let commands = commands.map(|command| Command::Cluster(ClusterCommand::Staff { command: Box::new(command) }));
    golden(Kind::Entry, "entry_staff_at_level_7", &EntryBatch { time_ms: TIME_MS, commands: commands.to_vec() });
}

#[test]
fn logins_at_level_6() {
    let device = || DeviceId::new("web-1").unwrap();
    let kind = LoginQuestionKind::DevicesLoggedOut;
    let login = KeptLogin { hash: [7; 32], until_ms: TIME_MS };
    state("kept_login", login);
    state("first_password", FirstPassword { until_ms: TIME_MS });
    state("logged_out_device", LoggedOutDevice { since_ms: TIME_MS });
    state("device_place", DevicePlace { place: sealed("Munich") });
    let asked =
        AskedLogin { kind, time_ms: TIME_MS, device: Some(device()), place: sealed("Munich"), mine: Some(false) };
    state("asked_login", asked);
    state("spelling", Spelling { user: user("Alice") });
    state("read_privacy", ReadPrivacy { read: ReadAudience::Contacts });
    state("app_directory", AppDirectory { is_open: true });
    state("app_receipts", AppReceipts { are_shown: false });
    state("app_mail_addresses", AppMailAddresses { by_users: true });
    let id = Uuid::from_u128(7);
    let spelling = user("Alice");
    let commands = [
        LoginCommand::ChangePassword { password: sealed("hash"), device: Some(device()) },
        LoginCommand::SetFirstPassword { password: sealed("hash"), until_ms: TIME_MS },
        LoginCommand::KeepLogin { device: device(), login: Some(login) },
        LoginCommand::LogOutDevice { device: device() },
        LoginCommand::AllowDevice { device: device() },
        LoginCommand::SetPlace { device: device(), place: sealed("Munich") },
        LoginCommand::Ask { id, kind, device: Some(device()), place: sealed("Munich") },
        LoginCommand::Answer { id, mine: true },
        LoginCommand::ClaimSpelling { spelling: spelling.clone() },
        LoginCommand::ReleaseSpelling { spelling },
    ];
    let commands = commands.map(|command| UserCommand::Login { command }).into_iter();
    let commands = commands.chain([UserCommand::SetReadPrivacy { read: ReadAudience::Nobody }]);
    let mut commands: Vec<_> =
        commands.map(|command| Command::User { app: app(), user: user("alice"), command }).collect();
    let changes = vec![AppChange::Directory(true), AppChange::ReadReceipts(false), AppChange::OwnMailAddress(true)];
    let command = AppCommand::Change { changes };
    commands.push(Command::Cluster(ClusterCommand::App { app: app(), command }));
    golden(Kind::Entry, "entry_logins", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn second_factors() {
    use chat::factor::{FactorAction, FactorCommand, FactorEdit, StoredFactors, StoredPasskey};
    use chat::state::record::{FactorRoles, StaffFactors};

    let device = Some(DeviceId::new("web-1").unwrap());
    let id = Uuid::from_u128(7);
    let passkey = StoredPasskey {
        id: "AQID".to_owned(),
        name: sealed("Laptop"),
        origin: "https://chat.example".to_owned(),
        algorithm: -257,
        public_key: vec![1, 2, 3],
        counter: 300,
        created_ms: TIME_MS,
        used_ms: TIME_MS + 1,
    };
    let factors = StoredFactors {
        changed_ms: TIME_MS,
        code: Some(sealed("secret")),
        last_step: 70_000,
        passkeys: vec![passkey.clone()],
        recovery: vec![[7; 32]],
        proofs: 300,
        proved_by: device.clone(),
        proved_ms: TIME_MS + 2,
        failures: 5,
        locked_until_ms: TIME_MS + 3,
        last_command: id,
    };
    state("stored_factors", factors.clone());
    state("staff_factors", StaffFactors { factors });
    state("factor_roles", FactorRoles { roles: [StaffRole::Security].into() });
    let edits = [
        FactorEdit::SetCode { secret: sealed("secret"), step: 70_000 },
        FactorEdit::AddPasskey(passkey),
        FactorEdit::RemoveCode,
        FactorEdit::RemovePasskey { id: "AQID".to_owned() },
        FactorEdit::RenewRecoveryCodes,
    ];
    let changes = edits.map(|edit| FactorAction::Change { changed_ms: TIME_MS, edit, recovery: vec![[7; 32]] });
    let proofs = [
        FactorAction::TryCode { changed_ms: TIME_MS, step: Some(70_000) },
        FactorAction::UseRecoveryCode { hash: [7; 32] },
        FactorAction::UsePasskey { id: "AQID".to_owned(), proofs: 300, counter: 301 },
    ];
    let command = |action| Box::new(FactorCommand { id, device: device.clone(), action });
    let of_alice = |action| {
        let command = UserCommand::Login { command: LoginCommand::Factor { command: command(action) } };
        Command::User { app: app(), user: user("alice"), command }
    };
    let mut commands: Vec<_> = changes.into_iter().chain(proofs).map(of_alice).collect();
    let of_staff = [
        StaffCommand::Factor { name: KeyId::new("ann").unwrap(), command: command(FactorAction::Reset) },
        StaffCommand::RequireFactor { roles: [StaffRole::Security].into() },
    ];
    commands.extend(of_staff.map(|command| Command::Cluster(ClusterCommand::Staff { command: Box::new(command) })));
    golden(Kind::Entry, "entry_factors", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn threads() {
    use chat::command::ThreadChange;
    use chat::event::InThread;
    use chat::state::record::{FollowedThread, FollowedThreads, ThreadAnswer, ThreadFollower, ThreadHead, ThreadRun};

    state("thread_head", ThreadHead { count: 300, last: 70_000, last_ms: TIME_MS });
    state("thread_answer", ThreadAnswer { thread: 300 });
    state("thread_run", ThreadRun { first: 300, last: 70_000, last_ms: TIME_MS });
    state("followed_threads", FollowedThreads { threads: vec![FollowedThread { thread: 300, read: 70_000 }] });
    state("thread_follower", ThreadFollower { since_ms: TIME_MS });
    let thread = Some(InThread { first: 300, first_author: Some(user("bob")) });
    let relations = Some(Box::new(Relations { thread, ..*relations() }));
    let answer = ConversationCommand::Send { client_msg_id: client_msg_id(), digest: [9; 16], body: body(), relations };
    let changes = [ThreadChange::Follow, ThreadChange::Leave, ThreadChange::Read { seq: 70_000 }];
    let commands =
        changes.map(|change| ConversationCommand::Thread { thread: 300, change }).into_iter().chain([answer]);
    let by_alice = |command| Command::Conversation { app: app(), conversation: group(), actor: user("alice"), command };
    golden(Kind::Entry, "entry_threads", &EntryBatch { time_ms: TIME_MS, commands: commands.map(by_alice).collect() });
}

#[test]
fn edited_mentions() {
    let mentions = Mentions { users: vec![user("bob")], all: true, roles: vec!["admin".to_owned()] };
    state("message_mentions", chat::state::record::MessageMentions { mentions: mentions.clone() });
    let command = ConversationCommand::EditWithMentions {
        original: Box::new(Original {
            seq: 300,
            author: user("alice"),
            client_msg_id: client_msg_id(),
            time_ms: TIME_MS,
            kind: body().kind,
            fixed: false,
            window_ms: 300,
        }),
        client_msg_id: client_msg_id(),
        digest: [9; 16],
        body: body(),
        mentions: Box::new(mentions),
    };
    let command = Command::Conversation { app: app(), conversation: group(), actor: user("alice"), command };
    golden(Kind::Entry, "entry_edited_mentions", &EntryBatch { time_ms: TIME_MS, commands: vec![command] });
}

#[test]
fn further_reactions() {
    use chat::state::record::{FurtherReactions, ReactorPage};

    state("further_reactions", FurtherReactions { counts: vec![("+1".to_owned(), 300)] });
    state("reactor_page", ReactorPage { users: [(user("bob"), 0b101)].into() });
}

#[test]
fn hidden_read_positions() {
    state("hidden_read", HiddenRead { shown: 300, viewers: vec![user("bob")] });
    let command = ConversationCommand::MarkReadFor { seq: 300, viewers: vec![user("bob")] };
    let command = Command::Conversation { app: app(), conversation: group(), actor: user("alice"), command };
    golden(Kind::Entry, "entry_hidden_reads", &EntryBatch { time_ms: TIME_MS, commands: vec![command] });
}

#[test]
fn scheduled_messages_and_reminders() {
    use chat::later::{LaterCommand, LaterStage};
    use chat::state::record::{LaterCount, LaterDue, StoredLater};

    let id = client_msg_id();
    let error = Some(ErrorCode::Muted);
    let stage = LaterStage::Notifying { since_ms: TIME_MS, error };
    let content = sealed("Happy birthday");
    let item = StoredLater { version: 300, at_ms: TIME_MS, due_ms: TIME_MS + 1, stage, from_backend: true, content };
    state("stored_later", item);
    state("later_count", LaterCount { items: 300 });
    state("later_due", LaterDue { due_ms: TIME_MS, app: app(), user: user("alice"), id });
    let stages = [LaterStage::Waiting, LaterStage::Sending { since_ms: TIME_MS }, stage, LaterStage::Ended { error }];
    let advances = stages.map(|stage| LaterCommand::Advance { id, version: 300, stage, due_ms: TIME_MS });
    let others = [
        LaterCommand::Set { id, at_ms: TIME_MS, content: sealed("Happy birthday"), from_backend: true, replace: false },
        LaterCommand::Withdraw { id, from_backend: true },
        LaterCommand::Remove { id, version: 300 },
    ];
    let of_alice = |command| Command::User { app: app(), user: user("alice"), command: UserCommand::Later { command } };
    let commands = others.into_iter().chain(advances).map(of_alice).collect();
    golden(Kind::Entry, "entry_later", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn deferred_work() {
    use chat::deferred::DeferredCommand;
    use chat::state::record::{RestorePause, RetiredApiKey};

    state("restore_pause", RestorePause { restored_ms: TIME_MS, resumed_ms: Some(TIME_MS + 1) });
    state("retired_api_key", RetiredApiKey { since_ms: TIME_MS });
    let commands =
        [DeferredCommand::Resume, DeferredCommand::RetireApiKey { app: app(), id: KeyId::new("old").unwrap() }];
    let commands = commands.map(|command| Command::Cluster(ClusterCommand::Deferred { command })).to_vec();
    golden(Kind::Entry, "entry_deferred", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn broadcasts() {
    use chat::broadcast::{BroadcastCommand, BroadcastCounts, BroadcastPosition, BroadcastState, message_id};
    use chat::state::record::{Broadcast, BroadcastContent, BroadcastQuota, OpenBroadcast};

    let id = client_msg_id().0;
    let digest = [9; 16];
    let counts = BroadcastCounts { checked: 300, sent: 200, refused: 1 };
    let position = Some(BroadcastPosition { shard: ShardId(3), after: Some(user("bob")) });
    let broadcast = |state| Broadcast {
        digest,
        state,
        started_ms: TIME_MS,
        ended_ms: Some(TIME_MS + 1),
        accounts: 70_000,
        counts,
        pages: 2,
        position: position.clone(),
    };
    let states = [BroadcastState::Running, BroadcastState::Stopping, BroadcastState::Stopped, BroadcastState::Finished];
    state("broadcasts", states.map(broadcast));
    state("broadcast_content", BroadcastContent { content: sealed("News"), per_second: 300 });
    state("broadcast_quota", BroadcastQuota { open: 1, since_ms: TIME_MS, started: 2 });
    state("open_broadcast", OpenBroadcast { app: app(), id });
    state("broadcast_message_id", message_id(id));
    state("broadcast_scope", Scope::BroadcastsWrite);
    let commands = [
        BroadcastCommand::Start { digest, content: sealed("News"), per_second: 300, accounts: 70_000 },
        BroadcastCommand::Advance { page: 2, counts, next: position },
        BroadcastCommand::Stop,
    ];
    let commands = commands.map(|command| Command::Broadcast { app: app(), id, command }).to_vec();
    golden(Kind::Entry, "entry_broadcasts", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn complete_spellings() {
    state("app_spellings", chat::state::record::AppSpellings { generation: 2, is_complete: true });
    let command = AppCommand::CompleteSpellings { generation: 2 };
    let commands = vec![Command::Cluster(ClusterCommand::App { app: app(), command })];
    golden(Kind::Entry, "entry_complete_spellings", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn case_sensitive_ids() {
    state("app_ids", AppIds { are_case_sensitive: true });
    let command = AppCommand::Change { changes: vec![AppChange::CaseSensitiveIds(true)] };
    let commands = vec![Command::Cluster(ClusterCommand::App { app: app(), command })];
    golden(Kind::Entry, "entry_case_sensitive_ids", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn teams() {
    use chat::state::record::{AppLogo, AppTeam, IncomingHook, KindOfAccount};
    use chat::team::{AccountDetails, TeamChange, TeamCommand};
    use chat::team::{Invitation, InvitationMaker};
    use chat::user::AccountKind;

    let id = || chat::ids::KeyId::new("k1").unwrap();
    let group = GroupId(Uuid::from_u128(7));
    let mut team = AppTeam::default();
    team.title = "Bells".to_owned();
    team.meeting_url = "https://meet.example/{room}".to_owned();
    team.direct_calls = true;
    team.sign_up_domains = vec!["bell.example".to_owned()];
    team.welcome_groups = vec![group];
    state("app_team", team);
    let mut logo = AppLogo::default();
    logo.url = "data:".to_owned();
    state("app_logo", logo);
    let mut invitation = Invitation::default();
    invitation.by = InvitationMaker::ApiKey(id());
    invitation.is_limited = true;
    invitation.groups = vec![group];
    invitation.address = Some([7; 32]);
    invitation.expires_ms = TIME_MS;
    invitation.uses = 300;
    invitation.taken = vec![[9; 16]];
    state("invitation", invitation.clone());
    state("incoming_hook", IncomingHook::new(group, user("hook")));
    state("account_kind_limited", KindOfAccount { kind: AccountKind::Limited });

    let changes = [
        TeamChange::Title("a".to_owned()),
        TeamChange::Logo("b".to_owned()),
        TeamChange::MeetingUrl("c".to_owned()),
        TeamChange::DirectCalls(true),
        TeamChange::SignUpDomains(vec!["d".to_owned()]),
        TeamChange::WelcomeGroups(vec![group]),
    ];
    let name = "e".to_owned();
    let last4 = "f".to_owned();
    let of_team = [
        TeamCommand::AddInvitation { id: id(), invitation: Box::new(invitation) },
        TeamCommand::RevokeInvitation { id: id() },
        TeamCommand::TakeInvitation { id: id(), newcomer: [9; 16] },
        TeamCommand::AddIncomingHook { id: id(), name, hash: [7; 32], last4, group, author: user("hook") },
    ];
    let others = [
        AppCommand::Change { changes: changes.map(AppChange::Team).to_vec() },
        AppCommand::Webhook { id: id(), command: chat::webhook::WebhookCommand::Move { url: "g".to_owned() } },
    ];
    let of_app = of_team.into_iter().map(|command| AppCommand::Team { command }).chain(others);
    let mut commands: Vec<_> =
        of_app.map(|command| Command::Cluster(ClusterCommand::App { app: app(), command })).collect();
    let details = Box::new(AccountDetails::new(AccountKind::Webhook, Some(sealed("h")), None));
    let command = UserCommand::CreateAccountWith { password: None, details };
    commands.push(Command::User { app: app(), user: user("alice"), command });
    golden(Kind::Entry, "entry_teams", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn reset_links_and_required_factors() {
    use chat::factor::{FactorAction, FactorCommand};
    use chat::state::record::{AppLogins, ResetLink, ResetLinks};

    state("app_logins", AppLogins { password_reset: true, require_factor: false });
    let links = [None, Some([7; 32])].map(|hash| ResetLink { asked_ms: TIME_MS, hash }).to_vec();
    state("reset_links", ResetLinks { links });
    let pass = FactorCommand { id: Uuid::from_u128(1), device: None, action: FactorAction::UsePass { proofs: 3 } };
    let logins = [
        LoginCommand::AddResetLink { hash: [7; 32] },
        LoginCommand::UseResetLink { hash: [7; 32], password: SealedText::new("hash") },
        LoginCommand::Factor { command: Box::new(pass) },
    ];
    let of_alice = |command| Command::User { app: app(), user: user("alice"), command: UserCommand::Login { command } };
    let mut commands = logins.map(of_alice).to_vec();
    let command = AppCommand::Change { changes: vec![AppChange::PasswordReset(true), AppChange::RequireFactor(true)] };
    commands.push(Command::Cluster(ClusterCommand::App { app: app(), command }));
    golden(Kind::Entry, "entry_reset_links", &EntryBatch { time_ms: TIME_MS, commands });
}

/// Nodes with different builds exchange outcomes. New codes are not part of these files.
#[test]
fn outcomes() {
    let mut outcomes = vec![Outcome::Applied { seq: 300, duplicate: true }];
    outcomes.extend(ErrorCode::ALL[..25].iter().map(|code| Outcome::Rejected(*code)));
    golden(Kind::Peer, "outcomes", &outcomes);
    golden(Kind::Peer, "outcome_not_switched_on", &Outcome::Rejected(ErrorCode::NotSwitchedOn));
}

/// All keys and values after a short history, as hexadecimal text. Replicas with different builds apply the same
/// entries, so a difference here is a difference between nodes.
#[test]
fn a_history_leaves_the_same_state_in_every_build() {
    let at = |actor: &str, conversation: ConversationId, command| Command::Conversation {
        app: app(),
        conversation,
        actor: user(actor),
        command,
    };
    let second = vec![
        at("bob", group(), ConversationCommand::MarkRead { seq: 1 }),
        at("carol", group(), ConversationCommand::Leave),
        at("alice", group(), ConversationCommand::SetRole { user: user("bob"), role: Role::Owner }),
        Command::OutboxDelivered { through: 2 },
    ];
    let mut shard = MemoryState::default();
    let first = commands().into_iter().map(|(_, command)| command).collect();
    for (index, commands) in (1..).zip([first, second]) {
        shard.apply(index, &EntryBatch { time_ms: TIME_MS + index, commands });
    }
    let Ok(pairs) = shard.scan(&[], None, usize::MAX);
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let lines: String = pairs.iter().map(|(key, value)| format!("{} {}\n", hex(key), hex(value))).collect();
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("golden/state.txt");
    if !path.exists() && std::env::var("GOLDEN").is_ok_and(|mode| mode == "write") {
        fs::write(&path, &lines).unwrap();
    }
    assert_eq!(fs::read_to_string(&path).unwrap(), lines);
}

#[test]
fn staff_and_mutes() {
    let name = KeyId::new("ann").unwrap();
    let roles = [StaffRole::Security, StaffRole::Auditor].into();
    let by = "root".to_owned();
    let account = NewStaff { roles, app: None, hash: [7; 32], expires_ms: TIME_MS, by };
    let of_app = NewStaff { roles: [StaffRole::AppAdmin].into(), app: Some(app()), ..account.clone() };
    let commands = vec![
        StaffCommand::Add { name: name.clone(), account: account.clone() },
        StaffCommand::Add { name: name.clone(), account: of_app },
        StaffCommand::Revoke { name: name.clone() },
        StaffCommand::Seen { name, at_ms: TIME_MS },
    ];
    state("staff_commands", commands);
    let NewStaff { hash, app, expires_ms, by, .. } = account;
    let roles = StaffRole::ALL.into();
    let created_ms = TIME_MS;
    state("staff_account", StaffAccount { roles, app, hash, created_ms, expires_ms, seen_ms: TIME_MS, by });
    let rule = "A01".to_owned();
    let owner = "ann".to_owned();
    let words = Bytes::from_static(b"sealed");
    let mute =
        MuteCommand::Mute { id: [3; 16], rule: rule.clone(), owner: owner.clone(), for_ms: 9, words: words.clone() };
    state("mute_commands", vec![mute, MuteCommand::Unmute { id: [3; 16] }]);
    let tried = MuteCommand::Try { rule: rule.clone(), trial: true, owner: owner.clone(), words: words.clone() };
    state("trial_commands", vec![tried, MuteCommand::EndTrial { rule: rule.clone() }]);
    state("rule_trial", RuleTrial { trial: true, owner: owner.clone(), since_ms: TIME_MS, words: words.clone() });
    state("rule_mute", RuleMute { rule, owner, since_ms: TIME_MS, until_ms: TIME_MS + 1, words });
}

#[test]
fn disclosures() {
    let by = "ann".to_owned();
    let words = Bytes::from_static(b"sealed");
    let sha256 = [9; 32];
    let copies = vec![DisclosedCopy { by: by.clone(), at_ms: TIME_MS, sha256, bytes: 70_000 }];
    let agreed = Some(("ben".to_owned(), TIME_MS));
    let ended = Some((by.clone(), TIME_MS));
    let asked_by = by.clone();
    let asked_ms = TIME_MS;
    let for_ms = 300;
    state("disclosure", Disclosure { asked_by, asked_ms, for_ms, words: words.clone(), agreed, ended, copies });
    state("disclosure_head", DisclosureHead { last: 300 });
    let commands = vec![
        DisclosureCommand::Ask { by: by.clone(), words, for_ms },
        DisclosureCommand::Agree { number: 300, by: by.clone() },
        DisclosureCommand::End { number: 300, by: by.clone() },
        DisclosureCommand::Given { number: 300, by, sha256, bytes: 70_000 },
    ];
    state("disclosure_commands", commands);
}

#[test]
fn the_ledger_and_its_commands() {
    let subjects = vec![Subject { app: 7, user: Some(u64::MAX) }, Subject { app: 7, user: None }];
    state("ledger_head", LedgerHead { length: 300, generation: 2, newest: 3, maker: 1 });
    state("ledger_entry", DestroyedSubject { subject: subjects[0], at_ms: TIME_MS });
    state("ledger_place", LedgerPlace { number: 300 });
    state("node_vault", NodeVault { purged: 300, generation: 2 });
    let commands = [
        KeysCommand::Destroy { subjects },
        KeysCommand::Renew { node: 3 },
        KeysCommand::Report { node: 3, purged: 300, generation: 2 },
    ];
    let commands = commands.map(|command| Command::Cluster(ClusterCommand::Keys { command })).to_vec();
    golden(Kind::Entry, "entry_keys", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn records_and_commands_of_notices() {
    let text = || Bytes::from_static(b"sealed");
    state("notice", Notice { by: Uuid::from_u128(7), begun_ms: TIME_MS, left_ms: Some(TIME_MS) });
    state("notice_count", NoticeCount { notices: 300, drafts: 7 });
    state("draft_part", DraftPart { parts: 2, made_ms: TIME_MS, text: text() });
    state("mail_address", MailAddress { address: sealed("sealed") });
    let commands = [
        NoticeCommand::Begin { key: [7; 16], by: Uuid::from_u128(7) },
        NoticeCommand::End { key: [7; 16], by: Uuid::from_u128(7), left: true },
        NoticeCommand::Draft { name: "gdpr33.en".into(), part: 1, parts: 2, made_ms: TIME_MS, text: text() },
    ];
    let about = |command| Command::Cluster(ClusterCommand::Notice { incident: 300, command: Box::new(command) });
    let mut commands = commands.map(about).to_vec();
    let command = UserCommand::SetMailAddress { address: Some(sealed("sealed")) };
    commands.push(Command::User { app: app(), user: user("alice"), command });
    golden(Kind::Entry, "entry_notices", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn records_and_commands_of_erasures() {
    let gone = ErasedCounts { records: 300, conversations: 7, messages: 70_000 };
    state("erasure", Erasure { asked_ms: TIME_MS, begun_ms: Some(TIME_MS), gone: Some(gone) });
    state("erasure_due", ErasureDue { app: app(), user: user("alice") });
    let id = Uuid::from_u128(7);
    state("own_erasure", chat::state::record::OwnErasure::new(id));
    let command = UserCommand::Right { command: RightCommand::VerifyOwnErasure { id } };
    let commands = vec![Command::User { app: app(), user: user("alice"), command }];
    golden(Kind::Entry, "entry_own_erasure", &EntryBatch { time_ms: TIME_MS, commands });
    let command = UserCommand::Erase { step: ErasureStep::KeepIfOwn };
    let commands = vec![Command::User { app: app(), user: user("alice"), command }];
    golden(Kind::Entry, "entry_keep_if_own", &EntryBatch { time_ms: TIME_MS, commands });
    let subject = Subject { app: 300, user: Some(7) };
    let asked_ms = TIME_MS;
    let begun_ms = TIME_MS + 1;
    let copies_end_ms = TIME_MS + 2;
    let generations = vec![1, 2];
    let group_messages = GroupMessages::Unattributed;
    let erased = Erased { subject, app: app(), asked_ms, begun_ms, gone, generations, copies_end_ms, group_messages };
    let purged = vec![(1, TIME_MS)];
    let pending = vec![2];
    let left = vec![(300, TIME_MS)];
    let certificate = Certificate { number: 300, at_ms: TIME_MS, erased: erased.clone(), purged, pending, left };
    state("certificate", certificate);
    state("certificate_open", CertificateOpen { subject });
    let steps = [
        ErasureStep::Keep,
        ErasureStep::Begin,
        ErasureStep::Part { conversations: 7, messages: 300 },
        ErasureStep::Remove,
        ErasureStep::End,
        ErasureStep::Again,
    ];
    let of_user = |command| Command::User { app: app(), user: user("alice"), command };
    let mut commands: Vec<_> = steps.map(|step| of_user(UserCommand::Erase { step })).to_vec();
    let ask = RightCommand::Ask { id: Uuid::from_u128(7), right: Right::Deletion, verified: true };
    commands.push(of_user(UserCommand::Right { command: ask }));
    let conversation = group();
    let actor = user("alice");
    let command = ConversationCommand::ForgetMember;
    commands.push(Command::Conversation { app: app(), conversation, actor, command });
    commands.push(Command::Cluster(ClusterCommand::Erased { erased: Box::new(erased) }));
    golden(Kind::Entry, "entry_erasure", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn calls() {
    use chat::call::{CallAnswer, CallCommand, CallEnd, CallEnding, CallMode, CallProgress, Seat};
    use chat::state::record::{CallDue, OpenCall, StoredCall};
    let mode = CallMode::new(true, false);
    let seat = Seat(Uuid::from_u128(7));
    let answer = Some(CallAnswer { seat, at_ms: TIME_MS + 1 });
    let end = Some(CallEnding { reason: CallEnd::Lost, at_ms: TIME_MS + 2 });
    let progress = CallProgress { mode, started_ms: TIME_MS, answer, end };
    let caller_seat = client_msg_id().into();
    state("call", StoredCall { caller: user("bob"), caller_seat, progress, caller_seen_ms: 3, callee_seen_ms: 4 });
    state("call_open", OpenCall { conversation: private(), seq: 300 });
    state("call_due", CallDue { at_ms: TIME_MS, app: app(), conversation: private(), seq: 300 });
    let ends =
        [CallEnd::Completed, CallEnd::Lost, CallEnd::Missed, CallEnd::Cancelled, CallEnd::Declined, CallEnd::Busy];
    state("call_ends", ends);
    let event = Event::CallChanged { target: 300, caller: user("bob"), by: Some(user("alice")), call: progress.into() };
    state("event_call_changed", InlineEvent { time_ms: TIME_MS, event });
    let body = SealedBody { kind: BodyKind::Call(mode), ..body() };
    let commands = [
        ConversationCommand::Send { client_msg_id: client_msg_id(), digest: [9; 16], body, relations: None },
        ConversationCommand::Call { command: CallCommand::Answer { seq: 300, seat } },
        ConversationCommand::Call { command: CallCommand::Decline { seq: 300, busy: true } },
        ConversationCommand::Call { command: CallCommand::End { seq: 300, lost: true } },
        ConversationCommand::Call { command: CallCommand::Renew { seq: 300, seat } },
        ConversationCommand::Call { command: CallCommand::Due { seq: 300 } },
    ];
    let of_bob = |command| Command::Conversation { app: app(), conversation: private(), actor: user("bob"), command };
    golden(Kind::Entry, "entry_calls", &EntryBatch { time_ms: TIME_MS, commands: commands.map(of_bob).to_vec() });
}

#[test]
fn live_rooms() {
    use chat::state::record::{LiveRoom, LiveWriter};
    state("live_room", LiveRoom { rate: 20, from_seq: 300 });
    state("live_writer", LiveWriter { seq: 300 });
    let commands = [Some(20), None].map(|rate| ConversationCommand::SetLive { rate });
    let of_bob = |command| Command::Conversation { app: app(), conversation: group(), actor: user("bob"), command };
    golden(Kind::Entry, "entry_live_rooms", &EntryBatch { time_ms: TIME_MS, commands: commands.map(of_bob).to_vec() });
}

#[test]
fn polls() {
    let rules = PollRules { options: 3, multiple: true, secret: false, vote_once: true, ends_in_ms: 60_000 };
    let tally = PollTally { counts: vec![300, 0, 7], voters: 301, version: 400 };
    let ends_ms = Some(TIME_MS);
    state("poll", StoredPoll { author: user("bob"), rules, ends_ms, expires_ms: None, tally, closed_seq: Some(300) });
    state("poll_ballot", Ballot { choices: vec![0, 2], time_ms: TIME_MS });
    state("poll_due", PollDue { at_ms: TIME_MS, app: app(), conversation: group(), seq: 300 });
    let event = Event::PollClosed { target: 300, by: Some(user("bob")), counts: vec![300, 0, 7], voters: 301 };
    state("event_poll_closed", InlineEvent { time_ms: TIME_MS, event });
    let body = SealedBody { kind: BodyKind::Poll(rules), ..body() };
    let commands = [
        ConversationCommand::Send { client_msg_id: client_msg_id(), digest: [9; 16], body, relations: None },
        ConversationCommand::Poll { command: PollCommand::Vote { seq: 300, choices: vec![0, 2] } },
        ConversationCommand::Poll { command: PollCommand::Close { seq: 300 } },
        ConversationCommand::Poll { command: PollCommand::Due { seq: 300, at_ms: TIME_MS } },
    ];
    let of_bob = |command| Command::Conversation { app: app(), conversation: group(), actor: user("bob"), command };
    golden(Kind::Entry, "entry_polls", &EntryBatch { time_ms: TIME_MS, commands: commands.map(of_bob).to_vec() });
}

#[test]
fn directories() {
    use chat::directory::{DirectoryCommand, DirectoryGroup, DirectoryPerson, NameHash, OwnedProfile, PersonStatus};
    use chat::state::record::{GroupOfName, LinkedAccount, LinkedGroup, LinkedStaff, PersonOfName, ScimKey};

    let group = GroupId(Uuid::from_u128(7));
    let directory = key_id("acme");
    let person = DirectoryPerson {
        version: 300,
        status: PersonStatus::Disabled,
        is_provisioned: true,
        subject: Some(NameHash::of_subject(&app(), "1")),
        login: NameHash::of_login(&app(), "Bob"),
        external_id: Some(NameHash::of_external_id(&app(), "1")),
        details: sealed("details"),
        groups: [group].into(),
        are_groups_changing: false,
        created_ms: TIME_MS,
        modified_ms: TIME_MS + 1,
    };
    let entry = DirectoryGroup {
        name: "Sales".to_owned(),
        name_hash: NameHash::of_group(&app(), "Sales"),
        external_id: Some("2".to_owned()),
        is_provisioned: true,
        created_ms: TIME_MS,
        modified_ms: TIME_MS + 1,
    };
    let account = LinkedAccount {
        directory: directory.clone(),
        owns_name: true,
        owns_picture: false,
        owns_mail_address: true,
        is_disabled: true,
        is_deactivated_here: false,
    };
    state("directory_names", (PersonOfName { user: user("bob") }, GroupOfName { group }));
    state("directory_links", (account, LinkedGroup { directory: directory.clone() }));
    state("linked_staff", LinkedStaff { app: app(), user: user("bob") });
    state("scim_key", ScimKey { app: app(), directory: directory.clone(), takes_over: true, covers_staff: false });
    let profile = OwnedProfile { name: Some(sealed("Bob")), picture: None, mail_address: Some(sealed("address")) };
    let key = NewApiKey { name: "scim".into(), scopes: vec![], hash: [9; 32], expires_ms: None, last4: "abcd".into() };
    let joining = vec![user("bob")];
    let commands = [
        DirectoryCommand::StorePerson { user: user("bob"), person },
        DirectoryCommand::ForgetPerson { user: user("bob") },
        DirectoryCommand::StoreGroup { group, entry },
        DirectoryCommand::ForgetGroup { group },
        DirectoryCommand::LinkAccount { user: user("bob"), takes_over: true },
        DirectoryCommand::DescribeAccount { user: user("bob"), profile },
        DirectoryCommand::SetEnabled { user: user("bob"), is_enabled: false },
        DirectoryCommand::UpdateGroup { group, name: "Sales".into(), joining, leaving: vec![], members_max: 300 },
        DirectoryCommand::DissolveGroup { group },
        DirectoryCommand::AddKey { id: key_id("2026"), key, takes_over: false, covers_staff: true },
        DirectoryCommand::LinkStaff { staff: key_id("ann"), user: user("bob") },
    ];
    let of_acme = |command| Command::Directory { app: app(), directory: directory.clone(), command: Box::new(command) };
    golden(Kind::Entry, "entry_directory", &EntryBatch { time_ms: TIME_MS, commands: commands.map(of_acme).to_vec() });
}

#[test]
fn identities() {
    use chat::directory::index::{DirectoryDomains, IndexChange, IndexedAccount, IndexedLogin};
    use chat::directory::{DirectoryCommand, NameHash};
    use chat::provider::{ProviderCommand, ProviderOwner, ProviderRules, ProviderSettings};

    let address = Some(NameHash::of_address(&app(), "Bob@acme.example"));
    let session = Some(NameHash::of_session(&app(), &key_id("acme"), "1"));
    let login = IndexedLogin { session, since_ms: TIME_MS, issued_s: 300 };
    let name = NameHash::of_group_id(&app(), "1");
    state("indexed_account", IndexedAccount { address, logins: vec![login], doubts: vec![(name, sealed("doubt"))] });
    let doubt = IndexChange::Doubt(name, sealed("doubt"));
    let changes = [
        IndexChange::Address(address),
        IndexChange::Login(login),
        doubt,
        IndexChange::Forget,
        IndexChange::Settled(name),
    ];
    let mut commands = changes.map(|change| DirectoryCommand::Index { user: user("bob"), change }).to_vec();
    commands.push(DirectoryCommand::SetDomains { domains: DirectoryDomains { domains: vec!["acme.example".into()] } });
    commands.push(DirectoryCommand::UnlinkAccount { user: user("bob") });
    let of_acme = |command| Command::Directory { app: app(), directory: key_id("acme"), command: Box::new(command) };
    let mut commands: Vec<Command> = commands.into_iter().map(of_acme).collect();
    let settings = Box::new(ProviderSettings {
        name: "Acme".into(),
        issuer: "issuer".into(),
        client_id: "chat".into(),
        client_secret: None,
        address: "address".into(),
        scopes: vec![],
        claims: Default::default(),
        roles: vec![],
        takes_over: false,
    });
    let rules = Box::new(ProviderRules {
        issuer: "issuer".into(),
        subject_claim: "oid".into(),
        required: vec![("hd".into(), "acme.example".into())],
        groups: vec!["chat-*".into()],
        trust_addresses: true,
        no_auth_time: false,
        no_logout_page: true,
    });
    let command =
        ProviderCommand::SetWithRules { owner: ProviderOwner::App(app()), id: key_id("acme"), settings, rules };
    commands.push(Command::Cluster(ClusterCommand::Provider { command: Box::new(command) }));
    golden(Kind::Entry, "entry_identities", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn folders_and_findable_groups() {
    let id = Uuid::from_u128(7);
    let folder = Folder { name: sealed("Work"), order: 300 };
    let arrangement = Arrangement { shelf: Shelf::Archive, returns_after: Some(300), folders: vec![id] };
    let item = |value| StoredItem { version: 300, stamp: 2, value: Some(value) };
    state("item_folder", item(ItemValue::Folder(folder.clone())));
    state("item_arrangement", item(ItemValue::Arrangement(arrangement)));
    state("item_keys_of_list", [ItemKey::Folder(id), ItemKey::Arrangement(private())]);
    state("findable_group", FindableGroup { name: "Team".to_owned(), needs_invite: true });
    state("findable_head", FindableHead { version: 300, groups: 7 });
    let change = ArrangementChange { shelf: Some(Shelf::Hidden), returns_after: Some(300), folders: Some(vec![id]) };
    let commands = [
        ArrangeCommand::Conversation { conversation: private(), change },
        ArrangeCommand::SetFolder { id, folder },
        ArrangeCommand::RemoveFolder { id },
    ];
    let of_bob = |command| Command::User { app: app(), user: user("bob"), command: UserCommand::Arrange { command } };
    let mut commands = commands.map(of_bob).to_vec();
    let command = ConversationCommand::ChangeGroup { change: GroupChange::Findable(true) };
    commands.push(Command::Conversation { app: app(), conversation: group(), actor: user("bob"), command });
    golden(Kind::Entry, "entry_arrangement", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn an_imported_member_who_joins_later() {
    golden(Kind::Entry, "imported_late_member", &chat::import::ImportContent::JoinsLater);
}

#[test]
fn pictures() {
    use chat::import::{ImportCommand, ImportContent};
    use chat::state::record::{GroupPicture, PreservedContent, UserPicture};
    let picture = || sealed("picture");
    state("user_picture", UserPicture { picture: picture() });
    state("group_picture", GroupPicture { by: user("bob"), picture: picture() });
    state("preserved_picture", PreservedContent::Picture(picture()));
    golden(Kind::Entry, "imported_picture", &ImportContent::Picture { picture: picture() });
    let account = ImportCommand::AccountWithPicture {
        user: user("bob"),
        profile: profile(),
        mail_address: None,
        is_active: true,
        picture: picture(),
    };
    let command = ConversationCommand::SetPicture { picture: picture() };
    let commands = vec![
        Command::User { app: app(), user: user("bob"), command: UserCommand::SetPicture { picture: picture() } },
        Command::Conversation { app: app(), conversation: group(), actor: user("bob"), command },
        Command::Import { app: app(), command: account },
    ];
    golden(Kind::Entry, "entry_pictures", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn filters_and_reviews() {
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    let hook = FilterRule::Hook {
        url: "https://example.org/check".to_owned(),
        secret: Bytes::from_static(b"sealed"),
        timeout_ms: 1_000,
    };
    let rules = [
        ("words", FilterRule::Words { words: texts(&["spam", "buy*"]) }, FilterAction::Mask),
        ("links", FilterRule::Links { allowed: texts(&["example.org"]) }, FilterAction::Hold),
        ("hook", hook, FilterAction::Allow),
    ];
    let mut commands = Vec::new();
    for (name, rule, action) in rules {
        state(&format!("filter_{name}"), AppFilter { rule: rule.clone(), action });
        let command = FilterCommand::Set { rule: Box::new(rule), action };
        let command = AppCommand::Filter { id: key_id(name), command };
        commands.push(Command::Cluster(ClusterCommand::App { app: app(), command }));
    }
    for command in [
        AppCommand::Filter { id: key_id("words"), command: FilterCommand::Remove },
        AppCommand::Change { changes: vec![AppChange::Inbox(true)] },
    ] {
        commands.push(Command::Cluster(ClusterCommand::App { app: app(), command }));
    }
    state("app_inbox", AppInbox { is_open: true });
    let digest = [9; 16];
    let filter = "links".to_owned();
    let relations = Some(Box::new(Relations { reply_to: Some(300), ..Relations::default() }));
    state(
        "held_message",
        HeldMessage { time_ms: TIME_MS, digest, body: body(), relations: relations.clone(), filter: filter.clone() },
    );
    state("message_report", MessageReport { time_ms: TIME_MS, text: sealed("why") });
    for command in [
        ConversationCommand::Hold { client_msg_id: client_msg_id(), digest, body: body(), relations, filter },
        ConversationCommand::Report { seq: 300, text: sealed("why") },
        ConversationCommand::EndHold { client_msg_id: client_msg_id() },
        ConversationCommand::EndReport { seq: 300 },
    ] {
        commands.push(Command::Conversation { app: app(), conversation: private(), actor: user("alice"), command });
    }
    golden(Kind::Entry, "entry_filters", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn legal_holds() {
    use chat::hold::HoldCommand;
    use chat::state::record::{HoldEnded, Preserved, PreservedContent};

    let id = client_msg_id();
    let device = DeviceId::new("desk").unwrap();
    let contents = [
        PreservedContent::Event { seq: 300, log_index: 70_000, position: 2 },
        PreservedContent::Reviewed { id, body: body() },
        PreservedContent::Report { seq: 300, text: sealed("why") },
        PreservedContent::JoinRequest(sealed("please")),
        PreservedContent::Nickname(sealed("Al")),
        PreservedContent::Item { key: ItemKey::Profile, value: Box::new(ItemValue::Profile(Profile::default())) },
        PreservedContent::Later { id, content: sealed("soon") },
        PreservedContent::Device { id: device.clone(), platform: sealed("web"), name: sealed("Desk") },
        PreservedContent::Place { device: device.clone(), place: sealed("Pisa") },
        PreservedContent::Push { device, target: sealed("token") },
        PreservedContent::MailAddress(sealed("a@example.org")),
        PreservedContent::PasskeyNames(vec![sealed("Key")]),
        PreservedContent::Directory(sealed("details")),
        PreservedContent::Request { id: id.0, text: sealed("wrong") },
    ];
    let content = contents[0].clone();
    state("preserved", Preserved { author: user("alice"), conversation: Some(group()), content, removed_ms: TIME_MS });
    state("preserved_contents", contents.to_vec());
    state("preserved_files", PreservedContent::ReplacedFiles { seq: 300, log_index: 70_000, position: 2 });
    state("hold_ended", HoldEnded { at_ms: TIME_MS });
    let what = chat::containment::Contained::UserKept { app: app(), user: user("alice") };
    let commands = [
        HoldCommand::Place { what: what.clone(), since_ms: TIME_MS },
        HoldCommand::End { what, since_ms: TIME_MS },
        HoldCommand::Discard { keys: vec![Bytes::from_static(b"key")] },
    ];
    let commands = commands.map(Command::LegalHold).to_vec();
    golden(Kind::Entry, "entry_legal_holds", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn imports() {
    use chat::import::{ImportCommand, ImportContent, ImportItem, item_id};
    use chat::state::record::{ImportedAuthor, ImportedHistory, ImportedId, ImportedPerson, ImportedRun};

    let message = client_msg_id();
    let subject = Subject { app: 7, user: Some(9) };
    let runs = vec![ImportedRun { first: 2, last: 300, kept_from: 40 }];
    let history = ImportedHistory {
        runs,
        last_seq: 300,
        last_ms: TIME_MS,
        latest_ms: TIME_MS + 1,
        has_others: true,
        is_created: false,
        is_open: true,
    };
    state("imported_history", history);
    state("imported_id", ImportedId { seq: 300, is_sent: false, editor: Some(70_000) });
    state("imported_author", ImportedAuthor { messages: 300 });
    state("imported_person", ImportedPerson { subject, user: Bytes::from_static(b"sealed") });
    state("import_item_id", item_id(message.0, &[b"reaction", b"+1", b"bob"]));
    let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from_static(b"sealed") };
    let contents = [
        ImportContent::Group { name: "Team".to_owned(), settings: Box::new(GroupSettings::new(GroupKind::Work)) },
        ImportContent::Message { body: body.clone(), relations: None, thread: Some(message), reply_to: None },
        ImportContent::Sent { seq: 300 },
        ImportContent::Edit { message, edited_ms: TIME_MS, body },
        ImportContent::Reaction { message, reaction: "+1".to_owned() },
        ImportContent::Pin { message },
        ImportContent::Vote { message, choices: vec![0, 2] },
        ImportContent::PollResult { message, counts: vec![1, 0, 1], voters: 1, is_closed: true },
        ImportContent::Member { role: Role::Admin, nickname: Some(sealed("Al")), muted_until_ms: 0 },
        ImportContent::Ban { until_ms: u64::MAX },
        ImportContent::Open { is_findable: true, is_dissolved: false, permissions: Default::default() },
    ];
    let items =
        contents.map(|content| ImportItem { id: message, user: user("alice"), time_ms: TIME_MS, content }).to_vec();
    let conversation = ConversationId::private(user("alice"), user("bob"));
    let mail_address = Some(sealed("a@example.org"));
    let commands = [
        ImportCommand::Account { user: user("alice"), profile: Profile::default(), mail_address, is_active: true },
        ImportCommand::Person { source_id: message.0, subject, user: Bytes::from_static(b"sealed") },
        ImportCommand::History { conversation: conversation.clone(), head: 1, head_ms: TIME_MS, items },
        ImportCommand::Expire { conversation, first: 2, kept_from: 40, originals: Vec::new() },
    ];
    let commands = commands.map(|command| Command::Import { app: app(), command }).to_vec();
    golden(Kind::Entry, "entry_imports", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn the_index_by_author() {
    use chat::state::record::{AuthorEntry, AuthorIndexing};

    state("author_entry", AuthorEntry {});
    state("author_indexing", AuthorIndexing { log_index: 300, spaces_done: 1, after: Some("key".into()) });
}

#[test]
fn grants() {
    use chat::state::record::{HookMaker, MemberGrants, WaitingNewcomer};
    use chat::team::{InvitationMaker, TeamCommand};

    let id = chat::ids::KeyId::new("k1").unwrap();
    let groups = vec![GroupId(Uuid::from_u128(7))];
    let by = InvitationMaker::Staff(id.clone());
    let mut maker = HookMaker::default();
    maker.by = by.clone();
    state("hook_maker", maker);
    let mut waiting = WaitingNewcomer::default();
    waiting.groups.clone_from(&groups);
    state("waiting_newcomer", waiting);
    let came_by = serde_json::json!({"by": "ann", "made_ms": TIME_MS, "invite": [1, 2, 3, 4, 5, 6, 7, 8]});
    let mut grants = MemberGrants::default();
    grants.came_by = serde_json::from_value(came_by).unwrap();
    grants.invites = vec![([9; 8], TIME_MS)];
    state("member_grants", grants);
    let of_team = [TeamCommand::SetHookMaker { id, by }, TeamCommand::SetWaiting { newcomer: [9; 16], groups }];
    let of_app = |command| Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::Team { command } });
    golden(Kind::Entry, "entry_grants", &EntryBatch { time_ms: TIME_MS, commands: of_team.map(of_app).to_vec() });
}

#[test]
fn items_in_use() {
    let mut in_use = chat::state::record::ItemsInUse::default();
    in_use.version = 300;
    state("items_in_use", in_use);
}

#[test]
fn the_index_of_addresses() {
    use chat::state::record::{AddressHash, AddressHolder, AppAddressIndex};

    let mut hash = AddressHash::default();
    hash.hash = Some([7; 8]);
    state("address_hash", hash);
    state("address_holder", serde_json::from_value::<AddressHolder>(serde_json::json!({"user": "ann"})).unwrap());
    let mut index = AppAddressIndex::default();
    index.is_complete = true;
    state("app_address_index", index);
    let command = UserCommand::IndexAddress { address: chat::sealed::SealedText::new("sealed"), hash: [7; 8] };
    let commands = vec![
        Command::User { app: app(), user: UserId::new("ann").unwrap(), command },
        Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::CompleteAddressIndex }),
    ];
    golden(Kind::Entry, "entry_address_index", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn claimed_accounts() {
    let mut claimed = chat::state::record::ClaimedAccount::default();
    claimed.claimed_ms = TIME_MS;
    state("claimed_account", claimed);
    let command = UserCommand::ClaimAccount { password: SealedText::new("hash") };
    let commands = vec![Command::User { app: app(), user: user("ann"), command }];
    golden(Kind::Entry, "entry_claim_account", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn teams_and_marketplaces() {
    use chat::app::AppChange;
    use chat::event::ReportedMessage;
    use chat::team::TeamChange;

    state("app_people", chat::state::record::AppPeople::default());
    let ann = UserId::new("ann").unwrap();
    let message = ReportedMessage::new(ann.clone(), ClientMsgId(Uuid::from_u128(5)), body());
    state("reported_message", message.clone());
    let settings = vec![GroupChange::Findable(true)];
    let of_group = [
        ConversationCommand::CreateGroupWith { name: "Bike".into(), members: vec![], kind: GroupKind::Work, settings },
        ConversationCommand::ReportWith {
            seq: 300,
            text: chat::sealed::SealedText::new("why"),
            message: message.into(),
        },
    ];
    let conversation = ConversationId::from(GroupId(Uuid::from_u128(7)));
    let in_group =
        |command| Command::Conversation { app: app(), conversation: conversation.clone(), actor: ann.clone(), command };
    let mut commands = of_group.map(in_group).to_vec();
    let changes = [TeamChange::ShowEmails(true), TeamChange::MembersAddGuests(false)].map(AppChange::Team).to_vec();
    commands.push(Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::Change { changes } }));
    golden(Kind::Entry, "entry_group_setup", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn audiences() {
    let relations = Some(Box::new(Relations { only_to: vec![user("bob")], ..Relations::default() }));
    let message = Event::Message { author: user("alice"), client_msg_id: client_msg_id(), body: None, relations };
    let audience = message.audience().unwrap();
    state("event_audience", audience.clone());
    let restricted =
        chat::event::Committed::Restricted { app: app(), conversation: group(), audience: audience.clone() };
    golden(Kind::Peer, "committed_restricted", &restricted);
    let commands = vec![Command::RecordAudience { app: app(), conversation: group(), seq: 300, audience }];
    golden(Kind::Entry, "entry_record_audience", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn address_times() {
    let mut since = chat::state::record::AddressSince::default();
    since.since_ms = TIME_MS;
    since.replaced = Some(([7; 8], TIME_MS - 1));
    state("address_since", since);
}

#[test]
fn notice_holders() {
    state("notice_holder", chat::state::record::NoticeHolder { node: Some(300), since_ms: TIME_MS });
    let commands = vec![Command::Cluster(ClusterCommand::PassNotice { key: [7; 16], from: 2, to: Some(300) })];
    golden(Kind::Entry, "entry_pass_notice", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn loss_epochs() {
    let mut loss = chat::state::record::LossEpoch::default();
    loss.epoch = 300;
    state("loss_epoch", loss);
    let commands = vec![Command::Cluster(ClusterCommand::BeginEpoch { epoch: 300 })];
    golden(Kind::Entry, "entry_begin_epoch", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn standing_access() {
    use chat::access::{AccessCommand, AccessId, AccessKind};
    use chat::state::record::{AccessOwner, KeyNetworks};
    let entry: AccessId = "main/webhook/orders".parse().unwrap();
    let by = chat::ids::KeyId::new("eve").unwrap();
    let networks = vec!["10.0.0.0/8".parse().unwrap(), "2001:db8::/32".parse().unwrap()];
    let owner = serde_json::json!({ "entry": entry, "creator": "eve", "owner": "ann", "since_ms": TIME_MS });
    state("access_owner", serde_json::from_value::<AccessOwner>(owner).unwrap());
    let mut limited = KeyNetworks::default();
    limited.networks.clone_from(&networks);
    state("key_networks", limited);
    let mut commands = vec![
        AccessCommand::SetUp { entry: entry.clone(), by: by.clone() },
        AccessCommand::TakeOver { entry, by: by.clone() },
        AccessCommand::LimitKey { key: by, networks },
    ];
    commands.extend(AccessKind::ALL.map(|kind| AccessCommand::Forget { entry: AccessId::new(None, kind, "one") }));
    let command = |command| Command::Cluster(ClusterCommand::Access { command: Box::new(command) });
    let commands = commands.into_iter().map(command).collect();
    golden(Kind::Entry, "entry_access", &EntryBatch { time_ms: TIME_MS, commands });
}

#[test]
fn app_rules_and_attribute_index() {
    use chat::state::record::{AppRules, AttributeIndexing, GroupByAttribute};
    use serde_json::{from_value, json};
    let ConversationId::Group(id) = group() else { unreachable!() };
    let rules: AppRules = from_value(json!({
        "contacts_by_app": true, "keep_messages": false, "team_layout": true, "read_before_joining": false
    }))
    .unwrap();
    state("app_rules", rules);
    state("group_by_attribute", from_value::<GroupByAttribute>(json!({ "since_ms": TIME_MS })).unwrap());
    let mut progress = AttributeIndexing::default();
    progress.after = Some(id);
    state("attribute_indexing", progress);
    let mut change = chat::user::ProfileChange::default();
    change.name = Some(chat::sealed::SealedText::new("sealed"));
    change.fields.insert("team".to_owned(), None);
    let changes = vec![
        AppChange::ContactsByApp(true),
        AppChange::KeepMessages(true),
        AppChange::TeamLayout(true),
        AppChange::ReadBeforeJoining(true),
    ];
    let alice = UserId::new("alice").unwrap();
    let command = ConversationCommand::SetContact { on: true };
    let commands = vec![
        Command::Cluster(ClusterCommand::App { app: app(), command: AppCommand::Change { changes } }),
        Command::SetRules { app: app(), rules },
        Command::IndexAttributes { app: app(), after: Some(id), groups: vec![id], is_last: true },
        Command::Conversation { app: app(), conversation: group(), actor: alice.clone(), command },
        Command::User { app: app(), user: alice, command: UserCommand::ChangeProfile { change: Box::new(change) } },
        Command::Conversation {
            app: app(),
            conversation: group(),
            actor: chat::app::system_user(),
            command: ConversationCommand::Restore,
        },
    ];
    golden(Kind::Entry, "entry_app_rules", &EntryBatch { time_ms: TIME_MS, commands });
    let created =
        chat::state::record::StoredAccountEvent { time_ms: TIME_MS, event: chat::feed::AccountEvent::Created };
    state("account_created", created);
}
