//! The outbox of a conversation's shard: changes of users' lists, and of relations between users, for the users' home
//! shards.
//!
//! An item is written in the same entry as the event that caused it. The shard's leader delivers the items to the home
//! shards and then removes them ([`mark_delivered`]). After a crash in between, the delivery is repeated, which changes
//! nothing.
//!
//! If a full list has no space for a conversation, the conversation stores that ([`unlist`]). Its next event adds it to
//! the list again ([`relist`]), so that users see conversations with new messages.

use crate::command::{ListChange, Outcome, Owed};
use crate::errors::ErrorCode;
use crate::ids::UserId;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::{Conversation, Member, OutboxHead, Unlisted};
use crate::state::view::View;

/// Adds a change of `user`'s list that the event `seq` caused.
pub(crate) fn push_list_change<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    seq: u64,
    listed: bool,
) -> ApplyResult<(), V> {
    if overlay.keeps_actor_unlisted && user == scope.actor {
        return Ok(());
    }
    let app = scope.app.clone();
    let user = user.clone();
    let conversation = scope.conversation.clone();
    push(overlay, &Owed::List(ListChange { app, user, conversation, seq, listed }))
}

/// Adds an item to the outbox.
pub(crate) fn push<V: View>(overlay: &mut Overlay<'_, V>, item: &Owed) -> ApplyResult<(), V> {
    let mut outbox: OutboxHead = overlay.load(&key::outbox_head())?.unwrap_or_default();
    overlay.store(key::outbox_item(outbox.next), item);
    outbox.next += 1;
    overlay.store(key::outbox_head(), &outbox);
    Ok(())
}

/// Removes the items up to `through`, which have been delivered.
pub(crate) fn mark_delivered<V: View>(overlay: &mut Overlay<'_, V>, through: u64) -> ApplyResult<Outcome, V> {
    let mut outbox: OutboxHead = overlay.load(&key::outbox_head())?.unwrap_or_default();
    let end = through.saturating_add(1).min(outbox.next);
    if end <= outbox.first {
        return Ok(done(true));
    }
    for number in outbox.first..end {
        overlay.remove(key::outbox_item(number));
    }
    outbox.first = end;
    overlay.store(key::outbox_head(), &outbox);
    Ok(done(false))
}

/// Removes the conversation from the actor's full list, unless it had an event after `head`.
pub(crate) fn unlist<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    head: u64,
) -> ApplyResult<Outcome, V> {
    let member: Option<Member> = overlay.load(&key::member(scope.app, scope.conversation, scope.actor))?;
    require(member.is_some(), ErrorCode::NotAMember)?;
    let conversation: Option<Conversation> = overlay.load(&key::conversation(scope.app, scope.conversation))?;
    if conversation.is_none_or(|conversation| conversation.head != head) {
        return Ok(done(true));
    }
    let key = key::unlisted(scope.app, scope.conversation);
    let mut unlisted: Unlisted = overlay.load(&key)?.unwrap_or_default();
    if !unlisted.users.contains(scope.actor) {
        require(unlisted.users.len() < limits::UNLISTED, ErrorCode::LimitReached)?;
        unlisted.users.push(scope.actor.clone());
        overlay.store(key, &unlisted);
    }
    // Sent again for a repetition, because the list may not have received it.
    push_list_change(overlay, scope, scope.actor, head, false)?;
    Ok(done(false))
}

/// Adds the conversation to the lists that had no space for it, because of the event `seq`.
pub(crate) fn relist<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<(), V> {
    let key = key::unlisted(scope.app, scope.conversation);
    let Some(Unlisted { users }) = overlay.load(&key)? else { return Ok(()) };
    overlay.remove(key);
    users.iter().try_for_each(|user| push_list_change(overlay, scope, user, seq, true))
}

/// Removes a user who is no longer a member, so that no event adds the conversation to their list. Returns true if the
/// user was stored.
pub(crate) fn remove_unlisted<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let key = key::unlisted(scope.app, scope.conversation);
    let Some(mut unlisted) = overlay.load::<Unlisted>(&key)?.filter(|unlisted| unlisted.users.contains(user)) else {
        return Ok(false);
    };
    unlisted.users.retain(|other| other != user);
    match unlisted.users.is_empty() {
        true => overlay.remove(key),
        false => overlay.store(key, &unlisted),
    }
    Ok(true)
}
