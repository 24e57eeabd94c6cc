//! Checks answers, adds them to their threads, and removes those that retention deletes.

use std::ops::Range;

use super::{following, runs};
use crate::errors::ErrorCode;
use crate::event::{InThread, Relations};
use crate::ids::{AppId, ConversationId, UserId};
use crate::import::is_imported;
use crate::state::key::{self, SeqOrder};
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Slot, ThreadAnswer, ThreadHead, ThreadRun};
use crate::state::sequence;
use crate::state::view::View;

/// Rejects an answer that its thread cannot have. Other messages pass without a read.
pub(crate) fn require_valid<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    relations: &Relations,
) -> ApplyResult<(), V> {
    let Some(thread) = &relations.thread else { return Ok(()) };
    // All members see the same count, and reading a thread does not move the position that burns messages.
    require(relations.only_to.is_empty() && !relations.life.burn, ErrorCode::InvalidField)?;
    let (_, member) = sequence::require_member(overlay, scope)?;
    let head = following::require_thread(overlay, scope, &member, thread.first)?;
    // The proposer names the author only if all members can read the message.
    require(head.is_some() || thread.first_author.is_some(), ErrorCode::EventNotFound)
}

/// Adds the new message at `seq` to its thread. `addressees` are the other members whom it is meant for.
pub(crate) fn add<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    InThread { first, first_author }: &InThread,
    addressees: &[UserId],
    seq: u64,
) -> ApplyResult<(), V> {
    let CommandScope { actor, .. } = scope;
    let thread = *first;
    let before = store(overlay, scope, thread, seq)?;
    if let (None, Some(author)) = (before, first_author)
        && author != *actor
        && sequence::member(overlay, scope, author)?.is_some()
    {
        following::follow(overlay, scope, author, thread, |read| read.unwrap_or(thread))?;
    }
    address(overlay, scope, thread, addressees, seq)?;
    if !sequence::is_app_outside(scope, actor) {
        // Answers that a follower has not read stay unread: they may have arrived while this one was written.
        let previous = before.map_or(thread, |head| head.last);
        following::follow(overlay, scope, actor, thread, |read| read.filter(|read| *read < previous).unwrap_or(seq))?;
    }
    Ok(())
}

/// Makes members follow the thread from the answer at `seq` on, unless they follow it already.
pub(crate) fn address<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    thread: u64,
    addressees: &[UserId],
    seq: u64,
) -> ApplyResult<(), V> {
    for user in addressees {
        following::follow(overlay, scope, user, thread, |read| read.unwrap_or(seq - 1))?;
    }
    Ok(())
}

/// Returns true if the thread has no answer yet, or ends with an imported one, which has made no followers.
pub(crate) fn is_new<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>, thread: u64) -> ApplyResult<bool, V> {
    let head: Option<ThreadHead> = overlay.load(&key::thread(scope.app, scope.conversation, thread))?;
    let Some(head) = head else { return Ok(true) };
    let slot = sequence::find_event(overlay, scope, head.last)?;
    Ok(matches!(slot, Slot::Message { position, .. } if is_imported(position)))
}

/// Stores the message at `seq` as the last answer of its thread. Returns the thread as it was before.
pub(crate) fn store<V: View>(
    overlay: &mut Overlay<'_, V>,
    CommandScope { app, conversation, .. }: &CommandScope<'_>,
    thread: u64,
    seq: u64,
) -> ApplyResult<Option<ThreadHead>, V> {
    let head_key = key::thread(app, conversation, thread);
    let before: Option<ThreadHead> = overlay.load(&head_key)?;
    let count = before.map_or(0, |head| head.count) + 1;
    let last_ms = overlay.time_ms;
    overlay.store(head_key, &ThreadHead { count, last: seq, last_ms });
    let answer = ThreadAnswer { thread };
    overlay.store(key::thread_answer(app, conversation, seq), &answer);
    for order in SeqOrder::BOTH {
        overlay.store(order.key(&key::thread_order(app, conversation, thread, order), seq), &answer);
    }
    Ok(before)
}

/// Removes the events in `deleted` from their threads. A thread ends with its last answer.
pub(crate) fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    deleted: Range<u64>,
) -> ApplyResult<(), V> {
    if overlay.load::<ThreadRun>(&key::last_thread_run(app, conversation))?.is_none() {
        return Ok(());
    }
    for seq in deleted.clone() {
        let answer_key = key::thread_answer(app, conversation, seq);
        let Some(ThreadAnswer { thread }) = overlay.load(&answer_key)? else { continue };
        overlay.remove(answer_key);
        for order in SeqOrder::BOTH {
            overlay.remove(order.key(&key::thread_order(app, conversation, thread, order), seq));
        }
        let head_key = key::thread(app, conversation, thread);
        match overlay.load::<ThreadHead>(&head_key)? {
            Some(head) if head.count > 1 => overlay.store(head_key, &ThreadHead { count: head.count - 1, ..head }),
            _ => overlay.remove(head_key),
        }
    }
    runs::trim(overlay, app, conversation, deleted.end, (deleted.end - deleted.start) as usize)
}
