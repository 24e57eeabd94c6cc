//! `/v1/keys`: lists, rotates and destroys keys of users.

use actix_web::{HttpResponse, web};
use chat::staff::StaffRole;
use node_control::keys::Destroy;

use super::server::respond;
use super::staff::routes::{ROOT, Routes};
use crate::people::vault::KeySync;

type KeysData = web::Data<KeySync>;

/// These routes need a token of staff.
pub(super) fn routes(routes: &mut Routes<'_>) {
    use StaffRole::{Auditor, Operator, Privacy, Security};
    routes
        .get("/keys", &[Operator, Security, Privacy, Auditor], status)
        .post("/keys/rotate", &[Operator, Security], rotate)
        .post("/keys/destroy", ROOT, destroy);
}

async fn status(service: KeysData) -> HttpResponse {
    respond(service.status())
}

async fn rotate(service: KeysData) -> HttpResponse {
    respond(service.rotate().await)
}

async fn destroy(service: KeysData, wanted: web::Json<Destroy>) -> HttpResponse {
    respond(service.destroy(&wanted).await)
}
