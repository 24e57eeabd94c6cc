//! Push targets of devices (home shard), and the push carriers of apps (metadata shard).

use bytes::Bytes;

use crate::command::{Outcome, Revoked};
use crate::errors::ErrorCode;
use crate::ids::{AppId, DeviceId, UserId};
use crate::level::since;
use crate::limits;
use crate::push::{AppPush, PushCarrier, PushCommand};
use crate::sealed::SealedText;
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{Account, Device, MailedUser, PushAddresses, PushRegistration, Record};
use crate::state::view::View;

pub(crate) fn register<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
    target: Option<&SealedText>,
) -> ApplyResult<Outcome, V> {
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let key = key::push(app, user, device);
    let stored: Option<PushRegistration> = work.load(&key)?;
    let Some(target) = target else {
        if stored.is_some() {
            remove_replaced(work, app, user, device)?;
            remove(work, app, user, key)?;
        }
        return Ok(done(stored.is_none()));
    };
    require(target.len() <= limits::PUSH_SEALED_BYTES, ErrorCode::InvalidField)?;
    if stored.as_ref().is_some_and(|known| known.target == *target) {
        return Ok(done(true));
    }
    if stored.is_none() {
        remove_oldest(work, app, user)?;
    }
    work.store(key, &PushRegistration { target: target.clone(), since_ms: work.time_ms });
    Ok(done(false))
}

/// Replaces the entries of the device in the index of addresses.
pub(crate) fn index<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
    addresses: &[[u8; 16]],
) -> ApplyResult<Outcome, V> {
    // A logout may have come between.
    if work.load::<PushRegistration>(&key::push(app, user, device))?.is_none() {
        return Ok(done(true));
    }
    let name = device.as_str().as_bytes();
    unindex(work, app, user, name)?;
    for address in addresses {
        let owner = crate::state::record::PushOwner::new(user.clone(), device.clone());
        work.store(key::push_owner(app, address, user, name), &owner);
    }
    work.store(key::push_addresses(app, user, name), &PushAddresses { addresses: addresses.to_vec() });
    Ok(done(false))
}

pub(crate) fn unindex<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: &[u8],
) -> ApplyResult<(), V> {
    let key = key::push_addresses(app, user, device);
    if let Some(PushAddresses { addresses }) = work.load(&key)? {
        addresses.iter().for_each(|address| work.remove(key::push_owner(app, address, user, device)));
        work.remove(key);
    }
    Ok(())
}

/// Removes the registration with this key.
fn remove<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId, key: Bytes) -> ApplyResult<(), V> {
    unindex(work, app, user, &key[key::pushes(app, user).len()..])?;
    work.remove(key);
    Ok(())
}

/// Removes the oldest registration at the limit.
fn remove_oldest<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let all = work.scan(&key::pushes(app, user), limits::USER_DEVICES)?;
    if all.len() < limits::USER_DEVICES {
        return Ok(());
    }
    let oldest =
        all.into_iter().min_by_key(|(place, value)| (PushRegistration::from_bytes(value).since_ms, place.clone()));
    if let Some((place, _)) = oldest {
        remove(work, app, user, place)?;
    }
    Ok(())
}

/// Removes the push targets of devices that were logged out.
pub(crate) fn remove_revoked<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    which: &Revoked,
) -> ApplyResult<(), V> {
    let prefix = key::pushes(app, user);
    for (key, _) in work.scan(&prefix, limits::USER_DEVICES)? {
        let device = device_of(&key, &prefix);
        if device.as_ref().is_none_or(|device| which.ends(device)) {
            device.iter().try_for_each(|device| remove_replaced(work, app, user, device))?;
            remove(work, app, user, key)?;
        }
    }
    Ok(())
}

fn device_of(key: &[u8], prefix: &[u8]) -> Option<DeviceId> {
    DeviceId::new(std::str::from_utf8(key.get(prefix.len()..)?).ok()?).ok()
}

