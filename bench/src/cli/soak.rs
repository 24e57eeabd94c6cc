//! `campanile-bench soak`.

use clap::Args;

use super::args;
use super::outcome::{BenchFailure, ShownFigures, conclude, lines};
use crate::progress::Progress;
use crate::soak::{self, Flat, SoakOptions};

/// Starts its own cluster, which keeps only the newest messages.
#[derive(Args)]
pub(super) struct Soak {
    /// Nodes of the cluster.
    #[arg(long, value_name = "NODES", default_value_t = 3, value_parser = args::nodes())]
    spawn: u16,
    /// Shards of the cluster.
    #[arg(long, default_value_t = chat::limits::SHARDS_DEFAULT, value_parser = clap::value_parser!(u16).range(1..=1024))]
    shards: u16,
    /// Groups, each with one sender and one listener.
    #[arg(long, value_name = "COUNT", default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=1_000))]
    groups: u16,
    /// Total number of messages.
    #[arg(long, value_name = "COUNT", default_value_t = 10_000_000, value_parser = clap::value_parser!(u64).range(1..))]
    messages: u64,
    /// Events that each group keeps.
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..))]
    keep: u64,
    /// Sends in flight per sender.
    #[arg(long, value_name = "COUNT", default_value_t = 32, value_parser = clap::value_parser!(u8).range(1..=64))]
    window: u8,
    /// Bytes of a message's text.
    #[arg(long, value_name = "BYTES", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=16_384))]
    text: u16,
    /// Minutes for which message ids are remembered after the message was deleted (in a cluster 7 days, unless
    /// changed).
    #[arg(long, value_name = "MINUTES", default_value_t = 5, value_parser = clap::value_parser!(u64).range(5..=10_080))]
    ids: u64,
    /// Number of samples of memory and disk.
    #[arg(long, value_name = "COUNT", default_value_t = 60, value_parser = clap::value_parser!(u64).range(3..=1_000))]
    samples: u64,
    /// Print the samples as JSON.
    #[arg(long)]
    json: bool,
}

impl Soak {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let options = SoakOptions {
            nodes: self.spawn,
            shards: self.shards,
            groups: self.groups,
            messages: self.messages,
            keep: self.keep,
            window: usize::from(self.window),
            text_bytes: usize::from(self.text),
            id_window_ms: self.ids * 60_000,
            samples: self.samples,
        };
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let samples = runtime.block_on(soak::run(&options, Progress::Lines));
        conclude(samples, self.json, |samples, is_finished| {
            let flat = Flat::of(samples, self.keep * u64::from(self.groups)).filter(|_| is_finished);
            let parts =
                flat.iter().flat_map(|flat| [(flat.memory, "memory"), (flat.disk, "disk"), (flat.kept, "history")]);
            let grown: Vec<String> = parts
                .filter(|(is_flat, _)| !is_flat)
                .map(|(_, what)| format!("{what} grew with the number of messages"))
                .collect();
            ShownFigures {
                json: serde_json::json!({ "samples": samples, "flat": flat }),
                code: u8::from(flat.is_none() || !grown.is_empty()),
                text: lines(samples.iter().map(ToString::to_string).chain(grown)),
            }
        })
    }
}
