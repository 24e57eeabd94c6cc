//! Broadcasts: one message of the app itself to many users.

use actix_web::{get, post, web};
use chat::broadcast::{BroadcastCounts, BroadcastState, message_id};
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use chat::metadata::Metadata;
use chat::state::query;
use chat::state::record::Broadcast;
use chat::wire::Body;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use uuid::Uuid;

use super::call::ApiCall;
use super::input::{JsonBody, Parameters};
use super::messages::{check_metadata, tidied};
use super::problem::{ApiProblem, Refusals};
use crate::backends::broadcasts::{BroadcastFilter, BroadcastMessage};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewBroadcast {
    /// The same request again sends nothing, however much later it comes. The same id with another body or filter is
    /// the error `id_conflict`.
    id: Uuid,
    #[schema(example = json!({"kind": "text", "text": "We have moved"}))]
    body: Body,
    /// Without a filter, all active users get the message.
    filter: Option<BroadcastFilter>,
    /// The highest number of messages in a second, by default 2,000. A busy cluster sends fewer.
    #[schema(minimum = 1, maximum = 10000)]
    per_second: Option<u32>,
    /// The app's own data. Edits keep it.
    metadata: Option<Metadata>,
}

/// A broadcast and its progress.
#[derive(Serialize, ToSchema)]
pub(crate) struct BroadcastProgress {
    id: Uuid,
    /// `running`, `stopping`, `stopped` or `finished`.
    #[schema(value_type = String)]
    state: BroadcastState,
    /// The id of its messages, in events and history.
    client_msg_id: Uuid,
    started_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    ended_ms: Option<u64>,
    /// The number of the app's users at the start.
    accounts: u64,
    /// Accounts that were looked at, whether or not they fit the filter.
    checked: u64,
    /// Users who have the message.
    sent: u64,
    /// Users for whom the service rejected the message.
    refused: u64,
    /// The request changed nothing, because it was made before.
    #[serde(skip_serializing_if = "Option::is_none")]
    duplicate: Option<bool>,
}

impl BroadcastProgress {
    fn new(id: Uuid, broadcast: &Broadcast, duplicate: bool) -> Self {
        let Broadcast { state, started_ms, ended_ms, accounts, counts, .. } = *broadcast;
        let BroadcastCounts { checked, sent, refused } = counts;
        let client_msg_id = message_id(id).0;
        let duplicate = duplicate.then_some(true);
        Self { id, state, client_msg_id, started_ms, ended_ms, accounts, checked, sent, refused, duplicate }
    }
}

async fn progress(call: &ApiCall, id: Uuid, duplicate: bool) -> Result<web::Json<BroadcastProgress>, ApiProblem> {
    let broadcast = call.services().broadcasts.get(&call.app, id).await?;
    let broadcast = broadcast.ok_or_else(|| problem(ErrorCode::NoSuchResource))?;
    Ok(web::Json(BroadcastProgress::new(id, &broadcast, duplicate)))
}

fn problem(code: ErrorCode) -> ApiProblem {
    let message = match code {
        ErrorCode::NoSuchResource => "no such broadcast".to_owned(),
        ErrorCode::IdConflict => "this id was used with another body or filter".to_owned(),
        ErrorCode::NotAMember => "filter: no such group".to_owned(),
        ErrorCode::LimitReached => format!(
            "an app may run {} broadcasts at once and start {} in a day, each of {} bytes at most",
            limits::BROADCASTS_OPEN,
            limits::BROADCASTS_PER_DAY,
            limits::LATER_BYTES
        ),
        _ => return code.into(),
    };
    ApiProblem::new(code, message)
}

