//! `/v1/exports`: all data of an app, for another cluster. The ledger of disclosures lists exports, and ends them.

use actix_web::{HttpRequest, HttpResponse, web};
use node_base::apps::quota;
use node_base::clock::unix_ms;
use node_control::disclosures::{ErasedQuery, NewExport};
use security::detect::{Kind, Signal, SignalFacts};

use super::audit_records::record_data_read;
use super::disclosures::person_name;
use super::node_parts::NodeParts;
use super::server::{AdminShared, refusal_response, respond};
use super::staff::AdminCaller;
use crate::people::privacy::DisclosureService;
use crate::people::privacy::disclosure::DisclosureKind;

pub(super) async fn ask(
    service: web::Data<DisclosureService>,
    caller: web::ReqData<AdminCaller>,
    asked: web::Json<NewExport>,
) -> HttpResponse {
    match person_name(&caller) {
        Ok(by) => respond(service.request_export(&by, asked.into_inner()).await),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn agree(
    service: web::Data<DisclosureService>,
    caller: web::ReqData<AdminCaller>,
    number: web::Path<u64>,
) -> HttpResponse {
    match person_name(&caller) {
        Ok(by) => respond(service.agree(number.into_inner(), by, DisclosureKind::WholeApp).await),
        Err(refused) => refusal_response(&refused),
    }
}

/// A tar file, sealed with age.
pub(super) async fn fetch(
    service: web::Data<DisclosureService>,
    shared: web::Data<AdminShared>,
    node: web::Data<NodeParts>,
    request: HttpRequest,
    caller: web::ReqData<AdminCaller>,
    number: web::Path<u64>,
) -> HttpResponse {
    let number = number.into_inner();
    let exported = async {
        let by = person_name(&caller)?;
        let ready = service.prepare_export(number).await?;
        let app = &ready.request.app;
        let people: Vec<_> = ready.users.iter().map(|user| (app.clone(), user.clone())).collect();
        let subject = format!("disclosure={number} app={app} people={} reason={}", people.len(), ready.request.reason);
        record_data_read(&request, &shared, ("export.copy", &subject), &people).await?;
        // Its rows are not counted: two people have agreed to it, so it must not pause all copies.
        let share = people.len() as u64 * 1_000 / quota::users(&node.cluster, app)?.max(1);
        let staff = Some(caller.name().into());
        let facts = SignalFacts { app: Some(app.as_str().into()), staff, share, ..SignalFacts::default() };
        node.access.detector().observe(Signal::new(unix_ms(), Kind::ExportRows, facts));
        service.export(&by, ready).await
    };
    match exported.await {
        Ok(pieces) => HttpResponse::Ok().content_type("application/octet-stream").streaming(pieces),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn erased(service: web::Data<DisclosureService>, query: web::Json<ErasedQuery>) -> HttpResponse {
    respond(service.erased_among(query.into_inner()).await)
}
