//! Options that all loads have in common (system, generator, output), and the run itself.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use anyhow::Context;
use clap::{ArgGroup, Args, ValueEnum};
use serde_json::{Value, json};

use super::args;
use super::cluster::ClusterArgs;
use super::outcome::{BenchFailure, print};
use super::pace::PaceArgs;
use crate::engine::{Load, Loop};
use crate::progress::Progress;
use crate::report::{self, ReportWriteError, terminal};
use crate::run::failover::Kills;
use crate::run::processes::Generators;
use crate::run::subject::SystemUnderTest;
use crate::run::summarize::summarize;
use crate::run::{RunError, RunPlan};
use crate::slo::{self, Slo};
use crate::summary::Summary;
use crate::systems::{Clients, RivalSystem};
use crate::workload::Shape;
use crate::{beside, budget, files, interrupt};

const LOGINS: usize = 64;

/// The options of every load on Campanile.
#[derive(Args)]
pub(super) struct LoadArgs {
    #[command(flatten)]
    pub(super) cluster: ClusterArgs,
    /// Clients of the spawned cluster connect without TLS.
    #[arg(long, conflicts_with = "target")]
    pub(super) no_tls: bool,
    /// Threads of the generator [default: half the cores].
    #[arg(long, value_name = "COUNT", value_parser = args::workers)]
    pub(super) workers: Option<usize>,
    /// Processes of the generator, each with a share of the groups.
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = args::workers)]
    pub(super) processes: usize,
    /// A shell command that starts this program on another machine, such as 'ssh load2 campanile-bench'; may be given more
    /// than once. These machines then generate all of the load, each with --processes processes.
    #[arg(long, value_name = "COMMAND")]
    pub(super) generator: Vec<String>,
    /// An address to connect from; may be given more than once. Each one allows about 28,000 connections to a node. Each
    /// generator uses those that its machine has.
    #[arg(long, value_name = "ADDRESS")]
    pub(super) source: Vec<IpAddr>,
    /// Number of newest events of each group to read back from every node at the end.
    #[arg(long, value_name = "EVENTS", default_value_t = 400)]
    pub(super) read_back: usize,
    /// An objective such as 'ack_p99<50ms' or 'acked_rate>=10000'; may be given more than once.
    #[arg(long, value_name = "OBJECTIVE")]
    pub(super) slo: Vec<Slo>,
    /// Repeat this many times on the same system, with new users and groups, and report medians.
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub(super) runs: u32,
    /// Write summary.json, timeline.csv, histograms and report.html to this directory.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,
    /// Keep the data and output of the started servers.
    #[arg(long, conflicts_with = "target")]
    pub(super) keep: bool,
}

#[derive(Args)]
#[command(group = ArgGroup::new("others").args(["system", "beside"]).multiple(true))]
pub(super) struct CommonArgs {
    #[command(flatten)]
    pub(super) load: LoadArgs,
    /// Benchmark another system instead, started on this machine (its packages: bench/systems/install.sh).
    #[arg(long, value_enum, conflicts_with_all = ["spawn", "target", "no_tls"])]
    pub(super) system: Option<RivalSystem>,
    /// Also benchmark this system, alternating with the first one, and show them side by side. May be given more
    /// than once.
    #[arg(long, value_enum, value_name = "SYSTEM", conflicts_with = "target")]
    pub(super) beside: Vec<RivalSystem>,
    /// Clients of the other system connect over TLS.
    #[arg(long, requires = "others")]
    pub(super) tls: bool,
    /// NATS: number of streams to distribute the groups over [default: its best setting].
    #[arg(long, value_name = "COUNT", requires = "others")]
    pub(super) streams: Option<u32>,
    /// Concurrent logins.
    #[arg(long, value_name = "COUNT", default_value_t = LOGINS)]
    pub(super) logins: usize,
    /// Also show the budget of a message: the CPU time of each of its steps, and the bytes written. Needs `perf`.
    #[arg(long, requires = "spawn", conflicts_with_all = ["beside", "processes", "generator", "runs"])]
    budget: bool,
}

