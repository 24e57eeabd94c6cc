//! Cleans up the shards that this node leads: removes outdated feed items, expired reviews, and a backend that has
//! stopped polling.

use std::time::Duration;

use chat::command::Command;
use chat::feed::FeedCommand;
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query;
use chat::state::record::{FeedHead, FeedPage};
use cluster::jobs::{ChangedShard, Job, QuietShards};
use cluster::{Cluster, ShardView};
use node_base::clock::sure_ms;
use storage::StorageError;

use super::backend_consumer;
use crate::messaging::filters::waiting::ReviewSweep;

const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// Runs as long as the node, on a thread that may block on disks.
pub(crate) async fn clean_up_feeds(cluster: Cluster) {
    let mut timer = cluster.jobs().every(Job::FeedCleanup, CLEANUP_INTERVAL);
    let mut reviews = ReviewSweep::default();
    let mut quiet = QuietShards::default();
    loop {
        let mut round = timer.next().await;
        for ChangedShard { shard, applied, view } in quiet.changed_led_shards(&cluster, 0) {
            match clean_up_shard(&cluster, shard, &view, &mut reviews).await {
                Ok(true) => quiet.insert(shard, applied, u64::MAX),
                Ok(false) => {}
                Err(error) => {
                    round.fail(&error);
                    tracing::debug!(%shard, %error, "cleanup of event feeds failed, will retry");
                }
            }
        }
    }
}

/// Returns true if the shard has nothing that time can make outdated.
async fn clean_up_shard(
    cluster: &Cluster,
    shard: ShardId,
    view: &ShardView,
    reviews: &mut ReviewSweep,
) -> Result<bool, StorageError> {
    let Some(meta) = cluster.view(ShardId::META).filter(|_| !view.is_elsewhere()) else { return Ok(false) };
    let mut is_clean = true;
    for (app, _) in query::apps(&meta, limits::APPS)? {
        let head = query::feed_head(view, &app)?;
        let feeds = head.as_ref().map_or(Ok(Vec::new()), |head| feed_commands(view, &app, head))?;
        let has_reviews = !query::scan_reviews(view, &app, None, 1)?.reviews.is_empty();
        let has_full_page = head.is_some_and(|head| head.next >= head.oldest + FeedPage::ITEMS);
        is_clean &= feeds.is_empty() && !has_reviews && !has_full_page;
        let expired = match sure_ms().filter(|_| has_reviews) {
            Some(now_ms) => reviews.step(cluster, shard, &app, now_ms).await?,
            None => Vec::new(),
        };
        let feeds = feeds.into_iter().map(|command| Command::Feed { app: app.clone(), command });
        let commands: Vec<Command> = feeds.chain(expired).collect();
        if !commands.is_empty() && !cluster.may_delete().await {
            return Ok(false);
        }
        for command in commands {
            if let Err(error) = cluster.propose(shard, command).await {
                tracing::debug!(%shard, %error, "cleanup of an event feed failed, will retry");
            }
        }
    }
    Ok(is_clean)
}

fn feed_commands(view: &ShardView, app: &AppId, head: &FeedHead) -> Result<Vec<FeedCommand>, StorageError> {
    let mut commands = Vec::new();
    if let Some(now_ms) = sure_ms() {
        let below = query::feed_since(view, app, now_ms.saturating_sub(limits::FEED_KEPT_MS))?;
        commands.extend((below >= head.oldest + FeedPage::ITEMS).then_some(FeedCommand::Forget { below }));
    }
    let backend = backend_consumer();
    if query::consumer(view, app, &backend)?.is_some_and(|position| position.next < head.oldest) {
        commands.push(FeedCommand::Unfollow { consumer: backend });
    }
    Ok(commands)
}
