//! `campanile`: see `campanile --help`.

mod backup;
mod cli;
#[cfg(test)]
#[path = "../server/src/golden.rs"]
mod golden;
#[cfg(test)]
#[path = "../../chat/protocol/src/growth.rs"]
mod growth;
#[cfg(test)]
#[allow(dead_code, reason = "lists of users are bytes, not text")]
#[path = "../../chat/src/mangled.rs"]
mod mangled;

use std::process::ExitCode;

/// Messages are many small allocations that one thread makes and another frees.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // First thing: every TLS connection of this process uses this one provider.
    if rustls::crypto::aws_lc_rs::default_provider().install_default().is_err() {
        return ExitCode::FAILURE;
    }
    cli::run(std::env::args_os())
}
