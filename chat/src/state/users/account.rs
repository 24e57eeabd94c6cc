//! Accounts and devices, on the user's home shard.

use uuid::Uuid;

use super::{address_index, arrangement, items, later, login, presence, push, reset_links};
use crate::app::{LoginPolicy, is_reserved};
use crate::command::{Outcome, Revoked, UserCommand};
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::feed::AccountEvent;
use crate::ids::{AppId, DeviceId, UserId};
use crate::level::since;
use crate::sealed::{SealedText, Words};
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::privacy::{consent, erasing, erasure, requests};
use crate::state::record::{Account, Deactivated, Device, KindOfAccount, MailAddress, Record, Spelling};
use crate::state::view::View;
use crate::state::{counts, key};
use crate::user::AccountKind;
use crate::{limits, text};

pub(crate) fn apply<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    command: &UserCommand,
) -> ApplyResult<Outcome, V> {
    if let UserCommand::Erase { step } = command {
        return erasure::apply(work, app, user, *step);
    }
    require(!erasing::has_begun(work, app, user)?, ErrorCode::UserErased)?;
    match command {
        UserCommand::Erase { .. } => Ok(done(true)),
        UserCommand::CreateAccount { password } => {
            create(work, app, user, password.as_ref()).inspect(|outcome| report_creation(work, app, user, outcome))
        }
        UserCommand::CreateAccountWith { password, details } => {
            create_with(work, app, user, password.as_ref(), details)
                .inspect(|outcome| report_creation(work, app, user, outcome))
        }
        UserCommand::SetPassword { password } => set_password(work, app, user, password.as_ref()),
        UserCommand::ClaimAccount { password } => claim(work, app, user, password),
        UserCommand::SeeDevice { device, platform, name } => see_device(work, app, user, device, platform, name),
        UserCommand::RevokeLogins { which } => revoke(work, app, user, which),
        UserCommand::SeeUser { at_ms } => presence::see_user(work, app, user, *at_ms),
        UserCommand::SetPrivacy { privacy } => presence::set_privacy(work, app, user, *privacy),
        UserCommand::SetProfile { profile } => items::set_profile(work, app, user, profile),
        UserCommand::ChangeProfile { change } => {
            let profile = change.applied_to(items::stored_profile(work, app, user)?);
            items::set_profile(work, app, user, &profile)
        }
        UserCommand::SetPicture { picture } => items::set_picture(work, app, user, picture),
        UserCommand::SetSettings { settings } => items::set_settings(work, app, user, *settings),
        UserCommand::DescribeContact { user: of, remark, tags } => {
            items::describe_contact(work, app, user, of, remark, tags)
        }
        UserCommand::Mark { conversation, change } => items::mark(work, app, user, conversation, change),
        UserCommand::Arrange { command } => arrangement::apply(work, app, user, command),
        UserCommand::SetActive { active } => set_active(work, app, user, *active),
        UserCommand::BeginSession { session, platform, policy } => {
            begin_session(work, app, user, None, (*session, platform, *policy))
        }
        UserCommand::BeginSessionOn { device, session, platform, policy } => {
            begin_session(work, app, user, Some(device), (*session, platform, *policy))
        }
        UserCommand::SetMailAddress { address } => set_mail_address(work, app, user, address.as_ref()),
        UserCommand::IndexAddress { address, hash } => {
            let stored = work.load::<MailAddress>(&key::mail_address(app, user))?;
            let is_current =
                work.level >= since::ADDRESS_INDEX && stored.is_some_and(|stored| stored.address == *address);
            if is_current {
                address_index::insert(work, app, user, Some(*hash))?;
            }
            Ok(done(!is_current))
        }
        UserCommand::Consent { change } => consent::change_consent(work, app, user, change),
        UserCommand::Right { command } => requests::apply(work, app, user, command),
        UserCommand::SetKind { kind } => set_kind(work, app, user, *kind),
        UserCommand::Later { command } => later::apply(work, app, user, command),
        UserCommand::Mailed { at_ms } => push::set_mailed(work, app, user, *at_ms),
        UserCommand::SetPush { device, target } => push::register(work, app, user, device, target.as_ref()),
        UserCommand::IndexPush { device, addresses } => push::index(work, app, user, device, addresses),
        UserCommand::Login { command } => login::apply(work, app, user, command),
        UserCommand::SetReadPrivacy { read } => login::set_read_privacy(work, app, user, *read),
    }
}

