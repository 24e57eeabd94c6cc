//! Turns a run into a summary.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use super::{MeasuredLoad, RunPlan, machine, watch};
use crate::check::Broken;
use crate::engine::WorkerLoad;
use crate::summary::errors::{BACKLOG_FULL, DELIVERY_TIMEOUT, NOT_SENT, TIMEOUT};
use crate::summary::{
    Checks, Cost, DayCounts, Generator, LatencySummary, MeasuredWindow, MessageOutcomes, PhaseFigures, SCHEMA_VERSION,
    ScenarioInfo, ServerSecond, ServerUsage, Summary, SummarySecond, SystemInfo, Tool, WindowCounts, WindowRates,
};
use crate::usage::UsageSpan;

/// A worker that uses more than this share of a core, or whose timers are later than this, distorts its measurements.
const BUSY_SHARE: f64 = 0.85;
const LAG_MS: f64 = 5.0;

/// Includes the build profile: published figures are made with `release`.
const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("BUILD_PROFILE"), ")");

/// Maximum number of notes of a run.
const NOTES: usize = 40;

pub fn summarize(plan: &RunPlan, system: SystemInfo, processes: u32, mut measured: MeasuredLoad) -> Summary {
    let rates = rates(plan, &measured);
    let cost = cost(&measured);
    let counts = counts(&measured);
    let is_incomplete = counts.outcomes.is_some_and(|it| it.refused + it.unanswered + it.not_sent > 0)
        || counts.errors.contains_key(DELIVERY_TIMEOUT);
    if measured.outcome.foreign > 0 {
        let foreign = measured.outcome.foreign;
        measured
            .checks
            .notes
            .push(format!("ignored {foreign} events that the run did not cause, such as system notices"));
    }
    let unhealthy = is_incomplete || measured.unhealthy.is_some() || !measured.checks.not_run.is_empty();
    measured.checks.notes.extend(measured.unhealthy.take());
    let frozen = frozen(&measured.servers);
    measured.checks.notes.extend(frozen);
    let checks = checks(&measured.outcome.broken, &measured.outcome.violations, std::mem::take(&mut measured.checks));
    let exit_code = match (checks.broken() > 0, unhealthy) {
        (true, _) => 4,
        (false, true) => 3,
        (false, false) => 0,
    };
    let outcome = &measured.outcome;
    let seconds = |us: u64| us as f64 / 1e6;
    Summary {
        schema_version: SCHEMA_VERSION,
        tool: Tool { name: "campanile-bench".to_owned(), version: VERSION.to_owned() },
        command: command(),
        started_unix_ms: measured.started_unix_ms,
        machine: machine::machine(),
        system,
        scenario: ScenarioInfo { name: plan.scenario.clone(), parameters: plan.parameters.clone() },
        window: MeasuredWindow {
            warmup_s: plan.load.warmup.as_secs_f64(),
            measured_s: seconds(outcome.measured_us),
            drain_s: seconds(outcome.drain_us),
        },
        counts,
        rates,
        latencies: latencies(&measured),
        phases: phases(plan, &measured),
        timeline: timeline(&measured.timeline, &measured.servers),
        servers: measured.servers.iter().map(server).collect(),
        cost,
        day: plan.habits.map(|_| DayCounts { frames: outcome.frames.clone(), nodes: measured.node_counters }),
        generator: generator(&outcome.generator, processes),
        checks,
        marks: measured.marks,
        slos: Vec::new(),
        runs: Vec::new(),
        exit_code,
    }
}

/// The program's name without its path, and the arguments.
pub(super) fn command() -> Vec<String> {
    let arguments = std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned());
    std::iter::once("campanile-bench".to_owned()).chain(arguments).collect()
}

