//! Collects the evidence of an incident, and searches for other activity of the attacker.

use std::time::Duration;

use chat::command::ClusterCommand;
use chat::ids::{AppId, DeviceId, NodeId, UserId};
use chat::incident::{IncidentCommand, Initiator};
use chat::limits;
use ipnet::IpNet;
use node_base::clock::unix_ms;
use security::data::Millis;
use security::envelope::{Index, RecordSkeleton, RecordedEvent};
use security::evidence::age::AgeRecipient;
use security::evidence::inquiry::Records;
use security::evidence::{Clue, EvidenceQuery, PackageRequest, Pivot};
use security::journal::open_personal;
use security::playbook::decide::INCOMPLETE;
use security::playbook::{Context, PlaybookEffect};
use security::record::{Administration, AdministrationResult, Visit};
use security::response::words::IncidentText;
use security::response::{ActionError, StepResult};
use storage::audit::{self, LogName, Proved};
use tokio::time::sleep;
use uuid::Uuid;

use super::NotifierInner;
use super::victims::FoundLogins;

/// The period in which other activity of an attacker is searched.
const SEARCH_BACK_MS: u64 = 7 * 24 * 3_600 * 1_000;
/// A record is found when it is signed and its cosignatures are stored. Each takes up to a second; an alert is faster.
const CHECKPOINT_DELAY: Duration = Duration::from_millis(limits::AUDIT_CHECKPOINT_MS * 5 / 2);
/// Number of searches for the record of the event that caused the alert, if none is found.
const ATTEMPTS: u32 = 5;
/// The period of evidence before an incident, if the playbook names none.
const DEFAULT_EVIDENCE_MS: u64 = 24 * 3_600 * 1_000;
const DEFAULT_DEPTH: u32 = 2;
/// Maximum number of steps from clue to clue.
const DEPTH_MAX: u32 = 4;

/// The clues in the context (`alert.networks`, `alert.subjects` …), of the kinds in `from`.
fn clues(context: &Context, from: &[String]) -> Vec<Clue> {
    let values = |name: &str| {
        let name = match name {
            "ip" => "alert.networks".to_owned(),
            "app" | "staff" => format!("alert.{name}"),
            name => format!("alert.{name}s"),
        };
        context.values.get(&name).cloned().unwrap_or_default()
    };
    let app = values("app").first().and_then(|app| AppId::new(app.as_str()).ok());
    let mut clues = Vec::new();
    for name in from {
        for value in values(name) {
            clues.extend(match name.as_str() {
                "ip" => value.parse().ok().map(|net: IpNet| match net.prefix_len() == net.max_prefix_len() {
                    true => Clue::Ip(net.addr()),
                    false => Clue::Net(net),
                }),
                "device" => app.clone().zip(DeviceId::new(value).ok()).map(|(app, device)| Clue::Device(app, device)),
                "subject" => app.clone().zip(UserId::new(value).ok()).map(|(app, user)| Clue::User(app, user)),
                "staff" => Some(Clue::Staff(value)),
                // The logs have no index of fingerprints, texts and nodes.
                _ => None,
            });
        }
    }
    clues
}

