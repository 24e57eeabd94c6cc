//! Plans the next steps for an incident: its level, its stage, its duties, new runs of playbooks, and their steps. Pure
//! and without state, so that a new coordinator continues where the last one stopped.

use std::collections::{BTreeMap, BTreeSet};

use chat::incident::{IncidentCommand, Initiator, Level, RunCommand, Sealed, SkipReason, Stage, StepStatus};
use chat::limits;
use chat::state::record::Step;

use super::case::{IncidentCase, KnownAlarm, PlanInputs};
use super::tables::{Tables, playbook_id, run_name};
use crate::incident::{IncidentImpact, due_warning};
use crate::playbook::decide::is_done_once;
use crate::playbook::file::ResponsePhase;
use crate::playbook::{Action, Context, Decision, EffectKey, Playbook, PlaybookEffect, Verb, decide};

/// The caller's next step.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum PlannedStep {
    Propose(IncidentCommand),
    /// The result is recorded with the command from `end_command`.
    Execute {
        playbook: Box<Playbook>,
        effect: Box<PlaybookEffect>,
        context: Box<Context>,
    },
    /// Staff is paged because the deadline of a duty approaches. Then the command is proposed.
    Warn {
        effect: Box<PlaybookEffect>,
        context: Box<Context>,
        then: IncidentCommand,
    },
    /// Staff on call learns that the incident has reached a higher level. Then that is recorded.
    Page {
        effect: Box<PlaybookEffect>,
        context: Box<Context>,
        level: Level,
    },
}

/// True if the actions for the incident must be undone.
pub(super) fn is_false_alarm(stage: Stage) -> bool {
    matches!(stage, Stage::FalsePositive | Stage::Test)
}

pub use crate::detect::attack::DECLARED as MANUAL_RULE;

/// The confidence that a machine needs to declare an incident, in thousandths. Legal deadlines count from the
/// declaration.
const MIN_CONFIDENCE: u16 = 800;

/// An attack that comes again after this time pages staff on call again, in milliseconds.
const PAGE_AGAIN_MS: u64 = 12 * 3_600 * 1_000;

/// All steps that can be taken now. `executed`: effects that this coordinator has started. `recent_starts`: recent runs
/// of each playbook, for all incidents.
pub(super) fn plan(
    case: &IncidentCase,
    tables: &Tables,
    inputs: &PlanInputs,
    executed: &BTreeSet<EffectKey>,
    recent_starts: &BTreeMap<String, usize>,
    now_ms: u64,
) -> Vec<PlannedStep> {
    let mut steps = Vec::new();
    let mut started = Vec::new();
    if !case.incident.stage.is_over() {
        let own = [grade(case, tables, inputs), advance(case, tables), add_duties(case, tables)];
        steps.extend(own.into_iter().flatten().map(PlannedStep::Propose));
        steps.extend(warn(case, tables, executed, now_ms));
        steps.extend(page_again(case, tables, executed));
        // Drills reach no real users, so their playbooks always start.
        if inputs.automatic || case.incident.drill {
            started.extend(start_playbooks(case, tables, recent_starts, now_ms));
        }
    }
    let is_recent = |step: &Step| {
        matches!(step.status, StepStatus::Running | StepStatus::Done)
            && now_ms < step.since_ms.saturating_add(PAGE_AGAIN_MS)
    };
    let recent_pages = pages(case, tables).filter(|(_, _, step)| is_recent(step));
    let mut paging_runs: BTreeSet<&str> = recent_pages.map(|(run, _, _)| run).collect();
    for (name, run_state) in &case.runs {
        let Some((run, playbook)) = run_state.run.as_ref().zip(tables.playbook(name)) else { continue };
        let mut context = case.context(&playbook, inputs);
        add_covered_by_others(&mut context, case, tables, (name, &playbook));
        // Later alerts are for a later run.
        if case.runs_of(playbook_id(name)).any(|(_, other)| other.starts_after(run_state))
            || started.iter().any(|(playbook, _)| playbook == playbook_id(name))
        {
            context.widen_after_ms = None;
        }
        steps.extend(decide(&playbook, run, &context, executed, now_ms).into_iter().map(|decision| match decision {
            Decision::Propose(command) => {
                let command = page_once(name, &playbook, command, &mut paging_runs);
                PlannedStep::Propose(IncidentCommand::Run { incident: case.id, playbook: name.clone(), command })
            }
            Decision::Execute(effect) => PlannedStep::Execute {
                playbook: Box::new(playbook.clone().into_owned()),
                effect: Box::new(effect),
                context: Box::new(context.clone()),
            },
        }));
    }
    steps.extend(started.into_iter().map(|(_, command)| PlannedStep::Propose(command)));
    steps
}