fn counts(measured: &MeasuredLoad) -> WindowCounts {
    let outcome = &measured.outcome;
    let mut errors = outcome.errors.clone();
    if !outcome.unanswered.is_empty() {
        errors.insert(TIMEOUT.to_owned(), outcome.unanswered.len() as u64);
    }
    WindowCounts {
        connections: measured.connections,
        logins: outcome.counters.logins,
        reconnects: outcome.counters.reconnects,
        sent: outcome.sent,
        acked: outcome.latencies.ack.len(),
        delivered: outcome.latencies.delivery.len(),
        expected_deliveries: outcome.expected_deliveries,
        reads: outcome.counters.answered,
        backlog_peak: outcome.backlog_peak,
        outcomes: Some(MessageOutcomes {
            acked: outcome.total.acked,
            refused: outcome.refused,
            unanswered: outcome.unanswered.len() as u64,
            not_sent: [BACKLOG_FULL, NOT_SENT].iter().filter_map(|error| errors.get(*error)).sum(),
        }),
        errors,
    }
}

fn rates(plan: &RunPlan, measured: &MeasuredLoad) -> WindowRates {
    let counters = &measured.outcome.counters;
    let per_s = |count: u64| count as f64 * 1e6 / measured.outcome.measured_us.max(1) as f64;
    WindowRates {
        intended_per_s: plan.load.rate(),
        sent_per_s: per_s(counters.sent),
        acked_per_s: per_s(counters.acked),
        delivered_per_s: per_s(counters.delivered),
        logins_per_s: per_s(counters.logins),
    }
}

fn latencies(measured: &MeasuredLoad) -> BTreeMap<String, LatencySummary> {
    let named = measured.outcome.latencies.named();
    let recorded = named.into_iter().filter(|(_, histogram)| !histogram.is_empty());
    recorded.map(|(name, histogram)| (name.to_owned(), LatencySummary::of(histogram))).collect()
}

/// Leaves out the phases that an early end has cut off.
fn phases(plan: &RunPlan, measured: &MeasuredLoad) -> Vec<PhaseFigures> {
    let window_s = plan.load.measured.as_secs_f64().min(measured.outcome.measured_us as f64 / 1e6);
    let begin_s =
        |number: usize| plan.load.phases.get(number).map_or(window_s, |it| it.begin.as_secs_f64().min(window_s));
    let mut phases = Vec::new();
    for (number, phase) in measured.outcome.phases.iter().enumerate().filter(|(number, _)| begin_s(*number) < window_s)
    {
        let span = begin_s(number)..begin_s(number + 1);
        let seconds = measured.timeline.iter().filter(|moment| span.contains(&(moment.second as f64)));
        let recorded = [("ack", &phase.ack), ("delivery", &phase.delivery)].into_iter();
        phases.push(PhaseFigures {
            name: plan.phase_names.get(number).cloned().unwrap_or_else(|| (number + 1).to_string()),
            measured_s: span.end - span.start,
            errors: seconds.map(|moment| moment.counters.errors).sum(),
            latencies: recorded
                .filter_map(|(name, it)| Some((name.to_owned(), LatencySummary::of(it.as_ref()?))))
                .collect(),
        });
    }
    phases
}

fn cost(measured: &MeasuredLoad) -> Cost {
    let outcome = &measured.outcome;
    let per = |sum: Option<u64>, count: u64| sum.filter(|_| count > 0).map(|sum| sum as f64 / count as f64);
    let servers_us = (!measured.servers.is_empty()).then(|| measured.servers.iter().map(UsageSpan::cpu_us).sum());
    let own_us = Some(outcome.generator.iter().map(|worker| worker.cpu_us).sum());
    Cost {
        server_cpu_us_per_ack: per(servers_us, outcome.counters.acked),
        server_cpu_us_per_delivery: per(servers_us, outcome.counters.delivered),
        generator_cpu_us_per_ack: per(own_us, outcome.counters.acked),
        generator_cpu_us_per_delivery: per(own_us, outcome.counters.delivered),
        rss_bytes_per_connection: per(measured.connected_bytes, measured.connections),
        disk_bytes_per_message: per(measured.disk_bytes, outcome.total.acked),
        written_bytes_per_ack: per(written_bytes(&measured.servers), outcome.counters.acked),
    }
}

