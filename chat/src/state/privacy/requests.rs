//! Data protection requests of users (home shard).

use bytes::Bytes;
use uuid::Uuid;

use super::consent::{store_consent, withdraw};
use super::erasing;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, UserId};
use crate::level::since;
use crate::limits;
use crate::privacy::{RequestState, Right, RightCommand};
use crate::sealed::{SealedText, Words};
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{Account, ArchiveLink, Consent, Record, RequestDue, RequestStep, RightRequest};
use crate::state::view::View;

pub(crate) fn apply<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    command: &RightCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        RightCommand::Ask { id, right, verified } => ask(work, app, user, *id, right, *verified),
        RightCommand::Move { id, to, reason } => advance(work, app, user, *id, *to, reason),
        RightCommand::Link { id, secret } => link(work, app, user, *id, *secret),
        RightCommand::VerifyOwnErasure { id } => {
            require(load(work, app, user, *id)?.right == Right::Deletion, ErrorCode::InvalidField)?;
            let outcome = advance(work, app, user, *id, RequestState::Verified, &SealedText::default())?;
            if outcome == done(false) {
                work.store(key::own_erasure(app, user), &crate::state::record::OwnErasure::new(*id));
            }
            Ok(outcome)
        }
    }
}

fn ask<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    id: Uuid,
    right: &Right<SealedText>,
    verified: bool,
) -> ApplyResult<Outcome, V> {
    require(right.is_valid(), ErrorCode::InvalidField)?;
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    if let Some(stored) = work.load::<RightRequest>(&key::request(app, user, id))? {
        require(stored.right == *right, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    if *right == Right::Deletion && !erasing::is_own(work, app, user)? {
        erasing::require_not_erasing(work, app, user)?;
    }
    if verified && *right == Right::Access {
        replace_copies(work, app, user, id)?;
    }
    make_room(work, app, user, right)?;
    let due_ms = work.time_ms + right.due_ms();
    let mut request = RightRequest { right: right.clone(), due_ms, steps: Vec::new(), link: None };
    add_step(&mut request, RequestState::Received, work.time_ms, &SealedText::default());
    work.store(key::request_due(app, due_ms, id), &RequestDue { user: user.clone(), id });
    if verified {
        add_step(&mut request, RequestState::Verified, work.time_ms, &SealedText::default());
        carry_out(work, app, user, id, &mut request)?;
    }
    work.store(key::request(app, user, id), &request);
    Ok(done(false))
}

fn add_step(request: &mut RightRequest, state: RequestState, time_ms: u64, reason: &SealedText) {
    request.steps.push(RequestStep { state, time_ms, reason: reason.clone() });
}

/// Carries out requests that need no person at once. Others wait for the download of an archive, or for staff.
fn carry_out<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    id: Uuid,
    request: &mut RightRequest,
) -> ApplyResult<(), V> {
    let before: Consent = work.load(&key::consent(app, user))?.unwrap_or_default();
    let mut after = before.clone();
    match &request.right {
        Right::Scope(groups) => withdraw(&mut after, groups.iter().copied().collect()),
        Right::Restriction(on) => after.restricted_ms = on.then(|| before.restricted_ms.unwrap_or(work.time_ms)),
        Right::Access | Right::Correction(_) | Right::Review(_) => return Ok(()),
        // The request is answered when the erasure is complete.
        Right::Deletion => return erasing::request_erasure(work, app, user),
    }
    store_consent(work, app, user, &before, after, None)?;
    add_step(request, RequestState::Delivered, work.time_ms, &SealedText::default());
    work.remove(key::request_due(app, request.due_ms, id));
    Ok(())
}

/// Removes the oldest answered request at the limit.
fn make_room<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    right: &Right<SealedText>,
) -> ApplyResult<(), V> {
    let all = work.scan(&key::requests(app, user), limits::REQUESTS)?;
    let state = |value: &[u8]| RightRequest::from_bytes(value).state();
    let open = all.iter().filter(|(_, value)| !state(value).is_answered()).count();
    // Other open requests do not prevent an erasure.
    require(open < limits::REQUESTS_OPEN || *right == Right::Deletion, ErrorCode::LimitReached)?;
    if all.len() >= limits::REQUESTS {
        let start_time = |value: &[u8]| RightRequest::from_bytes(value).steps.first().map_or(0, |step| step.time_ms);
        let answered = all.iter().filter(|(_, value)| state(value).is_answered());
        if let Some((oldest, _)) = answered.min_by_key(|(_, value)| start_time(value)) {
            work.remove(oldest.clone());
        }
    }
    Ok(())
}

