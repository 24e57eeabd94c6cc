//! The relation between two users: contacts, contact requests and blocks. It is stored in the shard of their private
//! conversation, so that a block is ordered with their messages: after its acknowledgement no further message arrives.
//! Both home shards receive every change.

use crate::command::{Outcome, Owed, PairNews};
use crate::errors::ErrorCode;
use crate::ids::UserId;
use crate::sealed::SealedText;
use crate::state::outbox::push;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::Pair;
use crate::state::view::View;
use crate::state::{key, sequence};
use crate::user::{self, Contact, ContactState};

pub(crate) fn ask<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    text: &SealedText,
) -> ApplyResult<Outcome, V> {
    require(user::check_contact_text(text).is_ok(), ErrorCode::InvalidField)?;
    let (peer, mut pair) = load_pair(overlay, scope)?;
    require(!pair.blocks(&peer), ErrorCode::NotAccepted)?;
    match &pair.asked_by {
        _ if pair.since_ms.is_some() => return Ok(done(true)),
        Some(asked) if asked == scope.actor => return Ok(done(true)),
        // Both users requested it.
        Some(_) => pair.agree(overlay.time_ms),
        None => {
            pair.asked_by = Some(scope.actor.clone());
            pair.asked_ms = overlay.time_ms;
            pair.text.clone_from(text);
        }
    }
    store_pair(overlay, scope, &peer, pair)
}

pub(crate) fn answer<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    accept: bool,
) -> ApplyResult<Outcome, V> {
    let (peer, mut pair) = load_pair(overlay, scope)?;
    if accept && pair.since_ms.is_some() {
        return Ok(done(true));
    }
    require(pair.asked_by.as_ref() == Some(&peer), ErrorCode::UserNotFound)?;
    if accept {
        pair.agree(overlay.time_ms);
    } else {
        pair.clear_contact();
    }
    store_pair(overlay, scope, &peer, pair)
}

/// Removes the contact, or withdraws the actor's request.
pub(crate) fn remove_contact<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<Outcome, V> {
    let (peer, mut pair) = load_pair(overlay, scope)?;
    if pair.since_ms.is_none() && pair.asked_by.as_ref() != Some(scope.actor) {
        return Ok(done(true));
    }
    pair.clear_contact();
    store_pair(overlay, scope, &peer, pair)
}

/// Makes the users contacts without a request, or ends their contact and a request of either.
pub(crate) fn set_contact<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    on: bool,
) -> ApplyResult<Outcome, V> {
    let (peer, mut pair) = load_pair(overlay, scope)?;
    if pair.since_ms.is_some() == on && pair.asked_by.is_none() {
        return Ok(done(true));
    }
    if on {
        pair.agree(overlay.time_ms);
    } else {
        pair.clear_contact();
    }
    store_pair(overlay, scope, &peer, pair)
}

pub(crate) fn block<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    on: bool,
) -> ApplyResult<Outcome, V> {
    let (peer, mut pair) = load_pair(overlay, scope)?;
    if pair.blocks(scope.actor) == on {
        return Ok(done(true));
    }
    if on {
        pair.blocked_by.push((scope.actor.clone(), overlay.time_ms));
    } else {
        pair.blocked_by.retain(|(by, _)| by != scope.actor);
    }
    if let Some(mut conversation) = sequence::conversation(overlay, scope)? {
        conversation.guarded = !pair.blocked_by.is_empty();
        overlay.store(key::conversation(scope.app, scope.conversation), &conversation);
    }
    store_pair(overlay, scope, &peer, pair)
}

/// Removes the relation of an actor who was erased, and blocks further messages to the actor. Returns true if anything
/// changed.
pub(crate) fn forget_actor<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<bool, V> {
    let Some(peer) = scope.conversation.peer_of(scope.actor).filter(|peer| *peer != scope.actor) else {
        return Ok(false);
    };
    let key = key::pair(scope.app, scope.conversation);
    let stored: Option<Pair> = overlay.load(&key)?;
    let conversation = sequence::conversation(overlay, scope)?;
    if stored.is_none() && conversation.is_none() {
        return Ok(false);
    }
    let mut pair = stored.unwrap_or_default();
    let is_forgotten = pair.blocked_by.len() == 1 && pair.blocks(scope.actor);
    if is_forgotten && pair.since_ms.is_none() && pair.asked_by.is_none() {
        return Ok(false);
    }
    pair.clear_contact();
    pair.blocked_by = vec![(scope.actor.clone(), overlay.time_ms)];
    pair.stamp += 1;
    overlay.store(key, &pair);
    if let Some(mut conversation) = conversation {
        conversation.guarded = true;
        overlay.store(key::conversation(scope.app, scope.conversation), &conversation);
    }
    push(overlay, &Owed::Pair(pair.news(scope, peer, scope.actor)))?;
    Ok(true)
}

/// Rejects the command if the other user has blocked the actor.
pub(crate) fn require_not_blocked<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<(), V> {
    let (peer, pair) = load_pair(overlay, scope)?;
    require(!pair.blocks(&peer), ErrorCode::NotAccepted)
}

/// Returns true if a block exists, so that messages must be checked.
pub(crate) fn has_block<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<bool, V> {
    let pair: Option<Pair> = overlay.load(&key::pair(scope.app, scope.conversation))?;
    Ok(pair.is_some_and(|pair| !pair.blocked_by.is_empty()))
}

/// Returns the other user and the relation. Users have no relation to themselves.
fn load_pair<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<(UserId, Pair), V> {
    let peer = scope.conversation.peer_of(scope.actor).ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    require(peer != scope.actor, ErrorCode::InvalidField)?;
    Ok((peer.clone(), overlay.load(&key::pair(scope.app, scope.conversation))?.unwrap_or_default()))
}

fn store_pair<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    peer: &UserId,
    mut pair: Pair,
) -> ApplyResult<Outcome, V> {
    pair.stamp += 1;
    overlay.store(key::pair(scope.app, scope.conversation), &pair);
    for (user, other) in [(scope.actor, peer), (peer, scope.actor)] {
        push(overlay, &Owed::Pair(pair.news(scope, user, other)))?;
    }
    Ok(done(false))
}

impl Pair {
    pub(crate) fn blocks(&self, user: &UserId) -> bool {
        self.blocked_by.iter().any(|(by, _)| by == user)
    }

    fn agree(&mut self, now_ms: u64) {
        self.asked_by = None;
        self.since_ms = Some(now_ms);
        self.text = SealedText::default();
    }

    fn clear_contact(&mut self) {
        self.asked_by = None;
        self.since_ms = None;
        self.text = SealedText::default();
    }

    fn news(&self, scope: &CommandScope<'_>, user: &UserId, peer: &UserId) -> PairNews {
        let contact = |state, since_ms| {
            let (remark, tags) = Default::default();
            Contact { state, since_ms, text: self.text.clone(), remark, tags }
        };
        let contact = match (self.since_ms, &self.asked_by) {
            (Some(since_ms), _) => Some(contact(ContactState::Contact, since_ms)),
            (None, Some(asked)) if asked == user => Some(contact(ContactState::Asked, self.asked_ms)),
            (None, Some(_)) => Some(contact(ContactState::Asking, self.asked_ms)),
            (None, None) => None,
        };
        let blocked_ms = self.blocked_by.iter().find(|(by, _)| by == user).map(|(_, since_ms)| *since_ms);
        let app = scope.app.clone();
        let user = user.clone();
        let peer = peer.clone();
        PairNews { app, user, peer, stamp: self.stamp, contact, blocked_ms }
    }
}

#[cfg(test)]
#[path = "pair_tests.rs"]
mod tests;
