//! Collects the evidence of an incident, and searches for other activity of the attacker.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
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
use security::incident::facts::StrangerLogin;
use security::journal::open_personal;
use security::playbook::decide::{INCOMPLETE, STRANGER_LOGINS};
use security::playbook::{Context, PlaybookEffect};
use security::record::{Administration, AdministrationResult, LoginResult, Method, Visit};
use security::response::words::IncidentText;
use security::response::{ActionError, StepResult};
use storage::audit::{self, LogName, Proved};
use tokio::time::sleep;
use uuid::Uuid;

use super::NotifierInner;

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

/// Reads a value of [`STRANGER_LOGINS`]: the user, the time in Unix milliseconds, and the place.
pub(crate) fn parse_login(text: &str) -> Option<(String, StrangerLogin)> {
    let mut parts = text.splitn(3, ' ');
    let user = parts.next()?.to_owned();
    let time_ms = parts.next()?.parse().ok()?;
    Some((user, StrangerLogin { time_ms, place: parts.next().unwrap_or_default().to_owned(), is_certain: true }))
}

/// The first login of each user from each address on a new device: its time and its place.
#[derive(Default)]
struct StrangerLogins {
    /// Who guesses passwords gets no token by it.
    only_passwords: bool,
    first: BTreeMap<(String, IpAddr), (u64, String)>,
    /// Users who came from the same addresses on their own devices.
    on_known_devices: BTreeSet<UserId>,
    /// The network of the newest alert, until a login from it is found. Those of earlier alerts say nothing about it.
    awaited: Option<IpNet>,
}

impl StrangerLogins {
    /// True if the record shows that its visitor was in the account.
    fn counts(&self, what: &RecordedEvent) -> bool {
        match what {
            RecordedEvent::Login { result: LoginResult::Refused { .. }, .. } => false,
            RecordedEvent::Login { method: Method::Password | Method::Kept, .. } => true,
            _ => !self.only_passwords,
        }
    }

    fn add(&mut self, visit: &Visit, time_ms: u64) {
        let Some(user) = &visit.user else { return };
        let key = (user.to_string(), visit.ip);
        if visit.new_device == Some(false) {
            self.on_known_devices.insert(user.clone());
        } else if self.first.get(&key).is_none_or(|(first_ms, _)| time_ms < *first_ms) {
            self.first.insert(key, (time_ms, place(visit)));
        }
    }
}

/// The place of a login, as far as it is known: city, provider, address.
fn place(visit: &Visit) -> String {
    let ip = visit.ip.to_canonical().to_string();
    let network = visit.network.as_ref().map(|network| [network.city.as_str(), network.isp.as_str()]);
    let named = network.into_iter().flatten().chain([ip.as_str()]).filter(|part| !part.is_empty());
    named.collect::<Vec<_>>().join(", ")
}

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
        let mut pivot = Pivot::new(clues(context, &from), names_suspects);
        let victims = args.get("victims").and_then(|victims| victims.first());
        let mut logins =
            StrangerLogins { only_passwords: victims.is_some_and(|of| of == "passwords"), ..StrangerLogins::default() };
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
            let users = values.get("subjects").cloned().unwrap_or_default();
            let of_victims = logins.first.iter().filter(|((user, _), _)| users.contains(user));
            let mut found: Vec<_> = of_victims.map(|((user, _), login)| (login, user)).collect();
            // If the list is too long for the incident, the earliest login is kept.
            found.sort();
            let found = found.into_iter().map(|((time_ms, place), user)| format!("{user} {time_ms} {place}")).collect();
            values.insert(STRANGER_LOGINS.to_owned(), found);
            values.extend((!missing.is_empty()).then(|| (INCOMPLETE.to_owned(), vec!["yes".to_owned()])));
            let spared = logins.on_known_devices.iter().filter(|user| !users.contains(&user.to_string())).count();
            if spared > 0 {
                note.push_str(&format!(
                    "; {spared} users came from there on devices that they had before, and are left alone"
                ));
            }
        }
        Ok(StepResult { values, note })
    }

    /// Passes the matching logins of all nodes to the pivot, and returns their number.
    async fn search_logins(
        &self,
        query: &EvidenceQuery,
        (pivot, logins): (&mut Pivot, &mut StrangerLogins),
        missing: &mut Vec<String>,
    ) -> usize {
        let mut records_read = 0;
        let mut observe = |found: Records| {
            records_read += found.records.len();
            let origin = found.anchor.as_ref().map(|anchor| anchor.origin().to_owned()).unwrap_or_default();
            for (visit, what, time_ms) in found.records.iter().filter_map(|one| self.visit(&origin, one)) {
                // The end of a session does not say whether its device was the user's own.
                if logins.only_passwords && !matches!(what, RecordedEvent::Login { .. }) {
                    continue;
                }
                logins.awaited.take_if(|network| network.contains(&visit.ip.to_canonical()));
                let is_in = logins.counts(&what);
                pivot.observe(&visit, is_in);
                if is_in && pivot.is_connected(&visit) {
                    logins.add(&visit, time_ms);
                }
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

#[cfg(test)]
mod tests {
    #[test]
    fn a_mangled_login_is_refused_or_keeps_its_user_and_place() {
        crate::mangled::each_text(&["ann 1800000000000 Bad Ems, 192.0.2.1", "ann 5"], |text| {
            let Some((user, login)) = super::parse_login(text) else { return false };
            assert!(text.starts_with(&format!("{user} ")) && text.ends_with(&login.place));
            true
        });
    }
}
