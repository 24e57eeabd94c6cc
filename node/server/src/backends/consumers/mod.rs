//! Consumers of an app's events: webhooks, push notifications and polling backends. A consumer has a position in each
//! shard's feed ([`chat::feed`]). The shard's leader delivers the events, and the next leader continues from the
//! position.
//!
//! - `plan`: decides which events are delivered next, and when. `runner`: delivers them.
//! - `backends`: positions of backends that poll. `cleanup`: removes what is outdated.

mod backends;
mod cleanup;
mod plan;
mod runner;

use chat::command::Command;
use chat::feed::{FeedCommand, FeedPosition};
use chat::ids::{AppId, KeyId, ShardId};
use chat::state::query;
use cluster::{Cluster, ProposeError, ShardView};
use futures_util::future::{join_all, try_join_all};
use node_base::operator_error::OperatorRefusal;
use storage::StorageError;

pub(crate) use backends::PollingBackends;
pub(crate) use cleanup::clean_up_feeds;
pub(crate) use plan::{JobFailure, JobResult};
pub(crate) use runner::{Consumer, EventSink, FollowEnd};

/// The consumer that stands for all polling backends of an app. It keeps events until they poll again.
pub(crate) fn backend_consumer() -> KeyId {
    KeyId::new("backend").expect("it is a valid id")
}

/// Registers a consumer, so that every shard keeps a feed for it from now on. Returns its earlier position in each
/// shard, if it had one.
pub(crate) async fn follow(
    cluster: &Cluster,
    app: &AppId,
    consumer: &KeyId,
) -> Result<Vec<Option<FeedPosition>>, ProposeError> {
    let follow = async |shard| {
        let stored = position(cluster, shard, app, consumer).await;
        if stored.is_none() {
            let command = FeedCommand::Follow { consumer: consumer.clone() };
            cluster.submit(shard, Command::Feed { app: app.clone(), command }).await?;
        }
        Ok(stored)
    };
    let followed = join_all((1..=cluster.shards()).map(ShardId).map(follow)).await;
    followed.into_iter().collect()
}

/// Returns the consumer's position in the shard. `None` if it does not follow there, as far as this node knows.
pub(crate) async fn position(cluster: &Cluster, shard: ShardId, app: &AppId, consumer: &KeyId) -> Option<FeedPosition> {
    let app = app.clone();
    let consumer = consumer.clone();
    cluster.reading(shard, move |view| query::consumer(view, &app, &consumer).ok().flatten()).await.flatten()
}

/// Removes a consumer with its positions.
pub(crate) async fn unfollow(cluster: &Cluster, app: &AppId, consumer: &KeyId) -> Result<(), ProposeError> {
    for shard in (1..=cluster.shards()).map(ShardId) {
        let command = FeedCommand::Unfollow { consumer: consumer.clone() };
        cluster.submit(shard, Command::Feed { app: app.clone(), command }).await?;
    }
    Ok(())
}

/// Changes a consumer's position in each shard, through the shard's leader.
pub(crate) async fn move_positions(
    cluster: &Cluster,
    app: &AppId,
    id: &KeyId,
    change: impl Fn(&ShardView, &mut FeedPosition) -> Result<(), StorageError>,
) -> Result<(), OperatorRefusal> {
    let moved_position = |view: &ShardView| -> Result<Option<FeedPosition>, StorageError> {
        let Some(current) = query::consumer(view, app, id)? else { return Ok(None) };
        let mut position = current.clone();
        change(view, &mut position)?;
        position.moves += u32::from(position != current);
        Ok((position != current).then_some(position))
    };
    let move_in = async |shard| {
        cluster.read_barrier(shard).await?;
        let read = cluster.reading(shard, &moved_position).await.unwrap_or(Ok(None));
        if let Some(position) = read? {
            let command = FeedCommand::Move { consumer: id.clone(), position };
            let moved = cluster.submit(shard, Command::Feed { app: app.clone(), command }).await;
            moved?;
        }
        Ok(())
    };
    try_join_all((1..=cluster.shards()).map(ShardId).map(move_in)).await.map(drop)
}
