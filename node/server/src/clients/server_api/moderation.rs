//! Bans and mutes in groups, by the app itself.

use actix_web::{delete, get, put, web};
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, UserId};
use chat::limits;
use chat::state::query;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::groups::{MemberWindow, run_as_app};
use super::input::{JsonBody, Parameters};
use super::problem::{ApiProblem, Refusals};

#[derive(Serialize, ToSchema)]
pub(crate) struct Bans {
    bans: Vec<BannedUser>,
    /// There are more entries after the last one.
    more: bool,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct BannedUser {
    user: UserId,
    /// The user who set the ban. `system` is the app itself.
    by: UserId,
    /// Missing if it has no end.
    #[serde(skip_serializing_if = "Option::is_none")]
    until_ms: Option<u64>,
}

/// Lists banned users in byte order of their ids.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), MemberWindow), responses((status = 200, description = "A page of bans", body = Bans), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/groups/{group}/bans")]
pub(super) async fn list_bans(
    call: ApiCall,
    group: web::Path<GroupId>,
    window: Parameters<MemberWindow>,
) -> Result<web::Json<Bans>, ApiProblem> {
    let MemberWindow { after, limit } = window.into_inner();
    let limit = super::page_limit(limit, limits::LIST_PAGE)?;
    let conversation = ConversationId::from(group.into_inner());
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    let read = |view: &_| {
        let record = query::conversation(view, &call.app, &conversation);
        // All that follow, because some may have ended.
        let bans = query::bans(view, &call.app, &conversation, after.as_ref(), limits::GROUP_BANS)?;
        Ok(record?.map(|_| bans.items))
    };
    let all = call.read(shard, read).await?.ok_or(ErrorCode::NotAMember)?;
    let now_ms = unix_ms();
    let holding = all.into_iter().filter(|(_, ban)| ban.until_ms > now_ms);
    let mut bans: Vec<BannedUser> = holding
        .map(|(user, ban)| BannedUser {
            user,
            by: call.services().texts.shown_id(&call.app, ban.by),
            until_ms: (ban.until_ms != u64::MAX).then_some(ban.until_ms),
        })
        .collect();
    let more = bans.len() > limit;
    bans.truncate(limit);
    call.count_rows(bans.len());
    Ok(web::Json(Bans { bans, more }))
}

/// The duration of a ban or mute.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sentence {
    /// Missing if it has no end.
    #[schema(minimum = 1)]
    duration_ms: Option<u64>,
}

impl Sentence {
    fn checked(self) -> Result<Option<u64>, ApiProblem> {
        match self.duration_ms {
            Some(ms) if !(1..=limits::SENTENCE_MS_MAX).contains(&ms) => {
                let message = format!("duration_ms: from 1 to {}", limits::SENTENCE_MS_MAX);
                Err(ApiProblem::new(ErrorCode::InvalidField, message))
            }
            duration_ms => Ok(duration_ms),
        }
    }
}

/// Bans a user. The user is removed from the group, and cannot join it during the ban.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), request_body = Sentence, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[put("/groups/{group}/bans/{user}")]
pub(super) async fn ban_user(
    call: ApiCall,
    at: web::Path<(GroupId, UserId)>,
    body: JsonBody<Sentence>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    let duration_ms = body.into_inner().checked()?;
    run_as_app(&call, group, ConversationAction::Ban { user, duration_ms }).await
}

/// Ends a ban.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}/bans/{user}")]
pub(super) async fn unban_user(call: ApiCall, at: web::Path<(GroupId, UserId)>) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    run_as_app(&call, group, ConversationAction::Unban { user }).await
}

/// Mutes a member, who can then only read.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), request_body = Sentence, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[put("/groups/{group}/mutes/{user}")]
pub(super) async fn mute_member(
    call: ApiCall,
    at: web::Path<(GroupId, UserId)>,
    body: JsonBody<Sentence>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    let duration_ms = body.into_inner().checked()?;
    let done = run_as_app(&call, group, ConversationAction::Mute { user: user.clone(), duration_ms }).await;
    done.map_err(|problem| problem.about_member(&user))
}

/// Ends the mute of a member.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}/mutes/{user}")]
pub(super) async fn unmute_member(
    call: ApiCall,
    at: web::Path<(GroupId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    let done = run_as_app(&call, group, ConversationAction::Unmute { user: user.clone() }).await;
    done.map_err(|problem| problem.about_member(&user))
}
