//! Drives incidents and playbooks, on the node that leads the metadata shard. All state is in the log, so that another
//! coordinator continues where this one stops. `planner` decides. This module reads, proposes, and executes effects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::ShardId;
use chat::incident::{IncidentCommand, Initiator};
use chat::limits;
use chat::state::{query, staff};
use cluster::jobs::Job;
use cluster::process_clock::{judges, unix_ms};
use cluster::{Cluster, ShardView};
use futures_util::future::join_all;
use parking_lot::Mutex;
use storage::StorageError;
use tokio::sync::Notify;

use super::case::{COVERED, IncidentCase, PlanInputs, TOLD};
use super::muting::Mutes;
use super::tables::{Tables, playbook_id};
use super::words::{IncidentSealer, IncidentText};
use super::{ActionError, Actions, CountUsers, StepResult};
use crate::detect::attack::{AttackKind, source_name};
use crate::playbook::{Context, EffectKey, Playbook, PlaybookEffect, end_command};
use crate::response::planner::{self, PlannedStep};

/// The interval of checks without a notification.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Rounds in a row before other tasks of the thread run.
const MAX_ROUNDS: usize = 32;
/// The interval of checks of all incidents: a person may have reopened one.
const FULL_SCAN_INTERVAL: Duration = Duration::from_secs(600);
/// The interval of user counts.
const USER_COUNT_INTERVAL: Duration = Duration::from_secs(60);
/// After the log has rejected a command about an incident, the incident is paused for this long, in milliseconds.
const REFUSED_PAUSE_MS: u64 = 5_000;
/// Incidents per read.
const INCIDENTS_PER_READ: usize = 500;
/// The time limit for paging staff.
const PAGING_TIMEOUT: Duration = Duration::from_secs(30);

/// Drives incidents while this node leads the metadata shard.
pub(super) struct Coordinator {
    pub(super) cluster: Cluster,
    pub(super) tables: Arc<Tables>,
    pub(super) sealer: IncidentSealer,
    pub(super) mutes: Mutes,
    pub(super) actions: Arc<dyn Actions>,
    pub(super) automatic: bool,
    /// Notified after a change.
    pub(super) changed: Arc<Notify>,
    pub(super) count_users: CountUsers,
}

/// Effects that this coordinator has started.
type ExecutedEffects = Arc<Mutex<BTreeSet<EffectKey>>>;

/// The state while this node coordinates.
#[derive(Default)]
struct CoordinatorState {
    cases: BTreeMap<u64, IncidentCase>,
    inputs: PlanInputs,
    users_counted: Option<Instant>,
    /// The last incident that was read, and the time of the last check of all.
    last_incident: u64,
    last_full_scan: Option<Instant>,
    /// Paused incidents, each until a time in Unix milliseconds.
    paused: BTreeMap<u64, u64>,
    executed: ExecutedEffects,
}

impl Coordinator {
    /// Runs until the node stops.
    pub(super) async fn run(self) {
        self.cluster.opened().await;
        let mut timer = self.cluster.jobs().on_change(Job::Incidents, POLL_INTERVAL);
        let mut state = CoordinatorState::default();
        loop {
            let mut round = tokio::select! {
                round = timer.next() => round,
                () = self.changed.notified() => self.cluster.jobs().round(Job::Incidents),
            };
            if self.cluster.leader(ShardId::META) != Some(self.cluster.node()) || !judges() {
                // Running effects go on. Their keys prevent that they take effect twice.
                state = CoordinatorState::default();
                continue;
            }
            if let Err(error) = self.process(&mut state).await {
                round.fail(&error);
                tracing::warn!(%error, "cannot read incidents, will retry");
            }
        }
    }

