//! Finds imported messages in log entries.

use super::{Command, EntryBatch};
use crate::ids::{AppId, ConversationId};
use crate::import::{ImportCommand, ImportItem, split_position};

impl EntryBatch {
    /// The imported item at a position from the index, with its conversation.
    pub fn imported(&self, position: u32) -> Option<(&AppId, &ConversationId, &ImportItem)> {
        let (command, item) = split_position(position)?;
        match self.commands.get(command)? {
            Command::Import { app, command: ImportCommand::History { conversation, items, .. } } => {
                Some((app, conversation, items.get(item)?))
            }
            _ => None,
        }
    }
}
