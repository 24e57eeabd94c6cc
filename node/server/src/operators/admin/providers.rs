//! `/v1/apps/APP/providers` and `/v1/staff-providers`: OpenID Connect providers.

use actix_web::http::header::HOST;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::ids::{AppId, KeyId};
use chat::provider::{ProviderCommand, ProviderOwner};
use chat::staff::StaffRole;
use node_control::containments::ContainmentChanged;
use node_control::providers::NewProvider;
use serde::Deserialize;

use super::server::respond;
use super::staff::routes::{ROOT, Routes};
use crate::providers::ProviderService;

/// Without an app, the path is about the staff.
#[derive(Deserialize)]
struct OwnerInPath {
    app: Option<AppId>,
}

#[derive(Deserialize)]
struct IdInPath {
    id: KeyId,
}

impl OwnerInPath {
    fn owner(&self) -> ProviderOwner {
        self.app.clone().map_or(ProviderOwner::Staff, ProviderOwner::App)
    }
}

pub(super) fn routes(routes: &mut Routes<'_>) {
    use StaffRole::{AppAdmin, Auditor, Operator, Security};
    routes
        .get("/apps/{app}/providers", &[Operator, Security, Auditor, AppAdmin], list)
        .get("/apps/{app}/providers/{id}", &[Operator, Security, Auditor, AppAdmin], show)
        // As a token key does, a provider opens the data of the app's users.
        .put("/apps/{app}/providers/{id}", &[AppAdmin], set)
        .delete("/apps/{app}/providers/{id}", &[Operator, Security, AppAdmin], remove)
        .get("/staff-providers", &[Operator, Security, Auditor], list)
        .get("/staff-providers/{id}", &[Operator, Security, Auditor], show)
        .put("/staff-providers/{id}", ROOT, set)
        .delete("/staff-providers/{id}", &[Security], remove);
}

/// The host and port by which the caller reaches this listener.
pub(super) fn console_host(request: &HttpRequest) -> &str {
    request.headers().get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default()
}

async fn list(service: web::Data<ProviderService>, request: HttpRequest, of: web::Path<OwnerInPath>) -> HttpResponse {
    respond(service.list(of.owner(), console_host(&request)).await)
}

async fn show(
    service: web::Data<ProviderService>,
    request: HttpRequest,
    of: web::Path<OwnerInPath>,
    named: web::Path<IdInPath>,
) -> HttpResponse {
    respond(Box::pin(service.show((of.owner(), named.id.clone()), console_host(&request))).await)
}

async fn set(
    service: web::Data<ProviderService>,
    request: HttpRequest,
    of: web::Path<OwnerInPath>,
    named: web::Path<IdInPath>,
    wanted: web::Json<NewProvider>,
) -> HttpResponse {
    respond(Box::pin(service.set((of.owner(), named.id.clone()), wanted.into_inner(), console_host(&request))).await)
}

async fn remove(
    service: web::Data<ProviderService>,
    of: web::Path<OwnerInPath>,
    named: web::Path<IdInPath>,
) -> HttpResponse {
    let removed = service.propose(ProviderCommand::Remove { owner: of.owner(), id: named.id.clone() }).await;
    respond(removed.map(|changed| ContainmentChanged { changed }))
}
