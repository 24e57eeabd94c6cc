//! What an app chooses for a team: its name and logo, ways in for newcomers, and addresses at which tools post.
//! Everything here needs at least feature level 8.

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, KeyId, UserId};
use crate::sealed::SealedText;
use crate::user::{AccountKind, Profile};
use crate::{limits, text};

/// Stands for the room's name in the address of a meeting.
pub const ROOM: &str = "{room}";
pub const MEETING_URL_BYTES: usize = 512;
pub const SIGN_UP_DOMAINS: usize = 20;
/// Groups that an invitation names, and groups for all newcomers.
pub const NEWCOMER_GROUPS: usize = 20;
/// Invitations of an app that have not ended.
pub const INVITATIONS: usize = 500;
pub const INVITATION_USES: u32 = 1_000;
pub const INCOMING_HOOKS: usize = 100;

/// A change of one setting. An empty value removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TeamChange {
    /// The name on the chat page, which everybody can read without a login.
    Title(String),
    /// A `data:` URL, as for the picture of a user. It is as public as the title.
    Logo(String),
    /// An `https` address that contains [`ROOM`].
    MeetingUrl(String),
    /// Calls between accounts that are not limited need no relay, so that the two learn each other's addresses.
    DirectCalls(bool),
    /// Everybody with a mailbox in these domains may make an account.
    SignUpDomains(Vec<String>),
    /// People join these groups at their first login.
    WelcomeGroups(Vec<GroupId>),
    /// Feature level 9: users who are no guests see the mail addresses of the people whom they find.
    ShowEmails(bool),
    /// Feature level 9: if true, users who may add members to a group may also add guests. If false, only admins may.
    MembersAddGuests(bool),
}

impl TeamChange {
    /// Says what a wrong value has to be.
    pub fn problem(&self) -> Option<String> {
        let unless = |is_valid: bool, rule: String| (!is_valid).then_some(rule);
        match self {
            Self::Title(title) => text::check_label(title).err().map(|error| format!("title: {error}")),
            Self::Logo(url) => unless(url.len() <= limits::PICTURE_URL_BYTES, "logo: it is too large".to_owned()),
            Self::MeetingUrl(url) => {
                let is_plain = url.len() <= MEETING_URL_BYTES && !url.contains(|c: char| c.is_control() || c == ' ');
                let is_valid = url.is_empty() || is_plain && url.starts_with("https://") && url.contains(ROOM);
                unless(is_valid, format!("meeting_url: it must be an address such as https://meet.example.org/{ROOM}"))
            }
            Self::DirectCalls(_) | Self::ShowEmails(_) | Self::MembersAddGuests(_) => None,
            Self::SignUpDomains(domains) => unless(
                domains.len() <= SIGN_UP_DOMAINS && domains.iter().all(|domain| domain.len() <= limits::ADDRESS_BYTES),
                format!("sign_up_domains: at most {SIGN_UP_DOMAINS} domains"),
            ),
            Self::WelcomeGroups(groups) => {
                unless(groups.len() <= NEWCOMER_GROUPS, format!("welcome_groups: at most {NEWCOMER_GROUPS} groups"))
            }
        }
    }

    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Title(text) | Self::Logo(text) | Self::MeetingUrl(text) => text.len(),
            Self::DirectCalls(_) | Self::ShowEmails(_) | Self::MembersAddGuests(_) => 0,
            Self::SignUpDomains(domains) => domains.iter().map(|domain| domain.len() + 4).sum(),
            Self::WelcomeGroups(groups) => groups.len() * 20,
        }
    }
}

/// The maker of an invitation or an incoming webhook. These work only while their maker could make them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum InvitationMaker {
    #[default]
    Root,
    Staff(KeyId),
    ApiKey(KeyId),
}

impl std::fmt::Display for InvitationMaker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Root => f.write_str("root"),
            Self::Staff(name) => write!(f, "staff {name}"),
            Self::ApiKey(id) => write!(f, "API key {id}"),
        }
    }
}

/// A link with which people make accounts. Its id is in the key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Invitation {
    /// A note of its maker.
    pub name: String,
    /// SHA-256 of the secret.
    pub hash: [u8; 32],
    pub by: InvitationMaker,
    pub is_limited: bool,
    pub groups: Vec<GroupId>,
    /// The only mail address that may use it, hashed with the secret.
    pub address: Option<[u8; 32]>,
    pub expires_ms: u64,
    pub uses: u32,
    /// See [`newcomer_mark`].
    pub taken: Vec<[u8; 16]>,
}

impl Invitation {
    pub fn uses_left(&self) -> u32 {
        self.uses.saturating_sub(self.taken.len() as u32)
    }
}

/// Commands for the metadata shard. Repeating one changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TeamCommand {
    AddInvitation {
        id: KeyId,
        invitation: Box<Invitation>,
    },
    RevokeInvitation {
        id: KeyId,
    },
    /// Takes one use for an account that is about to be created ([`newcomer_mark`]).
    TakeInvitation {
        id: KeyId,
        newcomer: [u8; 16],
    },
    /// Adds an API key that can only send to `group`, as `author`.
    AddIncomingHook {
        id: KeyId,
        name: String,
        /// Of the secret, as for other keys.
        hash: [u8; 32],
        last4: String,
        group: GroupId,
        author: UserId,
    },
    /// Level 9: the incoming webhook works only while its maker could add it.
    SetHookMaker {
        id: KeyId,
        by: InvitationMaker,
    },
    /// Level 9: the groups that a newcomer ([`newcomer_mark`]) joins at a later login. An empty list ends the wait.
    SetWaiting {
        newcomer: [u8; 16],
        groups: Vec<GroupId>,
    },
}

/// Returns the hash by which an invitation recognises an account that it created.
pub fn newcomer_mark(user: &UserId) -> [u8; 16] {
    *blake3::hash(user.as_str().as_bytes()).as_bytes().first_chunk().expect("BLAKE3 has 32 bytes")
}

/// The details that are stored together with a new account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AccountDetails {
    pub kind: AccountKind,
    pub address: Option<SealedText>,
    pub profile: Option<Profile<SealedText>>,
}

impl AccountDetails {
    pub fn new(kind: AccountKind, address: Option<SealedText>, profile: Option<Profile<SealedText>>) -> Self {
        Self { kind, address, profile }
    }
}
