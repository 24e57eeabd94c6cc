//! `GET /readyz` on the clients' port, for load balancers. Operators learn the reasons on the admin listener.

use std::sync::Arc;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpResponse, web};
use node_base::net::http::get_or_head;
use serde::Serialize;

use crate::clients::services::Services;

/// Strangers learn nothing else.
#[derive(Serialize)]
struct ClientReadiness {
    ready: bool,
}

pub(super) fn routes(services: &Arc<Services>) -> impl FnOnce(&mut web::ServiceConfig) + use<> {
    let services = services.clone();
    move |config| {
        let answer = move || {
            let ready = (services.serves_clients)();
            async move {
                let mut response = if ready { HttpResponse::Ok() } else { HttpResponse::ServiceUnavailable() };
                response.insert_header((CACHE_CONTROL, "no-store")).json(ClientReadiness { ready })
            }
        };
        config.route("/readyz", get_or_head().to(answer));
    }
}
