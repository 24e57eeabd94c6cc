//! The written form of rules: TOML, strictly read. `data/rules.toml` is the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chat::ids::{AppId, UserId};
use chat::incident::{Category, Level};
use chat::limits;
use ipnet::IpNet;
use serde::Deserialize;
use toml::Spanned;
use toml::value::Datetime;

use super::alert::{AlertContainment, Severity};
use super::condition::Condition;
use super::rule::{Allow, ConditionName, Learning, Match, Mute, Rule, RuleMeasure, RuleScope, RuleTest, Ruleset};
use super::signal::{AsnKind, Field, Kind};
use crate::action::Verb;
use crate::data::{self, DataError, Millis};

/// The shipped table.
pub const SHIPPED: &str = include_str!("../data/rules.toml");

/// Rules that earlier releases shipped, although no node sees what they look for. Settings may still name them.
const RETIRED: [&str; 12] = [
    "A03.tls",
    "A05.tls",
    "A08.tls",
    "A08.refresh",
    "D03.ticket",
    "D03.hours",
    "D05",
    "D06",
    "N02",
    "K01.misuse",
    "K01.host",
    "K03.foreign",
];

/// True for the id of a retired rule, or for its family.
pub fn names_retired_rule(name: &str) -> bool {
    RETIRED.iter().any(|id| *id == name || id.split('.').next() == Some(name))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RulesFile {
    version: u32,
    #[serde(default)]
    watched: Vec<Spanned<String>>,
    #[serde(default)]
    honeytokens: Vec<Spanned<String>>,
    #[serde(default)]
    rule: Vec<Spanned<RuleFile>>,
    #[serde(default)]
    allow: Vec<AllowFile>,
    #[serde(default)]
    mute: Vec<MuteFile>,
    #[serde(default)]
    network: Vec<NetworkFile>,
}

/// AS numbers of networks, and the kind of these networks.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NetworkFile {
    kind: AsnKind,
    asns: Vec<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RuleFile {
    id: String,
    title: String,
    category: Category,
    level: Level,
    severity: Option<Severity>,
    confidence: f64,
    #[serde(default)]
    scope: ScopeFile,
    #[serde(default)]
    shadow: bool,
    #[serde(default)]
    feeds: bool,
    #[serde(default)]
    asks: bool,
    on: Vec<Kind>,
    #[serde(default)]
    r#where: Vec<String>,
    group_by: Vec<Field>,
    window: Millis,
    cool_down: Option<Millis>,
    #[serde(default)]
    weigh: Weigh,
    #[serde(default)]
    scale: BTreeMap<String, u64>,
    #[serde(default)]
    reset_on: Vec<MatchFile>,
    #[serde(default)]
    adjust: Vec<AdjustFile>,
    #[serde(default)]
    contain: Vec<ContainFile>,
    test: Vec<TestFile>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ScopeFile {
    #[default]
    Node,
    Cluster,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Weigh {
    #[default]
    Count,
    Amount,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct MatchFile {
    #[serde(default)]
    on: Vec<Kind>,
    #[serde(default)]
    r#where: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AdjustFile {
    r#where: Vec<String>,
    level: Level,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ContainFile {
    action: String,
    ttl: Option<Millis>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Type {
    EventCount,
    ValueCount,
    ValueChanges,
    Bucket,
    Ratio,
    Temporal,
    TemporalOrdered,
    FirstSeen,
    GeoVelocity,
    Absence,
}

/// One test. Its type decides which keys it has.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TestFile {
    r#type: Type,
    #[serde(default)]
    on: Vec<Kind>,
    #[serde(default)]
    r#where: Vec<String>,
    of: Option<Field>,
    at_least: Option<u64>,
    capacity: Option<u64>,
    refill: Option<Millis>,
    part: Option<MatchFile>,
    below: Option<f64>,
    above: Option<f64>,
    #[serde(default)]
    steps: Vec<MatchFile>,
    learn_events: Option<u64>,
    learn_for: Option<Millis>,
    over_kmh: Option<f64>,
    over_km: Option<f64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AllowFile {
    rules: Vec<String>,
    #[serde(default)]
    networks: Vec<IpNet>,
    #[serde(default)]
    asns: Vec<u32>,
    #[serde(default)]
    subjects: Vec<String>,
    owner: String,
    reason: String,
    until: Option<Datetime>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MuteFile {
    rule: String,
    value: Option<String>,
    owner: String,
    reason: String,
    until: Datetime,
}

impl Ruleset {
    /// The shipped rules.
    pub fn shipped() -> Self {
        Self::parse("rules.toml", SHIPPED).expect("the shipped table is tested")
    }

    /// Reads a table of rules. `file` names it in errors. A table without rules extends the shipped one.
    pub fn parse(file: &str, text: &str) -> Result<Self, DataError> {
        let read: RulesFile = data::read(file, text)?;
        let fail = |byte, message: String| DataError::at(file, text, byte, message);
        if read.rule.len() > limits::DETECT_RULES {
            return Err(fail(0, format!("{} rules, at most {}", read.rule.len(), limits::DETECT_RULES)));
        }
        let RulesFile { version, watched, honeytokens, rule: mut own, allow, mute, network } = read;
        let names = |list: Vec<Spanned<String>>| {
            let name =
                |entry: &Spanned<String>| name_in_app(entry.get_ref()).map_err(|why| fail(entry.span().start, why));
            list.iter().map(name).collect::<Result<BTreeSet<_>, _>>()
        };
        let watched = names(watched)?;
        let honeytokens = names(honeytokens)?;
        let adds = own.is_empty();
        let is_retired = |rule: &mut Spanned<RuleFile>| RETIRED.contains(&rule.get_ref().id.as_str());
        let dropped: Vec<String> = own.extract_if(.., is_retired).map(|rule| rule.into_inner().id).collect();
        if adds && allow.is_empty() && mute.is_empty() && network.is_empty() && watched.len() + honeytokens.len() == 0 {
            return Err(fail(0, "the table has no rules, and nothing that extends the shipped ones".to_owned()));
        }
        let mut ids = BTreeSet::new();
        let mut rules = Vec::new();
        for rule in own {
            let at = rule.span().start;
            let rule = rule.into_inner();
            if !ids.insert(rule.id.clone()) {
                return Err(fail(at, format!("there are two rules {}", rule.id)));
            }
            let id = rule.id.clone();
            rules.push(rule.check().map_err(|message| fail(at, format!("rule {id}: {message}")))?);
        }
        let allow = allow.into_iter().map(AllowFile::check).collect::<Result<_, _>>();
        let mut allow: Vec<Allow> = allow.map_err(|message| fail(0, message))?;
        let mutes = mute.into_iter().map(MuteFile::check).collect::<Result<_, _>>();
        let mut mutes: Vec<Mute> = mutes.map_err(|message| fail(0, message))?;
        let mut networks = BTreeMap::new();
        for NetworkFile { kind, asns } in network {
            if let Some(twice) = asns.into_iter().find(|asn| networks.insert(*asn, kind).is_some()) {
                return Err(fail(0, format!("duplicate network {twice}")));
            }
        }
        let mut digest = blake3::Hasher::new();
        digest.update(text.as_bytes());
        // Earlier releases number the rules of the same text in another way.
        digest.update(dropped.concat().as_bytes());
        if adds {
            digest.update(SHIPPED.as_bytes());
            let shipped = Self::shipped();
            rules = shipped.rules;
            allow.extend(shipped.allow);
            mutes.extend(shipped.mutes);
            // The operator's entry for a network takes precedence.
            networks = shipped.networks.into_iter().chain(networks).collect();
        }
        let digest = digest.finalize().as_bytes()[..8].try_into().map_or(0, u64::from_be_bytes);
        let named = allow.iter().flat_map(|allow| &allow.rules).chain(mutes.iter().map(|mute| &mute.rule));
        let is_gone = |name: &&String| names_retired_rule(name) && rules.iter().all(|rule| rule.family() != *name);
        let retired = named.filter(is_gone).cloned().chain(dropped).collect();
        Ok(Self { version, rules, allow, mutes, networks, watched, honeytokens, retired, digest })
    }
}

/// Reads `APP/ID`. A login finds an account whatever its capitals are, so the lists do too.
fn name_in_app(text: &str) -> Result<String, String> {
    let ids = text.split_once('/').and_then(|(app, id)| Some((AppId::new(app).ok()?, UserId::new(id).ok()?)));
    let (app, id) = ids.ok_or_else(|| format!("{text:?}: expected APP/ID, such as main/alice"))?;
    Ok(format!("{app}/{id}").to_ascii_lowercase())
}

impl RuleFile {
    fn check(self) -> Result<Rule, String> {
        if self.group_by.is_empty() || self.on.is_empty() || self.test.is_empty() {
            return Err("it needs `on`, `group_by` and a test".to_owned());
        }
        if !(0.0..=1.0).contains(&self.confidence) {
            return Err("`confidence` must be between 0 and 1".to_owned());
        }
        let mut tests = Vec::new();
        let mut bit = 0;
        let mut of = None;
        for test in self.test {
            let counted_field = test.of;
            let test = test.check(bit)?;
            bit += u32::try_from(test.matches.len()).map_err(|_| "too many steps")?;
            if counted_field.is_some() && of.replace(counted_field).is_some_and(|before| before != counted_field) {
                return Err("tests that have `of` must use the same `of`".to_owned());
            }
            tests.push(test);
        }
        if bit > 15 {
            return Err("its tests have over 15 steps together".to_owned());
        }
        let scale = self.scale.iter().map(|(name, factor)| {
            let kind = AsnKind::parse(name).ok_or_else(|| format!("{name:?} is not a kind of network"))?;
            Ok((kind, (*factor).max(1)))
        });
        let level = |adjust: AdjustFile| Ok((conditions(&adjust.r#where)?, adjust.level));
        Ok(Rule {
            id: Arc::from(self.id),
            title: self.title,
            category: self.category,
            level: self.level,
            severity: self.severity.unwrap_or(default_severity(self.level)),
            confidence: (self.confidence * 1_000.0).round() as u16,
            scope: match self.scope {
                ScopeFile::Node => RuleScope::Node,
                ScopeFile::Cluster => RuleScope::Cluster,
            },
            shadow: self.shadow,
            feeds: self.feeds,
            asks: self.asks,
            group_by: self.group_by,
            window_ms: self.window.0,
            cool_down_ms: self.cool_down.unwrap_or(self.window).0,
            contain: self.contain.into_iter().map(ContainFile::check).collect::<Result<_, _>>()?,
            on: self.on,
            when: conditions(&self.r#where)?,
            tests,
            reset: self.reset_on.into_iter().map(MatchFile::check).collect::<Result<_, _>>()?,
            scale: scale.collect::<Result<_, String>>()?,
            adjust: self.adjust.into_iter().map(level).collect::<Result<_, String>>()?,
            by_amount: self.weigh == Weigh::Amount,
            counted_field: of.flatten(),
        })
    }
}

/// The usual severity of a level.
fn default_severity(level: Level) -> Severity {
    match level {
        Level::I => Severity::Critical,
        Level::II => Severity::High,
        Level::III => Severity::Medium,
        Level::IV => Severity::Low,
    }
}

impl ContainFile {
    fn check(self) -> Result<AlertContainment, String> {
        if Verb::parse(&self.action).is_none() {
            return Err(format!("{:?} is not an action of playbooks", self.action));
        }
        Ok(AlertContainment { action: self.action, ttl_ms: self.ttl.map(|ttl| ttl.0) })
    }
}

fn conditions(texts: &[String]) -> Result<Vec<Condition<ConditionName>>, String> {
    let one = |text: &String| Condition::parse(text).and_then(|condition| condition.resolve(ConditionName::parse));
    texts.iter().map(one).collect::<Result<_, _>>().map_err(|error| error.to_string())
}

impl MatchFile {
    fn check(self) -> Result<Match, String> {
        Ok(Match { on: self.on, when: conditions(&self.r#where)? })
    }
}

impl TestFile {
    fn check(self, first_bit: u32) -> Result<RuleTest, String> {
        self.check_keys()?;
        let need =
            |value: Option<u64>, key: &str| value.filter(|value| *value > 0).ok_or(format!("a test needs `{key}`"));
        let of = self.of.ok_or("a test needs `of`");
        let learning = Learning {
            events: self.learn_events.unwrap_or(u64::MAX),
            for_ms: self.learn_for.map_or(u64::MAX, |span| span.0),
        };
        let measure = match self.r#type {
            Type::EventCount => RuleMeasure::EventCount { at_least: need(self.at_least, "at_least")? },
            Type::ValueCount => RuleMeasure::ValueCount { field: of?, at_least: need(self.at_least, "at_least")? },
            Type::ValueChanges => RuleMeasure::ValueChanges { field: of?, at_least: need(self.at_least, "at_least")? },
            Type::Bucket => RuleMeasure::Bucket {
                capacity: need(self.capacity, "capacity")?,
                refill_ms: need(self.refill.map(|refill| refill.0), "refill")?,
            },
            Type::Ratio if self.below.is_some() == self.above.is_some() => {
                return Err("a ratio needs one of `below` and `above`".to_owned());
            }
            Type::Ratio => {
                RuleMeasure::Ratio { at_least: need(self.at_least, "at_least")?, below: self.below, above: self.above }
            }
            Type::Temporal => RuleMeasure::Temporal { ordered: false },
            Type::TemporalOrdered => RuleMeasure::Temporal { ordered: true },
            Type::FirstSeen => RuleMeasure::FirstSeen { field: of?, learning },
            Type::GeoVelocity => RuleMeasure::GeoVelocity {
                over_kmh: self.over_kmh.ok_or("a test needs `over_kmh`")?,
                over_km: self.over_km.ok_or("a test needs `over_km`")?,
                learning,
            },
            Type::Absence => RuleMeasure::Absence,
        };
        let own = MatchFile { on: self.on, r#where: self.r#where };
        let matches = match self.r#type {
            Type::Temporal | Type::TemporalOrdered if self.steps.len() < 2 => {
                return Err("a sequence needs two `steps` at least".to_owned());
            }
            Type::Temporal | Type::TemporalOrdered => self.steps,
            Type::Ratio => vec![self.part.ok_or("a ratio needs `part`")?, own],
            _ => vec![own],
        };
        let matches = matches.into_iter().map(MatchFile::check).collect::<Result<_, _>>()?;
        Ok(RuleTest { measure, matches, first_bit })
    }

    /// A key that the type does not use is an error.
    fn check_keys(&self) -> Result<(), String> {
        use Type::{
            Bucket, EventCount, FirstSeen, GeoVelocity, Ratio, Temporal, TemporalOrdered, ValueChanges, ValueCount,
        };
        let keys: [(&str, bool, &[Type]); 11] = [
            ("of", self.of.is_some(), &[ValueCount, ValueChanges, FirstSeen]),
            ("at_least", self.at_least.is_some(), &[EventCount, ValueCount, ValueChanges, Ratio]),
            ("capacity", self.capacity.is_some(), &[Bucket]),
            ("refill", self.refill.is_some(), &[Bucket]),
            ("part", self.part.is_some(), &[Ratio]),
            ("below", self.below.is_some(), &[Ratio]),
            ("above", self.above.is_some(), &[Ratio]),
            ("steps", !self.steps.is_empty(), &[Temporal, TemporalOrdered]),
            ("learn_events", self.learn_events.is_some(), &[FirstSeen, GeoVelocity]),
            ("learn_for", self.learn_for.is_some(), &[FirstSeen, GeoVelocity]),
            ("over_kmh", self.over_kmh.is_some() || self.over_km.is_some(), &[GeoVelocity]),
        ];
        match keys.iter().find(|(_, there, types)| *there && !types.contains(&self.r#type)) {
            Some((key, ..)) => Err(format!("`{key}` does not apply to tests of this type")),
            None => Ok(()),
        }
    }
}

impl AllowFile {
    fn check(self) -> Result<Allow, String> {
        let until_ms = self.until.map(|until| midnight(&until)).transpose()?;
        let Self { rules, networks, asns, subjects, owner, reason, .. } = self;
        Ok(Allow { rules, networks, asns, subjects, owner, reason, until_ms })
    }
}

impl MuteFile {
    fn check(self) -> Result<Mute, String> {
        let until_ms = midnight(&self.until)?;
        let Self { rule, value, owner, reason, .. } = self;
        Ok(Mute { rule, value, owner, reason, until_ms })
    }
}

/// The start of a day (UTC) in Unix milliseconds.
fn midnight(day: &Datetime) -> Result<u64, String> {
    let date = day.date.filter(|_| day.time.is_none()).ok_or("a day is written as 2027-01-31")?;
    storage::audit::Day::named(&date.to_string())
        .map(storage::audit::Day::start_ms)
        .ok_or_else(|| "the day is before 1970".to_owned())
}
