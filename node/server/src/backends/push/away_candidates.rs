//! Finds the users who may have missed something: the members of conversations that had events, by the app's feed.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::feed::account_at;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::state::query;
use cluster::{Cluster, ShardView};
use node_base::clock::unix_ms;
use storage::StorageError;

use super::push_consumer;
use crate::backends::consumers::follow;
use crate::messaging::history::HistoryError;

/// Items of a feed, or members, in one read.
const PAGE: usize = 1_024;
/// A new conversation reaches its members' lists after its first event, so they stay candidates for this long.
pub(super) const LIST_DELAY_MS: u64 = 60_000;
/// Not everything is an event: a mute ends, or an absent user gets an address. At most a day passes between two checks
/// of all users.
const CHECKS_PER_FULL_CHECK: u32 = 144;

/// What a node knows of one app between two checks.
#[derive(Default)]
pub(super) struct AwayCandidates {
    /// The users to check, each with the time at which an event for that user was last found.
    pub(super) users: HashMap<UserId, u64>,
    /// The next item of each shard's feed.
    positions: BTreeMap<ShardId, u64>,
    /// The home shards whose users were all checked, with the number of checks since.
    complete: BTreeMap<ShardId, u32>,
}

impl AwayCandidates {
    /// Adds the users of these home shards who have got events since the last call.
    pub(super) async fn update(
        &mut self,
        cluster: &Cluster,
        app: &AppId,
        homes: &[ShardId],
    ) -> Result<(), HistoryError> {
        self.users.retain(|user, _| homes.contains(&cluster.home_shard(app, user)));
        self.complete.retain(|home, checks| {
            *checks += 1;
            homes.contains(home) && *checks < CHECKS_PER_FULL_CHECK
        });
        if homes.is_empty() {
            self.positions.clear();
            return Ok(());
        }
        // A shard that fails keeps its position, and holds up no other.
        let mut result = Ok(());
        for shard in (1..=cluster.shards()).map(ShardId) {
            result = result.and(self.read_feed(cluster, app, shard, homes).await);
        }
        result
    }

    pub(super) fn is_complete(&self, home: ShardId) -> bool {
        self.complete.contains_key(&home)
    }

    /// Called once all users of the shard are checked.
    pub(super) fn set_complete(&mut self, home: ShardId) {
        self.complete.insert(home, 0);
    }

    async fn read_feed(
        &mut self,
        cluster: &Cluster,
        app: &AppId,
        shard: ShardId,
        homes: &[ShardId],
    ) -> Result<(), HistoryError> {
        let read_feed = |view: &ShardView| {
            let head = query::feed_head(view, app);
            Ok((query::consumer(view, app, &push_consumer())?.is_some(), head?.unwrap_or_default()))
        };
        // Another consumer may go at any time, and with it the feed.
        let (is_followed, head) = read(cluster, shard, read_feed).await?;
        let is_unbroken = |next: &&u64| is_followed && **next >= head.oldest.max(head.since);
        let Some(mut next) = self.positions.get(&shard).filter(is_unbroken).copied() else {
            self.complete.clear();
            self.positions.remove(&shard);
            if is_followed {
                let since_ms = unix_ms().saturating_sub(LIST_DELAY_MS);
                let recent = read(cluster, shard, |view| query::feed_since(view, app, since_ms)).await?;
                self.positions.insert(shard, recent.max(head.oldest).max(head.since));
            } else if let Err(error) = follow(cluster, app, &push_consumer()).await {
                tracing::debug!(%app, %error, "cannot follow the events for mail, will retry");
            }
            return Ok(());
        };
        let mut conversations = BTreeSet::new();
        while next < head.next {
            let items = read(cluster, shard, |view| query::feed(view, app, next, PAGE)).await?;
            next = items.last().map_or(head.next, |(number, _)| number + 1);
            conversations.extend(items.into_iter().map(|(_, item)| item.conversation));
        }
        let mut result = Ok(());
        for conversation in conversations.iter().filter(|conversation| account_at(conversation).is_none()) {
            result = result.and(self.add_members(cluster, app, conversation, homes).await);
        }
        self.positions.extend(result.is_ok().then_some((shard, next)));
        result
    }

    async fn add_members(
        &mut self,
        cluster: &Cluster,
        app: &AppId,
        conversation: &ConversationId,
        homes: &[ShardId],
    ) -> Result<(), HistoryError> {
        let shard = cluster.conversation_shard(app, conversation);
        let now_ms = unix_ms();
        let mut after = None;
        loop {
            let page =
                read(cluster, shard, |view| query::members(view, app, conversation, after.as_ref(), PAGE)).await?;
            after = page.items.last().map(|(user, _)| user.clone());
            let own = page.items.into_iter().filter(|(user, _)| homes.contains(&cluster.home_shard(app, user)));
            self.users.extend(own.map(|(user, _)| (user, now_ms)));
            if !page.more {
                return Ok(());
            }
        }
    }
}

async fn read<T>(
    cluster: &Cluster,
    shard: ShardId,
    read: impl Fn(&ShardView) -> Result<T, StorageError>,
) -> Result<T, HistoryError> {
    Ok(cluster.reading(shard, read).await.ok_or(HistoryError::NoShard)??)
}
