//! Apps, as this node knows them.
//!
//! - [`clients`]: clients that an app allows. [`group_info`]: descriptions of groups.
//! - [`quota`]: limits for users and groups.
//! - [`secret`]: API keys for an app's backend.

pub mod clients;
pub mod group_info;
pub mod quota;
pub mod secret;

use chat::ids::{AppId, ShardId};
use chat::state::query;
use chat::state::record::App;
use cluster::Cluster;
use storage::StorageError;

/// Returns the app's record, as this node has applied it.
pub fn record(cluster: &Cluster, app: &AppId) -> Result<Option<App>, StorageError> {
    match cluster.view(ShardId::META) {
        Some(meta) => query::app(&meta, app),
        None => Ok(None),
    }
}

/// The name under which users know the app: its id, if it has no other.
pub fn name(cluster: &Cluster, app: &AppId) -> String {
    let team = cluster.view(ShardId::META).and_then(|meta| chat::state::team::settings(&meta, app).ok());
    let title = team.map(|team| team.title).filter(|title| !title.is_empty());
    let name = title.or_else(|| record(cluster, app).ok().flatten().map(|record| record.name));
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| app.to_string())
}

/// Returns the public key with which browsers subscribe to the app's notifications, if it sends any.
pub fn push_key(cluster: &Cluster, app: &AppId) -> Option<String> {
    chat::state::apps::push(&cluster.view(ShardId::META)?, app).ok()?.web_key
}

/// The app's rules, as far as this node knows them.
pub fn rules(cluster: &Cluster, app: &AppId) -> Result<chat::state::record::AppRules, chat::errors::ErrorCode> {
    let meta = cluster.view(chat::ids::ShardId::META).ok_or(chat::errors::ErrorCode::Unavailable)?;
    chat::state::rules::of_app(&meta, app).map_err(crate::fresh_read::read_failure)
}
