//! `campanile-bench`: the load harness.

use std::process::ExitCode;

use bench::simulate::Simulated;
use simulation::{ClusterKind, Options};

/// As in a node, whose storage code fills the histories of `years`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    bench::cli::main(simulate)
}

fn simulate(seed: u64, length: u64, sharded: bool) -> Simulated {
    let kind = if sharded { ClusterKind::Sharded } else { ClusterKind::OfThree };
    let result = simulation::simulate(seed, Options { kind, length, ..Options::default() });
    Simulated {
        stories: 1,
        faults: result.faults.total(),
        kills: result.faults.kills,
        power_cuts: result.faults.power_cuts,
        lost_writes: result.faults.lost_writes,
        acknowledged: result.acked,
        broken: result.broken,
        failed: if result.broken.total() > 0 { vec![(seed, result.wrong)] } else { Vec::new() },
    }
}
