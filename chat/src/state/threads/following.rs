//! The threads that members follow, and their read positions there. No other member learns of either.

use super::runs;
use crate::command::{Outcome, ThreadChange};
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::UserId;
use crate::limits;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::{Annotation, FollowedThread, FollowedThreads, Member, Slot, ThreadFollower, ThreadHead};
use crate::state::view::View;
use crate::state::{key, sequence};

/// For a read position, the outcome's seq is the new position.
pub(crate) fn change<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    thread: u64,
    change: ThreadChange,
) -> ApplyResult<Outcome, V> {
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    if let ThreadChange::Read { seq } = change {
        require(seq <= conversation.head, ErrorCode::SeqBeyondHead)?;
    }
    let mut followed = load(overlay, scope, scope.actor)?;
    match (change, followed.read(thread)) {
        (ThreadChange::Follow, Some(_)) | (ThreadChange::Leave | ThreadChange::Read { .. }, None) => Ok(done(true)),
        (ThreadChange::Follow, None) => {
            let last = require_thread(overlay, scope, &member, thread)?.map_or(thread, |head| head.last);
            follow(overlay, scope, scope.actor, thread, |_| last)?;
            Ok(done(false))
        }
        (ThreadChange::Leave, Some(_)) => {
            leave(overlay, scope, scope.actor, &mut followed, thread);
            let key = key::followed_threads(scope.app, scope.conversation, scope.actor);
            match followed.threads.is_empty() {
                true => overlay.remove(key),
                false => overlay.store(key, &followed),
            }
            Ok(done(false))
        }
        (ThreadChange::Read { seq }, Some(read)) if seq <= read => Ok(Outcome::Applied { seq: read, duplicate: true }),
        (ThreadChange::Read { seq }, Some(_)) => {
            follow(overlay, scope, scope.actor, thread, |_| seq)?;
            Ok(Outcome::Applied { seq, duplicate: false })
        }
    }
}

/// Returns the thread if the member can see its last answer, and none for a message that can begin a thread. Rejects
/// the command otherwise.
pub(super) fn require_thread<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    member: &Member,
    thread: u64,
) -> ApplyResult<Option<ThreadHead>, V> {
    if let Some(head) = overlay.load::<ThreadHead>(&key::thread(scope.app, scope.conversation, thread))? {
        sequence::require_visible(overlay, scope, member, head.last)?;
        return Ok(Some(head));
    }
    sequence::require_visible(overlay, scope, member, thread)?;
    let slot = sequence::find_event(overlay, scope, thread)?;
    require(runs::thread_of(overlay, scope, thread)?.is_none(), ErrorCode::InvalidField)?;
    if matches!(slot, Slot::Message { .. }) {
        return Ok(None);
    }
    let annotation: Option<Annotation> = overlay.load(&key::annotation(scope.app, scope.conversation, thread))?;
    let is_recalled = annotation.is_some_and(|annotation| annotation.recalled.is_some());
    Err(ApplyError::Rejected(if is_recalled { ErrorCode::MessageRecalled } else { ErrorCode::EventNotFound }))
}

/// Makes a member follow the thread. `position` gets the read position of a follower, and returns the new one.
pub(super) fn follow<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    thread: u64,
    position: impl FnOnce(Option<u64>) -> u64,
) -> ApplyResult<(), V> {
    let mut followed = load(overlay, scope, user)?;
    let before = followed.read(thread);
    let read = position(before);
    followed.threads.retain(|other| other.thread != thread);
    if followed.threads.len() >= limits::FOLLOWED_THREADS {
        let least_used = followed.threads[0].thread;
        leave(overlay, scope, user, &mut followed, least_used);
    }
    followed.threads.push(FollowedThread { thread, read });
    overlay.store(key::followed_threads(scope.app, scope.conversation, user), &followed);
    if before.is_none() {
        let follower = ThreadFollower { since_ms: overlay.time_ms };
        overlay.store(key::thread_follower(scope.app, scope.conversation, thread, user), &follower);
    }
    if before != Some(read) {
        emit_moved(overlay, scope, user, thread, Some(read));
    }
    Ok(())
}

/// Takes the thread out of `followed`, which the caller stores.
fn leave<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    followed: &mut FollowedThreads,
    thread: u64,
) {
    followed.threads.retain(|other| other.thread != thread);
    overlay.remove(key::thread_follower(scope.app, scope.conversation, thread, user));
    emit_moved(overlay, scope, user, thread, None);
}

/// Ends all threads of a user who is no longer a member. Returns true if there were any.
pub(crate) fn leave_all<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let FollowedThreads { threads } = load(overlay, scope, user)?;
    if threads.is_empty() {
        return Ok(false);
    }
    for followed in threads {
        overlay.remove(key::thread_follower(scope.app, scope.conversation, followed.thread, user));
    }
    overlay.remove(key::followed_threads(scope.app, scope.conversation, user));
    Ok(true)
}

fn load<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>, user: &UserId) -> ApplyResult<FollowedThreads, V> {
    Ok(overlay.load(&key::followed_threads(scope.app, scope.conversation, user))?.unwrap_or_default())
}

fn emit_moved<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    thread: u64,
    read: Option<u64>,
) {
    let app = scope.app.clone();
    let conversation = scope.conversation.clone();
    overlay.emit(Committed::ThreadMoved { app, conversation, user: user.clone(), thread, read });
}
