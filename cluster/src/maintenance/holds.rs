//! Reads the legal holds for those who are about to destroy data, and keeps each shard's copy of them current.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chat::command::Command;
use chat::containment::Contained;
use chat::hold::{HoldCommand, LegalHolds};
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::state::{containment, hold};
use storage::StorageError;

use crate::context::ClusterInner;
use crate::integrity::ShardView;
use crate::proposal::ProposeError;
use crate::remote::read as remote;
use crate::storage_work::blocking;

/// Reads after a barrier, because a replica that lags behind would miss a new hold.
async fn read_fresh<T: Send + 'static>(
    inner: &Arc<ClusterInner>,
    shard: ShardId,
    read: impl FnOnce(&ShardView) -> Result<T, StorageError> + Send + 'static,
) -> Result<T, ProposeError> {
    Box::pin(remote::barrier(inner, shard, false)).await?;
    let view = remote::view(inner, shard, None).ok_or(ProposeError::Unavailable)?;
    blocking(move || read(&view)).await.map_err(|error| {
        tracing::warn!(%shard, %error, "cannot read the data of legal holds");
        ProposeError::Unavailable
    })
}

/// The holds that a shard has, without the conversations of held users.
pub(crate) async fn of_shard(inner: &Arc<ClusterInner>, shard: ShardId) -> Result<LegalHolds, ProposeError> {
    read_fresh(inner, shard, containment::legal_holds::<ShardView>).await
}

/// The holds in force, with the conversations of held users.
pub(crate) async fn with_conversations(inner: &Arc<ClusterInner>) -> Result<LegalHolds, ProposeError> {
    let mut holds = of_shard(inner, ShardId::META).await?;
    for hold in &mut holds.0 {
        if let Contained::UserKept { app, user } = &hold.what {
            hold.conversations = conversations_of(inner, app.clone(), user.clone()).await?;
        }
    }
    Ok(holds)
}

/// How the holds in force compare with those that a plan was made with.
pub(super) enum HoldsCheck {
    Same,
    Changed,
    /// They cannot be read, or a restore has locked all deletion.
    Wait,
}

/// Runs between each plan and its commands, because a hold may be placed during a long sweep.
pub(super) async fn refresh_holds(inner: &Arc<ClusterInner>, known: &mut Arc<LegalHolds>) -> HoldsCheck {
    match with_conversations(inner).await {
        Ok(now) if now.locks_deletion() => HoldsCheck::Wait,
        Ok(now) if now == **known => HoldsCheck::Same,
        Ok(now) => {
            *known = Arc::new(now);
            HoldsCheck::Changed
        }
        Err(error) => {
            tracing::debug!(%error, "retention waits until the legal holds can be read");
            HoldsCheck::Wait
        }
    }
}

pub(crate) async fn conversations_of(
    inner: &Arc<ClusterInner>,
    app: AppId,
    user: UserId,
) -> Result<BTreeSet<ConversationId>, ProposeError> {
    let home = ShardId::of_user(&app, &user, inner.shards);
    read_fresh(inner, home, move |home| hold::conversations_of(home, &app, &user)).await
}

/// Any node may do this at any time. The copy is read first, so a hold that only the copy has is certainly over.
pub(crate) async fn update_copy(inner: &Arc<ClusterInner>, shard: ShardId) -> Result<(), ProposeError> {
    let copy = of_shard(inner, shard).await?;
    let holds = of_shard(inner, ShardId::META).await?;
    for command in holds.changes_for(&copy) {
        Box::pin(inner.submit(shard, Command::LegalHold(command))).await?;
    }
    Ok(())
}

/// Removes the preserved content that no hold covers any more.
pub(crate) async fn discard(inner: &Arc<ClusterInner>, shard: ShardId) -> Result<(), ProposeError> {
    // The end of the lock changes the holds, so this runs again then.
    if of_shard(inner, ShardId::META).await?.locks_deletion() {
        return Ok(());
    }
    let mut after: Option<Bytes> = None;
    loop {
        let page = read_fresh(inner, shard, move |view| hold::discardable(view, after)).await?;
        if !page.items.is_empty() {
            Box::pin(inner.submit(shard, Command::LegalHold(HoldCommand::Discard { keys: page.items }))).await?;
        }
        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}