fn report_creation<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId, outcome: &Outcome) {
    if *outcome == done(false) && work.level >= since::ACCOUNT_SYNC {
        work.queue_account_event(app, user, AccountEvent::Created);
    }
}

/// Tells no backend, so that an import of history does not flood webhooks.
pub(crate) fn create<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    password: Option<&SealedText>,
) -> ApplyResult<Outcome, V> {
    let key = key::account(app, user);
    if let Some(stored) = work.load::<Account>(&key)? {
        // Two hashes of the same password differ by their salt, so a repetition looks like a takeover.
        require(stored.password.is_none() && password.is_none(), ErrorCode::AccountExists)?;
        return Ok(done(true));
    }
    require(!is_reserved(user), ErrorCode::Forbidden)?;
    // An account whose id differs in capitals alone is the same person.
    require(work.load::<Spelling>(&key::spelling(app, user))?.is_none(), ErrorCode::AccountExists)?;
    let account = Account { created_ms: work.time_ms, password: password.cloned(), revoked_ms: 0 };
    work.store(key, &account);
    counts::count(work, app, |counts| counts.users += 1)?;
    announce_change(work, app, user);
    Ok(done(false))
}

fn create_with<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    password: Option<&SealedText>,
    details: &crate::team::AccountDetails,
) -> ApplyResult<Outcome, V> {
    if let Some(stored) = work.load::<Account>(&key::account(app, user))? {
        let kind = work.load::<KindOfAccount>(&key::account_kind(app, user))?.map(|known| known.kind);
        require(
            stored.password.as_ref() == password && kind.unwrap_or_default() == details.kind,
            ErrorCode::AccountExists,
        )?;
        return Ok(done(true));
    }
    let fits = details.address.as_ref().is_none_or(|address| address.len() <= limits::SEALED_ADDRESS_BYTES)
        && details.profile.as_ref().is_none_or(|profile| crate::user::check_profile(profile).is_ok());
    require(fits, ErrorCode::InvalidField)?;
    create(work, app, user, password)?;
    if details.kind != AccountKind::Person {
        work.store(key::account_kind(app, user), &KindOfAccount { kind: details.kind });
    }
    set_mail_address(work, app, user, details.address.as_ref())?;
    if let Some(profile) = &details.profile {
        items::set_profile(work, app, user, profile)?;
    }
    Ok(done(false))
}

/// Tells nodes that search for users.
pub(crate) fn announce_change<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) {
    if work.level >= since::DIRECTORY {
        work.emit(Committed::AccountChanged { app: app.clone(), user: user.clone() });
    }
}

/// Stores nothing: the order of the log defines which session is newer, and every node receives the events in this
/// order.
fn begin_session<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: Option<&DeviceId>,
    (session, platform, policy): (Uuid, &str, LoginPolicy),
) -> ApplyResult<Outcome, V> {
    require(text::check_label(platform).is_ok(), ErrorCode::InvalidField)?;
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let app = app.clone();
    let user = user.clone();
    let platform = platform.to_owned();
    work.emit(Committed::SessionBegan { app, user, device: device.cloned(), session, platform, policy });
    Ok(done(false))
}

fn set_password<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    password: Option<&SealedText>,
) -> ApplyResult<Outcome, V> {
    let key = key::account(app, user);
    let account: Account = work.load(&key)?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    let updated = Account { password: password.cloned(), ..account.clone() };
    if updated == account {
        return Ok(done(true));
    }
    work.store(key, &updated);
    login::password_was_set(work, app, user)?;
    work.queue_account_event(app, user, AccountEvent::PasswordChanged);
    Ok(done(false))
}

/// Of two claims at once, only the first sets its password.
fn claim<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    password: &SealedText,
) -> ApplyResult<Outcome, V> {
    let account: Account = work.load(&key::account(app, user))?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    if let Some(stored) = &account.password {
        require(stored == password, ErrorCode::AccountExists)?;
        return Ok(done(true));
    }
    let claimed = crate::state::record::ClaimedAccount { claimed_ms: work.time_ms };
    work.store(key::claimed_account(app, user), &claimed);
    set_password(work, app, user, Some(password))
}

