//! Delivers changes from a conversation's shard to the home shards of its members: conversations that enter or leave
//! their lists, and changed relations between two users.
//!
//! The items are replicated state, written by the entry that caused them. Only the shard's leader delivers them. If a
//! leader dies after a delivery and before it marks the item, the next leader delivers it again, which changes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::command::{Command, Owed};
use chat::ids::ShardId;
use chat::state::query;

use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::proposal::ProposeError;
use crate::replica::Replica;

/// Items that are delivered at once. They must fit into one entry even if they all go to the same home shard.
const PAGE: usize = 128;
/// Changed relations in one command. Their texts must fit into one entry.
const NEWS_PER_COMMAND: usize = 32;
/// Pause after a failed delivery.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Runs until the node stops. Sleeps until the replica signals that there may be items.
pub(crate) async fn run(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    let shard = replica.shard;
    inner.feature_levels.wait_served().await;
    loop {
        replica.outbox_filled.notified().await;
        while replica.leader() == Some(inner.node) {
            let mut round = inner.jobs.round_of_part(Job::Outbox, &shard);
            match send_page(&inner, &replica).await {
                Ok(0) => break,
                Ok(_) => {}
                Err(error) => {
                    round.fail(&error);
                    tracing::debug!(%shard, %error, "delivery to other shards failed, will retry");
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
            }
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum DeliverError {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] storage::StorageError),
}

/// Delivers the oldest items and returns their number.
async fn send_page(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<usize, DeliverError> {
    let items = query::outbox(&replica.view(), PAGE)?;
    let Some(through) = items.last().map(|(number, _)| *number) else { return Ok(0) };
    let count = items.len();
    let mut by_home: BTreeMap<ShardId, (Vec<_>, Vec<_>)> = BTreeMap::new();
    for (_, owed) in items {
        let (app, user) = owed.recipient();
        let (changes, news) = by_home.entry(ShardId::of_user(app, user, inner.shards)).or_default();
        match owed {
            Owed::List(change) => changes.push(change),
            Owed::Pair(relation) => news.push(relation),
        }
    }
    let commands = by_home.into_iter().flat_map(|(home, (changes, news))| {
        let changes = (!changes.is_empty()).then_some(Command::ListChanges { changes });
        let news = news.chunks(NEWS_PER_COMMAND).map(|news| Command::PairNews { news: news.to_vec() });
        let commands: Vec<_> = changes.into_iter().chain(news).collect();
        commands.into_iter().map(move |command| (home, command))
    });
    let deliveries = commands.map(|(home, command)| inner.submit(home, command));
    for delivered in futures_util::future::join_all(deliveries).await {
        delivered?;
    }
    replica.proposer.propose(Command::OutboxDelivered { through }).await?;
    Ok(count)
}