impl CommonArgs {
    pub(super) fn of(load: LoadArgs) -> Self {
        Self { load, system: None, beside: Vec::new(), tls: false, streams: None, logins: LOGINS, budget: false }
    }

    /// `None` if this process generates the load.
    pub(super) fn generators(&self) -> Option<Generators> {
        let LoadArgs { generator, processes, .. } = &self.load;
        (*processes > 1 || !generator.is_empty())
            .then(|| Generators { commands: generator.clone(), processes: *processes })
    }

    pub(super) fn run_once(
        &self,
        subject: &mut SystemUnderTest,
        plan: &RunPlan,
        kills: Option<&Kills>,
        progress: Progress,
    ) -> Result<Summary, RunError> {
        match self.generators() {
            None => Ok(summarize(plan, subject.described(), 1, subject.run(plan, kills, progress)?)),
            Some(generators) => subject.run_in_processes(plan, &generators, progress),
        }
    }

    /// Makes a plan of this scenario. `parameters` are those of the scenario alone.
    pub(super) fn plan(&self, scenario: &str, parameters: &[(&str, Value)], shape: Shape, pace: &PaceArgs) -> RunPlan {
        let mut all: BTreeMap<String, Value> =
            parameters.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
        match pace.pace() {
            Loop::Closed { window } => all.insert("window".to_owned(), json!(window)),
            Loop::Open { per_second } => all.insert("rate".to_owned(), json!(per_second)),
        };
        self.plan_of(scenario, all, shape, pace.load(), pace.payload)
    }

    pub(super) fn plan_of(
        &self,
        scenario: &str,
        mut all: BTreeMap<String, Value>,
        shape: Shape,
        load: Load,
        payload: usize,
    ) -> RunPlan {
        all.insert("payload_bytes".to_owned(), json!(payload));
        all.extend(self.setting(self.system, &shape));
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        RunPlan {
            parameters: all,
            payload,
            workers: self.load.workers.unwrap_or(cores / 2).max(1),
            logins: self.logins,
            read_back: self.load.read_back,
            sources: self.load.source.clone(),
            ..RunPlan::new(scenario, shape, load)
        }
    }

    fn subject(&self, system: Option<RivalSystem>, progress: Progress) -> Result<SystemUnderTest, BenchFailure> {
        if let Some(system) = system {
            let clients = if self.tls { Clients::Tls } else { Clients::Plain };
            return Ok(SystemUnderTest::rival(system, clients, self.streams, progress)?);
        }
        match self.load.cluster.spawn(!self.load.no_tls) {
            Some(spawn) if self.load.cluster.apart => Ok(SystemUnderTest::spawn_apart(spawn, progress)?),
            Some(spawn) => Ok(match &self.load.cluster.program {
                Some(program) => SystemUnderTest::spawn_program(spawn, program, progress)?,
                None => SystemUnderTest::spawn(spawn, progress)?,
            }),
            None => Ok(SystemUnderTest::target(self.load.cluster.target()?, self.load.cluster.server_pid.clone())?),
        }
    }

    /// Starts the system, runs the plan as often as requested, and prints and writes the result.
    pub(super) fn run(&self, plan: &RunPlan, kills: Option<&Kills>) -> Result<u8, BenchFailure> {
        self.run_judged(plan, kills, &self.load.slo)
    }

    pub(super) fn run_judged(&self, plan: &RunPlan, kills: Option<&Kills>, slos: &[Slo]) -> Result<u8, BenchFailure> {
        if self.generators().is_some() && kills.is_some() {
            return Err(anyhow::anyhow!("kills need a single load process: remove --processes and --generator").into());
        }
        if !self.beside.is_empty() {
            return self.run_beside(plan, kills, slos);
        }
        if self.budget {
            return self.run_with_budget(plan, kills, slos);
        }
        self.listen_for_interrupt()?;
        let (summary, ended) = self.measure(plan, kills);
        self.output(summary, ended, slos)
    }

