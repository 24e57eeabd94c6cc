//! The rules engine: signals in, alerts out. Pure: the time comes with the signals, and equal signals give equal
//! alerts.

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::ids::NodeId;
use chat::limits;
use serde::{Deserialize, Serialize};

use super::alert::{Alert, AlertStanding, MeasuredTest};
use super::attack::AttackKind;
use super::delta::{Collector, DetectionDelta};
use super::rule::{Mute, RESET, Rule, RuleMeasure, RuleScope, Ruleset};
use super::shared::AddressUsers;
use super::signal::{Flag, Kind, Signal, SignalFacts};
use super::state::{KeyState, SignalMark};
use super::table::BoundedTable;

/// Statistics of a rule, to judge its quality.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleStats {
    /// Signals that counted for it.
    pub signals: u64,
    pub alerts: u64,
    /// Alerts while the rule was on trial, and while it was muted.
    pub shadowed: u64,
    pub muted: u64,
    /// Findings within the cool-down of an earlier alert.
    pub repeated: u64,
    /// Signals that an exception took out.
    pub allowed: u64,
    /// Keys with state, and those that were dropped too early.
    pub keys: usize,
    pub evicted: u64,
    /// Alerts that staff has confirmed, and refuted.
    pub confirmed: u64,
    pub refuted: u64,
}

impl RuleStats {
    /// The share of judged alerts that were right. None if none was judged.
    pub fn precision(&self) -> Option<f64> {
        let judged = self.confirmed + self.refuted;
        (judged > 0).then(|| self.confirmed as f64 / judged as f64)
    }
}

/// A delta was counted with another rule table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the delta is from another rule table")]
pub struct RulesetMismatch;

/// The rules of a node or of the coordinator, with their state.
#[derive(Debug)]
pub struct RuleEngine {
    rules: Arc<Ruleset>,
    /// For each kind of signal, the indexes of the rules that use it.
    by_kind: Vec<Vec<usize>>,
    tables: Vec<BoundedTable>,
    stats: Vec<RuleStats>,
    mutes: Vec<Mute>,
    /// Rules whose trial status differs from the table.
    trials: BTreeMap<String, bool>,
    /// None in the coordinator's engine.
    collector: Option<Collector>,
    addresses: AddressUsers,
    key: Vec<u8>,
}

impl RuleEngine {
    /// The engine of a node. It evaluates all rules on the node's own signals, also cluster-wide ones, so that an
    /// isolated node still detects attacks. It also collects counts for the coordinator.
    pub fn new(rules: Arc<Ruleset>) -> Self {
        Self::with(rules, Some(Collector::default()))
    }

    /// The engine of the coordinator. It evaluates cluster-wide rules on the counts of all nodes.
    pub fn correlator(rules: Arc<Ruleset>) -> Self {
        Self::with(rules, None)
    }

    fn with(rules: Arc<Ruleset>, collector: Option<Collector>) -> Self {
        let mut by_kind = vec![Vec::new(); Kind::ALL.len()];
        for (index, rule) in rules.rules.iter().enumerate() {
            for kind in &rule.on {
                if collector.is_some() || rule.scope == RuleScope::Cluster {
                    by_kind[*kind as usize].push(index);
                }
            }
        }
        let count = rules.rules.len();
        let tables = std::iter::repeat_with(BoundedTable::default).take(count).collect();
        let stats = vec![RuleStats::default(); count];
        let mutes = rules.mutes.clone();
        let key = Vec::new();
        Self {
            rules,
            by_kind,
            tables,
            stats,
            mutes,
            trials: BTreeMap::new(),
            collector,
            addresses: AddressUsers::default(),
            key,
        }
    }

    /// Sets the mutes besides those of the table.
    pub fn set_mutes(&mut self, mutes: impl IntoIterator<Item = Mute>) {
        self.mutes = self.rules.mutes.iter().cloned().chain(mutes).collect();
        // After a false alarm, its cool-down must not hide a real attack on the same account.
        for (rule, table) in self.rules.rules.iter().zip(&mut self.tables) {
            if AttackKind::of(rule.family()) == Some(AttackKind::Accounts) {
                table.keys().iter().for_each(|key| table.get(key).into_iter().for_each(|state| state.fired_ms = None));
            }
        }
    }

