//! `/v1/nodes/{node}/…`: the status of any node, requested through this one, and records of all nodes' audit logs.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, UserId};
use chat::staff::ROOT_NAME;
use node_base::operator_error::OperatorRefusal;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use storage::audit::LogName;
use storage::audit::copies::LogGap;

use super::history::FigureHistory;
use super::metrics::MetricsFormat;
use super::node_parts::NodeParts;
use super::opened::record_opened;
use super::server::{AdminShared, refusal_response, respond};
use super::staff::{AdminCaller, StaffService};
use crate::operators::node_reports::{LocalReport, NodeReports, ReportKind};
use crate::people::privacy::PrivacyService;
use crate::people::privacy::record_search::{FoundRecord, RecordsQuery};
use crate::people::privacy::records::RECORDS_FOUND;
use crate::people::privacy::subject::people_in;

/// Number of records in a response, unless the request names another one.
const RECORDS: usize = 100;

async fn respond_with(reports: &NodeReports, node: NodeId, kind: ReportKind, content_type: &str) -> HttpResponse {
    match reports.read(node, kind).await {
        Some(text) => HttpResponse::Ok().content_type(content_type).body(text),
        None => {
            refusal_response(&OperatorRefusal::new(ErrorCode::Unavailable, format!("node {node} does not respond")))
        }
    }
}

pub(super) async fn status(reports: web::Data<NodeReports>, node: web::Path<NodeId>) -> HttpResponse {
    respond_with(&reports, *node, ReportKind::Status, "application/json").await
}

pub(super) async fn metrics(reports: web::Data<NodeReports>, node: web::Path<NodeId>) -> HttpResponse {
    respond_with(&reports, *node, ReportKind::Metrics, "text/plain; charset=utf-8").await
}

pub(super) async fn history(reports: web::Data<NodeReports>, node: web::Path<NodeId>) -> HttpResponse {
    respond_with(&reports, *node, ReportKind::History, "application/json").await
}

pub(super) async fn claims(reports: web::Data<NodeReports>, node: web::Path<NodeId>) -> HttpResponse {
    respond_with(&reports, *node, ReportKind::Claims, "application/json").await
}

/// `GET /v1/security/records`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordsFilter {
    app: Option<AppId>,
    user: Option<UserId>,
    ip: Option<IpAddr>,
    /// The name of an account of staff.
    staff: Option<String>,
    /// The id of an API key of `app`.
    api_key: Option<chat::ids::KeyId>,
    log: Option<LogName>,
    #[serde(default)]
    since_ms: u64,
    until_ms: Option<u64>,
    limit: Option<usize>,
    /// The reason for reading personal data. Without one, the records show what happened, but not to whom.
    reason: Option<String>,
}

#[derive(Serialize)]
struct Records {
    /// The newest first.
    records: Vec<Value>,
    /// The nodes of this cluster that have `gaps`.
    missing: Vec<NodeId>,
    gaps: BTreeSet<LogGap>,
}

pub(super) async fn records(
    request: HttpRequest,
    shared: web::Data<AdminShared>,
    service: web::Data<PrivacyService>,
    staff: web::Data<StaffService>,
    caller: web::ReqData<AdminCaller>,
    filter: web::Query<RecordsFilter>,
) -> HttpResponse {
    let found = async {
        let (query, reason) = query(filter.into_inner(), &shared.root_name)?;
        let mut authors = BTreeSet::from([query.by.clone()]);
        if query.by.as_ref() == Some(&shared.root_name) {
            authors.extend(shared.root.recorded_names(&staff).into_iter().map(Some));
        }
        let mut found: Vec<FoundRecord> = Vec::new();
        let mut gaps: BTreeSet<LogGap> = BTreeSet::new();
        for by in authors {
            let answers = service.records().find(&RecordsQuery { by, ..query.clone() }).await;
            let (records, lacking) =
                answers.map_err(|code| OperatorRefusal::new(code, "cannot read the audit logs yet"))?;
            found.extend(records);
            gaps.extend(lacking);
        }
        found.sort_by_key(|found| Reverse(found.time_ms));
        found.truncate(query.limit);
        let records: Vec<serde_json::Value> =
            found.iter().filter_map(|found| serde_json::from_str(&found.line).ok()).collect();
        if let Some(reason) = reason {
            let subjects = records.iter().filter_map(|record| record["event"]["administration"]["subject"].as_str());
            let listed = records.iter().filter_map(|record| record["users"].as_array()).flatten();
            let listed = listed.filter_map(|person| super::opened::parse_person(person.as_str()?));
            let named = subjects.flat_map(people_in).chain(listed).collect();
            let mut people: BTreeSet<String> = found.iter().filter_map(|found| found.person.clone()).collect();
            // A search for a user's records counts as a read even if it finds none.
            people.extend(query.user.as_ref().map(|(app, user)| format!("{app}/{user}")));
            record_opened(&request, &shared, caller.name(), (found.len(), people, &reason), named).await?;
        }
        Ok(Records { records, missing: LogGap::nodes(&gaps), gaps })
    };
    respond(found.await)
}

