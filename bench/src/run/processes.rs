//! Runs a load in several generator processes: each has a share of the groups, all begin together, and their summaries
//! are merged. They communicate through pipes, a line per message: a process receives a job and [`BEGIN`], and sends
//! [`READY`] and a summary.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use chat::ids::AppId;
use serde::{Deserialize, Serialize};

use super::campanile::{self, ClusterUnderTest};
use super::stage::resident;
use super::summarize::{attach_servers, cost_of_servers, frozen, summarize, verdict};
use super::watch::{POLL_INTERVAL, Quiet};
use super::{RunError, RunPlan};
use crate::check::replicas;
use crate::engine::Loop;
use crate::progress::Progress;
use crate::summary::{LatencySummary, Summary, SummarySecond, SystemInfo, WindowCounts, WindowRates};
use crate::target::{ClusterAccess, TargetOptions};
use crate::usage::ProcessWatch;
use crate::workload::{Shape, shares};

const READY: &str = "ready";
const BEGIN: &str = "begin";

/// The job of a process.
#[derive(Serialize, Deserialize)]
struct GeneratorJob {
    urls: Vec<String>,
    ca_pem: String,
    app_key_pem: String,
    app: AppId,
    system: SystemInfo,
    plan: RunPlan,
}

/// The plan for each process.
fn plans(plan: &RunPlan, processes: usize) -> Vec<RunPlan> {
    let lanes = |shape: &Shape| shape.lane_users().len() as f64;
    let all = (lanes(&plan.shape).max(1.0), f64::from(plan.shape.users).max(1.0));
    let part = |shape: Shape| {
        let of_lanes = lanes(&shape) / all.0;
        let of_users = f64::from(shape.users) / all.1;
        let mut load = plan.load.clone();
        for phase in &mut load.phases {
            if let Some(Loop::Open { per_second }) = &mut phase.pace {
                *per_second *= of_lanes;
            }
            phase.ramp *= of_lanes;
            phase.reads_per_s *= of_users;
            phase.history_per_s *= of_users;
            phase.relogins_per_s *= of_users;
        }
        RunPlan { load, first: shape.users, shape, ..plan.clone() }
    };
    shares(&plan.shape, processes).into_iter().map(part).collect()
}

/// A child process of the generator.
struct GeneratorProcess {
    child: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
}

impl GeneratorProcess {
    fn start(job: &GeneratorJob) -> Result<Self, RunError> {
        let mut child = Command::new(std::env::current_exe()?)
            .arg("load-share")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()?;
        let (Some(mut stdin), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(RunError::Unhealthy("a generator process has no pipes".to_owned()));
        };
        let mut line = serde_json::to_string(job).map_err(std::io::Error::from)?;
        line.push('\n');
        stdin.write_all(line.as_bytes())?;
        Ok(Self { child, stdin, stdout: BufReader::new(stdout) })
    }

    fn line(&mut self) -> Result<String, RunError> {
        let mut line = String::new();
        if self.stdout.read_line(&mut line)? == 0 {
            return Err(RunError::Unhealthy("a generator process ended early: see its error above".to_owned()));
        }
        Ok(line.trim_end().to_owned())
    }
}

