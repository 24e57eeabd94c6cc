//! The data about one incident: its record, its runs, and its opened lines. All of it comes from the cluster's state,
//! so that every coordinator has the same.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::incident::{Initiator, Level, StepStatus};
use chat::limits;
use chat::state::record::{Incident, IncidentLine, Line, Run};
use chat::state::{View, query};
use ipnet::IpNet;

use super::StepResult;
use super::tables::playbook_id;
use super::words::{IncidentSealer, IncidentText};
use crate::detect::attack::{AttackKind, source_name};
use crate::detect::{Alert, Field, Flag, SignalFacts};
use crate::playbook::decide::{AlertFacts, BY_ADDRESS, INCOMPLETE, STRANGER_LOGINS, merged_values};
use crate::playbook::file::PlaybookStep;
use crate::playbook::{Context, Playbook, dry_run};

/// Lines per read.
const LINES: usize = 200;
/// The pause between two times that a step is widened, in milliseconds, by the number of lines in the history: a long
/// attack must not fill it.
const WIDEN_PAUSES: [(u32, u64); 4] = [(300, 1_000), (700, 10_000), (1_200, 60_000), (u32::MAX, 600_000)];
/// The result of a step in which the coordinator records the targets.
pub const COVERED: &str = "covered";
/// A result with this name says that the step has told its targets. The playbook may have changed since.
pub const TOLD: &str = "told";

/// A run of a playbook, with its results.
#[derive(Debug, Clone, Default)]
pub(super) struct PlaybookRun {
    pub(super) run: Option<Run>,
    /// The first alarm that it answers, by its place in the incident.
    first_alarm: usize,
    /// The results of its steps, by number.
    results: BTreeMap<u16, StepResult>,
    /// For each step the targets on which it has acted, each with the time.
    pub(super) covered: BTreeMap<u16, BTreeMap<String, u64>>,
    /// The searches that could not read all logs the last time.
    pub(super) incomplete: BTreeSet<u16>,
    /// The incident's level when each step was done.
    pub(super) levels: BTreeMap<u16, Level>,
    /// The time of its last change, Unix milliseconds.
    pub(super) changed_ms: u64,
}

impl PlaybookRun {
    /// True if this run answers later alarms than the other one.
    pub(super) fn starts_after(&self, other: &Self) -> bool {
        self.first_alarm > other.first_alarm
    }
}

/// An alarm. Its alert is missing if it cannot be opened.
#[derive(Debug, Clone)]
pub(super) struct KnownAlarm {
    pub(super) at_ms: u64,
    pub(super) rule: String,
    /// It came with an incident that was merged into this one.
    pub(super) is_merged: bool,
    alert: Option<KnownAlert>,
}

#[derive(Debug, Clone)]
struct KnownAlert {
    facts: Arc<AlertFacts>,
    kind: Option<AttackKind>,
    /// The address or user that it is about.
    key: Vec<String>,
}

#[derive(Debug, Clone)]
pub(super) struct IncidentCase {
    pub(super) id: u64,
    pub(super) incident: Incident,
    pub(super) runs: BTreeMap<String, PlaybookRun>,
    /// What playbooks did in merged incidents.
    pub(super) merged_runs: Vec<(String, PlaybookRun)>,
    /// Those of merged incidents too.
    pub(super) alarms: Vec<KnownAlarm>,
    /// The highest confidence of all alerts, in thousandths.
    pub(super) confidence: u16,
    /// A person has changed the stage. After that, only people change it.
    pub(super) moved_by_person: bool,
    /// A person has graded the incident, and there was no alarm since.
    pub(super) graded_by_person: bool,
    /// The level of the last message to on-call staff about a higher level.
    pub(super) paged_level: Option<Level>,
    /// The level after the lines that were read.
    level: Option<Level>,
    lines_read: u32,
}

/// Inputs for decisions besides the incident.
#[derive(Debug, Clone, Default)]
pub(super) struct PlanInputs {
    /// Playbooks start by themselves after an alert.
    pub(super) automatic: bool,
    /// The number of users of each app.
    pub(super) users: BTreeMap<String, u64>,
    pub(super) nodes: u64,
    /// The number of people who can approve.
    pub(super) officers: Option<u8>,
    /// Nodes of which any one can be isolated: every shard keeps a majority.
    pub(super) dispensable: BTreeSet<String>,
    /// Addresses and users that staff has found innocent of a kind of attack. Nothing is done about them.
    pub(super) innocent: BTreeSet<(AttackKind, String)>,
}

