//! Reads the accounts of one page of a broadcast. The shards may be on other nodes.

use std::collections::BTreeMap;

use chat::broadcast::BroadcastPosition;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::state::query::Page;
use chat::state::record::Account;
use chat::state::{apps, query};
use chat::user::{ItemKey, ItemValue};
use cluster::{Cluster, ShardView};
use node_auth::{AccountStatus, account_status};
use node_base::fresh_read::{await_commits, read_failure};
use storage::{StorageError, TextKind, Texts};

use super::core::{ACCOUNTS_MAX, BroadcastFilter, RecipientFacts};
use crate::backends::app_events::read_each;

/// The accounts of one home shard that follow a position.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RecipientPage {
    pub(super) checked: u64,
    pub(super) users: Vec<UserId>,
    /// None after the last account of the last shard.
    pub(super) next: Option<BroadcastPosition>,
}

impl RecipientPage {
    /// Ends the page after `messages` recipients. Each account comes with whether it is one.
    fn new(accounts: Page<(UserId, bool)>, messages: usize, shard: ShardId, shards: u16) -> Self {
        let mut users = Vec::new();
        let mut checked = 0;
        for (user, fits) in &accounts.items {
            if users.len() == messages {
                break;
            }
            checked += 1;
            users.extend(fits.then(|| user.clone()));
        }
        let next = match accounts.items[..checked].last() {
            Some((last, _)) if accounts.more || checked < accounts.items.len() => {
                Some(BroadcastPosition { shard, after: Some(last.clone()) })
            }
            _ => (shard.0 < shards).then(|| BroadcastPosition { shard: ShardId(shard.0 + 1), after: None }),
        };
        Self { checked: checked as u64, users, next }
    }
}

/// Reads which accounts fit the filter of a broadcast.
pub(super) struct RecipientReader {
    pub(super) texts: Texts,
    pub(super) app: AppId,
    pub(super) filter: BroadcastFilter,
    pub(super) position: BroadcastPosition,
}

impl RecipientReader {
    /// Reads a page with at most `messages` recipients.
    pub(super) async fn page(self, cluster: &Cluster, messages: usize) -> Result<RecipientPage, ErrorCode> {
        let shard = self.position.shard;
        await_commits(cluster, shard).await?;
        if let Some(group) = self.filter.group {
            await_commits(cluster, cluster.conversation_shard(&self.app, &group.into())).await?;
        }
        let limit = if self.filter == BroadcastFilter::default() { messages } else { ACCOUNTS_MAX };
        let read = cluster.reading_all(move |cluster| self.accounts(cluster, limit)).await;
        let accounts = read.ok_or(ErrorCode::Unavailable)?.map_err(read_failure)?;
        Ok(RecipientPage::new(accounts, messages, shard, cluster.shards()))
    }

    fn accounts(&self, cluster: &Cluster, limit: usize) -> Result<Page<(UserId, bool)>, StorageError> {
        let home = view(cluster, self.position.shard)?;
        let Page { items, more } = apps::accounts(&home, &self.app, self.position.after.as_ref(), limit)?;
        let items = read_each(&items, |(user, account)| {
            self.facts(cluster, &home, user, account).map(|facts| (user.clone(), self.filter.fits(&facts)))
        })?;
        Ok(Page { items, more })
    }

    /// Reads everything before an error is returned, so that missing data is requested from other nodes at once.
    fn facts(
        &self,
        cluster: &Cluster,
        home: &ShardView,
        user: &UserId,
        account: &Account,
    ) -> Result<RecipientFacts, StorageError> {
        let Self { app, filter, .. } = self;
        let status = account_status(home, app, user);
        let kind = filter.kinds.as_ref().map(|_| query::account_kind(home, app, user));
        let member = filter
            .group
            .map(ConversationId::Group)
            .map(|group| query::member(&view(cluster, cluster.conversation_shard(app, &group))?, app, &group, user));
        let seen_ms = filter.seen_after_ms.or(filter.seen_before_ms).map(|_| seen_ms(home, app, user));
        let fields = filter.fields.as_ref().map(|_| self.profile_fields(home, user));
        Ok(RecipientFacts {
            is_active: status? == AccountStatus::Active,
            created_ms: account.created_ms,
            kind: kind.transpose()?.unwrap_or_default(),
            is_member: member.transpose()?.flatten().is_some(),
            seen_ms: seen_ms.transpose()?.unwrap_or(0),
            fields: fields.transpose()?.unwrap_or_default(),
        })
    }

    fn profile_fields(&self, home: &ShardView, user: &UserId) -> Result<BTreeMap<String, String>, StorageError> {
        let Some(ItemValue::Profile(sealed)) = query::item(home, &self.app, user, &ItemKey::Profile)? else {
            return Ok(BTreeMap::new());
        };
        Ok(sealed.map(|name, text| self.texts.open(&self.app, user, TextKind::Profile(name), &text)).fields)
    }
}

/// The end of the last session is stored only once it has ended, so logins count, too.
fn seen_ms(home: &ShardView, app: &AppId, user: &UserId) -> Result<u64, StorageError> {
    let last_seen = query::last_seen(home, app, user);
    let logins = query::devices(home, app, user)?.into_iter().map(|(_, device)| device.last_login_ms);
    Ok(logins.chain(last_seen?).max().unwrap_or(0))
}

pub(super) fn view(cluster: &Cluster, shard: ShardId) -> Result<ShardView, StorageError> {
    cluster.view(shard).ok_or(StorageError::Elsewhere { shard })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_page_begins_behind_the_last_account_that_was_checked() {
        let user = |name: &str| UserId::new(name).unwrap();
        let page = |names: &[&str], more, messages, shard| {
            let items = names.iter().map(|name| (user(name), *name != "b")).collect();
            let page = RecipientPage::new(Page { items, more }, messages, ShardId(shard), 2);
            (page.checked, page.users.len(), page.next.map(|next| (next.shard.0, next.after)))
        };
        assert_eq!(page(&["a", "b", "c", "d"], false, 2, 1), (3, 2, Some((1, Some(user("c"))))));
        assert_eq!(page(&["b"], true, 2, 2), (1, 0, Some((2, Some(user("b"))))));
        assert_eq!(page(&["a", "b", "c"], false, 2, 1), (3, 2, Some((2, None))));
        assert_eq!(page(&[], false, 2, 1), (0, 0, Some((2, None))));
        assert_eq!(page(&["a"], false, 2, 2), (1, 1, None));
    }
}
