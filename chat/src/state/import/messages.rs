//! Imported messages and their changes. The rules about who may write, and when, held in the source and do not apply.

use super::progress::ImportProgress;
use crate::command::Original;
use crate::errors::ErrorCode;
use crate::event::{Event, Relations, Role};
use crate::ids::{ClientMsgId, ConversationId};
use crate::import::{ImportContent, ImportItem};
use crate::poll::PollTally;
use crate::state::groups::pair;
use crate::state::messages::{annotate, life, poll, reactions};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Annotation, Ballot, Conversation, Edit, ImportedId, Member, Pins, StoredPoll, ThreadHead};
use crate::state::threads::{answers, runs};
use crate::state::view::View;
use crate::state::{key, sequence};
use crate::{limits, text};

pub(super) fn add<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
) -> ApplyResult<ImportedId, V> {
    let ImportContent::Message { body, relations, thread, .. } = &item.content else {
        return Err(ApplyError::Rejected(ErrorCode::InvalidField));
    };
    let scope = progress.scope(&item.user);
    let mut relations = relations.as_deref().cloned().unwrap_or_default();
    require_valid(&scope, &relations)?;
    require(!body.kind.is_call(), ErrorCode::InvalidField)?;
    poll::require_valid(body.kind, &relations)?;
    let conversation = match sequence::conversation(overlay, &scope)? {
        Some(conversation) => conversation,
        None => create_private(overlay, &scope, item.time_ms)?,
    };
    let thread = match thread {
        Some(first) if relations.only_to.is_empty() => find_thread(overlay, &scope, *first)?,
        _ => None,
    };
    relations.thread = thread.and_then(|first| Relations::in_thread(first).thread);
    let event = Event::Message {
        author: item.user.clone(),
        client_msg_id: item.id,
        body: Some(body.clone()),
        relations: (relations != Relations::default()).then(|| Box::new(relations.clone())),
    };
    let seq = progress.append(overlay, conversation, (&item.user, item.time_ms), event)?;
    let fixed = relations.is_fixed();
    overlay.at_time(item.time_ms, |overlay| {
        poll::begin(overlay, &scope, seq, body.kind, Some(&relations));
        if let Some(thread) = thread {
            answers::store(overlay, &scope, thread, seq)?;
        }
        let author = item.user.clone();
        let ImportItem { id: client_msg_id, time_ms, .. } = *item;
        let original = Original { seq, author, client_msg_id, time_ms, kind: body.kind, fixed, window_ms: u64::MAX };
        life::remember_expiry(overlay, &scope, &relations, original)
    })?;
    progress.tally.messages += 1;
    *progress.authors.entry(item.user.clone()).or_default() += 1;
    let editor = (!fixed && !body.kind.is_poll()).then(|| ImportedId::editor_of(item.id, &item.user));
    Ok(ImportedId { seq, is_sent: false, editor })
}

fn require_valid<E>(scope: &CommandScope<'_>, relations: &Relations) -> Result<(), ApplyError<E>> {
    let Relations { reply_to, mentions, only_to, life, .. } = relations;
    if let ConversationId::Private(..) = scope.conversation {
        require(scope.conversation.peer_of(scope.actor).is_some(), ErrorCode::NotAMember)?;
        require(only_to.is_empty(), ErrorCode::InvalidField)?;
    }
    require(reply_to.is_none() && !life.burn, ErrorCode::InvalidField)?;
    let fits = mentions.users.len() <= limits::MENTION_USERS && mentions.roles.len() <= limits::MENTION_ROLES;
    require(fits && only_to.len() <= limits::TARGET_USERS, ErrorCode::LimitReached)
}

/// Stores the members of a new private conversation. A group must exist before its first message.
fn create_private<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    created_ms: u64,
) -> ApplyResult<Conversation, V> {
    let peer = scope.conversation.peer_of(scope.actor).ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    for user in [scope.actor, peer] {
        sequence::store_member(overlay, scope, user, &Member::new(Role::Member, 1, 0));
    }
    Ok(Conversation {
        name: None,
        created_by: scope.actor.clone(),
        created_ms,
        head: 0,
        members: if peer == scope.actor { 1 } else { 2 },
        digest: [0; 32],
        guarded: pair::has_block(overlay, scope)?,
    })
}

/// The seq of a thread's first message. `None` if that is gone without earlier answers: then the answer joins the main
/// stream, where members find it.
fn find_thread<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    first: ClientMsgId,
) -> ApplyResult<Option<u64>, V> {
    let known: Option<ImportedId> = overlay.load(&key::imported_id(scope.app, scope.conversation, first))?;
    let Some(ImportedId { seq, .. }) = known else { return Ok(None) };
    if overlay.load::<ThreadHead>(&key::thread(scope.app, scope.conversation, seq))?.is_some() {
        return Ok(Some(seq));
    }
    let can_begin =
        living_annotation(overlay, scope, seq)?.is_some() && runs::thread_of(overlay, scope, seq)?.is_none();
    Ok(can_begin.then_some(seq))
}

