//! The names of authors. They come with the messages, because guests read no profiles.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::UserId;
use chat::state::query;
use cluster::Cluster;
use storage::Texts;

use super::read::RoomKey;
use crate::messaging::history::{HistoryReader, nickname};

/// Profiles are in other shards. If one of these does not answer, the room goes on without names.
const NAMES_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn read_names(
    history: &HistoryReader,
    key: &RoomKey,
    authors: BTreeSet<UserId>,
) -> BTreeMap<UserId, String> {
    let texts = history.encoder().texts().clone();
    let key = key.clone();
    let read = history.cluster().reading_all(move |cluster| {
        authors.iter().filter_map(|user| Some((user.clone(), name(cluster, &texts, &key, user)?))).collect()
    });
    tokio::time::timeout(NAMES_TIMEOUT, read).await.ok().flatten().unwrap_or_default()
}

fn name(cluster: &Cluster, texts: &Texts, RoomKey { app, group }: &RoomKey, user: &UserId) -> Option<String> {
    let conversation = (*group).into();
    let room = cluster.view(cluster.conversation_shard(app, &conversation))?;
    let home = cluster.view(cluster.home_shard(app, user))?;
    let nickname = nickname(texts, &room, (app, &conversation, user));
    let name = texts.profile_name(&home, app, user);
    // A profile is hidden from the request for its erasure on.
    let is_shown = query::erasure(&home, app, user).ok()?.is_none();
    nickname.ok()?.or(name.ok()?).filter(|_| is_shown)
}
