//! Describes an incident: its level, duties with deadlines, open approvals, history, and the next command.

use std::collections::BTreeSet;

use chat::containment::incident_of_step;
use chat::incident::{Category, Level, Stage, StepStatus};
use chat::state::record::Line;
use node_base::clock::unix_ms;
use node_control::containments::ActiveContainment;
use node_control::incidents::{
    DutyInfo, IncidentInfo, IncidentView, LineInfo, LoweringInfo, RunInfo, StepInfo, initiator_name, stage_name,
    status_text,
};
use node_control::notices::{StepNotice, TextToApprove};
use security::response::words::IncidentText;
use serde_json::Value;

use crate::CommandFailure;
use crate::security::unblock_command;
use crate::shared::at::AdminTarget;
use crate::shared::output::{table, word};
use crate::shared::when::{clock, day, span, time};

/// Names the request for a lower level on the command line, beside the steps of playbooks.
pub(super) const LEVEL: &str = "level";

/// `level II (orange)`.
pub(super) fn level(incident: &IncidentInfo) -> String {
    format!("level {} ({})", incident.level, incident.level.colour())
}

/// The vulnerability that it is about, or the first address or user, and the number of others.
fn about(incident: &IncidentInfo) -> String {
    if let Some(advisory) = &incident.advisory {
        return format!(": {advisory}");
    }
    let (first, count) = match incident.addresses.first() {
        Some(address) => (address, incident.address_count),
        None => match incident.people.first() {
            Some(user) => (user, incident.people_count),
            None => return String::new(),
        },
    };
    if count > 1 { format!(": {first} and {} more", count - 1) } else { format!(": {first}") }
}

pub(super) fn overview(all: &[IncidentInfo]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["", "LEVEL", "STAGE", "SINCE", "DUTIES", "WAITS", "WHAT"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|incident| {
        let grave = format!("{} {}", incident.level, incident.level.colour());
        let owed = open_duties(&incident.duties).map(|duty| due_text(duty, now_ms)).next().unwrap_or_default();
        let waits = if incident.asking > 0 { format!("{} to approve", incident.asking) } else { String::new() };
        let drill = if incident.drill { "DRILL " } else { "" };
        let what = format!("{drill}{} {}{}", incident.rule, incident.title, about(incident));
        let since = format!("{} ago", span(now_ms.saturating_sub(incident.opened_ms)));
        vec![incident.id.to_string(), grave, stage_name(incident.stage).to_owned(), since, owed, waits, what]
    }));
    table(&rows)
}

/// Duties that are not fulfilled, the most urgent first.
fn open_duties(duties: &[DutyInfo]) -> impl Iterator<Item = &DutyInfo> {
    let mut open: Vec<&DutyInfo> = duties.iter().filter(|duty| duty.done_ms.is_none()).collect();
    open.sort_by_key(|duty| duty.due_ms);
    open.into_iter()
}

fn due_text(duty: &DutyInfo, now_ms: u64) -> String {
    match duty.due_ms.checked_sub(now_ms) {
        Some(left) => format!("in {}", span(left)),
        None => format!("LATE by {}", span(now_ms - duty.due_ms)),
    }
}

/// `measures` are all that are in force.
pub(super) fn show(view: &IncidentView, measures: &[ActiveContainment], at: &AdminTarget) -> String {
    let IncidentView { incident, runs, lines, .. } = view;
    let now_ms = unix_ms();
    let mut text = head(incident, now_ms);
    section(&mut text, "DUTIES", &duties(incident, now_ms, at));
    section(&mut text, "WAITS FOR APPROVAL", &asking(incident, runs, now_ms, at));
    section(&mut text, "RESTRICTIONS", &held_back(view, measures, at));
    section(&mut text, "FAILED", &failed(runs, lines));
    section(&mut text, "PLAYBOOKS", &run_steps(runs, now_ms));
    section(&mut text, "HISTORY (UTC)", &history(lines, runs));
    text.push('\n');
    text.push_str(&next(incident, at));
    text
}

