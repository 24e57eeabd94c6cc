//! Mentions: an index of the messages that mention a user. Whether they are unread follows from read positions.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::app::is_system;
use crate::errors::ErrorCode;
use crate::event::{Mentions, Role};
use crate::ids::UserId;
use crate::level::since;
use crate::limits;
use crate::state::groups::group;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Conversation, Member, Mentioned, MessageMentions};
use crate::state::view::View;
use crate::state::{query, sequence};

pub(super) fn require_within_limits<V: View>(mentions: &Mentions) -> ApplyResult<(), V> {
    let fits = mentions.users.len() <= limits::MENTION_USERS && mentions.roles.len() <= limits::MENTION_ROLES;
    require(fits, ErrorCode::LimitReached)
}

/// In a large group only admins mention all members.
pub(super) fn is_allowed(mentions: &Mentions, conversation: &Conversation, author: &Member) -> bool {
    !mentions.all || conversation.members <= limits::MENTION_ALL_MEMBERS || author.role >= Role::Admin
}

/// Records the users whom the message at `seq` mentions. This needs one write for each, independent of the number of
/// members.
pub(super) fn record_mentions<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
    seq: u64,
) -> ApplyResult<(), V> {
    for key in index_keys(overlay, scope, mentions)? {
        let mut mentioned: Mentioned = overlay.load(&key)?.unwrap_or_default();
        let Err(place) = mentioned.seqs.binary_search(&seq) else { continue };
        mentioned.seqs.insert(place, seq);
        if mentioned.seqs.len() > limits::MENTIONS_KEPT {
            mentioned.seqs.remove(0);
        }
        overlay.store(key, &mentioned);
    }
    if overlay.level >= since::ADDRESSEES && !mentions.is_empty() {
        let mut mentions = mentions.clone();
        // No role has such a name, and a record has a limited size.
        mentions.roles.retain(|role| role.len() <= limits::ID_BYTES);
        overlay.store(key::message_mentions(scope.app, scope.conversation, seq), &MessageMentions { mentions });
    }
    Ok(())
}

/// Replaces the mentions of the message at `seq`. Returns those that are new.
pub(super) fn replace<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
    seq: u64,
) -> ApplyResult<Mentions, V> {
    let before = of_message(overlay, scope, seq)?;
    for key in index_keys(overlay, scope, &before)? {
        let Some(mut mentioned) = overlay.load::<Mentioned>(&key)? else { continue };
        mentioned.seqs.retain(|other| *other != seq);
        overlay.store(key, &mentioned);
    }
    if !before.is_empty() {
        // Without a record, readers would show the mentions in the log.
        overlay.store(key::message_mentions(scope.app, scope.conversation, seq), &MessageMentions::default());
    }
    record_mentions(overlay, scope, mentions, seq)?;
    Ok(Mentions {
        users: mentions.users.iter().filter(|user| !before.users.contains(user)).cloned().collect(),
        all: mentions.all && !before.all,
        roles: mentions.roles.iter().filter(|role| !before.roles.contains(role)).cloned().collect(),
    })
}

/// Forgets whom a removed message has mentioned.
pub(super) fn forget<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<(), V> {
    let key = key::message_mentions(scope.app, scope.conversation, seq);
    if overlay.load::<MessageMentions>(&key)?.is_some() {
        overlay.remove(key);
    }
    Ok(())
}

/// The other members who follow a thread because an answer has these mentions. They are those who are notified of it.
pub(super) fn addressees<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
) -> ApplyResult<Vec<UserId>, V> {
    let reaches_all = mentions.all
        && overlay.level >= since::ADDRESSEES
        && sequence::conversation(overlay, scope)?.is_some_and(|known| known.members <= limits::PUSH_MEMBERS);
    if !reaches_all {
        return named_members(overlay, scope, mentions);
    }
    let members = query::members(overlay, scope.app, scope.conversation, None, limits::PUSH_MEMBERS as usize);
    let members = members.map_err(ApplyError::View)?.items;
    Ok(members.into_iter().map(|(user, _)| user).filter(|user| user != scope.actor).collect())
}

/// The other members whom the message at `seq` is meant for: the peer of a private conversation, or those whom it
/// mentions by name or role.
pub(super) fn meant_by<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
) -> ApplyResult<Vec<UserId>, V> {
    let mut mentions = of_message(overlay, scope, seq)?;
    mentions.users.extend(scope.conversation.peer_of(scope.actor).filter(|peer| !is_system(peer)).cloned());
    named_members(overlay, scope, &mentions)
}

fn of_message<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) -> ApplyResult<Mentions, V> {
    let record: Option<MessageMentions> = overlay.load(&key::message_mentions(scope.app, scope.conversation, seq))?;
    Ok(record.unwrap_or_default().mentions)
}

