//! Writers: members who came to a live room by writing in it. The group is not in their lists.

use crate::ids::UserId;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::record::{Conversation, LiveWriter};
use crate::state::view::View;
use crate::state::{key, outbox};

pub(crate) fn is_writer<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    Ok(overlay.load::<LiveWriter>(&key::live_writer(scope.app, scope.conversation, user))?.is_some())
}

/// Marks the actor. The list gets an entry that it does not show, by which an erasure and a data copy find the room.
pub(crate) fn mark<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<(), V> {
    overlay.store(key::live_writer(scope.app, scope.conversation, scope.actor), &LiveWriter { seq });
    outbox::push_list_change(overlay, scope, scope.actor, seq, false)
}

/// Returns true if the user was a writer.
pub(crate) fn unmark<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let was_writer = is_writer(overlay, scope, user)?;
    if was_writer {
        overlay.remove(key::live_writer(scope.app, scope.conversation, user));
    }
    Ok(was_writer)
}

/// Makes a writer an ordinary member from the next event on. Returns false for all other users.
pub(crate) fn promote<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let was_writer = unmark(overlay, scope, user)?;
    if was_writer {
        outbox::push_list_change(overlay, scope, user, conversation.head + 1, true)?;
    }
    Ok(was_writer)
}
