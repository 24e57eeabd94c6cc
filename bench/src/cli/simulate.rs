//! `campanile-bench simulate`.

use clap::Args;

use super::outcome::{BenchFailure, print};
use crate::progress::Progress;
use crate::simulate;

#[derive(Args)]
pub(super) struct Simulate {
    /// Number of seeds. Each one determines a cluster and its faults.
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// The first seed.
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    from: u64,
    /// Run only this seed.
    #[arg(long, value_name = "SEED", conflicts_with_all = ["seeds", "from"])]
    seed: Option<u64>,
    /// Lifetime of each cluster, as a multiple of the usual one: more faults per cluster.
    #[arg(long, value_name = "TIMES", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=100))]
    length: u64,
    /// Simulate up to nine nodes that join and leave, each with some of the shards, instead of three nodes with all of
    /// them.
    #[arg(long)]
    sharded: bool,
    #[arg(long)]
    json: bool,
}

impl Simulate {
    pub(super) fn run(&self, simulator: simulate::Simulator) -> Result<u8, BenchFailure> {
        let seeds = self.seed.map_or(self.from..self.from.saturating_add(self.seeds), |seed| seed..seed + 1);
        let simulated = simulate::run(simulator, seeds, self.length, self.sharded, Progress::of_terminal());
        if self.json {
            print(&serde_json::json!(simulated));
        } else {
            let simulate::Simulated { stories, faults, kills, power_cuts, lost_writes, acknowledged, failed, .. } =
                &simulated;
            print(&format!(
                "{stories} clusters, {faults} faults ({kills} kills, {power_cuts} power cuts that lost {lost_writes} \
                 writes), {acknowledged} messages acknowledged, {} failed",
                failed.len()
            ));
            for (seed, wrong) in failed {
                let length = if self.length == 1 { String::new() } else { format!(" --length {}", self.length) };
                let sharded = if self.sharded { " --sharded" } else { "" };
                print(&format!("campanile-bench simulate --seed {seed}{length}{sharded}"));
                wrong.iter().for_each(|what| print(&format!("  {what}")));
            }
        }
        Ok(if simulated.failed.is_empty() { 0 } else { 4 })
    }
}
