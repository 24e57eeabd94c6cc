//! Makes groups live rooms, and ends that.

use actix_web::{delete, put, web};
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::GroupId;
use chat::limits;
use serde::Deserialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::groups::run_as_app;
use super::input::JsonBody;
use super::problem::{ApiProblem, Refusals};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LiveSettings {
    /// Messages a second of all users together. The default is 20.
    #[schema(minimum = 1, maximum = 200)]
    rate: Option<u32>,
}

/// Makes an open group a live room, or changes its rate. The group's attribute `@live` shows the rate.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), request_body = LiveSettings, responses((status = 200, description = "The group is live", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[put("/groups/{group}/live")]
pub(super) async fn set_live(
    call: ApiCall,
    group: web::Path<GroupId>,
    body: JsonBody<LiveSettings>,
) -> Result<web::Json<Done>, ApiProblem> {
    let rate = body.into_inner().rate.unwrap_or(limits::LIVE_RATE);
    if !(1..=limits::LIVE_RATE_MAX).contains(&rate) {
        let message = format!("rate: 1 to {} messages a second", limits::LIVE_RATE_MAX);
        return Err(ApiProblem::new(ErrorCode::InvalidField, message));
    }
    run_as_app(&call, group.into_inner(), ConversationAction::SetLive { rate: Some(rate) }).await
}

/// Makes a live room an ordinary group again. Its viewers get no more messages.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), responses((status = 200, description = "The group is not live", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}/live")]
pub(super) async fn end_live(call: ApiCall, group: web::Path<GroupId>) -> Result<web::Json<Done>, ApiProblem> {
    run_as_app(&call, group.into_inner(), ConversationAction::SetLive { rate: None }).await
}
