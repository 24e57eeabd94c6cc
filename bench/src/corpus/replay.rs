//! Plays a corpus to three nodes and their coordinator, and scores the alerts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use security::detect::alert::AlertStanding;
use security::detect::{Alert, DetectionDelta, Flag, RuleEngine, Ruleset, SignalFacts};
use serde::Serialize;

use super::SignalCorpus;
use super::busy_days::is_of_busy_day;
use super::harm::Harm;
use super::label::{AttackKind, LabelledSignal};

/// Detection results for a corpus.
#[derive(Debug, Clone, Serialize)]
pub struct Score {
    pub signals: usize,
    pub benign_logins: usize,
    /// Per kind: all attacks, and those that a matching rule found.
    pub attacks: BTreeMap<AttackKind, (usize, usize)>,
    /// Alerts that benign users triggered: rule and key.
    pub false_alarms: Vec<String>,
    /// The rules that fired on the days on which innocent people cross thresholds. They are no false alarms.
    pub busy_findings: BTreeSet<String>,
    /// Innocent people whom the shipped playbooks would restrict without asking anybody.
    pub restricted: BTreeSet<String>,
    /// Alerts that attackers triggered.
    pub true_alarms: usize,
    /// Processing time of all engines on one thread, in seconds.
    pub seconds: f64,
    /// Time from an attack's first signal to its first alert: median and 99th percentile, in seconds of the corpus.
    pub first_alert_s: (f64, f64),
}

impl Score {
    /// The share of attacks found, without the evasive ones.
    pub fn recall(&self) -> f64 {
        let counted = self.attacks.iter().filter(|(kind, _)| **kind != AttackKind::Evasive);
        let (all, found) = counted.fold((0, 0), |(all, found), (_, (a, f))| (all + a, found + f));
        found as f64 / (all as f64).max(1.0)
    }
}

/// Interval at which nodes send their counts to the coordinator, in milliseconds.
const DELTA_MS: u64 = 1_000;
const NODES: usize = 3;

struct CorpusReplay<'c> {
    corpus: &'c SignalCorpus,
    /// Stolen sessions, each with its attack.
    stolen: BTreeMap<Box<str>, usize>,
    /// The same for sprayed passwords.
    sprayed: BTreeMap<Box<str>, usize>,
    began: Vec<Option<u64>>,
    found: BTreeMap<usize, u64>,
    reported: BTreeSet<(String, u64)>,
    false_alarms: Vec<String>,
    busy_findings: BTreeSet<String>,
    true_alarms: usize,
    rules: &'c Ruleset,
    harm: Harm,
}

/// Plays the corpus. The index of a signal determines its node.
pub fn replay(corpus: &SignalCorpus, rules: &Arc<Ruleset>) -> Score {
    let mut nodes: Vec<RuleEngine> = (0..NODES).map(|_| RuleEngine::new(Arc::clone(rules))).collect();
    let mut coordinator = RuleEngine::correlator(Arc::clone(rules));
    let replayed = |item: &LabelledSignal| {
        let attack = item.attack.filter(|attack| corpus.attacks[*attack].kind == AttackKind::Replay)?;
        Some((item.signal.facts.session.clone()?, attack))
    };
    let sprayed = |item: &LabelledSignal| {
        let attack = item.attack.filter(|attack| corpus.attacks[*attack].kind == AttackKind::Spraying)?;
        Some((item.signal.facts.tag.as_deref()?.into(), attack))
    };
    let mut play = CorpusReplay {
        sprayed: corpus.items.iter().filter_map(sprayed).collect(),
        corpus,
        stolen: corpus.items.iter().filter_map(replayed).collect(),
        began: vec![None; corpus.attacks.len()],
        found: BTreeMap::new(),
        reported: BTreeSet::new(),
        false_alarms: Vec::new(),
        busy_findings: BTreeSet::new(),
        true_alarms: 0,
        rules,
        harm: Harm::new(),
    };
    let started = Instant::now();
    let mut since = 0;
    for (number, item) in corpus.items.iter().enumerate() {
        let now_ms = item.signal.at_ms;
        if now_ms >= corpus.items[since].signal.at_ms + DELTA_MS {
            play.correlate(&mut nodes, &mut coordinator, &corpus.items[since..number]);
            since = number;
        }
        if let Some(attack) = item.attack {
            play.began[attack].get_or_insert(now_ms);
        }
        play.harm.observe(item);
        let alerts = nodes[number * 7 / 3 % NODES].observe(&item.signal);
        play.record_alerts(alerts, item.attack);
    }
    play.correlate(&mut nodes, &mut coordinator, &corpus.items[since..]);
    play.score(started.elapsed().as_secs_f64())
}

