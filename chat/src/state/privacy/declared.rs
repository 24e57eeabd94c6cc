//! The keys that an erasure removes because their types declare it ([`OnErasure`]).

use std::sync::LazyLock;

use bytes::Bytes;

use crate::ids::{AppId, ConversationId, UserId};
use crate::lifecycle::OnErasure;
use crate::state::key::{ConversationPart, Space, in_declared_space};
use crate::state::record;

/// One step removes a limited number of records, so replicas must agree on the order. Stored logs rely on this one.
/// Further spaces follow by their numbers.
const RELEASED_ORDER: [Space; 14] = [
    Space::Device,
    Space::Push,
    Space::KeptLogin,
    Space::LoggedOutDevice,
    Space::DevicePlace,
    Space::ProviderSession,
    Space::AskedLogin,
    Space::Later,
    Space::ListEntry,
    Space::ListOrder,
    Space::UserChange,
    Space::UserItem,
    Space::ConsentLine,
    Space::RightRequest,
];

/// Each type's rule, with the space that it is about: the type's first one.
static RULES: LazyLock<Vec<(OnErasure, u8)>> = LazyLock::new(|| {
    let types = record::maps().iter().copied().flatten();
    let mut rules: Vec<_> =
        types.filter_map(|stored| Some((stored.lifecycle.erasure, *stored.spaces.first()?))).collect();
    let rank = |space: u8| RELEASED_ORDER.iter().position(|known| *known as u8 == space).unwrap_or(usize::MAX);
    rules.sort_unstable_by_key(|(_, space)| (rank(*space), *space));
    rules
});

fn keys(rule: OnErasure, app: &AppId, parts: &[&[u8]], last: &str) -> Vec<Bytes> {
    let spaces = RULES.iter().filter(|(declared, _)| *declared == rule);
    spaces.map(|(_, space)| in_declared_space(app.as_str().as_bytes(), *space, parts, last.as_bytes())).collect()
}

/// Keys of single records of a user.
pub(super) fn user_keys(app: &AppId, user: &UserId) -> Vec<Bytes> {
    keys(OnErasure::ByUserKey, app, &[], user.as_str())
}

/// Prefixes of keys for which a user has many records.
pub(super) fn user_prefixes(app: &AppId, user: &UserId) -> Vec<Bytes> {
    keys(OnErasure::ByUserPrefix, app, &[user.as_str().as_bytes()], "")
}

pub(super) fn member_keys(app: &AppId, conversation: &ConversationId, user: &UserId) -> Vec<Bytes> {
    keys(OnErasure::ByMemberKey, app, &[ConversationPart::new(conversation).get()], user.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::testing::{app, user};
    use crate::stored::space_of;

    /// `AllMentioned` has one record for the whole group.
    #[test]
    fn no_key_space_of_a_member_escapes_the_erasure() {
        let by_member = record::maps()
            .iter()
            .copied()
            .flatten()
            .filter(|stored| stored.lifecycle.erasure == OnErasure::ByMemberKey);
        let further: Vec<u8> = by_member.flat_map(|stored| stored.spaces.iter().skip(1).copied()).collect();
        assert_eq!(further, [Space::AllMentioned as u8], "only a type's first key space is erased");
    }

    #[test]
    fn prefixes_begin_in_the_order_that_stored_logs_rely_on() {
        let spaces: Vec<u8> = user_prefixes(&app(), &user("ann")).iter().map(|key| space_of(key).unwrap()).collect();
        assert!(spaces.starts_with(&RELEASED_ORDER.map(|space| space as u8)), "{spaces:?}");
    }
}
