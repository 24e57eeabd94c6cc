//! Each shipped rule has an innocent twin above its threshold, who must not be restricted, or a reason why it has none.

use std::sync::Arc;

use super::coordinator::with_targets;
use super::{StepResult, TOLD, automatic_steps};
use crate::detect::alert::AlertStanding;
use crate::detect::trace::positive_signals;
use crate::detect::{Flag, Flags, Kind, RuleEngine, Ruleset, Signal, SignalFacts};
use crate::playbook::file::PlaybookStep;
use crate::playbook::{Action, EffectKey, PlaybookEffect, Verb, shipped};

/// How the twin's day differs from the trace in which the rule fires.
#[derive(Clone, Copy)]
enum Twin {
    /// In nothing that a node sees.
    Same,
    /// Three colleagues have logged in at the address before, on their own devices.
    Office,
    /// There is none, and these rules restrict somebody.
    Missing,
}

const TWINS: &[(&str, Twin, &str)] = &[
    ("A01.burst A01.own A01.ceiling", Twin::Same, "the owner of an account at which a stranger guesses"),
    ("A02 A03.ip A11 A05.ip A06.shared", Twin::Office, "colleagues try their usual passwords at an introduction"),
    ("A04", Twin::Same, "a class gets the wrong first password on a slide"),
    ("A06 A07", Twin::Same, "somebody has a new phone on a journey, and logs the old one out"),
    ("A09.bad A09.none B05 B04.half_open", Twin::Office, "a developer in the office tries a broken client"),
    ("N01.probe N01.identity", Twin::Office, "the office's port scanner, or an old node's disk on a desk"),
    ("A10 B04.ip B04.carrier", Twin::Same, "a school signs up"),
    ("B04.user", Twin::Same, "somebody has many tabs"),
    ("B02.related", Twin::Same, "wishes for the New Year"),
    ("B03.first B03.mentions B03.wave", Twin::Same, "a new lead greets the team, and all join the group of the party"),
    ("B06", Twin::Same, "somebody forwards an infected file"),
    (
        "D01.user D02.user D02.device",
        Twin::Same,
        "a member reads her groups and the list of colleagues on her own laptop",
    ),
    (
        "D03.many D03.takeovers D03.watched D04.key D04.share",
        Twin::Same,
        "the help desk has a busy day, a backend copies",
    ),
    ("N03.removed N03.terms N04.problem N04.silence K02", Twin::Same, "a node has a bad disk or network"),
    ("K03.expiry K03.unusable V01 P01 P02", Twin::Same, "nobody is suspected"),
    ("A05.device", Twin::Missing, "no person's device fails ten times within a wave of failures, and then gets in"),
    ("A05.tag A05.earlier", Twin::Missing, "a password that is being tried on thirty accounts is not safe on any"),
    ("A07.denied", Twin::Missing, "the user says so"),
    ("A08.device A08.asn", Twin::Missing, "a token for one device is in two places: a new login mends it"),
    ("B01.burst B01.sustained", Twin::Missing, "nobody writes so fast, and bots are marked"),
    ("B02", Twin::Missing, "colleagues, contacts and those who asked do not count"),
    ("D01.first_sync", Twin::Missing, "no client needs so much on its first day, and only new devices are slowed"),
    ("D04.rows", Twin::Missing, "a larger export by staff has a second person, and another rule"),
    ("D07", Twin::Missing, "nobody has a reason to use a bait"),
    ("N03.divergence", Twin::Missing, "the node's data is wrong, whoever is at fault"),
];

/// True if somebody notices the step on a device of their own, or is told of a harm.
fn costs(step: &PlaybookStep) -> bool {
    let is_of_node = matches!(step.verb, Verb::KeyRotate | Verb::LeaderTransfer);
    let spares_owner = step.costs_owner_nothing() && step.verb != Verb::SessionKill;
    !step.verb.limits().harmless && !is_of_node && !spares_owner
}

fn colleagues(first: &Signal) -> impl Iterator<Item = Signal> {
    ["ann", "bea", "cid"].into_iter().map(|name| {
        let flags = Flags::default().with(Flag::KnownDevice);
        let own = Some(name.into());
        let facts =
            SignalFacts { ip: first.facts.ip, subject: own.clone(), device: own, flags, ..SignalFacts::default() };
        Signal::new(first.at_ms - 2 * 24 * 3_600_000, Kind::SessionOpened, facts)
    })
}

#[test]
fn no_innocent_twin_of_a_rule_is_restricted() {
    let rules = Arc::new(Ruleset::shipped());
    let playbooks = shipped();
    let mut wrong = Vec::new();
    for rule in &rules.rules {
        let row = TWINS.iter().find(|(names, ..)| names.split(' ').any(|name| *name == *rule.id));
        let (_, twin, story) = row.unwrap_or_else(|| panic!("{} has neither a twin nor a reason", rule.id));
        // Silence has no signals.
        let Some(mut signals) = positive_signals(&rule.id) else { continue };
        match twin {
            Twin::Missing => continue,
            Twin::Same => {}
            Twin::Office => signals = colleagues(&signals[0]).chain(signals.clone()).collect(),
        }
        let mut engine = RuleEngine::new(rules.clone());
        let alerts: Vec<_> = signals.iter().flat_map(|signal| engine.observe(signal)).collect();
        assert!(!alerts.is_empty(), "{}: the twin is below the threshold", rule.id);
        // A trace has one address for brevity, where the twin of a rule about something else has many.
        let is_own = |fired: &str| matches!(twin, Twin::Office) || *fired == *rule.id;
        let asks = |fired: &str| rules.rule(fired).is_some_and(|rule| rule.asks);
        for alert in
            alerts.iter().filter(|it| it.standing == AlertStanding::Active && is_own(&it.rule) && !asks(&it.rule))
        {
            let steps = automatic_steps(&playbooks, alert).into_iter().filter(|(step, _)| costs(step));
            wrong.extend(steps.map(|(step, _)| format!("{story}: {} leads to {}", alert.rule, step.verb.name())));
        }
    }
    // The app's operator is told of a copy by its own key, and of data that a node has lost.
    wrong.retain(|found| {
        !found.ends_with("D04.key leads to notify.controller") && !found.ends_with("K02 leads to notify.controller")
    });
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn whoever_a_shipped_step_restricts_is_told() {
    let restricts = [Verb::AccountLock, Verb::AccountMute, Verb::AccountReadOnly, Verb::AccountThrottle];
    for playbook in shipped() {
        for step in playbook.steps.iter().filter(|step| restricts.contains(&step.verb)) {
            assert!(step.args.contains_key("tell"), "{} {}", playbook.id, step.id);
            assert!(step.verb == Verb::AccountMute || step.costs_owner_nothing(), "{} {}", playbook.id, step.id);
        }
    }
}

#[test]
fn the_result_of_a_step_says_that_it_has_told_its_targets() {
    let has_told = |verb: Verb, argument: &str, undo: bool| {
        let args = [(argument.to_owned(), Vec::new())].into();
        let action = Action { verb, targets: vec!["ann".to_owned()], args, verify: None };
        let key = EffectKey { incident: 1, playbook: "pb.test".to_owned(), step: 0, attempt: 1, undo };
        let effect = PlaybookEffect { key, action, drill: false, ttl_ms: None };
        with_targets(&StepResult::default(), &effect).values.contains_key(TOLD)
    };
    assert!(has_told(Verb::NotifyUser, "template", false) && has_told(Verb::AccountLock, "tell", false));
    assert!(!has_told(Verb::AccountLock, "devices", false) && !has_told(Verb::AccountLock, "tell", true));
}