/// Adds the targets on which other playbooks have acted in the same way. Staff are not asked about them again.
fn add_covered_by_others(context: &mut Context, case: &IncidentCase, tables: &Tables, own: (&str, &Playbook)) {
    let (own_name, playbook) = own;
    // A later run of the same playbook answers a new attack.
    let others = case.runs.iter().filter(|(name, _)| playbook_id(name) != playbook_id(own_name));
    let merged = case.merged_runs.iter().map(|(name, run_state)| (name, run_state));
    for (name, run_state) in others.chain(merged) {
        let Some(other) = tables.playbook(name) else { continue };
        for (number, covered) in &run_state.covered {
            let verb = other.steps.get(usize::from(*number)).map(|step| step.verb).filter(|verb| is_done_once(*verb));
            let same = (0..).zip(&playbook.steps).filter(|(_, step)| Some(step.verb) == verb);
            for (own_number, _) in same {
                let known = context.covered.entry(own_number).or_default();
                for (target, at_ms) in covered {
                    known
                        .entry(target.clone())
                        .and_modify(|known_ms| *known_ms = (*at_ms).max(*known_ms))
                        .or_insert(*at_ms);
                }
            }
        }
    }
}

/// The steps that page staff on call: the run, the number of the step, and its state.
fn pages<'a>(case: &'a IncidentCase, tables: &'a Tables) -> impl Iterator<Item = (&'a str, u16, Step)> {
    case.runs.iter().flat_map(|(name, run_state)| {
        let known = run_state.run.as_ref().zip(tables.playbook(name));
        known.into_iter().flat_map(move |(run, playbook)| {
            let steps = (0..).zip(run.steps.iter().zip(&playbook.steps));
            let pages = steps.filter(|(_, (_, step))| step.verb == Verb::Page);
            pages.map(|(number, (at, _))| (name.as_str(), number, at.clone())).collect::<Vec<_>>()
        })
    })
}

/// Staff on call gets one page for an attack, however many playbooks run for it. A playbook with several pages, such as
/// one for each person on call, sends all of them.
fn page_once<'a>(
    run: &'a str,
    playbook: &Playbook,
    command: RunCommand,
    paging_runs: &mut BTreeSet<&'a str>,
) -> RunCommand {
    let RunCommand::Begin { step, attempt: 1, .. } = command else { return command };
    if playbook.steps.get(usize::from(step)).is_none_or(|step| step.verb != Verb::Page) {
        return command;
    }
    if paging_runs.iter().any(|other| *other != run) {
        return RunCommand::Skip { step, why: SkipReason::Condition };
    }
    paging_runs.insert(run);
    command
}

/// Another page, if the level has risen since staff on call learnt of the incident.
fn page_again(case: &IncidentCase, tables: &Tables, executed: &BTreeSet<EffectKey>) -> Option<PlannedStep> {
    let level = case.incident.internal;
    let done = pages(case, tables).filter(|(_, _, step)| step.status == StepStatus::Done);
    let (run, step, known) =
        done.filter_map(|(run, step, _)| Some((run, step, *case.runs[run].levels.get(&step)?))).next()?;
    if level >= case.paged_level.into_iter().chain([known]).min()? {
        return None;
    }
    let playbook = tables.playbook(run)?;
    let mut args = playbook.steps[usize::from(step)].args.clone();
    args.insert("level".to_owned(), vec![level.name().to_owned()]);
    // Behind all steps of the playbook: another notice than the first page.
    let step = u16::try_from(limits::PLAYBOOK_STEPS).ok()? + level as u16;
    let key = EffectKey { incident: case.id, playbook: run.to_owned(), step, attempt: 1, undo: false };
    if executed.contains(&key) {
        return None;
    }
    let drill = case.incident.drill;
    let action = Action { verb: Verb::Page, targets: Vec::new(), args, verify: None };
    let context = Context { incident: case.id, level: Some(level), drill, ..Context::default() };
    let effect = PlaybookEffect { key, action, drill, ttl_ms: None };
    Some(PlannedStep::Page { effect: Box::new(effect), context: Box::new(context), level })
}

/// The attempts of a widened step are counted from the beginning, so its earlier effects are forgotten.
pub(super) fn forget_widened(executed: &mut BTreeSet<EffectKey>, command: &IncidentCommand) {
    let IncidentCommand::Run { incident, playbook, command: RunCommand::Widen { step } } = command else { return };
    executed.retain(|key| key.incident != *incident || key.playbook != *playbook || key.step != *step || key.undo);
}

