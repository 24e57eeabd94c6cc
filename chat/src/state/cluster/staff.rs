//! Staff accounts (metadata shard): [`crate::staff`].

use bytes::Bytes;

use super::{closed_staff, root_token, team};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::KeyId;
use crate::limits;
use crate::staff::{NewStaff, StaffCommand, StaffRole};
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{ClosedStaff, LinkedStaff, ProvidedStaff, Record, StaffAccount};
use crate::state::view::View;
use crate::state::{factors, key};

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &StaffCommand) -> ApplyResult<Outcome, V> {
    match command {
        StaffCommand::Add { name, account } => add(overlay, name, account),
        StaffCommand::Revoke { name } => closed_staff::close(overlay, name, true),
        StaffCommand::Seen { name, at_ms } => mark_used(overlay, name, *at_ms),
        StaffCommand::Factor { name, command } => factors::apply_for_staff(overlay, name, command),
        StaffCommand::RequireFactor { roles } => factors::require_for(overlay, roles),
        StaffCommand::Allow { name } => closed_staff::allow(overlay, name),
        StaffCommand::Assign { name, provider, subject } => closed_staff::assign(overlay, name, provider, subject),
        StaffCommand::Forget { name } => closed_staff::forget(overlay, name),
        StaffCommand::EndTickets { provider, logout } => {
            closed_staff::end_tickets(overlay, provider, logout.clone()).map(|()| done(false))
        }
        StaffCommand::ReplaceRoot { hashes, configured, seed } => {
            root_token::replace(overlay, *hashes, *configured, *seed)
        }
    }
}

pub(super) fn delete<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId) -> ApplyResult<Outcome, V> {
    let exists = overlay.load::<StaffAccount>(&key::staff(name))?.is_some();
    if exists {
        overlay.remove(key::staff(name));
    }
    team::end_grants_of(overlay, name)?;
    factors::forget_staff(overlay, name)?;
    if overlay.load::<LinkedStaff>(&key::directory::linked_staff(name))?.is_some() {
        overlay.remove(key::directory::linked_staff(name));
    }
    let provided = key::provider::staff(name.as_str());
    if overlay.load::<ProvidedStaff>(&provided)?.is_some() {
        overlay.remove(provided);
    }
    Ok(done(!exists))
}

fn add<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId, new: &NewStaff) -> ApplyResult<Outcome, V> {
    let NewStaff { roles, app, hash, expires_ms, by } = new.clone();
    let now_ms = overlay.time_ms;
    require(!roles.is_empty() && roles.contains(&StaffRole::AppAdmin) == app.is_some(), ErrorCode::InvalidField)?;
    // An app admin has no access to other apps, and so has no further role.
    require(app.is_none() || roles.len() == 1, ErrorCode::InvalidField)?;
    let is_valid_life = expires_ms > now_ms && expires_ms - now_ms <= limits::STAFF_LIFETIME_MS;
    require(is_valid_life && by.len() <= limits::ID_BYTES, ErrorCode::InvalidField)?;
    if let Some(stored) = overlay.load::<StaffAccount>(&key::staff(name))? {
        require(stored.hash == hash, ErrorCode::AccountExists)?;
        return Ok(done(true));
    }
    require(overlay.load::<ClosedStaff>(&key::closed_staff(name.as_str()))?.is_none(), ErrorCode::AccountExists)?;
    require(overlay.scan(&key::all_staff(), limits::STAFF)?.len() < limits::STAFF, ErrorCode::LimitReached)?;
    // An earlier account of this name may have been revoked at a lower feature level.
    team::end_grants_of(overlay, name)?;
    let account = StaffAccount { roles, app, hash, created_ms: now_ms, expires_ms, seen_ms: 0, by };
    overlay.store(key::staff(name), &account);
    Ok(done(false))
}

fn mark_used<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId, at_ms: u64) -> ApplyResult<Outcome, V> {
    // An account that was revoked in the meantime stays deleted.
    let stored: Option<StaffAccount> = overlay.load(&key::staff(name))?;
    let Some(before) = stored.filter(|account| account.seen_ms < at_ms) else { return Ok(done(true)) };
    overlay.store(key::staff(name), &StaffAccount { seen_ms: at_ms, ..before });
    Ok(done(false))
}

pub fn get<V: View>(view: &V, name: &KeyId) -> Result<Option<StaffAccount>, V::Error> {
    Ok(view.get(&key::staff(name))?.map(|value| StaffAccount::from_bytes(&value)))
}

