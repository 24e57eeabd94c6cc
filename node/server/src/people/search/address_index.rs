//! Reads and fills the stored index of mail addresses (ADR 190).
//!
//! A hash has two halves: that of the mailbox, and that of the whole address. So one index finds both.

use std::collections::BTreeSet;

use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use cluster::jobs::{Job, QuietShards, WITHOUT_CHANGE};
use cluster::{Cluster, ProposeError, ShardView};
use futures_util::{StreamExt, stream};
use node_base::fresh_read::read_failure;
use storage::{StorageError, TextKind, Texts};

use super::index::{FoundUser, Match, mailbox};

/// Addresses that are read at once, and commands that are in flight at once.
const PAGE: usize = 256;

#[derive(Debug, thiserror::Error)]
enum IndexError {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("cannot decrypt an email address")]
    Unreadable,
}

/// In small letters.
#[derive(Clone)]
pub(super) enum WantedAddresses {
    These(BTreeSet<String>),
    OfMailbox(String),
}

#[derive(Clone)]
pub(crate) struct AddressIndex {
    pub(crate) cluster: Cluster,
    pub(crate) texts: Texts,
}

impl AddressIndex {
    pub(super) fn hash(&self, app: &AppId, address: &str) -> [u8; 8] {
        let (name, domain) = mailbox(address).unwrap_or_default();
        let mut hash = [0; 8];
        hash[..4].copy_from_slice(&self.texts.short_hash(app, &format!("{name}@{domain}")));
        hash[4..].copy_from_slice(&self.texts.short_hash(app, address));
        hash
    }

    /// The accounts that have these addresses, each with its address as its name. `None` until the index is complete.
    pub(super) async fn find(&self, app: &AppId, wanted: WantedAddresses) -> Result<Option<Vec<FoundUser>>, ErrorCode> {
        let meta = self.cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        if !query::has_address_index(&meta, app).map_err(read_failure)? {
            return Ok(None);
        }
        let hashes: Vec<Vec<u8>> = match &wanted {
            WantedAddresses::These(all) => all.iter().map(|address| self.hash(app, address).to_vec()).collect(),
            WantedAddresses::OfMailbox(address) => vec![self.hash(app, address)[..4].to_vec()],
        };
        let texts = self.texts.clone();
        let app = app.clone();
        let found = self.cluster.reading_all(move |cluster| {
            let homes = (1..=cluster.shards()).filter_map(|shard| cluster.view(ShardId(shard)));
            // All are read before the first failure is returned, so that missing data is requested at once.
            let found: Vec<_> = homes.map(|home| find_in(&home, &texts, &app, &hashes, &wanted)).collect();
            found.into_iter().collect::<Result<Vec<_>, _>>()
        });
        let mut found = found.await.ok_or(ErrorCode::Internal)?.map_err(read_failure)?.concat();
        found.sort_unstable();
        Ok(Some(found))
    }

    /// Runs as long as the node. The leader of a shard hashes its new addresses, and that of the metadata shard the old ones.
    pub(crate) async fn run(self) {
        let cluster = &self.cluster;
        let mut timer = cluster.jobs().on_change(Job::AddressIndex, WITHOUT_CHANGE);
        let mut quiet = QuietShards::default();
        loop {
            let mut round = timer.next().await;
            for shard in (0..=cluster.shards()).map(ShardId) {
                let applied = cluster.applied(shard);
                if cluster.leader(shard) != Some(cluster.node()) || quiet.contains(shard, applied, 0) {
                    continue;
                }
                match Box::pin(self.update(shard)).await {
                    Ok(()) => quiet.insert(shard, applied, u64::MAX),
                    Err(error) => round.fail(&error),
                }
            }
        }
    }

    async fn update(&self, shard: ShardId) -> Result<(), IndexError> {
        // An app that fails holds up no other.
        let mut results = Vec::new();
        for (app, _) in self.read(ShardId::META, |meta| query::apps(meta, limits::APPS)).await? {
            if shard != ShardId::META {
                let waiting = self.read(shard, |home| query::address_holders(home, &app, None)).await?;
                results.push(self.index_all(&app, shard, waiting).await);
            } else if !self.read(shard, |meta| query::has_address_index(meta, &app)).await? {
                results.push(self.index_old(&app).await);
            }
        }
        results.into_iter().collect()
    }

