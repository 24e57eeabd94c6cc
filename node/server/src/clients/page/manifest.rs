//! What browsers need to install the chat page: its Web Application Manifest and its icons.

use actix_web::http::header::{CACHE_CONTROL, X_CONTENT_TYPE_OPTIONS};
use actix_web::{HttpResponse, web};
use node_base::picture::type_and_pixels;
use serde_json::json;

use super::ChatPage;
use super::branding::{AppQuery, USUAL_APP, logo_url, named_app};
use crate::assets::secure_response;

/// Browsers install no page whose icon is smaller.
const ICON_PIXELS_MIN: u64 = 144 * 144;

/// Each app is installed by itself: without an `id`, browsers tell them apart by `start_url`. All addresses are
/// relative, because a proxy may serve the node under a path. The answer does not reveal whether the app exists.
pub(super) async fn manifest(page: web::Data<ChatPage>, query: Option<web::Query<AppQuery>>) -> HttpResponse {
    let app = named_app(query);
    let team = page.team(&app);
    let name = match app.as_str() {
        _ if !team.title.is_empty() => team.title.clone(),
        USUAL_APP => "Campanile".to_owned(),
        _ => format!("{app} · Campanile"),
    };
    let logo = page.logo(&app).and_then(|(_, bytes)| type_and_pixels(&bytes));
    let icons = match logo.filter(|(_, pixels)| *pixels >= ICON_PIXELS_MIN) {
        Some((media_type, pixels)) => {
            json!([{ "src": logo_url(&app, &team), "sizes": format!("{0}x{0}", pixels.isqrt()), "type": media_type }])
        }
        None => json!([
            { "src": "icons/192.png", "sizes": "192x192", "type": "image/png" },
            { "src": "icons/512.png", "sizes": "512x512", "type": "image/png" },
            { "src": "icons/maskable.png", "sizes": "512x512", "type": "image/png", "purpose": "maskable" },
        ]),
    };
    let manifest = json!({
        "name": name,
        "start_url": format!("./?app={app}"),
        "scope": "./",
        "display": "standalone",
        "background_color": "#f4f1ec",
        "theme_color": "#f4f1ec",
        "icons": icons,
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
