//! The messages of a broadcast. They put their conversations into the lists of the recipients, but not into that of the
//! app: its list shows with whom the app talks, and one broadcast would push all of those out.

use crate::app::is_system;
use crate::broadcast::is_message_id;
use crate::command::{ConversationCommand, Outcome};
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::record::Unlisted;
use crate::state::view::View;
use crate::state::{key, sequence};

/// Returns true if a backend's command sends a message of a broadcast.
pub(crate) fn is_message(scope: &CommandScope<'_>, command: &ConversationCommand) -> bool {
    matches!(command, ConversationCommand::Send { client_msg_id, .. } if is_message_id(*client_msg_id))
        && is_system(scope.actor)
        && scope.conversation.peer_of(scope.actor).is_some()
}

/// Calls `apply` for the message. A conversation that was not in the app's list enters it with its next event.
pub(crate) fn send<'v, V: View>(
    overlay: &mut Overlay<'v, V>,
    scope: &CommandScope<'_>,
    apply: impl FnOnce(&mut Overlay<'v, V>) -> ApplyResult<Outcome, V>,
) -> ApplyResult<Outcome, V> {
    let key = key::unlisted(scope.app, scope.conversation);
    let is_listed = sequence::conversation(overlay, scope)?.is_some()
        && overlay.load::<Unlisted>(&key)?.is_none_or(|unlisted| !unlisted.users.contains(scope.actor));
    overlay.keeps_actor_unlisted = !is_listed;
    let outcome = apply(overlay);
    overlay.keeps_actor_unlisted = false;
    if !is_listed && matches!(outcome, Ok(Outcome::Applied { duplicate: false, .. })) {
        overlay.store(key, &Unlisted { users: vec![scope.actor.clone()] });
    }
    outcome
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use crate::broadcast::message_id;
    use crate::command::Command;
    use crate::state::testing::{Shard, app, duplicate, ok, private, send, user};

    fn news(broadcast: u128) -> Command {
        let command = send(message_id(Uuid::from_u128(broadcast)).0.as_u128(), "news");
        Command::FromBackend { app: app(), conversation: private("alice", "system"), actor: user("system"), command }
    }

    #[test]
    fn a_conversation_enters_the_apps_list_when_the_user_answers() {
        let mut shard = Shard::default();
        assert_eq!([news(1), news(1), news(2)].map(|news| shard.one(news)), [ok(1), duplicate(1), ok(2)]);
        assert_eq!(shard.announced(), [(1, "alice".into(), 1, true)]);
        shard.act("alice", &private("alice", "system"), send(1, "thanks"));
        assert_eq!(shard.one(news(3)), ok(4));
        shard.act("alice", &private("alice", "system"), send(2, "again"));
        assert_eq!(shard.announced()[1..], [(2, "system".into(), 3, true)]);
    }
}
