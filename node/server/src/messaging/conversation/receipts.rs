//! Decides which members learn that a user has read messages: by the user's privacy setting, and that of the app.

use chat::app::is_system;
use chat::command::ConversationAction;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use chat::user::{Contact, ContactState, ItemKey, ItemValue};
use chat::wire::ReadAudience;
use cluster::{Cluster, ShardView};
use storage::StorageError;

use super::ConversationKey;
use super::message::ActionFailure;

/// The members who learn of a read position.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Viewers {
    All,
    Only(Vec<UserId>),
}

/// Returns true if the action reports a position that the user may want to hide.
pub(super) fn is_read(key: &ConversationKey, reader: &UserId, action: &ConversationAction) -> bool {
    let is_self_chat = matches!(&key.conversation, ConversationId::Private(one, other) if one == other);
    matches!(action, ConversationAction::MarkRead { .. }) && !is_self_chat && !is_system(reader)
}

/// Limits the viewers of a read position, as far as this node can without others. On the session's node this follows a
/// change of the setting at once. Returns true if the viewers are known.
pub(crate) fn limit_viewers_here(
    cluster: &Cluster,
    key: &ConversationKey,
    reader: &UserId,
    action: &mut ConversationAction,
) -> bool {
    if !is_read(key, reader, action) {
        return true;
    }
    let known = cluster.view_here(cluster.home_shard(&key.app, reader)).and_then(|home| {
        let audience = audience(cluster, &home, key, reader).ok()?;
        viewers(&home, key, reader, audience).ok()?
    });
    known.map(|viewers| set_viewers(action, viewers)).is_some()
}

/// Does the same with the data of other nodes.
pub(super) async fn limit_viewers(
    cluster: &Cluster,
    key: &ConversationKey,
    reader: &UserId,
    mut action: ConversationAction,
) -> Result<ConversationAction, ActionFailure> {
    let shard = cluster.home_shard(&key.app, reader);
    let known = cluster.reading(shard, |home| {
        let audience = audience(cluster, home, key, reader)?;
        viewers(home, key, reader, audience)
    });
    let viewers = match known.await.ok_or(ActionFailure::Internal)?.map_err(|_| ActionFailure::Unavailable)? {
        Some(viewers) => viewers,
        None => {
            let contacts = contacts_in_group(cluster, key.clone(), reader.clone()).await?;
            Viewers::Only(contacts)
        }
    };
    set_viewers(&mut action, viewers);
    Ok(action)
}

fn audience(
    cluster: &Cluster,
    home: &ShardView,
    key: &ConversationKey,
    reader: &UserId,
) -> Result<ReadAudience, StorageError> {
    let are_shown = cluster.view(ShardId::META).map(|meta| apps::shows_receipts(&meta, &key.app));
    match are_shown {
        Some(Ok(false)) => Ok(ReadAudience::Nobody),
        Some(Err(error)) => Err(error),
        _ => query::read_privacy(home, &key.app, reader),
    }
}

/// Returns none if the members of the group have to be read first.
fn viewers(
    home: &ShardView,
    key: &ConversationKey,
    reader: &UserId,
    audience: ReadAudience,
) -> Result<Option<Viewers>, StorageError> {
    Ok(match (audience, key.conversation.peer_of(reader)) {
        (ReadAudience::Everyone, _) => Some(Viewers::All),
        (ReadAudience::Nobody, _) => Some(Viewers::Only(Vec::new())),
        (ReadAudience::Contacts, None) => None,
        (ReadAudience::Contacts, Some(peer)) => {
            Some(if is_contact(home, key, reader, peer)? { Viewers::All } else { Viewers::Only(Vec::new()) })
        }
    })
}

fn is_contact(home: &ShardView, key: &ConversationKey, reader: &UserId, other: &UserId) -> Result<bool, StorageError> {
    let item = query::item(home, &key.app, reader, &ItemKey::Contact(other.clone()))?;
    Ok(matches!(item, Some(ItemValue::Contact(Contact { state: ContactState::Contact, .. }))))
}

/// The reader's contacts among the members. None of a large group: its members get no receipts.
async fn contacts_in_group(
    cluster: &Cluster,
    key: ConversationKey,
    reader: UserId,
) -> Result<Vec<UserId>, ActionFailure> {
    let read = move |cluster: &Cluster| {
        let view = cluster.view(cluster.conversation_shard(&key.app, &key.conversation));
        let home = cluster.view(cluster.home_shard(&key.app, &reader));
        let (Some(view), Some(home)) = (view, home) else { return Ok(Vec::new()) };
        let limit = limits::RECEIPT_GROUP_MEMBERS as usize;
        let members = query::members(&view, &key.app, &key.conversation, None, limit)?;
        if members.more {
            return Ok(Vec::new());
        }
        let others = members.items.into_iter().map(|(user, _)| user).filter(|user| *user != reader);
        // Reads all of them before the first failure is returned, so that missing data is requested at once.
        let known: Vec<_> = others.map(|user| (is_contact(&home, &key, &reader, &user), user)).collect();
        let contacts = known.into_iter().map(|(is_contact, user)| Ok(is_contact?.then_some(user)));
        Ok::<_, StorageError>(contacts.collect::<Result<Vec<_>, StorageError>>()?.into_iter().flatten().collect())
    };
    let contacts = cluster.reading_all(read).await.ok_or(ActionFailure::Internal)?;
    contacts.map_err(|_| ActionFailure::Unavailable)
}

fn set_viewers(action: &mut ConversationAction, viewers: Viewers) {
    if let (ConversationAction::MarkRead { seq }, Viewers::Only(viewers)) = (&*action, viewers) {
        *action = ConversationAction::MarkReadFor { seq: *seq, viewers };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_that_all_may_see_stays_as_it_is() {
        let limited = |viewers| {
            let mut action = ConversationAction::MarkRead { seq: 7 };
            set_viewers(&mut action, viewers);
            action
        };
        let alice = UserId::new("alice").unwrap();
        assert_eq!(limited(Viewers::All), ConversationAction::MarkRead { seq: 7 });
        let only = ConversationAction::MarkReadFor { seq: 7, viewers: vec![alice.clone()] };
        assert_eq!(limited(Viewers::Only(vec![alice])), only);
    }
}
