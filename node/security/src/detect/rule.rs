//! Rules as the engine uses them. Their written form is in [`super::file`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::incident::{Category, Level};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::alert::{Alert, AlertContainment, Severity};
use super::attack::AttackKind;
use super::condition::{Condition, ConditionValue};
use super::signal::{AsnKind, Field, Flag, Kind, Signal, SignalFacts};
use crate::addresses::subscriber_prefix;

/// The fact or flag that a rule's condition checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConditionName {
    Field(Field),
    Flag(Flag),
}

impl ConditionName {
    pub(super) fn parse(text: &str) -> Option<Self> {
        Field::parse(text).map(Self::Field).or_else(|| Flag::parse(text).map(Self::Flag))
    }
}

/// Selects the signals that count.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Match {
    /// Empty: all kinds of the rule.
    pub(super) on: Vec<Kind>,
    pub(super) when: Vec<Condition<ConditionName>>,
}

impl Match {
    fn accepts(&self, signal: &Signal) -> bool {
        (self.on.is_empty() || self.on.contains(&signal.kind)) && all_hold(&self.when, &signal.facts)
    }
}

pub(super) fn all_hold(conditions: &[Condition<ConditionName>], facts: &SignalFacts) -> bool {
    conditions.iter().all(|condition| match condition.name {
        ConditionName::Field(field) => condition.holds(facts.value(field).as_ref()),
        ConditionName::Flag(flag) => condition.holds(Some(&ConditionValue::Flag(facts.flags.has(flag)))),
    })
}

/// The number of signals, or the time, that a test learns from before it can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Learning {
    pub(super) events: u64,
    pub(super) for_ms: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum RuleMeasure {
    /// At least so many signals in the window.
    EventCount { at_least: u64 },
    /// At least so many different values in the window.
    ValueCount { field: Field, at_least: u64 },
    /// At least so many changes of the value in the window: it goes back and forth.
    ValueChanges { field: Field, at_least: u64 },
    /// More than `capacity` at once, or more than one per `refill_ms` for long.
    Bucket { capacity: u64, refill_ms: u64 },
    /// The share of signals that the first match selects, once there are `at_least`.
    Ratio { at_least: u64, below: Option<f64>, above: Option<f64> },
    /// All steps in the window, in their order if `ordered`.
    Temporal { ordered: bool },
    /// A value that is new for the key.
    FirstSeen { field: Field, learning: Learning },
    /// The user changes the location faster than people travel.
    GeoVelocity { over_kmh: f64, over_km: f64, learning: Learning },
    /// No signal for longer than the window.
    Absence,
}

impl RuleMeasure {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::EventCount { .. } => "event_count",
            Self::ValueCount { .. } => "value_count",
            Self::ValueChanges { .. } => "value_changes",
            Self::Bucket { .. } => "bucket",
            Self::Ratio { .. } => "ratio",
            Self::Temporal { ordered: false } => "temporal",
            Self::Temporal { ordered: true } => "temporal_ordered",
            Self::FirstSeen { .. } => "first_seen",
            Self::GeoVelocity { .. } => "geo_velocity",
            Self::Absence => "absence",
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct RuleTest {
    pub(super) measure: RuleMeasure,
    /// One match, or one for each step of a sequence. Each has a bit in a mark, from `first_bit` on.
    pub(super) matches: Vec<Match>,
    pub(super) first_bit: u32,
}

/// The bit of a mark that resets the counts of its key.
pub(super) const RESET: u16 = 1 << 15;

/// The signals that a rule counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RuleScope {
    /// Those of one node.
    Node,
    /// Also those of all nodes together, on the coordinator.
    Cluster,
}

/// A rule. Of several tests, all must hold for the same key.
#[derive(Debug, Clone, PartialEq)]
pub struct Rule {
    pub id: Arc<str>,
    pub title: String,
    pub category: Category,
    pub level: Level,
    pub severity: Severity,
    /// Thousandths.
    pub confidence: u16,
    pub scope: RuleScope,
    pub shadow: bool,
    /// It only triggers other rules and gives no alerts of its own.
    pub feeds: bool,
    /// The user is asked first. Only if the user denies it, there is an incident.
    pub asks: bool,
    pub group_by: Vec<Field>,
    pub window_ms: u64,
    pub cool_down_ms: u64,
    pub contain: Vec<AlertContainment>,
    pub(super) on: Vec<Kind>,
    pub(super) when: Vec<Condition<ConditionName>>,
    pub(super) tests: Vec<RuleTest>,
    pub(super) reset: Vec<Match>,
    /// Factors for the thresholds, by the kind of network.
    pub(super) scale: BTreeMap<AsnKind, u64>,
    pub(super) adjust: Vec<(Vec<Condition<ConditionName>>, Level)>,
    pub(super) by_amount: bool,
    /// The one fact whose different values the rule counts.
    pub(super) counted_field: Option<Field>,
}