/// True if only a person can still change the incident.
pub(super) fn is_settled(case: &IncidentCase, tables: &Tables) -> bool {
    let runs = case.runs.iter().filter_map(|(name, run_state)| Some((name, run_state.run.as_ref()?)));
    let mut known = runs.filter_map(|(name, run)| Some((tables.playbook(name)?, run)));
    case.incident.stage.is_over()
        && known.all(|(playbook, run)| {
            run.digest != playbook.digest
                || run.steps.iter().zip(&playbook.steps).all(|(at, step)| is_step_settled(at, step.attempts))
        })
}

/// True if the step will not change any more.
fn is_step_settled(state: &Step, attempts: u8) -> bool {
    match state.status {
        StepStatus::Waiting | StepStatus::Asking | StepStatus::Running | StepStatus::Undoing => false,
        StepStatus::Done => state.undo_ms.is_none(),
        StepStatus::Failed | StepStatus::UndoFailed => state.attempt >= attempts,
        StepStatus::Skipped(_) | StepStatus::Undone => true,
    }
}

/// The impact, as far as rules and searches tell it. People know more, and grade the incident themselves.
fn impact(case: &IncidentCase, inputs: &PlanInputs) -> IncidentImpact {
    IncidentImpact {
        subjects: case.incident.subjects.max(case.entered_accounts()),
        users: inputs.users.values().sum(),
        nodes: inputs.nodes,
        ..IncidentImpact::default()
    }
}

/// Only raises the level and the number of people concerned, and not if a person has graded the incident since the last alarm.
fn grade(case: &IncidentCase, tables: &Tables, inputs: &PlanInputs) -> Option<IncidentCommand> {
    let incident = &case.incident;
    let impact = impact(case, inputs);
    let grade = tables.levels.grade(incident.internal, &impact);
    let statutory = incident.statutory.into_iter().chain(grade.statutory).min();
    let graver =
        grade.internal < incident.internal || statutory != incident.statutory || impact.subjects > incident.subjects;
    (graver && !case.graded_by_person).then(|| IncidentCommand::Grade {
        incident: case.id,
        internal: grade.internal,
        statutory,
        subjects: impact.subjects,
        table: grade.table,
        by: Initiator::Machine,
        reason: Sealed::new(),
    })
}

/// Declares incidents above the lowest level if the confidence is high enough, and detects that they are contained.
/// Stops once a person has changed the stage.
fn advance(case: &IncidentCase, tables: &Tables) -> Option<IncidentCommand> {
    let incident = &case.incident;
    let to = match incident.stage {
        _ if case.moved_by_person => return None,
        Stage::Alert | Stage::Triage if incident.internal < Level::IV && case.confidence >= MIN_CONFIDENCE => {
            Stage::Declared
        }
        // No playbook knows what contains an incident that a person has reported, such as a stolen laptop.
        Stage::Declared if incident.rule != MANUAL_RULE && is_contained(case, tables) => Stage::Contained,
        Stage::Contained if may_be_inside(case, tables) => Stage::Declared,
        _ => return None,
    };
    let by = Initiator::Machine;
    let reason = Sealed::new();
    let evidence = Vec::new();
    Some(IncidentCommand::Move { incident: case.id, to, by, reason, evidence })
}

/// True if a containment step was done, none is pending or has failed, and no stranger may be in an account.
fn is_contained(case: &IncidentCase, tables: &Tables) -> bool {
    let mut steps = Vec::new();
    for (name, run_state) in &case.runs {
        let Some((run, playbook)) = run_state.run.as_ref().zip(tables.playbook(name)) else { continue };
        // It is unknown what another release's playbook has left undone.
        if run.digest != playbook.digest {
            return false;
        }
        let contains = run.steps.iter().zip(&playbook.steps).filter(|(_, step)| step.phase == ResponsePhase::Contain);
        steps.extend(contains.map(|(at, _)| at.status));
    }
    let is_over =
        |status: &StepStatus| matches!(status, StepStatus::Done | StepStatus::Skipped(_) | StepStatus::Undone);
    steps.iter().all(is_over) && steps.contains(&StepStatus::Done) && !may_be_inside(case, tables)
}

/// True if a stranger knows a password that still works, or if a search for such logins could not read all logs.
fn may_be_inside(case: &IncidentCase, tables: &Tables) -> bool {
    case.runs.iter().any(|(name, run_state)| {
        let known =
            run_state.run.as_ref().zip(tables.playbook(name)).filter(|(run, playbook)| run.digest == playbook.digest);
        let mut steps = known.iter().flat_map(|(run, playbook)| run.steps.iter().zip(&playbook.steps));
        let is_open = |status| match status {
            StepStatus::Skipped(why) => !matches!(why, SkipReason::Condition | SkipReason::NoTargets),
            // A waiting step may have no target.
            other => !matches!(other, StepStatus::Waiting | StepStatus::Done | StepStatus::Undone),
        };
        !run_state.incomplete.is_empty()
            || steps.any(|(at, step)| step.verb == Verb::PasswordForceReset && is_open(at.status))
    })
}

