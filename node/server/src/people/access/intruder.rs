//! Puts a stranger out of an account, and takes back what the stranger has set up.

use chat::command::{Command, Revoked, UserCommand};
use chat::containment::{Contained, Containment, LoginScope, SecurityCommand, is_playbook_step};
use chat::erasure::ErasureStep;
use chat::errors::ErrorCode;
use chat::factor::{FactorAction, FactorCommand, FactorEdit, StoredFactors};
use chat::ids::{DeviceId, ShardId, UserId};
use chat::limits;
use chat::login::LoginCommand;
use chat::state::record::Device;
use chat::state::{apps, containment, factors, query, reset_links};
use cluster::ShardView;
use cluster::outcome::{propose, propose_for};
use futures_util::future::join_all;
use node_auth::Identity;
use node_auth::ways_in::{AccessLoss, Remedy};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use security::Visitor;
use security::usage::{OperationRecord, RecordedOperation};
use uuid::Uuid;

use super::AccountAccess;
use super::address::UNDO_MS;
use super::history::AddressHistory;
use crate::people::notify::NoticeTo;

/// Accounts that are secured at once.
pub(super) const AT_ONCE: usize = 16;
/// The beginning of the author of a void password that its own user has asked for.
const BY_USER: &str = "user ";

/// A stranger has been in an account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intrusion {
    pub(crate) identity: Identity,
    /// What was set up from this time on counts as the stranger's. Unix milliseconds.
    pub(crate) since_ms: u64,
    /// The device on which the owner reports it. It stays in.
    pub(crate) own_device: Option<DeviceId>,
}

impl Intrusion {
    /// A device that was put out before and has come back counts as new.
    fn has_brought(&self, id: &DeviceId, device: &Device) -> bool {
        let is_back = device.revoked_ms > 0 && device.last_login_ms >= self.since_ms;
        Some(id) != self.own_device.as_ref() && (device.first_seen_ms >= self.since_ms || is_back)
    }

    /// The next edit that removes something of the stranger's. Only passkeys have a time of their own, so the
    /// authenticator app and the recovery codes go after any change.
    fn next_edit(&self, factors: &StoredFactors) -> Option<FactorEdit> {
        if let Some(passkey) = factors.passkeys.iter().find(|passkey| passkey.created_ms >= self.since_ms) {
            return Some(FactorEdit::RemovePasskey { id: passkey.id.clone() });
        }
        let is_changed = factors.changed_ms >= self.since_ms;
        match factors.code {
            Some(_) => is_changed.then_some(FactorEdit::RemoveCode),
            None => (is_changed && factors.recovery.len() > 1).then_some(FactorEdit::RenewRecoveryCodes),
        }
    }
}

impl AccountAccess {
    /// The devices that the account has got since the stranger came.
    pub(crate) async fn devices_of(&self, intrusion: &Intrusion) -> Result<Vec<DeviceId>, ErrorCode> {
        let Identity { app, user } = &intrusion.identity;
        let devices = self.read_home(&intrusion.identity, |home| query::devices(home, app, user)).await?;
        Ok(devices.into_iter().filter(|(id, device)| intrusion.has_brought(id, device)).map(|(id, _)| id).collect())
    }

    /// The time at which a playbook has put the stranger out. `None` if he may still be in.
    async fn put_out_ms(&self, intrusion: &Intrusion) -> Option<u64> {
        let Identity { app, user } = &intrusion.identity;
        let devices = self.read_home(&intrusion.identity, |home| query::devices(home, app, user)).await.ok()?;
        let brought = devices.iter().filter(|(id, device)| intrusion.has_brought(id, device));
        let put_out = brought.map(|(_, device)| (!node_auth::devices::is_known(device)).then_some(device.revoked_ms));
        put_out.collect::<Option<Vec<u64>>>()?.into_iter().max()
    }

