//! Reads what [`crate::identity`] needs to know of accounts, and keeps the app's index of them ([`chat::directory::index`]).

use chat::command::{Revoked, UserCommand};
use chat::directory::index::{IndexChange, IndexedAccount, index_shard_key};
use chat::directory::{DirectoryCommand, NameHash};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, factors, query};
use cluster::outcome::{propose, propose_for};
use cluster::{Cluster, ShardView};
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use storage::{TextKind, Texts};

use super::{Directory, DirectoryError, directory_command};
use crate::identity::{AccountFacts, AccountReview, Concern, WaitingIdentity, is_in_domains};
use crate::{AccountStatus, account_status};

/// Accounts that are read or changed at once.
pub(super) const AT_ONCE: usize = 32;
/// An identity that has not tried again for this long no longer waits.
const WAITING_MS: u64 = 14 * 24 * 3_600 * 1_000;

/// The accounts of one app.
#[derive(Clone, Copy)]
pub struct AppAccounts<'a> {
    pub cluster: &'a Cluster,
    pub texts: &'a Texts,
    pub app: &'a AppId,
}

pub(super) async fn change_index(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    change: IndexChange,
) -> Result<(), ErrorCode> {
    let any = KeyId::new("any").expect("it is a valid id");
    let command = directory_command(app, &any, DirectoryCommand::Index { user: user.clone(), change });
    Box::pin(propose(cluster, cluster.home_shard(app, &index_shard_key()), command)).await.map(drop)
}

