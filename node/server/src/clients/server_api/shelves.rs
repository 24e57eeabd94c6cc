//! Archives or hides a conversation for a user. Folders are only for the user.

use actix_web::{put, web};
use chat::arrangement::{ArrangeCommand, ArrangementChange, Shelf, is_valid_move};
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::state::query;
use serde::Deserialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::{ConversationParameter, JsonBody};
use super::problem::{ApiProblem, Refusals};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetShelf {
    shelf: Shelf,
    /// The conversation returns to the main list with the first message after this seq. Without it, it stays.
    returns_after: Option<u64>,
}

/// Archives or hides a conversation on all devices of a user, or brings it back.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), ("conversation" = ConversationId, Path)), request_body = SetShelf, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/conversations/{conversation}/shelf")]
pub(super) async fn set_shelf(
    call: ApiCall,
    at: web::Path<(UserId, ConversationParameter)>,
    body: JsonBody<SetShelf>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (user, ConversationParameter(conversation)) = at.into_inner();
    let SetShelf { shelf, returns_after } = body.into_inner();
    if !is_valid_move(Some(shelf), returns_after) {
        return Err(ApiProblem::new(
            ErrorCode::InvalidField,
            "returns_after: it needs the shelf `archive` or `hidden`",
        ));
    }
    call.account(&user).await?;
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    call.read(shard, |view| query::member(view, &call.app, &conversation, &user))
        .await?
        .ok_or(ErrorCode::NotAMember)?;
    let change = ArrangementChange { shelf: Some(shelf), returns_after, folders: None };
    let command = UserCommand::Arrange { command: ArrangeCommand::Conversation { conversation, change } };
    match call.change_user(user, command).await {
        Ok(duplicate) => Ok(web::Json(Done { seq: None, duplicate })),
        Err(problem) if problem.is(ErrorCode::NotAMember) => {
            Err(ApiProblem::new(ErrorCode::Unavailable, "the conversation is not in the user's list yet: try again"))
        }
        Err(problem) => Err(problem),
    }
}
