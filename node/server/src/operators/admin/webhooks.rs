//! `/v1/apps/APP/webhooks`: the addresses of an app's backend that are called about events.

use actix_web::{HttpResponse, web};
use chat::ids::{AppId, KeyId};
use chat::staff::StaffRole;
use node_control::webhooks::{AddWebhook, Replay};

use super::server::respond;
use super::staff::routes::Routes;
use crate::backends::webhooks::WebhookService;

type WebhooksData = web::Data<WebhookService>;
type WebhookPath = web::Path<(AppId, KeyId)>;

pub(super) fn routes(routes: &mut Routes<'_>) {
    use StaffRole::{AppAdmin, Operator, Security};
    routes
        .get("/apps/{app}/webhooks", &[Operator, AppAdmin], list)
        // Even without texts, events and their deliveries show who writes to whom.
        .post("/apps/{app}/webhooks", &[AppAdmin], add)
        .delete("/apps/{app}/webhooks/{id}", &[Operator, Security, AppAdmin], remove)
        .get("/apps/{app}/webhooks/{id}/deliveries", &[AppAdmin], deliveries)
        .post("/apps/{app}/webhooks/{id}/on", &[Operator, AppAdmin], switch_on)
        .delete("/apps/{app}/webhooks/{id}/on", &[Operator, Security, AppAdmin], switch_off)
        .post("/apps/{app}/webhooks/{id}/secret", &[Operator, AppAdmin], rotate)
        .post("/apps/{app}/webhooks/{id}/test", &[Operator, AppAdmin], test)
        .post("/apps/{app}/webhooks/{id}/replay", &[AppAdmin], replay);
}

async fn list(service: WebhooksData, app: web::Path<AppId>) -> HttpResponse {
    respond(service.list(&app).await)
}

async fn add(service: WebhooksData, app: web::Path<AppId>, wanted: web::Json<AddWebhook>) -> HttpResponse {
    respond(service.add(&app, wanted.into_inner()).await)
}

async fn remove(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.remove(&path.0, &path.1).await)
}

async fn deliveries(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.deliveries(&path.0, &path.1).await)
}

async fn switch_on(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.switch(&path.0, &path.1, true).await)
}

async fn switch_off(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.switch(&path.0, &path.1, false).await)
}

async fn rotate(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.rotate(&path.0, &path.1).await)
}

async fn test(service: WebhooksData, path: WebhookPath) -> HttpResponse {
    respond(service.test(&path.0, &path.1).await)
}

async fn replay(service: WebhooksData, path: WebhookPath, wanted: web::Json<Replay>) -> HttpResponse {
    respond(service.replay(&path.0, &path.1, wanted.into_inner()).await)
}