/// Returns the query, and the reason for reading personal data. `root`: the name of the root account in records.
fn query(filter: RecordsFilter, root: &str) -> Result<(RecordsQuery, Option<String>), OperatorRefusal> {
    let RecordsFilter { app, user, ip, staff, api_key, log, since_ms, until_ms, limit, reason } = filter;
    let invalid = |message: &str| OperatorRefusal::new(ErrorCode::InvalidField, message);
    let reason = reason.map(|reason| reason.trim().to_owned()).filter(|reason| !reason.is_empty());
    if reason.is_none() && (user.is_some() || ip.is_some()) {
        return Err(invalid("reason: required to search for a user or an address"));
    }
    let by_key = match (&app, api_key) {
        (Some(app), Some(key)) if staff.is_none() => Some(security::backend_reads::api_key_name(key, app)),
        (_, Some(_)) => return Err(invalid("api_key: it needs app, and cannot be combined with staff")),
        (_, None) => None,
    };
    let user = match (app, user) {
        (Some(app), Some(user)) => Some((app, user)),
        (None, Some(_)) => return Err(invalid("app: required with a user")),
        (_, None) => None,
    };
    let by = staff.map(|name| if name == ROOT_NAME { root.to_owned() } else { format!("staff {name}") }).or(by_key);
    let limit = limit.unwrap_or(RECORDS).clamp(1, RECORDS_FOUND);
    let until_ms = until_ms.unwrap_or(u64::MAX);
    let opened = reason.is_some();
    Ok((RecordsQuery { user, ip: ip.map(|ip| ip.to_canonical()), by, log, since_ms, until_ms, limit, opened }, reason))
}

/// Responds to requests of other nodes for the status of this one.
pub(super) fn answer_peers(node: web::Data<NodeParts>, history: FigureHistory) -> LocalReport {
    Box::new(move |kind| {
        let node = node.clone();
        let history = history.clone();
        Box::pin(async move {
            match kind {
                ReportKind::History => history.report(&node),
                ReportKind::Usage(app) => serde_json::to_string(&node.usage.days(&app)).ok(),
                ReportKind::LastUses => Some(node.usage.last_uses.to_json()),
                ReportKind::Status => serde_json::to_string(&node.status()).ok(),
                ReportKind::Claims => serde_json::to_string(&node.claims.verify().await).ok(),
                ReportKind::Metrics => node.metrics(MetricsFormat::Prometheus).await.ok(),
            }
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_looks_for_a_person_says_why() {
        let read = |text: &str| web::Query::<RecordsFilter>::from_query(text).unwrap().into_inner();
        assert!(query(read("app=main&user=eve"), "root").is_err());
        assert!(query(read("user=eve&reason=x"), "root").is_err(), "a user needs an app");
        let (found, why) =
            query(read("app=main&user=eve&reason=%20ticket%207%20&staff=ann&limit=9999"), "root").unwrap();
        assert_eq!((found.by.as_deref(), found.limit, found.opened), (Some("staff ann"), RECORDS_FOUND, true));
        assert_eq!(why.as_deref(), Some("ticket 7"));
        let (found, why) = query(read("log=admin&staff=root"), "admin token 1").unwrap();
        assert_eq!((found.by.as_deref(), found.opened, why), (Some("admin token 1"), false, None));
    }
}