fn set_mail_address<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    address: Option<&SealedText>,
) -> ApplyResult<Outcome, V> {
    require(address.is_none_or(|address| address.len() <= limits::SEALED_ADDRESS_BYTES), ErrorCode::InvalidField)?;
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let key = key::mail_address(app, user);
    match work.load::<MailAddress>(&key)? {
        Some(stored) if Some(&stored.address) != address => reset_links::end(work, app, user)?,
        Some(_) if work.level >= since::ADDRESS_TIMES => return Ok(done(false)),
        _ => {}
    }
    match address {
        Some(address) => work.store(key, &MailAddress { address: address.clone() }),
        None if work.load::<MailAddress>(&key)?.is_none() => return Ok(done(true)),
        None => work.remove(key),
    }
    match address {
        _ if work.level < since::ADDRESS_INDEX => {}
        Some(_) => address_index::insert(work, app, user, None)?,
        None => address_index::remove(work, app, user)?,
    }
    announce_change(work, app, user);
    Ok(done(false))
}

/// Accounts of people have no record of their kind.
fn set_kind<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    kind: AccountKind,
) -> ApplyResult<Outcome, V> {
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let key = key::account_kind(app, user);
    let stored = work.load::<KindOfAccount>(&key)?.map_or(AccountKind::Person, |known| known.kind);
    match kind {
        _ if kind == stored => {}
        AccountKind::Person => work.remove(key),
        _ => work.store(key, &KindOfAccount { kind }),
    }
    if kind.is_outsider() != stored.is_outsider() {
        announce_change(work, app, user);
        // A session knows the kind from its login. Tokens stay valid.
        work.emit(Committed::LoginsRevoked { app: app.clone(), user: user.clone(), which: Revoked::All });
    }
    Ok(done(kind == stored))
}

fn see_device<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
    platform: &SealedText,
    name: &SealedText,
) -> ApplyResult<Outcome, V> {
    require(platform.check_label().is_ok() && name.check_label().is_ok(), ErrorCode::InvalidField)?;
    let account: Option<Account> = work.load(&key::account(app, user))?;
    require(account.is_some(), ErrorCode::UserNotFound)?;
    let key = key::device(app, user, device);
    let stored: Option<Device> = work.load(&key)?;
    if stored.is_none() {
        remove_oldest_device(work, app, user)?;
    }
    let first_seen_ms = stored.as_ref().map_or(work.time_ms, |known| known.first_seen_ms);
    let revoked_ms = stored.map_or(0, |known| known.revoked_ms);
    let platform = platform.clone();
    let name = name.clone();
    work.store(key, &Device { platform, name, first_seen_ms, last_login_ms: work.time_ms, revoked_ms });
    Ok(done(false))
}

/// Also accepts devices that are not stored any more, because they may still have sessions.
pub(crate) fn revoke<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    which: &Revoked,
) -> ApplyResult<Outcome, V> {
    let account_key = key::account(app, user);
    let mut account: Account = work.load(&account_key)?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    let device = match which {
        Revoked::Device(device) => work.load::<Device>(&key::device(app, user, device))?.map(|stored| (device, stored)),
        Revoked::All | Revoked::Others(_) => None,
    };
    match device {
        Some((device, mut record)) => {
            record.revoked_ms = work.time_ms;
            work.store(key::device(app, user, device), &record);
        }
        // Tokens do not name a device. So the tokens of all devices are invalidated, except for new ones.
        None => {
            account.revoked_ms = work.time_ms;
            work.store(account_key, &account);
        }
    }
    login::end_logins(work, app, user, which)?;
    work.emit(Committed::LoginsRevoked { app: app.clone(), user: user.clone(), which: which.clone() });
    Ok(done(false))
}