    /// Starts the system, and runs the plan as often as requested. A failure leaves the runs before it.
    pub(super) fn measure(&self, plan: &RunPlan, kills: Option<&Kills>) -> (Option<Summary>, Result<(), BenchFailure>) {
        let mut summaries: Vec<Summary> = Vec::new();
        let ended = self.with_subject(plan.shape.users, |subject, progress| {
            for number in (1..=self.load.runs).take_while(|_| !interrupt::has_come()) {
                if self.load.runs > 1 {
                    progress.print_line(&format!("run {number} of {}", self.load.runs));
                }
                let mut summary = self.run_once(subject, plan, kills, progress)?;
                let is_cut = interrupt::has_come() && summary.window.measured_s < 1.0 && summary.checks.broken() == 0;
                let has_lost_node = !summary.checks.not_run.is_empty();
                if has_lost_node && number < self.load.runs {
                    summary.checks.not_run.push(format!("the runs after run {number} of {}", self.load.runs));
                }
                // A run that has hardly begun would spoil the medians of the earlier ones.
                if !is_cut || summaries.is_empty() {
                    summaries.push(summary);
                }
                if has_lost_node {
                    break;
                }
            }
            Ok(())
        });
        (Summary::of_runs(summaries), ended)
    }

    fn run_with_budget(&self, plan: &RunPlan, kills: Option<&Kills>, slos: &[Slo]) -> Result<u8, BenchFailure> {
        if kills.is_some() {
            return Err(anyhow::anyhow!("a budget needs nodes that keep running: remove --budget").into());
        }
        let mut summary = None;
        let mut budget = None;
        let ended = self.with_subject(plan.shape.users, |subject, progress| {
            let measured = budget::measure(subject, plan, progress)?;
            summary = Some(measured.0);
            budget = Some(measured.1?);
            Ok(())
        });
        let code = self.output(summary, ended, slos);
        budget.iter().for_each(print);
        code
    }

    /// Starts the system, passes it to `work`, and stops it even if `work` fails.
    pub(super) fn with_subject(
        &self,
        users: u32,
        work: impl FnOnce(&mut SystemUnderTest, Progress) -> Result<(), BenchFailure>,
    ) -> Result<(), BenchFailure> {
        self.with_system(self.system, users, work)
    }

    fn with_system(
        &self,
        system: Option<RivalSystem>,
        users: u32,
        work: impl FnOnce(&mut SystemUnderTest, Progress) -> Result<(), BenchFailure>,
    ) -> Result<(), BenchFailure> {
        files::raise_limit(if self.generators().is_some() { 0 } else { users }).map_err(RunError::Usage)?;
        let progress = Progress::of_terminal();
        let mut subject = self.subject(system, progress)?;
        let done = work(&mut subject, progress);
        // If a node has panicked, that is the likely cause of other failures.
        subject.stop(self.load.keep, progress)?;
        done
    }

    /// Lets Ctrl-C leave a report, unless it also reaches another system, and ends that.
    pub(super) fn listen_for_interrupt(&self) -> anyhow::Result<()> {
        if self.system.is_none() {
            interrupt::listen().context("cannot listen for Ctrl-C")?;
        }
        Ok(())
    }

    /// Restarts each system for each run, in turn, so that other load on the machine affects all of them alike.
    fn run_beside(&self, plan: &RunPlan, kills: Option<&Kills>, slos: &[Slo]) -> Result<u8, BenchFailure> {
        if self.generators().is_some() {
            return Err(
                anyhow::anyhow!("--beside needs a single load process: remove --processes and --generator").into()
            );
        }
        let systems = std::iter::once(self.system).chain(self.beside.iter().copied().map(Some));
        let mut all: Vec<_> = systems.map(|system| (system, Vec::new())).collect();
        let ended = (1..=self.load.runs).try_for_each(|number| {
            all.iter_mut().try_for_each(|(system, summaries)| {
                let plan = self.plan_for(*system, plan);
                let ended = self.with_system(*system, plan.shape.users, |subject, progress| {
                    progress.print_line(&format!("run {number} of {}: {}", self.load.runs, name(*system)));
                    summaries.push(summarize(&plan, subject.described(), 1, subject.run(&plan, kills, progress)?));
                    Ok(())
                });
                if let (Err(failure), Some(summary)) = (&ended, summaries.last_mut()) {
                    summary.fail(&format!("{:#}", failure.error));
                }
                ended
            })
        });
        let mut shown = Vec::new();
        let mut code = 0;
        let mut written = Ok(());
        for (number, (system, summaries)) in all.into_iter().enumerate() {
            let Some(mut summary) = Summary::of_runs(summaries) else { continue };
            slo::judge_all(if number == 0 { slos } else { &[] }, &mut summary);
            code = code.max(summary.exit_code);
            if let Some(dir) = &self.load.out {
                written = written.and(report::write_all(&dir.join(name(system)), &summary));
            }
            shown.push((name(system), summary));
        }
        if !shown.is_empty() {
            print(&beside::text(&shown));
        }
        finish(code, written, ended)
    }

