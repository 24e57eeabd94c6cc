//! The commands with which a restored cluster waits for its operator, and ends the links of the old one.

use chat::command::{ClusterCommand, Command};
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::restore::RestoreLock;
use chat::staff::{RootHashes, StaffCommand};
use chat::state::memory::MemoryState;
use chat::state::{containment, query};
use cluster::RestoredView;
use node_control::reconcile::is_erased;
use storage::StorageError;
use storage::vault::VaultContents;

/// Returns why the cluster of a backup cannot have locks.
pub(super) fn why_no_locks(meta: &MemoryState) -> Option<String> {
    let Ok(blocks) = containment::all(meta);
    (blocks.len() + 2 > limits::CONTAINMENTS as usize).then(|| "its list of blocks is full".to_owned())
}

/// These come before [`ClusterCommand::Restored`]. The backup may itself be of a closed cluster.
pub(super) fn first_commands(is_closed: bool) -> Result<Vec<Command>, getrandom::Error> {
    let random = || {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).map(|()| bytes)
    };
    // The new seed ends all sealed links and tickets. Nobody has this token, and the next command removes it.
    let hashes = RootHashes { token: random()?, metrics: random()? };
    let command = Box::new(StaffCommand::ReplaceRoot { hashes, configured: random()?, seed: random()? });
    let access = if is_closed { RestoreLock::Access.lock() } else { RestoreLock::Access.unlock() };
    let locks = [RestoreLock::Deletion.lock(), access].map(Command::Security);
    Ok([Command::Cluster(ClusterCommand::Staff { command })].into_iter().chain(locks).collect())
}

/// The users who are to be erased, and still have their keys.
pub(super) fn waiting_erasures(
    views: &[RestoredView],
    vault: &VaultContents,
) -> Result<Vec<(AppId, UserId)>, StorageError> {
    let mut waiting = Vec::new();
    for view in views {
        waiting.extend(query::erasures(view, None, usize::MAX)?.into_iter().map(|(_, due, _)| (due.app, due.user)));
    }
    waiting.retain(|(app, user)| !is_erased(vault, app, user));
    waiting.sort();
    Ok(waiting)
}