    /// Plans and takes steps, until none is left.
    async fn process(&self, state: &mut CoordinatorState) -> Result<(), StorageError> {
        let Some(meta) = self.cluster.view(ShardId::META) else { return Ok(()) };
        state.load_incidents(&meta, &self.tables)?;
        self.update_inputs(state, &meta)?;
        for _ in 0..MAX_ROUNDS {
            let mut steps = Vec::new();
            let now_ms = unix_ms();
            let recent_starts = state.recent_starts(&self.tables);
            for case in state.cases.values_mut() {
                case.update(&meta, &self.sealer)?;
            }
            let executed = state.executed.lock().clone();
            for case in state.cases.values().filter(|case| state.is_ready(case.id, now_ms)) {
                steps.extend(planner::plan(case, &self.tables, &state.inputs, &executed, &recent_starts, now_ms));
            }
            if !self.perform(state, steps).await {
                break;
            }
        }
        state.remove_settled(&self.tables);
        Ok(())
    }

    /// Takes the steps. Returns true if the log has changed.
    async fn perform(&self, state: &mut CoordinatorState, steps: Vec<PlannedStep>) -> bool {
        let mut proposals = Vec::new();
        for next in steps {
            match next {
                PlannedStep::Propose(command) => proposals.push(command),
                PlannedStep::Execute { playbook, effect, context } => {
                    self.execute(&state.executed, *playbook, *effect, *context)
                }
                PlannedStep::Warn { effect, context, then } => {
                    let EffectKey { incident, playbook: duty, step: percent, .. } = effect.key.clone();
                    if self.page(&state.executed, *effect, *context, then) {
                        tracing::warn!(
                            event = "duty_runs_out",
                            incident,
                            duty,
                            percent,
                            "an incident duty is still open, and its deadline is approaching"
                        );
                    }
                }
                PlannedStep::Page { effect, context, level } => {
                    let incident = effect.key.incident;
                    let by = Initiator::Machine;
                    let text = self.sealer.seal(&IncidentText::Paged { level });
                    let then = IncidentCommand::Note { incident, by, text, evidence: Vec::new() };
                    if self.page(&state.executed, *effect, *context, then) {
                        tracing::warn!(
                            event = "incident_level_raised",
                            incident,
                            ?level,
                            "an incident is more severe now"
                        );
                    }
                }
            }
        }
        let mut is_changed = false;
        // In batches, because the proposer's queue is shared.
        for batch in proposals.chunks(limits::INCIDENT_PROPOSALS) {
            let outcomes = join_all(batch.iter().map(|command| self.propose(command.clone()))).await;
            for (command, outcome) in batch.iter().zip(outcomes) {
                match outcome {
                    Some(Outcome::Applied { duplicate, .. }) => {
                        is_changed |= !duplicate;
                        planner::forget_widened(&mut state.executed.lock(), command);
                    }
                    Some(Outcome::Rejected(_)) => state.pause(command),
                    None => {}
                }
            }
        }
        is_changed
    }

    /// Proposes the command as the leader, so that a former leader changes nothing. None if the result is unknown.
    async fn propose(&self, command: IncidentCommand) -> Option<Outcome> {
        match self.cluster.propose(ShardId::META, incident_command(command.clone())).await {
            Ok(proposed) => {
                if let Outcome::Rejected(code) = proposed.outcome {
                    tracing::warn!(
                        event = "incident_refused",
                        code = code.name(),
                        ?command,
                        "the log has rejected a command about an incident"
                    );
                }
                Some(proposed.outcome)
            }
            Err(error) => {
                tracing::debug!(%error, "cannot propose a command about an incident, will retry");
                None
            }
        }
    }

