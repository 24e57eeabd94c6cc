//! The components of keys: the app, the key space, and further parts.

use std::ops::Deref;

use arrayvec::ArrayVec;
use bytes::Bytes;
use uuid::Uuid;

use crate::ids::{AppId, ConversationId, GroupId, UserId};
use crate::limits;

/// The kind of record that a key belongs to. Numbers are stored and never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Space {
    Account = 1,
    Device = 2,
    ListHead = 3,
    ListEntry = 4,
    ListOrder = 5,
    Conversation = 6,
    Member = 7,
    IndexPage = 8,
    Inline = 9,
    Dedupe = 10,
    DedupePage = 11,
    Floor = 16,
    Retention = 17,
    GroupSettings = 18,
    Nickname = 19,
    Ban = 20,
    JoinRequest = 21,
    Invite = 22,
    MutedLeaver = 23,
    ClosedInvites = 253,
    PushAddresses = 250,
    PushOwner = 251,
    LastSeen = 24,
    Privacy = 25,
    CrowdedList = 26,
    Unlisted = 27,
    AccountKind = 28,
    ClusterSettings = 32,
    App = 33,
    OutboxHead = 34,
    OutboxItem = 35,
    Roster = 36,
    Node = 37,
    Placement = 38,
    JoinToken = 39,
    AppRetention = 40,
    Level = 41,
    Build = 42,
    Turn = 44,
    IdWindow = 45,
    Annotation = 48,
    Pins = 49,
    Mentioned = 50,
    AllMentioned = 51,
    Expiring = 52,
    Burning = 53,
    Deleted = 54,
    MessageMentions = 55,
    EventAudience = 88,
    AuthorEntry = 57,
    AuthorIndexing = 58,
    Thread = 230,
    ThreadAnswer = 231,
    ThreadOrder = 232,
    ThreadRun = 233,
    LastThreadRun = 234,
    FollowedThreads = 235,
    ThreadFollower = 236,
    FurtherReactions = 237,
    ReactorPage = 238,
    ImportedHistory = 239,
    ImportedId = 240,
    ImportedAuthor = 241,
    ImportedPerson = 242,
    Pair = 60,
    UserItemsHead = 61,
    UserItem = 62,
    UserChange = 63,
    UserPicture = 66,
    GroupPicture = 67,
    Call = 72,
    OpenCall = 73,
    CallDue = 74,
    LiveRoom = 75,
    LiveWriter = 76,
    ApiKey = 80,
    AppCounts = 81,
    Deactivated = 82,
    Profiles = 83,
    AppFiles = 84,
    AppInbox = 85,
    Containment = 90,
    ContainmentCount = 91,
    Preserved = 92,
    HoldEnded = 93,
    IncidentHead = 100,
    Incident = 101,
    IncidentOpen = 102,
    IncidentLine = 103,
    IncidentRun = 104,
    IncidentLowering = 105,
    Notice = 110,
    NoticeCount = 111,
    Draft = 112,
    MailAddress = 113,
    NoticeHolder = 114,
    Checkpoint = 120,
    RuleMute = 121,
    Staff = 122,
    RuleTrial = 123,
    Policies = 130,
    Consent = 131,
    ConsentLine = 132,
    RightRequest = 133,
    RequestDue = 134,
    LedgerHead = 140,
    LedgerEntry = 141,
    LedgerPlace = 142,
    NodeVault = 143,
    NodeCertificate = 144,
    Erasure = 150,
    ErasureDue = 151,
    Certificate = 152,
    CertificateOpen = 153,
    OwnErasure = 154,
    Disclosure = 160,
    DisclosureHead = 161,
    Factors = 162,
    StaffFactors = 163,
    FactorRoles = 164,
    FeedHead = 170,
    FeedPage = 171,
    Consumer = 172,
    Webhook = 173,
    Push = 174,
    AppPush = 175,
    Filter = 176,
    HeldMessage = 177,
    MessageReport = 178,
    MailedUser = 179,
    WebhookOptions = 180,
    HeldFromBackend = 181,
    ReadsAll = 182,
    AccountEvent = 183,
    OpenReport = 184,
    ReviewOrder = 185,
    ReviewIndexing = 186,
    Later = 210,
    LaterCount = 211,
    LaterDue = 212,
    Broadcast = 213,
    BroadcastContent = 214,
    BroadcastQuota = 215,
    OpenBroadcast = 216,
    RestorePause = 70,
    RetiredApiKey = 71,
    Provider = 217,
    ProviderSession = 218,
    ProvidedStaff = 219,
    RootSecrets = 246,
    RetiredRoot = 247,
    ClosedStaff = 248,
    StaffLogouts = 249,
    DirectoryPerson = 221,
    PersonOfName = 222,
    DirectoryGroup = 223,
    GroupOfName = 224,
    LinkedAccount = 225,
    LinkedGroup = 226,
    ScimKey = 227,
    LinkedStaff = 228,
    DirectoryDomains = 229,
    IndexedAccount = 208,
    AccountOfName = 209,
    ProviderRules = 252,
    FirstPassword = 190,
    KeptLogin = 191,
    LoggedOutDevice = 192,
    DevicePlace = 193,
    AskedLogin = 194,
    Spelling = 195,
    ReadPrivacy = 196,
    AppDirectory = 197,
    AppReceipts = 198,
    AppMailAddresses = 200,
    AppIds = 201,
    AppSpellings = 56,
    AppLogins = 243,
    ResetLinks = 244,
    HiddenRead = 199,
    Poll = 202,
    Ballot = 203,
    PollDue = 204,
    FindableGroup = 205,
    FindableHead = 206,
    LdapDirectory = 207,
    AppTeam = 165,
    AppLogo = 166,
    Invitation = 167,
    IncomingHook = 168,
    MemberGrants = 169,
    HookMaker = 187,
    WaitingNewcomer = 188,
    AddressHash = 68,
    AddressHolder = 69,
    AppAddressIndex = 77,
    ItemsInUse = 78,
    ReportedMessage = 79,
    AppPeople = 86,
    ClaimedAccount = 87,
    AddressSince = 89,
    LossEpoch = 94,
    AccessOwner = 95,
    KeyNetworks = 96,
    AppRules = 97,
    GroupByAttribute = 98,
    AttributeIndexing = 99,
}

