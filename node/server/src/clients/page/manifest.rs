//! What browsers need to install the chat page: its Web Application Manifest and its icons.

use actix_web::http::header::{CACHE_CONTROL, X_CONTENT_TYPE_OPTIONS};
use actix_web::{HttpResponse, web};
use chat::ids::AppId;
use serde::Deserialize;
use serde_json::json;

use crate::assets::secure_response;

/// The app that the page's login form begins with.
const USUAL_APP: &str = "main";

#[derive(Deserialize)]
pub(super) struct ManifestQuery {
    app: AppId,
}

/// Each app is installed by itself: without an `id`, browsers tell them apart by `start_url`. All addresses are
/// relative, because a proxy may serve the node under a path. The answer does not reveal whether the app exists.
pub(super) async fn manifest(query: Option<web::Query<ManifestQuery>>) -> HttpResponse {
    let app = query.map_or_else(|| USUAL_APP.to_owned(), |query| query.app.to_string());
    let name = if app == USUAL_APP { "Campanile".to_owned() } else { format!("{app} · Campanile") };
    let manifest = json!({
        "name": name,
        "start_url": format!("./?app={app}"),
        "scope": "./",
        "display": "standalone",
        "background_color": "#f4f1ec",
        "theme_color": "#f4f1ec",
        "icons": [
            { "src": "icons/192.png", "sizes": "192x192", "type": "image/png" },
            { "src": "icons/512.png", "sizes": "512x512", "type": "image/png" },
            { "src": "icons/maskable.png", "sizes": "512x512", "type": "image/png", "purpose": "maskable" },
        ],
    });
    secure_response("default-src 'none'", "application/manifest+json").body(manifest.to_string())
}

/// `client/chat/scripts/icons.js` draws them.
pub(super) async fn icon(name: web::Path<String>) -> HttpResponse {
    let bytes: &'static [u8] = match name.as_str() {
        "192.png" => include_bytes!("icons/192.png"),
        "512.png" => include_bytes!("icons/512.png"),
        "maskable.png" => include_bytes!("icons/maskable.png"),
        "apple.png" => include_bytes!("icons/apple.png"),
        "badge.png" => include_bytes!("icons/badge.png"),
        _ => return HttpResponse::NotFound().finish(),
    };
    HttpResponse::Ok()
        .content_type("image/png")
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((CACHE_CONTROL, "public, max-age=604800"))
        .body(bytes)
}