/// The sum of all servers. `None` if it is unknown for one of them, or if there are none.
fn written_bytes(servers: &[UsageSpan]) -> Option<u64> {
    servers.iter().map(UsageSpan::written_bytes).sum::<Option<u64>>().filter(|_| !servers.is_empty())
}

fn server(span: &UsageSpan) -> ServerUsage {
    ServerUsage {
        name: span.name.clone(),
        cpu_us: span.cpu_us(),
        rss_start_bytes: span.first.resident_bytes,
        rss_end_bytes: span.last.resident_bytes,
        rss_peak_bytes: span.peak_resident_bytes,
    }
}

/// Servers are sampled from the beginning of the load, like the generator.
fn timeline(moments: &[watch::Moment], servers: &[UsageSpan]) -> Vec<SummarySecond> {
    let ms = |us: u64| us as f64 / 1e3;
    let second = |(at, moment): (usize, &watch::Moment)| SummarySecond {
        second: i32::try_from(moment.second).unwrap_or(i32::MAX),
        sent: moment.counters.sent,
        acked: moment.counters.acked,
        delivered: moment.counters.delivered,
        logins: moment.counters.logins,
        errors: moment.counters.errors,
        connections: moment.connections,
        ack_p50_ms: moment.ack_us.map(|us| ms(us.0)),
        ack_p99_ms: moment.ack_us.map(|us| ms(us.1)),
        delivery_p50_ms: moment.delivery_us.map(|us| ms(us.0)),
        delivery_p99_ms: moment.delivery_us.map(|us| ms(us.1)),
        servers: servers.iter().map(|span| server_second(span, at)).collect(),
        generator_cpu_share: moment.cpu_us as f64 / 1e6,
    };
    moments.iter().enumerate().map(second).collect()
}

fn generator(workers: &[WorkerLoad], processes: u32) -> Generator {
    let share = |worker: &WorkerLoad| worker.cpu_us as f64 / worker.measured_us.max(1) as f64;
    let shares: Vec<f64> = workers.iter().map(share).collect();
    let lag_ms = |of: &dyn Fn(&Histogram<u64>) -> u64| {
        workers.iter().map(|worker| of(&worker.lag)).max().unwrap_or_default() as f64 / 1e3
    };
    let timer_lag_p99_ms = lag_ms(&|lag| lag.value_at_quantile(0.99));
    let (bottleneck, verdict) = verdict(&shares, timer_lag_p99_ms);
    Generator {
        processes,
        worker_cpu_shares: shares,
        timer_lag_p99_ms,
        timer_lag_max_ms: lag_ms(&Histogram::max),
        bottleneck,
        verdict,
    }
}

/// Checks whether the generator distorted its measurements, and explains the result.
pub(super) fn verdict(shares: &[f64], timer_lag_p99_ms: f64) -> (bool, String) {
    let busiest = shares.iter().copied().fold(0.0, f64::max);
    let busy = busiest > BUSY_SHARE;
    let late = timer_lag_p99_ms > LAG_MS;
    let figures = format!("busiest worker {:.0} % of a core, timer lag p99 {timer_lag_p99_ms:.1} ms", busiest * 100.0);
    let verdict = match (busy, late) {
        (true, _) => format!("the generator was the bottleneck: {figures}"),
        (false, true) => {
            format!("the generator did not get its share of the cores: {figures}; latencies include that delay")
        }
        (false, false) => format!("the generator was not the bottleneck: {figures}"),
    };
    (busy || late, verdict)
}

/// Reports servers that were frozen by a signal, which makes the run's figures invalid.
pub(super) fn frozen(servers: &[UsageSpan]) -> Vec<String> {
    let frozen = servers.iter().filter(|span| span.stopped > 0);
    let note = |span: &UsageSpan| {
        let name = &span.name;
        let seconds = span.stopped;
        format!("{name} was stopped by a signal for about {seconds} s: the run's figures are invalid")
    };
    frozen.map(note).collect()
}