/// The undo for each address and user that the incident restricts.
fn held_back(view: &IncidentView, measures: &[ActiveContainment], at: &AdminTarget) -> String {
    const LISTED: usize = 10;
    let merged =
        view.lines.iter().filter_map(|line| if let Line::Took { from } = line.line { Some(from) } else { None });
    let incidents: Vec<u64> = merged.chain([view.incident.id]).collect();
    let own =
        measures.iter().filter(|it| incident_of_step(&it.containment.by).is_some_and(|id| incidents.contains(&id)));
    let commands: BTreeSet<String> = own.filter_map(|it| unblock_command(&it.what, &at.options())).collect();
    if commands.is_empty() {
        return String::new();
    }
    // Addresses come first.
    let listed: String = commands.iter().rev().take(LISTED).map(|command| format!("\n    {command}")).collect();
    let more = if commands.len() > LISTED { "\n  campanile security blocks lists the others" } else { "" };
    format!("  if one of these is a false positive, its command unblocks it:{listed}{more}")
}

fn section(text: &mut String, title: &str, body: &str) {
    if !body.is_empty() {
        *text += &format!("\n{title}\n{body}\n");
    }
}

fn head(incident: &IncidentInfo, now_ms: u64) -> String {
    let drill = if incident.drill { "DRILL: no real user is affected\n" } else { "" };
    let grave = level(incident).to_uppercase();
    let law = incident.statutory.map_or(String::new(), |level: Level| format!(", level {level} by law"));
    let people = match incident.subjects {
        0 => "no people known to be affected".to_owned(),
        1 => "1 person affected".to_owned(),
        many => format!("{many} people affected"),
    };
    let opened = clock(incident.opened_ms);
    let ago = span(now_ms.saturating_sub(incident.opened_ms));
    let into = incident.into.map_or(String::new(), |into| format!(" into incident {into}"));
    format!(
        "{drill}incident {}   {grave}{law}   {}{into}\n{} {}{}\nsince {} {opened} UTC, {ago} ago; {people}; {} alarms\n",
        incident.id,
        stage_name(incident.stage).to_uppercase(),
        incident.rule,
        incident.title,
        incident.advisory.as_ref().map_or_else(String::new, |advisory| format!(": {advisory}")),
        day(incident.opened_ms),
        incident.alarms
    )
}

fn duties(incident: &IncidentInfo, now_ms: u64, at: &AdminTarget) -> String {
    let row = |duty: &DutyInfo| vec![format!("  {}", due_text(duty, now_ms)), duty.title.clone(), duty.id.clone()];
    let rows: Vec<Vec<String>> = open_duties(&incident.duties).map(row).collect();
    let Some(first) = open_duties(&incident.duties).next() else { return String::new() };
    let done =
        format!("campanile incident fulfil{} {} {} --reference 'WHAT PROVES IT'", at.options(), incident.id, first.id);
    format!("{}\n  when it is done: {done}", table(&rows))
}

fn steps(runs: &[RunInfo]) -> impl Iterator<Item = (&RunInfo, &StepInfo)> {
    runs.iter().flat_map(|run| run.steps.iter().map(move |step| (run, step)))
}

/// `freeze (tenant.freeze) of pb.exfiltration`.
fn step_name(run: &RunInfo, step: &StepInfo) -> String {
    let verb = step.verb.map_or(String::new(), |verb| format!(" ({})", verb.name()));
    format!("{}{verb} of {}", step.id, run.run)
}

/// `ann wants level IV`.
pub(super) fn describe_lowering(LoweringInfo { by, level, statutory, .. }: &LoweringInfo) -> String {
    let law = statutory.map_or(String::new(), |level| format!(", {level} by law"));
    format!("{} wants level {level}{law}", initiator_name(by))
}

