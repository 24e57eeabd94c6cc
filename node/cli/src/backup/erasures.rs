//! Repeats the erasures and the withdrawals of consent that came after a backup. The copy of the user keys is newer
//! than the backup, and shows them.

use chat::command::{Command, UserCommand};
use chat::erasure::ErasureStep;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits::APPS;
use chat::privacy::{ConsentChange, FieldGroups};
use chat::state::memory::MemoryState;
use chat::state::{apps, query};
use cluster::RestoredView;
use storage::StorageError;
use storage::vault::VaultContents;

/// Number of accounts that are read at once.
const ACCOUNTS_PER_READ: usize = 1_000;

/// The numbers of users who are erased again, and whose consent is withdrawn again.
#[derive(Debug, Default)]
pub(crate) struct RepeatedErasures {
    pub(crate) erasures: usize,
    pub(crate) withdrawals: usize,
}

impl RepeatedErasures {
    pub(super) fn count(commands: &[(ShardId, Command)]) -> Self {
        let is_erasure =
            |command: &Command| matches!(command, Command::User { command: UserCommand::Erase { .. }, .. });
        let erasures = commands.iter().filter(|(_, command)| is_erasure(command)).count();
        Self { erasures, withdrawals: commands.len() - erasures }
    }
}

/// Returns the commands, each with its shard. They are applied before a login is possible.
pub(super) fn repeat_erasures(
    views: &[RestoredView],
    meta: &MemoryState,
    vault: &VaultContents,
) -> Result<Vec<(ShardId, Command)>, StorageError> {
    let mut erasures = Vec::new();
    for (app, _) in query::apps(meta, APPS).unwrap_or_else(|never| match never {}) {
        for (home, view) in (0..).map(ShardId).zip(views) {
            let mut after: Option<UserId> = None;
            loop {
                let page = apps::accounts(view, &app, after.as_ref(), ACCOUNTS_PER_READ)?;
                after = page.items.last().map(|(user, _)| user.clone());
                for (user, _) in page.items {
                    if let Some(command) = erasure_of(view, vault, &app, &user)? {
                        erasures.push((home, Command::User { app: app.clone(), user, command }));
                    }
                }
                if !page.more {
                    break;
                }
            }
        }
    }
    Ok(erasures)
}

/// Returns the command that removes what the backup has of a user although its key is destroyed.
fn erasure_of(
    home: &RestoredView,
    vault: &VaultContents,
    app: &AppId,
    user: &UserId,
) -> Result<Option<UserCommand>, StorageError> {
    if !vault.has_any(&[vault.subject(app.as_str(), Some(user.as_str()))]) {
        return Ok(Some(UserCommand::Erase { step: ErasureStep::Again }));
    }
    let keys = query::consent(home, app, user)?.keys;
    let withdrawn = keys.iter().filter(|key| !vault.has_any(&[vault.withdrawal(app.as_str(), user.as_str(), key)]));
    let groups: FieldGroups = withdrawn.map(|key| key.group).collect();
    Ok((groups != FieldGroups::NONE).then_some(UserCommand::Consent { change: ConsentChange::Withdraw { groups } }))
}
