//! `campanile incident drill`: every node simulates its part of an attack, and this command measures the time of each
//! reaction.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::incident::{Stage, StepStatus};
use chat::state::record::Line;
use security::playbook::Verb;
use security::playbook::file::ResponsePhase;
use security::response::words::IncidentText;
use serde::Serialize;

use super::show::fetch;
use crate::shared::at::AdminTarget;
use crate::shared::output::{print, print_json, table};
use crate::shared::when::span;
use crate::{Code, CommandFailure, Exit};
use node_control::client::AdminClient;
use node_control::incidents::{Drill, DrillResult, IncidentView, Move};
use serde_json::json;

/// Interval of the progress check.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time limits. A single node, or several together, must detect the attack; a containing step must apply on every node;
/// a report must be drafted after the declaration; and users must be notified after the attack.
const DETECTION_MS_MAX: u64 = 1_000;
const JOINT_DETECTION_MS_MAX: u64 = 3_000;
const CONTAINMENT_MS_MAX: u64 = 500;
const DRAFT_MS_MAX: u64 = 5 * 60_000;
const NOTICE_MS_MAX: u64 = 10 * 60_000;

/// A simulated attack.
struct SimulatedAttack {
    drill: String,
    playbook: String,
    rule: String,
    /// Unix time of its last signal, in milliseconds.
    at_ms: u64,
    /// The rule needs signals from several nodes.
    spans_nodes: bool,
    /// No rule starts the playbook, so the drill has opened the incident as a person would.
    is_declared: bool,
    incident: Option<IncidentView>,
}

/// One row of the table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct DrillMeasure {
    playbook: String,
    what: &'static str,
    /// `None` if it did not happen.
    took_ms: Option<u64>,
    allowed_ms: u64,
}

impl DrillMeasure {
    fn holds(&self) -> bool {
        self.took_ms.is_some_and(|took_ms| took_ms <= self.allowed_ms)
    }
}

pub(super) async fn run(
    at: &AdminTarget,
    playbooks: Vec<String>,
    wait_ms: u64,
    keep: bool,
) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let nodes = reachable_nodes(at, &admin).await?;
    let playbooks = if playbooks.is_empty() { all_playbooks(&admin).await? } else { playbooks };
    let mut attacks = Vec::new();
    for playbook in playbooks {
        attacks.push(start_attack(&nodes, playbook).await?);
    }
    if !at.json {
        print(format_args!("simulating {} attacks on {} nodes", attacks.len(), nodes.len()));
    }
    let deadline = Instant::now() + Duration::from_millis(wait_ms);
    while Instant::now() < deadline && !attacks.iter().all(is_settled) {
        tokio::time::sleep(POLL_INTERVAL).await;
        update_incidents(at, &admin, &mut attacks).await?;
    }
    let table: Vec<DrillMeasure> = attacks.iter().flat_map(measure).collect();
    if !keep {
        close_incidents(&admin, &attacks).await?;
    }
    report(at, &attacks, &table);
    if table.iter().all(DrillMeasure::holds) {
        return Ok(());
    }
    Err(CommandFailure::new(Code::Drill, Exit::Failed, "some steps did not happen, or were too slow").next(format!(
        "campanile incident show{} ID shows what happened; docs/operate/incidents.md says what to do",
        at.options()
    )))
}

/// Returns clients of all nodes that answer. The given one comes first.
async fn reachable_nodes(at: &AdminTarget, admin: &AdminClient) -> Result<Vec<AdminClient>, CommandFailure> {
    let status = admin.status().await?;
    let mut nodes = vec![admin.clone()];
    for peer in status.cluster.peers.iter().filter(|peer| peer.node != status.cluster.node && !peer.admin.is_empty()) {
        let other = admin.for_node(&format!("https://{}", peer.admin))?;
        if other.ready().await.is_ok() {
            nodes.push(other);
        } else if !at.json {
            print(format_args!("node {} does not answer and takes no part", peer.node));
        }
    }
    Ok(nodes)
}

async fn all_playbooks(admin: &AdminClient) -> Result<Vec<String>, CommandFailure> {
    admin.list_playbooks().await.map_err(CommandFailure::from)
}

