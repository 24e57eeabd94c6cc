//! `campanile privacy requests`, `answer` and `correct`: privacy requests of users. `readers`: who looked at a user's
//! data. `instructions`: what an app's administrators did.

use chat::privacy::{RequestState, Right};
use chat::wire::privacy::RightItem;
use storage::audit::copies::LogGap;

use super::args::{AnswerArgs, CorrectArgs, InstructionsArgs, ReadersArgs, RequestsArgs};
use crate::CommandFailure;
use crate::shared::admin::warn_unknown_app;
use crate::shared::output::table;
use crate::shared::when;
use node_base::clock::unix_ms;
use node_base::quoting::shell_quoted;
use node_control::privacy::Correction;
use node_control::privacy::{DataRead, DataReads, read_phrase};
use node_control::privacy::{Instruction, Instructions};
use node_control::privacy::{OpenRequest, RequestUpdate};
use serde_json::json;

pub(super) async fn list(RequestsArgs { at, app }: RequestsArgs) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let open = admin.open_requests(&json!({ "app": app })).await?;
    if let Some(app) = app.filter(|_| open.is_empty()) {
        warn_unknown_app(&admin, app.as_str()).await;
    }
    at.print(&open, || overview(&open, &at.options()))
}

fn overview(open: &[OpenRequest], options: &str) -> String {
    let Some(first) = open.first() else { return "no request is waiting for an answer".to_owned() };
    let now_ms = unix_ms();
    let mut rows = vec![["APP", "USER", "WANTS", "STATE", "DUE", "REQUEST"].map(str::to_owned).to_vec()];
    rows.extend(open.iter().map(|OpenRequest { app, user, item }| {
        let due = match item.due_ms.checked_sub(now_ms) {
            Some(left) => format!("in {}", when::span(left)),
            None => format!("LATE by {}", when::span(now_ms - item.due_ms)),
        };
        let id = item.request.to_string();
        vec![app.to_string(), user.to_string(), describe_right(&item.right), state(item), due, id]
    }));
    format!("{}\nnext: {}", table(&rows), next_command(first, options))
}

/// Returns the command that answers a request.
fn next_command(OpenRequest { app, user, item }: &OpenRequest, options: &str) -> String {
    let user = shell_quoted(user);
    let id = item.request;
    match item.right {
        _ if item.state == RequestState::Received => {
            format!("once you know who asked, campanile privacy answer{options} --app {app} {user} {id} verified")
        }
        Right::Deletion => format!("campanile user erased{options} --app {app} {user}"),
        // Copies are only among these requests while an incident holds them back.
        Right::Access => format!("campanile security unblock{options} --app {app} --user {user} --how no-copies"),
        Right::Correction(_) => format!("campanile privacy correct{options} --app {app} {user} {id} --name 'NEW NAME'"),
        _ => format!("campanile privacy answer{options} --app {app} {user} {id} delivered --reason 'WHAT WAS DONE'"),
    }
}

pub(super) async fn answer(args: AnswerArgs) -> Result<(), CommandFailure> {
    let AnswerArgs { at, app, user, request, state: new_state, reason } = args;
    let answered = RequestUpdate { state: new_state, reason };
    let item = at.client()?.answer_request(&app, &user, &request, &answered).await?;
    at.print(&item, || format!("the request of {user} is {}", state(&item)))
}

pub(super) async fn correct(args: CorrectArgs) -> Result<(), CommandFailure> {
    let CorrectArgs { at, app, user, request, name, mail_address, reason } = args;
    let item = at.client()?.correct_data(&app, &user, &request, &Correction { name, mail_address, reason }).await?;
    let answer = item.steps.last().map_or("", |step| &step.reason);
    at.print(&item, || format!("{answer}\nthe user reads this as the answer"))
}

pub(super) async fn readers(ReadersArgs { at, app, user, since }: ReadersArgs) -> Result<(), CommandFailure> {
    let (since_ms, _) = crate::shared::when::parse_period(since.as_deref(), None)?;
    let user = crate::shared::named_user::find_user(&at, &app, user).await?;
    // The node waits for a peer that hangs as long as an ordinary request may take, and then reads a copy.
    let admin = at.client()?.patient();
    let mut all = DataReads { reads: Vec::new(), missing: Vec::new(), gaps: Vec::new(), more_until_ms: Some(u64::MAX) };
    while let Some(until_ms) = all.more_until_ms {
        let page = admin.readers(&app, &user, &json!({ "since_ms": since_ms, "until_ms": until_ms })).await?;
        all.reads.extend(page.reads);
        all.missing.extend(page.missing);
        all.gaps.extend(page.gaps);
        all.more_until_ms = page.more_until_ms;
    }
    all.missing.sort_unstable();
    all.missing.dedup();
    all.gaps.sort_unstable();
    all.gaps.dedup();
    at.print(&all, || {
        let lacking = lacking(&all.gaps);
        match all.reads.is_empty() {
            true if lacking.is_empty() => {
                format!("the records show no staff member and no backend that read the data of {user}")
            }
            true => format!("the records that could be read show no access to the data of {user}{lacking}"),
            false => read_table(&all.reads) + &lacking,
        }
    })
}

/// Says what an answer lacks.
fn lacking(gaps: &[LogGap]) -> String {
    match gaps {
        [] => String::new(),
        _ => gaps.iter().fold("\n".to_owned(), |text, gap| format!("{text}\nmay be missing: {gap}")),
    }
}

fn read_table(reads: &[DataRead]) -> String {
    let mut rows = vec![["TIME", "BY", "WHAT", "REASON"].map(str::to_owned).to_vec()];
    rows.extend(reads.iter().map(|DataRead { time_ms, by, verb, reason, .. }| {
        vec![when::time(*time_ms), by.clone(), read_phrase(verb).to_owned(), reason.clone()]
    }));
    table(&rows)
}

pub(super) async fn instructions(InstructionsArgs { at, app }: InstructionsArgs) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let response = admin.patient().instructions(&app).await?;
    warn_unknown_app(&admin, app.as_str()).await;
    at.print(&response, || {
        let Instructions { instructions, gaps, .. } = &response;
        let lacking = lacking(gaps);
        match instructions.is_empty() {
            true if lacking.is_empty() => format!("there are no instructions for app {app}"),
            true => format!("the records that could be read show no instructions for app {app}{lacking}"),
            false => instruction_table(instructions) + &lacking,
        }
    })
}

fn instruction_table(instructions: &[Instruction]) -> String {
    let mut rows = vec![["TIME", "BY", "FROM", "ACT", "ABOUT", "IN THE LOG OF"].map(str::to_owned).to_vec()];
    rows.extend(instructions.iter().map(|Instruction { time_ms, node, sequence, by, ip, verb, subject }| {
        let record = format!("node {node}, record {sequence}");
        vec![when::time(*time_ms), by.clone(), ip.to_string(), verb.clone(), subject.clone(), record]
    }));
    table(&rows)
}

fn state(item: &RightItem) -> String {
    format!("{:?}", item.state).to_lowercase()
}

fn describe_right(right: &Right) -> String {
    match right {
        Right::Access => "a copy of all data".to_owned(),
        Right::Correction(words) => format!("correction: {words}"),
        Right::Scope(_) => "less collected".to_owned(),
        Right::Restriction(_) => "nothing optional collected".to_owned(),
        Right::Review(words) => format!("human review: {words}"),
        Right::Deletion => "to be erased".to_owned(),
    }
}
