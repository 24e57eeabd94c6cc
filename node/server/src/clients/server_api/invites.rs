//! The invites that members have made for a group.

use actix_web::{delete, get, web};
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::group::{invite_hash, invite_id};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::state::query;
use node_base::clock::unix_ms;
use serde::Serialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::groups::run_as_app;
use super::problem::{ApiProblem, Refusals};

#[derive(Serialize, ToSchema)]
pub(crate) struct GroupInvites {
    invites: Vec<GroupInvite>,
    /// The members who came by an invite, also by one that has ended. Known from feature level 9 on.
    joined: Vec<InvitedMember>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct InvitedMember {
    user: UserId,
    /// The maker of the invite.
    by: UserId,
    /// The id of the invite, unless it has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    invite: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct GroupInvite {
    /// Its id, which lets nobody in.
    invite: String,
    by: UserId,
    expires_ms: u64,
    /// The remaining number of uses.
    uses: u32,
}

/// Lists the invites that have not expired.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), responses((status = 200, description = "All invites", body = GroupInvites), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/groups/{group}/invites")]
pub(super) async fn list_invites(
    call: ApiCall,
    group: web::Path<GroupId>,
) -> Result<web::Json<GroupInvites>, ApiProblem> {
    let conversation = ConversationId::from(group.into_inner());
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    let read = |view: &_| {
        let record = query::conversation(view, &call.app, &conversation)?;
        record.map(|_| query::invites(view, &call.app, &conversation, unix_ms())).transpose()
    };
    let stored = call.read(shard, read).await?.ok_or(ErrorCode::NotAMember)?;
    let grants = call.read(shard, |view| query::member_grants(view, &call.app, &conversation)).await?;
    let joined = grants.into_iter().filter_map(|(user, grants)| {
        let grant = grants.came_by?;
        let end = grant.invite?;
        let invite = stored.iter().find(|(hash, _)| hash.ends_with(&end)).map(|(hash, _)| invite_id(hash));
        Some(InvitedMember { user, by: call.services().texts.shown_id(&call.app, grant.by), invite })
    });
    let joined: Vec<InvitedMember> = joined.collect();
    call.count_rows(stored.len() + joined.len());
    let invites = stored.into_iter().map(|(hash, invite)| GroupInvite {
        invite: invite_id(&hash),
        by: call.services().texts.shown_id(&call.app, invite.by),
        expires_ms: invite.expires_ms,
        uses: invite.uses,
    });
    Ok(web::Json(GroupInvites { invites: invites.collect(), joined }))
}

/// Revokes an invite. Those who have joined by it stay. The result is a `duplicate` if there is no such invite.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("invite" = String, Path)), responses((status = 200, description = "The invite lets nobody in", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}/invites/{invite}")]
pub(super) async fn revoke_invite(
    call: ApiCall,
    at: web::Path<(GroupId, String)>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, invite) = at.into_inner();
    let unknown = || ApiProblem::new(ErrorCode::InvalidField, "invite: expected an id from the list of invites");
    let code = invite_hash(&invite).ok_or_else(unknown)?;
    run_as_app(&call, group, ConversationAction::RevokeInvite { code }).await
}