async fn start_attack(nodes: &[AdminClient], playbook: String) -> Result<SimulatedAttack, CommandFailure> {
    let mut random = [0; 4];
    getrandom::fill(&mut random).map_err(|error| {
        CommandFailure::new(Code::Drill, Exit::Failed, "cannot get random bytes from the system").because(&error)
    })?;
    let drill = storage::hex(&random);
    let parts = u16::try_from(nodes.len()).unwrap_or(u16::MAX);
    let part = |part| Drill { drill: drill.clone(), playbook: playbook.clone(), part, parts };
    let results = (0..parts)
        .zip(nodes)
        .map(async |(number, node)| -> Result<DrillResult, CommandFailure> { Ok(node.call(&part(number)).await?) });
    let results = futures_util::future::try_join_all(results).await?;
    let last = results.iter().max_by_key(|result| result.at_ms);
    let (rule, at_ms) = last.map_or_else(Default::default, |result| (result.rule.clone(), result.at_ms));
    let spans_nodes = results.iter().filter(|result| result.told > 0).count() > 1;
    let is_declared = results.iter().all(|result| result.told == 0);
    Ok(SimulatedAttack { drill, playbook, rule, at_ms, spans_nodes, is_declared, incident: None })
}

/// Finds the incidents of the attacks, and updates their state.
async fn update_incidents(
    at: &AdminTarget,
    admin: &AdminClient,
    attacks: &mut [SimulatedAttack],
) -> Result<(), CommandFailure> {
    let incidents = admin.list_incidents(&json!({ "all": true, "limit": 1000 })).await?;
    let assigned: BTreeSet<u64> =
        attacks.iter().filter_map(|attack| attack.incident.as_ref().map(|view| view.incident.id)).collect();
    let first_ms = attacks.iter().map(|attack| attack.at_ms).min().unwrap_or(0);
    for incident in incidents.iter().filter(|incident| incident.drill && incident.opened_ms + 60_000 > first_ms) {
        if assigned.contains(&incident.id) {
            continue;
        }
        let view = fetch(at, incident.id).await?;
        let is_unassigned = |attack: &&mut SimulatedAttack| attack.incident.is_none() && is_about(&view, attack);
        if let Some(attack) = attacks.iter_mut().find(is_unassigned) {
            attack.incident = Some(view);
        }
    }
    for attack in attacks.iter_mut() {
        if let Some(view) = &attack.incident {
            attack.incident = Some(fetch(at, view.incident.id).await?);
        }
    }
    Ok(())
}

/// Returns true if the incident is about this attack.
fn is_about(view: &IncidentView, attack: &SimulatedAttack) -> bool {
    let mentions_drill = |words: &IncidentText| match words {
        IncidentText::Alert(alert) => alert.facts.is_of_drill(&attack.drill),
        IncidentText::Text(text) => text.contains(&attack.drill),
        _ => false,
    };
    view.incident.rule == attack.rule && view.lines.iter().filter_map(|line| line.words.as_ref()).any(mentions_drill)
}

/// Returns true if nothing more will happen without an operator.
fn is_settled(attack: &SimulatedAttack) -> bool {
    let Some(view) = &attack.incident else { return false };
    let run = view.runs.iter().find(|run| run.run == attack.playbook);
    let is_final = |status| !matches!(status, StepStatus::Waiting | StepStatus::Running | StepStatus::Undoing);
    let awaits_approval =
        |run: &node_control::incidents::RunInfo| run.steps.iter().any(|step| step.status == StepStatus::Asking);
    // Steps after one that waits for approval wait as well.
    run.is_some_and(|run| {
        let is_changing = |status| matches!(status, StepStatus::Running | StepStatus::Undoing);
        run.steps.iter().all(|step| is_final(step.status))
            || (awaits_approval(run) && !run.steps.iter().any(|step| is_changing(step.status)))
    })
}

fn measure(attack: &SimulatedAttack) -> Vec<DrillMeasure> {
    let row = |what, took_ms, allowed_ms| DrillMeasure { playbook: attack.playbook.clone(), what, took_ms, allowed_ms };
    let limit = if attack.spans_nodes { JOINT_DETECTION_MS_MAX } else { DETECTION_MS_MAX };
    let opened = if attack.is_declared { "opened, as a person would" } else { "found" };
    let Some(view) = &attack.incident else { return vec![row(opened, None, limit)] };
    let since = |at_ms: u64| at_ms.saturating_sub(attack.at_ms);
    let mut rows = vec![row(opened, Some(since(view.incident.opened_ms)), limit)];
    let slowest = step_times(view, &attack.playbook, |phase, _| phase == ResponsePhase::Contain)
        .map(|(begun, done)| done - begun)
        .max();
    rows.extend(
        slowest.map(|took_ms| row("contained, on the drill's stage (slowest)", Some(took_ms), CONTAINMENT_MS_MAX)),
    );
    if let (Some(declared_ms), Some(drafted)) =
        (view.incident.declared_ms, last_done(view, &attack.playbook, Verb::ReportDraft))
    {
        let took_ms = drafted.map(|drafted_ms| drafted_ms.saturating_sub(declared_ms));
        rows.push(row("report drafted after it was declared", took_ms, DRAFT_MS_MAX));
    }
    let notified = last_done(view, &attack.playbook, Verb::NotifyUser);
    rows.extend(notified.map(|notified_ms| row("users told, if they were any", notified_ms.map(since), NOTICE_MS_MAX)));
    rows
}