/// Starts to send a message of the app itself to all users, or to those who fit a filter. It answers at once.
#[utoipa::path(tag = "broadcasts", request_body = NewBroadcast, responses((status = 200, description = "The broadcast is stored", body = BroadcastProgress), Refusals), security(("api_key" = ["broadcasts:write"])))]
#[post("/broadcasts")]
pub(super) async fn start_broadcast(
    call: ApiCall,
    new: JsonBody<NewBroadcast>,
) -> Result<web::Json<BroadcastProgress>, ApiProblem> {
    let NewBroadcast { id, body, filter, per_second, metadata } = new.into_inner();
    check_metadata(metadata.as_ref())?;
    let body = tidied(body)?;
    let per_second = per_second.unwrap_or(limits::BROADCAST_PER_S);
    if !(1..=limits::BROADCAST_PER_S_MAX).contains(&per_second) {
        let message = format!("per_second: from 1 to {}", limits::BROADCAST_PER_S_MAX);
        return Err(ApiProblem::new(ErrorCode::InvalidField, message));
    }
    let filter = filter.unwrap_or_default();
    let to = serde_json::to_string(&filter).expect("plain fields serialize");
    call.write_audit_record("api.broadcast.start", &format!("broadcast={id} filter={to}")).await?;
    let started = call.services().broadcasts.start(
        &call.app,
        call.key.clone(),
        id,
        BroadcastMessage::new(body, metadata, filter),
        per_second,
    );
    let duplicate = Box::pin(started).await.map_err(problem)?;
    progress(&call, id, duplicate).await
}

/// Shows how far a broadcast has come.
#[utoipa::path(tag = "broadcasts", params(("broadcast" = Uuid, Path)), responses((status = 200, description = "The broadcast", body = BroadcastProgress), Refusals), security(("api_key" = ["broadcasts:write"])))]
#[get("/broadcasts/{broadcast}")]
pub(super) async fn get_broadcast(
    call: ApiCall,
    broadcast: web::Path<Uuid>,
) -> Result<web::Json<BroadcastProgress>, ApiProblem> {
    progress(&call, broadcast.into_inner(), false).await
}

/// Stops a broadcast for good. Messages that were sent stay. The numbers are final once the state is `stopped`.
#[utoipa::path(tag = "broadcasts", params(("broadcast" = Uuid, Path)), responses((status = 200, description = "The broadcast", body = BroadcastProgress), Refusals), security(("api_key" = ["broadcasts:write"])))]
#[post("/broadcasts/{broadcast}/stop")]
pub(super) async fn stop_broadcast(
    call: ApiCall,
    broadcast: web::Path<Uuid>,
) -> Result<web::Json<BroadcastProgress>, ApiProblem> {
    let id = broadcast.into_inner();
    call.write_audit_record("api.broadcast.stop", &format!("broadcast={id}")).await?;
    let duplicate = call.services().broadcasts.stop(&call.app, id).await.map_err(problem)?;
    progress(&call, id, duplicate).await
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct BroadcastWindow {
    /// Broadcasts after the one with this id.
    after: Option<Uuid>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct BroadcastPage {
    broadcasts: Vec<BroadcastProgress>,
    /// There are more broadcasts after the last one.
    more: bool,
}

/// Lists the app's broadcasts in the order of their ids.
#[utoipa::path(tag = "broadcasts", params(BroadcastWindow), responses((status = 200, description = "A page of broadcasts", body = BroadcastPage), Refusals), security(("api_key" = ["broadcasts:write"])))]
#[get("/broadcasts")]
pub(super) async fn list_broadcasts(
    call: ApiCall,
    window: Parameters<BroadcastWindow>,
) -> Result<web::Json<BroadcastPage>, ApiProblem> {
    let limit = super::page_limit(window.limit, limits::BROADCASTS_PAGE)?;
    let page = call.read(ShardId::META, |meta| query::broadcasts(meta, &call.app, window.after, limit)).await?;
    let broadcasts = page.items.iter().map(|(id, broadcast)| BroadcastProgress::new(*id, broadcast, false)).collect();
    Ok(web::Json(BroadcastPage { broadcasts, more: page.more }))
}