    /// Sets the rules whose trial status differs from the table.
    pub fn set_trials(&mut self, trials: BTreeMap<String, bool>) {
        self.trials = trials;
    }

    /// Evaluates a signal of this node.
    pub fn observe(&mut self, signal: &Signal) -> Vec<Alert> {
        let mut alerts = Vec::new();
        let marked = self.with_shared_address(signal);
        self.process(marked.as_ref().unwrap_or(signal), 0, &mut alerts);
        alerts
    }

    /// Learns who is at the signal's address. Returns the signal with the flag, if the address is shared.
    fn with_shared_address(&mut self, signal: &Signal) -> Option<Signal> {
        let Signal { at_ms, facts, .. } = signal;
        let ip = facts.ip?;
        if signal.kind == Kind::SessionOpened && facts.flags.has(Flag::KnownDevice) {
            self.addresses.note(ip, (&facts.app, &facts.subject), &facts.device, *at_ms);
        }
        let flags = facts.flags.with(Flag::SharedAddress);
        let marked = || Signal { facts: SignalFacts { flags, ..facts.clone() }, ..*signal };
        self.addresses.is_shared(ip, facts.asn_kind, *at_ms).then(marked)
    }

    /// Evaluates the rules that follow from an alert of another node or of the coordinator.
    pub fn on_alert(&mut self, alert: &Alert) -> Vec<Alert> {
        let mut alerts = Vec::new();
        if alert.standing == AlertStanding::Active {
            self.process(&alert_signal(alert), 1, &mut alerts);
        }
        alerts
    }

    fn process(&mut self, signal: &Signal, depth: usize, alerts: &mut Vec<Alert>) {
        if depth >= limits::DETECT_DEPTH {
            return;
        }
        let rules = Arc::clone(&self.rules);
        for at in 0..self.by_kind[signal.kind as usize].len() {
            let index = self.by_kind[signal.kind as usize][at];
            let rule = &rules.rules[index];
            let hits = rule.hits(signal);
            let mut key = std::mem::take(&mut self.key);
            if hits != 0 && rule.key(&signal.facts, &mut key) {
                let value = rule.counted_field.and_then(|of| signal.facts.to_text(of));
                let n = rule.weight(signal);
                let mark = SignalMark { at_ms: signal.at_ms, hits, n, value: value.as_deref(), facts: &signal.facts };
                self.apply_mark(index, rule, &key, &mark, depth, alerts);
            }
            self.key = key;
        }
    }

    fn apply_mark(
        &mut self,
        index: usize,
        rule: &Rule,
        key: &[u8],
        mark: &SignalMark<'_>,
        depth: usize,
        alerts: &mut Vec<Alert>,
    ) {
        if self.rules.allow.iter().any(|allow| allow.covers(rule, mark.facts, mark.at_ms)) {
            self.stats[index].allowed += 1;
            return;
        }
        if let (Some(collector), RuleScope::Cluster, Ok(number)) =
            (&mut self.collector, rule.scope, u16::try_from(index))
        {
            // Tests of locations and sequences need every signal with its facts.
            let needs_facts = |test: &super::rule::RuleTest| {
                matches!(test.measure, RuleMeasure::GeoVelocity { .. } | RuleMeasure::Temporal { .. })
            };
            collector.add(number, key, mark, rule.tests.iter().any(needs_facts));
        }
        self.stats[index].signals += 1;
        if let Some((measured, values, repeats)) = self.evaluate(index, rule, key, mark) {
            let finding = Finding { measured, values, repeats };
            let alert = self.new_alert(index, rule, mark.at_ms, mark.facts, finding);
            self.emit(rule, alert, depth, alerts);
        }
    }

