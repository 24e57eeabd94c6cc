//! `campanile-bench day`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, anyhow};
use clap::Args;
use serde_json::json;

use super::args;
use super::common::{CommonArgs, LoadArgs};
use super::outcome::{BenchFailure, print};
use crate::day::{self, DayComparison, DayFigures, DayOptions, EmptyCluster, IdleConnections};
use crate::habits::{DayClient, Habits};
use crate::run::RunPlan;
use crate::run::subject::SystemUnderTest;
use crate::summary::Summary;

const NODES: u16 = 3;
/// Runs of each build in a comparison.
const RUNS: usize = 3;
const IDLE_DURATION_MIN: Duration = Duration::from_secs(20);

/// Without --target, it starts a cluster of three nodes.
#[derive(Args)]
pub(super) struct DayArgs {
    /// People who are online. Each is in one group.
    #[arg(long, value_name = "COUNT", default_value_t = 600)]
    people: u32,
    /// Members of each group.
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = clap::value_parser!(u16).range(2..=500))]
    members: u16,
    /// Messages per second, in all groups together.
    #[arg(long, value_name = "PER_SECOND", default_value = "10", value_parser = args::rate)]
    rate: f64,
    /// Members who have the conversation open and mark each message as read.
    #[arg(long, value_name = "PERCENT", default_value_t = 100, value_parser = clap::value_parser!(u8).range(0..=100))]
    looking: u8,
    /// The clients get the read positions of all members, as those do that log in without `skip_group_receipts`.
    #[arg(long)]
    group_receipts: bool,
    /// The client whose recorded traffic each simulated user repeats.
    #[arg(long, value_enum, default_value_t = DayClient::Plain)]
    client: DayClient,
    /// Logins per second. Each is a person who closes the app, and opens it and the group again.
    #[arg(long, value_name = "PER_SECOND", default_value_t = 0.0)]
    logins: f64,
    /// Measured time.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = args::duration)]
    duration: Duration,
    /// Send no messages: measure the CPU, memory and pings of each idle connection. Takes four times --duration, which is best a multiple of 20s.
    #[arg(long, conflicts_with_all = ["rate", "logins", "against", "target", "slo", "out", "runs"])]
    idle: bool,
    /// Alternate with another build of `campanile`, three runs each, and print the medians and their ratios.
    #[arg(long, value_name = "PROGRAM", conflicts_with_all = ["target", "no_tls", "slo", "out", "runs"])]
    against: Option<PathBuf>,
    /// The client for that build [default: that of --client].
    #[arg(long, value_enum, value_name = "CLIENT", requires = "against")]
    against_client: Option<DayClient>,
    /// Print the costs of a message as JSON instead of the report.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    load: LoadArgs,
}

impl DayArgs {
    fn options(&self) -> anyhow::Result<DayOptions> {
        let &Self { people, group_receipts, client, logins, duration, .. } = self;
        let members = u32::from(self.members);
        anyhow::ensure!(people > 0 && people % members == 0, "--people must be a multiple of --members");
        anyhow::ensure!((0.0..=f64::from(people)).contains(&logins), "--logins must be between 0 and --people");
        let is_long = !self.idle || duration >= IDLE_DURATION_MIN;
        anyhow::ensure!(is_long, "--idle needs a --duration of at least 20s, in which every client pings");
        let has_message = self.idle || self.rate * duration.as_secs_f64() >= 1.0;
        anyhow::ensure!(has_message, "no message would be sent: choose a higher --rate or a longer --duration");
        let habits = Habits { members, looking: f64::from(self.looking) / 100.0, group_receipts, client };
        Ok(DayOptions { people, rate: if self.idle { 0.0 } else { self.rate }, habits, logins, duration })
    }

    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        let options = self.options()?;
        let mut common = CommonArgs::of(self.load);
        let cluster = &mut common.load.cluster;
        cluster.spawn = cluster.spawn.or(cluster.target.is_empty().then_some(NODES));
        let (json, text) = if self.idle {
            let idle = measure_idle(&common, options)?;
            (json!(idle), idle.to_string())
        } else if let Some(program) = self.against {
            let habits = Habits { client: self.against_client.unwrap_or(self.client), ..options.habits };
            let comparison = compare(common, options, program, DayOptions { habits, ..options })?;
            (json!(comparison), comparison.to_string())
        } else if self.json {
            common.listen_for_interrupt()?;
            let (summary, ended) = common.measure(&plan(&common, options), None);
            let show = |summary: &Summary| json!(DayFigures::of(options, summary)).to_string();
            return common.output_as(summary, ended, &common.load.slo, show);
        } else {
            return common.run(&plan(&common, options), None);
        };
        print(&if self.json { json.to_string() } else { text });
        Ok(0)
    }
}

fn plan(common: &CommonArgs, options: DayOptions) -> RunPlan {
    let parameters = serde_json::from_value(json!(options)).unwrap_or_default();
    let plan = common.plan_of("day", parameters, options.shape(), options.load(), day::PAYLOAD);
    RunPlan { habits: Some(options.habits), ..plan }
}

fn require_passed(summary: Summary) -> Result<Summary, BenchFailure> {
    let Some(failure) = day::failure(&summary) else { return Ok(summary) };
    Err(BenchFailure { code: summary.exit_code, error: anyhow!(failure) })
}

fn measure_idle(common: &CommonArgs, options: DayOptions) -> Result<IdleConnections, BenchFailure> {
    let mut idle = None;
    common.with_subject(options.people, |subject, progress| {
        let SystemUnderTest::Ours { spawned: Some(cluster), .. } = subject else { return Ok(()) };
        let empty = EmptyCluster::measure(cluster, options.duration)?;
        let summary = require_passed(common.run_once(subject, &plan(common, options), None, progress)?)?;
        idle = Some(IdleConnections::of(options, empty, &summary));
        Ok(())
    })?;
    Ok(idle.context("--idle needs a spawned cluster")?)
}

fn compare(
    mut common: CommonArgs,
    options: DayOptions,
    other: PathBuf,
    of_other: DayOptions,
) -> Result<DayComparison, BenchFailure> {
    let mut run = |program: Option<PathBuf>, options| {
        let build = if program.is_some() { "the other build" } else { "this build" };
        common.load.cluster.program = program;
        let (summary, ended) = common.measure(&plan(&common, options), None);
        let passed = ended.and_then(|()| require_passed(summary.context("no run was completed")?));
        let summary = passed.map_err(|failure| BenchFailure { error: failure.error.context(build), ..failure })?;
        Ok::<_, BenchFailure>(DayFigures::of(options, &summary))
    };
    let mut comparison = DayComparison::default();
    for _ in 0..RUNS {
        comparison.other.push(run(Some(other.clone()), of_other)?);
        comparison.this.push(run(None, options)?);
    }
    Ok(comparison)
}