/// The other members who are mentioned by name or role.
fn named_members<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
) -> ApplyResult<Vec<UserId>, V> {
    let mut mentioned_users: BTreeSet<UserId> = mentions.users.iter().cloned().collect();
    if !mentions.roles.is_empty() {
        let settings = group::settings(overlay, scope)?;
        mentioned_users
            .extend(mentions.roles.iter().filter_map(|role| settings.users_with_role(role)).flatten().cloned());
    }
    let mut members = Vec::new();
    for user in mentioned_users.into_iter().filter(|user| user != scope.actor) {
        if sequence::member(overlay, scope, &user)?.is_some() {
            members.push(user);
        }
    }
    Ok(members)
}

/// The indexes that list a message with these mentions.
fn index_keys<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
) -> ApplyResult<Vec<Bytes>, V> {
    let of_all = mentions.all.then(|| key::all_mentioned(scope.app, scope.conversation));
    let named = named_members(overlay, scope, mentions)?;
    Ok(of_all.into_iter().chain(named.iter().map(|user| key::mentioned(scope.app, scope.conversation, user))).collect())
}

#[cfg(test)]
mod tests {
    use crate::command::{Command, ConversationCommand, Original};
    use crate::event::{BodyKind, Mentions, Relations, Role};
    use crate::group::GroupChange;
    use crate::ids::ClientMsgId;
    use crate::limits;
    use crate::permission::Permission;
    use crate::state::query;
    use crate::state::testing::{Shard, app, by, create, group, send, user};
    use uuid::Uuid;

    fn naming(actor: &str, id: u128, users: &[&str], all: bool) -> Command {
        let ConversationCommand::Send { client_msg_id, digest, body, .. } = send(id, "x") else { panic!() };
        let mentions = Mentions { users: users.iter().map(|name| user(name)).collect(), all, roles: Vec::new() };
        let relations = Some(Box::new(Relations { mentions, ..Relations::default() }));
        by(actor, &group(1), ConversationCommand::Send { client_msg_id, digest, body, relations })
    }

    #[test]
    fn a_role_stands_for_the_members_who_have_it() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["ann", "ben", "eve"]));
        shard.act("owner", &group(1), ConversationCommand::SetRole { user: user("ann"), role: Role::Admin });
        let may = [Permission::Pin].into();
        let users = [user("ben")].into();
        let change = GroupChange::Permissions { set: "helper".into(), may, users };
        shard.act("owner", &group(1), ConversationCommand::ChangeGroup { change });
        let named = |id, role: &str| {
            let Command::Conversation { mut command, app, conversation, actor } = naming("eve", id, &[], false) else {
                panic!()
            };
            if let ConversationCommand::Send { relations: Some(relations), .. } = &mut command {
                relations.mentions.roles = vec![role.to_owned()];
            }
            Command::Conversation { command, app, conversation, actor }
        };
        for (id, role) in (1..).zip(["admin", "helper", "nobody"]) {
            shard.one(named(id, role));
        }
        let counts = ["owner", "ann", "ben", "eve"].map(|name| count(&shard, name));
        assert_eq!(counts, [1, 1, 1, 0]);
    }

    fn count(shard: &Shard, name: &str) -> u64 {
        let member = query::member(&shard.state, &app(), &group(1), &user(name)).unwrap().unwrap();
        query::mentions_after(&shard.state, &app(), &group(1), &user(name), member.seen(1)).unwrap().len() as u64
    }

    #[test]
    fn unread_mentions_are_counted_until_they_are_read_or_recalled() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["ann", "ben"]));
        shard.one(naming("owner", 1, &["ann", "ann", "eve", "owner"], false));
        shard.act("ben", &group(1), ConversationCommand::MarkRead { seq: 2 });
        shard.one(naming("ben", 2, &["ann"], true));
        shard.act("ann", &group(1), ConversationCommand::MarkRead { seq: 3 });
        shard.one(naming("ann", 3, &[], true));
        assert_eq!(
            (count(&shard, "ann"), count(&shard, "ben"), count(&shard, "owner")),
            (0, 1, 2),
            "the author has read everything"
        );
        shard.one(naming("owner", 4, &["ann", "ben"], true));
        assert_eq!((count(&shard, "ann"), count(&shard, "ben")), (1, 2), "one message counts once");
        let (author, client_msg_id) = (user("owner"), ClientMsgId(Uuid::from_u128(4)));
        let original = Original {
            seq: 5,
            author,
            client_msg_id,
            time_ms: 0,
            kind: BodyKind::Text,
            fixed: false,
            window_ms: u64::MAX,
        };
        shard.act("owner", &group(1), ConversationCommand::Recall { original: Box::new(original) });
        assert_eq!((count(&shard, "ann"), count(&shard, "ben")), (0, 1));
        shard.act("ben", &group(1), ConversationCommand::MarkRead { seq: 4 });
        assert_eq!(count(&shard, "ben"), 0);
        for id in 0..150 {
            shard.one(naming("owner", 100 + id, &["ben"], false));
        }
        assert_eq!(count(&shard, "ben"), limits::MENTIONS_KEPT as u64);
    }
}
