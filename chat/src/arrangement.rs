//! Commands that arrange a user's list of conversations. Folders and arrangements are items ([`crate::user`]): ADR 116.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::ConversationId;
use crate::limits;
use crate::sealed::SealedText;

pub use protocol::arrangement::{Arrangement, Folder, Shelf, is_valid_move};

/// The order of variants is the format. The name of a folder is plain until the session's node seals it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArrangeCommand<T = SealedText> {
    Conversation { conversation: ConversationId, change: ArrangementChange },
    SetFolder { id: Uuid, folder: Folder<T> },
    RemoveFolder { id: Uuid },
}

/// Changes of a conversation's arrangement. Fields that are none stay unchanged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrangementChange {
    pub shelf: Option<Shelf>,
    /// It belongs to `shelf`, and is replaced together with it.
    pub returns_after: Option<u64>,
    pub folders: Option<Vec<Uuid>>,
}

impl ArrangeCommand<String> {
    /// Converts the command to the form in the log. `seal` receives the id and the name of a folder.
    pub fn seal<E>(self, seal: impl FnOnce(Uuid, &str) -> Result<SealedText, E>) -> Result<ArrangeCommand, E> {
        Ok(match self {
            Self::Conversation { conversation, change } => ArrangeCommand::Conversation { conversation, change },
            Self::SetFolder { id, folder: Folder { name, order } } => {
                ArrangeCommand::SetFolder { id, folder: Folder { name: seal(id, &name)?, order } }
            }
            Self::RemoveFolder { id } => ArrangeCommand::RemoveFolder { id },
        })
    }
}

impl ArrangeCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Conversation { change, .. } => {
                2 * limits::ID_BYTES + 17 * change.folders.as_ref().map_or(0, Vec::len)
            }
            Self::SetFolder { folder, .. } => folder.name.len(),
            Self::RemoveFolder { .. } => 0,
        }
    }
}