/// Unix time at which the last step with this verb ended, in milliseconds. The inner value is `None` if one failed. The
/// outer value is `None` if there is no such step, or if it waits for approval.
fn last_done(view: &IncidentView, playbook: &str, wanted: Verb) -> Option<Option<u64>> {
    let run = view.runs.iter().find(|run| run.run == playbook)?;
    let mut of_verb = run.steps.iter().filter(|step| step.verb == Some(wanted)).map(|step| step.status);
    if of_verb.clone().any(|status| status == StepStatus::Failed) {
        return Some(None);
    }
    let done = of_verb.any(|status| status == StepStatus::Done);
    done.then(|| step_times(view, playbook, |_, verb| verb == wanted).map(|(_, done)| done).max())
}

/// Start and end of the finished steps of a kind, as Unix time in milliseconds.
fn step_times(
    view: &IncidentView,
    playbook: &str,
    is: impl Fn(ResponsePhase, Verb) -> bool,
) -> impl Iterator<Item = (u64, u64)> {
    let run = view.runs.iter().find(|run| run.run == playbook);
    let numbers = run.into_iter().flat_map(|run| run.steps.iter().enumerate());
    let wanted =
        numbers.filter(move |(_, step)| step.phase.zip(step.verb).is_some_and(|(phase, verb)| is(phase, verb)));
    wanted.filter_map(move |(number, _)| {
        let at = |wanted: StepStatus| {
            view.lines.iter().rev().find_map(|line| match &line.line {
                Line::Step { playbook: of, step, status, .. }
                    if of == playbook && usize::from(*step) == number && *status == wanted =>
                {
                    Some(line.at_ms)
                }
                _ => None,
            })
        };
        at(StepStatus::Running).zip(at(StepStatus::Done))
    })
}

/// Closes the incidents of the drill, which reverts their measures.
async fn close_incidents(admin: &AdminClient, attacks: &[SimulatedAttack]) -> Result<(), CommandFailure> {
    let open =
        attacks.iter().filter_map(|attack| attack.incident.as_ref()).filter(|view| !view.incident.stage.is_over());
    for view in open {
        let over = Move { to: Stage::Test, reason: "the drill is over".to_owned() };
        admin.move_incident(&view.incident.id, &over).await?;
    }
    Ok(())
}

fn report(at: &AdminTarget, attacks: &[SimulatedAttack], measures: &[DrillMeasure]) {
    if at.json {
        return print_json(&measures);
    }
    let mut rows = vec![["PLAYBOOK", "WHAT", "TOOK", "MAY TAKE", ""].map(str::to_owned).to_vec()];
    rows.extend(measures.iter().map(|row| {
        let took = row.took_ms.map_or("-".to_owned(), |ms| if ms < 10_000 { format!("{ms} ms") } else { span(ms) });
        let verdict = match (row.took_ms, row.holds()) {
            (None, _) => "DID NOT HAPPEN",
            (_, true) => "in time",
            (_, false) => "TOO LATE",
        };
        vec![row.playbook.clone(), row.what.to_owned(), took, span(row.allowed_ms), verdict.to_owned()]
    }));
    print(table(&rows));
    for attack in attacks {
        let Some(view) = &attack.incident else { continue };
        let steps = || view.runs.iter().flat_map(|run| &run.steps);
        let count = |status| steps().filter(|step| step.status == status).count();
        let asking = count(StepStatus::Asking);
        let failed = count(StepStatus::Failed);
        if asking + failed > 0 {
            let id = view.incident.id;
            print(format_args!(
                "{} (incident {id}): {asking} steps wait for approval, {failed} failed",
                attack.playbook
            ));
        }
    }
}
