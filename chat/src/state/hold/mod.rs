//! Preserves what commands remove or replace under a legal hold ([`crate::hold`]). The overlay notes every write to a
//! record with content, so a command needs no code for holds, and its outcome does not show that there is one.

mod content;

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::command::Outcome;
use crate::hold::{HoldCommand, Holdable, LegalHolds};
use crate::ids::{AppId, ConversationId, UserId};
use crate::lifecycle::UnderHold;
use crate::limits;
use crate::state::incidents::containment;
use crate::state::key::{self, Walk, hold::PreservedKind};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, Overwritten, done};
use crate::state::record::{HoldEnded, Preserved, PreservedContent, Record, Slot};
use crate::state::view::View;
use crate::state::walk::Piece;
use crate::state::{query, record, walk};
use crate::user::ItemKey;

/// Preserved records that are read or discarded at once.
const PAGE: usize = 64;

/// The compiler compares the declarations with the code that preserves.
const _: () = {
    let mut files = record::maps();
    while let [file, other_files @ ..] = files {
        let mut types = *file;
        while let [stored, other_types @ ..] = types {
            let has_code = matches!(stored.spaces, [space] if PreservedKind::in_space(*space).is_some());
            let is_declared = matches!(stored.lifecycle.hold, UnderHold::Preserved);
            assert!(has_code == is_declared, "a type that a hold preserves needs a `PreservedKind`, and no other");
            types = other_types;
        }
        files = other_files;
    }
};

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &HoldCommand) -> ApplyResult<Outcome, V> {
    match command {
        HoldCommand::Place { what, since_ms } => containment::copy_hold(overlay, what, *since_ms),
        HoldCommand::End { what, since_ms } => containment::end_copied_hold(overlay, what, *since_ms),
        HoldCommand::Discard { keys } => {
            let holds = holds_of(overlay)?;
            for key in keys.iter().filter(|key| Walk::Preserved.is_of(key)) {
                if overlay.load::<Preserved>(key)?.is_some_and(|record| !is_held(&holds, key, &record)) {
                    overlay.remove(key.clone());
                }
            }
            Ok(done(false))
        }
    }
}

fn holds_of<V: View>(overlay: &Overlay<'_, V>) -> ApplyResult<LegalHolds, V> {
    containment::legal_holds(overlay).map_err(ApplyError::View)
}

fn is_held(holds: &LegalHolds, key: &[u8], record: &Preserved) -> bool {
    let data = Holdable::Content { author: &record.author, conversation: record.conversation.as_ref() };
    key::app_of(key).is_some_and(|app| holds.covering(&app, data).is_some())
}

/// Runs after every command. `before` is the state before the entry.
pub(crate) fn preserve_overwritten<V: View>(overlay: &mut Overlay<'_, V>, before: &V) -> Result<(), V::Error> {
    if overlay.overwritten.is_empty() {
        return Ok(());
    }
    let overwritten = std::mem::take(&mut overlay.overwritten);
    let holds = containment::legal_holds(&*overlay)?;
    if holds.is_empty() {
        return Ok(());
    }
    for Overwritten { key, in_entry } in overwritten {
        let old = in_entry.map_or_else(|| before.get(&key), Ok)?.and_then(|value| content::of(&key, &value));
        let new = View::get(&*overlay, &key)?.and_then(|value| content::of(&key, &value));
        if old != new
            && let Some((app, old)) = key::app_of(&key).zip(old)
        {
            preserve(overlay, &holds, &app, old);
        }
    }
    Ok(())
}

/// Runs when a message or an edit loses its slot in the index.
pub(crate) fn preserve_event<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    author: &UserId,
    seq: u64,
    slot: Slot,
) -> ApplyResult<(), V> {
    let (Slot::Message { log_index, position } | Slot::Edit { log_index, position }) = slot else { return Ok(()) };
    preserve_in_conversation(overlay, scope, author, PreservedContent::Event { seq, log_index, position })
}

/// Runs when an edit replaces the files of the message `seq`. `slot` is that of its last version.
pub(crate) fn preserve_files<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    slot: Slot,
) -> ApplyResult<(), V> {
    let (Slot::Message { log_index, position } | Slot::Edit { log_index, position }) = slot else { return Ok(()) };
    preserve_in_conversation(overlay, scope, scope.actor, PreservedContent::ReplacedFiles { seq, log_index, position })
}

fn preserve_in_conversation<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    author: &UserId,
    content: PreservedContent,
) -> ApplyResult<(), V> {
    let holds = holds_of(overlay)?;
    let conversation = Some(scope.conversation.clone());
    preserve(overlay, &holds, scope.app, Preserved { author: author.clone(), conversation, content, removed_ms: 0 });
    Ok(())
}