impl IncidentCase {
    pub(super) fn new(id: u64, incident: Incident) -> Self {
        Self {
            id,
            incident,
            runs: BTreeMap::new(),
            merged_runs: Vec::new(),
            alarms: Vec::new(),
            confidence: 0,
            moved_by_person: false,
            graded_by_person: false,
            paged_level: None,
            level: None,
            lines_read: 0,
        }
    }

    /// Reads only the runs.
    pub(super) fn with_runs<V: View>(mut self, view: &V) -> Result<Self, V::Error> {
        for (name, run) in query::incident_runs(view, self.id)? {
            self.runs.entry(name).or_default().run = Some(run);
        }
        Ok(self)
    }

    /// Reads what has changed.
    pub(super) fn update<V: View>(&mut self, view: &V, sealer: &IncidentSealer) -> Result<(), V::Error> {
        let Some(incident) = query::incident(view, self.id)? else { return Ok(()) };
        self.incident = incident;
        // Every change of a run writes a line.
        if self.lines_read >= self.incident.lines {
            return Ok(());
        }
        while self.lines_read < self.incident.lines {
            let lines = query::incident_lines(view, self.id, self.lines_read, LINES)?;
            if lines.is_empty() {
                break;
            }
            self.lines_read += lines.len() as u32;
            for line in lines {
                if let Line::Took { from } = line.line {
                    self.take_alarms(view, sealer, from)?;
                }
                self.apply_line(line, sealer);
            }
        }
        for (name, run) in query::incident_runs(view, self.id)? {
            self.runs.entry(name).or_default().run = Some(run);
        }
        Ok(())
    }

    /// Adds the alarms of an incident that was merged into this one, and what its playbooks did: what is decided here is
    /// about the rest too.
    fn take_alarms<V: View>(&mut self, view: &V, sealer: &IncidentSealer, from: u64) -> Result<(), V::Error> {
        let mut waiting = vec![from];
        let mut seen = BTreeSet::from([self.id]);
        while let Some(id) = waiting.pop() {
            if !seen.insert(id) {
                continue;
            }
            let Some(incident) = query::incident(view, id)? else { continue };
            let mut merged = Self::new(id, incident);
            for line in query::incident_lines(view, id, 0, limits::INCIDENT_LINES as usize)? {
                if let Line::Took { from } = line.line {
                    waiting.push(from);
                }
                merged.apply_line(line, sealer);
            }
            let is_same_app = |alarm: &KnownAlarm| match (self.app(), alarm.app()) {
                (Some(own), Some(other)) => own == other,
                _ => true,
            };
            // The targets of steps are users of one app.
            let alarms: Vec<KnownAlarm> = merged.alarms.into_iter().filter(is_same_app).collect();
            self.alarms.extend(alarms.into_iter().map(|alarm| KnownAlarm { is_merged: true, ..alarm }));
            self.merged_runs.extend(merged.runs);
            self.confidence = self.confidence.max(merged.confidence);
        }
        Ok(())
    }

    fn app(&self) -> Option<&str> {
        self.alarms.iter().find_map(KnownAlarm::app)
    }

    fn add_alarm(&mut self, at_ms: u64, rule: String, words: Option<IncidentText>) {
        let alert = if let Some(IncidentText::Alert(alert)) = words { Some(alert) } else { None };
        if let Some(alert) = &alert {
            self.confidence = self.confidence.max(alert.confidence);
            self.level = self.level.into_iter().chain([alert.level]).min();
        }
        let alert = alert.map(|alert| KnownAlert::new(&alert, at_ms));
        self.alarms.push(KnownAlarm { at_ms, rule, is_merged: false, alert });
    }