impl Drop for GeneratorProcess {
    fn drop(&mut self) {
        // Both fail only if the process has ended and has been waited for.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Runs the plan in several processes at once.
pub fn run(
    cluster: &ClusterUnderTest,
    system: &SystemInfo,
    plan: &RunPlan,
    processes: usize,
    progress: Progress,
) -> Result<Summary, RunError> {
    let options = &cluster.options;
    let job = |plan: RunPlan| GeneratorJob {
        urls: options.urls.clone(),
        ca_pem: String::from_utf8_lossy(&options.ca_pem).into_owned(),
        app_key_pem: options.app_key_pem.clone(),
        app: options.app.clone(),
        system: system.clone(),
        plan,
    };
    let before = resident(&cluster.processes);
    let jobs = plans(plan, processes).into_iter().map(job);
    let mut parts = jobs.map(|job| GeneratorProcess::start(&job)).collect::<Result<Vec<_>, _>>()?;
    for part in &mut parts {
        let line = part.line()?;
        if line != READY {
            return Err(RunError::Unhealthy(format!("a generator process sent {line:?} instead of {READY}")));
        }
    }
    let connected = resident(&cluster.processes);
    progress.print_line(&format!("{} processes are ready", parts.len()));
    for part in &mut parts {
        part.stdin.write_all(format!("{BEGIN}\n").as_bytes())?;
    }
    let servers = follow(cluster, plan);
    let mut summaries = Vec::new();
    for part in &mut parts {
        let line = part.line()?;
        summaries.push(serde_json::from_str(&line).map_err(std::io::Error::from)?);
    }
    let mut summary = merge(summaries)?;
    summary.scenario.parameters = plan.parameters.clone();
    attach_servers(&mut summary, &servers);
    summary.checks.notes.extend(frozen(&servers));
    summary.cost = cost_of_servers(&summary, &servers);
    let grown = before.zip(connected).map(|(before, after)| after.saturating_sub(before) as f64);
    summary.cost.rss_bytes_per_connection = grown.map(|bytes| bytes / summary.counts.connections.max(1) as f64);
    if options.admins.len() > 1 {
        let target = ClusterAccess::new(options.clone())?;
        cluster.runtime.block_on(replicas::compare(&target, &mut summary.checks, progress));
    }
    if !summary.checks.not_run.is_empty() {
        summary.exit_code = summary.exit_code.max(3);
    }
    if summary.checks.broken() > 0 {
        summary.exit_code = 4;
    }
    Ok(summary)
}

/// Monitors the servers until the end of the measured window.
fn follow(cluster: &ClusterUnderTest, plan: &RunPlan) -> Vec<crate::usage::UsageSpan> {
    let begin = Instant::now();
    let from = begin + plan.load.warmup;
    let mut begun = false;
    let until = from + plan.load.measured;
    let mut watch = ProcessWatch::new(&cluster.processes, begin);
    let mut next_look = begin + plan.load.first_second();
    while Instant::now() < until {
        std::thread::park_timeout(POLL_INTERVAL);
        let now = Instant::now();
        if !begun && now >= from {
            watch.begin();
            begun = true;
        }
        if now >= next_look && now < until {
            watch.second(now);
            next_look += Duration::from_secs(1);
        }
    }
    watch.second(Instant::now());
    watch.end();
    watch.spans()
}

/// Runs one share of a load, in a child process: reads its job and [`BEGIN`], writes [`READY`] and a summary.
pub fn serve() -> Result<(), RunError> {
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    let job: GeneratorJob = serde_json::from_str(&line).map_err(std::io::Error::from)?;
    crate::files::raise_limit(job.plan.shape.users).map_err(RunError::Usage)?;
    let options = TargetOptions {
        urls: job.urls,
        ca_pem: job.ca_pem.into_bytes(),
        app_key_pem: job.app_key_pem,
        app: job.app,
        admins: Vec::new(),
    };
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let cluster = ClusterUnderTest { options, processes: Vec::new(), runtime, gate };
    let (measured, _, _) = campanile::run(&cluster, &job.plan, |_| Ok(Quiet), Progress::Silent)?;
    let summary = summarize(&job.plan, job.system, 1, measured);
    write_line(&serde_json::to_string(&summary).map_err(std::io::Error::from)?)
}

fn gate() -> Result<(), RunError> {
    write_line(READY)?;
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    if line.trim_end() == BEGIN { Ok(()) } else { Err(RunError::Unhealthy("the load was cancelled".to_owned())) }
}

fn write_line(line: &str) -> Result<(), RunError> {
    let mut out = std::io::stdout().lock();
    out.write_all(line.as_bytes())?;
    out.write_all(b"\n")?;
    Ok(out.flush()?)
}

/// Merges the summaries. Histograms are added. Quantiles of a second cannot be merged, so the worst one is kept.
fn merge(parts: Vec<Summary>) -> Result<Summary, RunError> {
    let mut parts = parts.into_iter();
    let mut all = parts.next().ok_or_else(|| RunError::Usage("there is nothing to load".to_owned()))?;
    for part in parts {
        add_counts(&mut all.counts, part.counts);
        add_rates(&mut all.rates, part.rates);
        add_latencies(&mut all.latencies, part.latencies)?;
        for (sum, more) in all.phases.iter_mut().zip(part.phases) {
            sum.errors += more.errors;
            add_latencies(&mut sum.latencies, more.latencies)?;
        }
        add_timeline(&mut all.timeline, part.timeline);
        all.checks.add(&part.checks, "");
        all.window.drain_s = all.window.drain_s.max(part.window.drain_s);
        all.generator.processes += part.generator.processes;
        all.generator.worker_cpu_shares.extend(part.generator.worker_cpu_shares);
        all.generator.timer_lag_p99_ms = all.generator.timer_lag_p99_ms.max(part.generator.timer_lag_p99_ms);
        all.generator.timer_lag_max_ms = all.generator.timer_lag_max_ms.max(part.generator.timer_lag_max_ms);
        all.exit_code = all.exit_code.max(part.exit_code);
    }
    (all.generator.bottleneck, all.generator.verdict) =
        verdict(&all.generator.worker_cpu_shares, all.generator.timer_lag_p99_ms);
    Ok(all)
}

fn add_latencies(
    all: &mut BTreeMap<String, LatencySummary>,
    more: BTreeMap<String, LatencySummary>,
) -> Result<(), RunError> {
    for (name, latency) in more {
        let sum = match all.get(&name) {
            Some(before) => add_latency(before, &latency)?,
            None => latency,
        };
        all.insert(name, sum);
    }
    Ok(())
}

fn add_latency(one: &LatencySummary, other: &LatencySummary) -> Result<LatencySummary, RunError> {
    let wrong = |error: &dyn std::fmt::Display| {
        RunError::Unhealthy(format!("a generator process sent invalid latencies: {error}"))
    };
    let mut sum = one.histogram().map_err(|error| wrong(&error))?;
    sum.add(other.histogram().map_err(|error| wrong(&error))?).map_err(|error| wrong(&error))?;
    Ok(LatencySummary::of(&sum))
}

fn add_counts(sum: &mut WindowCounts, more: WindowCounts) {
    sum.connections += more.connections;
    sum.logins += more.logins;
    sum.reconnects += more.reconnects;
    sum.sent += more.sent;
    sum.acked += more.acked;
    sum.delivered += more.delivered;
    sum.expected_deliveries += more.expected_deliveries;
    sum.reads += more.reads;
    sum.backlog_peak += more.backlog_peak;
    for (error, count) in more.errors {
        *sum.errors.entry(error).or_default() += count;
    }
}

fn add_rates(sum: &mut WindowRates, more: WindowRates) {
    sum.intended_per_s = sum.intended_per_s.zip(more.intended_per_s).map(|(one, other)| one + other);
    sum.sent_per_s += more.sent_per_s;
    sum.acked_per_s += more.acked_per_s;
    sum.delivered_per_s += more.delivered_per_s;
    sum.logins_per_s += more.logins_per_s;
}

fn add_timeline(sum: &mut Vec<SummarySecond>, more: Vec<SummarySecond>) {
    let worst = |one: Option<f64>, other: Option<f64>| match (one, other) {
        (Some(one), Some(other)) => Some(f64::max(one, other)),
        (one, other) => one.or(other),
    };
    for second in more {
        let Some(at) = sum.iter_mut().find(|before| before.second == second.second) else {
            sum.push(second);
            continue;
        };
        at.sent += second.sent;
        at.acked += second.acked;
        at.delivered += second.delivered;
        at.logins += second.logins;
        at.errors += second.errors;
        at.connections += second.connections;
        at.ack_p50_ms = worst(at.ack_p50_ms, second.ack_p50_ms);
        at.ack_p99_ms = worst(at.ack_p99_ms, second.ack_p99_ms);
        at.delivery_p50_ms = worst(at.delivery_p50_ms, second.delivery_p50_ms);
        at.delivery_p99_ms = worst(at.delivery_p99_ms, second.delivery_p99_ms);
        at.generator_cpu_share += second.generator_cpu_share;
    }
    sum.sort_by_key(|second| second.second);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Load;
    use crate::summary::sample;

    #[test]
    fn shares_of_a_load_add_up() {
        let load = Load::steady(Some(Loop::Open { per_second: 900.0 }), Duration::ZERO, Duration::ZERO, Duration::ZERO);
        let parts = plans(&RunPlan::new("group", Shape::groups(3, 4, 2), load), 2);
        let rates: f64 = parts.iter().filter_map(|plan| plan.load.rate()).sum();
        assert_eq!((parts.len(), rates.round()), (2, 900.0));
        assert_eq!(parts.iter().map(|plan| plan.shape.users).sum::<u32>(), 12);
        let text = serde_json::to_string(&parts[0]).unwrap();
        assert_eq!(serde_json::from_str::<RunPlan>(&text).unwrap().shape, parts[0].shape);
    }

    #[test]
    fn summaries_of_shares_add_up() {
        let part = sample::summary();
        let both = merge(vec![part.clone(), part.clone()]).unwrap();
        assert_eq!(both.counts.acked, 2 * part.counts.acked);
        assert_eq!(both.latencies["ack"].count, 2 * part.latencies["ack"].count);
        assert_eq!(both.timeline.len(), part.timeline.len());
        assert_eq!(both.generator.processes, 2 * part.generator.processes);
        assert!(merge(Vec::new()).is_err());
    }
}
