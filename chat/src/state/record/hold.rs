//! Records of legal holds.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::event::SealedBody;
use crate::ids::{ClientMsgId, ConversationId, DeviceId, UserId};
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;
use crate::user::{ItemKey, ItemValue};

/// Content that was removed or replaced under a hold. It stays on the shard where it was, until no hold covers it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Preserved {
    pub author: UserId,
    /// None for data of the account.
    pub conversation: Option<ConversationId>,
    pub content: PreservedContent,
    pub removed_ms: u64,
}

/// Texts stay sealed as they were. It is stored: new variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PreservedContent {
    /// A message or an edit, whose log record stays.
    Event {
        seq: u64,
        log_index: u64,
        position: u32,
    },
    /// A message that waited for a moderator.
    Reviewed {
        id: ClientMsgId,
        body: SealedBody,
    },
    Report {
        seq: u64,
        text: SealedText,
    },
    JoinRequest(SealedText),
    Nickname(SealedText),
    Item {
        key: ItemKey,
        value: Box<ItemValue<SealedText>>,
    },
    Later {
        id: ClientMsgId,
        content: SealedText,
    },
    Device {
        id: DeviceId,
        platform: SealedText,
        name: SealedText,
    },
    Place {
        device: DeviceId,
        place: SealedText,
    },
    Push {
        device: DeviceId,
        target: SealedText,
    },
    MailAddress(SealedText),
    PasskeyNames(Vec<SealedText>),
    Directory(SealedText),
    Request {
        id: Uuid,
        text: SealedText,
    },
    /// The author's own picture, or the conversation's.
    Picture(SealedText),
    /// A version of the message `seq` that an edit has replaced. Backups learn from it that they need its files. The
    /// version itself stays in the history, or becomes an [`Self::Event`].
    ReplacedFiles {
        seq: u64,
        log_index: u64,
        position: u32,
    },
}

/// The time when the last hold ended (metadata shard). Deletions that waited for it are not late at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldEnded {
    pub at_ms: u64,
}

stored! {
    Preserved in Preserved: HOLD { author: G3, conversation: G3, content: G4, removed_ms: G2 } => PRESERVED;
    HoldEnded in HoldEnded: OPERATION { at_ms: G1 } => BOOKKEEPING;
}
