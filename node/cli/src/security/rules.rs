//! `campanile security rules`, `mute`, `unmute` and `trial`.

use node_control::client::AdminClient;
use security::detect::Mute;
use security::response::Trial;

use super::args::{MuteArgs, TrialArgs};
use crate::CommandFailure;
use crate::shared::admin::warn_unknown;
use crate::shared::at::AdminTarget;
use crate::shared::output::table;
use crate::shared::when::span;
use node_base::clock::unix_ms;
use node_base::quoting::shell_quoted;
use node_control::rules::{EndMute, EndTrial, JudgedRule, NewMute, NewTrial, Rules};

pub(super) async fn list(at: &AdminTarget) -> Result<(), CommandFailure> {
    let all = at.client()?.list_rules().await?;
    at.print(&all, || {
        let mut parts = vec![rules(&all.rules)];
        parts.extend((!all.mutes.is_empty()).then(|| mutes(&all.mutes)));
        parts.extend((!all.trials.is_empty()).then(|| trials(&all.trials)));
        parts.push(RULES_HELP.to_owned());
        parts.join("\n\n")
    })
}

const RULES_HELP: &str = "counts are those of the queried node since it started; RIGHT is the share of correct findings \
                          among incidents that people judged, in the whole cluster\nnext: campanile security mute --help";

fn rules(all: &[JudgedRule]) -> String {
    let mut rows =
        vec![["RULE", "LEVEL", "SIGNALS", "ALERTS", "MUTED", "RIGHT", "", "FINDS"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|JudgedRule { rule, verdicts }| {
        let here = &rule.here;
        let right = verdicts
            .precision()
            .map_or("-".to_owned(), |share| format!("{:.0} % of {}", share * 100.0, verdicts.right + verdicts.wrong));
        let trial = if rule.shadow { "on trial" } else { "" }.to_owned();
        let alerts = (here.alerts + here.shadowed).to_string();
        let counts = [here.signals.to_string(), alerts, here.muted.to_string(), right, trial, rule.title.clone()];
        [rule.id.clone(), rule.level.to_string()].into_iter().chain(counts).collect()
    }));
    table(&rows)
}

fn mutes(all: &[Mute]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["MUTED", "ONLY", "ENDS IN", "OWNER", "WHY"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|mute| {
        let only = mute.value.as_deref().unwrap_or("-").to_owned();
        let left = span(mute.until_ms.saturating_sub(now_ms));
        vec![mute.rule.clone(), only, left, mute.owner.clone(), mute.reason.clone()]
    }));
    table(&rows)
}

fn trials(all: &[Trial]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["SAID OF", "TRIAL", "SINCE", "OWNER", "WHY"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|setting| {
        let trial = if setting.trial { "yes" } else { "no" }.to_owned();
        let since = span(now_ms.saturating_sub(setting.since_ms));
        vec![setting.rule.clone(), trial, since, setting.owner.clone(), setting.reason.clone()]
    }));
    table(&rows)
}

pub(super) async fn mute(args: MuteArgs) -> Result<(), CommandFailure> {
    let MuteArgs { at, rule, value, time, reason } = args;
    let new = NewMute { rule, value, for_ms: time, reason };
    let done = at.client()?.call(&new).await?;
    at.print(&done, || {
        let NewMute { rule, value, .. } = &new;
        let (only, option) = value
            .as_ref()
            .map(|value| (format!(", only for {value}"), format!(" --value {}", shell_quoted(value))))
            .unwrap_or_default();
        let unmute = format!("campanile security unmute{} {}{option}", at.options(), shell_quoted(rule));
        format!("{rule} is muted for {}, on every node{only}\nnext: {unmute} ends it earlier", span(time))
    })
}

pub(super) async fn unmute(at: &AdminTarget, rule: String, value: Option<String>) -> Result<(), CommandFailure> {
    let end = EndMute { rule, value };
    let client = at.client()?;
    let done = client.call(&end).await?;
    if !done.changed {
        warn_if_unknown(&client, &end.rule, "mute of", |all| all.mutes.into_iter().map(|mute| mute.rule).collect())
            .await;
    }
    at.print(&done, || match done.changed {
        true => format!("{} is no longer muted", end.rule),
        false => format!("{} has no such mute; end mutes of the rules file in that file", end.rule),
    })
}

pub(super) async fn trial(args: TrialArgs) -> Result<(), CommandFailure> {
    let TrialArgs { at, rule, off, end, reason } = args;
    let client = at.client()?;
    let done = match reason.filter(|_| !end) {
        Some(reason) => client.call(&NewTrial { rule: rule.clone(), trial: !off, reason }).await?,
        None => client.call(&EndTrial { rule: rule.clone() }).await?,
    };
    if end && !done.changed {
        warn_if_unknown(&client, &rule, "rule", |all| all.rules.into_iter().map(|judged| judged.rule.id).collect())
            .await;
    }
    at.print(&done, || {
        let state = match (end, off) {
            (true, _) => format!("the rules file decides about {rule} again, on every node"),
            (false, true) => format!("{rule} is active on every node"),
            (false, false) => format!("{rule} is on trial on every node: its findings have no effect"),
        };
        format!("{state}\nnext: campanile security rules{}", at.options())
    })
}

/// An end can be repeated, so it succeeds with a misspelt rule, too.
async fn warn_if_unknown(client: &AdminClient, rule: &str, kind: &str, names: fn(Rules) -> Vec<String>) {
    if let Ok(known) = client.list_rules().await.map(names) {
        warn_unknown(kind, rule, known.iter().map(String::as_str));
    }
}
