//! A run's result for a terminal, at most `WIDTH` columns wide.

use serde_json::Value;

use super::numbers::{bytes, count, duration_ms, percent, significant, with_unit};
use super::table::{TextTable, WIDTH, paragraph};
use crate::slo;
use crate::summary::errors::{TIMEOUT, remedies};
use crate::summary::figures::Figure;
use crate::summary::{Checks, LatencySummary, MessageOutcomes, PhaseFigures, Summary, SystemInfo};

/// Maximum number of marks to print. The report has all of them.
const MARKS: usize = 12;

pub fn text(summary: &Summary) -> String {
    let sections = [
        head(summary),
        figures(summary),
        latencies(summary),
        phases(summary),
        servers(summary),
        day(summary).into_iter().map(|(label, text)| paragraph(label, &text)).collect(),
        promises(summary),
        runs(summary),
    ];
    sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n")
}

/// The result of the run, in a word or two.
pub fn verdict(summary: &Summary) -> &'static str {
    match summary.exit_code {
        0 => "PASSED",
        1 => "SLO MISSED",
        3 => "TARGET UNHEALTHY",
        4 => "PROMISE BROKEN",
        crate::interrupt::EXIT_CODE => "INTERRUPTED",
        _ => "FAILED",
    }
}

/// `failover on campanile 0.1.0 (3 nodes, no TLS)`
pub fn title(summary: &Summary) -> String {
    let SystemInfo { nodes, tls, .. } = &summary.system;
    let plural = if *nodes == 1 { "" } else { "s" };
    let tls = if *tls { "TLS" } else { "no TLS" };
    format!("{} on {} ({nodes} node{plural}, {tls})", summary.scenario.name, system(summary))
}

/// Name and version. Some systems have no version.
pub fn system(summary: &Summary) -> String {
    let SystemInfo { name, version, .. } = &summary.system;
    format!("{name} {version}").trim_end().to_owned()
}

/// `groups 50, members 10, …`
pub fn parameters(summary: &Summary) -> String {
    let each = summary.scenario.parameters.iter().map(|(name, value)| format!("{name} {}", parameter(value)));
    each.collect::<Vec<_>>().join(", ")
}

/// Text without quotes, `500.0` as `500`, lists in brackets.
pub fn parameter(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.as_f64().map_or_else(|| number.to_string(), |number| number.to_string()),
        Value::Array(values) => format!("({})", values.iter().map(parameter).collect::<Vec<_>>().join("; ")),
        Value::Object(fields) => {
            let each = fields.iter().map(|(name, value)| format!("{name} {}", parameter(value)));
            each.collect::<Vec<_>>().join(", ")
        }
        Value::Bool(_) | Value::Null => value.to_string(),
    }
}

fn head(summary: &Summary) -> String {
    let title = title(summary);
    let verdict = verdict(summary);
    let room = WIDTH.saturating_sub(title.chars().count());
    let mut text =
        if verdict.len() < room { format!("{title}{verdict:>room$}\n") } else { format!("{title}\n{verdict}\n") };
    text += &paragraph("guarantee", &summary.system.promise);
    text += &paragraph("workload", &parameters(summary));
    let window = &summary.window;
    let warmup = window.warmup_s * 1e3;
    let measured = window.measured_s * 1e3;
    let drain = window.drain_s * 1e3;
    let warmup = duration_ms(warmup);
    let measured = duration_ms(measured);
    let drain = duration_ms(drain);
    let has_all =
        summary.checks.not_run.is_empty() && !summary.counts.errors.keys().any(|error| error.ends_with(TIMEOUT));
    let end = if has_all && summary.checks.lost == 0 { "all had arrived" } else { "stopped waiting for the rest" };
    text += &paragraph(
        "window",
        &format!("{measured} measured after {warmup} of warm-up; {end} {drain} after the last send"),
    );
    text
}

fn figures(summary: &Summary) -> String {
    let counts = &summary.counts;
    let rates = &summary.rates;
    let mut table = TextTable::new(["", "sent", "acked", "delivered", "due", "logins", "reconnects"]);
    let totals =
        [counts.sent, counts.acked, counts.delivered, counts.expected_deliveries, counts.logins, counts.reconnects];
    table.row(std::iter::once("messages".to_owned()).chain(totals.map(count)));
    let mut text = table.lines();
    // These count arrivals in the window, which are other messages than those of the table.
    let [acks, deliveries, logins] = [rates.acked_per_s, rates.delivered_per_s, rates.logins_per_s].map(significant);
    text += &paragraph("throughput", &format!("{acks} acks, {deliveries} deliveries and {logins} logins a second"));
    if let Some(intended) = rates.intended_per_s {
        let backlog = count(counts.backlog_peak);
        text += &paragraph(
            "open loop",
            &format!("{} /s intended; at most {backlog} were due and not yet sent", significant(intended)),
        );
    }
    if counts.reads > 0 {
        text += &paragraph("reads", &count(counts.reads));
    }
    text
}

