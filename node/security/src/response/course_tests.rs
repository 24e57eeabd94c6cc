//! Incidents are driven against the replicated state, with coordinators that are lost.

use std::collections::{BTreeMap, BTreeSet};

use chat::command::{ClusterCommand, Command, EntryBatch, Outcome};
use chat::incident::{Alarm, Category, IncidentCommand, Initiator, Level, RunCommand, Sealed, Stage};
use chat::state::memory::MemoryState;
use chat::state::query;
use chat::state::record::{Incident, Line};
use storage::ClusterKey;

use super::*;
use crate::detect::alert::{AlertStanding, Severity};
use crate::detect::attack::AttackKind;
use crate::detect::{Alert, Field, SignalFacts};
use crate::playbook::end_command;
use crate::response::StepResult;
use crate::response::coordinator::with_targets;
use crate::response::words::{IncidentSealer, IncidentText};

const HOUR_MS: u64 = 3_600_000;

/// The metadata shard, and the executed effects, which outlive coordinators.
struct World {
    state: MemoryState,
    index: u64,
    now_ms: u64,
    tables: Tables,
    sealer: IncidentSealer,
    done: BTreeMap<EffectKey, (u32, Action)>,
    /// The targets of each verb, as often as it was executed.
    targets: BTreeMap<&'static str, Vec<String>>,
    innocent: BTreeSet<(AttackKind, String)>,
}

/// The state of one coordinator.
#[derive(Default)]
struct TestCoordinator {
    cases: BTreeMap<u64, IncidentCase>,
    executed: BTreeSet<EffectKey>,
}

fn alert(rule: &str, family_level: Level) -> Alert {
    Alert {
        rule: rule.to_owned(),
        version: 1,
        at_ms: 1,
        standing: AlertStanding::Active,
        category: Category::NetworkAttack,
        level: family_level,
        severity: Severity::Medium,
        confidence: 900,
        key: vec![(Field::Ip, "203.0.113.9".to_owned())],
        measured: Vec::new(),
        values: vec!["ann".to_owned(), "ben".to_owned()],
        values_of: Some(Field::Subject),
        facts: SignalFacts { app: Some("main".into()), ..SignalFacts::default() },
        contain: Vec::new(),
        repeats: 0,
    }
}

impl World {
    fn new() -> Self {
        let sealer = IncidentSealer::new(&ClusterKey::from_bytes([1; 32]));
        let state = MemoryState::default();
        let done = BTreeMap::new();
        let tables = Tables::shipped();
        let targets = BTreeMap::new();
        let innocent = BTreeSet::new();
        let mut world = Self { state, index: 0, now_ms: 1_000_000, tables, sealer, done, targets, innocent };
        let cluster = "c".to_owned();
        let nodes = vec![(1, "one:1".to_owned())];
        let level = chat::level::NEWEST;
        world.commit(ClusterCommand::FoundAt { cluster, shards: 4, stream_epoch: 1, nodes, level });
        world
    }

    fn commit(&mut self, command: ClusterCommand) -> Outcome {
        self.index += 1;
        let batch = EntryBatch { time_ms: self.now_ms, commands: vec![Command::Cluster(command)] };
        let outcome = self.state.apply(self.index, &batch).outcomes.remove(0);
        assert!(!matches!(outcome, Outcome::Rejected(_)), "{:?}: {outcome:?}", batch.commands);
        outcome
    }

    fn incident(&mut self, command: IncidentCommand) -> Outcome {
        self.commit(ClusterCommand::Incident { command: Box::new(command) })
    }

    fn raise(&mut self, correlation: u8, alert: Alert) {
        let rule = alert.rule.clone();
        let level = alert.level;
        let category = alert.category;
        let detail = self.sealer.seal(&IncidentText::Alert(Box::new(alert)));
        let alarm = Alarm {
            correlation: [correlation; 16],
            rule,
            category,
            level,
            at_ms: 1,
            subjects: 0,
            drill: false,
            detail,
        };
        self.incident(IncidentCommand::Raise { alarm });
    }

    fn incident_record(&self, id: u64) -> Incident {
        query::incident(&self.state, id).unwrap().unwrap()
    }

