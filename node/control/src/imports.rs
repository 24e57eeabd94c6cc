//! The requests and responses of an import, as `campanile import run` sends and reads them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;

use chat::group::{JoinMode, Visibility};
use chat::ids::{ClientMsgId, UserId};
use chat::import::ImportTally;
use node_interchange::{CheckedGroup, CheckedMembership, CheckedMessage, CheckedReaction, CheckedUser};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// People who get accounts.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ImportPeople {
    pub users: Vec<CheckedUser>,
    /// The people in doubt are those of the accounts.
    #[serde(default)]
    pub accept_existing: bool,
    /// People, by their ids in the folder, who are not those of any account.
    #[serde(default)]
    pub keep_apart: Vec<UserId>,
    /// The domains in which an equal mail address shows the same person.
    #[serde(default)]
    pub domains: Vec<String>,
    /// These two are from the folder's manifest.
    #[serde(default)]
    pub source: String,
    #[serde(default)]
    pub origin: Option<String>,
}

/// What would become of a person.
#[derive(Debug, Serialize, Deserialize)]
pub struct PersonForecast {
    pub fate: PersonFate,
    /// The reason for a conflict, as the rest of a sentence that begins with the account.
    pub doubt: String,
    /// The account has not been this person's so far.
    pub joins: bool,
    /// The person is deactivated at the source, and the account is active.
    pub stays_active: bool,
}

/// Who can read a group at the source.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceReaders {
    pub join: JoinMode,
    pub history: Visibility,
    pub members: BTreeSet<UserId>,
    pub banned: BTreeSet<UserId>,
    /// The members from whom it hides earlier messages.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub late_members: BTreeSet<UserId>,
    /// The administrator accepts the difference, which is recorded.
    pub is_accepted: bool,
}

/// How the group here differs. A group that does not exist has the default.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ReadersDifference {
    pub is_easier_to_join: bool,
    /// Only here do new members read earlier messages.
    pub shows_more_history: bool,
    /// The first 100 active members who cannot read it at the source.
    pub strangers: Vec<UserId>,
    /// It has members whom the source does not list, even if they could join there.
    pub has_other_members: bool,
    /// The source's late members who are members here already. They read whatever an import appends.
    pub late_members: BTreeSet<UserId>,
    /// An earlier import is complete, and this one would add members.
    pub gets_members: bool,
    /// The time of the last imported event.
    pub imported_until_ms: u64,
}

/// What became of a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PersonFate {
    Created,
    /// The person has this account. Its id differs if the source has renamed the person, if the mail address led to it,
    /// or in capitals.
    Exists(UserId),
    /// It is in doubt whether this account is the person's.
    Conflict(UserId),
    /// The person was erased here, or is being erased.
    Erased,
    /// The id or the profile is not valid.
    Refused,
}

/// Consecutive lines of one conversation.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HistoryPart {
    pub lines: Vec<PartLine>,
    /// The addresses of uploaded files, by their ids in the lines.
    #[serde(default)]
    pub files: BTreeMap<Uuid, String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartLine {
    /// Comes before the group's other lines.
    Group(Box<CheckedGroup>),
    Message(Box<CheckedMessage>),
    Reaction(CheckedReaction),
    /// The user will become a member who reads no message from before `reads_from_ms`. This line follows such messages.
    JoinsLater {
        user: UserId,
        reads_from_ms: u64,
    },
    Membership(CheckedMembership),
    /// Comes after all other lines of the group.
    Open(Box<CheckedGroup>),
}

/// The messages of a part whose files are needed.
#[derive(Debug, Serialize, Deserialize)]
pub struct WantedFiles {
    pub messages: Vec<ClientMsgId>,
}

/// The state of an upload.
#[derive(Debug, Serialize, Deserialize)]
pub struct FileArrival {
    pub address: String,
    /// The number of bytes that have arrived.
    pub offset: u64,
}

/// What was added.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddedCounts {
    pub users: u64,
    pub groups: u64,
    pub members: u64,
    pub messages: u64,
    pub edits: u64,
    pub reactions: u64,
    pub pins: u64,
    pub files: u64,
}

/// What became of lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportCounts {
    pub added: AddedCounts,
    pub existing_users: u64,
    /// Messages that were imported before, or sent here.
    pub known_messages: u64,
    /// Erased people, and lines by or with them.
    pub erased: u64,
    /// Messages whose own time or whose retention is over.
    pub expired: u64,
    /// Things that exceed a limit of the service, such as the number of pins.
    pub refused: u64,
    /// Files that the app does not allow. Their messages have their names.
    pub files_left_out: u64,
}

impl AddAssign for ImportCounts {
    fn add_assign(&mut self, other: Self) {
        let AddedCounts { users, groups, members, messages, edits, reactions, pins, files } = other.added;
        self.added.users += users;
        self.added.groups += groups;
        self.added.members += members;
        self.added.messages += messages;
        self.added.edits += edits;
        self.added.reactions += reactions;
        self.added.pins += pins;
        self.added.files += files;
        self.existing_users += other.existing_users;
        self.known_messages += other.known_messages;
        self.erased += other.erased;
        self.expired += other.expired;
        self.refused += other.refused;
        self.files_left_out += other.files_left_out;
    }
}

impl From<ImportTally> for ImportCounts {
    fn from(tally: ImportTally) -> Self {
        let added = AddedCounts {
            groups: tally.groups.into(),
            members: tally.members.into(),
            messages: tally.messages.into(),
            edits: tally.edits.into(),
            reactions: tally.reactions.into(),
            pins: tally.pins.into(),
            ..AddedCounts::default()
        };
        Self { added, refused: tally.refused.into(), ..Self::default() }
    }
}
