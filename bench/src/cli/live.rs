//! `campanile-bench live`.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use chat::limits::{LIVE_RATE, LIVE_RATE_MAX, NODES_MAX};
use clap::{Args, value_parser};

use super::args;
use super::outcome::{BenchFailure, print};
use crate::live::{self, LiveFigures, SaleOptions, VIEWERS_PER_PROCESS};
use crate::progress::Progress;

/// A node delays an address that opens more than 250 connections a second.
const ARRIVALS_PER_NODE_AND_S: f64 = 120.0;
const NODES_MIN: u16 = 3;

#[derive(Args)]
pub(super) struct LiveArgs {
    /// Guests who watch.
    #[arg(long, value_name = "COUNT", default_value_t = 20_000, value_parser = value_parser!(u32).range(1..=1_000_000))]
    viewers: u32,
    /// Guests who arrive in a second [default: 120 for each node].
    #[arg(long, value_name = "RATE", value_parser = args::rate)]
    arrivals: Option<f64>,
    /// Users who send one message each, all at once. They repeat it until the room accepts it.
    #[arg(long, value_name = "COUNT", default_value_t = 500)]
    writers: u16,
    /// Messages a second that the room accepts.
    #[arg(long, default_value_t = LIVE_RATE, value_parser = value_parser!(u32).range(1..=i64::from(LIVE_RATE_MAX)))]
    rate: u32,
    /// The seller makes an offer every two seconds for this long, and until all writers have an ack.
    #[arg(long, default_value = "20s", value_parser = args::duration)]
    duration: Duration,
    /// Nodes of the cluster to start [default: one for 15,000 viewers and one to kill, at least 3].
    #[arg(long, value_name = "NODES", value_parser = args::nodes())]
    spawn: Option<u16>,
    /// Afterwards, send the same messages to as many viewers through NATS core. Needs nats-server.
    #[arg(long)]
    beside_nats: bool,
    /// Print the figures as JSON.
    #[arg(long)]
    json: bool,
}

impl LiveArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let options = self.options()?;
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let mut figures = LiveFigures::default();
        let ended = runtime.block_on(live::run(options, &mut figures, Progress::Lines));
        if self.json {
            print(&figures.json());
        } else {
            print(&figures);
        }
        ended.map_err(|error| BenchFailure { code: figures.exit_code().max(3), error })?;
        Ok(figures.exit_code())
    }

    fn options(&self) -> anyhow::Result<SaleOptions> {
        let Self { viewers, writers, rate, duration, beside_nats, .. } = *self;
        let needed = viewers.div_ceil(VIEWERS_PER_PROCESS) as u16 + 1;
        let nodes = self.spawn.unwrap_or(needed.clamp(NODES_MIN, NODES_MAX as u16));
        ensure!(nodes >= NODES_MIN, "a node is killed, so --spawn must be at least {NODES_MIN}");
        // Nodes and generators inherit the limit.
        let most_viewers = viewers.min(VIEWERS_PER_PROCESS).max(viewers / u32::from(nodes - 1));
        crate::files::raise_limit(most_viewers + u32::from(writers)).map_err(anyhow::Error::msg)?;
        if beside_nats {
            let found = Command::new("nats-server").arg("--version").output();
            found.context("cannot run nats-server, which bench/systems/install.sh installs")?;
        }
        let arrivals_per_s = self.arrivals.unwrap_or(ARRIVALS_PER_NODE_AND_S * f64::from(nodes));
        Ok(SaleOptions { nodes, viewers, arrivals_per_s, writers: writers.into(), rate, duration, beside_nats })
    }
}
