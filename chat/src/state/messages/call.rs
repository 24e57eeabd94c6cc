//! Starts, answers and ends calls. A conversation has at most one open call: one that rings or is active.
//!
//! **Invariant:** an open call has one [`CallDue`], and an [`OpenCall`] for each user. An ended call has neither.

use super::read;
use crate::app::is_system;
use crate::call::{CallAnswer, CallCommand, CallEnd, CallEnding, CallMode, CallProgress, DUE_WITHIN_MS, Seat};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Event, Relations};
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{CallDue, OpenCall, Record, Slot, StoredCall};
use crate::state::view::View;
use crate::state::{key, query, sequence};

/// The number of calls to read at once.
const TRIM_STEP: usize = 16;

/// The number of events before a call that are searched for an unread message. All replicas must have the same number.
const UNREAD_SEARCHED: u64 = 16;

/// Rejects a call unless it is between two users who have no open one.
pub(super) fn require_may_start<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    relations: Option<&Relations>,
) -> ApplyResult<(), V> {
    let is_between_users = match scope.conversation {
        ConversationId::Private(first, second) => first != second && !is_system(first) && !is_system(second),
        ConversationId::Group(_) => false,
    };
    require(is_between_users && relations.is_none(), ErrorCode::InvalidField)?;
    require(open_seq(overlay, scope)?.is_none(), ErrorCode::CallInProgress)
}

/// Lets the actor's new message at `seq` ring.
pub(super) fn begin<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    mode: CallMode,
    caller_seat: Seat,
) {
    let progress = CallProgress { mode, started_ms: overlay.time_ms, answer: None, end: None };
    let call = StoredCall { caller: scope.actor.clone(), caller_seat, progress, caller_seen_ms: 0, callee_seen_ms: 0 };
    store_open(overlay, scope, seq, &call);
    let open = OpenCall { conversation: scope.conversation.clone(), seq };
    for user in both_users(scope.conversation, &call) {
        overlay.store(key::open_call(scope.app, scope.conversation, user), &open);
    }
}

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: CallCommand,
) -> ApplyResult<Outcome, V> {
    sequence::require_member(overlay, scope)?;
    let call = load(overlay, scope, command.seq())?;
    match command {
        CallCommand::Answer { seq, seat } => answer(overlay, scope, seq, call, seat),
        CallCommand::Renew { seq, seat } => renew(overlay, scope, seq, call, seat),
        _ if call.progress.end.is_some() => Ok(done(true)),
        CallCommand::Decline { seq, busy } => decline(overlay, scope, seq, call, busy),
        CallCommand::End { seq, lost } => hang_up(overlay, scope, seq, call, lost),
        CallCommand::Due { seq } => on_due(overlay, scope, seq, call),
    }
}

fn answer<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    mut call: StoredCall,
    seat: Seat,
) -> ApplyResult<Outcome, V> {
    require(call.caller != *scope.actor, ErrorCode::Forbidden)?;
    require(call.progress.end.is_none(), ErrorCode::CallEnded)?;
    if let Some(first) = call.progress.answer {
        require(first.seat == seat, ErrorCode::CallTaken)?;
        return Ok(done(true));
    }
    // The caller has stopped waiting, even if the leader has not ended the call yet.
    require(overlay.time_ms < call.due_ms(), ErrorCode::CallEnded)?;
    require(seat != call.caller_seat, ErrorCode::CallTaken)?;
    remove_due(overlay, scope, &call);
    call.progress.answer = Some(CallAnswer { seat, at_ms: overlay.time_ms });
    call.caller_seen_ms = overlay.time_ms;
    call.callee_seen_ms = overlay.time_ms;
    store_open(overlay, scope, seq, &call);
    announce(overlay, scope, seq, call)
}

/// A late renewal still counts: the media may have gone on while the shard had no leader.
fn renew<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    mut call: StoredCall,
    seat: Seat,
) -> ApplyResult<Outcome, V> {
    call.check_seat(scope.actor, seat).map_err(ApplyError::Rejected)?;
    if call.progress.answer.is_none() {
        return Ok(done(true));
    }
    remove_due(overlay, scope, &call);
    match call.caller == *scope.actor {
        true => call.caller_seen_ms = overlay.time_ms,
        false => call.callee_seen_ms = overlay.time_ms,
    }
    store_open(overlay, scope, seq, &call);
    Ok(done(false))
}

fn decline<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    call: StoredCall,
    busy: bool,
) -> ApplyResult<Outcome, V> {
    require(call.caller != *scope.actor, ErrorCode::Forbidden)?;
    require(call.progress.answer.is_none(), ErrorCode::CallTaken)?;
    let reason = if busy { CallEnd::Busy } else { CallEnd::Declined };
    let at_ms = overlay.time_ms;
    end(overlay, scope, seq, call, CallEnding { reason, at_ms })
}

fn hang_up<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    call: StoredCall,
    lost: bool,
) -> ApplyResult<Outcome, V> {
    // An outage of the service must not count as the length of a call.
    if overlay.time_ms >= call.due_ms() {
        return on_due(overlay, scope, seq, call);
    }
    let reason = match call.progress.answer {
        Some(_) if lost => CallEnd::Lost,
        Some(_) => CallEnd::Completed,
        None if scope.conversation.peer_of(&call.caller) == Some(scope.actor) => CallEnd::Declined,
        None => CallEnd::Cancelled,
    };
    let at_ms = overlay.time_ms;
    end(overlay, scope, seq, call, CallEnding { reason, at_ms })
}

