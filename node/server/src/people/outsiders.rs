//! Counts the members of a group who are no colleagues.

use chat::ids::{AppId, ConversationId};
use chat::state::query;
use chat::user::AccountKind;
use cluster::{Cluster, ShardView};
use storage::StorageError;

/// Each member costs a read on its own home shard.
const MEMBERS_READ: usize = 2_000;

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct OutsiderCounts {
    pub(crate) guests: u64,
    pub(crate) apps: u64,
}

/// True for accounts that clients mark as "App".
pub(crate) fn is_app(kind: AccountKind) -> bool {
    matches!(kind, AccountKind::Bot | AccountKind::Webhook)
}

pub(crate) fn count(
    cluster: &Cluster,
    view: &ShardView,
    app: &AppId,
    group: &ConversationId,
) -> Result<OutsiderCounts, StorageError> {
    let kind = |user| {
        let home = cluster.view(cluster.home_shard(app, user)).ok_or(StorageError::Closed)?;
        query::account_kind(&home, app, user)
    };
    let members = query::members(view, app, group, None, MEMBERS_READ)?.items;
    // All are read before the first failure is returned, so that missing data is requested at once.
    let kinds: Vec<_> = members.iter().map(|(user, _)| kind(user)).collect();
    let mut counts = OutsiderCounts::default();
    for kind in kinds {
        let kind = kind?;
        counts.guests += u64::from(kind == AccountKind::Limited);
        counts.apps += u64::from(is_app(kind));
    }
    Ok(counts)
}
