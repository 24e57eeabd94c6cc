//! A user's own change of the mail address. The address opens the account, by a link for a forgotten password. So a new
//! one counts once a link in a mail to it was used, and the former one gets a link that undoes the change.

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::state::{apps, query};
use chat::user::AccountKind;
use cluster::ShardView;
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use node_auth::devices::last_revocation_ms;
use node_auth::ways_in::AccessLoss;
use node_auth::{AccountStatus, Identity, account_status};
use node_base::access_seal::access_sealer;
use node_base::clock::{display_utc, unix_ms};
use node_base::fresh_read::read_fresh;
use security::Visitor;
use security::usage::RecordedOperation;
use security::watch::signals;
use serde::{Deserialize, Serialize};

use super::AccountAccess;
use super::history::{AddressChange, AddressHistory};
use super::intruder::Intrusion;
use crate::people::notify::NoticeTo;

/// The address of the links' page, below that of the service.
pub(crate) const ADDRESS_PATH: &str = "/mail/address";
const PURPOSE: &str = "change of a mail address";
const CONFIRM_MS: u64 = 24 * 3_600 * 1_000;
pub(super) const UNDO_MS: u64 = 7 * CONFIRM_MS;
/// Who undoes a change was not there when the stranger logged in, so devices of this time before it are forgotten too.
const LOGIN_BEFORE_MS: u64 = 3_600 * 1_000;
const CHANGES_PER_HOUR: NonZeroU32 = NonZeroU32::new(5).expect("it is not zero");

/// Keeps a user from sending many mails to strangers. Each node counts for itself.
pub(crate) struct ChangeLimiter(DefaultKeyedRateLimiter<Identity>);