/// The time of the entry decides, because an answer or a renewal may have overtaken the leader's proposal.
fn on_due<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    call: StoredCall,
) -> ApplyResult<Outcome, V> {
    if (1..DUE_WITHIN_MS).contains(&call.due_ms().saturating_sub(overlay.time_ms)) {
        return Ok(done(true));
    }
    let ending = match call.progress.answer {
        Some(_) => CallEnding { reason: CallEnd::Lost, at_ms: call.both_seen_ms().min(overlay.time_ms) },
        None => CallEnding { reason: CallEnd::Missed, at_ms: call.due_ms() },
    };
    end(overlay, scope, seq, call, ending)
}

/// Ends the open call of an actor who blocks the other user or is erased. It looks as if the actor had hung up.
pub(crate) fn end_open<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<(), V> {
    let Some(seq) = open_seq(overlay, scope)? else { return Ok(()) };
    end_if_open(overlay, scope, seq)
}

/// Hangs up the call at `seq`, unless it has ended.
pub(super) fn end_if_open<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<(), V> {
    match overlay.load::<StoredCall>(&key::call(scope.app, scope.conversation, seq))? {
        Some(call) if call.progress.end.is_none() => hang_up(overlay, scope, seq, call, false).map(drop),
        _ => Ok(()),
    }
}

fn end<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    mut call: StoredCall,
    ending: CallEnding,
) -> ApplyResult<Outcome, V> {
    remove_due(overlay, scope, &call);
    for user in both_users(scope.conversation, &call) {
        overlay.remove(key::open_call(scope.app, scope.conversation, user));
    }
    call.progress.end = Some(ending);
    let key = key::call(scope.app, scope.conversation, seq);
    match seq < oldest_seq(overlay, scope)? {
        true => overlay.remove(key),
        false => overlay.store(key, &call),
    }
    announce(overlay, scope, seq, call)
}

/// Appends the event with the call's new state. The actor has seen the call, unless it was missed.
fn announce<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    call: StoredCall,
) -> ApplyResult<Outcome, V> {
    let conversation = sequence::conversation(overlay, scope)?.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    if let Some(mut member) = sequence::member(overlay, scope, scope.actor)? {
        let is_missed = call.progress.end.is_some_and(|end| end.reason.is_missed());
        let seen = if is_missed || may_have_unread(overlay, scope, member.read, seq)? { 0 } else { seq };
        read::mark_read_by_sending(overlay, scope, &conversation, &mut member, seen)?;
        sequence::store_member(overlay, scope, scope.actor, &member);
    }
    let by = (!is_system(scope.actor)).then(|| scope.actor.clone());
    let event = Event::CallChanged { target: seq, caller: call.caller, by, call: Box::new(call.progress) };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Returns false if there is certainly no message between the read position and the call at `seq`.
fn may_have_unread<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    read: u64,
    seq: u64,
) -> ApplyResult<bool, V> {
    let first = oldest_seq(overlay, scope)?.max(read + 1);
    for earlier in (first..seq).rev() {
        if seq - earlier > UNREAD_SEARCHED
            || matches!(sequence::find_event(overlay, scope, earlier)?, Slot::Message { .. })
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Removes the calls below `oldest_seq`, whose messages are deleted. An open call goes on, and is removed at its end.
pub(super) fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    oldest_seq: u64,
) -> ApplyResult<(), V> {
    let ConversationId::Private(..) = conversation else { return Ok(()) };
    let prefix = key::calls(app, conversation);
    let first_kept = key::call(app, conversation, oldest_seq);
    let mut after = prefix.clone();
    loop {
        let records = View::scan(&*overlay, &prefix, Some(&after[..]), TRIM_STEP).map_err(ApplyError::View)?;
        if records.is_empty() {
            return Ok(());
        }
        for (key, value) in records {
            // Only the last call can be open.
            if key >= first_kept || StoredCall::from_bytes(&value).progress.end.is_none() {
                return Ok(());
            }
            overlay.remove(key.clone());
            after = key;
        }
    }
}

fn load<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<StoredCall, V> {
    overlay.load(&key::call(scope.app, scope.conversation, seq))?.ok_or(ApplyError::Rejected(ErrorCode::EventNotFound))
}

fn open_seq<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Option<u64>, V> {
    Ok(overlay.load::<OpenCall>(&key::open_call(scope.app, scope.conversation, scope.actor))?.map(|open| open.seq))
}

fn oldest_seq<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<u64, V> {
    query::oldest_seq(overlay, scope.app, scope.conversation).map_err(ApplyError::View)
}

fn both_users<'a>(conversation: &'a ConversationId, call: &'a StoredCall) -> impl Iterator<Item = &'a UserId> {
    std::iter::once(&call.caller).chain(conversation.peer_of(&call.caller))
}

fn store_open<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64, call: &StoredCall) {
    overlay.store(key::call(scope.app, scope.conversation, seq), call);
    let due = CallDue { at_ms: call.due_ms(), app: scope.app.clone(), conversation: scope.conversation.clone(), seq };
    overlay.store(key::call_due(due.at_ms, scope.app, scope.conversation), &due);
}

fn remove_due<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, call: &StoredCall) {
    overlay.remove(key::call_due(call.due_ms(), scope.app, scope.conversation));
}

#[cfg(test)]
#[path = "call_tests.rs"]
mod tests;
