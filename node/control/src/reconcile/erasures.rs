//! Repeats the erasures and the withdrawals of consent that a restore or a loss has undone. The user keys are newer than
//! the shards, and show them.

use chat::command::{Command, UserCommand};
use chat::erasure::ErasureStep;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits::APPS;
use chat::privacy::{ConsentChange, FieldGroups};
use chat::state::{View, apps, query};
use storage::StorageError;
use storage::vault::VaultContents;

/// Number of accounts that are read at once.
const ACCOUNTS_PER_READ: usize = 1_000;

/// The commands to repeat: one for each user, with its shard.
#[derive(Debug, Default)]
pub struct RepeatedErasures {
    pub erasures: Vec<(ShardId, Command)>,
    pub withdrawals: Vec<(ShardId, Command)>,
}

/// `views` are the metadata shard and all other shards, in order.
pub fn repeat_erasures(
    views: &[impl View<Error = StorageError>],
    vault: &VaultContents,
    is_erased: impl Fn(&AppId, &UserId) -> bool,
) -> Result<RepeatedErasures, StorageError> {
    let mut repeated = RepeatedErasures::default();
    for (app, _) in query::apps(&views[0], APPS)? {
        for (home, view) in (0..).map(ShardId).zip(views) {
            let mut after: Option<UserId> = None;
            loop {
                let page = apps::accounts(view, &app, after.as_ref(), ACCOUNTS_PER_READ)?;
                after = page.items.last().map(|(user, _)| user.clone());
                for (user, _) in page.items {
                    let at_home = |command| (home, Command::User { app: app.clone(), user: user.clone(), command });
                    if is_erased(&app, &user) {
                        repeated.erasures.push(at_home(UserCommand::Erase { step: ErasureStep::Again }));
                    } else if let Some(change) = withdrawal_of(view, vault, &app, &user)? {
                        repeated.withdrawals.push(at_home(UserCommand::Consent { change }));
                    }
                }
                if !page.more {
                    break;
                }
            }
        }
    }
    Ok(repeated)
}

pub fn is_erased(vault: &VaultContents, app: &AppId, user: &UserId) -> bool {
    !vault.has_any(&[vault.subject(app.as_str(), Some(user.as_str()))])
}

/// Returns the change that ends the consent that the shard has of a user although its keys are destroyed.
fn withdrawal_of(
    home: &impl View<Error = StorageError>,
    vault: &VaultContents,
    app: &AppId,
    user: &UserId,
) -> Result<Option<ConsentChange>, StorageError> {
    let keys = query::consent(home, app, user)?.keys;
    let withdrawn = keys.iter().filter(|key| !vault.has_any(&[vault.withdrawal(app.as_str(), user.as_str(), key)]));
    let groups: FieldGroups = withdrawn.map(|key| key.group).collect();
    Ok((groups != FieldGroups::NONE).then_some(ConsentChange::Withdraw { groups }))
}
