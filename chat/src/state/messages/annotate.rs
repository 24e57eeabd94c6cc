//! Changes of messages: edits, recalls, reactions and pins. Each one is an event, and every changed message has a
//! record with its current state.
//!
//! A recalled message is removed from the index, and an event without a body takes its slot. So readers cannot find the
//! body any more, and the log record that contains it can be deleted, unless a legal hold preserves it.

use super::ids::first_use;
use super::{call, mention, poll, reactions};
use crate::app::is_system;
use crate::command::{Original, Outcome};
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Event, Mentions, Relations, Role, SealedBody};
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::level::since;
use crate::permission::Permission;
use crate::state::groups::{group, moderation};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Annotation, Conversation, Edit, InlineEvent, Member, Pins, Recall, Record, Slot};
use crate::state::threads::{answers, runs};
use crate::state::view::View;
use crate::state::{authors, hold, key, sequence};
use crate::{limits, text};

/// The number of annotations to read at once.
const TRIM_STEP: usize = 64;

pub(crate) fn edit<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
    client_msg_id: ClientMsgId,
    digest: [u8; 16],
    body: &SealedBody,
    mentions: Option<&Mentions>,
) -> ApplyResult<Outcome, V> {
    let id = match first_use(overlay, scope, client_msg_id, digest)? {
        Ok(id) => id,
        Err(outcome) => return Ok(outcome),
    };
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    moderation::require_may_annotate(overlay, scope, &conversation, &member)?;
    let mut annotation = load_annotation(overlay, scope, original.seq)?;
    require(original.author == *scope.actor, ErrorCode::Forbidden)?;
    require(annotation.recalled.is_none(), ErrorCode::MessageRecalled)?;
    let same_kind =
        body.kind == original.kind && !matches!(body.kind, BodyKind::Merged | BodyKind::Poll(_) | BodyKind::Call(_));
    require(same_kind && !original.fixed, ErrorCode::InvalidField)?;
    require(age(overlay, original) <= limits::EDIT_WINDOW_MS.min(original.window_ms), ErrorCode::TooLate)?;
    require(annotation.edits.len() < limits::EDITS, ErrorCode::LimitReached)?;
    if let Some(mentions) = mentions {
        mention::require_within_limits::<V>(mentions)?;
        require(mention::is_allowed(mentions, &conversation, &member), ErrorCode::Forbidden)?;
        let added = mention::replace(overlay, scope, mentions, original.seq)?;
        if let Some(thread) = runs::thread_of(overlay, scope, original.seq)? {
            let addressees = mention::addressees(overlay, scope, &added)?;
            answers::address(overlay, scope, thread, &addressees, original.seq)?;
        }
    }
    if original.kind == BodyKind::File && overlay.level >= since::REPLACED_FILES_ARE_PRESERVED {
        let last_version = annotation.edits.last().map_or(original.seq, |edit| edit.seq);
        let slot = sequence::find_event(overlay, scope, last_version)?;
        hold::preserve_files(overlay, scope, original.seq, slot)?;
    }
    annotation.edits.push(Edit { seq: conversation.head + 1, time_ms: overlay.time_ms, client_msg_id });
    store(overlay, scope, original.seq, &annotation);
    let target = original.seq;
    let by = scope.actor.clone();
    let body = Some(body.clone());
    let seq = append_event(overlay, scope, conversation, member, Event::Edited { target, by, client_msg_id, body })?;
    id.keep(overlay, scope, seq);
    Ok(made(seq))
}

/// The author can recall a message for a limited time, moderators at any time.
pub(crate) fn recall<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
) -> ApplyResult<Outcome, V> {
    let (mut conversation, mut member) = sequence::require_member(overlay, scope)?;
    let annotation = load_annotation(overlay, scope, original.seq)?;
    if let Some(Recall { seq, .. }) = annotation.recalled {
        return Ok(Outcome::Applied { seq, duplicate: true });
    }
    if !has_group_permission(overlay, scope, &member, Permission::Moderate)? && !is_system(scope.actor) {
        require(original.author == *scope.actor, ErrorCode::Forbidden)?;
        let is_note = scope.conversation.peer_of(scope.actor) == Some(scope.actor);
        let is_recent = age(overlay, original) <= limits::RECALL_WINDOW_MS.min(original.window_ms);
        require(is_recent || is_note && overlay.level >= since::NOTES_STAY_RECALLABLE, ErrorCode::TooLate)?;
    }
    if original.kind.is_call() {
        call::end_if_open(overlay, scope, original.seq)?;
        // The call's last event has changed both records.
        (conversation, member) = sequence::require_member(overlay, scope)?;
    }
    let by = scope.actor.clone();
    let recall = Recall { seq: conversation.head + 1, by: by.clone(), expired: false };
    remove_content(overlay, scope, original, annotation, recall)?;
    append_event(overlay, scope, conversation, member, Event::Recalled { target: original.seq, by }).map(made)
}

