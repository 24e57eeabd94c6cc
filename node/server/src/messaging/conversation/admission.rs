//! The parts of an admission to a group that other shards know: blocks, the rule for strangers, and locked accounts.

use chat::app::is_system;
use chat::command::ConversationAction;
use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::state::{apps, containment, query};
use cluster::{Cluster, ShardView};
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use storage::StorageError;

use super::{ActionFailure, ConversationKey, checks};

pub(super) fn needs_check(actor: &UserId, action: &ConversationAction) -> bool {
    !is_system(actor) && !action.added_users().is_empty()
        || matches!(action, ConversationAction::Join { invite: Some(_), .. })
}

pub(super) async fn check(
    cluster: &Cluster,
    key: &ConversationKey,
    actor: &UserId,
    action: &ConversationAction,
) -> Result<(), ActionFailure> {
    if let ConversationAction::Join { invite: Some(code), .. } = action {
        return check_invite(cluster, key, code).await;
    }
    let makes_owner = matches!(action, ConversationAction::SetRole { role: Role::Owner, .. });
    let checks = action.added_users().iter().map(|user| check_accepts(cluster, key, actor, user, makes_owner));
    try_join_all(checks).await.map(drop)
}

async fn read<T>(
    cluster: &Cluster,
    shard: ShardId,
    read: impl Fn(&ShardView) -> Result<T, StorageError>,
) -> Result<T, ActionFailure> {
    read_fresh(cluster, shard, read).await.or(Err(ActionFailure::Unavailable))
}

/// Who cannot write to a user cannot put her into a group either. Groups that they share stay.
async fn check_accepts(
    cluster: &Cluster,
    group: &ConversationKey,
    actor: &UserId,
    user: &UserId,
    makes_owner: bool,
) -> Result<(), ActionFailure> {
    let app = &group.app;
    let private = ConversationId::private(actor.clone(), user.clone());
    let of_pair = |view: &ShardView| {
        let is_blocked = query::pair(view, app, &private).map(|pair| pair.blocked_by.iter().any(|(by, _)| by == user));
        let has_written = query::conversation(view, app, &private)?.is_some();
        Ok((is_blocked?, has_written))
    };
    let accepted = match read(cluster, cluster.conversation_shard(app, &private), of_pair).await? {
        // An owner cannot leave.
        (true, _) if makes_owner => return Err(ActionFailure::Rejected(ErrorCode::NotAccepted)),
        (true, _) => Err(ActionFailure::Rejected(ErrorCode::NotAccepted)),
        (false, true) => Ok(()),
        (false, false) => {
            let key = ConversationKey { app: app.clone(), conversation: private };
            checks::check_peer_accepts(cluster.clone(), key, actor.clone(), user.clone(), false).await
        }
    };
    if !matches!(accepted, Err(ActionFailure::Rejected(_))) {
        return accepted;
    }
    // A repetition, or a list that names a member, adds nobody.
    let is_member = |view: &ShardView| {
        let is_writer = query::is_live_writer(view, app, &group.conversation, user)?;
        Ok(!is_writer && query::member(view, app, &group.conversation, user)?.is_some())
    };
    if read(cluster, cluster.conversation_shard(app, &group.conversation), is_member).await? {
        Ok(())
    } else {
        accepted
    }
}

/// An invite does not work while its maker's account is restricted or deactivated.
async fn check_invite(cluster: &Cluster, key: &ConversationKey, code: &[u8; 32]) -> Result<(), ActionFailure> {
    let ConversationKey { app, conversation } = key;
    let maker = |view: &ShardView| query::invite_maker(view, app, conversation, code);
    let Some(user) = read(cluster, cluster.conversation_shard(app, conversation), maker).await? else { return Ok(()) };
    let is_deactivated =
        read(cluster, cluster.home_shard(app, &user), |home| apps::is_deactivated(home, app, &user)).await?;
    let restrictions = [
        Contained::AccountLocked { app: app.clone(), user: user.clone() },
        Contained::AccountMuted { app: app.clone(), user: user.clone() },
        Contained::AccountReadOnly { app: app.clone(), user: user.clone() },
        Contained::PasswordReset { app: app.clone(), user },
    ];
    let in_force = |meta: &ShardView| restrictions.iter().map(|what| containment::get(meta, what)).collect();
    let in_force: Vec<_> = read(cluster, ShardId::META, in_force).await?;
    match is_deactivated || in_force.iter().flatten().any(|measure| measure.until_ms > unix_ms()) {
        true => Err(ActionFailure::Rejected(ErrorCode::InviteInvalid)),
        false => Ok(()),
    }
}