/// The key is a digest of the record without its time, so that the same content is stored once.
fn preserve<V: View>(overlay: &mut Overlay<'_, V>, holds: &LegalHolds, app: &AppId, record: Preserved) {
    let key = key::hold::preserved(app, &record.author, blake3::hash(&record.to_bytes()).as_bytes());
    if is_held(holds, &key, &record) {
        let removed_ms = overlay.time_ms;
        overlay.store(key, &Preserved { removed_ms, ..record });
    }
}

/// A page of the author's preserved content in this shard.
pub fn preserved<V: View>(
    view: &V,
    app: &AppId,
    author: &UserId,
    after: Option<&[u8]>,
) -> Result<Piece<Preserved>, V::Error> {
    let records = view.scan(&key::hold::preserved(app, author, b""), after, PAGE)?;
    let next = records.last().filter(|_| records.len() == PAGE).map(|(key, _)| key.clone());
    Ok(Piece { items: records.iter().map(|(_, value)| Preserved::from_bytes(value)).collect(), next })
}

/// The author's reports and messages that still wait for a moderator, in the form in which they would be preserved.
pub fn open_reviews<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
) -> Result<Vec<Preserved>, V::Error> {
    let mut all = Vec::new();
    for prefix in [key::held_of(app, conversation, author), key::reports_of(app, conversation, author)] {
        let records = view.scan(&prefix, None, limits::REVIEWS_OF_USER)?;
        all.extend(records.iter().filter_map(|(key, value)| content::of(key, value)));
    }
    // A message that was recalled before the hold began is nowhere else.
    let reported = query::reported_messages(view, app, conversation, |message| message.author == *author)?;
    all.extend(reported.into_iter().map(|message| Preserved {
        author: message.author,
        conversation: Some(conversation.clone()),
        content: PreservedContent::Reviewed { id: message.id, body: message.body },
        removed_ms: 0,
    }));
    Ok(all)
}

/// Parses a pair of the state if it is preserved content, or a message that waits for a moderator.
pub fn parse_kept(key: &[u8], value: &[u8]) -> Option<(AppId, Preserved)> {
    let kept = match PreservedKind::of(key) {
        Some(PreservedKind::Reviewed | PreservedKind::Reported) => content::of(key, value),
        _ => Walk::Preserved.is_of(key).then(|| Preserved::from_bytes(value)),
    };
    key::app_of(key).zip(kept)
}

/// A page of the keys for [`HoldCommand::Discard`].
pub fn discardable<V: View>(view: &V, after: Option<Bytes>) -> Result<Piece<Bytes>, V::Error> {
    let holds = containment::legal_holds(view)?;
    let records = walk::pairs(view, Walk::Preserved, after, PAGE)?;
    let next = records.last().map(|(key, _)| key.clone());
    let free = records.into_iter().filter(|(key, value)| !is_held(&holds, key, &Preserved::from_bytes(value)));
    Ok(Piece { items: free.map(|(key, _)| key).collect(), next })
}

/// The present and former conversations of a user, including those with contacts that are only preserved (home shard).
pub fn conversations_of<V: View>(home: &V, app: &AppId, user: &UserId) -> Result<BTreeSet<ConversationId>, V::Error> {
    let mut all = query::conversations_that_know(home, app, user)?;
    let mut after: Option<Bytes> = None;
    loop {
        let page = preserved(home, app, user, after.as_deref())?;
        for record in page.items {
            if let PreservedContent::Item { key: ItemKey::Contact(other), .. } = record.content {
                all.insert(ConversationId::private(user.clone(), other));
            }
        }
        after = page.next;
        if after.is_none() {
            return Ok(all);
        }
    }
}

/// Returns true if retention must spare the conversation. Its shard knows two kinds of users whose lists may lack it:
/// members who have just joined, and authors of imported messages.
pub fn keeps_history<V: View>(
    holds: &LegalHolds,
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<bool, V::Error> {
    if holds.covering(app, Holdable::History(conversation)).is_some() {
        return Ok(true);
    }
    for user in holds.0.iter().filter(|hold| hold.what.app() == Some(app)).filter_map(|hold| hold.what.user()) {
        if query::member(view, app, conversation, user)?.is_some()
            || view.get(&key::imported_author(app, conversation, user))?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The time when the last hold ended, or 0 (metadata shard).
pub fn last_ended_ms<V: View>(meta: &V) -> Result<u64, V::Error> {
    Ok(meta.get(&key::hold::ended())?.map_or(0, |value| HoldEnded::from_bytes(&value).at_ms))
}

#[cfg(test)]
mod tests;
