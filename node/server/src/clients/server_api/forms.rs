//! OpenAPI schemas of types from `chat`, which does not depend on OpenAPI. These types are never constructed: requests
//! are parsed into those of `chat`.
#![allow(dead_code, reason = "only their descriptions are used")]

use serde::Serialize;
use utoipa::ToSchema;
use uuid::Uuid;

/// A user's id: visible ASCII without `: / " ' < > & , @ # %`.
#[derive(Serialize, ToSchema)]
#[schema(value_type = String, min_length = 1, max_length = 64, pattern = r"^[!$()*+\-.0-9;=?A-Z\[\\\]^_`a-z{|}~]+$", example = "alice")]
pub(super) struct UserName(String);

/// `p:alice:bob`, or `g:` and a group's UUID. Responses have the two users in byte order. Requests may have them in any order.
#[derive(Serialize, ToSchema)]
#[schema(value_type = String, pattern = "^(p:[^:/]+:[^:/]+|g:[0-9a-fA-F-]{36})$", example = "p:alice:bob")]
pub(super) struct ConversationName(String);

/// The receiver of a message.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum To {
    #[schema(title = "ToUser")]
    User(UserName),
    #[schema(title = "ToGroup")]
    Group(Uuid),
}

/// The content of a message. docs/build/message-kinds.md has all kinds, also `merged`.
#[derive(Serialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Content {
    #[schema(title = "TextContent")]
    Text {
        #[schema(min_length = 1, max_length = 16384)]
        text: String,
    },
    #[schema(title = "ActionContent")]
    Action {
        #[schema(min_length = 1, max_length = 16384)]
        text: String,
    },
    #[schema(title = "CustomContent")]
    Custom { data: serde_json::Value },
    #[schema(title = "LocationContent")]
    Location {
        #[schema(minimum = -90, maximum = 90)]
        latitude: f64,
        #[schema(minimum = -180, maximum = 180)]
        longitude: f64,
        #[schema(max_length = 128)]
        label: String,
    },
    #[schema(title = "ContactContent")]
    Contact {
        user: UserName,
        #[schema(min_length = 1, max_length = 128)]
        name: String,
    },
    #[schema(title = "ButtonsContent")]
    Buttons {
        #[schema(min_length = 1, max_length = 16384)]
        text: String,
        #[schema(max_items = 24)]
        buttons: Vec<ButtonForm>,
    },
    #[schema(title = "PollContent")]
    Poll {
        #[schema(min_length = 1, max_length = 1024)]
        question: String,
        #[schema(min_items = 2, max_items = 20)]
        options: Vec<String>,
        /// A voter can choose several options.
        #[schema(required = false)]
        multiple: bool,
        /// Members and backends see the counts, and not who voted.
        #[schema(required = false)]
        secret: bool,
        /// A vote cannot be changed or taken back.
        #[schema(required = false)]
        vote_once: bool,
        /// The poll ends this long after it was sent.
        #[schema(minimum = 1000)]
        ends_in_ms: Option<u64>,
    },
    #[schema(title = "ImageContent")]
    Image(FileForm),
    #[schema(title = "AudioContent")]
    Audio(FileForm),
    #[schema(title = "VideoContent")]
    Video(FileForm),
    #[schema(title = "FileContent")]
    File(FileForm),
}

/// A button below a message.
#[derive(Serialize, ToSchema)]
pub(super) struct ButtonForm {
    /// The app gets it when the button is pressed.
    #[schema(min_length = 1, max_length = 256)]
    id: String,
    #[schema(min_length = 1, max_length = 128)]
    text: String,
}

/// A file in a message: docs/build/files.md.
#[derive(Serialize, ToSchema)]
pub(super) struct FileForm {
    /// The address that `POST /uploads` gave.
    file: String,
    #[schema(min_length = 1, max_length = 255)]
    name: String,
    #[serde(rename = "type")]
    #[schema(example = "image/jpeg")]
    media_type: String,
    width: Option<u32>,
    height: Option<u32>,
    duration_ms: Option<u64>,
    /// A ThumbHash in base64.
    preview: Option<String>,
    /// The address of a smaller picture.
    thumbnail: Option<String>,
    #[schema(max_length = 16384)]
    text: Option<String>,
}

/// The users whom a message mentions.
#[derive(Serialize, ToSchema)]
pub(super) struct Mentioned {
    #[schema(max_items = 50)]
    users: Vec<UserName>,
    /// All members of the conversation.
    all: bool,
    /// `admin`, or the name of a set of permissions.
    #[schema(max_items = 4, required = false)]
    roles: Vec<String>,
}

/// An instant (`at_ms`), or a local time in a zone (`local` and `zone`). Responses always have `at_ms`.
#[derive(Serialize, ToSchema)]
pub(super) struct When {
    /// Unix milliseconds, at most two years ahead.
    at_ms: Option<u64>,
    /// A date and time without an offset.
    #[schema(example = "2027-03-28T03:00")]
    local: Option<String>,
    /// The IANA name of a time zone.
    #[schema(example = "Europe/Berlin")]
    zone: Option<String>,
}

