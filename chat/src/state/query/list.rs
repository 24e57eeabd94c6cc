//! Users' lists of conversations.

use super::load::{Page, load};
use crate::command::Owed;
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{CrowdedList, ListEntry, ListHead, ListOrder, OutboxHead, Record, Unlisted};
use crate::state::view::View;

/// The user's list, in the order in which conversations were added. It may temporarily be longer than its limit.
pub fn listed<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<ConversationId>, V::Error> {
    let head: ListHead = load(view, &key::list_head(app, user))?.unwrap_or_default();
    let limit = usize::try_from(head.listed).unwrap_or(usize::MAX);
    let records = view.scan(&key::list_orders(app, user), None, limit)?;
    Ok(records.iter().map(|(_, order)| ListOrder::from_bytes(order).conversation).collect())
}

/// The list that clients get: of one that is too long, the conversations that entered it last. Pages of the list, the
/// sum of unread messages and `resume` all come from here, so that they agree.
pub fn shown_list<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<ConversationId>, V::Error> {
    let mut all = listed(view, app, user)?;
    all.drain(..all.len().saturating_sub(limits::LISTED_AT_ONCE));
    Ok(all)
}

/// The conversations of [`shown_list`] after `after`, in the order of their text form.
pub fn conversations<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    after: Option<&ConversationId>,
    limit: usize,
) -> Result<Page<ConversationId>, V::Error> {
    Ok(page_of_list(shown_list(view, app, user)?, app, user, after, limit))
}

/// The same of a list that was read before.
pub fn page_of_list(
    mut items: Vec<ConversationId>,
    app: &AppId,
    user: &UserId,
    after: Option<&ConversationId>,
    limit: usize,
) -> Page<ConversationId> {
    let place = |conversation: &ConversationId| key::list_entry(app, user, conversation);
    let after = after.map(place);
    items.retain(|conversation| after.as_ref().is_none_or(|after| place(conversation) > *after));
    items.sort_by_cached_key(place);
    let more = items.len() > limit;
    items.truncate(limit);
    Page { items, more }
}

/// Conversations after `after` that the user is or was a member of, in the order of their text form. Unlike
/// [`conversations`], this includes those that a full list had no space for.
pub fn joined_conversations<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    after: Option<&ConversationId>,
    limit: usize,
) -> Result<Page<ConversationId>, V::Error> {
    let after = after.map(|conversation| key::list_entry(app, user, conversation));
    let mut records = view.scan(&key::list_entries(app, user), after.as_deref(), limit.saturating_add(1))?;
    let more = records.len() > limit;
    records.truncate(limit);
    let items = records.iter().map(|(_, entry)| ListEntry::from_bytes(entry).conversation).collect();
    Ok(Page { items, more })
}

/// Conversations of this shard that the user has joined or left a moment ago: the user's home shard does not know it
/// yet. A live room's writer joins without being listed.
pub fn joining_conversations<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<ConversationId>, V::Error> {
    let head: OutboxHead = load(view, &key::outbox_head())?.unwrap_or_default();
    let waiting = usize::try_from(head.next - head.first).unwrap_or(usize::MAX);
    if waiting == 0 {
        return Ok(Vec::new());
    }
    let records = view.scan(&key::outbox_items(), None, waiting)?;
    let joined = records.iter().filter_map(|(_, item)| match Owed::from_bytes(item) {
        Owed::List(change) if (&change.app, &change.user) == (app, user) => Some(change.conversation),
        _ => None,
    });
    Ok(joined.collect())
}

/// Returns true if the conversation was in the user's list and was removed.
pub fn has_left_list<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    conversation: &ConversationId,
) -> Result<bool, V::Error> {
    let entry: Option<ListEntry> = load(view, &key::list_entry(app, user, conversation))?;
    Ok(entry.is_some_and(|entry| entry.order.is_none()))
}

/// Returns true if the user's list is being cut.
pub fn is_crowded<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    Ok(view.get(&key::crowded_list(app, user))?.is_some())
}

/// Users of all apps in this home shard whose lists are too long.
pub fn crowded_lists<V: View>(view: &V, limit: usize) -> Result<Vec<CrowdedList>, V::Error> {
    let records = view.scan(&key::crowded_lists(), None, limit)?;
    Ok(records.iter().map(|(_, list)| CrowdedList::from_bytes(list)).collect())
}

/// Members whose lists the conversation's next event adds it to.
pub fn unlisted<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<Vec<UserId>, V::Error> {
    Ok(load::<V, Unlisted>(view, &key::unlisted(app, conversation))?.unwrap_or_default().users)
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use crate::command::Command;
    use crate::command::ConversationCommand::Leave;
    use crate::ids::{ConversationId, GroupId};
    use crate::state::testing::{Shard, app, create, group, private, send, user};
    use crate::state::{apps, query};

    #[test]
    fn all_conversations_of_a_user_are_found_from_the_moment_of_joining() {
        let mut shard = Shard::default();
        shard.act("alice", &group(2), create("Two", &["bob"]));
        shard.act("alice", &group(1), create("One", &["bob"]));
        shard.act("bob", &private("alice", "bob"), send(1, "hi"));
        let joining = |shard: &Shard, name| {
            let mut found = query::joining_conversations(&shard.state, &app(), &user(name)).unwrap();
            found.sort_by_key(ToString::to_string);
            found
        };
        assert_eq!(joining(&shard, "bob"), [group(1), group(2), private("alice", "bob")]);
        assert_eq!(joining(&shard, "eve"), []);
        let changes = shard.outbox().into_iter().map(|(_, change)| change).collect();
        shard.entry(vec![Command::ListChanges { changes }, Command::OutboxDelivered { through: u64::MAX }]);
        assert_eq!(joining(&shard, "bob"), []);
        shard.act("bob", &group(1), Leave);
        let page = |after: Option<&ConversationId>| {
            let page = query::joined_conversations(&shard.state, &app(), &user("bob"), after, 2).unwrap();
            (page.items, page.more)
        };
        assert_eq!(page(None), (vec![group(1), group(2)], true), "also one that the user has left");
        assert_eq!(page(Some(&group(2))), (vec![private("alice", "bob")], false));
    }

    #[test]
    fn groups_come_in_pages_without_private_conversations() {
        let mut shard = Shard::default();
        for number in [3, 1, 2] {
            shard.act("alice", &group(number), create("Team", &[]));
        }
        shard.act("bob", &private("alice", "bob"), send(1, "hi"));
        let id = |number| GroupId(Uuid::from_u128(number));
        let page = |after| {
            let page = apps::groups(&shard.state, &app(), after, 2).unwrap();
            (page.items, page.more)
        };
        assert_eq!(page(None), (vec![id(1), id(2)], true));
        assert_eq!(page(Some(id(2))), (vec![id(3)], false));
    }
}
