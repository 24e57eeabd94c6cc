//! Tests of the life of an incident.

use crate::command::{ClusterCommand, Command, Outcome};
use crate::errors::ErrorCode;
use crate::incident::{Alarm, Category, Duty, IncidentCommand, Initiator, Level, Sealed, Stage};
use crate::limits;
use crate::state::query;
use crate::state::record::{Incident, Line};
use crate::state::testing::{Shard, duplicate, ok, rejected};

/// A cluster at the newest level.
pub(in crate::state) fn founded() -> Shard {
    let mut meta = Shard::default();
    let cluster = "c".to_owned();
    let nodes = vec![(1, "one:1".to_owned())];
    let level = crate::level::NEWEST;
    let found = ClusterCommand::FoundAt { cluster, shards: 4, stream_epoch: 1, nodes, level };
    assert_eq!(meta.one(Command::Cluster(found)), ok(0));
    meta
}

pub(in crate::state) fn act(meta: &mut Shard, command: IncidentCommand) -> Outcome {
    meta.one(Command::Cluster(ClusterCommand::Incident { command: Box::new(command) }))
}

pub(in crate::state) fn alarm(about: u8, level: Level) -> Alarm {
    let detail = Sealed::from_static(b"sealed");
    let rule = "A03.ip".to_owned();
    let category = Category::NetworkAttack;
    Alarm { correlation: [about; 16], rule, category, level, at_ms: 1, subjects: 5, drill: false, detail }
}

pub(in crate::state) fn raise(meta: &mut Shard, about: u8) -> Outcome {
    act(meta, IncidentCommand::Raise { alarm: alarm(about, Level::IV) })
}

pub(in crate::state) fn person(name: &str) -> Initiator {
    Initiator::Person(name.to_owned())
}

fn why() -> Sealed {
    Sealed::from_static(b"a reason, sealed")
}

fn go(meta: &mut Shard, incident: u64, to: Stage, by: Initiator) -> Outcome {
    let reason = if by.is_person() { why() } else { Sealed::new() };
    act(meta, IncidentCommand::Move { incident, to, by, reason, evidence: vec![[1; 32]] })
}

fn seen(meta: &Shard, id: u64) -> Incident {
    query::incident(&meta.state, id).unwrap().unwrap()
}

#[test]
fn an_incident_goes_its_way_and_everything_is_in_its_history() {
    let mut meta = founded();
    assert_eq!(raise(&mut meta, 1), ok(1));
    assert_eq!(raise(&mut meta, 1), duplicate(1), "the same thing again");
    assert_eq!(raise(&mut meta, 2), ok(2));
    let eve = || person("eve");
    for to in [Stage::Triage, Stage::Declared, Stage::Contained, Stage::Eradicated, Stage::Recovered, Stage::Reviewed] {
        assert_eq!(go(&mut meta, 1, to, eve()), ok(0), "{to:?}");
    }
    assert_eq!(go(&mut meta, 1, Stage::Closed, eve()), ok(0));
    assert_eq!(go(&mut meta, 1, Stage::Closed, eve()), duplicate(0));
    let incident = seen(&meta, 1);
    assert_eq!((incident.stage, incident.alarms, incident.subjects), (Stage::Closed, 2, 5));
    let [known, declared, contained, over] =
        [incident.known_ms, incident.declared_ms, incident.contained_ms, incident.over_ms].map(|ms| ms.unwrap());
    assert!(incident.opened_ms < known && known < declared && declared < contained && contained < over);
    let lines = query::incident_lines(&meta.state, 1, 0, 100).unwrap();
    assert_eq!(lines.len(), 9);
    assert_eq!(lines[8].line, Line::Moved { from: Stage::Reviewed, to: Stage::Closed });
    assert_eq!((&lines[8].by, &lines[8].words, lines[8].evidence.len()), (&eve(), &why(), 1));
    assert_eq!(query::incident_lines(&meta.state, 1, 7, 100).unwrap(), lines[7..]);
    // A closed incident stays closed: the next alert opens another one.
    assert_eq!(raise(&mut meta, 1), ok(3));
    let all: Vec<_> = query::incidents(&meta.state, 1, 9).unwrap().into_iter().map(|(id, _)| id).collect();
    assert_eq!(all, [2, 3]);
}