/// Duties that are new.
fn add_duties(case: &IncidentCase, tables: &Tables) -> Option<IncidentCommand> {
    let situation = tables.situation.about(&case.incident, case.has_entered_accounts());
    let mut duties = tables.deadlines.duties(&case.incident, &situation);
    duties.retain(|duty| case.incident.duties.iter().all(|owing| owing.duty.id != duty.id));
    (!duties.is_empty()).then_some(IncidentCommand::Owe { incident: case.id, duties })
}

/// Duties whose deadline approaches. Staff is paged first, then the warning is recorded.
fn warn<'a>(
    case: &'a IncidentCase,
    tables: &'a Tables,
    executed: &'a BTreeSet<EffectKey>,
    now_ms: u64,
) -> impl Iterator<Item = PlannedStep> + 'a {
    case.incident.duties.iter().filter_map(move |owing| {
        let percent = due_warning(&tables.deadlines, owing, now_ms)?;
        let duty = owing.duty.id.clone();
        let playbook = format!("duty.{duty}");
        let key = EffectKey { incident: case.id, playbook, step: percent.into(), attempt: 1, undo: false };
        if executed.contains(&key) {
            return None;
        }
        let title = tables.deadlines.describe(&duty).map_or(duty.as_str(), |(title, _)| title).to_owned();
        let args = [("duty", title), ("percent", percent.to_string())];
        let args = args.map(|(name, text)| (name.to_owned(), vec![text])).into();
        let action = Action { verb: Verb::Page, targets: Vec::new(), args, verify: None };
        let effect = Box::new(PlaybookEffect { key, action, drill: case.incident.drill, ttl_ms: None });
        let level = Some(case.incident.internal);
        let drill = case.incident.drill;
        let context = Box::new(Context { incident: case.id, level, drill, ..Context::default() });
        Some(PlannedStep::Warn { effect, context, then: IncidentCommand::Warn { incident: case.id, duty, percent } })
    })
}

/// Starts the playbooks for the alarms: the id of each, and the command. A playbook runs again only if its last alarm came
/// after its last run was finished, and after its cool-down. So a repeated attack gets a new response.
fn start_playbooks<'a>(
    case: &'a IncidentCase,
    tables: &'a Tables,
    recent_starts: &'a BTreeMap<String, usize>,
    now_ms: u64,
) -> impl Iterator<Item = (String, IncidentCommand)> + 'a {
    tables.playbooks.iter().filter_map(move |playbook| {
        // What ran in a merged incident does not start again here.
        let has_run = |alarm: &KnownAlarm| {
            alarm.is_merged && case.merged_runs.iter().any(|(name, _)| playbook_id(name) == playbook.id)
        };
        let triggers = case.alarms.iter().filter(|alarm| playbook.is_triggered_by(&alarm.rule) && !has_run(alarm));
        let alarm = triggers.max_by_key(|alarm| alarm.at_ms)?;
        let runs: Vec<_> = case.runs_of(&playbook.id).map(|(_, run_state)| run_state).collect();
        let is_finished = |run: &chat::state::record::Run| {
            let mut steps = run.steps.iter().zip(&playbook.steps);
            // A run of another release's playbook goes on no more.
            let is_settled =
                run.digest != playbook.digest || steps.all(|(at, step)| is_step_settled(at, step.attempts));
            is_settled && now_ms >= run.started_ms.saturating_add(playbook.cool_down_ms)
        };
        let may_rerun = |last: &&super::case::PlaybookRun| {
            alarm.at_ms > last.changed_ms && last.run.as_ref().is_some_and(is_finished)
        };
        let busy = recent_starts.get(&playbook.id).is_some_and(|count| *count >= limits::PLAYBOOK_STARTS);
        if !runs.iter().all(may_rerun) || busy || case.runs.len() >= limits::INCIDENT_RUNS {
            return None;
        }
        let version = playbook.version;
        let digest = playbook.digest;
        let steps = u16::try_from(playbook.steps.len()).ok()?;
        let command = RunCommand::Start { version, digest, steps, by: Initiator::Machine };
        let run = run_name(&playbook.id, runs.len() + 1);
        Some((playbook.id.clone(), IncidentCommand::Run { incident: case.id, playbook: run, command }))
    })
}

#[cfg(test)]
#[path = "course_tests.rs"]
mod tests;