    /// Ends all that a login leaves behind, on one device or on all. Names from an alert may not exist.
    pub(crate) async fn revoke(&self, identity: &Identity, which: Revoked) -> Result<(), ErrorCode> {
        match self.change(identity, UserCommand::RevokeLogins { which }).await {
            Err(ErrorCode::UserNotFound | ErrorCode::UserErased) => Ok(()),
            revoked => revoked,
        }
    }

    /// Puts the devices out that the account has got since the stranger came. Only a measure stops what they have scheduled.
    pub(super) async fn forget_devices(&self, loss: AccessLoss, intrusion: &Intrusion) -> Result<(), ErrorCode> {
        let identity @ Identity { app, user } = &intrusion.identity;
        for device in self.devices_of(intrusion).await? {
            self.revoke(identity, Revoked::Device(device.clone())).await?;
            let what = Contained::LoginsEnded { app: app.clone(), whose: LoginScope::Device(user.clone(), device) };
            // A playbook has ended all logins of the account in this way.
            if loss != AccessLoss::Response {
                self.contain_for(user, what).await?;
            }
        }
        Ok(())
    }

    /// Ends each way into these accounts that ends with `loss`, and checks that it has. One account that fails keeps no
    /// other from being secured.
    pub(crate) async fn take_back(&self, loss: AccessLoss, intrusions: &[Intrusion]) -> Result<(), ErrorCode> {
        let mut results = Vec::new();
        let (first, later): (Vec<_>, Vec<_>) =
            loss.remedies().into_iter().partition(|one| *one < Remedy::RestoreAddress);
        // The stranger is out before the history is read, so nothing is added to it afterwards.
        let unread = AddressHistory::default();
        for some in intrusions.chunks(AT_ONCE) {
            let put_out = join_all(some.iter().map(|one| self.put_out_ms(one))).await;
            results.extend(join_all(some.iter().map(|one| self.apply(loss, &first, one, &unread))).await);
            // What was granted since the stranger is out is the owner's.
            let ended = some.iter().zip(put_out).map(|(one, put_out_ms)| {
                self.end_grants(std::slice::from_ref(one), put_out_ms.unwrap_or_else(unix_ms))
            });
            results.extend(join_all(ended).await.into_iter().map(|ended| ended.map(|_| Vec::new())));
        }
        let since_ms = intrusions.iter().map(|one| one.since_ms).fold(unix_ms().saturating_sub(UNDO_MS), u64::min);
        let only = if let [only] = intrusions { Some(&only.identity) } else { None };
        let history = AddressHistory::read(&self.0.records, only, since_ms).await?;
        let finish = async |one: &Intrusion| {
            let is_kept = self.cancel_erasure(one).await?;
            let replaced = self.mail_address(&one.identity).await?;
            let changed = self.apply(loss, &later, one, &history).await?;
            // A request of the stranger that was under way may have set a new password.
            self.password_hold(&one.identity).await?.ok_or(ErrorCode::Unavailable)?;
            // Who has denied an act is there, and sees what to do.
            if one.own_device.is_none() {
                self.tell_secured(one, (&changed, is_kept), &history, replaced).await?;
            }
            Ok(changed)
        };
        for some in intrusions.chunks(AT_ONCE) {
            results.extend(join_all(some.iter().map(&finish)).await);
        }
        results.into_iter().try_for_each(|result| result.map(drop))
    }

    /// Returns the remedies that have found something of the stranger's.
    async fn apply(
        &self,
        loss: AccessLoss,
        remedies: &[Remedy],
        intrusion: &Intrusion,
        history: &AddressHistory,
    ) -> Result<Vec<Remedy>, ErrorCode> {
        let Intrusion { identity, own_device, .. } = intrusion;
        let since_ms = intrusion.since_ms;
        let mut changed = Vec::new();
        for remedy in remedies {
            match remedy {
                Remedy::VoidPassword => self.void_password(identity).await?,
                Remedy::RevokeLogins => {
                    self.revoke(identity, own_device.clone().map_or(Revoked::All, Revoked::Others)).await?
                }
                Remedy::ForgetDevices => self.forget_devices(loss, intrusion).await?,
                Remedy::RestoreAddress => {
                    // A search may miss his first visit, and no owner is there to say which address is hers.
                    let undo_from_ms = unix_ms().saturating_sub(UNDO_MS);
                    let since_ms = if loss == AccessLoss::Response { since_ms.min(undo_from_ms) } else { since_ms };
                    changed.extend(self.restore_address(identity, since_ms, history).await?.then_some(*remedy))
                }
                Remedy::RemoveFactors => changed.extend(self.remove_factors(intrusion).await?.then_some(*remedy)),
            }
        }
        Ok(changed)
    }

