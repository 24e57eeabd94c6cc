//! `/v1/providers`: logins and logouts at OpenID Connect providers ([`crate::providers`]). Providers of the staff come
//! here too, for the command line and for logouts, because they may not reach the admin listener.

use actix_web::http::header::{CACHE_CONTROL, HOST};
use actix_web::{HttpRequest, HttpResponse, web};
use chat::app_client::AppClient;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::provider::ProviderOwner;
use chat::wire::WireError;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::providers::ProviderPage;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::cors::Origins;
use crate::clients::server_api::status_of;
use crate::clients::services::Services;
use crate::providers::{BrowserReturn, IdentityProvider, LoginWish, PROVIDERS_PATH, ProviderAnswer, visitor_of};

#[derive(Deserialize)]
struct ProvidersQuery {
    app: AppId,
}

/// The body of `begin`, and without a challenge that of `logout`.
#[derive(Deserialize)]
struct VisitRequest {
    app: AppId,
    provider: KeyId,
    return_to: String,
    #[serde(default)]
    challenge: String,
    #[serde(default)]
    fresh: bool,
}

/// Without an app, it is a provider of the staff.
#[derive(Deserialize)]
struct ProviderInPath {
    app: Option<AppId>,
    id: KeyId,
}

#[derive(Deserialize)]
struct LogoutForm {
    logout_token: String,
}

impl ProviderInPath {
    fn into_parts(self) -> (ProviderOwner, KeyId) {
        (self.app.map_or(ProviderOwner::Staff, ProviderOwner::App), self.id)
    }
}

pub(super) fn routes(config: &mut web::ServiceConfig) {
    config
        .route(PROVIDERS_PATH, web::get().to(list))
        .route(&format!("{PROVIDERS_PATH}/begin"), web::post().to(begin))
        .route(&format!("{PROVIDERS_PATH}/logout"), web::post().to(logout));
    for owner in ["apps/{app}", "staff"] {
        config
            .route(&format!("{PROVIDERS_PATH}/callback/{owner}/{{id}}"), web::get().to(callback))
            .route(&format!("{PROVIDERS_PATH}/backchannel/{owner}/{{id}}"), web::post().to(backchannel));
    }
}

async fn list(origins: web::Data<Origins>, query: web::Query<ProvidersQuery>) -> HttpResponse {
    respond(origins.services.providers.buttons(&ProviderOwner::App(query.into_inner().app)))
}

async fn begin(origins: web::Data<Origins>, request: HttpRequest, body: web::Json<VisitRequest>) -> HttpResponse {
    let begun = async {
        let (provider, page) = checked_visit(&origins, &request, &body).await?;
        let wish = LoginWish {
            back: BrowserReturn::Page(page),
            challenge: body.challenge.clone(),
            redirect_url: provider.redirect_url(),
            is_fresh: body.fresh,
        };
        origins.services.providers.begin(&provider, wish).await
    };
    respond::<ProviderPage>(Box::pin(begun).await)
}

async fn logout(origins: web::Data<Origins>, request: HttpRequest, body: web::Json<VisitRequest>) -> HttpResponse {
    let begun = async {
        let (provider, page) = checked_visit(&origins, &request, &body).await?;
        origins.services.providers.begin_logout(&provider, provider.redirect_url(), page).await
    };
    respond::<ProviderPage>(Box::pin(begun).await)
}

/// Returns the provider, and the page to which the browser comes back. That page gets the ticket, so it must be the
/// cluster's own or be listed for this app. An app that lists none allows none.
async fn checked_visit(
    origins: &Origins,
    request: &HttpRequest,
    visit: &VisitRequest,
) -> Result<(IdentityProvider, String), OperatorRefusal> {
    let providers = &origins.services.providers;
    let provider = providers.find(ProviderOwner::App(visit.app.clone()), visit.provider.clone()).await?;
    let invalid =
        || OperatorRefusal::invalid(format!("return_to: an address of at most {} bytes", limits::RETURN_ADDRESS_BYTES));
    let (page, origin) = page_and_origin(&visit.return_to).ok_or_else(invalid)?;
    let clients = metadata::require_app(&providers.metadata().await?, &visit.app)?.clients;
    let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    let is_allowed = clients.iter().map(AppClient::as_str).any(|client| client == origin)
        || origins.page.is_allowed_origin(&origin)
        || origins.page.is_page_of_host(&origin, host)
        || page_and_origin(&provider.settings.address).is_some_and(|(_, own)| own == origin);
    if !is_allowed {
        let message = format!("return_to: the app does not list {origin}; add it with campanile app client add");
        return Err(OperatorRefusal::new(ErrorCode::ClientNotRegistered, message));
    }
    Ok((provider, page))
}