fn asking(info: &IncidentInfo, runs: &[RunInfo], now_ms: u64, at: &AdminTarget) -> String {
    let incident = info.id;
    let command = |verb: &str, what: &str| {
        format!("    campanile incident {verb}{} {incident} {what} --reason 'WHY'", at.options())
    };
    let lower = info.lowering.as_ref().map(|lowering| {
        let approve = command("approve", LEVEL);
        let refuse = command("refuse", LEVEL);
        format!("  {}: a second person must agree\n{approve}\n{refuse}", describe_lowering(lowering))
    });
    let waits = steps(runs).filter(|(_, step)| step.status == StepStatus::Asking);
    let one = |(run, step): (&RunInfo, &StepInfo)| {
        let left = span(step.until_ms.saturating_sub(now_ms));
        let have = step.approved.len();
        let needed = step.approvers;
        let by = if have == 0 { String::new() } else { format!(" ({})", step.approved.join(", ")) };
        let heading = format!("  {}: {have} of {needed} approvals{by}; {left} left", step_name(run, step));
        let (insist, locks) = match &step.locks_out {
            Some(why) => (" --insist", format!("\n    LOCKS OUT AN APP: {why}")),
            None => ("", String::new()),
        };
        let what = format!("{} --run {}", step.id, run.run);
        let effects = effects(incident, step, at);
        let text = step.notice.as_ref().map_or_else(String::new, |notice| notice_text(incident, notice, at));
        let read = step.notice.as_ref().map_or_else(String::new, |notice| format!(" --text {}", &notice.sha256[..16]));
        let approve = command("approve", &format!("{what}{read}{insist}"));
        format!("{heading}\n{effects}{locks}{text}\n{approve}\n{}", command("refuse", &what))
    };
    lower.into_iter().chain(waits.map(one)).collect::<Vec<_>>().join("\n")
}

/// The whole text that an approval sends, in each language.
fn notice_text(incident: u64, notice: &StepNotice, at: &AdminTarget) -> String {
    let one = |text: &TextToApprove| {
        let TextToApprove { draft, subject, body, gaps, .. } = text;
        let whole = format!("{subject}\n\n{}", body.trim_end());
        let lines: String = whole.lines().map(|line| format!("\n    | {line}")).collect();
        let missing: String = gaps.iter().map(|gap| format!("\n    TEXT IS MISSING: {gap}")).collect();
        let edit = format!("campanile incident drafts{} {incident} {draft} --edit FILE", at.options());
        format!("\n    the text ({draft}):{lines}{missing}\n    to change it: {edit}")
    };
    notice.texts.iter().map(one).collect()
}

/// Describes the targets of a step, how many users it affects now, and when it ends.
fn effects(incident: u64, step: &StepInfo, at: &AdminTarget) -> String {
    const LISTED_TARGETS: usize = 5;
    let mut targets = step.acts_on.iter().take(LISTED_TARGETS).cloned().collect::<Vec<_>>().join(", ");
    if let Some(more) = step.acts_on.len().checked_sub(LISTED_TARGETS).filter(|more| *more > 0) {
        targets += &format!(" and {more} more");
    }
    let targets = if targets.is_empty() { "no named target".to_owned() } else { targets };
    let people = match step.people {
        None => "it is unknown how many people are affected".to_owned(),
        Some(0) => "no user is affected".to_owned(),
        Some(1) => "1 person is currently affected".to_owned(),
        Some(people) => format!("{people} people are currently affected"),
    };
    let end = step.ttl_ms.map_or_else(
        || "it does not end automatically".to_owned(),
        |ttl| {
            let now = format!("campanile incident move{} {incident} false_positive --reason 'WHY'", at.options());
            format!("it ends after {}, or at once with {now}", span(ttl))
        },
    );
    format!("    acts on {targets}; {people}\n    {end}")
}

fn failed(runs: &[RunInfo], lines: &[LineInfo]) -> String {
    let has_failed = |step: &StepInfo| matches!(step.status, StepStatus::Failed | StepStatus::UndoFailed);
    let failed = steps(runs).filter(|(_, step)| has_failed(step) || is_repeated(step));
    let one = |(run, step): (&RunInfo, &StepInfo)| {
        let position = run.steps.iter().position(|other| other.id == step.id);
        let last = lines.iter().rev().filter(|line| line.words.is_some()).find(|line| {
            step_of(&line.line).is_some_and(|(of, number)| of == run.run && Some(usize::from(number)) == position)
        });
        let why =
            last.and_then(|line| line.words.as_ref()).map_or(String::new(), |why| format!(": {}", describe_text(why)));
        let attempts = if is_repeated(step) { step.attempt - 1 } else { step.attempt };
        format!("  {}: {} after {attempts} attempts{why}", step_name(run, step), step_status(step))
    };
    failed.map(one).collect::<Vec<_>>().join("\n")
}

