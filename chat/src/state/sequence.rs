//! Appends events: assigns the next seq, a slot in the index and a new digest.

use crate::app::is_system;
use crate::call::CallCommand;
use crate::command::ConversationCommand;
use crate::errors::ErrorCode;
use crate::event::{Committed, Event, Role, SequencedEvent};
use crate::group::{GroupSettings, Visibility};
use crate::ids::{ConversationId, UserId};
use crate::level::since;
use crate::poll::PollCommand;
use crate::state::key::{self, page_of};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Conversation, Floor, InlineEvent, Member, Slot, chain_digest};
use crate::state::threads::runs;
use crate::state::view::View;
use crate::state::{audience, authors, outbox};

pub(crate) fn conversation<V: View>(
    work: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<Option<Conversation>, V> {
    work.load(&key::conversation(scope.app, scope.conversation))
}

pub(crate) fn member<V: View>(
    work: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<Option<Member>, V> {
    work.load(&key::member(scope.app, scope.conversation, user))
}

/// Returns the conversation and the actor's membership, or rejects the command with `NotAMember`.
pub(crate) fn require_member<V: View>(
    work: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<(Conversation, Member), V> {
    let member = match is_app_outside(scope, scope.actor) {
        true => Some(Member::new(Role::Owner, 1, 0)),
        false => member(work, scope, scope.actor)?.or(work.newcomer),
    };
    let (Some(conversation), Some(member)) = (conversation(work, scope)?, member) else {
        return Err(ApplyError::Rejected(ErrorCode::NotAMember));
    };
    Ok((conversation, member))
}

/// Returns true for the app itself where it is not a member. In a group it has the owner's permissions; in private
/// conversations of its users it can recall messages.
pub(crate) fn is_app_outside(scope: &CommandScope<'_>, user: &UserId) -> bool {
    is_system(user) && scope.conversation.peer_of(user).is_none()
}

/// Rejects commands of the app itself that only a member can execute.
pub(crate) fn require_allowed_for_app<E>(
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
    level: u16,
) -> Result<(), ApplyError<E>> {
    let is_group = matches!(scope.conversation, ConversationId::Group(_));
    let is_allowed = match command {
        ConversationCommand::Recall { .. } => true,
        ConversationCommand::CreateGroupWith { .. } | ConversationCommand::Restore => is_group,
        ConversationCommand::Poll { command } => !matches!(command, PollCommand::Vote { .. }),
        ConversationCommand::Call { command } => matches!(command, CallCommand::End { .. } | CallCommand::Due { .. }),
        ConversationCommand::Send { .. }
        | ConversationCommand::Invite { .. }
        | ConversationCommand::Kick { .. }
        | ConversationCommand::SetRole { .. }
        | ConversationCommand::ChangeGroup { .. }
        | ConversationCommand::SetPicture { .. }
        | ConversationCommand::SetLive { .. }
        | ConversationCommand::Ban { .. }
        | ConversationCommand::Unban { .. }
        | ConversationCommand::Mute { .. }
        | ConversationCommand::Unmute { .. }
        | ConversationCommand::Dissolve => is_group,
        ConversationCommand::Edit { .. } | ConversationCommand::EditWithMentions { .. } => {
            is_group && level >= since::APP_EDITS_IN_GROUPS
        }
        ConversationCommand::Pin { .. } => is_group && level >= since::APP_PINS,
        ConversationCommand::RevokeInvite { .. } => is_group && level >= since::ACCESS_ENDS,
        _ => false,
    };
    require(is_allowed || !is_app_outside(scope, scope.actor), ErrorCode::Forbidden)
}

pub(crate) fn store_member<V: View>(
    work: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    member: &Member,
) {
    if is_app_outside(scope, user) {
        return;
    }
    work.store(key::member(scope.app, scope.conversation, user), member);
}

/// Returns the position of the event at `seq`. Rejects the command if the event is deleted or does not exist.
pub(crate) fn find_event<V: View>(work: &Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<Slot, V> {
    let floor: Floor = work.load(&key::floor(scope.app, scope.conversation))?.unwrap_or_default();
    let (page, slot_index) = page_of(seq);
    // There is no slot beyond the head.
    let slot = match seq >= floor.oldest_seq {
        true => work.slot(&key::index_page(scope.app, scope.conversation, page), slot_index)?,
        false => None,
    };
    slot.ok_or(ApplyError::Rejected(ErrorCode::EventNotFound))
}

/// Rejects the command if the group hides the event at `seq` from the member, as if the event did not exist.
pub(crate) fn require_visible<V: View>(
    work: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    member: &Member,
    seq: u64,
) -> ApplyResult<(), V> {
    if seq >= member.joined || work.level < since::ONLY_VISIBLE_EVENTS {
        return Ok(());
    }
    let settings: Option<GroupSettings> = work.load(&key::group_settings(scope.app, scope.conversation))?;
    require(settings.is_none_or(|settings| settings.history != Visibility::SinceJoin), ErrorCode::EventNotFound)
}

/// Appends `event` to the conversation and stores the conversation.
pub(crate) fn append<V: View>(
    work: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mut conversation: Conversation,
    event: Event,
) -> ApplyResult<u64, V> {
    let seq = conversation.head + 1;
    let time_ms = work.time_ms;
    let slot = match &event {
        Event::Message { .. } => Slot::Message { log_index: work.log_index, position: work.position },
        Event::Edited { .. } => Slot::Edit { log_index: work.log_index, position: work.position },
        _ => {
            let inline = InlineEvent { time_ms, event: event.clone() };
            let inline_key = key::inline(scope.app, scope.conversation, seq);
            work.store(inline_key.clone(), &inline);
            authors::add(work, scope, &inline_key)?;
            Slot::Inline
        }
    };
    let (page, slot_index) = page_of(seq);
    let index = work.push_slot(&key::index_page(scope.app, scope.conversation, page), slot)?;
    assert_eq!(index, slot_index, "the index has a slot for every seq up to the head");
    conversation.head = seq;
    conversation.digest = chain_digest(&conversation.digest, seq, time_ms, &event);
    work.store(key::conversation(scope.app, scope.conversation), &conversation);
    authors::catch_up(work, scope, seq)?;
    outbox::relist(work, scope, seq)?;
    runs::record_event(work, scope, seq, &event)?;
    audience::record(work, scope, seq, &event)?;
    let app = scope.app.clone();
    let conversation = scope.conversation.clone();
    work.emit(Committed::Sequenced(SequencedEvent { app, conversation, seq, time_ms, event }));
    Ok(seq)
}