/// Removes the registrations of earlier installations of the device's app: they have the same addresses, and were not
/// used since the device first appeared.
fn remove_replaced<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
) -> ApplyResult<(), V> {
    if work.level < since::REINSTALLED_APPS {
        return Ok(());
    }
    let addresses_key = |device: &DeviceId| key::push_addresses(app, user, device.as_str().as_bytes());
    let Some(addresses) = work.load::<PushAddresses>(&addresses_key(device))? else { return Ok(()) };
    let Some(Device { first_seen_ms, .. }) = work.load(&key::device(app, user, device))? else { return Ok(()) };
    let prefix = key::pushes(app, user);
    for (key, value) in work.scan(&prefix, limits::USER_DEVICES)? {
        let Some(other) = device_of(&key, &prefix).filter(|other| other != device) else { continue };
        let login_ms = work.load::<Device>(&key::device(app, user, &other))?.map_or(0, |known| known.last_login_ms);
        let is_same = work.load::<PushAddresses>(&addresses_key(&other))?.as_ref() == Some(&addresses);
        if is_same && login_ms.max(PushRegistration::from_bytes(&value).since_ms) <= first_seen_ms {
            remove(work, app, user, key)?;
        }
    }
    Ok(())
}

/// Stores that the user got a mail about missed messages.
pub(crate) fn set_mailed<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    at_ms: u64,
) -> ApplyResult<Outcome, V> {
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let key = key::mailed(app, user);
    let record = MailedUser { at_ms };
    let stored: Option<MailedUser> = work.load(&key)?;
    if stored != Some(record) {
        work.store(key, &record);
    }
    Ok(done(stored == Some(record)))
}

/// Configures the app's push notifications (metadata shard).
pub(crate) fn set_carriers<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    command: &PushCommand,
) -> ApplyResult<Outcome, V> {
    require(command.is_valid(), ErrorCode::InvalidField)?;
    let record_key = key::app_push(app);
    let stored: AppPush = work.load(&record_key)?.unwrap_or_default();
    let mut updated = stored.clone();
    match command {
        PushCommand::Set { carrier, credentials, key } => {
            updated.carriers.insert(*carrier, credentials.clone());
            if *carrier == PushCarrier::Web {
                updated.web_key.clone_from(key);
            }
        }
        PushCommand::Remove { carrier } => {
            updated.carriers.remove(carrier);
            if *carrier == PushCarrier::Web {
                updated.web_key = None;
            }
        }
        PushCommand::SetTexts { on } => updated.texts = *on,
        PushCommand::SetMail { mail } => updated.mail.clone_from(mail),
    }
    if updated != stored {
        work.store(record_key, &updated);
    }
    Ok(done(updated == stored))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Command, UserCommand};
    use crate::state::query;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};

    fn alice(command: UserCommand) -> Command {
        Command::User { app: app(), user: user("alice"), command }
    }

    fn device(n: usize) -> DeviceId {
        DeviceId::new(format!("d{n:02}")).unwrap()
    }

    fn set(n: usize, target: Option<&str>) -> Command {
        alice(UserCommand::SetPush { device: device(n), target: target.map(SealedText::new) })
    }

    fn registered(shard: &Shard) -> Vec<String> {
        let all = query::pushes(&shard.state, &app(), &user("alice")).unwrap();
        all.into_iter().map(|(device, _)| device.to_string()).collect()
    }

    #[test]
    fn a_device_is_registered_until_it_is_logged_out() {
        let mut shard = Shard::default();
        assert_eq!(shard.one(set(1, Some("x"))), rejected(ErrorCode::UserNotFound));
        shard.one(alice(UserCommand::CreateAccount { password: None }));
        assert_eq!(
            [set(1, Some("x")), set(1, Some("x")), set(2, Some("y"))].map(|c| shard.one(c)),
            [ok(0), duplicate(0), ok(0)]
        );
        assert_eq!(shard.one(set(3, None)), duplicate(0));
        shard.one(alice(UserCommand::RevokeLogins { which: Revoked::Others(device(2)) }));
        assert_eq!(registered(&shard), ["d02"]);
        shard.one(alice(UserCommand::RevokeLogins { which: Revoked::All }));
        assert!(registered(&shard).is_empty());
        for n in 0..=limits::USER_DEVICES {
            shard.one(set(n, Some("x")));
        }
        assert_eq!((registered(&shard).len(), registered(&shard)[0].as_str()), (limits::USER_DEVICES, "d01"));
    }
}