    fn apply_line(&mut self, entry: IncidentLine, sealer: &IncidentSealer) {
        let IncidentLine { at_ms, by, line, words: sealed, .. } = entry;
        let by_person = matches!(by, Initiator::Person(_));
        match line {
            Line::Alarm { rule } => {
                self.add_alarm(at_ms, rule, sealer.open(&sealed));
                self.graded_by_person = false;
            }
            Line::Moved { .. } => self.moved_by_person |= by_person,
            Line::Graded { internal, .. } => {
                self.graded_by_person = by_person;
                self.level = Some(internal);
            }
            Line::Note => {
                if let Some(IncidentText::Paged { level }) = sealer.open(&sealed) {
                    self.paged_level = Some(level);
                }
            }
            Line::RunStarted { playbook, .. } => {
                // An earlier run has answered the alarms that came before its last change.
                let answered_ms = self.runs_of(playbook_id(&playbook)).map(|(_, run)| run.changed_ms).max();
                let is_new = |alarm: &KnownAlarm| answered_ms.is_none_or(|answered_ms| alarm.at_ms > answered_ms);
                let last = self.alarms.len().saturating_sub(1);
                let first_alarm = self.alarms.iter().position(is_new).unwrap_or(last);
                self.runs.insert(playbook, PlaybookRun { first_alarm, changed_ms: at_ms, ..PlaybookRun::default() });
            }
            Line::Step { playbook, step, status, .. } => {
                let level = self.level.unwrap_or(self.incident.internal);
                let run = self.runs.entry(playbook).or_default();
                run.changed_ms = at_ms;
                if status != StepStatus::Done {
                    return;
                }
                run.levels.insert(step, level);
                if let Some(IncidentText::Given(given)) = sealer.open(&sealed) {
                    let covered = given.values.get(COVERED).into_iter().flatten().map(|target| (target.clone(), at_ms));
                    run.covered.entry(step).or_default().extend(covered);
                    run.incomplete.remove(&step);
                    run.incomplete.extend(given.values.contains_key(INCOMPLETE).then_some(step));
                    let earlier = run.results.remove(&step).unwrap_or_default();
                    run.results.insert(step, after_earlier(earlier, given));
                }
            }
            _ => {}
        }
    }