    /// Adapts a plan to another system: only the setup parameters differ.
    fn plan_for(&self, system: Option<RivalSystem>, plan: &RunPlan) -> RunPlan {
        let mut plan = plan.clone();
        if let Some((name, _)) = self.setting(self.system, &plan.shape) {
            plan.parameters.remove(&name);
        }
        plan.parameters.extend(self.setting(system, &plan.shape));
        plan
    }

    /// The setup parameter of a system that the run starts (its streams or shards), if it has one.
    fn setting(&self, system: Option<RivalSystem>, shape: &Shape) -> Option<(String, Value)> {
        match system {
            Some(system) => {
                let streams = system.streams(self.streams, shape.groups.len() as u32)?;
                Some(("streams".to_owned(), json!(streams)))
            }
            None => self.load.cluster.spawn.map(|_| ("shards".to_owned(), json!(self.load.cluster.shards))),
        }
    }

    /// Evaluates, writes and prints what was measured, however the run has `ended`. Returns the program's exit code.
    pub(super) fn output(
        &self,
        summary: Option<Summary>,
        ended: Result<(), BenchFailure>,
        slos: &[Slo],
    ) -> Result<u8, BenchFailure> {
        self.output_as(summary, ended, slos, terminal::text)
    }

    pub(super) fn output_as(
        &self,
        summary: Option<Summary>,
        ended: Result<(), BenchFailure>,
        slos: &[Slo],
        show: impl FnOnce(&Summary) -> String,
    ) -> Result<u8, BenchFailure> {
        let Some(mut summary) = summary else { return ended.and(Err(anyhow::anyhow!("no run was completed").into())) };
        if let Err(failure) = &ended {
            summary.fail(&format!("{:#}", failure.error));
        }
        slo::judge_all(slos, &mut summary);
        if interrupt::has_come() && summary.checks.broken() == 0 {
            summary.exit_code = interrupt::EXIT_CODE;
        }
        // The files come first, because the reader of standard output may keep this program waiting.
        let written = self.load.out.as_ref().map_or(Ok(()), |dir| report::write_all(dir, &summary));
        print(&show(&summary));
        finish(summary.exit_code, written, ended)
    }
}

/// A failure does not hide the worse exit code of a summary.
fn finish(
    code: u8,
    written: Result<(), ReportWriteError>,
    ended: Result<(), BenchFailure>,
) -> Result<u8, BenchFailure> {
    let failed = |error: anyhow::Error, own_code: u8| BenchFailure { code: code.max(own_code), error };
    written.context("cannot write the run's files").map_err(|error| failed(error, 2))?;
    ended.map(|()| code).map_err(|failure| failed(failure.error, failure.code))
}

/// The name on the command line.
fn name(system: Option<RivalSystem>) -> String {
    let value = system.as_ref().and_then(ValueEnum::to_possible_value);
    value.map_or_else(|| "campanile".to_owned(), |value| value.get_name().to_owned())
}

impl From<RunError> for BenchFailure {
    fn from(error: RunError) -> Self {
        Self { code: if error.is_usage() { 2 } else { 3 }, error: error.into() }
    }
}