fn latencies(summary: &Summary) -> String {
    if summary.latencies.is_empty() {
        return String::new();
    }
    let mut table = TextTable::new(["latency, ms", "count", "p50", "p90", "p99", "p99.9", "max", "mean"]);
    for (name, latency) in in_order(summary) {
        let LatencySummary { count: number, p50_ms, p90_ms, p99_ms, p999_ms, max_ms, mean_ms, .. } = latency;
        let quantiles = [p50_ms, p90_ms, p99_ms, p999_ms, max_ms, mean_ms].map(|ms| significant(*ms));
        table.row([name.to_owned(), count(*number)].into_iter().chain(quantiles));
    }
    table.lines()
}

pub const PHASE_COLUMNS: [&str; 8] = ["phase, ms", "acked/s", "errors", "ack p50", "p95", "p99", "delivery p50", "p99"];

/// The cells below [`PHASE_COLUMNS`].
pub fn phase_row(phase: &PhaseFigures) -> Vec<String> {
    let acked = phase.latencies.get("ack").map_or(0, |ack| ack.count) as f64 / phase.measured_s;
    let wanted = [("ack", "p50"), ("ack", "p95"), ("ack", "p99"), ("delivery", "p50"), ("delivery", "p99")];
    let quantiles = wanted.map(|(name, quantile)| {
        phase.latencies.get(name).and_then(|latency| latency.quantile_ms(quantile)).map_or("-".to_owned(), significant)
    });
    [phase.name.clone(), significant(acked), count(phase.errors)].into_iter().chain(quantiles).collect()
}

fn phases(summary: &Summary) -> String {
    if summary.phases.is_empty() {
        return String::new();
    }
    let mut table = TextTable::new(PHASE_COLUMNS);
    for phase in &summary.phases {
        table.row(phase_row(phase));
    }
    table.lines()
}

/// The latencies in their usual order: as in [`NAMES`](crate::summary::latency::NAMES), unknown ones last.
pub fn in_order(summary: &Summary) -> Vec<(&str, &LatencySummary)> {
    let place = |name: &str| {
        let names = crate::summary::latency::NAMES;
        names.iter().position(|known| *known == name).unwrap_or(names.len())
    };
    let mut all: Vec<_> = summary.latencies.iter().map(|(name, latency)| (name.as_str(), latency)).collect();
    all.sort_by_key(|(name, _)| place(name));
    all
}

fn servers(summary: &Summary) -> String {
    let measured_us = summary.window.measured_s * 1e6;
    let mut table = TextTable::new(["process", "CPU", "µs/ack", "µs/delivery", "RSS start", "end", "peak"]);
    for server in &summary.servers {
        let cpu = if measured_us > 0.0 { percent(server.cpu_us as f64 / measured_us) } else { String::new() };
        let memory = [server.rss_start_bytes, server.rss_end_bytes, server.rss_peak_bytes];
        let memory = memory.map(|size| bytes(size as f64));
        table.row([server.name.clone(), cpu, String::new(), String::new()].into_iter().chain(memory));
    }
    let optional = |value: Option<f64>| value.map_or_else(|| "-".to_owned(), significant);
    let cost = &summary.cost;
    if let Some(cpu) = summary.figure_of_shown_run("server_cpu") {
        let each = [cost.server_cpu_us_per_ack, cost.server_cpu_us_per_delivery].map(optional);
        table.row(["all servers".to_owned(), percent(cpu)].into_iter().chain(each));
    }
    let cpu: f64 = summary.generator.worker_cpu_shares.iter().sum();
    let each = [cost.generator_cpu_us_per_ack, cost.generator_cpu_us_per_delivery].map(optional);
    table.row(["generator".to_owned(), percent(cpu)].into_iter().chain(each));
    let mut text = table.lines();
    let kept = [
        cost.rss_bytes_per_connection.map(|size| format!("{} resident per connection", bytes(size))),
        cost.disk_bytes_per_message.map(|size| format!("{} on disk per message", bytes(size))),
        cost.written_bytes_per_ack.map(|size| format!("{} written per ack", bytes(size))),
    ];
    let kept: Vec<_> = kept.into_iter().flatten().collect();
    if !kept.is_empty() {
        text += &paragraph("servers", &kept.join(", "));
    }
    text + &paragraph(if summary.generator.bottleneck { "BOTTLENECK" } else { "generator" }, &generator(summary))
}