impl CorpusReplay<'_> {
    /// The coordinator merges the nodes' counts of the last second.
    fn correlate(&mut self, nodes: &mut [RuleEngine], coordinator: &mut RuleEngine, second: &[LabelledSignal]) {
        let deltas: Vec<DetectionDelta> = nodes.iter_mut().map(RuleEngine::take_delta).collect();
        let (alerts, _) = coordinator.merge(&deltas);
        for alert in alerts {
            // One of these signals triggered the alert. The engine may have added the flag of a shared address.
            let marked =
                |facts: &SignalFacts| SignalFacts { flags: facts.flags.with(Flag::SharedAddress), ..facts.clone() };
            let facts = marked(&alert.facts);
            let decided = second.iter().find(|one| marked(&one.signal.facts) == facts).and_then(|one| one.attack);
            for node in nodes.iter_mut() {
                self.record_alerts(node.on_alert(&alert), decided);
            }
            self.record_alert(alert, decided);
        }
    }

    fn record_alerts(&mut self, alerts: Vec<Alert>, decided: Option<usize>) {
        for alert in alerts {
            self.record_alert(alert, decided);
        }
    }

    fn record_alert(&mut self, alert: Alert, decided: Option<usize>) {
        if alert.standing != AlertStanding::Active {
            return;
        }
        // An alert about a stolen session may also be triggered by its owner.
        let stolen = alert.facts.session.as_ref().and_then(|session| self.stolen.get(session)).copied();
        let decided = decided.or(stolen.filter(|_| alert.family() == "A08"));
        // An alert about earlier logins with a sprayed password follows another alert, and no signal.
        let sprayed = alert.facts.tag.as_deref().and_then(|tag| self.sprayed.get(tag)).copied();
        let attack = decided.or(sprayed.filter(|_| alert.family() == "A05"));
        if self.rules.rule(&alert.rule).is_some_and(|rule| !rule.asks) {
            self.harm.answer(&alert, attack.is_none());
        }
        if let Some(attack) = attack {
            self.true_alarms += 1;
            let about = self.corpus.attacks[attack].kind.families().contains(&alert.family());
            if about {
                self.found.entry(attack).or_insert(alert.at_ms);
            }
        } else if is_of_busy_day(&alert.facts) {
            self.busy_findings.insert(alert.rule);
        } else if self.reported.insert((alert.correlation(), alert.at_ms / 3_600_000)) {
            // A node and the coordinator may raise the same alert, which counts once.
            self.false_alarms.push(format!("{} {:?}", alert.correlation(), alert.measured));
        }
    }

    fn score(self, seconds: f64) -> Score {
        let mut attacks: BTreeMap<AttackKind, (usize, usize)> = BTreeMap::new();
        for attack in &self.corpus.attacks {
            let entry = attacks.entry(attack.kind).or_default();
            entry.0 += 1;
            entry.1 += usize::from(self.found.contains_key(&attack.number));
        }
        let waited = |(attack, at_ms): (&usize, &u64)| {
            at_ms.saturating_sub(self.began[*attack].unwrap_or(*at_ms)) as f64 / 1_000.0
        };
        let mut delays: Vec<f64> = self.found.iter().map(waited).collect();
        delays.sort_by(f64::total_cmp);
        let at = |share: f64| delays.get(((delays.len() as f64 - 1.0) * share) as usize).copied().unwrap_or_default();
        Score {
            signals: self.corpus.items.len(),
            benign_logins: self.corpus.benign_logins(),
            attacks,
            false_alarms: self.false_alarms,
            busy_findings: self.busy_findings,
            restricted: self.harm.restricted,
            true_alarms: self.true_alarms,
            seconds,
            first_alert_s: (at(0.5), at(0.99)),
        }
    }
}
