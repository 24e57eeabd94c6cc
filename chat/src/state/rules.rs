//! The rules of an app that the log of a conversation enforces (ADR 203). They are set in the metadata shard. A conversation's
//! leader copies them into its shard before a command that they concern, so that they are ordered with contacts and messages.

use crate::app::is_system;
use crate::command::{ConversationCommand, Form, Outcome};
use crate::errors::ErrorCode;
use crate::event::Life;
use crate::ids::{AppId, ConversationId, UserId};
use crate::level::since::APP_RULES;
use crate::state::key;
use crate::state::messages::ids::first_use;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay};
use crate::state::record::{AppRules, Pair, Record};
use crate::state::view::View;

/// The app's rules in the metadata shard, or another shard's copy.
pub fn of_app<V: View>(view: &V, app: &AppId) -> Result<AppRules, V::Error> {
    Ok(view.get(&key::app_rules(app))?.as_deref().map(AppRules::from_bytes).unwrap_or_default())
}

pub(crate) fn stored<V: View>(overlay: &Overlay<'_, V>, app: &AppId) -> ApplyResult<AppRules, V> {
    Ok(overlay.load(&key::app_rules(app))?.unwrap_or_default())
}

/// True if some rule can refuse the command. Most messages in groups need no read of the rules.
pub fn concern<F: Form>(conversation: &ConversationId, actor: &UserId, command: &ConversationCommand<F>) -> bool {
    // Nobody else has read a note to oneself, and removing a saved message recalls one.
    let is_note = conversation.peer_of(actor) == Some(actor);
    !is_system(actor)
        && !is_note
        && (removes_content(command) || is_between_users(conversation) && reaches_peer(command))
}

/// Notes to oneself and conversations with the app itself need no contact.
pub fn is_between_users(conversation: &ConversationId) -> bool {
    matches!(conversation, ConversationId::Private(one, other) if one != other && !is_system(one) && !is_system(other))
}

/// True for what the rule `keep_messages` forbids.
pub fn removes_content<F: Form>(command: &ConversationCommand<F>) -> bool {
    use ConversationCommand as C;
    match command {
        C::Send { relations, .. } | C::Hold { relations, .. } => {
            relations.as_ref().is_some_and(|relations| relations.life != Life::default())
        }
        other => matches!(other, C::Edit { .. } | C::EditWithMentions { .. } | C::Recall { .. }),
    }
}

fn reaches_peer<F: Form>(command: &ConversationCommand<F>) -> bool {
    !command.sets_contact() && (command.is_visible_to_others() || changes_contact(command))
}

fn changes_contact<F: Form>(command: &ConversationCommand<F>) -> bool {
    use ConversationCommand as C;
    matches!(command, C::AskContact { .. } | C::AnswerContact { accept: true } | C::RemoveContact)
}

/// Rejects what the rules forbid. Returns the first outcome of a message that was accepted before they did.
pub(crate) fn check<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<Option<Outcome>, V> {
    use ConversationCommand as C;
    let Some(code) = refusal(overlay, scope, command)? else { return Ok(None) };
    if let C::Send { client_msg_id, digest, .. }
    | C::Hold { client_msg_id, digest, .. }
    | C::Edit { client_msg_id, digest, .. }
    | C::EditWithMentions { client_msg_id, digest, .. } = command
        && let Err(first) = first_use(overlay, scope, *client_msg_id, *digest)?
    {
        return Ok(Some(first));
    }
    Err(ApplyError::Rejected(code))
}

fn refusal<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<Option<ErrorCode>, V> {
    if overlay.level < APP_RULES || !concern(scope.conversation, scope.actor, command) {
        return Ok(None);
    }
    let rules = stored(overlay, scope.app)?;
    let needs_contact = rules.contacts_by_app && is_between_users(scope.conversation) && reaches_peer(command);
    if rules.keep_messages && removes_content(command) || needs_contact && changes_contact(command) {
        return Ok(Some(ErrorCode::Forbidden));
    }
    if !needs_contact {
        return Ok(None);
    }
    let pair: Pair = overlay.load(&key::pair(scope.app, scope.conversation))?.unwrap_or_default();
    Ok(pair.since_ms.is_none().then_some(ErrorCode::NotAccepted))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use crate::command::ConversationCommand::{AskContact, Block, MarkRead, React, RemoveContact, SetContact};
    use crate::state::testing::{Shard, app, duplicate, ok, private, rejected, send};

    fn with_contacts_by_app() -> Shard {
        let mut shard = Shard::default();
        shard.one(Command::SetRules { app: app(), rules: AppRules { contacts_by_app: true, ..AppRules::default() } });
        shard
    }

    #[test]
    fn message_after_the_removal_of_a_contact_is_rejected_and_a_repetition_is_not() {
        let mut shard = with_contacts_by_app();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("alice", &talk, send(1, "hi")), rejected(ErrorCode::NotAccepted));
        assert_eq!(shard.act("alice", &talk, SetContact { on: true }), ok(0));
        assert_eq!(shard.act("bob", &talk, SetContact { on: true }), duplicate(0));
        assert_eq!(shard.act("alice", &talk, send(1, "hi")), ok(1));
        assert_eq!(shard.act("bob", &talk, SetContact { on: false }), ok(0));
        for name in ["alice", "bob"] {
            for command in [send(2, "still there?"), React { seq: 1, reaction: "👍".to_owned(), on: true }] {
                assert_eq!(shard.act(name, &talk, command), rejected(ErrorCode::NotAccepted));
            }
        }
        assert_eq!(shard.act("alice", &talk, send(1, "hi")), duplicate(1));
        assert!(matches!(shard.act("bob", &talk, MarkRead { seq: 1 }), Outcome::Applied { .. }));
    }

    #[test]
    fn users_cannot_change_contacts_and_their_block_wins() {
        let mut shard = with_contacts_by_app();
        let talk = private("alice", "bob");
        assert_eq!(shard.act("bob", &talk, Block { on: true }), ok(0));
        assert_eq!(shard.act("alice", &talk, SetContact { on: true }), ok(0));
        assert_eq!(shard.act("alice", &talk, send(1, "hi")), rejected(ErrorCode::NotAccepted));
        for command in [AskContact { text: Default::default() }, RemoveContact] {
            assert_eq!(shard.act("bob", &talk, command), rejected(ErrorCode::Forbidden));
        }
        for (from, to) in [("system", "bob"), ("alice", "alice")] {
            assert_eq!(shard.act(from, &private(from, to), send(1, "hi")), ok(1));
        }
    }
}
