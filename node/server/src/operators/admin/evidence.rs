//! `GET /v1/evidence`: a signed package about a period, for auditors. It has the promises of the privacy policy, the
//! controls of standards with their proofs, incidents, staff, and the logs of administration and incidents.

use std::collections::BTreeSet;

use actix_web::{HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::NodeId;
use chat::limits;
use chat::staff::StaffRole;
use node_base::clock::{display_utc, unix_ms};
use node_base::operator_error::OperatorRefusal;
use node_control::audit::MISSING_HEADER;
use node_control::claims::ClaimVerdict;
use node_control::incidents::IncidentInfo;
use node_control::register;
use security::detect::Mute;
use security::evidence::{PackageError, PackedEvidence, Period, PeriodRequest};
use serde::Serialize;
use serde_json::{Value, json};
use storage::audit::LogName;
use storage::audit::copies::LogGap;

use super::apps;
use super::case_files::{package_response, recipients};
use super::incidents::IncidentService;
use super::node_parts::NodeParts;
use super::server::refusal_response;
use super::staff::{AdminCaller, Roles, StaffService};
use super::standing::StandingAccess;
use crate::operators::node_reports::{NodeReports, ReportKind};
use crate::people::html::{escaped, head};
use crate::people::privacy::PrivacyService;
use crate::people::privacy::controls::{EvidencePack, shipped};
use crate::people::privacy::readers::next_page;
use crate::people::privacy::record_search::RecordsQuery;
use crate::people::privacy::records::RECORDS_FOUND;
use crate::people::privacy::subject::without_people;
use crate::people::vault::KeySync;

/// Number of searches in the admin logs of all nodes. Older actions are only in the signed logs of the package.
const PAGES: usize = 20;

/// Who may read the accounts of staff, and the logs.
const WATCHERS: Roles = &[StaffRole::Security, StaffRole::Auditor];

type EvidenceServices = (
    web::Data<NodeParts>,
    web::Data<IncidentService>,
    web::Data<StaffService>,
    web::Data<KeySync>,
    web::Data<NodeReports>,
    web::Data<PrivacyService>,
    web::Data<StandingAccess>,
);

pub(super) async fn evidence(
    services: EvidenceServices,
    caller: web::ReqData<AdminCaller>,
    query: web::Query<Vec<(String, String)>>,
) -> HttpResponse {
    match pack(&services, &caller, &query).await {
        Ok(PackedEvidence { content, missing, .. }) => {
            // A header has one line of ASCII.
            let missing = missing.join("; ").replace(|c: char| !(' '..='~').contains(&c), "?");
            let mut response = HttpResponse::Ok();
            if !missing.is_empty() {
                response.insert_header((MISSING_HEADER, missing));
            }
            package_response(response, content)
        }
        Err(refused) => refusal_response(&refused),
    }
}

async fn pack(
    services: &EvidenceServices,
    caller: &AdminCaller,
    query: &[(String, String)],
) -> Result<PackedEvidence, OperatorRefusal> {
    let (node, ..) = services;
    let period = period(query, unix_ms())?;
    let recipients = recipients(query)?;
    let files = PeriodFiles::gather(services, caller, period).await?;
    let logs = if caller.has_one_of(WATCHERS) { vec![LogName::Admin, LogName::Incident] } else { Vec::new() };
    let by = caller.by().to_owned();
    let request = PeriodRequest { period, files: files.all, missing: files.missing, logs, by, recipients };
    node.notifier.packer().pack_period(request).await.map_err(|error| match error {
        PackageError::Unsigned => OperatorRefusal::new(ErrorCode::Unavailable, error.to_string()),
        error => OperatorRefusal::internal(error),
    })
}

/// Reads `since_ms` and `until_ms`. Without them, the period is everything until now.
fn period(query: &[(String, String)], now_ms: u64) -> Result<Period, OperatorRefusal> {
    let time = |name: &str| {
        let given = query.iter().find(|(given, _)| given == name);
        let parsed = given.map(|(_, text)| text.parse::<u64>()).transpose();
        parsed.map_err(|_| OperatorRefusal::invalid(format!("{name}: expected Unix milliseconds")))
    };
    let since_ms = time("since_ms")?.unwrap_or(0);
    let until_ms = time("until_ms")?.unwrap_or(now_ms).min(now_ms);
    if since_ms >= until_ms {
        return Err(OperatorRefusal::invalid("since_ms: the period has to begin before its end, and before now"));
    }
    Ok(Period { since_ms, until_ms })
}

/// The files of a package, besides the logs.
#[derive(Default)]
struct PeriodFiles {
    all: Vec<(String, Vec<u8>)>,
    /// Names of the proofs, without their extensions.
    proofs: Vec<String>,
    /// What could not be read.
    missing: Vec<String>,
}

fn pretty(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec_pretty(value).expect("names and numbers serialize")
}

impl PeriodFiles {
    fn prove(&mut self, name: &str, value: &impl Serialize) {
        self.all.push((format!("proof/{name}.json"), pretty(value)));
        self.proofs.push(name.to_owned());
    }

    /// Adds what the caller's roles may read.
    async fn gather(
        services: &EvidenceServices,
        caller: &AdminCaller,
        period: Period,
    ) -> Result<Self, OperatorRefusal> {
        let (node, incidents, staff, keys, reports, privacy, standing) = services;
        let mut files = Self::default();
        files.prove("apps", &apps::list(&node.cluster).await?);
        let all = incidents.list(true, limits::INCIDENTS as usize, None).await?;
        let all = all.into_iter().filter(|incident| is_within(incident, period));
        // An auditor needs no names of users.
        let unnamed = |incident| IncidentInfo { people: Vec::new(), addresses: Vec::new(), ..incident };
        let all: Vec<IncidentInfo> = all.map(unnamed).collect();
        files.prove("incidents", &all);
        files.prove("keys", &keys.status()?);
        files.prove("status", &node.status());
        files.prove("datamap", &register::register());
        if caller.has_one_of(WATCHERS) {
            let playbooks = &incidents.security.tables().playbooks;
            files.prove("playbooks", &playbooks.iter().map(|playbook| &playbook.id).collect::<Vec<_>>());
            let mut rules = incidents.rules().await?;
            rules.mutes.iter_mut().for_each(hide_subject);
            files.prove("rules", &rules);
            files.prove("staff", &staff.all().await?);
            files.prove("access", &Box::pin(standing.list(None)).await?);
            files.prove("staff_actions", &staff_actions(privacy, period).await?);
        }
        let claims = read_claims(node, reports, &mut files.missing).await;
        // The packer adds it.
        files.proofs.push("checkpoints".to_owned());
        let shown = EvidencePack::new(claims.iter().flat_map(|(_, claims)| claims), files.proofs.clone());
        let by_node: Vec<Value> =
            claims.iter().map(|(node, claims)| json!({ "node": node, "claims": claims })).collect();
        files.prove("claims", &by_node);
        for (name, standard) in shipped() {
            files.all.push((format!("{name}.html"), standard.page(&shown).into_bytes()));
        }
        let index = index(&node.cluster.status().cluster, period, &shown, &files.all);
        files.all.insert(0, ("index.html".to_owned(), index.into_bytes()));
        Ok(files)
    }
}

/// A mute may be about a user or an address, and its reason may name them, too.
fn hide_subject(mute: &mut Mute) {
    if mute.value.is_some() {
        mute.value = Some("(hidden)".to_owned());
        mute.reason.clear();
    }
}

/// True if the incident was open at some time of the period.
fn is_within(incident: &IncidentInfo, period: Period) -> bool {
    incident.opened_ms < period.until_ms && incident.over_ms.is_none_or(|over_ms| over_ms >= period.since_ms)
}

/// The verdicts of all nodes that answer. The others are added to `missing`.
async fn read_claims(
    node: &NodeParts,
    reports: &NodeReports,
    missing: &mut Vec<String>,
) -> Vec<(NodeId, Vec<ClaimVerdict>)> {
    let mut all = Vec::new();
    for peer in node.cluster.status().peers {
        let report = reports.read(peer.node, ReportKind::Claims).await;
        match report.and_then(|text| serde_json::from_str(&text).ok()) {
            Some(claims) => all.push((peer.node, claims)),
            None => missing.push(format!("node {}, promises: it does not respond", peer.node)),
        }
    }
    all
}

/// An action of staff, without the users whom it concerned.
#[derive(Serialize)]
struct StaffAction {
    time_ms: Value,
    node: Value,
    by: Value,
    verb: Value,
    /// Only for changes of accounts of staff.
    #[serde(skip_serializing_if = "Value::is_null")]
    subject: Value,
    result: Value,
}

impl StaffAction {
    fn read(line: &str) -> Option<Self> {
        let mut record: Value = serde_json::from_str(line).ok()?;
        let act = record.get_mut("event")?.get_mut("administration")?.take();
        let is_about_staff = act["verb"].as_str().is_some_and(|verb| verb.starts_with("staff."));
        Some(Self {
            time_ms: record["time_ms"].take(),
            node: record["node"].take(),
            by: act["by"].clone(),
            verb: act["verb"].clone(),
            subject: act["subject"].as_str().filter(|_| is_about_staff).map(without_people).into(),
            result: act["result"].clone(),
        })
    }
}

/// The actions of staff in the period, newest first. `complete` is false if there were more.
async fn staff_actions(privacy: &PrivacyService, period: Period) -> Result<Value, OperatorRefusal> {
    let mut actions = Vec::new();
    let mut gaps: BTreeSet<LogGap> = BTreeSet::new();
    let mut complete = false;
    let mut until_ms = period.until_ms.saturating_sub(1);
    for _ in 0..PAGES {
        let query = RecordsQuery {
            user: None,
            ip: None,
            by: None,
            log: Some(LogName::Admin),
            since_ms: period.since_ms,
            until_ms,
            limit: RECORDS_FOUND,
            opened: true,
        };
        let found = privacy.records().find(&query).await;
        let (mut found, lacking) =
            found.map_err(|code| OperatorRefusal::new(code, "cannot read the audit logs yet: try again soon"))?;
        let next_ms = next_page(&mut found, RECORDS_FOUND);
        gaps.extend(lacking);
        actions.extend(found.iter().filter_map(|record| StaffAction::read(&record.line)));
        complete = next_ms.is_none();
        let Some(next_ms) = next_ms else { break };
        until_ms = next_ms;
    }
    Ok(json!({ "complete": complete, "missing_nodes": LogGap::nodes(&gaps), "gaps": gaps, "actions": actions }))
}

/// The first page of the package.
fn index(cluster: &str, period: Period, shown: &EvidencePack, files: &[(String, Vec<u8>)]) -> String {
    let count = |wanted: Option<bool>| shown.promises.values().filter(|holds| **holds == wanted).count();
    let from = match period.since_ms {
        0 => "the beginning".to_owned(),
        since_ms => display_utc(since_ms),
    };
    let links: String = files.iter().map(|(name, _)| format!("<li><a href=\"{name}\">{name}</a>\n")).collect();
    format!(
        "{}<h1>Evidence</h1>\n<p>Of the cluster {}, from {from} to {}.\n<p>Promises of the privacy policy: {} kept, {} \
         broken, {} with nothing to see yet.\n<ul>\n{links}<li><a href=\"proof/checkpoints.json\">proof/checkpoints.json\
         </a>: what the nodes have signed of each log\n</ul>\n<p>Records of the logs are below logs/. \
         manifest.json has the SHA-256 of every file, and manifest.sig.json its signature. This command verifies both: \
         <code>campanile evidence verify PACKAGE</code>\n",
        head("Evidence"),
        escaped(cluster),
        display_utc(period.until_ms),
        count(Some(true)),
        count(Some(false)),
        count(None)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_begins_before_it_ends_and_ends_by_now() {
        let read = |text: &str| {
            let query = web::Query::<Vec<(String, String)>>::from_query(text).unwrap();
            period(&query, 1_000).map(|Period { since_ms, until_ms }| (since_ms, until_ms)).ok()
        };
        assert_eq!(read(""), Some((0, 1_000)));
        assert_eq!(read("since_ms=5&until_ms=900&for=age1x"), Some((5, 900)));
        assert_eq!(read("since_ms=5&until_ms=9000"), Some((5, 1_000)));
        for wrong in ["since_ms=900&until_ms=900", "since_ms=2000", "since_ms=today"] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_mute_names_no_user() {
        let mute = json!({ "rule": "A01", "value": "eve", "owner": "ann", "reason": "eve travels", "until_ms": 9 });
        let mut mute: Mute = serde_json::from_value(mute).unwrap();
        hide_subject(&mut mute);
        assert!(mute.value.is_some() && !json!(mute).to_string().contains("eve"));
    }

    #[test]
    fn an_action_names_accounts_of_staff_and_no_users() {
        let line = |verb: &str| {
            json!({ "time_ms": 7, "node": 1, "event": { "administration": {
                "by": "staff ann", "verb": verb, "subject": "name=ben", "result": "done", "ip": "127.0.0.1",
            } } })
        };
        let read = |verb| json!(StaffAction::read(&line(verb).to_string()).unwrap());
        assert_eq!(read("staff.add")["subject"], "name=ben");
        assert!(read("user.erase").get("subject").is_none() && read("user.erase")["by"] == "staff ann");
        assert!(StaffAction::read(r#"{"event":{"opened":{}}}"#).is_none());
    }
}
