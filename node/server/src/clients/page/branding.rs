//! What an app has chosen to show before the login: its title, logo and layout, and whether people can sign up. An app
//! that has chosen nothing looks like one that does not exist.

use actix_web::http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL};
use actix_web::{HttpResponse, web};
use chat::ids::{AppId, ShardId};
use chat::state::record::AppTeam;
use chat::state::team;
use node_base::picture;
use serde::{Deserialize, Serialize};

use super::ChatPage;
use crate::assets::secure_response;

const POLICY: &str = "default-src 'none'";

#[derive(Deserialize)]
pub(super) struct AppQuery {
    app: AppId,
}

/// The app that the page's login form begins with.
pub(super) const USUAL_APP: &str = "main";

pub(super) fn named_app(query: Option<web::Query<AppQuery>>) -> AppId {
    query.map_or_else(|| AppId::new(USUAL_APP).expect("it is a valid id"), |query| query.into_inner().app)
}

#[derive(Serialize)]
struct AppBranding {
    #[serde(skip_serializing_if = "String::is_empty")]
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    logo: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    sign_up: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    layout: Option<&'static str>,
}

impl ChatPage {
    pub(super) fn team(&self, app: &AppId) -> AppTeam {
        let meta = self.cluster.as_ref().and_then(|cluster| cluster.view(ShardId::META));
        meta.and_then(|meta| team::settings(&meta, app).ok()).unwrap_or_default()
    }

    /// The media type and the bytes.
    pub(super) fn logo(&self, app: &AppId) -> Option<(&'static str, Vec<u8>)> {
        picture::read(&team::logo(&self.cluster.as_ref()?.view(ShardId::META)?, app).ok()?).ok()
    }
}

/// Relative to the page. It changes with the logo, so that caches keep no old one.
pub(super) fn logo_url(app: &AppId, team: &AppTeam) -> Option<String> {
    (!team.logo_version.is_empty()).then(|| format!("logo?app={app}&v={}", team.logo_version))
}

pub(super) async fn describe(page: web::Data<ChatPage>, query: Option<web::Query<AppQuery>>) -> HttpResponse {
    let app = named_app(query);
    let team = page.team(&app);
    let sign_up = !team.sign_up_domains.is_empty() && page.config.notify.mail.is_some();
    let rules = page.cluster.as_ref().and_then(|cluster| node_base::apps::rules(cluster, &app).ok());
    let layout = rules.is_some_and(|rules| rules.team_layout).then_some("team");
    let branding = AppBranding { logo: logo_url(&app, &team), name: team.title, sign_up, layout };
    let body = serde_json::to_string(&branding).expect("texts serialize");
    secure_response(POLICY, "application/json").insert_header((ACCESS_CONTROL_ALLOW_ORIGIN, "*")).body(body)
}

pub(super) async fn logo(page: web::Data<ChatPage>, query: Option<web::Query<AppQuery>>) -> HttpResponse {
    let Some((media_type, bytes)) = page.logo(&named_app(query)) else { return HttpResponse::NotFound().finish() };
    secure_response(POLICY, media_type).insert_header((CACHE_CONTROL, "public, max-age=604800")).body(bytes)
}
