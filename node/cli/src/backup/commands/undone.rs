//! Shows what a restore undoes.

use chat::state::undone::UndoneChange;
use serde_json::{Value, json};

use crate::backup::LaterHistory;
use crate::security::describe;
use crate::shared::when::time;

fn changes(later: &LaterHistory) -> Vec<String> {
    let text = |change: &UndoneChange| match change {
        UndoneChange::InApp { app, text, .. } => format!("app {app}: {text}"),
        UndoneChange::Restriction(what, by) => format!("{}, by {}: {:?}", describe(what), by.by, by.reason),
        other => format!("{other:?}"),
    };
    later.changes.iter().map(text).collect()
}

pub(super) fn as_json(later: &LaterHistory) -> Value {
    json!({ "sources": later.sources, "acts": later.acts, "changes": changes(later), "warnings": later.warnings })
}

pub(super) fn report(later: &LaterHistory) -> String {
    let sources: Vec<String> = later.sources.iter().map(|dir| dir.display().to_string()).collect();
    let sources = sources.join(" and ");
    let acts =
        later.acts.iter().map(|act| format!("{} UTC  {} {}, by {}", time(act.time_ms), act.act, act.subject, act.by));
    let found: Vec<String> = acts.chain(changes(later)).collect();
    let head = match (sources.is_empty(), found.is_empty()) {
        (true, _) => "later changes are unknown: no newer backup is beside this one. --later names one, or an old node's data directory"
            .to_owned(),
        (false, true) => format!("no later change that revokes access is in {sources}"),
        (false, false) => format!("the restore undoes these later changes, according to {sources}:"),
    };
    let warnings = later.warnings.iter().map(|warning| format!("warning: {warning}"));
    // Subjects have what callers sent.
    let lines = found.into_iter().chain(warnings).map(|line| format!("\n  {}", line.replace(char::is_control, " ")));
    head + &lines.collect::<String>()
}
