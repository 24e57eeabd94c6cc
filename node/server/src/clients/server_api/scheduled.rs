//! Messages that a backend schedules, for a user or for the app itself. It never sees those that users have scheduled.

use actix_web::{delete, get, put, web};
use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::event::Mentions;
use chat::ids::{ClientMsgId, UserId};
use chat::limits;
use chat::metadata::Metadata;
use chat::wire::{Body, DueTime, LaterItem, ScheduledMessage, Target};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use uuid::Uuid;

use super::Done;
use super::call::ApiCall;
use super::input::{JsonBody, Parameters, null_as_default};
use super::messages::{check_metadata, tidied};
use super::problem::{ApiProblem, Refusals};
use crate::people::deferred::WorkCredential;
use crate::people::later::{self, LaterDraft, LaterTask};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewScheduled {
    when: DueTime,
    #[schema(example = json!({"user": "bob"}))]
    to: Target,
    #[schema(example = json!({"kind": "text", "text": "Happy birthday!"}))]
    body: Body,
    /// The number of the event that the message replies to.
    reply_to: Option<u64>,
    /// Makes the message an answer in the thread of the message with this number.
    thread: Option<u64>,
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(required = false)]
    mentions: Mentions,
    /// Changes the message with this id, if it still waits. Otherwise a known id with another message or time is an `id_conflict`.
    replace: Option<bool>,
    /// The app's own data. Edits keep it.
    metadata: Option<Metadata>,
}

fn problem(code: ErrorCode) -> ApiProblem {
    later::explain(code).map_or_else(|| code.into(), |message| ApiProblem::new(code, message))
}

/// Sends a message at a later time, as a user or as the app itself (`system`). `later_id` becomes its `client_msg_id`.
#[utoipa::path(tag = "messages", params(("user" = UserId, Path), ("later_id" = Uuid, Path)), request_body = NewScheduled, responses((status = 200, description = "The message is scheduled", body = LaterItem), Refusals), security(("api_key" = ["messages:send"])))]
#[put("/users/{user}/scheduled/{later_id}")]
pub(super) async fn schedule_message(
    call: ApiCall,
    at: web::Path<(UserId, Uuid)>,
    new: JsonBody<NewScheduled>,
) -> Result<web::Json<LaterItem>, ApiProblem> {
    let (user, id) = at.into_inner();
    let NewScheduled { when, to, body, reply_to, thread, mentions, replace, metadata } = new.into_inner();
    check_metadata(metadata.as_ref())?;
    let invalid = |message: &str| ApiProblem::new(ErrorCode::InvalidField, message);
    let when = later::resolve_time(when).map_err(invalid)?;
    if is_system(&user) && matches!(&to, Target::User(peer) if is_system(peer)) {
        return Err(invalid("to: `system` is the app itself, which cannot write to itself: name a user or a group"));
    }
    if mentions.users.len() > limits::MENTION_USERS || mentions.roles.len() > limits::MENTION_ROLES {
        let message = format!("mentions: at most {} users and {} roles", limits::MENTION_USERS, limits::MENTION_ROLES);
        return Err(invalid(&message));
    }
    let message = ScheduledMessage { reply_to, thread, mentions, metadata, ..ScheduledMessage::new(to, tidied(body)?) };
    call.check_actor(&user).await?;
    let task = LaterTask::Message(Box::new(message));
    let draft = LaterDraft { id: ClientMsgId(id), when, task, replace: replace.unwrap_or(false) };
    let by = WorkCredential::ApiKey(call.key.clone());
    let scheduled =
        Box::pin(call.services().later.set(&call.app.user(user.clone()), by, draft)).await.map_err(problem)?;
    call.count_acting_as(&user);
    Ok(web::Json(scheduled))
}

/// Removes a message that a backend has scheduled. The error is `too_late` if it is being sent or is not there.
#[utoipa::path(tag = "messages", params(("user" = UserId, Path), ("later_id" = Uuid, Path)), responses((status = 200, description = "The message will not be sent", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[delete("/users/{user}/scheduled/{later_id}")]
pub(super) async fn withdraw_scheduled(
    call: ApiCall,
    at: web::Path<(UserId, Uuid)>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (user, id) = at.into_inner();
    call.services().later.withdraw(&call.app.user(user), ClientMsgId(id), true).await.map_err(problem)?;
    Ok(web::Json(Done { seq: None, duplicate: false }))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ScheduledWindow {
    /// Messages after the one with this `later_id`.
    after: Option<Uuid>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct ScheduledPage {
    items: Vec<LaterItem>,
    /// There are more messages after the last one.
    more: bool,
}

/// Lists the messages that backends have scheduled for a user and that are not sent, in the order of their ids.
#[utoipa::path(tag = "messages", params(("user" = UserId, Path), ScheduledWindow), responses((status = 200, description = "A page of messages", body = ScheduledPage), Refusals), security(("api_key" = ["messages:send"])))]
#[get("/users/{user}/scheduled")]
pub(super) async fn list_scheduled(
    call: ApiCall,
    user: web::Path<UserId>,
    window: Parameters<ScheduledWindow>,
) -> Result<web::Json<ScheduledPage>, ApiProblem> {
    let limit = super::page_limit(window.limit, limits::LATER_PAGE)?;
    let owner = call.app.user(user.into_inner());
    let page = call.services().later.list(&owner, window.after.map(ClientMsgId), limit, true).await.map_err(problem)?;
    call.record_rows(page.items.len());
    Ok(web::Json(ScheduledPage { items: page.items, more: page.more }))
}
