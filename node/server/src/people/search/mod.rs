//! Finds users by name, id or mail address. Names are encrypted in the state, so each node has them in memory, for the
//! shards that it holds: it reads them at the first search in an app, and afterwards only what has changed. Leaders of
//! other shards are asked.
//!
//! - [`index`]: the names of a shard, and the search in them. Pure.
//! - `address_index`: the stored index of mail addresses.
//! - `changes`: users whose names have to be read again.
//! - `groups`: the search for groups.
//! - `mail_address`: the accounts that have a mail address.

mod address_index;
mod changes;
mod groups;
mod index;
mod mail_address;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use chat::event::Committed;
use chat::ids::{AppId, NodeId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use chat::user::AccountKind;
use cluster::pending_calls::Questions;
use cluster::{Cluster, ShardView};
use futures_util::future::try_join_all;
use node_auth::{AccountStatus, account_status};
use node_base::apps::quota;
use node_base::fresh_read::read_failure;
use node_base::started_cluster::StartedCluster;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use storage::{StorageError, TextKind, Texts};
use tokio::sync::Semaphore;

use crate::keys_gone::{KeyDependent, KeysGone};
use crate::peers::Topic;
pub(crate) use address_index::AddressIndex;
use changes::{Changed, Changes};
pub(crate) use groups::GroupNames;
pub(crate) use index::{FoundUser, Match, SearchQuery, SearchScope};
use index::{SearchedUser, ShardNames};
pub(crate) use mail_address::AddressWish;

/// Another node may have to read all names first.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// Accounts that are read at once.
const ACCOUNTS_PAGE: usize = 1_000;

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum SearchMessage {
    Ask { number: u64, app: AppId, shards: Vec<ShardId>, query: SearchQuery },
    Answer { number: u64, found: Result<Vec<FoundUser>, ErrorCode> },
}

/// The users who were found, the best match first.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct FoundUsers {
    pub(crate) users: Vec<FoundUser>,
    /// There are more matches than the limit.
    pub(crate) more: bool,
}

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct UserSearch(Arc<SearchInner>);

struct SearchInner {
    cluster: StartedCluster,
    texts: Texts,
    changes: Changes,
    apps: Mutex<HashMap<AppId, SearchedApp>>,
    pending_calls: Questions<Result<Vec<FoundUser>, ErrorCode>>,
    logins: Semaphore,
}

/// The names of an app's users, by shard.
type AppNames = BTreeMap<ShardId, ShardNames>;

struct SearchedApp {
    names: Arc<RwLock<AppNames>>,
    used: Instant,
    users: usize,
}

impl UserSearch {
    pub(crate) fn new(cluster: StartedCluster, texts: Texts) -> Self {
        let changes = Changes::default();
        let apps = Mutex::default();
        let logins = Semaphore::new(mail_address::LOGIN_SEARCHES);
        Self(Arc::new(SearchInner { cluster, texts, changes, apps, pending_calls: Questions::default(), logins }))
    }

    /// Finds users of the app on all nodes. Fails with `LimitReached` if the app has too many users to keep their names.
    pub(crate) async fn find(&self, app: &AppId, query: SearchQuery) -> Result<FoundUsers, ErrorCode> {
        let cluster = self.0.cluster.get().ok_or(ErrorCode::Unavailable)?;
        quota::load_remote_counts(cluster, app).await;
        if quota::users(cluster, app).map_err(read_failure)? > limits::FIND_USERS {
            return Err(ErrorCode::LimitReached);
        }
        let mut by_node: BTreeMap<NodeId, Vec<ShardId>> = BTreeMap::new();
        for shard in (1..=cluster.shards()).map(ShardId) {
            let node = if cluster.holds(shard) { Some(cluster.node()) } else { cluster.leader(shard) };
            by_node.entry(node.ok_or(ErrorCode::Unavailable)?).or_default().push(shard);
        }
        let asked = by_node.into_iter().map(|(node, shards)| self.ask(cluster, node, app, shards, &query));
        let mut found: Vec<FoundUser> = try_join_all(asked).await?.into_iter().flatten().collect();
        found.sort_unstable();
        let more = found.len() > query.limit;
        found.truncate(query.limit);
        Ok(FoundUsers { users: found, more })
    }

    async fn ask(
        &self,
        cluster: &Cluster,
        node: NodeId,
        app: &AppId,
        shards: Vec<ShardId>,
        query: &SearchQuery,
    ) -> Result<Vec<FoundUser>, ErrorCode> {
        if node == cluster.node() {
            return self.find_here(app.clone(), shards, query.clone()).await;
        }
        let ask = |number| SearchMessage::Ask { number, app: app.clone(), shards, query: query.clone() };
        let send = |number| cluster.send_message(node, Topic::Search.encode(&ask(number)));
        match self.0.pending_calls.ask(node, ANSWER_TIMEOUT, send).await {
            Ok(found) => found,
            Err(error) => {
                tracing::debug!(peer = node, %error, "a node does not answer a search for users");
                Err(ErrorCode::Unavailable)
            }
        }
    }

    /// Searches the replicas of this node, on the blocking pool.
    async fn find_here(
        &self,
        app: AppId,
        shards: Vec<ShardId>,
        query: SearchQuery,
    ) -> Result<Vec<FoundUser>, ErrorCode> {
        let search = self.clone();
        let found = tokio::task::spawn_blocking(move || search.0.find(&app, &shards, &query)).await;
        found.map_err(|_| ErrorCode::Internal)?
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: SearchMessage) {
        match message {
            SearchMessage::Answer { number, found } => self.0.pending_calls.answered(from, number, found),
            SearchMessage::Ask { number, app, shards, query } => {
                let Some((cluster, runtime)) = self.0.cluster.with_runtime() else { return };
                let search = self.clone();
                let cluster = cluster.clone();
                runtime.spawn(async move {
                    let found = search.find_here(app, shards, query).await;
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(from, Topic::Search.encode(&SearchMessage::Answer { number, found }));
                });
            }
        }
    }

