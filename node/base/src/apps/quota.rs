//! Limits for an app's users and groups. Each shard counts its own, and a node adds up these counts. Those of remote
//! shards are a few seconds old, and what is being created now is not counted, so an app may slightly exceed its
//! limits.

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use chat::ids::{AppId, NodeId, ShardId};
use chat::state::apps;
use chat::state::record::AppCounts;
use cluster::{Cluster, serving};
use parking_lot::Mutex;
use storage::StorageError;
use tokio::runtime::Handle;

/// The reason why an app cannot have more.
#[derive(Debug, thiserror::Error)]
pub enum QuotaExceeded {
    #[error("the app's limit is reached")]
    Full,
    #[error("the app's record cannot be read")]
    Unreadable(#[from] StorageError),
}

/// Time for which counts of remote shards are used.
const CACHE_FOR: Duration = Duration::from_secs(5);

/// The name of the cluster, the node and the app.
type SumKey = (String, NodeId, AppId);

/// Counts of remote shards, with the time of the reading.
static REMOTE_COUNTS: LazyLock<Mutex<HashMap<SumKey, (Instant, AppCounts)>>> = LazyLock::new(Mutex::default);

/// Returns the number of the app's users and groups.
pub fn counts(cluster: &Cluster, app: &AppId) -> Result<AppCounts, StorageError> {
    let local = sum_counts(cluster, app, true)?;
    if cluster.holds_all() {
        return Ok(local);
    }
    let remote = remote_counts(cluster, app)?;
    Ok(AppCounts { users: local.users + remote.users, groups: local.groups + remote.groups })
}

/// Adds up the counts of shards that this node holds, or else of all others.
fn sum_counts(cluster: &Cluster, app: &AppId, held: bool) -> Result<AppCounts, StorageError> {
    let mut sum = AppCounts::default();
    let shards = (1..=cluster.shards()).map(ShardId).filter(|shard| cluster.holds(*shard) == held);
    let views = shards.filter_map(|shard| cluster.view(shard));
    // Reads all counts before an error is returned, so that missing ones are requested together.
    for counts in views.map(|view| apps::counts(&view, app)).collect::<Vec<_>>() {
        let AppCounts { users, groups } = counts?;
        sum.users += users;
        sum.groups += groups;
    }
    Ok(sum)
}

/// Returns the latest counts of remote shards. Old ones are refreshed in the background. The first ones are read at
/// once, unless this thread must not block.
fn remote_counts(cluster: &Cluster, app: &AppId) -> Result<AppCounts, StorageError> {
    let cached = REMOTE_COUNTS.lock().get(&key(cluster, app)).copied();
    if cached.is_none() && !serving::is_serving() {
        let counts = sum_counts(cluster, app, false)?;
        REMOTE_COUNTS.lock().insert(key(cluster, app), (Instant::now(), counts));
        return Ok(counts);
    }
    if cached.is_none_or(|(since, _)| since.elapsed() > CACHE_FOR)
        && let Ok(runtime) = Handle::try_current()
    {
        if let Some((_, counts)) = cached {
            // Prevents another refresh meanwhile.
            REMOTE_COUNTS.lock().insert(key(cluster, app), (Instant::now(), counts));
        }
        let cluster = cluster.clone();
        let app = app.clone();
        runtime.spawn(async move { refresh_remote_counts(&cluster, &app).await });
    }
    cached.map(|(_, counts)| counts).ok_or(StorageError::Elsewhere { shard: ShardId::META })
}

fn key(cluster: &Cluster, app: &AppId) -> SumKey {
    (cluster.cluster().to_owned(), cluster.node(), app.clone())
}

/// Reads the counts of remote shards if there are none yet, because [`counts`] itself does not wait for other nodes.
pub async fn load_remote_counts(cluster: &Cluster, app: &AppId) {
    if !cluster.holds_all() && !REMOTE_COUNTS.lock().contains_key(&key(cluster, app)) {
        refresh_remote_counts(cluster, app).await;
    }
}

async fn refresh_remote_counts(cluster: &Cluster, app: &AppId) {
    let of = app.clone();
    // The old counts stay after an error.
    if let Some(Ok(counts)) = cluster.reading_all(move |cluster| sum_counts(cluster, &of, false)).await {
        REMOTE_COUNTS.lock().insert(key(cluster, app), (Instant::now(), counts));
    }
}

pub fn users(cluster: &Cluster, app: &AppId) -> Result<u64, StorageError> {
    Ok(counts(cluster, app)?.users)
}

/// Fails if the app cannot have another user.
pub fn check_user_limit(cluster: &Cluster, app: &AppId) -> Result<(), QuotaExceeded> {
    if users_left(cluster, app)? == 0 { Err(QuotaExceeded::Full) } else { Ok(()) }
}

/// Returns the number of users that the app can still add.
pub fn users_left(cluster: &Cluster, app: &AppId) -> Result<u64, StorageError> {
    let Some(record) = super::record(cluster, app)? else { return Ok(u64::MAX) };
    Ok(record.settings.users_max.saturating_sub(counts(cluster, app)?.users))
}
