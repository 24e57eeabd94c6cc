//! The console: pages for staff on the admin listener of every node. They use the same API as the command line, with
//! the rights of the account that signed in. Plain modules without a build step. `app.js` is the first one.

pub(super) mod session;

use std::sync::LazyLock;

use actix_web::http::header::LINK;
use actix_web::{HttpRequest, HttpResponse, web};
use node_base::net::http::get_or_head;

use crate::assets::{Assets, COMMON, content_type, secure_response, texts, unless_cached, version};
pub(super) use session::{ConsoleSessions, replace_session_token, session_token};

const HTML: &str = include_str!("index.html");

/// Served under `/console/`.
const FILES: Assets = texts![
    "",
    "access.js",
    "api.js",
    "app.js",
    "apps.js",
    "apps/connections.js",
    "apps/settings.js",
    "apps/team.js",
    "apps/usage.js",
    "blocks.js",
    "charts.js",
    "chinese.js",
    "chinese/access.js",
    "chinese/evidence.js",
    "chinese/factor.js",
    "chinese/first-day.js",
    "chinese/identities.js",
    "chinese/incidents.js",
    "chinese/lists.js",
    "chinese/moderation.js",
    "chinese/notices.js",
    "chinese/officers.js",
    "chinese/pages.js",
    "chinese/requests.js",
    "chinese/results.js",
    "chinese/server.js",
    "chinese/settings.js",
    "chinese/staff.js",
    "chinese/team.js",
    "chinese/titles.js",
    "cluster.js",
    "cluster/steps.js",
    "dialog.js",
    "dom.js",
    "english.js",
    "factor.js",
    "factor/proof.js",
    "forms.js",
    "groups.js",
    "groups/archive.js",
    "groups/forms.js",
    "groups/incoming.js",
    "groups/invites.js",
    "history.js",
    "incident.js",
    "incident/actions.js",
    "incident/history.js",
    "incident/reports.js",
    "incidents.js",
    "ldap.js",
    "logs.js",
    "logs/gaps.js",
    "logs/sentences.js",
    "metrics.js",
    "overview.js",
    "paging.js",
    "people.js",
    "people/add.js",
    "people/addresses.js",
    "people/copies.js",
    "people/erasure.js",
    "people/find.js",
    "people/first-login.js",
    "people/identities.js",
    "people/invitations.js",
    "people/invite.js",
    "people/label.js",
    "people/lists.js",
    "people/person.js",
    "people/requests.js",
    "people/spreadsheet.js",
    "picker.js",
    "privacy.js",
    "promises.js",
    "providers.js",
    "reports.js",
    "reports/content.js",
    "reports/count.js",
    "retention.js",
    "said.js",
    "settings.js",
    "setup.js",
    "sidebar.js",
    "sign-in.js",
    "staff.js",
    "style.css",
    "vulnerability.js",
    "words.js",
];

/// Only this node provides scripts, styles and data, and no other site can embed the pages.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

static VERSION: LazyLock<String> = LazyLock::new(|| version((HTML, FILES, COMMON)));

/// All modules are loaded at once, so that a browser need not find them one after the other.
static PRELOAD: LazyLock<String> = LazyLock::new(|| {
    let modules = FILES.iter().filter(|(name, _)| name.ends_with(".js"));
    modules.map(|(name, _)| format!("</console/{name}>; rel=modulepreload")).collect::<Vec<_>>().join(", ")
});

pub(super) fn routes(config: &mut web::ServiceConfig) {
    config.route("/", get_or_head().to(html)).route("/console/{file:.+}", get_or_head().to(file));
}

async fn html(request: HttpRequest) -> HttpResponse {
    let mut response = secure_response(POLICY, "text/html; charset=utf-8");
    response.insert_header((LINK, PRELOAD.as_str()));
    unless_cached(response, &request, &VERSION, HTML)
}

async fn file(request: HttpRequest, name: web::Path<String>) -> HttpResponse {
    match FILES.iter().chain(COMMON).find(|(known, _)| *known == name.as_str()) {
        Some((name, body)) => unless_cached(secure_response(POLICY, content_type(name)), &request, &VERSION, body),
        None => HttpResponse::NotFound().finish(),
    }
}