/// Expires a message, unless it was already removed.
pub(crate) fn expire<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
) -> ApplyResult<(), V> {
    let Some(conversation) = sequence::conversation(overlay, scope)? else { return Ok(()) };
    if remove_expired(overlay, scope, original, conversation.head + 1)? {
        sequence::append(overlay, scope, conversation, Event::Expired { target: original.seq })?;
    }
    Ok(())
}

/// Removes the content of a message that expires with the event `seq`. Returns false if it was already removed.
pub(crate) fn remove_expired<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
    seq: u64,
) -> ApplyResult<bool, V> {
    let annotation = match load_annotation(overlay, scope, original.seq) {
        Ok(annotation) if annotation.recalled.is_none() => annotation,
        Ok(_) | Err(ApplyError::Rejected(_)) => return Ok(false),
        Err(error) => return Err(error),
    };
    let recall = Recall { seq, by: original.author.clone(), expired: true };
    remove_content(overlay, scope, original, annotation, recall)?;
    Ok(true)
}

/// Removes the message together with its reactions, its pin and its votes.
fn remove_content<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
    mut annotation: Annotation,
    recall: Recall,
) -> ApplyResult<(), V> {
    remove_bodies(overlay, scope, original, &annotation.edits)?;
    mention::forget(overlay, scope, original.seq)?;
    poll::recall(overlay, scope, original.seq, original.kind)?;
    if annotation.pinned {
        let mut pins = pins(overlay, scope)?;
        pins.seqs.retain(|seq| *seq != original.seq);
        overlay.store(key::pins(scope.app, scope.conversation), &pins);
    }
    reactions::remove_further(overlay, scope.app, scope.conversation, original.seq, &annotation)?;
    annotation.recalled = Some(recall);
    annotation.reactions = Vec::new();
    annotation.pinned = false;
    store(overlay, scope, original.seq, &annotation);
    Ok(())
}

pub(crate) fn react<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    target: u64,
    reaction: &str,
    on: bool,
) -> ApplyResult<Outcome, V> {
    let max_bytes =
        if overlay.level >= since::LONGER_REACTIONS { limits::REACTION_BYTES } else { limits::REACTION_BYTES_ONCE };
    require(text::check_reaction(reaction).is_ok() && reaction.len() <= max_bytes, ErrorCode::InvalidField)?;
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    moderation::require_may_annotate(overlay, scope, &conversation, &member)?;
    // A member who has left and returned can still take a reaction back.
    if on {
        sequence::require_visible(overlay, scope, &member, target)?;
    }
    let mut annotation = load_annotation(overlay, scope, target)?;
    require(annotation.recalled.is_none(), ErrorCode::MessageRecalled)?;
    if !reactions::change(overlay, scope, target, &mut annotation, reaction, on)? {
        return Ok(done(true));
    }
    store(overlay, scope, target, &annotation);
    let event = Event::Reacted { target, by: scope.actor.clone(), reaction: reaction.to_owned(), on };
    append_event(overlay, scope, conversation, member, event).map(made)
}

/// Both users can pin in a private conversation. In a group it needs a permission, unless the group lets all members pin.
pub(crate) fn pin<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    target: u64,
    on: bool,
) -> ApplyResult<Outcome, V> {
    let (conversation, member) = sequence::require_member(overlay, scope)?;
    moderation::require_may_annotate(overlay, scope, &conversation, &member)?;
    let private = matches!(scope.conversation, ConversationId::Private(..));
    let may_pin = private
        || has_group_permission(overlay, scope, &member, Permission::Pin)?
        || group::settings(overlay, scope)?.lets_members_pin();
    require(may_pin, ErrorCode::Forbidden)?;
    // A pin can always be removed, because it takes one of few places.
    if on {
        sequence::require_visible(overlay, scope, &member, target)?;
    }
    let mut annotation = load_annotation(overlay, scope, target)?;
    require(annotation.recalled.is_none(), ErrorCode::MessageRecalled)?;
    if annotation.pinned == on {
        return Ok(done(true));
    }
    let mut pins = pins(overlay, scope)?;
    if on {
        require(pins.seqs.len() < limits::PINS, ErrorCode::LimitReached)?;
        pins.seqs.push(target);
    } else {
        pins.seqs.retain(|seq| *seq != target);
    }
    overlay.store(key::pins(scope.app, scope.conversation), &pins);
    annotation.pinned = on;
    store(overlay, scope, target, &annotation);
    let by = scope.actor.clone();
    let event = if on { Event::Pinned { target, by } } else { Event::Unpinned { target, by } };
    append_event(overlay, scope, conversation, member, event).map(made)
}