/// Adds servers that were monitored by another process than the load.
pub(super) fn attach_servers(summary: &mut Summary, servers: &[UsageSpan]) {
    summary.servers = servers.iter().map(server).collect();
    for (at, second) in summary.timeline.iter_mut().enumerate() {
        second.servers = servers.iter().map(|span| server_second(span, at)).collect();
    }
}

pub(super) fn cost_of_servers(summary: &Summary, servers: &[UsageSpan]) -> Cost {
    let per = |sum: f64, count: u64| (count > 0).then(|| sum / count as f64);
    let servers_us = (!servers.is_empty()).then(|| servers.iter().map(UsageSpan::cpu_us).sum::<u64>() as f64);
    let own_us = summary.generator.worker_cpu_shares.iter().sum::<f64>() * summary.window.measured_s * 1e6;
    // The CPU time is that of the window, so it is divided by the work that was done in the window.
    let acked = (summary.rates.acked_per_s * summary.window.measured_s).round() as u64;
    let delivered = (summary.rates.delivered_per_s * summary.window.measured_s).round() as u64;
    Cost {
        server_cpu_us_per_ack: servers_us.and_then(|us| per(us, acked)),
        server_cpu_us_per_delivery: servers_us.and_then(|us| per(us, delivered)),
        generator_cpu_us_per_ack: per(own_us, acked),
        generator_cpu_us_per_delivery: per(own_us, delivered),
        written_bytes_per_ack: written_bytes(servers).and_then(|bytes| per(bytes as f64, acked)),
        ..Cost::default()
    }
}

fn server_second(span: &UsageSpan, at: usize) -> ServerSecond {
    let seen = span.seconds.get(at).copied().flatten();
    ServerSecond { cpu_share: seen.map(|seen| seen.0), rss_bytes: seen.map(|seen| seen.1) }
}

/// Combines violations found while the load ran with those found afterwards.
fn checks(broken: &Broken, violations: &[String], after: Checks) -> Checks {
    let mut notes = violations.to_vec();
    notes.extend(after.notes);
    notes.truncate(NOTES);
    Checks {
        lost: broken.lost + after.lost,
        duplicated: broken.duplicated + after.duplicated,
        reordered: broken.reordered + after.reordered,
        phantom: broken.phantom + after.phantom,
        gaps: broken.gaps + after.gaps,
        disagreed: broken.disagreed + after.disagreed,
        other: broken.other + after.other,
        notes,
        ..after
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::record::histogram;

    fn worker(cpu_us: u64, lag_us: u64) -> WorkerLoad {
        let mut lag = histogram();
        lag.saturating_record(lag_us);
        WorkerLoad { cpu_us, measured_us: 1_000_000, lag }
    }

    #[test]
    fn a_generator_that_distorts_says_so() {
        let good = generator(&[worker(500_000, 900), worker(840_000, 10)], 1);
        assert!(!good.bottleneck && good.verdict.contains("84 % of a core"), "{}", good.verdict);
        assert!(generator(&[worker(10_000, 100), worker(860_000, 10)], 1).bottleneck);
        let late = generator(&[worker(10_000, 7_000)], 1);
        assert!(late.bottleneck && late.verdict.contains("did not get its share"), "{}", late.verdict);
    }

    #[test]
    fn what_is_seen_and_what_is_found_add_up() {
        let broken = Broken { lost: 1, gaps: 2, ..Broken::default() };
        let after = Checks { lost: 3, digests_equal: Some(true), notes: vec!["b".into()], ..Checks::default() };
        let checks = checks(&broken, &["a".to_owned()], after);
        assert_eq!((checks.lost, checks.gaps, checks.digests_equal), (4, 2, Some(true)));
        assert_eq!(checks.notes, ["a", "b"]);
    }
}