/// True if an attempt has failed, and the next one is running.
fn is_repeated(step: &StepInfo) -> bool {
    step.status == StepStatus::Running && step.attempt > 1
}

fn step_status(step: &StepInfo) -> &'static str {
    if is_repeated(step) { "failed, and will be retried" } else { status_text(step.status) }
}

/// The playbook and the number of the step that a line is about.
fn step_of(line: &Line) -> Option<(&str, u16)> {
    match line {
        Line::Step { playbook, step, .. } => Some((playbook, *step)),
        _ => None,
    }
}

fn run_steps(runs: &[RunInfo], now_ms: u64) -> String {
    let mut rows = Vec::new();
    for run in runs {
        rows.push(vec![format!("  {}", run.run), String::new(), run.title.clone()]);
        rows.extend(run.steps.iter().map(|step| {
            let verb = step.verb.map_or("", |verb| verb.name());
            let end = step.undo_ms.filter(|_| step.status == StepStatus::Done);
            let end = end.map_or(String::new(), |at| format!(", ends in {}", span(at.saturating_sub(now_ms))));
            vec![format!("    {}", step.id), verb.to_owned(), format!("{}{end}", step_status(step))]
        }));
    }
    table(&rows)
}

fn history(lines: &[LineInfo], runs: &[RunInfo]) -> String {
    let mut rows = Vec::new();
    let mut last = String::new();
    for (_, line) in lines.iter().enumerate().filter(|(index, line)| is_shown(line, &lines[index + 1..])) {
        // The date is printed once a day.
        let today = day(line.at_ms);
        if !last.is_empty() && today != last {
            rows.push(vec![format!("  {today}")]);
        }
        last = today;
        let text = line.words.as_ref().map(describe_text).filter(|text| !text.is_empty());
        let text = text.map_or(String::new(), |text| format!(": {text}"));
        let proof = if line.evidence.is_empty() { String::new() } else { format!(" [{} proofs]", line.evidence.len()) };
        let what = format!("{}{text}{proof}", describe_line(&line.line, runs));
        rows.push(vec![format!("  {}", clock(line.at_ms)), initiator_name(&line.by).to_owned(), what]);
    }
    table(&rows)
}

/// Omits the start of a step and failed attempts that were repeated.
fn is_shown(line: &LineInfo, later: &[LineInfo]) -> bool {
    match &line.line {
        Line::Step { status: StepStatus::Waiting | StepStatus::Running | StepStatus::Undoing, .. } => false,
        Line::Step { status: StepStatus::Failed, .. } => {
            !later.iter().any(|other| step_of(&other.line) == step_of(&line.line))
        }
        _ => true,
    }
}

fn describe_text(words: &IncidentText) -> String {
    match words {
        IncidentText::Text(text) => text.clone(),
        IncidentText::Given(given) => given.note.clone(),
        IncidentText::Muted { reason, .. } => reason.clone(),
        IncidentText::Paged { level } => format!("on-call staff were notified that the level is now {level}"),
        IncidentText::Alert(alert) => {
            let key: Vec<String> = alert.key.iter().map(|(field, value)| format!("{} {value}", field.name())).collect();
            let more =
                if alert.values.len() > 1 { format!(" and {} values", alert.values.len()) } else { String::new() };
            format!("{}{more}", key.join(", "))
        }
    }
}

