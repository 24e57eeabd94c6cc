//! Counts the votes of polls. Each voter has one ballot, which a vote replaces, so a repetition changes nothing.
//!
//! A vote is no event: it has no seq, and is in no history and no feed. Counts change only by votes. A voter who leaves,
//! is banned or is erased stays counted, because the change would reveal a secret vote.

use super::annotate::{append_event, has_group_permission};
use crate::app::is_system;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Committed, Event, Relations};
use crate::ids::{AppId, ConversationId};
use crate::limits;
use crate::permission::Permission;
use crate::poll::{CountedVote, PollCommand, PollTally};
use crate::state::groups::{group, pair};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Annotation, Ballot, Conversation, Member, PollDue, StoredPoll};
use crate::state::view::View;
use crate::state::{key, query, sequence};

/// The time of a [`PollDue`] whose poll was removed.
const AT_ONCE: u64 = 0;

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &PollCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        PollCommand::Vote { seq, choices } => vote(overlay, scope, *seq, choices),
        PollCommand::Close { seq } => close(overlay, scope, *seq),
        PollCommand::Due { seq, at_ms } => on_due(overlay, scope, *seq, *at_ms),
    }
}

/// Rejects a poll that not all members can read, or not for long enough to vote. Other messages pass.
pub(crate) fn require_valid<E>(kind: BodyKind, relations: &Relations) -> Result<(), ApplyError<E>> {
    require(!kind.is_poll() || relations.only_to.is_empty() && !relations.life.burn, ErrorCode::InvalidField)
}

/// Starts the poll, if the actor's new message at `seq` is one.
pub(crate) fn begin<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    kind: BodyKind,
    relations: Option<&Relations>,
) {
    let BodyKind::Poll(rules) = kind else { return };
    let poll = StoredPoll {
        author: scope.actor.clone(),
        rules,
        ends_ms: rules.ends_ms(overlay.time_ms),
        expires_ms: relations.and_then(|relations| relations.expires_ms(overlay.time_ms)),
        tally: PollTally::new(rules.options),
        closed_seq: None,
    };
    overlay.store(key::poll(scope.app, scope.conversation, seq), &poll);
    if let Some(ends_ms) = poll.ends_ms {
        store_due(overlay, ends_ms, scope.app, scope.conversation, seq);
    }
}

fn store_due<V: View>(overlay: &mut Overlay<'_, V>, at_ms: u64, app: &AppId, conversation: &ConversationId, seq: u64) {
    let due = PollDue { at_ms, app: app.clone(), conversation: conversation.clone(), seq };
    overlay.store(key::poll_due(at_ms, app, conversation, seq), &due);
}

/// The poll at `seq`, if the member can read it.
fn load<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    member: &Member,
    seq: u64,
) -> ApplyResult<StoredPoll, V> {
    sequence::require_visible(overlay, scope, member, seq)?;
    let Some(poll) = overlay.load::<StoredPoll>(&key::poll(scope.app, scope.conversation, seq))? else {
        let annotation: Option<Annotation> = overlay.load(&key::annotation(scope.app, scope.conversation, seq))?;
        require(annotation.is_none_or(|annotation| annotation.recalled.is_none()), ErrorCode::MessageRecalled)?;
        return Err(ApplyError::Rejected(ErrorCode::EventNotFound));
    };
    require(poll.expires_ms.is_none_or(|expires_ms| expires_ms > overlay.time_ms), ErrorCode::MessageRecalled)?;
    Ok(poll)
}

fn vote<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    choices: &[u8],
) -> ApplyResult<Outcome, V> {
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    let mut poll = load(overlay, scope, &member, seq)?;
    let mut choices = choices.to_vec();
    choices.sort_unstable();
    require(poll.rules.allows(&choices), ErrorCode::InvalidField)?;
    let ballot_key = key::ballot(scope.app, scope.conversation, seq, scope.actor);
    let before = overlay.load::<Ballot>(&ballot_key)?.map(|ballot| ballot.choices).unwrap_or_default();
    // This comes first: a retry succeeds even if the poll was closed in between.
    if before == choices {
        return Ok(done(true));
    }
    require(!poll.is_closed(overlay.time_ms), ErrorCode::PollClosed)?;
    require_may_vote(overlay, scope, &conversation, &member)?;
    require(before.is_empty() || !poll.rules.vote_once, ErrorCode::AlreadyVoted)?;
    poll.tally.change(&before, &choices);
    overlay.store(key::poll(scope.app, scope.conversation, seq), &poll);
    match choices.is_empty() {
        true => overlay.remove(ballot_key),
        false => overlay.store(ballot_key, &Ballot { choices: choices.clone(), time_ms: overlay.time_ms }),
    }
    overlay.emit(Committed::Voted(Box::new(CountedVote {
        app: scope.app.clone(),
        conversation: scope.conversation.clone(),
        seq,
        user: scope.actor.clone(),
        choices,
        to_all: conversation.members <= limits::POLL_LIVE_MEMBERS || poll.tally.is_milestone(),
        tally: poll.tally,
    })));
    Ok(done(false))
}

