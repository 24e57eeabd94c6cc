//! `campanile-bench replay`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Args;

use super::cluster::ClusterArgs;
use super::outcome::{BenchFailure, print};
use crate::interrupt;
use crate::plan::ReplayPace;
use crate::progress::Progress;
use crate::replay::{self, ReplayError, ReplayOptions, ReplayTarget};
use crate::report::ReplayReport;

#[derive(Args)]
pub(super) struct ReplayArgs {
    /// A directory of logs (*.txt), or one log: `[HH:MM] <nick> text`.
    logs: PathBuf,
    #[command(flatten)]
    pub(super) cluster: ClusterArgs,
    /// Kill -9 the leader of the busiest shard once this share of the sends is acked (such as 50%), and restart it.
    #[arg(long, value_name = "PERCENT", value_parser = percent, requires = "spawn")]
    pub(super) kill_leader_at: Option<u8>,
    /// Seconds until the killed node is started again.
    #[arg(long, value_name = "SECONDS", default_value_t = 3)]
    restart_after: u64,
    /// Speed relative to real time, or `max`: as fast as acks arrive.
    #[arg(long, default_value = "max", value_parser = pace)]
    pub(super) speed: ReplayPace,
    /// Read only this many logs, in order of their names.
    #[arg(long, value_name = "COUNT")]
    files: Option<usize>,
    /// Make nicks that joined and wrote nothing members too.
    #[arg(long)]
    lurkers: bool,
    /// Sends in flight.
    #[arg(long, value_name = "COUNT", default_value_t = 256)]
    in_flight: usize,
    /// Concurrent logins.
    #[arg(long, value_name = "COUNT", default_value_t = 64)]
    connections: usize,
    /// Seed that assigns users to nodes.
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Write the report to this file, as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

pub(super) fn percent(text: &str) -> Result<u8, String> {
    let number = text.strip_suffix('%').unwrap_or(text);
    number.parse().ok().filter(|percent| *percent < 100).ok_or_else(|| "expected 0% to 99%".to_owned())
}

pub(super) fn pace(text: &str) -> Result<ReplayPace, String> {
    if text == "max" {
        return Ok(ReplayPace::Max);
    }
    let times = text.parse().ok().filter(|times| *times > 0);
    times.map(ReplayPace::Times).ok_or_else(|| "expected max, or a factor".to_owned())
}

impl From<ReplayError> for BenchFailure {
    fn from(error: ReplayError) -> Self {
        let code = match &error {
            ReplayError::Usage(_) | ReplayError::Logs { .. } | ReplayError::Target(_) => 2,
            ReplayError::Spawn(_) | ReplayError::Unhealthy(_) => 3,
        };
        Self { code, error: error.into() }
    }
}

impl ReplayArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        Ok(run(self)?.exit_code())
    }
}

fn run(replay: ReplayArgs) -> Result<ReplayReport, BenchFailure> {
    let json = replay.json.clone();
    let options = options(replay)?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().context("cannot start the runtime")?;
    interrupt::listen().context("cannot listen for Ctrl-C")?;
    let report = runtime.block_on(replay::run(options))?;
    let text = serde_json::to_string_pretty(&report).context("cannot encode the report")?;
    let write = |path: PathBuf| std::fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()));
    let written = json.map_or(Ok(()), write);
    print(&report);
    written?;
    Ok(report)
}

fn options(replay: ReplayArgs) -> anyhow::Result<ReplayOptions> {
    let place = match replay.cluster.spawn(true) {
        Some(spawn) => ReplayTarget::Spawn(spawn),
        None => ReplayTarget::Target(replay.cluster.target()?),
    };
    let mut options = ReplayOptions::new(replay.logs, place);
    options.files = replay.files.unwrap_or(usize::MAX);
    options.pace = replay.speed;
    options.lurkers = replay.lurkers;
    options.kill_leader_at = replay.kill_leader_at;
    options.restart_after = Duration::from_secs(replay.restart_after);
    options.in_flight = replay.in_flight;
    options.logins = replay.connections;
    options.seed = replay.seed;
    options.progress = Progress::of_terminal();
    Ok(options)
}