#[test]
fn no_stage_is_jumped_and_machines_only_find_and_contain() {
    let all = [
        Stage::Alert,
        Stage::Triage,
        Stage::Declared,
        Stage::Contained,
        Stage::Eradicated,
        Stage::Recovered,
        Stage::Reviewed,
        Stage::Closed,
        Stage::FalsePositive,
        Stage::Merged,
        Stage::Test,
        Stage::Reopened,
    ];
    let way = [Stage::Triage, Stage::Declared, Stage::Contained, Stage::Eradicated, Stage::Recovered, Stage::Reviewed];
    for steps in 0..=way.len() {
        let mut meta = founded();
        raise(&mut meta, 1);
        way[..steps].iter().for_each(|to| assert_eq!(go(&mut meta, 1, *to, person("eve")), ok(0)));
        let at = seen(&meta, 1).stage;
        for to in all.into_iter().filter(|to| *to != at) {
            let mut copy = Shard { state: meta.state.clone(), index: meta.index };
            let legal = at.next().contains(&to);
            assert_eq!(go(&mut copy, 1, to, person("eve")) == ok(0), legal, "{at:?} to {to:?}");
            let mut copy = Shard { state: meta.state.clone(), index: meta.index };
            let forward = to > at && matches!(to, Stage::Triage | Stage::Declared | Stage::Contained);
            let is_second_wave = (at, to) == (Stage::Contained, Stage::Declared);
            assert_eq!(
                go(&mut copy, 1, to, Initiator::Machine) == ok(0),
                legal && forward || is_second_wave,
                "{at:?} to {to:?} by itself"
            );
        }
    }
    let mut meta = founded();
    raise(&mut meta, 1);
    let silent = IncidentCommand::Move {
        incident: 1,
        to: Stage::Triage,
        by: person("eve"),
        reason: Sealed::new(),
        evidence: Vec::new(),
    };
    assert_eq!(act(&mut meta, silent), rejected(ErrorCode::InvalidField), "a person gives a reason");
    assert_eq!(go(&mut meta, 9, Stage::Triage, person("eve")), rejected(ErrorCode::NoSuchResource));
}

#[test]
fn what_is_owed_is_told_once_and_keeps_an_incident_open() {
    let mut meta = founded();
    raise(&mut meta, 1);
    let duty = |id: &str, due_ms| Duty { id: id.to_owned(), since_ms: 10, due_ms };
    let owe = |duties| IncidentCommand::Owe { incident: 1, duties };
    assert_eq!(act(&mut meta, owe(vec![duty("cac_4h", 5)])), rejected(ErrorCode::InvalidField), "due before it begins");
    assert_eq!(act(&mut meta, owe(vec![duty("cac_4h", 1_000), duty("gdpr33", 9_000)])), ok(0));
    assert_eq!(act(&mut meta, owe(vec![duty("cac_4h", 99_000)])), duplicate(0), "a duty's time does not move");
    let warn = |percent| IncidentCommand::Warn { incident: 1, duty: "cac_4h".to_owned(), percent };
    assert_eq!((act(&mut meta, warn(50)), act(&mut meta, warn(50))), (ok(0), duplicate(0)));
    assert_eq!((act(&mut meta, warn(100)), act(&mut meta, warn(80))), (ok(0), duplicate(0)));
    for to in [Stage::Declared, Stage::Contained, Stage::Eradicated, Stage::Recovered, Stage::Reviewed] {
        go(&mut meta, 1, to, person("eve"));
    }
    assert_eq!(go(&mut meta, 1, Stage::Closed, person("eve")), rejected(ErrorCode::Forbidden), "two duties are open");
    let fulfil = |duty: &str, by| {
        let duty = duty.to_owned();
        let reference = why();
        IncidentCommand::Fulfil { incident: 1, duty, by, reference }
    };
    assert_eq!(
        act(&mut meta, fulfil("cac_4h", Initiator::Machine)),
        rejected(ErrorCode::Forbidden),
        "only a person can do this"
    );
    assert_eq!(act(&mut meta, fulfil("other", person("eve"))), rejected(ErrorCode::NoSuchResource));
    for duty in ["cac_4h", "gdpr33"] {
        assert_eq!(act(&mut meta, fulfil(duty, person("eve"))), ok(0));
    }
    assert_eq!(act(&mut meta, warn(100)), duplicate(0), "no warning for a fulfilled duty");
    assert_eq!(go(&mut meta, 1, Stage::Closed, person("eve")), ok(0));
}

#[test]
fn a_merged_incident_lives_on_in_the_other_one() {
    let mut meta = founded();
    raise(&mut meta, 1);
    act(&mut meta, IncidentCommand::Raise { alarm: Alarm { subjects: 900, ..alarm(2, Level::II) } });
    let duties = vec![Duty { id: "controller".to_owned(), since_ms: 10, due_ms: 500 }];
    act(&mut meta, IncidentCommand::Owe { incident: 2, duties });
    let merge = |incident, into| IncidentCommand::Merge { incident, into, by: person("eve"), reason: why() };
    assert_eq!(act(&mut meta, merge(2, 2)), rejected(ErrorCode::InvalidField));
    assert_eq!(act(&mut meta, merge(2, 7)), rejected(ErrorCode::NoSuchResource));
    assert_eq!((act(&mut meta, merge(2, 1)), act(&mut meta, merge(2, 1))), (ok(0), duplicate(0)));
    let kept = seen(&meta, 1);
    let gone = seen(&meta, 2);
    assert_eq!((kept.internal, kept.subjects, kept.alarms, kept.duties.len()), (Level::II, 900, 2, 1));
    assert_eq!((gone.stage, gone.into, gone.duties.len()), (Stage::Merged, Some(1), 0));
    assert_eq!(raise(&mut meta, 2), duplicate(1), "alerts now belong to the other incident");
    let reopen = IncidentCommand::Reopen { incident: 2, by: person("eve"), reason: why() };
    assert_eq!(act(&mut meta, reopen), rejected(ErrorCode::Forbidden));
    let drill = Alarm { drill: true, ..alarm(3, Level::IV) };
    assert_eq!(act(&mut meta, IncidentCommand::Raise { alarm: drill }), ok(3));
    assert_eq!(act(&mut meta, merge(3, 1)), rejected(ErrorCode::Forbidden), "a drill is never part of something real");
}