impl Default for ChangeLimiter {
    fn default() -> Self {
        Self(RateLimiter::keyed(Quota::per_hour(CHANGES_PER_HOUR)))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AddressLinkKind {
    Confirm,
    Undo,
}

/// What a link has sealed. Nothing of it is stored.
#[derive(Serialize, Deserialize)]
struct AddressLink {
    app: AppId,
    user: UserId,
    until_ms: u64,
    act: LinkedAct,
}

#[derive(Serialize, Deserialize)]
enum LinkedAct {
    /// It ends with the logins that the account had when it was asked for.
    Confirm {
        former: Option<String>,
        new: String,
        revoked_ms: u64,
    },
    Undo {
        changed_ms: u64,
    },
}

impl AccountAccess {
    /// The user, who has just proved to be the user, wants another address or none.
    pub(crate) async fn ask_for_address(
        &self,
        identity: &Identity,
        visitor: &Visitor,
        new: Option<String>,
    ) -> Result<(), ErrorCode> {
        let revoked_ms = self.check_may_change(identity).await?;
        let former = self.mail_address(identity).await?;
        if former == new {
            return Ok(());
        }
        let limiter = &self.0.address_changes.0;
        limiter.retain_recent();
        limiter.check_key(identity).map_err(|_| ErrorCode::RateLimited)?;
        let asked = self.0.security.own_act(visitor, identity, RecordedOperation::AskMailAddress.into()).await;
        asked.map_err(|_| ErrorCode::Unavailable)?;
        match new {
            Some(new) if self.0.notifier.sends_mail() => {
                let to = NoticeTo::Address(new.clone());
                let mut texts = self.link_texts(identity, CONFIRM_MS, LinkedAct::Confirm { former, new, revoked_ms });
                texts.push(("user", identity.user.to_string()));
                self.0.notifier.prepare(identity, to, "confirm_address", texts).await?.send();
                Ok(())
            }
            // The answer would show whether somebody has the address.
            Some(_) if self.is_limited(identity).await? => Err(ErrorCode::Forbidden),
            // Without a mail server an address opens nothing.
            new => self.change_address(identity, visitor, former, new).await,
        }
    }

    async fn is_limited(&self, identity: &Identity) -> Result<bool, ErrorCode> {
        let kind = self.read_home(identity, |home| query::account_kind(home, &identity.app, &identity.user)).await?;
        Ok(kind == AccountKind::Limited)
    }

    /// Returns the time of the account's last revocation.
    async fn check_may_change(&self, identity: &Identity) -> Result<u64, ErrorCode> {
        let Identity { app, user } = identity;
        let is_allowed = read_fresh(&self.0.cluster, ShardId::META, |meta| apps::users_set_mail_address(meta, app));
        let read = |home: &ShardView| {
            let is_owned = query::linked_account(home, app, user)?.is_some_and(|link| link.owns_mail_address);
            let is_active = account_status(home, app, user)? == AccountStatus::Active;
            Ok((is_active && !is_owned).then_some(last_revocation_ms(home, app, user)?))
        };
        let is_allowed = is_allowed.await? && !self.0.containments.keeps_out(identity);
        self.read_home(identity, read).await?.filter(|_| is_allowed).ok_or(ErrorCode::Forbidden)
    }

    async fn change_address(
        &self,
        identity: &Identity,
        visitor: &Visitor,
        former: Option<String>,
        new: Option<String>,
    ) -> Result<(), ErrorCode> {
        // An address that a backend has given to several accounts has no owner, but is taken all the same.
        if let Some(new) = &new
            && Box::pin(self.other_holder(identity, new)).await?.is_some()
        {
            return Err(ErrorCode::AccountExists);
        }
        // A visitor who has lost the cookie gives the same address again.
        if let Some(new) = &new
            && former.as_ref().is_none_or(|former| former.to_lowercase() != new.to_lowercase())
            && !self.is_limited(identity).await?
        {
            match Box::pin(self.0.user_search.owner_of_mail_address(&identity.app, &new.to_lowercase())).await {
                Ok(Some(owner)) if owner != identity.user => return Err(ErrorCode::AccountExists),
                // Where addresses are not searched, nobody logs in by one.
                Ok(_) | Err(ErrorCode::LimitReached) => {}
                Err(code) => return Err(code),
            }
        }
        let change = AddressChange { at_ms: unix_ms(), former, new };
        // An address whose own arrival can still be undone may be a stranger's, whom the owner now puts out.
        let history =
            AddressHistory::read(&self.0.records, Some(identity), change.at_ms.saturating_sub(UNDO_MS)).await?;
        let is_doubtful = history.leading_to(identity, change.former.as_deref()).iter().any(|one| one.former.is_some());
        let undo = LinkedAct::Undo { changed_ms: change.at_ms };
        let mut texts =
            if is_doubtful { vec![("link", String::new())] } else { self.link_texts(identity, UNDO_MS, undo) };
        texts.push(("address", change.new.clone().unwrap_or_default()));
        let notice = self.0.notifier.prepare(identity, NoticeTo::Mailbox, "address_changed", texts).await?;
        self.0.security.own_act(visitor, identity, change.record()).await.map_err(|_| ErrorCode::Unavailable)?;
        self.store_address(identity, change.new.as_deref()).await?;
        notice.send();
        Ok(())
    }

    fn link_texts(&self, identity: &Identity, for_ms: u64, act: LinkedAct) -> Vec<(&'static str, String)> {
        let Identity { app, user } = identity.clone();
        let until_ms = unix_ms() + for_ms;
        let plain = serde_json::to_vec(&AddressLink { app, user, until_ms, act }).expect("plain fields serialize");
        let code = URL_SAFE_NO_PAD.encode(access_sealer(&self.0.cluster, &self.0.sealer).seal(PURPOSE, &plain));
        let link = format!("{}{ADDRESS_PATH}/{code}", self.0.page_url.trim_end_matches('/'));
        vec![("link", link), ("until", display_utc(until_ms))]
    }

    fn open_link(&self, code: &str) -> Option<AddressLink> {
        let sealed = URL_SAFE_NO_PAD.decode(code).ok()?;
        let plain = access_sealer(&self.0.cluster, &self.0.sealer).open(PURPOSE, &sealed).ok()?;
        serde_json::from_slice(&plain).ok().filter(|link: &AddressLink| link.until_ms > unix_ms())
    }

    /// `None` if the link is wrong or too old.
    pub(crate) fn link_kind(&self, code: &str) -> Option<AddressLinkKind> {
        self.open_link(code).map(|link| match link.act {
            LinkedAct::Confirm { .. } => AddressLinkKind::Confirm,
            LinkedAct::Undo { .. } => AddressLinkKind::Undo,
        })
    }

    /// Does what a link in a mail is for. `NoSuchResource`: it does not work, or not any more.
    pub(crate) async fn use_link(&self, code: &str, visitor: &Visitor) -> Result<(), ErrorCode> {
        let AddressLink { app, user, act, .. } = self.open_link(code).ok_or(ErrorCode::NoSuchResource)?;
        let identity = Identity { app, user };
        let current = self.mail_address(&identity).await?;
        match act {
            LinkedAct::Confirm { new, .. } if current.as_ref() == Some(&new) => Ok(()),
            LinkedAct::Confirm { former, new, revoked_ms } => {
                if self.check_may_change(&identity).await? != revoked_ms || current != former {
                    return Err(ErrorCode::NoSuchResource);
                }
                self.change_address(&identity, visitor, former, Some(new)).await
            }
            LinkedAct::Undo { changed_ms } => self.undo(identity, current, changed_ms).await,
        }
    }

    async fn undo(&self, identity: Identity, current: Option<String>, changed_ms: u64) -> Result<(), ErrorCode> {
        let history = AddressHistory::read(&self.0.records, Some(&identity), changed_ms).await?;
        if history.leading_to(&identity, current.as_deref()).iter().all(|change| change.at_ms != changed_ms) {
            return Err(if history.has_gaps { ErrorCode::Unavailable } else { ErrorCode::NoSuchResource });
        }
        let intrusion = Intrusion { identity, since_ms: changed_ms, own_device: None };
        let earlier = Intrusion { since_ms: changed_ms.saturating_sub(LOGIN_BEFORE_MS), ..intrusion.clone() };
        self.forget_devices(AccessLoss::AddressUndone, &earlier).await?;
        self.take_back(AccessLoss::AddressUndone, &[intrusion]).await?;
        self.0.detector.observe(signals::of_denial(&earlier.identity, None));
        Ok(())
    }
}
