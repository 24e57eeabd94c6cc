//! Monitors a load while it runs: merges the seconds of all workers, samples the servers' CPU and memory, and prints
//! progress.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;

use super::RunPlan;
use crate::engine::interval::LoadCounters;
use crate::engine::record::merge;
use crate::engine::{LoadEngine, LoadSecond};
use crate::interrupt;
use crate::progress::Progress;
use crate::summary::{MarkKind, SummaryMark};
use crate::target::TargetOptions;
use crate::usage::{ProcessWatch, Server, UsageSpan};

/// Polling interval.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// One second of the run.
#[derive(Debug, Clone, Default)]
pub struct Moment {
    pub second: i64,
    pub counters: LoadCounters,
    /// p50 and p99 in microseconds. `None` without values.
    pub ack_us: Option<(u64, u64)>,
    pub delivery_us: Option<(u64, u64)>,
    pub connections: u64,
    pub backlog: u64,
    /// CPU time of the generator.
    pub cpu_us: u64,
}

/// A second that not all workers have reported yet.
#[derive(Default)]
struct PartialSecond {
    reported: usize,
    sum: LoadSecond,
}

impl PartialSecond {
    fn add(&mut self, second: LoadSecond) {
        self.reported += 1;
        self.sum.second = second.second;
        self.sum.counters.add(&second.counters);
        self.sum.connections += second.connections;
        self.sum.backlog += second.backlog;
        self.sum.cpu_us += second.cpu_us;
        merge(&mut self.sum.ack, second.ack);
        merge(&mut self.sum.delivery, second.delivery);
    }

    fn moment(self) -> Moment {
        let quantiles = |histogram: Option<Histogram<u64>>| {
            histogram.map(|h| (h.value_at_quantile(0.5), h.value_at_quantile(0.99)))
        };
        Moment {
            second: self.sum.second,
            counters: self.sum.counters,
            ack_us: quantiles(self.sum.ack),
            delivery_us: quantiles(self.sum.delivery),
            connections: self.sum.connections,
            backlog: self.sum.backlog,
            cpu_us: self.sum.cpu_us,
        }
    }
}

/// Changes the system or the load while it runs.
pub trait Conductor {
    /// Called every few milliseconds; `at` counts from the beginning of the measured window.
    fn on_tick(&mut self, at: TimeFromWindow, scene: &mut ConductorContext<'_>);

    /// Called when the load is over: undoes all failures before the final checks.
    fn finish(&mut self) {}

    /// The target of the final checks, if it has changed.
    fn present(&self) -> Option<TargetOptions> {
        None
    }
}

/// The parts of a run that a conductor can use.
pub struct ConductorContext<'a> {
    pub engine: &'a LoadEngine,
    pub watch: &'a mut ProcessWatch,
    pub marks: &'a mut Vec<SummaryMark>,
    pub progress: Progress,
}

impl ConductorContext<'_> {
    /// Adds a mark, which is shown beside the curves.
    pub fn mark(&mut self, at_s: f64, kind: MarkKind, text: String) {
        self.progress.print_line(&text);
        self.marks.push(SummaryMark { at_s, kind, text });
    }
}

/// Seconds since the beginning of the measured window, negative during the warm-up.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub struct TimeFromWindow(pub f64);

/// Leaves the load undisturbed.
pub struct Quiet;

impl Conductor for Quiet {
    fn on_tick(&mut self, _at: TimeFromWindow, _scene: &mut ConductorContext<'_>) {}
}

/// Begins the load and monitors it to its end.
pub(super) fn watch(
    engine: &LoadEngine,
    plan: &RunPlan,
    processes: &[Server],
    progress: Progress,
    conductor: &mut dyn Conductor,
    marks: &mut Vec<SummaryMark>,
) -> (Vec<Moment>, Vec<UsageSpan>) {
    let load = &plan.load;
    let mut watch = ProcessWatch::new(processes, Instant::now());
    let from = engine.begin(load);
    let until = from + load.measured;
    let mut begun = false;
    let mut ended = false;
    // A single phase needs no mark.
    let named = plan.phase_names.iter().zip(&load.phases).skip(usize::from(load.phases.len() == 1));
    for (name, phase) in named {
        marks.push(SummaryMark { at_s: phase.begin.as_secs_f64(), kind: MarkKind::Phase, text: name.clone() });
    }
    let mut next_look = from - load.warmup + load.first_second();
    let mut gathered = MergedSeconds::default();
    let mut is_over = false;
    while !is_over {
        // One more round follows the end, which closes the window in any case.
        is_over = engine.ended();
        if interrupt::is_urgent() {
            engine.skip_drain();
        }
        if interrupt::has_come() {
            engine.enough();
        }
        if let Some(second) = engine.next_second(Instant::now() + POLL_INTERVAL) {
            gathered.add(second, engine.workers(), progress);
        }
        let now = Instant::now();
        if !begun && now >= from {
            watch.begin();
            interrupt::set_loading(true);
            begun = true;
        }
        if begun && !ended && (now >= until || engine.has_enough()) {
            interrupt::set_loading(false);
            watch.second(now);
            marks.retain(|mark| mark.kind != MarkKind::Phase || mark.at_s <= signed_seconds(from, now));
            ended = true;
        }
        if now >= next_look && !ended {
            watch.second(now);
            next_look += Duration::from_secs(1);
        }
        let at = TimeFromWindow(signed_seconds(from, now));
        conductor.on_tick(at, &mut ConductorContext { engine, watch: &mut watch, marks, progress });
    }
    while let Some(second) = engine.next_second(Instant::now()) {
        gathered.add(second, engine.workers(), progress);
    }
    // A worker that has ended reports no further seconds.
    gathered.timeline.extend(gathered.open.into_values().map(PartialSecond::moment));
    progress.live("");
    conductor.finish();
    (gathered.timeline, watch.spans())
}

fn signed_seconds(from: Instant, to: Instant) -> f64 {
    to.saturating_duration_since(from).as_secs_f64() - from.saturating_duration_since(to).as_secs_f64()
}

/// Merges the seconds of all workers as they arrive.
#[derive(Default)]
struct MergedSeconds {
    open: BTreeMap<i64, PartialSecond>,
    timeline: Vec<Moment>,
}

impl MergedSeconds {
    fn add(&mut self, second: LoadSecond, workers: usize, progress: Progress) {
        self.open.entry(second.second).or_default().add(second);
        while let Some(entry) = self.open.first_entry().filter(|entry| entry.get().reported >= workers) {
            let moment = entry.remove().moment();
            progress.live(&line(&moment));
            self.timeline.push(moment);
        }
    }
}

fn line(moment: &Moment) -> String {
    let ms =
        |latency: Option<(u64, u64)>| latency.map_or("-".to_owned(), |(_, p99)| format!("{:.1}", p99 as f64 / 1e3));
    let phase = if moment.second < 0 { "warm-up" } else { "" };
    let LoadCounters { acked, delivered, errors, .. } = moment.counters;
    format!(
        "{:>4} s {phase:<8}{acked:>8} acked/s {delivered:>9} deliveries/s  p99 ack {} ms, delivery {} ms, {errors} errors, {} waiting",
        moment.second,
        ms(moment.ack_us),
        ms(moment.delivery_us),
        moment.backlog,
    )
}
