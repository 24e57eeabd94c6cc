//! Accounts that a directory owns (home shard).

use super::DirectoryScope;
use crate::command::{Outcome, Revoked, UserCommand};
use crate::directory::OwnedProfile;
use crate::errors::ErrorCode;
use crate::ids::{AppId, UserId};
use crate::limits;
use crate::login::LoginCommand;
use crate::sealed::SealedText;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::privacy::erasing;
use crate::state::record::{Account, Deactivated, LinkedAccount};
use crate::state::users::{account, items};
use crate::state::view::View;
use crate::user::Profile;

pub(super) fn link<V: View>(
    overlay: &mut Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    user: &UserId,
    takes_over: bool,
) -> ApplyResult<Outcome, V> {
    erasing::require_not_erasing(overlay, app, user)?;
    let key = key::directory::linked_account(app, user);
    if let Some(link) = overlay.load::<LinkedAccount>(&key)? {
        require(link.directory == *name, ErrorCode::AccountExists)?;
        return Ok(done(true));
    }
    if overlay.load::<Account>(&key::account(app, user))?.is_some() {
        require(takes_over, ErrorCode::AccountExists)?;
        // Otherwise the former password and its sessions would be a way in that the directory does not know.
        account::apply(overlay, app, user, &UserCommand::SetPassword { password: None })?;
        account::apply(overlay, app, user, &UserCommand::RevokeLogins { which: Revoked::All })?;
    } else {
        account::apply(overlay, app, user, &UserCommand::CreateAccount { password: None })?;
    }
    let link = LinkedAccount {
        directory: name.clone(),
        owns_name: false,
        owns_picture: false,
        owns_mail_address: false,
        is_disabled: false,
        is_deactivated_here: false,
    };
    overlay.store(key, &link);
    Ok(done(false))
}

/// A disabled account stays deactivated, and the app can activate it from now on.
pub(super) fn unlink<V: View>(
    overlay: &mut Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    user: &UserId,
) -> ApplyResult<Outcome, V> {
    let key = key::directory::linked_account(app, user);
    if overlay.load::<LinkedAccount>(&key)?.is_none_or(|link| link.directory != *name) {
        return Ok(done(true));
    }
    account::apply(overlay, app, user, &UserCommand::RevokeLogins { which: Revoked::All })?;
    overlay.remove(key);
    Ok(done(false))
}

fn require_link<V: View>(
    overlay: &Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    user: &UserId,
) -> ApplyResult<LinkedAccount, V> {
    require(!erasing::has_begun(overlay, app, user)?, ErrorCode::UserErased)?;
    let link = overlay.load::<LinkedAccount>(&key::directory::linked_account(app, user))?;
    link.filter(|link| link.directory == *name).ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))
}

/// A text that the directory no longer supplies is removed. One that it never supplied stays.
pub(super) fn describe<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    user: &UserId,
    owned: &OwnedProfile<SealedText>,
) -> ApplyResult<Outcome, V> {
    let app = directory.app;
    let link = require_link(overlay, directory, user)?;
    let address = owned.mail_address.as_ref();
    require(address.is_none_or(|address| address.len() <= limits::SEALED_ADDRESS_BYTES), ErrorCode::InvalidField)?;
    let mut profile = items::stored_profile(overlay, app, user)?;
    if owned.name.is_some() || link.owns_name {
        profile.name = owned.name.clone().unwrap_or_default();
    }
    if owned.picture.is_some() || link.owns_picture {
        profile.avatar = owned.picture.clone().unwrap_or_default();
    }
    items::set_profile(overlay, app, user, &profile)?;
    if address.is_some() || link.owns_mail_address {
        account::apply(overlay, app, user, &UserCommand::SetMailAddress { address: address.cloned() })?;
    }
    let link = LinkedAccount {
        owns_name: owned.name.is_some(),
        owns_picture: owned.picture.is_some(),
        owns_mail_address: address.is_some(),
        ..link
    };
    overlay.store(key::directory::linked_account(app, user), &link);
    Ok(done(false))
}

pub(super) fn set_enabled<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    user: &UserId,
    is_enabled: bool,
) -> ApplyResult<Outcome, V> {
    let app = directory.app;
    let mut link = require_link(overlay, directory, user)?;
    if link.is_disabled != is_enabled {
        return Ok(done(true));
    }
    link.is_disabled = !is_enabled;
    if is_enabled {
        if !link.is_deactivated_here {
            account::set_active(overlay, app, user, true)?;
        }
    } else {
        link.is_deactivated_here = overlay.load::<Deactivated>(&key::deactivated(app, user))?.is_some();
        // Tokens and push targets do not return with the person.
        account::apply(overlay, app, user, &UserCommand::RevokeLogins { which: Revoked::All })?;
        account::set_active(overlay, app, user, false)?;
    }
    overlay.store(key::directory::linked_account(app, user), &link);
    Ok(done(false))
}

/// Applies a command that does not come from a directory. It cannot change what a directory owns.
pub(crate) fn apply_local_command<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    command: &UserCommand,
) -> ApplyResult<Outcome, V> {
    if let UserCommand::ChangeProfile { change } = command {
        let profile = change.applied_to(items::stored_profile(overlay, app, user)?);
        return apply_local_command(overlay, app, user, &UserCommand::SetProfile { profile });
    }
    let sets_password = matches!(
        command,
        UserCommand::SetPassword { password: Some(_) }
            | UserCommand::Login {
                command: LoginCommand::ChangePassword { .. } | LoginCommand::SetFirstPassword { .. }
            }
    );
    let sets_password = sets_password || matches!(command, UserCommand::ClaimAccount { .. });
    let may_be_owned = sets_password
        || matches!(
            command,
            UserCommand::SetProfile { .. }
                | UserCommand::SetPicture { .. }
                | UserCommand::SetMailAddress { .. }
                | UserCommand::SetActive { .. }
        );
    // Other commands, such as those of a login, read nothing more.
    let link: Option<LinkedAccount> =
        if may_be_owned { overlay.load(&key::directory::linked_account(app, user))? } else { None };
    let Some(link) = link else { return account::apply(overlay, app, user, command) };
    let is_owned = match command {
        UserCommand::SetMailAddress { .. } => link.owns_mail_address,
        UserCommand::SetPicture { .. } => link.owns_picture,
        UserCommand::SetActive { active } => *active && link.is_disabled,
        _ => sets_password,
    };
    require(!is_owned, ErrorCode::ManagedByDirectory)?;
    // Sealed texts cannot be compared here, so the proposer reports an attempt to change them.
    let UserCommand::SetProfile { profile } = command else { return account::apply(overlay, app, user, command) };
    let stored = items::stored_profile(overlay, app, user)?;
    let profile = Profile {
        name: if link.owns_name { stored.name } else { profile.name.clone() },
        avatar: if link.owns_picture { stored.avatar } else { profile.avatar.clone() },
        fields: profile.fields.clone(),
    };
    account::apply(overlay, app, user, &UserCommand::SetProfile { profile })
}
