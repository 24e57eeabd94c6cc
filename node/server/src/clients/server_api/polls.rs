//! Reads and closes polls. A backend sends a poll like any message, and never votes.

use actix_web::{get, post, web};
use chat::app::system_user;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::poll::PollCommand;
use chat::state::query;
use chat::wire::{PollVote, ShownPoll};
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Done;
use super::call::{ApiCall, blocking, storage_problem};
use super::input::{ConversationParameter, JsonBody, Parameters};
use super::messages::history_problem;
use super::problem::{ApiProblem, Refusals};
use crate::messaging::history::{PollPage, PollQuery, Viewer};

#[derive(Serialize, ToSchema)]
pub(crate) struct PollResult {
    poll: ShownPoll,
    /// In byte order of the users' ids. Empty if the poll is secret.
    votes: Vec<PollVote>,
    /// There are more votes after the last one.
    more: bool,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct VoteWindow {
    /// Votes after that of this user.
    after: Option<UserId>,
    /// At most 500.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

/// Returns a poll with its counts, and its votes unless it is secret.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path), VoteWindow), responses((status = 200, description = "The poll, and a page of its votes", body = PollResult), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/conversations/{conversation}/messages/{seq}/poll")]
pub(super) async fn get_poll(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    window: Parameters<VoteWindow>,
) -> Result<web::Json<PollResult>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let VoteWindow { after, limit } = window.into_inner();
    let wanted = PollQuery { conversation, seq, after, limit: super::page_limit(limit, limits::LIST_PAGE)? };
    let view = call.fresh_conversation_view(&wanted.conversation).await?;
    let _turn = call.services().pages.acquire(&call.app, call.services().cluster.is_pressed()).await?;
    blocking(move || {
        let record = query::conversation(&view, &call.app, &wanted.conversation).map_err(storage_problem)?;
        if seq > record.ok_or(ErrorCode::NotAMember)?.head {
            return Err(ErrorCode::EventNotFound.into());
        }
        let reader = system_user();
        let page = call.services().history.poll(&call.app, &wanted, &Viewer::backend(&reader, unix_ms()));
        let PollPage { poll, votes, more } = page.map_err(history_problem)??;
        call.count_rows(1 + votes.len());
        Ok(web::Json(PollResult { poll: *poll, votes, more }))
    })
    .await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClosePoll {
    /// The author of the poll, or a moderator of the group. Missing for the app itself, which can close any poll.
    by: Option<UserId>,
}

/// Ends a poll. The event `poll.closed` has its result.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = ClosePoll, responses((status = 200, description = "The poll is closed", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/poll/close")]
pub(super) async fn close_poll(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<ClosePoll>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let by = body.into_inner().by.unwrap_or_else(system_user);
    call.check_actor(&by).await?;
    let action = ConversationAction::Poll { command: PollCommand::Close { seq } };
    Ok(web::Json(call.run_action(conversation, by, action).await?.into()))
}