/// Passes the bytes of a key to `write`, in pieces. The pieces of `last` form one part.
fn write_key(mut write: impl FnMut(&[u8]), app: &[u8], space: u8, parts: &[&[u8]], last: &[&[u8]]) {
    write(&[part_length(app)]);
    write(app);
    write(&[space]);
    for part in parts {
        write(&[part_length(part)]);
        write(part);
    }
    for piece in last {
        write(piece);
    }
}

pub(crate) fn key(app: &[u8], space: Space, parts: &[&[u8]], last: &[u8]) -> Bytes {
    in_declared_space(app, space as u8, parts, last)
}

/// Takes the number of a space, as the data map has it. Allocates exactly the required bytes at once.
pub(crate) fn in_declared_space(app: &[u8], space: u8, parts: &[&[u8]], last: &[u8]) -> Bytes {
    let length = 2 + app.len() + parts.iter().map(|part| 1 + part.len()).sum::<usize>() + last.len();
    let mut key = Vec::with_capacity(length);
    write_key(|bytes| key.extend_from_slice(bytes), app, space, parts, &[last]);
    key.into()
}

pub(crate) fn of_app(app: &AppId, space: Space, parts: &[&[u8]], last: &[u8]) -> Bytes {
    key(app.as_str().as_bytes(), space, parts, last)
}

pub(crate) fn of_cluster(space: Space, last: &[u8]) -> Bytes {
    key(b"", space, &[], last)
}

/// The longest [`StackKey`]: app, space, a private conversation, the time of a page of ids, and its author.
const STACK_KEY_BYTES: usize = 4 * limits::ID_BYTES + 16;

/// A key of a conversation that is built without an allocation. Every message reads several, and stores few of them.
#[derive(Debug, Clone)]
pub(crate) struct StackKey(ArrayVec<u8, STACK_KEY_BYTES>);

impl StackKey {
    /// The key of the conversation's only record in `space`.
    pub(crate) fn of_conversation(app: &AppId, space: Space, conversation: &ConversationId) -> Self {
        Self::new(app, space, &[], &[ConversationPart::new(conversation).get()])
    }

    /// The key of one of the conversation's records in `space`. The pieces of `last` form one part.
    pub(crate) fn in_conversation(app: &AppId, space: Space, conversation: &ConversationId, last: &[&[u8]]) -> Self {
        Self::new(app, space, &[ConversationPart::new(conversation).get()], last)
    }

    fn new(app: &AppId, space: Space, parts: &[&[u8]], last: &[&[u8]]) -> Self {
        let mut key = ArrayVec::new();
        let write = |bytes: &[u8]| {
            key.try_extend_from_slice(bytes).expect("ids are at most 64 bytes, and a key has four of them");
        };
        write_key(write, app.as_str().as_bytes(), space as u8, parts, last);
        Self(key)
    }
}

impl Deref for StackKey {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl From<StackKey> for Bytes {
    fn from(key: StackKey) -> Self {
        Self::copy_from_slice(&key)
    }
}

fn part_length(part: &[u8]) -> u8 {
    u8::try_from(part.len()).expect("ids are at most 64 bytes and the longest part is a pair of them")
}

/// A conversation's part of a key. It has the same order as the text form.
pub(crate) struct ConversationPart {
    bytes: [u8; 2 + 2 * limits::ID_BYTES],
    length: usize,
}

impl ConversationPart {
    pub(crate) fn new(conversation: &ConversationId) -> Self {
        let mut part = Self { bytes: [0; 2 + 2 * limits::ID_BYTES], length: 0 };
        match conversation {
            ConversationId::Group(group) => part.push(b"g").push(group.0.as_bytes()),
            ConversationId::Private(a, b) => {
                part.push(b"p").push(a.as_str().as_bytes()).push(b":").push(b.as_str().as_bytes())
            }
        };
        part
    }

    fn push(&mut self, bytes: &[u8]) -> &mut Self {
        self.bytes[self.length..][..bytes.len()].copy_from_slice(bytes);
        self.length += bytes.len();
        self
    }

    pub(crate) fn get(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

/// Parses a conversation's part of a key.
pub(crate) fn conversation_of(part: &[u8]) -> Option<ConversationId> {
    match part.split_first()? {
        (b'g', id) => Some(ConversationId::Group(GroupId(Uuid::from_slice(id).ok()?))),
        (b'p', pair) => {
            let (first, second) = std::str::from_utf8(pair).ok()?.split_once(':')?;
            Some(ConversationId::Private(UserId::new(first).ok()?, UserId::new(second).ok()?))
        }
        _ => None,
    }
}