impl NotifierInner {
    fn nodes(&self) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = self.cluster.reached().into_iter().map(|(node, _)| node).collect();
        nodes.push(self.cluster.node());
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Searches the logins of all nodes for the clues, and for others that these lead to.
    pub(super) async fn pivot(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let args = &effect.action.args;
        let from = args.get("from").cloned().unwrap_or_default();
        let depth =
            args.get("depth").and_then(|depth| depth.first()?.parse().ok()).unwrap_or(DEFAULT_DEPTH).min(DEPTH_MAX);
        let names_suspects = from.iter().any(|name| matches!(name.as_str(), "subject" | "staff"));
        let shared = context.shared.iter().filter_map(|network| Some(network.parse::<IpNet>().ok()?.addr()));
        let mut pivot = Pivot::new(clues(context, &from), names_suspects).with_shared(shared);
        let victims = args.get("victims").and_then(|victims| victims.first());
        let mut logins = FoundLogins::default();
        logins.only_passwords = victims.is_some_and(|of| of == "passwords");
        let newest = context.values.get("alert.networks").and_then(|networks| networks.last()?.parse().ok());
        logins.awaited = newest.filter(|_| logins.only_passwords);
        let now_ms = unix_ms();
        let mut records_read = 0;
        let mut missing = Vec::new();
        for round in 0..depth {
            let next = pivot.take_next();
            if next.is_empty() {
                break;
            }
            let indexes: Vec<Index> = next.iter().map(|clue| clue.index(&self.index)).collect();
            let query = EvidenceQuery { since_ms: now_ms.saturating_sub(SEARCH_BACK_MS), until_ms: u64::MAX, indexes };
            self.record_access(effect, "evidence.search", next.len()).await?;
            // Users of a drill have no logins.
            let is_alert = round == 0 && !effect.drill && !context.drill;
            let read_before = records_read;
            for _ in 0..if is_alert { ATTEMPTS } else { 1 } {
                if is_alert {
                    sleep(CHECKPOINT_DELAY).await;
                    missing.clear();
                }
                let found = self.search_logins(&query, (&mut pivot, &mut logins), &mut missing).await;
                records_read = read_before + found;
                if found > 0 && logins.awaited.is_none() {
                    break;
                }
            }
        }
        let mut note = format!("{records_read} logins were searched");
        if !missing.is_empty() {
            note.push_str(&format!("; not all nodes responded: {}", missing.join(", ")));
        }
        let mut values = pivot.results();
        // The search finds accounts that an attacker used: those of victims, if the playbook says so.
        if victims.is_some() {
            let spared = logins.name_victims(&self.cluster, &pivot, &mut values).await;
            values.extend((!missing.is_empty()).then(|| (INCOMPLETE.to_owned(), vec!["yes".to_owned()])));
            if spared > 0 {
                note.push_str(&format!("; {spared} users came from there on devices of their own, and are left alone"));
            }
        }
        Ok(StepResult { values, note })
    }

    /// Passes the matching logins of all nodes to the pivot, and returns their number.
    async fn search_logins(
        &self,
        query: &EvidenceQuery,
        (pivot, logins): (&mut Pivot, &mut FoundLogins),
        missing: &mut Vec<String>,
    ) -> usize {
        let mut records_read = 0;
        let mut observe = |found: Records| {
            records_read += found.records.len();
            let origin = found.anchor.as_ref().map(|anchor| anchor.origin().to_owned()).unwrap_or_default();
            for visit in found.records.iter().filter_map(|one| self.visit(&origin, one)) {
                logins.observe(pivot, visit);
            }
        };
        let limit = limits::PIVOT_RECORDS;
        let mut answered = Vec::new();
        for node in self.nodes() {
            match self.inquiries.records(&self.cluster, node, None, LogName::Login, query, limit).await {
                Ok(found) => {
                    answered.push(node);
                    observe(found);
                }
                Err(why) => missing.push(format!("node {node}: {why}")),
            }
        }
        let other = self.inquiries.other_logs(&self.cluster, &answered, query).await;
        missing.extend(other.gaps.iter().map(ToString::to_string));
        for copy in &other.copies {
            match self.inquiries.records_of_copy(&self.cluster, copy, LogName::Login, query, limit).await {
                Ok(found) => observe(found),
                Err(why) => missing.push(format!("copy {}: {why}", copy.source.path())),
            }
        }
        records_read
    }

    /// The decrypted visit in a record, what happened in it, and its time.
    fn visit(&self, origin: &str, proved: &Proved) -> Option<(Visit, RecordedEvent, u64)> {
        let record = audit::AuditRecord::read(&proved.skeleton, &proved.blob)?;
        let audit::RecordEntry::Event(facts) = &record.entry else { return None };
        let what = RecordSkeleton::decode(facts).ok()?.what;
        Some((open_personal(origin, &record, &self.vault)?.visit?, what, record.time_ms))
    }

    /// Records that personal records will be opened. This comes first.
    async fn record_access(&self, effect: &PlaybookEffect, verb: &str, clues: usize) -> Result<(), ActionError> {
        let key = &effect.key;
        let act = Administration {
            act: Uuid::now_v7(),
            by: format!("playbook {}", key.playbook),
            ip: std::net::Ipv4Addr::LOCALHOST.into(),
            port: 0,
            user_agent: String::new(),
            verb: verb.to_owned(),
            subject: format!("incident={} step={} clues={clues}", key.incident, key.step),
            result: AdministrationResult::Done,
        };
        self.security
            .administration(act)
            .await
            .map_err(|error| ActionError(format!("{error}: the step must be recorded before it is done")))
    }

