//! `campanile incident`, except `show` and `drill`.

pub(crate) mod args;
mod drill;
mod show;

use std::fmt::Display;
use std::path::{Path, PathBuf};

use chat::ids::AppId;
use chat::incident::{Stage, StepStatus};
use node_base::quoting::shell_quoted;
use node_control::incidents::{
    Fulfil, GradeChange, IncidentDone, Lower, MergeRequest, Move, NewIncident, NewIncidentNote, Reopen, StepAnswer,
    Vulnerability, stage_name,
};
use node_control::notices::DraftEdit;
use security::evidence::age::MAGIC;
use serde_json::json;
use uuid::Uuid;

use crate::security::describe_undone;
use crate::shared::admin::warn_unknown_app;
use crate::shared::at::AdminTarget;
use crate::shared::download::{RUN_AGAIN, download, file_sha256, file_starts_with};
use crate::shared::files::read_text_file;
use crate::shared::output::confirm;
use crate::{Code, CommandFailure, Exit};
use args::{Confirmation, IncidentSubcommand, IncidentTarget, StepArgs};
use show::{LEVEL, describe_lowering, fetch, level, next, overview, show};

pub(super) async fn run(command: IncidentSubcommand) -> Result<(), CommandFailure> {
    match command {
        IncidentSubcommand::List { at, all, app } => list(&at, all, app).await,
        IncidentSubcommand::Vulnerability { at, advisory, score, exploited } => {
            let found = Vulnerability { advisory, score, exploited };
            let response = at.client()?.call(&found).await?;
            at.print(&response, || format!("next: campanile incident list{}", at.options()))
        }
        IncidentSubcommand::Show { at, incident, app } => {
            let view = at.client()?.incident(&incident, &json!({ "app": app })).await?;
            // The admin of one app may not list them.
            let measures = if at.json || app.is_some() { None } else { at.client()?.list_containments().await.ok() };
            at.print(&view, || show(&view, &measures.unwrap_or_default(), &at))
        }
        IncidentSubcommand::Declare { at, category, level, subjects, users, app, playbook, reason } => {
            let id = Uuid::now_v7();
            let app = app.map(|app| app.to_string());
            let users = users.iter().map(ToString::to_string).collect();
            let new = NewIncident { id, category, level, reason, subjects, app, users, drill: false, playbook };
            show_change(&at, at.client()?.declare_incident(&new).await?)
        }
        IncidentSubcommand::Move { target, to, confirmation } => advance(target, to, &confirmation).await,
        IncidentSubcommand::Close { target, confirmation } => advance(target, Stage::Closed, &confirmation).await,
        IncidentSubcommand::Grade { target: IncidentTarget { at, incident, reason }, level, statutory, subjects } => {
            let change = GradeChange { internal: level, statutory, subjects, reason };
            show_change(&at, at.client()?.grade_incident(&incident, &change).await?)
        }
        IncidentSubcommand::Note { at, incident, text, evidence } => {
            let evidence = evidence.iter().map(|path| file_sha256(path)).collect::<Result<_, CommandFailure>>()?;
            show_change(&at, at.client()?.add_note(&incident, &NewIncidentNote { text, evidence }).await?)
        }
        IncidentSubcommand::Merge { target: IncidentTarget { at, incident, reason }, into, confirmation } => {
            ensure_confirmed(
                &confirmation,
                incident,
                format_args!("incident {incident} is permanently merged into {into}"),
            )?;
            show_change(&at, at.client()?.merge_incident(&incident, &MergeRequest { into, reason }).await?)
        }
        IncidentSubcommand::Reopen { target: IncidentTarget { at, incident, reason } } => {
            show_change(&at, at.client()?.reopen_incident(&incident, &Reopen { reason }).await?)
        }
        IncidentSubcommand::Fulfil { at, incident, duty, reference } => {
            show_change(&at, at.client()?.fulfil_duty(&incident, &Fulfil { duty, reference }).await?)
        }
        IncidentSubcommand::Approve { step } => answer_step(step, true).await,
        IncidentSubcommand::Refuse { step } => answer_step(step, false).await,
        IncidentSubcommand::Drafts { at, incident, name: Some(name), edit: Some(file) } => {
            edit(&at, incident, &name, &file).await
        }
        IncidentSubcommand::Drafts { at, incident, name, .. } => drafts(&at, incident, name).await,
        IncidentSubcommand::Export { at, incident, to, readers } => export(&at, incident, to, &readers).await,
        IncidentSubcommand::Drill { at, playbook, wait, keep } => drill::run(&at, playbook, wait, keep).await,
    }
}