/// A scheduled message that is not sent.
#[derive(Serialize, ToSchema)]
pub(super) struct ScheduledForm {
    later_id: Uuid,
    when: When,
    /// `waiting`, `sending` or `failed`.
    state: String,
    /// The name of the error because of which the message was not sent.
    error: Option<String>,
    from_backend: bool,
    message: ScheduledMessageForm,
}

#[derive(Serialize, ToSchema)]
pub(super) struct ScheduledMessageForm {
    to: To,
    body: Content,
    reply_to: Option<u64>,
    thread: Option<u64>,
    mentions: Option<Mentioned>,
}

/// A change of a group.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    #[schema(title = "NameChange")]
    Name(String),
    /// An empty text removes it.
    #[schema(title = "AnnouncementChange")]
    Announcement(String),
    /// No value removes it.
    #[schema(title = "AttributeChange")]
    Attribute {
        #[schema(min_length = 1, max_length = 32)]
        key: String,
        #[schema(max_length = 512)]
        value: Option<String>,
    },
    #[schema(title = "JoinChange")]
    Join(Join),
    #[schema(title = "HistoryChange")]
    History(Seen),
    /// Only admins and the owner can send.
    #[schema(title = "MuteAllChange")]
    MuteAll(bool),
    /// Shortest time between two messages of one member.
    #[schema(title = "SlowModeChange")]
    SlowModeMs(u32),
    #[schema(title = "RightsChange")]
    Rights(May),
    /// For this time, only admins and the owner can send.
    #[schema(title = "MuteAllForChange")]
    MuteAllForMs(u32),
    /// Defines a set of permissions, and the members who have it. Without users or permissions, the set is removed.
    #[schema(title = "PermissionsChange")]
    Permissions {
        #[schema(min_length = 1, max_length = 32)]
        set: String,
        may: Vec<Allowed>,
        #[schema(max_items = 50)]
        users: Vec<UserName>,
    },
    /// Users can find the group by its name.
    #[schema(title = "FindableChange")]
    Findable(bool),
}

/// The part of a user's list that a conversation is in.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum ShelfForm {
    Main,
    Archive,
    Hidden,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Allowed {
    Speak,
    Invite,
    ChangeInfo,
    Moderate,
    Pin,
}

/// A set of permissions, and its members.
#[derive(Serialize, ToSchema)]
pub(super) struct Permitted {
    may: Vec<Allowed>,
    users: Vec<UserName>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Join {
    Open,
    Approval,
    Invite,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Seen {
    All,
    SinceJoin,
}

/// The lowest role that is allowed to.
#[derive(Serialize, ToSchema)]
pub(super) struct May {
    send: Rank,
    invite: Rank,
    change_info: Rank,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rank {
    Member,
    Admin,
    Owner,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    Public,
    Work,
    Meeting,
    Community,
    Channel,
}

/// Groups of data that can be collected: docs/operate/consent.md.
#[derive(Serialize, ToSchema)]
pub(super) enum Groups {
    C0,
    C1,
    C2,
    C3,
    C4,
    C5,
    C6,
    C7,
    C8,
}

/// A version of the app's privacy policy.
#[derive(Serialize, ToSchema)]
pub(super) struct PolicyForm {
    #[schema(minimum = 1)]
    version: u32,
    /// The hash of the text at `url`.
    #[schema(min_length = 64, max_length = 64)]
    sha256: String,
    #[schema(max_length = 512, example = "https://example.org/privacy/3")]
    url: String,
    material: bool,
    children: bool,
}

#[derive(Serialize, ToSchema)]
pub(super) struct AgreedForm {
    version: u32,
    sha256: String,
    language: String,
    time_ms: u64,
    groups: Vec<Groups>,
}

/// The state of a user's consent.
#[derive(Serialize, ToSchema)]
pub(super) struct Consents {
    policy: Option<PolicyForm>,
    agreed: Option<AgreedForm>,
    /// The groups of data that are collected now.
    collected: Vec<Groups>,
    /// True if nothing optional is collected until the user agrees to the newest policy.
    parked: Option<bool>,
    child: Option<bool>,
    restricted: Option<bool>,
    /// A receipt that the service has signed.
    receipt: Option<String>,
}

/// The kind of a data protection request.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Asks {
    #[schema(title = "AccessRequest")]
    Access,
    #[schema(title = "CorrectionRequest")]
    Correction(String),
    #[schema(title = "ScopeRequest")]
    Scope(Vec<Groups>),
    #[schema(title = "RestrictionRequest")]
    Restriction(bool),
    #[schema(title = "ReviewRequest")]
    Review(String),
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Standing {
    Received,
    Verified,
    Running,
    Delivered,
    Refused,
    Closed,
}

#[derive(Serialize, ToSchema)]
pub(super) struct StepForm {
    state: Standing,
    time_ms: u64,
    reason: Option<String>,
}

/// A request of a user about the user's data.
#[derive(Serialize, ToSchema)]
pub(super) struct RequestForm {
    request: Uuid,
    right: Asks,
    state: Standing,
    due_ms: u64,
    steps: Vec<StepForm>,
}