    /// Counts the mark. Returns the results if the rule fires.
    fn evaluate(
        &mut self,
        index: usize,
        rule: &Rule,
        key: &[u8],
        mark: &SignalMark<'_>,
    ) -> Option<(Vec<MeasuredTest>, Vec<String>, u32)> {
        let table = &mut self.tables[index];
        if mark.hits == RESET && table.get(key).is_none() {
            return None;
        }
        let state = table.touch(key, limits::DETECT_STATE, mark.at_ms, || KeyState::new(rule));
        let before = state.weight();
        state.apply(rule, mark);
        let measured = if mark.hits == RESET { None } else { state.evaluate(rule, mark) };
        let fires = measured.is_some() && state.fire(rule, mark.at_ms);
        let values = if fires { state.values() } else { Vec::new() };
        let after = state.weight();
        let repeats = state.repeats;
        table.update_weight(before, after);
        match measured {
            Some(measured) if fires => Some((measured, values, repeats)),
            Some(_) => {
                self.stats[index].repeated += 1;
                None
            }
            None => None,
        }
    }

    /// Adds the alert, unless the rule only triggers others, and evaluates the rules that follow from it. Nothing follows
    /// from alerts of a muted rule, or of one on trial.
    fn emit(&mut self, rule: &Rule, alert: Alert, depth: usize, alerts: &mut Vec<Alert>) {
        let signal = (alert.standing == AlertStanding::Active).then(|| alert_signal(&alert));
        if !rule.feeds {
            alerts.push(alert);
        }
        if let Some(signal) = signal {
            self.process(&signal, depth + 1, alerts);
        }
    }

    fn new_alert(&mut self, index: usize, rule: &Rule, at_ms: u64, facts: &SignalFacts, finding: Finding) -> Alert {
        let key: Vec<_> = rule.group_by.iter().filter_map(|field| Some((*field, facts.to_text(*field)?))).collect();
        let muted = self.mutes.iter().any(|mute| mute.covers(rule, &key, facts, at_ms));
        let shadow = self.trials.get(&*rule.id).copied().unwrap_or(rule.shadow);
        let standing = if shadow {
            AlertStanding::Shadow
        } else if muted {
            AlertStanding::Muted
        } else {
            AlertStanding::Active
        };
        let stats = &mut self.stats[index];
        match standing {
            AlertStanding::Active => stats.alerts += 1,
            AlertStanding::Shadow => stats.shadowed += 1,
            AlertStanding::Muted => stats.muted += 1,
        }
        let mut contain = rule.contain.clone();
        for action in &mut contain {
            action.ttl_ms = action.ttl_ms.map(|ttl_ms| extended_ttl(ttl_ms, finding.repeats));
        }
        Alert {
            rule: rule.id.to_string(),
            version: self.rules.version,
            at_ms,
            standing,
            category: rule.category,
            level: rule.level_for(facts),
            severity: rule.severity,
            confidence: rule.confidence,
            key,
            measured: finding.measured,
            values: finding.values,
            values_of: rule.counted_field,
            facts: facts.clone(),
            contain,
            repeats: finding.repeats,
        }
    }

    /// Evaluates the rules about silence. Called about once a second.
    pub fn tick(&mut self, now_ms: u64) -> Vec<Alert> {
        self.tick_for_members(now_ms, |_| true)
    }

    /// Like [`Self::tick`], but the silence of a node that is no longer a member raises no alert.
    pub fn tick_for_members(&mut self, now_ms: u64, is_member: impl Fn(NodeId) -> bool) -> Vec<Alert> {
        let rules = Arc::clone(&self.rules);
        let mut alerts = Vec::new();
        for (index, rule) in rules.rules.iter().enumerate() {
            let is_own = self.collector.is_some() == (rule.scope == RuleScope::Node);
            if !is_own || !rule.tests.iter().any(|test| test.measure == RuleMeasure::Absence) {
                continue;
            }
            for key in self.tables[index].keys() {
                let silent = self.tables[index].get(&key).and_then(|state| state.take_silence(rule, now_ms));
                if let Some(facts) = silent.filter(|facts| facts.node.is_none_or(&is_member)) {
                    let window = rule.window_ms as f64;
                    let measured = vec![MeasuredTest { test: "absence".to_owned(), value: window, threshold: window }];
                    let finding = Finding { measured, values: Vec::new(), repeats: 0 };
                    let alert = self.new_alert(index, rule, now_ms, &facts, finding);
                    self.emit(rule, alert, 0, &mut alerts);
                }
            }
        }
        alerts
    }