/// Removes annotations, mentions, audiences and pins of events below `oldest_seq`, which are deleted.
pub(crate) fn trim<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    oldest_seq: u64,
) -> ApplyResult<(), V> {
    remove_below(overlay, &key::mentions_by_message(app, conversation), oldest_seq)?;
    remove_below(overlay, &key::audiences(app, conversation), oldest_seq)?;
    let prefix = key::annotations(app, conversation);
    loop {
        let records = overlay.scan(&prefix, TRIM_STEP)?;
        let mut removed = 0;
        for (key, value) in records {
            let Some(seq) = key::parse_annotation(&key, &prefix).filter(|seq| *seq < oldest_seq) else { break };
            reactions::remove_further(overlay, app, conversation, seq, &Annotation::from_bytes(&value))?;
            overlay.remove(key);
            removed += 1;
        }
        if removed < TRIM_STEP {
            break;
        }
    }
    let key = key::pins(app, conversation);
    let Some(mut pins) = overlay.load::<Pins>(&key)? else { return Ok(()) };
    let before = pins.seqs.len();
    pins.seqs.retain(|seq| *seq >= oldest_seq);
    if pins.seqs.len() < before {
        overlay.store(key, &pins);
    }
    Ok(())
}

/// Removes the records under `prefix` whose keys end with a lower seq.
fn remove_below<V: View>(overlay: &mut Overlay<'_, V>, prefix: &[u8], oldest_seq: u64) -> ApplyResult<(), V> {
    loop {
        let mut records = overlay.scan(prefix, TRIM_STEP)?;
        records.retain(|(key, _)| key::SeqOrder::Oldest.seq(key).is_some_and(|seq| seq < oldest_seq));
        let is_last = records.len() < TRIM_STEP;
        for (key, _) in records {
            overlay.remove(key);
        }
        if is_last {
            return Ok(());
        }
    }
}

/// The annotation of the message at `seq`, which must exist or have been recalled.
pub(crate) fn load_annotation<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Annotation, V> {
    let slot = sequence::find_event(overlay, scope, seq)?;
    let annotation: Option<Annotation> = overlay.load(&key::annotation(scope.app, scope.conversation, seq))?;
    let recalled = annotation.as_ref().is_some_and(|annotation| annotation.recalled.is_some());
    require(recalled || matches!(slot, Slot::Message { .. }), ErrorCode::EventNotFound)?;
    Ok(annotation.unwrap_or_default())
}

fn store<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64, annotation: &Annotation) {
    overlay.store(key::annotation(scope.app, scope.conversation, seq), annotation);
}

fn pins<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Pins, V> {
    Ok(overlay.load(&key::pins(scope.app, scope.conversation))?.unwrap_or_default())
}

/// Returns true if the actor is an admin of the group or has this permission.
pub(super) fn has_group_permission<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    member: &Member,
    permission: Permission,
) -> ApplyResult<bool, V> {
    if matches!(scope.conversation, ConversationId::Private(..)) {
        return Ok(false);
    }
    Ok(member.role >= Role::Admin || group::settings(overlay, scope)?.grants(scope.actor, permission))
}

fn age<V: View>(overlay: &Overlay<'_, V>, original: &Original) -> u64 {
    overlay.time_ms.saturating_sub(original.time_ms)
}

/// Replaces a message and its edits by events without bodies.
fn remove_bodies<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    original: &Original,
    edits: &[Edit],
) -> ApplyResult<(), V> {
    let Original { seq, author, client_msg_id, time_ms, .. } = original.clone();
    // An answer keeps its place in its thread.
    let relations = runs::thread_of(overlay, scope, seq)?.map(|thread| Box::new(Relations::in_thread(thread)));
    let message = Event::Message { author: author.clone(), client_msg_id, body: None, relations };
    replace(overlay, scope, &author, seq, InlineEvent { time_ms, event: message })?;
    for Edit { seq: edited, time_ms, client_msg_id } in edits.iter().copied() {
        let event = Event::Edited { target: seq, by: author.clone(), client_msg_id, body: None };
        replace(overlay, scope, &author, edited, InlineEvent { time_ms, event })?;
    }
    Ok(())
}

fn replace<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    author: &UserId,
    seq: u64,
    event: InlineEvent,
) -> ApplyResult<(), V> {
    let (page, slot_index) = key::page_of(seq);
    let page = overlay.page(&key::index_page(scope.app, scope.conversation, page))?;
    let slot = page.slots.get_mut(slot_index).expect("a kept event has its slot");
    let removed = std::mem::replace(slot, Slot::Inline);
    hold::preserve_event(overlay, scope, author, seq, removed)?;
    let inline_key = key::inline(scope.app, scope.conversation, seq);
    overlay.store(inline_key.clone(), &event);
    authors::add(overlay, scope, &inline_key)
}

/// Appends an event. If the actor had read everything before, the actor's own event also counts as read.
pub(super) fn append_event<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: Conversation,
    mut member: Member,
    event: Event,
) -> ApplyResult<u64, V> {
    if member.read == conversation.head {
        member.read += 1;
        sequence::store_member(overlay, scope, scope.actor, &member);
    }
    sequence::append(overlay, scope, conversation, event)
}

#[cfg(test)]
#[path = "annotate_tests.rs"]
mod tests;
