//! The data map of stored types. Every type of the replicated state declares its personal data next to its definition,
//! field by field, with [`stored!`](crate::stored!). A type without this declaration is no [`Record`], and a missing
//! field or [`Lifecycle`] does not compile.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::codec::{self, Kind};
use crate::lifecycle::{InCopy, Lifecycle, OnErasure, Remainder};

/// A value in the replicated state.
pub trait Record: Clone + Serialize + DeserializeOwned + Mapped + 'static {
    fn to_bytes(&self) -> Bytes {
        codec::encode(Kind::State, self).expect("a record is far smaller than the codec's limit")
    }

    /// Storage authenticates the values, and only this state machine writes them. A value that does not decode is from
    /// another build or shows a broken invariant, so the process must stop.
    fn from_bytes(bytes: &[u8]) -> Self {
        codec::decode(Kind::State, bytes).expect("stored values are records of a layout this build knows")
    }
}

/// The sensitivity of a field's personal data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Grade {
    /// Operational.
    G1,
    /// Ordinary personal.
    G2,
    /// Identifying or profiling.
    G3,
    /// Sensitive.
    G4,
}

/// The privacy impact assessment of stored data (PIPL, article 56).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Impact {
    /// The legal basis and necessity.
    pub basis: &'static str,
    /// The possible harm to users if the data is disclosed.
    pub harm: &'static str,
    /// The safeguards.
    pub guard: &'static str,
}

/// The purpose and retention of stored data, and the person that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Use {
    pub purpose: &'static str,
    pub impact: Impact,
    pub retention: &'static str,
    /// The part of the key, or the field, that identifies the person.
    pub subject: &'static str,
    /// False for data of staff, apps and the cluster.
    #[serde(skip)]
    pub is_about_users: bool,
}

/// A field of a stored type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct StoredField {
    pub name: &'static str,
    pub grade: Grade,
}

/// A stored type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredType {
    pub name: &'static str,
    pub used: Use,
    pub fields: &'static [StoredField],
    pub lifecycle: Lifecycle,
    /// The key spaces that have such records. Empty for a type outside the state.
    pub spaces: &'static [u8],
}

impl StoredType {
    /// The highest grade of the fields.
    pub fn grade(&self) -> Grade {
        self.fields.iter().map(|field| field.grade).max().unwrap_or(Grade::G1)
    }

    /// True if the key is in one of this type's spaces.
    pub fn has_key(&self, key: &[u8]) -> bool {
        space_of(key).is_some_and(|space| self.spaces.contains(&space))
    }

    /// Runs in the compiler, and refuses a lifecycle that passes over a user's personal data.
    pub const fn check(&self) {
        let Lifecycle { erasure, remains, copy, .. } = self.lifecycle;
        assert!(
            self.spaces.len() <= 1 || !matches!(erasure, OnErasure::ByUserKey | OnErasure::ByUserPrefix),
            "this erasure reaches only a type's first key space: give each space a type, or erase by an own rule"
        );
        let mut fields = self.fields;
        while let [field, rest @ ..] = fields {
            if self.used.is_about_users {
                assert!(
                    !matches!(
                        (field.grade, erasure, remains),
                        (Grade::G2 | Grade::G3 | Grade::G4, OnErasure::Stays, Remainder::Nothing)
                    ),
                    "this type has personal data: let the erasure reach it, or say what remains"
                );
                assert!(
                    !matches!((field.grade, copy), (Grade::G4, InCopy::Impersonal)),
                    "this type has sensitive data: put it into the user's copy, or say that it is left out"
                );
            }
            fields = rest;
        }
    }
}

/// The number of a key's space. It follows the app's id, whose length is the first byte.
pub(crate) fn space_of(key: &[u8]) -> Option<u8> {
    key.get(1 + usize::from(*key.first()?)).copied()
}

/// A type that is part of the data map.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is stored, but it is not in the data map",
    note = "declare its personal data next to its definition with `stored! {{ … }}`: chat/src/stored.rs"
)]
pub trait Mapped {
    const MAP: StoredType;
}

