//! Finds the effect of a command before it is proposed, by the rules that will apply it.

use crate::command::{Command, EntryBatch, UserCommand};
use crate::ids::{AppId, UserId};
use crate::privacy::{RequestState, Right, RightCommand};
use crate::state::apply::apply;
use crate::state::record::{Consent, GroupKey, Record};
use crate::state::view::View;
use crate::state::{key, query};

/// False if `command` removes no key of consent in any state, so that it needs no preview.
pub fn may_end_consent(command: &UserCommand) -> bool {
    match command {
        UserCommand::Consent { .. } => true,
        // A request is carried out when it is verified.
        UserCommand::Right { command } => matches!(
            command,
            RightCommand::Ask { right: Right::Scope(_), verified: true, .. }
                | RightCommand::Move { to: RequestState::Verified, .. }
        ),
        UserCommand::CreateAccount { .. }
        | UserCommand::SetPassword { .. }
        | UserCommand::SeeDevice { .. }
        | UserCommand::RevokeLogins { .. }
        | UserCommand::SeeUser { .. }
        | UserCommand::SetPrivacy { .. }
        | UserCommand::SetProfile { .. }
        | UserCommand::SetSettings { .. }
        | UserCommand::DescribeContact { .. }
        | UserCommand::Mark { .. }
        | UserCommand::SetActive { .. }
        | UserCommand::BeginSession { .. }
        | UserCommand::SetMailAddress { .. }
        | UserCommand::Erase { .. }
        | UserCommand::SetKind { .. }
        | UserCommand::BeginSessionOn { .. }
        | UserCommand::SetPush { .. }
        | UserCommand::Mailed { .. }
        | UserCommand::Login { .. }
        | UserCommand::SetReadPrivacy { .. }
        | UserCommand::Later { .. }
        | UserCommand::Arrange { .. }
        | UserCommand::SetPicture { .. } => false,
        UserCommand::IndexPush { .. }
        | UserCommand::CreateAccountWith { .. }
        | UserCommand::IndexAddress { .. }
        | UserCommand::ChangeProfile { .. }
        | UserCommand::ClaimAccount { .. } => false,
    }
}

/// The keys of the user's consent that `command` would remove if it were applied at `time_ms`.
pub fn consent_keys_removed_by<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    command: &UserCommand,
    time_ms: u64,
) -> Result<Vec<GroupKey>, V::Error> {
    let mut keys = query::consent(view, app, user)?.keys;
    if keys.is_empty() {
        return Ok(keys);
    }
    let command = Command::User { app: app.clone(), user: user.clone(), command: command.clone() };
    let writes = apply(view, 0, &EntryBatch { time_ms, commands: vec![command] })?.writes;
    let place = key::consent(app, user);
    let Some((_, written)) = writes.into_iter().rfind(|(key, _)| *key == place) else { return Ok(Vec::new()) };
    let kept = written.map(|bytes| Consent::from_bytes(&bytes).keys).unwrap_or_default();
    keys.retain(|key| !kept.contains(key));
    Ok(keys)
}