    /// For each verb, how often it took effect for the incident, or was undone.
    fn verbs(&self, id: u64, undo: bool) -> BTreeMap<&'static str, u32> {
        let mut verbs = BTreeMap::new();
        for (key, (times, action)) in self.done.iter().filter(|(key, _)| (key.incident, key.undo) == (id, undo)) {
            assert_eq!(key.attempt, 1);
            *verbs.entry(action.verb.name()).or_default() += times;
        }
        verbs
    }

    /// Acts until nothing is left to do. Returns true if the coordinator was lost before, after `acts` acts.
    fn coordinate(&mut self, coordinator: &mut TestCoordinator, mut acts: usize) -> bool {
        loop {
            for (id, incident) in query::incidents(&self.state, 0, 100).unwrap() {
                let case = coordinator.cases.entry(id).or_insert_with(|| IncidentCase::new(id, incident));
                case.update(&self.state, &self.sealer).unwrap();
            }
            let users = [("main".to_owned(), 1_000)].into();
            let innocent = self.innocent.clone();
            let setting = PlanInputs { automatic: true, nodes: 3, users, innocent, ..PlanInputs::default() };
            let executed = coordinator.executed.clone();
            let one =
                |case: &IncidentCase| plan(case, &self.tables, &setting, &executed, &BTreeMap::new(), self.now_ms);
            let Some(first) = coordinator.cases.values().flat_map(one).next() else { return false };
            if acts == 0 {
                return true;
            }
            acts -= 1;
            match first {
                PlannedStep::Propose(command) => {
                    forget_widened(&mut coordinator.executed, &command);
                    self.incident(command);
                }
                PlannedStep::Warn { effect, then, .. } => {
                    coordinator.executed.insert(effect.key.clone());
                    self.incident(then);
                }
                PlannedStep::Page { effect, level, .. } => {
                    coordinator.executed.insert(effect.key.clone());
                    let incident = effect.key.incident;
                    self.done.entry(effect.key).or_insert((1, effect.action));
                    let text = self.sealer.seal(&IncidentText::Paged { level });
                    let by = Initiator::Machine;
                    self.incident(IncidentCommand::Note { incident, by, text, evidence: Vec::new() });
                }
                PlannedStep::Execute { playbook, effect, .. } => {
                    coordinator.executed.insert(effect.key.clone());
                    let named = self.targets.entry(effect.action.verb.name()).or_default();
                    if !effect.key.undo {
                        named.extend(effect.action.targets.clone());
                    }
                    // Executors handle each key once.
                    self.done.entry(effect.key.clone()).or_insert((1, effect.action.clone()));
                    if acts == 0 {
                        return true;
                    }
                    acts -= 1;
                    let cidrs = vec!["203.0.113.0/24".to_owned()];
                    let given = StepResult { values: [("cidrs".to_owned(), cidrs)].into(), note: String::new() };
                    let detail = self.sealer.seal(&IncidentText::Given(with_targets(&given, &effect)));
                    let command = end_command(&playbook, &effect.key, true, self.now_ms, detail);
                    let incident = effect.key.incident;
                    let playbook = effect.key.playbook;
                    self.incident(IncidentCommand::Run { incident, playbook, command });
                }
            }
        }
    }

    fn settle(&mut self) {
        assert!(!self.coordinate(&mut TestCoordinator::default(), usize::MAX));
    }
}

#[test]
fn what_a_rule_finds_is_declared_answered_and_contained_under_any_coordinator() {
    let mut calm = World::new();
    calm.raise(1, alert("A03.ip", Level::III));
    calm.settle();
    let incident = calm.incident_record(1);
    assert_eq!((incident.stage, incident.internal), (Stage::Contained, Level::III));
    assert!(incident.duties.iter().any(|owing| owing.duty.id == "review"), "{:?}", incident.duties);
    let verbs = calm.verbs(1, false);
    assert!(verbs["net.block"] == 1 && verbs["report.draft"] == 1, "{verbs:?}");
    let blocked = calm.done.values().find(|(_, action)| action.verb == Verb::NetBlock).unwrap();
    assert_eq!(blocked.1.targets, ["203.0.113.9/32"]);

    // The coordinator is lost after each number of acts, again and again. Each step still takes effect once.
    for first in 1..12 {
        let mut world = World::new();
        world.raise(1, alert("A03.ip", Level::III));
        let mut acts = first;
        while world.coordinate(&mut TestCoordinator::default(), acts) {
            acts = acts % 11 + 1;
        }
        assert_eq!(world.verbs(1, false), verbs, "lost after {first}");
        assert_eq!(world.incident_record(1).stage, Stage::Contained);
    }
}

#[test]
fn only_a_person_says_that_a_reported_incident_is_contained() {
    let mut world = World::new();
    let reported = alert(crate::response::MANUAL_RULE, Level::III);
    // The coordinator is faster than the second command of the person who declares it.
    world.raise(1, Alert { category: Category::DataSecurity, key: Vec::new(), ..reported });
    world.settle();
    let verbs = world.verbs(1, false);
    assert!(verbs.contains_key("export.pause"), "{verbs:?}");
    assert_eq!(world.incident_record(1).stage, Stage::Declared);
}