/// At the limit, removes the device with the oldest login.
fn remove_oldest_device<V: View>(work: &mut Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<(), V> {
    let prefix = key::devices(app, user);
    let devices = work.scan(&prefix, limits::USER_DEVICES)?;
    if devices.len() < limits::USER_DEVICES {
        return Ok(());
    }
    let last_login = |bytes: &[u8]| Device::from_bytes(bytes).last_login_ms;
    let oldest = devices.into_iter().min_by_key(|(key, value)| (last_login(value), key.clone()));
    if let Some((key, _)) = oldest {
        let id = key.get(prefix.len()..).and_then(|id| DeviceId::new(std::str::from_utf8(id).ok()?).ok());
        if let Some(id) = id {
            login::forget_place(work, app, user, &id)?;
        }
        work.remove(key);
    }
    Ok(())
}

/// Activates or deactivates the account. All other data remains, so that the user finds it again after an activation.
pub(crate) fn set_active<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    active: bool,
) -> ApplyResult<Outcome, V> {
    require(work.load::<Account>(&key::account(app, user))?.is_some(), ErrorCode::UserNotFound)?;
    let key = key::deactivated(app, user);
    let was_active = work.load::<Deactivated>(&key)?.is_none();
    match active {
        true => work.remove(key),
        false => {
            if was_active {
                work.store(key, &Deactivated { since_ms: work.time_ms });
            }
            login::end_kept_logins(work, app, user, &Revoked::All)?;
            work.emit(Committed::LoginsRevoked { app: app.clone(), user: user.clone(), which: Revoked::All });
        }
    }
    if was_active != active {
        announce_change(work, app, user);
        work.queue_account_event(app, user, if active { AccountEvent::Activated } else { AccountEvent::Deactivated });
    }
    Ok(done(was_active == active))
}

