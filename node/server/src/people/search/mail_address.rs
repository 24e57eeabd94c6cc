//! Finds the account of a mail address, for a login.

use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::state::query;
use cluster::ShardView;
use node_auth::{AccountStatus, account_status};
use node_base::apps;
use node_base::fresh_read::read_failure;
use storage::{StorageError, TextKind};

use super::{Match, SearchQuery, SearchScope, UserSearch};

/// Searches for logins that run at once. They come before any check of credentials, so they get only a part of a node.
pub(super) const LOGIN_SEARCHES: usize = 2;
/// Accounts that are compared, among those that have the address as their own or as their name.
const CANDIDATES: usize = 20;

impl UserSearch {
    /// The one account that has this address, which is in small letters.
    pub(crate) async fn owner_of_mail_address(&self, app: &AppId, address: &str) -> Result<Option<UserId>, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?;
        // A search would keep an entry for each made-up app.
        if apps::record(cluster, app).map_err(read_failure)?.is_none() {
            return Ok(None);
        }
        let turn = tokio::time::timeout(Duration::from_millis(limits::PASSWORD_WAIT_MS), self.0.logins.acquire()).await;
        let _turn = turn.map_err(|_| ErrorCode::Overloaded)?;
        let query = SearchQuery { text: address.to_owned(), scope: SearchScope::Staff, limit: CANDIDATES };
        let found = self.find(app, query).await?;
        let mut holders = Vec::new();
        for user in found.users.into_iter().filter(|found| found.fit == Match::Whole).map(|found| found.user) {
            // The search also finds a user who has chosen the address as a name.
            let read = |view: &ShardView| self.status_if_holder(view, app, &user, address).ok();
            let status = cluster.reading(cluster.home_shard(app, &user), read).await;
            holders.extend(status.flatten().ok_or(ErrorCode::Unavailable)?.map(|status| (user, status)));
        }
        Ok(only_holder(holders))
    }

    fn status_if_holder(
        &self,
        view: &ShardView,
        app: &AppId,
        user: &UserId,
        address: &str,
    ) -> Result<Option<AccountStatus>, StorageError> {
        let sealed = query::mail_address(view, app, user)?.unwrap_or_default();
        let own = self.0.texts.open(app, user, TextKind::MailAddress, &sealed);
        (own.to_lowercase() == address).then(|| account_status(view, app, user)).transpose()
    }
}

/// An address that several accounts share names none of them. A closed account does not stand in the way of its successor.
fn only_holder(mut holders: Vec<(UserId, AccountStatus)>) -> Option<UserId> {
    if holders.len() > 1 {
        holders.retain(|(_, status)| *status == AccountStatus::Active);
    }
    let [(user, _)] = holders.try_into().ok()?;
    Some(user)
}
