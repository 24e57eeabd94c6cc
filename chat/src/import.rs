//! History from another service, in the log. One command has many items, and each item takes effect once, for good:
//! ADR 125.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::{self, Kind};
use crate::event::{Relations, Role, SealedBody};
use crate::group::GroupSettings;
use crate::ids::{ClientMsgId, ConversationId, UserId};
use crate::ledger::Subject;
use crate::limits;
use crate::original::Original;
use crate::permission::PermissionSet;
use crate::sealed::SealedText;
use crate::user::Profile;

/// The order of variants and fields is the format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportCommand {
    /// The user's home shard: creates the account with all its data. An account that exists stays as it is.
    Account { user: UserId, profile: Profile<SealedText>, mail_address: Option<SealedText>, is_active: bool },
    /// The shard of `source_id`: remembers the account that a person of the source got. `user` is its id, sealed with
    /// the key of `subject`. The first such command counts.
    Person { source_id: Uuid, subject: Subject, user: Bytes },
    /// The conversation's shard: at most [`limits::IMPORT_ITEMS`] items. The outcome's seq is an [`ImportTally`].
    /// `head_ms` is the time of the event `head`, which only the log has.
    History { conversation: ConversationId, head: u64, head_ms: u64, items: Vec<ImportItem> },
    /// The conversation's shard: retention removes these messages of the run that begins at `first`, and is done with
    /// its events below `kept_from`.
    Expire { conversation: ConversationId, first: u64, kept_from: u64, originals: Vec<Original> },
    /// Feature level 7: like `Account`.
    AccountWithPicture {
        user: UserId,
        profile: Profile<SealedText>,
        mail_address: Option<SealedText>,
        is_active: bool,
        picture: SealedText,
    },
}

/// One thing that an import adds to a conversation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportItem {
    /// The same in every run. For a message or an edit it is also the `client_msg_id`.
    pub id: ClientMsgId,
    pub user: UserId,
    /// The time of a message, an edit's event, a vote or a group's creation. Other items have none of their own.
    pub time_ms: u64,
    pub content: ImportContent,
}

/// Messages are named by their ids, because their seqs are not known before the command is applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportContent {
    /// Creates the group without members, so that its history comes before all new messages.
    Group {
        name: String,
        settings: Box<GroupSettings>,
    },
    /// `relations` has neither a thread nor a reply.
    Message {
        body: SealedBody,
        relations: Option<Box<Relations>>,
        thread: Option<ClientMsgId>,
        reply_to: Option<ClientMsgId>,
    },
    /// The message was sent here, as the event `seq`. The import does not change it.
    Sent {
        seq: u64,
    },
    Edit {
        message: ClientMsgId,
        edited_ms: u64,
        body: SealedBody,
    },
    Reaction {
        message: ClientMsgId,
        reaction: String,
    },
    Pin {
        message: ClientMsgId,
    },
    /// A ballot. It is already counted in the [`Self::PollResult`] that follows.
    Vote {
        message: ClientMsgId,
        choices: Vec<u8>,
    },
    PollResult {
        message: ClientMsgId,
        counts: Vec<u64>,
        voters: u64,
        is_closed: bool,
    },
    Member {
        role: Role,
        nickname: Option<SealedText>,
        muted_until_ms: u64,
    },
    Ban {
        until_ms: u64,
    },
    /// The last item of a new group: the settings that need its members. Its user owns a group without an owner, if that
    /// is a member. The system leaves this choice to the shard.
    Open {
        is_findable: bool,
        is_dissolved: bool,
        permissions: BTreeMap<String, PermissionSet>,
    },
    /// Feature level 7: the picture of a new group.
    Picture {
        picture: SealedText,
    },
    /// Feature level 9: when an import makes the user a member, that counts from the next event on.
    JoinsLater,
}

/// The id of an item that has none in the source. `parts` say what it is, and `of` is its message or group.
pub fn item_id(of: Uuid, parts: &[&[u8]]) -> ClientMsgId {
    let mut hasher = blake3::Hasher::new();
    hasher.update(of.as_bytes());
    for part in parts {
        hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
    }
    let bytes = *hasher.finalize().as_bytes().first_chunk().expect("BLAKE3 has 32 bytes");
    ClientMsgId(uuid::Builder::from_custom_bytes(bytes).into_uuid())
}

/// The record with this id has the first event of a member who joins later.
pub fn start_id(user: &UserId) -> ClientMsgId {
    item_id(Uuid::nil(), &[b"start", user.as_str().as_bytes()])
}

impl ImportCommand {
    pub(crate) fn has_late_member(&self) -> bool {
        let Self::History { items, .. } = self else { return false };
        items.iter().any(|item| item.content == ImportContent::JoinsLater)
    }

    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::History { items, .. } => items.iter().map(ImportItem::size_bound).sum(),
            other => encoded_len(other),
        }
    }
}

impl ImportItem {
    /// An upper bound of the encoded bytes.
    pub fn size_bound(&self) -> usize {
        const FIXED: usize = 112;
        let content = match &self.content {
            ImportContent::Message { body, relations: None, .. } | ImportContent::Edit { body, .. } => body.bytes.len(),
            other => encoded_len(other),
        };
        FIXED + self.user.as_str().len() + content
    }
}

fn encoded_len(value: &impl Serialize) -> usize {
    codec::encode_with(Kind::Entry, value, <[u8]>::len).unwrap_or(limits::PEER_FRAME_BYTES)
}

/// The numbers of items that a command has added and refused.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ImportTally {
    pub groups: u8,
    pub members: u8,
    pub messages: u8,
    pub edits: u8,
    pub reactions: u8,
    pub pins: u8,
    pub refused: u8,
}

impl ImportTally {
    pub(crate) fn to_seq(self) -> u64 {
        let Self { groups, members, messages, edits, reactions, pins, refused } = self;
        u64::from_le_bytes([groups, members, messages, edits, reactions, pins, refused, 0])
    }

    pub fn from_seq(seq: u64) -> Self {
        let [groups, members, messages, edits, reactions, pins, refused, _] = seq.to_le_bytes();
        Self { groups, members, messages, edits, reactions, pins, refused }
    }
}

/// In the index, the position of an imported event has its command in these low bits, and its item above them.
const COMMAND_BITS: u32 = 16;

pub(crate) fn item_position(command: u32, item: u32) -> u32 {
    command | ((item + 1) << COMMAND_BITS)
}

/// The command and the item of an imported event. `None` for the position of any other event.
pub fn split_position(position: u32) -> Option<(usize, usize)> {
    let item = (position >> COMMAND_BITS).checked_sub(1)?;
    Some(((position % (1 << COMMAND_BITS)) as usize, item as usize))
}

pub fn is_imported(position: u32) -> bool {
    split_position(position).is_some()
}