    /// The counts since the last call, for the coordinator. Empty in the coordinator's own engine.
    pub fn take_delta(&mut self) -> DetectionDelta {
        self.collector.as_mut().map(|collector| collector.take(self.rules.digest)).unwrap_or_default()
    }

    /// Evaluates the counts of the nodes. Deltas of other rule tables are ignored; then the second value is an error.
    pub fn merge(&mut self, deltas: &[DetectionDelta]) -> (Vec<Alert>, Result<(), RulesetMismatch>) {
        let rules = Arc::clone(&self.rules);
        let usable = deltas.iter().filter(|delta| delta.ruleset == rules.digest);
        let mut marks: Vec<_> = usable
            .clone()
            .flat_map(|delta| &delta.keys)
            .flat_map(|key| key.marks.iter().map(move |mark| (key, mark)))
            .collect();
        marks.sort_by_key(|(_, mark)| mark.at_ms);
        let mut alerts = Vec::new();
        for (key, received) in marks {
            let index = usize::from(key.rule);
            let Some(rule) = rules.rules.get(index).filter(|rule| rule.scope == RuleScope::Cluster) else { continue };
            let facts = received.facts.as_deref().unwrap_or(&key.facts);
            let mark = SignalMark {
                at_ms: received.at_ms,
                hits: received.hits,
                n: received.n,
                value: received.value.as_deref(),
                facts,
            };
            self.apply_mark(index, rule, &key.key, &mark, 0, &mut alerts);
        }
        let all = usable.count() == deltas.len();
        (alerts, if all { Ok(()) } else { Err(RulesetMismatch) })
    }

    /// Staff has confirmed or refuted an alert of the rule.
    pub fn record_verdict(&mut self, rule: &str, right: bool) {
        if let Some(index) = self.rules.rules.iter().position(|one| *one.id == *rule) {
            let stats = &mut self.stats[index];
            *(if right { &mut stats.confirmed } else { &mut stats.refuted }) += 1;
        }
    }

    /// The statistics of each rule.
    pub fn stats(&self) -> Vec<(Arc<str>, RuleStats)> {
        let rules = self.rules.rules.iter().zip(&self.tables).zip(&self.stats);
        let full = |((rule, table), stats): ((&Rule, &BoundedTable), &RuleStats)| {
            (Arc::clone(&rule.id), RuleStats { keys: table.len(), evicted: table.evicted(), ..*stats })
        };
        rules.map(full).collect()
    }

    /// Signals that the coordinator did not get, because too many keys were waiting.
    pub fn lost_signals(&self) -> u64 {
        self.collector.as_ref().map_or(0, Collector::lost)
    }

    pub fn rules(&self) -> &Ruleset {
        &self.rules
    }
}

struct Finding {
    measured: Vec<MeasuredTest>,
    values: Vec<String>,
    repeats: u32,
}

/// The longest containment, in milliseconds.
const TTL_MS_MAX: u64 = 24 * 3_600 * 1_000;

/// Doubled with every repetition, to a day at most.
fn extended_ttl(ttl_ms: u64, repeats: u32) -> u64 {
    let doubled = ttl_ms.saturating_mul(1 << repeats.min(16));
    doubled.min(TTL_MS_MAX.max(ttl_ms))
}

/// The signal that an alert is for other rules.
fn alert_signal(alert: &Alert) -> Signal {
    let facts = SignalFacts { reason: Some(alert.rule.clone().into()), ..alert.facts.clone() };
    Signal::new(alert.at_ms, Kind::Alert, facts)
}
