//! The erasure of a user: on the home shard from the request to the last record, and in conversations. All steps can be
//! repeated without harm.

use bytes::Bytes;

use super::erasing::{is_own, request_erasure};
use super::{declared, requests};
use crate::app::system_user;
use crate::command::Outcome;
use crate::erasure::{ErasedCounts, ErasureStep};
use crate::errors::ErrorCode;
use crate::event::{Committed, Event, Role};
use crate::feed::AccountEvent;
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;
use crate::state::groups::{group, members, pair, writers};
use crate::state::messages::{call, poll, review};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Conversation, Erasure, Member, Record, RightRequest};
use crate::state::threads::following;
use crate::state::users::{account, address_index, later};
use crate::state::view::View;
use crate::state::{counts, key, outbox, pictures, sequence};

/// An heir is looked for among this many members, because a former live room has any number of writers.
const HEIR_CANDIDATES: usize = 500;

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    step: ErasureStep,
) -> ApplyResult<Outcome, V> {
    let key = key::erasure(app, user);
    let Some(erasure) = overlay.load::<Erasure>(&key)? else {
        return match step {
            ErasureStep::Again => restart(overlay, app, user),
            _ => Ok(done(true)),
        };
    };
    match step {
        ErasureStep::Keep => {
            require(erasure.begun_ms.is_none(), ErrorCode::ErasureBegun)?;
            requests::close_deletion(overlay, app, user)?;
            overlay.emit(Committed::PrivacySet { app: app.clone(), user: user.clone() });
            overlay.queue_account_event(app, user, AccountEvent::DeletionCancelled);
        }
        ErasureStep::KeepIfOwn => {
            if !is_own(overlay, app, user)? {
                return Ok(done(true));
            }
            return apply(overlay, app, user, ErasureStep::Keep);
        }
        ErasureStep::Begin | ErasureStep::Again => {
            let begun_ms = erasure.begun_ms.or(Some(overlay.time_ms));
            overlay.store(key, &Erasure { begun_ms, ..erasure });
            return Ok(done(erasure.begun_ms.is_some()));
        }
        ErasureStep::Part { conversations, messages } => {
            require(erasure.begun_ms.is_some(), ErrorCode::OutOfOrder)?;
            let gone = erasure.gone.unwrap_or(ErasedCounts { records: 0, conversations, messages });
            overlay.store(key, &Erasure { gone: Some(gone), ..erasure });
            return Ok(done(erasure.gone.is_some()));
        }
        ErasureStep::Remove => {
            let gone = erasure.gone.ok_or(ApplyError::Rejected(ErrorCode::OutOfOrder))?;
            let removed = remove(overlay, app, user)?;
            let records = gone.records + removed;
            overlay.store(key, &Erasure { gone: Some(ErasedCounts { records, ..gone }), ..erasure });
            return Ok(Outcome::Applied { seq: records, duplicate: removed == 0 });
        }
        ErasureStep::End => {
            require(erasure.gone.is_some() && !has_records(overlay, app, user)?, ErrorCode::OutOfOrder)?;
            // This event remains as long as the feed has the user's id, so that a backend that is away gets it.
            overlay.queue_account_event(app, user, AccountEvent::Erased);
        }
    }
    overlay.remove(key::erasure_due(erasure.asked_ms, app, user));
    // Entries of earlier levels must write what they always did.
    if is_own(overlay, app, user)? {
        overlay.remove(key::own_erasure(app, user));
    }
    overlay.remove(key);
    Ok(done(false))
}

/// Does nothing if the backup did not restore an account.
fn restart<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<Outcome, V> {
    if !has_records(overlay, app, user)? {
        return Ok(done(true));
    }
    request_erasure(overlay, app, user)?;
    let begun = Erasure { asked_ms: overlay.time_ms, begun_ms: Some(overlay.time_ms), gone: None };
    overlay.store(key::erasure(app, user), &begun);
    Ok(done(false))
}

/// Keys of single records of a user.
fn single_keys(app: &AppId, user: &UserId) -> impl Iterator<Item = Bytes> {
    declared::user_keys(app, user).into_iter().chain([key::crowded_list(app, user)])
}