    async fn password_hold(&self, Identity { app, user }: &Identity) -> Result<Option<Containment>, ErrorCode> {
        let what = Contained::PasswordReset { app: app.clone(), user: user.clone() };
        let hold = read_fresh(&self.0.cluster, ShardId::META, |meta| containment::get(meta, &what)).await?;
        Ok(hold.filter(|hold| hold.until_ms > unix_ms()))
    }

    /// A playbook's step has done it under its own name, which is the stricter one.
    async fn void_password(&self, identity: &Identity) -> Result<(), ErrorCode> {
        if self.password_hold(identity).await?.is_some_and(|hold| is_playbook_step(&hold.by)) {
            return Ok(());
        }
        let Identity { app, user } = identity.clone();
        self.contain_for(&identity.user, Contained::PasswordReset { app, user }).await
    }

    async fn contain_for(&self, user: &UserId, what: Contained) -> Result<(), ErrorCode> {
        let by = format!("{BY_USER}{user}").chars().take(limits::REASON_BYTES / 4).collect();
        let reason = "the user says that somebody else was in the account".to_owned();
        let for_ms = what.duration_ms(limits::CONTAINMENT_MS_MAX);
        let contain = SecurityCommand::Contain { what, for_ms, reason, by };
        propose(&self.0.cluster, ShardId::META, Command::Security(contain)).await.map(drop)
    }

    /// Cancels an erasure that was asked for from inside the account: with a void password, the owner could not.
    async fn cancel_erasure(&self, Intrusion { identity, since_ms, .. }: &Intrusion) -> Result<bool, ErrorCode> {
        let Identity { app, user } = identity;
        let own = |home: &ShardView| Ok(query::own_erasure(home, app, user)?.and(query::erasure(home, app, user)?));
        if !self.read_home(identity, own).await?.is_some_and(|it| it.begun_ms.is_none() && it.asked_ms >= *since_ms) {
            return Ok(false);
        }
        // Staff may ask for the erasure between that read and this command.
        let step = ErasureStep::KeepIfOwn;
        propose_for(&self.0.cluster, app, user, UserCommand::Erase { step }).await.map(|is_duplicate| !is_duplicate)
    }

    async fn restore_address(
        &self,
        identity: &Identity,
        since_ms: u64,
        history: &AddressHistory,
    ) -> Result<bool, ErrorCode> {
        let current = self.mail_address(identity).await?;
        let changes = history.leading_to(identity, current.as_deref());
        let Some(first) = changes.into_iter().find(|change| change.at_ms >= since_ms) else {
            return Ok(false);
        };
        self.store_address(identity, first.former.as_deref()).await?;
        let undone = OperationRecord { amount: first.at_ms, ..RecordedOperation::RestoreMailAddress.into() };
        self.0.security.own_act(&Visitor::of_node(), identity, undone).await.map_err(|_| ErrorCode::Unavailable)?;
        Ok(true)
    }

