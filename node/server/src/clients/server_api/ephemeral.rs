//! Typing, signals and streamed text of a backend. They reach the members who are online, and no log stores them.

use actix_web::{post, web};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::wire::SignalBody;
use chat::{limits, text};
use serde::Deserialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::{ConversationParameter, JsonBody};
use super::problem::{ApiProblem, Refusals};
use crate::clients::session::for_backend::RepresentedUser;

async fn send_as(
    call: &ApiCall,
    from: UserId,
    send: impl AsyncFnOnce(RepresentedUser) -> Result<(), ErrorCode>,
) -> Result<web::Json<Done>, ApiProblem> {
    call.check_actor(&from).await?;
    Box::pin(send(call.representing(from.clone()))).await?;
    call.count_acting_as(&from);
    Ok(web::Json(Done { seq: None, duplicate: false }))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewTyping {
    /// A member, or `system` for the app itself.
    from: UserId,
}

/// Shows a member as typing for some seconds. Repeat it every three seconds.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path)), request_body = NewTyping, responses((status = 200, description = "Sent to the members who are online", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/typing")]
pub(super) async fn send_typing(
    call: ApiCall,
    conversation: web::Path<ConversationParameter>,
    body: JsonBody<NewTyping>,
) -> Result<web::Json<Done>, ApiProblem> {
    let ConversationParameter(conversation) = conversation.into_inner();
    send_as(&call, body.into_inner().from, async |user| user.typing(conversation).await).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewSignal {
    /// A member, or `system` for the app itself.
    from: UserId,
    /// A text or an object, of at most 4,096 bytes as JSON.
    #[schema(value_type = Value)]
    body: SignalBody,
}

/// Sends the app's own data to the members who are online.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path)), request_body = NewSignal, responses((status = 200, description = "Sent to the members who are online", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/signal")]
pub(super) async fn send_signal(
    call: ApiCall,
    conversation: web::Path<ConversationParameter>,
    body: JsonBody<NewSignal>,
) -> Result<web::Json<Done>, ApiProblem> {
    let ConversationParameter(conversation) = conversation.into_inner();
    let NewSignal { from, body } = body.into_inner();
    let is_too_deep = chat::metadata::depth(&serde_json::json!(body)) >= limits::FRAME_DEPTH;
    if body.bytes() > limits::SIGNAL_BYTES || is_too_deep {
        let message =
            format!("body: at most {} bytes as JSON, and {} levels", limits::SIGNAL_BYTES, limits::FRAME_DEPTH - 1);
        return Err(ApiProblem::new(ErrorCode::InvalidField, message));
    }
    send_as(&call, from, async |user| user.signal(conversation, body).await).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StreamedText {
    /// A member, or `system` for the app itself.
    from: UserId,
    /// The id with which the complete message will be sent.
    #[schema(value_type = uuid::Uuid)]
    client_msg_id: ClientMsgId,
    /// The whole text so far.
    #[schema(min_length = 1, max_length = 16384)]
    text: String,
}

/// Shows a message while it is being written. Send the complete message with the same id afterwards.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path)), request_body = StreamedText, responses((status = 200, description = "Sent to the members who are online", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/stream")]
pub(super) async fn stream_text(
    call: ApiCall,
    conversation: web::Path<ConversationParameter>,
    body: JsonBody<StreamedText>,
) -> Result<web::Json<Done>, ApiProblem> {
    let ConversationParameter(conversation) = conversation.into_inner();
    let StreamedText { from, client_msg_id, mut text } = body.into_inner();
    text::tidy(&mut text);
    // A model's first tokens may be blank.
    if !text.trim().is_empty() || text.len() > limits::TEXT_BYTES {
        text::check_message(&text)
            .map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("text: {error}")))?;
    } else {
        text.clear();
    }
    send_as(&call, from, async |user| user.stream(conversation, client_msg_id, text).await).await
}
