//! `/v1/incidents`: security incidents, read and changed by staff. The state machine in `chat::state::incident` decides
//! which changes are possible.

pub(super) mod drill;
mod service;
mod subjects;
mod undo;
mod weigh;

use actix_web::HttpResponse;
use actix_web::web::{Data, Json, Path, Query, ReqData};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::incident::IncidentCommand;
use chat::limits;
use chat::staff::StaffRole;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::{
    Classify, Free, Fulfil, GradeChange, Lower, MergeRequest, Move, NewIncident, NewIncidentNote, Reopen, StepAnswer,
    Take, Vulnerability,
};
use security::watch::signals::of_advisory;
use serde::Deserialize;

use super::server::respond;
use super::staff::AdminCaller;
use crate::people::privacy::readers::PeopleRead;
pub use service::IncidentService;

/// Number of incidents in a response, unless the request names another one, and the maximum.
const LIMIT: usize = 100;
const LIMIT_MAX: usize = 1_000;

type IncidentData = Data<IncidentService>;
type CallerData = ReqData<AdminCaller>;

#[derive(Deserialize)]
pub(super) struct IncidentFilter {
    #[serde(default)]
    all: bool,
    limit: Option<usize>,
    /// Only incidents of this app. App admins must use it.
    app: Option<AppId>,
}

/// Roles that may open an incident, and so learn from the list whom it is about.
const READERS: &[StaffRole] = &[StaffRole::Security, StaffRole::Privacy, StaffRole::Auditor, StaffRole::AppAdmin];

pub(super) async fn list(
    service: IncidentData,
    by: CallerData,
    people: ReqData<PeopleRead>,
    filter: Query<IncidentFilter>,
) -> HttpResponse {
    let limit = filter.limit.unwrap_or(LIMIT).min(LIMIT_MAX);
    let listed = async {
        let mut incidents = service.list(filter.all, limit, filter.app.as_ref()).await?;
        if by.has_one_of(READERS) {
            service.add_subjects(&mut incidents, &people, subjects::NAMED).await?;
        }
        Ok(incidents)
    };
    respond(listed.await)
}

pub(super) async fn show(
    service: IncidentData,
    people: ReqData<PeopleRead>,
    id: Path<u64>,
    filter: Query<IncidentFilter>,
) -> HttpResponse {
    let id = id.into_inner();
    let shown = async {
        if let Some(app) = &filter.app {
            service.require_app(id, app).await?;
        }
        let mut view = service.show(id).await?;
        // The page has the users of all alerts, and not only the first.
        service.add_subjects(std::slice::from_mut(&mut view.incident), &people, usize::MAX).await?;
        Ok(view)
    };
    respond(shown.await)
}

pub(super) async fn vulnerability(service: IncidentData, found: Json<Vulnerability>) -> HttpResponse {
    let Vulnerability { advisory, score, exploited } = found.into_inner();
    if !(0.0..=10.0).contains(&score) || advisory.trim().is_empty() || advisory.len() > limits::ID_BYTES {
        let message = "advisory: expected a name such as CVE-2026-1234; score: expected 0 to 10";
        return respond::<()>(Err(OperatorRefusal::new(ErrorCode::InvalidField, message)));
    }
    service.security.observe(of_advisory(advisory, score, exploited));
    HttpResponse::Accepted().json(serde_json::json!({ "told": true }))
}

pub(super) async fn declare(service: IncidentData, by: CallerData, declare: Json<NewIncident>) -> HttpResponse {
    respond(service.declare(&by, declare.into_inner()).await)
}

pub(super) async fn approve(
    service: IncidentData,
    by: CallerData,
    id: Path<u64>,
    given: Json<StepAnswer>,
) -> HttpResponse {
    respond(service.answer(id.into_inner(), &by, given.into_inner()).await)
}

/// Proposes the command, unless making it has failed.
async fn change(service: &IncidentService, id: u64, command: Result<IncidentCommand, OperatorRefusal>) -> HttpResponse {
    match command {
        Ok(command) => respond(service.change(id, command).await),
        Err(refused) => respond::<()>(Err(refused)),
    }
}

pub(super) async fn advance(service: IncidentData, by: CallerData, id: Path<u64>, wanted: Json<Move>) -> HttpResponse {
    respond(service.advance(id.into_inner(), &by, wanted.into_inner()).await)
}

