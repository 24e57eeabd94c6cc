//! Adds a newcomer to groups at the first login: to those of the invitation, and to those of all newcomers. A login that
//! fails in between is repeated, so no account stays without them. A quarantined group is joined at a later login.

use std::time::Duration;

use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command, ConversationAction};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, GroupId, ShardId};
use chat::limits;
use chat::state::{query, team};
use chat::team::{TeamCommand, newcomer_mark};
use chat::user::AccountKind;
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::{Caller, Identity};
use node_base::fresh_read::{read_failure, read_fresh};
use tokio::time::Instant;

use super::services::Services;
use crate::messaging::conversation::{ActionFailure, RequestOrder, new_backend_session};
use crate::messaging::router::ConversationRequest;

/// `may_be_first`: the user has not used the device before.
pub(super) async fn join_first_groups(
    services: &Services,
    identity @ Identity { app, user }: &Identity,
    may_be_first: bool,
) -> Result<(), ErrorCode> {
    let deadline = Instant::now() + Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
    let cluster = &services.cluster;
    let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
    let waiting = team::waiting_groups(&meta, app, &newcomer_mark(user)).map_err(read_failure)?;
    let mut groups = if may_be_first { first_groups(cluster, identity).await? } else { Vec::new() };
    groups.extend(waiting.iter().filter(|group| !groups.contains(group)).copied().collect::<Vec<_>>());
    if groups.is_empty() {
        return Ok(());
    }
    let restraint = services.containments.restraint(identity, 0);
    let (quarantined, open): (Vec<_>, Vec<_>) = groups.into_iter().partition(|it| restraint.quarantines(&(*it).into()));
    for group in open {
        let request = ConversationRequest {
            caller: Caller::service(identity.app.clone()),
            conversation: group.into(),
            action: ConversationAction::Invite { users: vec![identity.user.clone()] },
            order: RequestOrder { session: new_backend_session(), ticket: 0, after: None },
        };
        match services.router.request(request, deadline).await {
            Ok(_) | Err(ActionFailure::Rejected(ErrorCode::AlreadyMember)) => {}
            Err(ActionFailure::Rejected(code)) if !code.retryable() => {
                tracing::warn!(
                    event = "newcomer_not_added",
                    %app,
                    group = %group.0,
                    why = code.name(),
                    "cannot add a new user to a group"
                );
            }
            Err(_) => return Err(ErrorCode::Unavailable),
        }
    }
    if quarantined == waiting { Ok(()) } else { set_waiting(cluster, identity, quarantined).await }
}

async fn set_waiting(cluster: &Cluster, identity: &Identity, groups: Vec<GroupId>) -> Result<(), ErrorCode> {
    let command =
        AppCommand::Team { command: TeamCommand::SetWaiting { newcomer: newcomer_mark(&identity.user), groups } };
    let command = Command::Cluster(ClusterCommand::App { app: identity.app.clone(), command });
    propose(cluster, ShardId::META, command).await.map(drop)
}

async fn first_groups(cluster: &Cluster, Identity { app, user }: &Identity) -> Result<Vec<GroupId>, ErrorCode> {
    let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
    let settings = team::settings(&meta, app).map_err(read_failure)?;
    if settings.welcome_groups.is_empty() && !settings.has_had_sign_up {
        return Ok(Vec::new());
    }
    let read = |home: &ShardView| {
        let kind = query::account_kind(home, app, user);
        Ok(query::is_unused(home, app, user)?.then_some(kind?))
    };
    let Some(kind) = read_fresh(cluster, cluster.home_shard(app, user), read).await? else { return Ok(Vec::new()) };
    let invitations = read_fresh(cluster, ShardId::META, |meta| team::invitations(meta, app)).await?;
    let mark = newcomer_mark(user);
    // A guest may have taken a use of a link for any colleague: by a claim, or in an attempt that failed. Its groups are
    // not for guests.
    let own = invitations.into_iter().map(|(_, invitation)| invitation).filter(|invitation| {
        let is_for_colleagues = invitation.address.is_none() && !invitation.is_limited;
        invitation.taken.contains(&mark) && !(is_for_colleagues && kind == AccountKind::Limited)
    });
    let welcome = settings.welcome_groups.into_iter().filter(|_| kind == AccountKind::Person);
    Ok(own.flat_map(|invitation| invitation.groups).chain(welcome).collect())
}

/// The first of these groups that does not exist, or is dissolved.
pub(crate) async fn first_missing_group(
    cluster: &Cluster,
    app: &AppId,
    groups: &[GroupId],
) -> Result<Option<GroupId>, ErrorCode> {
    for group in groups {
        let conversation = ConversationId::from(*group);
        let read = |view: &ShardView| query::group_settings(view, app, &conversation);
        let settings = read_fresh(cluster, cluster.conversation_shard(app, &conversation), read).await?;
        if settings.is_none_or(|settings| settings.dissolved) {
            return Ok(Some(*group));
        }
    }
    Ok(None)
}
