//! Starts and ends live rooms, and admits the users who write in them.

use super::{admission, group, writers};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::group::{GroupChange, JoinMode};
use crate::level::since;
use crate::limits;
use crate::live::LIVE_ATTRIBUTE;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{JoinRequest, LiveRoom, Member, MutedLeaver};
use crate::state::view::View;
use crate::state::{key, outbox, sequence};

pub(crate) fn set<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    rate: Option<u32>,
) -> ApplyResult<Outcome, V> {
    group::require_group(scope)?;
    require(rate.is_none_or(|rate| (1..=limits::LIVE_RATE_MAX).contains(&rate)), ErrorCode::InvalidField)?;
    let (conversation, actor) = sequence::require_member(overlay, scope)?;
    require(actor.role == Role::Owner, ErrorCode::Forbidden)?;
    let key = key::live_room(scope.app, scope.conversation);
    let before: Option<LiveRoom> = overlay.load(&key)?;
    if before.map(|room| room.rate) == rate {
        return Ok(done(true));
    }
    let mut settings = group::open_settings(overlay, scope)?;
    let change = GroupChange::Attribute { key: LIVE_ATTRIBUTE.to_owned(), value: rate.map(|rate| rate.to_string()) };
    settings.change(&change, overlay.time_ms);
    match rate {
        Some(rate) => {
            // A writer can read the history, which must be no secret from users.
            require(settings.join == JoinMode::Open && conversation.members > 0, ErrorCode::LiveNeedsOpenGroup)?;
            require(settings.attributes.len() <= limits::ATTRIBUTES, ErrorCode::LimitReached)?;
            let from_seq = before.map_or(conversation.head + 1, |room| room.from_seq);
            overlay.store(key, &LiveRoom { rate, from_seq });
        }
        None => overlay.remove(key),
    }
    group::store_settings(overlay, scope, &settings)?;
    sequence::append(overlay, scope, conversation, Event::GroupChanged { change, by: scope.actor.clone() }).map(made)
}

/// The membership that the actor would get by writing. As for `join`, a group without members is closed.
pub(crate) fn newcomer<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Member, V> {
    let room: Option<LiveRoom> = overlay.load(&key::live_room(scope.app, scope.conversation))?;
    let room = room.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    let conversation = sequence::conversation(overlay, scope)?.filter(|conversation| conversation.members > 0);
    let conversation = conversation.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    admission::require_admissible(overlay, scope, scope.actor)?;
    let muted: Option<MutedLeaver> = overlay.load(&key::muted_leaver(scope.app, scope.conversation, scope.actor))?;
    let muted_until_ms = muted.map_or(0, |muted| muted.until_ms);
    // The user can reply to all that viewers have seen, and report it.
    Ok(Member { muted_until_ms, ..Member::new(Role::Member, room.from_seq, conversation.head) })
}

/// Applies a command as if its actor were a member, and makes the actor one if the command has an effect. The
/// list of members would give a reporter away, so she only gets the hidden entry by which an erasure finds the room.
pub(crate) fn admit<'v, V: View>(
    overlay: &mut Overlay<'v, V>,
    scope: &CommandScope<'_>,
    is_report: bool,
    apply: impl FnOnce(&mut Overlay<'v, V>) -> ApplyResult<Outcome, V>,
) -> ApplyResult<Outcome, V> {
    require(sequence::member(overlay, scope, scope.actor)?.is_none(), ErrorCode::NotAMember)?;
    overlay.newcomer = Some(newcomer(overlay, scope)?);
    let result = apply(overlay).and_then(|outcome| match outcome {
        Outcome::Applied { duplicate: false, .. } if is_report && overlay.level >= since::ACCESS_ENDS => {
            let (conversation, _) = sequence::require_member(overlay, scope)?;
            outbox::push_list_change(overlay, scope, scope.actor, conversation.head, false).map(|()| outcome)
        }
        Outcome::Applied { duplicate: false, .. } => store_newcomer(overlay, scope).map(|()| outcome),
        _ => Ok(outcome),
    });
    overlay.newcomer = None;
    result
}

fn store_newcomer<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<(), V> {
    let (mut conversation, member) = sequence::require_member(overlay, scope)?;
    sequence::store_member(overlay, scope, scope.actor, &member);
    if member.muted_until_ms > 0 {
        overlay.remove(key::muted_leaver(scope.app, scope.conversation, scope.actor));
    }
    let request_key = key::join_request(scope.app, scope.conversation, scope.actor);
    if overlay.load::<JoinRequest>(&request_key)?.is_some() {
        overlay.remove(request_key);
    }
    conversation.members += 1;
    overlay.store(key::conversation(scope.app, scope.conversation), &conversation);
    writers::mark(overlay, scope, conversation.head)
}

#[cfg(test)]
#[path = "live_tests.rs"]
mod tests;