    async fn remove_factors(&self, intrusion: &Intrusion) -> Result<bool, ErrorCode> {
        let identity @ Identity { app, user } = &intrusion.identity;
        let mut is_changed = false;
        loop {
            let stored = self.read_home(identity, |home| factors::of_user(home, app, user)).await?;
            let Some(edit) = intrusion.next_edit(&stored) else { return Ok(is_changed) };
            // The log keeps the recovery codes unless it gets others. No code has this hash.
            let action = FactorAction::Change { changed_ms: stored.changed_ms, edit, recovery: vec![[0; 32]] };
            let command = Box::new(FactorCommand { id: Uuid::now_v7(), device: None, action });
            self.change(identity, UserCommand::Login { command: LoginCommand::Factor { command } }).await?;
            is_changed = true;
        }
    }

    /// `is_kept`: an erasure was cancelled. `replaced` is the address before the remedies.
    async fn tell_secured(
        &self,
        of: &Intrusion,
        (changed, is_kept): (&[Remedy], bool),
        history: &AddressHistory,
        replaced: Option<String>,
    ) -> Result<(), ErrorCode> {
        let identity = &of.identity;
        let rules = read_fresh(&self.0.cluster, ShardId::META, |meta| apps::logins(meta, &identity.app)).await?;
        let current = self.mail_address(identity).await?;
        let undo_from_ms = unix_ms().saturating_sub(UNDO_MS);
        let chain = history.leading_to(identity, current.as_deref());
        let is_restored = changed.contains(&Remedy::RestoreAddress);
        let is_settled = !chain.iter().any(|change| (undo_from_ms..of.since_ms).contains(&change.at_ms));
        let factors = self.read_home(identity, |home| factors::of_user(home, &identity.app, &identity.user)).await?;
        // The stranger may have just asked for a link.
        let after_pause_ms = unix_ms() + limits::RESET_LINK_PAUSE_MS;
        let may_ask = |home: &ShardView| reset_links::may_add(home, &identity.app, &identity.user, after_pause_ms);
        let by_link = rules.password_reset && is_settled && self.read_home(identity, may_ask).await?;
        let flag = |is_true: bool| if is_true { "yes".to_owned() } else { String::new() };
        let texts = vec![
            ("by_link", flag(by_link)),
            ("address_restored", flag(is_restored)),
            ("erasure_cancelled", flag(is_kept)),
            ("factor_stays", flag(of.next_edit(&factors).is_some())),
            ("factors_removed", flag(changed.contains(&Remedy::RemoveFactors))),
        ];
        let without_flags = texts.iter().map(|(name, _)| (*name, String::new())).collect();
        self.0.notifier.prepare(identity, NoticeTo::Mailbox, "account_secured", texts).await?.send();
        // An address from before the stranger's known login may be the owner's, who then needs the office.
        let was_earlier =
            history.leading_to(identity, replaced.as_deref()).last().is_some_and(|last| last.at_ms < of.since_ms);
        if let Some(replaced) = replaced.filter(|_| is_restored && was_earlier) {
            self.0
                .notifier
                .prepare(identity, NoticeTo::Address(replaced), "account_secured", without_flags)
                .await?
                .send();
        }
        Ok(())
    }

    /// True if a link by mail may replace the void password: the account was checked for a stranger's address when the
    /// password became void. That is not so if staff has only demanded a new one.
    pub(crate) async fn is_secured(&self, identity: &Identity) -> Result<bool, ErrorCode> {
        let hold = self.password_hold(identity).await?;
        Ok(hold.is_some_and(|hold| is_playbook_step(&hold.by) || hold.by.starts_with(BY_USER)))
    }

    /// True if no change of the mail address can still be undone. A stranger may have come earlier than is known.
    pub(crate) async fn has_settled_address(&self, identity: &Identity) -> Result<bool, ErrorCode> {
        let history = AddressHistory::read(&self.0.records, Some(identity), unix_ms().saturating_sub(UNDO_MS)).await?;
        let current = self.mail_address(identity).await?;
        let may_change = |meta: &ShardView| apps::users_set_mail_address(meta, &identity.app);
        let is_unsure = history.has_gaps && read_fresh(&self.0.cluster, ShardId::META, may_change).await?;
        Ok(!is_unsure && history.leading_to(identity, current.as_deref()).is_empty())
    }
}