#[test]
fn what_was_closed_too_early_is_reopened_by_a_person() {
    let mut meta = founded();
    raise(&mut meta, 1);
    let reopen = |by| IncidentCommand::Reopen { incident: 1, by, reason: why() };
    assert_eq!(act(&mut meta, reopen(person("eve"))), rejected(ErrorCode::Forbidden), "it is open");
    assert_eq!(go(&mut meta, 1, Stage::FalsePositive, person("eve")), ok(0));
    assert_eq!(act(&mut meta, reopen(Initiator::Machine)), rejected(ErrorCode::Forbidden));
    assert_eq!((act(&mut meta, reopen(person("eve"))), act(&mut meta, reopen(person("eve")))), (ok(0), duplicate(0)));
    assert_eq!((seen(&meta, 1).stage, seen(&meta, 1).over_ms), (Stage::Reopened, None));
    assert_eq!(raise(&mut meta, 1), duplicate(1), "the reopened incident");
    assert_eq!(go(&mut meta, 1, Stage::Declared, person("eve")), ok(0));
}

#[test]
fn a_flood_of_different_things_becomes_one_incident_of_its_rule() {
    let mut meta = founded();
    let about = |n: u64| {
        let mut alarm = alarm(0, Level::IV);
        alarm.correlation[..8].copy_from_slice(&n.to_be_bytes());
        alarm.correlation[15] = 1;
        IncidentCommand::Raise { alarm }
    };
    for n in 0..limits::INCIDENTS_OPEN {
        assert_eq!(act(&mut meta, about(n)), ok(n + 1));
    }
    let shared = limits::INCIDENTS_OPEN + 1;
    assert_eq!(act(&mut meta, about(70_000)), ok(shared));
    assert_eq!(act(&mut meta, about(70_001)), duplicate(shared));
    assert_eq!(act(&mut meta, about(3)), duplicate(4), "open incidents still get their alerts");
    // Further alerts are counted without a line in the history.
    for _ in 0..u64::from(limits::INCIDENT_ALARM_LINES) {
        act(&mut meta, about(70_002));
    }
    let incident = seen(&meta, shared);
    assert_eq!((incident.lines, incident.alarms), (limits::INCIDENT_ALARM_LINES, 502));
}

#[test]
fn a_person_changes_the_category_while_the_incident_is_open() {
    let mut meta = founded();
    raise(&mut meta, 1);
    let classify = |by: Initiator| {
        let reason = if by.is_person() { why() } else { Sealed::new() };
        IncidentCommand::Classify { incident: 1, category: Category::DataSecurity, by, reason }
    };
    assert_eq!(act(&mut meta, classify(Initiator::Machine)), rejected(ErrorCode::Forbidden));
    assert_eq!(
        (act(&mut meta, classify(person("eve"))), act(&mut meta, classify(person("eve")))),
        (ok(0), duplicate(0))
    );
    assert_eq!(seen(&meta, 1).category, Category::DataSecurity);
    let line = query::incident_lines(&meta.state, 1, 1, 9).unwrap().remove(0).line;
    assert_eq!(line, Line::Classified { from: Category::NetworkAttack, to: Category::DataSecurity });
    go(&mut meta, 1, Stage::FalsePositive, person("eve"));
    assert_eq!(act(&mut meta, classify(person("eve"))), rejected(ErrorCode::Forbidden));
}

#[test]
fn a_late_false_alarm_waits_for_its_feature_level() {
    for (level, found) in [(5, rejected(ErrorCode::Forbidden)), (6, ok(0))] {
        let mut meta = Shard::default();
        let nodes = vec![(1, "one:1".to_owned())];
        let cluster = "c".to_owned();
        meta.one(Command::Cluster(ClusterCommand::FoundAt { cluster, shards: 4, stream_epoch: 1, nodes, level }));
        raise(&mut meta, 1);
        for to in [Stage::Declared, Stage::Contained] {
            assert_eq!(go(&mut meta, 1, to, person("eve")), ok(0));
        }
        assert_eq!(go(&mut meta, 1, Stage::FalsePositive, person("eve")), found, "at level {level}");
    }
}
