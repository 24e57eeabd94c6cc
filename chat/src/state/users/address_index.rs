//! The index by which an account is found from its mail address (home shard, ADR 190).
//!
//! The state cannot read an address. So the entry that stores one lists its account as waiting, and a later one moves it
//! to the address's hash. A reader checks both places, and misses no account.

use crate::ids::{AppId, UserId};
use crate::level::since;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay};
use crate::state::record::{AddressHash, AddressHolder, AddressSince};
use crate::state::view::View;
use crate::state::{key, query};

pub(super) fn insert<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    hash: Option<[u8; 8]>,
) -> ApplyResult<(), V> {
    let since = (work.level >= since::ADDRESS_TIMES).then(|| next_since(work, app, user, hash)).transpose()?;
    remove(work, app, user)?;
    if let Some(since) = since {
        work.store(key::address_since(app, user), &since);
    }
    work.store(key::address_hash(app, user), &AddressHash { hash });
    work.store(key::address_holder(app, hash.as_ref(), user), &AddressHolder { user: user.clone() });
    Ok(())
}

/// Only the hash shows whether a stored address is a new one, so both times are kept until it arrives.
fn next_since<V: View>(
    work: &Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    hash: Option<[u8; 8]>,
) -> ApplyResult<AddressSince, V> {
    let since_ms = |hash| query::address_since_ms(work, app, user, hash).map_err(ApplyError::View);
    if let Some(hash) = hash {
        return Ok(AddressSince { since_ms: since_ms(hash)?, replaced: None });
    }
    let replaced = match work.load(&key::address_hash(app, user))? {
        Some(AddressHash { hash: Some(previous) }) => Some((previous, since_ms(previous)?)),
        _ => work.load::<AddressSince>(&key::address_since(app, user))?.and_then(|since| since.replaced),
    };
    Ok(AddressSince { since_ms: work.time_ms, replaced })
}

pub(crate) fn remove<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let key = key::address_hash(app, user);
    if let Some(AddressHash { hash }) = work.load(&key)? {
        work.remove(key::address_holder(app, hash.as_ref(), user));
        work.remove(key);
        if work.level >= since::ADDRESS_TIMES {
            work.remove(key::address_since(app, user));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::command::{Command, UserCommand};
    use crate::erasure::ErasureStep;
    use crate::sealed::SealedText;
    use crate::state::query;
    use crate::state::testing::{Shard, app, duplicate, ok, user};

    const HASH: [u8; 8] = [1, 2, 3, 4, 5, 6, 7, 8];

    fn of(command: UserCommand) -> Command {
        Command::User { app: app(), user: user("ann"), command }
    }

    fn set(address: Option<&str>) -> Command {
        of(UserCommand::SetMailAddress { address: address.map(SealedText::new) })
    }

    fn index(address: &str) -> Command {
        of(UserCommand::IndexAddress { address: SealedText::new(address), hash: HASH })
    }

    /// The accounts that wait, and those that are found by the hash and by its first half.
    fn found(home: &Shard) -> [usize; 3] {
        [None, Some(&HASH[..]), Some(&HASH[..4])]
            .map(|hash| query::address_holders(&home.state, &app(), hash).unwrap().len())
    }

    #[test]
    fn only_another_address_changes_the_time_of_an_address() {
        let mut home = Shard::default();
        let since_ms = |home: &Shard, hash| query::address_since_ms(&home.state, &app(), &user("ann"), hash).unwrap();
        home.at(5, of(UserCommand::CreateAccount { password: None }));
        home.at(10, set(Some("first")));
        home.at(20, index("first"));
        home.at(30, set(Some("sealed again")));
        home.at(40, set(Some("sealed once more")));
        assert_eq!([HASH, [0; 8]].map(|hash| since_ms(&home, hash)), [10, 40]);
        home.at(50, index("sealed once more"));
        assert_eq!(since_ms(&home, HASH), 10);
        home.at(60, set(None));
        home.at(70, set(Some("first")));
        assert_eq!(since_ms(&home, HASH), 70);
    }

    #[test]
    fn an_account_is_in_one_place_of_the_index_as_long_as_it_has_an_address() {
        let mut home = Shard::default();
        home.one(of(UserCommand::CreateAccount { password: None }));
        home.one(set(Some("first")));
        assert_eq!(found(&home), [1, 0, 0]);
        assert_eq!((home.one(index("first")), found(&home)), (ok(0), [0, 1, 1]));
        home.one(set(Some("second")));
        assert_eq!((home.one(index("first")), found(&home)), (duplicate(0), [1, 0, 0]), "that hash came late");
        home.one(index("second"));
        home.one(set(None));
        assert_eq!(found(&home), [0, 0, 0]);

        home.one(set(Some("third")));
        home.one(index("third"));
        for step in [ErasureStep::Again, ErasureStep::Part { conversations: 0, messages: 0 }, ErasureStep::Remove] {
            home.one(of(UserCommand::Erase { step }));
        }
        assert_eq!(found(&home), [0, 0, 0]);
    }
}