#[test]
fn what_was_done_ends_with_its_time_and_who_comes_again_is_answered_again() {
    let mut world = World::new();
    world.raise(1, alert("A03.ip", Level::III));
    world.settle();
    assert_eq!(world.verbs(1, true), BTreeMap::new());
    world.now_ms += HOUR_MS;
    world.settle();
    assert_eq!(world.verbs(1, true)["net.block"], 1, "taken back");
    world.now_ms += 1;
    world.settle();
    assert_eq!(world.verbs(1, false)["net.block"], 1, "nothing new was found");
    world.raise(1, alert("A03.ip", Level::III));
    world.settle();
    assert_eq!(world.verbs(1, false)["net.block"], 2);
    let runs: Vec<String> = query::incident_runs(&world.state, 1).unwrap().into_iter().map(|(name, _)| name).collect();
    assert_eq!(runs, ["pb.stuffing", "pb.stuffing#2"]);
}

#[test]
fn a_false_alarm_is_taken_back_at_once_and_leaves_nothing_to_do() {
    let mut world = World::new();
    world.raise(1, alert("A03.ip", Level::III));
    let mut coordinator = TestCoordinator::default();
    assert!(!world.coordinate(&mut coordinator, usize::MAX));
    assert!(!is_settled(&coordinator.cases[&1], &world.tables));
    let (by, reason) = (Initiator::Person("ann".to_owned()), Sealed::from_static(b"our own scanner"));
    for to in [Stage::Declared, Stage::FalsePositive] {
        let by = by.clone();
        let reason = reason.clone();
        world.incident(IncidentCommand::Move { incident: 1, to, by, reason, evidence: Vec::new() });
    }
    assert!(!world.coordinate(&mut coordinator, usize::MAX));
    assert_eq!(world.verbs(1, true)["net.block"], 1);
    assert!(is_settled(&coordinator.cases[&1], &world.tables));
}

#[test]
fn a_machine_that_is_not_sure_declares_nothing_and_respects_who_is() {
    let mut world = World::new();
    world.raise(1, Alert { confidence: 600, ..alert("D01.user", Level::III) });
    world.settle();
    assert_eq!(world.incident_record(1).stage, Stage::Alert);
    let by = Initiator::Person("ann".to_owned());
    let reason = Sealed::from_static(b"nothing came of it");
    let asked = world.incident_record(1).lines;
    world.incident(IncidentCommand::Grade {
        incident: 1,
        internal: Level::IV,
        statutory: None,
        subjects: 0,
        table: 1,
        by,
        reason: reason.clone(),
    });
    let by = Initiator::Person("ben".to_owned());
    world.incident(IncidentCommand::AnswerLowering { incident: 1, asked, by, approve: true, reason });
    world.settle();
    assert_eq!(world.incident_record(1).internal, Level::IV, "people have lowered it");
    world.raise(1, alert("D07", Level::III));
    world.settle();
    assert_eq!(
        (world.incident_record(1).internal, world.incident_record(1).stage),
        (Level::III, Stage::Contained),
        "there is more"
    );
}

#[test]
fn who_owes_something_is_told_in_time_and_it_is_on_record_once() {
    let mut world = World::new();
    world.raise(1, alert("A03.ip", Level::III));
    world.settle();
    world.now_ms += 14 * 24 * HOUR_MS;
    world.settle();
    world.settle();
    let lines = query::incident_lines(&world.state, 1, 0, 1_000).unwrap();
    let warned =
        lines.iter().filter(|line| matches!(&line.line, Line::Warned { duty, percent: 100 } if duty == "review"));
    assert_eq!(warned.count(), 1);
}

#[test]
fn a_rule_that_is_wrong_starts_no_playbook_without_end() {
    let world = {
        let mut world = World::new();
        world.raise(1, alert("A03.ip", Level::III));
        world
    };
    let mut case = IncidentCase::new(1, world.incident_record(1));
    case.update(&world.state, &world.sealer).unwrap();
    let setting = PlanInputs { automatic: true, ..PlanInputs::default() };
    let started = [("pb.stuffing".to_owned(), limits::PLAYBOOK_STARTS)].into();
    let begins = |started: &BTreeMap<String, usize>| {
        let all = plan(&case, &world.tables, &setting, &BTreeSet::new(), started, world.now_ms);
        let start = |next: &PlannedStep| {
            matches!(next, PlannedStep::Propose(IncidentCommand::Run { command: RunCommand::Start { .. }, .. }))
        };
        all.iter().any(start)
    };
    assert!(begins(&BTreeMap::new()) && !begins(&started));
}

