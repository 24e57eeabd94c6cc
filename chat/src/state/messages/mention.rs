//! Mentions: an index of the messages that mention a user. Whether they are unread follows from read positions.

use std::collections::BTreeSet;

use crate::event::Mentions;
use crate::ids::UserId;
use crate::limits;
use crate::state::groups::group;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::record::Mentioned;
use crate::state::view::View;
use crate::state::{key, sequence};

/// Records the users whom the message at `seq` mentions. This needs one write for each, independent of the number of
/// members. Returns the other members whom it mentions by name or role.
pub(crate) fn record_mentions<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mentions: &Mentions,
    seq: u64,
) -> ApplyResult<Vec<UserId>, V> {
    if mentions.all {
        push(overlay, key::all_mentioned(scope.app, scope.conversation), seq)?;
    }
    let mut mentioned_users: BTreeSet<UserId> = mentions.users.iter().cloned().collect();
    if !mentions.roles.is_empty() {
        let settings = group::settings(overlay, scope)?;
        mentioned_users
            .extend(mentions.roles.iter().filter_map(|role| settings.users_with_role(role)).flatten().cloned());
    }
    let mut members = Vec::new();
    for user in mentioned_users.into_iter().filter(|user| user != scope.actor) {
        if sequence::member(overlay, scope, &user)?.is_some() {
            push(overlay, key::mentioned(scope.app, scope.conversation, &user), seq)?;
            members.push(user);
        }
    }
    Ok(members)
}

fn push<V: View>(overlay: &mut Overlay<'_, V>, key: bytes::Bytes, seq: u64) -> ApplyResult<(), V> {
    let mut mentioned: Mentioned = overlay.load(&key)?.unwrap_or_default();
    if mentioned.seqs.last() == Some(&seq) {
        return Ok(());
    }
    mentioned.seqs.push(seq);
    if mentioned.seqs.len() > limits::MENTIONS_KEPT {
        mentioned.seqs.remove(0);
    }
    overlay.store(key, &mentioned);
    Ok(())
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
        query::mentions(&shard.state, &app(), &group(1), &user(name), &member, 1).unwrap()
    }

    #[test]
    fn unread_mentions_are_counted_until_they_are_read_or_recalled() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["ann", "ben"]));
        shard.one(naming("owner", 1, &["ann", "ann", "eve", "owner"], false));
        shard.one(naming("ben", 2, &["ann"], true));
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
