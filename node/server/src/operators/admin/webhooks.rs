//! `/v1/apps/APP/webhooks`: the addresses of an app's backend that are called about events. And
//! `incoming-hooks`: the addresses at which tools post.

use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use chat::ids::{AppId, KeyId};
use node_control::webhooks::{AddWebhook, MoveWebhook, NewIncomingHook, Replay};

use super::server::respond;
use super::staff::AdminCaller;
use crate::backends::webhooks::WebhookService;
use crate::clients::server_api::StaffApi;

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

pub(super) async fn move_to(service: WebhooksData, path: WebhookPath, wanted: web::Json<MoveWebhook>) -> HttpResponse {
    respond(service.move_to(&path.0, &path.1, wanted.into_inner().url).await)
}

pub(super) async fn add_incoming(
    api: web::Data<StaffApi>,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    wanted: web::Json<NewIncomingHook>,
    request: HttpRequest,
) -> HttpResponse {
    let added = api.add_incoming_hook(app.clone(), caller.in_app(&app, &request), &request, wanted.into_inner());
    Box::pin(added).await.map_or_else(|problem| problem.error_response(), |made| HttpResponse::Ok().json(made))
}

pub(super) async fn remove_incoming(
    api: web::Data<StaffApi>,
    caller: web::ReqData<AdminCaller>,
    path: WebhookPath,
    request: HttpRequest,
) -> HttpResponse {
    let (app, id) = path.into_inner();
    let removed = api.remove_incoming_hook(app.clone(), caller.in_app(&app, &request), &request, id);
    Box::pin(removed).await.map_or_else(|problem| problem.error_response(), |()| HttpResponse::Ok().json(()))
}
