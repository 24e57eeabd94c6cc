//! Reopens an archived group.

use actix_web::{post, web};
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId};
use chat::state::query;

use crate::clients::server_api::Done;
use crate::clients::server_api::call::ApiCall;
use crate::clients::server_api::groups::run_as_app;
use crate::clients::server_api::problem::ApiProblem;

/// The retention by which staff delete all messages of a group.
const DELETING_AGE_MS: u64 = 1_000;

#[post("/groups/{group}/restore")]
pub(super) async fn restore_group(call: ApiCall, group: web::Path<GroupId>) -> Result<web::Json<Done>, ApiProblem> {
    let conversation = ConversationId::from(*group);
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    let retention = call.read(shard, |view| query::conversation_retention(view, &call.app, &conversation)).await?;
    if retention.and_then(|own| own.max_age_ms).is_some_and(|ms| ms <= DELETING_AGE_MS) {
        let message = format!(
            "the group's retention would delete each new message: first run campanile retention set --app {} --conversation {conversation} --inherit",
            *call.app
        );
        return Err(ApiProblem::new(ErrorCode::OutOfOrder, message));
    }
    run_as_app(&call, group.into_inner(), ConversationAction::Restore).await
}
