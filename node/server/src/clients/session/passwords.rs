//! The user's own password: changed in a session, or replaced together with a login.

use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::state::query;
use chat::wire::{Credentials, OwnedPart, Password};
use cluster::ShardView;
use node_auth::{Identity, Login, LoginPurpose, new_password, password};
use security::Visitor;

use super::privacy::{account_task, confirm_identity};
use super::reads::SessionReader;
use super::work::SessionTask;
use crate::clients::credentials::{LoginRefusal, password_refusal, seal_new_password};
use crate::clients::services::Services;

/// Checks a new password before the old one is verified, which takes longer.
pub(super) fn check_new(old: &str, new: &str) -> Result<(), LoginRefusal> {
    if old == new {
        return Err((ErrorCode::WeakPassword, "the new password is the old one: choose another"));
    }
    password::check_new(new).map_err(password_refusal)
}

/// True if the office has set the user's password, so that the user has to replace it.
pub(super) async fn has_first_password(services: &Services, Identity { app, user }: &Identity) -> bool {
    let read = |home: &ShardView| query::first_password(home, app, user).ok().flatten();
    services.cluster.reading(services.cluster.home_shard(app, user), read).await.flatten().is_some()
}

/// Replaces the password of a user who logs in with it. The new session is not affected.
pub(super) async fn replace(
    services: &Services,
    login: Login,
    new: &str,
    device: &DeviceId,
) -> Result<Login, LoginRefusal> {
    store(services, &login.identity, new, device).await?;
    // The new password has revoked earlier logins, but not this one.
    let seen_revoked_ms = services.authenticator.last_revoked_ms(&login.identity, device).await;
    let seen_revoked_ms = seen_revoked_ms.map_err(|_| (ErrorCode::Unavailable, "accounts cannot be read now"))?;
    Ok(Login { seen_revoked_ms, ..login })
}

pub(super) fn change(old: Password, new: Password, proof: Option<String>) -> SessionTask {
    account_task(async move |task| {
        let Identity { app, user } = task.reader.caller.clone().into();
        task.check_attempt(&Credentials::Password { app, user, password: old.0.clone() }, proof).await?;
        task.reader.check_not_owned(OwnedPart::Password).await?;
        prove_and_store(&task.reader, old.0, &new.0, task.visitor).await?;
        Ok(None)
    })
}

/// Changes the password of a user who proves the old one. The session goes on. The user's sessions on other devices
/// end. A client repeats a request whose answer was lost: then the new password is already the user's.
async fn prove_and_store(reader: &SessionReader, old: String, new: &str, visitor: Visitor) -> Result<(), ErrorCode> {
    let code = |(code, _): LoginRefusal| code;
    check_new(&old, new).map_err(code)?;
    let Identity { app, user } = reader.caller.clone().into();
    let confirm = |password: &str| {
        let auth = Credentials::Password { app: app.clone(), user: user.clone(), password: password.to_owned() };
        let visitor = visitor.clone();
        async move { confirm_identity(reader, &auth, visitor, LoginPurpose::ChangePassword(&reader.caller)).await }
    };
    match confirm(&old).await {
        Ok(()) => store(&reader.services, &reader.caller, new, &reader.device).await.map_err(code)?,
        Err(ErrorCode::BadCredentials) => confirm(new).await?,
        Err(code) => return Err(code),
    }
    // The client asks for new addresses of files next, and they must come from a replica that has the change. The
    // password is changed even if this fails.
    let _ = reader.cluster.read_barrier(reader.cluster.home_shard(&app, &user)).await;
    reader.services.containments.lift_password_reset(&reader.cluster, &reader.caller).await
}

async fn store(services: &Services, identity: &Identity, new: &str, device: &DeviceId) -> Result<(), LoginRefusal> {
    let sealed = seal_new_password(services, identity, new, None).await?;
    let changed = new_password::change_password(&services.cluster, identity, Some(sealed), Some(device)).await;
    changed.map(drop).map_err(|code| (code, "the new password could not be stored"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_password_differs_from_the_old_one_and_is_a_good_one() {
        assert_eq!(check_new("correct horse", "battery staple"), Ok(()));
        for (old, new) in [("correct horse", "correct horse"), ("correct horse", "12345678"), ("correct horse", "kf8")]
        {
            assert_eq!(check_new(old, new).unwrap_err().0, ErrorCode::WeakPassword, "{new}");
        }
    }
}