    /// Called while entries are applied.
    pub(crate) fn on_applied(&self, shard: ShardId, events: &[Committed]) {
        self.0.changes.on_applied(shard, events);
    }

    /// A snapshot replaced the replica.
    pub(crate) fn on_snapshot(&self, shard: ShardId) {
        self.0.changes.on_snapshot(shard);
    }
}

impl KeyDependent for UserSearch {
    fn on_keys_gone(&self, gone: &KeysGone<'_>) {
        let apps: Vec<_> = self.0.apps.lock().iter().map(|(app, known)| (app.clone(), known.names.clone())).collect();
        for (app, names) in apps.iter().filter(|(app, _)| gone.concerns(app)) {
            names.write().values_mut().for_each(|shard| shard.retain(|user| !gone.covers(app, user)));
        }
    }
}

impl SearchInner {
    fn find(&self, app: &AppId, shards: &[ShardId], query: &SearchQuery) -> Result<Vec<FoundUser>, ErrorCode> {
        let names = self.names_of(app);
        let is_complete = {
            let names = names.read();
            shards.iter().all(|shard| names.contains_key(shard))
        };
        if !is_complete || self.changes.is_changed(app) {
            let users = self.refresh(app, shards, &mut names.write())?;
            self.make_room(app, users);
        }
        let names = names.read();
        let mut found: Vec<_> =
            shards.iter().filter_map(|shard| names.get(shard)).flat_map(|shard| shard.find(query)).collect();
        found.sort_unstable();
        found.truncate(query.limit.saturating_add(1));
        Ok(found)
    }

    fn names_of(&self, app: &AppId) -> Arc<RwLock<AppNames>> {
        let mut apps = self.apps.lock();
        let new = || SearchedApp { names: Arc::default(), used: Instant::now(), users: 0 };
        let searched = apps.entry(app.clone()).or_insert_with(new);
        searched.used = Instant::now();
        searched.names.clone()
    }

    /// Reads what is missing or has changed. Returns the number of users.
    fn refresh(&self, app: &AppId, shards: &[ShardId], names: &mut AppNames) -> Result<usize, ErrorCode> {
        let cluster = self.cluster.get().ok_or(ErrorCode::Unavailable)?;
        for (shard, changed) in self.changes.take(app) {
            let view = cluster.view_here(shard);
            let updated = match (view, changed, names.get_mut(&shard)) {
                (Some(view), Changed::Users(users), Some(known)) => self.update(&view, app, users, known),
                // The shard is elsewhere now, or has changed as a whole.
                _ => {
                    names.remove(&shard);
                    Ok(())
                }
            };
            if let Err(error) = updated {
                names.remove(&shard);
                return Err(read_failure(error));
            }
        }
        for shard in shards {
            if !names.contains_key(shard) {
                // Noted before the first read, so that no change is missed.
                self.changes.begin(app, *shard);
                let view = cluster.view_here(*shard).ok_or(ErrorCode::Unavailable)?;
                names.insert(*shard, self.read_all(&view, app).map_err(read_failure)?);
            }
        }
        Ok(names.values().map(ShardNames::len).sum())
    }

    fn update(
        &self,
        view: &ShardView,
        app: &AppId,
        users: impl IntoIterator<Item = UserId>,
        names: &mut ShardNames,
    ) -> Result<(), StorageError> {
        for user in users {
            let entry = match query::account(view, app, &user)? {
                Some(_) => self.read(view, app, &user)?,
                None => None,
            };
            names.set(user, entry);
        }
        Ok(())
    }

    fn read_all(&self, view: &ShardView, app: &AppId) -> Result<ShardNames, StorageError> {
        let mut names = ShardNames::default();
        let mut last: Option<UserId> = None;
        loop {
            let page = apps::accounts(view, app, last.as_ref(), ACCOUNTS_PAGE)?;
            last = page.items.last().map(|(user, _)| user.clone());
            for (user, _) in page.items {
                let entry = self.read(view, app, &user)?;
                names.set(user, entry);
            }
            if !page.more {
                return Ok(names);
            }
        }
    }

    /// Returns none for an erased user.
    fn read(&self, view: &ShardView, app: &AppId, user: &UserId) -> Result<Option<SearchedUser>, StorageError> {
        if self.texts.is_erased(app, user) {
            return Ok(None);
        }
        let name = self.texts.profile_name(view, app, user)?.unwrap_or_default();
        let address = query::mail_address(view, app, user)?.unwrap_or_default();
        let address = self.texts.open(app, user, TextKind::MailAddress, &address);
        let kind = query::account_kind(view, app, user)?;
        let is_active = account_status(view, app, user)? == AccountStatus::Active && kind != AccountKind::Webhook;
        let mut searched = SearchedUser::new(user, &name, &address, is_active);
        searched.is_colleague = !kind.is_outsider();
        Ok(Some(searched))
    }

    /// Forgets the names of apps that were not searched for longest, until the others fit.
    fn make_room(&self, app: &AppId, users: usize) {
        let mut apps = self.apps.lock();
        if let Some(searched) = apps.get_mut(app) {
            searched.users = users;
        }
        while apps.values().map(|searched| searched.users as u64).sum::<u64>() > limits::FIND_USERS {
            let others = apps.iter().filter(|(id, _)| *id != app);
            let Some(oldest) = others.min_by_key(|(_, searched)| searched.used).map(|(id, _)| id.clone()) else {
                return;
            };
            apps.remove(&oldest);
            self.changes.end(&oldest);
        }
    }
}
