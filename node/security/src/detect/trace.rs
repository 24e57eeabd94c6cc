//! Traces are the tests of rules. Each rule has at least one in which it fires, one in which it does not, and one
//! exactly at its threshold. They are data beside the rules, and operators run them after a change.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::LazyLock;

use chat::incident::Level;
use serde::Deserialize;

use super::engine::RuleEngine;
use super::rule::{RuleScope, Ruleset};
use super::signal::{AsnKind, Flag, Flags, GeoPoint, Kind, Signal, SignalFacts};
use crate::data::{self, DataError, Millis};

/// The traces of the shipped rules.
pub const SHIPPED: [(&str, &str); 5] = [
    ("traces/accounts.toml", include_str!("../data/traces/accounts.toml")),
    ("traces/sessions.toml", include_str!("../data/traces/sessions.toml")),
    ("traces/messages.toml", include_str!("../data/traces/messages.toml")),
    ("traces/data.toml", include_str!("../data/traces/data.toml")),
    ("traces/nodes.toml", include_str!("../data/traces/nodes.toml")),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TracesFile {
    case: Vec<TraceCase>,
}

/// The case that a trace shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceKind {
    Positive,
    Negative,
    /// Exactly at the threshold: one signal more or less changes the result.
    Boundary,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TraceCase {
    pub rule: String,
    pub shows: TraceKind,
    /// The expected number of alerts.
    pub fires: usize,
    /// The expected level of the last alert.
    level: Option<Level>,
    /// Facts of all steps.
    #[serde(default)]
    with: FactsFile,
    steps: Vec<TraceStep>,
}

/// Consecutive signals, or a time without any.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TraceStep {
    on: Option<Kind>,
    #[serde(default = "once")]
    times: u64,
    /// The time between two signals, and before the first one of this step.
    #[serde(default)]
    every: Millis,
    #[serde(default = "once")]
    count: u64,
    /// In texts, `{n}` is the number of the signal within its step.
    #[serde(default)]
    with: FactsFile,
}

fn once() -> u64 {
    1
}

#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct FactsFile {
    app: Option<String>,
    subject: Option<String>,
    staff: Option<String>,
    ip: Option<String>,
    asn: Option<u32>,
    asn_kind: Option<AsnKind>,
    country: Option<String>,
    at: Option<[f64; 2]>,
    device: Option<String>,
    client: Option<String>,
    tls: Option<String>,
    session: Option<String>,
    object: Option<String>,
    tag: Option<String>,
    reason: Option<String>,
    node: Option<u64>,
    amount: Option<u64>,
    share: Option<u64>,
    flags: Option<Vec<Flag>>,
}

/// An invalid trace, or one with an unexpected result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TraceError {
    #[error(transparent)]
    Data(#[from] DataError),
    #[error("{file}: case {number}: unknown rule {rule}")]
    NoRule { file: String, number: usize, rule: String },
    #[error("{file}: case {number} ({rule}, {shows:?}) fired {fired} times instead of {wanted}")]
    Fired { file: String, number: usize, rule: String, shows: TraceKind, fired: usize, wanted: usize },
    #[error("{file}: case {number} ({rule}) had level {found} instead of {wanted}")]
    Level { file: String, number: usize, rule: String, found: Level, wanted: Level },
    #[error("rule {rule} has no {shows:?} trace")]
    Missing { rule: String, shows: TraceKind },
}

/// Runs the traces of `files` (name, text) against `rules`. Returns all errors in order.
pub fn check(rules: &Arc<Ruleset>, files: &[(&str, &str)]) -> Vec<TraceError> {
    let mut errors = Vec::new();
    let mut kinds: BTreeMap<String, Vec<TraceKind>> = BTreeMap::new();
    for (file, text) in files {
        let cases = match data::read::<TracesFile>(file, text) {
            Ok(read) => read.case,
            Err(error) => {
                errors.push(error.into());
                continue;
            }
        };
        for (number, case) in (1..).zip(&cases) {
            kinds.entry(case.rule.clone()).or_default().push(case.shows);
            errors.extend(case.run(rules, file, number).err());
        }
    }
    for rule in &rules.rules {
        let has = kinds.get(&*rule.id).map(Vec::as_slice).unwrap_or_default();
        let needed = [TraceKind::Positive, TraceKind::Negative, TraceKind::Boundary];
        let missing = needed.into_iter().filter(|shows| !has.contains(shows));
        errors.extend(missing.map(|shows| TraceError::Missing { rule: rule.id.to_string(), shows }));
    }
    errors
}

/// The start time of traces, Unix milliseconds.
const BEGIN_MS: u64 = 1_800_000_000_000;

/// The signals of a shipped trace in which the rule fires, from [`BEGIN_MS`] on. None if all of them contain silence.
pub(crate) fn positive_signals(rule: &str) -> Option<Vec<Signal>> {
    // A drill asks for many rules.
    static POSITIVE: LazyLock<Vec<TraceCase>> = LazyLock::new(|| {
        let cases = SHIPPED
            .iter()
            .filter_map(|(file, text)| data::read::<TracesFile>(file, text).ok())
            .flat_map(|file| file.case);
        cases.filter(|case| case.shows == TraceKind::Positive && case.fires > 0).collect()
    });
    POSITIVE.iter().filter(|case| case.rule == rule).find_map(TraceCase::signals)
}