impl Rule {
    pub fn watches_staff(&self) -> bool {
        self.group_by.contains(&Field::Staff)
    }

    /// True for its id, its family, and its kind of attack.
    pub fn has_name(&self, name: &str) -> bool {
        name == &*self.id || name == self.family() || AttackKind::of(self.family()).map(AttackKind::name) == Some(name)
    }

    /// Flags in the rule's conditions that none of its signals has: exceptions that never apply.
    #[cfg(test)]
    pub(super) fn unreachable_flags(&self) -> Vec<Flag> {
        let flags = |when: &[Condition<ConditionName>]| {
            let flag = |condition: &Condition<ConditionName>| {
                if let ConditionName::Flag(flag) = condition.name { Some(flag) } else { None }
            };
            when.iter().filter_map(flag).collect::<Vec<_>>()
        };
        let is_emitted = |kinds: &[Kind], flag: Flag| {
            let emitted: Vec<_> = kinds.iter().filter_map(|kind| kind.emitted_flags()).collect();
            flag == Flag::SharedAddress || emitted.is_empty() || emitted.into_iter().flatten().any(|with| *with == flag)
        };
        let mut idle: Vec<Flag> = flags(&self.when).into_iter().filter(|flag| !is_emitted(&self.on, *flag)).collect();
        for step in self.tests.iter().flat_map(|test| &test.matches).chain(&self.reset) {
            let kinds = if step.on.is_empty() { &self.on } else { &step.on };
            idle.extend(flags(&step.when).into_iter().filter(|flag| !is_emitted(kinds, *flag)));
        }
        idle
    }

    pub fn family(&self) -> &str {
        self.id.split('.').next().unwrap_or_default()
    }

    /// The tests that the signal counts for, one bit each; 0 for none.
    pub(super) fn hits(&self, signal: &Signal) -> u16 {
        if self.reset.iter().any(|reset| reset.accepts(signal)) {
            return RESET;
        }
        if !all_hold(&self.when, &signal.facts) {
            return 0;
        }
        let mut hits = 0;
        for test in &self.tests {
            for (bit, step) in (test.first_bit..).zip(&test.matches) {
                if step.accepts(signal) {
                    hits |= 1 << bit;
                }
            }
        }
        hits
    }

    /// The number that the signal adds to the counts.
    pub(super) fn weight(&self, signal: &Signal) -> u64 {
        if self.by_amount { signal.facts.amount } else { signal.count }
    }

    /// Writes the rule's key for these facts. Returns false if one of its facts is unknown.
    pub(super) fn key(&self, facts: &SignalFacts, key: &mut Vec<u8>) -> bool {
        key.clear();
        // Drills are counted separately in every rule.
        if facts.flags.has(Flag::Drill) {
            key.push(u8::MAX);
        }
        self.group_by.iter().all(|field| facts.write_key(*field, key))
    }

    pub(super) fn threshold_factor(&self, facts: &SignalFacts) -> u64 {
        facts.asn_kind.and_then(|kind| self.scale.get(&kind).copied()).unwrap_or(1)
    }

    /// The most values of a key that the tests need.
    pub(super) fn max_values(&self) -> usize {
        let most = self.scale.values().copied().max().unwrap_or(1).max(1);
        let thresholds = self.tests.iter().filter_map(|test| match test.measure {
            RuleMeasure::ValueCount { at_least, .. } => Some(at_least.saturating_mul(most)),
            // The alert of a sequence names all who took its first step.
            RuleMeasure::Temporal { .. } => Some(chat::limits::DETECT_ALERT_VALUES as u64 / 2),
            _ => None,
        });
        usize::try_from(thresholds.max().unwrap_or(0)).unwrap_or(usize::MAX)
    }

    pub(super) fn level_for(&self, facts: &SignalFacts) -> Level {
        let adjusted = self.adjust.iter().find(|(when, _)| all_hold(when, facts));
        adjusted.map_or(self.level, |(_, level)| *level)
    }
}

/// An exception: signals that rules ignore.
#[derive(Debug, Clone, PartialEq)]
pub struct Allow {
    /// Ids of rules, or of their families.
    pub rules: Vec<String>,
    pub networks: Vec<IpNet>,
    pub asns: Vec<u32>,
    pub subjects: Vec<String>,
    pub owner: String,
    pub reason: String,
    /// Unix milliseconds; none: without end.
    pub until_ms: Option<u64>,
}

impl Allow {
    fn applies_to(&self, rule: &Rule) -> bool {
        // An exception for the office would exempt all staff.
        self.rules
            .iter()
            .any(|name| (name == "*" && !rule.watches_staff()) || *name == *rule.id || name == rule.family())
    }

