//! The commands that make shards agree with each other.

use std::collections::BTreeMap;

use chat::command::{Command, ConversationCommand, ListChange};
use chat::ids::{AppId, ShardId, UserId};
use chat::state::{View, pair_repairs, relist};
use storage::StorageError;
use storage::vault::VaultContents;

use super::erasures::is_erased;

pub struct ShardRepairs {
    pub commands: Vec<(ShardId, Command)>,
    /// The number of corrected entries of conversation lists.
    pub list_entries: usize,
}

impl ShardRepairs {
    /// `views` are the metadata shard and all other shards, in order.
    pub fn find(
        views: &[impl View<Error = StorageError>],
        vault: &VaultContents,
        one_moment: bool,
        entries_per_command: usize,
    ) -> Result<Self, StorageError> {
        let is_erased = |app: &AppId, user: &UserId| is_erased(vault, app, user);
        // Between shards of one moment, the outboxes still have what was on its way.
        let mut commands = if one_moment { Vec::new() } else { pair_repairs::find_repairs(views, is_erased)? };
        let shards = u16::try_from(views.len() - 1).unwrap_or(u16::MAX);
        let mut homes: BTreeMap<ShardId, Vec<ListChange>> = BTreeMap::new();
        for (home, entry) in relist::find_repairs(views)? {
            if entry.listed && is_erased(&entry.app, &entry.user) {
                // The home shard is newer than the conversation's, so the erasure would not find it again.
                let ListChange { app, user: actor, conversation, .. } = entry;
                let shard = ShardId::of_conversation(&app, &conversation, shards);
                let command = ConversationCommand::ForgetMember;
                commands.push((shard, Command::Conversation { app, conversation, actor, command }));
            } else {
                homes.entry(home).or_default().push(entry);
            }
        }
        for (home, entries) in &homes {
            let chunks = entries.chunks(entries_per_command);
            commands.extend(chunks.map(|entries| (*home, Command::ListsRestored { entries: entries.to_vec() })));
        }
        Ok(Self { commands, list_entries: homes.values().map(Vec::len).sum() })
    }
}
