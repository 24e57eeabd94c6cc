//! `campanile-bench failover`: failures of leaders under a steady load.

use std::time::Duration;

use clap::Args;
use serde_json::json;

use super::args;
use super::common::CommonArgs;
use super::groups::GroupsArgs;
use super::outcome::BenchFailure;
use crate::engine::{Load, Loop};
use crate::run::failover::{FailureKind, leaders, rolling};

#[derive(Args)]
pub(super) struct FailoverArgs {
    /// Messages per second over all senders.
    #[arg(long, value_name = "PER_SECOND", default_value = "500", value_parser = args::rate)]
    rate: f64,
    /// Kills (SIGKILL), each of the node that leads most groups at that moment.
    #[arg(long, value_name = "COUNT", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    kills: u32,
    /// Time between two kills. A kill waits until the last killed node is ready again.
    #[arg(long, value_name = "TIME", default_value = "8s", value_parser = args::duration)]
    every: Duration,
    /// Instead of kills: stop the nodes (SIGTERM) and start them again, one after the other.
    #[arg(long, group = "instead")]
    rolling: bool,
    /// Instead of kills: freeze the nodes (SIGSTOP) and resume them (SIGCONT).
    #[arg(long, group = "instead")]
    freeze: bool,
    /// Instead of kills: drop traffic from the node to one other node, in one direction. Each node gets a network
    /// namespace of its own, which needs root and `ip`.
    #[arg(long, group = "instead", requires = "spawn")]
    cut: bool,
    /// Time for which a node stays stopped, frozen or disconnected.
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = args::duration)]
    restart_after: Duration,
    #[command(flatten)]
    groups: GroupsArgs,
    /// Bytes of a message's text.
    #[arg(long, value_name = "BYTES", default_value_t = 200, value_parser = args::payload)]
    payload: usize,
    #[command(flatten)]
    common: CommonArgs,
}

impl FailoverArgs {
    pub(super) fn run(mut self) -> Result<u8, BenchFailure> {
        if self.common.system.is_none() && self.common.load.cluster.spawn.is_none_or(|nodes| nodes < 3) {
            return Err(anyhow::anyhow!("failover kills nodes: it needs --spawn with at least 3 of them").into());
        }
        let how = match (self.freeze, self.cut) {
            (true, _) => FailureKind::Freeze,
            (_, true) => FailureKind::Cut,
            _ => FailureKind::Kill,
        };
        if self.common.system.is_some() && how != FailureKind::Kill {
            return Err(anyhow::anyhow!("nodes of other systems can only be killed").into());
        }
        self.common.load.cluster.apart = self.cut;
        let parameters = [
            ("rate", json!(self.rate)),
            ("kills", json!(self.kills)),
            ("rolling", json!(self.rolling)),
            ("freeze", json!(self.freeze)),
            ("cut", json!(self.cut)),
            ("every_s", json!(self.every.as_secs_f64())),
            ("restart_after_s", json!(self.restart_after.as_secs_f64())),
        ];
        let parameters = parameters.into_iter().chain(self.groups.parameters());
        let pace = Loop::Open { per_second: self.rate };
        let load =
            Load::steady(Some(pace), Duration::from_secs(2), self.every * (self.kills + 1), Duration::from_secs(60));
        let load = Load { log_acks: true, ..load };
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value)).collect();
        let mut plan = self.common.plan_of("failover", parameters, self.groups.shape()?, load, self.payload);
        // Clients that lost their connection reconnect at once, without a queue.
        plan.logins = plan.shape.users as usize;
        let kills = match self.common.load.cluster.spawn {
            Some(nodes) if self.rolling => rolling(u64::from(nodes), self.kills, self.every, self.restart_after),
            _ => leaders(how, self.kills, self.every, self.restart_after),
        };
        self.common.run(&plan, Some(&kills))
    }
}