/// Members vote even where only admins may write: in a channel, and while all are muted.
fn require_may_vote<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    member: &Member,
) -> ApplyResult<(), V> {
    require(member.muted_until_ms <= overlay.time_ms, ErrorCode::Muted)?;
    match scope.conversation {
        _ if !conversation.guarded => Ok(()),
        ConversationId::Private(..) => pair::require_not_blocked(overlay, scope),
        ConversationId::Group(_) => group::open_settings(overlay, scope).map(drop),
    }
}

/// The author, moderators and the app can close a poll.
fn close<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<Outcome, V> {
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    let poll = load(overlay, scope, &member, seq)?;
    let may_close = poll.author == *scope.actor
        || is_system(scope.actor)
        || has_group_permission(overlay, scope, &member, Permission::Moderate)?;
    require(may_close, ErrorCode::Forbidden)?;
    if let Some(seq) = poll.closed_seq {
        return Ok(Outcome::Applied { seq, duplicate: true });
    }
    let event = mark_closed(overlay, scope, seq, poll, conversation.head + 1);
    append_event(overlay, scope, conversation, member, event).map(made)
}

/// Returns the event that the caller must append as `closed_seq`.
pub(crate) fn mark_closed<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    mut poll: StoredPoll,
    closed_seq: u64,
) -> Event {
    poll.closed_seq = Some(closed_seq);
    overlay.store(key::poll(scope.app, scope.conversation, seq), &poll);
    if let Some(ends_ms) = poll.ends_ms {
        overlay.remove(key::poll_due(ends_ms, scope.app, scope.conversation, seq));
    }
    let by = (!poll.has_ended(overlay.time_ms)).then(|| scope.actor.clone());
    Event::PollClosed { target: seq, by, counts: poll.tally.counts, voters: poll.tally.voters }
}

fn on_due<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    at_ms: u64,
) -> ApplyResult<Outcome, V> {
    let due_key = key::poll_due(at_ms, scope.app, scope.conversation, seq);
    if overlay.load::<PollDue>(&due_key)?.is_none() {
        return Ok(done(true));
    }
    require(overlay.time_ms >= at_ms, ErrorCode::InvalidField)?;
    let poll = overlay.load::<StoredPoll>(&key::poll(scope.app, scope.conversation, seq))?;
    if let Some((poll, conversation)) = poll.zip(sequence::conversation(overlay, scope)?) {
        let event = mark_closed(overlay, scope, seq, poll, conversation.head + 1);
        return sequence::append(overlay, scope, conversation, event).map(made);
    }
    let ballots = overlay.scan(&key::ballots(scope.app, scope.conversation, seq), limits::BALLOTS_AT_ONCE)?;
    if ballots.len() < limits::BALLOTS_AT_ONCE {
        overlay.remove(due_key);
    }
    ballots.into_iter().for_each(|(key, _)| overlay.remove(key));
    Ok(done(false))
}

/// Removes the poll, if the message at `seq` that is recalled or expires is one.
pub(super) fn recall<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    kind: BodyKind,
) -> ApplyResult<(), V> {
    if kind.is_poll()
        && let Some(poll) = overlay.load::<StoredPoll>(&key::poll(scope.app, scope.conversation, seq))?
    {
        remove(overlay, scope.app, scope.conversation, seq, &poll);
    }
    Ok(())
}

/// Removes the polls below `oldest_seq`, whose messages are deleted.
pub(super) fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    oldest_seq: u64,
) -> ApplyResult<(), V> {
    for (seq, poll) in query::polls(&*overlay, app, conversation, oldest_seq).map_err(ApplyError::View)? {
        remove(overlay, app, conversation, seq, &poll);
    }
    Ok(())
}

/// No reader finds the ballots without their poll. They may be too many for one entry, so later ones delete them.
fn remove<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    poll: &StoredPoll,
) {
    overlay.remove(key::poll(app, conversation, seq));
    if let Some(ends_ms) = poll.ends_ms {
        overlay.remove(key::poll_due(ends_ms, app, conversation, seq));
    }
    if poll.tally.voters > 0 {
        store_due(overlay, AT_ONCE, app, conversation, seq);
    }
}

/// Removes the ballots of the erased actor. Returns true if there were any.
pub(crate) fn forget_voter<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<bool, V> {
    let mut removed = false;
    for (seq, _) in query::polls(&*overlay, scope.app, scope.conversation, u64::MAX).map_err(ApplyError::View)? {
        let key = key::ballot(scope.app, scope.conversation, seq, scope.actor);
        if overlay.load::<Ballot>(&key)?.is_some() {
            overlay.remove(key);
            removed = true;
        }
    }
    Ok(removed)
}

#[cfg(test)]
#[path = "poll_tests.rs"]
mod tests;