/// An address as browsers read it, without its fragment, and its origin. Installed apps have schemes of their own.
fn page_and_origin(address: &str) -> Option<(String, String)> {
    let mut url = Url::parse(address).ok().filter(|url| url.username().is_empty() && url.password().is_none())?;
    url.set_fragment(None);
    let port = url.port().map_or_else(String::new, |port| format!(":{port}"));
    let origin = format!("{}://{}{port}", url.scheme(), url.host_str()?);
    (url.as_str().len() <= limits::RETURN_ADDRESS_BYTES).then(|| (url.into(), origin))
}

async fn callback(
    origins: web::Data<Origins>,
    request: HttpRequest,
    path: web::Path<ProviderInPath>,
    answer: web::Query<ProviderAnswer>,
) -> HttpResponse {
    let visitor = visitor_of(&request);
    let admitted = admit_address(&origins.services, visitor.ip);
    let provider = path.into_inner().into_parts();
    Box::pin(origins.services.providers.on_return(provider, answer.into_inner(), &visitor, admitted)).await
}

/// As for a login with a token: the provider has checked the person.
fn admit_address(services: &Services, ip: std::net::IpAddr) -> Result<(), OperatorRefusal> {
    if services.containments.blocks(ip, true) {
        return Err(OperatorRefusal::new(ErrorCode::AddressBlocked, "your address is blocked for now"));
    }
    let limited = |_| OperatorRefusal::new(ErrorCode::RateLimited, "too many logins from your address");
    services.rate_limits.login(ip, true).map_err(limited)
}

/// OpenID Connect Back-Channel Logout, section 2.8: every failure is a 400.
async fn backchannel(
    origins: web::Data<Origins>,
    path: web::Path<ProviderInPath>,
    form: web::Form<LogoutForm>,
) -> HttpResponse {
    let providers = &origins.services.providers;
    let (owner, id) = path.into_inner().into_parts();
    let ended = async { providers.on_logout(&providers.find(owner, id).await?, &form.logout_token).await };
    match Box::pin(ended).await {
        Ok(()) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).finish(),
        Err(refusal) => {
            tracing::debug!(reason = refusal.message, "rejected a logout request from a provider");
            HttpResponse::BadRequest().json(json!({ "error": "invalid_request", "error_description": refusal.message }))
        }
    }
}

fn respond<T: Serialize>(result: Result<T, OperatorRefusal>) -> HttpResponse {
    match result {
        Ok(value) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(value),
        Err(refusal) => {
            HttpResponse::build(status_of(refusal.code)).json(WireError::new(refusal.code, refusal.message, ""))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_origin_is_the_one_to_which_a_browser_would_go() {
        let origin = |address: &str| page_and_origin(address).map(|(_, origin)| origin);
        let (page, own) = page_and_origin("HTTPS://Shop.example:443/chat?x=1#/room").unwrap();
        assert_eq!((page.as_str(), own.as_str()), ("https://shop.example/chat?x=1", "https://shop.example"));
        assert_eq!(origin("https://evil.example\\@shop.example").as_deref(), Some("https://evil.example"));
        assert_eq!(origin("myapp://callback/x").as_deref(), Some("myapp://callback"));
        let long = format!("https://shop.example/{}", "x".repeat(limits::RETURN_ADDRESS_BYTES));
        for wrong in ["https://shop.example@evil.example", "//evil.example", "/chat", "javascript:alert(1)", &long] {
            assert_eq!(origin(wrong), None, "{wrong}");
        }
    }
}
