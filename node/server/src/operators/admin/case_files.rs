//! `/v1/incidents/{id}/…`: an incident's drafts, manual notices, and its evidence package.

use actix_web::body::SizedStream;
use actix_web::{HttpResponse, HttpResponseBuilder, web};
use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::limits;
use futures_util::stream;
use node_base::operator_error::OperatorRefusal;
use node_control::audit::HASH_HEADER;
use node_control::notices::{DraftEdit, ManualStep, ManualStepResult};
use security::evidence::age::AgeRecipient;
use security::evidence::{PackageContent, PackedEvidence};
use security::response::ActionError;

use super::incidents::IncidentService;
use super::node_parts::NodeParts;
use super::server::{refusal_response, respond};
use super::staff::AdminCaller;
use crate::people::privacy::readers::PeopleRead;

fn not_done(error: ActionError) -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::Unavailable, error.to_string())
}

pub(super) async fn list(node: web::Data<NodeParts>, incident: web::Path<u64>) -> HttpResponse {
    respond(node.notifier.drafts(incident.into_inner()).await.map_err(not_done))
}

pub(super) async fn show(node: web::Data<NodeParts>, of: web::Path<(u64, String)>) -> HttpResponse {
    let (incident, name) = of.into_inner();
    let shown = async {
        let found = node.notifier.draft_text(incident, &name).await.map_err(not_done)?;
        found.ok_or_else(|| {
            OperatorRefusal::new(ErrorCode::NoSuchResource, format!("incident {incident} has no draft {name}"))
        })
    };
    respond(shown.await)
}

pub(super) async fn edit(
    node: web::Data<NodeParts>,
    caller: web::ReqData<AdminCaller>,
    of: web::Path<(u64, String)>,
    edit: web::Json<DraftEdit>,
) -> HttpResponse {
    let (incident, name) = of.into_inner();
    respond(node.notifier.edit(incident, &name, caller.name(), edit.into_inner()).await.map_err(not_done))
}

pub(super) async fn notify(
    node: web::Data<NodeParts>,
    caller: web::ReqData<AdminCaller>,
    incident: web::Path<u64>,
    asked: web::Json<ManualStep>,
) -> HttpResponse {
    let done = node.notifier.run_manual_step(incident.into_inner(), caller.name(), asked.into_inner()).await;
    respond(done.map(|given| ManualStepResult { note: given.note }).map_err(not_done))
}

/// Parses the recipients, each in a parameter `for`.
pub(super) fn recipients(query: &[(String, String)]) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
    let named = query.iter().filter(|(name, _)| name == "for");
    let read: Result<Vec<AgeRecipient>, _> = named.map(|(_, text)| text.parse()).collect();
    let read = read.map_err(|error| OperatorRefusal::new(ErrorCode::InvalidField, format!("for: {error}")))?;
    if read.len() > limits::EVIDENCE_RECIPIENTS {
        let message = format!("for: at most {} recipients", limits::EVIDENCE_RECIPIENTS);
        return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    Ok(read)
}

/// Makes the package now, adds it to the incident's history, and sends it.
pub(super) async fn evidence(
    incidents: web::Data<IncidentService>,
    people: web::ReqData<PeopleRead>,
    node: web::Data<NodeParts>,
    caller: web::ReqData<AdminCaller>,
    incident: web::Path<u64>,
    query: web::Query<Vec<(String, String)>>,
) -> HttpResponse {
    let made = async {
        let by = caller.by().to_owned();
        let recipients = recipients(&query)?;
        let package = node.notifier.evidence(*incident, by, recipients).await.map_err(not_done)?;
        incidents.show_people(*incident, &people).await.map(|()| package)
    };
    match made.await {
        Ok(PackedEvidence { content, .. }) => package_response(HttpResponse::Ok(), content),
        Err(refused) => refusal_response(&refused),
    }
}

/// Sends a package as fast as the caller reads it.
pub(super) fn package_response(mut response: HttpResponseBuilder, content: PackageContent) -> HttpResponse {
    let pieces = stream::unfold(content.pieces, |mut pieces| async move {
        let (piece, pieces) = tokio::task::spawn_blocking(move || (pieces.next(), pieces)).await.ok()?;
        Some((piece?.map(Bytes::from), pieces))
    });
    response.content_type("application/octet-stream").insert_header((HASH_HEADER, storage::hex(&content.sha256)));
    response.body(SizedStream::new(content.bytes, pieces))
}