impl TraceCase {
    /// None if the trace contains silence.
    fn signals(&self) -> Option<Vec<Signal>> {
        let mut now_ms = BEGIN_MS;
        let mut signals = Vec::new();
        for step in &self.steps {
            let kind = step.on?;
            for n in 0..step.times {
                now_ms += if signals.is_empty() { 0 } else { step.every.0 };
                let facts = self.with.merged_with(&step.with).facts(n);
                signals.push(Signal { count: step.count, ..Signal::new(now_ms, kind, facts) });
            }
        }
        Some(signals)
    }

    fn run(&self, rules: &Arc<Ruleset>, file: &str, number: usize) -> Result<(), TraceError> {
        let file = file.to_owned();
        let rule = self.rule.clone();
        let Some(definition) = rules.rule(&self.rule) else {
            if super::file::names_retired_rule(&rule) {
                return Ok(());
            }
            return Err(TraceError::NoRule { file, number, rule });
        };
        let cluster = definition.scope == RuleScope::Cluster;
        let mut alerts = self.play(rules, false);
        alerts.retain(|(fired, _)| *fired == self.rule);
        if cluster {
            // The coordinator must come to the same result with the deltas of several nodes.
            let mut merged = self.play(rules, true);
            merged.retain(|(fired, _)| *fired == self.rule);
            if merged.len() != self.fires || alerts.is_empty() {
                alerts = merged;
            }
        }
        let fired = alerts.len();
        let wanted = self.fires;
        let shows = self.shows;
        if fired != wanted {
            return Err(TraceError::Fired { file, number, rule, shows, fired, wanted });
        }
        match (self.level, alerts.last()) {
            (Some(wanted), Some((_, found))) if *found != wanted => {
                Err(TraceError::Level { file, number, rule, found: *found, wanted })
            }
            _ => Ok(()),
        }
    }

    /// The alerts of the steps, on one node or on a coordinator with three nodes that take turns.
    fn play(&self, rules: &Arc<Ruleset>, spread: bool) -> Vec<(String, Level)> {
        let mut nodes: Vec<_> = (0..if spread { 3 } else { 1 }).map(|_| RuleEngine::new(Arc::clone(rules))).collect();
        let mut coordinator = RuleEngine::correlator(Arc::clone(rules));
        let mut now_ms = BEGIN_MS;
        let mut sent = 0;
        let mut exchanged_ms = BEGIN_MS;
        let mut alerts = Vec::new();
        for step in &self.steps {
            for n in 0..step.times {
                if sent > 0 || step.on.is_none() {
                    now_ms += step.every.0;
                }
                if spread && now_ms - exchanged_ms >= 1_000 {
                    alerts.extend(exchange_deltas(&mut nodes, &mut coordinator));
                    exchanged_ms = now_ms;
                }
                if let Some(kind) = step.on {
                    let facts = self.with.merged_with(&step.with).facts(n);
                    let signal = Signal { count: step.count, ..Signal::new(now_ms, kind, facts) };
                    let at = sent % nodes.len();
                    let own = nodes[at].observe(&signal);
                    alerts.extend(if spread { Vec::new() } else { own });
                    sent += 1;
                } else {
                    let silence = if spread { coordinator.tick(now_ms) } else { nodes[0].tick(now_ms) };
                    alerts.extend(silence);
                }
            }
        }
        if spread {
            alerts.extend(exchange_deltas(&mut nodes, &mut coordinator));
        }
        alerts.into_iter().map(|alert| (alert.rule, alert.level)).collect()
    }
}

fn exchange_deltas(nodes: &mut [RuleEngine], coordinator: &mut RuleEngine) -> Vec<super::Alert> {
    let deltas: Vec<_> = nodes.iter_mut().map(RuleEngine::take_delta).collect();
    coordinator.merge(&deltas).0
}

impl FactsFile {
    fn merged_with(&self, other: &Self) -> Self {
        macro_rules! either { ($($field:ident),*) => { Self { $($field: other.$field.clone().or_else(|| self.$field.clone())),* } } }
        either!(
            app, subject, staff, ip, asn, asn_kind, country, at, device, client, tls, session, object, tag, reason,
            node, amount, share, flags
        )
    }

    fn facts(&self, n: u64) -> SignalFacts {
        let text =
            |text: &Option<String>| text.as_ref().map(|text| text.replace("{n}", &n.to_string()).into_boxed_str());
        let ip = text(&self.ip).and_then(|ip| ip.parse::<IpAddr>().ok());
        SignalFacts {
            app: text(&self.app),
            subject: text(&self.subject),
            staff: text(&self.staff),
            ip,
            asn: self.asn,
            asn_kind: self.asn_kind,
            country: text(&self.country),
            place: self.at.map(|[latitude, longitude]| GeoPoint { latitude, longitude }),
            device: text(&self.device),
            client: text(&self.client),
            tls: text(&self.tls),
            session: text(&self.session),
            object: text(&self.object),
            tag: text(&self.tag),
            reason: self.reason.clone().map(Into::into),
            node: self.node,
            amount: self.amount.unwrap_or(0),
            share: self.share.unwrap_or(0),
            flags: self.flags.iter().flatten().fold(Flags::default(), |flags, flag| flags.with(*flag)),
        }
    }
}
