//! Stored presence data of a user, on the home shard: the time when the user was last online, and its visibility. The
//! current presence is not stored.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::{AppId, UserId};
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{Account, LastSeen, Privacy};
use crate::state::view::View;

/// The time only moves forward, because a later leader may know less than an earlier one.
pub(crate) fn see_user<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    at_ms: u64,
) -> ApplyResult<Outcome, V> {
    require_account(work, app, user)?;
    let key = key::last_seen(app, user);
    let stored: Option<LastSeen> = work.load(&key)?;
    if stored.is_some_and(|present| present.at_ms >= at_ms) {
        return Ok(done(true));
    }
    work.store(key, &LastSeen { at_ms });
    Ok(done(false))
}

pub(crate) fn set_privacy<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    privacy: Privacy,
) -> ApplyResult<Outcome, V> {
    require_account(work, app, user)?;
    let key = key::privacy(app, user);
    let stored: Option<Privacy> = work.load(&key)?;
    if stored.unwrap_or_default() == privacy {
        return Ok(done(true));
    }
    work.store(key, &privacy);
    work.emit(Committed::PrivacySet { app: app.clone(), user: user.clone() });
    Ok(done(false))
}

fn require_account<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let account: Option<Account> = work.load(&key::account(app, user))?;
    require(account.is_some(), ErrorCode::UserNotFound)
}

#[cfg(test)]
mod tests {
    use crate::command::{Command, UserCommand};
    use crate::errors::ErrorCode;
    use crate::event::Committed;
    use crate::state::query;
    use crate::state::record::Privacy;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};
    use crate::wire::Audience;

    fn alice(command: UserCommand) -> Command {
        Command::User { app: app(), user: user("alice"), command }
    }

    fn home() -> Shard {
        let mut home = Shard::default();
        home.one(alice(UserCommand::CreateAccount { password: None }));
        home
    }

    #[test]
    fn the_last_time_a_user_was_seen_only_moves_forward() {
        let mut home = home();
        let see = |at_ms| alice(UserCommand::SeeUser { at_ms });
        assert_eq!(home.one(see(500)), ok(0));
        assert_eq!((home.one(see(500)), home.one(see(400))), (duplicate(0), duplicate(0)));
        assert_eq!(query::last_seen(&home.state, &app(), &user("alice")).unwrap(), Some(500));
        assert_eq!(home.one(see(600)), ok(0));
        assert_eq!(query::last_seen(&home.state, &app(), &user("alice")).unwrap(), Some(600));
    }

    #[test]
    fn a_wish_for_privacy_is_kept_and_a_change_of_it_is_told() {
        let mut home = home();
        let hidden = Privacy { last_seen: Audience::Everyone, online: Audience::Nobody };
        let shown = Privacy::default();
        assert_eq!(
            home.one(alice(UserCommand::SetPrivacy { privacy: shown })),
            duplicate(0),
            "nothing hidden is the default"
        );
        let delta = home.entry(vec![alice(UserCommand::SetPrivacy { privacy: hidden })]);
        assert_eq!(delta.events, [Committed::PrivacySet { app: app(), user: user("alice") }]);
        assert_eq!(query::privacy(&home.state, &app(), &user("alice")).unwrap(), hidden);
        assert_eq!(home.one(alice(UserCommand::SetPrivacy { privacy: hidden })), duplicate(0));
        assert_eq!(home.one(alice(UserCommand::SetPrivacy { privacy: shown })), ok(0));
    }

    #[test]
    fn nothing_is_kept_of_those_who_have_no_account() {
        let mut home = Shard::default();
        let privacy = Privacy { last_seen: Audience::Nobody, online: Audience::Nobody };
        for command in [UserCommand::SeeUser { at_ms: 1 }, UserCommand::SetPrivacy { privacy }] {
            assert_eq!(home.one(alice(command)), rejected(ErrorCode::UserNotFound));
        }
    }
}
