//! The commands that make shards agree with each other.

use std::collections::{BTreeMap, BTreeSet};

use chat::command::{Command, ConversationCommand, ListChange};
use chat::ids::{AppId, ShardId, UserId};
use chat::limits::RESTORED_LIST_ENTRIES;
use chat::state::{View, pair_repairs, relist};
use storage::StorageError;

pub struct ShardRepairs {
    pub commands: Vec<(ShardId, Command)>,
    /// The number of corrected entries of conversation lists.
    pub list_entries: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RepairTarget {
    /// The commands are applied before any user logs in.
    Restore { one_moment: bool },
    /// Users act between the commands, and a command may fail. Each one stands for itself, and none lifts a block.
    RunningCluster,
}

impl ShardRepairs {
    /// `views` are the metadata shard and all other shards, in order.
    pub fn find(
        views: &[impl View<Error = StorageError>],
        is_erased: impl Fn(&AppId, &UserId) -> bool,
        target: RepairTarget,
    ) -> Result<Self, StorageError> {
        let mut commands = match target {
            // Between shards of one moment, the outboxes still have what was on its way.
            RepairTarget::Restore { one_moment: true } => Vec::new(),
            RepairTarget::Restore { one_moment: false } => pair_repairs::find_repairs(views, &is_erased)?,
            RepairTarget::RunningCluster => without_unblocking(pair_repairs::find_repairs(views, &is_erased)?),
        };
        let entries_per_command = if target == RepairTarget::RunningCluster { 1 } else { RESTORED_LIST_ENTRIES };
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

/// A pair's repair may switch a block off and on again. This keeps each user's last word, if it is a block.
fn without_unblocking(mut commands: Vec<(ShardId, Command)>) -> Vec<(ShardId, Command)> {
    let mut decided = BTreeSet::new();
    commands.reverse();
    commands.retain(|(_, command)| match command {
        Command::Conversation { app, conversation, actor, command: ConversationCommand::Block { on } } => {
            decided.insert((app.clone(), conversation.clone(), actor.clone())) && *on
        }
        _ => true,
    });
    commands
}

#[cfg(test)]
mod tests {
    use chat::ids::ConversationId;

    use super::*;

    #[test]
    fn repairs_of_a_running_cluster_keep_only_final_blocks() {
        let user = |name| UserId::new(name).unwrap();
        let block = |name, on| {
            let conversation = ConversationId::private(user("ann"), user("bob"));
            let command = ConversationCommand::Block { on };
            (
                ShardId(1),
                Command::Conversation { app: AppId::new("main").unwrap(), conversation, actor: user(name), command },
            )
        };
        let toggles = vec![block("ann", false), block("ann", true), block("bob", true), block("bob", false)];
        assert_eq!(without_unblocking(toggles), [block("ann", true)]);
    }
}
