//! Finds users whose profiles are read although the reader has no contact with them. Detection gets only these. The
//! function is pure: its caller supplies the lookups.

use chat::ids::{ConversationId, UserId};
use chat::limits;

/// Returns those of `users` with whom `reader` shares no conversation. `listed` are the reader's conversations, and
/// `is_member` checks the membership in a group. Users of one group are mostly requested together, so each of them
/// costs one check. Returns the users who were not checked, because there were too many checks, after the strangers.
pub(super) fn strangers<E>(
    reader: &UserId,
    users: &[UserId],
    listed: Vec<ConversationId>,
    mut is_member: impl FnMut(&ConversationId, &UserId) -> Result<bool, E>,
) -> Result<(Vec<UserId>, Vec<UserId>), E> {
    let (mut groups, private): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|conversation| matches!(conversation, ConversationId::Group(_)));
    let mut strangers = Vec::new();
    let mut checks = 0;
    for (place, user) in users.iter().enumerate().filter(|(_, user)| *user != reader) {
        if private.iter().any(|conversation| conversation.peer_of(reader) == Some(user)) {
            continue;
        }
        let mut common = None;
        for (index, group) in groups.iter().enumerate() {
            checks += 1;
            if checks > limits::STRANGER_LOOKS {
                return Ok((strangers, users[place..].to_vec()));
            }
            if is_member(group, user)? {
                common = Some(index);
                break;
            }
        }
        match common {
            // The next user is probably in this group, too.
            Some(index) => groups[..=index].rotate_right(1),
            None => strangers.push(user.clone()),
        }
    }
    Ok((strangers, Vec::new()))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use chat::ids::GroupId;
    use uuid::Uuid;

    use super::*;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn group(number: u128) -> ConversationId {
        ConversationId::Group(GroupId(Uuid::from_u128(number)))
    }

    #[test]
    fn who_is_in_no_conversation_with_the_reader_is_a_stranger() {
        let alice = user("alice");
        let listed = vec![ConversationId::private(alice.clone(), user("bob")), group(1), group(2)];
        let users = ["alice", "bob", "carol", "dave", "erin", "mallory"].map(user);
        let mut looks = 0;
        let in_second = |group_of: &ConversationId, who: &UserId| {
            looks += 1;
            Ok::<_, Infallible>(*group_of == group(2) && *who != user("mallory"))
        };
        assert_eq!(strangers(&alice, &users, listed, in_second), Ok((vec![user("mallory")], vec![])));
        assert_eq!(looks, 2 + 1 + 1 + 2, "the group of the first user is checked first for the others");
    }

    #[test]
    fn very_many_groups_cost_no_more_than_there_is_time_for() {
        let listed = (0..limits::STRANGER_LOOKS as u128 / 2).map(group).collect();
        let users: Vec<UserId> = (0..10).map(|n| user(&format!("u{n}"))).collect();
        let found = strangers(&user("alice"), &users, listed, |_, _| Ok::<_, Infallible>(false)).unwrap();
        assert_eq!(found, (users[..2].to_vec(), users[2..].to_vec()));
    }
}