    /// Executes an effect in the background, and records its result.
    fn execute(&self, executed: &ExecutedEffects, playbook: Playbook, effect: PlaybookEffect, context: Context) {
        if !executed.lock().insert(effect.key.clone()) {
            return;
        }
        let actions = self.actions.clone();
        let sealer = self.sealer.clone();
        let changed = self.changed.clone();
        let cluster = self.cluster.clone();
        tokio::spawn(async move {
            let timeout_ms = playbook.steps.get(usize::from(effect.key.step)).map_or(0, |step| step.timeout_ms);
            let result = execute_with_timeout(Duration::from_millis(timeout_ms), &*actions, &effect, &context).await;
            let PlaybookEffect { key, action, .. } = &effect;
            let incident = key.incident;
            let run = &key.playbook;
            let verb = action.verb.name();
            match &result {
                Ok(given) => tracing::info!(
                    event = "playbook_step_done",
                    incident,
                    run,
                    verb,
                    undo = key.undo,
                    note = given.note
                ),
                Err(ActionError(why)) => {
                    tracing::warn!(event = "playbook_step_failed", incident, run, verb, undo = key.undo, why)
                }
            }
            let detail = match &result {
                Ok(given) => sealer.seal(&IncidentText::Given(with_targets(given, &effect))),
                Err(ActionError(why)) => sealer.seal(&IncidentText::Text(why.clone())),
            };
            let command = end_command(&playbook, key, result.is_ok(), unix_ms(), detail);
            let command = IncidentCommand::Run { incident, playbook: run.clone(), command };
            // Submitted to the present leader, whichever node it is: the result is valid anyway.
            if let Err(error) = cluster.submit(ShardId::META, incident_command(command)).await {
                tracing::warn!(%error, incident, run, verb, "cannot record the result of a step, will retry the step");
            }
            changed.notify_one();
        });
    }

    /// Pages staff in the background, and records that in the log. Returns false if this was begun before.
    fn page(
        &self,
        executed: &ExecutedEffects,
        effect: PlaybookEffect,
        context: Context,
        then: IncidentCommand,
    ) -> bool {
        if !executed.lock().insert(effect.key.clone()) {
            return false;
        }
        let actions = self.actions.clone();
        let changed = self.changed.clone();
        let cluster = self.cluster.clone();
        tokio::spawn(async move {
            let incident = effect.key.incident;
            if let Err(ActionError(why)) = execute_with_timeout(PAGING_TIMEOUT, &*actions, &effect, &context).await {
                tracing::warn!(event = "page_failed", incident, why, "cannot page staff about an incident");
            }
            if let Err(error) = cluster.submit(ShardId::META, incident_command(then)).await {
                tracing::warn!(%error, incident, "cannot record that staff was paged");
            }
            changed.notify_one();
        });
        true
    }

    /// Updates the numbers of users and nodes, and the nodes that may be isolated.
    fn update_inputs(&self, state: &mut CoordinatorState, meta: &ShardView) -> Result<(), StorageError> {
        let nodes = self.cluster.reached();
        state.inputs.automatic = self.automatic;
        state.inputs.nodes = nodes.len() as u64;
        // If all nodes are connected, three voters can do without one.
        let all_connected = nodes.len() >= 3 && nodes.iter().all(|(_, reached)| *reached);
        let dispensable = nodes.into_iter().filter(|_| all_connected).map(|(node, _)| node.to_string()).collect();
        state.inputs.dispensable = dispensable;
        if !state.cases.is_empty() {
            state.inputs.officers = staff::officers(meta, unix_ms())?.try_into().ok();
        }
        // Other mutes are of single rules.
        let judged = self.mutes.all()?.into_iter();
        state.inputs.innocent = judged
            .filter_map(|mute| AttackKind::parse(&mute.rule).zip(mute.value.as_deref().map(source_name)))
            .collect();
        if state.users_counted.is_some_and(|at| at.elapsed() < USER_COUNT_INTERVAL) {
            return Ok(());
        }
        for (app, _) in query::apps(meta, limits::APPS)? {
            let users = (self.count_users)(&self.cluster, &app)?;
            state.inputs.users.insert(app.as_str().to_owned(), users);
        }
        state.users_counted = Some(Instant::now());
        Ok(())
    }
}

/// Records on what the step has acted, so that later alerts widen it to the rest, and a false alarm corrects its notices.
pub(super) fn with_targets(given: &StepResult, effect: &PlaybookEffect) -> StepResult {
    let mut given = given.clone();
    given.values.insert(COVERED.to_owned(), effect.action.targets.clone());
    if !effect.key.undo && effect.action.verb.tells_targets(&effect.action.args) {
        given.values.insert(TOLD.to_owned(), Vec::new());
    }
    given
}