    /// The alarms that a run answers, without those about the innocent.
    fn alarms_of<'c>(&'c self, playbook: &'c Playbook, inputs: &'c PlanInputs) -> impl Iterator<Item = &'c KnownAlert> {
        let first = self.runs.get(&playbook.id).map_or(0, |run| run.first_alarm);
        let later_runs = self.runs_of(playbook_id(&playbook.id)).map(|(_, run)| run.first_alarm);
        let end = later_runs.filter(|later| *later > first).min().unwrap_or(self.alarms.len());
        let alarms = self.alarms.get(first..end).unwrap_or_default().iter();
        let is_innocent = |alert: &&KnownAlert| {
            let mut named = alert.key.iter().filter_map(|value| Some((alert.kind?, value.clone())));
            named.any(|judged| inputs.innocent.contains(&judged))
        };
        alarms
            .filter(|alarm| playbook.is_triggered_by(&alarm.rule))
            .filter_map(|alarm| alarm.alert.as_ref())
            .filter(move |alert| !is_innocent(alert))
    }

    /// The context in which the steps of a run are decided.
    pub(super) fn context(&self, playbook: &Playbook, inputs: &PlanInputs) -> Context {
        let run = self.runs.get(&playbook.id);
        let alerts: Vec<&KnownAlert> = self.alarms_of(playbook, inputs).collect();
        let facts: Vec<Arc<AlertFacts>> = alerts.iter().map(|alert| alert.facts.clone()).collect();
        let mut values = merged_values(facts.iter().map(|alert| &**alert));
        for (step, given) in run.into_iter().flat_map(|run| &run.results) {
            let Some(step) = playbook.steps.get(usize::from(*step)) else { continue };
            let cleared = cleared_users(given, inputs);
            let kept = |all: &[String]| all.iter().filter(|one| !cleared.contains(one.as_str())).cloned().collect();
            let named = given.values.iter().map(|(name, values)| (format!("{}.{name}", step.id), kept(values)));
            values.extend(named);
        }
        let category = serde_json::to_value(self.incident.category).unwrap_or_default();
        values.extend(category.as_str().map(|code| ("incident.category".to_owned(), vec![code.to_owned()])));
        let mut numbers = facts.first().map(|alert| alert.numbers.clone()).unwrap_or_default();
        numbers.insert("impact.subjects".to_owned(), self.incident.subjects as f64);
        let app = values.get("alert.app").and_then(|apps| apps.first());
        let users = match app {
            Some(app) => inputs.users.get(app).copied().unwrap_or_default(),
            None => inputs.users.values().sum(),
        };
        let shared = facts.iter().flat_map(|alert| shared_networks(alert)).collect();
        let lines = self.incident.lines;
        let pause_ms = WIDEN_PAUSES.iter().find(|(below, _)| lines < *below).map(|(_, pause_ms)| *pause_ms);
        Context {
            incident: self.id,
            level: Some(self.incident.internal),
            values,
            numbers,
            users,
            dispensable: inputs.dispensable.clone(),
            shared,
            officers: inputs.officers,
            drill: self.incident.drill,
            false_alarm: crate::response::planner::is_false_alarm(self.incident.stage),
            alerts: facts,
            covered: run.map(|run| run.covered.clone()).unwrap_or_default(),
            incomplete: run.map(|run| run.incomplete.clone()).unwrap_or_default(),
            widen_after_ms: pause_ms.filter(|_| !self.incident.stage.is_over()),
        }
    }

    /// True if a rule or a search has found accounts that a stranger got into.
    pub(super) fn has_entered_accounts(&self) -> bool {
        if self.alarms.iter().any(|alarm| ["A05", "A07", "A08"].iter().any(|family| alarm.rule.starts_with(family))) {
            return true;
        }
        let results = self.runs.values().flat_map(|run| run.results.values());
        results.filter_map(|given| given.values.get(STRANGER_LOGINS)).any(|logins| !logins.is_empty())
    }

    /// The number of accounts that a stranger got into, as far as rules and searches have found them.
    pub(super) fn entered_accounts(&self) -> u64 {
        let results = self.runs.values().flat_map(|run| run.results.values());
        let of_victims =
            results.filter(|given| given.values.get(STRANGER_LOGINS).is_some_and(|logins| !logins.is_empty()));
        let found = of_victims.filter_map(|given| given.values.get("subjects"));
        let alerted = self.alarms.iter().filter_map(|alarm| alarm.alert.as_ref()?.facts.values.get("alert.entered"));
        found.chain(alerted).flatten().collect::<BTreeSet<_>>().len() as u64
    }

    /// Runs of the playbook so far.
    pub(super) fn runs_of<'c>(&'c self, playbook: &'c str) -> impl Iterator<Item = (&'c String, &'c PlaybookRun)> {
        self.runs.iter().filter(move |(name, _)| playbook_id(name) == playbook)
    }
}

/// The result of a step that was widened. Earlier values stay first, in their order: people have approved those.
fn after_earlier(earlier: StepResult, mut given: StepResult) -> StepResult {
    for (name, mut before) in earlier.values {
        let values = given.values.entry(name).or_default();
        let new: Vec<String> = values.iter().filter(|value| !before.contains(value)).cloned().collect();
        before.extend(new);
        *values = before;
    }
    given
}

impl KnownAlert {
    fn new(alert: &Alert, at_ms: u64) -> Self {
        let numbers =
            [("alert.confidence", f64::from(alert.confidence) / 1_000.0), ("alert.repeats", f64::from(alert.repeats))];
        let numbers = numbers.map(|(name, number)| (name.to_owned(), number)).into();
        let facts = AlertFacts { at_ms, values: alert_values(alert), numbers };
        Self {
            facts: Arc::new(facts),
            kind: AttackKind::of(alert.family()),
            key: alert.key.iter().map(|(_, value)| source_name(value)).collect(),
        }
    }
}

fn shared_networks(alert: &AlertFacts) -> impl Iterator<Item = String> {
    alert
        .values
        .get("alert.networks")
        .filter(|_| alert.values.contains_key("alert.address"))
        .into_iter()
        .flatten()
        .cloned()
}

/// The users whom a search suspects only for an address that staff has found innocent.
fn cleared_users<'r>(found: &'r StepResult, inputs: &PlanInputs) -> BTreeSet<&'r str> {
    let pairs = found.values.get(BY_ADDRESS).into_iter().flatten().filter_map(|pair| pair.split_once(' '));
    let is_innocent = |address: &str| inputs.innocent.contains(&(AttackKind::Accounts, source_name(address)));
    pairs.filter(|(_, address)| is_innocent(address)).map(|(user, _)| user).collect()
}