fn from(address: &str) -> Alert {
    Alert { key: vec![(Field::Ip, address.to_owned())], ..alert("A03.ip", Level::III) }
}

#[test]
fn an_attack_over_many_addresses_is_blocked_everywhere_with_one_page() {
    let mut world = World::new();
    for last in 1..=8 {
        world.raise(1, from(&format!("203.0.113.{last}")));
    }
    world.settle();
    assert_eq!(world.targets["net.block"].len(), 8, "{:?}", world.targets);
    assert_eq!((world.verbs(1, false)["page"], world.verbs(1, false)["net.block"]), (1, 1));

    // Others join it later: they are blocked, too, and the first ones not again.
    world.now_ms += 5_000;
    world.raise(1, from("203.0.113.9"));
    world.raise(1, from("203.0.113.1"));
    world.settle();
    assert_eq!(world.targets["net.block"][8..], ["203.0.113.9/32"]);
    assert_eq!(world.verbs(1, false)["page"], 1);
    let runs = query::incident_runs(&world.state, 1).unwrap();
    assert_eq!(runs.len(), 1, "it is one response");

    // The resulting incident has another playbook, but staff are not paged again.
    world.now_ms += 5_000;
    world.raise(1, alert("A05.ip", Level::III));
    world.settle();
    assert_eq!((query::incident_runs(&world.state, 1).unwrap().len(), world.verbs(1, false)["page"]), (2, 1));
    world.now_ms += 5_000;
    world.raise(1, Alert { level: Level::II, ..from("203.0.113.10") });
    world.settle();
    world.settle();
    assert_eq!(world.verbs(1, false)["page"], 2, "the level has risen");
}

#[test]
fn an_address_of_many_people_that_joins_an_attack_is_not_blocked_and_an_innocent_one_is_left_alone() {
    let mut world = World::new();
    world.innocent.insert((AttackKind::Accounts, "203.0.113.7".to_owned()));
    world.innocent.insert((AttackKind::Messages, "203.0.113.1".to_owned()));
    world.raise(1, from("203.0.113.1"));
    let mut mobile = from("198.51.100.1");
    mobile.facts.flags = mobile.facts.flags.with(crate::detect::Flag::SharedAddress);
    world.raise(1, mobile);
    world.raise(1, from("203.0.113.7"));
    world.settle();
    assert_eq!(world.targets["net.block"], ["203.0.113.1/32"]);
    assert!(!world.targets.values().flatten().any(|target| target.starts_with("203.0.113.7")), "{:?}", world.targets);
}

#[test]
fn who_attacks_again_after_the_time_is_blocked_again_though_the_attack_goes_on() {
    let mut world = World::new();
    world.raise(1, from("203.0.113.1"));
    world.settle();
    world.now_ms += HOUR_MS / 2;
    world.raise(1, from("203.0.113.2"));
    world.settle();
    world.now_ms += HOUR_MS / 2 + 1_000;
    world.settle();
    assert_eq!(world.targets["net.block"], ["203.0.113.1/32", "203.0.113.2/32"], "its hour is over");
    world.raise(1, from("203.0.113.1"));
    world.settle();
    assert_eq!(world.targets["net.block"][2..], ["203.0.113.1/32"]);
}

#[test]
fn what_was_done_for_a_merged_incident_is_not_done_again() {
    let mut world = World::new();
    world.raise(1, from("203.0.113.1"));
    world.raise(2, from("203.0.113.2"));
    world.raise(2, alert("A05.ip", Level::III));
    world.settle();
    assert_eq!(world.targets["net.block"].len(), 2);
    let by = Initiator::Person("ann".to_owned());
    let reason = Sealed::from_static(b"the same attack");
    world.incident(IncidentCommand::Merge { incident: 2, into: 1, by, reason });
    world.now_ms += 5_000;
    world.settle();
    assert_eq!((world.targets["net.block"].len(), world.verbs(1, false)["page"]), (2, 1));
    assert_eq!(query::incident_runs(&world.state, 1).unwrap().len(), 1, "the other playbook has run");
    world.raise(2, from("203.0.113.3"));
    world.settle();
    assert_eq!(world.targets["net.block"][2..], ["203.0.113.3/32"], "who joins is blocked in the one that goes on");
}