pub(super) async fn take(service: IncidentData, by: CallerData, id: Path<u64>, others: Json<Take>) -> HttpResponse {
    respond(service.take(id.into_inner(), &by, others.into_inner()).await)
}

pub(super) async fn free(service: IncidentData, by: CallerData, id: Path<u64>, whom: Json<Free>) -> HttpResponse {
    respond(service.free(id.into_inner(), &by, whom.into_inner()).await)
}

pub(super) async fn classify(
    service: IncidentData,
    by: CallerData,
    id: Path<u64>,
    wanted: Json<Classify>,
) -> HttpResponse {
    let incident = id.into_inner();
    let Classify { category, reason } = wanted.into_inner();
    let by = by.initiator();
    let reason = service.seal("reason", &reason);
    change(&service, incident, reason.map(|reason| IncidentCommand::Classify { incident, category, by, reason })).await
}

pub(super) async fn grade(
    service: IncidentData,
    by: CallerData,
    id: Path<u64>,
    wanted: Json<GradeChange>,
) -> HttpResponse {
    let incident = id.into_inner();
    let wanted = wanted.into_inner();
    let command = async {
        let reason = service.seal("reason", &wanted.reason)?;
        let now = service.show(incident).await?.incident;
        Ok(IncidentCommand::Grade {
            incident,
            internal: wanted.internal.unwrap_or(now.level),
            statutory: wanted.statutory.or(now.statutory),
            subjects: wanted.subjects.unwrap_or(now.subjects),
            // Staff set the level, not a table.
            table: 0,
            by: by.initiator(),
            reason,
        })
    };
    change(&service, incident, command.await).await
}

pub(super) async fn lower(service: IncidentData, by: CallerData, id: Path<u64>, answered: Json<Lower>) -> HttpResponse {
    let incident = id.into_inner();
    let Lower { asked, approve, reason } = answered.into_inner();
    let by = by.initiator();
    let command = service.seal("reason", &reason).map(|reason| IncidentCommand::AnswerLowering {
        incident,
        asked,
        by,
        approve,
        reason,
    });
    change(&service, incident, command).await
}

pub(super) async fn note(
    service: IncidentData,
    by: CallerData,
    id: Path<u64>,
    wanted: Json<NewIncidentNote>,
) -> HttpResponse {
    let incident = id.into_inner();
    let NewIncidentNote { text, evidence } = wanted.into_inner();
    let hash = |text: &String| blake3::Hash::from_hex(text).map(|hash| *hash.as_bytes());
    let evidence: Result<Vec<[u8; 32]>, _> = evidence.iter().map(hash).collect();
    let Ok(evidence) = evidence else {
        let message = "evidence: expected SHA-256 in hexadecimal digits, as sha256sum prints it";
        return respond::<()>(Err(OperatorRefusal::new(ErrorCode::InvalidField, message)));
    };
    let by = by.initiator();
    let command = service.seal("text", &text).map(|text| IncidentCommand::Note { incident, by, text, evidence });
    change(&service, incident, command).await
}

pub(super) async fn merge(
    service: IncidentData,
    by: CallerData,
    id: Path<u64>,
    wanted: Json<MergeRequest>,
) -> HttpResponse {
    let incident = id.into_inner();
    let MergeRequest { into, reason } = wanted.into_inner();
    if let Err(refused) = Box::pin(service.check_ending(&by, incident, &reason)).await {
        return respond::<()>(Err(refused));
    }
    let by = by.initiator();
    let command = service.seal("reason", &reason).map(|reason| IncidentCommand::Merge { incident, into, by, reason });
    change(&service, incident, command).await
}

pub(super) async fn reopen(service: IncidentData, by: CallerData, id: Path<u64>, wanted: Json<Reopen>) -> HttpResponse {
    respond(service.reopen(id.into_inner(), &by, wanted.into_inner()).await)
}

pub(super) async fn fulfil(service: IncidentData, by: CallerData, id: Path<u64>, wanted: Json<Fulfil>) -> HttpResponse {
    let incident = id.into_inner();
    let Fulfil { duty, reference } = wanted.into_inner();
    let by = by.initiator();
    let reference = service.seal("reference", &reference);
    change(&service, incident, reference.map(|reference| IncidentCommand::Fulfil { incident, duty, by, reference }))
        .await
}
