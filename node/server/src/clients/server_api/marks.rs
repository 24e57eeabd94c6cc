//! Reacts to messages, pins them and marks them as read, for an app's backend.

use actix_web::{post, web};
use chat::app::system_user;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::text;
use serde::Deserialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::{ConversationParameter, JsonBody};
use super::problem::{ApiProblem, Refusals};

async fn run(
    call: &ApiCall,
    conversation: ConversationId,
    by: UserId,
    action: ConversationAction,
) -> Result<web::Json<Done>, ApiProblem> {
    call.check_actor(&by).await?;
    Ok(web::Json(call.run_action(conversation, by, action).await?.into()))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewReaction {
    /// A member of the conversation.
    by: UserId,
    #[schema(example = "👍")]
    reaction: String,
    /// `false` removes the reaction.
    on: Option<bool>,
}

/// Sets or removes a member's reaction to a message.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = NewReaction, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/react")]
pub(super) async fn react_to_message(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<NewReaction>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let NewReaction { by, mut reaction, on } = body.into_inner();
    text::tidy_reaction(&mut reaction);
    let invalid = |error| ApiProblem::new(ErrorCode::InvalidField, format!("reaction: {error}"));
    text::check_reaction(&reaction).map_err(invalid)?;
    run(&call, conversation, by, ConversationAction::React { seq, reaction, on: on.unwrap_or(true) }).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPin {
    /// A member who is allowed to pin. Missing for the app itself.
    by: Option<UserId>,
    /// `false` unpins the message.
    on: Option<bool>,
}

/// Pins a message in its conversation, or unpins it.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = NewPin, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/pin")]
pub(super) async fn pin_message(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<NewPin>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let NewPin { by, on } = body.into_inner();
    run(&call, conversation, by.unwrap_or_else(system_user), ConversationAction::Pin { seq, on: on.unwrap_or(true) })
        .await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadBy {
    /// A member of the conversation.
    by: UserId,
}

/// Marks everything up to this message as read by a member.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = ReadBy, responses((status = 200, description = "Done. `seq` is the member's position", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/read")]
pub(super) async fn mark_read(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<ReadBy>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    run(&call, conversation, body.into_inner().by, ConversationAction::MarkRead { seq }).await
}
