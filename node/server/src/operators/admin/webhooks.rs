//! `/v1/apps/APP/webhooks`: the addresses of an app's backend that are called about events. And
//! `incoming-hooks`: the addresses at which tools post.

use actix_web::{HttpMessage, HttpRequest, HttpResponse, ResponseError, web};
use chat::access::{AccessId, AccessKind};
use chat::ids::{AppId, KeyId};
use chat::staff::StaffRole;
use node_control::webhooks::{AddWebhook, MoveWebhook, NewIncomingHook, Replay};

use super::server::respond;
use super::staff::AdminCaller;
use super::standing::{CreatedEntry, shown_url};
use crate::backends::webhooks::WebhookService;
use crate::clients::server_api::StaffApi;

type WebhooksData = web::Data<WebhookService>;
type WebhookPath = web::Path<(AppId, KeyId)>;

pub(super) async fn list(
    service: WebhooksData,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
) -> HttpResponse {
    let mut all = service.list(&app).await;
    if !caller.has_one_of(&[StaffRole::Operator, StaffRole::AppAdmin]) {
        all.iter_mut().flatten().for_each(|webhook| webhook.url = shown_url(&webhook.url));
    }
    respond(all)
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
    let made = match Box::pin(added).await {
        Ok(made) => made,
        Err(problem) => return problem.error_response(),
    };
    request.extensions_mut().insert(CreatedEntry(AccessId::new(Some(&app), AccessKind::IncomingHook, &made.id)));
    HttpResponse::Ok().json(made)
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
