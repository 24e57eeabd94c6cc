//! Names for the lists of the console, which know only ids. So it need not open each account to show whose it is.

use chat::ids::{AppId, UserId};
use cluster::ShardView;
use futures_util::{StreamExt, stream};
use serde::Serialize;

use super::node_parts::NodeParts;

/// An item of a list, with the name of the user or group that it is about.
#[derive(Serialize)]
pub(super) struct Named<T> {
    #[serde(flatten)]
    pub(super) item: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
}

/// Names that are read at once. Those of users on other nodes take a request each.
const READ_AT_ONCE: usize = 50;

/// Adds names to the items of a list.
pub(super) async fn with_names<T>(all: Vec<T>, name: impl AsyncFn(&T) -> Option<String>) -> Vec<Named<T>> {
    let name = &name;
    let named = stream::iter(all).map(async |item| {
        let name = name(&item).await;
        Named { item, name }
    });
    named.buffered(READ_AT_ONCE).collect().await
}

/// The name in the user's profile. `None` if there is none, or if it cannot be read now.
pub(super) async fn user_name(node: &NodeParts, app: &AppId, user: &UserId) -> Option<String> {
    let read = |home: &ShardView| node.texts.profile_name(home, app, user);
    node.cluster.reading(node.cluster.home_shard(app, user), read).await?.ok().flatten()
}