/// All accounts in the order of their names. Expired ones are included.
pub fn all<V: View>(view: &V) -> Result<Vec<(KeyId, StaffAccount)>, V::Error> {
    let prefix = key::all_staff();
    let records = view.scan(&prefix, None, limits::STAFF)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        let name = KeyId::new(std::str::from_utf8(key.strip_prefix(&prefix[..])?).ok()?).ok()?;
        Some((name, StaffAccount::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The number of people who can approve the steps of playbooks, or can once they log in at their provider.
pub fn officers<V: View>(view: &V, now_ms: u64) -> Result<usize, V::Error> {
    let approves = |account: &StaffAccount| {
        [StaffRole::Security, StaffRole::Privacy].iter().any(|role| account.roles.contains(role))
    };
    let mut count = closed_staff::all(view)?.iter().filter(|(_, closed)| !closed.is_revoked).count();
    for (name, account) in all(view)? {
        count += usize::from(approves(&account) && !has_expired(view, &name, &account, now_ms)?);
    }
    Ok(count)
}

/// True if the account's token is too old. An account from a provider has none, and opens with each login.
pub fn has_expired<V: View>(view: &V, name: &KeyId, account: &StaffAccount, now_ms: u64) -> Result<bool, V::Error> {
    Ok(account.expires_ms <= now_ms && view.get(&key::provider::staff(name.as_str()))?.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, app, duplicate, ok, rejected};

    fn name(text: &str) -> KeyId {
        KeyId::new(text).unwrap()
    }

    fn ask(meta: &mut Shard, command: StaffCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Staff { command: Box::new(command) }))
    }

    fn new(roles: &[StaffRole], hash: u8) -> NewStaff {
        let app = roles.contains(&StaffRole::AppAdmin).then(app);
        let hash = [hash; 32];
        let by = "root".to_owned();
        NewStaff { roles: roles.iter().copied().collect(), app, hash, expires_ms: 1_000_000, by }
    }

    fn add(meta: &mut Shard, who: &str, account: NewStaff) -> Outcome {
        ask(meta, StaffCommand::Add { name: name(who), account })
    }

    #[test]
    fn an_account_is_made_once_seen_and_gone_when_it_is_revoked() {
        let mut meta = Shard::founded();
        assert_eq!(add(&mut meta, "ann", new(&[StaffRole::Security, StaffRole::Auditor], 1)), ok(0));
        assert_eq!(add(&mut meta, "ann", new(&[StaffRole::Security, StaffRole::Auditor], 1)), duplicate(0));
        assert_eq!(add(&mut meta, "ann", new(&[StaffRole::Operator], 2)), rejected(ErrorCode::AccountExists));
        let seen = |at_ms| StaffCommand::Seen { name: name("ann"), at_ms };
        assert_eq!((ask(&mut meta, seen(9_000)), ask(&mut meta, seen(8_000))), (ok(0), duplicate(0)));
        let all = all(&meta.state).unwrap();
        assert_eq!((all.len(), all[0].1.seen_ms, all[0].1.roles.len()), (1, 9_000, 2));
        let revoke = || StaffCommand::Revoke { name: name("ann") };
        assert_eq!((ask(&mut meta, revoke()), ask(&mut meta, revoke())), (ok(0), duplicate(0)));
        assert_eq!(ask(&mut meta, seen(99_000)), duplicate(0));
        assert_eq!(get(&meta.state, &name("ann")).unwrap(), None, "a late update does not restore the account");
    }

    #[test]
    fn an_account_has_roles_that_fit_and_an_end() {
        let mut meta = Shard::founded();
        let invalid = rejected(ErrorCode::InvalidField);
        assert_eq!(add(&mut meta, "a", new(&[], 1)), invalid);
        assert_eq!(add(&mut meta, "a", new(&[StaffRole::AppAdmin, StaffRole::Auditor], 1)), invalid);
        assert_eq!(add(&mut meta, "a", NewStaff { app: None, ..new(&[StaffRole::AppAdmin], 1) }), invalid);
        assert_eq!(add(&mut meta, "a", NewStaff { app: Some(app()), ..new(&[StaffRole::Auditor], 1) }), invalid);
        for expires_ms in [0, u64::MAX] {
            assert_eq!(add(&mut meta, "a", NewStaff { expires_ms, ..new(&[StaffRole::Auditor], 1) }), invalid);
        }
        for n in 0..limits::STAFF {
            assert_eq!(add(&mut meta, &format!("n{n}"), new(&[StaffRole::Auditor], 1)), ok(0));
        }
        assert_eq!(add(&mut meta, "one-more", new(&[StaffRole::Auditor], 1)), rejected(ErrorCode::LimitReached));
    }
}
