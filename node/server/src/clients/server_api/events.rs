//! Events of an app's conversations and accounts, for a backend that polls. It needs no public address.

use std::time::Duration;

use actix_web::{HttpRequest, get, web};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::limits;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};
use utoipa::{IntoParams, ToSchema};

use super::call::ApiCall;
use super::input::Parameters;
use super::messages::history_problem;
use super::problem::{ApiProblem, Refusals};
use crate::backends::app_events::kind::KindFilter;
use crate::backends::app_events::{AppEvent, AppEvents, EventCursor, page_limit};
use crate::clients::services::Services;

pub(super) const PATH: &str = "/events";

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct EventsQuery {
    /// The `cursor` of the last response. Without it, events from now on.
    after: Option<String>,
    /// Seconds to wait for an event, at most 60.
    wait: Option<u64>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
    /// Only these types, separated by commas, such as `message.*,device.*`. Without it, all events of conversations. Events
    /// of accounts (`device.*`, `user.*`) must be named.
    types: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Events {
    /// The events of each conversation are in order. Messages have their current content.
    events: Vec<AppEvent>,
    /// The position after these events. The same cursor returns the same events again.
    cursor: String,
    /// Events after the cursor are deleted, because it is older than four days or from before a restore.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    missed: bool,
}

/// Returns the next events of the app, and waits for them.
#[utoipa::path(tag = "events", params(EventsQuery), responses((status = 200, description = "The events. There may be none", body = Events), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/events")]
pub(super) async fn events(
    call: ApiCall,
    request: HttpRequest,
    query: Parameters<EventsQuery>,
) -> Result<web::Json<Events>, ApiProblem> {
    let EventsQuery { after, wait, limit, types } = query.into_inner();
    let types: Vec<String> = types.iter().flat_map(|types| types.split(',')).map(str::to_owned).collect();
    let kinds = KindFilter::parse(&types).map_err(|why| ApiProblem::new(ErrorCode::InvalidField, why))?;
    let kinds = KindFilter::from_stored(kinds);
    let deadline =
        Instant::now() + Duration::from_secs(wait.unwrap_or(0)).min(Duration::from_millis(limits::EVENTS_WAIT_MS));
    let limit = page_limit(limit);
    let Services { cluster, event_notifier, polling_backends, history, .. } = call.services();
    let app: &AppId = &call.app;
    let reader = AppEvents::new(history.clone());
    let mut feed = event_notifier.watch(cluster, app);
    polling_backends.follow(cluster, app).await?;
    let mut cursor = match after {
        Some(after) => EventCursor::decode(&after, usize::from(cluster.shards())).map_err(|_| {
            ApiProblem::new(ErrorCode::InvalidField, "after: not a cursor of this cluster; omit it to start from now")
        })?,
        None => reader.latest_cursor(app).await.map_err(history_problem)?,
    };
    let mut shards = feed.first_shards(&cursor).await;
    let mut has_waited = false;
    loop {
        feed.catch_up(&shards).await;
        let from = cursor.clone();
        let page = reader.read_after(app, cursor, shards.clone(), limit, &kinds).await.map_err(history_problem)?;
        let next = match page.events.is_empty() && !page.has_gap {
            // There may be more behind events that are not wanted, or are deleted.
            true if page.cursor != from && Instant::now() < deadline => Some(shards),
            true => {
                if !has_waited && Instant::now() < deadline {
                    call.start_waiting()?;
                    has_waited = true;
                }
                timeout_at(deadline, feed.next_shards(&page.cursor)).await.ok()
            }
            false => None,
        };
        cursor = page.cursor;
        let Some(next) = next else {
            if has_waited && !page.events.is_empty() {
                call.check_key_again(&request).await?;
            }
            match polling_backends.has_read_before(app, &call.key, &from, &cursor) {
                true => call.count_rows(page.events.len()),
                false => call.record_rows(page.events.len()),
            }
            polling_backends.save_progress(cluster, app, &cursor);
            return Ok(web::Json(Events { events: page.events, cursor: cursor.encode(), missed: page.has_gap }));
        };
        shards = next;
    }
}