impl AppAccounts<'_> {
    pub fn directory(self, name: &KeyId) -> Directory {
        Directory::new(self.cluster.clone(), self.texts.clone(), self.app.clone(), name.clone())
    }

    /// `None` if there is no such account.
    pub async fn facts(self, user: &UserId) -> Result<Option<AccountFacts>, ErrorCode> {
        let Self { cluster, texts, app } = self;
        let read = |home: &ShardView| {
            let account = query::account(home, app, user);
            let link = query::linked_account(home, app, user);
            let address = query::mail_address(home, app, user);
            let factors = factors::of_user(home, app, user);
            let status = account_status(home, app, user)?;
            let Some(account) = account?.filter(|_| !texts.is_erased(app, user)) else { return Ok(None) };
            Ok(Some(AccountFacts {
                user: user.clone(),
                created_ms: account.created_ms,
                address: address?.map(|sealed| texts.open(app, user, TextKind::MailAddress, &sealed)),
                is_vouched: false,
                is_disputed: false,
                is_active: status == AccountStatus::Active,
                has_password: account.password.is_some(),
                has_factor: factors?.is_set(),
                directory: link?.map(|link| link.directory),
                person: None,
            }))
        };
        let Some(mut facts) = read_fresh(cluster, cluster.home_shard(app, user), read).await? else { return Ok(None) };
        if let Some(address) = &facts.address {
            let indexed = self.indexed(user).await?.address;
            facts.is_vouched = indexed == Some(NameHash::of_address(app, address));
            facts.is_disputed = indexed == Some(self.disputed(address));
        }
        if let Some(name) = &facts.directory {
            let directory = self.directory(name);
            let record = directory.read(|lists| lists.person(user)).await?;
            facts.person = record.and_then(|record| directory.open(user.clone(), record));
        }
        Ok(Some(facts))
    }

    pub async fn indexed(self, user: &UserId) -> Result<IndexedAccount, ErrorCode> {
        read_fresh(self.cluster, self.index_shard(), |view| query::indexed_account(view, self.app, user)).await
    }

    /// The accounts that the index has for an address or a session.
    pub async fn named(self, name: NameHash) -> Result<Vec<UserId>, ErrorCode> {
        read_fresh(self.cluster, self.index_shard(), |view| query::accounts_of_name(view, self.app, &name)).await
    }

    fn index_shard(self) -> ShardId {
        self.cluster.home_shard(self.app, &index_shard_key())
    }

    pub async fn change_index(self, user: &UserId, change: IndexChange) -> Result<(), ErrorCode> {
        change_index(self.cluster, self.app, user, change).await
    }

    /// Notes that the account has this address by the word of a source or of staff.
    pub async fn vouch(self, user: &UserId, address: &str) -> Result<(), ErrorCode> {
        let address = Some(NameHash::of_address(self.app, address));
        if self.indexed(user).await?.address == address {
            return Ok(());
        }
        self.change_index(user, IndexChange::Address(address)).await
    }

    /// The name under which the index has an address that stops an identity, but gives no account.
    pub(super) fn disputed(self, address: &str) -> NameHash {
        NameHash::of_login(self.app, address)
    }

    /// Vouches for an address that the backend or staff have set. An app without named domains stores nothing.
    pub async fn vouch_if_named(self, user: &UserId, address: &str) -> Result<(), ErrorCode> {
        let domains = read_fresh(self.cluster, ShardId::META, |meta| query::app_domains(meta, self.app)).await?;
        if is_in_domains(address, &domains) { self.vouch(user, address).await } else { Ok(()) }
    }

    /// The accounts that have this address by somebody's word. That of a login only counts in its directory's domains.
    pub async fn vouched(self, address: &str) -> Result<Vec<UserId>, ErrorCode> {
        let mut found = Vec::new();
        for user in self.named(NameHash::of_address(self.app, address)).await? {
            let facts = Box::pin(self.facts(&user)).await?;
            let Some(facts) = facts.filter(|facts| facts.has_vouched_address(address)) else { continue };
            let is_provisioned = facts.person.is_some_and(|person| person.record.is_provisioned);
            match facts.directory.filter(|_| !is_provisioned) {
                Some(name) if !is_in_domains(address, &self.directory(&name).domains().await?) => {}
                _ => found.push(user),
            }
        }
        Ok(found)
    }

    /// Ends all sessions, tickets and kept logins of the account.
    pub(super) async fn end_logins(self, user: &UserId) -> Result<(), ErrorCode> {
        let revoke = UserCommand::RevokeLogins { which: Revoked::All };
        match Box::pin(propose_for(self.cluster, self.app, user, revoke)).await {
            Ok(_) | Err(ErrorCode::UserErased | ErrorCode::UserNotFound) => Ok(()),
            Err(code) => Err(code),
        }
    }

    /// The identities that have stopped at this account, and still have none. Those that have given up are removed.
    pub async fn waiting(self, user: &UserId) -> Result<Vec<WaitingIdentity>, DirectoryError> {
        let mut all = Vec::new();
        for (name, sealed) in self.indexed(user).await?.doubts {
            let text = self.texts.open(self.app, user, TextKind::Directory, &sealed);
            let Ok(waiting) = serde_json::from_str::<WaitingIdentity>(&text) else { continue };
            if unix_ms() < waiting.time_ms + WAITING_MS {
                all.push(waiting);
            } else {
                self.change_index(user, IndexChange::Settled(name)).await?;
            }
        }
        Ok(all)
    }

    /// The ids of all accounts, in their order.
    pub(super) async fn users(self) -> Result<Vec<UserId>, ErrorCode> {
        let mut all = Vec::new();
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let first = all.len();
            loop {
                let read = |view: &ShardView| apps::accounts(view, self.app, all[first..].last(), limits::LIST_PAGE);
                let page = read_fresh(self.cluster, shard, read).await?;
                all.extend(page.items.into_iter().map(|(user, _)| user));
                if !page.more {
                    break;
                }
            }
        }
        all.sort();
        Ok(all)
    }

    /// Reads all accounts, and returns those that an administrator should look at.
    pub async fn review(self) -> Result<Vec<(UserId, Concern)>, DirectoryError> {
        let mut review = AccountReview::default();
        let mut found = Vec::new();
        for users in self.users().await?.chunks(AT_ONCE) {
            let accounts = try_join_all(users.iter().map(|user| self.facts(user))).await?;
            let waiting = try_join_all(users.iter().map(|user| self.waiting(user))).await?;
            for (account, waiting) in accounts.into_iter().zip(waiting) {
                let Some(account) = account else { continue };
                let concerns = waiting.first().map(|_| Concern::Waiting).into_iter().chain(review.concerns(&account));
                found.extend(concerns.map(|concern| (account.user.clone(), concern)));
            }
            tokio::task::yield_now().await;
        }
        Ok(found)
    }
}