async fn list(at: &AdminTarget, all: bool, app: Option<AppId>) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let found = admin.list_incidents(&json!({ "all": all, "app": app })).await?;
    if let Some(app) = app.filter(|_| found.is_empty()) {
        warn_unknown_app(&admin, app.as_str()).await;
    }
    at.print(&found, || match found.first() {
        Some(first) => format!("{}\nnext: campanile incident show{} {}", overview(&found), at.options(), first.id),
        None if all => "there has been no incident".to_owned(),
        None => "no incident is open".to_owned(),
    })
}

async fn advance(target: IncidentTarget, to: Stage, confirmation: &Confirmation) -> Result<(), CommandFailure> {
    let IncidentTarget { at, incident, reason } = target;
    match to {
        Stage::FalsePositive | Stage::Test => {
            ensure_confirmed(confirmation, incident, "its measures are reverted: blocks end, accounts are unlocked")?;
        }
        Stage::Closed => ensure_confirmed(confirmation, incident, "reminders about it stop")?,
        _ => {}
    }
    show_change(&at, at.client()?.move_incident(&incident, &Move { to, reason }).await?)
}

/// Asks for confirmation of a change that is hard to undo.
fn ensure_confirmed(confirmation: &Confirmation, incident: u64, what: impl Display) -> Result<(), CommandFailure> {
    let question = format!("{what}. Type {incident} to confirm: ");
    if confirmation.yes || confirm(&question, &incident.to_string()) {
        return Ok(());
    }
    let message = format!("not confirmed, nothing was changed: {what}");
    Err(CommandFailure::new(Code::Argument, Exit::Usage, message).next("--yes confirms"))
}

fn show_change(at: &AdminTarget, done: IncidentDone) -> Result<(), CommandFailure> {
    at.print(&done, || {
        let IncidentDone { changed, incident, undone } = &done;
        let undone = undone.as_ref().map(|undone| describe_undone(undone, at)).filter(|text| !text.is_empty());
        let undone = undone.map_or_else(String::new, |text| format!("{text}\n"));
        let suffix = if *changed { "" } else { ", as it was" };
        let lowering = incident.lowering.as_ref().map_or_else(String::new, |lowering| {
            format!("{}: the level changes once a second person agrees\n", describe_lowering(lowering))
        });
        let stage = stage_name(incident.stage);
        format!(
            "incident {}: {}, {stage}{suffix}\n{undone}{lowering}{}",
            incident.id,
            level(incident),
            next(incident, at)
        )
    })
}

