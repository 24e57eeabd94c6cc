//! The budget of a message: how the servers' CPU time and written bytes are divided among its steps.
//!
//! `profiler` samples the running nodes with `perf`. `samples` parses the call stacks, and `steps` says what each belongs
//! to. The shares are multiplied by the CPU time per message that the run has measured.

mod profiler;
mod samples;
mod steps;

use std::collections::BTreeMap;
use std::fmt;

use self::profiler::{Profile, Profiler};
use self::steps::{Owner, STEPS, Work};
use crate::progress::Progress;
use crate::report::numbers::{bytes, count};
use crate::report::table::TextTable;
use crate::run::subject::SystemUnderTest;
use crate::run::summarize::summarize;
use crate::run::{RunError, RunPlan, campanile};
use crate::summary::Summary;

/// Samples of one step, by the kind of work.
type StepSamples = BTreeMap<Work, u64>;

#[derive(Debug, Clone)]
pub struct Budget {
    /// By the step's name.
    steps: BTreeMap<&'static str, StepSamples>,
    owners: BTreeMap<Owner, u64>,
    cpu_us: f64,
    written_bytes: f64,
    /// The part of the written bytes that went to the write-ahead logs.
    wal_share: f64,
}

/// Runs the plan on a cluster of this machine, and samples its nodes meanwhile. The load has a summary even if
/// the samples give no budget.
pub fn measure(
    subject: &SystemUnderTest,
    plan: &RunPlan,
    progress: Progress,
) -> Result<(Summary, Result<Budget, RunError>), RunError> {
    let SystemUnderTest::Ours { cluster, spawned: Some(_) } = subject else {
        return Err(RunError::Usage("a budget needs a spawned cluster: add --spawn".to_owned()));
    };
    let profiler = Profiler::new(&cluster.processes, plan.load.measured)?;
    let (measured, profiler, _) = campanile::run(cluster, plan, |_| Ok(profiler), progress)?;
    let summary = summarize(plan, subject.described(), 1, measured);
    let budget = profiler.into_profile().and_then(|profile| Budget::new(&profile, &summary));
    Ok((summary, budget))
}

impl Budget {
    fn new(profile: &Profile, summary: &Summary) -> Result<Self, RunError> {
        let unhealthy = |reason: &str| RunError::Unhealthy(format!("cannot compute the budget: {reason}"));
        let mut budget = Self {
            steps: BTreeMap::new(),
            owners: BTreeMap::new(),
            cpu_us: summary.cost.server_cpu_us_per_ack.ok_or_else(|| unhealthy("no message was acknowledged"))?,
            written_bytes: summary.cost.written_bytes_per_ack.unwrap_or_default(),
            wal_share: profile.wal_share,
        };
        for sample in samples::parse(&profile.stacks) {
            let step = budget.steps.entry(steps::step_of(&sample)).or_default();
            *step.entry(steps::work_of(&sample)).or_default() += 1;
            *budget.owners.entry(steps::owner_of(&sample)).or_default() += 1;
        }
        if budget.step_us("apply") == 0.0 {
            return Err(unhealthy(
                "no profiler sample matches a known step: build campanile with its symbols, and without RUSTFLAGS",
            ));
        }
        Ok(budget)
    }

    /// CPU time of all nodes for this step of one message.
    pub fn step_us(&self, step: &str) -> f64 {
        self.steps.get(step).map_or(0.0, |step| self.us(step.values().sum()))
    }

    /// Bytes that all nodes write to their write-ahead logs for one message.
    fn wal_bytes(&self) -> f64 {
        self.written_bytes * self.wal_share
    }

    fn samples(&self) -> u64 {
        self.owners.values().sum()
    }

    fn us(&self, samples: u64) -> f64 {
        self.cpu_us * samples as f64 / self.samples() as f64
    }

    fn row(&self, name: &str, runs_on: &str, steps: &[&StepSamples]) -> Vec<String> {
        let all = steps.iter().flat_map(|step| step.values()).sum();
        let of_work = Work::SHOWN.map(|(work, _)| steps.iter().filter_map(|step| step.get(&work)).sum());
        let times = std::iter::once(all).chain(of_work).map(|samples| format!("{:.1}", self.us(samples)));
        [name.to_owned(), runs_on.to_owned()].into_iter().chain(times).collect()
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut steps = TextTable::new(["step", "on", "µs"].into_iter().chain(Work::SHOWN.map(|(_, name)| name)));
        for step in STEPS {
            steps.row(self.row(step.name, step.runs_on, self.steps.get(step.name).as_slice()));
        }
        steps.row(self.row("all", "", &self.steps.values().collect::<Vec<_>>()));
        let mut owners = TextTable::new(["spent in", "µs"]);
        for (owner, samples) in &self.owners {
            owners.row([owner.name().to_owned(), format!("{:.1}", self.us(*samples))]);
        }
        let mut written = TextTable::new(["written to", "bytes"]);
        written.row(["write-ahead logs".to_owned(), bytes(self.wal_bytes())]);
        written.row(["sled and audit logs".to_owned(), bytes(self.written_bytes - self.wal_bytes())]);
        writeln!(f, "budget of one message, all nodes together, from {} samples\n", count(self.samples()))?;
        write!(f, "{}\n{}\n{}", steps.lines(), owners.lines(), written.lines())
    }
}