    /// Makes an evidence package at once, before records expire, and adds its hash to the incident's history.
    pub(super) async fn snapshot(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let arg = |name: &str| effect.action.args.get(name).and_then(|values| values.first());
        // `-24h/+0`: from 24 hours before the incident until now.
        let back = arg("window").and_then(|window| Millis::parse(window.split('/').next()?.strip_prefix('-')?).ok());
        let key = &effect.key;
        let name = format!(
            "incident-{}-{}-{}",
            key.incident,
            key.playbook.replace(|c: char| !c.is_ascii_alphanumeric(), "_"),
            key.step
        );
        let mut indexes = self.indexes(context);
        for user in effect.action.args.get("subjects").into_iter().flatten() {
            let app = context.values.get("alert.app").and_then(|apps| AppId::new(apps.first()?.as_str()).ok());
            indexes.extend(
                app.zip(UserId::new(user.as_str()).ok()).map(|(app, user)| Clue::User(app, user).index(&self.index)),
            );
        }
        self.record_access(effect, "evidence.snapshot", indexes.len()).await?;
        if !effect.drill && !context.drill {
            sleep(CHECKPOINT_DELAY).await;
        }
        let by = format!("playbook {}", key.playbook);
        let back_ms = back.map_or(DEFAULT_EVIDENCE_MS, |back| back.0);
        let packed = self.pack(key.incident, back_ms, indexes, by, name, Vec::new()).await?;
        let values = [
            ("path".to_owned(), vec![packed.path.display().to_string()]),
            ("sha256".to_owned(), vec![storage::hex(&packed.content.sha256)]),
        ];
        let mut note = format!("{} records are in a package on node {}", packed.records, self.cluster.node());
        if !packed.missing.is_empty() {
            note.push_str(&format!("; missing: {}", packed.missing.join(", ")));
        }
        Ok(StepResult { values: values.into(), note })
    }

    /// The indexes of all users, devices and addresses in the context.
    fn indexes(&self, context: &Context) -> Vec<Index> {
        let from = ["ip", "device", "subject"].map(str::to_owned);
        clues(context, &from).iter().map(|clue| clue.index(&self.index)).collect()
    }

    /// `back_ms`: the period before the incident opened.
    pub(super) async fn pack(
        &self,
        incident: u64,
        back_ms: u64,
        indexes: Vec<Index>,
        by: String,
        name: String,
        recipients: Vec<AgeRecipient>,
    ) -> Result<security::evidence::PackedEvidence, ActionError> {
        let record = self.load_incident(incident).await?.record;
        let order = PackageRequest {
            incident,
            since_ms: record.opened_ms.saturating_sub(back_ms),
            until_ms: record.over_ms.unwrap_or(u64::MAX),
            indexes,
            by: by.clone(),
            name,
            recipients,
        };
        let packed = self.packer.pack(&order).await.map_err(|error| ActionError(error.to_string()))?;
        let text = self.incident_words.seal(&IncidentText::Text(format!("an evidence package was made for {by}")));
        let evidence = vec![packed.content.sha256];
        let note = IncidentCommand::Note { incident, by: Initiator::Machine, text, evidence };
        self.propose(ClusterCommand::Incident { command: Box::new(note) }).await?;
        Ok(packed)
    }

    /// The indexes of an incident's own alerts, for packages that an operator requests.
    pub(super) async fn indexes_of(&self, incident: u64) -> Result<Vec<Index>, ActionError> {
        let read_error = |why: &dyn std::fmt::Display| ActionError(format!("cannot read incident {incident}: {why}"));
        let meta = self.cluster.view(chat::ids::ShardId::META).ok_or_else(|| read_error(&"no metadata shard"))?;
        let lines = chat::state::incident::lines(&meta, incident).map_err(|error| read_error(&error))?;
        let mut indexes: Vec<Index> = Vec::new();
        for words in lines.iter().filter_map(|line| self.incident_words.open(&line.words)) {
            let IncidentText::Alert(alert) = words else { continue };
            let facts = &alert.facts;
            let app = alert.facts.app.as_deref().and_then(|app| AppId::new(app).ok());
            let device = facts.device.as_deref().and_then(|device| DeviceId::new(device).ok());
            let user = facts.subject.as_deref().and_then(|user| UserId::new(user).ok());
            let found = [
                facts.ip.map(Clue::Ip),
                app.clone().zip(device).map(|(app, device)| Clue::Device(app, device)),
                app.zip(user).map(|(app, user)| Clue::User(app, user)),
            ];
            for index in found.into_iter().flatten().map(|clue| clue.index(&self.index)) {
                if !indexes.contains(&index) {
                    indexes.push(index);
                }
            }
        }
        Ok(indexes)
    }
}