/// Closes the request for an erasure that the user cancelled.
pub(crate) fn close_deletion<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    close(work, app, user, |_, request| request.right == Right::Deletion && !request.state().is_answered())
}

/// Closes requests for copies that were never fetched: the request `id` takes their place.
fn replace_copies<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId, id: Uuid) -> ApplyResult<(), V> {
    if work.level < since::COPIES_ARE_REPLACED {
        return Ok(());
    }
    let new = key::request(app, user, id);
    close(work, app, user, |key, request| *key != new && request.is_waiting_copy())
}

fn close<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    is_over: impl Fn(&Bytes, &RightRequest) -> bool,
) -> ApplyResult<(), V> {
    let prefix = key::requests(app, user);
    for (key, value) in work.scan(&prefix, limits::REQUESTS + 1)? {
        let mut request = RightRequest::from_bytes(&value);
        if is_over(&key, &request) {
            remove_due(work, app, &key, &prefix, &request);
            add_step(&mut request, RequestState::Closed, work.time_ms, &SealedText::default());
            request.link = None;
            work.store(key, &request);
        }
    }
    Ok(())
}

/// Removes the deadline of the request with this key, which begins with `prefix`.
pub(crate) fn remove_due<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    key: &[u8],
    prefix: &[u8],
    request: &RightRequest,
) {
    if let Some(id) = key.strip_prefix(prefix).and_then(|id| Uuid::from_slice(id).ok()) {
        work.remove(key::request_due(app, request.due_ms, id));
    }
}

fn load<V: View>(work: &Overlay<'_, V>, app: &AppId, user: &UserId, id: Uuid) -> ApplyResult<RightRequest, V> {
    work.load(&key::request(app, user, id))?.ok_or(ApplyError::Rejected(ErrorCode::RequestNotFound))
}

fn advance<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    id: Uuid,
    to: RequestState,
    reason: &SealedText,
) -> ApplyResult<Outcome, V> {
    let mut request = load(work, app, user, id)?;
    let from = request.state();
    if from == to && to != RequestState::Running {
        return Ok(done(true));
    }
    let gives_up_copy =
        to == RequestState::Closed && request.is_waiting_copy() && work.level >= since::COPIES_ARE_REPLACED;
    require(from.may_become(to) || gives_up_copy, ErrorCode::OutOfOrder)?;
    let is_within_limits =
        reason.check_len(limits::REQUEST_WORDS_BYTES / 2).is_ok() && request.steps.len() < limits::REQUEST_STEPS;
    require(is_within_limits && !(to == RequestState::Refused && reason.is_empty()), ErrorCode::InvalidField)?;
    add_step(&mut request, to, work.time_ms, reason);
    if to == RequestState::Verified {
        if request.right == Right::Access {
            replace_copies(work, app, user, id)?;
        }
        carry_out(work, app, user, id, &mut request)?;
    }
    if to.is_answered() {
        let until_ms = work.time_ms + limits::ARCHIVE_AGAIN_MS;
        let stays_available = to == RequestState::Delivered && work.level >= since::COPIES_COME_AGAIN;
        let shorten = |link: ArchiveLink| ArchiveLink { until_ms: link.until_ms.min(until_ms), ..link };
        request.link = request.link.take().filter(|_| stays_available).map(shorten);
        work.remove(key::request_due(app, request.due_ms, id));
    }
    work.store(key::request(app, user, id), &request);
    Ok(done(false))
}

fn link<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    id: Uuid,
    secret: [u8; 32],
) -> ApplyResult<Outcome, V> {
    let mut request = load(work, app, user, id)?;
    let is_open = matches!(request.state(), RequestState::Verified | RequestState::Running);
    require(is_open && request.right == Right::Access, ErrorCode::OutOfOrder)?;
    request.link = Some(ArchiveLink { secret, until_ms: work.time_ms + limits::ARCHIVE_LINK_MS });
    work.store(key::request(app, user, id), &request);
    Ok(done(false))
}

#[cfg(test)]
#[path = "requests_tests.rs"]
mod tests;