/// Approves or refuses a step. Fails if several wait and the arguments do not name one.
async fn answer_step(args: StepArgs, approve: bool) -> Result<(), CommandFailure> {
    let StepArgs { target: IncidentTarget { at, incident, reason }, step, run, text, insist } = args;
    let view = fetch(&at, incident).await?;
    let steps = view.runs.iter().flat_map(|run| run.steps.iter().map(move |step| (run.run.as_str(), step)));
    let steps = steps.filter(|(_, info)| info.status == StepStatus::Asking);
    let level = view.incident.lowering.as_ref().map(|_| ("", LEVEL));
    let mut waiting: Vec<(&str, &str)> = steps.map(|(run, info)| (run, info.id.as_str())).chain(level).collect();
    let option_text = |(run, step): &(&str, &str)| match *run {
        "" => (*step).to_owned(),
        run => format!("{step} --run {run}"),
    };
    let options = waiting.iter().map(option_text).collect::<Vec<_>>();
    waiting.retain(|(name, id)| {
        step.as_deref().is_none_or(|step| step == *id) && run.as_deref().is_none_or(|run| run == *name)
    });
    let (run, step) = match (waiting.as_slice(), &view.incident.lowering) {
        ([("", _)], Some(lowering)) => {
            let asked = lowering.asked;
            return show_change(&at, at.client()?.lower_incident(&incident, &Lower { asked, approve, reason }).await?);
        }
        ([(run, step)], _) => ((*run).to_owned(), (*step).to_owned()),
        // The node explains best why this fails.
        ([], _) if step.is_some() && run.is_some() => (run.unwrap_or_default(), step.unwrap_or_default()),
        (found, _) => {
            let message = match found {
                [] => "no such approval is pending",
                _ => "several approvals are pending: specify one of them",
            };
            let failure = CommandFailure::new(Code::Argument, Exit::Usage, message);
            return Err(options.iter().fold(failure, CommandFailure::detail));
        }
    };
    let change = StepAnswer { run, step, approve, reason, text, acts_on: None, insist };
    show_change(&at, at.client()?.answer_step(&incident, &change).await?)
}

async fn drafts(at: &AdminTarget, incident: u64, name: Option<String>) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    if let Some(name) = name {
        let draft = admin.draft(&incident, &name).await?;
        return at.print(&draft, || format!("{}\n\n{}", draft.subject, draft.body));
    }
    let all = admin.list_drafts(&incident).await?;
    at.print(&all, || {
        let Some(first) = all.first() else { return "there are no drafts yet: playbooks write them".to_owned() };
        let names: String = all.iter().map(|draft| format!("{}\n", draft.name)).collect();
        let next = format!("campanile incident drafts{} {incident} {}", at.options(), shell_quoted(&first.name));
        format!("{names}next: {next}")
    })
}

/// The file has the form that `drafts` prints.
async fn edit(at: &AdminTarget, incident: u64, name: &str, file: &Path) -> Result<(), CommandFailure> {
    let text = read_text_file(file)?.replace("\r\n", "\n");
    let (subject, body) = text.trim_start().split_once('\n').unwrap_or((&text, ""));
    let edit = DraftEdit { subject: subject.trim().to_owned(), body: body.trim_start_matches('\n').to_owned() };
    let edited = at.client()?.edit_draft(&incident, &name, &edit).await?;
    at.print(&edited, || format!("the draft {name} is changed: {}", edited.subject))
}

async fn export(
    at: &AdminTarget,
    incident: u64,
    to: Option<PathBuf>,
    readers: &[String],
) -> Result<(), CommandFailure> {
    let extension = if readers.is_empty() { "" } else { ".age" };
    let to = to.unwrap_or_else(|| format!("incident-{incident}.tar.gz{extension}").into());
    let admin = at.client()?;
    let hash = download(&to, RUN_AGAIN, async |file| admin.evidence(incident, readers, file).await).await?;
    if file_sha256(&to)? != hash {
        let message = format!("{} differs from what the node sent: export it again", to.display());
        return Err(CommandFailure::new(Code::File, Exit::Unreachable, message));
    }
    // The node's configuration may name readers, too.
    let sealed = file_starts_with(&to, MAGIC.as_bytes())?;
    at.print(&json!({ "file": to, "sha256": hash, "sealed": sealed }), || {
        let file = shell_quoted(to.display());
        let next = match sealed {
            true => format!("encrypted for its recipients; next: age --decrypt -i KEY {file} > incident.tar.gz"),
            false => format!("next: campanile evidence verify {file}"),
        };
        format!("{hash}  {}\n{next}", to.display())
    })
}
