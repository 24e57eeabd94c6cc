//! `/my-data`: the page where users manage their account and their data. An app may show it in a frame. `?from=` names
//! the origin of the app's page, which must be registered.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::ids::{AppId, ShardId};
use chat::state::query;
use cluster::ShardView;
use serde::{Deserialize, Serialize};
use storage::StorageError;

use super::cors::Origins;
use crate::net::http::get_or_head;

#[derive(Deserialize)]
struct Framed {
    from: Option<String>,
}

#[derive(Deserialize)]
struct Asked {
    app: AppId,
}

/// What the pages show about an app before anybody has logged in.
#[derive(Serialize)]
struct AppNotice {
    /// The address of the newest privacy policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    policy: Option<String>,
    /// How long users can take back the deletion of their account. 0: it is final.
    cooling_off_ms: u64,
}

pub(super) fn routes(config: &mut web::ServiceConfig) {
    config.route("/my-data", get_or_head().to(page)).route("/my-data/app", get_or_head().to(app_notice));
}

async fn page(origins: web::Data<Origins>, request: HttpRequest, framed: web::Query<Framed>) -> HttpResponse {
    let from = framed.into_inner().from.filter(|from| origins.services.has_origin(from));
    origins.page.my_data(&request, from.as_deref())
}

/// An app that does not exist looks like one without a policy, so that callers cannot learn the names of apps.
async fn app_notice(origins: web::Data<Origins>, asked: web::Query<Asked>) -> HttpResponse {
    let read = |meta: &ShardView| read_notice(meta, &asked.app);
    match origins.services.cluster.reading(ShardId::META, read).await {
        Some(Ok(notice)) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(notice),
        _ => HttpResponse::ServiceUnavailable().finish(),
    }
}

fn read_notice(meta: &ShardView, app: &AppId) -> Result<AppNotice, StorageError> {
    let settings = query::app(meta, app)?.map(|app| app.settings).unwrap_or_default();
    let policy = query::policies(meta, app)?.newest().map(|policy| policy.url.clone());
    Ok(AppNotice { policy, cooling_off_ms: settings.cooling_off_ms })
}
