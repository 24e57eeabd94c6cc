//! `campanile-bench`: the load harness.

use std::process::ExitCode;

/// As in a node, whose storage code fills the histories of `years`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    bench::cli::main()
}
