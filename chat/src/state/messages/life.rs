//! Messages with selected recipients or a limited lifetime, and messages that a member deleted for themselves.
//!
//! Readers do not show an expired message, because they know its end from the message itself. The shard's leader
//! removes the content later, as for a recalled message.

use super::annotate::expire;
use crate::command::{Original, Outcome};
use crate::errors::ErrorCode;
use crate::event::{Committed, Relations};
use crate::ids::{AppId, ConversationId};
use crate::limits;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::{Burning, Deleted, Expiring};
use crate::state::view::View;
use crate::state::{key, sequence};

/// Checks the recipients and the lifetime of a message, and the limit of stored ones.
pub(crate) fn require_valid_life<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    relations: &Relations,
) -> ApplyResult<(), V> {
    let Relations { only_to, life, .. } = relations;
    let private = matches!(scope.conversation, ConversationId::Private(..));
    require(only_to.is_empty() || !private, ErrorCode::InvalidField)?;
    require(only_to.len() <= limits::TARGET_USERS, ErrorCode::LimitReached)?;
    let allowed = limits::EXPIRY_MS_MIN..=limits::EXPIRY_MS_MAX;
    require(life.expires_in_ms.is_none_or(|ms| allowed.contains(&ms)), ErrorCode::InvalidField)?;
    if life.burn {
        let other = scope.conversation.peer_of(scope.actor);
        require(other.is_some_and(|other| other != scope.actor), ErrorCode::InvalidField)?;
        let burning: Option<Burning> = overlay.load(&key::burning(scope.app, scope.conversation))?;
        let has_room = burning.is_none_or(|burning| burning.originals.len() < limits::BURNING);
        require(has_room, ErrorCode::LimitReached)?;
    }
    Ok(())
}

/// Stores the end of a message's lifetime.
pub(crate) fn remember_expiry<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    relations: &Relations,
    original: Original,
) -> ApplyResult<(), V> {
    if relations.life.burn {
        let key = key::burning(scope.app, scope.conversation);
        let mut burning: Burning = overlay.load(&key)?.unwrap_or_default();
        burning.originals.push(original.clone());
        overlay.store(key, &burning);
    }
    if let Some(at_ms) = relations.expires_ms(original.time_ms) {
        let key = key::expiring(scope.app, at_ms, scope.conversation, original.seq);
        overlay.store(key, &Expiring { original });
    }
    Ok(())
}

/// Expires a message whose time is over.
pub(crate) fn expire_at<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    at_ms: u64,
) -> ApplyResult<Outcome, V> {
    let key = key::expiring(app, at_ms, conversation, seq);
    let Some(Expiring { original }) = overlay.load(&key)? else { return Ok(done(true)) };
    require(overlay.time_ms >= at_ms, ErrorCode::InvalidField)?;
    let scope = CommandScope { app, conversation, actor: &original.author };
    expire(overlay, &scope, &original)?;
    overlay.remove(key);
    Ok(done(false))
}

/// Expires messages up to `seq` that end when the actor reads them.
pub(crate) fn expire_read<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<(), V> {
    // Most messages are sent without a reply, and so without reading any.
    if seq == 0 {
        return Ok(());
    }
    let key = key::burning(scope.app, scope.conversation);
    let Some(burning) = overlay.load::<Burning>(&key)? else { return Ok(()) };
    let (expired, remaining): (Vec<_>, Vec<_>) =
        burning.originals.into_iter().partition(|original| original.seq <= seq && original.author != *scope.actor);
    if expired.is_empty() {
        return Ok(());
    }
    for original in expired {
        expire(overlay, scope, &original)?;
    }
    match remaining.is_empty() {
        true => overlay.remove(key),
        false => overlay.store(key, &Burning { originals: remaining }),
    }
    Ok(())
}

pub(crate) fn delete_for_me<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    first: u64,
    last: u64,
) -> ApplyResult<Outcome, V> {
    let (conversation, _) = sequence::require_member(overlay, scope)?;
    require(1 <= first && first <= last, ErrorCode::InvalidField)?;
    require(last <= conversation.head, ErrorCode::SeqBeyondHead)?;
    let key = key::deleted(scope.app, scope.conversation, scope.actor);
    let mut deleted: Deleted = overlay.load(&key)?.unwrap_or_default();
    if !deleted.add(first, last) {
        return Ok(done(true));
    }
    require(deleted.ranges.len() <= limits::DELETED_RANGES, ErrorCode::LimitReached)?;
    overlay.store(key, &deleted);
    let app = scope.app.clone();
    let conversation = scope.conversation.clone();
    let user = scope.actor.clone();
    overlay.emit(Committed::DeletedForMe { app, conversation, user, first, last });
    Ok(done(false))
}

#[cfg(test)]
#[path = "life_tests.rs"]
mod tests;
