//! `/v1/keys`: lists, rotates and destroys keys of users.

use actix_web::{HttpResponse, web};
use node_control::keys::Destroy;

use super::server::respond;
use crate::people::vault::KeySync;

type KeysData = web::Data<KeySync>;

pub(super) async fn status(service: KeysData) -> HttpResponse {
    respond(service.status())
}

pub(super) async fn rotate(service: KeysData) -> HttpResponse {
    respond(service.rotate().await)
}

pub(super) async fn destroy(service: KeysData, wanted: web::Json<Destroy>) -> HttpResponse {
    respond(service.destroy(&wanted).await)
}