/// The costs of one message in the load `day`, each line with its label.
pub fn day(summary: &Summary) -> Vec<(&'static str, String)> {
    let Some(day) = summary.day.as_ref().filter(|_| summary.rates.acked_per_s > 0.0) else { return Vec::new() };
    let each = |count: u64| significant(summary.per_message(count).unwrap_or_default());
    let types: Vec<String> = day.frames.iter().map(|(kind, count)| format!("{kind} {}", each(*count))).collect();
    let mut lines = vec![("frames", format!("{} a message: {}", each(day.frames.values().sum()), types.join(", ")))];
    if let Some(nodes) = day.nodes {
        let [entries, writes, wake_ups] = [nodes.log_entries, nodes.write_calls, nodes.wake_ups].map(each);
        lines.push(("nodes", format!("{entries} log entries, {writes} write calls and {wake_ups} wake-ups a message")));
        let grown = bytes(nodes.audit_bytes as f64 / f64::from(summary.system.nodes));
        lines.push(("audit", format!("the logs grew by {grown} on each node")));
    }
    lines
}

/// `None` if every message was acked.
pub fn outcomes(summary: &Summary) -> Option<String> {
    let MessageOutcomes { acked, refused, unanswered, not_sent } = summary.counts.outcomes?;
    (refused + unanswered + not_sent > 0).then(|| {
        let [acked, refused, unanswered, not_sent] = [acked, refused, unanswered, not_sent].map(count);
        format!("{acked} acked, {refused} refused, {unanswered} unanswered and {not_sent} not sent, with the warm-up")
    })
}

/// Describes whether the figures are the system's, or limited by the generator.
pub fn generator(summary: &Summary) -> String {
    let verdict = &summary.generator.verdict;
    if summary.generator.bottleneck {
        return format!("the generator was the bottleneck, the system may be faster: {verdict}");
    }
    verdict.clone()
}

fn promises(summary: &Summary) -> String {
    let mut text = paragraph("checks", &checks(&summary.checks));
    for check in &summary.checks.not_run {
        text += &paragraph("NOT RUN", check);
    }
    for note in &summary.checks.notes {
        text += &paragraph("", note);
    }
    let errors: Vec<_> =
        summary.counts.errors.iter().map(|(code, number)| format!("{} {code}", count(*number))).collect();
    text += &paragraph("errors", &if errors.is_empty() { "none".to_owned() } else { errors.join(", ") });
    text.extend(outcomes(summary).map(|outcomes| paragraph("messages", &outcomes)));
    text.extend(remedies(summary.counts.errors.keys()).map(|remedy| paragraph("advice", remedy)));
    for mark in summary.marks.iter().take(MARKS) {
        text += &paragraph(&format!("at {:.1} s", mark.at_s), &mark.text);
    }
    if let Some(more) = summary.marks.len().checked_sub(MARKS).filter(|more| *more > 0) {
        text += &paragraph("", &format!("and {more} more marks, in {}", crate::summary::FILE_NAME));
    }
    for result in &summary.slos {
        let label = if result.passed { "SLO held" } else { "SLO MISSED" };
        text += &paragraph(label, &format!("{}: {}", result.slo, slo_value(&result.slo, result.value)));
    }
    text
}

/// The measured value of an objective, with its unit.
pub fn slo_value(slo: &str, value: Option<f64>) -> String {
    let Some(value) = value else { return "not measured".to_owned() };
    match slo.parse::<slo::Slo>() {
        Ok(slo) => with_unit(value, slo.figure().unit),
        Err(_) => significant(value),
    }
}

/// The checks in one line.
pub fn checks(checks: &Checks) -> String {
    let Checks { lost, duplicated, reordered, phantom, gaps, disagreed, other, .. } = checks;
    let equal = |what: &str, equal: Option<bool>| match equal {
        Some(true) => format!("{what} equal"),
        Some(false) => format!("{what} DIFFER"),
        None => format!("{what} not compared"),
    };
    let digests = equal("replicas' digests", checks.digests_equal);
    let histories = equal("histories", checks.histories_equal);
    format!(
        "lost {lost}, duplicated {duplicated}, reordered {reordered}, phantom {phantom}, gaps {gaps}, \
         disagreed {disagreed}, other {other}; {digests}, {histories}"
    )
}

/// Figures that are shown for each of several runs.
pub const RUN_FIGURES: [&str; 7] =
    ["acked_rate", "delivered_rate", "ack_p50", "ack_p99", "delivery_p50", "delivery_p99", "server_cpu_per_delivery"];

fn runs(summary: &Summary) -> String {
    if summary.runs.is_empty() {
        return String::new();
    }
    let mut table =
        TextTable::new(["run", "acked/s", "delivered/s", "ack p50", "p99", "delivery p50", "p99", "CPU/delivery"]);
    let cell = |name: &str, value: Option<f64>| match (Figure::named(name), value) {
        (Some(figure), Some(value)) => with_unit(value, figure.unit).trim_end_matches(" /s").to_owned(),
        _ => "-".to_owned(),
    };
    for (number, run) in summary.runs.iter().enumerate() {
        let cells = RUN_FIGURES.map(|name| cell(name, run.figures.get(name).copied()));
        table.row(std::iter::once((number + 1).to_string()).chain(cells));
    }
    let medians = RUN_FIGURES.map(|name| cell(name, summary.figure(name)));
    table.row(std::iter::once("median".to_owned()).chain(medians));
    table.lines()
}
