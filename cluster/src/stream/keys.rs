//! Subscription keys: hashes of the names that a node listens for. After a hash collision a node receives events that
//! it does not need, and never misses one.

use chat::event::Committed;
use chat::ids::{AppId, ConversationId, UserId};

/// FNV-1a, which gives the same value on every node and in every build.
fn hash(parts: &[&[u8]]) -> u64 {
    const OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;
    let mut hash = OFFSET;
    for part in parts {
        // A separator, because ids never contain this byte.
        for byte in part.iter().chain(&[0]) {
            hash = (hash ^ u64::from(*byte)).wrapping_mul(PRIME);
        }
    }
    hash
}

/// The key of a user's events in the user's home shard.
pub(crate) fn of_user(app: &AppId, user: &UserId) -> u64 {
    hash(&[b"user", app.as_str().as_bytes(), user.as_str().as_bytes()])
}

/// The key of the events that all members of a conversation receive.
pub(crate) fn of_conversation(app: &AppId, conversation: &ConversationId) -> u64 {
    hash(&[b"conversation", app.as_str().as_bytes(), conversation.text().as_str().as_bytes()])
}

/// The key of the events that only one member of a group receives.
pub(crate) fn of_member(app: &AppId, group: &ConversationId, user: &UserId) -> u64 {
    hash(&[b"member", app.as_str().as_bytes(), group.text().as_str().as_bytes(), user.as_str().as_bytes()])
}

/// The key of the events that only one user of a conversation receives. In a private conversation both users receive
/// all events.
pub(crate) fn of_participant(app: &AppId, conversation: &ConversationId, user: &UserId) -> u64 {
    match conversation {
        ConversationId::Group(_) => of_member(app, conversation, user),
        ConversationId::Private(..) => of_conversation(app, conversation),
    }
}

/// Calls `visit` with each key whose subscribers receive the event.
pub(super) fn for_each_key(event: &Committed, mut visit: impl FnMut(u64)) {
    match event {
        Committed::Sequenced(event) => visit(of_conversation(&event.app, &event.conversation)),
        Committed::ReadMoved { app, conversation, to_all: true, .. }
        | Committed::Restricted { app, conversation, .. }
        | Committed::Imported { app, conversation, .. } => {
            visit(of_conversation(app, conversation));
        }
        Committed::ReadMoved { app, conversation, user, .. }
        | Committed::ThreadMoved { app, conversation, user, .. }
        | Committed::DeletedForMe { app, conversation, user, .. } => visit(of_participant(app, conversation, user)),
        Committed::ReadMovedFor { app, conversation, user, viewers, .. } => {
            std::iter::once(user).chain(viewers).for_each(|user| visit(of_participant(app, conversation, user)));
        }
        Committed::Voted(vote) if vote.to_all => visit(of_conversation(&vote.app, &vote.conversation)),
        Committed::Voted(vote) => visit(of_participant(&vote.app, &vote.conversation, &vote.user)),
        Committed::JoinAsked { app, conversation, admins, .. } => {
            admins.iter().for_each(|admin| visit(of_member(app, conversation, admin)));
        }
        Committed::LoginsRevoked { app, user, .. }
        | Committed::ConversationListed { app, user, .. }
        | Committed::ConversationUnlisted { app, user, .. }
        | Committed::PrivacySet { app, user }
        | Committed::ItemChanged { app, user, .. }
        | Committed::LaterChanged { app, user }
        | Committed::AccountChanged { app, user }
        | Committed::SessionBegan { app, user, .. } => visit(of_user(app, user)),
        // These events belong to the metadata shard, which every node holds.
        Committed::AppFrozen { .. } | Committed::Contained { .. } | Committed::Released { .. } => {}
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::GroupId;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn the_numbers_are_the_same_in_every_release() {
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let group = ConversationId::Group(GroupId(Uuid::from_u128(7)));
        let numbers = [of_user(&app, &alice), of_conversation(&app, &group), of_member(&app, &group, &alice)];
        assert_eq!(numbers, [7_221_461_727_400_356_205, 11_179_370_303_728_549_651, 733_700_455_205_285_560]);
    }
}