fn describe_line(line: &Line, runs: &[RunInfo]) -> String {
    let step = |playbook: &str, number: u16| {
        let run = runs.iter().find(|run| run.run == playbook);
        let info = run.and_then(|run| Some((run, run.steps.get(usize::from(number))?)));
        info.map_or_else(|| format!("step {number} of {playbook}"), |(run, step)| step_name(run, step))
    };
    match line {
        Line::Alarm { rule } => format!("alarm {rule}"),
        Line::Moved { from, to } => format!("{} -> {}", stage_name(*from), stage_name(*to)),
        Line::Graded { internal, statutory, .. } => {
            let law = statutory.map_or(String::new(), |level| format!(", {level} by law"));
            format!("level {internal} ({}){law}", internal.colour())
        }
        Line::LoweringAsked { internal, .. } => format!("level {internal} is requested: a second person has to agree"),
        Line::LoweringRefused { internal, .. } => format!("not lowered to level {internal}"),
        Line::Classified { from, to } => format!("category {} -> {}", category_code(*from), category_code(*to)),
        Line::Took { from } => format!("incident {from} was merged into this one"),
        Line::Merged { into } => format!("merged into incident {into}"),
        Line::Note => "note".to_owned(),
        Line::Owes { duty, due_ms } => format!("{duty} is due by {}", time(*due_ms)),
        Line::Warned { duty, percent: 100 } => format!("{duty} is LATE"),
        Line::Warned { duty, percent } => format!("{percent} % of the time for {duty} has passed"),
        Line::Fulfilled { duty } => format!("{duty} is done"),
        Line::RunStarted { playbook, .. } => format!("{playbook} started"),
        Line::Step { playbook, step: number, status, .. } => {
            format!("{}: {}", step(playbook, *number), status_text(*status))
        }
        Line::Answered { playbook, step: number, approve } => {
            format!("{}: {}", step(playbook, *number), if *approve { "approved" } else { "refused" })
        }
    }
}

/// The code of a category, as in GB/T 20986.
fn category_code(category: Category) -> String {
    word(&category)
}

/// The most likely next command.
pub(super) fn next(incident: &IncidentInfo, at: &AdminTarget) -> String {
    let id = incident.id;
    let options = at.options();
    if incident.asking > 0 {
        return format!(
            "next: campanile incident show{options} {id} shows what waits for approval, and the commands to approve it"
        );
    }
    let step =
        |to: &str, when: &str| format!("next: campanile incident move{options} {id} {to} --reason 'WHY'   {when}");
    match incident.stage {
        Stage::Alert => step("triage", "if you investigate it; false_positive, if it is a false alarm"),
        Stage::Triage | Stage::Reopened => {
            step("declared", "if it is an incident; false_positive, if it is a false alarm")
        }
        Stage::Declared => step("contained", "once it spreads no further"),
        Stage::Contained => step("eradicated", "once its cause is removed"),
        Stage::Eradicated => step("recovered", "once everything works again"),
        Stage::Recovered => step("reviewed", "once the lessons are written down"),
        Stage::Reviewed => match open_duties(&incident.duties).next() {
            Some(duty) => {
                format!("next: campanile incident fulfil{options} {id} {} --reference 'WHAT PROVES IT'", duty.id)
            }
            None => format!("next: campanile incident close{options} {id} --reason 'WHY'"),
        },
        Stage::Merged => {
            incident.into.map_or(String::new(), |into| format!("next: campanile incident show{options} {into}"))
        }
        Stage::Closed | Stage::FalsePositive | Stage::Test => {
            format!("the incident is closed; campanile incident reopen{options} {id} --reason 'WHY' reopens it")
        }
    }
}

pub(super) async fn fetch(at: &AdminTarget, incident: u64) -> Result<IncidentView, CommandFailure> {
    at.client()?.incident(&incident, &Value::Null).await.map_err(CommandFailure::from)
}

#[cfg(test)]
mod tests {
    use chat::incident::Initiator;

    use super::*;

    #[test]
    fn what_is_late_is_said_loudly_and_first() {
        let duty = |id: &str, due_ms| DutyInfo {
            id: id.to_owned(),
            title: id.to_owned(),
            due_ms,
            done_ms: None,
            template: None,
        };
        let duties = [duty("later", 90_000), duty("late", 20_000), DutyInfo { done_ms: Some(1), ..duty("done", 1) }];
        let texts: Vec<String> = open_duties(&duties).map(|duty| due_text(duty, 30_000)).collect();
        assert_eq!(texts, ["LATE by 10 s", "in 1 min"]);
        assert_eq!(initiator_name(&Initiator::Machine), "campanile");
    }
}
