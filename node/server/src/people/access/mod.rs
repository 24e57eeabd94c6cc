//! Who gets into an account, by the list in [`node_auth::ways_in`].
//!
//! - `intruder`: takes back what a stranger has set up. `grants`: and what he has granted in groups.
//! - [`makers`]: whether the maker of an invitation or an incoming webhook still has the right.
//! - [`reach`]: what a new or claimed account may join and see.
//! - `address`: the user's own change of the mail address. `history`: the changes that can still be undone.
//! - `staff`: changes by staff, which count as access to the user's data.

mod address;
mod grants;
mod history;
mod intruder;
pub(crate) mod makers;
pub(crate) mod reach;
mod staff;

use std::sync::Arc;

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::UserId;
use chat::state::query;
use cluster::outcome::propose_for;
use cluster::{Cluster, ShardView};
use node_auth::password::is_personal;
use node_auth::{Identity, PasswordError};
use node_base::fresh_read::read_fresh;
use security::SecurityLog;
use security::watch::Detector;
use storage::{StorageError, TextKind, Texts, WordSealer};

pub(crate) use self::address::{ADDRESS_PATH, AddressLinkKind, ChangeLimiter};
pub(crate) use self::intruder::Intrusion;
pub(crate) use self::staff::{StaffActor, Takeover};
use crate::people::containment::Containments;
use crate::people::notify::Notifier;
use crate::people::privacy::RecordsService;
use crate::people::search::{AddressWish, UserSearch};

pub(crate) struct AccessParts {
    pub(crate) cluster: Cluster,
    pub(crate) texts: Texts,
    pub(crate) security: SecurityLog,
    pub(crate) detector: Detector,
    pub(crate) notifier: Notifier,
    pub(crate) containments: Containments,
    pub(crate) records: Arc<RecordsService>,
    pub(crate) user_search: UserSearch,
    /// That of the cluster's key, for links in mails.
    pub(crate) sealer: WordSealer,
    pub(crate) page_url: String,
    pub(crate) address_changes: ChangeLimiter,
}

/// Clones are equal.
#[derive(Clone)]
pub struct AccountAccess(Arc<AccessParts>);

impl From<AccessParts> for AccountAccess {
    fn from(parts: AccessParts) -> Self {
        Self(Arc::new(parts))
    }
}

impl AccountAccess {
    pub(crate) fn detector(&self) -> &Detector {
        &self.0.detector
    }

    pub(crate) fn notifier(&self) -> &Notifier {
        &self.0.notifier
    }

    async fn read_home<T>(
        &self,
        Identity { app, user }: &Identity,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        read_fresh(&self.0.cluster, self.0.cluster.home_shard(app, user), read).await
    }

    async fn change(&self, Identity { app, user }: &Identity, command: UserCommand) -> Result<(), ErrorCode> {
        propose_for(&self.0.cluster, app, user, command).await.map(drop)
    }

    pub(crate) async fn mail_address(&self, identity: &Identity) -> Result<Option<String>, ErrorCode> {
        let Identity { app, user } = identity;
        let sealed = self.read_home(identity, |home| query::mail_address(home, app, user)).await?;
        Ok(sealed.map(|sealed| self.0.texts.open(app, user, TextKind::MailAddress, &sealed)))
    }

    /// Refuses a password that is the user's id or mail address. Without `address`, the stored one counts.
    pub(crate) async fn check_not_personal(
        &self,
        identity: &Identity,
        password: &str,
        address: Option<&str>,
    ) -> Result<(), PasswordError> {
        let stored = match address {
            Some(_) => None,
            None => Box::pin(self.mail_address(identity)).await.map_err(|_| PasswordError::Overloaded)?,
        };
        match is_personal(password, identity.user.as_str(), address.or(stored.as_deref())) {
            true => Err(PasswordError::Personal),
            false => Ok(()),
        }
    }

    /// Another account that has the address, if sharing it would cost one of the two its login by address.
    pub(crate) async fn other_holder(&self, identity: &Identity, address: &str) -> Result<Option<UserId>, ErrorCode> {
        let Identity { app, user } = identity;
        let account = self.read_home(identity, |home| query::account(home, app, user)).await?;
        let has_password = account.is_some_and(|account| account.password.is_some());
        let wish = AddressWish { user: user.clone(), address: address.to_owned(), has_password };
        Ok(self.0.user_search.other_holders(app, &[wish]).await?.pop().flatten())
    }

    async fn store_address(&self, identity: &Identity, address: Option<&str>) -> Result<(), ErrorCode> {
        let seal = |address| self.0.texts.seal(&identity.app, &identity.user, TextKind::MailAddress, address);
        let address = address.map(seal).transpose().map_err(|_| ErrorCode::UserErased)?;
        self.change(identity, UserCommand::SetMailAddress { address }).await
    }
}
