//! Keeps the index of a group's records of ids and inline events by their authors (ADR 144).

use bytes::Bytes;

use crate::ids::{AppId, ConversationId};
use crate::level;
use crate::state::key::authors::SPACES;
use crate::state::key::{self, Space};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay};
use crate::state::record::{AuthorEntry, AuthorIndexing, InlineEvent};
use crate::state::view::View;
use crate::stored::space_of;

/// Old records of a group that one log entry indexes. All replicas must have the same number.
const STEP: usize = 16;

fn is_indexed(conversation: &ConversationId, level: u16) -> bool {
    level >= level::SEGMENTS && matches!(conversation, ConversationId::Group(_))
}

/// Indexes a record of ids, or an inline event that is already stored.
pub(crate) fn add<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, key: &[u8]) -> ApplyResult<(), V> {
    if let Some(entry) = entry_of(overlay, scope.app, scope.conversation, key)? {
        overlay.store(entry, &AuthorEntry {});
    }
    Ok(())
}

/// Indexes a new record of the actor's ids, without a read.
pub(crate) fn add_ids<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, key: &[u8]) {
    if is_indexed(scope.conversation, overlay.level)
        && let Some((space, rest)) = split(key)
    {
        let entry = key::authors::entry(scope.app, scope.conversation, scope.actor.as_str(), space, rest);
        overlay.store(entry, &AuthorEntry {});
    }
}

/// Must run before the record under `key` is removed.
pub(crate) fn remove<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    key: &[u8],
) -> ApplyResult<(), V> {
    if let Some(entry) = entry_of(overlay, app, conversation, key)? {
        overlay.remove(entry);
    }
    Ok(())
}

/// Indexes some old records when the event `seq` is appended, so the index catches up with a group that grows.
pub(crate) fn catch_up<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<(), V> {
    if !is_indexed(scope.conversation, overlay.level) {
        return Ok(());
    }
    let indexing_key = key::authors::indexing(scope.app, scope.conversation);
    let log_index = overlay.log_index;
    let Some(indexing) = overlay.load::<AuthorIndexing>(&indexing_key)? else {
        // The first step waits: a scan would miss pages of ids that this entry wrote before it raised the level.
        let spaces_done = if seq == 1 { SPACES.len() as u8 } else { 0 };
        overlay.store(indexing_key, &AuthorIndexing { log_index, spaces_done, after: None });
        return Ok(());
    };
    let Some(space) = SPACES.get(usize::from(indexing.spaces_done)).copied() else { return Ok(()) };
    if indexing.log_index == log_index {
        return Ok(());
    }
    let prefix = key::all_in(scope.app, scope.conversation, space);
    let records = View::scan(&*overlay, &prefix, indexing.after.as_deref(), STEP).map_err(ApplyError::View)?;
    for (key, _) in &records {
        add(overlay, scope, key)?;
    }
    let after = records.get(STEP - 1).map(|(key, _)| key.clone());
    let spaces_done = indexing.spaces_done + u8::from(after.is_none());
    overlay.store(indexing_key, &AuthorIndexing { log_index, spaces_done, after });
    Ok(())
}

fn entry_of<V: View>(
    overlay: &Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    key: &[u8],
) -> ApplyResult<Option<Bytes>, V> {
    let Some((space, rest)) = split(key).filter(|_| is_indexed(conversation, overlay.level)) else { return Ok(None) };
    let entry = |author: &str| key::authors::entry(app, conversation, author, space, rest);
    if space != Space::Inline as u8 {
        return Ok(key::author_of_ids(rest, &[], space).map(entry));
    }
    let inline: Option<InlineEvent> = overlay.load(key)?;
    Ok(inline.and_then(|inline| inline.event.actor().map(|actor| entry(actor.as_str()))))
}

/// Returns a key's space, and what follows its conversation.
fn split(key: &[u8]) -> Option<(u8, &[u8])> {
    Some((space_of(key)?, key::split_part(key::rest_of(key)?)?.1))
}
