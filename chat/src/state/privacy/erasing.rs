//! The start of an erasure: it ends the user's access (home shard).

use crate::command::Revoked;
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::feed::AccountEvent;
use crate::ids::{AppId, UserId};
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, require};
use crate::state::record::{Erasure, ErasureDue, OwnErasure};
use crate::state::view::View;

/// Rejects the command if an erasure was already requested.
pub(crate) fn require_not_erasing<V: View>(overlay: &Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    require(overlay.load::<Erasure>(&key::erasure(app, user))?.is_none(), ErrorCode::AccountErasing)
}

/// Returns true if only a session of the user has asked for the erasure that is under way.
pub(super) fn is_own<V: View>(overlay: &Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<bool, V> {
    Ok(overlay.load::<OwnErasure>(&key::own_erasure(app, user))?.is_some())
}

/// Ends the access on every node: the event ends sessions, and the record prevents logins.
pub(crate) fn request_erasure<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    if is_own(overlay, app, user)? {
        // The session may have been an intruder's. The response to that must not cancel this request with it.
        overlay.remove(key::own_erasure(app, user));
        return Ok(());
    }
    require_not_erasing(overlay, app, user)?;
    let key = key::erasure(app, user);
    let asked_ms = overlay.time_ms;
    overlay.store(key, &Erasure { asked_ms, begun_ms: None, gone: None });
    overlay.store(key::erasure_due(asked_ms, app, user), &ErasureDue { app: app.clone(), user: user.clone() });
    overlay.emit(Committed::LoginsRevoked { app: app.clone(), user: user.clone(), which: Revoked::All });
    // The user's presence is hidden from now on.
    overlay.emit(Committed::PrivacySet { app: app.clone(), user: user.clone() });
    overlay.queue_account_event(app, user, AccountEvent::DeletionRequested);
    Ok(())
}

/// Returns true if the user's records are already being removed, so that no new ones may be added.
pub(crate) fn has_begun<V: View>(overlay: &Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<bool, V> {
    Ok(overlay.load::<Erasure>(&key::erasure(app, user))?.is_some_and(|erasure| erasure.begun_ms.is_some()))
}
