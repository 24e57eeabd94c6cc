//! What outlasts the account or the login of staff from a provider (metadata shard, feature level 7).
//!
//! **Invariant:** a name has an open account or a closed one, never both, and a person of a provider has one name.

use super::{provider, staff, team};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::KeyId;
use crate::level::since;
use crate::limits;
use crate::provider::ProvidedLogin;
use crate::staff::StaffLogout;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{ClosedStaff, ProvidedStaff, Record, StaffAccount, StaffLogouts};
use crate::state::view::View;

/// Ends an account. One with a token is deleted, because nobody can come back to it.
pub(super) fn close<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId, is_revoked: bool) -> ApplyResult<Outcome, V> {
    if overlay.level < since::IDENTITIES {
        return staff::delete(overlay, name);
    }
    let before: Option<ClosedStaff> = overlay.load(&key::closed_staff(name.as_str()))?;
    let closed = match (overlay.load::<ProvidedStaff>(&key::provider::staff(name.as_str()))?, before.clone()) {
        (Some(open), _) => ClosedStaff { provider: open.provider, subject: open.subject, is_revoked },
        (None, Some(closed)) => ClosedStaff { is_revoked, ..closed },
        (None, None) => return staff::delete(overlay, name),
    };
    store(overlay, name, &closed)?;
    Ok(done(before == Some(closed)))
}

fn store<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId, closed: &ClosedStaff) -> ApplyResult<(), V> {
    team::end_grants_of(overlay, name)?;
    overlay.remove(key::staff(name));
    overlay.remove(key::provider::staff(name.as_str()));
    overlay.store(key::closed_staff(name.as_str()), closed);
    let logout = StaffLogout { subject: Some(closed.subject.clone()), session: None, until_ms: overlay.time_ms };
    end_tickets(overlay, &closed.provider, logout)
}

/// Tickets from the time of the revocation stay refused.
pub(super) fn allow<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId) -> ApplyResult<Outcome, V> {
    let closed: Option<ClosedStaff> = overlay.load(&key::closed_staff(name.as_str()))?;
    let Some(closed) = closed.filter(|closed| closed.is_revoked) else { return Ok(done(true)) };
    store(overlay, name, &ClosedStaff { is_revoked: false, ..closed })?;
    Ok(done(false))
}

pub(super) fn assign<V: View>(
    overlay: &mut Overlay<'_, V>,
    name: &KeyId,
    id: &KeyId,
    subject: &str,
) -> ApplyResult<Outcome, V> {
    provider::require_for_staff(overlay, id)?;
    if let Some(known) = name_of(&*overlay, id, subject).map_err(ApplyError::View)? {
        require(known == *name, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    require_room(overlay)?;
    let before: Option<ClosedStaff> = overlay.load(&key::closed_staff(name.as_str()))?;
    let is_revoked = before.is_some_and(|before| before.is_revoked);
    store(overlay, name, &ClosedStaff { provider: id.clone(), subject: subject.to_owned(), is_revoked })?;
    Ok(done(false))
}

pub(super) fn forget<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId) -> ApplyResult<Outcome, V> {
    let key = key::closed_staff(name.as_str());
    if overlay.load::<ClosedStaff>(&key)?.is_none() {
        return Ok(done(true));
    }
    overlay.remove(key);
    staff::delete(overlay, name)?;
    Ok(done(false))
}

/// Leaves room to close every open account, so that a revocation never fails.
fn require_room<V: View>(overlay: &Overlay<'_, V>) -> ApplyResult<(), V> {
    let closed = overlay.scan(&key::closed_staff(""), limits::CLOSED_STAFF)?.len();
    require(closed + limits::STAFF < limits::CLOSED_STAFF, ErrorCode::LimitReached)
}

pub(super) fn end_tickets<V: View>(
    overlay: &mut Overlay<'_, V>,
    id: &KeyId,
    logout: StaffLogout,
) -> ApplyResult<(), V> {
    if overlay.level < since::IDENTITIES {
        return Ok(());
    }
    let mut logouts = overlay.load::<StaffLogouts>(&key::staff_logouts(id))?.unwrap_or_default().logouts;
    if !logouts.contains(&logout) {
        logouts.push(logout);
    }
    // Twice a ticket's time, because the clock of the node that checks its age may be behind.
    logouts.retain(|logout| logout.until_ms.saturating_add(2 * limits::TICKET_MS) > overlay.time_ms);
    if logouts.len() > limits::STAFF_LOGOUTS {
        logouts = vec![StaffLogout { subject: None, session: None, until_ms: overlay.time_ms }];
    }
    overlay.store(key::staff_logouts(id), &StaffLogouts { logouts });
    Ok(())
}

/// The last check of a login. If it passes, the account is no longer closed.
pub(super) fn admit<V: View>(
    overlay: &mut Overlay<'_, V>,
    name: &KeyId,
    person: &ProvidedStaff,
    login: &ProvidedLogin,
) -> ApplyResult<(), V> {
    if overlay.level < since::IDENTITIES {
        return Ok(());
    }
    let closed: Option<ClosedStaff> = overlay.load(&key::closed_staff(name.as_str()))?;
    if overlay.load::<StaffAccount>(&key::staff(name))?.is_none() {
        let known = name_of(&*overlay, &person.provider, &person.subject).map_err(ApplyError::View)?;
        require(known.as_ref() == closed.is_some().then_some(name), ErrorCode::AccountExists)?;
        match &closed {
            Some(closed) => require(!closed.is_revoked, ErrorCode::Forbidden)?,
            None => require_room(overlay)?,
        }
    }
    let recent: StaffLogouts = overlay.load(&key::staff_logouts(&person.provider))?.unwrap_or_default();
    require(!recent.logouts.iter().any(|logout| logout.ends(&person.subject, login)), ErrorCode::TokenExpired)?;
    if closed.is_some() {
        overlay.remove(key::closed_staff(name.as_str()));
    }
    Ok(())
}

pub fn get<V: View>(view: &V, name: &KeyId) -> Result<Option<ClosedStaff>, V::Error> {
    Ok(view.get(&key::closed_staff(name.as_str()))?.map(|value| ClosedStaff::from_bytes(&value)))
}

/// All closed accounts in the order of their names.
pub fn all<V: View>(view: &V) -> Result<Vec<(KeyId, ClosedStaff)>, V::Error> {
    let prefix = key::closed_staff("");
    Ok(provider::parse(&prefix, &view.scan(&prefix, None, limits::CLOSED_STAFF)?))
}

/// The name of the account, open or closed, of a person at the provider `id`.
pub fn name_of<V: View>(view: &V, id: &KeyId, subject: &str) -> Result<Option<KeyId>, V::Error> {
    if let Some((name, _)) = provider::staff_of(view, id)?.into_iter().find(|(_, open)| open.subject == subject) {
        return Ok(Some(name));
    }
    let found = all(view)?.into_iter().find(|(_, closed)| closed.provider == *id && closed.subject == subject);
    Ok(found.map(|(name, _)| name))
}

#[cfg(test)]
#[path = "closed_staff_tests.rs"]
mod tests;
