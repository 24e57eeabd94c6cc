//! Ends calls between users. A backend reads a call like any message, and never takes part in one.

use actix_web::{post, web};
use chat::app::system_user;
use chat::call::CallCommand;
use chat::command::ConversationAction;
use chat::ids::ConversationId;

use super::Done;
use super::call::ApiCall;
use super::input::ConversationParameter;
use super::problem::{ApiProblem, Refusals};

/// Ends a call that rings or runs. The event `call.ended` has its length.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), responses((status = 200, description = "The call has ended", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/call/end")]
pub(super) async fn end_call(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let action = ConversationAction::Call { command: CallCommand::End { seq, lost: false } };
    Ok(web::Json(call.run_action(conversation, system_user(), action).await?.into()))
}
