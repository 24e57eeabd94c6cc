//! `campanile-bench growth`: a cluster that grows and shrinks under a steady load, by default from one node to five and
//! back to three.

use std::time::Duration;

use clap::Args;
use serde_json::json;

use super::args;
use super::common::CommonArgs;
use super::groups::GroupsArgs;
use super::outcome::BenchFailure;
use crate::engine::{Load, Loop};
use crate::files;
use crate::progress::Progress;
use crate::run::RunError;
use crate::run::growth::up_and_down;
use crate::run::subject::SystemUnderTest;
use crate::run::summarize::summarize;
use crate::spawn::SpawnOptions;

#[derive(Args)]
pub(super) struct GrowthArgs {
    /// Messages per second over all senders.
    #[arg(long, value_name = "PER_SECOND", default_value = "500", value_parser = args::rate)]
    rate: f64,
    /// Maximum duration of the load. It ends after the last change.
    #[arg(long, value_name = "TIME", default_value = "120s", value_parser = args::duration)]
    duration: Duration,
    /// Maximum number of nodes. `--spawn` is the number at the start.
    #[arg(long, value_name = "NODES", default_value_t = 5, value_parser = args::nodes())]
    most: u16,
    /// Number of nodes at the end.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    last: u16,
    /// Pause between a completed change and the next one.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = args::duration)]
    pause: Duration,
    #[command(flatten)]
    groups: GroupsArgs,
    /// Bytes of a message's text.
    #[arg(long, value_name = "BYTES", default_value_t = 200, value_parser = args::payload)]
    payload: usize,
    #[command(flatten)]
    common: CommonArgs,
}

impl GrowthArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        if !self.common.load.generator.is_empty() {
            return Err(anyhow::anyhow!("growth needs a single load process: remove --generator").into());
        }
        let Some(nodes) = self.common.load.cluster.spawn else {
            return Err(anyhow::anyhow!("growth starts its own cluster: add --spawn 1").into());
        };
        if nodes > self.most || self.last > self.most {
            return Err(anyhow::anyhow!("--most must not be less than --spawn or --last").into());
        }
        let changes = up_and_down(nodes, self.most, self.last);
        let parameters = [
            ("rate", json!(self.rate)),
            ("pause_s", json!(self.pause.as_secs_f64())),
            ("nodes", json!([nodes, self.most, self.last])),
        ];
        let parameters = parameters.into_iter().chain(self.groups.parameters());
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value)).collect();
        let pace = Loop::Open { per_second: self.rate };
        let load = Load::steady(Some(pace), Duration::from_secs(2), self.duration, Duration::from_secs(60));
        let load = Load { log_acks: true, ..load };
        let mut plan = self.common.plan_of("growth", parameters, self.groups.shape()?, load, self.payload);
        // Clients that lost their connection reconnect at once, without a queue.
        plan.logins = plan.shape.users as usize;
        files::raise_limit(plan.shape.users).map_err(RunError::Usage)?;
        let options = SpawnOptions { nodes, shards: self.common.load.cluster.shards, tls: !self.common.load.no_tls };
        let progress = Progress::of_terminal();
        self.common.listen_for_interrupt()?;
        let (subject, measured) = SystemUnderTest::grow(options, &plan, &changes, self.pause, progress)?;
        let described = subject.described();
        let stopped = subject.stop(self.common.load.keep, progress).map_err(BenchFailure::from);
        self.common.output(Some(summarize(&plan, described, 1, measured)), stopped, &self.common.load.slo)
    }
}
