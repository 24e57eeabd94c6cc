//! Completes the first answer of a thread. Only the log has the author and the recipients of the message that it
//! answers, so the state machine cannot do this.

use chat::app::is_system;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::event::Event;
use chat::ids::UserId;
use chat::state::query;

use super::message::ActionFailure;
use super::{ConversationKey, checks};
use crate::messaging::history::HistoryReader;

pub(super) fn is_answer(action: &ConversationAction) -> bool {
    matches!(action, ConversationAction::Send { .. }) && action.is_about_thread()
}

/// Names the author of the first message in an answer, unless the thread exists. The name is left out if the actor has
/// no such message: the state machine then rejects the answer, with the right error for members and for strangers.
pub(super) async fn name_first_author(
    history: &HistoryReader,
    key: &ConversationKey,
    actor: &UserId,
    action: &mut ConversationAction,
) -> Result<(), ActionFailure> {
    let ConversationAction::Send { relations: Some(relations), .. } = action else { return Ok(()) };
    let Some(thread) = &mut relations.thread else { return Ok(()) };
    let cluster = history.cluster();
    let shard = cluster.conversation_shard(&key.app, &key.conversation);
    let known = cluster.view_here(shard).map(|view| query::thread(&view, &key.app, &key.conversation, thread.first));
    if matches!(known, Some(Ok(Some(_)))) {
        return Ok(());
    }
    if let Some(retry_after_ms) = cluster.refuses(shard) {
        return Err(ActionFailure::Overloaded { retry_after_ms });
    }
    let mut event = read_event(history, key, thread.first).await?;
    if event.is_none() {
        // The message may be about to be applied here.
        checks::barrier(cluster, shard).await?;
        event = read_event(history, key, thread.first).await?;
    }
    thread.first_author = event.map_or(Ok(None), |event| first_author(event, actor))?;
    Ok(())
}

async fn read_event(history: &HistoryReader, key: &ConversationKey, seq: u64) -> Result<Option<Event>, ActionFailure> {
    let history = history.clone();
    let key = key.clone();
    let read = tokio::task::spawn_blocking(move || history.events(&key.app, &key.conversation, seq, 1, usize::MAX));
    match read.await.map_err(|_| ActionFailure::Internal)? {
        Ok(span) => Ok(span.events.into_iter().find(|shown| shown.seq() == seq).map(|shown| shown.event.event)),
        Err(error) if error.is_repairable() || error.is_elsewhere() => Err(ActionFailure::Unavailable),
        Err(_) => Err(ActionFailure::Internal),
    }
}

/// All members read a thread, so a message for some of them, or for one reading, cannot begin one.
fn first_author(event: Event, actor: &UserId) -> Result<Option<UserId>, ActionFailure> {
    let Event::Message { author, relations, .. } = event else { return Ok(None) };
    let Some(relations) = relations.filter(|relations| !relations.only_to.is_empty() || relations.life.burn) else {
        return Ok(Some(author));
    };
    let is_visible = relations.life.burn || author == *actor || relations.only_to.contains(actor) || is_system(actor);
    if is_visible { Err(ActionFailure::Rejected(ErrorCode::InvalidField)) } else { Ok(None) }
}

#[cfg(test)]
mod tests {
    use chat::event::{Life, Relations};
    use chat::ids::ClientMsgId;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn only_a_message_for_all_members_begins_a_thread() {
        let [alice, bob, eve] = ["alice", "bob", "eve"].map(|name| UserId::new(name).unwrap());
        let message = |relations: Relations| {
            let relations = Some(Box::new(relations));
            Event::Message { author: alice.clone(), client_msg_id: ClientMsgId(Uuid::nil()), body: None, relations }
        };
        let lasting = |life| message(Relations { life, ..Relations::default() });
        let invalid = Err(ActionFailure::Rejected(ErrorCode::InvalidField));
        assert_eq!(
            first_author(lasting(Life { expires_in_ms: Some(9_000), burn: false }), &bob),
            Ok(Some(alice.clone()))
        );
        assert_eq!(first_author(lasting(Life { expires_in_ms: None, burn: true }), &bob), invalid);
        let for_bob = message(Relations { only_to: vec![bob.clone()], ..Relations::default() });
        assert_eq!(first_author(for_bob.clone(), &bob), invalid);
        assert_eq!(first_author(for_bob, &eve), Ok(None), "it does not exist for other members");
        assert_eq!(first_author(Event::Left { user: eve }, &bob), Ok(None));
    }
}
