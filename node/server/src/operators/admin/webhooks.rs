//! `/v1/apps/APP/webhooks`: the addresses of an app's backend that are called about events.

use actix_web::{HttpResponse, web};
use chat::ids::{AppId, KeyId};
use node_control::webhooks::{AddWebhook, Replay};

use super::server::respond;
use crate::backends::webhooks::WebhookService;

type WebhooksData = web::Data<WebhookService>;
type WebhookPath = web::Path<(AppId, KeyId)>;

pub(super) async fn list(service: WebhooksData, app: web::Path<AppId>) -> HttpResponse {
    respond(service.list(&app).await)
}

pub(super) async fn add(service: WebhooksData, app: web::Path<AppId>, wanted: web::Json<AddWebhook>) -> HttpResponse {
    respond(service.add(&app, wanted.into_inner()).await)
}

pub(super) async fn remove(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.remove(&path.0, &path.1).await)
}

pub(super) async fn deliveries(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.deliveries(&path.0, &path.1).await)
}

pub(super) async fn switch_on(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.switch(&path.0, &path.1, true).await)
}

pub(super) async fn switch_off(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.switch(&path.0, &path.1, false).await)
}

pub(super) async fn rotate(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.rotate(&path.0, &path.1).await)
}

pub(super) async fn test(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.test(&path.0, &path.1).await)
}

pub(super) async fn replay(service: WebhooksData, path: WebhookPath, wanted: web::Json<Replay>) -> HttpResponse {
    respond(service.replay(&path.0, &path.1, wanted.into_inner()).await)
}
