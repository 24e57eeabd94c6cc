//! Who may come into a group, and who may bring others in. A right that was passed on is checked when it is used.

use super::{group, moderation, writers};
use crate::app::is_system;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Role;
use crate::ids::UserId;
use crate::level::since;
use crate::limits;
use crate::permission::Permission;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{ClosedInvites, GroupGrant, Invite, MemberGrants, Record};
use crate::state::view::View;
use crate::state::{key, sequence};

/// Every way into an existing group asks this.
pub(crate) fn require_admissible<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<(), V> {
    require(!moderation::is_banned(overlay, scope, user)?, ErrorCode::Banned)
}

/// True if the user may add members now.
pub(crate) fn may_add<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    if sequence::is_app_outside(scope, user) {
        return Ok(true);
    }
    let Some(member) = sequence::member(overlay, scope, user)? else { return Ok(false) };
    if overlay.level >= since::ACCESS_ENDS && writers::is_writer(overlay, scope, user)? {
        return Ok(false);
    }
    let settings = group::settings(overlay, scope)?;
    Ok(settings.grants(user, Permission::Invite) || member.role >= settings.rights.invite)
}

/// True if the invite can still let somebody in.
pub(crate) fn works<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    invite: &Invite,
) -> ApplyResult<bool, V> {
    Ok(invite.expires_ms > overlay.time_ms
        && (overlay.level < since::ACCESS_ENDS || may_add(overlay, scope, &invite.by)?))
}

/// The invite with this code, if it lets the actor in.
pub(crate) fn valid_invite<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    code: &[u8; 32],
) -> ApplyResult<Invite, V> {
    let invite = overlay.load::<Invite>(&key::invite(scope.app, scope.conversation, code))?;
    let invite = invite.ok_or(ApplyError::Rejected(ErrorCode::InviteInvalid))?;
    let closed = overlay.load::<ClosedInvites>(&key::closed_invites(scope.app, scope.conversation, scope.actor))?;
    let is_closed = closed.is_some_and(|closed| closed.codes.iter().any(|end| code.ends_with(end)));
    let maker = sequence::member(overlay, scope, &invite.by)?;
    let is_muted = maker.is_some_and(|maker| maker.muted_until_ms > overlay.time_ms);
    let rests = is_muted && overlay.level >= since::ACCESS_ENDS;
    require(!is_closed && !rests && works(overlay, scope, &invite)?, ErrorCode::InviteInvalid)?;
    Ok(invite)
}

/// A member goes: her invites end. If another one has removed her, she cannot return by the group's other ones.
pub(crate) fn close_invites<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<(), V> {
    if overlay.level < since::ACCESS_ENDS {
        return Ok(());
    }
    let grants = key::member_grants(scope.app, scope.conversation, user);
    if overlay.load::<MemberGrants>(&grants)?.is_some() {
        overlay.remove(grants);
    }
    let mut codes = Vec::new();
    for (key, invite) in overlay.scan(&key::invites(scope.app, scope.conversation), limits::GROUP_INVITES)? {
        match Invite::from_bytes(&invite).by == *user {
            true => overlay.remove(key),
            false => codes.extend(key.last_chunk().copied()),
        }
    }
    if user != scope.actor && !codes.is_empty() {
        overlay.store(key::closed_invites(scope.app, scope.conversation, user), &ClosedInvites { codes });
    }
    Ok(())
}

/// After a change of roles or rights: the invites that it has ended must not return with the next one.
pub(crate) fn remove_ended_invites<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    outcome: Outcome,
) -> ApplyResult<Outcome, V> {
    if overlay.level >= since::GRANTS && matches!(outcome, Outcome::Applied { duplicate: false, .. }) {
        for (key, invite) in overlay.scan(&key::invites(scope.app, scope.conversation), limits::GROUP_INVITES)? {
            if !works(overlay, scope, &Invite::from_bytes(&invite))? {
                overlay.remove(key);
            }
        }
    }
    Ok(outcome)
}

fn grants_of<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<MemberGrants, V> {
    Ok(overlay.load(&key::member_grants(scope.app, scope.conversation, user))?.unwrap_or_default())
}

/// Notes the time of the actor's new invite.
pub(crate) fn note_invite<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    code: &[u8; 32],
) -> ApplyResult<(), V> {
    if overlay.level < since::GRANTS || is_system(scope.actor) {
        return Ok(());
    }
    let stored = overlay.scan(&key::invites(scope.app, scope.conversation), limits::GROUP_INVITES)?;
    let mut grants = grants_of(overlay, scope, scope.actor)?;
    grants.invites.retain(|(end, _)| !code.ends_with(end) && stored.iter().any(|(key, _)| key.ends_with(end)));
    grants.invites.extend(code.last_chunk().map(|end| (*end, overlay.time_ms)));
    overlay.store(key::member_grants(scope.app, scope.conversation, scope.actor), &grants);
    Ok(())
}

/// Notes that the member `by` lets `user` in: now, or by the invite with this code.
pub(crate) fn note_entry<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    by: &UserId,
    code: Option<&[u8; 32]>,
) -> ApplyResult<(), V> {
    if overlay.level < since::GRANTS || is_system(by) && code.is_none() {
        return Ok(());
    }
    let made_ms = match code {
        Some(code) => grants_of(overlay, scope, by)?.made_ms(code),
        None => overlay.time_ms,
    };
    let came_by =
        Some(GroupGrant { by: by.clone(), made_ms, invite: code.and_then(|code| code.last_chunk().copied()) });
    overlay.store(
        key::member_grants(scope.app, scope.conversation, user),
        &MemberGrants { came_by, ..MemberGrants::default() },
    );
    Ok(())
}

/// Notes that the actor has given `user` this role.
pub(crate) fn note_role<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    role: Role,
) -> ApplyResult<(), V> {
    if overlay.level < since::GRANTS {
        return Ok(());
    }
    let grant = GroupGrant { by: scope.actor.clone(), made_ms: overlay.time_ms, invite: None };
    let promoted_by = (role > Role::Member && !is_system(scope.actor)).then_some(grant);
    let grants = grants_of(overlay, scope, user)?;
    if grants.promoted_by != promoted_by {
        overlay.store(key::member_grants(scope.app, scope.conversation, user), &MemberGrants { promoted_by, ..grants });
    }
    Ok(())
}

#[cfg(test)]
#[path = "admission_tests.rs"]
mod tests;