/// Makes types records of the state and adds them to the data map:
/// `Type in KeySpace: USE { field: grade, … } => LIFECYCLE;`, with all fields. An enum lists its variants in brackets
/// instead. Used once per file.
#[macro_export]
macro_rules! stored {
    ($($name:ident $(in $($space:ident),+)?: $used:ident $fields:tt $(=> $lifecycle:expr)?;)*) => {
        /// The data map of this file.
        pub(crate) const MAPS: &[$crate::stored::StoredType] = &[$(<$name as $crate::stored::Mapped>::MAP),*];
        $(
            impl $crate::stored::Mapped for $name {
                const MAP: $crate::stored::StoredType = $crate::stored::StoredType {
                    name: stringify!($name),
                    used: $crate::stored::uses::$used,
                    fields: $crate::stored!(@fields $name $fields),
                    lifecycle: $crate::stored!(@lifecycle $name $($lifecycle)?),
                    spaces: &[$($(Space::$space as u8),+)?],
                };
            }
            const _: () = <$name as $crate::stored::Mapped>::MAP.check();
            impl $crate::stored::Record for $name {}
        )*
    };
    (@lifecycle $name:ident) => {
        compile_error!(concat!(
            "say what erasure, hold, copy, export, backup and restore do with `",
            stringify!($name),
            "`: add `=> KIND` from chat/src/lifecycle/kinds.rs"
        ))
    };
    (@lifecycle $name:ident $lifecycle:expr) => {{
        use $crate::lifecycle::kinds::*;
        $lifecycle
    }};
    (@fields $name:ident { $($field:ident: $grade:ident),* $(,)? }) => {{
        // Lists every field, so that a new field without a grade does not compile.
        const _: fn(&$name) = |$name { $($field: _),* }| {};
        $crate::stored!(@grades $($field $grade)*)
    }};
    (@fields $name:ident [ $($variant:ident: $grade:ident),* $(,)? ]) => {{
        const _: fn(&$name) = |value| match value { $($name::$variant { .. } => {})* };
        $crate::stored!(@grades $($variant $grade)*)
    }};
    (@grades $($field:ident $grade:ident)*) => {
        &[$($crate::stored::StoredField { name: stringify!($field), grade: $crate::stored::Grade::$grade }),*]
    };
}

/// Purposes of stored data.
pub mod uses {
    use super::{Impact, Use};

    const fn new_use(purpose: &'static str, retention: &'static str, subject: &'static str) -> Use {
        let impact = Impact { basis: "", harm: "", guard: "" };
        Use { purpose, impact, retention, subject, is_about_users: !subject.is_empty() }
    }

    impl Use {
        const fn with_impact(self, basis: &'static str, harm: &'static str, guard: &'static str) -> Self {
            Self { impact: Impact { basis, harm, guard }, ..self }
        }

        const fn of_staff(self) -> Self {
            Self { is_about_users: false, ..self }
        }
    }

    const ACCOUNT_LIFE: &str = "as long as the account";
    const GROUP_LIFE: &str = "as long as the conversation";