    async fn index_old(&self, app: &AppId) -> Result<(), IndexError> {
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let mut after = None;
            loop {
                let page = self.read(shard, |home| query::mail_addresses(home, app, after.as_ref(), PAGE)).await?;
                let users: Vec<UserId> = page.items.into_iter().map(|(user, _)| user).collect();
                let are_indexed = |home: &ShardView| {
                    let all: Vec<_> = users.iter().map(|user| query::is_address_indexed(home, app, user)).collect();
                    all.into_iter().collect::<Result<Vec<_>, _>>()
                };
                let old = users.iter().zip(self.read(shard, are_indexed).await?).filter(|(_, is_indexed)| !is_indexed);
                let old = old.map(|(user, _)| user.clone()).collect();
                self.index_all(app, shard, old).await?;
                after = users.last().cloned();
                if !page.more {
                    break;
                }
            }
        }
        let command = ClusterCommand::App { app: app.clone(), command: AppCommand::CompleteAddressIndex };
        self.cluster.submit(ShardId::META, Command::Cluster(command)).await?;
        tracing::info!(event = "addresses_indexed", %app, "the app's mail addresses are indexed");
        Ok(())
    }

    async fn index_all(&self, app: &AppId, shard: ShardId, users: Vec<UserId>) -> Result<(), IndexError> {
        let results = stream::iter(users).map(|user| self.index(app, shard, user)).buffer_unordered(PAGE);
        results.collect::<Vec<_>>().await.into_iter().collect()
    }

    async fn index(&self, app: &AppId, shard: ShardId, user: UserId) -> Result<(), IndexError> {
        let read = |home: &ShardView| {
            let address = query::mail_address(home, app, &user);
            // Such an account takes no more commands.
            let is_going = query::erasure(home, app, &user)?.is_some_and(|erasure| erasure.begun_ms.is_some());
            Ok(address?.filter(|_| !is_going))
        };
        let Some(address) = self.read(shard, read).await? else { return Ok(()) };
        let plain = self.texts.open(app, &user, TextKind::MailAddress, &address);
        // The hash of an empty text would hide the account for good.
        if plain.is_empty() && !address.is_empty() && !self.texts.is_erased(app, &user) {
            return Err(IndexError::Unreadable);
        }
        let hash = self.hash(app, &plain.to_lowercase());
        let command = UserCommand::IndexAddress { address, hash };
        self.cluster.submit(shard, Command::User { app: app.clone(), user, command }).await?;
        Ok(())
    }

    async fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        self.cluster.reading(shard, read).await.ok_or(StorageError::Elsewhere { shard })?
    }
}

fn find_in(
    home: &ShardView,
    texts: &Texts,
    app: &AppId,
    hashes: &[Vec<u8>],
    wanted: &WantedAddresses,
) -> Result<Vec<FoundUser>, StorageError> {
    // Those that wait come first: an account that gets its hash meanwhile is then read twice, and never missed.
    let places = [None].into_iter().chain(hashes.iter().map(|hash| Some(&hash[..])));
    let holders: Vec<_> = places.map(|hash| query::address_holders(home, app, hash)).collect();
    let holders: BTreeSet<UserId> = holders.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect();
    let check = |user: UserId| {
        let sealed = query::mail_address(home, app, &user)?.unwrap_or_default();
        let name = texts.open(app, &user, TextKind::MailAddress, &sealed).to_lowercase();
        let is_wanted = match wanted {
            WantedAddresses::These(all) => all.contains(&name),
            WantedAddresses::OfMailbox(address) => mailbox(&name) == mailbox(address),
        };
        Ok(is_wanted.then_some(FoundUser { fit: Match::Whole, name, user }))
    };
    let found: Vec<Result<_, StorageError>> = holders.into_iter().map(check).collect();
    found.into_iter().filter_map(Result::transpose).collect()
}