#[cfg(test)]
mod tests {
    use crate::command::{Command, Revoked, UserCommand};
    use crate::errors::ErrorCode;
    use crate::event::Committed;
    use crate::ids::DeviceId;
    use crate::limits;
    use crate::sealed::SealedText;
    use crate::state::query;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected, user};
    use crate::user::AccountKind;

    fn alice(command: UserCommand) -> Command {
        Command::User { app: app(), user: user("alice"), command }
    }

    fn create(password: Option<&str>) -> Command {
        alice(UserCommand::CreateAccount { password: password.map(SealedText::new) })
    }

    fn see(device: &str, name: &str) -> Command {
        let device = DeviceId::new(device).unwrap();
        let platform = SealedText::new("web");
        let name = SealedText::new(name);
        alice(UserCommand::SeeDevice { device, platform, name })
    }

    #[test]
    fn an_account_exists_once_and_only_without_passwords_a_repetition_is_one() {
        let mut home = Shard::default();
        assert_eq!(home.one(create(None)), ok(0));
        assert_eq!(home.one(create(None)), duplicate(0));
        assert_eq!(home.one(create(Some("$argon2id$1"))), rejected(ErrorCode::AccountExists));
        let set = |hash: &str| alice(UserCommand::SetPassword { password: Some(SealedText::new(hash)) });
        assert_eq!(home.one(set("$argon2id$2")), ok(0));
        assert_eq!(home.one(set("$argon2id$2")), duplicate(0));
        assert_eq!(home.one(create(None)), rejected(ErrorCode::AccountExists));
        let account = query::account(&home.state, &app(), &user("alice")).unwrap().unwrap();
        assert_eq!((account.created_ms, account.password), (1_000, Some(SealedText::new("$argon2id$2"))));
    }

    #[test]
    fn only_the_first_claim_sets_its_password_and_an_erasure_forgets_it() {
        use crate::erasure::ErasureStep;

        let mut home = Shard::default();
        let claim = |hash: &str| alice(UserCommand::ClaimAccount { password: SealedText::new(hash) });
        let claimed = |home: &Shard| query::claimed_accounts(&home.state, &app(), None, 9).unwrap().items.len();
        assert_eq!(home.one(claim("first")), rejected(ErrorCode::UserNotFound));
        home.one(create(None));
        let outcomes = ["first", "second", "first"].map(|hash| home.one(claim(hash)));
        assert_eq!(outcomes, [ok(0), rejected(ErrorCode::AccountExists), duplicate(0)]);
        let account = query::account(&home.state, &app(), &user("alice")).unwrap().unwrap();
        assert_eq!((account.password, claimed(&home)), (Some(SealedText::new("first")), 1));
        for step in [ErasureStep::Again, ErasureStep::Part { conversations: 0, messages: 0 }, ErasureStep::Remove] {
            home.one(alice(UserCommand::Erase { step }));
        }
        assert_eq!(claimed(&home), 0);
    }

    #[test]
    fn an_account_is_a_persons_unless_the_app_says_otherwise() {
        let mut home = Shard::default();
        let set = |kind| alice(UserCommand::SetKind { kind });
        let kind = |home: &Shard| query::account_kind(&home.state, &app(), &user("alice")).unwrap();
        assert_eq!(home.one(set(AccountKind::Bot)), rejected(ErrorCode::UserNotFound));
        home.one(create(None));
        assert_eq!((home.one(set(AccountKind::Person)), kind(&home)), (duplicate(0), AccountKind::Person));
        assert_eq!((home.one(set(AccountKind::Bot)), kind(&home)), (ok(0), AccountKind::Bot));
        assert_eq!((home.one(set(AccountKind::Staff)), kind(&home)), (ok(0), AccountKind::Staff));
        assert_eq!((home.one(set(AccountKind::Person)), kind(&home)), (ok(0), AccountKind::Person));
    }

    #[test]
    fn what_needs_an_account_says_so() {
        let mut home = Shard::default();
        assert_eq!(home.one(alice(UserCommand::SetPassword { password: None })), rejected(ErrorCode::UserNotFound));
        assert_eq!(home.one(see("phone", "")), rejected(ErrorCode::UserNotFound));
    }

    #[test]
    fn the_device_unused_for_longest_makes_room() {
        let mut home = Shard::default();
        home.one(create(None));
        for n in 0..limits::USER_DEVICES {
            home.one(see(&format!("d{n}"), "first"));
        }
        home.one(see("d0", "again"));
        // Two in one entry: the second one sees the change of the first one.
        home.entry(vec![see("new1", ""), see("new2", "")]);
        let devices = query::devices(&home.state, &app(), &user("alice")).unwrap();
        let ids: Vec<&str> = devices.iter().map(|(id, _)| id.as_str()).collect();
        assert_eq!(ids.len(), limits::USER_DEVICES);
        assert!(ids.contains(&"d0") && ids.contains(&"new1") && ids.contains(&"new2"), "{ids:?}");
        assert!(!ids.contains(&"d1") && !ids.contains(&"d2"), "{ids:?}");
        let d0 = &devices[ids.iter().position(|id| *id == "d0").unwrap()].1;
        assert_eq!((d0.name.as_str(), d0.first_seen_ms), ("again", 2_000));
        assert_eq!(home.one(see("d0", &"x".repeat(1_000))), rejected(ErrorCode::InvalidField));
    }

    #[test]
    fn revoking_notes_from_when_on_tokens_count_and_tells_every_node() {
        let mut home = Shard::default();
        let revoke = |which| alice(UserCommand::RevokeLogins { which });
        assert_eq!(home.one(revoke(Revoked::All)), rejected(ErrorCode::UserNotFound));
        home.one(create(None));
        home.one(see("phone", ""));
        let phone = DeviceId::new("phone").unwrap();
        let delta = home.entry(vec![revoke(Revoked::Device(phone.clone()))]);
        assert!(
            matches!(&delta.events[..], [Committed::LoginsRevoked { which: Revoked::Device(device), .. }] if *device == phone)
        );
        let revoked = |home: &Shard| {
            let account = query::account(&home.state, &app(), &user("alice")).unwrap().unwrap();
            let device = query::device(&home.state, &app(), &user("alice"), &phone).unwrap().unwrap();
            (account.revoked_ms, device.revoked_ms)
        };
        assert_eq!(revoked(&home), (0, 4_000));
        home.one(see("phone", "again"));
        assert_eq!(revoked(&home), (0, 4_000), "logging in again takes nothing back");
        home.one(revoke(Revoked::Others(phone.clone())));
        assert_eq!(revoked(&home), (6_000, 4_000));
        assert!(
            Revoked::Others(phone.clone()).ends(&DeviceId::new("tab").unwrap())
                && !Revoked::Others(phone.clone()).ends(&phone)
        );
    }
}