fn has_records<V: View>(overlay: &Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<bool, V> {
    for key in single_keys(app, user) {
        if View::get(overlay, &key).map_err(ApplyError::View)?.is_some() {
            return Ok(true);
        }
    }
    for prefix in declared::user_prefixes(app, user) {
        if !overlay.scan(&prefix, 1)?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the number of removed records.
fn remove<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<u64, V> {
    let mut removed = 0;
    let requests = key::requests(app, user);
    let later_items = key::later::items(app, user);
    let push_addresses = key::push_addresses(app, user, b"");
    for prefix in declared::user_prefixes(app, user).into_iter().chain([key::account_events(app, user)]) {
        for (key, value) in overlay.scan(&prefix, limits::ERASED_AT_ONCE - removed)? {
            if prefix == requests {
                requests::remove_due(overlay, app, &key, &prefix, &RightRequest::from_bytes(&value));
            }
            if prefix == push_addresses {
                crate::state::users::push::unindex(overlay, app, user, &key[prefix.len()..])?;
            }
            if prefix == later_items {
                later::remove_due(overlay, app, user, (&key[..], &value[..]));
            }
            overlay.remove(key);
            removed += 1;
        }
        if removed == limits::ERASED_AT_ONCE {
            return Ok(removed as u64);
        }
    }
    address_index::remove(overlay, app, user)?;
    for key in single_keys(app, user) {
        if View::get(overlay, &key).map_err(ApplyError::View)?.is_none() {
            continue;
        }
        if key == key::account(app, user) {
            counts::count(overlay, app, |counts| counts.users = counts.users.saturating_sub(1))?;
            account::announce_change(overlay, app, user);
        }
        overlay.remove(key);
        removed += 1;
    }
    Ok(removed as u64)
}

/// Conversation's shard: removes the erased actor. In a group another member becomes the owner, if there is one. In a
/// private conversation further messages to the actor are rejected, like after a block.
pub(crate) fn forget_member<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<Outcome, V> {
    call::end_open(overlay, scope)?;
    let mut changed = remove_traces(overlay, scope)?;
    let member = sequence::member(overlay, scope, scope.actor)?;
    let Some(mut conversation) = sequence::conversation(overlay, scope)? else {
        return match scope.conversation {
            ConversationId::Private(..) => pair::forget_actor(overlay, scope).map(|more| done(!(changed | more))),
            ConversationId::Group(_) => Ok(done(!changed)),
        };
    };
    if let ConversationId::Private(..) = scope.conversation {
        changed |= pair::forget_actor(overlay, scope)?;
        if member.is_some() {
            overlay.remove(key::member(scope.app, scope.conversation, scope.actor));
            changed = true;
        }
        return Ok(done(!changed));
    }
    let Some(member) = member else { return Ok(done(!changed)) };
    // From then on, the heir is named beforehand, because only other shards know who may own a group.
    if member.role == Role::Owner
        && overlay.level < crate::level::since::GRANTS
        && let Some(heir) = find_heir(overlay, scope)?
    {
        conversation = transfer_ownership(overlay, scope, conversation, &heir)?;
    }
    members::remove_member(overlay, scope, &mut conversation, scope.actor)?;
    overlay.remove(key::muted_leaver(scope.app, scope.conversation, scope.actor));
    let event = Event::Left { user: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Removes records about the actor other than the membership. Returns true if there were any.
fn remove_traces<V: View>(work: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<bool, V> {
    let CommandScope { app, conversation, actor } = scope;
    let mut removed = outbox::remove_unlisted(work, scope, actor)? | review::remove_all_of(work, scope, actor)?;
    removed |= following::leave_all(work, scope, actor)?;
    removed |= poll::forget_voter(work, scope)?;
    if pictures::of_group(&*work, app, conversation)
        .map_err(ApplyError::View)?
        .is_some_and(|stored| stored.by == **actor)
    {
        let mut settings = group::settings(work, scope)?;
        pictures::remove_of_group(work, scope, &mut settings)?;
        group::store_settings(work, scope, &settings)?;
        removed = true;
    }
    for key in declared::member_keys(app, conversation, actor) {
        if View::get(work, &key).map_err(ApplyError::View)?.is_some() {
            work.remove(key);
            removed = true;
        }
    }
    Ok(removed)
}

/// The next owner of the group: the first admin by id, or else the first member. A live room must not fall to its
/// audience, so it may have no owner until the app names one.
fn find_heir<V: View>(work: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Option<UserId>, V> {
    let settings = group::settings(work, scope)?;
    if let Some(admin) = settings.admins.iter().find(|admin| *admin != scope.actor) {
        return Ok(Some(admin.clone()));
    }
    if settings.is_live() {
        return Ok(None);
    }
    let prefix = key::members(scope.app, scope.conversation);
    let first = work.scan(&prefix, HEIR_CANDIDATES)?;
    let users =
        first.iter().filter_map(|(place, _)| UserId::new(std::str::from_utf8(place.get(prefix.len()..)?).ok()?).ok());
    for user in users.filter(|user| user != scope.actor) {
        if !writers::is_writer(work, scope, &user)? {
            return Ok(Some(user));
        }
    }
    Ok(None)
}

/// Transfers the ownership, with one event.
fn transfer_ownership<V: View>(
    work: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: Conversation,
    heir: &UserId,
) -> ApplyResult<Conversation, V> {
    let mut settings = group::settings(work, scope)?;
    settings.admins.insert(heir.clone());
    settings.admins.remove(scope.actor);
    group::store_settings(work, scope, &settings)?;
    if let Some(member) = sequence::member(work, scope, heir)? {
        sequence::store_member(work, scope, heir, &Member { role: Role::Owner, ..member });
    }
    let by = system_user();
    sequence::append(work, scope, conversation, Event::RoleChanged { user: heir.clone(), role: Role::Owner, by })?;
    // The event has changed the stored conversation.
    sequence::conversation(work, scope)?.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))
}

#[cfg(test)]
#[path = "erasure_tests.rs"]
mod tests;