/// `None` if the message at `seq` was recalled, has expired or is deleted.
fn living_annotation<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Option<Annotation>, V> {
    match annotate::load_annotation(overlay, scope, seq) {
        Ok(annotation) => Ok(annotation.recalled.is_none().then_some(annotation)),
        Err(ApplyError::Rejected(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Adds an edit, a reaction, a pin or a part of a poll to an imported message, unless that is gone.
pub(super) fn change<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
    known: ImportedId,
) -> ApplyResult<(), V> {
    let scope = progress.scope(&item.user);
    let target = known.seq;
    let Some(mut annotation) = living_annotation(overlay, &scope, target)? else { return Ok(()) };
    let by = item.user.clone();
    match &item.content {
        ImportContent::Edit { message, edited_ms, body } => {
            // The later edit counts, whether it was made here or in the source.
            if annotation.edits.last().is_some_and(|last| last.time_ms >= *edited_ms) {
                return Ok(());
            }
            require(known.may_be_edited_by(*message, &by) && !body.kind.is_poll(), ErrorCode::Forbidden)?;
            require(annotation.edits.len() < limits::EDITS, ErrorCode::LimitReached)?;
            let conversation = progress.stored(overlay)?;
            let event = Event::Edited { target, by: by.clone(), client_msg_id: item.id, body: Some(body.clone()) };
            let seq = progress.append(overlay, conversation, (&by, item.time_ms), event)?;
            annotation.edits.push(Edit { seq, time_ms: *edited_ms, client_msg_id: item.id });
            progress.edited.push(target);
            progress.tally.edits += 1;
            *progress.authors.entry(by).or_default() += 1;
        }
        ImportContent::Reaction { reaction, .. } => {
            let is_valid = text::check_reaction(reaction).is_ok() && reaction.len() <= limits::REACTION_BYTES;
            require(is_valid, ErrorCode::InvalidField)?;
            if !reactions::change(overlay, &scope, target, &mut annotation, reaction, true)? {
                return Ok(());
            }
            let event = Event::Reacted { target, by, reaction: reaction.clone(), on: true };
            progress.announce_change(overlay, (&item.user, target), event)?;
            progress.tally.reactions += 1;
        }
        ImportContent::Pin { .. } if !annotation.pinned => {
            let pins_key = key::pins(scope.app, scope.conversation);
            let mut pins: Pins = overlay.load(&pins_key)?.unwrap_or_default();
            require(pins.seqs.len() < limits::PINS, ErrorCode::LimitReached)?;
            pins.seqs.push(target);
            overlay.store(pins_key, &pins);
            annotation.pinned = true;
            progress.announce_change(overlay, (&item.user, target), Event::Pinned { target, by })?;
            progress.tally.pins += 1;
        }
        _ => return change_poll(overlay, progress, item, target),
    }
    overlay.store(key::annotation(scope.app, scope.conversation, target), &annotation);
    Ok(())
}

/// A poll that has a vote from here keeps its counts.
fn change_poll<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
    seq: u64,
) -> ApplyResult<(), V> {
    let scope = progress.scope(&item.user);
    let poll_key = key::poll(scope.app, scope.conversation, seq);
    let Some(mut stored) = overlay.load::<StoredPoll>(&poll_key)?.filter(|poll| poll.tally.version == 0) else {
        return Ok(());
    };
    match &item.content {
        ImportContent::Vote { choices, .. } => {
            require(!choices.is_empty() && stored.rules.allows(choices), ErrorCode::InvalidField)?;
            let ballot = Ballot { choices: choices.clone(), time_ms: item.time_ms };
            overlay.store(key::ballot(scope.app, scope.conversation, seq, &item.user), &ballot);
            progress.authors.entry(item.user.clone()).or_default();
        }
        ImportContent::PollResult { counts, voters, is_closed, .. } => {
            let is_possible = *voters <= u64::from(u32::MAX) && counts.iter().all(|count| count <= voters);
            require(is_possible && counts.len() == stored.tally.counts.len(), ErrorCode::InvalidField)?;
            stored.tally = PollTally { counts: counts.clone(), voters: *voters, version: *voters };
            // Otherwise the leader would close it with an event of today.
            if stored.closed_seq.is_none() && (*is_closed || stored.has_ended(overlay.time_ms)) {
                let closed_seq = progress.stored(overlay)?.head + 1;
                let event = poll::mark_closed(overlay, &scope, seq, stored, closed_seq);
                progress.append_undated(overlay, &item.user, event)?;
            } else {
                overlay.store(poll_key, &stored);
            }
        }
        _ => {}
    }
    Ok(())
}
