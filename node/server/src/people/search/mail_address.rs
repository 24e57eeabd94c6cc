//! Finds the account of a mail address, for a login, and notices that an address is taken.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::state::query;
use cluster::ShardView;
use node_auth::{AccountStatus, account_status};
use node_base::apps;
use node_base::fresh_read::{read_failure, read_fresh};
use storage::{StorageError, TextKind};

use super::address_index::{AddressIndex, WantedAddresses};
use super::{FoundUser, Match, SearchQuery, SearchScope, UserSearch};

/// Searches for logins that run at once. They come before any check of credentials, so they get only a part of a node.
pub(super) const LOGIN_SEARCHES: usize = 2;
/// Accounts that are compared, among those that have the address as their own or as their name.
const CANDIDATES: usize = 20;

/// An address that an account is to get.
pub(crate) struct AddressWish {
    pub(crate) user: UserId,
    pub(crate) address: String,
    /// The account has a password, or gets one.
    pub(crate) has_password: bool,
}

impl UserSearch {
    /// The accounts that have these addresses, also deactivated ones. Each has its address in small letters as its name.
    pub(crate) async fn address_holders(
        &self,
        app: &AppId,
        addresses: impl Iterator<Item = &str>,
    ) -> Result<Vec<FoundUser>, ErrorCode> {
        let addresses: BTreeSet<String> = addresses.map(str::to_lowercase).collect();
        if addresses.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(found) = self.find_indexed(app, WantedAddresses::These(addresses.clone())).await? {
            return Ok(found);
        }
        let limit = addresses.len() * CANDIDATES;
        match self.find(app, SearchQuery { text: String::new(), scope: SearchScope::Addresses(addresses), limit }).await
        {
            // Where addresses are not searched, nobody logs in by one.
            Err(ErrorCode::LimitReached) => Ok(Vec::new()),
            found => Ok(found?.users),
        }
    }

    /// The accounts that have this mailbox, under any of its addresses.
    pub(crate) async fn mailbox_holders(&self, app: &AppId, address: &str) -> Result<Vec<FoundUser>, ErrorCode> {
        if let Some(found) = self.find_indexed(app, WantedAddresses::OfMailbox(address.to_lowercase())).await? {
            return Ok(found);
        }
        let scope = SearchScope::Mailbox(address.to_lowercase());
        match self.find(app, SearchQuery { text: String::new(), scope, limit: limits::LIST_PAGE }).await {
            Err(ErrorCode::LimitReached) => Ok(Vec::new()),
            found => Ok(found?.users),
        }
    }

    /// For each wish, another active account that has its address. A shared address logs in to its first holder alone,
    /// which matters only if one of them has a password.
    pub(crate) async fn other_holders(
        &self,
        app: &AppId,
        wishes: &[AddressWish],
    ) -> Result<Vec<Option<UserId>>, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?;
        let mut holders = Vec::new();
        for FoundUser { name, user, .. } in self.address_holders(app, wishes.iter().map(|wish| &*wish.address)).await? {
            let read = |home: &ShardView| {
                let account = query::account(home, app, &user);
                let is_active = account_status(home, app, &user)? == AccountStatus::Active;
                Ok(account?.filter(|_| is_active).map(|account| account.password.is_some()))
            };
            let has_password = read_fresh(cluster, cluster.home_shard(app, &user), read).await?;
            holders.extend(has_password.map(|has_password| AddressWish { user, address: name, has_password }));
        }
        let mut others = Vec::new();
        for AddressWish { user, address, has_password } in wishes {
            let address = address.to_lowercase();
            let same = || holders.iter().filter(|holder| holder.address == address);
            let other = same().find(|holder| *has_password || holder.has_password).map(|holder| holder.user.clone());
            // Who has the address already keeps it.
            let other = other.filter(|_| same().all(|holder| holder.user != *user));
            holders.push(AddressWish { user: user.clone(), address, has_password: *has_password });
            others.push(other);
        }
        Ok(others)
    }

    /// The account that this address logs in to. The address is in small letters.
    pub(crate) async fn owner_of_mail_address(&self, app: &AppId, address: &str) -> Result<Option<UserId>, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?;
        // A search would keep an entry for each made-up app.
        if apps::record(cluster, app).map_err(read_failure)?.is_none() {
            return Ok(None);
        }
        let turn = tokio::time::timeout(Duration::from_millis(limits::PASSWORD_WAIT_MS), self.0.logins.acquire()).await;
        let _turn = turn.map_err(|_| ErrorCode::Overloaded)?;
        let found = match self.find_indexed(app, WantedAddresses::These([address.to_owned()].into())).await? {
            Some(found) => found,
            None => {
                let query = SearchQuery { text: address.to_owned(), scope: SearchScope::Staff, limit: CANDIDATES };
                self.find(app, query).await?.users
            }
        };
        let hash = AddressIndex { cluster: cluster.clone(), texts: self.0.texts.clone() }.hash(app, address);
        let mut holders = Vec::new();
        for user in found.into_iter().filter(|found| found.fit == Match::Whole).map(|found| found.user) {
            // The search also finds a user who has chosen the address as a name.
            let read = |view: &ShardView| self.rank_if_holder(view, app, &user, address, hash).ok();
            let rank = cluster.reading(cluster.home_shard(app, &user), read).await;
            holders.extend(rank.flatten().ok_or(ErrorCode::Unavailable)?);
        }
        Ok(holders.into_iter().min().map(|first| first.user))
    }

    /// `None` until the index has all addresses of the app. The search for names then stands in for it.
    async fn find_indexed(&self, app: &AppId, wanted: WantedAddresses) -> Result<Option<Vec<FoundUser>>, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?.clone();
        AddressIndex { cluster, texts: self.0.texts.clone() }.find(app, wanted).await
    }

    fn rank_if_holder(
        &self,
        view: &ShardView,
        app: &AppId,
        user: &UserId,
        address: &str,
        hash: [u8; 8],
    ) -> Result<Option<HolderRank>, StorageError> {
        // All are read before the first failure is returned, so that missing data is requested at once.
        let status = account_status(view, app, user);
        let since_ms = query::address_since_ms(view, app, user, hash);
        let sealed = query::mail_address(view, app, user)?.unwrap_or_default();
        let own = self.0.texts.open(app, user, TextKind::MailAddress, &sealed);
        let rank = HolderRank { is_closed: status? != AccountStatus::Active, since_ms: since_ms?, user: user.clone() };
        Ok((own.to_lowercase() == address).then_some(rank))
    }
}

/// Orders the accounts that share an address. The first one logs in with it, and the others only receive mail there.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HolderRank {
    /// A closed account does not stand in the way of its successor.
    is_closed: bool,
    since_ms: u64,
    user: UserId,
}
