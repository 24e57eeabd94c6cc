//! Records which events belong to threads, as runs. So a reader of the main stream skips any number of them at once.

use crate::event::Event;
use crate::ids::{AppId, ConversationId};
use crate::state::key::{self, SeqOrder};
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::record::{Record, ThreadAnswer, ThreadRun};
use crate::state::view::View;

/// The message that the event changes. Pins are left out, because they are for the whole conversation.
fn changed_message(event: &Event) -> Option<u64> {
    match event {
        Event::Edited { target, .. }
        | Event::Recalled { target, .. }
        | Event::Reacted { target, .. }
        | Event::PollClosed { target, .. }
        | Event::Expired { target } => Some(*target),
        _ => None,
    }
}

/// The thread of the message at `seq`, if it is an answer.
pub(crate) fn thread_of<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Option<u64>, V> {
    let answer: Option<ThreadAnswer> = overlay.load(&key::thread_answer(scope.app, scope.conversation, seq))?;
    Ok(answer.map(|answer| answer.thread))
}

/// Adds the new event at `seq` to a run, if it is an answer or changes one.
pub(crate) fn record_event<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    event: &Event,
) -> ApplyResult<(), V> {
    let is_in_thread = match (event, changed_message(event)) {
        (Event::Message { relations: Some(relations), .. }, _) => relations.thread.is_some(),
        (_, Some(target)) => thread_of(overlay, scope, target)?.is_some(),
        _ => false,
    };
    if !is_in_thread {
        return Ok(());
    }
    let last_key = key::last_thread_run(scope.app, scope.conversation);
    let continued = overlay.load::<ThreadRun>(&last_key)?.filter(|run| run.last + 1 == seq);
    let run = ThreadRun { first: continued.map_or(seq, |run| run.first), last: seq, last_ms: overlay.time_ms };
    for order in SeqOrder::BOTH {
        overlay.store(key::thread_run(scope.app, scope.conversation, order, run.first), &run);
    }
    overlay.store(last_key, &run);
    Ok(())
}

/// Removes the runs that end below `oldest_seq`. `deleted` is the number of events that are deleted now.
pub(super) fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    oldest_seq: u64,
    deleted: usize,
) -> ApplyResult<(), V> {
    let oldest = overlay.scan(&key::thread_runs(app, conversation, SeqOrder::Oldest), deleted)?;
    for run in oldest.iter().map(|(_, run)| ThreadRun::from_bytes(run)).take_while(|run| run.last < oldest_seq) {
        for order in SeqOrder::BOTH {
            overlay.remove(key::thread_run(app, conversation, order, run.first));
        }
    }
    let last_key = key::last_thread_run(app, conversation);
    if overlay.load::<ThreadRun>(&last_key)?.is_some_and(|run| run.last < oldest_seq) {
        overlay.remove(last_key);
    }
    Ok(())
}