async fn execute_with_timeout(
    timeout: Duration,
    actions: &dyn Actions,
    effect: &PlaybookEffect,
    context: &Context,
) -> Result<StepResult, ActionError> {
    let late = |_| ActionError(format!("no result within {} ms", timeout.as_millis()));
    tokio::time::timeout(timeout, actions.execute(effect, context)).await.map_err(late)?
}

pub(super) fn incident_command(command: IncidentCommand) -> Command {
    Command::Cluster(ClusterCommand::Incident { command: Box::new(command) })
}

/// The incident of the command.
fn incident_of(command: &IncidentCommand) -> Option<u64> {
    match command {
        IncidentCommand::Raise { .. } => None,
        IncidentCommand::Move { incident, .. }
        | IncidentCommand::Grade { incident, .. }
        | IncidentCommand::Merge { incident, .. }
        | IncidentCommand::Reopen { incident, .. }
        | IncidentCommand::Note { incident, .. }
        | IncidentCommand::Owe { incident, .. }
        | IncidentCommand::Warn { incident, .. }
        | IncidentCommand::Fulfil { incident, .. }
        | IncidentCommand::AnswerLowering { incident, .. }
        | IncidentCommand::Classify { incident, .. }
        | IncidentCommand::Run { incident, .. } => Some(*incident),
    }
}

impl CoordinatorState {
    /// Adds new incidents, and from time to time checks all.
    fn load_incidents(&mut self, meta: &ShardView, tables: &Tables) -> Result<(), StorageError> {
        if self.last_full_scan.is_none_or(|at| at.elapsed() >= FULL_SCAN_INTERVAL) {
            self.last_incident = 0;
            self.last_full_scan = Some(Instant::now());
        }
        loop {
            let page = query::incidents(meta, self.last_incident, INCIDENTS_PER_READ)?;
            let more = page.len() == INCIDENTS_PER_READ;
            for (id, incident) in page {
                self.last_incident = id;
                if self.cases.contains_key(&id) {
                    continue;
                }
                let case = IncidentCase::new(id, incident);
                // Most incidents are closed, but an action of theirs may still have to be undone.
                let over = case.incident.stage.is_over();
                if !over || !planner::is_settled(&case.clone().with_runs(meta)?, tables) {
                    self.cases.insert(id, case);
                }
            }
            if !more {
                return Ok(());
            }
        }
    }

    /// For each playbook, the runs that began within its cool-down, for all incidents.
    fn recent_starts(&self, tables: &Tables) -> BTreeMap<String, usize> {
        let now_ms = unix_ms();
        let mut started = BTreeMap::new();
        for (name, run_state) in self.cases.values().flat_map(|case| &case.runs) {
            let Some((run, playbook)) = run_state.run.as_ref().zip(tables.playbook(name)) else { continue };
            if now_ms < run.started_ms.saturating_add(playbook.cool_down_ms) {
                *started.entry(playbook_id(name).to_owned()).or_default() += 1;
            }
        }
        started
    }

    fn is_ready(&self, incident: u64, now_ms: u64) -> bool {
        self.paused.get(&incident).is_none_or(|until_ms| now_ms >= *until_ms)
    }

    fn pause(&mut self, command: &IncidentCommand) {
        if let Some(incident) = incident_of(command) {
            self.paused.insert(incident, unix_ms() + REFUSED_PAUSE_MS);
        }
    }

    /// Drops incidents that need no more steps.
    fn remove_settled(&mut self, tables: &Tables) {
        let now_ms = unix_ms();
        self.paused.retain(|_, until_ms| now_ms < *until_ms);
        self.cases.retain(|_, case| !planner::is_settled(case, tables));
        self.executed.lock().retain(|key| self.cases.contains_key(&key.incident));
    }
}
