//! Links for a forgotten password, on the home shard. The log decides who gets one and whether it works, so the limits
//! hold for all nodes together. Nodes ask the same questions first, so that strangers cannot fill the log.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{Account, Record, ResetLink, ResetLinks};
use crate::state::view::View;

const DAY_MS: u64 = 24 * 3_600 * 1_000;

/// Returns true if the user can get another link now.
pub fn may_add<V: View>(home: &V, app: &AppId, user: &UserId, now_ms: u64) -> Result<bool, V::Error> {
    let links = of_last_day(home, app, user, now_ms)?;
    let has_paused = links.last().is_none_or(|last| last.asked_ms + limits::RESET_LINK_PAUSE_MS <= now_ms);
    Ok(has_paused && links.len() < limits::RESET_LINKS_PER_DAY && is_eligible(home, app, user)?)
}

/// Returns true if the link with this hash can set the password now.
pub fn works<V: View>(home: &V, app: &AppId, user: &UserId, hash: [u8; 32], now_ms: u64) -> Result<bool, V::Error> {
    let is_open = |link: &ResetLink| link.hash == Some(hash) && now_ms < link.asked_ms + limits::RESET_LINK_MS;
    Ok(of_last_day(home, app, user, now_ms)?.iter().any(is_open) && is_eligible(home, app, user)?)
}

/// Returns the time at which the link with this hash was made, unless it has ended.
pub fn asked_ms<V: View>(home: &V, app: &AppId, user: &UserId, hash: [u8; 32]) -> Result<Option<u64>, V::Error> {
    Ok(of_last_day(home, app, user, 0)?.iter().find(|link| link.hash == Some(hash)).map(|link| link.asked_ms))
}

/// A link only replaces a password that the user could log in with. It never opens a new way in.
fn is_eligible<V: View>(home: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    for key in [key::directory::linked_account(app, user), key::deactivated(app, user), key::erasure(app, user)] {
        if home.get(&key)?.is_some() {
            return Ok(false);
        }
    }
    let account = home.get(&key::account(app, user))?;
    let has_password = account.is_some_and(|bytes| Account::from_bytes(&bytes).password.is_some());
    Ok(has_password && home.get(&key::mail_address(app, user))?.is_some())
}

fn of_last_day<V: View>(home: &V, app: &AppId, user: &UserId, now_ms: u64) -> Result<Vec<ResetLink>, V::Error> {
    let stored = home.get(&key::reset_links(app, user))?;
    let mut links = stored.map(|bytes| ResetLinks::from_bytes(&bytes).links).unwrap_or_default();
    links.retain(|link| now_ms < link.asked_ms + DAY_MS);
    Ok(links)
}

pub(super) fn add<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    hash: [u8; 32],
) -> ApplyResult<Outcome, V> {
    let now_ms = overlay.time_ms;
    let mut links = of_last_day(&*overlay, app, user, now_ms).map_err(ApplyError::View)?;
    if links.iter().any(|link| link.hash == Some(hash)) {
        return Ok(done(true));
    }
    require(may_add(&*overlay, app, user, now_ms).map_err(ApplyError::View)?, ErrorCode::Forbidden)?;
    links.push(ResetLink { asked_ms: now_ms, hash: Some(hash) });
    overlay.store(key::reset_links(app, user), &ResetLinks { links });
    Ok(done(false))
}

/// Ends all links of the user. Below feature level 7 there is no record, so this writes nothing.
pub(super) fn end<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let key = key::reset_links(app, user);
    let ResetLinks { links } = overlay.load::<ResetLinks>(&key)?.unwrap_or_default();
    if links.iter().any(|link| link.hash.is_some()) {
        let links = links.into_iter().map(|link| ResetLink { hash: None, ..link }).collect();
        overlay.store(key, &ResetLinks { links });
    }
    Ok(())
}