/// The steps with which playbooks answer one alert without asking anybody, each with its targets. It leaves out those
/// whose targets a search finds.
pub fn automatic_steps<'p>(playbooks: &'p [Playbook], alert: &Alert) -> Vec<(&'p PlaybookStep, Vec<String>)> {
    let facts = KnownAlert::new(alert, alert.at_ms).facts;
    let values = facts.values.clone();
    let numbers = facts.numbers.clone();
    let shared = shared_networks(&facts).collect();
    let context = Context { level: Some(alert.level), values, numbers, shared, ..Context::default() };
    let answering = playbooks.iter().filter(|playbook| playbook.is_triggered_by(&alert.rule));
    let steps = answering.flat_map(|playbook| playbook.steps.iter().zip(dry_run(playbook, &context)));
    let automatic = steps.filter(|(_, preview)| preview.holds && preview.approvers == 0 && !preview.targets.is_empty());
    automatic.map(|(step, preview)| (step, preview.targets)).collect()
}

impl KnownAlarm {
    fn app(&self) -> Option<&str> {
        self.alert.as_ref()?.facts.values.get("alert.app")?.first().map(String::as_str)
    }
}

/// The variables `$alert.…` of playbooks. Users, groups and the like belong to `alert.app`. Networks are written as
/// `203.0.113.9/32`, sessions as in audit logs.
fn alert_values(alert: &Alert) -> BTreeMap<String, Vec<String>> {
    let facts = &alert.facts;
    let networks = alert.field_values(Field::Ip, facts.ip.map(|ip| ip.to_string()).as_deref());
    let objects = alert.field_values(Field::Object, facts.object.as_deref());
    let tags = alert.field_values(Field::Tag, facts.tag.as_deref());
    let node = facts.node.map(|node| node.to_string()).into_iter().collect();
    let one = |text: &str| vec![text.to_owned()];
    let all = [
        ("rule", one(&alert.rule)),
        ("severity", one(alert.severity.name())),
        ("app", alert.field_values(Field::App, facts.app.as_deref())),
        ("subjects", alert.subjects()),
        ("entered", if alert.family() == "A05" { alert.subjects() } else { Vec::new() }),
        ("staff", alert.field_values(Field::Staff, facts.staff.as_deref())),
        ("sessions", alert.field_values(Field::Session, facts.session.as_deref())),
        ("devices", alert.field_values(Field::Device, facts.device.as_deref())),
        ("networks", networks.iter().filter_map(|ip| subscriber_network(ip)).collect()),
        ("groups", objects.clone()),
        ("objects", objects),
        ("keys", tags.clone()),
        ("tags", tags),
        ("node", node),
        ("values", alert.values.clone()),
        ("asn_kind", facts.asn_kind.map(|kind| one(kind.name())).unwrap_or_default()),
        ("address", if facts.flags.has(Flag::SharedAddress) { one("shared") } else { Vec::new() }),
        ("device", if facts.flags.has(Flag::NewDevice) { one("new") } else { Vec::new() }),
        ("reason", facts.reason.as_deref().map(one).unwrap_or_default()),
        ("fix_within", if alert.family() == "V01" { one(fix_within(facts)) } else { Vec::new() }),
    ];
    let known = all.into_iter().filter(|(_, values)| !values.is_empty());
    known.map(|(name, values)| (format!("alert.{name}"), values)).collect()
}

/// The time in which a vulnerability must be repaired. It is shorter if the vulnerability is easier to use.
fn fix_within(facts: &SignalFacts) -> &'static str {
    match facts.amount {
        _ if facts.flags.has(Flag::Exploited) => "2d",
        90.. => "7d",
        70.. => "30d",
        _ => "90d",
    }
}

/// The network of a subscriber: one IPv4 address, or an IPv6 /64.
fn subscriber_network(ip: &str) -> Option<String> {
    let ip: std::net::IpAddr = ip.parse().ok()?;
    let bits = if ip.is_ipv4() { 32 } else { 64 };
    Some(IpNet::new(ip, bits).ok()?.trunc().to_string())
}