    pub(super) fn covers(&self, rule: &Rule, facts: &SignalFacts, now_ms: u64) -> bool {
        if self.until_ms.is_some_and(|until_ms| until_ms <= now_ms) || !self.applies_to(rule) {
            return false;
        }
        facts.ip.is_some_and(|ip| self.networks.iter().any(|network| network.contains(&ip)))
            || facts.asn.is_some_and(|asn| self.asns.contains(&asn))
            || facts.subject.as_deref().is_some_and(|subject| self.subjects.iter().any(|one| one == subject))
    }
}

/// A muted rule. It goes on counting. Staff sets mutes, and false alarms do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mute {
    /// A rule's id, its family, or an [`AttackKind`].
    pub rule: String,
    /// Only alerts about this address, user or the like.
    pub value: Option<String>,
    pub owner: String,
    pub reason: String,
    /// Unix milliseconds.
    pub until_ms: u64,
}

impl Mute {
    pub(super) fn covers(&self, rule: &Rule, key: &[(Field, String)], facts: &SignalFacts, now_ms: u64) -> bool {
        rule.has_name(&self.rule)
            && now_ms < self.until_ms
            && self.value.as_ref().is_none_or(|value| is_about(rule, key, facts, value))
    }
}

/// Rules about a single login say nothing of others at its address. So the address is compared, too, and not only the
/// key.
fn is_about(rule: &Rule, key: &[(Field, String)], facts: &SignalFacts, value: &str) -> bool {
    let of_one_login = |test: &RuleTest| {
        matches!(test.measure, RuleMeasure::Temporal { ordered: true } | RuleMeasure::GeoVelocity { .. })
    };
    let subscriber = |text: &str| text.parse().ok().map(subscriber_prefix);
    let address = subscriber(value);
    let is_value = |text: &str| text == value || (address.is_some() && subscriber(text) == address);
    key.iter().any(|(_, text)| is_value(text))
        || (rule.tests.iter().any(of_one_login) && facts.ip.is_some_and(|ip| is_value(&ip.to_string())))
}

/// A table of rules, checked.
#[derive(Debug, Clone, PartialEq)]
pub struct Ruleset {
    pub version: u32,
    pub rules: Vec<Rule>,
    pub allow: Vec<Allow>,
    pub mutes: Vec<Mute>,
    /// The kinds of networks, by AS number. Those of other networks are unknown.
    pub(super) networks: BTreeMap<u32, AsnKind>,
    /// Users whose accounts staff has no reason to open, as `app/user` in small letters.
    pub(super) watched: BTreeSet<String>,
    /// Accounts and API keys that nobody has a reason to use, in the same form.
    pub(super) honeytokens: BTreeSet<String>,
    /// The retired rules that the table names. They have no effect.
    pub retired: BTreeSet<String>,
    /// Digest of the table's text. Nodes compare it before they add up counts.
    pub digest: u64,
}

impl Ruleset {
    /// The rules of `shipped` that watch staff, and that this table lacks, changes, mutes or makes exceptions from.
    pub fn weakened_staff_rules<'a>(&self, shipped: &'a Self, now_ms: u64) -> Vec<&'a str> {
        let is_weakened = |rule: &&Rule| {
            let is_allowed = |allow: &Allow| allow.applies_to(rule) && allow.until_ms.is_none_or(|ms| ms > now_ms);
            !self.rules.iter().any(|own| *own == Rule { title: own.title.clone(), ..(*rule).clone() })
                || self.mutes.iter().any(|mute| rule.has_name(&mute.rule) && mute.until_ms > now_ms)
                || self.allow.iter().any(is_allowed)
        };
        shipped.rules.iter().filter(|rule| rule.watches_staff()).filter(is_weakened).map(|rule| &*rule.id).collect()
    }

    /// The watched users and the honeytokens.
    pub fn listed_accounts(&self) -> impl Iterator<Item = &String> {
        self.watched.iter().chain(&self.honeytokens)
    }

    pub fn kind_of(&self, asn: u32) -> Option<AsnKind> {
        self.networks.get(&asn).copied()
    }

    pub fn is_watched(&self, app: &str, user: &str) -> bool {
        is_listed(&self.watched, app, user)
    }

    /// `id` is that of a user or of an API key.
    pub fn is_honeytoken(&self, app: &str, id: &str) -> bool {
        is_listed(&self.honeytokens, app, id)
    }

    /// True if one of the mutes is about the alert.
    pub fn is_muted(&self, alert: &Alert, mutes: &[Mute]) -> bool {
        let covers = |rule: &Rule| mutes.iter().any(|mute| mute.covers(rule, &alert.key, &alert.facts, alert.at_ms));
        self.rule(&alert.rule).is_some_and(covers)
    }

    pub fn rule(&self, id: &str) -> Option<&Rule> {
        self.rules.iter().find(|rule| *rule.id == *id)
    }
}

fn is_listed(list: &BTreeSet<String>, app: &str, id: &str) -> bool {
    !list.is_empty() && list.contains(&format!("{app}/{id}").to_ascii_lowercase())
}