    /// Data without any relation to users.
    pub const OPERATION: Use = new_use("running the service", "as long as it is needed", "");
    pub const ACCOUNT: Use = new_use("letting the user in", ACCOUNT_LIFE, "the user in the key").with_impact(
        "contract: required for logins",
        "others log in as the user",
        "passwords hashed and sealed, guesses slowed down, logins recorded",
    );
    pub const ADDRESS: Use = new_use(
        "sending the user mail about the account and about missed messages, finding the user",
        ACCOUNT_LIFE,
        "the user in the key",
    )
    .with_impact(
        "contract: users learn of a misuse of their account",
        "strangers write to the user",
        "sealed with the user's key, shown to no other user",
    );
    /// A person's attributes from an organization's directory.
    pub const DIRECTORY: Use = new_use("letting in the people of an organization", ACCOUNT_LIFE, "the user in the key")
        .with_impact(
            "contract: the organization decides who has access",
            "reveals where a user works, and that a user has left",
            "texts sealed with the user's key, names in indexes hashed",
        );
    pub const DEVICE: Use = new_use("showing users their devices, ending logins", ACCOUNT_LIFE, "the user in the key")
        .with_impact(
            "contract: a lost device is logged out",
            "reveals a user's habits",
            "names sealed, further data only with consent",
        );
    pub const PRESENCE: Use = new_use("showing presence to users who may see it", ACCOUNT_LIFE, "the user in the key")
        .with_impact("the user's choice", "reveals when a user is awake", "visible only to users whom the user allows");
    /// Profile, settings, contacts, blocked users, folders, and marks on conversations.
    pub const KEPT: Use = new_use("storing the user's own data", ACCOUNT_LIFE, "the user in the key").with_impact(
        "the user provides it",
        "reveals private notes and contacts",
        "sealed with the user's key",
    );
    pub const PICTURE: Use =
        new_use("showing pictures of users and groups", "until it is replaced or removed", "the user in the key")
            .with_impact("the user provides it", "reveals what a user looks like", "sealed with the user's key");
    pub const GROUP_PICTURE: Use = Use { subject: "by", ..PICTURE };
    pub const LIST: Use = new_use("showing users their conversations", ACCOUNT_LIFE, "the user in the key")
        .with_impact(
            "contract: users find their conversations",
            "reveals who talks with whom",
            "sealed on the disk, visible only to the user",
        );
    pub const CONVERSATION: Use = new_use("carrying a conversation", GROUP_LIFE, "created_by").with_impact(
        "contract: messages reach members",
        "reveals who belongs to which group",
        "visible only to members",
    );
    pub const MEMBERSHIP: Use = Use { subject: "the user in the key", ..CONVERSATION };
    pub const UNLISTED: Use = Use { subject: "users", ..CONVERSATION };
    pub const PAIR: Use = new_use("storing contacts and blocks", GROUP_LIFE, "both users in the key").with_impact(
        "contract: users can refuse strangers",
        "reveals who avoids whom",
        "blocks are visible to no other user",
    );
    /// The state of messages. Their text is in the log, sealed.
    pub const MESSAGE: Use = new_use("carrying messages", "as the app's retention says", "the author of the message")
        .with_impact(
            "contract: it is the service",
            "reveals what users write",
            "sealed before it is replicated, read by staff only after a second approval",
        );
    /// A user's choices in a poll.
    pub const VOTE: Use = new_use("counting one vote a person", "as long as the poll", "the user in the key")
        .with_impact(
            "the user provides it",
            "reveals a user's opinion",
            "sealed on the disk; in a secret poll visible only to the user",
        );
    pub const CALL: Use = new_use("showing users their calls", "as the app's retention says", "both users in the key")
        .with_impact(
            "contract: it is the service",
            "reveals who called whom, when and for how long",
            "sealed on the disk; sound and video never reach a node",
        );
    pub const OPEN_CALL: Use = Use { purpose: "connecting calls", retention: "until the call ends", ..CALL };
    pub const GROUP_DIRECTORY: Use = Use {
        purpose: "finding groups by name",
        retention: "as long as the owner allows it",
        impact: Impact {
            basis: "the owner's choice",
            harm: "reveals that a group exists",
            guard: "off by default, shows no members",
        },
        ..CONVERSATION
    };
    /// The owner of a message's file, and references by messages. Only readers of these messages can read the file.
    pub const FILE: Use = new_use("carrying files", "as long as a message has the file", "owner").with_impact(
        "contract: it is the service",
        "reveals who sent a file to whom",
        "sealed with the cluster's key, deleted with the file",
    );
    /// Data for moderation: users who were banned or invited, or asked to join.
    pub const MODERATION: Use = new_use("keeping order in groups", GROUP_LIFE, "the user in the key").with_impact(
        "legitimate interest: groups without abuse",
        "reveals who was removed from a group",
        "visible only to the group's admins",
    );
    pub const REVIEW: Use = new_use("reviewing held and reported messages", "thirty days", "the user in the key")
        .with_impact(
            "legitimate interest: chats without abuse",
            "reveals accusations against a user",
            "sealed with the user's key, visible only to the app",
        );
    pub const LATER: Use = new_use(
        "sending scheduled messages, and reminding users",
        "until it is sent or withdrawn, and thirty days after it was due at most",
        "the user in the key",
    )
    .with_impact(
        "the user provides it",
        "reveals what a user plans to write",
        "sealed with the user's key, visible only to the user",
    );
    pub const BROADCAST: Use = new_use(
        "sending a broadcast to each user once",
        "as long as the app, and the position until the broadcast ends",
        "position",
    )
    .with_impact("contract: the app informs its users", "reveals that one account exists", "shown to no caller");
    pub const IMPORT: Use = new_use(
        "importing nothing twice, and nothing that was removed or erased",
        "as long as the app",
        "a hash of an id in the source",
    )
    .with_impact(
        "legal duty: erased data stays erased",
        "reveals that something of a known export was imported",
        "hashes without content, names sealed with the user's key",
    );
    pub const DELIVERY: Use = new_use("sending changes to other shards", "until it is delivered", "user").with_impact(
        "contract: other shards need the changes",
        "same as for the changed data",
        "deleted within seconds",
    );
    /// Positions of events, without their content.
    pub const FEED: Use =
        new_use("sending events to the app's backend", "four days", "both users of a private conversation")
            .with_impact(
                "contract: the app's backend answers its users",
                "reveals who talks with whom",
                "sealed on the disk, visible only to the app",
            );
    pub const ACCOUNT_FEED: Use =
        new_use("telling the app's backend what happened to an account", "four days", "the user in the key")
            .with_impact(
                "contract: the app's backend protects the same user",
                "reveals when a user lost a device or changed a password",
                "sealed on the disk, visible only to the app",
            );
    pub const CONSENT: Use = new_use("proving consent", "as long as the account", "the user in the key").with_impact(
        "legal duty: consent must be provable",
        "reveals what a user refused",
        "visible only to the user and privacy staff",
    );
    pub const REQUESTS: Use =
        new_use("answering data protection requests", "64 requests of a user", "the user in the key").with_impact(
            "legal duty: requests are answered in time",
            "reveals a dispute with the app",
            "sealed with the user's key",
        );
    pub const ERASURE: Use =
        new_use("erasing users", "until every node has destroyed the user's key", "the user in the key").with_impact(
            "legal duty: users can have their data erased",
            "reveals that a user leaves",
            "deleted last, at the end of the erasure",
        );
    pub const APP: Use = new_use("running an app", "as long as the app", "");
    pub const LEDGER: Use = new_use("keeping destroyed keys destroyed", "for good", "a keyed hash, without a key");
    pub const STAFF: Use = new_use(
        "identifying administrators",
        "until the account is revoked, or forgotten if a provider made it",
        "the name in the key",
    )
    .with_impact(
        "legitimate interest: actions are attributable",
        "attackers learn whom to target",
        "roles, tokens stored as hashes, every action recorded",
    )
    .of_staff();
    pub const DISCLOSURE: Use = new_use("proving who received copies of user data", "for good", "sealed words")
        .with_impact(
            "legal duty: copies are accounted for",
            "reveals an investigation of a user",
            "texts sealed, visible only to privacy staff",
        );
    pub const HOLD: Use = new_use("preserving what is removed under a legal hold", "until the hold ends", "author")
        .with_impact(
            "legal duty: evidence is preserved",
            "reveals what a user took back",
            "sealed with the user's key, read by staff only after a second approval",
        );
    pub const INCIDENT: Use = new_use("responding to security incidents", "20,000 incidents", "sealed words")
        .with_impact(
            "legal duty: incidents are handled",
            "reveals a suspicion",
            "texts sealed, visible only to security staff",
        );
}
